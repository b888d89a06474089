//! Makes a case that fails smaller while the same promise stays broken: fault classes first, then
//! nodes, jobs, side requests and single faults. What is left is most of the explanation.

use hyperscale_core::invariant::Inv;

use crate::case::Case;
use crate::faults::{Class, Fault};
use crate::ids::ClientIx;
use crate::layout::Layout;
use crate::world::CaseResult;

/// Events that all tries together may take: a quarter of a minute or so.
const EVENTS_MAX: u64 = 12_000_000;

/// The smallest case that was found to break `inv`. `draw` gives the seed's case without some
/// classes, `run` its result.
pub fn shrink(inv: Inv, draw: impl Fn(&[Class]) -> Case, run: impl Fn(Case) -> CaseResult) -> Case {
    let mut search = Search { best: draw(&[]), inv, run, events: 0 };

    search.drop_each(
        |case| case.classes.len(),
        |case, range| {
            let mut without = absent(case);
            without.extend(&case.classes[range]);
            draw(&without)
        },
    );
    for layout in [first_datacenter, one_gate, one_manager, few_workers] {
        let (best, smaller) = (&search.best, layout(search.best.layout));
        if smaller != best.layout {
            search.offer(Case::of_layout(best.seed, &absent(best), smaller));
        }
    }
    search.drop_each(
        |case| case.jobs.len(),
        |case, range| range.rev().fold(case.clone(), without_job),
    );
    search.offer(Case { side_requests: Vec::new(), ..search.best.clone() });
    search.drop_each(
        |case| case.faults.len(),
        |case, range| {
            let mut case = case.clone();
            case.faults.drain(range);
            case
        },
    );
    search.best
}

struct Search<R> {
    best: Case,
    inv: Inv,
    run: R,
    events: u64,
}

impl<R: Fn(Case) -> CaseResult> Search<R> {
    /// The case is the best from here on if it breaks the promise.
    fn offer(&mut self, case: Case) {
        if self.events > EVENTS_MAX {
            return;
        }
        let result = (self.run)(case.clone());
        self.events += result.events;
        if result.failure.is_some_and(|failure| failure.violation.inv == self.inv) {
            self.best = case;
        }
    }

    /// Tries the best case without stretches of one of its lists: all of it, halves, and so on.
    fn drop_each(
        &mut self,
        count: fn(&Case) -> usize,
        without: impl Fn(&Case, std::ops::Range<usize>) -> Case,
    ) {
        let mut width = count(&self.best);
        while width > 0 {
            let mut end = count(&self.best);
            while end > 0 {
                let start = end.saturating_sub(width);
                self.offer(without(&self.best, start..end));
                end = start;
            }
            width /= 2;
        }
    }
}

fn absent(case: &Case) -> Vec<Class> {
    Class::ALL.iter().copied().filter(|class| !case.has(*class)).collect()
}

fn without_job(mut case: Case, job: usize) -> Case {
    case.jobs.remove(job);
    case.clients -= 1;
    case.side_requests.retain(|side| usize::from(side.client) != job);
    for side in case.side_requests.iter_mut().filter(|side| usize::from(side.client) > job) {
        side.client = ClientIx::new(side.client.get() - 1);
    }
    let places = case.places();
    for (_, fault) in &mut case.faults {
        if let Fault::Cut { links, .. } = fault {
            links.retain(|(from, to)| from.get() < places && to.get() < places);
        }
    }
    case
}

fn first_datacenter(layout: Layout) -> Layout {
    layout.first_datacenter()
}

fn one_gate(layout: Layout) -> Layout {
    at_most(layout, [1, usize::MAX, usize::MAX])
}

fn one_manager(layout: Layout) -> Layout {
    at_most(layout, [usize::MAX, 1, usize::MAX])
}

fn few_workers(layout: Layout) -> Layout {
    at_most(layout, [usize::MAX, usize::MAX, 2])
}

fn at_most(layout: Layout, [gates, managers, workers]: [usize; 3]) -> Layout {
    let sizes = layout.datacenters().map(|of| {
        (
            layout.managers(of).len().min(managers) as u16,
            layout.workers(of).len().min(workers) as u16,
        )
    });
    Layout::new(layout.gates().len().min(gates) as u16, &sizes.collect::<Vec<_>>())
}

#[cfg(test)]
mod tests {
    use hyperscale_core::invariant::Violation;

    use super::*;
    use crate::world::{Failure, World};

    #[test]
    fn only_what_the_same_failure_needs_is_left() {
        let pauses =
            |case: &Case| case.faults.iter().any(|(_, one)| matches!(one, Fault::Pause { .. }));
        let seed = (0..).find(|seed| pauses(&Case::drawn(*seed, &[]))).unwrap();
        let run = |case: Case| {
            let inv = if pauses(&case) && case.clients > 0 { Inv::JobOnce } else { Inv::Bounded };
            let failure = Some(Failure { violation: Violation::new(inv, ""), at: 0, host: None });
            CaseResult { failure, ..CaseResult::of(&World::new(case, false)) }
        };
        let least = shrink(Inv::JobOnce, |without| Case::drawn(seed, without), run);
        assert!(pauses(&least));
        assert_eq!((least.classes.len(), least.jobs.len(), least.faults.len()), (1, 1, 1));
    }
}
