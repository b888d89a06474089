//! What a plan computes: conditions of steps, and holes that are more than a name.
//!
//! An expression is flat and in postfix order, so that it may come from a peer. Values are texts,
//! since rows, headers and pages know no types, or JSON, since bodies do. What reads as a number
//! counts as one, exactly: `"7"` equals `7.0`. A value that is not known makes a result that is not
//! known, and is no number, no text and not true. Pure: what an iteration knows, and the functions
//! that need a clock or chance, are the caller's.

use std::cmp::Ordering;
use std::str::FromStr as _;

use rust_decimal::{Decimal, RoundingStrategy};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::capture::CaptureFrom;
use super::comparison::Comparison;
use super::function::Function;
use crate::bounded::BoundedVec;
use crate::limits;

/// Its terms; operators and functions come after what they are applied to.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Expression(pub BoundedVec<Term, { limits::TERMS_MAX }>);

/// A term of an expression.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Term {
    /// A text.
    Text(String),
    /// A number or a truth value, as JSON writes it.
    Json(String),
    /// What the iteration knows.
    Known(Known),
    /// `json("$.a")`: something in the response that is being checked.
    Found(CaptureFrom),
    /// `secret.NAME`: what only those know who send the load.
    Secret(String),
    /// An operator on the last value, or the last two.
    Apply(Operator),
    /// A function of so many values, the last ones.
    Call(Function, u8),
}

/// What an iteration knows.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Known {
    /// `source.column`: a field of its row.
    Row {
        /// Which data source.
        source: u16,
        /// Which of its columns.
        column: u16,
    },
    /// `name`: a value that was captured, set, or is that of a `for_each`.
    Captured(u16),
    /// `iteration`: its global index.
    Index,
    /// `vu`: the global number of the VU.
    Vu,
    /// `round`: the round of the innermost loop, from 1.
    Round,
    /// `status`: that of the last response.
    Status,
    /// `failed`: whether the last request did.
    Failed,
    /// `passed`: whether all its checks held.
    Passed,
    /// `duration`: how long the last request took, in milliseconds.
    Duration,
    /// `waiting`: of that, until the first byte of the response.
    Waiting,
    /// `size`: how many bytes the last response had, its head among them.
    Size,
    /// `url`: where the last response came from, after redirects.
    Url,
    /// `workflow.name`: a value that a workflow before this one hands on.
    Given(u16),
    /// `certificate_days`: for how many whole days that of the last response's host is valid yet.
    CertificateDays,
    /// `status` where it is compared with 0: that is what k6 has without an answer, and gRPC for
    /// `OK`.
    StatusOrZero,
}

/// An operator.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[allow(missing_docs, reason = "they say what they are")]
pub enum Operator {
    Or,
    And,
    Not,
    Compare(Comparison),
    Contains,
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
    Negate,
    /// `===`: the same, and of one type.
    Same,
}

/// A value.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Value {
    /// Nobody knows it.
    #[default]
    Unknown,
    /// A text.
    Text(Vec<u8>),
    /// Another value, as JSON writes it.
    Json(Vec<u8>),
}

/// Who knows the values of an iteration.
pub trait Values {
    /// The value of a name.
    fn read(&self, of: Known) -> Value;

    /// What is found in the response.
    fn find(&self, from: &CaptureFrom) -> Value;

    /// What nobody else is told.
    fn secret(&self, name: &str) -> Value;

    /// What a function gives.
    fn call(&self, function: Function, values: &[Value]) -> Value;
}

impl Known {
    /// What people call it; the names of rows and captured values are not kept.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Row { .. } | Self::Captured(_) | Self::Given(_) => "value",
            Self::Index => "iteration",
            Self::Vu => "vu",
            Self::Round => "round",
            Self::Status | Self::StatusOrZero => "status",
            Self::Failed => "failed",
            Self::Passed => "passed",
            Self::Duration => "duration",
            Self::Waiting => "waiting",
            Self::Size => "size",
            Self::Url => "url",
            Self::CertificateDays => "certificate_days",
        }
    }
}

impl Operator {
    /// How many values it takes.
    pub const fn takes(self) -> usize {
        match self {
            Self::Not | Self::Negate => 1,
            Self::Or
            | Self::And
            | Self::Compare(_)
            | Self::Contains
            | Self::Add
            | Self::Subtract
            | Self::Multiply
            | Self::Divide
            | Self::Remainder
            | Self::Same => 2,
        }
    }
}

impl Expression {
    /// Its value; unknown, too, if its terms do not fit together, or if the values that it holds at
    /// once have more than [`Value::BYTES_MAX`].
    pub fn value(&self, of: &impl Values) -> Value {
        let mut stack: Vec<Value> = Vec::new();
        for term in &self.0 {
            let value = match term {
                Term::Text(text) => Value::Text(text.clone().into_bytes()),
                Term::Json(json) => Value::Json(json.clone().into_bytes()),
                Term::Known(known) => of.read(*known),
                Term::Found(from) => of.find(from),
                Term::Secret(name) => of.secret(name),
                Term::Apply(operator) => {
                    let last = stack.pop().unwrap_or_default();
                    match operator.takes() {
                        1 => unary(*operator, &last),
                        _ => binary(*operator, stack.pop().unwrap_or_default(), last),
                    }
                }
                Term::Call(function, count) => {
                    let values = stack.split_off(stack.len().saturating_sub(usize::from(*count)));
                    of.call(*function, &values)
                }
            };
            stack.push(value);
            if stack.iter().filter_map(Value::bytes).map(<[u8]>::len).sum::<usize>()
                > Value::BYTES_MAX
            {
                return Value::Unknown;
            }
        }
        stack.pop().unwrap_or_default()
    }

    /// Whether it is true.
    pub fn holds(&self, of: &impl Values) -> bool {
        self.value(of).is_true()
    }

    /// Whether it is the same whatever happens.
    pub fn is_constant(&self) -> bool {
        !self.0.iter().any(|term| matches!(term, Term::Known(_) | Term::Found(_) | Term::Call(..)))
    }

    /// The first value of an earlier step that it asks for.
    pub fn captured(&self) -> Option<u16> {
        self.0.iter().find_map(|term| {
            if let Term::Known(Known::Captured(slot)) = term { Some(*slot) } else { None }
        })
    }

    /// Whether it looks into the body of a response.
    pub fn reads_body(&self) -> bool {
        self.0.iter().any(|term| matches!(term, Term::Found(from) if from.is_in_body()))
    }

    /// Whether the terms fit together and leave one value.
    pub fn is_whole(&self) -> bool {
        let left = self.0.iter().try_fold(0_usize, |depth, term| {
            let takes = match term {
                Term::Text(_)
                | Term::Json(_)
                | Term::Known(_)
                | Term::Found(_)
                | Term::Secret(_) => 0,
                Term::Apply(operator) => operator.takes(),
                Term::Call(_, count) => usize::from(*count),
            };
            depth.checked_sub(takes)?.checked_add(1)
        });
        left == Some(1)
    }
}

impl Value {
    /// A few calls in one another would else make more than a machine has memory.
    pub const BYTES_MAX: usize = 16 << 20;

    /// A truth value.
    pub fn of_bool(is: bool) -> Self {
        Self::Json(if is { b"true".to_vec() } else { b"false".to_vec() })
    }

    /// A whole number.
    pub fn of_number(number: u64) -> Self {
        Self::Json(number.to_string().into_bytes())
    }

    /// What is written, if it is known.
    pub fn bytes(&self) -> Option<&[u8]> {
        match self {
            Self::Unknown => None,
            Self::Text(bytes) | Self::Json(bytes) => Some(bytes),
        }
    }

    /// The number that it reads as; a truth value is 1 or 0.
    pub fn number(&self) -> Option<Decimal> {
        if let Self::Json(json) = self
            && matches!(json.as_slice(), b"true" | b"false")
        {
            return Some(Decimal::from(u8::from(json == b"true")));
        }
        let text = std::str::from_utf8(self.bytes()?).ok()?.trim();
        // `1_000` and `+5` are text here, as in a plan.
        let is_plain = text.bytes().all(|b| b.is_ascii_digit() || b"-.eE+".contains(&b));
        let is_number = is_plain && text.starts_with(|c: char| c == '-' || c.is_ascii_digit());
        let read = || Decimal::from_str(text).or_else(|_| Decimal::from_scientific(text)).ok();
        is_number.then(read).flatten()
    }

    /// The number that it reads as, in thousandths; `None` also below zero and beyond 64 bits.
    pub fn milli(&self) -> Option<u64> {
        let milli = self.number()?.checked_mul(Decimal::ONE_THOUSAND)?;
        milli.round().to_string().parse().ok()
    }

    /// Whether it says yes: everything but what is unknown, empty, zero, `false` and `null`.
    pub fn is_true(&self) -> bool {
        let is_zero = || self.number().is_some_and(|number| number.is_zero());
        let is_no = |bytes: &[u8]| matches!(bytes, b"" | b"false" | b"null");
        self.bytes().is_some_and(|bytes| !is_no(bytes)) && !is_zero()
    }

    /// The nearest whole number, halves away from zero.
    #[must_use]
    pub fn rounded(&self) -> Self {
        let halves = RoundingStrategy::MidpointAwayFromZero;
        Self::of_decimal(self.number().map(|number| number.round_dp_with_strategy(0, halves)))
    }

    fn of_decimal(number: Option<Decimal>) -> Self {
        let written = |number: Decimal| number.normalize().to_string().into_bytes();
        number.map_or(Self::Unknown, |number| Self::Json(written(number)))
    }
}

fn unary(operator: Operator, value: &Value) -> Value {
    if operator == Operator::Not {
        return Value::of_bool(!value.is_true());
    }
    Value::of_decimal(value.number().map(|number| -number))
}

fn binary(operator: Operator, left: Value, right: Value) -> Value {
    let numbers = || left.number().zip(right.number());
    let computed = |of: fn(Decimal, Decimal) -> Option<Decimal>| {
        Value::of_decimal(numbers().and_then(|(left, right)| of(left, right)))
    };
    match operator {
        Operator::Or => {
            if left.is_true() {
                left
            } else {
                right
            }
        }
        Operator::And => {
            if left.is_true() {
                right
            } else {
                left
            }
        }
        Operator::Compare(comparison) => Value::of_bool(compares(comparison, &left, &right)),
        Operator::Contains => Value::of_bool(contains(&left, &right)),
        Operator::Same => Value::of_bool(is_same(&left, &right)),
        Operator::Add if numbers().is_none() => match (left.bytes(), right.bytes()) {
            (Some(left), Some(right)) => Value::Text([left, right].concat()),
            _ => Value::Unknown,
        },
        Operator::Add => computed(Decimal::checked_add),
        Operator::Subtract => computed(Decimal::checked_sub),
        Operator::Multiply => computed(Decimal::checked_mul),
        Operator::Divide => computed(Decimal::checked_div),
        Operator::Remainder => computed(Decimal::checked_rem),
        Operator::Not | Operator::Negate => Value::Unknown,
    }
}

/// Numbers by their value, texts byte by byte; nothing else comes before another. What is unknown
/// only differs, but from `null`.
fn compares(comparison: Comparison, left: &Value, right: &Value) -> bool {
    let is_null = |one: &Value| matches!(one, Value::Json(json) if json == b"null");
    let is_nothing = |one: &Value, other: &Value| *one == Value::Unknown && is_null(other);
    let order = match (left, right) {
        _ if is_nothing(left, right) || is_nothing(right, left) => Some(Ordering::Equal),
        _ if let Some((left, right)) = left.number().zip(right.number()) => Some(left.cmp(&right)),
        (Value::Text(left), Value::Text(right)) => Some(left.cmp(right)),
        _ => left.bytes().zip(right.bytes()).filter(|(a, b)| a == b).map(|_| Ordering::Equal),
    };
    let is = |wanted: fn(Ordering) -> bool| order.is_some_and(wanted);
    match comparison {
        Comparison::Less => is(Ordering::is_lt),
        Comparison::LessOrEqual => is(Ordering::is_le),
        Comparison::Greater => is(Ordering::is_gt),
        Comparison::GreaterOrEqual => is(Ordering::is_ge),
        Comparison::Equal => is(Ordering::is_eq),
        Comparison::NotEqual => !is(Ordering::is_eq),
    }
}

/// Whether two values are equal and of one type: `7` is no text, and no truth value.
fn is_same(left: &Value, right: &Value) -> bool {
    let is_number =
        |one: &Value| !matches!(one, Value::Json(json) if json == b"true" || json == b"false");
    match (left, right) {
        (Value::Text(left), Value::Text(right)) => left == right,
        (Value::Json(_) | Value::Unknown, Value::Json(_) | Value::Unknown) => {
            is_number(left) == is_number(right) && compares(Comparison::Equal, left, right)
        }
        _ => false,
    }
}

/// Whether a text has a part, or a list a member.
fn contains(whole: &Value, part: &Value) -> bool {
    if let Value::Json(json) = whole
        && let Ok(members) = serde_json::from_slice::<Vec<&RawValue>>(json)
    {
        let member = |raw: &RawValue| match serde_json::from_str::<String>(raw.get()) {
            Ok(text) => Value::Text(text.into_bytes()),
            Err(_) => Value::Json(raw.get().into()),
        };
        return members.into_iter().any(|raw| compares(Comparison::Equal, &member(raw), part));
    }
    let (Some(whole), Some(part)) = (whole.bytes(), part.bytes()) else { return false };
    part.is_empty() || whole.windows(part.len()).any(|window| window == part)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn json(text: &str) -> Value {
        Value::Json(text.into())
    }

    fn text(text: &str) -> Value {
        Value::Text(text.into())
    }

    #[test]
    fn only_numbers_and_texts_have_an_order() {
        let above = |left: &Value, right: &Value| compares(Comparison::Greater, left, right);
        assert!(above(&json("10"), &text("9")) && above(&text("2026-12"), &text("2026-11")));
        let (zero, list) = (json("0"), json("[1]"));
        for other in [json("null"), text("n/a"), text("9,99"), list.clone(), Value::Unknown] {
            for comparison in [
                Comparison::Less,
                Comparison::LessOrEqual,
                Comparison::Greater,
                Comparison::GreaterOrEqual,
                Comparison::Equal,
            ] {
                assert!(!compares(comparison, &other, &zero), "{other:?} {comparison:?}");
                assert!(!compares(comparison, &zero, &other), "{other:?} {comparison:?}");
            }
        }
        assert!(compares(Comparison::Equal, &list, &list));
        assert!(compares(Comparison::Equal, &json("null"), &Value::Unknown));
    }

    #[test]
    fn three_signs_ask_for_the_type_as_well() {
        assert!(is_same(&json("7"), &json("7.0")) && is_same(&text("007"), &text("007")));
        assert!(is_same(&json("true"), &json("true")) && is_same(&json("null"), &json("null")));
        let others =
            [(json("7"), text("7")), (json("1"), json("true")), (json("0"), Value::Unknown)];
        assert!(others.iter().all(|(left, right)| !is_same(left, right)));
    }

    #[test]
    fn a_list_contains_whole_members() {
        let list = json(r#"["superadmin", "us\u0065r", 17, 1.50, null, {"a": 1}]"#);
        for member in [text("user"), json("17"), text("17"), json("1.5"), json("null")] {
            assert!(contains(&list, &member), "{member:?}");
        }
        for other in [text("admin"), json("1"), text(""), text("a")] {
            assert!(!contains(&list, &other), "{other:?}");
        }
        assert!(contains(&text("superadmin"), &text("admin")));
        assert!(contains(&json(r#"{"a": 1}"#), &text("a")));
    }
}
