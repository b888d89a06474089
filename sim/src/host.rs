//! A machine: its clock, its disk, the process that runs on it and, on a worker, the engine beside
//! the process.
//!
//! It keeps the driver contract of the runtime: the clock is read when an input is taken, what
//! rests on a record leaves only when that record is durable, and a dead process loses everything
//! that was not written. Faults that wait for their moment wait here. Does not do: decide where
//! effects go (`World`).

mod clock;
mod disk;

mod node;
mod troubles;
mod view;

use std::collections::VecDeque;

use hyperscale_core::effect::Effect;
use hyperscale_core::hold::Hold;
use hyperscale_core::ids::{Boot, BootId, LogIndex, Lsn};
use hyperscale_core::input::Input;
use hyperscale_core::invariant::{Inv, Violation};
use hyperscale_core::journal::Record;
use hyperscale_core::journal::segment::Identity;
use hyperscale_core::stat::{Counters, Stat};
use hyperscale_core::time::Instant;
use hyperscale_core::wire::version::VERSION;

use crate::case::Case;
use crate::engine::Engine;
use crate::ids::HostIx;
use crate::network::versions;
use crate::streams::Stream;
use crate::true_log::installs;
use crate::truth::Truth;
use crate::world::queue::Event;
use crate::world::{Stage, Timer};

use disk::Fate;

use troubles::{Death, Troubles};

pub use clock::Clock;
pub use disk::{Damage, Disk};
pub use node::AnyNode;
pub use view::GroupView;

/// Inputs that wait for a paused process; what comes beyond is lost, as in the runtime's bounded
/// queue.
const INBOX_MAX: usize = hyperscale_core::limits::INBOX_MAX;
/// Wakes of one node at one instant; a node that needs more spins.
const WAKES_MAX: u32 = 1_000;

/// One machine.
#[derive(Debug)]
pub struct Host {
    ix: HostIx,
    clock: Clock,
    /// Workers write nothing to it.
    pub(crate) disk: Disk,
    /// The engine, on a worker.
    pub engine: Engine,
    /// The process, while it lives.
    node: Option<AnyNode>,
    has_journal: bool,
    status: Status,
    held: Hold,
    /// Inputs that came while the process stood still.
    inbox: VecDeque<(Input, u64)>,
    /// The pause under way.
    pause: Option<u32>,
    /// Faults that wait for their moment.
    pub troubles: Troubles,
    /// The newest durable record that the process has heard of.
    heard: Lsn,
    syncs: u64,
    /// Over all lives.
    steps: u64,
    timer: Timer,
    /// Wakes taken at the newest instant that had one: the instant and how many.
    woken: (u64, u32),
    /// Counters of earlier lives.
    past: Counters,
}

/// What a machine has been through.
#[derive(Clone, Copy, Debug, Default)]
pub struct Status {
    /// Counts the lives of the process.
    pub life: u32,
    /// The minor that this life runs as.
    pub minor: u16,
    /// Counts pauses.
    pub pauses: u32,
    /// Counts the disks it has had.
    pub disks: u64,
    /// It was asked to leave.
    pub is_leaving: bool,
    /// Its process died for good.
    pub is_gone: bool,
}

/// What came of an input.
#[derive(Debug)]
pub struct Step {
    /// In the order of the code.
    pub effects: Vec<Effect>,
    /// The newest append before.
    pub before: Lsn,
    /// The last entry of its group's log that it acts on.
    pub acts_on: LogIndex,
    /// Nothing was due and the input said nothing: there may be no effect.
    pub is_idle: bool,
}

impl Host {
    /// A machine whose process has not started.
    pub fn new(case: &Case, ix: HostIx) -> Self {
        let clock = case.clocks[usize::from(ix)];
        Self {
            ix,
            clock,
            disk: Disk::new(identity(ix, 1)),
            engine: Engine::new(ix, case.layout.datacenter_of(ix).unwrap_or_default(), clock),
            node: None,
            has_journal: case.layout.voters().contains(&ix),
            status: Status { minor: VERSION.minor, disks: 1, ..Status::default() },
            held: Hold::default(),
            inbox: VecDeque::new(),
            pause: None,
            troubles: Troubles::default(),
            heard: Lsn::new(0),
            syncs: 0,
            steps: 0,
            timer: Timer::default(),
            woken: (0, 0),
            past: Counters::default(),
        }
    }

    /// An operator writes the first record of its empty disk.
    ///
    /// # Errors
    /// The disk cannot be written.
    pub fn form(&mut self, first: &Record) -> Result<(), Violation> {
        self.disk.format(first).map_err(unusable)
    }

    /// Another disk is put in, which wants the place of the old one.
    ///
    /// # Errors
    /// The disk cannot be written.
    pub fn replace_disk(&mut self) -> Result<(), Violation> {
        let replaces = Some(self.disk.id());
        self.status.disks += 1;
        self.disk = Disk::new(identity(self.ix, self.status.disks));
        self.form(&Record::Joining { replaces })
    }

    /// The process starts, from durable bytes only; gives its newest record.
    ///
    /// # Errors
    /// The disk cannot be read, or its records do not fold.
    pub fn start(&mut self, stage: &mut Stage, is_calm: bool) -> Result<Lsn, Violation> {
        self.status.life += 1;
        let life = self.status.life;
        let minor = versions::minor_of_life(&stage.case, (self.ix, life), is_calm);
        let is_pinned = stage.is_finalizing && self.has_journal;
        let minor = if is_pinned { minor.max(VERSION.minor) } else { minor };
        stage.tally.minors += u64::from(life > 1 && minor != self.status.minor);
        self.status.minor = minor;
        self.engine.begin_life(life);
        let recovered = self.disk.open().map_err(unusable)?;
        let last = recovered.last;
        (self.heard, self.held) = (last, Hold::new(last));
        let boot = self.boot(stage);
        let node = AnyNode::recover(&stage.case, self.ix, boot, recovered);
        self.node = Some(node.map_err(|error| Violation::new(Inv::RecoverEqual, error))?);
        stage.note(self.ix, || format!("boots, journal up to {last:?}"));
        Ok(last)
    }

    /// The identity of this life.
    fn boot(&self, stage: &Stage) -> Boot {
        let (streams, life) = (stage.streams(), u64::from(self.status.life));
        let draw = |n| streams.bits(Stream::Boot, self.ix.into(), life * 2 + n);
        Boot { id: BootId::new(draw(0)), entropy: draw(1), disk: self.disk.id() }
    }

    /// The process dies, with its engine: everything volatile goes. What was durable before must
    /// fold to what lived.
    ///
    /// # Errors
    /// It does not.
    pub fn crash(
        &mut self,
        stage: &mut Stage,
        truth: &mut Truth,
        is_gone: bool,
    ) -> Result<(), Violation> {
        let recovered = self.check_recovery(stage);
        self.engine.die(stage, truth);
        let fate = Fate::drawn(&stage.case, self.ix, self.status.life);
        if self.disk.is_dirty() {
            match fate {
                Fate::Kept => {}
                Fate::Lost => stage.tally.lost_writes += 1,
                Fate::Torn { .. } => stage.tally.torn += 1,
            }
        }
        self.disk.crash(fate);
        for stat in Stat::ALL {
            self.past.add(*stat, self.node.as_ref().map_or(0, |node| node.stats().count(*stat)));
        }
        (self.node, self.pause, self.troubles) = (None, None, self.troubles.lasting());
        (self.status.is_leaving, self.status.is_gone) = (false, is_gone);
        self.held = Hold::default();
        self.inbox.clear();
        self.timer.cancel();
        stage.note(self.ix, || format!("dies, unsynced bytes {fate:?}"));
        recovered
    }

    /// The process stands still; its engine and its disk go on.
    pub fn pause(&mut self, stage: &mut Stage, span: u64) {
        if !self.is_awake() {
            return;
        }
        self.status.pauses += 1;
        let (host, pause) = (self.ix, self.status.pauses);
        self.pause = Some(pause);
        stage.tally.pauses += 1;
        stage.tally.long_pauses += u64::from(u128::from(span) > stage.case.lease.ttl.as_nanos());
        stage.note(host, || format!("stands still for {} ms", span / 1_000_000));
        stage.queue.push(stage.now() + span, Event::Resume { host, pause });
    }

    /// The pause under way ends, if it is this one; gives what waited.
    pub fn resume(&mut self, stage: &mut Stage, pause: u32) -> Option<VecDeque<(Input, u64)>> {
        self.pause.take_if(|current| *current == pause)?;
        stage.note(self.ix, || "goes on".to_owned());
        Some(std::mem::take(&mut self.inbox))
    }

    /// An input comes; gives it back if the process can take it now.
    pub fn receive(&mut self, input: Input, digest: u64) -> Option<Input> {
        self.node.as_ref()?;
        if self.pause.is_none() {
            return Some(input);
        }
        if self.inbox.len() < INBOX_MAX || !matches!(input, Input::Received { .. }) {
            self.inbox.push_back((input, digest));
        }
        None
    }

    /// Its timer went off: whether the node is to be woken.
    ///
    /// # Errors
    /// A node that wants to be woken at once, again and again, never comes to rest.
    pub fn is_due(&mut self, stage: &mut Stage, timer: u32) -> Result<bool, Violation> {
        if !self.timer.goes_off(timer) || !self.is_awake() {
            return Ok(false);
        }
        let (now, local) = (stage.now(), self.local(stage.now()));
        let wake = self.node.as_ref().and_then(AnyNode::next_wake);
        if wake.is_none_or(|wake| wake.at > local) {
            self.plan_wake(stage);
            return Ok(false);
        }
        self.woken = if self.woken.0 == now { (now, self.woken.1 + 1) } else { (now, 1) };
        if self.woken.1 > WAKES_MAX {
            let detail = format!("{} was woken {WAKES_MAX} times at one instant", self.ix);
            return Err(Violation::new(Inv::NodeSettles, detail));
        }
        Ok(true)
    }

    /// Schedules the node's wake, if it moved to the front.
    pub fn plan_wake(&mut self, stage: &mut Stage) {
        let Some(wake) = self.node.as_ref().and_then(AnyNode::next_wake) else { return };
        let at = self.clock.true_at(wake.at).max(stage.now());
        if let Some(timer) = self.timer.set(at) {
            stage.queue.push(at, Event::Wake { host: self.ix, timer });
        }
    }

    /// The process takes an input, if it lives.
    pub fn step(&mut self, stage: &mut Stage, input: Input, digest: u64) -> Option<Step> {
        let now = self.local(stage.now());
        let node = self.node.as_mut()?;
        self.steps += 1;
        stage.trace.hash.step(stage.queue.now(), u64::from(self.ix), digest);
        let before = node.appended();
        // What is due may happen in the same step.
        let is_idle = matches!(input, Input::Unknown { .. })
            && node.next_wake().is_none_or(|wake| wake.at > now);
        stage.tally.unknown += u64::from(matches!(input, Input::Unknown { .. }));
        let effects: Vec<Effect> = node.step(now, input).collect();
        if node.appended() > before {
            stage.tally.writes.push((stage.now(), self.ix, effects.len()));
        }
        stage.edges.on_stepped(self.ix, node);
        Some(Step { effects, before, acts_on: node.committed(), is_idle })
    }

    /// Before which effect the process dies, if a death waits for it.
    pub fn dies_before(&self, stage: &Stage, effects: &[Effect]) -> Option<(usize, Death)> {
        let death = self.troubles.death?;
        Some((Death::place(stage, (self.ix, self.steps), effects)?, death))
    }

    /// Writes a record or a snapshot to the disk; other effects are nothing to it.
    ///
    /// # Errors
    /// It cannot be written.
    pub fn write(&mut self, stage: &mut Stage, effect: &Effect) -> Result<(), Violation> {
        let written = match effect {
            Effect::Append { lsn, record } => {
                stage.note(self.ix, || format!("append {lsn:?} {record:?}"));
                stage.tally.installs += u64::from(installs(record).is_some());
                self.disk.append(*lsn, record)
            }
            Effect::Checkpoint { upto, snapshot } => {
                stage.note(self.ix, || format!("checkpoint {upto:?}"));
                stage.tally.checkpoints += 1;
                self.disk.checkpoint(*upto, snapshot)
            }
            _ => Ok(()),
        };
        written.map_err(unusable)
    }

    /// The process hears that records up to `lsn` are durable: gives every effect that rested on
    /// them.
    pub fn release(&mut self, lsn: Lsn) -> Vec<Effect> {
        self.heard = lsn;
        self.held.release(lsn)
    }

    /// Keeps an effect until the record that it rests on is durable; gives it back if that is so.
    pub fn hold(&mut self, effect: Effect) -> Option<Effect> {
        self.held.admit(effect)
    }

    /// Begins a sync if there is something to sync and none is under way.
    pub fn begin_sync(&mut self, stage: &mut Stage) {
        if !self.disk.begin_sync() {
            return;
        }
        self.syncs += 1;
        let (host, life, (min, max)) = (self.ix, self.status.life, stage.case.sync_ns);
        let mut span = stage.streams().draw(Stream::Disk, host.into(), self.syncs).within(min, max);
        if let Some(slow) = self.troubles.slow_sync.take() {
            stage.tally.slow_syncs += 1;
            span += slow;
        }
        span += self.troubles.drag(stage, host);
        stage.queue.push(stage.now() + span, Event::Synced { host, life });
    }

    /// A sync that a life began ends: gives the newest durable record, or how long the process is
    /// dead because it failed. Nothing, if another life began since.
    pub fn end_sync(&mut self, stage: &mut Stage, life: u32) -> Option<Result<Lsn, u64>> {
        if self.node.is_none() || self.status.life != life {
            return None;
        }
        if let Some(down) = self.troubles.fail_sync.take() {
            stage.tally.failed_syncs += 1;
            return Some(Err(down));
        }
        let durable = self.disk.end_sync();
        stage.note(self.ix, || format!("durable {durable:?}"));
        Some(Ok(durable))
    }

    /// The invariants that the last step touched; after steps that are drawn all of them, and
    /// whether the disk folds to what lives.
    ///
    /// # Errors
    /// The first that is broken.
    pub fn check(&self, stage: &mut Stage) -> Result<(), Violation> {
        let Some(node) = &self.node else { return Ok(()) };
        if let Some(term) = node.leads_in() {
            stage.on_leads(self.ix, term);
        }
        node.check()?;
        let draw = stage.streams().draw(Stream::Check, self.ix.into(), self.steps);
        if !draw.chance(stage.case.director.checked_ppm()) {
            return Ok(());
        }
        node.check_all()?;
        self.check_recovery(stage)
    }

    /// recover-equal: folding the durable bytes gives the live durable state, when nothing is
    /// pending.
    fn check_recovery(&self, stage: &mut Stage) -> Result<(), Violation> {
        let Some(node) = &self.node else { return Ok(()) };
        let durable = self.disk.durable();
        let is_pending = self.disk.is_dirty() || self.heard != durable;
        if !self.has_journal || is_pending || node.appended() != durable {
            return Ok(());
        }
        let (live, boot) = (node.durable_digest(), self.boot(stage));
        let folded = self.disk.read().and_then(|disk| {
            AnyNode::recover(&stage.case, self.ix, boot, disk).map(|node| node.durable_digest())
        });
        stage.tally.recovery_checks += 1;
        let detail = match folded {
            Ok(folded) if folded == live => return Ok(()),
            Ok(folded) => format!("live {live:016x}, folded {folded:016x}"),
            Err(error) => error,
        };
        Err(Violation::new(Inv::RecoverEqual, detail))
    }

    /// The process is asked to leave, if it is awake; gives which life it is.
    pub fn ask_to_leave(&mut self, stage: &mut Stage) -> Option<u32> {
        if !self.is_awake() {
            return None;
        }
        self.status.is_leaving = true;
        stage.tally.drains.0 += 1;
        stage.note(self.ix, || "is asked to leave".to_owned());
        Some(self.status.life)
    }

    /// Faults stop: what was down comes back, what stood still goes on. True if the process has to
    /// end first, because it was asked to or, where all nodes are upgraded, is of another minor.
    pub fn calm_down(&mut self, stage: &mut Stage, upgrades: bool) -> bool {
        self.troubles = Troubles::default();
        let (host, now, is_up) = (self.ix, stage.now(), self.node.is_some());
        let is_other = is_up && self.status.minor != VERSION.minor;
        if self.status.is_leaving || is_other && upgrades {
            return true;
        }
        if let Some(pause) = self.pause {
            stage.queue.push(now, Event::Resume { host, pause });
        }
        if !is_up && !self.status.is_gone {
            stage.queue.push(now, Event::Restart { host });
        }
        false
    }

    /// The process, while it lives.
    pub fn node(&self) -> Option<&AnyNode> {
        self.node.as_ref()
    }

    /// Its disk.
    pub fn disk(&self) -> &Disk {
        &self.disk
    }

    /// What it has been through.
    pub fn status(&self) -> Status {
        self.status
    }

    /// Effects that wait for a record, and inputs that wait for the process.
    pub fn waiting(&self) -> (usize, usize) {
        (self.held.count(), self.inbox.len())
    }

    /// What its clock shows at a true time.
    pub fn local(&self, now: u64) -> Instant {
        self.clock.local(now)
    }

    /// Whether the process lives and takes inputs.
    pub fn is_awake(&self) -> bool {
        self.node.is_some() && self.pause.is_none()
    }

    /// A counter over all lives.
    pub fn count(&self, stat: Stat) -> u64 {
        self.past.count(stat) + self.node.as_ref().map_or(0, |node| node.stats().count(stat))
    }
}

fn unusable(error: String) -> Violation {
    Violation::new(Inv::JournalTail, error)
}

/// Whose disk it is: the `n`-th of a node.
fn identity(host: HostIx, n: u64) -> Identity {
    let node = host.node_id().get();
    Identity { cluster: 1, node, disk: n * 1_000 + node }
}
