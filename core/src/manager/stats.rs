//! What a workflow's result is made of: sums over ended runs counted once, coverage, declared
//! losses. All pure.
//!
//! Coverage: a shard's planned span is the planned duration where the plan has one; else, and for a
//! cancelled workflow, the time its runs held it. A run covers from its joining to the last plan
//! second in its totals.
//!
//! Invariants: counted-once (a run's totals are added by the one entry that ends it),
//! coverage-honest.

use std::time::Duration;

use super::models::{Shard, StopCause, WorkflowState};
use crate::ids::WorkflowIx;
use crate::plan::{PlanTime, Work, Workflow};
use crate::report::{Early, Loss, LossKind, WorkflowResult, WorkflowStatus, clipped};
use crate::stats::Totals;

pub(super) use crate::report::Losses;

/// How long a workflow ran at least that did something.
const LEAST: Duration = Duration::from_millis(1);

/// What the result says of a workflow whose start the gates did not decide.
const ALONE: &str = "no gate said when to start: the datacenter started it by itself";

/// How an ending workflow ended.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ending<'a> {
    /// A terminal status.
    pub(super) status: WorkflowStatus,
    /// Why; empty if there is nothing to say.
    pub(super) reason: &'a str,
    /// Plan time at the end.
    pub(super) plan_time: PlanTime,
    /// Start skew.
    pub(super) start_skew: Duration,
}

/// Plan milliseconds of a span.
pub(super) fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

/// Declares losses; what was not served counts as dropped. Beyond `most` they are folded into the
/// last.
pub(super) fn declare(state: &mut WorkflowState, losses: &[Loss], most: usize) {
    for loss in losses {
        if loss.kind == LossKind::Unserved {
            state.totals.dropped = state.totals.dropped.saturating_add(loss.items);
        }
        loss.declare(&mut state.losses, most);
    }
}

/// The result of a workflow that ends; its shards and sums move into it.
pub(super) fn conclude(
    state: &mut WorkflowState,
    workflow: WorkflowIx,
    planned: Option<&Workflow>,
    ending: Ending<'_>,
) -> WorkflowResult {
    let shards = std::mem::take(&mut state.shards);
    let span = match (&state.stop, ending.status) {
        (Some(StopCause::Cancelled), _) | (_, WorkflowStatus::Cancelled) => None,
        _ => planned.and_then(Workflow::planned_span),
    };
    let planned_ms = shards.iter().map(|shard| planned_ms(shard, span, ending)).sum::<u64>();
    let reason = if ending.reason.is_empty() && state.is_alone { ALONE } else { ending.reason };
    let ran = state.plan_time.map_or(Duration::ZERO, |_| ending.plan_time.elapsed());
    // This node's clock may be behind those of the workers: what did something has run.
    let Totals { iterations, interrupted, dropped, warm_up, .. } = *state.totals;
    let done = iterations.saturating_add(interrupted).saturating_add(warm_up.iterations);
    WorkflowResult {
        workflow,
        status: ending.status,
        reason: clipped(reason),
        ran: if done > 0 { ran.max(LEAST) } else { ran },
        start_skew: ending.start_skew,
        shards: u16::try_from(shards.len()).unwrap_or(u16::MAX),
        totals: std::mem::take(&mut state.totals),
        planned_ms,
        covered_ms: state.covered_ms.min(planned_ms),
        losses: std::mem::take(&mut state.losses),
        start: state.start,
        warm_up: planned.map_or(Duration::ZERO, |planned| planned.warm_up),
        early: planned
            .filter(|_| ending.status == WorkflowStatus::Completed)
            .filter(|planned| ran < planned.executor.planned_duration())
            .and_then(|planned| early(planned, done, dropped)),
    }
}

/// Why a workflow had nothing more to do, where that is not what was planned.
fn early(planned: &Workflow, done: u64, dropped: u64) -> Option<Early> {
    let may_give_up = planned.may_give_up();
    let is_short = planned.executor.work() == Work::Timed || dropped > 0;
    match planned.rows {
        Some(rows) if !may_give_up || done >= rows => Some(Early::Rows),
        Some(_) | None => (may_give_up && is_short).then_some(Early::Vus),
    }
}

fn planned_ms(shard: &Shard, span: Option<Duration>, ending: Ending<'_>) -> u64 {
    let held = shard.ended().map_or(Duration::ZERO, |ended| ended.until.elapsed());
    if let Some(span) = span {
        // Where all VUs gave up there was nothing more to do.
        return millis(if shard.is_completed() { held.min(span) } else { span });
    }
    let unserved = ending.status != WorkflowStatus::Cancelled && !shard.is_completed();
    millis(if unserved { held.max(ending.plan_time.elapsed()) } else { held })
}
