//! leader-yields: a leader that can get nothing done does not stay one: not without word of a
//! majority, not with a disk that hangs, and not with a slow one while the others are quick.
//!
//! Watches what members hear of each other, their disks, and how long commits take. Holds the last
//! instant of each. Speaks at every look and every commit.

use std::collections::BTreeMap;
use std::time::Duration;

use hyperscale_core::consensus::{ConsensusConfig, STALLED_AFTER};
use hyperscale_core::ids::Lsn;
use hyperscale_core::invariant::Inv;
use hyperscale_core::journal::Record;
use hyperscale_core::wire::Message;

use super::{Judgement, Oracle, View, broken};
use crate::ids::HostIx;
use crate::layout::Group;
use crate::true_log::Chosen;

/// A commit that took no longer is quick by every clock and every file.
const QUICK_NS: u64 = 250_000_000;

#[derive(Debug, Default)]
pub(super) struct LeaderYields {
    /// When a member last heard another, true time.
    heard: BTreeMap<(HostIx, HostIx), u64>,
    /// Since when a member has known that a sync is under way.
    syncing: BTreeMap<HostIx, u64>,
    /// Quick commits in a row during the sync of a leader that began then: the last, and how many.
    quick: BTreeMap<HostIx, (u64, u64, u32)>,
}

impl Oracle for LeaderYields {
    const INV: Inv = Inv::LeaderYields;

    fn on_received(
        &mut self,
        view: &View<'_>,
        host: HostIx,
        from: HostIx,
        msg: &Message,
    ) -> Judgement {
        if matches!(msg, Message::Gates(_) | Message::Managers(_)) {
            self.heard.insert((host, from), view.now);
        }
        Ok(())
    }

    fn on_appended(&mut self, view: &View<'_>, host: HostIx, _: Lsn, _: &Record) -> Judgement {
        self.syncing.entry(host).or_insert(view.now);
        Ok(())
    }

    fn on_durable(&mut self, _: &View<'_>, host: HostIx, _: Lsn) -> Judgement {
        self.syncing.remove(&host);
        Ok(())
    }

    fn on_crashed(&mut self, view: &View<'_>, host: HostIx) -> Judgement {
        self.on_durable(view, host, Lsn::default())
    }

    fn on_committed(&mut self, view: &View<'_>, group: Group, chosen: &Chosen) -> Judgement {
        let leader = view.hosts.leader(view.case.layout.members(group));
        let since = leader.and_then(|leader| self.syncing.get(&leader));
        let Some((leader, since)) = leader.zip(since) else { return Ok(()) };
        let config = config(view, group);
        if view.now - chosen.appended > QUICK_NS {
            self.quick.remove(&leader);
            return Ok(());
        }
        let quick = self.quick.entry(leader).or_insert((*since, view.now, 0));
        if quick.0 != *since {
            *quick = (*since, view.now, 0);
        }
        // Only what is appended after a commit can be timed by itself, and then a wake is due.
        if chosen.appended > quick.1 + 2 * config.heartbeat.as_nanos() as u64 {
            *quick = (*since, view.now, quick.2 + 1);
        }
        if quick.2 > 1
            && passed(view, leader, *since) > config.election_max + Duration::from_nanos(QUICK_NS)
        {
            return broken(
                Self::INV,
                format!("{leader} leads with a sync of {since} ns outstanding"),
            );
        }
        Ok(())
    }

    fn on_looked(&mut self, view: &View<'_>) -> Judgement {
        for group in view.case.layout.groups() {
            let (members, config) = (view.case.layout.members(group), config(view, group));
            for host in members.clone().filter(|host| view.hosts[*host].is_awake()) {
                let own = view.node(host).and_then(|node| node.group());
                let Some(own) = own.filter(|own| own.leads && own.members.0 > 1) else { continue };
                view.judge(1);
                let is_within = |at: &u64, most| passed(view, host, *at) <= most + config.heartbeat;
                let heard = members.clone().filter_map(|from| self.heard.get(&(host, from)));
                if heard.filter(|at| is_within(at, config.election_max)).count() < own.members.0 / 2
                {
                    return broken(Self::INV, format!("{host} leads and hears no majority"));
                }
                if self.syncing.get(&host).is_some_and(|at| !is_within(at, STALLED_AFTER)) {
                    return broken(Self::INV, format!("{host} leads and its disk hangs"));
                }
            }
        }
        Ok(())
    }
}

fn config<'a>(view: &View<'a>, group: Group) -> &'a ConsensusConfig {
    if group == Group::GATES { &view.case.gate.consensus } else { &view.case.manager.consensus }
}

/// On the clock of a node, since a true time.
fn passed(view: &View<'_>, host: HostIx, since: u64) -> Duration {
    view.local(host).since(view.hosts[host].local(since))
}
