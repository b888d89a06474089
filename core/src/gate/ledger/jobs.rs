//! All jobs, and what is kept of those that have ended: their results, each once, and so many jobs
//! and bytes. The tenant that has the most loses its oldest; the newest of all stays. Live jobs do
//! not count.
//!
//! Invariant: which jobs are kept follows from the order of their ends, their tenants and sizes.
//! So a member that starts from a snapshot, of whatever age, keeps the same ones as the others.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::applied::Applied;
use crate::api::Tenant;
use crate::bounded::{BoundedMap, BoundedVec};
use crate::gate::models::{Job, KeptResult, Part, Retention};
use crate::gate::stats;
use crate::ids::{FileHash, JobId, LogIndex, PartIx};
use crate::invariant::{Inv, Violation};
use crate::limits::{
    JOB_HISTORY_BYTES_MAX, JOB_HISTORY_MAX, JOBS_FORGOTTEN_MAX, JOBS_LIVE_MAX, THRESHOLDS_MAX,
};
use crate::plan::StoredFile;
use crate::report::{JobStatus, ThresholdOutcome};
use crate::time::WallTime;
use crate::wire::codec;

const JOBS_MAX: usize = JOBS_LIVE_MAX + JOB_HISTORY_MAX;

/// Jobs, and the order in which those that have ended did.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(in crate::gate) struct JobTable {
    all: BoundedMap<JobId, Job, JOBS_MAX>,
    history: BoundedMap<LogIndex, JobId, JOB_HISTORY_MAX>,
    /// As the history, of those of which at most the archive is kept.
    forgotten: BoundedMap<LogIndex, Forgotten, JOBS_FORGOTTEN_MAX>,
    retention: Retention,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
struct Forgotten {
    id: JobId,
    archive: Option<StoredFile>,
    tenant: Tenant,
    admitted: Option<LogIndex>,
}

impl JobTable {
    pub(super) fn job(&self, id: JobId) -> Option<&Job> {
        self.all.get(&id)
    }

    pub(super) fn all(&self) -> impl DoubleEndedIterator<Item = (JobId, &Job)> {
        self.all.iter().map(|(id, job)| (*id, job))
    }

    pub(super) fn live(&self) -> impl Iterator<Item = (JobId, &Job)> {
        self.all().filter(|(_, job)| !job.status.is_terminal())
    }

    pub(super) fn live_count(&self) -> usize {
        self.all.len().saturating_sub(self.history.len())
    }

    pub(super) fn live_mut(&mut self, id: JobId) -> Option<&mut Job> {
        self.all.value_mut(&id).filter(|job| !job.status.is_terminal())
    }

    /// Whose a job is or was.
    pub(in crate::gate) fn tenant(&self, id: JobId) -> Option<&Tenant> {
        let forgotten = || self.forgotten.values().find(|job| job.id == id).map(|job| &job.tenant);
        self.job(id).map(|job| &job.tenant).or_else(forgotten)
    }

    /// The turns that tenants have had.
    pub(in crate::gate) fn turns(&self) -> impl Iterator<Item = (&Tenant, LogIndex)> {
        let forgotten = self.forgotten.values().rev().take(JOB_HISTORY_MAX);
        let forgotten = forgotten.filter_map(|job| Some((&job.tenant, job.admitted?)));
        forgotten.chain(self.all.values().filter_map(|job| Some((&job.tenant, job.admitted?))))
    }

    /// Every live job fails, as if by the entries after this one.
    pub(super) fn abandon(&mut self, mut index: LogIndex, time: WallTime) {
        for id in self.live().map(|(id, _)| id).collect::<Vec<_>>() {
            index = index.next();
            if let Some(job) = self.live_mut(id) {
                "it had not ended in the state that this cluster was restored from"
                    .clone_into(&mut job.reason);
                (job.status, job.times.ended, job.ended) = (JobStatus::Failed, time, Some(index));
            }
            self.retire(index, id, BoundedVec::new());
        }
    }

    /// Whether there was room.
    pub(super) fn insert(&mut self, id: JobId, job: Job) -> bool {
        self.all.insert(id, job).is_ok()
    }

    /// Entry `index` ended a job: its result is made.
    pub(super) fn retire(
        &mut self,
        index: LogIndex,
        id: JobId,
        thresholds: BoundedVec<ThresholdOutcome, THRESHOLDS_MAX>,
    ) {
        if let Some(job) = self.all.value_mut(&id) {
            job.kept = Some(KeptResult::of(&stats::job_result(id, job, thresholds)));
            strip(job);
        }
        if self.history.is_full() {
            self.forget_one(|_| 1);
        }
        // There is room: one was taken out if it was full.
        let _ = self.history.insert(index, id);
        self.evict();
    }

    /// So much is kept from here on.
    pub(super) fn retain(&mut self, retention: Retention) {
        self.retention = retention;
        self.evict();
    }

    /// A live job has run for so long. Nobody waits for that.
    pub(super) fn on_ran(&mut self, id: JobId, elapsed: Duration) -> Applied {
        if let Some(job) = self.live_mut(id) {
            job.elapsed = job.elapsed.max(elapsed);
        }
        Applied::Overtaken
    }

    /// The archive of an ended job is this file. The first stays.
    pub(super) fn archive(&mut self, id: JobId, file: StoredFile) -> Applied {
        let ended = self.all.value_mut(&id).filter(|job| job.status.is_terminal());
        match ended.filter(|job| job.archive.is_none()) {
            Some(job) => {
                job.archive = Some(file);
                Applied::Archived(id)
            }
            None => Applied::Overtaken,
        }
    }

    /// The archives of ended jobs, the newest end first.
    pub(super) fn archives(&self) -> impl Iterator<Item = (JobId, StoredFile)> {
        let known = self.history.values().rev();
        let known = known.filter_map(|id| Some((*id, self.all.get(id)?.archive?)));
        let forgotten = self.forgotten.values().rev();
        known.chain(forgotten.filter_map(|job| Some((job.id, job.archive?))))
    }

    /// Whether a job has ended and left the history.
    pub(super) fn is_forgotten(&self, id: JobId) -> bool {
        self.forgotten.values().any(|job| job.id == id)
    }

    /// They were read. What another version kept of ended jobs beyond what is kept here goes, so
    /// that no snapshot is too large to be replaced.
    pub(super) fn on_read(&mut self) {
        for id in self.history.values() {
            if let Some(job) = self.all.value_mut(id).filter(|job| job.bytes == 0) {
                strip(job);
            }
        }
        self.evict();
    }

    /// Encoded bytes of what is kept of ended jobs.
    pub(super) fn history_bytes(&self) -> usize {
        let ended = self.history.values().filter_map(|id| self.all.get(id));
        ended.map(bytes).fold(0, usize::saturating_add)
    }

    fn evict(&mut self) {
        let mut held = self.history_bytes();
        let jobs = self.retention.jobs;
        while (held > JOB_HISTORY_BYTES_MAX || self.history.len() > jobs) && self.history.len() > 1
        {
            let weight = if held > JOB_HISTORY_BYTES_MAX { bytes } else { |_: &Job| 1 };
            held = held.saturating_sub(self.forget_one(weight));
        }
    }

    /// Gives the bytes that this made free.
    fn forget_one(&mut self, weight: fn(&Job) -> usize) -> usize {
        let mut shares: BTreeMap<&Tenant, (usize, Reverse<LogIndex>)> = BTreeMap::new();
        for (at, id) in self.history.iter().rev().skip(1) {
            let Some(job) = self.all.get(id) else { continue };
            let share = shares.entry(&job.tenant).or_default();
            *share = (share.0.saturating_add(weight(job)), Reverse(*at));
        }
        let oldest = shares.into_values().max().map(|(_, Reverse(at))| at);
        let Some(at) = oldest.or(self.history.keys().next().copied()) else { return 0 };
        let Some(id) = self.history.remove(&at) else { return 0 };
        if self.forgotten.is_full() {
            self.forgotten.pop_first();
        }
        let Some(job) = self.all.remove(&id) else { return 0 };
        let (freed, Job { archive, tenant, admitted, .. }) = (bytes(&job), job);
        // There is room: one was taken out if it was full.
        let _ = self.forgotten.insert(at, Forgotten { id, archive, tenant, admitted });
        freed
    }

    /// Checks one job; an unknown one is fine.
    pub(super) fn check_job(&self, id: JobId) -> Result<(), Violation> {
        let Some(job) = self.all.get(&id) else { return Ok(()) };
        let broken = |inv, what: &str| Err(Violation::new(inv, format!("{id}: {what}: {job:?}")));
        if job.status.is_terminal() != job.ended.is_some()
            || job.ended.is_some() != job.kept.is_some()
            || job.ended.is_some() == job.plan.is_some()
            || job.kept.as_ref().is_some_and(|result| result.status != job.status)
        {
            return broken(Inv::JobTerminal, "terminal status, end and result disagree");
        }
        if job.ended.is_some_and(|at| self.history.get(&at) != Some(&id)) {
            return broken(Inv::JobTerminal, "ended but not in the history");
        }
        let placed = job.parts.iter().any(|part| part.offer.is_some());
        let legal = match job.status {
            JobStatus::Queued => job.admitted.is_none() && !placed && job.cancel.is_none(),
            JobStatus::Submitted => job.admitted.is_some() && !placed && job.cancel.is_none(),
            JobStatus::Dispatching => placed && !job.has_begun() && job.cancel.is_none(),
            JobStatus::Running => job.has_begun() && job.cancel.is_none(),
            JobStatus::Cancelling | JobStatus::Cancelled => job.cancel.is_some(),
            JobStatus::Failed => true,
            JobStatus::TimedOut => job.has_begun(),
            JobStatus::Completed | JobStatus::Partial => job.has_begun() && job.cancel.is_none(),
        };
        if !legal || (placed && job.admitted.is_none()) {
            return broken(Inv::LifecycleLegal, "the status does not fit the parts and the cancel");
        }
        if job.owner.fence.get() < id.get() || job.owner.session >= job.owner.fence {
            return broken(Inv::OwnerSingle, "the owner's fence is not above its session");
        }
        if job.parts.iter().any(|part| part.begun.is_some_and(|begun| Some(begun) <= part.offer)) {
            return broken(Inv::FenceMonotonic, "begun at or below the offer");
        }
        let begun = job.parts.iter().map(|part| part.begun);
        let asked: Vec<_> = job.parts.iter().filter(|part| part.offer.is_some()).collect();
        let names: BTreeSet<_> = asked.iter().map(|part| part.datacenter.as_str()).collect();
        if names.len() != asked.len() || begun.collect::<BTreeSet<_>>().len() > 1 {
            return broken(Inv::PartPlacedOnce, "two parts in one datacenter, or half begun");
        }
        let planned = job.plan.as_deref().map(|plan| &plan.datacenters);
        let named = |(ix, part): (PartIx, &Part)| {
            planned.and_then(|planned| planned.name(ix)).is_none_or(|name| name == part.datacenter)
        };
        let complete = planned.is_none_or(|planned| planned.count() == job.parts.len());
        if !complete || !job.numbered().all(named) {
            return broken(Inv::SharesExact, "the parts are not those of the plan");
        }
        Ok(())
    }

    /// Checks the history and the bounds.
    pub(super) fn check(&self) -> Result<(), Violation> {
        for (at, id) in &self.history {
            if self.all.get(id).and_then(|job| job.ended) != Some(*at) {
                let detail = format!("{id} is in the history at {at:?} but did not end there");
                return Err(Violation::new(Inv::JobTerminal, detail));
            }
        }
        let held = self.history_bytes();
        if held > JOB_HISTORY_BYTES_MAX && self.history.len() > 1 {
            return Err(Violation::new(Inv::Bounded, format!("{held} bytes of ended jobs")));
        }
        if self.live_count() > JOBS_LIVE_MAX || self.live().count() != self.live_count() {
            let detail = format!("{} jobs, {} ended", self.all.len(), self.history.len());
            return Err(Violation::new(Inv::Bounded, detail));
        }
        Ok(())
    }
}

/// The plan and the parts' results have gone into the job's result.
fn strip(job: &mut Job) {
    job.plan = None;
    job.scheduled = BoundedVec::new();
    job.parts.iter_mut().for_each(|part| (part.result, part.result_bytes) = (None, 0));
    // Counted with the longest numbers there are, so that counting again gives the same, also once
    // its file is known.
    let longest = StoredFile { hash: FileHash::new([0; 32]), bytes: u64::MAX };
    let archive = job.archive.replace(longest);
    job.bytes = u32::MAX;
    job.bytes = u32::try_from(codec::length(job)).unwrap_or(u32::MAX);
    job.archive = archive;
}

fn bytes(job: &Job) -> usize {
    usize::try_from(job.bytes).unwrap_or(usize::MAX)
}
