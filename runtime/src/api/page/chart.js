// Lines over time. The drawing is stretched to its place and the labels are text beside it, so
// nothing is measured and nothing is drawn again when the window changes.
//
// A line is `{ label, color, points }`, a point `{ from, until, value }` in seconds of the job.
// Where there is no point or no value the line has a hole: nothing is drawn that was not measured.

import { h } from "./dom.js";
import { seconds } from "./format.js";

const SIZE = 1000;
const TIME_STEPS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21_600, 86_400];

// Gives a function of the cursor, in seconds or null, so that moving that redraws no line.
// `bands` are `{ from, until, tone }`; `axis` and `format` put a value into words.
export function chart({ title, lines, format, axis = format, floor = 0 }, bands, span) {
  const most = lines.reduce(
    (top, { points }) => points.reduce((max, one) => Math.max(max, one.value), top),
    floor,
  );
  const step = roundAbove((most * 1.05 || 1) / 4);
  const levels = multiples(step, most * 1.05 || 1, Math.ceil);
  const x = (at) => (at / span) * SIZE;
  const y = (value) => SIZE - (value / levels.at(-1)) * SIZE;
  const times = multiples(TIME_STEPS.find((one) => span / one <= 6) ?? span, span, Math.floor);
  const band = ({ from, until, tone }) =>
    h("rect", { class: tone, x: x(from), width: Math.max(x(until) - x(from), 2), height: SIZE });
  // Areas upon each other would pass for a band.
  const kinds = lines.length > 1 ? ["line"] : ["area", "line"];
  const drawing = [
    h(
      "svg",
      { viewBox: `0 0 ${SIZE} ${SIZE}`, preserveAspectRatio: "none" },
      h("path.grid", { d: levels.map((level) => `M0 ${y(level)}H${SIZE}`).join("") }),
      bands.map(band),
      lines.map((line) => paths(line, x, y, kinds)).reverse(),
    ),
    levels.map((level) =>
      h("span.level", { style: `top: ${y(level) / 10}%` }, level ? axis(level) : 0),
    ),
    times.map((at) => h("span.time", { style: `left: ${x(at) / 10}%` }, seconds(at))),
  ];
  return (cursor) => {
    const reading = ({ label, color, points }) => {
      const point =
        cursor == null
          ? points.at(-1)
          : points.find((one) => one.from <= cursor && cursor < one.until);
      return h(
        "span",
        h("i", { class: color }),
        label,
        " ",
        h("b", point?.value == null ? "–" : format(point.value)),
      );
    };
    const mark =
      cursor != null &&
      h(
        "div.cursor",
        { style: `left: ${x(cursor) / 10}%` },
        h("span", seconds(Math.floor(cursor))),
      );
    return h(
      "figure.card",
      h("figcaption", h("h2", title), h("div.legend", lines.map(reading))),
      h("div.plot", { "aria-hidden": "true" }, drawing, mark),
    );
  };
}

// What moves the cursor of all charts below one element: the pointer, or the arrow keys.
export function steering(cursor, span, move) {
  const onpointermove = ({ target, clientX }) => {
    const box = target.closest(".plot")?.getBoundingClientRect();
    move(box && clientX >= box.left ? ((clientX - box.left) / box.width) * span : null);
  };
  const onkeydown = (event) => {
    const [at, step] = [cursor ?? 0.5, Math.ceil(span / 100) * (event.shiftKey ? 10 : 1)];
    const to = { ArrowLeft: at - step, ArrowRight: at + step, Home: 0, End: span }[event.key];
    if (to === undefined || event.altKey) return;
    event.preventDefault();
    move(Math.min(Math.max(to, 0.5), span - 0.5));
  };
  const leave = () => move(null);
  const name = { role: "group", "aria-label": "Charts; the arrow keys go through time" };
  return { ...name, tabindex: 0, onpointermove, onkeydown, onpointerleave: leave, onblur: leave };
}

function paths({ color, points }, x, y, kinds) {
  const stretches = [];
  let end = null;
  for (const point of points.filter((one) => one.value != null)) {
    if (end === null || point.from > end + 0.01) stretches.push([]);
    stretches.at(-1).push(point);
    end = point.until;
  }
  const spot = (at, value) => `${x(at).toFixed(1)} ${y(value).toFixed(0)}`;
  const spots = ({ from, until, value }) =>
    until - from > 1.5
      ? `${spot(from + 0.5, value)}L${spot(until - 0.5, value)}`
      : spot((from + until) / 2, value);
  const drawn = stretches.map((all) => {
    const [first, last] = [all[0], all.at(-1)];
    const corners = [
      spot(first.from, first.value),
      ...all.map(spots),
      spot(last.until, last.value),
    ];
    const line = `M${corners.join("L")}`;
    return { line, area: `${line}V${SIZE}H${x(first.from).toFixed(1)}Z` };
  });
  return kinds.map((kind) =>
    h("path", { class: `${kind} ${color}`, d: drawn.map((one) => one[kind]).join("") }),
  );
}

// 1, 2 or 5 and zeros: an axis that follows every value never stands still.
function roundAbove(value) {
  const unit = 10 ** Math.floor(Math.log10(value));
  return [1, 2, 5, 10].find((one) => one * unit >= value) * unit;
}

const multiples = (step, most, round) =>
  Array.from({ length: round(most / step) + 1 }, (_, nth) => nth * step);
