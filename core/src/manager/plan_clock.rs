//! Plan time as a leader keeps it, and how far its workers were from that when they started.

use crate::plan::PlanTime;
use crate::time::Instant;

/// Plan time of a running workflow on this node's clock.
#[derive(Clone, Debug)]
pub(super) struct PlanClock {
    pub(super) at: Instant,
    pub(super) plan: PlanTime,
    /// Taken over from an earlier life, which may have known better than the ledger.
    pub(super) is_recovered: bool,
    /// By how much reported plan times were behind ours: lowest, highest.
    pub(super) behind: Option<(i64, i64)>,
}

impl PlanClock {
    pub(super) fn on_first_reported(
        &mut self,
        now: Instant,
        reported: PlanTime,
        is_original: bool,
    ) {
        let ours = self.plan.after(now.since(self.at));
        if self.is_recovered {
            if reported > ours {
                self.plan = reported;
                self.at = now;
            }
        } else if is_original {
            let behind = ours.as_nanos().saturating_sub(reported.as_nanos());
            let (least, most) = self.behind.unwrap_or((behind, behind));
            self.behind = Some((least.min(behind), most.max(behind)));
        }
    }
}
