//! The manager: runs the parts of its datacenter on its workers, as one of 1, 3 or 5 replicas.
//!
//! One replica leads; the others apply what is committed and keep what workers say. Everything but
//! the log is the leader's, built anew by each, and goes when it stands down.
//!
//! This file wires. Messages go through `handlers` to `leader`, whose machines propose commands;
//! what is promised outward is said when they are committed.
//!
//! | module | decides |
//! |---|---|
//! | `ledger`, `models` | what is committed; refuses what would break a promise |
//! | `leader` | nothing: who of these hears what |
//! | `workflow_lifecycle`, `progress` | what a part needs next |
//! | `scheduling`, `dispatch` | what waits and gets room, and getting a shard to run there |
//! | `placement`, `capacity` | which workers can run what; whether a part finds room |
//! | `runs`, `leases` | which run may issue, until when, and how runs end |
//! | `ceilings`, `reservations` | how far a run may go, and how far ahead that is committed |
//! | `registry`, `members`, `health` | who lives, whose runs get on |
//! | `handover` | what a worker that leaves gives to which peer |
//! | `departure` | when this node may leave |
//! | `saving` | when what open runs have measured is committed |
//! | `endings`, `stats` | what a run and a workflow contributed, and what is declared missing |
//! | `credence`, `plan_clock` | what is believed of a worker |
//! | `sync`, `windows`, `verdicts`, `pressure` | what gates and workers are told, and how often |
//! | `deadlines`, `timeouts` | job time and what it ends |
//! | `story` | what is logged |
//! | `schedule` | when workflows start that wait for others elsewhere, if no gate says so |
//!
//! Does not do: elections and replication (`consensus`), snapshots (`replica`), discovery.

mod accepting;
mod capacity;
mod ceilings;
mod credence;
mod deadlines;
mod departure;
mod dispatch;
mod early;
mod endings;
mod handlers;
mod handover;
mod health;
mod leader;
mod leases;
mod ledger;
mod log;
mod members;
pub mod models;
mod placement;
mod plan_clock;
mod pressure;
mod progress;
mod registry;
mod reservations;
mod runs;
mod saving;
mod schedule;
mod scheduling;
mod stats;
mod story;
mod sync;
mod timeouts;
mod uplink;
mod verdicts;
mod windows;
mod workflow_lifecycle;

use std::convert::Infallible;

pub use deadlines::TIMED_OUT;
pub use ledger::{Applied, ManagerLedger};
pub use models::{ManagerCommand, RunOutcome};

pub use workflow_lifecycle::may_move;

use crate::config::{ManagerConfig, Topology};
use crate::consensus::{Group, Input as GroupInput};
use crate::files::Files;
use crate::format::Format;
use crate::ids::{Boot, LogIndex, NodeId, PartId, RunId, WorkflowIx};
use crate::input::Input;
use crate::invariant::Violation;
use crate::journal::{RecoverError, Recovered};
use crate::machine::{Cx, Events, Machine, Role, Wake};
use crate::membership::{self, Membership};
use crate::plan::PlanTime;
use crate::replica::Event;
use crate::stat::Stat;
use crate::time::Instant;
use crate::vitals::{Trouble, Vitals};
use crate::wire::{Message, ToManager};

use departure::Departure;
use early::Early;
use handlers::worker::Beat;
use leader::{Leader, Seat};
use log::Log;
use members::Members;
use models::{Run, WorkflowKey};

/// The manager of a datacenter.
#[derive(Debug)]
pub struct Manager {
    config: ManagerConfig,
    log: Log,
    leader: Leader,
    early: Early,
    members: Members,
    files: Files,
    departure: Departure,
}

impl Manager {
    /// The ledger.
    pub fn ledger(&self) -> &ManagerLedger {
        self.log.ledger()
    }

    /// The group, read-only.
    pub fn group(&self) -> &Group<ManagerCommand> {
        self.log.group()
    }

    /// Whether this node leads, and an entry of its term is committed and applied.
    pub fn leads(&self) -> bool {
        self.log.leads()
    }

    /// The format on which the managers have agreed.
    pub fn format(&self) -> Format {
        self.log.formats().agreed
    }

    /// The datacenter's managers and workers as members, read-only.
    pub fn membership(&self) -> &Membership {
        &self.members.all
    }

    /// The latest run of every shard, with what the ledger says of it.
    pub fn runs(&self) -> impl Iterator<Item = (RunId, &Run)> {
        let fence = |run: &Run| self.group().fence(run.index);
        self.ledger().runs().map(move |(shard, run)| (RunId { shard, fence: fence(run) }, run))
    }

    /// Plan time of a running workflow.
    pub fn plan_time(&self, part: PartId, workflow: WorkflowIx, now: Instant) -> Option<PlanTime> {
        self.leader.runs.leases.plan_time(WorkflowKey { job: part.job, workflow }, now)
    }

    /// Every open run that this life may have confirmed, or takes to be: with the highest ceiling
    /// it was given.
    pub fn ceilings(&self) -> impl Iterator<Item = (RunId, u64)> {
        let confirmed = self.leader.runs.leases.iter().filter(|lease| lease.was_confirmed());
        confirmed.map(|lease| (lease.run, lease.ceiling))
    }

    /// Whether nothing of any job is held but tombstones.
    pub fn is_idle(&self) -> bool {
        self.ledger().parts().next().is_none() && self.leader.is_empty(&self.log)
    }

    fn on_wake(&mut self, cx: &mut Cx<'_>) {
        self.files.on_wake(cx);
        self.members.on_wake(cx.now());
        self.log.tell(cx, GroupInput::Wake);
        // Whether this node leads still is known once the group's events are routed.
        self.settle(cx);
        if !self.leads() {
            return;
        }
        self.leader.on_wake(cx, &mut self.log);
    }

    fn on_received(&mut self, cx: &mut Cx<'_>, from: NodeId, msg: Message) {
        self.members.on_heard(cx, from, &msg);
        if let Message::Probe(_) = msg {
            self.want_files(cx, from);
        } else if let Message::Heartbeat(beat) = &msg {
            self.departure.on_heartbeat(cx.now(), &self.config, beat);
        }
        if let Message::Swim(msg) = msg {
            self.members.handle(cx, membership::Input::Received { from, msg });
        } else if let Message::Files(msg) = msg {
            self.files.on_message(cx, from, msg);
        } else if let Message::Formats(msg) = msg {
            self.log.on_formats(cx, from, msg);
        } else if let Message::Managers(msg) = msg {
            self.log.tell(cx, GroupInput::Received { from, msg: Box::new(msg) });
        } else {
            let is_led = self.leads();
            match ToManager::of(msg) {
                None => cx.count(Stat::MessageForeign),
                Some(msg) if is_led => {
                    let seat =
                        Seat { members: &self.members.all, is_draining: self.departure.is_asked() };
                    self.leader.on_message(cx, &mut self.log, seat, from, msg);
                }
                Some(ToManager::Heartbeat(beat)) => self.early.keep(cx, from, beat),
                Some(msg) => handlers::redirect(cx, &self.log, from, &msg),
            }
        }
    }

    /// The parts that are here need their files, which a gate has.
    fn want_files(&mut self, cx: &mut Cx<'_>, gate: NodeId) {
        for part in self.log.ledger().parts().filter(|part| !part.is_ended()) {
            for file in part.plan.files() {
                self.files.on_wanted(cx, file, &[gate]);
            }
        }
    }

    /// Routes what the log tells until it has nothing more to tell.
    fn settle(&mut self, cx: &mut Cx<'_>) {
        for _ in 0..self.log.events_max() {
            match self.log.next(cx) {
                None => return,
                Some(Event::Led) => self.on_led(cx),
                Some(Event::StoodDown) => {
                    self.members.on_leader_changed(cx, false);
                    self.leader = Leader::new(&self.config);
                }
                Some(Event::Applied { index, command, outcome, .. }) if self.leads() => {
                    if outcome == Applied::Changed {
                        story::tell(index, &command);
                    }
                    self.leader.on_applied(cx, &mut self.log, index, &command, outcome);
                }
                Some(
                    Event::Applied { .. }
                    | Event::Agreed
                    | Event::Followed { .. }
                    | Event::Installed { .. }
                    | Event::Readable { .. },
                ) => {}
            }
        }
        self.log.check_settled(cx);
    }

    /// This node leads. Workers that were heard lately are answered.
    fn on_led(&mut self, cx: &mut Cx<'_>) {
        self.members.on_leader_changed(cx, true);
        self.leader.on_led(cx, &mut self.log);
        for (from, at, beat) in self.early.take(cx.now()) {
            let beat = Beat { from, at, beat: &beat };
            self.leader.on_heartbeat(cx, &mut self.log, &self.members.all, beat);
        }
    }
}

impl Machine for Manager {
    type Input = Input;
    type Event = Infallible;

    fn handle(&mut self, cx: &mut Cx<'_>, input: Input) -> Events<Infallible> {
        self.log.start(cx);
        self.members.handle(cx, membership::Input::Wake);
        match input {
            Input::Wake => self.on_wake(cx),
            Input::Durable(lsn) => self.log.tell(cx, GroupInput::Durable(lsn)),
            Input::Received { from, msg } => self.on_received(cx, from, *msg),
            Input::Drain | Input::Quit => self.departure.on_drain(cx.now(), &self.log),
            Input::Configured(topology) => {
                let Topology { peers, retired, .. } = *topology;
                self.members.handle(cx, membership::Input::Seeds(peers.clone()));
                self.log.tell(cx, GroupInput::Configured { peers, retired });
            }
            Input::File(news) => {
                // Nobody counts on what a manager has: who asks hears that it lacks it.
                let _ = self.files.on_news(cx, news);
            }
            Input::Unknown { .. } => cx.count(Stat::MessageUnknown),
            Input::Called { .. } | Input::Engine(_) | Input::Sampled(_) => {
                cx.count(Stat::InputForeign);
            }
        }
        self.settle(cx);
        if self.leads() {
            self.leader.runs.place(cx, &mut self.log, &self.members.all);
            self.settle(cx);
        }
        self.log.on_settled(cx);
        self.departure.advance(cx, &self.config, &mut self.log, self.members.is_unlisted());
        self.settle(cx);
        if self.is_drained() {
            self.members.handle(cx, membership::Input::Leave);
        }
        Events::none()
    }

    fn next_wake(&self) -> Option<Wake> {
        let group = Wake::earliest(self.log.next_wake(), self.members.all.next_wake());
        let group = Wake::earliest(group, self.files.next_wake());
        let group = Wake::earliest(group, self.departure.next_wake());
        if !self.leads() {
            return group;
        }
        Wake::earliest(group, self.leader.next_wake())
    }

    fn check(&self) -> Result<(), Violation> {
        self.log.check()?;
        self.members.all.check()?;
        self.files.check()?;
        self.leader.runs.check_bounds(&self.log)?;
        self.early.check()
    }
}

impl Role for Manager {
    type Config = ManagerConfig;

    fn recover(config: ManagerConfig, boot: Boot, disk: Recovered) -> Result<Self, RecoverError> {
        let (every, group) = (config.checkpoint_entries, config.consensus.clone());
        Ok(Self {
            members: Members::new(&config, boot.id),
            log: Log::recover(config.node, group, every, boot, disk)?,
            leader: Leader::new(&config),
            early: Early::new(config.lease.ttl),
            files: Files::new(config.files),
            departure: Departure::default(),
            config,
        })
    }

    fn check_all(&self) -> Result<(), Violation> {
        self.check()?;
        self.ledger().check_all()?;
        self.leader.check_all(&self.log, &self.members.all)
    }

    fn durable_digest(&self) -> u64 {
        self.group().durable_digest()
    }

    fn ledger_digest(&self) -> (LogIndex, u64) {
        self.log.digest()
    }

    fn is_drained(&self) -> bool {
        let leads = self.group().leader() == Some(self.config.node);
        match self.log.has_peers() {
            // A leader whose peers have all gone stands down by itself.
            true => self.departure.is_free() && !leads,
            false => self.departure.is_asked() && self.is_idle(),
        }
    }

    fn vitals(&self, now: Instant) -> Vitals {
        let vitals = self.group().vitals(now, self.format());
        let trouble = self.departure.is_asked().then_some(Trouble::Draining).or(vitals.trouble);
        Vitals { trouble, work: self.ledger().parts().count(), ..vitals }
    }

    fn log_ends(&self) -> (LogIndex, LogIndex) {
        (self.group().last(), self.group().committed())
    }
}
