//! Totals as metrics with k6's names.

use std::collections::BTreeMap;
use std::time::Duration;

use hyperscale_core::plan::{Family, MetricKind, RequestPart, session};
use hyperscale_core::stats::{
    ErrorClass, Errors, Histogram, Recorded, StepTotals, Totals, per_second,
};

use super::count::Count;
use super::document::{Counter, Metric, Rate, Values};
use super::format::micros;
use super::trend::{gauge, percentiles, recorded_trend, trend};

/// Sums over steps, workflows or both.
#[derive(Clone, Default, Debug)]
pub(super) struct Sum {
    pub(super) checks_passed: u64,
    pub(super) checks_failed: u64,
    requests: [Requests; Family::ALL.len()],
    /// Whose numbers there are if there were no requests.
    family: Family,
    sent: u64,
    received: u64,
    iterations: u64,
    interrupted: u64,
    dropped: u64,
    iteration_duration: Histogram,
    start_lag: Histogram,
    own: BTreeMap<String, Recorded>,
}

/// Requests of one family.
#[derive(Clone, Default, Debug)]
struct Requests {
    ended: u64,
    tried: u64,
    failed: u64,
    open: u64,
    errors: Errors,
    statuses: BTreeMap<u16, u64>,
    times: [Histogram; TIMES.len()],
    failed_duration: Histogram,
}

/// What an answer on a WebSocket is read as.
const OK: u16 = 200;

/// What a metric of the plan's own contains: a number without a unit.
pub(super) const OWN: &str = "custom";

const TIMES: [&str; 8] = [
    "http_req_duration",
    "http_req_latency",
    "http_req_blocked",
    "http_req_connecting",
    "http_req_tls_handshaking",
    "http_req_sending",
    "http_req_waiting",
    "http_req_receiving",
];

impl Sum {
    /// Adds a workflow with all its steps, which are of these families, or else of HTTP.
    pub(super) fn add(&mut self, totals: &Totals, families: &[Family]) {
        self.iterations += totals.iterations;
        self.interrupted += totals.interrupted;
        self.dropped += totals.dropped;
        self.iteration_duration.merge(&totals.iteration_duration);
        self.start_lag.merge(&totals.start_lag);
        for (name, recorded) in &totals.own {
            let nothing = || Recorded::new(recorded.kind);
            self.own.entry(name.to_string()).or_insert_with(nothing).merge(recorded);
        }
        let families = families.iter().copied().chain(std::iter::repeat(Family::Http));
        for (step, family) in totals.steps.iter().zip(families) {
            self.add_step(step, family);
        }
    }

    /// Adds one step.
    pub(super) fn add_step(&mut self, step: &StepTotals, family: Family) {
        self.checks_passed += step.checks_passed;
        self.checks_failed += step.checks_failed;
        self.sent += step.sent;
        self.received += step.received;
        self.requests[family as usize].add(step);
        self.family = family;
    }

    /// Checks, as k6 names them.
    pub(super) fn checks(&self, lived: Duration) -> Vec<Metric> {
        let total = self.checks_passed + self.checks_failed;
        vec![
            counter("checks_total", "default", total, lived),
            rate("checks_succeeded", self.checks_passed, total),
            rate("checks_failed", self.checks_failed, total),
        ]
    }

    /// Requests and bytes.
    pub(super) fn requests(&self, lived: Duration) -> Vec<Metric> {
        let all = || Family::ALL.into_iter().zip(&self.requests);
        let is_used = |of: &Requests| of.tried + of.open > 0;
        let is_only = all().all(|(_, of)| !is_used(of));
        let mut found = Vec::new();
        for (family, of) in all() {
            if is_used(of) || family == self.family && is_only {
                let metrics = of.metrics(family, lived).into_iter();
                found.extend(metrics.map(|one| Metric { name: family.named(&one.name), ..one }));
            }
        }
        found.push(counter("data_sent", "data", self.sent, lived));
        found.push(counter("data_received", "data", self.received, lived));
        found
    }

    /// Of durations and latencies, by their names.
    pub(super) fn percentiles(&self) -> BTreeMap<String, Vec<[f64; 2]>> {
        let all = Family::ALL.into_iter().zip(&self.requests).flat_map(|(family, of)| {
            let times = TIMES.iter().zip(&of.times).take(2);
            times.map(move |(name, samples)| (family.named(name), percentiles(samples)))
        });
        all.filter(|(_, points)| !points.is_empty()).collect()
    }

    /// Requests, bytes and iterations.
    pub(super) fn all(&self, lived: Duration) -> Vec<Metric> {
        let mut found = self.requests(lived);
        found.push(counter("iterations", "default", self.iterations, lived));
        found.push(counter("iterations_interrupted", "default", self.interrupted, lived));
        found.push(counter("dropped_iterations", "default", self.dropped, lived));
        found.extend(time("iteration_duration", &self.iteration_duration));
        found.extend(time("iteration_start_lag", &self.start_lag));
        let checks = self.checks_passed + self.checks_failed;
        if checks > 0 {
            found.push(rate("checks", self.checks_passed, checks));
        }
        found.extend(self.own.iter().filter_map(|(name, recorded)| own(name, recorded, lived)));
        found
    }
}

impl Requests {
    fn add(&mut self, step: &StepTotals) {
        self.ended += step.requests;
        self.tried += step.tried();
        self.failed += step.failed;
        self.open += step.interrupted;
        self.errors.merge(step.errors);
        for (status, count) in step.statuses.iter() {
            *self.statuses.entry(*status).or_default() += count;
        }
        let times = [
            &step.duration,
            &step.latency,
            &step.blocked,
            &step.connecting,
            &step.tls_handshaking,
            &step.sending,
            &step.waiting,
            &step.receiving,
        ];
        self.failed_duration.merge(&step.failed_duration);
        for (samples, histogram) in self.times.iter_mut().zip(times) {
            samples.merge(histogram);
        }
    }

    /// With the names that HTTP has for them.
    fn metrics(&self, family: Family, lived: Duration) -> Vec<Metric> {
        // A message has none.
        let is_said = |status| family == Family::Http || status != OK;
        let mut found = vec![counter("http_reqs", "default", self.tried, lived)];
        if self.ended > 0 {
            found.push(rate("http_req_failed", self.failed, self.ended));
        }
        for (name, samples) in TIMES.iter().zip(&self.times) {
            found.extend(time(name, samples));
            if *name == "http_req_duration" && !self.failed_duration.is_empty() {
                let good = samples.since(&self.failed_duration);
                found.extend(time("http_req_duration{expected_response:true}", &good));
            }
        }
        for (status, count) in self.statuses.iter().filter(|(status, _)| is_said(**status)) {
            let name = format!("http_reqs{{{}}}", RequestPart::Status(*status, *status));
            found.push(counter(&name, "default", *count, lived));
        }
        // What was not sent is no part of `http_reqs`.
        let sent = ErrorClass::ALL.into_iter().filter(|class| *class != ErrorClass::Unsent);
        for class in sent {
            let count = self.errors.of(class);
            if count > 0 {
                let name = format!("http_reqs{{error:{}}}", class.name());
                found.push(counter(&name, "default", count, lived));
            }
        }
        if self.open > 0 {
            found.push(counter("http_reqs_interrupted", "default", self.open, lived));
        }
        found
    }
}

/// A count per second of lived time; 0 if there was no load.
pub fn rate_of(count: u64, lived: Duration) -> f64 {
    per_second(count, lived).map_or(0.0, |(part, whole)| micros(part as f64 / whole as f64 / 1e6))
}

/// The metrics of the totals of a workflow whose load lived so long.
pub fn workflow_metrics(totals: &Totals, families: &[Family], lived: Duration) -> Vec<Metric> {
    let mut sum = Sum::default();
    sum.add(totals, families);
    sum.all(lived)
}

fn counter(name: &str, contains: &str, count: u64, lived: Duration) -> Metric {
    let (rate, count) = (rate_of(count, lived), count.into());
    metric(name, "counter", contains, Values::Counter(Counter { count, rate }))
}

fn own_counter(name: &str, milli: u64, lived: Duration) -> Metric {
    let (rate, count) = (rate_of(milli, lived) / 1e3, Count::of_milli(milli));
    metric(name, "counter", OWN, Values::Counter(Counter { count, rate }))
}

fn rate(name: &str, matches: u64, total: u64) -> Metric {
    let rate = if total > 0 { micros(matches as f64 / total as f64) } else { 0.0 };
    metric(name, "rate", "default", Values::Rate(Rate { rate, matches, total }))
}

/// A metric of the plan's own; nothing for a trend or a gauge without samples.
fn own(name: &str, recorded: &Recorded, lived: Duration) -> Option<Metric> {
    let of_session = session::metrics().find(|(known, _)| *known == name);
    let contains = match of_session {
        None => OWN,
        Some((_, MetricKind::Trend)) => "time",
        Some(_) => "default",
    };
    let found = own_metric(name, recorded, lived)?;
    Some(Metric { contains: contains.to_owned(), ..found })
}

fn own_metric(name: &str, recorded: &Recorded, lived: Duration) -> Option<Metric> {
    Some(match recorded.kind {
        MetricKind::Counter => own_counter(name, recorded.sum_milli, lived),
        MetricKind::Rate => rate(name, recorded.hits, recorded.samples),
        MetricKind::Gauge => metric(name, "gauge", OWN, Values::Gauge(gauge(recorded)?)),
        MetricKind::Trend => metric(name, "trend", OWN, Values::Trend(recorded_trend(recorded)?)),
    })
}

pub(super) fn time(name: &str, samples: &Histogram) -> Option<Metric> {
    Some(metric(name, "trend", "time", Values::Trend(trend(samples)?)))
}

fn metric(name: &str, kind: &str, contains: &str, values: Values) -> Metric {
    Metric { name: name.to_owned(), kind: kind.to_owned(), contains: contains.to_owned(), values }
}
