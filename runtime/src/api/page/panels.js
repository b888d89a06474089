// The figures and tables of a job.

import { card, h, row, table, toned } from "./dom.js";
import { amount, count, duration, percent, several, short, sum } from "./format.js";

// Of any table: a plan may have a thousand steps, and a large cluster as many losses.
const ROWS_MAX = 100;
const COLUMNS = {
  name: "Step",
  requests: "Requests",
  failed: "Failed",
  p50: "med",
  p95: "p(95)",
  p99: "p(99)",
};

export const isRunning = (workflow) => workflow.status === "running";

export function tiles(job, chosen) {
  const all = chosen.flatMap((of) => of.steps);
  const [requests, failed] = [sum(all, (one) => one.requests), sum(all, (one) => one.failed)];
  const newest = chosen.filter(isRunning).flatMap((of) => of.window ?? []);
  const trends = chosen.flatMap((of) =>
    of.metrics.filter((one) => /^\w+_req_duration$/.test(one.name)),
  );
  const span =
    Math.max(...chosen.map((of) => of.measured_until)) - Math.min(...chosen.map((of) => of.start));
  const tile = (label, value, tone) =>
    h("div.card", h("dt", label), h("dd", { class: tone }, value));
  // Percentiles cannot be added up.
  const slowest = (name) =>
    tile(
      trends.length > 1 ? `${name}, slowest workflow` : name,
      duration(trends.length ? Math.max(...trends.map((one) => one.values[name])) : null),
    );
  return h(
    "dl.tiles",
    tile("Requests", count(requests)),
    job.terminal
      ? tile("Per second", span > 0 ? amount(requests / span) : "–")
      : tile("Per second, now", amount(sum(newest, (one) => one.rate))),
    tile("Failed", percent(failed / (requests || 1)), failed > 0 && "bad"),
    ["med", "p(95)", "p(99)"].map(slowest),
  );
}

const rest = (all) =>
  all.length > ROWS_MAX &&
  h("p.aside", `and ${count(all.length - ROWS_MAX)} more, which the report has`);

export function steps(job, chosen, { order }, change) {
  const named = (of, step) =>
    job.workflows.length > 1 ? { ...step, name: `${of.name}/${step.name}` } : step;
  const all = chosen.flatMap((of) => of.steps.map((step) => named(of, step)));
  if (order !== "name") all.sort((one, other) => other[order] - one[order]);
  const head = Object.entries(COLUMNS).map(([name, label]) => {
    const sorted = { scope: "col", "aria-sort": name === order && name !== "name" && "descending" };
    return h("th", sorted, h("button.quiet", { onclick: () => change({ order: name }) }, label));
  });
  const line = ({ name, requests, failed, p50, p95, p99 }) =>
    row(null, [
      name,
      count(requests),
      h("span", { class: failed > 0 && "bad" }, count(failed)),
      ...[p50, p95, p99].map(duration),
    ]);
  const causes = job.terminal ? [] : chosen.filter((of) => of.cause);
  return card(
    "Steps",
    table("numbers", head, all.slice(0, ROWS_MAX).map(line)),
    rest(all),
    causes.map((of) => toned("p", "bad", `${of.name}: mostly ${of.cause}`)),
  );
}

export function thresholds(job, findings) {
  // One that held is no success of a job that is none.
  const judged = ({ tone, cells }) => [
    tone === "good" && findings.tone !== "good" ? "held" : tone,
    ...cells,
  ];
  const all = findings?.thresholds.map(judged) ?? job.thresholds.map(soFar);
  const line = ([tone, name, expression, reading, miss]) =>
    h(
      "li",
      toned("div", tone, h("code", expression), " ", h("span.aside", name)),
      h("span", reading),
      miss && h("p.aside", miss),
    );
  all.sort(([one], [other]) => (other === "bad") - (one === "bad"));
  return (
    all.length > 0 &&
    card(findings ? "Thresholds" : "Thresholds so far", h("ul.lines", all.map(line)))
  );
}

function soFar({ metric: name, expression, ok, observed }) {
  const isCount = expression.startsWith("count");
  // A count that is to be reached has time until the end.
  const isEarly = observed == null || (isCount && !/<|=0$/.test(expression));
  const isShare = /^(\w+_failed|checks|coverage)\b/.test(name);
  const format = isCount
    ? short
    : isShare
      ? percent
      : /^(\w+_req|iteration|group)_/.test(name)
        ? duration
        : short;
  return [
    ok ? "held" : ok === false && !isEarly ? "bad" : "plain",
    name,
    expression,
    observed == null ? "" : format(observed),
  ];
}

export function workflows(job, act) {
  const scale = (name) => (event) => {
    event.preventDefault();
    const vus = event.target.elements.vus.valueAsNumber;
    act(`workflows/${encodeURIComponent(name)}/scale?vus=${vus}`);
  };
  const line = (of) => {
    const isLive = isRunning(of);
    const field = {
      name: "vus",
      type: "number",
      min: 0,
      required: true,
      placeholder: of.told_vus,
      "aria-label": `VUs of ${of.name}`,
    };
    return h(
      "li",
      { key: of.name },
      h("div", of.name),
      h(
        "span.aside",
        isLive
          ? `${several(of.vus, "VU")}, ${of.shards_live} of ${several(of.shards, "shard")}`
          : of.status,
      ),
      isLive &&
        of.told_vus != null &&
        h("form", { onsubmit: scale(of.name) }, h("input", field), h("button", "Set VUs")),
    );
  };
  return card("Workflows", h("ul.lines", job.workflows.map(line)));
}

export function losses({ losses: all }) {
  const lines = all.slice(0, ROWS_MAX).map((loss) => h("li", toned("div", "bad", loss.text)));
  return (
    all.length > 0 &&
    card("Declared losses, red in the charts", h("ul.lines.losses", lines), rest(all))
  );
}

export function mishaps({ errors, checks }) {
  const error = (one) => row("bad", [one.error, count(one.count), `${one.workflow}: ${one.cause}`]);
  const failed = checks.filter((one) => one.fails > 0);
  const check = (one) =>
    row("bad", [one.name, `${count(one.fails)} of ${count(one.fails + one.passes)}`, one.example]);
  const listed = (name, head, all, line) =>
    all.length > 0 && card(name, table("", head, all.slice(0, ROWS_MAX).map(line)), rest(all));
  return [
    listed("Errors", ["Error", "Count", "Cause"], errors, error),
    listed("Checks that failed", ["Check", "Failed", "What came"], failed, check),
  ];
}

export function placings(explanation, explain) {
  const placing = ({ part, gate, why, candidates }) => [
    h("p", `Part ${part}, by gate n${gate}: ${why}`),
    table(
      "",
      ["Datacenter", "State", "Verdict"],
      candidates.map((one) => row(null, [one.datacenter, one.class, one.verdict])),
    ),
  ];
  // A job that waits is placed again and again; the last time counts.
  const last = [...new Map(explanation?.placings.map((one) => [one.part, one])).values()];
  const told = explanation && (last.length ? last.map(placing) : h("p", "No placing is known."));
  const ontoggle = ({ target }) => target.open && explain();
  return h("details.card", { ontoggle }, h("summary", "Where it was placed, and why"), told);
}
