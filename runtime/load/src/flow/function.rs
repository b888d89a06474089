//! The functions that expressions call.
//!
//! What is drawn by the plan's seed is the same in every run of the plan. A UUID and a random text
//! never are, since whoever stores them wants them to be new.

use std::borrow::Cow;
use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use data_encoding::{BASE64, BASE64_NOPAD, BASE64URL, BASE64URL_NOPAD, Encoding, HEXLOWER};
use hyperscale_core::plan::expression::Value;
use hyperscale_core::plan::{Draws, Function};
use regex::bytes::Regex;
use ring::rand::{SecureRandom as _, SystemRandom};
use ring::{digest, hmac};
use serde_json::value::RawValue;

use super::look::regex;
use super::pattern::Pattern;
use super::template::{append_json, append_percent};
use crate::format::rfc3339;

/// Compiled patterns of a thread; there are as many as plans write.
const PATTERNS_MAX: usize = 64;

thread_local! {
    static PATTERNS: RefCell<HashMap<Vec<u8>, Option<Regex>>> = RefCell::default();
    static DRAWN: RefCell<HashMap<Vec<u8>, Option<Pattern>>> = RefCell::default();
}

/// What `random_string` consists of.
const LETTERS: &[u8; 62] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

/// The longest text that `random_string` makes.
const STRING_MAX: i64 = 1 << 20;

/// Members of a list; each takes thirty times the two bytes that it may have in JSON.
const MEMBERS_MAX: usize = 1 << 20;

/// What a function gives; unknown, if a value that it needs is. `drawn` counts random numbers.
pub(crate) fn call(
    function: Function,
    values: &[Value],
    draws: &Draws,
    drawn: &Cell<u64>,
) -> Value {
    let draw = |max| {
        drawn.set(drawn.get() + 1);
        draws.value(drawn.get(), max)
    };
    let number = |place: usize| values.get(place).and_then(Value::number);
    let whole = |place| number(place).and_then(|number| i64::try_from(number).ok());
    let Some(texts) = values.iter().map(Value::bytes).collect::<Option<Vec<_>>>() else {
        return Value::Unknown;
    };
    let text = |place: usize| texts.get(place).copied().unwrap_or_default();
    let read = |place| String::from_utf8_lossy(text(place)).into_owned();
    let written = |bytes: &[u8], place| {
        let encoding = encoding(text(place));
        encoding.map_or(Value::Unknown, |of| Value::Text(of.encode(bytes).into_bytes()))
    };
    let hash = |algorithm| written(digest::digest(algorithm, text(0)).as_ref(), 1);
    let sign =
        |algorithm| written(hmac::sign(&hmac::Key::new(algorithm, text(0)), text(1)).as_ref(), 2);
    match function {
        Function::Uuid => Value::Text(uuid::Uuid::new_v4().to_string().into_bytes()),
        Function::Random => match (whole(0), whole(1)) {
            (Some(from), Some(to)) if from <= to => {
                let drawn = i128::from(draw(to.abs_diff(from)));
                Value::Json((i128::from(from) + drawn).to_string().into_bytes())
            }
            _ => Value::Unknown,
        },
        Function::RandomString => random_text(whole(0).unwrap_or(0)),
        Function::RandomMatch => random_match(text(0), draw),
        Function::Pick => picked(values, draw),
        Function::Member => member(&values[0], &values[1]),
        Function::Now => Value::of_number(since_1970().as_millis() as u64),
        Function::Rfc3339 if values.is_empty() => written_time(since_1970()),
        Function::Rfc3339 => match whole(0).map(u64::try_from) {
            Some(Ok(millis)) => written_time(Duration::from_millis(millis)),
            _ => Value::Unknown,
        },
        Function::Join => joined(values, &texts),
        Function::Base64 if values.len() == 1 => Value::Text(BASE64.encode(text(0)).into_bytes()),
        Function::Base64 => written(text(0), 1),
        Function::Base64Decode => decoded(text(0)),
        Function::Url => {
            let mut encoded = Vec::new();
            append_percent(&mut encoded, text(0));
            Value::Text(encoded)
        }
        Function::Sha1 => hash(&digest::SHA1_FOR_LEGACY_USE_ONLY),
        Function::Sha256 => hash(&digest::SHA256),
        Function::Sha512 => hash(&digest::SHA512),
        Function::HmacSha256 => sign(hmac::HMAC_SHA256),
        Function::HmacSha512 => sign(hmac::HMAC_SHA512),
        Function::Stringify => stringified(&values[0]),
        Function::Upper => Value::Text(read(0).to_uppercase().into_bytes()),
        Function::Lower => Value::Text(read(0).to_lowercase().into_bytes()),
        Function::Trim => Value::Text(read(0).trim().as_bytes().to_vec()),
        Function::Replace => replaced(&read(0), &read(1), &read(2)),
        Function::Length => Value::of_number(length(&values[0]) as u64),
        Function::Extract => found(text(0), text(1)).map_or(Value::Unknown, Value::Text),
        Function::Matches => Value::of_bool(found(text(0), text(1)).is_some()),
        Function::Round => values[0].rounded(),
    }
}

/// Whether it gives the same for the same values, always.
pub(super) fn is_pure(function: Function) -> bool {
    !matches!(
        function,
        Function::Uuid
            | Function::Random
            | Function::RandomString
            | Function::RandomMatch
            | Function::Pick
            | Function::Now
            | Function::Rfc3339
    )
}

/// One of many values, or a member of a list that is the only one.
fn picked(values: &[Value], draw: impl Fn(u64) -> u64) -> Value {
    let listed = members(&values[0]);
    let among = if values.len() == 1 && !listed.is_empty() { &listed } else { values };
    among[draw(among.len() as u64 - 1) as usize].clone()
}

/// Members of a list, characters of anything else.
fn length(of: &Value) -> usize {
    match of {
        Value::Json(json) if json.starts_with(b"[") => members(of).len(),
        _ => String::from_utf8_lossy(of.bytes().unwrap_or_default()).chars().count(),
    }
}

/// The members of a JSON list, none of what is no list.
fn members(list: &Value) -> Vec<Value> {
    listed(list).unwrap_or_default()
}

/// The members of a JSON list, if it is one.
pub(crate) fn listed(list: &Value) -> Option<Vec<Value>> {
    let read = serde_json::from_slice::<Vec<&RawValue>>(list.bytes()?).ok()?;
    (read.len() <= MEMBERS_MAX).then(|| read.into_iter().map(|raw| of_json(raw.get())).collect())
}

/// The value that JSON writes; unknown if there is none.
pub(crate) fn of_json(json: &str) -> Value {
    match serde_json::from_str(json) {
        _ if json.is_empty() => Value::Unknown,
        Ok(serde_json::Value::String(text)) => Value::Text(text.into_bytes()),
        _ => Value::Json(json.as_bytes().to_vec()),
    }
}

/// The member of a list at a place, from its end if that is below zero, or of an object by name.
fn member(of: &Value, key: &Value) -> Value {
    let (Value::Json(json), Some(name)) = (of, key.bytes()) else { return Value::Unknown };
    if let Ok(object) = serde_json::from_slice::<HashMap<Cow<'_, str>, &RawValue>>(json) {
        let found = std::str::from_utf8(name).ok().and_then(|name| object.get(name));
        return found.map_or(Value::Unknown, |raw| of_json(raw.get()));
    }
    let members = members(of);
    let place = key.number().and_then(|place| i64::try_from(place).ok());
    let place = place.and_then(|place| match u64::try_from(place) {
        Ok(place) => usize::try_from(place).ok(),
        Err(_) => members.len().checked_sub(usize::try_from(place.unsigned_abs()).ok()?),
    });
    match place.and_then(|place| members.get(place)) {
        Some(member) => member.clone(),
        // As JavaScript has it.
        None if name == b"length" => Value::of_number(members.len() as u64),
        None => Value::Unknown,
    }
}

/// How bytes are written, by k6's names.
fn encoding(name: &[u8]) -> Option<Encoding> {
    Some(match name {
        b"" | b"hex" => HEXLOWER,
        b"base64" | b"std" => BASE64,
        b"rawstd" => BASE64_NOPAD,
        b"base64url" | b"url" => BASE64URL,
        b"base64rawurl" | b"rawurl" => BASE64URL_NOPAD,
        _ => return None,
    })
}

fn stringified(value: &Value) -> Value {
    let text = match value {
        Value::Text(text) => text,
        Value::Json(json) => return Value::Text(json.clone()),
        Value::Unknown => return Value::Unknown,
    };
    let mut json = vec![b'"'];
    append_json(&mut json, text);
    json.push(b'"');
    Value::Text(json)
}

fn written_time(since_1970: Duration) -> Value {
    let time = UNIX_EPOCH.checked_add(since_1970);
    time.map_or(Value::Unknown, |time| Value::Text(rfc3339(time).into_bytes()))
}

/// The members of a list with a text between them, or all values one after the other.
fn joined(values: &[Value], texts: &[&[u8]]) -> Value {
    let listed = members(&values[0]);
    if listed.is_empty() || values.len() > 2 {
        return Value::Text(texts.concat());
    }
    let listed: Vec<&[u8]> = listed.iter().filter_map(Value::bytes).collect();
    let between = texts.get(1).copied().unwrap_or_default();
    if listed.len().saturating_mul(between.len()) > Value::BYTES_MAX {
        return Value::Unknown;
    }
    Value::Text(listed.join(between))
}

/// It can have the product of two lengths, so that is looked at before it is made.
fn replaced(text: &str, old: &str, new: &str) -> Value {
    if text.matches(old).count().saturating_mul(new.len()) > Value::BYTES_MAX {
        return Value::Unknown;
    }
    Value::Text(text.replace(old, new).into_bytes())
}

/// What any of the forms of base64 stands for.
fn decoded(text: &[u8]) -> Value {
    let plain = |b: &u8| match b {
        b'-' => b'+',
        b'_' => b'/',
        b => *b,
    };
    let text: Vec<u8> = text.iter().filter(|b| **b != b'=').map(plain).collect();
    BASE64_NOPAD.decode(&text).map_or(Value::Unknown, Value::Text)
}

/// Letters and digits that nobody had before: whoever stores them wants them to be new.
fn random_text(length: i64) -> Value {
    let mut bytes = vec![0; length.clamp(0, STRING_MAX) as usize];
    match SystemRandom::new().fill(&mut bytes) {
        Ok(()) => Value::Text(bytes.iter().map(|b| LETTERS[usize::from(*b) % 62]).collect()),
        Err(_) => Value::Unknown,
    }
}

fn since_1970() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
}

/// What a pattern finds, or its first group. One that is none finds nothing; those that a plan
/// writes out were tried before.
fn found(text: &[u8], pattern: &[u8]) -> Option<Vec<u8>> {
    PATTERNS.with_borrow_mut(|known| {
        let groups = compiled(known, pattern, |text| regex(text).ok())?.captures(text)?;
        groups.get(1).or(groups.get(0)).map(|group| group.as_bytes().to_vec())
    })
}

fn random_match(pattern: &[u8], draw: impl Fn(u64) -> u64) -> Value {
    let text = DRAWN.with_borrow_mut(|known| compiled(known, pattern, Pattern::new)?.drawn(draw));
    text.map_or(Value::Unknown, Value::Text)
}

fn compiled<'a, T>(
    known: &'a mut HashMap<Vec<u8>, Option<T>>,
    pattern: &[u8],
    compile: fn(&str) -> Option<T>,
) -> Option<&'a T> {
    if !known.contains_key(pattern) {
        if known.len() >= PATTERNS_MAX {
            known.clear();
        }
        known.insert(pattern.to_vec(), compile(&String::from_utf8_lossy(pattern)));
    }
    known.get(pattern)?.as_ref()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn called(function: Function, values: &[&str]) -> String {
        let draws = Draws { seed: 1, workflow: 0, index: 5, vu: 1 };
        let values: Vec<_> = values.iter().map(|v| Value::Text(v.as_bytes().to_vec())).collect();
        let value = call(function, &values, &draws, &Cell::new(0));
        value.bytes().map_or("?".to_owned(), |bytes| String::from_utf8_lossy(bytes).into_owned())
    }

    #[test]
    fn what_would_be_too_long_is_not_made() {
        let (long, list) = ("a".repeat(1 << 20), format!("[{}1]", "1,".repeat(1 << 19)));
        assert_eq!(called(Function::Replace, &[&long, "a", &long]), "?");
        assert_eq!(called(Function::Replace, &[&long, "", &long]), "?");
        assert_eq!(called(Function::Join, &[&list, &long]), "?");
        let repeated = format!("({}){{30000}}", &long[..60_000]);
        assert_eq!(called(Function::RandomMatch, &[&repeated]), "?");
    }

    #[test]
    fn functions_give_what_others_give() {
        let abc = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        // RFC 4231, the second test case.
        let signed = "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843";
        let in_base64 = "W9zBRr9gdU5qBCQmCJV1x1oAPwidJzmDnexYuWTsOEM";
        let cases: [(Function, &[&str], &str); 24] = [
            (Function::Stringify, &["Ann \"A\""], "\"Ann \\\"A\\\"\""),
            (Function::Join, &["[\"a\", 2]", ", "], "a, 2"),
            (Function::Join, &["a", "-", "b"], "a-b"),
            (Function::Extract, &["a=7;", "a=(\\d+)"], "7"),
            (Function::Rfc3339, &["86400000"], "1970-01-02T00:00:00Z"),
            (Function::Base64Decode, &["YT9iPg"], "a?b>"),
            (Function::HmacSha256, &["Jefe", "what do ya want for nothing?", "rawurl"], in_base64),
            (Function::Base64, &["a?b>", "url"], "YT9iPg=="),
            (Function::Base64, &["a?b>", "rawurl"], "YT9iPg"),
            (Function::Base64, &["a", "morse"], "?"),
            (Function::Sha256, &["abc"], abc),
            (Function::Sha1, &["abc"], "a9993e364706816aba3e25717850c26c9cd0d89d"),
            (Function::HmacSha256, &["Jefe", "what do ya want for nothing?"], signed),
            (Function::Base64, &["a:b"], "YTpi"),
            (Function::Base64Decode, &["YTpi"], "a:b"),
            (Function::Base64Decode, &["%"], "?"),
            (Function::Url, &["a b/c"], "a%20b%2Fc"),
            (Function::Upper, &["straße"], "STRASSE"),
            (Function::Replace, &["a-b-c", "-", ""], "abc"),
            (Function::Length, &["größe"], "5"),
            (Function::Matches, &["order 17", r"\d{2}$"], "true"),
            (Function::Matches, &["order", r"\d"], "false"),
            (Function::Round, &["-2.5"], "-3"),
            (Function::Random, &["3", "2"], "?"),
        ];
        for (function, values, expected) in cases {
            assert_eq!(called(function, values), expected, "{}", function.name());
        }
    }

    #[test]
    fn what_is_drawn_is_the_same_again_and_another_each_time() {
        let draws = |index| Draws { seed: 1, workflow: 0, index, vu: 1 };
        let bounds = ["1", "6"].map(|text| Value::Text(text.as_bytes().to_vec()));
        let roll = |index, drawn: &Cell<u64>| call(Function::Random, &bounds, &draws(index), drawn);
        let rolls: Vec<_> = (0..200).map(|index| roll(index, &Cell::new(0))).collect();
        assert!((1..=6).all(|side| rolls.contains(&Value::of_number(side))));
        assert!((0..200).all(|index| roll(index as u64, &Cell::new(0)) == rolls[index]));
        let drawn = Cell::new(0);
        let (first, second): (Vec<_>, Vec<_>) =
            (0..50).map(|_| (roll(0, &drawn), roll(0, &drawn))).unzip();
        assert_ne!(first, second);
        assert_ne!(called(Function::Uuid, &[]), called(Function::Uuid, &[]));
        assert_eq!(called(Function::RandomString, &["12"]).len(), 12);
    }

    #[test]
    fn members_are_found_by_place_and_by_name() {
        let json = |text: &str| Value::Json(text.as_bytes().to_vec());
        let found = |of: &str, key: &str| {
            let value = member(&json(of), &Value::Text(key.as_bytes().to_vec()));
            value.bytes().map(|bytes| String::from_utf8_lossy(bytes).into_owned())
        };
        assert_eq!(found(r#"["a", {"b": 1.0}]"#, "0").as_deref(), Some("a"));
        assert_eq!(found(r#"["a", {"b": 1.0}]"#, "-1").as_deref(), Some(r#"{"b": 1.0}"#));
        assert_eq!(found(r#"["a", "b"]"#, "length").as_deref(), Some("2"));
        assert_eq!(found(r#"{"b\n": 1.0}"#, "b\n").as_deref(), Some("1.0"));
        assert_eq!(["2", "-3", "x"].map(|key| found("[1, 2]", key)), [None, None, None]);
        let list = json("[1, 2, 3]");
        let draws = Draws { seed: 1, workflow: 0, index: 5, vu: 1 };
        let picked = call(Function::Pick, std::slice::from_ref(&list), &draws, &Cell::new(0));
        assert!(members(&list).contains(&picked));
    }

    #[test]
    fn members_keep_their_types_and_digits() {
        let list = Value::Json(br#"["a\"b", 1.50, {"x": [1, 2]}, null]"#.to_vec());
        let json = |text: &str| Value::Json(text.as_bytes().to_vec());
        let expected =
            [Value::Text(b"a\"b".to_vec()), json("1.50"), json("{\"x\": [1, 2]}"), json("null")];
        assert_eq!(members(&list), expected);
        assert_eq!(members(&json("7")), []);
    }
}
