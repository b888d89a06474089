//! The steps of a flow with the blocks that they are in, and what follows from that: how many
//! requests an iteration makes, and how long it takes by itself.
//!
//! Nobody knows how often a `while` or a `for_each` goes round: both count as one round where it is
//! asked how much there is, and as none where it is asked how much at least.

use std::time::Duration;

use super::model::Workflow;
use super::step::{RequestStep, Rule, Step, Stop};

/// A step with its bodies; only blocks have any.
#[derive(Clone, Debug)]
pub struct Outlined<'a> {
    /// The step.
    pub step: &'a Step,
    /// Its place in the list.
    pub place: usize,
    /// The steps of each body.
    pub bodies: Vec<&'a [Step]>,
}

/// The steps of a list that are in no block of it. A body that reaches beyond the list is cut.
pub fn outline(steps: &[Step]) -> impl Iterator<Item = Outlined<'_>> {
    let (mut rest, mut next) = (steps, 0_usize);
    std::iter::from_fn(move || {
        let (step, after) = rest.split_first()?;
        let place = next;
        rest = after;
        let mut bodies = Vec::new();
        if let Step::Block(block) = step {
            for length in &block.bodies {
                let (body, after) = rest.split_at(usize::from(*length).min(rest.len()));
                bodies.push(body);
                rest = after;
            }
        }
        next = steps.len().saturating_sub(rest.len());
        Some(Outlined { step, place, bodies })
    })
}

impl Workflow {
    /// The requests of the flow, each once, in the order of `Totals::steps`.
    pub fn requests(&self) -> impl Iterator<Item = &RequestStep> + Clone {
        self.flow.iter().filter_map(Step::request)
    }

    /// Whether a VU may end before its time or its iterations are over.
    pub fn may_give_up(&self) -> bool {
        self.flow.contains(&Step::Stop(Stop::Vu))
    }

    /// The names of its groups, in the order of `Totals::groups`.
    pub fn groups(&self) -> impl Iterator<Item = &str> {
        self.flow.iter().filter_map(|step| match step {
            Step::Block(block) => match &block.rule {
                Rule::Group(name) => Some(name.as_str()),
                Rule::Repeat(_)
                | Rule::While(_)
                | Rule::ForEach { .. }
                | Rule::If(_)
                | Rule::Parallel
                | Rule::Choose(_) => None,
            },
            Step::Request(_)
            | Step::Think(_)
            | Step::Pace(_)
            | Step::Set(_)
            | Step::Record(_)
            | Step::Stop(_) => None,
        })
    }

    /// How many requests a VU may have open at the same time.
    pub fn at_once(&self) -> usize {
        let parallel = self.flow.iter().filter_map(|step| {
            let Step::Block(block) = step else { return None };
            block.bodies.first().filter(|_| block.rule == Rule::Parallel).copied()
        });
        usize::from(parallel.max().unwrap_or(1))
    }

    /// How many requests an iteration makes, in thousandths: of an `if` the longer way, of a
    /// `choose` the mean.
    pub fn requests_milli(&self) -> u64 {
        requests_milli(self.repeated())
    }

    /// How long an iteration waits between its requests, at least.
    pub fn thinks(&self) -> Duration {
        thinks(self.repeated())
    }

    /// How long an iteration takes at least: its pauses at their shortest, what a VU does once
    /// aside. Zero where a step may end it early.
    pub fn shortest_iteration(&self) -> Duration {
        let flow = self.repeated();
        let may_stop = flow.iter().any(|step| matches!(step, Step::Stop(_)));
        if may_stop { Duration::ZERO } else { thinks(flow) }
    }

    /// How long an iteration may take: every request up to its timeout, every pause at its longest.
    /// Where a loop ends nobody knows when, it may take for ever.
    pub fn longest_iteration(&self) -> Duration {
        longest(&self.flow)
    }
}

fn requests_milli(steps: &[Step]) -> u64 {
    let of = |part: Outlined<'_>| {
        let bodies = part.bodies.iter().map(|body| requests_milli(body));
        match part.step {
            Step::Request(_) => 1_000,
            Step::Think(_) | Step::Pace(_) | Step::Set(_) | Step::Record(_) | Step::Stop(_) => 0,
            Step::Block(block) => match &block.rule {
                Rule::Repeat(times) => {
                    bodies.fold(0, u64::saturating_add).saturating_mul(u64::from(*times))
                }
                Rule::While(_)
                | Rule::ForEach { .. }
                | Rule::If(_)
                | Rule::Group(_)
                | Rule::Parallel => bodies.max().unwrap_or(0),
                Rule::Choose(weights) => {
                    let all =
                        weights.iter().fold(0, |sum: u64, w| sum.saturating_add(u64::from(*w)));
                    let each = bodies.zip(weights.iter());
                    let each = each.map(|(body, weight)| body.saturating_mul(u64::from(*weight)));
                    each.fold(0, u64::saturating_add).div_ceil(all.max(1))
                }
            },
        }
    };
    outline(steps).map(of).fold(0, u64::saturating_add)
}

fn thinks(steps: &[Step]) -> Duration {
    outline(steps).fold(Duration::ZERO, |sum, part| {
        let bodies = part.bodies.iter().map(|body| thinks(body));
        let more = match part.step {
            Step::Think(pause) => pause.shortest(),
            Step::Pace(whole) => return sum.max(*whole),
            Step::Request(_) | Step::Set(_) | Step::Record(_) | Step::Stop(_) => Duration::ZERO,
            Step::Block(block) => match &block.rule {
                Rule::Repeat(times) => {
                    bodies.fold(Duration::ZERO, Duration::saturating_add).saturating_mul(*times)
                }
                Rule::While(_) | Rule::ForEach { .. } => Duration::ZERO,
                Rule::If(_) if part.bodies.len() < 2 => Duration::ZERO,
                Rule::If(_) | Rule::Choose(_) | Rule::Group(_) | Rule::Parallel => {
                    bodies.min().unwrap_or_default()
                }
            },
        };
        sum.saturating_add(more)
    })
}

fn longest(steps: &[Step]) -> Duration {
    outline(steps).fold(Duration::ZERO, |sum, part| {
        let bodies = part.bodies.iter().map(|body| longest(body));
        let more = match part.step {
            Step::Request(step) => step.timeout,
            Step::Think(pause) => pause.longest(),
            Step::Pace(whole) => return sum.max(*whole),
            Step::Set(_) | Step::Record(_) | Step::Stop(_) => Duration::ZERO,
            Step::Block(block) => match &block.rule {
                Rule::Repeat(times) => {
                    bodies.fold(Duration::ZERO, Duration::saturating_add).saturating_mul(*times)
                }
                Rule::While(_) | Rule::ForEach { .. } => Duration::MAX,
                Rule::If(_) | Rule::Choose(_) | Rule::Group(_) | Rule::Parallel => {
                    bodies.max().unwrap_or_default()
                }
            },
        };
        sum.saturating_add(more)
    })
}
