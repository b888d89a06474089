//! Keys: which submissions are new, and who waits for which entry.
//!
//! A submission is answered from its committed entry only. Submissions with a key that is in flight
//! at this gate wait for the same entry: all of them hear the same job. Caps count what is in
//! flight at this gate; whether there is room is decided by the ledger.

use std::collections::BTreeMap;

use crate::api::{Refusal, Reply};
use crate::digest;
use crate::gate::ledger::{Applied, GateLedger, Key};
use crate::ids::CallId;
use crate::limits::{JOBS_LIVE_MAX, KEY_BYTES_MAX, KEYS_MAX, PLANS_LIVE_BYTES_MAX};
use crate::machine::Cx;
use crate::plan::Plan;
use crate::stat::Stat;
use crate::wire::codec;

/// Submissions in flight.
#[derive(Debug, Default)]
pub(super) struct Registry {
    /// The submission, by number, that is in flight for a key.
    creating: BTreeMap<String, u64>,
    waiting: BTreeMap<u64, Vec<Waiter>>,
}

#[derive(Clone, Copy, Debug)]
struct Waiter {
    call: CallId,
    plan_digest: u64,
}

/// What becomes of a submission.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum Intake {
    /// It is answered.
    Answered(Reply),
    /// It waits for an entry that is in flight.
    Joined,
    /// It needs an entry that creates a job.
    New { key: String, plan_digest: u64, plan: Box<Plan> },
}

impl Registry {
    /// Judges a submission.
    pub(super) fn on_submit(
        &mut self,
        ledger: &GateLedger,
        call: CallId,
        key: String,
        plan: Box<Plan>,
    ) -> Intake {
        let refused = |refusal| Intake::Answered(Reply::Refused(refusal));
        if key.is_empty() || key.len() > KEY_BYTES_MAX {
            return refused(Refusal::KeyInvalid);
        }
        let plan_digest = digest::of(&plan);
        if let Some(known) = ledger.key(&key) {
            return Intake::Answered(known_reply(known, plan_digest));
        }
        if let Some(seq) = self.creating.get(&key) {
            self.waiting.entry(*seq).or_default().push(Waiter { call, plan_digest });
            return Intake::Joined;
        }
        if let Err(error) = plan.check_again() {
            return refused(Refusal::PlanInvalid(error.to_string()));
        }
        let coming = self.creating.len();
        let bytes = ledger.plan_bytes().saturating_add(codec::length(&*plan));
        if ledger.live_count().saturating_add(coming) >= JOBS_LIVE_MAX
            || bytes > PLANS_LIVE_BYTES_MAX
            || ledger.key_count().saturating_add(coming) >= KEYS_MAX
        {
            return refused(Refusal::Full);
        }
        Intake::New { key, plan_digest, plan }
    }

    /// The entry was submitted for a call.
    pub(super) fn on_submitted(&mut self, seq: u64, call: CallId, key: &str, plan_digest: u64) {
        self.creating.insert(key.to_owned(), seq);
        self.waiting.entry(seq).or_default().push(Waiter { call, plan_digest });
    }

    /// Submissions in flight at this gate.
    pub(super) fn coming(&self) -> usize {
        self.creating.len()
    }

    /// The time of a call is up.
    pub(super) fn give_up(&mut self, call: CallId) {
        self.waiting.values_mut().for_each(|all| all.retain(|waiter| waiter.call != call));
    }

    /// The entry is committed: what everyone who waits hears of the job it made.
    pub(super) fn on_committed(
        &mut self,
        seq: u64,
        key: &str,
        plan_digest: u64,
        outcome: Applied,
    ) -> Vec<(CallId, Reply)> {
        if self.creating.get(key) == Some(&seq) {
            self.creating.remove(key);
        }
        let (made, mut fresh) = if let Applied::Created(job) = outcome {
            (Some(Key { job, plan_digest }), true)
        } else if let Applied::Known(known) = outcome {
            (Some(known), false)
        } else {
            (None, false)
        };
        let waiting = self.waiting.remove(&seq).unwrap_or_default().into_iter();
        let answers = waiting.map(|waiter| {
            let reply = match made {
                Some(key) if fresh && key.plan_digest == waiter.plan_digest => {
                    Reply::Submitted { job: key.job, existing: false }
                }
                Some(key) => known_reply(key, waiter.plan_digest),
                None => Reply::Refused(Refusal::Full),
            };
            fresh = false;
            (waiter.call, reply)
        });
        answers.collect()
    }

    /// Another ledger replaced the one that submissions were judged by: which of those in flight it
    /// contains is not known. Clients ask again, by their keys.
    pub(super) fn on_installed(&mut self) -> Vec<(CallId, Reply)> {
        self.creating.clear();
        let waiting = std::mem::take(&mut self.waiting).into_values().flatten();
        waiting.map(|waiter| (waiter.call, Reply::Refused(Refusal::OutcomeUnknown))).collect()
    }

    /// Whether no submission is in flight.
    pub(super) fn is_idle(&self) -> bool {
        self.creating.is_empty() && self.waiting.is_empty()
    }
}

/// Counts what a submission came to.
pub(super) fn count(cx: &mut Cx<'_>, reply: &Reply) {
    match reply {
        Reply::Submitted { existing: true, .. } => cx.count(Stat::JobDeduplicated),
        Reply::Submitted { existing: false, .. } => cx.count(Stat::JobCreated),
        Reply::Refused(Refusal::Full) => {
            cx.count(Stat::CapRefused);
            cx.count(Stat::JobRefused);
        }
        Reply::Refused(_) => cx.count(Stat::JobRefused),
        Reply::Jobs(_)
        | Reply::Status(_)
        | Reply::Cancelling(_)
        | Reply::Scaled { .. }
        | Reply::Result(_)
        | Reply::Watching { .. }
        | Reply::Stats(_)
        | Reply::Archived(_)
        | Reply::Explained(_)
        | Reply::Admin(_)
        | Reply::Cluster(_) => {}
    }
}

fn known_reply(known: Key, plan_digest: u64) -> Reply {
    if known.plan_digest == plan_digest {
        Reply::Submitted { job: known.job, existing: true }
    } else {
        Reply::Refused(Refusal::KeyReused(known.job))
    }
}
