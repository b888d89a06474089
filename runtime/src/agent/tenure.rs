//! The nodes of one role on a machine, one after the other: each from when the roster has it and
//! its certificate is there, until it is gone or is to stop.

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use hyperscale_core::config::{GateConfig, ManagerConfig, Topology, WorkerConfig};
use hyperscale_core::consensus::ConsensusConfig;
use hyperscale_core::directory::{Service, Tier};
use hyperscale_core::ids::NodeId;
use hyperscale_core::input::Input;
use hyperscale_core::plan::TargetRule;
use tokio::net::TcpListener;
use tokio::sync::oneshot;

use super::{Agent, AgentError, Folder, Stage, State, Work};
use crate::api::{self, Guard, Site, machines};
use crate::calls;
use crate::driver::Pulse;
use crate::files::Shelf;
use crate::formation::{self, Founding};
use crate::load::Engine;
use crate::node::{self, NodeError, Options, Orders, Running, Sampling, Seat};
use crate::store::{self, StoreError};
use crate::transport::{Dial, Endpoint, Wiring};
use crate::trust::{Identity, RoleName, Subject};

/// How long a worker may take to hand over its load.
const WORKER_DRAINS_WITHIN: Duration = Duration::from_secs(30);
/// The same for a leadership and jobs. Without a peer that takes them, waiting longer is no use.
const SEAT_DRAINS_WITHIN: Duration = Duration::from_secs(5);
/// So often it is looked who the members of a node's group are.
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// Load threads stand back so far for the nodes': a machine at full load must not lose elections.
#[cfg(target_os = "linux")]
const NICENESS: i32 = 5;

/// Runs them until the machine stops.
pub(super) async fn keep(agent: &Agent, role: RoleName) -> Result<(), AgentError> {
    let (mut states, mut stages) = (agent.state.subscribe(), agent.stage.subscribe());
    let last = if role == RoleName::Worker { Stage::WorkerStops } else { Stage::AllStop };
    loop {
        let state = states.borrow_and_update().clone();
        if *stages.borrow_and_update() >= last {
            return Ok(());
        }
        match wanted(&state, role).filter(|node| may_start(&state, role, *node)) {
            Some(node) => serve(agent, state, role, node, last).await?,
            // The senders are the agent's.
            None => tokio::select! { _ = states.changed() => {}, _ = stages.changed() => {} },
        }
    }
}

/// From here on a folder that is empty is a disk that was lost, and founds no second group.
pub(super) fn mark_formed(dir: &Path) -> Result<(), StoreError> {
    let name = dir.with_extension("formed");
    let name = name.file_name().unwrap_or_default().to_string_lossy();
    store::write_whole(dir.parent().unwrap_or(dir), &name, &[])
}

async fn serve(
    agent: &Agent,
    state: State,
    role: RoleName,
    node: NodeId,
    last: Stage,
) -> Result<(), AgentError> {
    let (folder, work, first) = (agent.folder.clone(), agent.work.clone(), state.clone());
    let started = tokio::task::spawn_blocking(move || start(&folder, &first, role, node, work));
    let (running, gate) = started.await.or(Err(NodeError::Died))??;
    let _watching = agent.monitor.watch(&running);
    let (me, pulse) = (running.endpoint.clone(), running.pulse.clone());
    let addr =
        tier(role).map(|tier| SocketAddr::new(state.listen, state.address.port_of(Some(tier))));
    me.peers.list_only(listed(&state, role), state.roster.last);
    let wiring = Wiring::open(me.clone(), addr, &[]).await;
    let mut wiring = wiring.map_err(|error| NodeError::listen(addr, error))?;
    let api = match gate {
        Some(gate) => Some(open_api(agent, &state, gate, &me).await?),
        None => None,
    };
    tracing::info!(%node, "{role} started");
    let (mut states, mut stages) = (agent.state.subscribe(), agent.stage.subscribe());
    let stop = async {
        tokio::select! {
            _ = stages.wait_for(|stage| *stage >= last) => {}
            _ = states.wait_for(|of| role == RoleName::Worker && wanted(of, role).is_none()) => {}
        }
    };
    let patience = if addr.is_some() { SEAT_DRAINS_WITHIN } else { WORKER_DRAINS_WITHIN };
    let ended = tokio::select! {
        ended = node::until_stopped(running, patience, stop) => ended,
        () = follow(agent, &me, &pulse, &mut wiring) => Ok(()),
    };
    if let Some((stop, serving)) = api {
        drop(stop);
        let _ = serving.await;
    }
    tracing::info!(%node, "{role} stopped");
    // Its disk may be deleted already.
    if agent.state.borrow().roster.is_gone(node) { Ok(()) } else { Ok(ended?) }
}

/// Blocks.
fn start(
    folder: &Folder,
    state: &State,
    role: RoleName,
    node: NodeId,
    work: Work,
) -> Result<(Running, Option<calls::Gate>), AgentError> {
    let (subject, seat) = (state.subject(role, node), Seat::new(node));
    let identity =
        state.issued.nodes.get(&node).map(|of| Identity::new(subject, of)).transpose()?;
    let (dir, options) =
        (folder.of(subject), Options { identity, is_formed: true, ..Options::default() });
    let topology = topology(state, role, node, []);
    let Topology { peers, retired, datacenters } = topology.clone();
    let consensus = ConsensusConfig { peers, retired, ..ConsensusConfig::default() };
    form(&dir, state, subject)?;
    Ok(match role {
        RoleName::Gate => {
            let denied = TargetRule::built_in().collect();
            let config = GateConfig { consensus, denied, ..GateConfig::new(node, datacenters) };
            let options = Options { sampling: Some(Sampling::default()), ..options };
            let (running, gate) = node::start_gate(seat, state.cluster, config, &dir, &options)?;
            (running, Some(gate))
        }
        RoleName::Manager => {
            let config = ManagerConfig { consensus, ..ManagerConfig::new(node, datacenter(state)) };
            (node::start_manager(seat, state.cluster, config, &dir, &options)?, None)
        }
        RoleName::Worker => {
            let (config, files) =
                (WorkerConfig::new(node, work.cores, topology.managers()), Shelf::default());
            let options = Options { files: Some(files.clone()), ..options };
            let engine = |events| yielding(|| Engine::start(work.cores, events));
            let engine = |events| -> io::Result<Orders> {
                Ok(engine(events)?.reading(files).from(work.sources).into_orders())
            };
            (node::start_worker(seat, state.cluster, config, engine, &options)?, None)
        }
    })
}

/// Gives a seat its disk, once.
fn form(dir: &Path, state: &State, subject: Subject) -> Result<(), AgentError> {
    let Some(seat) = tier(subject.role).and_then(|tier| state.own()?.seat(tier)) else {
        return Ok(());
    };
    if dir.with_extension("formed").exists() {
        return Ok(());
    }
    match formation::found(dir, subject, if seat.founds { Founding::Init } else { Founding::Join })
    {
        // The process ended between the two.
        Ok(_) | Err(StoreError::NotEmpty { .. }) => Ok(mark_formed(dir)?),
        Err(error) => Err(error.into()),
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

/// Serves the API until the first of what it gives is dropped.
async fn open_api(
    agent: &Agent,
    state: &State,
    gate: calls::Gate,
    me: &Endpoint,
) -> Result<(oneshot::Sender<()>, tokio::task::JoinHandle<()>), NodeError> {
    let addr = SocketAddr::new(state.listen, state.address.port);
    let listener =
        TcpListener::bind(addr).await.map_err(|error| NodeError::listen(Some(addr), error))?;
    let authority = state.issued.authority.clone().map(|authority| (state.cluster, authority));
    let identity = me.identity.clone().ok_or(NodeError::Died)?;
    let guard = Some(Guard { identity, root: None, authority });
    let (monitor, outputs) = (agent.monitor.clone(), agent.outputs.clone());
    let site = Site { guard, monitor, outputs, ..Site::default() };
    let ((stop, mut stopped), stage, asked) =
        (oneshot::channel(), agent.stage.clone(), gate.clone());
    let shutdown = async move {
        tokio::select! {
            _ = &mut stopped => return,
            () = asked.asked_to_drain() => Stage::WorkerStops.reach(&stage),
        }
        let _ = stopped.await;
    };
    Ok((stop, tokio::spawn(api::serve(listener, gate, site, shutdown))))
}

/// Has a node go by the roster, until that has its seat no more.
async fn follow(agent: &Agent, me: &Endpoint, pulse: &Pulse, wiring: &mut Wiring) {
    let Subject { role, node, .. } = me.hello.subject();
    let (mut states, mut told, mut shown) = (agent.state.subscribe(), None, None);
    loop {
        let state = states.borrow_and_update().clone();
        if state.roster.is_gone(node) {
            return;
        }
        me.peers.list_only(listed(&state, role), state.roster.last);
        wiring.dial(dials(&state, role, node));
        let credentials = state.issued.nodes.get(&node).filter(|of| shown.as_ref() != Some(*of));
        if let Some((identity, credentials)) = me.identity.as_ref().zip(credentials) {
            if let Err(error) = identity.renew(credentials) {
                tracing::error!(%node, %error, "a new certificate is of no use");
            }
            shown = Some(credentials.clone());
        }
        // A member whose machine is forgotten is known to the group alone.
        loop {
            let members =
                pulse.reading().vitals.group.map(|group| group.members).unwrap_or_default();
            let topology = topology(&state, role, node, members.iter().map(|(node, _)| *node));
            if told.as_ref() != Some(&topology) {
                // A node that has ended is noticed by who waits for it.
                let _ = me.inbox.send(Input::Configured(Box::new(topology.clone()))).await;
                told = Some(topology);
            }
            if tokio::time::timeout(LOOK_EVERY, states.changed()).await.is_ok() {
                break;
            }
        }
    }
}

/// The node of a role that the machine is to run.
fn wanted(state: &State, role: RoleName) -> Option<NodeId> {
    let own =
        state.own().filter(|own| role != RoleName::Worker || own.service == Service::Active)?;
    machines::nodes(state.machine, own).find(|(of, _)| *of == role).map(|(_, node)| node)
}

/// One whose certificate has expired waits for the next.
fn may_start(state: &State, role: RoleName, node: NodeId) -> bool {
    let expires = state.issued.nodes.get(&node).and_then(|of| of.expires());
    expires.is_some_and(|ends| ends > std::time::SystemTime::now())
        && (role != RoleName::Gate || state.issued.authority.is_some())
}

fn topology(
    state: &State,
    role: RoleName,
    node: NodeId,
    members: impl IntoIterator<Item = NodeId>,
) -> Topology {
    state.roster.topology(node, tier(role), datacenter(state), members)
}

/// Whom a node keeps a link to.
fn dials(state: &State, role: RoleName, me: NodeId) -> Vec<Dial> {
    let all = state.roster.machines.iter().flat_map(|(id, machine)| {
        let is_near = machine.datacenter.as_str() == datacenter(state);
        let tiers = [
            (Tier::Gates, role == RoleName::Gate),
            (Tier::Managers, role == RoleName::Gate || is_near),
        ];
        tiers.into_iter().filter(|(_, is_dialled)| *is_dialled).filter_map(move |(tier, _)| {
            Some(Dial {
                node: machine.seat(tier)?.node,
                addr: state.reach(*id, machine, Some(tier)),
            })
        })
    });
    all.filter(|to| to.node != me).collect()
}

/// Whom it talks to at all: workers and managers of another datacenter are strangers.
fn listed(state: &State, role: RoleName) -> BTreeSet<NodeId> {
    let all = state.roster.machines.iter().flat_map(|(id, machine)| {
        let is_near = role == RoleName::Gate || machine.datacenter.as_str() == datacenter(state);
        machines::nodes(*id, machine).filter(move |(of, _)| is_near || *of == RoleName::Gate)
    });
    all.map(|(_, node)| node).collect()
}

fn datacenter(state: &State) -> &str {
    state.own().map_or("", |own| &own.datacenter)
}

const fn tier(role: RoleName) -> Option<Tier> {
    match role {
        RoleName::Gate => Some(Tier::Gates),
        RoleName::Manager => Some(Tier::Managers),
        RoleName::Worker => None,
    }
}
