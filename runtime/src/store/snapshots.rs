//! Snapshots, encoded and written on a thread of their own: no commit waits for one.
//!
//! A snapshot only makes room, so one that is overtaken by the next is never written, and one that
//! finds no room leaves nothing behind and waits.

use std::fs::{self, File};
use std::io::Read;
use std::path::PathBuf;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

use hyperscale_core::ids::Lsn;
use hyperscale_core::journal::segment::{self, Identity};
use hyperscale_core::journal::{Snapshot, snapshot};
use hyperscale_core::limits;
use hyperscale_core::wire::codec;

use super::StoreError;
use super::disk::{sync_dir, write_whole};
use super::shortage::Shortage;

/// Snapshots kept: one more than needed, should the newest be damaged.
const SNAPSHOTS_KEPT: usize = 2;
/// A try takes, for a moment, what little room the journal has: there are few.
const RETRY: Duration = Duration::from_secs(10);

/// A snapshot whose records are durable.
#[derive(Debug)]
pub(super) struct Checkpoint {
    pub(super) upto: Lsn,
    pub(super) snapshot: Box<Snapshot>,
    /// Segments from this number on may be in the making.
    pub(super) sequence: u64,
}

/// The snapshots of a disk.
#[derive(Debug)]
pub(super) struct Snapshots {
    pub(super) dir: PathBuf,
    pub(super) identity: Identity,
}

impl Snapshots {
    /// Writes what comes, until nothing can come any more.
    pub(super) fn run(&self, queue: &Receiver<Checkpoint>) -> Result<(), StoreError> {
        let mut shortage = Shortage::of("a snapshot");
        let mut next = queue.recv().ok();
        while let Some(checkpoint) = next {
            let written = self.write(&checkpoint);
            next = if shortage.lasts(&written) {
                match queue.recv_timeout(RETRY) {
                    Ok(newer) => Some(newer),
                    Err(RecvTimeoutError::Timeout) => Some(checkpoint),
                    Err(RecvTimeoutError::Disconnected) => None,
                }
            } else {
                written?;
                drop(checkpoint);
                queue.recv().ok()
            };
        }
        Ok(())
    }

    fn write(&self, checkpoint: &Checkpoint) -> Result<(), StoreError> {
        // Room that is not touched costs nothing, and a block so large goes back to the system.
        // A buffer that grew would stay with the allocator.
        let (upto, mut payload) = (checkpoint.upto.get(), Vec::with_capacity(limits::SNAPSHOT_MAX));
        codec::encode_into(&checkpoint.snapshot, &mut payload, limits::SNAPSHOT_MAX)?;
        let format = checkpoint.snapshot.ledger.format();
        let header = snapshot::header(&self.identity, format, upto, &payload);
        write_whole(&self.dir, &snapshot::file_name(upto), &[&header, &payload])?;
        self.prune(checkpoint.sequence)
    }

    /// Removes snapshots beyond the kept ones, and segments that the oldest kept one covers whole.
    fn prune(&self, sequence: u64) -> Result<(), StoreError> {
        let snapshots = self.names("snapshot")?;
        let keep = snapshots.len().saturating_sub(SNAPSHOTS_KEPT);
        let Some((oldest, _)) = snapshots.get(keep) else { return Ok(()) };
        let mut segments = self.names("journal")?;
        segments.retain(|(number, _)| *number < sequence);
        let mut gone: Vec<PathBuf> =
            snapshots.iter().take(keep).map(|(_, path)| path.clone()).collect();
        for pair in segments.windows(2) {
            let [(_, path), (_, next)] = pair else { continue };
            let mut header = [0; segment::HEADER_LEN];
            File::open(next)
                .and_then(|mut file| file.read_exact(&mut header))
                .map_err(StoreError::io(next))?;
            if segment::first_lsn(&header).is_some_and(|lsn| lsn <= oldest.saturating_add(1)) {
                gone.push(path.clone());
            }
        }
        for path in &gone {
            fs::remove_file(path).map_err(StoreError::io(path))?;
        }
        if gone.is_empty() { Ok(()) } else { sync_dir(&self.dir) }
    }

    fn names(&self, extension: &str) -> Result<Vec<(u64, PathBuf)>, StoreError> {
        let mut names = Vec::new();
        for entry in fs::read_dir(&self.dir).map_err(StoreError::io(&self.dir))? {
            let path = entry.map_err(StoreError::io(&self.dir))?.path();
            let matches = path.extension().is_some_and(|found| found == extension);
            let number = path.file_stem().and_then(|stem| stem.to_str()?.parse().ok());
            if let (true, Some(number)) = (matches, number) {
                names.push((number, path));
            }
        }
        names.sort();
        Ok(names)
    }
}
