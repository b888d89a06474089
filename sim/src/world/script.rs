//! The fault script: what goes wrong and when, as it was drawn, and what follows from it, until
//! faults stop. Does not do: the faults (`World` routes them to whom they strike).

use crate::case::Case;
use crate::faults::Fault;
use crate::hosts::Hosts;
use crate::ids::Place;
use crate::network::{Network, Spell};
use crate::world::queue::{Event, Queue};

use super::Stage;

/// How far a case is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    /// Faults strike.
    Faulty,
    /// Nothing fails any more.
    Calm,
    /// Everything has come to its end.
    Over,
}

/// Every fault of a case, with its true time.
#[derive(Debug)]
pub struct Script {
    faults: Vec<(u64, Fault)>,
    calm_from: u64,
    phase: Phase,
}

impl Script {
    /// The faults that were drawn.
    pub fn new(case: &Case) -> Self {
        Self { faults: case.faults.clone(), calm_from: case.calm_from, phase: Phase::Faulty }
    }

    /// What strikes, since the time of a fault has come and faults go on. One that follows whoever
    /// leads is aimed now.
    pub fn due(&mut self, stage: &mut Stage, hosts: &Hosts, index: u32) -> Vec<Fault> {
        let fault = self.faults.get(index as usize).filter(|_| !self.is_calm());
        let Some((_, fault)) = fault.cloned() else { return Vec::new() };
        let (Fault::CrashLeader { group, .. }
        | Fault::Depose { group, .. }
        | Fault::Forget { group, .. }) = fault
        else {
            return vec![fault];
        };
        let members = stage.case.layout.members(group);
        let Some(leader) = hosts.leader(members.clone()) else { return Vec::new() };
        let (now, later): (Vec<_>, Vec<_>) =
            fault.aimed(leader, members).into_iter().partition(|(after, _)| *after == 0);
        later.into_iter().for_each(|(after, fault)| self.later(&mut stage.queue, after, fault));
        now.into_iter().map(|(_, fault)| fault).collect()
    }

    /// Links are cut, or healed; what is cut heals later.
    pub fn on_links(&mut self, stage: &mut Stage, network: &mut Network, fault: Fault) {
        if let Fault::Cut { links, span, class } = fault {
            stage.tally.cuts.push(class);
            let what = || format!("{} for {} ms: {links:?}", class.id(), span / 1_000_000);
            stage.note(Place::NETWORK, what);
            if let Some(spell) = Spell::of(stage, class, &links, span) {
                return network.delay(spell);
            }
            network.cut(stage.now(), &links);
            self.later(&mut stage.queue, span, Fault::Heal { links });
        } else if let Fault::Heal { links } = fault {
            stage.note(Place::NETWORK, || format!("healed {links:?}"));
            network.heal(stage.now(), &links);
        }
    }

    /// A fault that follows from another, after so long.
    pub fn later(&mut self, queue: &mut Queue, span: u64, fault: Fault) {
        let (at, index) = (queue.now() + span, self.faults.len() as u32);
        self.faults.push((at, fault));
        queue.push(at, Event::Fault { index });
    }

    /// Whether the faults end now: their time is over, or nobody waits for anything any more.
    pub fn calms(&mut self, now: u64, is_done: bool) -> bool {
        let calms = !self.is_calm() && (is_done || now >= self.calm_from);
        if calms {
            (self.phase, self.calm_from) = (Phase::Calm, now);
        }
        calms
    }

    /// The case has come to its end.
    pub fn end(&mut self) {
        self.phase = Phase::Over;
    }

    /// Every fault so far, and those to come.
    pub fn faults(&self) -> &[(u64, Fault)] {
        &self.faults
    }

    /// When faults stopped, or will at the latest.
    pub fn calm_from(&self) -> u64 {
        self.calm_from
    }

    /// Whether faults have stopped.
    pub fn is_calm(&self) -> bool {
        self.phase != Phase::Faulty
    }

    /// Whether the case has come to its end.
    pub fn is_over(&self) -> bool {
        self.phase == Phase::Over
    }
}
