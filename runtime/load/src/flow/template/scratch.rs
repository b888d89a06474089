//! Memory for rendering requests, and where the last one has stored files.

use bytes::Bytes;

use super::RequestTemplate;

/// Reused memory for rendering; one per thread is enough.
#[derive(Debug, Default)]
pub(crate) struct Scratch {
    pub(super) value: Vec<u8>,
    pub(super) asked: Vec<u8>,
    pub(super) body: Vec<u8>,
    /// Where in the body the stored files stand.
    pub(super) places: Vec<usize>,
}

impl Scratch {
    /// The stored files of the request that was rendered last, as [`Outgoing`] wants them.
    ///
    /// [`Outgoing`]: crate::http::exchange::Outgoing
    pub(crate) fn files(&self, of: &RequestTemplate) -> Vec<(usize, Bytes)> {
        let length = self.body.len();
        let places = self.places.iter().map(|place| length - place);
        places.zip(of.files.iter().cloned()).collect()
    }
}
