//! The nodes of one role on a machine, one after the other: each from when the roster has it and
//! its certificate is there, until it is gone or is to stop.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use hyperscale_core::config::{GateConfig, ManagerConfig, Topology};
use hyperscale_core::consensus::ConsensusConfig;
use hyperscale_core::directory::Service;
use hyperscale_core::ids::NodeId;
use hyperscale_core::plan::TargetRule;
use tokio::net::TcpListener;
use tokio::sync::oneshot;

use super::posting::{Posting, tier};
use super::{Agent, AgentError, Folder, Stage, State, supervisor};
use crate::api::{self, Guard, Site, machines};
use crate::calls;
use crate::driver::Pulse;
use crate::formation::{self, Founding};
use crate::node::{self, NodeError, Options, Running, Sampling, Seat};
use crate::store::{self, StoreError};
use crate::transport::{Endpoint, Wiring};
use crate::trust::{Identity, RoleName, Subject};

/// How long a leadership and jobs may take to be handed over. Without a peer that takes them,
/// waiting longer is no use.
const DRAINS_WITHIN: Duration = Duration::from_secs(5);
/// So often it is looked who the members of a node's group are.
const LOOK_EVERY: Duration = Duration::from_millis(250);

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
            Some(node) if role == RoleName::Worker => supervisor::supervise(agent, node).await,
            Some(node) => serve(agent, state, role, node).await?,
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

/// Runs a gate or a manager.
async fn serve(
    agent: &Agent,
    state: State,
    role: RoleName,
    node: NodeId,
) -> Result<(), AgentError> {
    let (folder, first) = (agent.folder.clone(), state.clone());
    let started = tokio::task::spawn_blocking(move || start(&folder, &first, role, node));
    let (running, gate) = started.await.or(Err(NodeError::Died))??;
    let _watching = agent.monitor.watch(&running);
    let (me, pulse) = (running.endpoint.clone(), running.pulse.clone());
    let addr =
        tier(role).map(|tier| SocketAddr::new(state.listen, state.address.port_of(Some(tier))));
    let wiring = Wiring::open(me.clone(), addr, &[]).await;
    let mut wiring = wiring.map_err(|error| NodeError::listen(addr, error))?;
    let api = match gate {
        Some(gate) => Some(open_api(agent, &state, gate, &me).await?),
        None => None,
    };
    tracing::info!(%node, "{role} started");
    let mut stages = agent.stage.subscribe();
    let stop = async { drop(stages.wait_for(|stage| *stage == Stage::AllStop).await) };
    let ended = tokio::select! {
        ended = node::until_stopped(running, DRAINS_WITHIN, stop) => ended,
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
) -> Result<(Running, Option<calls::Gate>), AgentError> {
    let (subject, seat) = (state.subject(role, node), Seat::new(node));
    let Posting { listed, newest, topology, credentials, .. } =
        Posting::new(state, role, node, Vec::new());
    seat.peers.list_only(listed, newest);
    let identity = credentials.map(|of| Identity::new(subject, &of)).transpose()?;
    let (dir, options) =
        (folder.of(subject), Options { identity, is_formed: true, ..Options::default() });
    let Topology { peers, retired, datacenters } = topology;
    let consensus = ConsensusConfig { peers, retired, ..ConsensusConfig::default() };
    form(&dir, state, subject)?;
    if role == RoleName::Manager {
        let config = ManagerConfig { consensus, ..ManagerConfig::new(node, state.datacenter()) };
        return Ok((node::start_manager(seat, state.cluster, config, &dir, &options)?, None));
    }
    let denied = TargetRule::built_in().collect();
    let config = GateConfig { consensus, denied, ..GateConfig::new(node, datacenters) };
    let options = Options { sampling: Some(Sampling::Shared), ..options };
    let (running, gate) = node::start_gate(seat, state.cluster, config, &dir, &options)?;
    Ok((running, Some(gate)))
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
    let checker = Some(agent.program.clone());
    let site = Site { guard, monitor, checker, outputs, ..Site::default() };
    let ((stop, mut stopped), stage, asked) =
        (oneshot::channel(), agent.stage.clone(), gate.clone());
    let shutdown = async move {
        tokio::select! {
            _ = &mut stopped => return,
            () = asked.asked_to_drain() => Stage::WorkerStops.reach(&stage),
        }
        let _ = stopped.await;
    };
    let serving = api::spawn(listener, gate, site, shutdown);
    Ok((stop, serving.map_err(|error| NodeError::listen(Some(addr), error))?))
}

/// Has a node go by the roster, until that has its seat no more.
async fn follow(agent: &Agent, me: &Endpoint, pulse: &Pulse, wiring: &mut Wiring) {
    let Subject { role, node, .. } = me.hello.subject();
    let (mut states, mut told) = (agent.state.subscribe(), None);
    loop {
        let members = pulse.reading().vitals.group.map(|group| group.members).unwrap_or_default();
        let posting = {
            let state = states.borrow_and_update();
            if state.roster.is_gone(node) {
                return;
            }
            Posting::new(&state, role, node, members.iter().map(|(node, _)| *node).collect())
        };
        if told.as_ref() != Some(&posting) {
            posting.enforce(told.as_ref(), me, wiring).await;
            told = Some(posting);
        }
        let _ = tokio::time::timeout(LOOK_EVERY, states.changed()).await;
    }
}

/// The node of a role that the machine is to run.
pub(super) fn wanted(state: &State, role: RoleName) -> Option<NodeId> {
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
