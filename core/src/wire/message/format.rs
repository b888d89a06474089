//! What gates and managers say about formats of entries and snapshots.

use serde::{Deserialize, Serialize};

use crate::format::Format;
use crate::wire::volatile::Volatile;

/// A step of an upgrade. A node of a minor before 1.2 ignores all of them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum FormatMessage {
    /// Gate -> gate or manager: which have you?
    Ask {
        /// Drawn, so that no answer of an earlier boot counts, which may have been another build.
        poll: u64,
    },
    /// The answer.
    Tell {
        /// To which.
        poll: u64,
        /// What it has.
        formats: Formats,
    },
    /// Gate -> gate or manager: everybody reads this one, so whoever leads proposes it.
    Raise(Format),
}

/// The formats of one node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Formats {
    /// What its group has agreed on, as far as it knows.
    pub agreed: Format,
    /// The newest that its build reads.
    pub newest: Format,
}

impl Volatile for FormatMessage {}
