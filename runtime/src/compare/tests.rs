use hyperscale_core::plan::Draws;

use super::*;
use crate::summary::{Counter, Metric, Values, tests::summary};

/// Makes runs whose times vary by 2 %, each figure by itself: the worst case for false alarms.
#[derive(Default)]
struct Runs {
    drawn: u64,
}

impl Runs {
    fn noise(&mut self) -> f64 {
        let draws = Draws { seed: 1, workflow: 0, index: 0, vu: 0 };
        self.drawn += 12;
        // The sum of twelve even draws is as good as normal.
        let sum: u64 = (self.drawn..self.drawn + 12).map(|nth| draws.value(nth, 1000)).sum();
        1.0 + 0.02 * (sum as f64 / 1000.0 - 6.0)
    }

    fn take(&mut self, count: usize, slowdown: f64) -> Vec<Summary> {
        let mut runs = vec![summary(); count];
        for run in &mut runs {
            let steps = run.results.workflows.iter_mut().flat_map(|of| &mut of.steps);
            for metric in steps.flat_map(|step| &mut step.metrics).chain(&mut run.results.metrics) {
                if let Values::Trend(of) = &mut metric.values {
                    for time in [&mut of.med, &mut of.p95, &mut of.p99] {
                        *time *= slowdown * self.noise();
                    }
                }
            }
        }
        runs
    }

    fn compared(&mut self, [before, after]: [usize; 2], slowdown: f64) -> Change {
        Comparison::of(&self.take(before, 1.0), &self.take(after, slowdown)).change
    }
}

/// A run whose seconds had these medians.
fn with_seconds(mut runs: Vec<Summary>, medians: &[f64]) -> Vec<Summary> {
    let window = |(from, median): (u32, &f64)| {
        let time = Some(*median);
        Window { from, until: from + 1, p50: time, p95: time, p99: time, ..Window::default() }
    };
    runs[0].results.workflows[0].windows = (0..).zip(medians).map(window).collect();
    runs
}

#[test]
fn five_runs_a_side_find_a_tenth_and_seldom_what_is_not_there() {
    let mut runs = Runs::default();
    let alarms = (0..400).filter(|_| runs.compared([5, 5], 1.0) != Change::Noise).count();
    assert!(alarms <= 20, "{alarms} of 400");
    let found = (0..40).filter(|_| runs.compared([5, 5], 1.1) == Change::Worse).count();
    assert!(found >= 38, "{found} of 40");
    assert_eq!(runs.compared([5, 5], 0.8), Change::Better);
    assert_eq!(runs.compared([8, 1], 1.3), Change::Worse);
}

#[test]
fn one_run_a_side_tells_only_what_is_beyond_its_own_seconds() {
    let mut runs = Runs::default();
    let mut compared = |slowdown, seconds: &[f64]| {
        let [before, after] = [1.0, slowdown].map(|by| with_seconds(runs.take(1, by), seconds));
        Comparison::of(&before, &after).change
    };
    assert_eq!(compared(1.2, &[5.0; 6]), Change::CannotTell);
    assert_eq!(compared(2.0, &[5.0; 6]), Change::Worse);
    assert_eq!(compared(2.0, &[5.0, 9.0, 3.0, 8.0, 4.0, 5.0]), Change::CannotTell);
    assert_eq!(compared(2.0, &[]), Change::CannotTell);
    assert_eq!(compared(5.0, &[]), Change::Worse);
}

#[test]
fn failures_count_though_they_are_fast() {
    let mut runs = Runs::default();
    let (before, mut after) = (runs.take(3, 1.0), runs.take(3, 0.5));
    for metric in after.iter_mut().flat_map(|run| &mut run.results.metrics) {
        if let Values::Rate(share) = &mut metric.values {
            share.matches = share.total / 50;
        }
    }
    after[0].results.workflows[0].load = "more".to_owned();
    let compared = Comparison::of(&before, &after);
    assert_eq!(compared.change, Change::Worse);
    let text = compared.text(false);
    assert!(text.contains("+1.99pt") && text.contains("different loads"), "{text}");
}

#[test]
fn a_feed_that_fell_silent_is_worse_though_its_requests_are_good() {
    let fed = |messages: u64| {
        let mut run = summary();
        let values = Values::Counter(Counter { count: messages.into(), rate: 0.0 });
        let metric = Metric { name: "sse_events".into(), values, ..run.results.metrics[0].clone() };
        run.results.metrics.push(metric);
        vec![run; 3]
    };
    assert_eq!(Comparison::of(&fed(45), &fed(0)).change, Change::Worse);
}
