//! One keep-alive connection of HTTP/1.1, which carries one exchange at a time.
//!
//! Both directions are open at once: while a request is written, what has come of the response is
//! read, so neither an early answer nor one that is as long as the request is ever stuck. A
//! response that is complete before its request is the answer, and the connection is closed.
//!
//! The clock is read twice per exchange whose response arrives in one read: after writing, and
//! after reading.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use hyperscale_core::stats::ErrorClass;
use tokio::io::{AsyncRead as _, ReadBuf};

use super::connection::Shared;
use super::deadline::Timer;
use super::exchange::Exchange;
use super::failure::Failure;
use super::response::{Parsed, ResponseError, ResponseParser};
use super::stream::Stream;
use super::tls;
use super::upload::Upload;
use crate::clock::now_ns;

/// A connection is not used in the last of the time for which the server keeps it idle.
const IDLE_MARGIN_NS: u64 = 500_000_000;

/// The connection, while there is one.
#[derive(Debug, Default)]
pub(super) struct Single {
    pub(super) stream: Option<Stream>,
    /// The server may close it from then on.
    kept_until: u64,
}

impl Single {
    /// Takes over a connection that was just opened.
    pub(super) fn open(&mut self, stream: Stream) {
        (self.stream, self.kept_until) = (Some(stream), u64::MAX);
    }

    pub(super) fn close(&mut self) {
        self.stream = None;
    }

    /// Whether the connection may carry a request.
    pub(super) fn is_open(&mut self, cx: &mut Context<'_>, now: u64) -> bool {
        let Some(stream) = &mut self.stream else { return false };
        let open = now < self.kept_until && stream.is_idle(cx);
        if !open {
            self.stream = None;
        }
        open
    }

    /// Writes what there is room for and reads what there is, until the response is complete; its
    /// status.
    pub(super) fn poll(
        &mut self,
        cx: &mut Context<'_>,
        (shared, timer): (&Shared, &Timer),
        parser: &mut ResponseParser,
        (upload, exchange): (&mut Upload<'_>, &mut Exchange),
    ) -> Poll<Result<u16, Failure>> {
        loop {
            let stream = self.stream.as_mut().ok_or_else(|| upload.broken(exchange))?;
            let has_room = upload.poll_write(Pin::new(stream), cx, exchange)?.is_ready();
            match poll_read(stream, cx, shared, parser, upload.is_done()) {
                Poll::Ready(read) => {
                    let (bytes, progress) = read?.ok_or_else(|| upload.broken(exchange))?;
                    let now = now_ns();
                    upload.on_read(exchange, bytes as u64, now);
                    if upload.is_paused() && parser.continues() {
                        upload.resume(timer);
                    }
                    if let Parsed::Complete { reusable } = progress {
                        self.on_complete(reusable && upload.keeps_alive(), parser, now);
                        return Poll::Ready(Ok(parser.status()));
                    }
                    // Nobody wakes a thread that a target keeps busy with an endless response.
                    if now >= upload.deadline {
                        return Poll::Ready(Err(upload.late(exchange)));
                    }
                }
                Poll::Pending if has_room => {}
                Poll::Pending => ready!(upload.poll_late(cx, timer, exchange))?,
            }
        }
    }

    fn on_complete(&mut self, is_reusable: bool, parser: &ResponseParser, now: u64) {
        if !is_reusable {
            self.stream = None;
        }
        self.kept_until = parser.idle_secs().map_or(u64::MAX, |seconds| {
            (now + u64::from(seconds) * 1_000_000_000).saturating_sub(IDLE_MARGIN_NS)
        });
    }
}

/// One read into the thread's buffer, parsed before the buffer is anyone else's: how many bytes,
/// and what they made of the response. `None`: the connection broke.
fn poll_read(
    stream: &mut Stream,
    cx: &mut Context<'_>,
    shared: &Shared,
    parser: &mut ResponseParser,
    is_sent: bool,
) -> Poll<Result<Option<(usize, Parsed)>, Failure>> {
    let mut buffer = shared.buffer();
    let mut buffer = ReadBuf::new(&mut buffer);
    let read: io::Result<()> = ready!(Pin::new(stream).poll_read(cx, &mut buffer));
    let bytes = buffer.filled();
    if !bytes.is_empty() {
        let fed = parser.feed(bytes).map(|progress| Some((bytes.len(), progress)));
        return Poll::Ready(fed.map_err(refused));
    }
    if let Some(failure) = read.as_ref().err().and_then(tls::failure) {
        return Poll::Ready(Err(failure));
    }
    // A server that closes without reading all of a request resets the connection.
    let in_order = read.is_ok() || !is_sent;
    let ends = in_order && parser.on_close();
    Poll::Ready(Ok(ends.then_some((0, Parsed::Complete { reusable: false }))))
}

fn refused(error: ResponseError) -> Failure {
    let class = match error {
        ResponseError::Malformed(_) => ErrorClass::Protocol,
        ResponseError::TooLarge { .. } => ErrorClass::Limit,
    };
    Failure::made(class, error.to_string())
}
