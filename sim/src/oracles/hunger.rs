//! For how long the ceiling of a closed loop held up free VUs without an excuse.
//!
//! What a closed loop may do is raised when it asks: its question has to reach a manager that
//! leads, which may have to commit an entry, and the answer has to come back. Whatever is in the
//! way of that is an excuse for as long as it lasts, and until they try again; nothing else is.

use super::View;
use crate::faults::Fault;
use crate::ids::HostIx;
use crate::layout::Group;
use crate::truth::RunTruth;

/// So long after a fault the managers of a datacenter may have no leader that their workers know,
/// nanoseconds.
const LEADERLESS_NS: u64 = 5_000_000_000;

/// Nanoseconds for which a run was short of permits that nothing kept from it.
pub(super) fn unexcused_ns(view: &View<'_>, run: &RunTruth) -> u64 {
    outside(&run.hungers, &excuses(view, run))
}

/// How much of some spans lies in none of others, which are ordered by when they begin.
fn outside(spans: &[(u64, u64)], others: &[(u64, u64)]) -> u64 {
    let outside = |(from, until): &(u64, u64)| {
        let (mut at, mut sum) = (*from, 0);
        for other in others.iter().take_while(|other| other.0 < *until) {
            sum += other.0.saturating_sub(at);
            at = at.max(other.1);
        }
        sum + until.saturating_sub(at)
    };
    spans.iter().map(outside).sum()
}

/// When something kept the managers and the worker of a run from each other, by when that began.
fn excuses(view: &View<'_>, run: &RunTruth) -> Vec<(u64, u64)> {
    let managers = view.case.layout.managers(run.datacenter);
    let is_near = |host: HostIx| host == run.host || managers.contains(&host);
    let again = again_ns(view);
    let mishaps = view.network.mishaps().iter().filter(|one| is_near(one.from) && is_near(one.to));
    let mishaps = mishaps.map(|one| (one.at, one.until + again));
    let faults = view.script.faults().iter().filter_map(|(at, fault)| {
        let span = span_ns(view, run, fault)?;
        Some((*at, at.saturating_add(span).saturating_add(again)))
    });
    let stall = view.case.target.stall;
    let stall = stall.filter(|stall| stall.strikes(run.host));
    let stall = stall.map(|stall| (stall.from, stall.from + stall.span + again));
    let mut excuses: Vec<_> = mishaps.chain(faults).chain(stall).collect();
    excuses.sort_unstable();
    excuses
}

/// How long it takes until a worker whose question or answer was lost has asked again, by a slow
/// clock, and got more.
fn again_ns(view: &View<'_>) -> u64 {
    let case = view.case;
    let heartbeat = case.lease.heartbeat_interval().as_nanos() as u64;
    let slow = 1_000_000 - u64::from(case.lease.drift_ppm);
    heartbeat * 1_000_000 / slow + 8 * case.weather.delay_max + 4 * case.sync_ns.1
}

/// How long a fault keeps managers or the worker busy; `None` if it touches neither.
fn span_ns(view: &View<'_>, run: &RunTruth, fault: &Fault) -> Option<u64> {
    let managers = view.case.layout.managers(run.datacenter);
    let leads = |group: &Group| group.datacenter() == Some(run.datacenter);
    let span = match fault {
        Fault::Pause { host, span } if *host == run.host => return Some(*span),
        Fault::Crash { host, down, .. } if managers.contains(host) => down.unwrap_or(0),
        Fault::Replace { host, down, .. } | Fault::FailSync { host, down }
            if managers.contains(host) =>
        {
            *down
        }
        Fault::Drain { host, patience, down } if managers.contains(host) => patience + down,
        Fault::Pause { host, span }
        | Fault::SlowSync { host, span }
        | Fault::Drag { host, span, .. }
            if managers.contains(host) =>
        {
            *span
        }
        Fault::CrashLeader { group, down, .. } if leads(group) => *down,
        Fault::Depose { group, span, patience, down } if leads(group) => {
            (*span).max(patience + down)
        }
        Fault::Forget { group, after, span, down, .. } if leads(group) => after + span.max(down),
        Fault::Cut { links, span, .. }
            if links
                .iter()
                .any(|(a, b)| managers.contains(&a.host()) && managers.contains(&b.host())) =>
        {
            *span
        }
        _ => return None,
    };
    Some(span + LEADERLESS_NS)
}

#[cfg(test)]
mod tests {
    use super::outside;

    #[test]
    fn what_is_excused_twice_counts_once_and_the_rest_counts() {
        let excuses = [(0, 5), (12, 14), (13, 30), (15, 16), (50, 60)];
        assert_eq!(outside(&[(3, 10)], &excuses), 5);
        assert_eq!(outside(&[(10, 20), (28, 35)], &excuses), 2 + 5);
        assert_eq!(outside(&[(13, 29)], &excuses), 0);
        assert_eq!(outside(&[(0, 4), (70, 80)], &excuses), 10);
        assert_eq!(outside(&[(0, 100)], &[]), 100);
    }
}
