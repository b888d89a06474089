//! The addresses of a host, and the one that the next connection tries first.

use std::cell::{Cell, RefCell};
use std::net::SocketAddr;

use hyperscale_core::plan::AddressSelect;

/// Addresses that may change while connections are opened.
#[derive(Debug, Default)]
pub struct Addresses {
    all: RefCell<Vec<SocketAddr>>,
    /// So many at the begin are as good as each other; the others are for when those fail.
    equal: Cell<usize>,
    select: AddressSelect,
    /// Counts turns, or is a random state.
    next: Cell<u64>,
}

impl Addresses {
    /// Those of a list, tried in its order.
    pub fn fixed(all: Vec<SocketAddr>) -> Self {
        Self { equal: Cell::new(all.len()), all: RefCell::new(all), ..Self::first() }
    }

    fn first() -> Self {
        Self { select: AddressSelect::First, ..Self::default() }
    }

    /// None yet. `seed` is for the choice.
    pub fn new(select: AddressSelect, seed: u64) -> Self {
        Self { select, next: Cell::new(seed | 1), ..Self::default() }
    }

    /// Takes the place of what was known: `equal` at the begin of `all` are as good as each other.
    pub fn set(&self, (all, equal): (Vec<SocketAddr>, usize)) {
        self.equal.set(equal.min(all.len()));
        self.all.replace(all);
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.all.borrow().is_empty()
    }

    /// In the order in which a connection tries them.
    pub fn order(&self) -> Vec<SocketAddr> {
        let mut all = self.all.borrow().clone();
        let equal = self.equal.get();
        if let Some(turn) = self.turn().checked_rem(equal as u64) {
            all[..equal].rotate_left(turn as usize);
        }
        all
    }

    fn turn(&self) -> u64 {
        let state = self.next.get();
        match self.select {
            AddressSelect::First => 0,
            AddressSelect::RoundRobin => {
                self.next.set(state.wrapping_add(1));
                state
            }
            AddressSelect::Random => {
                // Xorshift: cheap, and even enough for a choice among a few.
                let state = state ^ (state << 13);
                let state = state ^ (state >> 7);
                let state = state ^ (state << 17);
                self.next.set(state);
                state >> 32
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    fn address(last: u8) -> SocketAddr {
        SocketAddr::from(([10, 0, 0, last], 80))
    }

    #[test]
    fn connections_are_spread_over_equal_addresses() {
        for select in [AddressSelect::Random, AddressSelect::RoundRobin, AddressSelect::First] {
            let addresses = Addresses::new(select, 7);
            assert!(addresses.order().is_empty());
            addresses.set(([1, 2, 3, 9].map(address).to_vec(), 3));
            let mut firsts = BTreeMap::new();
            for _ in 0..3_000 {
                let order = addresses.order();
                assert_eq!(order[3], address(9), "the rest is for when those fail");
                *firsts.entry(order[0]).or_insert(0) += 1;
            }
            let counts: Vec<i32> = firsts.values().copied().collect();
            match select {
                AddressSelect::First => assert_eq!(counts, [3_000]),
                AddressSelect::RoundRobin => assert_eq!(counts, [1_000; 3]),
                AddressSelect::Random => {
                    assert!(counts.len() == 3 && counts.iter().all(|n| (900..1_100).contains(n)));
                }
            }
        }
    }
}
