//! A node's clock: an offset and a rate against true time, in integers.
//!
//! `local = first + offset + true x (1 + drift)`. The way back never gives a true instant at which
//! the local clock is still short of the wanted one: a wake is never early. A boot continues the
//! clock of the boot before it, as a machine's boot-time clock does when only the process restarts.

use hyperscale_core::config::LeaseConfig;
use hyperscale_core::time::Instant;

use crate::faults::Class;
use crate::ids::HostIx;
use crate::layout::{Layout, Role};
use crate::streams::{Stream, Streams};

const MILLION: i128 = 1_000_000;

/// Offset and drift of one node.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Clock {
    /// Local nanoseconds at true time zero, from the first instant that a clock may show.
    pub offset: u64,
    /// How much faster than true time it runs, millionths.
    pub drift_ppm: i32,
    /// From this true time on it is as much slower.
    pub swerves: Option<u64>,
    /// At this true time it steps ahead by so much, which is how a suspension looks from inside.
    pub step: (u64, u64),
}

impl Clock {
    /// A clock for every node, as the seed draws.
    pub fn drawn(
        streams: Streams,
        classes: &[Class],
        layout: Layout,
        lease: LeaseConfig,
    ) -> Vec<Self> {
        let clock = |host| one(streams, classes, (host, layout.role(host)), lease);
        layout.hosts().map(clock).collect()
    }

    /// What the clock shows at a true time, nanoseconds.
    pub fn local(self, true_ns: u64) -> Instant {
        let (all, drift) = (i128::from(true_ns), i128::from(self.drift_ppm));
        let after = i128::from(self.swerves.map_or(0, |at| true_ns.saturating_sub(at)));
        let passed = (all * (MILLION + drift) - after * 2 * drift) / MILLION;
        let step = if true_ns >= self.step.0 { self.step.1 } else { 0 };
        Instant::from_nanos((self.at_zero() + passed).max(0) as u64 + step)
    }

    /// The first true time at which the clock shows at least `local`.
    pub fn true_at(self, local: Instant) -> u64 {
        if let (at, by @ 1..) = self.step {
            let even = Self { step: (0, 0), ..self };
            let after = Self { offset: self.offset + by, ..even };
            return even.true_at(local).min(after.true_at(local).max(at));
        }
        let passed = i128::from(local.as_nanos()) - self.at_zero();
        let drift = i128::from(self.drift_ppm);
        let floor = match self.swerves.filter(|at| self.local(*at) < local) {
            Some(at) => (passed * MILLION - i128::from(at) * 2 * drift) / (MILLION - drift),
            None => passed * MILLION / (MILLION + drift),
        };
        let true_ns = u64::try_from(floor.max(0)).unwrap_or(u64::MAX);
        if self.local(true_ns) < local { true_ns.saturating_add(1) } else { true_ns }
    }

    fn at_zero(self) -> i128 {
        i128::from(Instant::FIRST.as_nanos()) + i128::from(self.offset)
    }
}

fn one(
    streams: Streams,
    classes: &[Class],
    (host, role): (HostIx, Role),
    lease: LeaseConfig,
) -> Clock {
    let mut cursor = streams.cursor(Stream::Clock, u64::from(host));
    let bound = u64::from(lease.drift_ppm);
    let offset = cursor.within(1, 1 << 45);
    let way = cursor.draw().below(5);
    let within = cursor.within(0, 2 * bound) as i32 - bound as i32;
    let beyond = cursor.within(bound * 3 / 2, (bound * 4).min(500_000)) as i32;
    let (is_beyond, sign) = (cursor.chance(400_000), if way.is_multiple_of(2) { 1 } else { -1 });
    let on = |class| classes.contains(&class);
    let grants = matches!(role, Role::Manager(_));
    // The worst for leases: a grantor as fast as clocks may be, holders as slow.
    let is_opposite = streams.draw(Stream::Clock, 1 << 32, 0).chance(350_000);
    let drift_ppm = match way {
        _ if on(Class::DriftBeyond) && (is_beyond || grants) => beyond * sign,
        _ if !on(Class::Drift) => 0,
        _ if is_opposite && grants => bound as i32,
        _ if is_opposite && matches!(role, Role::Worker(_)) => -(bound as i32),
        0 | 2 => bound as i32,
        1 | 3 => -(bound as i32),
        _ => within,
    };
    let swerves = on(Class::Swerve).then(|| cursor.within(1_000_000_000, 15_000_000_000));
    let mut steps = streams.cursor(Stream::Clock, 1 << 33 | u64::from(host));
    let step = (steps.within(1_000_000_000, 9_000_000_000), steps.within(1, 8_000_000_000));
    let step = if on(Class::DriftBeyond) && steps.chance(100_000) { step } else { (0, 0) };
    Clock {
        offset: if on(Class::Offset) { offset } else { 1_000_000_000 },
        drift_ppm,
        swerves,
        step,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wake_is_never_early_and_at_most_two_nanoseconds_late() {
        for drift_ppm in [-200_000, -10_000, -1, 0, 1, 10_000, 200_000] {
            let clock = Clock {
                offset: 12_345_678_901,
                drift_ppm,
                swerves: Some(1_000_003),
                step: (2_000_000_000, 50_000_000),
            };
            for step in 0..1_000_u64 {
                let wanted = Instant::from_nanos(
                    Instant::FIRST.as_nanos() + clock.offset + step * 7_777_777,
                );
                let at = clock.true_at(wanted);
                assert!(clock.local(at) >= wanted);
                assert!(at < 2 || clock.local(at - 2) < wanted, "{drift_ppm} {step}");
            }
        }
    }
}
