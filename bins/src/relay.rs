//! A job on its way to the outputs of a command, beside whatever shows it; and the outputs of a
//! gate, which its API feeds.

use std::time::Duration;

use hyperscale_runtime::api::stats::JobStats;
use hyperscale_runtime::monitor::Monitor;
use hyperscale_runtime::outputs::{Delivery, Outputs, Reading, Source, Span, Wanted};
use hyperscale_runtime::summary::Summary;
use tokio::task::JoinSet;
use tokio::time::{Instant, Interval, MissedTickBehavior, timeout};

use crate::client::Client;
use crate::failure::Failure;

/// Twice for every window, so that few are missed.
const ASK_EVERY: Duration = Duration::from_millis(500);
/// How long a gate may take over all windows.
const STATS_WITHIN: Duration = Duration::from_secs(5);
/// How long a summary waits for the last reading and those.
const LAST_WITHIN: Duration = Duration::from_secs(10);

/// It stops when it is dropped.
#[derive(Debug, Default)]
pub(crate) struct Relay {
    outputs: Outputs,
    task: JoinSet<bool>,
}

/// A job of a cluster. Its updates have no histograms, so it is asked for readings.
#[derive(Debug)]
pub(crate) struct Polled {
    client: Client,
    job: String,
    turns: Interval,
}

impl Relay {
    /// One that follows nothing yet.
    pub(crate) fn new(outputs: Outputs) -> Self {
        Self { outputs, task: JoinSet::new() }
    }

    /// Follows a job, if there are outputs.
    pub(crate) fn start(&mut self, mut source: impl Source + 'static) {
        let outputs = self.outputs.clone();
        if !outputs.is_empty() {
            self.task.spawn(async move { outputs.follow(&mut source).await });
        }
    }

    /// The job has ended: waits a little for the outputs, and has the summary say how they did.
    pub(crate) async fn finish(&mut self, summary: &mut Summary) {
        let followed = timeout(LAST_WITHIN, self.task.join_next()).await;
        if !matches!(followed, Ok(Some(Ok(true)))) {
            self.outputs.on_untold(|_| true, "the end of the job; it may have an older build");
        }
        summary.outputs = self.outputs.close().await;
    }
}

impl Polled {
    pub(crate) fn new(client: Client, job: &str) -> Self {
        let mut turns = tokio::time::interval(ASK_EVERY);
        turns.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Self { client: client.of_running_job(), job: job.to_owned(), turns }
    }
}

impl Source for Polled {
    async fn next(&mut self, due: Option<Instant>) -> Option<Reading> {
        self.turns.tick().await;
        let with_series = due.is_some_and(|due| due <= Instant::now());
        let path = format!("/v1/jobs/{}/reading?series={with_series}", self.job);
        let reading = self.client.read(&path).await;
        reading.inspect_err(|why| tracing::warn!(%why, "outputs get no more")).ok()
    }

    async fn stats(&mut self) -> Option<JobStats> {
        timeout(STATS_WITHIN, self.client.stats(&self.job, "1")).await.ok()?.ok()
    }
}

/// Opens the outputs of a gate, whose counts the monitor shows.
///
/// # Errors
/// The first that cannot be used.
pub(crate) fn of_gate(wanted: &[Wanted], monitor: &Monitor) -> Result<Outputs, Failure> {
    let outputs = Outputs::open(wanted, Span::EveryJob).map_err(Failure::invalid)?;
    monitor.watch_outputs(outputs.clone());
    Ok(outputs)
}

/// Closes them, and logs what they lack.
pub(crate) async fn close(outputs: &Outputs) {
    for shortfall in outputs.close().await.iter().filter_map(Delivery::shortfall) {
        tracing::warn!("{shortfall}");
    }
}
