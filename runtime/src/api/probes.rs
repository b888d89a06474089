//! `/healthz`, `/readyz` and `/metrics`. Every role has them on a port of its own, in plain text
//! and for everybody, since that is what probes can do; a gate also beside its API.

use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use serde_json::json;
use tokio::net::TcpListener;
use tokio::sync::watch;

use super::Problem;
use super::edge::{self, Edge};
use crate::door::Caps;
use crate::monitor::Monitor;

const CAPS: Caps = Caps { all: 64, of_one: 16, spares_known: false };

/// Serves them for ever.
pub async fn serve_probes(listener: TcpListener, monitor: Monitor) {
    let routes = Router::new()
        .route("/healthz", get(async |State(of): State<Monitor>| alive(&of)))
        .route("/readyz", get(async |State(of): State<Monitor>| ready(&of)))
        .route("/metrics", get(async |State(of): State<Monitor>| metrics(&of)));
    let (_never, stopping) = watch::channel(false);
    // What happens here is no figure of the API.
    let app = edge::framed(routes.with_state(monitor), Monitor::default());
    Edge { app, identity: None, monitor: Monitor::default(), stopping }.serve(listener, CAPS).await;
}

/// 200 unless a restart would help.
pub(super) fn alive(monitor: &Monitor) -> Response {
    verdict("healthy", &monitor.unhealthy())
}

/// 200 while every node of the process does its part.
pub(super) fn ready(monitor: &Monitor) -> Response {
    verdict("ready", &monitor.unready())
}

pub(super) fn metrics(monitor: &Monitor) -> Response {
    let kind = "application/openmetrics-text; version=1.0.0; charset=utf-8";
    ([(header::CONTENT_TYPE, kind)], monitor.metrics()).into_response()
}

fn verdict(what: &str, reasons: &[String]) -> Response {
    if reasons.is_empty() {
        return Json(json!({ what: true })).into_response();
    }
    let (kind, title) = (format!("not-{what}"), format!("It is not {what}"));
    Problem::new(StatusCode::SERVICE_UNAVAILABLE, &kind, &title, reasons.join("; ")).into_response()
}
