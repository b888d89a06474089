//! peer-confirmed: a peer from which no message of SWIM ever arrived is neither suspected nor dead.
//!
//! Watches messages as they are taken, and tables of members after every step. Holds from whom
//! something arrived in each life. Speaks after every step.

use hyperscale_core::ids::{Lsn, NodeId};
use hyperscale_core::invariant::Inv;
use hyperscale_core::membership::Standing;
use hyperscale_core::wire::Message;

use super::{Judgement, Oracle, View, broken};
use crate::ids::HostIx;

#[derive(Debug, Default)]
pub(super) struct PeerConfirmed {
    /// By host: from whom something arrived in its life.
    heard: Vec<Vec<bool>>,
    /// By host: how many it had for dead.
    dead: Vec<usize>,
}

impl Oracle for PeerConfirmed {
    const INV: Inv = Inv::PeerConfirmed;

    fn on_booted(&mut self, view: &View<'_>, host: HostIx, _: Lsn) -> Judgement {
        self.heard.resize(view.case.layout.hosts().len(), Vec::new());
        self.heard[usize::from(host)].clear();
        Ok(())
    }

    fn on_received(
        &mut self,
        view: &View<'_>,
        host: HostIx,
        from: HostIx,
        msg: &Message,
    ) -> Judgement {
        if !matches!(msg, Message::Swim(_)) {
            return Ok(());
        }
        let (hosts, from) = (view.case.layout.hosts().len(), usize::from(from));
        let row = &mut self.heard[usize::from(host)];
        if row.len() <= from {
            row.resize(hosts.max(from + 1), false);
        }
        row[from] = true;
        Ok(())
    }

    fn on_stepped(&mut self, view: &View<'_>, host: HostIx) -> Judgement {
        let Some(members) = view.members(host) else { return Ok(()) };
        view.judge(u64::from(members.count(Standing::Unconfirmed) > 0));
        let heard = self.heard.get(usize::from(host));
        let is_heard = |node: NodeId| {
            let row = heard.and_then(|row| row.get(usize::from(HostIx::of(node))));
            row.copied().unwrap_or(false)
        };
        if let Some(held) = members.suspicions().find(|held| !is_heard(held.node)) {
            return broken(Self::INV, format!("{host} suspects {held:?}, never reached"));
        }
        let dead = members.count(Standing::Dead);
        self.dead.resize(view.case.layout.hosts().len(), 0);
        if std::mem::replace(&mut self.dead[usize::from(host)], dead) != dead {
            let mut gone = members.members().filter(|member| member.standing == Standing::Dead);
            if let Some(member) = gone.find(|member| !is_heard(member.node)) {
                return broken(Self::INV, format!("{host} has {member:?}, never reached"));
            }
        }
        Ok(())
    }
}
