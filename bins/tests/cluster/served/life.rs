//! Machines come, die, are replaced, restart and go; a cluster is saved, and goes on elsewhere.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::Instant;

use rustix::process::Signal;
use sim::scenario::Load;

use crate::fleet::{Fleet, LIMIT};
use crate::harness::{counter, until};

#[test]
fn four_commands_make_a_cluster_that_outlives_its_first_machine() {
    let (mut fleet, began) = (Fleet::new(4), Instant::now());
    let join = fleet.found(0, &["--new", "--replace-after", "10s"]);
    fleet.start(1, &join);
    assert!(fleet.settled(0, 2).contains("losing m0 stops the cluster"));
    fleet.start(2, &join);
    assert!(!fleet.settled(0, 3).contains('!'));
    let job = fleet.said(0, &format!("submit {}", fleet.plan("first", 6)));
    fleet.running("first");
    println!("three machines run a plan after {:.1?}", began.elapsed());

    fleet.start(3, &join);
    fleet.settled(0, 4);
    fleet.kill(0);
    assert_eq!(fleet.judged(1, &job, "first", 6)["status"], "completed");
    let has_seats = |list: &str, name: &str| {
        list.lines()
            .any(|line| line.starts_with(name) && line.contains("gate") | line.contains("manager"))
    };
    until("m3 has the seats of m0", LIMIT, || {
        let list = fleet.said(1, "machines");
        (has_seats(&list, "m3") && !has_seats(&list, "m0")).then_some(())
    });
    assert!(fleet.said(1, "machines").contains("its process down"));
    let story: String = (0..4).map(|machine| fleet.log(machine)).collect();
    for once in ["job submitted", "job started", "job ended", "a machine is silent"] {
        assert_eq!(story.matches(once).count(), 1, "{once}: {story}");
    }

    assert!(fleet.refused(0, "serve --new").contains("start it without --new"));
    fleet.start(0, &[""; 0]);
    assert!(!has_seats(&fleet.settled(1, 4), "m0"));
    until("its old disks are gone", LIMIT, || (files(&fleet.folder(0)).len() == 2).then_some(()));
    assert!(fleet.refused(0, "status").contains("without a gate"));

    fleet.said(1, "machines remove m2");
    assert_eq!(until("it ends", LIMIT, || fleet.ended(2)), 0);
    assert!(has_seats(&fleet.settled(1, 3), "m0"));
    assert!(fleet.refused(2, "serve").contains("no machine of a cluster yet"));
}

#[test]
fn a_datacenter_whose_only_machine_is_wiped_declares_its_load_lost_and_goes_on() {
    let mut fleet = Fleet::new(2);
    let mut join = fleet.found(0, &["--new"]);
    join.extend(["--datacenter", "west"].map(str::to_owned));
    fleet.start(1, &join);
    fleet.settled(0, 2);
    let load = Load { rate: 100, seconds: 600, datacenters: 0, vus: 0 };
    let plan = crate::files::plan("wiped", &load, &fleet.target.url());
    let plan = fleet.file("west.yaml", &format!("datacenters: [west]\n{plan}"));
    let job = fleet.said(0, &format!("submit {plan}"));
    fleet.running("wiped");

    fleet.kill(1);
    fs::remove_dir_all(fleet.folder(1)).unwrap();
    fleet.start(1, &join);
    until("the old one is dropped", LIMIT, || {
        let list = fleet.said(0, "machines");
        (list.contains("m1-2") && !list.contains("m1 ")).then_some(())
    });
    fleet.settled(0, 2);
    let result = until("the job has ended", LIMIT, || {
        let told = fleet.tried(0, &format!("result {job} --json")).stdout;
        serde_json::from_slice::<serde_json::Value>(&told)
            .ok()
            .filter(|of| of["cluster"].is_object())
    });
    assert_ne!(result["cluster"]["losses"], serde_json::json!([]), "{result}");
}

#[test]
fn machines_restart_in_turn_and_no_request_is_lost() {
    let mut fleet = Fleet::new(3);
    let join = fleet.found(0, &["--new"]);
    (1..3).for_each(|machine| fleet.start(machine, &join));
    fleet.settled(0, 3);
    let job = fleet.said(0, &format!("submit {}", fleet.plan("rolled", 14)));
    fleet.running("rolled");
    for machine in 0..3 {
        fleet.signal(machine, Signal::Hup);
        fleet.signal(machine, Signal::Term);
        assert_eq!(until("it ends", LIMIT, || fleet.ended(machine)), 0);
        fleet.start(machine, &[""; 0]);
        fleet.settled((machine + 1) % 3, 3);
    }
    let result = fleet.judged(0, &job, "rolled", 14);
    assert_eq!(
        (&result["status"], &result["cluster"]["losses"], &result["degraded"]),
        (&"completed".into(), &serde_json::json!([]), &false.into()),
        "{result}"
    );
}

#[test]
fn a_backup_under_load_and_a_last_gate_each_go_on_as_another_cluster() {
    let mut fleet = Fleet::new(4);
    let join = fleet.found(0, &["--new"]);
    (1..3).for_each(|machine| fleet.start(machine, &join));
    fleet.settled(0, 3);
    fleet.said(0, "policy set --max-vus 500");
    fleet.said(0, "cluster settings --replace-after 1h");
    let done = fleet.said(0, &format!("submit {}", fleet.plan("done", 1)));
    let requests = counter(&fleet.judged(0, &done, "done", 1), "http_reqs");
    let open = fleet.said(0, &format!("submit {}", fleet.plan("open", 600)));
    fleet.running("open");
    fleet.said(1, "cluster backup saved");
    for (path, mode) in
        files(&fleet.folder(0)).into_iter().chain(files(&fleet.dir.path().join("saved")))
    {
        assert_eq!(mode, 0o600, "{path}");
    }
    assert_eq!(fs::metadata(fleet.folder(0)).unwrap().permissions().mode() & 0o777, 0o700);

    fleet.kill(2);
    assert!(fleet.refused(2, "serve --recover").contains("has a majority"));
    fleet.kill(0);
    until("it says why", LIMIT, || {
        fleet.said(1, "machines").contains("reaches no majority").then_some(())
    });
    assert!(fleet.said(1, "status --stale").contains(&format!("{open:<8} running")));
    until("it logs why", LIMIT, || fleet.log(1).contains("it knows no leader").then_some(()));
    fleet.kill(1);
    let number = |job: &str| job[1..].parse::<u64>().unwrap();
    for (machine, args) in [(3, &["--new", "--restore", "saved"][..]), (1, &["--recover"])] {
        let other = fleet.found(machine, args);
        fleet.settled(machine, 1);
        assert_eq!(counter(&fleet.judged(machine, &done, "done", 1), "http_reqs"), requests);
        fleet.said(machine, &format!("stats {done}"));
        assert!(fleet.said(machine, &format!("status {open}")).contains("failed"));
        assert!(fleet.said(machine, "policy").contains("500"));
        assert!(fleet.said(machine, "cluster settings").contains("3600s"));
        let key = format!("next{machine}");
        let next = fleet.said(machine, &format!("submit {}", fleet.plan(&key, 1)));
        assert!(number(&next) > number(&open) + 1_000_000, "{next}");
        assert_eq!(fleet.judged(machine, &next, &key, 1)["status"], "completed");
        assert!(fleet.log(machine).contains("audit: a cluster goes on from another"));
        assert!(fleet.refused(0, &format!("serve {}", other.join(" "))).contains("is for another"));
    }
}

/// Every file at or below a path, with its permissions.
fn files(path: &Path) -> Vec<(String, u32)> {
    match (fs::read_dir(path), fs::metadata(path)) {
        (Ok(entries), _) => entries.flatten().flat_map(|entry| files(&entry.path())).collect(),
        (_, Ok(file)) => vec![(path.display().to_string(), file.permissions().mode() & 0o777)],
        // It was being written.
        _ => Vec::new(),
    }
}
