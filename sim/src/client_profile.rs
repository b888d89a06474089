//! What is special about a case beside its faults. Most cases have nothing special; a few are made
//! for states that a short case with few jobs hardly comes to.

use std::time::Duration;

use hyperscale_core::plan::{Datacenters, Metric, Plan, Threshold};

use crate::faults::Class;
use crate::layout::Layout;
use crate::plans;
use crate::streams::{Cursor, Stream, Streams};

/// The client profile of a case.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClientProfile {
    /// Nothing special.
    Usual,
    /// Many small jobs that may run anywhere, one after the other.
    Crowd,
    /// The first job runs for more seconds than windows are kept one by one.
    Long,
    /// The first job has a short timeout, and every gate is cut off when it comes.
    GatesCutOff,
    /// Every engine hangs while the first job runs.
    Frozen,
    /// Users change the first job's number of VUs while it runs, and little else happens.
    Steered,
    /// A user ends the only workflow of the first job, and little else
    /// happens.
    Stopped,
    /// A user ends the second of three workflows while the first runs.
    Chained,
    /// A threshold ends the first job, and little else happens.
    Aborted,
    /// Faults and jobs go on for long, and gates keep little.
    Aged,
}

impl ClientProfile {
    /// What a seed draws.
    pub fn of(streams: Streams, layout: Layout) -> Self {
        let several = layout.datacenters().len() > 1;
        match streams.draw(Stream::Client, 1 << 34, 0).below(1_000) {
            0..300 if Class::is_sparse(streams) => Self::Steered,
            300..360 if Class::is_sparse(streams) => Self::Stopped,
            360..420 if Class::is_sparse(streams) => Self::Aborted,
            420..540 if Class::is_sparse(streams) => Self::Chained,
            _ if Class::is_sparse(streams) => Self::Usual,
            0..60 if several => Self::Crowd,
            60..75 => Self::Long,
            75..100 => Self::GatesCutOff,
            100..135 => Self::Frozen,
            135..155 => Self::Aged,
            _ => Self::Usual,
        }
    }

    /// What the first job runs, where the client profile says so.
    pub fn first_plan(self, streams: Streams) -> Option<Plan> {
        let mut cursor = streams.cursor(Stream::Client, (1 << 34) + 1);
        match self {
            Self::Usual | Self::Crowd => None,
            Self::Long => Some(plans::steady(cursor.within(2, 6), cursor.within(75, 90))),
            Self::GatesCutOff => {
                let mut plan = plans::steady(cursor.within(5, 40), 15);
                plan.timeout = Some(Duration::from_millis(cursor.within(3_000, 5_000)));
                Some(plan)
            }
            Self::Aborted => {
                let mut plan = plans::steady(cursor.within(20, 40), 20);
                let few = Threshold::new(Metric::HttpReqs, "count<50").ok()?;
                plan.thresholds.push(Threshold { abort_on_fail: true, ..few }).ok()?;
                Some(plan)
            }
            Self::Chained => Some(plans::chain()),
            Self::Stopped | Self::Aged | Self::Frozen => {
                Some(plans::steady(cursor.within(10, 40), 20))
            }
            Self::Steered => Some(plans::steered(cursor.within(2, 20) as u32, 16)),
        }
    }

    /// How many jobs there are beside the usual ones.
    pub fn more_jobs(self) -> u64 {
        match self {
            Self::Usual
            | Self::Long
            | Self::Stopped
            | Self::Chained
            | Self::Aborted
            | Self::Aged
            | Self::Steered => 0,
            // The first job comes to nothing: one that may still complete.
            Self::GatesCutOff | Self::Frozen => 1,
            Self::Crowd => 5,
        }
    }
}

/// A job of a crowd.
pub fn small(cursor: &mut Cursor) -> Plan {
    let mut plan = plans::steady(cursor.within(4, 20), cursor.within(1, 3));
    plan.datacenters = Datacenters::Any(1);
    plan
}
