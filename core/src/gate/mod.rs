//! A gate: takes jobs from clients and has datacenters run them.
//!
//! A router, which decides nothing:
//!
//! | module | decides |
//! |---|---|
//! | `clients` | which calls are taken, and what each is answered |
//! | `copies` | whether enough gates have the files of a plan |
//! | `peers`, `sessions` | which gates live, and under which sessions they own jobs |
//! | `jobs` | which jobs this gate acts for |
//! | `dispatch`, `routing` | what those need next, and where their parts go |
//! | `queue`, `health` | whose turn it is, and how every datacenter stands |
//! | `reports`, `merge`, `stats` | what managers' reports mean, and what is shown of jobs |
//! | `backpressure` | whether managers are to report less often |
//! | `autopilot` | which machines carry the groups |
//! | `backup`, `story` | how another cluster goes on from this one; what is logged |
//! | `ledger`, `models`, `state` | what an entry changes |
//! | `handlers` | whom a message concerns, and what names in calls stand for |
//!
//! Clients hear committed facts only: job-once, job-durable, job-terminal and cancel-beats hold
//! because each is decided by the order of the log. Managers hear what is committed: an `Offer`,
//! `Begin` or `CancelPart` names its entry as fence. The gate that owns a job decides about it,
//! while its session lasts, under the fence that gave it the job (owner-single). Sessions, owners,
//! turns and the age of keys are the leader's: it proposes them.

mod autopilot;
mod backpressure;
mod backup;
mod clients;
mod copies;
mod dispatch;
mod handlers;
mod health;
mod jobs;
mod ledger;
mod log;
mod merge;
pub mod models;
mod peers;
mod queue;
mod reports;
mod routing;
mod sessions;
mod state;
mod stats;
mod story;
mod verdict;

use crate::api::{Refusal, Reply};
use crate::config::{GateConfig, Topology};
use crate::consensus::{Group, Input as GroupInput};
use crate::flow::Level;
use crate::format::Format;
use crate::ids::{Boot, JobId, LogIndex, NodeId, WorkflowIx};
use crate::input::Input;
use crate::invariant::Violation;
use crate::journal::{RecoverError, Recovered};
use crate::machine::{Cx, Events, Machine, Role, Wake};
use crate::membership::{self, Membership};
use crate::plan::StoredFile;
use crate::replica::{Event, Replica};
use crate::stat::Stat;
use crate::time::Instant;
use crate::vitals::{Trouble, Vitals};
use crate::wire::{Message, ToGate};
pub use backup::Backup;
use clients::{Call, Clients};
use copies::Copies;
use jobs::Jobs;
pub use ledger::{Applied, GateLedger, Key};
pub use models::GateCommand;
use peers::Peers;
pub use reports::{Archive, Timeline};
pub use routing::Routed;
use state::Entry;
pub use verdict::verdict;

/// A gate.
#[derive(Debug)]
pub struct Gate {
    replica: Replica<GateLedger>,
    peers: Peers,
    clients: Clients,
    copies: Copies,
    jobs: Jobs,
}

impl Gate {
    /// The committed state.
    pub fn ledger(&self) -> &GateLedger {
        self.replica.ledger()
    }

    /// The committed jobs, oldest first.
    pub fn jobs(&self) -> impl DoubleEndedIterator<Item = (JobId, &models::Job)> {
        self.ledger().jobs()
    }

    /// Whether this gate leads the group.
    pub fn leads(&self) -> bool {
        self.replica.leads()
    }

    /// The group, read-only.
    pub fn group(&self) -> &Group<GateCommand> {
        self.replica.group()
    }

    /// The format on which the gates have agreed.
    pub fn format(&self) -> Format {
        self.replica.formats().agreed
    }

    /// The session under which this gate acts for its jobs; `None` while it acts for none.
    pub fn session(&self) -> Option<LogIndex> {
        self.jobs.session()
    }

    /// Whether this gate has a session, no job lives, and nothing but history is kept of any.
    pub fn is_idle(&self) -> bool {
        let has_jobs = self.session().is_none() || self.ledger().live_count() > 0;
        !has_jobs && self.clients.is_idle() && self.jobs.is_idle()
    }

    /// How overloaded this gate is at an instant of its clock.
    pub fn level(&self, now: Instant) -> Level {
        self.clients.level(now)
    }

    /// The gates as members, read-only.
    pub fn membership(&self) -> &Membership {
        self.peers.membership()
    }

    /// The choices of datacenters that were made in the last step.
    pub fn routed(&self) -> &[Routed] {
        self.jobs.dispatch.fulfilment.routed()
    }

    /// How every datacenter stands with this gate.
    pub fn standings(&self, now: Instant) -> Vec<models::Standing> {
        self.jobs.health.standings(now)
    }

    /// The stored files that this gate has.
    pub fn files(&self) -> impl Iterator<Item = StoredFile> {
        self.copies.held()
    }

    /// The windows of a workflow of a job that this gate acts for, or acted for to its end.
    pub fn windows(&self, job: JobId, workflow: WorkflowIx) -> Option<&Timeline> {
        self.jobs.reports.line(job, workflow)
    }

    fn on_message(&mut self, cx: &mut Cx<'_>, from: NodeId, msg: Message) {
        let Self { replica, peers, clients, copies, jobs } = self;
        peers.on_heard(cx, from);
        match ToGate::of(msg) {
            Some(ToGate::Swim(msg)) => {
                peers.on_members(cx, membership::Input::Received { from, msg });
            }
            Some(ToGate::Gates(msg)) => {
                replica.tell(cx, GroupInput::Received { from, msg: Box::new(msg) });
            }
            Some(ToGate::SessionBeat(beat)) => peers.on_beat(cx, replica, from, &beat),
            Some(ToGate::SessionAck(ack)) => peers.on_ack(cx, replica, from, &ack),
            Some(ToGate::Capacity(capacity)) => jobs.on_capacity(cx, replica, from, capacity),
            Some(ToGate::NotLeader(said)) => jobs.health.on_not_leader(cx, from, said),
            Some(ToGate::PartReport(report)) => {
                let level = clients.level(cx.now());
                if let Some(defer) = jobs.backpressure.answer(level, replica.ledger(), &report) {
                    cx.out.send_volatile(from, defer);
                }
                if let Some(breach) = jobs.on_report(cx, replica, from, report) {
                    clients.cancellation.on_breach(cx, replica, breach);
                }
            }
            Some(ToGate::Files(msg)) => copies.on_message(cx, from, msg),
            Some(ToGate::Formats(msg)) => clients.on_formats(cx, replica, from, msg),
            None => cx.count(Stat::MessageForeign),
        }
    }

    fn on_wake(&mut self, cx: &mut Cx<'_>) {
        let Self { replica, peers, clients, copies, jobs } = self;
        replica.tell(cx, GroupInput::Wake);
        jobs.health.on_wake(cx);
        copies.on_wake(cx);
        let is_beat = peers.on_wake(cx, replica);
        if is_beat {
            jobs.on_beat(cx, replica);
            copies.on_beat(cx, replica);
        }
        clients.on_wake(cx);
        if is_beat {
            clients.on_beat(cx, replica);
        }
        jobs.on_wake(cx, replica);
        peers.expire(cx, replica);
        clients.ageing.on_wake(cx, replica);
    }

    fn on_configured(&mut self, cx: &mut Cx<'_>, topology: Topology) {
        let Topology { peers, retired, datacenters } = topology;
        self.jobs.health.on_configured(&datacenters);
        self.clients.upgrade.on_configured(&peers, &datacenters);
        self.copies.peers.clone_from(&peers);
        self.peers.on_members(cx, membership::Input::Seeds(peers.clone()));
        self.replica.tell(cx, GroupInput::Configured { peers, retired });
    }

    /// This gate acts under the session that lasts at this instant.
    fn judge_session(&mut self, cx: &mut Cx<'_>) {
        let session = self.peers.session(cx.now(), &self.replica);
        self.jobs.act_under(cx, &mut self.replica, session);
    }

    fn settle(&mut self, cx: &mut Cx<'_>) {
        for _ in 0..self.replica.events_max() {
            if let Some(event) = self.replica.next(cx) {
                self.on_event(cx, event);
                continue;
            }
            self.replica.on_settled(cx);
            self.judge_session(cx);
            self.jobs.on_settled(cx, &mut self.replica);
            if self.replica.is_settled() {
                break;
            }
        }
        self.replica.check_settled(cx);
    }

    fn on_event(&mut self, cx: &mut Cx<'_>, event: Event<GateLedger>) {
        let Self { replica, peers, clients, copies, jobs } = self;
        match event {
            Event::Led => {
                jobs.queue.on_leader_changed();
                clients.on_led(cx, replica);
                peers.on_led(cx, replica);
            }
            Event::StoodDown => {
                jobs.queue.on_leader_changed();
                clients.ageing.on_stood_down();
                peers.on_stood_down();
            }
            Event::Followed { leader: Some(_) } => {
                clients.read_again(cx, replica);
                peers.beat(cx, replica);
            }
            Event::Followed { leader: None } => {}
            Event::Readable { ticket } => clients.on_readable(cx, replica, peers, jobs, ticket),
            Event::Agreed => clients.on_agreed(cx, replica),
            Event::Installed { before } => {
                jobs.on_installed(cx, &before, replica.ledger());
                clients.on_installed(cx);
            }
            Event::Applied { index, command, outcome, seq } => {
                let entry = Entry { index, command: &command, outcome, seq };
                story::tell(replica, entry);
                if let Applied::Archived(job) = outcome {
                    copies.on_archived(cx, replica.ledger(), job);
                }
                if let Some(datacenter) = entry.dissolved(replica.ledger()) {
                    jobs.dispatch.on_dissolved(cx, replica, &mut jobs.health, &datacenter);
                }
                clients.on_applied(cx, replica, entry);
                peers.on_applied(cx, replica, entry);
                match entry.job() {
                    Some(job) => jobs.on_applied(cx, replica, job, entry),
                    // Entries that follow in this step find the session as it is by this one.
                    None => self.judge_session(cx),
                }
            }
        }
    }
}

impl Machine for Gate {
    type Input = Input;
    type Event = std::convert::Infallible;

    fn handle(&mut self, cx: &mut Cx<'_>, input: Input) -> Events<Self::Event> {
        self.jobs.begin_step();
        if self.replica.start(cx) {
            self.peers.on_started(cx.out.appended());
        }
        self.judge_session(cx);
        self.peers.on_members(cx, membership::Input::Wake);
        match input {
            Input::Wake => self.on_wake(cx),
            Input::Durable(lsn) => self.replica.tell(cx, GroupInput::Durable(lsn)),
            Input::Received { from, msg } => self.on_message(cx, from, *msg),
            Input::Called { call, .. } if self.group().is_stalled() => {
                cx.out.refuse(call, Refusal::DiskStalled);
            }
            Input::Called { call: id, client, command } => {
                let Self { replica, peers, clients, copies, jobs } = self;
                match copies.on_called(cx, replica, &command) {
                    Some(refusal) => cx.out.reply(id, Reply::Refused(refusal)),
                    None => {
                        let call = Call { id, client, command: *command };
                        clients.on_called(cx, replica, peers, jobs, call);
                    }
                }
            }
            Input::Sampled(sample) => {
                self.jobs.dispatch.fulfilment.on_sampled(cx.now(), sample.wall);
                self.clients.on_sampled(cx, sample);
            }
            Input::Engine(_) => cx.count(Stat::InputForeign),
            Input::Unknown { .. } => cx.count(Stat::MessageUnknown),
            Input::File(news) => self.copies.on_news(cx, &mut self.replica, news),
            Input::Drain | Input::Quit => self.peers.drain(),
            Input::Configured(topology) => self.on_configured(cx, *topology),
        }
        self.settle(cx);
        if self.is_drained() {
            self.peers.on_members(cx, membership::Input::Leave);
        }
        Events::none()
    }

    fn next_wake(&self) -> Option<Wake> {
        let peers = self.peers.next_wake(self.session().is_some());
        let copies = self.copies.next_wake();
        let others = [peers, self.clients.next_wake(), copies, self.jobs.next_wake()];
        others.into_iter().fold(self.replica.next_wake(), Wake::earliest)
    }

    fn check(&self) -> Result<(), Violation> {
        self.replica.check()?;
        self.membership().check()?;
        self.clients.check()?;
        self.copies.check()?;
        self.jobs.check(self.ledger())
    }
}

impl Role for Gate {
    type Config = GateConfig;

    fn recover(config: GateConfig, boot: Boot, disk: Recovered) -> Result<Self, RecoverError> {
        let (consensus, every) = (config.consensus.clone(), config.checkpoint_entries);
        Ok(Self {
            replica: Replica::recover(config.node, consensus, every, boot, disk)?,
            peers: Peers::new(&config, boot.id),
            clients: Clients::new(&config),
            copies: Copies::new(&config),
            jobs: Jobs::new(&config, boot.id),
        })
    }

    fn check_all(&self) -> Result<(), Violation> {
        self.replica.check()?;
        self.ledger().check_all()?;
        self.jobs.check_all(self.ledger())
    }

    fn durable_digest(&self) -> u64 {
        self.replica.group().durable_digest()
    }

    fn ledger_digest(&self) -> (LogIndex, u64) {
        self.replica.digest()
    }

    fn is_drained(&self) -> bool {
        let is_over = self.peers.has_handed_over(&self.replica) && self.clients.is_answered();
        is_over || (self.peers.leaves_nobody(&self.replica) && self.leads() && self.is_idle())
    }

    fn vitals(&self, now: Instant) -> Vitals {
        let vitals = self.group().vitals(now, self.format());
        let trouble = self.peers.is_draining().then_some(Trouble::Draining).or(vitals.trouble);
        Vitals { trouble, work: self.ledger().live_count(), files: self.files().count(), ..vitals }
    }

    fn log_ends(&self) -> (LogIndex, LogIndex) {
        (self.group().last(), self.group().committed())
    }
}
