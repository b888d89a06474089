//! The node in a seat, and its disk.

use hyperscale_core::config::{GateConfig, ManagerConfig, Topology};
use hyperscale_core::consensus::{Command, Group, Member, Membership, SnapshotMetadata};
use hyperscale_core::directory::{Directory, Seat, Tier};
use hyperscale_core::effect::Effect;
use hyperscale_core::gate::{Gate, GateLedger};
use hyperscale_core::hold::Hold;
use hyperscale_core::ids::{Boot, BootId, DiskId, GroupId, LogIndex, Lsn, NodeId, Term};
use hyperscale_core::input::Input;
use hyperscale_core::journal::{LedgerSnapshot, Record, Recovered, Snapshot};
use hyperscale_core::machine::Role;
use hyperscale_core::manager::Manager;
use hyperscale_core::node::Node;
use hyperscale_core::time::Instant;
use hyperscale_core::vitals::Vitals;

/// So few that members which come late need a snapshot.
const RETAINED: usize = 16;

enum Running {
    Gate(Box<Node<Gate>>),
    Manager(Box<Node<Manager>>),
}

macro_rules! each {
    ($running:expr, $node:ident => $body:expr) => {
        match $running {
            Running::Gate($node) => $body,
            Running::Manager($node) => $body,
        }
    };
}

/// A group as one node sees it.
#[derive(Clone, Debug)]
pub(super) struct View {
    pub(super) group: GroupId,
    pub(super) term: Term,
    pub(super) leads: bool,
    pub(super) last: LogIndex,
    pub(super) committed: (LogIndex, Option<u64>),
    pub(super) members: Membership,
}

impl View {
    fn of<C: Command>(group: &Group<C>) -> Self {
        Self {
            group: group.id(),
            term: group.term(),
            leads: group.leads(),
            last: group.last(),
            committed: (group.committed(), group.chain(group.committed())),
            members: group.membership().clone(),
        }
    }
}

pub(super) struct Seated {
    pub(super) tier: Tier,
    me: Member,
    running: Option<Running>,
    /// `last` is what is durable.
    disk: Recovered,
    hold: Hold,
    pub(super) topology: Topology,
    pub(super) wake: Option<Instant>,
    pub(super) boots: u64,
}

impl Seated {
    /// With a new disk. `founded`: the directory that the first gate begins with.
    pub(super) fn new(tier: Tier, seat: Seat, founded: Option<&Directory>) -> Self {
        let me = Member { node: seat.node, disk: DiskId::new(1_000 + seat.node.get()) };
        let (group, membership) = (GroupId::new(me.disk.get()), Membership::of_one(me));
        let mut disk = Recovered { last: Lsn::new(1), ..Recovered::default() };
        match founded.filter(|_| tier == Tier::Gates) {
            Some(directory) => {
                let mut ledger = Box::<GateLedger>::default();
                ledger.directory = directory.clone();
                let index = directory.version;
                let head = SnapshotMetadata { group, membership, index, ..Default::default() };
                let ledger = LedgerSnapshot::Gate(ledger);
                disk.snapshot = Some((disk.last, Snapshot { head, ledger }));
            }
            None if seat.founds => {
                disk.records.push((disk.last, Record::Formed { group, membership }));
            }
            None => disk.records.push((disk.last, Record::Joining { replaces: None })),
        }
        let (hold, topology) = Default::default();
        Self { tier, me, running: None, disk, hold, topology, wake: None, boots: 0 }
    }

    pub(super) fn start(&mut self, datacenter: &str, topology: Topology, entropy: u64) {
        self.boots += 1;
        let boot = Boot { id: BootId::new(self.boots), entropy, disk: self.me.disk };
        let (node, disk) = (self.me.node, self.disk.clone());
        let mut gate = GateConfig::new(node, topology.datacenters.clone());
        gate.consensus.peers.clone_from(&topology.peers);
        gate.consensus.retired.clone_from(&topology.retired);
        (gate.consensus.retained_entries, gate.checkpoint_entries) = (RETAINED, 40);
        let manager = ManagerConfig {
            consensus: gate.consensus.clone(),
            ..ManagerConfig::new(node, datacenter)
        };
        self.running = Some(match self.tier {
            Tier::Gates => Running::Gate(Node::recover(node, gate, boot, disk).unwrap().into()),
            Tier::Managers => {
                Running::Manager(Node::recover(node, manager, boot, disk).unwrap().into())
            }
        });
        (self.hold, self.topology) = (Hold::new(self.disk.last), topology);
    }

    /// What was not durable is gone.
    pub(super) fn stop(&mut self) {
        let durable = self.disk.last;
        self.disk.records.retain(|(lsn, _)| *lsn <= durable);
        (self.running, self.wake) = (None, None);
    }

    /// Gives what leaves, and the last record that was written.
    pub(super) fn step(&mut self, now: Instant, input: Input) -> (Vec<Effect>, Option<Lsn>) {
        let (mut left, mut written) = (Vec::new(), None);
        let Some(running) = &mut self.running else { return (left, written) };
        if let Input::Durable(lsn) = input {
            self.disk.last = self.disk.last.max(lsn);
            left = self.hold.release(lsn);
        }
        let effects: Vec<Effect> = each!(&mut *running, node => node.step(now, input).collect());
        for effect in effects {
            match effect {
                Effect::Append { lsn, record } => {
                    self.disk.records.push((lsn, *record));
                    written = Some(lsn);
                }
                Effect::Checkpoint { upto, snapshot } if upto <= self.disk.last => {
                    // A snapshot knows of terms and boots that are not durable yet.
                    if self.disk.records.last().is_none_or(|(lsn, _)| *lsn <= self.disk.last) {
                        self.disk.records.retain(|(lsn, _)| *lsn > upto);
                        self.disk.snapshot = Some((upto, *snapshot));
                    }
                }
                Effect::Checkpoint { .. } => {}
                Effect::Halt { violation } => panic!("{:?} halted: {violation}", self.me),
                outward => left.extend(self.hold.admit(outward)),
            }
        }
        each!(&*running, node => node.check()).unwrap();
        self.wake = each!(&*running, node => node.next_wake()).map(|wake| wake.at);
        (left, written)
    }

    pub(super) fn gate(&self) -> Option<&Gate> {
        match self.running.as_ref()? {
            Running::Gate(node) => Some(node.role()),
            Running::Manager(_) => None,
        }
    }

    pub(super) fn view(&self) -> Option<View> {
        Some(each!(self.running.as_ref()?, node => View::of(node.role().group())))
    }

    pub(super) fn members(&self) -> Vec<NodeId> {
        let members = self.view().map(|view| view.members).unwrap_or_default();
        members.members().map(|member| member.node).collect()
    }

    pub(super) fn vitals(&self, now: Instant) -> Option<Vitals> {
        Some(each!(self.running.as_ref()?, node => node.role().vitals(now)))
    }
}
