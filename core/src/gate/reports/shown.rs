//! Windows as clients are shown them. Pure.

use std::time::Duration;

use crate::api::WindowView;
use crate::ids::WorkflowIx;
use crate::stats::{Errors, Histogram, Totals, Window};

/// A window as it is shown; `ended`: plan time at which the workflow was over, if it is.
pub(super) fn shown(workflow: WorkflowIx, window: &Window, ended: Option<Duration>) -> WindowView {
    let totals = &window.totals;
    let mut duration = Histogram::default();
    let (mut failed, mut errors) = (totals.warm_up.failed, Errors::default());
    for step in &totals.steps {
        duration.merge(&step.duration);
        failed = failed.saturating_add(step.failed);
        errors.merge(step.errors);
    }
    let [p50_us, p95_us, p99_us] = duration.quantiles([50_000, 95_000, 99_000]);
    WindowView {
        workflow,
        from: window.from,
        until: window.until,
        shards: window.shards,
        of: window.of,
        late: window.late,
        vus: window.vus,
        lived: end_of(window, ended).saturating_sub(Duration::from_secs(window.from.into())),
        iterations: totals.iterations,
        dropped: totals.dropped,
        requests: requests(totals),
        failed,
        errors,
        p50_us,
        p95_us,
        p99_us,
        max_us: duration.max(),
    }
}

/// Plan time at which the load of a window ended: the last one may end before its last second does.
pub(super) fn end_of(window: &Window, ended: Option<Duration>) -> Duration {
    let [from, until] = [window.from, window.until].map(|at| Duration::from_secs(at.into()));
    ended.filter(|ended| *ended > from && *ended < until).unwrap_or(until)
}

/// Those of a warm-up too: windows show the load.
pub(super) fn requests(totals: &Totals) -> u64 {
    totals.steps.iter().fold(totals.warm_up.requests, |sum, step| sum.saturating_add(step.tried()))
}
