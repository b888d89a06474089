//! counted-once: nothing is counted twice. Neither live views nor results exceed what engines did,
//! and what a datacenter says is a part's result never changes.
//!
//! Watches what managers report. Holds the result of each part by datacenter: one that a part was
//! taken from says that nothing came of it. Speaks at every report.

use std::collections::BTreeMap;

use hyperscale_core::ids::PartId;
use hyperscale_core::invariant::Inv;
use hyperscale_core::report::{PartResult, WorkflowResult};
use hyperscale_core::stats::Totals;
use hyperscale_core::wire::{Message, PartPhase};

use super::{Judgement, Oracle, Portion, View, broken};
use crate::faults::FORGED;
use crate::ids::{DatacenterIx, HostIx};
use crate::truth::RunTruth;

#[derive(Debug, Default)]
pub(super) struct CountedOnce {
    /// By datacenter: one that a part was taken from says that nothing came of it.
    results: BTreeMap<(DatacenterIx, PartId), PartResult>,
}

impl Oracle for CountedOnce {
    const INV: Inv = Inv::CountedOnce;

    fn on_sent(&mut self, view: &View<'_>, host: HostIx, msg: &Message) -> Judgement {
        let Some(datacenter) = view.case.layout.datacenter_of(host) else { return Ok(()) };
        let Message::PartReport(report) = msg else { return Ok(()) };
        for live in &report.workflows {
            let workflow = (datacenter, report.part.job, live.workflow);
            on_totals(view, workflow, &live.totals)?;
        }
        let PartPhase::Ended(result) = &report.phase else { return Ok(()) };
        for workflow in &result.workflows {
            let key = (datacenter, report.part.job, workflow.workflow);
            on_totals(view, key, &workflow.totals)?;
        }
        // Who lies about a job to come hears that it is not there.
        if report.fence.index == FORGED && result.workflows.is_empty() {
            return Ok(());
        }
        let key = (datacenter, report.part);
        let first = self.results.entry(key).or_insert_with(|| (**result).clone());
        if *first != **result && !(is_nothing(first) && is_nothing(result)) {
            return broken(Self::INV, format!("the result of {:?} changed", report.part));
        }
        Ok(())
    }
}

/// Cancelled before anything of it was given to a worker. An offer that arrives after its cancel
/// ends so for a second time, now with the names of its workflows.
fn is_nothing(result: &PartResult) -> bool {
    let is_untouched = |of: &WorkflowResult| of.shards == 0 && !of.totals.has_iterations();
    result.cancelled && result.workers == 0 && result.workflows.iter().all(is_untouched)
}

/// No more than what engines have told.
fn on_totals(view: &View<'_>, workflow: Portion, totals: &Totals) -> Judgement {
    if totals.iterations == 0 {
        return Ok(());
    }
    view.judge(1);
    let known =
        |run: &RunTruth| run.end.or(run.cuts.last().copied()).map_or(0, |cut| cut.iterations);
    let most: u64 = view.truth.runs_in(workflow).map(known).sum();
    if totals.iterations > most {
        let what = format!("{workflow:?}: {} iterations of {most}", totals.iterations);
        return broken(Inv::CountedOnce, what);
    }
    Ok(())
}
