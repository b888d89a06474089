//! What another gate answers, fetched for a client that cannot go there.
//!
//! A browser drops the token when it is redirected to another origin, and may reach or believe only
//! one gate. So a client that sends [`RELAY`] gets the other gate's answer from this one, which
//! shows the client's own token there and has no rights of its own. A request is relayed once.

use std::time::Duration;

use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderMap, Method, header};
use axum::response::{IntoResponse, Response};
use futures_util::{StreamExt as _, stream};
use reqwest::redirect::Policy;

use super::{Api, Problem, TENANT, is_true};
use crate::trust::{Anchor, client_of_gates};

/// The header by which a client asks for it.
const RELAY: &str = "x-hyperscale-relay";
const PASSED_ON: [&str; 3] = ["authorization", "last-event-id", TENANT];

/// A gate that is dead has handed its jobs on soon after, and the client asks again.
const CONNECT_WITHIN: Duration = Duration::from_secs(1);
/// More than two keep-alives of a stream.
const SILENT_AFTER: Duration = Duration::from_secs(12);

/// What is passed on of a request whose client wants that.
pub(super) fn wanted(request: &Request) -> Option<HeaderMap> {
    let headers = request.headers();
    let passed = headers.iter().filter(|(name, _)| PASSED_ON.contains(&name.as_str()));
    (request.method() == Method::GET && headers.contains_key(RELAY))
        .then(|| passed.map(|(name, value)| (name.clone(), value.clone())).collect())
}

/// The answer at the URL of another gate, as it comes.
pub(super) async fn answer(api: &Api, url: &str, headers: HeaderMap) -> Response {
    let answer = asked(api, url, headers).await.filter(|of| !of.status().is_redirection());
    let Some(answer) = answer else { return Problem::not_relayed().into_response() };
    let kept = [header::CONTENT_TYPE, header::CACHE_CONTROL, header::RETRY_AFTER].into_iter();
    let kept = kept.filter_map(|name| Some((name.clone(), answer.headers().get(name)?.clone())));
    let (status, kept) = (answer.status(), kept.collect::<HeaderMap>());
    let pieces = stream::try_unfold(answer, |mut answer| async {
        answer.chunk().await.map(|piece| piece.map(|piece| (piece, answer)))
    });
    let body = Body::from_stream(pieces.take_until(is_true(api.stopping.clone())));
    (status, kept, body).into_response()
}

async fn asked(api: &Api, url: &str, headers: HeaderMap) -> Option<reqwest::Response> {
    let anchor = api.site.guard.as_ref().map(|guard| Anchor::Pinned(guard.identity.pin()));
    let client = client_of_gates(anchor.unwrap_or_default()).ok()?.no_proxy();
    let client = client.connect_timeout(CONNECT_WITHIN).read_timeout(SILENT_AFTER);
    client.redirect(Policy::none()).build().ok()?.get(url).headers(headers).send().await.ok()
}
