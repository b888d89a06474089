//! What a request carries, in the field of a step that shows it best. A form becomes a `form` only
//! if that sends the same bytes; `json` loses its spaces and `multipart` its boundary.

use std::collections::BTreeSet;

use data_encoding::BASE64;

use super::json::Json;
use super::template::{decoded, encoded, literal, recorded};

pub(super) const FORM: &str = "application/x-www-form-urlencoded";
pub(super) const JSON: &str = "application/json";
/// Levels that a plan has left for a `json` in a `parallel` in a `group`.
const DEPTH_MAX: usize = 20;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Body {
    Json(Json),
    Form(Vec<(String, String)>),
    Parts(Vec<Part>),
    Whole(Content),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Content {
    Text(String),
    Bytes(Vec<u8>),
    /// Its path, from the folder of the plan.
    File(String),
}

/// A part of a `multipart`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Part {
    pub(super) name: String,
    pub(super) content: Content,
    pub(super) filename: Option<String>,
    pub(super) kind: Option<String>,
}

impl Body {
    /// A template that is sent with this `Content-Type`.
    pub(super) fn of(text: &str, kind: &str) -> Self {
        let known = match essence(kind).as_str() {
            FORM => form(text).map(Self::Form),
            "multipart/form-data" => parts(text, kind).map(Self::Parts),
            kind if is_json(kind) => json(text).map(Self::Json),
            _ => None,
        };
        known.unwrap_or_else(|| Self::Whole(Content::Text(text.to_owned())))
    }

    /// Whether a step says this `Content-Type` by itself.
    pub(super) fn implies(&self, kind: &str) -> bool {
        match self {
            Self::Json(_) => kind == JSON,
            Self::Form(_) => kind == FORM,
            Self::Parts(_) => true,
            Self::Whole(_) => false,
        }
    }

    /// The field of a step, and its value.
    pub(super) fn field(&self) -> (&'static str, Json) {
        match self {
            Self::Json(json) => ("json", json.clone()),
            Self::Form(fields) => {
                let named = fields.chunk_by(|one, next| one.0 == next.0).map(|same| match same {
                    [(name, value)] => (name.clone(), value.as_str().into()),
                    _ => {
                        let values = same.iter().map(|(_, value)| value.as_str().into());
                        (same[0].0.clone(), Json::List(values.collect()))
                    }
                });
                ("form", Json::Map(named.collect()))
            }
            Self::Parts(parts) => {
                let named = parts.iter().enumerate().map(|(at, part)| {
                    // A map has a name once, and an empty hole makes another that is sent alike.
                    let before = parts[..at].iter().filter(|of| of.name == part.name).count();
                    (part.name.clone() + &"${''}".repeat(before), part.value())
                });
                ("multipart", Json::Map(named.collect()))
            }
            Self::Whole(Content::Text(text)) => ("body", text.as_str().into()),
            Self::Whole(content) => ("body", Json::Map(vec![content.member()])),
        }
    }
}

impl Content {
    fn member(&self) -> (String, Json) {
        let (name, value) = match self {
            Self::Text(text) => ("text", text.clone()),
            Self::Bytes(bytes) => ("base64", BASE64.encode(bytes)),
            Self::File(path) => ("file", path.clone()),
        };
        (name.to_owned(), Json::Text(value))
    }
}

impl Part {
    /// A field that is no file.
    pub(super) fn text(name: String, text: String) -> Self {
        Self { name, content: Content::Text(text), filename: None, kind: None }
    }

    fn value(&self) -> Json {
        if let (Content::Text(text), None, None) = (&self.content, &self.filename, &self.kind) {
            return text.as_str().into();
        }
        let mut members = vec![self.content.member()];
        for (name, value) in [("filename", &self.filename), ("type", &self.kind)] {
            members.extend(value.as_deref().map(|value| (name.to_owned(), value.into())));
        }
        Json::Map(members)
    }
}

/// A `Content-Type` without its parameters, in lower case.
pub(super) fn essence(kind: &str) -> String {
    kind.split(';').next().unwrap_or_default().trim().to_ascii_lowercase()
}

/// Whether such an essence is one of JSON.
pub(super) fn is_json(essence: &str) -> bool {
    essence.ends_with("/json") || essence.ends_with("+json")
}

fn json(template: &str) -> Option<Json> {
    let json = match recorded(template) {
        Some(text) => Json::parse(&text).ok()?.literal(),
        // An escape could spell a hole that nobody wrote.
        None if template.contains("\\u") => return None,
        None => Json::parse(template).ok()?,
    };
    (matches!(json, Json::Map(_) | Json::List(_)) && fits(&json, DEPTH_MAX)).then_some(json)
}

/// Whether a plan can have this value: it is not too deep, and has no name twice.
fn fits(json: &Json, levels: usize) -> bool {
    let names: BTreeSet<_> = json.members().iter().map(|(name, _)| name).collect();
    let mut inner = json.items().iter().chain(json.members().iter().map(|(_, of)| of));
    names.len() == json.members().len() && inner.all(|of| levels > 0 && fits(of, levels - 1))
}

fn form(template: &str) -> Option<Vec<(String, String)>> {
    let exact = |written: &str| {
        let text = decoded(written);
        let again = encoded(&text).replace("%20", "+").replace("%2A", "*").replace('~', "%7E");
        (again == written).then(|| literal(&text))
    };
    let mut fields: Vec<(String, String)> = Vec::new();
    for field in template.split('&') {
        let (name, value) = field.split_once('=')?;
        let name = exact(name)?;
        // The values of one name are sent together.
        let is_apart = fields.last().is_some_and(|last| last.0 != name);
        if is_apart && fields.iter().any(|known| known.0 == name) {
            return None;
        }
        fields.push((name, exact(value)?));
    }
    Some(fields)
}

fn parts(template: &str, kind: &str) -> Option<Vec<Part>> {
    let boundary = format!("--{}", parameter(kind, "boundary")?);
    // The clipboard and cmd.exe lose carriage returns.
    let end = if template.contains(&format!("{boundary}\r\n")) { "\r\n" } else { "\n" };
    let mut parts = Vec::new();
    for part in template.split(&boundary).skip(1).take_while(|part| !part.starts_with("--")) {
        let (head, text) = part.split_once(&end.repeat(2))?;
        let header = |name: &str| {
            let mut headers = head.lines().filter_map(|line| line.split_once(':'));
            headers.find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, of)| of.trim())
        };
        let disposition = header("content-disposition")?;
        parts.push(Part {
            name: parameter(disposition, "name")?,
            content: Content::Text(text.strip_suffix(end).unwrap_or(text).to_owned()),
            filename: parameter(disposition, "filename"),
            kind: header("content-type").map(str::to_owned),
        });
    }
    (!parts.is_empty()).then_some(parts)
}

/// The value of `; name=value` or `; name="value"` in a header.
fn parameter(header: &str, name: &str) -> Option<String> {
    let mut rests = header.match_indices(';').map(|(at, _)| header[at + 1..].trim_start());
    let rest = rests.find_map(|rest| rest.strip_prefix(name)?.strip_prefix('='))?;
    let value = match rest.strip_prefix('"') {
        Some(quoted) => quoted.split('"').next(),
        None => rest.split(';').next().map(str::trim),
    };
    value.map(str::to_owned)
}
