//! What mutual TLS costs: submissions, the loss of the gates' leader, and reports of a worker.
//!
//! Plain and secured take short turns, since disks and a shared machine drift by more than the
//! difference.

use std::path::Path;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use hyperscale_core::api::{Command, Reply};
use hyperscale_core::format::Format;
use hyperscale_core::ids::{
    BootId, DiskId, Fence, JobId, NodeId, RunId, ShardId, ShardIx, WorkflowIx,
};
use hyperscale_core::input::{Input, Progress};
use hyperscale_core::stats::{Recorder, StepTotals, Totals};
use hyperscale_core::wire::version::{Features, VERSION};
use hyperscale_core::wire::{Message, Report};
use hyperscale_runtime::transport::{Dial, Endpoint, Hello, Peers, Wiring};
use hyperscale_runtime::trust::{Authority, RoleName, Subject};
use tokio::runtime::Runtime;
use tokio::sync::mpsc;

use super::{CLUSTER, MANAGER, identity, is_ready, plan, start, submit};

const TURN: Duration = Duration::from_millis(500);
const TURNS: usize = 20;
/// Groups that lose their leaders at once: they mostly wait for timers.
const GROUPS: usize = 10;
/// Reports on their way at a time.
const WINDOW: usize = 256;

pub(super) fn compare(dir: &Path) {
    let authority = Authority::generate().expect("an authority");
    println!("\n{:<34} {:>10} {:>10} {:>6}", "", "plain", "TLS", "ratio");
    let line = |what: &str, [plain, secured]: [f64; 2]| {
        println!("{what:<34} {plain:>10.0} {secured:>10.0} {:>6.2}", secured / plain);
    };
    for clients in [1, 8] {
        let turns = in_turns(&authority, dir, async |of, dir| submissions(of, dir, clients).await);
        line(&format!("submissions/s, 3 gates, {clients} at once"), turns.map(|all| rank(all, 50)));
    }
    let turns = in_turns(&authority, dir, async |of, dir| {
        let dirs: Vec<_> = (0..GROUPS).map(|group| dir.join(group.to_string())).collect();
        join_all(dirs.iter().map(|dir| failover(of, dir))).await.into_iter().flatten().collect()
    });
    line("failover p50, ms", turns.clone().map(|all| rank(all, 50)));
    line(&format!("failover p99 of {}, ms", turns[1].len()), turns.map(|all| rank(all, 99)));
    let turns = in_turns(&authority, dir, async |of, _| vec![reports(of).await]);
    line("reports/s of a worker", turns.map(|all| rank(all, 50)));
}

/// What is measured without and with TLS, each turn by fresh nodes.
fn in_turns(
    authority: &Authority,
    dir: &Path,
    measure: impl AsyncFn(Option<&Authority>, &Path) -> Vec<f64>,
) -> [Vec<f64>; 2] {
    let mut all = [Vec::new(), Vec::new()];
    // Plain, TLS, TLS, plain: neither always comes first.
    for side in [0, 1, 1, 0].into_iter().cycle().take(2 * TURNS) {
        let folder = tempfile::tempdir_in(dir).expect("a folder");
        let turn = measure((side == 1).then_some(authority), folder.path());
        all[side].extend(Runtime::new().expect("a runtime").block_on(turn));
    }
    all
}

async fn submissions(authority: Option<&Authority>, dir: &Path, clients: usize) -> Vec<f64> {
    let gates = start(3, authority, dir).await;
    assert!(is_ready(&gates).await);
    vec![submit(&gates, clients, TURN, 0).await.took.len() as f64 / TURN.as_secs_f64()]
}

/// Milliseconds from the leader's last word to the next submission that is committed.
async fn failover(authority: Option<&Authority>, dir: &Path) -> Option<f64> {
    let mut gates = start(3, authority, dir).await;
    assert!(is_ready(&gates).await);
    let Ok(Reply::Cluster(view)) = gates.calls[0].ask(Command::Cluster).await else { return None };
    let leads =
        gates.nodes.iter().position(|(of, _)| Some(of.endpoint.hello.node) == view.leader)?;
    drop(gates.nodes.remove(leads));
    let (began, other) = (Instant::now(), &gates.calls[(leads + 1) % 3]);
    loop {
        let command = Command::Submit { key: "after".to_owned(), plan: Box::new(plan()) };
        if let Ok(Reply::Submitted { .. }) = other.ask(command).await {
            return Some(began.elapsed().as_secs_f64() * 1e3);
        }
        tokio::time::sleep(Duration::from_millis(4)).await;
    }
}

/// How many reports a second one link carries, encoded and decoded.
async fn reports(authority: Option<&Authority>) -> f64 {
    let (manager, mut inputs) = endpoint(RoleName::Manager, MANAGER, authority);
    let (worker, _own) = endpoint(RoleName::Worker, NodeId::new(91), authority);
    let listens = Wiring::open(manager, "127.0.0.1:0".parse().ok(), &[]).await.expect("a port");
    let mut dials = Wiring::open(worker.clone(), None, &[]).await.expect("a socket");
    dials.dial(vec![Dial { node: MANAGER, addr: listens.addr().expect("its port").to_string() }]);
    while !worker.peers.reaches(MANAGER) {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    let (report, began, mut count) = (report(), Instant::now(), 0);
    (1..WINDOW).for_each(|_| worker.peers.send(MANAGER, Box::new(report.clone())));
    while began.elapsed() < TURN {
        worker.peers.send(MANAGER, Box::new(report.clone()));
        count += u32::from(inputs.recv().await.is_some());
    }
    f64::from(count) / began.elapsed().as_secs_f64()
}

fn endpoint(
    role: RoleName,
    node: NodeId,
    authority: Option<&Authority>,
) -> (Endpoint, mpsc::Receiver<Input>) {
    let hello = Hello {
        cluster: CLUSTER,
        role,
        node,
        datacenter: None,
        disk: DiskId::default(),
        boot: BootId::new(1),
        build: String::new(),
        environment: String::new(),
        features: Features::of_minor(VERSION.minor),
        format: Format::NEWEST,
        newest: Format::NEWEST,
    };
    let identity = authority.map(|of| identity(of, Subject { cluster: CLUSTER, role, node }));
    let (inbox, inputs) = mpsc::channel(WINDOW);
    (Endpoint { hello, identity, pulse: None, peers: Peers::new(node), inbox }, inputs)
}

/// Of a flow of five requests, each of which took from 1 to 100 ms.
fn report() -> Message {
    let mut recorder = Recorder::default();
    (1..=1000).for_each(|n| recorder.record(1000 + n * 99));
    let duration = recorder.snapshot();
    let (latency, waiting) = (duration.clone(), duration.clone());
    let step = StepTotals { requests: 1000, duration, latency, waiting, ..StepTotals::default() };
    let steps = vec![step; 5].try_into().expect("five steps");
    let shard =
        ShardId { job: JobId::new(1), workflow: WorkflowIx::new(0), shard: ShardIx::new(0) };
    Message::from(Report {
        boot: BootId::new(1),
        run: RunId { shard, fence: Fence::default() },
        seq: 1,
        second: 1,
        progress: Progress::default(),
        totals: Box::new(Totals { steps, ..Totals::default() }),
    })
}

fn rank(mut all: Vec<f64>, percent: usize) -> f64 {
    all.sort_by(f64::total_cmp);
    all[(all.len() * percent / 100).min(all.len() - 1)]
}
