//! Texts as a plan has them. In a draft every text is a template: what was recorded has passed
//! [`literal`], so that a `${..}` in it is sent and never filled in.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// A part of a template.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Piece<'a> {
    /// With its escapes.
    Text(&'a str),
    /// What stands between the braces.
    Hole(&'a str),
}

/// The template that sends this text.
pub(super) fn literal(text: &str) -> String {
    text.replace("${", "$${")
}

/// The text that a template sends, if it has no hole.
pub(super) fn recorded(template: &str) -> Option<String> {
    let is_text = pieces(template).iter().all(|piece| matches!(piece, Piece::Text(_)));
    is_text.then(|| template.replace("$${", "${"))
}

/// Texts and holes in turn. Holes that are made here have no `}` in them.
pub(super) fn pieces(template: &str) -> Vec<Piece<'_>> {
    let (mut pieces, mut from) = (Vec::new(), 0);
    for (at, _) in template.match_indices("${") {
        let is_hole = at >= from && !template[..at].ends_with('$');
        let Some(length) = is_hole.then(|| template[at..].find('}')).flatten() else { continue };
        pieces.push(Piece::Text(&template[from..at]));
        pieces.push(Piece::Hole(&template[at + 2..at + length]));
        from = at + length + 1;
    }
    pieces.push(Piece::Text(&template[from..]));
    pieces
}

/// Appends a template to another. A `$` at the seam would escape a hole, or open one.
pub(super) fn append(template: &mut String, more: &str) {
    if template.ends_with('$') && (more.starts_with("${") || more.starts_with('{')) {
        template.pop();
        template.push_str("${'$'}");
    }
    template.push_str(more);
}

/// A template of what each piece of another becomes; it stays where that is `None`.
pub(super) fn mapped(
    template: &str,
    change: &mut dyn FnMut(Piece<'_>) -> Option<String>,
) -> String {
    let mut out = String::new();
    for piece in pieces(template) {
        let changed = change(piece).unwrap_or_else(|| match piece {
            Piece::Text(text) => text.to_owned(),
            Piece::Hole(hole) => format!("${{{hole}}}"),
        });
        append(&mut out, &changed);
    }
    out
}

/// A value as it stands in a path or a query.
pub(super) fn encoded(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

/// What a value of a query or a form stands for.
pub(super) fn decoded(text: &str) -> String {
    percent_decode_str(&text.replace('+', " ")).decode_utf8_lossy().into_owned()
}

/// A text that stays on its line in a comment, and means nothing to a terminal.
pub(super) fn line(text: &str) -> String {
    text.replace(|c| !is_printable(c), " ")
}

/// Whether YAML takes a character as it is, and for no end of a line.
pub(super) fn is_printable(c: char) -> bool {
    !c.is_control() && !matches!(c, '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}')
}

/// The words of `accessToken`, `X-API-Key` or `user[password]`, in lower case.
pub(super) fn words(name: &str) -> Vec<String> {
    let (mut spaced, mut was_lower) = (String::new(), false);
    for c in name.chars() {
        spaced.extend((was_lower && c.is_ascii_uppercase()).then_some(' '));
        spaced.push(if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { ' ' });
        was_lower = c.is_ascii_lowercase();
    }
    spaced.split_whitespace().map(str::to_owned).collect()
}

/// `access_token` for `accessToken`, with a number if that is taken.
pub(super) fn identifier(name: &str, is_taken: &dyn Fn(&str) -> bool) -> String {
    let mut words = words(name);
    // `X-` says nothing of a header.
    if words.len() > 1 && words[0] == "x" {
        words.remove(0);
    }
    if !words.first().is_some_and(|word| word.starts_with(char::is_alphabetic)) {
        words.insert(0, "value".to_owned());
    }
    let mut plain = words.join("_");
    plain.truncate(40);
    let (mut name, mut number) = (plain.clone(), 1);
    while is_taken(&name) {
        number += 1;
        name = format!("{plain}_{number}");
    }
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recorded_text_has_no_holes() {
        for text in ["${a}", "$${a}", "$$${env.A}", "${", "a$", "${a${b}}"] {
            assert_eq!(recorded(&literal(text)).as_deref(), Some(text));
        }
        assert_eq!(recorded("$${a}${b}"), None);
    }

    #[test]
    fn a_dollar_before_a_hole_does_not_escape_it() {
        let mut template = "5$".to_owned();
        append(&mut template, "${secret.A}");
        assert!(pieces(&template).contains(&Piece::Hole("secret.A")), "{template}");
    }

    #[test]
    fn names_become_identifiers() {
        let free = ["accessToken", "X-API-Key", "2fa", "ß"].map(|of| identifier(of, &|_| false));
        assert_eq!(free, ["access_token", "api_key", "value_2fa", "value"]);
        assert_eq!(identifier("id", &|name| ["id", "id_2"].contains(&name)), "id_3");
    }
}
