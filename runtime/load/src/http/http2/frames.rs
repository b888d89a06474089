//! Cuts what is read into frames. Data are handed on as they arrive; any other frame is held until
//! it is whole.

use super::client::Broken;
use super::frame::{Code, END_STREAM, FrameHead, HEAD, Kind, PADDED, PAYLOAD_MAX};

/// What was cut off.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Piece<'a> {
    /// A whole frame that holds no data.
    Frame(FrameHead, &'a [u8]),
    /// One with data begins.
    Begin(FrameHead),
    /// Some of them; `ends`: the stream's last.
    Data { stream: u32, data: &'a [u8], ends: bool },
}

#[derive(Debug, Default)]
pub(super) struct Frames {
    torn: Vec<u8>,
    /// That was handed on, and goes with the next piece.
    is_old: bool,
    /// The frame with data that is being read.
    data: Option<Data>,
}

#[derive(Debug, Clone, Copy)]
struct Data {
    head: FrameHead,
    /// Bytes that are still to come, and how many of those are padding, if that is known.
    left: usize,
    padding: Option<usize>,
}

impl Frames {
    /// The next piece of `bytes`, which then begin behind it; `None` once all are taken.
    ///
    /// # Errors
    /// They are no frames, or one is too large.
    pub(super) fn next<'a, 'b: 'a>(
        &'a mut self,
        bytes: &mut &'b [u8],
    ) -> Result<Option<Piece<'a>>, Broken> {
        if let Some(data) = self.data {
            return self.next_data(data, bytes);
        }
        if std::mem::take(&mut self.is_old) {
            self.torn.clear();
        }
        let is_torn = !self.torn.is_empty();
        if is_torn {
            fill(&mut self.torn, HEAD, bytes);
        }
        let Some(head) = FrameHead::read(if is_torn { &self.torn } else { bytes }) else {
            fill(&mut self.torn, HEAD, bytes);
            // What is no frame may be shorter than the head of one.
            return if self.torn.first().is_some_and(|b| *b > 0) {
                Err(TOO_LARGE)
            } else {
                Ok(None)
            };
        };
        if head.length > PAYLOAD_MAX {
            return Err(TOO_LARGE);
        }
        if head.kind == Kind::Data {
            if !is_torn {
                *bytes = &bytes[HEAD..];
            }
            self.torn.clear();
            let padding = if head.has(PADDED) { None } else { Some(0) };
            self.data = Some(Data { head, left: head.length, padding });
            return Ok(Some(Piece::Begin(head)));
        }
        let size = HEAD + head.length;
        if !is_torn && let Some((frame, rest)) = bytes.split_at_checked(size) {
            *bytes = rest;
            return Ok(Some(Piece::Frame(head, &frame[HEAD..])));
        }
        fill(&mut self.torn, size, bytes);
        self.is_old = self.torn.len() == size;
        Ok(self.is_old.then(|| Piece::Frame(head, &self.torn[HEAD..])))
    }

    fn next_data<'a>(
        &mut self,
        mut data: Data,
        bytes: &mut &'a [u8],
    ) -> Result<Option<Piece<'a>>, Broken> {
        if data.padding.is_none()
            && let Some((padding, rest)) = bytes.split_first()
        {
            let padding = usize::from(*padding);
            if padding >= data.left {
                return Err(TOO_PADDED);
            }
            *bytes = rest;
            (data.left, data.padding) = (data.left - 1, Some(padding));
        }
        let Some(padding) = data.padding else {
            return if data.left == 0 { Err(TOO_PADDED) } else { Ok(None) };
        };
        let (read, rest) = bytes.split_at(data.left.min(bytes.len()));
        if read.is_empty() && data.left > 0 {
            self.data = Some(data);
            return Ok(None);
        }
        *bytes = rest;
        let content = data.left.saturating_sub(padding).min(read.len());
        data.left -= read.len();
        data.padding = Some(padding.min(data.left));
        self.data = Some(data).filter(|data| data.left > 0);
        let ends = data.left == 0 && data.head.has(END_STREAM);
        Ok(Some(Piece::Data { stream: data.head.stream, data: &read[..content], ends }))
    }
}

const TOO_LARGE: Broken = Broken::Rules(Code::FRAME_SIZE_ERROR, "a frame is larger than allowed");
/// What an error of padding is called.
pub(super) const TOO_PADDED: Broken =
    Broken::Rules(Code::PROTOCOL_ERROR, "padding is longer than its frame");

/// Moves what is missing to so many bytes, as far as it is there.
fn fill(torn: &mut Vec<u8>, size: usize, bytes: &mut &[u8]) {
    let missing = size.saturating_sub(torn.len()).min(bytes.len());
    let (taken, rest) = bytes.split_at(missing);
    torn.extend_from_slice(taken);
    *bytes = rest;
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::http2::frame::{write, write_head};

    /// What the pieces are, data joined.
    fn cut(chunks: &[&[u8]]) -> Result<Vec<String>, Broken> {
        let (mut frames, mut all) = (Frames::default(), Vec::<String>::new());
        let mut data = String::new();
        for chunk in chunks {
            let mut bytes = *chunk;
            while let Some(piece) = frames.next(&mut bytes)? {
                match piece {
                    Piece::Frame(head, payload) => {
                        all.push(format!("{:?} {}", head.kind, payload.len()));
                    }
                    Piece::Begin(head) => all.push(format!("data {}", head.length)),
                    Piece::Data { data: more, ends, .. } => {
                        data.push_str(&String::from_utf8_lossy(more));
                        if ends {
                            all.push(std::mem::take(&mut data));
                        }
                    }
                }
            }
            assert!(bytes.is_empty(), "all are taken");
        }
        Ok(all)
    }

    #[test]
    fn frames_are_the_same_however_they_arrive() {
        let mut bytes = Vec::new();
        write(&mut bytes, Kind::Settings, 0, 0, &[7; 12]);
        write(&mut bytes, Kind::Settings, 1, 0, &[]);
        write(&mut bytes, Kind::Data, 0, 1, b"one ");
        write(&mut bytes, Kind::Data, PADDED, 1, b"\x03two___");
        write(&mut bytes, Kind::Data, END_STREAM | PADDED, 1, b"\x02__");
        write(&mut bytes, Kind::Data, END_STREAM, 3, b"");
        write(&mut bytes, Kind::Ping, 0, 0, &[1; 8]);
        let expected = [
            "Settings 12",
            "Settings 0",
            "data 4",
            "data 7",
            "data 3",
            "one two",
            "data 0",
            "",
            "Ping 8",
        ];
        assert_eq!(cut(&[&bytes]).unwrap(), expected);
        for size in 1..bytes.len() {
            let chunks: Vec<_> = bytes.chunks(size).collect();
            assert_eq!(cut(&chunks).unwrap(), expected, "{size}");
        }
    }

    #[test]
    fn what_is_no_frame_is_refused() {
        let refused = |write: &dyn Fn(&mut Vec<u8>)| {
            let mut bytes = Vec::new();
            write(&mut bytes);
            cut(&[&bytes]).unwrap_err()
        };
        let large = refused(&|out| write_head(out, Kind::Settings, 0, 0, PAYLOAD_MAX + 1));
        assert!(matches!(large, Broken::Rules(Code::FRAME_SIZE_ERROR, _)));
        assert_eq!(refused(&|out| write(out, Kind::Data, PADDED, 1, b"\x03__")), TOO_PADDED);
        assert_eq!(refused(&|out| write(out, Kind::Data, PADDED, 1, b"")), TOO_PADDED);
    }
}
