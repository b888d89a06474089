//! Gates that were formed anew count their jobs from one again, so a job is its number and the
//! group in its fences. A part obeys only the group that offered it. Another group's job of that
//! number waits until it is gone, and it goes once it has ended and its own gates do not take its
//! result.

use super::gate::Then;
use crate::ids::{Fence, PartId};
use crate::machine::Cx;
use crate::manager::log::Log;
use crate::manager::models::ManagerCommand;
use crate::manager::sync::{PartReporter, cancelled_unseen};
use crate::stat::Stat;
use crate::wire::{PartPhase, ToManager};

/// What comes of a message about a job whose number is another group's here; `None` for any other.
pub(in crate::manager) fn on_message(
    cx: &mut Cx<'_>,
    log: &mut Log,
    sync: &PartReporter,
    msg: &ToManager,
) -> Option<Then> {
    let (part, fence) = subject(msg)?;
    let is_offer = matches!(msg, ToManager::Offer(_));
    if is_offer {
        let others = log.ledger().parts().filter(|known| known.offer.group != fence.group);
        let orphans = others.map(|known| known.id).filter(|id| sync.is_unclaimed(id.job));
        for part in orphans.collect::<Vec<_>>() {
            tracing::warn!(?part, "a result is dropped: its gates are gone, and others are here");
            log.propose(cx, ManagerCommand::Close { part });
        }
    }
    if !log.ledger().is_taken(part.job, fence.group) {
        return None;
    }
    cx.count(Stat::FenceRefused);
    Some(if is_offer {
        Then::Answer { part, fence, phase: PartPhase::Full }
    } else if matches!(msg, ToManager::CancelPart(_)) {
        Then::Answer { part, fence, phase: cancelled_unseen() }
    } else {
        Then::Nothing
    })
}

fn subject(msg: &ToManager) -> Option<(PartId, Fence)> {
    match msg {
        ToManager::Offer(said) => Some((said.part, said.fence)),
        ToManager::Begin(said) => Some((said.part, said.fence)),
        ToManager::CancelPart(said) => Some((said.part, said.fence)),
        ToManager::Withdraw(said) => Some((said.part, said.offer)),
        ToManager::Schedule(said) => Some((said.part, said.fence)),
        ToManager::Scale(said) => Some((said.part, said.fence)),
        ToManager::Claim(said) => Some((said.part, said.fence)),
        ToManager::NotOwner(said) => Some((said.part, said.fence)),
        // A gate acknowledges only reports under a fence of its own group.
        ToManager::PartAck(_)
        | ToManager::Probe(_)
        | ToManager::Defer(_)
        | ToManager::Heartbeat(_)
        | ToManager::Report(_)
        | ToManager::Final(_) => None,
    }
}
