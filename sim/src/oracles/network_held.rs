//! network-held: a gate takes no datacenter for dead that fell silent together with others, and
//! every other one that is unreachable. No silence is shorter than what reached the gate allows.
//!
//! Watches how gates see datacenters after every step. Holds since when each gate is wrong, on its
//! own clock, and how often it had stood still by then. Speaks once it is for longer than it takes
//! to look again.

use std::collections::BTreeMap;

use hyperscale_core::gate::models::Standing;
use hyperscale_core::health::HealthClass;
use hyperscale_core::invariant::Inv;
use hyperscale_core::time::Instant;
use hyperscale_core::wire::Message;

use super::{Judgement, Oracle, View, broken};
use crate::ids::{DatacenterIx, HostIx};

#[derive(Debug, Default)]
pub(super) struct NetworkHeld {
    /// Since when each gate is wrong about a datacenter, on its own clock, and
    /// how often it had stood still by then.
    wrong: BTreeMap<HostIx, (Instant, u32)>,
    /// Until when no datacenter can have been silent for long enough: a look takes long, and steps
    /// are many.
    quiet: BTreeMap<HostIx, Instant>,
    /// When a datacenter last answered a gate, on its clock.
    answered: BTreeMap<(HostIx, DatacenterIx), Instant>,
}

impl Oracle for NetworkHeld {
    const INV: Inv = Inv::NetworkHeld;
    const IS_WIDE: bool = true;

    fn on_crashed(&mut self, _: &View<'_>, host: HostIx) -> Judgement {
        self.wrong.remove(&host);
        self.quiet.remove(&host);
        Ok(())
    }

    fn on_received(
        &mut self,
        view: &View<'_>,
        host: HostIx,
        from: HostIx,
        msg: &Message,
    ) -> Judgement {
        if matches!(msg, Message::Capacity(_))
            && let Some(datacenter) = view.case.layout.datacenter_of(from)
        {
            self.answered.insert((host, datacenter), view.local(host));
        }
        Ok(())
    }

    fn on_stepped(&mut self, view: &View<'_>, host: HostIx) -> Judgement {
        let is_several = view.case.layout.datacenters().len() > 1;
        let Some(gate) = view.gate(host).filter(|_| is_several) else { return Ok(()) };
        let (now, health) = (view.local(host), &view.case.gate.health);
        if self.quiet.get(&host).is_some_and(|until| now <= *until) {
            return Ok(());
        }
        let standings = gate.standings(now);
        for (datacenter, standing) in view.case.layout.datacenters().zip(&standings) {
            let truly = self.answered.get(&(host, datacenter)).map(|at| now.since(*at));
            // A measurement shows it only some of what arrives.
            if view.case.director.thinned() == 1
                && standing.silent.is_some_and(|silent| truly.is_none_or(|truly| silent < truly))
            {
                return broken(Self::INV, format!("{host} has {standing:?}, silent for {truly:?}"));
            }
        }
        let silences: Option<Vec<_>> = standings.iter().map(|one| one.silent).collect();
        if let Some(longest) = silences.and_then(|all| all.into_iter().max())
            && let Some(rest) = health.suspect_after.checked_sub(longest)
        {
            self.wrong.remove(&host);
            self.quiet.insert(host, now.after(rest));
            return Ok(());
        }
        let known: Vec<_> = standings.iter().filter(|s| s.silent.is_some()).collect();
        let age = |s: &Standing| s.silent.unwrap_or_default();
        let silent = |s: &&&Standing| age(s) > health.suspect_after;
        let shared = |s: &Standing| {
            let near = |o: &&&Standing| age(o).abs_diff(age(s)) <= health.correlated_within;
            known.iter().filter(silent).filter(near).count()
        };
        let hold = health.unreachable_after + health.correlated_hold;
        let is_held = |s: &&&Standing| {
            let with = shared(s);
            with >= 2 && 2 * with >= known.len() && age(s) < hold
        };
        let held: Vec<_> = known.iter().filter(silent).filter(is_held).collect();
        let gone = |s: &&&&Standing| age(s) > health.unreachable_after;
        view.judge(u64::from(held.iter().any(|s| gone(&s))));
        let is_wrong = |s: &&&Standing| match s.class {
            HealthClass::Unhealthy => silent(s) && is_held(s),
            _ => gone(&s) && !is_held(s),
        };
        let Some(wrong) = known.iter().find(is_wrong) else {
            self.wrong.remove(&host);
            return Ok(());
        };
        // It looks with every probe, unless it stands still.
        let pauses = view.hosts[host].status().pauses;
        let (since, before) = *self.wrong.entry(host).or_insert((now, pauses));
        if before != pauses {
            self.wrong.insert(host, (now, pauses));
            return Ok(());
        }
        if now.since(since) <= health.probe_every * 3 {
            return Ok(());
        }
        broken(Self::INV, format!("{host} is wrong about {wrong:?} of {standings:?}"))
    }
}
