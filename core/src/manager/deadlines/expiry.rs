//! Offers that were accepted and are never begun: after `begin_within` the acceptance is given up,
//! by an entry, so that the room is free and the gate may place the part anew.
//!
//! A begin that finds its offer given up is refused. One that names an offer that is not known any
//! more is first made void by an entry and refused when it comes again: were the offer to arrive
//! after that, late and doubled, neither would do anything.
//!
//! Invariant: part-placed-once.

use super::super::log::Log;
use super::super::models::{ManagerCommand, Part};
use crate::ids::JobId;
use crate::machine::{Cx, Wake};
use crate::time::Instant;
use crate::timers::Timers;

/// Why a begin or an offer is refused for good.
pub(in crate::manager) const EXPIRED: &str =
    "the offer was not begun in time, or the managers that had it were all replaced";

/// Acceptances that wait to be begun. Volatile: a new leader waits anew.
#[derive(Clone, Debug, Default)]
pub(in crate::manager) struct Expiry(Timers<JobId>);

impl Expiry {
    /// The part does not wait any more.
    pub(in crate::manager) fn forget(&mut self, job: JobId) {
        self.0.cancel(&job);
    }

    /// When the next is given up.
    pub(in crate::manager) fn next_wake(&self) -> Option<Wake> {
        self.0.next().map(|(at, _)| Wake { at, why: "a part was never begun" })
    }

    /// Whether nothing waits.
    pub(in crate::manager) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// A part was accepted, begun or cancelled; one that waits is given up then.
    pub(in crate::manager) fn watch(&mut self, part: &Part, at: Instant) {
        if part.begun || part.cancelled {
            self.0.cancel(&part.id.job);
        } else {
            self.0.set(part.id.job, at);
        }
    }

    /// Gives up what was not begun in time.
    pub(in crate::manager) fn on_wake(&mut self, cx: &mut Cx<'_>, log: &mut Log) {
        while let Some(job) = self.0.pop_due(cx.now()) {
            let part = log.ledger().of_job(job).filter(|part| !part.begun);
            let Some((part, offer)) = part.map(|part| (part.id, part.offer)) else { continue };
            log.propose(cx, ManagerCommand::Expire { part, offer });
        }
    }
}
