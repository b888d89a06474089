//! Puts a node together: disk, machine, driver, transport, and for a worker the engine.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hyperscale_core::api::{Reply, Update};
use hyperscale_core::config::{GateConfig, ManagerConfig, WorkerConfig};
use hyperscale_core::consensus::ConsensusConfig;
use hyperscale_core::effect::FileOrder;
use hyperscale_core::format::Format;
use hyperscale_core::gate::Gate;
use hyperscale_core::ids::{Boot, CallId, ClusterId, DiskId, JobId, NodeId};
use hyperscale_core::input::Input;
use hyperscale_core::journal::{RecoverError, Recovered};
use hyperscale_core::limits;
use hyperscale_core::machine::Role;
use hyperscale_core::manager::Manager;
use hyperscale_core::node::Node;
use hyperscale_core::wire::Message;
use hyperscale_core::wire::version::{Features, VERSION};
use hyperscale_core::worker::Worker;
use serde::Serialize;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

pub use crate::driver::sampler::Sampling;
use crate::driver::{Driver, DriverError, End, EngineOrder, Pulse, World, sampler};
use crate::events::EventLog;
use crate::files::{Keeper, Shelf};
pub use crate::load::Orders;
use crate::record::{Head, Held, Recorder};
use crate::store::{Disk, Expect, Journal, StoreError};
use crate::transport::{Endpoint, Hello, Peers};
use crate::trust::{Identity, RoleName, Subject};
use crate::{boot, calls};

/// Why a node did not start or did not go on.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// Its disk.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// Its records do not make a node of this role.
    #[error("the journal cannot be replayed: {0}")]
    Recover(#[from] RecoverError),
    /// It failed while it ran.
    #[error(transparent)]
    Driver(#[from] DriverError),
    /// A socket could not be opened.
    #[error("cannot listen on {addr}: {error}")]
    Listen {
        /// The address.
        addr: String,
        /// What the system said.
        error: std::io::Error,
    },
    /// The load engine or the recording could not be started.
    #[error("{what}: {error}")]
    Io {
        /// What.
        what: &'static str,
        /// What the system said.
        error: std::io::Error,
    },
    /// The node's task ended by a panic.
    #[error("the node's task died")]
    Died,
}

impl NodeError {
    /// An address could not be bound; without one, any port.
    pub fn listen(addr: Option<SocketAddr>, error: io::Error) -> Self {
        Self::Listen { addr: addr.map_or("any port".to_owned(), |addr| addr.to_string()), error }
    }
}

/// A node's place before it runs: its queue and its address book, so that peers can be connected
/// before the first input.
#[derive(Debug)]
pub struct Seat {
    /// Its queue.
    pub inbox: mpsc::Sender<Input>,
    /// Where it will find its peers.
    pub peers: Peers,
    inputs: mpsc::Receiver<Input>,
}

impl Seat {
    /// A seat for `node`.
    pub fn new(node: NodeId) -> Self {
        let (inbox, inputs) = mpsc::channel(limits::INBOX_MAX);
        Self { inbox, peers: Peers::new(node), inputs }
    }
}

/// Where a node is and how it is observed.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Record every input into this file.
    pub record: Option<PathBuf>,
    /// The environment it belongs to; `default` if none is named.
    pub environment: Option<String>,
    /// Write what happens here.
    pub event_log: Option<EventLog>,
    /// Measure how the node copes. Only where the process is the node's alone.
    pub sampling: Option<Sampling>,
    /// Its stored files; a gate or a manager without has them beside its journal.
    pub files: Option<Shelf>,
    /// What it shows to its peers; without it they talk in plain text.
    pub identity: Option<Identity>,
    /// Its folder has been given its first record, so an empty one is a lost one.
    pub is_formed: bool,
}

/// So long before the time of a node that drains is up it ends what it still has.
const LAST_WORDS: Duration = Duration::from_secs(5);
/// Where a node's stored files are, beside its journal.
pub(crate) const FILES: &str = "files";
const FILES_FAILED: &str = "the stored files";

/// The environment of a node that names none.
pub const DEFAULT_ENVIRONMENT: &str = "default";

/// A node that runs.
#[derive(Debug)]
pub struct Running {
    /// What its connections need of it.
    pub endpoint: Endpoint,
    /// How it is.
    pub pulse: Pulse,
    task: JoinHandle<Result<End, DriverError>>,
}

impl Running {
    /// Asks the node to finish what it has and take nothing new.
    pub async fn drain(&self) {
        let _ = self.endpoint.inbox.send(Input::Drain).await;
    }

    /// Waits until the node has ended.
    ///
    /// # Errors
    /// When it failed.
    pub async fn ended(&mut self) -> Result<(), NodeError> {
        match (&mut self.task).await {
            Ok(Ok(End::Drained)) => Ok(()),
            Ok(Err(error)) => Err(error.into()),
            Err(_) => Err(NodeError::Died),
        }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// A node before it runs: what all roles have in common.
struct Start<'a> {
    cluster: ClusterId,
    role: RoleName,
    node: NodeId,
    datacenter: Option<String>,
    boot: Boot,
    options: &'a Options,
}

impl<'a> Start<'a> {
    fn new(cluster: ClusterId, role: RoleName, node: NodeId, options: &'a Options) -> Self {
        Self { cluster, role, node, datacenter: None, boot: boot::draw(), options }
    }

    /// A node with peers must have been formed; one alone forms itself.
    fn disk(&self, dir: &Path, group: &ConsensusConfig) -> Result<Disk, StoreError> {
        let owner = Subject { cluster: self.cluster, role: self.role, node: self.node };
        let alone = Expect::Any(DiskId::new(boot::entropy()));
        let forms = group.peers.is_empty() && !self.options.is_formed;
        Disk::open(dir, owner, if forms { alone } else { Expect::Formed })
    }

    fn recorder(
        &self,
        config: &impl Serialize,
        disk: &Recovered,
    ) -> Result<Option<Recorder>, NodeError> {
        let Some(path) = &self.options.record else { return Ok(None) };
        let failed = |error| NodeError::Io { what: "the recording", error };
        let head = Head {
            build: env!("CARGO_PKG_VERSION"),
            role: self.role,
            node: self.node,
            boot: self.boot,
            disk: Held::of(disk).map_err(|error| failed(io::Error::other(error)))?,
            config,
        };
        Recorder::create(path, &head).map(Some).map_err(failed)
    }

    /// Its stored files, which are in this folder if nothing else is said.
    fn shelf(&self, dir: &Path) -> Result<Shelf, NodeError> {
        let opened = || Shelf::open(&dir.join(FILES));
        let shelf = self.options.files.clone().map_or_else(opened, Ok);
        shelf.map_err(|error| NodeError::Io { what: FILES_FAILED, error })
    }

    fn run<R>(
        mut self,
        config: R::Config,
        disk: Disk,
        seat: Seat,
        world: Outside,
    ) -> Result<Running, NodeError>
    where
        R: Role + Send + 'static,
        R::Config: Serialize,
    {
        self.boot.disk = disk.id;
        let recorder = self.recorder(&config, &disk.recovered)?;
        let node = Node::<R>::recover(self.node, config, self.boot, disk.recovered)?;
        let Seat { inbox, peers, inputs } = seat;
        if let Some(sampling) = self.options.sampling {
            sampler::start(&inbox, peers.clone(), sampling);
        }
        let driver = Driver::new(node, world, disk.journal, inputs);
        let events = self.options.event_log.as_ref().map(|log| log.of(self.node));
        let driver = driver.recording(recorder).observed(events);
        let pulse = driver.pulse();
        let task = tokio::spawn(driver.run(R::is_drained));
        let environment = self.options.environment.clone();
        let hello = Hello {
            cluster: self.cluster,
            role: self.role,
            node: self.node,
            datacenter: self.datacenter,
            disk: self.boot.disk,
            boot: self.boot.id,
            build: env!("CARGO_PKG_VERSION").to_owned(),
            environment: environment.unwrap_or_else(|| DEFAULT_ENVIRONMENT.to_owned()),
            features: Features::of_minor(VERSION.minor),
            format: Format::OLDEST,
            newest: Format::NEWEST,
        };
        let identity = self.options.identity.clone();
        let endpoint = Endpoint { hello, identity, pulse: Some(pulse.clone()), peers, inbox };
        Ok(Running { endpoint, pulse, task })
    }
}

/// Starts a gate on the disk at `dir`; it talks to whom its seat's peers reach.
///
/// # Errors
/// [`NodeError`]; nothing runs.
pub fn start_gate(
    seat: Seat,
    cluster: ClusterId,
    config: GateConfig,
    dir: &Path,
    options: &Options,
) -> Result<(Running, calls::Gate), NodeError> {
    let start = Start::new(cluster, RoleName::Gate, config.node, options);
    let disk = start.disk(dir, &config.consensus)?;
    let gate = calls::Gate::new(seat.inbox.clone());
    let shelf = start.shelf(dir)?;
    let gate = gate.keeping(shelf.clone());
    let mut world = Outside::new(&seat, shelf)?;
    world.gate = Some(gate.clone());
    let running = start.run::<Gate>(config, disk, seat, world)?;
    Ok((running, gate))
}

/// Starts a manager on the disk at `dir`.
///
/// # Errors
/// [`NodeError`]; nothing runs.
pub fn start_manager(
    seat: Seat,
    cluster: ClusterId,
    config: ManagerConfig,
    dir: &Path,
    options: &Options,
) -> Result<Running, NodeError> {
    let mut start = Start::new(cluster, RoleName::Manager, config.node, options);
    start.datacenter = Some(config.datacenter.clone());
    let disk = start.disk(dir, &config.consensus)?;
    let world = Outside::new(&seat, start.shelf(dir)?)?;
    start.run::<Manager>(config, disk, seat, world)
}

/// Starts a worker with its engine.
///
/// # Errors
/// [`NodeError`]; nothing runs.
pub fn start_worker(
    seat: Seat,
    cluster: ClusterId,
    config: WorkerConfig,
    engine: impl FnOnce(mpsc::Sender<Input>) -> std::io::Result<Orders>,
    options: &Options,
) -> Result<Running, NodeError> {
    let start = Start::new(cluster, RoleName::Worker, config.node, options);
    let disk =
        Disk { id: DiskId::new(0), recovered: Recovered::default(), journal: Journal::none() };
    let engine = engine(seat.inbox.clone())
        .map_err(|error| NodeError::Io { what: "the load engine", error })?;
    // No worker goes without: its guard keeps the machine from running out of memory.
    if options.sampling.is_none() {
        sampler::start(&seat.inbox, seat.peers.clone(), Sampling::Shared);
    }
    let shelf = options.files.clone().unwrap_or_default();
    let mut world = Outside::new(&seat, shelf)?;
    world.engine = Some(engine);
    start.run::<Worker>(config, disk, seat, world)
}

/// The outside of a node in this process.
struct Outside {
    peers: Peers,
    gate: Option<calls::Gate>,
    engine: Option<Orders>,
    files: Keeper,
}

impl Outside {
    /// That of a node that nobody calls and that makes no load.
    fn new(seat: &Seat, shelf: Shelf) -> Result<Self, NodeError> {
        let peers = seat.peers.clone();
        let files = Keeper::start(shelf, seat.inbox.clone(), peers.clone())
            .map_err(|error| NodeError::Io { what: FILES_FAILED, error })?;
        Ok(Self { peers, gate: None, engine: None, files })
    }
}

impl World for Outside {
    fn send(&mut self, to: NodeId, msg: Box<Message>) {
        self.peers.send(to, msg);
    }

    fn reply(&mut self, call: CallId, reply: Box<Reply>) {
        if let Some(gate) = &self.gate {
            gate.reply(call, *reply);
        }
    }

    fn publish(&mut self, job: JobId, update: Box<Update>) {
        if let Some(gate) = &self.gate {
            gate.publish(job, *update);
        }
    }

    fn order(&mut self, order: EngineOrder) {
        if let Some(engine) = &mut self.engine {
            engine(order);
        }
    }

    fn file(&mut self, order: FileOrder) {
        self.files.order(order);
    }
}

impl Drop for Outside {
    fn drop(&mut self) {
        if let Some(gate) = &self.gate {
            gate.hang_up();
        }
    }
}

/// Runs a started node until `stop` resolves, then drains it: until it has ended, but no longer
/// than `patience`. The stages are the node's: nothing new is
/// taken, runs end or are handed over, what was reported is acknowledged, what waits for the
/// journal has left. Its event log is closed after all of that.
///
/// # Errors
/// When the node failed.
pub async fn until_stopped(
    mut running: Running,
    patience: Duration,
    stop: impl Future<Output = ()>,
) -> Result<(), NodeError> {
    tokio::select! {
        ended = running.ended() => return ended,
        () = stop => {}
    }
    let Hello { role, node, .. } = running.endpoint.hello;
    tracing::info!(%node, "this {role} hands over what it has, and stops");
    running.drain().await;
    let inbox = running.endpoint.inbox.clone();
    let time_up = async {
        let last_words = LAST_WORDS.min(patience / 3);
        tokio::time::sleep(patience - last_words).await;
        let quit = tokio::time::timeout(last_words, inbox.send(Input::Quit));
        tokio::join!(quit, tokio::time::sleep(last_words))
    };
    tokio::select! {
        ended = running.ended() => ended,
        _ = time_up => {
            tracing::warn!(%node, ?patience, "not drained in time; ending all the same");
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests;
