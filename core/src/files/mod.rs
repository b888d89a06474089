//! Stored files of a node: which it has, and getting those that it needs and lacks.
//!
//! What is too large for a ledger travels beside it: ledgers and plans name a file by its hash and
//! length, and whoever needs it gets it from a node that has it. Gates have files from clients and
//! from each other, managers from gates, workers from managers.
//!
//! | | held | on its way | neither |
//! |---|---|---|---|
//! | wanted | is kept | goes on | is asked for |
//! | asked for by another node | is sent | "I lack it" | "I lack it" |
//! | the next piece | - | is written; asks for more | - |
//! | silence, "I lack it" | - | the next source is asked | - |
//! | not wanted for a while | goes when there is no room | is given up | - |
//! | the disk has it | - | held | held |
//! | the disk lost it | neither | begins anew; who sent it looks at its own | - |
//!
//! Being wanted is said again and again, so that nothing has to be taken back. Bounds: `FILES_MAX`
//! files and fetches; `FilesConfig::bytes_max`, above which only what is wanted stays.
//!
//! Does not do: reading, writing and hashing (`FileOrder`), and deciding who has to have what.

mod fetch;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::Duration;

use crate::config::FilesConfig;
use crate::effect::FileOrder;
use crate::ids::{FileHash, NodeId};
use crate::input::FileNews;
use crate::invariant::{Inv, Violation};
use crate::limits::FILES_MAX;
use crate::machine::{Cx, Events, Wake};
use crate::plan::StoredFile;
use crate::stat::Stat;
use crate::time::Instant;
use crate::timers::Timers;
use crate::wire::FileMessage;

use fetch::Fetch;

/// What is wanted is said again within this, else it is not fetched any more.
const WANTED_FOR: Duration = Duration::from_secs(10);

/// What the parent of [`Files`] may have to know.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Event {
    /// A file is here that was not.
    Stored(StoredFile),
    /// A file is here no more.
    Lost(FileHash),
}

/// The stored files of a node.
#[derive(Clone, Debug)]
pub struct Files {
    config: FilesConfig,
    held: BTreeMap<FileHash, Held>,
    fetches: BTreeMap<FileHash, Fetch>,
    timers: Timers<FileHash>,
}

#[derive(Clone, Copy, Debug)]
struct Held {
    bytes: u64,
    used: Instant,
}

impl Files {
    /// Nothing is known yet: the disk tells what it has.
    pub fn new(config: FilesConfig) -> Self {
        let (held, fetches) = (BTreeMap::new(), BTreeMap::new());
        Self { config, held, fetches, timers: Timers::new() }
    }

    /// Whether a file is here, whole.
    pub fn has(&self, file: FileHash) -> bool {
        self.held.contains_key(&file)
    }

    /// Whether a file is asked for and, as far as can be known, nobody has it.
    pub fn is_nowhere(&self, file: FileHash, now: Instant) -> bool {
        self.fetches.get(&file).is_some_and(|fetch| fetch.is_in_vain(now))
    }

    /// Somebody here needs a file, which these nodes may have.
    pub fn on_wanted(&mut self, cx: &mut Cx<'_>, file: StoredFile, sources: &[NodeId]) {
        let now = cx.now();
        if let Some(held) = self.held.get_mut(&file.hash) {
            held.used = now;
            return;
        }
        let is_new = !self.fetches.contains_key(&file.hash);
        if is_new && self.fetches.len() >= FILES_MAX {
            return cx.count(Stat::CapRefused);
        }
        let fetch = self.fetches.entry(file.hash).or_insert_with(|| Fetch::new(file, now));
        fetch.add(sources);
        fetch.wanted_until = now.after(WANTED_FOR);
        if is_new {
            fetch.ask(cx, &self.config);
            self.timers.set(file.hash, fetch.until);
        }
    }

    /// Another node says something. What gates say to gates only is nothing to it.
    pub fn on_message(&mut self, cx: &mut Cx<'_>, from: NodeId, msg: FileMessage) {
        match msg {
            FileMessage::Ask { file, from: first, upto } => match self.held.get_mut(&file) {
                Some(held) => {
                    held.used = cx.now();
                    let upto = upto.min(held.bytes).min(first.saturating_add(self.config.window));
                    cx.out.file(FileOrder::Send { to: from, file, from: first, upto });
                }
                None => cx.out.send_volatile(from, FileMessage::Lack(file)),
            },
            FileMessage::Piece { file, offset, bytes } => {
                let piece = (offset, bytes.into_vec());
                if let Some(fetch) = self.fetches.get_mut(&file)
                    && fetch.on_piece(cx, &self.config, from, piece)
                {
                    self.timers.set(file, fetch.until);
                } else {
                    cx.count(Stat::MessageStale);
                }
            }
            FileMessage::Lack(file) => {
                if let Some(fetch) = self.fetches.get_mut(&file) {
                    fetch.on_lack(cx.now(), from);
                    self.timers.set(file, fetch.until);
                }
            }
            FileMessage::Doubt(file) if self.has(file) => cx.out.file(FileOrder::Verify(file)),
            FileMessage::Doubt(_) => {}
            FileMessage::Keep(_) | FileMessage::Kept(_) => cx.count(Stat::MessageForeign),
        }
    }

    /// The disk says what became of a file.
    pub fn on_news(&mut self, cx: &mut Cx<'_>, news: FileNews) -> Events<Event> {
        match news {
            FileNews::Stored(file) | FileNews::Archived { file, .. } => {
                self.forget_fetch(file.hash);
                let held = Held { bytes: file.bytes, used: cx.now() };
                let is_new = self.held.insert(file.hash, held).is_none();
                let mut events = Events::none();
                if is_new {
                    cx.count(Stat::FileStored);
                    events.push(Event::Stored(file));
                }
                self.trim(cx, &mut events);
                events
            }
            FileNews::Lost(file) => {
                cx.count(Stat::FileLost);
                if let Some(fetch) = self.fetches.get_mut(&file) {
                    fetch.on_lost(cx);
                    self.timers.set(file, fetch.until);
                }
                let was_held = self.held.remove(&file).is_some();
                if was_held { Events::one(Event::Lost(file)) } else { Events::none() }
            }
        }
    }

    /// Whoever did not answer is left for the next, and what nobody wants is given up.
    pub fn on_wake(&mut self, cx: &mut Cx<'_>) {
        while let Some(file) = self.timers.pop_due(cx.now()) {
            let Some(fetch) = self.fetches.get_mut(&file) else { continue };
            if fetch.wanted_until <= cx.now() {
                self.fetches.remove(&file);
                cx.out.file(FileOrder::Remove(file));
                continue;
            }
            cx.count(Stat::Resent);
            fetch.on_silence(cx, &self.config);
            self.timers.set(file, fetch.until);
        }
    }

    /// When something is due next.
    pub fn next_wake(&self) -> Option<Wake> {
        self.timers.next().map(|(at, _)| Wake { at, why: "a file does not come" })
    }

    /// The files that are here, with their lengths.
    pub fn held(&self) -> impl Iterator<Item = StoredFile> {
        self.held.iter().map(|(hash, held)| StoredFile { hash: *hash, bytes: held.bytes })
    }

    /// Checks the bounds.
    ///
    /// # Errors
    /// There are too many.
    pub fn check(&self) -> Result<(), Violation> {
        if self.fetches.len() <= FILES_MAX && self.held.len() <= FILES_MAX {
            return Ok(());
        }
        let detail = format!("{} stored files, {} more", self.held.len(), self.fetches.len());
        Err(Violation::new(Inv::Bounded, detail))
    }

    fn forget_fetch(&mut self, file: FileHash) {
        self.fetches.remove(&file);
        self.timers.cancel(&file);
    }

    /// Makes room: what was of no use for longest goes first.
    fn trim(&mut self, cx: &mut Cx<'_>, events: &mut Events<Event>) {
        let mut bytes = self.held.values().fold(0_u64, |sum, held| sum.saturating_add(held.bytes));
        while bytes > self.config.bytes_max || self.held.len() > FILES_MAX {
            let is_full = self.held.len() > FILES_MAX;
            let idle = |held: &Held| is_full || held.used.after(self.config.kept_for) <= cx.now();
            let idle = self.held.iter().filter(|(_, held)| idle(held));
            let Some((file, held)) = idle.min_by_key(|(_, held)| held.used) else { return };
            let (file, held) = (*file, *held);
            bytes = bytes.saturating_sub(held.bytes);
            self.held.remove(&file);
            cx.count(Stat::FileDropped);
            cx.out.file(FileOrder::Remove(file));
            events.push(Event::Lost(file));
        }
    }
}
