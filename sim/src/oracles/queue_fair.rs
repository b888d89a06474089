//! queue-fair: no more jobs run than may. Among jobs that need the same datacenters the older of a
//! tenant goes first, and no tenant has its turn again and again while another waits.
//!
//! Watches the ledgers of gates as they apply their log. Holds the datacenters that each job asked
//! for, its highest priority, and what a leader knew when it admitted one. Speaks of every job that
//! waits.

use std::collections::BTreeMap;

use hyperscale_core::api::Tenant;
use hyperscale_core::gate::models::Job;
use hyperscale_core::gate::{GateCommand, GateLedger};
use hyperscale_core::ids::{JobId, LogIndex, Lsn, Term};
use hyperscale_core::invariant::Inv;
use hyperscale_core::journal::Record;
use hyperscale_core::plan::{Datacenters, Priority};

use super::{GateEntry, Judgement, Oracle, View, broken};
use crate::ids::HostIx;

#[derive(Debug, Default)]
pub(super) struct QueueFair {
    wishes: BTreeMap<JobId, (Datacenters, u8)>,
    /// Whose turn each was. Ledgers forget those of jobs that have ended or were turned back.
    turns: BTreeMap<LogIndex, Tenant>,
    /// For the entry that admits a job: the last one that was committed when it was proposed.
    known: BTreeMap<LogIndex, LogIndex>,
    /// The same of entries that may never be committed.
    proposed: BTreeMap<(Term, LogIndex), LogIndex>,
}

impl Oracle for QueueFair {
    const INV: Inv = Inv::QueueFair;

    fn on_appended(&mut self, view: &View<'_>, host: HostIx, _: Lsn, record: &Record) -> Judgement {
        if let (Record::Gate(entry), Some(gate)) = (record, view.gate(host))
            && matches!(entry.command(), Some(GateCommand::Admit { .. }))
        {
            self.proposed.entry((entry.term, entry.index)).or_insert(gate.group().committed());
        }
        Ok(())
    }

    fn on_gate_entry(&mut self, _: &View<'_>, entry: GateEntry<'_>) -> Judgement {
        if let Record::Gate(entry) = &entry.chosen.record
            && let Some(known) = self.proposed.get(&(entry.term, entry.index))
        {
            self.known.insert(entry.index, *known);
        }
        Ok(())
    }

    fn on_applied(&mut self, view: &View<'_>, host: HostIx, _: LogIndex) -> Judgement {
        let Some(gate) = view.gate(host) else { return Ok(()) };
        let (ledger, most) = (gate.ledger(), view.case.gate.admission.jobs_running_max);
        let running = ledger.admitted_count();
        if running > most as usize {
            return broken(Self::INV, format!("{host}: {running} admitted, {most} may be"));
        }
        for (id, job) in ledger.live() {
            if let Some(plan) = &job.plan {
                let ranks = plan.workflows.iter().map(|workflow| rank(workflow.priority));
                let wish = || (plan.datacenters.clone(), ranks.max().unwrap_or(0));
                self.wishes.entry(id).or_insert_with(wish);
            }
        }
        for (_, job) in ledger.jobs() {
            if let Some(turn) = job.admitted {
                self.turns.entry(turn).or_insert_with(|| job.tenant.clone());
            }
        }
        for (id, job) in ledger.waiting() {
            view.judge(1);
            if let Some(detail) = self.overtaken(ledger, (id, job)) {
                return broken(Self::INV, format!("{host}: {detail}"));
            }
        }
        Ok(())
    }
}

impl QueueFair {
    /// Who went before a job that waits and should not have.
    fn overtaken(&self, ledger: &GateLedger, (id, job): (JobId, &Job)) -> Option<String> {
        let (wanted, rank) = self.wishes.get(&id)?;
        // What had its turn before this one was turned back did not overtake it.
        let since = job.turned_back.unwrap_or(LogIndex::new(id.get()));
        let mut turns: BTreeMap<&str, usize> = BTreeMap::new();
        let own = self.turns.range(since.next()..).filter(|(_, of)| **of == job.tenant).count();
        for (other_id, other) in ledger.jobs() {
            let wish = self.wishes.get(&other_id).filter(|(sites, _)| sites == wanted);
            let Some((turn, (_, others))) = other.admitted.zip(wish) else { continue };
            let is_later = if others == rank { other_id > id } else { others < rank };
            // A leader cannot prefer what it has not seen.
            let is_knowing = *self.known.get(&turn).unwrap_or(&turn) >= since;
            if other.tenant == job.tenant && is_later && is_knowing {
                return Some(format!("{other_id} went before {id} of the same tenant"));
            }
            if other.tenant != job.tenant && is_knowing {
                *turns.entry(other.tenant.as_str()).or_default() += 1;
            }
        }
        // One turn of each tenant, and one more for each that older jobs of its own tenant had.
        let (tenant, count) = turns.into_iter().find(|(_, count)| *count > 1 + own)?;
        Some(format!("{tenant} had {count} turns while {id} waited"))
    }
}

const fn rank(priority: Priority) -> u8 {
    match priority {
        Priority::Low => 0,
        Priority::Auto | Priority::Normal => 1,
        Priority::High => 2,
        Priority::Exclusive => 3,
    }
}
