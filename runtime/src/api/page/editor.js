// An editor of plans: a plain text area, so that undo, selection and screen readers work as they
// do everywhere. Its text is transparent; the lines in view are drawn behind it, with colors, their
// numbers and the error. Tab leaves it, unless it takes an offer.

import { offers } from "./completion.js";
import { h, render } from "./dom.js";

const OFFERS_SHOWN = 8;
const KINDS = {
  comment: /(?<!\S)#.*/,
  key: /(?<![\w.-])[\w.-]+(?=:(?: |$))/,
  filled: /\$\{[^}]*\}/,
  quoted: /"(?:\\.|[^"\\])*"/,
};
const PARTS = new RegExp(
  Object.entries(KINDS)
    .map(([kind, { source }]) => `(?<${kind}>${source})`)
    .join("|"),
  "g",
);
// Where more is on a line it is data, and has no colors.
const COLORED_MAX = 1000;

export class Editor {
  // Nothing is offered until it is there.
  schema = null;
  #place;
  #area;
  #error = null;
  #offered = null;
  #onChange;

  constructor(place, text, onChange) {
    [this.#place, this.#onChange] = [place, onChange];
    this.#draw();
    this.#area = place.querySelector("textarea");
    this.#area.value = text;
    this.#draw();
    new ResizeObserver(() => this.#draw()).observe(place);
  }

  get text() {
    return this.#area.value;
  }

  set text(text) {
    this.#area.value = text;
    this.#onInput({});
  }

  // `{ line, column, message }`, counted from 1; or null.
  mark(error) {
    this.#error = error?.line ? error : null;
    this.#draw();
  }

  visit({ line, column }) {
    const lines = this.text.split("\n");
    const at = lines
      .slice(0, line - 1)
      .reduce((length, one) => length + one.length + 1, offset(lines[line - 1] ?? "", column));
    this.#area.focus();
    this.#area.setSelectionRange(at, at);
    this.#area.scrollTop = (line - 1) * this.#lineHeight() - this.#area.clientHeight / 2;
  }

  #lineHeight = () => parseFloat(getComputedStyle(this.#place).lineHeight);

  #write(from, until, text) {
    this.#area.focus();
    this.#area.setSelectionRange(from, until);
    // No other way keeps what can be undone.
    document.execCommand("insertText", false, text);
  }

  #offer(isAsked) {
    const found = this.schema && offers(this.schema, this.text, this.#area.selectionStart);
    const isDone = found?.items.some(({ text }) => text === found.typed);
    const isWanted = found?.items.length && (isAsked || (found.typed && !isDone));
    this.#offered = isWanted ? { ...found, chosen: 0 } : null;
    this.#draw();
  }

  #close = () => {
    this.#offered = null;
    this.#draw();
  };

  #take(item) {
    const caret = this.#area.selectionStart;
    this.#write(caret - this.#offered.typed.length, caret, item.text);
    this.#close();
  }

  // As far in as the line before, and further below a key that has no value.
  #breakLine() {
    const { selectionStart: from, selectionEnd: until } = this.#area;
    const line = this.text.slice(0, from).split("\n").pop();
    const indent = line.match(/^( |- )*/)[0].length + (/: *$/.test(line) ? 2 : 0);
    this.#write(from, until, `\n${" ".repeat(indent)}`);
  }

  #onKey = (event) => {
    const offered = this.#offered;
    const isPlain = !(
      event.ctrlKey ||
      event.metaKey ||
      event.altKey ||
      event.shiftKey ||
      event.isComposing
    );
    const key = isPlain ? event.key : event.ctrlKey && event.key === " " && "Offer";
    if (key === "Offer") this.#offer(true);
    else if (offered && (key === "ArrowDown" || key === "ArrowUp")) {
      const all = offered.items.length;
      offered.chosen = (offered.chosen + (key === "ArrowUp" ? all - 1 : 1)) % all;
      this.#draw();
    } else if (offered && (key === "Enter" || key === "Tab"))
      this.#take(offered.items[offered.chosen]);
    else if (offered && key === "Escape") this.#close();
    else if (key === "Enter") this.#breakLine();
    else {
      // The caret may move away from what is offered.
      if (offered && event.key.length > 1) this.#close();
      return;
    }
    event.preventDefault();
  };

  #onInput = ({ inputType }) => {
    this.#error = null;
    if (inputType === "insertText") this.#offer(false);
    else this.#close();
    this.#onChange();
  };

  #draw() {
    const { value = "", scrollTop = 0, scrollLeft = 0, clientHeight = 0 } = this.#area ?? {};
    const [lines, height] = [value.split("\n"), this.#lineHeight()];
    const first = Math.max(Math.floor(scrollTop / height) - 1, 0);
    const seen = lines.slice(first, first + Math.ceil(clientHeight / height) + 2);
    const area = {
      "aria-label": "Plan",
      "aria-autocomplete": "list",
      "aria-controls": this.#offered && "offers",
      "aria-activedescendant": this.#offered && `offer-${this.#offered.chosen}`,
      "aria-invalid": this.#error && "true",
      "aria-describedby": "judgement",
      wrap: "off",
      spellcheck: "false",
      autocapitalize: "off",
      onkeydown: this.#onKey,
      oninput: this.#onInput,
      onscroll: () => this.#draw(),
      onpointerdown: this.#close,
      onblur: this.#close,
    };
    const shift = `top: ${first * height - scrollTop}px; --scrolled: ${scrollLeft}px`;
    // A word that is being completed is not wrong yet.
    const error = this.#offered ? null : this.#error;
    const drawn = seen.map((text, nth) => line(text, first + nth + 1, error));
    const behind = h("div.behind", { "aria-hidden": "true" }, h("div", { style: shift }, drawn));
    render(this.#place, behind, h("textarea", area), this.#offered && this.#menu(height));
  }

  #menu(height) {
    const { items, chosen, typed } = this.#offered;
    const { selectionStart, scrollTop, scrollLeft, clientHeight } = this.#area;
    const above = this.text.slice(0, selectionStart - typed.length).split("\n");
    const top = above.length * height - scrollTop;
    const side =
      top < clientHeight * 0.55 ? `top: ${top}px` : `bottom: calc(100% - ${top - height}px)`;
    const first = Math.max(chosen - OFFERS_SHOWN + 1, 0);
    const option = (item, nth) => {
      const onpointerdown = (event) => {
        event.preventDefault();
        this.#take(item);
      };
      const state = {
        "aria-selected": String(nth === chosen),
        "aria-posinset": nth + 1,
        "aria-setsize": items.length,
      };
      return h("li", { id: `offer-${nth}`, role: "option", ...state, onpointerdown }, item.label);
    };
    return h(
      "div.offers",
      { key: "offers", style: `${side}; --at: calc(${above.at(-1).length}ch - ${scrollLeft}px)` },
      h(
        "ul",
        { id: "offers", role: "listbox" },
        items.map(option).slice(first, first + OFFERS_SHOWN),
      ),
      items[chosen].about && h("p", items[chosen].about),
    );
  }
}

// The gate counts characters, a text area units of UTF-16.
const offset = (text, column) => [...text].slice(0, column - 1).join("").length;

function line(text, number, error) {
  if (error?.line !== number) return h("div", h("i", number), h("span", colored(text)));
  const at = offset(text, error.column);
  const wrong = text.slice(at).match(/^("[^"]*"|[^\s,:\]}]+|.?)/)[0];
  const parts = [
    colored(text.slice(0, at)),
    h("mark", wrong || " "),
    colored(text.slice(at + wrong.length)),
  ];
  return h("div.wrong", h("i", number), h("span", parts, h("em", error.message)));
}

function colored(text) {
  const parts = [];
  let end = 0;
  for (const { 0: part, index, groups } of text.length > COLORED_MAX ? [] : text.matchAll(PARTS)) {
    parts.push(
      text.slice(end, index),
      h("span", { class: Object.keys(groups).find((kind) => groups[kind]) }, part),
    );
    end = index + part.length;
  }
  return [...parts, text.slice(end)];
}
