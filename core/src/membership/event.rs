//! What a membership tells its role.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::ids::NodeId;
use crate::time::Instant;

/// What a membership tells its role. Each once per change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Event {
    /// A life of a node was reached, for the first time or again.
    Confirmed(NodeId),
    /// It does not answer.
    Suspected(NodeId),
    /// It refuted that.
    Refuted(NodeId),
    /// It did not refute it in time.
    Died(NodeId),
    /// It said goodbye.
    Left(NodeId),
    /// Nothing is known of it any more.
    Removed(NodeId),
}

/// Writes events to the log. Operators hear of a node that is gone; the rest is for who debugs.
#[derive(Clone, Debug, Default)]
pub struct Narrator {
    deaths: BTreeMap<NodeId, Instant>,
}

impl Narrator {
    /// A node that stood still reads all the deaths and refutations of that time at once.
    const DEATH_AGAIN: Duration = Duration::from_secs(10);

    /// Something has happened.
    pub fn tell(&mut self, now: Instant, event: Event) {
        self.deaths.retain(|_, told| now.since(*told) < Self::DEATH_AGAIN);
        match event {
            Event::Died(node) if self.deaths.insert(node, now).is_none() => {
                tracing::info!(%node, "a node does not answer");
            }
            Event::Left(node) => tracing::info!(%node, "a node has left in order"),
            Event::Died(_)
            | Event::Confirmed(_)
            | Event::Suspected(_)
            | Event::Refuted(_)
            | Event::Removed(_) => tracing::debug!(?event, "membership"),
        }
    }
}
