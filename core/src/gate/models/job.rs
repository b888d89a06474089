//! A job in the ledger, its transition table, and what it needs next. All of it follows from
//! committed entries.
//!
//! A job has one part for each datacenter of its plan. No part is begun before every part has been
//! accepted, and one entry begins them all, so a job never runs half by design. It ends when every
//! part is over; `verdict` says how.
//!
//! A job whose parts are not begun goes back to waiting for its turn when a datacenter has no room
//! for all of it that may run at the same time.
//!
//! A part counts as silent (`TimedOut`) at its planned end plus `result_grace`. What it says later
//! is acknowledged as too late and changes nothing.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::cancel::{Cancel, Stopped};
use super::command::PartEnd;
use super::decision::Decided;
use super::kept::KeptResult;
use super::part::{Duty, Part};
use crate::api::Tenant;
use crate::bounded::BoundedVec;
use crate::ids::{LogIndex, NodeId, PartIx, WorkflowIx};
use crate::limits;
use crate::plan::{Plan, StoredFile};
use crate::report::{JobResult, JobStatus, Times, Turn};
use crate::wire::codec;

/// A job.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Job {
    /// The idempotency key that made it.
    pub key: String,
    /// The plan's name.
    pub name: String,
    /// What to run; dropped when the job has ended.
    pub plan: Option<Box<Plan>>,
    /// Where it stands.
    pub status: JobStatus,
    /// Why it stands there, if there is more to say.
    pub reason: String,
    /// The gate that acts for it.
    pub owner: Owner,
    /// The cancel, once committed.
    pub cancel: Option<Cancel>,
    /// Workflows that are to be ended with all that depend on them, in the order of their entries.
    pub stopped: BoundedVec<Stopped, { limits::WORKFLOWS_MAX }>,
    /// One for each datacenter of the plan, in its order.
    pub parts: BoundedVec<Part, { limits::DATACENTERS_MAX }>,
    /// Datacenters that did not take a part that any may take.
    pub tried: BoundedVec<String, { limits::DATACENTERS_MAX }>,
    /// Why its parts went where they went, the newest last.
    pub decisions: BoundedVec<Decided, { limits::DECISIONS_MAX }>,
    /// The entry that ended it.
    pub ended: Option<LogIndex>,
    /// Its result, once it has ended.
    pub kept: Option<KeptResult>,
    /// Who submitted it.
    pub tenant: Tenant,
    /// The entry with which its turn came; `None` while it waits.
    pub admitted: Option<LogIndex>,
    /// Encoded bytes: of its plan, and once it has ended of all that is kept of it.
    pub bytes: u32,
    /// How long it ran since its begin, as far as that is committed; only with a timeout.
    pub elapsed: Duration,
    /// When it was submitted, began and ended.
    pub times: Times,
    /// The entry that turned it back, since when it waits for its turn again.
    pub turned_back: Option<LogIndex>,
    /// What was decided about workflows that come after others, in the order of the entries.
    pub scheduled: BoundedVec<Scheduled, { limits::WORKFLOWS_MAX }>,
    /// Workflows whose number of VUs a client changed, each once; the plan has the number.
    pub scaled: BoundedVec<Scaled, { limits::WORKFLOWS_MAX }>,
    /// What stays of it, once that is a file.
    pub archive: Option<StoredFile>,
}

/// Who acts for a job.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Owner {
    /// The gate, if its session was current when it got the job.
    pub gate: NodeId,
    /// Its session. When that is not current any more, nobody acts until the job has a new owner.
    pub session: LogIndex,
    /// The entry that gave it the job: what it decides is void once there is a higher one.
    pub fence: LogIndex,
}

/// What becomes of a workflow that comes after others, in all datacenters of its job.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Scheduled {
    /// The workflow.
    pub workflow: WorkflowIx,
    /// The entry that decided it.
    pub at: LogIndex,
    /// Whether it runs, and how long after that entry.
    pub turn: Turn,
}

/// A workflow whose number of VUs a client changed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Scaled {
    /// The workflow.
    pub workflow: WorkflowIx,
    /// The newest entry that did.
    pub at: LogIndex,
}

/// What a job as a whole needs next.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Next {
    /// Its parts go on by themselves.
    Wait,
    /// Every part has an offer out: to be begun once all are accepted.
    Begin,
    /// To be cancelled: a part was not taken.
    Abort(String),
    /// To be ended: everything is in.
    End,
    /// Nothing, ever.
    Nothing,
}

impl Job {
    /// Its result, once it has ended. Decodes it.
    pub fn result(&self) -> Option<Box<JobResult>> {
        self.kept.as_ref()?.whole.decoded().map(Box::new)
    }

    /// A job as it is created.
    pub fn new(key: String, plan: Box<Plan>, owner: Owner, tenant: Tenant) -> Self {
        let part = |ix| Part {
            datacenter: plan.datacenters.name(PartIx::new(ix)).unwrap_or_default().to_owned(),
            ..Part::default()
        };
        let parts = (0..plan.datacenters.count()).filter_map(|ix| u16::try_from(ix).ok());
        Self {
            key,
            name: plan.name.clone(),
            status: JobStatus::Queued,
            reason: String::new(),
            owner,
            cancel: None,
            stopped: BoundedVec::new(),
            // A checked plan has no more datacenters than a job may have parts.
            parts: parts.map(part).collect::<Vec<_>>().try_into().unwrap_or_default(),
            tried: BoundedVec::new(),
            decisions: BoundedVec::new(),
            ended: None,
            kept: None,
            tenant,
            admitted: None,
            bytes: u32::try_from(codec::length(&*plan)).unwrap_or(u32::MAX),
            elapsed: Duration::ZERO,
            times: Times::default(),
            turned_back: None,
            scheduled: BoundedVec::new(),
            scaled: BoundedVec::new(),
            archive: None,
            plan: Some(plan),
        }
    }

    /// A part.
    pub fn part(&self, ix: PartIx) -> Option<&Part> {
        self.parts.get(usize::from(ix.get()))
    }

    /// Every part with its number.
    pub fn numbered(&self) -> impl Iterator<Item = (PartIx, &Part)> {
        (0u16..).map(PartIx::new).zip(self.parts.iter())
    }

    /// What a part needs next.
    pub fn duty(&self, ix: PartIx) -> Duty {
        let live = self.part(ix).filter(|_| !self.status.is_terminal());
        live.map_or(Duty::Nothing, |part| part.duty(self.cancel.as_ref()))
    }

    /// What the job as a whole needs next.
    pub fn next(&self) -> Next {
        if self.status.is_terminal() {
            return Next::Nothing;
        }
        let duties = || self.parts.iter().map(|part| part.duty(self.cancel.as_ref()));
        if duties().all(|duty| duty == Duty::Nothing) {
            return Next::End;
        }
        if self.cancel.is_some() || self.has_begun() {
            return Next::Wait;
        }
        let refused = self.parts.iter().find_map(|part| match &part.end {
            Some(PartEnd::Refused { reason }) => Some(self.of(part, reason)),
            Some(PartEnd::Reported | PartEnd::TimedOut) | None => None,
        });
        match refused {
            Some(reason) => Next::Abort(reason),
            None if duties().all(|duty| matches!(duty, Duty::Offer(_))) => Next::Begin,
            None => Next::Wait,
        }
    }

    /// Keeps why a part went where it went.
    pub(in crate::gate) fn note(&mut self, decided: Decided) {
        if let Err(decided) = self.decisions.push(decided) {
            let mut kept = std::mem::take(&mut self.decisions).into_vec();
            kept.remove(0);
            kept.push(decided);
            self.decisions = kept.try_into().unwrap_or_default();
        }
    }

    /// Whether its parts were begun.
    pub fn has_begun(&self) -> bool {
        self.parts.iter().any(|part| part.begun.is_some())
    }

    /// A reason with its datacenter, where there are several.
    pub(in crate::gate) fn of(&self, part: &Part, reason: &str) -> String {
        if self.parts.len() < 2 {
            return reason.to_owned();
        }
        format!("datacenter {}: {reason}", part.datacenter)
    }
}

/// The transition table. A status that is not named as a target here is not reached from there.
pub const fn may_follow(from: JobStatus, to: JobStatus) -> bool {
    use JobStatus as S;
    match from {
        S::Queued => matches!(to, S::Submitted | S::Cancelling),
        S::Submitted => matches!(to, S::Dispatching | S::Cancelling),
        S::Dispatching => matches!(to, S::Running | S::Cancelling | S::Failed | S::Queued),
        S::Running => {
            matches!(to, S::Cancelling | S::Completed | S::Failed | S::TimedOut | S::Partial)
        }
        S::Cancelling => matches!(to, S::Cancelled | S::Failed | S::TimedOut),
        S::Completed | S::Failed | S::Cancelled | S::TimedOut | S::Partial => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use JobStatus as S;

    const ALL: [S; 10] = [
        S::Queued,
        S::Submitted,
        S::Dispatching,
        S::Running,
        S::Cancelling,
        S::Completed,
        S::Failed,
        S::Cancelled,
        S::TimedOut,
        S::Partial,
    ];

    #[test]
    fn the_table_is_exactly_this() {
        let legal = [
            (S::Queued, S::Submitted),
            (S::Queued, S::Cancelling),
            (S::Submitted, S::Dispatching),
            (S::Submitted, S::Cancelling),
            (S::Dispatching, S::Running),
            (S::Dispatching, S::Cancelling),
            (S::Dispatching, S::Failed),
            (S::Dispatching, S::Queued),
            (S::Running, S::Cancelling),
            (S::Running, S::Completed),
            (S::Running, S::Failed),
            (S::Running, S::TimedOut),
            (S::Running, S::Partial),
            (S::Cancelling, S::Failed),
            (S::Cancelling, S::Cancelled),
            (S::Cancelling, S::TimedOut),
        ];
        for from in ALL {
            for to in ALL {
                let listed = legal.contains(&(from, to));
                assert_eq!(may_follow(from, to), listed, "{from:?} -> {to:?}");
            }
        }
    }
}
