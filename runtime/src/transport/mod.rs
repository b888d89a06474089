//! Messages between nodes: in-process queues or TCP, and datagrams between members. May lose,
//! never corrupts; the machines assume nothing better.
//!
//! A node dials the peers in its configuration (workers their managers, gates their managers and
//! the other gates, managers the others of their datacenter); whoever was dialled answers over the
//! same connection unless it dialled one itself. A connection opens with a greeting both ways:
//! another cluster, an unexpected role, datacenter or node, or another major version is refused
//! with both values, on both sides. A connection on which nothing sent is acknowledged for three
//! seconds is taken down and dialled again: a link that heals is used at once.
//!
//! A node with an identity speaks mutual TLS alone, and a greeting has to say what the certificate
//! does. It has no datagrams: members speak over their links, two workers through a manager. So
//! the sender of an `Input::Received` is proved, and has said only what its role says (`speech`).

mod greeting;
mod link;
mod outbox;
mod peers;
mod refusals;
mod speech;
mod tcp;
mod udp;
mod wiring;

pub use greeting::{Greeting, GreetingError, Hello};
pub use link::Endpoint;
pub use peers::Peers;
pub use refusals::Cause;
pub use tcp::Dial;
pub use wiring::Wiring;
