//! model-agrees: what a client holds in the end is what a model says that knows its plan, what it
//! asked for and what the target saw, and nothing of logs, leases or messages.
//!
//! Watches nothing, holds nothing. Speaks at the end. A job that came once the cluster was at rest
//! has one right result, whatever the cluster went through before.

use hyperscale_core::invariant::Inv;
use hyperscale_core::plan::{Executor, Workflow};
use hyperscale_core::report::{JobResult, JobStatus, WorkflowResult, WorkflowStatus};

use super::plan_ceiling::area_below;
use super::{Judgement, Oracle, View, broken};
use crate::jobs::RESTED;
use crate::truth::WorkflowTruth;

#[derive(Debug, Default)]
pub(super) struct ModelAgrees;

impl Oracle for ModelAgrees {
    const INV: Inv = Inv::ModelAgrees;
    const RESTS_ON_CLOCKS: bool = true;

    fn on_over(&mut self, view: &View<'_>) -> Judgement {
        for client in view.sim_clients {
            let Some(result) = &client.result else { continue };
            view.judge(1);
            let mut workflows = client.spec.plan.workflows.iter().zip(&result.result.workflows);
            let wrong = workflows.find_map(|(planned, told)| {
                let seen = view.truth.workflow(result.job, told.workflow);
                let what = differs(planned, seen, told)
                    .filter(|_| !view.may_lack(result.job, told.workflow))?;
                Some(format!("{}: {what}", told.workflow))
            });
            let is_rested = client.spec.key == RESTED;
            if let Some(what) = wrong.or_else(|| is_rested.then(|| harm(view, result))?) {
                return broken(Self::INV, format!("{}: {what}", result.job));
            }
        }
        Ok(())
    }
}

/// A workflow that declares no loss tells every iteration and request that the target saw; one that
/// has completed, too, did or dropped what its plan says.
fn differs(
    planned: &Workflow,
    seen: Option<&WorkflowTruth>,
    told: &WorkflowResult,
) -> Option<String> {
    let (totals, seen) = (&told.totals, seen.map_or((0, 0), |seen| (seen.issued, seen.requests)));
    let begun = totals.iterations + totals.interrupted + totals.warm_up.iterations;
    let sent: u64 = totals.steps.iter().map(|step| step.requests + step.interrupted).sum();
    let counted = (begun, sent + totals.warm_up.requests);
    let is_whole = told.losses.is_empty();
    if counted.0 > seen.0 || counted.1 > seen.1 || is_whole && counted != seen {
        return Some(format!("iterations and requests: {counted:?} told, {seen:?} seen"));
    }
    let wanted = match &planned.executor {
        Executor::PerVuIterations(of) => (of.iterations * u64::from(of.vus)) as f64,
        Executor::SharedIterations(of) => of.iterations as f64,
        open if open.is_open_loop() => area_below(open, u64::MAX),
        _ => return None,
    };
    let (dropped, is_done) = (totals.dropped, told.status == WorkflowStatus::Completed);
    // An area need be no whole number of arrivals.
    let is_off = ((begun + dropped) as f64 - wanted).abs() >= 1.0;
    (is_whole && is_done && is_off)
        .then(|| format!("{begun} begun and {dropped} dropped of {wanted}"))
}

/// What is wrong with the result of a job that nothing disturbed.
fn harm(view: &View<'_>, result: &JobResult) -> Option<String> {
    let is_refused = view.truth.refused.iter().any(|(shard, ..)| shard.job == result.job);
    let told = result.result.workflows.first().filter(|_| !is_refused)?;
    let is_whole = told.losses.is_empty() && told.covered_ms == told.planned_ms;
    let (status, reason, losses) = (result.status, &result.reason, &told.losses);
    (status != JobStatus::Completed || !is_whole)
        .then(|| format!("at rest it is {status:?} ({reason}), {losses:?}"))
}
