//! What a VU knows while it iterates: what it captured and set, and what came of its last request.
//!
//! Fills the holes of requests and answers expressions. Opens nothing.

use std::borrow::Cow;
use std::cell::Cell;
use std::time::{SystemTime, UNIX_EPOCH};

use hyperscale_core::plan::expression::{Known, Value, Values};
use hyperscale_core::plan::{
    CaptureFrom, Draws, Function, Handed, Issue, Memory as Recalls, Piece, Record, Stop, Template,
    grpc,
};

use super::Run;
use crate::clock::now_ns;
use crate::flow::cookies::Jar;
use crate::flow::template::{FILLED_BYTES_MAX, Hole, append_decimal, append_json};
use crate::flow::{Captured, FlowRequest, function};
use crate::http::response::ResponseParser;

/// What a VU knows.
#[derive(Clone, Debug, Default)]
pub(super) struct Memory {
    pub(super) captured: Vec<Captured>,
    /// For captured links, the requests whose responses gave them.
    pub(super) asked: Vec<Asked>,
    pub(super) last: Last,
    /// The round of the innermost loop.
    round: u64,
    /// Random numbers that expressions of the iteration have drawn.
    drawn: Cell<u64>,
    /// What a step ended beside the iteration.
    pub(super) stopped: Option<Stop>,
    /// The newest `for_each` that was given no list.
    pub(super) not_listed: Option<usize>,
    /// Groups under way, with the clock at their begin.
    groups: Vec<(usize, u64)>,
}

/// What a request asked for.
#[derive(Clone, Debug, Default)]
pub(super) struct Asked {
    pub(super) site: usize,
    pub(super) path: Vec<u8>,
}

/// What came of the last request.
#[derive(Clone, Debug, Default)]
pub(super) struct Last {
    /// 0 without a response.
    pub(super) status: u16,
    pub(super) has_failed: bool,
    /// All its checks held.
    pub(super) passed: bool,
    /// In nanoseconds.
    pub(super) duration: u64,
    /// Of that, until the first byte came.
    pub(super) waiting: u64,
    /// Bytes.
    pub(super) size: u64,
    /// Of the target's certificate, in seconds since 1970. Kept only if the flow asks for it.
    pub(super) certificate_ends: Option<i64>,
    /// The same goes for this.
    pub(super) url: String,
}

/// A VU's memory in one of its iterations.
#[derive(Debug)]
pub(super) struct Recall<'a> {
    pub(super) run: &'a Run,
    pub(super) issue: &'a Issue,
    pub(super) memory: &'a mut Memory,
    /// The response that is being checked, and what it answers.
    pub(super) response: Option<(&'a ResponseParser, &'a FlowRequest, &'a Jar)>,
}

impl Memory {
    /// Nothing, with so many slots.
    pub(super) fn new(slots: u16) -> Self {
        let slots = usize::from(slots);
        let (captured, asked) = (vec![Captured::default(); slots], vec![Asked::default(); slots]);
        Self { captured, asked, ..Self::default() }
    }

    /// An iteration begins with nothing but the values that were settled once, as the iteration
    /// before left them: a token that it renewed is the VU's from then on.
    pub(super) fn begin(&mut self, settled: Option<&Self>) {
        for (slot, value) in self.captured.iter_mut().enumerate() {
            let first = settled.and_then(|settled| settled.captured.get(slot));
            let Some(first) = first.filter(|first| first.is_known) else {
                value.clear();
                continue;
            };
            if !value.is_known {
                value.clone_from(first);
                if let Some((settled, asked)) = settled.zip(self.asked.get_mut(slot)) {
                    asked.clone_from(&settled.asked[slot]);
                }
            }
        }
        self.last.status = 0;
        self.last.has_failed = false;
        self.round = 0;
        self.drawn.set(0);
        self.groups.clear();
    }
}

impl Recall<'_> {
    /// By which the iteration draws.
    pub(super) fn draws(&self) -> Draws {
        let vu = self.run.slice.vu_base.saturating_add(self.issue.vu);
        let workflow = self.run.slice.workflow_ix.get();
        Draws { seed: self.run.slice.seed, workflow, index: self.issue.index, vu }
    }

    /// Appends what stands for a hole. Whether it is known.
    pub(super) fn append(&self, hole: &Hole, out: &mut Vec<u8>) -> bool {
        match hole {
            // It is sent from where it is.
            Hole::File(_) => {}
            Hole::Index => append_decimal(out, self.issue.index),
            Hole::Vu => append_decimal(out, self.run.slice.vu_base.saturating_add(self.issue.vu)),
            Hole::Row { source, column } if !self.is_typed(*source) => {
                out.extend_from_slice(self.field(*source, *column).as_bytes())
            }
            Hole::Row { source, column } | Hole::RowJson { source, column } => {
                let value = self.cell(*source, *column);
                return fill(&value, matches!(hole, Hole::RowJson { .. }), out);
            }
            Hole::Asked(slot) => {
                let asked = self.memory.asked.get(usize::from(*slot));
                out.extend_from_slice(asked.map_or(&[], |asked| &asked.path));
            }
            Hole::Captured(slot) | Hole::CapturedJson(slot) => {
                let value = self.memory.captured.get(usize::from(*slot));
                let Some(value) = value.filter(|value| value.is_known) else { return false };
                let is_typed = matches!(hole, Hole::CapturedJson(_));
                if !is_typed && value.is_json && value.text == NULL {
                    return false;
                }
                append(&value.text, is_typed && !value.is_json, out);
            }
            Hole::Computed { expression, is_typed } => {
                return fill(&expression.value(self), *is_typed, out);
            }
        }
        true
    }

    /// A field of the iteration's row.
    fn field(&self, source: u16, column: u16) -> Cow<'_, str> {
        let (place, column) = (usize::from(source), usize::from(column));
        let Some(data) = self.run.slice.data.get(place) else { return Cow::default() };
        let row = self.draws().row(source, data.order, data.count());
        if let Some(Some(table)) = self.run.flow.tables.get(place) {
            let skip = data.stored.map_or(0, |stored| usize::try_from(stored.skip).unwrap_or(0));
            return table.field(row.saturating_add(skip), column);
        }
        let field = data.rows.get(row).and_then(|row| row.get(column));
        field.map_or(Cow::default(), |field| Cow::Borrowed(field))
    }

    /// The same as a value.
    fn cell(&self, source: u16, column: u16) -> Value {
        let field = self.field(source, column);
        if self.is_typed(source) {
            function::of_json(&field)
        } else {
            Value::Text(field.into_owned().into_bytes())
        }
    }

    fn is_typed(&self, source: u16) -> bool {
        self.run.slice.data.get(usize::from(source)).is_some_and(|data| data.typed)
    }
}

const NULL: &[u8] = b"null";

/// Appends a value, as JSON where it stands for one. Whether it can stand there: nothing is no part
/// of a text.
fn fill(value: &Value, is_typed: bool, out: &mut Vec<u8>) -> bool {
    match value {
        Value::Unknown => return false,
        Value::Json(json) if !is_typed && json == NULL => return false,
        Value::Json(json) => append(json, false, out),
        Value::Text(text) => append(text, is_typed, out),
    }
    true
}

/// Nanoseconds as milliseconds.
fn millis(nanos: u64) -> Value {
    let (whole, part) = (nanos / 1_000_000, nanos / 1_000 % 1_000);
    Value::Json(format!("{whole}.{part:03}").into_bytes())
}

fn append(text: &[u8], is_quoted: bool, out: &mut Vec<u8>) {
    if !is_quoted {
        return out.extend_from_slice(text);
    }
    out.push(b'"');
    append_json(out, text);
    out.push(b'"');
}

impl Values for Recall<'_> {
    fn read(&self, of: Known) -> Value {
        let last = &self.memory.last;
        match of {
            Known::Index => Value::of_number(self.issue.index),
            Known::Vu => Value::of_number(self.run.slice.vu_base.saturating_add(self.issue.vu)),
            Known::Round => Value::of_number(self.memory.round),
            Known::Status if last.status == 0 => Value::Unknown,
            // Its own number is what somebody knows who speaks gRPC.
            Known::Status | Known::StatusOrZero => {
                let own = last.status.checked_sub(grpc::STATUS);
                Value::of_number(u64::from(own.unwrap_or(last.status)))
            }
            Known::Failed => Value::of_bool(last.has_failed),
            Known::Passed => Value::of_bool(last.passed),
            // Nothing was sent: there is no time to tell of.
            Known::Duration | Known::Waiting if last.duration == 0 => Value::Unknown,
            Known::Duration => millis(last.duration),
            Known::Waiting => millis(last.waiting),
            Known::Size => Value::of_number(last.size),
            Known::Given(place) => {
                let given = self.run.slice.given.get(usize::from(place));
                given.map_or(Value::Unknown, Handed::value)
            }
            Known::CertificateDays => last.certificate_ends.map_or(Value::Unknown, |ends| {
                let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
                let now = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
                let days = ends.saturating_sub(now).div_euclid(86_400);
                Value::Json(days.to_string().into_bytes())
            }),
            Known::Url => Value::Text(last.url.clone().into_bytes()),
            Known::Row { source, column } => self.cell(source, column),
            Known::Captured(slot) => match self.memory.captured.get(usize::from(slot)) {
                Some(value) if value.is_known && value.is_json => Value::Json(value.text.clone()),
                Some(value) if value.is_known => Value::Text(value.text.clone()),
                _ => Value::Unknown,
            },
        }
    }

    fn find(&self, from: &CaptureFrom) -> Value {
        let found = self.response.map(|(response, request, jar)| request.find(from, response, jar));
        found.unwrap_or_default()
    }

    fn secret(&self, name: &str) -> Value {
        let secret = self.run.flow.secrets.get(name);
        secret.map_or(Value::Unknown, |secret| Value::Text(secret.clone()))
    }

    fn call(&self, function: Function, values: &[Value]) -> Value {
        function::call(function, values, &self.draws(), &self.memory.drawn)
    }
}

impl Recalls for Recall<'_> {
    fn keep(&mut self, slot: u16, value: Value, of: Option<u16>) {
        if self.run.flow.links.contains(&slot)
            && let Some(of) = of
        {
            self.memory.asked[usize::from(slot)] = self.memory.asked[usize::from(of)].clone();
        }
        let Some(kept) = self.memory.captured.get_mut(usize::from(slot)) else { return };
        let is_too_long =
            matches!(&value, Value::Text(of) | Value::Json(of) if of.len() > FILLED_BYTES_MAX);
        kept.set(if is_too_long { Value::Unknown } else { value });
    }

    fn fill(&self, text: &Template) -> Value {
        if let [Piece::Text(text)] = &*text.0 {
            return Value::Text(text.clone().into_bytes());
        }
        let mut filled = Vec::new();
        for piece in &text.0 {
            if let Piece::Text(text) = piece {
                filled.extend_from_slice(text.as_bytes());
                continue;
            }
            let hole = Hole::of(piece);
            // What is one hole keeps its type.
            if text.0.len() == 1 {
                return match hole {
                    Hole::Computed { expression, .. } => expression.value(self),
                    Hole::Captured(slot) => self.read(Known::Captured(slot)),
                    Hole::Index => self.read(Known::Index),
                    Hole::Vu => self.read(Known::Vu),
                    Hole::Row { source, column } => self.cell(source, column),
                    hole => {
                        self.append(&hole, &mut filled);
                        Value::Text(filled)
                    }
                };
            }
            if !self.append(&hole, &mut filled) || filled.len() > FILLED_BYTES_MAX {
                return Value::Unknown;
            }
        }
        Value::Text(filled)
    }

    fn members(&self, list: &Value) -> Option<Vec<Value>> {
        // What has no members is `null` for many servers.
        let is_null = matches!(list, Value::Json(json) if json == NULL);
        if is_null { Some(Vec::new()) } else { function::listed(list) }
    }

    fn on_no_list(&mut self, place: usize) {
        self.memory.not_listed = Some(place);
    }

    fn on_round(&mut self, round: u64) {
        self.memory.round = round;
    }

    fn record(&mut self, of: &Record, value: &Value) {
        self.run.on_recorded(self.issue.slot, of, value);
    }

    fn on_stop(&mut self, of: Stop) {
        self.memory.stopped = Some(of);
    }

    fn on_group(&mut self, place: usize, has_ended: bool) {
        let now = now_ns();
        if !has_ended {
            self.memory.groups.push((place, now));
        } else if let Some((place, begun)) = self.memory.groups.pop() {
            self.run.on_group(self.issue.slot, place, now.saturating_sub(begun));
        }
    }
}
