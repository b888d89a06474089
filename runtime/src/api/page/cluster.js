// The cluster as a map: the gates, and below them each datacenter with its machines or workers.

import { card, failure, h, meter, render, toned } from "./dom.js";
import { count, seconds, several } from "./format.js";
import { gates, glance, link, pause, poll } from "./gates.js";

const EVERY_MS = 1000;
const SPARES_EVERY_MS = 5000;
// Of one datacenter; those that are not well come first.
const MACHINES_MAX = 120;
const TONES = {
  good: ["alive", "healthy", "ready"],
  bad: ["dead", "unhealthy", "silent", "unwell"],
  plain: ["drained", "left"],
};

const toneOf = (state) =>
  Object.keys(TONES).find((tone) => TONES[tone].includes(state)) ?? "doubtful";
const badge = (state) => toned("span.badge", toneOf(state), state);
const leads = () => h("span.leads", "★ leads");

export function show(place, signal) {
  const state = { machines: [], warnings: [], problem: null, reached: new Map() };
  const change = (changes) =>
    render(place, link.cluster && view(link.cluster, Object.assign(state, changes)));
  change({});
  link.addEventListener("change", () => change({}), { signal });
  poll("/v1/machines", EVERY_MS, signal, (said, problem) => change({ ...said, problem }));
  gates.forEach(async (gate) => {
    for (; !signal.aborted; await pause(SPARES_EVERY_MS, signal)) {
      if (!document.hidden) state.reached.set(gate, await glance(gate).catch(() => null));
    }
  });
}

function view(cluster, { machines, warnings, problem, reached }) {
  const { flow, members, datacenters } = cluster;
  const load = `${flow.running} of at most ${flow.running_max} jobs run, ${flow.waiting} wait`;
  return [
    h("div.title", h("h1", "Cluster"), h("span.aside", load)),
    failure(problem),
    warnings.map((warning) => toned("p.note", "doubtful", warning)),
    flow.level !== "healthy" &&
      toned("p.note", "doubtful", `The gate that answers is ${flow.level}.`),
    h(
      "div.map",
      h(
        "section.card.gates",
        h(
          "div.title",
          h("h2", "Gates"),
          h("span.aside", `term ${cluster.term}`),
          cluster.leader == null && badge("no leader"),
        ),
        h(
          "ul.nodes",
          members.map((member) => gate(member, cluster, machines)),
        ),
      ),
      h(
        "div.datacenters",
        datacenters.map((one) => datacenter(one, machines)),
      ),
    ),
    gates.length > 1 && spares(reached),
  ];
}

function gate({ node, standing, votes }, cluster, machines) {
  const machine = machines.find((one) => one.nodes.some((of) => of.node === node));
  const session = cluster.sessions.find((one) => one.gate === node);
  const facts = [
    machine && `on ${machine.name}`,
    session ? `owns ${several(session.jobs, "job")}` : "may own no job",
    !votes && "does not vote",
    node === cluster.gate && "answers this page",
  ];
  return h(
    "li",
    { key: node, class: `is-${toneOf(standing)}` },
    h("div.title", h("b", `n${node}`), node === cluster.leader && leads(), badge(standing)),
    h("p.aside", facts.filter(Boolean).join(", ")),
  );
}

function datacenter(one, machines) {
  const rooms = new Map(one.rooms.map((room) => [room.node, room]));
  const own = machines.filter((machine) => machine.datacenter === one.name);
  own.sort((first, second) => (first.state === "ready") - (second.state === "ready"));
  // A cluster that is run from files has nodes and no machines.
  const tiles = own.length
    ? own.slice(0, MACHINES_MAX).map((of) => machine(of, rooms))
    : one.rooms.map(worker);
  const more = (own.length || one.workers) - tiles.length;
  const facts = [
    `${several(one.workers, "worker")} with ${several(one.cores, "core")}`,
    one.leader == null ? "no manager is known to lead" : `manager n${one.leader} leads`,
    one.rtt_p50_ms != null && `${one.rtt_p50_ms} ms away`,
    one.waiting > 0 && `${count(one.waiting)} waiting for room`,
    one.draining && "draining",
    one.class !== "healthy" && one.why,
  ];
  return h(
    "section.card",
    { key: one.name, class: one.reachable ? "" : "cut" },
    h("div.title", h("h2", one.name), badge(one.class), !one.reachable && badge(one.reachability)),
    h("p.aside", facts.filter(Boolean).join(" · ")),
    h("ul.nodes", tiles),
    more > 0 && h("p.aside", `and ${count(more)} more`),
  );
}

function machine({ name, state, address, heard_ms, nodes }, rooms) {
  const role = (of) =>
    h(
      "p",
      `${of.role} n${of.node} `,
      of.leads && leads(),
      of.trouble && h("span.bad", ` ${of.trouble}`),
    );
  const room = nodes.map((of) => rooms.get(of.node)).find(Boolean);
  const silence =
    state === "silent" && heard_ms != null && `, heard ${seconds(Math.round(heard_ms / 1e3))} ago`;
  return h(
    "li",
    { key: name, class: `is-${toneOf(state)}` },
    h("div.title", h("b", name), badge(state)),
    h("p.aside", address, silence),
    nodes.map(role),
    room && state !== "silent" && usage(room),
  );
}

const worker = (room) =>
  h(
    "li",
    { key: room.node },
    h("div.title", h("b", `worker n${room.node}`), room.draining && badge("draining")),
    usage(room),
  );

function usage({ cores, free_per_mille }) {
  const taken = 1 - free_per_mille / 1000;
  const words = `${Math.round(taken * 100)}% of ${several(cores, "core")} taken`;
  return h("div.usage", meter("Room taken", taken), h("p.aside", words));
}

// Better known before a gate is lost. A browser does not tell a script why a request has failed.
function spares(reached) {
  const line = ([gate, found]) =>
    found
      ? toned("p", "held", `${gate} is gate n${found.cluster.gate}`)
      : toned(
          "p",
          "doubtful",
          h("a", { href: gate, target: "_blank" }, gate),
          " does not answer this browser",
        );
  const advice =
    "A gate that runs and does not answer: open it once and accept its certificate, " +
    "and open this page by the address that the cluster has for its gate.";
  const lacks = [...reached.values()].includes(null);
  return card(
    "Where this page can go on when its gate is lost",
    [...reached].sort().map(line),
    lacks && h("p.aside", advice),
  );
}
