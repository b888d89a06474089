//! Persist first, as every driver keeps it: effects that wait for a record to become durable.
//!
//! Behind a disk that hangs, what is repeated or superseded anyway is dropped at the cap, as a
//! network would: messages, and updates that are not a job's last. Replies are bounded by the calls
//! that a gate takes, and it takes none while its disk is stalled.

use std::collections::BTreeMap;

use crate::effect::Effect;
use crate::ids::Lsn;
use crate::limits::{HELD_BYTES_MAX, HELD_MAX};
use crate::wire::codec;

/// So many effects are held without a look at their size, which costs as much as to encode them.
/// More wait only behind a disk that does not keep up.
const UNWEIGHED: usize = 16;

/// Held effects with their bytes, by the record they wait for, each group in the order of the code.
#[derive(Debug, Default)]
pub struct Hold {
    durable: Lsn,
    held: BTreeMap<Lsn, Vec<(Effect, usize)>>,
    count: usize,
    bytes: usize,
}

impl Hold {
    /// Of a node whose disk holds every record up to `durable`.
    pub fn new(durable: Lsn) -> Self {
        Self { durable, ..Self::default() }
    }

    /// Gives the effect back if it may leave at once.
    pub fn admit(&mut self, effect: Effect) -> Option<Effect> {
        let after = after(&effect);
        if after <= self.durable {
            return Some(effect);
        }
        let bytes = if self.count < UNWEIGHED { None } else { droppable_bytes(&effect) };
        if bytes.is_none_or(|bytes| self.count < HELD_MAX && self.bytes + bytes <= HELD_BYTES_MAX) {
            let bytes = bytes.unwrap_or(0);
            (self.count, self.bytes) = (self.count + 1, self.bytes + bytes);
            self.held.entry(after).or_default().push((effect, bytes));
        }
        None
    }

    /// Everything that may leave once `durable` is on disk, oldest record first.
    pub fn release(&mut self, durable: Lsn) -> Vec<Effect> {
        self.durable = self.durable.max(durable);
        let rest = self.held.split_off(&self.durable.next());
        let free = std::mem::replace(&mut self.held, rest).into_values().flatten();
        let free = free.map(|(effect, bytes)| {
            (self.count, self.bytes) = (self.count - 1, self.bytes - bytes);
            effect
        });
        free.collect()
    }

    /// How many effects wait.
    pub fn count(&self) -> usize {
        self.count
    }
}

/// The record an effect waits for; 0 for none.
fn after(effect: &Effect) -> Lsn {
    match effect {
        Effect::Send { after, .. }
        | Effect::Reply { after, .. }
        | Effect::Publish { after, .. }
        | Effect::Start { after, .. }
        | Effect::Permit { after, .. } => *after,
        Effect::Append { .. }
        | Effect::Checkpoint { .. }
        | Effect::Stop { .. }
        | Effect::File(_)
        | Effect::Halt { .. } => Lsn::new(0),
    }
}

/// The encoded bytes of an effect that may be dropped.
fn droppable_bytes(effect: &Effect) -> Option<usize> {
    if let Effect::Send { msg, .. } = effect {
        return Some(codec::length(msg));
    }
    let Effect::Publish { update, .. } = effect else { return None };
    (!update.moved && !update.view.status.is_terminal()).then(|| codec::length(update))
}

#[cfg(test)]
mod tests {
    use crate::api::{Refusal, Reply};
    use crate::ids::{CallId, PartId};
    use crate::wire::{PartPhase, PartReport};

    use super::*;

    fn reply(call: u64, after: u64) -> Effect {
        Effect::Reply {
            call: CallId::new(call),
            reply: Box::new(Reply::Refused(Refusal::NotReady)),
            after: Lsn::new(after),
        }
    }

    #[test]
    fn holds_until_durable_and_releases_in_order() {
        let mut hold = Hold::default();
        assert_eq!(hold.admit(reply(1, 0)), Some(reply(1, 0)));
        assert_eq!(hold.admit(reply(2, 2)), None);
        assert_eq!(hold.admit(reply(3, 1)), None);
        assert_eq!(hold.admit(reply(4, 2)), None);
        assert_eq!(hold.release(Lsn::new(1)), vec![reply(3, 1)]);
        assert_eq!(hold.count(), 2);
        assert_eq!(hold.release(Lsn::new(2)), vec![reply(2, 2), reply(4, 2)]);
        assert_eq!(hold.count(), 0);
        assert_eq!(hold.admit(reply(5, 2)), Some(reply(5, 2)));
    }

    #[test]
    fn behind_a_disk_that_hangs_messages_are_dropped_by_bytes_and_by_count_and_replies_never() {
        for (bytes, sent) in [(1 << 20, 200), (1, 2 * HELD_MAX)] {
            let mut hold = Hold::default();
            let part = PartId { job: Default::default(), part: Default::default() };
            let (fence, seq, workflows) = Default::default();
            let phase = PartPhase::Refused { reason: "x".repeat(bytes) };
            let msg = Box::new(PartReport { part, fence, seq, phase, workflows }.into());
            let send = Effect::Send { to: Default::default(), msg, after: Lsn::new(1) };
            (0..sent).for_each(|_| assert_eq!(hold.admit(send.clone()), None));
            assert!(hold.count() <= HELD_MAX.min(UNWEIGHED + HELD_BYTES_MAX / bytes));
            assert_eq!(hold.admit(reply(1, 1)), None);
            assert_eq!(hold.release(Lsn::new(1)).pop(), Some(reply(1, 1)));
            assert_eq!((hold.count, hold.bytes), (0, 0));
        }
    }
}
