//! The runs of a datacenter while this node leads: who holds them, how far they may go, how they
//! get on, and how they end.
//!
//! Inputs: committed entries, last words, wakes. Outputs: commands for the log, verdicts for
//! workers. A run that a committed cancel or failure stops is told `Stop` until its worker says
//! that it ended, or until its last possible confirmation has expired. One that was never confirmed
//! ends at once.
//!
//! Invariants: run-exclusive, cancel-bounded, no-resurrection, counted-once.

use super::credence::{self, Credence};
use super::endings::{Open, Unissued, end_lost, end_unissued};
use super::handlers::worker::{is_later, is_open};
use super::handover::Handover;
use super::health::Health;
use super::leases::{Due, Leases};
use super::ledger::ManagerLedger;
use super::log::Log;
use super::models::{Intent, ManagerCommand, Part, Reported, RunOutcome, WorkflowKey};
use super::placement::Around;
use super::scheduling::Scheduling;
use super::sync::Seen;
use super::verdicts::Verdicts;
use crate::config::ManagerConfig;
use crate::ids::{JobId, NodeId, RunId, ShardId};
use crate::invariant::{Inv, Violation};
use crate::limits::{PARTS_MAX, SHARDS_MAX, WORKERS_MAX};
use crate::machine::{Cx, Wake};
use crate::membership::Membership;
use crate::plan::{PlanTime, shares};
use crate::report::WorkflowStatus;
use crate::stat::Stat;
use crate::wire::{Final, RunEnd, VerdictKind};

/// The runs.
#[derive(Debug)]
pub(super) struct Runs {
    pub(super) scheduling: Scheduling,
    pub(super) leases: Leases,
    pub(super) health: Health,
}

/// A run's last word that is being committed.
#[derive(Clone, Copy, Debug)]
pub(super) struct LastWord {
    pub(super) shard: ShardId,
    /// Plan time at its end, by its worker.
    pub(super) at: Option<PlanTime>,
}

impl Runs {
    /// None, and no worker is known.
    pub(super) fn new(config: &ManagerConfig) -> Self {
        Self {
            scheduling: Scheduling::new(config),
            leases: Leases::new(config.lease, config.late_max),
            health: Health::new(config),
        }
    }

    /// This node leads: plan time of a part's workflows goes on, and every open run that may have
    /// been confirmed counts as confirmed now. Workflows that were started and have no plan time.
    pub(super) fn recover(&mut self, cx: &Cx<'_>, log: &Log, part: &Part) -> Vec<WorkflowKey> {
        let (now, mut unstarted) = (cx.now(), Vec::new());
        for (workflow, state) in part.states() {
            let key = WorkflowKey { job: part.id.job, workflow };
            match state.plan_time {
                Some(_) if state.status.is_terminal() => {}
                Some(plan) => self.leases.recover_clock(now, key, plan),
                None if state.status == WorkflowStatus::Running => unstarted.push(key),
                None => {}
            }
            let planned = part.planned(workflow).zip(part.share(workflow));
            let Some((planned, share)) = planned else { continue };
            let count = u16::try_from(state.shards.len()).unwrap_or(u16::MAX);
            let shares =
                if count == 0 { Vec::new() } else { shares(&planned.executor, &share, count) };
            for ((shard, known), share) in key.numbered(state).zip(shares) {
                let Some(run) = known.open() else { continue };
                let id = RunId { shard, fence: log.group().fence(run.index) };
                self.leases.recover(cx, id, run, (planned, share));
                if !run.may_have_issued() {
                    self.scheduling.await_ready(now, log.ledger(), shard);
                }
            }
        }
        unstarted
    }

    /// What runs, for what is told about it.
    pub(super) fn seen(&self) -> Seen<'_> {
        Seen { leases: &self.leases, given_up: &self.scheduling.dispatch.given_up }
    }

    /// What is known for a choice of workers.
    pub(super) fn around<'a>(&'a self, members: &'a Membership) -> Around<'a> {
        Around { leases: &self.leases, health: &self.health, members }
    }

    /// The same, to change it.
    pub(super) fn handover<'a>(&'a mut self, members: &'a Membership) -> Handover<'a> {
        let Self { scheduling, leases, health } = self;
        Handover { scheduling, leases, health, members }
    }

    /// Gives room to what waits for it.
    pub(super) fn place(&mut self, cx: &mut Cx<'_>, log: &mut Log, members: &Membership) {
        if self.scheduling.dispatch.is_waiting() {
            let Self { scheduling, leases, health } = self;
            scheduling.place(cx, log, Around { leases, health, members });
        }
    }

    /// Time has passed: what is due of leases. Runs that silent workers never began end at once.
    pub(super) fn on_wake(&mut self, cx: &mut Cx<'_>, log: &mut Log) -> Vec<Due> {
        for (worker, boot) in self.scheduling.workers.on_wake(cx) {
            end_lost(cx, log, &self.leases, worker, |of| of == boot);
        }
        self.leases.on_wake(cx.now())
    }

    /// A worker says that a run has ended.
    pub(super) fn on_final(
        &mut self,
        cx: &mut Cx<'_>,
        log: &mut Log,
        from: NodeId,
        mut end: Final,
    ) -> Option<LastWord> {
        let (boot, run) = (end.boot, end.run);
        if is_later(log, run) {
            cx.count(Stat::MessageStale);
            return None;
        }
        let lease = self.leases.lease(run.shard).filter(|lease| lease.run == run);
        if lease.is_some_and(|lease| lease.worker != from || lease.heard.is_distrusted) {
            cx.count(Stat::MessageForeign);
            return None;
        }
        if !is_open(log, (from, boot), run) {
            cx.count(Stat::ReportStale);
            let forget = Verdicts::one((from, boot), run, VerdictKind::Forget);
            forget.send(cx, log, &self.scheduling.workers);
            return None;
        }
        if log.in_flight().contains(&Intent::EndRun(run.shard)) {
            return None;
        }
        let open = Open::of(log.ledger(), &self.leases, run.shard)?;
        match credence::judge(cx.now(), &open, &self.leases, &mut end) {
            Credence::Believed => {}
            Credence::Undecided => return None,
            Credence::Refused(why) => {
                cx.count(Stat::MessageForeign);
                tracing::warn!(worker = %from, ?run, why, "the end of a run is not believed");
                // Nor is it believed to have stopped.
                self.leases.distrust(run.shard);
                end_unissued(cx, log, &self.leases, run.shard, Unissued::Vacated(why));
                return None;
            }
        }
        let state = log.ledger().workflow(WorkflowKey::of(run.shard));
        let wanted = state.is_some_and(|state| state.status != WorkflowStatus::Cancelling);
        let (is_stopped, at) = (end.end == RunEnd::Stopped, end.plan_time);
        let command = open.finished(end, wanted);
        let ManagerCommand::EndRun { ceiling, .. } = command else { return None };
        if !log.propose(cx, command) {
            return None;
        }
        self.scheduling.inherit(cx, log, run.shard, is_stopped.then_some(ceiling));
        Some(LastWord { shard: run.shard, at })
    }

    /// The last confirmation of a shard's open run has expired and its worker is silent about it;
    /// `last`: what it reported.
    pub(super) fn on_lost(
        &self,
        cx: &mut Cx<'_>,
        log: &mut Log,
        shard: ShardId,
        last: Option<&Reported>,
    ) {
        let key = WorkflowKey::of(shard);
        let replicated = log.ledger().workflow(key).and_then(|state| state.plan_time);
        let at = self.leases.plan_time(key, cx.now()).or(replicated).unwrap_or_default();
        let open = Open::of(log.ledger(), &self.leases, shard);
        if let Some(command) = open.map(|open| open.lost(last, at.max(PlanTime::ZERO))) {
            log.propose(cx, command);
        }
    }

    /// A run's end is committed.
    pub(super) fn on_ended(
        &mut self,
        cx: &mut Cx<'_>,
        log: &Log,
        run: RunId,
        outcome: &RunOutcome,
    ) {
        let shard = run.shard;
        let Self { scheduling, leases, health } = self;
        scheduling.dispatch.close_run(shard);
        health.forget(shard);
        scheduling.drop_successor(leases, shard);
        let Some(lease) = leases.close(shard) else { return };
        scheduling.workers.settle(lease.worker, shard);
        match outcome {
            RunOutcome::Completed | RunOutcome::Stopped => {
                cx.count(Stat::RunFinal);
                let worker = (lease.worker, lease.boot);
                let forget = Verdicts::one(worker, run, VerdictKind::Forget);
                forget.send(cx, log, &scheduling.workers);
            }
            RunOutcome::Failed { .. } => {
                scheduling.dispatch.on_failed(shard, lease.worker);
                let failures = log.ledger().shard(shard).map_or(0, |shard| shard.assigns);
                scheduling.dispatch.back_off(cx, shard, failures);
            }
            RunOutcome::Vacated { .. } => scheduling.dispatch.on_failed(shard, lease.worker),
            RunOutcome::Lost => {
                cx.count(Stat::RunLost);
                let worker = lease.worker;
                if lease.is_deaf() {
                    scheduling.dispatch.on_failed(shard, worker);
                }
                if lease.is_deaf() && !lease.heard.is_distrusted {
                    tracing::warn!(%worker, ?run, "a worker beats and hears nothing");
                }
            }
        }
    }

    /// Longer reservations of a running workflow are committed: runs that wait for them are
    /// confirmed without waiting for a heartbeat. Those that may issue load for the first time.
    pub(super) fn on_items_reserved(
        &mut self,
        cx: &mut Cx<'_>,
        log: &Log,
        key: WorkflowKey,
        plan_time: PlanTime,
    ) -> Vec<(ShardId, PlanTime)> {
        let mut began = Vec::new();
        let Some(part) = log.ledger().of_job(key.job) else { return began };
        if part.status(key.workflow) != Some(WorkflowStatus::Running) {
            return began;
        }
        if self.leases.plan_time(key, cx.now()).is_none() {
            self.leases.start_clock(cx.now(), key, plan_time);
        }
        if !log.may_speak(cx.now()) {
            return began;
        }
        let wanting = self.leases.of_workflow(key).filter(|lease| {
            self.leases.is_wanting(lease.run.shard)
                && !Intent::any_ends(log.in_flight(), part.id, lease.run)
        });
        let wanting = wanting.map(|lease| (lease.worker, lease.boot, lease.run));
        let mut verdicts = Verdicts::default();
        for (worker, boot, run) in wanting.collect::<Vec<_>>() {
            let open = log.ledger().shard(run.shard).and_then(|shard| shard.open());
            let kind = open.and_then(|open| self.leases.confirm(cx, run.shard, open, &mut began));
            if let Some(kind) = kind {
                verdicts.add((worker, boot), run, kind);
            }
        }
        verdicts.send(cx, log, &self.scheduling.workers);
        began
    }

    /// Tells the workers of a job's stopped workflows to end their runs.
    pub(super) fn stop(&self, cx: &mut Cx<'_>, log: &mut Log, job: JobId) {
        let (mut stops, mut unissued) = (Verdicts::default(), Vec::new());
        let mut count = 0;
        for lease in self.leases.of_job(job) {
            let state = log.ledger().workflow(WorkflowKey::of(lease.run.shard));
            if state.is_none_or(|state| state.status != WorkflowStatus::Cancelling) {
                continue;
            }
            if lease.was_confirmed() {
                stops.add((lease.worker, lease.boot), lease.run, VerdictKind::Stop);
                count += 1;
            } else {
                unissued.push(lease.run.shard);
            }
        }
        cx.count_many(Stat::RunRevoked, count);
        stops.send(cx, log, &self.scheduling.workers);
        for shard in unissued {
            let why = Unissued::Failed("stopped before it started");
            end_unissued(cx, log, &self.leases, shard, why);
        }
    }

    /// When something is due.
    pub(super) fn next_wake(&self) -> Option<Wake> {
        Wake::earliest(self.scheduling.next_wake(), self.leases.next_wake())
    }

    /// Whether nothing of any job is held.
    pub(super) fn is_empty(&self) -> bool {
        self.leases.is_empty() && self.scheduling.is_empty() && self.health.is_empty()
    }

    /// The bounds.
    pub(super) fn check_bounds(&self, log: &Log) -> Result<(), Violation> {
        let bounds = [
            ("workers", self.scheduling.workers.len(), WORKERS_MAX),
            ("intents in flight", log.in_flight().len(), PARTS_MAX * SHARDS_MAX * 8),
        ];
        match bounds.into_iter().find(|(_, found, max)| found > max) {
            Some((what, found, max)) => {
                Err(Violation::new(Inv::Bounded, format!("{found} {what}, at most {max}")))
            }
            None => Ok(()),
        }
    }

    /// Leases and the ledger's open runs are the same, and nothing is confirmed beyond its
    /// reservation.
    pub(super) fn check(&self, ledger: &ManagerLedger) -> Result<(), Violation> {
        for (shard, run) in ledger.runs() {
            if run.ended.is_none() && self.leases.lease(shard).is_none() {
                let detail = format!("{shard:?} of {} has no lease", run.worker);
                return Err(Violation::new(Inv::RunExclusive, detail));
            }
        }
        for lease in self.leases.iter() {
            let Some(run) = ledger.shard(lease.run.shard).and_then(|shard| shard.open()) else {
                let detail = format!("{:?} is leased and not open", lease.run);
                return Err(Violation::new(Inv::RunExclusive, detail));
            };
            if run.index != lease.run.fence.index || lease.ceiling > run.reserved {
                let detail = format!("{:?} given {} of {run:?}", lease.run, lease.ceiling);
                return Err(Violation::new(Inv::PlanCeiling, detail));
            }
        }
        Ok(())
    }
}
