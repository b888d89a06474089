//! Totals: what a run has measured since it began. Cumulative, so that loss, duplication and
//! reordering of reports are harmless, and mergeable by addition, so that sums over runs are exact.

use serde::{Deserialize, Serialize};

use super::errors::{Causes, Errors};
use super::histogram::Histogram;
use super::own::Own;
use crate::bounded::{BoundedMap, BoundedString, BoundedVec};
use crate::limits;
use crate::plan::Handed;

/// Cumulative totals of a run, or of many runs added up.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Totals {
    /// Iterations that ran to the end of their flow.
    pub iterations: u64,
    /// Iterations that were open when their run ended.
    pub interrupted: u64,
    /// Arrivals that were planned and not issued: late, no free VU, or parked.
    pub dropped: u64,
    /// Time from the start of an iteration to its end, microseconds.
    pub iteration_duration: Histogram,
    /// Time from an arrival's planned instant to its start, microseconds; open loop only.
    pub start_lag: Histogram,
    /// Per request step of the flow, in the order of the flow (think steps have none).
    pub steps: BoundedVec<StepTotals, { limits::STEPS_MAX }>,
    /// Histograms know a value to `2^coarse / 1024` of itself; 0 unless they had too many buckets.
    pub coarse: u8,
    /// Plan seconds in which the load generator watched itself; one each per run, so that sums are
    /// core-seconds. Seconds before this count, or of an older worker, are not known.
    pub watched: u64,
    /// Of those, the ones in which it was at its limit, so that what was measured in them tells of
    /// it rather than of the target.
    pub saturated: u64,
    /// Why requests failed.
    pub causes: Causes,
    /// Requests that had to wait for the plan's `max_rps`.
    pub held: u64,
    /// What the workflow's `warm_up` leaves out of everything else.
    pub warm_up: WarmUp,
    /// How long groups took from their first step to their last, microseconds; in the order of the
    /// flow.
    pub groups: BoundedVec<Histogram, { limits::GROUPS_MAX }>,
    /// What the workflow hands on to others.
    pub handed: BoundedVec<Handed, { limits::HANDED_MAX }>,
    /// What it records under names of the plan's own.
    pub own: Own,
}

impl Totals {
    /// Whether an iteration ended or was dropped, be it in the warm-up.
    pub fn has_iterations(&self) -> bool {
        [self.iterations, self.interrupted, self.dropped, self.warm_up.iterations] != [0; 4]
    }
}

/// What came of one of a step's checks.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct CheckTotals {
    /// How often it held.
    pub passed: u64,
    /// How often it did not.
    pub failed: u64,
    /// What came instead, once; whichever comes first in its order, as for causes.
    pub example: BoundedString<{ limits::EXAMPLE_BYTES_MAX }>,
}

impl CheckTotals {
    /// Adds another; saturating.
    pub fn merge(&mut self, other: &Self) {
        self.passed = self.passed.saturating_add(other.passed);
        self.failed = self.failed.saturating_add(other.failed);
        let is_before = self.example.is_empty() || other.example < self.example;
        if is_before && !other.example.is_empty() {
            self.example = other.example.clone();
        }
    }

    /// What was added since `before`.
    #[must_use]
    pub fn since(&self, before: &Self) -> Self {
        Self {
            passed: self.passed.saturating_sub(before.passed),
            failed: self.failed.saturating_sub(before.failed),
            example: self.example.clone(),
        }
    }
}

/// What ended of iterations that began in a workflow's `warm_up`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct WarmUp {
    /// Iterations that ran to the end of their flow.
    pub iterations: u64,
    /// Requests, failed ones among them.
    pub requests: u64,
    /// Of those, the ones that failed.
    pub failed: u64,
}

impl WarmUp {
    /// Adds another; saturating.
    pub const fn merge(&mut self, other: Self) {
        self.iterations = self.iterations.saturating_add(other.iterations);
        self.requests = self.requests.saturating_add(other.requests);
        self.failed = self.failed.saturating_add(other.failed);
    }

    /// What was added since `before`.
    #[must_use]
    pub const fn since(self, before: Self) -> Self {
        Self {
            iterations: self.iterations.saturating_sub(before.iterations),
            requests: self.requests.saturating_sub(before.requests),
            failed: self.failed.saturating_sub(before.failed),
        }
    }
}

/// What one step has measured. A request counts when it ended: response, error or timeout.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct StepTotals {
    /// Requests that ended, and those that could not be made.
    pub requests: u64,
    /// Those that failed: an error class or an unexpected status or body.
    pub failed: u64,
    /// Requests open when their run ended; not in `requests`.
    pub interrupted: u64,
    /// By class; they sum to `failed`.
    pub errors: Errors,
    /// Checks (`expect` and `check`) that held.
    pub checks_passed: u64,
    /// Checks that did not.
    pub checks_failed: u64,
    /// Bytes written.
    pub sent: u64,
    /// Bytes read.
    pub received: u64,
    /// Responses by status code.
    pub statuses: BoundedMap<u16, u64, { limits::STATUSES_MAX }>,
    /// k6's: first byte sent to last byte received, microseconds.
    pub duration: Histogram,
    /// Of these, the ones of requests that failed.
    pub failed_duration: Histogram,
    /// The arrival's planned instant to last byte; open loop's first request only, else empty.
    pub latency: Histogram,
    /// Waiting for a free connection.
    pub blocked: Histogram,
    /// TCP connect; only requests that opened a connection.
    pub connecting: Histogram,
    /// TLS handshake; only requests that opened a secured connection.
    pub tls_handshaking: Histogram,
    /// Writing the request.
    pub sending: Histogram,
    /// Last byte sent to first byte received.
    pub waiting: Histogram,
    /// First to last byte received.
    pub receiving: Histogram,
    /// Of its `check`s, in their order; they are in the sums above, too.
    pub checks: BoundedVec<CheckTotals, { limits::CHECKS_MAX }>,
}

impl StepTotals {
    /// The durations of requests that were good.
    pub fn good_duration(&self) -> Histogram {
        self.duration.since(&self.failed_duration)
    }

    /// Requests that ended and that somebody tried to send: what k6 calls `http_reqs`.
    pub const fn tried(&self) -> u64 {
        self.requests.saturating_sub(self.errors.unsent)
    }
}
