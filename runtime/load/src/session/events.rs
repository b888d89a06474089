//! Server-Sent Events without I/O: what follows the head of a response becomes messages.
//!
//! An event's data is the message; its name and its id are the message's head, as `event` and `id`.

use super::frame::{Broken, Heard};
use crate::http::response::{Chunk, ResponseParser};
use crate::sse::{Event, Parser};

/// Where the body of the response ends.
#[derive(Debug)]
enum Length {
    Chunked(Chunk),
    Bytes(u64),
    /// With its connection.
    Unsaid,
}

#[derive(Debug)]
pub(super) struct Events {
    length: Length,
    parser: Parser,
    has_ended: bool,
    most: usize,
}

impl Events {
    /// Those of a response whose head was read and kept, if it has any. They have at most so many
    /// bytes.
    pub(super) fn of(response: &ResponseParser, most: usize) -> Option<Self> {
        let values = |name| response.values(name).join(&b", "[..]).to_ascii_lowercase();
        let is_one = response.status() == 200
            && values("content-type").trim_ascii_start().starts_with(b"text/event-stream");
        let is_chunked = values("transfer-encoding").trim_ascii_end().ends_with(b"chunked");
        let bytes = str::from_utf8(&values("content-length")).ok().and_then(|n| n.parse().ok());
        let length = match bytes {
            _ if is_chunked => Length::Chunked(Chunk::FIRST),
            Some(bytes) => Length::Bytes(bytes),
            None => Length::Unsaid,
        };
        is_one.then(|| Self { length, parser: Parser::new(most), has_ended: false, most })
    }

    /// Whether they end with their connection.
    pub(super) fn end_with_it(&self) -> bool {
        matches!(self.length, Length::Unsaid)
    }

    /// Takes what came; `hear` is told of every event, and of the end.
    ///
    /// # Errors
    /// The rest means nothing.
    pub(super) fn on_bytes(
        &mut self,
        mut bytes: &[u8],
        mut hear: impl FnMut(Heard),
    ) -> Result<(), Broken> {
        while !self.has_ended {
            let is_over = match &mut self.length {
                Length::Unsaid => {
                    let data = std::mem::take(&mut bytes);
                    self.on_data(data, &mut hear)?;
                    false
                }
                Length::Bytes(left) | Length::Chunked(Chunk::Data(left)) => {
                    let take = usize::try_from(*left).unwrap_or(usize::MAX).min(bytes.len());
                    let (data, rest) = bytes.split_at(take);
                    *left -= take as u64;
                    bytes = rest;
                    let is_over = *left == 0;
                    if is_over && let Length::Chunked(chunk) = &mut self.length {
                        *chunk = Chunk::DataReturn;
                    }
                    self.on_data(data, &mut hear)?;
                    is_over && matches!(self.length, Length::Bytes(_))
                }
                Length::Chunked(chunk) => {
                    let Some((byte, rest)) = bytes.split_first() else { return Ok(()) };
                    bytes = rest;
                    let next = chunk.on_byte(*byte);
                    let next = next.map_err(|_| Broken::Rules("its chunks do not fit together"))?;
                    next.inspect(|next| *chunk = *next).is_none()
                }
            };
            if is_over {
                self.has_ended = true;
                hear(Heard::End);
            } else if bytes.is_empty() {
                break;
            }
        }
        Ok(())
    }

    fn on_data(&mut self, data: &[u8], hear: &mut impl FnMut(Heard)) -> Result<(), Broken> {
        let events = self.parser.push(data).map_err(|_| Broken::TooLong(self.most))?;
        events.into_iter().for_each(|event| hear(message(event)));
        Ok(())
    }
}

fn message(Event { name, data, id }: Event) -> Heard {
    let mut head = b"HTTP/1.1 200 \r\n".to_vec();
    let is_plain = |value: &String| value.bytes().all(|b| b == b' ' || b.is_ascii_graphic());
    let fields = [("event", Some(name).filter(|name| !name.is_empty())), ("id", id)];
    for (name, value) in fields {
        if let Some(value) = value.filter(is_plain) {
            head.extend_from_slice(format!("{name}: {value}\r\n").as_bytes());
        }
    }
    head.extend_from_slice(b"\r\n");
    Heard::Event { head, data: data.into_bytes() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::response::Asked;

    fn heard(head: &str, body: &[u8], size: usize) -> (Vec<String>, bool) {
        let mut response = ResponseParser::new(1 << 10);
        response.begin(&Asked { keep_head: true, ..Asked::default() });
        let head = format!("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n{head}\r\n");
        response.feed(head.as_bytes()).unwrap();
        let mut events = Events::of(&response, 1 << 10).unwrap();
        let (mut all, mut has_ended) = (Vec::new(), false);
        for part in body.chunks(size) {
            let read = events.on_bytes(part, |heard| match heard {
                Heard::Event { data, .. } => all.push(String::from_utf8(data).unwrap()),
                _ => has_ended = true,
            });
            read.unwrap();
        }
        (all, has_ended)
    }

    #[test]
    fn events_are_the_same_however_their_body_is_framed_and_cut() {
        let plain = b"data: one\n\ndata: two\n\n";
        let chunked = b"5\r\ndata:\r\n11;x=y\r\n one\n\ndata: two\n\n\r\n0\r\n\r\n";
        for (head, body, ends) in [
            ("", &plain[..], false),
            ("Content-Length: 22\r\n", &plain[..], true),
            ("Transfer-Encoding: chunked\r\n", &chunked[..], true),
        ] {
            for size in 1..=body.len() {
                let expected = vec!["one".to_owned(), "two".to_owned()];
                assert_eq!(heard(head, body, size), (expected, ends), "{head} {size}");
            }
        }
    }

    #[test]
    fn other_responses_have_none() {
        let mut response = ResponseParser::new(1 << 10);
        response.begin(&Asked { keep_head: true, ..Asked::default() });
        let json =
            b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: 9\r\n\r\n";
        response.feed(json).unwrap();
        assert!(Events::of(&response, 9).is_none());
    }
}
