//! What waits gets room, and workers get runs: in which order, and how a shard is given away.
//!
//! Vacant shards of running workflows first: their load is missing now. Then ready workflows by
//! rank, each as a whole: all its shards find room or it waits. Those that rank lower wait behind
//! it. Room was kept for a part when it was accepted (`capacity`), so that this happens only where
//! workers were lost since. A part that has the datacenter to itself waits for nothing: what it
//! waited for could only be its own.
//! A workflow ranks no lower than what waits for its end, and the longer it waits the higher it
//! ranks, up to the highest: nobody starves. Equals: the job with the fewest runs first, then who
//! waits longest.
//!
//! An exclusive workflow takes only idle workers; what runs is let finish, and while it is first
//! and finds none, nothing behind it starts. That ends with its `cores_wait`, when it fails; and
//! those behind it go first once they have waited so long that they rank as high.
//!
//! Invariants: priority-order, exclusive-alone, shares-exact (every shard of a split has its share
//! by the plan), route-sane (nothing goes to a silent or draining worker), fence-monotonic.

use std::cmp::Reverse;
use std::time::Duration;

use super::dispatch::{Dispatch, Key};
use super::endings::{Unissued, end_unissued};
use super::leases::Leases;
use super::ledger::{Applied, ManagerLedger};
use super::log::Log;
use super::models::{Intent, ManagerCommand, WorkflowKey};
use super::placement::{Around, Fleet, Isolation};
use super::registry::Registry;
use super::reservations;
use super::stats::Losses;
use crate::config::ManagerConfig;
use crate::ids::{BootId, JobId, LogIndex, NodeId, RunId, ShardId, ShardIx};
use crate::lease::grantor_wait;
use crate::machine::{Cx, Wake};
use crate::plan::{PlanTime, Priority, Slice};
use crate::report::WorkflowStatus;
use crate::stat::Stat;
use crate::time::Instant;
use crate::wire::Prepare;

/// The rank of what goes before everything.
const RANK_MAX: u8 = Priority::Exclusive.rank();
/// Bytes of stored files that a worker gets in a second, at least.
const FETCHED_PER_SECOND: u64 = 4 << 20;
/// A workflow that waits rises by one rank so many times before its wait is over.
const RISES: u32 = 6;

/// The workers, and what is to be given to them.
#[derive(Clone, Debug)]
pub(super) struct Scheduling {
    config: ManagerConfig,
    pub(super) workers: Registry,
    pub(super) dispatch: Dispatch,
}

impl Scheduling {
    /// No worker is known, and nothing waits.
    pub(super) fn new(config: &ManagerConfig) -> Self {
        let silence = grantor_wait(config.lease.ttl, config.lease.drift_ppm);
        let (workers, dispatch) = (Registry::new(silence), Dispatch::default());
        Self { config: config.clone(), workers, dispatch }
    }

    /// What is known for a choice.
    pub(super) fn fleet<'a>(&'a self, ledger: &'a ManagerLedger, around: Around<'a>) -> Fleet<'a> {
        Fleet { ledger, workers: &self.workers, dispatch: &self.dispatch, around }
    }

    /// Gives room to what waits for it.
    pub(super) fn place(&mut self, cx: &mut Cx<'_>, log: &mut Log, around: Around<'_>) {
        let fleet = self.fleet(log.ledger(), around);
        // The first has most.
        let most = self.workers.spare().next().map(|(.., spare)| spare);
        if most.is_none_or(|spare| !spare.fits(1) && fleet.has_company()) {
            return;
        }
        let mut isolation = fleet.isolation();
        fleet.keep_idle(&mut isolation);
        let mut is_claimed = self.fill_vacant(cx, log, around, &mut isolation);
        let order = self.queue(cx.now(), log.ledger(), around.leases);
        let is_exclusive = |key: &WorkflowKey| log.ledger().is_exclusive(*key);
        let claimant = order.iter().map(|(_, key)| *key).find(is_exclusive);
        // The rank of what found no room.
        let mut waits = None;
        for (rank, key) in order {
            if is_claimed || waits.is_some_and(|waits| rank < waits) {
                break;
            }
            if !self.split(cx, log, around, key, &mut isolation) {
                is_claimed = log.ledger().is_exclusive(key);
                waits = waits.or(Some(rank));
            }
        }
        if is_claimed && self.dispatch.claimant != claimant {
            cx.count(Stat::ExclusiveAwaited);
        }
        self.dispatch.claimant = claimant.filter(|_| is_claimed);
    }

    /// Vacant shards of running workflows. Whether an exclusive one found no worker.
    fn fill_vacant(
        &mut self,
        cx: &mut Cx<'_>,
        log: &mut Log,
        around: Around<'_>,
        isolation: &mut Isolation,
    ) -> bool {
        let mut vacant = self.dispatch.vacant.iter().copied().collect::<Vec<_>>();
        vacant.sort_by_key(|shard| Reverse(rank(log.ledger(), WorkflowKey::of(*shard))));
        let mut is_claimed = false;
        // Shards of a workflow are alike: where one finds no room, none does.
        let mut unplaced = None;
        for shard in vacant {
            let key = WorkflowKey::of(shard);
            if unplaced == Some(key) {
                continue;
            }
            let (ledger, fleet) = (log.ledger(), self.fleet(log.ledger(), around));
            // As in `split`; what has started waits for headroom.
            let starts =
                ledger.workflow(key).map(|state| state.status) == Some(WorkflowStatus::Dispatched);
            let cost = if starts && fleet.is_alone(key) { 0 } else { ledger.cost(shard) };
            let is_exclusive = ledger.is_exclusive(key);
            let Some(worker) = fleet.best(shard, cost, isolation) else {
                is_claimed |= is_exclusive;
                unplaced = Some(key);
                continue;
            };
            if self.assign(cx, log, around.leases, shard, worker) {
                self.dispatch.on_filled(shard);
                isolation.occupy(worker, key, is_exclusive);
            }
        }
        is_claimed
    }

    /// What waits to be split, in the order in which it gets room, with its rank.
    fn queue(
        &self,
        now: Instant,
        ledger: &ManagerLedger,
        leases: &Leases,
    ) -> Vec<(u8, WorkflowKey)> {
        let step = (self.config.cores_wait / RISES).max(Duration::from_millis(1));
        let place = |(key, since): (&WorkflowKey, &Instant)| {
            let rises = now.since(*since).as_millis() / step.as_millis().max(1);
            let rises = u8::try_from(rises).unwrap_or(RANK_MAX);
            let rank = rank(ledger, *key).saturating_add(rises).min(RANK_MAX);
            let held = leases.of_job(key.job).count();
            (Reverse(rank), ledger.is_exclusive(*key), held, *since, *key)
        };
        let mut order = self.dispatch.ready.iter().map(place).collect::<Vec<_>>();
        order.sort_unstable();
        order.into_iter().map(|(Reverse(rank), .., key)| (rank, key)).collect()
    }

    /// Splits a ready workflow and gives its shards away. Whether there was room.
    fn split(
        &mut self,
        cx: &mut Cx<'_>,
        log: &mut Log,
        around: Around<'_>,
        key: WorkflowKey,
        isolation: &mut Isolation,
    ) -> bool {
        let Some(part) = log.ledger().of_job(key.job) else { return true };
        let Some(planned) = part.planned(key.workflow) else { return true };
        let Some(share) = part.share(key.workflow) else { return true };
        let fleet = self.fleet(log.ledger(), around);
        let doubted = self.workers.spare().filter(|(node, ..)| around.members.doubts(*node));
        cx.count_many(Stat::WorkerDoubted, u64::try_from(doubted.count()).unwrap_or(u64::MAX));
        let room = fleet.room_for(key, isolation);
        let finds_room = room.free > 0 && planned.part_cost(&share).min(room.size) <= room.free;
        if room.size == 0 || !(finds_room || fleet.is_alone(key)) {
            return false;
        }
        let (shards, is_exclusive) = (planned.shards(&share), log.ledger().is_exclusive(key));
        let command = ManagerCommand::Split { part: part.id, workflow: key.workflow, shards };
        // A group that hands leadership over takes nothing.
        if !log.propose(cx, command) && !log.in_flight().contains(&Intent::Split(key)) {
            return true;
        }
        self.dispatch.on_split(key);
        for ix in 0..shards {
            let shard = key.shard(ShardIx::new(ix));
            let best = self.fleet(log.ledger(), around).best(shard, 0, isolation);
            let Some(worker) = best else { return true };
            isolation.occupy(worker, key, is_exclusive);
            self.assign(cx, log, around.leases, shard, worker);
        }
        true
    }

    /// Whether the assignment went into the log.
    fn assign(
        &mut self,
        cx: &mut Cx<'_>,
        log: &mut Log,
        leases: &Leases,
        shard: ShardId,
        (worker, boot): (NodeId, BootId),
    ) -> bool {
        let ended = log.ledger().shard(shard).and_then(|shard| shard.ended());
        let ceiling = ended.map(|ended| ended.ceiling);
        let first = ceiling.unwrap_or(0).max(due_by_now(cx.now(), log.ledger(), leases, shard));
        reservations::advance(cx, log, leases, WorkflowKey::of(shard));
        let cost = log.ledger().cost(shard);
        let is_in = log.propose(
            cx,
            ManagerCommand::Assign { shard, worker, boot, first, ttl: self.config.lease.ttl },
        );
        if is_in {
            let again = ceiling.is_some();
            cx.count(if again { Stat::ShardReassigned } else { Stat::ShardAssigned });
            self.workers.promise(worker, shard, cost);
        }
        is_in
    }

    /// An assignment is committed: the worker is asked to get ready.
    pub(super) fn on_assigned(
        &mut self,
        cx: &mut Cx<'_>,
        log: &Log,
        leases: &mut Leases,
        assigned: Assigned,
    ) {
        let Assigned { index, shard, worker, outcome } = assigned;
        let ledger = log.ledger();
        let opened = ledger.shard(shard).and_then(|shard| shard.open());
        let part = ledger.of_job(shard.job);
        let planned = part.and_then(|part| part.planned(shard.workflow));
        let (Applied::Changed, Some(run), Some(planned), Some(share)) =
            (outcome, opened, planned, ledger.share(shard))
        else {
            return self.workers.settle(worker, shard);
        };
        leases.open(RunId { shard, fence: log.group().fence(index) }, run, planned, share);
        self.await_ready(cx.now(), ledger, shard);
        if self.dispatch.take_turn(cx.now(), ledger, shard, true) {
            self.send_prepare(cx, log, leases, shard);
        }
    }

    /// A run that was never confirmed has so long to become ready, and longer if its worker may
    /// have to get files.
    pub(super) fn await_ready(&mut self, now: Instant, ledger: &ManagerLedger, shard: ShardId) {
        let plan = ledger.of_job(shard.job).map(|part| &part.plan);
        let files = plan.into_iter().flat_map(|plan| plan.files());
        let bytes = files.fold(0_u64, |sum, file| sum.saturating_add(file.bytes));
        let files = Duration::from_secs(bytes / FETCHED_PER_SECOND);
        let (listed, ready) = (self.config.resend_after, self.config.prepare_timeout);
        self.dispatch.await_ready(now, shard, (listed, ready.saturating_add(files)));
    }

    fn send_prepare(&mut self, cx: &mut Cx<'_>, log: &Log, leases: &Leases, shard: ShardId) {
        self.dispatch.await_listing(shard, cx.now().after(self.config.resend_after));
        if !log.may_speak(cx.now()) {
            return;
        }
        let Some(lease) = leases.lease(shard) else { return };
        let Some(part) = log.ledger().of_job(shard.job) else { return };
        let Some(workflow) = part.planned(shard.workflow) else { return };
        let hosts: Vec<_> = part.plan.hosts().into_iter().map(str::to_owned).collect();
        let secrets: Vec<_> = part.plan.secrets().into_iter().map(str::to_owned).collect();
        let slice = Slice {
            workflow_ix: shard.workflow,
            workflow: workflow.clone(),
            share: lease.share,
            first: lease.ceiling,
            base_url: part.plan.base_url_of(workflow).to_owned(),
            hosts: hosts.try_into().unwrap_or_default(),
            secrets: secrets.try_into().unwrap_or_default(),
            data: part.plan.data_of(shard.workflow),
            given: part.given(workflow),
            seed: part.plan.seed,
            index_header: part.plan.index_header,
            late_max: self.config.late_max,
            vu_base: part.plan.vu_base(shard.workflow),
            http: part.plan.http.clone(),
            max_rps_micro: part.plan.max_rps_micro(shard.workflow, &lease.share),
            max_rps: part.plan.max_rps,
        };
        let prepare = Prepare { boot: lease.boot, run: lease.run, slice: Box::new(slice) };
        log.send(cx, lease.worker, prepare);
    }

    /// A workflow is ready, and waits for room.
    pub(super) fn await_room(&mut self, cx: &mut Cx<'_>, log: &Log, key: WorkflowKey) {
        let until = cx.now().after(self.config.cores_wait);
        let is_splitting = log.in_flight().contains(&Intent::Split(key));
        if is_splitting || !self.dispatch.await_room(cx.now(), key, until) {
            return;
        }
        if self.workers.spare().next().is_none_or(|(.., spare)| !spare.fits(1)) {
            cx.count(Stat::WorkflowQueued);
        }
    }

    /// A shard of a workflow has no worker: how long it may wait for one.
    pub(super) fn on_vacant(
        &mut self,
        now: Instant,
        ledger: &ManagerLedger,
        leases: &Leases,
        shard: ShardId,
    ) {
        let key = WorkflowKey::of(shard);
        let status = ledger.workflow(key).map(|state| state.status);
        let patience = if status == Some(WorkflowStatus::Running) {
            let planned = ledger.executor(key).map(|executor| executor.planned_duration());
            let at = leases.plan_time(key, now).unwrap_or_default();
            PlanTime::at(planned.unwrap_or_default()).since(at)
        } else if leases.of_workflow(key).next().is_none() {
            self.config.cores_wait
        } else {
            self.config.replace_wait
        };
        self.dispatch.on_vacant(shard, now.after(patience));
    }

    /// A deadline of a waiting workflow or shard, or of a run that is getting ready, has passed.
    /// The job that needs something else because of it.
    pub(super) fn on_due(
        &mut self,
        cx: &mut Cx<'_>,
        log: &mut Log,
        leases: &Leases,
        key: Key,
    ) -> Option<JobId> {
        match key {
            Key::Resend(shard) => {
                cx.count(Stat::Resent);
                if self.dispatch.take_turn(cx.now(), log.ledger(), shard, false) {
                    self.send_prepare(cx, log, leases, shard);
                }
                None
            }
            Key::Turn(shard) => {
                self.send_prepare(cx, log, leases, shard);
                None
            }
            Key::Ready(shard) => {
                end_unissued(cx, log, leases, shard, Unissued::Failed("not ready in time"));
                None
            }
            Key::Replace(shard) => self.dispatch.give_up(shard).then_some(shard.job),
            Key::Rest(shard) => Some(shard.job),
            Key::Cores(workflow) => {
                self.fail_unsplit(cx, log, workflow);
                None
            }
        }
    }

    fn fail_unsplit(&mut self, cx: &mut Cx<'_>, log: &mut Log, key: WorkflowKey) {
        self.dispatch.on_split(key);
        let is_claimant = self.dispatch.claimant.take_if(|claimant| *claimant == key).is_some();
        let reason = if is_claimant {
            "no worker became free to run it alone"
        } else {
            "no worker has room for it"
        };
        let Some(part) = log.ledger().of_job(key.job).map(|part| part.id) else { return };
        let command = ManagerCommand::EndWorkflow {
            part,
            workflow: key.workflow,
            status: WorkflowStatus::Failed,
            reason: reason.to_owned(),
            plan_time: PlanTime::ZERO,
            start_skew_ns: 0,
            losses: Losses::new(),
        };
        log.propose(cx, command);
    }

    /// A run's end is proposed: if it was to be given away and stopped at `reached`, the assignment
    /// of its successor follows.
    pub(super) fn inherit(
        &mut self,
        cx: &mut Cx<'_>,
        log: &mut Log,
        shard: ShardId,
        reached: Option<u64>,
    ) {
        let Some((worker, boot)) = self.dispatch.successors.remove(&shard) else { return };
        let state = log.ledger().workflow(WorkflowKey::of(shard));
        let is_wanted = state.is_some_and(|state| state.status == WorkflowStatus::Running)
            && self.workers.is_fit(worker, boot);
        if let Some(first) = reached.filter(|_| is_wanted)
            && log.propose(
                cx,
                ManagerCommand::Assign { shard, worker, boot, first, ttl: self.config.lease.ttl },
            )
        {
            cx.count(Stat::RunHandedOver);
        } else {
            self.workers.settle(worker, shard);
        }
    }

    /// Nobody waits for the shard any more.
    pub(super) fn drop_successor(&mut self, leases: &mut Leases, shard: ShardId) {
        leases.freeze(shard, false);
        if let Some((worker, _)) = self.dispatch.successors.remove(&shard) {
            self.workers.settle(worker, shard);
        }
    }

    /// When the next deadline passes.
    pub(super) fn next_wake(&self) -> Option<Wake> {
        Wake::earliest(self.workers.next_wake(), self.dispatch.next_wake())
    }

    /// Whether nothing of any job is held.
    pub(super) fn is_empty(&self) -> bool {
        self.dispatch.is_empty() && self.workers.promised() == 0
    }
}

/// A committed assignment.
#[derive(Clone, Copy, Debug)]
pub(super) struct Assigned {
    /// Its entry.
    pub(super) index: LogIndex,
    pub(super) shard: ShardId,
    pub(super) worker: NodeId,
    /// Whether it still applied.
    pub(super) outcome: Applied,
}

/// Arrivals of a shard that are due already: nobody catches up.
fn due_by_now(now: Instant, ledger: &ManagerLedger, leases: &Leases, shard: ShardId) -> u64 {
    let key = WorkflowKey::of(shard);
    let due = ledger.executor(key).zip(ledger.share(shard)).zip(leases.plan_time(key, now));
    due.map_or(0, |((executor, share), at)| executor.local_items_due_by(&share, at))
}

fn rank(ledger: &ManagerLedger, key: WorkflowKey) -> u8 {
    ledger.of_job(key.job).map_or(0, |part| part.plan.rank(key.workflow))
}
