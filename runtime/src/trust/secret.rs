//! Bearer secrets: tokens of the API, and what a machine is known by.

use std::fmt;
use std::str::FromStr;

use data_encoding::HEXLOWER;
use hyperscale_core::directory::SecretHash;
use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

use super::TrustError;
use crate::boot;

/// Lets scanners find one that has leaked.
const PREFIX: &str = "hys_";

/// The first half of the SHA-256 of an authority's certificate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Pin([u8; 16]);

/// `hys_`, a [`Pin`] and 128 random bits, in hexadecimal digits.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Secret {
    pin: Pin,
    drawn: [u8; 16],
}

impl Pin {
    pub(super) fn of(certificate: &[u8]) -> Self {
        let all = digest(&SHA256, certificate);
        Self(std::array::from_fn(|at| all.as_ref()[at]))
    }
}

impl Secret {
    /// A new one for the cluster of that authority.
    pub fn draw(pin: Pin) -> Self {
        Self { pin, drawn: boot::random() }
    }

    /// Whom it may be shown to.
    pub const fn pin(&self) -> Pin {
        self.pin
    }

    /// What a cluster keeps of it. The pin is no part of that, so it outlasts an authority.
    pub fn hash(&self) -> SecretHash {
        let all = digest(&SHA256, &self.drawn);
        std::array::from_fn(|at| all.as_ref()[at])
    }

    /// Its text. There is no `Display`, so that none gets into a log by the way.
    pub fn reveal(&self) -> String {
        format!("{PREFIX}{}{}", self.pin, HEXLOWER.encode(&self.drawn))
    }
}

impl FromStr for Secret {
    type Err = TrustError;

    fn from_str(text: &str) -> Result<Self, TrustError> {
        let digits = text.trim().strip_prefix(PREFIX).unwrap_or_default();
        let bytes = HEXLOWER.decode(digits.as_bytes()).unwrap_or_default();
        match bytes.as_chunks() {
            (&[pin, drawn], []) => Ok(Self { pin: Pin(pin), drawn }),
            _ => Err(TrustError::Malformed(
                "a token is `hys_` and 64 hexadecimal digits: was all of it copied?",
            )),
        }
    }
}

impl TryFrom<String> for Secret {
    type Error = TrustError;

    fn try_from(text: String) -> Result<Self, TrustError> {
        text.parse()
    }
}

impl From<Secret> for String {
    fn from(secret: Secret) -> Self {
        secret.reveal()
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{PREFIX}{}..", self.pin)
    }
}

impl fmt::Display for Pin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&HEXLOWER.encode(&self.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_is_read_as_it_was_written_and_shows_itself_to_no_log() {
        let secret = Secret::draw(Pin::of(b"an authority"));
        let text = secret.reveal();
        assert_eq!(format!(" {text}\n").parse::<Secret>().unwrap(), secret);
        assert!(!format!("{secret:?}").contains(&text[36..]));
        assert_ne!(secret.hash(), Secret::draw(secret.pin()).hash());
        for wrong in [&text[..66], &text[4..], &format!("{text}00"), ""] {
            assert!(wrong.parse::<Secret>().is_err(), "{wrong}");
        }
    }
}
