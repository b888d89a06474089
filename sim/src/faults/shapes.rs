//! How the network is cut: sides, one way or both, a bridge between them, a ring, a datacenter
//! apart, links that come and go.

use super::{Class, Fault, Faults, Ground, Link, both_ways};
use crate::client_profile::ClientProfile;
use crate::ids::{DatacenterIx, HostIx, Place};
use crate::streams::{Cursor, Stream};

pub(super) const MS: u64 = 1_000_000;

/// The cuts of one class other than [`Class::Partition`].
pub(super) fn cuts(ground: Ground, class: Class, list: &mut Faults) {
    let entity = |n: u64| 1 << 32 | (class as u64) << 8 | n;
    let count = ground.streams.draw(Stream::NetPartition, entity(0), 0).within(1, 3);
    for n in 1..=count {
        let mut cursor = ground.streams.cursor(Stream::NetPartition, entity(n));
        let at = cursor.within(300 * MS, ground.until);
        let span = cursor.within(100 * MS, 3 * ground.ttl);
        let links = match class {
            Class::Bridge => bridge(&mut cursor, ground),
            Class::Ring => ring(&mut cursor, ground),
            Class::Apart => apart(&mut cursor, ground),
            _ => between(ground.places, side(&mut cursor, ground), cursor.draw().below(3)),
        };
        let flaps = if class == Class::Flap { cursor.within(3, 12) } else { 1 };
        flap(at, span, (flaps, class), &links, list);
    }
}

/// Two sides, both ways or one, some of them flapping.
pub(super) fn partitions(ground: Ground, list: &mut Faults) {
    let class = Class::Partition;
    let count = ground.streams.draw(Stream::NetPartition, 0, 0).within(1, 4);
    for n in 1..=count {
        let mut cursor = ground.streams.cursor(Stream::NetPartition, n);
        let at = cursor.within(300 * MS, ground.until);
        let side = side(&mut cursor, ground);
        let ways = cursor.draw().below(3);
        let span = cursor.within(50 * MS, 3 * ground.ttl);
        let links = between(ground.places, side, ways);
        let flaps = if cursor.chance(300_000) { cursor.within(2, 6) } else { 1 };
        flap(at, span, (flaps, class), &links, list);
    }
}

fn flap(at: u64, span: u64, (flaps, class): (u64, Class), links: &[Link], list: &mut Faults) {
    for flap in 0..flaps {
        let at = at + flap * 2 * span / flaps;
        list.push((at, Fault::Cut { links: links.to_vec(), span: span / flaps, class }));
    }
}

/// One node alone, or any set of them, as bits.
fn side(cursor: &mut Cursor, ground: Ground) -> u64 {
    let hosts = ground.layout.hosts().len() as u64;
    let side = cursor.draw().bits() & ((1 << hosts) - 1);
    let alone = cursor.draw().below(hosts);
    if cursor.chance(600_000) { 1 << alone } else { side }
}

/// Links from a side and to it; only out of it with 2, only into it with 1.
fn between(places: u16, side: u64, ways: u64) -> Vec<Link> {
    let mut links = Vec::new();
    for from in 0..places {
        for to in 0..places {
            let is_in =
                |place: u16| side.checked_shr(place.into()).is_some_and(|bits| bits & 1 == 1);
            let (out, back) = (is_in(from) && !is_in(to), !is_in(from) && is_in(to));
            if (out && ways != 1) || (back && ways != 2) {
                links.push((Place::new(from), Place::new(to)));
            }
        }
    }
    links
}

/// A group, or all nodes, fall into two sides that one member sees both of.
fn bridge(cursor: &mut Cursor, ground: Ground) -> Vec<Link> {
    let members = one_group(cursor, ground);
    let bridge = cursor.draw().below(members.len() as u64) as usize;
    let sides: Vec<bool> = members.iter().map(|_| cursor.chance(500_000)).collect();
    let mut links = Vec::new();
    for (a, from) in members.iter().enumerate() {
        for (b, to) in members.iter().enumerate() {
            if a != b && a != bridge && b != bridge && sides[a] != sides[b] {
                links.push(((*from).into(), (*to).into()));
            }
        }
    }
    links
}

/// In a group, or over all nodes, everyone sees only the one before and the one after.
fn ring(cursor: &mut Cursor, ground: Ground) -> Vec<Link> {
    let members = one_group(cursor, ground);
    let mut links = Vec::new();
    for (a, from) in members.iter().enumerate() {
        for (b, to) in members.iter().enumerate() {
            let apart = a.abs_diff(b);
            if apart > 1 && apart != members.len() - 1 {
                links.push(((*from).into(), (*to).into()));
            }
        }
    }
    links
}

/// Everything of a datacenter sees no gate, or is seen by none.
fn apart(cursor: &mut Cursor, ground: Ground) -> Vec<Link> {
    let layout = ground.layout;
    let datacenter = cursor.draw().below(layout.datacenters().len() as u64) as u16;
    let datacenter = DatacenterIx::new(datacenter);
    let ways = cursor.draw().below(4);
    let mut links = Vec::new();
    for gate in layout.gates() {
        for other in layout.managers(datacenter).chain(layout.workers(datacenter)) {
            if ways != 1 {
                links.push((gate.into(), other.into()));
            }
            if ways != 2 {
                links.push((other.into(), gate.into()));
            }
        }
    }
    links
}

/// No gate sees anything of a datacenter while the timeout of a job is due there.
pub(super) fn gates_cut_off(ground: Ground, list: &mut Faults) {
    let layout = ground.layout;
    if ClientProfile::of(ground.streams, layout) != ClientProfile::GatesCutOff {
        return;
    }
    let at = ground.streams.draw(Stream::NetPartition, 1 << 48, 0).within(3_500 * MS, 5_500 * MS);
    let others = || layout.all_managers().chain(layout.all_workers());
    let links = layout.gates().flat_map(|gate| both_ways(gate, others())).collect();
    list.push((at, Fault::Cut { links, span: 8_000 * MS, class: Class::Apart }));
}

/// A group that has sides at all, or all nodes.
fn one_group(cursor: &mut Cursor, ground: Ground) -> Vec<HostIx> {
    let layout = ground.layout;
    let groups: Vec<_> =
        layout.groups().map(|group| layout.members(group)).filter(|of| of.len() > 2).collect();
    let place = cursor.draw().below(groups.len() as u64 + 1) as usize;
    groups.get(place).cloned().unwrap_or(layout.hosts()).collect()
}
