//! Runs against earlier runs: how much each figure changed, and whether noise explains that.
//!
//! The unit of evidence is a run, not a request: requests of one run share whatever the machines
//! were busy with, so a million of them prove any difference between two equal runs. `interval` has
//! the statistics. All figures of a comparison share one chance of a false alarm, so that a plan
//! with fifty steps has no more of them than one with a single request.
//!
//! Does not do: know that runs were taken in turn. Only that keeps drift from looking like change.

mod interval;
mod text;

use std::collections::BTreeSet;

use hyperscale_core::plan::Family;
use serde::Serialize;

use crate::api::stats::Window;
use crate::summary::{Requests, Summary, count_of};
pub use interval::Interval;

/// The chance that equal things are called different by a figure of the whole job,
const ALARM_OF_TOTALS: f64 = 0.02;
/// and by one of a step.
const ALARM_OF_STEPS: f64 = 0.005;
/// Runs are taken to vary by at least this share: a rate that the plan fixes repeats to a
/// millionth, and nobody cares for the seventh digit.
const SPREAD_MIN: f64 = 0.005;
/// The same where there is one run a side, and nothing but its own seconds tells how runs vary.
const SINGLE_SPREAD_MIN: f64 = 0.1;
/// Fewer windows tell nothing of that.
const WINDOWS_MIN: usize = 5;

/// What can get worse while all requests are good: rates of counters, and shares of them.
const COUNTED: [(&str, &str); 6] = [
    ("checks", "checks_failed"),
    ("ws_sessions", "ws_sessions_dropped"),
    ("sse_sessions", "sse_sessions_dropped"),
    ("ws_msgs_received", ""),
    ("sse_events", ""),
    ("grpc_streams_msgs_received", ""),
];

/// What changed from some runs to others.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Comparison {
    /// How many runs there are before, and after.
    pub runs: [usize; 2],
    /// The gravest of its rows.
    pub change: Change,
    /// Figures of the whole job, then of its steps; those that every run has.
    pub rows: Vec<Row>,
    /// Why the runs may not be comparable.
    pub warnings: Vec<String>,
}

/// One figure on both sides.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Row {
    /// The metric, or the step.
    pub name: String,
    /// It is about one step.
    pub is_step: bool,
    /// What of it.
    pub figure: Figure,
    /// The means before and after: milliseconds, per second, or a share. Geometric but for shares.
    pub means: [f64; 2],
    /// By which share it grew; of a share, the difference.
    pub delta: Interval,
    /// What that means.
    pub change: Change,
}

/// What is compared.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Figure {
    /// Requests per second.
    Rate,
    /// The share that failed.
    Failed,
    /// The median duration.
    Med,
    /// The 95th percentile.
    P95,
    /// The 99th percentile.
    P99,
}

/// What a difference means, the gravest last.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    /// Runs of one side differ as much.
    Noise,
    /// There is one run a side, and the gap is not beyond what runs may vary.
    CannotTell,
    /// Faster, more, or fewer failures.
    Better,
    /// The opposite.
    Worse,
}

/// Whose requests a row is about.
#[derive(Clone, Copy)]
enum Subject<'a> {
    Job(Family),
    /// A counter of the job, taken as requests of which those of another counter have failed.
    Counted {
        all: &'a str,
        failed: &'a str,
    },
    Step {
        workflow: &'a str,
        step: &'a str,
    },
}

impl Comparison {
    /// Compares runs with those before them. Without a run on either side there are no rows.
    pub fn of(before: &[Summary], after: &[Summary]) -> Self {
        let sides = [before, after];
        let (mut totals, mut steps) = (Vec::new(), Vec::new());
        if let (Some(first), false) = (before.first(), after.is_empty()) {
            totals = Subject::of_job(first);
            // Steps have no windows, so a single run says nothing of how they vary.
            let has_steps = first.steps().count() > 1 && before.len() + after.len() > 2;
            for (workflow, step, _) in first.steps().filter(|_| has_steps) {
                let subject = Subject::Step { workflow: &workflow.name, step: &step.name };
                let of = |figure| (first.name_of(workflow, step), subject, figure);
                steps.extend([Figure::Failed, Figure::Med, Figure::P95].map(of));
            }
        }
        let mut rows = Vec::new();
        for (all, alarm) in [(totals, ALARM_OF_TOTALS), (steps, ALARM_OF_STEPS)] {
            // Bonferroni's rule.
            let alarm = alarm / all.len() as f64;
            let row = |(name, subject, figure)| Row::of(name, subject, figure, sides, alarm);
            rows.extend(all.into_iter().filter_map(row));
        }
        let change = rows.iter().map(|row| row.change).max().unwrap_or(Change::CannotTell);
        Self { runs: sides.map(<[_]>::len), change, rows, warnings: warnings(sides) }
    }
}

impl Row {
    fn of(
        name: String,
        subject: Subject<'_>,
        figure: Figure,
        sides: [&[Summary]; 2],
        alarm: f64,
    ) -> Option<Self> {
        let value = |run| figure.of_requests(&subject.requests(run)?);
        let [before, after] = sides.map(|runs| runs.iter().map(value).collect::<Option<Vec<_>>>());
        let (before, after) = (before?, after?);
        let runs = || sides.into_iter().flatten();
        let is_single = before.len() + after.len() == 2;
        let least = match figure {
            Figure::Failed => chance_of_failures(runs().filter_map(|run| subject.requests(run))),
            _ if is_single => SINGLE_SPREAD_MIN,
            _ => SPREAD_MIN,
        };
        let delta = if is_single {
            let spreads = runs().map(|run| spread_within(run, figure).unwrap_or(figure.spread()));
            Interval::of_two(before[0], after[0], spreads.fold(least, f64::max), alarm)
        } else {
            Interval::of_samples(&before, &after, least, alarm)
        };
        let change = match delta.bounds {
            [low, high] if low > 0.0 || high < 0.0 => {
                if (low > 0.0) == (figure == Figure::Rate) {
                    Change::Better
                } else {
                    Change::Worse
                }
            }
            _ if is_single => Change::CannotTell,
            _ => Change::Noise,
        };
        let means = [&before, &after].map(|side| interval::mean(side));
        let (means, delta) = match figure {
            Figure::Failed => (means, delta.map(|points| points.clamp(-1.0, 1.0))),
            _ => (means.map(f64::exp), delta.map(f64::exp_m1)),
        };
        let is_step = matches!(subject, Subject::Step { .. });
        Some(Self { name, is_step, figure, means, delta, change })
    }
}

impl Figure {
    const ALL: [Self; 5] = [Self::Rate, Self::Failed, Self::Med, Self::P95, Self::P99];

    const fn metric(self) -> &'static str {
        match self {
            Self::Rate => "http_reqs",
            Self::Failed => "http_req_failed",
            Self::Med | Self::P95 | Self::P99 => "http_req_duration",
        }
    }

    /// How much runs are taken to vary that are too short to tell: only a disaster is beyond that,
    /// such as a median of three times as much, or a tenth more of the requests failing.
    const fn spread(self) -> f64 {
        match self {
            Self::Failed => 0.025,
            Self::Rate | Self::Med => 0.27,
            Self::P95 | Self::P99 => 1.0,
        }
    }

    fn of_requests(self, of: &Requests) -> Option<f64> {
        let times = of.duration.map(|trend| [trend.med, trend.p95, trend.p99]);
        self.scaled(of.rate, of.failed_share(), times)
    }

    fn of_window(self, of: &Window) -> Option<f64> {
        let times = || Some([of.p50?, of.p95?, of.p99?]);
        self.scaled(of.rate, of.failed as f64 / of.requests.max(1) as f64, times())
    }

    /// Times and rates change by factors, so it is their logarithms that are compared.
    fn scaled(self, rate: f64, failed: f64, times: Option<[f64; 3]>) -> Option<f64> {
        let value = match self {
            Self::Failed => return Some(failed),
            Self::Rate => rate,
            Self::Med => times?[0],
            Self::P95 => times?[1],
            Self::P99 => times?[2],
        };
        (value > 0.0).then(|| value.ln())
    }
}

impl Subject<'_> {
    /// The rows of the whole job.
    fn of_job(run: &Summary) -> Vec<(String, Self, Figure)> {
        let mut rows = Vec::new();
        for Requests { family, .. } in Requests::among(&run.results.metrics) {
            // Where things stay open, more requests may be no more than opening them again.
            let stays_open = matches!(family, Family::Socket | Family::Events);
            let figures = Figure::ALL.into_iter().filter(|of| !stays_open || *of != Figure::Rate);
            rows.extend(figures.map(|of| (family.named(of.metric()), Self::Job(family), of)));
        }
        for (all, failed) in COUNTED.into_iter().filter(|(all, _)| count(run, all) > 0) {
            let (name, figure) =
                if failed.is_empty() { (all, Figure::Rate) } else { (failed, Figure::Failed) };
            rows.push((name.to_owned(), Self::Counted { all, failed }, figure));
        }
        rows
    }

    fn requests(self, run: &Summary) -> Option<Requests> {
        match self {
            Self::Job(family) => {
                Requests::among(&run.results.metrics).find(|of| of.family == family)
            }
            Self::Counted { all, failed } => {
                let [count, failed] = [all, failed].map(|name| count(run, name));
                // None at all has no logarithm, and is the worst that can happen.
                let rate = (count as f64).max(1e-3) / run.config.duration.max(1e-3);
                let (family, duration, latency) = (Family::Http, None, None);
                Some(Requests { family, count, rate, judged: count, failed, duration, latency })
            }
            Self::Step { workflow, step } => {
                let workflow = run.results.workflows.iter().find(|of| of.name == workflow)?;
                let mut named = workflow.steps.iter().filter(|of| of.name == step);
                named.find_map(|step| Requests::among(&step.metrics).next())
            }
        }
    }
}

fn count(run: &Summary, name: &str) -> u64 {
    let checks = run.results.checks.results.iter();
    match name {
        "checks" => checks.map(|check| check.passes + check.fails).sum(),
        "checks_failed" => checks.map(|check| check.fails).sum(),
        _ => count_of(&run.results.metrics, name),
    }
}

/// How much a figure varies from window to window, in the workflow where it does most.
fn spread_within(run: &Summary, figure: Figure) -> Option<f64> {
    let spreads = run.results.workflows.iter().filter_map(|workflow| {
        let whole = workflow.windows.iter().filter(|of| f64::from(of.until) <= workflow.duration);
        let values: Vec<f64> = whole.filter_map(|window| figure.of_window(window)).collect();
        (values.len() >= WINDOWS_MIN).then(|| interval::deviation(&[&values]))
    });
    spreads.reduce(f64::max)
}

/// How much the share of failures varies between runs of such a size by chance alone.
fn chance_of_failures(runs: impl Iterator<Item = Requests>) -> f64 {
    let sum = |(runs, failed, all), of: Requests| (runs + 1.0, failed + of.failed, all + of.judged);
    let (runs, failed, all): (f64, u64, u64) = runs.fold((0.0, 0, 0), sum);
    // Laplace's rule: that none failed does not show that none can.
    let share = (failed + 1) as f64 / (all + 2) as f64;
    (share * (1.0 - share) * runs / all.max(1) as f64).sqrt()
}

fn warnings(sides: [&[Summary]; 2]) -> Vec<String> {
    let runs = || sides.into_iter().flatten();
    let loads = runs().map(|run| {
        let workflows = run.results.workflows.iter();
        workflows.map(|of| format!("{}: {}", of.name, of.load)).collect::<Vec<_>>().join(", ")
    });
    let loads = Vec::from_iter(loads.collect::<BTreeSet<_>>());
    let steps = runs().map(|run| run.steps().map(|(_, step, _)| &step.name).collect::<Vec<_>>());
    let is_twice =
        |(at, run): (usize, &Summary)| runs().take(at).any(|of| of.results == run.results);
    let found = [
        (loads.len() > 1, format!("the runs had different loads: {}", loads.join(" | "))),
        (
            steps.collect::<BTreeSet<_>>().len() > 1,
            "the runs had different steps; those that all have are compared".to_owned(),
        ),
        (runs().enumerate().any(is_twice), "one run is given twice".to_owned()),
        (
            runs().any(|run| run.degraded || run.status != "completed"),
            "a run is degraded or did not complete".to_owned(),
        ),
        (
            runs().any(|run| run.saturation().is_some()),
            "the load generator was at its limit in a run: that tells of it, too".to_owned(),
        ),
    ];
    found.into_iter().filter_map(|(is_so, warning)| is_so.then_some(warning)).collect()
}

#[cfg(test)]
mod tests;
