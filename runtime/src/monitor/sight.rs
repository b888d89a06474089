//! One node at one instant, in a form that can leave its process.

use std::time::{Duration, SystemTime};

use hyperscale_core::stat::Stat;
use hyperscale_core::vitals::{Trouble, Vitals};
use serde::{Deserialize, Serialize};

use crate::driver::Pulse;
use crate::transport::{Cause, Endpoint};

/// All that probes and metrics tell of a node, but its histograms.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Sight {
    pub(crate) vitals: Vitals,
    /// In the order of `Stat::ALL`.
    pub(super) counters: Vec<u64>,
    /// Inputs that wait for it.
    pub(super) queued: usize,
    /// Effects that wait for its disk.
    pub(super) held: usize,
    /// Peers that it has a link to.
    pub(super) reached: usize,
    pub(super) dropped: [u64; 4],
    pub(super) refused: [u64; Cause::ALL.len()],
    /// When its certificate ends, since 1970.
    pub(super) expires: Option<Duration>,
}

impl Sight {
    pub(crate) fn of(me: &Endpoint, pulse: &Pulse) -> Self {
        let (reading, expires) =
            (pulse.reading(), me.identity.as_ref().and_then(|of| of.expires()));
        Self {
            counters: Stat::ALL.iter().map(|stat| reading.counters.count(*stat)).collect(),
            vitals: reading.vitals,
            queued: me.inbox.max_capacity() - me.inbox.capacity(),
            held: reading.held,
            reached: me.peers.reached(),
            dropped: me.peers.dropped(),
            refused: me.peers.refused(),
            expires: expires.and_then(|ends| ends.duration_since(SystemTime::UNIX_EPOCH).ok()),
        }
    }

    /// Of a node that has said nothing yet.
    pub(crate) fn starting() -> Self {
        let vitals = Vitals { trouble: Some(Trouble::Starting), ..Vitals::default() };
        Self { vitals, ..Self::default() }
    }
}
