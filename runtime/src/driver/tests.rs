use std::convert::Infallible;

use hyperscale_core::api::{Reply, Update};
use hyperscale_core::effect::FileOrder;
use hyperscale_core::ids::{Boot, CallId, JobId, LogIndex, NodeId};
use hyperscale_core::journal::{RecoverError, Recovered};
use hyperscale_core::machine::{Cx, Events, Machine, Wake};
use hyperscale_core::vitals::Vitals;
use hyperscale_core::wire::Message;

use super::*;

/// A role whose queue is never empty, and whose deadline has always passed.
struct Flooded {
    inbox: mpsc::Sender<Input>,
    inputs: u32,
    wakes: u32,
}

impl Machine for Flooded {
    type Input = Input;
    type Event = Infallible;

    fn handle(&mut self, _: &mut Cx<'_>, input: Input) -> Events<Infallible> {
        self.wakes += u32::from(input == Input::Wake);
        self.inputs += 1;
        assert!(self.inputs < 1_000, "deadlines starve");
        std::thread::sleep(Duration::from_millis(1));
        self.inbox.try_send(Input::Drain).unwrap();
        Events::none()
    }

    fn next_wake(&self) -> Option<Wake> {
        Some(Wake { at: Instant::ZERO, why: "always" })
    }

    fn check(&self) -> Result<(), Violation> {
        Ok(())
    }
}

impl Role for Flooded {
    type Config = mpsc::Sender<Input>;

    fn recover(inbox: Self::Config, _: Boot, _: Recovered) -> Result<Self, RecoverError> {
        Ok(Self { inbox, inputs: 0, wakes: 0 })
    }

    fn check_all(&self) -> Result<(), Violation> {
        Ok(())
    }

    fn durable_digest(&self) -> u64 {
        0
    }

    fn ledger_digest(&self) -> (LogIndex, u64) {
        Default::default()
    }

    fn is_drained(&self) -> bool {
        self.wakes > 3
    }

    fn vitals(&self, _: Instant) -> Vitals {
        Vitals::default()
    }
}

struct Nowhere;

impl World for Nowhere {
    fn send(&mut self, _: NodeId, _: Box<Message>) {}
    fn reply(&mut self, _: CallId, _: Box<Reply>) {}
    fn publish(&mut self, _: JobId, _: Box<Update>) {}
    fn order(&mut self, _: EngineOrder) {}
    fn file(&mut self, _: FileOrder) {}
}

#[tokio::test]
async fn deadlines_are_served_while_the_queue_is_never_empty() {
    let (inbox, inputs) = mpsc::channel(64);
    let (boot, disk) = (crate::boot::draw(), Recovered::default());
    let node = Node::<Flooded>::recover(NodeId::new(1), inbox, boot, disk).unwrap();
    Driver::new(node, Nowhere, Journal::none(), inputs).run(Role::is_drained).await.unwrap();
}
