// Some runs against others. The gate does the statistics, as `hyperscale compare` would.

import { card, failure, h, render, row, table, toned } from "./dom.js";
import { ask } from "./gates.js";

export function show(place, signal, before = "", after = "") {
  const draw = (...body) =>
    render(place, h("div.title", h("h1", "Compare")), form(before, after), body);
  draw();
  if (!before) return;
  ask(`/v1/comparison?${new URLSearchParams({ before, after })}`, { signal }).then(
    (said) => draw(outcome(said)),
    (problem) => draw(failure(problem)),
  );
}

function form(before, after) {
  const onsubmit = (event) => {
    event.preventDefault();
    const side = (name) => event.target.elements[name].value.match(/\d+/g).map((n) => `j${n}`);
    location.hash = `#/compare/${side("before")}/${side("after")}`;
  };
  const side = (label, value, placeholder) => {
    const rule = {
      required: true,
      pattern: " *j?\\d+([, ]+j?\\d+)* *",
      title: "Jobs between commas",
    };
    return h(
      "label",
      label,
      h("input", { name: label.toLowerCase(), value, placeholder, ...rule }),
    );
  };
  return h(
    "form.card.sides",
    { onsubmit },
    side("Before", before, "j1,j3,j5"),
    side("After", after, "j2,j4,j6"),
    h("button.primary", "Compare"),
    h(
      "p.aside",
      "Jobs that have ended, up to ten a side. Only several runs tell a change from noise.",
    ),
  );
}

function outcome({ tone, headline, warnings, is_degraded, columns, rows }) {
  // Less load looks faster.
  const trusted = (one) => (is_degraded && one === "good" ? "doubtful" : one);
  return [
    toned("p.note.verdict", trusted(tone), headline),
    warnings.map((warning) => toned("p.note", "doubtful", warning)),
    card(
      "Figures",
      table(
        "numbers",
        columns,
        rows.map((one) => row(trusted(one.tone), one.cells)),
      ),
    ),
  ];
}
