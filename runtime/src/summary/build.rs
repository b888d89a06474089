//! A job's result as a summary.

use std::time::{Duration, SystemTime};

use hyperscale_core::ids::PartIx;
use hyperscale_core::plan::{PlanTime, grpc};
use hyperscale_core::report::Loss as CoreLoss;
use hyperscale_core::report::{
    Early, JobResult, LossKind, PartOutcome, PartRow, ThresholdOutcome, WorkflowNames,
    WorkflowResult, WorkflowStatus,
};
use hyperscale_core::stats::{CheckTotals, ErrorClass, StepTotals, Totals};

use super::document::{
    CheckResult, Checks, Cluster, Config, Datacenter, Failed, Generator, Loss, Metadata, Results,
    Rows, Step, Summary, Threshold, WarmUp, Workflow,
};
use super::format::rfc3339;
use super::metrics::{Sum, time, workflow_metrics};
use crate::api::stats::JobStats;
use crate::api::view;

const VERSION: &str = "1.0.0";
/// Less passes between the end of load and the end of a job whose worker was lost.
const OVERRUN_MIN: Duration = Duration::from_secs(5);

impl Summary {
    /// The summary of `result`, made at `now`.
    pub fn of(result: &JobResult, now: SystemTime) -> Self {
        let lived = result.ran;
        let mut sum = Sum::default();
        for (names, workflow) in named(result) {
            sum.add(&workflow.totals, &names.families);
        }
        Self {
            version: VERSION.to_owned(),
            metadata: Metadata {
                generated_at: rfc3339(now),
                hyperscale_version: env!("CARGO_PKG_VERSION").to_owned(),
                machine: None,
            },
            config: Config {
                name: result.name.clone(),
                job: result.job.to_string(),
                duration: lived.as_secs_f64(),
                times: view::Times::from(result.times),
            },
            status: view::job_status(result.status).to_owned(),
            reason: result.reason.clone(),
            degraded: result.is_degraded(),
            results: Results {
                checks: Checks { metrics: sum.checks(lived), results: checks(result) },
                metrics: sum.all(lived),
                percentiles: sum.percentiles(),
                thresholds: result.thresholds.iter().map(Threshold::from).collect(),
                errors: errors(result),
                workflows: named(result).map(|(name, one)| workflow(&name, one)).collect(),
            },
            cluster: cluster(result),
            outputs: Vec::new(),
        }
    }

    /// How wide its windows are to be, seconds: as wide as most of them are kept. Finer ones vary
    /// more, and would make every long run seem to end in trouble.
    pub fn window_width(&self) -> u32 {
        match self.config.duration {
            ..120.0 => 1,
            120.0..7_200.0 => 10,
            _ => 60,
        }
    }

    /// The same with what the job measured over time, if that is still known.
    pub fn with_windows(mut self, stats: Option<JobStats>) -> Self {
        for measured in stats.into_iter().flat_map(|stats| stats.workflows) {
            let mut all = self.results.workflows.iter_mut();
            if let Some(workflow) = all.find(|workflow| workflow.name == measured.name) {
                workflow.windows = measured.windows;
            }
        }
        self
    }
}

/// Every workflow's result with its names; a name that is missing shows as the place.
fn named(result: &JobResult) -> impl Iterator<Item = (WorkflowNames, &WorkflowResult)> {
    result.result.workflows.iter().map(|workflow| {
        let place = usize::from(workflow.workflow.get());
        let names = result.names.get(place).cloned().unwrap_or_else(|| WorkflowNames {
            name: workflow.workflow.to_string(),
            load: String::new(),
            target: String::new(),
            steps: Default::default(),
            families: Default::default(),
            checks: Default::default(),
            groups: Default::default(),
            rows: Default::default(),
        });
        (names, workflow)
    })
}

fn step_name(names: &WorkflowNames, place: usize) -> String {
    names.steps.get(place).cloned().unwrap_or_else(|| format!("step {place}"))
}

/// The `expect`s of each step together, then each of its `check`s.
fn checks(result: &JobResult) -> Vec<CheckResult> {
    let mut found = Vec::new();
    for (names, workflow) in named(result) {
        for (place, step) in workflow.totals.steps.iter().enumerate() {
            let name = format!("{}/{}", names.name, step_name(&names, place));
            let sum = |of: fn(&CheckTotals) -> u64| step.checks.iter().map(of).sum::<u64>();
            let passes = step.checks_passed.saturating_sub(sum(|check| check.passed));
            let fails = step.checks_failed.saturating_sub(sum(|check| check.failed));
            if passes + fails > 0 {
                found.push(CheckResult { name: name.clone(), passes, fails, example: None });
            }
            let of_step = names.checks.get(place).into_iter().flatten();
            for (check, totals) in of_step.zip(step.checks.iter()) {
                found.push(CheckResult {
                    name: format!("{name}: {check}"),
                    passes: totals.passed,
                    fails: totals.failed,
                    example: (!totals.example.is_empty()).then(|| totals.example.to_string()),
                });
            }
        }
    }
    found
}

fn errors(result: &JobResult) -> Vec<Failed> {
    let mut found = Vec::new();
    for (names, workflow) in named(result) {
        let mut tell = |error: &str, cause: String, count| {
            let (workflow, error) = (names.name.clone(), error.to_owned());
            found.push(Failed { workflow, error, cause, count });
        };
        let is_status = |class: ErrorClass| class == ErrorClass::Status;
        let causes = || workflow.totals.causes.iter();
        for (class, cause, count) in causes().filter(|(class, ..)| !is_status(*class)) {
            let steps = workflow.totals.steps.iter().enumerate();
            let failed = steps.filter(|(_, step)| step.errors.of(class) > 0);
            let failed: Vec<_> = failed.map(|(place, _)| step_name(&names, place)).collect();
            // Who had which of several is not known.
            let is_only = causes().filter(|(of, ..)| *of == class).count() == 1;
            let of = if is_only || failed.len() == 1 { &failed[..] } else { &[] };
            let steps = of.join(", ") + if of.is_empty() { "" } else { ": " };
            tell(class.name(), format!("{steps}{cause}"), count);
        }
        for (name, own) in workflow.totals.own.iter().filter(|(_, own)| own.refused > 0) {
            tell("record", format!("`{name}` was given no number from 0 on"), own.refused);
        }
        if let Some(cause) = dropped(workflow) {
            tell("dropped", cause.to_owned(), workflow.totals.dropped);
        }
        let wrong = causes().filter(|(class, ..)| is_status(*class));
        let wrong: Vec<u16> = wrong.filter_map(|(_, code, _)| grpc::read(code)).collect();
        for (place, step) in workflow.totals.steps.iter().enumerate() {
            let name = step_name(&names, place);
            for (status, count) in unexpected(step, &wrong) {
                let answer = match status {
                    None => "an unexpected status".to_owned(),
                    Some(code @ 300..400) => format!("{code}, and redirects are not followed"),
                    Some(code) => grpc::shown(code),
                };
                tell(ErrorClass::Status.name(), format!("{name} answered {answer}"), count);
            }
            if step.requests == 0 && step.interrupted > 0 {
                let cause = format!("{name} answered nothing until its run was over");
                tell("interrupted", cause, step.interrupted);
            }
        }
    }
    found
}

/// Why iterations were dropped though the generator kept up and nobody was lost.
fn dropped(workflow: &WorkflowResult) -> Option<&'static str> {
    let totals = &workflow.totals;
    let is_plain = totals.saturated == 0 && workflow.losses.is_empty() && workflow.has_begun();
    let is_open_loop = totals.start_lag.count() > 0;
    // Where the cap is what there is too little of, most requests wait for it.
    let requests = totals.steps.iter().map(|step| step.requests).sum::<u64>();
    let is_capped = totals.held > requests / 2;
    (totals.dropped > 0 && is_plain).then_some(if is_open_loop && is_capped {
        "no VU was free for these arrivals, since `max_rps` let requests wait"
    } else if is_open_loop {
        "no VU was free for these arrivals: raise `max_vus` (`bench`: `-c`), or the target is slow"
    } else if workflow.early == Some(Early::Vus) {
        "their VUs gave up before these iterations began"
    } else {
        "`max_duration` was over before these iterations began"
    })
}

/// What a step answered that failed by its status, as far as the totals tell codes apart; `wrong`
/// are those that failed at any step.
fn unexpected(step: &StepTotals, wrong: &[u16]) -> Vec<(Option<u16>, u64)> {
    let failed = step.errors.status;
    let codes = step.statuses.iter().filter(|(status, _)| wrong.contains(status));
    let codes: Vec<_> = codes.map(|(status, count)| (Some(*status), *count)).collect();
    let are_these = codes.iter().map(|(_, count)| count).sum::<u64>() == failed;
    match (failed, are_these) {
        (0, _) => Vec::new(),
        (_, true) => codes,
        (_, false) => vec![(None, failed)],
    }
}

impl From<&ThresholdOutcome> for Threshold {
    fn from(outcome: &ThresholdOutcome) -> Self {
        Self {
            metric: outcome.metric.clone(),
            expression: outcome.text.clone(),
            ok: outcome.ok,
            observed: outcome.observed_micro.map(|micro| micro as f64 / 1e6),
        }
    }
}

fn workflow(names: &WorkflowNames, result: &WorkflowResult) -> Workflow {
    let lived = result.measured().span();
    let warm_up = (!result.warm_up.is_zero()).then(|| WarmUp {
        duration: result.warm_up.min(result.ran).as_secs_f64(),
        iterations: result.totals.warm_up.iterations,
        requests: result.totals.warm_up.requests,
        failed: result.totals.warm_up.failed,
    });
    // Its runs ended as they should, and not with what was planned.
    let has_failed = result.status == WorkflowStatus::Completed && !result.reason.is_empty();
    let status = if has_failed { WorkflowStatus::Failed } else { result.status };
    let status = view::workflow_status(status);
    // It was over within a millisecond.
    let is_short = result.has_begun() && result.losses.is_empty();
    let steps = result.totals.steps.iter().enumerate().map(|(place, totals)| {
        let mut sum = Sum::default();
        let family = names.families.get(place).copied().unwrap_or_default();
        sum.add_step(totals, family);
        Step { name: step_name(names, place), metrics: sum.requests(lived) }
    });
    Workflow {
        name: names.name.clone(),
        load: names.load.clone(),
        target: names.target.clone(),
        status: status.to_owned(),
        reason: result.reason.clone(),
        start: result.start.as_secs_f64(),
        duration: result.ran.as_secs_f64(),
        ended_early: result.early.map(|early| match early {
            Early::Rows => "rows_used_up".to_owned(),
            Early::Vus => "vus_gave_up".to_owned(),
        }),
        unique_rows: used_rows(names, result),
        warm_up,
        held: result.totals.held,
        start_skew: millis(result.start_skew),
        shards: result.shards,
        coverage: share(result.covered_ms, result.planned_ms).or(is_short.then_some(1.0)),
        metrics: workflow_metrics(&result.totals, &names.families, lived),
        groups: groups(names, result),
        steps: steps.collect(),
        windows: Vec::new(),
    }
}

/// Which unique rows its iterations may have had.
fn used_rows(names: &WorkflowNames, result: &WorkflowResult) -> Vec<Rows> {
    let Totals { iterations, interrupted, dropped, warm_up, .. } = &*result.totals;
    let lost = result.losses.iter().filter(|loss| loss.kind == LossKind::Unreported);
    let counts = [*iterations, *interrupted, *dropped, warm_up.iterations];
    let items = counts.into_iter().chain(lost.map(|loss| loss.items));
    let Some(last) = items.fold(0, u64::saturating_add).checked_sub(1) else { return Vec::new() };
    // Several shards are not equally far, nor are the VUs of what was cut short; and of a
    // datacenter that is missing nobody may know how much it did.
    let is_even = result.shards <= 1 || result.totals.start_lag.count() > 0;
    let is_whole = result.status == WorkflowStatus::Completed && last < u64::MAX - 1;
    let last = Some(last).filter(|_| is_even && is_whole);
    rows(names, 0, last)
}

fn rows(names: &WorkflowNames, first: u64, last: Option<u64>) -> Vec<Rows> {
    let own = names.rows.iter().map(|(source, from)| Rows {
        source: source.clone(),
        first: from.saturating_add(first),
        last: last.map(|last| from.saturating_add(last)),
    });
    own.collect()
}

fn groups(names: &WorkflowNames, result: &WorkflowResult) -> Vec<Step> {
    let groups = names.groups.iter().zip(result.totals.groups.iter());
    let groups = groups.map(|(name, took)| Step {
        name: name.clone(),
        metrics: time("group_duration", took).into_iter().collect(),
    });
    groups.collect()
}

fn cluster(result: &JobResult) -> Cluster {
    let (mut covered, mut planned, mut losses) = (0, 0, Vec::new());
    let mut generator = Generator::default();
    // All of it was over within a millisecond.
    let mut all = result.result.workflows.iter();
    let is_short = all.clone().any(WorkflowResult::has_begun) && all.all(|of| of.losses.is_empty());
    for (names, workflow) in named(result) {
        generator.watched_seconds += workflow.totals.watched;
        generator.saturated_seconds += workflow.totals.saturated;
        covered += workflow.covered_ms;
        planned += workflow.planned_ms;
        let is_told = |loss: &&CoreLoss| {
            // What only time ends plans no items: there a gap is its length.
            let is_gap = loss.until >= loss.from.after(Duration::from_secs(1));
            loss.items > 0 || loss.kind == LossKind::Parked || is_gap
        };
        let known = workflow.losses.iter().filter(is_told);
        let at = |time: PlanTime| time.elapsed().saturating_add(workflow.start).as_secs_f64();
        losses.extend(known.map(|loss| {
            Loss {
                workflow: names.name.clone(),
                datacenter: datacenter(result, loss.part),
                shard: loss.shard.get(),
                worker: loss.worker.get(),
                kind: match loss.kind {
                    LossKind::Unreported => "unreported",
                    LossKind::Parked => "parked",
                    LossKind::Unserved => "unserved",
                }
                .to_owned(),
                from: at(loss.from),
                until: at(loss.until),
                items: Some(loss.items).filter(|items| *items < u64::MAX),
                numbers: loss.numbers.map(|of| [of.first, of.last, of.step]),
                unique_rows: loss
                    .numbers
                    .map(|of| rows(&names, of.first, Some(of.last)))
                    .unwrap_or_default(),
            }
        }));
    }
    Cluster {
        workers: result.result.workers,
        workers_lost: result.result.workers_lost,
        overrun: overrun(result).map(|by| by.as_secs_f64()),
        coverage: share(covered, planned).or(is_short.then_some(1.0)),
        datacenters: result.parts.iter().map(|row| part(row, is_short)).collect(),
        generator,
        losses,
    }
}

fn overrun(result: &JobResult) -> Option<Duration> {
    let took = result.times.ended.since_1970()?.checked_sub(result.times.started.since_1970()?)?;
    let first = result.result.workflows.iter().map(|workflow| workflow.start).min()?;
    let over = took.checked_sub(first.saturating_add(result.ran))?;
    (result.result.workers_lost > 0 && over >= OVERRUN_MIN).then_some(over)
}

fn part(row: &PartRow, is_short: bool) -> Datacenter {
    Datacenter {
        name: row.datacenter.clone(),
        outcome: match row.outcome {
            PartOutcome::Completed => "completed",
            PartOutcome::Failed => "failed",
            PartOutcome::Cancelled => "cancelled",
            PartOutcome::Missing => "missing",
            PartOutcome::Refused => "refused",
        }
        .to_owned(),
        reason: row.reason.clone(),
        workers: row.workers,
        workers_lost: row.workers_lost,
        coverage: share(row.covered_ms, row.planned_ms).or(is_short.then_some(1.0)),
    }
}

fn datacenter(result: &JobResult, part: PartIx) -> String {
    let row = result.parts.get(usize::from(part.get()));
    row.map_or_else(|| part.to_string(), |row| row.datacenter.clone())
}

/// Rounded down: a hole must not look like none.
fn share(part: u64, whole: u64) -> Option<f64> {
    (whole > 0).then(|| (part as f64 / whole as f64 * 1e6).floor() / 1e6)
}

fn millis(span: Duration) -> f64 {
    span.as_secs_f64() * 1000.0
}
