//! What is reported upwards: the live view of a workflow, the result of a part and of a job,
//! declared losses.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::bounded::{BoundedString, BoundedVec};
use crate::ids::{JobId, NodeId, PartIx, ShardIx, WorkflowIx};
use crate::limits;
use crate::plan::{Family, PlanTime};
use crate::stats::{Lived, Totals};
use crate::time::WallTime;

/// Where a workflow stands. The legal moves are `manager::workflow_lifecycle`'s table.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum WorkflowStatus {
    /// Waits for what it depends on, or for cores.
    Pending,
    /// Shards are assigned and getting ready.
    Dispatched,
    /// Load runs.
    Running,
    /// A cancel is committed; runs are being ended.
    Cancelling,
    /// Terminal: ended as planned.
    Completed,
    /// Terminal: could not do what was planned.
    Failed,
    /// Terminal: cancelled.
    Cancelled,
    /// Terminal: never started because what it depends on did not end as it requires.
    Skipped,
}

/// When a job was submitted, began and ended, for display.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Times {
    /// It was created.
    pub submitted: WallTime,
    /// Its parts were begun; not known before.
    pub started: WallTime,
    /// It reached its terminal status; not known before.
    pub ended: WallTime,
}

/// Where a job stands. The legal moves are in `gate::models`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum JobStatus {
    /// Acknowledged and its turn, not placed.
    Submitted,
    /// Offered to a datacenter.
    Dispatching,
    /// Begun.
    Running,
    /// A cancel is committed.
    Cancelling,
    /// Terminal.
    Completed,
    /// Terminal: a workflow failed, or no datacenter took it.
    Failed,
    /// Terminal.
    Cancelled,
    /// Terminal: the plan's end plus grace passed without a result.
    TimedOut,
    /// Terminal: some of the load is missing for good.
    Partial,
    /// Acknowledged, waiting for its turn.
    Queued,
}

/// Whether a workflow runs that comes after others, of a job in several datacenters.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Turn {
    /// Its load starts after so long: after what, whoever holds this says.
    Start(Duration),
    /// It is skipped.
    Skip {
        /// Why, for the user.
        reason: BoundedString<{ limits::SKIP_REASON_BYTES_MAX }>,
    },
}

impl JobStatus {
    /// Whether it never changes again.
    pub const fn is_terminal(self) -> bool {
        match self {
            Self::Queued
            | Self::Submitted
            | Self::Dispatching
            | Self::Running
            | Self::Cancelling => false,
            Self::Completed | Self::Failed | Self::Cancelled | Self::TimedOut | Self::Partial => {
                true
            }
        }
    }
}

impl WorkflowStatus {
    /// Whether it never changes again.
    pub const fn is_terminal(self) -> bool {
        match self {
            Self::Pending | Self::Dispatched | Self::Running | Self::Cancelling => false,
            Self::Completed | Self::Failed | Self::Cancelled | Self::Skipped => true,
        }
    }
}

impl WorkflowStatus {
    /// Where a workflow stands that is in this status in one datacenter and in another elsewhere:
    /// what goes on before what has ended, and the worse of two ends.
    pub(crate) fn max_by_rank(self, other: Self) -> Self {
        let rank = |status: Self| match status {
            Self::Completed => 0,
            Self::Skipped => 1,
            Self::Cancelled => 2,
            Self::Failed => 3,
            Self::Pending => 4,
            Self::Dispatched => 5,
            Self::Cancelling => 6,
            Self::Running => 7,
        };
        if rank(other) > rank(self) { other } else { self }
    }
}

/// Live view of a workflow: volatile, cumulative.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct WorkflowView {
    /// Its place in the plan.
    pub workflow: WorkflowIx,
    /// Where it stands.
    pub status: WorkflowStatus,
    /// Its plan time.
    pub plan_time: PlanTime,
    /// VUs of shards that are confirmed.
    pub vus: u32,
    /// Shards that hold a confirmation, and shards in all.
    pub shards_live: u16,
    /// Shards in all.
    pub shards: u16,
    /// Everything that ended before this plan second is in the totals, and nothing later; of late
    /// shards less.
    pub second: u32,
    /// Sum over all its runs.
    pub totals: Box<Totals>,
    /// Shards that run and had not reported up to `late_at`, or whose gain from before is counted
    /// in that second.
    pub shards_late: u16,
    /// The newest plan second, up to `second`, that was cut with late shards: who has heard of it
    /// knows that what came after it is whole.
    pub late_at: u32,
    /// The plan second in which the datacenter's leader took over. What one before it had cut, it
    /// does not know, and plan time may have fallen back to here.
    pub since: u32,
    /// When the load ran whose statistics these are; empty while nothing was measured.
    pub lived: Lived,
    /// How many VUs there are to be over all datacenters, where users change that.
    pub told_vus: Option<u32>,
}

/// The result of a workflow in one datacenter, committed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct WorkflowResult {
    /// Its place in the plan.
    pub workflow: WorkflowIx,
    /// How it ended.
    pub status: WorkflowStatus,
    /// Why it failed or was skipped, or who decided its start if not the gates; empty otherwise.
    pub reason: String,
    /// Plan time that passed between start and end; zero if no load of it was let go.
    pub ran: Duration,
    /// How far apart its shards started, as far as known.
    pub start_skew: Duration,
    /// Shards it was split into.
    pub shards: u16,
    /// Sum over the counted runs.
    pub totals: Box<Totals>,
    /// Planned shard-milliseconds, and of those the ones with final or committed totals.
    pub planned_ms: u64,
    /// See `planned_ms`.
    pub covered_ms: u64,
    /// What is missing or was not issued.
    pub losses: Losses,
    /// Its start in job time: since the load of the job was let go.
    pub start: Duration,
    /// So long after its start statistics begin.
    pub warm_up: Duration,
    /// Why it completed before its time, if it did.
    pub early: Option<Early>,
}

/// Why a workflow completed before its time.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Early {
    /// It had no row left.
    Rows,
    /// VUs of it gave up.
    Vus,
}

impl WorkflowResult {
    /// When its load ran.
    pub const fn lived(&self) -> Lived {
        Lived::new(self.start, self.ran)
    }

    /// When its load ran that is in its statistics.
    pub fn measured(&self) -> Lived {
        self.lived().without(self.warm_up)
    }

    /// Whether its totals have all that it did.
    pub fn is_known(&self) -> bool {
        self.losses.iter().all(|loss| loss.kind != LossKind::Unreported)
    }

    /// Shards that did what nobody knows, and the last plan second in which one did.
    pub fn late(&self) -> (u16, u32) {
        let is_lost = |loss: &&Loss| loss.kind == LossKind::Unreported && loss.items > 0;
        let lost = self.losses.iter().filter(is_lost);
        let until = lost.clone().map(|loss| loss.until.seconds_begun()).max();
        (u16::try_from(lost.count()).unwrap_or(u16::MAX), until.unwrap_or_default())
    }

    /// Whether the load generator had no room for some of its requests.
    pub fn lacked_room(&self) -> bool {
        self.totals.steps.iter().any(|step| step.errors.generator > 0)
    }

    /// Whether load of it ran, or may have run and is declared lost.
    pub fn has_begun(&self) -> bool {
        self.totals.has_iterations() || !self.lived().is_empty() || !self.losses.is_empty()
    }
}

/// A declared hole in a workflow's result.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Loss {
    /// The part, hence the datacenter.
    pub part: PartIx,
    /// The shard; of a part that is missing as a whole, the first.
    pub shard: ShardIx,
    /// The worker that had it; 0 if none is known.
    pub worker: NodeId,
    /// What kind of hole.
    pub kind: LossKind,
    /// When it began.
    pub from: PlanTime,
    /// When it ended.
    pub until: PlanTime,
    /// Items planned in it: an upper bound of what was issued and is not reported (`Unreported`),
    /// or the number not issued (`Parked`, `Unserved`). `u64::MAX`: not known.
    pub items: u64,
    /// Which iterations may have begun after the last report, where their numbers say more than how
    /// many.
    pub numbers: Option<Numbers>,
}

/// Every `step`-th number from the first to the last.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Numbers {
    /// The first.
    pub first: u64,
    /// The last.
    pub last: u64,
    /// From one to the next; above zero.
    pub step: u64,
}

/// Declared losses of a workflow.
pub type Losses = BoundedVec<Loss, { limits::LOSSES_MAX }>;

impl Loss {
    /// Adds it to a list of at most so many. At the cap it widens the last one, whose kind becomes
    /// the graver.
    pub(crate) fn declare(self, losses: &mut Losses, most: usize) {
        let is_full = losses.len() >= most;
        match losses.last_mut().filter(|_| is_full) {
            Some(last) => {
                last.kind = last.kind.min(self.kind);
                last.from = last.from.min(self.from);
                last.until = last.until.max(self.until);
                last.items = last.items.saturating_add(self.items);
                last.numbers = None;
            }
            // There is room: no list may have more than its type allows.
            None => drop(losses.push(self)),
        }
    }
}

/// As much of a reason as a ledger keeps.
pub(crate) fn clipped(reason: &str) -> String {
    BoundedString::<{ limits::REASON_BYTES_MAX }>::truncated(reason).into_string()
}

/// What kind of hole.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum LossKind {
    /// The worker was lost: items may have been issued and are not in the totals.
    Unreported,
    /// The run had no confirmation: items were dropped, and are in `dropped_iterations`.
    Parked,
    /// Nobody ran the shard: items were not issued, and are in `dropped_iterations`.
    Unserved,
}

/// The result of a part.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PartResult {
    /// A cancel ended it.
    pub cancelled: bool,
    /// Workers lost while it ran.
    pub workers_lost: u32,
    /// Workers that served it.
    pub workers: u32,
    /// Per workflow, in the order of the plan.
    pub workflows: BoundedVec<WorkflowResult, { limits::WORKFLOWS_MAX }>,
}

/// The result of a job, committed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct JobResult {
    /// The job.
    pub job: JobId,
    /// The plan's name.
    pub name: String,
    /// How it ended.
    pub status: JobStatus,
    /// Why it failed; empty otherwise.
    pub reason: String,
    /// How long load of it ran: from the first of any workflow to the last of any. Rates are per
    /// second of it.
    pub ran: Duration,
    /// Every part's result merged; totals are sums, coverage adds up.
    pub result: PartResult,
    /// How each part ended, in the order of the plan's datacenters.
    pub parts: BoundedVec<PartRow, { limits::DATACENTERS_MAX }>,
    /// Workflow names and step names, to read the result without the plan.
    pub names: BoundedVec<WorkflowNames, { limits::WORKFLOWS_MAX }>,
    /// Every threshold of the plan with its outcome.
    pub thresholds: BoundedVec<ThresholdOutcome, { limits::THRESHOLDS_MAX }>,
    /// When it was submitted, began and ended.
    pub times: Times,
}

/// How a part of a job ended.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PartRow {
    /// The datacenter; empty if the part was never placed.
    pub datacenter: String,
    /// How it ended.
    pub outcome: PartOutcome,
    /// Why, if there is more to say.
    pub reason: String,
    /// Workers that served it.
    pub workers: u32,
    /// Of those, lost while it ran.
    pub workers_lost: u32,
    /// Planned shard-milliseconds; of a missing part in proportion to its share of the load.
    pub planned_ms: u64,
    /// Of those, with final or committed totals.
    pub covered_ms: u64,
}

/// How a part of a job ended.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum PartOutcome {
    /// It reported, and no workflow failed.
    Completed,
    /// It reported a workflow that failed.
    Failed,
    /// It was cancelled as a whole.
    Cancelled,
    /// It was begun, and its result did not come in time.
    Missing,
    /// Its datacenter did not take it.
    Refused,
}

/// The names in a workflow's result.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct WorkflowNames {
    /// The workflow.
    pub name: String,
    /// What its executor asked for, in words.
    pub load: String,
    /// Where its paths led.
    pub target: String,
    /// Its request steps, in the order of `Totals::steps`.
    pub steps: BoundedVec<String, { limits::STEPS_MAX }>,
    /// Whose numbers those of each are.
    pub families: BoundedVec<Family, { limits::STEPS_MAX }>,
    /// The checks of each of these.
    pub checks: BoundedVec<BoundedVec<String, { limits::CHECKS_MAX }>, { limits::STEPS_MAX }>,
    /// Its groups, in the order of `Totals::groups`.
    pub groups: BoundedVec<String, { limits::GROUPS_MAX }>,
    /// The sources of which no two iterations have the same row, and which row its first has.
    pub rows: BoundedVec<(String, u64), { limits::DATA_SOURCES_MAX }>,
}

/// How a threshold came out.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ThresholdOutcome {
    /// `http_req_duration` or `http_req_duration{step:login}`.
    pub metric: String,
    /// The expression as written.
    pub text: String,
    /// Whether it held; a metric without samples fails. `None`: nothing that it is about was run.
    pub ok: Option<bool>,
    /// The observed value in millionths of the metric's unit; `None` without samples.
    pub observed_micro: Option<u64>,
}

impl JobResult {
    /// Whether load is missing from the result or was not issued because nodes failed or had no
    /// room for it: coverage below 1, any declared hole, or requests that the generator could not
    /// send.
    pub fn is_degraded(&self) -> bool {
        self.result.workers_lost > 0
            || self
                .result
                .workflows
                .iter()
                .any(|w| w.covered_ms < w.planned_ms || !w.losses.is_empty() || w.lacked_room())
    }
}
