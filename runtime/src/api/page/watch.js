// One job over time: its newest update, and the windows that came before, whichever gate has it.

import { ask, open, pause } from "./gates.js";

const AGAIN_MS = 200;
// A job that runs has news every second; of one that waits there is a sign of life every five.
const SILENT_AFTER_MS = { running: 3000, other: 12_000 };
// Windows are what a gate refuses first when it is asked too much.
const WINDOWS_EVERY_MS = 5000;
// More than a gate keeps of a workflow. Beyond it the gate's are taken, whose old ones are wider.
const WINDOWS_MAX = 2400;

export class Watch {
  job = null;
  // By workflow, oldest first; none overlaps another.
  windows = new Map();
  // When the newest update came, by `performance.now`.
  heard = 0;
  // Of the newest update; numbers rise over all gates that have the job in turn.
  #number = "0";
  #path;
  #signal;
  #onChange;
  #isFilling = false;
  // The gate may have windows that the page lacks.
  #isBehind = false;
  // By workflow, the spans between its windows that the gate could not fill.
  #holes = new Map();

  constructor(id, signal, onChange) {
    [this.#path, this.#signal, this.#onChange] = [`/v1/jobs/${id}`, signal, onChange];
  }

  // Follows the job to its end. Throws the problem for which it cannot.
  async follow() {
    const signal = this.#signal;
    this.#take(await ask(this.#path, { signal }));
    while (!this.job.terminal && !signal.aborted) {
      try {
        await this.#stream();
      } catch (problem) {
        // It has ended, and is only in the archive by now.
        if (problem.status === 410) this.#take(await ask(this.#path, { signal }));
        else if (problem.isPassing === false) throw problem;
        if (problem.status === 429) await pause(problem.waitMs, signal);
      }
      await pause(this.job.terminal ? 0 : AGAIN_MS, signal);
    }
  }

  // The spans of a workflow's plan time that not every shard reported in time, or none.
  doubts(name) {
    const late = this.windows.get(name)?.filter((one) => !one.complete) ?? [];
    return [...late, ...(this.#holes.get(name) ?? [])];
  }

  // `EventSource` cannot send a token.
  async #stream() {
    const silence = new AbortController();
    let timer;
    const listen = () => {
      const ms = SILENT_AFTER_MS[this.job.status] ?? SILENT_AFTER_MS.other;
      clearTimeout(timer);
      timer = setTimeout(() => silence.abort(), ms);
    };
    try {
      const signal = AbortSignal.any([this.#signal, silence.signal]);
      listen();
      const { body } = await open(`${this.#path}/updates?newest=true&after=${this.#number}`, {
        signal,
      });
      const reader = body.pipeThrough(new TextDecoderStream()).getReader();
      for (let piece, rest = ""; !(piece = await reader.read()).done;) {
        const events = (rest + piece.value).split("\n\n");
        rest = events.pop();
        for (const event of events.filter((one) => one.includes("event: update\n"))) {
          this.#number = event.match(/^id: (\d+)/m)?.[1] ?? this.#number;
          this.#take(JSON.parse(event.match(/^data: ([^\n]*)/m)[1]));
        }
        listen();
      }
    } finally {
      clearTimeout(timer);
      silence.abort();
    }
  }

  #take(job) {
    // A gate that does not have the job, or not yet, knows nothing of what it has measured.
    const workflows =
      job.workflows.length || job.terminal ? job.workflows : (this.job?.workflows ?? []);
    [this.job, this.heard] = [{ ...job, workflows }, performance.now()];
    for (const { name, window } of job.workflows.filter((one) => one.window)) {
      const known = this.windows.get(name) ?? [];
      const until = known.at(-1)?.until ?? 0;
      if (window.from >= until) this.windows.set(name, [...known, window]);
      this.#isBehind ||= window.from > until || known.length > WINDOWS_MAX;
    }
    this.#isBehind ||= job.terminal;
    this.#fill();
    this.#onChange();
  }

  async #fill() {
    if (this.#isFilling) return;
    this.#isFilling = true;
    while (this.#isBehind && !this.#signal.aborted) {
      this.#isBehind = false;
      // The totals are worth showing without.
      const stats = await ask(`${this.#path}/stats`, { signal: this.#signal }).catch(() => null);
      for (const { name, windows } of stats?.workflows ?? []) {
        const known = this.windows.get(name) ?? [];
        const all = known.length > WINDOWS_MAX ? merged(windows, known) : merged(known, windows);
        const between = all
          .slice(1)
          .map(({ from }, nth) => ({ from: all[nth].until, until: from }));
        this.windows.set(name, all);
        this.#holes.set(
          name,
          between.filter(({ from, until }) => from < until),
        );
      }
      this.#onChange();
      await pause(WINDOWS_EVERY_MS, this.#signal);
    }
    this.#isFilling = false;
  }
}

// All of `first`, and those of `second` that fit between. What the page has seen is usually finer:
// a gate that takes a job over has one window for all that was before.
function merged(first, second) {
  let at = 0;
  const fits = (window) => {
    while (first[at]?.until <= window.from) at += 1;
    return !(first[at]?.from < window.until);
  };
  return [...first, ...second.filter(fits)].sort((one, other) => one.from - other.from);
}
