//! What virtual users have open: WebSockets (RFC 6455), and Server-Sent Events.
//!
//! `frame` and `events` are the protocols without I/O, a `socket` an open connection that carries
//! one, and a `channel` what a visitor has of that: it opens one, speaks, and waits for answers.

mod channel;
mod events;
mod frame;
mod socket;

use super::http::failure::Failure;
pub(super) use channel::{Channel, HEAD, Way};
pub(super) use socket::{Came, Over};

/// Who counts what comes, whether or not a step waits for it.
pub(super) trait Listener: std::fmt::Debug {
    /// Something came.
    fn on_came(&self, came: Came);
    /// A message is on its way.
    fn on_sent(&self);
    /// It is over.
    fn on_over(&self, over: Over);
    /// The target ended it for this reason, and no step came to know.
    fn on_unmet(&self, failure: &Failure);
}
