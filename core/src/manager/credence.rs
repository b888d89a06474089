//! What is believed of a worker about a run of its own.
//!
//! Its counts are taken as they are: nobody else saw the requests. What a manager knows itself is
//! not taken from it: how late it is, how far the run was allowed to go, and what its workflow can
//! measure. A report that contradicts this is dropped; a run whose last word does is confirmed no
//! more, and lost like that of a worker that died.
//!
//! Invariants: coverage-honest, bounded, hostile-harmless.

use std::time::Duration;

use super::endings::Open;
use super::leases::Leases;
use super::ledger::ManagerLedger;
use super::models::WorkflowKey;
use super::plan_clock::PlanClock;
use crate::plan::{PlanTime, Workflow};
use crate::stats::Totals;
use crate::time::Instant;
use crate::wire::{Final, Report, RunEnd};

/// Times that decide nothing may be so much further ahead: what a worker measured is worth more
/// than its clock. It is less than the seconds that a cut keeps open.
const LENIENCE: Duration = Duration::from_secs(20);

/// What a last word is worth.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Credence {
    Believed,
    /// A new leader has yet to learn how late it is. The worker says it again.
    Undecided,
    /// Why not.
    Refused(&'static str),
}

/// Whether a report of an open run counts.
pub(super) fn takes_report(
    now: Instant,
    ledger: &ManagerLedger,
    leases: &Leases,
    report: &mut Report,
) -> bool {
    let key = WorkflowKey::of(report.run.shard);
    let planned = ledger.of_job(key.job).and_then(|part| part.planned(key.workflow));
    report.second <= latest(now, leases, key).after(LENIENCE).second()
        && planned.is_some_and(|planned| is_of(planned, &mut report.totals))
}

/// Judges the last word of an open run, and brings its times down to what they can be.
pub(super) fn judge(now: Instant, open: &Open<'_>, leases: &Leases, end: &mut Final) -> Credence {
    let key = WorkflowKey::of(open.id.shard);
    let (latest, clock) = (latest(now, leases, key), leases.clocks.get(&key));
    let is_early = end.end == RunEnd::Completed && !may_be_done(open, latest);
    if (is_early || end.plan_time > Some(latest)) && clock.is_some_and(PlanClock::is_unsettled) {
        return Credence::Undecided;
    }
    if is_early {
        return Credence::Refused("its worker says that it has completed, which cannot be yet");
    }
    if !is_of(open.workflow, &mut end.totals) {
        return Credence::Refused("its totals are not those of its workflow");
    }
    let spans = end.parked.iter_mut().flat_map(|span| [&mut span.from, &mut span.until]);
    spans.chain(&mut end.plan_time).for_each(|at| *at = latest.after(LENIENCE).min(*at));
    Credence::Believed
}

/// Before its workflow starts no run has any time.
fn latest(now: Instant, leases: &Leases, key: WorkflowKey) -> PlanTime {
    let clock = leases.clocks.get(&key);
    clock.map_or(PlanTime::ZERO, |clock| clock.latest(now, leases.config.drift_ppm))
}

/// Whether its time may be over, its VUs may have given up, or it was allowed all its items.
fn may_be_done(open: &Open<'_>, latest: PlanTime) -> bool {
    let planned = open.workflow;
    let items = planned.local_items_most(open.share).filter(|_| planned.planned_span().is_none());
    latest >= PlanTime::at(planned.executor.planned_duration())
        || (planned.may_give_up() && open.confirmed)
        || items.is_some_and(|items| items <= open.ceiling)
}

/// Whether a workflow has a place for everything in some totals: ledgers and messages have room for
/// what plans can measure, and no more.
fn is_of(planned: &Workflow, totals: &mut Totals) -> bool {
    let mut steps = totals.steps.iter().zip(planned.requests());
    steps.all(|(measured, step)| measured.checks.len() <= step.checks.len())
        && totals.steps.len() <= planned.requests().count()
        && totals.groups.len() <= planned.groups().count()
        && totals.handed.len() <= planned.hands_on.len()
        && totals.refit()
}
