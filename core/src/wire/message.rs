//! Messages between nodes: a flat sum. Every message may be lost, duplicated, delayed and
//! reordered. Variants are append-only: the codec writes their index.
//!
//! | message | from -> to | promises | answered by |
//! |---|---|---|---|
//! | Offer, Begin, CancelPart, PartAck | gate -> manager | a committed gate entry | PartReport |
//! | PartReport | manager -> gate | a committed manager entry | PartAck when ended |
//! | Probe | gate -> every manager | nothing | Capacity or NotLeader |
//! | Capacity | manager -> gate | nothing | - |
//! | Prepare | manager -> worker | the committed assignment | Heartbeat that lists the run |
//! | Confirm | manager -> worker | the committed assignment | Heartbeat |
//! | Heartbeat, Report | worker -> manager | nothing durable | Confirm |
//! | Final | worker -> manager | the run has ended | a verdict `Forget` |
//! | Gates, Managers | within a group | see `consensus` | see `consensus` |
//! | NotLeader | manager -> gate | nothing | - |
//! | Claim | gate -> manager | the committed ownership | PartReport |
//! | NotOwner | gate -> manager | the committed ownership | - |
//! | SessionBeat | gate -> leader of the gates | nothing | SessionAck |
//! | SessionAck | leader of the gates -> gate | the committed session | - |
//! | Pressure | manager -> worker | nothing | - |
//! | Swim | member -> member | nothing | see `membership` |
//! | Withdraw | gate -> manager | a committed gate entry | no more PartReport |
//! | Schedule, Scale | gate -> manager | a committed gate entry | PartReport |
//! | Files | gate -> manager -> worker | nothing | see `files` |
//! | Defer | gate -> manager | nothing | - |
//! | Formats | gate <-> gate, manager | nothing | see `gate/clients/upgrade` |

mod capacity;
mod file;
mod format;
mod pressure;
mod run;

pub use capacity::{Capacity, Release, WorkerRoom};
pub use file::FileMessage;
pub use format::{FormatMessage, Formats};
pub use pressure::{Defer, Pressure, PressureLevel};
pub use run::{
    Confirm, Final, Heartbeat, Parked, Prepare, Report, RunBeat, RunEnd, RunState, Verdict,
    VerdictKind,
};

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::volatile::Volatile;
use crate::bounded::BoundedVec;
use crate::consensus::Message as GroupMessage;
use crate::gate::GateCommand;
use crate::ids::{DiskId, Fence, LogIndex, NodeId, PartId, Term, WorkflowIx};
use crate::limits;
use crate::manager::ManagerCommand;
use crate::membership::Message as SwimMessage;
use crate::plan::Plan;
use crate::report::{PartResult, Turn, WorkflowView};

macro_rules! messages {
    ($($(#[$doc:meta])* $name:ident($inner:ty),)*) => {
        /// Everything one node says to another.
        #[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
        pub enum Message { $($(#[$doc])* $name($inner),)* }

        impl Message {
            /// How many kinds there are.
            pub const KINDS: u32 = [$(stringify!($name),)*].len() as u32;
        }

        $(impl From<$inner> for Message {
            fn from(inner: $inner) -> Self { Self::$name(inner) }
        })*
    };
}

messages! {
    /// Will you take this part?
    Offer(Offer),
    /// Run the part you accepted.
    Begin(Begin),
    /// End the part, or one of its workflows.
    CancelPart(CancelPart),
    /// The part's result is committed at the gate; the manager may forget the part.
    PartAck(PartAck),
    /// What became of an offer, begin or cancel, and how the part is doing.
    PartReport(PartReport),
    /// What a datacenter has to offer.
    Capacity(Capacity),
    /// Get ready for a run; issue nothing.
    Prepare(Prepare),
    /// Judges the runs of a heartbeat.
    Confirm(Confirm),
    /// I live, and this is what I hold.
    Heartbeat(Heartbeat),
    /// Cumulative totals of a run.
    Report(Report),
    /// A run ended.
    Final(Final),
    /// What have you got?
    Probe(Probe),
    /// Within the gates' group.
    Gates(GroupMessage<GateCommand>),
    /// Within a datacenter's group.
    Managers(GroupMessage<ManagerCommand>),
    /// Another manager leads.
    NotLeader(NotLeader),
    /// I own the part's job.
    Claim(Claim),
    /// Another gate owns the part's job.
    NotOwner(NotOwner),
    /// This gate lives.
    SessionBeat(SessionBeat),
    /// The gate's session goes on.
    SessionAck(SessionAck),
    /// Report less often.
    Pressure(Pressure),
    /// Between members.
    Swim(SwimMessage),
    /// The offer will never be begun.
    Withdraw(Withdraw),
    /// What becomes of workflows that come after others.
    Schedule(Schedule),
    /// Another number of VUs.
    Scale(Scale),
    /// About stored files.
    Files(FileMessage),
    /// Report a part later.
    Defer(Defer),
    /// About formats of entries and snapshots.
    Formats(FormatMessage),
}

/// What a role takes, as an enum of its own: a new kind is no business of the other roles.
macro_rules! receivers {
    ($($(#[$doc:meta])* $name:ident { $($kind:ident($inner:ty),)* })*) => { $(
        $(#[$doc])*
        #[derive(Debug)]
        #[allow(missing_docs, reason = "`Message` has them")]
        pub enum $name { $($kind($inner),)* }

        impl $name {
            /// How many kinds it takes.
            pub const KINDS: u32 = [$(stringify!($kind),)*].len() as u32;

            /// `None` for what is for others.
            #[allow(clippy::wildcard_enum_match_arm, reason = "what is not listed is for others")]
            pub fn of(msg: Message) -> Option<Self> {
                match msg {
                    $(Message::$kind(inner) => Some(Self::$kind(inner)),)*
                    _ => None,
                }
            }
        }
    )* };
}

receivers! {
    /// What gates take.
    ToGate {
        PartReport(PartReport),
        Capacity(Capacity),
        NotLeader(NotLeader),
        Gates(GroupMessage<GateCommand>),
        SessionBeat(SessionBeat),
        SessionAck(SessionAck),
        Swim(SwimMessage),
        Files(FileMessage),
        Formats(FormatMessage),
    }
    /// What a leading manager takes.
    ToManager {
        Offer(Offer),
        Begin(Begin),
        CancelPart(CancelPart),
        Withdraw(Withdraw),
        Schedule(Schedule),
        Scale(Scale),
        PartAck(PartAck),
        Claim(Claim),
        NotOwner(NotOwner),
        Probe(Probe),
        Heartbeat(Heartbeat),
        Report(Report),
        Final(Final),
        Defer(Defer),
    }
    /// What workers take.
    ToWorker {
        Prepare(Prepare),
        Confirm(Confirm),
        Pressure(Pressure),
    }
}

/// Gate -> manager: an offer of a part. Sent again until a `PartReport` with this fence or a higher
/// one comes back.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Offer {
    /// The part.
    pub part: PartId,
    /// The placing entry in the gate ledger.
    pub fence: Fence,
    /// What to run. The share of this datacenter follows from it and the part's number
    /// (`Plan::part_share`).
    pub plan: Box<Plan>,
}

/// Gate -> manager: run the part that was accepted under `fence`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Begin {
    /// The part.
    pub part: PartId,
    /// The `Begun` entry in the gate ledger, above the offer's.
    pub fence: Fence,
    /// The fence of the offer that was accepted.
    pub offer: Fence,
    /// Load starts so long after this arrives, or as soon after as the workers are ready.
    pub start_in: Duration,
}

/// Gate -> manager: a committed cancel. Sent again until the part is reported ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct CancelPart {
    /// The part.
    pub part: PartId,
    /// The cancelling entry in the gate ledger.
    pub fence: Fence,
    /// Only this workflow and what depends on it, or the whole part.
    pub workflow: Option<WorkflowIx>,
    /// Also what is `when: always`.
    pub everything: bool,
}

/// Gate -> manager: offers up to this one will never be begun, so their room is free. Sent again
/// when the part is still reported as accepted.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Withdraw {
    /// The part.
    pub part: PartId,
    /// The fence of the last of them.
    pub offer: Fence,
}

/// Gate -> manager: what becomes of workflows of a job in several datacenters once all that they
/// come after has ended everywhere. Sent again with every report that shows one untouched.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Schedule {
    /// The part.
    pub part: PartId,
    /// The entry in the gate ledger that decided the newest of them.
    pub fence: Fence,
    /// Each of them once.
    pub workflows: BoundedVec<Scheduled, { limits::WORKFLOWS_MAX }>,
}

/// What becomes of a workflow.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Scheduled {
    /// Its place in the plan.
    pub workflow: WorkflowIx,
    /// Whether it runs, and how long after this arrives: everywhere at the same time.
    pub turn: Turn,
}

/// Gate -> manager: a committed number of VUs. Sent again with every report that shows another.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Scale {
    /// The part.
    pub part: PartId,
    /// The entry in the gate ledger that says so.
    pub fence: Fence,
    /// The workflow.
    pub workflow: WorkflowIx,
    /// How many, over all datacenters of the job.
    pub vus: u32,
}

/// Gate -> manager, every second: asks for a `Capacity`, and tells the manager that this gate is
/// there.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Probe {
    /// Counts the rounds of the gate's boot, from a number of its own.
    pub number: u64,
}

/// Gate -> manager: the part's result is committed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PartAck {
    /// The part.
    pub part: PartId,
}

/// Manager -> gate. Sent at once on every committed change of the part, every second while it runs,
/// and again with back-off while it has ended and is not acknowledged.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct PartReport {
    /// The part.
    pub part: PartId,
    /// The highest gate fence the part has obeyed.
    pub fence: Fence,
    /// Orders reports of a part: the manager's term, then a counter. The receiver keeps the
    /// highest.
    pub seq: (u64, u64),
    /// Where the part stands; committed in the manager ledger.
    pub phase: PartPhase,
    /// Live view of the workflows, volatile; empty unless running.
    pub workflows: BoundedVec<WorkflowView, { limits::WORKFLOWS_MAX }>,
}

/// Where a part stands in its datacenter.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum PartPhase {
    /// Not taken; the offer may go elsewhere.
    Refused {
        /// Why, for the user.
        reason: String,
    },
    /// Accepted and waiting for `Begin`.
    Accepted,
    /// Begun.
    Running,
    /// A cancel is committed; runs are being ended.
    Cancelling,
    /// Ended, with its result.
    Ended(Box<PartResult>),
    /// Not taken: there is no room for all that may run at the same time, and there will be.
    Full,
}

/// Manager -> whoever spoke to it as to a leader.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NotLeader {
    /// The sender's term.
    pub term: Term,
    /// Who leads, as far as the sender knows.
    pub leader: Option<NodeId>,
}

/// Gate -> manager: reports of the part go to the sender. Sent again until one does.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Claim {
    /// The part.
    pub part: PartId,
    /// The entry in the gate ledger that gave the job to the sender.
    pub fence: Fence,
}

/// Gate -> manager: answers a report about a job of another gate.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct NotOwner {
    /// The part.
    pub part: PartId,
    /// The owner, as far as the sender knows.
    pub owner: Option<NodeId>,
    /// The entry in the gate ledger that gave the job to the owner.
    pub fence: Fence,
}

/// Gate -> leader of the gates, every sixth of a session's time to live.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SessionBeat {
    /// The sender's disk.
    pub disk: DiskId,
    /// Counts the boots of that disk.
    pub boot: u64,
    /// Counts the beats of this boot.
    pub seq: u64,
    /// Takes no new jobs and wants to own none.
    pub draining: bool,
}

/// Leader of the gates -> gate: the session of this boot goes on for `ttl` from the send of the
/// beat.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SessionAck {
    /// The boot that sent the beat.
    pub boot: u64,
    /// The beat.
    pub seq: u64,
    /// The session: its entry in the gate ledger.
    pub session: LogIndex,
    /// How long, on the holder's clock.
    pub ttl: Duration,
}

impl Volatile for NotLeader {}
impl Volatile for SessionBeat {}
impl Volatile for Probe {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn somebody_takes_every_message() {
        // A datacenter's group takes `Managers` before anybody asks who leads.
        let taken = ToGate::KINDS + ToManager::KINDS + ToWorker::KINDS + 1;
        assert_eq!(taken, Message::KINDS);
    }
}
