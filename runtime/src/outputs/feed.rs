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

/// As k6 writes.
const WRITE_EVERY: Duration = Duration::from_secs(5);
/// All windows cost a gate much more than the newest.
const CATCH_UP_EVERY: Duration = Duration::from_secs(5);
/// The time of a sample is at most so many milliseconds ago, whatever the gate's clock says.
const AGE_MAX: u64 = 30_000;

/// Where a job is heard of: a gate in this process, or the API of a cluster.
pub trait Source: Send {
    /// Waits for news of the job; `None` if there will be no more from here.
    fn next(&mut self, with_series: bool) -> impl Future<Output = Option<Reading>> + Send;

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
        while let Some(job) = source.next(has_servers && Instant::now() >= self.writes_at).await {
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
        // When they were measured: by the time of their arrival, an even rate would waver.
        let now = clock::wall().since_1970().unwrap_or_default().as_millis() as u64;
        let at = job.time_of(job.measured_until).clamp(now.saturating_sub(AGE_MAX), now);
        let at = at.max(before + 1);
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
