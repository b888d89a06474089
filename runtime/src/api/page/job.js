// One job: where it stands, charts, steps and thresholds; once it has ended, the gate's verdict.
//
// Losses are declared only in the result. So while a job runs nothing here is green, whatever is
// missing so far is said at the top, and afterwards the gate's tone decides.

import { failure, h, meter, render, toned } from "./dom.js";
import { moment, seconds, several, standing, sum } from "./format.js";
import { ask, order } from "./gates.js";
import {
  isRunning,
  losses,
  mishaps,
  placings,
  steps,
  thresholds,
  tiles,
  workflows,
} from "./panels.js";
import { began, charts, reach } from "./timeline.js";
import { Watch } from "./watch.js";

const SILENT_AFTER_MS = 3000;
const EXPLAIN_EVERY_MS = 3000;

export function show(place, signal, id) {
  const state = { id, workflow: "", order: "name", cursor: null, charts: null };
  const watch = new Watch(id, signal, () => change({ charts: null }));
  let frame = 0;
  const change = (changes) => {
    Object.assign(state, changes);
    frame ||= requestAnimationFrame(() => {
      frame = 0;
      if (!signal.aborted) render(place, view(watch, state, { change, explain, act }));
    });
  };
  const explain = () =>
    ask(`/v1/jobs/${id}/explain`, { signal }).then(
      (explanation) => change({ explanation }),
      () => {},
    );
  const act = (what) =>
    order(`/v1/jobs/${id}/${what}`).then(
      () => change({ problem: null }),
      (problem) => change({ problem }),
    );
  // That there is no news is news, too.
  const clock = setInterval(change, 1000);
  // Why no datacenter takes a job changes without an update.
  const asking = setInterval(
    () => !document.hidden && isWaiting(watch.job) && explain(),
    EXPLAIN_EVERY_MS,
  );
  signal.addEventListener("abort", () => [clock, asking].forEach(clearInterval));
  watch
    .follow()
    .then(() => ask(`/v1/jobs/${id}/findings`, { signal }))
    .then(
      (findings) => change({ findings, charts: null }),
      (problem) => change({ problem }),
    )
    .finally(() => [clock, asking].forEach(clearInterval));
}

const isWaiting = (job) => ["queued", "submitted", "dispatching"].includes(job?.status);
const metric = (of, name) => of.metrics.find((one) => one.name === name)?.values;

function view(watch, state, { change, explain, act }) {
  const { job } = watch;
  if (!job) return [h("div.title", h("h1", state.id)), failure(state.problem)];
  const chosen = job.workflows.filter((one) => !state.workflow || one.name === state.workflow);
  const isMeasured = job.workflows.length > 0 && !isWaiting(job);
  const stands = state.findings?.headline ?? standing(job)[1];
  document.title = `${job.name} ${job.id}: ${stands} · Hyperscale`;
  return [
    title(job, state, change),
    failure(state.problem),
    h("div", { key: "verdict", role: "status" }, verdict(job, state)),
    !job.terminal && [
      progress(job),
      alarms(watch).map((text) => toned("p.note", "doubtful", text)),
    ],
    state.findings && losses(state.findings),
    isMeasured && [tiles(job, chosen), charts(watch, chosen, state, change)],
    isMeasured &&
      h(
        "div.columns",
        { key: "tables" },
        h("div", steps(job, chosen, state, change), state.findings && mishaps(state.findings)),
        h("div", thresholds(job, state.findings), !job.terminal && workflows(job, act)),
      ),
    !isMeasured && job.terminal && thresholds(job, state.findings),
    placings(state.explanation, explain),
    !job.terminal && confirmation(job, act),
  ];
}

function title(job, { findings, workflow }, change) {
  const onchange = ({ target }) => change({ workflow: target.value, charts: null });
  const options = job.workflows.map(({ name }) =>
    h("option", { value: name, selected: name === workflow }, name),
  );
  const cancel = ({ target }) => target.closest("main").querySelector("dialog").showModal();
  const save = (label, what, kind) =>
    h("button", { onclick: () => download(job, what, kind, change) }, label);
  const when = moment(job.started_at ?? job.submitted_at);
  return h(
    "div.title",
    h("h1", h("span.id", job.id), " ", job.name),
    !findings && toned("span.badge", ...standing(job)),
    h("span.aside", { key: "when" }, when),
    h(
      "div.actions",
      options.length > 1 &&
        h(
          "select",
          { "aria-label": "Workflow", onchange },
          h("option", { value: "" }, "All workflows"),
          options,
        ),
      findings && [save("Save report", "report", "html"), save("Save JSON", "result", "json")],
      !job.terminal && h("button.danger", { key: "cancel", onclick: cancel }, "Cancel job"),
    ),
  );
}

function verdict(job, { findings, explanation }) {
  if (findings) {
    const { tone, headline, byline, warnings } = findings;
    return [
      toned("p.note.verdict", tone, headline, h("small", byline)),
      warnings.map((one) => toned("p.note", "doubtful", one)),
    ];
  }
  if (!isWaiting(job)) return job.reason && toned("p.note", "doubtful", job.reason);
  const reason = job.reason || (explanation?.status === job.status && explanation.reason);
  return toned(
    "p.note",
    "plain",
    reason ? `It waits: ${reason}` : "It is being placed and prepared.",
  );
}

function progress(job) {
  if (isWaiting(job)) return null;
  const elapsed = Math.max(
    0,
    ...job.workflows.filter(isRunning).map((of) => began(of) + of.plan_time),
    reach(job),
  );
  const left = job.expected_end - elapsed;
  return h(
    "div.progress",
    { key: "progress" },
    h("span", seconds(Math.floor(elapsed))),
    meter("Time that is over", job.expected_end ? elapsed / job.expected_end : 0),
    h("span", left > 0 ? `${seconds(Math.ceil(left))} left` : job.expected_end >= 1 && "ending"),
  );
}

function alarms(watch) {
  const { job, heard } = watch;
  const silent = performance.now() - heard;
  const missing = sum(job.workflows.filter(isRunning), ({ window }) =>
    window ? window.of - window.shards : 0,
  );
  const doubtful = Math.max(
    0,
    ...job.workflows.map(({ name }) => sum(watch.doubts(name), (one) => one.until - one.from)),
  );
  const dropped = sum(job.workflows, (of) => metric(of, "dropped_iterations")?.count ?? 0);
  const saturated = sum(job.workflows, (of) => of.saturated_seconds);
  return [
    job.workflows.some(isRunning) &&
      silent > SILENT_AFTER_MS &&
      `No news for ${seconds(Math.round(silent / 1e3))}: this is the last that was heard.`,
    missing > 0 && `Nothing is heard of ${several(missing, "shard")}.`,
    doubtful > 0 &&
      `Figures of ${seconds(doubtful)} are late or missing; the result will say what is lost.`,
    dropped > 0 && `${several(dropped, "iteration")} dropped: planned and not issued.`,
    saturated > 0 &&
      "The generator has been at its limit: figures of that time tell of it, not of the target.",
  ].filter(Boolean);
}

// The first button has the focus, so that Enter twice cancels nothing.
function confirmation(job, act) {
  const close = (query) => (event) => {
    event.target.closest("dialog").close();
    if (query != null) act(`cancel${query}`);
  };
  const isAgain = job.status === "cancelling";
  return h(
    "dialog",
    { "aria-label": "Cancel the job" },
    h("h2", `Cancel ${job.id} ${job.name}?`),
    h(
      "p",
      isAgain
        ? "It is being cancelled. Again, its teardown is left out as well."
        : "Its load stops. What was measured until then is kept.",
    ),
    h(
      "div.actions",
      h("button", { onclick: close(null) }, "Let it go on"),
      h("button.danger", { onclick: close(isAgain ? "?everything=true" : "") }, "Cancel it"),
    ),
  );
}

// Saved, not opened: a report has scripts of its own, which must not run where the token is.
async function download(job, what, kind, change) {
  try {
    const bytes = await ask(`/v1/jobs/${job.id}/${what}`, {
      signal: AbortSignal.timeout(60_000),
      read: (of) => of.blob(),
    });
    const href = URL.createObjectURL(new Blob([bytes], { type: "application/octet-stream" }));
    Object.assign(document.createElement("a"), { href, download: `${job.id}.${kind}` }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60_000);
  } catch (problem) {
    change({ problem });
  }
}
