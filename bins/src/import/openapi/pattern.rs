//! A text that a regular expression matches, and always the same.

use regex_syntax::hir::{Class, Hir, HirKind};

/// Bytes of such a text.
const BYTES_MAX: usize = 1024;

/// One of at least `least` characters where the pattern has such; `None` if it is not understood,
/// as one that looks ahead.
pub(super) fn matching(pattern: &str, least: usize) -> Option<String> {
    let pattern = regex_syntax::parse(pattern).ok()?;
    let (mut text, mut lacking) = (String::new(), 0);
    append(&pattern, &mut lacking, &mut text)?;
    lacking = least.saturating_sub(text.chars().count());
    text.clear();
    append(&pattern, &mut lacking, &mut text).map(|()| text)
}

/// Appends the shortest match, and repeats what may be repeated until no characters are `lacking`.
fn append(pattern: &Hir, lacking: &mut usize, text: &mut String) -> Option<()> {
    match pattern.kind() {
        HirKind::Empty | HirKind::Look(_) => {}
        HirKind::Literal(literal) => text.push_str(str::from_utf8(&literal.0).ok()?),
        HirKind::Class(Class::Unicode(class)) => {
            let has = |c: &char| class.iter().any(|of| (of.start()..=of.end()).contains(c));
            let mut plain = ('a'..='z').chain('1'..='9').chain('A'..='Z').chain('!'..='~');
            text.push(plain.find(has).or(class.iter().next().map(|of| of.start()))?);
        }
        HirKind::Class(Class::Bytes(_)) => return None,
        HirKind::Repetition(repeated) => {
            for round in 0..repeated.max.unwrap_or(u32::MAX) {
                let before = text.len();
                if round >= repeated.min && *lacking == 0 {
                    break;
                }
                append(&repeated.sub, &mut 0, text)?;
                if text.len() == before {
                    break;
                } else if round >= repeated.min {
                    *lacking = lacking.saturating_sub(text.len() - before);
                }
            }
        }
        HirKind::Capture(group) => append(&group.sub, lacking, text)?,
        HirKind::Concat(parts) => parts.iter().try_for_each(|part| append(part, lacking, text))?,
        HirKind::Alternation(choices) => append(choices.first()?, lacking, text)?,
    }
    (text.len() <= BYTES_MAX).then_some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_match_their_patterns() {
        let cases = [
            (r"^[A-Z]{2}-\d{3}$", 0, Some("AA-111")),
            (r"^(cus|acc)_\w+$", 8, Some("cus_aaaa")),
            (r"^.*$", 1, Some("a")),
            (r"^(?=.*\d).{8,}$", 0, None),
            (r"(a{999}){999}", 0, None),
        ];
        for (pattern, least, expected) in cases {
            assert_eq!(matching(pattern, least).as_deref(), expected, "{pattern}");
        }
    }
}
