//! Questions of clients: answered from what is known, which changes by none of them.

use crate::api::{
    ClusterView, Explanation, FlowView, JobSummary, MemberView, Refusal, Reply, SessionView,
};
use crate::gate::dispatch::Asked;
use crate::gate::jobs::Jobs;
use crate::gate::ledger::GateLedger;
use crate::gate::models::{Job, Part};
use crate::gate::peers::Peers;
use crate::gate::queue::positions;
use crate::gate::state::{Committed, epoch};
use crate::gate::{routing, stats};
use crate::ids::{JobId, WorkflowIx};
use crate::limits;
use crate::machine::Cx;
use crate::membership::Standing;
use crate::replica::Replica;
use crate::stat::Stat;
use crate::time::Instant;

pub(super) fn list(ledger: &GateLedger) -> Reply {
    let waiting = positions(ledger);
    let jobs = ledger.jobs().rev().map(|(id, job)| JobSummary {
        position: waiting.get(&id).copied(),
        ..stats::summary(id, job)
    });
    Reply::Jobs(jobs.collect())
}

pub(super) fn status(now: Instant, committed: Committed<'_>, jobs: &Jobs, id: JobId) -> Reply {
    let Some(job) = committed.ledger.job(id) else { return archived(committed, id) };
    let place = jobs.place(now, committed.ledger, id);
    Reply::Status(Box::new(jobs.reports.view(id, job, place)))
}

pub(super) fn result(committed: Committed<'_>, id: JobId) -> Reply {
    let Some(job) = committed.ledger.job(id) else { return archived(committed, id) };
    job.result().map_or(Reply::Refused(Refusal::NotEnded(job.status)), Reply::Result)
}

pub(super) fn watch(
    cx: &mut Cx<'_>,
    committed: Committed<'_>,
    jobs: &mut Jobs,
    id: JobId,
    after: u64,
) -> Reply {
    let Some(job) = committed.ledger.job(id) else { return absent(committed, id) };
    if let Some(refusal) = elsewhere(cx, committed, jobs, id, job) {
        return Reply::Refused(refusal);
    }
    let place = jobs.place(cx.now(), committed.ledger, id);
    let view = jobs.reports.view(id, job, place);
    jobs.reports.watch.backlog(epoch(job), after, view)
}

pub(super) fn stats(
    cx: &mut Cx<'_>,
    committed: Committed<'_>,
    jobs: &Jobs,
    id: JobId,
    width: u32,
) -> Reply {
    let Some(job) = committed.ledger.job(id) else { return archived(committed, id) };
    if let Some(archive) = job.archive {
        return Reply::Archived(archive);
    }
    // Until then whoever owned it last has what it measured over time.
    let has_lines = || {
        let all = (0..limits::WORKFLOWS_MAX).filter_map(|ix| u16::try_from(ix).ok());
        all.map(WorkflowIx::new).any(|ix| jobs.reports.line(id, ix).is_some())
    };
    let is_over = job.status.is_terminal() && !has_lines();
    let refusal = match committed.elsewhere(job).filter(|_| is_over) {
        Some(gate) => Some(Refusal::Elsewhere { gate }),
        None => (is_over && has_load(job)).then_some(Refusal::StatsLost(id)),
    };
    match refusal.or_else(|| elsewhere(cx, committed, jobs, id, job)) {
        Some(refusal) => Reply::Refused(refusal),
        None => jobs.reports.pull(cx, id, job, width),
    }
}

/// Whether anything was measured.
fn has_load(job: &Job) -> bool {
    let result = job.result();
    let workflows = result.iter().flat_map(|result| &result.result.workflows);
    workflows.flat_map(|workflow| &workflow.totals.steps).any(|step| step.tried() > 0)
}

/// What the owner of a live job alone can say is not said here, if that is another.
fn elsewhere(
    cx: &mut Cx<'_>,
    committed: Committed<'_>,
    jobs: &Jobs,
    id: JobId,
    job: &Job,
) -> Option<Refusal> {
    if job.status.is_terminal() || jobs.acts_for(committed.ledger, id) {
        return None;
    }
    let Some(gate) = committed.elsewhere(job) else { return Some(Refusal::NotReady) };
    cx.count(Stat::WatchRedirected);
    Some(Refusal::Elsewhere { gate })
}

pub(super) fn explain(now: Instant, committed: Committed<'_>, jobs: &Jobs, id: JobId) -> Reply {
    let Some(job) = committed.ledger.job(id) else { return absent(committed, id) };
    let unplaced = |part: &Part| part.offer.is_none() && part.end.is_none();
    let reason = if !job.reason.is_empty() {
        job.reason.clone()
    } else if let Some(place) = jobs.place(now, committed.ledger, id) {
        place.reason
    } else if job.parts.iter().any(unplaced) {
        let standings = jobs.health.standings(now);
        routing::obstacles(&standings, Asked::by(job).ask()).unwrap_or_default()
    } else {
        String::new()
    };
    Reply::Explained(Box::new(Explanation {
        job: id,
        name: job.name.clone(),
        status: job.status,
        reason,
        decisions: job.decisions.iter().cloned().collect(),
    }))
}

pub(super) fn cluster(
    now: Instant,
    replica: &Replica<GateLedger>,
    peers: &Peers,
    jobs: &Jobs,
    flow: FlowView,
) -> Reply {
    let (ledger, group) = (replica.ledger(), replica.group());
    let me = group.me().node;
    let members = group.membership().members().map(|member| MemberView {
        node: member.node,
        disk: member.disk,
        votes: group.membership().is_voter(member.disk),
        standing: if member.node == me { Standing::Alive } else { peers.standing_of(member.node) },
    });
    let owned = |session| {
        let owned = ledger.live().filter(|(_, job)| job.owner.session == session);
        u32::try_from(owned.count()).unwrap_or(u32::MAX)
    };
    let sessions = ledger.sessions().map(|(gate, held)| SessionView {
        gate,
        session: held.index,
        jobs: owned(held.index),
    });
    Reply::Cluster(Box::new(ClusterView {
        ready: jobs.session().is_some(),
        gate: me,
        leader: group.leader(),
        term: group.term(),
        members: members.collect(),
        sessions: sessions.collect(),
        datacenters: jobs.health.standings(now),
        workers: jobs.health.workers(),
        flow,
    }))
}

/// A job that is not here, of which there may be an archive.
fn archived(committed: Committed<'_>, id: JobId) -> Reply {
    let archive = committed.ledger.archive(id).map(Reply::Archived);
    archive.unwrap_or_else(|| absent(committed, id))
}

fn absent(committed: Committed<'_>, id: JobId) -> Reply {
    Reply::Refused(committed.ledger.absence(id))
}
