//! How often runs and parts are reported.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::ids::{BootId, PartId};
use crate::wire::volatile::Volatile;

/// Manager -> worker, with every heartbeat while the level lasts: how often runs are to report.
/// Held for a few seconds, then forgotten.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Pressure {
    /// The worker's life this is for; another life ignores it.
    pub boot: BootId,
    /// How much.
    pub level: PressureLevel,
}

/// Gate -> manager, in answer to a live report while the gate does not cope: the next one can wait.
/// What is committed is told at once all the same.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Defer {
    /// The part.
    pub part: PartId,
    /// The report that is answered; after a later one this says nothing.
    pub seq: (u64, u64),
    /// By how much longer than usual.
    pub by: Duration,
}

/// How often runs report, from always to rarely.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub enum PressureLevel {
    /// Every plan second.
    #[default]
    None,
    /// Every second one.
    Throttle,
    /// Every fifth.
    Batch,
    /// Every tenth.
    Skip,
}

impl PressureLevel {
    /// Plan seconds between two reports of a run.
    pub const fn report_every(self) -> u32 {
        match self {
            Self::None => 1,
            Self::Throttle => 2,
            Self::Batch => 5,
            Self::Skip => 10,
        }
    }
}

impl Volatile for Pressure {}
impl Volatile for Defer {}
