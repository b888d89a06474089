//! Reads header blocks. After an error the table may be out of step: the connection is lost.

use super::huffman;
use super::table::{STATIC_LEN, Table};

/// What this side's table may hold, as every client and server begins.
pub(in super::super) const TABLE_BYTES: usize = 4 << 10;

/// The longest block that is worth a copy.
const KNOWN_MAX: usize = 1 << 10;

/// A block breaks RFC 7541, and how.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in super::super) struct Damaged(pub(in super::super) &'static str);

/// The reader of one direction.
#[derive(Debug)]
pub(in super::super) struct Decoder {
    table: Table,
    name: Vec<u8>,
    value: Vec<u8>,
    /// The newest block, if it means the same whatever was said before.
    known: Vec<u8>,
    /// What that block had the table keep: names and values, and how long each is.
    kept: Vec<u8>,
    lengths: Vec<(usize, usize)>,
}

impl Default for Decoder {
    fn default() -> Self {
        Self {
            table: Table::new(TABLE_BYTES),
            name: Vec::new(),
            value: Vec::new(),
            known: Vec::new(),
            kept: Vec::new(),
            lengths: Vec::new(),
        }
    }
}

impl Decoder {
    /// Whether a block is the newest once more, and means what that did: servers say the same again
    /// and again until their `Date` changes.
    pub(in super::super) fn is_known(&mut self, block: &[u8]) -> bool {
        if block.is_empty() || self.known != block {
            return false;
        }
        let mut rest = &self.kept[..];
        for (name, value) in &self.lengths {
            let (field, after) = rest.split_at(name + value);
            let (name, value) = field.split_at(*name);
            self.table.add(name, value);
            rest = after;
        }
        true
    }

    /// Hands the names and values of a block to `take`, in order.
    ///
    /// # Errors
    /// The block is damaged.
    pub(in super::super) fn decode(
        &mut self,
        mut block: &[u8],
        mut take: impl FnMut(&[u8], &[u8]),
    ) -> Result<(), Damaged> {
        let (whole, block, mut may_resize) = (block, &mut block, true);
        self.known.clear();
        self.kept.clear();
        self.lengths.clear();
        let mut is_same = true;
        while let Some(first) = block.first().copied() {
            let mut number = |bits| number(block, bits).ok_or(TORN);
            if first & 0x80 != 0 {
                let index = number(7)?;
                let field = self.table.field(index);
                let (name, value) = field.ok_or(UNKNOWN)?;
                take(name, value);
                is_same &= index <= STATIC_LEN;
            } else if first & 0xe0 == 0x20 {
                let max = number(5)?;
                if max > TABLE_BYTES || !may_resize {
                    return Err(Damaged("a header table is resized against the rules"));
                }
                self.table.resize(max);
                is_same = false;
                continue;
            } else {
                let is_kept = first & 0x40 != 0;
                let index = number(if is_kept { 6 } else { 4 })?;
                is_same &= index <= STATIC_LEN;
                self.name.clear();
                if index == 0 {
                    string(block, &mut self.name).ok_or(TORN)?;
                } else {
                    let field = self.table.field(index);
                    let (name, _) = field.ok_or(UNKNOWN)?;
                    self.name.extend_from_slice(name);
                }
                self.value.clear();
                string(block, &mut self.value).ok_or(TORN)?;
                if is_kept {
                    self.table.add(&self.name, &self.value);
                    self.kept.extend_from_slice(&self.name);
                    self.kept.extend_from_slice(&self.value);
                    self.lengths.push((self.name.len(), self.value.len()));
                }
                take(&self.name, &self.value);
            }
            may_resize = false;
        }
        if is_same && whole.len() <= KNOWN_MAX {
            self.known.extend_from_slice(whole);
        }
        Ok(())
    }
}

const TORN: Damaged = Damaged("a header block ends too early, or has a number that is too large");
const UNKNOWN: Damaged = Damaged("a header block names a field that was never said");

/// A number whose first bits stand at the end of a byte (RFC 7541, section 5.1).
fn number(block: &mut &[u8], bits: u32) -> Option<usize> {
    let most = (1 << bits) - 1;
    let mut value = usize::from(take_byte(block)?) & most;
    if value < most {
        return Some(value);
    }
    // None that matters needs more than three bytes.
    for shift in [0, 7, 14, 21] {
        let byte = take_byte(block)?;
        value += usize::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return Some(value);
        }
    }
    None
}

fn take_byte(block: &mut &[u8]) -> Option<u8> {
    let (first, rest) = block.split_first()?;
    *block = rest;
    Some(*first)
}

fn string(block: &mut &[u8], out: &mut Vec<u8>) -> Option<()> {
    let is_coded = block.first()? & 0x80 != 0;
    let length = number(block, 7)?;
    let (string, rest) = block.split_at_checked(length)?;
    *block = rest;
    if is_coded {
        return huffman::decode(string, out);
    }
    out.extend_from_slice(string);
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(decoder: &mut Decoder, block: &[u8]) -> Result<String, Damaged> {
        let mut text = String::new();
        decoder.decode(block, |name, value| {
            let field = [name, b"=", value, b";"].concat();
            text.push_str(&String::from_utf8_lossy(&field));
        })?;
        Ok(text)
    }

    fn bytes(hex: &str) -> Vec<u8> {
        let digits: String = hex.split_whitespace().collect();
        data_encoding::HEXLOWER.decode(digits.as_bytes()).unwrap()
    }

    /// RFC 7541, Appendix C.6: responses with Huffman coding, that make each other's fields old.
    #[test]
    fn the_examples_of_the_rfc() {
        let mut decoder = Decoder::default();
        decoder.table.resize(256);
        let blocks = [
            "4882 6402 5885 aec3 771a 4b61 96d0 7abe 9410 54d4 44a8 2005 9504 0b81 66e0 \
             82a6 2d1b ff6e 919d 29ad 1718 63c7 8f0b 97c8 e9ae 82ae 43d3",
            "4883 640e ffc1 c0bf",
            "88c1 6196 d07a be94 1054 d444 a820 0595 040b 8166 e084 a62d 1bff c05a 839b \
             d9ab 77ad 94e7 821d d7f2 e6c7 b335 dfdf cd5b 3960 d5af 2708 7f36 72c1 ab27 \
             0fb5 291f 9587 3160 65c0 03ed 4ee5 b106 3d50 07",
        ];
        let (date, site) = ("Mon, 21 Oct 2013 20:13:21 GMT", "https://www.example.com");
        let first = format!(":status=302;cache-control=private;date={date};location={site};");
        assert_eq!(read(&mut decoder, &bytes(blocks[0])), Ok(first.clone()));
        assert_eq!(read(&mut decoder, &bytes(blocks[1])), Ok(first.replace("302", "307")));
        let third = format!(
            ":status=200;cache-control=private;date={};location={site};content-encoding=gzip;\
             set-cookie=foo=ASDJKHQKBZXOQWEOPIUAXQWEOIU; max-age=3600; version=1;",
            date.replace(":21 ", ":22 ")
        );
        assert_eq!(read(&mut decoder, &bytes(blocks[2])), Ok(third));
    }

    #[test]
    fn a_block_that_is_known_has_the_table_keep_the_same_again() {
        let mut decoder = Decoder::default();
        let block = bytes("88 40 01 61 01 31 40 01 62 01 32");
        assert!(!decoder.is_known(&block));
        read(&mut decoder, &block).unwrap();
        assert!(decoder.is_known(&block));
        assert_eq!(read(&mut decoder, &bytes("be bf c0 c1")).unwrap(), "b=2;a=1;b=2;a=1;");
        assert!(!decoder.is_known(&bytes("be bf c0 c1")), "it may mean something else now");
    }

    #[test]
    fn what_breaks_the_rules_is_refused() {
        let cases = [
            ("80", "index 0"),
            ("be", "nothing was said"),
            ("ff ff ff ff ff ff", "a number without an end"),
            ("40 0a 61", "a name that is cut"),
            ("00 81", "no string"),
            ("88 20", "a resize behind a field"),
            ("3f e2 1f", "a larger table than allowed"),
            ("00 81 00 00", "padding that is none"),
        ];
        for (block, why) in cases {
            let read = read(&mut Decoder::default(), &bytes(block));
            assert!(read.is_err(), "{why}: {read:?}");
        }
    }
}
