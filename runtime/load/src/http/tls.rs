//! TLS towards the target: a client made of a plan's options, and what went wrong in words.
//!
//! Trusted are the authorities of this machine (as `SSL_CERT_FILE` and `SSL_CERT_DIR` say, else
//! where the system keeps them) and those of the plan. None are built in: they would grow old with
//! the program, and the administrator's word would not count. A certificate that is itself listed
//! as trusted is taken though it may call itself an authority, as self-signed ones often do.
//!
//! Every VU has a session of its own to resume: its first handshake is a full one.

use std::error::Error as _;
use std::io::{self, ErrorKind};
use std::net::IpAddr;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, UNIX_EPOCH};

use hyperscale_core::plan::{Http, HttpVersion, Pem, Tls, TlsIdentity, TlsVersion};
use hyperscale_core::stats::ErrorClass;
use rustls::client::Resumption;
use rustls::client::danger::ServerCertVerifier;
use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::kx_group;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::version::{TLS12, TLS13};
use rustls::{
    AlertDescription, CertificateError, CipherSuite, ClientConfig, ClientConnection, Error,
    RootCertStore, SupportedProtocolVersion,
};
use x509_parser::extensions::GeneralName;

use super::failure::Failure;
use super::trust::{self, Anything, Trust};
use crate::format::rfc3339;

/// How connections to one target are secured.
#[derive(Debug, Clone)]
pub struct Security {
    config: Arc<ClientConfig>,
    name: ServerName<'static>,
    resumes: bool,
}

impl Security {
    /// Prepares what `options` say for a host.
    ///
    /// # Errors
    /// What cannot be used, in words: a certificate, a key, or that nobody is trusted.
    pub fn new(http: &Http, host: &str) -> Result<Self, String> {
        let options = &http.tls;
        let name = ServerName::try_from(host.to_owned());
        let name =
            name.map_err(|_| format!("`{host}` is no name that a certificate could have"))?;
        let provider = provider();
        let versions: Vec<&SupportedProtocolVersion> =
            [(TlsVersion::Tls13, &TLS13), (TlsVersion::Tls12, &TLS12)]
                .into_iter()
                .filter(|(version, _)| (options.min..=options.max).contains(version))
                .map(|(_, version)| version)
                .collect();
        let verifier = verifier(options, &provider)?;
        let builder = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&versions)
            .map_err(|error| error.to_string())?
            .dangerous()
            .with_custom_certificate_verifier(verifier);
        let mut config = match options.identity(host) {
            None => builder.with_no_client_auth(),
            Some(identity) => {
                let (chain, key) = identified(identity)?;
                let refused = |error| format!("`tls_auth` cannot be used: {error}");
                builder.with_client_auth_cert(chain, key).map_err(refused)?
            }
        };
        let spoken: &[&str] = match http.version {
            HttpVersion::Auto => &["h2", "http/1.1"],
            HttpVersion::Http1 => &["http/1.1"],
            HttpVersion::Http2 => &["h2"],
        };
        config.alpn_protocols = spoken.iter().map(|name| name.as_bytes().to_vec()).collect();
        config.resumption = Resumption::disabled();
        Ok(Self { config: Arc::new(config), name, resumes: options.session_resumption })
    }

    /// The client of one VU.
    pub(crate) fn client(&self) -> Arc<ClientConfig> {
        if !self.resumes {
            return self.config.clone();
        }
        let mut config = (*self.config).clone();
        config.resumption = Resumption::in_memory_sessions(1);
        Arc::new(config)
    }

    /// A client that speaks HTTP/1.1, for what only that can become.
    pub(crate) fn client_of_http1(&self) -> Arc<ClientConfig> {
        let mut config = (*self.config).clone();
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Arc::new(config)
    }

    /// Whom the target must prove to be.
    pub(crate) fn name(&self) -> ServerName<'static> {
        self.name.clone()
    }
}

/// When the certificate that the target showed ends, in seconds since 1970.
pub(crate) fn certificate_ends(session: &ClientConnection) -> Option<i64> {
    let shown = session.peer_certificates()?.first()?;
    let (_, certificate) = x509_parser::parse_x509_certificate(shown).ok()?;
    Some(certificate.validity().not_after.timestamp())
}

/// What was agreed on, and the certificate that the target showed, for people.
pub(super) fn described(session: &ClientConnection) -> String {
    let version = session.protocol_version().and_then(|version| version.as_str());
    let suite = session.negotiated_cipher_suite().and_then(|suite| suite.suite().as_str());
    let spoken = session.alpn_protocol().and_then(|name| str::from_utf8(name).ok());
    let agreed: Vec<&str> = [version, suite, spoken].into_iter().flatten().collect();
    let agreed = format!("secured by {}", agreed.join(", ").replace("v1_", " 1."));
    let shown = session.peer_certificates().and_then(<[_]>::first);
    let Some(Ok((_, of))) = shown.map(|shown| x509_parser::parse_x509_certificate(shown)) else {
        return agreed;
    };
    let names = of.subject_alternative_name().ok().flatten();
    let names = names.iter().flat_map(|names| &names.value.general_names);
    let names = names.filter_map(|name| match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        GeneralName::IPAddress(bytes) => {
            let old = <[u8; 4]>::try_from(*bytes).map(IpAddr::from);
            let address = old.or_else(|_| <[u8; 16]>::try_from(*bytes).map(IpAddr::from));
            address.ok().map(|address| address.to_string())
        }
        _ => None,
    });
    let lines = [
        agreed,
        format!("certificate of {}", of.subject()),
        format!("  for {}", names.collect::<Vec<_>>().join(", ")),
        format!("  issued by {}", of.issuer()),
        format!("  valid until {}", of.validity().not_after),
    ];
    lines.map(|line| line.replace(char::is_control, ".")).join("\n")
}

/// Whether the certificates of a plan can be used; the field and the reason if not.
///
/// # Errors
/// The first that cannot.
pub fn check(options: &Tls) -> Result<(), (&'static str, String)> {
    if let Some(ca) = &options.ca {
        certificates(ca).map_err(|error| ("tls_ca", error))?;
    }
    for identity in &options.identities {
        let (chain, key) = identified(identity).map_err(|error| ("tls_auth", error))?;
        let fits = rustls::sign::CertifiedKey::from_der(chain, key, &provider());
        fits.map_err(|error| ("tls_auth", format!("certificate and key cannot be used: {error}")))?;
    }
    Ok(())
}

#[expect(
    deprecated,
    reason = "it lacks post-quantum key exchange, which costs a handshake more than it tells of a \
              target; the provider that has it builds twice as long"
)]
fn provider() -> Arc<CryptoProvider> {
    let mut provider = rustls::crypto::ring::default_provider();
    // As browsers have it. Servers tend to take the first, and P-384 costs three times as much.
    provider.kx_groups = vec![kx_group::X25519, kx_group::SECP256R1, kx_group::SECP384R1];
    provider
        .cipher_suites
        .sort_by_key(|suite| suite.suite() != CipherSuite::TLS13_AES_128_GCM_SHA256);
    Arc::new(provider)
}

fn verifier(
    options: &Tls,
    provider: &Arc<CryptoProvider>,
) -> Result<Arc<dyn ServerCertVerifier>, String> {
    if options.insecure_skip_verify {
        return Ok(Arc::new(Anything::new(provider)));
    }
    let mut trusted = options.ca.as_ref().map_or(Ok(Vec::new()), certificates)?;
    trusted.extend_from_slice(system());
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(trusted.iter().cloned());
    if roots.is_empty() {
        return Err("this machine trusts no authority: install `ca-certificates`, set \
                    `SSL_CERT_FILE`, or name one in `tls_ca`"
            .to_owned());
    }
    Trust::new(roots, trusted, provider).map(|trust| Arc::new(trust) as _)
}

/// What this machine trusts, read once.
fn system() -> &'static [CertificateDer<'static>] {
    static SYSTEM: OnceLock<Vec<CertificateDer<'static>>> = OnceLock::new();
    SYSTEM.get_or_init(|| {
        let found = rustls_native_certs::load_native_certs();
        for error in &found.errors {
            tracing::debug!(%error, "a trusted certificate is left out");
        }
        found.certs
    })
}

fn certificates(pem: &Pem) -> Result<Vec<CertificateDer<'static>>, String> {
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(pem.text().as_bytes()).collect();
    match found {
        Ok(found) if found.is_empty() => Err("there is no certificate in it".to_owned()),
        Ok(found) => Ok(found),
        Err(error) => Err(format!("its certificates cannot be read: {error}")),
    }
}

type Identified = (Vec<CertificateDer<'static>>, PrivateKeyDer<'static>);

fn identified(identity: &TlsIdentity) -> Result<Identified, String> {
    let chain = certificates(&identity.cert)?;
    let key = identity.key.text();
    if key.contains("ENCRYPTED") {
        let fix = "decrypt it: `openssl pkey -in client.key -out plain.key`";
        return Err(format!("the key is encrypted, {fix}"));
    }
    // The parser's own error could quote what it read.
    let key = PrivateKeyDer::from_pem_slice(key.as_bytes());
    Ok((chain, key.map_err(|_| "there is no private key in `key`".to_owned())?))
}

/// The error of TLS that an operation on a secured connection ended with, in words.
pub(crate) fn failure(error: &io::Error) -> Option<Failure> {
    let error = error.get_ref()?.downcast_ref::<Error>()?;
    Some(Failure::made(ErrorClass::Tls, words(error)))
}

/// Why a handshake failed.
pub(crate) fn handshake_failure(error: &io::Error) -> Failure {
    let cause = error.get_ref().and_then(|error| error.downcast_ref());
    if let Some(Error::InvalidMessage(_)) = cause {
        let words = "what the target says is not TLS: is this an `http://` port?";
        return Failure::fixed(ErrorClass::Tls, words);
    }
    failure(error).unwrap_or_else(|| match error.kind() {
        ErrorKind::TimedOut => Failure::fixed(
            ErrorClass::Timeout,
            "the TLS handshake did not end within the step's `timeout`",
        ),
        _ => {
            Failure::fixed(ErrorClass::Tls, "the target closed the connection during the handshake")
        }
    })
}

fn words(error: &Error) -> String {
    match error {
        Error::InvalidCertificate(error) => certificate(error),
        Error::InvalidMessage(_) | Error::DecryptError => {
            "the target sent a damaged TLS record".to_owned()
        }
        Error::PeerIncompatible(why) => {
            format!("the target has no version or cipher in common with us: {why:?}")
        }
        Error::AlertReceived(alert) => match alert {
            AlertDescription::CertificateRequired => {
                "the target wants a client certificate: name one in `tls_auth`".to_owned()
            }
            AlertDescription::ProtocolVersion => {
                "the target speaks none of the versions of `tls_version`".to_owned()
            }
            AlertDescription::UnknownCA
            | AlertDescription::BadCertificate
            | AlertDescription::CertificateUnknown
            | AlertDescription::CertificateExpired
            | AlertDescription::AccessDenied => {
                format!("the target refuses our certificate (`tls_auth`): {alert:?}")
            }
            other => format!("the target ended the session with the alert {other:?}"),
        },
        other => other.to_string(),
    }
}

/// How to load a target whose certificate is wrong, in a plan and on the command line.
const ANYWAY: &str = "set `insecure_skip_tls_verify` (`bench`: `--insecure`)";

fn certificate(error: &CertificateError) -> String {
    let untrusted =
        || format!("the certificate's issuer is unknown: name it in `tls_ca`, or {ANYWAY}");
    let day = |since: u64| {
        let text = rfc3339(UNIX_EPOCH + Duration::from_secs(since));
        text.split('T').next().unwrap_or_default().to_owned()
    };
    match error {
        CertificateError::ExpiredContext { not_after, .. } => {
            let since = day(not_after.as_secs());
            format!("the target's certificate expired on {since}: renew it, or {ANYWAY}")
        }
        CertificateError::NotValidYetContext { not_before, .. } => {
            let from = day(not_before.as_secs());
            format!("the certificate is valid from {from} on: is this clock right? Or {ANYWAY}")
        }
        // A signature that is wrong is that of another authority of the same name.
        CertificateError::UnknownIssuer | CertificateError::BadSignature => untrusted(),
        error if trust::is_authority(error) => untrusted(),
        CertificateError::NotValidForNameContext { expected, presented } => {
            let names: Vec<_> = presented.iter().map(|name| plain(name)).collect();
            let names = if names.is_empty() { "no name".to_owned() } else { names.join(", ") };
            // Names come last: there may be more than there is room for.
            let host = expected.to_str();
            format!(
                "the certificate is not for `{host}`: {ANYWAY}, or load what it is for: {names}"
            )
        }
        CertificateError::Other(other) => {
            let why = other.0.source().map_or_else(|| other.0.to_string(), ToString::to_string);
            format!("the target's certificate cannot be used: {why}")
        }
        other => format!("the target's certificate cannot be used: {other}"),
    }
}

/// `DnsName("a")` is how the library shows a name.
fn plain(name: &str) -> &str {
    name.split('"').nth(1).unwrap_or(name)
}

#[cfg(test)]
mod tests;
