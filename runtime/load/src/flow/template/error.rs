//! Why there is no request.

use crate::flow::link::LinkError;

/// Bytes of a text once its holes are filled. Every VU has its own, and a few lines of a plan can
/// repeat a response hundreds of times, or double a value in a loop.
pub(crate) const FILLED_BYTES_MAX: usize = hyperscale_core::plan::expression::Value::BYTES_MAX;

/// Why a request cannot be built or rendered. Nothing was sent.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum TemplateError {
    /// The method is not an HTTP token.
    #[error("`{0}` is not an HTTP method")]
    Method(String),
    /// The path does not start with `/` or contains a space, a control character or a `#`.
    #[error(
        "`{0}` is not a path: it starts with `/` and contains no space, `#` or control character"
    )]
    Path(String),
    /// A header name is not an HTTP token.
    #[error("`{0}` is not a header name")]
    HeaderName(String),
    /// A header value, literal or rendered, contains a line break or a NUL.
    #[error("the value of header `{0}` contains a line break or a NUL")]
    HeaderValue(String),
    /// It is filled with a value that no response of the iteration had.
    #[error("it needs {0}, which is not known, and was not sent")]
    Uncaptured(String),
    /// It is filled with `null`, which is no part of a text.
    #[error("it needs {0}, which is null, and was not sent")]
    Null(String),
    /// It is filled with a part of a value that has no such part.
    #[error("it needs something of {0} that is not there, and was not sent: is it empty?")]
    Missing(String),
    /// It is asked for each member of a list.
    #[error("`for_each` was given no list, but {0}, so it was not sent")]
    NoList(String),
    /// What is to be found in the response is written wrongly.
    #[error("{0}")]
    Language(String),
    /// A link that begins the path leads nowhere.
    #[error(transparent)]
    Link(#[from] LinkError),
    /// A value is none that its message takes.
    #[error("{0}, so it was not sent")]
    Message(String),
    /// Its values make it too long.
    #[error("filled in, it has more than {} MiB, and was not sent", FILLED_BYTES_MAX >> 20)]
    TooLarge,
    /// The header is computed by the engine.
    #[error("header `{0}` is set by the engine and cannot be set by a plan")]
    HeaderReserved(String),
}
