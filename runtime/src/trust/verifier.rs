//! Whether who answers is a node of the cluster. The name that was dialled plays no part: a gate
//! is the same gate behind a tunnel or a load balancer.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{Resumption, WantsClientCert, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, ConfigBuilder, DigitallySignedStruct, Error, PeerIncompatible,
    RootCertStore, SignatureScheme,
};

use super::{Pin, RoleName, Subject, TrustError, certificates, provider};

/// Which authorities are believed.
#[derive(Clone, Debug)]
pub enum Anchor {
    /// These.
    Roots(Arc<RootCertStore>),
    /// The one with this digest; who answers sends it along.
    Pinned(Pin),
}

#[derive(Debug)]
struct Verifier {
    anchor: Anchor,
    /// Any, if none is named.
    role: Option<RoleName>,
    algorithms: WebPkiSupportedAlgorithms,
}

/// Nobody is believed.
impl Default for Anchor {
    fn default() -> Self {
        Self::Roots(Arc::new(RootCertStore::empty()))
    }
}

impl Anchor {
    /// The certificates of a PEM text.
    ///
    /// # Errors
    /// There is none, or one cannot be read.
    pub fn read(pem: &str) -> Result<Self, TrustError> {
        Ok(Self::Roots(roots(certificates(pem)?.1)?))
    }
}

/// A client of the API: over HTTPS it talks to gates of this authority and to nobody else.
///
/// # Errors
/// This build has no TLS 1.3.
pub fn client_of_gates(anchor: Anchor) -> Result<reqwest::ClientBuilder, TrustError> {
    let mut config = client(anchor, Some(RoleName::Gate))?.with_no_client_auth();
    config.resumption = Resumption::disabled();
    Ok(reqwest::Client::builder().tls_backend_preconfigured(config))
}

/// A client of servers outside the cluster. `with_roots`: it believes whom this machine believes,
/// which takes some milliseconds to read; else nobody.
///
/// # Errors
/// This build has no TLS.
pub fn client_of_others(with_roots: bool) -> Result<reqwest::ClientBuilder, TrustError> {
    let mut roots = RootCertStore::empty();
    if with_roots {
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    }
    let builder = ClientConfig::builder_with_provider(provider());
    let builder = builder.with_safe_default_protocol_versions()?.with_root_certificates(roots);
    Ok(reqwest::Client::builder().tls_backend_preconfigured(builder.with_no_client_auth()))
}

pub(super) fn client(
    anchor: Anchor,
    role: Option<RoleName>,
) -> Result<ConfigBuilder<ClientConfig, WantsClientCert>, Error> {
    let builder = ClientConfig::builder_with_provider(provider());
    let builder = builder.with_protocol_versions(&[&rustls::version::TLS13])?.dangerous();
    Ok(builder.with_custom_certificate_verifier(Arc::new(Verifier::new(anchor, role))))
}

/// Whom a peer would take the bearer of a chain for.
pub(super) fn judge(anchor: Anchor, chain: &[CertificateDer<'_>]) -> Result<Subject, Error> {
    let (own, above) = chain.split_first().ok_or(Error::NoCertificatesPresented)?;
    Verifier::new(anchor, None).subject(own, above, UnixTime::now())
}

pub(super) fn roots<'a>(
    all: impl IntoIterator<Item = CertificateDer<'a>>,
) -> Result<Arc<RootCertStore>, Error> {
    let mut roots = RootCertStore::empty();
    all.into_iter().try_for_each(|one| roots.add(one))?;
    Ok(Arc::new(roots))
}

impl Verifier {
    fn new(anchor: Anchor, role: Option<RoleName>) -> Self {
        Self { anchor, role, algorithms: provider().signature_verification_algorithms }
    }

    fn subject(
        &self,
        own: &CertificateDer<'_>,
        above: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<Subject, Error> {
        let roots = match &self.anchor {
            Anchor::Roots(roots) => roots.clone(),
            Anchor::Pinned(pin) => roots(above.iter().filter(|of| Pin::of(of) == *pin).cloned())?,
        };
        let parsed = ParsedCertificate::try_from(own)?;
        verify_server_cert_signed_by_trust_anchor(
            &parsed,
            &roots,
            above,
            now,
            self.algorithms.all,
        )?;
        let subject = Subject::of(own).filter(|of| self.role.is_none_or(|role| role == of.role));
        subject.ok_or(CertificateError::NotValidForName.into())
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        above: &[CertificateDer<'_>],
        _dialled: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.subject(own, above, now).map(|_| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(PeerIncompatible::Tls12NotOffered.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
