//! thresholds-true: what a client is told of its thresholds is what engines measured. The
//! comparison is made here, by plain arithmetic, not by the core's. What is said of
//! stretches of time is compared with the gate's windows, which are true (windows-sum).
//!
//! Watches results as clients got them. Holds nothing. Speaks at the end.

use hyperscale_core::gate::Archive;
use hyperscale_core::ids::{JobId, WorkflowIx};
use hyperscale_core::invariant::Inv;
use hyperscale_core::plan::{Comparison, Family, Metric, Plan, Threshold, Workflow};
use hyperscale_core::report::{JobResult, LossKind, PartOutcome, ThresholdOutcome};
use hyperscale_core::stats::{Totals, Window};

use super::{Judgement, Oracle, View, broken};

#[derive(Debug, Default)]
pub(super) struct ThresholdsTrue;

/// What the runs of a job measured, in all.
#[derive(Debug, Default)]
pub(super) struct Sums {
    requests: u64,
    failed: u64,
    iterations: u64,
    dropped: u64,
}

impl Oracle for ThresholdsTrue {
    const INV: Inv = Inv::ThresholdsTrue;

    fn on_over(&mut self, view: &View<'_>) -> Judgement {
        for sim_client in view.sim_clients {
            let Some(result) = sim_client.result.as_ref().filter(|result| is_whole(result)) else {
                continue;
            };
            let plan = &sim_client.spec.plan;
            let thresholds = &plan.thresholds;
            if thresholds.len() != result.thresholds.len() {
                let what = format!("{:?} lacks the outcome of a threshold", result.job);
                return broken(Self::INV, what);
            }
            for (threshold, outcome) in thresholds.iter().zip(result.thresholds.iter()) {
                let measured = measured(view, result.job, plan, threshold.family);
                if measured.requests == 0 {
                    continue;
                }
                // What ended the job has failed, whatever its clean-up measured.
                let named = format!("{}: {}", outcome.metric, outcome.text);
                let has_aborted = threshold.abort_on_fail && result.reason == named;
                if let Some(over) = threshold.over {
                    let over = over.as_secs() as u32;
                    if sim_client.spec.plan.workflows.len() > 1 {
                        continue;
                    }
                    let whole = measured.holds(threshold);
                    self.steadily(view, result.job, (threshold, over, whole), outcome)?;
                    continue;
                }
                let Some(holds) = measured.holds(threshold) else { continue };
                let holds = holds && !has_aborted;
                view.judge(1);
                if outcome.ok != Some(holds) {
                    let what = format!("{:?}: {outcome:?}, but {measured:?}", result.job);
                    return broken(Self::INV, what);
                }
            }
        }
        Ok(())
    }
}

/// Whether everything that was measured is in a result.
fn is_whole(result: &JobResult) -> bool {
    let mut losses = result.result.workflows.iter().flat_map(|workflow| &workflow.losses);
    losses.all(|loss| loss.kind == LossKind::Parked)
        && result.parts.iter().all(|part| part.outcome != PartOutcome::Missing)
}

/// What the runs of a job did, and their requests that speak so.
fn measured(view: &View<'_>, job: JobId, plan: &Plan, family: Family) -> Sums {
    let speaks = |ix: WorkflowIx| {
        let workflow = plan.workflows.get(usize::from(ix.get()));
        let mut requests = workflow.into_iter().flat_map(Workflow::requests);
        requests.any(|request| request.talk.family() == family)
    };
    let mut sum = Sums::default();
    for run in view.truth.runs.iter().filter(|run| run.run.shard.job == job) {
        let Some(end) = run.end else { continue };
        if speaks(run.run.shard.workflow) {
            sum.requests += end.requests;
            sum.failed += end.failed;
        }
        sum.iterations += end.iterations;
        sum.dropped += end.dropped;
    }
    sum
}

impl ThresholdsTrue {
    /// Compares what is said of a threshold over stretches of time with the windows of the gate
    /// that ended the job, where that has one workflow.
    fn steadily(
        &self,
        view: &View<'_>,
        job: JobId,
        (threshold, over, whole): (&Threshold, u32, Option<bool>),
        outcome: &ThresholdOutcome,
    ) -> Judgement {
        let first = WorkflowIx::new(0);
        let archive = view.case.layout.gates().find_map(|host| {
            let file = view.gate(host)?.ledger().archive(job)?;
            Archive::read(view.hosts.shelves.read(host, file.hash)?).ok()
        });
        let Some(archive) = archive else { return Ok(()) };
        let windows: Vec<&Window> = archive.windows(first).collect();
        let fails = |end: usize| {
            let until = windows[end].until;
            let inside = || windows[..=end].iter().filter(|one| one.until + over > until);
            let is_rough = |one: &Window| {
                // The last one has what was left, and ends with the load.
                let most = if end + 1 == windows.len() { 3 } else { 2 };
                one.from + over < until && one.until - one.from > most
            };
            if inside().any(|one| is_rough(one)) {
                return None;
            }
            let mut sums = Sums::default();
            for window in inside() {
                sums.requests += window.totals.steps.iter().map(|step| step.requests).sum::<u64>();
                sums.failed += window.totals.steps.iter().map(|step| step.failed).sum::<u64>();
            }
            let is_whole = until >= over && sums.requests > 0;
            sums.holds(threshold).filter(|_| is_whole).map(|holds| !holds)
        };
        let judged: Vec<bool> = (0..windows.len()).filter_map(fails).collect();
        // What closes with the job is judged no more.
        let sure = judged.iter().rev().skip(2).any(|fails| *fails);
        let may = judged.iter().any(|fails| *fails);
        view.judge(u64::from(may));
        let is_right = match outcome.ok {
            _ if judged.len() < 3 => true,
            Some(true) => !sure,
            // Where no stretch was known in time, the whole is judged.
            Some(false) => may || whole == Some(false),
            // Somewhere seconds are not told apart.
            None => windows.iter().any(|one| one.until - one.from > 2 || !one.is_complete()),
        };
        if is_right {
            Ok(())
        } else {
            broken(Self::INV, format!("{job:?}: {outcome:?}, {judged:?}"))
        }
    }
}

impl Sums {
    /// Adds what a workflow measured, and its requests that speak so.
    pub(super) fn add(&mut self, planned: &Workflow, totals: &Totals, family: Family) {
        let steps = planned.requests().zip(&totals.steps);
        for (_, step) in steps.filter(|(request, _)| request.talk.family() == family) {
            self.requests += step.requests;
            self.failed += step.failed;
        }
        self.iterations += totals.iterations;
        self.dropped += totals.dropped;
    }

    /// Whether a threshold holds; `None` for what no plan here asks.
    fn holds(&self, threshold: &Threshold) -> Option<bool> {
        self.compare(threshold).filter(|_| threshold.workflow.is_none())
    }

    /// The same where these are the sums of what it is about; `None` also without requests.
    pub(super) fn compare(&self, threshold: &Threshold) -> Option<bool> {
        if self.requests == 0 {
            return None;
        }
        let (part, all) = match threshold.metric {
            Metric::HttpReqs => (self.requests, 1),
            Metric::Iterations => (self.iterations, 1),
            Metric::DroppedIterations => (self.dropped, 1),
            Metric::HttpReqFailed => (self.failed, self.requests),
            _ => return None,
        };
        let found = u128::from(part) * 1_000_000;
        let bound = u128::from(threshold.bound_micro) * u128::from(all);
        Some(match threshold.op {
            Comparison::Less => found < bound,
            Comparison::LessOrEqual => found <= bound,
            Comparison::Greater => found > bound,
            Comparison::GreaterOrEqual => found >= bound,
            Comparison::Equal => found == bound,
            Comparison::NotEqual => found != bound,
        })
    }
}
