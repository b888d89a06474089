//! What a finished job is told as: a JSON document (`--summary-export`, `GET /v1/jobs/{id}/result`)
//! and texts: one that fits a screen, and all of it in k6's shape. They are rendered from the
//! document alone, as reports are, so all say the same wherever they are made.
//!
//! Counters are exact integers, sums over every counted run. Percentiles come from merged
//! histograms. What is missing is listed under `cluster.losses` and shows in `coverage`.
//!
//! Does not do: judge. Thresholds arrive with their outcome.

mod build;
mod compact;
mod count;
mod document;
mod findings;
mod format;
mod junit;
mod markdown;
mod metrics;
mod requests;
mod sheet;
mod text;
mod trend;

pub use count::Count;
pub use document::{
    CheckResult, Checks, Cluster, Config, Counter, Failed, Loss, Metadata, Metric, Rate, Results,
    Step, Summary, Threshold, Trend, Values, Workflow,
};
pub use findings::several;
pub(crate) use format::coverage;
pub use format::rfc3339;
pub use format::{bytes, duration_ms, percent, seconds};
pub use metrics::{rate_of, workflow_metrics};
pub use requests::{Requests, count_of, trend_of};
pub use sheet::{COLUMNS, Sheet, Tone, fitted, folded};
pub(crate) use text::{remarks, values};

#[cfg(test)]
pub(crate) mod tests;
