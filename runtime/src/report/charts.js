// Draws the charts of a report from the summary that is in the page.
(() => {
  const { results, cluster } = JSON.parse(document.getElementById("summary").textContent);
  const chosen = document.getElementById("workflow");
  // Okabe and Ito's, which the color-blind tell apart; these and the grey show on dark and light.
  const COLORS = ["#0a84d0", "#e69f00", "#009e73", "#d55e00", "#cc79a7", "#56b4e9"];
  const GREY = "#7d8590";
  const PAPER_WIDTH = 660;
  let plots = [];

  const digits = (value) => String(Number(value.toPrecision(4)));
  const count = (value) => (value >= 1e4 ? `${digits(value / 1e3)}k` : digits(value));
  const duration = (ms) => (ms >= 1e3 ? `${digits(ms / 1e3)}s` : `${digits(ms)}ms`);
  const minutes = (s) => `${Math.floor(s / 60)}m${s % 60 ? `${s % 60}s` : ""}`;
  const clock = (s) => (s < 60 ? `${digits(s)}s` : minutes(Math.round(s)));
  const percentile = (nines) => `${Number((100 - 100 / 10 ** nines).toFixed(3))}%`;
  const told = (format) => (_, value) => (value == null ? "–" : format(value));

  const axis = (format, more) => ({
    stroke: GREY,
    grid: { stroke: "#8883", width: 1 },
    ticks: { show: false },
    values: (_, ticks) => ticks.map(format),
    ...more,
  });

  function shade({ ctx, bbox, valToPos }, bands) {
    ctx.save();
    ctx.beginPath();
    ctx.rect(bbox.left, bbox.top, bbox.width, bbox.height);
    ctx.clip();
    ctx.textAlign = "left";
    ctx.textBaseline = "top";
    let free = 0;
    for (const { from, until, color, label } of bands) {
      const [left, right] = [from, until].map((at) => valToPos(at, "x", true));
      ctx.fillStyle = color;
      ctx.fillRect(left, bbox.top, Math.max(right - left, 2), bbox.height);
      if (label && left >= free) {
        ctx.fillStyle = "#e5484d";
        ctx.fillText(label, left + 4, bbox.top + 2);
        free = left + ctx.measureText(label).width;
      }
    }
    ctx.restore();
  }

  // `lines`: each a label and its points; `x`: what the lower axis is.
  function plot(id, lines, format, x) {
    const place = document.getElementById(id);
    if (!place) return;
    const series = lines.map(({ label }, nth) => ({
      label,
      stroke: COLORS[nth % COLORS.length],
      dash: nth < COLORS.length ? [] : [6, 4],
      width: 2,
      points: { show: false },
      value: told(format),
    }));
    const options = {
      width: x.width ?? place.clientWidth,
      height: 230,
      cursor: { sync: { key: x.label } },
      scales: { x: { time: false }, y: { range: (_, __, max) => [0, max * 1.1 || 1] } },
      axes: [axis(x.format, { incrs: x.incrs, size: 30, space: 65 }), axis(format, { size: 68 })],
      series: [{ label: x.label, value: told(x.format) }, ...series],
      hooks: { drawAxes: [(of) => shade(of, x.bands ?? [])] },
    };
    const columns = ({ points }) => [0, 1].map((side) => points.map((point) => point[side]));
    plots.push(new uPlot(options, uPlot.join(lines.map(columns)), place));
  }

  // A window is a stair as wide as its time: two points, or a gap if it has no value.
  function stairs(workflow, label, value) {
    // Workflows that start together share their points, and the cursor shows them all.
    const at = (second) => Math.round(workflow.start * 10) / 10 + second;
    const end = (one) => (workflow.duration > one.from ? Math.min(one.until, workflow.duration) : one.until);
    // What ended in the few milliseconds after the last whole second makes no rate.
    const windows = workflow.windows.filter((one, nth) => nth === 0 || end(one) - one.from > 0.25);
    const point = (one, second) => [at(second), value(one, end(one) - one.from)];
    const stair = (one) => [point(one, one.from), point(one, end(one) - 1e-6)];
    return { label, points: windows.flatMap(stair) };
  }

  function bands(workflows) {
    const late = workflows.flatMap(({ start, windows }) =>
      windows
        .filter((one) => !one.complete)
        .map((one) => ({ from: start + one.from, until: start + one.until, color: "#8882" })),
    );
    const lost = cluster.losses
      .filter((loss) => workflows.some(({ name }) => name === loss.workflow))
      .sort((one, other) => one.from - other.from)
      .map(({ from, until, kind, worker, datacenter }) => {
        const who = worker ? `worker n${worker}` : datacenter;
        return { from, until, color: "#e5484d22", label: `${who} ${kind === "unreported" ? "lost" : kind}` };
      });
    return [...late, ...lost];
  }

  function draw(width) {
    plots.forEach((one) => one.destroy());
    plots = [];
    const workflows = results.workflows.filter((of) => of.windows && (!chosen?.value || of.name === chosen.value));
    const isOne = workflows.length === 1;
    const each = (what, value, among = workflows) =>
      among.map((of) => stairs(of, isOne ? what : `${of.name} ${what}`, value));
    const time = {
      label: "time",
      format: clock,
      incrs: [0.001, 0.01, 0.1, 0.5, 1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 14400, 86400],
      bands: bands(workflows),
      width,
    };
    const times = (isOne ? ["p50", "p95", "p99"] : ["p95"]).flatMap((name) => each(name, (one) => one[name]));
    const dropping = workflows.filter((of) => of.windows.some((one) => one.dropped));
    const failed = each("failed", (one, seconds) => one.failed / seconds);
    const dropped = each("dropped", (one, seconds) => one.dropped / seconds, dropping);
    plot("rate", each("requests", (one) => one.rate), count, time);
    plot("times", times, duration, time);
    plot("failed", [...failed, ...dropped], count, time);
    plot("vus", each("VUs", (one) => one.vus), count, time);

    const spread = Object.entries(results.percentiles ?? {}).map(([label, points]) => ({
      label,
      points: points.map(([at, ms]) => [-Math.log10(1 - at / 100), ms]),
    }));
    plot("spread", spread, duration, { label: "percentile", format: percentile, incrs: [1, 2], width });
  }

  draw();
  chosen?.addEventListener("change", () => draw());
  addEventListener("resize", () => matchMedia("print").matches || draw());
  addEventListener("beforeprint", () => draw(PAPER_WIDTH));
  addEventListener("afterprint", () => draw());
})();
