//! loss-declared: every iteration that was issued is in the totals or inside a declared loss, and
//! no more is declared unreported than lost runs were reserved and did not report.
//!
//! Watches the results of parts as managers tell them. Holds reservations, and lost runs.
//! Speaks at every result.

use std::collections::BTreeMap;

use hyperscale_core::ids::{JobId, RunId};
use hyperscale_core::invariant::Inv;
use hyperscale_core::manager::{ManagerCommand, RunOutcome};
use hyperscale_core::report::{LossKind, WorkflowResult};
use hyperscale_core::wire::Message;

use super::{Judgement, ManagerEntry, Oracle, Portion, View, broken};
use crate::ids::{DatacenterIx, HostIx};

#[derive(Debug, Default)]
pub(super) struct LossDeclared {
    reserved: BTreeMap<RunId, u64>,
    /// How many iterations its lost runs may have begun beyond their totals.
    doubted: BTreeMap<Portion, u64>,
}

impl Oracle for LossDeclared {
    const INV: Inv = Inv::LossDeclared;

    fn on_manager_entry(&mut self, view: &View<'_>, entry: ManagerEntry<'_>) -> Judgement {
        if let ManagerCommand::ItemsReserved { ceilings, .. } = entry.command {
            self.reserved.extend(ceilings.iter().copied());
        } else if let ManagerCommand::EndRun { run, outcome: RunOutcome::Lost, totals, .. } =
            entry.command
            && let Some((reserved, life)) =
                self.reserved.remove(run).zip(view.truth.lives_of(*run).next())
        {
            let in_rounds = view.truth.workflows[life.workflow].executor.works_in_rounds();
            let most = (reserved - life.first_item) * if in_rounds { life.vus } else { 1 };
            let portion = (entry.datacenter, run.shard.job, run.shard.workflow);
            *self.doubted.entry(portion).or_default() += most.saturating_sub(totals.iterations);
        }
        Ok(())
    }

    fn on_sent(&mut self, view: &View<'_>, host: HostIx, msg: &Message) -> Judgement {
        view.results(host, msg).try_for_each(|(job, result)| {
            let most = self.doubted.get(&(job.0, job.1, result.workflow));
            on_result(view, job, result, most.copied().unwrap_or(0))
        })
    }
}

fn on_result(
    view: &View<'_>,
    (datacenter, job): (DatacenterIx, JobId),
    result: &WorkflowResult,
    most: u64,
) -> Judgement {
    let key = (datacenter, job, result.workflow);
    if view.truth.workflow(job, result.workflow).is_none() || view.may_lack(job, result.workflow) {
        return Ok(());
    }
    let issued: u64 = view.truth.runs_in(key).map(|run| run.issued).sum();
    let totals = &result.totals;
    let reported = totals.iterations + totals.warm_up.iterations + totals.interrupted;
    let unreported = result.losses.iter().filter(|loss| loss.kind == LossKind::Unreported);
    let declared: u64 = unreported.map(|loss| loss.items).sum();
    // Only a workflow with a hole can have a hole that is not declared.
    let lost = view.truth.runs_in(key).any(|run| run.end.is_none());
    view.judge(u64::from(lost && issued > 0));
    if reported > issued || issued > reported + declared || declared > most {
        return broken(
            Inv::LossDeclared,
            format!(
                "{job:?}/{:?}: {issued} issued, {reported} told, {declared} of {most} declared",
                result.workflow
            ),
        );
    }
    Ok(())
}
