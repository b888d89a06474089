//! All that outputs need of a job at one moment: `GET /v1/jobs/{id}/reading`.

use std::time::{Duration, UNIX_EPOCH};

use hyperscale_core::api::JobView;
use hyperscale_core::stats::StepTotals;
use hyperscale_core::time::WallTime;
use serde::{Deserialize, Serialize};

use super::series::{self, Labels, Series};
use crate::api::stats::Window;
use crate::summary::rfc3339;

/// A job now. It is cumulative, so any may be missed.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Reading {
    /// The job, `j17`.
    pub(super) id: String,
    /// The plan's name.
    pub(super) name: String,
    /// The id with the time of the submission: every `run` has the same id.
    pub(super) testid: String,
    /// Where outputs are of all jobs, who submitted it.
    #[serde(skip)]
    pub(crate) tenant: Option<String>,
    /// Whether it never changes again.
    pub(crate) terminal: bool,
    /// When its parts were begun, milliseconds since 1970; 0 before.
    pub(super) started_ms: u64,
    /// Up to when its series are, in seconds from then.
    pub(super) measured_until: f64,
    pub(super) workflows: Vec<Newest>,
    /// Empty unless they were asked for, or it has ended.
    pub(super) series: Vec<Series>,
}

/// How far the windows of a workflow have come.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(super) struct Newest {
    pub(super) name: String,
    /// When its plan time began, in seconds since load of the job was let go.
    pub(super) start: f64,
    /// What its windows will add up to at least.
    pub(super) requests: u64,
    /// Absent before the first, and once they are archived.
    pub(super) window: Option<Window>,
}

impl Reading {
    /// The gate of `run` does not know the time of day: `since` stands for the times that it lacks.
    pub(crate) fn of(job: &JobView, with_series: bool, since: WallTime) -> Self {
        let millis = |time: WallTime| Some(time.since_1970().or(since.since_1970())?.as_millis());
        let [submitted, started] = [job.times.submitted, job.times.started].map(millis);
        let dated = submitted.map(|at| timestamp(at as u64) + "-").unwrap_or_default();
        let workflows = job.workflows.iter().filter_map(|view| {
            let window = job.windows.iter().find(|window| window.workflow == view.workflow);
            let tried = view.totals.steps.iter().map(StepTotals::tried);
            // `lived` begins only after a warm-up, and ends with what is measured.
            let ran = match view.status.is_terminal() {
                true => view.plan_time.elapsed(),
                false => Duration::from_secs(view.second.into()),
            };
            Some(Newest {
                name: job.workflow_names.get(usize::from(view.workflow.get()))?.clone(),
                start: view.lived.until.saturating_sub(ran).as_secs_f64(),
                requests: tried.fold(view.totals.warm_up.requests, u64::saturating_add),
                window: window.map(Window::from),
            })
        });
        let until = job.workflows.iter().map(|view| view.lived.until).max();
        Self {
            id: job.job.to_string(),
            name: job.name.clone(),
            testid: format!("{dated}{}", job.job),
            tenant: None,
            terminal: job.status.is_terminal(),
            started_ms: started.unwrap_or(0) as u64,
            measured_until: until.unwrap_or_default().as_secs_f64(),
            workflows: workflows.collect(),
            series: if with_series || job.status.is_terminal() {
                series::of(job)
            } else {
                Vec::new()
            },
        }
    }

    /// The job's labels and those of one of its series. `job` is Prometheus' own.
    pub(super) fn labels(&self, series: &Series) -> Labels {
        let own = [("testid", &self.testid), ("job_id", &self.id), ("plan", &self.name)];
        let own = own.into_iter().chain(self.tenant.as_ref().map(|tenant| ("tenant", tenant)));
        let own = own.map(|(label, value)| (label.to_owned(), value.clone()));
        own.chain(series.labels.iter().cloned()).filter(|(_, value)| !value.is_empty()).collect()
    }

    /// So many seconds into the job, in milliseconds since 1970.
    pub(super) fn time_of(&self, seconds: f64) -> u64 {
        self.started_ms.saturating_add((seconds * 1e3) as u64)
    }
}

/// RFC 3339 in UTC, with milliseconds.
pub(super) fn timestamp(millis: u64) -> String {
    let whole = rfc3339(UNIX_EPOCH + Duration::from_millis(millis));
    format!("{}.{:03}Z", whole.trim_end_matches('Z'), millis % 1_000)
}
