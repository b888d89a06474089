//! Pacing: decides for one run what may be issued now. The engine and the simulator's load model
//! drive this one type and nothing else decides issuance.
//!
//! Inputs: the plan time and whether a permit is unexpired ([`Pacer::next`]), raised ceilings
//! ([`Pacer::permit`]), ended iterations ([`Pacer::on_ended`]). Output: one [`Pace`] per question.
//! It reads no clock and holds no timer.
//!
//! - An item at or above the ceiling is never issued, and none is issued twice.
//! - Open loop: an arrival is issued between its due time and `late_max` after, or dropped and
//!   counted; what was missed while parked, starved or busy is skipped by arithmetic and never
//!   caught up. It lasts its duration, however early the last arrival is due.
//! - Closed loop: an idle VU iterates at once. What is held up by the ceiling is a VU by its own
//!   progress, never by another's. Counted iterations that time left no room for are dropped and
//!   counted when issuing ends; rows that are left are not.
//! - At most `share.vus` items are open, and VUs take turns; those of an open loop that are not
//!   pre-allocated join when all are busy. Where the number of VUs changes, those
//!   that are too many begin nothing, and what they have open is cut after a while.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Duration;

use super::crew::Crew;
use super::cursor::Cursor;
use super::executors::Work;
use super::share::Share;
use super::slice::Slice;
use super::time::PlanTime;
use crate::input::Progress;
use crate::limits;

/// What the pacer decides.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Pace {
    /// Start this item now. Every `Issue` must be followed by one `Pacer::on_ended` for its slot.
    Issue(Issue),
    /// Nothing before this plan time; a VU is free.
    WaitUntil(PlanTime),
    /// Every VU has an open iteration: ask again when one ended, or at this plan time: something is
    /// late then, or issuing ends.
    Busy(Option<PlanTime>),
    /// There is no unexpired permit; ask again when there is one. Asking earlier counts what is
    /// late.
    Parked,
    /// The ceiling is reached; ask again when it was raised, or at this plan time: something is
    /// late then, or issuing ends.
    Starved(Option<PlanTime>),
    /// The iteration on this slot has gone on for too long after its VU's turn: it must be ended
    /// now and followed by `Pacer::on_ended`.
    Cut(u32),
    /// Nothing will be issued any more; the run ends when its open iterations have.
    Done,
}

/// One item to start.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Issue {
    /// The local VU that does it: `0..share.vus`.
    pub slot: u32,
    /// The global number of that VU.
    pub vu: u64,
    /// The local item (see `plan::share`).
    pub item: u64,
    /// The global index, unique over the workflow: the arrival, the iteration, or `round x VUs +
    /// vu` where every VU has a number of its own to do.
    pub index: u64,
    /// The planned instant; the current one for closed loops.
    pub due: PlanTime,
}

/// Paces one run.
#[derive(Clone, Debug)]
pub struct Pacer {
    work: Queue,
    share: Share,
    ends: PlanTime,
    graceful_stop: Duration,
    ceiling: u64,
    /// VUs that may take an item.
    idle: VecDeque<u32>,
    /// Per VU, whether it has an open item.
    open: Vec<bool>,
    /// All but `next`.
    counts: Progress,
    done: bool,
    is_closed: bool,
    /// VUs that begin nothing more.
    retired: u32,
    sessions: Sessions,
}

/// What VUs keep open at the target between their iterations.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Sessions {
    /// The workflow has nothing of the kind.
    Never,
    /// Nothing was issued since the start, or since all were cut off.
    Closed,
    Open,
}

#[derive(Clone, Debug)]
enum Queue {
    Arrivals {
        cursor: Cursor,
        late_max: Duration,
        /// VUs that join when all are busy.
        spare: Range<u32>,
    },
    /// Any VU takes the next one. `total` is the highest number where only time ends them.
    Shared {
        next: u64,
        total: u64,
        /// What time leaves undone is dropped.
        is_owed: bool,
    },
    Rounds(Rounds),
    /// As `Shared`, by those who are on duty, and none is owed.
    Ramping {
        next: u64,
        total: u64,
        crew: Crew,
    },
}

/// Every VU has its own next round.
#[derive(Clone, Debug)]
struct Rounds {
    next: Vec<u64>,
    /// The highest of those.
    furthest: u64,
    /// Rounds of each VU.
    total: u64,
    /// VUs of the whole workflow.
    vus: u64,
    /// Idle VUs whose next round is at the ceiling.
    blocked: Vec<u32>,
    /// VUs that have rounds left.
    unfinished: u32,
}

impl Pacer {
    /// Of a run that begins at `slice.first`, with no permit and ceiling zero.
    pub fn new(slice: &Slice) -> Self {
        let executor = &slice.workflow.executor;
        // A share is from a peer, and memory is taken per VU.
        let vus_max = executor.vus().min(limits::VUS_MAX);
        let share = Share { vus: slice.share.vus.min(vus_max), ..slice.share };
        let total = slice.items_most().unwrap_or(u64::MAX);
        let vus = usize::try_from(share.vus).unwrap_or(usize::MAX);
        let mut idle: VecDeque<u32> = (0..share.vus).collect();
        let work = match (executor.schedule(), executor.work()) {
            (Some(schedule), _) => {
                let cursor = Cursor::new(schedule, share.stripe, slice.first);
                let ready = executor.pre_allocated_vus(&share);
                idle.truncate(usize::try_from(ready).unwrap_or(usize::MAX));
                Queue::Arrivals { cursor, late_max: slice.late_max, spare: ready..share.vus }
            }
            (None, Work::Rounds(_)) => Queue::Rounds(Rounds {
                next: vec![slice.first; vus],
                furthest: slice.first,
                total,
                vus: u64::from(executor.vus()),
                blocked: idle.drain(..).collect(),
                unfinished: if slice.first < total { share.vus } else { 0 },
            }),
            (None, _) => match executor.kind().turns() {
                Some((vus, graceful_ramp_down)) => {
                    idle.clear();
                    let crew = Crew::new(vus, share.stripe, graceful_ramp_down);
                    Queue::Ramping { next: slice.first, total, crew }
                }
                None => {
                    let is_owed = slice.items_owed();
                    Queue::Shared { next: slice.first, total, is_owed }
                }
            },
        };
        let sessions =
            if slice.workflow.holds_sessions() { Sessions::Closed } else { Sessions::Never };
        Self {
            work,
            share,
            ends: PlanTime::at(executor.planned_duration()),
            graceful_stop: slice.workflow.graceful_stop,
            ceiling: 0,
            idle,
            open: vec![false; vus],
            counts: Progress::default(),
            done: false,
            is_closed: false,
            retired: 0,
            sessions,
        }
    }

    /// Nothing more is issued, whatever is left: another run goes on with that.
    pub fn close(&mut self) {
        self.is_closed |= !self.done;
        match &mut self.work {
            // Whose turn ends meanwhile has no more time than otherwise.
            Queue::Ramping { next, total, .. } => *total = *next.min(total),
            Queue::Arrivals { .. } | Queue::Shared { .. } | Queue::Rounds(_) => self.done = true,
        }
    }

    /// Whether it was closed before it had issued all.
    pub const fn is_closed(&self) -> bool {
        self.is_closed
    }

    /// Raises the ceiling: local items below it may be issued. A lower one changes nothing.
    pub fn permit(&mut self, ceiling: u64) {
        if ceiling <= self.ceiling {
            return;
        }
        self.ceiling = ceiling;
        self.counts.starved = false;
        if let Queue::Rounds(rounds) = &mut self.work {
            rounds.unblock(ceiling, &mut self.idle);
        }
    }

    /// Users want so many VUs from here on, over all shards; only where that may change.
    pub fn tell_vus(&mut self, vus: u32) {
        if let Queue::Ramping { crew, .. } = &mut self.work {
            crew.tell(vus);
        }
    }

    /// What to do at plan time `at`. Ask until the answer is not [`Pace::Issue`]. Every call,
    /// whatever its answer, first drops the arrivals that are late.
    pub fn next(&mut self, at: PlanTime, permitted: bool) -> Pace {
        let pace = self.decide(at, permitted);
        self.counts.starved = matches!(pace, Pace::Starved(_));
        pace
    }

    /// The iteration on `slot` ended. A slot without an open iteration changes nothing.
    pub fn on_ended(&mut self, slot: u32) {
        let open = usize::try_from(slot).ok().and_then(|at| self.open.get_mut(at));
        let Some(open) = open.filter(|open| **open) else { return };
        *open = false;
        self.counts.ended = self.counts.ended.saturating_add(1);
        match &mut self.work {
            Queue::Arrivals { .. } | Queue::Shared { .. } => self.idle.push_back(slot),
            Queue::Rounds(rounds) => rounds.on_idle(slot, self.ceiling, &mut self.idle),
            Queue::Ramping { crew, .. } if crew.is_on_duty(slot) => self.idle.push_back(slot),
            Queue::Ramping { .. } => {}
        }
    }

    /// The iteration on `slot` ended, and its VU begins no other. A closed loop without VUs is
    /// over.
    pub fn on_retired(&mut self, slot: u32) {
        let open = usize::try_from(slot).ok().and_then(|at| self.open.get_mut(at));
        let Some(open) = open.filter(|open| **open) else { return };
        *open = false;
        self.counts.ended = self.counts.ended.saturating_add(1);
        self.retired = self.retired.saturating_add(1);
        match &mut self.work {
            Queue::Arrivals { .. } | Queue::Shared { .. } => {}
            Queue::Rounds(rounds) => rounds.on_retired(slot),
            Queue::Ramping { crew, .. } => crew.retire(slot),
        }
    }

    /// Whether VUs without an open iteration may have something open at the target. It is load like
    /// a request, and must end with the permit (run-exclusive).
    pub fn has_sessions(&self) -> bool {
        self.sessions == Sessions::Open
    }

    /// Every VU was cut off, with all that it had open.
    pub fn on_interrupted(&mut self) {
        if self.has_sessions() {
            self.sessions = Sessions::Closed;
        }
    }

    /// Whether the turn of a VU is over at a plan time, so that it begins nothing more for now.
    pub fn is_off_duty(&self, slot: u32, at: PlanTime) -> bool {
        let Queue::Ramping { crew, .. } = &self.work else { return false };
        at < self.ends && !crew.has_turn(slot, at)
    }

    /// Counters as of the last call of [`Pacer::next`].
    pub fn progress(&self) -> Progress {
        let next = match &self.work {
            Queue::Arrivals { cursor, .. } => cursor.item(),
            Queue::Shared { next, .. } | Queue::Ramping { next, .. } => *next,
            Queue::Rounds(rounds) => rounds.furthest,
        };
        Progress { next, ..self.counts }
    }

    /// When the plan stops starting iterations. An arrival due before may still start up to
    /// `late_max` after.
    pub const fn issuing_ends(&self) -> PlanTime {
        self.ends
    }

    fn decide(&mut self, at: PlanTime, permitted: bool) -> Pace {
        if self.done {
            return Pace::Done;
        }
        if at < PlanTime::ZERO {
            return Pace::WaitUntil(PlanTime::ZERO);
        }
        match &mut self.work {
            Queue::Arrivals { .. } => self.next_arrival(at, permitted),
            Queue::Shared { .. } => self.next_shared(at, permitted),
            Queue::Rounds(_) => self.next_round(at, permitted),
            Queue::Ramping { .. } => self.next_on_duty(at, permitted),
        }
    }

    fn next_arrival(&mut self, at: PlanTime, permitted: bool) -> Pace {
        let Queue::Arrivals { cursor, late_max, spare } = &mut self.work else { return Pace::Done };
        let late = cursor.skip_before(at.before(*late_max));
        self.counts.dropped = self.counts.dropped.saturating_add(late);
        if cursor.is_done() {
            // The last second of a rate is as long as the others.
            self.done = at >= self.ends;
            return if self.done { Pace::Done } else { Pace::WaitUntil(self.ends) };
        }
        if !permitted {
            return Pace::Parked;
        }
        let (item, due) = (cursor.item(), cursor.due());
        let late_at = due.after(*late_max).after(Duration::from_nanos(1));
        let slot = self.idle.front().copied().or_else(|| spare.clone().next());
        let Some(slot) = slot else { return Pace::Busy(Some(late_at)) };
        // Beyond the ceiling it is starved between arrivals, too: where these are far apart, what
        // it drops would else belong to no wait, and be laid to a lack of VUs.
        if due > at && item <= self.ceiling {
            return Pace::WaitUntil(due);
        }
        if item >= self.ceiling {
            return Pace::Starved(Some(if due > at { due } else { late_at }));
        }
        if self.idle.is_empty() {
            spare.next();
        }
        let index = cursor.index();
        cursor.advance();
        self.issue(slot, item, index, due)
    }

    fn next_shared(&mut self, at: PlanTime, permitted: bool) -> Pace {
        let Queue::Shared { next, total, is_owed } = &mut self.work else { return Pace::Done };
        if at >= self.ends || *next >= *total || self.retired >= self.share.vus {
            if *is_owed {
                self.counts.dropped =
                    self.counts.dropped.saturating_add(total.saturating_sub(*next));
                *next = *total.max(next);
            }
            self.done = true;
            return Pace::Done;
        }
        if !permitted {
            return Pace::Parked;
        }
        let Some(&slot) = self.idle.front() else { return Pace::Busy(Some(self.ends)) };
        let item = *next;
        if item >= self.ceiling {
            return Pace::Starved(Some(self.ends));
        }
        *next = item.saturating_add(1);
        let index = self.share.stripe.global(item);
        self.issue(slot, item, index, at)
    }

    fn next_round(&mut self, at: PlanTime, permitted: bool) -> Pace {
        let Queue::Rounds(rounds) = &mut self.work else { return Pace::Done };
        if at >= self.ends || rounds.unfinished == 0 {
            self.counts.dropped = self.counts.dropped.saturating_add(rounds.give_up());
            self.done = true;
            return Pace::Done;
        }
        if !permitted {
            return Pace::Parked;
        }
        let Some(&slot) = self.idle.front() else {
            let blocked = !rounds.blocked.is_empty();
            let ends = Some(self.ends);
            return if blocked { Pace::Starved(ends) } else { Pace::Busy(ends) };
        };
        let item = rounds.take(slot);
        let index = item.saturating_mul(rounds.vus).saturating_add(self.share.vu(slot));
        self.issue(slot, item, index, at)
    }

    fn next_on_duty(&mut self, at: PlanTime, permitted: bool) -> Pace {
        let Queue::Ramping { next, total, crew } = &mut self.work else { return Pace::Done };
        if at < self.ends {
            crew.advance(at, &mut self.idle, &self.open);
        }
        let cut = crew.next_cut(&self.open);
        if let Some((_, slot)) = cut.filter(|(cut, _)| *cut <= at) {
            return Pace::Cut(slot);
        }
        // Who goes on at the end has `graceful_stop`, and who was leaving no more than that.
        let grace_ends = self.ends.after(self.graceful_stop);
        let cut = cut.map(|(cut, _)| cut).filter(|cut| *cut < grace_ends);
        if at >= self.ends {
            self.done = cut.is_none();
            return if self.done { Pace::Done } else { Pace::Busy(cut) };
        }
        if *next >= *total || self.retired >= self.share.vus {
            self.done = self.counts.started == self.counts.ended;
            let wake = crew.changes().min(cut.unwrap_or(self.ends)).min(self.ends);
            return if self.done { Pace::Done } else { Pace::Busy(Some(wake)) };
        }
        if !permitted {
            return Pace::Parked;
        }
        let wake = Some(crew.changes().min(cut.unwrap_or(self.ends)).min(self.ends));
        let Some(&slot) = self.idle.front() else { return Pace::Busy(wake) };
        let item = *next;
        if item >= self.ceiling {
            return Pace::Starved(wake);
        }
        *next = item.saturating_add(1);
        let index = self.share.stripe.global(item);
        self.issue(slot, item, index, at)
    }

    fn issue(&mut self, slot: u32, item: u64, index: u64, due: PlanTime) -> Pace {
        self.idle.pop_front();
        if let Some(open) = usize::try_from(slot).ok().and_then(|at| self.open.get_mut(at)) {
            *open = true;
        }
        self.counts.started = self.counts.started.saturating_add(1);
        if self.sessions == Sessions::Closed {
            self.sessions = Sessions::Open;
        }
        Pace::Issue(Issue { slot, vu: self.share.vu(slot), item, index, due })
    }
}

impl Rounds {
    /// The next round of a VU, which is then behind it.
    fn take(&mut self, slot: u32) -> u64 {
        let next = usize::try_from(slot).ok().and_then(|at| self.next.get_mut(at));
        let Some(next) = next else { return self.total };
        let round = *next;
        *next = round.saturating_add(1);
        self.furthest = self.furthest.max(*next);
        if *next >= self.total {
            self.unfinished = self.unfinished.saturating_sub(1);
        }
        round
    }

    /// Nothing more is started; answers how many rounds that leaves undone.
    fn give_up(&mut self) -> u64 {
        let total = self.total;
        let rest = |next: &mut u64| total.saturating_sub(std::mem::replace(next, total));
        self.unfinished = 0;
        self.furthest = self.furthest.max(total);
        self.next.iter_mut().map(rest).fold(0, u64::saturating_add)
    }

    fn next_of(&self, slot: u32) -> u64 {
        usize::try_from(slot).ok().and_then(|at| self.next.get(at)).copied().unwrap_or(self.total)
    }

    fn on_idle(&mut self, slot: u32, ceiling: u64, idle: &mut VecDeque<u32>) {
        let next = self.next_of(slot);
        if next >= self.total {
            return;
        }
        if next < ceiling { idle.push_back(slot) } else { self.blocked.push(slot) }
    }

    /// Its other rounds are never begun, and are given up with what time leaves over.
    fn on_retired(&mut self, slot: u32) {
        let has_more = u32::from(self.next_of(slot) < self.total);
        self.unfinished = self.unfinished.saturating_sub(has_more);
    }

    fn unblock(&mut self, ceiling: u64, idle: &mut VecDeque<u32>) {
        for slot in std::mem::take(&mut self.blocked) {
            self.on_idle(slot, ceiling, idle);
        }
    }
}
