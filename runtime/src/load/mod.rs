//! The load engine: HTTP requests, sent at the pace that the core decides.
//!
//! One current-thread executor per core owns its connections, its read buffer and its totals, so
//! that nothing is shared on the way of a request. `engine` is the outside; `run` carries out the
//! runs that it is given, `flow` is what an iteration of one does, `http` takes each request to its
//! target and the response back.

mod engine;
mod flow;
pub(crate) mod grpc;
pub mod http;
mod run;
mod session;
pub mod sources;

pub use engine::Engine;
pub(crate) use flow::look::Look;
pub use flow::secret::check as check_secrets;
pub use http::LOG as HTTP_LOG;
