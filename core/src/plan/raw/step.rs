//! A step as it is written, and its parts.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::body::{RawContent, RawPart};
use super::capture::RawCapture;
use super::choice::{RawNames, RawStop, Unbuilt};
use super::json::RawJson;
use super::map::RawMap;
use super::scalar::{RawDuration, RawStatus, RawThink};
use crate::plan::step::BodyCoding;

/// A step of a flow: a request, a pause, a block, .., never two of them.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RawStep {
    /// What its metrics are called; method and path without one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Sends `GET` to a path or an address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub get: Option<String>,
    /// Sends `POST` to a path or an address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub post: Option<String>,
    /// Sends `PUT` to a path or an address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub put: Option<String>,
    /// Sends `PATCH` to a path or an address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub patch: Option<String>,
    /// Sends `DELETE` to a path or an address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub delete: Option<String>,
    /// Sends `HEAD` to a path or an address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub head: Option<String>,
    /// Sends `OPTIONS` to a path or an address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub options: Option<String>,
    /// Any method, with `url`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub method: Option<String>,
    /// Where `method` is sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// Further headers; of gRPC, metadata.
    #[serde(skip_serializing_if = "Option::is_none", alias = "metadata")]
    pub headers: Option<RawMap<String>>,
    /// Who asks.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auth: Option<RawAuth>,
    /// A body of JSON, or the message of a `grpc`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub json: Option<RawJson>,
    /// A body of form fields.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub form: Option<RawMap<RawNames>>,
    /// A body as it is written, or `{file: a.bin}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body: Option<RawContent>,
    /// A body of parts by name: texts and files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub multipart: Option<RawMap<RawPart>>,
    /// How the body travels.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compression: Option<BodyCoding>,
    /// What makes the request a good one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expect: Option<RawExpect>,
    /// By name, what should be true of the response: `{fast: duration < 200}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub check: Option<RawMap<String>>,
    /// By name, what later steps keep of the response: `{id: $.id}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub capture: Option<RawMap<RawCapture>>,
    /// Names and values by which thresholds choose it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tags: Option<RawMap<String>>,
    /// From sending to the last byte, redirects included. Default: `60s`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout: Option<RawDuration>,
    /// How many are followed; 0 makes a redirect the answer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub redirects: Option<u8>,
    /// Pauses: `2s`, `1s..3s`, `exponential(2s)`, `normal(2s, 500ms)`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub think: Option<RawThink>,
    /// Pauses until the iteration has lasted so long.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pace: Option<RawDuration>,
    /// Keeps values for later steps.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub set: Option<RawMap<RawJson>>,
    /// Ends the iteration, the session or the VU.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stop: Option<RawStop>,
    /// Does its `flow` so often.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repeat: Option<u32>,
    /// Does its `flow` as long as this is true.
    #[serde(skip_serializing_if = "Option::is_none", rename = "while")]
    pub while_: Option<String>,
    /// Does its `flow` for every member of a list.
    #[serde(skip_serializing_if = "Option::is_none", alias = "forEach")]
    pub for_each: Option<RawJson>,
    /// What the member of `for_each` is called.
    #[serde(skip_serializing_if = "Option::is_none", rename = "as")]
    pub as_: Option<String>,
    /// Does its `flow` if this is true.
    #[serde(skip_serializing_if = "Option::is_none", rename = "if")]
    pub if_: Option<String>,
    /// What is done otherwise.
    #[serde(skip_serializing_if = "Option::is_none", rename = "else")]
    pub else_: Option<Vec<RawStep>>,
    /// Does one of several flows, by their weights.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub choose: Option<Vec<RawBranch>>,
    /// Does its `flow`, and measures the time of all of it under this name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// The steps of a loop, a condition or a group.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub flow: Option<Vec<RawStep>>,
    /// Refused, with what to write.
    #[schemars(skip)]
    #[serde(skip_serializing_if = "Option::is_none", rename = "loop")]
    pub loop_: Option<Unbuilt>,
    /// Sends these requests at once, and waits for all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub parallel: Option<Vec<RawStep>>,
    /// Adds values to metrics of the plan's own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub record: Option<RawMap<String>>,
    /// Refused, with what to write.
    #[schemars(skip)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub script: Option<Unbuilt>,
    /// Refused, with what to write.
    #[schemars(skip)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub function: Option<Unbuilt>,
    /// Opens a WebSocket at a path or an address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub websocket: Option<String>,
    /// Listens to Server-Sent Events at a path or an address.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sse: Option<String>,
    /// Sends a message on the WebSocket.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub send: Option<RawContent>,
    /// Waits for a message or an event.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub receive: Option<bool>,
    /// Pings on the WebSocket, and waits for the answer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ping: Option<bool>,
    /// Closes what is open, with this code.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub close: Option<u16>,
    /// Calls a method: `package.Service/Method`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub grpc: Option<String>,
}

/// A body of a `choose`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RawBranch {
    /// How often it is drawn, beside the others.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub weight: Option<u32>,
    /// Its steps.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub flow: Option<Vec<RawStep>>,
}

/// Who asks.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RawAuth {
    /// `user:password`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub basic: Option<String>,
    /// A token.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bearer: Option<String>,
    /// `user:password`, of which only a digest is sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub digest: Option<String>,
}

/// What counts as success.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RawExpect {
    /// Which status codes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub status: Option<RawStatus>,
    /// What the body must contain.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub body: Option<String>,
}

impl RawStep {
    /// The lists of steps that it has.
    pub fn bodies(&self) -> impl Iterator<Item = &Vec<RawStep>> {
        let branches = self.choose.iter().flatten().filter_map(|branch| branch.flow.as_ref());
        [&self.flow, &self.else_, &self.parallel].into_iter().flatten().chain(branches)
    }
}
