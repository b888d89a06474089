//! A value that is kept for long and seldom read, as its bytes.
//!
//! Decoded totals take ten times the memory of their encoding, so a cap on encoded bytes bounds
//! memory only if that is what is kept. Copies share the bytes: a snapshot of a ledger is cheap.

use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::codec;
use crate::limits::SNAPSHOT_MAX;

/// The encoding of a `T`.
#[derive(Clone, PartialEq, Eq)]
pub struct Encoded<T> {
    bytes: Arc<[u8]>,
    of: PhantomData<fn() -> T>,
}

impl<T: Serialize + DeserializeOwned> Encoded<T> {
    /// Encodes a value.
    pub fn new(value: &T) -> Self {
        let bytes = codec::encode(value, SNAPSHOT_MAX).unwrap_or_default();
        Self { bytes: bytes.into(), of: PhantomData }
    }

    /// The value; `None` if a peer sent bytes that are none.
    pub fn decoded(&self) -> Option<T> {
        codec::decode(&self.bytes).ok()
    }

    /// How many bytes it has.
    pub fn size(&self) -> usize {
        self.bytes.len()
    }
}

impl<T> fmt::Debug for Encoded<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "({} bytes)", self.bytes.len())
    }
}

impl<T> Serialize for Encoded<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.bytes)
    }
}

impl<'de, T> Deserialize<'de> for Encoded<T> {
    fn deserialize<D: Deserializer<'de>>(source: D) -> Result<Self, D::Error> {
        Vec::<u8>::deserialize(source).map(|bytes| Self { bytes: bytes.into(), of: PhantomData })
    }
}
