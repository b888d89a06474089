//! Calls of clients, at any gate: each gets one reply.
//!
//! `admission` says whether the gate takes a call. A read is answered once everything committed
//! before it is applied here, a write from its committed entry, a watch at the owner. Without a
//! quorum `calls` refuses in time. `registry` and `cancellation` know what is in flight, so that
//! calls for the same thing wait for the same entry. `questions` answers from what is known,
//! `upgrade` from what it asks other nodes.
//!
//! Invariants: job-once, control-never-shed. Does not do: decide whose turn it is (`queue`).

mod admin;
mod admission;
mod ageing;
mod calls;
mod cancellation;
mod questions;
mod registry;
mod upgrade;

pub(super) use calls::Call;
pub(super) use cancellation::{Scope, What};

use super::autopilot::Autopilot;
use super::handlers::{named_end, scalable};
use super::jobs::Jobs;
use super::ledger::{Applied, GateLedger};
use super::models::GateCommand;
use super::peers::Peers;
use super::state::{Committed, Entry};
use crate::api::{Admin, AdminReply, Command, Refusal, Reply};
use crate::config::GateConfig;
use crate::consensus::Input;
use crate::flow::{Class, Level};
use crate::ids::{CallId, GroupId, NodeId};
use crate::input::Sample;
use crate::invariant::Violation;
use crate::machine::{Cx, Wake};
use crate::replica::Replica;
use crate::stat::Stat;
use crate::time::Instant;
use crate::wire::FormatMessage;
use admission::{Admission, Submission};
use ageing::Ageing;
use calls::Calls;
use cancellation::Cancellation;
use registry::count;
use upgrade::Upgrade;

/// Open calls, and what they wait for.
#[derive(Debug)]
pub(super) struct Clients {
    admission: Admission,
    pub(super) ageing: Ageing,
    calls: Calls,
    pub(super) cancellation: Cancellation,
    autopilot: Autopilot,
    pub(super) upgrade: Upgrade,
}

impl Clients {
    pub(super) fn new(config: &GateConfig) -> Self {
        Self {
            admission: Admission::new(config),
            ageing: Ageing::new(config.retention),
            calls: Calls::default(),
            autopilot: Autopilot::default(),
            cancellation: Cancellation::default(),
            upgrade: Upgrade::new(config),
        }
    }

    /// How overloaded this gate is.
    pub(super) fn level(&self, now: Instant) -> Level {
        self.admission.flow.level(now)
    }

    /// The node measured itself.
    pub(super) fn on_sampled(&mut self, cx: &mut Cx<'_>, sample: Sample) {
        self.admission.flow.on_sampled(cx, sample);
    }

    /// A client asks.
    pub(super) fn on_called(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        peers: &Peers,
        jobs: &mut Jobs,
        call: Call,
    ) {
        let credits = self.calls.credits();
        if let Some(refusal) = self.admission.on_called(cx, replica, credits, &call) {
            return cx.out.reply(call.id, refusal);
        }
        let (ledger, group) = (replica.ledger(), replica.group());
        let is_known = group.id() != GroupId::default();
        // Where nobody leads a write waits like a read, so that a gate which is cut off refuses and
        // leaves nothing behind that may be done later. What needs no entry is answered like any
        // read; a job that is unknown here may be known elsewhere.
        let is_led = is_known && group.leader().is_some();
        let is_at_once = match &call.command {
            Command::Cluster => true,
            Command::Admin(asked) => {
                matches!(asked, Admin::CheckIn(..) | Admin::Survey | Admin::Jobs)
            }
            Command::Submit { key, .. } => is_led && ledger.key(key).is_none(),
            Command::Cancel(job) => {
                let live = ledger.job(*job).filter(|job| !job.status.is_terminal());
                is_led && live.is_some_and(|job| job.cancel.is_none())
            }
            Command::List
            | Command::Status(_)
            | Command::CancelEverything(_)
            | Command::CancelWorkflow { .. }
            | Command::Scale { .. }
            | Command::Result(_)
            | Command::Explain(_)
            | Command::Watch { .. }
            | Command::Stats { .. } => false,
        };
        if is_at_once {
            self.serve(cx, replica, peers, jobs, call);
        } else if is_known {
            let ticket = self.calls.on_read(cx.now(), call);
            replica.tell(cx, Input::Read(ticket));
        } else {
            cx.out.reply(call.id, Reply::Refused(Refusal::NotReady));
        }
    }

    /// Everything that was committed before a call is applied.
    pub(super) fn on_readable(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        peers: &Peers,
        jobs: &mut Jobs,
        ticket: u64,
    ) {
        if let Some(call) = self.calls.on_readable(ticket) {
            self.serve(cx, replica, peers, jobs, call);
        }
    }

    /// Answers a call, or has it wait for its entry.
    fn serve(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        peers: &Peers,
        jobs: &mut Jobs,
        call: Call,
    ) {
        let class = Class::of_command(&call.command);
        let Call { id: call, client, command } = call;
        let committed = Committed::of(replica);
        let reply = match command {
            Command::Submit { key, plan } => {
                let submission = Submission { call, tenant: client, key, plan };
                self.admission.on_submit(cx, replica, peers, jobs, submission)
            }
            Command::Cancel(job) => {
                self.cancellation.on_cancel(cx, replica, call, What::whole(job))
            }
            Command::CancelEverything(job) => {
                self.cancellation.on_cancel(cx, replica, call, What::everything(job))
            }
            Command::CancelWorkflow { job, workflow } => {
                match named_end(committed.ledger, job, &workflow) {
                    Ok(what) => self.cancellation.on_cancel(cx, replica, call, what),
                    Err(refusal) => Some(Reply::Refused(refusal)),
                }
            }
            Command::Scale { job, workflow, vus } => {
                let refusal = match scalable(committed.ledger, job, &workflow, vus) {
                    Ok(ix) if jobs.reports.is_over(committed.ledger, job, ix) => {
                        Some(Refusal::WorkflowEnded(workflow))
                    }
                    Ok(workflow) => {
                        let seq = replica.submit(cx, GateCommand::Scale { job, workflow, vus });
                        seq.iter().for_each(|seq| self.calls.on_submitted(call, *seq));
                        seq.is_none().then_some(Refusal::Full)
                    }
                    Err(refusal) => Some(refusal),
                };
                refusal.map(Reply::Refused)
            }
            Command::Admin(asked) => {
                let machines = (&mut self.autopilot, &mut self.upgrade);
                admin::serve(cx, replica, machines, (&mut self.calls, call), asked)
            }
            Command::List => Some(questions::list(committed.ledger)),
            Command::Status(job) => Some(questions::status(cx.now(), committed, jobs, job)),
            Command::Result(job) => Some(questions::result(committed, job)),
            Command::Watch { job, after } => {
                Some(questions::watch(cx, committed, jobs, job, after))
            }
            Command::Stats { job, width } => {
                Some(questions::stats(cx, committed, jobs, job, width))
            }
            Command::Explain(job) => Some(questions::explain(cx.now(), committed, jobs, job)),
            Command::Cluster => {
                let credits = self.calls.credits();
                let flow = self.admission.view(cx.now(), committed.ledger, jobs, credits);
                Some(questions::cluster(cx.now(), replica, peers, jobs, flow))
            }
        };
        match reply {
            Some(reply) => cx.out.reply(call, reply),
            None => self.calls.on_write(cx.now(), call, class),
        }
    }

    /// Another gate or a manager says something about formats.
    pub(super) fn on_formats(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &mut Replica<GateLedger>,
        from: NodeId,
        msg: FormatMessage,
    ) {
        let is_member = replica.group().membership().members().any(|member| member.node == from);
        match msg {
            FormatMessage::Tell { poll, formats } => {
                if self.upgrade.on_told(from, poll, formats) {
                    self.on_beat(cx, replica);
                }
            }
            FormatMessage::Raise(_) if !is_member => cx.count(Stat::MessageForeign),
            FormatMessage::Ask { .. } | FormatMessage::Raise(_) => {
                replica.on_formats(cx, from, msg)
            }
        }
    }

    /// The gates have agreed on a newer format.
    pub(super) fn on_agreed(&mut self, cx: &mut Cx<'_>, replica: &mut Replica<GateLedger>) {
        self.upgrade.on_agreed();
        self.on_beat(cx, replica);
    }

    /// It is time to repeat what other nodes may not have heard.
    pub(super) fn on_beat(&mut self, cx: &mut Cx<'_>, replica: &mut Replica<GateLedger>) {
        let answers = self.upgrade.advance(cx, replica);
        self.answer(cx, answers);
    }

    /// An entry is applied: whoever waits for it is answered.
    pub(super) fn on_applied(
        &mut self,
        cx: &mut Cx<'_>,
        replica: &Replica<GateLedger>,
        entry: Entry<'_>,
    ) {
        if let Some(seq) = entry.seq {
            let answers = self.answers(cx, seq, entry);
            self.answer(cx, answers);
        }
        if replica.is_led() {
            self.ageing.on_ledger(cx.now(), replica.ledger());
        }
    }

    fn answers(&mut self, cx: &mut Cx<'_>, seq: u64, entry: Entry<'_>) -> Vec<(CallId, Reply)> {
        if let GateCommand::Create { key, plan_digest, .. } = entry.command {
            self.admission.registry.on_committed(seq, key, *plan_digest, entry.outcome)
        } else if let GateCommand::Cancel { job, workflow, everything, .. } = entry.command {
            let what = What { job: *job, scope: Scope::of(*workflow, *everything) };
            self.cancellation.on_committed(cx, seq, what, entry.outcome)
        } else if let GateCommand::Scale { job, vus, .. } = *entry.command {
            let reply = if entry.outcome == Applied::Scaled(job) {
                Reply::Scaled { job, vus }
            } else {
                Reply::Refused(entry.outcome.refusal(job))
            };
            self.calls.on_committed(seq).map(|call| (call, reply)).into_iter().collect()
        } else if let Applied::Amended(outcome) = entry.outcome {
            let reply =
                Reply::Admin(outcome.map_or_else(AdminReply::Objected, |()| AdminReply::Done));
            self.calls.on_committed(seq).map(|call| (call, reply)).into_iter().collect()
        } else {
            Vec::new()
        }
    }

    fn answer(&mut self, cx: &mut Cx<'_>, answers: Vec<(CallId, Reply)>) {
        for (call, reply) in answers {
            if self.calls.close(call) {
                count(cx, &reply);
                cx.out.reply(call, reply);
            }
        }
    }

    /// Another's ledger replaced the one that calls were judged by.
    pub(super) fn on_installed(&mut self, cx: &mut Cx<'_>) {
        let mut answers = self.admission.registry.on_installed();
        answers.extend(self.cancellation.on_installed());
        self.answer(cx, answers);
    }

    /// This gate leads.
    pub(super) fn on_led(&mut self, cx: &mut Cx<'_>, replica: &mut Replica<GateLedger>) {
        self.ageing.on_ledger(cx.now(), replica.ledger());
        self.read_again(cx, replica);
    }

    /// There is a new leader: it is asked what the one before may not have answered.
    pub(super) fn read_again(&self, cx: &mut Cx<'_>, replica: &mut Replica<GateLedger>) {
        for ticket in self.calls.tickets() {
            replica.tell(cx, Input::Read(ticket));
        }
    }

    /// No quorum answered these calls in time.
    pub(super) fn on_wake(&mut self, cx: &mut Cx<'_>) {
        for (call, refusal) in self.calls.on_wake(cx.now()) {
            self.admission.registry.give_up(call);
            self.cancellation.give_up(call);
            self.upgrade.give_up(call);
            cx.count(Stat::QuorumMissed);
            cx.out.refuse(call, refusal);
        }
    }

    /// Whether no call is open, and no submission in flight.
    pub(super) fn is_answered(&self) -> bool {
        self.calls.is_idle() && self.admission.registry.is_idle()
    }

    /// Whether nothing that a client asked for is in flight.
    pub(super) fn is_idle(&self) -> bool {
        self.is_answered() && self.cancellation.is_idle()
    }

    /// When something is due next.
    pub(super) fn next_wake(&self) -> Option<Wake> {
        Wake::earliest(self.calls.next_wake(), self.ageing.next_wake())
    }

    /// Checks the bounds.
    pub(super) fn check(&self) -> Result<(), Violation> {
        self.admission.flow.check()?;
        self.calls.credits().check()
    }
}
