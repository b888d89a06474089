//! The alarm where there is no `timerfd`: the executor's own timer, which counts in milliseconds.
//! Arrivals of one millisecond leave together, and `iteration_start_lag` says how late.

use std::io;
use std::time::Duration;

use crate::clock::now_ns;

/// One timer of one task.
#[derive(Debug)]
pub(crate) struct Alarm;

impl Alarm {
    /// A timer that is not set. It never fails.
    pub(crate) fn new() -> io::Result<Self> {
        Ok(Self)
    }

    /// Returns when the clock reads `at` nanoseconds. It never fails.
    pub(crate) async fn reached(&mut self, at: u64) -> io::Result<()> {
        tokio::time::sleep(Duration::from_nanos(at.saturating_sub(now_ns()))).await;
        Ok(())
    }
}
