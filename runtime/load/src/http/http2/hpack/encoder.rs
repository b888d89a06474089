//! Writes header blocks: what was said before is an index, what is new is said in full.

use super::decoder::TABLE_BYTES;
use super::table::Table;

/// The writer of one direction.
#[derive(Debug)]
pub(in super::super) struct Encoder {
    table: Table,
    /// How small the table was since the other side heard of its size.
    resized: Option<usize>,
    /// A name in small letters.
    name: Vec<u8>,
    /// The newest request that said nothing new, and its block.
    known: (Vec<u8>, Vec<u8>),
}

impl Default for Encoder {
    fn default() -> Self {
        Self {
            table: Table::new(TABLE_BYTES),
            resized: None,
            name: Vec::new(),
            known: Default::default(),
        }
    }
}

impl Encoder {
    /// The other side holds a table of so many bytes.
    pub(in super::super) fn allow(&mut self, max: usize) {
        let max = max.min(TABLE_BYTES);
        if max != self.table.max() {
            self.table.resize(max);
            self.known.0.clear();
            self.resized = Some(self.resized.map_or(max, |smallest| smallest.min(max)));
        }
    }

    /// Appends the block of a request that `write` makes, or that of the same request before.
    pub(in super::super) fn request(
        &mut self,
        out: &mut Vec<u8>,
        request: &[u8],
        write: impl FnOnce(&mut Vec<u8>, &mut Self),
    ) {
        if self.known.0 == request {
            return out.extend_from_slice(&self.known.1);
        }
        let start = out.len();
        for (known, new) in [(&mut self.known.0, request), (&mut self.known.1, &[][..])] {
            known.clear();
            known.extend_from_slice(new);
        }
        write(out, self);
        // Whatever says something new has forgotten the request.
        if !self.known.0.is_empty() {
            self.known.1.extend_from_slice(&out[start..]);
        }
    }

    /// Begins a block.
    pub(in super::super) fn begin(&mut self, out: &mut Vec<u8>) {
        let Some(smallest) = self.resized.take() else { return };
        for max in [smallest, self.table.max()] {
            number(out, 0x20, 5, max);
        }
    }

    /// Appends a field whose name is written as anybody likes.
    pub(in super::super) fn header(
        &mut self,
        out: &mut Vec<u8>,
        (name, value): (&[u8], &[u8]),
        changes: bool,
    ) {
        let mut small = std::mem::take(&mut self.name);
        small.clear();
        small.extend(name.iter().map(u8::to_ascii_lowercase));
        self.field(out, (&small, value), changes);
        self.name = small;
    }

    /// Appends a field. One that `changes` from request to request would only push others out.
    pub(in super::super) fn field(
        &mut self,
        out: &mut Vec<u8>,
        (name, value): (&[u8], &[u8]),
        changes: bool,
    ) {
        let name_at = match self.table.find(name, value) {
            Ok(index) => return number(out, 0x80, 7, index),
            Err(name_at) => name_at.unwrap_or(0),
        };
        if changes {
            number(out, 0, 4, name_at);
        } else {
            number(out, 0x40, 6, name_at);
            self.table.add(name, value);
            self.known.0.clear();
        }
        if name_at == 0 {
            string(out, name);
        }
        string(out, value);
    }
}

fn string(out: &mut Vec<u8>, text: &[u8]) {
    number(out, 0, 7, text.len());
    out.extend_from_slice(text);
}

/// A number behind the first bits of a byte (RFC 7541, section 5.1).
fn number(out: &mut Vec<u8>, first: u8, bits: u32, value: usize) {
    let most = (1_usize << bits) - 1;
    if value < most {
        return out.push(first | value as u8);
    }
    out.push(first | most as u8);
    let mut rest = value - most;
    while rest >= 0x80 {
        out.push(0x80 | (rest & 0x7f) as u8);
        rest >>= 7;
    }
    out.push(rest as u8);
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::http::http2::hpack::Decoder;

    proptest! {
        /// Whatever is said, in whatever order, and however small the other side's table becomes.
        #[test]
        fn what_is_written_is_read(
            blocks in prop::collection::vec(
                (
                    prop::collection::vec(0..5000_usize, 0..3),
                    prop::collection::vec((0..9_u8, 0..300_usize, any::<bool>()), 0..9),
                ),
                1..20,
            )
        ) {
            let (mut encoder, mut decoder) = (Encoder::default(), Decoder::default());
            for (sizes, fields) in blocks {
                sizes.into_iter().for_each(|max| encoder.allow(max));
                let (mut block, mut said) = (Vec::new(), Vec::new());
                encoder.begin(&mut block);
                for (name, length, changes) in fields {
                    let name = if name == 0 { b":path".to_vec() } else { vec![b'a' + name; 3] };
                    let value = vec![b'v'; length];
                    encoder.field(&mut block, (&name, &value), changes);
                    said.push((name, value));
                }
                let mut heard = Vec::new();
                let read = decoder.decode(&block, |name, value| {
                    heard.push((name.to_vec(), value.to_vec()));
                });
                prop_assert_eq!((read, heard), (Ok(()), said));
            }
        }
    }

    #[test]
    fn a_request_that_says_nothing_new_is_known() {
        let (mut encoder, mut decoder) = (Encoder::default(), Decoder::default());
        let mut sizes = Vec::new();
        for (nth, value) in ["1", "1", "1", "2", "1", "1"].into_iter().enumerate() {
            let (mut block, mut heard) = (Vec::new(), Vec::new());
            encoder.request(&mut block, value.as_bytes(), |out, encoder| {
                encoder.field(out, (b"a", value.as_bytes()), false);
                encoder.field(out, (b"b", b"3"), false);
            });
            sizes.push(block.len());
            decoder.decode(&block, |_, value| heard.extend_from_slice(value)).unwrap();
            assert_eq!(heard, [value.as_bytes(), b"3"].concat(), "{nth}");
        }
        assert_eq!(sizes, [10, 2, 2, 6, 2, 2]);
    }

    #[test]
    fn what_was_said_before_is_one_byte() {
        let mut encoder = Encoder::default();
        let mut said = |name: &[u8], value: &[u8]| {
            let mut block = Vec::new();
            encoder.field(&mut block, (name, value), name == b":path");
            block
        };
        assert_eq!(said(b":method", b"GET"), [0x82]);
        assert_eq!(said(b"cookie", b"a=b"), [0x60, 3, b'a', b'=', b'b']);
        assert_eq!(said(b"cookie", b"a=b"), [0xbe]);
        assert_eq!(said(b":path", b"/a"), [0x04, 2, b'/', b'a']);
    }
}
