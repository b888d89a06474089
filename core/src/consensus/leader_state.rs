//! What a leader holds for its term and forgets with it.
//!
//! The machines of a leader meet here: each of them is asked what is due, and what becomes an entry
//! is appended in one place. Members change one at a time: not before an entry of the leader's own
//! term is committed, nor while a change is not committed. Does not do: end its own term
//! (`election`).

use std::collections::BTreeMap;

use super::command::Command;
use super::configuration::Configuration;
use super::replication::Replication;
use super::snapshots::Snapshots;
use super::state::State;
use super::transfer::Transfer;
use super::{Entry, Member, Origin, Payload};
use crate::bounded::BoundedVec;
use crate::ids::DiskId;
use crate::limits::{FORWARDED_MAX, UNCOMMITTED_MAX};
use crate::machine::Cx;
use crate::stat::Stat;
use crate::time::Instant;

/// A leader's term.
#[derive(Clone, Debug)]
pub(super) struct LeaderState {
    /// Whether an entry of the term is committed.
    is_open: bool,
    pub(super) replication: Replication,
    pub(super) snapshots: Snapshots,
    configuration: Configuration,
    /// Leadership is being handed over.
    transfer: Option<Transfer>,
    /// The last submission of every disk in the log, committed or not.
    origins: BTreeMap<DiskId, (u64, u64)>,
}

impl LeaderState {
    /// A term that begins with an entry of its own.
    pub(super) fn new<C: Command>(cx: &mut Cx<'_>, state: &mut State<C>) -> Self {
        propose(cx, state, None, Payload::Opened);
        let uncommitted = state.log().after(state.committed());
        let uncommitted = uncommitted.filter_map(|slot| slot.entry.origin);
        let committed = state.origins().iter().map(|(disk, last)| (*disk, *last));
        Self {
            is_open: false,
            replication: Replication::new(cx.now(), state),
            snapshots: Snapshots::default(),
            configuration: Configuration::default(),
            transfer: None,
            origins: committed.chain(uncommitted.map(|o| (o.disk, (o.boot, o.seq)))).collect(),
        }
    }

    /// Whether an entry of the term is committed and leadership is not being handed over.
    pub(super) fn leads(&self) -> bool {
        self.is_open && self.transfer.is_none()
    }

    /// Whether nobody else can lead at this instant.
    pub(super) fn leads_at<C: Command>(&self, now: Instant, state: &State<C>) -> bool {
        let has_lease = |sent: Instant| now < sent.after(self.replication.lease(state.config()));
        let has_quorum = || self.replication.answered(now, state).is_some_and(has_lease);
        self.leads() && (state.is_alone() || has_quorum())
    }

    /// The first entry of the term is committed. Whether this node leads from here on.
    pub(super) fn on_opened(&mut self) -> bool {
        self.is_open = true;
        self.leads()
    }

    /// Appends an entry of the leader.
    pub(super) fn propose<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &mut State<C>,
        origin: Option<Origin>,
        payload: Payload<C>,
    ) {
        let is_change = matches!(payload, Payload::Membership(_));
        propose(cx, state, origin, payload);
        if let Some(Origin { disk, boot, seq }) = origin {
            self.origins.insert(disk, (boot, seq));
        }
        if is_change {
            self.replication.on_members(state);
            self.configuration.on_members(state.members());
        }
    }

    /// A member's submissions, numbered from that of `first` on.
    pub(super) fn on_forward<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &mut State<C>,
        first: Origin,
        commands: BoundedVec<C, FORWARDED_MAX>,
    ) {
        if !self.takes_submissions(state) {
            return cx.count(Stat::MessageStale);
        }
        let mut origin = first;
        for command in commands {
            let is_taken = self.submit(cx, state, origin, command);
            cx.count(if is_taken { Stat::Forwarded } else { Stat::ForwardRepeated });
            origin.seq = origin.seq.saturating_add(1);
        }
    }

    /// Takes a submission if it is the next of its disk and there is room. Whether it did.
    pub(super) fn submit<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &mut State<C>,
        origin: Origin,
        command: C,
    ) -> bool {
        let is_next = origin.follows(self.origins.get(&origin.disk));
        let is_taken = is_next && self.takes_submissions(state);
        if is_taken {
            self.propose(cx, state, Some(origin), Payload::Command(command));
        }
        is_taken
    }

    /// Whether there is room for submissions.
    pub(super) fn takes_submissions<C: Command>(&self, state: &State<C>) -> bool {
        let uncommitted = state.log().last().index.get().saturating_sub(state.committed().get());
        uncommitted < UNCOMMITTED_MAX && self.transfer.is_none()
    }

    /// The number of the submission that the log lacks of this boot of a disk.
    pub(super) fn next_seq(&self, disk: DiskId, boot: u64) -> u64 {
        let last = self.origins.get(&disk).filter(|(last, _)| *last == boot);
        last.map_or(1, |(_, seq)| seq.saturating_add(1))
    }

    /// A disk wants in.
    pub(super) fn on_join<C: Command>(
        &mut self,
        cx: &mut Cx<'_>,
        state: &mut State<C>,
        from: Member,
        replaces: Option<DiskId>,
    ) {
        if !self.may_reconfigure(state) {
            return cx.count(Stat::MessageStale);
        }
        let changed = self.configuration.on_join(cx, state, from, replaces);
        if let Some(members) = changed {
            self.propose(cx, state, None, Payload::Membership(members));
        }
    }

    /// The next step for the disks that want in, if there is one and nothing is under way.
    pub(super) fn reconfigure<C: Command>(&mut self, cx: &mut Cx<'_>, state: &mut State<C>) {
        if self.may_reconfigure(state)
            && let Some(members) = self.configuration.next(cx, state, &self.replication)
        {
            self.propose(cx, state, None, Payload::Membership(members));
        }
    }

    /// Begins to hand over, if there is somebody to take over. Whether it did.
    pub(super) fn on_transfer<C: Command>(&mut self, cx: &mut Cx<'_>, state: &State<C>) -> bool {
        if !self.leads() {
            return false;
        }
        self.transfer = Transfer::new(cx.now(), state, &self.replication);
        self.transfer.is_some()
    }

    /// Whether nobody took over in time.
    pub(super) fn has_transfer_failed(&self, now: Instant) -> bool {
        self.transfer.is_some_and(|transfer| transfer.has_failed(now))
    }

    /// A heartbeat is due.
    pub(super) fn beat<C: Command>(&mut self, cx: &mut Cx<'_>, state: &State<C>) {
        self.replication.beat(cx, state);
        self.transfer.iter_mut().for_each(Transfer::on_beat);
    }

    /// Sends everything that may be sent. Whether the role must give its ledger for a snapshot.
    pub(super) fn replicate<C: Command>(&mut self, cx: &mut Cx<'_>, state: &State<C>) -> bool {
        self.replication.replicate(cx, state);
        let is_ledger_wanted = self.snapshots.feed(cx, state, &mut self.replication);
        if let Some(transfer) = &mut self.transfer {
            transfer.tell(cx, state, &self.replication);
        }
        is_ledger_wanted
    }

    fn may_reconfigure<C: Command>(&self, state: &State<C>) -> bool {
        self.leads() && state.log().membership_index() <= state.committed()
    }
}

fn propose<C: Command>(
    cx: &mut Cx<'_>,
    state: &mut State<C>,
    origin: Option<Origin>,
    payload: Payload<C>,
) {
    cx.count(Stat::Proposed);
    let (term, index) = (state.term(), state.log().last().index.next());
    state.append(cx, Entry { term, index, origin, payload });
}
