//! How much of a datacenter a plan takes at once. It follows from the plan alone, so that the gates
//! and every datacenter reckon alike.
//!
//! Workflows may run at the same time unless one comes after the other: by `after`, through others
//! too, or because it starts no earlier than the other is planned to end. Those of which no two may
//! run together count as the most expensive of them. Which ones are counted together is chosen
//! greedily, so the peak is never too low and may be a little too high.

use super::{Plan, Priority};
use crate::ids::{PartIx, WorkflowIx};
use crate::limits;

const _: () = assert!(limits::WORKFLOWS_MAX <= 64, "sets of workflows are the bits of a word");

impl Plan {
    /// What the workflows of a part that are `open` are expected to take together at most, in
    /// thousandths of a thread.
    pub fn peak(&self, part: PartIx, is_open: impl Fn(WorkflowIx) -> bool) -> u32 {
        let apart = self.apart(true);
        let workflows = (0u16..).map(WorkflowIx::new).zip(self.workflows.iter());
        let mut open: Vec<(u32, usize)> = workflows
            .filter(|(ix, _)| is_open(*ix))
            .filter_map(|(ix, workflow)| {
                let share = self.part_share(part, &workflow.executor)?;
                Some((workflow.part_cost(&share), usize::from(ix.get())))
            })
            .collect();
        open.sort_unstable_by(|a, b| b.cmp(a));
        let mut peak = 0u32;
        let mut turns: Vec<u64> = Vec::new();
        for (cost, ix) in open {
            let apart = apart.get(ix).copied().unwrap_or(0);
            match turns.iter_mut().find(|members| **members & !apart == 0) {
                // Its members cost as much or more, and run at other times.
                Some(members) => *members |= bit(ix),
                None => {
                    peak = peak.saturating_add(cost);
                    turns.push(bit(ix));
                }
            }
        }
        peak
    }

    /// Whether one of its workflows bears no company.
    pub fn is_exclusive(&self) -> bool {
        self.workflows.iter().any(|workflow| workflow.priority == Priority::Exclusive)
    }

    /// For each workflow, those that never run at the same time: by what comes after what, and if
    /// `by_time`, by when they are planned to start and end, which is later where room is short.
    pub(super) fn apart(&self, by_time: bool) -> Vec<u64> {
        let ends = self.ends(|workflow| workflow.executor.planned_duration());
        let mut before = vec![0u64; self.workflows.len()];
        for (ix, workflow) in self.workflows.iter().enumerate() {
            let earlier = ends.iter().enumerate().filter(|(other, end)| {
                by_time
                    && *other != ix
                    && !workflow.start_time.is_zero()
                    && **end <= workflow.start_time
            });
            let earlier = earlier.fold(0, |set, (other, _)| set | bit(other));
            let after = workflow.after.iter();
            let after = after.fold(0, |set, other| set | bit(usize::from(other.get())));
            if let Some(slot) = before.get_mut(ix) {
                *slot = earlier | after;
            }
        }
        // Warshall's closure.
        for via in 0..before.len() {
            let further = before.get(via).copied().unwrap_or(0);
            before.iter_mut().filter(|set| **set & bit(via) != 0).for_each(|set| *set |= further);
        }
        let after = |ix: usize| {
            let later = before.iter().enumerate().filter(|(_, set)| **set & bit(ix) != 0);
            later.fold(0, |set, (other, _)| set | bit(other))
        };
        before.iter().enumerate().map(|(ix, set)| set | after(ix)).collect()
    }
}

/// A workflow in a set of them.
pub(super) const fn bit(ix: usize) -> u64 {
    1 << (ix % 64)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::plan::{ConstantArrivalRate, Executor, Rate, VuPool};

    /// A plan of open loops: requests per second, what each comes after, and its `start_time` in
    /// seconds. Each lasts ten seconds; 40 requests per second take one thousandth.
    fn plan(workflows: &[(u64, &[u16], u64)]) -> Plan {
        let text = r#"{"name":"p","base_url":"demo","workflows":{"w":{"executor":"constant-vus",
            "vus":1,"duration":"10s","flow":[{"get":"/"}]}}}"#;
        let mut plan = crate::plan::check(&serde_json::from_str(text).unwrap()).unwrap();
        let template = plan.workflows[0].clone();
        let all = workflows.iter().map(|(rate, after, start)| {
            let mut workflow = template.clone();
            workflow.executor = Executor::ConstantArrivalRate(ConstantArrivalRate {
                rate: Rate { count: *rate, unit: Duration::from_secs(1) },
                duration: Duration::from_secs(10),
                pool: VuPool::fixed(100),
            });
            workflow.after =
                after.iter().copied().map(WorkflowIx::new).collect::<Vec<_>>().try_into().unwrap();
            workflow.start_time = Duration::from_secs(*start);
            workflow
        });
        plan.workflows = all.collect::<Vec<_>>().try_into().unwrap();
        plan
    }

    fn peak(workflows: &[(u64, &[u16], u64)]) -> u32 {
        plan(workflows).peak(PartIx::new(0), |_| true)
    }

    #[test]
    fn what_may_run_together_adds_up_and_what_runs_in_turn_does_not() {
        assert_eq!(peak(&[(400, &[], 0), (800, &[], 0), (40, &[], 0)]), 31);
        assert_eq!(peak(&[(400, &[], 0), (800, &[0], 0), (40, &[1], 0)]), 20);
        assert_eq!(peak(&[(400, &[], 0), (400, &[0], 0), (40, &[0], 0)]), 11);
        assert_eq!(peak(&[(800, &[2], 0), (400, &[], 0), (400, &[1], 0)]), 20, "through another");
    }

    #[test]
    fn a_start_time_after_the_planned_end_is_another_turn() {
        assert_eq!(peak(&[(400, &[], 0), (800, &[], 10)]), 20);
        assert_eq!(peak(&[(400, &[], 0), (800, &[], 9)]), 30);
        assert_eq!(peak(&[(400, &[], 5), (800, &[0], 0), (400, &[], 15)]), 30);
        assert_eq!(peak(&[(400, &[], 5), (800, &[0], 0), (400, &[], 25)]), 20);
    }

    #[test]
    fn only_what_is_open_counts() {
        let plan = plan(&[(400, &[], 0), (800, &[], 0)]);
        assert_eq!(plan.peak(PartIx::new(0), |ix| ix.get() == 0), 10);
        assert_eq!(plan.peak(PartIx::new(0), |_| false), 0);
    }
}
