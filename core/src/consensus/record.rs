//! The part of a journal that belongs to a group, as its recovery folds it.

use std::time::Duration;

use super::{Chunk, Entry, Membership};
use crate::ids::{DiskId, GroupId, Term};

/// A journal record of a group.
#[derive(Clone, Copy, Debug)]
pub enum GroupRecord<'a, C> {
    /// See `Record::Formed`.
    Formed {
        /// The group.
        group: GroupId,
        /// Its first members.
        membership: &'a Membership,
    },
    /// See `Record::Joining`.
    Joining {
        /// The voter whose place is taken.
        replaces: Option<DiskId>,
    },
    /// See `Record::Booted`.
    Booted,
    /// See `Record::HardState`.
    HardState {
        /// The term.
        term: Term,
        /// The vote in it.
        vote: Option<DiskId>,
    },
    /// An entry.
    Entry(&'a Entry<C>),
    /// See `Record::Joined`.
    Joined {
        /// The group.
        group: GroupId,
    },
    /// See `Record::Chunk`.
    Chunk(&'a Chunk),
    /// See `Record::Silence`.
    Silence(Duration),
}
