//! What a gate has to do with jobs: which of them it acts for, and who hears what of them.
//!
//! A gate acts for a job from when it sees itself named as owner, under a session that lasts by its
//! own clock, until it sees another owner, another session of its own, or the end of that session.
//! The session is judged at the instant of every step, so a gate that was paused acts for nobody
//! before it has looked. What it takes on it takes from the ledger; what it lets go it forgets.
//!
//! In: the session that lasts, committed entries, messages of managers, wakes. Out: what `dispatch`
//! does for its jobs, updates for whoever watches them, turns if this gate leads. A live job's
//! reports are judged by the gate that acts for it: any other sends the manager there. What is over
//! is over at every gate alike.
//!
//! Invariant: owner-single. Does not do: sessions (`peers`), calls of clients (`clients`).

use super::backpressure::Backpressure;
use super::dispatch::{Dispatch, Said};
use super::health::Health;
use super::ledger::{Applied, GateLedger};
use super::models::{GateCommand, Job};
use super::queue::{Place, Queue};
use super::reports::{Heard, Reports, redirected};
use super::state::{Committed, Entry};
use crate::config::GateConfig;
use crate::ids::{BootId, JobId, LogIndex, NodeId};
use crate::invariant::{Inv, Violation};
use crate::machine::{Cx, Wake};
use crate::plan::Plan;
use crate::replica::Replica;
use crate::stat::Stat;
use crate::time::Instant;
use crate::wire::{Capacity, PartReport};

/// The jobs of a gate, their datacenters, and those that wait for their turn.
#[derive(Debug)]
pub(super) struct Jobs {
    /// The session under which this gate acts; `None` while it acts for none.
    session: Option<LogIndex>,
    pub(super) health: Health,
    pub(super) queue: Queue,
    pub(super) dispatch: Dispatch,
    pub(super) reports: Reports,
    pub(super) backpressure: Backpressure,
    /// What entries of this step were about.
    touched: Vec<JobId>,
}

/// A threshold has failed that ends its job.
#[derive(Debug)]
pub(super) struct Breach {
    /// The job.
    pub(super) job: JobId,
    /// The threshold.
    pub(super) reason: String,
}

impl Jobs {
    pub(super) fn new(config: &GateConfig, boot: BootId) -> Self {
        Self {
            session: None,
            health: Health::new(&config.datacenters, config.health, boot),
            queue: Queue::new(config.admission),
            dispatch: Dispatch::new(config),
            reports: Reports::default(),
            backpressure: Backpressure::new(config),
            touched: Vec::new(),
        }
    }

    /// A step begins.
    pub(super) fn begin_step(&mut self) {
        self.touched.clear();
        self.dispatch.fulfilment.begin_step();
    }

    /// The session under which this gate acts.
    pub(super) fn session(&self) -> Option<LogIndex> {
        self.session
    }

    /// Whether this gate acts for a job.
    pub(super) fn acts_for(&self, ledger: &GateLedger, id: JobId) -> bool {
        self.session.is_some() && ledger.job(id).map(|job| job.owner.session) == self.session
    }

    /// Acts under this session from here on.
    pub(super) fn act_under(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        session: Option<LogIndex>,
    ) {
        if session == self.session {
            return;
        }
        if self.session.is_some() {
            cx.count(Stat::SessionLapsed);
        }
        let before = std::mem::replace(&mut self.session, session);
        for id in owned(replica.ledger(), before) {
            self.let_go(cx, replica.ledger(), id);
        }
        for id in owned(replica.ledger(), session) {
            self.take_on(cx, replica, id);
        }
    }

    fn take_on(&mut self, cx: &mut Cx<'_>, replica: &mut Replica<GateLedger>, id: JobId) {
        self.reports.on_parts_ended(cx, replica.ledger(), id);
        self.dispatch.take_on(cx, replica, &mut self.health, id);
    }

    fn let_go(&mut self, cx: &mut Cx<'_>, ledger: &GateLedger, id: JobId) {
        self.dispatch.forget(id);
        self.reports.let_go(cx, ledger, id);
    }

    /// Another's ledger replaced the one before: what was derived from that is void.
    pub(super) fn on_installed(
        &mut self,
        cx: &mut Cx<'_>,
        before: &GateLedger,
        ledger: &GateLedger,
    ) {
        for id in owned(before, self.session.take()) {
            self.let_go(cx, before, id);
        }
        self.reports.retain(ledger);
    }

    /// An entry about a job is applied.
    pub(super) fn on_applied(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        id: JobId,
        entry: Entry<'_>,
    ) {
        if let Some(seq) = entry.seq {
            self.dispatch.on_committed(seq);
        }
        if let GateCommand::Admit { job } = entry.command {
            self.queue.on_admitted(*job);
        }
        self.queue.on_changed();
        self.touched.push(id);
        let is_ours = self.acts_for(replica.ledger(), id);
        if let Applied::Fenced(_) = entry.outcome {
            cx.count(Stat::OwnerFenced);
        }
        if let Applied::Owned(_) = entry.outcome {
            cx.count(Stat::JobMoved);
            self.let_go(cx, replica.ledger(), id);
            if is_ours {
                self.take_on(cx, replica, id);
            }
        } else if is_ours {
            let Self { dispatch, health, reports, .. } = self;
            dispatch.on_applied(cx, replica, health, &reports.sync, entry);
            if reports.on_applied(cx, replica.ledger(), entry) {
                self.publish(cx, replica.ledger(), id);
            }
            self.dispatch.on_judged(id, self.reports.worst(id));
            self.dispatch.pursue(cx, replica, &mut self.health, id);
        }
        if let Applied::JobEnded(_) | Applied::Archived(_) = entry.outcome {
            self.reports.retain(replica.ledger());
        }
    }

    /// Everything that the step led to is applied.
    pub(super) fn on_settled(&mut self, cx: &mut Cx<'_>, replica: &mut Replica<GateLedger>) {
        if !self.queue.on_settled(cx, replica, &self.health) {
            return;
        }
        for id in self.reports.watch.moved(replica.ledger()) {
            if self.acts_for(replica.ledger(), id) {
                self.publish(cx, replica.ledger(), id);
            }
        }
    }

    /// Tells whoever watches a job where it stands.
    fn publish(&mut self, cx: &mut Cx<'_>, ledger: &GateLedger, id: JobId) {
        let place = self.place(cx.now(), ledger, id);
        self.reports.publish(cx, ledger, id, place);
    }

    /// Where a job stands among those that wait for their turn; `None` if it does not.
    pub(super) fn place(&self, now: Instant, ledger: &GateLedger, id: JobId) -> Option<Place> {
        self.queue.place(now, ledger, &self.health, id)
    }

    /// How many jobs the entry that creates one may find admitted without having to wait, while
    /// `coming` others are in flight.
    pub(super) fn slots(
        &self,
        now: Instant,
        ledger: &GateLedger,
        plan: &Plan,
        coming: usize,
    ) -> u32 {
        self.queue.slots(now, ledger, plan, coming, &self.health.standings(now))
    }

    /// It was time to beat: what was lost for want of room or of a datacenter is tried again.
    pub(super) fn on_beat(&mut self, cx: &mut Cx<'_>, replica: &mut Replica<GateLedger>) {
        self.queue.on_changed();
        for id in owned(replica.ledger(), self.session) {
            self.dispatch.pursue(cx, replica, &mut self.health, id);
        }
    }

    /// Does everything that is due.
    pub(super) fn on_wake(&mut self, cx: &mut Cx<'_>, replica: &mut Replica<GateLedger>) {
        self.dispatch.on_wake(cx, replica, &mut self.health);
    }

    /// A manager said what its datacenter has.
    pub(super) fn on_capacity(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &Replica<GateLedger>,
        from: NodeId,
        capacity: Capacity,
    ) {
        if let Some(datacenter) = self.health.on_capacity(cx, from, capacity) {
            self.dispatch.on_led(cx.now(), Committed::of(replica), &datacenter);
        }
    }

    /// A manager reports about a part. The threshold that failed by that, if one did that ends its
    /// job.
    pub(super) fn on_report(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        from: NodeId,
        report: PartReport,
    ) -> Option<Breach> {
        let Some(datacenter) = self.health.home(from).map(str::to_owned) else {
            cx.count(Stat::MessageForeign);
            return None;
        };
        self.health.on_answer(cx, from);
        let (committed, part) = (Committed::of(replica), report.part);
        let live = committed.ledger.job(part.job).filter(|job| !job.status.is_terminal());
        let others = live.filter(|_| !self.acts_for(committed.ledger, part.job));
        let Self { dispatch, health, reports, .. } = self;
        let heard = match others {
            Some(job) => redirected(cx, committed, job, &report),
            None => reports.on_report(cx, committed, &datacenter, report),
        };
        let is_alive = heard == Heard::Alive;
        dispatch.on_heard(cx, replica, health, &reports.sync, Said { from, part, heard });
        let failed = if is_alive { reports.breach(replica.ledger(), part.job) } else { None };
        failed.map(|reason| Breach { job: part.job, reason })
    }

    /// Whether no job lives here, and nothing but history is kept of any.
    pub(super) fn is_idle(&self) -> bool {
        self.dispatch.is_idle() && self.reports.is_idle() && self.queue.is_idle()
    }

    /// When something is due next.
    pub(super) fn next_wake(&self) -> Option<Wake> {
        Wake::earliest(self.health.next_wake(), self.dispatch.next_wake())
    }

    /// Checks that what is pursued is owned, and the jobs of this step.
    pub(super) fn check(&self, ledger: &GateLedger) -> Result<(), Violation> {
        if let Some(id) = self.dispatch.jobs().find(|id| !self.acts_for(ledger, *id)) {
            let detail = format!("{id} is pursued and not owned");
            return Err(Violation::new(Inv::OwnerSingle, detail));
        }
        self.touched.iter().try_for_each(|job| ledger.check_job(*job))
    }

    /// Walks everything.
    pub(super) fn check_all(&self, ledger: &GateLedger) -> Result<(), Violation> {
        self.reports.check()?;
        self.dispatch.check_all(ledger)
    }
}

/// The live jobs of a session.
fn owned(ledger: &GateLedger, session: Option<LogIndex>) -> Vec<JobId> {
    let is_its = |job: &Job| session == Some(job.owner.session);
    ledger.live().filter(|(_, job)| is_its(job)).map(|(id, _)| id).collect()
}
