//! Processes as `serve` runs them, on a network that delays, loses and is cut.

use std::collections::BTreeMap;
use std::time::Duration;

use hyperscale_core::api::{Admin, AdminReply, CheckIn, Command, Reply};
use hyperscale_core::directory::{
    Address, Amendment, Directory, Machine, Name, Roster, Scope, SecretHash, Service, Tier, Token,
};
use hyperscale_core::effect::Effect;
use hyperscale_core::ids::{CallId, LogIndex, Lsn, NodeId};
use hyperscale_core::input::Input;
use hyperscale_core::rng::Rng;
use hyperscale_core::time::Instant;
use hyperscale_core::vitals::Vitals;

use super::judge::Judge;
use super::seated::{Seated, View};
use crate::absurd;

pub(super) const S: Duration = Duration::from_secs(1);
pub(super) const REPLACE_AFTER: Duration = Duration::from_secs(12);
pub(super) const TIERS: [Tier; 2] = [Tier::Gates, Tier::Managers];

/// A machine with its state folder. One that is wiped is another, at the same address.
pub(super) struct Host {
    pub(super) asks: Machine,
    secret: SecretHash,
    pub(super) id: Option<NodeId>,
    roster: Roster,
    seats: BTreeMap<NodeId, Seated>,
    pub(super) is_up: bool,
    pub(super) is_cut: bool,
    /// It never comes back.
    pub(super) is_dead: bool,
    /// When it last heard of a gate that leads.
    surveyed: Instant,
}

enum Event {
    Tick(usize),
    Synced { node: NodeId, boot: u64, lsn: Lsn },
    Arrived { from: usize, node: NodeId, input: Input },
    Answered { to: usize, asked: Admin, reply: AdminReply },
}

pub(super) struct World {
    pub(super) now: Instant,
    pub(super) rng: Rng,
    pub(super) hosts: Vec<Host>,
    /// Of a million messages.
    pub(super) loss: u32,
    pub(super) judge: Judge,
    /// Tokens that a gate has said are there.
    pub(super) granted: Vec<Name>,
    /// Machines that operators remove, and ask for until it is done.
    pub(super) unwanted: Vec<usize>,
    queue: BTreeMap<(Instant, u64), Event>,
    calls: BTreeMap<CallId, (usize, Admin)>,
    count: u64,
}

impl World {
    /// One machine in the datacenter `a`.
    pub(super) fn new(seed: u64) -> Self {
        let (hosts, judge, granted, unwanted, queue, calls) = Default::default();
        let (now, rng) = (Instant::ZERO.after(S), absurd::rng(seed));
        let mut world =
            Self { now, rng, hosts, loss: 0, judge, granted, unwanted, queue, calls, count: 0 };
        world.add("a", false);
        let host = &mut world.hosts[0];
        let first = (host.asks.clone(), host.secret);
        let founded = Directory::default().founded(LogIndex::new(1), first, REPLACE_AFTER).unwrap();
        host.id = founded.machine(&host.secret);
        host.roster = founded.roster.clone();
        world.obey(0, Some(&founded));
        world
    }

    /// A machine is started with the line that lets it join.
    pub(super) fn add(&mut self, datacenter: &str, only_works: bool) -> usize {
        let name = format!("m{}", self.hosts.len());
        let address = Address { host: name.clone().try_into().unwrap(), port: 7400 };
        let (name, datacenter) = (Name::truncated(&name), Name::truncated(datacenter));
        self.add_as(Machine::new(name, datacenter, address, only_works))
    }

    fn add_as(&mut self, asks: Machine) -> usize {
        let at = self.hosts.len();
        let (roster, seats) = Default::default();
        self.hosts.push(Host {
            asks,
            secret: [at as u8; 32],
            id: None,
            roster,
            seats,
            is_up: true,
            is_cut: false,
            is_dead: false,
            surveyed: Instant::ZERO,
        });
        let phase = self.rng.between(Duration::ZERO, S);
        self.later(phase, Event::Tick(at));
        at
    }

    pub(super) fn crash(&mut self, at: usize) {
        self.hosts[at].is_up = false;
        self.hosts[at].seats.values_mut().for_each(Seated::stop);
    }

    pub(super) fn restart(&mut self, at: usize) {
        if !self.hosts[at].is_dead {
            self.hosts[at].is_up = true;
            self.obey(at, None);
        }
    }

    pub(super) fn destroy(&mut self, at: usize) {
        self.crash(at);
        self.hosts[at].is_dead = true;
    }

    pub(super) fn wipe(&mut self, at: usize) -> usize {
        self.destroy(at);
        self.judge.wiped.extend(self.hosts[at].id);
        self.add_as(self.hosts[at].asks.clone())
    }

    /// A token is asked for at a machine.
    pub(super) fn grant(&mut self, at: usize) {
        let token = Token { hash: [0; 32], scope: Scope::Viewer, tenant: None, expires: None };
        self.amend(at, Amendment::Grant(Name::truncated(&self.count.to_string()), token));
    }

    pub(super) fn serve(&mut self, through: usize, at: usize, service: Service) {
        let name = self.entry(at).map(|machine| machine.name.clone());
        name.into_iter().for_each(|name| self.amend(through, Amendment::Serve(name, service)));
    }

    /// A machine as the newest roster has it.
    pub(super) fn entry(&self, at: usize) -> Option<&Machine> {
        self.judge.roster.machines.get(&self.hosts[at].id?)
    }

    /// The nodes that run.
    pub(super) fn nodes(&self) -> impl Iterator<Item = (NodeId, &Seated)> {
        let up = self.hosts.iter().filter(|host| host.is_up);
        up.flat_map(|host| &host.seats).map(|(node, seated)| (*node, seated))
    }

    /// The leader of a group, and what it sees.
    pub(super) fn leader(&self, tier: Tier, datacenter: &str) -> Option<(NodeId, View)> {
        let seats: Vec<_> = self.judge.roster.seats(tier, datacenter).map(|of| of.0.node).collect();
        let seated = self.nodes().filter(|(node, _)| seats.contains(node));
        let views = seated.filter_map(|(node, seated)| Some((node, seated.view()?)));
        views.filter(|(_, view)| view.leads).max_by_key(|(_, view)| view.term)
    }

    pub(super) fn run(&mut self, span: Duration) {
        let end = self.now.after(span);
        loop {
            let wake = self.nodes().filter_map(|(node, seated)| Some((seated.wake?, node))).min();
            let next = self.queue.keys().next().map_or(end, |(at, _)| end.min(*at));
            if let Some((at, node)) = wake.filter(|(at, _)| *at < next) {
                self.now = self.now.max(at);
                self.step(node, Input::Wake);
                continue;
            }
            self.now = self.now.max(next);
            if next == end {
                return;
            }
            let (_, event) = self.queue.pop_first().unwrap();
            self.on_event(event);
        }
    }

    fn on_event(&mut self, event: Event) {
        match event {
            Event::Tick(at) => {
                self.later(S, Event::Tick(at));
                if self.hosts[at].is_up {
                    self.tick(at);
                }
            }
            Event::Synced { node, boot, lsn } => {
                if self.nodes().any(|(id, seated)| id == node && seated.boots == boot) {
                    self.step(node, Input::Durable(lsn));
                }
            }
            Event::Arrived { from, node, input } => {
                if self.host_of(node).is_some_and(|to| self.passes(from, to)) {
                    self.step(node, input);
                }
            }
            Event::Answered { to, asked, reply } if self.hosts[to].is_up => match (asked, reply) {
                (_, AdminReply::Survey(directory, heard)) => {
                    let host = &mut self.hosts[to];
                    host.id = host.id.or(directory.machine(&host.secret));
                    // A gate that is left behind answers too, with what it knew then.
                    let recent = heard.iter().filter(|(_, age, _)| *age < CheckIn::SILENT_AFTER);
                    let mut groups = recent.filter_map(|of| of.2.gate.as_ref()?.group.as_ref());
                    if groups.any(|group| group.leads) {
                        host.surveyed = self.now;
                    }
                    self.adopt(to, directory.roster);
                }
                (Admin::Amend(amendment), AdminReply::Done) => {
                    if let Amendment::Grant(name, _) = *amendment {
                        self.granted.push(name);
                    }
                }
                _ => {}
            },
            Event::Answered { .. } => {}
        }
    }

    fn tick(&mut self, at: usize) {
        // All gates that it knows may have been replaced: any machine tells it where they are.
        let other = self.rng.at_most(self.hosts.len() as u64 - 1) as usize;
        let is_stranded = self.now.since(self.hosts[at].surveyed) > 2 * S;
        if is_stranded && self.hosts[other].is_up && self.passes(at, other) {
            self.adopt(at, self.hosts[other].roster.clone());
        }
        self.obey(at, None);
        let host = &self.hosts[at];
        let mut asked = vec![Admin::Survey];
        match host.id {
            Some(id) => asked.push(Admin::CheckIn(id, Box::new(self.check_in(host, id)))),
            None => self.amend(at, Amendment::Join(host.asks.clone(), host.secret)),
        }
        for gate in self.gates(at) {
            asked.iter().for_each(|asked| self.ask(at, gate, asked.clone()));
        }
        for unwanted in self.unwanted.clone() {
            if self.entry(unwanted).is_some_and(|machine| machine.service != Service::Leaving) {
                self.serve(at, unwanted, Service::Leaving);
            }
        }
    }

    fn check_in(&self, host: &Host, id: NodeId) -> CheckIn {
        let of = |tier| host.seats.values().find(|seated| seated.tier == tier)?.vitals(self.now);
        let works = host.roster.machines.get(&id).is_some_and(|me| me.service == Service::Active);
        CheckIn {
            version: host.roster.version,
            build: Name::default(),
            reads: hyperscale_core::format::Format::NEWEST,
            gate: of(Tier::Gates),
            manager: of(Tier::Managers),
            worker: works.then(Vitals::default),
        }
    }

    fn adopt(&mut self, at: usize, roster: Roster) {
        if roster.version > self.hosts[at].roster.version {
            self.hosts[at].roster = roster;
        }
        self.obey(at, None);
    }

    /// A machine runs the nodes that its roster gives it, and tells them whom they talk to.
    fn obey(&mut self, at: usize, founded: Option<&Directory>) {
        let (host, entropy) = (&mut self.hosts[at], self.rng.next_u64());
        let me = host.id.and_then(|id| host.roster.machines.get(&id));
        let seats = TIERS.map(|tier| Some((tier, me?.seat(tier)?)));
        host.seats.retain(|node, _| seats.iter().flatten().any(|(_, seat)| seat.node == *node));
        let mut inputs = Vec::new();
        for (tier, seat) in seats.into_iter().flatten() {
            let new = || Seated::new(tier, seat, founded);
            let (seated, home) = (host.seats.entry(seat.node).or_insert_with(new), &host.asks);
            let topology =
                host.roster.topology(seat.node, Some(tier), &home.datacenter, seated.members());
            if seated.view().is_none() {
                seated.start(&home.datacenter, topology, entropy);
                inputs.push((seat.node, Input::Wake));
            } else if seated.topology != topology {
                seated.topology = topology.clone();
                inputs.push((seat.node, Input::Configured(Box::new(topology))));
            }
        }
        inputs.into_iter().for_each(|(node, input)| self.step(node, input));
    }

    fn step(&mut self, node: NodeId, input: Input) {
        let Some(at) = self.host_of(node) else { return };
        let seated = self.hosts[at].seats.get_mut(&node).unwrap();
        if let Input::Called { command, .. } = &input
            && let Command::Admin(Admin::CheckIn(id, _)) = **command
            && seated.gate().is_some_and(|gate| gate.group().leads_at(self.now))
        {
            self.judge.on_heard(self.now, id);
        }
        let (left, written) = seated.step(self.now, input);
        self.judge.on_stepped(self.now, node, seated);
        let boot = seated.boots;
        if let Some(lsn) = written {
            let takes = self.rng.between(S / 1_000, S / 50);
            self.later(takes, Event::Synced { node, boot, lsn });
        }
        for effect in left {
            match effect {
                Effect::Send { to, msg, .. } if self.is_linked((at, node), to) => {
                    let input = Input::Received { from: node, msg };
                    self.send(Event::Arrived { from: at, node: to, input });
                }
                Effect::Reply { call, reply, .. } => {
                    let (to, asked) = self.calls.remove(&call).expect("one answer");
                    if let (Reply::Admin(reply), true) = (*reply, self.passes(at, to)) {
                        self.send(Event::Answered { to, asked, reply });
                    }
                }
                _ => {}
            }
        }
    }

    /// Whether one of two nodes has the address of the other.
    fn is_linked(&self, (at, from): (usize, NodeId), to: NodeId) -> bool {
        let knows = |at: usize, node| {
            let seats = self.hosts[at].roster.machines.values().flat_map(|m| [m.gate, m.manager]);
            seats.flatten().any(|seat| seat.node == node)
        };
        knows(at, to) || self.host_of(to).is_some_and(|other| knows(other, from))
    }

    fn gates(&self, at: usize) -> Vec<NodeId> {
        self.hosts[at].roster.seats(Tier::Gates, "").map(|(seat, _)| seat.node).collect()
    }

    fn amend(&mut self, at: usize, amendment: Amendment) {
        let mut gates = self.gates(at);
        self.rng.shuffle(&mut gates);
        if let Some(gate) = gates.first() {
            self.ask(at, *gate, Admin::Amend(Box::new(amendment)));
        }
    }

    fn ask(&mut self, from: usize, node: NodeId, asked: Admin) {
        self.count += 1;
        let (call, command) = (CallId::new(self.count), Box::new(Command::Admin(asked.clone())));
        self.calls.insert(call, (from, asked));
        let input = Input::Called { call, client: Name::default(), command };
        self.send(Event::Arrived { from, node, input });
    }

    fn host_of(&self, node: NodeId) -> Option<usize> {
        self.hosts.iter().position(|host| host.is_up && host.seats.contains_key(&node))
    }

    fn passes(&self, from: usize, to: usize) -> bool {
        from == to || !(self.hosts[from].is_cut || self.hosts[to].is_cut)
    }

    fn send(&mut self, event: Event) {
        if !self.rng.chance(self.loss) {
            let takes = self.rng.between(S / 10_000, S / 100);
            self.later(takes, event);
        }
    }

    fn later(&mut self, span: Duration, event: Event) {
        self.count += 1;
        self.queue.insert((self.now.after(span), self.count), event);
    }
}
