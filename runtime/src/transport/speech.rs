//! What each role says. Machines go by the kind of a message and do not know who is a gate, so a
//! worker that speaks like one must not get as far as them.

use hyperscale_core::membership::MemberRole;
use hyperscale_core::wire::{FormatMessage, Message};

use crate::trust::{RoleName, Subject};

/// Whether a node may say this to one of that role.
pub(super) fn may_say(from: Subject, to: RoleName, msg: &Message) -> bool {
    let speaker = match msg {
        Message::Offer(_)
        | Message::Begin(_)
        | Message::CancelPart(_)
        | Message::Withdraw(_)
        | Message::Schedule(_)
        | Message::Scale(_)
        | Message::PartAck(_)
        | Message::Claim(_)
        | Message::NotOwner(_)
        | Message::Probe(_)
        | Message::Defer(_)
        | Message::Formats(FormatMessage::Ask { .. } | FormatMessage::Raise(_))
        | Message::Gates(_)
        | Message::SessionBeat(_)
        | Message::SessionAck(_) => RoleName::Gate,
        Message::PartReport(_)
        | Message::Capacity(_)
        | Message::NotLeader(_)
        | Message::Managers(_)
        | Message::Prepare(_)
        | Message::Confirm(_)
        | Message::Pressure(_) => RoleName::Manager,
        Message::Heartbeat(_) | Message::Report(_) | Message::Final(_) => RoleName::Worker,
        Message::Formats(FormatMessage::Tell { .. }) => return from.role != RoleName::Worker,
        // A file counts once its hash is right, whoever sent it.
        Message::Files(_) => return true,
        Message::Swim(swim) => {
            let share_table = (from.role == RoleName::Gate) == (to == RoleName::Gate);
            if swim.sender.node != from.node || !share_table {
                return false;
            }
            role(swim.sender.role)
        }
    };
    speaker == from.role
}

pub(super) const fn role(of: MemberRole) -> RoleName {
    match of {
        MemberRole::Gate => RoleName::Gate,
        MemberRole::Manager => RoleName::Manager,
        MemberRole::Worker => RoleName::Worker,
    }
}

#[cfg(test)]
mod tests {
    use hyperscale_core::ids::{ClusterId, DiskId, NodeId};
    use hyperscale_core::wire::{Capacity, Probe, SessionBeat};

    use super::*;

    #[test]
    fn a_role_says_only_what_is_its_own() {
        let beat = SessionBeat { disk: DiskId::new(1), boot: 1, seq: 1, draining: false };
        let said: [Message; 3] =
            [beat.into(), Probe { number: 1 }.into(), Capacity::default().into()];
        let may = [RoleName::Gate, RoleName::Manager, RoleName::Worker].map(|role| {
            let from = Subject { cluster: ClusterId::new(1), role, node: NodeId::new(1) };
            said.each_ref().map(|msg| may_say(from, RoleName::Gate, msg))
        });
        assert_eq!(may, [[true, true, false], [false, false, true], [false; 3]]);
    }
}
