//! Submissions of this node on their way into the log.
//!
//! Each has a number, counted over a boot. They wait here until they are committed; whoever leads
//! gets them in order, from the first that is not committed when the leader changes or nothing was
//! heard of them for a while. The leader takes only the next number of each disk and boot, judged
//! by its log, so a submission is in the log once. Bounded: `has_room` before `Input::Submit`.

use std::collections::VecDeque;

use super::command::Command;
use super::election::Election;
use super::leader_state::LeaderState;
use super::state::State;
use super::{Body, Member, Origin};
use crate::bounded::BoundedVec;
use crate::limits::{FORWARDED_MAX, SUBMISSIONS_BYTES_MAX, SUBMISSIONS_MAX};
use crate::machine::{Cx, Wake};
use crate::stat::Stat;
use crate::time::Instant;
use crate::wire::codec;

/// The submissions that are not committed.
#[derive(Clone, Debug)]
pub(super) struct Submissions<C> {
    /// Command and size; the first has the number `first`.
    queue: VecDeque<(C, usize)>,
    first: u64,
    bytes: usize,
    /// The highest number that the present leader was sent.
    sent: u64,
    /// When they are sent again.
    resend_at: Option<Instant>,
}

impl<C: Command> Submissions<C> {
    /// Nothing submitted.
    pub(super) fn new() -> Self {
        Self { queue: VecDeque::new(), first: 1, bytes: 0, sent: 0, resend_at: None }
    }

    /// The number of the next.
    pub(super) fn next_seq(&self) -> u64 {
        self.first.saturating_add(u64::try_from(self.queue.len()).unwrap_or(u64::MAX))
    }

    /// The last number that is committed with all before it.
    pub(super) fn settled(&self) -> u64 {
        self.first.saturating_sub(1)
    }

    /// Whether one more is taken.
    pub(super) fn has_room(&self) -> bool {
        self.queue.len() < SUBMISSIONS_MAX && self.bytes < SUBMISSIONS_BYTES_MAX
    }

    /// Whether one more is taken that leaves so many places to others.
    pub(super) fn has_room_beside(&self, reserved: usize) -> bool {
        self.queue.len() < SUBMISSIONS_MAX.saturating_sub(reserved)
            && self.bytes < SUBMISSIONS_BYTES_MAX / 2
    }

    /// How many wait.
    pub(super) fn len(&self) -> usize {
        self.queue.len()
    }

    /// Whether the log has a submission of this disk that the disk knows nothing of.
    pub(super) fn are_forgotten(&self, state: &State<C>) -> bool {
        let last = state.origins().get(&state.me().disk);
        last.is_some_and(|last| *last >= (state.boots(), self.next_seq()))
    }

    /// Nothing was sent to the leader that is now known.
    pub(super) fn on_leader(&mut self) {
        (self.sent, self.resend_at) = (0, None);
    }

    /// When they are sent again.
    pub(super) fn next_wake(&self) -> Option<Wake> {
        let at = self.resend_at.filter(|_| !self.queue.is_empty())?;
        Some(Wake { at, why: "submissions again" })
    }

    /// One more, if there is room.
    pub(super) fn on_submit(&mut self, cx: &mut Cx<'_>, command: C) {
        if !self.has_room() {
            return cx.count(Stat::CapRefused);
        }
        let size = codec::length(&command);
        self.bytes = self.bytes.saturating_add(size);
        self.queue.push_back((command, size));
    }

    /// Forgets what is committed; sends or enters what waits.
    pub(super) fn advance(
        &mut self,
        cx: &mut Cx<'_>,
        state: &mut State<C>,
        election: &mut Election,
    ) {
        self.settle(state);
        if self.queue.is_empty() {
            return;
        }
        if self.resend_at.take_if(|at| *at <= cx.now()).is_some() {
            cx.count(Stat::Resent);
            self.sent = 0;
        }
        let leading = election.leading_mut().filter(|leading| leading.takes_submissions(state));
        if let Some(leading) = leading {
            return self.enter(cx, state, leading);
        }
        match election.leader() {
            Some(leader) => self.forward(cx, state, leader),
            // Whoever leads next is sent everything at once.
            None => self.on_leader(),
        }
    }

    fn settle(&mut self, state: &State<C>) {
        let last = state.origins().get(&state.me().disk);
        let last = last.filter(|(boot, _)| *boot == state.boots()).map_or(0, |(_, seq)| *seq);
        while self.first <= last {
            let Some((_, size)) = self.queue.pop_front() else { return };
            self.bytes = self.bytes.saturating_sub(size);
            self.first = self.first.saturating_add(1);
            self.resend_at = None;
        }
    }

    /// Into the log of this node, which leads.
    fn enter(&mut self, cx: &mut Cx<'_>, state: &mut State<C>, leading: &mut LeaderState) {
        let (disk, boot) = (state.me().disk, state.boots());
        let next = leading.next_seq(disk, boot);
        let skip = usize::try_from(next.saturating_sub(self.first)).unwrap_or(0);
        for (seq, (command, _)) in (next..).zip(self.queue.iter().skip(skip)) {
            leading.submit(cx, state, Origin { disk, boot, seq }, command.clone());
        }
    }

    /// To the leader, in order.
    fn forward(&mut self, cx: &mut Cx<'_>, state: &State<C>, leader: Member) {
        let first = self.sent.max(self.settled()).saturating_add(1);
        let commands = self.batch(first, state.config().batch_bytes);
        let count = u64::try_from(commands.len()).unwrap_or(0);
        let Ok(commands) = BoundedVec::try_from(commands) else { return };
        // Counted from the first that is open: more of them must not put it off.
        self.resend_at.get_or_insert(cx.now().after(state.config().silence));
        if count > 0 {
            self.sent = first.saturating_add(count).saturating_sub(1);
            let body = Body::Forward { boot: state.boots(), first, commands };
            state.envelope().send_as_boot(cx, leader, body);
        }
    }

    /// The commands from number `from` on, as many as go into one message.
    fn batch(&self, from: u64, bytes: usize) -> Vec<C> {
        let skip = usize::try_from(from.saturating_sub(self.first)).unwrap_or(usize::MAX);
        let mut total = 0_usize;
        let fits = |(_, size): &&(C, usize)| {
            let is_first = total == 0;
            total = total.saturating_add(*size);
            is_first || total <= bytes
        };
        let room = FORWARDED_MAX.saturating_sub(skip);
        let batch = self.queue.iter().skip(skip).take(room).take_while(fits);
        batch.map(|(command, _)| command.clone()).collect()
    }
}
