//! All machines, and what is asked about several of them.

use std::ops::{Index, IndexMut};

use hyperscale_core::consensus::Member;
use hyperscale_core::effect::Effect;
use hyperscale_core::ids::{Boot, BootId, Lsn};
use hyperscale_core::input::{FileNews, Input};
use hyperscale_core::invariant::{Inv, Violation};
use hyperscale_core::stat::{Counters, Stat};

use crate::case::Case;
use crate::faults::Class;
use crate::host::{AnyNode, Damage, Disk, Host};
use crate::ids::{HostIx, HostRange};
use crate::network::versions;
use crate::shelves::Shelves;
use crate::streams::Stream;
use crate::true_log::TrueLog;
use crate::truth::Truth;
use crate::world::Stage;

/// The machines of a case.
#[derive(Debug)]
pub struct Hosts {
    all: Vec<Host>,
    /// Their stored files.
    pub shelves: Shelves,
}

impl Hosts {
    /// Every machine, no process started.
    pub fn new(case: &Case) -> Self {
        let all: Vec<Host> = case.layout.hosts().map(|ix| Host::new(case, ix)).collect();
        Self { shelves: Shelves::new(all.len()), all }
    }

    /// One after the other.
    pub fn iter(&self) -> impl Iterator<Item = &Host> {
        self.all.iter()
    }

    /// The machine of a node, if the layout has it.
    pub fn get(&self, ix: HostIx) -> Option<&Host> {
        self.all.get(usize::from(ix))
    }

    /// Who leads a group; of two that both think so the one of the newer term.
    pub fn leader(&self, members: HostRange) -> Option<HostIx> {
        let leads = |host: HostIx| {
            let view = self[host].node()?.group()?;
            view.leads.then_some((view.term, host))
        };
        members.filter_map(leads).max().map(|(_, host)| host)
    }

    /// Where the disk of a member is, and how far it is durable, if it was not replaced.
    pub fn disk_of(&self, member: Member) -> Option<(HostIx, Lsn)> {
        let ix = HostIx::of(member.node);
        let disk = self.get(ix)?.disk();
        (disk.id() == member.disk).then(|| (ix, disk.durable()))
    }

    /// Whether the group of a node, if it has one, can bear the loss of its disk: of the voters
    /// chosen last, a majority keeps its disk, and one has each of its stored files, which a member
    /// that came last may still lack. An operator replaces what is in the group, not what is on its
    /// way in.
    pub fn can_lose(&self, host: HostIx, true_log: &TrueLog) -> bool {
        let Some((voters, members)) = true_log.voters_around(host) else { return true };
        let keeps = |voter: &&Member| {
            let ix = HostIx::of(voter.node);
            ix != host && !self[ix].status().is_gone && self[ix].disk().id() == voter.disk
        };
        let lost = voters.len() - voters.iter().filter(keeps).count();
        let is_in = voters.iter().any(|voter| voter.disk == self[host].disk().id());
        let others = || voters.iter().filter(keeps).map(|voter| HostIx::of(voter.node));
        let has_copies = self.shelves.are_copied(host, others);
        is_in && has_copies && voters.len() == members && lost <= (voters.len() - 1) / 2
    }

    /// Faults stop for everybody; gives those that have to end first.
    pub fn calm_down(&mut self, stage: &mut Stage) -> Vec<HostIx> {
        let upgrades = versions::upgrades(&stage.case);
        let hosts = stage.case.layout.hosts();
        hosts.filter(|host| self[*host].calm_down(stage, upgrades)).collect()
    }

    /// The process of a machine starts.
    ///
    /// # Errors
    /// As [`Host::start`].
    pub fn start(&mut self, stage: &mut Stage, host: HostIx, calm: bool) -> Result<Lsn, Violation> {
        self.shelves.on_started(stage, host);
        self[host].start(stage, calm)
    }

    /// The process of a machine dies; `is_gone`: for good.
    ///
    /// # Errors
    /// As [`Host::crash`].
    pub fn crash(
        &mut self,
        stage: &mut Stage,
        truth: &mut Truth,
        host: HostIx,
        is_gone: bool,
    ) -> Result<(), Violation> {
        if is_gone && stage.case.has(Class::Retune) {
            stage.case.retire(host);
        }
        self.shelves.on_crashed(host, stage.case.layout.is_worker(host));
        self[host].crash(stage, truth, is_gone)
    }

    /// A machine gets another disk.
    ///
    /// # Errors
    /// As [`Host::replace_disk`].
    pub fn replace_disk(&mut self, host: HostIx) -> Result<(), Violation> {
        self.shelves.on_wiped(host);
        self[host].replace_disk()
    }

    /// The disk of a dead process is damaged. Whether an operator has to replace it.
    ///
    /// # Errors
    /// The node would start from it, and as another than it was.
    pub fn damage(&mut self, stage: &mut Stage, host: HostIx) -> Result<bool, Violation> {
        let mut cursor = stage.streams().cursor(Stream::Disk, !stage.now());
        let (disk, damage) = (&mut self[host].disk, Damage::drawn(&mut cursor));
        // What a crash has left of a write is no ground to judge from.
        if disk.is_dirty() {
            return Ok(false);
        }
        stage.note(host, || format!("has a damaged disk: {damage:?}"));
        let boot = Boot { id: BootId::new(1), entropy: 0, disk: disk.id() };
        let folded = |disk: &Disk| {
            let read = disk.read().ok()?;
            Some((
                read.last,
                AnyNode::recover(&stage.case, host, boot, read).map(|node| node.durable_digest()),
            ))
        };
        let before = folded(disk);
        let hits_tail = damage.strike(disk, &mut cursor);
        match folded(disk) {
            None => Ok(true),
            after if after == before && damage != Damage::Swapped => Ok(false),
            _ if hits_tail => Ok(true),
            after => Err(Violation::new(
                Inv::JournalTail,
                format!("{host}, {damage:?}: {before:?} became {after:?}"),
            )),
        }
    }

    /// A disk answers: what a process hears of its stored files, and its engine with it.
    pub fn hear_file(&mut self, stage: &mut Stage, host: HostIx) -> Option<Input> {
        let news = self.shelves.hear(host)?;
        if let FileNews::Stored(file) | FileNews::Archived { file, .. } = news {
            self[host].engine.on_file(stage, file.hash);
        }
        Some(Input::File(news))
    }

    /// What the engine of a worker does. A run is ready once its files are there.
    pub fn obey(&mut self, stage: &mut Stage, truth: &mut Truth, host: HostIx, effect: Effect) {
        let mut lacking = None;
        if let Effect::Start { run, slice, .. } = &effect {
            let files = slice.files().map(|file| file.hash);
            lacking = Some((*run, files.filter(|file| !self.shelves.has(host, *file)).collect()));
        }
        let engine = &mut self[host].engine;
        engine.obey(stage, truth, effect);
        if let Some((run, files)) = lacking {
            engine.hold_back(stage.now(), run, files);
        }
    }

    /// What all nodes counted in all their lives.
    pub fn counted(&self) -> Counters {
        let mut counted = Counters::default();
        for stat in Stat::ALL {
            counted.add(*stat, self.iter().map(|host| host.count(*stat)).sum());
        }
        counted
    }
}

impl Index<HostIx> for Hosts {
    type Output = Host;

    fn index(&self, ix: HostIx) -> &Host {
        &self.all[usize::from(ix)]
    }
}

impl IndexMut<HostIx> for Hosts {
    fn index_mut(&mut self, ix: HostIx) -> &mut Host {
        &mut self.all[usize::from(ix)]
    }
}
