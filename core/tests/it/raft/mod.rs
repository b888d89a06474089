//! Groups of one to five members on a small deterministic network.

mod cluster;
mod directed;
mod golden;
mod host;
mod judge;
mod pitfalls;
mod random;
mod rules;
mod strangers;
mod wear;
