//! What a thread of the engine sees of itself: its share of a processor and how late it wakes.

use std::cell::Cell;
use std::time::Duration;

use hyperscale_core::stats::Busy;
use rustix::time::{ClockId, clock_gettime};

const SECOND: u64 = 1_000_000_000;

thread_local! {
    /// Requests that runs of this thread ended.
    static REQUESTS: Cell<u64> = const { Cell::new(0) };
}

/// From one look to the next, on the thread that looks.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Watch {
    since: u64,
    cpu: u64,
    /// Requests of all runs of the thread before.
    all: u64,
    /// Requests of this run since.
    own: u64,
    /// The worst lateness since the last look, nanoseconds.
    pub(crate) lag: u64,
}

impl Watch {
    /// Begins now.
    pub(crate) fn start(now: u64) -> Self {
        Self { since: now, cpu: thread_cpu_ns(), all: REQUESTS.get(), own: 0, lag: 0 }
    }

    /// A request of this run ended.
    pub(crate) fn on_request(&mut self) {
        REQUESTS.set(REQUESTS.get() + 1);
        self.own += 1;
    }

    /// Whole seconds since the last look, to the nearest.
    pub(crate) fn seconds(&self, now: u64) -> u32 {
        let seconds = now.saturating_sub(self.since).saturating_add(SECOND / 2) / SECOND;
        u32::try_from(seconds).unwrap_or(u32::MAX)
    }

    /// What was seen since the last look, and the run's part of the processor time by its requests,
    /// thousandths of a core; the next begins now.
    pub(crate) fn look(&mut self, now: u64) -> (Busy, u32) {
        let next = Self::start(now);
        let busy = u128::from(next.cpu.saturating_sub(self.cpu)) * 1000;
        let busy = busy / u128::from(now.saturating_sub(self.since).max(1));
        let lag = Duration::from_nanos(self.lag);
        let own = busy * u128::from(self.own) / u128::from((next.all - self.all).max(1));
        *self = next;
        let whole = |share| u32::try_from(share).unwrap_or(u32::MAX);
        (Busy { busy_permille: whole(busy), lag }, whole(own))
    }
}

/// Processor time that the calling thread has used, nanoseconds.
fn thread_cpu_ns() -> u64 {
    let used = clock_gettime(ClockId::ThreadCPUTime);
    used.tv_sec as u64 * 1_000_000_000 + used.tv_nsec as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock::now_ns;

    #[test]
    fn sleeping_is_idle_and_working_is_busy() {
        let mut watch = Watch::start(now_ns());
        let after = |ms: u64| watch.seconds(watch.since + ms * 1_000_000);
        assert_eq!([after(400), after(999), after(2_100)], [0, 1, 2]);
        std::thread::sleep(Duration::from_millis(30));
        watch.lag = 7_000_000;
        let (idle, none) = watch.look(now_ns());
        assert!(idle.busy_permille < 500 && none == 0, "{idle:?}");
        assert_eq!((idle.lag, watch.lag), (Duration::from_millis(7), 0));
        let used = thread_cpu_ns();
        while thread_cpu_ns() < used + 20_000_000 {}
        let mut other = watch;
        (0..3).for_each(|_| watch.on_request());
        other.on_request();
        let (busy, own) = watch.look(now_ns());
        assert_eq!(own, busy.busy_permille * 3 / 4);
        assert!(busy.busy_permille > 0 && busy.busy_permille <= 1100, "{busy:?}");
    }
}
