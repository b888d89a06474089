//! A group as its role sees it: a persistent state, and the machines that work on it.
//!
//! An input goes to the machines (`raft`), recovery to the state alone. What can be asked is
//! answered from the state, and by the machine that knows.

use super::command::Command;
use super::durability::Pace;
use super::leader_state::LeaderState;
use super::raft::Raft;
use super::state::State;
use super::{ConsensusConfig, Event, GroupRecord, Input, Member, Membership, SnapshotMetadata};
use crate::digest::Digest;
use crate::format::Format;
use crate::ids::{Boot, DiskId, Fence, GroupId, LogIndex, Lsn, NodeId, Term};
use crate::invariant::Violation;
use crate::journal::{LedgerSnapshot, RecoverError};
use crate::limits::READS_MAX;
use crate::machine::{Cx, Events, Machine, Wake};
use crate::time::Instant;
use crate::vitals::{GroupVitals, Trouble, Vitals};

/// One member of a group.
#[derive(Clone, Debug)]
pub struct Group<C> {
    state: State<C>,
    raft: Raft<C>,
}

impl<C: Command> Group<C> {
    /// A group that nothing is known of.
    pub fn new(node: NodeId, config: ConsensusConfig, boot: Boot) -> Self {
        let me = Member { node, disk: boot.disk };
        Self { state: State::new(me, config), raft: Raft::new() }
    }

    /// Continues from a snapshot.
    pub fn replay_snapshot(&mut self, head: SnapshotMetadata) {
        self.state.replay_snapshot(head);
    }

    /// Folds a record. Gives the ledger if the record completes a snapshot from the leader.
    ///
    /// # Errors
    /// When it does not follow what was folded before; nothing changed.
    pub fn replay(
        &mut self,
        lsn: Lsn,
        record: GroupRecord<'_, C>,
    ) -> Result<Option<Box<LedgerSnapshot>>, RecoverError> {
        self.state.replay(lsn, record)
    }

    /// The state of the group for a snapshot of the ledger as of `committed`, and the journal
    /// record up to which the snapshot stands for everything.
    pub fn snapshot(&mut self) -> (Lsn, SnapshotMetadata) {
        self.state.snapshot()
    }

    /// The group; 0 before it is known.
    pub fn id(&self) -> GroupId {
        self.state.group()
    }

    /// The node's disk within the group.
    pub fn me(&self) -> Member {
        self.state.me()
    }

    /// The current term.
    pub fn term(&self) -> Term {
        self.state.term()
    }

    /// Whom the node voted for in the current term.
    pub fn vote(&self) -> Option<DiskId> {
        self.state.vote()
    }

    /// Boots of this disk, with this one.
    pub fn boots(&self) -> u64 {
        self.state.boots()
    }

    /// The members by the newest entry that names them.
    pub fn membership(&self) -> &Membership {
        self.state.members()
    }

    /// Who leads, as far as known.
    pub fn leader(&self) -> Option<NodeId> {
        let leader = if self.leads() { Some(self.me()) } else { self.raft.election.leader() };
        leader.map(|leader| leader.node)
    }

    /// Whether this node leads and an entry of its term is committed and applied.
    pub fn leads(&self) -> bool {
        self.raft.election.leading().is_some_and(LeaderState::leads)
    }

    /// Whether this node leads and nobody else can at this instant: what it knows to be committed
    /// is all that is.
    pub fn leads_at(&self, now: Instant) -> bool {
        self.raft.election.leads_at(now, &self.state)
    }

    /// Where the next proposal will stand, if this node leads.
    pub fn next_index(&self) -> LogIndex {
        self.last().next()
    }

    /// The number of the next submission.
    pub fn next_seq(&self) -> u64 {
        self.raft.submissions.next_seq()
    }

    /// The submissions of this boot up to this number are committed.
    pub fn settled_seq(&self) -> u64 {
        self.raft.submissions.settled()
    }

    /// Whether one more submission or read is taken; otherwise the node is not ready.
    pub fn has_room(&self) -> bool {
        self.raft.submissions.has_room() && self.raft.reads.len() < READS_MAX
    }

    /// Whether one more submission or read is taken that leaves so many places to others.
    pub fn has_room_beside(&self, reserved: usize) -> bool {
        self.raft.submissions.has_room_beside(reserved)
            && self.raft.reads.len() < READS_MAX.saturating_sub(reserved)
    }

    /// The last entry of the log, committed or not.
    pub fn last(&self) -> LogIndex {
        self.state.log().last().index
    }

    /// The last committed entry.
    pub fn committed(&self) -> LogIndex {
        self.state.committed()
    }

    /// The journal record of the last committed entry: what a promise about committed state rests
    /// on.
    pub fn committed_lsn(&self) -> Lsn {
        self.state.committed_lsn()
    }

    /// Bytes of all entries that this boot has committed.
    pub fn committed_bytes(&self) -> usize {
        self.state.log().committed_bytes()
    }

    /// Whether the disk is full or hangs.
    pub fn is_stalled(&self) -> bool {
        self.raft.durability.pace() == Pace::Stalled
    }

    /// The fence that an entry at `index` grants.
    pub fn fence(&self, index: LogIndex) -> Fence {
        Fence { group: self.id(), index }
    }

    /// The digest of the log up to an entry: equal on all members that hold the same entry of the
    /// same term there. `None` for one that is not in memory.
    pub fn chain(&self, index: LogIndex) -> Option<u64> {
        self.state.log().chain(index)
    }

    /// The term of the entry there. `None` for one that is not in memory.
    pub fn term_at(&self, index: LogIndex) -> Option<Term> {
        self.state.log().term_at(index)
    }

    /// The commands of the log that are not known to be committed.
    pub fn uncommitted(&self) -> impl Iterator<Item = (LogIndex, &C)> {
        let entries = self.state.log().after(self.committed()).map(|slot| &slot.entry);
        entries.filter_map(|entry| Some((entry.index, entry.command()?)))
    }

    /// How this member is, whose ledger has this format.
    pub fn vitals(&self, now: Instant, format: Format) -> Vitals {
        let troubles = [
            (!self.raft.takes_part, Trouble::Withdrawn),
            (self.is_stalled(), Trouble::Stalled),
            // Else a node with a full disk would be ready until that counts as a stall.
            (!self.state.log().is_durable(self.state.envelope().booted), Trouble::Starting),
            (!self.state.is_voter(), Trouble::Joining),
            (self.leader().is_none(), Trouble::Leaderless),
        ];
        let all = self.membership();
        let members: Vec<_> = all.members().map(|one| (one.node, all.is_voter(one.disk))).collect();
        let group = GroupVitals {
            leads: self.leads_at(now),
            term: self.term(),
            committed: self.committed(),
            members: members.try_into().unwrap_or_default(),
            is_settled: self.state.log().membership_index() <= self.committed(),
            format,
        };
        let trouble = troubles.into_iter().find_map(|(holds, trouble)| holds.then_some(trouble));
        Vitals { trouble, group: Some(group), ..Vitals::default() }
    }

    /// A digest of what recovery rebuilds.
    pub fn durable_digest(&self) -> u64 {
        let mut all = Digest::new();
        all.u64(self.id().get());
        all.u64(self.term().get());
        all.value(&self.vote());
        all.value(self.membership());
        all.u64(self.last().get());
        all.u64(self.state.log().chain_last());
        all.finish()
    }

    /// The base of the log in memory, for tests of what is kept.
    pub fn base(&self) -> LogIndex {
        self.state.log().base().index
    }
}

impl<C: Command> Machine for Group<C> {
    type Input = Input<C>;
    type Event = Event<C>;

    fn handle(&mut self, cx: &mut Cx<'_>, input: Input<C>) -> Events<Event<C>> {
        self.raft.handle(cx, &mut self.state, input)
    }

    fn next_wake(&self) -> Option<Wake> {
        self.raft.next_wake(&self.state)
    }

    fn check(&self) -> Result<(), Violation> {
        self.state.check()?;
        self.raft.check()
    }
}

#[cfg(test)]
mod tests;
