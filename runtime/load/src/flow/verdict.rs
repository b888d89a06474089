//! What is said of a response: whether it is what its step expects, and how its checks went.

use hyperscale_core::bounded::BoundedString;
use hyperscale_core::plan::expression::{Expression, Term, Values};
use hyperscale_core::plan::grpc::DEADLINE_EXCEEDED;
use hyperscale_core::stats::CheckTotals;

use super::secret::{self, Secrets};
use super::{FlowRequest, look};
use crate::grpc::Method;
use crate::http::failure::Failure;

/// What the expectations and the checks say about a response.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Checked {
    pub(crate) failure: Option<Failure>,
    pub(crate) checks_passed: u64,
    pub(crate) checks_failed: u64,
    /// Of the step's `check`s, in their order.
    pub(crate) checks: Vec<CheckTotals>,
}

impl FlowRequest {
    /// Whether it listens to a stream of gRPC for as long as it has time.
    pub(crate) fn subscribes(&self) -> bool {
        self.method.as_ref().is_some_and(Method::has_streams)
            && self.statuses.contains(&(DEADLINE_EXCEEDED, DEADLINE_EXCEEDED))
    }
}

impl Checked {
    pub(super) fn check(&mut self, held: bool) {
        self.checks_passed += u64::from(held);
        self.checks_failed += u64::from(!held);
    }

    /// Answers the `check`s of a request.
    pub(crate) fn ask(&mut self, request: &FlowRequest, known: &impl Values, secrets: &Secrets) {
        for check in &request.checks {
            let held = check.condition.holds(known);
            self.check(held);
            let example = if held { String::new() } else { shown(&check.condition, known) };
            let example = secret::hidden(example, secrets);
            self.checks.push(CheckTotals {
                passed: u64::from(held),
                failed: u64::from(!held),
                example: BoundedString::truncated(&example),
            });
        }
    }
}

/// What a condition saw: the values that it asked for.
fn shown(condition: &Expression, known: &impl Values) -> String {
    let seen = condition.0.iter().filter_map(|term| {
        let (name, value) = match term {
            Term::Found(from) => (look::place(from), known.find(from)),
            Term::Known(of) => (of.name().to_owned(), known.read(*of)),
            Term::Text(_) | Term::Json(_) | Term::Secret(_) | Term::Apply(_) | Term::Call(..) => {
                return None;
            }
        };
        let value = value.bytes().map(|bytes| String::from_utf8_lossy(bytes).into_owned());
        let value = value.unwrap_or_else(|| "nothing".to_owned());
        Some(format!("{name} was {}", value.split(['\r', '\n']).next().unwrap_or_default()))
    });
    seen.collect::<Vec<_>>().join(", ")
}
