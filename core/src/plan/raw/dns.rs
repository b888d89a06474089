//! `dns`, as k6 has it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// How answers of the resolver are used.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct RawDns {
    /// `5m`, or `inf`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl: Option<String>,
    /// Which of several addresses is tried first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub select: Option<RawSelect>,
    /// Which addresses are used.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub policy: Option<RawPolicy>,
}

/// Which of several addresses is tried first.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "`AddressSelect` defines them")]
pub enum RawSelect {
    Random,
    #[serde(alias = "roundRobin")]
    RoundRobin,
    First,
}

/// Which addresses are used.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "`AddressPolicy` defines them")]
pub enum RawPolicy {
    #[serde(alias = "preferIPv4")]
    PreferIpv4,
    #[serde(alias = "preferIPv6")]
    PreferIpv6,
    #[serde(alias = "onlyIPv4")]
    OnlyIpv4,
    #[serde(alias = "onlyIPv6")]
    OnlyIpv6,
    Any,
}
