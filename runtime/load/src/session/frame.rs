//! The client's side of RFC 6455 without I/O: frames that came become messages, and messages become
//! frames.
//!
//! Memory is bounded by the plan's `max_response_size`: a longer message ends the WebSocket.

/// What the first byte of a frame says.
const FIN: u8 = 0x80;
const TEXT: u8 = 0x1;
const BINARY: u8 = 0x2;
const CLOSE: u8 = 0x8;
const PING: u8 = 0x9;
const PONG: u8 = 0xa;
/// Of the second byte: a client's frames are masked, a server's are not.
const MASKED: u8 = 0x80;
/// The most bytes of a frame that is no message.
const CONTROL_MAX: usize = 125;

/// Something whole that came.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Heard {
    /// Text or bytes; nobody here needs to know which.
    Message(Vec<u8>),
    Ping(Vec<u8>),
    Pong,
    /// The target's last word, with its code and its reason, if it said any.
    Close(Option<u16>, String),
    /// A message with a head, of somebody who only speaks.
    Event {
        head: Vec<u8>,
        data: Vec<u8>,
    },
    /// It has no more to say.
    End,
}

/// Why a WebSocket cannot go on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum Broken {
    #[error("the target breaks the rules of what it speaks: {0}")]
    Rules(&'static str),
    #[error("the target breaks the rules of what it speaks: a text is not UTF-8")]
    Text,
    #[error("a message has more than {0} bytes: raise `max_response_size`")]
    TooLong(usize),
}

impl Broken {
    /// What the target is told (RFC 6455, section 7.4.1).
    pub(super) const fn code(self) -> u16 {
        match self {
            Self::Rules(_) => 1002,
            Self::Text => 1007,
            Self::TooLong(_) => 1009,
        }
    }
}

/// A frame, and what follows it.
struct Frame<'a> {
    first: u8,
    payload: &'a [u8],
    after: &'a [u8],
}

/// Reads what a server sends.
#[derive(Debug)]
pub(super) struct Frames {
    /// Of a frame that is not whole.
    torn: Vec<u8>,
    /// A message that came in pieces so far, and whether it is text.
    message: Option<(Vec<u8>, bool)>,
    most: usize,
}

impl Frames {
    /// Messages have at most so many bytes.
    pub(super) fn new(most: usize) -> Self {
        Self { torn: Vec::new(), message: None, most }
    }

    /// Takes what came; `hear` is told of everything that is whole.
    ///
    /// # Errors
    /// The rest means nothing.
    pub(super) fn on_bytes(
        &mut self,
        bytes: &[u8],
        mut hear: impl FnMut(Heard),
    ) -> Result<(), Broken> {
        if self.torn.is_empty() {
            let read = self.read(bytes, &mut hear)?;
            self.torn.extend_from_slice(&bytes[read..]);
            return Ok(());
        }
        let mut torn = std::mem::take(&mut self.torn);
        torn.extend_from_slice(bytes);
        let read = self.read(&torn, &mut hear)?;
        // Nothing is kept for the sake of one long message.
        if read < torn.len() {
            torn.drain(..read);
            self.torn = torn;
        }
        Ok(())
    }

    /// Reads the frames that are whole; how many bytes they have.
    fn read(&mut self, bytes: &[u8], hear: &mut impl FnMut(Heard)) -> Result<usize, Broken> {
        let mut rest = bytes;
        while let Some(Frame { first, payload, after }) = self.cut(rest)? {
            if let Some(heard) = self.on_frame(first, payload)? {
                hear(heard);
            }
            rest = after;
        }
        Ok(bytes.len() - rest.len())
    }

    /// The first frame of `bytes`, if it is whole.
    fn cut<'a>(&self, bytes: &'a [u8]) -> Result<Option<Frame<'a>>, Broken> {
        let [first, second, rest @ ..] = bytes else { return Ok(None) };
        if first & 0x70 != 0 {
            return Err(Broken::Rules("a frame uses an extension that was not agreed on"));
        }
        if second & MASKED != 0 {
            return Err(Broken::Rules("a server masks nothing"));
        }
        let (length, rest) = match second & 0x7f {
            126 => match rest.split_first_chunk() {
                Some((length, rest)) => (u64::from(u16::from_be_bytes(*length)), rest),
                None => return Ok(None),
            },
            127 => match rest.split_first_chunk() {
                Some((length, rest)) => (u64::from_be_bytes(*length), rest),
                None => return Ok(None),
            },
            length => (u64::from(length), rest),
        };
        let length = usize::try_from(length).unwrap_or(usize::MAX);
        if length > self.most {
            return Err(Broken::TooLong(self.most));
        }
        Ok(rest.split_at_checked(length).map(|(payload, after)| Frame {
            first: *first,
            payload,
            after,
        }))
    }

    fn on_frame(&mut self, first: u8, payload: &[u8]) -> Result<Option<Heard>, Broken> {
        let (is_last, kind) = (first & FIN != 0, first & 0xf);
        if kind >= CLOSE {
            if !is_last || payload.len() > CONTROL_MAX {
                return Err(Broken::Rules("a control frame is cut, or too long"));
            }
            return match kind {
                CLOSE => Ok(Some(closed(payload)?)),
                PING => Ok(Some(Heard::Ping(payload.to_vec()))),
                PONG => Ok(Some(Heard::Pong)),
                _ => Err(Broken::Rules("a frame is of no known kind")),
            };
        }
        let (mut message, is_text) = match (kind, self.message.take()) {
            (0, Some(message)) => message,
            (TEXT | BINARY, None) => (Vec::new(), kind == TEXT),
            (0, None) => return Err(Broken::Rules("a message goes on that never began")),
            (TEXT | BINARY, Some(_)) => {
                return Err(Broken::Rules("a message begins in another"));
            }
            _ => return Err(Broken::Rules("a frame is of no known kind")),
        };
        if message.len() + payload.len() > self.most {
            return Err(Broken::TooLong(self.most));
        }
        message.extend_from_slice(payload);
        if !is_last {
            self.message = Some((message, is_text));
            return Ok(None);
        }
        if is_text && str::from_utf8(&message).is_err() {
            return Err(Broken::Text);
        }
        Ok(Some(Heard::Message(message)))
    }
}

fn closed(payload: &[u8]) -> Result<Heard, Broken> {
    let Some((code, reason)) = payload.split_first_chunk() else {
        return match payload {
            [] => Ok(Heard::Close(None, String::new())),
            _ => Err(Broken::Rules("a close has half a code")),
        };
    };
    let reason = str::from_utf8(reason).map_err(|_| Broken::Text)?;
    Ok(Heard::Close(Some(u16::from_be_bytes(*code)), reason.to_owned()))
}

/// What a client says.
#[derive(Debug, Clone, Copy)]
pub(super) enum Said<'a> {
    Text(&'a [u8]),
    Binary(&'a [u8]),
    Ping(&'a [u8]),
    Pong(&'a [u8]),
    Close(u16),
}

/// Appends a frame under a mask, which is to be another every time.
pub(super) fn write(out: &mut Vec<u8>, said: Said<'_>, mask: u32) {
    let code;
    let (kind, payload) = match said {
        Said::Text(text) => (TEXT, text),
        Said::Binary(bytes) => (BINARY, bytes),
        Said::Ping(bytes) => (PING, bytes),
        Said::Pong(bytes) => (PONG, bytes),
        Said::Close(why) => {
            code = why.to_be_bytes();
            (CLOSE, &code[..])
        }
    };
    out.push(FIN | kind);
    match payload.len() {
        length @ 0..126 => out.push(MASKED | length as u8),
        length @ 126..=0xffff => {
            out.push(MASKED | 126);
            out.extend_from_slice(&(length as u16).to_be_bytes());
        }
        length => {
            out.push(MASKED | 127);
            out.extend_from_slice(&(length as u64).to_be_bytes());
        }
    }
    let mask = mask.to_be_bytes();
    out.extend_from_slice(&mask);
    out.extend(payload.iter().zip(mask.iter().cycle()).map(|(byte, mask)| byte ^ mask));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn heard(chunks: &[&[u8]]) -> Result<Vec<Heard>, Broken> {
        let (mut frames, mut all) = (Frames::new(300), Vec::new());
        for chunk in chunks {
            frames.on_bytes(chunk, |heard| all.push(heard))?;
        }
        Ok(all)
    }

    #[test]
    fn messages_are_the_same_however_they_arrive() {
        let long = [&[0x82, 126, 1, 4][..], &[7; 260]].concat();
        let bytes = [
            &b"\x81\x05hello"[..],
            b"\x01\x02a\xc3",
            b"\x89\x01p",
            b"\x80\x01\xa4",
            &long,
            b"\x8a\x00\x88\x05\x03\xe8bye",
        ]
        .concat();
        let expected = [
            Heard::Message(b"hello".to_vec()),
            Heard::Ping(b"p".to_vec()),
            Heard::Message("a\u{e4}".into()),
            Heard::Message(vec![7; 260]),
            Heard::Pong,
            Heard::Close(Some(1000), "bye".to_owned()),
        ];
        for size in 1..=bytes.len() {
            let chunks: Vec<_> = bytes.chunks(size).collect();
            assert_eq!(heard(&chunks).unwrap(), expected, "{size}");
        }
    }

    #[test]
    fn what_breaks_the_rules_ends_it() {
        let wrong: [(&[u8], &str); 12] = [
            (b"\xc1\x01a", "extension"),
            (b"\x81\x81....a", "masks"),
            (b"\x83\x00", "no known kind"),
            (b"\x8b\x00", "no known kind"),
            (b"\x09\x00", "control frame"),
            (&[0x89, 126, 0, 126], "control frame"),
            (b"\x80\x00", "never began"),
            (b"\x01\x00\x81\x00", "begins in another"),
            (b"\x81\x01\xff", "UTF-8"),
            (b"\x88\x01a", "half a code"),
            (&[0x82, 127, 0xff, 0, 0, 0, 0, 0, 0, 0], "300 bytes"),
            (&[0x02, 126, 1, 44], "nothing yet"),
        ];
        for (bytes, why) in wrong {
            let bytes =
                if why == "control frame" { [bytes, &[0; 126]].concat() } else { bytes.into() };
            match heard(&[&bytes]) {
                Err(error) => assert!(error.to_string().contains(why), "{error}: {why}"),
                Ok(all) => assert!(all.is_empty() && why == "nothing yet", "{why}"),
            }
        }
        let pieces = [&[0x02, 126, 1, 0][..], &[0; 256], &[0x80, 100], &[0; 100]].concat();
        assert_eq!(heard(&[&pieces]), Err(Broken::TooLong(300)));
    }

    #[test]
    fn what_is_said_is_masked() {
        let written = |said| {
            let mut out = Vec::new();
            write(&mut out, said, 0x0102_0304);
            out
        };
        let text = [0x81, 0x85, 1, 2, 3, 4, b'h' ^ 1, b'e' ^ 2, b'l' ^ 3, b'l' ^ 4, b'o' ^ 1];
        assert_eq!(written(Said::Text(b"hello")), text);
        assert_eq!(written(Said::Binary(&[0; 126]))[..4], [0x82, 0xfe, 0, 126]);
        assert_eq!(written(Said::Binary(&[0; 65_536]))[..10], [0x82, 0xff, 0, 0, 0, 0, 0, 1, 0, 0]);
        assert_eq!(written(Said::Close(1000)), [0x88, 0x82, 1, 2, 3, 4, 3 ^ 1, 0xe8 ^ 2]);
    }
}
