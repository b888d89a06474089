//! One request of a draft, whoever described it. Its texts are templates.

use std::time::Duration;

use super::body::{Body, Content};
use super::json::Json;
use super::template::{Piece, decoded, literal, mapped, recorded};
use crate::commands::bench::Address;

/// Headers about a connection, which whoever sends says anew.
const COMPUTED: [&str; 6] =
    ["content-length", "transfer-encoding", "keep-alive", "proxy-connection", "te", "upgrade"];

#[derive(Clone, Debug, Default)]
pub(super) struct Request {
    /// In upper case.
    pub(super) method: String,
    /// Scheme, host and port; of an API also the path that all its own begin with.
    pub(super) base: String,
    /// With the query.
    pub(super) path: String,
    /// What its metrics are called, if not after its path.
    pub(super) name: Option<String>,
    /// Each name once.
    pub(super) headers: Vec<(String, String)>,
    /// `basic`, `digest` or `bearer`, and who.
    pub(super) auth: Option<(&'static str, String)>,
    pub(super) body: Option<Body>,
    /// Further fields of its step, with nothing of the input's text.
    pub(super) fields: Vec<(&'static str, Json)>,
    /// Comments above it.
    pub(super) notes: Vec<String>,
    /// Captures that are guessed, by name.
    pub(super) captures: Vec<(String, String)>,
    pub(super) moment: Moment,
}

/// Where a request stands in its flow.
#[derive(Clone, Debug, Default)]
pub(super) struct Moment {
    /// The pause before it.
    pub(super) think: Duration,
    /// The number and the title of its page.
    pub(super) page: Option<(usize, String)>,
    /// Neighbours with the same number are sent at once.
    pub(super) batch: Option<usize>,
}

/// Where a text of a request stands.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Place {
    Path,
    Header,
    Auth,
    /// A value with a name, of JSON, a form or a part.
    Field,
    /// A body of unknown shape.
    Body,
}

impl Request {
    /// A request for an address, which is a template.
    ///
    /// # Errors
    /// Why that is no address of HTTP, without quoting it: it may have a password.
    pub(super) fn new(method: &str, url: &str) -> Result<Self, &'static str> {
        let scheme = url.split_once("://").filter(|(scheme, _)| !scheme.contains(['/', '?']));
        let rest = scheme.map_or(url, |(_, rest)| rest);
        let authority = &rest[..rest.find(['/', '?', '#']).unwrap_or(rest.len())];
        let who = authority.rsplit_once('@').map(|(who, _)| who);
        let bare = who.map_or(url.to_owned(), |who| url.replacen(&format!("{who}@"), "", 1));
        let Address { base, path } = bare.parse().map_err(|_| "no address of HTTP")?;
        let auth = who.map(|who| {
            let who = recorded(who)
                .map_or(who.to_owned(), |of| literal(&decoded(&of.replace('+', "%2B"))));
            ("basic", if who.contains(':') { who } else { who + ":" })
        });
        let path = mapped(&path, &mut |piece| match piece {
            Piece::Text(text) => Some(mended(text)),
            Piece::Hole(_) => None,
        });
        let base = match recorded(&base) {
            Some(_) => origin(&base).ok_or("no address of HTTP")?,
            None => base,
        };
        Ok(Self { method: method.to_ascii_uppercase(), base, path, auth, ..Self::default() })
    }

    /// Method and address without the query, for people.
    pub(super) fn title(&self) -> String {
        format!("{} {}{}", self.method, self.base, self.bare_path())
    }

    /// Its path without query and parameters, which is where credentials are.
    pub(super) fn bare_path(&self) -> &str {
        self.path.split(['?', ';']).next().unwrap_or_default()
    }

    pub(super) fn header(&self, name: &str) -> Option<&str> {
        let found = self.headers.iter().find(|(known, _)| known.eq_ignore_ascii_case(name));
        found.map(|(_, value)| value.as_str())
    }

    /// Adds a header unless it is computed; a second value of a name is joined as HTTP joins it.
    pub(super) fn add_header(&mut self, name: &str, value: &str) {
        let is = |other: &str| other.eq_ignore_ascii_case(name);
        if COMPUTED.into_iter().any(is) || is("connection") && !value.eq_ignore_ascii_case("close")
        {
            return;
        }
        match self.headers.iter_mut().find(|(known, _)| is(known)) {
            Some((_, values)) => values.extend([if is("cookie") { "; " } else { ", " }, value]),
            None => self.headers.push((name.to_owned(), value.to_owned())),
        }
    }

    pub(super) fn remove_header(&mut self, name: &str) {
        self.headers.retain(|(known, _)| !known.eq_ignore_ascii_case(name));
    }

    /// Gives it a body, after its headers. `kind` is the `Content-Type` unless these say one.
    pub(super) fn carry(&mut self, body: Body, kind: &str) {
        if self.header("content-type").is_none() && !kind.is_empty() {
            self.add_header("Content-Type", kind);
        }
        if self.header("content-type").is_some_and(|kind| body.implies(kind)) {
            self.remove_header("content-type");
        }
        if matches!(body, Body::Whole(Content::Bytes(_))) {
            self.notes
                .push("This body is no text: no credentials were looked for in it.".to_owned());
        }
        self.body = Some(body);
    }

    /// Shows every text that it sends, with the name that it has there. A number of JSON is shown
    /// as its digits, and stays a number if a hole takes their place.
    pub(super) fn each_text(&mut self, look: &mut dyn FnMut(Place, &str, &mut String)) {
        look(Place::Path, "", &mut self.path);
        self.headers.iter_mut().for_each(|(name, value)| look(Place::Header, name, value));
        self.auth.iter_mut().for_each(|(kind, who)| look(Place::Auth, kind, who));
        match &mut self.body {
            Some(Body::Json(json)) => leaves("", json, look),
            Some(Body::Form(fields)) => {
                fields.iter_mut().for_each(|(name, value)| look(Place::Field, name, value));
            }
            Some(Body::Parts(parts)) => {
                for part in parts {
                    if let Content::Text(text) = &mut part.content {
                        look(Place::Field, &part.name, text);
                    }
                }
            }
            Some(Body::Whole(Content::Text(text))) => look(Place::Body, "", text),
            Some(Body::Whole(_)) | None => {}
        }
    }
}

/// Scheme, host and port of an address as they are sent: in lower case, in ASCII, without the
/// scheme's own port.
pub(super) fn origin(url: &str) -> Option<String> {
    Some(reqwest::Url::parse(url).ok()?.origin().ascii_serialization())
}

fn leaves(name: &str, json: &mut Json, look: &mut dyn FnMut(Place, &str, &mut String)) {
    match json {
        Json::Text(text) => look(Place::Field, name, text),
        Json::Number(digits) => {
            let mut seen = digits.clone();
            look(Place::Field, name, &mut seen);
            if let Some(hole) = seen.strip_prefix("${").and_then(|of| of.strip_suffix('}')) {
                *json = Json::Text(format!("${{{hole} + 0}}"));
            }
        }
        Json::List(items) => items.iter_mut().for_each(|item| leaves(name, item, look)),
        Json::Map(members) => members.iter_mut().for_each(|(name, of)| leaves(name, of, look)),
        Json::Null | Json::Bool(_) => {}
    }
}

/// A part of a path with that encoded which a plan refuses; the rest it encodes itself.
fn mended(text: &str) -> String {
    let mut out = String::new();
    for (at, c) in text.char_indices() {
        let code = text.as_bytes().get(at + 1..at + 3);
        let is_code = code.is_some_and(|code| code.iter().all(u8::is_ascii_hexdigit));
        if c == ' ' || c.is_ascii_control() || c == '%' && !is_code {
            out.push_str(&format!("%{:02X}", u32::from(c)));
        } else {
            out.push(c);
        }
    }
    out
}
