//! What runs take of the load engine: an estimate in thousandths of one of its threads.
//!
//! It decides how many runs share a worker, so it follows from the plan alone and is rather too
//! high; the worker corrects it by what it measures. An open loop must be served when it is due, so
//! it counts with all its requests. A closed loop goes as fast as it is served: it counts little
//! and takes what is left.

use super::model::Workflow;
use super::share::{PartShare, Share};
use super::split::shares;

/// Thousandths of a thread that a worker offers to runs; the rest is for what estimates miss.
pub const THREAD_ROOM: u32 = 800;
/// Thread time of a request: several times what a small one takes, nanoseconds.
const REQUEST_NANOS: u128 = 25_000;
/// VUs of a closed loop that count one thousandth.
const VUS_PER_THOUSANDTH: u32 = 32;
const SECOND_NANOS: u128 = 1_000_000_000;
/// Nanoseconds of thread time in each second that are a thousandth of the thread.
const THOUSANDTH_NANOS: u128 = SECOND_NANOS / 1_000;

impl Workflow {
    /// What one shard takes, in thousandths of a thread; at least 1.
    pub fn cost(&self, share: &Share) -> u32 {
        let requests = u128::from(self.requests_milli().max(1_000));
        let of_iteration = requests.saturating_mul(REQUEST_NANOS).div_ceil(1_000);
        match self.executor.peak_rate() {
            Some(rate) => {
                let (stripe, lane) = (share.stripe, share.stripe.of);
                let arrivals = u128::from(rate.count)
                    .saturating_mul(u128::from(lane.width))
                    .saturating_mul(of_iteration)
                    .saturating_mul(SECOND_NANOS);
                let over = rate.unit.as_nanos().max(1);
                let over = over.saturating_mul(u128::from(lane.period.max(1)));
                let over = over.saturating_mul(u128::from(stripe.stride.max(1)));
                thousandths(arrivals.div_ceil(over))
            }
            None => {
                let most = share.vus.div_ceil(VUS_PER_THOUSANDTH).max(1);
                let busy = of_iteration.saturating_mul(u128::from(share.vus));
                let busy = busy.saturating_mul(SECOND_NANOS);
                let thinks = self.thinks().as_nanos();
                busy.checked_div(thinks).map_or(most, |busy| thousandths(busy).min(most))
            }
        }
    }

    /// What all shards of a part take together, in thousandths of a thread; at least 1.
    pub fn part_cost(&self, part: &PartShare) -> u32 {
        let shards = self.shards(part);
        let shares = shares(&self.executor, part, shards);
        // Shards with as many VUs cost the same, and each reckoning walks the flow and the stages.
        let alike = shares.chunk_by(|one, other| one.vus == other.vus).map(|alike| {
            let count = u32::try_from(alike.len()).unwrap_or(u32::MAX);
            alike.first().map_or(0, |share| self.cost(share)).saturating_mul(count)
        });
        alike.fold(0, u32::saturating_add)
    }
}

fn thousandths(nanos_per_second: u128) -> u32 {
    u32::try_from(nanos_per_second.div_ceil(THOUSANDTH_NANOS)).unwrap_or(u32::MAX).max(1)
}
