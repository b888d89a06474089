// Numbers and states as the command line spells them.

const WHOLE = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const COMPACT = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
const MOMENT = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "medium" });

export const short = (value) => String(Number(value.toFixed(2)));
export const count = (value) => WHOLE.format(value);
export const amount = (value) => (value < 100 ? short(value) : count(value));
export const compact = (value) => COMPACT.format(value);
export const moment = (text) => (text ? MOMENT.format(new Date(text)) : "");
export const several = (number, noun) => `${count(number)} ${noun}${number === 1 ? "" : "s"}`;
export const sum = (all, value) => all.reduce((total, one) => total + value(one), 0);

export function seconds(span) {
  if (span < 60) return `${short(span)}s`;
  const whole = Math.round(span);
  const parts = { h: Math.floor(whole / 3600), m: Math.floor(whole / 60) % 60, s: whole % 60 };
  return Object.entries(parts).reduce((text, [unit, n]) => (n ? text + n + unit : text), "");
}

export function duration(ms) {
  if (ms == null) return "–";
  if (ms > 0 && ms < 1) return `${short(ms * 1e3)}µs`;
  return ms < 1e3 ? `${short(ms)}ms` : seconds(ms / 1e3);
}

// Rounding hides neither the one that failed nor the one that did not.
export function percent(share) {
  if (share > 0 && share < 0.00005) return "<0.01%";
  return `${(share < 1 ? Math.min(share * 100, 99.99) : 100).toFixed(2)}%`;
}

export const hasEnded = ({ status }) =>
  ["completed", "failed", "cancelled", "timed_out", "partial"].includes(status);

// Tone and words for a job. None is green: a line of the list does not know whether requests failed.
export function standing(job) {
  const words = job.status.replace("_", " ");
  if (job.position) return ["plain", `${words}, place ${job.position}`];
  if (!hasEnded(job)) return [job.status === "running" ? "live" : "plain", words];
  if (job.status === "cancelled") return ["doubtful", words];
  if (job.status !== "completed") return ["bad", words];
  if (job.degraded) return ["bad", "degraded"];
  if (job.thresholds_failed) return ["bad", "thresholds crossed"];
  return ["plain", words];
}
