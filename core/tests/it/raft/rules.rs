//! Rules of a member that a healthy group hardly comes to, one message at a time.

use std::time::Duration;

use hyperscale_core::consensus::{Body, Chunk, ConsensusConfig, Entry, Input, Payload, Position};
use hyperscale_core::ids::{LogIndex, NodeId, Term};
use hyperscale_core::limits::SUBMISSIONS_MAX;
use hyperscale_core::stat::Stat;

use super::cluster::{Cluster, MS};
use super::host::{Command, command};

const S: u64 = 1_000 * MS;

/// A group that was led, and whose links are all cut now: only the test speaks.
struct Desk {
    cluster: Cluster,
    leader: u64,
    member: u64,
    other: u64,
    last: Position,
}

impl Desk {
    fn new() -> Self {
        let mut cluster = Cluster::new(40, 3, 3);
        cluster.boot_all();
        let leader = cluster.elect();
        cluster.run(S);
        let ([member, other], group) = (cluster.others(leader), cluster.group(leader));
        let last = Position { term: group.term(), index: group.last() };
        cluster.part(&[leader], &[member, other]);
        cluster.part(&[member], &[other]);
        cluster.run(10 * MS);
        cluster.is_taped = true;
        Self { cluster, leader, member, other, last }
    }

    /// What `to` answers, when it is spoken to in a term so much later.
    fn say(
        &mut self,
        (from, to): (u64, u64),
        later: u64,
        body: Body<Command>,
    ) -> Vec<Body<Command>> {
        self.cluster.tape.clear();
        let msg = self.cluster.envelope(from, to, self.last.term.get() + later, body);
        self.cluster.inject(to, msg);
        self.said(to, 20 * MS)
    }

    fn said(&mut self, node: u64, within: u64) -> Vec<Body<Command>> {
        self.cluster.run(within);
        let all = self.cluster.tape.drain(..).map(|(_, msg)| msg);
        all.filter(|msg| msg.from.node == NodeId::new(node)).map(|msg| msg.body).collect()
    }
}

#[test]
fn entries_that_are_no_sequence_and_pieces_that_fit_no_snapshot_are_not_taken() {
    let mut desk = Desk::new();
    let (link, prev) = ((desk.leader, desk.member), desk.last);
    let (next, term) = (prev.index.next(), prev.term);
    for (term, index) in [(term, next.next()), (Term::new(0), next), (term.next(), next)] {
        let entry = Entry { term, index, origin: None, payload: Payload::Opened };
        let entries = vec![entry].try_into().unwrap();
        assert_eq!(
            desk.say(link, 0, Body::Append { round: 1, prev, commit: prev.index, entries }),
            []
        );
    }
    for (total, length) in [(9, 0), (u64::MAX, 4), (2, 4)] {
        let (at, bytes) = (Position { term, index: next }, vec![0; length].try_into().unwrap());
        let chunk = Chunk { at, total, offset: 0, bytes };
        assert_eq!(desk.say(link, 0, Body::Chunk { round: 1, chunk }), []);
    }
}

#[test]
fn a_read_is_served_only_on_the_word_of_the_leader_to_this_boot() {
    let mut desk = Desk::new();
    let Desk { leader, member, other, last, .. } = desk;
    desk.cluster.read(member);
    for (from, boot, served) in [(other, 1, 0), (leader, 0, 0), (leader, 1, 1)] {
        desk.say((from, member), 0, Body::ReadAt { boot, number: 1, index: last.index });
        assert_eq!(desk.cluster.stat(member, Stat::ReadServed), served);
    }
}

#[test]
fn only_its_leader_makes_a_member_stand_or_withdraw_and_only_for_what_it_lacks() {
    let mut desk = Desk::new();
    let Desk { leader, member, other, last, .. } = desk;
    desk.say((other, member), 0, Body::TransferNow);
    desk.say((other, member), 0, Body::Remind { matched: last.index.next() });
    desk.say((leader, member), 0, Body::Remind { matched: last.index });
    assert_eq!(desk.cluster.group(member).leader(), Some(NodeId::new(leader)));
}

#[test]
fn a_pre_vote_needs_a_later_term_and_a_log_as_long() {
    let mut desk = Desk::new();
    let (link, last, short) = ((desk.other, desk.member), desk.last, Position::default());
    desk.cluster.run(2 * S);
    let later = last.term.next();
    for (next_term, last, granted) in
        [(last.term, last, false), (later, short, false), (later, last, true)]
    {
        let said = desk.say(link, 0, Body::PreVote { next_term, last });
        assert!(said.contains(&Body::PreVoted { next_term, granted }), "{said:?}");
    }
}

#[test]
fn a_refused_candidate_still_raises_the_term_and_a_vote_that_was_lost_is_told_again() {
    let mut desk = Desk::new();
    let Desk { leader, member, other, last, .. } = desk;
    desk.cluster.run(2 * S);
    desk.say((leader, member), 1, Body::Vote { last: Position::default(), handed: None });
    assert_eq!(desk.cluster.group(member).term(), last.term.next());
    for _ in 0..2 {
        let said = desk.say((other, member), 1, Body::Vote { last, handed: None });
        assert!(said.contains(&Body::Voted { granted: true }), "{said:?}");
    }
}

#[test]
fn a_leader_counts_no_answer_of_an_earlier_term_and_yields_to_one_of_a_later() {
    let mut desk = Desk::new();
    let Desk { leader, member, last, .. } = desk;
    desk.cluster.propose(leader);
    let held = Body::Appended { round: 1, matched: last.index.next() };
    let stale = desk.cluster.envelope(member, leader, last.term.get() - 1, held);
    desk.cluster.inject(leader, stale);
    desk.cluster.run(20 * MS);
    assert_eq!(desk.cluster.committed(leader), last.index);
    desk.say((member, leader), 1, Body::Rejected { round: 0, prev: LogIndex::new(0), hint: last });
    assert!(!desk.cluster.group(leader).leads());
}

#[test]
fn a_silent_member_is_sent_no_more_entries_than_may_be_in_flight() {
    let mut desk = Desk::new();
    let Desk { leader, member, last, .. } = desk;
    let carrying = |said: Vec<Body<Command>>| {
        said.iter()
            .filter(|body| matches!(body, Body::Append { entries, .. } if !entries.is_empty()))
            .count()
    };
    let most = desk.cluster.config.in_flight_max;
    (0..2 * most).for_each(|_| _ = desk.cluster.propose(leader));
    assert_eq!(carrying(desk.said(leader, 20 * MS)), 2 * most, "to two members");
    let old = Body::Appended { round: 1, matched: last.index };
    assert_eq!(carrying(desk.say((member, leader), 0, old)), 0);
}

#[test]
fn a_message_counts_only_from_the_node_that_it_names() {
    let mut desk = Desk::new();
    let Desk { leader, member, other, last, .. } = desk;
    let msg = Box::new(desk.cluster.envelope(leader, member, last.term.get(), Body::TransferNow));
    desk.cluster.input(member, Input::Received { from: NodeId::new(other), msg });
    assert_eq!(desk.cluster.group(member).term(), last.term);
}

#[test]
fn an_entry_that_is_larger_than_a_batch_travels_alone() {
    let mut cluster = Cluster::new(41, 3, 3);
    cluster.config.batch_bytes = 1;
    cluster.boot_all();
    let leader = cluster.elect();
    let value = cluster.submit(cluster.others(leader)[0]).unwrap();
    cluster.run(S);
    assert!(cluster.is_committed(value));
}

#[test]
fn every_setting_is_taken_at_the_end_of_its_range_and_refused_beyond() {
    let ms = Duration::from_millis;
    let edge = ConsensusConfig {
        heartbeat: ms(5),
        silence: ms(15),
        election_min: ms(15),
        election_max: ms(16),
        drift_ppm: 200_000,
        in_flight_max: 256,
        ..ConsensusConfig::default()
    };
    assert!(edge.check().is_ok());
    for (field, beyond) in [
        ("heartbeat", ConsensusConfig { heartbeat: ms(4), ..edge.clone() }),
        ("silence", ConsensusConfig { silence: ms(14), ..edge.clone() }),
        ("election_min", ConsensusConfig { election_min: ms(14), ..edge.clone() }),
        ("election_max", ConsensusConfig { election_max: ms(15), ..edge.clone() }),
        ("drift_ppm", ConsensusConfig { drift_ppm: 200_001, ..edge.clone() }),
        ("in_flight_max", ConsensusConfig { in_flight_max: 257, ..edge.clone() }),
        ("in_flight_max", ConsensusConfig { in_flight_max: 0, ..edge.clone() }),
    ] {
        assert_eq!(beyond.check().unwrap_err().field, format!("consensus.{field}"));
    }
}

#[test]
fn a_later_boot_begins_with_its_first_submission_and_none_is_taken_during_a_handover() {
    let mut desk = Desk::new();
    let Desk { leader, member, .. } = desk;
    let is_taken = |desk: &mut Desk, boot, first| {
        let before = desk.cluster.group(leader).last();
        let commands = vec![command(900 + boot * 10 + first)].try_into().unwrap();
        desk.say((member, leader), 0, Body::Forward { boot, first, commands });
        desk.cluster.group(leader).last() > before
    };
    let taken = [(2, 1), (3, 2), (1, 1)].map(|(boot, first)| is_taken(&mut desk, boot, first));
    assert_eq!(taken, [true, false, false]);
    desk.cluster.input(leader, Input::Transfer);
    assert!(!is_taken(&mut desk, 2, 2));
}

#[test]
fn a_piece_of_another_snapshot_of_the_same_size_does_not_go_on_with_the_first() {
    let mut desk = Desk::new();
    let (link, term) = ((desk.leader, desk.member), desk.last.term);
    for (index, offset, wanted) in [(50, 0, 4), (51, 4, 0)] {
        let (index, bytes) = (LogIndex::new(index), vec![0; 4].try_into().unwrap());
        let chunk = Chunk { at: Position { term, index }, total: 30, offset, bytes };
        let said = desk.say(link, 0, Body::Chunk { round: 1, chunk });
        assert_eq!(said, [Body::Chunked { round: 1, index, wanted }]);
    }
}

#[test]
fn a_leader_keeps_its_lease_where_answers_take_longer_than_a_heartbeat() {
    let Desk { mut cluster, leader, .. } = Desk::new();
    cluster.heal();
    cluster.weather.delay = (60 * MS, 70 * MS);
    cluster.run(3 * S);
    assert!(cluster.leads_at(leader));
}

#[test]
fn a_leader_whose_disk_stalls_stands_down_though_nobody_outruns_it() {
    let Desk { mut cluster, leader, member, other, .. } = Desk::new();
    cluster.heal();
    cluster.slow.extend([(leader, 60 * S), (member, 2 * S), (other, 2 * S)]);
    cluster.propose(leader);
    cluster.run(5_200 * MS);
    assert!(!cluster.group(leader).leads());
}

#[test]
fn a_retired_node_goes_as_soon_as_a_majority_of_the_others_answers() {
    for (running, voters) in [([1, 2], 2), ([1, 3], 3)] {
        let mut cluster = Cluster::new(42, 3, 3);
        cluster.config.retired = vec![NodeId::new(3)];
        running.into_iter().for_each(|node| cluster.boot(node));
        cluster.run(5 * S);
        assert_eq!(cluster.group(1).membership().voters.len(), voters);
    }
}

#[test]
fn submissions_leave_room_for_those_that_it_is_kept_for() {
    let Desk { mut cluster, member, .. } = Desk::new();
    cluster.submit(member);
    let has_room = |kept| cluster.group(member).has_room_beside(SUBMISSIONS_MAX - kept);
    assert_eq!([2, 1].map(has_room), [true, false]);
}
