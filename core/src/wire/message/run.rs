//! Between managers and workers: what is to run, how it gets on, and how it ended.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::bounded::BoundedVec;
use crate::ids::{BootId, RunId};
use crate::input::Progress;
use crate::limits;
use crate::plan::{PlanTime, Slice};
use crate::stats::Totals;
use crate::wire::volatile::Volatile;

/// Manager -> worker: get ready. Sent again until a heartbeat lists the run or its refusal.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Prepare {
    /// The worker's life this is for; another life ignores it.
    pub boot: BootId,
    /// The run.
    pub run: RunId,
    /// Its share of the plan.
    pub slice: Box<Slice>,
}

/// Manager -> worker: judges runs that the heartbeat `seq` listed. May be sent more than once for
/// one heartbeat, whenever there is something new to say: the lease counts from that heartbeat's
/// send.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Confirm {
    /// The life of the worker that sent the heartbeat; another life ignores this.
    pub boot: BootId,
    /// The heartbeat this answers.
    pub seq: u64,
    /// One verdict per judged run.
    pub verdicts: BoundedVec<Verdict, { limits::RUNS_PER_WORKER_MAX }>,
    /// The time to live in the sender's file: it takes a worker that is silent for so long for
    /// lost.
    pub ttl: Option<Duration>,
}

/// What a manager decides about one run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Verdict {
    /// The run.
    pub run: RunId,
    /// The decision.
    pub kind: VerdictKind,
}

/// A decision about one run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum VerdictKind {
    /// Issue load for `ttl` from the send of the heartbeat, below `ceiling`.
    Issue {
        /// How long, on the holder's clock.
        ttl: Duration,
        /// Local items below this.
        ceiling: u64,
        /// The workflow's plan time when this was sent; negative: load starts so much later.
        plan_time: PlanTime,
        /// How many VUs there are over all shards, where users change that.
        vus: Option<u32>,
        /// Nothing more is begun: the run ends once what is open has ended.
        closes: bool,
    },
    /// Known, not yet to issue (the barrier, or an earlier run of the shard may live).
    Hold,
    /// End it.
    Stop,
    /// Its end is committed here, or it is not of this ledger: drop everything about it.
    Forget,
}

/// Worker -> manager, to every known manager: every ttl/6, and at once when a run changes state.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Heartbeat {
    /// This life.
    pub boot: BootId,
    /// Counts heartbeats of this life.
    pub seq: u64,
    /// Cores in all.
    pub cores: u16,
    /// Cores without a run. Each takes one, whatever that is expected to need.
    pub free: u16,
    /// Takes no new runs.
    pub draining: bool,
    /// Every run held, until it is told to forget it.
    pub runs: BoundedVec<RunBeat, { limits::RUNS_PER_WORKER_MAX }>,
    /// What all cores offer to runs, thousandths of one.
    pub size: u32,
    /// What is left of that for further runs; `None`: it takes none at present.
    pub room: Option<u32>,
}

/// One run in a heartbeat.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RunBeat {
    /// The run.
    pub run: RunId,
    /// Its state.
    pub state: RunState,
    /// Its counters.
    pub progress: Progress,
    /// The highest ceiling it was given.
    pub ceiling: u64,
    /// The workflow's plan time by this worker; `None` before the first confirmation.
    pub plan_time: Option<PlanTime>,
}

/// Where a run stands on its worker.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum RunState {
    /// The engine is getting ready.
    Preparing,
    /// Ready, never confirmed.
    Prepared,
    /// Holds an unexpired confirmation.
    Running,
    /// Its confirmation expired; keeps its totals.
    Parked,
    /// The engine was told to end it.
    Stopping,
    /// Ended; a `Final` is on its way.
    Ended,
    /// Not taken (no core, stale fence); holds nothing.
    Refused,
}

/// Worker -> manager: cumulative totals. The receiver keeps the highest `seq`.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Report {
    /// The worker's life.
    pub boot: BootId,
    /// The run.
    pub run: RunId,
    /// Counts reports of the run.
    pub seq: u64,
    /// Everything that ended before this plan second is in the totals.
    pub second: u32,
    /// The counters at the cut.
    pub progress: Progress,
    /// Totals since the run began.
    pub totals: Box<Totals>,
}

/// Worker -> manager: a run ended. Sent again with every heartbeat interval until told to forget.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Final {
    /// The worker's life.
    pub boot: BootId,
    /// The run.
    pub run: RunId,
    /// How it ended.
    pub end: RunEnd,
    /// The counters at the end.
    pub progress: Progress,
    /// The workflow's plan time at the end; `None` if it was never confirmed.
    pub plan_time: Option<PlanTime>,
    /// Spans in which it was parked, in plan time, ascending.
    pub parked: BoundedVec<Parked, { limits::LOSSES_MAX }>,
    /// Its final totals.
    pub totals: Box<Totals>,
}

/// How a run ended.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum RunEnd {
    /// Did all its slice asked.
    Completed,
    /// Was told to stop.
    Stopped,
    /// Could not work; issued nothing.
    Failed {
        /// Why, for the user.
        reason: String,
    },
}

/// A span without a confirmation.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Parked {
    /// When it began.
    pub from: PlanTime,
    /// When it ended.
    pub until: PlanTime,
    /// Arrivals dropped in it.
    pub dropped: u64,
}

impl Volatile for Heartbeat {}
impl Volatile for Report {}
