// The way to the cluster: the token, the gate that is asked, and another when that one is lost.
//
// Only `attend` changes gates. A request just fails, and is sent again to the one chosen.
// A page that nobody sees asks nothing: a browser has six connections to a gate for all its tabs.

const PULSE_MS = 1000;
// A gate that has not answered by then may be dead, and the others are asked beside it.
const DOUBT_AFTER_MS = 600;
const PULSE_WITHIN_MS = 4000;
// Longer than a gate waits for its own outcome.
const ANSWER_WITHIN_MS = 15_000;
const AGAIN_MS = 200;
const AGAIN_MAX_MS = 2000;

const listed = document.querySelector("meta[name=gates]").content.split(" ").filter(Boolean);
// The gates as they were when the page was loaded: its policy allows no others.
export const gates = [...new Set([location.origin, ...listed])];

// `cluster` is what `gate` said last, and `problem` why it has said nothing since.
export const link = Object.assign(new EventTarget(), {
  gate: location.origin,
  cluster: null,
  problem: null,
  token: sessionStorage.getItem("token") ?? localStorage.getItem("token"),
});

// Ends all that is open at a gate which is left.
let stay = new AbortController();
let hurry = () => {};

// What a gate answers when it refuses; status 0 if it answers nothing.
export class Problem extends Error {
  constructor(said) {
    super(said.detail);
    Object.assign(this, said);
  }

  get waitMs() {
    return (this.retry_after || 1) * 1e3;
  }

  get isPassing() {
    return [0, 429, 502, 503, 504].includes(this.status);
  }
}

const silence = () => new Problem({ status: 0, detail: "no gate answers" });

export function signIn(token, isKept) {
  [sessionStorage, localStorage].forEach((store) => store.removeItem("token"));
  if (token) (isKept ? localStorage : sessionStorage).setItem("token", token);
  Object.assign(link, { token, cluster: null, problem: null });
  hurry();
}

export function pause(ms, signal) {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    signal?.addEventListener("abort", end);
  });
}

async function seen() {
  while (document.hidden) {
    await new Promise((go) => document.addEventListener("visibilitychange", go, { once: true }));
  }
}

async function send(gate, path, options) {
  const headers = { ...options.headers, "x-hyperscale-relay": "1" };
  if (link.token) headers.authorization = `Bearer ${link.token}`;
  const request = { ...options, headers, cache: "no-store", redirect: "error" };
  const response = await fetch(gate + path, request).catch(() => Promise.reject(silence()));
  if (response.ok) return response;
  const { status } = response;
  const said = await response.json().catch(() => ({ detail: `the answer is ${status}` }));
  throw new Problem({ ...said, status });
}

// One request to the gate of the moment; gives its response.
export async function open(path, options = {}) {
  await seen();
  const signal = AbortSignal.any([stay.signal, options.signal].filter(Boolean));
  return send(link.gate, path, { ...options, signal }).catch((problem) => {
    if (!signal.aborted && [0, 401].includes(problem.status)) hurry();
    throw problem;
  });
}

// Asks until there is an answer that lasts, or `signal` ends it. Gives the document, or what `read`
// makes of the response. Whatever is sent so must be safe to repeat.
export async function ask(path, { signal, read = parsed, ...options }) {
  for (let wait = AGAIN_MS; ; wait = Math.min(wait * 1.5, AGAIN_MAX_MS)) {
    await seen();
    try {
      const limit = AbortSignal.any([signal, AbortSignal.timeout(ANSWER_WITHIN_MS)]);
      const response = await open(path, { ...options, signal: limit });
      return await read(response).catch(() => Promise.reject(silence()));
    } catch (problem) {
      if (!problem.isPassing) throw problem;
      await pause(problem.status === 429 ? problem.waitMs : wait, signal);
      if (signal.aborted) throw problem;
    }
  }
}

const parsed = async (response) => (response.status === 204 ? null : response.json());

// Changes something. It gives up after a while, so that nothing is done long after the click.
export const order = (path, options) =>
  ask(path, { ...options, method: "POST", signal: AbortSignal.timeout(ANSWER_WITHIN_MS) });

// Tells `take` the document, so often, or why the gate keeps refusing it. That no gate answers at
// all, `link` says.
export async function poll(path, everyMs, signal, take) {
  while (!signal.aborted) {
    const limit = AbortSignal.any([signal, AbortSignal.timeout(ANSWER_WITHIN_MS)]);
    const said = await ask(path, { signal: limit }).catch((problem) => problem);
    if (signal.aborted) return;
    if (!(said instanceof Error)) take(said, null);
    else if (said.status) take(null, said);
    await pause(everyMs, signal);
  }
}

// The cluster as one gate sees it.
export async function glance(gate) {
  const response = await send(gate, "/v1/cluster", {
    signal: AbortSignal.timeout(PULSE_WITHIN_MS),
  });
  return { gate, cluster: await response.json().catch(() => Promise.reject(silence())) };
}

// The first gate that is ready, the present one if it is in time; else any that answers.
async function choice() {
  const ready = (asked) => asked.then((found) => (found.cluster.ready ? found : Promise.reject()));
  const own = glance(link.gate);
  const soon = await Promise.race([ready(own).catch(() => null), pause(DOUBT_AFTER_MS)]);
  if (soon) return soon;
  const all = [own, ...gates.filter((gate) => gate !== link.gate).map(glance)];
  return Promise.any(all.map(ready))
    .catch(() => Promise.any(all))
    .catch(({ errors }) => ({ problem: errors.find((one) => !one.isPassing) ?? errors[0] }));
}

// Keeps `link` true, for ever.
export async function attend() {
  const leave = () => {
    stay.abort();
    stay = new AbortController();
  };
  document.addEventListener("visibilitychange", () => document.hidden && leave());
  for (;;) {
    await seen();
    const [token, waiting] = [link.token, new AbortController()];
    const found = await choice();
    if (token !== link.token) continue;
    if (found.gate && found.gate !== link.gate) leave();
    Object.assign(link, { problem: null }, found);
    link.dispatchEvent(new Event("change"));
    hurry = () => waiting.abort();
    // Until there is another token, the same would be refused again.
    await pause(found.problem?.status === 401 ? 60 * PULSE_MS : PULSE_MS, waiting.signal);
  }
}
