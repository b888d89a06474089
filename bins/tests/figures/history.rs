//! Thousands of wide jobs on three gates, of which one is killed now and then: what gates take of
//! memory and disk, and whether all of them have the same results.

use std::path::Path;
use std::time::Duration;
use std::{env, fs, thread};

use sim::scenario::{Answer, Cluster, Found, Node, Question, Topology, ensure};

use crate::harness::until;
use crate::real::Real;

const TOPOLOGY: Topology =
    Topology { gates: 3, datacenters: 1, managers: 1, workers: 1, cores: 2, room: 800 };
const BETWEEN_KILLS: usize = 200;
const CLIENTS: usize = 4;

pub(crate) fn take() -> Found<String> {
    let jobs = env::var("HYPERSCALE_JOBS").map_or(2_000, |jobs| jobs.parse().unwrap());
    let unlimited = "admission = {submissions_per_10s = 0, questions_per_10s = 0}";
    let mut cluster = Real::prepared(TOPOLOGY, |cluster| {
        (0..3)
            .for_each(|gate| cluster.edit(Node::Gate(gate), |text| format!("{unlimited}\n{text}")));
    });
    let flow: Vec<String> = (0..60).map(|step| format!("{{get: /s{step}}}")).collect();
    let workflow =
        |n| format!("  w{n}: {{executor: per-vu-iterations, flow: [{}]}}\n", flow.join(", "));
    let plan =
        cluster.plan("wide", &format!("workflows:\n{}", (0..16).map(workflow).collect::<String>()));
    let (mut numbers, mut most) = (Vec::new(), 0);
    for round in 0..jobs / BETWEEN_KILLS {
        thread::scope(|scope| {
            for _ in 0..CLIENTS {
                scope.spawn(|| (0..BETWEEN_KILLS / CLIENTS).for_each(|_| run(&cluster, &plan)));
            }
        });
        let memory =
            [0, 1, 2].map(|gate| cluster.vitals(gate).last().map_or(0, |(_, kib)| kib >> 10));
        let folder = cluster.folder(Node::Gate(0));
        let (journal, archives) = (megabytes(&folder), megabytes(&folder.join("files")));
        println!(
            "round {round}: resident {memory:?} MB, journal {journal} MB, archives {archives} MB"
        );
        most = memory.into_iter().fold(most, u64::max);
        if let Answer::Jobs(listed) = asked(&mut cluster, 0, &Question::List) {
            numbers.extend(listed.into_iter().step_by(10));
        }
        cluster.start(Node::Gate(round as u16 % 3));
    }
    let mut gone = 0;
    for job in &numbers {
        let told = [0, 1, 2].map(|gate| asked(&mut cluster, gate, &Question::Result(*job)));

        let is_whole =
            |told: &Answer| matches!(told, Answer::Ended(outcome) if outcome.reported == 960);
        ensure(told.iter().all(|one| is_gone(one) || is_whole(one)), || {
            format!("j{job}: {told:?}")
        })?;
        gone += usize::from(told.iter().any(is_gone));
    }
    Ok(format!(
        "{jobs} jobs: a gate had {most} MB at most; {gone} of {} results were gone",
        numbers.len()
    ))
}

fn run(cluster: &Real, plan: &Path) {
    let ran = cluster.cli(&["submit", plan.to_str().unwrap(), "--watch", "--quiet"]);
    assert!(ran.status.success(), "{:?}: {}", ran.status, String::from_utf8_lossy(&ran.stderr));
}

fn asked(cluster: &mut Real, gate: u16, question: &Question) -> Answer {
    let limit = Duration::from_secs(30);
    until("a gate answers", limit, || {
        let ticket = cluster.ask(gate, question.clone());
        Some(until("an answer", limit, || cluster.answer(ticket))).filter(|told| !told.is_passing())
    })
}

fn megabytes(dir: &Path) -> u64 {
    let files = fs::read_dir(dir).unwrap().filter_map(|entry| entry.ok()?.metadata().ok());
    files.map(|file| file.len()).sum::<u64>() >> 20
}

fn is_gone(told: &Answer) -> bool {
    matches!(told, Answer::Refused { why, .. } if why.contains("forgotten"))
}
