//! HTTP as a client that sends and reads at the same time.
//!
//! A `connection` carries one `exchange` after another to one host: on one of its own (`http1`),
//! or on one that it shares (`http2`). `upload` is a request on its way, and
//! `response` parses without copying what either brings. `route` is where connections lead,
//! `opening` and `tls` how they come about, `deadline` times them out, and `failure` says why a
//! request failed.

pub mod addresses;
pub mod connection;
pub mod deadline;
pub mod exchange;
pub mod failure;
mod http1;
pub(crate) mod http2;
pub(crate) mod opening;
pub mod response;
pub mod route;
mod socket;
pub(crate) mod stream;
pub mod target;
pub mod tls;
mod trust;
pub(crate) mod tunnel;
mod upload;

/// The name under which connections, requests and responses are logged.
pub const LOG: &str = "hyperscale::http";
