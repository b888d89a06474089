//! The tables of a report. One that would have no row is `None`.

use maud::{Markup, html};

use crate::compare::Comparison;
use crate::summary::{
    Summary, Tone, Workflow, coverage, duration_ms, percent, remarks, seconds, trend_of, values,
};

/// How the cells behind the first of a row are set.
const WORDS: &str = "words";
const NUMBERS: &str = "numbers";

pub(super) fn thresholds(summary: &Summary) -> Option<Markup> {
    let rows = summary.results.thresholds.iter().map(|one| {
        let name = format!("{} {}", one.mark(), one.metric);
        let miss = summary.miss(one).unwrap_or_default();
        (one.tone(), [name, one.expression.clone(), one.reading(), miss])
    });
    table(WORDS, ["metric", "threshold", "observed", "missed by"], rows)
}

pub(super) fn comparison(of: &Comparison) -> Markup {
    let rows = of.notable().map(|row| (row.change.tone(), row.cells()));
    html! {
        p.(of.change.tone().name()) { strong { (of.headline()) } }
        @for warning in &of.warnings { p.doubtful { (warning) } }
        (table(NUMBERS, Comparison::COLUMNS, rows).unwrap_or_default())
    }
}

pub(super) fn windows(workflow: &Workflow) -> Markup {
    let rows = workflow.windows.iter().map(|one| {
        let [med, p95, p99] = [one.p50, one.p95, one.p99].map(time);
        let [failed, dropped, vus] = [one.failed, one.dropped, one.vus.into()].map(number);
        let at = seconds(workflow.start + f64::from(one.from));
        let (tone, at) =
            if one.complete { (Tone::Plain, at) } else { (Tone::Doubtful, at + " (incomplete)") };
        (tone, [at, format!("{:.1}", one.rate), failed, dropped, vus, med, p95, p99])
    });
    let head = ["from", "per second", "failed", "dropped", "VUs", "med", "p(95)", "p(99)"];
    table(NUMBERS, head, rows).unwrap_or_default()
}

pub(super) fn percentiles(summary: &Summary) -> Option<Markup> {
    let rows = summary.results.percentiles.iter().flat_map(|(metric, points)| {
        let row = |[at, ms]: &[f64; 2]| [metric.clone(), at.to_string(), duration_ms(*ms)];
        points.iter().map(move |point| (Tone::Plain, row(point)))
    });
    table(NUMBERS, ["metric", "percentile", "duration"], rows)
}

pub(super) fn steps(summary: &Summary) -> Option<Markup> {
    let steps = summary.steps().map(|(workflow, step, of)| {
        let counts = [number(of.count), format!("{:.1}", of.rate), percent(of.failed_share())];
        (bad_if(of.failed > 0), summary.name_of(workflow, step), counts, of.duration)
    });
    let groups = summary.results.workflows.iter().flat_map(|workflow| {
        workflow.groups.iter().map(|group| {
            let name = format!("group {}", summary.name_of(workflow, group));
            (Tone::Plain, name, Default::default(), trend_of(&group.metrics, "group_duration"))
        })
    });
    let rows = steps.chain(groups).map(|(tone, name, [count, rate, failed], took)| {
        let times =
            took.map(|of| [of.avg, of.med, of.p90, of.p95, of.p99, of.max].map(duration_ms));
        let [avg, med, p90, p95, p99, max] = times.unwrap_or_default();
        (tone, [name, count, rate, failed, avg, med, p90, p95, p99, max])
    });
    let head = [
        "step",
        "requests",
        "per second",
        "failed",
        "avg",
        "med",
        "p(90)",
        "p(95)",
        "p(99)",
        "max",
    ];
    table(NUMBERS, head, rows)
}

pub(super) fn errors(summary: &Summary) -> Option<Markup> {
    let rows = summary.results.errors.iter().map(|one| {
        (Tone::Bad, [one.error.clone(), number(one.count), one.workflow.clone(), one.cause.clone()])
    });
    table(WORDS, ["error", "count", "workflow", "cause"], rows)
}

pub(super) fn checks(summary: &Summary) -> Option<Markup> {
    let rows = summary.results.checks.results.iter().map(|one| {
        let example = one.example.clone().unwrap_or_default();
        (bad_if(one.fails > 0), [one.name.clone(), number(one.passes), number(one.fails), example])
    });
    table(WORDS, ["check", "passed", "failed", "what came instead"], rows)
}

pub(super) fn losses(summary: &Summary) -> Option<Markup> {
    let cluster = &summary.cluster;
    let list = html! { ul { @for loss in &cluster.losses { li { (cluster.told(loss)) } } } };
    (!cluster.losses.is_empty()).then_some(list)
}

pub(super) fn metrics(summary: &Summary) -> Option<Markup> {
    let all = summary.results.metrics.iter();
    let rows = all.map(|metric| (Tone::Plain, [metric.name.clone(), values(metric)]));
    table("spaced", ["metric", "values"], rows)
}

pub(super) fn plan(summary: &Summary) -> Option<Markup> {
    let rows = summary.results.workflows.iter().map(|one| {
        let ran = format!("{} to {}", seconds(one.start), seconds(one.start + one.duration));
        let mut outcome = vec![one.status.clone()];
        outcome.extend(remarks(one, &summary.cluster.losses));
        let [name, load, target] = [&one.name, &one.load, &one.target].map(String::clone);
        (bad_if(one.status == "failed"), [name, load, target, ran, outcome.join("; ")])
    });
    table(WORDS, ["workflow", "load", "target", "ran", "outcome"], rows)
}

pub(super) fn environment(summary: &Summary) -> Markup {
    let rows = summary.cluster.datacenters.iter().map(|one| {
        let [workers, lost] = [one.workers, one.workers_lost].map(|count| count.to_string());
        let outcome = format!("{} {}", one.outcome, one.reason);
        let cells = [one.name.clone(), workers, lost, coverage(one.coverage), outcome];
        (bad_if(one.workers_lost > 0), cells)
    });
    let (head, made) =
        (["datacenter", "workers", "lost", "coverage", "outcome"], &summary.metadata);
    html! {
        (table(WORDS, head, rows).unwrap_or_default())
        p.aside {
            "Hyperscale " (made.hyperscale_version) ", " (made.generated_at)
            @if let Some(machine) = &made.machine { ", on " (machine) }
        }
    }
}

fn table<const N: usize>(
    kind: &str,
    head: [&str; N],
    rows: impl Iterator<Item = (Tone, [String; N])>,
) -> Option<Markup> {
    let mut rows = rows.peekable();
    rows.peek()?;
    Some(html! {
        // A keyboard scrolls only what it can reach.
        div.scrolls tabindex="0" {
            table.(kind) {
                thead { tr { @for name in head { th scope="col" { (name) } } } }
                tbody {
                    @for (tone, cells) in rows {
                        tr {
                            th.(tone.name()) scope="row" { (cells[0]) }
                            @for cell in &cells[1..] { td { (cell) } }
                        }
                    }
                }
            }
        }
    })
}

const fn bad_if(is_bad: bool) -> Tone {
    if is_bad { Tone::Bad } else { Tone::Plain }
}

fn number(count: u64) -> String {
    count.to_string()
}

fn time(ms: Option<f64>) -> String {
    ms.map(duration_ms).unwrap_or_default()
}
