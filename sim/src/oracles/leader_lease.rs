//! lease-exclusive among leaders: of the members of a group at most one leads by an unexpired lease
//! at every true instant, whether it stands still or not.
//!
//! Watches every step of a member. Holds nothing. Speaks when a member that has a lease takes a
//! step, so that a lease that ended and comes back shows, too, and when one confirms a run.

use hyperscale_core::effect::Effect;
use hyperscale_core::invariant::Inv;
use hyperscale_core::wire::{Message, VerdictKind};

use super::{Judgement, Oracle, View, broken};
use crate::ids::HostIx;

#[derive(Debug, Default)]
pub(super) struct LeaderLease;

impl Oracle for LeaderLease {
    const INV: Inv = Inv::LeaseExclusive;
    const RESTS_ON_CLOCKS: bool = true;

    fn on_given(&mut self, view: &View<'_>, host: HostIx, effect: &Effect) -> Judgement {
        let Effect::Send { msg, .. } = effect else { return Ok(()) };
        let Message::Confirm(confirm) = &**msg else { return Ok(()) };
        let grants =
            confirm.verdicts.iter().any(|one| matches!(one.kind, VerdictKind::Issue { .. }));
        let leader = view.node(host).filter(|node| grants && node.leads());
        if leader.is_some_and(|node| !node.leads_at(view.local(host))) {
            return broken(Self::INV, format!("{host} confirms runs without its lease"));
        }
        Ok(())
    }

    fn on_stepped(&mut self, view: &View<'_>, host: HostIx) -> Judgement {
        let Some(group) = view.case.layout.group_of(host) else { return Ok(()) };
        let members = view.case.layout.members(group);
        if members.len() < 2 || !leads(view, host) {
            return Ok(());
        }
        view.judge(1);
        match members.filter(|other| *other != host).find(|other| leads(view, *other)) {
            Some(other) => {
                broken(Self::INV, format!("{group:?}: {host} and {other} have a leader's lease"))
            }
            None => Ok(()),
        }
    }
}

fn leads(view: &View<'_>, host: HostIx) -> bool {
    view.node(host).is_some_and(|node| node.leads_at(view.local(host)))
}
