//! cancel-bounded: no request of a job leaves later than `ttl / (1 - drift)` after its end was
//! committed in the datacenter, by a cancel or because it failed; of what is `when: always`, after
//! the entry that spares nothing, and where no fault is in the way not much later than
//! `cleanup_timeout` allows.
//!
//! Watches the datacenters' logs. Holds every plan, and when its parts were to end. Speaks at every
//! look at what engines sent.

use std::collections::BTreeMap;

use hyperscale_core::ids::JobId;
use hyperscale_core::invariant::Inv;
use hyperscale_core::manager::ManagerCommand;
use hyperscale_core::plan::{Plan, When};

use super::halts::Halts;
use super::{Judgement, ManagerEntry, Oracle, Portion, View, broken};
use crate::ids::DatacenterIx;

/// Until the end of what cleans up is in the log.
const LATE_NS: u64 = 3_000_000_000;

#[derive(Debug, Default)]
pub(super) struct CancelBounded {
    plans: BTreeMap<(DatacenterIx, JobId), Plan>,
    halts: Halts,
    /// When single workflows were to end.
    stopped: BTreeMap<Portion, u64>,
}

impl Oracle for CancelBounded {
    const INV: Inv = Inv::CancelBounded;
    const RESTS_ON_CLOCKS: bool = true;

    fn on_manager_entry(&mut self, view: &View<'_>, entry: ManagerEntry<'_>) -> Judgement {
        let ManagerEntry { datacenter, command, .. } = entry;
        if let ManagerCommand::Accept { part, plan, .. } = command {
            let plan = || (**plan).clone();
            self.plans.entry((datacenter, part.job)).or_insert_with(plan);
        }
        // A part that is being ended as a whole takes no further cancel of a workflow.
        if let ManagerCommand::Cancel { part, workflow: Some(ix), .. }
        | ManagerCommand::Fail { part, workflow: Some(ix), .. } = command
            && self.halts.halted((datacenter, part.job)).is_none()
        {
            self.stopped.entry((datacenter, part.job, *ix)).or_insert(view.now);
        }
        self.halts.on_committed(datacenter, command, view.now);
        Ok(())
    }

    fn on_looked(&mut self, view: &View<'_>) -> Judgement {
        let lease = view.case.lease;
        let slow = u128::from(1_000_000 - lease.drift_ppm);
        let bound = (lease.ttl.as_nanos() * 1_000_000 / slow) as u64 + 1_000;
        for run in &view.truth.runs {
            let part = (run.datacenter, run.run.shard.job);
            let Some(plan) = self.plans.get(&part) else { continue };
            let halted = self.halts.halted(part);
            let planned = plan.workflows.get(usize::from(run.run.shard.workflow.get()));
            let is_spared = planned.is_some_and(|planned| planned.when == When::Always)
                && !plan.cleanup_timeout.is_zero();
            let most = plan.cleanup_timeout.as_nanos() * 1_000_000 / slow;
            let by_time =
                halted.filter(|_| view.is_undisturbed()).map(|at| at + most as u64 + LATE_NS);
            let from = match is_spared {
                false => halted,
                true => self.halts.whole(part).into_iter().chain(by_time).min(),
            };
            let alone = self.stopped.get(&(part.0, part.1, run.run.shard.workflow)).copied();
            let Some(from) = from.into_iter().chain(alone).min() else { continue };
            view.judge(u64::from(run.license_end() > from));
            if run.last_request > from + bound {
                return broken(
                    Self::INV,
                    format!(
                        "{:?} sent a request {} ms after it was to end, at most {} ms",
                        run.run,
                        (run.last_request - from) / 1_000_000,
                        bound / 1_000_000
                    ),
                );
            }
        }
        Ok(())
    }
}
