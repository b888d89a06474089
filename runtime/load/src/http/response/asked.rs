//! What the parser must know of a request, and what its step reads of the response.

use std::rc::Rc;

use memchr::memmem::Finder;

use super::recent::Recent;

/// It asks for nothing but to know where the response ends.
#[derive(Debug, Clone, Default)]
pub struct Asked {
    /// It is a `HEAD` request, whose response has no body.
    pub is_head: bool,
    /// It asks for another protocol.
    pub upgrades: bool,
    /// Keep the head, for header captures.
    pub keep_head: bool,
    /// Keep the body, for JSON captures.
    pub keep_body: bool,
    /// Look for this in the body.
    pub text: Option<Rc<Finder<'static>>>,
    /// What the step's responses began with.
    pub recent: Recent,
    /// Who hears a response of HTTP/2 as it comes.
    pub tap: Option<Rc<dyn Tap>>,
}

/// Hears a response that may never end.
pub trait Tap: std::fmt::Debug {
    /// A frame of so many bytes came, with this of the body.
    fn on_came(&self, bytes: u64, body: &[u8]);
}
