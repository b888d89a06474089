//! Incremental parser of HTTP/1.1 responses.
//!
//! Bytes arrive in any chunking, in a buffer that belongs to the thread; the parser keeps none of
//! them unless a head is torn across reads or the step needs the response. In the common case, a
//! whole response in one read, nothing is copied or allocated. A text that the step expects is
//! looked for while the body passes. What must be held, a head and a body for captures, is bounded
//! by the plan's `max_response_size`: a longer head is an error, a longer body is read to its end
//! and [`ResponseParser::is_cut`].
//!
//! Interim (1xx) responses are skipped; 101 ends the HTTP part of a connection whose request asked
//! for it. A body that the step reads and that came coded (`Content-Encoding`) is held until it is
//! whole, then decoded, within the same bound. It follows no redirect.

mod asked;
mod chunk;
mod coding;
mod error;
mod head;
mod recent;
mod search;
mod state;

use coding::Coding;
use head::{Fields, Length, Transfer};
use search::Search;
use state::{Framing, State};

pub use asked::{Asked, Tap};
pub(crate) use chunk::Chunk;
pub use error::ResponseError;
pub(crate) use head::lists;
pub use recent::Recent;

/// Whether the response is complete.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Parsed {
    /// More bytes are needed.
    Partial,
    /// The response ended; the connection may carry another request if `reusable`.
    Complete {
        /// The connection is still in step with the server.
        reusable: bool,
    },
}

/// Parser of the responses of one connection, one at a time.
#[derive(Debug)]
pub struct ResponseParser {
    state: State,
    status: u16,
    is_head: bool,
    upgrades: bool,
    /// The connection says where responses end.
    is_framed: bool,
    keep_head: bool,
    keep_body: bool,
    keep_alive: bool,
    continues: bool,
    idle_secs: Option<u32>,
    search: Search,
    /// The most bytes of `head`, of `body`, and of what frames a chunked body.
    max: usize,
    /// The torn head while it is incomplete, then the retained head.
    head: Vec<u8>,
    /// How much of a torn head was there when it was last parsed.
    tried: usize,
    body: Vec<u8>,
    is_cut: bool,
    /// What was done to the body, if the step reads it.
    codings: Vec<Coding>,
    is_damaged: bool,
    /// Bytes of chunk extensions and trailers.
    framing: usize,
    /// The values of `Set-Cookie`, each with a line break after it.
    cookies: Vec<u8>,
    /// Where a redirect leads.
    location: Option<Box<[u8]>>,
    recent: Recent,
}

impl ResponseParser {
    /// A parser that holds at most `max` bytes of a head and as many of a body.
    pub fn new(max: usize) -> Self {
        Self {
            state: State::Head,
            status: 0,
            is_head: false,
            upgrades: false,
            is_framed: false,
            keep_head: false,
            keep_body: false,
            keep_alive: false,
            continues: false,
            idle_secs: None,
            search: Search::default(),
            max,
            head: Vec::new(),
            tried: 0,
            body: Vec::new(),
            is_cut: false,
            codings: Vec::new(),
            is_damaged: false,
            framing: 0,
            cookies: Vec::new(),
            location: None,
            recent: Recent::default(),
        }
    }

    /// Prepares for the response of a new request and drops what was retained.
    pub fn begin(&mut self, asked: &Asked) {
        self.state = State::Head;
        self.status = 0;
        self.is_head = asked.is_head;
        self.upgrades = asked.upgrades;
        self.is_framed = false;
        self.keep_head = asked.keep_head;
        self.keep_body = asked.keep_body;
        self.continues = false;
        self.is_cut = false;
        self.codings.clear();
        self.is_damaged = false;
        self.framing = 0;
        self.cookies.clear();
        self.location = None;
        self.search.begin(asked.text.as_ref());
        self.recent.clone_from(&asked.recent);
        self.forget();
    }

    /// The response comes on a connection of HTTP/2, in the form of HTTP/1.1: [`Self::on_close`] is
    /// its end.
    pub fn on_line(&mut self) {
        self.is_framed = true;
    }

    /// The version of HTTP that it came by.
    pub fn version(&self) -> &'static str {
        if self.is_framed { "HTTP/2" } else { "HTTP/1.1" }
    }

    /// Status of the response, 0 before its head is complete.
    pub fn status(&self) -> u16 {
        self.status
    }

    /// Whether the server said `100 Continue`.
    pub fn continues(&self) -> bool {
        self.continues
    }

    /// How long the server keeps the connection open while it is idle, if it said so.
    pub fn idle_secs(&self) -> Option<u32> {
        self.idle_secs
    }

    /// The cookies that it sets.
    pub fn cookies(&self) -> impl Iterator<Item = &[u8]> {
        self.cookies.split(|b| *b == b'\n').filter(|line| !line.is_empty())
    }

    /// Where it leads, if it is a redirect.
    pub fn location(&self) -> Option<&[u8]> {
        self.location.as_deref()
    }

    /// Whether the body had the text that was looked for.
    pub fn has_text(&self) -> bool {
        self.search.is_found()
    }

    /// The retained head.
    pub fn head(&self) -> &[u8] {
        &self.head
    }

    /// The retained body.
    pub fn body(&self) -> &[u8] {
        &self.body
    }

    /// Whether the body had more bytes than may be retained; none is then.
    pub fn is_cut(&self) -> bool {
        self.is_cut
    }

    /// Whether the body is not what its `Content-Encoding` says.
    pub fn is_damaged(&self) -> bool {
        self.is_damaged
    }

    /// Appends the value of a retained header, its name compared without case; several are joined
    /// as RFC 9110 joins them. Whether there is one.
    pub fn header(&self, name: &str, out: &mut Vec<u8>) -> bool {
        let values = self.values(name);
        out.extend_from_slice(&values.join(&b", "[..]));
        !values.is_empty()
    }

    /// All values of a retained header, its name compared without case.
    pub fn values(&self, name: &str) -> Vec<Vec<u8>> {
        head::values(&self.head, name)
    }

    /// Takes the next bytes of the connection. Bytes after the end of the response make the
    /// connection not reusable.
    ///
    /// # Errors
    /// The bytes are not taken as a response; the parser refuses everything until `begin`.
    pub fn feed(&mut self, bytes: &[u8]) -> Result<Parsed, ResponseError> {
        let fed = self.advance(bytes);
        if fed.is_err() {
            self.state = State::Failed;
        }
        fed
    }

    /// The server closed the connection: whether that ends the response in order.
    pub fn on_close(&mut self) -> bool {
        let ends = match self.state {
            State::Framed(left) => left.is_none_or(|left| left == 0),
            state => matches!(state, State::UntilClose | State::Complete),
        };
        self.state = if ends { State::Complete } else { State::Failed };
        if ends {
            self.decode();
        }
        ends
    }

    /// Fields came behind the body.
    pub(crate) fn on_trailers(&mut self, fields: &[u8]) {
        if self.keep_head && self.head.len() + fields.len() <= self.max {
            // They take the place of the empty line, and have one of their own.
            self.head.truncate(self.head.len().saturating_sub(2));
            self.head.extend_from_slice(fields);
        }
    }

    /// Somebody has read the body, and says this in its place.
    pub(crate) fn on_read(&mut self, body: Vec<u8>, asked: &Asked) {
        self.search.begin(asked.text.as_ref());
        self.search.on_data(&body);
        self.body = body;
    }

    /// Frees what a response left behind, if it was large.
    pub fn forget(&mut self) {
        const KEPT: usize = 8 << 10;
        self.tried = 0;
        self.head.clear();
        self.body.clear();
        if self.head.capacity() > KEPT {
            self.head = Vec::new();
        }
        if self.body.capacity() > KEPT {
            self.body = Vec::new();
        }
    }

    fn advance(&mut self, mut bytes: &[u8]) -> Result<Parsed, ResponseError> {
        while self.state == State::Head {
            match self.on_head_bytes(bytes)? {
                Some(used) => bytes = &bytes[used..],
                None => return Ok(Parsed::Partial),
            }
        }
        let rest = match self.state {
            State::Fixed(left) => self.on_fixed(bytes, left),
            State::Chunked(_) => self.on_chunked(bytes)?,
            State::Framed(left) => self.on_framed(bytes, left)?,
            State::UntilClose => {
                self.on_data(bytes);
                &[]
            }
            State::Head | State::Complete => bytes,
            State::Failed => return Err(ResponseError::Malformed("it went on after an error")),
        };
        if self.state != State::Complete {
            return Ok(Parsed::Partial);
        }
        self.keep_alive &= rest.is_empty();
        self.decode();
        Ok(Parsed::Complete { reusable: self.keep_alive })
    }

    /// Returns how many of `bytes` ended the head, if it is whole.
    fn on_head_bytes(&mut self, bytes: &[u8]) -> Result<Option<usize>, ResponseError> {
        let carried = self.head.len();
        if carried == 0 {
            let Some((length, framing)) = self.parse_head(bytes)? else { return self.carry(bytes) };
            if self.keep_head {
                self.head.extend_from_slice(&bytes[..length]);
            }
            self.on_head(framing);
            return Ok(Some(length));
        }
        self.carry(bytes)?;
        // Parsed at its end, and when it has doubled, so that nonsense is seen early and a head
        // that comes line by line costs no more than its length.
        if !head::has_empty_line(&self.head, carried) && self.head.len() < 2 * self.tried {
            return Ok(None);
        }
        self.tried = self.head.len();
        let head = std::mem::take(&mut self.head);
        let parsed = self.parse_head(&head);
        self.head = head;
        let Some((length, framing)) = parsed? else { return Ok(None) };
        self.head.truncate(if self.keep_head { length } else { 0 });
        self.tried = 0;
        self.on_head(framing);
        Ok(Some(length - carried))
    }

    /// Keeps the bytes of a torn head, and perhaps some of the body behind it.
    fn carry(&mut self, bytes: &[u8]) -> Result<Option<usize>, ResponseError> {
        if self.head.len() >= self.max {
            return Err(ResponseError::TooLarge { part: "head", max: self.max });
        }
        self.head.extend_from_slice(bytes);
        self.tried = self.tried.max(1);
        Ok(None)
    }

    fn on_head(&mut self, framing: Framing) {
        match framing {
            Framing::Interim => {
                self.continues |= self.status == 100;
                self.status = 0;
                self.head.clear();
            }
            Framing::Body(state) => self.state = state,
        }
    }

    fn parse_head(&mut self, bytes: &[u8]) -> Result<Option<(usize, Framing)>, ResponseError> {
        if let Some((length, status, fields)) = self.recent.read(bytes) {
            return self.on_fields(status, fields, None).map(|framing| Some((length, framing)));
        }
        head::parse(bytes, |length, response| {
            let (status, fields) = (response.code.unwrap_or(0), Fields::of(response));
            let location = head::location(response);
            if location.is_none() {
                self.recent.on_parsed(&bytes[..length], status, &fields);
            }
            self.on_fields(status, fields, location).map(|framing| (length, framing))
        })
    }

    fn on_fields(
        &mut self,
        status: u16,
        fields: Fields,
        location: Option<Box<[u8]>>,
    ) -> Result<Framing, ResponseError> {
        self.status = status;
        self.keep_alive = fields.keeps_alive();
        self.idle_secs = fields.idle_secs;
        let framing = self.framing(&fields)?;
        if matches!(framing, Framing::Body(_)) {
            (self.cookies, self.location) = (fields.cookies, location);
        }
        if self.keep_body || !self.search.is_found() {
            self.codings = fields.codings;
        }
        Ok(framing)
    }

    fn framing(&mut self, fields: &Fields) -> Result<Framing, ResponseError> {
        match self.status {
            101 if self.upgrades => {
                self.keep_alive = false;
                return Ok(Framing::Body(State::Complete));
            }
            101 => {
                let why = "it switches protocols, which was not asked for";
                return Err(ResponseError::Malformed(why));
            }
            100..200 => return Ok(Framing::Interim),
            0..100 => return Err(ResponseError::Malformed("status below 100")),
            _ if self.is_framed => {
                let has_body = !self.is_head && self.status != 304;
                return Ok(Framing::Body(State::Framed(match fields.length {
                    Length::Bytes(length) => Some(length).filter(|_| has_body),
                    Length::Wrong(why) => return Err(ResponseError::Malformed(why)),
                    Length::Unsaid => None,
                })));
            }
            204 | 304 => return Ok(Framing::Body(State::Complete)),
            _ if self.is_head => return Ok(Framing::Body(State::Complete)),
            _ => {}
        }
        Ok(Framing::Body(match (fields.transfer, fields.length) {
            (Transfer::Chunked, length) => {
                // Both lengths at once, or a length that HTTP/1.0 does not know, is how responses
                // are smuggled: read it, then part ways.
                self.keep_alive &= length == Length::Unsaid && !fields.http_10;
                State::Chunked(Chunk::FIRST)
            }
            (Transfer::Unknown, _) | (Transfer::Identity, Length::Unsaid) => {
                self.keep_alive = false;
                State::UntilClose
            }
            (Transfer::Identity, Length::Wrong(why)) => return Err(ResponseError::Malformed(why)),
            (Transfer::Identity, Length::Bytes(0)) => State::Complete,
            (Transfer::Identity, Length::Bytes(length)) => State::Fixed(length),
        }))
    }

    fn on_fixed<'b>(&mut self, bytes: &'b [u8], left: u64) -> &'b [u8] {
        let take = usize::try_from(left).unwrap_or(usize::MAX).min(bytes.len());
        let (data, rest) = bytes.split_at(take);
        self.on_data(data);
        let left = left - take as u64;
        self.state = if left == 0 { State::Complete } else { State::Fixed(left) };
        rest
    }

    fn on_framed<'b>(
        &mut self,
        bytes: &[u8],
        left: Option<u64>,
    ) -> Result<&'b [u8], ResponseError> {
        const LONG: ResponseError = ResponseError::Malformed("its body is longer than it says");
        let left = left.map(|left| left.checked_sub(bytes.len() as u64).ok_or(LONG)).transpose()?;
        self.on_data(bytes);
        self.state = State::Framed(left);
        Ok(&[])
    }

    fn on_chunked<'b>(&mut self, mut bytes: &'b [u8]) -> Result<&'b [u8], ResponseError> {
        while let (State::Chunked(chunk), [first, tail @ ..]) = (self.state, bytes) {
            if let Chunk::Data(left) = chunk {
                let take = usize::try_from(left).unwrap_or(usize::MAX).min(bytes.len());
                let (data, rest) = bytes.split_at(take);
                self.on_data(data);
                let left = left - take as u64;
                let next = if left == 0 { Chunk::DataReturn } else { Chunk::Data(left) };
                self.state = State::Chunked(next);
                bytes = rest;
                continue;
            }
            self.framing += usize::from(chunk.is_optional());
            if self.framing > self.max {
                return Err(ResponseError::TooLarge { part: "framing", max: self.max });
            }
            self.state = chunk.on_byte(*first)?.map_or(State::Complete, State::Chunked);
            bytes = tail;
        }
        Ok(bytes)
    }

    fn on_data(&mut self, data: &[u8]) {
        if self.codings.is_empty() {
            self.search.on_data(data);
        }
        if self.keep_body || !self.codings.is_empty() {
            self.keep(data);
        }
    }

    fn keep(&mut self, data: &[u8]) {
        // A body for which there is no memory is as good as one that is too long.
        self.is_cut |=
            self.body.len() + data.len() > self.max || self.body.try_reserve(data.len()).is_err();
        if self.is_cut {
            self.body = Vec::new();
        } else {
            self.body.extend_from_slice(data);
        }
    }

    /// The body is whole: puts what it was before it was coded in its place.
    fn decode(&mut self) {
        let codings = std::mem::take(&mut self.codings);
        if codings.is_empty() || self.body.is_empty() {
            return;
        }
        let coded = std::mem::take(&mut self.body);
        let mut length = 0;
        let decoded = coding::decode(&coded, &codings, |piece| {
            length += piece.len();
            self.is_cut = length > self.max;
            self.search.on_data(piece);
            if self.keep_body {
                self.keep(piece);
            }
            !self.is_cut && (self.keep_body || !self.search.is_found())
        });
        if decoded.is_err() {
            self.is_damaged = true;
            self.body = Vec::new();
        }
    }
}

#[cfg(test)]
mod tests;
