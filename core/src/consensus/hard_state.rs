//! What a voter has bound itself to: its term, its vote in it, and how long it keeps silence.
//!
//! A voter votes once per term, durably. Does not do: say who may lead.

use std::time::Duration;

use super::config::ConsensusConfig;
use crate::ids::{DiskId, Lsn, Term};
use crate::journal::Record;
use crate::machine::Cx;

/// Term and vote of a voter.
#[derive(Clone, Debug, Default)]
pub(super) struct HardState {
    /// The term.
    pub(super) term: Term,
    /// The vote in it.
    pub(super) vote: Option<DiskId>,
    /// No answer that may still count promised a longer silence; `None`: than the default.
    pub(super) silence: Option<Duration>,
    /// The newest record of these.
    pub(super) lsn: Lsn,
}

impl HardState {
    /// The longest silence that an answer of this disk, which may still count, has promised.
    pub(super) fn silence(&self) -> Duration {
        self.silence.unwrap_or(ConsensusConfig::SILENCE)
    }

    /// Tells later boots which silence they owe: a longer one before it is promised, a shorter one
    /// only when the longer is over.
    pub(super) fn keep_silence(&mut self, cx: &mut Cx<'_>, silence: Duration) {
        if silence != self.silence() {
            (self.silence, self.lsn) = (Some(silence), cx.out.append(Record::Silence(silence)));
        }
    }

    /// Folds a record: a lower term is old news, and a vote is cast once.
    pub(super) fn replay(&mut self, lsn: Lsn, term: Term, vote: Option<DiskId>) {
        if term > self.term {
            (self.term, self.vote, self.lsn) = (term, vote, lsn);
        } else if term == self.term && self.vote.is_none() {
            (self.vote, self.lsn) = (vote, lsn);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_vote_is_cast_once_per_term_and_a_lower_term_changes_nothing() {
        let [one, two] = [1, 2].map(|disk| Some(DiskId::new(disk)));
        let mut hard_state = HardState::default();
        hard_state.replay(Lsn::new(1), Term::new(3), None);
        hard_state.replay(Lsn::new(2), Term::new(3), one);
        hard_state.replay(Lsn::new(3), Term::new(3), two);
        hard_state.replay(Lsn::new(4), Term::new(2), two);
        assert_eq!(
            (hard_state.term, hard_state.vote, hard_state.lsn),
            (Term::new(3), one, Lsn::new(2))
        );
        hard_state.replay(Lsn::new(5), Term::new(4), two);
        assert_eq!(
            (hard_state.term, hard_state.vote, hard_state.lsn),
            (Term::new(4), two, Lsn::new(5))
        );
    }
}
