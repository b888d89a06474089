//! first-confirm-alone: a run's first confirmation is given only when every earlier run of its
//! shard has ended.
//!
//! Watches the datacenters' logs, and confirmations from the step that gave them on, however long
//! they wait for a record. Holds assignments, ends, and the last confirmation of each run by each
//! manager. Speaks at every first confirmation, and when a run is lost.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hyperscale_core::effect::Effect;
use hyperscale_core::ids::{LogIndex, RunId, ShardId, Term};
use hyperscale_core::invariant::Inv;
use hyperscale_core::manager::{ManagerCommand, RunOutcome};
use hyperscale_core::time::Instant;
use hyperscale_core::wire::{Message, VerdictKind};

use super::{Judgement, ManagerEntry, Oracle, View, broken};
use crate::faults::Class;
use crate::ids::{DatacenterIx, HostIx};

/// A shard of a datacenter and the place of an assignment in its group's log.
type Assigned = (DatacenterIx, ShardId, LogIndex);

#[derive(Debug, Default)]
pub(super) struct FirstConfirmAlone {
    assigned: BTreeSet<Assigned>,
    ended: BTreeSet<Assigned>,
    /// Runs declared lost, and in which term.
    lost: BTreeMap<Assigned, Term>,
    /// When and by whom each run was last confirmed: true time, and the manager's own clock.
    granted: BTreeMap<Assigned, Vec<Grant>>,
    confirmed: BTreeSet<(DatacenterIx, RunId)>,
}

/// The last confirmation of a run by one manager.
#[derive(Clone, Copy, Debug)]
struct Grant {
    by: HostIx,
    term: Term,
    at: u64,
    local: Instant,
    ttl: Duration,
}

impl Oracle for FirstConfirmAlone {
    const INV: Inv = Inv::FirstConfirmAlone;

    fn on_manager_entry(&mut self, view: &View<'_>, entry: ManagerEntry<'_>) -> Judgement {
        let ManagerEntry { datacenter, chosen, command } = entry;
        match command {
            ManagerCommand::Assign { shard, .. } => {
                self.assigned.insert((datacenter, *shard, chosen.index));
            }
            ManagerCommand::EndRun { run, outcome, .. } => {
                let key = (datacenter, run.shard, run.fence.index);
                self.ended.insert(key);
                if *outcome == RunOutcome::Lost {
                    self.lost.insert(key, chosen.term);
                    // By true time alone, whether or not the shard ever finds another worker.
                    let nobody = (view.case.stranger(), Instant::ZERO);
                    if let Some(grant) = self.unexpired(view, nobody, (&key, chosen.term)) {
                        return broken(Self::INV, format!("{run:?} is lost and holds {grant:?}"));
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn on_given(&mut self, view: &View<'_>, host: HostIx, effect: &Effect) -> Judgement {
        let Effect::Send { msg, .. } = effect else { return Ok(()) };
        let Message::Confirm(confirm) = &**msg else { return Ok(()) };
        confirm.verdicts.iter().try_for_each(|verdict| match verdict.kind {
            VerdictKind::Issue { ttl, .. } => self.on_issue(view, host, verdict.run, ttl),
            _ => Ok(()),
        })
    }
}

impl FirstConfirmAlone {
    fn on_issue(&mut self, view: &View<'_>, host: HostIx, run: RunId, ttl: Duration) -> Judgement {
        let Some(datacenter) = view.case.layout.datacenter_of(host) else { return Ok(()) };
        let key = (datacenter, run.shard, run.fence.index);
        let local = view.local(host);
        let term =
            view.manager(host).map(|(_, manager)| manager.group().term()).unwrap_or_default();
        let grants = self.granted.entry(key).or_default();
        grants.retain(|grant| (grant.by, grant.ttl) != (host, ttl));
        grants.push(Grant { by: host, term, at: view.now, local, ttl });
        if !self.confirmed.insert((datacenter, run)) {
            return Ok(());
        }
        let first = (datacenter, run.shard, LogIndex::new(0));
        for other in self.assigned.range(first..key) {
            view.judge(1);
            if !self.ended.contains(other) {
                return broken(
                    Inv::FirstConfirmAlone,
                    format!("{run:?} confirmed before {other:?} has ended"),
                );
            }
            let Some(lost) = self.lost.get(other) else { continue };
            if let Some(grant) = self.unexpired(view, (host, local), (other, *lost)) {
                return broken(
                    Inv::FirstConfirmAlone,
                    format!("{run:?} confirmed at {} ns, {other:?} holds {grant:?}", view.now),
                );
            }
        }
        Ok(())
    }

    /// A confirmation of `run`, declared lost in this term, that may not have expired. One of the
    /// same manager is judged by its clock, with the wait computed here, too; one of another
    /// manager by true time, which is only of use while clocks keep their bound. Beyond it a
    /// leadership that declares a run lost knows nothing of the clock of an earlier one.
    fn unexpired(
        &self,
        view: &View<'_>,
        own: (HostIx, Instant),
        (run, lost): (&Assigned, Term),
    ) -> Option<Grant> {
        let lease = view.case.lease;
        let (drift, million) = (u128::from(lease.drift_ppm), 1_000_000);
        let wait = |ttl: Duration| (ttl.as_nanos() * (million + drift)).div_ceil(million - drift);
        let held = |ttl: Duration| (ttl.as_nanos() * million).div_ceil(million - drift) as u64;
        let beyond = view.case.has(Class::DriftBeyond);
        let open = |grant: &&Grant| match grant.by == own.0 {
            true if beyond && grant.term != lost => false,
            true => grant.local.after(Duration::from_nanos(wait(grant.ttl) as u64)) > own.1,
            false => !beyond && grant.at + held(grant.ttl) > view.now,
        };
        self.granted.get(run)?.iter().find(open).copied()
    }
}
