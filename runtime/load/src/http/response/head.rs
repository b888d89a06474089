//! The head of a response: its lines, and what they say about the body and the connection.
//!
//! Takes what RFC 9112 tells a client to bear of old servers: bare line feeds, empty lines before
//! the status line, a missing reason, folded lines, white space around names, the same length
//! said twice.

use std::mem::MaybeUninit;

use httparse::{Header, Response, Status};
use memchr::memchr_iter;

use super::ResponseError;
use super::coding::Coding;

/// Header lines for which there is room without an allocation.
const COMMON: usize = 100;

/// Hands a whole head to `read`, with its length, however many lines it has; `None` if it is torn.
///
/// # Errors
/// The bytes cannot become a head.
pub(super) fn parse<T>(
    bytes: &[u8],
    read: impl FnOnce(usize, &Response<'_, '_>) -> Result<T, ResponseError>,
) -> Result<Option<T>, ResponseError> {
    const WRONG: ResponseError = ResponseError::Malformed("not an HTTP/1.1 head");
    let mut config = httparse::ParserConfig::default();
    config
        .allow_obsolete_multiline_headers_in_responses(true)
        .allow_spaces_after_header_name_in_responses(true)
        .allow_space_before_first_header_name(true)
        .allow_multiple_spaces_in_response_status_delimiters(true);
    let mut slots = [const { MaybeUninit::uninit() }; COMMON];
    let mut response = Response::new(&mut []);
    match config.parse_response_with_uninit_headers(&mut response, bytes, &mut slots) {
        Ok(Status::Complete(length)) => return read(length, &response).map(Some),
        Ok(Status::Partial) => return Ok(None),
        Err(httparse::Error::TooManyHeaders) => {}
        Err(_) => return Err(WRONG),
    }
    let mut slots = vec![httparse::EMPTY_HEADER; memchr_iter(b'\n', bytes).count()];
    let mut response = Response::new(&mut slots);
    match config.parse_response(&mut response, bytes) {
        Ok(Status::Complete(length)) => read(length, &response).map(Some),
        Ok(Status::Partial) => Ok(None),
        Err(_) => Err(WRONG),
    }
}

/// Whether an empty line ends in `bytes` at or after `from`.
pub(super) fn has_empty_line(bytes: &[u8], from: usize) -> bool {
    let from = from.saturating_sub(2);
    memchr_iter(b'\n', &bytes[from..]).any(|at| {
        let rest = &bytes[from + at + 1..];
        rest.starts_with(b"\n") || rest.starts_with(b"\r\n")
    })
}

/// The value of a header as one line: a folded one has a space for each fold.
pub(super) fn unfolded(value: &[u8], out: &mut Vec<u8>) {
    let mut lines = value.split(|b| *b == b'\n').map(<[u8]>::trim_ascii);
    out.extend_from_slice(lines.next().unwrap_or_default());
    for line in lines.filter(|line| !line.is_empty()) {
        out.push(b' ');
        out.extend_from_slice(line);
    }
}

/// All values of a header in a whole head.
pub(super) fn values(head: &[u8], name: &str) -> Vec<Vec<u8>> {
    let mut values = Vec::new();
    // It was parsed before.
    let _ = parse(head, |_, response| {
        let headers = response.headers.iter();
        for header in headers.filter(|header| header.name.eq_ignore_ascii_case(name)) {
            let mut value = Vec::new();
            unfolded(header.value, &mut value);
            values.push(value);
        }
        Ok(())
    });
    values
}

/// Where a redirect leads.
pub(super) fn location(response: &Response<'_, '_>) -> Option<Box<[u8]>> {
    if !response.code.is_some_and(|status| (300..400).contains(&status)) {
        return None;
    }
    let mut headers = response.headers.iter();
    let header = headers.find(|header| header.name.eq_ignore_ascii_case("location"))?;
    let mut link = Vec::new();
    unfolded(header.value, &mut link);
    Some(link.into())
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Transfer {
    #[default]
    Identity,
    Chunked,
    Unknown,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Length {
    #[default]
    Unsaid,
    Bytes(u64),
    /// Not a number, or several.
    Wrong(&'static str),
}

/// The header fields that frame a response.
#[derive(Debug, Clone, Default)]
pub(super) struct Fields {
    pub(super) http_10: bool,
    close: bool,
    keep_alive: bool,
    /// The server closes the connection when it was idle for so many seconds.
    pub(super) idle_secs: Option<u32>,
    pub(super) length: Length,
    pub(super) transfer: Transfer,
    /// What was done to the body, first to last; empty if something unknown was.
    pub(super) codings: Vec<Coding>,
    /// The values of `Set-Cookie`, each with a line break after it.
    pub(super) cookies: Vec<u8>,
}

impl Fields {
    pub(super) fn of(response: &Response<'_, '_>) -> Self {
        let mut fields = Self { http_10: response.version == Some(0), ..Self::default() };
        response.headers.iter().for_each(|header| fields.take(header));
        fields
    }

    fn take(&mut self, header: &Header<'_>) {
        // The names have few lengths, so most headers cost one comparison.
        match header.name.len() {
            10 if header.name.eq_ignore_ascii_case("connection") => {
                self.close |= lists(header.value, b"close");
                self.keep_alive |= lists(header.value, b"keep-alive");
            }
            10 if header.name.eq_ignore_ascii_case("keep-alive") => {
                let mut hints = header.value.split(|b| *b == b',').map(<[u8]>::trim_ascii);
                let seconds = hints.find_map(|hint| decimal(hint.strip_prefix(b"timeout=")?));
                self.idle_secs = seconds.and_then(|seconds| u32::try_from(seconds).ok());
            }
            10 if header.name.eq_ignore_ascii_case("set-cookie") => {
                unfolded(header.value, &mut self.cookies);
                self.cookies.push(b'\n');
            }
            14 if header.name.eq_ignore_ascii_case("content-length") => {
                for value in header.value.split(|b| *b == b',') {
                    self.on_length(decimal(value.trim_ascii()));
                }
            }
            16 if header.name.eq_ignore_ascii_case("content-encoding") => {
                let names = header.value.split(|b| *b == b',').map(<[u8]>::trim_ascii);
                let done = names.filter(|name| !name.eq_ignore_ascii_case(b"identity"));
                self.codings = done.map(Coding::named).collect::<Option<_>>().unwrap_or_default();
            }
            17 if header.name.eq_ignore_ascii_case("transfer-encoding") => {
                let last = header.value.rsplit(|b| *b == b',').next().unwrap_or_default();
                self.transfer = match last.trim_ascii() {
                    last if last.eq_ignore_ascii_case(b"chunked") => Transfer::Chunked,
                    last if last.eq_ignore_ascii_case(b"identity") => self.transfer,
                    _ => Transfer::Unknown,
                };
            }
            _ => {}
        }
    }

    fn on_length(&mut self, length: Option<u64>) {
        self.length = match (self.length, length) {
            (Length::Wrong(why), _) => Length::Wrong(why),
            (_, None) => Length::Wrong("bad content length"),
            (Length::Bytes(earlier), Some(length)) if earlier != length => {
                Length::Wrong("two content lengths")
            }
            (_, Some(length)) => Length::Bytes(length),
        };
    }

    pub(super) fn keeps_alive(&self) -> bool {
        !self.close && (!self.http_10 || self.keep_alive)
    }
}

/// Whether a list of options, as of `Connection`, has this one.
pub(crate) fn lists(value: &[u8], option: &[u8]) -> bool {
    value.split(|b| *b == b',').any(|part| part.trim_ascii().eq_ignore_ascii_case(option))
}

fn decimal(value: &[u8]) -> Option<u64> {
    if value.is_empty() {
        return None;
    }
    value.iter().try_fold(0_u64, |sum, b| {
        b.is_ascii_digit().then(|| sum.checked_mul(10)?.checked_add(u64::from(b - b'0')))?
    })
}
