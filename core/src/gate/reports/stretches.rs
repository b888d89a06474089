//! Thresholds that are to hold of every stretch of time: `over: 1m`.
//!
//! In: the closed windows of live jobs. Out: of each such threshold, the worst that a stretch had
//! so far. A stretch ends with a window of one of the workflows that the threshold is about, and
//! has every window that ends in it. It is judged once every workflow that goes on has measured
//! until then; shares and times are those of what there is.
//! Volatile: another owner of the job begins anew, with all that was measured before as one window,
//! and a new leader of a datacenter leaves a wide one. What such a window had in the stretch is not
//! known, nor what is counted where measurements are missing or late. If not every part of it would
//! hold, the outcome is open: neither kept nor broken.
//! Does not do: end a job (`breach` says why one is to end).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::windows::{Timeline, Windows};
use crate::gate::merge::abort_reason;
use crate::ids::{JobId, WorkflowIx};
use crate::plan::threshold::{JobTotalsView, WorkflowTotals, judge};
use crate::plan::{Comparison, MetricKind, Plan, Threshold, ThresholdStat};
use crate::report::{ThresholdOutcome, WorkflowView};
use crate::stats::{Lived, Totals};

/// What stretches had so far, by job and place of the threshold.
#[derive(Debug, Default)]
pub(super) struct Stretches {
    judged: BTreeMap<(JobId, usize), Judged>,
    /// The end of the newest stretch that was looked at, though nothing may have been in it.
    reached: BTreeMap<(JobId, Alike), Duration>,
}

/// Thresholds need the same sums if they have this in common: their workflow, `over`, and whether
/// they count.
type Alike = (Option<WorkflowIx>, Duration, bool);

#[derive(Debug)]
struct Judged {
    /// The end of the newest stretch, in job time.
    until: Duration,
    /// Of those that are known; if none is, what a wide window says.
    worst: ThresholdOutcome,
    /// One is not known.
    is_open: bool,
}

/// What a threshold says of a stretch.
#[derive(Debug)]
enum Said {
    /// It is about nothing that was measured.
    Nothing,
    Known(ThresholdOutcome),
    /// By windows that have more than the stretch.
    Open(ThresholdOutcome),
}

/// The windows of a workflow, with the job time at which its load began.
type Line<'a> = (WorkflowIx, Duration, &'a Timeline);

impl Stretches {
    /// Windows of a job may have closed; `views`: its workflows over all datacenters.
    pub(super) fn on_windows(
        &mut self,
        (id, plan): (JobId, &Plan),
        windows: &Windows,
        views: &[WorkflowView],
    ) {
        let mut alike: BTreeMap<Alike, Vec<_>> = BTreeMap::new();
        for (place, threshold) in plan.thresholds.iter().enumerate() {
            let Some(over) = threshold.over else { continue };
            let is_counted = threshold.metric.kind() == MetricKind::Counter;
            alike
                .entry((threshold.workflow, over, is_counted))
                .or_default()
                .push((place, threshold));
        }
        // Adding up windows is what takes time: it is done once for all that need the same sums.
        for (kind @ (workflow, over, is_counted), thresholds) in alike {
            let is_meant = |view: &&WorkflowView| workflow.is_none_or(|of| of == view.workflow);
            let line = |view: &WorkflowView| {
                Some((view.workflow, view.lived.from, windows.line(id, view.workflow)?))
            };
            let lines: Vec<Line<'_>> = views.iter().filter(is_meant).filter_map(line).collect();
            for lived in ended(&lines, over, self.reached.get(&(id, kind)).copied()) {
                self.reached.insert((id, kind), lived.until);
                let (all, sure) = measured(&lines, lived, is_counted);
                for &(place, threshold) in &thresholds {
                    let said = Stretch { plan, threshold, lived }.said(&all, sure.as_ref());
                    self.on_judged((id, place), threshold.op, lived.until, said);
                }
            }
        }
    }

    fn on_judged(&mut self, of: (JobId, usize), op: Comparison, until: Duration, said: Said) {
        let (outcome, is_open) = match said {
            Said::Nothing => {
                self.judged.entry(of).and_modify(|known| known.until = until);
                return;
            }
            Said::Known(outcome) => (outcome, false),
            Said::Open(rough) => (ThresholdOutcome { ok: None, ..rough }, true),
        };
        let worst = outcome.clone();
        let known = self.judged.entry(of).or_insert(Judged { until, worst, is_open });
        known.until = until;
        known.is_open |= is_open;
        if !is_open && (known.worst.ok.is_none() || is_worse(op, &outcome, &known.worst)) {
            known.worst = outcome;
        }
    }

    /// The worst of a job's thresholds, with their places in the plan.
    pub(super) fn worst(&self, id: JobId) -> Vec<(usize, ThresholdOutcome)> {
        let of_job = self.judged.range((id, 0)..=(id, usize::MAX));
        let worst = |judged: &Judged| {
            let is_open = judged.is_open && judged.worst.ok == Some(true);
            let ok = judged.worst.ok.filter(|_| !is_open);
            ThresholdOutcome { ok, ..judged.worst.clone() }
        };
        of_job.map(|((_, place), judged)| (*place, worst(judged))).collect()
    }

    /// The first threshold that did not hold and ends its job.
    pub(super) fn breach(&self, id: JobId, plan: &Plan) -> Option<String> {
        let of_job = self.judged.range((id, 0)..=(id, usize::MAX));
        let mut broken = of_job.filter(|((_, place), judged)| {
            let threshold = plan.thresholds.get(*place);
            judged.worst.ok == Some(false)
                && threshold
                    .is_some_and(|one| one.abort_on_fail && judged.until >= one.delay_abort_eval)
        });
        broken.next().map(|(_, judged)| abort_reason(&judged.worst))
    }

    /// Keeps what is about these jobs only.
    pub(super) fn retain(&mut self, is_live: impl Fn(JobId) -> bool) {
        self.judged.retain(|(job, _), _| is_live(*job));
        self.reached.retain(|(job, _), _| is_live(*job));
    }

    /// Whether nothing is kept.
    pub(super) fn is_idle(&self) -> bool {
        self.reached.is_empty()
    }
}

/// The stretches of so much job time that end with a window, after those that are known.
fn ended(lines: &[Line<'_>], over: Duration, known: Option<Duration>) -> Vec<Lived> {
    let Some(first) = lines.iter().map(|(_, start, _)| *start).min() else { return Vec::new() };
    let ends = lines.iter().flat_map(|(_, start, line)| {
        let windows = line.series().windows().rev();
        let ends = windows.map(|window| start.saturating_add(line.end_of(window)));
        ends.take_while(|until| known.is_none_or(|known| *until > known))
    });
    let reached = |(_, start, line): &Line<'_>| {
        let newest = line.series().newest().map(|window| line.end_of(window));
        start.saturating_add(newest.unwrap_or_default())
    };
    let going = lines.iter().filter(|(_, _, line)| !line.has_ended());
    let reached = going.map(reached).min().unwrap_or(Duration::MAX);
    let ends: BTreeSet<Duration> = ends.filter(|until| *until <= reached).collect();
    let whole = ends.into_iter().filter_map(|until| {
        let from = until.checked_sub(over).filter(|from| *from >= first)?;
        Some(Lived { from, until })
    });
    whole.collect()
}

/// Such a window says all of a stretch in which it ends: a report comes late by a second, and the
/// last window of a workflow has what was left.
const LENGTH_MAX: Duration = Duration::from_millis(2_500);

/// A stretch, and what is to hold of it.
struct Stretch<'a> {
    plan: &'a Plan,
    threshold: &'a Threshold,
    lived: Lived,
}

/// What workflows measured in a stretch.
type Measured = Vec<(WorkflowIx, Totals)>;

impl Stretch<'_> {
    fn said(&self, all: &Measured, sure: Option<&Measured>) -> Said {
        let outcome = self.judge(all, self.threshold);
        if outcome.observed_micro.is_none() {
            return Said::Nothing;
        }
        let is_known = sure.is_none_or(|sure| self.holds_in_every_part(&outcome, all, sure));
        if is_known { Said::Known(outcome) } else { Said::Open(outcome) }
    }

    fn judge(&self, measured: &Measured, threshold: &Threshold) -> ThresholdOutcome {
        let workflows = measured.iter().map(|(workflow, totals)| WorkflowTotals {
            workflow: *workflow,
            totals,
            lived: self.lived,
            has_begun: true,
            planned_ms: 0,
            covered_ms: 0,
        });
        judge(self.plan, &JobTotalsView { workflows: workflows.collect() }, threshold)
    }

    /// Whether it holds, and would with whatever part of what is not sure.
    fn holds_in_every_part(
        &self,
        outcome: &ThresholdOutcome,
        all: &Measured,
        sure: &Measured,
    ) -> bool {
        let threshold = self.threshold;
        let is_upper = matches!(threshold.op, Comparison::Less | Comparison::LessOrEqual);
        let is_known = match threshold.metric.kind() {
            MetricKind::Counter => is_upper || self.judge(sure, threshold).ok == Some(true),
            MetricKind::Rate => matches!(outcome.observed_micro, Some(0 | 1_000_000)),
            MetricKind::Trend | MetricKind::Gauge => {
                let stat = if is_upper { ThresholdStat::Max } else { ThresholdStat::Min };
                self.judge(all, &Threshold { stat, ..threshold.clone() }).ok == Some(true)
            }
        };
        is_known && outcome.ok == Some(true)
    }
}

/// All that may have been measured in a stretch; and what surely was, if that is less.
fn measured(lines: &[Line<'_>], lived: Lived, is_counted: bool) -> (Measured, Option<Measured>) {
    // Of a longer one a fifth of the stretch may lie before it.
    let before_max = lived.span() / 5;
    let (mut all, mut sure, mut is_rough) = (Vec::new(), Vec::new(), false);
    for (workflow, start, line) in lines {
        let (mut rough, mut must) = (Totals::default(), Totals::default());
        let newest = line.series().newest().map(|newest| newest.until);
        for window in line.series().windows().rev() {
            let end = start.saturating_add(line.end_of(window));
            if end <= lived.from {
                break;
            }
            if end > lived.until {
                continue;
            }
            let begin = start.saturating_add(Duration::from_secs(window.from.into()));
            let is_long = end.saturating_sub(begin) > LENGTH_MAX;
            let is_far = lived.from.saturating_sub(begin) > before_max;
            // Of a workflow that is over the last one has all that was left.
            let is_last = line.has_ended() && newest == Some(window.until);
            let is_torn = is_counted && !is_last && !window.is_complete();
            if is_torn || (is_long && is_far) {
                is_rough = true;
                rough.merge(&window.totals);
            } else {
                must.merge(&window.totals);
            }
        }
        rough.merge(&must);
        all.push((*workflow, rough));
        sure.push((*workflow, must));
    }
    (all, is_rough.then_some(sure))
}

/// Whether a stretch is further from what is wanted than another.
fn is_worse(op: Comparison, one: &ThresholdOutcome, other: &ThresholdOutcome) -> bool {
    match op {
        Comparison::Less | Comparison::LessOrEqual => one.observed_micro > other.observed_micro,
        Comparison::Greater | Comparison::GreaterOrEqual => {
            one.observed_micro < other.observed_micro
        }
        Comparison::Equal | Comparison::NotEqual => other.ok != Some(false),
    }
}
