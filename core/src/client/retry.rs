//! When a question is asked again.

use std::time::Duration;

use crate::api::{Refusal, Reply};

/// After how long the gate wants to be asked again, if it says so.
pub fn retry_after(reply: &Reply) -> Option<Duration> {
    match reply {
        Reply::Refused(Refusal::Busy { retry_after } | Refusal::Limited { retry_after }) => {
            Some(*retry_after)
        }
        Reply::Refused(_)
        | Reply::Submitted { .. }
        | Reply::Jobs(_)
        | Reply::Status(_)
        | Reply::Cancelling(_)
        | Reply::Scaled { .. }
        | Reply::Result(_)
        | Reply::Watching { .. }
        | Reply::Stats(_)
        | Reply::Archived(_)
        | Reply::Explained(_)
        | Reply::Admin(_)
        | Reply::Cluster(_) => None,
    }
}

/// Whether the same question may have another answer later.
pub fn is_retryable(reply: &Reply) -> bool {
    match reply {
        Reply::Refused(refusal) => match refusal {
            Refusal::Full
            | Refusal::NotReady
            | Refusal::Draining
            | Refusal::DiskStalled
            | Refusal::OutcomeUnknown
            | Refusal::FilesMissing(_)
            | Refusal::FilesSpreading
            | Refusal::ArchiveComing(_)
            | Refusal::Busy { .. }
            | Refusal::Limited { .. }
            | Refusal::Elsewhere { .. } => true,
            Refusal::KeyReused(_)
            | Refusal::KeyInvalid
            | Refusal::NoSuchJob(_)
            | Refusal::Forgotten(_)
            | Refusal::StatsLost(_)
            | Refusal::NoSuchWorkflow(_)
            | Refusal::NotScalable(_)
            | Refusal::TooManyVus(_)
            | Refusal::WorkflowEnded(_)
            | Refusal::NotEnded(_)
            | Refusal::AlreadyEnded(_)
            | Refusal::Denied(_)
            | Refusal::PlanInvalid(_) => false,
        },
        Reply::Submitted { .. }
        | Reply::Jobs(_)
        | Reply::Status(_)
        | Reply::Cancelling(_)
        | Reply::Scaled { .. }
        | Reply::Result(_)
        | Reply::Watching { .. }
        | Reply::Stats(_)
        | Reply::Archived(_)
        | Reply::Explained(_)
        | Reply::Admin(_)
        | Reply::Cluster(_) => false,
    }
}
