// The frame of the page: which view an address shows, the state of the link, signing in.
//
//   jobs, job, submit, compare, cluster   a view each: `show(place, signal, ...names)`
//   gates                                 requests, the token, going on at another gate
//   watch                                 a job over time, from its stream of updates
//   timeline, chart, panels               what job is made of
//   editor, completion                    what submit is made of
//   dom, format                           elements; numbers and states in words
//
// A view draws into its place until its signal ends it. Opening an address changes nothing.

import * as cluster from "./cluster.js";
import * as compare from "./compare.js";
import { failure, h, render, toned } from "./dom.js";
import { attend, link, signIn } from "./gates.js";
import * as job from "./job.js";
import * as jobs from "./jobs.js";
import * as submit from "./submit.js";

// The address, its view, and the entry of the menu that it is under.
const ROUTES = [
  [/^#\/jobs\/(j\d+)$/, job, "Jobs"],
  [/^#\/submit$/, submit, "Submit"],
  [/^#\/compare(?:\/([j\d,]+)\/([j\d,]+))?$/, compare, "Compare"],
  [/^#\/cluster$/, cluster, "Cluster"],
  [/^/, jobs, "Jobs"],
];
const MENU = ["Jobs", "Submit", "Compare", "Cluster"];

const main = document.querySelector("main");
// The address that is shown, "" while a token is asked for, and what ends its view.
let shown = { address: null, end: new AbortController() };

const isRefused = () => [401, 403].includes(link.problem?.status);

function draw() {
  const [pattern, view, entry] = ROUTES.find(([one]) => one.test(location.hash));
  render(document.getElementById("bar"), bar(entry));
  render(document.getElementById("trouble"), trouble());
  if (!link.cluster && !link.problem) return;
  const address = isRefused() ? "" : location.hash || "#";
  if (address !== shown.address) {
    const isFirst = shown.address === null;
    shown.end.abort();
    shown = { address, end: new AbortController(), place: document.createElement("div") };
    main.replaceChildren(shown.place);
    document.title = `${address ? entry : "Sign in"} · Hyperscale`;
    // A keyboard goes on from the top of what is new, as after a link to another page.
    if (!isFirst) main.focus({ preventScroll: true });
    scrollTo(0, 0);
    if (address) view.show(shown.place, shown.end.signal, ...location.hash.match(pattern).slice(1));
  }
  if (!address) {
    render(shown.place, entrance());
    if (!shown.place.contains(document.activeElement)) shown.place.querySelector("input").focus();
  }
}

function bar(current) {
  const entry = (name) =>
    h("a", { href: `#/${name.toLowerCase()}`, "aria-current": name === current && "page" }, name);
  const leave = () => {
    // A plan that was begun may have credentials in it.
    sessionStorage.clear();
    signIn(null);
  };
  const isLinked = link.cluster && !link.problem;
  return [
    h("span.brand", h("img", { src: "/page/icon.svg", alt: "" }), "Hyperscale"),
    h("nav", { "aria-label": "Views" }, MENU.map(entry)),
    h("span.link", isLinked && `gate n${link.cluster.gate} at ${new URL(link.gate).host}`),
    link.token && !isRefused() && h("button.quiet", { onclick: leave }, "Sign out"),
  ];
}

function trouble() {
  const { problem, cluster } = link;
  document.body.classList.toggle("stale", Boolean(problem) && !isRefused());
  if (isRefused()) return null;
  if (problem) {
    const text = "What is shown is the last that was heard; jobs do not depend on this page.";
    return toned("p.note", "bad", `Not connected: ${problem.message}. ${text}`);
  }
  const text = "The gate is starting or reaches no majority of gates: what is shown may be old.";
  return cluster && !cluster.ready && toned("p.note", "doubtful", text);
}

function entrance() {
  const onsubmit = (event) => {
    event.preventDefault();
    const { token, kept } = event.target.elements;
    signIn(token.value.trim(), kept.checked);
  };
  const token = { name: "token", type: "password", required: true, pattern: " *[!-~]+ *" };
  return h(
    "form.card.entrance",
    { onsubmit },
    h("h1", "Sign in"),
    h(
      "p.aside",
      "On a machine with a gate, ",
      h("code", "hyperscale token create NAME"),
      " prints a token.",
    ),
    h(
      "label",
      "Token",
      h("input", { ...token, placeholder: "hys_…", autocomplete: "current-password" }),
    ),
    h(
      "label.choice",
      h("input", { name: "kept", type: "checkbox" }),
      "Keep it in this browser, for all tabs",
    ),
    h("button.primary", "Sign in"),
    (link.token || link.problem.status === 403) && failure(link.problem),
  );
}

addEventListener("hashchange", draw);
link.addEventListener("change", draw);
draw();
attend();
