//! When a voter may stand, and until when it helps nobody else to.

use std::time::Duration;

use super::config::ConsensusConfig;
use crate::machine::Cx;
use crate::rng::Stream;
use crate::time::Instant;

/// The deadlines of a voter.
#[derive(Clone, Debug)]
pub(super) struct ElectionTimer {
    /// When a voter that heard of no leader stands.
    pub(super) due: Instant,
    /// The end of the silence promised.
    quiet_until: Instant,
    /// The end of whatever an earlier boot promised.
    free_from: Instant,
    /// How long the last sync took, if it was slow.
    lag: Duration,
}

impl ElectionTimer {
    /// Nothing is promised.
    pub(super) fn new() -> Self {
        let never = Instant::ZERO;
        Self { due: never, quiet_until: never, free_from: never, lag: Duration::ZERO }
    }

    /// A boot begins; one before it may have promised `silence` a moment ago.
    pub(super) fn on_start(
        &mut self,
        cx: &mut Cx<'_>,
        config: &ConsensusConfig,
        silence: Duration,
    ) {
        self.free_from = cx.now().after(silence.max(config.election_max));
        self.reset(cx, config);
    }

    /// A leader was heard.
    pub(super) fn on_led(&mut self, cx: &mut Cx<'_>, config: &ConsensusConfig) {
        self.quiet_until = cx.now().after(config.silence);
        self.reset(cx, config);
    }

    /// A sync ended; `slow`: after so long. What rested on it leaves only now.
    pub(super) fn on_synced(
        &mut self,
        cx: &mut Cx<'_>,
        config: &ConsensusConfig,
        slow: Option<Duration>,
    ) {
        self.lag = slow.unwrap_or_default();
        if slow.is_some() {
            self.reset(cx, config);
        }
    }

    /// Draws the next deadline.
    pub(super) fn reset(&mut self, cx: &mut Cx<'_>, config: &ConsensusConfig) {
        let wait = cx.rng(Stream::Election).between(config.election_min, config.election_max);
        // Its vote for itself is a vote: not before the silence ends.
        let owed = self.free_from.since(cx.now()).saturating_sub(config.election_min);
        // A voter whose disk is as slow may have a sync under way, and needs one for its vote.
        self.due = cx.now().after(wait).after(owed).after(self.lag.saturating_mul(2));
    }

    /// Whether a promise of an earlier boot may last.
    pub(super) fn is_owing(&self, now: Instant) -> bool {
        now < self.free_from
    }

    /// Whether any promise may.
    pub(super) fn is_quiet(&self, now: Instant) -> bool {
        now < self.quiet_until || self.is_owing(now)
    }
}
