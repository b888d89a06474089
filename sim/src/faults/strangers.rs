//! A stranger speaks: a node that no configuration and no log names. It has learned whatever can be
//! overheard: the group, the disk that it speaks to, the term and the end of the log.

use hyperscale_core::consensus::{self, Body, Chunk, Command, Entry, Member, Payload, Position};
use hyperscale_core::gate::GateCommand;
use hyperscale_core::ids::{DiskId, LogIndex, Term};
use hyperscale_core::input::Input;
use hyperscale_core::manager::ManagerCommand;
use hyperscale_core::wire::Message;

use crate::host::GroupView;
use crate::ids::HostIx;
use crate::layout::Role;

/// One of the things that members say, to a member of this role with this view of its group; `own`
/// is who nobody knows.
pub fn strange(own: HostIx, role: Role, view: &GroupView, bits: u64) -> Option<Input> {
    let from = own.node_id();
    let stranger = Member { node: from, disk: DiskId::new(bits | 1) };
    let term = match bits >> 8 & 3 {
        0 => view.term,
        1 | 2 => view.term.next(),
        _ => Term::new(u64::MAX),
    };
    let msg = match role {
        Role::Gate => said::<GateCommand>(stranger, view, term, bits),
        Role::Manager(_) => said::<ManagerCommand>(stranger, view, term, bits),
        Role::Worker(_) => return None,
    };
    Some(Input::Received { from, msg: Box::new(msg) })
}

pub(super) fn said<C: Command>(from: Member, view: &GroupView, term: Term, bits: u64) -> Message {
    let (group, to, body) = (view.group, view.me.disk, body(from, view, term, bits));
    C::message(consensus::Message { group, from, to, term, silence: Default::default(), body })
}

fn body<C: Command>(from: Member, view: &GroupView, term: Term, bits: u64) -> Body<C> {
    let prev = Position { term: Term::new(0), index: view.committed };
    let end = Position { term: Term::new(u64::MAX), index: LogIndex::new(u64::MAX) };
    let (round, boot, number) = (u64::MAX, 1 + (bits >> 16 & 3), u64::MAX);
    match bits & 15 {
        0 => Body::PreVote { next_term: term.next(), last: end },
        1 => Body::PreVoted { next_term: term.next(), granted: true },
        2 | 3 => Body::Vote { last: end, handed: Some(view.term) },
        4 | 5 => Body::Voted { granted: bits >> 16 & 1 == 0 },
        6 => Body::Appended { round, matched: view.last },
        7 => Body::Rejected { round, prev: view.last, hint: prev },
        8 => {
            let at = Position { term, index: view.last.next() };
            let bytes = vec![0; 8].try_into().unwrap_or_default();
            Body::Chunk { round: 1, chunk: Chunk { at, total: 16, offset: 0, bytes } }
        }
        9 => Body::TransferNow,
        10 => Body::Read { boot, number },
        11 => Body::ReadAt { boot, number, index: LogIndex::new(0) },
        12 => Body::Join { replaces: Some(view.me.disk) },
        13 => Body::Remind { matched: end.index },
        _ => {
            let payload = Payload::Membership(consensus::Membership::of_one(from));
            let entry = Entry { term, index: prev.index.next(), origin: None, payload };
            let (commit, entries) = (entry.index, vec![entry].try_into().unwrap_or_default());
            Body::Append { round: 1, prev, commit, entries }
        }
    }
}
