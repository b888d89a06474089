//! What is told about a job: its view and its result. Pure.

use std::collections::BTreeMap;
use std::time::Duration;

use super::merge::merged;
use super::models::{CancelCause, Job};
use crate::api::{JobSummary, JobView, WindowView};
use crate::bounded::BoundedVec;
use crate::ids::{JobId, PartIx, WorkflowIx};
use crate::limits::{THRESHOLDS_MAX, TOTALS_CELLS_MAX, WORKFLOWS_MAX};
use crate::plan::threshold::{JobTotalsView, WorkflowTotals, evaluate};
use crate::plan::{Plan, PlanTime, UNANSWERED, Workflow, failure, is_unanswered};
use crate::report::{
    JobResult, PartResult, ThresholdOutcome, WorkflowNames, WorkflowResult, WorkflowStatus,
    WorkflowView, clipped,
};
use crate::stats::{Lived, fit};

/// One line about a job.
pub(super) fn summary(id: JobId, job: &Job) -> JobSummary {
    let (name, status, times) = (job.name.clone(), job.status, job.times);
    JobSummary {
        job: id,
        name,
        status,
        degraded: job.kept.as_ref().is_some_and(|kept| kept.is_degraded),
        thresholds_failed: job.kept.as_ref().is_some_and(|kept| kept.has_failed_threshold),
        position: None,
        times,
        tenant: job.tenant.clone(),
    }
}

/// A job as a client sees it: with its result's figures once it has ended, else with the newest
/// live ones.
pub(super) fn view(
    id: JobId,
    job: &Job,
    live: &[WorkflowView],
    windows: Vec<WindowView>,
) -> JobView {
    if let Some(result) = &job.result() {
        return JobView { reason: reason(job), windows, times: job.times, ..ended(result) };
    }
    let plan = job.plan.as_deref();
    let workflows = || plan.into_iter().flat_map(|plan| &plan.workflows);
    let steps =
        |of: &Workflow| of.requests().map(|step| (step.name.clone(), step.talk.family())).collect();
    let judged = |plan| evaluate(plan, &JobTotalsView::of_views(live));
    JobView {
        job: id,
        name: job.name.clone(),
        status: job.status,
        reason: reason(job),
        workflow_names: workflows().map(|workflow| workflow.name.clone()).collect(),
        steps: workflows().map(steps).collect(),
        thresholds: plan.map(judged).unwrap_or_default(),
        ends: plan.map(|plan| expected_end(plan, live)).unwrap_or_default(),
        workflows: live.to_vec(),
        position: None,
        windows,
        times: job.times,
    }
}

/// A job that has ended as a client sees it.
pub(super) fn ended(result: &JobResult) -> JobView {
    let steps =
        |of: &WorkflowNames| of.steps.iter().cloned().zip(of.families.iter().copied()).collect();
    JobView {
        job: result.job,
        name: result.name.clone(),
        status: result.status,
        reason: result.reason.clone(),
        workflow_names: result.names.iter().map(|names| names.name.clone()).collect(),
        steps: result.names.iter().map(steps).collect(),
        thresholds: result.thresholds.to_vec(),
        ends: result.ran,
        workflows: result.result.workflows.iter().map(final_view).collect(),
        position: None,
        windows: Vec::new(),
        times: result.times,
    }
}

/// What a count ends is expected to go on as fast as it has so far.
fn expected_end(plan: &Plan, live: &[WorkflowView]) -> Duration {
    let takes = (0..).map(WorkflowIx::new).zip(&plan.workflows).map(|(ix, workflow)| {
        let view = live.iter().find(|view| view.workflow == ix);
        let ran = view.map_or(Duration::ZERO, |view| view.plan_time.elapsed());
        let by_speed = view.zip(workflow.items_most()).and_then(|(view, items)| {
            let done = view.totals.iterations.saturating_add(view.totals.warm_up.iterations);
            u64::from(view.second).saturating_mul(items).checked_div(done).map(Duration::from_secs)
        });
        let by_speed = by_speed.map(|takes| takes.min(workflow.executor.planned_duration()));
        let goes_on = view.is_none_or(|view| !view.status.is_terminal());
        let expected = workflow.planned_span().or(by_speed).filter(|_| goes_on);
        let is_unknown = goes_on && !ran.is_zero() && expected.is_none();
        (!is_unknown).then(|| (workflow.name.as_str(), expected.unwrap_or_default().max(ran)))
    });
    let Some(takes) = takes.collect::<Option<BTreeMap<_, _>>>() else { return Duration::ZERO };
    let ends = plan.ends(|of| takes.get(of.name.as_str()).copied().unwrap_or_default());
    ends.into_iter().max().unwrap_or_default()
}

fn reason(job: &Job) -> String {
    match (&job.reason, &job.cancel) {
        (reason, Some(cancel)) if reason.is_empty() => match &cancel.cause {
            CancelCause::Client => String::new(),
            CancelCause::Aborted { reason } | CancelCause::TimedOut { reason } => reason.clone(),
        },
        (reason, _) => reason.clone(),
    }
}

pub(super) fn final_view(result: &WorkflowResult) -> WorkflowView {
    let (plan_time, lived) = (PlanTime::at(result.ran), result.measured());
    let (shards_late, late_at) = result.late();
    WorkflowView {
        workflow: result.workflow,
        status: result.status,
        plan_time,
        vus: 0,
        shards_live: 0,
        shards: result.shards,
        second: plan_time.second(),
        totals: result.totals.clone(),
        shards_late,
        late_at,
        since: 0,
        lived,
        told_vus: None,
    }
}

/// The result of a job that has reached its terminal status and still has its plan.
pub(super) fn job_result(
    id: JobId,
    job: &Job,
    thresholds: BoundedVec<ThresholdOutcome, THRESHOLDS_MAX>,
) -> JobResult {
    let (mut result, parts) = merged(job);
    for workflow in &mut result.workflows {
        let is_dead = is_unanswered([&*workflow.totals]) && workflow.is_known();
        if workflow.status == WorkflowStatus::Completed && is_dead {
            (workflow.status, workflow.reason) = (WorkflowStatus::Failed, UNANSWERED.to_owned());
        } else if let Some(plan) = job.plan.as_deref().filter(|_| workflow.reason.is_empty()) {
            let how = (workflow.status, "");
            let why = failure(plan, how, WorkflowTotals::of_result(workflow), true);
            workflow.reason = why.unwrap_or_default();
        }
    }
    let mut totals = result.workflows.iter_mut().map(|one| &mut *one.totals).collect::<Vec<_>>();
    fit(&mut totals, TOTALS_CELLS_MAX);
    let lived = result.workflows.iter().map(WorkflowResult::measured);
    JobResult {
        job: id,
        name: job.name.clone(),
        status: job.status,
        reason: job.reason.clone(),
        ran: lived.fold(Lived::default(), Lived::and).span(),
        result,
        parts,
        names: job.plan.as_deref().map(names).unwrap_or_default(),
        thresholds,
        times: job.times,
    }
}

fn names(plan: &Plan) -> BoundedVec<WorkflowNames, WORKFLOWS_MAX> {
    let all = (0..).map(WorkflowIx::new).zip(plan.workflows.iter()).map(|(place, workflow)| {
        let rows = plan.unique_rows(place).map(|(name, first)| (name.to_owned(), first));
        let checks = workflow
            .requests()
            .map(|step| step.checks.iter().map(|check| check.name.clone()).collect::<Vec<_>>());
        let checks = checks.map(|names| names.try_into().unwrap_or_default()).collect::<Vec<_>>();
        let steps = workflow.requests().map(|step| step.name.clone()).collect::<Vec<_>>();
        let groups = workflow.groups().map(str::to_owned).collect::<Vec<_>>();
        let families = workflow.requests().map(|step| step.talk.family()).collect::<Vec<_>>();
        WorkflowNames {
            families: families.try_into().unwrap_or_default(),
            name: workflow.name.clone(),
            load: clipped(&workflow.executor.to_string()),
            target: clipped(plan.base_url_of(workflow)),
            steps: steps.try_into().unwrap_or_default(),
            checks: checks.try_into().unwrap_or_default(),
            groups: groups.try_into().unwrap_or_default(),
            rows: rows.collect::<Vec<_>>().try_into().unwrap_or_default(),
        }
    });
    all.collect::<Vec<_>>().try_into().unwrap_or_default()
}

/// Whether a reported result fits the plan: all its workflows in order, or none after a cancel,
/// and losses of no other part.
pub(super) fn fits(plan: &Plan, part: PartIx, result: &PartResult) -> bool {
    let losses = result.workflows.iter().flat_map(|workflow| &workflow.losses);
    let complete = result.workflows.len() == plan.workflows.len()
        && losses.into_iter().all(|loss| loss.part == part)
        && (0..).zip(result.workflows.iter()).all(|(ix, w)| w.workflow == WorkflowIx::new(ix));
    complete || (result.cancelled && result.workflows.is_empty())
}

/// Whether live views fit the plan: its workflows, each at most once, in order.
pub(super) fn fits_live(plan: &Plan, views: &[WorkflowView]) -> bool {
    let known = |v: &WorkflowView| usize::from(v.workflow.get()) < plan.workflows.len();
    views.iter().all(known) && views.is_sorted_by(|a, b| a.workflow < b.workflow)
}
