//! What ends parts as a whole, by the entries of their datacenters: the first such entry spares
//! what is `when: always`, the second nothing.

use std::collections::{BTreeMap, BTreeSet};

use hyperscale_core::ids::{JobId, WorkflowIx};
use hyperscale_core::manager::ManagerCommand;

use crate::ids::DatacenterIx;

/// Every part that is being ended, by datacenter and job.
#[derive(Debug, Default)]
pub(super) struct Halts {
    accepted: BTreeSet<(DatacenterIx, JobId)>,
    begun: BTreeSet<(DatacenterIx, JobId)>,
    /// When it was committed that the part is to end, true time.
    halted: BTreeMap<(DatacenterIx, JobId), u64>,
    /// When it was committed that this spares nothing.
    whole: BTreeMap<(DatacenterIx, JobId), u64>,
    single: BTreeSet<(DatacenterIx, JobId, WorkflowIx)>,
}

impl Halts {
    /// An entry of a datacenter is chosen.
    pub(super) fn on_committed(
        &mut self,
        datacenter: DatacenterIx,
        command: &ManagerCommand,
        now: u64,
    ) {
        let (part, everything) = match command {
            ManagerCommand::Accept { part, .. } => {
                self.accepted.insert((datacenter, part.job));
                return;
            }
            // Nothing is kept of it: the job may be one to come.
            ManagerCommand::Cancel { part, .. }
                if !self.accepted.contains(&(datacenter, part.job)) =>
            {
                return;
            }
            ManagerCommand::Begin { part, .. } => {
                self.begun.insert((datacenter, part.job));
                return;
            }
            ManagerCommand::Cancel { part, workflow: Some(workflow), .. } => {
                self.single.insert((datacenter, part.job, *workflow));
                return;
            }
            ManagerCommand::Cancel { part, workflow: None, everything, .. } => (part, *everything),
            ManagerCommand::Fail { part, workflow: None, .. } => {
                (part, self.halted.contains_key(&(datacenter, part.job)))
            }
            _ => return,
        };
        let key = (datacenter, part.job);
        self.halted.entry(key).or_insert(now);
        if everything || !self.begun.contains(&key) {
            self.whole.entry(key).or_insert(now);
        }
    }

    /// When a part was to end.
    pub(super) fn halted(&self, part: (DatacenterIx, JobId)) -> Option<u64> {
        self.halted.get(&part).copied()
    }

    /// When a part was to end with what is `when: always`.
    pub(super) fn whole(&self, part: (DatacenterIx, JobId)) -> Option<u64> {
        self.whole.get(&part).copied()
    }

    /// Whether something may keep a workflow from running that is `when: always`.
    pub(super) fn excuses(
        &self,
        (datacenter, job, workflow): (DatacenterIx, JobId, WorkflowIx),
    ) -> bool {
        self.whole.contains_key(&(datacenter, job))
            || self.single.contains(&(datacenter, job, workflow))
    }
}
