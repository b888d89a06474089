//! Node configuration: one TOML file per node. Unknown fields, wrong types and values out of range
//! are refused with their position. Times are in milliseconds and say so in their names.

mod error;
mod gate;
mod judgement;
mod manager;
mod security;
mod shared;
mod worker;

pub use error::{FileError, Place};
pub use gate::{DatacenterFile, GateFile, GatePeerFile};
pub use judgement::{HealthFile, MembershipFile};
pub use manager::ManagerFile;
pub use security::{TlsFile, token};
pub use shared::{ConsensusFile, LeaseFile, PeerFile};
pub use worker::{CoresFile, WorkerFile};

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use hyperscale_core::config::{ConfigError, Topology};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::host::Host;
use crate::transport::Dial;
use crate::trust::Subject;

/// A node's file.
pub trait NodeFile: Serialize + DeserializeOwned {
    /// What its role is configured with.
    type Config;

    /// The role's checked configuration.
    ///
    /// # Errors
    /// The first value out of range.
    fn checked(&self) -> Result<Self::Config, ConfigError>;

    /// What the file of every role says.
    ///
    /// # Errors
    /// The same.
    fn common(&self) -> Result<Common, ConfigError>;
}

/// What the file of every role says.
#[derive(Clone, Debug)]
pub struct Common {
    /// Who the node is.
    pub subject: Subject,
    /// Its environment.
    pub environment: String,
    /// Where peers connect.
    pub listen: Option<SocketAddr>,
    /// Where probes do.
    pub monitor: Option<SocketAddr>,
    /// Names and addresses by which clients call it.
    pub hosts: Vec<String>,
    /// What secures it.
    pub tls: Option<TlsFile>,
    /// Whom it talks to.
    pub topology: Topology,
    /// Where the members of its table are.
    pub members: Vec<Dial>,
    /// Where others are that it dials.
    pub others: Vec<Dial>,
    /// How long it may take to leave.
    pub drain_timeout: Duration,
    /// Where its inputs are recorded.
    pub record: Option<PathBuf>,
    /// Where its events are.
    pub event_log: Option<PathBuf>,
    /// Every setting by its dotted name, defaults included.
    pub settings: BTreeMap<String, Value>,
}

/// The file of a node that keeps its state on a disk.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum VoterFile {
    /// A gate's.
    Gate(GateFile),
    /// A manager's.
    Manager(ManagerFile),
}

/// Reads and checks a configuration file.
///
/// # Errors
/// [`FileError`].
pub fn read<F: NodeFile>(path: &Path) -> Result<F, FileError> {
    parse(path, &text(path)?)
}

/// Reads and checks the file of a gate or a manager, whichever it is.
///
/// # Errors
/// [`FileError`].
pub fn read_voter(path: &Path) -> Result<VoterFile, FileError> {
    let text = text(path)?;
    let keys: toml::Table = toml::from_str(&text)
        .map_err(|error| FileError::Parse { path: path.to_owned(), error: Box::new(error) })?;
    if keys.contains_key("datacenter") {
        return parse(path, &text).map(VoterFile::Manager);
    }
    if keys.contains_key("api") {
        return parse(path, &text).map(VoterFile::Gate);
    }
    Err(FileError::Stateless { path: path.to_owned() })
}

/// Reads and checks the file of any role; gives also where each of its settings stands.
///
/// # Errors
/// [`FileError`].
pub fn read_any(path: &Path) -> Result<(Common, impl Fn(&str) -> Option<usize>), FileError> {
    let text = text(path)?;
    let common = match read_voter(path) {
        Ok(VoterFile::Gate(file)) => file.common(),
        Ok(VoterFile::Manager(file)) => file.common(),
        Err(FileError::Stateless { .. }) => parse::<WorkerFile>(path, &text)?.common(),
        Err(error) => return Err(error),
    };
    let range = |error: ConfigError| FileError::Range {
        path: path.to_owned(),
        place: Place::of(error.field, &text),
        error,
    };
    Ok((common.map_err(range)?, move |name: &str| error::line(name, &text)))
}

fn settings(file: &impl Serialize) -> BTreeMap<String, Value> {
    let (mut open, mut all) = (vec![(String::new(), serde_json::json!(file))], BTreeMap::new());
    while let Some((path, value)) = open.pop() {
        match value {
            Value::Object(table) => {
                open.extend(table.into_iter().map(|(key, value)| (format!("{path}.{key}"), value)));
            }
            value => drop(all.insert(path[1..].to_owned(), value)),
        }
    }
    all
}

fn text(path: &Path) -> Result<String, FileError> {
    std::fs::read_to_string(path).map_err(|error| FileError::Read { path: path.to_owned(), error })
}

fn parse<F: NodeFile>(path: &Path, text: &str) -> Result<F, FileError> {
    let path = || path.to_owned();
    let file: F = toml::from_str(text)
        .map_err(|error| FileError::Parse { path: path(), error: Box::new(error) })?;
    file.checked().map_err(|error| FileError::Range {
        path: path(),
        place: Place::of(error.field, text),
        error,
    })?;
    Ok(file)
}

/// Cores this process may use; knows cgroups and affinity.
pub fn available_cores() -> u16 {
    Host::default().allowance().cores
}

#[cfg(test)]
mod tests;
