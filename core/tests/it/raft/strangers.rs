//! Who is no member changes nothing, whatever it says; whom a member has not heard of yet may lead.

use hyperscale_core::consensus::{
    Body, Chunk, Entry, Input, Member, Membership, Payload, Position,
};
use hyperscale_core::ids::{DiskId, GroupId, LogIndex, NodeId, Term};
use hyperscale_core::journal::Record;
use hyperscale_core::limits::{TERM_MAX, TERMS_MISSED_MAX};
use hyperscale_core::rng::Rng;
use hyperscale_core::stat::Stat;
use proptest::prelude::*;

use super::cluster::{Cluster, MS};
use super::host::{Command, command};

const STRANGER: Member = Member { node: NodeId::new(9), disk: DiskId::new(90) };

/// What the disk of a node holds and what its group knows, and how much it has said.
fn state(cluster: &Cluster, node: u64) -> (usize, u64, Option<NodeId>, usize) {
    let (host, group) = (&cluster.hosts[&node], cluster.group(node));
    (host.disk.records.len(), group.durable_digest(), group.leader(), cluster.tape.len())
}

/// Says this to a node and tells whether it changed anything or was answered.
fn moves(cluster: &mut Cluster, from: Member, to: u64, term: u64, body: Body<Command>) -> bool {
    let mut msg = cluster.envelope(1, to, term, body);
    msg.from = from;
    let before = state(cluster, to);
    cluster.inject(to, msg);
    state(cluster, to) != before
}

fn position(term: u64, index: u64) -> Position {
    Position { term: Term::new(term), index: LogIndex::new(index) }
}

fn entry(at: Position, payload: Payload<Command>) -> Entry<Command> {
    Entry { term: at.term, index: at.index, origin: None, payload }
}

fn append(prev: Position, commit: u64, entries: Vec<Entry<Command>>) -> Body<Command> {
    let entries = entries.try_into().unwrap();
    Body::Append { round: 1, prev, commit: LogIndex::new(commit), entries }
}

/// Three members of which one leads.
fn three(seed: u64) -> (Cluster, u64, [u64; 2]) {
    let mut cluster = Cluster::new(seed, 3, 3);
    cluster.boot_all();
    let leader = cluster.elect();
    cluster.run(100 * MS);
    let others = cluster.others(leader);
    (cluster, leader, others)
}

#[test]
fn a_stranger_cannot_make_itself_the_only_voter() {
    let (mut cluster, leader, others) = three(50);
    let last = cluster.group(leader).last().get();
    for node in [leader, others[0], others[1]] {
        let opened = entry(position(50, last + 1), Payload::Opened);
        let taken = Payload::Membership(Membership::of_one(STRANGER));
        let taken = entry(position(50, last + 2), taken);
        let prev = position(cluster.group(leader).term().get(), last);
        let first = append(prev, last, vec![opened]);
        let second = append(position(50, last + 1), last + 2, vec![taken]);
        assert!(!moves(&mut cluster, STRANGER, node, 50, first), "n{node}");
        assert!(!moves(&mut cluster, STRANGER, node, 50, second), "n{node}");
    }
    cluster.run(3_000 * MS);
    assert_eq!(cluster.leader(), Some(leader), "nobody noticed");
}

#[test]
fn one_answer_with_the_last_term_ends_no_group() {
    let (mut cluster, leader, others) = three(51);
    let term = cluster.group(leader).term();
    for from in [STRANGER, Member { node: NodeId::new(leader), disk: DiskId::new(leader * 10) }] {
        for node in others {
            for body in [Body::Voted { granted: false }, Body::Voted { granted: true }] {
                assert!(!moves(&mut cluster, from, node, u64::MAX, body), "{from:?} to n{node}");
            }
        }
    }
    cluster.crash(leader, 0);
    cluster.run(3_000 * MS);
    let successor = cluster.leader().expect("the others elect");
    assert!(cluster.group(successor).term().get() < term.get() + 10);
}

/// Every kind of message, to a member that is led, to the leader, and to a candidate.
#[test]
fn no_message_of_a_stranger_changes_anything_or_is_answered() {
    let (mut cluster, leader, [member, candidate]) = three(52);
    cluster.part(&[candidate], &[leader, member]);
    cluster.run(2_000 * MS);
    cluster.read(candidate);
    cluster.is_taped = true;
    let at = position(60, 90);
    let (number, index, next_term) =
        (u64::MAX, LogIndex::new(0), cluster.group(leader).term().next());
    let chunk = Chunk { at, total: 9, offset: 0, bytes: vec![1].try_into().unwrap() };
    let commands = vec![command(1)].try_into().unwrap();
    let boot = cluster.group(candidate).boots();
    let bodies = [
        ("read", Body::Read { boot, number }),
        ("remind", Body::Remind { matched: index }),
        ("read-at", Body::ReadAt { boot, number, index }),
        ("join", Body::Join { replaces: Some(DiskId::new(leader * 10)) }),
        ("forward", Body::Forward { boot: 1, first: 1, commands }),
        ("pre-vote", Body::PreVote { next_term: Term::new(60), last: at }),
        ("pre-voted", Body::PreVoted { next_term, granted: true }),
        ("vote", Body::Vote { last: at, handed: None }),
        ("handed vote", Body::Vote { last: at, handed: Some(Term::new(50)) }),
        ("voted", Body::Voted { granted: true }),
        ("append", append(Position::default(), 0, vec![])),
        ("appended", Body::Appended { round: number, matched: at.index }),
        ("rejected", Body::Rejected { round: number, prev: at.index, hint: at }),
        ("chunk", Body::Chunk { round: 1, chunk }),
        ("chunked", Body::Chunked { round: number, index, wanted: 1 }),
        ("transfer", Body::TransferNow),
    ];
    let mut moved = Vec::new();
    for (name, body) in bodies {
        for node in [member, leader, candidate] {
            let term = cluster.group(node).term().get();
            for term in [term, term + 9] {
                let served = cluster.judge.readable;
                let is_moved = moves(&mut cluster, STRANGER, node, term, body.clone());
                if is_moved || cluster.judge.readable > served {
                    moved.push((name, node, term));
                }
            }
        }
    }
    assert_eq!(moved, [], "n{leader} leads, n{candidate} would");
}

/// Somebody who is no member: an unknown node, or a peer with the disk of another. Of four nodes
/// the last has not been let in and knows no disks.
fn drawn_stranger(rng: &mut Rng, to: u64) -> Member {
    let node = if to == 4 { 5 + rng.at_most(4) } else { 1 + rng.at_most(8) };
    let disk = (1..=3).find(|disk| *disk != node && *disk != to).unwrap() * 10;
    let disk = if node > 4 && rng.chance(500_000) { rng.next_u64() } else { disk };
    Member { node: NodeId::new(node), disk: DiskId::new(disk) }
}

fn drawn_number(rng: &mut Rng) -> u64 {
    let bits = u32::try_from(rng.at_most(63)).unwrap();
    if rng.chance(500_000) { rng.at_most(12) } else { rng.next_u64() >> bits }
}

fn drawn_body(rng: &mut Rng, me: Member) -> Body<Command> {
    let mut n = || drawn_number(rng);
    let (a, b, c) = (n(), n(), n());
    let (at, index) = (position(a, b), LogIndex::new(c));
    let granted = c % 2 == 0;
    let next = position(a, b.saturating_add(1));
    let taken = entry(next, Payload::Membership(Membership::of_one(me)));
    let commands = vec![command(a)].try_into().unwrap();
    let chunk = Chunk { at, total: 1, offset: 0, bytes: vec![1].try_into().unwrap() };
    match n() % 14 {
        0 => Body::Join { replaces: granted.then_some(DiskId::new(a % 4 * 10)) },
        1 => Body::Forward { boot: a, first: b, commands },
        2 => Body::PreVote { next_term: Term::new(c), last: at },
        3 => Body::PreVoted { next_term: Term::new(a), granted },
        4 => Body::Vote { last: at, handed: granted.then_some(Term::new(c)) },
        5 => Body::Voted { granted },
        6 => append(at, c, vec![]),
        7 => append(at, c, vec![taken]),
        8 => Body::Appended { round: a, matched: index },
        9 => Body::Rejected { round: a, prev: index, hint: at },
        10 => Body::Chunk { round: c, chunk },
        11 => Body::Chunked { round: a, index, wanted: b },
        12 => Body::Read { boot: a, number: b },
        _ => Body::TransferNow,
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

    #[test]
    fn whatever_a_stranger_says_nothing_durable_changes(seed: u64) {
        let mut cluster = Cluster::new(seed, 4, 3);
        cluster.hosts.get_mut(&4).unwrap().inscribe(Record::Joining { replaces: None });
        (1..=3).for_each(|node| cluster.boot(node));
        cluster.elect();
        cluster.part(&[4], &[1, 2, 3]);
        cluster.boot(4);
        for _ in 0..200 {
            let wait = cluster.rng().at_most(20) * MS;
            cluster.run(wait);
            let to = 1 + cluster.rng().at_most(3);
            let from = drawn_stranger(cluster.rng(), to);
            let body = drawn_body(cluster.rng(), from);
            let near = cluster.group(to).term().get() + cluster.rng().at_most(2);
            let is_near = cluster.rng().chance(500_000);
            let term = if is_near { near } else { drawn_number(cluster.rng()) };
            let told = format!("{from:?} to n{to} in {term}: {body:?}");
            prop_assert!(!moves(&mut cluster, from, to, term, body), "{}", told);
        }
        cluster.heal();
        cluster.run(3_000 * MS);
        let value = cluster.submit(4).unwrap();
        cluster.run(500 * MS);
        prop_assert!(cluster.is_committed(value));
    }
}

/// Two of five lose their disks and come back while a third hears nothing. Then it is needed, to
/// elect one of them.
#[test]
fn a_member_that_lags_votes_for_and_follows_a_disk_it_never_heard_of() {
    let mut cluster = Cluster::new(53, 5, 5);
    cluster.boot_all();
    cluster.elect();
    cluster.run(100 * MS);
    cluster.part(&[5], &[1, 2, 3, 4]);
    for node in [1, 2] {
        cluster.crash(node, 0);
        let replaces = Some(DiskId::new(node * 10));
        cluster.replace_disk(node, node * 10 + 1, Record::Joining { replaces });
        cluster.boot(node);
        cluster.run(4_000 * MS);
    }
    let new = [1, 2].map(|node| DiskId::new(node * 10 + 1));
    let leader = cluster.leader().unwrap();
    assert!(new.iter().all(|disk| cluster.group(leader).membership().is_voter(*disk)));
    assert!(!new.iter().any(|disk| cluster.group(5).membership().is_voter(*disk)));
    [3, 4].into_iter().for_each(|node| cluster.crash(node, 0));
    cluster.heal();
    cluster.run(4_000 * MS);
    let leader = cluster.leader().expect("three of five live");
    assert!(leader < 3, "n5 lags");
    let value = cluster.submit(5).unwrap();
    cluster.run(500 * MS);
    assert!(cluster.is_committed(value));
    assert_eq!(cluster.group(5).leader(), Some(NodeId::new(leader)));
}

#[test]
fn a_member_is_believed_by_the_log_where_no_configuration_lists_it() {
    let mut cluster = Cluster::new(54, 3, 3);
    cluster.config.peers.clear();
    cluster.boot_all();
    let leader = cluster.elect();
    let value = cluster.submit(cluster.others(leader)[0]).unwrap();
    cluster.run(500 * MS);
    assert!(cluster.is_committed(value));
}

#[test]
fn a_new_disk_takes_the_term_of_an_old_group() {
    let mut cluster = Cluster::new(55, 4, 3);
    let (term, vote) = (Term::new(TERMS_MISSED_MAX * 5), None);
    for node in 1..=3 {
        cluster.hosts.get_mut(&node).unwrap().inscribe(Record::HardState { term, vote });
    }
    cluster.hosts.get_mut(&4).unwrap().inscribe(Record::Joining { replaces: None });
    cluster.boot_all();
    cluster.run(4_000 * MS);
    assert!(cluster.group(4).term() > term);
    assert!(cluster.group(4).membership().is_voter(DiskId::new(40)));
}

#[test]
fn a_term_is_believed_as_far_as_elections_can_have_led() {
    let (mut cluster, leader, [member, other]) = three(56);
    let from = Member { node: NodeId::new(other), disk: DiskId::new(other * 10) };
    cluster.part(&[member], &[leader, other]);
    cluster.run(2_000 * MS);
    let far = cluster.group(member).term().get() + TERMS_MISSED_MAX;
    let mut hears = |term: u64| {
        let body = Body::Vote { last: position(term, 90), handed: None };
        moves(&mut cluster, from, member, term, body)
    };
    assert!(!hears(far + 1) && !hears(TERM_MAX + 1) && !hears(u64::MAX));
    assert!(hears(far));
    assert_eq!(cluster.stat(member, Stat::MessageForeign), 3);
}

#[test]
fn a_group_is_joined_under_its_own_id() {
    let mut cluster = Cluster::new(57, 4, 3);
    (1..=3).for_each(|node| cluster.boot(node));
    let leader = cluster.elect();
    cluster.run(50 * MS);
    let mut joins = |group: u64| {
        let mut msg = cluster.envelope(4, leader, 0, Body::Join { replaces: None });
        (msg.group, msg.to) = (GroupId::new(group), DiskId::default());
        let last = cluster.group(leader).last();
        cluster.input(leader, Input::Received { from: msg.from.node, msg: Box::new(msg) });
        cluster.group(leader).last() > last
    };
    assert!(!joins(98), "its disk is another group's");
    assert!(joins(0));
}

/// A node that is to join, or that was removed, is in the files of all members.
#[test]
fn a_peer_that_is_no_member_has_no_say_while_somebody_leads() {
    let mut cluster = Cluster::new(58, 4, 3);
    (1..=3).for_each(|node| cluster.boot(node));
    let leader = cluster.elect();
    cluster.run(100 * MS);
    let peer = Member { node: NodeId::new(4), disk: DiskId::new(40) };
    let (term, last) = (cluster.group(leader).term().get(), cluster.group(leader).last().get());
    let far = term + TERMS_MISSED_MAX;
    let taken = entry(position(far, last + 1), Payload::Membership(Membership::of_one(peer)));
    let vote = Body::Vote { last: position(far, 90), handed: Some(Term::new(term)) };
    for body in [append(position(term, last), last + 1, vec![taken]), vote] {
        for node in 1..=3 {
            assert!(!moves(&mut cluster, peer, node, far, body.clone()), "n{node}: {body:?}");
        }
    }
}

#[test]
fn nobody_ends_a_group_of_one_in_the_name_of_another() {
    let mut cluster = Cluster::new(59, 2, 1);
    cluster.boot(1);
    cluster.elect();
    let mut msg = cluster.envelope(1, 1, 5, append(Position::default(), 0, vec![]));
    (msg.group, msg.from) = (GroupId::new(98), STRANGER);
    cluster.input(1, Input::Received { from: NodeId::new(2), msg: Box::new(msg) });
    assert!(cluster.group(1).leads());
}
