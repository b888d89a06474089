//! Drives one node: the one task that owns it.
//!
//! Inputs come through one bounded queue. The clock is read after an input is taken from the queue,
//! never before. Every effect of a step is taken before the next step; an effect whose `after` is
//! not durable is held. Appends go to the journal's own thread, which writes and syncs whatever has
//! gathered (group commit) and answers with the newest durable record; that comes back as
//! `Input::Durable`. One timer serves the node. A disk without room is waited for; any other
//! storage error, or a halt, ends the node: it never continues on a guess.
//!
//! Does not do: decide anything.

mod observer;
mod pulse;
pub(crate) mod sampler;
mod world;

use std::time::Duration;

use hyperscale_core::effect::Effect;
use hyperscale_core::hold::Hold;
use hyperscale_core::time::Instant;

use hyperscale_core::input::Input;
use hyperscale_core::invariant::Violation;
use hyperscale_core::machine::Role;
use hyperscale_core::node::Node;
use tokio::sync::mpsc;

use crate::clock;
use crate::events::EventLog;
use crate::record::Recorder;
use crate::store::{Journal, StoreError};

pub use crate::load::EngineOrder;
use observer::Observer;
use pulse::Beat;
pub use pulse::{Pulse, Reading};
pub use world::World;

/// A deadline that has passed waits so long for inputs that are queued.
const OVERDUE_MAX: Duration = Duration::from_millis(10);

/// Why a node ended.
#[derive(Debug)]
pub enum End {
    /// Asked to drain and nothing is left to do, or every sender of inputs is gone.
    Drained,
}

/// Why a node failed. It must not be stepped again; a restart recovers from its disk.
#[derive(Debug, thiserror::Error)]
pub enum DriverError {
    /// The journal could not be written or synced.
    #[error("the journal failed: {0}")]
    Storage(#[from] StoreError),
    /// The node found one of its own invariants broken.
    #[error("the node halted: {0}")]
    Halted(Violation),
}

/// A node with its queue, its journal and its way to the world.
#[derive(Debug)]
pub struct Driver<R, W> {
    node: Node<R>,
    world: W,
    journal: Journal,
    inbox: mpsc::Receiver<Input>,
    hold: Hold,
    /// Since when inputs go before a deadline that has passed.
    overdue: Option<Instant>,
    recorder: Option<Recorder>,
    observer: Option<Observer>,
    beat: Beat,
}

impl<R: Role, W: World> Driver<R, W> {
    /// Assembles a driver; `journal` must be the one the node was recovered from.
    pub fn new(node: Node<R>, world: W, journal: Journal, inbox: mpsc::Receiver<Input>) -> Self {
        let (hold, beat) = (Hold::new(node.appended()), Beat::new(journal.syncs.clone()));
        let (overdue, recorder, observer) = (None, None, None);
        Self { node, world, journal, inbox, hold, overdue, recorder, observer, beat }
    }

    /// How the node is, from now on.
    pub fn pulse(&self) -> Pulse {
        self.beat.pulse.clone()
    }

    /// Records every `(now, input)`, so that the node's life can be replayed.
    #[must_use]
    pub fn recording(mut self, recorder: Option<Recorder>) -> Self {
        self.recorder = recorder;
        self
    }

    /// Writes down what happens.
    #[must_use]
    pub fn observed(mut self, log: Option<EventLog>) -> Self {
        self.observer = log.map(Observer::new);
        self
    }

    /// Runs until `drained` holds after [`Input::Drain`] was taken, or the node fails.
    ///
    /// # Errors
    /// [`DriverError`]; whatever was not durable is lost, and nobody was told about it.
    pub async fn run(mut self, drained: impl Fn(&R) -> bool) -> Result<End, DriverError> {
        let mut draining = false;
        let mut input = Input::Wake;
        loop {
            draining |= matches!(input, Input::Drain);
            self.step(input)?;
            if draining && drained(self.node.role()) && self.hold.count() == 0 {
                return Ok(End::Drained);
            }
            input = match self.next_input().await? {
                Some(input) => input,
                None => return Ok(End::Drained),
            };
        }
    }

    async fn next_input(&mut self) -> Result<Option<Input>, DriverError> {
        let now = clock::now();
        let wait = self.node.next_wake().map(|wake| wake.at.since(now));
        let overdue = self.overdue.take().unwrap_or(now);
        if wait == Some(Duration::ZERO) {
            // The tasks that carry this node's messages may share its thread.
            tokio::task::consume_budget().await;
            let queued = if now.since(overdue) < OVERDUE_MAX { self.ready_input()? } else { None };
            self.overdue = queued.is_some().then_some(overdue);
            return Ok(Some(queued.unwrap_or(Input::Wake)));
        }
        let due = wait.map(|wait| tokio::time::Instant::now() + wait);
        loop {
            let beat = tokio::time::Instant::now() + pulse::EVERY;
            tokio::select! {
                biased;
                durable = self.journal.durable() => return Ok(Some(Input::Durable(durable?))),
                input = self.inbox.recv() => return Ok(input),
                () = tokio::time::sleep_until(due.map_or(beat, |due| due.min(beat))) => {}
            }
            if due.is_some_and(|due| due <= beat) {
                return Ok(Some(Input::Wake));
            }
            self.beat.on_turned(clock::now(), &self.node, self.hold.count());
        }
    }

    /// What is already queued goes before a deadline that has passed: a durable record may make the
    /// wake needless, and a wake that is always due must not starve the queue.
    fn ready_input(&mut self) -> Result<Option<Input>, DriverError> {
        if let Some(durable) = self.journal.try_durable()? {
            return Ok(Some(Input::Durable(durable)));
        }
        Ok(self.inbox.try_recv().ok())
    }

    fn step(&mut self, input: Input) -> Result<(), DriverError> {
        let now = clock::now();
        let input = sampler::arrived(now, input);
        if let Some(recorder) = &mut self.recorder {
            recorder.record(now, &input);
        }
        if let Some(observer) = &mut self.observer {
            observer.on_input(now, &input, self.node.stats());
        }
        if let Input::Durable(lsn) = input {
            for effect in self.hold.release(lsn) {
                perform(&mut self.world, effect);
            }
        }
        for effect in self.node.step(now, input) {
            if let Some(observer) = &self.observer {
                observer.on_effect(&effect);
            }
            match effect {
                Effect::Append { lsn, record } => self.journal.append(lsn, &record)?,
                Effect::Checkpoint { upto, snapshot } => {
                    self.journal.checkpoint(upto, snapshot)?;
                }
                Effect::Halt { violation } => return Err(DriverError::Halted(*violation)),
                Effect::File(order) => self.world.file(*order),
                effect @ (Effect::Send { .. }
                | Effect::Reply { .. }
                | Effect::Publish { .. }
                | Effect::Start { .. }
                | Effect::Permit { .. }
                | Effect::Stop { .. }) => {
                    if let Some(effect) = self.hold.admit(effect) {
                        perform(&mut self.world, effect);
                    }
                }
            }
        }
        self.beat.on_turned(now, &self.node, self.hold.count());
        Ok(())
    }
}

fn perform<W: World>(world: &mut W, effect: Effect) {
    match effect {
        Effect::Send { to, msg, after: _ } => world.send(to, msg),
        Effect::Reply { call, reply, after: _ } => world.reply(call, reply),
        Effect::Publish { job, update, after: _ } => world.publish(job, update),
        Effect::Start { run, core, slice, after: _ } => {
            world.order(EngineOrder::Start { run, core, slice });
        }
        Effect::Permit { run, permit, after: _ } => {
            world.order(EngineOrder::Permit { run, permit })
        }
        Effect::Stop { run } => world.order(EngineOrder::Stop { run }),
        Effect::Append { .. }
        | Effect::Checkpoint { .. }
        | Effect::File(_)
        | Effect::Halt { .. } => {}
    }
}

#[cfg(test)]
mod tests;
