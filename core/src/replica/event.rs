//! What a replica tells its role.

use super::Ledger;
use crate::ids::{LogIndex, NodeId};

/// What a replica tells its role.
#[derive(Debug)]
pub enum Event<L: Ledger> {
    /// This node leads, and everything committed before is applied: it may decide and answer.
    Led,
    /// This node leads no more: what it decided and is not committed is void.
    StoodDown,
    /// Another leads, or nobody is known to.
    Followed {
        /// Who.
        leader: Option<NodeId>,
    },
    /// A command is committed and applied.
    Applied {
        /// Its place; a fence if it grants something.
        index: LogIndex,
        /// The command.
        command: L::Command,
        /// What it did.
        outcome: L::Outcome,
        /// Its number, if this boot submitted it.
        seq: Option<u64>,
    },
    /// The group has agreed on a newer format.
    Agreed,
    /// Another member's ledger has replaced the one here.
    Installed {
        /// The one that was here.
        before: Box<L>,
    },
    /// Everything that was committed before the read is applied.
    Readable {
        /// The read.
        ticket: u64,
    },
}
