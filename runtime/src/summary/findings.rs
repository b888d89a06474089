//! What a summary comes to, in sentences: the same for a terminal and for a report.

use std::collections::BTreeSet;

use hyperscale_core::plan::Family;
use hyperscale_core::plan::raw::RawDuration;

use super::document::{Summary, Threshold, Workflow};
use super::format::{coverage, duration_ms, percent, seconds, short};
use super::requests::{Requests, count_of, trend_of};
use super::sheet::Tone;
use super::trend::columns;
use crate::outputs::Delivery;

impl Summary {
    /// The verdict in a line, by the order of exit codes. It is good only if thresholds say so or
    /// nothing went wrong.
    pub fn headline(&self) -> (Tone, String) {
        let thresholds = &self.results.thresholds;
        let count = |ok| thresholds.iter().filter(|one| one.ok == Some(ok)).count();
        let (held, failed, all) = (count(true), count(false), thresholds.len());
        let is_open = thresholds.iter().any(Threshold::is_open);
        let flaws = self.flaws().join(", ");
        let (tone, verdict) = match self.status.as_str() {
            "cancelled" => (Tone::Doubtful, "CANCELLED before its end".to_owned()),
            status if self.degraded || status == "partial" => {
                (Tone::Bad, "DEGRADED: load is missing or was not issued".to_owned())
            }
            _ if is_open => (Tone::Bad, "DEGRADED: a threshold is not known throughout".to_owned()),
            _ if failed > 0 => (Tone::Bad, format!("FAILED: {failed} of {all} thresholds crossed")),
            "completed" if held > 0 => {
                (Tone::Good, format!("PASSED: {held} of {all} thresholds held"))
            }
            "completed" if flaws.is_empty() => (Tone::Good, "COMPLETED without errors".to_owned()),
            "completed" => (Tone::Doubtful, "COMPLETED".to_owned()),
            status => (Tone::Bad, status.replace('_', " ").to_uppercase()),
        };
        (tone, if flaws.is_empty() { verdict } else { format!("{verdict}; {flaws}") })
    }

    pub(crate) fn flaws(&self) -> Vec<String> {
        let results = &self.results;
        let has_failed = |one: &&Workflow| one.status == "failed";
        let requests = Requests::among(&results.metrics).map(|of| of.failed).sum();
        let checks = results.checks.results.iter().map(|check| check.fails).sum();
        let sessions = ["ws_sessions_dropped", "sse_sessions_dropped"];
        let unanswered = results.errors.iter().filter(|one| one.error == "interrupted");
        let counts = [
            (requests, "request", "failed"),
            // An `expect` is both.
            (if requests == checks { 0 } else { checks }, "check", "failed"),
            (unanswered.map(|one| one.count).sum(), "request", "unanswered"),
            (count_of(&results.metrics, "dropped_iterations"), "iteration", "dropped"),
            (sessions.iter().map(|of| count_of(&results.metrics, of)).sum(), "session", "dropped"),
            (results.workflows.iter().filter(has_failed).count() as u64, "workflow", "failed"),
        ];
        let told = counts.into_iter().filter(|(count, ..)| *count > 0);
        told.map(|(count, what, how)| format!("{} {how}", several(count, what))).collect()
    }

    /// What was run, for how long and by whom.
    pub(crate) fn byline(&self) -> String {
        let (config, cluster) = (&self.config, &self.cluster);
        let workers = several(cluster.workers.into(), "worker");
        let lost = match cluster.workers_lost {
            0 => String::new(),
            lost => format!(" ({lost} lost)"),
        };
        let (ran, covered) = (duration_ms(config.duration * 1e3), coverage(cluster.coverage));
        let targets: BTreeSet<_> = self.results.workflows.iter().map(|of| &*of.target).collect();
        let targets = Vec::from_iter(targets).join(", ");
        format!(
            "{} ({}) on {targets}, {ran}, {workers}{lost}, coverage: {covered}",
            config.name, config.job
        )
    }

    /// What a reader has to know before the figures.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let reason = Some(&self.reason).filter(|reason| !reason.is_empty());
        let mut all: Vec<_> = reason.map(|why| format!("reason: {why}")).into_iter().collect();
        all.extend(self.saturation());
        all.extend(self.cluster.overrun.map(|by| {
            format!(
                "the job took {by:.0}s longer than its plan time, which stands still while \
                 managers and workers are all lost: the target may have seen load up to so much \
                 later than is said here"
            )
        }));
        all.extend(self.shortfalls());
        for Workflow { name, status, reason, ended_early, .. } in &self.results.workflows {
            if let Some(why) = ended_early {
                all.push(format!("{name} ended before its time: {}", why.replace('_', " ")));
            }
            let is_said = *status == self.status && self.reason.contains(reason);
            if status != "completed" && !is_said {
                all.push(format!("{name} {status}: {reason}").trim_end_matches(": ").to_owned());
            }
        }
        all
    }

    /// What outputs lack.
    pub fn shortfalls(&self) -> impl Iterator<Item = String> {
        self.outputs.iter().filter_map(Delivery::shortfall)
    }

    /// That the generator was at its limit, if it was.
    pub(crate) fn saturation(&self) -> Option<String> {
        let generator = self.cluster.generator;
        let share = generator.saturated_seconds * 100 / generator.watched_seconds.max(1);
        (generator.saturated_seconds > 0).then(|| {
            format!(
                "SATURATED: the load generator was at its limit for {} % of the time: what was \
                 measured then tells of it, not of the target; use more cores or workers",
                share.max(1)
            )
        })
    }

    /// Of a threshold that failed: how far off it is, and where and when that was worst.
    pub(crate) fn miss(&self, threshold: &Threshold) -> Option<String> {
        let parts = [threshold.gap(), self.worst_step(threshold), self.worst_time(threshold)];
        let parts: Vec<String> = parts.into_iter().flatten().collect();
        (threshold.ok == Some(false) && !parts.is_empty()).then(|| parts.join("; "))
    }

    fn worst_step(&self, threshold: &Threshold) -> Option<String> {
        let (family, metric) = Family::of_name(threshold.name());
        let is_about = |(workflow, _, of): &(&Workflow, _, Requests)| {
            threshold.is_about(workflow) && of.family == family
        };
        let steps: Vec<_> = self.steps().filter(is_about).collect();
        let values = steps.iter().filter_map(|(workflow, step, of)| {
            let value = if metric == "http_req_failed" {
                of.failed_share()
            } else {
                let all = columns(&trend_of(&step.metrics, threshold.name())?);
                // Of a percentile that is not listed, a high one tells where to look.
                all.iter().find(|(name, _)| *name == threshold.stat()).unwrap_or(&all[5]).1
            };
            Some((value, self.name_of(workflow, step)))
        });
        let (_, name) = values.max_by(|one, other| one.0.total_cmp(&other.0))?;
        (steps.len() > 1).then(|| format!("worst at `{name}`"))
    }

    fn worst_time(&self, threshold: &Threshold) -> Option<String> {
        let (_, metric) = Family::of_name(threshold.name());
        let workflows = self.results.workflows.iter().filter(|of| threshold.is_about(of));
        let windows = workflows.flat_map(|of| of.windows.iter().map(|window| (of.start, window)));
        let values = windows.filter_map(|(start, window)| {
            let value = match metric.as_str() {
                "http_req_duration" => window.p95?,
                // A few failures more or less are chance.
                "http_req_failed" => window.failed as f64 / window.seconds() + 5.0,
                "dropped_iterations" => window.dropped as f64 / window.seconds(),
                _ => return None,
            };
            Some((value, start + f64::from(window.from)))
        });
        let mut values: Vec<(f64, f64)> = values.collect();
        values.sort_by(|one, other| one.0.total_cmp(&other.0));
        let ((worst, at), (usual, _)) = (values.last()?, values.get(values.len() / 4)?);
        // What was as bad all the time has no moment to look at.
        (*worst > usual * 2.0).then(|| format!("peak at {}", seconds(at.round())))
    }
}

impl Threshold {
    /// How it came out.
    pub const fn tone(&self) -> Tone {
        match (self.ok, self.observed) {
            (Some(true), _) => Tone::Good,
            (Some(false), _) => Tone::Bad,
            (None, Some(_)) => Tone::Doubtful,
            (None, None) => Tone::Plain,
        }
    }

    /// The same as a sign.
    pub(crate) fn mark(&self) -> &'static str {
        if self.is_open() { "?" } else { self.tone().mark() }
    }

    /// The left side of the expression with what was observed, in the metric's unit.
    pub fn reading(&self) -> String {
        let told = |value| format!("{}={}", self.stat(), self.shown(value));
        match (self.ok, self.observed) {
            (None, None) => "not run".to_owned(),
            (Some(_), None) => "no samples".to_owned(),
            (Some(_), Some(value)) => told(value),
            (None, Some(value)) => {
                format!("{} as far as that is known: some seconds came together", told(value))
            }
        }
    }

    /// How far what was observed is from the bound.
    fn gap(&self) -> Option<String> {
        let bound = self.expression.rsplit(['<', '>', '=']).next()?.split_whitespace().next()?;
        let span = || bound.parse::<RawDuration>().ok().map(|span| span.0.as_secs_f64() * 1e3);
        let gap = self.observed? - bound.parse().ok().or_else(span)?;
        let side = if gap > 0.0 { "above" } else { "below" };
        (gap != 0.0)
            .then(|| format!("{} {side} the limit", self.shown(gap.abs()).replace('%', " points")))
    }

    /// Whether it bounds all steps of a workflow from above. Which have a tag, no summary knows.
    fn is_about(&self, workflow: &Workflow) -> bool {
        let selector = &self.metric[self.name().len()..];
        let is_chosen =
            selector.is_empty() || selector == format!("{{workflow:{}}}", workflow.name);
        is_chosen && !self.expression.contains('>')
    }

    fn name(&self) -> &str {
        self.metric.split('{').next().unwrap_or_default()
    }

    fn stat(&self) -> &str {
        self.expression.split(['<', '>', '=', '!']).next().unwrap_or_default().trim()
    }

    fn shown(&self, value: f64) -> String {
        let (_, metric) = Family::of_name(self.name());
        let times = ["http_req_", "iteration_", "group_"];
        match metric.as_str() {
            _ if self.stat() == "count" => short(value),
            "http_req_failed" | "checks" | "coverage" => percent(value),
            _ if times.iter().any(|name| metric.starts_with(name)) => duration_ms(value),
            _ => short(value),
        }
    }
}

/// `1 worker`, `2 workers`.
pub fn several(count: u64, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
