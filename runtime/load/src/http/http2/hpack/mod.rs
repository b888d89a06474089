//! HPACK (RFC 7541): header fields as indices into a table that both ends keep.

mod decoder;
mod encoder;
mod huffman;
mod table;

pub(super) use decoder::{Damaged, Decoder};
pub(super) use encoder::Encoder;
