// Writing a plan and making a job of it. The gate checks the text while it is typed.

import { h, render, toned } from "./dom.js";
import { Editor } from "./editor.js";
import { ask, order, pause } from "./gates.js";

const CHECK_AFTER_MS = 500;
const FIRST = `name: first
# Where paths lead. \`demo\` is a small shop inside each worker.
base_url: demo

workflows:
  shop:
    executor: ramping-vus
    stages:
      - {duration: 15s, target: 50}
      - {duration: 15s, target: 50}
    flow:
      - get: /items
        capture: {item: "$.items[0].id"}
      - think: 100ms..500ms
      - get: /items/\${item}
        expect: {status: 200}

thresholds:
  http_req_failed: ["rate<0.01"]
  http_req_duration: ["p(95)<500"]
`;

// Of the text as it is: sent again after a lost answer, it makes no second job.
let key = null;

export function show(place, signal) {
  const [head, body, foot] = ["title", "editor", ""].map((className) =>
    place.appendChild(Object.assign(document.createElement("div"), { className })),
  );
  let checking = new AbortController();
  const tell = (tone, text, problem) => {
    editor.mark(problem);
    const where =
      problem?.line &&
      h(
        "button.quiet",
        { onclick: () => editor.visit(problem) },
        `Line ${problem.line}, column ${problem.column}:`,
      );
    render(
      foot,
      h("div", { id: "judgement", role: "status" }, toned("p.note", tone, where, " ", text)),
      keys(),
    );
  };
  const check = async () => {
    checking.abort();
    checking = new AbortController();
    const wanted = AbortSignal.any([signal, checking.signal]);
    tell("plain", "Checking…");
    await pause(CHECK_AFTER_MS, wanted);
    if (wanted.aborted) return;
    const problem = await ask("/v1/plans/check", {
      method: "POST",
      body: editor.text,
      signal: wanted,
    }).catch((one) => one);
    if (wanted.aborted) return;
    if (problem) tell("bad", problem.message, problem);
    else tell("good", "The plan is valid.");
  };
  const submit = async () => {
    checking.abort();
    key ??= `page-${crypto.getRandomValues(new BigUint64Array(2)).join("-")}`;
    tell("plain", "Submitting…");
    try {
      const { id } = await order("/v1/jobs", {
        body: editor.text,
        headers: { "idempotency-key": key },
      });
      key = null;
      if (!signal.aborted) location.hash = `#/jobs/${id}`;
    } catch (problem) {
      const doubt = problem.isPassing
        ? ". Submit it again unchanged: that makes no second job."
        : "";
      tell("bad", problem.message + doubt, problem);
      if (problem.line) editor.visit(problem);
    }
  };
  const editor = new Editor(body, sessionStorage.getItem("plan") ?? FIRST, () => {
    key = null;
    check();
    keep(editor.text);
  });
  place.addEventListener("keydown", ({ key, ctrlKey, metaKey, repeat }) => {
    if (key === "Enter" && (ctrlKey || metaKey) && !repeat) submit();
  });
  render(
    head,
    h("h1", "Submit a plan"),
    h("div.actions", opener(editor), h("button.primary", { onclick: submit }, "Submit")),
  );
  ask("/plan.schema.json", { signal }).then(
    (schema) => (editor.schema = schema),
    () => {},
  );
  check();
}

function keep(text) {
  try {
    sessionStorage.setItem("plan", text);
  } catch {
    // Too large to keep, and an older text must not come back in its place.
    sessionStorage.removeItem("plan");
  }
}

function opener(editor) {
  const onchange = async ({ target }) => {
    editor.text = await target.files[0].text();
    target.value = "";
  };
  const onclick = ({ target }) => target.nextSibling.click();
  return [
    h("button", { onclick }, "Open a file"),
    h("input", { type: "file", hidden: true, onchange }),
  ];
}

const keys = () =>
  h(
    "p.aside",
    [h("kbd", "Ctrl+Space"), " offers what may stand here, ", h("kbd", "Ctrl+Enter"), " submits. "],
    ["A plan that names files takes ", h("code", "hyperscale submit"), "."],
  );
