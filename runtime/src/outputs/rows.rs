//! The windows of a job as lines of JSON or CSV: each plan second of a workflow once, in order.
//!
//! Over a workflow their requests add up to its `http_reqs` and those of its warm-up, and to what
//! was shown and then written off with a lost worker.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::Kind;
use super::reading::{Reading, timestamp};
use crate::api::stats::{JobStats, Window};

/// Times are milliseconds, as in `stats`; `time` is the end of the window.
const COLUMNS: [&str; 18] = [
    "time",
    "testid",
    "job",
    "plan",
    "workflow",
    "from",
    "until",
    "complete",
    "vus",
    "requests",
    "rate",
    "failed",
    "iterations",
    "dropped",
    "p50",
    "p95",
    "p99",
    "max",
];

/// The cells of [`COLUMNS`].
pub(super) type Row = [Value; COLUMNS.len()];

/// What has been written of one job, by workflow.
#[derive(Debug, Default)]
pub(super) struct Rows(BTreeMap<String, Written>);

#[derive(Debug, Default)]
struct Written {
    /// The gate's window that was written last.
    from: u32,
    until: u32,
    /// Requests, failed ones, iterations, dropped ones.
    counts: [u64; 4],
    /// The gate's windows may add up to something else by now.
    is_doubted: bool,
}

impl Rows {
    /// Whether none has been made.
    pub(super) fn is_empty(&self) -> bool {
        self.0.values().all(|written| written.until == 0)
    }

    /// The newest windows as far as they plainly follow those written, and whether it takes all
    /// windows to go on.
    pub(super) fn on_reading(&mut self, job: &Reading) -> (Vec<Row>, bool) {
        let (mut rows, mut lacks) = (Vec::new(), false);
        for workflow in &job.workflows {
            let written = self.0.entry(workflow.name.clone()).or_default();
            match &workflow.window {
                None => lacks |= job.terminal,
                Some(of) if (of.from, of.until) == (written.from, written.until) => {}
                // What is late in an incomplete one may have been in a window of another gate.
                Some(of) if of.from == written.until && of.complete && !written.is_doubted => {
                    written.add(of);
                    rows.push(row(job, &workflow.name, of));
                }
                Some(_) => (written.is_doubted, lacks) = (true, true),
            }
            lacks |= job.terminal && written.counts[0] < workflow.requests;
        }
        (rows, lacks)
    }

    /// All windows that follow those written.
    pub(super) fn on_stats(&mut self, job: &Reading, stats: &JobStats) -> Vec<Row> {
        let mut rows = Vec::new();
        for workflow in &stats.workflows {
            let written = self.0.entry(workflow.name.clone()).or_default();
            let mut theirs = Written { counts: [workflow.before, 0, 0, 0], ..Written::default() };
            for window in &workflow.windows {
                let is_next = (window.from, theirs.counts[0]) == (written.until, written.counts[0]);
                theirs.add(window);
                if window.until > written.until {
                    let new = if is_next { window.clone() } else { written.rest(&theirs, window) };
                    written.add(&new);
                    written.from = window.from;
                    rows.push(row(job, &workflow.name, &new));
                }
            }
            // A gate that takes a job over as it ends may have all of it in seconds that are past.
            if job.terminal && theirs.counts[0] > written.counts[0] {
                let until = (workflow.duration.ceil() as u32).max(written.until.saturating_add(1));
                let rest = written.rest(&theirs, &Window { until, ..Window::default() });
                written.add(&rest);
                rows.push(row(job, &workflow.name, &rest));
            }
            written.is_doubted = theirs.counts[0] != written.counts[0];
        }
        rows
    }
}

impl Written {
    fn add(&mut self, window: &Window) {
        let new = [window.requests, window.failed, window.iterations, window.dropped];
        self.counts = std::array::from_fn(|at| self.counts[at].saturating_add(new[at]));
        (self.from, self.until) = (window.from, window.until);
    }

    /// What is new in a window that does not begin where the last one ended: old windows are
    /// joined, and a gate that takes a job over begins with one for all that was. Counts can be
    /// taken apart, and percentiles cannot.
    fn rest(&self, theirs: &Self, window: &Window) -> Window {
        let [requests, failed, iterations, dropped] =
            std::array::from_fn(|at| theirs.counts[at].saturating_sub(self.counts[at]));
        let (from, until, vus) = (self.until, window.until, window.vus);
        let rate = requests as f64 / f64::from(until - from);
        Window {
            from,
            until,
            vus,
            requests,
            rate,
            failed,
            iterations,
            dropped,
            ..Window::default()
        }
    }
}

/// What a file begins with.
pub(super) fn head(kind: Kind) -> String {
    if kind == Kind::Csv { COLUMNS.join(",") + "\n" } else { String::new() }
}

pub(super) fn line(kind: Kind, row: &Row) -> String {
    if kind == Kind::Csv {
        return row.each_ref().map(cell).join(",") + "\n";
    }
    let pairs = COLUMNS.iter().zip(row).map(|(column, value)| format!("\"{column}\":{value}"));
    format!("{{{}}}\n", Vec::from_iter(pairs).join(","))
}

fn row(job: &Reading, workflow: &str, of: &Window) -> Row {
    let start = job.workflows.iter().find(|one| one.name == workflow).map_or(0.0, |one| one.start);
    [
        json!(timestamp(job.time_of(start + f64::from(of.until)))),
        json!(job.testid),
        json!(job.id),
        json!(job.name),
        json!(workflow),
        json!(of.from),
        json!(of.until),
        json!(of.complete),
        json!(of.vus),
        json!(of.requests),
        json!(of.rate),
        json!(of.failed),
        json!(of.iterations),
        json!(of.dropped),
        json!(of.p50),
        json!(of.p95),
        json!(of.p99),
        json!(of.max),
    ]
}

/// As RFC 4180 has it. A gate's file has names that others chose, which no spreadsheet may take
/// for formulas.
fn cell(value: &Value) -> String {
    let Value::String(text) = value else {
        return if value.is_null() { String::new() } else { value.to_string() };
    };
    let guard = if text.starts_with(['=', '+', '-', '@', '\t', '\r']) { "'" } else { "" };
    match text.contains([',', '"', '\n', '\r']) {
        true => format!("\"{guard}{}\"", text.replace('"', "\"\"")),
        false => format!("{guard}{text}"),
    }
}

#[cfg(test)]
mod tests {
    use super::super::reading::Newest;
    use super::*;
    use crate::api::stats::WorkflowStats;

    /// Ten requests a second.
    fn window((from, until): (u32, u32)) -> Window {
        let requests = u64::from(until - from) * 10;
        Window { from, until, requests, complete: true, p50: Some(1.5), ..Window::default() }
    }

    fn reading(newest: (u32, u32)) -> Reading {
        let newest = Newest { name: "w".into(), window: Some(window(newest)), ..Newest::default() };
        Reading { workflows: vec![newest], ..Reading::default() }
    }

    fn stats(all: &[(u32, u32)]) -> JobStats {
        let workflow = WorkflowStats {
            name: "w".into(),
            start: 0.0,
            duration: 0.0,
            before: 0,
            windows: all.iter().copied().map(window).collect(),
            open: 0,
            written_off: 0,
        };
        JobStats { id: "j1".into(), name: "p".into(), status: "".into(), workflows: vec![workflow] }
    }

    /// From, until, whether it is complete, requests and the median.
    fn brief(rows: &[Row]) -> Vec<String> {
        rows.iter().map(|row| [5, 6, 7, 9, 14].map(|at| cell(&row[at])).join(" ")).collect()
    }

    #[test]
    fn every_second_is_written_once_whatever_is_missed_repeated_or_joined() {
        let mut rows = Rows::default();
        let (first, lacks) = rows.on_reading(&reading((0, 1)));
        assert_eq!((brief(&first), lacks), (vec!["0 1 true 10 1.5".to_owned()], false));
        assert_eq!(rows.on_reading(&reading((0, 1))), (vec![], false));
        assert_eq!(rows.on_reading(&reading((2, 3))), (vec![], true));
        let missed = rows.on_stats(&reading((2, 3)), &stats(&[(0, 1), (1, 2), (2, 3)]));
        assert_eq!(brief(&missed), ["1 2 true 10 1.5", "2 3 true 10 1.5"]);
        // Another gate has the job.
        assert_eq!(rows.on_reading(&reading((0, 7))), (vec![], true));
        let taken = rows.on_stats(&reading((0, 7)), &stats(&[(0, 7), (7, 8)]));
        assert_eq!(brief(&taken), ["3 7 false 40 ", "7 8 true 10 1.5"]);
        // A third has heard of some requests only after the second that they were written in.
        let mut late = stats(&[(0, 8), (8, 9)]);
        let [wide, next] = &mut late.workflows[0].windows[..] else { unreachable!() };
        (wide.requests, next.requests) = (77, 13);
        assert_eq!(rows.on_reading(&reading((0, 8))), (vec![], true));
        assert_eq!(rows.on_reading(&reading((8, 9))), (vec![], true));
        assert_eq!(brief(&rows.on_stats(&reading((8, 9)), &late)), ["8 9 false 10 "]);
        assert_eq!(brief(&rows.on_reading(&reading((9, 10))).0), ["9 10 true 10 1.5"]);
    }

    #[test]
    fn the_last_line_has_what_a_new_owner_counts_into_a_second_that_is_written() {
        let (mut rows, mut end, mut all) = (Rows::default(), reading((0, 1)), stats(&[(0, 1)]));
        rows.on_reading(&end);
        (end.terminal, end.workflows[0].requests) = (true, 60);
        (all.workflows[0].duration, all.workflows[0].windows[0].requests) = (6.0, 60);
        assert_eq!(rows.on_reading(&end), (vec![], true));
        assert_eq!(brief(&rows.on_stats(&end, &all)), ["1 6 false 50 "]);
    }

    #[test]
    fn a_name_stays_one_cell_and_no_formula() {
        let job = Reading { name: "=a,\"b\"\n".into(), ..reading((0, 1)) };
        let row = &Rows::default().on_reading(&job).0[0];
        let text = head(Kind::Csv) + &line(Kind::Csv, row);
        let read = csv::Reader::from_reader(text.as_bytes()).into_records().next().unwrap();
        assert_eq!(&read.unwrap()[3], "'=a,\"b\"\n");
        let read: Value = serde_json::from_str(&line(Kind::Json, row)).unwrap();
        assert_eq!((&read["plan"], &read["max"]), (&json!(job.name), &Value::Null));
    }
}
