//! The runtime: drives the core's machines with tokio, files and sockets, and generates the load.

pub mod agent;
pub mod api;
pub mod backup;
pub mod calls;
pub mod child;
pub mod compare;
pub mod config;
pub mod discovery;
mod door;
pub mod driver;
pub mod events;
pub mod files;
pub mod formation;
pub mod host;
pub mod local;
pub mod monitor;
pub mod node;
pub mod outputs;
pub mod plan_text;
pub mod record;
pub mod report;
pub mod store;
pub mod summary;
pub mod transport;
pub mod trust;

pub use hyperscale_load::{self as load, boot, clock, demo, sse};
