//! What signs the certificates of nodes.

use std::fmt;
use std::ops::Range;
use std::time::{Duration, SystemTime};

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose,
};
use serde::{Deserialize, Serialize};

use super::{Pin, Subject, TrustError, certificates};
use crate::boot;

const DAY: Duration = Duration::from_hours(24);
/// A cluster's own authority outlasts the cluster.
const OWN_DAYS: u32 = 30 * 365;

/// A certificate that may sign, and its key; both in PEM form.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Authority {
    /// The certificate.
    pub certificate: String,
    /// Whoever has it can be any node.
    pub key: String,
}

/// What one node shows and whom it believes, in PEM form.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Credentials {
    /// The certificates of the authorities; several, while one takes the place of another.
    pub authority: String,
    /// Its own, and those between it and an authority.
    pub certificate: String,
    /// The key of its own.
    pub key: String,
}

impl Authority {
    /// A new one.
    ///
    /// # Errors
    /// [`TrustError::Signing`].
    pub fn generate() -> Result<Self, TrustError> {
        let name = format!("Hyperscale {:016x}", boot::entropy());
        let mut params = params(&name, Vec::new(), Self::days(OWN_DAYS))?;
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        let key = KeyPair::generate()?;
        Ok(Self { certificate: params.self_signed(&key)?.pem(), key: key.serialize_pem() })
    }

    /// From now on for so many days, also to a machine whose clock is a day late.
    pub fn days(days: u32) -> Range<SystemTime> {
        let now = SystemTime::now();
        now - DAY..now + DAY * days
    }

    /// What secrets of its cluster begin with.
    ///
    /// # Errors
    /// It has no certificate.
    pub fn pin(&self) -> Result<Pin, TrustError> {
        certificates(&self.certificate).map(|(first, _)| Pin::of(&first))
    }

    /// Makes a key and its certificate. `hosts` are for clients of a gate that go by the address,
    /// as curl does.
    ///
    /// # Errors
    /// The authority's certificate or key cannot be read, or a host is no name.
    pub fn issue(
        &self,
        subject: Subject,
        hosts: &[String],
        valid: Range<SystemTime>,
    ) -> Result<Credentials, TrustError> {
        let issuer = Issuer::from_ca_cert_pem(&self.certificate, KeyPair::from_pem(&self.key)?)?;
        let hosts = hosts.iter().filter(|host| !Subject::is_reserved(host)).cloned();
        let names = [subject.name()].into_iter().chain(hosts).collect();
        let mut params = params(&subject.to_string(), names, valid)?;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        params.use_authority_key_identifier_extension = true;
        let key = KeyPair::generate()?;
        Ok(Credentials {
            authority: self.certificate.clone(),
            certificate: params.signed_by(&key, &issuer)?.pem(),
            key: key.serialize_pem(),
        })
    }
}

impl Credentials {
    /// When its certificate ends.
    pub fn expires(&self) -> Option<SystemTime> {
        let (own, _) = certificates(&self.certificate).ok()?;
        let (_, parsed) = x509_parser::parse_x509_certificate(&own).ok()?;
        let seconds = u64::try_from(parsed.validity().not_after.timestamp()).ok()?;
        SystemTime::UNIX_EPOCH.checked_add(Duration::from_secs(seconds))
    }
}

impl fmt::Debug for Authority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Authority").finish_non_exhaustive()
    }
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials").finish_non_exhaustive()
    }
}

fn params(
    title: &str,
    names: Vec<String>,
    valid: Range<SystemTime>,
) -> Result<CertificateParams, TrustError> {
    let mut params = CertificateParams::new(names)?;
    params.distinguished_name.push(DnType::CommonName, title);
    (params.not_before, params.not_after) = (valid.start.into(), valid.end.into());
    Ok(params)
}
