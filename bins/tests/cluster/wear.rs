//! A disk that fills, and the day on which everything is stopped.

use std::fs;
use std::time::Duration;

use hyperscale_core::report::JobStatus;
use sim::scenario::{
    Answer, Cluster, Load, Node, Question, Topology, ended, judge, running, submitted,
};

use crate::harness::{Small, until};
use crate::real::Real;

const SINGLE: Topology =
    Topology { gates: 1, datacenters: 1, managers: 1, workers: 1, cores: 2, room: 800 };
const LIMIT: Duration = Duration::from_secs(60);

#[test]
fn full_disks_are_said_and_waited_out() {
    let (nodes, mut mounted) = ([Node::Manager(0, 0), Node::Gate(0)], None);
    let mut cluster = Real::prepared(SINGLE, |cluster| {
        mounted = nodes
            .iter()
            .map(|node| Small::at(cluster.folder(*node), 1))
            .collect::<Option<Vec<_>>>();
        // A snapshot begins a segment, which needs room however little is written.
        nodes
            .iter()
            .for_each(|node| cluster.edit(*node, |text| format!("checkpoint_entries = 1\n{text}")));
    });
    let Some(disks) = mounted else { return println!("not covered: full disks need root") };
    let load = Load { rate: 100, seconds: 12, datacenters: 0, vus: 0 };
    let job = submitted(&mut cluster, "full", &load).unwrap();
    running(&mut cluster, "full", 50).unwrap();
    disks
        .iter()
        .for_each(|disk| assert!(fs::write(disk.0.join("filler"), vec![1; 1 << 20]).is_err()));

    let short = Load { seconds: 1, ..load };
    until("the gate refuses in words", LIMIT, || {
        let ticket =
            cluster.ask(0, Question::Submit { key: "next".to_owned(), load: short.clone() });
        let answer = until("an answer", LIMIT, || cluster.answer(ticket));
        matches!(answer, Answer::Refused { why, .. } if why == "disk-stalled").then_some(())
    });
    for (node, disk) in nodes.into_iter().zip(&disks) {
        until("words", LIMIT, || {
            cluster.log(node).contains("no room for the journal").then_some(())
        });
        fs::remove_file(disk.0.join("filler")).unwrap();
    }
    let next = submitted(&mut cluster, "next", &short).unwrap();
    for (key, job, load) in [("full", job, load), ("next", next, short)] {
        let outcome = ended(&mut cluster, job, LIMIT).unwrap();
        judge(&mut cluster, key, &load, &outcome).unwrap();
        assert_eq!(outcome.reported + outcome.dropped, load.planned(), "{outcome:?}");
    }
}

#[test]
fn a_cluster_that_is_stopped_as_a_whole_forgets_no_request_and_goes_on() {
    let topology = Topology { gates: 3, managers: 3, workers: 2, ..SINGLE };
    let mut cluster = Real::prepared(topology, |cluster| {
        topology
            .nodes()
            .into_iter()
            .for_each(|node| cluster.edit(node, |text| format!("drain_timeout_ms = 4500\n{text}")));
    });
    let load = Load { rate: 100, seconds: 12, datacenters: 0, vus: 0 };
    let job = submitted(&mut cluster, "stopped", &load).unwrap();
    running(&mut cluster, "stopped", 100).unwrap();
    topology.nodes().into_iter().for_each(|node| cluster.drain(node));
    for node in topology.nodes() {
        until("it has left", LIMIT, || (!cluster.is_up(node)).then_some(()));
    }
    let before = cluster.served("stopped").len() as u64;
    topology.nodes().into_iter().for_each(|node| cluster.start(node));
    let outcome = ended(&mut cluster, job, LIMIT).unwrap();
    judge(&mut cluster, "stopped", &load, &outcome).unwrap();
    assert_eq!((outcome.status, outcome.unreported), (JobStatus::Completed, 0), "{outcome:?}");
    assert!(outcome.reported > before, "{outcome:?}");
}
