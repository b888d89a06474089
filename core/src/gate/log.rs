//! The gates' log: their ledger as a replica sees it.

use super::ledger::{Applied, GateLedger};
use super::models::{GateCommand, Intent};
use crate::consensus::GroupRecord;
use crate::format::Format;
use crate::ids::LogIndex;
use crate::journal::{LedgerSnapshot, Record};
use crate::replica::Ledger;

impl Ledger for GateLedger {
    type Command = GateCommand;
    type Outcome = Applied;
    type Intent = Intent;

    const ROLE: &'static str = "gate";

    fn apply(&mut self, index: LogIndex, command: &GateCommand) -> Applied {
        Self::apply(self, index, command)
    }

    fn intent(command: &GateCommand) -> Option<Intent> {
        Intent::of(command)
    }

    fn format(command: &GateCommand) -> Format {
        if let GateCommand::Amend(amendment) = command {
            amendment.format()
        } else {
            Format::OLDEST
        }
    }

    fn into_snapshot(self) -> LedgerSnapshot {
        LedgerSnapshot::Gate(Box::new(self))
    }

    fn from_snapshot(snapshot: LedgerSnapshot) -> Result<Self, &'static str> {
        match snapshot {
            LedgerSnapshot::Gate(held) | LedgerSnapshot::GateOf(_, held) => Ok(held.restored()),
            LedgerSnapshot::Manager(_) | LedgerSnapshot::ManagerOf(..) => Err("manager"),
        }
    }

    fn record(record: &Record) -> Result<GroupRecord<'_, GateCommand>, &'static str> {
        record.of_gates().ok_or("manager")
    }
}
