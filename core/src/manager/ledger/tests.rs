use std::time::Duration;

use super::*;
use crate::ids::{BootId, GroupId, PartIx, RunId, ShardIx, WorkflowIx};
use crate::input::Progress;
use crate::manager::models::{Reported, Saved};
use crate::plan::expression::Value;
use crate::plan::{ExternallyControlled, Handed, PerVuIterations, Workflow};
use crate::stats::{Recorder, StepTotals, Totals};
use crate::wire::encoded::Encoded;

const PART: PartId = PartId { job: JobId::new(1), part: PartIx::new(0) };
const GATE: NodeId = NodeId::new(9);
const FIRST: WorkflowIx = WorkflowIx::new(0);
const SECOND: WorkflowIx = WorkflowIx::new(1);

fn fence(index: u64) -> Fence {
    Fence { group: GroupId::new(1), index: LogIndex::new(index) }
}

fn workflow(after: &[WorkflowIx]) -> Workflow {
    Workflow {
        after: after.to_vec().try_into().unwrap(),
        graceful_stop: Duration::ZERO,
        ..Workflow::new(
            "w",
            Executor::PerVuIterations(PerVuIterations {
                vus: 2,
                iterations: 10,
                max_duration: Duration::from_secs(60),
            }),
            BoundedVec::new(),
        )
    }
}

fn accept() -> ManagerCommand {
    let plan = Plan {
        seed: 1,
        cleanup_timeout: Default::default(),
        ..Plan::new("p", "demo", vec![workflow(&[]), workflow(&[FIRST])].try_into().unwrap())
    };
    ManagerCommand::Accept { part: PART, gate: GATE, fence: fence(1), plan: Box::new(plan) }
}

fn begin() -> ManagerCommand {
    ManagerCommand::Begin { part: PART, gate: GATE, fence: fence(2) }
}

fn cancel(workflow: Option<WorkflowIx>) -> ManagerCommand {
    ManagerCommand::Cancel { part: PART, gate: GATE, fence: fence(3), workflow, everything: false }
}

fn split(workflow: WorkflowIx, shards: u16) -> ManagerCommand {
    ManagerCommand::Split { part: PART, workflow, shards }
}

fn shard(ix: u16) -> ShardId {
    ShardId { job: PART.job, workflow: FIRST, shard: ShardIx::new(ix) }
}

fn assign(ix: u16, first: u64) -> ManagerCommand {
    let worker = NodeId::new(20 + u64::from(ix));
    ManagerCommand::Assign {
        shard: shard(ix),
        worker,
        boot: BootId::new(1),
        first,
        ttl: Duration::ZERO,
    }
}

fn started() -> ManagerCommand {
    ManagerCommand::Started { part: PART, workflow: FIRST, at: Duration::from_secs(3) }
}

fn advanced(run: RunId, seconds: u64, ceiling: u64) -> ManagerCommand {
    ManagerCommand::ItemsReserved {
        part: PART,
        workflow: FIRST,
        plan_time: PlanTime::at(Duration::from_secs(seconds)),
        ceilings: vec![(run, ceiling)].try_into().unwrap(),
    }
}

fn run(ix: u16, index: u64) -> RunId {
    RunId { shard: shard(ix), fence: fence(index) }
}

fn end_run(run: RunId, outcome: RunOutcome, iterations: u64) -> ManagerCommand {
    ManagerCommand::EndRun {
        run,
        outcome,
        ceiling: 4,
        until: PlanTime::at(Duration::from_secs(3)),
        measured: PlanTime::at(Duration::from_secs(3)),
        progress: Progress::default(),
        totals: Box::new(Totals { iterations, ..Totals::default() }),
        covered_ms: 3000,
        losses: BoundedVec::new(),
    }
}

fn end_workflow(workflow: WorkflowIx, status: WorkflowStatus) -> ManagerCommand {
    ManagerCommand::EndWorkflow {
        part: PART,
        workflow,
        status,
        reason: String::new(),
        plan_time: PlanTime::at(Duration::from_secs(4)),
        start_skew_ns: 7,
        losses: BoundedVec::new(),
    }
}

/// A ledger with its next index.
struct Log(ManagerLedger, u64);

impl Log {
    fn new(commands: &[ManagerCommand]) -> Self {
        let mut log = Self(ManagerLedger::default(), 0);
        for command in commands {
            assert_eq!(log.apply(command), Applied::Changed, "{command:?}");
        }
        log
    }

    fn apply(&mut self, command: &ManagerCommand) -> Applied {
        self.1 += 1;
        let applied = self.0.apply(LogIndex::new(self.1), command);
        self.0.check_all().unwrap();
        applied
    }

    /// The command must change nothing.
    fn ignores(&mut self, command: &ManagerCommand) {
        let before = self.0.clone();
        assert_eq!(self.apply(command), Applied::Ignored, "{command:?}");
        assert_eq!(self.0, before);
    }

    fn status(&self, workflow: WorkflowIx) -> Option<WorkflowStatus> {
        self.0.part(PART).and_then(|part| part.status(workflow))
    }
}

/// Entries 1 to 7: two runs, of entries 4 and 5, of a running workflow.
fn running() -> Log {
    let run_4 = run(0, 4);
    let commands = [
        accept(),
        begin(),
        split(FIRST, 2),
        assign(0, 0),
        assign(1, 0),
        started(),
        advanced(run_4, 1, 8),
    ];
    Log::new(&commands)
}

#[test]
fn what_was_done_is_not_done_again() {
    let mut log = running();
    for command in [accept(), begin(), split(FIRST, 2), assign(0, 0), started()] {
        log.ignores(&command);
    }
    let _ = log.apply(&end_run(run(0, 4), RunOutcome::Completed, 5));
    log.ignores(&end_run(run(0, 4), RunOutcome::Completed, 5));
    log.ignores(&end_run(run(0, 4), RunOutcome::Lost, 3));
    log.ignores(&assign(0, 9));
    assert_eq!(log.0.workflow(WorkflowKey::of(shard(0))).unwrap().totals.iterations, 5);
}

#[test]
fn nothing_moves_out_of_order() {
    let mut log = Log::new(&[accept()]);
    log.ignores(&split(FIRST, 1));
    assert_eq!(log.apply(&begin()), Applied::Changed);
    log.ignores(&split(SECOND, 1));
    log.ignores(&split(FIRST, 0));
    log.ignores(&split(FIRST, 3));
    log.ignores(&assign(0, 0));
    log.ignores(&started());
    log.ignores(&advanced(run(0, 4), 1, 8));
    log.ignores(&ManagerCommand::Close { part: PART });
}

#[test]
fn reservations_and_plan_time_never_go_down() {
    let mut log = running();
    let _ = log.apply(&advanced(run(0, 4), 0, 2));
    let _ = log.apply(&advanced(run(0, 3), 0, 99));
    let state = log.0.workflow(WorkflowKey::of(shard(0))).unwrap();
    assert_eq!(state.plan_time, Some(PlanTime::at(Duration::from_secs(1))));
    assert_eq!(state.shards[0].open().unwrap().reserved, 8);
}

#[test]
fn a_replacement_declares_the_gap_before_it() {
    let mut log = running();
    let _ = log.apply(&end_run(run(0, 4), RunOutcome::Lost, 2));
    let _ = log.apply(&advanced(run(1, 5), 6, 8));
    assert_eq!(log.apply(&assign(0, 7)), Applied::Changed);
    let state = log.0.workflow(WorkflowKey::of(shard(0))).unwrap();
    let at = |seconds| PlanTime::at(Duration::from_secs(seconds));
    let gap = Loss {
        part: PartIx::new(0),
        shard: ShardIx::new(0),
        worker: NodeId::new(20),
        kind: LossKind::Unserved,
        from: at(3),
        until: at(6),
        items: 3,
        numbers: None,
    };
    assert_eq!(state.losses.to_vec(), [gap]);
    assert_eq!(state.totals.dropped, 3);
    assert_eq!(state.shards[0].open().unwrap().joined, at(6));
    assert_eq!(log.0.part(PART).unwrap().lost.len(), 1);
}

#[test]
fn a_workflow_ends_after_its_runs_and_once() {
    let mut log = running();
    log.ignores(&end_workflow(FIRST, WorkflowStatus::Completed));
    let _ = log.apply(&end_run(run(0, 4), RunOutcome::Completed, 10));
    let _ = log.apply(&end_run(run(1, 5), RunOutcome::Completed, 10));
    log.ignores(&end_workflow(FIRST, WorkflowStatus::Running));
    assert_eq!(log.apply(&end_workflow(FIRST, WorkflowStatus::Completed)), Applied::Changed);
    for status in [WorkflowStatus::Completed, WorkflowStatus::Failed, WorkflowStatus::Cancelled] {
        log.ignores(&end_workflow(FIRST, status));
    }
    log.ignores(&cancel(Some(FIRST)));
    let result = log.0.part(PART).unwrap().result();
    let done = &result.workflows[0];
    assert_eq!((done.totals.iterations, done.covered_ms, done.planned_ms), (20, 6000, 6000));
    assert_eq!(done.start_skew, Duration::from_nanos(7));
    assert_eq!(log.apply(&split(SECOND, 1)), Applied::Changed);
}

#[test]
fn a_cancel_beats_completion_until_that_is_committed() {
    let mut log = running();
    let _ = log.apply(&end_run(run(0, 4), RunOutcome::Completed, 5));
    assert_eq!(log.apply(&cancel(None)), Applied::Changed);
    let _ = log.apply(&end_run(run(1, 5), RunOutcome::Completed, 6));
    log.ignores(&end_workflow(FIRST, WorkflowStatus::Completed));
    assert_eq!(log.apply(&end_workflow(FIRST, WorkflowStatus::Cancelled)), Applied::Changed);
    assert_eq!(log.status(SECOND), Some(WorkflowStatus::Cancelled));
    log.ignores(&cancel(None));
    assert!(log.0.part(PART).unwrap().result().cancelled);
    assert_eq!(log.apply(&ManagerCommand::Close { part: PART }), Applied::Changed);
    for command in [accept(), begin(), cancel(None)] {
        log.ignores(&command);
    }
}

#[test]
fn a_failure_of_the_part_stops_what_runs_and_skips_what_waits() {
    let mut log = running();
    let fail = |workflow| {
        let reason = "why".to_owned();
        ManagerCommand::Fail { part: PART, workflow, reason }
    };
    assert_eq!(log.apply(&fail(None)), Applied::Changed);
    assert_eq!(log.status(FIRST), Some(WorkflowStatus::Cancelling));
    assert_eq!(log.status(SECOND), Some(WorkflowStatus::Skipped));
    log.ignores(&fail(None));
    log.ignores(&fail(Some(FIRST)));
    log.ignores(&assign(0, 0));
}

#[test]
fn an_offer_is_renewed_until_it_is_begun() {
    let mut log = Log::new(&[accept()]);
    log.ignores(&accept());
    let ManagerCommand::Accept { plan, .. } = accept() else { return };
    let again = ManagerCommand::Accept { part: PART, gate: NodeId::new(8), fence: fence(2), plan };
    assert_eq!(log.apply(&again), Applied::Changed);
    let part = log.0.part(PART).unwrap();
    assert_eq!((part.offer, part.gate), (fence(2), NodeId::new(8)));
    log.ignores(&begin());
}

/// A part of job `id` with a plan whose name is so long, and a command that ends its only run with
/// these totals and losses.
fn run_of(log: &mut Log, id: u64, name: usize, totals: &Totals) -> Applied {
    let ManagerCommand::Accept { gate, fence: offer, mut plan, .. } = accept() else { panic!() };
    let part = PartId { job: JobId::new(id), part: PART.part };
    plan.name = "p".repeat(name);
    let taken = log.0.apply(
        LogIndex::new(log.1 + 1),
        &ManagerCommand::Accept { part, gate, fence: offer, plan },
    );
    let shard = ShardId { job: part.job, ..shard(0) };
    let index = log.1 + 4;
    log.1 += 5;
    let loss = Loss {
        part: PART.part,
        shard: shard.shard,
        worker: NodeId::new(u64::MAX),
        kind: LossKind::Parked,
        from: PlanTime::at(Duration::new(600_000, 999_999_999)),
        until: PlanTime::at(Duration::new(600_000, 999_999_999)),
        items: u64::MAX >> 8,
        numbers: None,
    };
    let (worker, boot) = (NodeId::new(20), BootId::new(1));
    let run = RunId { shard, fence: fence(index) };
    let ManagerCommand::EndRun { outcome, ceiling, until, progress, covered_ms, .. } =
        end_run(run, RunOutcome::Failed { reason: "r".repeat(100_000) }, 1)
    else {
        panic!()
    };
    let commands = [
        ManagerCommand::Begin { part, gate, fence: fence(2) },
        ManagerCommand::Split { part, workflow: FIRST, shards: 1 },
        ManagerCommand::Assign { shard, worker, boot, first: 0, ttl: Duration::MAX },
        ManagerCommand::EndRun {
            run,
            outcome,
            ceiling,
            until,
            measured: until,
            progress,
            totals: Box::new(totals.clone()),
            covered_ms,
            losses: vec![loss; limits::LOSSES_MAX].try_into().unwrap(),
        },
    ];
    for (at, command) in (index - 2..).zip(&commands) {
        let _ = log.0.apply(LogIndex::new(at), command);
    }
    taken
}

#[test]
fn the_largest_ledger_fits_into_a_snapshot_and_plans_without_room_are_refused() {
    let mut recorder = Recorder::new();
    (0..100).for_each(|n| recorder.record(3_500_000_000 - n * 20_000_000));
    let mut one = recorder.snapshot();
    (0..40).for_each(|_| one.merge(&one.clone()));
    let [duration, latency, blocked] = [one.clone(), one.clone(), one.clone()];
    let [connecting, sending] = [one.clone(), one.clone()];
    let [waiting, receiving] = [one.clone(), one.clone()];
    let step = StepTotals { duration, latency, blocked, connecting, ..StepTotals::default() };
    let step = StepTotals { sending, waiting, receiving, ..step };
    let steps = vec![step; limits::STEPS_MAX].try_into().unwrap();
    let handed = Handed::new(&Value::Text(vec![b'h'; limits::HANDED_BYTES_MAX]));
    let handed = vec![handed; limits::HANDED_MAX].try_into().unwrap();
    let totals = Totals { steps, handed, ..Totals::default() };
    let mut log = Log(ManagerLedger::default(), 0);
    let each = limits::PLANS_LIVE_BYTES_MAX / limits::PARTS_MAX - 1_000;
    for id in 1..limits::PARTS_MAX as u64 {
        assert_eq!(run_of(&mut log, id, each, &totals), Applied::Changed);
    }
    assert_eq!(run_of(&mut log, 1_000, each + 100_000, &totals), Applied::Ignored, "no room");
    assert_eq!(run_of(&mut log, 1_000, each, &totals), Applied::Changed);
    log.0.check_all().unwrap();
    let ended = log.0.workflow(WorkflowKey { job: JobId::new(7), workflow: FIRST }).unwrap();
    assert!(ended.totals.coarse > 0 && ended.losses.len() == limits::LOSSES_MAX);
    assert_eq!(ended.totals.steps[0].duration.count(), one.count(), "no count is lost");
    let bytes = crate::wire::codec::encode(&log.0, limits::SNAPSHOT_MAX).unwrap().len();
    assert!(bytes > limits::SNAPSHOT_MAX / 2, "{bytes} bytes are not the worst case");
}

#[test]
fn the_workflows_of_a_part_share_their_room_for_losses() {
    let mut log = running();
    let part = log.0.part(PART).unwrap();
    assert_eq!(
        (part.losses_max(FIRST), part.losses_max(SECOND)),
        (limits::LOSSES_MAX, limits::LOSSES_MAX)
    );
    let _ = log.apply(&end_run(run(0, 4), RunOutcome::Lost, 2));
    let _ = log.apply(&advanced(run(1, 5), 6, 8));
    let _ = log.apply(&assign(0, 7));
    let part = log.0.part(PART).unwrap();
    assert_eq!(
        (part.losses_max(FIRST), part.losses_max(SECOND)),
        (limits::LOSSES_MAX, limits::LOSSES_MAX - 1)
    );
}

#[test]
fn an_offer_expires_once_and_not_when_it_was_begun_cancelled_or_renewed() {
    let expire = |offer| ManagerCommand::Expire { part: PART, offer: fence(offer) };
    Log::new(&[accept(), begin()]).ignores(&expire(1));
    Log::new(&[accept(), cancel(None)]).ignores(&expire(1));
    Log::new(&[accept()]).ignores(&expire(0));
    Log::new(&[accept(), expire(1), expire(5)]).ignores(&expire(1));
}

#[test]
fn totals_are_saved_for_the_open_run_alone() {
    let report =
        Reported { seq: 1, second: 1, progress: Progress::default(), totals: Box::default() };
    let saved = Saved { second: 1, seen_from: None, report: Encoded::new(&report) };
    let save = |index| ManagerCommand::Save { run: run(0, index), saved: saved.clone() };
    let mut log = Log::new(&[accept(), begin(), split(FIRST, 1), assign(0, 0), save(4)]);
    log.ignores(&save(3));
    assert_eq!(log.apply(&end_run(run(0, 4), RunOutcome::Lost, 1)), Applied::Changed);
    log.ignores(&save(4));
}

#[test]
fn a_successor_that_skips_items_or_comes_late_leaves_a_declared_gap() {
    for (first, seconds, gaps) in [(4, 3, 0), (6, 3, 1), (4, 9, 1)] {
        let log = Log::new(&[
            accept(),
            begin(),
            split(FIRST, 1),
            assign(0, 0),
            started(),
            advanced(run(0, 4), seconds, 4),
            end_run(run(0, 4), RunOutcome::Stopped, 1),
            assign(0, first),
        ]);
        assert_eq!(log.0.workflow(WorkflowKey::of(shard(0))).unwrap().losses.len(), gaps);
    }
}

#[test]
fn an_older_number_of_vus_does_not_replace_a_newer() {
    let mut accept = accept();
    let ManagerCommand::Accept { plan, .. } = &mut accept else { return };
    let (duration, graceful_ramp_down) = (Duration::from_secs(9), Duration::ZERO);
    let told = ExternallyControlled { vus: 1, max_vus: 9, duration, graceful_ramp_down };
    plan.workflows[0].executor = Executor::ExternallyControlled(told);
    let scale = |at, vus| ManagerCommand::Scale {
        part: PART,
        gate: GATE,
        fence: fence(at),
        workflow: FIRST,
        vus,
    };
    Log::new(&[accept, begin(), scale(7, 3)]).ignores(&scale(6, 5));
}

#[test]
fn a_run_answers_for_its_shard_from_its_first_reservation_on() {
    let log = Log::new(&[
        accept(),
        begin(),
        split(FIRST, 1),
        assign(0, 0),
        started(),
        advanced(run(0, 4), 2, 4),
    ]);
    assert_eq!(log.0.shard(shard(0)).unwrap().open().unwrap().joined.second(), 2);
}
