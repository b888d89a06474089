//! Commands of the gates' ledger. Nothing here is decided when it is applied.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::decision::Decision;
use super::kept::Retention;
use crate::api::Tenant;
use crate::bounded::BoundedVec;
use crate::directory::Amendment;
use crate::ids::{DiskId, JobId, LogIndex, NodeId, PartId, WorkflowIx};
use crate::limits;
use crate::plan::{Plan, StoredFile};
use crate::report::{JobStatus, PartResult, ThresholdOutcome, Turn, clipped};
use crate::time::WallTime;
use crate::wire::encoded::Encoded;

/// A command of the gate ledger. One that was overtaken by an earlier entry changes nothing.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum GateCommand {
    /// A job is created; its id is the entry's index. A known key makes this a no-op that answers
    /// with its job.
    Create {
        /// The client's idempotency key.
        key: String,
        /// Digest of the checked plan.
        plan_digest: u64,
        /// What to run.
        plan: Box<Plan>,
        /// The session of the gate that submits it, which owns it from the start.
        session: LogIndex,
        /// Who submits it.
        tenant: Tenant,
        /// It is admitted at once if nobody waits and fewer than so many have been.
        slots: u32,
        /// What time it was.
        time: WallTime,
    },
    /// A part is offered to a datacenter; the entry's index is the offer's fence.
    Place {
        /// The part.
        part: PartId,
        /// The datacenter's name.
        datacenter: String,
        /// The entry that gave the job to the gate that decides this.
        owner: LogIndex,
        /// Why there.
        decision: Decision,
    },
    /// Every part of a job is begun where it was accepted; the entry's index is their fence. None
    /// of them moves again.
    Begin {
        /// The job.
        job: JobId,
        /// The accepted offer of every part, in order.
        offers: BoundedVec<LogIndex, { limits::DATACENTERS_MAX }>,
        /// The entry that gave the job to the gate that decides this.
        owner: LogIndex,
        /// What time it was.
        time: WallTime,
    },
    /// The job is to be ended, or one of its workflows with all that depend on it. The first cause
    /// stays.
    Cancel {
        /// The job.
        job: JobId,
        /// Who wants it ended.
        cause: CancelCause,
        /// Only this workflow.
        workflow: Option<WorkflowIx>,
        /// Also what is `when: always`, which the first cancel spares.
        everything: bool,
        /// The entry that gave the job to the gate that decides this; `None` for a client's.
        owner: Option<LogIndex>,
    },
    /// A part is over. The first wins.
    EndPart {
        /// The part.
        part: PartId,
        /// The placing it ends: a later one is another offer and goes on.
        offer: LogIndex,
        /// How it ended.
        end: PartEnd,
        /// Its result, if it reported one: as bytes, by which logs are bounded.
        result: Option<Encoded<PartResult>>,
        /// The entry that gave the job to the gate that decides this.
        owner: LogIndex,
    },
    /// A job ended. The first wins; one whose status a later cancel has overtaken changes nothing.
    EndJob {
        /// The job.
        job: JobId,
        /// A terminal status.
        status: JobStatus,
        /// Why.
        reason: String,
        /// Every threshold of the plan with its outcome.
        thresholds: BoundedVec<ThresholdOutcome, { limits::THRESHOLDS_MAX }>,
        /// The entry that gave the job to the gate that decides this.
        owner: LogIndex,
        /// What time it was.
        time: WallTime,
    },
    /// Time has passed. Whenever that adds up to the retention of keys, those of ended jobs are
    /// forgotten that were there when it did so before.
    Age {
        /// How much, on the leader's clock.
        by: Duration,
        /// What is kept.
        retention: Retention,
    },
    /// A gate lives: the entry's index is its session. It replaces the one of an earlier boot of
    /// the same disk; while another disk of the gate has a session, this changes nothing.
    Enrol {
        /// The gate.
        gate: NodeId,
        /// Its disk.
        disk: DiskId,
        /// The boot of that disk.
        boot: u64,
        /// No leader renews it for longer at a time. For a boot that has its session, this is
        /// raised.
        ttl: Duration,
    },
    /// A session is over; its lease has surely ended.
    Expire {
        /// The session.
        session: LogIndex,
    },
    /// A job is given to the gate of a current session; the entry's index is the fence.
    Own {
        /// The job.
        job: JobId,
        /// The new owner's session.
        session: LogIndex,
    },
    /// It is the turn of a job that waits.
    Admit {
        /// The job.
        job: JobId,
    },
    /// How long a job with a timeout has run.
    Ran {
        /// The job.
        job: JobId,
        /// Since its begin, as its owners counted.
        elapsed: Duration,
        /// The entry that gave the job to the gate that decides this.
        owner: LogIndex,
    },
    /// A datacenter has no room for all of a job that may run at the same time: its offers are
    /// void, and it waits for its turn again, in its place.
    TurnBack {
        /// The job.
        job: JobId,
        /// The entry that gave the job to the gate that decides this.
        owner: LogIndex,
    },
    /// What becomes of workflows that come after others, now that those have ended in every
    /// datacenter of the job. What was decided first stands.
    Schedule {
        /// The job.
        job: JobId,
        /// Each of them once; one that runs starts so long after this is committed.
        workflows: BoundedVec<(WorkflowIx, Turn), { limits::WORKFLOWS_MAX }>,
        /// The entry that gave the job to the gate that decides this.
        owner: LogIndex,
    },
    /// A client wants another number of VUs.
    Scale {
        /// The job.
        job: JobId,
        /// The workflow.
        workflow: WorkflowIx,
        /// How many.
        vus: u32,
    },
    /// What stays of an ended job is a stored file. The first counts.
    Archive {
        /// The job.
        job: JobId,
        /// The file.
        file: StoredFile,
    },
    /// The directory changes.
    Amend(Box<Amendment>),
}

impl GateCommand {
    /// It is submitted at this time.
    pub(in crate::gate) fn stamp(&mut self, now: WallTime) {
        if let Self::Begin { time, .. } | Self::EndJob { time, .. } = self {
            *time = now;
        }
    }

    /// The job that it is about, as the entry at `index`; `None` for keys and sessions.
    pub fn job(&self, index: LogIndex) -> Option<JobId> {
        match self {
            Self::Create { .. } => Some(JobId::new(index.get())),
            Self::Place { part, .. } | Self::EndPart { part, .. } => Some(part.job),
            Self::Begin { job, .. }
            | Self::Cancel { job, .. }
            | Self::EndJob { job, .. }
            | Self::Own { job, .. }
            | Self::Admit { job }
            | Self::Ran { job, .. }
            | Self::TurnBack { job, .. }
            | Self::Schedule { job, .. }
            | Self::Scale { job, .. }
            | Self::Archive { job, .. } => Some(*job),
            Self::Age { .. } | Self::Enrol { .. } | Self::Expire { .. } | Self::Amend(_) => None,
        }
    }

    /// The job that its owner decides about, and the fence under which it does; `None` for what
    /// needs no ownership.
    pub fn acts_under(&self) -> Option<(JobId, LogIndex)> {
        match self {
            Self::Place { part, owner, .. } | Self::EndPart { part, owner, .. } => {
                Some((part.job, *owner))
            }
            Self::Begin { job, owner, .. }
            | Self::TurnBack { job, owner }
            | Self::Schedule { job, owner, .. }
            | Self::EndJob { job, owner, .. }
            | Self::Ran { job, owner, .. } => Some((*job, *owner)),
            Self::Cancel { job, owner, .. } => owner.map(|owner| (*job, owner)),
            Self::Create { .. }
            | Self::Age { .. }
            | Self::Enrol { .. }
            | Self::Expire { .. }
            | Self::Own { .. }
            | Self::Scale { .. }
            | Self::Archive { .. }
            | Self::Amend(_)
            | Self::Admit { .. } => None,
        }
    }
}

/// Why a job is to be ended before its plan is done.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum CancelCause {
    /// A client asked.
    Client,
    /// A threshold with `abort_on_fail` failed: the job ends as failed.
    Aborted {
        /// Which, for the user.
        reason: String,
    },
    /// It ran for its timeout: the job ends as timed out.
    TimedOut {
        /// How long, for the user.
        reason: String,
    },
}

impl CancelCause {
    /// The same with as much of its reason as a ledger keeps.
    pub(in crate::gate) fn clipped(&self) -> Self {
        match self {
            Self::Client => Self::Client,
            Self::Aborted { reason } => Self::Aborted { reason: clipped(reason) },
            Self::TimedOut { reason } => Self::TimedOut { reason: clipped(reason) },
        }
    }
}

/// How a part is over.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum PartEnd {
    /// Its datacenter reported a result.
    Reported,
    /// No result in time: it is missing for good.
    TimedOut,
    /// No datacenter ran it.
    Refused {
        /// Why, for the user.
        reason: String,
    },
}

impl PartEnd {
    /// The same with as much of its reason as a ledger keeps.
    pub(in crate::gate) fn clipped(&self) -> Self {
        match self {
            Self::Reported => Self::Reported,
            Self::TimedOut => Self::TimedOut,
            Self::Refused { reason } => Self::Refused { reason: clipped(reason) },
        }
    }
}
