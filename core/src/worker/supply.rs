//! The files that runs need: got from managers, and kept while a run needs them.
//!
//! In: assignments, live runs with every heartbeat. Out: see `files`. The engine waits for them
//! before it says that a run is prepared.

use std::collections::BTreeMap;

use crate::config::WorkerConfig;
use crate::files::Files;
use crate::ids::{NodeId, RunId};
use crate::machine::Cx;
use crate::plan::{Slice, StoredFile};

/// What runs need beside their slices.
#[derive(Debug)]
pub(super) struct Supply {
    pub(super) files: Files,
    needs: BTreeMap<RunId, Vec<StoredFile>>,
    pub(super) managers: Vec<NodeId>,
}

impl Supply {
    pub(super) fn new(config: &WorkerConfig) -> Self {
        let managers = config.managers.clone();
        Self { files: Files::new(config.files), needs: BTreeMap::new(), managers }
    }

    /// A manager assigns a run.
    pub(super) fn on_assigned(
        &mut self,
        cx: &mut Cx<'_>,
        from: NodeId,
        (run, slice): (RunId, &Slice),
    ) {
        let files: Vec<StoredFile> = slice.files().collect();
        for file in &files {
            // Who assigns it leads, and is the first to have them.
            self.files.on_wanted(cx, *file, &[from]);
        }
        if !files.is_empty() {
            self.needs.insert(run, files);
        }
    }

    /// These runs go on.
    pub(super) fn on_beat(&mut self, cx: &mut Cx<'_>, is_live: impl Fn(RunId) -> bool) {
        self.needs.retain(|run, _| is_live(*run));
        for file in self.needs.values().flatten() {
            self.files.on_wanted(cx, *file, &self.managers);
        }
    }
}
