//! One open connection and the requests that ride on it.
//!
//! A task of its own reads, so that a target's pings are answered and its farewell is heard while
//! nobody asks for anything. It also writes where there are several requests, all of them at once;
//! who is alone writes at once. With the last owner of a line its connection is closed: nothing
//! that was not written by then ever is.

use std::cell::{Cell, OnceCell, RefCell, RefMut};
use std::future::poll_fn;
use std::io;
use std::pin::Pin;
use std::rc::{Rc, Weak};
use std::task::{Context, Poll, Waker, ready};

use hyperscale_core::stats::ErrorClass;
use tokio::io::{AsyncRead as _, AsyncWrite as _, ReadBuf};
use tokio::task::{AbortHandle, spawn_local};

use super::client::{Broken, Client, Event};
use super::frame::Code;
use super::request;
use super::rider::Ride;
use super::riders::Riders;
use crate::clock::now_ns;
use crate::http::connection::Shared;
use crate::http::deadline::Timer;
use crate::http::exchange::Exchange;
use crate::http::failure::Failure;
use crate::http::response::ResponseParser;
use crate::http::stream::Stream;
use crate::http::tls;
use crate::http::upload::Upload;

/// So much of a body is made ready before what was is written.
const AHEAD: usize = 64 << 10;
/// An idle line keeps no more room than this for what it writes.
const KEPT: usize = 4 << 10;

/// An open connection, for whoever has a use for it.
#[derive(Debug)]
pub(crate) struct Line {
    shared: Rc<Shared>,
    wire: RefCell<Wire>,
    reader: OnceCell<AbortHandle>,
    is_secure: bool,
    /// It is for nobody else.
    is_last: Cell<bool>,
    /// When the target's certificate ends, in seconds since 1970, if somebody asks for it.
    pub(crate) certificate_ends: Option<i64>,
}

impl Drop for Line {
    fn drop(&mut self) {
        self.reader.get().into_iter().for_each(AbortHandle::abort);
    }
}

#[derive(Debug)]
struct Wire {
    /// `None` once it is closed.
    stream: Option<Stream>,
    client: Client,
    riders: Riders,
    /// How much of what the client has to say was written, and how much before that.
    begun: usize,
    written: u64,
    reader: Option<Waker>,
    /// When a response was whole last.
    answered_at: u64,
}

impl Line {
    /// A line on a connection that was just opened. Heads may have `most` bytes.
    pub(crate) fn new(shared: Rc<Shared>, stream: Stream, most: usize) -> Rc<Self> {
        let certificate_ends = stream.certificate_ends().filter(|_| shared.keeps_dates.get());
        let is_secure = stream.is_secure();
        let wire = RefCell::new(Wire {
            stream: Some(stream),
            client: Client::new(most),
            riders: Riders::default(),
            begun: 0,
            written: 0,
            reader: None,
            answered_at: 0,
        });
        let (reader, is_last) = (OnceCell::new(), Cell::new(false));
        let line = Rc::new(Self { shared, wire, reader, is_secure, is_last, certificate_ends });
        let read = Rc::downgrade(&line);
        let reader = spawn_local(poll_fn(move |cx| {
            Weak::upgrade(&read).map_or(Poll::Ready(()), |line| line.poll_read(cx))
        }));
        line.reader.get_or_init(|| reader.abort_handle());
        line
    }

    /// Whether another request may ride, if there are to be no more than `most`.
    pub(crate) fn has_room(&self, most: usize) -> bool {
        let wire = self.wire.borrow();
        !self.is_last.get() && wire.stream.is_some() && wire.client.has_room(most)
    }

    /// Whether requests ride on it, or may.
    pub(crate) fn is_open(&self) -> bool {
        let wire = self.wire.borrow();
        !self.is_last.get() && wire.stream.is_some() && wire.client.left().is_none()
    }

    /// Nobody else may ride on it.
    pub(crate) fn retire(&self) {
        self.is_last.set(true);
    }

    /// A request that began then waited in vain. Where nobody else was answered meanwhile nobody
    /// may be: others find another line.
    pub(crate) fn on_late(&self, began: u64) {
        if self.wire.borrow().answered_at < began {
            self.retire();
        }
    }

    /// Closes the connection at once.
    pub(crate) fn close(&self) {
        self.wire.borrow_mut().close(&Ride::Closed);
    }

    /// Begins a request; `parser` reads its response.
    pub(crate) fn begin(
        self: &Rc<Self>,
        parser: &mut Box<ResponseParser>,
        upload: &mut Upload<'_>,
    ) -> Seat {
        let mut wire = self.wire.borrow_mut();
        let Wire { client, riders, begun, written, .. } = &mut *wire;
        let out = upload.out;
        let head = request::head_len(out.bytes);
        let first = *written + (client.out.len() - *begun) as u64;
        let ends = out.size() == head;
        let (id, size) = client.begin(ends, |block, encoder| {
            let head = &out.bytes[..head];
            encoder.request(block, head, |block, encoder| {
                request::write(head, self.is_secure, block, encoder);
            });
        });
        upload.on_queued(head);
        let rider = riders.add(id);
        std::mem::swap(&mut rider.parser, parser);
        rider.begin(first, out.asked.tap.clone());
        rider.on_queued(size, first + size as u64, ends);
        Seat { line: self.clone(), id }
    }

    /// Reads what there is, and writes what has to be.
    fn poll_read(&self, cx: &mut Context<'_>) -> Poll<()> {
        let mut wire = self.wire.borrow_mut();
        if !wire.reader.as_ref().is_some_and(|reader| reader.will_wake(cx.waker())) {
            wire.reader = Some(cx.waker().clone());
        }
        let error = loop {
            if let Poll::Ready(Err(error)) = wire.poll_write(cx) {
                break error;
            }
            let Some(stream) = &mut wire.stream else { return Poll::Ready(()) };
            let mut buffer = self.shared.buffer();
            let mut buffer = ReadBuf::new(&mut buffer);
            match ready!(Pin::new(stream).poll_read(cx, &mut buffer)) {
                Err(error) => break error,
                Ok(()) if buffer.filled().is_empty() => {
                    wire.on_end();
                    return Poll::Ready(());
                }
                Ok(()) => wire.on_read(buffer.filled(), cx),
            }
        };
        wire.close(&tls::failure(&error).map_or(Ride::Closed, Ride::Failed));
        Poll::Ready(())
    }
}

impl Wire {
    /// Writes what there is room for.
    fn poll_write(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Some(stream) = &mut self.stream else { return Poll::Ready(Ok(())) };
        let out = &mut self.client.out;
        if out.is_empty() {
            return Poll::Ready(Ok(()));
        }
        while self.begun < out.len() {
            let bytes = ready!(Pin::new(&mut *stream).poll_write(cx, &out[self.begun..]))?;
            if bytes == 0 {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            self.begun += bytes;
            self.written += bytes as u64;
        }
        ready!(Pin::new(stream).poll_flush(cx))?;
        self.begun = 0;
        out.clear();
        out.shrink_to(KEPT);
        self.client.on_written();
        let now = now_ns();
        self.riders.iter_mut().for_each(|rider| rider.on_written(self.written, now));
        Poll::Ready(Ok(()))
    }

    fn on_read(&mut self, bytes: &[u8], cx: &mut Context<'_>) {
        let now = now_ns();
        let (riders, answered_at) = (&mut self.riders, &mut self.answered_at);
        let read = self.client.on_bytes(bytes, &mut |told| {
            if told.event == Event::Ended {
                *answered_at = now;
            }
            if let Some(rider) = riders.of(told.stream) {
                rider.on_event(told.event, told.size, now);
            }
        });
        let Err(broken) = read else { return };
        // The target may hear why, if it listens.
        let _ = self.poll_write(cx);
        let class = match broken {
            Broken::Refused(_) => ErrorClass::Limit,
            _ => ErrorClass::Protocol,
        };
        self.close(&Ride::Failed(Failure::made(class, broken.to_string())));
    }

    /// The target closed the connection.
    fn on_end(&mut self) {
        let left = self.client.left().filter(|code| *code != Code::NO_ERROR);
        self.close(&left.map_or(Ride::Closed, |code| {
            let cause = format!("the target ended the connection: {}", code.name());
            Ride::Failed(Failure::made(ErrorClass::Reset, cause))
        }));
    }

    fn close(&mut self, ride: &Ride) {
        self.stream = None;
        self.riders.iter_mut().for_each(|rider| rider.end(ride.clone()));
    }

    /// Makes ready what there is room for of a request's body.
    fn load(&mut self, id: u32, upload: &mut Upload<'_>) {
        let Some(rider) = self.riders.of(id) else { return };
        while upload.has_more() {
            let room = self.client.room(id).min(AHEAD.saturating_sub(self.client.out.len()));
            if room == 0 {
                return;
            }
            let piece = upload.next(room);
            let (length, ends) = (piece.len(), upload.ends_with(piece));
            let size = self.client.send(id, piece, ends);
            upload.on_queued(length);
            let upto = self.written + (self.client.out.len() - self.begun) as u64;
            rider.on_queued(size, upto, ends);
        }
    }
}

/// A request's place on a line. Who leaves before its response is whole has the target forget it.
#[derive(Debug)]
pub(crate) struct Seat {
    line: Rc<Line>,
    id: u32,
}

impl Seat {
    /// Goes on with the request; how it ended, once it has.
    pub(crate) fn poll(
        &self,
        cx: &mut Context<'_>,
        timer: &Timer,
        upload: &mut Upload<'_>,
        exchange: &mut Exchange,
    ) -> Poll<Ride> {
        let mut wire = self.line.wire.borrow_mut();
        let rider = wire.riders.of(self.id);
        if upload.is_paused() && rider.is_some_and(|rider| rider.parser.continues()) {
            upload.resume(timer);
        }
        wire.load(self.id, upload);
        // What is left is for the reader to write, and an error for it to hear.
        let is_left = wire.riders.are_many() || !matches!(wire.poll_write(cx), Poll::Ready(Ok(())));
        if is_left && !wire.client.out.is_empty() {
            wire.reader.iter().for_each(Waker::wake_by_ref);
        }
        let written = wire.written;
        let Some(rider) = wire.riders.of(self.id) else { return Poll::Ready(Ride::Closed) };
        rider.tell(written, upload, exchange);
        if let Some(ride) = rider.ended.take() {
            return Poll::Ready(ride);
        }
        if !rider.waker.as_ref().is_some_and(|waker| waker.will_wake(cx.waker())) {
            rider.waker = Some(cx.waker().clone());
        }
        Poll::Pending
    }

    /// Gives back what the response was read with.
    pub(crate) fn end(self, parser: &mut Box<ResponseParser>) {
        if let Some(rider) = self.line.wire.borrow_mut().riders.of(self.id) {
            std::mem::swap(&mut rider.parser, parser);
        }
    }
}

impl Drop for Seat {
    fn drop(&mut self) {
        let mut wire: RefMut<'_, Wire> = self.line.wire.borrow_mut();
        wire.riders.remove(self.id);
        wire.client.end(self.id);
        if !wire.client.out.is_empty() {
            wire.reader.iter().for_each(Waker::wake_by_ref);
        }
    }
}
