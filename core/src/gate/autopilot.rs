//! Which machines carry the groups: one until there are three, then three.
//!
//! In: check-ins of machines, which every gate keeps. Out: one [`Step`] at a time, proposed by the
//! leader. A group is judged by what its own leader says of its members, under the present roster
//! and with no change under way; without such a leader it has no quorum, and is left alone.
//!
//! | first that holds | step |
//! |---|---|
//! | a datacenter has no managers | seat one, which founds the group |
//! | so many silent managers were removed or wiped that no quorum is left, or all | dissolve |
//! | a retired seat is no member any more | unseat it |
//! | a sound seat does not vote yet | wait |
//! | none is sound, or fewer than three and there are machines for three | seat one |
//! | a seat's machine leaves and one is sound | retire it |
//! | one is lost, and three are sound or the sound are no majority | retire it |
//!
//! A machine is *lost* after `replace_after` of silence under one leader, or as soon as it is
//! silent and a newer one has its address. A seat is *sound* unless it is retired, lost or leaving.
//!
//! Does not do: change a group. Machines tell their nodes what the roster says, and
//! `consensus/configuration` makes each change safe, whatever is decided here.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::ledger::GateLedger;
use super::models::GateCommand;
use crate::api::CheckIn;
use crate::directory::{Amendment, Directory, Machine, Seat, Service, Step, Tier};
use crate::format::Format;
use crate::ids::NodeId;
use crate::limits::MACHINES_MAX;
use crate::machine::Cx;
use crate::replica::Replica;
use crate::time::Instant;
use crate::vitals::GroupVitals;

/// Voters of a group that bears the loss of one.
const VOTERS: usize = 3;
/// However many machines check in, the roster is looked through so often.
const LOOK_EVERY: Duration = Duration::from_millis(200);
/// A machine that leaves has so long to hand over its load, whatever it says.
const LEAVES_WITHIN: Duration = Duration::from_secs(40);

/// What a gate has heard of machines. All of it may be lost.
#[derive(Debug, Default)]
pub(super) struct Autopilot {
    heard: BTreeMap<NodeId, Heard>,
    /// Silence counts from here: before, this gate may have been the one that was cut off.
    led: Option<Instant>,
    looked: Instant,
    /// Machines whose silence is in the log.
    missed: BTreeSet<NodeId>,
    /// When each was first seen in the roster.
    listed: BTreeMap<NodeId, Instant>,
}

#[derive(Debug)]
struct Heard {
    at: Instant,
    said: CheckIn,
    /// When its gate last had another number of files.
    fetched: Instant,
    /// Since when it is to leave.
    leaves: Option<Instant>,
}

/// Everything that a step is decided by.
struct Look<'a> {
    now: Instant,
    led: Instant,
    heard: &'a BTreeMap<NodeId, Heard>,
    listed: &'a BTreeMap<NodeId, Instant>,
    directory: &'a Directory,
    format: Format,
}

impl Autopilot {
    /// A machine lives. The leader's own does so too, so nothing here needs a wake.
    pub(super) fn on_check_in(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        id: NodeId,
        said: CheckIn,
    ) {
        let (now, directory) = (cx.now(), &replica.ledger().directory);
        let Some(machine) = directory.roster.machines.get(&id) else { return };
        let before = self.heard.get(&id);
        let fetched = before.filter(|of| files(&of.said) == files(&said)).map(|of| of.fetched);
        let leaves = (machine.service == Service::Leaving).then_some(now);
        let leaves = before.and_then(|heard| heard.leaves).or(leaves);
        self.heard.insert(id, Heard { at: now, said, fetched: fetched.unwrap_or(now), leaves });
        if self.missed.remove(&id) {
            tracing::info!(machine = %machine.name, "a machine is heard again");
        }
        let pause = now.since(self.looked);
        if pause < LOOK_EVERY {
            return;
        }
        self.looked = now;
        self.heard.retain(|id, _| directory.roster.machines.contains_key(id));
        self.missed.retain(|id| directory.roster.machines.contains_key(id));
        let listed = |id: &NodeId| (*id, self.listed.get(id).copied().unwrap_or(now));
        self.listed = directory.roster.machines.keys().map(listed).collect();
        let led = self.led.filter(|_| pause < CheckIn::SILENT_AFTER).unwrap_or(now);
        self.led = replica.leads().then_some(led);
        if !replica.may_speak(now) {
            return;
        }
        let format = replica.formats().agreed;
        let look = Look { now, led, heard: &self.heard, listed: &self.listed, directory, format };
        for (id, machine) in &directory.roster.machines {
            if look.is_silent(*id) && self.missed.insert(*id) {
                tracing::warn!(machine = %machine.name, "a machine is silent");
            }
        }
        if let Some((id, step)) = look.step() {
            let steer = Amendment::Steer(directory.roster.version, id, step);
            replica.propose(cx, GateCommand::Amend(Box::new(steer)));
        }
    }

    /// How long ago each machine was heard, and what it said.
    pub(super) fn survey(&self, now: Instant) -> Vec<(NodeId, Duration, CheckIn)> {
        self.heard.iter().map(|(id, of)| (*id, now.since(of.at), of.said.clone())).collect()
    }
}

impl Look<'_> {
    fn step(&self) -> Option<(NodeId, Step)> {
        let roster = &self.directory.roster;
        let managers = roster.datacenters().into_iter().map(|name| (Tier::Managers, name.as_str()));
        let mut groups = [(Tier::Gates, "")].into_iter().chain(managers);
        let is_crowded = roster.machines.len() > MACHINES_MAX / 2;
        let is_over = |(id, one): &(&NodeId, &Machine)| {
            let is_stale = self.is_superseded(**id) || (is_crowded && self.is_lost(**id));
            one.gate.or(one.manager).is_none() && (self.has_left(**id) || is_stale)
        };
        groups
            .find_map(|(tier, datacenter)| self.step_of(tier, datacenter))
            .or_else(|| roster.machines.iter().find(is_over).map(|(id, _)| (*id, Step::Forget)))
    }

    fn step_of(&self, tier: Tier, datacenter: &str) -> Option<(NodeId, Step)> {
        let pool = || self.directory.roster.pool(tier, datacenter);
        let seats: Vec<_> = pool().filter_map(|(id, one)| Some((id, one.seat(tier)?))).collect();
        let spares = self.spares(tier, datacenter);
        let seat = spares.first().map(|id| (*id, Step::Seat(tier)));
        let Some((first, _)) = seats.first() else { return seat };
        let leader = seats.iter().find_map(|(id, _)| self.leading(*id, tier));
        let is_given_up = leader.is_none() && self.is_given_up(tier, &seats);
        let is_deserted = pool().all(|(id, one)| one.only_works || self.has_left(id));
        if tier == Tier::Managers && (is_given_up || is_deserted) {
            return Some((*first, Step::Dissolve));
        }
        let (said, group) = leader?;
        if said.version != self.directory.roster.version || !group.is_settled {
            return None;
        }
        let is_out = |(id, seat): &&(NodeId, Seat)| {
            let is_member = group.members.iter().any(|(node, _)| *node == seat.node);
            seat.is_retired && !is_member && !(tier == Tier::Gates && self.is_copied_from(*id))
        };
        if let Some((id, _)) = seats.iter().find(is_out) {
            return Some((*id, Step::Unseat(tier)));
        }
        let (unsound, sound): (Vec<_>, Vec<_>) = seats
            .into_iter()
            .filter(|(_, seat)| !seat.is_retired)
            .partition(|(id, _)| self.is_leaving(*id) || self.is_lost(*id));
        if sound.iter().any(|(_, seat)| !group.members.contains(&(seat.node, true))) {
            return None;
        }
        let wanted = if sound.len() + spares.len() >= VOTERS { VOTERS } else { 1 };
        if sound.len() < wanted {
            return seat;
        }
        // One that was lost may be back just as its successor has come.
        let surplus = sound.get(VOTERS);
        // Nobody else can leave while those that would stay are no quorum.
        let lost = unsound.iter().filter(|(id, _)| !self.is_leaving(*id)).count();
        let is_dispensable = sound.len() >= VOTERS || lost >= sound.len();
        let goes = unsound.iter().find(|(id, _)| self.is_leaving(*id) || is_dispensable);
        goes.or(surplus).map(|(id, _)| (*id, Step::Retire(tier)))
    }

    /// Whether so many silent voters were removed or wiped that the others are no quorum. A seat
    /// still joining is of no help, so voters are those of the member that knows most.
    fn is_given_up(&self, tier: Tier, seats: &[(NodeId, Seat)]) -> bool {
        let views = seats.iter().filter_map(|(id, _)| self.said(*id)?.of(tier)?.group.as_ref());
        let known = views.filter(|view| !view.members.is_empty());
        let newest = known.max_by_key(|view| (view.term, view.committed));
        let votes = |seat: &Seat| newest.is_none_or(|of| of.members.contains(&(seat.node, true)));
        let voters: Vec<_> = seats.iter().filter(|(_, seat)| votes(seat)).collect();
        let is_removed = |id| self.is_leaving(id) && self.is_silent(id);
        let gone = voters.iter().filter(|(id, _)| is_removed(*id) || self.is_superseded(*id));
        gone.count() >= voters.len().div_ceil(2).max(1)
    }

    /// Who could be seated, first those of datacenters with the fewest seats.
    fn spares(&self, tier: Tier, datacenter: &str) -> Vec<NodeId> {
        let roster = &self.directory.roster;
        let seated: Vec<_> = roster.seats(tier, datacenter).map(|(_, of)| &of.datacenter).collect();
        let mut spares: Vec<_> = roster.pool(tier, datacenter).collect();
        spares.retain(|(id, one)| {
            let can_read = self.said(*id).is_some_and(|said| said.reads >= self.format);
            one.is_eligible() && one.seat(tier).is_none() && can_read
        });
        spares.sort_by_key(|(_, one)| seated.iter().filter(|of| ***of == one.datacenter).count());
        spares.into_iter().map(|(id, _)| id).collect()
    }

    /// What a machine said, if that is recent.
    fn said(&self, id: NodeId) -> Option<&CheckIn> {
        let heard = self.heard.get(&id)?;
        (self.now.since(heard.at) < CheckIn::SILENT_AFTER).then_some(&heard.said)
    }

    fn leading(&self, id: NodeId, tier: Tier) -> Option<(&CheckIn, &GroupVitals)> {
        let said = self.said(id)?;
        Some((said, said.of(tier)?.group.as_ref().filter(|group| group.leads)?))
    }

    /// Whether a gate that has fewer files than this one is still getting more.
    fn is_copied_from(&self, id: NodeId) -> bool {
        let all = self.said(id).and_then(files);
        let gates = self.directory.roster.machines.iter().filter(|(_, one)| one.gate.is_some());
        gates
            .filter_map(|(id, _)| self.heard.get(id))
            .any(|other| files(&other.said) < all && self.now.since(other.fetched) < LEAVES_WITHIN)
    }

    fn silence(&self, id: NodeId) -> Duration {
        let last = self.heard.get(&id).map(|heard| &heard.at).or(self.listed.get(&id));
        self.now.since(last.map_or(self.led, |last| self.led.max(*last)))
    }

    fn is_silent(&self, id: NodeId) -> bool {
        self.silence(id) >= CheckIn::SILENT_AFTER
    }

    fn is_lost(&self, id: NodeId) -> bool {
        self.silence(id) >= self.directory.replace_after || self.is_superseded(id)
    }

    fn is_superseded(&self, id: NodeId) -> bool {
        let machines = &self.directory.roster.machines;
        let Some(old) = machines.get(&id).filter(|_| self.is_silent(id)) else { return false };
        // Who may only add workers must not be able to unseat anybody.
        machines.range(id.next()..).any(|(id, new)| {
            (&new.address, &new.datacenter) == (&old.address, &old.datacenter)
                && new.is_eligible()
                && self.said(*id).is_some()
        })
    }

    fn is_leaving(&self, id: NodeId) -> bool {
        self.directory.roster.machines.get(&id).is_some_and(|one| one.service == Service::Leaving)
    }

    fn has_left(&self, id: NodeId) -> bool {
        let is_done = |heard: &Heard| {
            let is_late = heard.leaves.is_some_and(|at| self.now.since(at) >= LEAVES_WITHIN);
            heard.said.worker.is_none() || is_late
        };
        self.is_leaving(id) && (self.is_silent(id) || self.heard.get(&id).is_some_and(is_done))
    }
}

fn files(said: &CheckIn) -> Option<usize> {
    said.gate.as_ref().map(|gate| gate.files)
}
