//! What a leader knows of one member's log, and what it sends next.
//!
//! A member is probed until one position is known at which the logs agree; then entries are
//! pipelined, a bounded number of messages at a time. A heartbeat names the position before the
//! next entry to send, so that a lost message shows at the next heartbeat: the member rejects it
//! and is probed again. One that lags behind the log in memory gets a snapshot. Entries may be sent
//! before they are durable here: this node's own part of the quorum counts only what is.

use std::collections::VecDeque;

use super::command::Command;
use super::image::Image;
use super::log::Log;
use super::state::State;
use super::{Body, Member, Position};
use crate::bounded::BoundedVec;
use crate::ids::LogIndex;
use crate::machine::Cx;
use crate::stat::Stat;
use crate::time::Instant;

/// How a member is fed.
#[derive(Clone, PartialEq, Debug)]
enum Mode {
    /// Where the logs agree is not known. One message at a time.
    Probe {
        /// Whether it is out.
        asked: bool,
    },
    /// The last entries of the messages that are not answered.
    Pipeline(VecDeque<LogIndex>),
    /// The member lacks entries that are gone.
    Snapshot(Sending),
}

/// How far a member has a snapshot.
#[derive(Clone, Copy, PartialEq, Debug)]
struct Sending {
    /// The last entry in it; 0 while it is not made.
    index: LogIndex,
    /// The bytes that arrived.
    acked: u64,
    /// The bytes that were sent.
    sent: u64,
    /// When one of the two last moved.
    moved: Instant,
}

/// One member's log as its leader sees it.
#[derive(Clone, Debug)]
pub(super) struct Progress {
    pub(super) member: Member,
    /// The last entry known to match and to be durable there.
    pub(super) matched: LogIndex,
    /// The next to send.
    next: LogIndex,
    /// The commit index it was told.
    told: LogIndex,
    mode: Mode,
}

impl Progress {
    /// A member of which nothing is known; entries from `next` on are tried first.
    pub(super) fn new(member: Member, next: LogIndex) -> Self {
        let (matched, told) = Default::default();
        Self { member, matched, next, told, mode: Mode::Probe { asked: false } }
    }

    /// Whether the member lacks entries that are gone.
    pub(super) fn lags(&self) -> bool {
        matches!(self.mode, Mode::Snapshot(_))
    }

    /// The entry from which the member goes on, once it has the snapshot that it is sent.
    pub(super) fn continues_from(&self) -> LogIndex {
        match &self.mode {
            Mode::Snapshot(sending) => sending.index,
            Mode::Probe { .. } | Mode::Pipeline(_) => self.matched,
        }
    }

    /// Keeps the member's silence, and shows what was lost.
    pub(super) fn beat<C: Command>(&mut self, cx: &mut Cx<'_>, state: &State<C>, round: u64) {
        let probe = Position::default();
        match &mut self.mode {
            Mode::Snapshot(_) => self.append(cx, state, probe, round),
            Mode::Probe { .. } | Mode::Pipeline(_) => {
                let Some(prev) = self.prev(state.log()) else { return self.lag(cx.now()) };
                if let Mode::Probe { asked } = &mut self.mode {
                    *asked = true;
                }
                self.append(cx, state, prev, round);
            }
        }
    }

    /// Sends what there is to send and may be in flight.
    pub(super) fn replicate<C: Command>(&mut self, cx: &mut Cx<'_>, state: &State<C>, round: u64) {
        let last = state.log().last().index;
        while self.may_send(last, state.config().in_flight_max) {
            let Some(prev) = self.prev(state.log()) else { return self.lag(cx.now()) };
            self.send_batch(cx, state, round, prev);
        }
        // A round of 0 asks for no answer: only the news that entries are committed.
        let known = state.committed().min(LogIndex::new(self.next.get().saturating_sub(1)));
        if matches!(self.mode, Mode::Pipeline(_)) && self.told < known {
            let Some(prev) = self.prev(state.log()) else { return };
            self.append(cx, state, prev, 0);
        }
    }

    /// Sends pieces of the snapshot to a member that needs it, as far as they may be on their way.
    pub(super) fn feed<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &State<C>,
        round: u64,
        image: &Image,
    ) {
        let Mode::Snapshot(sending) = &mut self.mode else { return };
        let (now, index) = (cx.now(), image.at.index);
        if sending.index != index {
            *sending = Sending { index, acked: 0, sent: 0, moved: now };
        }
        if now.since(sending.moved) >= state.config().silence {
            cx.count(Stat::Resent);
            (sending.sent, sending.moved) = (sending.acked, now);
        }
        let chunk_bytes = state.config().chunk_bytes;
        let window = u64::try_from(chunk_bytes).unwrap_or(u64::MAX).saturating_mul(2);
        while sending.sent < sending.acked.saturating_add(window) {
            let Some(chunk) = image.chunk(sending.sent, chunk_bytes) else { break };
            (sending.sent, sending.moved) = (chunk.end(), now);
            state.envelope().send(cx, self.member, Body::<C>::Chunk { round, chunk });
        }
    }

    /// The member tells which piece of the snapshot it needs.
    pub(super) fn on_chunked(&mut self, now: Instant, index: LogIndex, wanted: u64) {
        let Mode::Snapshot(sending) = &mut self.mode else { return };
        if sending.index != index || sending.acked == wanted {
            return;
        }
        // Below what it had: the member began again.
        sending.sent = if wanted < sending.acked { wanted } else { sending.sent.max(wanted) };
        (sending.acked, sending.moved) = (wanted, now);
    }

    /// The member's log is ours up to there, durably.
    pub(super) fn on_appended<C: serde::Serialize>(&mut self, matched: LogIndex, log: &Log<C>) {
        if matched > log.last().index {
            return;
        }
        self.matched = self.matched.max(matched);
        self.next = self.next.max(self.matched.next());
        match &mut self.mode {
            Mode::Probe { .. } => self.mode = Mode::Pipeline(VecDeque::new()),
            Mode::Pipeline(in_flight) => in_flight.retain(|last| *last > self.matched),
            Mode::Snapshot(_) if self.matched >= log.base().index => {
                self.mode = Mode::Probe { asked: false };
            }
            Mode::Snapshot(_) => {}
        }
    }

    /// The member's log does not hold `prev`, and agrees with ours at or below `hint` at most.
    pub(super) fn on_rejected<C: serde::Serialize>(
        &mut self,
        prev: LogIndex,
        hint: Position,
        log: &Log<C>,
    ) {
        let is_current = match &self.mode {
            Mode::Probe { .. } => prev.next() == self.next,
            Mode::Pipeline(_) => prev < self.next,
            Mode::Snapshot(_) => false,
        };
        if !is_current || hint.index >= prev {
            return;
        }
        let agreed = if hint.index < log.base().index {
            hint.index
        } else {
            log.agreeable(hint.index, hint.term).index
        };
        self.next = agreed.max(self.matched).next();
        self.told = LogIndex::new(0);
        self.mode = Mode::Probe { asked: false };
    }

    /// The member says that it lacks `prev`: it is told if it had acknowledged that.
    pub(super) fn remind<C: Command>(&self, cx: &mut Cx<'_>, state: &State<C>, prev: LogIndex) {
        if (LogIndex::new(1)..=self.matched).contains(&prev) {
            state.envelope().send(cx, self.member, Body::<C>::Remind { matched: self.matched });
        }
    }

    fn may_send(&self, last: LogIndex, in_flight_max: usize) -> bool {
        match &self.mode {
            Mode::Probe { asked } => !asked,
            Mode::Pipeline(in_flight) => self.next <= last && in_flight.len() < in_flight_max,
            Mode::Snapshot(_) => false,
        }
    }

    fn prev<C: serde::Serialize>(&self, log: &Log<C>) -> Option<Position> {
        let index = LogIndex::new(self.next.get().saturating_sub(1));
        Some(Position { term: log.term_at(index)?, index })
    }

    fn lag(&mut self, now: Instant) {
        let (index, acked, sent) = Default::default();
        self.mode = Mode::Snapshot(Sending { index, acked, sent, moved: now });
    }

    fn send_batch<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &State<C>,
        round: u64,
        prev: Position,
    ) {
        let batch = state.log().batch(prev.index, state.config().batch_bytes);
        let entries: Vec<_> = batch.cloned().collect();
        let last = entries.last().map_or(prev.index, |entry| entry.index);
        match &mut self.mode {
            Mode::Probe { asked } => *asked = true,
            Mode::Pipeline(in_flight) => {
                in_flight.push_back(last);
                self.next = last.next();
            }
            Mode::Snapshot(_) => {}
        }
        self.told = state.committed().min(last);
        let entries = BoundedVec::try_from(entries).unwrap_or_default();
        let (round, commit) = (round, state.committed());
        let body = Body::<C>::Append { round, prev, commit, entries };
        // Rests on the hard state: a leader's entries count here only when they are durable here,
        // and at the member when they are durable there.
        state.envelope().send(cx, self.member, body);
    }

    fn append<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &State<C>,
        prev: Position,
        round: u64,
    ) {
        self.told = self.told.max(state.committed().min(prev.index));
        let (commit, entries) = (state.committed(), BoundedVec::new());
        let body = Body::<C>::Append { round, prev, commit, entries };
        state.envelope().send(cx, self.member, body);
    }
}
