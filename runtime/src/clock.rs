//! The one clock of a process, which keeps counting while the machine sleeps.
//! Engine and node share it.

use hyperscale_core::time::Instant;
use rustix::time::{ClockId, clock_gettime};

#[cfg(target_os = "linux")]
const CLOCK: ClockId = ClockId::Boottime;
/// On macOS this one counts through sleep.
#[cfg(not(target_os = "linux"))]
const CLOCK: ClockId = ClockId::Monotonic;

/// Nanoseconds since an arbitrary origin, never less than [`Instant::FIRST`].
pub fn now_ns() -> u64 {
    let now = clock_gettime(CLOCK);
    Instant::FIRST.as_nanos() + now.tv_sec as u64 * 1_000_000_000 + now.tv_nsec as u64
}

/// The current instant of this node.
pub fn now() -> Instant {
    Instant::from_nanos(now_ns())
}
