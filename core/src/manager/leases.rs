//! Confirmations: which runs may issue load, up to which item, and when the last one they can have
//! had has expired.
//!
//! Inputs: runs opened and closed by the ledger, what heartbeats list, plan time, the clock.
//! Outputs: `Issue` verdicts, reservations to propose, runs whose leases expired.
//! The grantor counts `lease::grantor_wait(ttl)` from when it sends a confirmation; the holder
//! counts `ttl` from when it sent the heartbeat. After a restart every open run that may have
//! issued counts as confirmed at the moment of leading, up to its reserved ceiling; a heartbeat
//! that lists it is answered at once.
//!
//! Invariants: run-exclusive, first-confirm-alone (a shard has one open run, see the ledger),
//! plan-ceiling and index-once (no ceiling above the reservation). Does not do: deciding whether a
//! run is still wanted.

use std::collections::BTreeMap;
use std::time::Duration;

use super::ceilings::{self, Demand, Nature, Want};
use super::models::{Run, WorkflowKey};
use super::plan_clock::PlanClock;
use crate::config::LeaseConfig;
use crate::ids::{BootId, JobId, NodeId, RunId, ShardId};
use crate::input::Progress;
use crate::invariant::Inv;
use crate::lease::{Grantor, grantor_wait};
use crate::machine::{Cx, Wake};
use crate::plan::{Executor, PlanTime, Share, Workflow};
use crate::stat::Stat;
use crate::time::Instant;
use crate::timers::Timers;
use crate::wire::{RunBeat, RunState, VerdictKind};

/// A running workflow's plan time is replicated so often, and reservations are renewed with it.
/// Whatever was reserved counts as issued when leader and worker die together, so it is little and
/// often.
const ADVANCE_EVERY: Duration = Duration::from_secs(1);

/// An engine has so long to stop a run after its last confirmation expired.
const STOP_WITHIN: Duration = Duration::from_secs(10);

/// A worker that beats and heeds no verdict for so long hears none.
const DEAF_AFTER: Duration = Duration::from_secs(10);

/// An open run.
#[derive(Clone, Debug)]
pub(super) struct Lease {
    /// The run.
    pub(super) run: RunId,
    /// Who holds it.
    pub(super) worker: NodeId,
    /// In which life.
    pub(super) boot: BootId,
    /// The workflow's executor.
    pub(super) executor: Executor,
    /// The shard's share.
    pub(super) share: Share,
    /// What its iterations are like.
    nature: Nature,
    /// The first item it may issue.
    first: u64,
    /// The highest ceiling it was given; its first item before that.
    pub(super) ceiling: u64,
    /// It had a confirmation, or may have had one of an earlier life of this node.
    was_confirmed: bool,
    /// What heartbeats say of it.
    pub(super) heard: Heard,
    /// Whether its ceiling rises.
    growth: Growth,
    /// Opened before plan time was fixed, so that its start counts for the skew.
    is_original: bool,
}

/// What keeps the ceiling of a run where it is.
#[derive(Clone, Copy, Debug, Default)]
struct Growth {
    /// It gets no higher ceiling: its worker leaves.
    is_frozen: bool,
    /// It would get a higher ceiling if more were reserved.
    limited: bool,
    /// Since when it is to begin nothing more.
    closes: Option<Instant>,
}

/// What heartbeats say of a run.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Heard {
    /// The first plan time at which one listed it as running.
    pub(super) from: Option<PlanTime>,
    /// What one to this boot of ours said last.
    listed: Option<Listed>,
    /// Items per second it issued lately.
    rate: u64,
    /// Its worker was stopping it when its last confirmation expired.
    is_doubted: bool,
    /// Since when it is listed as waiting although it is confirmed, and as what then.
    pub(super) unheeding: Option<(Instant, RunBeat)>,
    /// Its worker has said of it what cannot be.
    pub(super) is_distrusted: bool,
}

#[derive(Clone, Copy, Debug)]
struct Listed {
    at: Instant,
    state: RunState,
    progress: Progress,
    has_plan_time: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Key {
    /// The last confirmation of the shard's run expired while its worker still listed it.
    Doubt(ShardId),
    Advance(WorkflowKey),
}

/// What is due.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Due {
    /// The last possible confirmation of this shard's open run has expired and its worker is silent
    /// about it.
    Lost(ShardId),
    /// Plan time of this workflow is to be replicated.
    Advance(WorkflowKey),
}

/// Every open run and every running workflow's clock.
#[derive(Clone, Debug)]
pub(super) struct Leases {
    pub(super) config: LeaseConfig,
    /// An arrival may start so late.
    pub(super) late_max: Duration,
    wait: Duration,
    grants: Grantor,
    runs: BTreeMap<ShardId, Lease>,
    pub(super) clocks: BTreeMap<WorkflowKey, PlanClock>,
    timers: Timers<Key>,
}

impl Leases {
    /// None yet.
    pub(super) fn new(config: LeaseConfig, late_max: Duration) -> Self {
        Self {
            config,
            late_max,
            wait: grantor_wait(config.ttl, config.drift_ppm),
            grants: Grantor::new(config),
            runs: BTreeMap::new(),
            clocks: BTreeMap::new(),
            timers: Timers::new(),
        }
    }

    /// A run was committed in this life: it never had a confirmation.
    pub(super) fn open(&mut self, id: RunId, run: &Run, planned: &Workflow, share: Share) {
        let lease = Lease {
            run: id,
            worker: run.worker,
            boot: run.boot,
            executor: planned.executor.clone(),
            share,
            nature: Nature::of(planned),
            first: run.first,
            ceiling: run.first,
            was_confirmed: false,
            heard: Heard::default(),
            growth: Growth::default(),
            is_original: !self.clocks.contains_key(&WorkflowKey::of(id.shard)),
        };
        self.runs.insert(id.shard, lease);
    }

    /// A run of an earlier life: if it may have issued, it counts as confirmed just now.
    pub(super) fn recover(&mut self, cx: &Cx<'_>, id: RunId, run: &Run, slice: (&Workflow, Share)) {
        self.open(id, run, slice.0, slice.1);
        if let Some(lease) = self.runs.get_mut(&id.shard)
            && run.may_have_issued()
        {
            lease.ceiling = run.reserved;
            lease.heard.from = run.saved.as_ref().and_then(|saved| saved.seen_from);
            lease.was_confirmed = true;
            self.grants.inherit(id, cx.now(), run.ttl);
            self.clocks.entry(WorkflowKey::of(id.shard)).and_modify(|of| of.expect(id.shard.shard));
        }
    }

    /// The shard's run ended.
    pub(super) fn close(&mut self, shard: ShardId) -> Option<Lease> {
        self.timers.cancel(&Key::Doubt(shard));
        self.clocks.entry(WorkflowKey::of(shard)).and_modify(|of| of.on_silent(shard.shard));
        let lease = self.runs.remove(&shard)?;
        self.grants.forget(lease.run);
        Some(lease)
    }

    /// A workflow ended.
    pub(super) fn close_workflow(&mut self, key: WorkflowKey) {
        self.clocks.remove(&key);
        self.timers.cancel(&Key::Advance(key));
    }

    /// Fixes plan time: it is `plan` now.
    pub(super) fn start_clock(&mut self, now: Instant, key: WorkflowKey, plan: PlanTime) {
        self.timers.set(Key::Advance(key), now.after(ADVANCE_EVERY));
        self.clocks.insert(key, PlanClock::new(now, plan));
    }

    /// Takes over plan time from an earlier life.
    pub(super) fn recover_clock(&mut self, now: Instant, key: WorkflowKey, plan: PlanTime) {
        self.start_clock(now, key, plan);
        self.clocks.insert(key, PlanClock::recovered(now, plan));
    }

    /// Plan time of a workflow; `None` before its start and after its end.
    pub(super) fn plan_time(&self, key: WorkflowKey, now: Instant) -> Option<PlanTime> {
        self.clocks.get(&key).map(|clock| clock.read(now))
    }

    /// How far apart the shards of a workflow started, as far as their heartbeats showed.
    pub(super) fn start_skew_ns(&self, key: WorkflowKey) -> u64 {
        let behind = self.clocks.get(&key).and_then(|clock| clock.behind);
        behind.map_or(0, |(least, most)| most.abs_diff(least))
    }

    /// The open run of a shard.
    pub(super) fn lease(&self, shard: ShardId) -> Option<&Lease> {
        self.runs.get(&shard)
    }

    /// Every open run.
    pub(super) fn iter(&self) -> impl Iterator<Item = &Lease> {
        self.runs.values()
    }

    /// Whether a run may hold a confirmation.
    pub(super) fn is_live(&self, run: RunId, now: Instant) -> bool {
        !self.grants.expired(run, now)
    }

    /// The open runs of a workflow.
    pub(super) fn of_workflow(&self, key: WorkflowKey) -> impl Iterator<Item = &Lease> {
        self.runs.range(key.shards()).map(|(_, lease)| lease)
    }

    /// The open runs of a job.
    pub(super) fn of_job(&self, job: JobId) -> impl Iterator<Item = &Lease> {
        let keys = WorkflowKey::of_job(job);
        let shards = *keys.start().shards().start()..=*keys.end().shards().end();
        self.runs.range(shards).map(|(_, lease)| lease)
    }

    /// A heartbeat of the run's worker that arrived at `at`, the newest, lists it.
    pub(super) fn on_listed(&mut self, now: Instant, at: Instant, beat: &RunBeat) {
        let Some(lease) = self.runs.get_mut(&beat.run.shard) else { return };
        let before = lease.heard.listed;
        if let Some(before) = before {
            let items = beat.progress.next.saturating_sub(before.progress.next);
            lease.heard.rate = ceilings::rate_between(lease.heard.rate, items, at.since(before.at));
        }
        if beat.state == RunState::Running {
            lease.heard.from = lease.heard.from.or(beat.plan_time);
        }
        let waits =
            lease.was_confirmed && matches!(beat.state, RunState::Prepared | RunState::Parked);
        lease.heard.unheeding = waits.then(|| lease.heard.unheeding.unwrap_or((at, *beat)));
        let is_first = beat.plan_time.is_some() && before.is_none_or(|last| !last.has_plan_time);
        lease.heard.listed = Some(Listed {
            at,
            state: beat.state,
            progress: beat.progress,
            has_plan_time: beat.plan_time.is_some(),
        });
        let is_original = lease.is_original;
        let clock = self.clocks.get_mut(&WorkflowKey::of(beat.run.shard));
        if let Some(clock) = clock.filter(|_| is_first || before.is_none()) {
            clock.on_first_listed((now, at), beat, is_original);
        }
    }

    /// Confirms a run as far as `reserved` allows; `None` when nothing was ever reserved for it. It
    /// is among those that `began` if it is the first time.
    pub(super) fn confirm(
        &mut self,
        cx: &mut Cx<'_>,
        shard: ShardId,
        run: &Run,
        began: &mut Vec<(ShardId, PlanTime)>,
    ) -> Option<VerdictKind> {
        let plan_time = self.plan_time(WorkflowKey::of(shard), cx.now())?;
        let want = self.want(shard, plan_time)?;
        let lease = self.runs.get_mut(&shard)?;
        lease.growth.limited = want.ceiling > run.reserved || !run.may_have_issued();
        if !run.may_have_issued() {
            cx.count(Stat::ConfirmHeld);
            return None;
        }
        lease.ceiling = lease.ceiling.max(want.ceiling.min(run.reserved));
        crate::ensure!(
            cx,
            lease.ceiling <= run.reserved,
            Inv::PlanCeiling,
            "{:?} given {} of {}",
            lease.run,
            lease.ceiling,
            run.reserved
        );
        if !std::mem::replace(&mut lease.was_confirmed, true) {
            began.push((shard, plan_time));
        }
        self.grants.grant(lease.run, cx.now());
        cx.count(Stat::RunConfirmed);
        let ttl = self.config.ttl.min(run.ttl);
        let (ceiling, vus) = (lease.ceiling, lease.executor.told_vus());
        let closes = lease.growth.closes.is_some();
        Some(VerdictKind::Issue { ttl, ceiling, plan_time, vus, closes })
    }

    /// Users want so many VUs of a workflow.
    pub(super) fn tell_vus(&mut self, key: WorkflowKey, vus: u32) {
        for (_, lease) in self.runs.range_mut(key.shards()) {
            lease.executor.tell_vus(vus);
        }
    }

    /// The shard's run gets no higher ceiling from here on, or does again.
    pub(super) fn freeze(&mut self, shard: ShardId, is_frozen: bool) {
        if let Some(lease) = self.runs.get_mut(&shard) {
            lease.growth.is_frozen = is_frozen;
        }
    }

    /// The shard's run is confirmed no more, and is lost once its lease is over.
    pub(super) fn distrust(&mut self, shard: ShardId) {
        self.runs.entry(shard).and_modify(|lease| lease.heard.is_distrusted = true);
    }

    /// The shard's run begins nothing more from its next confirmation on. Whether what it has open
    /// may go on: for so long at most.
    pub(super) fn close_down(&mut self, now: Instant, shard: ShardId, most: Duration) -> bool {
        self.runs
            .get_mut(&shard)
            .is_some_and(|lease| now.since(*lease.growth.closes.get_or_insert(now)) < most)
    }

    /// Whether a run needs a longer reservation than it has.
    pub(super) fn is_short(&self, shard: ShardId, run: &Run, now: Instant) -> bool {
        let plan_time = self.plan_time(WorkflowKey::of(shard), now);
        let want = plan_time.and_then(|at| self.want(shard, at));
        want.is_some_and(|want| run.reserved < want.low || !run.may_have_issued())
    }

    /// What to reserve for a run at a plan time. Always more than its first item, so that a
    /// reservation shows in the ledger that the run may have been confirmed.
    pub(super) fn reserve(&self, shard: ShardId, run: &Run, at: PlanTime) -> Option<u64> {
        Some(self.want(shard, at)?.reserve.max(run.reserved).max(run.first.saturating_add(1)))
    }

    /// Whether a ready run would get more from a confirmation than it has.
    pub(super) fn is_wanting(&self, shard: ShardId) -> bool {
        self.runs.get(&shard).is_some_and(|lease| {
            lease.may_be_confirmed() && (lease.growth.limited || !lease.was_confirmed)
        })
    }

    fn want(&self, shard: ShardId, plan_time: PlanTime) -> Option<Want> {
        let lease = self.runs.get(&shard)?;
        let listed = lease.heard.listed.map_or(0, |listed| listed.progress.next);
        let demand = Demand {
            executor: &lease.executor,
            share: &lease.share,
            plan_time,
            next: listed.max(lease.first),
            rate: lease.heard.rate,
            nature: lease.nature,
        };
        let want = ceilings::want(demand, &self.config);
        let frozen = Want { ceiling: lease.ceiling, low: 0, reserve: 0 };
        Some(if lease.growth.is_frozen { frozen } else { want })
    }

    /// Takes what is due. A worker that still lists a run has not lost it.
    pub(super) fn on_wake(&mut self, now: Instant) -> Vec<Due> {
        let mut due = Vec::new();
        while let Some(key) = self.timers.pop_due(now) {
            match key {
                Key::Advance(workflow) => {
                    self.timers.set(key, now.after(ADVANCE_EVERY));
                    due.push(Due::Advance(workflow));
                }
                Key::Doubt(shard) => due.extend(self.doubt(now, shard)),
            }
        }
        while let Some((end, run)) = self.grants.next()
            && end <= now
        {
            self.grants.forget(run);
            due.extend(self.doubt(now, run.shard));
        }
        due
    }

    /// A run holds no confirmation: it is lost, unless its worker was heard of it lately or it is
    /// confirmed again.
    fn doubt(&mut self, now: Instant, shard: ShardId) -> Option<Due> {
        let lease = self.runs.get(&shard)?;
        if self.grants.expires(lease.run).is_some() {
            return None;
        }
        // It may not issue any more, whether or not its engine ever says that it stopped.
        let is_stopping =
            lease.heard.listed.is_some_and(|listed| listed.state == RunState::Stopping);
        if is_stopping && lease.heard.is_doubted || lease.is_deaf() {
            return Some(Due::Lost(shard));
        }
        let silent_from = lease.heard.listed.map(|listed| listed.at.after(self.wait));
        if let Some(lease) = self.runs.get_mut(&shard).filter(|_| is_stopping) {
            lease.heard.is_doubted = true;
            self.timers.set(Key::Doubt(shard), now.after(STOP_WITHIN));
            return None;
        }
        match silent_from.filter(|end| *end > now) {
            Some(end) => {
                self.timers.set(Key::Doubt(shard), end);
                None
            }
            None => Some(Due::Lost(shard)),
        }
    }

    /// When the next of these is due.
    pub(super) fn next_wake(&self) -> Option<Wake> {
        let timer = self.timers.next().map(|(at, key)| {
            let why = match key {
                Key::Doubt(_) => "a worker is silent about its run",
                Key::Advance(_) => "replicate plan time",
            };
            Wake { at, why }
        });
        let expiry = self.grants.next().map(|(at, _)| Wake { at, why: "a confirmation expires" });
        Wake::earliest(timer, expiry)
    }

    /// Whether nothing of any job is held.
    pub(super) fn is_empty(&self) -> bool {
        self.runs.is_empty()
            && self.clocks.is_empty()
            && self.timers.is_empty()
            && self.grants.is_empty()
    }
}

impl Lease {
    /// Whether its worker said that it is ready and has not ended, and listens.
    pub(super) fn may_be_confirmed(&self) -> bool {
        self.heard.listed.is_some_and(|listed| match listed.state {
            RunState::Prepared | RunState::Running | RunState::Parked => !self.is_deaf(),
            RunState::Preparing | RunState::Stopping | RunState::Ended | RunState::Refused => false,
        })
    }

    /// Whether its worker does not hear or is not believed: the run is lost when its lease ends.
    pub(super) fn is_deaf(&self) -> bool {
        let waited = self.heard.listed.zip(self.heard.unheeding);
        self.heard.is_distrusted
            || waited.is_some_and(|(listed, (since, _))| listed.at.since(since) > DEAF_AFTER)
    }

    /// VUs at a plan time; in an open loop those that an arrival keeps busy, by the newest
    /// heartbeat.
    pub(super) fn vus(&self, at: PlanTime) -> u32 {
        if !self.executor.is_open_loop() {
            return self.executor.vus_at(&self.share, at);
        }
        let busy = self.heard.listed.map(|Listed { progress, .. }| progress);
        let busy = busy.map_or(0, |of| of.started.saturating_sub(of.ended));
        u32::try_from(busy).unwrap_or(u32::MAX)
    }

    /// The next item of a run that its worker said is running, and when it said so.
    pub(super) fn running_next(&self) -> Option<(u64, Instant)> {
        let listed = self.heard.listed.filter(|listed| listed.state == RunState::Running)?;
        Some((listed.progress.next, listed.at))
    }

    /// Whether every VU did all the rounds that it was given.
    pub(super) fn has_done_all(&self, progress: &Progress) -> bool {
        let rounds = self.ceiling.saturating_sub(self.first);
        let all = rounds.saturating_mul(u64::from(self.share.vus));
        progress.started >= all && progress.ended >= progress.started
    }

    /// Whether it may ever have been confirmed.
    pub(super) fn was_confirmed(&self) -> bool {
        self.was_confirmed
    }
}
