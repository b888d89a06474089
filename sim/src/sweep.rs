//! A sweep of seeds: the table of what it saw, and whether it was vacuous.

mod groups;
pub mod probes;

use std::collections::BTreeMap;

use hyperscale_core::invariant::Inv;
use hyperscale_core::report::JobStatus;
use hyperscale_core::stat::Stat;

use crate::case::Case;
use crate::faults::Class;
use crate::sweep::groups::Groups;
use crate::sweep::probes::Probes;
use crate::world::{CaseResult, World};

/// Below so many seeds the thresholds are printed and not enforced.
pub const SEEDS_MIN: u64 = 100;
/// Seeds tried to show that switching a class off changes a trace; the first that does ends it. A
/// fault may strike where it changes nothing, as messages are withheld that nobody sends.
const PROOFS: usize = 12;

/// Something that seeds must show: what, in which share of all in per cent, the class without which
/// nothing does, and whether one shows it.
type Mark = (&'static str, u64, Option<Class>, fn(&CaseResult) -> bool);

const SKEW: Option<Class> = Some(Class::Skew);
const STRAIN: Option<Class> = Some(Class::Strain);

const MARKS: &[Mark] = &[
    // Some have only jobs of which a workflow failed that others come after.
    ("a completed job and 100 requests", 85, None, |seed| {
        seed.jobs.contains(&JobStatus::Completed) && seed.requests >= 100
    }),
    ("a re-assignment", 10, None, |seed| seed.count(Stat::ShardReassigned) > 0),
    ("park and resume", 10, None, |seed| seed.count(Stat::RunResumed) > 0),
    ("a stuck worker", 1, None, |seed| seed.count(Stat::WorkerStuck) > 0),
    ("a recovery", 10, None, |seed| seed.recoveries > 0),
    ("an upgrade or a downgrade", 10, SKEW, |seed| seed.tally.minors > 0),
    ("a finalized upgrade", 2, SKEW, |seed| seed.tally.finalized > 0),
    ("messages of a newer minor", 10, SKEW, |seed| seed.tally.unknown > 0),
    ("a throttled worker", 5, STRAIN, |seed| {
        seed.count(Stat::GuardThrottled) + seed.count(Stat::GuardStopping) > 0
    }),
    ("a run given up for memory", 2, STRAIN, |seed| seed.count(Stat::RunSacrificed) > 0),
];

/// Sums over the verdicts of a sweep. Order does not matter.
#[derive(Clone, Debug, Default)]
pub struct Sweep {
    /// Seeds run.
    pub seeds: u64,
    /// Of each mark, the seeds that show it.
    marks: [u64; MARKS.len()],
    /// What happened to groups.
    pub groups: Groups,
    /// Which counters moved, and which moves were made.
    pub probes: Probes,
    /// Requests in all.
    pub requests: u64,
    /// Events in all.
    pub events: u64,
    /// Simulated time in all, nanoseconds.
    pub time: u64,
    /// Per class: seeds that had it on, and of those the ones in which it did something.
    pub classes: BTreeMap<Class, (u64, u64)>,
    /// Per class: the first seeds in which it did something.
    pub examples: BTreeMap<Class, Vec<(u64, u64)>>,
    /// Per oracle: how often it judged.
    pub judged: BTreeMap<Inv, u64>,
    /// Per terminal status: jobs.
    pub jobs: BTreeMap<JobStatus, u64>,
}

/// A threshold, what was reached, and what it takes.
#[derive(Clone, Debug)]
pub struct Row {
    /// What is measured.
    pub what: String,
    /// What was reached, seeds or counts.
    pub found: u64,
    /// What it takes.
    pub least: u64,
    /// What would be too much.
    pub most: u64,
}

impl Row {
    /// A row that any more satisfies as well.
    pub fn new(what: impl Into<String>, found: u64, least: u64) -> Self {
        Self { what: what.into(), found, least, most: u64::MAX }
    }

    /// Whether enough was reached, and not too much.
    pub fn is_ok(&self) -> bool {
        (self.least..=self.most).contains(&self.found)
    }
}

impl Sweep {
    /// Adds a seed.
    pub fn add(&mut self, verdict: &CaseResult) {
        self.seeds += 1;
        let marks = std::array::from_fn(|mark| u64::from((MARKS[mark].3)(verdict)));
        add_up(&mut self.marks, marks);
        self.groups.add(verdict);
        self.probes.add(&verdict.counted, &verdict.edges);
        self.requests += verdict.requests;
        self.events += verdict.events;
        self.time += verdict.time;
        for class in &verdict.tally.enabled {
            let (on, fired) = self.classes.entry(*class).or_default();
            *on += 1;
            if verdict.fired(*class) {
                *fired += 1;
                let examples = self.examples.entry(*class).or_default();
                examples.push((verdict.seed, verdict.hash));
                examples.sort_unstable();
                examples.truncate(PROOFS);
            }
        }
        for (inv, judged) in &verdict.judged {
            *self.judged.entry(*inv).or_default() += judged;
        }
        for status in &verdict.jobs {
            *self.jobs.entry(*status).or_default() += 1;
        }
    }

    /// Adds another sweep.
    pub fn merge(&mut self, other: Sweep) {
        self.seeds += other.seeds;
        add_up(&mut self.marks, other.marks);
        self.groups.merge(&other.groups);
        self.probes.merge(&other.probes);
        self.requests += other.requests;
        self.events += other.events;
        self.time += other.time;
        for (class, (on, fired)) in other.classes {
            let sum = self.classes.entry(class).or_default();
            *sum = (sum.0 + on, sum.1 + fired);
        }
        for (class, examples) in other.examples {
            let all = self.examples.entry(class).or_default();
            all.extend(examples);
            all.sort_unstable();
            all.truncate(PROOFS);
        }
        for (inv, judged) in other.judged {
            *self.judged.entry(inv).or_default() += judged;
        }
        for (status, jobs) in other.jobs {
            *self.jobs.entry(status).or_default() += jobs;
        }
    }

    /// Every threshold. Runs a few seeds again, each without one class, to show that the class
    /// changes traces.
    pub fn rows(&self, without: &[Class]) -> Vec<Row> {
        let share = |percent: u64| (self.seeds * percent).div_ceil(100);
        let mut rows = Vec::new();
        for ((what, percent, needs, _), seeds) in MARKS.iter().zip(self.marks) {
            if needs.is_none_or(|class| !without.contains(&class)) {
                rows.push(Row::new(format!("seeds with {what}"), seeds, share(*percent)));
            }
        }
        rows.extend(self.groups.rows());
        for class in Class::ALL.iter().filter(|class| !without.contains(class)) {
            let fired = self.classes.get(class).map_or(0, |(_, fired)| *fired);
            let what = format!("fault {} fired", class.id());
            // The rarest are drawn in a fifth of the cases, and 1,000 cases may have a tenth fewer.
            rows.push(Row::new(what, fired, share(15)));
            let what = format!("fault {} changed a trace", class.id());
            rows.push(Row::new(what, u64::from(self.changes(*class, without)), 1));
        }
        for (inv, judged) in &self.judged {
            let what = format!("oracle {} judged", inv.id());
            rows.push(Row::new(what, *judged, self.seeds / 100));
        }
        rows
    }

    /// Every probe.
    pub fn probes(&self) -> Vec<Row> {
        self.probes.rows()
    }

    /// Whether what these rows say makes the sweep vacuous: thresholds count from
    /// [`SEEDS_MIN`] seeds, probes that were not reached from [`probes::SEEDS_MIN`]; an exemption
    /// that was not needed always.
    pub fn is_vacuous(&self, thresholds: &[Row], probes: &[Row]) -> bool {
        let is_low = |row: &Row| !row.is_ok();
        let is_missed = |row: &Row| !row.is_ok() && self.seeds >= probes::SEEDS_MIN;
        self.seeds >= SEEDS_MIN && thresholds.iter().any(is_low)
            || probes.iter().any(|row| row.found > row.most || is_missed(row))
    }

    /// Whether a seed's trace changes when the class is switched off.
    fn changes(&self, class: Class, without: &[Class]) -> bool {
        let mut without = without.to_vec();
        without.push(class);
        self.examples.get(&class).into_iter().flatten().any(|(seed, hash)| {
            let mut world = World::new(Case::drawn(*seed, &without), false);
            world.run();
            CaseResult::of(&world).hash != *hash
        })
    }
}

/// Adds counts to those of the same places.
fn add_up<const N: usize>(counts: &mut [u64; N], more: [u64; N]) {
    for (count, more) in counts.iter_mut().zip(more) {
        *count += more;
    }
}
