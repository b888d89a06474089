//! clean-slate: when all jobs have ended, per-job state is gone everywhere but in history.
//!
//! Watches every node. Holds since when all jobs have ended. Speaks once that is so for longer than
//! anything may be repeated, and at the end: then also of jobs that never were.

use hyperscale_core::ids::{JobId, PartId};
use hyperscale_core::invariant::Inv;
use hyperscale_core::lease::grantor_wait;
use hyperscale_core::manager::models::{Buried, Tombstone};

use super::{Judgement, Oracle, View, broken};
use crate::faults::{FORGED, JOBS_AHEAD};

#[derive(Debug, Default)]
pub(super) struct CleanSlate {
    since: Option<u64>,
}

impl Oracle for CleanSlate {
    const INV: Inv = Inv::CleanSlate;

    fn on_looked(&mut self, view: &View<'_>) -> Judgement {
        if !view.script.is_calm() || !view.sim_clients.iter().all(|client| client.is_done()) {
            return Ok(());
        }
        let since = *self.since.get_or_insert(view.now);
        let case = view.case;
        let wait = grantor_wait(case.lease.ttl, case.lease.drift_ppm) * 3;
        let resend = case.gate.resend_after.max(case.manager.resend_after) * 48;
        let bound = (wait + resend).as_nanos() as u64 * 2;
        if view.now > since + bound { judge(view) } else { Ok(()) }
    }

    fn on_over(&mut self, view: &View<'_>) -> Judgement {
        let is_due = view.script.is_calm() && view.sim_clients.iter().all(|one| one.is_done());
        view.judge(u64::from(is_due));
        if let Some(job) = barred(view) {
            return broken(Inv::CleanSlate, format!("a liar's cancel of {job} is kept against it"));
        }
        if is_due { judge(view) } else { Ok(()) }
    }
}

/// A job that a datacenter would refuse, since somebody cancelled it before there was one.
fn barred(view: &View<'_>) -> Option<JobId> {
    let layout = &view.case.layout;
    let groups = layout.gates().filter_map(|host| view.gate(host)).map(|gate| gate.group());
    let group = groups.max_by_key(|group| group.last())?;
    let forged = Tombstone { fence: group.fence(FORGED), buried: Buried::Expired };
    (1..=group.last().get() + JOBS_AHEAD).map(JobId::new).find(|job| {
        let part = PartId { job: *job, part: Default::default() };
        let mut managers = layout.all_managers().filter_map(|host| view.manager(host));
        managers.any(|(_, of)| of.ledger().tombstone(forged.fence.group, part) == Some(&forged))
    })
}

fn judge(view: &View<'_>) -> Judgement {
    match leftover(view) {
        Some(what) => broken(Inv::CleanSlate, format!("all jobs ended, but {what}")),
        None => Ok(()),
    }
}

/// What is left of any job outside history, in words.
pub(super) fn leftover(view: &View<'_>) -> Option<String> {
    let layout = &view.case.layout;
    // A member that does not lead shows it by its ledger alone.
    for host in layout.gates() {
        let Some(gate) = view.gate(host) else { continue };
        if gate.ledger().live_count() > 0 || (gate.leads() && !gate.is_idle()) {
            return Some(format!("{host} is not idle"));
        }
    }
    for host in layout.all_managers() {
        let Some((_, manager)) = view.manager(host) else { continue };
        if manager.ledger().parts().next().is_some() || (manager.leads() && !manager.is_idle()) {
            return Some(format!("{host} is not idle"));
        }
    }
    for host in layout.all_workers() {
        let place = &view.hosts[host];
        let Some(worker) = view.worker(host) else { continue };
        let runs = worker.runs().count();
        if runs > 0 || place.engine.runs() > 0 {
            return Some(format!("{host} holds {runs} runs"));
        }
    }
    None
}
