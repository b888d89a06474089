//! What becomes of a part by the word of its gate: begun, scheduled, cancelled, claimed by another
//! owner, closed; and given up when it is never begun.
//!
//! An offer that has expired is remembered by its fence, so that neither it nor a begin that names
//! it does anything when it comes again, late: the gate may have placed the part elsewhere by then.

use std::time::Duration;

use super::super::models::{Buried, Part, StopCause, Tombstone};
use super::super::schedule::has_obeyed;
use super::super::stats::Ending;
use super::super::workflow_lifecycle::{may_move, with_dependents};
use super::ManagerLedger;
use super::workflows::conclude;
use crate::ids::{Fence, NodeId, PartId, WorkflowIx};
use crate::plan::PlanTime;
use crate::report::{Turn, WorkflowStatus, clipped};

/// The part may run.
pub(super) fn begin(part: &mut Part, gate: NodeId, fence: Fence) -> Option<()> {
    if part.begun || part.cancelled || fence <= part.offer {
        return None;
    }
    part.begun = true;
    part.obey(gate, fence);
    Some(())
}

/// What was decided first stands, and nothing is decided about what waits for others here.
pub(super) fn schedule(
    part: &mut Part,
    by: Option<(NodeId, Fence)>,
    workflows: &[(WorkflowIx, Turn)],
) -> Option<()> {
    if !part.begun {
        return None;
    }
    if let Some((gate, fence)) = by {
        part.obey(gate, fence);
    }
    let mut changed = false;
    for (ix, turn) in workflows {
        if !has_obeyed(part, *ix, turn) {
            continue;
        }
        match turn {
            Turn::Start(at) => {
                if let Some(state) = part.workflow_mut(*ix) {
                    (state.scheduled, state.is_alone) = (Some(*at), by.is_none());
                }
            }
            Turn::Skip { reason } => {
                conclude(part, *ix, unrun(WorkflowStatus::Skipped, reason), &[]);
            }
        }
        changed = true;
    }
    changed.then_some(())
}

/// Users want so many VUs, by the entry `fence` of the gates.
pub(super) fn scale(part: &mut Part, fence: Fence, workflow: WorkflowIx, vus: u32) -> Option<()> {
    let state = part.workflow(workflow)?;
    let is_over = state.scaled >= Some(fence) || state.status.is_terminal();
    let planned = part.plan.workflows.get_mut(usize::from(workflow.get()))?;
    if is_over || !planned.executor.tell_vus(vus) {
        return None;
    }
    part.workflow_mut(workflow)?.scaled = Some(fence);
    Some(())
}

/// Whether a cancel has nothing left to end.
pub(super) fn is_stopped(part: &Part, workflow: Option<WorkflowIx>, everything: bool) -> bool {
    let ended = |ix| part.status(ix).is_none_or(WorkflowStatus::is_terminal);
    let is_known = part.cancelled && !(everything && part.is_cleaning());
    part.is_ended() || is_known || workflow.is_some_and(ended)
}

/// The part, or a workflow with all that depends on it, is to be ended.
pub(super) fn cancel(
    part: &mut Part,
    workflow: Option<WorkflowIx>,
    everything: bool,
) -> Option<()> {
    let stopped = match workflow {
        Some(ix) => with_dependents(&part.plan, ix).into_iter().collect::<Vec<_>>(),
        None => part.halt(everything),
    };
    part.cancelled |= workflow.is_none();
    let mut changed = workflow.is_none();
    for ix in stopped {
        changed |= stop(part, ix, &StopCause::Cancelled, WorkflowStatus::Cancelled);
    }
    changed.then_some(())
}

/// The part, or a workflow, cannot do what was planned.
pub(super) fn fail(part: &mut Part, workflow: Option<WorkflowIx>, reason: &str) -> Option<()> {
    let cause = StopCause::Failed { reason: clipped(reason) };
    let mut changed = false;
    match workflow {
        Some(ix) => changed |= stop(part, ix, &cause, WorkflowStatus::Failed),
        None => {
            let before = part.halt;
            for ix in part.halt(before.is_some()) {
                changed |= stop(part, ix, &cause, WorkflowStatus::Skipped);
            }
            changed |= part.halt != before;
        }
    }
    changed.then_some(())
}

/// Another gate hears of the part, if its ownership is newer than all that the part has heeded.
pub(super) fn claim(part: &mut Part, gate: NodeId, fence: Fence) -> Option<()> {
    if fence <= part.fence {
        return None;
    }
    part.obey(gate, fence);
    Some(())
}

impl ManagerLedger {
    pub(super) fn close(&mut self, id: PartId) -> Option<()> {
        let part = self.part(id).filter(|part| part.is_ended())?;
        let tombstone = Tombstone { fence: part.fence, buried: Buried::Closed };
        self.parts.remove(&id.job);
        self.bury(id, tombstone);
        Some(())
    }

    pub(super) fn expire(&mut self, id: PartId, offer: Fence) -> Option<()> {
        if let Some(part) = self.part(id) {
            if part.begun || part.cancelled || part.offer != offer {
                return None;
            }
            self.parts.remove(&id.job);
        } else if self.tombstone(offer.group, id).is_some_and(|known| !known.allows(offer)) {
            return None;
        }
        self.bury(id, Tombstone { fence: offer, buried: Buried::Expired });
        Some(())
    }

    /// Remembers what must not come back; at the cap one of other gates goes, or the oldest job's.
    fn bury(&mut self, id: PartId, tombstone: Tombstone) {
        let (gates, all) = (tombstone.fence.group, &mut self.tombstones);
        all.remove(&(gates, id));
        if all.is_full() {
            let last = all.iter().next_back().map(|(key, _)| *key);
            match last.filter(|(of, _)| *of != gates) {
                Some(foreign) => drop(all.remove(&foreign)),
                None => drop(all.pop_first()),
            }
        }
        if all.insert((gates, id), tombstone).is_err() {
            tracing::debug!(?id, "no room for a tombstone");
        }
    }
}

/// Ends a workflow's runs for a cause, or, where it has none yet, the workflow itself.
fn stop(part: &mut Part, ix: WorkflowIx, cause: &StopCause, if_pending: WorkflowStatus) -> bool {
    let Some(state) = part.workflow_mut(ix) else { return false };
    if state.status == WorkflowStatus::Pending {
        let reason = match cause {
            StopCause::Cancelled => "",
            StopCause::Failed { reason } => reason,
        };
        conclude(part, ix, unrun(if_pending, reason), &[]);
        return true;
    }
    if !may_move(state.status, WorkflowStatus::Cancelling) {
        return false;
    }
    state.status = WorkflowStatus::Cancelling;
    state.stop = Some(cause.clone());
    true
}

/// How a workflow ends that never ran.
fn unrun(status: WorkflowStatus, reason: &str) -> Ending<'_> {
    Ending { status, reason, plan_time: PlanTime::ZERO, start_skew: Duration::ZERO }
}
