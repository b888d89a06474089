//! The summary that fits a screen: the verdict, thresholds, the figures that matter, what failed.
//! Lists are cut short, what is worst stays, and what was left out is counted.

use std::cmp::Reverse;

use super::document::{CheckResult, Failed, Summary, Trend};
use super::format::{bytes, duration_ms, percent};
use super::metrics::OWN;
use super::requests::{Requests, count_of, trend_of};
use super::sheet::{Sheet, Tone, fitted};
use super::text::{remarks, values};

/// Lines of a list.
const LISTED: usize = 5;
/// Columns of what a line of figures is about.
const LABEL: usize = 18;

impl Summary {
    /// As a short text, in lines of at most 80 columns.
    pub fn compact(&self, color: bool) -> String {
        let mut sheet = Sheet::new(color);
        for part in [verdict, thresholds, figures, steps, failures] {
            sheet.gap();
            part(self, &mut sheet);
        }
        sheet.into_text()
    }
}

fn verdict(summary: &Summary, sheet: &mut Sheet) {
    let (tone, headline) = summary.headline();
    sheet.marked(tone, &headline);
    sheet.line(Tone::Plain, &format!("  {}", summary.byline()));
    let warnings = summary.warnings();
    listed(sheet, &warnings, "warnings", |sheet, one| {
        sheet.line(Tone::Doubtful, &format!("  {one}"));
    });
    for workflow in &summary.results.workflows {
        for remark in remarks(workflow, &summary.cluster.losses) {
            sheet.line(Tone::Plain, &format!("  {}: {remark}", workflow.name));
        }
    }
}

/// Every one that did not hold, however many they are.
fn thresholds(summary: &Summary, sheet: &mut Sheet) {
    let all = summary.results.thresholds.iter();
    let (held, others): (Vec<_>, Vec<_>) = all.partition(|one| one.ok == Some(true));
    let tell = |sheet: &mut Sheet, one: &&super::Threshold| {
        let (mark, reading) = (one.mark(), one.reading());
        sheet.line(one.tone(), &format!("{mark} {} {}: {reading}", one.metric, one.expression));
        if let Some(miss) = summary.miss(one) {
            sheet.line(Tone::Plain, &format!("    {miss}"));
        }
    };
    others.iter().for_each(|one| tell(sheet, one));
    listed(sheet, &held, "that held", tell);
}

fn figures(summary: &Summary, sheet: &mut Sheet) {
    let metrics = &summary.results.metrics;
    let mut row =
        |name: &str, text: &str| sheet.line(Tone::Plain, &format!("{name:LABEL$} {text}"));
    let is_single = summary.steps().count() == 1;
    for of in Requests::among(metrics) {
        let named = |name| of.family.named(name);
        let open = match count_of(metrics, &named("http_reqs_interrupted")) {
            0 => String::new(),
            open => format!("  (and {open} open at the end)"),
        };
        row(&named("http_reqs"), &format!("{}  {:.1}/s{open}", of.count, of.rate));
        let statuses = metrics.iter().filter_map(|metric| {
            let status = metric.name.strip_prefix(&named("http_reqs"))?.strip_prefix("{status:")?;
            Some(format!("  [{}] {}", status.strip_suffix('}')?, count_of(metrics, &metric.name)))
        });
        let (share, statuses) = (percent(of.failed_share()), statuses.collect::<String>());
        row(&named("http_req_failed"), &format!("{share}{statuses}"));
        of.duration.iter().for_each(|trend| row(&named("http_req_duration"), &times(trend)));
        // Latencies are of first requests only: beside the times of several steps they mislead.
        if let Some(trend) = of.duration.filter(|_| is_single) {
            let [min, avg, p90, far] =
                [trend.min, trend.avg, trend.p90, trend.p999].map(duration_ms);
            row("", &format!("min={min}  avg={avg}  p(90)={p90}  p(99.9)={far}"));
            of.latency.iter().for_each(|trend| row(&named("http_req_latency"), &times(trend)));
        }
    }
    let beside =
        ["checks", "ws_sessions", "ws_msgs_received", "sse_events", "grpc_streams_msgs_received"];
    let more = metrics.iter().filter(|one| beside.contains(&&*one.name) || one.contains == OWN);
    for metric in more {
        row(&metric.name, &values(metric).split_whitespace().collect::<Vec<_>>().join(" "));
    }
    for name in ["ws_session_duration", "sse_session_duration"] {
        trend_of(metrics, name).iter().for_each(|trend| row(name, &times(trend)));
    }
    let [whole, cut] = ["iterations", "iterations_interrupted"].map(|of| count_of(metrics, of));
    if cut > 0 && !is_single {
        row("iterations", &format!("{whole}  (and {cut} cut off)"));
    }
    let [sent, got] = ["data_sent", "data_received"].map(|of| bytes(count_of(metrics, of) as f64));
    row("data", &format!("{got} received, {sent} sent"));
}

fn times(trend: &Trend) -> String {
    let [med, p95, p99, max] = [trend.med, trend.p95, trend.p99, trend.max].map(duration_ms);
    format!("med={med}  p(95)={p95}  p(99)={p99}  max={max}")
}

fn steps(summary: &Summary, sheet: &mut Sheet) {
    let named = summary.steps().map(|(workflow, step, of)| (summary.name_of(workflow, step), of));
    let mut steps: Vec<_> = named.collect();
    if steps.len() < 2 {
        return;
    }
    let is_cut = steps.len() > LISTED + 1;
    if is_cut {
        let slow = |of: &Requests| of.duration.map_or(0, |trend| (trend.p95 * 1e3) as u64);
        steps.sort_by_key(|(_, of)| Reverse((of.failed, slow(of))));
    }
    let row = |name: &str, [count, failed, med, p95, p99]: [&str; 5]| {
        format!("{} {count:>10} {failed:>7} {med:>8} {p95:>8} {p99:>8}", fitted(name, 32))
    };
    let title = if is_cut { "worst steps" } else { "step" };
    sheet.line(Tone::Plain, &row(title, ["requests", "failed", "med", "p(95)", "p(99)"]));
    listed(sheet, &steps, "steps", |sheet, (name, of)| {
        let times = of.duration.map(|trend| [trend.med, trend.p95, trend.p99].map(duration_ms));
        let [med, p95, p99] = times.unwrap_or_default();
        let (count, failed) = (of.count.to_string(), percent(of.failed_share()));
        let tone = if of.failed > 0 { Tone::Bad } else { Tone::Plain };
        sheet.line(tone, &row(name, [&count, &failed, &med, &p95, &p99]));
    });
}

fn failures(summary: &Summary, sheet: &mut Sheet) {
    let results = &summary.results;
    let mut errors: Vec<_> = results.errors.iter().collect();
    errors.sort_by_key(|one| Reverse(one.count));
    listed(sheet, &errors, "causes", |sheet, Failed { workflow, error, cause, count }| {
        let of =
            if results.workflows.len() > 1 { format!(" in {workflow}") } else { String::new() };
        sheet.marked(Tone::Bad, &format!("{count} × {error}{of}: {cause}"));
    });
    // An `expect` that failed has no name of its own, and stands among the causes.
    let is_told = |one: &&CheckResult| one.fails > 0 && one.name.contains(": ");
    let mut checks: Vec<_> = results.checks.results.iter().filter(is_told).collect();
    checks.sort_by_key(|one| Reverse(one.fails));
    listed(sheet, &checks, "checks", |sheet, CheckResult { name, fails, example, .. }| {
        let example = example.as_ref().map_or_else(String::new, |seen| format!(", e.g. {seen}"));
        sheet.marked(Tone::Bad, &format!("{fails} × check {name}{example}"));
    });
    listed(sheet, &summary.cluster.losses, "losses", |sheet, loss| {
        sheet.marked(Tone::Doubtful, &summary.cluster.told(loss));
    });
}

fn listed<T>(sheet: &mut Sheet, all: &[T], what: &str, tell: impl Fn(&mut Sheet, &T)) {
    // One more takes no more room than the line that would count it.
    let (shown, rest) = all.split_at(if all.len() > LISTED + 1 { LISTED } else { all.len() });
    shown.iter().for_each(|one| tell(sheet, one));
    if !rest.is_empty() {
        sheet.line(Tone::Plain, &format!("  and {} more {what}", rest.len()));
    }
}
