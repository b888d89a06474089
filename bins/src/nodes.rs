//! Starts nodes from their configuration: the three roles, and the whole cluster of `run`.
//!
//! What stops a node from starting is exit 104, with nothing lost; what ends a running one is exit
//! 70.

use std::io;
use std::path::PathBuf;
use std::sync::PoisonError;

use hyperscale_core::ids::NodeId;
use hyperscale_core::input::Input;
use hyperscale_runtime::api::{self, Guard, Site};
use hyperscale_runtime::config::{
    self, GateFile, ManagerFile, NodeFile, WorkerFile, available_cores,
};
use hyperscale_runtime::events::EventLog;
use hyperscale_runtime::files::Shelf;
use hyperscale_runtime::load::Engine;
use hyperscale_runtime::load::sources::Sources;
use hyperscale_runtime::local::{Cluster, LocalOptions};
use hyperscale_runtime::node::{self, NodeError, Options, Orders, Sampling, Seat};
use hyperscale_runtime::plan_text::Attached;
use hyperscale_runtime::store::StoreError;
use tempfile::TempDir;
use tokio::sync::{mpsc, oneshot};

use crate::args;
use crate::daemon::Launch;
use crate::exit::Exit;
use crate::failure::Failure;
use crate::{relay, service};

pub(crate) async fn run_gate(file: GateFile, launch: Launch) -> Result<(), Failure> {
    let config = file.checked().map_err(Failure::invalid)?;
    let (cluster, seat) = (launch.common.subject.cluster, Seat::new(config.node));
    let memory_max = file.admission.memory_max_mb.map(|mb| mb.saturating_mul(1 << 20));
    let sampling = Some(memory_max.map_or(Sampling::Shared, Sampling::Own));
    let options = Options { sampling, ..options(&launch)? };
    let root = file.tls.as_ref().and_then(|tls| tls.root_token.as_deref()).map(config::token);
    let root = root.transpose().map_err(Failure::invalid)?.map(|token| token.hash());
    if let Some(output) = file.outputs.iter().find(|output| output.has_credentials()) {
        return Err(Failure::invalid(format!(
            "output `{output}` has credentials, and errors of this file quote its lines: put an \
             `Authorization` into HYPERSCALE_PROMETHEUS_HEADERS or OTEL_EXPORTER_OTLP_HEADERS"
        )));
    }
    let outputs = relay::of_gate(&file.outputs, &launch.monitor)?;
    let started = node::start_gate(seat, cluster, config, &file.state_dir, &options);
    let (running, gate) = started.map_err(|error| unformed(error, &launch))?;
    let site = Site {
        guard: options.identity.map(|identity| Guard { identity, root, authority: None }),
        hosts: launch.common.hosts.clone(),
        monitor: launch.monitor.clone(),
        checker: Some(launch.program.clone()),
        outputs: outputs.clone(),
        ..Site::among(file.apis())
    };
    let (others, (stop, stopped)) = (site.others.clone(), oneshot::channel::<()>());
    let (listener, stopped) = (service::bind(file.api).await?, async { drop(stopped.await) });
    let serving = api::spawn(listener, gate.clone(), site, stopped);
    let serving = serving.map_err(|error| NodeError::listen(Some(file.api), error))?;
    let on_reload = |file: &GateFile| {
        *others.write().unwrap_or_else(PoisonError::into_inner) = file.apis();
    };
    let ended = launch.attend(running, gate.asked_to_drain(), on_reload).await;
    drop(stop);
    let served = serving.await.map_err(|error| Failure::new(Exit::Internal, error));
    relay::close(&outputs).await;
    ended.and(served)
}

pub(crate) async fn run_manager(file: ManagerFile, launch: Launch) -> Result<(), Failure> {
    let config = file.checked().map_err(Failure::invalid)?;
    let (cluster, seat) = (launch.common.subject.cluster, Seat::new(config.node));
    let started = node::start_manager(seat, cluster, config, &file.state_dir, &options(&launch)?);
    let running = started.map_err(|error| unformed(error, &launch))?;
    launch.attend(running, std::future::pending(), |_: &ManagerFile| ()).await
}

pub(crate) async fn run_worker(file: WorkerFile, launch: Launch) -> Result<(), Failure> {
    let config = file.checked().map_err(Failure::invalid)?;
    let (cluster, seat) = (launch.common.subject.cluster, Seat::new(config.node));
    let sources = match &file.local_ips[..] {
        [] => Sources::default(),
        all => {
            all.join(",").parse().map_err(|why| Failure::invalid(format!("`local_ips`: {why}")))?
        }
    };
    let files = Shelf::default();
    let shelf = files.clone();
    let engine = engine(config.cores, |engine| engine.reading(shelf).from(sources).into_orders());
    let options = Options { files: Some(files), ..options(&launch)? };
    let running = node::start_worker(seat, cluster, config, engine, &options)?;
    launch.attend(running, std::future::pending(), |_: &WorkerFile| ()).await
}

/// What every node's file says about how it is secured and observed.
fn options(launch: &Launch) -> Result<Options, Failure> {
    let common = &launch.common;
    Ok(Options {
        record: common.record.clone(),
        environment: Some(common.environment.clone()),
        event_log: event_log(common.event_log.as_ref(), common.subject.node.get())?,
        identity: launch.identity()?,
        ..Options::default()
    })
}

fn event_log(path: Option<&PathBuf>, node: u64) -> Result<Option<EventLog>, Failure> {
    let Some(path) = path else { return Ok(None) };
    let failed = |error| Failure::invalid(format!("the event log {}: {error}", path.display()));
    EventLog::open(path, NodeId::new(node)).map(Some).map_err(failed)
}

/// The cluster of `run`, and the folder that goes with it.
#[derive(Debug)]
pub(crate) struct Local {
    /// Goes first: nothing may write to the folder when that is removed.
    cluster: Cluster,
    _temporary: Option<TempDir>,
}

impl Local {
    /// Starts gate, manager and worker in this process.
    pub(crate) fn start(args: &args::Local, attached: &[Attached]) -> Result<Self, Failure> {
        let (state_dir, temporary) = state_dir(args).map_err(|error| {
            let dir = args.state_dir.clone().unwrap_or_else(std::env::temp_dir);
            Failure::new(Exit::Invalid, format!("the state folder {}: {error}", dir.display()))
        })?;
        let cores = args.cores.unwrap_or_else(available_cores);
        let record = args.record.clone();
        let event_log = event_log(args.event_log.as_ref(), 0)?;
        let files = Shelf::default();
        attached.iter().for_each(|one| files.keep(one.file, one.bytes.clone()));
        let options = LocalOptions { state_dir, cores, record, event_log, files: files.clone() };
        let sources = args.local_ips.clone().unwrap_or_default();
        let engine =
            engine(cores, |engine| engine.alone().reading(files).from(sources).into_orders());
        let cluster = Cluster::start(&options, engine)?;
        Ok(Self { cluster, _temporary: temporary })
    }

    /// The way to its gate.
    pub(crate) fn gate(&self) -> hyperscale_runtime::calls::Gate {
        self.cluster.gate()
    }

    /// Resolves when a node has failed.
    pub(crate) async fn failed(&mut self) -> Failure {
        Failure::new(Exit::Internal, self.cluster.failed().await)
    }
}

fn state_dir(args: &args::Local) -> io::Result<(PathBuf, Option<TempDir>)> {
    match &args.state_dir {
        Some(dir) => {
            std::fs::create_dir_all(dir)?;
            Ok((dir.clone(), None))
        }
        None => {
            let dir = tempfile::Builder::new().prefix("hyperscale-").tempdir()?;
            Ok((dir.path().to_owned(), Some(dir)))
        }
    }
}

fn engine(
    cores: u16,
    orders: impl FnOnce(Engine) -> Orders,
) -> impl FnOnce(mpsc::Sender<Input>) -> io::Result<Orders> {
    move |events| Engine::start(cores, events).map(orders)
}

/// A node that has peers must not begin a group by itself: after a lost disk there would be two.
fn unformed(error: NodeError, launch: &Launch) -> Failure {
    let NodeError::Store(StoreError::Unformed { path }) = error else { return error.into() };
    let mut message = format!(
        "{} holds no state, and this node has peers. Run one of these, then start it again:",
        path.display()
    );
    for (what, when) in [
        ("init", "the first node of a new group"),
        ("join", "a further node of the group"),
        ("replace --disk OLD", "a node that lost the disk OLD, see `cluster show` of a peer"),
    ] {
        let file = launch.config.display();
        message += &format!("\n  hyperscale cluster {what} --config {file}   # {when}");
    }
    Failure::new(Exit::Invalid, message)
}
