//! Requests and responses as they were on the wire, for somebody who writes a plan: `run
//! --http-debug`, or `hyperscale::http=trace` in `RUST_LOG`; `--http-debug=failed`, or `=debug`, is
//! about requests that failed and those of which a check did. Secrets are `***`.

use hyperscale_core::plan::Workflow;

use super::secret::{Secrets, hidden};
use super::{Captured, Checked, FlowRequest, look};
use crate::format::duration_ms;
use crate::http::LOG as TARGET;
use crate::http::exchange::Exchange;
use crate::http::response::ResponseParser;
use crate::session::HEAD as MESSAGE_HEAD;

/// So many bytes of a message are shown.
const SHOWN_MAX: usize = 4096;

/// What somebody wants to read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Wanted {
    Nothing,
    /// Requests that failed, or of which a check did.
    Failed,
    All,
}

impl Wanted {
    pub(crate) fn now() -> Self {
        if tracing::enabled!(target: TARGET, tracing::Level::TRACE) {
            Self::All
        } else if tracing::enabled!(target: TARGET, tracing::Level::DEBUG) {
            Self::Failed
        } else {
            Self::Nothing
        }
    }
}

/// Who makes a request, for somebody who reads of it.
pub(crate) fn who(workflow: &Workflow, vu: u64, ordinal: usize) -> String {
    let step = workflow.requests().nth(ordinal).map_or("", |step| &step.name);
    format!("VU {vu} of {} at `{step}`", workflow.name)
}

/// Logs what was said about a request.
pub(crate) fn tell(said: &str) {
    tracing::debug!(target: TARGET, "{said}\n");
}

/// What there is to say about a request of somebody with what came of it.
pub(crate) fn said(
    who: &str,
    request: &[u8],
    exchange: &Exchange,
    response: &ResponseParser,
    secrets: &Secrets,
) -> String {
    // Both are kept in the form of HTTP/1.1.
    let of_version = |text: String| text.replacen("HTTP/1.1", response.version(), 1);
    let request = of_version(shown(request, secrets));
    let answer = match &exchange.result {
        Ok(_) => {
            // A message has none.
            let head = Some(response.head()).filter(|head| *head != MESSAGE_HEAD);
            let head = of_version(shown(head.unwrap_or_default(), secrets));
            format!("{head}{}", shown(response.body(), secrets))
        }
        Err(failure) => format!("{}: {}", failure.class.name(), failure.cause.as_ref()),
    };
    let phases = [
        ("connecting", exchange.connecting),
        ("TLS", exchange.tls_handshaking),
        ("sending", exchange.sending),
        ("waiting", exchange.waiting),
        ("receiving", exchange.receiving),
    ];
    let phases = phases.into_iter().filter(|(_, nanos)| *nanos > 0);
    let phases =
        phases.map(|(name, nanos)| format!("{name} {}", duration_ms((nanos / 1000) as f64 / 1e3)));
    let phases = phases.collect::<Vec<_>>().join(", ");
    format!("{who} sent:\n{}\n\nand got:\n{}\n\n{phases}", request.trim_end(), answer.trim_end())
}

/// What was made of a response, in lines that follow it: captures, checks, and why it failed.
pub(crate) fn judged(
    request: &FlowRequest,
    verdict: &Checked,
    captured: &[Captured],
    secrets: &Secrets,
) -> String {
    let mut text = String::new();
    let mut tell = |is_good, line: String| {
        text += &format!("\n{} {line}", if is_good { '✓' } else { '✗' });
    };
    for (capture, _) in &request.captures {
        let found = &captured[usize::from(capture.slot)];
        let value = if found.is_known { shown(&found.text, secrets) } else { "nothing".to_owned() };
        tell(found.is_known, format!("capture {}: {value}", look::place(&capture.from)));
    }
    for (check, outcome) in request.checks.iter().zip(&verdict.checks) {
        let seen = shown(outcome.example.as_bytes(), secrets);
        let joint = if seen.is_empty() { "" } else { ": " };
        tell(outcome.failed == 0, format!("check {}{joint}{seen}", check.name));
    }
    if let Some(failure) = &verdict.failure {
        tell(false, format!("{}: {}", failure.class.name(), failure.cause.as_ref()));
    }
    text
}

fn shown(bytes: &[u8], secrets: &Secrets) -> String {
    let text = String::from_utf8_lossy(&bytes[..bytes.len().min(SHOWN_MAX)]).replace('\r', "");
    // Of `basic`, a secret is in there with a name before it.
    let lines = text.split_inclusive('\n').map(|line| match line.split_once(": ") {
        Some((name, _)) if name.eq_ignore_ascii_case("authorization") && !secrets.is_empty() => {
            "Authorization: ***\n"
        }
        _ => line,
    });
    let text: String = lines.collect();
    let more = bytes.len().saturating_sub(SHOWN_MAX);
    let more = if more > 0 { format!("\n.. and {more} bytes") } else { String::new() };
    // What a target says must not steer a terminal.
    hidden(text, secrets).replace(|c: char| c.is_control() && c != '\n' && c != '\t', ".") + &more
}
