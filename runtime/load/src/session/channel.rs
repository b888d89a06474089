//! What a visitor has open: each step about it is an exchange, and what that waited for is read
//! like any response.

use std::cell::Cell;
use std::future::{Future, poll_fn};
use std::io;
use std::net::IpAddr;
use std::rc::Rc;

use data_encoding::BASE64;
use hyperscale_core::plan::Word;
use hyperscale_core::stats::ErrorClass;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::Listener;
use super::events::Events;
use super::frame::{Frames, Said};
use super::socket::{NORMAL, Reader, Socket};
use crate::boot;
use crate::clock::now_ns;
use crate::http::connection::Shared;
use crate::http::deadline::Timer;
use crate::http::exchange::Exchange;
use crate::http::failure::Failure;
use crate::http::opening;
use crate::http::response::{Asked, Parsed, ResponseParser};
use crate::http::route::Route;
use crate::http::stream::Stream;

/// What proves that a server read the key (RFC 6455, section 1.3).
const PROOF: &str = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
/// More bytes have the end of a head in them.
const HEAD_MAX: usize = 64 << 10;
/// A message is read like a response with this head.
pub(crate) const HEAD: &[u8] = b"HTTP/1.1 200 \r\n\r\n";
/// What a target has read of one that has gone is nobody's business any more.
const SILENT: Failure =
    Failure::fixed(ErrorClass::Timeout, "no answer came within the step's `timeout`");

const CLOSED: Failure =
    Failure::fixed(ErrorClass::Reset, "the target closed the connection before it had answered");

/// No time that is measured is shorter, nanoseconds.
const SHORTEST: u64 = 1_000;

/// A target has so long to close a WebSocket that is closed, nanoseconds.
const PARTING_MAX: u64 = 1_000_000_000;

/// Messages came, and not the one that was waited for.
const OTHERS: Failure = Failure::fixed(
    ErrorClass::Timeout,
    "messages came within the step's `timeout`, but none with the text that it expects",
);

/// How a target is reached.
pub(crate) struct Way<'a> {
    pub(crate) shared: &'a Rc<Shared>,
    pub(crate) route: &'a Route,
    pub(crate) from: Option<IpAddr>,
    /// Some step waits for messages: they are kept for it.
    pub(crate) is_read: bool,
    /// To Server-Sent Events, and speaks on no WebSocket.
    pub(crate) listens: bool,
    pub(crate) listener: Box<dyn Listener>,
}

#[derive(Debug)]
pub(crate) struct Channel {
    timer: Timer,
    socket: Option<Rc<Socket>>,
    /// It is the VU's own, and no iteration's.
    pub(crate) is_settled: bool,
    /// The newest step that found nothing open, since the last that tried to open something.
    missed: Option<usize>,
    pongs: u64,
    /// How long the newest message is, or the response with which a WebSocket was opened.
    size: u64,
    parser: ResponseParser,
}

impl Channel {
    /// None is open yet. Answers have at most `most` bytes.
    pub(crate) fn new(shared: &Shared, most: usize) -> Self {
        let timer = Timer::new(shared.deadlines.clone());
        let parser = ResponseParser::new(most);
        Self { timer, socket: None, is_settled: false, missed: None, pongs: 0, size: 0, parser }
    }

    /// How many bytes the newest exchange brought.
    pub(crate) fn size(&self) -> u64 {
        self.size
    }

    /// What the newest exchange brought.
    pub(crate) fn response(&self) -> &ResponseParser {
        &self.parser
    }

    /// Frees that.
    pub(crate) fn forget_response(&mut self) {
        self.parser.forget();
    }

    /// What is open becomes the VU's own. Whether anything is.
    pub(crate) fn keep(&mut self) -> bool {
        self.is_settled = self.socket.is_some();
        self.is_settled
    }

    /// Whether the VU's own has ended, and no step asked for that.
    pub(crate) fn is_lost(&self) -> bool {
        self.is_settled && self.socket.as_deref().is_some_and(Socket::has_ended)
    }

    /// Closes what is open, and gives the target a moment to do so as well: it may not have read
    /// yet what was said last.
    pub(crate) async fn part(&mut self) {
        self.is_settled = false;
        let Some(socket) = self.socket.take() else { return };
        socket.say(Said::Close(NORMAL));
        self.timer.arm(now_ns().saturating_add(PARTING_MAX));
        let parted = async {
            let _ = poll_fn(|cx| socket.poll_said(cx)).await;
            poll_fn(|cx| socket.poll_ended(cx)).await;
        };
        // Who does not answer has had the time for it.
        let _ = late(&self.timer, parted).await;
        self.timer.disarm();
    }

    /// Opens something with a request of HTTP/1.1 that asks for it. The caller is asked before
    /// it leaves whether it still may: if not, there is no exchange.
    pub(crate) async fn open(
        &mut self,
        way: Way<'_>,
        (request, asked): (&[u8], &Asked),
        (started, deadline): (u64, u64),
        permits: impl Fn(u64) -> bool,
    ) -> Option<Exchange> {
        self.timer.arm(deadline);
        let mut exchange = Exchange::begun(started);
        self.parser.begin(asked);
        self.missed = None;
        // A proxy passes on events as it does any response, and no upgrade.
        let told = way.route.told().filter(|_| way.listens).map(|via| via.told(request));
        let (request, tunnels) = (told.as_deref().unwrap_or(request), told.is_none());
        let client = way.route.security.as_ref().map(|security| security.client_of_http1());
        let opening = opening::open(
            way.route,
            (client.as_ref(), way.from),
            tunnels,
            &self.timer,
            &mut exchange,
        );
        let opened = Box::pin(opening).await;
        let connected = now_ns();
        exchange.blocked = connected.saturating_sub(started);
        exchange.result = match opened {
            Err(failure) => Err(failure),
            Ok(_) if !permits(connected) => return None,
            Ok(stream) => self.upgrade(way, stream, request, &mut exchange).await,
        };
        self.end(&mut exchange, false);
        Some(exchange)
    }

    async fn upgrade(
        &mut self,
        way: Way<'_>,
        mut stream: Stream,
        request: &[u8],
        exchange: &mut Exchange,
    ) -> Result<u16, Failure> {
        if way.listens {
            return self.listen(way, stream, request, exchange).await;
        }
        let key = [boot::entropy().to_le_bytes(), boot::entropy().to_le_bytes()].concat();
        let key = BASE64.encode(&key);
        let head = request.strip_suffix(b"\r\n").unwrap_or(request);
        let line = format!("Sec-WebSocket-Key: {key}\r\n\r\n");
        let request = [head, line.as_bytes()].concat();
        let (answer, head) = self.ask(&mut stream, (&request, |_| false), exchange).await?;
        let status = self.parser.status();
        if status == 101 {
            agree(&answer[..head], &key)?;
            let reader = Reader::WebSocket(Frames::new(way.route.max_response_size));
            self.settle(Socket::new(way, reader, stream, &answer[head..]), head, exchange);
        }
        Ok(status)
    }

    /// Asks for Server-Sent Events.
    async fn listen(
        &mut self,
        way: Way<'_>,
        mut stream: Stream,
        request: &[u8],
        exchange: &mut Exchange,
    ) -> Result<u16, Failure> {
        let most = way.route.max_response_size;
        let has_any = |response: &ResponseParser| Events::of(response, most).is_some();
        let (answer, head) = self.ask(&mut stream, (request, has_any), exchange).await?;
        let status = self.parser.status();
        if let Some(events) = Events::of(&self.parser, most) {
            let reader = Reader::Events(events);
            self.settle(Socket::new(way, reader, stream, &answer[head..]), head, exchange);
        } else if status == 200 {
            let kind = self.parser.values("content-type").concat();
            let kind = String::from_utf8_lossy(&kind).into_owned();
            let cause = format!("the target answers with `{kind}` and not with events");
            return Err(Failure::made(ErrorClass::Protocol, cause));
        }
        Ok(status)
    }

    /// Something is open, by a response whose head is so long.
    fn settle(&mut self, socket: Rc<Socket>, head: usize, exchange: &mut Exchange) {
        exchange.received = head as u64;
        self.size = exchange.received;
        self.socket = Some(socket);
        (self.pongs, self.is_settled) = (0, false);
    }

    /// Sends a request; what came, and where the head of the response ends. Whose head `goes_on` is
    /// not read to its end.
    async fn ask(
        &mut self,
        stream: &mut Stream,
        (request, goes_on): (&[u8], impl Fn(&ResponseParser) -> bool),
        exchange: &mut Exchange,
    ) -> Result<(Vec<u8>, usize), Failure> {
        let began = now_ns();
        in_time(&self.timer, stream.write_all(request)).await?;
        exchange.sent = request.len() as u64;
        let sent = now_ns();
        exchange.sending = sent.saturating_sub(began);
        let answered = self.answer(stream, goes_on, exchange).await;
        exchange.waiting = now_ns().saturating_sub(sent);
        self.size = exchange.received;
        answered
    }

    /// Reads the whole response, and what may have followed it; all that came, and where its head
    /// ends.
    async fn answer(
        &mut self,
        stream: &mut Stream,
        goes_on: impl Fn(&ResponseParser) -> bool,
        exchange: &mut Exchange,
    ) -> Result<(Vec<u8>, usize), Failure> {
        let (mut answer, mut head, mut read) = (Vec::new(), 0, 0);
        loop {
            if in_time(&self.timer, stream.read_buf(&mut answer)).await? == 0 {
                return if self.parser.on_close() { Ok((answer, head)) } else { Err(CLOSED) };
            }
            exchange.received = answer.len() as u64;
            if head == 0 {
                let end = answer.windows(4).position(|four| four == b"\r\n\r\n");
                let Some(end) = end else {
                    if answer.len() > HEAD_MAX {
                        return Err(Failure::fixed(ErrorClass::Protocol, "a head without an end"));
                    }
                    continue;
                };
                head = end + 4;
            }
            // What follows a head that agrees is no part of a response.
            for upto in [head, answer.len()] {
                let fed = self.parser.feed(&answer[read..upto.max(read)]);
                read = upto.max(read);
                let fed =
                    fed.map_err(|error| Failure::made(ErrorClass::Protocol, error.to_string()))?;
                let is_whole = matches!(fed, Parsed::Complete { .. });
                if is_whole || read == head && goes_on(&self.parser) {
                    return Ok((answer, head));
                }
            }
        }
    }

    /// Says something on what is open, and waits for what belongs to it.
    pub(crate) async fn speak(
        &mut self,
        (word, payload): (Word, &[u8]),
        asked: &Asked,
        (started, deadline): (u64, u64),
    ) -> Exchange {
        let mut exchange = Exchange::begun(started);
        self.parser.begin(asked);
        self.size = 0;
        let Some(socket) = self.socket.clone() else {
            let cause = "nothing is open: the step that opened it failed, or the target closed it";
            return Exchange::unsent(Failure::fixed(ErrorClass::Unsent, cause), started);
        };
        let was_over = socket.has_ended();
        self.timer.arm(deadline);
        exchange.result = self.exchange(&socket, (word, payload), asked, &mut exchange).await;
        if exchange.result.is_err() {
            socket.on_failed();
        }
        self.end(&mut exchange, true);
        match exchange.result {
            // It waited for nothing: as a duration, it would make the target look fast.
            Err(failure) if was_over => Exchange::unsent(failure, exchange.ended),
            _ => exchange,
        }
    }

    /// The step at this place has failed. Whether it did so before for want of anything open: it
    /// is in a loop then, which would go round as fast as the processor.
    pub(crate) fn is_stuck_at(&mut self, ordinal: usize) -> bool {
        if self.socket.as_deref().is_some_and(|socket| !socket.has_ended()) {
            return false;
        }
        self.missed.replace(ordinal).is_some_and(|before| before >= ordinal)
    }

    async fn exchange(
        &mut self,
        socket: &Socket,
        (word, payload): (Word, &[u8]),
        asked: &Asked,
        exchange: &mut Exchange,
    ) -> Result<u16, Failure> {
        let began = exchange.ended;
        let said = match word {
            Word::Message { is_binary: true, .. } => Some(Said::Binary(payload)),
            Word::Message { .. } if payload.is_empty() => None,
            Word::Message { .. } => Some(Said::Text(payload)),
            Word::Ping => Some(Said::Ping(payload)),
            Word::Close(code) => Some(Said::Close(code)),
            Word::Open => None,
        };
        // Whatever answers it comes after it.
        let from = if said.is_some() { socket.next() } else { 1 };
        exchange.sent = said.map_or(0, |said| socket.say(said));
        let written = late(&self.timer, poll_fn(|cx| socket.poll_said(cx))).await?;
        // Who closes what the target has closed has what it wanted, and what came before that can
        // be read.
        if said.is_some() && !(matches!(word, Word::Close(_)) && socket.is_closed()) {
            written?;
        }
        let sent = now_ns();
        exchange.sending = sent.saturating_sub(began);
        let mut message = None;
        match word {
            Word::Message { waits: true, .. } => {
                let wanted = |bytes: &[u8]| {
                    asked.text.as_ref().is_none_or(|text| text.find(bytes).is_some())
                };
                let seen = Cell::new(from);
                let came = late(&self.timer, poll_fn(|cx| socket.poll_message(cx, &seen, wanted)));
                let why = |silent| if seen.get() > from { OTHERS } else { silent };
                message = Some(came.await.map_err(why)??);
            }
            Word::Ping => {
                let known = self.pongs;
                self.pongs =
                    late(&self.timer, poll_fn(|cx| socket.poll_pongs(cx, known))).await??;
            }
            Word::Close(_) => {
                late(&self.timer, poll_fn(|cx| socket.poll_ended(cx))).await?;
            }
            Word::Message { waits: false, .. } | Word::Open => {}
        }
        let (head, bytes, came_at) = message
            .map_or((None, Vec::new(), now_ns()), |came| (came.head, came.bytes, came.came_at));
        // One that was there already took no time, but was waited for.
        exchange.waiting = came_at.saturating_sub(sent).max(SHORTEST);
        self.size = bytes.len() as u64;
        self.parser.on_line();
        let head = head.as_deref().unwrap_or(HEAD);
        let read = self.parser.feed(head).and_then(|_| self.parser.feed(&bytes));
        read.map_err(|error| Failure::made(ErrorClass::Protocol, error.to_string()))?;
        self.parser.on_close();
        Ok(self.parser.status())
    }

    fn end(&self, exchange: &mut Exchange, is_open: bool) {
        self.timer.disarm();
        exchange.ended = exchange.ended + exchange.blocked + exchange.duration();
        if exchange.result.is_err() {
            let now = now_ns();
            if is_open {
                exchange.waiting += now.saturating_sub(exchange.ended);
                exchange.ended = now.max(exchange.ended);
            } else {
                exchange.on_failure(now, exchange.sent > 0);
            }
        }
    }
}

/// Whether the target has read the key: anything else may only look like a WebSocket.
fn agree(head: &[u8], key: &str) -> Result<(), Failure> {
    let proof = digest(&SHA1_FOR_LEGACY_USE_ONLY, format!("{key}{PROOF}").as_bytes());
    let proof = BASE64.encode(proof.as_ref());
    let lines = head.split(|byte| *byte == b'\n').filter_map(|line| str::from_utf8(line).ok());
    let mut headers = lines.filter_map(|line| line.split_once(':'));
    let is_proof = |(name, value): (&str, &str)| {
        name.eq_ignore_ascii_case("sec-websocket-accept") && value.trim() == proof
    };
    if headers.any(is_proof) {
        return Ok(());
    }
    let cause = "the target agrees to a WebSocket without having read its key";
    Err(Failure::fixed(ErrorClass::Protocol, cause))
}

/// What `doing` gives before the deadline.
async fn late<T>(timer: &Timer, doing: impl Future<Output = T>) -> Result<T, Failure> {
    timer.in_time(async { Ok(doing.await) }).await.map_err(|_| SILENT)
}

async fn in_time<T>(
    timer: &Timer,
    doing: impl Future<Output = io::Result<T>>,
) -> Result<T, Failure> {
    timer.in_time(doing).await.map_err(|error| match error.kind() {
        io::ErrorKind::TimedOut => SILENT,
        _ => CLOSED,
    })
}
