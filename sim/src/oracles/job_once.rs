//! job-once: within its retention one key makes at most one job, and is refused with another plan.
//!
//! Watches what clients were told, and the jobs of every gate. Holds when jobs were asked for, and
//! which have ended. Speaks at every look.

use std::collections::BTreeMap;

use hyperscale_core::api::Refusal;
use hyperscale_core::gate::GateCommand;
use hyperscale_core::ids::JobId;
use hyperscale_core::invariant::Inv;
use hyperscale_core::plan::Plan;

use super::{GateEntry, Judgement, Oracle, View, broken};

#[derive(Debug, Default)]
pub(super) struct JobOnce {
    created: BTreeMap<JobId, u64>,
    /// The first entry that was to end each.
    ended: BTreeMap<JobId, u64>,
}

impl JobOnce {
    /// Whether the older of two jobs had ended, and its key was old, when the newer was made.
    fn are_apart(&self, view: &View<'_>, one: JobId, other: JobId) -> bool {
        let (older, newer) = (one.min(other), one.max(other));
        let times = self.created.get(&older).zip(self.created.get(&newer));
        let fast = 1_000_000 + u128::from(view.case.worst_drift_ppm());
        let kept = (view.case.gate.retention.keys.as_nanos() * 1_000_000 / fast) as u64;
        let has_ended = self.ended.get(&older).is_some_and(|index| *index < newer.get());
        has_ended && times.is_some_and(|(first, second)| second - first >= kept)
    }
}

impl Oracle for JobOnce {
    const INV: Inv = Inv::JobOnce;

    fn on_gate_entry(&mut self, view: &View<'_>, entry: GateEntry<'_>) -> Judgement {
        let index = entry.chosen.index.get();
        match entry.command {
            GateCommand::Create { .. } => drop(self.created.insert(JobId::new(index), view.now)),
            GateCommand::EndJob { job, .. } => drop(self.ended.entry(*job).or_insert(index)),
            _ => {}
        }
        Ok(())
    }

    fn on_looked(&mut self, view: &View<'_>) -> Judgement {
        let mut by_key: BTreeMap<&str, (JobId, &Plan)> = BTreeMap::new();
        for sim_client in view.sim_clients {
            for job in &sim_client.acknowledged {
                view.judge(u64::from(sim_client.acknowledged.len() > 1));
                let (first, plan) =
                    *by_key.entry(&sim_client.spec.key).or_insert((*job, &sim_client.spec.plan));
                if self.are_apart(view, first, *job) {
                    continue;
                }
                if first != *job {
                    let key = &sim_client.spec.key;
                    return broken(Self::INV, format!("{key} made {first:?} and {job:?}"));
                }
                if *plan != sim_client.spec.plan {
                    return broken(Self::INV, format!("{job:?} answers for two plans"));
                }
            }
            if let Some(Refusal::KeyReused(_)) = sim_client.refused {
                view.judge(1);
            }
        }
        for (_, gate) in view.gates() {
            let mut keys = BTreeMap::new();
            for (id, job) in gate.jobs() {
                if let Some(other) = keys.insert(&job.key, id)
                    && !self.are_apart(view, other, id)
                {
                    return broken(Self::INV, format!("{id:?} and {other:?} have one key"));
                }
            }
        }
        Ok(())
    }
}
