//! The ledger of a datacenter: parts, their workflows, shards and runs, and tombstones of parts
//! that must not come back.
//!
//! Changes only in [`ManagerLedger::apply`], the function that recovery folds. Reads no clock and
//! draws nothing: whatever time or chance decides is in the command. A command that no longer
//! applies changes nothing and says so.
//!
//! Invariants: lifecycle-legal, dag-order (a split is refused before its time), run-exclusive (one
//! open run per shard), fence-monotonic (a run's fence is its entry's index), counted-once,
//! cancel-beats, no-resurrection.
//! Does not do: deciding when. It only refuses what would break a promise.

mod requests;
mod room;
mod workflows;

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::models::{
    Ended, ManagerCommand, Part, Retry, Run, RunOutcome, Shard, Tombstone, WorkflowKey,
    WorkflowState,
};
use super::stats;
use super::workflow_lifecycle::readiness;
use crate::bounded::{BoundedMap, BoundedVec};
use crate::flow::retry::Budget;
use crate::ids::{Fence, GroupId, JobId, LogIndex, NodeId, PartId, PartIx, ShardId};
use crate::invariant::{Inv, Violation};
use crate::limits;
use crate::plan::{Executor, Plan, PlanTime, Priority, Readiness, Share, shares};
use crate::report::{Loss, LossKind, WorkflowStatus};

/// A shard that was without a run for longer was not handed over: the gap is declared.
const HANDED_WITHIN: Duration = Duration::from_secs(1);
/// The shortest gap that a reader can see.
const LEAST_GAP: Duration = Duration::from_millis(1);

/// The ledger.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct ManagerLedger {
    parts: BoundedMap<JobId, Part, { limits::PARTS_MAX }>,
    /// Every group of gates counts its jobs from one.
    tombstones: BoundedMap<(GroupId, PartId), Tombstone, { limits::TOMBSTONES_MAX }>,
}

/// Whether a command changed anything.
#[must_use]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Applied {
    /// It did.
    Changed,
    /// It no longer applies; nothing changed.
    Ignored,
}

impl ManagerLedger {
    /// Takes the committed command at `index`.
    pub fn apply(&mut self, index: LogIndex, command: &ManagerCommand) -> Applied {
        if command.gates().is_some_and(|gates| self.is_taken(command.job(), gates)) {
            return Applied::Ignored;
        }
        let changed = match command {
            ManagerCommand::Accept { part, gate, fence, plan } => {
                self.accept(*part, *gate, *fence, plan)
            }
            ManagerCommand::Begin { part, gate, fence } => {
                self.part_mut(*part).and_then(|part| requests::begin(part, *gate, *fence))
            }
            ManagerCommand::Cancel { part, gate, fence, workflow, everything } => {
                match self.part_mut(*part) {
                    Some(known) if requests::is_stopped(known, *workflow, *everything) => None,
                    Some(known) => {
                        known.obey(*gate, *fence);
                        requests::cancel(known, *workflow, *everything)
                    }
                    None => None,
                }
            }
            ManagerCommand::Split { part, workflow, shards } => {
                self.part_mut(*part).and_then(|part| workflows::split(part, *workflow, *shards))
            }
            ManagerCommand::Assign { shard, worker, boot, first, ttl } => {
                self.assign(*shard, Run::new(index, *worker, *boot, *first, *ttl))
            }
            ManagerCommand::Save { run, saved } => self.save(*run, saved),
            ManagerCommand::Started { part, workflow, at } => {
                self.part_mut(*part).and_then(|part| workflows::start(part, *workflow, *at))
            }
            ManagerCommand::ItemsReserved { part, workflow, plan_time, ceilings } => {
                let part = self.part_mut(*part);
                part.and_then(|part| workflows::reserve(part, *workflow, *plan_time, ceilings))
            }
            ManagerCommand::EndRun { .. } => self.end_run(command),
            ManagerCommand::EndWorkflow { part, .. } => {
                self.part_mut(*part).and_then(|part| workflows::end(part, command))
            }
            ManagerCommand::Close { part } => self.close(*part),
            ManagerCommand::Fail { part, workflow, reason } => {
                self.part_mut(*part).and_then(|part| requests::fail(part, *workflow, reason))
            }
            ManagerCommand::Claim { part, gate, fence } => {
                self.part_mut(*part).and_then(|part| requests::claim(part, *gate, *fence))
            }
            ManagerCommand::Expire { part, offer } => self.expire(*part, *offer),
            ManagerCommand::Ran { part, elapsed } => self.part_mut(*part).map(|part| {
                part.elapsed = part.elapsed.max(*elapsed);
            }),
            ManagerCommand::Schedule { part, by, workflows } => {
                self.part_mut(*part).and_then(|part| requests::schedule(part, *by, workflows))
            }
            ManagerCommand::Scale { part, gate, fence, workflow, vus } => {
                self.part_mut(*part).and_then(|part| {
                    part.obey(*gate, *fence);
                    requests::scale(part, *fence, *workflow, *vus)
                })
            }
        };
        if changed.is_some() { Applied::Changed } else { Applied::Ignored }
    }

    /// Every part.
    pub fn parts(&self) -> impl Iterator<Item = &Part> {
        self.parts.values()
    }

    /// The part of a job here, if any. A datacenter has at most one.
    pub fn of_job(&self, job: JobId) -> Option<&Part> {
        self.parts.get(&job)
    }

    /// A part.
    pub fn part(&self, part: PartId) -> Option<&Part> {
        self.parts.get(&part.job).filter(|known| known.id == part)
    }

    /// Whether the job of this number that is here is of another group of gates.
    pub fn is_taken(&self, job: JobId, gates: GroupId) -> bool {
        self.of_job(job).is_some_and(|part| part.offer.group != gates)
    }

    /// What remains of a part of these gates.
    pub fn tombstone(&self, gates: GroupId, part: PartId) -> Option<&Tombstone> {
        self.tombstones.get(&(gates, part))
    }

    /// A workflow's state.
    pub fn workflow(&self, key: WorkflowKey) -> Option<&WorkflowState> {
        self.of_job(key.job)?.workflow(key.workflow)
    }

    /// A workflow's executor.
    pub fn executor(&self, key: WorkflowKey) -> Option<&Executor> {
        Some(&self.of_job(key.job)?.planned(key.workflow)?.executor)
    }

    /// A shard.
    pub fn shard(&self, shard: ShardId) -> Option<&Shard> {
        self.workflow(WorkflowKey::of(shard))?.shards.get(usize::from(shard.shard.get()))
    }

    /// The share of a shard.
    pub fn share(&self, shard: ShardId) -> Option<Share> {
        let key = WorkflowKey::of(shard);
        let count = u16::try_from(self.workflow(key)?.shards.len()).ok()?;
        let part = self.of_job(key.job)?.share(key.workflow)?;
        shares(self.executor(key)?, &part, count).get(usize::from(shard.shard.get())).copied()
    }

    /// What a shard is expected to take, thousandths of a core.
    pub fn cost(&self, shard: ShardId) -> u32 {
        let part = self.of_job(shard.job);
        let planned = part.and_then(|part| part.planned(shard.workflow));
        let share = planned.zip(self.share(shard));
        share.map_or(1, |(planned, share)| planned.cost(&share))
    }

    /// Whether a workflow bears no company.
    pub fn is_exclusive(&self, key: WorkflowKey) -> bool {
        let part = self.of_job(key.job);
        let planned = part.and_then(|part| part.planned(key.workflow));
        planned.is_some_and(|planned| planned.priority == Priority::Exclusive)
    }

    /// The latest run of every shard that has one.
    pub fn runs(&self) -> impl Iterator<Item = (ShardId, &Run)> {
        self.parts.values().flat_map(|part| {
            part.states().flat_map(|(workflow, state)| {
                let key = WorkflowKey { job: part.id.job, workflow };
                key.numbered(state).filter_map(|(id, shard)| Some((id, shard.run.as_ref()?)))
            })
        })
    }

    /// Walks every promise that the ledger alone can show broken.
    ///
    /// # Errors
    /// The first.
    pub fn check_all(&self) -> Result<(), Violation> {
        let wrong = |inv, detail: String| Err(Violation::new(inv, detail));
        for (job, part) in self.parts.iter() {
            if part.id.job != *job || self.tombstones.contains_key(&(part.offer.group, part.id)) {
                return wrong(Inv::NoResurrection, format!("{:?} lives and is buried", part.id));
            }
            for (ix, state) in part.states() {
                let at = format!("{:?} {ix} is {:?}", part.id, state.status);
                let most = part.share(ix).zip(part.planned(ix));
                let most = most.map(|(share, planned)| share.shards_max(&planned.executor));
                if most.is_none_or(|most| state.shards.len() > usize::from(most)) {
                    return wrong(Inv::SharesExact, at);
                }
                let ended = state.status.is_terminal();
                if ended != state.result.is_some() || (ended && !state.shards.is_empty()) {
                    return wrong(Inv::LifecycleLegal, at);
                }
                if (state.status == WorkflowStatus::Pending) && !state.shards.is_empty() {
                    return wrong(Inv::LifecycleLegal, at);
                }
                let active = !ended && state.status != WorkflowStatus::Pending;
                if active && readiness(part, ix) != Readiness::Ready {
                    return wrong(Inv::DagOrder, at);
                }
                let below =
                    |shard: &Shard| shard.run.as_ref().is_some_and(|r| r.reserved < r.first);
                if state.shards.iter().any(below) {
                    return wrong(Inv::IndexOnce, at);
                }
            }
        }
        Ok(())
    }

    fn part_mut(&mut self, part: PartId) -> Option<&mut Part> {
        self.parts.value_mut(&part.job).filter(|known| known.id == part)
    }

    fn shard_state_mut(&mut self, shard: ShardId) -> Option<&mut WorkflowState> {
        self.parts.value_mut(&shard.job)?.workflow_mut(shard.workflow)
    }

    fn accept(&mut self, id: PartId, gate: NodeId, fence: Fence, plan: &Plan) -> Option<()> {
        if self.tombstone(fence.group, id).is_some_and(|tombstone| !tombstone.allows(fence)) {
            return None;
        }
        if let Some(part) = self.parts.value_mut(&id.job) {
            let renewed = part.id == id && !part.begun && !part.cancelled && fence > part.fence;
            if !renewed {
                return None;
            }
            part.offer = fence;
            part.obey(gate, fence);
            return Some(());
        }
        if !self.has_room(plan) {
            return None;
        }
        let states = plan.workflows.iter().map(|_| WorkflowState::default()).collect::<Vec<_>>();
        let part = Part {
            id,
            gate,
            offer: fence,
            fence,
            plan: Box::new(plan.clone()),
            begun: false,
            cancelled: false,
            workers: BTreeSet::new(),
            lost: BTreeSet::new(),
            workflows: BoundedVec::try_from(states).ok()?,
            retries: Budget::default(),
            losses: Budget::default(),
            elapsed: Duration::ZERO,
            halt: None,
        };
        self.parts.insert(id.job, part).ok()?;
        self.tombstones.remove(&(fence.group, id));
        Some(())
    }

    fn assign(&mut self, id: ShardId, mut run: Run) -> Option<()> {
        let known = self.of_job(id.job)?;
        let (part, most) = (known.id.part, known.losses_max(id.workflow));
        let before = self.shard(id)?.run.clone();
        if let Some(before) = &before
            && matches!(known.may_retry(id.workflow, before), Retry::Spent { .. })
        {
            return None;
        }
        let index = run.index;
        let state = self.shard_state_mut(id)?;
        let running = match state.status {
            WorkflowStatus::Dispatched => false,
            WorkflowStatus::Running => true,
            WorkflowStatus::Pending
            | WorkflowStatus::Cancelling
            | WorkflowStatus::Completed
            | WorkflowStatus::Failed
            | WorkflowStatus::Cancelled
            | WorkflowStatus::Skipped => return None,
        };
        let plan_time = state.plan_time.unwrap_or_default().max(PlanTime::ZERO);
        let shard = state.shards.get_mut(usize::from(id.shard.get()))?;
        if shard.open().is_some() || shard.is_completed() {
            return None;
        }
        let mut gap = None;
        let stopped = shard.ended().filter(|ended| ended.outcome == RunOutcome::Stopped);
        let handed = stopped.filter(|ended| {
            ended.ceiling == run.first && plan_time <= ended.until.after(HANDED_WITHIN)
        });
        if let Some(ended) = handed {
            run.joined = ended.until;
            run.is_handed = true;
        } else if running {
            run.joined = plan_time;
            gap = gap_between((part, id), shard.run.as_ref(), &run);
        }
        shard.assigns = shard.assigns.saturating_add(1);
        shard.run = Some(run);
        stats::declare(state, gap.as_slice(), most);
        if let (Some(before), Some(part)) = (before, self.parts.value_mut(&id.job)) {
            part.charge(id.workflow, &before, index);
        }
        Some(())
    }

    fn end_run(&mut self, command: &ManagerCommand) -> Option<()> {
        let ManagerCommand::EndRun {
            run: id,
            outcome,
            ceiling,
            until,
            measured,
            totals,
            covered_ms,
            losses,
            ..
        } = command
        else {
            return None;
        };
        let most = self.of_job(id.shard.job)?.losses_max(id.shard.workflow);
        let state = self.shard_state_mut(id.shard)?;
        let shard = state.shards.get_mut(usize::from(id.shard.shard.get()))?;
        let run = shard.run.as_mut().filter(|run| run.index == id.fence.index)?;
        if run.ended.is_some() {
            return None;
        }
        let ended = Ended { outcome: outcome.clipped(), ceiling: *ceiling, until: *until };
        (run.ended, run.saved) = (Some(ended), None);
        let worker = run.worker;
        state.totals.merge(totals);
        state.totals.fit();
        state.ended_until = state.ended_until.max(*measured);
        state.covered_ms = state.covered_ms.saturating_add(*covered_ms);
        stats::declare(state, losses, most);
        let part = self.parts.value_mut(&id.shard.job)?;
        match outcome {
            RunOutcome::Completed | RunOutcome::Stopped => {
                part.workers.insert(worker);
            }
            RunOutcome::Lost => {
                part.workers.insert(worker);
                part.lost.insert(worker);
            }
            RunOutcome::Failed { .. } | RunOutcome::Vacated { .. } => {}
        }
        self.fit();
        Some(())
    }
}

/// What nobody ran between the end of a run, or the start if there was none, and the joining of the
/// one that follows.
fn gap_between((part, id): (PartIx, ShardId), before: Option<&Run>, after: &Run) -> Option<Loss> {
    let ended = before.and_then(|before| before.ended.as_ref());
    let (from, ceiling) = ended.map_or((PlanTime::ZERO, 0), |ended| (ended.until, ended.ceiling));
    let items = after.first.saturating_sub(ceiling);
    let until = after.joined.max(from);
    let is_gap = until >= from.after(LEAST_GAP);
    (items > 0 || is_gap).then_some(Loss {
        part,
        shard: id.shard,
        worker: before.map_or(NodeId::new(0), |before| before.worker),
        kind: LossKind::Unserved,
        from,
        until,
        items,
        numbers: None,
    })
}

#[cfg(test)]
mod tests;
