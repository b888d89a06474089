//! An untyped value that keeps what `serde_json::Value` loses and a request needs: the order of
//! members and the digits of numbers. Asking for what is not there gives `Null`, since documents
//! in the wild lack whatever their standard demands.

use std::fmt;
use std::ops::Index;

use serde::de::{Deserializer as _, MapAccess, Visitor};
use serde_json::value::RawValue;

use super::template;

/// What lies deeper is read as `Null`: Chrome's chains of callers do, and nothing that is imported.
const DEPTH_MAX: usize = 64;

/// A value of JSON or YAML.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum Json {
    #[default]
    Null,
    Bool(bool),
    /// In JSON's notation.
    Number(String),
    Text(String),
    List(Vec<Json>),
    Map(Vec<(String, Json)>),
}

impl Json {
    /// Reads a text of JSON.
    ///
    /// # Errors
    /// What is wrong, with its line and column.
    pub(super) fn parse(text: &str) -> serde_json::Result<Self> {
        Self::of_raw(serde_json::from_str(text)?, 0)
    }

    fn of_raw(raw: &RawValue, depth: usize) -> serde_json::Result<Self> {
        let text = raw.get();
        let mut reader = serde_json::Deserializer::from_str(text);
        Ok(match text.as_bytes().first() {
            _ if depth > DEPTH_MAX => Self::Null,
            // As bytes, or half a surrogate pair in some response would refuse a whole recording.
            Some(b'"') => reader.deserialize_bytes(Level(depth))?,
            Some(b'{') => reader.deserialize_map(Level(depth))?,
            Some(b'[') => {
                let mut items = Vec::new();
                for item in serde_json::from_str::<Vec<&RawValue>>(text)? {
                    items.push(Self::of_raw(item, depth + 1)?);
                }
                Self::List(items)
            }
            Some(b'n') => Self::Null,
            Some(b't' | b'f') => Self::Bool(text == "true"),
            _ => Self::Number(text.to_owned()),
        })
    }

    /// A map of one member.
    pub(super) fn pair(name: &str, value: Self) -> Self {
        Self::Map(vec![(name.to_owned(), value)])
    }

    /// Texts by their names.
    pub(super) fn texts(members: &[(String, String)]) -> Self {
        Self::Map(members.iter().map(|(name, text)| (name.clone(), text.as_str().into())).collect())
    }

    /// A text, or the digits of a number; else empty.
    pub(super) fn text(&self) -> &str {
        match self {
            Self::Text(text) | Self::Number(text) => text,
            _ => "",
        }
    }

    /// As a query or a form has it: a text without its quotes, else JSON.
    pub(super) fn plain(&self) -> String {
        match self {
            Self::Null => String::new(),
            Self::Text(text) => text.clone(),
            _ => self.to_string(),
        }
    }

    pub(super) fn number(&self) -> Option<f64> {
        self.text().parse().ok().filter(|number: &f64| number.is_finite())
    }

    pub(super) fn is_true(&self) -> bool {
        *self == Self::Bool(true)
    }

    /// Itself, unless it is `Null`.
    pub(super) fn given(&self) -> Option<&Self> {
        (*self != Self::Null).then_some(self)
    }

    pub(super) fn items(&self) -> &[Self] {
        if let Self::List(items) = self { items } else { &[] }
    }

    pub(super) fn members(&self) -> &[(String, Self)] {
        if let Self::Map(members) = self { members } else { &[] }
    }

    /// The same with every text and name as the template that sends it.
    pub(super) fn literal(&self) -> Self {
        match self {
            Self::Text(text) => Self::Text(template::literal(text)),
            Self::List(items) => Self::List(items.iter().map(Self::literal).collect()),
            Self::Map(members) => Self::Map(
                members.iter().map(|(name, of)| (template::literal(name), of.literal())).collect(),
            ),
            _ => self.clone(),
        }
    }
}

impl From<&str> for Json {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

impl From<u16> for Json {
    fn from(number: u16) -> Self {
        Self::Number(number.to_string())
    }
}

impl Index<&str> for Json {
    type Output = Self;

    fn index(&self, name: &str) -> &Self {
        self.members().iter().find(|(known, _)| known == name).map_or(&Self::Null, |(_, of)| of)
    }
}

/// JSON without spaces.
impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let quoted = |text: &str| serde_json::Value::from(text);
        match self {
            Self::Null => f.write_str("null"),
            Self::Bool(value) => write!(f, "{value}"),
            Self::Number(digits) => f.write_str(digits),
            Self::Text(text) => write!(f, "{}", quoted(text)),
            Self::List(items) => {
                write!(f, "[{}]", Vec::from_iter(items.iter().map(Self::to_string)).join(","))
            }
            Self::Map(members) => {
                let members = members.iter().map(|(name, of)| format!("{}:{of}", quoted(name)));
                write!(f, "{{{}}}", Vec::from_iter(members).join(","))
            }
        }
    }
}

/// Reads a text or a map that lies so deep.
struct Level(usize);

impl<'de> Visitor<'de> for Level {
    type Value = Json;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a text or a map")
    }

    fn visit_bytes<E>(self, bytes: &[u8]) -> Result<Json, E> {
        Ok(Json::Text(String::from_utf8_lossy(bytes).into_owned()))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut source: A) -> Result<Json, A::Error> {
        let mut members = Vec::new();
        while let Some((name, raw)) = source.next_entry()? {
            members.push((name, Json::of_raw(raw, self.0 + 1).map_err(serde::de::Error::custom)?));
        }
        Ok(Json::Map(members))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn order_and_digits_stay() {
        let text = r#"{"z":[1.10,12345678901234567890123,-0,1e400],"a":{"\"":null,"é":true}}"#;
        assert_eq!(Json::parse(text).unwrap().to_string(), text);
    }

    #[test]
    fn what_recorders_write_is_read() {
        assert!(Json::parse(r#""a\ud83d""#).unwrap().text().starts_with("a\u{fffd}"));
        assert!(Json::parse(&("[".repeat(10_000) + &"]".repeat(10_000))).is_ok());
    }
}
