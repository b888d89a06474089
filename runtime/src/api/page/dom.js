// Views say what should be there, and `render` changes only what differs, so that focus, selection
// and scrolling outlast an update. A string becomes a text node, and never markup.

const SVG = "http://www.w3.org/2000/svg";
const MARKS = { good: "✓", held: "✓", doubtful: "!", bad: "✗", plain: "–", live: "●" };
const described = new WeakMap();

// `h("a.button", { href }, "text")`. Attributes are optional; `key` tells the items of a list
// apart, and children that are null, false or empty are left out.
export function h(selector, ...children) {
  const [tag, ...classes] = selector.split(".");
  const first = children[0];
  const attributes = first?.constructor === Object && !first.tag ? children.shift() : {};
  const names = [...classes, attributes.class].filter(Boolean).join(" ");
  return { tag, attributes: { ...attributes, class: names || null }, children };
}

export function render(parent, ...children) {
  const wanted = children.flat(Infinity).filter((one) => one || one === 0);
  const spare = Map.groupBy(parent.childNodes, (node) => kind(described.get(node)));
  const nodes = wanted.map((one) => spare.get(kind(one))?.shift() ?? made(parent, one));
  spare.forEach((left) => left.forEach((node) => node.remove()));
  let next = parent.firstChild;
  nodes.forEach((node, nth) => {
    if (node === next) next = next.nextSibling;
    else parent.insertBefore(node, next);
    update(node, wanted[nth]);
  });
}

const kind = (of) => (of?.tag ? `${of.tag} ${of.attributes.key}` : of === undefined ? "" : "text");

function made(parent, { tag }) {
  if (!tag) return document.createTextNode("");
  const isDrawn = tag === "svg" || parent.namespaceURI === SVG;
  return isDrawn ? document.createElementNS(SVG, tag) : document.createElement(tag);
}

function update(node, now) {
  const before = described.get(node);
  if (before === now) return;
  described.set(node, now);
  if (!now.tag) {
    node.data = now;
    return;
  }
  for (const name in { ...before?.attributes, ...now.attributes }) {
    const value = now.attributes[name];
    if (name === "key" || value === before?.attributes[name]) continue;
    if (name.startsWith("on") || name === "checked" || name === "value") node[name] = value;
    // The policy refuses the attribute, and allows this.
    else if (name === "style") node.style.cssText = value ?? "";
    else if (value == null || value === false) node.removeAttribute(name);
    else node.setAttribute(name, value === true ? "" : value);
  }
  render(node, now.children);
}

// A tone is said by a sign as well as by its color.
export const toned = (selector, tone, ...text) =>
  h(selector, { class: tone }, h("span.sign", MARKS[tone]), " ", text);

export const card = (title, ...body) => h("section.card", { key: title }, h("h2", title), body);

export const failure = (problem) =>
  problem && h("div", { key: "failure", role: "alert" }, toned("p.note", "bad", problem.message));

// `rows` are `tr`. In a table of the class `numbers` all columns but the first are set right.
export function table(classes, head, rows) {
  const titles = head.map((one) => (one.tag === "th" ? one : h("th", { scope: "col" }, one)));
  const all = h("table", { class: classes }, h("thead", h("tr", titles)), h("tbody", rows));
  return h("div.scrolls", all);
}

export const row = (tone, [name, ...cells]) =>
  h("tr", h("th", { scope: "row" }, tone ? toned("span", tone, name) : name), cells.map(cell));

const cell = (content) => h("td", content);

export const meter = (label, share) =>
  h(
    "div.meter",
    { role: "meter", "aria-label": label, "aria-valuenow": Math.round(share * 100) },
    h("i", { style: `width: ${Math.min(share, 1) * 100}%` }),
  );
