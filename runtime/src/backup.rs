//! The file of a backup: the gates' ledger, and the archives of jobs.
//!
//! ```text
//! "HYSB" | format u16 | (SHA-256 | length u64 | bytes)*
//! ```
//! Numbers are little-endian, and the format is that on which the gates had agreed. The first
//! entry is the ledger, the last is empty: a file that was cut off is told from a whole one.

use std::io::{self, Read};

use hyperscale_core::format::Format;
use hyperscale_core::gate::Backup;
use hyperscale_core::ids::FileHash;
use hyperscale_core::limits::SNAPSHOT_MAX;
use hyperscale_core::plan::StoredFile;
use hyperscale_core::wire::codec;

use crate::files::{self, Shelf, Upload};

const MAGIC: [u8; 4] = *b"HYSB";

/// The file, piece by piece. An archive that the shelf lacks is left out: the ledger has the
/// result of its job, or has forgotten the job.
pub(crate) fn pieces(
    (ledger, format): (Vec<u8>, Format),
    archives: Vec<StoredFile>,
    shelf: Shelf,
) -> impl Iterator<Item = Vec<u8>> {
    let archives = archives.into_iter().filter_map(move |of| shelf.read(of.hash, 0, of.bytes).ok());
    let entries = [ledger].into_iter().chain(archives).chain([Vec::new()]).flat_map(|bytes| {
        let StoredFile { hash, bytes: length } = files::name(&bytes);
        [[&hash.bytes()[..], &length.to_le_bytes()].concat(), bytes]
    });
    [[&MAGIC[..], &format.get().to_le_bytes()].concat()].into_iter().chain(entries)
}

/// Reads a file to its end; its archives go to the shelf, if there is one.
///
/// # Errors
/// It is no backup, of another format, cut off or damaged; archives before that place are kept.
pub fn read(mut file: impl Read, shelf: Option<&Shelf>) -> io::Result<Backup> {
    if take(&mut file).ok() != Some(MAGIC) {
        return Err(io::Error::other("it is no backup of Hyperscale"));
    }
    let format = Format::new(u16::from_le_bytes(take(&mut file)?));
    if !format.is_known() {
        let known = format!("this build reads {} to {}", Format::OLDEST, Format::NEWEST);
        let why = format!("it has format {format}, {known}: use the one that wrote it");
        return Err(io::Error::other(why));
    }
    let backup = Backup { format, ..codec::decode(&entry(&mut file)?).map_err(io::Error::other)? };
    loop {
        let bytes = entry(&mut file)?;
        if bytes.is_empty() {
            return Ok(backup);
        }
        if let Some(shelf) = shelf {
            Upload::whole(shelf.clone(), &bytes).map_err(io::Error::other)?;
        }
    }
}

fn entry(file: &mut impl Read) -> io::Result<Vec<u8>> {
    let (hash, length) = (FileHash::new(take(file)?), u64::from_le_bytes(take(file)?));
    let mut bytes = Vec::new();
    file.take(length.min(SNAPSHOT_MAX as u64)).read_to_end(&mut bytes)?;
    let is_whole = files::name(&bytes) == StoredFile { hash, bytes: length };
    if is_whole { Ok(bytes) } else { Err(damaged()) }
}

fn take<const N: usize>(file: &mut impl Read) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    match file.read_exact(&mut bytes) {
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Err(damaged()),
        read => read.map(|()| bytes),
    }
}

fn damaged() -> io::Error {
    io::Error::other("it is cut off or damaged")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_that_is_whole_is_read() {
        let (from, to, archive) = (Shelf::default(), Shelf::default(), files::name(b"archive"));
        from.keep(archive, b"archive"[..].into());
        let ledger = codec::encode(&Backup::blank(), SNAPSHOT_MAX).unwrap();
        let file: Vec<u8> =
            pieces((ledger, Format::NEWEST), vec![files::name(b"lost"), archive], from)
                .flatten()
                .collect();
        assert_eq!(read(&file[..], Some(&to)).unwrap(), Backup::blank());
        assert_eq!(to.read(archive.hash, 0, archive.bytes).unwrap(), b"archive");
        for at in 0..file.len() {
            let mut flipped = file.clone();
            // The lowest bit turns a format into another that reads the same.
            flipped[at] ^= 2;
            assert!(read(&file[..at], None).is_err() && read(&flipped[..], None).is_err(), "{at}");
        }
    }
}
