//! What waits for a worker, and what a worker was asked to prepare.
//!
//! What goes before what, and where, is `placement`'s; `scheduling` gives it away. `Prepare` is
//! sent again until a heartbeat lists the run; a run that is not ready in time goes to another
//! worker. A shard of a running workflow that has no worker waits for one until its planned time is
//! over: load is missing meanwhile, and goes on as soon as there is room. A workflow that is about
//! to start waits `replace_wait` for such a shard, and then starts without it; it follows. A ready
//! workflow waits `cores_wait` for room.
//!
//! Volatile: derived anew from the ledger.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::ManagerLedger;
use super::models::{Part, WorkflowKey};
use super::uplink::Uplink;
use crate::backoff::{Backoff, Jitter};
use crate::ids::{BootId, NodeId, ShardId};
use crate::machine::{Cx, Wake};
use crate::report::WorkflowStatus;
use crate::rng::Stream;
use crate::time::Instant;
use crate::timers::Timers;

/// A shard that failed waits so long before it is given away again.
const RETRY: Backoff = Backoff::new(Duration::from_millis(50), Jitter::Whole).doubled(5);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Key {
    /// A ready workflow found no room.
    Cores(WorkflowKey),
    /// A shard found no worker for as long as it may wait.
    Replace(ShardId),
    /// Send `Prepare` again.
    Resend(ShardId),
    /// A run is not ready.
    Ready(ShardId),
    /// A shard that failed may be given away again.
    Rest(ShardId),
    /// It is the turn of a `Prepare`.
    Turn(ShardId),
}

/// Workflows and shards that wait, and runs that get ready.
#[derive(Clone, Debug, Default)]
pub(super) struct Dispatch {
    /// Since when.
    pub(super) ready: BTreeMap<WorkflowKey, Instant>,
    pub(super) vacant: BTreeSet<ShardId>,
    /// An exclusive workflow that is first and found no idle worker.
    pub(super) claimant: Option<WorkflowKey>,
    pub(super) given_up: BTreeSet<ShardId>,
    /// Who gets the shard of a run that its worker gives away; room is promised.
    pub(super) successors: BTreeMap<ShardId, (NodeId, BootId)>,
    pub(super) failures: BTreeMap<(ShardId, NodeId), u32>,
    uplink: Uplink,
    timers: Timers<Key>,
}

impl Dispatch {
    /// A workflow waits for room until then. Whether it did not before.
    pub(super) fn await_room(&mut self, now: Instant, key: WorkflowKey, until: Instant) -> bool {
        if self.ready.contains_key(&key) {
            return false;
        }
        self.ready.insert(key, now);
        self.timers.set(Key::Cores(key), until);
        true
    }

    /// The workflow found room.
    pub(super) fn on_split(&mut self, key: WorkflowKey) {
        self.ready.remove(&key);
        self.timers.cancel(&Key::Cores(key));
    }

    /// A shard has no worker, and may wait for one until then.
    pub(super) fn on_vacant(&mut self, shard: ShardId, until: Instant) {
        let rests = self.timers.deadline(&Key::Rest(shard)).is_some();
        if !rests && self.vacant.insert(shard) {
            self.timers.set(Key::Replace(shard), until);
        }
    }

    /// The shard was given to a worker.
    pub(super) fn on_filled(&mut self, shard: ShardId) {
        self.vacant.remove(&shard);
        self.timers.cancel(&Key::Replace(shard));
    }

    /// Nobody will run the rest of the shard. Whether that is news.
    pub(super) fn give_up(&mut self, shard: ShardId) -> bool {
        self.on_filled(shard);
        self.given_up.insert(shard)
    }

    /// The load of a workflow starts: it goes on to look for workers for the shards that it starts
    /// without.
    pub(super) fn on_started(&mut self, key: WorkflowKey) {
        let range = key.shards();
        self.given_up.retain(|shard| !range.contains(shard));
    }

    /// A run that was never confirmed has so long to be listed, and to become ready.
    pub(super) fn await_ready(
        &mut self,
        now: Instant,
        shard: ShardId,
        (listed, ready): (Duration, Duration),
    ) {
        self.await_listing(shard, now.after(listed));
        self.timers.set(Key::Ready(shard), now.after(ready));
    }

    /// Its worker is asked again then, unless a heartbeat lists it before.
    pub(super) fn await_listing(&mut self, shard: ShardId, until: Instant) {
        self.timers.set(Key::Resend(shard), until);
    }

    /// A run's worker is to be asked. Whether that is due now; else the run has
    /// so much longer to become ready, if it `is_first` asked.
    pub(super) fn take_turn(
        &mut self,
        now: Instant,
        ledger: &ManagerLedger,
        shard: ShardId,
        is_first: bool,
    ) -> bool {
        let Some(part) = ledger.of_job(shard.job) else { return false };
        let wait = self.uplink.book(now, WorkflowKey::of(shard), &part.plan);
        if wait.is_zero() {
            return true;
        }
        self.timers.cancel(&Key::Resend(shard));
        self.timers.set(Key::Turn(shard), now.after(wait));
        if let Some(until) = self.timers.deadline(&Key::Ready(shard)).filter(|_| is_first) {
            self.timers.set(Key::Ready(shard), until.after(wait));
        }
        false
    }

    /// A heartbeat lists the shard's run; `ready`: it can be confirmed.
    pub(super) fn on_listed(&mut self, shard: ShardId, ready: bool) {
        self.timers.cancel(&Key::Resend(shard));
        self.timers.cancel(&Key::Turn(shard));
        if ready {
            self.timers.cancel(&Key::Ready(shard));
        }
    }

    /// The shard's run ended.
    pub(super) fn close_run(&mut self, shard: ShardId) {
        self.on_listed(shard, true);
    }

    /// A worker could not run the shard.
    pub(super) fn on_failed(&mut self, shard: ShardId, worker: NodeId) {
        let failures = self.failures.entry((shard, worker)).or_insert(0);
        *failures = failures.saturating_add(1);
    }

    /// A shard failed for so many times: it waits a little before it is given away again.
    pub(super) fn back_off(&mut self, cx: &mut Cx<'_>, shard: ShardId, failures: u32) {
        let wait = RETRY.wait(failures.saturating_sub(1), cx.rng(Stream::Backoff));
        self.timers.set(Key::Rest(shard), cx.now().after(wait));
    }

    /// Closes the workflows of a part that have ended or are being ended.
    pub(super) fn close_ended(&mut self, part: &Part) {
        for (workflow, state) in part.states() {
            if state.status.is_terminal() || state.status == WorkflowStatus::Cancelling {
                self.close_workflow(WorkflowKey { job: part.id.job, workflow });
            }
        }
    }

    /// The workflow ended or is being ended: nothing of it waits any more.
    pub(super) fn close_workflow(&mut self, key: WorkflowKey) {
        self.on_split(key);
        self.uplink.forget(key);
        self.claimant.take_if(|claimant| *claimant == key);
        let range = key.shards();
        let in_range = |shard: &ShardId| range.contains(shard);
        for shard in self.vacant.range(key.shards()) {
            self.timers.cancel(&Key::Replace(*shard));
        }
        let resting = self.timers.iter().filter_map(|(key, _)| match key {
            Key::Rest(shard) if in_range(shard) => Some(*key),
            Key::Rest(_)
            | Key::Cores(_)
            | Key::Replace(_)
            | Key::Resend(_)
            | Key::Ready(_)
            | Key::Turn(_) => None,
        });
        for key in resting.collect::<Vec<_>>() {
            self.timers.cancel(&key);
        }
        self.vacant.retain(|shard| !in_range(shard));
        self.given_up.retain(|shard| !in_range(shard));
        self.failures.retain(|(shard, _), _| !in_range(shard));
    }

    /// Whether something waits for room.
    pub(super) fn is_waiting(&self) -> bool {
        !self.ready.is_empty() || !self.vacant.is_empty()
    }

    /// The next deadline that has passed.
    pub(super) fn pop_due(&mut self, now: Instant) -> Option<Key> {
        self.timers.pop_due(now)
    }

    /// When the next deadline passes.
    pub(super) fn next_wake(&self) -> Option<Wake> {
        self.timers.next().map(|(at, key)| {
            let why = match key {
                Key::Cores(_) => "a workflow waits for room",
                Key::Replace(_) => "a shard waits for a worker",
                Key::Resend(_) => "send prepare again",
                Key::Turn(_) => "send prepare",
                Key::Ready(_) => "a run is not ready",
                Key::Rest(_) => "a shard is tried again",
            };
            Wake { at, why }
        })
    }

    /// Whether nothing of any job is held.
    pub(super) fn is_empty(&self) -> bool {
        !self.is_waiting()
            && self.given_up.is_empty()
            && self.successors.is_empty()
            && self.failures.is_empty()
            && self.uplink.is_empty()
            && self.timers.is_empty()
    }
}
