// What may be written at a place of a plan, by the schema of plans.
//
// The text before the caret is read only as far as it takes to know the keys above it. What is
// wrong with a plan, the gate says.

const ITEM = Symbol("an item of a list");
const KEY = /^("[^"]*"|'[^']*'|[^\s"'{[#][^#]*?):(?: +|$)/;
const TOKEN =
  /"(?:\\.|[^"\\])*"?|'[^']*'?|[{}[\],]|:(?=\s|$)|#.*|(?:\$\{[^}]*\}|:(?=\S)|[^\s{}[\],:])+/g;

// `typed` is what stands before the caret of the word that an offer replaces.
export function offers(schema, text, caret) {
  const before = text.slice(0, caret);
  const typed = before.slice(-100).match(/(\w[\w-]*)?$/)[0];
  const place = placeAfter(before.slice(0, caret - typed.length));
  if (!place) return { typed, items: [] };
  const forms = place.path.reduce(
    (all, step) => all.flatMap((form) => below(schema, form, step)),
    formsOf(schema, schema),
  );
  const items = [
    ...(place.takesKey ? keys(schema, forms, place.taken) : []),
    ...(place.takesValue ? values(forms) : []),
  ];
  const fitting = [...new Map(items.map((one) => [one.label, one])).values()].filter(({ label }) =>
    label.includes(typed),
  );
  return {
    typed,
    items: fitting.sort(
      (one, other) => other.label.startsWith(typed) - one.label.startsWith(typed),
    ),
  };
}

// The path to the end of a text and what may follow there; null within a value or a comment.
function placeAfter(text) {
  // Keys and dashes that are open, and inside the last of them the brackets.
  const [block, flow] = [[], []];
  const lines = text.split("\n");
  let [isValue, isFree, taken] = [false, true, []];
  lines.forEach((line, nth) => {
    let rest = line.trimStart();
    if (nth < lines.length - 1 && /^(#|$)/.test(rest)) return;
    if (!flow.length) {
      const indent = () => line.length - rest.length;
      // A list may stand as far left as its key.
      const isOver = (open) =>
        open.indent > indent() ||
        (open.indent === indent() && (open.step === ITEM || !/^-( |$)/.test(rest)));
      taken = [];
      while (block.length && isOver(block.at(-1))) {
        const open = block.pop();
        taken = open.indent === indent() && open.step !== ITEM ? [...open.taken, open.step] : [];
      }
      for (let dash; (dash = rest.match(/^-( +|$)/)); rest = rest.slice(dash[0].length)) {
        block.push({ indent: indent(), step: ITEM });
      }
      const key = rest.match(KEY);
      if (key) block.push({ indent: indent(), step: key[1], taken });
      [isValue, rest] = [Boolean(key), rest.slice(key?.[0].length)];
      isFree = !rest && (!key || line.endsWith(" "));
      if (!/^[{[]/.test(rest)) return;
    }
    isFree = bracketed(rest, flow);
  });
  if (!isFree) return null;
  const path = [...block, ...flow].map((open) => open.step).filter((step) => step != null);
  const inner = flow.at(-1);
  if (inner)
    return {
      path,
      takesKey: inner.step === null,
      takesValue: inner.step !== null,
      taken: inner.taken,
    };
  return { path, takesKey: !isValue, takesValue: isValue || path.at(-1) === ITEM, taken };
}

// Follows the brackets of a line; whether a word may begin at its end.
function bracketed(line, flow) {
  let last = ",";
  for (const token of line.match(TOKEN) ?? []) {
    const inner = flow.at(-1);
    if (token === "{" || token === "[") flow.push({ step: token === "[" ? ITEM : null, taken: [] });
    else if (token === "}" || token === "]") flow.pop();
    else if (token === ":" && inner?.step === null) inner.taken.push((inner.step = last));
    else if (token === "," && inner && inner.step !== ITEM) inner.step = null;
    last = token;
  }
  return "{[,".includes(last) || (last === ":" && line.endsWith(" "));
}

// A schema with all that it refers to or may be instead.
function formsOf(root, schema) {
  if (typeof schema !== "object") return [];
  const named = schema.$ref && root.definitions[schema.$ref.split("/").pop()];
  const others = [named, schema.anyOf, schema.oneOf, schema.allOf].flat();
  return [schema, ...others.flatMap((other) => formsOf(root, other))];
}

function below(root, { items, properties = {}, additionalProperties }, step) {
  if (step === ITEM) return formsOf(root, items);
  return formsOf(root, Object.hasOwn(properties, step) ? properties[step] : additionalProperties);
}

function keys(root, forms, taken) {
  const all = forms.flatMap((form) => Object.entries(form.properties ?? {}));
  const about = (schema) => formsOf(root, schema).find((form) => form.description)?.description;
  return all
    .filter(([label]) => !taken.includes(label))
    .map(([label, schema]) => ({ label, text: `${label}: `, about: about(schema) }));
}

function values(forms) {
  return forms.flatMap((form) => {
    const isFlag = [form.type].flat()[0] === "boolean";
    const words = [form.const, form.enum, form.examples, isFlag ? [true, false] : null]
      .flat()
      .filter((word) => word != null);
    const quoted = (word) => (/[,:#]/.test(word) ? JSON.stringify(word) : word);
    return words.map(String).map((label) => ({
      label,
      text: quoted(label),
      about: form.description ?? forms[0].description,
    }));
  });
}
