//! plan-shape: what a target sees is the plan's curve. Every run starts what its plan asks for
//! whenever it may, and a job accounts for all that was planned. Who leaves lets the VUs of closed
//! loops finish.
//!
//! Watches what each run owed, and when it was idle or starved: ground truth that is kept beside
//! its pacer (`engine::duty`). Holds what runs say of being held up. Speaks at the end.

use std::collections::BTreeMap;

use hyperscale_core::ids::RunId;
use hyperscale_core::invariant::Inv;
use hyperscale_core::report::{JobResult, JobStatus, LossKind, WorkflowStatus};
use hyperscale_core::wire::Message;

use super::hunger::unexcused_ns;
use super::{Judgement, Oracle, View, broken};
use crate::clients::SimClient;
use crate::faults::{Class, Fault};
use crate::ids::HostIx;
use crate::layout::Group;
use crate::truth::RunTruth;

/// So long a run may be starved, nanoseconds: what it may do is raised when it asks.
const STARVED_NS: u64 = 1_000_000_000;

/// So long after a fault managers may still be busy with it, nanoseconds.
const DISTURBED_NS: u64 = 15_000_000_000;

/// Plan time follows the manager's clock by so much; a worker whose clock is faster yet runs ahead
/// into its ceiling.
const SLEWED_PPM: i32 = 50_000;

#[derive(Debug, Default)]
pub(super) struct PlanShape {
    /// For how long each run says in its last word that it was held up, nanoseconds.
    declared: BTreeMap<RunId, u64>,
}

impl Oracle for PlanShape {
    const INV: Inv = Inv::PlanShape;
    const RESTS_ON_CLOCKS: bool = true;

    fn on_sent(&mut self, _: &View<'_>, _: HostIx, msg: &Message) -> Judgement {
        if let Message::Final(end) = msg {
            let spans =
                end.parked.iter().map(|span| span.until.as_nanos().abs_diff(span.from.as_nanos()));
            self.declared.insert(end.run, spans.sum());
        }
        Ok(())
    }

    fn on_over(&mut self, view: &View<'_>) -> Judgement {
        view.truth.runs.iter().try_for_each(|run| self.on_run(view, run))?;
        view.sim_clients.iter().try_for_each(|sim_client| match &sim_client.result {
            Some(result) => self.on_result(view, sim_client, result),
            None => Ok(()),
        })
    }
}

impl PlanShape {
    fn on_run(&mut self, view: &View<'_>, run: &RunTruth) -> Judgement {
        if run.permitted.is_none() {
            return Ok(());
        }
        view.judge(1);
        if run.hasty && is_leaving(view, run) {
            let what = format!("{:?} was given away and its VUs were cut off", run.run);
            return broken(Self::INV, what);
        }
        let shape = run.shape;
        let executor = &view.truth.workflows[run.workflow].executor;
        let is_open_loop = executor.is_open_loop();
        let starved: u64 = run.hungers.iter().map(|(from, until)| until - from).sum();
        let is_starved = starved > STARVED_NS;
        let struck =
            |is: &dyn Fn(&Fault) -> bool| view.script.faults().iter().any(|(_, fault)| is(fault));
        // Its node cannot time what happens while it stands still.
        let is_timed =
            !struck(&|fault| matches!(fault, Fault::Pause { host, .. } if *host == run.host));
        let longest = run.hungers.iter().map(|(from, until)| until - from).max().unwrap_or(0);
        let is_unsaid = |declared: &u64| longest > 2 * STARVED_NS && *declared < longest / 2;
        // Counted rounds move only once every VU has come to the ceiling, however long that takes.
        let is_moving = executor.works_in_rounds()
            && struck(&|fault| matches!(fault, Fault::Drain { host, .. } if *host == run.host));
        let is_short = match is_open_loop {
            _ if is_timed && self.declared.get(&run.run).is_some_and(is_unsaid) => true,
            true => (shape.missed > 0 || is_starved) && is_led(view, run),
            false => is_starved && !is_moving && unexcused_ns(view, run) > STARVED_NS,
        };
        let is_idle = shape.idle + shape.unexcused + shape.astray + shape.forgotten > 0;
        if is_idle || is_short {
            let starved = starved / 1_000_000;
            let what = format!(
                "{:?} does less than its share: {shape:?}, starved for {starved} ms",
                run.run
            );
            return broken(Self::INV, what);
        }
        Ok(())
    }

    fn on_result(
        &mut self,
        view: &View<'_>,
        sim_client: &SimClient,
        result: &JobResult,
    ) -> Judgement {
        let planned = sim_client.spec.plan.workflows.iter();
        for (workflow, of) in planned.zip(result.result.workflows.iter()) {
            let planned = workflow.executor.planned_items();
            let planned = planned.filter(|_| !view.may_lack(result.job, of.workflow));
            let Some(planned) = planned.filter(|_| of.status == WorkflowStatus::Completed) else {
                continue;
            };
            view.judge(1);
            let ended = of.totals.iterations + of.totals.warm_up.iterations;
            let told = ended + of.totals.interrupted + of.totals.dropped;
            let unreported = of.losses.iter().filter(|loss| loss.kind == LossKind::Unreported);
            let declared = unreported.map(|loss| loss.items).fold(0, u64::saturating_add);
            // What repeats is begun anew where a run was lost, or all of it is declared, and what
            // that run did counts too.
            let lacks =
                |shard| workflow.repeats && of.losses.iter().any(|loss| loss.shard == shard);
            let again = view.truth.repeated((result.job, of.workflow), lacks);
            // What a lost run did beyond its last report is declared as a bound.
            if told > planned + again || told.saturating_add(declared) < planned {
                let what = format!(
                    "{:?}/{}: {planned} planned, {told} issued or dropped, {declared} declared",
                    result.job, workflow.name
                );
                return broken(Self::INV, what);
            }
        }
        Ok(())
    }
}

/// Whether a run was stopped because its worker was leaving: its job went on to its end, and the
/// worker had the memory and the time for it. The form of the older minor has no word for a run
/// that is to end what it began.
fn is_leaving(view: &View<'_>, run: &RunTruth) -> bool {
    if view.case.has(Class::Skew) {
        return false;
    }
    // A slow clock shows one instant for two true nanoseconds.
    let over = run.over.map_or(u64::MAX, |over| over + 1);
    let before = view.script.faults().iter().filter(|(at, _)| *at <= over);
    let (mut drains, mut strains) = (false, false);
    for (_, fault) in before {
        drains |= matches!(fault, Fault::Drain { host, .. } if *host == run.host);
        strains |=
            matches!(fault, Fault::Strain { host, .. } | Fault::Quit { host } if *host == run.host);
    }
    let results = view.sim_clients.iter().filter_map(|sim_client| sim_client.result.as_ref());
    let mut of_job = results.filter(|result| result.job == run.run.shard.job);
    drains && !strains && of_job.any(|result| result.status == JobStatus::Completed)
}

/// Whether nothing kept the managers of a run from saying in time how far an open loop may go: what
/// they said last reaches beyond the end of its permit.
fn is_led(view: &View<'_>, run: &RunTruth) -> bool {
    let managers = view.case.layout.managers(run.datacenter);
    let drift = |host: HostIx| view.case.clocks[usize::from(host)].drift_ppm;
    let is_near = |manager: HostIx| match view.case.has(Class::Swerve) {
        true => drift(run.host).abs() + drift(manager).abs() <= SLEWED_PPM,
        false => drift(run.host) - drift(manager) <= SLEWED_PPM,
    };
    let is_manager = |host: &HostIx| managers.contains(host);
    let leads = |group: &Group| group.datacenter() == Some(run.datacenter);
    let disturbs = |fault: &Fault| match fault {
        Fault::Crash { host, .. }
        | Fault::Replace { host, .. }
        | Fault::Drain { host, .. }
        | Fault::Leave { host, .. }
        | Fault::Pause { host, .. }
        | Fault::SlowSync { host, .. }
        | Fault::Drag { host, .. }
        | Fault::FailSync { host, .. } => is_manager(host),
        Fault::CrashLeader { group, .. }
        | Fault::Depose { group, .. }
        | Fault::Forget { group, .. } => leads(group),
        Fault::Cut { links, .. } => {
            links.iter().any(|(a, b)| is_manager(&a.host()) || is_manager(&b.host()))
        }
        Fault::Heal { .. }
        | Fault::Quit { .. }
        | Fault::Strain { .. }
        | Fault::Slow { .. }
        | Fault::Spoil { .. }
        | Fault::Operate { .. }
        | Fault::Accost { .. } => false,
    };
    let (from, until) = (run.prepared, run.license_end());
    let is_calm =
        |(at, fault): &(u64, Fault)| !disturbs(fault) || *at > until || at + DISTURBED_NS < from;
    managers.clone().all(is_near) && view.script.faults().iter().all(is_calm)
}
