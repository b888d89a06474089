//! `max_rps`: when a run may send its next request.
//!
//! The runs of a job in this process send in turns at even distances, as often as their parts of
//! the cap allow together, which the manager reckoned. A run that has sent less than its part goes
//! first; what a run leaves of its own is anybody's, so one that needs little holds up no other.
//! What runs elsewhere is never counted on: only a worker that knows to be the only one gives
//! whoever wants to send all of the cap.
//!
//! Invariant: in any span, the requests of these runs are no more than their parts allow together
//! in it and in `LATE_NS`, and one.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use hyperscale_core::ids::JobId;

use crate::clock::now_ns;

/// Turns that were missed because a thread woke late are caught up within this.
const LATE_NS: u64 = 10_000_000;
/// Who waits looks so often whether the others leave more.
const LOOK_NS: u64 = 20_000_000;
/// Nanoseconds in a second times millionths of a request.
const SECOND: u64 = 1_000_000_000_000_000;

/// The caps of the jobs that have one.
#[derive(Debug, Clone, Default)]
pub(crate) struct Caps {
    known: Arc<Mutex<BTreeMap<JobId, Weak<Cap>>>>,
    /// No other worker sends for them.
    pub(crate) is_alone: bool,
}

#[derive(Debug, Default)]
struct Cap {
    /// What the runs that may send have together, millionths of a request per second.
    rate: AtomicU64,
    /// They have this in any case.
    least: u64,
    /// When the last request left, if all had left at even distances.
    last: AtomicU64,
}

/// The part of one run.
#[derive(Debug)]
pub(crate) struct Part {
    cap: Arc<Cap>,
    own: u64,
    /// As the cap's, of what this run sent by its own part. Held by who waits, so that VUs have
    /// their turns in order.
    last: tokio::sync::Mutex<u64>,
    /// What it adds to the cap's rate at present.
    lent: Cell<u64>,
}

impl Caps {
    /// The part of a run of a job, both in millionths; it lends nothing yet.
    pub(crate) fn part(&self, job: JobId, (own, all): (u64, u64)) -> Part {
        let mut caps = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        caps.retain(|_, cap| cap.strong_count() > 0);
        let known = caps.get(&job).and_then(Weak::upgrade);
        let cap = known.unwrap_or_else(|| {
            let least = if self.is_alone { all } else { 0 };
            let cap = Arc::new(Cap { least, ..Cap::default() });
            caps.insert(job, Arc::downgrade(&cap));
            cap
        });
        Part { cap, own, last: Default::default(), lent: Cell::new(0) }
    }
}

impl Part {
    /// The run has a permit from now on, or none any more.
    pub(crate) fn lend(&self, may_send: bool) {
        let lends = if may_send { self.own } else { 0 };
        let lent = self.lent.replace(lends);
        if lends > lent {
            self.cap.rate.fetch_add(lends - lent, Ordering::Relaxed);
        } else if lends < lent {
            self.cap.rate.fetch_sub(lent - lends, Ordering::Relaxed);
        }
    }

    /// Waits for the turn of one request; whether that was for longer than a thread may be late.
    pub(crate) async fn turn(&self) -> bool {
        let began = now_ns();
        let mut last = self.last.lock().await;
        loop {
            let now = now_ns();
            let every = SECOND / self.cap.rate().max(self.own).max(1);
            let own = last.saturating_add(SECOND / self.own.max(1));
            // Whose own turn has not come lets the others have this one.
            let behind = if own <= now { 0 } else { every / 2 };
            let due = self.cap.last.load(Ordering::Relaxed).saturating_add(every + behind);
            if due <= now && self.cap.take(now, every) {
                if own <= now {
                    *last = own.max(now.saturating_sub(LATE_NS));
                }
                return now.saturating_sub(began) > LATE_NS;
            }
            let wait = due.saturating_sub(now).clamp(1, LOOK_NS);
            tokio::time::sleep(Duration::from_nanos(wait)).await;
        }
    }
}

impl Cap {
    fn rate(&self) -> u64 {
        self.rate.load(Ordering::Relaxed).max(self.least)
    }

    /// Takes the next turn, if it has come and nobody on another thread was faster.
    fn take(&self, now: u64, every: u64) -> bool {
        let next = |last: u64| {
            let next = last.saturating_add(every);
            (next <= now).then(|| next.max(now.saturating_sub(LATE_NS)))
        };
        self.last.fetch_update(Ordering::Relaxed, Ordering::Relaxed, next).is_ok()
    }
}

impl Drop for Part {
    fn drop(&mut self) {
        self.lend(false);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;

    const JOB: JobId = JobId::new(7);

    #[tokio::test]
    async fn a_run_has_what_the_others_of_its_job_leave() {
        let caps = Caps::default();
        // By its own part alone the first would send once in 100 s.
        let parts = [caps.part(JOB, (10_000, 0)), caps.part(JOB, (400_000_000, 0))];
        let other = caps.part(JobId::new(8), (1, 0));
        other.lend(true);
        parts.iter().for_each(|part| part.lend(true));
        parts[0].lend(true);
        let began = Instant::now();
        for _ in 0..40 {
            parts[0].turn().await;
        }
        // The first goes at once, and a little is caught up.
        assert!(began.elapsed() >= Duration::from_millis(85), "{:?}", began.elapsed());
        parts[1].lend(false);
        assert_eq!(parts[0].cap.rate.load(Ordering::Relaxed), 10_000);
        drop(parts);
        assert_eq!(caps.part(JOB, (1, 0)).cap.rate.load(Ordering::Relaxed), 0);
    }

    #[tokio::test]
    async fn the_only_worker_has_all_of_it_whoever_sends() {
        let caps = Caps { is_alone: true, ..Caps::default() };
        // By its own part it would send once in 100 s.
        let part = caps.part(JOB, (10_000, 400_000_000));
        part.lend(true);
        for _ in 0..20 {
            part.turn().await;
        }
    }

    #[tokio::test]
    async fn runs_that_begin_together_do_not_send_together() {
        let caps = Caps { is_alone: true, ..Caps::default() };
        let parts: Vec<_> = (0..20).map(|_| caps.part(JOB, (10_000_000, 200_000_000))).collect();
        parts.iter().for_each(|part| part.lend(true));
        let began = Instant::now();
        for part in &parts {
            part.turn().await;
        }
        // 20 at 200 a second; the first goes at once, and a little is caught up.
        assert!(began.elapsed() >= Duration::from_millis(80), "{:?}", began.elapsed());
    }

    #[tokio::test]
    async fn who_keeps_to_its_part_goes_before_others() {
        let caps = Caps::default();
        let parts = [caps.part(JOB, (100_000_000, 0)), caps.part(JOB, (900_000_000, 0))];
        parts.iter().for_each(|part| part.lend(true));
        let greedy = async {
            for _ in 0..300 {
                parts[1].turn().await;
            }
            panic!("eight turns in a tenth of a second took longer than three tenths");
        };
        let modest = async {
            for _ in 0..8 {
                tokio::time::sleep(Duration::from_millis(12)).await;
                parts[0].turn().await;
            }
        };
        tokio::select! {
            () = greedy => {}
            () = modest => {}
        }
    }
}
