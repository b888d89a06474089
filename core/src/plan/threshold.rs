//! Thresholds: what must hold of a job's merged totals.
//!
//! Comparisons are exact: an observed value is a fraction, and only what is shown is rounded.
//! Percentiles are those of the histogram, within its 0.1 %. A metric without samples has no value
//! and fails, whatever the bound; a counter of a workflow that ran has one, be it zero. A threshold
//! on workflows of which none was run is not judged.

mod expression;

use super::comparison::Comparison;
use super::kind::MetricKind;
use super::model::{Metric, Plan, Threshold, ThresholdStat, Workflow};
use super::raw::span;
use super::step::RequestStep;
use super::talk::Family;
use crate::ids::WorkflowIx;
use crate::report::{ThresholdOutcome, WorkflowResult, WorkflowView};
use crate::stats::{Histogram, Lived, Recorded, StepTotals, Totals, per_second};
pub use expression::parse;

/// The selector of a single check, which is no tag of a step.
pub(super) const CHECK: &str = "check";
/// The tag by which durations of good requests are told from those that failed, as k6 has it.
pub(super) const EXPECTED: &str = "expected_response";
/// What requests are chosen by beside tags of the plan.
pub(super) const SELECTORS: [&str; 9] =
    ["workflow", "scenario", "step", "name", "status", "error", CHECK, GROUP, EXPECTED];
/// The tag that steps of a group have.
pub(super) const GROUP: &str = "group";

/// What thresholds look at: the merged totals of every workflow, in any order. A workflow may be
/// there more than once, and those not there have no samples.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct JobTotalsView<'a> {
    /// Of workflows that ran.
    pub workflows: Vec<WorkflowTotals<'a>>,
}

/// One workflow's totals.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct WorkflowTotals<'a> {
    /// Its place in the plan.
    pub workflow: WorkflowIx,
    /// What it measured.
    pub totals: &'a Totals,
    /// When its load ran, as far as that is in the totals.
    pub lived: Lived,
    /// Whether load of it ran, or may have.
    pub has_begun: bool,
    /// Planned shard-milliseconds; zero while coverage is not known.
    pub planned_ms: u64,
    /// Those in the totals.
    pub covered_ms: u64,
}

/// A value in millionths of the metric's unit, as a fraction; the second part is above zero.
#[derive(Clone, Copy, Debug)]
struct Observed(u128, u128);

impl<'a> JobTotalsView<'a> {
    /// Of a result.
    pub fn of_results(results: &'a [WorkflowResult]) -> Self {
        Self { workflows: results.iter().map(WorkflowTotals::of_result).collect() }
    }

    /// Of a live view, where coverage is not known.
    pub fn of_views(views: &'a [WorkflowView]) -> Self {
        Self { workflows: views.iter().map(WorkflowTotals::of_view).collect() }
    }
}

impl<'a> WorkflowTotals<'a> {
    /// Of a result.
    pub fn of_result(result: &'a WorkflowResult) -> Self {
        Self {
            workflow: result.workflow,
            totals: &result.totals,
            lived: result.measured(),
            has_begun: result.has_begun(),
            planned_ms: result.planned_ms,
            covered_ms: result.covered_ms,
        }
    }

    /// Of a live view, where coverage is not known.
    pub fn of_view(view: &'a WorkflowView) -> Self {
        Self {
            workflow: view.workflow,
            totals: &view.totals,
            lived: view.lived,
            has_begun: !view.lived.is_empty()
                || (view.status.is_terminal() && view.totals.has_iterations()),
            planned_ms: 0,
            covered_ms: 0,
        }
    }
}

/// Every threshold's outcome, in the order of the plan. While a job runs, one that fails without an
/// observed value says only that nothing was measured yet.
pub fn evaluate(plan: &Plan, view: &JobTotalsView<'_>) -> Vec<ThresholdOutcome> {
    plan.thresholds.iter().map(|threshold| judge(plan, view, threshold)).collect()
}

/// The first threshold about this workflow alone that does not hold of its totals.
pub fn broken(plan: &Plan, of: WorkflowTotals<'_>) -> Option<ThresholdOutcome> {
    let view = JobTotalsView { workflows: vec![of] };
    let is_known = |metric| metric != Metric::Coverage || of.planned_ms > 0;
    let own = plan.thresholds.iter().filter(|one| one.workflow == Some(of.workflow));
    let own = own.filter(|one| is_known(one.metric) && one.over.is_none());
    own.map(|threshold| judge(plan, &view, threshold)).find(|outcome| outcome.ok == Some(false))
}

/// The outcome of one threshold.
pub fn judge(plan: &Plan, view: &JobTotalsView<'_>, threshold: &Threshold) -> ThresholdOutcome {
    let selection = Selection { plan, view, threshold };
    let observed = selection.observed();
    let holds = observed.is_some_and(|value| value.is(threshold.op, threshold.bound_micro));
    ThresholdOutcome {
        metric: key(plan, threshold),
        text: match threshold.over {
            Some(over) => format!("{} over {}", threshold.text, span::write(over)),
            None => threshold.text.clone(),
        },
        ok: selection.workflows().any(|of| of.has_begun).then_some(holds),
        observed_micro: observed.map(Observed::rounded),
    }
}

/// The key under which a plan file holds the threshold, in its plainest spelling.
pub(super) fn key(plan: &Plan, threshold: &Threshold) -> String {
    let workflow = threshold.workflow.and_then(|ix| plan.workflows.get(usize::from(ix.get())));
    let workflow = workflow.map(|workflow| format!("workflow:{}", workflow.name));
    let step = threshold.step.as_ref().map(|step| format!("step:{step}"));
    let part = threshold.metric.part().map(|part| part.to_string());
    let tags = threshold.tags.iter().map(|(name, value)| format!("{name}:{value}"));
    let selectors: Vec<_> = workflow.into_iter().chain(step).chain(part).chain(tags).collect();
    let name = threshold.family.named(threshold.metric.name());
    let name = threshold.own.as_deref().unwrap_or(&name);
    if selectors.is_empty() { name.into() } else { format!("{name}{{{}}}", selectors.join(",")) }
}

/// The samples of one threshold.
struct Selection<'a> {
    plan: &'a Plan,
    view: &'a JobTotalsView<'a>,
    threshold: &'a Threshold,
}

impl<'a> Selection<'a> {
    fn observed(&self) -> Option<Observed> {
        let metric = self.threshold.metric;
        if !metric.has(self.threshold.stat) {
            return None;
        }
        if self.threshold.step.is_some() && !metric.is_per_step() {
            return None;
        }
        match metric {
            Metric::HttpReqs => self.counter(self.step_sum(StepTotals::tried)),
            Metric::DataSent => self.counter(self.step_sum(|step| step.sent)),
            Metric::DataReceived => self.counter(self.step_sum(|step| step.received)),
            Metric::Iterations => self.counter(self.sum(|of| of.totals.iterations)),
            Metric::DroppedIterations => self.counter(self.sum(|of| of.totals.dropped)),
            Metric::HttpReqFailed => {
                share(self.step_sum(|step| step.failed), self.step_sum(|step| step.requests))
            }
            Metric::HttpReqsOf(part) => self.counter(self.step_sum(|step| part.count(step))),
            Metric::HttpReqsInterrupted => self.counter(self.step_sum(|step| step.interrupted)),
            Metric::IterationsInterrupted => self.counter(self.sum(|of| of.totals.interrupted)),
            Metric::ChecksTotal => {
                self.counter(self.checks(false).saturating_add(self.checks(true)))
            }
            Metric::Checks | Metric::ChecksSucceeded => self.share_of_checks(true),
            Metric::ChecksFailed => self.share_of_checks(false),
            Metric::Coverage => share(self.sum(|of| of.covered_ms), self.sum(|of| of.planned_ms)),
            Metric::IterationDuration => {
                self.trend(self.workflows().map(|of| &of.totals.iteration_duration))
            }
            Metric::GroupDuration => self.trend(self.groups()),
            Metric::Own(kind) => self.own(kind),
            Metric::IterationStartLag => {
                self.trend(self.workflows().map(|of| &of.totals.start_lag))
            }
            Metric::HttpReqDuration => self.durations(),
            Metric::HttpReqLatency => self.trend(self.steps().map(|step| &step.latency)),
            Metric::HttpReqBlocked => self.trend(self.steps().map(|step| &step.blocked)),
            Metric::HttpReqConnecting => self.trend(self.steps().map(|step| &step.connecting)),
            Metric::HttpReqTlsHandshaking => {
                self.trend(self.steps().map(|step| &step.tls_handshaking))
            }
            Metric::HttpReqSending => self.trend(self.steps().map(|step| &step.sending)),
            Metric::HttpReqWaiting => self.trend(self.steps().map(|step| &step.waiting)),
            Metric::HttpReqReceiving => self.trend(self.steps().map(|step| &step.receiving)),
        }
    }

    fn workflows(&self) -> impl Iterator<Item = &'a WorkflowTotals<'a>> + use<'a> {
        let wanted = self.threshold.workflow;
        self.view.workflows.iter().filter(move |of| wanted.is_none_or(|ix| ix == of.workflow))
    }

    /// What the steps measured that are chosen, each with its request in the plan.
    fn steps_planned(
        &self,
    ) -> impl Iterator<Item = (&'a StepTotals, Option<&'a RequestStep>)> + use<'a> {
        let (plan, threshold) = (self.plan, self.threshold);
        let has = |request: &RequestStep, tag: &(String, String)| {
            let is = |known: &(String, String)| is_tagged((&known.0, &known.1), (&tag.0, &tag.1));
            [CHECK, EXPECTED].contains(&tag.0.as_str()) || request.tags.iter().any(is)
        };
        let is_of_family = threshold.metric.name().starts_with(Family::Http.prefix());
        let speaks = move |request: Option<&RequestStep>| {
            let family = request.map_or(Family::Http, |request| request.talk.family());
            !is_of_family || family == threshold.family
        };
        let is_chosen = move |request: Option<&RequestStep>| {
            let is_named = threshold
                .step
                .as_ref()
                .is_none_or(|step| request.is_some_and(|request| is_called(&request.name, step)));
            let is_tagged = |tag| request.is_some_and(|request| has(request, tag));
            is_named && speaks(request) && threshold.tags.iter().all(is_tagged)
        };
        self.workflows().flat_map(move |of| {
            let planned = plan.workflows.get(usize::from(of.workflow.get()));
            let requests = planned.into_iter().flat_map(Workflow::requests);
            let requests = requests.map(Some).chain(std::iter::repeat(None));
            of.totals.steps.iter().zip(requests).filter(move |(_, request)| is_chosen(*request))
        })
    }

    fn steps(&self) -> impl Iterator<Item = &'a StepTotals> + use<'a> {
        self.steps_planned().map(|(step, _)| step)
    }

    /// Of all requests, of those that were good, or of those that failed.
    fn durations(&self) -> Option<Observed> {
        let tags = &self.threshold.tags;
        match tags.iter().find(|(tag, _)| tag == EXPECTED).map(|(_, value)| value == "true") {
            None => self.trend(self.steps().map(|step| &step.duration)),
            Some(false) => self.trend(self.steps().map(|step| &step.failed_duration)),
            Some(true) => {
                let good = self.steps().map(StepTotals::good_duration).collect::<Vec<_>>();
                self.trend(good.iter())
            }
        }
    }

    /// The times of the groups that are chosen.
    fn groups(&self) -> impl Iterator<Item = &'a Histogram> + use<'a> {
        let (plan, threshold) = (self.plan, self.threshold);
        let is_chosen = move |name: &str| {
            threshold.tags.iter().all(|(tag, of)| is_tagged((GROUP, name), (tag, of)))
        };
        self.workflows().flat_map(move |of| {
            let planned = plan.workflows.get(usize::from(of.workflow.get()));
            let names = planned.into_iter().flat_map(Workflow::groups);
            let groups = of.totals.groups.iter().zip(names);
            groups.filter(move |(_, name)| is_chosen(name)).map(|(group, _)| group)
        })
    }

    /// What was recorded under the threshold's own name.
    fn own(&self, kind: MetricKind) -> Option<Observed> {
        let name = self.threshold.own.as_deref().unwrap_or_default();
        let all = self.workflows().flat_map(|of| of.totals.own.iter());
        let named = all.filter(|(known, _)| known.as_str() == name);
        let mut own = Recorded::new(kind);
        named.for_each(|(_, recorded)| own.merge(recorded));
        match kind {
            MetricKind::Trend | MetricKind::Gauge => self.values(&own),
            MetricKind::Rate => share(own.hits, own.samples),
            MetricKind::Counter => self.counted(own.sum_milli, 1_000),
        }
    }

    fn values(&self, of: &Recorded) -> Option<Observed> {
        let milli = |value: u64| Observed(u128::from(value) * 1_000, 1);
        match self.threshold.stat {
            _ if of.samples == 0 => None,
            ThresholdStat::Avg => {
                Some(Observed(u128::from(of.sum_milli) * 1_000, u128::from(of.samples)))
            }
            ThresholdStat::Min => Some(milli(of.min_milli)),
            ThresholdStat::Med => of.quantile(50_000).map(milli),
            ThresholdStat::Max => Some(milli(of.max_milli)),
            ThresholdStat::Percentile(percent) => of.quantile(percent).map(milli),
            ThresholdStat::Count => Some(Observed(u128::from(of.samples) * 1_000_000, 1)),
            ThresholdStat::Value => Some(milli(of.last.1)),
            ThresholdStat::Rate => None,
        }
    }

    /// How many checks held, or did not: all of the chosen steps, or the one that is named.
    fn checks(&self, passed: bool) -> u64 {
        let named = self.threshold.tags.iter().find(|(tag, _)| tag == CHECK);
        let Some((_, name)) = named else {
            return self.step_sum(|of| if passed { of.checks_passed } else { of.checks_failed });
        };
        let counts = self.steps_planned().flat_map(|(step, request)| {
            let checks = request.into_iter().flat_map(|request| request.checks.iter());
            step.checks.iter().zip(checks)
        });
        let counts = counts.filter(|(_, check)| check.name == *name).map(|(of, _)| of);
        let counts = counts.map(|of| if passed { of.passed } else { of.failed });
        counts.fold(0, u64::saturating_add)
    }

    fn share_of_checks(&self, passed: bool) -> Option<Observed> {
        let part = self.checks(passed);
        share(part, part.saturating_add(self.checks(!passed)))
    }

    fn sum(&self, part: impl Fn(&WorkflowTotals<'_>) -> u64) -> u64 {
        self.workflows().map(part).fold(0, u64::saturating_add)
    }

    fn step_sum(&self, part: impl Fn(&StepTotals) -> u64) -> u64 {
        self.steps().map(part).fold(0, u64::saturating_add)
    }

    fn trend(&self, parts: impl Iterator<Item = &'a Histogram>) -> Option<Observed> {
        let mut all = Histogram::default();
        parts.for_each(|part| all.merge(part));
        if all.is_empty() {
            return None;
        }
        // A microsecond is a thousand millionths of a millisecond.
        let time = |us: u64| Observed(u128::from(us) * 1_000, 1);
        match self.threshold.stat {
            ThresholdStat::Avg => {
                Some(Observed(u128::from(all.sum_us()) * 1_000, u128::from(all.count())))
            }
            ThresholdStat::Min => all.min().map(time),
            ThresholdStat::Med => all.quantile(50_000).map(time),
            ThresholdStat::Max => all.max().map(time),
            ThresholdStat::Percentile(percent) => all.quantile(percent).map(time),
            ThresholdStat::Count => Some(Observed(u128::from(all.count()) * 1_000_000, 1)),
            ThresholdStat::Rate | ThresholdStat::Value => None,
        }
    }

    fn counter(&self, sum: u64) -> Option<Observed> {
        self.counted(sum, 1)
    }

    /// Of a sum in such parts of its unit.
    fn counted(&self, sum: u64, parts: u128) -> Option<Observed> {
        let lived = self.workflows().map(|of| of.lived).fold(Lived::default(), Lived::and);
        let (per_second, of_second) = per_second(sum, lived.span())?;
        match self.threshold.stat {
            ThresholdStat::Rate => Some(Observed(per_second, of_second.saturating_mul(parts))),
            ThresholdStat::Count => Some(Observed(u128::from(sum) * 1_000_000, parts)),
            ThresholdStat::Avg
            | ThresholdStat::Min
            | ThresholdStat::Med
            | ThresholdStat::Max
            | ThresholdStat::Value
            | ThresholdStat::Percentile(_) => None,
        }
    }
}

/// Whether a tag is the one that a threshold chooses. Of a group, k6 writes `::outer::inner`; its
/// own name alone means any group of that name.
pub(super) fn is_tagged((name, value): (&str, &str), wanted: (&str, &str)) -> bool {
    let is_group = name == GROUP && wanted.0 == GROUP;
    match wanted.1.strip_prefix("::") {
        Some(path) if is_group => value == path,
        None if is_group => value == wanted.1 || value.rsplit("::").next() == Some(wanted.1),
        _ => (name, value) == wanted,
    }
}

/// Whether a request has a name, or has it again: `order`, `order #2`.
fn is_called(name: &str, wanted: &str) -> bool {
    name == wanted || first_name(name) == wanted
}

/// The name that the plan gave a request which has it again: `order` of `order #2`.
pub(super) fn first_name(name: &str) -> &str {
    match name.rsplit_once(" #") {
        Some((first, number)) if number.parse::<u16>().is_ok() => first,
        _ => name,
    }
}

fn share(part: u64, all: u64) -> Option<Observed> {
    (all > 0).then(|| Observed(u128::from(part) * 1_000_000, u128::from(all)))
}

impl Observed {
    fn is(self, op: Comparison, bound_micro: u64) -> bool {
        let order = self.0.cmp(&u128::from(bound_micro).saturating_mul(self.1));
        match op {
            Comparison::Less => order.is_lt(),
            Comparison::LessOrEqual => order.is_le(),
            Comparison::Greater => order.is_gt(),
            Comparison::GreaterOrEqual => order.is_ge(),
            Comparison::Equal => order.is_eq(),
            Comparison::NotEqual => order.is_ne(),
        }
    }

    fn rounded(self) -> u64 {
        self.0.checked_div(self.1).and_then(|value| u64::try_from(value).ok()).unwrap_or(u64::MAX)
    }
}

#[cfg(test)]
mod tests;
