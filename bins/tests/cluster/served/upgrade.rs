//! From the build before to this one under load, back, and forward for good. `HYPERSCALE_LAST`
//! names that build, which `.ci/last` makes.

use std::time::{Duration, Instant};

use rustix::process::Signal;
use serde_json::{Value, json};

use crate::fleet::{Fleet, LIMIT};
use crate::harness::until;

const MACHINES: u16 = 6;
/// Each job has one shard, on a worker of its own.
const KEYS: [&str; 3] = ["first", "second", "third"];
/// Less than a lost worker costs, and more than machines do that share two cores with other tests.
const GAP_MAX: Duration = Duration::from_secs(2);

#[test]
fn six_machines_are_upgraded_rolled_back_and_upgraded_for_good_under_load() {
    let Ok(last) = std::env::var("HYPERSCALE_LAST") else {
        return println!("not covered: upgrades, for want of HYPERSCALE_LAST=$(.ci/last)");
    };
    let mut fleet = Fleet::new(MACHINES + 1);
    fleet.builds = (0..MACHINES).map(|machine| (machine, last.clone())).collect();
    let join = fleet.found(0, &["--new"]);
    (1..MACHINES).for_each(|machine| fleet.start(machine, &join));
    fleet.settled(0, MACHINES);
    // Spares have no gate, and so no admin.
    let gates: Vec<_> = (0..MACHINES).map(|one| fleet.addr(one, 7400).to_string()).collect();
    let token = fleet.said(0, "token create roller --role admin");
    let admin = format!("--gate {} --token {token}", gates.join(","));
    let jobs = KEYS.map(|key| fleet.said(0, &format!("submit {}", fleet.plan(key, 3600))));
    KEYS.into_iter().for_each(|key| fleet.running(key));

    for machine in 0..MACHINES {
        swap(&mut fleet, machine, None, &admin);
        if machine == 0 {
            let said = fleet.refused(0, "cluster upgrade --finalize");
            assert!(said.contains("m5"), "{said}");
            let own = fleet.addr(0, 7400);
            assert!(
                fleet.said(0, &format!("machines --gate {own}")).contains("an older build runs on")
            );
        }
    }
    assert!(fleet.said(0, "cluster upgrade").contains("All read format 13"));
    assert!(fleet.refused(0, "cluster settings --replace-after 1m").contains("--finalize"));
    fleet.said(0, "cluster backup half-way");
    (0..MACHINES).for_each(|machine| swap(&mut fleet, machine, Some(&last), &admin));
    (0..MACHINES).for_each(|machine| swap(&mut fleet, machine, None, &admin));
    assert!(fleet.said(0, "cluster upgrade --finalize").contains("Format 13 is final"));
    until("the managers follow", LIMIT, || {
        let told: Value = serde_json::from_str(&fleet.said(0, "cluster --json upgrade")).unwrap();
        told["readers"].as_array()?.iter().all(|one| one["agreed"] == 13).then_some(())
    });
    assert_eq!(fleet.said(0, "cluster settings --replace-after 1m"), "replace-after  60s");

    stop(&mut fleet, 0);
    fleet.builds.insert(0, last);
    let before = fleet.log(0).len();
    fleet.start(0, &[""; 0]);
    assert_ne!(until("it is refused", LIMIT, || fleet.ended(0)), 0);
    assert!(fleet.log(0)[before..].contains("Nothing is damaged"), "{}", fleet.log(0));
    fleet.builds.clear();
    fleet.start(0, &[""; 0]);
    fleet.settled(0, MACHINES);
    jobs.iter().zip(KEYS).for_each(|(job, key)| judge(&fleet, job, key));

    fleet.found(MACHINES, &["--new", "--restore", "half-way"]);
    fleet.settled(MACHINES, 1);
    assert!(fleet.said(MACHINES, "cluster upgrade").contains("older builds can come back"));
}

fn stop(fleet: &mut Fleet, machine: u16) {
    fleet.signal(machine, Signal::Term);
    assert_eq!(until("it ends", LIMIT, || fleet.ended(machine)), 0);
}

/// As the guide has it; no `build` is that under test.
fn swap(fleet: &mut Fleet, machine: u16, build: Option<&str>, admin: &str) {
    stop(fleet, machine);
    fleet.builds.remove(&machine);
    fleet.builds.extend(build.map(|build| (machine, build.to_owned())));
    fleet.start(machine, &[""; 0]);
    fleet.said(machine, &format!("machines wait --count {MACHINES} --timeout 60 {admin}"));
}

/// By what the target saw.
fn judge(fleet: &Fleet, job: &str, key: &str) {
    fleet.said(0, &format!("cancel {job}"));
    let result = fleet.judged(0, job, key, 3600);
    let served = fleet.target.served(key, Instant::now() - Duration::from_secs(600));
    let mut times: Vec<_> = served.iter().map(|arrival| arrival.at).collect();
    times.sort_unstable();
    let gap = times.windows(2).map(|pair| pair[1].saturating_sub(pair[0])).max().unwrap();
    let planned = served.iter().map(|arrival| arrival.index + 1).max().unwrap();
    println!("upgrade: 19 restarts, {} of {planned} requests, longest gap {gap:.0?}", served.len());
    assert!(gap < GAP_MAX, "{gap:?}: {result}");
    assert_eq!(
        (&result["status"], &result["cluster"]["losses"]),
        (&json!("cancelled"), &json!([]))
    );
}
