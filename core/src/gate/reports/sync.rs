//! Judges what managers report about parts: what is new, what is late, what is nobody's.
//!
//! A report counts when it comes from the datacenter that the part is placed in, under the group's
//! fences, with a higher sequence than the last. A part is placed in a datacenter once at most, so
//! that any fence from the offer on is of that offer: a claim raises it. The end of a part is taken
//! whatever its sequence: nothing follows it. A datacenter that has ended a part is told so as
//! often as it asks, but only once the end is committed; one that holds a part it should not hold
//! is told to end it, or to forget it if it has not begun. Totals of a workflow that goes on never
//! go back to an earlier plan second. State: the newest live view of every part of a live job,
//! volatile.

use std::collections::BTreeMap;

use super::moment::{Both, Moment};
use crate::gate::models::{Job, Part, PartEnd};
use crate::gate::state::Committed;
use crate::gate::stats::{fits, fits_live};
use crate::ids::{JobId, LogIndex, PartId, PartIx, WorkflowIx};
use crate::limits;
use crate::machine::Cx;
use crate::report::{PartResult, WorkflowStatus, WorkflowView};
use crate::stat::Stat;
use crate::wire::{CancelPart, Message, NotOwner, PartAck, PartPhase, PartReport, Withdraw};

/// What a report means.
#[derive(Clone, PartialEq, Debug)]
pub(in crate::gate) enum Heard {
    /// Nothing: counted and dropped.
    Nothing,
    /// Nothing for the part: the reporter hears this.
    Answer(Box<Message>),
    /// The offer, or the begin, is refused.
    Refused(String),
    /// The offer is not taken for want of room.
    Full,
    /// The offer is accepted.
    Accepted,
    /// The part is being worked on.
    Alive,
    /// The part's result.
    Ended(Box<PartResult>),
}

/// The newest reports of live jobs.
#[derive(Debug, Default)]
pub(in crate::gate) struct NewestReports {
    live: BTreeMap<PartId, Live>,
    /// Of jobs that a threshold may end.
    moments: BTreeMap<JobId, Moment>,
}

#[derive(Debug, Default)]
struct Live {
    /// Which placing `seq` belongs to.
    offer: Option<LogIndex>,
    seq: (u64, u64),
    views: Vec<WorkflowView>,
}

impl NewestReports {
    /// The newest live view of a part.
    pub(in crate::gate) fn views(&self, part: PartId) -> &[WorkflowView] {
        self.live.get(&part).map_or(&[], |live| &live.views)
    }

    /// The term in which the leader led that said so.
    pub(super) fn term(&self, part: PartId) -> u64 {
        self.live.get(&part).map_or(0, |live| live.seq.0)
    }

    /// Workflows that are cancelled, and that the newest view of a part shows as if they were not.
    pub(in crate::gate) fn untouched(&self, part: PartId, job: &Job) -> Vec<WorkflowIx> {
        let shown = |ix: WorkflowIx| self.views(part).iter().find(|view| view.workflow == ix);
        let goes_on = |view: &WorkflowView| {
            !view.status.is_terminal() && view.status != WorkflowStatus::Cancelling
        };
        let stopped = job.stopped.iter().map(|stopped| stopped.workflow);
        stopped.filter(|ix| shown(*ix).is_some_and(goes_on)).collect()
    }

    /// A job has ended.
    pub(super) fn forget(&mut self, job: JobId) {
        self.live.retain(|part, _| part.job != job);
        self.moments.remove(&job);
    }

    /// Whether nothing is kept.
    pub(super) fn is_idle(&self) -> bool {
        self.live.is_empty() && self.moments.is_empty()
    }

    /// The views of a job's workflows around the last moment up to which all have reported; `None`
    /// while one is awaited.
    pub(super) fn at_one_moment(
        &mut self,
        id: JobId,
        newest: &[(PartIx, WorkflowView)],
    ) -> Option<Both> {
        self.moments.entry(id).or_default().on_reported(newest)
    }

    /// Judges a report from a manager of `datacenter`.
    pub(super) fn on_report(
        &mut self,
        cx: &mut Cx<'_>,
        committed: Committed<'_>,
        datacenter: &str,
        report: PartReport,
    ) -> Heard {
        let id = report.part.job;
        let job = committed.ledger.job(id);
        let parts = job.map_or(limits::DATACENTERS_MAX, |job| job.parts.len());
        let known = usize::from(report.part.part.get()) < parts
            && report.fence.group == committed.group
            && id.get() <= committed.index.get();
        if !known {
            cx.count(Stat::MessageForeign);
            return Heard::Nothing;
        }
        if report.fence.index > committed.index {
            // The part has obeyed an entry that is not applied here yet.
            cx.count(Stat::MessageStale);
            return Heard::Nothing;
        }
        let part = job.and_then(|job| job.part(report.part.part));
        match part.filter(|part| part.offer.is_some() && part.datacenter == datacenter) {
            Some(part) if part.end.is_none() => self.judge(cx, committed, report),
            Some(part) => after_end(cx, committed, part, &report),
            None => {
                cx.count(Stat::MessageStale);
                let may_return =
                    job.is_some_and(|job| !job.status.is_terminal() && !job.has_begun());
                not_placed(committed, &report, may_return)
            }
        }
    }

    fn judge(&mut self, cx: &mut Cx<'_>, committed: Committed<'_>, report: PartReport) -> Heard {
        let PartReport { part: id, fence, seq, phase, workflows } = report;
        let job = committed.ledger.job(id.job);
        let placed = job.and_then(|job| Some((job, job.part(id.part)?, job.plan.as_deref()?)));
        let Some((job, part, plan)) = placed else { return Heard::Nothing };
        let live = self.live.entry(id).or_default();
        if live.offer != part.offer {
            *live = Live { offer: part.offer, ..Live::default() };
        }
        let ended = matches!(phase, PartPhase::Ended(_));
        if seq <= live.seq && !ended {
            cx.count(Stat::ReportStale);
            return Heard::Nothing;
        }
        let offered = part.begun.is_none() && job.cancel.is_none();
        let heard = match phase {
            PartPhase::Refused { reason }
                if job.cancel.is_none() && Some(fence.index) >= part.begun.or(part.offer) =>
            {
                Heard::Refused(reason)
            }
            PartPhase::Accepted if offered && Some(fence.index) >= part.offer => Heard::Accepted,
            PartPhase::Full if offered && Some(fence.index) >= part.offer => Heard::Full,
            PartPhase::Running | PartPhase::Cancelling if part.begun.is_some() => {
                if !fits_live(plan, &workflows) {
                    cx.count(Stat::MessageForeign);
                    return Heard::Nothing;
                }
                Heard::Alive
            }
            PartPhase::Ended(_) if offered => {
                Heard::Refused("the datacenter ended the part before it began".into())
            }
            PartPhase::Ended(result) if fits(plan, id.part, &result) => Heard::Ended(result),
            PartPhase::Ended(_) => {
                cx.count(Stat::MessageForeign);
                return Heard::Nothing;
            }
            PartPhase::Refused { .. }
            | PartPhase::Full
            | PartPhase::Accepted
            | PartPhase::Running
            | PartPhase::Cancelling => {
                cx.count(Stat::MessageStale);
                return Heard::Nothing;
            }
        };
        live.seq = live.seq.max(seq);
        if heard == Heard::Alive && !workflows.is_empty() {
            let mut views = workflows.into_vec();
            for view in views.iter_mut().filter(|view| !view.status.is_terminal()) {
                let known = live.views.iter().find(|known| known.workflow == view.workflow);
                // A new leader there has yet to hear what the one before knew.
                if let Some(known) = known.filter(|known| known.second >= view.second) {
                    if known.second > view.second {
                        cx.count(Stat::ViewStale);
                    }
                    (view.second, view.late_at) = (known.second, known.late_at);
                    view.shards_late = known.shards_late;
                    view.lived = known.lived;
                    view.totals.clone_from(&known.totals);
                }
            }
            live.views = views;
        }
        heard
    }
}

/// A report about a live job that another gate acts for: the reporter hears which.
pub(in crate::gate) fn redirected(
    cx: &mut Cx<'_>,
    committed: Committed<'_>,
    job: &Job,
    report: &PartReport,
) -> Heard {
    if report.fence.group != committed.group {
        cx.count(Stat::MessageForeign);
        return Heard::Nothing;
    }
    let Some(owner) = committed.elsewhere(job) else {
        cx.count(Stat::MessageStale);
        return Heard::Nothing;
    };
    cx.count(Stat::ReportRedirected);
    let fence = committed.fence(job.owner.fence);
    answer(NotOwner { part: report.part, owner: Some(owner), fence })
}

fn after_end(cx: &mut Cx<'_>, committed: Committed<'_>, part: &Part, report: &PartReport) -> Heard {
    let reported = part.end == Some(PartEnd::Reported);
    match report.phase {
        PartPhase::Ended(_) => {
            if !reported {
                cx.count(Stat::PartResultLate);
            }
            answer(PartAck { part: report.part })
        }
        // Its offer may have arrived after its cancel was answered.
        PartPhase::Accepted => {
            cx.count(Stat::MessageStale);
            orphaned(committed, report.part)
        }
        PartPhase::Running | PartPhase::Cancelling if !reported => {
            cx.count(Stat::MessageStale);
            orphaned(committed, report.part)
        }
        PartPhase::Refused { .. }
        | PartPhase::Full
        | PartPhase::Running
        | PartPhase::Cancelling => {
            cx.count(Stat::ReportStale);
            Heard::Nothing
        }
    }
}

fn not_placed(committed: Committed<'_>, report: &PartReport, may_return: bool) -> Heard {
    let part = report.part;
    match report.phase {
        PartPhase::Ended(_) => answer(PartAck { part }),
        // What is cancelled there could not be offered there again.
        PartPhase::Accepted if may_return => answer(Withdraw { part, offer: report.fence }),
        PartPhase::Accepted | PartPhase::Running | PartPhase::Cancelling => {
            orphaned(committed, part)
        }
        PartPhase::Refused { .. } | PartPhase::Full => Heard::Nothing,
    }
}

/// The reporter holds a part that it must not run.
fn orphaned(committed: Committed<'_>, part: PartId) -> Heard {
    // Above every fence that the part can have seen, and of an entry that is committed.
    let fence = committed.fence(committed.index);
    answer(CancelPart { part, fence, workflow: None, everything: true })
}

fn answer(msg: impl Into<Message>) -> Heard {
    Heard::Answer(Box::new(msg.into()))
}
