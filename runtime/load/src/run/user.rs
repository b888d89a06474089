//! A virtual user: one task with a browser of its own, executing the flow for one item after
//! another. What is `on_start` it does before its first; if any of that fails, before the next one
//! again. What is `on_stop` it does after its last.
//!
//! A failed request does not end its iteration: the flow goes on, as k6's does. What needs a value
//! that could not be captured is not sent and fails: `/orders/` is not what `/orders/${id}` means.

use std::future::poll_fn;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use futures_util::future::join_all;
use hyperscale_core::plan::expression::{Known, Values as _};
use hyperscale_core::plan::{Handed, Issue, Stop, Walk, When};

use super::Run;
use super::browser::Times;
use super::memory::Memory;
use super::state::Task;
use super::visitor::Visitor;
use crate::clock::now_ns;
use crate::engine::Fuse;
use crate::flow::FlowStep;
use crate::flow::cookies::Jar;

/// How long a loop pauses that went round and round without a request.
const IDLE_NS: u64 = 1_000_000;

/// Works off the items of a slot until it is aborted.
pub(crate) async fn run(run: Rc<Run>, slot: u32) {
    let _fuse = Fuse;
    let (visitor, settled) = (Visitor::new(&run, (slot, 0)), run.settled(slot));
    let mut user = User {
        slot,
        visitor,
        others: Vec::new(),
        is_back: settled.is_some(),
        settled,
        has_started: false,
        retires: false,
        refused: 0,
        again_at: 0,
    };
    loop {
        match poll_fn(|cx| run.poll_task(slot, cx)).await {
            Task::Iterate(issue) => user.iterate(&run, &issue).await,
            Task::Leave(issue) => user.leave(&run, &issue).await,
        }
        // A flow whose every request fails at once must not keep the thread from the others.
        tokio::task::coop::consume_budget().await;
    }
}

#[derive(Debug)]
struct User {
    slot: u32,
    visitor: Visitor,
    /// Who makes the other requests of a `parallel`, each with connections of its own.
    others: Vec<Visitor>,
    /// What `on_start` left, once all of it was good.
    settled: Option<Rc<Settled>>,
    /// It was cut off and has its session from before.
    is_back: bool,
    /// How often in a row what is `on_start` failed.
    refused: u32,
    /// When it may be tried again.
    again_at: u64,
    /// Its iteration has begun, and how late that was is known.
    has_started: bool,
    /// A step ended all that it does.
    retires: bool,
}

/// What every iteration begins with.
#[derive(Debug)]
pub(crate) struct Settled {
    memory: Memory,
    cookies: Jar,
    /// A WebSocket, or a stream of events, was open.
    has_channel: bool,
}

/// What is `on_start` and failed is not tried again sooner, nanoseconds; each time twice as long,
/// so many times.
const AGAIN_AFTER: u64 = 1_000_000_000;
const AGAIN_DOUBLED: u32 = 6;

/// A part of a flow that a VU went through.
#[derive(Clone, Copy, Debug)]
struct Done {
    /// When.
    ended: u64,
    /// Every request of it was good.
    is_good: bool,
    /// A step ended the iteration.
    is_stopped: bool,
    /// And before anything was asked for.
    is_idle: bool,
}

impl User {
    async fn iterate(&mut self, run: &Rc<Run>, issue: &Issue) {
        let now = run.permitted().await;
        self.has_started = false;
        if self.settled.as_ref().is_some_and(|of| of.has_channel) && self.visitor.has_lost_channel()
        {
            // As a real client does, it connects again: else it would be no load from here on.
            self.forget_session(run).await;
        }
        let mut times = Times { started: now, due: run.due(issue) };
        let mut done = self.visit(run, issue, &mut times).await;
        // Whoever ends the session before anything else wants another one for this iteration: its
        // token is about to expire.
        if done.is_idle && self.end_session(run).await {
            times.started = done.ended;
            done = self.visit(run, issue, &mut times).await;
        }
        self.end_session(run).await;
        self.visitor.hang_up(false).await;
        if run.slice.http.no_vu_connection_reuse {
            self.visitor.browser.close();
            self.others.iter_mut().for_each(|other| other.browser.close());
        }
        self.hand_on(run, issue);
        // Whoever was refused or gave up before the flow has done none of it.
        let took = self.has_started.then(|| done.ended.saturating_sub(times.started));
        run.on_iteration(self.slot, took, self.retires, done.ended);
    }

    /// Does the flow, and before it what is `on_start`, if that is due.
    async fn visit(&mut self, run: &Rc<Run>, issue: &Issue, times: &mut Times) -> Done {
        self.begin(run);
        let [once, repeated, _] = &run.flow.acts;
        if !once.is_empty() && self.settled.is_none() && times.started >= self.again_at {
            let first = Times { due: None, ..*times };
            let done = self.walk(run, issue, once.clone(), first).await;
            // The iteration begins here: what came before it is not its time. An arrival that had
            // to wait for it is late nevertheless.
            times.started = done.ended;
            if !done.is_good {
                // A login that is refused again and again may lock an account.
                let after = AGAIN_AFTER << self.refused.min(AGAIN_DOUBLED);
                self.again_at = done.ended.saturating_add(after);
                self.refused = self.refused.saturating_add(1);
            }
            if done.is_stopped {
                let is_back = self.visitor.memory.stopped != Some(Stop::Vu) && !done.is_good;
                let rested = if is_back { Some(rest(run, self.again_at).await) } else { None };
                times.started = rested.unwrap_or(done.ended);
                return Done { is_idle: false, ended: times.started, ..done };
            }
            if done.is_good {
                self.refused = 0;
                self.settle(run);
            }
        }
        if !std::mem::replace(&mut self.has_started, true) {
            run.on_started(self.slot, times.started, times.due);
        }
        self.walk(run, issue, repeated.clone(), *times).await
    }

    /// Does what is `on_stop`, with what its last iteration knew; who has no session has none to
    /// end.
    async fn leave(&mut self, run: &Rc<Run>, issue: &Issue) {
        let [once, _, last] = &run.flow.acts;
        if once.is_empty() || self.settled.is_some() {
            if !self.has_started {
                // It was cut off, and is back with what `on_start` left.
                self.begin(run);
            }
            let times = Times { started: run.permitted().await, due: None };
            self.walk(run, issue, last.clone(), times).await;
        }
        // Whoever comes back after that begins anew.
        self.forget_session(run).await;
        run.on_free(self.slot, now_ns());
    }

    /// Does what a step asked for that ended more than the iteration. Whether the session is over:
    /// what `on_start` left is forgotten then.
    async fn end_session(&mut self, run: &Run) -> bool {
        let stopped = std::mem::take(&mut self.visitor.memory.stopped);
        self.retires |= stopped == Some(Stop::Vu);
        let is_over = stopped == Some(Stop::Session);
        if is_over {
            self.forget_session(run).await;
        }
        is_over
    }

    async fn forget_session(&mut self, run: &Run) {
        self.visitor.hang_up(true).await;
        self.settled = None;
        run.on_settled(self.slot, None);
    }

    /// Does a part of the flow.
    async fn walk(
        &mut self,
        run: &Rc<Run>,
        issue: &Issue,
        part: Range<usize>,
        Times { started, mut due }: Times,
    ) -> Done {
        let steps = &run.slice.workflow.flow;
        let (mut now, mut is_good, mut is_first) = (started, true, true);
        // As an exception ends k6's `setup`.
        let is_strict = run.slice.workflow.repeats && run.slice.workflow.when != When::Always;
        let mut walk = Walk::new(part.start, part.end);
        loop {
            let mut recall = self.visitor.recall(run, issue);
            let draws = recall.draws();
            let next = walk.next(steps, &draws, &mut recall);
            if let Some(place) = self.visitor.memory.not_listed.take() {
                self.visitor.missed(run, place, issue, Times { started: now, due: None });
                is_good = false;
                if is_strict {
                    return Done { ended: now, is_good, is_stopped: true, is_idle: false };
                }
            }
            let Some(place) = next else {
                let is_stopped = walk.is_stopped();
                let is_idle = is_stopped && is_first;
                return Done { ended: now, is_good, is_stopped, is_idle };
            };
            // Whoever is interrupted has handed on what was there to clean up.
            self.hand_on(run, issue);
            now = match &run.flow.steps[place] {
                FlowStep::Think(of) => pause(draws.think(place, walk.nth(), of)).await,
                FlowStep::Pace { span } => {
                    pause(started.saturating_add(*span).saturating_sub(now_ns())).await
                }
                FlowStep::Request(request) => {
                    let started = if is_first { now } else { run.permitted().await };
                    let times = Times { started, due: due.take() };
                    let asked = self.visitor.request(run, request, issue, times);
                    let (ended, was_good) = asked.await;
                    if !was_good && self.visitor.is_stuck_at(request) {
                        return Box::pin(self.give_up(run, ended)).await;
                    }
                    is_good &= was_good;
                    ended
                }
                FlowStep::Together(count) => {
                    let started = if is_first { now } else { run.permitted().await };
                    let places = place + 1..place + 1 + count;
                    let times = Times { started, due: due.take() };
                    let (ended, were_good) = self.together(run, issue, places, times).await;
                    is_good &= were_good;
                    ended
                }
                FlowStep::Control => pause(IDLE_NS).await,
            };
            if is_strict && !is_good {
                return Done { ended: now, is_good, is_stopped: true, is_idle: false };
            }
            is_first = false;
        }
    }

    /// Ends an iteration that goes round on something that is closed. In a closed loop the next
    /// would do the same at once, so the VU rests until `on_start` may be tried again.
    async fn give_up(&self, run: &Run, mut ended: u64) -> Done {
        if !run.slice.workflow.executor.is_open_loop() {
            ended = rest(run, self.again_at.max(ended + IDLE_NS)).await;
        }
        Done { ended, is_good: false, is_stopped: true, is_idle: false }
    }

    fn hand_on(&mut self, run: &Run, issue: &Issue) {
        if !run.slice.workflow.hands_on.is_empty() {
            let recall = self.visitor.recall(run, issue);
            let slots = run.slice.workflow.hands_on.iter();
            let handed = slots.map(|slot| Handed::new(&recall.read(Known::Captured(*slot))));
            run.on_handed(&handed.collect::<Vec<_>>());
        }
    }

    /// Makes requests at the same time; when the last ended, and whether all were good.
    async fn together(
        &mut self,
        run: &Rc<Run>,
        issue: &Issue,
        places: Range<usize>,
        times: Times,
    ) -> (u64, bool) {
        let requests = run.flow.steps[places].iter().filter_map(|step| match step {
            FlowStep::Request(request) => Some(&**request),
            _ => None,
        });
        let requests: Vec<_> = requests.collect();
        while self.others.len() + 1 < requests.len() {
            self.others.push(self.visitor.beside(run, (self.slot, self.others.len() + 1)));
        }
        for other in self.others.iter_mut().take(requests.len() - 1) {
            other.memory.clone_from(&self.visitor.memory);
            other.browser.cookies.clone_from(&self.visitor.browser.cookies);
        }
        let all = std::iter::once(&mut self.visitor).chain(&mut self.others).zip(&requests);
        let asked = all.enumerate().map(|(place, (visitor, request))| {
            // An arrival's latency is that of one request.
            let due = times.due.filter(|_| place == 0);
            visitor.request(run, request, issue, Times { due, ..times })
        });
        let ended = join_all(asked).await;
        for (other, request) in self.others.iter().zip(&requests[1..]) {
            self.visitor.hear(other, request);
        }
        let last = ended.iter().map(|(ended, _)| *ended).max().unwrap_or(times.started);
        (last, ended.iter().all(|(_, is_good)| *is_good))
    }

    /// Every iteration begins with the values that `on_start` gave, and with nothing else. A
    /// session's cookies last as long as it does: the target may renew them with any response.
    fn begin(&mut self, run: &Run) {
        let settled = self.settled.as_deref();
        self.visitor.memory.begin(settled.map(|settled| &settled.memory));
        let cookies = &mut self.visitor.browser.cookies;
        match settled {
            Some(settled) if std::mem::take(&mut self.is_back) => {
                cookies.clone_from(&settled.cookies);
            }
            None if !run.slice.http.no_cookies_reset => cookies.clear(),
            Some(_) | None => {}
        }
    }

    fn settle(&mut self, run: &Run) {
        let has_channel = self.visitor.settle();
        let (memory, cookies) = (self.visitor.memory.clone(), self.visitor.browser.cookies.clone());
        let settled = Rc::new(Settled { memory, cookies, has_channel });
        run.on_settled(self.slot, Some(settled.clone()));
        self.settled = Some(settled);
    }
}

/// Waits until an instant, or until nothing more is issued; the time after it.
async fn rest(run: &Run, until: u64) -> u64 {
    let over = run.over.notified();
    if !run.is_done() {
        let span = until.saturating_sub(now_ns());
        tokio::select! {
            () = over => {}
            () = tokio::time::sleep(Duration::from_nanos(span)) => {}
        }
    }
    now_ns()
}

/// Waits for so many nanoseconds; the time after it.
async fn pause(span: u64) -> u64 {
    tokio::time::sleep(Duration::from_nanos(span)).await;
    now_ns()
}
