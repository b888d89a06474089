//! keys-age: the key of a job that has ended goes, however often leaders change.
//!
//! Watches the gates' leader. Holds for how long there has been one at ease, and how much of that
//! had passed when each job was seen to have ended. Speaks at every look.

use std::collections::BTreeMap;

use hyperscale_core::ids::{JobId, Term};
use hyperscale_core::invariant::Inv;

use super::{Judgement, Oracle, View, broken};
use crate::world::queue::LOOK_NS;

/// A leader is at ease once it has had everything committed at so many looks of its term. They make
/// up for what it has not committed of time when it goes.
const LOOKS_UNCOUNTED: u32 = 4;

#[derive(Debug, Default)]
pub(super) struct KeysAge {
    term: (Term, u32),
    led_ns: u64,
    ended: BTreeMap<JobId, (String, u64)>,
}

impl Oracle for KeysAge {
    const INV: Inv = Inv::KeysAge;
    const RESTS_ON_CLOCKS: bool = true;

    fn on_looked(&mut self, view: &View<'_>) -> Judgement {
        let leader = view.hosts.leader(view.case.layout.gates());
        let leader =
            leader.filter(|host| view.hosts[*host].is_awake()).and_then(|host| view.gate(host));
        let Some(gate) = leader.filter(|gate| gate.group().committed() == gate.group().last())
        else {
            return Ok(());
        };
        let term = gate.group().term();
        self.term = (term, if self.term.0 == term { self.term.1 + 1 } else { 0 });
        self.led_ns += LOOK_NS * u64::from(self.term.1 > LOOKS_UNCOUNTED);
        for (id, job) in gate.jobs().filter(|(_, job)| job.ended.is_some()) {
            self.ended.entry(id).or_insert_with(|| (job.key.clone(), self.led_ns));
        }
        // Twice the retention, in whole steps and by a slow clock.
        let most = 3 * view.case.gate.retention.keys.as_nanos() as u64;
        for (id, (key, _)) in self.ended.iter().filter(|(_, (_, at))| self.led_ns > at + most) {
            view.judge(1);
            if gate.ledger().key(key).is_some_and(|known| known.job == *id) {
                return broken(Self::INV, format!("{key} of {id} is kept for ever"));
            }
        }
        Ok(())
    }
}
