//! Cases that age: faults and small jobs go on for epochs, and gates keep keys and results for so
//! short a time that an epoch stands for days.

use std::time::Duration;

use hyperscale_core::gate::models::Retention;

use super::{Case, MS};
use crate::client_profile;
use crate::faults::{self, Class, Ground};
use crate::jobs::JobSpec;
use crate::streams::{Stream, Streams};

/// Those of a case that ages because its seed says so.
pub const EPOCHS: u16 = 3;
const EPOCH_NS: u64 = 25_000 * MS;
const JOBS_PER_EPOCH: u16 = 4;
const RETENTION: Retention = Retention { keys: Duration::from_secs(8), jobs: 4 };

/// The case with so many epochs after its own faults.
pub(super) fn aged(mut case: Case, epochs: Option<u16>) -> Case {
    let Some(epochs) = epochs else { return case };
    case.gate.retention = RETENTION;
    // Members that were away for a while need a snapshot.
    case.gate.consensus.retained_entries = 16;
    case.manager.consensus.retained_entries = 16;
    let (layout, places) = (case.layout, case.places());
    for epoch in 0..u64::from(epochs) {
        let streams = Streams::new(Streams::new(case.seed).bits(Stream::Swarm, 1 << 41, epoch));
        let (from, mut cursor) = (case.calm_from, streams.cursor(Stream::Client, 0));
        for n in 0..JOBS_PER_EPOCH {
            let (at, key) = (from + cursor.within(0, EPOCH_NS), format!("aged-{epoch}-{n}"));
            let plan = client_profile::small(&mut cursor);
            case.jobs.push(JobSpec { at, key, plan, cancel_at: None });
        }
        // Machines that go for good in every epoch would leave none.
        let strikes = |class: &Class| {
            *class != Class::Gone && streams.draw(Stream::Swarm, *class as u64, 0).chance(400_000)
        };
        let classes: Vec<Class> = case.classes.iter().copied().filter(strikes).collect();
        let (until, ttl) = (EPOCH_NS - 500 * MS, case.lease.ttl.as_nanos() as u64);
        let faults = faults::schedule(&classes, Ground { streams, layout, places, until, ttl });
        case.faults.extend(faults.into_iter().map(|(at, fault)| (from + at, fault)));
        case.calm_from += EPOCH_NS;
    }
    case.faults.sort_by_key(|(at, _)| *at);
    case
}
