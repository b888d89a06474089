//! Plan time and the clock, which a permit holds together: it says when plan time was zero.

use hyperscale_core::effect::Permit;
use hyperscale_core::plan::PlanTime;

/// Plan time at an instant of the clock, in nanoseconds.
pub(super) fn plan_time(now: u64, permit: &Permit) -> PlanTime {
    let since = i128::from(now) - i128::from(permit.zero.as_nanos());
    PlanTime::from_nanos(i64::try_from(since).unwrap_or(i64::MAX))
}

/// The instant of the clock at a plan time.
pub(super) fn clock_time(at: PlanTime, permit: &Permit) -> u64 {
    let clock = i128::from(permit.zero.as_nanos()) + i128::from(at.as_nanos());
    u64::try_from(clock.max(0)).unwrap_or(u64::MAX)
}
