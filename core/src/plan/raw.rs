//! The plan as it is written, before anything is checked but its shape.
//!
//! Flat structs with optional fields, so that whoever deserialises knows the position of every
//! error: no flattening, no untagged or internally tagged enums. Serialising gives the same plan
//! back in snake_case. k6's camelCase names are accepted. Fields that are known by name but not
//! built are accepted here and refused by `check`, which can say so.
//!
//! What stands above a field is what editors show of it: see [`schema()`].

mod body;
mod capture;
mod change;
mod choice;
mod datacenters;
mod dns;
mod json;
mod map;
mod scalar;
mod schema;
pub(super) mod span;
mod stages;
mod step;
mod tls;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::kind::MetricKind;
use super::tls::Pem;

pub use body::{RawContent, RawPart};
pub use capture::RawCapture;
pub use change::Changes;
pub use choice::{
    RawExecutor, RawGateLoss, RawNames, RawOrder, RawPriority, RawStop, RawThreshold, RawWhen,
    RawWorkerLoss, Unbuilt,
};
pub use datacenters::RawDatacenters;
pub use dns::{RawDns, RawPolicy, RawSelect};
pub use json::RawJson;
pub use map::RawMap;
pub use scalar::{RawDuration, RawHttpVersion, RawRate, RawSize, RawStatus, RawThink};
pub use schema::schema;
pub use stages::RawStages;
pub use step::{RawAuth, RawBranch, RawExpect, RawStep};
pub use tls::{RawTlsAuth, RawTlsVersion, RawTlsVersions};

/// A whole plan.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RawPlan {
    /// What people call it; the file's name without one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Where paths lead: `https://host:port/prefix`, or `demo` for the shop inside.
    #[serde(skip_serializing_if = "Option::is_none", alias = "baseUrl", alias = "baseURL")]
    pub base_url: Option<String>,
    /// By name: an executor that says when iterations start, and a flow that says what they do.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub workflows: Option<RawMap<RawWorkflow>>,
    /// Rows by name, which steps read as `${name.column}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data: Option<RawMap<RawData>>,
    /// By metric, what must hold of it: `http_req_duration: ["p(95)<200"]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub thresholds: Option<RawMap<Vec<RawThreshold>>>,
    /// Names, names with weights, or how many the gate may choose. Default: `1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub datacenters: Option<RawDatacenters>,
    /// Which datacenters the gate chooses first, and which not.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub placement: Option<RawPlacement>,
    /// What becomes of the load of a worker that is lost. Default: `replace`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "onWorkerLoss")]
    pub on_worker_loss: Option<RawWorkerLoss>,
    /// What a datacenter does that hears no gate. Default: `finish`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "onGateLoss")]
    pub on_gate_loss: Option<RawGateLoss>,
    /// The same number makes the same random choices; with 0 every run makes others. Default: `0`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    /// Requests carry `X-Hyperscale-Index: workflow/index`. Default: `false`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "indexHeader")]
    pub index_header: Option<bool>,
    /// Ends the job so long after its start.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub timeout: Option<RawDuration>,
    /// How often the job goes on after failures of workers. Default: `10`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retries: Option<u64>,
    /// How long what is `when: always` may go on after a cancel. Default: `30s`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "cleanupTimeout")]
    pub cleanup_timeout: Option<RawDuration>,
    /// All workflows together send no more requests per second.
    #[serde(skip_serializing_if = "Option::is_none", alias = "rps", alias = "maxRps")]
    pub max_rps: Option<u64>,
    /// The most that a VU holds of a response. Default: `64MiB`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "maxResponseSize")]
    pub max_response_size: Option<RawSize>,
    /// As in k6, and never needed: bodies that no step reads are not held.
    #[serde(skip_serializing_if = "Option::is_none", alias = "discardResponseBodies")]
    pub discard_response_bodies: Option<bool>,
    /// A connection for every request. Default: `false`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "noConnectionReuse")]
    pub no_connection_reuse: Option<bool>,
    /// A connection for every iteration. Default: `false`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "noVUConnectionReuse")]
    pub no_vu_connection_reuse: Option<bool>,
    /// `auto` is HTTP/2 where an `https://` target offers it. Default: `auto`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "httpVersion")]
    pub http_version: Option<RawHttpVersion>,
    /// VUs share connections of HTTP/2, and each carries so many requests at a time.
    #[serde(skip_serializing_if = "Option::is_none", alias = "maxStreams")]
    pub max_streams: Option<u16>,
    /// What requests say they are, where their `headers` do not.
    #[serde(skip_serializing_if = "Option::is_none", alias = "userAgent")]
    pub user_agent: Option<String>,
    /// Who is asked for the targets: `http://user:password@proxy:3128`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proxy: Option<String>,
    /// Hosts that are asked without the proxy.
    #[serde(skip_serializing_if = "Option::is_none", alias = "noProxy")]
    pub no_proxy: Option<RawNames>,
    /// A safe request that meets a closing connection is sent once more. Default: `false`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "resendOnClose")]
    pub resend_on_close: Option<bool>,
    /// Any certificate will do. Default: `false`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "insecureSkipTLSVerify")]
    pub insecure_skip_tls_verify: Option<bool>,
    /// One version, or the lowest and the highest.
    #[serde(skip_serializing_if = "Option::is_none", alias = "tlsVersion")]
    pub tls_version: Option<RawTlsVersions>,
    /// Client certificates.
    #[serde(skip_serializing_if = "Option::is_none", alias = "tlsAuth")]
    pub tls_auth: Option<Vec<RawTlsAuth>>,
    /// Refused, with what to write.
    #[schemars(skip)]
    #[serde(skip_serializing_if = "Option::is_none", alias = "tlsCipherSuites")]
    pub tls_cipher_suites: Option<Unbuilt>,
    /// A PEM file with authorities that are trusted, too.
    #[serde(skip_serializing_if = "Option::is_none", alias = "tlsCA")]
    pub tls_ca: Option<Pem>,
    /// A VU that connects again resumes its session. Default: `true`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "tlsSessionResumption")]
    pub tls_session_resumption: Option<bool>,
    /// How many redirects a request follows. Default: `10`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "maxRedirects")]
    pub max_redirects: Option<u8>,
    /// Cookies last as long as their VU. Default: `false`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "noCookiesReset")]
    pub no_cookies_reset: Option<bool>,
    /// Where redirects and links may lead, besides the hosts that the plan names.
    #[serde(skip_serializing_if = "Option::is_none", alias = "otherHosts")]
    pub other_hosts: Option<RawNames>,
    /// What describes the methods of `grpc`: `.proto` files, a descriptor set, or `reflect`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proto: Option<RawNames>,
    /// What `proto` became, in base64; whoever reads the plan writes it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub descriptors: Option<String>,
    /// By name, where its connections go: an address, or `unix:/path`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hosts: Option<RawMap<String>>,
    /// How answers of the resolver are used.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dns: Option<RawDns>,
    /// They go with every request that does not say otherwise.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub headers: Option<RawMap<String>>,
    /// Who asks, where no workflow or step says otherwise.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auth: Option<RawAuth>,
    /// Names and values by which thresholds choose requests.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tags: Option<RawMap<String>>,
    /// Values of `${env.NAME}`; `-e NAME=VALUE` goes before them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub env: Option<RawMap<String>>,
    /// Names of your own with their kinds: what `record` counts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub metrics: Option<RawMap<MetricKind>>,
    /// How long `setup` may take. Default: `60s`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub setup_timeout: Option<RawDuration>,
    /// How long `teardown` may take. Default: `60s`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub teardown_timeout: Option<RawDuration>,
    /// Steps that one VU does before all workflows; what they capture is `${setup.NAME}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub setup: Option<Vec<RawStep>>,
    /// Steps that one VU does after all workflows, whatever happened.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub teardown: Option<Vec<RawStep>>,
    /// Refused, with what to write.
    #[schemars(skip)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub script: Option<Unbuilt>,
}

/// Which datacenters the gate may choose, and which first.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RawPlacement {
    /// Names, the best first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub prefer: Option<RawNames>,
    /// The longest round trip from the gate.
    #[serde(skip_serializing_if = "Option::is_none", alias = "maxRtt")]
    pub max_rtt: Option<RawDuration>,
}

/// A workflow: the options of every executor side by side, and the flow.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RawWorkflow {
    /// Workflows that must have ended before.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub after: Option<RawNames>,
    /// How those must have ended. Default: `ok`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub when: Option<RawWhen>,
    /// When iterations start, by k6's names.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub executor: Option<RawExecutor>,
    /// How many virtual users there are.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub vus: Option<u32>,
    /// For how long iterations start.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub duration: Option<RawDuration>,
    /// How many there are: of each VU with `per-vu-iterations`, else in all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub iterations: Option<u64>,
    /// When counted iterations end at the latest. Default: `10m`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "maxDuration")]
    pub max_duration: Option<RawDuration>,
    /// Arrivals: `500/s`, `30/m`, or a number per `time_unit`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rate: Option<RawRate>,
    /// What rates without a unit are per. Default: `1s`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "timeUnit")]
    pub time_unit: Option<RawDuration>,
    /// The most VUs that arrivals, or `hyperscale scale`, may have.
    #[serde(skip_serializing_if = "Option::is_none", alias = "maxVUs")]
    pub max_vus: Option<u32>,
    /// How long open iterations may go on at the end. Default: `30s`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "gracefulStop")]
    pub graceful_stop: Option<RawDuration>,
    /// Which of your jobs goes first when several wait. Default: `auto`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub priority: Option<RawPriority>,
    /// How often it goes on after failures of workers. Default: `3`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retries: Option<u64>,
    /// Steps that each VU does before its first iteration: a login.
    #[serde(skip_serializing_if = "Option::is_none", alias = "onStart")]
    pub on_start: Option<Vec<RawStep>>,
    /// Steps that each VU does after its last iteration: a logout.
    #[serde(skip_serializing_if = "Option::is_none", alias = "onStop")]
    pub on_stop: Option<Vec<RawStep>>,
    /// The steps of an iteration, in order.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub flow: Option<Vec<RawStep>>,
    /// They go with each of its requests that does not say otherwise.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub headers: Option<RawMap<String>>,
    /// Who asks, where no step says otherwise.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auth: Option<RawAuth>,
    /// The ramp: how long it takes to each target.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stages: Option<RawStages>,
    /// VUs at the begin of the ramp. Default: `1`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "startVUs")]
    pub start_vus: Option<u32>,
    /// Arrivals per `time_unit` at the begin of the ramp. Default: `0`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "startRate")]
    pub start_rate: Option<u64>,
    /// VUs that take turns from the start. Default: `1`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "preAllocatedVUs")]
    pub pre_allocated_vus: Option<u32>,
    /// How long a VU that is too many may go on with its iteration. Default: `30s`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "gracefulRampDown")]
    pub graceful_ramp_down: Option<RawDuration>,
    /// It starts so long after the job. Default: `0s`.
    #[serde(skip_serializing_if = "Option::is_none", alias = "startTime")]
    pub start_time: Option<RawDuration>,
    /// Where its paths lead, if not to the plan's.
    #[serde(skip_serializing_if = "Option::is_none", alias = "baseUrl", alias = "baseURL")]
    pub base_url: Option<String>,
    /// The first so long of it is in no metric or threshold.
    #[serde(skip_serializing_if = "Option::is_none", alias = "warmUp")]
    pub warm_up: Option<RawDuration>,
    /// Refused, with what to write.
    #[schemars(skip)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub exec: Option<Unbuilt>,
    /// Refused, with what to write.
    #[schemars(skip)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub env: Option<Unbuilt>,
    /// Names and values by which thresholds choose its requests.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tags: Option<RawMap<String>>,
    /// Refused, with what to write.
    #[schemars(skip)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub script: Option<Unbuilt>,
}

/// A stage of a ramp.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RawStage {
    /// How long it takes to reach the target.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub duration: Option<RawDuration>,
    /// VUs, or arrivals per `time_unit`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub target: Option<u64>,
}

/// Rows: from a CSV file beside the plan, or inline.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RawData {
    /// The path of a CSV file with a header line.
    // `check` refuses it: whoever can read files puts the rows inline first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub csv: Option<String>,
    /// The path of a JSON file: a list of objects, whose names are the columns.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub json: Option<String>,
    /// The path of a file with such an object on every line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub jsonl: Option<String>,
    /// Rows of a file that gates have beside the plan, which has no room for them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stored: Option<RawStored>,
    /// The values of `rows` are JSON, as those of a JSON file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub typed: Option<bool>,
    /// Names of the columns.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub columns: Option<Vec<String>>,
    /// One list of values per row.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rows: Option<Vec<Vec<String>>>,
    /// Which row an iteration gets. Default: `sequential`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub order: Option<RawOrder>,
    /// So many rows are left out at the beginning: an earlier run has used them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub skip: Option<u64>,
}

/// A stored CSV file with a header line; whoever submits a plan writes this in place of a large
/// file.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RawStored {
    /// The SHA-256 of the file, hexadecimal.
    pub sha256: String,
    /// Its length.
    pub bytes: u64,
    /// How many rows it has.
    pub rows: u64,
}
