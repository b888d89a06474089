//! Getting one file: from whom, and how far that is.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::config::FilesConfig;
use crate::effect::FileOrder;
use crate::ids::NodeId;
use crate::machine::Cx;
use crate::plan::StoredFile;
use crate::time::Instant;
use crate::wire::FileMessage;

/// A source that sent nothing for so long is left for the next.
const SILENCE: Duration = Duration::from_secs(1);
/// Who does not have the file may be getting it: the next is asked after this.
const REST: Duration = Duration::from_millis(200);
/// How long the disk may take to say whether what it has is the file.
const JUDGED_WITHIN: Duration = Duration::from_secs(60);
/// Nobody is told to wait for a file of which nothing has come for so long.
const IN_VAIN_AFTER: Duration = Duration::from_secs(60);
/// Nodes that are asked in turn.
const SOURCES_MAX: usize = 16;

/// A file on its way here.
#[derive(Clone, Debug)]
pub(super) struct Fetch {
    pub(super) file: StoredFile,
    /// Who may have it, the one that is asked first.
    sources: Vec<NodeId>,
    /// Whose bytes are in what there is.
    givers: BTreeSet<NodeId>,
    /// So many bytes are written, without a gap.
    written: u64,
    /// Since when nothing has come.
    since: Instant,
    /// Who has said since then that it lacks the file.
    lacking: BTreeSet<NodeId>,
    /// So many are asked for.
    asked: u64,
    /// What happens next if nothing comes.
    pub(super) until: Instant,
    /// Somebody needs it until then, or for longer.
    pub(super) wanted_until: Instant,
}

impl Fetch {
    pub(super) fn new(file: StoredFile, now: Instant) -> Self {
        let (sources, givers) = (Vec::new(), BTreeSet::new());
        Self {
            file,
            sources,
            givers,
            written: 0,
            since: now,
            lacking: BTreeSet::new(),
            asked: 0,
            until: now,
            wanted_until: now,
        }
    }

    /// These may have it too.
    pub(super) fn add(&mut self, sources: &[NodeId]) {
        for source in sources {
            if !self.sources.contains(source) && self.sources.len() < SOURCES_MAX {
                self.sources.push(*source);
            }
        }
    }

    /// Asks for what follows what is written.
    pub(super) fn ask(&mut self, cx: &mut Cx<'_>, config: &FilesConfig) {
        self.until = cx.now().after(SILENCE);
        self.asked = self.written;
        self.ask_for(cx, config.window);
    }

    fn ask_for(&mut self, cx: &mut Cx<'_>, bytes: u64) {
        let Some(source) = self.sources.first() else { return };
        let from = self.asked;
        self.asked = from.saturating_add(bytes).min(self.file.bytes);
        let ask = FileMessage::Ask { file: self.file.hash, from, upto: self.asked };
        cx.out.send_volatile(*source, ask);
    }

    /// A piece came. Whether it was the next one.
    pub(super) fn on_piece(
        &mut self,
        cx: &mut Cx<'_>,
        config: &FilesConfig,
        from: NodeId,
        (offset, bytes): (u64, Vec<u8>),
    ) -> bool {
        let end = offset.saturating_add(u64::try_from(bytes.len()).unwrap_or(u64::MAX));
        if offset != self.written || end <= offset || end > self.file.bytes {
            return false;
        }
        self.written = end;
        self.givers.insert(from);
        self.since = cx.now();
        self.lacking.clear();
        let file = self.file;
        cx.out.file(FileOrder::Write { file, offset, bytes });
        if self.is_whole() {
            self.until = cx.now().after(JUDGED_WITHIN);
            return true;
        }
        self.until = cx.now().after(SILENCE);
        // Half a window is always on its way.
        if self.asked < file.bytes && self.asked.saturating_sub(end) <= config.window / 2 {
            self.ask_for(cx, config.window.div_ceil(2));
        }
        true
    }

    /// The one that is asked does not have it.
    pub(super) fn on_lack(&mut self, now: Instant, from: NodeId) {
        if self.sources.first() == Some(&from) && !self.is_whole() {
            self.until = now.after(REST);
            self.lacking.insert(from);
        }
    }

    /// What was written is not the file: it begins anew, and who sent it should look.
    pub(super) fn on_lost(&mut self, cx: &mut Cx<'_>) {
        for giver in std::mem::take(&mut self.givers) {
            cx.out.send_volatile(giver, FileMessage::Doubt(self.file.hash));
        }
        (self.written, self.asked) = (0, 0);
        self.until = cx.now().after(REST);
    }

    /// Nothing came: the next one is asked.
    pub(super) fn on_silence(&mut self, cx: &mut Cx<'_>, config: &FilesConfig) {
        if self.is_whole() {
            self.written = 0;
        }
        if !self.sources.is_empty() {
            self.sources.rotate_left(1);
        }
        self.ask(cx, config);
    }

    /// Whether every source lacks it, or none has answered for long.
    pub(super) fn is_in_vain(&self, now: Instant) -> bool {
        let is_nowhere = self.sources.iter().all(|source| self.lacking.contains(source));
        !self.is_whole()
            && now >= self.since.after(if is_nowhere { SILENCE } else { IN_VAIN_AFTER })
    }

    /// Whether all of it is written, and not yet judged.
    fn is_whole(&self) -> bool {
        self.written == self.file.bytes
    }
}
