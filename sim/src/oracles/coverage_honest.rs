//! coverage-honest: reported coverage never exceeds the time in which engines worked on a workflow
//! and were heard.
//!
//! Watches the results of parts as managers tell them. Holds nothing. Speaks at every result.

use std::collections::BTreeSet;
use std::time::Duration;

use hyperscale_core::ids::JobId;
use hyperscale_core::invariant::Inv;
use hyperscale_core::plan::Executor;
use hyperscale_core::report::WorkflowResult;
use hyperscale_core::wire::Message;

use super::{Judgement, Oracle, View, broken};
use crate::ids::{DatacenterIx, HostIx};

/// The way of an assignment, and rounding.
const SLACK_MS: u64 = 500;

#[derive(Debug, Default)]
pub(super) struct CoverageHonest;

impl Oracle for CoverageHonest {
    const INV: Inv = Inv::CoverageHonest;
    const RESTS_ON_CLOCKS: bool = true;

    fn on_sent(&mut self, view: &View<'_>, host: HostIx, msg: &Message) -> Judgement {
        view.results(host, msg).try_for_each(|(job, result)| on_result(view, job, result))
    }
}

fn on_result(
    view: &View<'_>,
    (datacenter, job): (DatacenterIx, JobId),
    result: &WorkflowResult,
) -> Judgement {
    if result.planned_ms == 0 {
        return Ok(());
    }
    view.judge(1);
    if result.covered_ms > result.planned_ms {
        return broken(
            Inv::CoverageHonest,
            format!("{} ms covered of {} planned", result.covered_ms, result.planned_ms),
        );
    }
    let Some(truth) = view.truth.workflow(job, result.workflow) else { return Ok(()) };
    let Some(started) = truth.started.get(&datacenter).copied() else { return Ok(()) };
    let drift = u64::from(view.case.lease.drift_ppm);
    // Plan time by a clock that may be fast, read by another that may be fast against it.
    let plan_ms = |span: u64| (span + span / 1_000_000 * 3 * drift) / 1_000_000 + SLACK_MS;
    let mut most = 0;
    let mut shards = BTreeSet::new();
    for run in view.truth.runs_in((datacenter, job, result.workflow)) {
        let is_first = shards.insert(run.run.shard);
        let (until, cut_ms) = match (run.end, run.cuts.last()) {
            (Some(end), _) => (end.at, u64::MAX),
            (None, Some(cut)) => (cut.at, u64::from(cut.second) * 1_000),
            (None, None) => continue,
        };
        most += match truth.executor.schedule() {
            // Its totals account for every arrival from its first on.
            Some(schedule) => {
                let due = schedule.due(run.stripe.global(run.first_item)).elapsed();
                // Before a stripe's very first arrival there was nothing to miss.
                let first = if run.first_item == 0 { Duration::ZERO } else { due };
                let until = plan_ms(until.saturating_sub(started)).min(cut_ms);
                // Few arrivals: nothing is due between its last, which it issued or counted as
                // dropped, and the next of its stripe.
                let planned = truth.executor.planned_duration();
                let due = |item| schedule.due(run.stripe.global(item)).elapsed();
                let served = run.end.map_or(Duration::ZERO, |end| due(end.next).min(planned));
                let until = until.clamp(served.as_millis() as u64, planned.as_millis() as u64);
                until.saturating_sub(first.as_millis() as u64)
            }
            // The first run of a shard answers for it from the start, another from its
            // preparation.
            None => plan_ms(until.saturating_sub(if is_first { started } else { run.prepared })),
        };
    }
    // A run that is out of work before its time covers the rest of the time: nothing was left
    // to do.
    let is_finite =
        matches!(truth.executor, Executor::PerVuIterations(_) | Executor::SharedIterations(_));
    if result.covered_ms > most && !is_finite {
        return broken(
            Inv::CoverageHonest,
            format!(
                "{job:?}/{:?}: {} ms reported as covered, at most {most} were",
                result.workflow, result.covered_ms
            ),
        );
    }
    Ok(())
}
