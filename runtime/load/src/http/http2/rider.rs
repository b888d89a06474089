//! A request on a connection that it shares with others, as the connection's own task sees it: what
//! came for it, when, and how it ended.

use std::rc::Rc;
use std::task::Waker;

use hyperscale_core::stats::ErrorClass;

use super::client::Event;
use crate::http::exchange::Exchange;
use crate::http::failure::Failure;
use crate::http::response::{ResponseError, ResponseParser, Tap};
use crate::http::upload::Upload;

/// How a request ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Ride {
    /// Its response is whole.
    Answered,
    Failed(Failure),
    /// The connection closed.
    Closed,
    /// The target says that it did nothing for it.
    Unprocessed,
}

#[derive(Debug)]
pub(super) struct Rider {
    pub(super) parser: Box<ResponseParser>,
    pub(super) waker: Option<Waker>,
    pub(super) ended: Option<Ride>,
    tap: Option<Rc<dyn Tap>>,
    /// Where in all that is written on the connection it begins, and how far it goes yet.
    first: u64,
    last: u64,
    /// Bytes of its frames.
    sent: u64,
    received: u64,
    /// There is nothing more of it to make ready.
    is_whole: bool,
    /// When all of it was written, when the first byte for it was read, and when the newest.
    written_at: Option<u64>,
    answered_at: Option<u64>,
    read_at: u64,
}

impl Default for Rider {
    fn default() -> Self {
        Self {
            parser: Box::new(ResponseParser::new(0)),
            waker: None,
            ended: None,
            tap: None,
            first: 0,
            last: 0,
            sent: 0,
            received: 0,
            is_whole: false,
            written_at: None,
            answered_at: None,
            read_at: 0,
        }
    }
}

impl Rider {
    /// Another request, which begins there.
    pub(super) fn begin(&mut self, first: u64, tap: Option<Rc<dyn Tap>>) {
        (self.waker, self.ended, self.tap) = (None, None, tap);
        (self.first, self.last, self.sent, self.received) = (first, first, 0, 0);
        (self.written_at, self.answered_at) = (None, None);
    }

    /// A frame of it is to be written, and with it so much on the connection; it `ends` there, or
    /// not.
    pub(super) fn on_queued(&mut self, size: usize, upto: u64, ends: bool) {
        self.sent += size as u64;
        (self.last, self.is_whole) = (upto, ends);
    }

    /// Says how far it is, when so much was written on the connection.
    pub(super) fn tell(&self, upto: u64, upload: &mut Upload<'_>, exchange: &mut Exchange) {
        exchange.sent = if upto >= self.last {
            self.sent
        } else {
            upto.saturating_sub(self.first).min(self.sent)
        };
        let sent = self.written_at.filter(|_| !upload.is_done());
        let is_early = self.answered_at.is_some_and(|at| sent.is_some_and(|sent| at < sent));
        if !is_early && let Some(at) = sent {
            upload.on_done(exchange, at);
        }
        if let Some(at) = self.answered_at {
            upload.on_read(exchange, 0, at);
            upload.on_read(exchange, self.received - exchange.received, self.read_at);
        }
        if is_early && let Some(at) = sent {
            upload.on_done(exchange, at);
        }
    }

    /// It ended, if it had not before.
    pub(super) fn end(&mut self, ride: Ride) {
        self.ended.get_or_insert(ride);
        self.wake();
    }

    pub(super) fn wake(&mut self) {
        self.waker.take().into_iter().for_each(Waker::wake);
    }

    /// So much was written on the connection by now.
    pub(super) fn on_written(&mut self, upto: u64, now: u64) {
        if !self.is_whole {
            // There is room for more of it.
            self.wake();
        } else if self.written_at.is_none() && self.last <= upto {
            self.written_at = Some(now);
        }
    }

    /// Something was read for it.
    pub(super) fn on_event(&mut self, event: Event<'_>, size: usize, now: u64) {
        if self.ended.is_some() {
            return;
        }
        if size > 0 {
            self.received += size as u64;
            self.answered_at.get_or_insert(now);
            self.read_at = now;
        }
        match (&self.tap, &event) {
            (Some(tap), Event::Head(_)) => tap.on_came(size as u64, &[]),
            (Some(tap), Event::Data(body)) if self.parser.status() == 200 => {
                tap.on_came(size as u64, body)
            }
            _ => {}
        }
        match event {
            Event::Head(bytes) | Event::Data(bytes) if !bytes.is_empty() => {
                match self.parser.feed(bytes) {
                    Err(error) => self.end(Ride::Failed(refused(error))),
                    // Its body may wait for that.
                    Ok(_) if self.parser.continues() => self.wake(),
                    Ok(_) => {}
                }
            }
            Event::Trailers(fields) => self.parser.on_trailers(fields),
            Event::Head(_) | Event::Data(_) => {}
            Event::Ended if self.parser.on_close() => self.end(Ride::Answered),
            Event::Ended => {
                let why = "its body has not the length that its head says";
                self.end(Ride::Failed(refused(ResponseError::Malformed(why))));
            }
            Event::Reset(code) => {
                let cause = format!("the target ended the request: {}", code.name());
                self.end(Ride::Failed(Failure::made(ErrorClass::Reset, cause)));
            }
            Event::Unprocessed => self.end(Ride::Unprocessed),
            Event::Refused(error) => self.end(Ride::Failed(refused(error))),
            Event::Room => self.wake(),
        }
    }
}

/// Why a response is not taken.
fn refused(error: ResponseError) -> Failure {
    match error {
        ResponseError::Malformed(why) => {
            let cause = format!("the response breaks the rules of HTTP/2: {why}");
            Failure::made(ErrorClass::Protocol, cause)
        }
        error @ ResponseError::TooLarge { .. } => {
            Failure::made(ErrorClass::Limit, error.to_string())
        }
    }
}
