//! The manager from outside: inputs in, effects out.

mod claims;
mod cluster;
mod directed;
mod drain;
mod endings;
mod failover;
mod fleet;
mod histories;
mod lies;
mod parts;
mod rig;
mod scaling;
mod scheduling;
mod wear;
