//! What metrics count.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What a metric's samples are, hence which values it has.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub enum MetricKind {
    /// Times in milliseconds: all but `rate`.
    Trend,
    /// Shares: `rate`.
    Rate,
    /// Sums: `count`, and `rate` per second.
    Counter,
    /// What something is now: its last `value`, `min` and `max`.
    Gauge,
}
