//! The envelope of everything a member says.

use std::time::Duration;

use super::command::Command;
use super::{Body, Member, Message};
use crate::ids::{DiskId, GroupId, Lsn, NodeId, Term};
use crate::machine::Cx;

/// Who speaks, in which term and boot, and the records of both.
#[derive(Clone, Copy, Debug)]
pub(super) struct Envelope {
    pub(super) group: GroupId,
    pub(super) from: Member,
    pub(super) term: Term,
    pub(super) silence: Duration,
    pub(super) hard_state: Lsn,
    pub(super) booted: Lsn,
}

impl Envelope {
    /// Sends what promises nothing beside the term: it rests on the hard state, so that a slow sync
    /// of entries stops neither heartbeats nor their answers.
    pub(super) fn send<C: Command>(&self, cx: &mut Cx<'_>, to: Member, body: Body<C>) {
        self.send_after(cx, Lsn::new(0), to, body);
    }

    /// Sends what also promises that the journal is durable up to `lsn`.
    pub(super) fn send_after<C: Command>(
        &self,
        cx: &mut Cx<'_>,
        lsn: Lsn,
        to: Member,
        body: Body<C>,
    ) {
        let Self { group, from, term, silence, hard_state, .. } = *self;
        let message = C::message(Message { group, from, to: to.disk, term, silence, body });
        cx.out.send_resting_on(hard_state.max(lsn), to.node, message);
    }

    /// Sends what names this boot: it rests on the boot's record, or the next boot could have the
    /// same number.
    pub(super) fn send_as_boot<C: Command>(&self, cx: &mut Cx<'_>, to: Member, body: Body<C>) {
        self.send_after(cx, self.booted, to, body);
    }

    /// Speaks to a node whose disk is not known.
    pub(super) fn call<C: Command>(&self, cx: &mut Cx<'_>, to: NodeId, body: Body<C>) {
        self.send(cx, Member { node: to, disk: DiskId::default() }, body);
    }
}
