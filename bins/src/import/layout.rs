//! YAML as a person writes it: quotes only where they are needed, on one line what fits there,
//! lines of a text as lines. It knows nothing of plans.

use super::json::Json;
use super::template::{is_printable, line};
use crate::commands::bench;

/// Characters up to which a list or a map stays on its line, and a comment.
const WIDTH: usize = 100;

/// A text under construction. Indents count spaces.
#[derive(Default)]
pub(super) struct Layout {
    pub(super) text: String,
    /// The next entry is the first of an item of a list.
    begins_item: bool,
}

impl Layout {
    /// Makes the next entry begin an item: its dash stands in the last two spaces of its indent.
    pub(super) fn item(&mut self) {
        self.begins_item = true;
    }

    pub(super) fn gap(&mut self) {
        self.text.push('\n');
    }

    /// A comment of prose, folded between its words.
    pub(super) fn comment(&mut self, indent: usize, text: &str) {
        let mut row = String::new();
        for word in text.split(' ') {
            if !row.is_empty() && indent + row.len() + word.len() + 2 > WIDTH {
                self.remark(indent, std::mem::take(&mut row).trim_end());
            }
            row.extend([word, " "]);
        }
        self.remark(indent, row.trim_end());
    }

    /// A comment of one line, however long.
    pub(super) fn remark(&mut self, indent: usize, text: &str) {
        let row = format!("{:indent$}# {}", "", line(text));
        self.text.extend([row.trim_end(), "\n"]);
    }

    /// A name whose value follows on lines of its own.
    pub(super) fn key(&mut self, indent: usize, name: &str) {
        self.row(indent, &format!("{}:", scalar(name, false)));
    }

    pub(super) fn entry(&mut self, indent: usize, name: &str, value: &Json) {
        let key = scalar(name, false);
        if let Some(short) = short(value, indent + key.len() + 2) {
            return self.row(indent, &format!("{key}: {short}"));
        }
        if let Json::Text(text) = value {
            self.row(indent, &format!("{key}: |{}", if text.ends_with('\n') { "" } else { "-" }));
            return text
                .lines()
                .for_each(|row| self.row(if row.is_empty() { 0 } else { indent + 2 }, row));
        }
        self.key(indent, name);
        self.block(indent + 2, value);
    }

    fn block(&mut self, indent: usize, value: &Json) {
        value.members().iter().for_each(|(name, member)| self.entry(indent, name, member));
        for item in value.items() {
            match short(item, indent + 2) {
                None if matches!(item, Json::Map(_)) => {
                    self.item();
                    self.block(indent + 2, item);
                }
                short => self.row(indent, &format!("- {}", short.unwrap_or_else(|| flow(item)))),
            }
        }
    }

    fn row(&mut self, indent: usize, row: &str) {
        let dash = if std::mem::take(&mut self.begins_item) { "- " } else { "" };
        self.text.extend([&format!("{dash:>indent$}"), row, "\n"]);
    }
}

/// A value on one line, however long.
pub(super) fn flow(value: &Json) -> String {
    match value {
        Json::Text(text) => scalar(text, true),
        Json::List(items) => format!("[{}]", Vec::from_iter(items.iter().map(flow)).join(", ")),
        Json::Map(members) => {
            let member =
                |(name, of): &(String, Json)| format!("{}: {}", scalar(name, true), flow(of));
            format!("{{{}}}", Vec::from_iter(members.iter().map(member)).join(", "))
        }
        Json::Null | Json::Bool(_) | Json::Number(_) => value.to_string(),
    }
}

/// A value as it ends a line that has so many characters, unless it is better on several.
fn short(value: &Json, taken: usize) -> Option<String> {
    match value {
        Json::Text(text) => (!has_rows(text)).then(|| scalar(text, false)),
        _ if value.items().is_empty() && value.members().is_empty() => Some(flow(value)),
        _ => Some(flow(value)).filter(|flow| taken + flow.len() <= WIDTH),
    }
}

/// Whether a text has several lines that a block gives back exactly, also after an editor has
/// trimmed them.
fn has_rows(text: &str) -> bool {
    text.trim_end().contains('\n')
        && !text.starts_with(char::is_whitespace)
        && !text.ends_with("\n\n")
        && text.split('\n').all(|row| !row.ends_with(' ') && row.chars().all(is_printable))
}

fn scalar(text: &str, is_in_flow: bool) -> String {
    // Those of YAML 1.1 too, for other tools that read the plan.
    const WORDS: [&str; 7] = ["true", "false", "null", "yes", "no", "on", "off"];
    let is_numeric = text.starts_with(|c: char| c.is_ascii_digit())
        && text.chars().all(|c| c.is_ascii_hexdigit() || "xo._+-:".contains(c));
    let has_syntax = text.ends_with([' ', ':'])
        || text.contains(": ")
        || text.contains(" #")
        || (is_in_flow && text.contains([',', '[', ']', '{', '}', '?', ':']));
    let is_other = is_numeric || WORDS.iter().any(|word| word.eq_ignore_ascii_case(text));
    let begins_plainly = text.starts_with(|c: char| c.is_alphanumeric() || "/$_".contains(c));
    let is_plain = begins_plainly && !has_syntax && !is_other;
    match text.chars().all(is_printable) {
        true if is_plain => text.to_owned(),
        true if text.contains(['"', '\\']) => format!("'{}'", text.replace('\'', "''")),
        _ => bench::scalar(text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::import::yaml;

    #[test]
    fn whatever_is_written_is_read_back() {
        let bits = [
            "", "a", " ", "\n", "\r", "\t", ":", "#", "'", "\"", "\\", "-", "1", "0x1", "e3",
            "null", "~", "{", "]", ",", "&", "*", "!", "|", "%", "?", "é", "\u{85}", "\u{feff}",
            "\u{a0}", "a\nb", "---",
        ];
        let long = Json::from("x".repeat(WIDTH).as_str());
        for text in bits.iter().flat_map(|first| bits.map(|second| format!("{first}{second}"))) {
            let pair = Json::pair(&text, text.as_str().into());
            let map =
                Json::Map(vec![(text.clone(), text.as_str().into()), ("z".into(), long.clone())]);
            let nested = Json::List(vec![long.clone(), pair.clone()]);
            let value = Json::List(vec![text.as_str().into(), pair, map, nested]);
            let mut layout = Layout::default();
            layout.comment(0, &text);
            layout.entry(0, "a", &value);
            assert_eq!(yaml::parse(&layout.text), Ok(Json::pair("a", value)), "{}", layout.text);
        }
    }
}
