//! Who leads: pre-votes, votes, and the rules of a voter.
//!
//! A voter that heard no leader for a drawn time asks who would vote for it (no term is spent), and
//! stands once a majority of the configured voters would. A group of one has nobody to wait for.
//!
//! A voter that heard a leader votes for nobody for `ConsensusConfig::silence` on its own clock,
//! counted from the receipt; a leader's lease rests on that. The promise is in memory only, so a
//! restarted voter keeps quiet for as long as any promise of an earlier boot can last. One that
//! leads is bound as long as it does.
//!
//! Silence may be broken for an election that the leader itself asked for. The request names the
//! leader's term T as proof that this leader's lease ended for good before it asked. Every lease of
//! a term up to T is dead then: T's own, and those before, because T was elected by voters whose
//! promises had ended or been lifted the same way. So a voter whose term is at most T owes silence
//! to nobody, whatever it heard and forgot; one in a later term is bound as ever. A leader never
//! uses its lease again in a term in which it began to hand over, so a late `TransferNow` is
//! harmless.
//!
//! Inputs: wakes, votes, the voice of a leader, `TransferNow`. Does not do: the leader's term
//! (`leader_state`).

use std::collections::BTreeSet;

use super::command::Command;
use super::durability::Pace;
use super::election_timer::ElectionTimer;
use super::input::News;
use super::leader_state::LeaderState;
use super::state::State;
use super::trust::Speaker;
use super::{Body, Event, Member, Membership, Position};
use crate::ids::{DiskId, LogIndex, Term};
use crate::machine::{Cx, Events, Wake};

use crate::stat::Stat;
use crate::time::Instant;

/// What a member is in its term, and when that may change.
#[derive(Clone, Debug)]
pub(super) struct Election {
    role: RaftRole,
    /// Who leads the present term, if that is somebody else and known.
    leader: Option<Member>,
    pub(super) timer: ElectionTimer,
}

/// What a member is in its term.
#[derive(Clone, Debug)]
enum RaftRole {
    /// One of those who are led, or wait for a leader.
    Follower,
    /// Asks who would vote for it.
    PreCandidate(Campaign),
    /// Stands.
    Candidate(Campaign),
    /// Leads.
    Leader(Box<LeaderState>),
}

/// The votes so far.
#[derive(Clone, Debug)]
struct Campaign {
    votes: BTreeSet<DiskId>,
    handed: Option<Term>,
    /// When those who have not granted are asked again.
    ask_at: Instant,
}

impl Campaign {
    fn new(me: Member, handed: Option<Term>) -> Self {
        Self { votes: BTreeSet::from([me.disk]), handed, ask_at: Instant::ZERO }
    }

    /// A voter is for this candidate. Whether that makes a majority.
    fn is_won_by(&mut self, voter: Member, members: &Membership) -> bool {
        self.votes.insert(voter.disk) && self.votes.len() >= members.quorum()
    }
}

impl Election {
    /// A follower of nobody.
    pub(super) fn new() -> Self {
        Self { role: RaftRole::Follower, leader: None, timer: ElectionTimer::new() }
    }

    /// Who leads the present term, if that is somebody else and known.
    pub(super) fn leader(&self) -> Option<Member> {
        self.leader
    }

    /// This member if it leads, or a leader that it has heard within its silence.
    pub(super) fn living_leader(&self, now: Instant, me: Member) -> Option<Member> {
        self.leading().map(|_| me).or(self.leader).filter(|_| self.is_bound(now))
    }

    /// What this node holds as the leader of the present term, if it is that.
    pub(super) fn leading(&self) -> Option<&LeaderState> {
        match &self.role {
            RaftRole::Leader(leading) => Some(leading),
            RaftRole::Follower | RaftRole::PreCandidate(_) | RaftRole::Candidate(_) => None,
        }
    }

    pub(super) fn leading_mut(&mut self) -> Option<&mut LeaderState> {
        match &mut self.role {
            RaftRole::Leader(leading) => Some(leading),
            RaftRole::Follower | RaftRole::PreCandidate(_) | RaftRole::Candidate(_) => None,
        }
    }

    /// Whether this node leads and nobody else can at this instant.
    pub(super) fn leads_at<C: Command>(&self, now: Instant, state: &State<C>) -> bool {
        self.leading().is_some_and(|leading| leading.leads_at(now, state))
    }

    /// The first deadlines of a boot.
    pub(super) fn on_start<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &mut State<C>,
    ) -> News<C> {
        if state.is_alone() {
            return self.stand(cx, state, None);
        }
        self.timer.on_start(cx, state.config(), state.hard_state.silence());
        Events::none()
    }

    /// How the disk keeps up, before a wake.
    pub(super) fn on_pace<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &mut State<C>,
        pace: Pace,
    ) -> News<C> {
        match pace {
            Pace::Stalled if !state.is_alone() => return self.give_up(cx, state),
            Pace::Slow | Pace::Stalled => self.timer.reset(cx, state.config()),
            Pace::Steady if state.boots() == 0 || self.timer.is_owing(cx.now()) => {}
            Pace::Steady => {
                let silence = state.config().silence;
                state.hard_state.keep_silence(cx, silence);
            }
        }
        Events::none()
    }

    /// A leader speaks or gives up; a voter that heard of no leader seeks votes.
    pub(super) fn on_wake<C: Command>(&mut self, cx: &mut Cx<'_>, state: &mut State<C>) -> News<C> {
        let now = cx.now();
        let RaftRole::Leader(leading) = &mut self.role else { return self.seek_votes(cx, state) };
        if !leading.replication.is_due(now) {
            return Events::none();
        }
        if leading.has_transfer_failed(now) {
            cx.count(Stat::TransferFailed);
            let term = state.term();
            return if state.is_voter() {
                self.stand(cx, state, Some(term))
            } else {
                self.give_up(cx, state)
            };
        }
        if leading.replication.is_deserted(now, state) {
            cx.count(Stat::QuorumLost);
            return self.give_up(cx, state);
        }
        leading.beat(cx, state);
        Events::none()
    }

    pub(super) fn next_wake<C: Command>(&self, state: &State<C>) -> Option<Wake> {
        match &self.role {
            RaftRole::Leader(leading) => leading.replication.next_wake(),
            RaftRole::Follower => {
                state.is_voter().then_some(Wake { at: self.timer.due, why: "election" })
            }
            RaftRole::PreCandidate(campaign) | RaftRole::Candidate(campaign) => {
                let at = campaign.ask_at.min(self.timer.due);
                Some(Wake { at, why: "campaign" })
            }
        }
    }

    pub(super) fn on_pre_vote<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &State<C>,
        from: Member,
        next_term: Term,
        last: Position,
    ) {
        let is_newer = next_term > state.term() && last >= state.log().last();
        let granted = is_newer && !self.is_bound(cx.now());
        if !granted {
            cx.count(Stat::VoteRefused);
        }
        state.envelope().send(cx, from, Body::<C>::PreVoted { next_term, granted });
    }

    pub(super) fn on_pre_voted<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &mut State<C>,
        by: Speaker,
        next_term: Term,
        granted: bool,
    ) -> News<C> {
        let RaftRole::PreCandidate(campaign) = &mut self.role else { return Events::none() };
        if !state.members().voters.contains(&by.member) {
            cx.count(Stat::MessageStale);
            return Events::none();
        }
        if by.term > state.term() {
            return self.enter(cx, state, by.term, None);
        }
        let is_for_it = next_term == state.term().next() && granted;
        if is_for_it && campaign.is_won_by(by.member, state.members()) {
            return self.stand(cx, state, None);
        }
        Events::none()
    }

    pub(super) fn on_vote<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &mut State<C>,
        by: Speaker,
        last: Position,
        handed: Option<Term>,
    ) -> News<C> {
        let (term, vote, candidate) = (state.term(), state.vote(), by.member);
        if by.term < term {
            // Tells the candidate of the higher term.
            state.envelope().send(cx, candidate, Body::<C>::Voted { granted: false });
            return Events::none();
        }
        let is_lifted = handed.is_some_and(|led| led >= term && led < by.term);
        if !is_lifted && self.is_bound(cx.now()) {
            cx.count(Stat::VoteRefused);
            return Events::none();
        }
        let is_free = by.term > term || vote.is_none();
        let is_cast = by.term == term && vote == Some(candidate.disk);
        let granted = is_cast || (is_free && last >= state.log().last());
        let mut events = Events::none();
        if granted && is_free {
            cx.count(if is_lifted { Stat::VoteHanded } else { Stat::VoteGranted });
            events = self.enter(cx, state, by.term, Some(candidate.disk));
            self.timer.reset(cx, state.config());
        } else if by.term > term {
            events = self.enter(cx, state, by.term, None);
        }
        if !granted {
            cx.count(Stat::VoteRefused);
        }
        // Rests on the hard state: the record of this vote.
        state.envelope().send(cx, candidate, Body::<C>::Voted { granted });
        events
    }

    pub(super) fn on_voted<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &mut State<C>,
        by: Speaker,
        granted: bool,
    ) -> News<C> {
        let RaftRole::Candidate(campaign) = &mut self.role else { return Events::none() };
        if !state.members().voters.contains(&by.member) {
            cx.count(Stat::MessageStale);
            return Events::none();
        }
        if by.term > state.term() {
            return self.enter(cx, state, by.term, None);
        }
        let is_for_it = by.term == state.term() && granted;
        if is_for_it && campaign.is_won_by(by.member, state.members()) {
            self.lead(cx, state);
        }
        Events::none()
    }

    /// The leader that is followed has given up its lease for good and asks this voter to stand.
    pub(super) fn on_transfer_now<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &mut State<C>,
        by: Speaker,
    ) -> News<C> {
        let is_led = matches!(self.role, RaftRole::Follower) && self.leader == Some(by.member);
        if by.term == state.term() && is_led && state.is_voter() {
            return self.stand(cx, state, Some(by.term));
        }
        cx.count(Stat::MessageStale);
        Events::none()
    }

    /// A leader speaks. If it is the leader of this member's term, it is followed; otherwise there
    /// is nothing to tell.
    pub(super) fn follow<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &mut State<C>,
        by: Speaker,
    ) -> Option<News<C>> {
        if by.term < state.term() {
            // Tells a leader that is none any more of the higher term. It may lead that one too by
            // now, so no round of its earlier term is named.
            let (round, prev, hint) = (0, LogIndex::new(0), Position::default());
            state.envelope().send(cx, by.member, Body::<C>::Rejected { round, prev, hint });
            return None;
        }
        let mut events = Events::none();
        if by.term > state.term() {
            events = self.enter(cx, state, by.term, None);
        }
        if self.leading().is_some() || self.leader.is_some_and(|leader| leader != by.member) {
            cx.count(Stat::MessageForeign);
            return None;
        }
        self.role = RaftRole::Follower;
        if self.leader.replace(by.member).is_none() {
            events.push(Event::Followed { leader: Some(by.member.node) });
        }
        self.timer.on_led(cx, state.config());
        Some(events)
    }

    /// The entry that opened a term is committed. If it is this leader's, this node knows from here
    /// on all that is committed: it may confirm, read and answer.
    pub(super) fn on_opened<C: Command>(
        &mut self,
        state: &State<C>,
        term: Term,
    ) -> Option<Event<C>> {
        let leading = self.leading_mut().filter(|_| term == state.term())?;
        leading.on_opened().then_some(Event::Led { term })
    }

    /// A change of members is committed. A leader that is removed leads until here.
    pub(super) fn on_members<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &State<C>,
        members: &Membership,
    ) -> News<C> {
        let is_removed = !members.is_voter(state.me().disk) && !state.is_voter();
        if is_removed && self.leading().is_some() { self.resign(cx) } else { Events::none() }
    }

    /// Enters into a term, with this vote, durably.
    pub(super) fn enter<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &mut State<C>,
        term: Term,
        vote: Option<DiskId>,
    ) -> News<C> {
        let events = if term > state.term() { self.resign(cx) } else { Events::none() };
        state.bind(cx, term, vote);
        events
    }

    /// Ends whatever this node was beside a follower of nobody.
    pub(super) fn resign<C>(&mut self, cx: &mut Cx<'_>) -> News<C> {
        let mut events = Events::none();
        if self.leading().is_some_and(LeaderState::leads) {
            cx.count(Stat::StoodDown);
            events.push(Event::StoodDown);
        }
        self.role = RaftRole::Follower;
        if self.leader.take().is_some() {
            events.push(Event::Followed { leader: None });
        }
        events
    }

    /// A leader ends its own term.
    fn give_up<C: Command>(&mut self, cx: &mut Cx<'_>, state: &State<C>) -> News<C> {
        let events = self.resign(cx);
        self.timer.reset(cx, state.config());
        events
    }

    fn seek_votes<C: Command>(&mut self, cx: &mut Cx<'_>, state: &mut State<C>) -> News<C> {
        if !state.is_voter() {
            return Events::none();
        }
        if self.timer.due > cx.now() {
            if self.campaign().is_some_and(|campaign| campaign.ask_at <= cx.now()) {
                cx.count(Stat::Resent);
                self.ask_for_votes(cx, state);
            }
            return Events::none();
        }
        if state.is_alone() {
            return self.stand(cx, state, None);
        }
        let events = self.give_up(cx, state);
        self.role = RaftRole::PreCandidate(Campaign::new(state.me(), None));
        self.ask_for_votes(cx, state);
        events
    }

    /// Stands in the next term. The vote for itself is in the record that the requests rest on.
    fn stand<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &mut State<C>,
        handed: Option<Term>,
    ) -> News<C> {
        cx.count(Stat::ElectionStarted);
        let events = self.enter(cx, state, state.term().next(), Some(state.me().disk));
        self.timer.reset(cx, state.config());
        if state.is_alone() {
            self.lead(cx, state);
        } else {
            self.role = RaftRole::Candidate(Campaign::new(state.me(), handed));
            self.ask_for_votes(cx, state);
        }
        events
    }

    fn ask_for_votes<C: Command>(&mut self, cx: &mut Cx<'_>, state: &State<C>) {
        let (last, next_term) = (state.log().last(), state.term().next());
        let ask_at = cx.now().after(state.config().heartbeat);
        let is_pre = matches!(self.role, RaftRole::PreCandidate(_));
        let Some(campaign) = self.campaign() else { return };
        campaign.ask_at = ask_at;
        for voter in state.members().voters.iter() {
            if campaign.votes.contains(&voter.disk) {
                continue;
            }
            let body = if is_pre {
                Body::PreVote { next_term, last }
            } else {
                Body::Vote { last, handed: campaign.handed }
            };
            // A vote request rests on the hard state, which holds this candidate's own vote.
            state.envelope().send::<C>(cx, *voter, body);
        }
    }

    /// A majority voted for this node. It leads once its first entry is committed: only that shows
    /// which of the entries before it are.
    fn lead<C: Command>(&mut self, cx: &mut Cx<'_>, state: &mut State<C>) {
        cx.count(Stat::ElectionWon);
        self.role = RaftRole::Leader(Box::new(LeaderState::new(cx, state)));
    }

    fn campaign(&mut self) -> Option<&mut Campaign> {
        match &mut self.role {
            RaftRole::PreCandidate(campaign) | RaftRole::Candidate(campaign) => Some(campaign),
            RaftRole::Follower | RaftRole::Leader(_) => None,
        }
    }

    /// Whether silence, or leadership, forbids to help another candidate.
    fn is_bound(&self, now: Instant) -> bool {
        self.leading().is_some() || self.timer.is_quiet(now)
    }
}
