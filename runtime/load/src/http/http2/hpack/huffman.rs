//! The Huffman code of RFC 7541, Appendix B: read only, since what is written is short.

/// The length of each byte's code, and of the end of a string.
///
/// The code is canonical: of one length the codes follow each other in the order of the bytes, and
/// those of the next length follow them. So lengths are all there is to know.
const LENGTHS: [u8; SYMBOLS] = [
    13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28,
    28, 28, 28, 28, 28, 28, 28, 28, 6, 10, 10, 12, 13, 6, 8, 11, 10, 10, 8, 11, 8, 6, 6, 6, 5, 5,
    5, 6, 6, 6, 6, 6, 6, 6, 7, 8, 15, 6, 12, 10, 13, 6, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7, 7,
    7, 7, 7, 7, 7, 7, 7, 7, 8, 7, 8, 13, 19, 13, 14, 6, 15, 5, 6, 5, 6, 5, 6, 6, 6, 5, 7, 7, 6, 6,
    6, 5, 6, 7, 6, 5, 5, 6, 7, 7, 7, 7, 7, 15, 11, 14, 13, 28, 20, 22, 20, 20, 22, 22, 22, 23, 22,
    23, 23, 23, 23, 23, 24, 23, 24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24, 22,
    21, 20, 22, 22, 23, 23, 21, 23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20,
    22, 22, 22, 23, 22, 22, 23, 26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19,
    21, 26, 27, 27, 26, 27, 24, 21, 21, 26, 26, 28, 27, 27, 27, 20, 24, 20, 21, 22, 21, 21, 23, 22,
    22, 25, 25, 24, 24, 26, 23, 26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26, 30,
];

const SYMBOLS: usize = 257;
/// No code is longer, in bits.
const LONGEST: usize = 30;
/// No code that is looked up by its first byte is longer.
const SHORT: u8 = 8;

struct Codes {
    /// The byte and the length of the code that begins with these 8 bits, if it has no more.
    short: [(u8, u8); 256],
    /// The first code of each length.
    first: [u32; LONGEST + 1],
    /// How many there are.
    count: [u32; LONGEST + 1],
    /// Where their bytes begin in `symbols`.
    start: [usize; LONGEST + 1],
    symbols: [u16; SYMBOLS],
}

static CODES: Codes = codes();

const fn codes() -> Codes {
    let mut codes = Codes {
        short: [(0, 0); 256],
        first: [0; LONGEST + 1],
        count: [0; LONGEST + 1],
        start: [0; LONGEST + 1],
        symbols: [0; SYMBOLS],
    };
    let (mut code, mut place, mut length) = (0_u32, 0, 1);
    while length <= LONGEST {
        code <<= 1;
        (codes.first[length], codes.start[length]) = (code, place);
        let mut symbol = 0;
        while symbol < SYMBOLS {
            if LENGTHS[symbol] as usize == length {
                codes.symbols[place] = symbol as u16;
                let mut rest = 0;
                while length <= SHORT as usize && rest < 1 << (SHORT as usize - length) {
                    let bits = ((code as usize) << (SHORT as usize - length)) + rest;
                    codes.short[bits] = (symbol as u8, length as u8);
                    rest += 1;
                }
                place += 1;
                code += 1;
            }
            symbol += 1;
        }
        codes.count[length] = code - codes.first[length];
        length += 1;
    }
    codes
}

/// Appends what a string stands for; `None` if it is damaged.
pub(super) fn decode(string: &[u8], out: &mut Vec<u8>) -> Option<()> {
    // The next bits come first, and there are zeros behind the last.
    let (mut bits, mut count) = (0_u64, 0_u32);
    let mut bytes = string.iter();
    loop {
        while count <= 56
            && let Some(byte) = bytes.next()
        {
            bits |= u64::from(*byte) << (56 - count);
            count += 8;
        }
        let (byte, length) = CODES.short[(bits >> 56) as usize];
        let (byte, length) = match length {
            0 => match long(bits, count) {
                Some(found) => found?,
                None => break,
            },
            _ => (byte, u32::from(length)),
        };
        if length > count {
            break;
        }
        out.push(byte);
        bits <<= length;
        count -= length;
    }
    // What is left of the last byte is the begin of the end's code, which is all ones.
    (count < 8 && bits == !(u64::MAX >> count)).then_some(())
}

/// The byte and the length of a code that begins `bits`, of which there are `count`; `None` if
/// there are not enough. The end of a string is none of its bytes.
fn long(bits: u64, count: u32) -> Option<Option<(u8, u32)>> {
    let most = LONGEST.min(count as usize);
    (usize::from(SHORT) + 1..=most).find_map(|length| {
        let code = (bits >> (64 - length)) as u32;
        let nth = code.checked_sub(CODES.first[length]).filter(|nth| *nth < CODES.count[length])?;
        let symbol = CODES.symbols[CODES.start[length] + nth as usize];
        Some(u8::try_from(symbol).ok().map(|byte| (byte, length as u32)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decoded(string: &[u8]) -> Option<String> {
        let mut out = Vec::new();
        decode(string, &mut out)?;
        Some(String::from_utf8_lossy(&out).into_owned())
    }

    #[test]
    fn the_examples_of_the_rfc() {
        let cases: [(&[u8], &str); 5] = [
            (
                &[0xf1, 0xe3, 0xc2, 0xe5, 0xf2, 0x3a, 0x6b, 0xa0, 0xab, 0x90, 0xf4, 0xff],
                "www.example.com",
            ),
            (&[0xa8, 0xeb, 0x10, 0x64, 0x9c, 0xbf], "no-cache"),
            (&[0x64, 0x02], "302"),
            (&[0xae, 0xc3, 0x77, 0x1a, 0x4b], "private"),
            (&[], ""),
        ];
        for (string, expected) in cases {
            assert_eq!(decoded(string).as_deref(), Some(expected));
        }
    }

    #[test]
    fn every_byte_has_its_code() {
        for byte in 0..=255_u8 {
            let length = usize::from(LENGTHS[usize::from(byte)]);
            let start = CODES.start[length];
            let nth = CODES.symbols[start..].iter().position(|symbol| *symbol == u16::from(byte));
            let code = u64::from(CODES.first[length]) + nth.unwrap() as u64;
            // Twice, with ones behind.
            let bits = !0 >> (2 * length) | code << (64 - length) | code << (64 - 2 * length);
            let string = &bits.to_be_bytes()[..(2 * length).div_ceil(8)];
            let mut out = Vec::new();
            assert_eq!(decode(string, &mut out), Some(()), "{byte}");
            assert_eq!(out, [byte; 2]);
        }
    }

    #[test]
    fn damaged_strings_are_seen() {
        // The end's code; a whole byte of padding; padding that is not ones.
        for string in [&[0xff; 4][..], &[0xa8, 0xeb, 0x10, 0x64, 0x9c, 0xbf, 0xff], &[0x00]] {
            assert_eq!(decoded(string), None, "{string:?}");
        }
    }
}
