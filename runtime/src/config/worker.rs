//! A worker's file.

use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use hyperscale_core::config::{ConfigError, DatacenterConfig, Topology, WorkerConfig};
use hyperscale_core::ids::NodeId;
use serde::de::{Deserializer, Error, Unexpected, Visitor};
use serde::{Deserialize, Serialize};

use super::judgement::MembershipFile;
use super::security::{self, TlsFile};
use super::shared::{self, LeaseFile, PeerFile};
use super::{Common, NodeFile, available_cores};
use crate::trust::RoleName;

/// A worker's file.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WorkerFile {
    /// The cluster's number.
    pub cluster: u64,
    /// This node's number.
    pub node: u64,
    /// The environment; nodes of another do not talk to it.
    #[serde(default = "shared::environment")]
    pub environment: String,
    /// Cores that execute runs: a number, or `auto` for every available one.
    #[serde(default)]
    pub cores: CoresFile,
    /// Thousandths of each core that runs may be expected to take.
    #[serde(default = "shared::room_per_mille")]
    pub room_per_mille: u32,
    /// The addresses of this machine that load comes from, for each VU in turn: single ones, ranges
    /// and nets. The machine chooses where there are none.
    #[serde(default)]
    pub local_ips: Vec<String>,
    /// Every manager of its datacenter.
    pub managers: Vec<PeerFile>,
    /// The same as its managers'.
    #[serde(default)]
    pub lease: LeaseFile,
    /// The same as its managers'.
    #[serde(default)]
    pub membership: MembershipFile,
    /// How long a worker that was asked to leave may take.
    #[serde(default = "shared::drain_timeout_ms")]
    pub drain_timeout_ms: u64,
    /// Mutual TLS with its peers.
    pub tls: Option<TlsFile>,
    /// Plain text is wanted, though not everything is on loopback.
    #[serde(default)]
    pub insecure: bool,
    /// Where `/healthz`, `/readyz` and `/metrics` are served, to everybody.
    pub monitor: Option<SocketAddr>,
    /// Record every input into this file.
    pub record: Option<PathBuf>,
    /// Write what happens into this file, one JSON object a line.
    pub event_log: Option<PathBuf>,
}

/// Cores in a worker's file.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum CoresFile {
    /// Every one that affinity and control groups allow.
    #[default]
    Auto,
    /// So many.
    Count(u16),
}

impl Serialize for CoresFile {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Auto => to.serialize_str("auto"),
            Self::Count(count) => to.serialize_u16(*count),
        }
    }
}

impl<'de> Deserialize<'de> for CoresFile {
    fn deserialize<D: Deserializer<'de>>(source: D) -> Result<Self, D::Error> {
        struct Cores;
        impl Visitor<'_> for Cores {
            type Value = CoresFile;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a number of cores or \"auto\"")
            }
            fn visit_str<E: Error>(self, text: &str) -> Result<CoresFile, E> {
                match text {
                    "auto" => Ok(CoresFile::Auto),
                    _ => Err(E::invalid_value(Unexpected::Str(text), &self)),
                }
            }
            fn visit_i64<E: Error>(self, count: i64) -> Result<CoresFile, E> {
                u16::try_from(count)
                    .map(CoresFile::Count)
                    .map_err(|_| E::invalid_value(Unexpected::Signed(count), &self))
            }
        }
        source.deserialize_any(Cores)
    }
}

impl NodeFile for WorkerFile {
    type Config = WorkerConfig;

    fn checked(&self) -> Result<WorkerConfig, ConfigError> {
        if self.managers.is_empty() {
            return Err(shared::empty("managers"));
        }
        if self.cores == CoresFile::Count(0) {
            return Err(ConfigError { field: "cores", value: "0".to_owned(), range: "1..=512" });
        }
        if self.room_per_mille == 0 || self.room_per_mille > 1_000 {
            let value = self.room_per_mille.to_string();
            return Err(ConfigError { field: "room_per_mille", value, range: "1..=1000" });
        }
        security::check(
            self.tls.as_ref(),
            self.insecure,
            [],
            self.managers.iter().map(PeerFile::dial),
        )?;
        let managers = self.managers.iter().map(|peer| NodeId::new(peer.node)).collect();
        let cores = match self.cores {
            CoresFile::Auto => available_cores(),
            CoresFile::Count(count) => count,
        };
        Ok(WorkerConfig {
            room: self.room_per_mille,
            lease: self.lease.checked()?,
            membership: self.membership.checked()?,
            ..WorkerConfig::new(NodeId::new(self.node), cores, managers)
        })
    }

    fn common(&self) -> Result<Common, ConfigError> {
        let managers = self.checked()?.managers;
        let datacenters = vec![DatacenterConfig { name: String::new(), managers }];
        Ok(Common {
            subject: shared::subject(self.cluster, RoleName::Worker, self.node),
            environment: self.environment.clone(),
            listen: None,
            monitor: self.monitor,
            hosts: Vec::new(),
            tls: self.tls.clone(),
            topology: Topology { datacenters, ..Topology::default() },
            members: self.managers.iter().map(PeerFile::dial).collect(),
            others: Vec::new(),
            drain_timeout: Duration::from_millis(self.drain_timeout_ms),
            record: self.record.clone(),
            event_log: self.event_log.clone(),
            settings: super::settings(self),
        })
    }
}
