//! The summary document. Its core is k6's machine-readable summary; fields that k6 has keep k6's
//! names.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::count::Count;
use crate::api::stats::Window;
use crate::api::view::Times;
use crate::outputs::Delivery;

/// A finished job.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Summary {
    /// Of this document's shape.
    pub version: String,
    /// When and by what it was made.
    pub metadata: Metadata,
    /// What was run.
    pub config: Config,
    /// `completed`, `failed`, `cancelled`, `timed_out` or `partial`.
    pub status: String,
    /// Why it failed; empty otherwise.
    #[serde(default)]
    pub reason: String,
    /// Whether load is missing from the results or was not issued because nodes failed.
    pub degraded: bool,
    /// What was measured.
    pub results: Results,
    /// Who did it, and what is missing.
    pub cluster: Cluster,
    /// What became of the outputs of the command that made this.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outputs: Vec<Delivery>,
}

/// When and by what a summary was made.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Metadata {
    /// RFC 3339, UTC.
    #[serde(rename = "generatedAt")]
    pub generated_at: String,
    /// The program's version.
    #[serde(rename = "hyperscaleVersion")]
    pub hyperscale_version: String,
    /// What made the load, where that was one machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub machine: Option<String>,
}

/// What was run.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Config {
    /// The plan's name.
    pub name: String,
    /// The job's id, `j17`.
    pub job: String,
    /// How long load ran, from the first of any workflow to the last of any, seconds; rates of the
    /// whole job are per second of it.
    pub duration: f64,
    /// When it was submitted, began and ended.
    #[serde(flatten)]
    pub times: Times,
}

/// What was measured.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Results {
    /// `expect` and `check` outcomes.
    pub checks: Checks,
    /// Over the whole job. A trend without samples is left out.
    pub metrics: Vec<Metric>,
    /// By metric, percentiles of the times of requests, each with its milliseconds.
    #[serde(default)]
    pub percentiles: BTreeMap<String, Vec<[f64; 2]>>,
    /// Every threshold with its outcome.
    pub thresholds: Vec<Threshold>,
    /// Why requests failed, by workflow and class: at most eight causes of each workflow, and what
    /// its steps answered.
    #[serde(default)]
    pub errors: Vec<Failed>,
    /// In the order of the plan.
    pub workflows: Vec<Workflow>,
}

/// Requests that failed for one reason.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Failed {
    /// The workflow.
    pub workflow: String,
    /// As in `http_reqs{error:NAME}`; `interrupted` for a step that never answered, `dropped` for
    /// arrivals that had no VU, `record` for values that a metric of the plan cannot take.
    pub error: String,
    /// The steps that it happened to, and the cause in words.
    pub cause: String,
    /// How many requests; of `dropped`, iterations.
    pub count: u64,
}

/// `expect` and `check` outcomes.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Checks {
    /// `checks_total`, `checks_succeeded`, `checks_failed`.
    pub metrics: Vec<Metric>,
    /// The `expect`s of each step together, and each `check`.
    pub results: Vec<CheckResult>,
}

/// The outcomes of a step's `expect`s, or of one of its `check`s.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CheckResult {
    /// `workflow/step`, and `: check` of a single one.
    pub name: String,
    /// Those that held.
    pub passes: u64,
    /// Those that did not.
    pub fails: u64,
    /// What a failed check saw.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub example: Option<String>,
}

/// A metric's values.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Metric {
    /// k6's name, with a selector for a part: `http_reqs{status:200}`.
    pub name: String,
    /// `counter`, `rate` or `trend`.
    #[serde(rename = "type")]
    pub kind: String,
    /// `default`, `time` (milliseconds), `data` (bytes) or `custom`: of the plan, without a unit.
    pub contains: String,
    /// By kind.
    pub values: Values,
}

/// A metric's values by kind.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Values {
    /// Of a trend.
    Trend(Trend),
    /// Of a rate.
    Rate(Rate),
    /// Of a counter.
    Counter(Counter),
    /// Of a gauge.
    Gauge(Gauge),
}

/// A trend in milliseconds; of the plan's own, in what it recorded.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub struct Trend {
    /// Arithmetic mean.
    pub avg: f64,
    /// Smallest.
    pub min: f64,
    /// Median.
    pub med: f64,
    /// Largest.
    pub max: f64,
    /// 90th percentile.
    #[serde(rename = "p(90)")]
    pub p90: f64,
    /// 95th percentile.
    #[serde(rename = "p(95)")]
    pub p95: f64,
    /// 99th percentile.
    #[serde(rename = "p(99)")]
    pub p99: f64,
    /// 99.9th percentile.
    #[serde(rename = "p(99.9)")]
    pub p999: f64,
    /// Samples.
    pub count: u64,
}

/// A share of non-zero samples.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub struct Rate {
    /// `matches / total`; 0 without samples.
    pub rate: f64,
    /// Non-zero samples.
    pub matches: u64,
    /// All samples.
    pub total: u64,
}

/// A sum.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub struct Counter {
    /// Exact; with thousandths where a plan's own values have any.
    pub count: Count,
    /// Per second of the time that load ran. Less than a millisecond counts as one.
    pub rate: f64,
}

/// What something was last.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub struct Gauge {
    /// The last value.
    pub value: f64,
    /// Smallest.
    pub min: f64,
    /// Largest.
    pub max: f64,
}

/// A threshold's outcome.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Threshold {
    /// With its selector.
    pub metric: String,
    /// As written.
    pub expression: String,
    /// Whether it held; a metric without samples fails. `null`: nothing that it is about was run,
    /// or it is open whether it held all the time, and something was observed.
    pub ok: Option<bool>,
    /// In the metric's unit (milliseconds for times); none without samples.
    pub observed: Option<f64>,
}

impl Threshold {
    /// Whether it was measured and is not known for all of the time.
    pub fn is_open(&self) -> bool {
        self.ok.is_none() && self.observed.is_some()
    }
}

/// A workflow's outcome.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Workflow {
    /// Its name.
    pub name: String,
    /// What its executor asked for, in words.
    #[serde(default)]
    pub load: String,
    /// Where its paths led.
    #[serde(default)]
    pub target: String,
    /// `completed`, `failed`, `cancelled` or `skipped`.
    pub status: String,
    /// Why it failed or was skipped; empty otherwise.
    #[serde(default)]
    pub reason: String,
    /// When its load started, in seconds since load of the job was let go.
    #[serde(default)]
    pub start: f64,
    /// How long its load ran, seconds.
    pub duration: f64,
    /// Why it completed before its time, if it did: `rows_used_up` or `vus_gave_up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended_early: Option<String>,
    /// The rows that only its iterations have, and which of them may have been used.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unique_rows: Vec<Rows>,
    /// What its statistics leave out; absent without a `warm_up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warm_up: Option<WarmUp>,
    /// Requests that waited for the plan's `max_rps`.
    #[serde(default)]
    pub held: u64,
    /// How far apart its shards started, milliseconds.
    pub start_skew: f64,
    /// Shards it was split into.
    pub shards: u16,
    /// Share of the planned shard time with totals; none if nothing ran.
    pub coverage: Option<f64>,
    /// Over its steps.
    pub metrics: Vec<Metric>,
    /// How long its groups took, in the order of the flow.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<Step>,
    /// Its request steps in the order of the flow.
    pub steps: Vec<Step>,
    /// What it measured over plan time, in files that commands write; the API has it as `stats`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub windows: Vec<Window>,
}

/// What began in a workflow's `warm_up`, which is in no metric.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub struct WarmUp {
    /// How long it was, seconds.
    pub duration: f64,
    /// Iterations that ended.
    pub iterations: u64,
    /// Their requests.
    pub requests: u64,
    /// Of those, the ones that failed.
    pub failed: u64,
}

/// The metrics of a step, or of a group.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Step {
    /// Its name.
    pub name: String,
    /// What it measured.
    pub metrics: Vec<Metric>,
}

/// Who ran the job, and what is missing.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Cluster {
    /// Workers that served it.
    pub workers: u32,
    /// Of those, lost while it ran.
    pub workers_lost: u32,
    /// Where some were: seconds by which the job outlasted its plan time, if five or more. Plan
    /// time stands still while a datacenter has neither managers nor a worker of the job.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub overrun: Option<f64>,
    /// Share of the planned shard time with totals; none if nothing ran.
    pub coverage: Option<f64>,
    /// How each datacenter's part ended, in the order of the plan.
    #[serde(default)]
    pub datacenters: Vec<Datacenter>,
    /// What the load generator saw of itself.
    #[serde(default)]
    pub generator: Generator,
    /// Declared holes.
    pub losses: Vec<Loss>,
}

/// What the load generator saw of itself: a second of each run is one, however many share a core.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Generator {
    /// In which it watched itself.
    pub watched_seconds: u64,
    /// Of those, in which it was at its limit: what was measured then tells of it, not of the
    /// target.
    pub saturated_seconds: u64,
}

/// A datacenter's part of the job.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Datacenter {
    /// Its name; empty if none was chosen.
    pub name: String,
    /// `completed`, `failed`, `cancelled`, `missing` or `refused`.
    pub outcome: String,
    /// Why, if there is more to say.
    #[serde(default)]
    pub reason: String,
    /// Workers that served it.
    pub workers: u32,
    /// Of those, lost while it ran.
    pub workers_lost: u32,
    /// Share of its planned shard time with totals; none if nothing ran.
    pub coverage: Option<f64>,
}

/// A declared hole.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Loss {
    /// The workflow.
    pub workflow: String,
    /// The datacenter.
    #[serde(default)]
    pub datacenter: String,
    /// The shard within the workflow; of a datacenter that is missing as a whole, 0.
    pub shard: u16,
    /// The worker that had it; 0 of a datacenter that is missing as a whole.
    pub worker: u64,
    /// `unreported`: at most `items` were issued and are not in the totals. `parked`, `unserved`:
    /// `items` were not issued and are in `dropped_iterations`.
    pub kind: String,
    /// Seconds since the job's load began.
    pub from: f64,
    /// The same.
    pub until: f64,
    /// See `kind`; none if it is not known.
    pub items: Option<u64>,
    /// Where each iteration has a row: the first and the last number that may have been issued, and
    /// how far they are apart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub numbers: Option<[u64; 3]>,
    /// The rows that those have and no others.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unique_rows: Vec<Rows>,
}

/// Rows of a data source, which count from 0 behind what `skip` left out.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Rows {
    /// The data source.
    pub source: String,
    /// The first.
    pub first: u64,
    /// The last; none where it is not known, as of load that was cut short.
    pub last: Option<u64>,
}
