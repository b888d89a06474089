//! Drawn histories, and what a cluster comes to when they are over.

use std::collections::BTreeSet;
use std::panic::catch_unwind;
use std::time::Duration;

use hyperscale_core::directory::{Service, Tier};
use hyperscale_core::gate::models::Registration;
use hyperscale_core::ids::NodeId;

use super::world::{S, World};

const GROUPS: [(Tier, &str); 3] = [(Tier::Gates, ""), (Tier::Managers, "a"), (Tier::Managers, "b")];

impl World {
    /// Machines that live, stay and may be seated in a group.
    fn fit(&self, tier: Tier, datacenter: &str) -> Vec<NodeId> {
        let pool = self.judge.roster.pool(tier, datacenter).filter(|(_, one)| one.is_eligible());
        let stays = |at: &usize| !self.hosts[*at].is_dead && !self.unwanted.contains(at);
        let ids: Vec<_> = (0..self.hosts.len()).filter(stays).map(|at| self.hosts[at].id).collect();
        pool.map(|(id, _)| id).filter(|id| ids.contains(&Some(*id))).collect()
    }

    /// How many vote in a group, if it has a leader, and its members are its seats, vote and stay.
    pub(super) fn voters(&self, tier: Tier, datacenter: &str) -> Option<usize> {
        let (roster, fit) = (&self.judge.roster, self.fit(tier, datacenter));
        let seats = roster.pool(tier, datacenter).filter_map(|(id, m)| Some((id, m.seat(tier)?)));
        let stays = seats.map(|(id, of)| (fit.contains(&id) && !of.is_retired).then_some(of.node));
        let seats: BTreeSet<_> = stays.collect::<Option<_>>()?;
        if seats.is_empty() {
            return fit.is_empty().then_some(0);
        }
        let members = self.leader(tier, datacenter)?.1.members;
        let voters: BTreeSet<_> = members.voters.iter().map(|voter| voter.node).collect();
        (voters == seats && members.learners.is_empty()).then_some(seats.len())
    }

    fn is_settled(&self, (tier, datacenter): (Tier, &str)) -> bool {
        let (fit, voters) = (self.fit(tier, datacenter).len(), self.voters(tier, datacenter));
        if fit >= 3 { voters == Some(3) } else { voters.is_some() }
    }

    pub(super) fn until(&mut self, what: &str, is_so: impl Fn(&Self) -> bool) {
        for _ in 0..90 {
            if is_so(self) {
                return;
            }
            self.run(S);
        }
        let views: Vec<_> = self.nodes().map(|(node, seated)| (node, seated.view())).collect();
        let dead: Vec<_> = self.hosts.iter().filter(|of| of.is_dead).map(|of| of.id).collect();
        panic!("never {what}: dead {dead:?}\n{:?}\n{views:?}", self.judge.roster);
    }

    /// Groups are as they should be, those that were to leave have, and every gate knows all that
    /// was acknowledged and every datacenter.
    pub(super) fn converge(&mut self) {
        self.until("at rest", |world| {
            let roster = &world.judge.roster;
            let has_managers = |name: &&_| roster.seats(Tier::Managers, name).next().is_some();
            let datacenters = ["a", "b"].into_iter().filter(|name| has_managers(&&**name)).count();
            let knows_all = |gate: &hyperscale_core::gate::Gate| {
                let (directory, standings) = (&gate.ledger().directory, gate.standings(world.now));
                let ready = standings.iter().filter(|one| one.registration == Registration::Ready);
                world.granted.iter().all(|name| directory.tokens.contains_key(name))
                    && (ready.count(), standings.len()) == (datacenters, datacenters)
                    && gate.session().is_some()
            };
            GROUPS.into_iter().all(|group| world.is_settled(group))
                && world.hosts.iter().all(|host| host.is_dead || host.id.is_some())
                && world.unwanted.iter().all(|at| world.entry(*at).is_none())
                && world.nodes().all(|(node, _)| !roster.is_gone(node))
                && world.nodes().filter_map(|(_, seated)| seated.gate()).all(knows_all)
        });
    }

    /// A machine ends for good, if the gates bear that. Where managers may not, an operator
    /// removes the dead.
    fn lose(&mut self, at: usize, is_wiped: bool) {
        let Some(machine) = self.entry(at).cloned() else { return };
        let bears = |tier| self.voters(tier, &machine.datacenter) == Some(3);
        let is_needed = machine.gate.is_some() && !bears(Tier::Gates);
        if is_needed || self.is_last(at) {
            return;
        }
        if !bears(Tier::Managers) {
            let dead = (0..self.hosts.len()).filter(|other| self.hosts[*other].is_dead);
            self.unwanted.extend(dead.chain([at]));
        }
        if is_wiped {
            self.wipe(at);
        } else {
            self.destroy(at);
        }
    }

    fn is_last(&self, at: usize) -> bool {
        self.fit(Tier::Gates, "").iter().all(|id| Some(*id) == self.hosts[at].id)
    }

    fn strike(&mut self) {
        let living: Vec<_> = (0..self.hosts.len()).filter(|at| !self.hosts[*at].is_dead).collect();
        let [at, other] = [(); 2].map(|()| self.rng.at_most(living.len() as u64 - 1) as usize);
        let (at, other) = (living[at], living[other]);
        self.grant(other);
        match self.rng.at_most(15) {
            0..=3 if living.len() < 9 => {
                let datacenter = if self.rng.chance(250_000) { "b" } else { "a" };
                let only_works = self.rng.chance(100_000);
                self.add(datacenter, only_works);
            }
            4 | 5 => self.crash(at),
            6 => self.hosts[at].is_cut = true,
            7 => self.lose(at, false),
            8 => self.lose(at, true),
            9 if self.entry(at).is_some() && !self.is_last(at) => self.unwanted.push(at),
            10 => self.serve(other, at, Service::Drained),
            11 | 12 => self.mend(),
            _ => {
                self.hosts[at].is_cut = false;
                self.restart(at);
            }
        }
    }

    fn mend(&mut self) {
        for at in 0..self.hosts.len() {
            self.hosts[at].is_cut = false;
            self.restart(at);
        }
    }
}

/// Gives how many seats were given in the place of lost ones.
fn history(seed: u64) -> usize {
    let mut world = World::new(seed);
    world.loss = [0, 10_000, 50_000][seed as usize % 3];
    for _ in 0..world.rng.at_most(4) {
        world.add("a", false);
    }
    for _ in 0..24 {
        let longest = if world.rng.chance(250_000) { 16 * S } else { 2 * S };
        let pause = world.rng.between(Duration::ZERO, longest);
        world.run(pause);
        world.strike();
    }
    world.loss = 0;
    world.mend();
    world.until("replaced", |world| {
        let has_spares = |(tier, name): &(Tier, &str)| world.fit(*tier, name).len() >= 3;
        GROUPS.into_iter().filter(has_spares).all(|group| world.is_settled(group))
    });
    world.until("left", |world| {
        let is_last = |at: &usize| {
            let datacenter = &world.hosts[*at].asks.datacenter;
            world.fit(Tier::Managers, datacenter).is_empty()
        };
        world.unwanted.iter().all(|at| world.entry(*at).is_none() || is_last(at))
    });
    // Where nobody could take their places, the dead stay until they are removed.
    world.unwanted.extend((0..world.hosts.len()).filter(|at| world.hosts[*at].is_dead));
    world.converge();
    world.judge.replaced
}

#[test]
fn groups_follow_machines_that_come_and_go() {
    let wanted = std::env::var_os("MACHINE_SEEDS");
    let seeds = wanted.map_or(16, |seeds| seeds.to_str().unwrap().parse().unwrap());
    let all: Vec<_> = (0..seeds).map(|seed| (seed, catch_unwind(|| history(seed)).ok())).collect();
    let failed: Vec<_> =
        all.iter().filter(|(_, end)| end.is_none()).map(|(seed, _)| seed).collect();
    assert!(failed.is_empty(), "seeds {failed:?}");
    assert!(all.iter().any(|(_, replaced)| *replaced > Some(0)), "nobody was replaced");
}
