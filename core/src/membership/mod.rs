//! Membership: who is there, by SWIM with Lifeguard.
//!
//! The gates are members among themselves, and the managers of a datacenter with its workers.
//! Every member probes one other a period (`detector`), suspects who does not answer (`suspicion`),
//! and carries what it hears on the messages it sends anyway (`gossip`); `member_list` holds what
//! is known, `table` says which of two claims holds, `awareness` how far a node trusts itself. A
//! message to a member that stands badly begins with what is said of it, so that it can refute it
//! by raising its incarnation.
//!
//! Inputs: wakes, messages of members, everything else that was heard directly from one, and that
//! this node leaves. Outputs: datagrams, all volatile, and events for the role. It informs: no
//! lease, session, quorum or run depends on it.
//!
//! Invariants: peer-confirmed, suspicion-expires, converge, bounded. Does not do: addresses (the
//! transport), reliable delivery, health of a whole datacenter.

mod awareness;
mod beats;
mod detector;
mod event;
mod gossip;
mod member;
mod member_list;
mod message;
mod roster;
mod suspicion;
mod table;
#[cfg(test)]
mod tests;

use std::time::Duration;

pub use event::{Event, Narrator};
pub use message::{Kind, MemberRole, Message, Standing, Update};
pub use suspicion::{SuspicionView, timeout as suspicion_timeout};

use crate::config::MembershipConfig;
use crate::ids::{BootId, NodeId};
use crate::invariant::{Inv, Violation};
use crate::limits::{INCARNATION_MAX, MEMBERS_MAX, PROBES_MAX, RELAYS_MAX, SWIM_UPDATES_MAX};
use crate::machine::{Cx, Events, Machine, Wake};
use crate::rng::Stream;
use crate::stat::Stat;
use crate::time::Instant;

use beats::Beats;
use detector::{Detector, Key};
use member_list::{FEED, MemberList};

/// How often what is kept too long is looked for.
const PURGE_EVERY: Duration = Duration::from_secs(10);
/// Members that are told at once that this node leaves.
const FAREWELLS: usize = 8;

/// What can happen to a membership.
#[derive(Clone, PartialEq, Debug)]
pub enum Input {
    /// Something may be due.
    Wake,
    /// A member's message.
    Received {
        /// Who sent it.
        from: NodeId,
        /// What it says.
        msg: Message,
    },
    /// Something else came directly from a node.
    Heard {
        /// Which node.
        node: NodeId,
        /// What it is and which life of it, if the message says so; it will beat regularly.
        life: Option<(MemberRole, BootId)>,
    },
    /// Members that beat do so at this interval from here on.
    Beats(Duration),
    /// This node leaves.
    Leave,
    /// These are the nodes that it knows by name.
    Seeds(Vec<NodeId>),
}

/// A member, read-only.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct MemberView {
    /// The node.
    pub node: NodeId,
    /// What it is.
    pub role: MemberRole,
    /// Its life; 0 if none was heard of.
    pub boot: BootId,
    /// Its incarnation.
    pub incarnation: u64,
    /// Where it stands.
    pub standing: Standing,
}

/// The members that a node knows.
#[derive(Debug)]
pub struct Membership {
    config: MembershipConfig,
    /// Nodes known by name alone, and what they are.
    seeds: Vec<NodeId>,
    seed_role: MemberRole,
    list: MemberList,
    detector: Detector,
    beats: Beats,
    has_started: bool,
    /// The next period has its instant.
    has_period: bool,
    /// As of the last input.
    wake: Option<Wake>,
}

impl Membership {
    /// A member that knows its seeds by name alone.
    pub fn new(
        config: MembershipConfig,
        (node, role, boot): (NodeId, MemberRole, BootId),
        (seeds, seed_role): (Vec<NodeId>, MemberRole),
    ) -> Self {
        let standing = Standing::Alive;
        let me = Update { node, role, boot, incarnation: 0, standing, by: node };
        Self {
            seeds,
            seed_role,
            list: MemberList::new(&config, me),
            detector: Detector::new(config, node),
            beats: Beats::default(),
            has_started: false,
            has_period: false,
            wake: None,
            config,
        }
    }

    /// Members that beat do so at this interval: two missed beats hasten a probe.
    #[must_use]
    pub fn with_beats(mut self, interval: Duration) -> Self {
        self.beats.expect(Instant::ZERO, interval);
        self
    }

    /// Every member but this node.
    pub fn members(&self) -> impl Iterator<Item = MemberView> {
        self.list.table.iter().map(|(node, member)| MemberView {
            node,
            role: member.claim.role,
            boot: member.claim.boot,
            incarnation: member.claim.incarnation,
            standing: member.standing(),
        })
    }

    /// Where a node stands; `None` if it is unknown.
    pub fn standing(&self, node: NodeId) -> Option<Standing> {
        self.list.standing(node)
    }

    /// How many members stand so.
    pub fn count(&self, standing: Standing) -> usize {
        self.list.table.count(standing)
    }

    /// Whether others should be preferred to a node for something new. Nobody is doubted while
    /// most members look dead: then the trouble is more likely here.
    pub fn doubts(&self, node: NodeId) -> bool {
        let is_bad = matches!(self.standing(node), Some(Standing::Suspect | Standing::Dead));
        is_bad && !self.list.is_blind()
    }

    /// The suspicions held.
    pub fn suspicions(&self) -> impl Iterator<Item = SuspicionView> {
        self.list.suspicions.views()
    }

    /// This node's own claim.
    pub fn me(&self) -> Update {
        self.list.me
    }

    /// This node's local health score: 0 is healthy, 8 the worst.
    pub fn score(&self) -> u32 {
        self.list.awareness.score()
    }

    fn start(&mut self, cx: &mut Cx<'_>) {
        self.has_started = true;
        self.detector.begin_at(cx.rng(Stream::Membership).next_u64() >> 32);
        self.list.gossip.spread(self.list.me);
        for seed in self.seeds.clone() {
            self.add_seed(cx.now(), seed);
            self.detector.reach_out(cx, &mut self.list, seed);
        }
    }

    fn on_seeds(&mut self, cx: &mut Cx<'_>, seeds: Vec<NodeId>) {
        for seed in seeds.iter().copied() {
            if self.standing(seed).is_none() {
                self.add_seed(cx.now(), seed);
                self.detector.reach_out(cx, &mut self.list, seed);
            }
        }
        self.seeds = seeds;
    }

    /// Knows a seed by name alone.
    fn add_seed(&mut self, now: Instant, seed: NodeId) {
        let blank = Update {
            node: seed,
            role: self.seed_role,
            boot: BootId::new(0),
            incarnation: 0,
            standing: Standing::Unconfirmed,
            by: seed,
        };
        self.list.table.learn(now, blank, false);
    }

    fn on_wake(&mut self, cx: &mut Cx<'_>) {
        while let Some(node) = self.list.suspicions.pop_due(cx.now()) {
            if let Some(member) = self.list.table.member(node) {
                let claim =
                    Update { standing: Standing::Dead, by: self.list.me.node, ..member.claim };
                self.list.learn(cx, claim, false);
            }
        }
        while let Some(node) = self.beats.pop_due(cx.now(), &self.list.table) {
            self.detector.on_silence(cx, &mut self.list, node);
        }
        while let Some(key) = self.detector.timers.pop_due(cx.now()) {
            match key {
                Key::Period => self.on_period(cx),
                Key::Purge => self.on_purge(cx),
                Key::Probe(seq) => self.detector.on_probe_due(cx, &mut self.list, seq),
                Key::Relay(seq) => self.detector.on_relay_due(cx, &mut self.list, seq),
            }
        }
        if self.list.table.len() > 0 && !self.has_period {
            self.has_period = true;
            let first = cx.rng(Stream::Membership).between(Duration::ZERO, self.config.period);
            self.detector.timers.set(Key::Period, cx.now().after(first));
            self.detector.timers.set(Key::Purge, cx.now().after(PURGE_EVERY));
        }
    }

    fn on_received(&mut self, cx: &mut Cx<'_>, from: NodeId, msg: Message) {
        let role = self.list.me.role;
        let is_mine = |update: &Update| {
            update.role.shares_table_with(role) && update.incarnation <= INCARNATION_MAX
        };
        if msg.sender.node != from || from == self.list.me.node || !is_mine(&msg.sender) {
            return cx.count(Stat::MessageForeign);
        }
        let learnt = self.list.learn(cx, msg.sender, true);
        self.detector.on_answered(cx, &mut self.list, from);
        let mut has_refuted = false;
        for update in msg.updates.iter().filter(|update| is_mine(update)) {
            has_refuted |= self.list.hear(cx, *update);
        }
        let is_new = learnt.is_some_and(|learnt| learnt.is_new_life);
        match msg.kind {
            Kind::Ping { seq } => {
                let most = if is_new { SWIM_UPDATES_MAX } else { FEED };
                return self.list.send_feeding(cx, from, Kind::Ack { seq }, most);
            }
            Kind::Ack { seq } => self.detector.on_ack(cx, &mut self.list, from, seq),
            Kind::Ask { seq, target } => {
                self.detector.on_ask(cx, &mut self.list, from, seq, target)
            }
            Kind::Relayed { seq, target } => {
                self.detector.on_relayed(cx, &mut self.list, seq, target)
            }
            Kind::Nack { seq, .. } => self.detector.on_nack(cx, &mut self.list, from, seq),
            Kind::News => {}
        }
        if has_refuted {
            self.list.send(cx, from, Kind::News);
        } else {
            self.tell_badly_standing(cx, from);
        }
    }

    fn on_heard(&mut self, cx: &mut Cx<'_>, node: NodeId, life: Option<(MemberRole, BootId)>) {
        if node == self.list.me.node {
            return;
        }
        let now = cx.now();
        if life.is_some() {
            self.beats.on_beat(now, node, &self.list.table);
        }
        if let Some(member) = self.list.table.member_mut(node) {
            let is_known = life.is_none_or(|(_, boot)| boot == member.claim.boot);
            let is_well = member.is_reached && member.claim.standing == Standing::Alive;
            if is_known && is_well && !member.is_replaced {
                member.heard = now;
                member.beat = life.map_or(member.beat, |_| Some(now));
                return self.detector.on_answered(cx, &mut self.list, node);
            }
        }
        let known = self.list.table.member(node).map(|member| member.claim);
        let said = match (known, life) {
            (Some(claim), None) if claim.boot.get() != 0 => claim,
            (Some(claim), Some((_, boot))) if claim.boot == boot => claim,
            (_, Some((role, boot))) => {
                Update { node, role, boot, incarnation: 0, standing: Standing::Alive, by: node }
            }
            (_, None) => return,
        };
        self.list.learn(cx, said, false);
        self.list.table.on_heard(now, node, said.boot);
        if let Some(member) = self.list.table.member_mut(node).filter(|_| life.is_some()) {
            member.beat = Some(now);
        }
        self.detector.on_answered(cx, &mut self.list, node);
        self.tell_badly_standing(cx, node);
    }

    /// A node that speaks and stands badly, or that others take for an earlier life, is told so,
    /// once a period; an unconfirmed one is asked.
    fn tell_badly_standing(&mut self, cx: &mut Cx<'_>, node: NodeId) {
        let Some(member) = self.list.table.member_mut(node) else { return };
        let due = member.told.is_none_or(|at| cx.now().since(at) >= self.config.period);
        if due && (member.must_be_told() || member.standing() == Standing::Unconfirmed) {
            member.told = Some(cx.now());
            self.detector.reach_out(cx, &mut self.list, node);
        }
    }

    fn on_leave(&mut self, cx: &mut Cx<'_>) {
        if self.list.me.standing == Standing::Left {
            return;
        }
        self.list.me.standing = Standing::Left;
        self.list.gossip.spread(self.list.me);
        let living = self.members().filter(|member| member.standing == Standing::Alive);
        let mut living: Vec<NodeId> = living.map(|member| member.node).collect();
        cx.rng(Stream::Membership).shuffle(&mut living);
        for node in living.into_iter().take(FAREWELLS) {
            self.list.send(cx, node, Kind::News);
        }
    }

    fn on_period(&mut self, cx: &mut Cx<'_>) {
        self.has_period = self.list.table.len() > 0;
        if self.has_period {
            self.detector.on_period(cx, &mut self.list);
        }
    }

    fn on_purge(&mut self, cx: &mut Cx<'_>) {
        let now = cx.now();
        if self.list.table.len() > 0 {
            self.detector.timers.set(Key::Purge, now.after(PURGE_EVERY));
        }
        let kept = self.config.dead_kept;
        let is_over = |member: &member::Member| match member.standing() {
            Standing::Unconfirmed => {
                let patience = self.config.patience(member.claim.role);
                member.tried.is_some_and(|at| now.since(at) >= patience)
            }
            Standing::Dead | Standing::Left => now.since(member.since) >= kept,
            Standing::Alive | Standing::Suspect => false,
        };
        let over = self.list.table.iter().filter(|(_, member)| is_over(member));
        for node in over.map(|(node, _)| node).collect::<Vec<_>>() {
            self.list.remove(cx, node);
            if self.seeds.contains(&node) {
                self.add_seed(now, node);
            }
        }
    }

    fn is_due(&self, now: Instant) -> bool {
        let has_first = self.has_period || self.list.table.len() == 0;
        !has_first || self.wake.is_some_and(|wake| wake.at <= now)
    }

    fn earliest(&self) -> Option<Wake> {
        let timers = self.detector.timers.next().map(|(at, _)| Wake { at, why: "probe members" });
        let suspicion = self.list.suspicions.next().map(|at| Wake { at, why: "a suspicion ends" });
        let silence = self.beats.next().map(|at| Wake { at, why: "a member may be silent" });
        Wake::earliest(Wake::earliest(timers, suspicion), silence)
    }
}

impl Machine for Membership {
    type Input = Input;
    type Event = Event;

    fn handle(&mut self, cx: &mut Cx<'_>, input: Input) -> Events<Event> {
        if !self.has_started {
            self.start(cx);
            self.on_wake(cx);
        } else if self.is_due(cx.now()) {
            self.on_wake(cx);
        } else if input == Input::Wake {
            return Events::none();
        }
        match input {
            Input::Wake => {}
            Input::Received { from, msg } => self.on_received(cx, from, msg),
            Input::Heard { node, life } => self.on_heard(cx, node, life),
            Input::Beats(interval) => self.beats.expect(cx.now(), interval),
            Input::Leave => self.on_leave(cx),
            Input::Seeds(seeds) => self.on_seeds(cx, seeds),
        }
        self.wake = self.earliest();
        std::mem::take(&mut self.list.events)
    }

    fn next_wake(&self) -> Option<Wake> {
        self.wake
    }

    fn check(&self) -> Result<(), Violation> {
        let (probes, relays) = self.detector.len();
        let bounds = [
            ("members", self.list.table.len(), MEMBERS_MAX),
            ("suspicions", self.list.suspicions.len(), MEMBERS_MAX),
            ("rumours", self.list.gossip.len(), crate::limits::RUMOURS_MAX),
            ("beats", self.beats.len(), self.beats.max(MEMBERS_MAX)),
            ("probes", probes, PROBES_MAX),
            ("probes for others", relays, RELAYS_MAX),
        ];
        match bounds.into_iter().find(|(_, found, max)| found > max) {
            None => Ok(()),
            Some((what, found, max)) => {
                Err(Violation::new(Inv::Bounded, format!("{found} {what}, at most {max}")))
            }
        }
    }
}
