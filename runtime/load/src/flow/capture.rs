//! Values taken out of a response for later steps of the same iteration.
//!
//! A value is found in the text of the response and copied from it: a number keeps its digits, an
//! object the order of its members. Nothing else of the body is built or converted.

use std::fmt;

use hyperscale_core::plan::JsonKey;
use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

/// What was found, and appended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Found {
    /// A text.
    Text,
    /// Another value, in JSON.
    Json,
    /// `null`; nothing is appended.
    Null,
}

/// Appends the value at `path` as text: strings without their quotes, other values as JSON without
/// spaces.
pub(crate) fn json(body: &[u8], path: &[JsonKey], out: &mut Vec<u8>) -> Option<Found> {
    let mut reader = serde_json::Deserializer::from_slice(body);
    let found = At(path).deserialize(&mut reader);
    let whole = found.and_then(|found| reader.end().map(|()| found));
    match whole.ok().flatten().map(RawValue::get) {
        None => None,
        Some("null") => Some(Found::Null),
        Some(text) if text.starts_with('"') => {
            let text = serde_json::from_str::<String>(text);
            out.extend_from_slice(text.ok()?.as_bytes());
            Some(Found::Text)
        }
        Some(text) => {
            append_compact(out, text.as_bytes());
            Some(Found::Json)
        }
    }
}

fn append_compact(out: &mut Vec<u8>, json: &[u8]) {
    let (mut in_text, mut is_escaped) = (false, false);
    for b in json {
        match b {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = true,
            b'"' => in_text = !in_text,
            b' ' | b'\t' | b'\r' | b'\n' if !in_text => continue,
            _ => {}
        }
        out.push(*b);
    }
}

/// What is at the end of a path from here.
struct At<'p>(&'p [JsonKey]);

impl<'de> DeserializeSeed<'de> for At<'_> {
    type Value = Option<&'de RawValue>;

    fn deserialize<D: Deserializer<'de>>(self, source: D) -> Result<Self::Value, D::Error> {
        if self.0.is_empty() {
            <&RawValue as serde::Deserialize>::deserialize(source).map(Some)
        } else {
            source.deserialize_any(self)
        }
    }
}

impl<'de> Visitor<'de> for At<'_> {
    type Value = Option<&'de RawValue>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object or an array")
    }

    /// Of a member given twice the last counts.
    fn visit_map<A: MapAccess<'de>>(self, mut source: A) -> Result<Self::Value, A::Error> {
        let Some((JsonKey::Key(wanted), rest)) = self.0.split_first() else {
            while source.next_entry::<IgnoredAny, IgnoredAny>()?.is_some() {}
            return Ok(None);
        };
        let mut found = None;
        while let Some(is_wanted) = source.next_key_seed(Named(wanted))? {
            if is_wanted {
                found = source.next_value_seed(At(rest))?;
            } else {
                source.next_value::<IgnoredAny>()?;
            }
        }
        Ok(found)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut source: A) -> Result<Self::Value, A::Error> {
        let mut found = None;
        if let Some((JsonKey::Index(wanted), rest)) = self.0.split_first() {
            for _ in 0..*wanted {
                if source.next_element::<IgnoredAny>()?.is_none() {
                    return Ok(None);
                }
            }
            found = source.next_element_seed(At(rest))?.flatten();
        }
        while source.next_element::<IgnoredAny>()?.is_some() {}
        Ok(found)
    }
}

/// Whether a member has this name.
struct Named<'p>(&'p str);

impl<'de> DeserializeSeed<'de> for Named<'_> {
    type Value = bool;

    fn deserialize<D: Deserializer<'de>>(self, source: D) -> Result<bool, D::Error> {
        source.deserialize_str(self)
    }
}

impl Visitor<'_> for Named<'_> {
    type Value = bool;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a name")
    }

    fn visit_str<E>(self, name: &str) -> Result<bool, E> {
        Ok(name == self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(body: &str, path: &[&str]) -> Option<String> {
        let key = |key: &&str| match key.parse() {
            Ok(at) => JsonKey::Index(at),
            Err(_) => JsonKey::Key((*key).to_owned()),
        };
        let path: Vec<_> = path.iter().map(key).collect();
        let mut out = Vec::new();
        json(body.as_bytes(), &path, &mut out).map(|_| String::from_utf8(out).unwrap())
    }

    #[test]
    fn walks_keys_and_indexes() {
        let body =
            r#"{ "a": { "b": [1, "x\"y\u00e9", null, { "d" : "a b\\\" c", "c": [ true ] }] } }"#;
        assert_eq!(found(body, &["a", "b", "0"]).as_deref(), Some("1"));
        assert_eq!(found(body, &["a", "b", "1"]).as_deref(), Some("x\"yé"));
        let object = r#"{"d":"a b\\\" c","c":[true]}"#;
        assert_eq!(found(body, &["a", "b", "3"]).as_deref(), Some(object));
        assert_eq!(found(body, &["a", "b", "2"]).as_deref(), Some(""), "null has no text");
        for path in [&["a", "b", "4"][..], &["a", "0"], &["a", "b", "c"], &["z"]] {
            assert_eq!(found(body, path), None, "{path:?}");
        }
        assert_eq!(found("[{\"a\":1,\"a\":2}]", &["0", "a"]).as_deref(), Some("2"));
    }

    #[test]
    fn numbers_keep_their_digits() {
        for number in
            ["18446744073709551616", "10.10", "1e2", "-0", "1E+400", "0.30000000000000004"]
        {
            let body = format!("{{\"other\": 1e999, \"id\": {number} }}");
            assert_eq!(found(&body, &["id"]).as_deref(), Some(number));
        }
    }

    #[test]
    fn what_is_no_json_has_no_value() {
        for body in ["", "{\"a\":1", "{\"a\":1} x", "{\"a\":01}", "<a>"] {
            assert_eq!(found(body, &["a"]), None, "{body}");
        }
    }
}
