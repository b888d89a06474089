//! Formats of entries and snapshots, and which of them this build reads.
//!
//! A group has *agreed* on one: the newest that an entry of its log names. No member writes
//! anything of a newer one, whatever its build could, so builds may be mixed, and swapped back,
//! until an operator *finalizes* the upgrade (`format-agreed`).
//!
//! Between [`Format::OLDEST`] and [`Format::NEWEST`] a format only adds variants at the ends of
//! enums, so one decoder reads them all. What a committed entry does must not change either:
//! members of both builds fold it.
//!
//! | format | brought |
//! |---|---|
//! | 12 | the oldest that is read |
//! | 13 | the entry that names a format, snapshots that name theirs, `Amendment::ReplaceAfter` |

use serde::{Deserialize, Serialize};

/// A format of entries and snapshots.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Format(u16);

impl Format {
    /// That of a group whose log names none.
    pub const OLDEST: Self = Self(12);
    /// The newest that this build reads and writes.
    pub const NEWEST: Self = Self(13);

    /// The format of this number, whether it is known or not.
    pub const fn new(number: u16) -> Self {
        Self(number)
    }

    /// Its number.
    pub const fn get(self) -> u16 {
        self.0
    }

    /// Whether this build reads it.
    pub fn is_known(self) -> bool {
        (Self::OLDEST..=Self::NEWEST).contains(&self)
    }
}

impl Default for Format {
    fn default() -> Self {
        Self::OLDEST
    }
}

impl core::fmt::Display for Format {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        self.0.fmt(f)
    }
}
