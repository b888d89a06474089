//! A summary as one HTML file that needs no network.
//!
//! Every figure is in the markup, so it reads without scripts, aloud and on paper; `charts.js`
//! draws them once more with uPlot (`uplot/`, 1.6.32, as published). The file has the summary
//! itself in it, so that a report can be the baseline of a later one.
//!
//! Of the plan it has load, targets and the names of steps. Headers, bodies and rows stay out: they
//! hold tokens, and reports are passed around.

mod tables;

use maud::{DOCTYPE, Markup, PreEscaped, html};

use crate::compare::Comparison;
use crate::summary::{Requests, Summary, duration_ms, percent};

/// What stands before the summary.
const DATA: &str = r#"<script type="application/json" id="summary">"#;
const END: &str = "</script>";
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'";
const STYLE: &str = concat!(include_str!("uplot/uPlot.min.css"), include_str!("style.css"));
const SCRIPT: &str = concat!(
    "/*\n",
    include_str!("uplot/LICENSE"),
    "*/\n",
    include_str!("uplot/uPlot.iife.min.js"),
    include_str!("charts.js")
);

/// The report of a run, and of how it compares with earlier ones.
pub fn html(summary: &Summary, comparison: Option<&Comparison>) -> String {
    let (tone, headline) = summary.headline();
    let sections = [
        ("Thresholds", tables::thresholds(summary)),
        ("Comparison", comparison.map(tables::comparison)),
        ("Timeline", Some(timeline(summary))),
        ("Percentiles", percentiles(summary)),
        ("Steps", tables::steps(summary)),
        ("Errors", tables::errors(summary)),
        ("Checks", tables::checks(summary)),
        ("Losses", tables::losses(summary)),
        ("Metrics", tables::metrics(summary)),
        ("Plan", tables::plan(summary)),
        ("Environment", Some(tables::environment(summary))),
    ];
    let sections = || sections.iter().filter_map(|(title, body)| Some((title, body.as_ref()?)));
    // In JSON a `<` is in a string, where it may be escaped; as it is, it could end the script.
    let data = serde_json::to_string(summary).unwrap_or_default().replace('<', "\\u003c");
    let ended = summary.config.times.ended_at.as_ref();
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta http-equiv="Content-Security-Policy" content=(POLICY);
                title { (summary.config.name) ": " (headline) }
                style { (PreEscaped(STYLE)) }
            }
            body {
                header {
                    h1 { (summary.config.name) }
                    p.verdict.(tone.name()) { (tone.mark()) " " (headline) }
                    p.aside {
                        (summary.byline())
                        ", " (ended.unwrap_or(&summary.metadata.generated_at))
                    }
                    @for warning in summary.warnings() { p.doubtful { (warning) } }
                    @for of in Requests::among(&summary.results.metrics) { (tiles(&of)) }
                }
                nav aria-label="Sections" {
                    @for (title, _) in sections() { a href={ "#" (title) } { (title) } }
                }
                main {
                    @for (title, body) in sections() {
                        section id=(title) { h2 { (title) } (body) }
                    }
                }
                (PreEscaped([DATA, &data, END].concat()))
                script { (PreEscaped(SCRIPT)) }
            }
        }
    };
    page.into_string()
}

/// The summary that is in a report, or that is the text itself.
///
/// # Errors
/// Why it is neither.
pub fn read(text: &str) -> Result<Summary, serde_json::Error> {
    let inside = text.split_once(DATA).and_then(|(_, rest)| rest.split_once(END));
    serde_json::from_str(inside.map_or(text, |(data, _)| data))
}

fn tiles(of: &Requests) -> Markup {
    let times = of.duration.map(|of| [("median", of.med), ("p(95)", of.p95), ("p(99)", of.p99)]);
    html! {
        dl.tiles {
            div { dt { (of.family.named("http_reqs")) } dd { (of.count) } }
            div { dt { "per second" } dd { (format!("{:.1}", of.rate)) } }
            div { dt { "failed" } dd.bad[of.failed > 0] { (percent(of.failed_share())) } }
            @for (name, ms) in times.into_iter().flatten() {
                div { dt { (name) } dd { (duration_ms(ms)) } }
            }
        }
    }
}

fn timeline(summary: &Summary) -> Markup {
    let all = summary.results.workflows.iter().filter(|workflow| !workflow.windows.is_empty());
    let all: Vec<_> = all.collect();
    if all.is_empty() {
        return html! { p { "What was measured over time is not known." } };
    }
    let charts = [
        ("rate", "Requests per second"),
        ("times", "Duration"),
        ("failed", "Failed requests and dropped iterations per second"),
        ("vus", "Active VUs"),
    ];
    html! {
        @if all.len() > 1 {
            label.screen {
                "Workflow "
                select #workflow {
                    option value="" { "all" }
                    @for workflow in &all { option value=(workflow.name) { (workflow.name) } }
                }
            }
        }
        div.charts { @for (id, title) in charts { (chart(id, title)) } }
        p.aside {
            "A red band is a declared loss, a grey one a time that not every shard reported in "
            "time. Runs of more than a minute have windows of ten seconds or more. "
            span.screen { "Drag to zoom, double-click to go back." }
        }
        @for workflow in all {
            @if let Some(first) = workflow.windows.first().filter(|first| first.from > 0) {
                p.doubtful {
                    "The first " (first.from) " seconds of " (workflow.name)
                    " are in the totals only: the gate had no room for their windows."
                }
            }
            details { summary { (workflow.name) " as a table" } (tables::windows(workflow)) }
        }
    }
}

fn percentiles(summary: &Summary) -> Option<Markup> {
    let table = tables::percentiles(summary)?;
    Some(html! {
        (chart("spread", "Duration by percentile, from the merged histograms of all workers"))
        p.aside { "A latency is of the first request of an arrival, from when it was due." }
        details { summary { "As a table" } (table) }
    })
}

fn chart(id: &str, title: &str) -> Markup {
    html! {
        figure {
            figcaption { (title) }
            div id=(id) role="img" aria-label={ (title) ": a chart of the table below" } {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::stats::Window;
    use crate::summary::tests::summary;

    #[test]
    fn a_report_has_its_summary_and_runs_nothing_that_a_target_said() {
        let mut run = summary();
        let attack = "</script><img src=x onerror=alert(1)><!--";
        run.config.name = format!("{DATA}{attack}");
        run.results.errors[0].cause = attack.to_owned();
        run.results.checks.results[0].example = Some(attack.to_owned());
        let page = html(&run, None);
        assert!(!page.contains("<img") && page.matches(END).count() == 2);
        assert_eq!(read(&page).unwrap().text(false), run.text(false));
        for said in ["DEGRADED", "2.34ms above the limit", "at most 40 iterations", "119990"] {
            assert!(page.split(DATA).next().unwrap().contains(said), "{said}");
        }
    }

    #[test]
    fn an_hour_of_fifty_steps_is_small_enough_for_a_mail() {
        let mut run = summary();
        let workflow = &mut run.results.workflows[0];
        workflow.steps = vec![workflow.steps[0].clone(); 50];
        let (rate, time) = (12_345.678, Some(123.456));
        let second = Window { rate, p50: time, p95: time, p99: time, ..Window::default() };
        let seconds = (0..3_600).map(|from| Window { from, until: from + 1, ..second.clone() });
        workflow.windows = seconds.collect();
        let bytes = html(&run, None).len();
        assert!(bytes < 1_500_000, "{bytes}");
    }
}
