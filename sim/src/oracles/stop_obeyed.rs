//! stop-obeyed: where nothing is in the way, load ends soon after gates have committed a cancel of
//! its job or its workflow, and after a datacenter has told them what breaks a threshold that
//! aborts.
//!
//! Watches the gates' log and reports of parts. Holds when each job or workflow was to end. Speaks
//! at the end.

use std::collections::BTreeMap;

use hyperscale_core::gate::GateCommand;
use hyperscale_core::ids::{JobId, WorkflowIx};
use hyperscale_core::invariant::Inv;
use hyperscale_core::plan::{Comparison, Metric, Plan, When};
use hyperscale_core::wire::Message;

use super::{GateEntry, Judgement, Oracle, View, broken};
use crate::ids::HostIx;

/// Two more reports by a slow clock, and the way of a cancel through both logs.
const OBEYED_NS: u64 = 4_000_000_000;

#[derive(Debug, Default)]
pub(super) struct StopObeyed {
    due: BTreeMap<(JobId, Option<WorkflowIx>), u64>,
}

impl Oracle for StopObeyed {
    const INV: Inv = Inv::StopObeyed;
    const RESTS_ON_CLOCKS: bool = true;

    fn on_gate_entry(&mut self, view: &View<'_>, entry: GateEntry<'_>) -> Judgement {
        if let GateCommand::Cancel { job, workflow, owner: None, .. } = entry.command {
            self.due.entry((*job, *workflow)).or_insert(view.now);
        }
        Ok(())
    }

    fn on_sent(&mut self, view: &View<'_>, _: HostIx, msg: &Message) -> Judgement {
        let Message::PartReport(report) = msg else { return Ok(()) };
        let steps = report.workflows.iter().flat_map(|workflow| &workflow.totals.steps);
        let requests: u64 = steps.map(|step| step.tried()).sum();
        let mut thresholds =
            plan(view, report.part.job).into_iter().flat_map(|plan| &plan.thresholds);
        // A count that is too high stays so, whatever else is reported.
        if thresholds.any(|one| {
            let is_cap = one.metric == Metric::HttpReqs && one.op == Comparison::Less;
            one.abort_on_fail && is_cap && requests * 1_000_000 >= one.bound_micro
        }) {
            self.due.entry((report.part.job, None)).or_insert(view.now);
        }
        Ok(())
    }

    fn on_over(&mut self, view: &View<'_>) -> Judgement {
        let is_whole = view.case.layout.voters().all(|host| !view.hosts[host].status().is_gone);
        // What was sent in vain is sent again after sixteen first waits at most, and their jitter.
        let resent = view.settled() + 25 * view.case.gate.resend_after.as_nanos() as u64;
        let clear = if is_whole && view.is_undisturbed() { 0 } else { resent };
        for run in &view.truth.runs {
            let (job, ix) = (run.run.shard.job, run.run.shard.workflow);
            let planned =
                plan(view, job).and_then(|plan| plan.workflows.get(usize::from(ix.get())));
            let due = [None, Some(ix)].into_iter().filter_map(|of| self.due.get(&(job, of))).min();
            let Some(due) = due.filter(|_| planned.is_some_and(|one| one.when != When::Always))
            else {
                continue;
            };
            view.judge(1);
            if run.last_request > clear.max(*due) + OBEYED_NS {
                let late = (run.last_request - due) / 1_000_000;
                return broken(
                    Self::INV,
                    format!("{:?} sends {late} ms after it was to end", run.run),
                );
            }
        }
        Ok(())
    }
}

fn plan<'a>(view: &View<'a>, job: JobId) -> Option<&'a Plan> {
    view.sim_clients.iter().find(|client| client.job == Some(job)).map(|client| &client.spec.plan)
}
