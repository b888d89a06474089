//! Priorities, exclusive workflows, budgets of retries, stuck runs, timeouts without gates.

use std::time::Duration;

use hyperscale_core::config::{LeaseConfig, ManagerConfig};
use hyperscale_core::ids::{JobId, PartId, RunId, WorkflowIx};
use hyperscale_core::membership::{self, Kind, MemberRole, Standing, Update};
use hyperscale_core::plan::{Datacenters, Plan, PlanTime, Priority, Site, When};
use hyperscale_core::report::{Turn, WorkflowStatus};
use hyperscale_core::stat::Stat;
use hyperscale_core::wire::{
    Begin, Offer, PartPhase, Probe, RunEnd, RunState, Schedule, Scheduled, VerdictKind, Withdraw,
};

use super::rig::*;

fn status(rig: &Rig, ix: u16) -> WorkflowStatus {
    rig.node.role().ledger().part(PART).and_then(|part| part.status(WorkflowIx::new(ix))).unwrap()
}

fn ranked(mut plan: Plan, priorities: &[Priority]) -> Plan {
    for (workflow, priority) in plan.workflows.iter_mut().zip(priorities) {
        workflow.priority = *priority;
    }
    plan
}

/// How many runs of each workflow workers were asked to prepare.
fn prepared(rig: &mut Rig, hands: &mut [Hand]) -> (Vec<RunId>, [usize; 4]) {
    let runs = rig.prepare_all(hands);
    let mut counts = [0; 4];
    for run in &runs {
        counts[usize::from(run.shard.workflow.get())] += 1;
    }
    (runs, counts)
}

fn finish(rig: &mut Rig, hand: &mut Hand, run: RunId) {
    finish_with(rig, hand, run, 0);
}

fn finish_with(rig: &mut Rig, hand: &mut Hand, run: RunId, failed: u64) {
    hand.list(run, RunState::Ended);
    rig.beat(hand);
    let mut end = hand.end(run, RunEnd::Completed, PlanTime::at(secs(1)), 5);
    end.totals.steps[0].failed = failed;
    rig.hear(hand.node, end);
    hand.runs.retain(|beat| beat.run != run);
    rig.beat(hand);
}

fn fleet(rig: &mut Rig, count: u64, cores: u16) -> Vec<Hand> {
    let mut hands = (1..=count).map(|ix| Hand::new(ix, cores)).collect::<Vec<_>>();
    for hand in &mut hands {
        rig.beat(hand);
    }
    hands
}

/// Takes a plan beside another job's part, neither of which has begun; then the only worker has
/// room for no more than `each` runs.
fn shrunk(rig: &mut Rig, hand: &mut Hand, wanted: Plan, each: u32) {
    hand.each = 99;
    rig.beat(hand);
    rig.offer(wanted);
    let part = PartId { job: JobId::new(8), ..PART };
    let other = Box::new(plan(vec![workflow("other", rounds(1, 5))]));
    rig.hear(GATE, Offer { part, fence: gate_fence(1), plan: other });
    assert_eq!(rig.node.role().ledger().parts().count(), 2);
    hand.each = each;
    rig.beat(hand);
}

#[test]
fn a_part_is_taken_as_a_whole_or_not_at_all() {
    let mut rig = Rig::prompt();
    let mut hands = [Hand { each: 3, ..Hand::new(1, 1) }];
    rig.beat(&mut hands[0]);
    let one = |name: &str| workflow(name, rounds(1, 5));
    rig.offer(plan(vec![one("a"), one("b")]));
    let mut offer = |job: u64, count: usize| {
        let part = PartId { job: JobId::new(job), ..PART };
        let names = ["a", "b"].into_iter().take(count);
        let plan = Box::new(plan(names.map(one).collect()));
        rig.hear(GATE, Offer { part, fence: gate_fence(job), plan });
        rig.last_phase()
    };
    assert_eq!(offer(8, 2), Some(PartPhase::Full), "two of three are kept for the first");
    assert_eq!(offer(9, 1), Some(PartPhase::Accepted));
    assert_eq!(offer(10, 1), Some(PartPhase::Full));
    let withdrawn = Withdraw { part: PartId { job: JobId::new(9), ..PART }, offer: gate_fence(9) };
    rig.hear(GATE, withdrawn);
    assert_eq!(rig.node.role().ledger().parts().count(), 1);
    rig.begin();
    assert_eq!(prepared(&mut rig, &mut hands).1, [1, 1, 0, 0]);
}

#[test]
fn a_part_with_an_exclusive_workflow_is_taken_when_a_worker_is_idle_and_keeps_it() {
    let mut rig = Rig::prompt();
    let mut hands = [1, 2].map(|ix| Hand { each: 3, ..Hand::new(ix, 1) });
    hands.iter_mut().for_each(|hand| rig.beat(hand));
    let one = |priority| ranked(plan(vec![workflow("w", rounds(1, 5))]), &[priority]);
    let runs = rig.run(one(Priority::Auto), &mut hands);
    assert_eq!(runs.len(), 1);
    let mut offer = |job: u64, priority| {
        let part = PartId { job: JobId::new(job), ..PART };
        rig.hear(GATE, Offer { part, fence: gate_fence(job), plan: Box::new(one(priority)) });
        rig.last_phase()
    };
    assert_eq!(offer(8, Priority::Exclusive), Some(PartPhase::Accepted));
    assert_eq!(offer(9, Priority::Exclusive), Some(PartPhase::Full), "the idle one is spoken for");
    assert_eq!(offer(10, Priority::High), Some(PartPhase::Accepted), "beside what runs");
}

#[test]
fn an_exclusive_part_finds_the_worker_that_it_was_promised() {
    let one = |vus, priority| ranked(plan(vec![workflow("w", rounds(vus, 5))]), &[priority]);
    let part = PartId { job: JobId::new(8), ..PART };
    let offer = |rig: &mut Rig| {
        let plan = Box::new(one(1, Priority::Exclusive));
        rig.hear(GATE, Offer { part, fence: gate_fence(8), plan });
        rig.last_phase()
    };
    let mut rig = Rig::prompt();
    let mut hands = fleet(&mut rig, 3, 1);
    rig.offer(one(1, Priority::Auto));
    assert_eq!(offer(&mut rig), Some(PartPhase::Full), "the other has no worker yet");
    rig.begin();
    assert_eq!(rig.prepare_all(&mut hands).len(), 1);
    assert_eq!(offer(&mut rig), Some(PartPhase::Accepted));

    let mut rig = Rig::prompt();
    let mut hands = fleet(&mut rig, 3, 1);
    assert_eq!(offer(&mut rig), Some(PartPhase::Accepted));
    rig.offer(one(40, Priority::Auto));
    rig.begin();
    rig.prepare_all(&mut hands);
    let idle: Vec<bool> = hands.iter().map(|hand| hand.runs.is_empty()).collect();
    assert_eq!(idle, [true, false, false]);
    let begin = Begin { part, fence: gate_fence(9), offer: gate_fence(8), start_in: secs(0) };
    rig.hear(GATE, begin);
    let runs = rig.prepare_all(&mut hands);
    assert_eq!((runs.len(), runs[0].shard.job), (1, part.job));
}

#[test]
fn a_part_that_is_alone_waits_for_nothing_of_its_own() {
    let mut rig = Rig::prompt();
    let mut hands = [Hand { each: 1, ..Hand::new(1, 1) }];
    rig.beat(&mut hands[0]);
    let one = |name: &str| workflow(name, arrivals(100, secs(60), 10));
    rig.offer(plan(vec![one("a"), one("b"), one("c")]));
    rig.begin();
    assert_eq!(prepared(&mut rig, &mut hands).1, [1, 1, 1, 0]);
}

fn elsewhere_too() -> Datacenters {
    let site = |name: &str| Site { name: name.into(), weight: 1 };
    Datacenters::Named(vec![site("dc"), site("other")].try_into().unwrap())
}

/// One workflow and one that follows it, of a part whose job has another part elsewhere.
fn coordinated(rig: &mut Rig, hand: &mut Hand) {
    let one = |name: &str| workflow(name, rounds(2, 5));
    let mut wanted = plan(vec![one("main"), after(one("next"), &[0], When::Ok)]);
    wanted.datacenters = elsewhere_too();
    let run = rig.run(wanted, std::slice::from_mut(hand))[0];
    rig.hear(GATE, Probe { number: 1 });
    finish(rig, hand, run);
    assert_eq!(status(rig, 0), WorkflowStatus::Completed);
}

fn scheduled(wait: Duration) -> Schedule {
    scheduled_one(1, wait)
}

fn scheduled_one(ix: u16, wait: Duration) -> Schedule {
    let turn = Scheduled { workflow: WorkflowIx::new(ix), turn: Turn::Start(wait) };
    Schedule { part: PART, fence: gate_fence(3), workflows: vec![turn].try_into().unwrap() }
}

#[test]
fn what_follows_in_several_datacenters_starts_when_the_gate_says_and_another_leader_keeps_to_it() {
    let mut rig = Rig::prompt();
    let mut hands = [Hand::new(1, 2)];
    coordinated(&mut rig, &mut hands[0]);
    rig.live(secs(5), &mut hands);
    assert_eq!(status(&rig, 1), WorkflowStatus::Pending, "the other datacenter is not known");
    rig.hear(GATE, scheduled(secs(4)));
    rig.hear(GATE, scheduled(secs(60)));
    rig.restart();
    rig.live(secs(2), &mut hands);
    assert_eq!(status(&rig, 1), WorkflowStatus::Pending);
    rig.live(millis(2_500), &mut hands);
    rig.prepare_all(&mut hands);
    rig.live(secs(1), &mut hands);
    assert_eq!(status(&rig, 1), WorkflowStatus::Running);
    let part = rig.node.role().ledger().parts().next().unwrap();
    assert!(!part.workflows[1].is_alone);
}

#[test]
fn a_start_that_a_gate_decided_without_this_datacenter_waits_for_all_before_it_here() {
    let mut rig = Rig::prompt();
    let mut hands = [Hand::new(1, 2)];
    let one = |name: &str| workflow(name, rounds(2, 5));
    let mut wanted = plan(vec![one("a"), one("b"), after(one("next"), &[0, 1], When::Ok)]);
    wanted.datacenters = elsewhere_too();
    let runs = rig.run(wanted, &mut hands);
    let (a, b) = (runs[0], runs[1]);
    assert_eq!([a, b].map(|run| run.shard.workflow.get()), [0, 1]);
    finish_with(&mut rig, &mut hands[0], b, 5);
    assert_eq!(
        [status(&rig, 0), status(&rig, 1)],
        [WorkflowStatus::Running, WorkflowStatus::Completed]
    );
    rig.hear(GATE, scheduled_one(2, Duration::ZERO));
    rig.live(secs(1), &mut hands);
    assert_eq!(status(&rig, 2), WorkflowStatus::Pending, "one before it still runs here");
    finish(&mut rig, &mut hands[0], a);
    rig.hear(GATE, scheduled_one(2, Duration::ZERO));
    rig.live(secs(1), &mut hands);
    assert_ne!(status(&rig, 2), WorkflowStatus::Pending);
}

#[test]
fn a_datacenter_that_hears_no_gate_decides_by_itself_and_says_so() {
    let mut rig = Rig::prompt();
    let mut hands = [Hand::new(1, 2)];
    coordinated(&mut rig, &mut hands[0]);
    rig.live(secs(8), &mut hands);
    assert_eq!(status(&rig, 1), WorkflowStatus::Pending);
    rig.live(secs(4), &mut hands);
    assert_eq!(status(&rig, 1), WorkflowStatus::Dispatched);
    assert_eq!(rig.count(Stat::ScheduledAlone), 1);
    let run = rig.prepare_all(&mut hands)[0];
    finish(&mut rig, &mut hands[0], run);
    let part = rig.node.role().ledger().parts().next().unwrap();
    assert!(part.result().workflows[1].reason.contains("no gate said when"));
}

#[test]
fn the_higher_goes_first_where_room_is_short() {
    let of = |priorities: &[Priority], each: u32| {
        let mut rig = Rig::prompt();
        let mut hands = [Hand::new(1, 1)];
        let all = priorities.iter().map(|_| workflow("w", rounds(1, 5)));
        let mut plan = plan(all.collect());
        for (ix, workflow) in plan.workflows.iter_mut().enumerate() {
            workflow.name = format!("w{ix}");
        }
        shrunk(&mut rig, &mut hands[0], ranked(plan, priorities), each);
        rig.begin();
        prepared(&mut rig, &mut hands).1
    };
    assert_eq!(of(&[Priority::Low, Priority::High], 1), [0, 1, 0, 0]);
    assert_eq!(of(&[Priority::Low, Priority::Normal], 1), [0, 1, 0, 0]);
    assert_eq!(of(&[Priority::Auto, Priority::Normal], 1), [1, 0, 0, 0]);
    assert_eq!(of(&[Priority::Low, Priority::High], 2), [1, 1, 0, 0], "there is room for both");
}

#[test]
fn workflows_share_a_worker_that_has_room_and_wait_for_one_that_has_none() {
    let mut rig = Rig::prompt();
    let mut hands = [Hand::new(1, 1)];
    let one = |name: &str| workflow(name, rounds(1, 5));
    let wanted = plan(vec![one("a"), one("b"), one("c"), one("d")]);
    shrunk(&mut rig, &mut hands[0], wanted, 3);
    rig.begin();
    let (runs, counts) = prepared(&mut rig, &mut hands);
    assert_eq!(counts, [1, 1, 1, 0]);
    finish(&mut rig, &mut hands[0], runs[1]);
    assert_eq!(prepared(&mut rig, &mut hands).1, [0, 0, 0, 1]);
}

#[test]
fn what_takes_more_than_there_is_waits_until_all_is_free_and_lower_ones_behind_it() {
    let mut rig = Rig::prompt();
    let mut hands = [Hand::new(1, 1)];
    let wanted = [("small", 1), ("large", 64), ("low", 1)];
    let wanted = wanted.map(|(name, vus)| workflow(name, rounds(vus, 5)));
    let priorities = [Priority::Auto, Priority::Auto, Priority::Low];
    shrunk(&mut rig, &mut hands[0], ranked(plan(wanted.to_vec()), &priorities), 3);
    rig.begin();
    let (runs, counts) = prepared(&mut rig, &mut hands);
    assert_eq!(counts, [1, 0, 0, 0]);
    finish(&mut rig, &mut hands[0], runs[0]);
    assert_eq!(prepared(&mut rig, &mut hands).1, [0, 8, 0, 0], "all of it, on the one core");
}

#[test]
fn a_shard_without_a_worker_goes_on_whenever_one_has_room() {
    let mut rig = Rig::prompt();
    let mut hands = [Hand::new(1, 1)];
    rig.run(plan(vec![workflow("a", arrivals(100, secs(60), 10))]), &mut hands);
    rig.live(secs(2), &mut hands);
    rig.take();
    rig.pass(secs(40));
    assert_eq!((status(&rig, 0), rig.count(Stat::RunLost)), (WorkflowStatus::Running, 1));
    assert_eq!(rig.prepares(), []);
    let mut back = Hand { boot: boot_of(9), ..Hand::new(1, 1) };
    rig.beat(&mut back);
    let prepares = rig.prepares();
    let first: Vec<u64> = prepares.iter().map(|(_, prepare)| prepare.slice.first).collect();
    assert!(matches!(first[..], [4_100..4_300]), "nobody catches up: {first:?}");
}

#[test]
fn a_workflow_starts_without_a_shard_that_finds_no_worker_and_that_follows() {
    let mut rig = Rig::prompt();
    let mut hands = vec![Hand::new(1, 1), Hand::new(2, 1)];
    hands.iter_mut().for_each(|hand| rig.beat(hand));
    rig.offer(plan(vec![workflow("a", arrivals(2_000, secs(60), 200))]));
    rig.begin();
    hands.truncate(1);
    assert_eq!(rig.prepare_all(&mut hands).len(), 1);
    rig.live(secs(8), &mut hands);
    assert_eq!(status(&rig, 0), WorkflowStatus::Dispatched);
    rig.live(secs(10), &mut hands);
    assert_eq!(status(&rig, 0), WorkflowStatus::Running);
    rig.take();
    rig.beat(&mut Hand::new(3, 1));
    let prepares = rig.prepares();
    assert_eq!(prepares.len(), 1);
    assert!(prepares[0].1.slice.first > 0);
    let part = rig.node.role().ledger().parts().next().unwrap();
    let missing = part.workflows[0].losses.iter().map(|loss| loss.items).sum::<u64>();
    assert_eq!(missing, prepares[0].1.slice.first);
}

#[test]
fn an_exclusive_workflow_waits_for_an_idle_worker_and_others_wait_behind_it() {
    let mut rig = Rig::prompt();
    let mut hands = fleet(&mut rig, 1, 2);
    let one = |name: &str| workflow(name, rounds(1, 5));
    let wanted = vec![
        one("long"),
        one("short"),
        after(one("alone"), &[1], When::Ok),
        after(one("low"), &[1], When::Ok),
    ];
    let (auto, low) = (Priority::Auto, Priority::Low);
    rig.offer(ranked(plan(wanted), &[auto, auto, Priority::Exclusive, low]));
    rig.begin();
    let (runs, counts) = prepared(&mut rig, &mut hands);
    assert_eq!(counts, [1, 1, 0, 0]);
    // What an exclusive workflow waits for goes first.
    assert_eq!(runs[0].shard.workflow, WorkflowIx::new(1));
    finish(&mut rig, &mut hands[0], runs[0]);
    assert_eq!(prepared(&mut rig, &mut hands).1, [0; 4], "a core is free, no worker is idle");
    assert_eq!(
        (status(&rig, 2), status(&rig, 3)),
        (WorkflowStatus::Pending, WorkflowStatus::Pending)
    );
    assert_eq!(rig.count(Stat::ExclusiveAwaited), 1);
    finish(&mut rig, &mut hands[0], runs[1]);
    let (alone, counts) = prepared(&mut rig, &mut hands);
    assert_eq!(counts, [0, 0, 1, 0], "a core is left, and nobody joins it");
    finish(&mut rig, &mut hands[0], alone[0]);
    assert_eq!(prepared(&mut rig, &mut hands).1, [0, 0, 0, 1]);
}

#[test]
fn an_exclusive_workflow_that_finds_no_idle_worker_fails_and_frees_the_queue() {
    let config = ManagerConfig { cores_wait: secs(6), ..ManagerConfig::new(MANAGER, "dc") };
    let mut rig = Rig::new(config);
    let mut hands = fleet(&mut rig, 1, 2);
    let wanted = vec![
        workflow("long", arrivals(10, secs(60), 1)),
        after(workflow("alone", rounds(1, 5)), &[2], When::Ok),
        workflow("short", rounds(1, 5)),
        after(workflow("low", rounds(1, 5)), &[2], When::Ok),
    ];
    let (auto, low) = (Priority::Auto, Priority::Low);
    rig.offer(ranked(plan(wanted), &[auto, Priority::Exclusive, auto, low]));
    rig.begin();
    let (runs, _) = prepared(&mut rig, &mut hands);
    let short = runs.iter().find(|run| run.shard.workflow == WorkflowIx::new(2)).unwrap();
    finish(&mut rig, &mut hands[0], *short);
    assert_eq!(prepared(&mut rig, &mut hands).1, [0; 4]);
    // It rises by a rank each second: after three it goes first.
    rig.live(millis(2_500), &mut hands);
    assert_eq!(prepared(&mut rig, &mut hands).1, [0; 4]);
    rig.live(secs(1), &mut hands);
    assert_eq!(prepared(&mut rig, &mut hands).1, [0, 0, 0, 1]);
    rig.live(secs(3), &mut hands);
    assert_eq!(status(&rig, 1), WorkflowStatus::Failed);
    let part = rig.node.role().ledger().parts().next().unwrap();
    let failed = &part.result().workflows[0];
    assert_eq!(failed.reason, "no worker became free to run it alone");
}

#[test]
fn what_holds_up_a_higher_one_goes_before_what_is_higher_than_itself() {
    let mut rig = Rig::prompt();
    let wanted = vec![
        workflow("normal", rounds(1, 5)),
        workflow("first", rounds(1, 5)),
        after(workflow("urgent", rounds(1, 5)), &[1], When::Ok),
    ];
    rig.offer(ranked(plan(wanted), &[Priority::Normal, Priority::Low, Priority::High]));
    rig.begin();
    let mut hands = fleet(&mut rig, 1, 1);
    assert_eq!(prepared(&mut rig, &mut hands).1, [0, 1, 0, 0]);
}

#[test]
fn the_retries_of_a_workflow_end_it_and_the_reason_says_so() {
    let mut rig = Rig::prompt();
    let mut hand = Hand::new(1, 1);
    rig.beat(&mut hand);
    let mut plan = plan(vec![workflow("a", rounds(1, 5))]);
    plan.workflows[0].retries = 2;
    rig.offer(plan);
    rig.begin();
    for tries in 0..3 {
        let prepares = rig.prepares();
        assert_eq!(prepares.len(), 1, "try {tries}");
        hand.list(prepares[0].1.run, RunState::Refused);
        rig.beat(&mut hand);
        assert!(rig.prepares().is_empty() || tries == 2, "it waits before it tries again");
        if tries < 2 {
            rig.pass(millis(250));
        }
    }
    assert_eq!(status(&rig, 0), WorkflowStatus::Failed);
    let part = rig.node.role().ledger().parts().next().unwrap();
    assert_eq!(
        part.result().workflows[0].reason,
        "the 2 retries of the workflow are used up, at last: its worker refused it"
    );
    assert!(rig.count(Stat::RetryExhausted) > 0);
    let (spent, of_job) = (part.workflows[0].retries.used(), part.retries.used());
    assert_eq!((spent, of_job), (2, 2));
}

#[test]
fn retries_are_counted_on_by_another_life() {
    let mut rig = Rig::prompt();
    let mut hand = Hand::new(1, 1);
    rig.beat(&mut hand);
    let mut plan = plan(vec![workflow("a", rounds(1, 5))]);
    plan.workflows[0].retries = 1;
    rig.offer(plan);
    rig.begin();
    let prepares = rig.prepares();
    hand.list(prepares[0].1.run, RunState::Refused);
    rig.beat(&mut hand);
    rig.pass(millis(250));
    assert_eq!(rig.prepares().len(), 1);
    rig.restart();
    rig.beat(&mut hand);
    rig.pass(secs(1));
    let again = rig.prepares();
    hand.list(again[0].1.run, RunState::Refused);
    rig.beat(&mut hand);
    rig.pass(secs(4));
    assert!(rig.prepares().is_empty(), "one retry was allowed, and made by the life before");
    assert_eq!(status(&rig, 0), WorkflowStatus::Failed);
}

#[test]
fn a_worker_that_fails_many_shards_at_once_costs_one_retry() {
    let mut rig = Rig::prompt();
    let mut bad = Hand::new(1, 4);
    rig.beat(&mut bad);
    let mut plan = plan(vec![workflow("a", rounds(32, 5))]);
    plan.workflows[0].retries = 1;
    rig.offer(plan);
    rig.begin();
    let prepares = rig.prepares();
    let shards = prepares.len();
    assert!(shards > 1, "{shards}");
    let mut good = Hand::new(2, 8);
    rig.beat(&mut good);
    for (_, prepare) in &prepares {
        bad.list(prepare.run, RunState::Refused);
    }
    rig.beat(&mut bad);
    rig.pass(millis(250));
    let again = rig.prepares();
    assert_eq!(again.iter().filter(|(to, _)| *to == good.node).count(), shards);
    let part = rig.node.role().ledger().parts().next().unwrap();
    assert_eq!(part.workflows[0].retries.used(), 1);
}

#[test]
fn a_worker_that_is_doubted_gets_nothing_new_while_another_has_a_core() {
    let of = |silent: bool| {
        let lease = LeaseConfig { ttl: secs(12), ..LeaseConfig::default() };
        let mut rig = Rig::new(ManagerConfig { lease, ..ManagerConfig::new(MANAGER, "dc") });
        let mut hands = vec![Hand::new(1, 8), Hand::new(2, 1), Hand::new(3, 1)];
        rig.live(secs(2), &mut hands);
        for Hand { node, boot, .. } in &hands {
            let (role, standing) = (MemberRole::Worker, Standing::Alive);
            let sender =
                Update { node: *node, role, boot: *boot, incarnation: 0, standing, by: *node };
            rig.hear(
                *node,
                membership::Message { sender, kind: Kind::News, updates: Default::default() },
            );
        }
        let mut favourite = hands.remove(0);
        for _ in 0..18 {
            if !silent {
                rig.beat(&mut favourite);
            }
            rig.live(millis(500), &mut hands);
        }
        rig.offer(plan(vec![workflow("a", rounds(1, 5))]));
        rig.begin();
        let to: Vec<_> = rig.prepares().into_iter().map(|(to, _)| to).collect();
        (to, rig.count(Stat::WorkerDoubted), rig.count(Stat::WorkerLost))
    };
    assert_eq!(of(false), (vec![worker(1)], 0, 0), "it has most cores");
    let (to, doubted, lost) = of(true);
    assert_eq!((to, lost), (vec![worker(2)], 0), "its lease may last");
    assert!(doubted > 0);
}

/// Everybody comes at once, twice: at the start, and when the manager is back.
#[test]
fn a_flood_of_registrations_loses_nobody_and_moves_no_run() {
    const WORKERS: u16 = 400;
    let mut rig = Rig::prompt();
    let mut hands = fleet(&mut rig, WORKERS.into(), 1);
    let mut plan = plan(vec![workflow("a", arrivals(400_000, secs(600), 40_000))]);
    plan.workflows[0].priority = Priority::High;
    rig.offer(plan);
    rig.begin();
    let runs = rig.prepare_all(&mut hands);
    assert_eq!(runs.len(), usize::from(WORKERS));
    assert_eq!(rig.count(Stat::WorkerJoined), u64::from(WORKERS));
    rig.live(secs(2), &mut hands);
    assert_eq!(status(&rig, 0), WorkflowStatus::Running);
    rig.restart();
    rig.live(secs(2), &mut hands);
    assert_eq!(rig.count(Stat::WorkerJoined), u64::from(WORKERS));
    let count = |stat| rig.count(stat);
    assert_eq!(
        (count(Stat::RunLost), count(Stat::ShardReassigned), count(Stat::CapRefused)),
        (0, 0, 0)
    );
    assert_eq!(status(&rig, 0), WorkflowStatus::Running);
}

/// Three workers run a shard each of a workflow, a fourth is free; the first `stuck` do not get on.
fn with_stuck(stuck: usize, span: Duration) -> (Rig, Vec<RunId>, Option<VerdictKind>) {
    let config = ManagerConfig { stuck_after: secs(4), ..ManagerConfig::new(MANAGER, "dc") };
    let mut rig = Rig::new(config);
    let mut hands = fleet(&mut rig, 3, 1);
    let runs = rig.run(plan(vec![workflow("a", arrivals(3_000, secs(600), 300))]), &mut hands);
    assert_eq!(runs.len(), 3);
    hands.push(Hand::new(4, 1));
    let (mut verdict, end) = (None, rig.now + span);
    while rig.now < end {
        rig.pass(millis(500));
        let passed = rig.now.as_millis() - 1_000_000;
        for (ix, hand) in hands.iter_mut().enumerate() {
            for beat in &mut hand.runs {
                beat.state = RunState::Running;
                if ix >= stuck {
                    beat.progress.next = u64::try_from(passed).unwrap().saturating_sub(200);
                }
            }
            rig.beat(hand);
        }
        let said = rig.verdict(runs[0]);
        if said == Some(VerdictKind::Stop) {
            verdict = said;
        }
    }
    (rig, runs, verdict)
}

#[test]
fn a_run_that_is_stuck_while_others_get_on_is_given_away() {
    let (rig, _, verdict) = with_stuck(1, secs(4));
    assert_eq!(verdict, None, "not yet");
    assert_eq!(rig.count(Stat::WorkerStuck), 1);
    let (rig, _, verdict) = with_stuck(1, secs(12));
    assert_eq!(verdict, Some(VerdictKind::Stop));
    assert_eq!((rig.count(Stat::WorkerStuck), rig.count(Stat::EvictionsHeld)), (1, 0));
    assert_eq!(status(&rig, 0), WorkflowStatus::Running);
}

#[test]
fn nothing_moves_when_most_workers_seem_stuck() {
    let (rig, _, verdict) = with_stuck(2, secs(12));
    assert_eq!(verdict, None);
    assert_eq!(rig.count(Stat::EvictionsHeld), 1);
    assert_eq!(status(&rig, 0), WorkflowStatus::Running, "a part of it gets on");
}

#[test]
fn a_workflow_of_which_nothing_gets_on_fails_as_stuck() {
    let (rig, ..) = with_stuck(3, secs(4));
    assert_eq!(status(&rig, 0), WorkflowStatus::Running);
    let (rig, ..) = with_stuck(3, secs(12));
    assert_eq!(status(&rig, 0), WorkflowStatus::Cancelling);
    assert_eq!(rig.count(Stat::WorkflowStuck), 1);
}

#[test]
fn an_engine_that_never_says_that_it_stopped_holds_nothing_for_ever() {
    let mut rig = Rig::prompt();
    let mut hands = [Hand::new(1, 1)];
    let run = rig.run(plan(vec![workflow("a", arrivals(100, secs(60), 10))]), &mut hands)[0];
    rig.live(secs(2), &mut hands);
    rig.cancel(None);
    hands[0].list(run, RunState::Stopping);
    rig.live(secs(12), &mut hands);
    assert_eq!(status(&rig, 0), WorkflowStatus::Cancelling);
    rig.live(secs(3), &mut hands);
    assert_eq!(status(&rig, 0), WorkflowStatus::Cancelled);
}

#[test]
fn a_datacenter_decides_a_timeout_only_while_every_gate_is_silent() {
    let config = ManagerConfig { gate_silence: secs(6), ..ManagerConfig::new(MANAGER, "dc") };
    let mut rig = Rig::new(config);
    let mut hands = fleet(&mut rig, 1, 1);
    let mut plan = plan(vec![workflow("a", arrivals(10, secs(60), 1))]);
    plan.timeout = Some(secs(8));
    rig.offer(plan);
    rig.begin();
    rig.prepare_all(&mut hands);
    for _ in 0..14 {
        rig.hear(GATE, Probe { number: 1 });
        rig.live(secs(1), &mut hands);
    }
    assert_eq!(status(&rig, 0), WorkflowStatus::Running, "a gate is there to decide");
    rig.live(secs(5), &mut hands);
    assert_eq!(status(&rig, 0), WorkflowStatus::Running);
    // Another life waits for gates anew, and counts on how long the part ran.
    rig.restart();
    rig.live(secs(5), &mut hands);
    assert_eq!(status(&rig, 0), WorkflowStatus::Running);
    rig.live(secs(3), &mut hands);
    assert_eq!(status(&rig, 0), WorkflowStatus::Cancelling);
    assert_eq!(rig.count(Stat::PartTimedOut), 1);
    hands[0].runs.clear();
    rig.live(secs(8), &mut hands);
    let Some(PartPhase::Ended(result)) = rig.last_phase() else { panic!("not ended") };
    assert!(result.workflows[0].reason.starts_with("timed out while every gate was silent"));
}

#[test]
fn workflows_that_take_turns_start_in_turn_under_any_leader() {
    let mut rig = Rig::prompt();
    let mut hands = [Hand::new(1, 1)];
    let one = |name: &str| workflow(name, rounds(1, 5));
    let mut run = rig.run(plan(vec![one("a"), one("b"), one("c")]), &mut hands)[0];
    for another in [false, true, false] {
        rig.live(secs(5), &mut hands);
        finish(&mut rig, &mut hands[0], run);
        if rig.node.role().ledger().parts().all(|part| part.is_ended()) {
            break;
        }
        rig.live(secs(2), &mut hands);
        if another {
            rig.restart();
            rig.live(secs(1), &mut hands);
        }
        run = rig.prepare_all(&mut hands)[0];
    }
    let part = rig.node.role().ledger().parts().next().unwrap();
    let tenths = |at: std::time::Duration| (at.as_secs_f64() * 10.0).round();
    let lived = part.result().workflows.iter().map(|one| one.lived()).collect::<Vec<_>>();
    let spans = lived.iter().map(|one| (tenths(one.from), tenths(one.until))).collect::<Vec<_>>();
    // Load starts 100 ms after every run is ready. The second leader cannot know of the two seconds
    // in which nothing ran.
    assert_eq!(spans, [(1.0, 50.0), (71.0, 120.0), (131.0, 180.0)]);
}

#[test]
fn an_offer_does_not_get_the_room_of_one_whose_acceptance_is_not_committed() {
    let mut rig = Rig::prompt();
    rig.beat(&mut Hand { each: 3, ..Hand::new(1, 1) });
    rig.is_prompt = false;
    let two = plan(["a", "b"].map(|name| workflow(name, rounds(1, 5))).into());
    rig.offer(two.clone());
    let part = PartId { job: JobId::new(8), ..PART };
    rig.hear(GATE, Offer { part, fence: gate_fence(8), plan: Box::new(two) });
    assert_eq!(rig.count(Stat::PartTurnedBack), 1);
}
