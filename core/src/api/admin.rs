//! What operators, machines and the API itself ask of a gate, apart from jobs.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::directory::{Amendment, Directory, Name, Objection, Tier};
use crate::format::Format;
use crate::ids::{JobId, LogIndex, NodeId};
use crate::plan::StoredFile;
use crate::vitals::Vitals;
use crate::wire::Formats;

/// What is asked. Whether the caller may is known by now.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Admin {
    /// The directory with everything that was committed before, unless it has this version.
    Directory(LogIndex),
    /// Change it.
    Amend(Box<Amendment>),
    /// A machine lives. Needs no quorum.
    CheckIn(NodeId, Box<CheckIn>),
    /// The directory as far as this gate has it, and what machines said last. Needs no quorum.
    Survey,
    /// Whose a job is.
    Tenant(JobId),
    /// The ledger with everything that was committed before.
    Backup,
    /// Which formats everybody reads.
    Formats,
    /// The same; if that is the newest of this build, the groups agree on it.
    Finalize,
    /// The jobs as far as this gate has them. Needs no quorum.
    Jobs,
}

/// What is answered.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum AdminReply {
    /// It is done, or there is nothing new.
    Done,
    /// Nothing was changed.
    Objected(Objection),
    /// The directory.
    Directory(Box<Directory>),
    /// The same, and of each machine that was heard how long ago and what.
    Survey(Box<Directory>, Vec<(NodeId, Duration, CheckIn)>),
    /// The job's, if the job is known.
    Tenant(Option<Name>),
    /// The bytes of a [`Backup`](crate::gate::Backup), their format, and the archives that belong
    /// to it.
    Backup(Vec<u8>, Format, Vec<StoredFile>),
    /// What the gates have agreed on, and everybody who has to read it.
    Formats(Format, Vec<Reader>),
}

/// One who has to read the agreed format.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Reader {
    /// The node, or the machine.
    pub node: NodeId,
    /// Its group; none of a machine that may get a seat.
    pub tier: Option<Tier>,
    /// What it said. Nothing: it is down, out of reach, or of a build that does not say.
    pub formats: Option<Formats>,
}

/// What a machine tells every gate once a second.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct CheckIn {
    /// The version of the roster by which its nodes run.
    pub version: LogIndex,
    /// Its build.
    pub build: Name,
    /// The newest format that its build reads.
    #[serde(default)]
    pub reads: Format,
    /// Its gate, if it runs one.
    pub gate: Option<Vitals>,
    /// Its manager, likewise.
    pub manager: Option<Vitals>,
    /// Its worker, likewise.
    pub worker: Option<Vitals>,
}

impl CheckIn {
    /// A machine that was not heard for so long is silent.
    pub const SILENT_AFTER: Duration = Duration::from_secs(5);

    /// Its node in a group.
    pub const fn of(&self, tier: Tier) -> Option<&Vitals> {
        match tier {
            Tier::Gates => self.gate.as_ref(),
            Tier::Managers => self.manager.as_ref(),
        }
    }
}
