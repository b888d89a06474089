//! Holes of a JSON body. One that is all of a text stands for a value with its own type: `id:
//! ${id}` sends a captured 17 as 17, and what was captured as a text between quotes. One beside
//! other text, or in a name, is a part of that text.

use std::rc::Rc;

use hyperscale_core::plan::Piece;

use super::{Context, Hole};

/// A part of a body.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Part<'a> {
    Text(&'a str),
    Hole(Hole, Context),
}

/// What a plan's body is made of.
pub(super) fn parts(pieces: &[Piece]) -> Vec<Part<'_>> {
    pieces.iter().enumerate().map(|(at, piece)| part(pieces, at, piece)).collect()
}

fn part<'a>(pieces: &[Piece], at: usize, piece: &'a Piece) -> Part<'a> {
    let Piece::Text(text) = piece else {
        let within = || Part::Hole(Hole::of(piece), Context::Json);
        return typed(pieces, at).map_or_else(within, |hole| Part::Hole(hole, Context::Raw));
    };
    // The quotes around a typed hole are not sent.
    let is_typed = |at: Option<usize>| at.is_some_and(|at| typed(pieces, at).is_some());
    let text = if is_typed(at.checked_sub(1)) { &text[1..] } else { text };
    Part::Text(if is_typed(Some(at + 1)) { &text[..text.len() - 1] } else { text })
}

/// The hole at a place, if it is all of a text and has a type.
fn typed(pieces: &[Piece], at: usize) -> Option<Hole> {
    let hole = match pieces.get(at)? {
        Piece::Captured(slot) => Hole::CapturedJson(*slot),
        Piece::Index => Hole::Index,
        Piece::Vu => Hole::Vu,
        Piece::Computed(expression) => {
            Hole::Computed { expression: Rc::new((**expression).clone()), is_typed: true }
        }
        Piece::Row { source, column } => Hole::RowJson { source: *source, column: *column },
        Piece::Text(_) | Piece::Bytes(_) | Piece::File(_) => return None,
    };
    let (Piece::Text(before), Piece::Text(after)) =
        (pieces.get(at.checked_sub(1)?)?, pieces.get(at + 1)?)
    else {
        return None;
    };
    let escapes = before.strip_suffix('"')?.bytes().rev().take_while(|b| *b == b'\\').count();
    let is_whole = escapes % 2 == 0 && after.starts_with('"') && !after.starts_with("\":");
    is_whole.then_some(hole)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_hole_that_is_all_of_a_text_has_a_type() {
        let text = |text: &str| Piece::Text(text.to_owned());
        let row = Piece::Row { source: 0, column: 0 };
        let pieces = [
            text("{\"a\":\""),
            Piece::Captured(3),
            text("\",\"b\":\""),
            Piece::Vu,
            text("\",\"c\":\"\\\""),
            Piece::Captured(3),
            text("\\\"\",\"d\":\""),
            row.clone(),
            text("\",\""),
            Piece::Captured(3),
            text("\":\"x"),
            Piece::Index,
            text("\"}"),
        ];
        let within = |piece: &Piece| Part::Hole(Hole::of(piece), Context::Json);
        let expected = [
            Part::Text("{\"a\":"),
            Part::Hole(Hole::CapturedJson(3), Context::Raw),
            Part::Text(",\"b\":"),
            Part::Hole(Hole::Vu, Context::Raw),
            Part::Text(",\"c\":\"\\\""),
            within(&Piece::Captured(3)),
            Part::Text("\\\"\",\"d\":"),
            Part::Hole(Hole::RowJson { source: 0, column: 0 }, Context::Raw),
            Part::Text(",\""),
            within(&Piece::Captured(3)),
            Part::Text("\":\"x"),
            within(&Piece::Index),
            Part::Text("\"}"),
        ];
        assert_eq!(parts(&pieces), expected);
    }
}
