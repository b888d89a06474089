//! What follows from the workflows of a plan together: their longest chain, where the numbers of
//! their VUs begin, and where their paths lead.

use std::time::Duration;

use super::{Plan, Workflow};
use crate::ids::WorkflowIx;

impl Plan {
    /// The number that users know the first VU of a workflow by: VUs are numbered from 1 on
    /// through the whole plan. Those of `setup` and `teardown` are 0, as k6 has it.
    pub fn vu_base(&self, workflow: WorkflowIx) -> u64 {
        let place = usize::from(workflow.get());
        if self.workflows.get(place).is_some_and(|one| one.repeats) {
            return 0;
        }
        let before = self.workflows.iter().take(place).filter(|one| !one.repeats);
        before.fold(1, |base: u64, one| base.saturating_add(u64::from(one.executor.vus())))
    }

    /// Where the paths of a workflow lead.
    pub fn base_url_of<'a>(&'a self, workflow: &'a Workflow) -> &'a str {
        workflow.base_url.as_ref().unwrap_or(&self.base_url)
    }

    /// How long the plan takes at most, when every workflow starts as soon as those before it have
    /// ended and its `start_time` has come.
    pub fn planned_end(&self) -> Duration {
        self.ends(lasts_at_most).into_iter().max().unwrap_or_default()
    }

    /// When all that a workflow comes after has ended at the latest, by the plan.
    pub fn ended_before(&self, workflow: WorkflowIx) -> Duration {
        let ends = self.ends(lasts_at_most);
        let after = self.workflows.get(usize::from(workflow.get())).map(|one| one.after.iter());
        let ends = after.into_iter().flatten().filter_map(|ix| ends.get(usize::from(ix.get())));
        ends.max().copied().unwrap_or_default()
    }

    /// When each workflow ends, in the order of the plan, if it goes on for what `takes` says. One
    /// that takes no time did not start.
    pub(crate) fn ends(&self, takes: impl Fn(&Workflow) -> Duration) -> Vec<Duration> {
        let mut ends = vec![Duration::ZERO; self.workflows.len()];
        let spans: Vec<Duration> = self.workflows.iter().map(takes).collect();
        // One round settles at least one more link of every chain.
        for _ in 0..ends.len() {
            let known = ends.clone();
            for (ix, (workflow, span)) in self.workflows.iter().zip(&spans).enumerate() {
                let after = workflow.after.iter().filter_map(|a| ends.get(usize::from(a.get())));
                let before = after.max().copied().unwrap_or_default();
                let end = match *span {
                    Duration::ZERO => before,
                    takes => before.max(workflow.start_time).saturating_add(takes),
                };
                if let Some(slot) = ends.get_mut(ix) {
                    *slot = end;
                }
            }
            if ends == known {
                break;
            }
        }
        ends
    }
}

fn lasts_at_most(workflow: &Workflow) -> Duration {
    workflow.executor.planned_duration().saturating_add(workflow.graceful_stop)
}
