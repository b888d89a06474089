//! What datacenters report may be absurd: managers add up whatever their workers say.

use std::time::Duration;

use hyperscale_core::api::{Command, Reply};
use hyperscale_core::input::Input;
use hyperscale_core::machine::Role;
use hyperscale_core::plan::{Plan, check};
use hyperscale_core::report::{Loss, WorkflowStatus};
use hyperscale_core::wire::{Capacity, PartPhase, Release};

use super::world::*;
use crate::absurd;

fn judged() -> Plan {
    let text = r#"{"base_url": "demo", "thresholds": {"http_req_failed": ["rate<0.1"],
        "http_req_duration": ["p(99)<200", "avg<100"], "checks": ["rate>0.9"],
        "http_reqs": ["count>1", "rate>1"], "iterations": ["rate>1"], "data_sent": ["rate>1"],
        "dropped_iterations": ["count<1"], "iteration_duration": ["max<5"]},
        "workflows": {"w": {"executor": "shared-iterations", "vus": 1, "iterations": 1000,
        "flow": [{"get": "/"}]}}}"#;
    check(&serde_json::from_str(text).unwrap()).unwrap()
}

#[test]
fn no_total_of_a_worker_ends_a_gate() {
    for seed in 0..40 {
        let (rng, mut world) = (&mut absurd::rng(seed), World::led(1));
        let job = world.submit("k", &judged());
        world.begin(job);
        for second in 1..12 {
            let mut report = world.heard(job, 2 + second, PartPhase::Running);
            let mut view = live(second, absurd::totals(rng));
            view.vus = absurd::number(rng) as u32;
            report.workflows.push(view).unwrap();
            world.report(EAST, report);
            let [cores, size, free, room] = [(); 4].map(|()| absurd::number(rng) as u32);
            let releases = vec![Release { after: S, room }].try_into().unwrap();
            world.answers.insert(EAST, Capacity { cores, size, free, releases, ..capacity(1) });
            world.wake_until(S);
            world.ask(submit(&format!("k{second}"), &plan("p")));
            for asked in [Command::Status(job), Command::Stats { job, width: 5 }, Command::List] {
                world.ask(asked);
            }
        }
        let mut result = result(WorkflowStatus::Completed);
        let of = &mut result.workflows[0];
        (*of.totals, of.covered_ms) = (absurd::totals(rng), absurd::number(rng));
        of.start_skew = Duration::from_nanos(absurd::number(rng));
        let (from, until, items) = (absurd::at(rng), absurd::at(rng), absurd::number(rng));
        of.losses.push(Loss { part: part_of(job).part, from, until, items, ..loss() }).unwrap();
        let ended = world.heard(job, 99, PartPhase::Ended(Box::new(result)));
        world.report(EAST, ended);
        world.run(Input::Wake);
        assert!(matches!(world.ask(Command::Result(job)), Reply::Result(_)), "seed {seed}");
        world.node.role().check_all().unwrap();
    }
}

/// A datacenter keeps nothing of a cancel that came before its offer.
#[test]
fn an_offer_that_is_accepted_after_its_cancel_was_answered_is_cancelled_again() {
    let mut world = World::led(1);
    let job = world.submit("k", &plan("p"));
    let accepted = world.heard(job, 2, PartPhase::Accepted);
    world.call(1, Command::Cancel(job));
    let mut unseen = result(WorkflowStatus::Cancelled);
    unseen.workflows.clear();
    let ended = world.heard(job, 1, PartPhase::Ended(Box::new(unseen)));
    world.report(EAST, ended);
    let said = world.report(EAST, accepted);
    assert!(matches!(&said[..], [line] if line.contains("cancel")), "{said:?}");
}
