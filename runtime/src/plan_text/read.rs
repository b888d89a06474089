//! From the tree of a text to what a plan takes its values for.
//!
//! A value asked for as text is what was written, whatever it looks like; a value asked for as
//! anything is what the core schema says. A number that no 64-bit integer holds is handed over as
//! the bytes of its digits, so that nothing is rounded on the way. Errors carry the place of the
//! value or key that they are about.

use serde::de::value::StrDeserializer;
use serde::de::{DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde::forward_to_deserialize_any;

use super::error::{Position, Refusal};
use super::scalar::{Scalar, resolve};
use super::tree::{Node, Value};

impl Node<'_> {
    fn refused<T>(&self, message: impl Into<String>) -> Result<T, Refusal> {
        Err(Refusal::at(self.at, message))
    }

    fn is_null(&self) -> bool {
        matches!(&self.value, Value::Plain(text) if resolve(text) == Scalar::Null)
    }

    /// What was written as one value.
    fn text(&self) -> Result<&str, Refusal> {
        match &self.value {
            Value::Plain(text) if resolve(text) == Scalar::Null => {
                self.refused("expected a value, found nothing")
            }
            Value::Plain(text) | Value::Text(text) => Ok(text),
            Value::List(_) | Value::Map(_) => self.refused("expected a single value"),
        }
    }

    fn whole<T: TryFrom<u64>>(&self) -> Result<T, Refusal> {
        let text = self.text()?;
        let number = match resolve(text) {
            Scalar::Number(digits) => digits.parse().ok().and_then(|n: u64| T::try_from(n).ok()),
            _ => None,
        };
        let expected = "expected a whole number, not negative and not too large";
        number.ok_or_else(|| Refusal::at(self.at, format!("{expected}, found `{text}`")))
    }

    fn list<'de, V: Visitor<'de>>(
        &'de self,
        items: &'de [Self],
        visitor: V,
    ) -> Result<V::Value, Refusal> {
        let mut items = Items(items.iter());
        visitor.visit_seq(&mut items).map_err(|error| error.or_at(self.at))
    }

    fn map<'de, V: Visitor<'de>>(
        &'de self,
        entries: &'de [(Self, Self)],
        visitor: V,
    ) -> Result<V::Value, Refusal> {
        let mut entries = Entries { left: entries.iter(), value: None, at: self.at };
        let read = visitor.visit_map(&mut entries);
        read.map_err(|error| error.or_at(entries.at))
    }
}

impl<'de> Deserializer<'de> for &'de Node<'_> {
    type Error = Refusal;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Refusal> {
        let read = match &self.value {
            Value::List(items) => return self.list(items, visitor),
            Value::Map(entries) => return self.map(entries, visitor),
            Value::Text(text) => visitor.visit_str(text),
            Value::Plain(text) => match resolve(text) {
                Scalar::Null => visitor.visit_unit(),
                Scalar::Bool(value) => visitor.visit_bool(value),
                Scalar::Text(text) => visitor.visit_str(text),
                Scalar::Beyond(text) => {
                    let message = format!("`{text}` is a number that cannot be kept");
                    return Err(Refusal::at(self.at, message).with_hint("quote it if it is text"));
                }
                Scalar::Number(digits) => match (digits.parse::<u64>(), digits.parse::<i64>()) {
                    (Ok(number), _) => visitor.visit_u64(number),
                    (_, Ok(number)) if number != 0 => visitor.visit_i64(number),
                    _ => visitor.visit_bytes(digits.as_bytes()),
                },
            },
        };
        read.map_err(|error: Refusal| error.or_at(self.at))
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Refusal> {
        visitor.visit_str(self.text()?).map_err(|error: Refusal| error.or_at(self.at))
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Refusal> {
        self.deserialize_str(visitor)
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Refusal> {
        self.deserialize_str(visitor)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Refusal> {
        let name = StrDeserializer::<Refusal>::new(self.text()?);
        visitor.visit_enum(name).map_err(|error| error.or_at(self.at))
    }

    fn deserialize_u32<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Refusal> {
        visitor.visit_u32(self.whole()?)
    }

    fn deserialize_u64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Refusal> {
        visitor.visit_u64(self.whole()?)
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Refusal> {
        match resolve(self.text()?) {
            Scalar::Bool(value) => visitor.visit_bool(value),
            _ => self.refused("expected `true` or `false`"),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Refusal> {
        if self.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Refusal> {
        match &self.value {
            Value::List(items) => self.list(items, visitor),
            _ => Err(Refusal::at(self.at, "expected a list").with_hint("write `[..]` around it")),
        }
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Refusal> {
        match &self.value {
            Value::Map(entries) => self.map(entries, visitor),
            _ if self.is_null() => self.map(&[], visitor),
            _ => Err(Refusal::at(self.at, "expected a map, of names and their values")
                .with_hint("like `{name: value}`")),
        }
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Refusal> {
        let read = self.deserialize_map(visitor);
        let is_map = matches!(self.value, Value::Map(_)) || self.is_null();
        match EXAMPLES.iter().find(|(of, _)| *of == name).filter(|_| !is_map) {
            Some((_, example)) => {
                read.map_err(|error| error.with_hint(format!("like `{example}`")))
            }
            None => read,
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Refusal> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Refusal> {
        visitor.visit_unit()
    }

    forward_to_deserialize_any! {
        i8 i16 i32 i64 i128 u8 u16 u128 f32 f64 char bytes byte_buf unit unit_struct tuple
        tuple_struct
    }
}

/// What may be written where something else was.
const EXAMPLES: [(&str, &str); 3] =
    [("RawExpect", "{status: 200}"), ("RawData", "{csv: users.csv}"), ("RawStep", "{get: /path}")];

struct Items<'de, 'a>(std::slice::Iter<'de, Node<'a>>);

impl<'de> SeqAccess<'de> for Items<'de, '_> {
    type Error = Refusal;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, Refusal> {
        self.0.next().map(|item| seed.deserialize(item)).transpose()
    }
}

struct Entries<'de, 'a> {
    left: std::slice::Iter<'de, (Node<'a>, Node<'a>)>,
    value: Option<&'de Node<'a>>,
    /// Of the newest key: what is said after it was read is about it.
    at: Position,
}

impl<'de> MapAccess<'de> for Entries<'de, '_> {
    type Error = Refusal;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, Refusal> {
        let Some((key, value)) = self.left.next() else { return Ok(None) };
        (self.value, self.at) = (Some(value), key.at);
        seed.deserialize(key).map(Some)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, Refusal> {
        let value = self.value.take();
        value.map_or_else(|| Err(Refusal::at(self.at, "expected a value")), |v| seed.deserialize(v))
    }
}
