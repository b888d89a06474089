//! What the roster says to one node: whom it talks to, and what it shows them.

use std::collections::BTreeSet;

use hyperscale_core::config::Topology;
use hyperscale_core::directory::Tier;
use hyperscale_core::ids::NodeId;
use hyperscale_core::input::Input;
use serde::{Deserialize, Serialize};

use super::State;
use crate::api::machines;
use crate::transport::{Dial, Endpoint, Wiring};
use crate::trust::{Credentials, RoleName};

/// It has no key but that node's.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Posting {
    /// Whom it talks to at all: workers and managers of another datacenter are strangers.
    pub(super) listed: BTreeSet<NodeId>,
    /// Higher numbers are of nodes that the roster does not have yet.
    pub(super) newest: NodeId,
    /// Whom it keeps a link to.
    dials: Vec<Dial>,
    pub(super) topology: Topology,
    pub(super) credentials: Option<Credentials>,
}

impl Posting {
    /// `members` are those of the node's group: one whose machine is forgotten is known to the
    /// group alone.
    pub(super) fn new(state: &State, role: RoleName, node: NodeId, members: Vec<NodeId>) -> Self {
        Self {
            listed: listed(state, role),
            newest: state.roster.last,
            dials: dials(state, role, node),
            topology: state.roster.topology(node, tier(role), state.datacenter(), members),
            credentials: state.issued.nodes.get(&node).cloned(),
        }
    }

    /// Has a node go by this, which went by `before`.
    pub(super) async fn enforce(&self, before: Option<&Self>, me: &Endpoint, wiring: &mut Wiring) {
        me.peers.list_only(self.listed.clone(), self.newest);
        wiring.dial(self.dials.clone());
        if before.is_none_or(|before| before.credentials != self.credentials)
            && let Some((identity, credentials)) =
                me.identity.as_ref().zip(self.credentials.as_ref())
            && let Err(error) = identity.renew(credentials)
        {
            tracing::error!(node = %me.hello.node, %error, "a new certificate is of no use");
        }
        if before.is_none_or(|before| before.topology != self.topology) {
            // A node that has ended is noticed by who waits for it.
            let _ = me.inbox.send(Input::Configured(Box::new(self.topology.clone()))).await;
        }
    }
}

pub(super) const fn tier(role: RoleName) -> Option<Tier> {
    match role {
        RoleName::Gate => Some(Tier::Gates),
        RoleName::Manager => Some(Tier::Managers),
        RoleName::Worker => None,
    }
}

fn dials(state: &State, role: RoleName, me: NodeId) -> Vec<Dial> {
    let all = state.roster.machines.iter().flat_map(|(id, machine)| {
        let is_near = machine.datacenter.as_str() == state.datacenter();
        let tiers = [
            (Tier::Gates, role == RoleName::Gate),
            (Tier::Managers, role == RoleName::Gate || is_near),
        ];
        tiers.into_iter().filter(|(_, is_dialled)| *is_dialled).filter_map(move |(tier, _)| {
            Some(Dial {
                node: machine.seat(tier)?.node,
                addr: state.reach(*id, machine, Some(tier)),
            })
        })
    });
    all.filter(|to| to.node != me).collect()
}

fn listed(state: &State, role: RoleName) -> BTreeSet<NodeId> {
    let all = state.roster.machines.iter().flat_map(|(id, machine)| {
        let is_near = role == RoleName::Gate || machine.datacenter.as_str() == state.datacenter();
        machines::nodes(*id, machine).filter(move |(of, _)| is_near || *of == RoleName::Gate)
    });
    all.map(|(_, node)| node).collect()
}
