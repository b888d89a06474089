//! Tokens and policies.

use std::collections::BTreeMap;
use std::time::SystemTime;

use hyperscale_core::directory::{self, Name, Policy, Scope};
use serde::{Deserialize, Serialize};

use crate::summary::rfc3339;

/// A token that is asked for.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewToken {
    /// What the audit log calls its bearer.
    pub name: String,
    /// What it may do.
    pub role: Scope,
    /// It submits as this tenant, and knows of no other's jobs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tenant: Option<String>,
    /// It lasts for ever without.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_in_seconds: Option<u32>,
}

/// A token.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Token {
    /// What the audit log calls its bearer.
    pub name: String,
    /// What it may do.
    pub role: Scope,
    /// Whose it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tenant: Option<String>,
    /// RFC 3339, UTC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<String>,
    /// The secret; only in the answer that made it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
}

/// All tokens.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Tokens {
    /// By name.
    pub tokens: Vec<Token>,
}

/// What jobs may have.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Policies {
    /// All together.
    pub cluster: Policy,
    /// Those of one tenant, besides.
    pub tenants: BTreeMap<String, Policy>,
}

impl Token {
    pub(in crate::api) fn of(name: &Name, token: &directory::Token) -> Self {
        let expires = token.expires.and_then(|time| time.since_1970());
        Self {
            name: name.to_string(),
            role: token.scope,
            tenant: token.tenant.as_ref().map(Name::to_string),
            expires_at: expires.map(|since| rfc3339(SystemTime::UNIX_EPOCH + since)),
            token: None,
        }
    }
}
