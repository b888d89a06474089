//! The gates' ledger apart from its group, and how another cluster goes on from it.
//!
//! The first cluster may still run. So the new one ends every job that had not ended, lest a target
//! see its load twice, and goes on far above the numbers that the first has given out.

use serde::{Deserialize, Serialize};

use super::ledger::{GateLedger, abandon};
use crate::consensus::ConsensusConfig;
use crate::format::Format;
use crate::ids::{Boot, LogIndex, NodeId};
use crate::journal::{RecoverError, Recovered};
use crate::limits::SNAPSHOT_MAX;
use crate::replica::Replica;
use crate::time::WallTime;
use crate::wire::codec::{self, CodecError};

/// Entries that the first cluster may commit before its job ids meet those of the second: three
/// years of one a second. Fences never meet, since they name their group.
const LEAP: u64 = 100_000_000;

/// A ledger as of an entry.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Backup {
    /// The entry.
    pub index: LogIndex,
    /// The ledger.
    pub ledger: GateLedger,
    /// What its gates had agreed on, and the next go on with: who recovers from an upgrade that
    /// went wrong still wants the way back. A file has it in its header.
    #[serde(skip)]
    pub format: Format,
}

impl Backup {
    /// What a cluster begins with that goes on from none. It has an entry, since members that join
    /// learn the format from a snapshot.
    pub fn blank() -> Self {
        Self { index: LogIndex::new(1), ledger: GateLedger::default(), format: Format::NEWEST }
    }

    /// Everything on the disk of one gate, whether it knew it to be committed or not.
    ///
    /// # Errors
    /// The records are no gate's.
    pub fn salvaged(node: NodeId, boot: Boot, disk: Recovered) -> Result<Self, RecoverError> {
        let replica =
            Replica::<GateLedger>::recover(node, ConsensusConfig::default(), 1, boot, disk)?;
        let mut ledger = replica.ledger().clone();
        for (index, command) in replica.group().uncommitted() {
            ledger.apply(index, command);
        }
        Ok(Self { index: replica.group().last(), ledger, format: replica.formats().agreed })
    }

    /// What a new cluster begins with at this time.
    #[must_use]
    pub fn reincarnated(self, time: WallTime) -> Self {
        let mut ledger = self.ledger.restored();
        abandon(&mut ledger, self.index, time);
        Self {
            index: LogIndex::new(self.index.get().saturating_add(LEAP)),
            ledger,
            format: self.format,
        }
    }

    pub(super) fn write(&self) -> Result<Vec<u8>, CodecError> {
        codec::encode(self, SNAPSHOT_MAX)
    }
}
