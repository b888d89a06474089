//! The gate as the world sees it: inputs in, effects out, restarts from durable bytes.

mod calls;
mod cancel;
mod datacenters;
mod fences;
mod group;
mod history;
mod lies;
mod overtaken;
mod owners;
mod parts;
mod policies;
mod random;
mod restart;
mod routing;
mod scaling;
mod timeouts;
mod together;
mod turns;
mod upgrade;
mod watch;
mod windows;
mod world;
