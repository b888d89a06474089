//! What a decision of the gates' leader is about.

use super::command::GateCommand;
use crate::directory::Amendment;
use crate::ids::{JobId, LogIndex, NodeId};

/// What a command is about; two commands of one intent are never in flight together.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Intent {
    /// A gate gets a session.
    Enrol(NodeId),
    /// A session ends.
    Expire(LogIndex),
    /// A job gets another owner.
    Own(JobId),
    /// The autopilot takes a step.
    Steer,
}

impl Intent {
    /// The intent of a command; `None` for what owners and clients decide, which is kept apart by
    /// what is under way for the job.
    pub fn of(command: &GateCommand) -> Option<Self> {
        match command {
            GateCommand::Enrol { gate, .. } => Some(Self::Enrol(*gate)),
            GateCommand::Expire { session } => Some(Self::Expire(*session)),
            GateCommand::Own { job, .. } => Some(Self::Own(*job)),
            GateCommand::Amend(amendment) => {
                matches!(**amendment, Amendment::Steer(..)).then_some(Self::Steer)
            }
            GateCommand::Create { .. }
            | GateCommand::Place { .. }
            | GateCommand::Begin { .. }
            | GateCommand::Cancel { .. }
            | GateCommand::EndPart { .. }
            | GateCommand::EndJob { .. }
            | GateCommand::Age { .. }
            | GateCommand::Admit { .. }
            | GateCommand::TurnBack { .. }
            | GateCommand::Schedule { .. }
            | GateCommand::Scale { .. }
            | GateCommand::Archive { .. }
            | GateCommand::Ran { .. } => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::DiskId;

    #[test]
    fn a_gate_is_enrolled_once_at_a_time_whatever_its_boot() {
        let enrol = |gate, boot| {
            let (gate, disk) = (NodeId::new(gate), DiskId::new(gate));
            Intent::of(&GateCommand::Enrol { gate, disk, boot, ttl: Default::default() })
        };
        assert_eq!(enrol(1, 1), enrol(1, 2));
        assert_ne!(enrol(1, 1), enrol(2, 1));
    }
}
