//! The machines of a group: who gets an input, and what follows from any.
//!
//! `election` knows what this member is in its term, and holds the leader's machines while it
//! leads; `append` takes what a leader sends; `submissions` and `reads` serve this node whoever
//! leads. All of them work on the one persistent state that the group owns.
//!
//! After every input: a leader counts its quorum, submissions move, entries are sent, reads are
//! served. Events leave in the order in which they came to be.

use super::append::{self, Round};
use super::command::Command;
use super::durability::{Durability, Pace};
use super::election::Election;
use super::input::News;
use super::joining::Joining;
use super::leader_state::LeaderState;
use super::progress::Progress;
use super::reads::Reads;
use super::state::State;
use super::submissions::Submissions;
use super::trust::{self, Speaker};
use super::{Body, Chunk, Entry, Event, Input, Member, Message as GroupMessage, Origin, Payload};
use crate::ids::{DiskId, LogIndex, Lsn, NodeId};
use crate::invariant::{Inv, Violation};
use crate::limits::{READS_MAX, SUBMISSIONS_MAX};
use crate::machine::{Cx, Events, Wake};
use crate::stat::Stat;

const FORGOTTEN: &str = "its state lacks what it has acknowledged, as an older copy would";
const FOUNDED_TWICE: &str = "it has founded a second one, while its peers go on with theirs";

/// What a member does with its persistent state.
#[derive(Clone, Debug)]
pub(super) struct Raft<C> {
    /// From the start on, unless its disk turns out to have forgotten something.
    pub(super) takes_part: bool,
    pub(super) election: Election,
    pub(super) durability: Durability,
    joining: Joining,
    pub(super) submissions: Submissions<C>,
    pub(super) reads: Reads,
    news: Vec<Event<C>>,
}

impl<C: Command> Raft<C> {
    pub(super) fn new() -> Self {
        Self {
            takes_part: false,
            election: Election::new(),
            durability: Durability::default(),
            joining: Joining::new(),
            submissions: Submissions::new(),
            reads: Reads::default(),
            news: Vec::new(),
        }
    }

    pub(super) fn handle(
        &mut self,
        cx: &mut Cx<'_>,
        state: &mut State<C>,
        input: Input<C>,
    ) -> News<C> {
        match input {
            Input::Start => self.on_start(cx, state),
            Input::Wake => self.on_wake(cx, state),
            Input::Durable(lsn) => self.on_durable(cx, state, lsn),
            Input::Received { from, msg } => self.on_received(cx, state, from, *msg),
            Input::Propose(command) => self.on_propose(cx, state, Payload::Command(command)),
            Input::Raise(format) => self.on_propose(cx, state, Payload::Format(format)),
            Input::Submit(command) => self.submissions.on_submit(cx, command),
            Input::Read(ticket) => self.reads.on_read(cx, state.config(), ticket),
            Input::Ledger(ledger) => {
                if let Some(leading) = self.election.leading_mut() {
                    leading.snapshots.on_ledger(cx, state, *ledger);
                }
            }
            Input::Transfer => self.on_transfer(cx, state),
            Input::Configured { peers, retired } => {
                (state.config.peers, state.config.retired) = (peers, retired);
            }
        }
        if self.takes_part && self.submissions.are_forgotten(state) {
            self.withdraw(cx, FORGOTTEN, state.me().disk);
        }
        if self.takes_part {
            self.advance(cx, state);
            self.durability.on_handled(cx, state.config(), state.committed_lsn());
        }
        let mut events = Events::none();
        self.news.drain(..).for_each(|event| events.push(event));
        events
    }

    pub(super) fn next_wake(&self, state: &State<C>) -> Option<Wake> {
        if !self.takes_part {
            return None;
        }
        let wakes = [
            self.election.next_wake(state),
            self.joining.next_wake(state),
            // Without a leader there is nobody to send them to: who is heard next sends them.
            self.submissions.next_wake().filter(|_| self.election.leader().is_some()),
            self.reads.next_wake(),
            self.durability.next_wake(state.config()),
        ];
        wakes.into_iter().fold(None, Wake::earliest)
    }

    pub(super) fn check(&self) -> Result<(), Violation> {
        let bounds = [
            ("submissions", self.submissions.len(), SUBMISSIONS_MAX),
            ("reads", self.reads.len(), READS_MAX),
        ];
        for (what, found, max) in bounds {
            if found > max {
                return Err(Violation::new(Inv::Bounded, format!("{found} {what}, {max} at most")));
            }
        }
        Ok(())
    }

    fn on_start(&mut self, cx: &mut Cx<'_>, state: &mut State<C>) {
        self.takes_part = true;
        self.durability.on_start(cx.out.appended());
        if state.boot(cx) {
            self.news.extend(self.election.on_start(cx, state));
        }
    }

    fn on_wake(&mut self, cx: &mut Cx<'_>, state: &mut State<C>) {
        if !self.takes_part {
            return;
        }
        self.durability.on_time(cx, state.config());
        if self.durability.is_outrun(state.committed_lsn()) {
            self.on_transfer(cx, state);
        }
        self.news.extend(self.election.on_pace(cx, state, self.durability.pace()));
        self.news.extend(self.election.on_wake(cx, state));
        self.joining.on_wake(cx, state);
    }

    fn on_durable(&mut self, cx: &mut Cx<'_>, state: &mut State<C>, lsn: Lsn) {
        state.on_durable(lsn);
        let slow = self.durability.on_durable(cx.now(), state.config(), lsn);
        self.election.timer.on_synced(cx, state.config(), slow);
    }

    fn on_propose(&mut self, cx: &mut Cx<'_>, state: &mut State<C>, payload: Payload<C>) {
        match self.election.leading_mut().filter(|leading| leading.leads()) {
            Some(leading) => leading.propose(cx, state, None, payload),
            None => cx.count(Stat::ProposalDropped),
        }
    }

    fn on_transfer(&mut self, cx: &mut Cx<'_>, state: &State<C>) {
        let Some(leading) = self.election.leading_mut() else { return };
        if leading.on_transfer(cx, state) {
            cx.count(Stat::TransferStarted);
            cx.count(Stat::StoodDown);
            self.news.push(Event::StoodDown);
        }
    }

    fn on_received(
        &mut self,
        cx: &mut Cx<'_>,
        state: &mut State<C>,
        from: NodeId,
        msg: GroupMessage<C>,
    ) {
        if self.takes_part && trust::is_rival(state, from, &msg) {
            self.withdraw(cx, FOUNDED_TWICE, msg.to);
        }
        let leader = self.election.living_leader(cx.now(), state.me());
        if !self.takes_part || !trust::is_believed(state, leader, from, &msg) {
            return cx.count(Stat::MessageForeign);
        }
        if self.durability.pace() == Pace::Stalled {
            return cx.count(Stat::CapRefused);
        }
        if let Some(leading) = self.election.leading_mut() {
            leading.replication.on_silence(msg.from, msg.silence);
        }
        let by = Speaker { member: msg.from, term: msg.term };
        if matches!(msg.body, Body::Append { .. } | Body::Chunk { .. }) {
            // A disk that wants in belongs to the group whose leader feeds it.
            state.join(cx, msg.group);
            let Some(events) = self.election.follow(cx, state, by) else { return };
            self.news.extend(events);
        }
        self.on_body(cx, state, by, msg.body);
    }

    fn on_body(&mut self, cx: &mut Cx<'_>, state: &mut State<C>, by: Speaker, body: Body<C>) {
        let from = by.member;
        let Self { election, reads, news, .. } = self;
        match body {
            Body::Join { replaces } => match election.leading_mut() {
                Some(leading) => leading.on_join(cx, state, from, replaces),
                None => cx.count(Stat::MessageStale),
            },
            Body::Forward { boot, first, commands } => {
                let first = Origin { disk: from.disk, boot, seq: first };
                match election.leading_mut().filter(|_| state.members().contains(from)) {
                    Some(leading) => leading.on_forward(cx, state, first, commands),
                    None => cx.count(Stat::MessageStale),
                }
            }
            Body::PreVote { next_term, last } => {
                election.on_pre_vote(cx, state, from, next_term, last);
            }
            Body::PreVoted { next_term, granted } => {
                news.extend(election.on_pre_voted(cx, state, by, next_term, granted));
            }
            Body::Vote { last, handed } => {
                news.extend(election.on_vote(cx, state, by, last, handed));
            }
            Body::Voted { granted } => news.extend(election.on_voted(cx, state, by, granted)),
            Body::Append { round, prev, commit, entries } => {
                let (round, carries) = (Round { leader: from, number: round }, !entries.is_empty());
                if let Some(held) = append::on_append(cx, state, round, prev, entries) {
                    self.commit_to(cx, state, commit.min(held));
                    // A round of 0 wants no answer.
                    if round.number > 0 {
                        append::acknowledge(cx, state, round, held, carries);
                    }
                }
            }
            Body::Appended { round, matched } => {
                if let Some(progress) = self.answered(cx, state, by, round) {
                    progress.on_appended(matched, state.log());
                }
            }
            Body::Rejected { round, prev, hint } => {
                if let Some(progress) = self.answered(cx, state, by, round) {
                    progress.on_rejected(prev, hint, state.log());
                    progress.remind(cx, state, prev);
                }
            }
            Body::Chunk { round, chunk } => {
                self.on_chunk(cx, state, Round { leader: from, number: round }, chunk);
            }
            Body::Chunked { round, index, wanted } => {
                if let Some(progress) = self.answered(cx, state, by, round) {
                    progress.on_chunked(cx.now(), index, wanted);
                }
            }
            Body::Remind { matched } => self.on_remind(cx, state, by, matched),
            Body::TransferNow => news.extend(election.on_transfer_now(cx, state, by)),
            Body::Read { boot, number } => self.on_read_asked(cx, state, from, boot, number),
            Body::ReadAt { .. } if election.leader() != Some(from) => cx.count(Stat::MessageStale),
            Body::ReadAt { boot, .. } if boot != state.boots() => cx.count(Stat::BootStale),
            Body::ReadAt { number, index, .. } => reads.on_index(number, index),
        }
    }

    fn on_chunk(&mut self, cx: &mut Cx<'_>, state: &mut State<C>, round: Round, chunk: Chunk) {
        let at = chunk.at;
        if append::is_held(state, at) {
            self.commit_to(cx, state, at.index);
            return append::acknowledge(cx, state, round, at.index, true);
        }
        self.news.extend(append::on_chunk(cx, state, round, chunk));
    }

    /// Within its term a leader's entries never leave a member's log.
    fn on_remind(&mut self, cx: &mut Cx<'_>, state: &State<C>, by: Speaker, matched: LogIndex) {
        let is_led = by.term == state.term() && self.election.leader() == Some(by.member);
        if is_led && state.log().last().index < matched {
            self.withdraw(cx, FORGOTTEN, state.me().disk);
        } else {
            cx.count(Stat::MessageStale);
        }
    }

    /// This node has forgotten what it promised as that disk, so its word is worth nothing.
    fn withdraw(&mut self, cx: &mut Cx<'_>, why: &str, disk: DiskId) {
        tracing::error!(
            "this node takes no part in its group: {why}. Stop it, empty its state folder and run \
             `hyperscale cluster replace --disk {disk} --config FILE`"
        );
        self.takes_part = false;
        self.news.extend(self.election.resign(cx));
    }

    /// A member asks the leader up to where it must have applied.
    fn on_read_asked(
        &mut self,
        cx: &mut Cx<'_>,
        state: &State<C>,
        from: Member,
        boot: u64,
        number: u64,
    ) {
        if state.members().contains(from) && self.election.leads_at(cx.now(), state) {
            let body = Body::<C>::ReadAt { boot, number, index: state.committed() };
            state.envelope().send(cx, from, body);
        } else {
            cx.count(Stat::MessageStale);
        }
    }

    /// What this leader knows of a member that answers it in its term; notes the round.
    fn answered(
        &mut self,
        cx: &mut Cx<'_>,
        state: &mut State<C>,
        by: Speaker,
        round: u64,
    ) -> Option<&mut Progress> {
        let is_fed = |leading: &LeaderState| leading.replication.feeds(by.member);
        if by.term < state.term() || !self.election.leading().is_some_and(is_fed) {
            cx.count(Stat::MessageStale);
            return None;
        }
        if by.term > state.term() {
            self.news.extend(self.election.enter(cx, state, by.term, None));
            return None;
        }
        self.election.leading_mut()?.replication.on_answer(by.member, round)
    }

    /// Everything up to `index` is committed: tells the role, in order.
    fn commit_to(&mut self, cx: &mut Cx<'_>, state: &mut State<C>, index: LogIndex) {
        let leading = self.election.leading();
        let needed = leading.and_then(|leading| leading.replication.needed(cx.now(), state));
        while let Some(entry) = state.commit_next(cx, index, needed) {
            let Entry { term, index, origin, payload } = entry;
            match payload {
                Payload::Opened => self.news.extend(self.election.on_opened(state, term)),
                Payload::Membership(members) => {
                    self.news.extend(self.election.on_members(cx, state, &members));
                }
                Payload::Format(format) => self.news.push(Event::Agreed { index, format }),
                Payload::Command(command) => {
                    let (disk, boot) = (state.me().disk, state.boots());
                    let mine = origin.filter(|origin| (origin.disk, origin.boot) == (disk, boot));
                    let seq = mine.map(|origin| origin.seq);
                    self.news.push(Event::Committed { index, command, seq });
                }
            }
        }
    }

    /// What may follow from any input.
    fn advance(&mut self, cx: &mut Cx<'_>, state: &mut State<C>) {
        let leading = self.election.leading();
        if let Some(index) = leading.and_then(|leading| leading.replication.committable(state)) {
            self.commit_to(cx, state, index);
        }
        if let Some(leading) = self.election.leading_mut() {
            leading.reconfigure(cx, state);
        }
        let is_followed = |event: &Event<C>| matches!(event, Event::Followed { leader: Some(_) });
        if self.news.iter().any(is_followed) {
            // Whatever is under way was sent to another leader, or is lost.
            self.submissions.on_leader();
            self.reads.on_leader();
        }
        self.submissions.advance(cx, state, &mut self.election);
        if let Some(leading) = self.election.leading_mut()
            && leading.replicate(cx, state)
        {
            self.news.push(Event::LedgerWanted);
        }
        self.news.extend(self.reads.advance(cx, state, &self.election));
    }
}
