//! The steps of a flow.
//!
//! A flow is a list without nesting, so that it may come from a peer: the steps that a block is
//! about follow it. [`outline`](super::outline) reads such a list, [`Walk`](super::Walk) goes
//! through it.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::capture::Capture;
use super::expression::Expression;
use super::kind::MetricKind;
use super::pause::Pause;
use super::talk::Talk;
use super::template::Template;
use crate::bounded::BoundedVec;
use crate::limits;

/// One step of a flow.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Step {
    /// Send a request and read its response.
    Request(Box<RequestStep>),
    /// Wait.
    Think(Pause),
    /// Wait until the iteration has lasted so long.
    Pace(Duration),
    /// Keep these values in their slots.
    Set(BoundedVec<(u16, Template), { limits::CAPTURES_MAX }>),
    /// End the iteration, or more.
    Stop(Stop),
    /// Record values under names of the plan's own.
    Record(BoundedVec<Record, { limits::OWN_MAX }>),
    /// Do the steps that follow by a rule.
    Block(Box<Block>),
}

/// What a step ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Stop {
    /// The iteration; its VU begins the next.
    Iteration,
    /// And the session: before the next one the VU does what is `on_start` again.
    Session,
    /// And the VU, which does nothing more but what is `on_stop`.
    Vu,
}

/// A value to record.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Record {
    /// The metric.
    pub name: String,
    /// What it is for.
    pub kind: MetricKind,
    /// The value.
    pub value: Expression,
}

/// Steps that are done by a rule.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Block {
    /// The rule.
    pub rule: Rule,
    /// Its bodies are the next steps, one body after the other: how many steps each has, those in
    /// blocks of its own among them.
    pub bodies: BoundedVec<u16, { limits::BRANCHES_MAX }>,
}

/// Which body is done, and how often.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Rule {
    /// The one, so many times.
    Repeat(u32),
    /// The one, as long as this holds before a round.
    While(Expression),
    /// The one, with each member of a list in the slot.
    ForEach {
        /// The list.
        list: Expression,
        /// Where the member is kept.
        slot: u16,
    },
    /// The first if this holds, otherwise the second if there is one.
    If(Expression),
    /// The one, whose time is measured under this name.
    Group(String),
    /// The one, which is requests alone, all at the same time.
    Parallel,
    /// One of them, drawn by these weights.
    Choose(BoundedVec<u32, { limits::BRANCHES_MAX }>),
}

/// Among a request's headers, `user:password` for an answer to a challenge (RFC 7616). No header of
/// this name can be written, and none is sent.
pub const DIGEST: &str = ":digest";

/// A request.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct RequestStep {
    /// The name its metrics carry; unique within the workflow.
    pub name: String,
    /// Upper-case method.
    pub method: String,
    /// Path and query, appended to the base URL.
    pub target: Template,
    /// Extra headers, names as written, and perhaps [`DIGEST`].
    pub headers: BoundedVec<(String, Template), { limits::HEADERS_MAX }>,
    /// The body, if any.
    pub body: Option<Body>,
    /// What it speaks.
    pub talk: Talk,
    /// Status codes that count as success, closed intervals; empty: [`Talk::good`].
    pub expect_status: BoundedVec<(u16, u16), { limits::EXPECTS_MAX }>,
    /// The response body must contain this.
    pub expect_body: Option<Template>,
    /// Values to keep for later steps of the same iteration.
    pub captures: BoundedVec<Capture, { limits::CAPTURES_MAX }>,
    /// From send to last byte, of all that it is redirected to as well.
    pub timeout: Duration,
    /// How many redirects are followed; the response to the last request is the answer.
    pub redirects: u8,
    /// What is asked of the response and counted; no answer makes the request a failure.
    pub checks: BoundedVec<Check, { limits::CHECKS_MAX }>,
    /// Names and values by which thresholds choose it.
    pub tags: BoundedVec<(String, String), { limits::TAGS_MAX }>,
}

/// A request body.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Body {
    /// How holes are escaped, and the content type unless a header gives one.
    pub kind: BodyKind,
    /// The text.
    pub text: Template,
    /// How it is compressed on its way.
    pub coding: Option<BodyCoding>,
}

/// How a body is compressed.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "the names are those of `Content-Encoding`")]
pub enum BodyCoding {
    Gzip,
    Deflate,
}

impl BodyCoding {
    /// What `Content-Encoding` calls it.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Gzip => "gzip",
            Self::Deflate => "deflate",
        }
    }
}

/// How a body is encoded.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum BodyKind {
    /// `application/json`; holes are escaped as JSON string content.
    Json,
    /// `application/x-www-form-urlencoded`; holes are percent-encoded.
    Form,
    /// Sent as written.
    Text,
    /// JSON that is sent as messages of gRPC.
    Messages,
}

/// Something that should be true of a response.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Check {
    /// What people call it; unique within the step.
    pub name: String,
    /// When it holds.
    pub condition: Expression,
}

impl Step {
    /// The request that it is, if it is one.
    pub fn request(&self) -> Option<&RequestStep> {
        if let Self::Request(request) = self { Some(request) } else { None }
    }
}
