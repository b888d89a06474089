//! The frozen messages of minor 1.0: what a node of that minor says and understands.
//!
//! Only what a later minor changed is written down here; the rest is shared with the present, and
//! golden bytes (`core/tests/it/versions.rs`) hold both still. A kind or a field that came later
//! does not exist here: [`Message::of`] has nothing for the kind, the field is dropped, and a
//! message of this minor is read as if its sender had said the `later` value.

mod beyond;
mod capacity;
mod executor;
mod step;
mod verdict;

use core::time::Duration;

use serde::{Deserialize, Serialize};

use beyond::is_beyond;
pub use capacity::{Capacity, Release};
pub use executor::Executor;
pub use step::{DataSource, RequestStep, RowOrder, Step};
pub use verdict::VerdictKind;

use crate::bounded::{BoundedMap, BoundedVec};
use crate::consensus::Message as GroupMessage;
use crate::consensus::{Body, ConsensusConfig, Member};
use crate::gate::GateCommand;
use crate::ids::{
    BootId, DiskId, Fence, GroupId, NodeId, PartId, PartIx, RunId, ShardIx, Term, WorkflowIx,
};
use crate::input::Progress;
use crate::limits;
use crate::manager::ManagerCommand;
use crate::plan::{self, PlanTime, THREAD_ROOM};
use crate::report::{self, WorkflowStatus};
use crate::stats::{self, Histogram};
use crate::wire::{self, Parked, RunBeat, RunEnd};

/// A field of now as a field of then.
macro_rules! then {
    (same $value:expr) => {
        $value
    };
    (cast $value:expr) => {
        $value.into()
    };
    (boxed $value:expr) => {
        (*$value).into()
    };
    (list $value:expr) => {
        list($value)
    };
    (known $value:expr) => {
        known($value)
    };
}

/// A field of then as a field of now.
macro_rules! now {
    (same $value:expr) => {
        $value
    };
    (cast $value:expr) => {
        $value.into()
    };
    (boxed $value:expr) => {
        Box::new($value.into())
    };
    (list $value:expr) => {
        list($value)
    };
    (known $value:expr) => {
        list($value)
    };
}

macro_rules! frozen {
    ($($name:ident of $now:ty {
        $($how:ident $field:ident: $kind:ty,)*
    } later $of:ident { $($later:ident: $value:expr,)* })*) => { $(
        #[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
        #[allow(missing_docs, reason = "the present type of this name has them")]
        pub struct $name { $(pub $field: $kind,)* }

        impl From<$now> for $name {
            fn from(of: $now) -> Self {
                Self { $($field: then!($how of.$field),)* }
            }
        }

        impl From<$name> for $now {
            fn from($of: $name) -> Self {
                Self { $($later: $value,)* $($field: now!($how $of.$field),)* }
            }
        }
    )* };
}

fn list<A: Into<B>, B, const N: usize>(of: BoundedVec<A, N>) -> BoundedVec<B, N> {
    let mut out = BoundedVec::new();
    for item in of {
        // Both have the same cap.
        let _ = out.push(item.into());
    }
    out
}

/// Without thresholds on what came later: the gate judges them, whoever carries the load.
fn known(mut of: BoundedVec<plan::Threshold, { limits::THRESHOLDS_MAX }>) -> Thresholds {
    of.retain(|one| one.metric <= plan::Metric::Coverage && one.tags.is_empty());
    list(of)
}

type Thresholds = BoundedVec<Threshold, { limits::THRESHOLDS_MAX }>;

frozen! {
    Threshold of plan::Threshold {
        same metric: plan::Metric,
        same workflow: Option<WorkflowIx>,
        same step: Option<String>,
        same stat: plan::ThresholdStat,
        same op: plan::Comparison,
        same bound_micro: u64,
        same abort_on_fail: bool,
        same text: String,
    } later of { tags: BoundedVec::new(), delay_abort_eval: Duration::ZERO, own: None, over: None,
        family: plan::Family::Http,
    }

    Workflow of plan::Workflow {
        same name: String,
        same after: BoundedVec<WorkflowIx, { limits::WORKFLOWS_MAX }>,
        same when: plan::When,
        cast executor: Executor,
        same graceful_stop: Duration,
        list flow: BoundedVec<Step, { limits::STEPS_MAX }>,
        same captures: u16,
        same priority: plan::Priority,
        same retries: u8,
    } later of {
        start_time: Duration::ZERO, base_url: None, warm_up: Duration::ZERO, once: 0,
        last: 0, rows: None, hands_on: BoundedVec::new(), takes: BoundedVec::new(), repeats: false,
    }

    Plan of plan::Plan {
        same name: String,
        same base_url: String,
        list workflows: BoundedVec<Workflow, { limits::WORKFLOWS_MAX }>,
        list data: BoundedVec<DataSource, { limits::DATA_SOURCES_MAX }>,
        known thresholds: Thresholds,
        same datacenters: plan::Datacenters,
        same placement: plan::Placement,
        same on_worker_loss: plan::OnWorkerLoss,
        same on_gate_loss: plan::OnGateLoss,
        same seed: u64,
        same index_header: bool,
        same timeout: Option<Duration>,
        same retries: u8,
    } later of {
        cleanup_timeout: plan::CLEANUP_TIMEOUT, http: plan::Http::default(), max_rps: None,
    }

    Slice of plan::Slice {
        same workflow_ix: WorkflowIx,
        cast workflow: Workflow,
        same share: plan::Share,
        same first: u64,
        same base_url: String,
        list data: BoundedVec<DataSource, { limits::DATA_SOURCES_MAX }>,
        same seed: u64,
        same index_header: bool,
        same late_max: Duration,
    } later of {
        vu_base: 1, http: plan::Http::default(), hosts: BoundedVec::new(), max_rps: None,
        max_rps_micro: None, given: BoundedVec::new(), secrets: BoundedVec::new(),
    }

    Offer of wire::Offer {
        same part: PartId,
        same fence: Fence,
        boxed plan: Plan,
    } later of {}

    CancelPart of wire::CancelPart {
        same part: PartId,
        same fence: Fence,
        same workflow: Option<WorkflowIx>,
    } later of { everything: false, }

    Prepare of wire::Prepare {
        same boot: BootId,
        same run: RunId,
        boxed slice: Slice,
    } later of {}

    Verdict of wire::Verdict {
        same run: RunId,
        cast kind: VerdictKind,
    } later of {}

    Confirm of wire::Confirm {
        same boot: BootId,
        same seq: u64,
        list verdicts: BoundedVec<Verdict, { limits::RUNS_PER_WORKER_MAX }>,
    } later of { ttl: None, }

    Gates of GroupMessage<GateCommand> {
        same group: GroupId,
        same from: Member,
        same to: DiskId,
        same term: Term,
        same body: Body<GateCommand>,
    } later of { silence: ConsensusConfig::SILENCE, }

    Managers of GroupMessage<ManagerCommand> {
        same group: GroupId,
        same from: Member,
        same to: DiskId,
        same term: Term,
        same body: Body<ManagerCommand>,
    } later of { silence: ConsensusConfig::SILENCE, }

    Totals of stats::Totals {
        same iterations: u64,
        same interrupted: u64,
        same dropped: u64,
        same iteration_duration: Histogram,
        same start_lag: Histogram,
        list steps: BoundedVec<StepTotals, { limits::STEPS_MAX }>,
        same coarse: u8,
    } later of {
        watched: 0, saturated: 0, causes: stats::Causes::default(), held: 0,
        warm_up: stats::WarmUp::default(), groups: BoundedVec::new(), handed: BoundedVec::new(),
        own: Default::default(),
    }

    StepTotals of stats::StepTotals {
        same requests: u64,
        same failed: u64,
        same interrupted: u64,
        cast errors: Errors,
        same checks_passed: u64,
        same checks_failed: u64,
        same sent: u64,
        same received: u64,
        same statuses: BoundedMap<u16, u64, { limits::STATUSES_MAX }>,
        same duration: Histogram,
        same latency: Histogram,
        same blocked: Histogram,
        same connecting: Histogram,
        same sending: Histogram,
        same waiting: Histogram,
        same receiving: Histogram,
    } later of {
        failed_duration: Histogram::default(), tls_handshaking: Histogram::default(),
        checks: BoundedVec::new(),
    }

    Heartbeat of wire::Heartbeat {
        same boot: BootId,
        same seq: u64,
        same cores: u16,
        same free: u16,
        same draining: bool,
        same runs: BoundedVec<RunBeat, { limits::RUNS_PER_WORKER_MAX }>,
    } later of {
        size: u32::from(of.cores).saturating_mul(THREAD_ROOM),
        // It takes a run on each free core, and none beside another.
        room: (of.free > 0).then_some(0),
    }

    Report of wire::Report {
        same boot: BootId,
        same run: RunId,
        same seq: u64,
        same second: u32,
        same progress: Progress,
        boxed totals: Totals,
    } later of {}

    Final of wire::Final {
        same boot: BootId,
        same run: RunId,
        same end: RunEnd,
        same progress: Progress,
        same plan_time: Option<PlanTime>,
        same parked: BoundedVec<Parked, { limits::LOSSES_MAX }>,
        boxed totals: Totals,
    } later of {}

    WorkflowView of report::WorkflowView {
        same workflow: WorkflowIx,
        same status: WorkflowStatus,
        same plan_time: PlanTime,
        same vus: u32,
        same shards_live: u16,
        same shards: u16,
        same second: u32,
        boxed totals: Totals,
        same shards_late: u16,
    } later of { late_at: of.second, since: 0, lived: stats::Lived::default(), told_vus: None, }

    Loss of report::Loss {
        same part: PartIx,
        same shard: ShardIx,
        same worker: NodeId,
        same kind: report::LossKind,
        same from: PlanTime,
        same until: PlanTime,
        same items: u64,
    } later of { numbers: None, }

    WorkflowResult of report::WorkflowResult {
        same workflow: WorkflowIx,
        same status: WorkflowStatus,
        same reason: String,
        same ran: Duration,
        same start_skew: Duration,
        same shards: u16,
        boxed totals: Totals,
        same planned_ms: u64,
        same covered_ms: u64,
        list losses: BoundedVec<Loss, { limits::LOSSES_MAX }>,
    } later of { start: Duration::ZERO, warm_up: Duration::ZERO, early: None, }

    PartResult of report::PartResult {
        same cancelled: bool,
        same workers_lost: u32,
        same workers: u32,
        list workflows: BoundedVec<WorkflowResult, { limits::WORKFLOWS_MAX }>,
    } later of {}

    PartReport of wire::PartReport {
        same part: PartId,
        same fence: Fence,
        same seq: (u64, u64),
        cast phase: PartPhase,
        list workflows: BoundedVec<WorkflowView, { limits::WORKFLOWS_MAX }>,
    } later of {}
}

/// Failed requests by class. Classes that came later are told as the nearest there was.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the present type of this name has them")]
pub struct Errors {
    pub refused: u64,
    pub reset: u64,
    pub timeout: u64,
    pub status: u64,
    pub body: u64,
}

impl From<stats::Errors> for Errors {
    fn from(of: stats::Errors) -> Self {
        let stats::Errors { refused, reset, timeout, status, body, .. } = of;
        let sum = |numbers: &[u64]| numbers.iter().fold(0, |sum: u64, n| sum.saturating_add(*n));
        let refused = sum(&[refused, of.tls, of.generator]);
        let body = sum(&[body, of.protocol, of.limit, of.unsent]);
        Self { refused, reset, timeout, status, body }
    }
}

impl From<Errors> for stats::Errors {
    fn from(Errors { refused, reset, timeout, status, body }: Errors) -> Self {
        Self { refused, reset, timeout, status, body, ..Self::default() }
    }
}

/// Where a part stands.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the present type of this name has them")]
pub enum PartPhase {
    Refused { reason: String },
    Accepted,
    Running,
    Cancelling,
    Ended(Box<PartResult>),
}

impl From<wire::PartPhase> for PartPhase {
    fn from(of: wire::PartPhase) -> Self {
        match of {
            wire::PartPhase::Refused { reason } => Self::Refused { reason },
            wire::PartPhase::Accepted => Self::Accepted,
            wire::PartPhase::Running => Self::Running,
            wire::PartPhase::Cancelling => Self::Cancelling,
            wire::PartPhase::Ended(result) => Self::Ended(Box::new((*result).into())),
            wire::PartPhase::Full => Self::Refused { reason: "it has no room".to_owned() },
        }
    }
}

impl From<PartPhase> for wire::PartPhase {
    fn from(of: PartPhase) -> Self {
        match of {
            PartPhase::Refused { reason } => Self::Refused { reason },
            PartPhase::Accepted => Self::Accepted,
            PartPhase::Running => Self::Running,
            PartPhase::Cancelling => Self::Cancelling,
            PartPhase::Ended(result) => Self::Ended(Box::new((*result).into())),
        }
    }
}

macro_rules! messages {
    ($($name:ident($inner:ty),)*) => {
        /// Everything a node of this minor says.
        #[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
        #[allow(missing_docs, reason = "the present type of this name has them")]
        pub enum Message { $($name($inner),)* }

        impl Message {
            /// How many kinds there are.
            pub const KINDS: u32 = [$(stringify!($name),)*].len() as u32;

            /// The message in the form of this minor, if it has one.
            pub fn of(msg: &wire::Message) -> Option<Self> {
                match msg {
                    _ if is_beyond(msg) => None,
                    $(wire::Message::$name(inner) => Some(Self::$name(inner.clone().into())),)*
                    _ => None,
                }
            }
        }

        impl From<Message> for wire::Message {
            fn from(of: Message) -> Self {
                match of { $(Message::$name(inner) => Self::$name(inner.into()),)* }
            }
        }
    };
}

messages! {
    Offer(Offer),
    Begin(wire::Begin),
    CancelPart(CancelPart),
    PartAck(wire::PartAck),
    PartReport(PartReport),
    Capacity(Capacity),
    Prepare(Prepare),
    Confirm(Confirm),
    Heartbeat(Heartbeat),
    Report(Report),
    Final(Final),
    Probe(wire::Probe),
    Gates(Gates),
    Managers(Managers),
    NotLeader(wire::NotLeader),
    Claim(wire::Claim),
    NotOwner(wire::NotOwner),
    SessionBeat(wire::SessionBeat),
    SessionAck(wire::SessionAck),
}
