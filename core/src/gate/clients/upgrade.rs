//! Finalizing an upgrade: the groups agree on a newer format, once everybody reads it.
//!
//! An operator's call polls every gate and manager, and awaits the next check-in of every machine
//! that may become one. Nothing earlier counts: what was of the new build a moment ago may have
//! been rolled back.
//!
//! | a call that | on | does |
//! |---|---|---|
//! | polls | a beat | asks those again who have not answered |
//! | polls | the last answer, or [`POLL_FOR`] | is answered with who reads what; unless it |
//! | finalizes, and all read the format | | raises: tells every gate, of which one leads |
//! | raises | a beat | tells them again |
//! | raises | the commit | is answered |
//!
//! That commit is the point of no return. From then on the gates' leader tells all managers, again
//! and again, so that a group which is founded later hears of it, too.
//!
//! Invariant: format-agreed. Does not do: give up a call (`calls`), keep newer things out of logs
//! (`replica`).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::api::{AdminReply, Reader, Reply};
use crate::config::{DatacenterConfig, GateConfig};
use crate::directory::{Machine, Tier};
use crate::format::Format;
use crate::gate::ledger::GateLedger;
use crate::ids::{CallId, NodeId};
use crate::machine::Cx;
use crate::replica::Replica;
use crate::rng::Stream;
use crate::time::Instant;
use crate::wire::{FormatMessage, Formats};

/// Who has not answered after so long is silent; machines check in once a second.
const POLL_FOR: Duration = Duration::from_millis(2500);
/// So often managers are told what the gates have agreed on.
const TELL_EVERY: Duration = Duration::from_secs(2);

/// Calls about formats, and who is to be asked.
#[derive(Debug)]
pub(in crate::gate) struct Upgrade {
    peers: Vec<NodeId>,
    managers: Vec<NodeId>,
    polls: BTreeMap<CallId, Poll>,
    tell_at: Instant,
}

#[derive(Debug)]
struct Poll {
    number: u64,
    until: Instant,
    finalizes: bool,
    readers: Vec<Reader>,
}

impl Upgrade {
    pub(super) fn new(config: &GateConfig) -> Self {
        let (peers, managers) = (config.consensus.peers.clone(), managers(&config.datacenters));
        Self { peers, managers, polls: BTreeMap::new(), tell_at: Instant::ZERO }
    }

    /// The configuration names other nodes.
    pub(in crate::gate) fn on_configured(&mut self, peers: &[NodeId], all: &[DatacenterConfig]) {
        (self.peers, self.managers) = (peers.to_vec(), managers(all));
    }

    /// An operator asks.
    pub(super) fn on_called(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &Replica<GateLedger>,
        call: CallId,
        finalizes: bool,
    ) {
        let me = replica.group().me().node;
        let members = replica.group().membership().members().map(|member| member.node);
        let gates: BTreeSet<_> = members.chain(self.peers.iter().copied()).chain([me]).collect();
        let gates = gates.into_iter().map(|node| (node, Tier::Gates));
        let nodes = gates.chain(self.managers.iter().map(|node| (*node, Tier::Managers)));
        let reader = |(node, tier)| Reader {
            node,
            tier: Some(tier),
            formats: (node == me).then(|| replica.formats()),
        };
        let is_spare = |one: &Machine| one.is_eligible() && one.gate.or(one.manager).is_none();
        let machines = replica.ledger().directory.roster.machines.iter();
        let spares = machines.filter(|(_, one)| is_spare(one));
        let spares = spares.map(|(id, _)| Reader { node: *id, tier: None, formats: None });
        let readers = nodes.map(reader).chain(spares).collect();
        let (number, until) = (cx.rng(Stream::Ids).next_u64(), cx.now().after(POLL_FOR));
        let poll = Poll { number, until, finalizes, readers };
        poll.ask(cx);
        self.polls.insert(call, poll);
    }

    /// A node answers. Whether that was the last that a poll waited for.
    pub(super) fn on_told(&mut self, from: NodeId, number: u64, formats: Formats) -> bool {
        let Some(poll) = self.polls.values_mut().find(|poll| poll.number == number) else {
            return false;
        };
        let awaited = poll.readers.iter_mut().find(|one| one.node == from && one.tier.is_some());
        awaited.is_some_and(|reader| reader.formats.replace(formats).is_none())
            && !poll.readers.iter().any(is_awaited)
    }

    /// A machine checks in.
    pub(super) fn on_check_in(&mut self, machine: NodeId, formats: Formats) {
        let readers = self.polls.values_mut().flat_map(|poll| &mut poll.readers);
        for spare in readers.filter(|one| one.node == machine && one.tier.is_none()) {
            spare.formats = Some(formats);
        }
    }

    /// The gates have agreed on a newer format: managers hear of it at once.
    pub(super) fn on_agreed(&mut self) {
        self.tell_at = Instant::ZERO;
    }

    /// Says again what may have been lost; gives the calls that are over.
    pub(super) fn advance(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
    ) -> Vec<(CallId, Reply)> {
        let (now, me, agreed) = (cx.now(), replica.group().me().node, replica.formats().agreed);
        if agreed > Format::OLDEST && replica.leads() && now >= self.tell_at {
            self.tell_at = now.after(TELL_EVERY);
            for manager in &self.managers {
                cx.out.send_volatile(*manager, FormatMessage::Raise(agreed));
            }
        }
        let mut answers = Vec::new();
        self.polls.retain(|call, poll| {
            if now < poll.until && poll.readers.iter().any(is_awaited) {
                poll.ask(cx);
            } else if poll.finalizes && agreed < Format::NEWEST && poll.is_read(Format::NEWEST) {
                replica.raise(cx, Format::NEWEST);
                let gates = poll.readers.iter().filter(|one| one.tier == Some(Tier::Gates));
                for gate in gates.filter(|gate| gate.node != me) {
                    cx.out.send_volatile(gate.node, FormatMessage::Raise(Format::NEWEST));
                }
            } else {
                let readers = std::mem::take(&mut poll.readers);
                answers.push((*call, Reply::Admin(AdminReply::Formats(agreed, readers))));
                return false;
            }
            true
        });
        answers
    }

    /// A call was refused for want of time: what it has polled is too old to act on.
    pub(super) fn give_up(&mut self, call: CallId) {
        self.polls.remove(&call);
    }
}

impl Poll {
    fn ask(&self, cx: &mut Cx<'_>) {
        for reader in self.readers.iter().filter(|one| one.tier.is_some() && is_awaited(one)) {
            cx.out.send_volatile(reader.node, FormatMessage::Ask { poll: self.number });
        }
    }

    fn is_read(&self, format: Format) -> bool {
        self.readers.iter().all(|reader| reader.formats.is_some_and(|of| of.newest >= format))
    }
}

fn is_awaited(reader: &Reader) -> bool {
    reader.formats.is_none()
}

fn managers(datacenters: &[DatacenterConfig]) -> Vec<NodeId> {
    datacenters.iter().flat_map(|datacenter| datacenter.managers.iter().copied()).collect()
}
