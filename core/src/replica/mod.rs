//! One replica of a role's committed state: the group that replicates it, the ledger that the
//! group's log folds to, and what a leader has decided and not seen committed.
//!
//! In: what the group takes ([`Replica::tell`]), decisions of a leader ([`Replica::propose`]) and
//! of any member ([`Replica::submit`]). Out: one [`Event`] at a time ([`Replica::next`]); what
//! comes after it is not applied yet, so a role always sees the ledger as of the event that it
//! handles.
//!
//! Every replica takes its own snapshots: when enough entries or bytes were committed since the
//! last one, and at once when another member's ledger replaced its own, so that the journal need
//! not keep what came before.
//!
//! A decision of a leader is gone if leadership is lost before its commit; whoever leads then
//! decides anew from the ledger. Without the leader's lease nothing is promised
//! ([`Replica::may_speak`]), although work goes on: so a leader that is cut off falls silent before
//! another speaks.
//!
//! Nothing goes into the log or a snapshot that is newer than the agreed [`Format`].
//!
//! Invariants: ledger-equal, recover-equal, format-agreed. Does not do: elections and replication
//! (`consensus`), deciding anything.

mod event;
mod ledger;

use std::collections::{BTreeSet, VecDeque};

use crate::consensus::{self, ConsensusConfig, Group, Input};
use crate::digest;
use crate::format::Format;
use crate::ids::{Boot, LogIndex, NodeId};
use crate::invariant::{Inv, Violation};
use crate::journal::{LedgerSnapshot, RecoverError, Recovered, Snapshot};
use crate::limits::{CHECKPOINT_BYTES, SETTLE_MAX};
use crate::machine::{Cx, Machine as _, Wake};
use crate::stat::Stat;
use crate::time::Instant;
use crate::wire::{FormatMessage, Formats, Message};

pub use event::Event;
pub use ledger::Ledger;

/// One replica.
#[derive(Debug)]
pub struct Replica<L: Ledger> {
    group: Group<L::Command>,
    ledger: L,
    /// What the group had agreed on by `applied`.
    format: Format,
    /// The newest entry that the ledger holds. The group may have committed more in the same step.
    applied: LogIndex,
    /// What the group told and is not handed on yet.
    events: VecDeque<consensus::Event<L::Command>>,
    /// What a leader has proposed and is not committed.
    in_flight: BTreeSet<L::Intent>,
    checkpoints: Checkpoints,
    /// A member of the group needs the ledger.
    is_ledger_wanted: bool,
    has_started: bool,
    /// Between `Led` and `StoodDown`.
    is_led: bool,
}

/// When a snapshot is due.
#[derive(Clone, Copy, Debug)]
struct Checkpoints {
    /// Entries between two.
    every: u64,
    /// The last entry in the newest.
    last: LogIndex,
    /// What the group had committed by then.
    bytes: usize,
    /// Whatever was committed since.
    is_due: bool,
}

impl<L: Ledger> Replica<L> {
    /// Folds a disk. `every`: entries between two snapshots.
    ///
    /// # Errors
    /// When the records are another role's or do not follow each other.
    pub fn recover(
        node: NodeId,
        config: ConsensusConfig,
        every: u64,
        boot: Boot,
        disk: Recovered,
    ) -> Result<Self, RecoverError> {
        let foreign = |lsn, found| RecoverError::ForeignRecord { lsn, found, role: L::ROLE };
        let mut group = Group::new(node, config, boot);
        let (mut ledger, mut format) = (L::default(), Format::OLDEST);
        if let Some((lsn, Snapshot { head, ledger: held })) = disk.snapshot {
            format = held.format();
            ledger = L::from_snapshot(held).map_err(|found| foreign(lsn, found))?;
            group.replay_snapshot(head);
        }
        for (lsn, record) in &disk.records {
            let record = L::record(record).map_err(|found| foreign(*lsn, found))?;
            if let Some(installed) = group.replay(*lsn, record)? {
                format = installed.format();
                ledger = L::from_snapshot(*installed).map_err(|found| foreign(*lsn, found))?;
            }
        }
        let last = group.committed();
        Ok(Self {
            group,
            ledger,
            format,
            applied: last,
            events: VecDeque::new(),
            in_flight: BTreeSet::new(),
            checkpoints: Checkpoints { every: every.max(1), last, bytes: 0, is_due: false },
            is_ledger_wanted: false,
            has_started: false,
            is_led: false,
        })
    }

    /// Starts the group with the first input of a boot, whatever that is; `true` then.
    pub fn start(&mut self, cx: &mut Cx<'_>) -> bool {
        let is_first = !std::mem::replace(&mut self.has_started, true);
        if is_first {
            self.tell(cx, Input::Start);
        }
        is_first
    }

    /// Gives something to the group.
    pub fn tell(&mut self, cx: &mut Cx<'_>, input: Input<L::Command>) {
        self.events.extend(self.group.handle(cx, input));
    }

    /// A decision of the leader, unless one of its intent is in flight. Whether it went into the
    /// log: a group that hands leadership over takes nothing.
    pub fn propose(&mut self, cx: &mut Cx<'_>, command: L::Command) -> bool {
        let intent = L::intent(&command);
        if intent.is_some_and(|intent| self.in_flight.contains(&intent)) || !self.allows(&command) {
            return false;
        }
        let place = self.group.next_index();
        self.tell(cx, Input::Propose(command));
        let went_in = self.group.next_index() > place;
        if went_in {
            self.in_flight.extend(intent);
        }
        went_in
    }

    /// A decision of any member; its number. `None` if there is no room for more, or the
    /// agreed format does not have it.
    pub fn submit(&mut self, cx: &mut Cx<'_>, command: L::Command) -> Option<u64> {
        if !self.group.has_room() || !self.allows(&command) {
            cx.count(Stat::CapRefused);
            return None;
        }
        let seq = self.group.next_seq();
        self.tell(cx, Input::Submit(command));
        Some(seq)
    }

    /// Whether every member can read a command.
    pub fn allows(&self, command: &L::Command) -> bool {
        L::format(command) <= self.format
    }

    /// A gate asks which formats this node has, or says on which its group is to agree.
    pub fn on_formats(&mut self, cx: &mut Cx<'_>, from: NodeId, msg: FormatMessage) {
        match msg {
            FormatMessage::Ask { poll } => {
                cx.out.send_volatile(from, FormatMessage::Tell { poll, formats: self.formats() });
            }
            FormatMessage::Raise(format) => self.raise(cx, format),
            FormatMessage::Tell { .. } => cx.count(Stat::MessageForeign),
        }
    }

    /// Proposes a format, if this node leads and that is news. Whether all can read it is known by
    /// now.
    pub fn raise(&mut self, cx: &mut Cx<'_>, format: Format) {
        if self.leads() && format.is_known() && format > self.format {
            self.tell(cx, Input::Raise(format));
        }
    }

    /// Sends a message that promises what is committed.
    pub fn send(&self, cx: &mut Cx<'_>, to: NodeId, msg: impl Into<Message>) {
        cx.out.send_resting_on(self.group.committed_lsn(), to, msg);
    }

    /// Applies what the group told next, and hands it on.
    pub fn next(&mut self, cx: &mut Cx<'_>) -> Option<Event<L>> {
        loop {
            return Some(match self.events.pop_front()? {
                // It may have stood down since.
                consensus::Event::Led { term } if self.group.term() != term => continue,
                consensus::Event::Led { .. } if !self.group.leads() => continue,
                consensus::Event::Led { .. } => {
                    self.is_led = true;
                    if self.has_peers() {
                        tracing::info!(term = %self.group.term(), "this {} leads", L::ROLE);
                    }
                    Event::Led
                }
                consensus::Event::StoodDown => {
                    self.is_led = false;
                    self.in_flight.clear();
                    Event::StoodDown
                }
                consensus::Event::Followed { leader } => Event::Followed { leader },
                consensus::Event::Readable { ticket } => Event::Readable { ticket },
                consensus::Event::Committed { index, command, seq } => {
                    self.applied = index;
                    let outcome = self.ledger.apply(index, &command);
                    if let Some(intent) = L::intent(&command) {
                        self.in_flight.remove(&intent);
                    }
                    Event::Applied { index, command, outcome, seq }
                }
                consensus::Event::Agreed { index, format } => {
                    self.applied = index;
                    if format <= self.format {
                        continue;
                    }
                    // An older build finds the snapshot first, and says why it cannot start.
                    (self.format, self.checkpoints.is_due) = (format, true);
                    if self.is_led {
                        tracing::info!(%format, "the {}s have agreed on a newer format", L::ROLE);
                    }
                    Event::Agreed
                }
                consensus::Event::Installed { index, ledger } => {
                    self.install(cx, index, *ledger)?
                }
                consensus::Event::LedgerWanted => {
                    self.is_ledger_wanted = true;
                    continue;
                }
            });
        }
    }

    fn install(
        &mut self,
        cx: &mut Cx<'_>,
        index: LogIndex,
        held: LedgerSnapshot,
    ) -> Option<Event<L>> {
        let format = held.format();
        match L::from_snapshot(held) {
            Ok(ledger) => {
                let before = Box::new(std::mem::replace(&mut self.ledger, ledger));
                (self.applied, self.format, self.checkpoints.is_due) = (index, format, true);
                Some(Event::Installed { before })
            }
            Err(found) => {
                let detail = format!("{index}: a ledger of a {found}");
                cx.out.halt(Violation::new(Inv::RecoverEqual, detail));
                None
            }
        }
    }

    /// Every event was handed on: writes a snapshot if one is due, and gives the group the ledger
    /// if a member needs it.
    pub fn on_settled(&mut self, cx: &mut Cx<'_>) {
        let committed = self.group.committed();
        self.applied = committed;
        let since = committed.get().saturating_sub(self.checkpoints.last.get());
        let bytes = self.group.committed_bytes();
        let is_long = since >= self.checkpoints.every
            || bytes.saturating_sub(self.checkpoints.bytes) >= CHECKPOINT_BYTES;
        if std::mem::take(&mut self.checkpoints.is_due) || is_long {
            (self.checkpoints.last, self.checkpoints.bytes) = (committed, bytes);
            cx.count(Stat::Checkpointed);
            let ledger = self.snapshot();
            let (upto, head) = self.group.snapshot();
            cx.out.checkpoint(upto, Snapshot { head, ledger });
        }
        if std::mem::take(&mut self.is_ledger_wanted) {
            let ledger = Box::new(self.snapshot());
            self.tell(cx, Input::Ledger(ledger));
        }
    }

    fn snapshot(&self) -> LedgerSnapshot {
        self.ledger.clone().into_snapshot().of_format(self.format)
    }

    /// Whether every event was handed on.
    pub fn is_settled(&self) -> bool {
        self.events.is_empty()
    }

    /// Ends the node if it has more to tell than a step can lead to.
    pub fn check_settled(&self, cx: &mut Cx<'_>) {
        let left = self.events.len();
        crate::ensure!(cx, left == 0, Inv::NodeSettles, "{left} events left");
    }

    /// How many events may be handled in one step.
    pub fn events_max(&self) -> usize {
        self.events.len().saturating_add(SETTLE_MAX)
    }

    /// The group, read-only.
    pub fn group(&self) -> &Group<L::Command> {
        &self.group
    }

    /// What is committed and applied.
    pub fn ledger(&self) -> &L {
        &self.ledger
    }

    /// What the group has agreed on, and what this build could.
    pub fn formats(&self) -> Formats {
        Formats { agreed: self.format, newest: Format::NEWEST }
    }

    /// The newest entry that the ledger holds.
    pub fn applied(&self) -> LogIndex {
        self.applied
    }

    /// The last applied entry and a digest of the ledger at it.
    pub fn digest(&self) -> (LogIndex, u64) {
        (self.applied, digest::of(&(&self.ledger, self.format)))
    }

    /// Whether this node was told that it leads, and not yet that it does no more.
    pub fn is_led(&self) -> bool {
        self.is_led
    }

    /// Whether this node leads, and an entry of its term is committed and applied.
    pub fn leads(&self) -> bool {
        self.is_led && self.group.leads()
    }

    /// Whether this node leads and nobody else can at this instant: it may promise and answer.
    pub fn may_speak(&self, now: Instant) -> bool {
        self.leads() && self.group.leads_at(now)
    }

    /// Whether another disk votes in the group.
    pub fn has_peers(&self) -> bool {
        let me = self.group.me();
        self.group.membership().voters.iter().any(|voter| voter.disk != me.disk)
    }

    /// Intents of decisions that are not committed.
    pub fn in_flight(&self) -> &BTreeSet<L::Intent> {
        &self.in_flight
    }

    /// When the group wants to be woken.
    pub fn next_wake(&self) -> Option<Wake> {
        self.group.next_wake()
    }

    /// The invariants that the last step touched.
    ///
    /// # Errors
    /// The first broken one.
    pub fn check(&self) -> Result<(), Violation> {
        self.group.check()
    }
}
