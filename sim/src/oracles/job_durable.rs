//! job-durable: an acknowledged job exists in every later committed state, until the history is
//! full, it is the oldest of its tenant there, and that tenant has had its share after it.
//!
//! Watches what clients were told, and the ledger of every gate. Holds the tenants and the ends
//! of jobs. Speaks at every look, and whenever a process dies or starts.

use std::collections::{BTreeMap, BTreeSet};

use hyperscale_core::api::Tenant;
use hyperscale_core::gate::{GateCommand, GateLedger};
use hyperscale_core::ids::{JobId, LogIndex, Lsn};
use hyperscale_core::invariant::Inv;

use super::{GateEntry, Judgement, Oracle, View, broken};
use crate::ids::HostIx;

#[derive(Debug, Default)]
pub(super) struct JobDurable {
    /// The first entry that was to end each job.
    ends: BTreeMap<JobId, LogIndex>,
    tenants: BTreeMap<JobId, Tenant>,
}

impl Oracle for JobDurable {
    const INV: Inv = Inv::JobDurable;

    fn on_gate_entry(&mut self, _: &View<'_>, entry: GateEntry<'_>) -> Judgement {
        if let GateCommand::EndJob { job, .. } = entry.command {
            self.ends.entry(*job).or_insert(entry.chosen.index);
        } else if let GateCommand::Create { tenant, .. } = entry.command {
            self.tenants.insert(JobId::new(entry.chosen.index.get()), tenant.clone());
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
                let (ledger, kept) = (gate.ledger(), view.case.gate.retention.jobs);
                if ledger.job(*job).is_none() && !self.is_old(ledger, *job, kept) {
                    return broken(Self::INV, format!("{job:?} was acknowledged and is gone"));
                }
            }
        }
        Ok(())
    }
}

impl JobDurable {
    /// Whether a ledger that keeps so many ended jobs may have forgotten this one.
    fn is_old(&self, ledger: &GateLedger, id: JobId, kept: usize) -> bool {
        let (Some(end), Some(tenant)) = (self.ends.get(&id), self.tenants.get(&id)) else {
            return false;
        };
        let history = || ledger.jobs().filter_map(|(_, job)| Some((job.ended?, &job.tenant)));
        let is_oldest = history().all(|(at, of)| of != tenant || at > *end);
        let is_own = |job: &JobId| self.tenants.get(job) == Some(tenant);
        let own = self.ends.iter().filter(|(job, at)| *at >= end && is_own(job)).count();
        let tenants = self.tenants.values().collect::<BTreeSet<_>>().len();
        history().count() >= kept && is_oldest && own * tenants >= kept
    }
}
