//! One seed, and a crash before each single effect of each of its steps that write, in turn.

use sim::card;
use sim::case::Case;
use sim::faults::{Class, Fault};

use crate::run;

const DOWN_NS: u64 = 50_000_000;

/// Whether every promise held in all of these cases. Prints the card of the first in which not.
pub(crate) fn each(case: &Case) -> bool {
    let (whole, _) = run(case.clone(), false);
    let steps = whole.tally.writes.iter().filter(|(at, ..)| (1..case.calm_from).contains(at));
    let (mut tried, mut struck) = (0, 0);
    for &(at, host, effects) in steps {
        let class = if case.layout.is_gate(host) { Class::CrashGate } else { Class::CrashManager };
        for place in 0..=effects {
            let mut case = Case { fatal_effect: Some(place), ..case.clone() };
            case.classes.push(class);
            case.faults
                .push((at - 1, Fault::Crash { host, between: true, down: Some(DOWN_NS), class }));
            let (verdict, _) = run(case.clone(), false);
            if let Some(failure) = &verdict.failure {
                print!("before effect {place}: {}", card::faults(&case));
                print!("{}", card::failed(&verdict, failure, run(case, true).1.lines(), None));
                return false;
            }
            tried += 1;
            struck += u64::from(verdict.tally.crashes_between > 0);
        }
    }
    println!("{tried} places, a crash at {struck}");
    println!("{}", if whole.is_ok() && struck > 0 { "PASS" } else { "FAIL" });
    whole.is_ok() && struck > 0
}
