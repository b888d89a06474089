//! Parts whose acceptance is proposed and not committed. The ledger does not have them yet, and
//! the next offer must not find their room free.

use std::collections::BTreeMap;

use super::log::Log;
use super::models::Intent;
use super::placement::Fleet;
use crate::ids::{JobId, PartId};
use crate::plan::Plan;

/// What each will take, thousandths of a core.
#[derive(Debug, Default)]
pub(super) struct Accepting(BTreeMap<JobId, u32>);

impl Accepting {
    /// The acceptance of a part is about to be proposed.
    pub(super) fn add(&mut self, fleet: &Fleet<'_>, part: PartId, plan: &Plan) {
        let least = if plan.is_exclusive() { fleet.workers.largest() } else { 1 };
        self.0.insert(part.job, plan.peak(part.part, |_| true).max(least));
    }

    /// What those of other jobs will take.
    pub(super) fn beside(&mut self, log: &Log, job: JobId) -> u32 {
        self.0.retain(|job, _| log.in_flight().contains(&Intent::Accept(*job)));
        let others = self.0.iter().filter(|(other, _)| **other != job);
        others.fold(0, |sum, (_, room)| sum.saturating_add(*room))
    }
}
