//! YAML that others wrote, as a value. The reader of plans is too strict for it: descriptions of
//! APIs have merge keys, thousands of aliases and tags of their tools.

use std::collections::BTreeMap;

use granit_parser::{Event, Parser, ScalarStyle};

use super::json::Json;

/// Bytes that anchors may hold and aliases repeat: a few lines can ask for all memory.
const REPEATED_MAX: usize = 64 << 20;

/// The first document of a text of JSON or YAML.
///
/// # Errors
/// What is wrong, with its line and column.
pub(super) fn parse(text: &str) -> Result<Json, String> {
    match Json::parse(text) {
        Ok(json) => Ok(json),
        Err(error) if text.trim_start().starts_with('{') => {
            document(text).map_err(|_| error.to_string())
        }
        Err(_) => document(text),
    }
}

fn document(text: &str) -> Result<Json, String> {
    // Lists and maps whose end has not come, with their anchors; keys and values in turn.
    let mut open: Vec<(usize, Vec<Json>)> = Vec::new();
    let (mut anchors, mut repeated) = (BTreeMap::new(), 0);
    let options = granit_parser::options! { emit_comments: false };
    for parsed in Parser::new_from_str_with_options(text, options) {
        let (event, span) = parsed.map_err(|error| error.to_string())?;
        let (anchor, value) = match event {
            Event::Scalar(text, ScalarStyle::Plain, anchor, None) => (anchor, plain(&text)),
            Event::Scalar(text, _, anchor, _) => (anchor, Json::Text(text.into_owned())),
            Event::SequenceStart(_, anchor, _) | Event::MappingStart(_, anchor, _) => {
                open.push((anchor, Vec::new()));
                continue;
            }
            Event::SequenceEnd | Event::MappingEnd => {
                let (anchor, items) = open.pop().unwrap_or_default();
                (anchor, if event == Event::MappingEnd { map(items) } else { Json::List(items) })
            }
            Event::Alias(anchor) => {
                let value: Json = anchors.get(&anchor).cloned().unwrap_or_default();
                repeated += weight(&value);
                (0, value)
            }
            _ => continue,
        };
        if anchor != 0 {
            repeated += weight(&value);
            anchors.insert(anchor, value.clone());
        }
        if repeated > REPEATED_MAX {
            let (line, most) = (span.start.line(), REPEATED_MAX >> 20);
            return Err(format!("aliases repeat more than {most} MiB at line {line}"));
        }
        match open.last_mut() {
            Some((_, items)) => items.push(value),
            None => return Ok(value),
        }
    }
    Ok(Json::Null)
}

/// What a text without quotes stands for. Numbers that JSON would write otherwise stay texts: an
/// example of `007` is meant so.
fn plain(text: &str) -> Json {
    match text {
        "" | "~" | "null" | "Null" | "NULL" => Json::Null,
        "true" | "True" | "TRUE" => Json::Bool(true),
        "false" | "False" | "FALSE" => Json::Bool(false),
        _ if text.parse::<serde_json::Number>().is_ok() => Json::Number(text.to_owned()),
        _ => text.into(),
    }
}

fn map(items: Vec<Json>) -> Json {
    let (mut members, mut merged) = (Vec::new(), Vec::new());
    let mut items = items.into_iter();
    while let (Some(key), Some(value)) = (items.next(), items.next()) {
        match (key.plain(), value) {
            (key, Json::List(maps)) if key == "<<" => merged.extend(maps),
            (key, value) if key == "<<" => merged.push(value),
            member => members.push(member),
        }
    }
    for member in merged.iter().flat_map(Json::members) {
        if members.iter().all(|(name, _)| *name != member.0) {
            members.push(member.clone());
        }
    }
    Json::Map(members)
}

/// About the bytes of memory that a value takes.
fn weight(value: &Json) -> usize {
    let items = value.items().iter().map(weight);
    let members = value.members().iter().map(|(name, of)| name.len() + weight(of));
    size_of::<Json>() + value.text().len() + items.chain(members).sum::<usize>()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn maps_are_merged_and_spellings_kept() {
        let read = parse("a: &a {x: 1, y: 007}\n200: {<<: *a, x: 1.50, z: '2'}").unwrap();
        assert_eq!(read["200"].to_string(), r#"{"x":1.50,"z":"2","y":"007"}"#);
    }

    #[test]
    fn aliases_cannot_take_all_memory() {
        let line = |at: usize| format!("a{}: &a{0} [*a{at}, *a{at}]\n", at + 1);
        let text =
            format!("a0: &a0 {}\n{}", "x".repeat(1 << 16), String::from_iter((0..40).map(line)));
        assert!(parse(&text).unwrap_err().starts_with("aliases repeat more than 64 MiB"));
    }
}
