//! What datacenters report about jobs, and what is shown of it.
//!
//! In: reports of managers, committed entries. Out: what a report means for its part, and updates
//! for whoever watches a job. `sync` judges reports and keeps the newest, `moment` finds what all
//! had measured at one time, `windows` has it over plan time, `stretches` judges that, `archive`
//! is what stays of it, `shown` how clients see it, `watch` has the updates. All of it is volatile,
//! and of jobs that this gate acts for or acted for to their ends.

mod archive;
mod live;
mod moment;
mod shown;
mod stretches;
mod sync;
mod watch;
mod windows;

pub use archive::Archive;
pub(super) use live::ended;
pub(super) use sync::{Heard, NewestReports, redirected};
pub use windows::Timeline;

use super::ledger::{Applied, GateLedger};
use super::models::{Job, Next};
use super::queue::Place;
use super::state::{Committed, Entry, epoch};
use super::stats;
use crate::api::{JobStats, JobView, Reply};
use crate::effect::FileOrder;
use crate::ids::{JobId, PartId, PartIx, WorkflowIx};
use crate::invariant::Violation;
use crate::machine::Cx;
use crate::report::ThresholdOutcome;
use crate::stat::Stat;
use crate::wire::PartReport;
use stretches::Stretches;
use watch::Watch;
use windows::Windows;

/// The newest reports, windows and updates of jobs.
#[derive(Debug, Default)]
pub(super) struct Reports {
    pub(super) sync: NewestReports,
    windows: Windows,
    stretches: Stretches,
    pub(super) watch: Watch,
}

impl Reports {
    /// A manager of `datacenter` reports about a part of a job that no other gate acts for.
    pub(super) fn on_report(
        &mut self,
        cx: &mut Cx<'_>,
        committed: Committed<'_>,
        datacenter: &str,
        report: PartReport,
    ) -> Heard {
        let part = report.part;
        let heard = self.sync.on_report(cx, committed, datacenter, report);
        if matches!(heard, Heard::Alive)
            && let Some(job) = committed.ledger.job(part.job)
        {
            let (term, views) = (self.sync.term(part), self.sync.views(part));
            self.windows.on_views(cx, part, &open_parts(job), term, views);
            self.judge(part.job, job);
            self.publish(cx, committed.ledger, part.job, None);
        }
        heard
    }

    /// The threshold that ends a job, by what all its workflows had measured at one moment.
    pub(super) fn breach(&mut self, ledger: &GateLedger, id: JobId) -> Option<String> {
        let job = ledger.job(id).filter(|job| live::may_abort(job))?;
        if let Some(reason) = self.stretches.breach(id, job.plan.as_deref()?) {
            return Some(reason);
        }
        let newest = live::newest(id, job, &self.sync);
        live::aborts(job, self.sync.at_one_moment(id, &newest)?)
    }

    /// Judges thresholds over stretches of time, if a job has any.
    fn judge(&mut self, id: JobId, job: &Job) {
        let Some(plan) = job.plan.as_deref() else { return };
        if plan.thresholds.iter().any(|threshold| threshold.over.is_some()) {
            let views = live::live(id, job, &self.sync);
            self.stretches.on_windows((id, plan), &self.windows, &views);
        }
    }

    /// The worst that thresholds over stretches of time had, with their places in the plan.
    pub(super) fn worst(&self, id: JobId) -> Vec<(usize, ThresholdOutcome)> {
        self.stretches.worst(id)
    }

    /// An entry about a job that this gate acts for is applied. Whether that is to be shown.
    pub(super) fn on_applied(
        &mut self,
        cx: &mut Cx<'_>,
        ledger: &GateLedger,
        entry: Entry<'_>,
    ) -> bool {
        match entry.outcome {
            Applied::Created(id) => self.watch.on_created(id, entry.index),
            Applied::Cancelling(id) => {
                let cancel = ledger.job(id).and_then(|job| job.cancel.as_ref());
                if cancel.is_none_or(|cancel| cancel.at != entry.index) {
                    return false;
                }
                cx.count(Stat::JobCancelled);
            }
            Applied::PartEnded(id) => {
                self.on_parts_ended(cx, ledger, id);
                // The end of the job follows, and shows it.
                return ledger.job(id).is_none_or(|job| job.next() != Next::End);
            }
            Applied::JobEnded(id) => {
                if let Some(job) = ledger.job(id) {
                    self.windows.on_job_ended(cx, id, job);
                    self.archive(cx, id, job);
                }
                self.sync.forget(id);
                self.stretches.retain(|job| job != id);
            }
            Applied::TurnedBack(_)
            | Applied::Scaled(_)
            | Applied::Placed(_)
            | Applied::Begun(_) => {}
            Applied::Overtaken
            | Applied::Fenced(_)
            | Applied::Full
            | Applied::Known(_)
            | Applied::AlreadyEnded(_)
            | Applied::Forgot
            | Applied::Amended(_)
            | Applied::Enrolled(_)
            | Applied::Expired(_)
            | Applied::Owned(_)
            | Applied::Admitted(_)
            | Applied::Archived(_)
            | Applied::Scheduled(_) => return false,
        }
        true
    }

    /// What stays of a job becomes a file, which every gate will have.
    fn archive(&self, cx: &mut Cx<'_>, id: JobId, job: &Job) {
        let Some(result) = job.result() else { return };
        let archive = Archive { result, lines: self.windows.archived(id) };
        if let Some(bytes) = archive.into_bytes() {
            cx.out.file(FileOrder::Archive { job: id, bytes });
        }
    }

    /// Parts of a job have ended, by what is committed.
    pub(super) fn on_parts_ended(&mut self, cx: &mut Cx<'_>, ledger: &GateLedger, id: JobId) {
        let Some(job) = ledger.job(id) else { return };
        // A result may be the first that a new owner hears: it is of all the time, not of a second.
        let mut open = open_parts(job);
        open.extend(job.numbered().filter(|(_, part)| part.reported().is_some()).map(|(ix, _)| ix));
        for (ix, part) in job.numbered().filter(|(_, part)| part.end.is_some()) {
            let id = PartId { job: id, part: ix };
            self.windows.on_part_ended(cx, (id, self.sync.term(id)), &open, part);
        }
        self.judge(id, job);
    }

    /// Tells whoever watches a job where it stands; `place`: if it waits for its turn.
    pub(super) fn publish(
        &mut self,
        cx: &mut Cx<'_>,
        ledger: &GateLedger,
        id: JobId,
        place: Option<Place>,
    ) {
        let Some(job) = ledger.job(id) else { return };
        let view = self.view(id, job, place);
        self.watch.publish(cx, epoch(job), view);
    }

    /// A job as a client sees it.
    pub(super) fn view(&self, id: JobId, job: &Job, place: Option<Place>) -> JobView {
        let live = live::live(id, job, &self.sync);
        let mut view = stats::view(id, job, &live, self.windows.newest(id));
        for (at, worst) in self.worst(id) {
            if let Some(outcome) = view.thresholds.get_mut(at) {
                *outcome = worst;
            }
        }
        match place {
            Some(Place { position, reason }) => {
                JobView { position: Some(position), reason, ..view }
            }
            None => view,
        }
    }

    /// The windows of a job, for a client that asks now.
    pub(super) fn pull(&self, cx: &mut Cx<'_>, id: JobId, job: &Job, width: u32) -> Reply {
        cx.count(Stat::WindowsPulled);
        let JobView { name, status, workflow_names, workflows, .. } = self.view(id, job, None);
        let workflows = self.windows.regrouped(id, width, &workflows);
        Reply::Stats(Box::new(JobStats { job: id, name, status, workflow_names, workflows }))
    }

    /// Whether every datacenter shows that a workflow has ended. Only the gate that owns the job
    /// hears of that; to another one a client's entry does no harm.
    pub(super) fn is_over(&self, ledger: &GateLedger, id: JobId, workflow: WorkflowIx) -> bool {
        let Some(job) = ledger.job(id).filter(|job| job.has_begun()) else { return false };
        job.numbered().all(|(part, _)| {
            let shown = self.sync.views(PartId { job: id, part });
            shown.iter().any(|view| view.workflow == workflow && view.status.is_terminal())
        })
    }

    /// Another gate acts for the job: whoever watches it here hears so.
    pub(super) fn let_go(&mut self, cx: &mut Cx<'_>, ledger: &GateLedger, id: JobId) {
        self.sync.forget(id);
        self.windows.forget(id);
        self.stretches.retain(|job| job != id);
        if let Some(job) = ledger.job(id) {
            self.watch.on_moved(cx, stats::view(id, job, &[], Vec::new()));
        }
    }

    /// Jobs may have left the history, or be files.
    pub(super) fn retain(&mut self, ledger: &GateLedger) {
        self.watch.retain(|job| ledger.job(job).is_some());
        let is_here_alone = |job: &Job| job.archive.is_none();
        self.windows.retain(|job| ledger.job(job).is_some_and(is_here_alone));
        self.stretches.retain(|job| ledger.job(job).is_some());
    }

    /// The windows of a workflow.
    pub(super) fn line(&self, job: JobId, workflow: WorkflowIx) -> Option<&Timeline> {
        self.windows.line(job, workflow)
    }

    /// Whether nothing but history is kept.
    pub(super) fn is_idle(&self) -> bool {
        self.sync.is_idle() && self.stretches.is_idle() && self.watch.is_idle()
    }

    /// Checks the bounds.
    pub(super) fn check(&self) -> Result<(), Violation> {
        self.watch.check()?;
        self.windows.check()
    }
}

fn open_parts(job: &Job) -> Vec<PartIx> {
    job.numbered().filter(|(_, part)| part.end.is_none()).map(|(ix, _)| ix).collect()
}
