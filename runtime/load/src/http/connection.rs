//! What a VU has towards one host: a connection of its own, or its part in connections that others
//! use as well.
//!
//! An exchange ends with its response, before its deadline. A connection that was seen closed
//! before anything of the request was written is opened again; after the first byte nothing is ever
//! sent twice, so a keep-alive connection that the server closes at that moment is one error of
//! class
//! `reset`, unless the server itself says that it did nothing for the request. A connection that it
//! said it would close by now is not used.
//!
//! Connections of a thread share its read buffer and deadlines; an idle one owns no buffer.

use std::cell::{Cell, RefCell, RefMut};
use std::future::poll_fn;
use std::net::IpAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Poll, ready};

use hyperscale_core::plan::HttpVersion;
use hyperscale_core::stats::ErrorClass;
use rustls::ClientConfig;

use super::deadline::{Deadlines, Timer};
use super::exchange::{Exchange, Outgoing};
use super::failure::Failure;
use super::http1::Single;
use super::http2::{Line, Opened, Pool, Ride, Way};
use super::opening;
use super::response::ResponseParser;
use super::route::Route;
use super::stream::Stream;
use super::tls::Security;
use super::upload::Upload;
use crate::clock::now_ns;

/// Size of a thread's read buffer.
const READ_BYTES: usize = 64 << 10;
/// So often a request is sent for which the target says that it did nothing: as it ends a
/// connection it may have requests in hand, and others on the way.
const TRIES: u32 = 4;

/// What the connections of one thread share.
#[derive(Debug)]
pub struct Shared {
    buffer: RefCell<Box<[u8]>>,
    /// To be expired by a task of the thread.
    pub deadlines: Rc<Deadlines>,
    /// Connections know how long the target's certificate is valid.
    pub keeps_dates: Cell<bool>,
}

impl Default for Shared {
    fn default() -> Self {
        let buffer = RefCell::new(vec![0; READ_BYTES].into_boxed_slice());
        Self { buffer, deadlines: Rc::default(), keeps_dates: Cell::new(false) }
    }
}

impl Shared {
    /// What is read is in there, for as long as nobody else reads.
    pub(crate) fn buffer(&self) -> RefMut<'_, Box<[u8]>> {
        self.buffer.borrow_mut()
    }
}

/// One connection to a target, opened when first needed.
#[derive(Debug)]
pub struct Connection {
    shared: Rc<Shared>,
    timer: Timer,
    route: Rc<Route>,
    /// The address of this machine that it comes from, if somebody chose one.
    from: Option<IpAddr>,
    /// Of this connection alone, with the sessions that it may resume.
    client: Option<Arc<ClientConfig>>,
    single: Single,
    /// The lines of HTTP/2 that it may use.
    pool: Option<Rc<Pool>>,
    /// When the target's certificate ends, in seconds since 1970, if somebody asks for it.
    certificate_ends: Option<i64>,
    /// Apart, since whoever reads the response may have it meanwhile.
    parser: Box<ResponseParser>,
}

impl Connection {
    /// A connection to the first address of `route` that accepts one.
    pub fn new(shared: Rc<Shared>, route: Rc<Route>) -> Self {
        let pool = route.pool();
        Self::sharing(shared, route, pool)
    }

    /// The same, with lines that others use, too.
    pub(crate) fn sharing(shared: Rc<Shared>, route: Rc<Route>, pool: Option<Rc<Pool>>) -> Self {
        let timer = Timer::new(shared.deadlines.clone());
        let parser = Box::new(ResponseParser::new(route.max_response_size));
        let client = route.security.as_ref().map(Security::client);
        let (single, from, certificate_ends) = (Single::default(), None, None);
        Self { shared, timer, route, from, client, single, pool, certificate_ends, parser }
    }

    /// The same from this address.
    pub(crate) fn from(self, from: Option<IpAddr>) -> Self {
        Self { from, ..self }
    }

    /// The newest response, as far as it was retained.
    pub fn response(&self) -> &ResponseParser {
        &self.parser
    }

    /// The same, for somebody who reads its body.
    pub(crate) fn response_mut(&mut self) -> &mut ResponseParser {
        &mut self.parser
    }

    /// When the target's certificate ends, in seconds since 1970.
    pub fn certificate_ends(&self) -> Option<i64> {
        self.certificate_ends
    }

    /// Closes the connection; the next request opens another.
    pub fn close(&mut self) {
        self.single.close();
        self.pool.iter().for_each(|pool| pool.close());
    }

    /// Frees what the newest response left behind.
    pub fn forget_response(&mut self) {
        self.parser.forget();
    }

    /// Sends a request and reads its response, both before `deadline`.
    ///
    /// Opening a connection may take long, so the caller is asked after it whether the request may
    /// still leave; if not, nothing was sent, the connection stays open, and there is no exchange.
    pub async fn exchange(
        &mut self,
        out: Outgoing<'_>,
        (started, deadline): (u64, u64),
        permits: impl Fn(u64) -> bool,
    ) -> Option<Exchange> {
        let told = self.route.told().map(|via| via.told(out.bytes));
        let out = told.as_deref().map_or(out, |bytes| {
            let more = bytes.len() - out.bytes.len();
            Outgoing { bytes, head_start: out.head_start.saturating_add(more), ..out }
        });
        self.timer.arm(deadline);
        let mut exchange = Exchange::begun(started);
        let mut upload = Upload::new(out, started, deadline);
        let attempt = self.attempt(&mut upload, &mut exchange, permits).await;
        self.timer.disarm();
        exchange.result = attempt.transpose()?;
        exchange.ended = started + exchange.blocked + exchange.duration();
        if exchange.result.is_err() {
            self.single.close();
            exchange.on_failure(now_ns(), upload.is_done());
        }
        Some(exchange)
    }

    async fn attempt(
        &mut self,
        upload: &mut Upload<'_>,
        exchange: &mut Exchange,
        permits: impl Fn(u64) -> bool,
    ) -> Result<Option<u16>, Failure> {
        self.parser.begin(upload.out.asked);
        let started = exchange.ended;
        if poll_fn(|cx| Poll::Ready(self.single.is_open(cx, started))).await {
            upload.pause(&self.timer, started);
            match self.alone(upload, exchange).await {
                Err(failure) if exchange.sent == 0 && failure.class == ErrorClass::Reset => {
                    self.single.close();
                }
                Err(failure)
                    if failure.class == ErrorClass::Reset && self.resends(upload, exchange) =>
                {
                    self.single.close();
                    exchange.begin_again();
                    exchange.was_resent = true;
                    self.parser.begin(upload.out.asked);
                }
                ended => return ended.map(Some),
            }
        }
        let pool = self.pool.as_ref().filter(|_| !self.route.is_plain.get());
        if let Some(line) = pool.and_then(|pool| pool.open()) {
            upload.pause(&self.timer, started);
            let ride = self.ride(&line, upload, exchange).await;
            if let Some(ended) = self.on_ride(ride, upload, exchange) {
                return ended.map(Some);
            }
        }
        // Apart, since an idle VU would keep room for it.
        Box::pin(self.attempt_anew(upload, exchange, permits)).await
    }

    /// The same on a connection that has to be opened or waited for.
    async fn attempt_anew(
        &mut self,
        upload: &mut Upload<'_>,
        exchange: &mut Exchange,
        permits: impl Fn(u64) -> bool,
    ) -> Result<Option<u16>, Failure> {
        let started = exchange.ended;
        for _ in 0..TRIES {
            let found = self.find(exchange).await;
            let connected = now_ns();
            exchange.blocked = connected.saturating_sub(started);
            let found = found?;
            if !permits(connected) {
                return Ok(None);
            }
            upload.on_connected(connected);
            upload.pause(&self.timer, connected);
            let Some(line) = found else { return self.alone(upload, exchange).await.map(Some) };
            let ride = self.ride(&line, upload, exchange).await;
            if let Some(ended) = self.on_ride(ride, upload, exchange) {
                return ended.map(Some);
            }
        }
        let cause = "the target refuses requests on connections that it has accepted";
        Err(Failure::fixed(ErrorClass::Reset, cause))
    }

    /// What came of a request on a line; nothing if it is to be sent again.
    fn on_ride(
        &mut self,
        ride: Ride,
        upload: &Upload<'_>,
        exchange: &mut Exchange,
    ) -> Option<Result<u16, Failure>> {
        let was_kept = exchange.blocked == 0;
        match ride {
            Ride::Answered => return Some(Ok(self.parser.status())),
            Ride::Failed(failure) => return Some(Err(failure)),
            Ride::Unprocessed => {}
            Ride::Closed if was_kept && self.resends(upload, exchange) => {
                exchange.was_resent = true;
            }
            Ride::Closed => return Some(Err(upload.broken(exchange))),
        }
        exchange.begin_again();
        self.parser.begin(upload.out.asked);
        None
    }

    /// Whether a request that left on a kept connection, and had no answer when that closed, is
    /// sent once more.
    fn resends(&self, upload: &Upload<'_>, exchange: &Exchange) -> bool {
        let changes_nothing = ["GET ", "HEAD ", "OPTIONS "];
        let is_safe =
            || changes_nothing.iter().any(|of| upload.out.bytes.starts_with(of.as_bytes()));
        self.route.resends && exchange.received == 0 && is_safe()
    }

    /// Has a line that carries several requests, or `None` for a connection of its own.
    async fn find(&mut self, exchange: &mut Exchange) -> Result<Option<Rc<Line>>, Failure> {
        while let Some(pool) = self.pool.as_ref().filter(|_| !self.route.is_plain.get()) {
            match pool.way() {
                Way::Ride(line) => return Ok(Some(line)),
                Way::Wait(wait) => {
                    let waited = self.timer.in_time(async { Ok(wait.ended().await) }).await;
                    match waited.map_err(|_| Failure::UNANSWERED)? {
                        Opened::Line => {}
                        Opened::Alone => break,
                        Opened::Failed(failure) => return Err(failure),
                    }
                }
                Way::Open(opener) => {
                    let stream = match self.open(exchange).await {
                        Ok(stream) => stream,
                        Err(failure) => {
                            opener.on_none(Opened::Failed(failure.clone()));
                            return Err(failure);
                        }
                    };
                    if stream.agreed_on_http2() || self.route.version == HttpVersion::Http2 {
                        let most = self.route.max_response_size;
                        opener.on_line(Line::new(self.shared.clone(), stream, most));
                    } else {
                        self.route.is_plain.set(true);
                        opener.on_none(Opened::Alone);
                        self.keep(stream);
                        return Ok(None);
                    }
                }
            }
        }
        let stream = self.open(exchange).await?;
        self.keep(stream);
        Ok(None)
    }

    async fn open(&self, exchange: &mut Exchange) -> Result<Stream, Failure> {
        let (who, tunnels) = ((self.client.as_ref(), self.from), self.route.told().is_none());
        opening::open(&self.route, who, tunnels, &self.timer, exchange).await
    }

    /// The connection is for this one's requests alone.
    fn keep(&mut self, stream: Stream) {
        if self.shared.keeps_dates.get() {
            self.certificate_ends = stream.certificate_ends();
        }
        self.single.open(stream);
    }

    /// Sends a request on the own connection.
    async fn alone(
        &mut self,
        upload: &mut Upload<'_>,
        exchange: &mut Exchange,
    ) -> Result<u16, Failure> {
        let Self { shared, timer, single, parser, .. } = self;
        poll_fn(|cx| single.poll(cx, (shared, timer), parser, (upload, exchange))).await
    }

    /// Sends a request on a line that others may use as well.
    async fn ride(
        &mut self,
        line: &Rc<Line>,
        upload: &mut Upload<'_>,
        exchange: &mut Exchange,
    ) -> Ride {
        self.certificate_ends = line.certificate_ends;
        self.parser.on_line();
        let seat = line.begin(&mut self.parser, upload);
        if upload.out.closes {
            line.retire();
        }
        let ended = poll_fn(|cx| {
            loop {
                if let Poll::Ready(ride) = seat.poll(cx, &self.timer, upload, exchange) {
                    return Poll::Ready(ride);
                }
                if let Err(late) = ready!(upload.poll_late(cx, &self.timer, exchange)) {
                    line.on_late(exchange.ended);
                    return Poll::Ready(Ride::Failed(late));
                }
            }
        });
        let ended = ended.await;
        seat.end(&mut self.parser);
        ended
    }
}

#[cfg(test)]
mod tests;
