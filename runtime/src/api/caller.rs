//! Who asks.

use std::convert::Infallible;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use data_encoding::HEXLOWER;
use hyperscale_core::api::Tenant;
use hyperscale_core::directory::{Scope, SecretHash};
use ring::digest::{SHA256, digest};

use super::Api;

/// The header that names the tenant, of who has a token of none, or needs no token.
pub const TENANT: &str = "x-hyperscale-tenant";

/// Who asks.
#[derive(Clone, Debug, Default)]
pub(super) struct Caller {
    /// Its token or machine; where there are none, its address. It cannot choose this.
    pub(super) name: String,
    /// Whose turn its jobs take.
    pub(super) tenant: Tenant,
    /// It knows of no other tenant's jobs.
    pub(super) is_confined: bool,
    /// What it has shown.
    pub(super) secret: Option<SecretHash>,
    /// What that is good for.
    pub(super) scope: Option<Scope>,
}

impl Caller {
    /// Whether the jobs of a tenant exist for it.
    pub(super) fn sees(&self, tenant: &Tenant) -> bool {
        !self.is_confined || self.tenant == *tenant
    }

    /// An idempotency key as the ledger has it: one tenant must not find or block another's job.
    pub(super) fn key(&self, key: String) -> String {
        if !self.is_confined {
            return key;
        }
        HEXLOWER.encode(digest(&SHA256, format!("{}\n{key}", self.tenant).as_bytes()).as_ref())
    }
}

/// The API as one client sees it.
impl FromRequestParts<Api> for Api {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Infallible> {
        let caller = parts.extensions.get::<Arc<Caller>>().cloned().unwrap_or_default();
        Ok(Self { caller, ..api.clone() })
    }
}
