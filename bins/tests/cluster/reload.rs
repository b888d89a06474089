//! SIGHUP to nodes that are run from files.

use std::fs;
use std::time::Duration;

use rustix::process::Signal;
use sim::scenario::{Load, Node, Topology, ended, judge, running, submitted};

use crate::harness::until;
use crate::real::Real;

const LIMIT: Duration = Duration::from_secs(30);

#[test]
fn certificates_are_exchanged_under_load_and_a_bad_file_changes_nothing() {
    let topology =
        Topology { gates: 1, datacenters: 1, managers: 1, workers: 1, cores: 2, room: 800 };
    let (mut cluster, manager) = (Real::new(topology), Node::Manager(0, 0));
    let load = Load { rate: 100, seconds: 3, datacenters: 0, vus: 0 };
    let job = submitted(&mut cluster, "reloaded", &load).unwrap();
    running(&mut cluster, "reloaded", 20).unwrap();
    let logged = |cluster: &Real, node, words: &str| {
        cluster.signal(node, Signal::Hup);
        until(words, LIMIT, || cluster.log(node).contains(words).then_some(()));
    };
    fs::copy(cluster.file(Node::Gate(0), "pem"), cluster.file(manager, "pem")).unwrap();
    logged(&cluster, manager, "the certificate is that of gate n1");

    // Another authority, beside the first.
    fs::remove_dir_all(cluster.folder(manager).with_file_name("authority")).unwrap();
    cluster.certify();
    cluster.edit(manager, |text| format!("start_delay_ms = 7\n{text}"));
    topology.nodes().into_iter().for_each(|node| logged(&cluster, node, "are reloaded"));
    logged(&cluster, manager, "takes a restart setting=\"start_delay_ms\" said=7 in_force=100");
    let outcome = ended(&mut cluster, job, LIMIT).unwrap();
    judge(&mut cluster, "reloaded", &load, &outcome).unwrap();
    assert_eq!(outcome.reported + outcome.dropped, load.planned());

    let ca = cluster.file(manager, "ca");
    assert!(
        !cluster.cli(&["status", "--timeout", "2"]).status.success(),
        "the gate shows its new one"
    );
    assert!(cluster.cli(&["status", "--ca", ca.to_str().unwrap()]).status.success());
}
