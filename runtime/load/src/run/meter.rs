//! What one run has measured since it began, on one thread.
//!
//! Memory does not grow with the number of requests: counters, dense histograms, and one counter
//! per status code.

use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

use hyperscale_core::bounded::{BoundedMap, BoundedString, BoundedVec};
use hyperscale_core::limits;
use hyperscale_core::plan::expression::Value;
use hyperscale_core::plan::{Handed, MetricKind, Record, grpc};
use hyperscale_core::stats::{
    Busy, Causes, CheckTotals, ErrorClass, Errors, OwnRecorder, Recorder, StepTotals, Totals,
    WarmUp,
};

use super::state::Sent;
use crate::flow::Checked;
use crate::http::exchange::Exchange;
use crate::http::failure::Failure;

/// What is said of a request that was open at the end of its run.
const UNANSWERED: &str = "no response came until the run was over, or no end of it; a longer \
                          `graceful_stop` (`bench`: `-w`) waits for it";

/// What is said of a request that was sent twice, whatever came of it.
const RESENT: &str = "the target closed a connection that it had kept open, as the next request \
                      came: sent once more (`resend_on_close`)";

/// Counters and histograms of a run.
#[derive(Debug)]
pub(crate) struct Meter {
    pub(crate) iterations: u64,
    pub(crate) interrupted: u64,
    /// Requests that waited for `max_rps`.
    pub(crate) held: u64,
    warm_up: WarmUp,
    watched: u64,
    saturated: u64,
    iteration_duration: Recorder,
    start_lag: Recorder,
    steps: Vec<StepMeter>,
    groups: Vec<Recorder>,
    causes: Causes,
    /// What the workflow hands on, by the last iteration that had it.
    handed: Vec<Handed>,
    /// Metrics of the plan's own.
    own: Vec<(String, OwnRecorder)>,
}

#[derive(Debug, Default)]
struct StepMeter {
    requests: u64,
    interrupted: u64,
    errors: Errors,
    checks_passed: u64,
    checks_failed: u64,
    sent: u64,
    received: u64,
    statuses: BTreeMap<u16, u64>,
    duration: Recorder,
    failed_duration: Recorder,
    latency: Recorder,
    blocked: Recorder,
    connecting: Recorder,
    tls_handshaking: Recorder,
    sending: Recorder,
    waiting: Recorder,
    receiving: Recorder,
    checks: Vec<CheckTotals>,
    /// The longest duration of one that ended, in nanoseconds.
    longest: u64,
}

impl Meter {
    /// Nothing measured, of a flow with so many requests and groups.
    pub(crate) fn new(requests: usize, groups: usize) -> Self {
        Self {
            iterations: 0,
            interrupted: 0,
            held: 0,
            warm_up: WarmUp::default(),
            watched: 0,
            saturated: 0,
            iteration_duration: Recorder::new(),
            start_lag: Recorder::new(),
            steps: (0..requests).map(|_| StepMeter::default()).collect(),
            groups: (0..groups).map(|_| Recorder::new()).collect(),
            causes: Causes::default(),
            handed: Vec::new(),
            own: Vec::new(),
        }
    }

    /// An arrival started so many nanoseconds after its planned instant.
    pub(crate) fn on_started(&mut self, lag: u64) {
        self.start_lag.record(micros(lag));
    }

    /// So many plan seconds passed in which the thread saw this of itself.
    pub(crate) fn on_watched(&mut self, seconds: u32, seen: Busy) {
        self.watched += u64::from(seconds);
        self.saturated += u64::from(if seen.is_saturated() { seconds } else { 0 });
    }

    /// An iteration ran to the end of its flow.
    pub(crate) fn on_iteration(&mut self, duration: u64) {
        self.iterations += 1;
        self.iteration_duration.record(micros(duration));
    }

    /// An iteration ended with these values to hand on.
    pub(crate) fn on_handed(&mut self, handed: &[Handed]) {
        self.handed.resize(handed.len(), Handed::default());
        for (known, newer) in self.handed.iter_mut().zip(handed) {
            known.merge(newer);
        }
    }

    /// A group was gone through.
    pub(crate) fn on_group(&mut self, group: usize, took: u64) {
        if let Some(group) = self.groups.get_mut(group) {
            group.record(micros(took));
        }
    }

    /// An iteration that began in the warm-up ran to its end.
    pub(crate) fn on_warm_iteration(&mut self) {
        self.warm_up.iterations += 1;
    }

    /// A request of such an iteration ended.
    pub(crate) fn on_warm_exchange(&mut self, has_failed: bool) {
        self.warm_up.requests += 1;
        self.warm_up.failed += u64::from(has_failed);
    }

    /// An iteration was open when the run ended.
    pub(crate) fn on_interrupted(&mut self) {
        self.interrupted += 1;
    }

    /// A VU was cut off, and with it perhaps a request, or several.
    pub(crate) fn on_cut(&mut self, request: Option<Sent>, others: &[Option<Sent>]) {
        for sent in others.iter().copied().chain([request]).flatten() {
            let Some(step) = self.steps.get_mut(sent.ordinal) else { continue };
            if sent.subscribed == 0 {
                step.interrupted += 1;
                continue;
            }
            // A subscription is meant to last until somebody ends it.
            let heard = Exchange {
                result: Ok(grpc::DEADLINE_EXCEEDED),
                received: sent.subscribed,
                waiting: crate::clock::now_ns().saturating_sub(sent.since),
                ..Exchange::begun(sent.since)
            };
            step.on_exchange(&heard, &Checked::default(), None);
        }
    }

    /// Nobody waits any more for a request that was open for so long. Whether it has failed: others
    /// may have taken as long.
    pub(crate) fn on_unanswered(&mut self, ordinal: usize, waited: u64, is_warm_up: bool) -> bool {
        let Some(step) = self.steps.get_mut(ordinal).filter(|step| waited > step.longest) else {
            return false;
        };
        if is_warm_up {
            self.on_warm_exchange(true);
            return true;
        }
        step.requests += 1;
        step.errors.timeout += 1;
        step.duration.record(micros(waited));
        step.failed_duration.record(micros(waited));
        self.causes.add(ErrorClass::Timeout, UNANSWERED, 1);
        true
    }

    /// A sample of a metric of the plan's own.
    pub(crate) fn on_recorded(&mut self, of: &Record, value: &Value) {
        let milli = match of.kind {
            MetricKind::Rate => Some(u64::from(value.is_true()) * 1_000),
            MetricKind::Counter | MetricKind::Trend | MetricKind::Gauge => value.milli(),
        };
        self.on_sample(&of.name, of.kind, milli);
    }

    /// A sample of a metric by its name, in thousandths.
    pub(crate) fn on_sample(&mut self, name: &str, kind: MetricKind, milli: Option<u64>) {
        // Nobody asks when anything else came last.
        let at = if kind == MetricKind::Gauge { unix_millis() } else { 0 };
        match self.own.iter_mut().find(|(known, _)| known == name) {
            Some((_, recorder)) => recorder.record(at, milli),
            None => {
                let mut recorder = OwnRecorder::new(kind);
                recorder.record(at, milli);
                self.own.push((name.to_owned(), recorder));
            }
        }
    }

    /// A connection ended on which no step waited for anything.
    pub(crate) fn on_dropped(&mut self, failure: &Failure) {
        self.causes.add(failure.class, &format!("between steps, {}", failure.cause.as_ref()), 1);
    }

    /// Bytes came that no step waited for.
    pub(crate) fn on_received(&mut self, ordinal: usize, bytes: u64) {
        if let Some(step) = self.steps.get_mut(ordinal) {
            step.received += bytes;
        }
    }

    /// A request ended; `latency` is given for an arrival's first.
    pub(crate) fn on_exchange(
        &mut self,
        ordinal: usize,
        exchange: &Exchange,
        verdict: &Checked,
        latency: Option<u64>,
    ) {
        if let Some(step) = self.steps.get_mut(ordinal) {
            step.on_exchange(exchange, verdict, latency);
        }
        if exchange.was_resent {
            self.causes.add(ErrorClass::Reset, RESENT, 1);
        }
        if let Some(failure) = &verdict.failure
            && let cause = failure.cause.as_ref()
            && !cause.is_empty()
        {
            self.causes.add(failure.class, cause, 1);
        }
    }

    /// Everything measured, as it is reported.
    pub(crate) fn totals(&mut self, dropped: u64) -> Totals {
        let steps: Vec<_> = self.steps.iter_mut().map(StepMeter::totals).collect();
        let own = self.own.iter_mut();
        let own = own.map(|(name, recorder)| (BoundedString::truncated(name), recorder.snapshot()));
        let own: BTreeMap<_, _> = own.collect();
        let groups: Vec<_> = self.groups.iter_mut().map(Recorder::snapshot).collect();
        Totals {
            iterations: self.iterations,
            interrupted: self.interrupted,
            dropped,
            iteration_duration: self.iteration_duration.snapshot(),
            start_lag: self.start_lag.snapshot(),
            coarse: 0,
            steps: BoundedVec::try_from(steps).unwrap_or_default(),
            watched: self.watched,
            saturated: self.saturated,
            causes: self.causes.clone(),
            held: self.held,
            warm_up: self.warm_up,
            groups: BoundedVec::try_from(groups).unwrap_or_default(),
            handed: BoundedVec::try_from(self.handed.clone()).unwrap_or_default(),
            own: BoundedMap::try_from(own).unwrap_or_default(),
        }
    }
}

impl StepMeter {
    fn on_exchange(&mut self, exchange: &Exchange, verdict: &Checked, latency: Option<u64>) {
        self.requests += 1;
        if let Some(failure) = &verdict.failure {
            *self.errors.of_mut(failure.class) += 1;
        }
        self.checks_passed += verdict.checks_passed;
        self.checks_failed += verdict.checks_failed;
        self.checks.resize_with(self.checks.len().max(verdict.checks.len()), Default::default);
        for (sum, check) in self.checks.iter_mut().zip(&verdict.checks) {
            sum.merge(check);
        }
        self.sent += exchange.sent;
        self.received += exchange.received;
        if let Ok(status) = &exchange.result {
            self.on_status(*status);
        }
        self.blocked.record(micros(exchange.blocked));
        if exchange.connecting > 0 {
            self.connecting.record(micros(exchange.connecting));
        }
        if exchange.tls_handshaking > 0 {
            self.tls_handshaking.record(micros(exchange.tls_handshaking));
        }
        // What was never written has no duration; a timeout has, and belongs to the tail.
        // Who only listens writes nothing, and waits.
        if exchange.sent > 0 || exchange.waiting > 0 {
            self.longest = self.longest.max(exchange.duration());
            self.duration.record(micros(exchange.duration()));
            if verdict.failure.is_some() {
                self.failed_duration.record(micros(exchange.duration()));
            }
            self.sending.record(micros(exchange.sending));
            self.waiting.record(micros(exchange.waiting));
            self.receiving.record(micros(exchange.receiving));
            if let Some(latency) = latency {
                self.latency.record(micros(latency));
            }
        }
    }

    /// The last place is kept for code 0, which stands for all codes that found no place.
    fn on_status(&mut self, status: u16) {
        let known = self.statuses.contains_key(&status);
        let place = known || self.statuses.len() < limits::STATUSES_MAX - 1;
        *self.statuses.entry(if place { status } else { 0 }).or_default() += 1;
    }

    fn totals(&mut self) -> StepTotals {
        StepTotals {
            requests: self.requests,
            failed: self.errors.sum(),
            interrupted: self.interrupted,
            errors: self.errors,
            checks_passed: self.checks_passed,
            checks_failed: self.checks_failed,
            sent: self.sent,
            received: self.received,
            statuses: BoundedMap::try_from(self.statuses.clone()).unwrap_or_default(),
            duration: self.duration.snapshot(),
            failed_duration: self.failed_duration.snapshot(),
            latency: self.latency.snapshot(),
            blocked: self.blocked.snapshot(),
            connecting: self.connecting.snapshot(),
            tls_handshaking: self.tls_handshaking.snapshot(),
            sending: self.sending.snapshot(),
            waiting: self.waiting.snapshot(),
            receiving: self.receiving.snapshot(),
            checks: BoundedVec::try_from(self.checks.clone()).unwrap_or_default(),
        }
    }
}

fn unix_millis() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}

fn micros(nanos: u64) -> u64 {
    nanos / 1_000
}

#[cfg(test)]
mod tests {
    use hyperscale_core::stats::ErrorClass;

    use super::*;
    use crate::http::failure::Failure;

    fn exchange(result: Result<u16, ErrorClass>) -> Exchange {
        let (sent, waiting) =
            if result == Err(ErrorClass::Refused) { (0, 0) } else { (10, 30_000) };
        let result = result.map_err(|class| Failure::fixed(class, ""));
        Exchange {
            result,
            blocked: 1_000,
            connecting: 0,
            tls_handshaking: 0,
            sending: 2_000,
            waiting,
            receiving: 4_999,
            ended: 0,
            sent,
            received: 7,
            was_resent: false,
        }
    }

    #[test]
    fn classes_sum_to_failed_and_refused_has_no_duration() {
        let mut meter = Meter::new(1, 0);
        let classes = [
            ErrorClass::Refused,
            ErrorClass::Reset,
            ErrorClass::Timeout,
            ErrorClass::Status,
            ErrorClass::Body,
        ];
        for class in classes {
            let failure = Some(Failure::fixed(class, class.name()));
            let verdict =
                Checked { failure, checks_passed: 1, checks_failed: 2, checks: Vec::new() };
            meter.on_exchange(0, &exchange(Err(class)), &verdict, None);
        }
        meter.on_exchange(0, &exchange(Ok(204)), &Checked::default(), Some(50_000));
        let totals = meter.totals(3);
        let step = &totals.steps[0];
        assert_eq!((totals.dropped, step.requests, step.failed), (3, 6, 5));
        let all =
            Errors { refused: 1, reset: 1, timeout: 1, status: 1, body: 1, ..Errors::default() };
        let causes: Vec<_> = totals.causes.iter().map(|(_, cause, count)| (cause, count)).collect();
        let mut expected = classes.map(|class| (class.name(), 1));
        expected.sort_unstable();
        assert_eq!(causes, expected);
        assert_eq!(step.errors, all);
        assert_eq!((step.checks_passed, step.checks_failed), (5, 10));
        assert_eq!((step.sent, step.received), (50, 42));
        assert_eq!(step.statuses.iter().collect::<Vec<_>>(), [(&204, &1)]);
        assert_eq!((step.duration.count(), step.blocked.count()), (5, 6));
        assert_eq!((step.duration.min(), step.connecting.count()), (Some(36), 0));
        assert_eq!(step.latency.max(), Some(50));
    }

    #[test]
    fn status_codes_without_a_place_are_counted_together() {
        let mut meter = Meter::new(1, 0);
        for status in 200..400 {
            meter.on_exchange(0, &exchange(Ok(status)), &Checked::default(), None);
        }
        let statuses = &meter.totals(0).steps[0].statuses;
        assert_eq!(statuses.len(), limits::STATUSES_MAX);
        assert_eq!(statuses.values().sum::<u64>(), 200);
        assert_eq!(statuses.get(&0), Some(&(200 - 63)));
    }
}
