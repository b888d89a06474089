//! Disks that do not keep up, files that differ, members that come and go.

use hyperscale_core::consensus::{Body, ConsensusConfig, Message};
use hyperscale_core::ids::{DiskId, GroupId, NodeId};
use hyperscale_core::journal::Record;
use hyperscale_core::stat::Stat;

use super::cluster::{Cluster, MS};

const S: u64 = 1_000 * MS;

fn led(mut cluster: Cluster) -> (Cluster, u64) {
    cluster.boot_all();
    let leader = cluster.elect();
    cluster.run(S);
    (cluster, leader)
}

#[test]
fn a_leader_whose_disk_hangs_hands_over_within_an_election_timeout_and_comes_back() {
    let (mut cluster, first) = led(Cluster::new(1, 3, 3));
    cluster.slow.insert(first, 60 * S);
    cluster.propose(first);
    cluster.slow.clear();
    cluster.run(900 * MS);
    let second = cluster.leader().filter(|second| *second != first).unwrap();
    cluster.run(10 * S);
    let held = cluster.group(first).last();
    let value = cluster.propose(second);
    cluster.run(S);
    assert!(cluster.is_committed(value) && cluster.group(first).is_stalled());
    assert_eq!(cluster.group(first).last(), held, "nothing more waits for its disk");
    cluster.run(50 * S);
    assert_eq!(
        (cluster.leader(), cluster.committed(first)),
        (Some(second), cluster.committed(second))
    );
}

#[test]
fn where_every_sync_takes_two_seconds_the_leader_stays_and_a_lost_one_is_replaced() {
    for seed in 0..10 {
        let (mut cluster, first) = led(Cluster::new(seed, 3, 3));
        cluster.weather.sync = (1_800 * MS, 2_200 * MS);
        for _ in 0..40 {
            cluster.propose(first);
            cluster.run(700 * MS);
            assert_eq!(cluster.leader(), Some(first));
        }
        cluster.crash(first, 0);
        cluster.run(20 * S);
        assert!(cluster.leader().is_some(), "seed {seed}");
    }
}

/// The judge fails on two leases at one instant.
#[test]
fn voters_that_come_back_with_a_shorter_silence_keep_what_they_promised_and_say_what_they_do() {
    for is_heard_again in [false, true] {
        let mut cluster = Cluster::new(2, 3, 3);
        let short = cluster.config.clone();
        let [silence, election_min, election_max] =
            [short.silence, short.election_min, short.election_max].map(|span| span * 6);
        cluster.config = ConsensusConfig { silence, election_min, election_max, ..short.clone() };
        let (mut cluster, leader) = led(cluster);
        let others = cluster.others(leader);
        cluster.config = short;
        for node in others {
            cluster.crash(node, 0);
            cluster.boot(node);
        }
        cluster.run(if is_heard_again { 5 * S } else { 0 });
        cluster.part(&[leader], &others);
        cluster.run(4 * S);
        assert!(others.contains(&cluster.leader().unwrap()));
    }
}

#[test]
fn a_snapshot_that_takes_longer_than_the_log_lasts_is_sent_once() {
    let mut cluster = Cluster::new(3, 3, 3);
    (cluster.config.retained_entries, cluster.config.chunk_bytes) = (4, 4);
    let (mut cluster, leader) = led(cluster);
    let [late, _] = cluster.others(leader);
    cluster.crash(late, 0);
    cluster.slow.insert(late, 100 * MS);
    for step in 0..400 {
        if step == 100 {
            cluster.boot(late);
        }
        cluster.propose(leader);
        cluster.run(20 * MS);
    }
    assert_eq!(cluster.stat(late, Stat::SnapshotInstalled), 1);
    assert!(cluster.committed(late).get() > 380);
}

#[test]
fn after_a_fourth_is_retired_the_group_bears_another_death() {
    let (mut cluster, _) = led(Cluster::new(4, 4, 4));
    cluster.config.retired = vec![NodeId::new(4)];
    (1..=4).for_each(|node| cluster.crash(node, 0));
    (1..=3).for_each(|node| cluster.boot(node));
    let leader = cluster.elect();
    cluster.run(S);
    cluster.crash(leader, 0);
    let leader = cluster.elect();
    assert_eq!(cluster.group(leader).membership().voters.len(), 3);
}

#[test]
fn a_voter_stays_until_the_disk_that_replaces_it_has_caught_up() {
    let mut cluster = Cluster::new(5, 4, 3);
    cluster.replace_disk(4, 41, Record::Joining { replaces: Some(DiskId::new(10)) });
    cluster.cut.extend([(1, 4), (2, 4), (3, 4)]);
    let (mut cluster, leader) = led(cluster);
    let members = cluster.group(leader).membership();
    assert_eq!((members.voters.len(), members.learners.len()), (3, 1));
    cluster.heal();
    cluster.run(5 * S);
    let members = cluster.group(4).membership();
    assert!(members.is_voter(DiskId::new(41)) && !members.is_voter(DiskId::new(10)));
}

/// A follower's disk is copied, something is committed, and the follower starts from the copy.
fn restored(commit: impl Fn(&mut Cluster, u64, u64)) -> (Cluster, u64) {
    let (mut cluster, leader) = led(Cluster::new(6, 3, 3));
    let [node, _] = cluster.others(leader);
    let copy = cluster.hosts[&node].disk.clone();
    commit(&mut cluster, leader, node);
    cluster.run(S);
    cluster.crash(node, 0);
    cluster.hosts.get_mut(&node).unwrap().disk = copy;
    (cluster, node)
}

#[test]
fn a_member_that_lacks_what_it_acknowledged_withdraws() {
    let (mut cluster, node) = restored(|cluster, leader, _| _ = cluster.propose(leader));
    cluster.boot(node);
    cluster.run(S);
    cluster.crash(cluster.leader().unwrap(), 0);
    cluster.run(5 * S);
    assert_eq!(cluster.leader(), None, "it has no vote to give");
}

#[test]
fn a_member_that_finds_a_boot_of_its_own_that_it_never_had_withdraws() {
    let (mut cluster, node) = restored(|cluster, _, node| {
        for _ in 0..2 {
            cluster.crash(node, 0);
            cluster.boot(node);
            cluster.run(S);
        }
        cluster.submit(node);
    });
    let first = cluster.leader().unwrap();
    cluster.crash(first, 0);
    cluster.boot(first);
    cluster.elect();
    cluster.boot(node);
    cluster.run(2 * S);
    assert_eq!(cluster.group(node).leader(), None);
}

#[test]
fn a_node_that_founds_a_second_group_beside_its_peers_withdraws() {
    let (mut cluster, leader) = led(Cluster::new(7, 3, 3));
    let mut beside = Cluster::new(7, 3, 1);
    beside.boot(1);
    beside.elect();
    let (prev, commit, entries) = Default::default();
    let beat = cluster.envelope(2, 1, 1, Body::Append { round: 1, prev, commit, entries });
    let beat = Message { group: GroupId::new(4711), ..beat };
    beside.inject(1, beat.clone());
    cluster.inject(1, beat);
    assert_eq!((beside.leader(), cluster.elect()), (None, leader));
    assert!(cluster.group(1).leader().is_some(), "a member of several does not give way");
}
