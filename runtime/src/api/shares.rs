//! Something of which there is only so much, and of which no one client gets all.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// What each client holds.
#[derive(Debug)]
pub(super) struct Shares {
    all: usize,
    of_one: usize,
    held: Arc<Mutex<HashMap<String, usize>>>,
}

/// Is given back when it is dropped.
#[derive(Debug)]
pub(super) struct Share {
    client: String,
    amount: usize,
    held: Arc<Mutex<HashMap<String, usize>>>,
}

impl Shares {
    pub(super) fn new(all: usize, of_one: usize) -> Self {
        Self { all, of_one, held: Arc::default() }
    }

    /// So much for a client, if there is.
    pub(super) fn take(&self, client: &str, amount: usize) -> Option<Share> {
        let mut share = Share { client: client.to_owned(), amount: 0, held: self.held.clone() };
        self.grow(&mut share, amount).then_some(share)
    }

    /// Whether there was so much more.
    pub(super) fn grow(&self, share: &mut Share, more: usize) -> bool {
        let mut held = lock(&self.held);
        let (all, own) = (held.values().sum::<usize>(), held.get(&share.client).unwrap_or(&0));
        let fits = all + more <= self.all && own + more <= self.of_one;
        if fits {
            *held.entry(share.client.clone()).or_default() += more;
            share.amount += more;
        }
        fits
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        let mut held = lock(&self.held);
        let left = held.remove(&self.client).unwrap_or(0) - self.amount;
        if left > 0 {
            held.insert(std::mem::take(&mut self.client), left);
        }
    }
}

fn lock(held: &Mutex<HashMap<String, usize>>) -> MutexGuard<'_, HashMap<String, usize>> {
    held.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_client_leaves_some_for_others_and_all_is_given_back() {
        let shares = Shares::new(5, 3);
        let mut first = shares.take("a", 2).unwrap();
        assert!(shares.grow(&mut first, 1) && !shares.grow(&mut first, 1));
        assert!(shares.take("a", 1).is_none() && shares.take("b", 3).is_none());
        let second = shares.take("b", 2).unwrap();
        drop((first, second));
        assert!(lock(&shares.held).is_empty());
    }
}
