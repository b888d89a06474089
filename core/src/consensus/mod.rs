//! A replicated log behind a ledger: Raft as a synchronous machine.
//!
//! `Propose` (a leader's decision) and `Submit` (any member's request) become entries; an entry is
//! committed when a majority of the configured voters holds it durably; `Committed` is what the
//! ledger applies. A leader is elected with pre-votes, persists its term and vote first, and knows
//! by its lease that nobody else leads. With one voter all of it happens with no network.
//!
//! Inputs: see [`Input`]. Events: see [`Event`]. Invariants: leader-per-term, vote-durable,
//! log-matching, persist-first, quorum-configured, recover-equal, bounded.
//!
//! | file | what |
//! |---|---|
//! | group | what the role sees: the persistent state and its machines |
//! | state | the persistent state: what the journal folds to |
//! | hard state, log, record | its parts, and the records that they fold from |
//! | raft | the machines: who gets an input, and what follows from any |
//! | trust | who is believed, and in which term |
//! | election, election timer | what this member is in its term; pre-votes, votes, silence |
//! | durability | how its disk keeps up |
//! | append | a member that is led |
//! | leader state | a leader's term, with the machines below |
//! | replication, rounds, progress | what a quorum holds, who answered when, how each is fed |
//! | snapshots, image, chunk | the ledger for a member that lags, in pieces |
//! | configuration, joining | who votes; a disk that wants to |
//! | transfer | handing over |
//! | submissions, reads | what any member may ask for, whoever leads |
//!
//! Does not do: apply commands, detect dead members, choose when to take snapshots.

mod append;
mod chunk;
mod command;
mod config;
mod configuration;
mod durability;
mod election;
mod election_timer;
mod entry;
mod envelope;
mod group;
mod hard_state;
mod image;
mod input;
mod joining;
mod leader_state;
mod log;
mod member;
mod message;
mod metadata;
mod progress;
mod raft;
mod reads;
mod record;
mod replication;
mod rounds;
mod snapshots;
mod state;
mod submissions;
mod transfer;
mod trust;

pub use chunk::Chunk;
pub use command::Command;
pub use config::ConsensusConfig;
pub use durability::STALLED_AFTER;
pub use entry::{Entry, Origin, Payload, Position};
pub use group::Group;
pub use input::{Event, Input};
pub use member::{Member, Membership};
pub use message::{Body, Message};
pub use metadata::SnapshotMetadata;
pub use record::GroupRecord;
