//! A simulated VU: where it is in its flow, what it knows, and what it did.
//!
//! The way is the core's [`Walk`], as that of real VUs. What it did is kept where a flow has
//! blocks, for somebody who reads the plan without that machine (`reader`).

use std::ops::Range;

use hyperscale_core::plan::expression::{Known, Value, Values};
use hyperscale_core::plan::{
    CaptureFrom, Draws, Function, Handed, Memory, Piece, Record, RequestStep, Step, Stop, Template,
    Walk, Workflow,
};

use super::meter::Outcome;

/// What every VU of a run does.
#[derive(Clone, Debug)]
pub struct Script {
    /// The steps.
    pub steps: Vec<Step>,
    /// Where those are that a VU does before its first iteration, in every one, and after its last.
    pub acts: [Range<usize>; 3],
    /// Some of them are blocks.
    pub has_blocks: bool,
    /// What `on_start` opens stays open between iterations.
    pub holds_sessions: bool,
    /// Slots whose values other workflows take.
    pub hands_on: Vec<u16>,
}

/// A VU.
#[derive(Clone, Debug)]
pub struct User {
    /// The plan's choices for its item.
    pub draws: Draws,
    /// When its iteration was due.
    pub due: u64,
    /// When that began.
    pub began: u64,
    /// The request or pause that it is at.
    pub place: usize,
    /// When it began that.
    pub place_began: u64,
    /// How its request ends.
    pub outcome: Outcome,
    /// Its iteration has not ended.
    pub is_open: bool,
    /// It is at a request, and that left.
    pub is_sent: bool,
    /// It waits for its turn to send.
    pub is_held: bool,
    /// It began in the warm-up.
    pub is_warm_up: bool,
    /// Its first request has not ended.
    pub is_first: bool,
    /// What `on_start` left, once all of that was good.
    settled: Option<Notes>,
    /// Something of what is `on_start` failed.
    has_failed: bool,
    /// What is `on_start` is behind it.
    is_iterating: bool,
    /// It had an iteration, and has not left since.
    has_begun: bool,
    /// It does what is `on_stop`.
    pub is_leaving: bool,
    /// Its VU is not free before that is done.
    pub keeps_slot: bool,
    walk: Walk,
    notes: Notes,
    /// What it did in the iteration itself.
    pub trail: Trail,
}

/// What a VU did, in order, and what it knew when it began.
#[derive(Clone, Debug, Default)]
pub struct Trail {
    /// The values at the begin.
    pub known: Vec<Value>,
    /// Places of requests and pauses, with what each response gave.
    pub done: Vec<(usize, Vec<(u16, Value)>)>,
}

/// The values that a VU knows.
#[derive(Clone, Debug, Default)]
pub struct Notes {
    kept: Vec<Value>,
    index: u64,
    round: u64,
    /// Samples for a metric of the plan's own since somebody asked.
    recorded: u64,
    /// A step ended all that the VU does.
    retires: bool,
}

impl Script {
    /// That of a workflow.
    pub fn of(workflow: &Workflow) -> Self {
        let has_blocks = workflow.flow.iter().any(|step| matches!(step, Step::Block(_)));
        Self {
            steps: workflow.flow.to_vec(),
            acts: workflow.acts(),
            has_blocks,
            holds_sessions: workflow.holds_sessions(),
            hands_on: workflow.hands_on.to_vec(),
        }
    }
}

impl User {
    /// One that did nothing yet.
    pub fn new(slots: u16) -> Self {
        let kept = vec![Value::Unknown; usize::from(slots)];
        Self {
            draws: Draws { seed: 0, workflow: 0, index: 0, vu: 0 },
            due: 0,
            began: 0,
            place: 0,
            place_began: 0,
            outcome: Outcome::Ok,
            is_open: false,
            is_sent: false,
            is_held: false,
            is_warm_up: false,
            is_first: false,
            settled: None,
            has_failed: false,
            is_iterating: false,
            has_begun: false,
            is_leaving: false,
            keeps_slot: false,
            walk: Walk::default(),
            notes: Notes { kept, ..Notes::default() },
            trail: Trail::default(),
        }
    }

    /// It gets an item that was due then.
    pub fn begin(&mut self, script: &Script, draws: Draws, (due, began): (u64, u64)) {
        let settled = self.settled.clone();
        // What `on_start` gave is the user's, as the iteration before left it.
        let first = settled.iter().flat_map(|notes| notes.kept.iter().cloned());
        let first = first.chain(std::iter::repeat(Value::Unknown));
        let kept = self.notes.kept.iter().zip(first).map(|(last, first)| match (last, first) {
            (_, Value::Unknown) => Value::Unknown,
            (Value::Unknown, first) => first,
            (last, _) => last.clone(),
        });
        let kept = kept.collect();
        let [once, repeated, _] = &script.acts;
        let is_iterating = settled.is_some() || once.is_empty();
        let act = if is_iterating { repeated } else { once };
        *self = Self {
            draws,
            due,
            began,
            is_open: true,
            is_first: true,
            settled,
            has_begun: true,
            is_iterating,
            walk: Walk::new(act.start, act.end),
            notes: Notes { kept, index: draws.index, ..Notes::default() },
            ..Self::new(0)
        };
        self.trail.known.clone_from(&self.notes.kept);
    }

    /// Whether it has to do what is `on_stop` before its run ends.
    pub fn is_to_leave(&self, script: &Script) -> bool {
        let [once, _, last] = &script.acts;
        let has_session = once.is_empty() || self.settled.is_some();
        let takes_leave = !last.is_empty() || script.holds_sessions;
        self.has_begun && !self.is_open && takes_leave && has_session
    }

    /// Whether the target has something of it open, also between its iterations.
    pub fn holds_session(&self, script: &Script) -> bool {
        script.holds_sessions && self.settled.is_some()
    }

    /// It is cut off. Whether the target sees a session of it end, which it has to open again.
    pub fn hang_up(&mut self, script: &Script) -> bool {
        script.holds_sessions && self.settled.take().is_some()
    }

    /// Begins what is `on_stop`.
    pub fn leave(&mut self, script: &Script, began: u64) {
        let last = &script.acts[2];
        (self.began, self.has_begun, self.is_open, self.is_leaving) = (began, false, true, true);
        (self.is_iterating, self.is_first) = (true, false);
        (self.walk, self.trail.done) = (Walk::new(last.start, last.end), Vec::new());
        // Whoever comes back after that begins anew.
        self.settled = None;
    }

    /// Goes on to its next request or pause at this instant; false at the end of its iteration.
    pub fn goes_on(&mut self, script: &Script, now: u64) -> bool {
        loop {
            if let Some(place) = self.walk.next(&script.steps, &self.draws, &mut self.notes) {
                self.place = place;
                let is_pause = matches!(script.steps[place], Step::Block(_));
                if (script.has_blocks && self.is_iterating || self.is_leaving) && !is_pause {
                    self.trail.done.push((place, Vec::new()));
                }
                return true;
            }
            if self.is_iterating || self.walk.is_stopped() {
                return false;
            }
            // The iteration begins here, whatever came before it.
            if !self.has_failed {
                self.settled = Some(self.notes.clone());
            }
            (self.began, self.is_first, self.is_iterating) = (now, true, true);
            self.walk = Walk::new(script.acts[1].start, script.acts[1].end);
            self.trail.known.clone_from(&self.notes.kept);
        }
    }

    /// Whether it begins no other iteration.
    pub fn retires(&self) -> bool {
        self.notes.retires
    }

    /// What it has for other workflows.
    pub fn handed(&self, script: &Script) -> Vec<Handed> {
        let values = script.hands_on.iter().map(|slot| self.notes.read(Known::Captured(*slot)));
        values.map(|value| Handed::new(&value)).collect()
    }

    /// How many samples it had for a metric since this was asked.
    pub fn recorded(&mut self) -> u64 {
        std::mem::take(&mut self.notes.recorded)
    }

    /// How much it did before in this part of its iteration.
    pub fn nth(&self) -> u64 {
        self.walk.nth()
    }

    /// Its request ended; what it captures is drawn. Whether it was the first of the iteration.
    pub fn on_answered(&mut self, request: &RequestStep, drawn: u64) -> bool {
        let is_good = self.outcome == Outcome::Ok;
        self.has_failed |= !is_good;
        for capture in &request.captures {
            let number = drawn % 4;
            let value = match (is_good, capture.all) {
                (false, _) => Value::Unknown,
                (true, false) => Value::of_number(number),
                (true, true) => {
                    let members = (0..number).map(|member| member.to_string()).collect::<Vec<_>>();
                    Value::Json(format!("[{}]", members.join(",")).into_bytes())
                }
            };
            if let Some((_, heard)) = self.trail.done.last_mut() {
                heard.push((capture.slot, value.clone()));
            }
            self.notes.keep(capture.slot, value, None);
        }
        std::mem::take(&mut self.is_first) && self.is_iterating
    }
}

impl Values for Notes {
    fn read(&self, of: Known) -> Value {
        match of {
            Known::Captured(slot) => self.kept.get(usize::from(slot)).cloned().unwrap_or_default(),
            Known::Round => Value::of_number(self.round),
            Known::Index => Value::of_number(self.index),
            // Drawn plans ask for nothing else.
            _ => Value::Unknown,
        }
    }

    fn find(&self, _: &CaptureFrom) -> Value {
        Value::Unknown
    }

    fn secret(&self, _: &str) -> Value {
        Value::Unknown
    }

    fn call(&self, _: Function, _: &[Value]) -> Value {
        Value::Unknown
    }
}

impl Memory for Notes {
    fn keep(&mut self, slot: u16, value: Value, _: Option<u16>) {
        if let Some(kept) = self.kept.get_mut(usize::from(slot)) {
            *kept = value;
        }
    }

    fn fill(&self, text: &Template) -> Value {
        match text.0.first() {
            Some(Piece::Computed(of)) => of.value(self),
            _ => Value::Text(text.written().into_bytes()),
        }
    }

    fn members(&self, list: &Value) -> Option<Vec<Value>> {
        Some(members(list))
    }

    fn on_no_list(&mut self, _: usize) {}

    fn on_round(&mut self, round: u64) {
        self.round = round;
    }

    fn record(&mut self, _: &Record, _: &Value) {
        self.recorded += 1;
    }

    fn on_stop(&mut self, of: Stop) {
        self.retires |= of == Stop::Vu;
    }

    fn on_group(&mut self, _: usize, _: bool) {}
}

/// The members of a list of numbers.
pub fn members(list: &Value) -> Vec<Value> {
    let text = String::from_utf8_lossy(list.bytes().unwrap_or_default()).into_owned();
    let members = text.trim_matches(['[', ']']).split(',').filter(|one| !one.is_empty());
    members.map(|member| Value::Json(member.as_bytes().to_vec())).collect()
}
