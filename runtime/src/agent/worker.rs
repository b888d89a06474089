//! A machine's worker, in the process that it has to itself: it goes by what its `supervisor`
//! says, and tells that how it is.

use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use hyperscale_core::config::WorkerConfig;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use super::posting::Posting;
use super::{AgentError, Work};
use crate::child::{Line, Task};
use crate::driver::Pulse;
use crate::files::Shelf;
use crate::load::Engine;
use crate::monitor::Sight;
use crate::node::{self, NodeError, Options, Running, Sampling, Seat};
use crate::transport::{Endpoint, Wiring};
use crate::trust::{Identity, Subject};

/// How long it may take to hand over its load.
const DRAINS_WITHIN: Duration = Duration::from_secs(30);
const TELL_EVERY: Duration = Duration::from_millis(200);
/// Load threads stand back so far for the nodes': a machine at full load must not lose elections.
#[cfg(target_os = "linux")]
const NICENESS: i32 = 5;

/// What it is told first.
pub(super) type Brief = (Subject, Work, Posting);

/// What it is told from then on.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Order {
    Follow(Box<Posting>),
    /// Hand over, and end with 0.
    Stop,
}

/// How it is.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Report {
    pub(super) sight: Sight,
    /// For its node and each load thread a number that grows unless that is stuck.
    pub(super) turns: Vec<u64>,
}

/// A worker that runs, from outside its task.
struct Worker {
    me: Endpoint,
    pulse: Pulse,
    threads: Vec<Arc<AtomicU64>>,
}

/// Has this process be the worker of its parent, until it has handed over or the parent has ended.
/// The process is to end then without waiting for anything: a load thread may be stuck.
///
/// # Errors
/// It is no child, or its node does not start or has failed.
pub async fn work() -> Result<(), AgentError> {
    let failed = |error| NodeError::Io { what: "the line to its machine", error };
    let mut parent = Task::Worker.take_up().map_err(failed)?;
    let Some(brief) = parent.next().await.map_err(failed)? else { return Ok(()) };
    let (running, worker) = Worker::start(brief)?;
    let wiring = Wiring::open(worker.me.clone(), None, &[]).await;
    let wiring = wiring.map_err(|error| NodeError::listen(None, error))?;
    let stop = Notify::new();
    tokio::select! {
        ended = node::until_stopped(running, DRAINS_WITHIN, stop.notified()) => Ok(ended?),
        _ = worker.obey(&mut parent, wiring, &stop) => Ok(()),
    }
}

impl Worker {
    fn start((subject, work, posting): Brief) -> Result<(Running, Self), AgentError> {
        let (seat, files) = (Seat::new(subject.node), Shelf::default());
        seat.peers.list_only(posting.listed, posting.newest);
        let options = Options {
            identity: posting.credentials.map(|of| Identity::new(subject, &of)).transpose()?,
            files: Some(files.clone()),
            sampling: work.memory.map(Sampling::Within),
            ..Options::default()
        };
        let config = WorkerConfig::new(subject.node, work.cores, posting.topology.managers());
        let mut threads = Vec::new();
        let engine = |events| {
            let engine = yielding(|| Engine::start(work.cores, events))?;
            threads = engine.turns();
            Ok(engine.reading(files).from(work.sources).into_orders())
        };
        let running = node::start_worker(seat, subject.cluster, config, engine, &options)?;
        let (me, pulse) = (running.endpoint.clone(), running.pulse.clone());
        Ok((running, Self { me, pulse, threads }))
    }

    /// Until the parent has ended.
    async fn obey(
        &self,
        parent: &mut Line,
        mut wiring: Wiring,
        stop: &Notify,
    ) -> Option<Infallible> {
        let mut told = None;
        loop {
            if let Ok(order) = tokio::time::timeout(TELL_EVERY, parent.next()).await {
                match order.ok()?? {
                    Order::Follow(posting) => {
                        posting.enforce(told.as_deref(), &self.me, &mut wiring).await;
                        told = Some(posting);
                    }
                    Order::Stop => stop.notify_one(),
                }
            }
            parent.send(&self.report()).await.ok()?;
        }
    }

    fn report(&self) -> Report {
        let threads = self.threads.iter().map(|turns| turns.load(Ordering::Relaxed));
        let turns = threads.chain([self.pulse.reading().at().as_nanos()]).collect();
        Report { sight: Sight::of(&self.me, &self.pulse), turns }
    }
}

/// Starts threads that stand back for all others: they have the niceness of who starts them.
fn yielding<T: Send>(start: impl FnOnce() -> io::Result<T> + Send) -> io::Result<T> {
    let started = std::thread::scope(|scope| {
        let nice = || {
            #[cfg(target_os = "linux")]
            let _ = rustix::process::nice(NICENESS);
            start()
        };
        std::thread::Builder::new().spawn_scoped(scope, nice).map(|thread| thread.join())
    });
    started?.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}
