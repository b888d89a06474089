//! What came out of a case.

use std::collections::BTreeSet;

use hyperscale_core::invariant::{Inv, Violation};
use hyperscale_core::report::JobStatus;
use hyperscale_core::stat::{Counters, Stat};

use super::{Stage, World};
use crate::faults::Class;
use crate::ids::HostIx;
use crate::layout::Layout;
use crate::network::Fired;
use crate::world::Tally;
use crate::world::edges::Edge;

/// A broken promise, and where.
#[derive(Clone, Debug)]
pub struct Failure {
    /// What was broken.
    pub violation: Violation,
    /// True time, nanoseconds.
    pub at: u64,
    /// The node that was stepping.
    pub host: Option<HostIx>,
}

/// What came out of a case.
#[derive(Clone, Debug)]
pub struct CaseResult {
    /// The seed.
    pub seed: u64,
    /// Who stood where.
    pub layout: Layout,
    /// The trace hash.
    pub hash: u64,
    /// Events taken from the queue.
    pub events: u64,
    /// Steps of nodes.
    pub steps: u64,
    /// True time at the end, nanoseconds.
    pub time: u64,
    /// The first broken promise.
    pub failure: Option<Failure>,
    /// What faults did.
    pub tally: Tally,
    /// What the network did.
    pub fired: Fired,
    /// What the target did to answers.
    pub moods: BTreeSet<Class>,
    /// How often each oracle judged.
    pub judged: Vec<(Inv, u64)>,
    /// Requests that left engines.
    pub requests: u64,
    /// Terminal statuses of jobs.
    pub jobs: Vec<JobStatus>,
    /// Boots beyond the first.
    pub recoveries: u64,
    /// Whether a clock was off, and whether by more than the bound.
    pub clocks: (bool, bool),
    /// What all nodes counted in all their lives.
    pub counted: Counters,
    /// The moves that were made.
    pub edges: BTreeSet<Edge>,
}

impl CaseResult {
    /// Read off a world as it stands.
    pub fn of(world: &World) -> Self {
        let Stage { case, queue, trace, tally, edges, .. } = &world.stage;
        let mut judged = world.panel.judged();
        judged.push((Inv::RecoverEqual, tally.recovery_checks));
        judged.push((Inv::LogMatching, world.true_log.compared));
        judged.push((Inv::QuorumConfigured, world.true_log.counted));
        judged.push((Inv::CompatibleOnly, tally.unknown));
        let clients = world.clients.all().iter();
        let lives = world.hosts.iter().map(|host| host.status().life.saturating_sub(1));
        let drifts = case.clocks.iter().map(|clock| clock.drift_ppm.unsigned_abs());
        let worst = drifts.max().unwrap_or(0);
        Self {
            seed: case.seed,
            layout: case.layout,
            hash: trace.hash.value(),
            events: queue.taken(),
            steps: trace.hash.steps(),
            time: queue.now(),
            failure: world.failure.clone(),
            tally: tally.clone(),
            fired: world.network.fired(),
            moods: world.truth.moods.keys().copied().collect(),
            judged,
            requests: world.truth.requests(),
            jobs: clients.filter_map(|client| client.terminal.last().copied()).collect(),
            recoveries: lives.map(u64::from).sum(),
            clocks: (worst > 0, worst > case.lease.drift_ppm),
            counted: world.hosts.counted(),
            edges: edges.made().clone(),
        }
    }

    /// Whether a class did something in this case.
    pub fn fired(&self, class: Class) -> bool {
        let crashed = |class| self.tally.crashes.contains(&class);
        match class {
            Class::Loss => self.fired.losses > 0,
            Class::Dup => self.fired.dups > 0 || self.fired.echoes > 0,
            Class::Reorder => self.fired.reorders > 0,
            Class::Spike => self.fired.spikes > 0,
            Class::Damage => self.fired.damages > 0,
            Class::Partition
            | Class::Bridge
            | Class::Ring
            | Class::Flap
            | Class::Apart
            | Class::Reset
            | Class::Depose => self.fired.cuts > 0 && self.tally.cuts.contains(&class),
            Class::Wipe | Class::Change | Class::Rot => self.tally.replaced.contains(&class),
            Class::Drain | Class::Shutdown => self.tally.drains.0 > 0,
            Class::CrashGate
            | Class::CrashManager
            | Class::CrashWorker
            | Class::Gone
            | Class::Relapse
            | Class::Blackout => crashed(class),
            Class::Amnesia => {
                crashed(class) || self.fired.cuts > 0 && self.tally.cuts.contains(&class)
            }
            Class::Pause | Class::Starve => self.tally.pauses > 0,
            Class::Offset | Class::Retune | Class::Swerve => self.tally.enabled.contains(&class),
            Class::HungDisk | Class::SlowDisk => self.tally.drags.contains(&class),
            Class::Clog | Class::Narrow | Class::Withhold | Class::Lifo | Class::Pct => {
                self.tally.cuts.contains(&class)
            }
            Class::Drift => self.clocks.0 && self.tally.enabled.contains(&Class::Drift),
            Class::DriftBeyond => self.clocks.1,
            Class::Torn => self.tally.torn > 0,
            Class::LostWrites => self.tally.lost_writes > 0,
            Class::SlowSync => self.tally.slow_syncs > 0,
            Class::FailSync => self.tally.failed_syncs > 0,
            Class::Overload => self.tally.slowness > 0,
            Class::Skew => self.tally.older_frames + self.tally.unknown > 0 || crashed(Class::Skew),
            Class::Strain => self.tally.strains > 0,
            Class::Stranger => self.tally.strangers > 0,
            Class::Spoil => self.tally.spoiled > 0,
            Class::Errors | Class::Tail | Class::Hang | Class::Brownout | Class::Crowd => {
                self.moods.contains(&class)
            }
        }
    }

    /// How often nodes counted something, in all their lives.
    pub fn count(&self, stat: Stat) -> u64 {
        self.counted.count(stat)
    }

    /// Whether it passed.
    pub fn is_ok(&self) -> bool {
        self.failure.is_none()
    }
}
