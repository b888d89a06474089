//! What is known of a job that runs: its newest update, and the windows that came before.

use std::collections::{BTreeMap, VecDeque};
use std::time::Instant;

use hyperscale_runtime::api::stats::Window;
use hyperscale_runtime::api::view::{Datacenter, Job, Workflow};
use hyperscale_runtime::summary::{count_of, duration_ms, fitted, seconds};

use crate::commands::remote::standing;

/// Windows of a workflow that are kept: more than a terminal has dots for.
const WINDOWS_MAX: usize = 600;
/// Windows come so late at most if all is well, seconds.
const SILENT_AFTER: f64 = 3.0;
/// Columns of the bar in a line.
const BAR: usize = 10;

/// A job over time.
#[derive(Clone, Debug, Default)]
pub(super) struct Board {
    job: Option<Job>,
    /// Of a cluster; none where this process makes the load.
    pub(super) datacenters: Vec<Datacenter>,
    /// By workflow.
    windows: BTreeMap<String, VecDeque<Window>>,
    /// Seconds since load was let go, as last said, and when that was heard.
    heard: Option<(f64, Instant)>,
    /// The same by now.
    pub(super) elapsed: f64,
    /// When the generator was last seen at its limit, and for how many seconds in all.
    saturated: (f64, u64),
}

impl Board {
    pub(super) const fn job(&self) -> Option<&Job> {
        self.job.as_ref()
    }

    /// Takes an update. Whether it has a new window.
    pub(super) fn on_update(&mut self, job: Job, now: Instant) -> bool {
        let mut is_new = false;
        for workflow in &job.workflows {
            let kept = self.windows.entry(workflow.name.clone()).or_default();
            let follows = |one: &&Window| kept.back().is_none_or(|last| last.until < one.until);
            if let Some(window) = workflow.window.as_ref().filter(follows) {
                kept.drain(..kept.len().saturating_sub(WINDOWS_MAX));
                kept.push_back(window.clone());
                is_new = true;
            }
        }
        let times = running(&job).map(|of| began(of) + of.plan_time);
        // Between workflows, and before one has measured anything, only the clock tells.
        self.on_time(now);
        if let Some(said) = times.reduce(f64::max).filter(|said| *said >= self.elapsed - 0.5) {
            (self.heard, self.elapsed) = (Some((said, now)), said);
        }
        let saturated = job.workflows.iter().map(|of| of.saturated_seconds).sum();
        if saturated > self.saturated.1 {
            self.saturated = (self.elapsed, saturated);
        }
        self.job = Some(job);
        is_new
    }

    pub(super) fn on_time(&mut self, now: Instant) {
        if let Some((said, at)) = self.heard {
            self.elapsed = said + now.duration_since(at).as_secs_f64();
        }
    }

    /// The windows of a workflow, each with its end in seconds of the job.
    pub(super) fn windows(&self, of: &Workflow) -> impl Iterator<Item = (f64, &Window)> {
        let (all, began) = (self.windows.get(&of.name).into_iter().flatten(), began(of));
        all.map(move |window| (began + f64::from(window.until), window))
    }

    /// The share of the time that is over, and in words how long is left.
    pub(super) fn progress(&self) -> (f64, String) {
        let ends = self.job.as_ref().map_or(0.0, |job| job.expected_end);
        match ends - self.elapsed {
            left if left > 0.0 => (self.elapsed / ends, format!("{} left", seconds(left.ceil()))),
            // Nothing is known yet of how fast counted iterations go.
            _ if ends < 1.0 => (0.0, format!("{} so far", seconds(self.elapsed.floor()))),
            _ => (1.0, "ending".to_owned()),
        }
    }

    /// What is not as it should be, in a few words each, the gravest first.
    pub(super) fn alarms(&self) -> Vec<String> {
        let Some(job) = &self.job else { return Vec::new() };
        let mut all = Vec::new();
        // What is shown is the last that was heard: a worker, a manager or a gate may be gone.
        let heard = running(job).filter_map(|of| Some(self.windows(of).last()?.0));
        if let Some(silent) = heard.map(|at| self.elapsed - at).find(|of| *of > SILENT_AFTER) {
            all.push(format!("no news for {}", seconds(silent.round())));
        }
        let quiet = running(job).filter(|of| of.vus > 0).map(|of| {
            let last = self.windows(of).filter(|(_, window)| window.requests > 0).last();
            of.measured_until - last.map_or(began(of), |(at, _)| at)
        });
        if let Some(quiet) = quiet.reduce(f64::min).filter(|quiet| *quiet > SILENT_AFTER) {
            all.push(format!("no request ended in {}", seconds(quiet.round())));
        }
        let windows = running(job).filter_map(|of| of.window.as_ref());
        let missing: u32 = windows.map(|window| window.of.saturating_sub(window.shards)).sum();
        let failed: u64 = job.workflows.iter().flat_map(|of| &of.steps).map(|of| of.failed).sum();
        let dropped = job.workflows.iter().map(|of| count_of(&of.metrics, "dropped_iterations"));
        let counts =
            [(missing.into(), "shards silent"), (failed, "failed"), (dropped.sum(), "dropped")];
        all.extend(
            counts.iter().filter(|of| of.0 > 0).map(|(count, what)| format!("{count} {what}")),
        );
        if self.saturated.1 > 0 && self.elapsed - self.saturated.0 < SILENT_AFTER {
            all.push("generator saturated".to_owned());
        }
        all
    }

    /// The rate, the slowest workflow's 95th percentile and the VUs, by the newest windows.
    pub(super) fn figures(&self) -> Vec<String> {
        let all = || self.job.iter().flat_map(running);
        let windows = || all().filter_map(|of| of.window.as_ref());
        let rate = windows().map(|window| window.rate).reduce(|sum, rate| sum + rate);
        let p95 = windows().filter_map(|window| window.p95).reduce(f64::max);
        let figures = [
            rate.map(|rate| format!("{rate:.0} req/s")),
            p95.map(|ms| format!("p(95)={}", duration_ms(ms))),
            Some(format!("{} VUs", all().map(|of| u64::from(of.vus)).sum::<u64>())),
        ];
        figures.into_iter().flatten().collect()
    }

    /// As much as fits a line; what is wrong has its room first.
    pub(super) fn line(&self, columns: usize) -> String {
        let Some(job) = &self.job else { return String::new() };
        let mut line = format!("{} {}  ", job.id, standing(&job.status, job.position));
        if job.status == "running" && self.heard.is_some() {
            let (share, left) = self.progress();
            line += &format!("[{:-<BAR$}] {left}", "#".repeat((share * BAR as f64) as usize));
            for part in self.alarms().into_iter().chain(self.figures()) {
                if line.chars().count() + 2 + part.chars().count() <= columns {
                    line += &format!("  {part}");
                }
            }
        } else {
            line += &job.reason;
        }
        fitted(&line, columns).trim_end().to_owned()
    }
}

fn running(job: &Job) -> impl Iterator<Item = &Workflow> {
    job.workflows.iter().filter(|of| of.status == "running")
}

/// When its plan time began, in seconds of the job; its `start` is later by its warm-up.
fn began(of: &Workflow) -> f64 {
    (of.measured_until - f64::from(of.second)).min(of.start).max(0.0)
}
