//! Errors as RFC 9457 problem details.

use std::time::Duration;

use axum::Json;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use hyperscale_core::api::Refusal;
use hyperscale_core::directory::Objection;
use hyperscale_core::ids::{FileHash, JobId, NodeId};
use hyperscale_core::limits::ARCHIVES_MAX;
use hyperscale_core::report::JobStatus;
use serde::{Deserialize, Serialize};

use super::view::job_status;
use crate::calls::CallError;

/// Seconds a client is asked to wait before it tries again.
const RETRY_SECS: u64 = 1;

const NOT_CHANGED: &str = "Nothing was changed";

/// Why a request was not done. The gate's state is unchanged unless `detail` says otherwise.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Problem {
    /// `urn:hyperscale:problem:` and a stable name.
    #[serde(rename = "type")]
    pub kind: String,
    /// The kind in words.
    pub title: String,
    /// The HTTP status.
    pub status: u16,
    /// This occurrence in words.
    pub detail: String,
    /// The job it is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub job: Option<String>,
    /// That job's status.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub job_status: Option<String>,
    /// Where in the plan, counted from 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub line: Option<u64>,
    /// Where in the line, counted from 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub column: Option<u64>,
    /// Seconds after which the same request may succeed; also in `Retry-After`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_after: Option<u64>,
    /// The gate that can do it; with status 307, `Location` says where.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gate: Option<u64>,
    /// SHA-256 of the files that the gate lacks: `PUT` them to `/v1/files/SHA256`, then ask again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub files: Vec<String>,
}

/// Rides on a response until it is known where that gate is reached.
#[derive(Clone, Copy, Debug)]
pub(super) struct Elsewhere(pub(super) NodeId);

impl Problem {
    /// A problem of a kind.
    pub fn new(status: StatusCode, kind: &str, title: &str, detail: impl Into<String>) -> Self {
        Self {
            kind: format!("urn:hyperscale:problem:{kind}"),
            title: title.to_owned(),
            status: status.as_u16(),
            detail: detail.into(),
            job: None,
            job_status: None,
            line: None,
            column: None,
            retry_after: None,
            gate: None,
            files: Vec::new(),
        }
    }

    /// Another gate answers, at the address beside it.
    pub(super) fn moved(gate: NodeId) -> Self {
        let detail = format!("gate {gate} answers this, see Location");
        let status = StatusCode::TEMPORARY_REDIRECT;
        let problem = Self::new(status, "elsewhere", "Another gate answers this", detail);
        Self { gate: Some(gate.get()), ..problem }
    }

    /// The gate that was asked for the client gave no answer of its own.
    pub(super) fn not_relayed() -> Self {
        let detail = "the gate that has the job does not answer; another will take the job over";
        Self::unavailable("not-relayed", "Another gate answers this", detail)
    }

    /// The request itself is wrong.
    pub(super) fn bad_request(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, "bad-request", "The request is malformed", detail)
    }

    /// It is known who asks, and they may not.
    pub(super) fn forbidden(detail: impl Into<String>) -> Self {
        Self::new(StatusCode::FORBIDDEN, "forbidden", "Not allowed", detail)
    }

    fn denied(why: String) -> Self {
        Self::new(StatusCode::FORBIDDEN, "denied", "A policy does not allow the job", why)
    }

    fn stalled() -> Self {
        let detail = "the disk of this gate is full or hangs";
        Self::unavailable("disk-stalled", "The gate cannot write", detail)
    }

    fn unavailable(kind: &str, title: &str, detail: &str) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, kind, title, detail).retry()
    }

    /// The gate gave an answer that does not fit the question.
    pub(super) fn unexpected() -> Self {
        let detail = "the gate's answer does not fit the request";
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, "internal", "Internal error", detail)
    }

    /// The gate did not answer in time.
    pub(super) fn no_answer() -> Self {
        Refusal::OutcomeUnknown.into()
    }

    /// Too much is under way to look at this.
    pub(super) fn too_busy() -> Self {
        Self::busy(Duration::from_secs(RETRY_SECS))
    }

    fn busy(retry_after: Duration) -> Self {
        let detail = "nothing was done, try again later";
        let status = StatusCode::TOO_MANY_REQUESTS;
        Self::new(status, "busy", "The gate is overloaded", detail).retry_in(retry_after)
    }

    fn full() -> Self {
        let detail = "too many live jobs or keys, try again when some have ended";
        Self::new(StatusCode::TOO_MANY_REQUESTS, "full", "The gate is full", detail).retry()
    }

    fn limited(retry_after: Duration) -> Self {
        let detail = "this client asks too often; nothing was done, try again later";
        let status = StatusCode::TOO_MANY_REQUESTS;
        Self::new(status, "rate-limited", "Too many requests", detail).retry_in(retry_after)
    }

    /// Whole seconds, rounded up.
    fn retry_in(mut self, wait: Duration) -> Self {
        let partial = u64::from(wait.subsec_nanos() > 0);
        self.retry_after = Some(wait.as_secs() + partial);
        self
    }

    fn retry(mut self) -> Self {
        self.retry_after = Some(RETRY_SECS);
        self
    }

    fn about(mut self, job: impl ToString) -> Self {
        self.job = Some(job.to_string());
        self
    }

    /// The job stands where this cannot be done.
    fn standing(status: JobStatus, (kind, title, more): (&str, &str, &str)) -> Self {
        let status = job_status(status);
        let problem = Self::conflict(kind, title, format!("the job is {status}{more}"));
        Self { job_status: Some(status.to_owned()), ..problem }
    }

    fn lacking(files: &[FileHash]) -> Self {
        let detail = format!("{} files that the plan names are not here", files.len());
        let problem = Self::conflict("files-missing", "Files are missing", detail);
        Self { files: files.iter().map(ToString::to_string).collect(), ..problem }
    }

    fn absent(kind: &str, title: &str, detail: String) -> Self {
        Self::new(StatusCode::NOT_FOUND, kind, title, detail)
    }

    fn unknown(job: JobId) -> Self {
        Self::absent("no-such-job", "No such job", format!("{job} does not exist")).about(job)
    }

    fn forgotten(job: JobId) -> Self {
        let detail = format!(
            "{job} has ended, and newer ones took its place: gates have results of the newest \
             {ARCHIVES_MAX}, as far as there is room"
        );
        Self::new(StatusCode::GONE, "forgotten", "The job is forgotten", detail).about(job)
    }

    fn lost(job: JobId) -> Self {
        let detail = "it was lost with the gate that had it, just as the job ended; \
                      the result is kept";
        let title = "What the job measured over time is lost";
        Self::new(StatusCode::GONE, "stats-lost", title, detail).about(job)
    }

    fn coming(job: JobId) -> Self {
        let detail = "this gate is getting it from another, ask again";
        Self::unavailable(COMING, "The job's archive is on its way", detail).about(job)
    }

    pub(super) fn conflict(kind: &str, title: &str, detail: impl Into<String>) -> Self {
        Self::new(StatusCode::CONFLICT, kind, title, detail)
    }
}

impl From<Refusal> for Problem {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::KeyReused(job) => {
                let detail = format!("the key made {job} from another plan");
                Self::conflict("key-reused", "Idempotency key reused", detail).about(job)
            }
            Refusal::KeyInvalid => Self::bad_request("the Idempotency-Key is empty or too long"),
            Refusal::NoSuchJob(job) => Self::unknown(job),
            Refusal::Forgotten(job) => Self::forgotten(job),
            Refusal::StatsLost(job) => Self::lost(job),
            Refusal::ArchiveComing(job) => Self::coming(job),
            Refusal::NoSuchWorkflow(name) => {
                let detail = format!("the job's plan has no workflow `{name}`");
                Self::absent("no-such-workflow", "No such workflow", detail)
            }
            Refusal::NotScalable(name) => {
                let detail =
                    format!("`{name}` is no workflow of `executor: externally-controlled`");
                Self::conflict("not-scalable", "The number of VUs is fixed", detail)
            }
            Refusal::WorkflowEnded(name) => {
                let detail = format!("the load of `{name}` is over; nothing was changed");
                Self::conflict("workflow-ended", "The workflow has ended", detail)
            }
            Refusal::TooManyVus(most) => {
                let detail = format!("its `max_vus` is {most}; nothing was changed");
                let title = "The workflow may not have so many VUs";
                Self::conflict("too-many-vus", title, detail)
            }
            Refusal::NotEnded(status) => {
                Self::standing(status, ("not-ended", "The job has not ended", ""))
            }
            Refusal::AlreadyEnded(status) => {
                let more = "; nothing was changed";
                Self::standing(status, ("already-ended", "The job has ended", more))
            }
            Refusal::Full => Self::full(),
            Refusal::PlanInvalid(detail) => Self::plan_invalid(detail),
            Refusal::NotReady => {
                let detail = "it is starting, or reaches no majority of the gates; nothing was \
                    done. `hyperscale machines` and `status --stale` need none";
                Self::unavailable("not-ready", "The gate is not ready", detail)
            }
            Refusal::Draining => {
                let detail = "the gate takes no new jobs";
                Self::unavailable("draining", "The gate is draining", detail)
            }
            Refusal::Denied(why) => Self::denied(why),
            Refusal::DiskStalled => Self::stalled(),
            Refusal::OutcomeUnknown => {
                let detail = "it may or may not have been done, retry with the same key";
                Self::unavailable("outcome-unknown", "The outcome is unknown", detail)
            }
            Refusal::Elsewhere { gate } => {
                let detail = format!("gate {gate} answers this; its address is not configured");
                let problem = Self::unavailable("elsewhere", "Another gate answers this", &detail);
                Self { gate: Some(gate.get()), ..problem }
            }
            Refusal::FilesMissing(files) => Self::lacking(&files),
            Refusal::FilesSpreading => {
                let detail = "not yet at a majority of gates, retry with the same key";
                Self::unavailable(SPREADING, "The plan's files are being copied", detail)
            }
            Refusal::Busy { retry_after } => Self::busy(retry_after),
            Refusal::Limited { retry_after } => Self::limited(retry_after),
        }
    }
}

/// Kinds of problems that are over soon, without the client.
const SPREADING: &str = "files-spreading";
const COMING: &str = "archive-coming";

impl Problem {
    /// Whether gates are still copying a file that the answer takes.
    pub(super) fn is_copying(&self) -> bool {
        self.kind.ends_with(SPREADING) || self.kind.ends_with(COMING)
    }

    /// The plan is not valid.
    pub(super) fn plan_invalid(detail: impl Into<String>) -> Self {
        let title = "The plan is not valid";
        Self::new(StatusCode::UNPROCESSABLE_ENTITY, "plan-invalid", title, detail)
    }
}

impl From<Objection> for Problem {
    fn from(objection: Objection) -> Self {
        match objection {
            Objection::Unknown => Self::absent("no-such-name", NOT_CHANGED, objection.to_string()),
            _ => Self::conflict("objected", NOT_CHANGED, objection.to_string()),
        }
    }
}

impl From<CallError> for Problem {
    fn from(error: CallError) -> Self {
        match error {
            CallError::Busy => Self::too_busy(),
            CallError::Gone => Refusal::OutcomeUnknown.into(),
        }
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let status = StatusCode::from_u16(self.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let (retry_after, gate) = (self.retry_after, self.gate.map(NodeId::new));
        let mut response = (status, Json(self)).into_response();
        let headers = response.headers_mut();
        let kind = HeaderValue::from_static("application/problem+json");
        headers.insert(header::CONTENT_TYPE, kind);
        if let Some(seconds) = retry_after {
            headers.insert(header::RETRY_AFTER, HeaderValue::from(seconds));
        }
        if let Some(gate) = gate {
            response.extensions_mut().insert(Elsewhere(gate));
        }
        response
    }
}
