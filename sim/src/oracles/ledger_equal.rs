//! ledger-equal: members that have applied the same entry hold equal ledgers, and those are the
//! fold of the chosen entries, each submission applied once.
//!
//! Watches chosen entries and applications. Holds the fold of every group's log, made with the
//! ledger's own `apply`: it says nothing about whether `apply` is right, only that every member
//! applied the same. Speaks at some applications, and of every member at the end.

use std::collections::{BTreeMap, BTreeSet};

use hyperscale_core::consensus::{Entry, Origin, Payload};
use hyperscale_core::digest;
use hyperscale_core::format::Format;
use hyperscale_core::gate::GateLedger;
use hyperscale_core::ids::LogIndex;
use hyperscale_core::invariant::Inv;
use hyperscale_core::journal::Record;
use hyperscale_core::manager::ManagerLedger;

use super::{Judgement, Oracle, View, broken};
use crate::ids::HostIx;
use crate::layout::Group;
use crate::true_log::Chosen;

/// A comparison of whole ledgers is made at one in so many applications of a member.
const RARELY: u64 = 29;

#[derive(Debug, Default)]
pub(super) struct LedgerEqual {
    folds: BTreeMap<Group, Fold>,
    applied: u64,
}

/// The fold of one group's log.
#[derive(Clone, Debug)]
struct Fold {
    ledger: Ledger,
    /// The newest that an entry names.
    format: Format,
    /// The same with repeated submissions applied again, once there is one.
    repeated: Option<Ledger>,
    seen: BTreeSet<Origin>,
    index: LogIndex,
    /// Digests at entries where some were compared.
    digests: BTreeMap<LogIndex, u64>,
}

#[derive(Clone, Debug)]
enum Ledger {
    Gates(Box<GateLedger>),
    Managers(Box<ManagerLedger>),
}

impl Oracle for LedgerEqual {
    const INV: Inv = Inv::LedgerEqual;

    fn on_committed(&mut self, _: &View<'_>, group: Group, chosen: &Chosen) -> Judgement {
        let fold = self.folds.entry(group).or_insert_with(|| Fold::new(group));
        fold.take(chosen.index, &chosen.record);
        Ok(())
    }

    fn on_applied(&mut self, view: &View<'_>, host: HostIx, _: LogIndex) -> Judgement {
        self.applied += 1;
        if self.applied.is_multiple_of(RARELY) { self.compare(view, host) } else { Ok(()) }
    }

    fn on_over(&mut self, view: &View<'_>) -> Judgement {
        view.case.layout.hosts().try_for_each(|host| self.compare(view, host))
    }
}

impl LedgerEqual {
    fn compare(&mut self, view: &View<'_>, host: HostIx) -> Judgement {
        let group = view.case.layout.group_of(host);
        let Some(fold) = group.and_then(|group| self.folds.get_mut(&group)) else { return Ok(()) };
        let Some(node) = view.node(host) else { return Ok(()) };
        let (index, digest) = node.ledger_digest();
        if index == fold.index {
            fold.digests.entry(index).or_insert_with(|| fold.ledger.digest(fold.format));
        }
        // Nothing is known of a ledger that is behind, unless another was compared there.
        let known = *fold.digests.entry(index).or_insert(digest);
        view.judge(1);
        if known == digest {
            return Ok(());
        }
        let repeated = fold.repeated.as_ref().filter(|_| index == fold.index);
        let repeated = repeated.map(|ledger| ledger.digest(fold.format));
        let what = format!("{group:?}: the ledger of {host} at {index:?} is not that of the log");
        match repeated == Some(digest) {
            true => broken(Inv::ForwardOnce, format!("{what}, with a submission applied twice")),
            false => broken(Inv::LedgerEqual, what),
        }
    }
}

impl Fold {
    fn new(group: Group) -> Self {
        Self {
            ledger: Ledger::of(group),
            format: Format::OLDEST,
            repeated: None,
            seen: BTreeSet::new(),
            index: LogIndex::new(0),
            digests: BTreeMap::new(),
        }
    }

    /// Applies a chosen entry.
    fn take(&mut self, index: LogIndex, record: &Record) {
        self.index = index;
        if let Record::Gate(Entry { payload: Payload::Format(format), .. })
        | Record::Manager(Entry { payload: Payload::Format(format), .. }) = record
        {
            self.format = self.format.max(*format);
        }
        let is_new = origin_of(record).is_none_or(|origin| self.seen.insert(origin));
        if !is_new {
            self.repeated.get_or_insert_with(|| self.ledger.clone());
        }
        if let Some(repeated) = &mut self.repeated {
            repeated.apply(record);
        }
        if is_new {
            self.ledger.apply(record);
        }
    }
}

impl Ledger {
    fn of(group: Group) -> Self {
        match group.datacenter() {
            None => Self::Gates(Box::default()),
            Some(_) => Self::Managers(Box::default()),
        }
    }

    fn apply(&mut self, record: &Record) {
        match (self, record) {
            (Self::Gates(ledger), Record::Gate(entry)) => {
                if let Some(command) = entry.command() {
                    let _ = ledger.apply(entry.index, command);
                }
            }
            (Self::Managers(ledger), Record::Manager(entry)) => {
                if let Some(command) = entry.command() {
                    let _ = ledger.apply(entry.index, command);
                }
            }
            _ => {}
        }
    }

    fn digest(&self, format: Format) -> u64 {
        match self {
            Self::Gates(ledger) => digest::of(&(ledger, format)),
            Self::Managers(ledger) => digest::of(&(ledger, format)),
        }
    }
}

pub(super) fn origin_of(record: &Record) -> Option<Origin> {
    fn of<C>(entry: &Entry<C>) -> Option<Origin> {
        entry.origin
    }
    match record {
        Record::Gate(entry) => of(entry),
        Record::Manager(entry) => of(entry),
        _ => None,
    }
}
