//! Windows of live jobs: what was measured per plan second, over all their datacenters.
//!
//! In: every accepted live view and every committed result of a part. A part's totals are cut by
//! its manager at a whole plan second, so that differences of them are windows; parts are aligned
//! on plan time by the same cut (`stats::Cutter`). A boundary waits for every part whose workflow
//! has not ended there, at most `LATE_AFTER` behind the part that is furthest: a part that is cut
//! off delays windows and makes them incomplete, and what it measured is in a later one. Totals
//! that fall (a new leader of a datacenter knows nothing of a run that was lost with the old one)
//! are written off, not taken out of windows. Plan time of a new leader may begin before a second
//! that the old one had cut: what comes next may have been measured before it, and is late. At
//! every step, for every workflow: what is before the kept windows, the windows and what is open
//! are the totals shown and what is written off (windows-sum). Kept by the gate that acts for the
//! job until it has ended and its file has all of it. Another owner starts with one wide window.
//! Bounds: those of `Series` per workflow, and `WINDOW_CELLS_MAX` for all.

use std::collections::BTreeMap;
use std::time::Duration;

use super::archive::ArchivedLine;
use super::shown::{end_of, requests, shown};
use crate::api::{WindowView, WorkflowStats};
use crate::bounded::BoundedVec;
use crate::gate::models::{Job, Part};
use crate::gate::stats::final_view;
use crate::ids::{JobId, PartId, PartIx, WorkflowIx};
use crate::invariant::{Inv, Violation};
use crate::limits::{WINDOW_CELLS_MAX, WORKFLOWS_MAX};
use crate::machine::Cx;
use crate::report::WorkflowView;
use crate::stat::Stat;
use crate::stats::{Cutter, Series, Totals, Window};

/// How many plan seconds a part may lag behind another before windows are closed without it: a
/// datacenter whose workers report every ten seconds, with one of them late.
const LATE_AFTER: u32 = 20;

/// The windows of every job that this gate acts for, or acted for to the end.
#[derive(Debug, Default)]
pub(super) struct Windows {
    all: BTreeMap<(JobId, WorkflowIx), Timeline>,
    cells: usize,
}

/// The windows of a workflow.
#[derive(Debug, Default)]
pub struct Timeline {
    cutter: Cutter<PartIx>,
    known: BTreeMap<PartIx, Known>,
    written_off: Totals,
    series: Series,
    /// The plan second in which this gate first looked, and the furthest.
    looked: Option<u32>,
    furthest: u32,
    /// Plan time at which the last part ended, as far as they have.
    ended: Duration,
}

#[derive(Debug, Default)]
struct Known {
    second: u32,
    totals: Totals,
    /// They are those of a committed result.
    is_counted: bool,
    /// The term of the leader that was heard last.
    term: u64,
    /// What comes next may have been measured before `second`.
    is_doubted: bool,
    /// Shards were late in what was heard last.
    is_late: bool,
    /// VUs at work and when, by the last two views while it ran. A view has those of its moment,
    /// and the totals of a second that may be a second ago.
    vus: [(Duration, u32); 2],
}

impl Known {
    fn vus_at(&self, second: u32) -> u32 {
        let heard = self.vus.iter().filter(|(at, _)| !at.is_zero());
        let nearest = heard.min_by_key(|(at, _)| at.abs_diff(Duration::from_secs(second.into())));
        nearest.map_or(0, |(_, vus)| *vus)
    }

    /// Whether a view lacks something of the time after what was heard last. What was late in a
    /// second that was heard of is in that one's window.
    fn lacks(&self, view: &WorkflowView) -> bool {
        view.shards_late > 0 && view.late_at > self.second
    }

    /// Whether what the leader of this term says at the end may have been measured before what was
    /// heard last: a shard was late in that, another led, or something was written off and can come
    /// again.
    fn is_open(&self, term: u64) -> bool {
        self.is_doubted || self.is_late || self.term != term
    }
}

impl Timeline {
    /// The closed windows.
    pub fn series(&self) -> &Series {
        &self.series
    }

    /// What is in no closed window.
    pub fn rest(&self) -> Totals {
        self.cutter.rest()
    }

    /// What was shown and is no part of the totals any more.
    pub fn written_off(&self) -> &Totals {
        &self.written_off
    }

    /// The totals by the newest views and results of all parts.
    pub fn shown(&self) -> Totals {
        let mut shown = Totals::default();
        self.known.values().for_each(|known| shown.merge(&known.totals));
        shown
    }

    /// A live view by the leader of this term.
    fn on_live(&mut self, cx: &mut Cx<'_>, part: PartIx, term: u64, view: &WorkflowView) {
        let shards = u32::from(view.shards);
        let known = self.known.entry(part).or_insert_with(|| Known { term, ..Known::default() });
        // What was late under the leader before is in the first cut of the new one, unsaid.
        let has_spilled = view.since < known.second || known.is_late;
        known.is_doubted |= known.term != term && has_spilled;
        known.term = term;
        known.vus = [known.vus[1], (view.plan_time.elapsed(), view.vus)];
        self.cutter.open(part, 0, (shards, 0));
        if view.second <= known.second {
            return;
        }
        known.is_late = known.lacks(view);
        if std::mem::take(&mut known.is_doubted) || known.is_late {
            self.cutter.miss(part, view.second);
        }
        self.on_totals(cx, part, view.second, view.totals.brief());
    }

    /// The workflow ended in a part, as the leader of this term says.
    fn on_ended(&mut self, cx: &mut Cx<'_>, part: PartIx, term: u64, view: &WorkflowView) {
        let until = view.plan_time.seconds_begun();
        self.cutter.open(part, 0, (u32::from(view.shards).max(1), 0));
        if self.known.get(&part).is_some_and(|known| known.lacks(view) || known.is_open(term)) {
            self.cutter.miss(part, until);
        }
        self.on_totals(cx, part, until, view.totals.brief());
        self.cutter.close(part);
        self.ended = self.ended.max(view.plan_time.elapsed());
    }

    /// What a part without a result has measured is in no total.
    fn on_part_ended(&mut self, ix: PartIx, part: &Part) {
        if part.begun.is_some() && part.reported().is_none() {
            self.cutter.lose(ix);
        } else {
            self.cutter.close(ix);
        }
    }

    /// Whether every part has said all.
    pub(super) fn has_ended(&self) -> bool {
        self.cutter.sources().next().is_none()
    }

    /// Plan time at which the load of a window ended.
    pub(super) fn end_of(&self, window: &Window) -> Duration {
        end_of(window, self.has_ended().then_some(self.ended))
    }

    /// A window as it is shown.
    fn view(&self, workflow: WorkflowIx, window: &Window) -> WindowView {
        shown(workflow, window, self.has_ended().then_some(self.ended))
    }

    /// What is kept of it once its job has ended.
    fn archived(&self, workflow: WorkflowIx) -> ArchivedLine {
        ArchivedLine {
            workflow,
            ended: self.ended,
            before: requests(self.series.before()),
            written_off: requests(&self.written_off),
            windows: self.series.windows().cloned().collect(),
        }
    }

    fn on_totals(&mut self, cx: &mut Cx<'_>, part: PartIx, second: u32, totals: Totals) {
        let known = self.known.entry(part).or_default();
        let gain = totals.since(&known.totals);
        let fell = known.totals.since(&totals);
        if !fell.is_zero() {
            cx.count(Stat::TotalsRestated);
            self.written_off.merge(&fell);
        }
        known.is_doubted |= !fell.is_zero();
        let second = second.max(known.second);
        (known.second, known.totals) = (second, totals);
        self.cutter.credit(part, second, &gain);
    }

    fn advance(&mut self, cx: &mut Cx<'_>, plan_second: u32) {
        self.furthest = self.furthest.max(plan_second);
        let looked = *self.looked.get_or_insert(plan_second);
        let patient = self.furthest < looked.saturating_add(LATE_AFTER);
        let overdue = if patient { 0 } else { self.furthest.saturating_sub(LATE_AFTER) };
        while let Some(window) = self.cutter.pop(overdue) {
            self.keep(cx, window);
        }
    }

    fn flush(&mut self, cx: &mut Cx<'_>) {
        while let Some(window) = self.cutter.flush() {
            self.keep(cx, window);
        }
    }

    fn keep(&mut self, cx: &mut Cx<'_>, window: Window) {
        cx.count(Stat::WindowClosed);
        if window.shards < window.of {
            cx.count(Stat::WindowIncomplete);
        }
        let at_work = self.known.values().filter(|known| known.second > window.from);
        let vus = at_work.map(|known| known.vus_at(window.until)).fold(0, u32::saturating_add);
        self.series.push(Window { vus, ..window });
        cx.count_many(Stat::WindowFolded, self.series.take_folded());
    }
}

impl Windows {
    /// A live view of a part was accepted, by the leader of a term; `parts`: every part of the job.
    pub(super) fn on_views(
        &mut self,
        cx: &mut Cx<'_>,
        id: PartId,
        parts: &[PartIx],
        term: u64,
        views: &[WorkflowView],
    ) {
        for view in views {
            let line = self.all.entry((id.job, view.workflow)).or_default();
            if line.known.is_empty() {
                parts.iter().for_each(|part| line.cutter.open(*part, 0, (0, 0)));
            }
            match (view.status.is_terminal(), line.cutter.has(id.part)) {
                (true, true) => line.on_ended(cx, id.part, term, view),
                (true, false) => line.on_totals(cx, id.part, 0, view.totals.brief()),
                (false, true) => line.on_live(cx, id.part, term, view),
                (false, false) => {}
            }
            line.advance(cx, view.plan_time.second());
        }
        self.fit(cx);
    }

    /// A part ended, with a result or without, as the leader of a term said; `parts`: those that
    /// have not ended or have a result.
    pub(super) fn on_part_ended(
        &mut self,
        cx: &mut Cx<'_>,
        (id, term): (PartId, u64),
        parts: &[PartIx],
        part: &Part,
    ) {
        let results = part.reported().into_iter().flat_map(|result| result.workflows.iter());
        let views = results.map(final_view).collect::<Vec<_>>();
        self.on_views(cx, id, parts, term, &views);
        let is_counted = !views.is_empty();
        for (_, line) in self.all.range_mut(of(id.job)) {
            line.on_part_ended(id.part, part);
            if let Some(known) = line.known.get_mut(&id.part) {
                known.is_counted |= is_counted;
            }
        }
    }

    /// A job ended: what is not in its result is written off, and what is open is closed.
    pub(super) fn on_job_ended(&mut self, cx: &mut Cx<'_>, id: JobId, job: &Job) {
        for (ix, part) in job.numbered() {
            for (_, line) in self.all.range_mut(of(id)) {
                line.on_part_ended(ix, part);
                if line.known.get(&ix).is_some_and(|known| !known.is_counted) {
                    line.on_totals(cx, ix, 0, Totals::default());
                }
            }
        }
        for (_, line) in self.all.range_mut(of(id)) {
            line.flush(cx);
            job.numbered().for_each(|(ix, _)| line.cutter.close(ix));
        }
        self.fit(cx);
    }

    /// What the workflows of a job that has ended measured.
    pub(super) fn archived(&self, job: JobId) -> BoundedVec<ArchivedLine, WORKFLOWS_MAX> {
        let lines = self.all.range(of(job)).map(|((_, ix), line)| line.archived(*ix));
        // A plan has no more workflows.
        lines.collect::<Vec<_>>().try_into().unwrap_or_default()
    }

    /// Another gate acts for the job, or its file has all of it.
    pub(super) fn forget(&mut self, job: JobId) {
        self.all.retain(|(id, _), _| *id != job);
    }

    /// Jobs left the history.
    pub(super) fn retain(&mut self, mut known: impl FnMut(JobId) -> bool) {
        self.all.retain(|(job, _), _| known(*job));
    }

    /// The windows of a workflow.
    pub(super) fn line(&self, job: JobId, workflow: WorkflowIx) -> Option<&Timeline> {
        self.all.get(&(job, workflow))
    }

    /// The newest window of every workflow of a job.
    pub(super) fn newest(&self, job: JobId) -> Vec<WindowView> {
        let newest = |((_, ix), line): (&(JobId, WorkflowIx), &Timeline)| {
            line.series.newest().map(|window| line.view(*ix, window))
        };
        self.all.range(of(job)).filter_map(newest).collect()
    }

    /// Every kept window of a job, added up to `width` plan seconds.
    pub(super) fn regrouped(
        &self,
        job: JobId,
        width: u32,
        views: &[WorkflowView],
    ) -> Vec<WorkflowStats> {
        let lived = |ix| views.iter().find(|view| view.workflow == ix).map(|view| view.lived);
        let of_line = |((_, ix), line): (&(JobId, WorkflowIx), &Timeline)| WorkflowStats {
            workflow: *ix,
            lived: lived(*ix).unwrap_or_default(),
            before: requests(line.series.before()),
            windows: line.series.regrouped(width).iter().map(|one| line.view(*ix, one)).collect(),
            open: requests(&line.rest()),
            written_off: requests(&line.written_off),
        };
        self.all.range(of(job)).map(of_line).collect()
    }

    /// Checks the bounds.
    pub(super) fn check(&self) -> Result<(), Violation> {
        if self.cells <= WINDOW_CELLS_MAX {
            return Ok(());
        }
        Err(Violation::new(Inv::Bounded, format!("{} buckets in windows", self.cells)))
    }

    /// Adds up the oldest windows of the longest lists until all fit.
    fn fit(&mut self, cx: &mut Cx<'_>) {
        self.cells = self.all.values().map(|line| line.series.cells()).sum();
        while self.cells > WINDOW_CELLS_MAX {
            let longest = self.all.values_mut().max_by_key(|line| line.series.cells());
            let Some(longest) = longest else { return };
            let before = longest.series.cells();
            if !longest.series.drop_oldest() {
                return;
            }
            cx.count(Stat::WindowEvicted);
            cx.count_many(Stat::WindowFolded, longest.series.take_folded());
            self.cells = self.cells.saturating_sub(before).saturating_add(longest.series.cells());
        }
    }
}

fn of(job: JobId) -> std::ops::RangeInclusive<(JobId, WorkflowIx)> {
    (job, WorkflowIx::new(0))..=(job, WorkflowIx::new(u16::MAX))
}
