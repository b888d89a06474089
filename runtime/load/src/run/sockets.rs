//! What k6 counts of WebSockets and of streams, beside the steps that speak on them, and the same
//! of Server-Sent Events.

use std::cell::RefCell;
use std::rc::{Rc, Weak};

use hyperscale_core::plan::session::Session;
use hyperscale_core::plan::{MetricKind, Word, grpc};

use super::Run;
use crate::flow::FlowRequest;
use crate::grpc::Counter;
use crate::http::exchange::Exchange;
use crate::http::failure::Failure;
use crate::http::response::Tap;
use crate::session::{Came, Listener, Over};

/// Hears what comes on what is open, also while its VU pauses, and that it is over.
#[derive(Debug)]
pub(super) struct Tally {
    run: Weak<Run>,
    slot: u32,
    /// The step that opened it: what comes are its bytes.
    ordinal: usize,
    names: &'static Session,
}

impl Tally {
    pub(super) fn new(run: &Rc<Run>, slot: u32, opened_by: &FlowRequest) -> Self {
        let names = Session::of(opened_by.talk.family());
        Self { run: Rc::downgrade(run), slot, ordinal: opened_by.ordinal, names }
    }
}

impl Listener for Tally {
    fn on_came(&self, came: Came) {
        let Some(run) = self.run.upgrade() else { return };
        let counts = [(self.names.received, came.messages), (self.names.unread, came.forgotten)];
        count(&run, self.slot, counts.into_iter().filter(|(_, count)| *count > 0));
        let mut state = run.state.borrow_mut();
        if !state.is_warm_up(self.slot) {
            state.meter.on_received(self.ordinal, came.bytes);
        }
    }

    fn on_sent(&self) {
        let Some(run) = self.run.upgrade() else { return };
        count(&run, self.slot, [(self.names.sent, 1)]);
    }

    fn on_over(&self, Over { lasted, is_dropped }: Over) {
        let Some(run) = self.run.upgrade() else { return };
        time(&run, self.slot, self.names.duration, lasted);
        count(&run, self.slot, [(self.names.dropped, u64::from(is_dropped))]);
    }

    fn on_unmet(&self, failure: &Failure) {
        let Some(run) = self.run.upgrade() else { return };
        let mut state = run.state.borrow_mut();
        if !state.is_warm_up(self.slot) {
            state.meter.on_dropped(failure);
        }
    }
}

/// A step about something that is open ended.
pub(super) fn on_spoken(run: &Run, slot: u32, request: &FlowRequest, exchange: &Exchange) {
    let took = exchange.blocked + exchange.duration();
    let names = Session::of(request.talk.family());
    match (request.talk.word(), &exchange.result) {
        (Some(Word::Ping), Ok(_)) => time(run, slot, names.ping, took),
        (Some(Word::Open), Ok(101 | 200)) => {
            time(run, slot, names.connecting, took);
            // Nothing is a count as well.
            let others = [names.sent, names.received, names.dropped].map(|name| (name, 0));
            let others = others.into_iter().filter(|(name, _)| !name.is_empty());
            count(run, slot, others.chain([(names.opened, 1)]));
        }
        _ => {}
    }
}

/// Hears a call of gRPC that has a stream, so that its messages are counted in their own second,
/// and whether or not the call ever ends.
#[derive(Debug)]
pub(super) struct Stream {
    run: Weak<Run>,
    /// The VU, and which of its visitors.
    of: (u32, usize),
    subscribes: bool,
    counter: RefCell<Counter>,
}

impl Stream {
    /// One that sends so many messages.
    pub(super) fn begin(
        run: &Rc<Run>,
        of: (u32, usize),
        call: &FlowRequest,
        sent: u64,
    ) -> Rc<Self> {
        count(run, of.0, [(grpc::STREAMS, 1), (grpc::MSGS_SENT, sent), (grpc::MSGS_RECEIVED, 0)]);
        let (run, subscribes) = (Rc::downgrade(run), call.subscribes());
        Rc::new(Self { run, of, subscribes, counter: RefCell::default() })
    }
}

impl Tap for Stream {
    fn on_came(&self, bytes: u64, body: &[u8]) {
        let (Some(run), (slot, visitor)) = (self.run.upgrade(), self.of) else { return };
        count(&run, slot, [(grpc::MSGS_RECEIVED, self.counter.borrow_mut().on_bytes(body))]);
        let mut state = run.state.borrow_mut();
        let user =
            state.users.get_mut(slot as usize).filter(|of| self.subscribes && !of.is_warm_up);
        if let Some(sent) = user.and_then(|user| user.request(visitor).as_mut()) {
            sent.subscribed += bytes;
        }
    }
}

fn count<'a>(run: &Run, slot: u32, counts: impl IntoIterator<Item = (&'a str, u64)>) {
    let mut state = run.state.borrow_mut();
    if !state.is_warm_up(slot) {
        for (name, count) in counts {
            state.meter.on_sample(name, MetricKind::Counter, Some(count * 1_000));
        }
    }
}

/// A time in nanoseconds.
fn time(run: &Run, slot: u32, name: &str, took: u64) {
    let mut state = run.state.borrow_mut();
    if !state.is_warm_up(slot) {
        state.meter.on_sample(name, MetricKind::Trend, Some(took / 1_000));
    }
}
