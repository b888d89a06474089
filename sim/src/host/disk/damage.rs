//! What becomes of durable bytes while nobody looks. A node must refuse its disk then, or come back
//! as it was; only damage to its very last write may pass for a torn tail.

use super::Disk;
use crate::streams::Cursor;

/// Bytes that a disk writes at a time; few, as its files are small.
const SECTOR: usize = 64;

/// One thing that went wrong.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Damage {
    /// A bit turns.
    Flipped,
    /// A sector has what was meant for another.
    Misdirected,
    /// A sector has what it had before it was written.
    Stale,
    /// The folder forgot that a snapshot got its name.
    Unnamed,
    /// It forgot that a segment was removed.
    Revived,
    /// It forgot a segment, other than the last.
    Unlinked,
    /// The disk is in another node's machine.
    Swapped,
}

impl Damage {
    /// What a seed draws.
    pub fn drawn(cursor: &mut Cursor) -> Self {
        use Damage::*;
        cursor.pick(&[Flipped, Flipped, Misdirected, Stale, Unnamed, Revived, Unlinked, Swapped])
    }

    /// Strikes a disk on which everything is durable. Whether it hit the last write.
    pub fn strike(self, disk: &mut Disk, cursor: &mut Cursor) -> bool {
        let last = disk.segments.len() - 1;
        match self {
            Self::Flipped | Self::Misdirected | Self::Stale => return self.spoil(disk, cursor),
            Self::Unnamed => drop(disk.snapshots.pop()),
            Self::Revived => drop(disk.segments.splice(..0, disk.removed.take())),
            Self::Unlinked if last > 0 => drop(disk.segments.remove(below(cursor, last))),
            Self::Unlinked => {}
            Self::Swapped => disk.identity.node += 1,
        }
        false
    }

    fn spoil(self, disk: &mut Disk, cursor: &mut Cursor) -> bool {
        let snapshots = disk.snapshots.iter_mut().map(|(_, bytes)| bytes);
        let segments = disk.segments.iter_mut().map(|segment| &mut segment.bytes);
        let mut files: Vec<_> = snapshots.chain(segments).collect();
        let other = &files[below(cursor, files.len())];
        let other = other[below(cursor, other.len()) / SECTOR * SECTOR..].to_vec();
        let file = below(cursor, files.len());
        let (is_last, bytes) = (file + 1 == files.len(), &mut *files[file]);
        let at = below(cursor, bytes.len());
        let sector = at / SECTOR * SECTOR..bytes.len().min((at / SECTOR + 1) * SECTOR);
        let reaches = sector.end;
        match self {
            Self::Misdirected => {
                bytes[sector].iter_mut().zip(other).for_each(|(to, byte)| *to = byte)
            }
            Self::Stale => bytes[sector].fill(0),
            _ => bytes[at] ^= 1 << below(cursor, 8),
        }
        is_last && disk.segments.last().is_some_and(|segment| reaches > segment.proven)
    }
}

fn below(cursor: &mut Cursor, count: usize) -> usize {
    cursor.draw().below(count as u64) as usize
}
