//! Every fault of a seed: who dies, stands still, loses its disk or is asked to leave, and when.

use hyperscale_core::input::Sample;

use super::shapes::{self, MS};
use super::{Class, Fault, Faults, Ground};
use super::{overload, wear};
use crate::ids::{HostIx, HostRange};
use crate::layout::Group;
use crate::streams::Stream;

/// Every fault of a seed, ordered by time.
pub fn schedule(classes: &[Class], ground: Ground) -> Faults {
    let mut list = Vec::new();
    for class in classes {
        match class {
            Class::CrashGate => {
                deaths(ground, *class, ground.layout.gates(), &mut list);
                leader_crashes(ground, *class, Group::GATES, &mut list);
            }
            Class::CrashManager => {
                for datacenter in ground.layout.datacenters() {
                    deaths(ground, *class, ground.layout.managers(datacenter), &mut list);
                    leader_crashes(ground, *class, Group::of_datacenter(datacenter), &mut list);
                }
            }
            Class::CrashWorker => {
                deaths(ground, *class, ground.layout.all_workers(), &mut list);
            }
            Class::Gone => gone(ground, &mut list),
            Class::Pause => pauses(ground, &mut list),
            Class::Partition => shapes::partitions(ground, &mut list),
            Class::Bridge | Class::Ring | Class::Flap | Class::Apart => {
                shapes::cuts(ground, *class, &mut list);
                if *class == Class::Apart {
                    shapes::gates_cut_off(ground, &mut list);
                }
            }
            Class::Blackout => blackouts(ground, &mut list),
            Class::Wipe | Class::Change | Class::Rot => replacements(ground, *class, &mut list),
            Class::Drain => drains(ground, &mut list),
            Class::Depose => depositions(ground, &mut list),
            Class::Amnesia => amnesias(ground, &mut list),
            Class::SlowSync | Class::FailSync => syncs(ground, *class, &mut list),
            Class::Overload => overload::spells(ground, &mut list),
            Class::Skew => upgrades(ground, &mut list),
            Class::Strain => strains(ground, &mut list),
            Class::Stranger => strangers(ground, &mut list),
            Class::Spoil => spoils(ground, &mut list),
            Class::HungDisk
            | Class::SlowDisk
            | Class::Retune
            | Class::Clog
            | Class::Reset
            | Class::Narrow
            | Class::Withhold
            | Class::Lifo
            | Class::Pct
            | Class::Starve
            | Class::Relapse
            | Class::Shutdown => wear::faults(ground, *class, &mut list),
            Class::Swerve
            | Class::Loss
            | Class::Dup
            | Class::Reorder
            | Class::Spike
            | Class::Damage
            | Class::Offset
            | Class::Drift
            | Class::DriftBeyond
            | Class::Torn
            | Class::LostWrites
            | Class::Errors
            | Class::Tail
            | Class::Hang
            | Class::Brownout
            | Class::Crowd => {}
        }
    }
    list.sort_by_key(|(at, _)| *at);
    list
}

/// The first of these dies, of the others some.
fn deaths(ground: Ground, class: Class, hosts: HostRange, list: &mut Faults) {
    let first = hosts.at(0);
    for host in hosts {
        if host == first || ground.streams.draw(Stream::Crash, u64::from(host), 99).chance(400_000)
        {
            crashes(ground, class, host, list);
        }
    }
}

fn crashes(ground: Ground, class: Class, host: HostIx, list: &mut Faults) {
    let mut cursor = ground.streams.cursor(Stream::Crash, u64::from(host));
    for _ in 0..cursor.within(1, 3) {
        let at = cursor.within(500 * MS, ground.until);
        let long = cursor.chance(300_000);
        let down = cursor.within(20 * MS, if long { 3 * ground.ttl } else { ground.ttl / 2 });
        let between = cursor.chance(750_000);
        list.push((at, Fault::Crash { host, between, down: Some(down), class }));
    }
}

/// In a group of several, whoever leads dies.
fn leader_crashes(ground: Ground, class: Class, group: Group, list: &mut Faults) {
    if ground.layout.members(group).len() < 2 {
        return;
    }
    let mut cursor = ground.streams.cursor(Stream::Crash, 1 << 33 | u64::from(group.0));
    for _ in 0..cursor.within(0, 2) {
        let at = cursor.within(1_500 * MS, ground.until);
        let down = cursor.within(20 * MS, ground.ttl);
        list.push((at, Fault::CrashLeader { group, down, class }));
    }
}

fn blackouts(ground: Ground, list: &mut Faults) {
    let class = Class::Blackout;
    let at = ground.streams.draw(Stream::Crash, 1 << 34, 0).within(1_000 * MS, ground.until);
    for host in ground.layout.hosts() {
        let down = ground.streams.draw(Stream::Crash, 1 << 34, 1 + u64::from(host));
        let down = Some(down.within(20 * MS, ground.ttl));
        list.push((at, Fault::Crash { host, between: false, down, class }));
    }
}

/// Of a group of three or more, as many as it can bear one after the other.
fn replacements(ground: Ground, class: Class, list: &mut Faults) {
    for group in ground.layout.groups() {
        let members = ground.layout.members(group);
        if members.len() < 3 {
            continue;
        }
        let entity = 1 << 35 | u64::from(group.0) << 8 | class as u64;
        let mut cursor = ground.streams.cursor(Stream::Crash, entity);
        for _ in 0..cursor.within(0, 2) + u64::from(class == Class::Rot) {
            let at = cursor.within(2_000 * MS, ground.until);
            let host = members.at(cursor.draw().below(members.len() as u64));
            let down = cursor.within(20 * MS, ground.ttl);
            list.push((at, Fault::Replace { host, down, class }));
        }
    }
}

/// Workers most of all: what they leave is load.
fn drains(ground: Ground, list: &mut Faults) {
    let (all, workers) = (ground.layout.hosts(), ground.layout.all_workers());
    let mut cursor = ground.streams.cursor(Stream::Crash, 1 << 36);
    for _ in 0..cursor.within(1, 4) {
        let at = cursor.within(1_000 * MS, ground.until);
        let hosts = if cursor.chance(600_000) { &workers } else { &all };
        let host = hosts.at(cursor.draw().below(hosts.len() as u64));
        let patience = cursor.within(500 * MS, 8_000 * MS);
        let down = cursor.within(20 * MS, ground.ttl);
        list.push((at, Fault::Drain { host, patience, down }));
    }
}

/// Of every group of three or more, whoever leads then.
fn depositions(ground: Ground, list: &mut Faults) {
    for group in ground.layout.groups().filter(|group| ground.layout.members(*group).len() > 2) {
        let mut cursor = ground.streams.cursor(Stream::Crash, 1 << 42 | u64::from(group.0));
        let at = cursor.within(2_000 * MS, ground.until);
        let span = cursor.within(200 * MS, 2_000 * MS);
        let patience = cursor.within(span, 4_000 * MS);
        let down = cursor.within(20 * MS, ground.ttl);
        list.push((at, Fault::Depose { group, span, patience, down }));
    }
}

/// The first member is cut off for long enough to stand, the others are dead for a moment only.
fn amnesias(ground: Ground, list: &mut Faults) {
    for group in ground.layout.groups().filter(|group| ground.layout.members(*group).len() > 2) {
        let mut cursor = ground.streams.cursor(Stream::Crash, 1 << 43 | u64::from(group.0));
        for _ in 0..cursor.within(1, 3) {
            let at = cursor.within(2_000 * MS, ground.until);
            let first = cursor.within(0, 60) as u16;
            let after = cursor.within(400 * MS, 2_000 * MS);
            let span = cursor.within(200 * MS, 1_500 * MS);
            let down = cursor.within(MS, 40 * MS);
            list.push((at, Fault::Forget { group, first, after, span, down }));
        }
    }
}

fn spoils(ground: Ground, list: &mut Faults) {
    for host in ground.layout.hosts() {
        let mut cursor = ground.streams.cursor(Stream::Disk, 1 << 35 | u64::from(host));
        for _ in 0..cursor.within(0, 3) {
            let at = cursor.within(500 * MS, ground.until);
            list.push((at, Fault::Spoil { host, bits: cursor.draw().bits() }));
        }
    }
}

fn gone(ground: Ground, list: &mut Faults) {
    let class = Class::Gone;
    for group in ground.layout.groups() {
        let members = ground.layout.members(group);
        let mut cursor = ground.streams.cursor(Stream::Crash, 1 << 37 | u64::from(group.0));
        if members.len() < 3 || !cursor.chance(300_000) {
            continue;
        }
        let at = cursor.within(2_000 * MS, ground.until);
        let host = members.at(cursor.draw().below(members.len() as u64));
        list.push((at, Fault::Crash { host, between: false, down: None, class }));
    }
    let all = ground.layout.all_workers();
    let workers = all.len() as u64;
    if workers < 2 {
        return;
    }
    let mut cursor = ground.streams.cursor(Stream::Crash, 1 << 32);
    let host = all.at(cursor.draw().below(workers));
    let at = cursor.within(1_000 * MS, ground.until);
    list.push((at, Fault::Crash { host, between: false, down: None, class }));
}

fn pauses(ground: Ground, list: &mut Faults) {
    for host in ground.layout.hosts() {
        let mut cursor = ground.streams.cursor(Stream::Pause, u64::from(host));
        if !cursor.chance(450_000) {
            continue;
        }
        for _ in 0..cursor.within(1, 3) {
            let at = cursor.within(500 * MS, ground.until);
            let long = cursor.chance(400_000);
            let span = cursor.within(5 * MS, if long { 3 * ground.ttl } else { 300 * MS });
            list.push((at, Fault::Pause { host, span }));
        }
    }
}

fn syncs(ground: Ground, class: Class, list: &mut Faults) {
    for host in ground.layout.voters() {
        let entity = u64::from(host) << 8 | class as u64;
        let mut cursor = ground.streams.cursor(Stream::Disk, 1 << 32 | entity);
        for _ in 0..cursor.within(1, 2 + 4 * u64::from(class == Class::SlowSync)) {
            let at = cursor.within(200 * MS, ground.until);
            let span = cursor.within(20 * MS, 2_000 * MS);
            list.push(match class {
                Class::SlowSync => (at, Fault::SlowSync { host, span }),
                _ => (at, Fault::FailSync { host, down: span }),
            });
        }
    }
}

/// Some nodes, one after the other, end and come back as another minor.
fn upgrades(ground: Ground, list: &mut Faults) {
    let mut order = ground.streams.cursor(Stream::Crash, 1 << 38);
    let (first, step) = (order.within(1_000 * MS, 4_000 * MS), order.within(200 * MS, 1_500 * MS));
    let share = order.pick(&[150_000, 300_000, 600_000]);
    let mut at = first;
    for host in ground.layout.hosts() {
        let mut cursor = ground.streams.cursor(Stream::Crash, (1 << 38) | (1 + u64::from(host)));
        if !cursor.chance(share) || at > ground.until {
            continue;
        }
        let down = cursor.within(20 * MS, ground.ttl / 2);
        let (between, class) = (cursor.chance(300_000), Class::Skew);
        list.push((at, Fault::Crash { host, between, down: Some(down), class }));
        at += step;
    }
    if order.chance(350_000) {
        rollout(ground, order.within(1_000 * MS, 6_000 * MS), list);
    }
}

/// Gates and managers come back as this minor in a drawn order, while an impatient operator tries
/// to finalize that, and to use what it brings.
fn rollout(ground: Ground, from: u64, list: &mut Faults) {
    let mut cursor = ground.streams.cursor(Stream::Crash, 1 << 38 | 1 << 20);
    let gates: Vec<_> = ground.layout.gates().collect();
    let span = cursor.within(500 * MS, 5_000 * MS);
    for host in ground.layout.voters() {
        let (at, down) = (cursor.within(from + 1, from + span), cursor.within(20 * MS, 600 * MS));
        list.push((
            at,
            Fault::Crash { host, between: false, down: Some(down), class: Class::Skew },
        ));
    }
    for at in (from..from + span + 4_000 * MS).step_by(300 * MS as usize) {
        list.push((
            at,
            Fault::Operate { host: cursor.pick(&gates), finalizes: cursor.chance(600_000) },
        ));
    }
}

/// The machines of some workers come to their limits, and get away from them.
fn strains(ground: Ground, list: &mut Faults) {
    const EVERY: u64 = 500 * MS;
    let all = ground.layout.all_workers();
    let first = all.at(0);
    for host in all {
        let mut cursor = ground.streams.cursor(Stream::Crash, 1 << 39 | u64::from(host));
        if host != first && !cursor.chance(600_000) {
            continue;
        }
        let memory = cursor.pick(&[300_u16, 800, 900, 965, 990, 990]);
        let cpu = cursor.pick(&[200_u16, 900, 1_000]);
        let (from, strained) = (cursor.within(1_000 * MS, ground.until), cursor.within(3, 14));
        let samples = strained + cursor.within(0, 24);
        for n in 0..samples {
            let (cpu, memory) = if n < strained { (cpu, memory) } else { (200, 300) };
            let sample = Sample { cpu, memory, ..Sample::default() };
            list.push((from + n * EVERY, Fault::Strain { host, sample }));
        }
    }
}

/// A stranger talks to some members, to the first in any case.
fn strangers(ground: Ground, list: &mut Faults) {
    for host in ground.layout.voters() {
        let mut cursor = ground.streams.cursor(Stream::Crash, 1 << 44 | u64::from(host));
        if host != HostIx::new(0) && !cursor.chance(500_000) {
            continue;
        }
        for _ in 0..cursor.within(1, 12) {
            let at = cursor.within(500 * MS, ground.until);
            list.push((at, Fault::Accost { host, bits: cursor.draw().bits() }));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layout::Layout;
    use crate::streams::Streams;

    fn ground(streams: Streams) -> Ground {
        Ground {
            streams,
            layout: Layout::new(3, &[(3, 2), (1, 2)]),
            places: 13,
            until: 20_000 * MS,
            ttl: 3_000 * MS,
        }
    }

    #[test]
    fn switching_a_class_off_moves_no_fault_of_another() {
        for seed in 0..1_000 {
            let streams = Streams::new(seed);
            let all = Class::of_seed(streams, &[]);
            for off in &all {
                let rest = Class::of_seed(streams, &[*off]);
                assert!(all.iter().filter(|class| *class != off).eq(rest.iter()));
                let whole = schedule(&all, ground(streams));
                let part = schedule(&rest, ground(streams));
                let own = schedule(&[*off], ground(streams));
                assert_eq!(whole.len(), part.len() + own.len());
                assert!(part.iter().all(|fault| whole.contains(fault)), "seed {seed}");
            }
        }
    }

    #[test]
    fn names_lead_back() {
        for class in Class::ALL {
            assert_eq!(Class::named(class.id()), Some(*class));
        }
    }
}
