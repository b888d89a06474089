//! How requests travel: options of the whole plan that its workers' HTTP clients obey.

use serde::{Deserialize, Serialize};

use super::names::Names;
use super::proxy::Proxy;
use super::targets::Targets;
use super::tls::Tls;
use crate::bounded::BoundedVec;
use crate::limits;

/// Bytes that are held of a response where the plan says nothing.
pub const MAX_RESPONSE_SIZE: u64 = 64 << 20;

/// How many redirects are followed where the plan says nothing.
pub const MAX_REDIRECTS: u8 = 10;

/// By which version of HTTP requests travel.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub enum HttpVersion {
    /// HTTP/2 where a target offers it in the TLS handshake, HTTP/1.1 elsewhere.
    #[default]
    Auto,
    /// Nothing but HTTP/1.1.
    Http1,
    /// Nothing but HTTP/2, without TLS by prior knowledge.
    Http2,
}

/// Options of the HTTP client.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Http {
    /// The most bytes that a VU holds of a response: of its head, and of a body from which JSON is
    /// captured. Other bodies are read without being held and may have any length.
    pub max_response_size: u64,
    /// Every request opens a connection.
    pub no_connection_reuse: bool,
    /// Every iteration opens a connection.
    pub no_vu_connection_reuse: bool,
    /// By what they travel.
    pub version: HttpVersion,
    /// All VUs of a worker's thread share connections of HTTP/2, and each carries so many requests
    /// at a time; `None`: every VU has its own.
    pub max_streams: Option<u16>,
    /// Who is asked in place of the target.
    pub proxy: Option<Proxy>,
    /// What changes nothing at the target is asked once more if the connection that it left on was
    /// closed without a byte of an answer.
    pub resend_on_close: bool,
    /// For `https://`.
    pub tls: Tls,
    /// Cookies last as long as their VU, not as long as an iteration.
    pub no_cookies_reset: bool,
    /// Hosts that no step names, and to which links and redirects may lead.
    pub other_hosts: BoundedVec<String, { limits::HOSTS_MAX }>,
    /// Where the names of hosts lead.
    pub names: Names,
    /// The methods and messages of gRPC, as a `FileDescriptorSet`.
    pub descriptors: BoundedVec<u8, { limits::DESCRIPTORS_BYTES_MAX }>,
    /// Where the cluster lets it go.
    pub targets: Targets,
}

impl Default for Http {
    fn default() -> Self {
        Self {
            max_response_size: MAX_RESPONSE_SIZE,
            no_connection_reuse: false,
            no_vu_connection_reuse: false,
            version: HttpVersion::default(),
            max_streams: None,
            proxy: None,
            resend_on_close: false,
            tls: Tls::default(),
            no_cookies_reset: false,
            targets: Targets::default(),
            other_hosts: BoundedVec::new(),
            names: Names::default(),
            descriptors: BoundedVec::new(),
        }
    }
}
