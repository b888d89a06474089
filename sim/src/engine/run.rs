//! One run in a simulated engine: the core's pacer, drawn service times, advanced in batches.
//!
//! Instants are nanoseconds of the worker's clock. A batch replays what happened since the last, in
//! order: cuts at plan seconds, ends of steps, issues, each compared with `until` at its instant.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use hyperscale_core::effect::Permit;
use hyperscale_core::ids::RunId;
use hyperscale_core::input::{EngineEvent, Progress};
use hyperscale_core::plan::{Draws, Issue, Pace, Pacer, PlanTime, Slice, Step, Work};
use hyperscale_core::stats::WarmUp;
use hyperscale_core::time::Instant;

use super::Scene;
use super::cap::Cap;
use super::duty::Duty;
use super::meter::{Meter, Outcome};
use super::target::Asked;
use super::user::{Script, User};
use crate::streams::Stream;

const SECOND: i64 = 1_000_000_000;
/// Local nanoseconds between two `Progressed`; all runs of an engine tell at the same instants.
pub const BEAT_NS: u64 = 100_000_000;
/// How often a run is advanced whose ceiling may hold it up, local nanoseconds.
const HUNGRY_NS: u64 = 10_000_000;

/// What a batch wants to tell the node.
pub type Told = Vec<EngineEvent>;

/// One run.
#[derive(Debug)]
pub struct Run {
    id: RunId,
    place: usize,
    pacer: Pacer,
    duty: Duty,
    cap: Option<Cap>,
    warm_up: PlanTime,
    /// Shards of its part.
    shards: u64,
    script: Script,
    /// Of each step, its place among the requests.
    ordinals: Vec<usize>,
    /// The plan's seed, and its VUs before this workflow's.
    seed: (u64, u64),
    open_loop: bool,
    lets_finish: bool,
    graceful_ns: i64,
    permit: Option<Permit>,
    cursor: u64,
    ends: BinaryHeap<Reverse<(u64, u32)>>,
    /// Those that had something to do.
    users: Vec<User>,
    captures: u16,
    meter: Meter,
    next_beat: u64,
    /// Nothing happens before, if nothing is said to it.
    idle_until: u64,
    next_second: i64,
    ended: u64,
    is_starved: bool,
    told_starved: bool,
    /// The counters that were told last.
    told: Progress,
    /// It has said `Ended`.
    pub is_over: bool,
    /// It was told to begin nothing more, whether it listened or not.
    pub is_announced: bool,
    /// How many VUs there were when it began, where users change that.
    pub first_vus: Option<u32>,
}

impl Run {
    /// A prepared run. `place` is its place in the ground truth.
    pub fn new(id: RunId, slice: &Slice, place: usize, now: Instant) -> Self {
        let (mut requests, script) = (0, Script::of(&slice.workflow));
        let ordinals = script.steps.iter().map(|step| {
            requests += usize::from(step.request().is_some());
            requests.saturating_sub(1)
        });
        let ordinals = ordinals.collect();
        Self {
            id,
            place,
            pacer: Pacer::new(slice),
            duty: Duty::new(slice),
            cap: slice.max_rps_micro.map(Cap::new),
            warm_up: PlanTime::at(slice.workflow.warm_up),
            shards: slice.share.stripe.stride,
            script,
            ordinals,
            seed: (slice.seed, slice.vu_base),
            open_loop: slice.workflow.executor.is_open_loop(),
            lets_finish: matches!(slice.workflow.executor.work(), Work::Timed | Work::Shared(_)),
            graceful_ns: slice.workflow.graceful_stop.as_nanos() as i64,
            permit: None,
            cursor: now.as_nanos(),
            ends: BinaryHeap::new(),
            users: Vec::new(),
            captures: slice.workflow.captures,
            meter: Meter::new(requests),
            next_beat: (now.as_nanos() / BEAT_NS + 1) * BEAT_NS,
            idle_until: 0,
            next_second: 1,
            ended: 0,
            is_starved: false,
            told_starved: false,
            told: Progress::default(),
            is_over: false,
            is_announced: false,
            first_vus: slice.workflow.executor.told_vus(),
        }
    }

    /// Its place in the ground truth.
    pub fn place(&self) -> usize {
        self.place
    }

    /// New bounds, at an instant up to which the run was advanced.
    pub fn permit(&mut self, permit: Permit) {
        self.pacer.permit(permit.ceiling);
        if let Some(vus) = permit.vus {
            self.pacer.tell_vus(vus);
            self.duty.tell(vus);
        }
        if permit.closes {
            self.pacer.close();
            self.duty.close();
        }
        let went_ahead = self.permit.is_none_or(|last| permit.zero < last.zero);
        self.duty.on_permit(permit.until.as_nanos(), went_ahead);
        self.permit = Some(permit);
        self.told_starved = false;
        self.idle_until = 0;
    }

    /// Whether a stop now would cut off VUs of a closed loop that nobody told to finish.
    pub fn is_hasty(&self) -> bool {
        let is_open = self.lets_finish && self.users.iter().any(|user| user.is_open);
        is_open && !self.is_announced && self.graceful_ns >= SECOND
    }

    /// When the run wants to be advanced at the latest.
    pub fn next(&self) -> u64 {
        if self.permit.is_none() {
            return u64::MAX;
        }
        if self.open_loop {
            // Before something happens there is nothing to tell.
            self.next_beat.max(self.idle_until.div_ceil(BEAT_NS).saturating_mul(BEAT_NS))
        } else {
            self.next_beat.min(self.cursor + HUNGRY_NS)
        }
    }

    /// The counters as of the cursor.
    pub fn progress(&self) -> Progress {
        Progress { starved: self.is_starved, ..self.pacer.progress() }
    }

    /// Everything that happened up to `now`.
    pub fn advance(&mut self, now: u64, scene: &mut Scene<'_>, told: &mut Told) {
        let Some(permit) = self.permit else {
            self.cursor = now;
            return;
        };
        while !self.is_over {
            self.cut_seconds(permit, scene, told);
            self.end_stages(permit, scene);
            if self.cursor >= permit.until.as_nanos() {
                self.interrupt(scene);
            }
            let wake = self.issue(permit, scene);
            let Some(wake) = wake else {
                self.finish(!self.pacer.is_closed(), scene, told);
                return;
            };
            self.idle_until = wake.min(self.next_end()).min(self.second_ends(permit));
            if self.cursor < permit.until.as_nanos() {
                self.idle_until = self.idle_until.min(permit.until.as_nanos());
            }
            let next = self.idle_until.min(now);
            if self.cursor >= now {
                break;
            }
            self.cursor = next.max(self.cursor + 1).min(now);
        }
        let holds = |user: &User| user.holds_session(&self.script);
        if self.cursor >= permit.until.as_nanos() && self.users.iter().any(holds) {
            scene.on_outlasted(self.id);
        }
        scene.on_duty(self.place, &self.duty);
        let is_starving = self.is_starved && !self.told_starved;
        let progress = self.progress();
        if is_starving || (now >= self.next_beat && progress != self.told) {
            self.told_starved |= is_starving;
            self.told = progress;
            told.push(EngineEvent::Progressed { run: self.id, progress });
        }
        while self.next_beat <= now {
            self.next_beat += BEAT_NS;
        }
    }

    /// What is open ends here: the target sees its connections closed.
    fn interrupt(&mut self, scene: &mut Scene<'_>) {
        for slot in 0..self.users.len() as u32 {
            self.cut_off(slot, scene);
        }
        self.pacer.on_interrupted();
        self.ends.clear();
        self.cap.iter_mut().for_each(|cap| cap.forget(self.cursor));
    }

    /// What one VU has open ends here.
    fn cut_off(&mut self, slot: u32, scene: &mut Scene<'_>) {
        let user = &mut self.users[slot as usize];
        // An engine minds idle VUs only on the word of its pacer.
        if (user.is_open || self.pacer.has_sessions()) && user.hang_up(&self.script) {
            scene.truth.on_closed(self.place, scene.true_at(self.cursor));
        }
        if !std::mem::replace(&mut user.is_open, false) {
            return;
        }
        let is_asking = user.is_sent && self.script.steps[user.place].request().is_some();
        let step = is_asking.then(|| self.ordinals[user.place]);
        self.ends.retain(|Reverse((_, of))| *of != slot);
        let is_iteration = !std::mem::take(&mut user.is_leaving);
        let keeps_slot = std::mem::take(&mut user.keeps_slot) || is_iteration;
        self.meter.on_interrupted(is_iteration, step);
        if keeps_slot {
            self.pacer.on_ended(slot);
            self.duty.on_ended(slot);
        }
        scene.truth.on_closed(self.place, scene.true_at(self.cursor));
    }

    /// Ends the run: what is open is interrupted.
    pub fn finish(&mut self, completed: bool, scene: &mut Scene<'_>, told: &mut Told) {
        self.interrupt(scene);
        self.is_over = true;
        self.is_starved = false;
        let progress = self.progress();
        self.meter.dropped = progress.dropped;
        let totals = Box::new(self.meter.totals());
        let over = scene.true_at(self.cursor);
        let cut = self.meter.cut((u32::MAX, over), &totals, progress);
        scene.on_duty(self.place, &self.duty);
        let truth = &mut scene.truth.runs[self.place];
        truth.end = Some(cut);
        truth.over = Some(over);
        if completed {
            truth.shape = self.duty.whole(progress.dropped);
        }
        let at = self.permit.map(|permit| self.plan_time(permit, self.cursor));
        told.push(EngineEvent::Ended { run: self.id, at, completed, progress, totals });
    }

    fn plan_time(&self, permit: Permit, at: u64) -> PlanTime {
        PlanTime::from_nanos(at as i64 - permit.zero.as_nanos() as i64)
    }

    fn local(permit: Permit, at: PlanTime) -> u64 {
        (permit.zero.as_nanos() as i64).saturating_add(at.as_nanos()).max(0) as u64
    }

    fn second_ends(&self, permit: Permit) -> u64 {
        Self::local(permit, PlanTime::from_nanos(self.next_second * SECOND))
    }

    fn next_end(&self) -> u64 {
        self.ends.peek().map_or(u64::MAX, |Reverse((end, _))| *end)
    }

    fn cut_seconds(&mut self, permit: Permit, scene: &mut Scene<'_>, told: &mut Told) {
        while self.second_ends(permit) <= self.cursor {
            let second = self.next_second as u32;
            self.next_second += 1;
            self.meter.watched += 1;
            let (entity, at) = (1 << 51 | self.place as u64, u64::from(second));
            let window = scene.streams.draw(Stream::Load, entity, at);
            self.meter.saturated += u64::from(window.chance(100_000));
            let progress = self.progress();
            self.meter.dropped = progress.dropped;
            let totals = Box::new(self.meter.totals());
            let at = scene.true_at(self.cursor);
            let cut = self.meter.cut((second, at), &totals, progress);
            scene.truth.runs[self.place].cuts.push(cut);
            let thousandths = window.within(0, 4) as u32;
            told.push(EngineEvent::Measured { run: self.id, thousandths });
            told.push(EngineEvent::Reported { run: self.id, second, progress, totals });
        }
    }

    fn end_stages(&mut self, permit: Permit, scene: &mut Scene<'_>) {
        while let Some(Reverse((end, slot))) = self.ends.peek().copied() {
            if end > self.cursor {
                return;
            }
            self.ends.pop();
            if std::mem::take(&mut self.users[slot as usize].is_held) {
                self.send(slot, end, permit, scene);
                continue;
            }
            self.on_step_ended(slot, end, scene);
            self.next_step(slot, end, permit, scene);
        }
    }

    fn on_step_ended(&mut self, slot: u32, end: u64, scene: &mut Scene<'_>) {
        let user = &mut self.users[slot as usize];
        let Some(request) = self.script.steps[user.place].request() else { return };
        let us = (end - user.place_began) / 1_000;
        let is_first = user.on_answered(request, scene.captured(self.id, user));
        if !self.script.hands_on.is_empty() {
            let handed = user.handed(&self.script);
            scene.truth.on_handed(self.id, &handed);
            self.meter.on_handed(handed);
        }
        let latency = (self.open_loop && is_first).then(|| end.saturating_sub(user.due) / 1_000);
        if user.is_warm_up {
            let failed = u64::from(user.outcome != Outcome::Ok);
            self.meter.warm_up.merge(WarmUp { iterations: 0, requests: 1, failed });
        } else {
            self.meter.on_request(self.ordinals[user.place], user.outcome, (us, latency));
        }
    }

    /// Starts the VU's next step, or ends its iteration.
    fn next_step(&mut self, slot: u32, at: u64, permit: Permit, scene: &mut Scene<'_>) {
        let plan_at = self.plan_time(permit, at);
        let user = &mut self.users[slot as usize];
        let goes_on = user.goes_on(&self.script, at);
        let recorded = user.recorded();
        if !user.is_warm_up {
            self.meter.on_recorded(recorded);
        }
        if !goes_on {
            user.is_open = false;
            if self.script.has_blocks || user.is_leaving {
                scene.truth.on_walked(self.id, &self.script, user);
            }
            if std::mem::take(&mut user.is_leaving) {
                let keeps_slot = std::mem::take(&mut user.keeps_slot);
                scene.truth.on_closed(self.place, scene.true_at(at));
                return if keeps_slot {
                    self.free(slot)
                };
            }
            let us = (at - user.began) / 1_000;
            if user.is_warm_up {
                self.meter.warm_up.iterations += 1;
            } else {
                self.meter.on_iteration(us);
            }
            self.ended += 1;
            scene.truth.on_closed(self.place, scene.true_at(at));
            let is_last = user.retires() || self.pacer.is_off_duty(slot, plan_at);
            if is_last && at < permit.until.as_nanos() && user.is_to_leave(&self.script) {
                user.leave(&self.script, at);
                user.keeps_slot = true;
                return self.next_step(slot, at, permit, scene);
            }
            return self.free(slot);
        }
        let us = match &self.script.steps[user.place] {
            Step::Think(pause) => {
                let [min, max] = [pause.shortest(), pause.longest()];
                let span = (min.as_micros() as u64, max.as_micros() as u64);
                scene.think(self.id, user.draws.index, span)
            }
            Step::Block(_) => 1_000,
            Step::Pace(span) => (span.as_micros() as u64).saturating_sub((at - user.began) / 1_000),
            _ => {
                let turn = self.cap.as_mut().map_or(at, |cap| cap.turn(at));
                if turn > at {
                    (user.is_sent, user.is_held) = (false, true);
                    self.meter.held += 1;
                    self.ends.push(Reverse((turn, slot)));
                    return;
                }
                return self.send(slot, at, permit, scene);
            }
        };
        (user.place_began, user.is_sent) = (at, true);
        self.ends.push(Reverse((at + us * 1_000, slot)));
    }

    /// The VU's request leaves, unless the permit has ended: then it is interrupted before
    /// anything else happens.
    fn send(&mut self, slot: u32, at: u64, permit: Permit, scene: &mut Scene<'_>) {
        let user = &mut self.users[slot as usize];
        let Some(request) = self.script.steps[user.place].request() else { return };
        user.is_sent = at < permit.until.as_nanos();
        if !user.is_sent {
            return;
        }
        let (now, timeout_us) = (scene.true_at(at), request.timeout.as_micros() as u64);
        scene.truth.on_request(self.place, now);
        let (index, nth, open) = (user.draws.index, user.nth(), self.duty.open());
        let asked = Asked { run: self.id, index, nth, at: now, open: open * self.shards };
        let answer = scene.answer(asked);
        let in_time = answer.after_us.filter(|us| *us < timeout_us);
        user.outcome = in_time.map_or(Outcome::Timeout, |_| answer.outcome);
        user.place_began = at;
        self.ends.push(Reverse((at + in_time.unwrap_or(timeout_us) * 1_000, slot)));
    }

    /// Issues what is due at the cursor; when to ask again, or `None` when the run is over.
    fn issue(&mut self, permit: Permit, scene: &mut Scene<'_>) -> Option<u64> {
        loop {
            let at = self.plan_time(permit, self.cursor);
            let permitted = self.cursor < permit.until.as_nanos();
            let pace = self.pacer.next(at, permitted);
            self.is_starved = matches!(pace, Pace::Starved(_));
            match pace {
                Pace::Issue(issue) => {
                    self.begin(issue, permit, scene);
                    continue;
                }
                Pace::Cut(slot) => {
                    self.cut_off(slot, scene);
                    continue;
                }
                _ => {}
            }
            let dropped = if self.open_loop { self.pacer.progress().dropped } else { 0 };
            self.duty.look(at, self.cursor, (self.is_starved, dropped));
            return match pace {
                Pace::Issue(_) | Pace::Cut(_) => continue,
                Pace::WaitUntil(plan) => Some(Self::local(permit, plan)),
                Pace::Busy(plan) | Pace::Starved(plan) => {
                    Some(plan.map_or(u64::MAX, |plan| Self::local(permit, plan)))
                }
                Pace::Parked => Some(u64::MAX),
                Pace::Done => {
                    self.dismiss(permit, scene);
                    if self.ends.is_empty() {
                        return None;
                    }
                    let ends = self.pacer.issuing_ends().as_nanos() + self.graceful_ns;
                    let ends = Self::local(permit, PlanTime::from_nanos(ends));
                    (ends > self.cursor).then_some(ends)
                }
            };
        }
    }

    /// A VU has nothing open any more.
    fn free(&mut self, slot: u32) {
        if self.users[slot as usize].retires() {
            self.pacer.on_retired(slot);
            self.duty.on_retired(slot);
        } else {
            self.pacer.on_ended(slot);
            self.duty.on_ended(slot);
        }
    }

    /// No VU begins another iteration: those without an open one do what is `on_stop`, as long as
    /// they may send.
    fn dismiss(&mut self, permit: Permit, scene: &mut Scene<'_>) {
        let is_permitted = self.cursor < permit.until.as_nanos();
        for slot in 0..self.users.len() {
            if is_permitted && self.users[slot].is_to_leave(&self.script) {
                self.users[slot].leave(&self.script, self.cursor);
                self.next_step(slot as u32, self.cursor, permit, scene);
            }
        }
    }

    fn begin(&mut self, issue: Issue, permit: Permit, scene: &mut Scene<'_>) {
        let due = Self::local(permit, issue.due);
        let began = self.cursor;
        scene.truth.on_issued(self.place, issue.index, scene.true_at(began));
        let slot = issue.slot as usize;
        if slot >= self.users.len() {
            self.users.resize_with(slot + 1, || User::new(self.captures));
        }
        let user = &mut self.users[slot];
        if user.is_open {
            scene.slot_taken(self.id, issue.slot);
        }
        let (seed, vu_base) = self.seed;
        let workflow = self.id.shard.workflow.get();
        let draws = Draws { seed, workflow, index: issue.index, vu: vu_base + issue.vu };
        user.begin(&self.script, draws, (due, began));
        user.is_warm_up = issue.due < self.warm_up;
        if self.open_loop && issue.due >= self.warm_up {
            self.meter.on_lag(began.saturating_sub(due) / 1_000);
        }
        self.duty.on_started(issue.slot, issue.due, self.plan_time(permit, began));
        self.next_step(issue.slot, began, permit, scene);
    }
}
