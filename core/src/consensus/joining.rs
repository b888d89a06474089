//! A disk that wants in: it asks all its peers until it is a voter and the one it replaces is gone.
//!
//! Does not do: let it in (`configuration`).

use super::Body;
use super::command::Command;
use super::state::State;
use crate::machine::{Cx, Wake};
use crate::time::Instant;

/// The operator hears of it when a disk has asked so often, and each time that has doubled.
const ASKED_IN_VAIN: u32 = 16;

/// When the peers are asked.
#[derive(Clone, Debug)]
pub(super) struct Joining {
    ask_at: Instant,
    asked: u32,
}

impl Joining {
    /// Nobody was asked.
    pub(super) fn new() -> Self {
        Self { ask_at: Instant::ZERO, asked: 0 }
    }

    /// Asks all peers, if that is wanted and due.
    pub(super) fn on_wake<C: Command>(&mut self, cx: &mut Cx<'_>, state: &State<C>) {
        let Some(replaces) = state.joining().filter(|_| self.ask_at <= cx.now()) else { return };
        self.ask_at = cx.now().after(state.config().election_min);
        self.asked = self.asked.saturating_add(1);
        if self.asked >= ASKED_IN_VAIN && self.asked.is_power_of_two() && !state.is_voter() {
            tracing::warn!(
                peers = ?state.config().peers,
                "not let into the group yet: a majority must run, and the leader's file must list \
                 this node under `peers`; the leader's log says why it refuses"
            );
        }
        for peer in &state.config().peers {
            state.envelope().call(cx, *peer, Body::<C>::Join { replaces });
        }
    }

    pub(super) fn next_wake<C: Command>(&self, state: &State<C>) -> Option<Wake> {
        state.joining().map(|_| Wake { at: self.ask_at, why: "join" })
    }
}
