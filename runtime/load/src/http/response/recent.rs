//! The newest head of a step's responses. A server says the same again and again until its `Date`
//! changes, and comparing costs a tenth of what parsing does.
//!
//! Only heads that say nothing but how to read the body are kept: what a VU keeps of a response,
//! cookies and links, is parsed every time.

use std::cell::RefCell;
use std::rc::Rc;

use super::head::Fields;

/// The longest head that is worth a copy, bytes.
const LONGEST: usize = 1 << 10;

/// What the connections of a thread know together of one step's responses.
#[derive(Debug, Clone, Default)]
pub struct Recent(Rc<RefCell<Head>>);

#[derive(Debug, Default)]
struct Head {
    bytes: Vec<u8>,
    status: u16,
    fields: Fields,
}

impl Recent {
    /// The length, the status and the fields of the head that `bytes` begin with, if it is this.
    pub(super) fn read(&self, bytes: &[u8]) -> Option<(usize, u16, Fields)> {
        let head = self.0.borrow();
        let is_known = !head.bytes.is_empty() && bytes.starts_with(&head.bytes);
        is_known.then(|| (head.bytes.len(), head.status, head.fields.clone()))
    }

    /// A head was parsed.
    pub(super) fn on_parsed(&self, bytes: &[u8], status: u16, fields: &Fields) {
        if bytes.len() > LONGEST || !fields.cookies.is_empty() || !fields.codings.is_empty() {
            return;
        }
        let mut head = self.0.borrow_mut();
        head.bytes.clear();
        head.bytes.extend_from_slice(bytes);
        (head.status, head.fields) = (status, fields.clone());
    }
}
