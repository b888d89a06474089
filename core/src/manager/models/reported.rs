//! What a run said last.

use serde::{Deserialize, Serialize};

use crate::input::Progress;
use crate::plan::PlanTime;
use crate::stats::Totals;
use crate::wire::encoded::Encoded;

/// The newest report of an open run.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Reported {
    /// The number of the report.
    pub seq: u64,
    /// Everything that ended before this plan second is in the totals.
    pub second: u32,
    /// The counters at the cut.
    pub progress: Progress,
    /// Totals since the run began.
    pub totals: Box<Totals>,
}

/// A report as the ledger keeps it.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Saved {
    /// Its plan second.
    pub second: u32,
    /// The first plan time at which a heartbeat listed the run as running.
    pub seen_from: Option<PlanTime>,
    /// The report.
    pub report: Encoded<Reported>,
}
