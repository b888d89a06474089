//! One run of the engine: paces its users, holds its permit, reports its totals.
//!
//! The core's `Pacer` decides what is issued; this asks it whenever something happened (an
//! iteration ended, a permit came, an alarm rang), hands items to users, and looks at the clock.
//! A user compares the permit with the clock again right before every request it writes, so that
//! nothing leaves after the permit ended however long the thread was stalled between.
//! What is open when a permit ends is interrupted, and its connection closed.
//!
//! Totals are cut at whole plan seconds: the first thing that ends in a later second, or the tick
//! when nothing does, first reports what there was before. Reports and progress are dropped when
//! the node's queue is full, because the next one contains them; `Prepared` and `Ended` wait.
//!
//! It opens no connection and knows no HTTP: `user` does.

#[cfg_attr(not(target_os = "linux"), path = "coarse_alarm.rs")]
mod alarm;
mod browser;
pub(super) mod cap;
pub(super) mod execute;
mod memory;
mod meter;
mod prepared;
pub(super) mod room;
pub(super) mod routes;
mod sockets;
mod state;
mod supplies;
mod user;
mod visitor;
mod watch;
mod zero;

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll};

use hyperscale_core::effect::Permit;
use hyperscale_core::ids::RunId;
use hyperscale_core::input::{EngineEvent, Input, Progress};
use hyperscale_core::plan::expression::Value;
use hyperscale_core::plan::{Handed, Issue, Pace, PlanTime, Record, Slice};
use tokio::sync::{Notify, mpsc};

use crate::flow::template::Scratch;
use crate::flow::{Checked, Flow, nanos};
use crate::http::connection::Shared;
use crate::http::exchange::Exchange;
use crate::http::route::Route;
use crate::sources::Sources;
use cap::Part;
pub(super) use prepared::Prepared;
use state::{Phase, Sent, State, Task};
use user::Settled;
use watch::Watch;
use zero::{clock_time, plan_time};

/// The shortest sleep of a run's own task: arrivals that are closer together leave together.
pub(super) const NAP_NS: u64 = 100_000;

/// A run that is ready, and what its users need.
#[derive(Debug)]
pub(super) struct Run {
    id: RunId,
    pub(super) slice: Slice,
    pub(super) flow: Flow,
    pub(super) shared: Rc<Shared>,
    /// One for each host of the flow.
    pub(super) routes: Vec<Rc<Route>>,
    pub(super) sources: Arc<Sources>,
    pub(super) scratch: RefCell<Scratch>,
    /// Of the plan's `max_rps`.
    part: Option<Part>,
    events: mpsc::Sender<Input>,
    permit: Cell<Option<Permit>>,
    /// A new permit came.
    permitted: Notify,
    /// The run's own task has something to look at.
    attention: Notify,
    /// Nothing more is issued.
    over: Notify,
    /// When the run's own task will look at the clock next.
    armed: Cell<u64>,
    /// The end of the plan second that is open, in nanoseconds of the clock.
    cut_at: Cell<u64>,
    /// The counters that the node was told last.
    told: Cell<Progress>,
    /// Most items that one look at the clock may issue: 1 ms of arrivals.
    batch: usize,
    state: RefCell<State>,
}

impl Run {
    /// A run without a permit.
    pub(super) fn new(prepared: Prepared) -> Rc<Self> {
        let state = RefCell::new(State::new(&prepared.slice, &prepared.flow));
        let batch = prepared.batch();
        let Prepared { id, slice, part, flow, routes, events, sources } = prepared;
        let shared = Rc::<Shared>::default();
        shared.keeps_dates.set(flow.reads_certificate);
        Rc::new(Self {
            id,
            batch,
            slice,
            flow,
            shared,
            routes,
            sources,
            scratch: RefCell::default(),
            part,
            events,
            permit: Cell::new(None),
            permitted: Notify::new(),
            attention: Notify::new(),
            over: Notify::new(),
            armed: Cell::new(u64::MAX),
            cut_at: Cell::new(u64::MAX),
            told: Cell::default(),
            state,
        })
    }

    /// Replaces the permit and lets waiting users look at it.
    pub(super) fn on_permit(&self, permit: Permit) {
        let mut state = self.state.borrow_mut();
        if !self.is_permitted() {
            state.watch = Watch::start(crate::clock::now_ns());
        }
        self.permit.set(Some(permit));
        state.pacer.permit(permit.ceiling);
        permit.vus.into_iter().for_each(|vus| state.pacer.tell_vus(vus));
        if permit.closes {
            state.pacer.close();
        }
        if state.phase == Phase::Starved {
            // If it still is, the node is told again.
            self.told.set(Progress::default());
        }
        self.cut_at.set(self.cut_after(state.second));
        self.permitted.notify_waiters();
    }

    /// Asks the pacer and hands out what it issues; returns when it wants to be asked again.
    pub(super) fn pump(self: &Rc<Self>, now: u64) -> u64 {
        let Some(permit) = self.permit.get() else { return u64::MAX };
        let mut state = self.state.borrow_mut();
        let at = plan_time(now, &permit);
        let permitted = self.permits(now);
        self.part.iter().for_each(|part| part.lend(permitted));
        for _ in 0..self.batch {
            let pace = state.pacer.next(at, permitted);
            let (phase, wake) = match pace {
                Pace::Issue(issue) => {
                    self.hand(&mut state, issue);
                    continue;
                }
                Pace::Cut(slot) => {
                    state.cut_off(slot);
                    continue;
                }
                Pace::WaitUntil(due) => (Phase::Issuing, Some(due)),
                Pace::Busy(wake) => (Phase::Issuing, wake),
                Pace::Starved(wake) => (Phase::Starved, wake),
                Pace::Parked => (Phase::Parked, None),
                Pace::Done => (Phase::Done, None),
            };
            if phase != std::mem::replace(&mut state.phase, phase) && phase != Phase::Issuing {
                if phase == Phase::Done {
                    self.over.notify_waiters();
                    (0..self.slice.share.vus).for_each(|slot| self.dismiss(&mut state, slot));
                }
                self.on_progress(&state);
                self.attention.notify_one();
            }
            return wake.map_or(u64::MAX, |due| clock_time(due, &permit));
        }
        now
    }

    fn hand(self: &Rc<Self>, state: &mut State, issue: Issue) {
        let is_warm_up = issue.due < PlanTime::at(self.slice.workflow.warm_up);
        state.begin(issue, is_warm_up, self.flow.takes_leave);
        self.rouse(state, issue.slot);
    }

    fn dismiss(self: &Rc<Self>, state: &mut State, slot: u32) {
        // Without a permit another run may have the VUs by now.
        if self.permits(crate::clock::now_ns()) && state.dismiss(slot) {
            self.rouse(state, slot);
        }
    }

    /// A user has something to do.
    fn rouse(self: &Rc<Self>, state: &mut State, slot: u32) {
        let Some(user) = state.users.get_mut(slot as usize) else { return };
        if user.task.is_none() {
            user.task = Some(state.tasks.spawn_local(user::run(self.clone(), slot)));
        } else if let Some(waker) = user.waker.take() {
            waker.wake();
        }
    }

    /// What a user does next.
    pub(super) fn poll_task(&self, slot: u32, cx: &Context<'_>) -> Poll<Task> {
        self.state.borrow_mut().poll_task(slot, cx)
    }

    /// Returns, as soon as the permit allows it, the present; for every request anew.
    pub(super) async fn permitted(&self) -> u64 {
        loop {
            let now = crate::clock::now_ns();
            if self.permits(now) {
                return now;
            }
            self.permitted.notified().await;
        }
    }

    /// Waits until `max_rps` lets another request leave; returns the present.
    pub(super) async fn turn(&self, now: u64) -> u64 {
        let Some(part) = &self.part else { return now };
        let mut was_held = false;
        loop {
            was_held |= part.turn().await;
            let now = crate::clock::now_ns();
            if self.permits(now) {
                self.state.borrow_mut().meter.held += u64::from(was_held);
                return now;
            }
            // The turn is lost: else all that waited for a permit would leave at once.
            self.permitted().await;
        }
    }

    /// Whether a request may leave at this instant.
    pub(super) fn permits(&self, now: u64) -> bool {
        self.permit.get().is_some_and(|permit| now < permit.until.as_nanos())
    }

    /// The instant of the clock at which an item was due, for open loops.
    pub(super) fn due(&self, issue: &Issue) -> Option<u64> {
        let is_open_loop = self.slice.workflow.executor.is_open_loop();
        let permit = self.permit.get().filter(|_| is_open_loop)?;
        Some(clock_time(issue.due, &permit))
    }

    /// An item starts now.
    pub(super) fn on_started(&self, slot: u32, now: u64, due: Option<u64>) {
        let Some(due) = due else { return };
        let mut state = self.state.borrow_mut();
        if !state.is_warm_up(slot) {
            state.meter.on_started(now.saturating_sub(due));
        }
    }

    /// A VU did what is `on_start`, or has to do it again.
    pub(super) fn on_settled(&self, slot: u32, settled: Option<Rc<Settled>>) {
        if let Some(slot) = self.state.borrow_mut().users.get_mut(slot as usize) {
            slot.settled = settled;
        }
    }

    /// What that left.
    pub(super) fn settled(&self, slot: u32) -> Option<Rc<Settled>> {
        self.state.borrow().users.get(slot as usize)?.settled.clone()
    }

    /// A VU went through the group at a place of the flow, in so many nanoseconds.
    pub(super) fn on_group(&self, slot: u32, place: usize, took: u64) {
        let Some(group) = self.flow.groups.iter().position(|group| *group == place) else { return };
        let mut state = self.state.borrow_mut();
        if !state.is_warm_up(slot) {
            state.meter.on_group(group, took);
        }
    }

    /// An iteration ended with these values for workflows that come after.
    pub(super) fn on_handed(&self, handed: &[Handed]) {
        self.state.borrow_mut().meter.on_handed(handed);
    }

    /// A sample of a metric of the plan's own.
    pub(super) fn on_recorded(&self, slot: u32, of: &Record, value: &Value) {
        let mut state = self.state.borrow_mut();
        if !state.is_warm_up(slot) {
            state.meter.on_recorded(of, value);
        }
    }

    /// A request is about to be written, or must wait for a permit again.
    pub(super) fn on_request(&self, (slot, visitor): (u32, usize), sent: Option<Sent>) {
        if let Some(slot) = self.state.borrow_mut().users.get_mut(slot as usize) {
            *slot.request(visitor) = sent;
        }
    }

    /// A request ended.
    pub(super) fn on_exchange(
        &self,
        (slot, visitor): (u32, usize),
        exchange: &Exchange,
        verdict: &Checked,
        due: Option<u64>,
    ) {
        let mut state = self.state.borrow_mut();
        self.cut(&mut state, exchange.ended);
        state.watch.on_request();
        let is_warm_up = state.is_warm_up(slot);
        let user = state.users.get_mut(slot as usize);
        let request = user.and_then(|user| user.request(visitor).take());
        match request {
            None => {}
            Some(_) if is_warm_up => state.meter.on_warm_exchange(verdict.failure.is_some()),
            Some(Sent { ordinal, .. }) => {
                let latency = due.map(|due| exchange.ended.saturating_sub(due));
                state.meter.on_exchange(ordinal, exchange, verdict, latency);
            }
        }
    }

    /// An iteration is over, which took so long if its flow was begun; `retires`: it was its user's
    /// last.
    pub(super) fn on_iteration(
        self: &Rc<Self>,
        slot: u32,
        took: Option<u64>,
        retires: bool,
        now: u64,
    ) {
        let mut state = self.state.borrow_mut();
        self.cut(&mut state, now);
        match took {
            None => state.meter.on_interrupted(),
            Some(_) if state.is_warm_up(slot) => state.meter.on_warm_iteration(),
            Some(took) => state.meter.on_iteration(took),
        }
        let is_last = retires || state.phase == Phase::Done || self.is_off_duty(&state, slot, now);
        if is_last && state.leave(slot, retires) {
            return;
        }
        drop(state);
        self.on_free(slot, now);
    }

    /// Whether a user that has something to do at its end has to leave now.
    fn is_off_duty(&self, state: &State, slot: u32, now: u64) -> bool {
        let permit = self.permit.get().filter(|_| self.flow.takes_leave);
        permit.is_some_and(|permit| state.pacer.is_off_duty(slot, plan_time(now, &permit)))
    }

    /// A user has nothing open any more.
    pub(super) fn on_free(self: &Rc<Self>, slot: u32, now: u64) {
        let mut state = self.state.borrow_mut();
        state.on_ended(slot);
        let idle = state.open == 0;
        drop(state);
        let wake = self.pump(now).saturating_add(NAP_NS);
        if wake < self.armed.get() || idle && self.is_done() {
            self.attention.notify_one();
        }
    }

    /// Until the own task has something to look at.
    pub(super) async fn attention(&self) {
        self.attention.notified().await;
    }

    /// The own task sleeps until then.
    pub(super) fn arm(&self, at: u64) {
        self.armed.set(at);
    }

    /// The own task was to look at the clock at `due` and does so `now`.
    pub(super) fn on_woken(&self, due: u64, now: u64) {
        let lag = &mut self.state.borrow_mut().watch.lag;
        *lag = (*lag).max(now.saturating_sub(due));
    }

    /// Whether a first permit came.
    pub(super) fn is_permitted(&self) -> bool {
        self.permit.get().is_some()
    }

    /// Whether nothing will be issued any more.
    pub(super) fn is_done(&self) -> bool {
        self.state.borrow().phase == Phase::Done
    }

    /// Whether another run goes on with what is left.
    pub(super) fn is_closed(&self) -> bool {
        self.state.borrow().pacer.is_closed()
    }

    /// Whether an item is open.
    pub(super) fn is_busy(&self) -> bool {
        self.state.borrow().open > 0
    }

    /// When no more iterations begin; those that are open have their `graceful_stop` from then.
    pub(super) fn issuing_ends(&self) -> u64 {
        let ends = self.state.borrow().pacer.issuing_ends();
        self.permit.get().map_or(u64::MAX, |permit| clock_time(ends, &permit))
    }

    /// Reports the plan second that passed, if one did.
    pub(super) fn on_tick(&self, now: u64) {
        self.cut(&mut self.state.borrow_mut(), now);
    }

    /// Tells the node how far the run is.
    pub(super) fn report_progress(&self) {
        self.on_progress(&self.state.borrow());
    }

    fn on_progress(&self, state: &State) {
        let progress = state.pacer.progress();
        if progress != self.told.get()
            && self.tell(EngineEvent::Progressed { run: self.id, progress })
        {
            self.told.set(progress);
        }
    }

    /// Whether the node will hear it. A full queue loses nothing: the next report contains this
    /// one.
    fn tell(&self, event: EngineEvent) -> bool {
        self.events.try_send(Input::Engine(Box::new(event))).is_ok()
    }

    fn cut(&self, state: &mut State, now: u64) {
        if now < self.cut_at.get() {
            return;
        }
        let Some(permit) = self.permit.get() else { return };
        let second = plan_time(now, &permit).second();
        if second > state.second {
            // A run that took over from another saw nothing of the seconds before.
            let seen = state.watch.seconds(now).min(second - state.second);
            let (window, thousandths) = state.watch.look(now);
            self.tell(EngineEvent::Measured { run: self.id, thousandths });
            state.meter.on_watched(seen, window);
            state.second = second;
            let progress = state.pacer.progress();
            let totals = Box::new(state.meter.totals(progress.dropped));
            self.tell(EngineEvent::Reported { run: self.id, second, progress, totals });
        }
        self.cut_at.set(self.cut_after(state.second));
    }

    fn cut_after(&self, second: u32) -> u64 {
        let next = PlanTime::ZERO.after(std::time::Duration::from_secs(u64::from(second) + 1));
        self.permit.get().map_or(u64::MAX, |permit| clock_time(next, &permit))
    }

    /// When the newest permit ends.
    pub(super) fn permitted_until(&self) -> u64 {
        self.permit.get().map_or(u64::MAX, |permit| permit.until.as_nanos())
    }

    /// Whether the target may have an item or a session of it open.
    pub(super) fn is_present(&self) -> bool {
        self.is_busy() || self.state.borrow().pacer.has_sessions()
    }

    /// Whether something is open that no permit covers any more.
    pub(super) fn has_lapsed(&self, now: u64) -> bool {
        self.is_present() && !self.permits(now)
    }

    /// Interrupts what is open and closes every connection: another worker may be about to take
    /// over, and a target must never see the VUs of both.
    pub(super) async fn interrupt(&self) {
        let mut tasks = std::mem::take(&mut self.state.borrow_mut().tasks);
        self.routes.iter().for_each(|route| route.close());
        tasks.shutdown().await;
        let mut state = self.state.borrow_mut();
        for slot in 0..self.slice.share.vus {
            state.cut_off(slot);
        }
        state.pacer.on_interrupted();
    }

    /// Ends the run and gives the last event.
    pub(super) async fn end(&self, completed: bool) -> EngineEvent {
        if completed {
            let grace = nanos(&self.slice.workflow.graceful_stop);
            self.state.borrow_mut().give_up(crate::clock::now_ns(), grace);
        }
        self.interrupt().await;
        let mut state = self.state.borrow_mut();
        let State { meter, pacer, .. } = &mut *state;
        let progress = pacer.progress();
        let totals = Box::new(meter.totals(progress.dropped));
        let at = self.permit.get().map(|permit| plan_time(crate::clock::now_ns(), &permit));
        EngineEvent::Ended { run: self.id, at, completed, progress, totals }
    }
}
