//! Every scenario on real processes.

use std::sync::Mutex;
use std::time::Instant;
use std::{env, thread};

use sim::scenario::{SCENARIOS, Scenario};

use crate::real::Real;

/// Only scenarios whose name contains this are run.
const ONLY: &str = "HYPERSCALE_SCENARIO";

#[test]
fn every_scenario_passes_on_real_processes() {
    let only = env::var(ONLY).unwrap_or_default();
    let chosen = SCENARIOS.iter().filter(|scenario| scenario.name.contains(&only));
    // They mostly wait, each in a network of its own; but one takes every core there is.
    let (heavy, light): (Vec<_>, Vec<_>) = chosen.partition(|scenario| scenario.name == "overload");
    let light = Mutex::new(light.into_iter());
    let lane = || {
        let next = std::iter::from_fn(|| light.lock().unwrap().next());
        next.filter_map(|scenario| run(scenario).err()).collect::<Vec<String>>()
    };
    let mut failed = thread::scope(|scope| {
        [scope.spawn(lane), scope.spawn(lane)].map(|lane| lane.join().unwrap()).concat()
    });
    failed.extend(heavy.into_iter().filter_map(|scenario| run(scenario).err()));
    assert!(failed.is_empty(), "{}", failed.join("\n\n"));
}

fn run(scenario: &Scenario) -> Result<(), String> {
    let began = Instant::now();
    let mut cluster = Real::new(scenario.topology);
    if scenario.cuts && !cluster.has_cuts() {
        println!("not covered: {} cuts links, which needs root and ip netns", scenario.name);
        return Ok(());
    }

    let found = (scenario.run)(&mut cluster);
    println!("{}: {:.1} s", scenario.name, began.elapsed().as_secs_f64());
    found.map_err(|wrong| format!("{}: {wrong}\n{}", scenario.name, cluster.logs()))
}
