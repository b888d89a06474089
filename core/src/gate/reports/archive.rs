//! What stays of an ended job, as the bytes of a stored file: its result, and what it measured over
//! plan time. Every gate that has it can answer for the one that measured it, and after the job has
//! left the ledger.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::shown::shown;
use crate::api::{JobStats, JobView, WorkflowStats};
use crate::bounded::BoundedVec;
use crate::gate::stats;
use crate::ids::WorkflowIx;
use crate::limits::{ARCHIVE_BYTES_MAX, DURATION_MAX_SECS, WORKFLOWS_MAX};
use crate::report::{JobResult, WorkflowResult};
use crate::stats::{Window, regrouped};
use crate::wire::codec::{self, CodecError};

/// An ended job, with windows as fine as they were kept.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Archive {
    /// How it ended, and all that was measured.
    pub result: Box<JobResult>,
    pub(super) lines: BoundedVec<ArchivedLine, WORKFLOWS_MAX>,
}

/// The windows of a workflow.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(super) struct ArchivedLine {
    pub(super) workflow: WorkflowIx,
    /// Plan time at which its last part ended.
    pub(super) ended: Duration,
    /// Requests before the oldest window.
    pub(super) before: u64,
    /// Requests that are in windows and in no result.
    pub(super) written_off: u64,
    pub(super) windows: Vec<Window>,
}

impl Archive {
    /// Reads the bytes of the file.
    ///
    /// # Errors
    /// They are something else.
    pub fn read(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode(bytes)
    }

    /// Its bytes; what would be too long has wider windows. `None` if that is not enough.
    pub(super) fn into_bytes(mut self) -> Option<Vec<u8>> {
        let mut width = 10;
        while codec::length(&self) > ARCHIVE_BYTES_MAX && u64::from(width) <= DURATION_MAX_SECS {
            for line in &mut self.lines {
                line.windows = regrouped(&line.windows, width);
            }
            width = width.saturating_mul(2);
        }
        codec::encode(&self, ARCHIVE_BYTES_MAX).ok()
    }

    /// The windows of a workflow, oldest first.
    pub fn windows(&self, workflow: WorkflowIx) -> impl Iterator<Item = &Window> {
        let lines = self.lines.iter().filter(move |line| line.workflow == workflow);
        lines.flat_map(|line| &line.windows)
    }

    /// The job as clients are shown it.
    pub fn view(&self) -> JobView {
        stats::ended(&self.result)
    }

    /// What it measured, in windows of so many plan seconds.
    pub fn stats(&self, width: u32) -> JobStats {
        let of = |ix| self.result.result.workflows.iter().find(|one| one.workflow == ix);
        let workflows = self.lines.iter().map(|line| {
            let windows = regrouped(&line.windows, width);
            let shown = |window| shown(line.workflow, window, Some(line.ended));
            WorkflowStats {
                workflow: line.workflow,
                lived: of(line.workflow).map(WorkflowResult::measured).unwrap_or_default(),
                before: line.before,
                windows: windows.iter().map(shown).collect(),
                open: 0,
                written_off: line.written_off,
            }
        });
        JobStats {
            job: self.result.job,
            name: self.result.name.clone(),
            status: self.result.status,
            workflow_names: self.workflow_names(),
            workflows: workflows.collect(),
        }
    }

    fn workflow_names(&self) -> Vec<String> {
        self.result.names.iter().map(|names| names.name.clone()).collect()
    }
}
