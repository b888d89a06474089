//! leader-per-term: at most one node leads a group in a term, and a majority of the voters of its
//! log has recorded durably that it votes for it. Nobody votes for a log that is older than its
//! own, on which log-matching rests.
//!
//! Watches every step of a member. Holds who led in each term. Speaks when somebody leads anew.

use std::collections::BTreeMap;

use hyperscale_core::consensus::{self, Body, Command, Member};
use hyperscale_core::ids::{DiskId, Lsn, Term};
use hyperscale_core::invariant::Inv;
use hyperscale_core::journal::Record;
use hyperscale_core::wire::Message;

use super::{Judgement, Oracle, View, broken};
use crate::ids::HostIx;
use crate::layout::Group;
use crate::true_log::HardState;

#[derive(Debug, Default)]
pub(super) struct LeaderPerTerm {
    leaders: BTreeMap<(Group, Term), DiskId>,
    /// Who was last asked for a vote by a candidate with an older log.
    unworthy: Option<(HostIx, Term, DiskId)>,
}

impl Oracle for LeaderPerTerm {
    const INV: Inv = Inv::LeaderPerTerm;

    fn on_received(
        &mut self,
        view: &View<'_>,
        host: HostIx,
        _: HostIx,
        msg: &Message,
    ) -> Judgement {
        let asked = match msg {
            Message::Gates(msg) => view.gate(host).and_then(|own| unworthy(own.group(), msg)),
            Message::Managers(msg) => {
                view.manager(host).and_then(|(_, own)| unworthy(own.group(), msg))
            }
            _ => None,
        };
        self.unworthy = asked.map(|(term, disk)| (host, term, disk));
        Ok(())
    }

    fn on_appended(&mut self, _: &View<'_>, host: HostIx, _: Lsn, record: &Record) -> Judgement {
        match record {
            Record::HardState { term, vote: Some(vote) }
                if self.unworthy == Some((host, *term, *vote)) =>
            {
                broken(Inv::LogMatching, format!("{host} votes for {vote:?}, whose log is older"))
            }
            _ => Ok(()),
        }
    }

    fn on_stepped(&mut self, view: &View<'_>, host: HostIx) -> Judgement {
        let Some(group) = view.case.layout.group_of(host) else { return Ok(()) };
        let leader = view.node(host).filter(|node| node.leads());
        let Some(own) = leader.and_then(|node| node.group()) else { return Ok(()) };
        let leader = self.leaders.entry((group, own.term)).or_insert(DiskId::new(0));
        if *leader == own.me.disk {
            return Ok(());
        }
        if leader.get() > 0 {
            let what = format!("{group:?}: {leader:?} and {:?} lead {:?}", own.me, own.term);
            return broken(Self::INV, what);
        }
        *leader = own.me.disk;
        let voters = view.true_log.electors(host, group, own.term).voters;
        let votes = voters.iter().filter(|voter| voted(view, voter, own.term, own.me.disk));
        let votes = votes.count();
        view.judge(u64::from(voters.len() > 1));
        if votes <= voters.len() / 2 {
            return broken(
                Self::INV,
                format!(
                    "{group:?}: {:?} leads {:?} by {votes} votes of {}",
                    own.me,
                    own.term,
                    voters.len()
                ),
            );
        }
        Ok(())
    }
}

/// The term and the candidate, if one asks for a vote whose log is older than this member's.
fn unworthy<C: Command>(
    own: &consensus::Group<C>,
    msg: &consensus::Message<C>,
) -> Option<(Term, DiskId)> {
    let Body::Vote { last, .. } = msg.body else { return None };
    ((last.term, last.index) < (own.term_at(own.last())?, own.last()))
        .then_some((msg.term, msg.from.disk))
}

/// Whether this disk holds durably that it votes so, or did when it was replaced.
fn voted(view: &View<'_>, voter: &Member, term: Term, whom: DiskId) -> bool {
    let place = HostIx::of(voter.node);
    let Some(host) = view.hosts.get(place) else { return false };
    let is_so = |hard_state: &HardState| hard_state.is_vote(term, whom);
    if host.disk().id() != voter.disk {
        return view.true_log.retired(voter.disk).iter().any(is_so);
    }
    let hard_states = view.true_log.hard_states(place).iter();
    hard_states.filter(|hard_state| hard_state.lsn <= host.disk().durable()).any(is_so)
}
