// The charts of a job. Percentiles of workflows cannot be added up, so each has lines of its own.

import { chart, steering } from "./chart.js";
import { h } from "./dom.js";
import { amount, compact, duration } from "./format.js";

// As many as there are colors.
const LINES_MAX = 6;
const PERCENTILES = { p50: "med", p95: "p(95)", p99: "p(99)" };

// When its plan time began, in seconds of the job; its `start` is later by its warm-up.
export const began = (of) => Math.max(Math.min(of.measured_until - of.second, of.start), 0);
export const reach = (job) => Math.max(0, ...job.workflows.map((of) => of.measured_until));

export function charts(watch, chosen, state, change) {
  const span = Math.max(reach(watch.job), watch.job.terminal ? 1 : 10);
  state.charts ??= plotted(watch, chosen.slice(0, LINES_MAX), state.findings, span);
  const note = `These are ${LINES_MAX} of ${chosen.length} workflows; choose one above.`;
  return [
    h(
      "div.charts",
      { key: "charts", ...steering(state.cursor, span, (cursor) => change({ cursor })) },
      state.charts.map((one) => one(state.cursor)),
    ),
    chosen.length > LINES_MAX && h("p.aside", { key: "more" }, note),
  ];
}

function plotted(watch, chosen, findings, span) {
  const spans = chosen.map((of) => spansOf(of, watch.windows.get(of.name) ?? []));
  const line = (nth, label, color, value) => {
    const points = spans[nth].map(({ from, until, window }) => ({
      from,
      until,
      value: value(window, until - from),
    }));
    return { label, color, points };
  };
  const each = (value) =>
    chosen.map((of, nth) => line(nth, chosen.length > 1 ? of.name : "", `c${nth}`, value));
  const isOne = chosen.length === 1;
  const percentiles = Object.entries(PERCENTILES).map(([name, label], nth) =>
    line(0, label, `c${nth}`, (one) => one[name]),
  );
  const wrong = isOne
    ? [
        line(0, "failed", "bad", (one, width) => one.failed / width),
        line(0, "dropped", "c1", (one, width) => one.dropped / width),
      ]
    : each((one, width) => (one.failed + one.dropped) / width);
  const late = chosen.flatMap((of) => spansOf(of, watch.doubts(of.name)));
  // Red is for what has happened.
  for (const one of wrong) if (isOne && !one.points.some(({ value }) => value)) one.color = "plain";
  const lost =
    findings?.losses.filter((loss) => chosen.some(({ name }) => name === loss.workflow)) ?? [];
  const bands = [...joined(late, "doubtful"), ...joined(lost, "bad")];
  const counted = { format: amount, axis: compact, floor: 3 };
  return [
    { title: "Requests per second", lines: each((one) => one.rate), ...counted },
    {
      title: isOne ? "Duration" : "Duration, p(95)",
      lines: isOne ? percentiles : each((one) => one.p95),
      format: duration,
    },
    { title: "Failed and dropped per second", lines: wrong, ...counted },
    { title: "Active VUs", lines: each((one) => one.vus), ...counted },
  ].map((one) => chart(one, bands, span));
}

// The windows of a workflow in seconds of the job.
function spansOf(workflow, windows) {
  const start = began(workflow);
  const end = ["running", "cancelling", "dispatched"].includes(workflow.status)
    ? Infinity
    : workflow.measured_until;
  const all = windows.map((window) => ({
    window,
    from: start + window.from,
    until: Math.min(start + window.until, end),
  }));
  // What ended in the few milliseconds after the last whole second makes no rate.
  return all.filter(({ from, until }, nth) => until - from > (nth ? 0.25 : 0));
}

// Spans that touch, as one band each.
function joined(spans, tone) {
  const bands = [];
  for (const { from, until } of spans.toSorted((one, other) => one.from - other.from)) {
    const last = bands.at(-1);
    if (last?.until >= from) last.until = Math.max(last.until, until);
    else bands.push({ from, until, tone });
  }
  return bands;
}
