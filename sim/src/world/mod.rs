//! The world: a loop over parts that own their state. An event is taken from the queue and given
//! to the part that it is for; what comes of it goes to the next.
//!
//! In: a case. Out: a verdict. A node's effects go to its disk and its engine, over the network,
//! and back to clients. What members append and act on is compared with the true log, what engines
//! issue is written into the ground truth. Oracles see all of it after each change.

mod directed;
mod director;
pub mod edges;
mod formation;
pub mod hash;
pub mod queue;
mod result;
mod script;
mod stage;
mod tally;
#[cfg(test)]
mod tests;
mod timer;
mod trace;

use hyperscale_core::digest;
use hyperscale_core::effect::Effect;
use hyperscale_core::input::Input;
use hyperscale_core::invariant::{Inv, Violation};
use hyperscale_core::wire::Message;

use crate::case::Case;
use crate::clients::Clients;
use crate::faults::{Class, Fault};
use crate::host::Step;
use crate::hosts::Hosts;
use crate::ids::HostIx;
use crate::names;
use crate::network::versions::{self, Pair};
use crate::network::{Cargo, Flight, Network};
use crate::oracles::{Panel, Seen, View};
use crate::true_log::TrueLog;
use crate::truth::Truth;
use hash::{content_digest, effect_digest, input_digest};
use queue::{Event, LOOK_NS};

pub use directed::Directed;
pub use director::Director;
pub use result::{CaseResult, Failure};
pub use script::Script;
pub use stage::Stage;
pub use tally::Tally;
pub use timer::Timer;
pub use trace::TraceLine;

/// A running case.
#[derive(Debug)]
pub struct World {
    stage: Stage,
    hosts: Hosts,
    network: Network,
    clients: Clients,
    script: Script,
    truth: Truth,
    true_log: TrueLog,
    panel: Panel,
    failure: Option<Failure>,
}

impl World {
    /// A world at true time zero, every process about to start. With `traced` it keeps its events.
    pub fn new(case: Case, traced: bool) -> Self {
        let mut world = Self {
            hosts: Hosts::new(&case),
            network: Network::of(&case),
            clients: Clients::new(&case),
            script: Script::new(&case),
            truth: Truth::new(&case),
            true_log: TrueLog::new(case.layout),
            panel: Panel::new(&case),
            stage: Stage::new(case, traced),
            failure: None,
        };
        let formed = formation::form(&world.stage.case, &mut world.hosts, &mut world.true_log);
        formed.unwrap_or_else(|violation| world.fail(violation, None));
        world
    }

    /// Runs to the end of the case or to the first violation.
    pub fn run(&mut self) {
        while self.failure.is_none() && !self.script.is_over() && self.take_next() {}
        if self.failure.is_none() {
            self.observe(Seen::Over);
        }
    }

    /// Takes one event, if there is one.
    fn take_next(&mut self) -> bool {
        let Some((_, event)) = self.stage.queue.pop() else { return false };
        let most = self.stage.case.director.events_max();
        if self.stage.queue.taken() > most {
            let detail = format!("{most} events and no end: something spins");
            self.fail(Violation::new(Inv::NodeSettles, detail), None);
        }
        self.on_event(event);
        let broken = self.truth.take_broken().filter(|broken| self.stage.case.owes(broken.inv));
        broken.into_iter().for_each(|violation| self.fail(violation, None));
        true
    }

    fn on_event(&mut self, event: Event) {
        match event {
            Event::Deliver { flight } => self.on_arrival(flight),
            Event::Wake { host, timer } => {
                let is_due = self.hosts[host].is_due(&mut self.stage, timer);
                if self.judge(host, is_due) == Some(true) {
                    self.step(host, Input::Wake, 1);
                }
            }
            Event::Synced { host, life } => self.on_synced(host, life),
            Event::Filed { host } => {
                let news = self.hosts.hear_file(&mut self.stage, host);
                news.into_iter().for_each(|news| self.offer(host, news, None));
            }
            Event::Engine { host, timer } => {
                if self.hosts[host].engine.on_timer(&self.stage, &mut self.truth, timer) {
                    while let Some(input) = self.hosts[host].engine.hear(&mut self.stage) {
                        self.offer(host, input, None);
                    }
                }
            }
            Event::Fault { index } => {
                let due = self.script.due(&mut self.stage, &self.hosts, index);
                due.into_iter().for_each(|fault| self.on_fault(fault));
            }
            Event::Restart { host } => self.start(host),
            Event::Resume { host, pause } => {
                if let Some(waited) = self.hosts[host].resume(&mut self.stage, pause) {
                    waited.into_iter().for_each(|(input, digest)| self.step(host, input, digest));
                    self.hosts[host].plan_wake(&mut self.stage);
                }
            }
            Event::Client { client, timer } => {
                let asked = self.clients.on_timer(&mut self.stage, client, timer);
                asked.into_iter().for_each(|flight| self.send(flight));
            }
            Event::SideRequest { index } => {
                let awake = |gate: &HostIx| self.hosts[*gate].is_awake();
                let gates = self.stage.case.layout.gates().filter(awake);
                for (gate, call) in self.clients.on_side_request(&mut self.stage, index, gates) {
                    self.offer(gate, call, None);
                }
            }
            Event::Look => self.on_look(),
        }
    }

    /// Something arrives where it was sent to.
    fn on_arrival(&mut self, flight: u32) {
        let Flight { from, to, cargo, digest } = self.network.arrive(flight);
        let host = to.host();
        match cargo {
            Cargo::Message(_) | Cargo::Frame(..) => {
                let heard = versions::heard(from.host(), cargo, self.hosts[host].status().minor);
                if let Some(Some(input)) = self.judge(host, heard) {
                    self.offer(host, input, Some(digest ^ u64::from(from)));
                }
            }
            Cargo::Call(number, command) if self.hosts[host].node().is_some() => {
                let question = (number, command);
                let call = self.clients.on_called(&mut self.stage, host, from, question);
                self.offer(host, call, Some(digest));
            }
            Cargo::Call(..) => {}
            Cargo::File(file) => self.hosts.shelves.on_brought(&mut self.stage, host, file),
            Cargo::Reply(number, reply) => {
                let asked = self.clients.on_reply(&mut self.stage, to, (number, *reply));
                asked.into_iter().for_each(|flight| self.send(flight));
            }
        }
    }

    /// Gives an input to a process, which keeps it while it stands still.
    fn offer(&mut self, host: HostIx, input: Input, digest: Option<u64>) {
        if let Input::Called { call, command, .. } = &input {
            self.observe(Seen::Called { host, call: *call, command });
        }
        let digest = digest.unwrap_or_else(|| input_digest(&input));
        if let Some(input) = self.hosts[host].receive(input, digest) {
            self.step(host, input, digest);
        }
    }

    /// One input, all of its effects.
    fn step(&mut self, host: HostIx, input: Input, digest: u64) {
        if self.failure.is_some() || !self.hosts[host].is_awake() {
            return;
        }
        self.stage.trace.set_stepping(Some(host));
        self.stage.note(host, || format!("<- {input:?}"));
        if let Input::Durable(lsn) = input {
            for effect in self.hosts[host].release(lsn) {
                let content = content_digest(&effect);
                self.leave(host, effect, content);
            }
        }
        if let Input::Received { from, msg } = &input {
            self.observe(Seen::Received { host, from: HostIx::of(*from), msg });
        }
        let Some(step) = self.hosts[host].step(&mut self.stage, input, digest) else { return };
        if let Some(effect) = step.effects.first().filter(|_| step.is_idle) {
            let detail = format!("an unknown message had an effect: {effect:?}");
            self.fail(Violation::new(Inv::CompatibleOnly, detail), Some(host));
        }
        // Appends enter the true log before anything of the step reaches the world.
        let known = self.true_log.on_appends(self.stage.now(), host, &step.effects);
        self.judge(host, known);
        self.on_acted(host, &step);
        let changed = self.true_log.judge_changes();
        self.judge(host, changed);
        let death = self.hosts[host].dies_before(&self.stage, &step.effects);
        let performed = death.map_or(step.effects.len(), |(place, _)| place);
        for effect in step.effects.into_iter().take(performed) {
            self.perform(host, effect);
        }
        if let Some((_, death)) = death {
            self.stage.tally.crashes_between += 1;
            self.stage.tally.crashes.push(death.class);
            self.crash(host, death.down);
        } else {
            self.settle(host);
        }
        self.stage.trace.set_stepping(None);
    }

    /// A node acts on its group's log up to an entry.
    fn on_acted(&mut self, host: HostIx, step: &Step) {
        let (index, acted) = (step.acts_on, self.true_log.on_acted(host, step.acts_on));
        let Some(acted) = self.judge(host, acted).filter(|acted| *acted < index) else { return };
        let Some(group) = self.stage.case.layout.group_of(host) else { return };
        while self.true_log.chosen(group) < index && self.failure.is_none() {
            let durable = |member| self.hosts.disk_of(member);
            let chosen = self.true_log.choose(host, step.before, durable);
            match self.judge(host, chosen) {
                Some(Some(chosen)) => {
                    if let Some(datacenter) = group.datacenter() {
                        self.truth.on_chosen(datacenter, &chosen);
                    }
                    self.stage.tally.on_chosen(&chosen.record, &self.truth);
                    self.observe(Seen::Committed { group, chosen: &chosen });
                }
                Some(None) => return,
                None => {}
            }
        }
        if let Some(node) = self.hosts[host].node() {
            self.stage.edges.on_applied(host, node, index == acted.next());
        }
        self.observe(Seen::Applied { host, index });
    }

    /// An effect of a step, in its turn.
    fn perform(&mut self, host: HostIx, effect: Effect) {
        let content = content_digest(&effect);
        self.stage.trace.hash.effect(effect_digest(&effect, content));
        self.observe(Seen::Given { host, effect: &effect });
        match effect {
            Effect::Append { .. } | Effect::Checkpoint { .. } => {
                let written = self.hosts[host].write(&mut self.stage, &effect);
                self.judge(host, written);
                if let Effect::Append { lsn, record } = &effect {
                    self.observe(Seen::Appended { host, lsn: *lsn, record });
                }
            }
            Effect::Halt { violation } => self.fail(*violation, Some(host)),
            effect => {
                if let Some(effect) = self.hosts[host].hold(effect) {
                    self.leave(host, effect, content);
                }
            }
        }
    }

    /// An effect reaches the world outside a process.
    fn leave(&mut self, host: HostIx, effect: Effect, digest: u64) {
        self.observe(Seen::Left { host, effect: &effect });
        match effect {
            Effect::Send { to, msg, .. } => self.say(host, HostIx::of(to), msg, digest),
            Effect::File(order) => {
                for (to, msg) in self.hosts.shelves.on_order(&mut self.stage, host, *order) {
                    self.say(host, to, msg, digest);
                }
            }
            Effect::Reply { call, reply, .. } => {
                self.stage.note(host, || format!("reply {call} {reply:?}"));
                if let Some((to, number)) = self.clients.on_answered(call) {
                    let cargo = Cargo::Reply(number, reply);
                    self.send(Flight { from: host.into(), to, cargo, digest });
                }
            }
            effect => self.hosts.obey(&mut self.stage, &mut self.truth, host, effect),
        }
    }

    fn say(&mut self, host: HostIx, to: HostIx, msg: Box<Message>, digest: u64) {
        self.stage.note(host, || format!("-> {to} {msg:?}"));
        self.network.on_said(host, &msg);
        let Some(pair) = Pair::of(&self.hosts, host, to) else { return };
        let said = pair.say(&mut self.stage, &mut self.truth, msg, digest);
        let said = self.judge(host, said).into_iter().flatten();
        said.flatten().for_each(|flight| self.send(flight));
    }

    fn send(&mut self, flight: Flight) {
        let from = flight.from.host();
        let sent = self.network.send(&mut self.stage.queue, flight);
        self.judge(from, sent);
    }

    /// A step is over: what was written is synced, and everything about the node must hold.
    fn settle(&mut self, host: HostIx) {
        self.hosts[host].begin_sync(&mut self.stage);
        self.hosts[host].plan_wake(&mut self.stage);
        let checked = self.hosts[host].check(&mut self.stage);
        self.judge(host, checked);
        self.observe(Seen::Stepped { host });
    }

    /// A sync ended: the process hears of it, and the next may begin.
    fn on_synced(&mut self, host: HostIx, life: u32) {
        match self.hosts[host].end_sync(&mut self.stage, life) {
            Some(Ok(lsn)) => {
                self.observe(Seen::Durable { host, lsn });
                self.hosts[host].begin_sync(&mut self.stage);
                self.offer(host, Input::Durable(lsn), Some(lsn.get()));
            }
            Some(Err(down)) => self.crash(host, Some(down)),
            None => {}
        }
    }

    /// A process starts, if it is down and its machine is not gone.
    fn start(&mut self, host: HostIx) {
        if self.hosts[host].node().is_some() || self.hosts[host].status().is_gone {
            return;
        }
        let started = self.hosts.start(&mut self.stage, host, self.script.is_calm());
        let Some(last) = self.judge(host, started) else { return };
        self.true_log.on_booted(host, last);
        self.observe(Seen::Booted { host, last });
        self.step(host, Input::Wake, 1);
    }

    /// A process dies, with its engine; `down` is how long it stays dead.
    fn crash(&mut self, host: HostIx, down: Option<u64>) {
        let recovered = self.hosts.crash(&mut self.stage, &mut self.truth, host, down.is_none());
        self.judge(host, recovered);
        self.clients.on_crashed(host);
        self.observe(Seen::Crashed { host });
        if let Some(down) = down {
            self.stage.queue.push(self.stage.now() + down, Event::Restart { host });
        }
    }

    /// The disk of a dead process is replaced, unless it is damaged and still good.
    fn wipe(&mut self, host: HostIx, class: Class) {
        self.stage.tally.replaced.push(class);
        let damaged = (class == Class::Rot).then(|| self.hosts.damage(&mut self.stage, host));
        if self.judge(host, damaged.unwrap_or(Ok(true))) != Some(true) {
            return;
        }
        let disk = self.hosts[host].disk();
        self.true_log.on_wiped(host, disk.id(), disk.durable());
        let replaced = self.hosts.replace_disk(host);
        self.judge(host, replaced);
        self.stage.note(host, || "loses its disk".to_owned());
        self.observe(Seen::Wiped { host });
    }

    /// A fault strikes.
    fn on_fault(&mut self, fault: Fault) {
        let now = self.stage.now();
        match fault {
            Fault::Crash { host, between, down, class } => {
                let is_borne = down.is_some() || self.hosts.can_lose(host, &self.true_log);
                if self.hosts[host].node().is_none() || !is_borne {
                    return;
                }
                if between {
                    return self.hosts[host].troubles.add(now, &fault);
                }
                self.stage.tally.crashes.push(class);
                self.crash(host, down);
            }
            Fault::Replace { host, down, class } => {
                if self.hosts[host].node().is_some() && self.hosts.can_lose(host, &self.true_log) {
                    self.crash(host, Some(down));
                    self.wipe(host, class);
                }
            }
            Fault::Pause { host, span } => self.hosts[host].pause(&mut self.stage, span),
            Fault::Drain { host, patience, down } => {
                if let Some(life) = self.hosts[host].ask_to_leave(&mut self.stage) {
                    let leave = Fault::Leave { host, life, down };
                    self.script.later(&mut self.stage.queue, patience, leave);
                    self.offer(host, Input::Drain, Some(2));
                }
            }
            Fault::Leave { host, life, down } => {
                let place = &self.hosts[host];
                if let Some(node) = place.node().filter(|_| place.status().life == life) {
                    self.stage.tally.drains.1 += u64::from(node.is_drained());
                    self.crash(host, Some(down));
                }
            }
            Fault::Cut { .. } | Fault::Heal { .. } => {
                self.script.on_links(&mut self.stage, &mut self.network, fault);
            }
            Fault::Spoil { host, bits } => self.hosts.shelves.spoil(&mut self.stage, host, bits),
            Fault::Quit { host } if !self.hosts[host].status().is_leaving => {}
            Fault::Quit { host } => self.offer(host, Input::Quit, Some(3)),
            Fault::Drag { host, .. }
            | Fault::SlowSync { host, .. }
            | Fault::FailSync { host, .. } => self.hosts[host].troubles.add(now, &fault),
            Fault::Strain { host, sample } => {
                self.stage.tally.strains += u64::from(self.hosts[host].is_awake());
                self.offer(host, Input::Sampled(sample), Some(digest::of(&sample)));
            }
            Fault::Accost { host, .. } | Fault::Slow { host, .. } | Fault::Operate { host, .. } => {
                let said = self.clients.disturb(&mut self.stage, &self.hosts, &fault);
                said.into_iter().for_each(|input| self.offer(host, input, None));
            }
            // The script has aimed them at whoever leads.
            Fault::CrashLeader { .. } | Fault::Depose { .. } | Fault::Forget { .. } => {}
        }
    }

    /// Looks whether faults should stop, and whether everything is over.
    fn on_look(&mut self) {
        let is_directed = self.stage.case.director != Director::Seed;
        let (now, is_done) = (self.stage.now(), !is_directed && self.clients.is_done());
        if !is_directed && self.script.calms(now, is_done) {
            self.network.calm_down(now);
            for host in self.hosts.calm_down(&mut self.stage) {
                self.crash(host, Some(0));
            }
        }
        self.observe(Seen::Looked);
        if is_done && self.script.is_calm() && self.watch(|_, view| view.is_over()) {
            self.script.end();
        }
        self.stage.queue.push(now + LOOK_NS, Event::Look);
    }

    /// Shows everything to somebody who changes nothing.
    fn watch<T>(&mut self, look: impl FnOnce(&mut Panel, &View<'_>) -> T) -> T {
        let view = View {
            now: self.stage.now(),
            case: &self.stage.case,
            hosts: &self.hosts,
            network: &self.network,
            sim_clients: self.clients.all(),
            script: &self.script,
            truth: &self.truth,
            true_log: &self.true_log,
            aside: Default::default(),
        };
        look(&mut self.panel, &view)
    }

    /// Shows something to the oracles.
    fn observe(&mut self, seen: Seen<'_>) {
        if let Err(violation) = self.watch(|panel, view| panel.observe(view, &seen)) {
            self.fail(violation, self.stage.trace.stepping());
        }
    }

    /// What came of something at a node, unless a promise was broken.
    fn judge<T>(&mut self, host: HostIx, outcome: Result<T, Violation>) -> Option<T> {
        outcome.map_err(|violation| self.fail(violation, Some(host))).ok()
    }

    fn fail(&mut self, mut violation: Violation, host: Option<HostIx>) {
        if self.failure.is_none() {
            violation.detail = names::told(&self.stage.case.layout, &violation.detail);
            self.failure = Some(Failure { violation, at: self.stage.now(), host });
        }
    }

    /// A panic inside a machine: a crash, and a failure of that node.
    pub fn on_panic(&mut self, what: &str) {
        self.failure = None;
        let violation = Violation::new(Inv::HostileHarmless, format!("panic: {what}"));
        self.fail(violation, self.stage.trace.stepping());
    }

    /// The lines of the trace, if they were kept.
    pub fn lines(&self) -> &[TraceLine] {
        self.stage.trace.lines()
    }
}
