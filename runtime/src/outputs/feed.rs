//! One job on its way to the sinks: a row when a window closes, all series every five seconds and
//! at the end.

use std::collections::BTreeSet;
use std::future::Future;
use std::time::Duration;

use tokio::time::Instant;

use super::rows::{self, Row, Rows};
use super::series::{Labels, Series, Value};
use super::sink::Parcel;
use super::{Kind, Outputs, Reading, otlp, remote_write};
use crate::api::stats::JobStats;
use crate::clock;

/// Five seconds, as k6 writes: news that comes every second must not be missed by a hair.
const WRITE_EVERY: Duration = Duration::from_millis(4_750);
/// All windows cost a gate much more than the newest.
const CATCH_UP_EVERY: Duration = Duration::from_secs(5);
/// The time of a sample is at most so many milliseconds ago, whatever the gate's clock says.
const AGE_MAX: u64 = 30_000;

/// Where a job is heard of: a gate in this process, or the API of a cluster.
pub trait Source: Send {
    /// Waits for news of the job; `None` if there will be no more from here.
    /// It has its series if it comes at `due` or later.
    fn next(&mut self, due: Option<Instant>) -> impl Future<Output = Option<Reading>> + Send;

    /// All its windows, as fine as they are kept; `None` if they cannot be had now.
    fn stats(&mut self) -> impl Future<Output = Option<JobStats>> + Send;
}

pub(super) struct Feed<'a> {
    outputs: &'a Outputs,
    rows: Rows,
    catches_up_at: Instant,
    writes_at: Instant,
    /// The time of the last samples, and what their counters added up to.
    written: (u64, f64),
    /// The series that have been written.
    known: BTreeSet<(String, Labels)>,
}

impl<'a> Feed<'a> {
    pub(super) fn new(outputs: &'a Outputs) -> Self {
        let (rows, now) = (Rows::default(), Instant::now());
        let (written, known) = ((0, 0.0), BTreeSet::new());
        Self { outputs, rows, catches_up_at: now, writes_at: now, written, known }
    }

    pub(super) async fn follow(mut self, source: &mut impl Source) -> bool {
        let [has_rows, has_servers] =
            [Kind::is_rows, Kind::is_server].map(|kind| self.outputs.of(kind).next().is_some());
        while let Some(job) = source.next(has_servers.then_some(self.writes_at)).await {
            if has_servers {
                self.write(&job);
            }
            if has_rows {
                self.list(&job, source).await;
            }
            if job.terminal {
                return true;
            }
        }
        false
    }

    async fn list(&mut self, job: &Reading, source: &mut impl Source) {
        let (rows, lacks) = self.rows.on_reading(job);
        self.offer(&rows);
        if lacks && (job.terminal || Instant::now() >= self.catches_up_at) {
            self.catches_up_at = Instant::now() + CATCH_UP_EVERY;
            match source.stats().await {
                Some(stats) => {
                    let rows = self.rows.on_stats(job, &stats);
                    self.offer(&rows);
                }
                None if job.terminal => self.outputs.on_untold(Kind::is_rows, "the last windows"),
                None => {}
            }
        }
        if job.terminal && self.rows.is_empty() {
            // Else a file would keep the lines of the run before.
            self.outputs.of(Kind::is_rows).for_each(|sink| sink.offer(Parcel::new(Vec::new(), 0)));
        }
    }

    fn offer(&self, rows: &[Row]) {
        for sink in self.outputs.of(Kind::is_rows).filter(|_| !rows.is_empty()) {
            let lines = String::from_iter(rows.iter().map(|row| rows::line(sink.kind, row)));
            sink.offer(Parcel::new(lines.into_bytes(), rows.len() as u64));
        }
    }

    fn write(&mut self, job: &Reading) {
        let counts = job.series.iter().map(|series| match series.value {
            Value::Counter(count) => count,
            _ => 0.0,
        });
        let (counted, (before, counted_before)) = (counts.sum::<f64>(), self.written);
        // A new leader has heard of some workers only, and a counter that falls is taken for one
        // that began again: its whole count would be a peak in every rate.
        let is_behind = job.workflows.is_empty() || counted < counted_before;
        if job.series.is_empty() || (is_behind && !job.terminal) {
            return;
        }
        let now = clock::wall().since_1970().unwrap_or_default().as_millis() as u64;
        let at = time_of(job, before, now);
        (self.written, self.writes_at) = ((at, counted), Instant::now() + WRITE_EVERY);
        // A rate takes two samples: without a zero before it, one burst of errors would be in none.
        let is_new = |of: &&Series| self.known.insert((of.name.clone(), of.labels.clone()));
        let zeros = job.series.iter().filter(is_new).filter_map(Series::zero);
        let zeros = Vec::from_iter(zeros.filter(|_| before > 0));
        let samples = [(&*zeros, before), (&*job.series, at)];
        for sink in self.outputs.of(Kind::is_server) {
            let body = match sink.kind {
                Kind::Otlp => otlp::body(job, &samples),
                kind => remote_write::body(job, &samples, kind == Kind::Prometheus),
            };
            sink.offer(Parcel { is_interim: !job.terminal, ..Parcel::new(body, 1) });
        }
    }
}

/// The time of the samples that follow those of `before`: when they were measured, since by their
/// arrival an even rate would waver. All are milliseconds since 1970.
fn time_of(job: &Reading, before: u64, now: u64) -> u64 {
    // Measured time stands still through a warm-up, and between workflows.
    let measured = Some(job.time_of(job.measured_until)).filter(|at| *at > before);
    let at = measured.unwrap_or(before + WRITE_EVERY.as_millis() as u64);
    at.clamp(now.saturating_sub(AGE_MAX), now).max(before + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_ascend_and_are_neither_old_nor_ahead_whatever_the_gate_says() {
        let job =
            |measured_until| Reading { started_ms: 100_000, measured_until, ..<_>::default() };
        assert_eq!(time_of(&job(10.0), 105_000, 111_300), 110_000);
        assert_eq!(time_of(&job(0.0), 105_000, 111_300), 109_750);
        assert_eq!(time_of(&job(60.0), 105_000, 111_300), 111_300);
        assert_eq!(time_of(&job(10.0), 0, 900_000), 900_000 - AGE_MAX);
        assert_eq!(time_of(&job(10.0), 105_000, 50_000), 105_001);
    }
}
