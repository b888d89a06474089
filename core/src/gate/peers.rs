//! The other gates: which of them live, and under which sessions gates own jobs.
//!
//! In: beats and answers of gates, committed entries, changes of leadership, wakes. Out: beats,
//! answers, and as the leader the entries that enrol, expire and give jobs to other owners.
//! Everything of that is judged again with each of its own beats, so that a proposal that was lost
//! is made again. A gate that drains hands its jobs over, then leadership.
//!
//! Sessions hang on beats and on the log alone: `membership` is only shown.

use std::time::Duration;

use super::ledger::{Applied, GateLedger};
use super::models::GateCommand;
use super::sessions::{Granted, Grants, Tenure};
use super::state::Entry;
use crate::config::GateConfig;
use crate::consensus::{Input, Member};
use crate::ids::{BootId, GroupId, LogIndex, Lsn, NodeId};
use crate::machine::{Cx, Machine as _, Wake};
use crate::membership::{self, MemberRole, Membership, Narrator, Standing};
use crate::replica::Replica;
use crate::stat::Stat;
use crate::time::Instant;
use crate::wire::{SessionAck, SessionBeat};

/// What a gate knows of the others, and grants them.
#[derive(Debug)]
pub(super) struct Peers {
    membership: Membership,
    narrator: Narrator,
    tenure: Tenure,
    grants: Grants,
    ttl: Duration,
    /// The record that began this boot, once it has begun.
    booted: Option<Lsn>,
    is_draining: bool,
}

impl Peers {
    pub(super) fn new(config: &GateConfig, boot: BootId) -> Self {
        let me = (config.node, MemberRole::Gate, boot);
        let others = (config.consensus.peers.clone(), MemberRole::Gate);
        Self {
            membership: Membership::new(config.membership, me, others),
            narrator: Narrator::default(),
            tenure: Tenure::new(config.session_ttl),
            grants: Grants::new(config.session_ttl, config.consensus.drift_ppm),
            ttl: config.session_ttl,
            booted: None,
            is_draining: false,
        }
    }

    /// The gates as members.
    pub(super) fn membership(&self) -> &Membership {
        &self.membership
    }

    /// Where another gate stands.
    pub(super) fn standing_of(&self, gate: NodeId) -> Standing {
        self.membership.standing(gate).unwrap_or_default()
    }

    pub(super) fn on_members(&mut self, cx: &mut Cx<'_>, input: membership::Input) {
        for event in self.membership.handle(cx, input) {
            self.narrator.tell(cx.now(), event);
        }
    }

    /// Something came from another node.
    pub(super) fn on_heard(&mut self, cx: &mut Cx<'_>, node: NodeId) {
        if self.membership.standing(node).is_some() {
            self.on_members(cx, membership::Input::Heard { node, life: None });
        }
    }

    /// The group has started, and this record began the boot.
    pub(super) fn on_started(&mut self, booted: Lsn) {
        self.booted = Some(booted);
    }

    /// This gate is to leave.
    pub(super) fn drain(&mut self) {
        self.is_draining = true;
    }

    pub(super) fn is_draining(&self) -> bool {
        self.is_draining
    }

    /// The session of this boot that lasts at this instant.
    pub(super) fn session(
        &mut self,
        now: Instant,
        replica: &Replica<GateLedger>,
    ) -> Option<LogIndex> {
        let (me, boots) = (replica.group().me(), replica.group().boots());
        let held = replica.ledger().session(me.node)?;
        if (held.disk, held.boot) != (me.disk, boots) {
            return None;
        }
        // A leader answers itself at every step.
        if replica.may_speak(now) && self.grants.renew(now, replica.in_flight(), held.index) {
            self.tenure.extend(held.index, now.after(self.ttl.min(held.ttl)));
        }
        self.tenure.session(now).filter(|session| *session == held.index)
    }

    /// Beats when it is time to, and does what a leader does then. Whether it was.
    pub(super) fn on_wake(&mut self, cx: &mut Cx<'_>, replica: &mut Replica<GateLedger>) -> bool {
        if !self.tenure.is_due(cx.now()) {
            return false;
        }
        self.beat(cx, replica);
        self.repair(cx, replica);
        if self.is_draining && replica.leads() && !owns_any(replica) && !is_alone(replica) {
            replica.tell(cx, Input::Transfer);
        }
        true
    }

    /// Says that this gate lives.
    pub(super) fn beat(&mut self, cx: &mut Cx<'_>, replica: &mut Replica<GateLedger>) {
        let seq = self.tenure.on_beat(cx.now());
        let (group, me) = (replica.group(), replica.group().me());
        if group.id() == GroupId::default() {
            return;
        }
        let draining = self.is_draining;
        let beat = SessionBeat { disk: me.disk, boot: group.boots(), seq, draining };
        match group.leader() {
            Some(leader) if leader == me.node => self.on_beat(cx, replica, leader, &beat),
            // The boot's number is what an answer echoes: it must not be given out again.
            Some(leader) => {
                cx.out.send_resting_on(self.booted.unwrap_or_default(), leader, beat);
            }
            None => {}
        }
    }

    /// A gate beats.
    pub(super) fn on_beat(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        from: NodeId,
        beat: &SessionBeat,
    ) {
        let member = |m: Member| (m.node, m.disk) == (from, beat.disk);
        if !replica.group().membership().members().any(member) {
            return cx.count(Stat::MessageForeign);
        }
        if !replica.may_speak(cx.now()) {
            return cx.count(Stat::MessageStale);
        }
        let granted = self.grants.on_beat(cx, replica.ledger(), replica.in_flight(), from, beat);
        // Longer renewals wait until every later leader knows of them.
        let is_short = matches!(granted, Granted::Renewal(ack) if ack.ttl < self.ttl);
        if granted == Granted::Enrolment || is_short {
            let SessionBeat { disk, boot, .. } = *beat;
            replica.propose(cx, GateCommand::Enrol { gate: from, disk, boot, ttl: self.ttl });
        }
        match granted {
            Granted::Nothing | Granted::Enrolment => {}
            Granted::Renewal(ack) if from == replica.group().me().node => {
                self.tenure.on_ack(cx, replica.group().boots(), &ack);
            }
            Granted::Renewal(ack) => replica.send(cx, from, ack),
        }
        if beat.draining {
            self.repair(cx, replica);
        }
    }

    /// A gate answers a beat, as the leader.
    pub(super) fn on_ack(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &Replica<GateLedger>,
        from: NodeId,
        ack: &SessionAck,
    ) {
        if replica.group().leader() != Some(from) {
            return cx.count(Stat::MessageStale);
        }
        self.tenure.on_ack(cx, replica.group().boots(), ack);
    }

    /// This gate leads.
    pub(super) fn on_led(&mut self, cx: &mut Cx<'_>, replica: &mut Replica<GateLedger>) {
        self.grants.on_led(cx.now(), replica.ledger());
        self.beat(cx, replica);
        self.repair(cx, replica);
    }

    /// This gate leads no more.
    pub(super) fn on_stood_down(&mut self) {
        self.grants.on_stood_down();
    }

    /// An entry is applied.
    pub(super) fn on_applied(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        entry: Entry<'_>,
    ) {
        if replica.is_led() {
            let (ledger, in_flight) = (replica.ledger(), replica.in_flight());
            self.grants.on_committed(cx.now(), ledger, in_flight, entry.command);
            if matches!(
                entry.command,
                GateCommand::Create { .. }
                    | GateCommand::Enrol { .. }
                    | GateCommand::Expire { .. }
                    | GateCommand::Own { .. }
            ) {
                self.repair(cx, replica);
            }
        }
        if let Applied::Enrolled(gate) = entry.outcome {
            cx.count(Stat::SessionEnrolled);
            if gate == replica.group().me().node {
                self.beat(cx, replica);
            }
        } else if let Applied::Expired(_) = entry.outcome {
            cx.count(Stat::SessionExpired);
        }
    }

    /// Ends the sessions whose lease has surely ended, as the leader.
    pub(super) fn expire(&mut self, cx: &mut Cx<'_>, replica: &mut Replica<GateLedger>) {
        if replica.leads() {
            for session in self.grants.on_wake(cx.now()) {
                replica.propose(cx, GateCommand::Expire { session });
            }
        }
    }

    /// Gives an owner to every job that has none, as the leader.
    fn repair(&self, cx: &mut Cx<'_>, replica: &mut Replica<GateLedger>) {
        if replica.leads() {
            for command in self.grants.repairs(replica.ledger(), replica.in_flight()) {
                replica.propose(cx, command);
            }
        }
    }

    /// Whether this gate drains and has handed everything over: another can lead and owns all jobs.
    pub(super) fn has_handed_over(&self, replica: &Replica<GateLedger>) -> bool {
        let leads = replica.group().leader() == Some(replica.group().me().node);
        self.is_draining && !is_alone(replica) && !leads && !owns_any(replica)
    }

    /// Whether this gate drains and nobody can take over.
    pub(super) fn leaves_nobody(&self, replica: &Replica<GateLedger>) -> bool {
        self.is_draining && is_alone(replica)
    }

    /// When something is due next; `acts`: whether this gate acts for jobs.
    pub(super) fn next_wake(&self, acts: bool) -> Option<Wake> {
        if self.booted.is_none() {
            return Some(Wake { at: Instant::ZERO, why: "start" });
        }
        let wakes =
            [self.tenure.next_wake(acts), self.grants.next_wake(), self.membership.next_wake()];
        wakes.into_iter().fold(None, Wake::earliest)
    }
}

/// Whether no other disk votes. Before its group is known, a gate is not.
fn is_alone(replica: &Replica<GateLedger>) -> bool {
    replica.group().id() != GroupId::default() && !replica.has_peers()
}

fn owns_any(replica: &Replica<GateLedger>) -> bool {
    let (ledger, me) = (replica.ledger(), replica.group().me().node);
    ledger.live().any(|(_, job)| ledger.holder(job.owner.session) == Some(me))
}
