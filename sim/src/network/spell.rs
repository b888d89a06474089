//! For a while an adversary decides when what is sent over some links arrives. Nothing is lost, and
//! everything has arrived when the spell ends.

use std::collections::BTreeSet;

use hyperscale_core::limits::FRAME_MAX;
use hyperscale_core::wire::{Message, codec};

use super::{Cargo, Flight};
use crate::faults::{Class, Link};
use crate::streams::{Stream, Streams};
use crate::world::Stage;

const MS: u64 = 1_000_000;
/// Priorities are drawn so many times in a spell.
const CHANGE_POINTS: u64 = 3;

/// An adversary at work.
#[derive(Debug)]
pub struct Spell {
    rule: Rule,
    links: BTreeSet<Link>,
    until: u64,
}

#[derive(Debug)]
enum Rule {
    /// Connections are not read.
    Clog,
    /// One message after the other, so many nanoseconds for each byte.
    Narrow { per_byte: u64, free_at: u64 },
    /// Messages of this kind wait.
    Withhold { kind: u32 },
    /// What is sent in one period arrives in the next, in the opposite order.
    Lifo { period: u64 },
    /// The lower a node's priority in a period, the later it hears.
    Pct { priorities: Streams, period: u64 },
}

impl Spell {
    /// The spell of a class that delays; `None` for one that cuts.
    pub fn of(stage: &Stage, class: Class, links: &[Link], span: u64) -> Option<Self> {
        let mut cursor = stage.streams().cursor(Stream::Sched, !stage.now());
        let rule = match class {
            Class::Clog => Rule::Clog,
            Class::Narrow => {
                Rule::Narrow { per_byte: cursor.pick(&[50_000, 200_000, MS]), free_at: 0 }
            }
            Class::Withhold => {
                Rule::Withhold { kind: cursor.draw().below(Message::KINDS.into()) as u32 }
            }
            Class::Lifo => Rule::Lifo { period: cursor.within(10 * MS, 800 * MS) },
            Class::Pct => Rule::Pct {
                priorities: Streams::new(cursor.draw().bits()),
                period: span / CHANGE_POINTS + 1,
            },
            _ => return None,
        };
        Some(Self { rule, links: links.iter().copied().collect(), until: stage.now() + span })
    }

    /// Whether it still holds anything back.
    pub(super) fn lasts(&self, now: u64) -> bool {
        now < self.until
    }

    /// When something arrives that would have at this true time.
    pub(super) fn arrival(&mut self, flight: &Flight, at: u64) -> u64 {
        if at >= self.until || !self.links.contains(&(flight.from, flight.to)) {
            return at;
        }
        let later = match &mut self.rule {
            Rule::Clog if !flight.is_datagram() => u64::MAX,
            Rule::Withhold { kind } if codec::variant(&bytes(flight)) == Some(*kind) => u64::MAX,
            Rule::Clog | Rule::Withhold { .. } => at,
            Rule::Narrow { per_byte, free_at } => {
                *free_at = at.max(*free_at) + bytes(flight).len() as u64 * *per_byte;
                *free_at
            }
            Rule::Lifo { period } => at + 2 * (*period - at % *period),
            Rule::Pct { priorities, period } => {
                let rank = priorities.draw(Stream::Sched, flight.to.into(), at / *period).below(10);
                at + (MS << rank)
            }
        };
        later.min(self.until)
    }
}

/// What travels between nodes.
fn bytes(flight: &Flight) -> Vec<u8> {
    match &flight.cargo {
        Cargo::Message(msg) => codec::encode(msg, FRAME_MAX).unwrap_or_default(),
        Cargo::Frame(_, payload) => payload.clone(),
        Cargo::Call(..) | Cargo::Reply(..) | Cargo::File(_) => Vec::new(),
    }
}
