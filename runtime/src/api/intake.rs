//! What clients make a gate hold before it has judged them: bodies, plans that are being checked,
//! answers that are being drawn, and watchers. Each is bounded in all and by client, and a body has
//! to keep coming.

use std::collections::HashMap;
use std::convert::Infallible;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::body::{Body, BodyDataStream, to_bytes};
use axum::extract::Request;
use axum::http::{HeaderMap, StatusCode, header};
use axum::middleware::Next;
use axum::response::Response;
use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use hyperscale_core::ids::NodeId;
use hyperscale_core::limits::PLAN_BYTES_MAX;
use hyperscale_core::plan::Plan;
use serde::de::DeserializeOwned;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};

use super::plan::{Checkers, SMALL_BYTES};
use super::shares::{Share, Shares};
use super::{Answer, Api, Problem};

/// Bytes of a submitted plan's text.
pub const BODY_BYTES_MAX: usize = 2 * PLAN_BYTES_MAX;
/// Bytes of any other body but a file.
const JSON_BYTES_MAX: usize = 64 << 10;
/// A body has so long, and a second more for so many bytes that come of it.
const BODY_WITHIN: Duration = Duration::from_secs(5);
const BODY_BYTES_PER_SECOND: f64 = 32_768.0;
/// An answer of no more bytes is not counted.
const PIECE_BYTES: usize = 128 << 10;

#[derive(Debug)]
pub(super) struct Intake {
    bytes: Shares,
    small: Semaphore,
    large: Semaphore,
    checkers: Checkers,
    /// No client has more than two places of those who check or draw.
    working: Mutex<HashMap<String, Arc<Semaphore>>>,
    /// Results, reports and windows that are being drawn.
    drawing: Arc<Semaphore>,
    /// Bytes of those that have not been read yet.
    answers: Shares,
    pub(super) uploads: Shares,
    pub(super) watchers: Shares,
    /// Watchers that are being told what was, which is large until it is cut down.
    pub(super) catching_up: Semaphore,
    /// When each machine last had its turn at something.
    turns: Mutex<HashMap<(NodeId, &'static str), Instant>>,
}

/// A body that has to keep coming.
pub(super) struct Paced {
    pieces: BodyDataStream,
    until: Instant,
}

impl Default for Intake {
    fn default() -> Self {
        Self {
            bytes: Shares::new(16 * BODY_BYTES_MAX, 4 * BODY_BYTES_MAX),
            small: Semaphore::new(4),
            large: Semaphore::new(1),
            checkers: Checkers::default(),
            working: Mutex::default(),
            drawing: Arc::new(Semaphore::new(3)),
            answers: Shares::new(384 << 20, 96 << 20),
            uploads: Shares::new(16, 4),
            watchers: Shares::new(256, 64),
            catching_up: Semaphore::new(4),
            turns: Mutex::default(),
        }
    }
}

impl Intake {
    /// Whether a machine has left that alone for so long. A gate never sheds what machines ask, so
    /// one that has gone wrong is slowed down here.
    pub(super) fn has_turn(&self, machine: NodeId, what: &'static str, every: Duration) -> bool {
        let (now, mut turns) =
            (Instant::now(), self.turns.lock().unwrap_or_else(PoisonError::into_inner));
        if turns.get(&(machine, what)).is_some_and(|next| now < *next) {
            return false;
        }
        if turns.insert((machine, what), now + every).is_none() {
            turns.retain(|_, next| now < *next + Duration::from_mins(1));
        }
        true
    }

    fn places_of(&self, client: &str) -> Arc<Semaphore> {
        let mut all = self.working.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|_, places| Arc::strong_count(places) > 1);
        all.entry(client.to_owned()).or_insert_with(|| Arc::new(Semaphore::new(2))).clone()
    }
}

impl Api {
    /// The plan that a body is.
    pub(super) async fn plan(&self, headers: &HeaderMap, body: Body) -> Answer<Plan> {
        if length(headers) > BODY_BYTES_MAX as u64 {
            return Err(too_large(BODY_BYTES_MAX));
        }
        let (bytes, _share) = self.read(body, BODY_BYTES_MAX).await?;
        let text = String::from_utf8(bytes);
        let text = text.map_err(|_| Problem::bad_request("the plan is not UTF-8 text"))?;
        let lane = if text.len() > SMALL_BYTES { &self.intake.large } else { &self.intake.small };
        let _own = self.intake.places_of(&self.caller.name).acquire_owned().await;
        let _turn = lane.acquire().await;
        self.intake.checkers.check(self.site.checker.as_ref(), text).await
    }

    /// What a body says in JSON.
    pub(super) async fn json<T: DeserializeOwned>(&self, body: Body) -> Answer<T> {
        let (bytes, _share) = self.read(body, JSON_BYTES_MAX).await?;
        serde_json::from_slice(&bytes)
            .map_err(|error| Problem::bad_request(error.to_string()).into())
    }

    /// Only what has come is held: one that announces much and sends nothing costs nothing.
    async fn read(&self, body: Body, most: usize) -> Answer<(Vec<u8>, Share)> {
        let mut share =
            self.intake.bytes.take(&self.caller.name, 0).ok_or_else(Problem::too_busy)?;
        let (mut body, mut bytes) = (Paced::new(body), Vec::new());
        while let Some(piece) = body.next().await? {
            if bytes.len() + piece.len() > most {
                return Err(too_large(most));
            }
            if !self.intake.bytes.grow(&mut share, piece.len()) {
                return Err(Problem::too_busy().into());
            }
            bytes.extend_from_slice(&piece);
        }
        Ok((bytes, share))
    }
}

/// Has an answer that may have megabytes made in its turn, and not on a thread that a cancel needs.
pub(super) async fn drawn(api: Api, request: Request, next: Next) -> Answer<Response> {
    // Its plans do not wait for what a client reads.
    let own = api.intake.places_of(&format!("\n{}", api.caller.name)).acquire_owned().await;
    let (turn, runtime) = (api.intake.drawing.clone().acquire_owned().await, Handle::current());
    let drawn = tokio::task::spawn_blocking(move || {
        let _held = (own, turn);
        runtime.block_on(next.run(request))
    });
    let (mut head, body) = drawn.await.map_err(|_| Problem::unexpected())?.into_parts();
    let bytes = to_bytes(body, usize::MAX).await.map_err(|_| Problem::unexpected())?;
    if bytes.len() <= PIECE_BYTES {
        return Ok(Response::from_parts(head, bytes.into()));
    }
    let share = api.intake.answers.take(&api.caller.name, bytes.len());
    let share = share.ok_or_else(Problem::too_busy)?;
    head.headers.insert(header::CONTENT_LENGTH, bytes.len().into());
    // In pieces, so that it counts for as long as its client takes to read it.
    let pieces = (0..bytes.len()).step_by(PIECE_BYTES).map(move |from| {
        let _held = &share;
        Ok::<_, Infallible>(bytes.slice(from..bytes.len().min(from + PIECE_BYTES)))
    });
    Ok(Response::from_parts(head, Body::from_stream(stream::iter(pieces))))
}

impl Paced {
    pub(super) fn new(body: Body) -> Self {
        Self { pieces: body.into_data_stream(), until: Instant::now() + BODY_WITHIN }
    }

    /// `None` at its end.
    pub(super) async fn next(&mut self) -> Answer<Option<Bytes>> {
        let piece = timeout_at(self.until, self.pieces.next()).await.map_err(|_| {
            let detail = format!("a body has to come at {BODY_BYTES_PER_SECOND} bytes a second");
            Problem::new(StatusCode::REQUEST_TIMEOUT, "too-slow", "It came too slowly", detail)
        })?;
        let piece = piece.transpose();
        let piece = piece
            .map_err(|error| Problem::bad_request(format!("the body cannot be read: {error}")))?;
        let earned = piece.as_ref().map_or(0, Bytes::len) as f64 / BODY_BYTES_PER_SECOND;
        // What came fast pays for no long silence afterwards.
        self.until =
            (self.until + Duration::from_secs_f64(earned)).min(Instant::now() + 6 * BODY_WITHIN);
        Ok(piece)
    }
}

/// How long a body is said to be; 0 if it is not said.
pub(super) fn length(headers: &HeaderMap) -> u64 {
    let said = headers.get(header::CONTENT_LENGTH).and_then(|length| length.to_str().ok());
    said.and_then(|length| length.parse().ok()).unwrap_or(0)
}

fn too_large(most: usize) -> Box<Problem> {
    let detail = format!("it has at most {most} bytes");
    Problem::new(StatusCode::PAYLOAD_TOO_LARGE, "too-large", "The body is too large", detail).into()
}
