//! What changes while a run goes on: its users, and what they measured.

use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use hyperscale_core::plan::{Issue, Pacer, Slice};
use tokio::task::{AbortHandle, JoinSet};

use super::meter::Meter;
use super::user::Settled;
use super::watch::Watch;
use crate::flow::Flow;

/// Nobody is said not to answer who was waited for less long.
const PATIENCE_NS: u64 = 1_000_000_000;

#[derive(Debug)]
pub(super) struct State {
    pub(super) pacer: Pacer,
    pub(super) meter: Meter,
    pub(super) users: Vec<Slot>,
    pub(super) tasks: JoinSet<()>,
    /// Items handed out and not ended.
    pub(super) open: usize,
    /// The newest plan second reported.
    pub(super) second: u32,
    pub(super) watch: Watch,
    pub(super) phase: Phase,
}

impl State {
    /// Of a run that has begun nothing.
    pub(super) fn new(slice: &Slice, flow: &Flow) -> Self {
        Self {
            pacer: Pacer::new(slice),
            meter: Meter::new(flow.requests, flow.groups.len()),
            users: (0..slice.share.vus).map(|_| Slot::default()).collect(),
            tasks: JoinSet::new(),
            open: 0,
            second: 0,
            watch: Watch::start(crate::clock::now_ns()),
            phase: Phase::Issuing,
        }
    }

    /// What a user does next.
    pub(super) fn poll_task(&mut self, slot: u32, cx: &Context<'_>) -> Poll<Task> {
        let Some(slot) = self.users.get_mut(slot as usize) else { return Poll::Pending };
        if let Some(task) = slot.task_next.take() {
            return Poll::Ready(task);
        }
        slot.waker = Some(cx.waker().clone());
        Poll::Pending
    }
}

/// What the pacer said last, as far as the node wants to know at once.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    Issuing,
    Starved,
    Parked,
    Done,
}

/// What a user does.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Task {
    /// An iteration.
    Iterate(Issue),
    /// What is `on_stop`, after this iteration.
    Leave(Issue),
}

/// One user: a task, once it had something to do.
#[derive(Debug, Default)]
pub(super) struct Slot {
    pub(super) task: Option<AbortHandle>,
    /// What it is to do next.
    pub(super) task_next: Option<Task>,
    pub(super) open: bool,
    /// What is open is its `on_stop`.
    is_leaving: bool,
    /// It does nothing more once that has ended.
    retires: bool,
    /// Its last iteration, if an `on_stop` is to follow.
    last: Option<Issue>,
    /// Its iteration began in the warm-up.
    pub(super) is_warm_up: bool,
    /// The request that is under way.
    request: Option<Sent>,
    /// Those that other visitors make for it at the same time.
    others: Vec<Option<Sent>>,
    /// What its `on_start` left. A VU that is cut off comes back as the same.
    pub(super) settled: Option<Rc<Settled>>,
    pub(super) waker: Option<Waker>,
}

/// A request that is under way: its place among those of the flow, and since when.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Sent {
    pub(crate) ordinal: usize,
    pub(crate) since: u64,
    /// Of a subscription, the bytes that came. With any, it has been answered whenever it ends.
    pub(crate) subscribed: u64,
}

impl Sent {
    pub(crate) const fn new(ordinal: usize, since: u64) -> Self {
        Self { ordinal, since, subscribed: 0 }
    }
}

impl Slot {
    /// What one of its visitors has under way.
    pub(super) fn request(&mut self, visitor: usize) -> &mut Option<Sent> {
        if visitor == 0 {
            return &mut self.request;
        }
        if self.others.len() < visitor {
            self.others.resize(visitor, None);
        }
        &mut self.others[visitor - 1]
    }
}

impl State {
    pub(super) fn is_warm_up(&self, slot: u32) -> bool {
        self.users.get(slot as usize).is_some_and(|slot| slot.is_warm_up)
    }

    /// Ends the task of a user, whose connection closes with it; an open iteration is interrupted.
    pub(super) fn cut_off(&mut self, slot: u32) {
        let Some(user) = self.users.get_mut(slot as usize) else { return };
        let (settled, last) = (user.settled.clone(), user.last);
        let user = std::mem::replace(user, Slot { settled, last, ..Slot::default() });
        if let Some(task) = user.task {
            task.abort();
        }
        while self.tasks.try_join_next().is_some() {}
        if user.open {
            self.meter.on_cut(user.request, &user.others);
            if !user.is_leaving {
                self.meter.on_interrupted();
            }
            self.pacer.on_ended(slot);
            self.open -= 1;
        }
    }

    /// The run is over for those that are still open `now`: who was waited for during all of the
    /// `grace`, and longer than for any that was answered, has failed.
    pub(super) fn give_up(&mut self, now: u64, grace: u64) {
        let patience = grace.max(PATIENCE_NS);
        for user in &mut self.users {
            let all = user.others.iter_mut().chain([&mut user.request]);
            for request in all {
                let waited = request.map_or(0, |sent| now.saturating_sub(sent.since));
                if let Some(sent) =
                    request.filter(|sent| waited >= patience && sent.subscribed == 0)
                    && self.meter.on_unanswered(sent.ordinal, waited, user.is_warm_up)
                {
                    *request = None;
                }
            }
        }
    }

    /// A user gets an iteration, which another step `follows` once it is its last.
    pub(super) fn begin(&mut self, issue: Issue, is_warm_up: bool, follows: bool) {
        let Some(user) = self.users.get_mut(issue.slot as usize) else { return };
        user.last = follows.then_some(issue);
        user.is_warm_up = is_warm_up;
        (user.open, user.task_next) = (true, Some(Task::Iterate(issue)));
        self.open += 1;
    }

    /// No user begins another iteration: one without an open one does what is `on_stop`, once.
    /// Whether there was anything to do.
    pub(super) fn dismiss(&mut self, slot: u32) -> bool {
        let user = self.users.get_mut(slot as usize).filter(|user| !user.open);
        let Some(user) = user else { return false };
        let Some(issue) = user.last.take() else { return false };
        (user.open, user.is_leaving, user.task_next) = (true, true, Some(Task::Leave(issue)));
        self.open += 1;
        true
    }

    /// The iteration of a user was its last, for now or for good: what is `on_stop` follows, and
    /// its VU is not free before. Whether there is anything to do.
    pub(super) fn leave(&mut self, slot: u32, retires: bool) -> bool {
        let Some(user) = self.users.get_mut(slot as usize) else { return false };
        user.retires = retires;
        let Some(issue) = user.last.take() else { return false };
        (user.is_leaving, user.task_next) = (true, Some(Task::Leave(issue)));
        true
    }

    /// What a user had open ended.
    pub(super) fn on_ended(&mut self, slot: u32) {
        self.open -= 1;
        let Some(user) = self.users.get_mut(slot as usize) else { return };
        (user.open, user.is_leaving) = (false, false);
        if user.retires { self.pacer.on_retired(slot) } else { self.pacer.on_ended(slot) }
    }
}
