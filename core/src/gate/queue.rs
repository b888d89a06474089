//! Whose turn it is: which of the jobs that wait is admitted next.
//!
//! A job waits while `jobs_running_max` have been admitted and not ended, or while the datacenters
//! that it needs are full: reachable, with workers, and with less room beside what is spoken for
//! than its workflows are expected to take that may run at the same time. So a job waits as a
//! whole, and never one of its workflows. One that wants more than there is waits until all is
//! free. One that is not reachable or has no workers at all is no reason to wait: placing it says
//! why it fails. A datacenter that had less room than was known turns a job back: it keeps its
//! place, and what the datacenter has is known anew before it is tried again.
//!
//! Tenants take turns, the one admitted longest ago first; within one the highest priority goes
//! first, then the oldest job. A job that waits for full datacenters is overtaken only by those
//! that need others: what is free there next is its. After `queue_patience` all that it needs is
//! kept for it, so that one that needs several at a time comes to its turn. Free room is known a
//! second late, so a job counts as taking what it wants until `SETTLED_AFTER` it was begun.
//!
//! Inputs: the ledger and the datacenters. Only the leader of the gates admits, from all that is
//! committed, so the order is one order (queue-fair) and the cap holds. A submission for which
//! there surely is room is admitted with its own entry. `accept_within` begins with the offer, so
//! waiting counts against no job. Does not do: choose the datacenter (`health`).

mod demand;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::health::Health;
use super::ledger::GateLedger;
use super::models::{GateCommand, Job, Reachability, Standing};
use crate::api::Tenant;
use crate::config::AdmissionConfig;
use crate::ids::{JobId, LogIndex};
use crate::machine::Cx;
use crate::plan::{Datacenters, Plan};
use crate::replica::Replica;
use crate::report::JobStatus;
use crate::stat::Stat;
use crate::time::Instant;
use demand::{Demand, Demands};

/// How long after a part was begun the free room that is known lacks what it took.
const SETTLED_AFTER: Duration = Duration::from_millis(2_500);

/// How long after it was turned back a job is tried again: a datacenter says what it has once a
/// second.
const AGAIN_AFTER: Duration = Duration::from_millis(1_500);

/// What the leader remembers beside the ledger. All of it may be lost.
#[derive(Debug)]
pub(super) struct Queue {
    config: AdmissionConfig,
    due: bool,
    /// Admitted by an entry that is not applied yet.
    proposed: BTreeSet<JobId>,
    /// When an admitted job was seen to be begun.
    begun: BTreeMap<JobId, Instant>,
    /// Since when a job is overtaken.
    blocked: BTreeMap<JobId, Instant>,
    /// When a job was seen to be turned back, by which entry.
    back: BTreeMap<JobId, (LogIndex, Instant)>,
    demands: Demands,
}

/// Where a job stands that waits.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Place {
    /// From 1.
    pub(super) position: u32,
    /// Why it waits, and about how long.
    pub(super) reason: String,
}

/// Whether a job finds room.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Room {
    Found,
    Full,
}

/// What is left of a datacenter while turns are given.
#[derive(Clone, Debug)]
struct Site<'a> {
    view: &'a Standing,
    spoken_for: u32,
    kept: bool,
}

impl Queue {
    pub(super) fn new(config: AdmissionConfig) -> Self {
        Self {
            config,
            due: false,
            proposed: BTreeSet::new(),
            begun: BTreeMap::new(),
            blocked: BTreeMap::new(),
            back: BTreeMap::new(),
            demands: Demands::default(),
        }
    }

    /// Something happened that may let a job go ahead.
    pub(super) fn on_changed(&mut self) {
        self.due = true;
    }

    /// An entry that admits a job is applied.
    pub(super) fn on_admitted(&mut self, id: JobId) {
        self.proposed.remove(&id);
        self.due = true;
    }

    /// This gate leads no more, or begins to: what it had proposed is void or applied.
    pub(super) fn on_leader_changed(&mut self) {
        self.proposed.clear();
        self.blocked.clear();
        self.due = true;
    }

    /// Everything that the step led to is applied: a leader gives turns if anything has changed.
    /// Whether it has.
    pub(super) fn on_settled(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        health: &Health,
    ) -> bool {
        if !std::mem::take(&mut self.due) {
            return false;
        }
        self.look(cx.now(), replica.ledger());
        if replica.leads() && replica.ledger().waiting().next().is_some() {
            for command in self.turns(cx, replica.ledger(), &health.standings(cx.now())) {
                if !replica.propose(cx, command) {
                    self.on_leader_changed();
                    break;
                }
            }
        }
        true
    }

    /// Where a job stands; `None` if it does not wait.
    pub(super) fn place(
        &self,
        now: Instant,
        ledger: &GateLedger,
        health: &Health,
        id: JobId,
    ) -> Option<Place> {
        let job = ledger.job(id).filter(|job| job.status == JobStatus::Queued)?;
        let position = positions(ledger).remove(&id)?;
        let sites = health.standings(now);
        let reason = self.obstacle(now, ledger, &self.demands.of(id, job)?, &sites);
        Some(Place { position, reason })
    }

    /// How many jobs may run at a time.
    pub(super) fn running_max(&self) -> u32 {
        self.config.jobs_running_max
    }

    /// How many jobs may be admitted by the entry that creates one: none if it has to wait.
    pub(super) fn slots(
        &self,
        now: Instant,
        ledger: &GateLedger,
        plan: &Plan,
        coming: usize,
        datacenters: &[Standing],
    ) -> u32 {
        let mut sites = self.sites(now, ledger, datacenters);
        let coming = u32::try_from(coming).unwrap_or(u32::MAX);
        sites.iter_mut().for_each(|site| site.spoken_for = site.spoken_for.saturating_add(coming));
        // A small job may find room where a larger one that came before waits for more.
        let is_first = ledger.waiting().next().is_none();
        match room(&sites, &Demand::of(plan)) {
            Room::Found if is_first => self.config.jobs_running_max,
            Room::Found | Room::Full => 0,
        }
    }

    /// The jobs whose turn it is.
    fn turns(
        &mut self,
        cx: &mut Cx<'_>,
        ledger: &GateLedger,
        datacenters: &[Standing],
    ) -> Vec<GateCommand> {
        let now = cx.now();
        let most = usize::try_from(self.config.jobs_running_max).unwrap_or(usize::MAX);
        let taken = ledger.admitted_count().saturating_add(self.proposed.len());
        let mut left = most.saturating_sub(taken);
        let mut sites = self.sites(now, ledger, datacenters);
        let mut turns = Vec::new();
        // What was proposed last decides whose turn is next: one batch at a time.
        if !self.proposed.is_empty() {
            return turns;
        }
        let (mut looked, mut is_due) = (BTreeSet::new(), true);
        // A datacenter without workers is never full, so keeping it holds nobody back.
        let mut waited_for = Vec::new();
        while std::mem::take(&mut is_due) {
            for id in self.order(now, ledger, &sites) {
                let demand = ledger.job(id).and_then(|job| self.demands.of(id, job));
                let Some(demand) = demand.filter(|_| looked.insert(id)) else { continue };
                let named = &demand.plan.datacenters;
                if left == 0 {
                    return turns;
                }
                if self.is_held(now, id, &demand, &sites) || waited_for.contains(&named) {
                    waited_for.push(named);
                    let kept = sites.iter().filter(|site| site.kept).count();
                    self.overtaken(cx, id, &demand, &mut sites);
                    // Whom that holds up, too, takes no turn from the next of its tenant.
                    is_due = sites.iter().filter(|site| site.kept).count() > kept;
                    if is_due {
                        break;
                    }
                    continue;
                }
                sites.iter_mut().for_each(|site| site.speak_for(&demand, None));
                left = left.saturating_sub(1);
                self.proposed.insert(id);
                turns.push(GateCommand::Admit { job: id });
            }
        }
        turns
    }

    /// The jobs that wait in the order of their turns, given what is left.
    fn order(&self, now: Instant, ledger: &GateLedger, sites: &[Site<'_>]) -> Vec<JobId> {
        order(ledger, |id, job| {
            let demand = self.demands.of(id, job).filter(|_| !self.proposed.contains(&id));
            demand.is_some_and(|demand| self.is_held(now, id, &demand, sites))
        })
    }

    fn is_held(&self, now: Instant, id: JobId, demand: &Demand<'_>, sites: &[Site<'_>]) -> bool {
        self.is_back(now, id) || room(sites, demand) == Room::Full
    }

    /// Why a job that waits does so, and about how long.
    fn obstacle(
        &self,
        now: Instant,
        ledger: &GateLedger,
        demand: &Demand<'_>,
        datacenters: &[Standing],
    ) -> String {
        let running = u32::try_from(ledger.admitted_count()).unwrap_or(u32::MAX);
        if running >= self.config.jobs_running_max {
            return format!("{running} jobs run, and no more may at a time");
        }
        let sites = self.sites(now, ledger, datacenters);
        let full = sites.iter().filter(|site| site.may_take(demand.plan) && site.is_full(demand));
        let Some(site) = full.min_by_key(|site| site.view.wait.unwrap_or(Duration::MAX)) else {
            let why = "it is exclusive and waits for workers that run nothing else";
            return if demand.plan.is_exclusive() { why } else { "others go first" }.to_owned();
        };
        let (name, wanted) = (&site.view.name, cores(site.wanted(demand)));
        let free = cores(site.view.free.saturating_sub(site.spoken_for));
        let wait = site.view.wait.filter(|wait| !wait.is_zero());
        let wait = wait.map_or(String::new(), |wait| {
            let secs = wait.as_secs().saturating_add(u64::from(wait.subsec_nanos() > 0));
            format!(", some more in about {secs} s")
        });
        format!(
            "it takes {wanted} cores of datacenter {name} at a time, where {free} are free{wait}"
        )
    }

    pub(super) fn is_idle(&self) -> bool {
        self.begun.is_empty() && self.blocked.is_empty() && self.back.is_empty()
    }

    fn overtaken(
        &mut self,
        cx: &mut Cx<'_>,
        id: JobId,
        demand: &Demand<'_>,
        sites: &mut [Site<'_>],
    ) {
        self.blocked.entry(id).or_insert_with(|| {
            cx.count(Stat::JobOvertaken);
            cx.now()
        });
        let aged = self.is_aged(cx.now(), id);
        if aged {
            cx.count(Stat::JobAged);
        }
        let is_back = self.is_back(cx.now(), id);
        for site in sites.iter_mut().filter(|site| site.may_take(demand.plan)) {
            site.kept |= aged || is_back || site.is_full(demand);
        }
    }

    /// Whether a job has waited for room for so long that all it needs is kept for it.
    fn is_aged(&self, now: Instant, id: JobId) -> bool {
        let since = self.blocked.get(&id);
        since.is_some_and(|since| now >= since.after(self.config.queue_patience))
    }

    fn is_back(&self, now: Instant, id: JobId) -> bool {
        self.back.get(&id).is_some_and(|(_, at)| now < at.after(AGAIN_AFTER))
    }

    /// Remembers when jobs were seen to be begun, and forgets those that have ended.
    fn look(&mut self, now: Instant, ledger: &GateLedger) {
        let live = |id: &JobId| ledger.job(*id).is_some_and(|job| !job.status.is_terminal());
        self.begun.retain(|id, _| live(id));
        self.blocked.retain(|id, _| live(id));
        let waits = |id: &JobId| {
            ledger.job(*id).is_some_and(|job| job.admitted.is_none() && !job.status.is_terminal())
        };
        self.back.retain(|id, _| waits(id));
        for (id, job) in ledger.waiting() {
            let known = self.back.get(&id).map(|(turned_back, _)| *turned_back);
            if let Some(turned_back) = job.turned_back.filter(|at| known != Some(*at)) {
                self.back.insert(id, (turned_back, now));
            }
        }
        self.proposed.retain(live);
        self.demands.on_looked(ledger);
        for (id, _) in ledger.live().filter(|(_, job)| job.has_begun()) {
            self.begun.entry(id).or_insert(now);
        }
    }

    fn sites<'a>(
        &self,
        now: Instant,
        ledger: &GateLedger,
        datacenters: &'a [Standing],
    ) -> Vec<Site<'a>> {
        let fresh = |view| Site { view, spoken_for: 0, kept: false };
        let mut sites: Vec<_> = datacenters.iter().map(fresh).collect();
        let settled = |id: &JobId| {
            let begun = self.begun.get(id);
            begun.is_some_and(|at| now >= at.after(SETTLED_AFTER))
        };
        for (id, job) in ledger.live() {
            // It may be turned back, and is not to begin to wait anew then.
            let is_tried = job.admitted.is_some() && !job.has_begun();
            if let Some(plan) = job.plan.as_deref().filter(|_| is_tried && self.is_aged(now, id)) {
                sites.iter_mut().for_each(|site| site.kept |= site.may_take(plan));
            }
            let takes = job.admitted.is_some() || self.proposed.contains(&id);
            let Some(demand) = self.demands.of(id, job).filter(|_| takes && !settled(&id)) else {
                continue;
            };
            sites.iter_mut().for_each(|site| site.speak_for(&demand, Some(job)));
        }
        sites
    }
}

impl Site<'_> {
    /// Whether it may run a part of the plan.
    fn may_take(&self, plan: &Plan) -> bool {
        match &plan.datacenters {
            Datacenters::Any(_) => true,
            Datacenters::Named(sites) => sites.iter().any(|site| site.name == self.view.name),
        }
    }

    fn is_reachable(&self) -> bool {
        self.view.reachability != Reachability::Unreachable
    }

    /// Whether it has room that will be free some time, and too little for this plan now.
    fn is_full(&self, demand: &Demand<'_>) -> bool {
        self.is_reachable() && self.view.size > 0 && !self.has_room(demand)
    }

    fn has_room(&self, demand: &Demand<'_>) -> bool {
        let wanted = self.spoken_for.saturating_add(self.wanted(demand));
        self.is_reachable() && !self.kept && wanted <= self.view.free
    }

    /// A job takes what it wants, where its parts are or wherever they may go.
    fn speak_for(&mut self, demand: &Demand<'_>, job: Option<&Job>) {
        let placed = job.filter(|job| job.parts.iter().all(|part| part.offer.is_some()));
        let here = match placed {
            Some(job) => job.parts.iter().any(|part| part.datacenter == self.view.name),
            None => self.may_take(demand.plan),
        };
        if here {
            self.spoken_for = self.spoken_for.saturating_add(self.wanted(demand));
        }
    }

    /// What a job is expected to take here, thousandths of a core; no more than there is.
    fn wanted(&self, demand: &Demand<'_>) -> u32 {
        demand.peak_in(&self.view.name).min(self.view.size).max(1)
    }
}

/// Thousandths as cores, with a tenth.
fn cores(thousandths: u32) -> String {
    let tenths = thousandths.div_ceil(100);
    format!("{}.{}", tenths / 10, tenths % 10)
}

/// Whether there is room for a plan, or none of what it lacks will be free later.
fn room(sites: &[Site<'_>], demand: &Demand<'_>) -> Room {
    let may = || sites.iter().filter(|site| site.may_take(demand.plan));
    let open = may().filter(|site| site.has_room(demand)).count();
    let full = may().filter(|site| site.is_full(demand)).count();
    if open < demand.plan.datacenters.count() && full > 0 { Room::Full } else { Room::Found }
}

/// The places of the jobs that wait, from 1.
pub(super) fn positions(ledger: &GateLedger) -> BTreeMap<JobId, u32> {
    order(ledger, |_, _| false).into_iter().zip(1..).collect()
}

/// The jobs that wait, in the order of their turns: of each tenant those of the highest priority go
/// first, then the oldest. One that is held up by full datacenters takes no turn from the next of
/// its tenant.
fn order(ledger: &GateLedger, is_held: impl Fn(JobId, &Job) -> bool) -> Vec<JobId> {
    let mut tenants: BTreeMap<&Tenant, Vec<(JobId, bool)>> = BTreeMap::new();
    for (id, job) in ledger.waiting() {
        tenants.entry(&job.tenant).or_default().push((id, is_held(id, job)));
    }
    if tenants.is_empty() {
        return Vec::new();
    }
    for jobs in tenants.values_mut() {
        jobs.sort_by_key(|(id, _)| (Reverse(rank(ledger, *id)), *id));
    }
    let mut last: BTreeMap<&Tenant, LogIndex> = BTreeMap::new();
    for (tenant, turn) in ledger.jobs.turns().filter(|(of, _)| tenants.contains_key(of)) {
        let newest = last.entry(tenant).or_default();
        *newest = turn.max(*newest);
    }
    let mut places = Vec::new();
    for (tenant, jobs) in &tenants {
        let turn = last.get(tenant).copied().unwrap_or_default();
        let first = jobs.iter().map(|(id, _)| *id).min();
        let mut round = 0usize;
        for (place, (id, is_held)) in jobs.iter().enumerate() {
            places.push((round, turn, first, place, *id));
            round = round.saturating_add(usize::from(!is_held));
        }
    }
    places.sort_unstable();
    places.into_iter().map(|(.., id)| id).collect()
}

/// The highest priority of a job's workflows.
fn rank(ledger: &GateLedger, id: JobId) -> u8 {
    let plan = ledger.job(id).and_then(|job| job.plan.as_deref());
    let ranks = plan.map(|plan| plan.workflows.iter().map(|workflow| workflow.priority.rank()));
    ranks.and_then(Iterator::max).unwrap_or_default()
}
