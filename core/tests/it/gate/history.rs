//! What the gates' ledger keeps is bounded by bytes: a snapshot of it can always be written.

use std::time::Duration;

use hyperscale_core::bounded::{BoundedMap, BoundedString, BoundedVec};
use hyperscale_core::directory::Directory;
use hyperscale_core::gate::models::{
    CancelCause, Candidate, Choice, Decision, Exclusion, Job, PartEnd, Retention, Session,
};
use hyperscale_core::gate::{Applied, GateCommand, GateLedger, Key, verdict};
use hyperscale_core::health::HealthClass;
use hyperscale_core::ids::{DiskId, JobId, LogIndex, NodeId, PartId, PartIx, ShardIx, WorkflowIx};
use hyperscale_core::limits::{
    CANDIDATES_MAX, CAUSE_BYTES_MAX, CAUSES_MAX, DATACENTERS_MAX, GATE_LEDGER_MAX,
    JOB_HISTORY_BYTES_MAX, JOB_HISTORY_MAX, JOBS_FORGOTTEN_MAX, JOBS_LIVE_MAX, KEY_BYTES_MAX,
    KEYS_MAX, LABEL_BYTES_MAX, LOSSES_MAX, NAME_BYTES_MAX, PLANS_LIVE_BYTES_MAX, RECORD_MAX,
    SESSIONS_MAX, SNAPSHOT_MAX, STATUSES_MAX, STEPS_ALL_MAX, TOTALS_CELLS_MAX, WORKFLOWS_MAX,
};
use hyperscale_core::plan::{
    ConstantVus, Datacenters, Executor, Piece, Plan, PlanTime, Site, Step, StoredFile, Template,
};
use hyperscale_core::report::{JobStatus, Loss, LossKind, PartResult, Turn, WorkflowStatus};
use hyperscale_core::stats::{Causes, ErrorClass, Histogram, Recorder, StepTotals, Totals};
use hyperscale_core::time::WallTime;
use hyperscale_core::wire::codec;
use hyperscale_core::wire::encoded::Encoded;

use serde::{Deserialize, Serialize};

use super::world::{S, plan, result};

const TIME: WallTime = WallTime::from_millis(u64::MAX);

pub(super) struct Log {
    pub(super) ledger: GateLedger,
    last: u64,
}

impl Log {
    pub(super) fn new() -> Self {
        let mut log = Self { ledger: GateLedger::default(), last: 0 };
        log.apply(GateCommand::Enrol {
            gate: NodeId::new(1),
            disk: DiskId::new(1),
            boot: 1,
            ttl: Default::default(),
        });
        log
    }

    pub(super) fn apply(&mut self, command: GateCommand) -> Applied {
        self.last += 1;
        self.ledger.apply(LogIndex::new(self.last), &command)
    }

    pub(super) fn create(&mut self, plan: &Plan) -> JobId {
        let create = GateCommand::Create {
            key: format!("{:0>KEY_BYTES_MAX$}", self.last),
            plan_digest: u64::MAX,
            plan: Box::new(plan.clone()),
            session: LogIndex::new(1),
            tenant: Default::default(),
            slots: u32::MAX,
            time: TIME,
        };
        let applied = self.apply(create);
        assert_eq!(applied, Applied::Created(JobId::new(self.last)));
        JobId::new(self.last)
    }

    /// A job whose parts are begun, all in datacenters that its plan names.
    fn begin(&mut self, plan: &Plan, decision: &Decision) -> JobId {
        let job = self.create(plan);
        let owner = self.ledger.job(job).unwrap().owner.fence;
        for part in parts(job, plan) {
            let datacenter = plan.datacenters.name(part.part).unwrap_or("east").to_owned();
            let decision = decision.clone();
            let place = GateCommand::Place { part, datacenter, owner, decision };
            assert_eq!(self.apply(place), Applied::Placed(job));
        }
        let offers = self.ledger.job(job).unwrap().parts.iter().map(|part| part.offer.unwrap());
        let offers = offers.collect::<Vec<_>>().try_into().unwrap();
        assert_eq!(
            self.apply(GateCommand::Begin { job, offers, owner, time: TIME }),
            Applied::Begun(job)
        );
        job
    }

    fn end_part(&mut self, part: PartId, result: &PartResult) {
        let job = self.ledger.job(part.job).unwrap();
        let (owner, offer) = (job.owner.fence, job.part(part.part).unwrap().offer.unwrap());
        let result = Some(Encoded::new(result));
        let end = PartEnd::Reported;
        let ended = self.apply(GateCommand::EndPart { part, offer, end, result, owner });
        assert_eq!(ended, Applied::PartEnded(part.job));
    }

    pub(super) fn refuse(&mut self, part: PartId, reason: &str) {
        let job = self.ledger.job(part.job).unwrap();
        let (owner, offer) = (job.owner.fence, job.part(part.part).unwrap().offer.unwrap());
        let end = PartEnd::Refused { reason: reason.to_owned() };
        self.apply(GateCommand::EndPart { part, offer, end, result: None, owner });
    }

    pub(super) fn end(&mut self, job: JobId) -> JobStatus {
        let known = self.ledger.job(job).unwrap();
        let (owner, (status, reason)) = (known.owner.fence, verdict(known).unwrap());
        let thresholds = BoundedVec::new();
        let time = TIME;
        let end = GateCommand::EndJob { job, status, reason, thresholds, owner, time };
        let ended = self.apply(end);
        assert_eq!(ended, Applied::JobEnded(job));
        status
    }

    fn run(&mut self, plan: &Plan, result: &PartResult) -> JobId {
        let job = self.begin(plan, &Decision::default());
        parts(job, plan).for_each(|part| self.end_part(part, result));
        assert_eq!(self.end(job), JobStatus::Completed);
        job
    }

    fn ended(&self) -> Vec<JobId> {
        let ended = self.ledger.jobs().filter(|(_, job)| job.status.is_terminal());
        ended.map(|(id, _)| id).collect()
    }
}

fn parts(job: JobId, plan: &Plan) -> impl Iterator<Item = PartId> + use<> {
    let count = u16::try_from(plan.datacenters.count()).unwrap();
    (0..count).map(move |ix| PartId { job, part: PartIx::new(ix) })
}

/// The plan with the most workflows and requests.
fn widest() -> Plan {
    let mut widest = plan(&"p".repeat(LABEL_BYTES_MAX));
    let mut workflow = widest.workflows[0].clone();
    let Step::Request(request) = workflow.flow[0].clone() else { panic!("no request") };
    let steps = (0..STEPS_ALL_MAX / WORKFLOWS_MAX).map(|ix| {
        let mut request = request.clone();
        request.name = format!("{ix:0>LABEL_BYTES_MAX$}");
        Step::Request(request)
    });
    workflow.flow = steps.collect::<Vec<_>>().try_into().unwrap();
    let workflows = (0..WORKFLOWS_MAX).map(|ix| {
        let name = format!("w{ix:0>width$}", width = NAME_BYTES_MAX - 1);
        hyperscale_core::plan::Workflow { name, ..workflow.clone() }
    });
    widest.workflows = workflows.collect::<Vec<_>>().try_into().unwrap();
    widest.check_again().unwrap();
    widest
}

/// As many buckets as every histogram of the widest plan may have, each with a great many samples.
fn fullest() -> Histogram {
    let histograms = 7 * STEPS_ALL_MAX + 2 * WORKFLOWS_MAX;
    let mut recorder = Recorder::new();
    for bucket in 0..TOTALS_CELLS_MAX / histograms {
        recorder.record((3_500 - u64::try_from(bucket).unwrap() * 50) * 1_000_000);
    }
    let mut fullest = recorder.snapshot();
    (0..40).for_each(|_| fullest.merge(&fullest.clone()));
    fullest
}

/// The largest result that a part of the widest plan can report.
fn largest() -> PartResult {
    const MOST: u64 = u64::MAX / 256;
    let one = fullest();
    let mut step = StepTotals {
        requests: MOST,
        failed: MOST,
        interrupted: MOST,
        checks_passed: MOST,
        checks_failed: MOST,
        sent: MOST,
        received: MOST,
        ..StepTotals::default()
    };
    (0..STATUSES_MAX).for_each(|code| step.on_status(300 + u16::try_from(code).unwrap(), MOST));
    step.duration = one.clone();
    step.latency = one.clone();
    step.blocked = one.clone();
    step.connecting = one.clone();
    step.tls_handshaking = one.clone();
    step.sending = one.clone();
    step.waiting = one.clone();
    step.receiving = one.clone();
    let steps = vec![step; STEPS_ALL_MAX / WORKFLOWS_MAX].try_into().unwrap();
    let mut causes = Causes::default();
    for number in 0..CAUSES_MAX {
        let text = format!("{number}{}", "x".repeat(CAUSE_BYTES_MAX));
        causes.add(ErrorClass::Generator, &text, MOST);
    }
    let totals =
        Totals { iteration_duration: one.clone(), start_lag: one, steps, causes, ..zero() };
    let loss = Loss {
        part: PartIx::new(0),
        shard: ShardIx::new(1023),
        worker: NodeId::new(MOST),
        kind: LossKind::Unreported,
        from: PlanTime::at(Duration::new(600_000, 999_999_999)),
        until: PlanTime::at(Duration::new(600_000, 999_999_999)),
        items: MOST,
        numbers: None,
    };
    let mut largest = result(WorkflowStatus::Completed);
    let mut workflow = largest.workflows[0].clone();
    *workflow.totals = totals;
    workflow.losses = vec![loss; LOSSES_MAX].try_into().unwrap();
    let workflows = (0..64).map(|ix| {
        let mut workflow = workflow.clone();
        workflow.workflow = WorkflowIx::new(ix);
        workflow
    });
    largest.workflows = workflows.collect::<Vec<_>>().try_into().unwrap();
    largest
}

fn zero() -> Totals {
    Totals { iterations: u64::MAX / 256, dropped: u64::MAX / 256, ..Totals::default() }
}

fn longest_decision() -> Decision {
    let candidate = Candidate {
        name: "d".repeat(NAME_BYTES_MAX),
        class: HealthClass::Healthy,
        expected: Some(u64::MAX),
        load: u64::MAX,
        rank: Some(u16::MAX),
        is_cooling: true,
        wait: Some(Duration::new(u64::MAX, 999_999_999)),
        score: u64::MAX,
        verdict: Choice::Excluded(Exclusion::Tried),
    };
    let candidates = vec![candidate; CANDIDATES_MAX].try_into().unwrap();
    Decision { candidates, left_out: u16::MAX, ..Decision::default() }
}

#[test]
fn ended_jobs_are_kept_once_and_by_bytes_and_the_oldest_go_first() {
    let (plan, result) = (widest(), largest());
    let one = codec::length(&result);
    assert!(one < RECORD_MAX, "{one} bytes: it could not be committed");
    let mut log = Log::new();
    let live = log.begin(&plan, &Decision::default());
    let jobs: Vec<_> = (0..12).map(|_| log.run(&plan, &result)).collect();
    log.ledger.check_all().unwrap();
    let kept = log.ended();
    assert!(kept.len() >= 2 && jobs.ends_with(&kept), "{kept:?} of {jobs:?}");
    assert!(log.ledger.history_bytes() <= JOB_HISTORY_BYTES_MAX);
    assert!(log.ledger.job(live).is_some(), "live jobs stay");
    codec::encode(&log.ledger, SNAPSHOT_MAX).unwrap();
}

/// A plan of the most datacenters that is as large as every live one may be at once.
fn heaviest() -> Plan {
    let mut heaviest = plan(&"p".repeat(LABEL_BYTES_MAX));
    let site = |ix| Site { name: format!("{ix:0>NAME_BYTES_MAX$}"), weight: 1 };
    let sites = (0..DATACENTERS_MAX).map(site).collect::<Vec<_>>();
    heaviest.datacenters = Datacenters::Named(sites.try_into().unwrap());
    heaviest.workflows[0].executor =
        Executor::ConstantVus(ConstantVus { vus: 64, duration: 10 * S });
    let Step::Request(request) = &mut heaviest.workflows[0].flow[0] else { panic!("no request") };
    let room = PLANS_LIVE_BYTES_MAX / JOBS_LIVE_MAX - 20_000;
    request.target =
        Template(vec![Piece::Text(format!("/{}", "x".repeat(room)))].try_into().unwrap());
    let first = heaviest.workflows[0].clone();
    let mut later = first.clone();
    let Step::Request(request) = &mut later.flow[0] else { panic!("no request") };
    request.target = Template(vec![Piece::Text("/".into())].try_into().unwrap());
    later.after = vec![WorkflowIx::new(0)].try_into().unwrap();
    let later = (1..WORKFLOWS_MAX)
        .map(|ix| hyperscale_core::plan::Workflow { name: format!("w{ix}"), ..later.clone() });
    let workflows = std::iter::once(first).chain(later).collect::<Vec<_>>();
    heaviest.workflows = workflows.try_into().unwrap();
    heaviest.check_again().unwrap();
    heaviest
}

/// Skips all workflows of a job but the first, for the longest reason.
fn skip(log: &mut Log, job: JobId) {
    let reason = BoundedString::truncated(&"r".repeat(10_000));
    let turns = (1..64).map(|ix| (WorkflowIx::new(ix), Turn::Skip { reason: reason.clone() }));
    let workflows = turns.collect::<Vec<_>>().try_into().unwrap();
    let owner = log.ledger.job(job).unwrap().owner.fence;
    let applied = log.apply(GateCommand::Schedule { job, workflows, owner });
    assert_eq!(applied, Applied::Scheduled(job));
}

#[test]
fn the_largest_ledger_fits_into_a_snapshot() {
    let (widest, heaviest, largest) = (widest(), heaviest(), largest());
    let (decision, reason) = (longest_decision(), "r".repeat(10_000));
    let mut log = Log::new();
    while log.ledger.history_bytes() < JOB_HISTORY_BYTES_MAX - codec::length(&largest) {
        log.run(&widest, &largest);
    }
    let jobs: Vec<_> = (0..JOBS_LIVE_MAX).map(|_| log.begin(&heaviest, &decision)).collect();
    jobs.iter().for_each(|job| skip(&mut log, *job));
    let parts = jobs.iter().flat_map(|job| parts(*job, &heaviest)).collect::<Vec<_>>();
    let full = parts.iter().position(|part| {
        log.end_part(*part, &largest);
        log.ledger.job(part.job).unwrap().part(part.part).unwrap().result.is_none()
    });
    let full = full.expect("results of live jobs are bounded");
    assert!(full >= 2, "{full} parts with a result");
    for part in &parts[full + 1..] {
        log.refuse(*part, &reason);
    }
    for job in &jobs {
        let cause = CancelCause::Aborted { reason: reason.clone() };
        let (workflow, everything) = (None, false);
        log.apply(GateCommand::Cancel { job: *job, cause, workflow, everything, owner: None });
    }
    log.ledger.check_all().unwrap();
    let key = codec::length(&("k".repeat(KEY_BYTES_MAX), Key { job: jobs[0], plan_digest: 1 }));
    let keys = (KEYS_MAX - log.ledger.key_count()) * (key + 16);
    let whole = codec::length(&log.ledger) + keys;
    assert!(whole <= GATE_LEDGER_MAX, "{whole} bytes of {GATE_LEDGER_MAX}");
    assert!(whole > GATE_LEDGER_MAX * 3 / 4, "{whole} bytes are not the worst case");
}

type Forgotten = (JobId, Option<StoredFile>, String, Option<LogIndex>);

/// A ledger as versions wrote it that bounded the history by jobs alone.
#[derive(Serialize, Deserialize)]
struct Stored {
    jobs: BoundedMap<JobId, Job, { JOBS_LIVE_MAX + JOB_HISTORY_MAX }>,
    history: BoundedMap<LogIndex, JobId, JOB_HISTORY_MAX>,
    forgotten: BoundedMap<LogIndex, Forgotten, JOBS_FORGOTTEN_MAX>,
    retention: Retention,
    keys: BoundedMap<String, Key, KEYS_MAX>,
    aged: (JobId, std::time::Duration),
    sessions: BoundedMap<NodeId, Session, SESSIONS_MAX>,
    directory: Directory,
}

fn stored(ledger: &GateLedger) -> Stored {
    codec::decode(&codec::encode(ledger, SNAPSHOT_MAX).unwrap()).unwrap()
}

#[test]
fn a_ledger_that_holds_too_much_is_read_and_comes_to_what_the_others_have() {
    let (plan, result) = (widest(), largest());
    let mut log = Log::new();
    let mut all = stored(&log.ledger);
    for _ in 0..4 {
        let job = log.run(&plan, &result);
        let mut ended = log.ledger.job(job).unwrap().clone();
        ended.bytes = 0;
        ended.parts[0].result = Some(Box::new(result.clone()));
        all.history.insert(ended.ended.unwrap(), job).unwrap();
        all.jobs.insert(job, ended).unwrap();
    }
    let Stored { keys, sessions, .. } = stored(&log.ledger);
    let bytes = codec::encode(&Stored { keys, sessions, ..all }, SNAPSHOT_MAX).unwrap();
    assert!(bytes.len() > 2 * JOB_HISTORY_BYTES_MAX);
    let read = codec::decode::<GateLedger>(&bytes).unwrap().restored();
    read.check_all().unwrap();
    assert!(read == log.ledger, "{:?} instead of {:?}", read.jobs().count(), log.ended());
}

#[test]
fn a_result_without_room_is_declared_lost_and_the_job_says_so() {
    let (widest, largest) = (widest(), largest());
    let mut log = Log::new();
    let lost = |log: &Log, job| log.ledger.job(job).unwrap().parts[0].result.is_none();
    let job = loop {
        let job = log.begin(&widest, &Decision::default());
        parts(job, &widest).for_each(|part| log.end_part(part, &largest));
        if lost(&log, job) {
            break job;
        }
    };
    assert_eq!(log.end(job), JobStatus::Failed);
    let ended = log.ledger.job(job).unwrap();
    assert!(ended.reason.contains("no room"), "{}", ended.reason);
    let told = ended.result().unwrap();
    assert!(told.is_degraded() && told.result.workflows.iter().all(|one| !one.losses.is_empty()));
    log.ledger.check_all().unwrap();
}

/// Turning back is an entry of the job and a refusal one of a part, so both may be in flight.
#[test]
fn a_refusal_of_an_offer_that_is_void_by_then_ends_no_part() {
    let (mut log, plan) = (Log::new(), plan("p"));
    let job = log.create(&plan);
    let (part, owner) = (parts(job, &plan).next().unwrap(), LogIndex::new(log.last));
    let decision = Decision::default();
    log.apply(GateCommand::Place { part, datacenter: "east".to_owned(), owner, decision });
    let (offer, end) = (LogIndex::new(log.last), PartEnd::Refused { reason: String::new() });
    assert_eq!(log.apply(GateCommand::TurnBack { job, owner }), Applied::TurnedBack(job));
    assert_eq!(
        log.apply(GateCommand::EndPart { part, offer, end, result: None, owner }),
        Applied::Overtaken
    );
}
