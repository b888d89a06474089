//! Numbers and totals that decode, and that nothing has measured.

use hyperscale_core::limits::HISTOGRAM_MAX_US;
use hyperscale_core::plan::PlanTime;
use hyperscale_core::rng::{Rng, Stream, Streams};
use hyperscale_core::stats::{CheckTotals, Histogram, Recorder, StepTotals, Totals};

pub(crate) fn rng(seed: u64) -> Rng {
    Streams::new(seed, 0, 0).draw(Stream::Ids).clone()
}

/// Mostly at one of the ends.
pub(crate) fn number(rng: &mut Rng) -> u64 {
    match rng.at_most(5) {
        0 => 0,
        1 => rng.at_most(30),
        2 => u64::MAX / 2 + rng.at_most(1),
        3 => rng.next_u64() >> rng.at_most(63),
        _ => u64::MAX - rng.at_most(1),
    }
}

pub(crate) fn at(rng: &mut Rng) -> PlanTime {
    PlanTime::from_nanos(number(rng).cast_signed())
}

fn histogram(rng: &mut Rng) -> Histogram {
    let mut recorder = Recorder::new();
    (0..rng.at_most(2)).for_each(|_| recorder.record(number(rng).min(HISTOGRAM_MAX_US + 1)));
    let mut histogram = recorder.snapshot();
    (0..number(rng).min(66)).for_each(|_| histogram.merge(&histogram.clone()));
    histogram
}

/// Of a workflow with one request.
pub(crate) fn totals(rng: &mut Rng) -> Totals {
    let mut step = StepTotals::default();
    let mut all = Totals::default();
    let counters = [
        &mut step.requests,
        &mut step.failed,
        &mut step.interrupted,
        &mut step.checks_passed,
        &mut step.checks_failed,
        &mut step.sent,
        &mut step.received,
        &mut step.errors.reset,
        &mut step.errors.timeout,
        &mut step.errors.unsent,
        &mut all.iterations,
        &mut all.interrupted,
        &mut all.dropped,
        &mut all.watched,
        &mut all.saturated,
        &mut all.held,
        &mut all.warm_up.iterations,
        &mut all.warm_up.requests,
        &mut all.warm_up.failed,
    ];
    counters.into_iter().for_each(|counter| *counter = number(rng));
    (step.duration, step.failed_duration) = (histogram(rng), histogram(rng));
    (all.iteration_duration, all.start_lag) = (histogram(rng), histogram(rng));
    [200, 500].into_iter().for_each(|status| step.on_status(status, number(rng)));
    if rng.chance(100_000) {
        let (passed, failed) = (number(rng), number(rng));
        step.checks.push(CheckTotals { passed, failed, ..CheckTotals::default() }).unwrap();
        all.coarse = number(rng) as u8;
    }
    Totals { steps: vec![step].try_into().unwrap(), ..all }
}
