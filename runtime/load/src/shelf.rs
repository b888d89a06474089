//! Where a node's stored files are: in a folder, or in memory.
//!
//! In a folder a file is called like its hash, and has this name only once it is whole and on disk;
//! what an earlier process had begun is removed at the start. Whoever waits for a file hears when
//! there is a new one.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use bytes::Bytes;
use hyperscale_core::ids::FileHash;
use hyperscale_core::plan::StoredFile;
use ring::digest::{Context, SHA256};
use tokio::sync::watch;

use super::table::Table;

/// Bytes that are read at a time.
const READ_BYTES: usize = 1 << 20;
/// So much of a disk is left to journals, or a quarter of a small one.
const RESERVED_BYTES: u64 = 256 << 20;
/// How a file is called that is not whole.
const BEGUN: &str = "part";

/// Stored files; clones share them.
#[derive(Clone, Debug)]
pub struct Shelf {
    /// In memory, if there is none.
    folder: Option<PathBuf>,
    memory: Arc<Mutex<BTreeMap<FileHash, Kept>>>,
    /// Counts what came.
    changes: watch::Sender<u64>,
    drafts: Arc<AtomicU64>,
}

/// A file in memory.
#[derive(Clone, Debug)]
struct Kept {
    bytes: Bytes,
    table: Arc<OnceLock<Arc<Table>>>,
}

/// A file that is being written.
#[derive(Debug)]
pub struct Draft {
    hash: Hasher,
    /// Bytes so far.
    pub written: u64,
    to: Sink,
}

#[derive(Debug)]
enum Sink {
    File(File, PathBuf),
    Memory(Vec<u8>),
}

struct Hasher(Context);

impl std::fmt::Debug for Hasher {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Hasher")
    }
}

impl Hasher {
    fn new() -> Self {
        Self(Context::new(&SHA256))
    }

    fn name(self) -> FileHash {
        let mut bytes = [0; 32];
        bytes.copy_from_slice(self.0.finish().as_ref());
        FileHash::new(bytes)
    }
}

/// As `File::create`, for this user alone.
///
/// # Errors
/// The system's.
pub fn private_file(path: &Path) -> io::Result<File> {
    OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(path)
}

/// The name of a file with these bytes.
pub fn name(bytes: &[u8]) -> StoredFile {
    let mut hasher = Hasher::new();
    hasher.0.update(bytes);
    StoredFile { hash: hasher.name(), bytes: bytes.len() as u64 }
}

impl Default for Shelf {
    fn default() -> Self {
        Self::new(None)
    }
}

impl Shelf {
    fn new(folder: Option<PathBuf>) -> Self {
        let (changes, _) = watch::channel(0);
        Self { folder, memory: Arc::default(), changes, drafts: Arc::default() }
    }

    /// Files in a folder, which is made if it is not there.
    ///
    /// # Errors
    /// The folder cannot be made or read.
    pub fn open(folder: &Path) -> io::Result<Self> {
        fs::create_dir_all(folder)?;
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            if path.extension().is_some_and(|of| of == BEGUN) {
                fs::remove_file(path)?;
            }
        }
        Ok(Self::new(Some(folder.to_owned())))
    }

    /// Keeps a file in memory, whose name is known.
    pub fn keep(&self, file: StoredFile, bytes: Bytes) {
        self.lock().insert(file.hash, Kept { bytes, table: Arc::default() });
        self.changes.send_modify(|changes| *changes += 1);
    }

    /// Every file that is what its name says; what is not is removed.
    pub fn found(&self) -> io::Result<Vec<StoredFile>> {
        let Some(folder) = &self.folder else {
            let of = |(hash, kept): (&FileHash, &Kept)| StoredFile {
                hash: *hash,
                bytes: kept.bytes.len() as u64,
            };
            return Ok(self.lock().iter().map(of).collect());
        };
        let mut found = Vec::new();
        for entry in fs::read_dir(folder)? {
            let name = entry?.file_name();
            let Some(Ok(hash)) = name.to_str().map(str::parse) else { continue };
            found.extend(self.verified(hash)?);
        }
        Ok(found)
    }

    /// A file, if it is what its name says; else it is removed.
    pub fn verified(&self, hash: FileHash) -> io::Result<Option<StoredFile>> {
        let Some(path) = self.path(hash) else {
            let bytes = self.lock().get(&hash).map(|kept| kept.bytes.len() as u64);
            return Ok(bytes.map(|bytes| StoredFile { hash, bytes }));
        };
        let mut file = File::open(&path)?;
        let (mut hasher, mut buffer, mut bytes) = (Hasher::new(), vec![0; READ_BYTES], 0);
        loop {
            let read = file.read(&mut buffer)?;
            if read == 0 {
                break;
            }
            hasher.0.update(&buffer[..read]);
            bytes += read as u64;
        }
        if hasher.name() == hash {
            return Ok(Some(StoredFile { hash, bytes }));
        }
        tracing::warn!(%hash, "a stored file is damaged, and is removed");
        fs::remove_file(path)?;
        Ok(None)
    }

    /// Begins a file that will have so many bytes, if that is known.
    pub fn begin(&self, bytes: u64) -> io::Result<Draft> {
        let to = match &self.folder {
            Some(folder) => {
                let number = self.drafts.fetch_add(1, Ordering::Relaxed);
                let path = folder.join(format!("{number}.{BEGUN}"));
                Sink::File(private_file(&path)?, path)
            }
            None => Sink::Memory(Vec::with_capacity(usize::try_from(bytes).unwrap_or(0))),
        };
        Ok(Draft { hash: Hasher::new(), written: 0, to })
    }

    /// Gives a written file its name. `None` if it is not this one: then nothing is left of it.
    pub fn finish(&self, draft: Draft, wanted: FileHash) -> io::Result<Option<StoredFile>> {
        let bytes = draft.written;
        let file = StoredFile { hash: draft.hash.name(), bytes };
        if file.hash != wanted {
            if let Sink::File(_, path) = draft.to {
                fs::remove_file(path)?;
            }
            return Ok(None);
        }
        match draft.to {
            Sink::File(written, path) => {
                written.sync_all()?;
                fs::rename(&path, self.path(wanted).unwrap_or_default())?;
                if let Some(folder) = &self.folder {
                    File::open(folder)?.sync_all()?;
                }
                self.changes.send_modify(|changes| *changes += 1);
            }
            Sink::Memory(bytes) => self.keep(file, Bytes::from(bytes)),
        }
        Ok(Some(file))
    }

    /// Bytes of a file.
    pub fn read(&self, hash: FileHash, from: u64, upto: u64) -> io::Result<Vec<u8>> {
        let len = usize::try_from(upto.saturating_sub(from)).unwrap_or(0);
        if let Some(path) = self.path(hash) {
            let mut bytes = vec![0; len];
            File::open(path)?.read_exact_at(&mut bytes, from)?;
            return Ok(bytes);
        }
        let kept = self.lock().get(&hash).cloned().ok_or(io::ErrorKind::NotFound)?;
        let start = usize::try_from(from).unwrap_or(usize::MAX);
        let bytes = kept.bytes.get(start..start.saturating_add(len));
        bytes.map(<[u8]>::to_vec).ok_or_else(|| io::ErrorKind::UnexpectedEof.into())
    }

    /// Removes a file, if it is there.
    pub fn remove(&self, hash: FileHash) -> io::Result<()> {
        match self.path(hash) {
            Some(path) if path.exists() => fs::remove_file(path),
            Some(_) => Ok(()),
            None => {
                self.lock().remove(&hash);
                Ok(())
            }
        }
    }

    /// The rows of a file in memory, as soon as it is there.
    pub async fn table(&self, hash: FileHash) -> Arc<Table> {
        loop {
            let Kept { bytes, table } = self.kept(hash).await;
            // Once for all runs, and not on a thread that has load to make.
            let find = move || table.get_or_init(|| Arc::new(Table::of(bytes))).clone();
            if let Ok(table) = tokio::task::spawn_blocking(find).await {
                return table;
            }
        }
    }

    /// A file in memory, as soon as it is there.
    pub(crate) async fn bytes(&self, hash: FileHash) -> Bytes {
        self.kept(hash).await.bytes
    }

    async fn kept(&self, hash: FileHash) -> Kept {
        let mut changes = self.changes.subscribe();
        loop {
            if let Some(kept) = self.lock().get(&hash).cloned() {
                return kept;
            }
            // The sender is part of self.
            let _ = changes.changed().await;
        }
    }

    fn path(&self, hash: FileHash) -> Option<PathBuf> {
        self.folder.as_ref().map(|folder| folder.join(hash.to_string()))
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<FileHash, Kept>> {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Any operator may bring files, and a gate whose journal has no room cannot even revoke a token.
fn leaves_room(file: &File, bytes: u64) -> io::Result<()> {
    let disk = rustix::fs::fstatvfs(file)?;
    let [free, all] = [disk.f_bavail, disk.f_blocks].map(|of| of.saturating_mul(disk.f_frsize));
    let reserved = RESERVED_BYTES.min(all / 4);
    // A file system that tells no size has none to run out of.
    if all > 0 && free < reserved.saturating_add(bytes) {
        let why = format!("the last {} MiB of the disk are left to the journal", reserved >> 20);
        return Err(io::Error::new(io::ErrorKind::StorageFull, why));
    }
    Ok(())
}

impl Draft {
    /// Writes what follows.
    pub fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        match &mut self.to {
            Sink::File(file, _) => {
                leaves_room(file, bytes.len() as u64)?;
                file.write_all(bytes)?;
            }
            Sink::Memory(all) => all.extend_from_slice(bytes),
        }
        self.hash.0.update(bytes);
        self.written += bytes.len() as u64;
        Ok(())
    }

    /// Leaves nothing of it.
    pub fn discard(self) {
        if let Sink::File(_, path) = self.to {
            // What is left is removed at the next start.
            let _ = fs::remove_file(path);
        }
    }
}
