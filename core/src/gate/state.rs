//! What is committed, for the gate's machines that decide but do not own it.

use super::ledger::{Applied, GateLedger};
use super::models::{GateCommand, Job};
use crate::directory::{Amendment, Name, Step};
use crate::ids::{Fence, GroupId, JobId, LogIndex, NodeId};
use crate::replica::Replica;

/// A read-only view of committed state.
#[derive(Clone, Copy, Debug)]
pub(super) struct Committed<'a> {
    /// The ledger.
    pub(super) ledger: &'a GateLedger,
    /// The gates' group.
    pub(super) group: GroupId,
    /// The newest entry that the ledger holds. The group may have committed more in the same step.
    pub(super) index: LogIndex,
    /// The gate that looks.
    me: NodeId,
}

impl<'a> Committed<'a> {
    /// What a replica holds.
    pub(super) fn of(replica: &'a Replica<GateLedger>) -> Self {
        let (ledger, group) = (replica.ledger(), replica.group());
        Self { ledger, group: group.id(), index: replica.applied(), me: group.me().node }
    }

    /// The fence that an entry granted.
    pub(super) fn fence(&self, index: LogIndex) -> Fence {
        Fence { group: self.group, index }
    }

    /// The gate that acts for a job, if that is another.
    pub(super) fn elsewhere(&self, job: &Job) -> Option<NodeId> {
        let holder = self.ledger.holder(job.owner.session);
        holder.filter(|gate| *gate != self.me)
    }
}

/// An entry that was applied just now.
#[derive(Clone, Copy, Debug)]
pub(super) struct Entry<'a> {
    /// Its place in the log.
    pub(super) index: LogIndex,
    /// What it said.
    pub(super) command: &'a GateCommand,
    /// What it did.
    pub(super) outcome: Applied,
    /// Its number, if this boot submitted it.
    pub(super) seq: Option<u64>,
}

impl Entry<'_> {
    /// The job that it is about; `None` for keys and sessions.
    pub(super) fn job(&self) -> Option<JobId> {
        self.command.job(self.index)
    }

    /// The datacenter whose managers it has given up.
    pub(super) fn dissolved(&self, ledger: &GateLedger) -> Option<Name> {
        let GateCommand::Amend(amendment) = self.command else { return None };
        let Amendment::Steer(_, machine, Step::Dissolve) = **amendment else { return None };
        let machine = ledger.directory.roster.machines.get(&machine)?;
        (self.outcome == Applied::Amended(Ok(()))).then(|| machine.datacenter.clone())
    }
}

/// What numbers updates of a job: its owner's fence, and at last the entry that ended it.
pub(super) fn epoch(job: &Job) -> LogIndex {
    job.ended.unwrap_or(job.owner.fence)
}
