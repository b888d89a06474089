//! The simulator: whole clusters of the real machines in one deterministic event loop.
//!
//! Nothing of a protocol is implemented here. The world (`world`) owns true time, the network,
//! disks, clocks and load engines; nodes are the core's own; oracles read ground truth and draw
//! nothing.

#![forbid(unsafe_code)]

pub mod card;
pub mod case;
pub mod client_profile;
pub mod clients;
pub mod engine;
pub mod faults;
pub mod host;
pub mod hosts;
pub mod ids;
pub mod jobs;
pub mod layout;
pub mod measure;
pub mod names;
pub mod network;
pub mod oracles;
pub mod plans;
pub mod replay;
pub mod scenario;
pub mod shelves;
pub mod shrink;
pub mod streams;
pub mod sweep;
pub mod true_log;
pub mod truth;
pub mod world;
