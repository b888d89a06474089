//! What jobs need from outside `duties`: entries, datacenters, messages. Pure.

use std::time::Duration;

use crate::gate::ledger::GateLedger;
use crate::gate::merge;
use crate::gate::models::{CancelCause, Duty, GateCommand, Job, PartEnd};
use crate::gate::state::Committed;
use crate::gate::verdict::verdict;
use crate::ids::{JobId, PartId, PartIx, WorkflowIx};
use crate::machine::Events;
use crate::report::{PartResult, ThresholdOutcome};
use crate::time::WallTime;
use crate::wire::encoded::Encoded;
use crate::wire::{Begin, CancelPart, Message, Offer, PartAck};

/// What a job needs from outside.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum Wanted {
    /// An untried datacenter for a part; without one, this entry.
    Place { part: PartId, otherwise: GateCommand },
    /// An entry for a job, or for one of its parts.
    Submit { job: JobId, part: Option<PartIx>, command: GateCommand },
    /// Its verdict.
    End(JobId),
    /// A message to a datacenter.
    Deliver(Delivery),
}

/// A message to a datacenter, resting on what is committed.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Delivery {
    /// The datacenter.
    pub(super) datacenter: String,
    /// How often this was sent before.
    pub(super) attempt: u32,
    /// What it is told.
    pub(super) msg: Box<Message>,
}

impl Wanted {
    pub(super) fn deliver(datacenter: &str, attempt: u32, msg: impl Into<Message>) -> Self {
        let (datacenter, msg) = (datacenter.to_owned(), Box::new(msg.into()));
        Self::Deliver(Delivery { datacenter, attempt, msg })
    }
}

/// What a datacenter is told about a part.
pub(super) fn message(
    committed: Committed<'_>,
    part: PartId,
    job: &Job,
    start_in: Duration,
) -> Option<Message> {
    let offer = committed.fence(job.part(part.part)?.offer?);
    Some(match job.duty(part.part) {
        Duty::Offer(_) => Offer { part, fence: offer, plan: job.plan.clone()? }.into(),
        Duty::Begin(at) => Begin { part, fence: committed.fence(at), offer, start_in }.into(),
        Duty::Cancel(at) => {
            let everything = job.cancel.as_ref().is_some_and(|cancel| cancel.everything);
            CancelPart { part, fence: committed.fence(at), workflow: None, everything }.into()
        }
        Duty::Place | Duty::Nothing => return None,
    })
}

/// The cancel of a workflow, for the datacenter of a part.
pub(super) fn stop(
    committed: Committed<'_>,
    id: PartId,
    workflow: WorkflowIx,
    attempt: u32,
) -> Option<Wanted> {
    let job = committed.ledger.job(id.job)?;
    let stopped = job.stopped.iter().find(|stopped| stopped.workflow == workflow)?;
    let fence = committed.fence(stopped.at);
    let msg = CancelPart { part: id, fence, workflow: Some(workflow), everything: false };
    Some(Wanted::deliver(&job.part(id.part)?.datacenter, attempt, msg))
}

/// The same for every datacenter that was told to begin.
pub(super) fn stop_everywhere(
    committed: Committed<'_>,
    id: JobId,
    workflow: WorkflowIx,
) -> Events<Wanted> {
    let mut wanted = Events::none();
    let Some(job) = committed.ledger.job(id) else { return wanted };
    for (part, _) in job.numbered() {
        if matches!(job.duty(part), Duty::Begin(_))
            && let Some(want) = stop(committed, PartId { job: id, part }, workflow, 0)
        {
            wanted.push(want);
        }
    }
    wanted
}

/// The result of a part is committed: its datacenter may forget it.
pub(super) fn acknowledge(ledger: &GateLedger, command: &GateCommand) -> Events<Wanted> {
    let GateCommand::EndPart { part: id, .. } = command else { return Events::none() };
    let part = ledger.job(id.job).and_then(|job| job.part(id.part));
    let reported = part.filter(|part| part.end == Some(PartEnd::Reported));
    reported.map_or_else(Events::none, |part| {
        Events::one(Wanted::deliver(&part.datacenter, 0, PartAck { part: *id }))
    })
}

/// The end of a job by its verdict; `judged`: the worst of thresholds over stretches of time.
pub(super) fn end(
    id: JobId,
    job: &Job,
    judged: &[(usize, ThresholdOutcome)],
) -> Option<GateCommand> {
    let (status, reason) = verdict(job)?;
    let (thresholds, owner) = (merge::outcomes(job, judged), job.owner.fence);
    let time = WallTime::default();
    Some(GateCommand::EndJob { job: id, status, reason, thresholds, owner, time })
}

pub(super) fn submit(job: JobId, part: Option<PartIx>, command: GateCommand) -> Events<Wanted> {
    Events::one(Wanted::Submit { job, part, command })
}

pub(super) fn abort(id: JobId, job: &Job, reason: String) -> GateCommand {
    let cause = CancelCause::Aborted { reason };
    let owner = Some(job.owner.fence);
    GateCommand::Cancel { job: id, cause, workflow: None, everything: false, owner }
}

pub(super) fn end_part(
    committed: Committed<'_>,
    id: PartId,
    end: PartEnd,
    result: Option<Box<PartResult>>,
) -> Option<GateCommand> {
    let job = committed.ledger.job(id.job)?;
    let (offer, owner) = (job.part(id.part)?.offer?, job.owner.fence);
    let result = result.as_deref().map(Encoded::new);
    Some(GateCommand::EndPart { part: id, offer, end, result, owner })
}

pub(super) fn want_end(
    committed: Committed<'_>,
    id: PartId,
    end: PartEnd,
    result: Option<Box<PartResult>>,
) -> Events<Wanted> {
    let command = end_part(committed, id, end, result);
    command.map_or_else(Events::none, |command| submit(id.job, Some(id.part), command))
}

/// Whether any datacenter may take a part.
pub(super) fn is_movable(id: PartId, job: &Job) -> bool {
    job.plan.as_deref().is_some_and(|plan| plan.datacenters.name(id.part).is_none())
}
