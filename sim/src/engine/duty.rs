//! What a run owes its plan, kept beside the pacer and without asking it.
//!
//! A run owes an iteration when a VU is free, its permit lasts, and the plan has something to start
//! by then: an arrival that is due, or, in a closed loop, any iteration that is left to that VU. A
//! run that owes and does not start is idle, and starved if its ceiling keeps it from starting. An
//! arrival that is dropped or late is excused if, until then, every VU was busy, there was no
//! permit, or the run was starved, which is counted apart.
//!
//! Invariant: plan-shape (the oracle judges what is kept here).

use std::time::Duration;

use hyperscale_core::plan::{Executor, PlanTime, Slice};

use super::turns::Turns;

/// An arrival that starts so much after it was due is late.
const LATE: Duration = Duration::from_micros(1);

/// How a run did what it was to do.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Shape {
    /// Looks at which it was idle and not starved.
    pub idle: u64,
    /// Arrivals that were dropped, or started late, without an excuse.
    pub unexcused: u64,
    /// Arrivals that were dropped after it was starved.
    pub missed: u64,
    /// Iterations that a VU began when it was not its turn, and looks at which one went on for
    /// longer than it may after it.
    pub astray: u64,
    /// Iterations of its share, from its first item on, that it neither started nor dropped; known
    /// when it ends by itself.
    pub forgotten: u64,
    /// The most iterations that were open at a time.
    pub peak: u64,
    /// The longest that an arrival began after it was due.
    pub lag: Duration,
}

/// What is left to do for one run.
#[derive(Clone, Debug)]
pub struct Duty {
    left: Left,
    vus: u64,
    open: u64,
    started: u64,
    /// The pacer's count, as of the last look.
    dropped: u64,
    is_excused: bool,
    /// When it was excused or starved last.
    excused_at: PlanTime,
    /// The end of the permit.
    until: u64,
    is_starved: bool,
    /// When it was starved, local nanoseconds.
    hungers: Vec<(u64, u64)>,
    /// When the plan stops starting iterations. Once it has, a plan time that is set back starts
    /// none.
    ends: PlanTime,
    has_ended: bool,
    /// What time leaves undone is to be dropped.
    is_owed: bool,
    /// A VU gave up.
    has_retired: bool,
    /// Where the number of VUs ramps.
    turns: Option<Turns>,
    shape: Shape,
}

#[derive(Clone, Debug)]
enum Left {
    /// Arrivals, and how many there are from its first item on.
    Due { slice: Box<Slice>, total: u64 },
    /// Iterations that any VU may do; `None`: without end.
    Any(Option<u64>),
    /// Rounds of each VU, and how many free ones have some left.
    Each(Vec<u64>, u64),
}

impl Duty {
    /// Of a run that begins.
    pub fn new(slice: &Slice) -> Self {
        let vus = u64::from(slice.share.vus);
        let counted = slice.items_most().map(|all| all.saturating_sub(slice.first));
        let total = counted.unwrap_or(u64::MAX);
        let left = match slice.workflow.executor {
            Executor::ConstantArrivalRate(_) | Executor::RampingArrivalRate(_) => {
                Left::Due { slice: Box::new(slice.clone()), total }
            }
            Executor::PerVuIterations(_) => {
                Left::Each(vec![total; vus as usize], if total > 0 { vus } else { 0 })
            }
            Executor::SharedIterations(_)
            | Executor::ConstantVus(_)
            | Executor::RampingVus(_)
            | Executor::ExternallyControlled(_) => Left::Any(counted),
        };
        Self {
            left,
            vus,
            open: 0,
            started: 0,
            dropped: 0,
            is_excused: true,
            excused_at: PlanTime::ZERO,
            until: 0,
            is_starved: false,
            hungers: Vec::new(),
            ends: PlanTime::at(slice.workflow.executor.planned_duration()),
            has_ended: false,
            is_owed: slice.items_owed(),
            has_retired: false,
            turns: Turns::of(slice),
            shape: Shape::default(),
        }
    }

    /// Iterations that are open.
    pub fn open(&self) -> u64 {
        self.open
    }

    /// A permit came that lasts until then; plan time went ahead with it, or not.
    pub fn on_permit(&mut self, until: u64, went_ahead: bool) {
        self.until = until;
        self.is_excused |= went_ahead;
    }

    /// Users want so many VUs from here on.
    pub fn tell(&mut self, vus: u32) {
        self.turns.iter_mut().for_each(|turns| turns.tell(vus));
    }

    /// Another run goes on with what is left.
    pub fn close(&mut self) {
        self.has_ended = true;
    }

    /// A VU began an iteration that was due then.
    pub fn on_started(&mut self, slot: u32, due: PlanTime, at: PlanTime) {
        self.open += 1;
        self.shape.peak = self.shape.peak.max(self.open);
        self.started += 1;
        if let Some(turns) = &mut self.turns {
            self.shape.astray += u64::from(!turns.begins(slot, at));
        }
        if self.is_excused || self.is_starved {
            self.excused_at = at;
        }
        match &mut self.left {
            Left::Due { .. } => {
                self.shape.lag = self.shape.lag.max(at.since(due));
                let is_late = at.since(due) > LATE && self.excused_at < due;
                self.shape.unexcused += u64::from(is_late);
            }
            Left::Any(left) => *left = left.map(|left| left.saturating_sub(1)),
            Left::Each(left, able) => {
                left[slot as usize] = left[slot as usize].saturating_sub(1);
                *able = able.saturating_sub(1);
            }
        }
    }

    /// A VU ended its iteration.
    pub fn on_ended(&mut self, slot: u32) {
        self.open -= 1;
        if let Some(turns) = &mut self.turns {
            turns.open.remove(&slot);
        }
        if let Left::Each(left, able) = &mut self.left {
            *able += u64::from(left[slot as usize] > 0);
        }
    }

    /// A VU ended its iteration and begins no other.
    pub fn on_retired(&mut self, slot: u32) {
        self.on_ended(slot);
        self.vus -= 1;
        self.has_retired = true;
        if let Left::Each(left, able) = &mut self.left {
            *able -= u64::from(left[slot as usize] > 0);
        }
    }

    /// The pacer issued all it wanted to at this instant, as far as its ceiling let it, and has
    /// dropped so many in all.
    pub fn look(&mut self, at: PlanTime, now: u64, (is_starved, dropped): (bool, u64)) {
        let more = dropped - std::mem::replace(&mut self.dropped, dropped);
        match (self.is_excused, self.is_starved) {
            (true, _) => {}
            (false, true) => self.shape.missed += more,
            (false, false) => self.shape.unexcused += more,
        }
        self.has_ended |= at >= self.ends;
        let is_permitted = now < self.until;
        let is_free = match &mut self.turns {
            Some(turns) if !self.has_ended => {
                self.shape.astray += turns.look(at);
                turns.is_free()
            }
            Some(_) | None => self.open < self.vus,
        };
        let is_idle = is_permitted && is_free && self.owes(at);
        self.is_excused = !is_permitted || !is_free;
        self.shape.idle += u64::from(is_idle && !is_starved);
        if let Some((from, until)) = self.hungers.last_mut().filter(|_| self.is_starved) {
            *until = now.min(self.until).max(*from);
        } else if is_idle && is_starved {
            self.hungers.push((now, now));
        }
        self.is_starved = is_idle && (is_starved || self.is_starved);
    }

    fn owes(&self, at: PlanTime) -> bool {
        match &self.left {
            Left::Due { slice, .. } => {
                let due = slice.items_due_by(PlanTime::from_nanos(at.as_nanos() + 1));
                due.saturating_sub(slice.first) > self.started + self.dropped
            }
            _ if at < PlanTime::ZERO || self.has_ended => false,
            Left::Any(left) => *left != Some(0),
            Left::Each(_, able) => *able > 0,
        }
    }

    /// From when until when it was starved, local nanoseconds; the last may go on.
    pub fn hungers(&self) -> &[(u64, u64)] {
        &self.hungers
    }

    /// How it went so far.
    pub fn shape(&self) -> Shape {
        self.shape
    }

    /// How it went: it ended by itself, having dropped so many.
    pub fn whole(&self, dropped: u64) -> Shape {
        let left = match &self.left {
            Left::Due { total, .. } => total.saturating_sub(self.started),
            Left::Any(left) => left.unwrap_or(0),
            Left::Each(left, _) => left.iter().sum(),
        };
        let is_closed = !matches!(self.left, Left::Due { .. });
        let forgotten =
            // A closed loop drops only what time left no room for.
            match () {
                // What VUs have left that gave up is dropped.
                () if is_closed && !self.has_ended && !self.has_retired => left + dropped,
                () if !self.is_owed => dropped,
                () => left.abs_diff(dropped),
            };
        Shape { forgotten, ..self.shape }
    }
}

#[cfg(test)]
mod tests {
    use hyperscale_core::plan::{PartShare, shares};

    use super::*;

    const MS: u64 = 1_000_000;

    fn at(ms: u64) -> PlanTime {
        PlanTime::at(Duration::from_millis(ms))
    }

    /// Of a run with these VUs, ten arrivals a second, for one second; permitted from the start.
    fn duty(vus: u32) -> Duty {
        let plan = crate::plans::steady(10, 1);
        let workflow = plan.workflows[0].clone();
        let share = shares(&workflow.executor, &PartShare::whole(&workflow.executor), 1)[0];
        let mut duty = Duty::new(&Slice {
            data: plan.data,
            seed: 1,
            ..Slice::new(workflow, hyperscale_core::plan::Share { vus, ..share }, plan.base_url)
        });
        duty.on_permit(10_000 * MS, true);
        duty
    }

    #[test]
    fn an_arrival_that_is_due_and_not_started_is_idleness() {
        let mut duty = duty(1);
        duty.on_started(0, at(0), at(0));
        duty.look(at(0), 0, (false, 0));
        duty.on_ended(0);
        duty.look(at(50), 50 * MS, (false, 0));
        assert_eq!(duty.shape(), Shape { peak: 1, ..Shape::default() });
        duty.look(at(100), 100 * MS, (false, 0));
        assert_eq!(duty.shape().idle, 1);
    }

    #[test]
    fn a_busy_run_may_drop_and_an_idle_one_may_not() {
        let mut duty = duty(1);
        duty.on_started(0, at(0), at(0));
        duty.look(at(0), 0, (false, 0));
        duty.look(at(201), 201 * MS, (false, 1));
        duty.on_ended(0);
        assert_eq!(duty.shape().unexcused, 0);
        duty.on_started(0, at(200), at(202));
        duty.on_ended(0);
        duty.look(at(202), 202 * MS, (false, 1));
        assert_eq!(
            duty.shape(),
            Shape { peak: 1, lag: Duration::from_millis(2), ..Shape::default() }
        );
        duty.look(at(300), 300 * MS, (false, 2));
        assert_eq!(duty.shape().unexcused, 1);
    }

    #[test]
    fn hunger_lasts_while_a_permit_does_and_nothing_starts() {
        let mut duty = duty(1);
        duty.look(at(0), 0, (true, 0));
        duty.look(at(1_000), 1_000 * MS, (true, 6));
        assert_eq!((duty.hungers(), duty.shape().missed), (&[(0, 1_000 * MS)][..], 6));
        duty.look(at(10_500), 10_500 * MS, (true, 10));
        duty.look(at(10_600), 10_600 * MS, (true, 10));
        assert_eq!(duty.hungers(), [(0, 10_000 * MS)], "no permit, no hunger");
    }

    #[test]
    fn what_was_neither_started_nor_dropped_is_forgotten() {
        let mut duty = duty(1);
        duty.on_started(0, at(0), at(0));
        duty.on_ended(0);
        assert_eq!(duty.whole(9).forgotten, 0);
        assert_eq!(duty.whole(8).forgotten, 1);
    }
}
