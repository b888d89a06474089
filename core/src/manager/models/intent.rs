//! What a leader's command is about.

use std::collections::BTreeSet;

use super::command::ManagerCommand;
use super::key::WorkflowKey;
use crate::ids::{JobId, PartId, RunId, ShardId, WorkflowIx};

/// What a command is about; two commands of one intent are never in flight together.
///
/// From the append of an entry that ends, cancels or moves a run, the run is not confirmed any
/// more: else a worker might go on by a confirmation that is newer than the end.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[allow(missing_docs, reason = "the command of the same name has them")]
pub enum Intent {
    Accept(JobId),
    Begin(JobId),
    Cancel(PartId, Option<WorkflowIx>),
    Split(WorkflowKey),
    Assign(ShardId),
    Started(WorkflowKey),
    ItemsReserved(WorkflowKey),
    EndRun(ShardId),
    EndWorkflow(WorkflowKey),
    Close(JobId),
    Fail(JobId, Option<WorkflowIx>),
    Claim(JobId),
    Schedule(JobId),
    Scale(WorkflowKey),
    Expire(PartId),
    Ran(JobId),
    Save(ShardId),
}

impl Intent {
    /// The intent of a command.
    pub fn of(command: &ManagerCommand) -> Self {
        let key = |part: &PartId, workflow: &WorkflowIx| WorkflowKey {
            job: part.job,
            workflow: *workflow,
        };
        match command {
            ManagerCommand::Accept { part, .. } => Self::Accept(part.job),
            ManagerCommand::Begin { part, .. } => Self::Begin(part.job),
            ManagerCommand::Cancel { part, workflow, .. } => Self::Cancel(*part, *workflow),
            ManagerCommand::Split { part, workflow, .. } => Self::Split(key(part, workflow)),
            ManagerCommand::Assign { shard, .. } => Self::Assign(*shard),
            ManagerCommand::Started { part, workflow, .. } => Self::Started(key(part, workflow)),
            ManagerCommand::ItemsReserved { part, workflow, .. } => {
                Self::ItemsReserved(key(part, workflow))
            }
            ManagerCommand::EndRun { run, .. } => Self::EndRun(run.shard),
            ManagerCommand::EndWorkflow { part, workflow, .. } => {
                Self::EndWorkflow(key(part, workflow))
            }
            ManagerCommand::Close { part } => Self::Close(part.job),
            ManagerCommand::Fail { part, workflow, .. } => Self::Fail(part.job, *workflow),
            ManagerCommand::Claim { part, .. } => Self::Claim(part.job),
            ManagerCommand::Schedule { part, .. } => Self::Schedule(part.job),
            ManagerCommand::Scale { part, workflow, .. } => Self::Scale(key(part, workflow)),
            ManagerCommand::Expire { part, .. } => Self::Expire(*part),
            ManagerCommand::Save { run, .. } => Self::Save(run.shard),
            ManagerCommand::Ran { part, .. } => Self::Ran(part.job),
        }
    }

    /// Whether one of these ends, cancels or moves a run of a part.
    pub fn any_ends(in_flight: &BTreeSet<Self>, part: PartId, run: RunId) -> bool {
        let workflow = Some(run.shard.workflow);
        let ends = [
            Self::EndRun(run.shard),
            Self::Cancel(part, None),
            Self::Cancel(part, workflow),
            Self::Fail(part.job, None),
            Self::Fail(part.job, workflow),
        ];
        !in_flight.is_empty() && ends.iter().any(|intent| in_flight.contains(intent))
    }
}
