//! A method, and its messages from JSON to bytes and back.

use std::borrow::Cow;
use std::io::{self, Read, Write};

use flate2::read::{GzDecoder, ZlibDecoder};
use hyperscale_core::plan::{grpc, nearest};
use hyperscale_core::stats::ErrorClass;
use prost_reflect::prost::Message as _;
use prost_reflect::{
    DescriptorPool, DynamicMessage, MessageDescriptor, MethodDescriptor, SerializeOptions,
};
use serde_json::Value;
use serde_json::ser::Formatter;

use super::PREFIX;
use super::fit::{self, HOLE};
use crate::http::exchange::Exchange;
use crate::http::failure::Failure;
use crate::http::response::{Asked, ResponseParser};

/// Messages in one another, of a response that a step looks into.
const DEPTH_MAX: usize = 64;
/// The field of a response that says how the call ended.
const STATUS: &[u8] = b"grpc-status:";

/// As k6 shows messages: with all their fields.
const SHOWN: SerializeOptions = SerializeOptions::new().skip_default_fields(false);

/// What a plan describes.
#[derive(Debug, Clone)]
pub struct Methods(DescriptorPool);

/// There is no such method.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unknown {
    /// What there is not.
    pub message: String,
    /// What is near, or all that there is.
    pub hint: Option<String>,
}

/// A method of a service.
#[derive(Debug, Clone)]
pub struct Method(MethodDescriptor);

impl Methods {
    /// What a `FileDescriptorSet` describes.
    ///
    /// # Errors
    /// What is wrong with it.
    pub fn new(descriptors: &[u8]) -> Result<Self, String> {
        super::vetting::vet(descriptors)?;
        DescriptorPool::decode(descriptors).map(Self).map_err(|error| error.to_string())
    }

    /// The same, from what is read already.
    pub(super) fn of(pool: DescriptorPool) -> Self {
        Self(pool)
    }

    /// The method that is asked for by this path.
    ///
    /// # Errors
    /// What there is instead.
    pub fn find(&self, path: &str) -> Result<Method, Unknown> {
        let mut parts = path.rsplit('/');
        let (method, service) =
            (parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
        let names = |names: Vec<String>, unknown: &str, message: String| {
            let nearest = nearest(unknown, names.iter().map(String::as_str));
            let hint = nearest.map(|name| format!("did you mean `{name}`?"));
            let known = || format!("there is `{}`", names.join("`, `"));
            Unknown { message, hint: hint.or_else(|| (!names.is_empty()).then(known)) }
        };
        let Some(found) = self.0.get_service_by_name(service) else {
            let all = self.0.services().map(|one| one.full_name().to_owned()).collect();
            return Err(names(all, service, format!("`proto` has no service `{service}`")));
        };
        found.methods().find(|one| one.name() == method).map(Method).ok_or_else(|| {
            let all = found.methods().map(|one| one.name().to_owned()).collect();
            names(all, method, format!("`{service}` has no method `{method}`"))
        })
    }
}

impl Method {
    /// How many messages a body has that was written.
    pub(crate) fn count(body: &[u8]) -> u64 {
        frames(body).map_or(0, |frames| frames.len() as u64)
    }

    /// Whether it sends or receives a stream.
    pub(crate) fn has_streams(&self) -> bool {
        self.0.is_client_streaming() || self.0.is_server_streaming()
    }

    /// Appends a message, or a list of them, that is given in JSON.
    ///
    /// # Errors
    /// The first value that its field does not take, and a hint.
    pub(crate) fn write(
        &self,
        json: &[u8],
        out: &mut Vec<u8>,
    ) -> Result<(), (String, Option<String>)> {
        self.messages(json)?.into_iter().try_for_each(|value| {
            let message = DynamicMessage::deserialize(self.0.input(), value);
            let message = message.map_err(|error| (error.to_string(), None))?;
            let length = u32::try_from(message.encoded_len());
            let length = length.map_err(|_| ("the message is too long".to_owned(), None))?;
            out.push(0);
            out.extend_from_slice(&length.to_be_bytes());
            out.extend_from_slice(&message.encode_to_vec());
            Ok(())
        })
    }

    /// Whether a message can be written whose JSON consists of these pieces, as far as that is
    /// known: `None` is filled in later.
    ///
    /// # Errors
    /// As [`Self::write`].
    pub fn check<'a>(
        &self,
        pieces: impl Iterator<Item = Option<&'a str>>,
    ) -> Result<(), (String, Option<String>)> {
        let hole = || format!("\\u{:04x}", u32::from(HOLE));
        let mut is_whole = true;
        let text = pieces.map(|piece| {
            is_whole &= piece.is_some();
            piece.map_or_else(hole, str::to_owned)
        });
        let json: String = text.collect();
        if is_whole {
            return self.write(json.as_bytes(), &mut Vec::new());
        }
        self.messages(json.as_bytes()).map(drop)
    }

    fn messages(&self, json: &[u8]) -> Result<Vec<Value>, (String, Option<String>)> {
        let value = serde_json::from_slice(json).map_err(|error| (error.to_string(), None))?;
        let mut all = match value {
            Value::Array(all) if self.0.is_client_streaming() => all,
            Value::Array(_) => {
                let hint = "write `json: {field: value}`".to_owned();
                return Err((format!("`{}` takes one message", self.0.name()), Some(hint)));
            }
            one => vec![one],
        };
        let of = self.0.input();
        all.iter_mut().try_for_each(|one| fit::message(one, &of))?;
        Ok(all)
    }

    /// Reads how a call ended that HTTP was the carrier of, and puts the messages in JSON in the
    /// place of their bytes. `outlasts`: a stream is expected to be open still when the time of
    /// its call is over.
    pub(crate) fn read(
        &self,
        exchange: &mut Exchange,
        response: &mut ResponseParser,
        asked: &Asked,
        outlasts: bool,
    ) {
        let is_late = exchange.result.as_ref().is_err_and(|of| of.class == ErrorClass::Timeout);
        // Who has said nothing at all may be frozen.
        if is_late && exchange.received > 0 && self.0.is_server_streaming() {
            return self.so_far(exchange, response, asked, outlasts);
        }
        // Whoever answers something else speaks no gRPC.
        if exchange.result == Ok(200) {
            exchange.result = self.answer(response, asked);
        }
        // No deadline is sent, so this one is the target's own.
        if outlasts && exchange.result == Ok(grpc::DEADLINE_EXCEEDED) {
            let cause = "the target ended the subscription, by a deadline of its own";
            exchange.result = Err(Failure::fixed(ErrorClass::Reset, cause));
        }
    }

    /// The same of a stream whose time is over, as far as whole messages have come.
    fn so_far(
        &self,
        exchange: &mut Exchange,
        response: &mut ResponseParser,
        asked: &Asked,
        outlasts: bool,
    ) {
        let (frames, _) = whole_frames(response.body());
        if outlasts {
            let read =
                json(&self.0.output(), true, &frames).map(|json| response.on_read(json, asked));
            let read = read.map_err(|why| Failure::made(ErrorClass::Body, why));
            exchange.result = read.map(|()| grpc::DEADLINE_EXCEEDED);
        } else {
            exchange.result = Err(Failure::fixed(ErrorClass::Timeout, STILL_OPEN));
        }
    }

    fn answer(&self, response: &mut ResponseParser, asked: &Asked) -> Result<u16, Failure> {
        let code = code(response.head()).ok_or(Failure::fixed(
            ErrorClass::Protocol,
            "the target ended the call without a `grpc-status`: does it speak gRPC?",
        ))?;
        if asked.keep_body && !response.is_cut() {
            let wrong = |why| Failure::made(ErrorClass::Body, why);
            let frames = frames(response.body()).map_err(wrong)?;
            let json = json(&self.0.output(), self.0.is_server_streaming(), &frames);
            let json = json.map_err(wrong)?;
            response.on_read(json, asked);
        }
        Ok(code)
    }

    /// A request whose head is so long, with its messages in JSON.
    pub(crate) fn shown(&self, (request, head): (&[u8], usize)) -> Vec<u8> {
        let (head, body) = request.split_at(head);
        let json = frames(body)
            .and_then(|frames| json(&self.0.input(), self.0.is_client_streaming(), &frames));
        [head, json.as_deref().unwrap_or(body)].concat()
    }
}

/// Messages in JSON, as a list or as what there is.
fn json(of: &MessageDescriptor, is_list: bool, frames: &[&[u8]]) -> Result<Vec<u8>, String> {
    let wrong = |why: String| format!("there is no message `{}`: {why}", of.full_name());
    let mut out = Vec::new();
    for (place, frame) in frames.iter().enumerate() {
        let lead: &[u8] = if place > 0 { b"," } else { b"" };
        out.extend_from_slice(lead);
        if frame[0] != 0 && out.len() > UNPACKED_MAX {
            return Err(wrong(TOO_LARGE.to_owned()));
        }
        let message = DynamicMessage::decode(of.clone(), &*unpacked(frame).map_err(wrong)?);
        let message = message.map_err(|error| wrong(error.to_string()))?;
        let mut writer = serde_json::Serializer::with_formatter(&mut out, Depth(0));
        let written = message.serialize_with_options(&mut writer, &SHOWN);
        written.map_err(|error| wrong(error.to_string()))?;
    }
    Ok(if is_list { [&b"["[..], &out, b"]"].concat() } else { out })
}

/// Counts the objects that are open. An `Any` is decoded only as it is written, each with a fresh
/// limit, so nothing else keeps a target from nesting them to the end of the stack.
struct Depth(usize);

impl Formatter for Depth {
    fn begin_object<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.0 += 1;
        if self.0 > DEPTH_MAX {
            return Err(io::Error::other(format!("it is nested more than {DEPTH_MAX} deep")));
        }
        writer.write_all(b"{")
    }

    fn end_object<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.0 -= 1;
        writer.write_all(b"}")
    }
}

/// The messages of a body, each with its prefix.
fn frames(body: &[u8]) -> Result<Vec<&[u8]>, String> {
    let (frames, rest) = whole_frames(body);
    if rest.is_empty() { Ok(frames) } else { Err(CUT.to_owned()) }
}

/// The same as far as they are whole, and the rest.
fn whole_frames(mut body: &[u8]) -> (Vec<&[u8]>, &[u8]) {
    let mut frames = Vec::new();
    while let Some([_, length @ ..]) = body.first_chunk::<PREFIX>()
        && let length = PREFIX.saturating_add(u32::from_be_bytes(*length) as usize)
        && let Some((frame, rest)) = body.split_at_checked(length)
    {
        frames.push(frame);
        body = rest;
    }
    (frames, body)
}

/// The bytes of a message. Some servers compress them though nobody asked.
fn unpacked(frame: &[u8]) -> Result<Cow<'_, [u8]>, String> {
    let packed: Box<dyn Read> = match (frame[0], &frame[PREFIX..]) {
        (0, plain) => return Ok(plain.into()),
        (_, bytes @ [0x1f, 0x8b, ..]) => Box::new(GzDecoder::new(bytes)),
        (_, bytes) => Box::new(ZlibDecoder::new(bytes)),
    };
    let mut bytes = Vec::new();
    match packed.take(UNPACKED_MAX as u64 + 1).read_to_end(&mut bytes) {
        Ok(..=UNPACKED_MAX) => Ok(bytes.into()),
        Ok(_) => Err(TOO_LARGE.to_owned()),
        Err(_) => Err("it is compressed, and neither by gzip nor by deflate".to_owned()),
    }
}

const UNPACKED_MAX: usize = 16 << 20;
const TOO_LARGE: &str = "what is compressed has more than 16 MiB";
const STILL_OPEN: &str = "the stream was open still at the step's `timeout`; a subscription has \
                          `expect: {status: DEADLINE_EXCEEDED}`";
const CUT: &str = "the response ends within a message";

/// The code in the head of a response, or in its trailers.
fn code(head: &[u8]) -> Option<u16> {
    let line = head.rsplit(|byte| *byte == b'\n').find_map(|line| line.strip_prefix(STATUS))?;
    let code: u16 = str::from_utf8(line).ok()?.trim().parse().ok()?;
    // As gRPC says, a code that nobody knows is `UNKNOWN`.
    const UNKNOWN: u16 = 2;
    let most = grpc::LAST - grpc::STATUS;
    Some(grpc::STATUS + if code <= most { code } else { UNKNOWN })
}

#[cfg(test)]
mod tests {
    use flate2::Compression;
    use flate2::read::GzEncoder;

    use super::*;

    #[test]
    fn any_in_any_is_read_within_a_bound() {
        let any = DescriptorPool::global().get_message_by_name("google.protobuf.Any").unwrap();
        let nested = |depth| {
            let mut message = DynamicMessage::new(any.clone());
            for level in 0..depth {
                let inner = if level == 0 { "Empty" } else { "Any" };
                let url = format!("type.googleapis.com/google.protobuf.{inner}");
                let value = prost_reflect::Value::Bytes(message.encode_to_vec().into());
                message.set_field_by_name("type_url", prost_reflect::Value::String(url));
                message.set_field_by_name("value", value);
            }
            json(&any, false, &[&[&[0; PREFIX][..], &message.encode_to_vec()].concat()])
        };
        assert!(nested(3).is_ok());
        assert!(nested(7_000).unwrap_err().contains("nested more than 64 deep"));
    }

    #[test]
    fn a_compressed_message_is_read_within_a_bound() {
        let packed = |length| {
            let mut frame = vec![1; PREFIX];
            let text = std::io::repeat(b'a').take(length as u64);
            GzEncoder::new(text, Compression::fast()).read_to_end(&mut frame).unwrap();
            frame
        };
        assert_eq!(unpacked(&packed(3)).as_deref(), Ok(&b"aaa"[..]));
        assert_eq!(unpacked(&packed(UNPACKED_MAX + 1)), Err(TOO_LARGE.to_owned()));
    }
}
