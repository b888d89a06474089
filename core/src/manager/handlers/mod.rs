//! Messages by sender: each is checked here and translated for the module that decides.

pub(super) mod gate;
pub(super) mod rivals;
pub(super) mod worker;

use super::log::Log;
use crate::ids::NodeId;
use crate::machine::Cx;
use crate::stat::Stat;
use crate::wire::{NotLeader, ToManager};

/// A message for the leader came to another. Whoever asks it for something hears who leads; a node
/// that is about to lead says nothing. What else a leader hears comes again.
pub(super) fn redirect(cx: &mut Cx<'_>, log: &Log, from: NodeId, msg: &ToManager) {
    cx.count(Stat::MessageStale);
    let (group, me) = (log.group(), log.group().me().node);
    if is_request(msg) && log.has_peers() && group.leader() != Some(me) {
        let (term, leader) = (group.term(), group.leader());
        cx.out.send_volatile(from, NotLeader { term, leader });
    }
}

fn is_request(msg: &ToManager) -> bool {
    match msg {
        ToManager::Offer(_)
        | ToManager::Begin(_)
        | ToManager::CancelPart(_)
        | ToManager::Probe(_)
        | ToManager::Schedule(_)
        | ToManager::Scale(_)
        | ToManager::Defer(_)
        | ToManager::Claim(_) => true,
        ToManager::PartAck(_)
        | ToManager::Heartbeat(_)
        | ToManager::Report(_)
        | ToManager::Final(_)
        | ToManager::NotOwner(_)
        | ToManager::Withdraw(_) => false,
    }
}
