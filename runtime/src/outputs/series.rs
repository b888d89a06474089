//! The totals of a job as series with labels, under k6's names.
//!
//! They are what the summary counts, so a warm-up is in none but its own. The names of a plan's own
//! metrics are labels: on a gate, one plan must not define what another's series is.

use std::collections::BTreeMap;

use hyperscale_core::api::JobView;
use hyperscale_core::plan::{Family, MetricKind, RequestPart, session};
use hyperscale_core::report::WorkflowView;
use hyperscale_core::stats::{ErrorClass, Histogram, Recorded, StepTotals};
use serde::{Deserialize, Serialize};

use super::exponential::Exponential;

pub(super) const SECONDS: &str = "seconds";
pub(super) const BYTES: &str = "bytes";

pub(super) type Labels = Vec<(String, String)>;

/// Series as they were at a millisecond since 1970.
pub(super) type Samples<'a> = (&'a [Series], u64);

/// One series of a job, now.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(super) struct Series {
    /// With its prefix, and without what a format adds for its unit and its kind.
    pub(super) name: String,
    /// `seconds`, `bytes` or nothing.
    pub(super) unit: String,
    /// Beside those of the job.
    pub(super) labels: Labels,
    pub(super) value: Value,
}

/// Counters and histograms count from the start of the job.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Value {
    Counter(f64),
    Gauge(f64),
    Histogram(Exponential),
}

/// Steps may have the same name, and are one series then.
#[derive(Default)]
struct Sums(BTreeMap<(String, &'static str, Labels), Value>);

type Pairs<'a> = [(&'a str, &'a str)];

/// All series of a job.
pub(super) fn of(job: &JobView) -> Vec<Series> {
    let mut sums = Sums::default();
    sums.gauge("job_running", &[], u8::from(!job.status.is_terminal()).into());
    for threshold in &job.thresholds {
        // One without samples counts as failed, which it has not while they may still come.
        let is_judged = job.status.is_terminal() || threshold.observed_micro.is_some();
        if let Some(ok) = threshold.ok.filter(|_| is_judged) {
            let labels = [("metric", &*threshold.metric), ("expression", &*threshold.text)];
            sums.gauge("threshold_ok", &labels, u8::from(ok).into());
        }
    }
    for view in &job.workflows {
        let place = usize::from(view.workflow.get());
        let Some((name, steps)) = job.workflow_names.get(place).zip(job.steps.get(place)) else {
            continue;
        };
        sums.workflow(name, view);
        for ((step, family), totals) in steps.iter().zip(&view.totals.steps) {
            sums.step([("workflow", name), ("step", step)], *family, totals);
        }
    }
    let series = sums.0.into_iter().map(|((name, unit, labels), value)| Series {
        name: format!("hyperscale_{name}"),
        unit: unit.to_owned(),
        labels,
        value,
    });
    series.collect()
}

impl Series {
    /// Its name as Prometheus has it.
    pub(super) fn family(&self) -> String {
        let total = if matches!(self.value, Value::Counter(_)) { "_total" } else { "" };
        let link = if self.unit.is_empty() { "" } else { "_" };
        format!("{}{link}{}{total}", self.name, self.unit)
    }

    /// What it was before it counted anything; a gauge was nothing.
    pub(super) fn zero(&self) -> Option<Self> {
        let value = match self.value {
            Value::Counter(_) => Value::Counter(0.0),
            Value::Histogram(_) => Value::Histogram(Exponential::default()),
            Value::Gauge(_) => return None,
        };
        Some(Self { value, ..self.clone() })
    }

    /// It as plain numbers: for each an ending of its name, and a bucket's bound.
    pub(super) fn samples(&self) -> Vec<(&'static str, Option<String>, f64)> {
        let histogram = match &self.value {
            Value::Counter(value) | Value::Gauge(value) => return vec![("", None, *value)],
            Value::Histogram(histogram) => histogram,
        };
        // Powers of two are bounds of the exponential buckets too, so no count is estimated.
        let powers = if self.unit == SECONDS { (-12..7).step_by(1) } else { (-4..33).step_by(2) };
        let buckets = powers.map(|power| (2_f64.powi(power).to_string(), histogram.up_to(power)));
        let buckets = buckets.chain([("+Inf".to_owned(), histogram.count())]);
        let buckets = buckets.map(|(bound, count)| ("_bucket", Some(bound), count as f64));
        let sums = [("_sum", None, histogram.sum), ("_count", None, histogram.count() as f64)];
        buckets.chain(sums).collect()
    }
}

impl Sums {
    fn workflow(&mut self, name: &str, view: &WorkflowView) {
        let (of, totals) = ([("workflow", name)], &view.totals);
        self.gauge("vus", &of, view.vus.into());
        for (name, unit, count) in [
            ("iterations", "", totals.iterations),
            ("iterations_interrupted", "", totals.interrupted),
            ("dropped_iterations", "", totals.dropped),
            ("warm_up_reqs", "", totals.warm_up.requests),
            ("generator_saturated", SECONDS, totals.saturated),
        ] {
            self.count(name, unit, &of, count as f64);
        }
        self.time("iteration_duration", &of, &totals.iteration_duration);
        self.time("iteration_start_lag", &of, &totals.start_lag);
        for (metric, recorded) in &totals.own {
            self.own([of[0], ("metric", metric)], recorded);
        }
    }

    fn step(&mut self, of: [(&str, &str); 2], family: Family, step: &StepTotals) {
        let named = |name| family.named(name);
        let with = |label, value| [of[0], of[1], (label, value)];
        self.count(&named("http_reqs"), "", &of, step.tried() as f64);
        self.count(&named("http_req_failed"), "", &of, step.failed as f64);
        self.count("data_sent", BYTES, &of, step.sent as f64);
        self.count("data_received", BYTES, &of, step.received as f64);
        if step.checks_passed > 0 || step.checks_failed > 0 {
            self.count("checks", "", &with("result", "pass"), step.checks_passed as f64);
            self.count("checks", "", &with("result", "fail"), step.checks_failed as f64);
        }
        for class in ErrorClass::ALL.into_iter().filter(|class| step.errors.of(*class) > 0) {
            let count = step.errors.of(class) as f64;
            self.count(&named("http_req_errors"), "", &with("error", class.name()), count);
        }
        for (status, count) in step.statuses.iter() {
            // As thresholds select it, which is by name for gRPC.
            let part = RequestPart::Status(*status, *status).to_string();
            let status = ("status", part.rsplit(':').next().unwrap_or_default());
            self.count(&named("http_responses"), "", &[of[0], of[1], status], *count as f64);
        }
        self.time(&named("http_req_duration"), &of, &step.duration);
        // By workflow: by step these would be most of all series.
        for (name, samples) in [
            ("http_req_latency", &step.latency),
            ("http_req_blocked", &step.blocked),
            ("http_req_connecting", &step.connecting),
            ("http_req_tls_handshaking", &step.tls_handshaking),
            ("http_req_sending", &step.sending),
            ("http_req_waiting", &step.waiting),
            ("http_req_receiving", &step.receiving),
        ] {
            self.time(&named(name), &of[..1], samples);
        }
    }

    /// What is recorded by name, in thousandths: by the plan, or of sessions and streams.
    fn own(&mut self, of: [(&str, &str); 2], recorded: &Recorded) {
        let (name, sum) = (of[1].1, recorded.sum_milli as f64 / 1e3);
        let is_ours = session::metrics().any(|known| known == (name, recorded.kind));
        match recorded.kind {
            MetricKind::Counter if is_ours => self.count(name, "", &of[..1], sum),
            MetricKind::Trend if is_ours => self.time(name, &of[..1], &recorded.trend),
            MetricKind::Counter => self.count("custom_counter", "", &of, sum),
            MetricKind::Gauge if recorded.samples == 0 => {}
            MetricKind::Gauge => self.gauge("custom_gauge", &of, recorded.last.1 as f64 / 1e3),
            MetricKind::Rate => {
                let zeros = recorded.samples.saturating_sub(recorded.hits);
                for (condition, count) in [("nonzero", recorded.hits), ("zero", zeros)] {
                    let labels = [of[0], of[1], ("condition", condition)];
                    self.count("custom_rate", "", &labels, count as f64);
                }
            }
            MetricKind::Trend => {
                self.spread("custom_trend", "", &of, &recorded.trend, 1e-3);
                self.spread("custom_trend", "", &of, &recorded.large, 1e3);
            }
        }
    }

    fn count(&mut self, name: &str, unit: &'static str, labels: &Pairs<'_>, count: f64) {
        if let Value::Counter(sum) = self.entry(name, unit, labels, Value::Counter(0.0)) {
            *sum += count;
        }
    }

    fn gauge(&mut self, name: &str, labels: &Pairs<'_>, value: f64) {
        self.entry(name, "", labels, Value::Gauge(value));
    }

    fn time(&mut self, name: &str, labels: &Pairs<'_>, samples: &Histogram) {
        self.spread(name, SECONDS, labels, samples, 1e-6);
    }

    fn spread(&mut self, name: &str, unit: &'static str, of: &Pairs<'_>, all: &Histogram, by: f64) {
        let empty = Value::Histogram(Exponential::default());
        if !all.is_empty()
            && let Value::Histogram(sum) = self.entry(name, unit, of, empty)
        {
            sum.add(all, by);
        }
    }

    fn entry(&mut self, name: &str, unit: &'static str, of: &Pairs<'_>, new: Value) -> &mut Value {
        let labels = of.iter().map(|(label, value)| ((*label).to_owned(), (*value).to_owned()));
        self.0.entry((name.to_owned(), unit, labels.collect())).or_insert(new)
    }
}
