//! Why there is no response.

/// Why bytes are not taken as a response. The connection is out of step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ResponseError {
    /// They are not an HTTP/1.1 response.
    #[error("the response is not HTTP/1.1: {0}")]
    Malformed(&'static str),
    /// What is no content has more bytes than the plan allows.
    #[error("the {part} of the response has more than {max} bytes: raise `max_response_size`")]
    TooLarge {
        /// Head, or chunk extensions and trailers.
        part: &'static str,
        /// The plan's `max_response_size`.
        max: usize,
    },
}
