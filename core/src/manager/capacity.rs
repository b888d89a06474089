//! What a gate hears of the datacenter when it probes: workers, room, what waits, and when room
//! that is taken will be free; and whether a part finds room.
//!
//! A part is taken as a whole: room is kept for all of its workflows that may run at the same time,
//! from its acceptance on, so that none of them waits while the others run. What is kept and not
//! yet taken is not free. One that wants more than there is waits until it is alone. One with an
//! exclusive workflow is taken when idle workers are left for it, and takes them whole, so that it
//! neither waits for what runs nor keeps others waiting that have begun.
//!
//! A run's room is free at its workflow's planned end, by plan time; what hangs takes longer by the
//! graceful stop at most, and a run that ends by its iterations may be earlier. Spans are rounded
//! up to seconds, added up where they are equal, and bounded: what is beyond counts to the last.
//! Volatile, promises nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::leases::Lease;
use super::ledger::ManagerLedger;
use super::log::Log;
use super::models::{Intent, Part, WorkflowKey};
use super::placement::Fleet;
use crate::bounded::BoundedVec;
use crate::ids::{JobId, PartId, WorkflowIx};
use crate::limits::{RELEASES_MAX, WORKERS_TOLD_MAX};
use crate::plan::Plan;
use crate::report::WorkflowStatus;
use crate::time::Instant;
use crate::wire::{Capacity, Probe, Release};

/// Room for further runs, thousandths of a core.
#[derive(Clone, Copy, Debug)]
struct Room {
    /// On workers that run nothing.
    idle: u32,
    /// On those that run what bears company.
    shared: u32,
    /// What parts that are here may still take.
    kept: u32,
}

impl Room {
    fn free(self) -> u32 {
        self.idle.saturating_add(self.shared).saturating_sub(self.kept)
    }

    /// On idle workers, beside what is kept and finds no room elsewhere.
    fn idle(self) -> u32 {
        self.idle.saturating_sub(self.kept.saturating_sub(self.shared))
    }
}

/// The answer to a probe.
pub(super) fn capacity(now: Instant, log: &Log, fleet: &Fleet<'_>, probe: Probe) -> Capacity {
    let count = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
    let (workers, leases) = (fleet.workers, fleet.around.leases);
    let (size, promised) = workers.sums();
    let unbegun = fleet.ledger.parts().filter(|part| !part.begun && !part.cancelled).count();
    let rooms = workers.rooms().take(WORKERS_TOLD_MAX);
    Capacity {
        probe: probe.number,
        term: log.group().term(),
        workers: count(workers.len()),
        leaving: count(workers.leaving()),
        cores: workers.cores(),
        size,
        free: room(fleet).free(),
        promised,
        waiting: count(fleet.dispatch.ready.len().saturating_add(unbegun)),
        draining: false,
        releases: releases(leases.iter().map(|lease| remains(now, fleet, lease))),
        rooms: rooms.collect::<Vec<_>>().try_into().unwrap_or_default(),
    }
}

/// Whether a part has to wait until others have ended. `coming`: room for parts that are being
/// accepted.
pub(super) fn is_full_for(
    log: &Log,
    fleet: &Fleet<'_>,
    part: PartId,
    plan: &Plan,
    coming: u32,
) -> bool {
    let others = |known: &Part| known.id.job != part.job && !known.is_ended();
    let (size, _) = fleet.workers.sums();
    if size > 0 && plan.is_exclusive() && is_settling(log, part.job) {
        return true;
    }
    if size == 0 || coming == 0 && !fleet.ledger.parts().any(others) {
        return false;
    }
    let room = room(fleet);
    let wanted = plan.peak(part.part, |_| true).min(size).max(1);
    if plan.is_exclusive() {
        return wanted.max(fleet.workers.largest()) > room.idle();
    }
    wanted.saturating_add(coming) > room.free()
}

/// Whether another part is about to be given its first workers: which will be idle then is not
/// known yet.
fn is_settling(log: &Log, job: JobId) -> bool {
    let is_placed = |part: &Part| {
        let mut first = part.states().filter(|(ix, _)| part.is_first(*ix));
        part.begun && first.all(|(_, state)| state.status != WorkflowStatus::Pending)
    };
    let matters = |part: &&Part| part.id.job != job && !part.is_ended() && !part.cancelled;
    let mut others = log.ledger().parts().filter(matters);
    let accepts = |intent: &Intent| matches!(intent, Intent::Accept(_));
    log.in_flight().iter().any(accepts) || others.any(|part| !is_placed(part))
}

/// What is there for further parts.
fn room(fleet: &Fleet<'_>) -> Room {
    let isolation = fleet.isolation();
    let mut room = Room { idle: 0, shared: 0, kept: kept(fleet) };
    for (node, boot, spare) in fleet.workers.spare() {
        if fleet.workers.is_idle(node) {
            room.idle = room.idle.saturating_add(spare.room);
        } else if !isolation.is_exclusive((node, boot)) {
            room.shared = room.shared.saturating_add(spare.room);
        }
    }
    room
}

/// What parts may still take at the same time beside what their runs take, thousandths of a core.
fn kept(fleet: &Fleet<'_>) -> u32 {
    let ledger = fleet.ledger;
    let mut taken: BTreeMap<JobId, u32> = BTreeMap::new();
    let mut apart: BTreeSet<JobId> = BTreeSet::new();
    for lease in fleet.around.leases.iter() {
        let sum = taken.entry(lease.run.shard.job).or_default();
        *sum = sum.saturating_add(cost_of(ledger, lease));
        if ledger.is_exclusive(WorkflowKey::of(lease.run.shard)) {
            apart.insert(lease.run.shard.job);
        }
    }
    let (size, _) = fleet.workers.sums();
    let kept = ledger.parts().map(|part| {
        let is_open = |ix| part.status(ix).is_some_and(|status| !status.is_terminal());
        let peak = part.plan.peak(part.id.part, is_open).min(size);
        let taken = taken.get(&part.id.job).copied().unwrap_or(0);
        let is_to_come = |(ix, _): (WorkflowIx, _)| {
            is_open(ix) && ledger.is_exclusive(WorkflowKey { job: part.id.job, workflow: ix })
        };
        let wants_all = !apart.contains(&part.id.job) && part.states().any(is_to_come);
        let most = if wants_all { peak.max(fleet.workers.largest()) } else { peak };
        most.saturating_sub(taken)
    });
    kept.fold(0, u32::saturating_add)
}

fn cost_of(ledger: &ManagerLedger, lease: &Lease) -> u32 {
    let key = WorkflowKey::of(lease.run.shard);
    let workflow = ledger.of_job(key.job).and_then(|part| part.planned(key.workflow));
    workflow.map_or(1, |workflow| workflow.cost(&lease.share))
}

/// How long a run still takes its room, and how much that is.
fn remains(now: Instant, fleet: &Fleet<'_>, lease: &Lease) -> (Duration, u32) {
    let key = WorkflowKey::of(lease.run.shard);
    let planned = lease.executor.planned_duration();
    let ran = fleet.around.leases.plan_time(key, now).map_or(Duration::ZERO, |at| at.elapsed());
    (planned.saturating_sub(ran), cost_of(fleet.ledger, lease))
}

fn releases(spans: impl Iterator<Item = (Duration, u32)>) -> BoundedVec<Release, RELEASES_MAX> {
    let mut by_second: BTreeMap<u64, u32> = BTreeMap::new();
    for (span, cost) in spans {
        let rounded = span.as_secs().saturating_add(u64::from(span.subsec_nanos() > 0));
        let room = by_second.entry(rounded).or_insert(0);
        *room = room.saturating_add(cost);
    }
    let mut list: BoundedVec<Release, RELEASES_MAX> = BoundedVec::new();
    for (second, room) in by_second {
        let after = Duration::from_secs(second);
        if list.push(Release { after, room }).is_err()
            && let Some(last) = list.last_mut()
        {
            *last = Release { after, room: last.room.saturating_add(room) };
        }
    }
    list
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn releases_are_added_up_by_the_second_in_order_and_bounded() {
        let ms = |ms: u64| Duration::from_millis(ms);
        let list = releases([(ms(2_500), 5), (ms(900), 1), (ms(3_000), 2), (ms(0), 1)].into_iter());
        let told: Vec<_> = list.iter().map(|r| (r.after.as_secs(), r.room)).collect();
        assert_eq!(told, [(0, 1), (1, 1), (3, 7)]);
        let many = releases((1..=40).map(|second| (Duration::from_secs(second), 1)));
        assert_eq!(many.len(), RELEASES_MAX);
        assert_eq!(many.last(), Some(&Release { after: ms(40_000), room: 25 }));
        assert_eq!(many.iter().map(|release| release.room).sum::<u32>(), 40);
    }
}
