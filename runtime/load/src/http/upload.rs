//! The request's side of an exchange: how far it is written, and how far it may be.
//!
//! `head_start` bytes leave at once, the rest when [`Upload::resume`] says so, which it does after
//! [`CONTINUE_NS`] at the latest. A connection that takes nothing more does not end the exchange:
//! the reason may be a response that has come.

use std::pin::Pin;
use std::task::{Context, Poll};

use hyperscale_core::stats::ErrorClass;
use tokio::io::AsyncWrite;

use super::deadline::Timer;
use super::exchange::{Exchange, Outgoing};
use super::failure::Failure;
use crate::clock::now_ns;

/// How long a body waits for `100 Continue`, as long as with other clients.
const CONTINUE_NS: u64 = 1_000_000_000;
/// A connection that breaks so long after a request was sent had not been closed before it.
const ROUND_TRIP_NS: u64 = 50_000_000;

/// A request on its way.
#[derive(Debug)]
pub(crate) struct Upload<'a> {
    pub(crate) out: Outgoing<'a>,
    pub(crate) deadline: u64,
    /// It has a connection since then.
    connected: u64,
    /// Whether that connection was opened for it.
    is_first: bool,
    written: usize,
    size: usize,
    /// How much of it may leave.
    allowed: usize,
    /// There may be bytes that are encrypted and not sent.
    is_held: bool,
    /// When the last byte was written.
    done_at: Option<u64>,
    /// When the first byte of the response was read.
    answered_at: Option<u64>,
    /// The connection takes nothing more.
    is_broken: bool,
}

impl<'a> Upload<'a> {
    pub(crate) fn new(out: Outgoing<'a>, started: u64, deadline: u64) -> Self {
        Self {
            out,
            deadline,
            connected: started,
            is_first: false,
            written: 0,
            size: out.size(),
            allowed: out.head_start.min(out.size()),
            is_held: false,
            done_at: None,
            answered_at: None,
            is_broken: false,
        }
    }

    /// A connection was opened for it.
    pub(crate) fn on_connected(&mut self, now: u64) {
        *self = Self { connected: now, is_first: true, ..Self::new(self.out, now, self.deadline) };
    }

    /// Whether the rest waits for `100 Continue`.
    pub(crate) fn is_paused(&self) -> bool {
        self.allowed < self.size
    }

    /// A body that expects `100 Continue` is due after a while, before the deadline.
    pub(crate) fn pause(&self, timer: &Timer, now: u64) {
        if self.is_paused() {
            timer.arm(self.deadline.min(now + CONTINUE_NS));
        }
    }

    /// The rest may leave.
    pub(crate) fn resume(&mut self, timer: &Timer) {
        self.allowed = self.size;
        timer.arm(self.deadline);
    }

    /// Nothing can move: waits for what is due.
    pub(crate) fn poll_late(
        &mut self,
        cx: &Context<'_>,
        timer: &Timer,
        exchange: &Exchange,
    ) -> Poll<Result<(), Failure>> {
        if !timer.poll_expired(cx) {
            return Poll::Pending;
        }
        if !self.is_paused() {
            return Poll::Ready(Err(self.late(exchange)));
        }
        self.resume(timer);
        Poll::Ready(Ok(()))
    }

    /// Whether all of it was written.
    pub(crate) fn is_done(&self) -> bool {
        self.done_at.is_some()
    }

    /// Whether the connection is in step with the server after the response, as far as the request
    /// is concerned.
    pub(crate) fn keeps_alive(&self) -> bool {
        self.is_done() && !self.out.closes
    }

    /// Whether there is more that may leave.
    pub(crate) fn has_more(&self) -> bool {
        self.written < self.allowed
    }

    /// What leaves next, of at most so many bytes.
    pub(crate) fn next(&self, most: usize) -> &[u8] {
        self.out.piece(self.written, self.allowed.min(self.written + most))
    }

    /// Whether nothing comes after that.
    pub(crate) fn ends_with(&self, next: &[u8]) -> bool {
        self.written + next.len() == self.size
    }

    /// So many bytes of it are on their way by another hand.
    pub(crate) fn on_queued(&mut self, bytes: usize) {
        self.written += bytes;
    }

    /// Writes once; ready if there is more to write and may be room for it.
    pub(crate) fn poll_write(
        &mut self,
        mut stream: Pin<&mut impl AsyncWrite>,
        cx: &mut Context<'_>,
        exchange: &mut Exchange,
    ) -> Result<Poll<()>, Failure> {
        let rest = self.out.piece(self.written, self.allowed);
        if self.is_broken || rest.is_empty() && !self.is_held {
            return Ok(Poll::Pending);
        }
        if !rest.is_empty() {
            match stream.as_mut().poll_write(cx, rest) {
                Poll::Pending => return Ok(Poll::Pending),
                Poll::Ready(Ok(bytes)) if bytes > 0 => self.written += bytes,
                Poll::Ready(_) if self.written == 0 && !self.is_first => {
                    return Err(self.broken(exchange));
                }
                Poll::Ready(_) => self.is_broken = true,
            }
            exchange.sent = self.written as u64;
            self.is_held = true;
            if !self.is_broken && self.written < self.allowed {
                return Ok(Poll::Ready(()));
            }
        }
        match stream.poll_flush(cx) {
            Poll::Pending => return Ok(Poll::Pending),
            Poll::Ready(flushed) => self.is_broken |= flushed.is_err(),
        }
        self.is_held = false;
        if !self.is_broken && self.written == self.size {
            self.on_done(exchange, now_ns());
        }
        Ok(Poll::Pending)
    }

    /// All of it was written.
    pub(crate) fn on_done(&mut self, exchange: &mut Exchange, now: u64) {
        self.done_at = Some(now);
        if self.answered_at.is_none() {
            exchange.sending = now.saturating_sub(self.connected);
        }
    }

    /// Bytes of the response were read, or its end.
    pub(crate) fn on_read(&mut self, exchange: &mut Exchange, bytes: u64, now: u64) {
        exchange.received += bytes;
        let first = *self.answered_at.get_or_insert_with(|| {
            match self.done_at {
                Some(done) => exchange.waiting = now.saturating_sub(done),
                None => exchange.sending = now.saturating_sub(self.connected),
            }
            now
        });
        exchange.receiving = now.saturating_sub(first);
    }

    /// The connection broke.
    pub(crate) fn broken(&self, exchange: &Exchange) -> Failure {
        // A target that closes an idle connection as a request leaves is heard within a round trip.
        let had_it = now_ns().saturating_sub(exchange.ended) > ROUND_TRIP_NS;
        let cause = match (exchange.received, self.is_first || had_it) {
            (0, true) => "the target closed the connection without a response",
            (0, false) => {
                "the target closed a connection that it had kept open, as the next request came: \
                 `resend_on_close` sends it once more"
            }
            _ => "the target closed the connection before the end of its response",
        };
        Failure::fixed(ErrorClass::Reset, cause)
    }

    /// The deadline passed.
    pub(crate) fn late(&self, exchange: &Exchange) -> Failure {
        let cause = match (exchange.received, self.is_done()) {
            (0, false) => "the request was not written within the step's `timeout`",
            (0, true) => "no response came within the step's `timeout`",
            _ => "the response did not end within the step's `timeout`",
        };
        Failure::fixed(ErrorClass::Timeout, cause)
    }
}
