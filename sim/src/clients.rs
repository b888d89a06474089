//! Clients, and calls on their way through gates.
//!
//! In: timers of clients, questions that reach a gate, answers. Out: what a client asks next, and
//! the way back to whoever asked. The scenario of a directed case is a client without a machine: it
//! asks by itself, and its answers are kept for it.

mod history;
mod sim_client;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hyperscale_core::api::{Admin, Command, Reply, Tenant};
use hyperscale_core::digest;
use hyperscale_core::directory::Amendment;
use hyperscale_core::ids::{CallId, WorkflowIx};
use hyperscale_core::input::Input;

use crate::case::Case;
use crate::faults::{Fault, lies, strange};
use crate::hosts::Hosts;
use crate::ids::{ClientIx, HostIx, Place};
use crate::jobs::{SideQuestion, SideRequest};
use crate::network::{Cargo, Flight, versions};
use crate::world::queue::Event;
use crate::world::{Director, Stage};

pub use history::{Answer, History, Said};
pub use sim_client::{Question, SimClient};

/// A call that a gate has taken and not answered.
#[derive(Clone, Copy, Debug)]
struct Call {
    gate: HostIx,
    from: Place,
    /// The client's own number of it.
    number: u64,
}

/// All clients.
#[derive(Debug)]
pub struct Clients {
    all: Vec<SimClient>,
    calls: BTreeMap<CallId, Call>,
    calls_made: u64,
    /// Questions that have reached a gate.
    asked: BTreeSet<(Place, u64)>,
    /// Answers to a scenario.
    replies: Vec<(u64, Reply)>,
}

impl Clients {
    /// The clients of a case.
    pub fn new(case: &Case) -> Self {
        Self {
            all: (0..case.clients).map(|n| SimClient::new(case, ClientIx::new(n))).collect(),
            calls: BTreeMap::new(),
            calls_made: 0,
            asked: BTreeSet::new(),
            replies: Vec::new(),
        }
    }

    /// Every client.
    pub fn all(&self) -> &[SimClient] {
        &self.all
    }

    /// Whether everybody has come to an outcome.
    pub fn is_done(&self) -> bool {
        self.all.iter().all(SimClient::is_done)
    }

    /// A client wanted to act at this time.
    pub fn on_timer(&mut self, stage: &mut Stage, ix: ClientIx, timer: u32) -> Option<Flight> {
        let now = stage.now();
        let client = &mut self.all[usize::from(ix)];
        if !client.timer.goes_off(timer) {
            return None;
        }
        let is_due = client.next_wake().is_some_and(|at| at <= now);
        let question = if is_due { client.act(now) } else { None };
        self.ask(stage, ix, question)
    }

    /// A gate's answer arrived: what the client brings it, and asks next.
    pub fn on_reply(
        &mut self,
        stage: &mut Stage,
        place: Place,
        (number, reply): (u64, Reply),
    ) -> Vec<Flight> {
        if stage.case.director != Director::Seed {
            self.replies.push((number, reply));
            return Vec::new();
        }
        stage.note(place, || format!("hears {reply:?}"));
        let ix = stage.case.client_at(place);
        let client = &mut self.all[usize::from(ix)];
        let (gate, files) = (client.gate, client.missing(&reply));
        let question = client.hear(stage.now(), number, reply);
        let brought = files.into_iter().map(|file| {
            let (to, digest) = (gate.into(), digest::of(&file));
            Flight { from: place, to, cargo: Cargo::File(file), digest }
        });
        brought.chain(self.ask(stage, ix, question)).collect()
    }

    /// A client's question leaves, and its next timer is set.
    fn ask(
        &mut self,
        stage: &mut Stage,
        ix: ClientIx,
        question: Option<Question>,
    ) -> Option<Flight> {
        let client = &mut self.all[usize::from(ix)];
        if let Some(at) = client.next_wake().map(|at| at.max(stage.now()))
            && let Some(timer) = client.timer.set(at)
        {
            stage.queue.push(at, Event::Client { client: ix, timer });
        }
        let (number, command) = question?;
        let from = stage.case.place_of(ix);
        stage.note(from, || format!("asks {command:?}"));
        let (to, digest) = (client.gate.into(), digest::of(&command));
        Some(Flight { from, to, cargo: Cargo::Call(number, command), digest })
    }

    /// What somebody else asks these gates about a client's job, if that is known.
    pub fn on_side_request(
        &mut self,
        stage: &mut Stage,
        index: u32,
        gates: impl Iterator<Item = HostIx>,
    ) -> Vec<(HostIx, Input)> {
        let SideRequest { client: ix, what, .. } = stage.case.side_requests[index as usize];
        let client = &self.all[usize::from(ix)];
        let Some(job) = client.job else { return Vec::new() };
        let workflow = |ix: WorkflowIx| {
            let planned = client.spec.plan.workflows.get(usize::from(ix.get()));
            planned.map_or_else(String::new, |planned| planned.name.clone())
        };
        let command = match what {
            SideQuestion::Stats(width) => Command::Stats { job, width },
            SideQuestion::Explain => Command::Explain(job),
            SideQuestion::Watch => Command::Watch { job, after: 0 },
            SideQuestion::Stop(ix) => Command::CancelWorkflow { job, workflow: workflow(ix) },
            SideQuestion::Scale(ix, vus) => Command::Scale { job, workflow: workflow(ix), vus },
        };
        stage.note(stage.case.place_of(ix), || format!("also asks {command:?}"));
        gates.map(|gate| (gate, self.call_aside("aside", command.clone()))).collect()
    }

    /// What a fault makes others say to a living process: strangers, liars, an operator, far too
    /// many clients.
    pub fn disturb(&mut self, stage: &mut Stage, hosts: &Hosts, fault: &Fault) -> Vec<Input> {
        match fault {
            Fault::Accost { host, bits } if let Some(node) = hosts[*host].node() => {
                let (own, role) = (stage.case.stranger(), stage.case.layout.role(*host));
                let said = node.group().and_then(|view| strange(own, role, &view, *bits));
                stage.tally.strangers += u64::from(said.is_some());
                let now = (hosts[*host].local(stage.now()), stage.case.lease.drift_ppm);
                // The stranger comes last: a lie fits what its victim knows at this step.
                lies(hosts, *host, (own.node_id(), now), *bits).into_iter().chain(said).collect()
            }
            Fault::Slow { host, slowness } if hosts[*host].node().is_some() => {
                stage.tally.slowness += 1;
                let sampled = Input::Sampled(slowness.sample(stage.now()));
                let calls = slowness.questions().map(|command| self.call_aside("many", command));
                std::iter::once(sampled).chain(calls).collect()
            }
            Fault::Operate { host, finalizes } => {
                stage.is_finalizing = true;
                let newest = Amendment::ReplaceAfter(Duration::from_nanos(stage.now()));
                let asked =
                    if *finalizes { Admin::Finalize } else { Admin::Amend(Box::new(newest)) };
                let call = self.call_aside("operator", Command::Admin(asked));
                versions::reads_newest(hosts[*host].status().minor)
                    .then_some(call)
                    .into_iter()
                    .collect()
            }
            _ => Vec::new(),
        }
    }

    /// A question reached a gate: the call that it is there.
    pub fn on_called(
        &mut self,
        stage: &mut Stage,
        gate: HostIx,
        from: Place,
        (number, command): Question,
    ) -> Input {
        stage.tally.echoed_calls += u64::from(!self.asked.insert((from, number)));
        let client = tenant(stage.case.director, from, &command);
        let call = self.next_call();
        self.calls.insert(call, Call { gate, from, number });
        Input::Called { call, client, command }
    }

    /// A call whose answer nobody waits for.
    fn call_aside(&mut self, client: &str, command: Command) -> Input {
        let (call, client) = (self.next_call(), Tenant::truncated(client));
        Input::Called { call, client, command: Box::new(command) }
    }

    /// A gate answers: who asked, and under which number.
    pub fn on_answered(&mut self, call: CallId) -> Option<(Place, u64)> {
        self.calls.remove(&call).map(|call| (call.from, call.number))
    }

    /// A gate that died answers nothing that it was asked.
    pub fn on_crashed(&mut self, gate: HostIx) {
        self.calls.retain(|_, call| call.gate != gate);
    }

    /// The answers to a scenario since this was last asked.
    pub fn take_replies(&mut self) -> Vec<(u64, Reply)> {
        std::mem::take(&mut self.replies)
    }

    fn next_call(&mut self) -> CallId {
        self.calls_made += 1;
        CallId::new(self.calls_made)
    }
}

/// The name under which a client submits: two share each; a scenario puts it before the key.
fn tenant(director: Director, from: Place, command: &Command) -> Tenant {
    let named = match command {
        Command::Submit { key, .. } if director != Director::Seed => key.split_once('/'),
        _ => None,
    };
    match named {
        Some((tenant, _)) => Tenant::truncated(tenant),
        None => Tenant::truncated(&format!("t{}", from.get() % 2)),
    }
}
