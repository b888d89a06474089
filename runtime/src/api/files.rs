//! Files that clients bring before the plan that needs them.

use axum::Json;
use axum::body::Body;
use axum::extract::Path;
use axum::http::{HeaderMap, StatusCode};
use hyperscale_core::ids::FileHash;
use hyperscale_core::input::FileNews;
use hyperscale_core::plan::StoredFile;
use tokio::sync::mpsc;

use super::intake::{self, Paced};
use super::{Answer, Api, Problem, view};
use crate::files::{Shelf, Upload, UploadError};

/// Pieces of a body that wait for the disk.
const PIECES_MAX: usize = 16;

/// Keeps the body under its name. Nothing of it is left if it is another file, or ends early.
pub(super) async fn put(
    api: Api,
    Path(name): Path<String>,
    headers: HeaderMap,
    body: Body,
) -> Answer<(StatusCode, Json<view::Stored>)> {
    let name: FileHash = name.parse().map_err(|wrong: &str| Problem::bad_request(wrong))?;
    let _place = api.intake.uploads.take(&api.caller.name, 1).ok_or_else(Problem::too_busy)?;
    let length = intake::length(&headers);
    let (pieces, received) = mpsc::channel(PIECES_MAX);
    let shelf = api.gate.files().clone();
    let written = tokio::task::spawn_blocking(move || write(shelf, (name, length), received));
    let mut body = Paced::new(body);
    while let Some(piece) = body.next().await? {
        if pieces.send(Some(piece)).await.is_err() {
            // It was refused, and why is known below.
            break;
        }
    }
    api.check_welcome()?;
    // Without this last word the file ends too early.
    let _ = pieces.send(None).await;
    let written = written.await.map_err(|_| Problem::unexpected())?;
    let file = written.map_err(|error| refused(&error))?;
    api.gate.tell(FileNews::Stored(file)).await.map_err(Problem::from)?;
    Ok((StatusCode::CREATED, Json(view::Stored { sha256: name.to_string(), bytes: file.bytes })))
}

fn write(
    shelf: Shelf,
    (name, length): (FileHash, u64),
    mut pieces: mpsc::Receiver<Option<bytes::Bytes>>,
) -> Result<StoredFile, UploadError> {
    let mut upload = Upload::begin(shelf, length)?;
    while let Some(piece) = pieces.blocking_recv() {
        match piece {
            Some(piece) => upload.write(&piece)?,
            None => return upload.finish(name),
        }
    }
    Err(UploadError::Other)
}

fn refused(error: &UploadError) -> Problem {
    let (status, kind, title) = match error {
        UploadError::Other => (StatusCode::UNPROCESSABLE_ENTITY, "other-file", "Another file"),
        UploadError::TooLarge => {
            (StatusCode::PAYLOAD_TOO_LARGE, "too-large", "The file is too large")
        }
        UploadError::Io(_) => {
            (StatusCode::INSUFFICIENT_STORAGE, "no-room", "The file cannot be kept")
        }
    };
    Problem::new(status, kind, title, error.to_string())
}
