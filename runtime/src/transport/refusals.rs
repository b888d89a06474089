//! Who was turned away: each is counted, and the log has it once in a while. A stranger may knock
//! as often as it likes.

use std::collections::HashSet;
use std::fmt::Display;
use std::net::IpAddr;
use std::time::{Duration, Instant};

/// The log has one cause of one address once in so long,
const TOLD_FOR: Duration = Duration::from_mins(10);
/// and so many of them.
const TOLD_MAX: usize = 32;

/// Why a connection of a peer was ended.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Cause {
    /// No room.
    Crowded,
    /// No TLS 1.3, or no certificate that is believed.
    Handshake,
    /// No greeting, or one that does not fit.
    Greeting,
    /// It said that it is somebody else, or what its role does not say.
    Forged,
    /// The roster does not have it.
    Unlisted,
    /// What it sent is no message, or was not finished.
    Malformed,
    /// Two processes have its number.
    Twin,
}

#[derive(Debug, Default)]
pub(super) struct Refusals {
    pub(super) counts: [u64; Cause::ALL.len()],
    told: HashSet<(Cause, IpAddr)>,
    since: Option<Instant>,
}

impl Cause {
    /// All of them, in order.
    pub const ALL: [Self; 7] = [
        Self::Crowded,
        Self::Handshake,
        Self::Greeting,
        Self::Forged,
        Self::Unlisted,
        Self::Malformed,
        Self::Twin,
    ];
}

impl Refusals {
    pub(super) fn add(&mut self, cause: Cause, from: IpAddr, why: &dyn Display) {
        self.counts[cause as usize] += 1;
        if self.since.is_none_or(|since| since.elapsed() > TOLD_FOR) {
            (self.since, self.told) = (Some(Instant::now()), HashSet::new());
        }
        if self.told.len() < TOLD_MAX && self.told.insert((cause, from)) {
            tracing::warn!(%from, %why, "a peer is refused");
        }
    }
}
