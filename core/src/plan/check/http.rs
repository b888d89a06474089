//! Options of the HTTP client.

use crate::limits::RESPONSE_BYTES_MAX;
use crate::plan::raw::{RawMap, RawPlan};
use crate::plan::{Http, HttpVersion, MAX_RESPONSE_SIZE, PlanError, Targets, Workflow};

use super::at::At;
use super::{call, flow, names, proxy, tls, url};

pub(super) fn lower(raw: &RawPlan, root: &At<'_>) -> Result<Http, PlanError> {
    Ok(Http {
        max_response_size: raw.max_response_size.map_or(MAX_RESPONSE_SIZE, |size| size.0),
        no_connection_reuse: raw.no_connection_reuse.unwrap_or(false),
        no_vu_connection_reuse: raw.no_vu_connection_reuse.unwrap_or(false),
        version: raw.http_version.map_or(HttpVersion::default(), |version| version.0),
        max_streams: raw.max_streams,
        proxy: proxy::lower(raw, root)?,
        resend_on_close: raw.resend_on_close.unwrap_or(false),
        tls: tls::lower(raw, root)?,
        no_cookies_reset: raw.no_cookies_reset.unwrap_or(false),
        other_hosts: {
            let hosts = raw.other_hosts.as_ref().map_or_else(Vec::new, |hosts| hosts.0.clone());
            root.key("other_hosts").bounded(hosts, "hosts")?
        },
        names: names::lower(raw, root)?,
        descriptors: call::descriptors(raw, root)?,
        targets: Targets::default(),
    })
}

/// What every request says that does not say it itself.
pub(super) fn headers(raw: &RawPlan) -> Option<RawMap<String>> {
    let headers = raw.headers.clone();
    let Some(agent) = &raw.user_agent else { return headers };
    let agent = RawMap::from_iter([("User-Agent".to_owned(), agent.clone())]);
    Some(headers.unwrap_or_default().and(agent))
}

/// Bodies that no step reads are never held, so `discard_response_bodies` asks for nothing but that
/// there is no such step.
pub(super) fn discarded(
    raw: &RawPlan,
    workflows: &[Workflow],
    root: &At<'_>,
) -> Result<(), PlanError> {
    let at = root.key("workflows");
    for workflow in workflows.iter().filter(|_| raw.discard_response_bodies == Some(true)) {
        flow::each_step(workflow, &at.key(&workflow.name), &mut |part, at| {
            let Some(step) = part.step.request() else { return Ok(()) };
            let refused = |field| {
                let error = at.key(field).error("`discard_response_bodies` leaves nothing to read");
                Err(error.with_hint("leave it out: bodies that no step reads are never held"))
            };
            if step.expect_body.is_some() {
                return refused("expect");
            }
            if step.captures.iter().any(|one| one.from.is_in_body()) {
                return refused("capture");
            }
            if step.checks.iter().any(|one| one.condition.reads_body()) {
                return refused("check");
            }
            Ok(())
        })?;
    }
    Ok(())
}

pub(super) fn verify(http: &Http, root: &At<'_>) -> Result<(), PlanError> {
    shared(http, &root.key("max_streams"))?;
    tls::verify(&http.tls, root)?;
    names::verify(&http.names, root)?;
    http.proxy.iter().try_for_each(|proxy| proxy::verify(proxy, root))?;
    let at = root.key("other_hosts");
    for (place, host) in http.other_hosts.iter().enumerate() {
        url::base_url(host, &at.index(place))?;
    }
    let at = root.key("max_response_size");
    at.above_zero(http.max_response_size > 0)?;
    let holds = http.max_response_size <= RESPONSE_BYTES_MAX;
    at.ensure(holds, format_args!("at most {} MiB are allowed", RESPONSE_BYTES_MAX >> 20))
}

/// Whether connections can be shared as the plan says.
fn shared(http: &Http, at: &At<'_>) -> Result<(), PlanError> {
    let Some(streams) = http.max_streams else { return Ok(()) };
    at.above_zero(streams > 0)?;
    if http.version == HttpVersion::Http1 {
        let error = at.error("connections of HTTP/1.1 carry one request at a time");
        return Err(error.with_hint("write `http_version: 2`"));
    }
    at.ensure(
        !http.no_connection_reuse && !http.no_vu_connection_reuse,
        "connections that VUs share are not closed by each, leave out `no_connection_reuse` and \
         `no_vu_connection_reuse`",
    )
}
