//! The client's side of one connection, without I/O: bytes go in, what they mean for requests comes
//! out, and `out` is what has to be written.
//!
//! Memory is bounded whatever comes: data are handed on as they arrive, other frames have at most
//! [`PAYLOAD_MAX`] bytes, a header block and a head no more than the plan allows, and a target that
//! asks for answers without reading them is left. Does not do: push, priorities, waiting.

use super::frame::{self, Code, FrameHead, HEAD, Kind, PAYLOAD_MAX};
use super::frames::{Frames, Piece, TOO_PADDED};
use super::head::Head;
use super::hpack::{Damaged, Decoder, Encoder};
use super::peer::Peer;
use super::streams::{STREAM_WINDOW, Streams, WINDOW, WINDOW_FIRST};
use crate::http::response::ResponseError;

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// So many answers a target may ask for and not read.
const ANSWERS_MAX: usize = 1_000;
/// Into so many frames a header block may be cut.
const PIECES_MAX: usize = 1_000;

/// Why a connection cannot go on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum Broken {
    #[error("the target does not speak HTTP/2, which `http_version: 2` and gRPC need")]
    NotSpoken,
    #[error("the target breaks the rules of HTTP/2: {1} ({code})", code = .0.name())]
    Rules(Code, &'static str),
    #[error(transparent)]
    Refused(ResponseError),
}

/// What a request hears.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Event<'a> {
    /// A head, interim or not, as HTTP/1.1 writes it.
    Head(&'a [u8]),
    /// Fields behind the body.
    Trailers(&'a [u8]),
    Data(&'a [u8]),
    /// The response is whole.
    Ended,
    /// The target ended the stream.
    Reset(Code),
    /// The target did nothing for it, and will not on this connection.
    Unprocessed,
    /// The response is not taken; the stream was ended.
    Refused(ResponseError),
    /// There may be room for more of the request.
    Room,
}

/// An event of a stream, and how many bytes were read for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Told<'a> {
    pub(super) stream: u32,
    pub(super) size: usize,
    pub(super) event: Event<'a>,
}

#[derive(Debug)]
pub(super) struct Client {
    /// To be written; whoever does takes it away.
    pub(super) out: Vec<u8>,
    /// Answers in `out` that the target asked for.
    answers: usize,
    encoder: Encoder,
    decoder: Decoder,
    frames: Frames,
    streams: Streams,
    peer: Peer,
    block: Option<Block>,
    /// The newest head, if it was a good one.
    text: Vec<u8>,
    /// The most bytes of a head.
    most: usize,
    /// Why the target takes no more requests.
    left: Option<Code>,
}

/// A header block that came in pieces so far.
#[derive(Debug)]
struct Block {
    id: u32,
    bytes: Vec<u8>,
    pieces: usize,
    ends: bool,
}

impl Client {
    /// A connection that was just opened. Heads may have `most` bytes.
    pub(super) fn new(most: usize) -> Self {
        const ENABLE_PUSH: u16 = 2;
        const INITIAL_WINDOW_SIZE: u16 = 4;
        const MAX_HEADER_LIST_SIZE: u16 = 6;
        let mut out = PREFACE.to_vec();
        let settings = [
            (ENABLE_PUSH, 0),
            (INITIAL_WINDOW_SIZE, STREAM_WINDOW as u32),
            (MAX_HEADER_LIST_SIZE, u32::try_from(most).unwrap_or(u32::MAX)),
        ];
        let payload = settings.map(|(name, value)| {
            let ([a, b], [c, d, e, f]) = (name.to_be_bytes(), value.to_be_bytes());
            [a, b, c, d, e, f]
        });
        frame::write(&mut out, Kind::Settings, 0, 0, payload.as_flattened());
        open(&mut out, 0, (WINDOW - WINDOW_FIRST) as u32);
        Self {
            out,
            answers: 0,
            encoder: Encoder::default(),
            decoder: Decoder::default(),
            frames: Frames::default(),
            streams: Streams::default(),
            peer: Peer::default(),
            block: None,
            text: Vec::new(),
            most,
            left: None,
        }
    }

    /// Whether the target takes another request, if no more than `most` are to be open.
    pub(super) fn has_room(&self, most: usize) -> bool {
        let most = most.min(self.peer.streams);
        self.left.is_none() && self.streams.has_next() && self.streams.len() < most
    }

    /// Why the target takes no more.
    pub(super) fn left(&self) -> Option<Code> {
        self.left
    }

    /// Begins a request with the fields that `write` makes; it `ends` there if it has no body.
    /// Returns its stream, and how many bytes that took.
    pub(super) fn begin(
        &mut self,
        ends: bool,
        write: impl FnOnce(&mut Vec<u8>, &mut Encoder),
    ) -> (u32, usize) {
        let id = self.streams.open(self.peer.window, ends);
        let start = self.out.len();
        let flags = if ends { frame::END_STREAM } else { 0 };
        frame::write_head(&mut self.out, Kind::Headers, flags | frame::END_HEADERS, id, 0);
        self.encoder.begin(&mut self.out);
        write(&mut self.out, &mut self.encoder);
        let length = self.out.len() - start - HEAD;
        if length <= PAYLOAD_MAX {
            self.out[start..start + 3].copy_from_slice(&(length as u32).to_be_bytes()[1..]);
        } else {
            let block = self.out.split_off(start + HEAD);
            self.out.truncate(start);
            let last = (length - 1) / PAYLOAD_MAX;
            for (place, piece) in block.chunks(PAYLOAD_MAX).enumerate() {
                let (kind, flags) =
                    if place == 0 { (Kind::Headers, flags) } else { (Kind::Continuation, 0) };
                let end = if place == last { frame::END_HEADERS } else { 0 };
                frame::write(&mut self.out, kind, flags | end, id, piece);
            }
        }
        (id, self.out.len() - start)
    }

    /// How many bytes of a request's body may be sent in one piece now.
    pub(super) fn room(&self, id: u32) -> usize {
        self.streams.room(id).min(self.peer.frame)
    }

    /// Sends a piece of a request's body for which there is room; it `ends` there, or not. Returns
    /// how many bytes that took.
    pub(super) fn send(&mut self, id: u32, data: &[u8], ends: bool) -> usize {
        self.streams.on_sent(id, data.len(), ends);
        let flags = if ends { frame::END_STREAM } else { 0 };
        frame::write(&mut self.out, Kind::Data, flags, id, data);
        HEAD + data.len()
    }

    /// Forgets a stream, and has the target do so if it is not over.
    pub(super) fn end(&mut self, id: u32) {
        if self.streams.forget(id) {
            reset(&mut self.out, id, Code::CANCEL);
        }
        if self.text.capacity() > PAYLOAD_MAX {
            self.text = Vec::new();
        }
    }

    /// `out` was written.
    pub(super) fn on_written(&mut self) {
        self.answers = 0;
    }

    /// Reads what came, and tells what it means.
    ///
    /// # Errors
    /// The connection cannot go on; `out` says so to the target.
    pub(super) fn on_bytes(
        &mut self,
        bytes: &[u8],
        tell: &mut impl FnMut(Told<'_>),
    ) -> Result<(), Broken> {
        let mut frames = std::mem::take(&mut self.frames);
        let read = self.on_frames(&mut frames, bytes, tell);
        self.frames = frames;
        let read =
            read.map_err(|broken| if self.peer.is_known { broken } else { Broken::NotSpoken });
        if let Err(Broken::Rules(code, _)) = read {
            let payload = [[0; 4], code.0.to_be_bytes()];
            frame::write(&mut self.out, Kind::GoAway, 0, 0, payload.as_flattened());
        }
        read
    }

    fn on_frames(
        &mut self,
        frames: &mut Frames,
        mut bytes: &[u8],
        tell: &mut impl FnMut(Told<'_>),
    ) -> Result<(), Broken> {
        while let Some(piece) = frames.next(&mut bytes)? {
            match piece {
                Piece::Frame(head, payload) => {
                    self.check(head)?;
                    self.on_frame(head, payload, tell)?;
                }
                Piece::Begin(head) => {
                    self.check(head)?;
                    self.on_data_begun(head, tell);
                }
                Piece::Data { stream, data, ends } => self.on_data(stream, data, ends, tell),
            }
        }
        Ok(())
    }

    /// What can be wrong with any frame.
    fn check(&self, head: FrameHead) -> Result<(), Broken> {
        if !self.peer.is_known && head.kind != Kind::Settings {
            return Err(Broken::NotSpoken);
        }
        let goes_on = |block: &Block| head.kind == Kind::Continuation && head.stream == block.id;
        if self.block.as_ref().is_some_and(|block| !goes_on(block)) {
            return broken(Code::PROTOCOL_ERROR, "another frame stands in a header block");
        }
        let is_right = match head.kind {
            Kind::Settings | Kind::Ping | Kind::GoAway => head.stream == 0,
            Kind::WindowUpdate => head.stream == 0 || self.streams.was_opened(head.stream),
            Kind::Data | Kind::Headers | Kind::Reset => self.streams.was_opened(head.stream),
            Kind::Continuation if self.block.is_none() => {
                return broken(Code::PROTOCOL_ERROR, "a header block goes on that never began");
            }
            Kind::PushPromise => {
                return broken(Code::PROTOCOL_ERROR, "it pushes what nobody asked for");
            }
            Kind::Continuation | Kind::Other => true,
        };
        if is_right {
            return Ok(());
        }
        broken(Code::PROTOCOL_ERROR, "a frame names a stream that nobody opened")
    }

    fn on_frame(
        &mut self,
        head: FrameHead,
        payload: &[u8],
        tell: &mut impl FnMut(Told<'_>),
    ) -> Result<(), Broken> {
        const SIZE: &str = "a frame has not the size of its kind";
        match head.kind {
            Kind::Headers => {
                let fragment = fragment(head, payload).ok_or(TOO_PADDED)?;
                let (id, ends) = (head.stream, head.has(frame::END_STREAM));
                if head.has(frame::END_HEADERS) {
                    return self.on_block((id, ends), fragment, HEAD + payload.len(), tell);
                }
                self.block = Some(Block { id, bytes: fragment.to_vec(), pieces: 1, ends });
                Ok(())
            }
            Kind::Continuation => self.on_continuation(head, payload, tell),
            Kind::Settings => self.on_settings(head, payload, tell),
            Kind::Ping if payload.len() == 8 => {
                if !head.has(frame::ACK) {
                    frame::write(&mut self.out, Kind::Ping, frame::ACK, 0, payload);
                }
                self.on_answer()
            }
            Kind::Reset | Kind::WindowUpdate => match payload.try_into().map(u32::from_be_bytes) {
                Ok(code) if head.kind == Kind::Reset => {
                    self.on_reset(head.stream, Code(code), tell);
                    Ok(())
                }
                Ok(more) => {
                    self.streams.on_opened(head.stream, more)?;
                    self.on_room(tell);
                    Ok(())
                }
                Err(_) => broken(Code::FRAME_SIZE_ERROR, SIZE),
            },
            Kind::GoAway => match payload.as_chunks().0 {
                [last, code, ..] => {
                    let last = u32::from_be_bytes(*last) & !(1 << 31);
                    self.on_go_away(last, Code(u32::from_be_bytes(*code)), tell);
                    Ok(())
                }
                _ => broken(Code::FRAME_SIZE_ERROR, SIZE),
            },
            Kind::Ping => broken(Code::FRAME_SIZE_ERROR, SIZE),
            Kind::Data | Kind::PushPromise | Kind::Other => Ok(()),
        }
    }

    /// The target asked for an answer.
    fn on_answer(&mut self) -> Result<(), Broken> {
        self.answers += 1;
        if self.answers <= ANSWERS_MAX {
            return Ok(());
        }
        broken(Code::ENHANCE_YOUR_CALM, "it asks for answers and does not read them")
    }

    fn on_settings(
        &mut self,
        head: FrameHead,
        payload: &[u8],
        tell: &mut impl FnMut(Told<'_>),
    ) -> Result<(), Broken> {
        if head.has(frame::ACK) {
            return Ok(());
        }
        let before = self.peer.window;
        self.peer.on_settings(payload)?;
        self.encoder.allow(self.peer.table);
        self.streams.on_resized(self.peer.window - before);
        frame::write(&mut self.out, Kind::Settings, frame::ACK, 0, &[]);
        self.on_room(tell);
        self.on_answer()
    }

    fn on_room(&mut self, tell: &mut impl FnMut(Told<'_>)) {
        for stream in self.streams.above(0).iter().filter(|stream| stream.is_sending()) {
            tell(Told { stream: stream.id, size: 0, event: Event::Room });
        }
    }

    fn on_reset(&mut self, id: u32, code: Code, tell: &mut impl FnMut(Told<'_>)) {
        let Some(stream) = self.streams.of(id) else { return };
        if !stream.is_over {
            let event = match code {
                Code::REFUSED_STREAM => Event::Unprocessed,
                code => Event::Reset(code),
            };
            tell(Told { stream: id, size: HEAD + 4, event });
        }
        stream.close();
    }

    fn on_go_away(&mut self, last: u32, code: Code, tell: &mut impl FnMut(Told<'_>)) {
        self.left = Some(code);
        for stream in self.streams.above(last).iter_mut().filter(|stream| !stream.is_over) {
            let event = match code {
                Code::NO_ERROR => Event::Unprocessed,
                code => Event::Reset(code),
            };
            tell(Told { stream: stream.id, size: 0, event });
            stream.close();
        }
    }

    fn on_continuation(
        &mut self,
        head: FrameHead,
        payload: &[u8],
        tell: &mut impl FnMut(Told<'_>),
    ) -> Result<(), Broken> {
        let Some(mut block) = self.block.take() else { return Ok(()) };
        block.bytes.extend_from_slice(payload);
        block.pieces += 1;
        if block.bytes.len() > self.most {
            return Err(Broken::Refused(ResponseError::TooLarge { part: "head", max: self.most }));
        }
        if block.pieces > PIECES_MAX {
            return broken(Code::ENHANCE_YOUR_CALM, "a header block has no end");
        }
        if !head.has(frame::END_HEADERS) {
            self.block = Some(block);
            return Ok(());
        }
        let size = block.bytes.len() + block.pieces * HEAD;
        self.on_block((block.id, block.ends), &block.bytes, size, tell)
    }

    /// A whole header block: a head, an interim one, or trailers.
    fn on_block(
        &mut self,
        (id, ends): (u32, bool),
        block: &[u8],
        size: usize,
        tell: &mut impl FnMut(Told<'_>),
    ) -> Result<(), Broken> {
        let stream = self.streams.of(id).filter(|stream| !stream.is_over);
        let is_trailer = stream.as_ref().is_some_and(|stream| stream.has_head);
        let was_head = self.text.starts_with(b"HTTP/");
        let made = if was_head && !is_trailer && self.decoder.is_known(block) {
            Ok(())
        } else {
            let mut head = Head::new(&mut self.text, self.most, is_trailer);
            // Whoever asked may be gone; the table must go on all the same.
            let read = self.decoder.decode(block, |name, value| head.field(name, value));
            if let Err(Damaged(why)) = read {
                return broken(Code::COMPRESSION_ERROR, why);
            }
            head.end()
        };
        let Some(stream) = stream else { return Ok(()) };
        let is_interim = !is_trailer && self.text.get(9) == Some(&b'1');
        let wrong = match made {
            Err(error) => Some(error),
            Ok(()) if is_interim && ends => {
                Some(ResponseError::Malformed("it ends with an interim response"))
            }
            Ok(()) if is_trailer && !ends => Some(ResponseError::Malformed("it has a second head")),
            Ok(()) => None,
        };
        if let Some(error) = wrong {
            stream.close();
            reset(&mut self.out, id, Code::PROTOCOL_ERROR);
            tell(Told { stream: id, size, event: Event::Refused(error) });
            return Ok(());
        }
        stream.has_head |= !is_interim;
        stream.is_over = ends;
        let event = if is_trailer { Event::Trailers(&self.text) } else { Event::Head(&self.text) };
        tell(Told { stream: id, size, event });
        if ends {
            tell(Told { stream: id, size: 0, event: Event::Ended });
        }
        Ok(())
    }

    /// A frame with data begins: all of it counts for the windows.
    fn on_data_begun(&mut self, head: FrameHead, tell: &mut impl FnMut(Told<'_>)) {
        let [stream, all] = self.streams.on_data(head.stream, head.length);
        stream.into_iter().for_each(|more| open(&mut self.out, head.stream, more));
        all.into_iter().for_each(|more| open(&mut self.out, 0, more));
        let stream = self.streams.of(head.stream).filter(|stream| !stream.is_over);
        let Some(stream) = stream else { return };
        let event = if stream.has_head {
            Event::Data(&[])
        } else {
            stream.close();
            reset(&mut self.out, head.stream, Code::PROTOCOL_ERROR);
            Event::Refused(ResponseError::Malformed("its body comes before its head"))
        };
        tell(Told { stream: head.stream, size: HEAD, event });
    }

    fn on_data(&mut self, id: u32, data: &[u8], ends: bool, tell: &mut impl FnMut(Told<'_>)) {
        let Some(stream) = self.streams.of(id).filter(|stream| !stream.is_over) else { return };
        stream.is_over = ends;
        tell(Told { stream: id, size: data.len(), event: Event::Data(data) });
        if ends {
            tell(Told { stream: id, size: 0, event: Event::Ended });
        }
    }
}

/// Opens a window of the target's by so many bytes.
fn open(out: &mut Vec<u8>, stream: u32, more: u32) {
    frame::write(out, Kind::WindowUpdate, 0, stream, &more.to_be_bytes());
}

fn reset(out: &mut Vec<u8>, stream: u32, code: Code) {
    frame::write(out, Kind::Reset, 0, stream, &code.0.to_be_bytes());
}

fn broken<T>(code: Code, why: &'static str) -> Result<T, Broken> {
    Err(Broken::Rules(code, why))
}

/// What a `HEADERS` frame has of its block.
fn fragment(head: FrameHead, mut payload: &[u8]) -> Option<&[u8]> {
    let mut padding = 0;
    if head.has(frame::PADDED) {
        let (first, rest) = payload.split_first()?;
        (padding, payload) = (usize::from(*first), rest);
    }
    if head.has(frame::PRIORITY) {
        payload = payload.get(5..)?;
    }
    payload.get(..payload.len().checked_sub(padding)?)
}

#[cfg(test)]
mod tests;
