//! Where a value is looked for in a response, compiled when a run is prepared.
//!
//! In: a complete response of which the head and the body were kept as far as [`CaptureFrom`] needs
//! them. Out: values as they stand there: a number keeps its digits. Changes nothing.

use cookie::Cookie;
use hyperscale_core::plan::expression::Value;
use hyperscale_core::plan::{CaptureFrom, JsonKey};
use regex::bytes::Regex;
use scraper::{Html, Selector};
use serde_json_path::{JsonPath, PathElement};

use super::capture::{self, Found};
use crate::http::response::ResponseParser;

/// The parsers of paths and selectors call themselves for each of these, and that of paths takes
/// several times as long with each.
const GROUPS_MAX: usize = 8;
/// Matching a selector calls itself for each combinator, and a regular expression takes kilobytes
/// for each class, and its groups times its length to match.
const BYTES_MAX: usize = 1000;
/// Each of these in a path multiplies what it finds.
const FORKS_MAX: [(&str, usize); 2] = [(",", 12), ("..", 2)];

/// A place in a response.
#[derive(Debug)]
pub enum Look {
    /// In a JSON body, by plain keys.
    Json(Vec<JsonKey>),
    /// In a JSON body, by a query.
    JsonPath(Box<JsonPath>),
    /// A header, by its name.
    Header(String),
    /// What a pattern finds in the body.
    Regex(Regex),
    /// A cookie that is set, by its name.
    Cookie(String),
    /// An element of a page: an attribute of it, or its text.
    Css(Box<Selector>, Option<String>),
}

impl Look {
    /// Compiles what a plan says.
    ///
    /// # Errors
    /// What is wrong with it, for the user.
    pub fn new(from: &CaptureFrom) -> Result<Self, String> {
        Ok(match from {
            CaptureFrom::Json(keys) => Self::Json(keys.to_vec()),
            CaptureFrom::Header(name) => Self::Header(name.clone()),
            CaptureFrom::Cookie(name) => Self::Cookie(name.clone()),
            CaptureFrom::JsonPath(path) => {
                let parsed = JsonPath::parse(narrow(shallow(path)?)?);
                let wrong = |error| format!("`{path}` is no path of RFC 9535: {error}");
                Self::JsonPath(Box::new(parsed.map_err(wrong)?))
            }
            CaptureFrom::Regex(text) => Self::Regex(regex(text)?),
            CaptureFrom::Css { selector, attribute } => {
                let parsed = Selector::parse(shallow(selector)?);
                let wrong = |_| format!("`{selector}` is no CSS selector");
                Self::Css(Box::new(parsed.map_err(wrong)?), attribute.clone())
            }
        })
    }

    /// The first value there.
    pub(super) fn first(&self, response: &ResponseParser) -> Value {
        let mut value = Vec::new();
        match self.first_into(response, &mut value) {
            None => Value::Unknown,
            Some(Found::Text) => Value::Text(value),
            Some(Found::Json) => Value::Json(value),
            Some(Found::Null) => Value::Json(b"null".to_vec()),
        }
    }

    /// The same, appended; what it is, or that there is none.
    pub(super) fn first_into(&self, response: &ResponseParser, out: &mut Vec<u8>) -> Option<Found> {
        match self {
            Self::Json(keys) => capture::json(response.body(), keys, out),
            Self::Header(name) => response.header(name, out).then_some(Found::Text),
            Self::JsonPath(path) => {
                let body = serde_json::from_slice(response.body()).ok()?;
                let found = path.query_located(&body);
                // Read again where it is: numbers of the tree are rounded.
                let keys = found.iter().next()?.location().iter().map(|key| match key {
                    PathElement::Name(name) => JsonKey::Key((*name).to_owned()),
                    PathElement::Index(index) => {
                        JsonKey::Index(u32::try_from(*index).unwrap_or(u32::MAX))
                    }
                });
                capture::json(response.body(), &keys.collect::<Vec<_>>(), out)
            }
            Self::Regex(_) | Self::Cookie(_) | Self::Css(..) => {
                // A cookie that is set twice is the last one.
                let most = if matches!(self, Self::Cookie(_)) { usize::MAX } else { 1 };
                let value = self.each(response, most).pop()?;
                out.extend_from_slice(value.bytes()?);
                Some(Found::Text)
            }
        }
    }

    /// All values there, as a JSON list.
    pub(super) fn all(&self, response: &ResponseParser) -> Value {
        let values = match self {
            Self::JsonPath(path) => match serde_json::from_slice(response.body()) {
                Ok(body) => path.query(&body).iter().map(ToString::to_string).collect(),
                Err(_) => return Value::Unknown,
            },
            Self::Json(_) => vec![written(&self.first(response))],
            Self::Header(name) => {
                response.values(name).into_iter().map(|one| written(&Value::Text(one))).collect()
            }
            Self::Regex(_) | Self::Cookie(_) | Self::Css(..) => {
                self.each(response, usize::MAX).iter().map(written).collect::<Vec<_>>()
            }
        };
        let known = values.into_iter().filter(|value| !value.is_empty());
        Value::Json(format!("[{}]", known.collect::<Vec<_>>().join(",")).into_bytes())
    }

    fn each(&self, response: &ResponseParser, most: usize) -> Vec<Value> {
        let text = |text: &str| Value::Text(text.as_bytes().to_vec());
        match self {
            Self::Regex(pattern) => {
                let found = pattern.captures_iter(response.body());
                let group = found.filter_map(|groups| groups.get(1).or(groups.get(0)));
                group.map(|group| Value::Text(group.as_bytes().to_vec())).take(most).collect()
            }
            Self::Cookie(name) => {
                let lines = response.cookies().filter_map(|line| std::str::from_utf8(line).ok());
                let cookies = lines.filter_map(|line| Cookie::parse(line.trim()).ok());
                let named = cookies.filter(|cookie| cookie.name() == name);
                named.map(|cookie| text(cookie.value())).take(most).collect()
            }
            Self::Css(selector, attribute) => {
                let page = Html::parse_document(&String::from_utf8_lossy(response.body()));
                let found = page.select(selector).filter_map(|element| match attribute {
                    Some(name) => element.value().attr(name).map(text),
                    None => Some(text(element.text().collect::<String>().trim())),
                });
                found.take(most).collect()
            }
            Self::Json(_) | Self::JsonPath(_) | Self::Header(_) => vec![self.first(response)],
        }
    }
}

/// Compiles a regular expression.
///
/// # Errors
/// What is wrong with it, for the user.
pub(crate) fn regex(text: &str) -> Result<Regex, String> {
    Regex::new(short(text)?).map_err(|error| {
        // The last line says what is wrong, those before it draw where.
        let error = error.to_string();
        let why = error.lines().last().unwrap_or_default();
        format!("`{text}` is no regular expression: {}", why.trim_start_matches("error: "))
    })
}

/// All are counted, not those in one another: telling which are quoted would be a second parser.
fn shallow(text: &str) -> Result<&str, String> {
    match text.matches(['(', '?']).count() {
        0..=GROUPS_MAX => short(text),
        more => Err(format!("it has {more} of `(` and `?`, at most {GROUPS_MAX} are read")),
    }
}

fn short(text: &str) -> Result<&str, String> {
    match text.len() {
        0..=BYTES_MAX => Ok(text),
        more => Err(format!("it has {more} bytes, at most {BYTES_MAX} are read")),
    }
}

fn narrow(path: &str) -> Result<&str, String> {
    let counts = FORKS_MAX.map(|(fork, most)| (fork, path.matches(fork).count(), most));
    match counts.into_iter().find(|(_, count, most)| count > most) {
        Some((fork, count, most)) => {
            Err(format!("it has {count} of `{fork}`, at most {most} are read"))
        }
        None => Ok(path),
    }
}

/// A value as a member of a JSON list; nothing if it is not known.
fn written(value: &Value) -> String {
    match value {
        Value::Unknown => String::new(),
        Value::Json(json) => String::from_utf8_lossy(json).into_owned(),
        Value::Text(text) => serde_json::Value::from(String::from_utf8_lossy(text)).to_string(),
    }
}

/// What a plan calls a place.
pub(super) fn place(from: &CaptureFrom) -> String {
    match from {
        CaptureFrom::Header(name) => name.clone(),
        CaptureFrom::JsonPath(path) => path.clone(),
        CaptureFrom::Regex(text) => format!("regex:{text}"),
        CaptureFrom::Cookie(name) => format!("cookie:{name}"),
        CaptureFrom::Css { selector, attribute: None } => format!("css:{selector}"),
        CaptureFrom::Css { selector, attribute: Some(name) } => {
            format!("css:{selector}::attr({name})")
        }
        CaptureFrom::Json(path) => path.iter().fold("$".to_owned(), |path, key| match key {
            JsonKey::Key(key) => format!("{path}.{key}"),
            JsonKey::Index(index) => format!("{path}[{index}]"),
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::response::Asked;

    const PAGE: &str = "<form action='/pay'><input name=csrf value='a&amp;b'><p> Hi <b>you</b></p>";
    const LIST: &str = r#"{"items": [{"id": 12345678901234567890123, "on": true}, {"id": 7.10}]}"#;

    fn response(body: &str) -> ResponseParser {
        let mut response = ResponseParser::new(1 << 20);
        response.begin(&Asked { keep_body: true, keep_head: true, ..Asked::default() });
        let cookies = ["sid=x1; Path=/", "lang=; Max-Age=0", "lang=de"];
        let cookies = cookies.map(|one| format!("Set-Cookie: {one}\r\n")).concat() + "X-A: b\r\n";
        let wire =
            format!("HTTP/1.1 200 OK\r\n{cookies}Content-Length: {}\r\n\r\n{body}", body.len());
        response.feed(wire.as_bytes()).unwrap();
        response
    }

    fn found(from: CaptureFrom, body: &str) -> [String; 2] {
        let (look, response) = (Look::new(&from).unwrap(), response(body));
        [look.first(&response), look.all(&response)].map(|value| match value {
            Value::Unknown => "?".to_owned(),
            Value::Text(text) => format!("'{}'", String::from_utf8(text).unwrap()),
            Value::Json(json) => String::from_utf8(json).unwrap(),
        })
    }

    #[test]
    fn what_would_keep_a_parser_for_ever_is_not_parsed() {
        let path = |depth| format!("${}{}", "[?@".repeat(depth), "]".repeat(depth));
        assert!(Look::new(&CaptureFrom::JsonPath(path(GROUPS_MAX))).is_ok());
        let selector = format!("{}a{}", ":not(".repeat(5_000), ")".repeat(5_000));
        for from in
            [CaptureFrom::JsonPath(path(40)), CaptureFrom::Css { selector, attribute: None }]
        {
            assert!(Look::new(&from).unwrap_err().contains("at most 8"));
        }
    }

    #[test]
    fn every_language_finds_the_first_and_all() {
        let path = |text: &str| CaptureFrom::JsonPath(text.to_owned());
        let regex = |text: &str| CaptureFrom::Regex(text.to_owned());
        let css = |selector: &str, attribute: Option<&str>| CaptureFrom::Css {
            selector: selector.to_owned(),
            attribute: attribute.map(str::to_owned),
        };
        let cases = [
            (
                path("$.items[*].id"),
                LIST,
                ["12345678901234567890123", "[1.2345678901234568e+22,7.1]"],
            ),
            (path("$.items[-1].id"), LIST, ["7.10", "[7.1]"]),
            (path("$.items[?@.on == true].on"), LIST, ["true", "[true]"]),
            (path("$..none"), LIST, ["?", "[]"]),
            (path("$..none"), "<p>", ["?", "?"]),
            (regex("name=(\\w+)"), PAGE, ["'csrf'", "[\"csrf\"]"]),
            (regex("</?[pb]>"), PAGE, ["'<p>'", "[\"<p>\",\"<b>\",\"</b>\",\"</p>\"]"]),
            (css("input[name=csrf]", Some("value")), PAGE, ["'a&b'", "[\"a&b\"]"]),
            (css("form p", None), PAGE, ["'Hi you'", "[\"Hi you\"]"]),
            (css("form a", None), PAGE, ["?", "[]"]),
            (CaptureFrom::Cookie("lang".to_owned()), "", ["'de'", "[\"\",\"de\"]"]),
            (CaptureFrom::Header("x-a".to_owned()), "", ["'b'", "[\"b\"]"]),
        ];
        for (from, body, expected) in cases {
            assert_eq!(found(from.clone(), body), expected, "{from:?}");
        }
    }

    #[test]
    fn what_cannot_be_compiled_is_said() {
        let regex = Look::new(&CaptureFrom::Regex("a(".to_owned())).unwrap_err();
        assert!(regex.starts_with("`a(` is no regular expression: unclosed group"), "{regex}");
        let path = Look::new(&CaptureFrom::JsonPath("$a".to_owned())).unwrap_err();
        assert!(path.starts_with("`$a` is no path of RFC 9535: "), "{path}");
        let css = CaptureFrom::Css { selector: "a[".to_owned(), attribute: None };
        assert_eq!(Look::new(&css).unwrap_err(), "`a[` is no CSS selector");
    }

    #[test]
    fn what_would_take_gigabytes_is_not_compiled() {
        let paths = ["[0,0,0,0,0,0,0,0]".repeat(12), "..*".repeat(3)];
        let paths = paths.map(|path| CaptureFrom::JsonPath(format!("${path}")));
        let patterns = [r"\w".repeat(600_000), "(a?)".repeat(12_000)].map(CaptureFrom::Regex);
        for from in paths.iter().chain(&patterns) {
            assert!(Look::new(from).unwrap_err().contains("at most"));
        }
    }

    #[test]
    fn a_selector_is_no_longer_than_the_stack_bears() {
        let chain = |terms| vec!["i"; terms].join("+");
        assert!(shallow(&chain(30_001)).unwrap_err().contains("at most 1000"));
        let longest = CaptureFrom::Css { selector: chain(500), attribute: None };
        assert_eq!(found(longest, &"<i>x</i>".repeat(600))[0], "'x'");
    }
}
