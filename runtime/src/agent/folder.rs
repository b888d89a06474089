//! What a machine keeps: `machine.json`, and below a folder of its cluster one for each seat.

use std::fs::{self, File};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use hyperscale_core::directory::{Address, Machine, Roster, Tier};
use hyperscale_core::ids::{ClusterId, NodeId};
use serde::{Deserialize, Serialize};

use super::{AgentError, Newcomer};
use crate::api::machines::Issued;
use crate::store::{self, Disk, StoreError};
use crate::trust::{RoleName, Secret, Subject};

const STATE: &str = "machine.json";

/// A machine's folder, which no other process uses.
#[derive(Debug)]
pub struct Folder {
    path: PathBuf,
    /// Also keeps a write that is late from bringing back a machine that was removed.
    lock: Mutex<Option<File>>,
}

/// Who a machine is, and what it last heard of its cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct State {
    /// Its cluster.
    pub cluster: ClusterId,
    /// Its number, which is its worker's.
    pub machine: NodeId,
    /// What gates know it by.
    pub secret: Secret,
    /// Where others are to reach it; the roster follows.
    pub address: Address,
    /// Where it listens.
    pub listen: IpAddr,
    /// `host:port` of gates to ask when none of the roster answers.
    pub seeds: Vec<String>,
    /// The newest that it has seen.
    pub roster: Roster,
    pub(super) issued: Issued,
}

impl Folder {
    /// Makes it if it is not there.
    ///
    /// # Errors
    /// It cannot be made, or is in use.
    pub fn open(path: &Path) -> Result<Self, StoreError> {
        Ok(Self { path: path.to_owned(), lock: Mutex::new(Some(store::private_folder(path)?)) })
    }

    /// The machine that it is the folder of, if any.
    ///
    /// # Errors
    /// Its file cannot be read.
    pub fn state(&self) -> Result<Option<State>, AgentError> {
        read(&self.path)
    }

    /// The same of a folder, if this user may look, and whether its machine runs.
    pub fn look(path: &Path) -> Option<(State, bool)> {
        Some((read(path).ok()??, Disk::is_used(path).unwrap_or(false)))
    }

    pub(super) fn write(&self, state: &State) -> Result<(), StoreError> {
        let lock = self.lock.lock().unwrap_or_else(PoisonError::into_inner);
        let text = serde_json::to_vec(state).map_err(|error| failed(&self.path)(error.into()))?;
        lock.as_ref().map_or(Ok(()), |_| store::write_whole(&self.path, STATE, &[&text]))
    }

    /// Where a node keeps its journal. Another cluster has other folders, so founding one never
    /// touches what is there.
    pub(super) fn of(&self, subject: Subject) -> PathBuf {
        self.of_cluster(subject.cluster).join(format!("{}-{}", subject.role, subject.node))
    }

    pub(super) fn of_cluster(&self, cluster: ClusterId) -> PathBuf {
        self.path.join(cluster.to_string())
    }

    /// Deletes the disks of seats that are gone. The state is written first: by an older one such
    /// a seat would be formed again.
    pub(super) fn prune(&self, state: &State) {
        for entry in fs::read_dir(self.of_cluster(state.cluster)).into_iter().flatten().flatten() {
            let path = entry.path();
            let number = path
                .file_stem()
                .and_then(|name| name.to_str())
                .and_then(|name| name.split_once("-n")?.1.parse().ok());
            if number.is_some_and(|number| state.roster.is_gone(NodeId::new(number))) {
                // What is left is tried again at the next start.
                let _ = fs::remove_dir_all(&path).or_else(|_| fs::remove_file(&path));
            }
        }
    }

    /// It is no machine's any more.
    pub(super) fn empty(&self, cluster: ClusterId) -> Result<(), StoreError> {
        let _lock = self.lock.lock().unwrap_or_else(PoisonError::into_inner).take();
        fs::remove_file(self.path.join(STATE)).map_err(failed(&self.path))?;
        // Nothing reads it any more.
        let _ = fs::remove_dir_all(self.of_cluster(cluster));
        Ok(())
    }
}

impl State {
    /// The same machine, which is there now, and was perhaps told of gates.
    #[must_use]
    pub fn moved(self, to: &Newcomer, seeds: Vec<String>) -> Self {
        let seeds = if seeds.is_empty() { self.seeds } else { seeds };
        Self { address: to.address.clone(), listen: to.listen, seeds, ..self }
    }

    /// Its line in the roster.
    pub fn own(&self) -> Option<&Machine> {
        self.roster.machines.get(&self.machine)
    }

    pub(super) fn datacenter(&self) -> &str {
        self.own().map_or("", |own| &own.datacenter)
    }

    /// The URLs of the gates' API, as this machine reaches them; its own first.
    pub fn gates(&self) -> Vec<String> {
        let mut gates: Vec<_> = self.roster.pool(Tier::Gates, "").collect();
        gates.retain(|(_, machine)| machine.gate.is_some());
        gates.sort_by_key(|(id, _)| *id != self.machine);
        gates.iter().map(|(id, of)| format!("https://{}", self.reach(*id, of, None))).collect()
    }

    /// `host:port` of a machine's node, or of its API. Its own are reached without the network, so
    /// a laptop keeps its cluster when its address changes.
    pub(super) fn reach(&self, id: NodeId, machine: &Machine, tier: Option<Tier>) -> String {
        if id != self.machine {
            return machine.address.of(tier);
        }
        let ip = match self.listen {
            IpAddr::V4(Ipv4Addr::UNSPECIFIED) => Ipv4Addr::LOCALHOST.into(),
            IpAddr::V6(Ipv6Addr::UNSPECIFIED) => Ipv6Addr::LOCALHOST.into(),
            ip => ip,
        };
        SocketAddr::new(ip, self.address.port_of(tier)).to_string()
    }

    pub(super) const fn subject(&self, role: RoleName, node: NodeId) -> Subject {
        Subject { cluster: self.cluster, role, node }
    }
}

fn read(folder: &Path) -> Result<Option<State>, AgentError> {
    let path = folder.join(STATE);
    let read = fs::read(&path).and_then(|text| Ok(serde_json::from_slice(&text)?));
    match read {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        read => read.map(Some).map_err(|error| AgentError::File { path, error }),
    }
}

fn failed(path: &Path) -> impl FnOnce(io::Error) -> StoreError {
    let path = path.to_owned();
    move |error| StoreError::Io { path, error }
}
