//! What every part has at hand: the case, time with what it will bring, and where things are
//! written down and counted. It is to the parts of the world what `Cx` is to the machines.

use hyperscale_core::ids::Term;

use crate::case::Case;
use crate::ids::{HostIx, Place};
use crate::streams::Streams;
use crate::world::Tally;
use crate::world::edges::Edges;
use crate::world::queue::Queue;

use super::trace::Trace;

/// The stage of a case.
#[derive(Debug)]
pub struct Stage {
    /// What was drawn.
    pub case: Case,
    /// True time, and events to come.
    pub queue: Queue,
    /// What is written down.
    pub trace: Trace,
    /// What is counted.
    pub tally: Tally,
    /// Moves that were made.
    pub edges: Edges,
    /// An operator has begun to finalize an upgrade: no voter comes back as an older minor.
    pub is_finalizing: bool,
}

impl Stage {
    /// True time zero. With `traced` it keeps lines.
    pub fn new(case: Case, traced: bool) -> Self {
        Self {
            queue: Queue::of(&case),
            trace: Trace::new(case.layout, traced),
            tally: Tally::of(&case),
            edges: Edges::default(),
            is_finalizing: false,
            case,
        }
    }

    /// True time.
    pub fn now(&self) -> u64 {
        self.queue.now()
    }

    /// The draws of the seed.
    pub fn streams(&self) -> Streams {
        Streams::new(self.case.seed)
    }

    /// A node leads its group.
    pub fn on_leads(&mut self, host: HostIx, term: Term) {
        let Some(group) = self.case.layout.group_of(host) else { return };
        if let Some(before) = self.tally.on_leads(group, host, term) {
            self.note(host, || format!("leads {group:?} after {before}"));
        }
    }

    /// Writes a line about a place.
    pub fn note(&mut self, place: impl Into<Place>, text: impl FnOnce() -> String) {
        self.trace.note(self.queue.now(), place.into(), text);
    }
}
