//! The end of a run as a command: what it contributed and what it declares missing.
//!
//! Invariants: loss-declared (what may have been issued beyond the counted totals is bounded by
//! items the run was permitted and by iterations open at the cut), coverage-honest (a run covers
//! from its joining to the last second it reported).

use super::leases::Leases;
use super::ledger::ManagerLedger;
use super::log::Log;
use super::models::Reported;
use super::models::{ManagerCommand, Run, RunOutcome};
use super::stats::{Losses, millis};
use std::time::Duration;

use crate::bounded::BoundedVec;
use crate::ids::{BootId, NodeId, PartIx, RunId, ShardId};
use crate::input::Progress;
use crate::machine::Cx;
use crate::plan::{Executor, Lane, PlanTime, Share, Workflow};
use crate::report::{Loss, LossKind, Numbers, clipped};
use crate::wire::{Final, RunBeat, RunEnd};

/// By their clocks workers end a run so much before its time at most.
const PUNCTUAL: Duration = Duration::from_secs(1);

/// An open run, as everything that ends it needs it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Open<'a> {
    /// The part it is of.
    pub(super) part: PartIx,
    /// The run.
    pub(super) id: RunId,
    /// As committed.
    pub(super) run: &'a Run,
    /// The workflow that it is of.
    pub(super) workflow: &'a Workflow,
    /// The shard's share.
    pub(super) share: &'a Share,
    /// The highest ceiling it was given; its first item if none.
    pub(super) ceiling: u64,
    /// It may have been confirmed.
    pub(super) confirmed: bool,
    /// The first plan time at which a heartbeat listed it as running.
    pub(super) seen_from: Option<PlanTime>,
    /// What it said when it began to wait, if its worker has heard nothing since.
    pub(super) deaf: Option<RunBeat>,
    /// An arrival may start so late.
    pub(super) late_max: Duration,
}

impl<'a> Open<'a> {
    /// The open run of a shard.
    pub(super) fn of(
        ledger: &'a ManagerLedger,
        leases: &'a Leases,
        shard: ShardId,
    ) -> Option<Self> {
        let (lease, part) = (leases.lease(shard)?, ledger.of_job(shard.job)?);
        Some(Self {
            part: part.id.part,
            id: lease.run,
            run: ledger.shard(shard)?.open()?,
            workflow: part.planned(shard.workflow)?,
            share: &lease.share,
            ceiling: lease.ceiling,
            confirmed: lease.was_confirmed(),
            seen_from: lease.heard.from,
            deaf: lease.heard.unheeding.filter(|_| lease.is_deaf()).map(|(_, beat)| beat),
            late_max: leases.late_max,
        })
    }

    /// Its worker says it ended. `wanted`: nobody asked it to stop early.
    pub(super) fn finished(&self, end: Final, wanted: bool) -> ManagerCommand {
        let outcome = match end.end {
            RunEnd::Completed => RunOutcome::Completed,
            RunEnd::Stopped => RunOutcome::Stopped,
            // It is the worker's word, and goes to terminals.
            RunEnd::Failed { reason } => {
                RunOutcome::Failed { reason: clipped(&reason).replace(char::is_control, " ") }
            }
        };
        let at = end.plan_time.unwrap_or(self.run.joined).max(self.run.joined);
        let until = match (&outcome, self.workflow.planned_span()) {
            // All its VUs gave up.
            (RunOutcome::Completed, Some(span)) if at.after(PUNCTUAL) < PlanTime::at(span) => at,
            (RunOutcome::Completed, Some(span)) => PlanTime::at(span),
            (_, Some(span)) => at.min(PlanTime::at(span)),
            (_, None) => at,
        };
        let mut losses = Losses::new();
        for parked in &end.parked {
            let loss = Loss {
                part: self.part,
                shard: self.id.shard.shard,
                worker: self.run.worker,
                kind: LossKind::Parked,
                from: parked.from,
                until: parked.until,
                items: parked.dropped,
                numbers: None,
            };
            if losses.push(loss).is_err() {
                break;
            }
        }
        let ceiling = self.reached(&outcome, &end.progress);
        let unissued = self.undone(&end.progress, ceiling);
        if wanted && outcome == RunOutcome::Stopped && unissued > 0 {
            self.declare(&mut losses, LossKind::Unserved, (until, until), unissued);
        }
        ManagerCommand::EndRun {
            run: self.id,
            ceiling,
            until,
            measured: at,
            covered_ms: covered_ms(self.covers_from(&end.progress, end.plan_time), until),
            outcome,
            progress: end.progress,
            totals: end.totals,
            losses,
        }
    }

    /// The last confirmation it can have had has expired. A run that was never confirmed issued
    /// nothing.
    pub(super) fn lost(&self, last: Option<&Reported>, at: PlanTime) -> ManagerCommand {
        if !self.confirmed {
            return self.vacated("its worker was lost before it started");
        }
        let saved = self.run.saved.as_ref().and_then(|saved| saved.report.decoded());
        let last = saved.iter().chain(last).max_by_key(|reported| reported.seq);
        let joined = self.run.joined;
        let span = self.workflow.planned_span().map(PlanTime::at);
        let until = at.max(joined).min(span.unwrap_or(at.max(joined)));
        let heard = last.map_or(0, |last| u64::from(last.second));
        let heard = PlanTime::at(Duration::from_secs(heard));
        let (cut, progress, totals) = match last {
            Some(last) => (heard.max(joined).min(until), last.progress, last.totals.clone()),
            None => {
                (joined, Progress { next: self.run.first, ..Progress::default() }, Box::default())
            }
        };
        let open = progress.started.saturating_sub(progress.ended);
        let items = self.undone(&progress, self.ceiling).saturating_add(open);
        let mut losses = Losses::new();
        // What it was permitted is issued by nobody else, however soon another takes over.
        let schedule = self.workflow.executor.schedule().filter(|_| progress.next < self.ceiling);
        let resumes = schedule.map(|all| all.due(self.share.stripe.global(self.ceiling)));
        let resumes = resumes.zip(span).map_or(until, |(due, span)| due.min(span).max(until));
        self.declare(&mut losses, LossKind::Unreported, (cut, resumes), items);
        losses.iter_mut().for_each(|loss| loss.numbers = self.doubted(&progress));
        // It will never have a last word in which to say so.
        if let Some(RunBeat { plan_time: Some(from), progress: then, .. }) = self.deaf
            && from < cut
        {
            let dropped = progress.dropped.saturating_sub(then.dropped);
            self.declare(&mut losses, LossKind::Parked, (from, cut), dropped);
        }
        ManagerCommand::EndRun {
            run: self.id,
            outcome: RunOutcome::Lost,
            ceiling: if self.workflow.repeats {
                self.run.first
            } else {
                self.reached(&RunOutcome::Lost, &progress)
            },
            until,
            measured: heard.max(until),
            progress,
            totals,
            covered_ms: covered_ms(self.covers_from(&progress, None), cut),
            losses,
        }
    }

    /// It never issued anything and will not: it was never confirmed.
    pub(super) fn failed(&self, reason: &str) -> ManagerCommand {
        self.unissued_end(RunOutcome::Failed { reason: reason.to_owned() })
    }

    /// It never issued anything and will not: its worker was lost or leaves.
    pub(super) fn vacated(&self, reason: &str) -> ManagerCommand {
        self.unissued_end(RunOutcome::Vacated { reason: reason.to_owned() })
    }

    fn unissued_end(&self, outcome: RunOutcome) -> ManagerCommand {
        ManagerCommand::EndRun {
            run: self.id,
            outcome,
            ceiling: self.run.first,
            until: self.run.joined,
            measured: self.run.joined,
            progress: Progress::default(),
            totals: Box::default(),
            covered_ms: 0,
            losses: BoundedVec::new(),
        }
    }

    fn declare(
        &self,
        losses: &mut Losses,
        kind: LossKind,
        (from, until): (PlanTime, PlanTime),
        items: u64,
    ) {
        let shard = self.id.shard.shard;
        let (part, worker) = (self.part, self.run.worker);
        let loss = Loss { part, shard, worker, kind, from, until, items, numbers: None };
        if let Err(loss) = losses.push(loss)
            && let Some(last) = losses.last_mut()
        {
            *last = loss;
        }
    }

    /// Which iterations it may have begun and did not report, where each has a row of its own and
    /// they are evenly apart.
    fn doubted(&self, progress: &Progress) -> Option<Numbers> {
        let (stripe, next) = (self.share.stripe, progress.next.max(self.run.first));
        let last = self.within_plan(self.ceiling).checked_sub(1).filter(|last| *last >= next)?;
        let is_even = stripe.of == Lane::ALL && !self.workflow.executor.works_in_rounds();
        (is_even && self.workflow.reads_rows()).then(|| Numbers {
            first: stripe.global(next),
            last: stripe.global(last),
            step: stripe.stride,
        })
    }

    /// Items from here on it neither issued nor dropped, and never will. What it dropped may lie
    /// above the ceiling it was given.
    fn reached(&self, outcome: &RunOutcome, progress: &Progress) -> u64 {
        // Of rounds, some VUs may not have come as far as the one that came furthest.
        if *outcome == RunOutcome::Stopped && !self.workflow.executor.works_in_rounds() {
            progress.next.max(self.run.first)
        } else {
            self.ceiling.max(progress.next)
        }
    }

    /// Iterations below `ceiling` that it neither issued nor dropped.
    fn undone(&self, progress: &Progress, ceiling: u64) -> u64 {
        let items = self.within_plan(ceiling).saturating_sub(self.run.first);
        let done = progress.started.saturating_add(progress.dropped);
        items.saturating_mul(self.per_item()).saturating_sub(done)
    }

    /// Where its coverage begins. A shard's first run covers from the start. One that took over
    /// covers from where it was seen to run, and not the arrivals before its first item: they were
    /// permitted to the run before it, and lost with it. One that goes on where another stopped
    /// covers from there: what fell due meanwhile is in its totals, unless that one was still to
    /// come to its own first item.
    ///
    /// A leader that came later has not seen it begin. But one that has issued arrivals and dropped
    /// none was there for its first, and one that has `ended` was there by then.
    fn covers_from(&self, progress: &Progress, ended: Option<PlanTime>) -> PlanTime {
        let joined = self.run.joined;
        if self.run.first == 0 && joined == PlanTime::ZERO {
            return joined;
        }
        let schedule = self.workflow.executor.schedule();
        let due = |item: u64| {
            schedule.as_ref().map_or(joined, |all| all.due(self.share.stripe.global(item)))
        };
        let punctual = joined.after(self.late_max);
        let is_next = due(self.run.first.saturating_sub(1)) <= punctual;
        let needed = due(self.run.first).max(joined);
        let has_missed_none = schedule.is_some() && progress.started > 0 && progress.dropped == 0;
        let signs = [self.seen_from, ended, has_missed_none.then_some(needed)];
        let seen_from = signs.into_iter().flatten().min().unwrap_or(PlanTime::from_nanos(i64::MAX));
        if self.run.is_handed && is_next && seen_from <= needed.after(self.late_max) {
            return joined;
        }
        needed.max(seen_from)
    }

    fn within_plan(&self, item: u64) -> u64 {
        self.workflow.local_items_most(self.share).map_or(item, |total| item.min(total))
    }

    fn per_item(&self) -> u64 {
        per_item(&self.workflow.executor, self.share)
    }
}

/// Why a run ended that never issued anything.
#[derive(Clone, Copy, Debug)]
pub(super) enum Unissued<'a> {
    /// It could not work.
    Failed(&'a str),
    /// Its worker was lost or leaves.
    Vacated(&'a str),
}

/// Ends a run that was never confirmed; one that may have been ends by its lease only.
pub(super) fn end_unissued(
    cx: &mut Cx<'_>,
    log: &mut Log,
    leases: &Leases,
    shard: ShardId,
    why: Unissued<'_>,
) {
    let open = Open::of(log.ledger(), leases, shard).filter(|open| !open.confirmed);
    let Some(open) = open else { return };
    let command = match why {
        Unissued::Failed(reason) => open.failed(reason),
        Unissued::Vacated(reason) => open.vacated(reason),
    };
    log.propose(cx, command);
}

/// Runs of lives of a worker that are gone, and that were never confirmed, have issued nothing and
/// will not: they end at once.
pub(super) fn end_lost(
    cx: &mut Cx<'_>,
    log: &mut Log,
    leases: &Leases,
    worker: NodeId,
    is_gone: impl Fn(BootId) -> bool,
) {
    let held = leases
        .iter()
        .filter(|lease| lease.worker == worker && is_gone(lease.boot) && !lease.was_confirmed());
    for shard in held.map(|lease| lease.run.shard).collect::<Vec<_>>() {
        let why = Unissued::Vacated("its worker was lost before it started");
        end_unissued(cx, log, leases, shard, why);
    }
}

/// Whole milliseconds of plan time from one instant to another, so that what runs cover that take
/// over from each other adds up.
fn covered_ms(from: PlanTime, until: PlanTime) -> u64 {
    millis(until.elapsed()).saturating_sub(millis(from.elapsed()))
}

/// Iterations in one local item: a round has one of each VU.
fn per_item(executor: &Executor, share: &Share) -> u64 {
    if executor.works_in_rounds() { u64::from(share.vus) } else { 1 }
}

/// Iterations of a share that are planned from a local item on.
pub(super) fn planned_from(executor: &Executor, share: &Share, item: u64) -> u64 {
    let left = executor.local_items(share).map_or(0, |total| total.saturating_sub(item));
    left.saturating_mul(per_item(executor, share))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::{BootId, Fence, JobId, LogIndex, NodeId, ShardId, ShardIx, WorkflowIx};
    use crate::plan::{ConstantArrivalRate, PartShare, Rate, VuPool, shares};

    #[test]
    fn who_goes_on_where_another_waited_for_its_first_item_covers_nothing_before_it() {
        let duration = Duration::from_secs(4);
        let rate = Rate { count: 10, unit: Duration::from_secs(1) };
        let executor = Executor::ConstantArrivalRate(ConstantArrivalRate {
            rate,
            duration,
            pool: VuPool { pre_allocated: 1, max: 1 },
        });
        let share = &shares(&executor, &PartShare::whole(&executor), 1)[0];
        let workflow = Workflow::new("w", executor, BoundedVec::new());
        let repeated = Workflow { repeats: true, ..workflow.clone() };
        let joined = PlanTime::at(Duration::from_secs(1));
        let covered = |first: u64| {
            let run = Run {
                ttl: Duration::ZERO,
                saved: None,
                index: LogIndex::new(1),
                worker: NodeId::new(20),
                boot: BootId::new(1),
                first,
                reserved: first,
                joined,
                is_handed: true,
                ended: None,
            };
            let shard = ShardId {
                job: JobId::new(1),
                workflow: WorkflowIx::new(0),
                shard: ShardIx::new(0),
            };
            let open = Open {
                part: PartIx::new(0),
                id: RunId { shard, fence: Fence::default() },
                run: &run,
                workflow: &workflow,
                share,
                ceiling: 40,
                confirmed: true,
                seen_from: Some(joined),
                deaf: None,
                late_max: Duration::from_millis(100),
            };
            let ended = |open: &Open<'_>| {
                let command = open.lost(None, joined);
                let ManagerCommand::EndRun { ceiling, losses, .. } = command else { panic!() };
                let until = if first < 40 { PlanTime::at(duration) } else { joined };
                assert_eq!(losses[0].until, until, "the hole lasts while it was permitted items");
                ceiling
            };
            assert_eq!(ended(&open), 40, "what it may have issued is not issued again");
            let again = Open { workflow: &repeated, ..open };
            assert_eq!(ended(&again), first, "but that of a `setup` is");
            let unseen = Open { seen_from: None, ..open };
            let from = |started, dropped| {
                unseen.covers_from(&Progress { started, dropped, ..Progress::default() }, None)
            };
            let seen = open.covers_from(&Progress::default(), None);
            assert_eq!(from(5, 0), seen, "a later leader knows by what it has issued");
            assert!(from(5, 1).min(from(0, 0)) > PlanTime::at(duration), "or knows nothing");
            covered_ms(seen, PlanTime::at(duration))
        };
        assert_eq!(covered(10), 3_000, "the item after the last one issued");
        assert_eq!(covered(30), 1_000, "those between were permitted to a run that was lost");
        assert_eq!(covered(40), 0, "nothing was left to it");
    }

    #[test]
    fn of_iterations_with_rows_it_is_said_which_are_in_doubt() {
        let text = r#"{"base_url": "demo", "data": {"u": {"columns": ["id"], "order": "unique",
            "rows": [["a"], ["b"], ["c"], ["d"], ["e"], ["f"], ["g"], ["h"], ["i"]]}},
            "workflows": {"w": {"executor": "shared-iterations", "vus": 3, "iterations": 9,
            "flow": [{"get": "/${u.id}"}]}}}"#;
        let plan = crate::plan::check(&serde_json::from_str(text).unwrap()).unwrap();
        let workflow = &plan.workflows[0];
        let share = &shares(&workflow.executor, &PartShare::whole(&workflow.executor), 3)[1];
        let run = Run {
            ttl: Duration::ZERO,
            saved: None,
            index: LogIndex::new(1),
            worker: NodeId::new(20),
            boot: BootId::new(1),
            first: 0,
            reserved: 9,
            joined: PlanTime::ZERO,
            is_handed: false,
            ended: None,
        };
        let shard =
            ShardId { job: JobId::new(1), workflow: WorkflowIx::new(0), shard: ShardIx::new(1) };
        let open = Open {
            part: PartIx::new(0),
            id: RunId { shard, fence: Fence::default() },
            run: &run,
            workflow,
            share,
            ceiling: 8,
            confirmed: true,
            seen_from: Some(PlanTime::ZERO),
            deaf: None,
            late_max: Duration::ZERO,
        };
        let progress = Progress { next: 1, started: 1, ended: 0, ..Progress::default() };
        let heard = Reported { seq: 1, second: 1, progress, totals: Box::default() };
        let ManagerCommand::EndRun { losses, .. } = open.lost(Some(&heard), PlanTime::ZERO) else {
            panic!()
        };
        // Of 1, 4 and 7, which are its own, it had begun the first.
        assert_eq!(
            (losses[0].items, losses[0].numbers),
            (3, Some(Numbers { first: 4, last: 7, step: 3 }))
        );
    }
}
