//! What the leader's log says of entries: where load is, and what became of it if not what was
//! planned.

use tracing::{info, warn};

use super::models::{ManagerCommand, RunOutcome};
use crate::ids::{LogIndex, ShardId};

/// An entry has changed the ledger.
pub(super) fn tell(index: LogIndex, command: &ManagerCommand) {
    if let ManagerCommand::Assign { shard, worker, first, .. } = command {
        let ShardId { job, workflow, shard, .. } = shard;
        let what = if *first > 0 { "taken over" } else { "assigned" };
        info!(%job, %workflow, %shard, %worker, fence = %index, "shard {what}");
    } else if let ManagerCommand::EndRun { run, outcome, losses, .. } = command {
        let (ShardId { job, workflow, shard, .. }, fence) = (run.shard, run.fence.index);
        match outcome {
            RunOutcome::Lost => {
                let worker = losses.first().map(|loss| tracing::field::display(loss.worker));
                warn!(%job, %workflow, %shard, worker, %fence, "shard lost with its worker");
            }
            RunOutcome::Failed { reason } | RunOutcome::Vacated { reason } => {
                info!(%job, %workflow, %shard, %fence, why = reason, "shard not begun");
            }
            RunOutcome::Completed | RunOutcome::Stopped => {}
        }
    }
}
