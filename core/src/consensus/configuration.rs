//! Who comes and who goes: one committed change at a time, from the append on.
//!
//! The leader adds a disk that wants in (`joining`) as a learner. When that has caught up it
//! removes the voter that it replaces, while another voter is left, and makes it a voter. It
//! removes nodes that are `retired` while a majority of those that stay answers. Does not do: judge
//! who is dead, or when members may change (`leader_state`).

use std::collections::{BTreeMap, BTreeSet};

use super::command::Command;
use super::replication::Replication;
use super::state::State;
use super::{Member, Membership};
use crate::ids::{DiskId, NodeId};
use crate::limits::LEARNERS_MAX;
use crate::machine::Cx;
use crate::stat::Stat;
use crate::time::Instant;

/// A learner so close to the end of the log has caught up.
const CLOSE: u64 = 64;

/// What a leader was asked for by disks that want in.
#[derive(Clone, Debug, Default)]
pub(super) struct Configuration {
    /// Whose place they want to take.
    wishes: BTreeMap<DiskId, Option<DiskId>>,
    /// Nodes whose refusal the operator was told of.
    refused: BTreeSet<NodeId>,
}

impl Configuration {
    /// A disk wants in. Gives the members with it as a learner, if it is none of them.
    pub(super) fn on_join<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &State<C>,
        from: Member,
        replaces: Option<DiskId>,
    ) -> Option<Membership> {
        let members = state.members();
        let is_member = members.contains(from);
        let is_known_disk = members.members().any(|member| member.disk == from.disk);
        let of_node = |member: &Member| member.node == from.node && member.disk != from.disk;
        // A node's disk gives way only to one that names it, and with it whatever else was to.
        let gives_way = |member: Member| of_node(&member) && Some(member.disk) == replaces;
        let is_taken =
            members.members().any(|member| of_node(&member)) && !members.members().any(gives_way);
        let obstacles = [
            (!state.config().peers.contains(&from.node), "`peers` here does not list it"),
            (state.config().retired.contains(&from.node), "it is retired"),
            (is_taken, "another disk of it is a member: it has to `cluster replace` that one"),
            (is_known_disk && !is_member, "its folder is a copy of another member's"),
        ];
        if let Some((_, why)) = obstacles.into_iter().find(|(holds, _)| *holds) {
            if self.refused.len() < LEARNERS_MAX && self.refused.insert(from.node) {
                let disk =
                    members.members().find(of_node).map(|of| tracing::field::display(of.disk));
                tracing::warn!(node = %from.node, why, disk, "a node is not let into the group");
            }
            cx.count(Stat::JoinRefused);
            return None;
        }
        let mut members = members.clone();
        if !is_member {
            // A disk that was lost before it became a voter.
            members.learners.retain(|member| !of_node(member));
            if members.learners.push(from).is_err() {
                cx.count(Stat::CapRefused);
                return None;
            }
            cx.count(Stat::MemberAdded);
        }
        self.wishes.insert(from.disk, replaces);
        (!is_member).then_some(members)
    }

    /// The members changed: those that are learners no more have what they wished for.
    pub(super) fn on_members(&mut self, members: &Membership) {
        self.wishes.retain(|disk, _| members.learners.iter().any(|known| known.disk == *disk));
    }

    /// The next step for the disks that want in, if there is one.
    pub(super) fn next<C: Command>(
        &self,
        cx: &mut Cx<'_>,
        state: &State<C>,
        replication: &Replication,
    ) -> Option<Membership> {
        let (now, last) = (cx.now(), state.log().last().index.get());
        let has_caught_up = |disk: DiskId| {
            let matched = replication.matched(disk).map_or(0, |matched| matched.get());
            let is_late = matched == 0 || matched.saturating_add(CLOSE) < last;
            !is_late && replication.is_heard(disk, now, state.config().silence)
        };
        if let Some(members) = without_retired(now, state, replication) {
            cx.count(Stat::MemberRemoved);
            return Some(members);
        }
        for (disk, replaces) in self.wishes.iter().filter(|(disk, _)| has_caught_up(**disk)) {
            if let Some(members) = without_voter(state.members(), *replaces) {
                cx.count(Stat::MemberRemoved);
                return Some(members);
            }
            if let Some(members) = with_voter(state.members(), *disk) {
                cx.count(Stat::MemberPromoted);
                tracing::info!(%disk, voters = members.voters.len(), "a new member votes");
                return Some(members);
            }
        }
        None
    }
}

/// The members without one that is retired, if they could go on.
fn without_retired<C: Command>(
    now: Instant,
    state: &State<C>,
    replication: &Replication,
) -> Option<Membership> {
    let config = state.config();
    let is_heard = |voter: &&Member| {
        **voter == state.me() || replication.is_heard(voter.disk, now, config.silence)
    };
    let mut retired = state.members().members().filter(|one| config.retired.contains(&one.node));
    retired.find_map(|leaver| {
        let mut members = state.members().clone();
        members.voters.retain(|member| *member != leaver);
        members.learners.retain(|member| *member != leaver);
        if members.voters.iter().filter(is_heard).count() < members.quorum() {
            return None;
        }
        tracing::info!(node = %leaver.node, "a retired node is removed from the group");
        Some(members)
    })
}

/// The members without a voter that is replaced, if another voter is left.
fn without_voter(members: &Membership, replaced: Option<DiskId>) -> Option<Membership> {
    let disk = replaced.filter(|disk| members.is_voter(*disk) && members.voters.len() > 1)?;
    let mut members = members.clone();
    members.voters.retain(|member| member.disk != disk);
    Some(members)
}

/// The members with a learner made voter.
fn with_voter(members: &Membership, disk: DiskId) -> Option<Membership> {
    let learner = *members.learners.iter().find(|member| member.disk == disk)?;
    let mut members = members.clone();
    members.learners.retain(|member| member.disk != disk);
    members.voters.push(learner).ok()?;
    Some(members)
}
