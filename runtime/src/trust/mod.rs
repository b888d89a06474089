//! Who is who in a cluster: certificates for nodes, bearer secrets for everybody else.
//!
//! A certificate names one node, as `n17.manager.c1.hyperscale.internal`; addresses prove nothing.
//! A secret carries a digest of the authority's certificate, so whoever has one can tell a gate of
//! that cluster from anybody else before showing it. Only TLS 1.3 is spoken, and no session is
//! resumed: every connection shows its certificate.
//!
//! Does not do: decide who is let in (`transport`, `api/access`), or keep anything on disk.

mod authority;
mod identity;
mod secret;
mod subject;
mod verifier;

pub use authority::{Authority, Credentials};
pub use identity::Identity;
pub use secret::{Pin, Secret};
pub use subject::{RoleName, Subject};
pub use verifier::{Anchor, client_of_gates, client_of_others};

use std::sync::Arc;

use rustls::crypto::CryptoProvider;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;

/// Why a certificate, a key or a secret cannot be used. Nothing was changed.
#[derive(Debug, thiserror::Error)]
pub enum TrustError {
    /// A text is not what it should be.
    #[error("{0}")]
    Malformed(&'static str),
    /// A certificate is another node's.
    #[error("the certificate is that of {found}, this is {expected}")]
    Other {
        /// Whose it is.
        found: Subject,
        /// Who would use it.
        expected: Subject,
    },
    /// Nothing can be signed with it.
    #[error("the authority cannot sign: {0}")]
    Signing(#[from] rcgen::Error),
    /// Peers would refuse it.
    #[error("the certificate cannot be used: {0}")]
    Tls(#[from] rustls::Error),
}

/// What [`explained`] says of who is no gate of the cluster.
pub const FOREIGN: &str =
    "who answers there is no gate of the cluster that the token is for; the token was not sent";

/// Why a call of the API failed: the innermost cause, which the outer ones only wrap.
pub fn explained(error: &(dyn std::error::Error + 'static)) -> String {
    let causes = std::iter::successors(Some(error), |error| error.source());
    let why = causes.last().map(ToString::to_string).unwrap_or_default();
    let is_foreign = ["UnknownIssuer", "BadSignature", "NotValidForName"];
    if is_foreign.iter().any(|name| why.contains(name)) { FOREIGN.to_owned() } else { why }
}

#[expect(deprecated, reason = "the provider with post-quantum key exchange builds twice as long")]
fn provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// The first of a PEM text, and all of them.
fn certificates(
    pem: &str,
) -> Result<(CertificateDer<'static>, Vec<CertificateDer<'static>>), TrustError> {
    let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.as_bytes()).collect();
    let all = all.unwrap_or_default();
    let first = all.first().cloned().ok_or(TrustError::Malformed("no certificate in PEM form"))?;
    Ok((first, all))
}
