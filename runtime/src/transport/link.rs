//! One established connection: handshake, greeting, then frames both ways.

use std::io;
use std::net::IpAddr;
use std::time::Duration;

use bytes::Bytes;
use hyperscale_core::flow::Class;
use hyperscale_core::ids::NodeId;
use hyperscale_core::input::Input;
use hyperscale_core::wire::frame::{
    FRAME_MAX, Frame, FrameError, FrameReader, HEADER_LEN, encode_frame_of,
};
use hyperscale_core::wire::version::{self, Heard, VERSION};
use hyperscale_core::wire::{Message, codec};
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout, timeout_at};

use super::greeting::{Greeting, GreetingError, Hello};
use super::outbox::Outbox;
use super::peers::{Direction, Peers, Wire};
use super::refusals::Cause;
use super::speech::may_say;
use crate::door::{self, Stream};
use crate::driver::Pulse;
use crate::trust::{Identity, RoleName, Subject};

/// How long what was sent may go without acknowledgement.
const UNHEARD_MAX: Duration = Duration::from_secs(3);
/// How long handshake and greeting may take.
const GREETING_TIMEOUT: Duration = Duration::from_secs(5);
/// Bytes that are kept for who has not greeted.
const GREETING_BYTES_MAX: usize = 16 << 10;
/// A frame that is begun has so long, and a second more for so many bytes that come of it.
const FRAME_WITHIN: Duration = Duration::from_secs(10);
const FRAME_BYTES_PER_SECOND: usize = 256 << 10;
/// What a record of TLS holds.
const BATCH_BYTES: usize = 16 << 10;
const CLASS_GREETING: u8 = 0;
const CLASS_MESSAGE: u8 = 1;
/// The number of a worker, then a message of another worker for it.
const CLASS_RELAYED: u8 = 3;

/// A node as its connections know it.
#[derive(Clone, Debug)]
pub struct Endpoint {
    /// Who it says it is.
    pub hello: Hello,
    /// What proves that; without it everything is plain text.
    pub identity: Option<Identity>,
    /// Says on which format its group has agreed by now.
    pub pulse: Option<Pulse>,
    /// Where it finds its peers.
    pub peers: Peers,
    /// Its queue.
    pub inbox: mpsc::Sender<Input>,
}

/// A connection that has greeted.
#[derive(Debug)]
pub(super) struct Link {
    pub(super) peer: Hello,
    address: IpAddr,
    /// The newest minor in whose form both sides can talk.
    minor: u16,
    read: Reader,
    write: WriteHalf<Stream>,
}

/// Why a link has ended.
#[derive(Debug)]
pub(super) enum Ended {
    /// It broke, or is not needed.
    Broken(String),
    /// The peer does not want it, and said why.
    Refused(String),
    /// The peer broke a rule.
    Offended(Cause, String),
}

#[derive(Debug)]
struct Reader {
    half: ReadHalf<Stream>,
    frames: FrameReader,
    /// Bytes that were read and belong to no frame that was taken.
    pending: usize,
}

impl Link {
    /// Greets both ways; `dialled` is who was. A refused peer is told why.
    pub(super) async fn greet(
        stream: TcpStream,
        me: &Endpoint,
        dialled: Option<NodeId>,
    ) -> Result<Self, GreetingError> {
        door::tune(&stream, UNHEARD_MAX);
        timeout(GREETING_TIMEOUT, Self::exchange(stream, me, dialled))
            .await
            .map_err(|_| GreetingError::Silent(format!("nothing within {GREETING_TIMEOUT:?}")))?
    }

    async fn exchange(
        stream: TcpStream,
        me: &Endpoint,
        dialled: Option<NodeId>,
    ) -> Result<Self, GreetingError> {
        let address = stream.peer_addr().map_err(failed)?.ip();
        let (stream, proved) = secured(stream, me.identity.as_ref(), dialled.is_some()).await?;
        let (half, mut write) = tokio::io::split(stream);
        let mut read = Reader { half, frames: FrameReader::new(), pending: 0 };
        let group = me.pulse.as_ref().and_then(|pulse| pulse.reading().vitals.group);
        let format = group.map_or(me.hello.format, |group| group.format);
        let hello = Hello { format, ..me.hello.clone() };
        say(&mut write, &Greeting::Hello(hello.clone())).await.map_err(GreetingError::Broken)?;
        let judged = read.greeting().await.and_then(|(peer, minor)| {
            let claimed = peer.subject();
            if let Some(proved) = proved.filter(|proved| *proved != claimed) {
                return Err(GreetingError::Forged { claimed, proved });
            }
            hello.accept(&peer, dialled)?;
            me.peers.objection(peer.node).map_or(Ok((peer, minor)), Err)
        });
        match judged {
            Ok((peer, minor)) => {
                Ok(Self { peer, address, minor: minor.min(VERSION.minor), read, write })
            }
            Err(error) => {
                // It is refused whether it hears that or not.
                let _ = say(&mut write, &Greeting::Refused { reason: error.to_string() }).await;
                Err(error)
            }
        }
    }

    /// Carries messages until the connection breaks or the node's queue closes.
    pub(super) async fn run(self, direction: Direction, me: &Endpoint) -> Ended {
        let Self { peer, address, minor, read, write } = self;
        let wire = Wire::new(&peer, minor, me.hello.role == RoleName::Worker);
        let _connected = me.peers.connect_wire(peer.node, direction, wire.clone());
        let ended = tokio::select! {
            ended = read.receive(peer.subject(), &wire, me) => ended,
            ended = transmit(write, &wire.outbox) => ended,
        };
        if let Ended::Offended(cause, why) = &ended {
            me.peers.on_refused(*cause, address, &format_args!("{}: {why}", peer.subject()));
        }
        ended
    }
}

impl Reader {
    async fn greeting(&mut self) -> Result<(Hello, u16), GreetingError> {
        loop {
            match self.frame() {
                Ok(Some(frame)) => {
                    return match Greeting::decode(frame.payload).map_err(silent)? {
                        Greeting::Hello(peer) => Ok((peer, frame.minor)),
                        Greeting::Refused { reason } => Err(GreetingError::Refused(plain(&reason))),
                    };
                }
                Ok(None) => {}
                Err(FrameError::Version { found, ours }) => {
                    return Err(GreetingError::Version { found, ours });
                }
                // How a record of TLS begins.
                Err(FrameError::BadMagic { found: [0x15 | 0x16, 3, ..] }) => {
                    return Err(silent("it speaks TLS, and the file of this node has no `[tls]`"));
                }
                Err(error) => return Err(silent(error)),
            }
            if self.pending > GREETING_BYTES_MAX {
                return Err(silent("it is too long"));
            }
            self.fill().await.map_err(failed)?;
        }
    }

    async fn receive(mut self, from: Subject, wire: &Wire, me: &Endpoint) -> Ended {
        let mut begun = None;
        loop {
            let input = match self.frame() {
                Ok(Some(frame)) => hear(frame, from, me),
                Ok(None) => match self.more(&mut begun).await {
                    Ok(()) => continue,
                    Err(ended) => return ended,
                },
                Err(error) => Err(Ended::Offended(Cause::Malformed, error.to_string())),
            };
            begun = None;
            wire.on_heard();
            match input {
                Ok(None) => {}
                Ok(Some(input)) => {
                    if me.inbox.send(input).await.is_err() {
                        return Ended::Broken("the node ended".to_owned());
                    }
                }
                Err(ended) => return ended,
            }
        }
    }

    /// Reads on. A frame that was `begun` holds memory, so it has to be finished.
    async fn more(&mut self, begun: &mut Option<Instant>) -> Result<(), Ended> {
        let filled = if self.pending == 0 {
            self.fill().await
        } else {
            let earned = Duration::from_secs((self.pending / FRAME_BYTES_PER_SECOND) as u64);
            let until = *begun.get_or_insert_with(Instant::now) + FRAME_WITHIN + earned;
            let late = |_| Ended::Offended(Cause::Malformed, "a frame is not finished".to_owned());
            timeout_at(until, self.fill()).await.map_err(late)?
        };
        filled.map_err(|error| Ended::Broken(error.to_string()))
    }

    fn frame(&mut self) -> Result<Option<Frame<'_>>, FrameError> {
        let frame = self.frames.next_frame()?;
        self.pending -= frame.map_or(0, |frame| HEADER_LEN + frame.payload.len());
        Ok(frame)
    }

    async fn fill(&mut self) -> io::Result<()> {
        let mut chunk = [0; 16 << 10];
        let read = match self.half.read(&mut chunk).await {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => 0,
            read => read?,
        };
        if read == 0 {
            return Err(io::Error::other("it has closed the connection"));
        }
        self.frames.push(&chunk[..read]);
        self.pending += read;
        Ok(())
    }
}

/// A message as a frame for a peer of `minor`, who hands it on if it is `for_worker`; `None` if it
/// is larger than a frame may be.
pub(super) fn encode(msg: &Message, minor: u16, for_worker: Option<NodeId>) -> Option<Bytes> {
    let said = version::say(msg, minor, FRAME_MAX).map_err(|error| error.to_string());
    let framed = said.and_then(|said| match for_worker {
        None => frame(said.minor, CLASS_MESSAGE, &said.payload),
        Some(to) => {
            frame(said.minor, CLASS_RELAYED, &[&to.get().to_le_bytes(), &said.payload[..]].concat())
        }
    });
    framed.inspect_err(|error| tracing::error!(error, "a message cannot be framed")).ok()
}

fn frame(minor: u16, class: u8, payload: &[u8]) -> Result<Bytes, String> {
    let mut out = Vec::with_capacity(payload.len() + HEADER_LEN);
    encode_frame_of(minor, class, payload, &mut out).map_err(|error| error.to_string())?;
    Ok(out.into())
}

async fn secured(
    stream: TcpStream,
    identity: Option<&Identity>,
    has_dialled: bool,
) -> Result<(Stream, Option<Subject>), GreetingError> {
    let Some(identity) = identity else { return Ok((Box::new(stream), None)) };
    let done =
        if has_dialled { identity.dial(stream).await } else { identity.accept(stream).await };
    let (stream, proved) = done.map_err(failed)?;
    Ok((Box::new(stream), Some(proved)))
}

/// Greetings are in the form of our minor: they only ever grow at their end.
async fn say(write: &mut WriteHalf<Stream>, greeting: &Greeting) -> Result<(), String> {
    let payload = codec::encode(greeting, FRAME_MAX).map_err(|error| error.to_string())?;
    send(write, &frame(VERSION.minor, CLASS_GREETING, &payload)?).await
}

async fn send(write: &mut WriteHalf<Stream>, frame: &[u8]) -> Result<(), String> {
    write.write_all(frame).await.and(write.flush().await).map_err(|error| error.to_string())
}

/// What the node is to hear of a frame, if anything.
fn hear(frame: Frame<'_>, from: Subject, me: &Endpoint) -> Result<Option<Input>, Ended> {
    let malformed = |why: String| Ended::Offended(Cause::Malformed, why);
    let (to, payload) = match (frame.class, frame.payload.split_first_chunk()) {
        (CLASS_GREETING, _) => {
            return Err(match Greeting::decode(frame.payload) {
                Ok(Greeting::Refused { reason }) => Ended::Refused(plain(&reason)),
                Ok(Greeting::Hello(_)) | Err(_) => malformed("a second greeting".to_owned()),
            });
        }
        (CLASS_RELAYED, Some((to, rest))) => (Some(NodeId::new(u64::from_le_bytes(*to))), rest),
        _ => (None, frame.payload),
    };
    let msg = match version::hear(payload, frame.minor, VERSION.minor) {
        Ok(Heard::Message(msg)) => msg,
        Ok(Heard::Unknown) => return Ok(Some(Input::Unknown { from: from.node })),
        Err(error) => return Err(malformed(format!("a message does not decode: {error}"))),
    };
    let forged = || Ended::Offended(Cause::Forged, "it says what is not its to say".to_owned());
    let from = match (to, &*msg, me.hello.role) {
        (None, ..) => from,
        (Some(_), Message::Swim(_), RoleName::Manager) if from.role == RoleName::Worker => from,
        // Its manager has seen who sent it.
        (Some(_), Message::Swim(swim), RoleName::Worker) => {
            Subject { role: RoleName::Worker, node: swim.sender.node, ..from }
        }
        (Some(_), ..) => return Err(forged()),
    };
    if !may_say(from, me.hello.role, &msg) {
        return Err(forged());
    }
    if let Some(to) = to.filter(|to| *to != me.hello.node) {
        me.peers.hand_on(to, &msg);
    } else if takes(&me.inbox, &msg) {
        return Ok(Some(Input::Received { from: from.node, msg }));
    } else {
        me.peers.on_lost(Class::of(&msg));
    }
    Ok(None)
}

/// Whether a node's queue has room for a message of this class: what may be dropped must not keep
/// waiting what may not.
fn takes(inbox: &mpsc::Sender<Input>, msg: &Message) -> bool {
    let (room, all) = (inbox.capacity(), inbox.max_capacity());
    match Class::of(msg) {
        Class::Control | Class::Dispatch => true,
        Class::Data => room > all / 4,
        Class::Telemetry => room > all / 2,
    }
}

async fn transmit(mut write: WriteHalf<Stream>, outbox: &Outbox) -> Ended {
    let mut batch = Vec::new();
    while let Some(first) = outbox.pop().await {
        // What waits anyway shares a system call and a record of TLS.
        batch.clear();
        if first.len() < BATCH_BYTES {
            batch.extend_from_slice(&first);
            while let Some(next) = outbox.pop_within(BATCH_BYTES - batch.len()) {
                batch.extend_from_slice(&next);
            }
        }
        let bytes = if batch.is_empty() { &first[..] } else { &batch[..] };
        if let Err(why) = send(&mut write, bytes).await {
            return Ended::Broken(why);
        }
    }
    if !outbox.is_taken() {
        return Ended::Broken("it is replaced by a newer connection, or not needed".to_owned());
    }
    // After a restart nobody is there to hear it. A twin is, and comes back: the more often it is
    // counted, the surer it is one.
    let reason = "another process has connected with its number".to_owned();
    match say(&mut write, &Greeting::Refused { reason: reason.clone() }).await {
        Ok(()) => Ended::Offended(Cause::Twin, reason),
        Err(why) => Ended::Broken(why),
    }
}

fn failed(error: io::Error) -> GreetingError {
    // As which TLS gives its complaints.
    match error.kind() {
        io::ErrorKind::InvalidData => GreetingError::Handshake(error.to_string()),
        _ => GreetingError::Broken(error.to_string()),
    }
}

fn silent(error: impl ToString) -> GreetingError {
    GreetingError::Silent(error.to_string())
}

/// A peer's words, as far as they are fit for a log.
fn plain(words: &str) -> String {
    words.chars().filter(|char| !char.is_control()).take(300).collect()
}
