//! What oracles are shown.

use hyperscale_core::api::Command;
use hyperscale_core::effect::Effect;
use hyperscale_core::gate::GateCommand;
use hyperscale_core::ids::{CallId, LogIndex, Lsn};
use hyperscale_core::journal::Record;
use hyperscale_core::manager::ManagerCommand;
use hyperscale_core::wire::Message;

use crate::ids::{DatacenterIx, HostIx};
use crate::layout::Group;
use crate::true_log::Chosen;

/// Something that happened; the handler of its name in `Oracle` says what.
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs, reason = "the handlers say what they are")]
pub enum Seen<'a> {
    Received { host: HostIx, from: HostIx, msg: &'a Message },
    Called { host: HostIx, call: CallId, command: &'a Command },
    Given { host: HostIx, effect: &'a Effect },
    Left { host: HostIx, effect: &'a Effect },
    Stepped { host: HostIx },
    Appended { host: HostIx, lsn: Lsn, record: &'a Record },
    Durable { host: HostIx, lsn: Lsn },
    Committed { group: Group, chosen: &'a Chosen },
    Applied { host: HostIx, index: LogIndex },
    Crashed { host: HostIx },
    Wiped { host: HostIx },
    Booted { host: HostIx, last: Lsn },
    Looked,
    Over,
}

impl Seen<'_> {
    /// How many kinds there are.
    pub(super) const KINDS: usize = 14;

    /// Which of them it is.
    pub(super) const fn kind(&self) -> usize {
        match self {
            Seen::Received { .. } => 0,
            Seen::Called { .. } => 1,
            Seen::Given { .. } => 2,
            Seen::Left { .. } => 3,
            Seen::Stepped { .. } => 4,
            Seen::Appended { .. } => 5,
            Seen::Durable { .. } => 6,
            Seen::Committed { .. } => 7,
            Seen::Applied { .. } => 8,
            Seen::Crashed { .. } => 9,
            Seen::Wiped { .. } => 10,
            Seen::Booted { .. } => 11,
            Seen::Looked => 12,
            Seen::Over => 13,
        }
    }
}

/// A command that the gates have committed.
#[derive(Clone, Copy, Debug)]
pub struct GateEntry<'a> {
    /// The entry.
    pub chosen: &'a Chosen,
    /// What it says.
    pub command: &'a GateCommand,
}

/// A command that the managers of a datacenter have committed.
#[derive(Clone, Copy, Debug)]
pub struct ManagerEntry<'a> {
    /// Where.
    pub datacenter: DatacenterIx,
    /// The entry.
    pub chosen: &'a Chosen,
    /// What it says.
    pub command: &'a ManagerCommand,
}

impl<'a> GateEntry<'a> {
    /// The entry as one, if it is.
    pub fn of(chosen: &'a Chosen) -> Option<Self> {
        let Record::Gate(entry) = &chosen.record else { return None };
        entry.command().map(|command| Self { chosen, command })
    }
}

impl<'a> ManagerEntry<'a> {
    /// The entry of a group as one, if it is.
    pub fn of(group: Group, chosen: &'a Chosen) -> Option<Self> {
        let Record::Manager(entry) = &chosen.record else { return None };
        let (datacenter, command) = group.datacenter().zip(entry.command())?;
        Some(Self { datacenter, chosen, command })
    }
}
