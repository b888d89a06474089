//! Content codings: undoes what `Content-Encoding` says was done to a body.
//!
//! In: a whole coded body and its codings. Out: the body in pieces. Memory is that of the decoders
//! and one piece; who takes the pieces says when it has enough, since a small body may hide an
//! endless one.

use std::io::{self, Read};

use brotli_decompressor::Decompressor;
use flate2::read::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};
use ruzstd::decoding::StreamingDecoder;

const PIECE: usize = 8 << 10;

/// What was done to a body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Coding {
    Gzip,
    Deflate,
    Brotli,
    Zstd,
}

impl Coding {
    /// By its registered name; `None` for what is not undone.
    pub(super) fn named(name: &[u8]) -> Option<Self> {
        let known: [(&[u8], Self); 5] = [
            (b"gzip", Self::Gzip),
            (b"x-gzip", Self::Gzip),
            (b"deflate", Self::Deflate),
            (b"br", Self::Brotli),
            (b"zstd", Self::Zstd),
        ];
        known.into_iter().find(|(known, _)| name.eq_ignore_ascii_case(known)).map(|known| known.1)
    }

    fn undone<'b>(self, mut coded: Box<dyn Read + 'b>) -> io::Result<Box<dyn Read + 'b>> {
        Ok(match self {
            Self::Gzip => Box::new(MultiGzDecoder::new(coded)),
            Self::Deflate => {
                // Some servers leave out the frame that the standard asks for.
                let mut start = [0; 2];
                coded.read_exact(&mut start)?;
                let is_framed = start[0] & 0x0f == 8 && u16::from_be_bytes(start) % 31 == 0;
                let whole = io::Cursor::new(start).chain(coded);
                if is_framed {
                    Box::new(ZlibDecoder::new(whole))
                } else {
                    Box::new(DeflateDecoder::new(whole))
                }
            }
            Self::Brotli => Box::new(Decompressor::new(coded, PIECE)),
            Self::Zstd => Box::new(StreamingDecoder::new(coded).map_err(io::Error::other)?),
        })
    }
}

/// Hands the body behind `codings`, the first applied first, to `take` until that says that it has
/// enough.
///
/// # Errors
/// The bytes are not what the codings make.
pub(super) fn decode(
    coded: &[u8],
    codings: &[Coding],
    mut take: impl FnMut(&[u8]) -> bool,
) -> io::Result<()> {
    let mut body: Box<dyn Read + '_> = Box::new(coded);
    for coding in codings.iter().rev() {
        body = coding.undone(body)?;
    }
    let mut piece = [0; PIECE];
    loop {
        let length = body.read(&mut piece)?;
        if length == 0 || !take(&piece[..length]) {
            return Ok(());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use flate2::Compression;
    use flate2::write::{DeflateEncoder, GzEncoder, ZlibEncoder};

    use super::*;

    fn decoded(coded: &[u8], codings: &[Coding]) -> Option<Vec<u8>> {
        let mut whole = Vec::new();
        let result = decode(coded, codings, |piece| {
            whole.extend_from_slice(piece);
            true
        });
        result.ok().map(|()| whole)
    }

    fn gzip(text: &[u8]) -> Vec<u8> {
        let mut coder = GzEncoder::new(Vec::new(), Compression::fast());
        coder.write_all(text).unwrap();
        coder.finish().unwrap()
    }

    #[test]
    fn every_coding_is_undone() {
        let text = b"hello world".repeat(5_000);
        assert_eq!(decoded(&gzip(&text), &[Coding::Gzip]).unwrap(), text);
        let twice = [gzip(&text[..100]), gzip(&text[100..])].concat();
        assert_eq!(decoded(&twice, &[Coding::Gzip]).unwrap(), text);
        let mut framed = ZlibEncoder::new(Vec::new(), Compression::best());
        framed.write_all(&text).unwrap();
        assert_eq!(decoded(&framed.finish().unwrap(), &[Coding::Deflate]).unwrap(), text);
        let mut bare = DeflateEncoder::new(Vec::new(), Compression::fast());
        bare.write_all(&text).unwrap();
        assert_eq!(decoded(&bare.finish().unwrap(), &[Coding::Deflate]).unwrap(), text);
        let brotli = b"\x0b\x05\x80hello world\x03";
        assert_eq!(decoded(brotli, &[Coding::Brotli]).unwrap(), b"hello world");
        let level = ruzstd::encoding::CompressionLevel::Fastest;
        let zstd = ruzstd::encoding::compress_to_vec(&text[..], level);
        assert_eq!(decoded(&zstd, &[Coding::Zstd]).unwrap(), text);
        assert_eq!(decoded(&gzip(&zstd), &[Coding::Zstd, Coding::Gzip]).unwrap(), text);
    }

    #[test]
    fn what_is_not_coded_or_is_torn_is_an_error() {
        for coding in [Coding::Gzip, Coding::Deflate, Coding::Brotli, Coding::Zstd] {
            assert_eq!(decoded(b"{\"plain\": true}", &[coding]), None, "{coding:?}");
        }
        let whole = gzip(b"hello world");
        assert_eq!(decoded(&whole[..whole.len() - 9], &[Coding::Gzip]), None);
    }

    #[test]
    fn whoever_has_enough_stops_an_endless_body() {
        let bomb = gzip(&vec![0; 10 << 20]);
        let mut taken = 0;
        let result = decode(&bomb, &[Coding::Gzip], |piece| {
            taken += piece.len();
            taken < 100_000
        });
        assert!(result.is_ok() && taken < 100_000 + PIECE);
    }
}
