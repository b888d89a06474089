//! Nodes that are who they say they are, and say what is not so. They know all that their victim
//! knows. Every lie is one that the victim can tell from the truth, so no promise is waived.

use std::time::Duration;

use hyperscale_core::consensus::{Command, Group, Member};
use hyperscale_core::ids::{DiskId, Fence, GroupId, JobId, LogIndex, NodeId, PartId, RunId, Term};
use hyperscale_core::input::Input;
use hyperscale_core::manager::models::Run;
use hyperscale_core::manager::{Manager, ManagerCommand};
use hyperscale_core::plan::PlanTime;
use hyperscale_core::time::Instant;
use hyperscale_core::wire::{CancelPart, Claim, Final, Message, RunEnd};

use super::strangers::said;
use crate::host::{GroupView, Host};
use crate::hosts::Hosts;
use crate::ids::HostIx;

/// The entry that liars name, and that no log has.
pub const FORGED: LogIndex = LogIndex::new(u64::MAX);
/// Jobs are numbered by entries: so many of the next are cancelled.
pub const JOBS_AHEAD: u64 = 24;
/// A run with so much time left has not completed, by any clock within the bound.
const TOO_EARLY: Duration = Duration::from_millis(2_100);

type Lie = (NodeId, Message);
/// What the clock of a node says, and how far clocks may drift.
type Now = (Instant, u32);

/// What a leader is told, whose clock says `now`; `liar` is a node that the layout does not have.
pub fn lies(hosts: &Hosts, to: HostIx, (liar, now): (NodeId, Now), bits: u64) -> Vec<Input> {
    let Some(node) = hosts[to].node().filter(|node| node.leads() && hosts[to].is_awake()) else {
        return Vec::new();
    };
    let lies = match (node.manager(), bits >> 32 & 7) {
        (None, _) => node.gate().map(|gate| of_peer(gate.group(), bits)).unwrap_or_default(),
        (Some(manager), 0 | 1) => of_peer(manager.group(), bits),
        (Some(manager), 2) => future_cancels(hosts, manager, liar),
        (Some(manager), 3) => foreign_claims(manager, liar),
        (Some(manager), 4) => runs(manager).map(|run| completed(liar, run)).collect(),
        (Some(manager), _) => {
            let early = runs(manager).find(|(id, _)| is_early(manager, *id, now));
            early.map(|run| completed(run.1.worker, run)).into_iter().collect()
        }
    };
    lies.into_iter().map(|(from, msg)| Input::Received { from, msg: Box::new(msg) }).collect()
}

/// Another member speaks in the last of all terms, or with a disk that is no member.
fn of_peer<C: Command>(group: &Group<C>, bits: u64) -> Vec<Lie> {
    let (view, mut voters) = (GroupView::of(group), group.membership().voters.iter());
    let Some(peer) = voters.find(|voter| **voter != view.me) else { return Vec::new() };
    let (from, term) = match bits >> 40 & 1 {
        0 => (*peer, Term::new(u64::MAX)),
        _ => (Member { disk: DiskId::new(bits | 1), ..*peer }, view.term.next()),
    };
    // Appends and votes: a peer may well ask to be let in.
    let kind = if bits >> 41 & 1 == 0 { 15 } else { 2 };
    vec![(from.node, said::<C>(from, &view, term, kind))]
}

fn future_cancels(hosts: &Hosts, manager: &Manager, liar: NodeId) -> Vec<Lie> {
    let gates = hosts.iter().filter_map(Host::node).filter_map(|node| node.gate());
    let Some(group) = gates.map(|gate| gate.group()).find(|group| group.leads()) else {
        return Vec::new();
    };
    let (fence, last) = (group.fence(FORGED), group.last().get());
    // The gate that leads by its own view may have been overtaken.
    let is_new = |part: &PartId| {
        let accepts = |of| matches!(of, &ManagerCommand::Accept { part: of, .. } if of == *part);
        let is_coming = manager.group().uncommitted().any(|(_, command)| accepts(command));
        !is_coming && manager.ledger().of_job(part.job).is_none()
    };
    let part = |job| PartId { job: JobId::new(job), part: Default::default() };
    let cancel = |part| (liar, CancelPart { part, fence, workflow: None, everything: true }.into());
    (last + 1..=last + JOBS_AHEAD).map(part).filter(is_new).map(cancel).collect()
}

fn foreign_claims(manager: &Manager, liar: NodeId) -> Vec<Lie> {
    let fence = Fence { group: GroupId::new(u64::MAX), index: FORGED };
    manager.ledger().parts().map(|part| (liar, Claim { part: part.id, fence }.into())).collect()
}

fn runs(manager: &Manager) -> impl Iterator<Item = (RunId, &Run)> {
    manager.runs().filter(|(_, run)| run.ended.is_none())
}

/// Whether a leader knows that a run has not completed: it has led since the workflow began, whose
/// time is far from over.
fn is_early(manager: &Manager, id: RunId, (now, drift_ppm): Now) -> bool {
    let (group, ix) = (manager.group(), id.shard.workflow);
    let Some(part) = manager.ledger().of_job(id.shard.job) else { return false };
    let (Some(planned), Some(state)) = (part.planned(ix), part.workflow(ix)) else { return false };
    let is_own = state.shards.iter().all(|shard| {
        let term = shard.run.as_ref().and_then(|run| group.term_at(run.index));
        shard.assigns == 1 && term == Some(group.term())
    });
    let Some(at) = manager.plan_time(part.id, ix, now) else { return false };
    let drifted = at.elapsed() * 2 * drift_ppm / (1_000_000 - drift_ppm);
    let is_far =
        planned.planned_span().is_some_and(|span| at.elapsed() + drifted + TOO_EARLY < span);
    is_own && is_far && !planned.may_give_up()
}

fn completed(from: NodeId, (id, run): (RunId, &Run)) -> Lie {
    let (progress, parked, totals) = Default::default();
    let (end, plan_time) = (RunEnd::Completed, Some(PlanTime::at(Duration::from_secs(600))));
    (from, Final { boot: run.boot, run: id, end, progress, plan_time, parked, totals }.into())
}
