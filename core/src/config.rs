//! Checked configuration of each role. `check` runs where configuration enters (runtime,
//! simulator).

mod error;
mod membership;

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::consensus::ConsensusConfig;
use crate::gate::models::Retention;
use crate::health::HealthConfig;
use crate::ids::NodeId;
use crate::plan::{THREAD_ROOM, TargetRule};

pub use error::ConfigError;
pub use membership::MembershipConfig;

/// How the clocks of the cluster are trusted, and how long a confirmation lasts.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct LeaseConfig {
    /// How long a confirmation lasts on the holder's clock.
    pub ttl: Duration,
    /// How far a clock's rate may be from true time, parts per million.
    pub drift_ppm: u32,
}

impl Default for LeaseConfig {
    fn default() -> Self {
        Self { ttl: Duration::from_secs(3), drift_ppm: 10_000 }
    }
}

impl LeaseConfig {
    /// The shortest time to live.
    pub const TTL_MIN: Duration = Duration::from_millis(100);

    /// Checks the ranges.
    ///
    /// # Errors
    /// The first field out of range.
    pub fn check(self) -> Result<Self, ConfigError> {
        if self.ttl < Self::TTL_MIN || self.ttl > Duration::from_secs(300) {
            return Err(ConfigError {
                field: "lease.ttl",
                value: format!("{:?}", self.ttl),
                range: "100ms..=300s",
            });
        }
        if self.drift_ppm > 200_000 {
            return Err(ConfigError {
                field: "lease.drift_ppm",
                value: self.drift_ppm.to_string(),
                range: "0..=200000",
            });
        }
        Ok(self)
    }

    /// How often a worker sends a heartbeat when nothing changes.
    pub fn heartbeat_interval(self) -> Duration {
        self.ttl / 6
    }
}

/// Gates and a datacenter that hear nothing of each other for so long decide without the other when
/// workflows start.
const ALONE_AFTER: Duration = Duration::from_secs(10);

/// A gate.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct GateConfig {
    /// This node.
    pub node: NodeId,
    /// Datacenters with their managers, in order of preference.
    pub datacenters: Vec<DatacenterConfig>,
    /// The first resend of a message that must be answered; doubles up to 16 times this.
    pub resend_after: Duration,
    /// An offer that nobody answered by then goes to another datacenter, or fails its job.
    pub accept_within: Duration,
    /// The parts of a job in several datacenters start so long after they were begun.
    pub start_in: Duration,
    /// How long after a part's planned end its result is waited for.
    pub result_grace: Duration,
    /// The start of a workflow waits so long for a datacenter that is silent.
    pub alone_after: Duration,
    /// Entries between snapshots.
    pub checkpoint_entries: u64,
    /// The gates' group.
    pub consensus: ConsensusConfig,
    /// How long a gate's session lasts on its own clock.
    pub session_ttl: Duration,
    /// The gates as members.
    pub membership: MembershipConfig,
    /// How patiently datacenters are judged.
    pub health: HealthConfig,
    /// What it takes from clients.
    pub admission: AdmissionConfig,
    /// What it keeps of jobs that have ended.
    pub retention: Retention,
    /// Its stored files.
    pub files: FilesConfig,
    /// Targets that get no load unless the cluster's policy allows them in the same words.
    pub denied: Vec<TargetRule>,
}

/// What a gate takes from clients. The same for every gate.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AdmissionConfig {
    /// Jobs that run at a time; further ones wait for their turn.
    pub jobs_running_max: u32,
    /// Submissions of one client in ten seconds; 0: as many as it likes.
    pub submissions: u32,
    /// Questions of one client about jobs in ten seconds.
    pub questions: u32,
    /// Lists of one client in ten seconds.
    pub lists: u32,
    /// A job that waits is overtaken for so long by jobs that fit elsewhere.
    pub queue_patience: Duration,
}

impl Default for AdmissionConfig {
    fn default() -> Self {
        Self {
            jobs_running_max: 64,
            submissions: 50,
            questions: 500,
            lists: 100,
            queue_patience: Duration::from_secs(30),
        }
    }
}

/// Whom a node talks to: the part of its configuration that may change while it runs.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Topology {
    /// The other nodes that are or will be members of its group.
    pub peers: Vec<NodeId>,
    /// Nodes that are to be members no more.
    pub retired: Vec<NodeId>,
    /// For a gate all of them, for a worker its own.
    pub datacenters: Vec<DatacenterConfig>,
}

impl Topology {
    /// That of a member of this group.
    pub fn of(group: &ConsensusConfig, datacenters: Vec<DatacenterConfig>) -> Self {
        Self { peers: group.peers.clone(), retired: group.retired.clone(), datacenters }
    }

    /// The managers of its datacenters.
    pub fn managers(&self) -> Vec<NodeId> {
        self.datacenters.iter().flat_map(|datacenter| &datacenter.managers).copied().collect()
    }
}

/// A datacenter as a gate knows it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DatacenterConfig {
    /// Its name.
    pub name: String,
    /// Its managers.
    pub managers: Vec<NodeId>,
}

/// What a node keeps of stored files, and how it gets them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FilesConfig {
    /// Bytes of all files; above, those that were of no use for longest go. What is needed stays.
    pub bytes_max: u64,
    /// Bytes that are asked of another node at a time.
    pub window: u64,
    /// A file that was of use stays for so long, whatever room there is: a client that has brought
    /// it is about to submit the plan.
    pub kept_for: Duration,
}

impl FilesConfig {
    /// Of a node that keeps its files on disk.
    pub const ON_DISK: Self =
        Self { bytes_max: 16 << 30, window: 4 << 20, kept_for: Duration::from_secs(30) };
    /// Of a node that keeps them in memory.
    pub const IN_MEMORY: Self = Self { bytes_max: 1 << 30, ..Self::ON_DISK };
}

/// A manager.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ManagerConfig {
    /// This node.
    pub node: NodeId,
    /// Its datacenter's name.
    pub datacenter: String,
    /// Confirmations.
    pub lease: LeaseConfig,
    /// Load starts so long after every run of a workflow is ready.
    pub start_delay: Duration,
    /// A run that is not ready by then is given to another worker.
    pub prepare_timeout: Duration,
    /// A workflow that is about to start waits so long for a worker for each of its shards, then it
    /// starts without; they follow.
    pub replace_wait: Duration,
    /// A workflow waits so long for room, then fails.
    pub cores_wait: Duration,
    /// A run that issues next to nothing of what is due for so long is given to another worker.
    pub stuck_after: Duration,
    /// After every gate was silent for so long, the datacenter decides timeouts by itself.
    pub gate_silence: Duration,
    /// After no gate said for so long when workflows start that wait for others in several
    /// datacenters, this one starts them by itself.
    pub alone_after: Duration,
    /// A part that was accepted and is not begun by then is given up.
    pub begin_within: Duration,
    /// The first resend of a message that must be answered; doubles up to 16 times this.
    pub resend_after: Duration,
    /// Assignments of one shard, first and repeated, before its workflow fails.
    pub assigns_max: u32,
    /// An arrival that cannot start within this is dropped.
    pub late_max: Duration,
    /// Reports of runs that this node takes; above, workers are asked for fewer.
    pub reports_per_second: u32,
    /// Entries between snapshots.
    pub checkpoint_entries: u64,
    /// The datacenter's group.
    pub consensus: ConsensusConfig,
    /// The managers and workers of the datacenter as members.
    pub membership: MembershipConfig,
    /// Its stored files.
    pub files: FilesConfig,
}

/// A worker.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct WorkerConfig {
    /// This node.
    pub node: NodeId,
    /// Threads that execute runs, each on a core of its own.
    pub cores: u16,
    /// Thousandths of each that runs may be planned to take.
    pub room: u32,
    /// Every manager of its datacenter.
    pub managers: Vec<NodeId>,
    /// Confirmations.
    pub lease: LeaseConfig,
    /// The managers and workers of its datacenter as members.
    pub membership: MembershipConfig,
    /// Its stored files.
    pub files: FilesConfig,
}

impl GateConfig {
    /// Defaults for a gate of these datacenters.
    pub fn new(node: NodeId, datacenters: Vec<DatacenterConfig>) -> Self {
        Self {
            node,
            datacenters,
            resend_after: Duration::from_millis(500),
            accept_within: Duration::from_secs(30),
            start_in: Duration::from_secs(2),
            result_grace: Duration::from_secs(60),
            alone_after: ALONE_AFTER,
            checkpoint_entries: 10_000,
            consensus: ConsensusConfig::default(),
            session_ttl: Duration::from_secs(2),
            membership: MembershipConfig::default(),
            health: HealthConfig::default(),
            admission: AdmissionConfig::default(),
            retention: Retention::default(),
            denied: Vec::new(),
            files: FilesConfig::ON_DISK,
        }
    }
}

impl ManagerConfig {
    /// Defaults for a manager of this datacenter.
    pub fn new(node: NodeId, datacenter: impl Into<String>) -> Self {
        Self {
            node,
            datacenter: datacenter.into(),
            lease: LeaseConfig::default(),
            start_delay: Duration::from_millis(100),
            prepare_timeout: Duration::from_secs(10),
            replace_wait: Duration::from_secs(10),
            cores_wait: Duration::from_secs(60),
            stuck_after: Duration::from_secs(120),
            gate_silence: Duration::from_secs(300),
            alone_after: ALONE_AFTER,
            begin_within: Duration::from_secs(120),
            resend_after: Duration::from_millis(500),
            assigns_max: 16,
            late_max: Duration::from_millis(100),
            reports_per_second: 5_000,
            checkpoint_entries: 10_000,
            consensus: ConsensusConfig::default(),
            membership: MembershipConfig::default(),
            files: FilesConfig::ON_DISK,
        }
    }
}

impl WorkerConfig {
    /// Defaults for a worker with so many cores.
    pub fn new(node: NodeId, cores: u16, managers: Vec<NodeId>) -> Self {
        let (lease, membership) = (LeaseConfig::default(), MembershipConfig::default());
        let files = FilesConfig::IN_MEMORY;
        Self { node, cores, room: THREAD_ROOM, managers, lease, membership, files }
    }
}
