//! format-agreed: nothing of a newer format reaches a disk while a gate or manager of a build runs
//! that could not read it, or may come back.
//!
//! Watches records and snapshots. Holds nothing. Speaks when one is written.

use hyperscale_core::consensus::Payload;
use hyperscale_core::directory::Amendment;
use hyperscale_core::effect::Effect;
use hyperscale_core::gate::GateCommand;
use hyperscale_core::invariant::Inv;
use hyperscale_core::journal::{LedgerSnapshot, Record};

use super::{Judgement, Oracle, View, broken};
use crate::faults::Fault;
use crate::ids::HostIx;
use crate::network::versions::reads_newest;

#[derive(Debug, Default)]
pub(super) struct FormatAgreed;

impl Oracle for FormatAgreed {
    const INV: Inv = Inv::FormatAgreed;

    fn on_given(&mut self, view: &View<'_>, _: HostIx, effect: &Effect) -> Judgement {
        let what = match effect {
            Effect::Append { record, .. } if is_newer(record) => "an entry",
            Effect::Checkpoint { snapshot, .. } => match snapshot.ledger {
                LedgerSnapshot::Gate(_) | LedgerSnapshot::Manager(_) => return Ok(()),
                LedgerSnapshot::GateOf(..) | LedgerSnapshot::ManagerOf(..) => "a snapshot",
            },
            _ => return Ok(()),
        };
        view.judge(1);
        let finalizes = |(at, fault): &(u64, Fault)| {
            *at <= view.now && matches!(fault, Fault::Operate { finalizes: true, .. })
        };
        if !view.script.faults().iter().any(finalizes) {
            return broken(
                Self::INV,
                format!("{what} of the newest format, which nobody finalized"),
            );
        }
        let is_older = |host: &HostIx| {
            view.node(*host).is_some() && !reads_newest(view.hosts[*host].status().minor)
        };
        match view.case.layout.voters().find(is_older) {
            Some(host) => broken(Self::INV, format!("{what} that {host} could not read")),
            None => Ok(()),
        }
    }
}

/// By its variants, not by what the ledger says of them.
fn is_newer(record: &Record) -> bool {
    match record {
        Record::Gate(entry) => match &entry.payload {
            Payload::Command(GateCommand::Amend(of)) => matches!(**of, Amendment::ReplaceAfter(_)),
            payload => matches!(payload, Payload::Format(_)),
        },
        Record::Manager(entry) => matches!(entry.payload, Payload::Format(_)),
        _ => false,
    }
}
