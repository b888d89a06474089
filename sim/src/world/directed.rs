//! A world that does what a scenario tells it, step by step. It draws no faults, and ends when
//! nobody tells it to go on; the oracles watch as in every world.

use hyperscale_core::api::{Command, Reply};
use hyperscale_core::digest;

use super::queue::Event;
use super::{Director, Failure, TraceLine, World};
use crate::case::Case;
use crate::faults::{Class, Fault, Link};
use crate::host::Host;
use crate::ids::{ClientIx, HostIx};
use crate::network::{Cargo, Flight, Sent};
use crate::truth::Truth;

/// Longer than any scenario, true nanoseconds.
const FOREVER: u64 = 1 << 60;

/// A world with a scenario in the place of its clients.
#[derive(Debug)]
pub struct Directed {
    world: World,
    /// Who was asked to leave and has not left.
    leavers: Vec<HostIx>,
}

impl Directed {
    /// A world whose case has a director. One that is measured keeps no trace, so that long loads
    /// fit.
    pub fn new(case: Case) -> Self {
        let is_traced = case.director == Director::Scenario;
        Self { world: World::new(case, is_traced), leavers: Vec::new() }
    }

    /// Runs to this true time.
    ///
    /// # Errors
    /// The first broken promise; the world stands still since then.
    pub fn run_until(&mut self, at: u64) -> Result<(), Failure> {
        while self.world.stage.queue.next_at().is_some_and(|next| next <= at) {
            self.world.take_next();
            self.end_drained();
            if let Some(failure) = &self.world.failure {
                return Err(failure.clone());
            }
        }
        self.world.stage.queue.pass_until(at);
        Ok(())
    }

    /// Asks a gate; the answer comes under this number.
    pub fn call(&mut self, gate: HostIx, number: u64, command: Command) {
        let from = self.world.stage.case.place_of(ClientIx::new(0));
        let digest = digest::of(&command);
        let cargo = Cargo::Call(number, Box::new(command));
        self.world.send(Flight { from, to: gate.into(), cargo, digest });
    }

    /// Answers that came since this was last asked.
    pub fn take_replies(&mut self) -> Vec<(u64, Reply)> {
        self.world.clients.take_replies()
    }

    /// A process dies, if it lives.
    pub fn kill(&mut self, host: HostIx) {
        if self.host(host).node().is_some() {
            self.world.crash(host, Some(FOREVER));
        }
    }

    /// A process starts, if it is dead.
    pub fn start(&mut self, host: HostIx) {
        self.world.stage.queue.push(self.now(), Event::Restart { host });
    }

    /// A process stands still.
    pub fn pause(&mut self, host: HostIx) {
        self.world.on_fault(Fault::Pause { host, span: FOREVER });
    }

    /// A process that stands still goes on.
    pub fn resume(&mut self, host: HostIx) {
        let pause = self.host(host).status().pauses;
        self.world.stage.queue.push(self.now(), Event::Resume { host, pause });
    }

    /// Asks a process to leave; it ends once it has.
    pub fn drain(&mut self, host: HostIx) {
        self.leavers.push(host);
        self.world.on_fault(Fault::Drain { host, patience: FOREVER, down: FOREVER });
        self.end_drained();
    }

    fn end_drained(&mut self) {
        let has_left = |host: &HostIx| self.host(*host).node().is_none_or(|node| node.is_drained());
        let left: Vec<HostIx> = self.leavers.iter().copied().filter(has_left).collect();
        for host in left {
            self.leavers.retain(|leaver| *leaver != host);
            self.kill(host);
        }
    }

    /// A dead member gets an empty disk and starts in the place of the old one.
    pub fn replace_disk(&mut self, host: HostIx) {
        self.world.wipe(host, Class::Wipe);
        self.start(host);
    }

    /// Cuts a directed link.
    pub fn cut(&mut self, link: Link) {
        let cut = Fault::Cut { links: vec![link], span: FOREVER, class: Class::Partition };
        self.world.on_fault(cut);
    }

    /// Takes every cut back.
    pub fn heal(&mut self) {
        self.world.network.heal_all(self.now());
    }

    /// What was set up.
    pub fn case(&self) -> &Case {
        &self.world.stage.case
    }

    /// True time.
    pub fn now(&self) -> u64 {
        self.world.stage.now()
    }

    /// A machine.
    pub fn host(&self, host: HostIx) -> &Host {
        &self.world.hosts[host]
    }

    /// What engines really did.
    pub fn truth(&self) -> &Truth {
        &self.world.truth
    }

    /// The lines of the trace, if they were kept.
    pub fn lines(&self) -> &[TraceLine] {
        self.world.lines()
    }

    /// Counts what nodes send from here on.
    pub fn count_traffic(&mut self) {
        self.world.network.count_traffic();
    }

    /// What a node has sent since it is counted.
    pub fn traffic(&self, host: HostIx) -> Sent {
        self.world.network.traffic(host)
    }
}
