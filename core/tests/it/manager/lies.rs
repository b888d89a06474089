//! Workers and gates that say what no honest one would.

use std::time::Duration;

use hyperscale_core::ids::{Fence, GroupId, JobId, NodeId, PartId, RunId, WorkflowIx};
use hyperscale_core::input::Progress;
use hyperscale_core::limits::{CHECKS_MAX, PARTS_MAX, REASON_BYTES_MAX, STEPS_MAX};
use hyperscale_core::plan::{ConstantVus, Executor, OnWorkerLoss, Plan, PlanTime, Step, Stop};
use hyperscale_core::report::{Early, LossKind, WorkflowResult, WorkflowStatus};
use hyperscale_core::rng::Rng;
use hyperscale_core::stats::{CheckTotals, StepTotals, Totals};
use hyperscale_core::wire::{
    CancelPart, Claim, Message, NotOwner, Parked, PartPhase, Probe, RunEnd, RunState, VerdictKind,
    codec,
};

use super::rig::*;
use crate::absurd;

const LIAR: NodeId = NodeId::new(2);
const FIRST: WorkflowIx = WorkflowIx::new(0);

fn long(executor: Executor) -> Plan {
    Plan { on_worker_loss: OnWorkerLoss::Shrink, ..plan(vec![workflow("w", executor)]) }
}

/// Ten minutes in two shards.
fn wide() -> Plan {
    long(arrivals(20_000, secs(600), 2_000))
}

fn timed() -> Executor {
    Executor::ConstantVus(ConstantVus { vus: 1, duration: secs(600) })
}

fn result(rig: &Rig) -> Option<WorkflowResult> {
    rig.node.role().ledger().part(PART).unwrap().result().workflows.first().cloned()
}

fn open_runs(rig: &Rig) -> usize {
    rig.node.role().runs().filter(|(_, run)| run.ended.is_none()).count()
}

fn plan_time(rig: &Rig) -> Duration {
    rig.node.role().plan_time(PART, FIRST, rig.instant()).unwrap().elapsed()
}

/// After 23 s the only worker says that all ten minutes are done.
fn completed_early(plan: Plan) -> WorkflowResult {
    let (mut rig, mut hands) = (Rig::prompt(), [Hand::new(1, 2)]);
    let run = rig.run(plan, &mut hands)[0];
    rig.live(secs(23), &mut hands);
    rig.hear(hands[0].node, hands[0].end(run, RunEnd::Completed, PlanTime::at(secs(600)), 4));
    rig.take();
    rig.live(secs(4), &mut hands);
    let issues = |kind| matches!(kind, VerdictKind::Issue { .. });
    assert!(!rig.verdict(run).is_some_and(issues));
    result(&rig).expect("nobody is left to run it")
}

#[test]
fn completed_long_before_the_end_of_the_plan_is_a_declared_loss() {
    for executor in [arrivals(10, secs(600), 5), timed(), rounds(1, 1_000_000)] {
        let result = completed_early(long(executor.clone()));
        assert_eq!(result.status, WorkflowStatus::Failed, "{executor:?}");
        assert!(result.covered_ms < result.planned_ms / 10, "{result:?}");
        assert!(result.losses.iter().any(|loss| loss.kind == LossKind::Unreported));
    }
}

#[test]
fn vus_that_may_give_up_end_early_and_the_result_says_so() {
    let mut plan = long(timed());
    plan.workflows[0].flow.push(Step::Stop(Stop::Vu)).unwrap();
    let result = completed_early(plan);
    assert_eq!((result.status, result.early), (WorkflowStatus::Completed, Some(Early::Vus)));
    assert!(result.ran < secs(60), "{:?}", result.ran);
}

/// Two workers with a run each.
fn two() -> (Rig, [Hand; 2], [RunId; 2]) {
    let (mut rig, mut hands) = (Rig::prompt(), [Hand::new(1, 1), Hand::new(2, 1)]);
    hands.iter_mut().for_each(|hand| hand.each = 100_000);
    rig.run(wide(), &mut hands);
    rig.live(secs(5), &mut hands);
    let runs = hands.each_ref().map(|hand| hand.runs[0].run);
    (rig, hands, runs)
}

#[test]
fn a_worker_speaks_for_its_own_runs_alone() {
    let (mut rig, [honest, mut liar], [run, _]) = two();
    let (before, last) = (open_runs(&rig), rig.node.role().group().last());
    liar.boot = honest.boot;
    rig.hear(liar.node, liar.report(run, 99, 5, 7));
    rig.hear(liar.node, liar.end(run, RunEnd::Stopped, PlanTime::at(secs(5)), 7));
    assert_eq!(rig.node.role().group().last(), last);
    liar.list(run, RunState::Refused);
    rig.beat(&mut liar);
    assert_eq!(open_runs(&rig), before);
}

fn say_time(rig: &mut Rig, hand: &mut Hand, at: Option<Duration>) {
    hand.runs.iter_mut().for_each(|run| run.plan_time = at.map(PlanTime::at));
    rig.beat(hand);
}

#[test]
fn one_worker_does_not_move_the_plan_time_of_others() {
    let (mut rig, [mut honest, mut liar], _) = two();
    rig.restart();
    for at in [Some(secs(599)), None, Some(secs(599))] {
        say_time(&mut rig, &mut liar, at);
        say_time(&mut rig, &mut honest, Some(secs(5)));
    }
    assert!(plan_time(&rig) < secs(20), "{:?}", plan_time(&rig));
}

#[test]
fn workers_that_agree_tell_a_new_leader_how_late_it_is() {
    let (mut rig, mut hands, runs) = two();
    let before = open_runs(&rig);
    rig.restart();
    let end = hands[0].end(runs[0], RunEnd::Completed, PlanTime::at(secs(600)), 4);
    rig.hear(hands[0].node, end.clone());
    hands.iter_mut().for_each(|hand| say_time(&mut rig, hand, Some(secs(600))));
    assert!(plan_time(&rig) > secs(599));
    rig.hear(hands[0].node, end);
    assert_eq!(open_runs(&rig), before - 1);
    assert!(rig.node.role().ledger().part(PART).unwrap().lost.is_empty());
}

#[test]
fn seconds_that_have_not_come_close_no_windows() {
    let (mut rig, mut hands, [_, run]) = two();
    for seq in 1..200 {
        rig.hear(hands[1].node, hands[1].report(run, seq, 1_000_000 * seq as u32, seq));
    }
    rig.live(secs(2), &mut hands);
    let shown = rig.reports().pop().unwrap().workflows[0].second;
    assert!(shown < 20, "{shown}");
}

#[test]
fn a_last_word_takes_no_more_room_than_its_plan_has() {
    let (mut rig, hands, runs) = two();
    let before = rig.node.role().group().committed_bytes();
    let failed = RunEnd::Failed { reason: "x".repeat(1 << 20) };
    rig.hear(hands[0].node, hands[0].end(runs[0], failed, PlanTime::at(secs(5)), 0));
    let example = CheckTotals { example: "x".repeat(96).try_into().unwrap(), ..Default::default() };
    let checks = vec![example; CHECKS_MAX].try_into().unwrap();
    let steps = vec![StepTotals { checks, ..StepTotals::default() }; STEPS_MAX];
    let mut end = hands[1].end(runs[1], RunEnd::Stopped, PlanTime::at(secs(5)), 1);
    (end.totals.steps, end.totals.coarse) = (steps.try_into().unwrap(), u8::MAX);
    rig.hear(hands[1].node, end);
    let entries = rig.node.role().group().committed_bytes() - before;
    assert!(entries < 4 * REASON_BYTES_MAX, "{entries} bytes");
    let kept = &rig.node.role().ledger().part(PART).unwrap().workflows[0].totals;
    assert!(codec::length(kept) < 200 && kept.coarse == 0, "{kept:?}");
}

fn progress(rng: &mut Rng) -> Progress {
    let [next, started, ended, dropped] = [(); 4].map(|()| absurd::number(rng));
    Progress { next, started, ended, dropped, starved: rng.chance(500_000) }
}

/// One thing that a worker may say of a run that it was given.
fn lie(rng: &mut Rng, hand: &mut Hand, run: RunId) -> Message {
    use RunState::{Ended, Parked as Waits, Prepared, Running, Stopping};
    let totals: Box<Totals> = Box::new(absurd::totals(rng));
    match rng.at_most(12) {
        0 => {
            let reason = String::new();
            let ends = [RunEnd::Completed, RunEnd::Stopped, RunEnd::Failed { reason }];
            let mut end = hand.end(run, ends[rng.at_most(2) as usize].clone(), absurd::at(rng), 0);
            let (from, until, dropped) = (absurd::at(rng), absurd::at(rng), absurd::number(rng));
            end.parked.push(Parked { from, until, dropped }).unwrap();
            (end.progress, end.totals) = (progress(rng), totals);
            end.into()
        }
        1..=5 => {
            let (seq, second) = (hand.seq, absurd::number(rng) as u32);
            let mut report = hand.report(run, seq, second, 0);
            (report.progress, report.totals) = (progress(rng), totals);
            report.into()
        }
        _ => {
            let states = [Prepared, Running, Running, Running, Waits, Stopping, Ended];
            let listed = hand.list(run, states[rng.at_most(6) as usize]);
            (listed.progress, listed.ceiling) = (progress(rng), absurd::number(rng));
            listed.plan_time = Some(absurd::at(rng));
            let mut beat = hand.beat();
            let [cores, free, size, room] = [(); 4].map(|()| absurd::number(rng));
            (beat.cores, beat.free) = (cores as u16, free as u16);
            (beat.size, beat.room) = (size as u32, Some(room as u32));
            beat.into()
        }
    }
}

/// The rig checks after every step that the manager has not halted, and all its invariants.
#[test]
fn no_number_of_a_worker_ends_a_manager_or_its_plan_time() {
    for seed in 0..60 {
        let rng = &mut absurd::rng(seed);
        let executors = [arrivals(20_000, secs(600), 2_000), timed(), rounds(3, 1_000)];
        let plan = plan(vec![workflow("w", executors[seed as usize % 3].clone())]);
        let (mut rig, mut hands) = (Rig::prompt(), [Hand::new(1, 2), Hand::new(2, 2)]);
        rig.run(plan, &mut hands);
        for _ in 0..80 {
            let hand = &mut hands[rng.at_most(1) as usize];
            if let Some(run) = hand.runs.last().map(|listed| listed.run) {
                let said = lie(rng, hand, run);
                rig.hear(hand.node, said);
            }
            rig.hear(GATE, Probe::default());
            rig.pass(millis(rng.at_most(400)));
            rig.prepare_all(&mut hands);
        }
        rig.cancel(None);
        rig.pass(secs(30));
        let ran = result(&rig).expect("it has ended").ran;
        assert!(ran < secs(90), "seed {seed}: {ran:?}");
    }
}

fn cancel_of(job: u64, fence: Fence) -> CancelPart {
    let part = PartId { job: JobId::new(job), ..PART };
    CancelPart { part, fence, workflow: None, everything: true }
}

#[test]
fn cancels_of_jobs_to_come_leave_nothing_behind() {
    let mut rig = Rig::prompt();
    (1..=100).for_each(|job| rig.hear(LIAR, cancel_of(job, gate_fence(u64::MAX))));
    assert_eq!(*rig.node.role().ledger(), Default::default());
    rig.restart();
    assert_eq!(rig.run(long(timed()), &mut [Hand::new(1, 2)]).len(), 1);
}

#[test]
fn cancels_of_unknown_jobs_do_not_pile_up_behind_a_slow_disk() {
    let mut rig = Rig::prompt();
    rig.offer(long(timed()));
    rig.is_prompt = false;
    let before = rig.node.role().group().last().get();
    (100..1_100).for_each(|job| rig.hear(LIAR, cancel_of(job, gate_fence(job + 2))));
    let piled = rig.node.role().group().last().get() - before;
    assert!(piled <= PARTS_MAX as u64, "{piled}");
    rig.cancel(None);
    rig.sync();
    assert!(rig.node.role().ledger().part(PART).unwrap().cancelled);
}

#[test]
fn fences_of_other_gates_neither_claim_nor_cancel() {
    let mut rig = Rig::prompt();
    rig.run(long(timed()), &mut [Hand::new(1, 2)]);
    let before = rig.node.role().ledger().clone();
    let fence = Fence { group: GroupId::new(u64::MAX), ..gate_fence(u64::MAX) };
    rig.hear(LIAR, Claim { part: PART, fence });
    rig.hear(LIAR, NotOwner { part: PART, owner: Some(LIAR), fence });
    rig.hear(LIAR, cancel_of(PART.job.get(), fence));
    assert_eq!(*rig.node.role().ledger(), before);
}

#[test]
fn a_cancel_is_answered_whoever_has_claimed_the_highest_fence() {
    let mut rig = Rig::prompt();
    rig.offer(long(timed()));
    rig.hear(LIAR, Claim { part: PART, fence: gate_fence(u64::MAX) });
    rig.cancel(None);
    rig.cancel(None);
    // A gate takes no report under a fence that its log has not come to.
    let is_answer = |(to, msg): &(NodeId, Message)| match msg {
        Message::PartReport(report) if *to == GATE && report.fence == gate_fence(3) => {
            matches!(report.phase, PartPhase::Ended(_))
        }
        _ => false,
    };
    assert!(rig.take().iter().any(is_answer));
}
