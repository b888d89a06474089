//! plan-ceiling: what was issued never exceeds what the plan has due, in total, at any instant, and
//! in any window of a second; nor do the requests of a job exceed its `max_rps`, or the VUs at work
//! in all datacenters the plan's.
//!
//! Watches the ground truth of every workflow. Holds nothing. Speaks at the end.

use hyperscale_core::ids::JobId;
use hyperscale_core::invariant::Inv;
use hyperscale_core::plan::{ConstantArrivalRate, Executor, RampingArrivalRate, Rate};

use super::{Judgement, Oracle, View, broken};
use crate::truth::{BUCKET_NS, WorkflowTruth};

#[derive(Debug, Default)]
pub(super) struct PlanCeiling;

impl Oracle for PlanCeiling {
    const INV: Inv = Inv::PlanCeiling;
    const RESTS_ON_CLOCKS: bool = true;

    fn on_over(&mut self, view: &View<'_>) -> Judgement {
        for workflow in view.truth.workflows.iter().filter(|workflow| workflow.issued > 0) {
            view.judge(1);
            // What repeats is begun anew by each run after a lost one.
            let runs = view.truth.runs_of(workflow.job, workflow.workflow);
            let again = runs.filter(|run| run.may_repeat).count() as u64;
            let planned = workflow.executor.planned_items().or(workflow.rows);
            let planned = planned.map(|planned| planned * (1 + again));
            if let Some(planned) = planned
                && workflow.issued > planned
            {
                let what = format!("{} of {planned} planned items issued", workflow.issued);
                return broken(Self::INV, what);
            }
            live_vus(view, workflow)?;
            if let Some(peak) = workflow.executor.peak_rate() {
                self.arrivals(view, workflow, peak)?;
            }
        }
        if let Some(run) =
            view.truth.runs.iter().find(|run| run.shape.lag > view.case.manager.late_max)
        {
            return broken(Self::INV, format!("{:?} caught up after {:?}", run.run, run.shape.lag));
        }
        for (job, sent) in &view.truth.capped {
            let mut of_job =
                view.sim_clients.iter().filter(|sim_client| sim_client.job == Some(*job));
            if let Some(cap) = of_job.find_map(|sim_client| sim_client.spec.plan.max_rps) {
                self.requests(view, *job, (cap, sent))?;
            }
        }
        Ok(())
    }
}

impl PlanCeiling {
    /// No second has more requests of a job than its `max_rps`, and one for each run, whose turns
    /// lie anywhere in it.
    fn requests(&mut self, view: &View<'_>, job: JobId, (cap, sent): (u64, &[u32])) -> Judgement {
        let runs = view.truth.runs.iter().filter(|run| run.run.shard.job == job);
        let spans: Vec<(u64, u64)> = runs.filter_map(|run| run.issued_span).collect();
        let by_clock = cap + cap * 2 * u64::from(view.case.lease.drift_ppm) / 1_000_000;
        for (from, second) in (0u64..).zip(sent.windows(10)) {
            let found: u64 = second.iter().copied().map(u64::from).sum();
            let (from, until) = (from * BUCKET_NS, (from + 10) * BUCKET_NS);
            let at_work = spans.iter().filter(|(first, last)| *first < until && *last >= from);
            let most = by_clock + at_work.count() as u64;
            view.judge(u64::from(found > cap / 2));
            if found > most {
                let what =
                    format!("{job} sent {found} requests from {from} ns, `max_rps` is {cap}");
                return broken(Self::INV, what);
            }
        }
        Ok(())
    }

    fn arrivals(&self, view: &View<'_>, workflow: &WorkflowTruth, peak: Rate) -> Judgement {
        let Some(started) = workflow.first_started() else {
            return broken(Self::INV, "issued before the start was committed".to_owned());
        };
        let drift = u64::from(view.case.lease.drift_ppm);
        // Plan time by a clock that may be fast, read through another that may be fast against it.
        let plan_at = |at: u64| {
            let passed = at.saturating_sub(started);
            passed + passed / 1_000_000 * 3 * drift + 50_000_000
        };
        let mut issued = 0;
        let mut window = 0;
        for (place, count) in workflow.buckets.iter().enumerate() {
            issued += u64::from(*count);
            window += u64::from(*count);
            if place >= 10 {
                window -= u64::from(workflow.buckets[place - 10]);
            }
            let end = workflow.buckets_from + (place as u64 + 1) * BUCKET_NS;
            let due = area_below(&workflow.executor, plan_at(end));
            if issued as f64 > due + 1.001 {
                return broken(
                    Self::INV,
                    format!(
                        "{:?}/{:?}: {issued} arrivals issued, {due:.1} due at {end} ns",
                        workflow.job, workflow.workflow
                    ),
                );
            }
            // Ten buckets, what may start late, and how far plan times of shards may be apart.
            let apart = (end - workflow.buckets_from.min(end)) / 1_000_000 * 4 * drift;
            let slack = view.case.manager.late_max.as_nanos() as u64 + apart + 200_000_000;
            let span = u128::from(10 * BUCKET_NS + slack);
            let most = (span * u128::from(peak.count) / peak.unit.as_nanos()) as u64 + 65;
            if window > most {
                return broken(
                    Self::INV,
                    format!("{window} arrivals in one second, at most {most}: caught up"),
                );
            }
        }
        Ok(())
    }
}

/// Runs that had something open at one instant never had more VUs at work, each at its busiest,
/// than the plan has. A simulated VU has one request open at most.
fn live_vus(view: &View<'_>, workflow: &WorkflowTruth) -> Judgement {
    let runs = view.truth.runs_of(workflow.job, workflow.workflow);
    let spans: Vec<_> = runs.filter_map(|run| Some((run.issued_span?, run.shape.peak))).collect();
    let (job, ix, planned) = (workflow.job, workflow.workflow, workflow.executor.vus());
    for ((at, _), _) in &spans {
        let open = spans.iter().filter(|((from, until), _)| (from..=until).contains(&at));
        let live: u64 = open.map(|(_, peak)| peak).sum();
        if live > u64::from(planned) {
            return broken(
                Inv::PlanCeiling,
                format!("{job}/{ix}: {live} of {planned} VUs from {at} ns"),
            );
        }
    }
    Ok(())
}

/// How many arrivals an open loop has until then, as the area below its rate: computed from what
/// the plan says, not by the code that issues.
pub(super) fn area_below(executor: &Executor, plan_ns: u64) -> f64 {
    let seconds = |span: std::time::Duration| span.as_secs_f64();
    let mut left = plan_ns as f64 / 1e9;
    match executor {
        Executor::ConstantArrivalRate(ConstantArrivalRate { rate, duration, .. }) => {
            left.min(seconds(*duration)) * rate.count as f64 / seconds(rate.unit)
        }
        Executor::RampingArrivalRate(RampingArrivalRate { rates, unit, .. }) => {
            let (mut rate, mut area) = (rates.start as f64, 0.0);
            for stage in &rates.stages {
                let (target, length) = (stage.target as f64, seconds(stage.duration));
                let passed = left.min(length);
                if passed > 0.0 {
                    let reached = rate + (target - rate) * passed / length;
                    area += passed * (rate + reached) / 2.0;
                }
                left -= passed;
                rate = target;
            }
            area / seconds(*unit)
        }
        Executor::ConstantVus(_)
        | Executor::RampingVus(_)
        | Executor::ExternallyControlled(_)
        | Executor::PerVuIterations(_)
        | Executor::SharedIterations(_) => f64::INFINITY,
    }
}
