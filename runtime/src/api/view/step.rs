//! A step while its workflow runs.

use hyperscale_core::stats::StepTotals;
use serde::{Deserialize, Serialize};

/// What a step has measured since the start.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Step {
    /// Its name.
    pub name: String,
    /// Requests that ended.
    pub requests: u64,
    /// Requests that failed, or could not be sent.
    pub failed: u64,
    /// Median duration, milliseconds; absent without samples.
    pub p50: Option<f64>,
    /// The 95th percentile.
    pub p95: Option<f64>,
    /// The 99th percentile.
    pub p99: Option<f64>,
}

impl Step {
    pub(super) fn of(name: &str, totals: &StepTotals) -> Self {
        let times = totals.duration.quantiles([50_000, 95_000, 99_000]);
        let [p50, p95, p99] = times.map(|us| us.map(|us| us as f64 / 1e3));
        Self {
            name: name.to_owned(),
            requests: totals.tried(),
            failed: totals.failed,
            p50,
            p95,
            p99,
        }
    }
}
