//! Copies of stored files: a job exists only once a majority of gates has the files of its plan.
//!
//! In: submissions, what other gates say they have, the disk's news, this gate's beat. Out: why a
//! submission has to wait, and `Keep` for gates that lack a file. Every gate gets what live jobs
//! need, so that a lost copy is replaced. What others have is only remembered: where that was wrong
//! `Keep` mends it.
//!
//! What stays of an ended job is a file as well, its archive. The gate that made it has the ledger
//! name it, and then every gate gets it: of the newest jobs, as far as half of the room for files
//! goes. It may be lost with that gate's disk before there is a copy.
//!
//! Invariants: files-held. Does not do: moving bytes (`files`).

use std::collections::{BTreeMap, BTreeSet};

use super::ledger::GateLedger;
use super::models::GateCommand;
use crate::api::{Command, Refusal};
use crate::config::GateConfig;
use crate::files::{Event, Files};
use crate::ids::{FileHash, JobId, NodeId};
use crate::input::FileNews;
use crate::invariant::Violation;
use crate::limits::ARCHIVES_MAX;
use crate::machine::{Cx, Events, Wake};
use crate::plan::{Plan, StoredFile};
use crate::replica::Replica;
use crate::stat::Stat;
use crate::wire::FileMessage;

/// The files of this gate, and which others have them.
#[derive(Debug)]
pub(super) struct Copies {
    files: Files,
    /// The other gates.
    pub(super) peers: Vec<NodeId>,
    /// Of files that are here, who else has them.
    holders: BTreeMap<FileHash, BTreeSet<NodeId>>,
    /// Archives that are here, and of which the ledger was not told.
    unnamed: BTreeMap<JobId, StoredFile>,
    /// Bytes that all archives may have.
    archives: u64,
}

impl Copies {
    pub(super) fn new(config: &GateConfig) -> Self {
        Self {
            files: Files::new(config.files),
            peers: config.consensus.peers.clone(),
            holders: BTreeMap::new(),
            unnamed: BTreeMap::new(),
            archives: config.files.bytes_max / 2,
        }
    }

    /// A client asks for something. Why it has to wait, if a file is missing that this takes.
    pub(super) fn on_called(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &Replica<GateLedger>,
        command: &Command,
    ) -> Option<Refusal> {
        let (key, plan) = match command {
            Command::Submit { key, plan } => (key, plan),
            Command::Status(job) | Command::Result(job) | Command::Stats { job, .. } => {
                return self.on_question(cx, replica.ledger(), command, *job);
            }
            Command::List
            | Command::Cancel(_)
            | Command::CancelEverything(_)
            | Command::CancelWorkflow { .. }
            | Command::Scale { .. }
            | Command::Explain(_)
            | Command::Watch { .. }
            | Command::Admin(_)
            | Command::Cluster => return None,
        };
        if plan.files().next().is_none() || replica.ledger().key(key).is_some() {
            return None;
        }
        let missing: BTreeSet<_> = plan.files().filter(|file| !self.files.has(file.hash)).collect();
        if !missing.is_empty() {
            return Some(Refusal::FilesMissing(missing.into_iter().map(|of| of.hash).collect()));
        }
        self.spread(cx, replica, plan).then_some(Refusal::FilesSpreading)
    }

    /// Gets the archive that a question about a job takes, if it is not here. About a job that is
    /// in the ledger only `stats` takes it.
    fn on_question(
        &mut self,
        cx: &mut Cx<'_>,
        ledger: &GateLedger,
        command: &Command,
        id: JobId,
    ) -> Option<Refusal> {
        if ledger.job(id).is_some() && !matches!(command, Command::Stats { .. }) {
            return None;
        }
        let archive = ledger.archive(id).filter(|file| !self.files.has(file.hash))?;
        let is_kept = kept(ledger, self.archives).any(|file| file == archive);
        if !is_kept || self.files.is_nowhere(archive.hash, cx.now()) {
            return Some(ledger.job(id).map_or(Refusal::Forgotten(id), |_| Refusal::StatsLost(id)));
        }
        self.files.on_wanted(cx, archive, &self.peers);
        Some(Refusal::ArchiveComing(id))
    }

    /// Has other gates get the files of a plan. Whether a majority still lacks one.
    fn spread(&mut self, cx: &mut Cx<'_>, replica: &Replica<GateLedger>, plan: &Plan) -> bool {
        let members = replica.group().membership();
        let mut is_lacking = false;
        for file in plan.files() {
            self.files.on_wanted(cx, file, &[]);
            let holders = self.holders.entry(file.hash).or_default();
            let me = replica.group().me().node;
            let has = |voter: NodeId| voter == me || holders.contains(&voter);
            let copies = members.voters.iter().filter(|voter| has(voter.node)).count();
            if copies >= members.quorum() {
                continue;
            }
            is_lacking = true;
            for member in members.members().filter(|member| !has(member.node)) {
                cx.out.send_volatile(member.node, FileMessage::Keep(file));
            }
        }
        is_lacking
    }

    /// Another node says something about files.
    pub(super) fn on_message(&mut self, cx: &mut Cx<'_>, from: NodeId, msg: FileMessage) {
        let is_peer = self.peers.contains(&from);
        match msg {
            FileMessage::Keep(_) | FileMessage::Kept(_) if !is_peer => {
                cx.count(Stat::MessageForeign);
            }
            FileMessage::Keep(file) if self.files.has(file.hash) => {
                self.files.on_wanted(cx, file, &[]);
                cx.out.send_volatile(from, FileMessage::Kept(file.hash));
            }
            FileMessage::Keep(file) => self.files.on_wanted(cx, file, &[from]),
            FileMessage::Kept(file) => {
                if self.files.has(file) {
                    self.holders.entry(file).or_default().insert(from);
                }
            }
            FileMessage::Lack(file) => {
                if let Some(holders) = self.holders.get_mut(&file) {
                    holders.remove(&from);
                }
                self.files.on_message(cx, from, msg);
            }
            FileMessage::Ask { .. } | FileMessage::Piece { .. } | FileMessage::Doubt(_) => {
                self.files.on_message(cx, from, msg);
            }
        }
    }

    /// The disk says what became of a file. Other gates count on what this one has.
    pub(super) fn on_news(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        news: FileNews,
    ) {
        let events = self.files.on_news(cx, news);
        self.tell(cx, events);
        if let FileNews::Archived { job, file } = news {
            self.unnamed.insert(job, file);
            self.name(cx, replica);
        }
    }

    /// Has the ledger name archives.
    fn name(&mut self, cx: &mut Cx<'_>, replica: &mut Replica<GateLedger>) {
        while let Some((job, file)) = self.unnamed.pop_first() {
            if replica.submit(cx, GateCommand::Archive { job, file }).is_none() {
                // There is no room now; the next beat tries again.
                self.unnamed.insert(job, file);
                return;
            }
        }
    }

    fn tell(&mut self, cx: &mut Cx<'_>, events: Events<Event>) {
        for event in events {
            let msg = match event {
                Event::Stored(file) => FileMessage::Kept(file.hash),
                Event::Lost(file) => {
                    self.holders.remove(&file);
                    FileMessage::Lack(file)
                }
            };
            for peer in &self.peers {
                cx.out.send_volatile(*peer, msg.clone());
            }
        }
    }

    /// Live jobs need their files at every gate, and so do ended ones their archives.
    pub(super) fn on_beat(&mut self, cx: &mut Cx<'_>, replica: &mut Replica<GateLedger>) {
        self.name(cx, replica);
        let ledger = replica.ledger();
        for (_, job) in ledger.live() {
            for file in job.plan.iter().flat_map(|plan| plan.files()) {
                self.files.on_wanted(cx, file, &self.peers);
            }
        }
        for archive in kept(ledger, self.archives) {
            self.files.on_wanted(cx, archive, &self.peers);
        }
    }

    /// The ledger names the archive of a job: its gate may be about to die.
    pub(super) fn on_archived(&mut self, cx: &mut Cx<'_>, ledger: &GateLedger, job: JobId) {
        let Some(job) = ledger.job(job) else { return };
        if let Some(archive) = job.archive {
            self.files.on_wanted(cx, archive, &[job.owner.gate]);
            self.files.on_wanted(cx, archive, &self.peers);
        }
    }

    pub(super) fn on_wake(&mut self, cx: &mut Cx<'_>) {
        self.files.on_wake(cx);
    }

    /// The stored files of this gate.
    pub(super) fn held(&self) -> impl Iterator<Item = StoredFile> {
        self.files.held()
    }

    pub(super) fn next_wake(&self) -> Option<Wake> {
        self.files.next_wake()
    }

    pub(super) fn check(&self) -> Result<(), Violation> {
        self.files.check()
    }
}

/// The archives that every gate is to have: the newest, as far as so many bytes go.
fn kept(ledger: &GateLedger, room: u64) -> impl Iterator<Item = StoredFile> {
    ledger.archives().take(ARCHIVES_MAX).scan(room, |room, (_, file)| {
        *room = room.checked_sub(file.bytes)?;
        Some(file)
    })
}
