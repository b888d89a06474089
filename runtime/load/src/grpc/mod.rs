//! gRPC: a call is a request of HTTP/2 whose body is messages, and whose trailers say how it ended.
//!
//! `method` turns messages from JSON into bytes and back, by what a plan's `proto` says of them;
//! `fit` looks at values before that, so that what is wrong with one is said by its name. A method
//! with streams takes a list of messages, gives one, or both: all that it sends leaves at once.
//! `reflection` asks a server what a plan's files do not say.
//!
//! Does not do: a stream on which one side waits for the other, and compressed messages.

mod counter;
mod fit;
mod method;
pub mod reflection;
mod vetting;

pub(crate) use counter::Counter;
pub use method::{Method, Methods, Unknown};

/// A message begins with whether it is compressed, and its length.
const PREFIX: usize = 5;
