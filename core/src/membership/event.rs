//! What a membership tells its role.

use crate::ids::NodeId;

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

impl Event {
    /// Operators hear of a node that is gone; the rest is for who debugs.
    pub fn log(self) {
        match self {
            Self::Died(node) => tracing::info!(%node, "a node does not answer"),
            Self::Left(node) => tracing::info!(%node, "a node has left in order"),
            Self::Confirmed(_) | Self::Suspected(_) | Self::Refuted(_) | Self::Removed(_) => {
                tracing::debug!(event = ?self, "membership");
            }
        }
    }
}
