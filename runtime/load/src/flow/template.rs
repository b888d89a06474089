//! Requests serialised once, when a run is prepared, and patched for every send.
//!
//! A template is the wire form of one request with holes in it. Rendering copies the literal parts
//! and asks the caller for the bytes of each hole, escaped for the place where the hole stands: as
//! JSON in a JSON body (`json`), percent-encoded in the path, the query and a form,
//! verbatim in a text body, and verbatim in a header, where a line break is refused. A hole that
//! begins the path is a link and is followed (`link`). A template without holes is sent as it is,
//! without a copy.
//!
//! It does not know where a hole's bytes come from, and it opens no connection.

mod error;
mod escape;
mod hole;
mod json;
mod packing;
mod scratch;

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

use bytes::Bytes;
use hyperscale_core::ids::FileHash;
use hyperscale_core::plan::{BodyKind, DIGEST, Piece, RequestStep, Template};

use super::link::{self, Found, LinkError};
use crate::grpc::Method;
use crate::http::response::lists;
use crate::http::target::Target;
pub(crate) use error::{FILLED_BYTES_MAX, TemplateError};
pub(crate) use escape::append_encoded;
pub(crate) use escape::append_json;
pub(crate) use escape::append_percent;
pub(crate) use hole::Hole;
use json::Part;
use packing::Packing;
pub(crate) use scratch::Scratch;

/// What to build a template from.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RequestParts<'a> {
    /// Where it goes; its authority is the `Host` header unless the step sets it.
    pub(crate) target: &'a Target,
    /// What to send. A method that expects a body and has none says `Content-Length: 0`.
    pub(crate) step: &'a RequestStep,
    /// Send `X-Hyperscale-Index` with this workflow name and the global index.
    pub(crate) index_header: Option<&'a str>,
    /// Stored files.
    pub(crate) bodies: &'a BTreeMap<FileHash, Bytes>,
    /// What it calls, if it speaks gRPC.
    pub(crate) method: Option<&'a Method>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Context {
    /// Path, query or form.
    Url,
    /// The begin of a path: an address, a path or a query.
    Link,
    /// Position of the header, to name it in an error.
    Header(u16),
    Json,
    Raw,
}

#[derive(Debug, Clone)]
struct Patch {
    /// Literal bytes that precede the hole.
    before: Range<usize>,
    hole: Hole,
    context: Context,
}

/// A pre-serialised request.
#[derive(Clone)]
pub(crate) struct RequestTemplate {
    /// All literal bytes: head up to the length line, then the body.
    literal: Vec<u8>,
    patches: Vec<Patch>,
    /// Index of the first patch of the body.
    body_patches: usize,
    /// Where the head's literal ends and the body's starts in `literal`.
    head_end: usize,
    /// Whether a body with holes follows, so that its length line is written while rendering.
    measured_body: bool,
    header_names: Vec<String>,
    is_head: bool,
    /// Where links may lead, if the path is one.
    site: Option<Box<Target>>,
    upgrades: bool,
    /// The body waits for `100 Continue`.
    expects_continue: bool,
    /// `Connection: close`, if that is the same for every send.
    closes: Option<bool>,
    /// The stored files in the body.
    files: Vec<Bytes>,
    /// What is done to a body once its holes are filled.
    packing: Option<Packing>,
}

impl fmt::Debug for RequestTemplate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RequestTemplate")
            .field("literal", &String::from_utf8_lossy(&self.literal))
            .field("patches", &self.patches)
            .finish_non_exhaustive()
    }
}

impl RequestTemplate {
    /// Serialises a request.
    ///
    /// # Errors
    /// The first part that could not stand in an HTTP/1.1 request.
    pub(crate) fn new(parts: RequestParts<'_>) -> Result<Self, TemplateError> {
        let step = parts.step;
        if !is_token(&step.method) {
            return Err(TemplateError::Method(step.method.clone()));
        }
        let mut draft = Draft::default();
        draft.text(&[&step.method, " "]);
        let is_link = draft.path(&parts.target.prefix, &step.target.0)?;
        draft.text(&[" HTTP/1.1\r\n"]);
        let header_names = draft.headers(&parts)?;
        let packing = step.body.as_ref().and_then(|body| Packing::of(body, parts.method));
        let packed = packing.as_ref().zip(step.body.as_ref());
        let packed = packed.map(|(packing, body)| packing.constant(body)).transpose()?.flatten();
        let body = step.body.as_ref().map_or(&[][..], |body| &body.text.0);
        let body = packed.as_ref().map_or(body, |packed| &packed[..]);
        let measured_body = body.iter().any(|piece| piece.written().is_none());
        let files = body.iter().filter_map(|piece| match piece {
            Piece::File(file) => parts.bodies.get(&file.hash).cloned(),
            _ => None,
        });
        if !measured_body {
            let length: usize = body.iter().map(literal_len).sum();
            let expects_one = matches!(step.method.as_str(), "POST" | "PUT" | "PATCH");
            if step.body.is_some() || expects_one {
                draft.text(&["Content-Length: ", &length.to_string(), "\r\n"]);
            }
            draft.text(&["\r\n"]);
        }
        draft.cut();
        let (head_end, body_patches) = (draft.literal.len(), draft.patches.len());
        match step.body.as_ref().map(|body| body.kind) {
            _ if packed.is_some() => draft.pieces(body, Context::Raw),
            Some(BodyKind::Json | BodyKind::Messages) => draft.json(body),
            Some(BodyKind::Form) => draft.pieces(body, Context::Url),
            Some(BodyKind::Text) | None => draft.pieces(body, Context::Raw),
        }
        Ok(Self {
            literal: draft.literal,
            patches: draft.patches,
            body_patches,
            head_end,
            measured_body,
            header_names,
            is_head: step.method == "HEAD",
            files: files.collect(),
            packing,
            site: is_link.then(|| Box::new(parts.target.clone())),
            upgrades: values_of(step, "upgrade").next().is_some(),
            expects_continue: values_of(step, "expect")
                .any(|value| written(value).is_some_and(|text| lists(&text, b"100-continue"))),
            closes: values_of(step, "connection").try_fold(false, |closes, value| {
                written(value).map(|text| closes | lists(&text, b"close"))
            }),
        })
    }

    /// Whether the request asks for another protocol.
    pub(crate) fn upgrades(&self) -> bool {
        self.upgrades
    }

    /// How much of a request may leave before the server says `100 Continue`; `head` is the length
    /// of its head.
    pub(crate) fn head_start(&self, head: usize) -> usize {
        if self.expects_continue { head } else { usize::MAX }
    }

    /// Whether the request says that it is its connection's last.
    pub(crate) fn closes(&self, head: &[u8]) -> bool {
        self.closes.unwrap_or_else(|| {
            let lines = head.split(|b| *b == b'\n').skip(1);
            let named = |line: &&[u8]| {
                line.get(..11).is_some_and(|name| name.eq_ignore_ascii_case(b"connection:"))
            };
            lines.filter(named).any(|line| lists(&line[11..], b"close"))
        })
    }

    /// Whether its body has stored files.
    pub(crate) fn has_files(&self) -> bool {
        !self.files.is_empty()
    }

    /// Whether this is a `HEAD` request, whose response never has a body.
    pub(crate) fn is_head(&self) -> bool {
        self.is_head
    }

    /// The request's bytes when it has no hole: to be sent without rendering.
    pub(crate) fn constant(&self) -> Option<&[u8]> {
        self.patches.is_empty().then_some(self.literal.as_slice())
    }

    /// The length of the head of [`Self::constant`].
    pub(crate) fn constant_head(&self) -> usize {
        self.head_end
    }

    /// Replaces the contents of `out` by the request, asking `fill` to append each hole's bytes.
    /// Returns the length of its head.
    ///
    /// # Errors
    /// A header value that `fill` gave a line break or a NUL, or a link that leads nowhere; `out`
    /// is then not a request.
    pub(crate) fn render(
        &self,
        out: &mut Vec<u8>,
        scratch: &mut Scratch,
        mut fill: impl FnMut(&Hole, &mut Vec<u8>),
    ) -> Result<usize, TemplateError> {
        out.clear();
        let (head, body) = self.patches.split_at(self.body_patches);
        let head_tail = self.patch(head, 0, out, &mut fill, scratch)?;
        out.extend_from_slice(&self.literal[head_tail..self.head_end]);
        if !self.measured_body {
            let length = out.len();
            out.extend_from_slice(&self.literal[self.head_end..]);
            return Ok(length);
        }
        let mut measured = std::mem::take(&mut scratch.body);
        measured.clear();
        scratch.places.clear();
        let tail = self.patch(body, self.head_end, &mut measured, &mut fill, scratch)?;
        measured.extend_from_slice(&self.literal[tail..]);
        if let Some(packing) = &self.packing {
            packing.pack(&measured, &mut scratch.value)?;
            std::mem::swap(&mut measured, &mut scratch.value);
        }
        out.extend_from_slice(b"Content-Length: ");
        let files: usize = self.files.iter().map(Bytes::len).sum();
        append_decimal(out, (measured.len() + files) as u64);
        out.extend_from_slice(b"\r\n\r\n");
        let length = out.len();
        out.extend_from_slice(&measured);
        scratch.body = measured;
        Ok(length)
    }

    /// Appends literals and filled holes; returns where the literal after the last hole starts.
    fn patch(
        &self,
        patches: &[Patch],
        from: usize,
        out: &mut Vec<u8>,
        fill: &mut impl FnMut(&Hole, &mut Vec<u8>),
        scratch: &mut Scratch,
    ) -> Result<usize, TemplateError> {
        let Scratch { value, asked, places, .. } = scratch;
        let mut tail = from;
        for patch in patches {
            out.extend_from_slice(&self.literal[patch.before.clone()]);
            tail = patch.before.end;
            if matches!(patch.hole, Hole::File(_)) {
                places.push(out.len());
                continue;
            }
            value.clear();
            fill(&patch.hole, value);
            if out.len() + value.len() > FILLED_BYTES_MAX {
                return Err(TemplateError::TooLarge);
            }
            match patch.context {
                Context::Raw => out.extend_from_slice(value),
                Context::Json => append_json(out, value),
                Context::Url => append_percent(out, value),
                Context::Header(at) if breaks_line(value) => {
                    return Err(TemplateError::HeaderValue(self.header_names[at as usize].clone()));
                }
                Context::Header(_) => out.extend_from_slice(value),
                Context::Link => {
                    asked.clear();
                    let found = match patch.hole.base() {
                        Some(slot) => {
                            fill(&Hole::Asked(slot), asked);
                            Found::At(asked)
                        }
                        None => Found::InPlan,
                    };
                    let site = self.site.as_ref().ok_or(LinkError::Empty)?;
                    link::follow(value, found, site, out)?;
                }
            }
        }
        Ok(tail)
    }
}

#[derive(Default)]
struct Draft {
    literal: Vec<u8>,
    patches: Vec<Patch>,
    /// Where the literal after the newest patch starts.
    open: usize,
}

impl Draft {
    fn text(&mut self, texts: &[&str]) {
        texts.iter().for_each(|text| self.literal.extend_from_slice(text.as_bytes()));
    }

    fn pieces(&mut self, pieces: &[Piece], context: Context) {
        for piece in pieces {
            match piece.written() {
                Some(written) => self.literal.extend_from_slice(written),
                None => self.hole(Hole::of(piece), context),
            }
        }
    }

    fn json(&mut self, pieces: &[Piece]) {
        for part in json::parts(pieces) {
            match part {
                Part::Text(text) => self.text(&[text]),
                Part::Hole(hole, context) => self.hole(hole, context),
            }
        }
    }

    fn hole(&mut self, hole: Hole, context: Context) {
        let before = self.open..self.literal.len();
        self.open = before.end;
        self.patches.push(Patch { before, hole, context });
    }

    /// The target of a request: below `prefix`, or from the root where the plan names the host or a
    /// link does. Whether it begins with a link.
    fn path(&mut self, prefix: &str, pieces: &[Piece]) -> Result<bool, TemplateError> {
        let Some((Piece::Text(text), rest)) = pieces.split_first() else {
            let (link, rest) =
                pieces.split_at_checked(1).ok_or(TemplateError::Path(String::new()))?;
            self.pieces(link, Context::Link);
            self.pieces(rest, Context::Url);
            return check_path("/", rest).map(|()| true);
        };
        let address = text.split_once("://").filter(|_| !text.starts_with('/'));
        let first = match address {
            None => format!("{prefix}{text}"),
            Some((_, address)) => {
                let path = address.find(['/', '?']).map_or("", |at| &address[at..]);
                let slash = if path.starts_with('/') { "" } else { "/" };
                format!("{slash}{path}")
            }
        };
        self.text(&[&first]);
        self.pieces(rest, Context::Url);
        check_path(&first, rest).map(|()| false)
    }

    /// Ends the head: a body's first literal starts here.
    fn cut(&mut self) {
        self.open = self.literal.len();
    }

    fn headers(&mut self, parts: &RequestParts<'_>) -> Result<Vec<String>, TemplateError> {
        let step = parts.step;
        let has = |name: &str| step.headers.iter().any(|(n, _)| n.eq_ignore_ascii_case(name));
        let mut names = Vec::with_capacity(step.headers.len());
        for (name, value) in step.headers.iter().filter(|(name, _)| name != DIGEST) {
            if !is_token(name) {
                return Err(TemplateError::HeaderName(name.clone()));
            }
            if ["content-length", "transfer-encoding"].iter().any(|r| name.eq_ignore_ascii_case(r))
            {
                return Err(TemplateError::HeaderReserved(name.clone()));
            }
            self.header(&mut names, name, &value.0)?;
        }
        let agent = concat!("hyperscale/", env!("CARGO_PKG_VERSION"));
        let kind = step.body.as_ref().map(|body| body.kind);
        let content_type = match kind {
            Some(BodyKind::Json) => Some("application/json"),
            Some(BodyKind::Form) => Some("application/x-www-form-urlencoded"),
            Some(BodyKind::Messages) => Some("application/grpc"),
            Some(BodyKind::Text) | None => None,
        };
        let ours = [
            ("Host", Some(parts.target.authority.as_str())),
            ("User-Agent", Some(agent)),
            ("Content-Type", content_type),
        ];
        for (name, value) in ours {
            if let Some(value) = value.filter(|_| !has(name)) {
                self.header(&mut names, name, &[Piece::Text(value.to_owned())])?;
            }
        }
        if let Some(workflow) = parts.index_header {
            let value = [Piece::Text(format!("{workflow}/")), Piece::Index];
            self.header(&mut names, "X-Hyperscale-Index", &value)?;
        }
        Ok(names)
    }

    fn header(
        &mut self,
        names: &mut Vec<String>,
        name: &str,
        value: &[Piece],
    ) -> Result<(), TemplateError> {
        if value.iter().any(|p| matches!(p, Piece::Text(t) if breaks_line(t.as_bytes()))) {
            return Err(TemplateError::HeaderValue(name.to_owned()));
        }
        self.text(&[name, ": "]);
        self.pieces(value, Context::Header(u16::try_from(names.len()).unwrap_or(u16::MAX)));
        self.text(&["\r\n"]);
        names.push(name.to_owned());
        Ok(())
    }
}

/// Appends a number in decimal.
pub(crate) fn append_decimal(out: &mut Vec<u8>, number: u64) {
    let mut digits = [0_u8; 20];
    let mut at = digits.len();
    let mut rest = number;
    loop {
        at -= 1;
        digits[at] = b'0' + (rest % 10) as u8;
        rest /= 10;
        if rest == 0 {
            break;
        }
    }
    out.extend_from_slice(&digits[at..]);
}

/// The values that a step gives to a header.
fn values_of<'a>(step: &'a RequestStep, name: &'a str) -> impl Iterator<Item = &'a [Piece]> {
    let named = move |(given, _): &&(String, Template)| given.eq_ignore_ascii_case(name);
    step.headers.iter().filter(named).map(|(_, value)| &*value.0)
}

/// The text of a value without holes.
fn written(value: &[Piece]) -> Option<Vec<u8>> {
    let texts = value.iter().map(|piece| match piece {
        Piece::Text(text) => Some(text.as_bytes()),
        _ => None,
    });
    texts.collect::<Option<Vec<_>>>().map(|texts| texts.concat())
}

fn literal_len(piece: &Piece) -> usize {
    piece.written().map_or(0, <[u8]>::len)
}

fn is_token(name: &str) -> bool {
    let special = b"!#$%&'*+-.^_`|~";
    !name.is_empty() && name.bytes().all(|b| b.is_ascii_alphanumeric() || special.contains(&b))
}

fn check_path(first: &str, pieces: &[Piece]) -> Result<(), TemplateError> {
    let text = |piece: &Piece| match piece {
        Piece::Text(text) => text.clone(),
        _ => "${..}".to_owned(),
    };
    let shown: String = std::iter::once(first.to_owned()).chain(pieces.iter().map(text)).collect();
    let refused = |b: u8| b <= b' ' || b == 0x7f || b == b'#';
    if shown.starts_with('/') && !shown.bytes().any(refused) {
        Ok(())
    } else {
        Err(TemplateError::Path(shown))
    }
}

fn breaks_line(value: &[u8]) -> bool {
    value.iter().any(|b| matches!(b, b'\r' | b'\n' | 0))
}

#[cfg(test)]
mod tests;
