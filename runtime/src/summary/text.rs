//! The summary as text, in the shape of k6's.

use std::fmt::{self, Write as _};

use hyperscale_core::plan::Family;

use super::document::{
    Cluster, Datacenter, Failed, Loss, Metric, Rows, Summary, Threshold, Trend, Values, WarmUp,
    Workflow,
};
use super::format::{bytes, coverage, duration_ms, percent, seconds, short};
use super::metrics::OWN;
use super::sheet::Tone;
use super::trend::columns;

const LABEL: usize = 31;

impl Summary {
    /// As text; with `color`, outcomes are green or red.
    pub fn text(&self, color: bool) -> String {
        let mut page = Page { out: String::new(), color };
        // Writing to a string cannot fail.
        let _ = page.summary(self);
        page.out
    }
}

/// Rows as a reader of their file may look for them.
fn span(Rows { source, first, last }: &Rows) -> String {
    let last = last.map_or_else(String::new, |last| format!(" to {last}"));
    format!("rows {first}{last} of `{source}`")
}

struct Page {
    out: String,
    color: bool,
}

impl Page {
    fn summary(&mut self, summary: &Summary) -> fmt::Result {
        self.header(summary)?;
        if !summary.results.thresholds.is_empty() {
            self.thresholds(summary)?;
        }
        self.block("TOTAL RESULTS")?;
        self.checks(summary)?;
        self.metrics(&summary.results.metrics)?;
        if !summary.results.errors.is_empty() {
            self.errors(&summary.results.errors)?;
        }
        for workflow in &summary.results.workflows {
            self.workflow(workflow, summary)?;
        }
        if !summary.cluster.losses.is_empty() {
            self.losses(&summary.cluster)?;
        }
        Ok(())
    }

    fn header(&mut self, summary: &Summary) -> fmt::Result {
        let cluster = &summary.cluster;
        let config = &summary.config;
        writeln!(self.out)?;
        writeln!(self.out, "  plan: {}   job: {}   {}", config.name, config.job, summary.status)?;
        if !summary.reason.is_empty() {
            writeln!(self.out, "  reason: {}", summary.reason)?;
        }
        if let (Some(started), Some(ended)) = (&config.times.started_at, &config.times.ended_at) {
            writeln!(self.out, "  started: {started}   ended: {ended}")?;
        }
        let lost = cluster.workers_lost;
        let (covered, workers) = (coverage(cluster.coverage), cluster.workers);
        write!(self.out, "  coverage: {covered}   workers: {workers}")?;
        writeln!(self.out, "   lost: {lost}   declared losses: {}", cluster.losses.len())?;
        if cluster.datacenters.len() > 1 {
            for datacenter in &cluster.datacenters {
                self.datacenter(datacenter)?;
            }
        }
        for text in summary.saturation().into_iter().chain(summary.shortfalls()) {
            let text = self.paint(&text, false);
            writeln!(self.out, "  {text}")?;
        }
        if summary.results.thresholds.iter().any(Threshold::is_open) {
            let text = "DEGRADED: a threshold is not known for all of the time, see `?`";
            let text = self.paint(text, false);
            writeln!(self.out, "  {text}")?;
        }
        if summary.degraded {
            let why = match (cluster.losses.is_empty(), cluster.workers_lost) {
                (false, _) => "see losses",
                (true, 0) if cluster.coverage.is_some_and(|share| share < 1.0) => "see coverage",
                (true, 0) => "see errors",
                (true, _) => "a worker was lost",
            };
            let text = format!("DEGRADED: load is missing or was not issued, {why}");
            let text = self.paint(&text, false);
            writeln!(self.out, "  {text}")?;
        }
        Ok(())
    }

    fn datacenter(&mut self, of: &Datacenter) -> fmt::Result {
        let outcome = self.paint(&of.outcome, of.outcome == "completed");
        let (covered, workers, lost) = (coverage(of.coverage), of.workers, of.workers_lost);
        write!(self.out, "  datacenter {}: {outcome}   coverage: {covered}", of.name)?;
        write!(self.out, "   workers: {workers}   lost: {lost}")?;
        if !of.reason.is_empty() {
            write!(self.out, "   {}", of.reason)?;
        }
        writeln!(self.out)
    }

    fn thresholds(&mut self, summary: &Summary) -> fmt::Result {
        self.block("THRESHOLDS")?;
        let mut metric = "";
        for threshold in &summary.results.thresholds {
            if threshold.metric != metric {
                metric = &threshold.metric;
                writeln!(self.out, "    {metric}")?;
            }
            let (tone, observed) = (threshold.tone(), threshold.reading());
            let mark = tone.paint(threshold.mark(), self.color);
            write!(self.out, "    {mark} '{}' {observed}", threshold.expression)?;
            if summary.reason == format!("{metric}: {}", threshold.expression) {
                write!(self.out, " (ended the run; what came after counts too)")?;
            }
            writeln!(self.out)?;
        }
        Ok(())
    }

    fn checks(&mut self, summary: &Summary) -> fmt::Result {
        if summary.results.checks.results.is_empty() {
            return Ok(());
        }
        for metric in &summary.results.checks.metrics {
            self.row(metric)?;
        }
        writeln!(self.out)?;
        for check in &summary.results.checks.results {
            let mark = self.paint(if check.fails == 0 { "✓" } else { "✗" }, check.fails == 0);
            write!(self.out, "    {mark} {}", check.name)?;
            if check.fails > 0 {
                write!(self.out, "   {} passed, {} failed", check.passes, check.fails)?;
                if let Some(example) = &check.example {
                    write!(self.out, ", e.g. {example}")?;
                }
            }
            writeln!(self.out)?;
        }
        writeln!(self.out)
    }

    fn metrics(&mut self, metrics: &[Metric]) -> fmt::Result {
        let section = |metric: &Metric| match metric.name.as_str() {
            _ if metric.contains == OWN => "CUSTOM",
            name if name.starts_with(Family::Http.prefix()) => "HTTP",
            name if name.starts_with(Family::Socket.prefix()) => "WEBSOCKET",
            name if name.starts_with(Family::Grpc.prefix()) => "GRPC",
            name if name.starts_with(Family::Events.prefix()) => "SERVER-SENT EVENTS",
            "data_sent" | "data_received" => "NETWORK",
            "checks" => "",
            _ => "EXECUTION",
        };
        let has_any = |name: &&str| metrics.iter().any(|metric| section(metric) == *name);
        let names = ["HTTP", "WEBSOCKET", "GRPC", "SERVER-SENT EVENTS", "EXECUTION", "NETWORK"];
        for name in names.into_iter().filter(has_any) {
            writeln!(self.out, "    {name}")?;
            for metric in metrics.iter().filter(|metric| section(metric) == name) {
                self.row(metric)?;
            }
            if name != "NETWORK" {
                writeln!(self.out)?;
            }
        }
        let mut own = metrics.iter().filter(|metric| section(metric) == "CUSTOM").peekable();
        if own.peek().is_some() {
            writeln!(self.out, "\n    CUSTOM")?;
        }
        own.try_for_each(|metric| self.row(metric))
    }

    fn errors(&mut self, errors: &[Failed]) -> fmt::Result {
        self.block("ERRORS")?;
        for Failed { workflow, error, cause, count } in errors {
            let error = self.paint(error, false);
            writeln!(self.out, "    {error}: {cause}   {count} in {workflow}")?;
        }
        Ok(())
    }

    fn workflow(&mut self, workflow: &Workflow, summary: &Summary) -> fmt::Result {
        self.block(&format!("WORKFLOW {}", workflow.name))?;
        let ran = seconds(workflow.duration);
        let (shards, coverage) = (workflow.shards, coverage(workflow.coverage));
        write!(self.out, "    {} after {ran}", workflow.status)?;
        if workflow.duration > 0.0 {
            write!(self.out, "   started at: {}", seconds(workflow.start))?;
        }
        write!(self.out, "   shards: {shards}")?;
        let skew = duration_ms(workflow.start_skew);
        writeln!(self.out, "   coverage: {coverage}   start skew: {skew}")?;
        if !workflow.reason.is_empty() {
            writeln!(self.out, "    reason: {}", workflow.reason)?;
        }
        match workflow.ended_early.as_deref() {
            Some("rows_used_up") => {
                writeln!(self.out, "    it ended before its time: its unique rows were used up")?;
            }
            Some(_) => writeln!(self.out, "    it ended before its time: VUs gave up")?,
            None => {}
        }
        for remark in remarks(workflow, &summary.cluster.losses) {
            writeln!(self.out, "    {remark}")?;
        }
        // What the only workflow, or the only step, measured stands above as the total.
        let is_only = summary.results.workflows.len() == 1;
        let brief = ["iterations", "dropped_iterations", "iteration_duration"];
        for metric in workflow.metrics.iter().filter(|one| !is_only && brief.contains(&&*one.name))
        {
            self.row(metric)?;
        }
        let brief = ["http_reqs", "http_req_failed", "http_req_duration", "http_req_latency"];
        for group in &workflow.groups {
            writeln!(self.out, "    group {}", group.name)?;
            group.metrics.iter().try_for_each(|metric| self.row(metric))?;
        }
        for step in workflow.steps.iter().filter(|_| !is_only || workflow.steps.len() > 1) {
            writeln!(self.out, "    {}", step.name)?;
            let is_brief = |one: &&Metric| brief.contains(&&*Family::of_name(&one.name).1);
            for metric in step.metrics.iter().filter(is_brief) {
                self.row(metric)?;
            }
        }
        Ok(())
    }

    fn losses(&mut self, cluster: &Cluster) -> fmt::Result {
        self.block("DECLARED LOSSES")?;
        cluster.losses.iter().try_for_each(|loss| writeln!(self.out, "    {}", cluster.told(loss)))
    }

    fn block(&mut self, title: &str) -> fmt::Result {
        writeln!(self.out, "\n  █ {title}\n")
    }

    fn row(&mut self, metric: &Metric) -> fmt::Result {
        let label = format!("{:.<LABEL$}:", metric.name);
        writeln!(self.out, "    {label} {}", values(metric))
    }

    fn paint(&self, text: &str, good: bool) -> String {
        if good { Tone::Good } else { Tone::Bad }.paint(text, self.color)
    }
}

impl Cluster {
    /// One of its losses in words.
    pub(crate) fn told(&self, loss: &Loss) -> String {
        let Loss { kind, workflow, shard, worker, .. } = loss;
        let mut text = format!("{kind}: {workflow}");
        if *worker != 0 {
            text += &format!(" shard {shard} on worker n{worker}");
        }
        if self.datacenters.len() > 1 || *worker == 0 {
            text += &format!(" in datacenter {}", loss.datacenter);
        }
        text += &format!(" from {} until {}: ", seconds(loss.from), seconds(loss.until));
        let (most, what) = match kind.as_str() {
            "unreported" => ("at most ", "may have been issued and are not in the totals"),
            _ => ("", "were not issued and are in dropped_iterations"),
        };
        text += &match loss.items {
            Some(0) => return text + "its VUs began nothing",
            Some(items) => format!("{most}{items} iterations {what}"),
            None => format!("unknown many iterations {what}"),
        };
        text.extend(loss.unique_rows.iter().map(|rows| format!(", {}", span(rows))));
        text += &match loss.numbers.filter(|_| loss.unique_rows.is_empty()) {
            Some([first, last, 1]) => format!(", numbers {first} to {last}"),
            Some([first, last, step]) => format!(", every {step}th number from {first} to {last}"),
            None => String::new(),
        };
        // Which of those before were open when the worker spoke last, nobody knows.
        let named = loss.numbers.map(|[first, last, step]| (last - first) / step.max(1) + 1);
        match loss.items.zip(named).map(|(items, named)| items.saturating_sub(named)) {
            Some(open) if open > 0 => format!("{text} and {open} before them"),
            _ => text,
        }
    }
}

/// What a workflow did that its metrics do not show.
pub(crate) fn remarks(workflow: &Workflow, losses: &[Loss]) -> Vec<String> {
    let is_lost = |loss: &Loss| loss.workflow == workflow.name && !loss.unique_rows.is_empty();
    let is_sure = !losses.iter().any(is_lost);
    let rest = if is_sure { "" } else { ", maybe without those that are declared lost" };
    let used = workflow.unique_rows.iter().filter(|rows| rows.last.is_some());
    let mut all: Vec<_> = used.map(|rows| format!("it used {}{rest}", span(rows))).collect();
    if let Some(WarmUp { duration, requests, failed, .. }) = workflow.warm_up {
        let span = seconds(duration);
        all.push(format!("warm-up: {span} left out   requests: {requests}   failed: {failed}"));
    }
    if workflow.held > 0 {
        all.push(format!("max_rps: {} requests waited for their turn", workflow.held));
    }
    all
}

/// All values of a metric in a line.
pub(crate) fn values(metric: &Metric) -> String {
    match &metric.values {
        Values::Counter(counter) if metric.contains == "data" => {
            format!("{:<10} {}/s", bytes(counter.count.whole as f64), bytes(counter.rate))
        }
        Values::Counter(counter) => format!("{:<10} {:.2}/s", counter.count, counter.rate),
        Values::Rate(rate) => {
            let share = percent(rate.matches as f64 / rate.total.max(1) as f64);
            format!("{share:<10} {} out of {}", rate.matches, rate.total)
        }
        Values::Gauge(gauge) => {
            let [value, min, max] = [gauge.value, gauge.min, gauge.max].map(short);
            format!("{value:<10} min={min} max={max}")
        }
        Values::Trend(trend) if metric.contains == OWN => trend_values(trend, short),
        Values::Trend(trend) => trend_values(trend, duration_ms),
    }
}

fn trend_values(trend: &Trend, shown: fn(f64) -> String) -> String {
    let columns = columns(trend).map(|(name, value)| format!("{name}={:<8}", shown(value)));
    columns.join(" ").trim_end().to_owned()
}
