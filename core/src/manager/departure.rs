//! A manager that was asked to leave: when it hands leadership over, and when it may go.
//!
//! Where a whole datacenter is stopped, its workers need a quorum for their last words. So a
//! manager stays, and goes on to lead, while a worker that leaves holds runs; and with open runs it
//! stays for a moment in any case, since signals do not arrive together.

use std::time::Duration;

use super::log::Log;
use crate::config::ManagerConfig;
use crate::consensus::Input;
use crate::machine::{Cx, Wake};
use crate::time::Instant;
use crate::wire::Heartbeat;

/// Within so long, workers that were stopped together with this node have said so.
const TOGETHER: Duration = Duration::from_secs(1);

/// How far a manager is with leaving.
#[derive(Debug, Default)]
pub(super) struct Departure {
    is_asked: bool,
    /// Until then it waits for word of workers that leave.
    lingers: Option<Instant>,
    /// Until then a worker that leaves needs it.
    needed: Option<Instant>,
    /// When it may try again to hand over.
    transfer_at: Option<Instant>,
}

impl Departure {
    /// The node is asked to leave.
    pub(super) fn on_drain(&mut self, now: Instant, log: &Log) {
        let is_news = !std::mem::replace(&mut self.is_asked, true);
        if is_news && log.ledger().runs().any(|(_, run)| run.ended.is_none()) {
            self.lingers = Some(now.after(TOGETHER));
        }
    }

    /// A worker beats, whoever leads.
    pub(super) fn on_heartbeat(&mut self, now: Instant, config: &ManagerConfig, beat: &Heartbeat) {
        if beat.draining && !beat.runs.is_empty() {
            self.needed = Some(now.after(config.lease.ttl));
        }
    }

    /// An input was handled. A leader that may go, or `is_useless`, hands over, again and again
    /// until another leads.
    pub(super) fn advance(
        &mut self,
        cx: &mut Cx<'_>,
        config: &ManagerConfig,
        log: &mut Log,
        is_useless: bool,
    ) {
        for until in [&mut self.lingers, &mut self.needed, &mut self.transfer_at] {
            until.take_if(|until| *until <= cx.now());
        }
        let is_due =
            (is_useless || self.is_asked && self.needed.is_none()) && self.transfer_at.is_none();
        if is_due && log.leads() && log.has_peers() {
            self.transfer_at = Some(cx.now().after(config.consensus.election_max * 2));
            log.tell(cx, Input::Transfer);
        }
    }

    pub(super) fn is_asked(&self) -> bool {
        self.is_asked
    }

    /// Whether it was asked to leave, and no worker keeps it.
    pub(super) fn is_free(&self) -> bool {
        self.is_asked && self.lingers.is_none() && self.needed.is_none()
    }

    pub(super) fn next_wake(&self) -> Option<Wake> {
        let at = [self.lingers, self.needed, self.transfer_at].into_iter().flatten().min();
        at.map(|at| Wake { at, why: "leave" })
    }
}
