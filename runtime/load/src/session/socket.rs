//! What is open, a WebSocket or a response with events: what is said on it, and what came.
//!
//! A task of its own reads, so that pings are answered and messages are there when somebody asks
//! for them. Dropping it says goodbye as far as there is room, and closes the connection.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::VecDeque;
use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::rc::{Rc, Weak};
use std::task::{Context, Poll, Waker, ready};

use hyperscale_core::stats::ErrorClass;
use tokio::io::{AsyncRead as _, AsyncWrite as _, ReadBuf};
use tokio::task::{AbortHandle, spawn_local};

use super::Listener;
use super::channel::Way;
use super::events::Events;
use super::frame::{Broken, Frames, Heard, Said, write};
use crate::boot;
use crate::clock::now_ns;
use crate::http::connection::Shared;
use crate::http::failure::Failure;
use crate::http::stream::Stream;

/// So many messages, or so many bytes, wait for somebody who asks for them; of more the oldest are
/// forgotten.
const KEPT_MAX: usize = 1_000;
const KEPT_BYTES_MAX: usize = 16 << 20;
/// Whoever waits for more events waits in vain.
const OVER: Failure = Failure::fixed(ErrorClass::Reset, "the target has no more events to send");
/// What a goodbye says that has nothing to say.
pub(super) const NORMAL: u16 = 1000;

/// Who reads what comes.
#[derive(Debug)]
pub(super) enum Reader {
    WebSocket(Frames),
    /// Nothing is said there.
    Events(Events),
}

impl Reader {
    fn on_bytes(&mut self, bytes: &[u8], hear: impl FnMut(Heard)) -> Result<(), Broken> {
        match self {
            Self::WebSocket(frames) => frames.on_bytes(bytes, hear),
            Self::Events(events) => events.on_bytes(bytes, hear),
        }
    }
}

/// A message, and when it came.
#[derive(Debug)]
pub(crate) struct Message {
    /// What is read before it.
    pub(super) head: Option<Vec<u8>>,
    pub(crate) bytes: Vec<u8>,
    pub(crate) came_at: u64,
    /// Its place among all that came, from 1.
    place: u64,
}

#[derive(Debug)]
pub(crate) struct Socket {
    shared: Rc<Shared>,
    listener: Box<dyn Listener>,
    is_read: bool,
    /// When it was opened.
    since: u64,
    wire: RefCell<Wire>,
    /// Its listener knows that it is over.
    is_told: Cell<bool>,
    reader: OnceCell<AbortHandle>,
}

#[derive(Debug)]
struct Wire {
    /// `None` once it is closed.
    stream: Option<Stream>,
    frames: Reader,
    out: Vec<u8>,
    /// How much of that was written.
    begun: usize,
    mask: u64,
    messages: VecDeque<Message>,
    /// The bytes of those.
    kept: usize,
    /// How many came.
    heard: u64,
    /// Pings that were answered.
    pongs: u64,
    /// Goodbye was said.
    has_parted: bool,
    /// Why it ended.
    ended: Option<Failure>,
    /// How, until that was told.
    over: Option<Over>,
    /// That, if its VU did not expect it and no step has failed for it.
    unmet: Option<Failure>,
    since: u64,
    reader: Option<Waker>,
    user: Option<Waker>,
}

/// What came at once.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Came {
    pub(crate) messages: u64,
    pub(crate) bytes: u64,
    /// Messages that nobody read in time.
    pub(crate) forgotten: u64,
}

/// How a WebSocket ended.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Over {
    /// For how long it was open, nanoseconds.
    pub(crate) lasted: u64,
    /// The target ended it, and not with 1000, before its VU did.
    pub(crate) is_dropped: bool,
}

impl Drop for Socket {
    fn drop(&mut self) {
        self.reader.get().into_iter().for_each(AbortHandle::abort);
        let wire = self.wire.get_mut();
        if wire.stream.is_some() {
            wire.say(Said::Close(NORMAL));
            // Nobody waits for a connection that has no room for it.
            let _ = wire.poll_write(&mut Context::from_waker(Waker::noop()));
        }
        let since = self.since;
        let lasted = move || Over { lasted: now_ns().saturating_sub(since), is_dropped: false };
        let over = wire.over.take();
        if !self.is_told.get() {
            self.listener.on_over(over.unwrap_or_else(lasted));
        }
        if let Some(failure) = &wire.unmet {
            self.listener.on_unmet(failure);
        }
    }
}

impl Socket {
    /// One on a connection that has just become one, and what has come on it already.
    pub(super) fn new(way: Way<'_>, frames: Reader, stream: Stream, came: &[u8]) -> Rc<Self> {
        let since = now_ns();
        let wire = Wire {
            stream: Some(stream),
            frames,
            out: Vec::new(),
            begun: 0,
            mask: boot::entropy() | 1,
            messages: VecDeque::new(),
            kept: 0,
            heard: 0,
            pongs: 0,
            has_parted: false,
            ended: None,
            over: None,
            unmet: None,
            since,
            reader: None,
            user: None,
        };
        let socket = Rc::new(Self {
            shared: way.shared.clone(),
            listener: way.listener,
            is_read: way.is_read,
            since,
            wire: RefCell::new(wire),
            is_told: Cell::new(false),
            reader: OnceCell::new(),
        });
        socket.on_read(came);
        let read = Rc::downgrade(&socket);
        let reader = spawn_local(poll_fn(move |cx| {
            Weak::upgrade(&read).map_or(Poll::Ready(()), |socket| socket.poll_read(cx))
        }));
        socket.reader.get_or_init(|| reader.abort_handle());
        socket
    }

    /// Says something; how many bytes that takes.
    pub(super) fn say(&self, said: Said<'_>) -> u64 {
        let bytes = self.wire.borrow_mut().say(said);
        if bytes > 0 && matches!(said, Said::Text(_) | Said::Binary(_)) {
            self.listener.on_sent();
        }
        bytes
    }

    /// Ready once all that was said is written, or cannot be.
    pub(super) fn poll_said(&self, cx: &mut Context<'_>) -> Poll<Result<(), Failure>> {
        let mut wire = self.wire.borrow_mut();
        if let Some(ended) = &wire.ended {
            return Poll::Ready(Err(ended.clone()));
        }
        let written = wire.poll_write(cx);
        if written.is_pending() {
            wire.user = Some(cx.waker().clone());
            // It has the last word about when there is room.
            wire.reader.iter().for_each(Waker::wake_by_ref);
        }
        ready!(written).map_err(|error| wire.end(broken(&error)))?;
        Poll::Ready(Ok(()))
    }

    /// A step has failed, and says why it is over, if it is.
    pub(super) fn on_failed(&self) {
        self.wire.borrow_mut().unmet = None;
    }

    /// The place that the next message will have.
    pub(super) fn next(&self) -> u64 {
        self.wire.borrow().heard + 1
    }

    /// Whether the target has closed it in order.
    pub(super) fn is_closed(&self) -> bool {
        let wire = self.wire.borrow();
        wire.has_parted && wire.ended.is_some()
    }

    /// Whether nothing more comes, for whatever reason.
    pub(super) fn has_ended(&self) -> bool {
        self.wire.borrow().ended.is_some()
    }

    /// The oldest message that is `wanted`, from a place on, which moves behind all that were
    /// looked at. Others stay for whoever asks for them.
    pub(super) fn poll_message(
        &self,
        cx: &Context<'_>,
        from: &Cell<u64>,
        wanted: impl Fn(&[u8]) -> bool,
    ) -> Poll<Result<Message, Failure>> {
        let mut wire = self.wire.borrow_mut();
        let first = wire.messages.partition_point(|message| message.place < from.get());
        let found = wire.messages.range(first..).position(|message| wanted(&message.bytes));
        if let Some(message) = found.and_then(|at| wire.messages.remove(first + at)) {
            wire.kept -= message.bytes.len();
            return Poll::Ready(Ok(message));
        }
        from.set(wire.heard + 1);
        wire.wait(cx)
    }

    /// Ready with how many pings were answered, once those are more than so many.
    pub(super) fn poll_pongs(&self, cx: &Context<'_>, known: u64) -> Poll<Result<u64, Failure>> {
        let mut wire = self.wire.borrow_mut();
        if wire.pongs > known { Poll::Ready(Ok(wire.pongs)) } else { wire.wait(cx) }
    }

    /// Ready once the other side has said goodbye, or is gone.
    pub(super) fn poll_ended(&self, cx: &Context<'_>) -> Poll<()> {
        self.wire.borrow_mut().wait::<()>(cx).map(|_| ())
    }

    fn on_read(&self, bytes: &[u8]) {
        let came = self.wire.borrow_mut().on_read(bytes, self.is_read);
        self.listener.on_came(came);
    }

    fn poll_read(&self, cx: &mut Context<'_>) -> Poll<()> {
        let read = self.poll_stream(cx);
        let over = self.wire.borrow_mut().over.take();
        if let Some(over) = over.filter(|_| !self.is_told.replace(true)) {
            self.listener.on_over(over);
        }
        read
    }

    fn poll_stream(&self, cx: &mut Context<'_>) -> Poll<()> {
        let mut wire = self.wire.borrow_mut();
        if !wire.reader.as_ref().is_some_and(|reader| reader.will_wake(cx.waker())) {
            wire.reader = Some(cx.waker().clone());
        }
        loop {
            if let Poll::Ready(Err(error)) = wire.poll_write(cx) {
                wire.end(broken(&error));
            }
            let Some(stream) = &mut wire.stream else { return Poll::Ready(()) };
            let mut buffer = self.shared.buffer();
            let mut buffer = ReadBuf::new(&mut buffer);
            match ready!(Pin::new(stream).poll_read(cx, &mut buffer)) {
                Ok(()) if !buffer.filled().is_empty() => {
                    drop(wire);
                    self.on_read(buffer.filled());
                    wire = self.wire.borrow_mut();
                }
                Ok(()) => wire.on_end(),
                Err(error) => {
                    wire.end(broken(&error));
                }
            }
        }
    }
}

fn broken(error: &io::Error) -> Failure {
    crate::http::tls::failure(error)
        .unwrap_or_else(|| Failure::fixed(ErrorClass::Reset, "the connection of a WebSocket broke"))
}

impl Wire {
    /// Says nothing after a goodbye.
    fn say(&mut self, said: Said<'_>) -> u64 {
        if self.has_parted || self.ended.is_some() {
            return 0;
        }
        self.has_parted = matches!(said, Said::Close(_));
        if let Reader::Events(_) = &self.frames {
            // Who only listens leaves without a word.
            self.end(OVER);
            return 0;
        }
        // Any change will do: nobody in between can guess what bytes will be sent.
        self.mask = self.mask.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        let before = self.out.len();
        write(&mut self.out, said, (self.mask >> 32) as u32);
        (self.out.len() - before) as u64
    }

    fn poll_write(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Some(stream) = &mut self.stream else { return Poll::Ready(Ok(())) };
        if self.out.is_empty() {
            return Poll::Ready(Ok(()));
        }
        while self.begun < self.out.len() {
            let bytes = ready!(Pin::new(&mut *stream).poll_write(cx, &self.out[self.begun..]))?;
            if bytes == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.begun += bytes;
        }
        ready!(Pin::new(stream).poll_flush(cx))?;
        self.begun = 0;
        self.out.clear();
        self.out.shrink_to(4 << 10);
        self.user.take().into_iter().for_each(Waker::wake);
        Poll::Ready(Ok(()))
    }

    fn on_read(&mut self, bytes: &[u8], is_read: bool) -> Came {
        let came_at = now_ns();
        let mut came = Came { bytes: bytes.len() as u64, ..Came::default() };
        let mut all = Vec::new();
        let read = self.frames.on_bytes(bytes, |heard| all.push(heard));
        for heard in all {
            let (head, message) = match heard {
                Heard::Message(bytes) => (None, bytes),
                Heard::Event { head, data } => (Some(head), data),
                other => {
                    self.on_word(other);
                    continue;
                }
            };
            came.messages += 1;
            self.heard += 1;
            if is_read {
                self.kept += message.len();
                let place = self.heard;
                self.messages.push_back(Message { head, bytes: message, came_at, place });
                came.forgotten += self.forget();
            }
        }
        if let Err(error) = read {
            let is_dropped = !self.has_parted;
            if let Reader::WebSocket(_) = self.frames {
                self.say(Said::Close(error.code()));
            }
            let class = match error {
                Broken::Rules(_) | Broken::Text => ErrorClass::Protocol,
                Broken::TooLong(_) => ErrorClass::Limit,
            };
            self.finish(Failure::made(class, error.to_string()), is_dropped);
        }
        self.user.take().into_iter().for_each(Waker::wake);
        came
    }

    /// Something came that is no message.
    fn on_word(&mut self, heard: Heard) {
        match heard {
            Heard::Ping(payload) => {
                self.say(Said::Pong(&payload));
            }
            Heard::Pong => self.pongs += 1,
            Heard::Close(code, reason) => {
                let is_dropped = !self.has_parted && code != Some(NORMAL);
                self.say(Said::Close(code.unwrap_or(NORMAL)));
                let code = code.map_or("no code".to_owned(), |code| code.to_string());
                let words = format!("the target closed the WebSocket: {code} {reason}");
                let cause = words.trim_end().to_owned();
                self.finish(Failure::made(ErrorClass::Reset, cause), is_dropped);
            }
            Heard::End => {
                self.end_in_order();
            }
            Heard::Message(_) | Heard::Event { .. } => {}
        }
    }

    /// There is nothing more to hear, as it should be.
    fn end_in_order(&mut self) {
        self.finish(OVER, false);
        (self.stream, self.has_parted) = (None, true);
    }

    /// The connection was closed.
    fn on_end(&mut self) {
        let is_in_order = matches!(&self.frames, Reader::Events(events) if events.end_with_it());
        if is_in_order {
            self.end_in_order();
        }
        let cause = match self.frames {
            Reader::WebSocket(_) => "the target closed the connection of a WebSocket",
            Reader::Events(_) => "the target closed the connection amid its events",
        };
        self.end(Failure::fixed(ErrorClass::Reset, cause));
    }

    /// Makes room for the newest message; how many others were forgotten.
    fn forget(&mut self) -> u64 {
        let mut forgotten = 0;
        while self.messages.len() > 1
            && (self.messages.len() > KEPT_MAX || self.kept > KEPT_BYTES_MAX)
        {
            let oldest = self.messages.pop_front();
            self.kept -= oldest.map_or(0, |message| message.bytes.len());
            forgotten += 1;
        }
        forgotten
    }

    fn end(&mut self, why: Failure) -> Failure {
        self.stream = None;
        self.finish(why.clone(), !self.has_parted);
        self.user.take().into_iter().for_each(Waker::wake);
        self.ended.clone().unwrap_or(why)
    }

    /// Whatever ends it first counts.
    fn finish(&mut self, why: Failure, is_dropped: bool) {
        if self.ended.is_none() {
            let lasted = now_ns().saturating_sub(self.since);
            self.over = Some(Over { lasted, is_dropped });
            self.unmet = Some(why.clone()).filter(|_| is_dropped);
            self.ended = Some(why);
        }
    }

    /// Nothing that was asked for is there: why nothing will be, or whom to wake.
    fn wait<T>(&mut self, cx: &Context<'_>) -> Poll<Result<T, Failure>> {
        if let Some(ended) = &self.ended {
            return Poll::Ready(Err(ended.clone()));
        }
        self.user = Some(cx.waker().clone());
        Poll::Pending
    }
}
