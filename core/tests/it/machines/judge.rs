//! What holds after every step of every node.

use std::collections::{BTreeMap, BTreeSet};

use hyperscale_core::directory::{Machine, Roster, Seat, Service, Tier};
use hyperscale_core::ids::{GroupId, LogIndex, NodeId, Term};
use hyperscale_core::time::Instant;

use super::seated::{Seated, View};
use super::world::{REPLACE_AFTER, S, TIERS};

/// A learner is so many entries behind at most when it gets its vote.
const CLOSE: u64 = 64;

#[derive(Default)]
pub(super) struct Judge {
    /// The newest that is committed.
    pub(super) roster: Roster,
    pub(super) wiped: BTreeSet<NodeId>,
    gates: Option<GroupId>,
    leaders: BTreeMap<(GroupId, Term), NodeId>,
    chains: BTreeMap<(GroupId, LogIndex), u64>,
    views: BTreeMap<NodeId, View>,
    /// The longest that the log of each node has been.
    reached: BTreeMap<NodeId, LogIndex>,
    voted: BTreeSet<NodeId>,
    /// When a leading gate last heard each machine.
    heard: BTreeMap<NodeId, Instant>,
    /// Machines that are back, and were lost for all that the last step of the autopilot knew.
    returned: BTreeMap<NodeId, Instant>,
    /// Seats that were given in the place of a lost one.
    pub(super) replaced: usize,
}

fn voters(view: &View) -> BTreeSet<NodeId> {
    view.members.voters.iter().map(|voter| voter.node).collect()
}

impl Judge {
    pub(super) fn on_heard(&mut self, now: Instant, machine: NodeId) {
        if self.is_away(now, machine) {
            self.returned.insert(machine, now);
        }
        self.heard.insert(machine, now);
    }

    pub(super) fn on_stepped(&mut self, now: Instant, node: NodeId, seated: &Seated) {
        let Some(view) = seated.view() else { return };
        if let Some(gate) = seated.gate() {
            let is_known = view.group != GroupId::default();
            assert!(!is_known || *self.gates.get_or_insert(view.group) == view.group, "two groups");
            let roster = &gate.ledger().directory.roster;
            if roster.version > self.roster.version {
                self.on_roster(now, roster);
            }
        }
        if let (index, Some(chain)) = view.committed {
            let first = *self.chains.entry((view.group, index)).or_insert(chain);
            assert_eq!(first, chain, "{node} has committed another entry at {index}");
        }
        let reached = self.reached.entry(node).or_default();
        *reached = view.last.max(*reached);
        if view.leads {
            let first = *self.leaders.entry((view.group, view.term)).or_insert(node);
            assert_eq!(first, node, "two leaders in {:?}", view.term);
            self.voted.extend(voters(&view));
        }
        if let Some(before) = self.views.insert(node, view.clone())
            && before.leads
            && view.leads
            && before.members != view.members
        {
            self.on_members(&before, &view);
        }
    }

    /// A leader changes its group.
    fn on_members(&self, before: &View, after: &View) {
        let (were, are) = (voters(before), voters(after));
        assert!(were.symmetric_difference(&are).count() <= 1, "{were:?} became {are:?}");
        for new in are.difference(&were) {
            let reached = self.reached.get(new).map_or(0, |last| last.get());
            assert!(reached > 0 && reached + CLOSE >= before.last.get(), "{new} lags and votes");
            assert!(!self.roster.is_gone(*new), "{new} was removed and votes");
        }
        for old in were.difference(&are) {
            let mut seats = self.roster.machines.values().flat_map(|m| [m.gate, m.manager]);
            let stays = seats.any(|of| of.is_some_and(|of| of.node == *old && !of.is_retired));
            assert!(!stays, "{old} is removed, and nobody wanted that");
        }
    }

    fn on_roster(&mut self, now: Instant, roster: &Roster) {
        for (id, machine) in &roster.machines {
            self.heard.entry(*id).or_insert(now);
            for tier in TIERS {
                let before = self.roster.machines.get(id).and_then(|before| before.seat(tier));
                let Some(seat) = machine.seat(tier).filter(|seat| Some(*seat) != before) else {
                    continue;
                };
                let others = roster.pool(tier, &machine.datacenter).filter(|(of, _)| of != id);
                let others: Vec<_> = others.collect();
                self.on_seat(now, (tier, seat, machine), &others);
            }
        }
        self.returned.retain(|_, at| now.since(*at) < 2 * S);
        self.roster = roster.clone();
    }

    /// A seat is given or retired; `others`: the rest of the machines that its group is drawn from.
    fn on_seat(
        &mut self,
        now: Instant,
        (tier, seat, machine): (Tier, Seat, &Machine),
        others: &[(NodeId, &Machine)],
    ) {
        let stays = |(id, one): &(NodeId, &Machine)| {
            let seat = one.seat(tier).filter(|seat| !seat.is_retired)?;
            (one.service != Service::Leaving).then_some((*id, seat.node))
        };
        let staying: Vec<_> = others.iter().filter_map(stays).collect();
        let is_lost = |id| self.is_away(now, id) || self.returned.contains_key(&id);
        let sound: Vec<_> = staying.iter().filter(|(id, _)| !is_lost(*id)).collect();
        let told = format!("{} among the {tier}s, beside {staying:?}", machine.name);
        if seat.is_retired {
            assert!(!staying.is_empty(), "the last is retired: {told}");
            let id = self.roster.named(&machine.name).unwrap();
            let is_due = machine.service == Service::Leaving || staying.len() >= 3 || is_lost(id);
            return assert!(is_due, "retired without a reason: {told}");
        }
        assert!(!machine.only_works, "{told}");
        assert_eq!(seat.founds, others.iter().all(|(_, one)| one.seat(tier).is_none()), "{told}");
        assert!(sound.len() < 3, "seated before anybody was lost: {told}");
        // One step may apply several entries.
        let was = |id| self.roster.machines.get(id).is_some_and(Machine::is_eligible);
        let eligible = others.iter().filter(|(id, one)| one.is_eligible() || was(id)).count();
        assert!(sound.is_empty() || eligible >= 2, "a second of two machines: {told}");
        assert!(sound.iter().all(|(_, node)| self.voted.contains(node)), "two at a time: {told}");
        self.replaced += usize::from(staying.len() >= 3);
    }

    fn is_away(&self, now: Instant, machine: NodeId) -> bool {
        let is_late = |at: &Instant| now.since(*at) >= REPLACE_AFTER;
        self.wiped.contains(&machine) || self.heard.get(&machine).is_some_and(is_late)
    }
}
