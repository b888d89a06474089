//! What the log says of entries. Each is told by the gate that asked for it, or by the leader that
//! decided it: once in the cluster, and not again when a journal is replayed.

use tracing::{info, warn};

use super::ledger::{Applied, GateLedger};
use super::models::{CancelCause, GateCommand, Job, PartEnd};
use super::state::Entry;
use crate::directory::{Amendment, Roster, Step};
use crate::ids::JobId;
use crate::replica::Replica;

/// An entry is applied.
pub(super) fn tell(replica: &Replica<GateLedger>, entry: Entry<'_>) {
    let (ledger, is_asked, leads) = (replica.ledger(), entry.seq.is_some(), replica.is_led());
    if let Some((id, job)) = entry.job().and_then(|id| Some((id, ledger.job(id)?))) {
        if is_asked {
            of_job(id, job, entry);
        } else if leads && entry.outcome == Applied::Owned(id) {
            info!(job = %id, gate = %job.owner.gate, fence = %entry.index, "job taken over");
        }
    } else if let GateCommand::Amend(amendment) = entry.command
        && leads
        && ledger.directory.roster.version == entry.index
    {
        of_machine(&ledger.directory.roster, amendment);
    }
}

fn of_job(id: JobId, job: &Job, entry: Entry<'_>) {
    match (entry.command, entry.outcome) {
        (_, Applied::Created(_)) => {
            let (tenant, waits) = (job.tenant.as_str(), job.admitted.is_none());
            info!(job = %id, name = job.name, tenant, waits, "job submitted");
        }
        (_, Applied::Begun(_)) => {
            let datacenters: Vec<_> = job.parts.iter().map(|part| &part.datacenter).collect();
            info!(job = %id, ?datacenters, fence = %entry.index, "job started");
        }
        (GateCommand::Cancel { cause, workflow, .. }, Applied::Cancelling(_)) => {
            let why = match cause {
                CancelCause::Client => "a client asked",
                CancelCause::Aborted { reason } | CancelCause::TimedOut { reason } => reason,
            };
            info!(job = %id, workflow = workflow.map(|ix| ix.get()), why, "job is being ended");
        }
        (GateCommand::EndPart { part, end: PartEnd::TimedOut, .. }, Applied::PartEnded(_)) => {
            warn!(job = %id, part = %part.part, "part lost: its datacenter gave no result in time");
        }
        (_, Applied::JobEnded(_)) => {
            let degraded = job.kept.as_ref().is_some_and(|kept| kept.is_degraded);
            let why = Some(job.reason.as_str()).filter(|why| !why.is_empty());
            info!(job = %id, status = ?job.status, degraded, why, "job ended");
        }
        _ => {}
    }
}

fn of_machine(roster: &Roster, amendment: &Amendment) {
    let (id, what) = match amendment {
        Amendment::Join(..) => (roster.last, "has joined".to_owned()),
        Amendment::Move(id, address) => (*id, format!("has moved to {}", address.of(None))),
        Amendment::Steer(_, id, step) => match step {
            Step::Seat(tier) => (*id, format!("joins the {tier}s")),
            Step::Retire(tier) => (*id, format!("is to be no {tier} any more")),
            Step::Unseat(tier) => (*id, format!("has left the {tier}s")),
            Step::Dissolve => (*id, "was a manager of a group that is given up".to_owned()),
            Step::Forget => (*id, "is removed".to_owned()),
        },
        // The audit log has who asked for them.
        Amendment::Serve(..)
        | Amendment::Grant(..)
        | Amendment::Revoke(_)
        | Amendment::Restrict(..)
        | Amendment::ReplaceAfter(_) => return,
    };
    let machine = roster.machines.get(&id).map(|machine| tracing::field::display(&machine.name));
    info!(machine, worker = %id, "a machine {what}");
}
