//! Connections of clients, and what every answer has: an id, and a problem as the body of an error.
//!
//! Nobody holds a connection by doing nothing: there is a time for the handshake, for the next
//! head, and for taking what was sent. Bodies have theirs in `intake`.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::{Request, State};
use axum::http::{HeaderValue, Method, StatusCode, Uri, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use hyper::server::conn::http1;
use hyper::service::{Service as _, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::AsyncWriteExt as _;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::time::timeout;

use super::{Problem, is_true};
use crate::boot;
use crate::door::{self, Caps, Door, Pass, Stream};
use crate::monitor::Monitor;
use crate::trust::Identity;

/// For a handshake, for the next head, and for taking what was sent.
const PATIENCE: Duration = Duration::from_secs(10);
/// How long open requests may go on after shutdown.
const FINISH_WITHIN: Duration = Duration::from_secs(2);
/// Bytes of a head, and of what waits to be sent.
const BUFFER_MAX: usize = 32 << 10;
const REQUEST_ID: &str = "x-request-id";
/// How a record of TLS begins that opens a handshake.
const HANDSHAKE: u8 = 0x16;

/// A server of HTTP.
#[derive(Clone, Debug)]
pub(super) struct Edge {
    pub(super) app: Router,
    /// With one it is HTTPS.
    pub(super) identity: Option<Identity>,
    pub(super) monitor: Monitor,
    pub(super) stopping: watch::Receiver<bool>,
}

/// Rides on every request.
#[derive(Clone, Debug)]
pub(super) struct Visit {
    pub(super) pass: Arc<Pass>,
    /// The client's, if it has sent one that is fit for a log.
    pub(super) id: Arc<str>,
}

impl Edge {
    /// Serves until it is stopping.
    pub(super) async fn serve(self, listener: TcpListener, caps: Caps) {
        let mut door = Door::new(listener, caps);
        let serve = |stream, pass| self.clone().converse(stream, pass);
        tokio::select! {
            () = door.attend(serve, |_| self.monitor.on_displaced()) => {}
            () = is_true(self.stopping.clone()) => {}
        }
        let _ = timeout(FINISH_WITHIN, door.close()).await;
    }

    async fn converse(self, stream: TcpStream, pass: Pass) {
        door::tune(&stream, PATIENCE);
        let Ok(Some(stream)) = timeout(PATIENCE, self.secured(stream)).await else { return };
        let (app, pass) = (TowerToHyperService::new(self.app), Arc::new(pass));
        let service = service_fn(move |mut request: Request<hyper::body::Incoming>| {
            let id = request.headers().get(REQUEST_ID).and_then(|id| id.to_str().ok());
            let is_fit = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
            let id = id.filter(|id| (1..=64).contains(&id.len()) && id.bytes().all(is_fit));
            let id = id.map_or_else(|| format!("{:016x}", boot::entropy()).into(), Arc::from);
            request.extensions_mut().insert(Visit { pass: pass.clone(), id });
            app.call(request)
        });
        let mut builder = http1::Builder::new();
        builder.timer(TokioTimer::new()).header_read_timeout(PATIENCE).max_buf_size(BUFFER_MAX);
        let mut connection =
            std::pin::pin!(builder.serve_connection(TokioIo::new(stream), service));
        // How it has ended is the client's business.
        tokio::select! {
            _ = &mut connection => return,
            () = is_true(self.stopping) => connection.as_mut().graceful_shutdown(),
        }
        let _ = connection.await;
    }

    async fn secured(&self, mut stream: TcpStream) -> Option<Stream> {
        // Buffers are only for who has something to say.
        let mut first = [0];
        stream.peek(&mut first).await.ok()?;
        let Some(identity) = &self.identity else { return Some(Box::new(stream)) };
        if first == [HANDSHAKE] {
            return Some(Box::new(identity.serve(stream).await.ok()?));
        }
        let body =
            serde_json::to_string(&Problem::bad_request("this gate speaks https://")).ok()?;
        let head = "HTTP/1.1 400 Bad Request\r\ncontent-type: application/problem+json";
        let answer = format!("{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len());
        // What is unread at the close would make it a reset.
        let _ = stream.try_read(&mut vec![0; BUFFER_MAX]);
        let _ = stream.write_all(answer.as_bytes()).await;
        None
    }
}

/// The routes with what all answers have in common.
pub(super) fn framed(routes: Router, monitor: Monitor) -> Router {
    let routes = routes.fallback(no_route).method_not_allowed_fallback(no_method);
    routes.layer(middleware::from_fn_with_state(monitor, finished))
}

async fn finished(State(monitor): State<Monitor>, request: Request, next: Next) -> Response {
    let id = request.extensions().get::<Visit>().map(|visit| HeaderValue::from_str(&visit.id));
    let mut response = next.run(request).await;
    let (status, kind) = (response.status(), response.headers().get(header::CONTENT_TYPE));
    // The framework's own complaints, of a query or a body that does not parse.
    if status.is_client_error() && kind.is_some_and(|kind| kind.as_bytes().starts_with(b"text/")) {
        let said = axum::body::to_bytes(response.into_body(), BUFFER_MAX).await.unwrap_or_default();
        response = Problem::bad_request(String::from_utf8_lossy(&said)).into_response();
    }
    monitor.on_answered(response.status().as_u16());
    let headers = response.headers_mut();
    if let Some(Ok(id)) = id {
        headers.insert(REQUEST_ID, id);
    }
    if status == StatusCode::UNAUTHORIZED {
        headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    response
}

pub(super) async fn no_route(uri: Uri) -> Problem {
    let detail = format!("nothing at {}; a gate's /openapi.json lists what it has", uri.path());
    Problem::new(StatusCode::NOT_FOUND, "no-such-path", "No such path", detail)
}

async fn no_method(method: Method, uri: Uri) -> Problem {
    let detail = format!("{} does not take {method}", uri.path());
    let status = StatusCode::METHOD_NOT_ALLOWED;
    Problem::new(status, "method-not-allowed", "Method not allowed", detail)
}
