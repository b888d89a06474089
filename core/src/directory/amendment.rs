//! What changes a directory. Each may be asked for again by who has not heard the answer.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::access::{Name, Policy, SecretHash, Token};
use super::roster::{Address, Machine, Service, Tier};
use crate::format::Format;
use crate::ids::{LogIndex, NodeId};

/// One change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Amendment {
    /// A machine comes, which will be known by this secret.
    Join(Machine, SecretHash),
    /// A machine is reached elsewhere.
    Move(NodeId, Address),
    /// Operators want something else of a machine.
    Serve(Name, Service),
    /// There is a token.
    Grant(Name, Token),
    /// There is a token no more.
    Revoke(Name),
    /// The policy of a tenant, or of the cluster.
    Restrict(Option<Name>, Policy),
    /// What the autopilot does to a machine, having seen this version of the roster.
    Steer(LogIndex, NodeId, Step),
    /// A machine loses its seats after so long a silence.
    ReplaceAfter(Duration),
}

impl Amendment {
    /// The oldest format that has it.
    pub const fn format(&self) -> Format {
        match self {
            Self::Join(..)
            | Self::Move(..)
            | Self::Serve(..)
            | Self::Grant(..)
            | Self::Revoke(_)
            | Self::Restrict(..)
            | Self::Steer(..) => Format::OLDEST,
            Self::ReplaceAfter(_) => Format::new(13),
        }
    }
}

/// What the autopilot does to a machine.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Step {
    /// It gets a seat.
    Seat(Tier),
    /// Its group is to remove it.
    Retire(Tier),
    /// Its group has.
    Unseat(Tier),
    /// Its datacenter has no managers any more; the next one founds a new group.
    Dissolve,
    /// It is no machine of the cluster any more.
    Forget,
}

/// Why a directory is as it was.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, thiserror::Error)]
#[allow(missing_docs, reason = "each has its words")]
pub enum Objection {
    #[error("there is none of that name")]
    Unknown,
    #[error("there is a token of that name: revoke it, or choose another")]
    Taken,
    #[error("the cluster has as many of these as it can keep: remove some")]
    Full,
    #[error("that machine is being removed: let it join anew, with an empty state folder")]
    Leaving,
    #[error("no other machine could carry the gates: let another join first")]
    Last,
    #[error("the cluster has changed meanwhile")]
    Overtaken,
    #[error("an older build could not read this: `hyperscale cluster upgrade --finalize` first")]
    NotFinalized,
}
