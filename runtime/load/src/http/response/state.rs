//! How far a response is read.

use super::chunk::Chunk;

/// What comes next.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum State {
    #[default]
    Head,
    Fixed(u64),
    Chunked(Chunk),
    /// The connection says where it ends; so many bytes are to come, if the head said so.
    Framed(Option<u64>),
    UntilClose,
    Complete,
    Failed,
}

/// What follows a head.
pub(super) enum Framing {
    Interim,
    Body(State),
}
