//! TLS as plans write it, with k6's names.

use std::fmt;

use schemars::JsonSchema;
use serde::de::{Deserialize, Deserializer, Error as _, IntoDeserializer, MapAccess, Visitor};
use serde::ser::{Serialize, SerializeMap as _, Serializer};

use super::{RawNames, Unbuilt};
use crate::plan::Pem;

/// Names of versions.
#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize, JsonSchema)]
#[allow(missing_docs, reason = "they say what they are")]
pub enum RawTlsVersion {
    #[serde(rename = "ssl3.0")]
    Ssl30,
    #[serde(rename = "tls1.0")]
    Tls10,
    #[serde(rename = "tls1.1")]
    Tls11,
    #[serde(rename = "tls1.2")]
    Tls12,
    #[serde(rename = "tls1.3")]
    Tls13,
}

/// `tls1.3`, or `{min: tls1.2, max: tls1.3}`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "`Tls` defines them")]
pub struct RawTlsVersions {
    pub min: Option<RawTlsVersion>,
    pub max: Option<RawTlsVersion>,
}

/// A client's certificate: paths, or the texts themselves.
#[derive(
    Clone, PartialEq, Eq, Debug, Default, serde::Serialize, serde::Deserialize, JsonSchema,
)]
#[serde(deny_unknown_fields, default)]
pub struct RawTlsAuth {
    /// Hosts that it is for, with `*.` for any below; all where there is none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub domains: Option<RawNames>,
    /// The PEM file of the certificate and its chain.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cert: Option<Pem>,
    /// The PEM file of its key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<Pem>,
    /// Refused, with what to write.
    #[schemars(skip)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<Unbuilt>,
}

impl<'de> Deserialize<'de> for RawTlsVersions {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Versions)
    }
}

struct Versions;

impl<'de> Visitor<'de> for Versions {
    type Value = RawTlsVersions;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a version like `tls1.3` or `{min: tls1.2, max: tls1.3}`")
    }

    fn visit_str<E: serde::de::Error>(self, name: &str) -> Result<RawTlsVersions, E> {
        let version = RawTlsVersion::deserialize(name.into_deserializer())?;
        Ok(RawTlsVersions { min: Some(version), max: Some(version) })
    }

    fn visit_map<A: MapAccess<'de>>(self, mut source: A) -> Result<RawTlsVersions, A::Error> {
        let mut versions = RawTlsVersions { min: None, max: None };
        while let Some(name) = source.next_key::<String>()? {
            let (name, end) = match name.as_str() {
                "min" => ("min", &mut versions.min),
                "max" => ("max", &mut versions.max),
                _ => return Err(A::Error::unknown_field(&name, &["min", "max"])),
            };
            if end.replace(source.next_value()?).is_some() {
                return Err(A::Error::duplicate_field(name));
            }
        }
        Ok(versions)
    }
}

impl Serialize for RawTlsVersions {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        for (name, version) in [("min", self.min), ("max", self.max)] {
            if let Some(version) = version {
                map.serialize_entry(name, &version)?;
            }
        }
        map.end()
    }
}
