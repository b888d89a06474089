//! What jobs take of datacenters at most. Turns are given often and look at every job, so it is
//! reckoned once for each.

use std::collections::BTreeMap;

use crate::gate::ledger::GateLedger;
use crate::gate::models::Job;
use crate::ids::{JobId, LogIndex, PartIx};
use crate::limits::DATACENTERS_MAX;
use crate::plan::{Datacenters, Plan};

/// Thousandths of a core, by the place of a datacenter in the plan.
type Peaks = [u32; DATACENTERS_MAX];

/// A plan with its peaks.
#[derive(Debug)]
pub(super) struct Demand<'a> {
    pub(super) plan: &'a Plan,
    peaks: Peaks,
}

/// The peaks of live jobs, each with the entry that last scaled the job.
#[derive(Debug, Default)]
pub(super) struct Demands(BTreeMap<JobId, (Option<LogIndex>, Peaks)>);

impl<'a> Demand<'a> {
    pub(super) fn of(plan: &'a Plan) -> Self {
        let parts = match &plan.datacenters {
            Datacenters::Any(_) => 1,
            Datacenters::Named(sites) => sites.len(),
        };
        let mut peaks = [0; DATACENTERS_MAX];
        for (part, peak) in (0..).zip(&mut peaks).take(parts) {
            *peak = plan.peak(PartIx::new(part), |_| true);
        }
        Self { plan, peaks }
    }

    /// What its workflows that may run at the same time are expected to take in a datacenter.
    pub(super) fn peak_in(&self, datacenter: &str) -> u32 {
        let part = match &self.plan.datacenters {
            Datacenters::Any(_) => None,
            Datacenters::Named(sites) => sites.iter().position(|site| site.name == datacenter),
        };
        self.peaks.get(part.unwrap_or(0)).copied().unwrap_or(0)
    }
}

impl Demands {
    /// Learns those of jobs that are new or were scaled, and forgets those that have ended.
    pub(super) fn on_looked(&mut self, ledger: &GateLedger) {
        let known = |(id, job)| Some((id, (scaled(job), self.of(id, job)?.peaks)));
        self.0 = ledger.live().filter_map(known).collect();
    }

    /// Of a job that has a plan.
    pub(super) fn of<'a>(&self, id: JobId, job: &'a Job) -> Option<Demand<'a>> {
        let plan = job.plan.as_deref()?;
        let known = self.0.get(&id).filter(|(by, _)| *by == scaled(job));
        Some(known.map_or_else(|| Demand::of(plan), |(_, peaks)| Demand { plan, peaks: *peaks }))
    }
}

fn scaled(job: &Job) -> Option<LogIndex> {
    job.scaled.iter().map(|scaled| scaled.at).max()
}
