//! The few figures of a list of metrics that everybody looks at first.

use hyperscale_core::plan::Family;

use super::document::{Metric, Step, Summary, Trend, Values, Workflow};

/// The requests of a job, a workflow or a step that speak one protocol.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Requests {
    /// What they speak.
    pub family: Family,
    /// How many were sent and ended.
    pub count: u64,
    /// Of those, per second.
    pub rate: f64,
    /// How many were judged: those that could not be sent are among them.
    pub judged: u64,
    /// Of those, failed.
    pub failed: u64,
    /// From the first byte sent to the last received; `None` without samples.
    pub duration: Option<Trend>,
    /// Of an open loop, the same from the planned start.
    pub latency: Option<Trend>,
}

impl Requests {
    /// Those of every protocol that is among `metrics`.
    pub fn among(metrics: &[Metric]) -> impl Iterator<Item = Self> {
        Family::ALL.into_iter().filter_map(|family| {
            let Values::Counter(all) = find(metrics, &family.named("http_reqs"))? else {
                return None;
            };
            let (failed, judged) = match find(metrics, &family.named("http_req_failed")) {
                Some(Values::Rate(share)) => (share.matches, share.total),
                _ => (0, 0),
            };
            let [duration, latency] = ["http_req_duration", "http_req_latency"]
                .map(|name| trend_of(metrics, &family.named(name)));
            let (count, rate) = (all.count.whole, all.rate);
            Some(Self { family, count, rate, judged, failed, duration, latency })
        })
    }

    /// The share that failed, from 0 to 1.
    pub fn failed_share(&self) -> f64 {
        self.failed as f64 / self.judged.max(1) as f64
    }
}

impl Summary {
    /// Every step with its workflow and its requests.
    pub(crate) fn steps(&self) -> impl Iterator<Item = (&Workflow, &Step, Requests)> {
        self.results.workflows.iter().flat_map(|workflow| {
            let steps = workflow.steps.iter();
            steps.filter_map(move |of| Some((workflow, of, Requests::among(&of.metrics).next()?)))
        })
    }

    /// What a step is called where all steps are listed.
    pub(crate) fn name_of(&self, workflow: &Workflow, step: &Step) -> String {
        match self.results.workflows.len() {
            1 => step.name.clone(),
            _ => format!("{}/{}", workflow.name, step.name),
        }
    }
}

/// The sum of a counter; 0 if there is none.
pub fn count_of(metrics: &[Metric], name: &str) -> u64 {
    match find(metrics, name) {
        Some(Values::Counter(counter)) => counter.count.whole,
        _ => 0,
    }
}

/// The values of a trend, if it has samples.
pub fn trend_of(metrics: &[Metric], name: &str) -> Option<Trend> {
    match find(metrics, name)? {
        Values::Trend(trend) => Some(*trend),
        _ => None,
    }
}

fn find<'a>(metrics: &'a [Metric], name: &str) -> Option<&'a Values> {
    metrics.iter().find(|metric| metric.name == name).map(|metric| &metric.values)
}
