//! How a leader extends the logs of the others: its rounds, their progress, what a quorum holds.
//!
//! An entry is committed when a majority of the configured voters holds it durably and it, or one
//! above it, is of the leader's own term. The leader's own part counts when the journal is durable
//! up to the record. Does not do: commit (`raft`), or end the term of a leader that nobody answers
//! (`election`).

use std::collections::BTreeMap;
use std::time::Duration;

use super::command::Command;
use super::progress::Progress;
use super::rounds::Rounds;
use super::state::State;
use super::{ConsensusConfig, Member};
use crate::ids::{DiskId, LogIndex};
use crate::machine::{Cx, Wake};
use crate::time::Instant;

/// The other members as the leader of a term knows them.
#[derive(Clone, Debug)]
pub(super) struct Replication {
    /// When the term was won.
    since: Instant,
    /// When the next heartbeat is due.
    beat_at: Instant,
    /// The shortest silence that a member has promised in this term, or this one would.
    silence: Duration,
    rounds: Rounds,
    others: BTreeMap<DiskId, Progress>,
}

impl Replication {
    /// A term that begins. Its first entries go out with the first round.
    pub(super) fn new<C: Command>(now: Instant, state: &State<C>) -> Self {
        let (rounds, others) = (Rounds::new(), BTreeMap::new());
        let silence = state.config().silence;
        let mut replication = Self { since: now, beat_at: now, silence, rounds, others };
        replication.on_members(state);
        replication.begin_round(now, state.config());
        replication
    }

    /// Follows the membership: removed members are forgotten; new ones are probed, with the last
    /// entry first.
    pub(super) fn on_members<C: Command>(&mut self, state: &State<C>) {
        let (members, last) = (state.members(), state.log().last().index);
        self.others.retain(|_, progress| members.contains(progress.member));
        self.rounds.retain(members);
        for member in members.members().filter(|member| *member != state.me()) {
            self.others.entry(member.disk).or_insert_with(|| Progress::new(member, last));
        }
    }

    /// Begins a round and sends a heartbeat to every other member.
    pub(super) fn beat<C: Command>(&mut self, cx: &mut Cx<'_>, state: &State<C>) {
        self.begin_round(cx.now(), state.config());
        let round = self.round();
        for progress in self.others.values_mut() {
            progress.beat(cx, state, round);
        }
    }

    /// Sends every entry that may be sent.
    pub(super) fn replicate<C: Command>(&mut self, cx: &mut Cx<'_>, state: &State<C>) {
        let round = self.round();
        for progress in self.others.values_mut() {
            progress.replicate(cx, state, round);
        }
    }

    /// A member says which silence it keeps.
    pub(super) fn on_silence(&mut self, member: Member, theirs: Duration) {
        if theirs < self.silence && self.feeds(member) {
            let (node, ours) = (member.node, std::mem::replace(&mut self.silence, theirs));
            tracing::warn!(%node, ?theirs, ?ours, "consensus.silence differs; the shorter counts");
        }
    }

    /// How long the lease lasts from the send of a round that a majority answered.
    pub(super) fn lease(&self, config: &ConsensusConfig) -> Duration {
        config.lease(self.silence)
    }

    /// The entry above which members that answer need all of the log.
    pub(super) fn needed<C: Command>(&self, now: Instant, state: &State<C>) -> Option<LogIndex> {
        let is_heard =
            |of: &&Progress| self.is_heard(of.member.disk, now, state.config().patience());
        let needed = self.others.values().filter(is_heard).map(Progress::continues_from);
        needed.filter(|index| *index >= state.log().base().index).min()
    }

    /// A member answers a round.
    pub(super) fn on_answer(&mut self, from: Member, round: u64) -> Option<&mut Progress> {
        self.rounds.on_answer(from.disk, round);
        self.others.get_mut(&from.disk)
    }

    pub(super) fn next_wake(&self) -> Option<Wake> {
        (!self.others.is_empty()).then_some(Wake { at: self.beat_at, why: "heartbeat" })
    }

    pub(super) fn is_due(&self, now: Instant) -> bool {
        self.beat_at <= now
    }

    /// Whether this leader feeds the member. A member is its disk: another disk of the node is not
    /// fed.
    pub(super) fn feeds(&self, member: Member) -> bool {
        self.others.get(&member.disk).is_some_and(|progress| progress.member == member)
    }

    /// Those that need a snapshot.
    pub(super) fn lagging(&mut self) -> impl Iterator<Item = &mut Progress> {
        self.others.values_mut().filter(|progress| progress.lags())
    }

    /// The last entry that a member is known to hold durably.
    pub(super) fn matched(&self, disk: DiskId) -> Option<LogIndex> {
        self.others.get(&disk).map(|progress| progress.matched)
    }

    /// Whether a member answered what was sent within so long.
    pub(super) fn is_heard(&self, disk: DiskId, now: Instant, within: Duration) -> bool {
        self.rounds.answered(disk).is_some_and(|sent| now.since(sent) <= within)
    }

    /// When the newest round that a majority answered was sent, if one was.
    pub(super) fn answered<C: Command>(&self, now: Instant, state: &State<C>) -> Option<Instant> {
        self.rounds.quorum(now, state.me(), state.members())
    }

    /// Whether no quorum answered anything that was sent within the leader's patience.
    pub(super) fn is_deserted<C: Command>(&self, now: Instant, state: &State<C>) -> bool {
        let heard = self.answered(now, state).unwrap_or(self.since);
        now.since(heard.max(self.since)) >= state.config().patience()
    }

    /// Up to where everything may be committed, if that is news.
    pub(super) fn committable<C: Command>(&self, state: &State<C>) -> Option<LogIndex> {
        let index = self.quorum_index(state);
        // An entry of an earlier term is not safe by its count: only with one of this term above.
        let is_safe = state.log().term_at(index) == Some(state.term());
        (index > state.committed() && is_safe).then_some(index)
    }

    /// The newest round.
    pub(super) fn round(&self) -> u64 {
        self.rounds.last()
    }

    fn begin_round(&mut self, now: Instant, config: &ConsensusConfig) {
        self.rounds.begin(now, config.patience());
        let often = (self.silence / 3).max(ConsensusConfig::HEARTBEAT_MIN);
        self.beat_at = now.after(config.heartbeat.min(often));
    }

    /// The highest index that a majority of the configured voters holds durably.
    fn quorum_index<C: Command>(&self, state: &State<C>) -> LogIndex {
        let members = state.members();
        let held = |voter: &Member| {
            if *voter == state.me() {
                return state.log().durable_index();
            }
            self.matched(voter.disk).unwrap_or_default()
        };
        let mut held: Vec<_> = members.voters.iter().map(held).collect();
        held.sort_unstable_by(|a, b| b.cmp(a));
        held.get(members.quorum().saturating_sub(1)).copied().unwrap_or_default()
    }
}
