//! What the API shows of jobs and of the cluster, as JSON. Kept apart from the core's types, which
//! may change.

mod access;
mod capacity;
mod flow;
mod machines;
mod step;
mod times;
mod upgrade;

use std::time::Duration;

use hyperscale_core::api;
use hyperscale_core::gate::models::{self, Decided};
use hyperscale_core::ids::NodeId;
use hyperscale_core::report::{self, JobStatus, WorkflowStatus};
use serde::{Deserialize, Serialize};

use super::stats::Window;
use crate::summary::{Metric, Threshold, workflow_metrics};
pub use access::{NewToken, Policies, Token, Tokens};
pub use capacity::{Datacenter, Room};
pub use flow::{Flow, FlowClass};
pub use machines::{Machine, MachineNode, Machines, Wanted};
pub use step::Step;
pub use times::Times;
pub use upgrade::{Reader, Settings, Upgrade};

/// The answer to a submission.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Submitted {
    /// The job, `j17`.
    pub id: String,
    /// The key had made it before.
    pub existing: bool,
}

/// The answer to a file.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Stored {
    /// Its name.
    pub sha256: String,
    /// Its length.
    pub bytes: u64,
}

/// The answer to a cancel.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Cancelling {
    /// The job, `j17`.
    pub id: String,
}

/// The answer to another number of VUs.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Scaled {
    /// The job, `j17`.
    pub id: String,
    /// How many the workflow has from here on.
    pub vus: u32,
}

/// Jobs, newest first.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Jobs {
    /// One line each.
    pub jobs: Vec<JobLine>,
}

/// The same as far as one gate has them, with a majority or without.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct StaleJobs {
    /// One line each.
    pub jobs: Vec<JobLine>,
    /// Everything is in it that was committed so long ago; absent if the gate cannot tell.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub age_ms: Option<u64>,
}

/// One line about a job.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct JobLine {
    /// The job, `j17`.
    pub id: String,
    /// The plan's name.
    pub name: String,
    /// Who submitted it.
    #[serde(default)]
    pub tenant: String,
    /// See [`job_status`].
    pub status: String,
    /// Load is missing from its result, or it is not known whether a threshold held.
    #[serde(default)]
    pub degraded: bool,
    /// A threshold of it did not hold.
    #[serde(default)]
    pub thresholds_failed: bool,
    /// Its place among the jobs that wait for their turn, from 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub position: Option<u32>,
    /// When it was submitted, began and ended.
    #[serde(flatten)]
    pub times: Times,
}

/// A job.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Job {
    /// The job, `j17`.
    pub id: String,
    /// The plan's name.
    pub name: String,
    /// See [`job_status`].
    pub status: String,
    /// Whether it never changes again.
    pub terminal: bool,
    /// Why it stands there, if there is more to say.
    pub reason: String,
    /// In the order of the plan; empty before the first report.
    pub workflows: Vec<Workflow>,
    /// How they stand by what is measured so far; only the result decides.
    #[serde(default)]
    pub thresholds: Vec<Threshold>,
    /// When its load is expected to be over, in seconds since it was let go; 0 if nothing tells.
    #[serde(default)]
    pub expected_end: f64,
    /// Its place among the jobs that wait for their turn, from 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub position: Option<u32>,
    /// When it was submitted, began and ended.
    #[serde(flatten)]
    pub times: Times,
}

/// A workflow while it runs.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub struct Workflow {
    /// Its name.
    pub name: String,
    /// See [`workflow_status`].
    pub status: String,
    /// When its load started, in seconds since load of the job was let go.
    #[serde(default)]
    pub start: f64,
    /// Plan time, seconds.
    pub plan_time: f64,
    /// VUs of confirmed shards.
    pub vus: u32,
    /// How many users want; absent where they cannot change it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub told_vus: Option<u32>,
    /// Shards that hold a confirmation.
    pub shards_live: u16,
    /// Shards in all.
    pub shards: u16,
    /// `metrics` have what ended before this plan second, and nothing later.
    pub second: u32,
    /// Shards whose measurements up to `second` have not come.
    pub shards_late: u16,
    /// The newest closed window; absent before the first.
    pub window: Option<Window>,
    /// Since the start, with k6's names.
    pub metrics: Vec<Metric>,
    /// The same of each step, in short.
    #[serde(default)]
    pub steps: Vec<Step>,
    /// Up to when that is, in seconds since load of the job was let go.
    #[serde(default)]
    pub measured_until: f64,
    /// The most frequent cause of failures, in words.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// Seconds of its runs in which the load generator was at its limit.
    #[serde(default)]
    pub saturated_seconds: u64,
}

/// The cluster as a gate sees it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Cluster {
    /// Whether the gate can commit.
    pub ready: bool,
    /// The gate that answers, by its number as in the configuration.
    pub gate: u64,
    /// The gate that leads the gates' group; absent while nobody is known to.
    pub leader: Option<u64>,
    /// The term of the gates' group.
    pub term: u64,
    /// The members of the gates' group.
    pub members: Vec<Member>,
    /// The gates that may own jobs.
    pub sessions: Vec<Session>,
    /// In the order of the gate's configuration.
    pub datacenters: Vec<Datacenter>,
    /// How the gate copes, and what it refused since it started.
    pub flow: Flow,
}

/// A member of the gates' group.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Member {
    /// Its node.
    pub node: u64,
    /// Its disk, `d17`.
    pub disk: String,
    /// Whether it votes; others only receive the log.
    pub votes: bool,
    /// `alive`, `suspect`, `dead`, `left`, or `unconfirmed` before it was reached.
    pub standing: String,
}

/// A gate's session.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Session {
    /// The gate.
    pub gate: u64,
    /// The session's number; higher ones are newer.
    pub session: u64,
    /// Live jobs that the gate owns.
    pub jobs: u32,
}

/// The answer to a request to leave.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Draining {
    /// Always true.
    pub draining: bool,
}

/// Why a job's parts were placed where they were.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Explanation {
    /// The job, `j17`.
    pub id: String,
    /// The plan's name.
    pub name: String,
    /// See [`job_status`].
    pub status: String,
    /// Why it stands there, if there is more to say.
    pub reason: String,
    /// Every placing that is kept, the newest last; empty while no datacenter was found.
    pub placings: Vec<Placing>,
}

/// Why a part was placed where it was.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Placing {
    /// The part.
    pub part: u16,
    /// The placing's number in the gates' log.
    pub entry: u64,
    /// The gate that chose.
    pub gate: u64,
    /// Why the one that was chosen.
    pub why: String,
    /// The chosen one first, then those that would be next, then those that could not be.
    pub candidates: Vec<Candidate>,
    /// Further ones that are not listed.
    pub left_out: u16,
}

/// A datacenter in a placing.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Candidate {
    /// Its name.
    pub datacenter: String,
    /// `healthy`, `busy`, `degraded` or `unhealthy`.
    pub class: String,
    /// What was expected of an answer, microseconds.
    pub expected_us: Option<u64>,
    /// How loaded it was, thousandths of an idle one.
    pub load_milli: u64,
    /// Its place among the preferred ones, from 0.
    pub preference: Option<u16>,
    /// It had not taken a part shortly before, which doubles the score.
    pub cooling: bool,
    /// When a part would have had a core, milliseconds.
    pub wait_ms: Option<u64>,
    /// The lower the better, among those that are as well.
    pub score: u64,
    /// `chosen`, what its place in the chain is, or why it could not be.
    pub verdict: String,
}

impl From<&api::JobSummary> for JobLine {
    fn from(line: &api::JobSummary) -> Self {
        let status = job_status(line.status).to_owned();
        let api::JobSummary { degraded, thresholds_failed, position, .. } = *line;
        Self {
            id: line.job.to_string(),
            name: line.name.clone(),
            tenant: line.tenant.to_string(),
            status,
            degraded,
            thresholds_failed,
            position,
            times: Times::from(line.times),
        }
    }
}

impl From<&api::JobView> for Job {
    fn from(view: &api::JobView) -> Self {
        let workflows = view.workflows.iter().map(|one| {
            let window = view.windows.iter().find(|window| window.workflow == one.workflow);
            let window = window.map(Window::from);
            Workflow { window, ..workflow(view, one) }
        });
        Self {
            id: view.job.to_string(),
            name: view.name.clone(),
            status: job_status(view.status).to_owned(),
            terminal: view.status.is_terminal(),
            reason: view.reason.clone(),
            workflows: workflows.collect(),
            thresholds: view.thresholds.iter().map(Threshold::from).collect(),
            expected_end: view.ends.as_secs_f64(),
            position: view.position,
            times: Times::from(view.times),
        }
    }
}

impl From<&api::ClusterView> for Cluster {
    fn from(view: &api::ClusterView) -> Self {
        let rooms = view.workers.iter().map(Vec::as_slice).chain(std::iter::repeat(&[][..]));
        let datacenters = view.datacenters.iter().zip(rooms);
        let datacenters = datacenters.map(|(one, rooms)| Datacenter::of(one, rooms));
        let members = view.members.iter().map(|member| Member {
            node: member.node.get(),
            disk: member.disk.to_string(),
            votes: member.votes,
            standing: member.standing.name().to_owned(),
        });
        let sessions = view.sessions.iter().map(|one| Session {
            gate: one.gate.get(),
            session: one.session.get(),
            jobs: one.jobs,
        });
        Self {
            ready: view.ready,
            gate: view.gate.get(),
            leader: view.leader.map(NodeId::get),
            term: view.term.get(),
            members: members.collect(),
            sessions: sessions.collect(),
            datacenters: datacenters.collect(),
            flow: Flow::from(&view.flow),
        }
    }
}

impl From<&api::Explanation> for Explanation {
    fn from(view: &api::Explanation) -> Self {
        let placing = |decided: &Decided| Placing {
            part: decided.part.get(),
            entry: decided.at.get(),
            gate: decided.decision.gate.get(),
            why: decided.decision.why.text().to_owned(),
            candidates: decided.decision.candidates.iter().map(Candidate::from).collect(),
            left_out: decided.decision.left_out,
        };
        Self {
            id: view.job.to_string(),
            name: view.name.clone(),
            status: job_status(view.status).to_owned(),
            reason: view.reason.clone(),
            placings: view.decisions.iter().map(placing).collect(),
        }
    }
}

impl From<&models::Candidate> for Candidate {
    fn from(one: &models::Candidate) -> Self {
        Self {
            datacenter: one.name.clone(),
            class: one.class.name().to_owned(),
            expected_us: one.expected,
            load_milli: one.load,
            preference: one.rank,
            cooling: one.is_cooling,
            wait_ms: one.wait.map(millis),
            score: one.score,
            verdict: one.verdict.to_string(),
        }
    }
}

fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

fn workflow(job: &api::JobView, view: &report::WorkflowView) -> Workflow {
    let place = usize::from(view.workflow.get());
    let name = job.workflow_names.get(place).cloned();
    let steps = job.steps.get(place).map_or(&[][..], Vec::as_slice);
    let families: Vec<_> = steps.iter().map(|(_, family)| *family).collect();
    let steps = steps.iter().zip(&view.totals.steps);
    let cause = view.totals.causes.iter().max_by_key(|(.., count)| *count);
    Workflow {
        name: name.unwrap_or_else(|| view.workflow.to_string()),
        status: workflow_status(view.status).to_owned(),
        start: view.lived.from.as_secs_f64(),
        plan_time: view.plan_time.elapsed().as_secs_f64(),
        vus: view.vus,
        told_vus: view.told_vus,
        shards_live: view.shards_live,
        shards: view.shards,
        second: view.second,
        shards_late: view.shards_late,
        window: None,
        metrics: workflow_metrics(&view.totals, &families, view.lived.span()),
        steps: steps.map(|((name, _), totals)| Step::of(name, totals)).collect(),
        measured_until: view.lived.until.as_secs_f64(),
        cause: cause.map(|(class, cause, _)| format!("{}: {cause}", class.name())),
        saturated_seconds: view.totals.saturated,
    }
}

/// A job's status as it is shown.
pub const fn job_status(status: JobStatus) -> &'static str {
    match status {
        JobStatus::Queued => "queued",
        JobStatus::Submitted => "submitted",
        JobStatus::Dispatching => "dispatching",
        JobStatus::Running => "running",
        JobStatus::Cancelling => "cancelling",
        JobStatus::Completed => "completed",
        JobStatus::Failed => "failed",
        JobStatus::Cancelled => "cancelled",
        JobStatus::TimedOut => "timed_out",
        JobStatus::Partial => "partial",
    }
}

/// A workflow's status as it is shown.
pub const fn workflow_status(status: WorkflowStatus) -> &'static str {
    match status {
        WorkflowStatus::Pending => "pending",
        WorkflowStatus::Dispatched => "dispatched",
        WorkflowStatus::Running => "running",
        WorkflowStatus::Cancelling => "cancelling",
        WorkflowStatus::Completed => "completed",
        WorkflowStatus::Failed => "failed",
        WorkflowStatus::Cancelled => "cancelled",
        WorkflowStatus::Skipped => "skipped",
    }
}
