//! converge: when faults have stopped, every group has one leader that all its members know, all
//! have applied the same, and members take those for living that live.
//!
//! Watches every node. Holds nothing. Speaks once that has had its time, and at the end.

use hyperscale_core::invariant::Inv;
use hyperscale_core::membership::Standing;

use super::{Judgement, Oracle, View, broken};
use crate::ids::HostIx;
use crate::layout::Group;

#[derive(Debug, Default)]
pub(super) struct Converge;

impl Oracle for Converge {
    const INV: Inv = Inv::Converge;

    fn on_looked(&mut self, view: &View<'_>) -> Judgement {
        if !view.script.is_calm() {
            return Ok(());
        }
        let since = view.now.saturating_sub(view.script.calm_from());
        let is_settled = since > view.case.members_bound();
        let is_agreed = since > view.case.agreement_bound();
        let astray = is_settled.then(|| astray(view)).flatten();
        let wrong = astray.or_else(|| is_agreed.then(|| disagreement(view)).flatten());
        wrong.map_or(Ok(()), |what| broken(Self::INV, what))
    }

    fn on_over(&mut self, view: &View<'_>) -> Judgement {
        if !view.script.is_calm() {
            return Ok(());
        }
        view.judge(1);
        let wrong = astray(view).or_else(|| disagreement(view));
        wrong.map_or(Ok(()), |what| broken(Self::INV, what))
    }
}

/// What the living members of some group do not agree on, in words.
pub(super) fn disagreement(view: &View<'_>) -> Option<String> {
    view.case.layout.groups().find_map(|group| disagreement_in(view, group))
}

fn disagreement_in(view: &View<'_>, group: Group) -> Option<String> {
    let members = view.case.layout.members(group);
    let nodes = members.filter_map(|host| {
        let node = view.node(host)?;
        Some((host, node.group()?))
    });
    let nodes: Vec<_> = nodes.collect();
    let leaders: Vec<_> = nodes.iter().filter(|(_, own)| own.leads).collect();
    let [(_, leader)] = leaders.as_slice() else {
        return Some(format!("{group:?} has {} leaders", leaders.len()));
    };
    let astray = nodes.iter().find(|(_, own)| {
        let knows = own.leader == Some(leader.me.node) && own.term == leader.term;
        !knows || own.members != leader.members
    });
    astray.map(|(host, own)| format!("{group:?}: {leader:?} leads, {host} has {own:?}"))
}

/// Who among the living is not seen as living by a member of its table, or the other way round, in
/// words.
pub(super) fn astray(view: &View<'_>) -> Option<String> {
    let hosts = view.case.layout.hosts();
    // A process of the first minor does not speak SWIM: only its leader is sure to hear of it.
    let speaks = |host: &HostIx| view.hosts[*host].status().minor > 0;
    hosts.clone().filter(speaks).find_map(|host| {
        let members = view.members(host)?;
        hosts.clone().filter(|peer| *peer != host).find_map(|peer| {
            let standing = members.standing(peer.node_id())?;
            let place = &view.hosts[peer];
            let is_wrong = match view.members(peer) {
                Some(_) if !speaks(&peer) => {
                    matches!(standing, Standing::Suspect | Standing::Dead)
                        && view.node(host)?.leads()
                }
                Some(own) if own.me().standing == Standing::Left => false,
                Some(_) => {
                    matches!(standing, Standing::Suspect | Standing::Dead | Standing::Left)
                }
                None => place.status().is_gone && standing == Standing::Alive,
            };
            let lives = if place.node().is_some() { "lives" } else { "is gone" };
            is_wrong.then(|| format!("{host} has {peer} as {}, which {lives}", standing.name()))
        })
    })
}
