//! An entry that was proposed before another was committed changes nothing that the other decided.

use std::time::Duration;

use hyperscale_core::gate::GateCommand;
use hyperscale_core::gate::models::{CancelCause, Decision, Retention};
use hyperscale_core::ids::{DiskId, JobId, LogIndex, NodeId, PartId, PartIx, WorkflowIx};
use hyperscale_core::plan::{Datacenters, Plan, Site};
use hyperscale_core::report::Turn;

use super::history::Log;
use super::world::plan;

/// The first job of a log, and the fence of its owner.
const JOB: JobId = JobId::new(2);
const OWNER: LogIndex = LogIndex::new(2);

fn created(datacenters: Datacenters) -> Log {
    let mut plan = Plan { datacenters, ..plan("p") };
    let mut second = plan.workflows[0].clone();
    second.after.push(WorkflowIx::new(0)).unwrap();
    plan.workflows.push(second).unwrap();
    let mut log = Log::new();
    assert_eq!(log.create(&plan), JOB);
    log
}

fn placed() -> Log {
    let mut log = created(Datacenters::Any(2));
    assert!(changes(&mut log, place(0, "east")) && changes(&mut log, place(1, "west")));
    log
}

fn place(part: u8, datacenter: &str) -> GateCommand {
    let (part, datacenter) =
        (PartId { job: JOB, part: PartIx::new(part.into()) }, datacenter.to_owned());
    GateCommand::Place { part, datacenter, owner: OWNER, decision: Decision::default() }
}

fn begin() -> GateCommand {
    let offers = [3, 4].map(LogIndex::new).to_vec().try_into().unwrap();
    GateCommand::Begin { job: JOB, offers, owner: OWNER, time: Default::default() }
}

fn cancel(workflow: Option<u16>, everything: bool) -> GateCommand {
    let (cause, workflow) = (CancelCause::Client, workflow.map(WorkflowIx::new));
    GateCommand::Cancel { job: JOB, cause, workflow, everything, owner: None }
}

fn changes(log: &mut Log, command: GateCommand) -> bool {
    let before = log.ledger.clone();
    log.apply(command);
    log.ledger.check_all().unwrap();
    log.ledger != before
}

#[test]
fn no_part_is_placed_once_its_job_is_begun_cancelled_or_turned_back() {
    for first in [begin(), cancel(None, false), GateCommand::TurnBack { job: JOB, owner: OWNER }] {
        let mut log = placed();
        assert!(changes(&mut log, first) && !changes(&mut log, place(0, "north")));
    }
}

#[test]
fn a_part_goes_neither_where_another_is_nor_where_its_plan_does_not_say() {
    assert!(!changes(&mut placed(), place(0, "west")));
    let east = Site { name: "east".to_owned(), weight: 1 };
    let mut log = created(Datacenters::Named(vec![east].try_into().unwrap()));
    assert_eq!(
        ["west", "east", "east"].map(|name| changes(&mut log, place(0, name))),
        [false, true, false]
    );
}

#[test]
fn offers_are_not_begun_or_made_anew_once_one_has_moved_or_ended() {
    let mut log = placed();
    assert!(changes(&mut log, place(0, "north")) && !changes(&mut log, begin()));
    log.refuse(PartId { job: JOB, part: PartIx::new(0) }, "no");
    assert!(!changes(&mut log, place(0, "south")));
    assert!(!changes(&mut log, GateCommand::TurnBack { job: JOB, owner: OWNER }));
}

#[test]
fn what_becomes_of_a_workflow_is_decided_once_and_a_second_cancel_only_spares_less() {
    let mut log = placed();
    log.apply(begin());
    let start = |ix| {
        let workflows =
            vec![(WorkflowIx::new(ix), Turn::Start(Duration::ZERO))].try_into().unwrap();
        GateCommand::Schedule { job: JOB, workflows, owner: OWNER }
    };
    assert_eq!([0, 1, 1].map(|ix| changes(&mut log, start(ix))), [false, true, false]);
    assert_eq!([1, 1, 0].map(|ix| changes(&mut log, cancel(Some(ix), false))), [true, false, true]);
    let changed = [false, false, true, true].map(|all| changes(&mut log, cancel(None, all)));
    assert_eq!(changed, [true, false, true, false]);
}

#[test]
fn a_session_is_lengthened_for_its_own_boot_alone() {
    let (mut log, gate, ttl) = (Log::new(), NodeId::new(1), Duration::from_secs(9));
    let enrol = |boot| GateCommand::Enrol { gate, disk: DiskId::new(1), boot, ttl };
    assert_eq!([0, 1].map(|boot| changes(&mut log, enrol(boot))), [false, true]);
}

#[test]
fn a_shorter_retention_counts_from_its_entry_on_and_spares_the_newest_end() {
    let mut log = Log::new();
    for _ in 0..4 {
        let (job, cause) = (log.create(&plan("p")), CancelCause::Client);
        log.apply(GateCommand::Cancel {
            job,
            cause,
            workflow: None,
            everything: false,
            owner: None,
        });
        log.end(job);
    }
    for (jobs, kept) in [(2, 2), (0, 1)] {
        let retention = Retention { jobs, ..Retention::default() };
        log.apply(GateCommand::Age { by: Duration::ZERO, retention });
        assert_eq!(log.ledger.jobs().count(), kept);
    }
}
