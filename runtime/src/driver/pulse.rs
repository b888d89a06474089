//! How a node is, for whoever asks from outside its task. Asking costs the node nothing, and one
//! that hangs is seen to.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use hyperscale_core::ids::{LogIndex, NodeId};
use hyperscale_core::machine::Role;
use hyperscale_core::node::Node;
use hyperscale_core::stat::Counters;
use hyperscale_core::time::Instant;
use hyperscale_core::vitals::{Trouble, Vitals};
use prometheus_client::metrics::histogram::Histogram;

use crate::clock;
use crate::store::timings;

/// So often a node says how it is.
pub(super) const EVERY: Duration = Duration::from_millis(200);
/// One that has not for so long hangs.
const HANGS_AFTER: Duration = Duration::from_secs(10);
/// Without a leader for so long it is no election any more.
const LEADERLESS_AFTER: Duration = Duration::from_secs(3);
/// Entries that are timed at once.
const TIMED_MAX: usize = 1024;

/// Clones share it.
#[derive(Clone, Debug)]
pub struct Pulse {
    reading: Arc<Mutex<Reading>>,
    /// Seconds of each write to the journal with its sync.
    pub(crate) syncs: Histogram,
    /// Seconds from an entry in this node's log to its commit.
    pub(crate) commits: Histogram,
}

/// What a node said last.
#[derive(Clone, Debug)]
pub struct Reading {
    at: Instant,
    /// How it is.
    pub vitals: Vitals,
    /// What it has counted since its start.
    pub counters: Counters,
    /// Effects that wait for its disk.
    pub held: usize,
}

/// The node's end of a pulse.
#[derive(Debug)]
pub(super) struct Beat {
    pub(super) pulse: Pulse,
    next: Instant,
    /// Ends of the log that are not committed, and since when.
    timed: VecDeque<(LogIndex, Instant)>,
    /// Since when it knows no leader, and whether the log has that.
    leaderless: Option<(Instant, bool)>,
}

impl Pulse {
    /// What the node said last.
    pub fn reading(&self) -> Reading {
        self.reading.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

impl Reading {
    /// When it was taken.
    pub(crate) const fn at(&self) -> Instant {
        self.at
    }

    /// Whether the node's task has stopped turning.
    pub fn hangs(&self) -> bool {
        clock::now().since(self.at) > HANGS_AFTER
    }
}

impl Beat {
    pub(super) fn new(syncs: Histogram) -> Self {
        let vitals = Vitals { trouble: Some(Trouble::Starting), ..Vitals::default() };
        let first = Reading { at: clock::now(), vitals, counters: Counters::default(), held: 0 };
        let pulse = Pulse { reading: Arc::new(Mutex::new(first)), syncs, commits: timings() };
        Self { pulse, next: Instant::ZERO, timed: VecDeque::new(), leaderless: None }
    }

    /// The node has taken a step, or had none to take for a while.
    pub(super) fn on_turned<R: Role>(&mut self, now: Instant, node: &Node<R>, held: usize) {
        let (last, committed) = node.role().log_ends();
        while let Some((_, since)) = self.timed.pop_front_if(|(end, _)| *end <= committed) {
            self.pulse.commits.observe(now.since(since).as_secs_f64());
        }
        if last > self.timed.back().map_or(committed, |(end, _)| *end)
            && self.timed.len() < TIMED_MAX
        {
            self.timed.push_back((last, now));
        }
        if now >= self.next {
            self.next = now.after(EVERY);
            let (vitals, counters) = (node.role().vitals(now), node.stats().clone());
            self.tell(now, node.id(), vitals.trouble);
            let reading = Reading { at: now, vitals, counters, held };
            *self.pulse.reading.lock().unwrap_or_else(PoisonError::into_inner) = reading;
        }
    }

    /// Without a quorum nobody leads who could log that there is none.
    fn tell(&mut self, now: Instant, node: NodeId, trouble: Option<Trouble>) {
        if trouble == Some(Trouble::Leaderless) {
            let (since, is_told) = self.leaderless.get_or_insert((now, false));
            if now.since(*since) >= LEADERLESS_AFTER && !std::mem::replace(is_told, true) {
                tracing::warn!(%node, "{}", Trouble::Leaderless);
            }
        } else if let Some((since, true)) = self.leaderless.take().filter(|_| trouble.is_none()) {
            tracing::info!(%node, after = ?now.since(since), "its group has a leader again");
        }
    }
}
