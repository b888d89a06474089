//! The framing of a chunked body, byte by byte outside of the data.
//!
//! Sizes may have leading zeros; extensions and trailers are read and dropped, so they cost no
//! memory, and what they may have together is bounded by the caller's limit on framing.

use super::ResponseError;

/// Where a chunked body stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Chunk {
    /// The hexadecimal digits of a size: whether there was one, and their value.
    Size { any: bool, size: u64 },
    /// White space or extensions after the size.
    Extension { size: u64 },
    /// After the carriage return of the size line.
    SizeEnd { size: u64 },
    /// So many bytes of data follow.
    Data(u64),
    /// After the data.
    DataReturn,
    /// After the carriage return that follows the data.
    DataEnd,
    /// In a trailer line, of which there was something.
    Trailer { begun: bool },
    /// After the carriage return of the trailer's last, empty line.
    LastEnd,
}

impl Chunk {
    pub(crate) const FIRST: Self = Self::Size { any: false, size: 0 };

    /// Whether a byte here belongs to an extension or a trailer, which may have any length.
    pub(super) const fn is_optional(self) -> bool {
        matches!(self, Self::Extension { .. } | Self::Trailer { .. })
    }

    /// The state after one byte outside of a chunk's data; `None` at the end of the body.
    pub(crate) fn on_byte(self, byte: u8) -> Result<Option<Self>, ResponseError> {
        const SIZE: ResponseError = ResponseError::Malformed("bad chunk size");
        Ok(Some(match (self, byte) {
            (Self::Size { size, .. }, b) if b.is_ascii_hexdigit() => {
                let digit = char::from(b).to_digit(16).ok_or(SIZE)?;
                let size = size.checked_mul(16).ok_or(SIZE)? | u64::from(digit);
                Self::Size { any: true, size }
            }
            (Self::Size { any: false, .. }, _) => return Err(SIZE),
            (Self::Size { size, .. } | Self::Extension { size }, b'\r') => Self::SizeEnd { size },
            (Self::Size { size, .. }, b';' | b' ' | b'\t') => Self::Extension { size },
            (Self::Extension { size }, b) if b != b'\n' => Self::Extension { size },
            (Self::SizeEnd { size: 0 }, b'\n') => Self::Trailer { begun: false },
            (Self::SizeEnd { size }, b'\n') => Self::Data(size),
            (Self::DataReturn, b'\r') => Self::DataEnd,
            (Self::DataEnd, b'\n') => Self::FIRST,
            (Self::Trailer { begun: false }, b'\r') => Self::LastEnd,
            // A bare line feed ends a field line, RFC 9112 section 2.2.
            (Self::Trailer { begun: false } | Self::LastEnd, b'\n') => return Ok(None),
            (Self::Trailer { .. }, b) => Self::Trailer { begun: b != b'\n' },
            (Self::Size { .. } | Self::Extension { .. } | Self::SizeEnd { .. }, _) => {
                return Err(SIZE);
            }
            _ => return Err(ResponseError::Malformed("bad chunk framing")),
        }))
    }
}
