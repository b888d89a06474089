//! What is printed about a case: its shape, its verdict, and on failure a card that is enough to
//! start looking.

mod subjects;

use std::fmt::Write as _;

use hyperscale_core::stat::Stat;

use crate::case::Case;
use crate::faults::Fault;
use crate::layout::Layout;
use crate::names::{name, told};
use crate::world::{CaseResult, Failure, TraceLine};

pub use subjects::Subjects;

const LINES: usize = 60;
/// Of more faults than this a card has no list.
const FAULTS: usize = 12;
const LINE_CHARS: usize = 240;

/// The shape of a case in a few lines.
pub fn shape(case: &Case) -> String {
    let classes: Vec<&str> = case.classes.iter().map(|class| class.id()).collect();
    let clocks: Vec<i32> = case.clocks.iter().map(|clock| clock.drift_ppm).collect();
    let mut text = String::new();
    let _ = writeln!(
        text,
        "seed {}: {}; cores {:?}, {} clients",
        case.seed,
        layout(&case.layout),
        case.cores,
        case.clients
    );
    let _ = writeln!(text, "faults: {}", classes.join(" "));
    let _ = writeln!(
        text,
        "lease: ttl {:?}, drift bound {} ppm, clocks {clocks:?} ppm",
        case.lease.ttl, case.lease.drift_ppm
    );
    for job in &case.jobs {
        let _ = write!(text, "job {} at {} ms", job.key, job.at / 1_000_000);
        if let Some(at) = job.cancel_at {
            let _ = write!(text, ", cancelled at {} ms", at / 1_000_000);
        }
        let _ = writeln!(text, ", {:?}:", job.plan.on_worker_loss);
        for workflow in &job.plan.workflows {
            let _ = writeln!(
                text,
                "  {} after {:?} {:?} {:?}",
                workflow.name, workflow.after, workflow.when, workflow.executor
            );
        }
    }
    text
}

/// The faults of a case, if they are few.
pub fn faults(case: &Case) -> String {
    if case.faults.len() > FAULTS {
        return format!("{} faults\n", case.faults.len());
    }
    let line = |(at, fault): &(u64, Fault)| {
        let fault: String =
            told(&case.layout, &format!("{fault:?}")).chars().take(LINE_CHARS).collect();
        format!("fault at {:.6} s: {fault}\n", seconds(*at))
    };
    case.faults.iter().map(line).collect()
}

/// One line about a verdict that passed.
pub fn passed(verdict: &CaseResult, wall_ns: u128) -> String {
    let per_second = u128::from(verdict.events) * 1_000_000_000 / wall_ns.max(1);
    let factor = u128::from(verdict.time) / wall_ns.max(1);
    format!(
        "{:.3} s simulated, {} events, {} steps, {} requests, \
         {per_second} events/s, {factor} x real time\n\
         jobs {:?}, {} re-assigned, {} parked, {} resumed, {} recoveries\nhash {:016x}\nPASS",
        seconds(verdict.time),
        verdict.events,
        verdict.steps,
        verdict.requests,
        verdict.jobs,
        verdict.count(Stat::ShardReassigned),
        verdict.count(Stat::RunParked),
        verdict.count(Stat::RunResumed),
        verdict.recoveries,
        verdict.hash
    )
}

/// The card of a failure: the promise, the seed, what led to it, and how to see it again.
pub fn failed(
    verdict: &CaseResult,
    failure: &Failure,
    lines: &[TraceLine],
    again: Option<&str>,
) -> String {
    let layout = &verdict.layout;
    let subjects = Subjects::of(layout, failure);
    let about: String = subjects.0.iter().map(|one| format!(" --about {one}")).collect();
    let mut text = String::new();
    let _ = writeln!(text, "FAIL seed {} hash {:016x}", verdict.seed, verdict.hash);
    let _ = writeln!(text, "oracle   {}", failure.violation.inv.id());
    let _ = writeln!(text, "found    {}", failure.violation.detail);
    let node = failure.host.map_or("no node".to_owned(), |host| name(layout, host.into()));
    let _ = writeln!(text, "at       {:.6} s, {node}", seconds(failure.at));
    if let Some(again) = again {
        let _ = writeln!(text, "repeat   {again}{about}");
    }
    let _ = writeln!(text, "faults, and the first and last of each kind of event about it:");
    let mut near = subjects.story(layout, lines);
    // Where runs are named, other runs of their shards would push them off the card.
    let named: Vec<&str> = fences(&failure.violation.detail).collect();
    near.retain(|line| {
        named.is_empty()
            || !line.text.contains('#')
            || fences(&line.text).any(|one| named.contains(&one))
    });
    for line in near.iter().skip(near.len().saturating_sub(LINES)) {
        let short: String = line.text.chars().take(LINE_CHARS).collect();
        let name = name(layout, line.place);
        let _ = writeln!(text, "  {:>11.6} {name:<13} {short}", seconds(line.at));
    }
    text
}

/// Who stands where, in words.
pub fn layout(layout: &Layout) -> String {
    let mut text = format!("{} gates", layout.gates().len());
    for datacenter in layout.datacenters() {
        let (managers, workers) = (layout.managers(datacenter), layout.workers(datacenter));
        let _ =
            write!(text, ", {datacenter}: {} managers, {} workers", managers.len(), workers.len());
    }
    text
}

/// A true time in seconds, for people.
pub fn seconds(ns: u64) -> f64 {
    ns as f64 / 1e9
}

/// The fences of the runs that a text names.
fn fences(text: &str) -> impl Iterator<Item = &str> {
    text.split('#').skip(1).filter_map(|rest| rest.split(|c: char| !c.is_alphanumeric()).next())
}
