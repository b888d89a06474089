//! load-resumes: after a worker's death the missing load is back within `ttl x (1 + drift) / (1 -
//! drift)^2 + 1 s`, if others had room and nothing else was in the way; if no other lived, one
//! second after a worker came back, however long that took.
//!
//! Watches deaths and starts of workers. Holds the runs whose worker died while it issued. Speaks
//! at the end.

use hyperscale_core::ids::{JobId, Lsn, WorkflowIx};
use hyperscale_core::invariant::Inv;
use hyperscale_core::manager::ManagerCommand;
use hyperscale_core::plan::{Executor, OnWorkerLoss, Priority, THREAD_ROOM};

use super::{Judgement, ManagerEntry, Oracle, View, broken};
use crate::faults::{Class, Fault};
use crate::host::Host;
use crate::ids::{DatacenterIx, HostIx};

#[derive(Clone, Copy, Debug)]
struct Death {
    at: u64,
    place: usize,
    /// Nobody else lived: when a worker came back.
    back: Option<Option<u64>>,
}

#[derive(Debug, Default)]
pub(super) struct LoadResumes {
    deaths: Vec<Death>,
    /// Workflows that were given up, where and when.
    failed: Vec<(JobId, WorkflowIx, DatacenterIx, u64)>,
    /// When a job, or one of its workflows, was cancelled.
    cancelled: Vec<(JobId, Option<WorkflowIx>, u64)>,
}

impl Oracle for LoadResumes {
    const INV: Inv = Inv::LoadResumes;
    const RESTS_ON_CLOCKS: bool = true;

    fn on_crashed(&mut self, view: &View<'_>, host: HostIx) -> Judgement {
        if view.case.layout.is_worker(host) {
            self.on_death(view, host);
        }
        Ok(())
    }

    fn on_booted(&mut self, view: &View<'_>, host: HostIx, _: Lsn) -> Judgement {
        if view.case.layout.is_worker(host) {
            self.on_return(view, host);
        }
        Ok(())
    }

    fn on_manager_entry(&mut self, view: &View<'_>, entry: ManagerEntry<'_>) -> Judgement {
        if let ManagerCommand::Fail { part, workflow: Some(workflow), .. } = entry.command {
            self.failed.push((part.job, *workflow, entry.datacenter, view.now));
        } else if let ManagerCommand::Cancel { part, workflow, .. } = entry.command {
            self.cancelled.push((part.job, *workflow, view.now));
        }
        Ok(())
    }

    fn on_over(&mut self, view: &View<'_>) -> Judgement {
        let is_judged = |death: &&Death| !self.is_given_up(view, death);
        self.deaths.iter().filter(is_judged).try_for_each(|death| judge(view, *death))
    }
}

impl LoadResumes {
    fn on_death(&mut self, view: &View<'_>, host: HostIx) {
        let case = view.case;
        if case.target.stall.is_some() {
            return;
        }
        let blurred = [Class::Loss, Class::Spike, Class::Damage, Class::DriftBeyond];
        if blurred.iter().any(|class| case.has(*class)) || !is_quiet(view, host) {
            return;
        }
        let Some(datacenter) = case.layout.datacenter_of(host) else { return };
        let others = case.layout.workers(datacenter).filter(|other| *other != host);
        let others = others.map(|other| &view.hosts[other]);
        let awake: Vec<_> = others.filter(|place| place.is_awake()).collect();
        let idle = |place: &&Host| {
            let worker = place.node().and_then(|node| node.worker());
            worker.map_or(0, |worker| usize::from(worker.cores_idle()))
        };
        let idle: usize = awake.iter().map(idle).sum();
        let died: Vec<usize> = (0..view.truth.runs.len())
            .filter(|place| {
                let run = &view.truth.runs[*place];
                run.host == host && run.over == Some(view.now) && run.licensed_until > view.now
            })
            .collect();
        let alone = case.jobs.iter().all(|job| job.key == case.jobs[0].key);
        // Drawn plans never fill cores that offer all they have.
        let has_room = case.room == THREAD_ROOM || idle >= died.len() || awake.is_empty();
        if !died.is_empty() && has_room && alone {
            let back = awake.is_empty().then_some(None);
            self.deaths.extend(died.into_iter().map(|place| Death { at: view.now, place, back }));
        }
    }

    /// Whether the load has nothing to come back to: the target let shards of the workflow not
    /// begin until its retries were used up, or it was cancelled.
    fn is_given_up(&self, view: &View<'_>, death: &Death) -> bool {
        let run = &view.truth.runs[death.place];
        let shard = run.run.shard;
        let due = (death.at + bound_ns(view))
            .max(death.back.flatten().map_or(0, |at| at + 1_000_000_000));
        let mut cancels =
            self.cancelled.iter().filter(|(job, _, at)| *job == shard.job && *at <= due);
        if cancels.any(|(_, only, _)| only.is_none_or(|only| only == shard.workflow)) {
            return true;
        }
        let own = (shard.job, shard.workflow, run.datacenter);
        let mut failed = self.failed.iter().filter(|of| (of.0, of.1, of.2) == own);
        failed.any(|(.., at)| {
            let in_time = death.at..=death.at + bound_ns(view);
            let mut refused = view.truth.refused.iter();
            in_time.contains(at)
                && refused.any(|of| (of.0.job, of.0.workflow, of.1) == own && of.2 <= *at)
        })
    }

    fn on_return(&mut self, view: &View<'_>, host: HostIx) {
        let datacenter = view.case.layout.datacenter_of(host);
        let of = |death: &Death| view.truth.runs[death.place].datacenter;
        let waits = |death: &Death| death.back == Some(None) && Some(of(death)) == datacenter;
        if !is_quiet(view, host) {
            self.deaths.retain(|death| !waits(death));
        }
        for death in self.deaths.iter_mut().filter(|death| waits(death)) {
            death.back = Some(Some(view.now));
        }
    }
}

fn judge(view: &View<'_>, death: Death) -> Judgement {
    let run = &view.truth.runs[death.place];
    let bound = match death.back {
        None => bound_ns(view),
        Some(None) => return Ok(()),
        Some(Some(back)) => bound_ns(view).max(back + 1_000_000_000 - death.at),
    };
    let workflow = &view.truth.workflows[run.workflow];
    // A fast clock is through the plan sooner.
    let drift = u64::from(view.case.lease.drift_ppm);
    let planned = workflow.executor.planned_duration().as_nanos() as u64;
    let planned = planned / (1_000_000 + drift) * 1_000_000;
    let plan = &view.case.jobs[0].plan;
    // A free core beside an exclusive workflow is not free for another, nor the other way.
    let shared = plan.workflows.iter().all(|w| w.priority != Priority::Exclusive);
    let replaced = plan.on_worker_loss == OnWorkerLoss::Replace && shared;
    let started = workflow.started.get(&run.datacenter).copied();
    let Some(started) = started.filter(|_| replaced) else { return Ok(()) };
    // Only where the plan goes on well beyond the bound, and has a time of its own.
    let is_timed =
        !matches!(workflow.executor, Executor::PerVuIterations(_) | Executor::SharedIterations(_));
    if !is_timed || started + planned < death.at + bound + 200_000_000 {
        return Ok(());
    }
    let shard = run.run.shard;
    // The cluster was in time; the target let nothing begin.
    let in_time = death.at..=death.at + bound;
    let is_refused =
        |of: &(_, _, u64)| (of.0, of.1) == (shard, run.datacenter) && in_time.contains(&of.2);
    if view.truth.refused.iter().any(is_refused) {
        return Ok(());
    }
    let next = view
        .truth
        .runs
        .iter()
        .filter(|next| next.datacenter == run.datacenter && next.run.shard == shard)
        .filter_map(|next| next.permitted.filter(|at| *at >= death.at));
    view.judge(1);
    match next.min() {
        Some(at) if at - death.at <= bound => Ok(()),
        back => broken(
            Inv::LoadResumes,
            format!(
                "{:?} died at {} ns, its load was back at {back:?}, the bound is {} ms",
                run.run,
                death.at,
                bound / 1_000_000
            ),
        ),
    }
}

fn bound_ns(view: &View<'_>) -> u64 {
    let lease = view.case.lease;
    let (drift, million) = (u128::from(lease.drift_ppm), 1_000_000_u128);
    let ttl = lease.ttl.as_nanos();
    let wait = ttl * (million + drift) * million / (million - drift) / (million - drift);
    wait as u64 + 1_000_000_000
}

/// No other scheduled fault touches the wait for the replacement.
fn is_quiet(view: &View<'_>, host: HostIx) -> bool {
    let layout = &view.case.layout;
    let (now, until) = (view.now, view.now + bound_ns(view));
    let touches = |from: u64, span: u64| from < until && from + span + 1_000_000_000 > now;
    view.script.faults().iter().all(|(at, fault)| match fault {
        Fault::Crash { host, .. } if layout.is_gate(*host) => true,
        Fault::Crash { host: other, down, .. } => {
            let own = *other == host && *at <= now;
            own || !touches(*at, down.unwrap_or(until))
        }
        Fault::Pause { host, .. } if layout.is_gate(*host) => true,
        Fault::Pause { span, .. } | Fault::Drag { span, .. } | Fault::Cut { span, .. } => {
            !touches(*at, *span)
        }
        Fault::CrashLeader { group, down, .. } => {
            group.datacenter().is_none() || !touches(*at, *down)
        }
        Fault::Depose { group, patience, down, .. } => {
            group.datacenter().is_none() || !touches(*at, patience + down)
        }
        Fault::Forget { group, after, span, down, .. } => {
            group.datacenter().is_none() || !touches(*at, after + span + down)
        }
        Fault::Replace { down, .. } => !touches(*at, *down),
        // A worker at its limits has no core to spare, until its samples are old.
        Fault::Strain { .. } => !touches(*at, 12_000_000_000),
        Fault::Drain { patience, down, .. } => !touches(*at, patience + down),
        // An overloaded gate is nothing to a run, nor is a stranger.
        Fault::Heal { .. }
        | Fault::Quit { .. }
        | Fault::Leave { .. }
        | Fault::Slow { .. }
        | Fault::Operate { .. }
        | Fault::Accost { .. } => true,
        // What is damaged is noticed when somebody wants it.
        Fault::Spoil { .. } => {
            *at > until || view.case.jobs.iter().all(|job| job.plan.files().next().is_none())
        }
        // A slow or failing sync strikes at the next sync, whenever that is.
        Fault::SlowSync { host, .. } | Fault::FailSync { host, .. } => {
            !layout.is_manager(*host) || *at > until
        }
    })
}
