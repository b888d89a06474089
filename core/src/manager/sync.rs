//! Totals upwards: the newest report of every open run, and reports of parts to the gate.
//!
//! A run's report replaces an older one of it (highest sequence wins), so loss, duplication and
//! reordering are harmless.
//!
//! A part is reported soon after every committed change that a gate cares for, every second while
//! it runs, now and then while it waits to be begun, and with back-off while it has ended and is
//! not acknowledged. The receiver is the gate that spoke of the part under the highest fence.
//! Nothing is sent without the leader's lease.
//!
//! Invariants: persist-first (a report's phase is the ledger's, and rests on its last entry),
//! counted-once.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::leases::Leases;
use super::log::Log;
use super::models::{Part, Reported, RunOutcome, WorkflowKey, WorkflowState};
use super::pressure::Pressure;
use super::windows::{Cuts, LATE_AFTER};
use crate::backoff::{Backoff, Jitter};
use crate::bounded::BoundedVec;
use crate::config::ManagerConfig;
use crate::ids::{BootId, Fence, JobId, NodeId, PartId, ShardId, WorkflowIx};
use crate::limits;
use crate::machine::{Cx, Wake};
use crate::plan::PlanTime;
use crate::report::{PartResult, WorkflowResult, WorkflowStatus, WorkflowView};
use crate::rng::Stream;
use crate::stat::Stat;
use crate::stats::{self, Lived, Totals};
use crate::time::Instant;
use crate::timers::Timers;
use crate::wire::{self, PartPhase, PartReport, PressureLevel, Report};

/// Changes within this time are told together: many workflows start and end at the same instant,
/// and a report has them all.
const TOGETHER: Duration = Duration::from_millis(10);
/// A part that runs is reported so often.
const LIVE_EVERY: Duration = Duration::from_secs(1);
/// A gate can put that off by so much.
const DEFERRED_MAX: Duration = Duration::from_secs(2);
/// A part that is accepted and not begun is reported so often.
const ACCEPTED_EVERY: Duration = Duration::from_secs(5);

/// A result that was told so often has no gate that waits for it.
const TRIES_IN_VAIN: u32 = 4;

/// What runs, for what is told about it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Seen<'a> {
    pub(super) leases: &'a Leases,
    /// Shards whose rest nobody will run.
    pub(super) given_up: &'a BTreeSet<ShardId>,
}

/// Reports in both directions. Volatile.
#[derive(Clone, Debug)]
pub(super) struct PartReporter {
    resend: Backoff,
    /// How often workers report.
    pub(super) pressure: Pressure,
    counter: u64,
    /// The gate that spoke of a job under the highest fence in this life.
    gates: BTreeMap<JobId, (Fence, NodeId)>,
    runs: BTreeMap<ShardId, Reported>,
    /// What those add up to at whole plan seconds.
    pub(super) cuts: Cuts,
    /// When runs ended whose last word is being committed, by their workers' plan time.
    ends: BTreeMap<ShardId, PlanTime>,
    timers: Timers<JobId>,
    tries: BTreeMap<JobId, u32>,
    /// The newest report of a part that runs, while nothing but totals has changed since.
    deferrable: BTreeMap<JobId, (u64, u64)>,
}

impl PartReporter {
    /// Nothing was heard.
    pub(super) fn new(config: &ManagerConfig) -> Self {
        let (gates, runs, ends, tries) = Default::default();
        Self {
            resend: Backoff::new(config.resend_after, Jitter::None),
            pressure: Pressure::new(config.reports_per_second),
            counter: 0,
            gates,
            runs,
            cuts: Cuts::default(),
            ends,
            timers: Timers::new(),
            tries,
            deferrable: BTreeMap::new(),
        }
    }

    /// A worker's heartbeat came: it is told how often to report, while that is less than always.
    pub(super) fn tell_pressure(
        &mut self,
        cx: &mut Cx<'_>,
        log: &Log,
        worker: NodeId,
        boot: BootId,
    ) {
        self.pressure.ease(cx, self.runs.len());
        let level = self.pressure.level();
        if level > PressureLevel::None && log.may_speak(cx.now()) {
            cx.count(Stat::PressureTold);
            cx.out.send_volatile(worker, wire::Pressure { boot, level });
        }
    }

    /// A gate spoke of a job's part under a fence.
    pub(super) fn on_gate(&mut self, job: JobId, gate: NodeId, fence: Fence) {
        let known = self.gates.entry(job).or_insert((fence, gate));
        if fence >= known.0 {
            *known = (fence, gate);
        }
    }

    /// The gate that hears of a part.
    pub(super) fn receiver(&self, part: &Part) -> NodeId {
        let heard = self.gates.get(&part.id.job).filter(|(fence, _)| *fence >= part.fence);
        heard.map_or(part.gate, |(_, gate)| *gate)
    }

    /// Takes a report of an open run; an older one than what is known changes nothing.
    pub(super) fn on_report(&mut self, cx: &mut Cx<'_>, report: Report) {
        let shard = report.run.shard;
        if self.runs.get(&shard).is_some_and(|known| known.seq >= report.seq) {
            cx.count(Stat::ReportStale);
            return;
        }
        let Report { seq, second, progress, totals, .. } = report;
        match self.runs.get(&shard) {
            Some(known) => self.cuts.credit(shard, second, &totals.since(&known.totals)),
            None => self.cuts.credit(shard, second, &totals),
        }
        self.runs.insert(shard, Reported { seq, second, progress, totals });
    }

    /// Brings a workflow's cut up to the plan second that all its runs have reached.
    pub(super) fn cut(&mut self, cx: &mut Cx<'_>, log: &Log, seen: Seen<'_>, key: WorkflowKey) {
        let Some(state) = log.ledger().workflow(key) else { return };
        let Some(now) = seen.leases.plan_time(key, cx.now()) else { return };
        if state.status.is_terminal() {
            return;
        }
        let cut = self.cuts.of(key, state, now);
        for (id, shard) in key.numbered(state) {
            if shard.is_completed() || seen.given_up.contains(&id) {
                cut.close(id.shard);
            } else {
                cut.open(id.shard, now.second(), self.runs.get(&id));
            }
        }
        cut.advance(cx, now.second(), LATE_AFTER.saturating_add(self.pressure.report_every()));
    }

    /// Tells the gate where a part stands, and sets when it is told again. `latest`: the gate that
    /// was heard last.
    pub(super) fn report(
        &mut self,
        cx: &mut Cx<'_>,
        log: &Log,
        seen: Seen<'_>,
        job: JobId,
        latest: Option<NodeId>,
    ) {
        let workflows = log.ledger().of_job(job).map_or(0, |part| part.workflows.len());
        for workflow in (0u16..).map(WorkflowIx::new).take(workflows) {
            self.cut(cx, log, seen, WorkflowKey { job, workflow });
        }
        let Some(part) = log.ledger().of_job(job) else { return };
        let mut to = self.receiver(part);
        let phase = phase(part);
        let mut workflows = BoundedVec::new();
        match phase {
            PartPhase::Running | PartPhase::Cancelling => {
                for (ix, state) in part.states() {
                    let view = self.view(cx.now(), seen.leases, part, (ix, state));
                    if workflows.push(view).is_err() {
                        break;
                    }
                }
                let mut all = workflows.iter_mut().map(|one: &mut WorkflowView| &mut *one.totals);
                stats::fit(&mut all.by_ref().collect::<Vec<_>>(), limits::TOTALS_CELLS_MAX);
                self.timers.set(job, cx.now().after(LIVE_EVERY));
            }
            PartPhase::Ended(_) => {
                let tries = self.tries.entry(job).or_insert(0);
                let wait = self.resend.wait(*tries, cx.rng(Stream::Backoff));
                if *tries > 0 {
                    cx.count(Stat::Resent);
                }
                // Its gate may be gone for good: what has ended is settled by any.
                if *tries >= 2 && !tries.is_multiple_of(2) {
                    to = latest.unwrap_or(to);
                }
                *tries = tries.saturating_add(1);
                self.timers.set(job, cx.now().after(wait));
            }
            // Its job may have gone elsewhere, and the word of that may be lost.
            PartPhase::Accepted => self.timers.set(job, cx.now().after(ACCEPTED_EVERY)),
            PartPhase::Refused { .. } | PartPhase::Full => {}
        }
        let is_running = matches!(phase, PartPhase::Running);
        self.send(cx, log, to, (part.id, part.fence), (phase, workflows));
        self.deferrable.remove(&job);
        if is_running && log.may_speak(cx.now()) {
            self.deferrable.insert(job, (log.group().term().get(), self.counter));
        }
    }

    /// A gate does not cope. Totals are cumulative: a later report has all that this one would.
    pub(super) fn on_defer(&mut self, cx: &mut Cx<'_>, said: wire::Defer) {
        let job = said.part.job;
        let is_newest = self.deferrable.get(&job) == Some(&said.seq);
        let Some(due) = self.timers.deadline(&job).filter(|_| is_newest) else {
            return cx.count(Stat::MessageStale);
        };
        cx.count(Stat::ReportDeferred);
        self.deferrable.remove(&job);
        self.timers.set(job, due.after(said.by.min(DEFERRED_MAX)));
    }

    /// Answers a gate about a part that is not, or no longer, of this ledger.
    pub(super) fn answer(
        &mut self,
        cx: &mut Cx<'_>,
        log: &Log,
        to: NodeId,
        part: (PartId, Fence),
        phase: PartPhase,
    ) {
        self.send(cx, log, to, part, (phase, BoundedVec::new()));
    }

    fn send(
        &mut self,
        cx: &mut Cx<'_>,
        log: &Log,
        to: NodeId,
        (part, fence): (PartId, Fence),
        (phase, workflows): (PartPhase, BoundedVec<WorkflowView, { limits::WORKFLOWS_MAX }>),
    ) {
        if !log.may_speak(cx.now()) {
            return;
        }
        self.counter = self.counter.saturating_add(1);
        let seq = (log.group().term().get(), self.counter);
        log.send(cx, to, PartReport { part, fence, seq, phase, workflows });
    }

    fn view(
        &self,
        now: Instant,
        leases: &Leases,
        part: &Part,
        (workflow, state): (WorkflowIx, &WorkflowState),
    ) -> WorkflowView {
        let key = WorkflowKey { job: part.id.job, workflow };
        let result = state.result.as_deref();
        let (mut vus, mut shards_live) = (0u32, 0u16);
        for lease in leases.of_workflow(key).filter(|lease| leases.is_live(lease.run, now)) {
            let at = leases.plan_time(key, now).unwrap_or_default();
            vus = vus.saturating_add(lease.vus(at));
            shards_live = shards_live.saturating_add(1);
        }
        let cut = self.cuts.newest(key).filter(|_| result.is_none());
        let totals = match (result, cut) {
            (Some(result), _) => result.totals.clone(),
            (None, Some(cut)) => Box::new(cut.totals.clone()),
            (None, None) => state.totals.clone(),
        };
        let ended = result.map(|result| PlanTime::at(result.ran));
        let plan_time = leases.plan_time(key, now).or(ended).unwrap_or_default();
        let seconds = cut.map_or(0, |cut| cut.second);
        let heard = Lived::new(state.start, Duration::from_secs(u64::from(seconds)));
        let warm_up = part.planned(workflow).map_or(Duration::ZERO, |planned| planned.warm_up);
        let shards = result.map_or_else(|| state.shards.len(), |r| usize::from(r.shards));
        let (late, at) = cut.map(|cut| cut.late).unwrap_or_default();
        let late = (u16::try_from(late).unwrap_or(u16::MAX), at);
        let late = result.map_or(late, WorkflowResult::late);
        WorkflowView {
            workflow,
            status: state.status,
            plan_time,
            vus,
            shards_live,
            shards: u16::try_from(shards).unwrap_or(u16::MAX),
            second: result.map_or(seconds, |_| plan_time.second()),
            totals,
            shards_late: late.0,
            late_at: late.1,
            since: cut.map_or(0, |cut| cut.since),
            lived: result.map_or(heard.without(warm_up), WorkflowResult::measured),
            told_vus: part.planned(workflow).and_then(|planned| planned.executor.told_vus()),
        }
    }

    /// The newest report of a shard's open run.
    pub(super) fn reported(&self, shard: ShardId) -> Option<&Reported> {
        self.runs.get(&shard)
    }

    /// How many open runs have reported.
    pub(super) fn reporting(&self) -> usize {
        self.runs.len()
    }

    /// Whether a part's result was told again and again, and no gate wanted it.
    pub(super) fn is_unclaimed(&self, job: JobId) -> bool {
        self.tries.get(&job).is_some_and(|tries| *tries >= TRIES_IN_VAIN)
    }

    /// A run ended at a plan time; its last word is being committed.
    pub(super) fn on_last_word(&mut self, shard: ShardId, at: Option<PlanTime>) {
        if let Some(at) = at {
            self.ends.insert(shard, at);
            self.cuts.on_last_word(shard, at);
        }
    }

    /// The end of a shard's run is committed, with what it measured before `until` if its worker
    /// did not say when it ended.
    pub(super) fn end_run(
        &mut self,
        (shard, outcome): (ShardId, &RunOutcome),
        until: PlanTime,
        totals: &Totals,
    ) {
        if *outcome == RunOutcome::Lost {
            self.cuts.on_run_lost(shard, until);
        }
        let until = self.ends.remove(&shard).unwrap_or(until);
        let known = self.runs.remove(&shard);
        let known = known.as_ref().map(|known| &*known.totals);
        self.cuts.on_run_ended(shard, until, (totals, known));
    }

    /// Something is committed that the gate of the job's part is to hear.
    pub(super) fn on_changed(&mut self, now: Instant, job: JobId) {
        self.deferrable.remove(&job);
        let soon = now.after(TOGETHER);
        if self.timers.deadline(&job).is_none_or(|at| at > soon) {
            self.timers.set(job, soon);
        }
    }

    /// The part is no longer of this ledger.
    pub(super) fn close(&mut self, job: JobId) {
        self.gates.remove(&job);
        self.tries.remove(&job);
        self.deferrable.remove(&job);
        self.timers.cancel(&job);
    }

    /// The next job whose part is to be reported.
    pub(super) fn pop_due(&mut self, now: Instant) -> Option<JobId> {
        self.timers.pop_due(now)
    }

    /// When the next report is due.
    pub(super) fn next_wake(&self) -> Option<Wake> {
        self.timers.next().map(|(at, _)| Wake { at, why: "report a part" })
    }

    /// Whether nothing of any job is held.
    pub(super) fn is_empty(&self) -> bool {
        self.gates.is_empty()
            && self.runs.is_empty()
            && self.cuts.is_empty()
            && self.ends.is_empty()
            && self.timers.is_empty()
            && self.tries.is_empty()
            && self.deferrable.is_empty()
    }
}

/// Where a part stands.
fn phase(part: &Part) -> PartPhase {
    if part.is_ended() {
        PartPhase::Ended(Box::new(part.result()))
    } else if part.cancelled {
        PartPhase::Cancelling
    } else if part.begun {
        PartPhase::Running
    } else {
        PartPhase::Accepted
    }
}

/// The result of a part that was cancelled before it was accepted.
pub(super) fn cancelled_unseen() -> PartPhase {
    PartPhase::Ended(Box::new(PartResult {
        cancelled: true,
        workers_lost: 0,
        workers: 0,
        workflows: BoundedVec::new(),
    }))
}

/// Whether a status can still change.
pub(super) fn is_open(status: Option<WorkflowStatus>) -> bool {
    status.is_some_and(|status| !status.is_terminal())
}
