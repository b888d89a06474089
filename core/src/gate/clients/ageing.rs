//! The time by which keys age. A leader commits what has passed on its clock, a little at a time,
//! so a change of leaders loses one step of it at most. Time without a leader does not count.

use std::time::Duration;

use crate::gate::ledger::GateLedger;
use crate::gate::models::{GateCommand, Retention};
use crate::machine::{Cx, Wake};
use crate::replica::Replica;
use crate::time::Instant;

/// Steps of a key's retention: of a day, every five minutes.
const STEPS: u32 = 288;
const STEP_MIN: Duration = Duration::from_secs(1);

/// What a leader has not committed of time.
#[derive(Debug)]
pub(in crate::gate) struct Ageing {
    retention: Retention,
    since: Option<Instant>,
}

impl Ageing {
    pub(super) fn new(retention: Retention) -> Self {
        Self { retention, since: None }
    }

    /// This gate leads, and its ledger may have changed. Without keys nothing is counted, so the
    /// log of a cluster at rest comes to rest.
    pub(super) fn on_ledger(&mut self, now: Instant, ledger: &GateLedger) {
        self.since = (ledger.key_count() > 0).then(|| self.since.unwrap_or(now));
    }

    /// This gate leads no more.
    pub(in crate::gate) fn on_stood_down(&mut self) {
        self.since = None;
    }

    pub(in crate::gate) fn on_wake(&mut self, cx: &mut Cx<'_>, replica: &mut Replica<GateLedger>) {
        let (now, retention) = (cx.now(), self.retention);
        if self.next_wake().is_some_and(|wake| wake.at <= now)
            && let Some(since) = self.since.take()
            && replica.leads()
        {
            replica.propose(cx, GateCommand::Age { by: now.since(since), retention });
        }
    }

    pub(super) fn next_wake(&self) -> Option<Wake> {
        let step = (self.retention.keys / STEPS).max(STEP_MIN);
        self.since.map(|since| Wake { at: since.after(step), why: "keys age" })
    }
}
