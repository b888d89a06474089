//! Property tests of the public surface of the core.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::indexing_slicing,
    missing_docs
)]

mod absurd;
mod frame;
mod gate;
mod golden;
mod journal;
mod machines;
mod manager;
mod pacer;
mod plan_shares;
mod raft;
mod ramping;
mod stats;
mod timers;
mod versions;
mod worker;
