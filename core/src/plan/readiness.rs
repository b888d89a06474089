//! Whether a workflow may start, by how those that it comes after have ended. Pure: a datacenter
//! asks by what ended there, the gates by what ended everywhere.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::{Plan, When};
use crate::ids::WorkflowIx;
use crate::report::WorkflowStatus;

/// What a workflow that has not begun may do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Readiness {
    /// What it depends on has not all ended.
    Waiting,
    /// It may start.
    Ready,
    /// It never will: what it depends on did not end as it requires. Why, for the user.
    Unmet(String),
}

/// How a workflow stands, for those that come after it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Outcome<'a> {
    /// Where it stands.
    pub status: WorkflowStatus,
    /// Why it counts as failed, once it ended and if it does.
    pub failure: Option<Cow<'a, str>>,
}

impl Plan {
    /// Whether the `after` of a workflow have ended as its `when` requires. `outcome`: `None` while
    /// nothing is known of one. It waits for what they come after, too: one that was skipped or
    /// cancelled may end before those, and `max_rps` and room are shared out as if none overlapped.
    pub fn readiness<'a>(
        &self,
        workflow: WorkflowIx,
        outcome: impl Fn(WorkflowIx) -> Option<Outcome<'a>>,
    ) -> Readiness {
        let planned = |ix: WorkflowIx| self.workflows.get(usize::from(ix.get()));
        let Some(waits) = planned(workflow) else { return Readiness::Waiting };
        if !have_ended(self, &waits.after, &outcome) {
            return Readiness::Waiting;
        }
        let mut any_failed = false;
        for dependency in &waits.after {
            let Some(Outcome { status, failure }) = outcome(*dependency) else {
                return Readiness::Waiting;
            };
            any_failed |= failure.is_some()
                || (waits.when == When::Failed && self.fell_short(*dependency, &outcome));
            if waits.when == When::Ok {
                let name = planned(*dependency).map_or("?", |planned| planned.name.as_str());
                if let Some(why) = &failure {
                    return Readiness::Unmet(format!("{name} failed: {why}"));
                } else if status != WorkflowStatus::Completed {
                    return Readiness::Unmet(format!("{name} did not complete"));
                }
            }
        }
        if waits.when == When::Failed && !any_failed && !waits.after.is_empty() {
            Readiness::Unmet("nothing that it comes after has failed".to_owned())
        } else {
            Readiness::Ready
        }
    }

    /// Whether a workflow has failed, or was left out because one before it had.
    pub fn fell_short<'a>(
        &self,
        workflow: WorkflowIx,
        outcome: &impl Fn(WorkflowIx) -> Option<Outcome<'a>>,
    ) -> bool {
        let (mut traced, mut seen) = (vec![workflow], BTreeSet::new());
        while let Some(ix) = traced.pop() {
            let planned = self.workflows.get(usize::from(ix.get()));
            let Some((planned, known)) = planned.zip(outcome(ix)) else { continue };
            if known.failure.is_some() {
                return true;
            }
            let is_left_out = known.status == WorkflowStatus::Skipped && planned.when == When::Ok;
            if is_left_out && seen.insert(ix) {
                traced.extend(planned.after.iter().copied());
            }
        }
        false
    }

    /// Whether the gates decide when a workflow starts: it comes after others, and they run in
    /// several datacenters.
    pub fn is_coordinated(&self, workflow: WorkflowIx) -> bool {
        let planned = self.workflows.get(usize::from(workflow.get()));
        self.datacenters.count() > 1 && planned.is_some_and(|planned| !planned.after.is_empty())
    }
}

/// Whether these have ended, and all that they come after.
fn have_ended<'a>(
    plan: &Plan,
    workflows: &[WorkflowIx],
    outcome: &impl Fn(WorkflowIx) -> Option<Outcome<'a>>,
) -> bool {
    let (mut traced, mut seen) = (workflows.to_vec(), BTreeSet::new());
    while let Some(ix) = traced.pop() {
        let Some(known) = outcome(ix).filter(|known| known.status.is_terminal()) else {
            return false;
        };
        // What has completed had waited itself.
        if known.status != WorkflowStatus::Completed && seen.insert(ix) {
            let planned = plan.workflows.get(usize::from(ix.get()));
            traced.extend(planned.into_iter().flat_map(|planned| planned.after.iter()));
        }
    }
    true
}
