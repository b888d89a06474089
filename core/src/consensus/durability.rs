//! How this member's disk keeps up, judged by how long a sync is outstanding.
//!
//! | pace | a sync lasts | a member | a leader |
//! |---|---|---|---|
//! | steady | less than `election_min` | | |
//! | slow | longer | does not stand | hands over, if the others commit quickly without it |
//! | stalled | `STALLED_AFTER` | hears nothing of its group | stands down |
//!
//! Where every disk is slow the leader stays, and an election waits for the syncs that it needs.
//! A stalled member takes no entries, which bounds what waits for its disk. A full disk is one
//! whose sync does not end.

use std::time::Duration;

use super::config::ConsensusConfig;
use crate::ids::Lsn;
use crate::machine::{Cx, Wake};
use crate::stat::Stat;
use crate::time::Instant;

/// A disk that has synced nothing for so long is counted on no more.
pub const STALLED_AFTER: Duration = Duration::from_secs(5);

/// How a disk keeps up.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) enum Pace {
    #[default]
    Steady,
    Slow,
    Stalled,
}

/// The syncs of one boot.
#[derive(Clone, Debug, Default)]
pub(super) struct Durability {
    pace: Pace,
    appended: Lsn,
    durable: Lsn,
    /// Since when the sync under way lasts.
    syncing: Option<Instant>,
    /// A record whose commit is timed, and when it was appended.
    timed: Option<(Lsn, Instant)>,
    /// The record that was timed last was committed quickly.
    is_group_quick: bool,
    /// When the operator was last told that syncs are slow.
    told: Option<Instant>,
}

impl Durability {
    /// A disk that stays slow is mentioned so often.
    const TELL_EVERY: Duration = Duration::from_secs(60);

    /// The boot begins with this record on disk.
    pub(super) fn on_start(&mut self, last: Lsn) {
        (self.appended, self.durable) = (last, last);
    }

    /// A sync ended. If it was slow: how long the next may take, of which a stall says nothing.
    pub(super) fn on_durable(
        &mut self,
        now: Instant,
        config: &ConsensusConfig,
        lsn: Lsn,
    ) -> Option<Duration> {
        self.durable = self.durable.max(lsn);
        let pace = std::mem::take(&mut self.pace);
        let took = now.since(self.syncing.take()?);
        if pace == Pace::Stalled {
            tracing::warn!(?took, "the disk takes writes again; this node is back at work");
        } else if pace == Pace::Slow && self.told.is_none_or(|at| now.since(at) >= Self::TELL_EVERY)
        {
            self.told = Some(now);
            tracing::warn!(?took, "the disk is slow to sync");
        }
        (took >= config.election_min).then_some(if pace == Pace::Stalled {
            Duration::ZERO
        } else {
            took.min(STALLED_AFTER)
        })
    }

    /// Time has passed.
    pub(super) fn on_time(&mut self, cx: &mut Cx<'_>, config: &ConsensusConfig) {
        let Some(lasts) = self.syncing.map(|since| cx.now().since(since)) else { return };
        if lasts >= stalled_after(config) && self.pace < Pace::Stalled {
            self.pace = Pace::Stalled;
            cx.count(Stat::DiskStalled);
            tracing::warn!(?lasts, "the disk is full or hangs; this node takes no work meanwhile");
        } else if lasts >= config.election_min {
            self.pace = self.pace.max(Pace::Slow);
        }
    }

    /// An input was handled; `committed` is the record of the last committed entry.
    pub(super) fn on_handled(&mut self, cx: &Cx<'_>, config: &ConsensusConfig, committed: Lsn) {
        let (now, appended) = (cx.now(), cx.out.appended());
        if let Some((_, at)) = self.timed.take_if(|(lsn, _)| *lsn <= committed) {
            self.is_group_quick = now.since(at) < config.election_min;
        }
        if std::mem::replace(&mut self.appended, appended) < appended {
            self.timed.get_or_insert((appended, now));
        }
        if appended > self.durable {
            self.syncing.get_or_insert(now);
        }
    }

    /// A slow disk needs no wake: it matters at a heartbeat, or when an election is due.
    pub(super) fn next_wake(&self, config: &ConsensusConfig) -> Option<Wake> {
        let since = self.syncing.filter(|_| self.pace < Pace::Stalled)?;
        Some(Wake { at: since.after(stalled_after(config)), why: "the disk stalls" })
    }

    pub(super) fn pace(&self) -> Pace {
        self.pace
    }

    /// Whether the others have quickly committed what this disk is slow to write.
    pub(super) fn is_outrun(&self, committed: Lsn) -> bool {
        self.pace == Pace::Slow && self.is_group_quick && committed > self.durable
    }
}

fn stalled_after(config: &ConsensusConfig) -> Duration {
    STALLED_AFTER.max(config.election_max)
}
