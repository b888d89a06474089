//! The gates' ledger: jobs, idempotency keys, sessions and the directory. Changes only in
//! [`GateLedger::apply`], which reads no clock.
//!
//! An entry that an earlier one has overtaken (a begin after a cancel, a second end) changes
//! nothing and says so, so that every replica folds the same log to the same state whatever was in
//! flight when it was proposed. Ids are log positions and live jobs are never dropped: a job that
//! is not here and whose id is not above the newest entry has ended, so no tombstones are kept.
//! What a job's owner decides names the fence it acts under; under any other than the job's it
//! changes nothing.
//! Does not do: decide anything by time, evaluate thresholds (both come with the entry).

mod applied;
mod jobs;
pub(super) mod quota;
mod results;
mod sessions;
mod transitions;

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::models::{GateCommand, Job, Owner, PartEnd, Retention, Session};
use crate::api::{Refusal, Tenant};
use crate::bounded::BoundedMap;
use crate::directory::Directory;
use crate::ids::{JobId, LogIndex, NodeId, PartId};
use crate::invariant::{Inv, Violation};
use crate::limits::{JOBS_LIVE_MAX, KEYS_MAX, PLANS_LIVE_BYTES_MAX};
use crate::plan::{Plan, StoredFile};
use crate::report::{JobStatus, PartResult};
use crate::time::WallTime;
use crate::wire::encoded::Encoded;
pub use applied::{Applied, Key};
use jobs::JobTable;
use sessions::SessionTable;

/// The ledger.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct GateLedger {
    /// With what is remembered of those that have left the history.
    pub(super) jobs: JobTable,
    keys: BoundedMap<String, Key, KEYS_MAX>,
    /// Keys of jobs below this one have been there for so long.
    aged: (JobId, Duration),
    sessions: SessionTable,
    /// Machines, tokens and policies.
    pub directory: Directory,
}

/// The group of a ledger is gone as of this entry: so are sessions, and whatever had not ended.
pub(super) fn abandon(ledger: &mut GateLedger, index: LogIndex, time: WallTime) {
    ledger.sessions = SessionTable::default();
    ledger.jobs.abandon(index, time);
}

impl GateLedger {
    /// A job.
    pub fn job(&self, id: JobId) -> Option<&Job> {
        self.jobs.job(id)
    }

    /// All jobs, oldest first.
    pub fn jobs(&self) -> impl DoubleEndedIterator<Item = (JobId, &Job)> {
        self.jobs.all()
    }

    /// Jobs that have not ended, oldest first.
    pub fn live(&self) -> impl Iterator<Item = (JobId, &Job)> {
        self.jobs.live()
    }

    /// How many have not ended.
    pub fn live_count(&self) -> usize {
        self.jobs.live_count()
    }

    /// Jobs that wait for their turn, oldest first.
    pub fn waiting(&self) -> impl Iterator<Item = (JobId, &Job)> {
        self.live().filter(|(_, job)| job.status == JobStatus::Queued)
    }

    /// How many jobs have had their turn and have not ended.
    pub fn admitted_count(&self) -> usize {
        self.live().filter(|(_, job)| job.admitted.is_some()).count()
    }

    /// Encoded bytes of the plans of live jobs.
    pub fn plan_bytes(&self) -> usize {
        let bytes = self.live().map(|(_, job)| usize::try_from(job.bytes).unwrap_or(0));
        bytes.fold(0, usize::saturating_add)
    }

    /// Encoded bytes of what is kept of ended jobs.
    pub fn history_bytes(&self) -> usize {
        self.jobs.history_bytes()
    }

    /// What a key stands for.
    pub fn key(&self, key: &str) -> Option<Key> {
        self.keys.get(key).copied()
    }

    /// The archives of ended jobs, also of those that are not here any more; the newest end first.
    pub fn archives(&self) -> impl Iterator<Item = (JobId, StoredFile)> {
        self.jobs.archives()
    }

    /// The archive of a job that has ended.
    pub fn archive(&self, id: JobId) -> Option<StoredFile> {
        self.jobs.archives().find(|(job, _)| *job == id).map(|(_, file)| file)
    }

    /// Why there is nothing to say about a job that is not here.
    pub(super) fn absence(&self, id: JobId) -> Refusal {
        if self.jobs.is_forgotten(id) { Refusal::Forgotten(id) } else { Refusal::NoSuchJob(id) }
    }

    /// How many keys are remembered.
    pub fn key_count(&self) -> usize {
        self.keys.len()
    }

    /// The session of a gate.
    pub fn session(&self, gate: NodeId) -> Option<Session> {
        self.sessions.of(gate)
    }

    /// Every gate with its session.
    pub fn sessions(&self) -> impl Iterator<Item = (NodeId, Session)> {
        self.sessions.all()
    }

    /// The gate that has this session, if it is current.
    pub fn holder(&self, session: LogIndex) -> Option<NodeId> {
        self.sessions.holder(session)
    }

    /// A ledger as it was read, perhaps from another version.
    #[must_use]
    pub fn restored(mut self) -> Self {
        self.jobs.on_read();
        self
    }

    /// Changes the state by one committed entry.
    pub fn apply(&mut self, index: LogIndex, command: &GateCommand) -> Applied {
        if let Some((id, owner)) = command.acts_under()
            && self.job(id).is_some_and(|job| job.owner.fence != owner)
        {
            return Applied::Fenced(id);
        }
        match command {
            GateCommand::Create { key, plan_digest, plan, session, tenant, slots, time } => {
                let owner = self.owner(index, *session);
                let created = self.create(key, *plan_digest, plan, owner, tenant);
                if let Applied::Created(id) = created {
                    self.welcome(index, id, *slots, *time);
                }
                created
            }
            GateCommand::Place { part, datacenter, decision, .. } => {
                self.change(part.job, Applied::Placed, |job| {
                    transitions::place(job, index, part.part, datacenter, decision)
                })
            }
            GateCommand::Begin { job, offers, time, .. } => {
                self.change(*job, Applied::Begun, |job| {
                    transitions::begin(job, index, offers, *time)
                })
            }
            GateCommand::Cancel { job, cause, workflow, everything, .. } => {
                self.obey(*job, Applied::Cancelling, |job| match workflow {
                    Some(workflow) => transitions::stop(job, index, *workflow),
                    None => transitions::cancel(job, index, cause, *everything),
                })
            }
            GateCommand::EndPart { part, offer, end, result, .. } => {
                self.end_part(*part, *offer, end, result.as_ref())
            }
            GateCommand::EndJob { job, status, reason, thresholds, time, .. } => {
                let ended = self.change(*job, Applied::JobEnded, |job| {
                    transitions::end(job, index, *status, reason, *time)
                });
                if let Applied::JobEnded(id) = ended {
                    self.jobs.retire(index, id, thresholds.clone());
                }
                ended
            }
            GateCommand::Age { by, retention } => self.age(index, *by, *retention),
            GateCommand::Enrol { gate, disk, boot, ttl } => {
                self.sessions.enrol(*gate, Session { index, disk: *disk, boot: *boot, ttl: *ttl })
            }
            GateCommand::Expire { session } => self.sessions.expire(*session),
            GateCommand::Own { job, session } => self.own(index, *job, *session),
            GateCommand::Admit { job } => {
                self.change(*job, Applied::Admitted, |job| transitions::admit(job, index))
            }
            GateCommand::Ran { job, elapsed, .. } => self.jobs.on_ran(*job, *elapsed),
            GateCommand::TurnBack { job, .. } => {
                self.change(*job, Applied::TurnedBack, |job| transitions::turn_back(job, index))
            }
            GateCommand::Schedule { job, workflows, .. } => {
                self.change(*job, Applied::Scheduled, |job| {
                    transitions::schedule(job, index, workflows)
                })
            }
            GateCommand::Scale { job, workflow, vus } => self
                .obey(*job, Applied::Scaled, |job| transitions::scale(job, index, *workflow, *vus)),
            GateCommand::Archive { job, file } => self.jobs.archive(*job, *file),
            GateCommand::Amend(amendment) => {
                Applied::Amended(self.directory.apply(index, amendment))
            }
        }
    }

    /// Changes a live job. What that comes to is `done`, or that it was overtaken.
    fn change(
        &mut self,
        id: JobId,
        done: fn(JobId) -> Applied,
        change: impl FnOnce(&mut Job) -> bool,
    ) -> Applied {
        let has_changed = self.jobs.live_mut(id).is_some_and(change);
        if has_changed { done(id) } else { Applied::Overtaken }
    }

    /// The same for clients, who hear that a job has ended.
    fn obey(
        &mut self,
        id: JobId,
        done: fn(JobId) -> Applied,
        change: impl FnOnce(&mut Job) -> bool,
    ) -> Applied {
        match self.job(id).map(|job| job.status) {
            Some(status) if status.is_terminal() => Applied::AlreadyEnded(status),
            Some(_) | None => self.change(id, done, change),
        }
    }

    fn owner(&self, fence: LogIndex, session: LogIndex) -> Owner {
        Owner { gate: self.holder(session).unwrap_or_default(), session, fence }
    }

    fn create(
        &mut self,
        key: &str,
        plan_digest: u64,
        plan: &Plan,
        owner: Owner,
        tenant: &Tenant,
    ) -> Applied {
        if let Some(known) = self.key(key) {
            return Applied::Known(known);
        }
        // Its gate has asked already, without knowing what else was in flight.
        let is_excess = quota::excess(&self.jobs, &self.directory, tenant, plan).is_some();
        if self.live_count() >= JOBS_LIVE_MAX || self.keys.is_full() || is_excess {
            return Applied::Full;
        }
        let id = JobId::new(owner.fence.get());
        let job = Job::new(key.to_owned(), Box::new(plan.clone()), owner, tenant.clone());
        let bytes = usize::try_from(job.bytes).unwrap_or(usize::MAX);
        if self.plan_bytes().saturating_add(bytes) > PLANS_LIVE_BYTES_MAX {
            return Applied::Full;
        }
        let has_room = self.keys.insert(key.to_owned(), Key { job: id, plan_digest }).is_ok()
            && self.jobs.insert(id, job);
        if has_room { Applied::Created(id) } else { Applied::Full }
    }

    /// A job was created. It has its turn at once if nobody waits and there is a slot.
    fn welcome(&mut self, index: LogIndex, id: JobId, slots: u32, time: WallTime) {
        let is_next = self.waiting().count() == 1
            && self.admitted_count() < usize::try_from(slots).unwrap_or(usize::MAX);
        if let Some(job) = self.jobs.live_mut(id) {
            job.times.submitted = time;
            if is_next {
                transitions::admit(job, index);
            }
        }
    }

    fn end_part(
        &mut self,
        part: PartId,
        offer: LogIndex,
        end: &PartEnd,
        result: Option<&Encoded<PartResult>>,
    ) -> Applied {
        let parts = self.live().flat_map(|(_, job)| job.parts.iter());
        let held = parts.fold(0, |sum: usize, part| sum.saturating_add(part.result_bytes as usize));
        let kept = result.and_then(|result| results::fitted(result.decoded()?, held));
        let end = match end {
            PartEnd::Reported if result.is_some() && kept.is_none() => {
                PartEnd::Refused { reason: "the gates have no room for its result".to_owned() }
            }
            PartEnd::Reported | PartEnd::TimedOut | PartEnd::Refused { .. } => end.clipped(),
        };
        self.change(part.job, Applied::PartEnded, |job| {
            transitions::end_part(job, part.part, offer, end, kept)
        })
    }

    fn own(&mut self, index: LogIndex, id: JobId, session: LogIndex) -> Applied {
        let owner = self.owner(index, session);
        let is_current = self.holder(session).is_some();
        self.change(id, Applied::Owned, |job| {
            let has_moved = is_current && job.owner.session != session;
            if has_moved {
                job.owner = owner;
            }
            has_moved
        })
    }

    fn age(&mut self, index: LogIndex, by: Duration, retention: Retention) -> Applied {
        self.jobs.retain(retention);
        self.aged.1 = self.aged.1.saturating_add(by);
        if self.aged.1 < retention.keys {
            return Applied::Overtaken;
        }
        let (before, _) =
            std::mem::replace(&mut self.aged, (JobId::new(index.get()), Duration::ZERO));
        let Self { jobs, keys, .. } = self;
        keys.retain(|_, key| {
            key.job >= before || jobs.job(key.job).is_some_and(|job| !job.status.is_terminal())
        });
        Applied::Forgot
    }

    /// Checks one job; an unknown one is fine.
    ///
    /// # Errors
    /// What is inconsistent.
    pub fn check_job(&self, id: JobId) -> Result<(), Violation> {
        self.jobs.check_job(id)
    }

    /// Walks everything.
    ///
    /// # Errors
    /// The first inconsistency.
    pub fn check_all(&self) -> Result<(), Violation> {
        for (id, job) in self.jobs() {
            self.check_job(id)?;
            let known = self.keys.get(&job.key);
            let live = !job.status.is_terminal();
            if known.map_or(live, |key| key.job < id || (live && key.job != id)) {
                let detail = format!("{id}: its key stands for {known:?}");
                return Err(Violation::new(Inv::JobOnce, detail));
            }
        }
        self.sessions.check()?;
        self.jobs.check()
    }
}
