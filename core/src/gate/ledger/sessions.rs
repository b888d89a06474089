//! The sessions of gates: one of each at most.

use serde::{Deserialize, Serialize};

use super::applied::Applied;
use crate::bounded::BoundedMap;
use crate::gate::models::Session;
use crate::ids::{LogIndex, NodeId};
use crate::invariant::{Inv, Violation};
use crate::limits::SESSIONS_MAX;

/// Every gate with its session.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(super) struct SessionTable(BoundedMap<NodeId, Session, SESSIONS_MAX>);

impl SessionTable {
    pub(super) fn all(&self) -> impl Iterator<Item = (NodeId, Session)> {
        self.0.iter().map(|(gate, session)| (*gate, *session))
    }

    pub(super) fn of(&self, gate: NodeId) -> Option<Session> {
        self.0.get(&gate).copied()
    }

    pub(super) fn holder(&self, session: LogIndex) -> Option<NodeId> {
        self.all().find(|(_, held)| held.index == session).map(|(gate, _)| gate)
    }

    pub(super) fn enrol(&mut self, gate: NodeId, session: Session) -> Applied {
        let is_same = |held: &&mut Session| (held.disk, held.boot) == (session.disk, session.boot);
        if let Some(held) = self.0.value_mut(&gate).filter(is_same) {
            held.ttl = held.ttl.max(session.ttl);
        }
        let held = self.of(gate);
        if held.is_some_and(|held| held.disk != session.disk || held.boot >= session.boot) {
            return Applied::Overtaken;
        }
        match self.0.insert(gate, session) {
            Ok(_) => Applied::Enrolled(gate),
            Err(_) => Applied::Full,
        }
    }

    pub(super) fn expire(&mut self, session: LogIndex) -> Applied {
        let Some(gate) = self.holder(session) else { return Applied::Overtaken };
        self.0.remove(&gate);
        Applied::Expired(gate)
    }

    pub(super) fn check(&self) -> Result<(), Violation> {
        for (gate, session) in self.all() {
            let twin = |other: &Session| other.index == session.index || other.disk == session.disk;
            if self.0.values().filter(|other| twin(other)).count() != 1 {
                let detail = format!("{gate} shares {session:?} with another gate");
                return Err(Violation::new(Inv::OwnerSingle, detail));
            }
        }
        Ok(())
    }
}
