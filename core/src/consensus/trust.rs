//! Who is believed, and in which term.
//!
//! A disk that the log names is believed under its own node. One that the log does not name may
//! yet lead: a member that lags has not heard of the change that let it in, and must follow it and
//! vote for it all the same. Such a disk is believed if its node is a configured peer, but not
//! against a leader that lives: who is about to join, or was removed, is a peer too. Everybody else
//! is a stranger: what a stranger says changes nothing and is not answered.
//!
//! | body | believed from |
//! |---|---|
//! | Join | a configured peer |
//! | PreVote, Vote, Append, Chunk | a member that the log names, or a configured peer |
//! | PreVoted, Voted | a voter that this candidate asks |
//! | Appended, Rejected, Chunked | a member that this leader feeds |
//! | Forward, Read | a member by the newest entry that names them |
//! | `TransferNow`, `ReadAt`, Remind | the leader that is followed |
//!
//! Terms are reached by elections, one at a time: one further ahead than a member can have missed
//! is refused. Does not do: prove that a node is the one that it says it is, or bear a member that
//! lies: one that says it leads is followed.

use super::command::Command;
use super::state::State;
use super::{Body, Member, Message as GroupMessage};
use crate::ids::{DiskId, GroupId, NodeId, Term};
use crate::limits::{TERM_MAX, TERMS_MISSED_MAX};

/// Who speaks, and in which term.
#[derive(Clone, Copy, Debug)]
pub(super) struct Speaker {
    pub(super) member: Member,
    pub(super) term: Term,
}

/// Whether a message that came from `from` is one that this disk listens to. Which bodies it takes
/// from whom is judged by their handlers. `leader`: who is known to lead at this instant.
pub(super) fn is_believed<C: Command>(
    state: &State<C>,
    leader: Option<Member>,
    from: NodeId,
    msg: &GroupMessage<C>,
) -> bool {
    if msg.from.node != from || msg.from == state.me() {
        return false;
    }
    let is_mine = msg.to == state.me().disk;
    if matches!(msg.body, Body::Join { .. }) {
        // Who joins knows no disks of its peers, and at first not their group.
        let is_ours = msg.group == GroupId::default() || msg.group == state.group();
        return is_ours && (is_mine || msg.to == DiskId::default());
    }
    let is_known = knows(state, leader, msg.from);
    is_mine && is_known && is_reachable(state, msg.term) && is_ours(state, msg)
}

/// Whether a configured peer leads another group that has this node for a member: the group here
/// was founded by mistake, beside the one that lost this node's disk.
pub(super) fn is_rival<C: Command>(state: &State<C>, from: NodeId, msg: &GroupMessage<C>) -> bool {
    msg.group != state.group()
        && matches!(msg.body, Body::Append { .. })
        && msg.from.node == from
        && may_outrank(state, from)
}

/// The only voter always leads, also on a disk that is an old copy or a second founder's: it can
/// hear of the real group only from a peer.
fn may_outrank<C: Command>(state: &State<C>, node: NodeId) -> bool {
    let config = state.config();
    state.is_alone() && config.peers.contains(&node) && !config.retired.contains(&node)
}

fn knows<C: Command>(state: &State<C>, leader: Option<Member>, speaker: Member) -> bool {
    match state.log().named(speaker.disk) {
        Some(member) => member == speaker,
        None if leader.is_some_and(|known| known != speaker) => may_outrank(state, speaker.node),
        None => state.config().peers.contains(&speaker.node),
    }
}

/// Whether elections can have led to this term since this disk last heard of one.
fn is_reachable<C: Command>(state: &State<C>, term: Term) -> bool {
    let is_new = state.joining().is_some() && state.term() == Term::default();
    let missed = if is_new { TERM_MAX } else { TERMS_MISSED_MAX };
    term.get() <= state.term().get().saturating_add(missed).min(TERM_MAX)
}

/// Whether a message is of this disk's group. A disk that wants in belongs to the group whose
/// leader feeds it.
fn is_ours<C: Command>(state: &State<C>, msg: &GroupMessage<C>) -> bool {
    if state.group() != GroupId::default() {
        return msg.group == state.group();
    }
    let is_feed = matches!(msg.body, Body::Append { .. } | Body::Chunk { .. });
    is_feed && state.joining().is_some() && msg.group != GroupId::default()
}
