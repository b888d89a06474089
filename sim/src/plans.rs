//! Drawn plans: small DAGs over all executors, short enough for many seeds and long enough for a
//! loss.

mod blocks;
pub use blocks::OWN;

use std::time::Duration;

use hyperscale_core::bounded::BoundedVec;
use hyperscale_core::ids::{FileHash, WorkflowIx};
use hyperscale_core::plan::{
    ConstantArrivalRate, ConstantVus, DataSource, Datacenters, Executor, ExternallyControlled,
    Family, Metric, OnGateLoss, OnWorkerLoss, Pause, PerVuIterations, Piece, Placement, Plan,
    Priority, Ramp, RampingArrivalRate, RampingVus, Rate, RequestStep, RowOrder, SharedIterations,
    Site, Stage, Step, StoredFile, StoredRows, Talk, Template, Threshold, VuPool, When, Word,
    Workflow,
};

use crate::faults::Class;
use crate::ids::DatacenterIx;
use crate::layout::Layout;
use crate::streams::{Cursor, Stream, Streams};

/// The plan of the `n`-th job of a seed.
pub fn drawn(streams: Streams, n: u64) -> Plan {
    let mut cursor = streams.cursor(Stream::Plan, n);
    let count = cursor.pick(&[1, 1, 2, 2, 3, 4]);
    let workflows = (0..count).map(|ix| workflow(&mut cursor, ix)).collect::<Vec<_>>();
    let on_worker_loss = match cursor.draw().below(10) {
        0 => OnWorkerLoss::Shrink,
        1 => OnWorkerLoss::Abort,
        _ => OnWorkerLoss::Replace,
    };
    let seed = cursor.draw().bits();
    let on_gate_loss = match cursor.draw().below(8) {
        0 => OnGateLoss::StopAfter(Duration::from_secs(3 + cursor.draw().below(6))),
        _ => OnGateLoss::Finish,
    };
    let mut plan = Plan {
        on_worker_loss,
        on_gate_loss,
        seed,
        cleanup_timeout: Default::default(),
        ..Plan::new(format!("plan-{n}"), "http://target", bounded(workflows))
    };
    rank(&mut plan, &mut streams.cursor(Stream::Plan, n + RANKS));
    time(&mut plan, &mut streams.cursor(Stream::Plan, n + TIMES));
    cap(&mut plan, &mut streams.cursor(Stream::Plan, n + CAPS));
    start(&mut plan, &mut streams.cursor(Stream::Plan, n + STARTS));
    blocks::draw(&mut plan, &mut streams.cursor(Stream::Plan, n + BLOCKS));
    attach(&mut plan, streams, n);
    translate(&mut plan, &mut streams.cursor(Stream::Plan, n + TONGUES));
    plan
}

/// Where the draws of priorities and budgets begin.
const RANKS: u64 = 1 << 32;

/// Where the draws of times and of what fails a workflow begin.
const TIMES: u64 = 1 << 34;

/// Where the draws of caps begin.
const CAPS: u64 = 1 << 35;

/// Where the draws of what VUs do once begin.
const STARTS: u64 = 1 << 36;

/// Where the draws of blocks begin.
const BLOCKS: u64 = 1 << 37;

/// Where the draws of stored files begin.
const FILES: u64 = 1 << 38;

/// Where the draws of what workflows speak begin.
const TONGUES: u64 = 1 << 39;

/// Some workflows speak on WebSockets, and thresholds are about the requests of some workflow and
/// of those that speak like it.
fn translate(plan: &mut Plan, cursor: &mut Cursor) {
    let is_new = is_new(plan);
    let mut families = Vec::new();
    for workflow in plan.workflows.iter_mut() {
        let is_socket = cursor.chance(500_000) && is_new;
        let mut words = std::iter::once(Word::Open).chain(std::iter::repeat(Word::Ping));
        for step in workflow.flow.iter_mut() {
            if let (Step::Request(request), true) = (step, is_socket) {
                request.talk = words.next().map_or(Talk::Http, Talk::Socket);
            }
        }
        families.push(if is_socket { Family::Socket } else { Family::Http });
    }
    for threshold in plan.thresholds.iter_mut() {
        let of = threshold.workflow.and_then(|ix| families.get(usize::from(ix.get())).copied());
        threshold.family = of.unwrap_or_else(|| cursor.pick(&families));
    }
}

/// Some plans have rows in stored files, which they may share with others. Where nodes differ in
/// their minor, older ones would never get them.
fn attach(plan: &mut Plan, streams: Streams, n: u64) {
    let mut cursor = streams.cursor(Stream::Plan, n + FILES);
    if !cursor.chance(400_000) || Class::of_seed(streams, &[]).contains(&Class::Skew) {
        return;
    }
    let number = cursor.draw().below(3);
    let mut hash = [0; 32];
    hash.iter_mut().zip((0..).map(|at| streams.bits(Stream::Plan, FILES + number, at))).for_each(
        |(byte, bits)| {
            *byte = bits as u8;
        },
    );
    let bytes = streams.draw(Stream::Plan, FILES + number, 99).within(1, 400);
    let file = StoredFile { hash: FileHash::new(hash), bytes };
    plan.data = bounded(vec![DataSource {
        name: "rows".to_owned(),
        columns: bounded(vec!["row".to_owned()]),
        rows: BoundedVec::new(),
        order: RowOrder::Sequential,
        typed: false,
        stored: Some(StoredRows { file, rows: 1, skip: 0 }),
    }]);
}

/// Whether nodes of an older minor do not take a plan anyway: only such have more that is new.
fn is_new(plan: &Plan) -> bool {
    let is_told = |workflow: &Workflow| workflow.executor.told_vus().is_some();
    plan.max_rps.is_some()
        || plan.workflows.iter().any(|one| is_told(one) || !one.warm_up.is_zero())
}

/// In some workflows a VU does the first steps once, as a login.
fn start(plan: &mut Plan, cursor: &mut Cursor) {
    let is_new = is_new(plan);
    for workflow in plan.workflows.iter_mut().filter(|_| is_new) {
        let last = workflow.flow.iter().rposition(|step| matches!(step, Step::Request(_)));
        let once = cursor.within(1, last.unwrap_or(0).max(1) as u64) as u16;
        workflow.once = if cursor.chance(500_000) && last > Some(0) { once } else { 0 };
    }
}

/// Some plans may send less than they would, and some workflows have as many VUs as somebody says,
/// or warm up. Few, as nodes of an older minor do not take them, and a job may find no others.
fn cap(plan: &mut Plan, cursor: &mut Cursor) {
    let max_rps = cursor.chance(80_000).then(|| cursor.pick(&[60, 200, 200, 1_000]));
    // Arrivals that are held back are dropped: a plan that allows none could only fail.
    let may_drop = plan.thresholds.iter().all(|one| one.metric != Metric::DroppedIterations);
    plan.max_rps = max_rps.filter(|_| may_drop);
    for workflow in plan.workflows.iter_mut() {
        let is_told = cursor.chance(300_000);
        if let Executor::ConstantVus(ConstantVus { vus, duration }) = workflow.executor
            && is_told
        {
            // The first windows of a long one are folded.
            let is_long = cursor.chance(100_000);
            workflow.executor = Executor::ExternallyControlled(ExternallyControlled {
                vus: cursor.within(u64::from(vus / 2), u64::from(vus)) as u32,
                max_vus: vus,
                duration: if is_long { Duration::from_secs(75) } else { duration },
                graceful_ramp_down: Duration::from_millis(cursor.pick(&[0, 300, 30_000])),
            });
        }
        let warm_up = Duration::from_millis(cursor.pick(&[300, 1_000, 1_900]));
        workflow.warm_up = if cursor.chance(40_000) { warm_up } else { Duration::ZERO };
    }
}

/// When workflows start, how long they may clean up, and thresholds that some of them do not meet.
fn time(plan: &mut Plan, cursor: &mut Cursor) {
    plan.cleanup_timeout = Duration::from_millis(cursor.pick(&[0, 1_000, 3_000, 8_000, 30_000]));
    let least = plan.timeout.unwrap_or(Duration::MAX);
    let mut thresholds = plan.thresholds.iter().cloned().collect::<Vec<_>>();
    for (ix, workflow) in (0u16..).map(WorkflowIx::new).zip(plan.workflows.iter_mut()) {
        let start_time = Duration::from_millis(cursor.within(500, 6_000));
        if cursor.chance(150_000) && start_time < least {
            workflow.start_time = start_time;
        }
        let text = cursor.pick(&["rate<0.0001", "rate<0.02", "rate<0.5"]);
        let is_limited = cursor.chance(250_000);
        let limit = Threshold::new(Metric::HttpReqFailed, text).ok().filter(|_| is_limited);
        if let Some(limit) = limit {
            let abort_on_fail = cursor.chance(100_000);
            thresholds.push(Threshold { workflow: Some(ix), abort_on_fail, ..limit });
        }
    }
    plan.thresholds = bounded(thresholds);
}

/// Priorities, budgets of retries, time-outs, thresholds of the whole job.
fn rank(plan: &mut Plan, cursor: &mut Cursor) {
    use Priority::{Auto, Exclusive, High, Low, Normal};
    plan.retries = cursor.pick(&[10, 10, 10, 10, 10, 10, 10, 10, 10, 3, 1]);
    let timeout = Duration::from_millis(cursor.within(2_000, 12_000));
    plan.timeout = cursor.chance(50_000).then_some(timeout);
    for workflow in plan.workflows.iter_mut() {
        workflow.priority = cursor.pick(&[Auto, Auto, Auto, Low, Normal, High, High, Exclusive]);
        workflow.retries = cursor.pick(&[3, 3, 3, 3, 3, 3, 3, 3, 3, 2, 1]);
    }
    for workflow in plan.workflows.iter_mut() {
        let timeout = Duration::from_millis(cursor.pick(&[30_000, 30_000, 10_000, 3_000, 700]));
        for step in workflow.flow.iter_mut() {
            if let Step::Request(request) = step {
                request.timeout = timeout;
            }
        }
    }
    let few = cursor.within(0, 3_000);
    let texts = [
        (Metric::HttpReqs, format!("count>{few}")),
        (Metric::Iterations, format!("count<={few}")),
        (Metric::HttpReqFailed, "rate<0.01".to_owned()),
        (Metric::DroppedIterations, "count==0".to_owned()),
    ];
    let wanted = texts.into_iter().filter(|_| cursor.chance(400_000)).collect::<Vec<_>>();
    let wanted = wanted.into_iter().map(|(metric, text)| {
        let over = Duration::from_secs(cursor.within(1, 4));
        let is_steady = cursor.chance(600_000) && metric == Metric::HttpReqFailed;
        Some(Threshold { over: is_steady.then_some(over), ..Threshold::new(metric, &text).ok()? })
    });
    plan.thresholds = bounded(wanted.flatten().collect());
}

/// The same plan with its load in one or several datacenters of the layout, as the seed draws.
pub fn spread(mut plan: Plan, streams: Streams, n: u64, layout: Layout) -> Plan {
    let known: Vec<DatacenterIx> = layout.datacenters().collect();
    if known.len() < 2 {
        return plan;
    }
    let mut cursor = streams.cursor(Stream::Plan, (1 << 32) + n);
    let few = plan.workflows.iter().map(|workflow| workflow.executor.vus()).min().unwrap_or(1);
    let most = known.len().min(few as usize) as u64;
    let count = cursor.within(1, most.max(1));
    let way = cursor.draw().below(3);
    let first = cursor.within(0, known.len() as u64 - 1) as usize;
    let weights: Vec<u32> = known.iter().map(|_| cursor.pick(&[1, 1, 2, 5])).collect();
    plan.datacenters = match way {
        0 => Datacenters::default(),
        1 => Datacenters::Any(count as u16),
        _ => {
            let chosen = known.iter().zip(weights).cycle().skip(first).take(count as usize);
            let site = |(dc, weight): (&DatacenterIx, u32)| Site { name: dc.to_string(), weight };
            Datacenters::Named(bounded(chosen.map(site).collect()))
        }
    };
    if let Datacenters::Any(_) = plan.datacenters {
        plan.placement = placement(streams, n, &known);
    }
    blocks::keep_apart(&mut plan);
    plan
}

/// Wishes about where the gate places parts: most plans have none, some cannot be granted.
fn placement(streams: Streams, n: u64, known: &[DatacenterIx]) -> Placement {
    let mut cursor = streams.cursor(Stream::Plan, (1 << 33) + n);
    let first = cursor.within(0, known.len() as u64 - 1) as usize;
    let count = cursor.pick(&[0, 0, 0, 1, 1, 2]);
    let names = known.iter().cycle().skip(first).take(count);
    let rtt = cursor.pick(&[0, 0, 0, 0, 1_000, 200, 40]);
    Placement {
        prefer: bounded(names.map(|dc| dc.to_string()).collect()),
        max_rtt: (rtt > 0).then(|| Duration::from_millis(rtt)),
    }
}

/// One open-loop workflow: `rate` arrivals per second for so many seconds.
pub fn steady(rate: u64, seconds: u64) -> Plan {
    let executor = Executor::ConstantArrivalRate(ConstantArrivalRate {
        rate: Rate { count: rate, unit: Duration::from_secs(1) },
        duration: Duration::from_secs(seconds),
        pool: VuPool::fixed(500),
    });
    let workflow = Workflow {
        graceful_stop: Duration::from_secs(5),
        ..Workflow::new("steady", executor, bounded(vec![request(0)]))
    };
    Plan {
        seed: 1,
        cleanup_timeout: Default::default(),
        ..Plan::new("steady", "http://target", bounded(vec![workflow]))
    }
}

/// So many small workflows at the same time.
pub fn abreast(count: u16) -> Plan {
    let plan = steady(2, 2);
    let one = |ix| Workflow { name: format!("beside-{ix}"), ..plan.workflows[0].clone() };
    Plan { workflows: bounded((0..count).map(one).collect()), ..plan.clone() }
}

/// Three workflows, one after the other; the last runs whatever becomes of the second.
pub fn chain() -> Plan {
    let mut plan = steady(20, 9);
    let link = |ix: u16, when| Workflow {
        name: format!("link-{ix}"),
        after: bounded(vec![WorkflowIx::new(ix - 1)]),
        when,
        ..steady(20, 2).workflows[0].clone()
    };
    plan.workflows =
        bounded(vec![plan.workflows[0].clone(), link(1, When::Ok), link(2, When::Always)]);
    plan
}

/// One workflow whose users say how many VUs it has, `max_vus` at first, for so many seconds.
pub fn steered(max_vus: u32, seconds: u64) -> Plan {
    let mut plan = steady(1, seconds);
    for workflow in plan.workflows.iter_mut() {
        workflow.executor = Executor::ExternallyControlled(ExternallyControlled {
            vus: max_vus,
            max_vus,
            duration: Duration::from_secs(seconds),
            graceful_ramp_down: Duration::from_secs(1),
        });
    }
    plan
}

fn workflow(cursor: &mut Cursor, ix: u16) -> Workflow {
    let mut after = Vec::new();
    for earlier in 0..ix {
        if cursor.chance(500_000) {
            after.push(WorkflowIx::new(earlier));
        }
    }
    let when = match cursor.draw().below(10) {
        0 => When::Failed,
        1..=3 => When::Always,
        _ => When::Ok,
    };
    let when = if after.is_empty() { When::Ok } else { when };
    let mut flow: Vec<Step> = (0..cursor.within(1, 3)).map(request).collect();
    if cursor.chance(250_000) {
        let min = Duration::from_millis(cursor.within(1, 20));
        flow.push(Step::Think(Pause::Even { min, max: min + Duration::from_millis(80) }));
    }
    let executor = executor(cursor);
    Workflow {
        after: bounded(after),
        when,
        graceful_stop: Duration::from_millis(cursor.within(0, 2_000)),
        ..Workflow::new(format!("workflow-{ix}"), executor, bounded(flow))
    }
}

fn executor(cursor: &mut Cursor) -> Executor {
    let vus = cursor.pick(&[1, 5, 9, 20, 20, 70]);
    let duration = Duration::from_millis(cursor.within(2_500, 9_000));
    let kind = cursor.draw().below(12);
    let count = cursor.within(20, 300);
    match kind {
        0 | 1 => Executor::ConstantVus(ConstantVus { vus: vus.min(20), duration }),
        2 => Executor::PerVuIterations(PerVuIterations {
            vus: vus.min(20),
            iterations: count,
            max_duration: duration * 3,
        }),
        3 | 4 => Executor::SharedIterations(SharedIterations {
            vus,
            iterations: count * 8,
            max_duration: duration * 3,
        }),
        8 | 9 => ramping_rate(cursor, count),
        10 | 11 => ramping_vus(cursor),
        _ => {
            // Some are several shards.
            let is_large = count > 285;
            let count = if is_large { count * 5 } else { count };
            let max_vus = if is_large { 300 } else { vus.max(8) };
            let rate = Rate { count, unit: Duration::from_secs(1) };
            Executor::ConstantArrivalRate(ConstantArrivalRate {
                rate,
                duration,
                pool: VuPool::fixed(max_vus),
            })
        }
    }
}

/// Some are several shards.
fn ramping_rate(cursor: &mut Cursor, most: u64) -> Executor {
    let factor = if most > 270 { 6 } else { 1 };
    let start = cursor.pick(&[0, 0, most]);
    Executor::RampingArrivalRate(RampingArrivalRate {
        rates: Ramp { start, stages: stages(cursor, most * factor) },
        unit: Duration::from_secs(1),
        pool: VuPool::fixed(if factor > 1 { 300 } else { cursor.pick(&[8, 20, 70]) }),
    })
}

/// At its peak there are enough for any datacenters.
fn ramping_vus(cursor: &mut Cursor) -> Executor {
    let start = cursor.pick(&[0, 1, 20]);
    Executor::RampingVus(RampingVus {
        vus: Ramp { start, stages: stages(cursor, 20) },
        graceful_ramp_down: Duration::from_millis(cursor.pick(&[0, 300, 30_000])),
    })
}

/// Up and down, with steady stages, jumps and pauses; the last one is up to the peak.
fn stages<const N: usize>(cursor: &mut Cursor, peak: u64) -> BoundedVec<Stage, N> {
    let stage = |cursor: &mut Cursor| Stage {
        target: cursor.within(0, peak),
        duration: Duration::from_millis(cursor.pick(&[0, 700, 1_500, 2_000, 3_300])),
    };
    let mut stages: Vec<Stage> = (0..cursor.within(1, 4)).map(|_| stage(cursor)).collect();
    stages.push(Stage { target: peak, duration: Duration::from_secs(2) });
    bounded(stages)
}

fn request(n: u64) -> Step {
    Step::Request(Box::new(RequestStep {
        target: Template(bounded(vec![Piece::Text(format!("/{n}"))])),
        timeout: Duration::from_secs(30),
        ..RequestStep::new(format!("step-{n}"), "GET", "/")
    }))
}

fn bounded<T, const N: usize>(items: Vec<T>) -> BoundedVec<T, N> {
    BoundedVec::try_from(items).unwrap_or_default()
}
