//! The checked plan: what every role may rely on. Built only by `plan::check` from the raw plan,
//! and re-checked when it arrives from a peer. No floats: rates are counts per span, thresholds are
//! fixed-point.

use std::ops::Range;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::comparison::Comparison;
use super::data::DataSource;
use super::datacenters::Datacenters;
use super::executors::Executor;
use super::handed::Taken;
use super::http::Http;
use super::kind::MetricKind;
use super::part::RequestPart;
use super::placement::Placement;
use super::priority::Priority;
use super::share::{PartShare, Share};
use super::step::Step;
use super::talk::Family;
use super::talk::Word;
use crate::bounded::BoundedVec;
use crate::ids::WorkflowIx;
use crate::limits;

/// How long `when: always` may go on where the plan says nothing.
pub const CLEANUP_TIMEOUT: Duration = Duration::from_secs(30);

/// A load test: a DAG of workflows with the data they use and the thresholds they must meet.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Plan {
    /// What people call it.
    pub name: String,
    /// `http://host:port` or `https://host:port` with an optional path prefix, or `demo`: where the
    /// paths lead of every workflow that has none of its own.
    pub base_url: String,
    /// The workflows, in the order of the file.
    pub workflows: BoundedVec<Workflow, { limits::WORKFLOWS_MAX }>,
    /// Rows that requests may use.
    pub data: BoundedVec<DataSource, { limits::DATA_SOURCES_MAX }>,
    /// What must hold for the run to pass.
    pub thresholds: BoundedVec<Threshold, { limits::THRESHOLDS_MAX }>,
    /// Where the load comes from.
    pub datacenters: Datacenters,
    /// What is asked of them where the gate chooses.
    pub placement: Placement,
    /// What happens to the load of a lost worker.
    pub on_worker_loss: OnWorkerLoss,
    /// What a datacenter does when every gate is silent.
    pub on_gate_loss: OnGateLoss,
    /// Every random choice of the plan (data order, think times) derives from it.
    pub seed: u64,
    /// Send `X-Hyperscale-Index: <workflow>/<index>` with every request, so that a server can
    /// check index-once.
    pub index_header: bool,
    /// The job is ended when it has run for so long.
    pub timeout: Option<Duration>,
    /// How often the job may try again what failed, in each datacenter.
    pub retries: u8,
    /// What is `when: always` may go on for so long once everything else is being ended.
    pub cleanup_timeout: Duration,
    /// How requests travel.
    pub http: Http,
    /// All workflows together send no more requests per second.
    pub max_rps: Option<u64>,
}

/// One workflow: an executor that decides when, and a flow that says what.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Workflow {
    /// Unique within the plan.
    pub name: String,
    /// The workflows that must have ended before.
    pub after: BoundedVec<WorkflowIx, { limits::WORKFLOWS_MAX }>,
    /// How those must have ended.
    pub when: When,
    /// When iterations start.
    pub executor: Executor,
    /// How long open iterations may go on after the last was started; what is open then is
    /// interrupted.
    pub graceful_stop: Duration,
    /// What a VU does once, what every iteration does, and what a VU does once at its end.
    pub flow: BoundedVec<Step, { limits::STEPS_MAX }>,
    /// How many values `capture` stores in one iteration.
    pub captures: u16,
    /// Which cores it gets, and when.
    pub priority: Priority,
    /// How often it may try again what failed, in each datacenter.
    pub retries: u8,
    /// It starts no earlier after the start of the job.
    pub start_time: Duration,
    /// Where its paths lead, if not to the plan's.
    pub base_url: Option<String>,
    /// What it begins so long after its start is load like any other, and in no statistics.
    pub warm_up: Duration,
    /// So many steps of the flow are each VU's `on_start`: they run before its first iteration, and
    /// every iteration begins with the values and the cookies that they left.
    pub once: u16,
    /// So many at the end are each VU's `on_stop`: they run after its last iteration, with what
    /// that knew.
    pub last: u16,
    /// How many iterations there are rows for, where only time ends them and each has a row of its
    /// own.
    pub rows: Option<u64>,
    /// Slots whose values are told to workflows that come after it.
    pub hands_on: BoundedVec<u16, { limits::HANDED_MAX }>,
    /// What it takes from those before it.
    pub takes: BoundedVec<Taken, { limits::HANDED_MAX }>,
    /// What a worker may have begun that is lost is begun again, so that it is done at least once:
    /// `setup` and `teardown`. Everything else is done at most once.
    pub repeats: bool,
}

impl Workflow {
    /// Where in the flow the steps are that a VU does before its first iteration, in every
    /// iteration, and after its last one.
    pub fn acts(&self) -> [Range<usize>; 3] {
        let steps = self.flow.len();
        let first = usize::from(self.once).min(steps);
        let last = steps.saturating_sub(usize::from(self.last)).max(first);
        [0..first, first..last, last..steps]
    }

    /// Whether `on_start` opens a WebSocket or listens to events: the target then sees a VU between
    /// its iterations, too.
    pub fn holds_sessions(&self) -> bool {
        let mut once = self.flow.iter().take(usize::from(self.once)).filter_map(Step::request);
        once.any(|request| request.talk.word() == Some(Word::Open))
    }

    /// What every iteration does.
    pub fn repeated(&self) -> &[Step] {
        let [_, repeated, _] = self.acts();
        self.flow.get(repeated).unwrap_or_default()
    }

    /// How many iterations it does at most; `None` if only time ends them.
    pub fn items_most(&self) -> Option<u64> {
        self.executor.planned_items().or(self.rows)
    }

    /// How many local items a share has at most, from item 0; `None` if only time ends them.
    pub fn local_items_most(&self, share: &Share) -> Option<u64> {
        let of_rows = || self.rows.map(|rows| share.stripe.count_below(rows));
        self.executor.local_items(share).or_else(of_rows)
    }

    /// How many shards a part is split into; at least 1.
    pub fn shards(&self, part: &PartShare) -> u16 {
        let shares = self.rows.is_some();
        if shares { self.executor.few_shards(part) } else { self.executor.shards(part) }
    }

    /// How long every shard runs by the plan; `None` where its items decide.
    pub fn planned_span(&self) -> Option<Duration> {
        self.executor.planned_span().filter(|_| self.rows.is_none())
    }
}

/// How the workflows named in `after` must have ended. One that completed has failed nevertheless
/// if none of its requests was good or a threshold of its own did not hold.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum When {
    /// All completed, and none failed.
    #[default]
    Ok,
    /// All ended, however; it runs even while the job is being ended.
    Always,
    /// At least one failed.
    Failed,
}

/// What happens to the load of a lost worker.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum OnWorkerLoss {
    /// Spare cores take over at the current plan time.
    #[default]
    Replace,
    /// The load shrinks.
    Shrink,
    /// The job fails.
    Abort,
}

/// What a datacenter does when every gate is silent.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum OnGateLoss {
    /// Finish the part and deliver later.
    #[default]
    Finish,
    /// Cancel the part after so long a silence.
    StopAfter(Duration),
}

/// A condition on a metric's merged value.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Threshold {
    /// The metric.
    pub metric: Metric,
    /// Whose numbers it is about, where HTTP has such a metric.
    pub family: Family,
    /// The name of one of the plan's own.
    pub own: Option<String>,
    /// Only this workflow's samples, if given.
    pub workflow: Option<WorkflowIx>,
    /// Only this step's samples, if given.
    pub step: Option<String>,
    /// Only samples of steps that have all these tags.
    pub tags: BoundedVec<(String, String), { limits::TAGS_MAX }>,
    /// Which value of the metric.
    pub stat: ThresholdStat,
    /// How it is compared.
    pub op: Comparison,
    /// The bound in millionths of the metric's unit (ms for times, 1 for rates and counts).
    pub bound_micro: u64,
    /// End the job as soon as it fails.
    pub abort_on_fail: bool,
    /// But not before load has run for so long.
    pub delay_abort_eval: Duration,
    /// It is to hold of every stretch of so much time, and not of the whole.
    pub over: Option<Duration>,
    /// The expression as the user wrote it.
    pub text: String,
}

/// Metrics, with k6's names.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the names are k6's; `Metric::name` and README define them")]
pub enum Metric {
    HttpReqs,
    HttpReqFailed,
    HttpReqDuration,
    HttpReqLatency,
    HttpReqBlocked,
    HttpReqConnecting,
    HttpReqTlsHandshaking,
    HttpReqSending,
    HttpReqWaiting,
    HttpReqReceiving,
    Iterations,
    IterationDuration,
    IterationStartLag,
    DroppedIterations,
    DataSent,
    DataReceived,
    Checks,
    Coverage,
    HttpReqsInterrupted,
    IterationsInterrupted,
    ChecksTotal,
    ChecksSucceeded,
    ChecksFailed,
    HttpReqsOf(RequestPart),
    GroupDuration,
    Own(MetricKind),
}

/// Which value of a metric a threshold looks at.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum ThresholdStat {
    /// Arithmetic mean.
    Avg,
    /// Smallest.
    Min,
    /// Median.
    Med,
    /// Largest.
    Max,
    /// Percentile in thousandths of a percent: `p(99.9)` is 99_900.
    Percentile(u32),
    /// Number of samples, or sum for counters.
    Count,
    /// Share of non-zero samples for rates; per second for counters.
    Rate,
    /// The last value of a gauge.
    Value,
}
