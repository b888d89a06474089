//! The leader's side: until when each session may last, and who inherits the jobs of those that
//! are over.
//!
//! Volatile and the leader's only: empty unless this gate leads. Inputs: led, stood down, beats,
//! committed entries, wakes; `in_flight`: what this leader has proposed and is not committed.
//! Outputs: what to propose, and acknowledgements. From the append of an `Expire` its session is
//! not acknowledged any more. A successor is the same gate's newer session, else the gate with the
//! fewest live jobs, the lowest id among equals; a gate that drains is one only when no other is
//! left.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::gate::ledger::GateLedger;
use crate::gate::models::{GateCommand, Intent, Owner, Session};
use crate::ids::{LogIndex, NodeId};
use crate::lease::grantor_wait;
use crate::machine::{Cx, Wake};
use crate::stat::Stat;
use crate::time::Instant;
use crate::timers::Timers;
use crate::wire::{SessionAck, SessionBeat};

/// What the leader has granted.
#[derive(Debug)]
pub(in crate::gate) struct Grants {
    ttl: Duration,
    drift_ppm: u32,
    ends: Timers<LogIndex>,
    draining: BTreeSet<NodeId>,
}

/// What a beat comes to.
#[derive(Clone, PartialEq, Debug)]
pub(in crate::gate) enum Granted {
    /// Nothing: its session ends, or it is stale.
    Nothing,
    /// The gate needs a session.
    Enrolment,
    /// Its session goes on.
    Renewal(SessionAck),
}

impl Grants {
    pub(in crate::gate) fn new(ttl: Duration, drift_ppm: u32) -> Self {
        Self { ttl, drift_ppm, ends: Timers::new(), draining: BTreeSet::new() }
    }

    /// This gate leads: its predecessor may have renewed every session a moment ago.
    pub(in crate::gate) fn on_led(&mut self, now: Instant, ledger: &GateLedger) {
        self.on_stood_down();
        for (_, session) in ledger.sessions() {
            self.ends.set(session.index, now.after(grantor_wait(session.ttl, self.drift_ppm)));
        }
    }

    /// This gate leads no more.
    pub(in crate::gate) fn on_stood_down(&mut self) {
        *self = Self::new(self.ttl, self.drift_ppm);
    }

    /// A member beats, and this gate has an unexpired leader lease.
    pub(in crate::gate) fn on_beat(
        &mut self,
        cx: &mut Cx<'_>,
        ledger: &GateLedger,
        in_flight: &BTreeSet<Intent>,
        gate: NodeId,
        beat: &SessionBeat,
    ) -> Granted {
        let SessionBeat { disk, boot, seq, draining } = *beat;
        match ledger.session(gate) {
            Some(held) if held.disk == disk && held.boot == boot => {
                if !self.renew(cx.now(), in_flight, held.index) {
                    return Granted::Nothing;
                }
                if draining {
                    self.draining.insert(gate);
                } else {
                    self.draining.remove(&gate);
                }
                let (session, ttl) = (held.index, self.ttl.min(held.ttl));
                Granted::Renewal(SessionAck { boot, seq, session, ttl })
            }
            Some(held) if held.disk == disk && held.boot > boot => {
                cx.count(Stat::BootStale);
                Granted::Nothing
            }
            // Another disk has the place until its session has ended: it may still act.
            Some(held) if held.disk != disk => Granted::Nothing,
            Some(_) | None => Granted::Enrolment,
        }
    }

    /// Renews a session, unless its end is proposed. Whether it did.
    pub(in crate::gate) fn renew(
        &mut self,
        now: Instant,
        in_flight: &BTreeSet<Intent>,
        session: LogIndex,
    ) -> bool {
        let goes_on = !in_flight.contains(&Intent::Expire(session));
        if goes_on {
            let end = now.after(grantor_wait(self.ttl, self.drift_ppm));
            let end = self.ends.deadline(&session).map_or(end, |earlier| earlier.max(end));
            self.ends.set(session, end);
        }
        goes_on
    }

    /// A command is committed and applied.
    pub(in crate::gate) fn on_committed(
        &mut self,
        now: Instant,
        ledger: &GateLedger,
        in_flight: &BTreeSet<Intent>,
        command: &GateCommand,
    ) {
        if let GateCommand::Enrol { gate, .. } = command {
            self.draining.remove(gate);
            if let Some(session) = ledger.session(*gate) {
                self.renew(now, in_flight, session.index);
            }
        }
        if matches!(command, GateCommand::Enrol { .. } | GateCommand::Expire { .. }) {
            self.retain(ledger);
        }
    }

    /// The sessions whose lease has surely ended. One whose end does not get into the log is given
    /// again.
    pub(in crate::gate) fn on_wake(&mut self, now: Instant) -> Vec<LogIndex> {
        let mut over = Vec::new();
        while let Some(session) = self.ends.pop_due(now) {
            self.ends.set(session, now.after(self.ttl / 6));
            over.push(session);
        }
        over
    }

    /// The jobs that need another owner, and who it is.
    pub(in crate::gate) fn repairs(
        &self,
        ledger: &GateLedger,
        in_flight: &BTreeSet<Intent>,
    ) -> Vec<GateCommand> {
        let mut load: BTreeMap<NodeId, usize> = BTreeMap::new();
        for (_, job) in ledger.live() {
            if let Some(gate) = ledger.holder(job.owner.session) {
                let count = load.entry(gate).or_default();
                *count = count.saturating_add(1);
            }
        }
        let mut repairs = Vec::new();
        for (id, job) in ledger.live().filter(|(id, _)| !in_flight.contains(&Intent::Own(*id))) {
            let successor = self.successor(ledger, in_flight, &job.owner, &load);
            let Some((gate, session)) = successor else { continue };
            let count = load.entry(gate).or_default();
            *count = count.saturating_add(1);
            repairs.push(GateCommand::Own { job: id, session });
        }
        repairs
    }

    /// When a session ends.
    pub(in crate::gate) fn next_wake(&self) -> Option<Wake> {
        self.ends.next().map(|(at, _)| Wake { at, why: "a session expires" })
    }

    fn successor(
        &self,
        ledger: &GateLedger,
        in_flight: &BTreeSet<Intent>,
        owner: &Owner,
        load: &BTreeMap<NodeId, usize>,
    ) -> Option<(NodeId, LogIndex)> {
        let current = ledger.holder(owner.session);
        if current.is_some_and(|gate| !self.draining.contains(&gate)) {
            return None;
        }
        let is_live = |held: &Session| !in_flight.contains(&Intent::Expire(held.index));
        let live = ledger.sessions().filter(|(_, held)| is_live(held));
        let rank = |gate: NodeId| {
            let drains = self.draining.contains(&gate);
            let count = load.get(&gate).copied().unwrap_or_default();
            (drains, gate != owner.gate, count, gate)
        };
        let (gate, held) = live.min_by_key(|(gate, _)| rank(*gate))?;
        (Some(gate) != current && !(current.is_some() && self.draining.contains(&gate)))
            .then_some((gate, held.index))
    }

    fn retain(&mut self, ledger: &GateLedger) {
        let over: Vec<_> = self.ends.iter().map(|(session, _)| *session).collect();
        for session in over.into_iter().filter(|session| ledger.holder(*session).is_none()) {
            self.ends.cancel(&session);
        }
        self.draining.retain(|gate| ledger.session(*gate).is_some());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::effect::Effects;
    use crate::ids::{DiskId, Lsn};
    use crate::rng::Streams;
    use crate::stat::Counters;

    const TTL: Duration = Duration::from_secs(2);
    const DRIFT: u32 = 10_000;

    fn at(millis: u64) -> Instant {
        Instant::ZERO.after(Duration::from_millis(millis))
    }

    fn beat(gate: u64, boot: u64, draining: bool) -> SessionBeat {
        SessionBeat { disk: DiskId::new(gate), boot, seq: 5, draining }
    }

    fn hear(
        grants: &mut Grants,
        now: u64,
        ledger: &GateLedger,
        gate: u64,
        b: SessionBeat,
    ) -> Granted {
        hear_while(grants, now, ledger, &BTreeSet::new(), (gate, b))
    }

    /// The same while decisions are in flight.
    fn hear_while(
        grants: &mut Grants,
        now: u64,
        ledger: &GateLedger,
        in_flight: &BTreeSet<Intent>,
        (gate, b): (u64, SessionBeat),
    ) -> Granted {
        let (mut out, mut stats) = (Effects::new(Lsn::new(0)), Counters::default());
        let mut streams = Streams::new(1, 1, 1);
        let mut cx = Cx::new(at(now), &mut streams, &mut out, &mut stats);
        grants.on_beat(&mut cx, ledger, in_flight, NodeId::new(gate), &b)
    }

    /// Gates 1 and 2 with sessions 1 and 2.
    fn ledger() -> GateLedger {
        let mut ledger = GateLedger::default();
        for gate in [1, 2] {
            let (node, disk) = (NodeId::new(gate), DiskId::new(gate));
            ledger.apply(
                LogIndex::new(gate),
                &GateCommand::Enrol { gate: node, disk, boot: 1, ttl: TTL },
            );
        }
        ledger
    }

    fn expire(session: u64) -> GateCommand {
        GateCommand::Expire { session: LogIndex::new(session) }
    }

    fn expiring(session: u64) -> BTreeSet<Intent> {
        BTreeSet::from([Intent::Expire(LogIndex::new(session))])
    }

    #[test]
    fn a_session_ends_a_grantors_wait_after_the_last_answer_or_after_being_led() {
        let (mut grants, ledger) = (Grants::new(TTL, DRIFT), ledger());
        grants.on_led(at(0), &ledger);
        let Granted::Renewal(ack) = hear(&mut grants, 1_000, &ledger, 1, beat(1, 1, false)) else {
            panic!("renewed")
        };
        assert_eq!((ack.boot, ack.seq, ack.session, ack.ttl), (1, 5, LogIndex::new(1), TTL));
        let wait = grantor_wait(TTL, DRIFT);
        assert!(wait > TTL + TTL / 50);
        let before = Instant::from_nanos(Instant::ZERO.after(wait).as_nanos() - 1);
        assert_eq!(grants.on_wake(before), []);
        let [first, second] = [1, 2].map(LogIndex::new);
        assert_eq!(grants.on_wake(Instant::ZERO.after(wait)), [second]);
        assert_eq!(grants.on_wake(at(1_000).after(wait)), [second, first]);
    }

    #[test]
    fn a_session_whose_end_is_in_the_log_is_not_answered() {
        let (mut grants, mut ledger) = (Grants::new(TTL, DRIFT), ledger());
        grants.on_led(at(0), &ledger);
        assert_eq!(grants.on_wake(at(10_000)).len(), 2);
        let first = (1, beat(1, 1, false));
        let heard = hear_while(&mut grants, 10_001, &ledger, &expiring(1), first);
        assert_eq!(heard, Granted::Nothing);
        assert!(matches!(
            hear(&mut grants, 10_001, &ledger, 2, beat(2, 1, false)),
            Granted::Renewal(_)
        ));
        ledger.apply(LogIndex::new(3), &expire(1));
        grants.on_committed(at(10_002), &ledger, &BTreeSet::new(), &expire(1));
        let heard = hear(&mut grants, 10_003, &ledger, 1, beat(1, 1, false));
        assert_eq!(heard, Granted::Enrolment);
    }

    #[test]
    fn boots_and_disks_are_told_apart() {
        let (mut grants, ledger) = (Grants::new(TTL, DRIFT), ledger());
        grants.on_led(at(0), &ledger);
        assert_eq!(hear(&mut grants, 1, &ledger, 1, beat(1, 0, false)), Granted::Nothing);
        assert_eq!(hear(&mut grants, 1, &ledger, 1, beat(9, 2, false)), Granted::Nothing);
        assert_eq!(hear(&mut grants, 1, &ledger, 1, beat(1, 2, false)), Granted::Enrolment);
    }

    fn owner(gate: u64, session: u64) -> Owner {
        let fence = LogIndex::new(9);
        Owner { gate: NodeId::new(gate), session: LogIndex::new(session), fence }
    }

    #[test]
    fn the_heir_is_the_same_gate_else_the_one_with_the_fewest_jobs() {
        let (mut grants, mut ledger) = (Grants::new(TTL, DRIFT), ledger());
        let third =
            GateCommand::Enrol { gate: NodeId::new(3), disk: DiskId::new(3), boot: 1, ttl: TTL };
        ledger.apply(LogIndex::new(3), &third);
        grants.on_led(at(0), &ledger);
        let load = BTreeMap::from([(NodeId::new(1), 2), (NodeId::new(2), 1)]);
        let successor_while = |grants: &Grants, in_flight: &BTreeSet<Intent>, owner| {
            grants.successor(&ledger, in_flight, &owner, &load).map(|(gate, _)| gate.get())
        };
        let successor = |grants: &Grants, owner| successor_while(grants, &BTreeSet::new(), owner);
        assert_eq!(successor(&grants, owner(1, 1)), None, "its owner lives");
        assert_eq!(successor(&grants, owner(1, 0)), Some(1), "the same gate's newer session");
        assert_eq!(successor(&grants, owner(7, 0)), Some(3));
        hear(&mut grants, 1, &ledger, 3, beat(3, 1, true));
        assert_eq!(successor(&grants, owner(7, 0)), Some(2), "one that does not drain");
        assert_eq!(successor(&grants, owner(3, 3)), Some(2), "a draining gate's jobs move");
        hear(&mut grants, 1, &ledger, 1, beat(1, 1, true));
        hear(&mut grants, 1, &ledger, 2, beat(2, 1, true));
        assert_eq!(successor(&grants, owner(3, 3)), None, "nobody else is left");
        assert_eq!(successor(&grants, owner(7, 0)), Some(3), "better than nobody");
        assert_eq!(successor_while(&grants, &expiring(3), owner(7, 0)), Some(2));
    }
}
