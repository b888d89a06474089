//! Everything that can happen to a node, whatever its role. A role counts and drops what is not for
//! it. Inputs are plain data so that a node's life can be recorded and replayed.

use std::time::Duration;

use serde::{Deserialize, Serialize};

pub use crate::plan::Progress;

use crate::api::{Command, Tenant};
use crate::config::Topology;
use crate::ids::{CallId, FileHash, JobId, Lsn, NodeId, RunId};
use crate::plan::{PlanTime, StoredFile};
use crate::stats::Totals;
use crate::time::WallTime;
use crate::wire::Message;

/// One thing that happened.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum Input {
    /// A deadline passed, or the driver felt like it: a spurious wake changes nothing.
    Wake,
    /// The journal is durable up to and including this record.
    Durable(Lsn),
    /// A message arrived. The transport has checked cluster, role and version of the sender.
    Received {
        /// Who sent it.
        from: NodeId,
        /// What it says.
        msg: Box<Message>,
    },
    /// A client asks (gate only). Every call gets exactly one reply, or none if the node dies.
    Called {
        /// Where the reply goes.
        call: CallId,
        /// Who asks; empty: this process itself.
        client: Tenant,
        /// What is asked.
        command: Box<Command>,
    },
    /// The load engine reports (worker only).
    Engine(Box<EngineEvent>),
    /// An operator or SIGTERM asks this node to leave: finish or hand back, take nothing new.
    Drain,
    /// The driver measured how the node copes, a few times a second.
    Sampled(Sample),
    /// A message arrived of a kind or with a content that a newer minor brought.
    Unknown {
        /// Who sent it.
        from: NodeId,
    },
    /// The node's stored files changed.
    File(FileNews),
    /// The time of a node that drains is nearly up: what it could not hand over ends now, so that
    /// what was measured is not lost with it.
    Quit,
    /// Its file was read again, or the roster has changed.
    Configured(Box<Topology>),
}

/// What became of a stored file.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum FileNews {
    /// It is here, whole, and will be after a restart of the machine.
    Stored(StoredFile),
    /// The same, and it is the archive of a job.
    Archived {
        /// The job.
        job: JobId,
        /// Its file.
        file: StoredFile,
    },
    /// It is not: it could not be written or read, or is not what its name says.
    Lost(FileHash),
}

/// How a node copes, as its driver measures it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Sample {
    /// Inputs that waited when this was taken.
    pub queued: u32,
    /// How long this input itself waited.
    pub delay: Duration,
    /// The process's share of its cores, per mille.
    pub cpu: u16,
    /// The process's share of the memory it may use, per mille.
    pub memory: u16,
    /// Messages to peers dropped since the process started, by class.
    pub dropped: [u64; 4],
    /// What time it was, for display.
    pub wall: WallTime,
}

/// What the load engine tells its node.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub enum EngineEvent {
    /// A started run is ready for its first permit.
    Prepared {
        /// The run.
        run: RunId,
    },
    /// A started run cannot work (name does not resolve, flow does not compile). The engine has
    /// forgotten it.
    PrepareFailed {
        /// The run.
        run: RunId,
        /// Why, for the user.
        reason: String,
    },
    /// How far a run is. Sent every 100 ms or so while it runs, and at once when it becomes starved
    /// or idle.
    Progressed {
        /// The run.
        run: RunId,
        /// Its counters.
        progress: Progress,
    },
    /// What a run took of the core it is on. Sent every second or so while it runs.
    Measured {
        /// The run.
        run: RunId,
        /// Thousandths of the core.
        thousandths: u32,
    },
    /// Cumulative totals, cut at a whole plan second.
    Reported {
        /// The run.
        run: RunId,
        /// Everything that ended before this plan second is in the totals, and nothing else.
        second: u32,
        /// The counters at the cut.
        progress: Progress,
        /// Totals since the run began.
        totals: Box<Totals>,
    },
    /// A run ended: it issues nothing more, ever, and the engine has forgotten it.
    Ended {
        /// The run.
        run: RunId,
        /// When, by the clock of its last permit: its node may be held up until it hears so.
        at: Option<PlanTime>,
        /// Whether it did all its plan asked (`false`: it was stopped).
        completed: bool,
        /// The counters at the end.
        progress: Progress,
        /// Its final totals.
        totals: Box<Totals>,
    },
}
