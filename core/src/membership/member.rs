//! A member as its node sees it.

use super::message::{Standing, Update};
use crate::time::Instant;

/// A member as its node sees it. What most lookups read lies in one cache line.
#[derive(Clone, Copy, Debug)]
#[repr(C, align(64))]
pub(super) struct Member {
    /// The claim that holds.
    pub(super) claim: Update,
    /// Whether this life sent this node a message of SWIM.
    pub(super) is_reached: bool,
    /// When the node was last heard of directly.
    pub(super) heard: Instant,
    /// When it came to stand where it stands.
    pub(super) since: Instant,
    /// When an unconfirmed one was first asked.
    pub(super) tried: Option<Instant>,
    /// When it was last told what is said of it.
    pub(super) told: Option<Instant>,
    /// Another life than the known one was heard: it has to be told.
    pub(super) is_replaced: bool,
    /// When its last beat was heard, if it beats.
    pub(super) beat: Option<Instant>,
}

impl Member {
    /// Where it stands for this node.
    pub(super) fn standing(&self) -> Standing {
        if self.is_reached { self.claim.standing } else { Standing::Unconfirmed }
    }

    /// Whether it must hear what is said of it.
    pub(super) fn must_be_told(&self) -> bool {
        matches!(self.claim.standing, Standing::Suspect | Standing::Dead) || self.is_replaced
    }
}
