//! cancel-beats: after a cancel is committed the job never completes; after the end is committed a
//! cancel changes nothing and says so. What a gate decided as the owner it no longer was is neither
//! (owner-single judges that it changes nothing).
//!
//! Watches the gates' log. Holds the fold of it, and the first cancel and the first end of each
//! job. Speaks when a job ends, and at every look at what gates show and clients heard.

use std::collections::BTreeMap;

use hyperscale_core::api::Refusal;
use hyperscale_core::gate::{GateCommand, GateLedger};
use hyperscale_core::ids::{JobId, LogIndex};
use hyperscale_core::invariant::Inv;
use hyperscale_core::report::JobStatus;

use super::{GateEntry, Judgement, Oracle, View, broken};

#[derive(Debug, Default)]
pub(super) struct CancelBeats {
    ledger: GateLedger,
    cancels: BTreeMap<JobId, LogIndex>,
    ends: BTreeMap<JobId, LogIndex>,
}

impl Oracle for CancelBeats {
    const INV: Inv = Inv::CancelBeats;

    fn on_gate_entry(&mut self, _: &View<'_>, entry: GateEntry<'_>) -> Judgement {
        let GateEntry { chosen, command } = entry;
        let owned = command.acts_under().is_none_or(|(job, fence)| {
            self.ledger.job(job).is_some_and(|job| job.owner.fence == fence)
        });
        let _ = self.ledger.apply(chosen.index, command);
        match command {
            GateCommand::Cancel { job, workflow: None, .. } if owned => {
                self.cancels.entry(*job).or_insert(chosen.index);
            }
            GateCommand::EndJob { job, .. } if owned => {
                let ended = self.ledger.job(*job).filter(|j| j.ended == Some(chosen.index));
                let completed = ended.is_some_and(|j| is_done(j.status));
                if completed && self.cancels.contains_key(job) {
                    return broken(Self::INV, format!("{job:?} ends after its cancel"));
                }
                self.ends.entry(*job).or_insert(chosen.index);
            }
            _ => {}
        }
        Ok(())
    }

    fn on_looked(&mut self, view: &View<'_>) -> Judgement {
        for (id, job) in view.gates().flat_map(|(_, gate)| gate.jobs()) {
            let Some(cancel) = self.cancels.get(&id) else { continue };
            let first = self.ends.get(&id).is_none_or(|end| cancel < end);
            view.judge(1);
            if first && is_done(job.status) {
                return broken(Self::INV, format!("{id:?} completed after its cancel"));
            }
        }
        for sim_client in view.sim_clients {
            let said = (sim_client.job, &sim_client.cancel, sim_client.terminal.last());
            if let (Some(job), Some(Err(Refusal::AlreadyEnded(heard))), Some(ended)) = said {
                view.judge(1);
                if heard != ended {
                    return broken(Self::INV, format!("{job:?} was {heard:?}, then {ended:?}"));
                }
            }
        }
        Ok(())
    }
}

/// Whether a job ended as one that nobody stopped.
fn is_done(status: JobStatus) -> bool {
    matches!(status, JobStatus::Completed | JobStatus::Partial)
}
