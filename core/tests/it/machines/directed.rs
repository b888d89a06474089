//! Histories that an operator would tell.

use hyperscale_core::directory::Tier;

use super::world::{REPLACE_AFTER, S, TIERS, World};

/// So many machines at rest, which came one after the other.
fn cluster(machines: usize) -> World {
    let mut world = World::new(machines as u64);
    for _ in 1..machines {
        let new = world.add("a", false);
        world.until("joined", |world| world.entry(new).is_some());
    }
    world.converge();
    world
}

fn voters(world: &World) -> [Option<usize>; 2] {
    TIERS.map(|tier| world.voters(tier, "a"))
}

#[test]
fn one_machine_carries_the_groups_until_there_are_three() {
    let mut world = cluster(2);
    world.add("a", true);
    world.run(8 * S);
    assert_eq!(voters(&world), [Some(1); 2]);
    world.add("a", false);
    world.run(10 * S);
    assert_eq!(voters(&world), [Some(3); 2]);
}

#[test]
fn a_lost_member_is_replaced_after_its_time_and_does_not_come_back_as_one() {
    let mut world = cluster(4);
    world.crash(0);
    world.run(REPLACE_AFTER - 2 * S);
    assert_eq!(world.entry(3).unwrap().gate, None);
    world.until("replaced", |world| world.entry(0).is_some_and(|m| m.gate.or(m.manager).is_none()));
    world.restart(0);
    world.converge();
    assert_eq!(world.entry(0).unwrap().gate, None);
}

#[test]
fn without_a_quorum_nobody_is_replaced() {
    let mut world = cluster(5);
    let before = world.judge.roster.clone();
    [0, 1].into_iter().for_each(|at| world.crash(at));
    world.run(2 * REPLACE_AFTER);
    [0, 1].into_iter().for_each(|at| world.restart(at));
    world.run(5 * S);
    assert_eq!(world.judge.roster, before, "silence counts only while somebody could hear");
}

#[test]
fn a_wiped_machine_takes_its_own_place_without_the_wait() {
    let mut world = cluster(3);
    let new = world.wipe(1);
    world.run(REPLACE_AFTER - 3 * S);
    assert!(world.entry(new).unwrap().gate.is_some());
    world.converge();
    world.until("forgotten", |world| world.entry(1).is_none());
}

#[test]
fn the_only_voter_hands_over_before_it_leaves() {
    let mut world = cluster(2);
    world.grant(0);
    world.unwanted.push(0);
    world.converge();
    assert_eq!((voters(&world), world.granted.len()), ([Some(1); 2], 1));
}

#[test]
fn a_lost_member_does_not_keep_another_from_leaving() {
    let mut world = cluster(3);
    world.destroy(1);
    world.unwanted.push(2);
    world.converge();
    assert_eq!(voters(&world), [Some(1); 2]);
}

#[test]
fn managers_that_lose_one_of_two_voters_while_a_third_joins_are_founded_anew() {
    let mut world = cluster(3);
    let new = [(); 3].map(|()| world.add("b", false));
    let seats = |world: &World| world.judge.roster.seats(Tier::Managers, "b").count();
    while seats(&world) < 3 {
        world.run(S / 1_000);
    }
    let (_, view) = world.leader(Tier::Managers, "b").unwrap();
    assert_eq!(view.members.voters.len(), 2);
    let second = view.members.voters[1].node;
    let is_it = |at: &usize| world.entry(*at).unwrap().manager.unwrap().node == second;
    let lost = new.into_iter().find(is_it).unwrap();
    world.destroy(lost);
    world.unwanted.push(lost);
    world.converge();
}
