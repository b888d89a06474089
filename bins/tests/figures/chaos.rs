//! Five machines of `hyperscale serve` are killed, frozen, cut off, restarted, wiped and have their
//! disks filled and slowed, while jobs of numbered requests run.
//! `HYPERSCALE_MINUTES` says for how long.

use std::fs;
use std::thread::sleep;
use std::time::{Duration, Instant};

use hyperscale_runtime::boot::entropy;
use rustix::process::Signal;

use crate::drive::Drive;
use crate::fleet::{Fleet, LIMIT};
use crate::harness::{counter, until};

const MACHINES: u16 = 5;
const MEGABYTES: usize = 48;
const SECONDS: u64 = 25;

pub(crate) fn take() -> String {
    let minutes = std::env::var("HYPERSCALE_MINUTES").map_or(30, |text| text.parse().unwrap());
    let mut fleet = Fleet::new(MACHINES + 1);
    assert!(fleet.network.has_cuts(), "this needs root and network namespaces");
    let disks: Vec<_> =
        (0..MACHINES).map(|machine| Drive::at(fleet.folder(machine), MEGABYTES)).collect();
    let mut join = fleet.found(0, &["--new", "--replace-after", "10s"]);
    (1..MACHINES).for_each(|machine| fleet.start(machine, &join));
    fleet.settled(0, MACHINES);
    join[1] = (0..MACHINES)
        .map(|machine| fleet.addr(machine, 7400).to_string())
        .collect::<Vec<_>>()
        .join(",");
    // The last machine is the operator's.
    let admin =
        format!("--gate {} --token {}", join[1], fleet.said(0, "token create chaos --role admin"));
    let (began, mut jobs, mut faults, mut requests) = (Instant::now(), 0, 0, 0);
    while began.elapsed() < Duration::from_mins(minutes) {
        let key = format!("chaos{jobs}");
        let job = fleet.said(MACHINES, &format!("submit {} {admin}", fleet.plan(&key, SECONDS)));
        let submitted = Instant::now();
        while submitted.elapsed() < Duration::from_secs(SECONDS) {
            strike(&mut fleet, &disks, &join);
            fleet.said(MACHINES, &format!("machines wait --count {MACHINES} --timeout 90 {admin}"));
            faults += 1;
        }
        let result = fleet.judged(MACHINES, &format!("{job} {admin}"), &key, SECONDS);
        println!("  {job}: {}, {} requests", result["status"], counter(&result, "http_reqs"));
        (jobs, requests) = (jobs + 1, requests + counter(&result, "http_reqs"));
    }
    format!(
        "chaos: {faults} faults in {:.0?}; all {jobs} jobs ended; of {} planned requests \
         {requests} are reported, the others declared; none came twice",
        began.elapsed(),
        jobs * SECONDS * 100
    )
}

/// One fault of one machine, for longer or shorter than it takes to be replaced.
fn strike(fleet: &mut Fleet, disks: &[Drive], join: &[String]) {
    let (machine, lasts) =
        ((entropy() % u64::from(MACHINES)) as u16, Duration::from_secs(1 + entropy() % 15));
    let drive = &disks[usize::from(machine)];
    let disk = &drive.dir;
    let faults = ["kill", "freeze", "cut", "cut one way", "fill", "slow", "restart", "wipe"];
    let fault = faults[entropy() as usize % faults.len()];
    println!("  m{machine}: {fault} for {lasts:?}");
    let others = (0..MACHINES).filter(|other| *other != machine).map(Fleet::node);
    match fault {
        "freeze" => fleet.signal(machine, Signal::Stop),
        "cut" | "cut one way" => others.for_each(|other| {
            fleet.network.cut(other, Fleet::node(machine));
            (fault == "cut").then(|| fleet.network.cut(Fleet::node(machine), other));
        }),
        "fill" => drop(fs::write(disk.join("filler"), vec![1; MEGABYTES << 20])),
        // A sync is some five writes.
        "slow" => drive.limit(Some(2 + entropy() % 20)),
        "restart" => {
            fleet.signal(machine, Signal::Term);
            assert_eq!(until("it ends", LIMIT, || fleet.ended(machine)), 0);
        }
        _ => fleet.kill(machine),
    }
    sleep(lasts);
    match fault {
        "freeze" => fleet.signal(machine, Signal::Cont),
        "cut" | "cut one way" => fleet.network.heal(),
        "slow" => drive.limit(None),
        "fill" => fs::remove_file(disk.join("filler")).unwrap(),
        _ => {
            for entry in fs::read_dir(disk).unwrap().flatten().filter(|_| fault == "wipe") {
                fs::remove_dir_all(entry.path())
                    .or_else(|_| fs::remove_file(entry.path()))
                    .unwrap();
            }
            fleet.start(machine, join);
        }
    }
}
