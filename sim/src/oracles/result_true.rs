//! result-true: the result of a job is what its parts came to, and every client gets that one. It
//! is computed here once more: totals bucket by bucket, losses one by one, coverage, statuses,
//! thresholds; and held against what engines issued in all datacenters, missing ones among them.
//!
//! Watches the gates' log. Holds the fold of it, and every result. Speaks when a job ends, and at
//! the end.

use std::collections::BTreeMap;

use hyperscale_core::gate::models::Job;
use hyperscale_core::gate::{Applied, GateCommand, GateLedger};
use hyperscale_core::ids::JobId;
use hyperscale_core::invariant::Inv;
use hyperscale_core::plan::Plan;
use hyperscale_core::report::{JobResult, JobStatus, LossKind, WorkflowResult, WorkflowStatus};

use super::sums::merged;
use super::thresholds_true::Sums;
use super::{GateEntry, Judgement, Oracle, View, broken};

#[derive(Debug, Default)]
pub(super) struct ResultTrue {
    ledger: GateLedger,
    results: BTreeMap<JobId, Box<JobResult>>,
}

impl Oracle for ResultTrue {
    const INV: Inv = Inv::ResultTrue;

    fn on_gate_entry(&mut self, view: &View<'_>, entry: GateEntry<'_>) -> Judgement {
        // Its end takes the plan and the parts' results from a job.
        let before = match entry.command {
            GateCommand::EndJob { job, .. } => self.ledger.job(*job).cloned(),
            _ => None,
        };
        let outcome = self.ledger.apply(entry.chosen.index, entry.command);
        let (Applied::JobEnded(id), Some(job)) = (outcome, before) else { return Ok(()) };
        let Some((result, plan)) =
            self.ledger.job(id).and_then(Job::result).zip(job.plan.as_deref())
        else {
            return broken(Self::INV, format!("{id} has no result"));
        };
        view.judge(1);
        let mut workflows = result.result.workflows.iter();
        let wrong = workflows.find_map(|told| {
            let what = sum_differs(&job, told).or_else(|| load_differs(view, id, told))?;
            Some(format!("{:?}: {what}", told.workflow))
        });
        let wrong = wrong
            .or_else(|| status_differs(&job, plan, &result))
            .or_else(|| thresholds_differ(plan, &result));
        self.results.insert(id, result);
        wrong.map_or(Ok(()), |what| broken(Self::INV, format!("{id}: {what}")))
    }

    fn on_over(&mut self, view: &View<'_>) -> Judgement {
        let mut told = view.sim_clients.iter().filter_map(|client| client.result.as_ref());
        match told.find(|told| self.results.get(&told.job) != Some(told)) {
            Some(told) => broken(Self::INV, format!("a client has another result of {}", told.job)),
            None => Ok(()),
        }
    }
}

/// Parts that were begun and have no result.
fn missing(job: &Job) -> usize {
    job.parts.iter().filter(|part| part.begun.is_some() && part.result.is_none()).count()
}

fn sum_differs(job: &Job, told: &WorkflowResult) -> Option<String> {
    let results = job.parts.iter().filter_map(|part| part.result.as_ref());
    let parts =
        results.flat_map(|part| &part.workflows).filter(|one| one.workflow == told.workflow);
    let losses: Vec<_> = parts.clone().flat_map(|one| &one.losses).collect();
    if told.losses.len() != losses.len() + missing(job)
        || losses.iter().any(|loss| !told.losses.contains(loss))
    {
        return Some(format!("parts declare {losses:?}, the job {:?}", told.losses));
    }
    let covered: u64 = parts.clone().map(|one| one.covered_ms).sum();
    let planned: u64 = parts.clone().map(|one| one.planned_ms).sum();
    // What a missing part was to do is planned too.
    if told.covered_ms != covered || told.planned_ms.cmp(&planned) != missing(job).cmp(&0) {
        return Some(format!(
            "parts cover {covered} of {planned} ms, the job {} of {}",
            told.covered_ms, told.planned_ms
        ));
    }
    let is_completed = |one: &WorkflowResult| one.status == WorkflowStatus::Completed;
    if is_completed(told) && parts.clone().filter(|one| is_completed(one)).count() < job.parts.len()
    {
        return Some("it has not completed everywhere".to_owned());
    }
    merged(parts.map(|one| &*one.totals)).differs(&merged([&*told.totals]), 0)
}

fn load_differs(view: &View<'_>, job: JobId, told: &WorkflowResult) -> Option<String> {
    let runs = view.truth.runs_of(job, told.workflow);
    let (issued, again) = runs.fold((0, 0), |(all, again), run| {
        (all + run.issued, again + run.issued * u64::from(run.may_repeat))
    });
    let counted = told.totals.iterations + told.totals.warm_up.iterations + told.totals.interrupted;
    let unreported = told.losses.iter().filter(|loss| loss.kind == LossKind::Unreported);
    let most = unreported.map(|loss| loss.items).fold(counted, u64::saturating_add);
    // A missing part declares its share once, however often it began its `setup`.
    let is_wrong = counted > issued || issued - again > most && !view.may_lack(job, told.workflow);
    is_wrong.then(|| format!("{issued} issued, {counted} counted, {most} with what is declared"))
}

fn status_differs(job: &Job, plan: &Plan, told: &JobResult) -> Option<String> {
    let is_fine = |one: &WorkflowResult| {
        matches!(one.status, WorkflowStatus::Completed | WorkflowStatus::Skipped)
    };
    let workflows = &told.result.workflows;
    let is_fine = job.cancel.is_none() && missing(job) == 0 && workflows.iter().all(is_fine);
    let is_wrong = match told.status {
        JobStatus::Completed => !is_fine,
        JobStatus::Cancelled => job.cancel.is_none(),
        JobStatus::Failed => told.reason.is_empty(),
        _ => is_fine || told.reason.is_empty(),
    };
    let is_whole =
        workflows.len() == plan.workflows.len() && told.thresholds.len() == plan.thresholds.len();
    (is_wrong || !is_whole)
        .then(|| format!("{:?} ({}) is not what its parts say", told.status, told.reason))
}

/// Those over the whole run, by the totals of the result, whatever was lost.
fn thresholds_differ(plan: &Plan, told: &JobResult) -> Option<String> {
    plan.thresholds.iter().zip(&told.thresholds).find_map(|(threshold, outcome)| {
        let mut sums = Sums::default();
        for (planned, of) in plan.workflows.iter().zip(&told.result.workflows) {
            if threshold.workflow.is_none_or(|ix| ix == of.workflow) {
                sums.add(planned, &of.totals, threshold.family);
            }
        }
        let has_aborted = told.reason == format!("{}: {}", outcome.metric, outcome.text);
        let holds = sums.compare(threshold).filter(|_| threshold.over.is_none())? && !has_aborted;
        (outcome.ok != Some(holds)).then(|| format!("{outcome:?}, but {sums:?}"))
    })
}
