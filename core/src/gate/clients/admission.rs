//! Which calls this gate takes, and which submissions become jobs.
//!
//! Before anything else `flow` says whether a call is taken. A submission is refused while the gate
//! drains or does not know its datacenters, and when its plan names what the gate does not know or
//! a policy does not allow. `registry` judges its key. What is left needs an entry, which says for
//! how many jobs there surely is room.

use super::calls::Call;
use super::registry::{Intake, Registry, count};
use crate::api::{FlowView, Refusal, Reply, Tenant};
use crate::config::{AdmissionConfig, GateConfig};
use crate::flow::{Class, Credits, Flow, Limits};
use crate::gate::jobs::Jobs;
use crate::gate::ledger::{GateLedger, quota};
use crate::gate::models::GateCommand;
use crate::gate::peers::Peers;
use crate::ids::CallId;
use crate::limits::SUBMISSIONS_RESERVED;
use crate::machine::Cx;
use crate::plan::{Lookup, Plan, TargetRule, Targets, Way, split_port};
use crate::replica::Replica;
use crate::time::Instant;

/// What is taken from clients, and the submissions in flight.
#[derive(Debug)]
pub(super) struct Admission {
    pub(super) flow: Flow,
    pub(super) registry: Registry,
    denied: Vec<TargetRule>,
}

/// What a client submits.
#[derive(Debug)]
pub(super) struct Submission {
    pub(super) call: CallId,
    pub(super) tenant: Tenant,
    pub(super) key: String,
    pub(super) plan: Box<Plan>,
}

impl Admission {
    pub(super) fn new(config: &GateConfig) -> Self {
        let AdmissionConfig { submissions, questions, lists, .. } = config.admission;
        let limits = Limits { dispatch: submissions, data: questions, telemetry: lists };
        Self {
            flow: Flow::new(limits),
            registry: Registry::default(),
            denied: config.denied.clone(),
        }
    }

    /// A client asks. Why the gate does not take the call, if it does not. Control is always taken.
    pub(super) fn on_called(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &Replica<GateLedger>,
        credits: &Credits,
        call: &Call,
    ) -> Option<Reply> {
        let class = Class::of_command(&call.command);
        let refusal = if class == Class::Control {
            None
        } else if replica.group().has_room_beside(SUBMISSIONS_RESERVED) {
            self.flow.on_call(cx, &call.client, class, credits)
        } else {
            Some(self.flow.full(cx, class))
        };
        let reply = refusal.map(Reply::Refused);
        if class == Class::Dispatch {
            reply.iter().for_each(|reply| count(cx, reply));
        }
        reply
    }

    /// A client submits a plan. `None`: it waits for an entry.
    pub(super) fn on_submit(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        peers: &Peers,
        jobs: &Jobs,
        submission: Submission,
    ) -> Option<Reply> {
        let Submission { call, tenant, key, plan } = submission;
        let (now, ledger) = (cx.now(), replica.ledger());
        let is_new = ledger.key(&key).is_none();
        let targets = ledger.directory.targets(&tenant, &self.denied);
        let refusal = if is_new && peers.is_draining() {
            Some(Refusal::Draining)
        } else if jobs.health.is_empty() {
            Some(Refusal::NotReady)
        } else if is_new {
            let excess = || quota::excess(&ledger.jobs, &ledger.directory, &tenant, &plan);
            let denied = denial(&targets, &plan).or_else(excess).map(Refusal::Denied);
            denied.or_else(|| jobs.health.refusal(now, &plan))
        } else {
            None
        };
        let intake = match refusal {
            Some(refusal) => Intake::Answered(Reply::Refused(refusal)),
            None => self.registry.on_submit(ledger, call, key, plan),
        };
        let (key, plan_digest, mut plan) = match intake {
            Intake::Answered(reply) => {
                count(cx, &reply);
                return Some(reply);
            }
            Intake::Joined => return None,
            Intake::New { key, plan_digest, plan } => (key, plan_digest, plan),
        };
        // After the digest: who repeats a submission finds the job, whatever has changed since.
        plan.http.targets = targets;
        let slots = jobs.slots(now, ledger, &plan, self.registry.coming());
        let session = jobs.session().unwrap_or_default();
        let time = jobs.dispatch.fulfilment.time(now);
        let create = GateCommand::Create {
            key: key.clone(),
            plan_digest,
            plan,
            session,
            tenant,
            slots,
            time,
        };
        if let Some(seq) = replica.submit(cx, create) {
            self.registry.on_submitted(seq, call, &key, plan_digest);
        }
        None
    }

    /// How this gate copes.
    pub(super) fn view(
        &self,
        now: Instant,
        ledger: &GateLedger,
        jobs: &Jobs,
        credits: &Credits,
    ) -> FlowView {
        let count = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
        FlowView {
            waiting: count(ledger.waiting().count()),
            running: count(ledger.admitted_count()),
            running_max: jobs.queue.running_max(),
            ..self.flow.view(now, credits)
        }
    }
}

/// Why a host of the plan gets no load, as far as that is known before names are resolved.
fn denial(targets: &Targets, plan: &Plan) -> Option<String> {
    plan.hosts().into_iter().find_map(|url| {
        let (scheme, authority) = url.split_once("://")?;
        let (host, port) = split_port(authority);
        let usual = if scheme.eq_ignore_ascii_case("https") { 443 } else { 80 };
        let port = port.map_or(Ok(usual), str::parse).ok()?;
        let (port, lookup) = match plan.http.names.own(host, port) {
            Some(Way::Address(address, other)) => (other.unwrap_or(port), Lookup::Given(*address)),
            Some(Way::Socket(_)) => (port, Lookup::Socket),
            None => (port, Lookup::Pending),
        };
        targets.check(host, port, lookup).err()
    })
}
