//! Who may do what with a cluster.

use serde::{Deserialize, Serialize};

use crate::bounded::BoundedString;
use crate::limits::TENANT_BYTES_MAX;
use crate::plan::TargetList;
use crate::time::WallTime;

/// What people call a token, a tenant, a machine or a datacenter.
pub type Name = BoundedString<TENANT_BYTES_MAX>;

/// The SHA-256 of a secret. Secrets are drawn, not chosen, so they need neither salt nor a slow
/// hash.
pub type SecretHash = [u8; 32];

/// A bearer token of the API.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Token {
    /// Of its secret, which nobody but its bearer has.
    pub hash: SecretHash,
    /// What it may do.
    pub scope: Scope,
    /// It submits as this tenant, and knows of no other's jobs.
    pub tenant: Option<Name>,
    /// From then on it is refused.
    pub expires: Option<WallTime>,
}

/// What a token may do.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Scope {
    /// See jobs and the cluster.
    Viewer,
    /// Also submit, scale and cancel.
    Operator,
    /// Everything.
    Admin,
    /// Add a machine that may come to carry gates and managers.
    Join,
    /// Add a machine that only ever makes load.
    JoinWorker,
}

/// What a tenant, or the cluster as a whole, may have.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Policy {
    /// Jobs that run or wait.
    pub max_jobs: Option<u32>,
    /// The most VUs of every workflow of those, added up.
    pub max_vus: Option<u32>,
    /// Where their load may go.
    pub targets: TargetList,
}

impl Scope {
    /// Whether it may do what that one may.
    pub fn covers(self, other: Self) -> bool {
        use Scope::{Admin, Join, JoinWorker, Operator, Viewer};
        self == other
            || matches!((self, other), (Admin, _) | (Operator, Viewer) | (Join, JoinWorker))
    }

    /// What people call it.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Viewer => "viewer",
            Self::Operator => "operator",
            Self::Admin => "admin",
            Self::Join => "join",
            Self::JoinWorker => "join-worker",
        }
    }
}
