//! totals-exact: what is reported of a workflow equals what engines measured, run by run and
//! summed.
//!
//! Watches the ends of runs and of parts as they are committed. Holds the totals of every ended run
//! and which datacenter each offer of a part went to. Speaks at every end.

use std::collections::BTreeMap;

use hyperscale_core::gate::GateCommand;
use hyperscale_core::ids::{JobId, LogIndex, PartId, RunId, ShardId};
use hyperscale_core::invariant::Inv;
use hyperscale_core::manager::{ManagerCommand, RunOutcome};
use hyperscale_core::report::{LossKind, WorkflowResult};
use hyperscale_core::stats::Totals;

use super::sums::{Sum, merged};
use super::{GateEntry, Judgement, ManagerEntry, Oracle, View, broken};
use crate::ids::DatacenterIx;
use crate::truth::{Cut, RunTruth, measured};

/// What a node of an older minor does not hand on.
const NOVEL: &[&str] = &[
    "watched",
    "saturated",
    "held",
    "causes",
    "warm-up iterations",
    "warm-up requests",
    "warm-up failed",
    "recorded",
    "recorded sum",
];

/// By datacenter, shard and fence.
type Ends = BTreeMap<(DatacenterIx, ShardId, LogIndex), Totals>;

#[derive(Debug, Default)]
pub(super) struct TotalsExact {
    ends: Ends,
    /// The datacenter of each offer of a part.
    offers: BTreeMap<(PartId, LogIndex), DatacenterIx>,
}

impl Oracle for TotalsExact {
    const INV: Inv = Inv::TotalsExact;

    fn on_gate_entry(&mut self, view: &View<'_>, entry: GateEntry<'_>) -> Judgement {
        let GateEntry { chosen, command } = entry;
        match command {
            GateCommand::Place { part, datacenter, .. } => {
                if let Some(datacenter) = view.case.layout.named(datacenter) {
                    self.offers.insert((*part, chosen.index), datacenter);
                }
                Ok(())
            }
            GateCommand::EndPart { part, offer, result: Some(result), .. } => {
                let Some(result) = &result.decoded() else {
                    return broken(Self::INV, format!("the result of {part:?} does not decode"));
                };
                let Some(datacenter) = self.offers.get(&(*part, *offer)).copied() else {
                    let what = format!("{part:?} has a result without an offer {offer:?}");
                    return broken(Self::INV, what);
                };
                let mut workflows = result.workflows.iter();
                workflows.try_for_each(|one| self.on_result(view, datacenter, part.job, one))
            }
            _ => Ok(()),
        }
    }

    fn on_manager_entry(&mut self, view: &View<'_>, entry: ManagerEntry<'_>) -> Judgement {
        let ManagerEntry { datacenter, command, .. } = entry;
        if let ManagerCommand::EndRun { run, outcome, totals, .. } = command {
            let key = (datacenter, run.shard, run.fence.index);
            self.ends.entry(key).or_insert_with(|| (**totals).clone());
            self.on_end(view, *run, outcome, totals)?;
        }
        Ok(())
    }
}

impl TotalsExact {
    fn on_end(
        &mut self,
        view: &View<'_>,
        run: RunId,
        outcome: &RunOutcome,
        totals: &Totals,
    ) -> Judgement {
        let (digest, novel) = measured(totals);
        let is_final = matches!(outcome, RunOutcome::Completed | RunOutcome::Stopped);
        // What the generator saw of itself may be lost as a whole by a node of an older minor.
        let is_lost = view.truth.is_thinned(run.shard.job) && novel == Default::default();
        let is = |cut: &Cut| cut.digest == digest && (is_lost || cut.novel == novel);
        let matches = |life: &RunTruth| {
            let cut = !is_final && life.cuts.iter().any(is);
            cut || life.end.as_ref().is_some_and(is)
        };
        view.judge(1);
        let nothing = *totals == Totals::default()
            && (!is_final || view.truth.lives_of(run).all(|life| life.issued == 0));
        if nothing || view.truth.lives_of(run).any(matches) {
            return Ok(());
        }
        broken(Inv::TotalsExact, format!("the totals of {run:?} ({outcome:?}) are no engine's"))
    }

    fn on_result(
        &mut self,
        view: &View<'_>,
        datacenter: DatacenterIx,
        job: JobId,
        result: &WorkflowResult,
    ) -> Judgement {
        view.judge(1);
        let mut own = Sum::default();
        // What a node of an older minor does not hand on is missing as a whole.
        let totals = &result.totals;
        let lacks =
            measured(totals).1 == Default::default() && totals.causes.iter().next().is_none();
        let is_lost = view.truth.is_thinned(job) && lacks;
        for ((dc, shard, _), totals) in &self.ends {
            if *dc == datacenter && shard.job == job && shard.workflow == result.workflow {
                own.add(totals);
            }
        }
        if is_lost {
            own.forget(NOVEL);
        }
        let unserved = result.losses.iter().filter(|loss| loss.kind == LossKind::Unserved);
        let unserved = unserved.map(|loss| loss.items).sum();
        match own.differs(&merged([&*result.totals]), unserved) {
            None => Ok(()),
            Some(what) => broken(
                Inv::TotalsExact,
                format!("{job:?}/{:?}: {what} ({} losses)", result.workflow, result.losses.len()),
            ),
        }
    }
}
