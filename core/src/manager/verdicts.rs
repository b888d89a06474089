//! Answers to heartbeats: what becomes of the runs that a worker holds.
//!
//! Nothing is said without the leader's lease, and everything that is said rests on the ledger's
//! last entry: what it confirms is committed. A verdict that cannot wait for the next heartbeat is
//! sent as an answer to the newest.
//!
//! Invariant: cancel-bounded.

use std::collections::BTreeMap;
use std::time::Duration;

use super::log::Log;
use super::registry::Registry;
use crate::bounded::BoundedVec;
use crate::ids::{BootId, NodeId, RunId};
use crate::limits::RUNS_PER_WORKER_MAX;
use crate::machine::Cx;
use crate::wire::{Confirm, Verdict, VerdictKind};

/// Verdicts by the life of the worker that each is for.
#[derive(Clone, Debug, Default)]
pub(super) struct Verdicts(BTreeMap<(NodeId, BootId), Vec<Verdict>>);

impl Verdicts {
    /// One alone.
    pub(super) fn one(worker: (NodeId, BootId), run: RunId, kind: VerdictKind) -> Self {
        Self(BTreeMap::from([(worker, vec![Verdict { run, kind }])]))
    }

    /// One more.
    pub(super) fn add(&mut self, worker: (NodeId, BootId), run: RunId, kind: VerdictKind) {
        self.0.entry(worker).or_default().push(Verdict { run, kind });
    }

    /// Sends them to the workers that live.
    pub(super) fn send(self, cx: &mut Cx<'_>, log: &Log, workers: &Registry) {
        for ((worker, boot), verdicts) in self.0 {
            if let Some(seq) = workers.newest_seq(worker, boot) {
                answer(cx, log, worker, (boot, seq, None), verdicts);
            }
        }
    }
}

/// Answers a heartbeat by its life and number.
pub(super) fn answer(
    cx: &mut Cx<'_>,
    log: &Log,
    worker: NodeId,
    (boot, seq, ttl): (BootId, u64, Option<Duration>),
    mut verdicts: Vec<Verdict>,
) {
    if !log.may_speak(cx.now()) {
        return;
    }
    verdicts.truncate(RUNS_PER_WORKER_MAX);
    let Ok(verdicts) = BoundedVec::try_from(verdicts) else { return };
    log.send(cx, worker, Confirm { boot, seq, verdicts, ttl });
}
