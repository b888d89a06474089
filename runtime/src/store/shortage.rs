//! Errors that pass when somebody makes room: they are waited out, and said once.

use std::time::Duration;

use rustix::io::Errno;

use super::StoreError;

/// Whether one kind of write lacks room at present.
#[derive(Debug)]
pub(super) struct Shortage {
    what: &'static str,
    is_told: bool,
}

impl Shortage {
    /// So often it is tried again.
    pub(super) const RETRY: Duration = Duration::from_millis(250);

    pub(super) fn of(what: &'static str) -> Self {
        Self { what, is_told: false }
    }

    /// A write came to this. Whether it is to be tried again.
    pub(super) fn lasts(&mut self, outcome: &Result<(), StoreError>) -> bool {
        let (what, lasts) = (self.what, outcome.as_ref().is_err_and(passes));
        match (std::mem::replace(&mut self.is_told, lasts), outcome) {
            (false, Err(error)) if lasts => {
                tracing::error!(%error, "no room for {what}; it is written as soon as there is");
            }
            (true, Ok(())) => tracing::warn!("there is room for {what} again"),
            _ => {}
        }
        lasts
    }
}

/// No bytes, no quota, or no descriptors are left.
fn passes(error: &StoreError) -> bool {
    let StoreError::Io { error, .. } = error else { return false };
    let errno = Errno::from_io_error(error);
    matches!(errno, Some(Errno::NOSPC | Errno::DQUOT | Errno::MFILE | Errno::NFILE))
}
