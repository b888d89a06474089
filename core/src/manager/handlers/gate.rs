//! From a gate: offers, begins, cancels, claims, withdrawals and acknowledgements of parts, when
//! workflows start, and how many VUs there are. All are repeated by the gate until they are
//! answered, and all are answered with where the part stands, so any loss, duplication and
//! reordering is harmless.
//!
//! A part has one gate at a time: the one that spoke under the highest fence hears of it, whoever
//! asks. No fence can be verified here, so nothing is kept of the cancel of a part that is not
//! here: it could be for a job to come. An offer that it has overtaken is accepted and never begun,
//! and the gate cancels it when it is reported.
//!
//! Invariants: part-placed-once (nothing runs without a begin for the accepted offer; an offer that
//! was given up is never begun, see `expiry`), cancel-beats, no-resurrection.

use std::time::Duration;

use crate::bounded::BoundedVec;
use crate::ids::{Fence, JobId, NodeId, PartId};
use crate::limits::PARTS_MAX;
use crate::machine::Cx;
use crate::manager::deadlines::expiry::EXPIRED;
use crate::manager::ledger::ManagerLedger;
use crate::manager::log::Log;
use crate::manager::models::{Buried, Intent, ManagerCommand, Part};
use crate::manager::schedule::has_obeyed;
use crate::manager::sync::{PartReporter, cancelled_unseen, is_open};
use crate::plan::Plan;
use crate::report::Turn;
use crate::stat::Stat;
use crate::wire::{
    Begin, CancelPart, Offer, PartAck, PartPhase, Scale, Schedule, Scheduled, Withdraw,
};

/// Why a datacenter takes no more parts.
const TOO_MANY: &str = "too many parts are here";

/// What a gate's message comes to.
#[derive(Clone, PartialEq, Debug)]
pub(in crate::manager) enum Then {
    /// Nothing more.
    Nothing,
    /// The gate hears where the part of the job stands.
    Report(JobId),
    /// The gate hears this of a part that is not here.
    Answer { part: PartId, fence: Fence, phase: PartPhase },
    /// This goes into the log.
    Propose(ManagerCommand),
    /// The part is accepted if there is room for all of it.
    Accept { part: PartId, gate: NodeId, fence: Fence, plan: Box<Plan> },
}

/// An offer as it arrives in a datacenter.
#[derive(Debug)]
pub(in crate::manager) struct Offered<'a> {
    pub(in crate::manager) from: NodeId,
    pub(in crate::manager) offer: Offer,
    /// The datacenter's name.
    pub(in crate::manager) home: &'a str,
    /// It takes no new part.
    pub(in crate::manager) is_draining: bool,
}

/// A part is offered.
pub(in crate::manager) fn on_offer(
    cx: &mut Cx<'_>,
    log: &Log,
    sync: &mut PartReporter,
    offered: Offered<'_>,
) -> Then {
    let Offered { from, offer: Offer { part, fence, plan }, home, is_draining } = offered;
    let ledger = log.ledger();
    if let Some(then) = buried(cx, ledger, (part, fence), Some(fence)) {
        return then;
    }
    if let Some(known) = ledger.part(part) {
        let renews = !known.begun && !known.cancelled && fence > known.fence;
        sync.on_gate(part.job, from, fence);
        return match renews {
            true => Then::Propose(ManagerCommand::Accept { part, gate: from, fence, plan }),
            false => Then::Report(part.job),
        };
    }
    if log.in_flight().contains(&Intent::Accept(part.job)) {
        return stale(cx);
    }
    let refusal = if is_draining {
        Some("the datacenter is leaving".to_owned())
    } else if ledger.of_job(part.job).is_some() {
        Some("another part of the job is here".to_owned())
    } else if !ledger.has_room(&plan) {
        Some(TOO_MANY.to_owned())
    } else if usize::from(part.part.get()) >= plan.datacenters.count() {
        Some("the plan has no such part".to_owned())
    } else if plan.datacenters.name(part.part).is_some_and(|name| name != home) {
        Some("the part is for another datacenter".to_owned())
    } else {
        plan.check_again().err().map(|error| error.to_string())
    };
    match refusal {
        Some(reason) => {
            cx.count(Stat::CapRefused);
            refused((part, fence), reason)
        }
        None => Then::Accept { part, gate: from, fence, plan },
    }
}

/// The accepted offer of a part is begun.
pub(in crate::manager) fn on_begin(
    cx: &mut Cx<'_>,
    log: &Log,
    sync: &mut PartReporter,
    from: NodeId,
    begin: &Begin,
) -> Then {
    let ledger = log.ledger();
    let Begin { part, fence, offer, .. } = *begin;
    if let Some(then) = buried(cx, ledger, (part, fence), Some(offer)) {
        return then;
    }
    let Some(known) = ledger.part(part) else {
        cx.count(Stat::MessageStale);
        let void = Then::Propose(ManagerCommand::Expire { part, offer });
        return if is_crowded(log) { Then::Nothing } else { void };
    };
    if known.offer != offer || fence <= offer {
        cx.count(Stat::FenceRefused);
        return Then::Nothing;
    }
    sync.on_gate(part.job, from, fence);
    if known.begun || known.cancelled {
        return Then::Report(part.job);
    }
    Then::Propose(ManagerCommand::Begin { part, gate: from, fence })
}

/// The gate will not begin an offer: its room is free again.
pub(in crate::manager) fn on_withdrawn(
    cx: &mut Cx<'_>,
    ledger: &ManagerLedger,
    withdrawn: &Withdraw,
) -> Then {
    let Withdraw { part, offer } = *withdrawn;
    let waits = |known: &Part| !known.begun && !known.cancelled && known.offer <= offer;
    match ledger.part(part).filter(|known| waits(known)).map(|known| known.offer) {
        Some(offer) => Then::Propose(ManagerCommand::Expire { part, offer }),
        None => stale(cx),
    }
}

/// A part, or a workflow of it, is cancelled.
pub(in crate::manager) fn on_cancel(
    cx: &mut Cx<'_>,
    log: &Log,
    sync: &mut PartReporter,
    from: NodeId,
    cancel: &CancelPart,
) -> Then {
    let ledger = log.ledger();
    let CancelPart { part, fence, workflow, everything } = *cancel;
    if let Some(then) = buried(cx, ledger, (part, fence), None) {
        return then;
    }
    if let Some(known) = ledger.part(part) {
        let can_change = !known.is_ended()
            && (!known.cancelled || (everything && known.is_cleaning()))
            && workflow.is_none_or(|ix| is_open(known.status(ix)));
        sync.on_gate(part.job, from, fence);
        if known.is_ended() && workflow.is_none() && sync.receiver(known) != from {
            // Whoever has named a higher fence cannot keep the result from a gate that waits.
            let phase = PartPhase::Ended(Box::new(known.result()));
            return Then::Answer { part, fence, phase };
        }
        if !can_change {
            return Then::Report(part.job);
        }
    } else if workflow.is_some() || is_crowded(log) {
        return stale(cx);
    }
    // That a part is not here is known only once an entry is committed, whatever clocks say.
    Then::Propose(ManagerCommand::Cancel { part, gate: from, fence, workflow, everything })
}

/// The gate has a part's result.
pub(in crate::manager) fn on_part_ack(
    cx: &mut Cx<'_>,
    ledger: &ManagerLedger,
    ack: &PartAck,
) -> Then {
    match ledger.part(ack.part).is_some_and(Part::is_ended) {
        true => Then::Propose(ManagerCommand::Close { part: ack.part }),
        false => stale(cx),
    }
}

/// A gate owns the part's job by the entry `fence` of its ledger, or another gate says that it
/// does.
pub(in crate::manager) fn on_claim(
    cx: &mut Cx<'_>,
    ledger: &ManagerLedger,
    part: PartId,
    gate: NodeId,
    fence: Fence,
) -> Then {
    if let Some(then) = buried(cx, ledger, (part, fence), None) {
        return then;
    }
    let Some(known) = ledger.part(part) else { return stale(cx) };
    if fence > known.fence {
        Then::Propose(ManagerCommand::Claim { part, gate, fence })
    } else if fence == known.fence && gate == known.gate {
        Then::Report(part.job)
    } else {
        cx.count(Stat::FenceRefused);
        Then::Nothing
    }
}

/// The gate that owns a job, which has run for `elapsed`, says what becomes of workflows. What
/// waits for others here is left for when the gate says it again.
pub(in crate::manager) fn on_schedule(
    cx: &mut Cx<'_>,
    ledger: &ManagerLedger,
    sync: &mut PartReporter,
    from: NodeId,
    (said, elapsed): (Schedule, Duration),
) -> Then {
    let Schedule { part, fence, workflows } = said;
    let Some(known) = ledger.part(part).filter(|known| known.begun) else { return stale(cx) };
    if !is_owner(known, fence) {
        cx.count(Stat::FenceRefused);
        return Then::Nothing;
    }
    let turns = workflows.into_iter().filter(|said| has_obeyed(known, said.workflow, &said.turn));
    let turns = turns.map(|Scheduled { workflow, turn }| match turn {
        Turn::Start(wait) => (workflow, Turn::Start(elapsed.saturating_add(wait))),
        Turn::Skip { .. } => (workflow, turn),
    });
    let workflows = BoundedVec::try_from(turns.collect::<Vec<_>>()).unwrap_or_default();
    sync.on_gate(part.job, from, fence);
    if workflows.is_empty() {
        return Then::Nothing;
    }
    Then::Propose(ManagerCommand::Schedule { part, by: Some((from, fence)), workflows })
}

/// The gate that owns a job says how many VUs one of its workflows has. It says so again until a
/// report shows it.
pub(in crate::manager) fn on_scale(
    cx: &mut Cx<'_>,
    ledger: &ManagerLedger,
    sync: &mut PartReporter,
    from: NodeId,
    said: &Scale,
) -> Then {
    let Scale { part, fence, workflow, vus } = *said;
    let Some(known) = ledger.part(part) else { return stale(cx) };
    if !is_owner(known, fence) {
        cx.count(Stat::FenceRefused);
        return Then::Nothing;
    }
    let scaled = known.workflow(workflow).and_then(|state| state.scaled);
    sync.on_gate(part.job, from, fence);
    if scaled >= Some(fence) {
        return Then::Nothing;
    }
    Then::Propose(ManagerCommand::Scale { part, gate: from, fence, workflow, vus })
}

/// Whether so much is in flight about parts that are not here that more has to come again.
fn is_crowded(log: &Log) -> bool {
    let is_unknown = |intent: &&Intent| {
        matches!(**intent, Intent::Cancel(part, _) | Intent::Expire(part)
            if log.ledger().part(part).is_none())
    };
    log.in_flight().iter().filter(is_unknown).count() >= PARTS_MAX
}

/// What to say of a part that is buried, if there is no more to do. Of one that was closed the gate
/// has the result, so there is nothing to say; one that was given up is refused to whoever relies
/// on an `offer` that was.
fn buried(
    cx: &mut Cx<'_>,
    ledger: &ManagerLedger,
    (part, fence): (PartId, Fence),
    offer: Option<Fence>,
) -> Option<Then> {
    let tombstone = ledger.tombstone(fence.group, part)?;
    let then = match tombstone.buried {
        Buried::Closed => Then::Nothing,
        Buried::Expired if offer.is_none_or(|offer| tombstone.allows(offer)) => return None,
        Buried::Expired => refused((part, fence), EXPIRED.to_owned()),
    };
    cx.count(Stat::MessageStale);
    Some(then)
}

/// A gate's wish is committed, or no longer applies, and the part is not here. One that is
/// cancelled before it was begun has ended with nothing.
pub(in crate::manager) fn missing(
    cx: &mut Cx<'_>,
    ledger: &ManagerLedger,
    (part, fence): (PartId, Fence),
    wish: &ManagerCommand,
) -> Then {
    if let ManagerCommand::Cancel { workflow, .. } = wish {
        let ended = Then::Answer { part, fence, phase: cancelled_unseen() };
        let then = buried(cx, ledger, (part, fence), None);
        return then.or(workflow.is_none().then_some(ended)).unwrap_or(Then::Nothing);
    }
    let then = buried(cx, ledger, (part, fence), Some(Fence::default()));
    then.unwrap_or_else(|| refused((part, fence), TOO_MANY.to_owned()))
}

fn refused((part, fence): (PartId, Fence), reason: String) -> Then {
    Then::Answer { part, fence, phase: PartPhase::Refused { reason } }
}

fn stale(cx: &mut Cx<'_>) -> Then {
    cx.count(Stat::MessageStale);
    Then::Nothing
}

/// Whether a gate speaks as the owner of a job whose part was accepted from it, or from one before.
fn is_owner(known: &Part, fence: Fence) -> bool {
    fence.group == known.offer.group && fence > known.offer
}
