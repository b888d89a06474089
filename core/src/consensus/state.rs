//! The persistent state: term and vote, the log and how far it is committed, boots, members.
//!
//! A change that must outlive a crash appends its record here, and recovery folds the same records.
//! What is committed beyond the snapshot is not journalled and is learned again.
//!
//! A snapshot holds the group at the last committed entry, and stands for every record up to that
//! entry's: later records hold every later entry, because the records of live entries rise with the
//! index. Term, vote and boots are the present ones; folding their later records again changes
//! nothing. Does not do: decide what may change.

use super::command::Command;
use super::envelope::Envelope;
use super::hard_state::HardState;
use super::image::{Assembly, Piece};
use super::log::Log;
use super::{
    Chunk, ConsensusConfig, Entry, GroupRecord, Member, Membership, Origin, Payload, Position,
    SnapshotMetadata,
};
use crate::bounded::BoundedMap;
use crate::ids::{DiskId, GroupId, LogIndex, Lsn, Term};
use crate::invariant::{Inv, Violation};
use crate::journal::{LedgerSnapshot, Record, RecoverError, Snapshot};
use crate::limits::ORIGINS_MAX;
use crate::machine::Cx;
use crate::rng::Stream;
use crate::stat::Stat;
use crate::wire::codec;

/// What the disk of a member holds of its group.
#[derive(Clone, Debug)]
pub(super) struct State<C> {
    /// What the member was booted with; only `peers` and `retired` change.
    pub(super) config: ConsensusConfig,
    me: Member,
    /// The group; 0 before it is known.
    group: GroupId,
    /// Whether this disk still asks to be let in, and the voter whose place it takes.
    joining: Option<Option<DiskId>>,
    boots: u64,
    /// The record of the last boot.
    booted: Lsn,
    pub(super) hard_state: HardState,
    log: Log<C>,
    committed: LogIndex,
    committed_lsn: Lsn,
    /// The last committed submission of every disk: its boot and number.
    origins: BoundedMap<DiskId, (u64, u64), ORIGINS_MAX>,
    /// The pieces of a snapshot that a leader sends.
    assembly: Option<Assembly>,
}

impl<C: Command> State<C> {
    /// An empty disk.
    pub(super) fn new(me: Member, config: ConsensusConfig) -> Self {
        Self {
            config,
            me,
            group: GroupId::default(),
            joining: None,
            boots: 0,
            booted: Lsn::new(0),
            hard_state: HardState::default(),
            log: Log::new(),
            committed: LogIndex::new(0),
            committed_lsn: Lsn::new(0),
            origins: BoundedMap::new(),
            assembly: None,
        }
    }

    pub(super) fn config(&self) -> &ConsensusConfig {
        &self.config
    }

    pub(super) fn me(&self) -> Member {
        self.me
    }

    pub(super) fn group(&self) -> GroupId {
        self.group
    }

    pub(super) fn joining(&self) -> Option<Option<DiskId>> {
        self.joining
    }

    pub(super) fn boots(&self) -> u64 {
        self.boots
    }

    pub(super) fn term(&self) -> Term {
        self.hard_state.term
    }

    pub(super) fn vote(&self) -> Option<DiskId> {
        self.hard_state.vote
    }

    pub(super) fn log(&self) -> &Log<C> {
        &self.log
    }

    pub(super) fn committed(&self) -> LogIndex {
        self.committed
    }

    pub(super) fn committed_lsn(&self) -> Lsn {
        self.committed_lsn
    }

    pub(super) fn origins(&self) -> &BoundedMap<DiskId, (u64, u64), ORIGINS_MAX> {
        &self.origins
    }

    /// The members by the newest entry that names them.
    pub(super) fn members(&self) -> &Membership {
        self.log.membership()
    }

    pub(super) fn is_voter(&self) -> bool {
        self.members().is_voter(self.me.disk)
    }

    /// Whether this node is the group's only voter.
    pub(super) fn is_alone(&self) -> bool {
        matches!(&*self.members().voters, [one] if *one == self.me)
    }

    pub(super) fn envelope(&self) -> Envelope {
        Envelope {
            group: self.group,
            from: self.me,
            term: self.hard_state.term,
            silence: self.config.silence,
            hard_state: self.hard_state.lsn,
            booted: self.booted,
        }
    }

    /// Belongs to a group from here on, if it was in none.
    pub(super) fn join(&mut self, cx: &mut Cx<'_>, group: GroupId) {
        if self.group == GroupId::default() {
            cx.out.append(Record::Joined { group });
            self.group = group;
        }
    }

    /// Begins a boot, unless this disk is in no group and not to join one either. Without peers it
    /// forms one of its own.
    pub(super) fn boot(&mut self, cx: &mut Cx<'_>) -> bool {
        if self.group == GroupId::default() && self.joining.is_none() {
            if !self.config.peers.is_empty() {
                return false;
            }
            let group = GroupId::new(cx.rng(Stream::Ids).next_u64().max(1));
            let membership = Membership::of_one(self.me);
            cx.out.append(Record::Formed { group, membership: membership.clone() });
            self.form(group, membership);
        }
        self.booted = cx.out.append(Record::Booted);
        self.boots = self.boots.saturating_add(1);
        self.hard_state.keep_silence(cx, self.config.silence.max(self.hard_state.silence()));
        true
    }

    /// Votes, or enters into a higher term.
    pub(super) fn bind(&mut self, cx: &mut Cx<'_>, term: Term, vote: Option<DiskId>) {
        let lsn = cx.out.append(Record::HardState { term, vote });
        self.hard_state = HardState { term, vote, lsn, ..self.hard_state };
    }

    /// Appends an entry; one at or below the last replaces it and all after it. Gives how many.
    pub(super) fn append(&mut self, cx: &mut Cx<'_>, entry: Entry<C>) -> usize {
        let lsn = cx.out.append(C::record(entry.clone()));
        self.log.push(lsn, entry)
    }

    /// The journal is durable up to there.
    pub(super) fn on_durable(&mut self, lsn: Lsn) {
        self.log.on_durable(lsn);
    }

    /// Commits the next entry that says something new, if it is at or below `index`.
    /// `needed`: a member that is being fed lacks the entries above that one.
    pub(super) fn commit_next(
        &mut self,
        cx: &mut Cx<'_>,
        index: LogIndex,
        needed: Option<LogIndex>,
    ) -> Option<Entry<C>> {
        while self.committed < index {
            let slot = self.log.slot(self.committed.next())?;
            let (lsn, entry) = (slot.lsn, slot.entry.clone());
            cx.count(Stat::Committed);
            (self.committed, self.committed_lsn) = (entry.index, lsn);
            self.log.on_committed(entry.index, self.config.retained_entries, needed);
            let members = self.log.committed_membership();
            if entry.origin.is_some_and(|origin| !note(&mut self.origins, origin, members)) {
                // The leader let no number into the log twice; should it have, it counts once.
                cx.count(Stat::OriginRepeated);
                continue;
            }
            let is_member = |disk: DiskId| members.members().any(|member| member.disk == disk);
            let is_settled = |replaces: Option<DiskId>| !replaces.is_some_and(is_member);
            let is_change = matches!(entry.payload, Payload::Membership(_));
            if is_change && members.is_voter(self.me.disk) && self.joining.is_some_and(is_settled) {
                self.joining = None;
            }
            return Some(entry);
        }
        None
    }

    /// Takes the next piece of a leader's snapshot. The last puts the snapshot in the place of log,
    /// members and submissions. Nothing if no snapshot can come of it.
    pub(super) fn take_piece(&mut self, cx: &mut Cx<'_>, chunk: Chunk) -> Option<Piece> {
        if !chunk.is_sane() {
            return None;
        }
        let wanted = Assembly::wanted(self.assembly.as_ref(), &chunk);
        if chunk.offset != wanted {
            return Some(Piece { lsn: Lsn::new(0), wanted, ledger: None });
        }
        let whole = Assembly::take(&mut self.assembly, &chunk);
        let snapshot = match whole.map(|bytes| codec::decode::<Snapshot>(&bytes)) {
            None => None,
            Some(Ok(snapshot)) if chunk.at == snapshot.head.last() => Some(snapshot),
            // The assembly is gone: the leader begins again.
            Some(_) => return None,
        };
        let wanted = chunk.end();
        let lsn = cx.out.append(Record::Chunk(chunk));
        let ledger = snapshot.map(|Snapshot { head, ledger }| {
            self.begin_after(lsn, head);
            Box::new(ledger)
        });
        Some(Piece { lsn, wanted, ledger })
    }

    /// Continues from a snapshot.
    pub(super) fn replay_snapshot(&mut self, head: SnapshotMetadata) {
        (self.group, self.joining) = (head.group, head.joining);
        (self.boots, self.booted) = (head.boots, head.booted);
        self.hard_state.replay(Lsn::new(0), head.term, head.vote);
        self.hard_state.silence = head.silence;
        self.begin_after(Lsn::new(0), head);
    }

    /// Folds a record. Gives the ledger if the record completes a snapshot from the leader.
    pub(super) fn replay(
        &mut self,
        lsn: Lsn,
        record: GroupRecord<'_, C>,
    ) -> Result<Option<Box<LedgerSnapshot>>, RecoverError> {
        let mut installed = None;
        match record {
            GroupRecord::Formed { group, membership } => self.form(group, membership.clone()),
            GroupRecord::Joining { replaces } => self.joining = Some(replaces),
            GroupRecord::Joined { group } => self.group = group,
            GroupRecord::Booted if lsn > self.booted => {
                (self.boots, self.booted) = (self.boots.saturating_add(1), lsn);
            }
            GroupRecord::Booted => {}
            GroupRecord::Silence(silence) => self.hard_state.silence = Some(silence),
            GroupRecord::HardState { term, vote } => self.hard_state.replay(lsn, term, vote),
            GroupRecord::Entry(entry) => {
                let is_above = entry.index > self.committed;
                let last = if is_above { self.log.last().index } else { self.committed };
                if !is_above || entry.index > last.next() {
                    return Err(RecoverError::LogGap { lsn, last, found: entry.index });
                }
                self.log.push(lsn, entry.clone());
            }
            GroupRecord::Chunk(chunk) => {
                if let Some(bytes) = Assembly::take(&mut self.assembly, chunk) {
                    let snapshot = codec::decode(&bytes);
                    let Snapshot { head, ledger } =
                        snapshot.map_err(|error| RecoverError::Chunk { lsn, error })?;
                    self.begin_after(lsn, head);
                    installed = Some(Box::new(ledger));
                }
            }
        }
        self.log.on_durable(lsn);
        Ok(installed)
    }

    /// The group for a snapshot of the ledger as of `committed`, and the journal record up to which
    /// the snapshot stands for everything.
    pub(super) fn snapshot(&mut self) -> (Lsn, SnapshotMetadata) {
        // Pieces of a leader's snapshot at or below that record would be missing when the rest is
        // folded: it is begun again.
        self.assembly = None;
        (self.committed_lsn, self.metadata())
    }

    /// The group at the last committed entry, with the present term, vote and boots.
    pub(super) fn metadata(&self) -> SnapshotMetadata {
        SnapshotMetadata {
            group: self.group,
            term: self.hard_state.term,
            vote: self.hard_state.vote,
            silence: self.hard_state.silence,
            boots: self.boots,
            booted: self.booted,
            joining: self.joining,
            index: self.committed,
            index_term: self.log.term_at(self.committed).unwrap_or_default(),
            chain: self.log.chain(self.committed).unwrap_or_default(),
            membership: self.log.committed_membership().clone(),
            origins: self.origins.clone(),
        }
    }

    pub(super) fn check(&self) -> Result<(), Violation> {
        let (base, last) = (self.log.base().index, self.log.last().index);
        let committed = self.committed;
        if base > committed || committed > last {
            let detail = format!("{base:?} in the base, {committed:?} committed, last {last:?}");
            return Err(Violation::new(Inv::PersistFirst, detail));
        }
        let above = self.log.slot(committed.next());
        if above.is_some_and(|slot| slot.lsn <= self.committed_lsn) {
            let detail = format!("{:?} follows {:?}", above.map(|slot| slot.lsn), committed);
            return Err(Violation::new(Inv::RecoverEqual, detail));
        }
        Ok(())
    }

    fn form(&mut self, group: GroupId, membership: Membership) {
        self.group = group;
        self.log.reset(Position::default(), 0, Lsn::new(0), membership);
    }

    /// The log goes on after the entry at which `head` was taken.
    fn begin_after(&mut self, lsn: Lsn, head: SnapshotMetadata) {
        let base = Position { term: head.index_term, index: head.index };
        self.log.reset(base, head.chain, lsn, head.membership);
        (self.committed, self.committed_lsn, self.origins) = (head.index, lsn, head.origins);
    }
}

/// Notes a submission as the last committed one of its disk. Whether it is the next.
fn note(
    origins: &mut BoundedMap<DiskId, (u64, u64), ORIGINS_MAX>,
    origin: Origin,
    members: &Membership,
) -> bool {
    if !origin.follows(origins.get(&origin.disk)) {
        return false;
    }
    if origins.is_full() && !origins.contains_key(&origin.disk) {
        let is_member = |disk| members.members().any(|member| member.disk == disk);
        let gone = origins.keys().find(|disk| !is_member(**disk)).copied();
        if let Some(gone) = gone {
            origins.remove(&gone);
        }
    }
    let _ = origins.insert(origin.disk, (origin.boot, origin.seq));
    true
}
