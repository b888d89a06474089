//! Texts that a regular expression matches, drawn: `random_match`.

use hyperscale_core::plan::expression::Value;
use regex_syntax::ParserBuilder;
use regex_syntax::hir::{Class, Hir, HirKind};

/// How much more often than it must `*`, `+` or `{2,}` repeats, as oha has it.
const MORE_MAX: u32 = 4;
/// No text takes more parts of its pattern: `((a{999}){999}){999}` is short.
const PARTS_MAX: u32 = 1 << 16;

/// A regular expression whose classes are those of ASCII: nobody means Bengali digits by `\d`.
#[derive(Debug)]
pub(super) struct Pattern(Hir);

impl Pattern {
    pub(super) fn new(text: &str) -> Option<Self> {
        let text = Some(text).filter(|text| text.len() <= PARTS_MAX as usize)?;
        ParserBuilder::new().unicode(false).utf8(false).build().parse(text).ok().map(Self)
    }

    /// One of its texts; `draw` gives a number up to the one that it is given. `None`: it has
    /// none that can be printed, or this one is too long.
    pub(super) fn drawn(&self, draw: impl Fn(u64) -> u64) -> Option<Vec<u8>> {
        let (mut text, mut left) = (Vec::new(), PARTS_MAX);
        append(&self.0, &draw, &mut text, &mut left).map(|()| text)
    }
}

fn append(of: &Hir, draw: &impl Fn(u64) -> u64, text: &mut Vec<u8>, left: &mut u32) -> Option<()> {
    *left = left.checked_sub(1).filter(|_| text.len() <= Value::BYTES_MAX)?;
    match of.kind() {
        HirKind::Empty | HirKind::Look(_) => {}
        HirKind::Literal(bytes) => text.extend_from_slice(&bytes.0),
        HirKind::Class(Class::Bytes(class)) => {
            let printed =
                class.ranges().iter().flat_map(|of| of.start().max(b' ')..=of.end().min(b'~'));
            text.push(one_of(printed, draw)?);
        }
        HirKind::Class(Class::Unicode(class)) => {
            let letter = one_of(class.ranges().iter().flat_map(|of| of.start()..=of.end()), draw)?;
            text.extend_from_slice(letter.encode_utf8(&mut [0; 4]).as_bytes());
        }
        HirKind::Repetition(of) => {
            let more = draw(of.max.map_or(MORE_MAX, |max| max - of.min).into());
            (0..u64::from(of.min) + more).try_for_each(|_| append(&of.sub, draw, text, left))?;
        }
        HirKind::Capture(group) => append(&group.sub, draw, text, left)?,
        HirKind::Concat(all) => all.iter().try_for_each(|one| append(one, draw, text, left))?,
        HirKind::Alternation(all) => append(one_of(all.iter(), draw)?, draw, text, left)?,
    }
    Some(())
}

fn one_of<T>(mut all: impl Iterator<Item = T> + Clone, draw: &impl Fn(u64) -> u64) -> Option<T> {
    let last = all.clone().count().checked_sub(1)?;
    all.nth(draw(last as u64) as usize)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn draws_reach_both_ends_and_no_further() {
        let pattern = Pattern::new(r"/(cat|dog)s?/\d{2,3}/[a-c]+é.").unwrap();
        assert_eq!(pattern.drawn(|_| 0).unwrap(), "/cat/00/aé ".as_bytes());
        assert_eq!(pattern.drawn(|max| max).unwrap(), "/dogs/999/cccccé~".as_bytes());
        assert_eq!(Pattern::new("((a{999}){999}){999}").unwrap().drawn(|_| 0), None);
    }
}
