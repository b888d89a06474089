//! HTTP/2 (RFC 9113) as a client that many requests share a connection of.
//!
//! `client` is the protocol without I/O: it cuts bytes into `frames`, keeps the windows of
//! `streams`, what the `peer` allows and the tables of `hpack`, and tells in the form of HTTP/1.1
//! what came (`head`), so that one parser reads every response. A `line` is a connection that
//! carries it, a `rider` a request there, and a `pool` the lines that some share.

mod client;
mod frame;
mod frames;
mod head;
mod hpack;
mod line;
mod peer;
mod pool;
mod request;
mod rider;
mod riders;
mod streams;

pub(super) use line::Line;
pub(crate) use pool::Pool;
pub(super) use pool::{Opened, Way};
pub(super) use rider::Ride;

#[cfg(test)]
mod tests;
