//! What a node says of itself when it is asked: for probes, metrics and lists of machines.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::bounded::BoundedVec;
use crate::format::Format;
use crate::ids::{LogIndex, NodeId, Term};
use crate::limits::SESSIONS_MAX;

/// How a node is.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Vitals {
    /// Why it is of no use at the moment.
    pub trouble: Option<Trouble>,
    /// Its group; a worker has none.
    pub group: Option<GroupVitals>,
    /// Live jobs of the gates, parts of a datacenter, runs of a worker.
    pub work: usize,
    /// Stored files of a gate.
    pub files: usize,
    /// Of a worker with load: how long until the first of its confirmations ends.
    pub lease_margin: Option<Duration>,
}

/// A group as one member sees it.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct GroupVitals {
    /// It leads, and nobody else can at this instant.
    pub leads: bool,
    /// The term.
    pub term: Term,
    /// The last committed entry.
    pub committed: LogIndex,
    /// The members, and whether each votes.
    pub members: BoundedVec<(NodeId, bool), SESSIONS_MAX>,
    /// The entry that names them is committed.
    pub is_settled: bool,
    /// What the group has agreed on.
    #[serde(default)]
    pub format: Format,
}

/// Why a node is of no use.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "kebab-case")]
#[allow(missing_docs, reason = "each has its words")]
pub enum Trouble {
    #[error("it is starting")]
    Starting,
    #[error("its disk is full or hangs")]
    Stalled,
    #[error("it has left its group, since its state cannot be trusted")]
    Withdrawn,
    #[error("it is no voter of its group yet")]
    Joining,
    #[error("it knows no leader: a majority of its group is down or out of reach")]
    Leaderless,
    #[error("no manager answers it")]
    Unanswered,
    #[error("it is leaving")]
    Draining,
}
