//! Back-pressure: a gate that does not cope asks datacenters for fewer live reports.
//!
//! It costs no request, only the width of windows. Jobs with thresholds that are judged while they
//! run are never slowed, and no part so much that a lost report makes its datacenter seem silent.

use std::time::Duration;

use super::GateLedger;
use crate::config::GateConfig;
use crate::health::Level;
use crate::wire::{Defer, PartPhase, PartReport};

/// Parts are reported so often.
const SECOND: Duration = Duration::from_secs(1);

/// How far reports may be put off.
#[derive(Clone, Copy, Debug)]
pub(super) struct Backpressure {
    most: Duration,
}

impl Backpressure {
    pub(super) fn new(config: &GateConfig) -> Self {
        Self { most: (config.alone_after / 3).saturating_sub(SECOND) }
    }

    /// What the manager is told that sent a report to a gate at this level.
    pub(super) fn answer(
        self,
        level: Level,
        ledger: &GateLedger,
        report: &PartReport,
    ) -> Option<Defer> {
        let by = self.most.min(match level {
            Level::Healthy | Level::Busy => return None,
            Level::Stressed => SECOND,
            Level::Overloaded => SECOND.saturating_mul(2),
        });
        let plan = ledger.job(report.part.job)?.plan.as_deref()?;
        let is_judged = plan.thresholds.iter().any(|one| one.abort_on_fail || one.over.is_some());
        let may_wait = report.phase == PartPhase::Running && !is_judged && !by.is_zero();
        may_wait.then_some(Defer { part: report.part, seq: report.seq, by })
    }
}
