//! What clients submit, and what else they ask about it.

use hyperscale_core::ids::WorkflowIx;
use hyperscale_core::plan::Plan;

use crate::client_profile::{self, ClientProfile};
use crate::faults::Class;
use crate::ids::ClientIx;
use crate::layout::Layout;
use crate::plans;
use crate::streams::{Stream, Streams};

const MS: u64 = 1_000_000;
/// The key of a job that comes when faults have long stopped.
pub const RESTED: &str = "rested";

/// A job that a client will submit.
#[derive(Clone, Debug)]
pub struct JobSpec {
    /// When, true time.
    pub at: u64,
    /// The idempotency key.
    pub key: String,
    /// What to run.
    pub plan: Plan,
    /// When it is cancelled, true time, if it is.
    pub cancel_at: Option<u64>,
}

/// A question about a client's job whose answer nobody waits for. Every gate is asked.
#[derive(Clone, Copy, Debug)]
pub struct SideRequest {
    /// When, true time.
    pub at: u64,
    /// Whose job.
    pub client: ClientIx,
    /// What.
    pub what: SideQuestion,
}

/// What a side request is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SideQuestion {
    /// Windows, added up to so many seconds.
    Stats(u32),
    /// Why its parts are where they are.
    Explain,
    /// Updates from the first one on.
    Watch,
    /// The end of one of its workflows.
    Stop(WorkflowIx),
    /// Another number of VUs.
    Scale(WorkflowIx, u32),
}

/// What clients submit. A job may have an echo: another client with the same key, and the same plan
/// or another.
pub fn drawn(streams: Streams, layout: Layout, calm_from: u64) -> Vec<JobSpec> {
    let mut cursor = streams.cursor(Stream::Client, 0);
    let count = cursor.pick(&[1_u64, 2, 2, 3, 3, 3]);
    let mut specs = Vec::new();
    for n in 0..count {
        let mut cursor = streams.cursor(Stream::Client, 1 + n);
        let at = if n == 0 { cursor.within(1, 1_500) } else { cursor.within(1, 8_000) } * MS;
        let cancelled = cursor.chance(250_000) && n > 0;
        let cancel_at = at + cursor.within(MS, calm_from / 2);
        let (echoed, other) = (cursor.chance(250_000), cursor.chance(300_000));
        let echo_at = at + cursor.within(0, 3_000) * MS;
        let key = format!("key-{n}");
        let plan = plans::spread(plans::drawn(streams, n), streams, n, layout);
        let cancel_at = cancelled.then_some(cancel_at);
        specs.push(JobSpec { at, key: key.clone(), plan: plan.clone(), cancel_at });
        if echoed {
            let plan = if other { plans::drawn(streams, n + 100) } else { plan };
            specs.push(JobSpec { at: echo_at, key, plan, cancel_at: None });
        }
    }
    special(streams, layout, &mut specs);
    // What was worn has to work again by itself.
    if Class::is_worn(streams) {
        let (key, plan) = ("key-9".to_owned(), plans::steady(60, 2));
        specs.push(JobSpec { at: calm_from, key, plan, cancel_at: None });
    }
    specs
}

/// Some cases end with a job on a cluster at rest.
pub fn rested(streams: Streams, calm_from: u64) -> Option<JobSpec> {
    let mut cursor = streams.cursor(Stream::Client, 1 << 38);
    let (at, plan) = (calm_from + 20_000 * MS, client_profile::small(&mut cursor));
    cursor.chance(100_000).then(|| JobSpec { at, key: RESTED.to_owned(), plan, cancel_at: None })
}

/// What the client profile of the case makes of them.
fn special(streams: Streams, layout: Layout, specs: &mut Vec<JobSpec>) {
    let client_profile = ClientProfile::of(streams, layout);
    if let Some(plan) = client_profile.first_plan(streams) {
        let key = "key-0".to_owned();
        specs.retain(|spec| spec.key != key);
        specs.insert(0, JobSpec { at: 500 * MS, key, plan, cancel_at: None });
    }
    for n in 0..client_profile.more_jobs() {
        let mut cursor = streams.cursor(Stream::Client, (1 << 34) + 2 + n);
        let at = cursor.within(500, 9_000) * MS;
        let (key, plan) = (format!("small-{n}"), client_profile::small(&mut cursor));
        specs.push(JobSpec { at, key, plan, cancel_at: None });
    }
}

/// What else is asked while faults go on.
pub fn side_requests(
    streams: Streams,
    profile: ClientProfile,
    jobs: &[JobSpec],
    calm_from: u64,
) -> Vec<SideRequest> {
    let mut side_requests = Vec::new();
    if matches!(profile, ClientProfile::Stopped | ClientProfile::Chained) {
        let at = streams.draw(Stream::Client, 1 << 37, 0).within(1_000 * MS, 8_000 * MS);
        let middle = WorkflowIx::new(jobs[0].plan.workflows.len() as u16 / 2);
        let (client, what) = (ClientIx::new(0), SideQuestion::Stop(middle));
        side_requests.push(SideRequest { at, client, what });
    }
    for n in 0..3 {
        let mut cursor = streams.cursor(Stream::Client, (1 << 35) + n);
        let client = ClientIx::new(cursor.within(0, jobs.len() as u64 - 1) as u16);
        let at = cursor.within(2_000 * MS, calm_from);
        let workflows = jobs[usize::from(client)].plan.workflows.len() as u64;
        let workflow = WorkflowIx::new(cursor.within(0, workflows - 1) as u16);
        let width = cursor.pick(&[1, 1, 5, 60]);
        let what = match cursor.draw().below(100) {
            _ if Class::is_sparse(streams) => continue,
            0..=2 => SideQuestion::Stop(workflow),
            3..=19 => SideQuestion::Stats(width),
            20..=24 => SideQuestion::Explain,
            25..=29 => SideQuestion::Watch,
            _ => continue,
        };
        side_requests.push(SideRequest { at, client, what });
    }
    for (client, job) in (0u16..).map(ClientIx::new).zip(jobs) {
        let workflows = (0u16..).map(WorkflowIx::new).zip(job.plan.workflows.iter());
        for (ix, workflow) in workflows.filter(|(_, one)| one.executor.told_vus().is_some()) {
            let entity = (1 << 36) + (u64::from(client) << 8) + u64::from(ix.get());
            let mut cursor = streams.cursor(Stream::Client, entity);
            // Where little else happens, users change their minds all the time.
            let most = if Class::is_sparse(streams) { 16 } else { 4 };
            for _ in 0..cursor.within(0, most) {
                let at = job.at + cursor.within(300 * MS, 12_000 * MS);
                let vus = cursor.within(0, u64::from(workflow.executor.vus())) as u32;
                side_requests.push(SideRequest { at, client, what: SideQuestion::Scale(ix, vus) });
            }
        }
    }
    side_requests
}
