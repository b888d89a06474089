//! The engine's outside: two threads for each core, each with an executor of its own.
//!
//! Inputs: the node's orders. Outputs: `EngineEvent`s as inputs of the node. Many runs share a
//! core, and each lives on one thread from its start to its end. Open loops must be served when
//! they are due, closed loops take all the time there is, so they are on threads of their own: the
//! system interrupts these for those. `Permit` and `Stop` travel as the latest value of a watched
//! cell per run, which cannot fill up and which a thread that was stalled reads when it wakes;
//! until then it holds an older, shorter permit.
//!
//! It decides nothing: what may be issued is the pacer's, what must end is the node's.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use hyperscale_core::effect::Permit;
use hyperscale_core::ids::RunId;
use hyperscale_core::input::{EngineEvent, Input};
use hyperscale_core::limits::RUNS_PER_WORKER_MAX;
use hyperscale_core::plan::Slice;
use tokio::runtime::{Builder, Runtime};
use tokio::sync::{mpsc, watch};
use tokio::task::LocalSet;

use crate::demo::Shop;
use crate::http::failure::explained;
use crate::order::{EngineOrder, Orders};
use crate::run::cap::Caps;
use crate::run::execute;
use crate::run::room::Room;
use crate::shelf::Shelf;
use crate::sources::Sources;

/// So often a thread that is not stuck counts a turn.
const TURN_EVERY: Duration = Duration::from_secs(1);

/// The load engine of a worker. Dropping it ends every run without a report.
#[derive(Debug)]
pub struct Engine {
    cores: Vec<Core>,
    runs: BTreeMap<RunId, watch::Sender<Control>>,
    events: mpsc::Sender<Input>,
    shop: Option<Shop>,
    room: Arc<Room>,
    caps: Caps,
    files: Shelf,
    sources: Arc<Sources>,
}

#[derive(Debug)]
struct Core {
    open_loops: LoadThread,
    closed_loops: LoadThread,
}

#[derive(Debug)]
struct LoadThread {
    starts: Option<mpsc::Sender<Start>>,
    thread: Option<JoinHandle<()>>,
    turns: Arc<AtomicU64>,
}

/// The newest orders for a run.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Control {
    pub(super) permit: Option<Permit>,
    pub(super) stop: bool,
}

/// A run to prepare.
#[derive(Debug)]
pub(super) struct Start {
    pub(super) run: RunId,
    pub(super) slice: Slice,
    /// Where `base_url: demo` leads.
    pub(super) demo: Option<SocketAddr>,
    pub(super) control: watch::Receiver<Control>,
    /// The file descriptors of this process.
    pub(super) room: Arc<Room>,
    /// Those of the jobs in this process.
    pub(super) caps: Caps,
    /// What plans have no room for.
    pub(super) files: Shelf,
    /// Where load comes from.
    pub(super) sources: Arc<Sources>,
}

impl Engine {
    /// Starts the threads of `cores` cores, at least one; their events go to the node's queue.
    /// Raises the process's soft limit of open files to the hard one, since every user has a
    /// connection.
    ///
    /// # Errors
    /// A thread could not be started.
    pub fn start(cores: u16, events: mpsc::Sender<Input>) -> io::Result<Self> {
        // Connections above the limit will fail, and be counted.
        crate::http::failure::descriptors();
        let start = |name: String| LoadThread::start(name, events.clone());
        let cores = (0..cores.max(1)).map(|core| {
            let open_loops = start(format!("load-{core}"))?;
            Ok(Core { open_loops, closed_loops: start(format!("load-{core}-closed"))? })
        });
        let cores = cores.collect::<io::Result<_>>().map_err(explained)?;
        let (room, caps) = (Room::measure(1), Caps::default());
        let (files, sources, runs) = (Shelf::default(), Arc::default(), BTreeMap::new());
        Ok(Self { cores, runs, events, shop: None, room, caps, files, sources })
    }

    /// Where the node has its stored files, in memory.
    #[must_use]
    pub fn reading(mut self, files: Shelf) -> Self {
        self.files = files;
        self
    }

    /// No other worker has runs of the same jobs, so that these may use up a plan's `max_rps`.
    #[must_use]
    pub fn alone(mut self) -> Self {
        self.caps.is_alone = true;
        self
    }

    /// The addresses of this machine that load comes from.
    #[must_use]
    pub fn from(mut self, sources: Sources) -> Self {
        self.room = Room::measure(sources.count());
        self.sources = Arc::new(sources);
        self
    }

    /// A count for each thread. It grows every second, unless one response has kept the thread
    /// from all its runs.
    pub fn turns(&self) -> Vec<Arc<AtomicU64>> {
        let threads = self.cores.iter().flat_map(|core| [&core.open_loops, &core.closed_loops]);
        threads.map(|thread| thread.turns.clone()).collect()
    }

    /// Carries out an order; never blocks. A permit or a stop for a run that ended is ignored: its
    /// `Ended` is on the way.
    pub fn order(&mut self, order: EngineOrder) {
        match order {
            EngineOrder::Start { run, core, slice } => self.on_start(run, core, *slice),
            EngineOrder::Permit { run, permit } => {
                self.control(run, |control| control.permit = Some(permit));
            }
            EngineOrder::Stop { run } => self.control(run, |control| control.stop = true),
        }
    }

    /// The engine as a node takes it: dropping the orders drops the engine.
    pub fn into_orders(mut self) -> Orders {
        Box::new(move |order| self.order(order))
    }

    fn control(&self, run: RunId, change: impl FnOnce(&mut Control)) {
        if let Some(control) = self.runs.get(&run) {
            control.send_modify(change);
        }
    }

    fn on_start(&mut self, run: RunId, core: u16, slice: Slice) {
        self.runs.retain(|_, control| !control.is_closed());
        if self.runs.contains_key(&run) {
            return;
        }
        if let Err(reason) = self.place(run, core, slice) {
            let event = EngineEvent::PrepareFailed { run, reason };
            // A full queue loses it: the manager gives up on the run when it is not ready in time.
            drop(self.events.try_send(Input::Engine(Box::new(event))));
        }
    }

    fn place(&mut self, run: RunId, core: u16, slice: Slice) -> Result<(), String> {
        let demo = if slice.base_url == "demo" { Some(self.demo()?) } else { None };
        let (control, watched) = watch::channel(Control::default());
        let is_open_loop = slice.workflow.executor.is_open_loop();
        let (room, caps, files) = (self.room.clone(), self.caps.clone(), self.files.clone());
        let sources = self.sources.clone();
        let start = Start { run, slice, demo, control: watched, room, caps, files, sources };
        let core = self.cores.get(usize::from(core));
        let thread = core.map(|core| match is_open_loop {
            true => &core.open_loops,
            false => &core.closed_loops,
        });
        let starts = thread.and_then(|thread| thread.starts.as_ref());
        let sent = starts.is_some_and(|starts| starts.try_send(start).is_ok());
        if !sent {
            return Err("the load engine takes no more runs".to_owned());
        }
        self.runs.insert(run, control);
        Ok(())
    }

    fn demo(&mut self) -> Result<SocketAddr, String> {
        if self.shop.is_none() {
            let shop = Shop::start().map_err(|error| format!("no demo shop: {error}"))?;
            self.shop = Some(shop);
        }
        self.shop.as_ref().map(Shop::address).ok_or_else(String::new)
    }
}

impl Drop for Engine {
    fn drop(&mut self) {
        self.runs.clear();
        let cores = self.cores.iter_mut();
        let threads = cores.flat_map(|core| [&mut core.open_loops, &mut core.closed_loops]);
        let mut threads: Vec<_> = threads.collect();
        for thread in &mut threads {
            drop(thread.starts.take());
        }
        for thread in threads {
            if let Some(thread) = thread.thread.take() {
                // A panic there has ended the process.
                drop(thread.join());
            }
        }
    }
}

impl LoadThread {
    fn start(name: String, events: mpsc::Sender<Input>) -> io::Result<Self> {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let (starts, received) = mpsc::channel(RUNS_PER_WORKER_MAX);
        let turns = Arc::new(AtomicU64::new(0));
        let counted = turns.clone();
        runtime.spawn(async move {
            loop {
                tokio::time::sleep(TURN_EVERY).await;
                counted.fetch_add(1, Ordering::Relaxed);
            }
        });
        let thread = std::thread::Builder::new()
            .name(name)
            .spawn(move || serve(runtime, received, &events))?;
        Ok(Self { starts: Some(starts), thread: Some(thread), turns })
    }
}

fn serve(runtime: Runtime, mut starts: mpsc::Receiver<Start>, events: &mpsc::Sender<Input>) {
    let _fuse = Fuse;
    let local = LocalSet::new();
    local.block_on(&runtime, async {
        while let Some(start) = starts.recv().await {
            tokio::task::spawn_local(execute::run(start, events.clone()));
        }
    });
    drop(local);
    // A name that is being resolved must not hold up the end.
    runtime.shutdown_timeout(Duration::ZERO);
}

/// Ends the process when the thread panics: a run that vanished without a word would hold its
/// shard for ever, while a process that ended is replaced after its lease.
#[derive(Debug)]
pub(super) struct Fuse;

impl Drop for Fuse {
    fn drop(&mut self) {
        if std::thread::panicking() {
            std::process::abort();
        }
    }
}

#[cfg(test)]
mod tests;
