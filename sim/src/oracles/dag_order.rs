//! dag-order: a workflow starts only after all it depends on ended as its `when` requires, and what
//! is `when: always` is not left out, whatever ends the job.
//!
//! Watches the logs of gates and datacenters, and the ledgers of managers. Holds the accepted
//! plans, how each workflow ended, and what gates decided. Speaks when a workflow starts or ends.

use std::collections::{BTreeMap, BTreeSet};

use hyperscale_core::gate::GateCommand;
use hyperscale_core::gate::models::PartEnd;
use hyperscale_core::ids::{Fence, JobId, LogIndex, PartId, WorkflowIx};
use hyperscale_core::invariant::Inv;
use hyperscale_core::manager::ManagerCommand;
use hyperscale_core::plan::threshold::WorkflowTotals;
use hyperscale_core::plan::{Executor, PerVuIterations, Plan, SharedIterations, When, threshold};
use hyperscale_core::report::{WorkflowResult, WorkflowStatus};

use super::halts::Halts;
use super::{GateEntry, Judgement, ManagerEntry, Oracle, Portion, View, broken};
use crate::ids::{DatacenterIx, HostIx};

#[derive(Debug, Default)]
pub(super) struct DagOrder {
    plans: BTreeMap<(DatacenterIx, JobId), Accepted>,
    ended: BTreeMap<Portion, End>,
    started: BTreeSet<Portion>,
    /// When gates decided that a workflow starts, whatever a datacenter that was silent then does.
    decided: BTreeMap<(JobId, WorkflowIx), u64>,
    /// Since when gates wait for parts no longer: their datacenters were silent for too long.
    missing: BTreeMap<PartId, u64>,
    /// A datacenter decided by itself that they start; when it may, `job-whole` judges.
    alone: BTreeSet<Portion>,
    halts: Halts,
}

/// A part as its datacenter took it.
#[derive(Debug)]
struct Accepted {
    part: PartId,
    plan: Plan,
    /// The latest offer of it.
    offer: Fence,
    /// Begun or cancelled: no offer expires any more.
    is_bound: bool,
}

/// How a workflow ended.
#[derive(Clone, Debug)]
struct End {
    status: WorkflowStatus,
    has_failed: bool,
    /// Of a job in several datacenters.
    result: Option<WorkflowResult>,
}

impl Oracle for DagOrder {
    const INV: Inv = Inv::DagOrder;

    fn on_gate_entry(&mut self, view: &View<'_>, entry: GateEntry<'_>) -> Judgement {
        let GateEntry { command, .. } = entry;
        match command {
            GateCommand::Schedule { job, workflows, .. } => {
                for (ix, _) in workflows.iter() {
                    self.decided.entry((*job, *ix)).or_insert(view.now);
                }
            }
            GateCommand::EndPart { part, end: PartEnd::TimedOut, .. } => {
                self.missing.entry(*part).or_insert(view.now);
            }
            _ => {}
        }
        Ok(())
    }

    fn on_manager_entry(&mut self, view: &View<'_>, entry: ManagerEntry<'_>) -> Judgement {
        let ManagerEntry { datacenter, command, .. } = entry;
        self.halts.on_committed(datacenter, command, view.now);
        self.follow(datacenter, command);
        Ok(())
    }

    fn on_applied(&mut self, view: &View<'_>, host: HostIx, _: LogIndex) -> Judgement {
        let Some((datacenter, manager)) = view.manager(host) else { return Ok(()) };
        for part in manager.ledger().parts() {
            for (ix, state) in part.states() {
                let key = (datacenter, part.id.job, ix);
                if let Some(result) = &state.result {
                    if !self.ended.contains_key(&key) {
                        self.on_ended(view, key, result)?;
                    }
                } else if state.status != WorkflowStatus::Pending && self.started.insert(key) {
                    self.on_started(view, key)?;
                }
            }
        }
        Ok(())
    }
}

impl DagOrder {
    fn follow(&mut self, datacenter: DatacenterIx, command: &ManagerCommand) {
        match command {
            ManagerCommand::Accept { part, plan, fence, .. } => {
                let new = || Accepted {
                    part: *part,
                    plan: (**plan).clone(),
                    offer: *fence,
                    is_bound: false,
                };
                let known = self.plans.entry((datacenter, part.job)).or_insert_with(new);
                known.offer = known.offer.max(*fence);
            }
            ManagerCommand::Begin { part, fence, .. } => {
                if let Some(known) = self.plans.get_mut(&(datacenter, part.job)) {
                    known.is_bound |= *fence > known.offer;
                }
            }
            ManagerCommand::Cancel { part, workflow: None, .. } => {
                if let Some(known) = self.plans.get_mut(&(datacenter, part.job)) {
                    known.is_bound = true;
                }
            }
            // It never began here and may go elsewhere.
            ManagerCommand::Expire { part, offer } => {
                let key = (datacenter, part.job);
                let is_meant = |one: &Accepted| !one.is_bound && one.offer == *offer;
                if self.plans.get(&key).is_some_and(is_meant) {
                    self.plans.remove(&key);
                }
            }
            ManagerCommand::Schedule { part, by: None, workflows } => {
                self.alone.extend(workflows.iter().map(|(ix, _)| (datacenter, part.job, *ix)));
            }
            _ => {}
        }
    }

    fn on_ended(&mut self, view: &View<'_>, key: Portion, result: &WorkflowResult) -> Judgement {
        let Some(Accepted { plan, .. }) = self.plans.get(&(key.0, key.1)) else {
            return broken(Self::INV, format!("{key:?} is not of an accepted plan"));
        };
        let is_whole = plan.datacenters.count() == 1;
        let has_failed = match result.status {
            WorkflowStatus::Failed => true,
            WorkflowStatus::Completed if is_fruitless(result, is_whole) => true,
            WorkflowStatus::Completed if is_whole => {
                is_unfinished(plan, result)
                    || is_broken_setup(plan, result)
                    || threshold::broken(plan, WorkflowTotals::of_result(result)).is_some()
            }
            _ => false,
        };
        let status = result.status;
        let kept = (!is_whole).then(|| result.clone());
        self.ended.insert(key, End { status, has_failed, result: kept });
        let when = plan.workflows.get(usize::from(key.2.get())).map(|planned| planned.when);
        let is_left_out = !self.started.contains(&key)
            && matches!(result.status, WorkflowStatus::Cancelled | WorkflowStatus::Skipped);
        if when == Some(When::Always) {
            view.judge(1);
            let may_clean = !plan.cleanup_timeout.is_zero();
            if is_left_out && may_clean && !self.halts.excuses(key) {
                return broken(Self::INV, format!("{key:?} is always to run, and did not"));
            }
        }
        Ok(())
    }

    /// How a workflow ended over all datacenters that its job waited for then; `None` if it goes on
    /// in one.
    fn end_of_all(&self, (job, ix): (JobId, WorkflowIx), plan: &Plan, then: u64) -> Option<End> {
        let is_missing = |part| self.missing.get(part).is_some_and(|since| *since <= then);
        // A part that was offered elsewhere since is not waited for where it was before.
        let accepted = || self.plans.iter().filter(|((_, of), _)| *of == job);
        let is_newest = |known: &Accepted| {
            !accepted().any(|(_, other)| other.part == known.part && other.offer > known.offer)
        };
        let awaited = accepted().filter(|(_, one)| is_newest(one) && !is_missing(&one.part));
        let mut sum: Option<End> = None;
        for ((datacenter, _), _) in awaited {
            let end = self.ended.get(&(*datacenter, job, ix))?;
            let Some(sum) = &mut sum else {
                sum = Some(end.clone());
                continue;
            };
            // It ended as where it ended worst.
            if sum.status == WorkflowStatus::Completed || end.status == WorkflowStatus::Failed {
                sum.status = end.status;
            }
            if let Some((all, one)) = sum.result.as_mut().zip(end.result.as_ref()) {
                let lived = all.lived().and(one.lived());
                (all.start, all.ran) = (lived.from, lived.span());
                all.totals.merge(&one.totals);
            }
        }
        let mut sum = sum?;
        let result = sum.result.as_ref()?;
        sum.has_failed = match sum.status {
            WorkflowStatus::Failed => true,
            WorkflowStatus::Completed => {
                let is_broken = || threshold::broken(plan, WorkflowTotals::of_result(result));
                is_fruitless(result, true)
                    || is_unfinished(plan, result)
                    || is_broken_setup(plan, result)
                    || is_broken().is_some()
            }
            _ => false,
        };
        Some(sum)
    }

    /// Whether a workflow had failed, or was skipped because one before it had.
    fn fell_short(&self, key: Portion, plan: &Plan, then: u64) -> bool {
        let all = self.end_of_all((key.1, key.2), plan, then);
        let is_whole = plan.datacenters.count() == 1;
        let end = if is_whole { self.ended.get(&key) } else { all.as_ref() };
        let planned = plan.workflows.get(usize::from(key.2.get()));
        let Some((end, planned)) = end.zip(planned) else { return false };
        let is_left_out = end.status == WorkflowStatus::Skipped && planned.when == When::Ok;
        let mut before = planned.after.iter();
        end.has_failed
            || is_left_out && before.any(|ix| self.fell_short((key.0, key.1, *ix), plan, then))
    }

    fn on_started(&mut self, view: &View<'_>, key: Portion) -> Judgement {
        let plan = self.plans.get(&(key.0, key.1)).map(|known| &known.plan);
        let workflow = plan.and_then(|p| Some((p, p.workflows.get(usize::from(key.2.get()))?)));
        let Some((plan, workflow)) = workflow else {
            return broken(Self::INV, format!("{key:?} is not of an accepted plan"));
        };
        let mut before = workflow.after.to_vec();
        while let Some(ix) = before.pop() {
            if !self.ended.contains_key(&(key.0, key.1, ix)) {
                return broken(Self::INV, format!("{key:?} began, and {ix:?} before it goes on"));
            }
            before.extend(plan.workflows[usize::from(ix.get())].after.iter());
        }
        // A datacenter that was silent is not waited for, and decides by itself.
        let is_whole = plan.datacenters.count() == 1;
        let decided = self.decided.get(&(key.1, key.2)).copied().unwrap_or(view.now);
        let is_settled = decided > view.settled() && !self.alone.contains(&key);
        let mut failed = workflow.after.is_empty() || !(is_whole || is_settled);
        for dependency in &workflow.after {
            view.judge(1);
            let here = self.ended.get(&(key.0, key.1, *dependency));
            let all = self.end_of_all((key.1, *dependency), plan, decided);
            let end = if is_whole || !is_settled { here } else { all.as_ref() };
            let is_good = |end: &End| end.status == WorkflowStatus::Completed && !end.has_failed;
            let held = match workflow.when {
                When::Ok if is_whole || is_settled => end.is_some_and(is_good),
                When::Ok | When::Always | When::Failed => end.is_some(),
            };
            if !held {
                return broken(Self::INV, format!("{key:?} began, {dependency:?} was {end:?}"));
            }
            failed |= self.fell_short((key.0, key.1, *dependency), plan, decided);
        }
        if workflow.when == When::Failed && !failed {
            return broken(Self::INV, format!("{key:?} began and nothing had failed"));
        }
        Ok(())
    }
}

/// Whether nothing that was sent went well, or nothing of a step where its `is_whole` is known.
fn is_fruitless(result: &WorkflowResult, is_whole: bool) -> bool {
    let steps = result.totals.steps.iter().filter(|step| step.requests + step.interrupted > 0);
    let good: Vec<bool> = steps.map(|step| step.requests > step.failed).collect();
    let dead = good.iter().filter(|good| !**good).count();
    dead > 0 && (is_whole || dead == good.len())
}

/// Whether a request failed of what prepares the load: nothing may rest on half of that.
fn is_broken_setup(plan: &Plan, result: &WorkflowResult) -> bool {
    let workflow = plan.workflows.get(usize::from(result.workflow.get()));
    let prepares = workflow.is_some_and(|one| one.repeats && one.when != When::Always);
    prepares && result.totals.steps.iter().any(|step| step.failed > 0)
}

/// Whether a number of iterations was asked for and fewer were done.
fn is_unfinished(plan: &Plan, result: &WorkflowResult) -> bool {
    let workflow = plan.workflows.get(usize::from(result.workflow.get()));
    let wanted = workflow.map_or(0, |workflow| match workflow.executor {
        Executor::PerVuIterations(PerVuIterations { vus, iterations, .. }) => {
            iterations * u64::from(vus)
        }
        Executor::SharedIterations(SharedIterations { iterations, .. }) => iterations,
        _ => 0,
    });
    result.totals.iterations + result.totals.warm_up.iterations < wanted
}
