//! A gate's file.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use hyperscale_core::config::{
    AdmissionConfig, ConfigError, DatacenterConfig, GateConfig, Topology,
};
use hyperscale_core::ids::NodeId;
use hyperscale_core::plan::{TargetRule, split_port};
use serde::{Deserialize, Serialize};

use super::judgement::{HealthFile, MembershipFile};
use super::security::{self, TlsFile};
use super::shared::{self, ConsensusFile, PeerFile};
use super::{Common, NodeFile};
use crate::outputs::Wanted;
use crate::transport::Dial;
use crate::trust::RoleName;

/// A gate's file.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GateFile {
    /// The cluster's number; the same in every node's file.
    pub cluster: u64,
    /// This node's number, unique in the cluster.
    pub node: u64,
    /// Where the journal is kept.
    pub state_dir: PathBuf,
    /// Where the HTTP API listens.
    pub api: SocketAddr,
    /// Names by which clients call it, beside addresses and `localhost`.
    #[serde(default)]
    pub api_hosts: Vec<String>,
    /// Where other gates connect; needed if there are any.
    pub listen: Option<SocketAddr>,
    /// Every gate of the cluster; this one may be among them.
    #[serde(default)]
    pub peers: Vec<GatePeerFile>,
    /// Numbers of gates that are gone for good: whoever leads removes them from the group.
    #[serde(default)]
    pub retired: Vec<u64>,
    /// The datacenters jobs may run in, in order of preference.
    pub datacenters: Vec<DatacenterFile>,
    /// How long after a plan's end its result is waited for.
    #[serde(default = "shared::result_grace_ms")]
    pub result_grace_ms: u64,
    /// An offer that nobody answered by then goes to another datacenter, or fails its job.
    #[serde(default = "shared::accept_within_ms")]
    pub accept_within_ms: u64,
    /// The parts of a job in several datacenters start so long after they were begun.
    #[serde(default = "shared::start_in_ms")]
    pub start_in_ms: u64,
    /// A gate that its group has not heard for so long loses its jobs to another.
    #[serde(default = "shared::session_ttl_ms")]
    pub session_ttl_ms: u64,
    /// The group's timers; the same for every gate.
    #[serde(default)]
    pub consensus: ConsensusFile,
    /// Journal entries between snapshots.
    #[serde(default = "shared::checkpoint_entries")]
    pub checkpoint_entries: u64,
    /// How long a gate that was asked to leave may take.
    #[serde(default = "shared::drain_timeout_ms")]
    pub drain_timeout_ms: u64,
    /// Mutual TLS with its peers, and HTTPS with tokens for clients.
    pub tls: Option<TlsFile>,
    /// Plain text is wanted, though not everything is on loopback.
    #[serde(default)]
    pub insecure: bool,
    /// Where `/healthz`, `/readyz` and `/metrics` are served, to everybody.
    pub monitor: Option<SocketAddr>,
    /// Record every input into this file.
    pub record: Option<PathBuf>,
    /// The environment; nodes of another do not talk to it.
    #[serde(default = "shared::environment")]
    pub environment: String,
    /// Write what happens into this file, one JSON object a line.
    pub event_log: Option<PathBuf>,
    /// Where the numbers of every job go that this gate owns, each as `--out` takes it.
    #[serde(default)]
    pub outputs: Vec<Wanted>,
    /// What the gate takes from clients; the same for every gate.
    #[serde(default)]
    pub admission: AdmissionFile,
    /// How it judges datacenters; the same for every gate.
    #[serde(default)]
    pub health: HealthFile,
    /// Probes and suspicions among the gates.
    #[serde(default)]
    pub membership: MembershipFile,
}

/// What a gate takes from clients.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct AdmissionFile {
    /// Jobs that run at a time; further ones wait for their turn.
    pub jobs_running_max: u32,
    /// Submissions of one client in ten seconds; 0: as many as it likes.
    pub submissions_per_10s: u32,
    /// Questions of one client about jobs in ten seconds; 0: as many as it likes.
    pub questions_per_10s: u32,
    /// Lists of one client in ten seconds; 0: as many as it likes.
    pub lists_per_10s: u32,
    /// A job that waits is overtaken for so long by jobs that fit elsewhere.
    pub queue_patience_ms: u64,
    /// The memory that the gate may use; without it, what its control group or the machine has.
    pub memory_max_mb: Option<u64>,
}

impl Default for AdmissionFile {
    fn default() -> Self {
        let config = AdmissionConfig::default();
        Self {
            jobs_running_max: config.jobs_running_max,
            submissions_per_10s: config.submissions,
            questions_per_10s: config.questions,
            lists_per_10s: config.lists,
            queue_patience_ms: u64::try_from(config.queue_patience.as_millis()).unwrap_or(u64::MAX),
            memory_max_mb: None,
        }
    }
}

impl AdmissionFile {
    fn checked(&self) -> Result<AdmissionConfig, ConfigError> {
        if self.jobs_running_max == 0 {
            return Err(ConfigError {
                field: "jobs_running_max",
                value: "0".to_owned(),
                range: "at least 1",
            });
        }
        Ok(AdmissionConfig {
            jobs_running_max: self.jobs_running_max,
            submissions: self.submissions_per_10s,
            questions: self.questions_per_10s,
            lists: self.lists_per_10s,
            queue_patience: Duration::from_millis(self.queue_patience_ms),
        })
    }
}

/// A gate in a gate's file.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GatePeerFile {
    /// Its number.
    pub node: u64,
    /// Where it listens for gates: `host:port`, `dns://host:port` or `srv://_service._proto.name`.
    #[serde(deserialize_with = "shared::addr")]
    pub addr: String,
    /// `host:port` of its HTTP API as clients reach it; without it they are not sent there.
    pub api: Option<String>,
}

/// A datacenter in a gate's file.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DatacenterFile {
    /// Its name.
    pub name: String,
    /// Its managers.
    pub managers: Vec<PeerFile>,
}

impl NodeFile for GateFile {
    type Config = GateConfig;

    fn checked(&self) -> Result<GateConfig, ConfigError> {
        if self.datacenters.is_empty() {
            return Err(shared::empty("datacenters"));
        }
        let peers = shared::others(self.node, self.peers.iter().map(|peer| peer.node))?;
        if !peers.is_empty() && self.listen.is_none() {
            return Err(ConfigError {
                field: "listen",
                value: "nothing".to_owned(),
                range: "an address where the peers connect",
            });
        }
        if !(100..=300_000).contains(&self.session_ttl_ms) {
            return Err(ConfigError {
                field: "session_ttl",
                value: format!("{} ms", self.session_ttl_ms),
                range: "100 ms to 300 s",
            });
        }
        let (listens, dials) = (self.listen.into_iter().chain([self.api]), self.dials());
        security::check(
            self.tls.as_ref(),
            self.insecure,
            listens,
            [dials, self.managers()].concat(),
        )?;
        let datacenters = self.datacenters.iter().map(DatacenterFile::checked);
        Ok(GateConfig {
            denied: TargetRule::built_in().chain(self.own_ports()).collect(),
            result_grace: Duration::from_millis(self.result_grace_ms),
            accept_within: Duration::from_millis(self.accept_within_ms),
            start_in: Duration::from_millis(self.start_in_ms),
            session_ttl: Duration::from_millis(self.session_ttl_ms),
            checkpoint_entries: self.checkpoint_entries.max(1),
            admission: self.admission.checked()?,
            health: self.health.checked()?,
            membership: self.membership.checked()?,
            consensus: self.consensus.checked(self.node, peers, &self.retired)?,
            ..GateConfig::new(NodeId::new(self.node), datacenters.collect::<Result<_, _>>()?)
        })
    }

    fn common(&self) -> Result<Common, ConfigError> {
        let config = self.checked()?;
        Ok(Common {
            subject: shared::subject(self.cluster, RoleName::Gate, self.node),
            environment: self.environment.clone(),
            listen: self.listen,
            monitor: self.monitor,
            hosts: self.hosts(),
            tls: self.tls.clone(),
            topology: Topology::of(&config.consensus, config.datacenters),
            members: self.dials(),
            others: self.managers(),
            drain_timeout: Duration::from_millis(self.drain_timeout_ms),
            record: self.record.clone(),
            event_log: self.event_log.clone(),
            settings: super::settings(self),
        })
    }
}

impl GateFile {
    /// The other gates.
    pub fn dials(&self) -> Vec<Dial> {
        let others = self.peers.iter().filter(|peer| peer.node != self.node);
        others.map(|peer| Dial { node: NodeId::new(peer.node), addr: peer.addr.clone() }).collect()
    }

    /// The managers of all datacenters.
    fn managers(&self) -> Vec<Dial> {
        self.datacenters.iter().flat_map(|of| &of.managers).map(PeerFile::dial).collect()
    }

    fn hosts(&self) -> Vec<String> {
        let own = self.peers.iter().filter(|peer| peer.node == self.node);
        let own = own.filter_map(|peer| Some(split_port(peer.api.as_ref()?).0.to_owned()));
        let bound = Some(self.api.ip()).filter(|ip| !ip.is_unspecified()).map(|ip| ip.to_string());
        own.chain(bound).chain(self.api_hosts.clone()).chain(["localhost".to_owned()]).collect()
    }

    /// The APIs of the gates, where a plan could drain one.
    fn own_ports(&self) -> Vec<TargetRule> {
        let all =
            self.peers.iter().filter_map(|peer| peer.api.clone()).chain([self.api.to_string()]);
        let rules = all.filter_map(|api| {
            let (host, port) = split_port(&api);
            let port = port?.parse().ok()?;
            Some(TargetRule::of_machine(host, (port, port)).collect::<Vec<_>>())
        });
        rules.flatten().collect()
    }

    /// The other gates' APIs, where they are configured.
    pub fn apis(&self) -> BTreeMap<NodeId, String> {
        let others = self.peers.iter().filter(|peer| peer.node != self.node);
        others.filter_map(|peer| Some((NodeId::new(peer.node), peer.api.clone()?))).collect()
    }
}

impl DatacenterFile {
    fn checked(&self) -> Result<DatacenterConfig, ConfigError> {
        if self.managers.is_empty() {
            return Err(shared::empty("datacenters.managers"));
        }
        let managers = self.managers.iter().map(|peer| NodeId::new(peer.node)).collect();
        Ok(DatacenterConfig { name: self.name.clone(), managers })
    }
}
