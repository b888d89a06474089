//! What a replica keeps: state that changes by committed commands alone.

use serde::Serialize;

use crate::consensus::{Command, GroupRecord};
use crate::format::Format;
use crate::ids::LogIndex;
use crate::journal::{LedgerSnapshot, Record};

/// The state behind a group's log. Every member folds the same entries to the same state, so
/// [`Ledger::apply`] reads no clock and draws nothing.
pub trait Ledger: Clone + Default + Serialize {
    /// What changes it.
    type Command: Command;
    /// What a command did.
    type Outcome: Copy;
    /// What a leader's command is about; two commands of one intent are never in flight together.
    type Intent: Copy + Ord;

    /// The role that has this ledger.
    const ROLE: &'static str;

    /// Takes the committed command at `index`.
    fn apply(&mut self, index: LogIndex, command: &Self::Command) -> Self::Outcome;

    /// The intent of a command; `None` if any number of them may be in flight.
    fn intent(command: &Self::Command) -> Option<Self::Intent>;

    /// The oldest format that has a command.
    fn format(command: &Self::Command) -> Format;

    /// As a snapshot holds it.
    fn into_snapshot(self) -> LedgerSnapshot;

    /// Out of a snapshot.
    ///
    /// # Errors
    /// The role whose ledger it is.
    fn from_snapshot(snapshot: LedgerSnapshot) -> Result<Self, &'static str>;

    /// A record of such a replica's journal.
    ///
    /// # Errors
    /// The role whose record it is.
    fn record(record: &Record) -> Result<GroupRecord<'_, Self::Command>, &'static str>;
}
