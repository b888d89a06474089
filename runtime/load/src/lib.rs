//! The load engine: HTTP requests, sent at the pace that the core decides.
//!
//! One current-thread executor per core owns its connections, its read buffer and its totals, so
//! that nothing is shared on the way of a request. `engine` is the outside; `run` carries out the
//! runs that it is given, `flow` is what an iteration of one does, `http` takes each request to its
//! target and the response back.
//!
//! It is a crate because it alone of the runtime is built for speed rather than for size.

pub mod boot;
pub mod clock;
pub mod demo;
mod engine;
mod flow;
pub mod format;
pub mod grpc;
pub mod http;
mod order;
mod run;
mod session;
pub mod shelf;
pub mod sources;
pub mod sse;
mod table;

pub use engine::Engine;
pub use flow::look::Look;
pub use flow::secret::check as check_secrets;
pub use http::LOG as HTTP_LOG;
pub use order::{EngineOrder, Orders};
pub use table::Table;
