//! The way to one host: where connections to it lead, how they are secured, and what they speak.

use std::cell::Cell;
use std::path::PathBuf;
use std::rc::Rc;

use hyperscale_core::plan::{Http, HttpVersion};

use super::addresses::Addresses;
use super::http2::Pool;
use super::tls::Security;
use super::tunnel::Via;

/// What the connections of a run to one host have in common.
#[derive(Debug)]
pub struct Route {
    /// Where its host is.
    pub addresses: Addresses,
    /// The plan's `max_response_size`.
    pub(crate) max_response_size: usize,
    /// How they are secured, if they are.
    pub security: Option<Security>,
    pub(crate) version: HttpVersion,
    /// The target was heard to speak HTTP/1.1 where it might have chosen.
    pub(crate) is_plain: Cell<bool>,
    /// The socket of this machine that stands for its host.
    pub(super) socket: Option<PathBuf>,
    /// Its addresses are those of a proxy, which is told this.
    pub(super) via: Option<Via>,
    /// See the plan's `resend_on_close`.
    pub(super) resends: bool,
    /// Connections that all VUs of the thread share.
    pool: Option<Rc<Pool>>,
}

impl Route {
    /// A way to what is at `addresses`, by a plan's options.
    pub fn new(addresses: Addresses, security: Option<Security>, http: &Http) -> Self {
        Self {
            addresses,
            max_response_size: usize::try_from(http.max_response_size).unwrap_or(usize::MAX),
            security,
            version: http.version,
            is_plain: Cell::new(false),
            socket: None,
            via: None,
            resends: http.resend_on_close,
            pool: http.max_streams.map(|most| Pool::new(Some(most))),
        }
    }

    /// The same, by a proxy.
    pub(crate) fn through(self, via: Via) -> Self {
        Self { via: Some(via), ..self }
    }

    /// The same, by a socket of this machine.
    pub(crate) fn local(self, path: PathBuf) -> Self {
        Self { socket: Some(path), ..self }
    }

    /// The same for somebody who speaks nothing but HTTP/2, which a target has no occasion to
    /// agree on without TLS.
    pub(crate) fn speaking_http2(self) -> Self {
        let version = if self.security.is_none() { HttpVersion::Http2 } else { self.version };
        Self { version, ..self }
    }

    /// What a proxy has to be told about a plain request, if one is asked.
    pub(crate) fn told(&self) -> Option<&Via> {
        self.via.as_ref().filter(|_| self.security.is_none() && self.version != HttpVersion::Http2)
    }

    /// Where a VU finds connections that carry several requests at a time, if there may be any.
    pub(crate) fn pool(&self) -> Option<Rc<Pool>> {
        let may_choose = self.version == HttpVersion::Auto && self.security.is_some();
        let is_shared = may_choose || self.version == HttpVersion::Http2;
        is_shared.then(|| self.pool.clone().unwrap_or_else(|| Pool::new(None)))
    }

    /// Closes what all VUs share.
    pub(crate) fn close(&self) {
        self.pool.iter().for_each(|pool| pool.close());
    }
}
