use std::time::{Duration, UNIX_EPOCH};

use hyperscale_core::ids::{JobId, NodeId, PartIx, ShardIx, WorkflowIx};
use hyperscale_core::plan::PlanTime;
use hyperscale_core::report::{
    self, JobResult, JobStatus, LossKind, PartResult, ThresholdOutcome, WorkflowNames,
    WorkflowResult, WorkflowStatus,
};
use hyperscale_core::stats::{
    Causes, ErrorClass, Errors, Histogram, Recorder, StepTotals, Totals, WarmUp,
};

use super::*;

fn histogram(samples: &[(u64, u64)]) -> Histogram {
    let mut recorder = Recorder::default();
    for (value, count) in samples {
        (0..*count).for_each(|_| recorder.record(*value));
    }
    recorder.snapshot()
}

fn step(requests: u64, failed: u64) -> StepTotals {
    let slow = requests / 100;
    let mut step = StepTotals {
        requests,
        failed,
        interrupted: 1,
        errors: Errors { timeout: failed, ..Errors::default() },
        checks_passed: requests - failed,
        checks_failed: failed,
        sent: requests * 120,
        received: requests * 2048,
        duration: histogram(&[(350, requests - slow), (12_340, slow)]),
        waiting: histogram(&[(300, requests)]),
        ..StepTotals::default()
    };
    step.statuses.insert(200, requests - failed).expect("few statuses");
    step
}

fn workflow(place: u16, status: WorkflowStatus, totals: Totals) -> WorkflowResult {
    WorkflowResult {
        workflow: WorkflowIx::new(place),
        status,
        reason: String::new(),
        ran: Duration::from_millis(30_000),
        start_skew: Duration::from_micros(1500),
        shards: 2,
        totals: Box::new(totals),
        planned_ms: 60_000,
        covered_ms: 60_000,
        losses: Default::default(),
        start: Duration::from_millis(2500),
        warm_up: Duration::ZERO,
        early: None,
    }
}

fn part() -> report::PartRow {
    report::PartRow {
        datacenter: "east".to_owned(),
        outcome: report::PartOutcome::Completed,
        reason: String::new(),
        workers: 3,
        workers_lost: 1,
        planned_ms: 60_000,
        covered_ms: 57_001,
    }
}

fn names(name: &str, steps: &[&str]) -> WorkflowNames {
    WorkflowNames {
        name: name.to_owned(),
        steps: steps.iter().map(|s| (*s).to_owned()).collect::<Vec<_>>().try_into().expect("few"),
        load: "20 VUs for 30s".to_owned(),
        target: "https://shop.example".to_owned(),
        checks: Default::default(),
        rows: Default::default(),
        groups: Default::default(),
        families: Default::default(),
    }
}

/// Two workflows, one of them open loop on a worker that was lost.
fn result() -> JobResult {
    let mut causes = Causes::default();
    causes.add(ErrorClass::Timeout, "no response came within the step's `timeout`", 12);
    let mut login = workflow(
        0,
        WorkflowStatus::Completed,
        Totals {
            iterations: 59_990,
            interrupted: 2,
            dropped: 8,
            iteration_duration: histogram(&[(800, 59_990)]),
            start_lag: histogram(&[(20, 59_000), (90, 990)]),
            steps: vec![step(60_000, 12), step(59_990, 0)].try_into().expect("two steps"),
            coarse: 0,
            watched: 240,
            saturated: 12,
            held: 0,
            warm_up: WarmUp::default(),
            causes,
            groups: Default::default(),
            handed: Default::default(),
            own: Default::default(),
        },
    );
    login.totals.steps[0].latency = histogram(&[(400, 60_000)]);
    login.covered_ms = 57_001;
    for (kind, items) in [(LossKind::Unreported, 40), (LossKind::Unserved, 8)] {
        let loss = report::Loss {
            part: PartIx::new(0),
            shard: ShardIx::new(1),
            worker: NodeId::new(12),
            kind,
            from: PlanTime::at(Duration::from_secs(9)),
            until: PlanTime::at(Duration::from_millis(11_500)),
            items,
            numbers: None,
        };
        login.losses.push(loss).expect("two losses");
    }
    let mut browse = workflow(1, WorkflowStatus::Skipped, Totals::default());
    browse.reason = "login did not complete".to_owned();
    (browse.planned_ms, browse.covered_ms) = (0, 0);
    (browse.start, browse.ran) = (Duration::ZERO, Duration::ZERO);
    JobResult {
        job: JobId::new(17),
        name: "checkout".to_owned(),
        status: JobStatus::Completed,
        reason: String::new(),
        ran: Duration::from_secs(30),
        result: PartResult {
            cancelled: false,
            workers_lost: 1,
            workers: 3,
            workflows: vec![login, browse].try_into().expect("two"),
        },
        parts: vec![part()].try_into().expect("one"),
        names: vec![names("login", &["login", "cart"]), names("browse", &["items"])]
            .try_into()
            .expect("two"),
        thresholds: thresholds().try_into().expect("six"),
        times: Default::default(),
    }
}

fn thresholds() -> Vec<ThresholdOutcome> {
    let judged = [
        ("http_req_duration", "p(95)<200", Some(true), Some(350_000)),
        ("http_req_duration", "p(99) < 10", Some(false), Some(12_340_000)),
        ("http_req_failed", "rate<0.01", Some(true), Some(100)),
        ("http_req_duration{step:items}", "avg<5", Some(false), None),
        ("http_reqs", "count>=500", Some(true), Some(119_990_000_000)),
        ("http_reqs{workflow:browse}", "count>=500", None, None),
    ];
    let outcome = |(metric, text, ok, observed_micro): (&str, &str, _, _)| ThresholdOutcome {
        metric: metric.to_owned(),
        text: text.to_owned(),
        ok,
        observed_micro,
    };
    judged.map(outcome).to_vec()
}

pub(crate) fn summary() -> Summary {
    Summary::of(&result(), UNIX_EPOCH + Duration::from_secs(1_767_225_599))
}

/// With `BLESS` set the file is written, so that a wanted change is reviewed as a diff.
fn check_golden(name: &str, actual: &str) {
    let path = format!("{}/src/summary/golden/{name}", env!("CARGO_MANIFEST_DIR"));
    if std::env::var_os("BLESS").is_some() {
        std::fs::write(&path, actual).expect("written");
    }
    let expected = std::fs::read_to_string(&path).expect("the golden file");
    assert_eq!(actual, expected, "{name} differs");
}

#[test]
fn the_text_is_golden() {
    check_golden("summary.txt", &summary().text(false));
}

#[test]
fn junit_and_markdown_are_golden_with_a_name_that_means_something_in_both() {
    let mut summary = summary();
    summary.results.workflows[0].steps[0].name = "<a href=\"x\">|`&\x1b".to_owned();
    check_golden("junit.xml", &summary.junit());
    check_golden("summary.md", &summary.markdown());
}

#[test]
fn the_document_is_golden_and_reads_back_to_the_same_text() {
    let summary = summary();
    let text = serde_json::to_string_pretty(&summary).expect("serialises");
    check_golden("summary.json", &(text.clone() + "\n"));
    let back: Summary = serde_json::from_str(&text).expect("parses");
    assert_eq!(back, summary);
    assert_eq!(back.text(true), summary.text(true));
}

#[test]
fn color_marks_outcomes_only_when_asked() {
    assert!(!summary().text(false).contains('\x1b'));
    let text = summary().text(true);
    assert!(text.contains("\x1b[32m✓\x1b[0m 'p(95)<200'"), "{text}");
    assert!(text.contains("\x1b[31m✗\x1b[0m 'p(99) < 10'"), "{text}");
}

#[test]
fn counters_are_exact_above_the_precision_of_a_float() {
    let mut result = result();
    let exact = (1 << 53) + 1;
    result.result.workflows[0].totals.iterations = exact;
    let document = serde_json::to_value(Summary::of(&result, UNIX_EPOCH)).expect("serialises");
    let metrics = document["results"]["metrics"].as_array().expect("metrics");
    let iterations = metrics.iter().find(|one| one["name"] == "iterations").expect("iterations");
    assert_eq!(iterations["values"]["count"].as_u64(), Some(exact));
}

#[test]
fn coverage_below_one_is_never_rounded_up() {
    let mut result = result();
    result.result.workflows[0].covered_ms = 59_999_999;
    result.result.workflows[0].planned_ms = 60_000_000;
    let text = Summary::of(&result, UNIX_EPOCH).text(false);
    assert!(text.contains("coverage: 99.99%"), "{text}");
}

#[test]
fn several_datacenters_have_a_row_each_and_the_missing_one_its_loss() {
    let mut result = result();
    result.status = JobStatus::Partial;
    result.reason = "no result from datacenter west in time".to_owned();
    let missing = report::PartRow {
        datacenter: "west".to_owned(),
        outcome: report::PartOutcome::Missing,
        reason: "no result in time".to_owned(),
        workers: 0,
        workers_lost: 0,
        planned_ms: 60_000,
        covered_ms: 0,
    };
    result.parts.push(missing).expect("two parts");
    let loss = report::Loss {
        part: PartIx::new(1),
        shard: ShardIx::new(0),
        worker: NodeId::new(0),
        kind: LossKind::Unreported,
        from: PlanTime::ZERO,
        until: PlanTime::at(Duration::from_secs(30)),
        items: u64::MAX,
        numbers: None,
    };
    result.result.workflows[0].losses.push(loss).expect("three losses");
    let text = Summary::of(&result, UNIX_EPOCH).text(false);
    let lines = [
        "  reason: no result from datacenter west in time",
        "  datacenter east: completed   coverage: 95.00%   workers: 3   lost: 1",
        "  datacenter west: missing   coverage: 0.00%   workers: 0   lost: 0   no result in time",
        "    unreported: login shard 1 on worker n12 in datacenter east from 11.5s until 14s: \
         at most 40 iterations may have been issued and are not in the totals",
        "    unreported: login in datacenter west from 2.5s until 32.5s: unknown many iterations \
         may have been issued and are not in the totals",
    ];
    for line in lines {
        assert!(text.lines().any(|found| found == line), "{line}\n{text}");
    }
    let document = serde_json::to_value(Summary::of(&result, UNIX_EPOCH)).expect("serialises");
    assert_eq!(document["cluster"]["datacenters"][1]["outcome"], "missing");
    assert!(document["cluster"]["losses"][2]["items"].is_null());
}

#[test]
fn time_in_which_plan_time_may_have_stood_still_is_told() {
    let told = |workers_lost, more| {
        let mut result = result();
        let first = result.result.workflows.iter().map(|of| of.start).min().expect("workflows");
        let took = first + result.ran + Duration::from_secs(more);
        let at = hyperscale_core::time::WallTime::from_millis;
        (result.times.started, result.times.ended) =
            (at(1_000), at(1_000 + took.as_millis() as u64));
        result.result.workers_lost = workers_lost;
        Summary::of(&result, UNIX_EPOCH).warnings().concat()
    };
    assert!(told(1, 13).contains("took 13s longer than its plan time"));
    assert!(!(told(1, 4) + &told(0, 13)).contains("plan time"));
}

#[test]
fn a_saturated_generator_says_so() {
    let summary = Summary::of(&result(), std::time::UNIX_EPOCH);
    let generator = summary.cluster.generator;
    assert_eq!((generator.saturated_seconds, generator.watched_seconds), (12, 240));
    let text = summary.text(false);
    let line = "SATURATED: the load generator was at its limit for 5 % of the time: what was";
    assert!(text.contains(line), "{text}");
    let mut fine = result();
    for workflow in &mut fine.result.workflows {
        workflow.totals.saturated = 0;
    }
    assert!(!Summary::of(&fine, std::time::UNIX_EPOCH).text(false).contains("SATURATED"));
}

#[test]
fn a_warm_up_is_told_and_moves_no_rate() {
    let mut result = result();
    let before = Summary::of(&result, UNIX_EPOCH).results.workflows[0].clone();
    let workflow = &mut result.result.workflows[0];
    workflow.warm_up = workflow.ran / 2;
    workflow.totals.warm_up = WarmUp { iterations: 20, requests: 60, failed: 7 };
    let summary = Summary::of(&result, UNIX_EPOCH);
    let after = &summary.results.workflows[0];
    assert_eq!(after.duration, before.duration);
    let rate = |of: &Workflow| match &of.metrics[0].values {
        Values::Counter(counter) => counter.rate,
        other => panic!("{other:?}"),
    };
    assert!((rate(after) - 2.0 * rate(&before)).abs() < 1e-3);
    let line = "    warm-up: 15s left out   requests: 60   failed: 7";
    let text = summary.text(false);
    assert!(text.lines().any(|found| found == line), "{text}");
}

#[test]
fn a_cap_is_why_arrivals_were_dropped_only_where_most_requests_waited_for_it() {
    let mut result = result();
    let workflow = &mut result.result.workflows[0];
    (workflow.losses, workflow.totals.saturated) = (Default::default(), 0);
    for (held, cause) in [(900, "raise `max_vus`"), (90_000, "since `max_rps` let requests wait")] {
        result.result.workflows[0].totals.held = held;
        let text = Summary::of(&result, UNIX_EPOCH).text(false);
        assert!(text.contains(cause), "{held}: {text}");
    }
}

#[test]
fn whatever_is_shown_can_be_a_threshold() {
    let mut errors = Errors::default();
    ErrorClass::ALL.into_iter().for_each(|class| *errors.of_mut(class) = 1);
    let all = histogram(&[(350, 9)]);
    let mut step = StepTotals { errors, latency: all.clone(), ..step(100, 5) };
    step.on_status(999, 1);
    for times in [&mut step.blocked, &mut step.connecting, &mut step.tls_handshaking] {
        *times = all.clone();
    }
    (step.sending, step.receiving) = (all.clone(), all.clone());
    let totals = Totals {
        iterations: 9,
        iteration_duration: all.clone(),
        start_lag: all,
        steps: vec![step].try_into().expect("one step"),
        ..Totals::default()
    };
    let mut sum = metrics::Sum::default();
    sum.add(&totals, &[]);
    let lived = Duration::from_secs(1);
    let shown: Vec<Metric> = sum.checks(lived).into_iter().chain(sum.all(lived)).collect();
    assert_eq!(shown.len(), 33, "nothing is left out for want of samples");
    for metric in shown {
        let stat = match metric.values {
            Values::Trend(_) => "p(95)",
            Values::Rate(_) | Values::Counter(_) => "rate",
            Values::Gauge(_) => "value",
        };
        let flow = "workflows: {w: {executor: per-vu-iterations, flow: [{get: /}]}}";
        let thresholds = format!("thresholds: {{'{}': ['{stat}>=0']}}", metric.name);
        let plan = format!("base_url: demo\n{flow}\n{thresholds}\n");
        let checked = crate::plan_text::parse_and_check(&plan, "plan").map_err(|e| e.to_string());
        assert_eq!(checked.map(|plan| plan.thresholds.len()), Ok(1), "{}", metric.name);
    }
}

#[test]
fn the_compact_text_is_golden_and_no_name_makes_it_wider() {
    let mut summary = summary();
    check_golden("compact.txt", &summary.compact(false));
    let long = "/long".repeat(50);
    let steps = &mut summary.results.workflows[0].steps;
    *steps = vec![Step { name: long.clone(), ..steps[0].clone() }; 50];
    (summary.config.name, summary.results.errors[0].cause) = (long.clone(), long);
    let text = summary.compact(false);
    assert!(text.lines().all(|line| line.chars().count() <= COLUMNS), "{text}");
    assert!(text.contains("and 45 more steps"), "{text}");
}

#[test]
fn without_thresholds_a_run_with_failures_is_not_green() {
    let mut summary = summary();
    (summary.degraded, summary.results.thresholds) = (false, Vec::new());
    let said = "COMPLETED; 12 requests failed, 8 iterations dropped";
    assert_eq!(summary.headline(), (Tone::Doubtful, said.to_owned()));
}
