// The list of jobs, from which runs are also chosen to be compared.

import { failure, h, render, table, toned } from "./dom.js";
import { count, hasEnded, moment, seconds, several, standing } from "./format.js";
import { poll } from "./gates.js";

const EVERY_MS = 2000;
// Laying out a thousand rows at once would hold the page up.
const ROWS = 50;

export function show(place, signal) {
  const state = { jobs: null, problem: null, filter: "", page: 0, chosen: new Set() };
  const change = (changes) => render(place, view(Object.assign(state, changes), change));
  change({});
  poll("/v1/jobs", EVERY_MS, signal, (said, problem) => change({ ...said, problem }));
}

function view(state, change) {
  const { jobs, filter, chosen } = state;
  const words = filter.toLowerCase().split(" ");
  const found = (jobs ?? []).filter((job) => {
    const text = `${job.id} ${job.name} ${job.tenant} ${standing(job)[1]}`.toLowerCase();
    return words.every((word) => text.includes(word));
  });
  const oninput = ({ target }) => change({ filter: target.value, page: 0 });
  const search = {
    type: "search",
    "aria-label": "Filter",
    placeholder: "Name, tenant or state",
    oninput,
  };
  const live = jobs?.filter((job) => !hasEnded(job)).length;
  return [
    h(
      "div.title",
      h("h1", "Jobs"),
      h("span.aside", jobs && `${several(jobs.length, "job")}, ${count(live)} not ended`),
      h(
        "div.actions",
        comparing(chosen),
        h("input", search),
        h("a.button.primary", { key: "new", href: "#/submit" }, "New job"),
      ),
    ),
    failure(state.problem),
    jobs && h("section.card", found.length ? list(found, state, change) : nothing(jobs)),
  ];
}

function nothing(jobs) {
  if (jobs.length) return h("p.empty", "No job fits the filter.");
  const command = h("code", "hyperscale submit plan.yaml");
  return h(
    "p.empty",
    "No job yet. ",
    h("a", { href: "#/submit" }, "Write a plan"),
    ", or run ",
    command,
    ".",
  );
}

// The older half of what is chosen is taken to be before the change.
function comparing(chosen) {
  if (chosen.size < 2) return chosen.size === 1 && h("span.aside", "Choose another to compare");
  const ids = [...chosen].sort((one, other) => one.slice(1) - other.slice(1));
  const before = ids.splice(0, Math.ceil(ids.length / 2));
  return h("a.button", { href: `#/compare/${before}/${ids}` }, `Compare ${chosen.size} jobs`);
}

function list(found, state, change) {
  const last = Math.ceil(found.length / ROWS) - 1;
  const page = Math.min(state.page, last);
  const shown = found.slice(page * ROWS, (page + 1) * ROWS);
  const turn = (label, to) =>
    h("button", { onclick: () => change({ page: to }), disabled: to < 0 || to > last }, label);
  const head = ["Job", "State", "Tenant", "Submitted", "Ran for", "Compare"];
  const range = `${page * ROWS + 1} to ${page * ROWS + shown.length} of ${count(found.length)}`;
  return [
    last > 0 &&
      h(
        "div.pages",
        { key: "pages" },
        h("span.aside", range),
        turn("Newer", page - 1),
        turn("Older", page + 1),
      ),
    table(
      "jobs",
      head,
      shown.map((job) => line(job, state.chosen, change)),
    ),
  ];
}

function line(job, chosen, change) {
  const { id, started_at: from, ended_at: until } = job;
  const onchange = () => {
    if (!chosen.delete(id)) chosen.add(id);
    change({});
  };
  const choice = {
    type: "checkbox",
    "aria-label": `Compare ${id}`,
    checked: chosen.has(id),
    onchange,
  };
  return h(
    "tr",
    { key: id },
    h("th", { scope: "row" }, h("a", { href: `#/jobs/${id}` }, h("span.id", id), " ", job.name)),
    h("td", toned("span.badge", ...standing(job))),
    h("td", job.tenant),
    h("td", moment(job.submitted_at)),
    h("td", from && until && seconds(Math.max(new Date(until) - new Date(from), 0) / 1e3)),
    h("td", hasEnded(job) && h("input", choice)),
  );
}
