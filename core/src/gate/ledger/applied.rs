//! What an entry did to the ledger.

use serde::{Deserialize, Serialize};

use crate::api::Refusal;
use crate::directory::Objection;
use crate::ids::{JobId, NodeId};
use crate::report::JobStatus;

/// What an idempotency key stands for.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Key {
    /// The job it made.
    pub job: JobId,
    /// Digest of the plan it came with.
    pub plan_digest: u64,
}

/// What an entry did.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Applied {
    /// Nothing: an earlier entry had overtaken it.
    Overtaken,
    /// Nothing: the gate that decided it does not own the job any more.
    Fenced(JobId),
    /// Nothing: no room for a job, a key or a session.
    Full,
    /// A job exists.
    Created(JobId),
    /// Nothing: the key had made a job.
    Known(Key),
    /// A part has a datacenter.
    Placed(JobId),
    /// The parts of a job are begun.
    Begun(JobId),
    /// A job, or a workflow of it, is to be ended, by this entry or an earlier one.
    Cancelling(JobId),
    /// A workflow has another number of VUs.
    Scaled(JobId),
    /// Nothing: the job had ended.
    AlreadyEnded(JobStatus),
    /// A part is over.
    PartEnded(JobId),
    /// A job is over.
    JobEnded(JobId),
    /// Old keys are gone.
    Forgot,
    /// A gate has a session.
    Enrolled(NodeId),
    /// A session is over.
    Expired(NodeId),
    /// A job has another owner.
    Owned(JobId),
    /// The turn of a job has come.
    Admitted(JobId),
    /// A job waits for its turn again.
    TurnedBack(JobId),
    /// Workflows of a job are to start or are skipped, everywhere.
    Scheduled(JobId),
    /// What stays of a job is a file.
    Archived(JobId),
    /// The directory has changed, or why not.
    Amended(Result<(), Objection>),
}

impl Applied {
    /// Why an entry did not do what a client wanted of a job.
    pub(in crate::gate) fn refusal(self, job: JobId) -> Refusal {
        match self {
            Self::AlreadyEnded(status) => Refusal::AlreadyEnded(status),
            Self::Fenced(_) => Refusal::OutcomeUnknown,
            Self::Overtaken
            | Self::Full
            | Self::Created(_)
            | Self::Known(_)
            | Self::Placed(_)
            | Self::Begun(_)
            | Self::Cancelling(_)
            | Self::Scaled(_)
            | Self::PartEnded(_)
            | Self::JobEnded(_)
            | Self::Forgot
            | Self::Enrolled(_)
            | Self::Expired(_)
            | Self::Owned(_)
            | Self::Admitted(_)
            | Self::TurnedBack(_)
            | Self::Scheduled(_)
            | Self::Amended(_)
            | Self::Archived(_) => Refusal::NoSuchJob(job),
        }
    }
}
