//! Files that are edited, power that is cut, gates that are formed anew.

use std::collections::BTreeSet;

use hyperscale_core::ids::{Fence, GroupId, JobId, PartId, RunId};
use hyperscale_core::plan::{Plan, PlanTime, RequestStep, Step, When};
use hyperscale_core::report::{LossKind, WorkflowStatus};
use hyperscale_core::stat::Stat;
use hyperscale_core::wire::{
    CancelPart, Claim, Defer, Offer, PartAck, PartPhase, RunState, VerdictKind,
};

use super::rig::*;

fn steady() -> Plan {
    plan(vec![workflow("a", arrivals(100, secs(60), 10))])
}

fn running() -> (Rig, [Hand; 1], RunId) {
    let (mut rig, mut hands) = (Rig::prompt(), [Hand::new(1, 2)]);
    let run = rig.run(steady(), &mut hands)[0];
    (rig, hands, run)
}

/// Of gates that were formed anew.
fn other_fence(index: u64) -> Fence {
    Fence { group: GroupId::new(77), ..gate_fence(index) }
}

fn offer_anew(rig: &mut Rig) -> Option<PartPhase> {
    rig.take();
    rig.hear(GATE, Offer { part: PART, fence: other_fence(1), plan: Box::new(steady()) });
    rig.last_phase()
}

#[test]
fn a_leader_with_a_shorter_ttl_waits_out_what_the_one_before_granted() {
    let (mut rig, ..) = running();
    rig.config.lease.ttl = secs(1);
    rig.restart();
    rig.pass(secs(3));
    assert_eq!(rig.count(Stat::RunLost), 0);
    rig.pass(millis(100));
    assert_eq!(rig.count(Stat::RunLost), 1);
}

#[test]
fn a_leader_with_a_longer_ttl_grants_no_more_than_the_next_will_wait_out() {
    let (mut rig, mut hands, run) = running();
    rig.config.lease.ttl = secs(30);
    rig.restart();
    rig.live(secs(1), &mut hands);
    assert!(matches!(rig.verdict(run), Some(VerdictKind::Issue { ttl, .. }) if ttl == secs(3)));
}

#[test]
fn a_power_cut_of_worker_and_manager_loses_the_last_seconds_and_says_which() {
    let (mut rig, mut hands, run) = running();
    for second in 1..=17 {
        rig.live(secs(1), &mut hands);
        rig.hear(worker(1), hands[0].report(run, second, second as u32, second * 100));
    }
    rig.restart();
    rig.pass(secs(4));
    rig.cancel(None);
    let Some(PartPhase::Ended(result)) = rig.last_phase() else { panic!("it goes on") };
    let (told, loss) = (&result.workflows[0], result.workflows[0].losses[0]);
    assert_eq!((told.totals.iterations, told.covered_ms), (1_500, 15_000));
    assert_eq!((loss.kind, loss.from.second()), (LossKind::Unreported, 15));
}

#[test]
fn gates_that_are_formed_anew_may_use_the_number_of_a_job_that_is_over() {
    let mut rig = Rig::prompt();
    rig.offer(steady());
    rig.cancel(None);
    rig.hear(GATE, PartAck { part: PART });
    assert_eq!(offer_anew(&mut rig), Some(PartPhase::Accepted));
}

#[test]
fn a_part_obeys_no_other_gates_and_makes_way_once_nobody_takes_its_result() {
    let (mut rig, ..) = running();
    assert_eq!(offer_anew(&mut rig), Some(PartPhase::Full));
    let fence = other_fence(50);
    rig.hear(GATE, Claim { part: PART, fence });
    rig.hear(GATE, CancelPart { part: PART, fence, workflow: None, everything: true });
    let part = rig.node.role().ledger().part(PART).unwrap();
    assert_eq!((part.fence, part.workflows[0].status), (gate_fence(2), WorkflowStatus::Running));
    rig.cancel(None);
    rig.pass(secs(30));
    assert_eq!(offer_anew(&mut rig), Some(PartPhase::Full));
    assert_eq!(offer_anew(&mut rig), Some(PartPhase::Accepted));
}

#[test]
fn few_large_entries_lead_to_a_snapshot() {
    let mut rig = Rig::prompt();
    let mut large = steady();
    let Step::Request(step) = &mut large.workflows[0].flow[0] else { panic!() };
    step.target = RequestStep::new("get", "GET", &"/x".repeat(500_000)).target;
    for job in 1..=6 {
        let part = PartId { job: JobId::new(job), ..PART };
        rig.hear(GATE, Offer { part, fence: gate_fence(job), plan: Box::new(large.clone()) });
        assert_eq!(rig.last_phase(), Some(PartPhase::Accepted));
    }
    assert_eq!(rig.checkpoints, 1);
}

#[test]
fn the_shards_of_a_large_plan_are_prepared_in_turn() {
    let one = |name| workflow(name, arrivals(1_000_000, secs(60), 1_000));
    let mut large = plan(["a", "b", "c"].map(one).into());
    let step = RequestStep::new("get", "GET", &"/a".repeat(1 << 19));
    large.workflows[0].flow[0] = Step::Request(Box::new(step));
    let (mut rig, mut hand) = (Rig::prompt(), Hand::new(1, 256));
    rig.beat(&mut hand);
    rig.offer(large);
    rig.begin();
    let (shards, mut asked) = (rig.count(Stat::ShardAssigned), BTreeSet::new());
    assert!(shards > 20, "{shards}");
    for _ in 0..shards {
        let prepares = rig.prepares();
        assert!(prepares.len() <= 5, "{} MB at once", prepares.len());
        asked.extend(prepares.iter().map(|(_, prepare)| prepare.run));
        rig.pass(millis(20));
    }
    assert_eq!(asked.len() as u64, shards);
}

#[test]
fn a_gate_puts_off_one_live_report_and_nothing_that_is_committed() {
    let (mut rig, mut hands, _) = running();
    rig.pass(millis(20));
    rig.hear(GATE, Claim { part: PART, fence: gate_fence(3) });
    let seq = rig.reports().pop().unwrap().seq;
    (0..2).for_each(|_| rig.hear(GATE, Defer { part: PART, seq, by: secs(2) }));
    rig.pass(millis(2_500));
    assert_eq!((rig.reports().len(), rig.count(Stat::ReportDeferred)), (0, 1));
    rig.beat(&mut hands[0]);
    rig.pass(millis(600));
    let seq = rig.reports().pop().unwrap().seq;
    rig.hear(GATE, Defer { part: PART, seq, by: secs(2) });
    rig.cancel(None);
    assert_eq!(rig.last_phase(), Some(PartPhase::Cancelling));
}

#[test]
fn what_always_runs_waits_for_what_came_before_a_cancelled_workflow() {
    let one = |name| workflow(name, arrivals(100, secs(60), 10));
    let chain =
        vec![one("a"), after(one("b"), &[0], When::Ok), after(one("c"), &[1], When::Always)];
    let (mut rig, mut hands) = (Rig::prompt(), [Hand::new(1, 2)]);
    rig.run(plan(chain), &mut hands);
    rig.cancel(Some(1));
    rig.live(secs(2), &mut hands);
    assert_eq!(rig.count(Stat::ShardAssigned), 1);
}

#[test]
fn a_worker_that_beats_and_hears_nothing_holds_neither_a_shard_nor_a_cancel() {
    for is_cancelled in [false, true] {
        let (mut rig, [mut deaf], run) = running();
        let mut other = Hand::new(2, 1);
        deaf.list(run, RunState::Parked).plan_time = Some(PlanTime::ZERO);
        rig.hear(deaf.node, deaf.report(run, 1, 9, 0));
        if is_cancelled {
            rig.cancel(None);
        }
        rig.take();
        for _ in 0..30 {
            rig.beat(&mut deaf);
            rig.beat(&mut other);
            rig.pass(millis(500));
        }
        if is_cancelled {
            let Some(PartPhase::Ended(result)) = rig.last_phase() else { panic!("it goes on") };
            let parked = result.workflows[0].losses.iter().find(|of| of.kind == LossKind::Parked);
            assert_eq!(parked.map(|of| (of.from.second(), of.until.second())), Some((0, 9)));
        } else {
            assert_eq!(rig.prepares()[0].0, other.node);
        }
    }
}
