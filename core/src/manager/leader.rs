//! What a manager does while it leads: its duties, each a machine of its own, and who hears what.
//!
//! Everything here is volatile: built anew by each leader, and gone when it stands down. Before an
//! entry of its own term is committed a leader confirms, answers and decides nothing. At that
//! instant it counts every open run that may have been confirmed as confirmed just now, up to its
//! reservation, and goes on. An earlier leader confirmed nothing after its lease, which ended
//! before this one was elected, and nothing beyond the reservations, which are in this one's log:
//! so what arrives of it late grants nothing that is not counted, and a confirmation needs to name
//! no term. Nor does it need one to be refused: it is for a run by its fence, and for a heartbeat
//! by its boot and number, from whose send the holder counts.
//!
//! Does not do: deciding. What a part needs next is `progress`'s.

use super::accepting::Accepting;
use super::capacity::{capacity, is_full_for};
use super::deadlines::Deadlines;
use super::handlers::gate::{self, Offered, Then};
use super::handlers::rivals;
use super::handlers::worker::{self, Beat};
use super::leases::Due;
use super::ledger::Applied;
use super::log::Log;
use super::models::{Intent, ManagerCommand, Part, WorkflowKey};
use super::progress::{Decision, View, decide};
use super::runs::Runs;
use super::scheduling::Assigned;
use super::sync::PartReporter;
use super::verdicts::answer;
use super::{credence, reservations, saving};
use crate::config::ManagerConfig;
use crate::ids::{Fence, JobId, LogIndex, NodeId, PartId, ShardId, WorkflowIx};
use crate::invariant::{Inv, Violation};
use crate::machine::{Cx, Wake};
use crate::membership::Membership;
use crate::plan::PlanTime;
use crate::stat::Stat;
use crate::wire::{NotOwner, PartPhase, Probe, Report, ToManager};

/// The duties of a leader.
#[derive(Debug)]
pub(super) struct Leader {
    config: ManagerConfig,
    pub(super) runs: Runs,
    sync: PartReporter,
    deadlines: Deadlines,
    accepting: Accepting,
}

impl Leader {
    /// Nothing is known yet.
    pub(super) fn new(config: &ManagerConfig) -> Self {
        Self {
            config: config.clone(),
            runs: Runs::new(config),
            sync: PartReporter::new(config),
            deadlines: Deadlines::new(config),
            accepting: Accepting::default(),
        }
    }

    /// This node leads: every open run counts as confirmed now, plan time goes on, and gates are
    /// told.
    pub(super) fn on_led(&mut self, cx: &mut Cx<'_>, log: &mut Log) {
        let mut unstarted = Vec::new();
        for part in log.ledger().parts() {
            self.deadlines.recover(cx.now(), part);
            unstarted.extend(self.runs.recover(cx, log, part));
        }
        for key in unstarted {
            self.schedule_start(cx, log, key);
        }
        for job in log.ledger().parts().map(|part| part.id.job).collect::<Vec<_>>() {
            self.watch(cx, log, job);
            self.runs.stop(cx, log, job);
            self.report(cx, log, job);
            self.drive(cx, log, job);
        }
    }

    /// Time has passed.
    pub(super) fn on_wake(&mut self, cx: &mut Cx<'_>, log: &mut Log) {
        for due in self.runs.on_wake(cx, log) {
            match due {
                Due::Lost(shard) => {
                    self.runs.on_lost(cx, log, shard, self.sync.reported(shard));
                }
                Due::Advance(key) => {
                    let Runs { scheduling, leases, health } = &mut self.runs;
                    reservations::advance(cx, log, leases, key);
                    health.review(cx, log, leases, &scheduling.workers, key);
                }
            }
        }
        while let Some(key) = self.runs.scheduling.dispatch.pop_due(cx.now()) {
            let Runs { scheduling, leases, .. } = &mut self.runs;
            if let Some(job) = scheduling.on_due(cx, log, leases, key) {
                self.drive(cx, log, job);
            }
        }
        while let Some(job) = self.sync.pop_due(cx.now()) {
            self.report(cx, log, job);
        }
        self.deadlines.on_wake(cx, log);
        while let Some(job) = self.deadlines.on_time(cx, log) {
            self.drive(cx, log, job);
        }
    }

    /// A message that only a leader takes. `is_draining`: no new part is taken.
    pub(super) fn on_message(
        &mut self,
        cx: &mut Cx<'_>,
        log: &mut Log,
        seat: Seat<'_>,
        from: NodeId,
        msg: ToManager,
    ) {
        if let Some(then) = rivals::on_message(cx, log, &self.sync, &msg) {
            return self.perform(cx, log, seat, from, then);
        }
        let (ledger, sync) = (log.ledger(), &mut self.sync);
        let then = match msg {
            ToManager::Heartbeat(beat) => {
                let beat = Beat { from, at: cx.now(), beat: &beat };
                return self.on_heartbeat(cx, log, seat.members, beat);
            }
            ToManager::Report(report) => return self.on_report(cx, log, from, report),
            ToManager::Final(end) => {
                if let Some(last) = self.runs.on_final(cx, log, from, end) {
                    self.sync.on_last_word(last.shard, last.at);
                }
                return;
            }
            ToManager::Probe(probe) => return self.on_probe(cx, log, seat, from, probe),
            ToManager::Defer(said) => return sync.on_defer(cx, said),
            ToManager::Offer(offer) => {
                let (home, is_draining) = (self.config.datacenter.as_str(), seat.is_draining);
                gate::on_offer(cx, log, sync, Offered { from, offer, home, is_draining })
            }
            ToManager::Begin(begin) => {
                let then = gate::on_begin(cx, log, sync, from, &begin);
                if let Then::Propose(ManagerCommand::Begin { part, .. }) = then {
                    self.deadlines.start(part.job, cx.now().after(begin.start_in));
                }
                then
            }
            ToManager::CancelPart(cancel) => gate::on_cancel(cx, log, sync, from, &cancel),
            ToManager::Withdraw(withdrawn) => gate::on_withdrawn(cx, ledger, &withdrawn),
            ToManager::Schedule(said) => {
                let elapsed = self.deadlines.elapsed(said.part.job, cx.now());
                gate::on_schedule(cx, ledger, sync, from, (said, elapsed))
            }
            ToManager::Scale(said) => gate::on_scale(cx, ledger, sync, from, &said),
            ToManager::PartAck(ack) => gate::on_part_ack(cx, ledger, &ack),
            ToManager::Claim(claim) => gate::on_claim(cx, ledger, claim.part, from, claim.fence),
            ToManager::NotOwner(NotOwner { part, owner: Some(owner), fence }) => {
                let then = gate::on_claim(cx, ledger, part, owner, fence);
                return self.perform(cx, log, seat, owner, then);
            }
            ToManager::NotOwner(_) => return cx.count(Stat::MessageStale),
        };
        self.perform(cx, log, seat, from, then);
    }

    fn perform(
        &mut self,
        cx: &mut Cx<'_>,
        log: &mut Log,
        seat: Seat<'_>,
        gate: NodeId,
        then: Then,
    ) {
        match then {
            Then::Nothing => {}
            Then::Report(job) => self.report(cx, log, job),
            Then::Answer { part, fence, phase } => {
                self.sync.answer(cx, log, gate, (part, fence), phase);
            }
            Then::Propose(command) => {
                self.deadlines.propose(cx, log, command);
            }
            Then::Accept { part, gate, fence, plan } => {
                let around = self.runs.around(seat.members);
                let fleet = self.runs.scheduling.fleet(log.ledger(), around);
                if is_full_for(log, &fleet, part, &plan, self.accepting.beside(log, part.job)) {
                    cx.count(Stat::PartTurnedBack);
                    self.sync.answer(cx, log, gate, (part, fence), PartPhase::Full);
                } else {
                    self.accepting.add(&fleet, part, &plan);
                    log.propose(cx, ManagerCommand::Accept { part, gate, fence, plan });
                }
            }
        }
    }

    fn on_probe(&mut self, cx: &mut Cx<'_>, log: &Log, seat: Seat<'_>, from: NodeId, probe: Probe) {
        self.deadlines.on_probe(cx.now(), from);
        // One that cannot write could accept nothing: to gates its datacenter is away.
        if log.may_speak(cx.now()) && !log.group().is_stalled() {
            let around = self.runs.around(seat.members);
            let fleet = self.runs.scheduling.fleet(log.ledger(), around);
            let mut capacity = capacity(cx.now(), log, &fleet, probe);
            capacity.draining = seat.is_draining;
            cx.out.send_volatile(from, capacity);
        }
    }

    /// A worker beats.
    pub(super) fn on_heartbeat(
        &mut self,
        cx: &mut Cx<'_>,
        log: &mut Log,
        members: &Membership,
        heard: Beat<'_>,
    ) {
        let (from, beat) = (heard.from, heard.beat);
        let hearing = worker::on_heartbeat(cx, log, &mut self.runs.handover(members), heard);
        let Some(hearing) = hearing else { return };
        self.on_began(hearing.began);
        if !beat.runs.is_empty() {
            self.sync.tell_pressure(cx, log, from, beat.boot);
        }
        if hearing.is_answered {
            answer(
                cx,
                log,
                from,
                (beat.boot, beat.seq, Some(self.config.lease.ttl)),
                hearing.verdicts,
            );
        }
        for key in hearing.short {
            reservations::advance(cx, log, &self.runs.leases, key);
        }
        for job in hearing.ready {
            self.drive(cx, log, job);
        }
    }

    fn on_report(&mut self, cx: &mut Cx<'_>, log: &mut Log, from: NodeId, mut report: Report) {
        // What is about to be committed of a run stays as it was proposed.
        let is_ending = log.in_flight().contains(&Intent::EndRun(report.run.shard));
        if is_ending || !worker::is_open(log, (from, report.boot), report.run) {
            return cx.count(Stat::ReportStale);
        }
        if !credence::takes_report(cx.now(), log.ledger(), &self.runs.leases, &mut report) {
            return cx.count(Stat::MessageForeign);
        }
        let (run, key) = (report.run, WorkflowKey::of(report.run.shard));
        self.sync.pressure.on_report(cx);
        self.sync.cut(cx, log, self.runs.seen(), key);
        self.sync.on_report(cx, report);
        self.sync.cut(cx, log, self.runs.seen(), key);
        if let Some(reported) = self.sync.reported(run.shard) {
            saving::on_reported(cx, log, &self.runs.leases, (run, reported), self.sync.reporting());
        }
    }

    /// Runs may issue load for the first time.
    fn on_began(&mut self, began: Vec<(ShardId, PlanTime)>) {
        began.into_iter().for_each(|(shard, at)| self.sync.cuts.on_run_began(shard, at));
    }

    /// A command is committed and applied.
    pub(super) fn on_applied(
        &mut self,
        cx: &mut Cx<'_>,
        log: &mut Log,
        index: LogIndex,
        command: &ManagerCommand,
        outcome: Applied,
    ) {
        let (job, has_changed) = (command.job(), outcome == Applied::Changed);
        let key = |workflow: &WorkflowIx| WorkflowKey { job, workflow: *workflow };
        match command {
            ManagerCommand::Accept { part, gate, fence, .. }
            | ManagerCommand::Begin { part, gate, fence } => {
                self.on_part_asked(cx, log, (*gate, *part, *fence), command);
            }
            ManagerCommand::Cancel { part, gate, fence, .. } => {
                self.on_part_asked(cx, log, (*gate, *part, *fence), command);
                return self.stop(cx, log, job);
            }
            ManagerCommand::Fail { .. } => {
                self.watch(cx, log, job);
                return self.stop(cx, log, job);
            }
            ManagerCommand::Split { .. } => self.sync.on_changed(cx.now(), job),
            ManagerCommand::Started { workflow, .. } => {
                self.runs.scheduling.dispatch.on_started(key(workflow));
                self.sync.on_changed(cx.now(), job);
            }
            ManagerCommand::Assign { shard, worker, .. } => {
                let assigned = Assigned { index, shard: *shard, worker: *worker, outcome };
                let Runs { scheduling, leases, .. } = &mut self.runs;
                scheduling.on_assigned(cx, log, leases, assigned);
                if has_changed {
                    return;
                }
            }
            ManagerCommand::ItemsReserved { workflow, plan_time, .. } => {
                let began = self.runs.on_items_reserved(cx, log, key(workflow), *plan_time);
                return self.on_began(began);
            }
            ManagerCommand::EndRun { run, outcome, until, totals, .. } if has_changed => {
                let lived = self.runs.leases.plan_time(WorkflowKey::of(run.shard), cx.now());
                let until = lived.unwrap_or(PlanTime::ZERO).max(*until);
                self.sync.end_run((run.shard, outcome), until, totals);
                self.runs.on_ended(cx, log, *run, outcome);
            }
            ManagerCommand::EndWorkflow { workflow, .. } if has_changed => {
                self.on_workflow_ended(cx, log, key(workflow));
            }
            ManagerCommand::EndRun { .. } | ManagerCommand::EndWorkflow { .. } => {}
            ManagerCommand::Schedule { .. } => {
                if let Some(part) = log.ledger().of_job(job) {
                    self.deadlines.on_workflow_changed(cx.now(), part);
                }
                self.report(cx, log, job);
            }
            ManagerCommand::Scale { .. } if has_changed => return self.on_scaled(cx, log, job),
            ManagerCommand::Claim { .. } => return self.report(cx, log, job),
            ManagerCommand::Scale { .. } | ManagerCommand::Ran { .. } => return,
            ManagerCommand::Save { .. } => return,
            ManagerCommand::Close { .. } | ManagerCommand::Expire { .. } => {
                return self.forget(log, job);
            }
        }
        self.drive(cx, log, job);
    }

    /// What a gate asked for is committed: it hears how its part stands, or why there is none.
    fn on_part_asked(
        &mut self,
        cx: &mut Cx<'_>,
        log: &Log,
        (gate, part, fence): (NodeId, PartId, Fence),
        wish: &ManagerCommand,
    ) {
        if log.ledger().part(part).is_some() {
            self.watch(cx, log, part.job);
            self.report(cx, log, part.job);
        } else if let Then::Answer { part, fence, phase } =
            gate::missing(cx, log.ledger(), (part, fence), wish)
        {
            self.sync.answer(cx, log, gate, (part, fence), phase);
        }
    }

    /// A part may be gone from the ledger.
    fn forget(&mut self, log: &Log, job: JobId) {
        if log.ledger().of_job(job).is_none() {
            self.sync.close(job);
            self.deadlines.forget(job);
        }
    }

    fn on_workflow_ended(&mut self, cx: &mut Cx<'_>, log: &Log, key: WorkflowKey) {
        cx.count(Stat::WorkflowEnded);
        self.runs.leases.close_workflow(key);
        self.runs.scheduling.dispatch.close_workflow(key);
        self.sync.cuts.close(key);
        let part = log.ledger().of_job(key.job);
        if let Some(part) = part {
            self.deadlines.on_workflow_changed(cx.now(), part);
        }
        match part.is_some_and(Part::is_ended) {
            true => self.report(cx, log, key.job),
            false => self.sync.on_changed(cx.now(), key.job),
        }
    }

    /// Users want other numbers of VUs: workers hear it in the answers to their next heartbeats. To
    /// confirm a run unasked would keep its shard from others for as long again, were its worker
    /// dead.
    fn on_scaled(&mut self, cx: &mut Cx<'_>, log: &Log, job: JobId) {
        let Some(part) = log.ledger().of_job(job) else { return };
        cx.count(Stat::WorkflowScaled);
        for (ix, planned) in (0u16..).map(WorkflowIx::new).zip(part.plan.workflows.iter()) {
            if let Some(vus) = planned.executor.told_vus() {
                self.runs.leases.tell_vus(WorkflowKey { job, workflow: ix }, vus);
            }
        }
        self.report(cx, log, job);
    }

    /// A cancel or a failure is committed: nothing of what it ends waits any more, and its runs
    /// end.
    fn stop(&mut self, cx: &mut Cx<'_>, log: &mut Log, job: JobId) {
        if let Some(part) = log.ledger().of_job(job) {
            self.runs.scheduling.dispatch.close_ended(part);
        }
        self.runs.stop(cx, log, job);
        self.drive(cx, log, job);
    }

    /// Carries out what a job's part needs next.
    fn drive(&mut self, cx: &mut Cx<'_>, log: &mut Log, job: JobId) {
        let Some(part) = log.ledger().of_job(job) else { return };
        let view = View {
            now: cx.now(),
            in_flight: log.in_flight(),
            leases: &self.runs.leases,
            given_up: &self.runs.scheduling.dispatch.given_up,
            cuts: &self.sync.cuts,
            assigns_max: self.config.assigns_max,
            elapsed: self.deadlines.elapsed(job, cx.now()),
        };
        for decision in decide(part, view) {
            let Runs { scheduling, leases, .. } = &mut self.runs;
            match decision {
                Decision::Ready(key) => scheduling.await_room(cx, log, key),
                Decision::Vacant(shard) => {
                    scheduling.on_vacant(cx.now(), log.ledger(), leases, shard);
                }
                Decision::GiveUp(shard) => {
                    if scheduling.dispatch.give_up(shard) {
                        self.drive(cx, log, shard.job);
                    }
                }
                Decision::Exhausted => cx.count(Stat::RetryExhausted),
                Decision::Start(key) => self.start(cx, log, key),
                Decision::Propose(command) => {
                    self.deadlines.propose(cx, log, command);
                }
            }
        }
    }

    /// Every run is ready: the workflow starts, with its plan time and the first reservations.
    fn start(&mut self, cx: &mut Cx<'_>, log: &mut Log, key: WorkflowKey) {
        let Some(part) = log.ledger().of_job(key.job) else { return };
        let delay = self.deadlines.start_delay(cx.now(), part, key.workflow);
        let at = self.deadlines.job_time(cx.now().after(delay), part);
        let command = ManagerCommand::Started { part: part.id, workflow: key.workflow, at };
        if log.propose(cx, command) {
            cx.count(Stat::WorkflowStarted);
            self.schedule_start(cx, log, key);
        }
    }

    /// Proposes when plan time starts.
    fn schedule_start(&self, cx: &mut Cx<'_>, log: &mut Log, key: WorkflowKey) {
        let Some(part) = log.ledger().of_job(key.job) else { return };
        let delay = self.deadlines.start_delay(cx.now(), part, key.workflow);
        reservations::reserve(cx, log, &self.runs.leases, key, PlanTime::ZERO.before(delay));
    }

    /// Tells the gate where a part stands.
    fn report(&mut self, cx: &mut Cx<'_>, log: &Log, job: JobId) {
        let latest = self.deadlines.latest_gate();
        self.sync.report(cx, log, self.runs.seen(), job, latest);
    }

    /// A part was accepted, begun or cancelled, or this life leads.
    fn watch(&mut self, cx: &Cx<'_>, log: &Log, job: JobId) {
        if let Some(part) = log.ledger().of_job(job) {
            self.deadlines.watch(cx.now(), part);
        }
    }

    /// When something is due.
    pub(super) fn next_wake(&self) -> Option<Wake> {
        let others = Wake::earliest(self.sync.next_wake(), self.deadlines.next_wake());
        Wake::earliest(self.runs.next_wake(), others)
    }

    /// Whether nothing of any job is held.
    pub(super) fn is_empty(&self, log: &Log) -> bool {
        let is_told = self.sync.is_empty() && self.deadlines.is_empty();
        self.runs.is_empty() && is_told && log.in_flight().is_empty()
    }

    /// Everything that a leader holds fits the ledger, and nobody else holds anything.
    pub(super) fn check_all(&self, log: &Log, members: &Membership) -> Result<(), Violation> {
        self.runs.scheduling.fleet(log.ledger(), self.runs.around(members)).check()?;
        if log.is_led() {
            return self.runs.check(log.ledger());
        }
        let broken =
            || Violation::new(Inv::RunExclusive, "it holds runs and does not lead".to_owned());
        self.is_empty(log).then_some(()).ok_or_else(broken)
    }
}

/// What a leader has to know of its node.
#[derive(Clone, Copy, Debug)]
pub(super) struct Seat<'a> {
    /// The managers and workers of the datacenter.
    pub(super) members: &'a Membership,
    /// No new part is taken.
    pub(super) is_draining: bool,
}
