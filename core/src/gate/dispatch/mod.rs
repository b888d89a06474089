//! What this gate does for the jobs that it acts for: it sees to what each needs next.
//!
//! In: jobs that it takes over or lets go, committed entries about them, what managers were heard
//! to say of their parts, wakes. Out: entries, submitted under the fence that gave the job to this
//! gate; messages to managers, which rest on what is committed.
//!
//! | module | duty |
//! |---|---|
//! | `duties`, `action` | what parts and jobs need next, and what is under way |
//! | `fulfilment`, `placing` | seeing to it: entries, datacenters, messages |
//! | `claims` | telling datacenters of a job that was taken over where to report |
//! | `schedule` | when workflows start that come after others, in several datacenters |
//! | `scaling` | how many VUs workflows have whose number users change |
//! | `timeouts` | ending a job that ran for its `timeout` |
//! | `wanted` | what the others want done |
//!
//! Does not do: judge reports (`reports`), decide whose turn it is (`queue`).

mod action;
mod claims;
mod duties;
mod fulfilment;
mod placing;
mod scaling;
mod schedule;
mod timeouts;
mod wanted;

use super::health::Health;
use super::ledger::{Applied, GateLedger};
use super::models::{Duty, Part, PartEnd};
use super::reports::{Heard, NewestReports};
use super::state::{Committed, Entry};
use crate::config::GateConfig;
use crate::ids::{JobId, NodeId, PartId};
use crate::invariant::Violation;
use crate::machine::{Cx, Events, Wake};
use crate::replica::Replica;
use crate::report::ThresholdOutcome;
use crate::stat::Stat;
use crate::time::Instant;
use claims::Claims;
use fulfilment::Fulfilment;
pub(super) use placing::Asked;
use schedule::Schedule;
use timeouts::Timeouts;

/// The jobs that this gate acts for, and what is under way for them.
#[derive(Debug)]
pub(super) struct Dispatch {
    pub(super) fulfilment: Fulfilment,
    timeouts: Timeouts,
    claims: Claims,
    schedule: Schedule,
}

/// What a manager was heard to say of a part.
#[derive(Debug)]
pub(super) struct Said {
    /// The manager.
    pub(super) from: NodeId,
    /// The part.
    pub(super) part: PartId,
    /// What it means.
    pub(super) heard: Heard,
}

impl Dispatch {
    pub(super) fn new(config: &GateConfig) -> Self {
        Self {
            fulfilment: Fulfilment::new(config),
            timeouts: Timeouts::default(),
            claims: Claims::new(config.resend_after),
            schedule: Schedule::new(config),
        }
    }

    /// This gate acts for a job from here on.
    pub(super) fn take_on(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        health: &mut Health,
        id: JobId,
    ) {
        let committed = Committed::of(replica);
        let Some(job) = committed.ledger.job(id) else { return };
        if job.owner.fence.get() != id.get() {
            cx.count(Stat::JobTaken);
        }
        let claims = self.claims.on_taken(cx, committed, id, job);
        self.fulfilment.fulfil(cx, replica, health, claims);
        self.pursue(cx, replica, health, id);
    }

    /// Does what a job needs next, by what is committed.
    pub(super) fn pursue(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        health: &mut Health,
        id: JobId,
    ) {
        let committed = Committed::of(replica);
        let Some(job) = committed.ledger.job(id).filter(|job| !job.status.is_terminal()) else {
            return self.forget(id);
        };
        let start = self.fulfilment.duties.start_at(id).map_or(cx.now(), |at| at.max(cx.now()));
        self.timeouts.watch(cx.now(), start, id, job);
        let wanted = self.fulfilment.duties.pursue(cx, committed, id, job);
        self.fulfilment.fulfil(cx, replica, health, wanted);
    }

    /// The job has ended, or another gate acts for it.
    pub(super) fn forget(&mut self, id: JobId) {
        self.fulfilment.duties.forget(id);
        self.timeouts.forget(id);
        self.claims.forget(id);
        self.schedule.forget(id);
    }

    /// Thresholds over stretches of time have had these for the worst, by their places in the plan.
    pub(super) fn on_judged(&mut self, id: JobId, worst: Vec<(usize, ThresholdOutcome)>) {
        if let Some(judged) = self.fulfilment.duties.judged(id) {
            *judged = worst;
        }
    }

    /// A submission of this boot is committed.
    pub(super) fn on_committed(&mut self, seq: u64) {
        self.fulfilment.duties.on_committed(seq);
    }

    /// An entry about a job that this gate acts for is applied.
    pub(super) fn on_applied(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        health: &mut Health,
        sync: &NewestReports,
        entry: Entry<'_>,
    ) {
        let (committed, mut wanted) = (Committed::of(replica), Events::none());
        match entry.outcome {
            Applied::Created(id) => {
                if committed.ledger.job(id).is_some_and(|job| job.admitted.is_none()) {
                    cx.count(Stat::JobQueued);
                }
            }
            Applied::Admitted(_) => cx.count(Stat::JobAdmitted),
            Applied::TurnedBack(id) => self.on_turned_back(cx, replica, id),
            Applied::Placed(_) => cx.count(Stat::PartOffered),
            Applied::Begun(id) => {
                let parts = committed.ledger.job(id).map_or(0, |job| job.parts.len());
                cx.count_many(Stat::PartBegun, u64::try_from(parts).unwrap_or(u64::MAX));
                self.fulfilment.duties.on_begun(cx.now(), id);
            }
            Applied::Scheduled(id) => {
                cx.count(Stat::WorkflowScheduled);
                wanted = self.schedule.on_committed(cx.now(), committed, id, entry.index);
            }
            Applied::Scaled(id) => {
                cx.count(Stat::WorkflowScaled);
                wanted = scaling::tell(committed, sync, id);
            }
            Applied::Cancelling(id) => {
                let stopped = committed.ledger.job(id).map(|job| job.stopped.iter());
                let mut stopped = stopped.into_iter().flatten();
                if let Some(stopped) = stopped.find(|stopped| stopped.at == entry.index) {
                    cx.count(Stat::WorkflowCancelled);
                    wanted = wanted::stop_everywhere(committed, id, stopped.workflow);
                }
            }
            Applied::PartEnded(_) => {
                cx.count(Stat::PartEnded);
                wanted = wanted::acknowledge(committed.ledger, entry.command);
            }
            Applied::JobEnded(_) => cx.count(Stat::JobEnded),
            Applied::Overtaken
            | Applied::Fenced(_)
            | Applied::Full
            | Applied::Known(_)
            | Applied::AlreadyEnded(_)
            | Applied::Forgot
            | Applied::Amended(_)
            | Applied::Enrolled(_)
            | Applied::Expired(_)
            | Applied::Archived(_)
            | Applied::Owned(_) => {}
        }
        self.fulfilment.fulfil(cx, replica, health, wanted);
    }

    /// The job waits for its turn again: its offers are void.
    fn on_turned_back(&mut self, cx: &mut Cx<'_>, replica: &Replica<GateLedger>, id: JobId) {
        cx.count(Stat::JobTurnedBack);
        self.claims.forget(id);
        for (to, withdrawn) in self.fulfilment.duties.on_turned_back(Committed::of(replica), id) {
            replica.send(cx, to, withdrawn);
        }
    }

    /// A manager was heard.
    pub(super) fn on_heard(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        health: &mut Health,
        sync: &NewestReports,
        said: Said,
    ) {
        let (committed, Said { from, part, heard }) = (Committed::of(replica), said);
        let is_alive = matches!(heard, Heard::Alive);
        self.claims.on_heard(part);
        let wanted = match heard {
            Heard::Nothing => return,
            Heard::Answer(msg) => return replica.send(cx, from, *msg),
            Heard::Alive => {
                let job = committed.ledger.job(part.job);
                let untouched = job.map(|job| sync.untouched(part, job)).unwrap_or_default();
                self.fulfilment.duties.on_alive(committed, cx.now(), part, untouched)
            }
            Heard::Accepted => {
                let took =
                    self.fulfilment.duties.part(part).and_then(|part| part.offered_for(cx.now()));
                if let Some(took) = took {
                    health.on_took(cx.now(), from, took);
                }
                self.fulfilment.duties.on_accepted(committed, part)
            }
            Heard::Full => self.fulfilment.duties.on_full(committed, part),
            Heard::Refused(reason) => self.fulfilment.duties.on_refused(committed, part, reason),
            Heard::Ended(result) => self.fulfilment.duties.on_ended(committed, part, result),
        };
        self.fulfilment.fulfil(cx, replica, health, wanted);
        if is_alive {
            self.coordinate(cx, replica, sync, from, part);
        }
    }

    /// A manager works on a part: it hears again what its reports do not show of starts and VUs,
    /// and what they let start is decided.
    fn coordinate(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        sync: &NewestReports,
        from: NodeId,
        part: PartId,
    ) {
        let (committed, id) = (Committed::of(replica), part.job);
        if let Some(said) = self.schedule.on_heard(cx.now(), committed, part, sync) {
            replica.send(cx, from, said);
        }
        if !self.fulfilment.duties.is_busy(id)
            && let Some(command) = self.schedule.decide(cx.now(), committed, id, sync)
        {
            self.fulfilment.submit(cx, replica, id, None, command);
        }
        for said in scaling::unheard(Committed::of(replica), sync, part) {
            replica.send(cx, from, said);
        }
    }

    /// A datacenter has a new leader: it does not wait for what the one before may not have heard.
    pub(super) fn on_led(&mut self, now: Instant, committed: Committed<'_>, datacenter: &str) {
        self.fulfilment.duties.on_led(now, committed, datacenter);
        self.claims.on_led(now, datacenter);
    }

    /// The managers of a datacenter are given up: what they had begun will never be reported.
    pub(super) fn on_dissolved(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        health: &mut Health,
        datacenter: &str,
    ) {
        let (committed, mut wanted) = (Committed::of(replica), Events::none());
        for (id, job) in committed.ledger.live() {
            let is_lost = |of: &Part| of.datacenter == datacenter && of.begun.is_some();
            for (part, _) in job.numbered().filter(|(_, part)| is_lost(part)) {
                let id = PartId { job: id, part };
                let duty = self.fulfilment.duties.part(id).and_then(|part| part.open());
                if let Some(Duty::Begin(_) | Duty::Cancel(_)) = duty {
                    let end = wanted::want_end(committed, id, PartEnd::TimedOut, None);
                    end.into_iter().for_each(|want| wanted.push(want));
                }
            }
        }
        self.fulfilment.fulfil(cx, replica, health, wanted);
    }

    /// Does everything that is due.
    pub(super) fn on_wake(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        health: &mut Health,
    ) {
        let mut wanted = self.timeouts.on_wake(cx, Committed::of(replica));
        for want in self.fulfilment.duties.on_wake(cx, Committed::of(replica)) {
            wanted.push(want);
        }
        self.fulfilment.fulfil(cx, replica, health, wanted);
        let claims = self.claims.on_wake(cx, Committed::of(replica));
        self.fulfilment.fulfil(cx, replica, health, claims);
    }

    /// The jobs that something is done for.
    pub(super) fn jobs(&self) -> impl Iterator<Item = JobId> {
        self.fulfilment.duties.jobs().chain(self.claims.jobs())
    }

    /// Whether no job needs anything.
    pub(super) fn is_idle(&self) -> bool {
        let is_idle = self.fulfilment.duties.is_idle() && self.timeouts.is_idle();
        is_idle && self.claims.is_idle() && self.schedule.is_idle()
    }

    /// When something is due next.
    pub(super) fn next_wake(&self) -> Option<Wake> {
        let wakes = [
            self.fulfilment.duties.next_wake(),
            self.timeouts.next_wake(),
            self.claims.next_wake(),
        ];
        wakes.into_iter().fold(None, Wake::earliest)
    }

    /// Checks that nothing is done for a job that has ended.
    pub(super) fn check_all(&self, ledger: &GateLedger) -> Result<(), Violation> {
        self.fulfilment.duties.check_all(ledger)
    }
}
