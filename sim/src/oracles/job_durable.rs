//! job-durable: an acknowledged job exists in every later committed state, until as many have
//! ended after it as gates keep.
//!
//! Watches what clients were told, and the ledger of every gate. Holds the ends of jobs. Speaks at
//! every look, and whenever a process dies or starts.

use std::collections::BTreeMap;

use hyperscale_core::gate::GateCommand;
use hyperscale_core::ids::{JobId, LogIndex, Lsn};
use hyperscale_core::invariant::Inv;

use super::{GateEntry, Judgement, Oracle, View, broken};
use crate::ids::HostIx;

#[derive(Debug, Default)]
pub(super) struct JobDurable {
    /// The first entry that was to end each job.
    ends: BTreeMap<JobId, LogIndex>,
}

impl Oracle for JobDurable {
    const INV: Inv = Inv::JobDurable;

    fn on_gate_entry(&mut self, _: &View<'_>, entry: GateEntry<'_>) -> Judgement {
        if let GateCommand::EndJob { job, .. } = entry.command {
            self.ends.entry(*job).or_insert(entry.chosen.index);
        }
        Ok(())
    }

    fn on_crashed(&mut self, view: &View<'_>, _: HostIx) -> Judgement {
        self.on_looked(view)
    }

    fn on_wiped(&mut self, view: &View<'_>, _: HostIx) -> Judgement {
        self.on_looked(view)
    }

    fn on_booted(&mut self, view: &View<'_>, _: HostIx, _: Lsn) -> Judgement {
        self.on_looked(view)
    }

    fn on_looked(&mut self, view: &View<'_>) -> Judgement {
        for job in view.sim_clients.iter().flat_map(|sim_client| &sim_client.acknowledged) {
            // A gate that is behind the creation need not know of it.
            let created = LogIndex::new(job.get());
            for (_, gate) in view.gates().filter(|(acted, _)| *acted >= created) {
                view.judge(1);
                let later =
                    |end: &LogIndex| gate.jobs().filter(|(_, job)| job.ended > Some(*end)).count();
                let is_old = |end| later(end) >= view.case.gate.retention.jobs;
                if gate.ledger().job(*job).is_none() && !self.ends.get(job).is_some_and(is_old) {
                    return broken(Self::INV, format!("{job:?} was acknowledged and is gone"));
                }
            }
        }
        Ok(())
    }
}
