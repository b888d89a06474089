//! The stored files of a node: a thread that does what the node orders, so that a slow disk holds
//! up nothing else.
//!
//! At the start the node hears of every file that is there and is what its name says. A file comes
//! from another node, piece by piece, or from a client ([`Upload`]). What cannot be written is said
//! to be lost: the node begins anew.

#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::io;
use std::sync::mpsc::{SyncSender, sync_channel};

use hyperscale_core::bounded::BoundedVec;
use hyperscale_core::effect::FileOrder;
use hyperscale_core::ids::{FileHash, NodeId};
use hyperscale_core::input::{FileNews, Input};
use hyperscale_core::limits::{FILE_BYTES_MAX, FILE_PIECE_MAX};
use hyperscale_core::plan::StoredFile;
use hyperscale_core::wire::FileMessage;
use tokio::sync::mpsc;

use crate::load::shelf::Draft;
use crate::transport::Peers;

pub use crate::load::shelf::{Shelf, name};

/// Orders that wait; further ones are lost, and what they were for is asked for again.
const ORDERS_MAX: usize = 1024;

/// A node's files, at work. Dropping it ends the thread.
#[derive(Debug)]
pub(crate) struct Keeper(SyncSender<FileOrder>);

impl Keeper {
    /// Starts the thread.
    ///
    /// # Errors
    /// It cannot be started.
    pub(crate) fn start(
        shelf: Shelf,
        inbox: mpsc::Sender<Input>,
        peers: Peers,
    ) -> io::Result<Self> {
        let (orders, received) = sync_channel(ORDERS_MAX);
        let mut work = Work { shelf, inbox, peers, drafts: HashMap::new(), trouble: None };
        std::thread::Builder::new().name("files".to_owned()).spawn(move || {
            work.begin();
            received.into_iter().for_each(|order| work.on_order(order));
        })?;
        Ok(Self(orders))
    }

    /// Never blocks.
    pub(crate) fn order(&self, order: FileOrder) {
        if self.0.try_send(order).is_err() {
            tracing::warn!("the disk does not keep up with stored files");
        }
    }
}

struct Work {
    shelf: Shelf,
    inbox: mpsc::Sender<Input>,
    peers: Peers,
    drafts: HashMap<FileHash, Draft>,
    /// What was logged last. A full disk fails the same way until a file is stored again.
    trouble: Option<io::ErrorKind>,
}

impl Work {
    fn begin(&self) {
        match self.shelf.found() {
            Ok(found) => found.into_iter().for_each(|file| self.tell(FileNews::Stored(file))),
            Err(error) => tracing::error!(%error, "the stored files cannot be read"),
        }
    }

    fn tell(&self, news: FileNews) {
        // A closed queue belongs to a node that is gone.
        let _ = self.inbox.blocking_send(Input::File(news));
    }

    fn on_order(&mut self, order: FileOrder) {
        match order {
            FileOrder::Write { file, offset, bytes } => {
                let written = self.write(file, offset, &bytes);
                self.judge(file.hash, written);
            }
            FileOrder::Send { to, file, from, upto } => {
                if let Err(error) = self.send(to, file, (from, upto)) {
                    self.judge(file, Err(error));
                }
            }
            FileOrder::Archive { job, bytes } => match self.keep(&bytes) {
                Ok(file) => self.tell(FileNews::Archived { job, file }),
                Err(error) => {
                    tracing::warn!(%job, %error, "its archive cannot be kept");
                }
            },
            FileOrder::Verify(file) => {
                let verified = self.shelf.verified(file).map(|found| Some(found.ok_or(file)));
                self.judge(file, verified);
            }
            FileOrder::Remove(file) => {
                self.drafts.remove(&file).into_iter().for_each(Draft::discard);
                if let Err(error) = self.shelf.remove(file) {
                    tracing::warn!(%file, %error, "a stored file cannot be removed");
                }
            }
        }
    }

    /// Tells what became of a file, if something did.
    fn judge(&mut self, file: FileHash, outcome: io::Result<Option<Result<StoredFile, FileHash>>>) {
        match outcome {
            Ok(Some(Ok(stored))) => {
                self.trouble = None;
                self.tell(FileNews::Stored(stored));
            }
            Ok(Some(Err(lost))) => self.tell(FileNews::Lost(lost)),
            Ok(None) => {}
            Err(error) => {
                let is_full = error.kind() == io::ErrorKind::StorageFull;
                if self.trouble.replace(error.kind()) != Some(error.kind()) || !is_full {
                    tracing::warn!(%file, %error, "a stored file cannot be kept here");
                }
                self.tell(FileNews::Lost(file));
            }
        }
    }

    /// Writes a piece. After the last one, whether it is the file.
    fn write(
        &mut self,
        file: StoredFile,
        offset: u64,
        bytes: &[u8],
    ) -> io::Result<Option<Result<StoredFile, FileHash>>> {
        if offset == 0 {
            self.drafts.remove(&file.hash).into_iter().for_each(Draft::discard);
            self.drafts.insert(file.hash, self.shelf.begin(file.bytes)?);
        }
        // An earlier piece failed, which was said.
        let Some(draft) = self.drafts.get_mut(&file.hash) else { return Ok(None) };
        let written = if draft.written == offset {
            draft.write(bytes)
        } else {
            Err(io::Error::other("a piece is missing"))
        };
        let is_whole = draft.written >= file.bytes;
        if written.is_err() || is_whole {
            let draft = self.drafts.remove(&file.hash);
            written?;
            let finished = draft.map(|draft| self.shelf.finish(draft, file.hash)).transpose()?;
            return Ok(finished.map(|stored| stored.ok_or(file.hash)));
        }
        Ok(None)
    }

    /// Writes a file at once, under the name that its bytes have.
    fn keep(&self, bytes: &[u8]) -> io::Result<StoredFile> {
        let file = name(bytes);
        let mut draft = self.shelf.begin(file.bytes)?;
        if let Err(error) = draft.write(bytes) {
            draft.discard();
            return Err(error);
        }
        self.shelf.finish(draft, file.hash)?.ok_or_else(|| io::Error::other("its name is another"))
    }

    fn send(&self, to: NodeId, file: FileHash, (from, upto): (u64, u64)) -> io::Result<()> {
        for offset in (from..upto).step_by(FILE_PIECE_MAX) {
            let end = upto.min(offset + FILE_PIECE_MAX as u64);
            let bytes = self.shelf.read(file, offset, end)?;
            let bytes = BoundedVec::try_from(bytes).unwrap_or_default();
            let piece = FileMessage::Piece { file, offset, bytes };
            self.peers.send(to, Box::new(piece.into()));
        }
        Ok(())
    }
}

/// Why a client's file was not taken. Nothing is left of it.
#[derive(Debug, thiserror::Error)]
pub(crate) enum UploadError {
    /// Its bytes are not those of its name.
    #[error("what came is not the file of this name: its SHA-256 is another")]
    Other,
    /// It is too long.
    #[error("it has more than {FILE_BYTES_MAX} bytes")]
    TooLarge,
    /// It cannot be written.
    #[error("it cannot be kept: {0}")]
    Io(#[from] io::Error),
}

/// A file that a client brings.
#[derive(Debug)]
pub(crate) struct Upload {
    shelf: Shelf,
    draft: Option<Draft>,
}

impl Upload {
    /// Begins one that is said to have so many bytes. Blocks.
    pub(crate) fn begin(shelf: Shelf, bytes: u64) -> Result<Self, UploadError> {
        if bytes > FILE_BYTES_MAX {
            return Err(UploadError::TooLarge);
        }
        let draft = Some(shelf.begin(bytes)?);
        Ok(Self { shelf, draft })
    }

    /// Keeps one that is at hand. Blocks.
    pub(crate) fn whole(shelf: Shelf, bytes: &[u8]) -> Result<StoredFile, UploadError> {
        let mut upload = Self::begin(shelf, bytes.len() as u64)?;
        upload.write(bytes)?;
        upload.finish(name(bytes).hash)
    }

    /// What follows. Blocks.
    pub(crate) fn write(&mut self, bytes: &[u8]) -> Result<(), UploadError> {
        let Some(draft) = &mut self.draft else { return Err(UploadError::Other) };
        if draft.written + bytes.len() as u64 > FILE_BYTES_MAX {
            return Err(UploadError::TooLarge);
        }
        Ok(draft.write(bytes)?)
    }

    /// Keeps it under its name. Blocks.
    pub(crate) fn finish(mut self, wanted: FileHash) -> Result<StoredFile, UploadError> {
        let Some(draft) = self.draft.take() else { return Err(UploadError::Other) };
        self.shelf.finish(draft, wanted)?.ok_or(UploadError::Other)
    }
}

impl Drop for Upload {
    fn drop(&mut self) {
        self.draft.take().into_iter().for_each(Draft::discard);
    }
}
