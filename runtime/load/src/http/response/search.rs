//! Looks for a text in a body that passes by in pieces and is not kept.

use std::fmt;
use std::rc::Rc;

use memchr::memmem::Finder;

/// The search of one response for the text that its step expects.
#[derive(Default)]
pub(super) struct Search {
    text: Option<Rc<Finder<'static>>>,
    /// The end of what has passed, one byte shorter than the text at most.
    tail: Vec<u8>,
    found: bool,
}

impl fmt::Debug for Search {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Search").field("found", &self.found).finish_non_exhaustive()
    }
}

impl Search {
    /// Starts anew, for nothing if there is no text.
    pub(super) fn begin(&mut self, text: Option<&Rc<Finder<'static>>>) {
        self.tail.clear();
        self.found = text.is_none_or(|text| text.needle().is_empty());
        self.text = text.cloned();
    }

    /// Whether the text came, or none was looked for.
    pub(super) fn is_found(&self) -> bool {
        self.found
    }

    /// The next piece of the body.
    pub(super) fn on_data(&mut self, data: &[u8]) {
        let Some(text) = self.text.as_deref().filter(|_| !self.found) else { return };
        let overlap = text.needle().len() - 1;
        if !self.tail.is_empty() {
            self.tail.extend_from_slice(&data[..data.len().min(overlap)]);
            self.found = text.find(&self.tail).is_some();
        }
        self.found |= text.find(data).is_some();
        if data.len() >= overlap {
            self.tail.clear();
            self.tail.extend_from_slice(&data[data.len() - overlap..]);
        } else {
            // All of it is in the tail, or it is the first.
            if self.tail.is_empty() {
                self.tail.extend_from_slice(data);
            }
            self.tail.drain(..self.tail.len().saturating_sub(overlap));
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn finds_what_the_whole_has(
            body in "[ab]{0,40}",
            text in "[ab]{0,6}",
            cuts in proptest::collection::vec(1..9_usize, 1..40),
        ) {
            let mut search = Search::default();
            search.begin(Some(&Rc::new(Finder::new(&text).into_owned())));
            let mut rest = body.as_bytes();
            for cut in cuts.iter().cycle() {
                let (piece, tail) = rest.split_at((*cut).min(rest.len()));
                search.on_data(piece);
                rest = tail;
                if rest.is_empty() {
                    break;
                }
            }
            prop_assert_eq!(search.is_found(), body.contains(&text), "{} in {}", text, body);
        }
    }
}
