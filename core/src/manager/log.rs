//! The log of a datacenter: its ledger as a replica sees it.

use super::ledger::{Applied, ManagerLedger};
use super::models::{Intent, ManagerCommand};
use crate::consensus::GroupRecord;
use crate::format::Format;
use crate::ids::LogIndex;
use crate::journal::{LedgerSnapshot, Record};
use crate::replica::{Ledger, Replica};

/// The log of a datacenter, with what it folds to.
pub(super) type Log = Replica<ManagerLedger>;

impl Ledger for ManagerLedger {
    type Command = ManagerCommand;
    type Outcome = Applied;
    type Intent = Intent;

    const ROLE: &'static str = "manager";

    fn apply(&mut self, index: LogIndex, command: &ManagerCommand) -> Applied {
        Self::apply(self, index, command)
    }

    fn intent(command: &ManagerCommand) -> Option<Intent> {
        Some(Intent::of(command))
    }

    fn format(_: &ManagerCommand) -> Format {
        Format::OLDEST
    }

    fn into_snapshot(self) -> LedgerSnapshot {
        LedgerSnapshot::Manager(Box::new(self))
    }

    fn from_snapshot(snapshot: LedgerSnapshot) -> Result<Self, &'static str> {
        match snapshot {
            LedgerSnapshot::Manager(held) | LedgerSnapshot::ManagerOf(_, held) => Ok(*held),
            LedgerSnapshot::Gate(_) | LedgerSnapshot::GateOf(..) => Err("gate"),
        }
    }

    fn record(record: &Record) -> Result<GroupRecord<'_, ManagerCommand>, &'static str> {
        record.of_managers().ok_or("gate")
    }
}
