//! Gets every job that this gate acts for, and its parts, what they need next: a datacenter, an
//! answer, an end.
//!
//! What that is follows from the ledger alone (`Job::next`, `Part::duty`), so a new owner resumes
//! where the last one stopped. `Offer`, `Begin` and `CancelPart` are sent again with back-off until
//! they are answered; the receiver knows them by their fence. One entry per part and one per job is
//! in flight at a time (a cancel may overtake them); when it is committed, duty is asked again.
//!
//! Acceptance is not committed: an owner that has not heard of it offers again. Once every part of
//! a job is accepted one entry begins them all, and they start together, `start_in` later.
//!
//! Time: an offer that nobody answers within `accept_within` goes to another datacenter if any may
//! take it, else the job fails. A begun part whose datacenter was silent for `result_grace`, at its
//! planned end plus `result_grace` or later, is missing for good; so is a part that was cancelled
//! before it began. All of this counts from the commit on this gate's clock, and starts again when
//! another takes the job over.
//!
//! A cancelled workflow needs no timer: a running part reports every second, and one whose report
//! shows the workflow untouched is told again.
//!
//! Inputs: committed entries, what managers were heard to say, wakes. Outputs: [`Wanted`]es.
//! Does not do: see to what is wanted (`fulfilment`), judge reports (`reports`).

use std::collections::BTreeMap;
use std::time::Duration;

use super::action::{JobAction, PartAction};
use super::wanted::{Wanted, abort, end_part, is_movable, message, stop, submit, want_end};
use crate::backoff::{Backoff, Jitter};
use crate::config::GateConfig;
use crate::gate::ledger::GateLedger;
use crate::gate::models::{Decision, Duty, GateCommand, Job, Next, PartEnd};
use crate::gate::state::Committed;
use crate::ids::{JobId, NodeId, PartId, PartIx, WorkflowIx};
use crate::invariant::{Inv, Violation};
use crate::machine::{Cx, Events, Wake};
use crate::plan::Plan;
use crate::report::{PartResult, ThresholdOutcome};
use crate::rng::Stream;
use crate::stat::Stat;
use crate::time::{Instant, WallTime};
use crate::timers::Timers;
use crate::wire::Withdraw;

/// An offered part that found no other datacenter looks for one again so much later.
const PLACE_AGAIN: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Timer {
    Resend(PartId),
    Missing(PartId),
}

/// The live jobs and what is being done for them.
#[derive(Debug)]
pub(super) struct Duties {
    gate: NodeId,
    actions: BTreeMap<JobId, JobAction>,
    timers: Timers<Timer>,
    resend: Backoff,
    accept_within: Duration,
    result_grace: Duration,
    start_in: Duration,
}

impl Duties {
    pub(super) fn new(config: &GateConfig) -> Self {
        Self {
            gate: config.node,
            actions: BTreeMap::new(),
            timers: Timers::new(),
            resend: Backoff::new(config.resend_after, Jitter::Quarter),
            accept_within: config.accept_within,
            result_grace: config.result_grace,
            start_in: config.start_in,
        }
    }

    /// The worst that thresholds over stretches of time had.
    pub(super) fn judged(&mut self, id: JobId) -> Option<&mut Vec<(usize, ThresholdOutcome)>> {
        self.actions.get_mut(&id).map(|action| &mut action.judged)
    }

    /// Does what a live job needs after an entry about it was committed, or it was taken over.
    pub(super) fn pursue(
        &mut self,
        cx: &mut Cx<'_>,
        committed: Committed<'_>,
        id: JobId,
        job: &Job,
    ) -> Events<Wanted> {
        let action = self.actions.entry(id).or_default();
        action.parts.resize_with(job.parts.len(), PartAction::default);
        let mut wanted = Events::none();
        let mut placing = action.is_placing() || action.is_busy();
        for (ix, _) in job.numbered() {
            let part = PartId { job: id, part: ix };
            for want in self.pursue_part(cx, committed, part, job, placing) {
                placing |= matches!(want, Wanted::Place { .. });
                wanted.push(want);
            }
        }
        for want in self.conclude(id, job) {
            wanted.push(want);
        }
        wanted
    }

    fn pursue_part(
        &mut self,
        cx: &mut Cx<'_>,
        committed: Committed<'_>,
        id: PartId,
        job: &Job,
        placing: bool,
    ) -> Events<Wanted> {
        let duty = job.duty(id.part);
        let Some(action) = self.part(id).filter(|action| !action.is_busy()) else {
            return Events::none();
        };
        let new = action.duty != Some(duty);
        action.duty = Some(duty);
        match duty {
            Duty::Nothing => {
                self.stop_timers(id);
                Events::none()
            }
            // Its turn has not come.
            Duty::Place if job.admitted.is_none() => Events::none(),
            // One at a time where the gate chooses: each rules out a datacenter for the next.
            Duty::Place if placing && is_movable(id, job) => Events::none(),
            Duty::Place => self.place_or_abort(committed, id, "no datacenter is left to run it"),
            Duty::Offer(_) | Duty::Begin(_) | Duty::Cancel(_) if !new => Events::none(),
            Duty::Offer(_) | Duty::Begin(_) | Duty::Cancel(_) => {
                action.attempts = 0;
                action.accepted = false;
                self.set_missing(cx.now(), id, job);
                self.deliver(cx, committed, id)
            }
        }
    }

    /// What the job as a whole needs, once its parts have what they need.
    fn conclude(&self, id: JobId, job: &Job) -> Events<Wanted> {
        let Some(action) = self.actions.get(&id).filter(|action| !action.is_busy()) else {
            return Events::none();
        };
        match job.next() {
            Next::Begin if action.parts.iter().all(|part| part.accepted) => {
                let offers: Option<Vec<_>> = job.parts.iter().map(|part| part.offer).collect();
                let offers = offers.unwrap_or_default().try_into().unwrap_or_default();
                let (owner, time) = (job.owner.fence, WallTime::default());
                submit(id, None, GateCommand::Begin { job: id, offers, owner, time })
            }
            Next::Abort(reason) => submit(id, None, abort(id, job, reason)),
            Next::End => Events::one(Wanted::End(id)),
            Next::Wait | Next::Begin | Next::Nothing => Events::none(),
        }
    }

    /// An entry was submitted for a job, or a part of it: no other is until it is committed.
    pub(super) fn on_submitted(&mut self, id: JobId, part: Option<PartIx>, seq: u64) {
        let Some(action) = self.actions.get_mut(&id) else { return };
        match part {
            None => action.in_flight = Some(seq),
            Some(ix) => {
                if let Some(part) = action.parts.get_mut(usize::from(ix.get())) {
                    part.in_flight = Some(seq);
                }
            }
        }
    }

    /// A submission is committed.
    pub(super) fn on_committed(&mut self, seq: u64) {
        for action in self.actions.values_mut() {
            action.in_flight.take_if(|in_flight| *in_flight == seq);
            for part in &mut action.parts {
                part.in_flight.take_if(|in_flight| *in_flight == seq);
            }
        }
    }

    /// When the parts of a job are to start, if they were begun together.
    pub(super) fn start_at(&self, id: JobId) -> Option<Instant> {
        self.actions.get(&id)?.start_at
    }

    /// The parts of a job are begun: they start together.
    pub(super) fn on_begun(&mut self, now: Instant, id: JobId) {
        let start_in = self.start_in;
        if let Some(action) = self.actions.get_mut(&id).filter(|action| action.parts.len() > 1) {
            action.start_at = Some(now.after(start_in));
        }
    }

    /// The datacenter accepted the offer.
    pub(super) fn on_accepted(&mut self, committed: Committed<'_>, id: PartId) -> Events<Wanted> {
        if !matches!(self.part(id).and_then(|part| part.open()), Some(Duty::Offer(_))) {
            return Events::none();
        }
        let Some(action) = self.part(id) else { return Events::none() };
        action.accepted = true;
        self.stop_timers(id);
        let Some(job) = committed.ledger.job(id.job) else { return Events::none() };
        self.conclude(id.job, job)
    }

    /// The datacenter does not have the part and will not.
    pub(super) fn on_refused(
        &mut self,
        committed: Committed<'_>,
        id: PartId,
        reason: String,
    ) -> Events<Wanted> {
        let Some(job) = committed.ledger.job(id.job) else { return Events::none() };
        let movable = is_movable(id, job);
        match self.part(id).and_then(|part| part.open()) {
            Some(Duty::Offer(_)) if movable => {
                let otherwise = end_part(committed, id, PartEnd::Refused { reason }, None);
                let place = otherwise.map(|otherwise| Wanted::Place { part: id, otherwise });
                place.map_or_else(Events::none, Events::one)
            }
            Some(Duty::Offer(_) | Duty::Begin(_)) => {
                want_end(committed, id, PartEnd::Refused { reason }, None)
            }
            Some(Duty::Place | Duty::Cancel(_) | Duty::Nothing) | None => Events::none(),
        }
    }

    /// A datacenter has no room for its part: the job waits for its turn again.
    pub(super) fn on_full(&mut self, committed: Committed<'_>, id: PartId) -> Events<Wanted> {
        let is_offered = self.part(id).is_some_and(|p| matches!(p.duty, Some(Duty::Offer(_))));
        let is_open = is_offered && !self.is_busy(id.job);
        let Some(job) = committed.ledger.job(id.job).filter(|_| is_open) else {
            return Events::none();
        };
        let command = GateCommand::TurnBack { job: id.job, owner: job.owner.fence };
        submit(id.job, None, command)
    }

    /// The job waits for its turn again: whoever has an offer of it hears that it is void.
    pub(super) fn on_turned_back(
        &mut self,
        committed: Committed<'_>,
        id: JobId,
    ) -> Vec<(NodeId, Withdraw)> {
        let Some(action) = self.actions.remove(&id) else { return Vec::new() };
        let mut withdrawn = Vec::new();
        for (ix, part) in (0u16..).map(PartIx::new).zip(action.parts) {
            let part_id = PartId { job: id, part: ix };
            self.stop_timers(part_id);
            if let (Some(Duty::Offer(offer)), Some(to)) = (part.duty, part.asked) {
                withdrawn.push((to, Withdraw { part: part_id, offer: committed.fence(offer) }));
            }
        }
        withdrawn
    }

    /// No datacenter was found for a part. Whether that has lasted too long.
    pub(super) fn on_unplaceable(&mut self, now: Instant, id: PartId) -> bool {
        let accept_within = self.accept_within;
        let Some(action) = self.part(id) else { return false };
        let since = *action.unplaced.get_or_insert(now);
        if matches!(action.duty, Some(Duty::Offer(_))) {
            self.timers.set(Timer::Missing(id), now.after(PLACE_AGAIN));
        }
        now.since(since) >= accept_within
    }

    /// The datacenter works on the part; it has not touched these workflows, which were cancelled.
    pub(super) fn on_alive(
        &mut self,
        committed: Committed<'_>,
        now: Instant,
        id: PartId,
        untouched: Vec<WorkflowIx>,
    ) -> Events<Wanted> {
        let Some(action) = self.part(id) else { return Events::none() };
        action.heard = Some(now);
        if !matches!(action.duty, Some(Duty::Begin(_))) {
            return Events::none();
        }
        let attempt = action.attempts;
        action.attempts = attempt.saturating_add(1);
        self.timers.cancel(&Timer::Resend(id));
        let mut wanted = Events::none();
        for want in untouched.into_iter().filter_map(|ix| stop(committed, id, ix, attempt)) {
            wanted.push(want);
        }
        wanted
    }

    /// The datacenter has the part's result.
    pub(super) fn on_ended(
        &mut self,
        committed: Committed<'_>,
        id: PartId,
        result: Box<PartResult>,
    ) -> Events<Wanted> {
        let part = committed.ledger.job(id.job).and_then(|job| job.part(id.part));
        // Managers that have replaced a whole group know nothing of what that has sent.
        let is_forgotten = result.workflows.is_empty() && part.is_some_and(|of| of.begun.is_some());
        match self.part(id).and_then(|part| part.open()) {
            Some(Duty::Cancel(_)) if is_forgotten => {
                want_end(committed, id, PartEnd::TimedOut, None)
            }
            Some(Duty::Begin(_) | Duty::Cancel(_)) => {
                want_end(committed, id, PartEnd::Reported, Some(result))
            }
            Some(Duty::Place | Duty::Offer(_) | Duty::Nothing) | None => Events::none(),
        }
    }

    /// The datacenter has a new leader: what it was not heard to answer is due at once.
    pub(super) fn on_led(&mut self, now: Instant, committed: Committed<'_>, datacenter: &str) {
        let is_there = |id: &PartId| {
            let part = committed.ledger.job(id.job).and_then(|job| job.part(id.part));
            part.is_some_and(|part| part.datacenter == datacenter)
        };
        let unanswered = self.timers.iter().filter_map(|(timer, _)| match timer {
            Timer::Resend(id) if is_there(id) => Some(*id),
            Timer::Resend(_) | Timer::Missing(_) => None,
        });
        for id in unanswered.collect::<Vec<_>>() {
            if let Some(action) = self.part(id) {
                action.attempts = 0;
            }
            self.timers.set(Timer::Resend(id), now);
        }
    }

    /// Does everything that is due.
    pub(super) fn on_wake(&mut self, cx: &mut Cx<'_>, committed: Committed<'_>) -> Events<Wanted> {
        let mut wanted = Events::none();
        while let Some(timer) = self.timers.pop_due(cx.now()) {
            let due = match timer {
                Timer::Resend(id) => {
                    cx.count(Stat::Resent);
                    self.deliver(cx, committed, id)
                }
                Timer::Missing(id) => self.on_missing(cx.now(), committed, id),
            };
            for want in due {
                wanted.push(want);
            }
        }
        wanted
    }

    /// When something is due next.
    pub(super) fn next_wake(&self) -> Option<Wake> {
        self.timers.next().map(|(at, timer)| match timer {
            Timer::Resend(_) => Wake { at, why: "resend" },
            Timer::Missing(_) => Wake { at, why: "missing" },
        })
    }

    /// Whether an entry about the job as a whole is in flight.
    pub(super) fn is_busy(&self, id: JobId) -> bool {
        self.actions.get(&id).is_some_and(JobAction::is_busy)
    }

    /// The jobs that are pursued.
    pub(super) fn jobs(&self) -> impl Iterator<Item = JobId> {
        self.actions.keys().copied()
    }

    /// Whether no job needs anything.
    pub(super) fn is_idle(&self) -> bool {
        self.actions.is_empty() && self.timers.is_empty()
    }

    /// Checks that nothing is done for a job that has ended.
    pub(super) fn check_all(&self, ledger: &GateLedger) -> Result<(), Violation> {
        let live = |id: &JobId| ledger.job(*id).is_some_and(|j| !j.status.is_terminal());
        let timers = self.timers.iter().map(|(timer, _)| match timer {
            Timer::Resend(id) | Timer::Missing(id) => &id.job,
        });
        match self.actions.keys().chain(timers).find(|id| !live(id)) {
            Some(id) => Err(Violation::new(Inv::CleanSlate, format!("{id} ended, still pursued"))),
            None => Ok(()),
        }
    }

    /// What is under way for a part.
    pub(super) fn part(&mut self, id: PartId) -> Option<&mut PartAction> {
        self.actions.get_mut(&id.job)?.parts.get_mut(usize::from(id.part.get()))
    }

    /// The job has ended, or another gate acts for it.
    pub(super) fn forget(&mut self, id: JobId) {
        let parts = self.actions.remove(&id).map_or(0, |action| action.parts.len());
        for part in (0..parts).filter_map(|ix| u16::try_from(ix).ok()) {
            self.stop_timers(PartId { job: id, part: PartIx::new(part) });
        }
    }

    fn stop_timers(&mut self, id: PartId) {
        self.timers.cancel(&Timer::Resend(id));
        self.timers.cancel(&Timer::Missing(id));
    }

    fn set_missing(&mut self, now: Instant, id: PartId, job: &Job) {
        let key = Timer::Missing(id);
        let begun = job.part(id.part).is_some_and(|part| part.begun.is_some());
        if job.cancel.is_some() && begun && self.timers.deadline(&key).is_some() {
            return;
        }
        let wait = match job.duty(id.part) {
            Duty::Offer(_) => self.accept_within,
            Duty::Place | Duty::Begin(_) | Duty::Cancel(_) | Duty::Nothing => {
                let load = job.plan.as_deref().filter(|_| begun).map(Plan::planned_end);
                load.unwrap_or_default().saturating_add(self.result_grace)
            }
        };
        self.timers.set(key, now.after(wait));
    }

    fn on_missing(&mut self, now: Instant, committed: Committed<'_>, id: PartId) -> Events<Wanted> {
        let heard = self.part(id).and_then(|action| action.heard);
        let silent_at = heard.map(|at| at.after(self.result_grace));
        if let Some(at) = silent_at.filter(|at| *at > now) {
            self.timers.set(Timer::Missing(id), at);
            return Events::none();
        }
        self.timers.set(Timer::Missing(id), now.after(self.result_grace));
        match self.part(id).and_then(|part| part.open()) {
            Some(Duty::Offer(_)) => {
                self.place_or_abort(committed, id, "no datacenter answered the offer in time")
            }
            Some(Duty::Begin(_) | Duty::Cancel(_)) => {
                want_end(committed, id, PartEnd::TimedOut, None)
            }
            Some(Duty::Place | Duty::Nothing) | None => Events::none(),
        }
    }

    /// A silent datacenter may have accepted the offer: with nowhere else to go, the job is
    /// cancelled and not merely ended.
    fn place_or_abort(&self, committed: Committed<'_>, id: PartId, reason: &str) -> Events<Wanted> {
        let Some(job) = committed.ledger.job(id.job) else { return Events::none() };
        let Some(part) = job.part(id.part) else { return Events::none() };
        if is_movable(id, job) {
            let otherwise = abort(id.job, job, reason.to_owned());
            return Events::one(Wanted::Place { part: id, otherwise });
        }
        let datacenter = part.datacenter.clone();
        if part.offer.is_none() {
            let owner = job.owner.fence;
            let decision = Decision::named(self.gate);
            let command = GateCommand::Place { part: id, datacenter, owner, decision };
            return submit(id.job, Some(id.part), command);
        }
        if self.actions.get(&id.job).is_none_or(|action| action.is_busy()) {
            return Events::none();
        }
        let late = format!("datacenter {datacenter} did not answer the offer in time");
        submit(id.job, None, abort(id.job, job, late))
    }

    fn deliver(&mut self, cx: &mut Cx<'_>, committed: Committed<'_>, id: PartId) -> Events<Wanted> {
        let start_at = self.actions.get(&id.job).and_then(|action| action.start_at);
        let start_in = start_at.map_or(Duration::ZERO, |at| at.since(cx.now()));
        let resend = self.resend;
        let (Some(action), Some(job)) = (self.part(id), committed.ledger.job(id.job)) else {
            return Events::none();
        };
        let placed = job.part(id.part).zip(message(committed, id, job, start_in));
        let Some((part, msg)) = placed else { return Events::none() };
        let attempt = action.attempts;
        action.attempts = attempt.saturating_add(1);
        let wait = resend.wait(attempt, cx.rng(Stream::Backoff));
        self.timers.set(Timer::Resend(id), cx.now().after(wait));
        Events::one(Wanted::deliver(&part.datacenter, attempt, msg))
    }
}
