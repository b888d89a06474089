//! The one clock of a process, which keeps counting while the machine sleeps.
//! Engine and node share it.

use std::time::SystemTime;

use hyperscale_core::time::{Instant, WallTime};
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

/// The time of day, which may jump.
pub fn wall() -> WallTime {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    WallTime::from_millis(u64::try_from(since.as_millis()).unwrap_or(0))
}
