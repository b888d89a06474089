//! The files that records go to. Whatever fails here can be done again.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;

use hyperscale_core::ids::Lsn;
use hyperscale_core::journal::segment::{self, Header};
use hyperscale_core::wire::codec::CodecError;

use super::StoreError;
use super::disk::sync_dir;
use super::private_file;

/// A segment that has grown beyond this is followed by a new one, bytes.
const SEGMENT_BYTES: u64 = 16 << 20;

/// The newest segment.
#[derive(Debug)]
pub(super) struct Segments {
    dir: PathBuf,
    header: Header,
    /// With its durable bytes, once its header and its name are durable.
    file: Option<(File, u64)>,
    durable: Lsn,
}

impl Segments {
    /// The next segment has this header.
    pub(super) fn new(dir: PathBuf, header: Header) -> Self {
        Self { dir, header, file: None, durable: Lsn::new(header.first_lsn.saturating_sub(1)) }
    }

    /// Makes records durable, and their segment even if there are none. After an error the same
    /// records, and perhaps more, go to the same place.
    pub(super) fn write(&mut self, records: &[(Lsn, Vec<u8>)]) -> Result<(), StoreError> {
        let (file, length) = match self.file.take() {
            Some(open) => self.file.insert(open),
            None => self.file.insert(self.create()?),
        };
        let Some((last, _)) = records.last() else { return Ok(()) };
        let mut bytes = Vec::new();
        for (lsn, payload) in records {
            segment::write_record(&self.header, lsn.get(), self.durable.get(), payload, &mut bytes)
                .map_err(|_| CodecError::TooLarge { max: segment::RECORD_MAX })?;
        }
        if let Err(error) = file.write_all_at(&bytes, *length).and_then(|()| file.sync_data()) {
            return Err(StoreError::Io { path: self.path(), error });
        }
        *length += bytes.len() as u64;
        self.durable = *last;
        if *length > SEGMENT_BYTES {
            self.roll();
        }
        Ok(())
    }

    /// What comes next goes to a new segment, unless this one is empty.
    pub(super) fn roll(&mut self) {
        let first_lsn = self.durable.next().get();
        if self.header.first_lsn != first_lsn {
            self.header = Header { sequence: self.header.sequence + 1, first_lsn, ..self.header };
            self.file = None;
        }
    }

    /// The newest durable record.
    pub(super) fn durable(&self) -> Lsn {
        self.durable
    }

    /// Segments below this number are complete and durable.
    pub(super) fn sequence(&self) -> u64 {
        self.header.sequence
    }

    fn create(&self) -> Result<(File, u64), StoreError> {
        let (path, mut bytes) = (self.path(), Vec::new());
        segment::write_header(&self.header, &mut bytes);
        let file = private_file(&path).map_err(StoreError::io(&path))?;
        file.write_all_at(&bytes, 0)
            .and_then(|()| file.sync_all())
            .map_err(StoreError::io(path))?;
        sync_dir(&self.dir)?;
        Ok((file, bytes.len() as u64))
    }

    fn path(&self) -> PathBuf {
        self.dir.join(segment::file_name(self.header.sequence))
    }
}
