//! What is kept of jobs that have ended, and for how long.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::limits::JOB_HISTORY_MAX;
use crate::report::{JobResult, JobStatus, ThresholdOutcome};
use crate::wire::encoded::Encoded;

/// The result of a job, with what a list of jobs needs of it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct KeptResult {
    /// How the job ended.
    pub status: JobStatus,
    /// Load is missing from it, or it is not known whether a threshold held.
    pub is_degraded: bool,
    /// A threshold did not hold.
    pub has_failed_threshold: bool,
    /// All of it.
    pub whole: Encoded<JobResult>,
}

impl KeptResult {
    /// Keeps a result.
    pub fn of(result: &JobResult) -> Self {
        let is_open = |one: &ThresholdOutcome| one.ok.is_none() && one.observed_micro.is_some();
        Self {
            status: result.status,
            is_degraded: result.is_degraded() || result.thresholds.iter().any(is_open),
            has_failed_threshold: result.thresholds.iter().any(|one| one.ok == Some(false)),
            whole: Encoded::new(result),
        }
    }
}

/// What gates keep. A leader commits its own with the time that has passed, so all keep the same.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Retention {
    /// A key stands for its job for so long at least, and about twice that at most.
    pub keys: Duration,
    /// So many ended jobs, up to [`JOB_HISTORY_MAX`].
    pub jobs: usize,
}

impl Default for Retention {
    fn default() -> Self {
        Self { keys: Duration::from_secs(24 * 3600), jobs: JOB_HISTORY_MAX }
    }
}
