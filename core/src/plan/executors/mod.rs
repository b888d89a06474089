//! Executors: when iterations start, each in a file of its own, which says what a plan file may
//! give it, what must hold of that, and how its iterations come about.
//!
//! What the rest asks (shares, costs, ceilings, losses) is answered here from what an executor says
//! of itself, and mostly follows from its [`Work`].

mod constant_arrival_rate;
mod constant_vus;
mod externally_controlled;
mod per_vu_iterations;
mod ramping_arrival_rate;
mod ramping_vus;
mod shared_iterations;

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::check::At;
use super::error::PlanError;
use super::ramp::Ramp;
use super::rate::{Rate, VuPool};
use super::raw::span;
use super::raw::{RawExecutor, RawWorkflow};
use super::schedule::Schedule;
use super::share::{PartShare, Share};
use super::time::PlanTime;

pub use constant_arrival_rate::ConstantArrivalRate;
pub use constant_vus::ConstantVus;
pub use externally_controlled::ExternallyControlled;
pub use per_vu_iterations::PerVuIterations;
pub use ramping_arrival_rate::RampingArrivalRate;
pub use ramping_vus::RampingVus;
pub use shared_iterations::SharedIterations;

/// VUs of a closed loop in one shard, as long as there are few shards.
const VUS_PER_SHARD: u32 = 8;
/// Shards of a closed loop that are so small.
const SMALL_SHARDS: u32 = 64;
/// VUs of a closed loop in one shard at most, unless there are too many shards.
const VUS_PER_LARGE_SHARD: u32 = 256;
/// Arrivals per second in one shard.
const RATE_PER_SHARD: u128 = 1_000;
/// An open loop has no more shards than each has so many VUs at its cap.
const OPEN_VUS_PER_SHARD: u32 = 100;
const SECOND_NANOS: u128 = 1_000_000_000;

/// When iterations start. Names and options are k6's.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the type of each has them")]
pub enum Executor {
    ConstantVus(ConstantVus),
    PerVuIterations(PerVuIterations),
    SharedIterations(SharedIterations),
    ConstantArrivalRate(ConstantArrivalRate),
    RampingVus(RampingVus),
    RampingArrivalRate(RampingArrivalRate),
    ExternallyControlled(ExternallyControlled),
}

/// How iterations come about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Work {
    /// On a schedule, whatever the server does: an open loop.
    Arrivals,
    /// Every VU iterates for as long as there is time.
    Timed,
    /// Every VU does so many, each at its own pace.
    Rounds(u64),
    /// All VUs together do so many.
    Shared(u64),
}

/// What an executor says of itself.
pub(super) trait Kind {
    /// How its iterations come about.
    fn work(&self) -> Work;

    /// VUs over all shards; for an open loop the cap on open iterations.
    fn vus_max(&self) -> u32;

    /// For how long iterations may start.
    fn duration(&self) -> Duration;

    /// What must hold of it, whoever made the plan; `at` is the workflow.
    fn verify(&self, at: &At<'_>) -> Result<(), PlanError>;

    /// The options that say how many VUs and how many items there are, where datacenters share
    /// them.
    fn sized_by(&self) -> (&'static str, Option<&'static str>);

    /// When arrivals are due.
    fn schedule(&self) -> Option<Schedule> {
        None
    }

    /// The highest rate of an open loop.
    fn peak_rate(&self) -> Option<Rate> {
        None
    }

    /// The VUs of an open loop.
    fn pool(&self) -> Option<VuPool> {
        None
    }

    /// How many VUs there are over plan time, where that changes, and how long one that is too many
    /// may go on with its iteration.
    fn turns(&self) -> Option<(Ramp, Duration)> {
        None
    }
}

/// What a plan file says of an executor.
pub(super) trait Written: Sized {
    /// The options that are its own.
    const OPTIONS: &[&str];

    /// What a workflow in a plan file describes; `at` is the workflow.
    fn lower(raw: &RawWorkflow, at: &At<'_>) -> Result<Self, PlanError>;
}

/// The options that only some executors have, and this one does.
pub(super) const fn options(executor: RawExecutor) -> &'static [&'static str] {
    match executor {
        RawExecutor::ConstantVus => ConstantVus::OPTIONS,
        RawExecutor::PerVuIterations => PerVuIterations::OPTIONS,
        RawExecutor::SharedIterations => SharedIterations::OPTIONS,
        RawExecutor::ConstantArrivalRate => ConstantArrivalRate::OPTIONS,
        RawExecutor::RampingVus => RampingVus::OPTIONS,
        RawExecutor::RampingArrivalRate => RampingArrivalRate::OPTIONS,
        RawExecutor::ExternallyControlled => ExternallyControlled::OPTIONS,
    }
}

/// The executor that a workflow in a plan file describes.
pub(super) fn lower(
    executor: RawExecutor,
    raw: &RawWorkflow,
    at: &At<'_>,
) -> Result<Executor, PlanError> {
    Ok(match executor {
        RawExecutor::ConstantVus => Executor::ConstantVus(Written::lower(raw, at)?),
        RawExecutor::PerVuIterations => Executor::PerVuIterations(Written::lower(raw, at)?),
        RawExecutor::SharedIterations => Executor::SharedIterations(Written::lower(raw, at)?),
        RawExecutor::ConstantArrivalRate => Executor::ConstantArrivalRate(Written::lower(raw, at)?),
        RawExecutor::RampingVus => Executor::RampingVus(Written::lower(raw, at)?),
        RawExecutor::RampingArrivalRate => Executor::RampingArrivalRate(Written::lower(raw, at)?),
        RawExecutor::ExternallyControlled => {
            Executor::ExternallyControlled(Written::lower(raw, at)?)
        }
    })
}

/// The load that it asks for, as people say it: `up to 50 VUs for 5m`.
impl fmt::Display for Executor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (vus, lasts) = (self.vus(), span::write(self.planned_duration()));
        match (self.peak_rate(), self.planned_items()) {
            (Some(Rate { count, unit }), Some(items)) => {
                let unit = span::write(unit);
                write!(f, "{items} arrivals in {lasts}, up to {count} per {unit}")
            }
            (None, Some(items)) => write!(f, "{items} iterations by {vus} VUs"),
            (_, None) if self.has_turns() => write!(f, "up to {vus} VUs for {lasts}"),
            (_, None) => write!(f, "{vus} VUs for {lasts}"),
        }
    }
}

impl Executor {
    pub(super) fn kind(&self) -> &dyn Kind {
        match self {
            Self::ConstantVus(kind) => kind,
            Self::PerVuIterations(kind) => kind,
            Self::SharedIterations(kind) => kind,
            Self::ConstantArrivalRate(kind) => kind,
            Self::RampingVus(kind) => kind,
            Self::RampingArrivalRate(kind) => kind,
            Self::ExternallyControlled(kind) => kind,
        }
    }

    /// How iterations come about.
    pub fn work(&self) -> Work {
        self.kind().work()
    }

    /// Whether iterations start on a schedule, whatever the server does.
    pub fn is_open_loop(&self) -> bool {
        self.work() == Work::Arrivals
    }

    /// Whether every VU has a number of iterations of its own to do.
    pub fn works_in_rounds(&self) -> bool {
        matches!(self.work(), Work::Rounds(_))
    }

    /// VUs over all shards; for an open loop the cap on open iterations.
    pub fn vus(&self) -> u32 {
        self.kind().vus_max()
    }

    /// How many VUs there are by now, where users may change that.
    pub const fn told_vus(&self) -> Option<u32> {
        if let Self::ExternallyControlled(kind) = self { Some(kind.vus) } else { None }
    }

    /// Changes that number; whether there is such a one and it may be so high.
    pub const fn tell_vus(&mut self, vus: u32) -> bool {
        if let Self::ExternallyControlled(kind) = self
            && vus <= kind.max_vus
        {
            kind.vus = vus;
            return true;
        }
        false
    }

    /// Whether the number of VUs that may begin an iteration changes.
    pub(super) fn has_turns(&self) -> bool {
        self.kind().turns().is_some()
    }

    /// How many VUs of a share may begin an iteration at a plan time.
    pub fn vus_at(&self, share: &Share, at: PlanTime) -> u32 {
        self.kind().turns().map_or(share.vus, |(vus, _)| share.on_duty(vus.at(at)))
    }

    /// The VUs of an open loop; all of a closed one.
    pub fn pool(&self) -> VuPool {
        self.kind().pool().unwrap_or(VuPool::fixed(self.vus()))
    }

    /// How many VUs of a share take turns from the start, in proportion and rounded up.
    pub(super) fn pre_allocated_vus(&self, share: &Share) -> u32 {
        let Some(pool) = self.kind().pool() else { return share.vus };
        let all = u64::from(pool.pre_allocated).saturating_mul(u64::from(share.vus));
        let of_share = all.div_ceil(u64::from(pool.max.max(1)));
        u32::try_from(of_share).unwrap_or(u32::MAX).min(share.vus)
    }

    /// For how long iterations may start.
    pub fn planned_duration(&self) -> Duration {
        self.kind().duration()
    }

    /// How long every shard runs by the plan; `None` where its items decide.
    pub fn planned_span(&self) -> Option<Duration> {
        match self.work() {
            Work::Timed | Work::Arrivals => Some(self.planned_duration()),
            Work::Rounds(_) | Work::Shared(_) => None,
        }
    }

    /// Iterations over all shards; `None` if only time ends them. Saturating.
    pub fn planned_items(&self) -> Option<u64> {
        match self.work() {
            Work::Timed => None,
            Work::Rounds(each) => Some(each.saturating_mul(u64::from(self.vus()))),
            Work::Shared(all) => Some(all),
            Work::Arrivals => self.schedule().map(|schedule| schedule.total()),
        }
    }

    /// When arrivals are due; `None` for closed loops.
    pub fn schedule(&self) -> Option<Schedule> {
        self.kind().schedule()
    }

    /// The highest rate of an open loop; `None` for closed ones.
    pub fn peak_rate(&self) -> Option<Rate> {
        self.kind().peak_rate()
    }

    /// How many local items a share has, from item 0; `None` if only time ends them.
    pub fn local_items(&self, share: &Share) -> Option<u64> {
        match self.work() {
            Work::Timed => None,
            Work::Rounds(each) => Some(each),
            Work::Shared(_) | Work::Arrivals => {
                self.planned_items().map(|all| share.stripe.count_below(all))
            }
        }
    }

    /// How many local items of a share are due strictly before `until`. Closed loops have no
    /// schedule: zero.
    pub fn local_items_due_by(&self, share: &Share, until: PlanTime) -> u64 {
        self.schedule().map_or(0, |s| share.stripe.count_below(s.due_by(until)))
    }

    /// How many there are where VUs share what there is to do: a shard cannot take over what
    /// another has left, so they share as long as one thread bears them.
    pub(super) fn few_shards(&self, part: &PartShare) -> u16 {
        let wanted = part.vus.div_ceil(VUS_PER_LARGE_SHARD);
        u16::try_from(wanted).unwrap_or(u16::MAX).clamp(1, part.shards_max(self))
    }

    /// How many shards a part is split into: by the plan alone, so that it is the same load on any
    /// machines. An open loop whose cap on VUs is low stays in few, since a cap that is divided
    /// drops arrivals sooner. At least 1.
    pub(super) fn shards(&self, part: &PartShare) -> u16 {
        let wanted = match self.work() {
            Work::Shared(_) => return self.few_shards(part),
            Work::Timed | Work::Rounds(_) => {
                let few = part.vus.div_ceil(VUS_PER_SHARD).min(SMALL_SHARDS);
                u64::from(part.vus.div_ceil(VUS_PER_LARGE_SHARD).max(few))
            }
            Work::Arrivals => {
                let rate = self.peak_rate().unwrap_or(Rate { count: 0, unit: Duration::ZERO });
                let served = RATE_PER_SHARD.saturating_mul(rate.unit.as_nanos().max(1));
                let served = served.saturating_mul(u128::from(part.lane.period.max(1)));
                let offered = SECOND_NANOS.saturating_mul(u128::from(rate.count));
                let offered = offered.saturating_mul(u128::from(part.lane.width));
                let by_rate = u64::try_from(offered.div_ceil(served)).unwrap_or(u64::MAX);
                by_rate.min(u64::from(part.vus / OPEN_VUS_PER_SHARD))
            }
        };
        u16::try_from(wanted).unwrap_or(u16::MAX).clamp(1, part.shards_max(self))
    }
}
