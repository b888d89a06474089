//! The machines of a cluster, and the nodes that each runs.
//!
//! Every machine has a worker, whose number is the machine's. Some have a *seat* among the gates,
//! or among the managers of their datacenter. Each seat is a node with a number that nobody had
//! before: a machine that is seated again does not come back with its old disk.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::access::Name;
use crate::bounded::{BoundedMap, BoundedString};
use crate::config::{DatacenterConfig, Topology};
use crate::ids::{LogIndex, NodeId};
use crate::limits::MACHINES_MAX;

/// All machines.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Roster {
    /// The entry that changed it last.
    pub version: LogIndex,
    /// The highest number that a node was given.
    pub last: NodeId,
    /// By the numbers of their workers.
    pub machines: BoundedMap<NodeId, Machine, MACHINES_MAX>,
}

/// A machine.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Machine {
    /// Unique in the cluster.
    pub name: Name,
    /// Where its load comes from.
    pub datacenter: Name,
    /// Where others reach it.
    pub address: Address,
    /// It is never seated.
    pub only_works: bool,
    /// What operators want of it.
    pub service: Service,
    /// Among the gates.
    pub gate: Option<Seat>,
    /// Among the managers of its datacenter.
    pub manager: Option<Seat>,
}

/// A machine has the API on this port, gates' links on the next, and its manager on the one after.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Address {
    /// A name, or an address without brackets.
    pub host: BoundedString<253>,
    /// The first port.
    pub port: u16,
}

/// What operators want of a machine.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Service {
    /// It makes load.
    Active,
    /// It makes none, and keeps its seats.
    Drained,
    /// It hands everything over and is forgotten. There is no way back.
    Leaving,
}

/// A place in a group.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Seat {
    /// The node that has it.
    pub node: NodeId,
    /// There was no group to join.
    pub founds: bool,
    /// Its group is to remove it. It runs until then: it may be the leader that does so.
    pub is_retired: bool,
}

/// The two kinds of groups.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Tier {
    /// One of the cluster.
    Gates,
    /// One of each datacenter.
    Managers,
}

impl Roster {
    /// The machine of a name.
    pub fn named(&self, name: &str) -> Option<NodeId> {
        self.machines.iter().find(|(_, one)| one.name.as_str() == name).map(|(id, _)| *id)
    }

    /// The machines from which a group is drawn, as one in this datacenter sees it.
    pub fn pool(&self, tier: Tier, datacenter: &str) -> impl Iterator<Item = (NodeId, &Machine)> {
        let all = self.machines.iter().map(|(id, machine)| (*id, machine));
        all.filter(move |(_, one)| tier == Tier::Gates || one.datacenter.as_str() == datacenter)
    }

    /// The seats of that group.
    pub fn seats(&self, tier: Tier, datacenter: &str) -> impl Iterator<Item = (Seat, &Machine)> {
        self.pool(tier, datacenter).filter_map(move |(_, one)| Some((one.seat(tier)?, one)))
    }

    /// The names of datacenters, the one with the oldest machine first.
    pub fn datacenters(&self) -> Vec<&Name> {
        let mut names = Vec::new();
        for Machine { datacenter, .. } in self.machines.values() {
            if !names.contains(&datacenter) {
                names.push(datacenter);
            }
        }
        names
    }

    /// Whether a node was here and is no more. One that is newer than this roster is not gone.
    pub fn is_gone(&self, node: NodeId) -> bool {
        let mut seats = self.machines.values().flat_map(|one| [one.gate, one.manager]).flatten();
        node <= self.last && !self.machines.contains_key(&node) && !seats.any(|of| of.node == node)
    }

    /// Whom a node in a datacenter talks to; a worker has no `tier`. `members`: those of its group,
    /// as its own log has them.
    pub fn topology(
        &self,
        me: NodeId,
        tier: Option<Tier>,
        datacenter: &str,
        members: impl IntoIterator<Item = NodeId>,
    ) -> Topology {
        let seats = || tier.into_iter().flat_map(|tier| self.seats(tier, datacenter));
        let retired = seats().filter(|(seat, _)| seat.is_retired).map(|(seat, _)| seat.node);
        let is_asked = |name: &&Name| match tier {
            Some(tier) => tier == Tier::Gates,
            None => name.as_str() == datacenter,
        };
        let datacenters = self.datacenters().into_iter().filter(is_asked).map(|name| {
            let managers = self.seats(Tier::Managers, name).map(|(seat, _)| seat.node).collect();
            DatacenterConfig { name: name.to_string(), managers }
        });
        Topology {
            peers: seats().map(|(seat, _)| seat.node).filter(|node| *node != me).collect(),
            retired: retired.chain(members.into_iter().filter(|of| self.is_gone(*of))).collect(),
            datacenters: datacenters.filter(|one| !one.managers.is_empty()).collect(),
        }
    }
}

impl Machine {
    /// One that has just come.
    pub const fn new(name: Name, datacenter: Name, address: Address, only_works: bool) -> Self {
        let service = Service::Active;
        Self { name, datacenter, address, only_works, service, gate: None, manager: None }
    }

    /// Its seat of a kind.
    pub const fn seat(&self, tier: Tier) -> Option<Seat> {
        match tier {
            Tier::Gates => self.gate,
            Tier::Managers => self.manager,
        }
    }

    pub(super) const fn seat_mut(&mut self, tier: Tier) -> &mut Option<Seat> {
        match tier {
            Tier::Gates => &mut self.gate,
            Tier::Managers => &mut self.manager,
        }
    }

    /// Whether it may be given a seat.
    pub fn is_eligible(&self) -> bool {
        !self.only_works && self.service != Service::Leaving
    }
}

impl Address {
    /// The port of a group's node; without a group, of the API.
    pub const fn port_of(&self, tier: Option<Tier>) -> u16 {
        self.port.saturating_add(match tier {
            None => 0,
            Some(Tier::Gates) => 1,
            Some(Tier::Managers) => 2,
        })
    }

    /// `host:port` of the same.
    pub fn of(&self, tier: Option<Tier>) -> String {
        let (host, port) = (&self.host, self.port_of(tier));
        if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
    }
}

/// What one member is.
impl fmt::Display for Tier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Gates => "gate",
            Self::Managers => "manager",
        })
    }
}
