//! Plan time as a leader keeps it, and how far its workers were from that when they started.
//!
//! The ledger does not know how long nobody led, so a new leader learns that from the runs that it
//! inherits. One worker's word moves its clock by `ON_ONE_WORD` at most. It goes further only as
//! far as all of them say that still run: else one could end the load of the others.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::ids::ShardIx;
use crate::plan::PlanTime;
use crate::time::Instant;
use crate::wire::{RunBeat, RunState};

/// Far longer than a change of leader takes.
const ON_ONE_WORD: Duration = Duration::from_secs(10);
/// Workers slew their clocks towards this one, and are never so far ahead of it,
const AHEAD_MAX: Duration = Duration::from_secs(2);
/// unless clocks may part by more than one second in so many.
const SLEWED_ONE_IN: u32 = 25;

/// Plan time of a running workflow on this node's clock.
#[derive(Clone, Debug)]
pub(super) struct PlanClock {
    at: Instant,
    plan: PlanTime,
    /// Taken over from an earlier life, which may have known better than the ledger.
    hearsay: Option<Hearsay>,
    /// By how much reported plan times were behind ours: lowest, highest.
    pub(super) behind: Option<(i64, i64)>,
}

/// By how much runs say that the ledger's plan time is behind.
#[derive(Clone, Debug, Default)]
struct Hearsay {
    /// Inherited runs that have said nothing yet.
    awaited: BTreeSet<ShardIx>,
    /// The least by those that still run.
    least: Option<Duration>,
    /// The most by those that have ended; it is at least so much.
    ended: Duration,
    /// The most by any run.
    most: Duration,
}

impl Hearsay {
    fn believed(&self) -> Duration {
        let agreed = self.awaited.is_empty().then(|| self.least.unwrap_or(self.ended));
        self.most.min(agreed.unwrap_or_default().saturating_add(ON_ONE_WORD))
    }
}

impl PlanClock {
    /// It is `plan` now.
    pub(super) const fn new(now: Instant, plan: PlanTime) -> Self {
        Self { at: now, plan, hearsay: None, behind: None }
    }

    /// It is `plan` now, or later.
    pub(super) fn recovered(now: Instant, plan: PlanTime) -> Self {
        Self { hearsay: Some(Hearsay::default()), ..Self::new(now, plan) }
    }

    pub(super) fn read(&self, now: Instant) -> PlanTime {
        let lead = self.hearsay.as_ref().map_or(Duration::ZERO, Hearsay::believed);
        self.plan.after(now.since(self.at)).after(lead)
    }

    /// The latest plan time that an honest worker may have. The heartbeats that a new leader
    /// learned from may have been long on their way.
    pub(super) fn latest(&self, now: Instant, drift_ppm: u32) -> PlanTime {
        let (read, slow) = (self.read(now), 1_000_000_u32.saturating_sub(drift_ppm).max(1));
        let drifted = read.elapsed().saturating_mul(drift_ppm.saturating_mul(2)) / slow;
        let unslewed = drifted.saturating_sub(read.elapsed() / SLEWED_ONE_IN);
        let doubt = self.hearsay.as_ref().map_or(Duration::ZERO, |_| ON_ONE_WORD);
        read.after(AHEAD_MAX).after(unslewed).after(doubt)
    }

    /// Whether it may yet leap ahead.
    pub(super) fn is_unsettled(&self) -> bool {
        self.hearsay.as_ref().is_some_and(|hearsay| !hearsay.awaited.is_empty())
    }

    /// The run of a shard is inherited.
    pub(super) fn expect(&mut self, shard: ShardIx) {
        if let Some(hearsay) = &mut self.hearsay {
            hearsay.awaited.insert(shard);
        }
    }

    /// The run of a shard will say nothing any more.
    pub(super) fn on_silent(&mut self, shard: ShardIx) {
        if let Some(hearsay) = &mut self.hearsay {
            hearsay.awaited.remove(&shard);
        }
    }

    /// A heartbeat that arrived at `at` is the first to list a run, or to have its plan time.
    pub(super) fn on_first_listed(
        &mut self,
        (now, at): (Instant, Instant),
        beat: &RunBeat,
        is_original: bool,
    ) {
        let shard = beat.run.shard.shard;
        let Some(reported) = beat.plan_time.map(|reported| reported.after(now.since(at))) else {
            return self.on_silent(shard);
        };
        let ours = self.plan.after(now.since(self.at));
        if let Some(hearsay) = &mut self.hearsay {
            let lead = reported.since(ours);
            hearsay.most = hearsay.most.max(lead);
            match (hearsay.awaited.remove(&shard), beat.state == RunState::Ended) {
                (true, true) => hearsay.ended = hearsay.ended.max(lead),
                (true, false) => hearsay.least = Some(hearsay.least.unwrap_or(lead).min(lead)),
                (false, _) => {}
            }
        } else if is_original {
            let behind = ours.as_nanos().saturating_sub(reported.as_nanos());
            let (least, most) = self.behind.unwrap_or((behind, behind));
            self.behind = Some((least.min(behind), most.max(behind)));
        }
    }
}
