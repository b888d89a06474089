//! The summary as GitHub's Markdown, for a pull request or the page of a CI job. What a plan or a
//! target said stands in code spans, where it is no link, picture or mention.

use super::document::{Summary, Trend};
use super::format::{duration_ms, percent};
use super::requests::Requests;

impl Summary {
    /// As Markdown.
    pub fn markdown(&self) -> String {
        let (tone, headline) = self.headline();
        let mut text = format!("### {} {headline}\n\n{}\n", tone.mark(), code(&self.byline()));
        let losses = self.cluster.losses.iter().map(|loss| self.cluster.told(loss));
        for warning in self.warnings().into_iter().chain(losses) {
            text += &format!("\n> {}\n", code(&warning));
        }
        let thresholds = self.results.thresholds.iter().map(|one| {
            let miss = self.miss(one).map(|miss| format!(", {miss}")).unwrap_or_default();
            let name = cell(&format!("{} {}", one.metric, one.expression));
            format!("{} | {name} | {}", one.mark(), cell(&(one.reading() + &miss)))
        });
        text += &table("| | threshold | observed |\n|---|---|---|", thresholds.collect());
        let whole = Requests::among(&self.results.metrics);
        let whole = whole.map(|of| figures(&format!("**{}**", of.family.named("http_reqs")), of));
        let steps = self.steps().map(|(workflow, step, of)| (self.name_of(workflow, step), of));
        let rows = whole.chain(steps.map(|(name, of)| figures(&cell(&name), of)));
        let head = "| step | requests | per second | failed | med | p(95) | p(99) | max |";
        text += &table(&format!("{head}\n|---|{}", "--:|".repeat(7)), rows.collect());
        let errors = self.results.errors.iter();
        let errors =
            errors.map(|of| (of.count, format!("{} in {}: {}", of.error, of.workflow, of.cause)));
        // An `expect` that failed has no name of its own, and stands among the causes.
        let checks = self.results.checks.results.iter();
        let checks = checks.filter(|of| of.fails > 0 && of.name.contains(": "));
        let failures = errors.chain(checks.map(|of| (of.fails, format!("check {}", of.name))));
        let failures = failures.map(|(count, what)| format!("{count} | {}", cell(&what)));
        text + &table("| times | what failed |\n|--:|---|", failures.collect())
    }
}

fn figures(name: &str, of: Requests) -> String {
    let times = |of: Trend| [of.med, of.p95, of.p99, of.max].map(duration_ms);
    let times = of.duration.map(times).unwrap_or_default().join(" | ");
    format!("{name} | {} | {:.1} | {} | {times}", of.count, of.rate, percent(of.failed_share()))
}

/// Nothing without rows.
fn table(head: &str, rows: Vec<String>) -> String {
    let rows = String::from_iter(rows.iter().map(|row| format!("| {row} |\n")));
    if rows.is_empty() { rows } else { format!("\n{head}\n{rows}") }
}

fn code(text: &str) -> String {
    format!("`{}`", text.replace('`', "'").replace(char::is_control, " "))
}

/// A bar ends a cell even within a code span.
fn cell(text: &str) -> String {
    code(text).replace('|', "\\|")
}
