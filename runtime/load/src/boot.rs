//! What a process draws from the system once at its start.

use hyperscale_core::ids::{Boot, BootId, DiskId};
use ring::rand::{SecureRandom as _, SystemRandom};

/// A new life without a disk: its id and the entropy of all its random streams.
///
/// # Panics
/// When the kernel gives no entropy, which it does from early boot on.
pub fn draw() -> Boot {
    Boot { id: BootId::new(entropy()), entropy: entropy(), disk: DiskId::new(0) }
}

/// 64 random bits from the kernel.
///
/// # Panics
/// As [`draw`].
pub fn entropy() -> u64 {
    u64::from_le_bytes(random())
}

/// Random bytes from the kernel.
///
/// # Panics
/// As [`draw`].
pub fn random<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    SystemRandom::new().fill(&mut bytes).expect("the kernel gives entropy");
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_lives_differ() {
        assert_ne!(draw().id, draw().id);
    }
}
