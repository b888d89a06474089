//! Jobs for outputs: one for a command that follows it, all for a scrape, and those that this gate
//! owns for its own outputs.
//!
//! Only its owner knows a live job, and every gate one that has ended. So that a sum over all gates
//! has each job once, a scrape shows a live job at its owner and an ended one at the leader.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::{Path, Query};
use axum::http::header;
use axum::response::{IntoResponse, Response};
use hyperscale_core::api::{Admin, AdminReply, Command, JobSummary, JobView, Reply, Update};
use hyperscale_core::ids::JobId;
use hyperscale_core::report::JobStatus;
use hyperscale_core::time::WallTime;
use serde::Deserialize;
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::archive::Told;
use super::stats::JobStats;
use super::{Answer, Api, Problem, Site, jobs};
use crate::calls::Gate;
use crate::clock;
use crate::outputs::{self, Kind, Reading, Source};

/// A scrape has a job for so long after its end: twice Prometheus' default interval,
const SHOWN_FOR: Duration = Duration::from_secs(120);
/// and so many of those.
const ENDED_MAX: usize = 64;
/// A scrape that has so many bytes of a tenant takes no further job of it,
const TENANT_BYTES: usize = 16 << 20;
/// nor any once it has so many in all. This gauge counts those.
const SCRAPE_BYTES: usize = 48 << 20;
const LEFT_OUT: &str = "hyperscale_jobs_left_out";
/// Updates can be missed, so without any for so long the gate is asked.
const ASK_AFTER: Duration = Duration::from_secs(2);
/// A gate that is busy sheds questions. They are repeated after these pauses.
const PAUSES: [Duration; 3] =
    [Duration::from_millis(250), Duration::from_secs(1), Duration::from_secs(2)];

/// Where the updates of a followed job are put; only the newest counts.
pub type Updates = watch::Sender<Option<Arc<Update>>>;

/// A job of a gate in this process.
#[derive(Debug)]
pub struct Followed {
    api: Api,
    job: JobId,
    updates: watch::Receiver<Option<Arc<Update>>>,
    tenant: Option<String>,
    since: WallTime,
}

#[derive(Deserialize)]
pub(super) struct Asked {
    #[serde(default)]
    series: bool,
}

impl Followed {
    /// With the place for its updates.
    pub fn new(gate: Gate, job: JobId) -> (Self, Updates) {
        let (api, (tell, updates)) = (Api::new(gate, Site::default()), watch::channel(None));
        (Self { api, job, updates, tenant: None, since: clock::wall() }, tell)
    }

    /// Gives the job to the outputs of a gate.
    async fn hand_on(mut self, site: Arc<Site>) {
        let tenant = patiently(|| self.api.ask_admin(Admin::Tenant(self.job))).await;
        if let Some(AdminReply::Tenant(tenant)) = tenant {
            self.tenant = tenant.map(|tenant| tenant.to_string());
        }
        if site.outputs.follow(&mut self).await && site.outputs.has_documents() {
            match patiently(|| jobs::result(self.api.clone(), Path(self.job.to_string()))).await {
                Some(Json(summary)) => site.outputs.on_summary(&summary),
                None => site.outputs.on_untold(Kind::is_document, "a result"),
            }
        }
    }
}

impl Source for Followed {
    async fn next(&mut self, due: Option<Instant>) -> Option<Reading> {
        let with_series = || due.is_some_and(|due| due <= Instant::now());
        let mut reading = loop {
            let news = timeout(ASK_AFTER, self.updates.changed()).await;
            if matches!(news, Ok(Ok(()))) {
                let update = self.updates.borrow_and_update().clone().filter(|of| !of.moved)?;
                break Reading::of(&update.view, with_series(), self.since);
            }
            // Whoever brought the updates has learnt of the end in another way.
            let is_alone = news.is_ok();
            match self.api.owned(self.job).await {
                Ok(view) if view.status.is_terminal() || !is_alone => {
                    break Reading::of(&view, with_series(), self.since);
                }
                Err(problem) if !is_alone && problem.gate.is_none() && problem.status != 410 => {}
                _ => return None,
            }
        };
        reading.tenant.clone_from(&self.tenant);
        Some(reading)
    }

    async fn stats(&mut self) -> Option<JobStats> {
        patiently(|| self.api.stats(self.job, 1)).await
    }
}

impl Api {
    /// A job with all that is measured of it, which takes its owner while it lives.
    async fn owned(&self, job: JobId) -> Answer<Box<JobView>> {
        let view = match self.ask_of_job(Command::Status(job)).await? {
            Told::Reply(Reply::Status(view)) => view,
            Told::Archive(archive) => Box::new(archive.view()),
            Told::Reply(_) => return Err(Box::new(Problem::unexpected())),
        };
        if !view.status.is_terminal() {
            // Any gate tells a status; this is refused by all but the owner.
            self.ask(Command::Watch { job, after: u64::MAX }).await?;
        }
        Ok(view)
    }
}

pub(super) async fn reading(
    api: Api,
    Path(id): Path<String>,
    Query(asked): Query<Asked>,
) -> Answer<Json<Reading>> {
    let view = api.owned(jobs::job_id(&id)?).await?;
    Ok(Json(Reading::of(&view, asked.series, WallTime::default())))
}

pub(super) async fn scrape(api: Api) -> Answer<Response> {
    let (Reply::Jobs(jobs), Reply::Cluster(cluster)) =
        (api.ask(Command::List).await?, api.ask(Command::Cluster).await?)
    else {
        return Err(Box::new(Problem::unexpected()));
    };
    let since = clock::wall().since_1970().unwrap_or_default().saturating_sub(SHOWN_FOR);
    let leads = cluster.leader == Some(cluster.gate);
    let is_recent = |job: &&JobSummary| leads && job.times.ended.since_1970() > Some(since);
    let seen = || jobs.iter().filter(|job| api.caller.sees(&job.tenant));
    let live = seen().filter(|job| has_begun(job.status) && !job.status.is_terminal());
    let shown = Vec::from_iter(live.chain(seen().filter(is_recent).take(ENDED_MAX)));
    let (mut readings, mut spent, mut left_out) = (Vec::new(), HashMap::<_, usize>::new(), 0);
    for job in shown {
        let own = spent.get(&job.tenant).copied().unwrap_or(0);
        if own >= TENANT_BYTES || spent.values().sum::<usize>() >= SCRAPE_BYTES {
            left_out += 1;
            continue;
        }
        let mut reading = match api.owned(job.job).await {
            Ok(view) => Reading::of(&view, true, WallTime::default()),
            // It is another gate's, or between two.
            Err(problem) if problem.gate.is_some() || problem.kind.ends_with(":not-ready") => {
                continue;
            }
            Err(problem) => return Err(problem),
        };
        reading.tenant = Some(job.tenant.to_string());
        spent.insert(&job.tenant, own + reading.exposed_bytes());
        // It may have ended since it was listed.
        readings.extend((leads || !reading.terminal).then_some(reading));
    }
    let mut text = outputs::exposition(&readings);
    if left_out > 0 {
        text += &format!("# TYPE {LEFT_OUT} gauge\n{LEFT_OUT} {left_out}\n");
    }
    let kind = [(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")];
    Ok((kind, text).into_response())
}

/// Follows every job that the gate publishes, as it does those that it owns. For ever.
pub(super) async fn hand_on(api: &Api) {
    let mut published = api.gate.updates();
    let (mut followed, mut tasks) = (HashMap::<JobId, Updates>::new(), JoinSet::new());
    loop {
        let (job, update) = match published.recv().await {
            Ok(news) => news,
            Err(RecvError::Lagged(_)) => {
                followed.retain(|_, tell| !tell.is_closed());
                continue;
            }
            Err(RecvError::Closed) => return std::future::pending().await,
        };
        while tasks.try_join_next().is_some() {}
        let is_last = update.moved || update.view.status.is_terminal();
        // One that has given up may be the gate's again.
        let known = followed.remove(&job).filter(|tell| is_last || !tell.is_closed());
        let tell = match known {
            Some(tell) => tell,
            None if update.moved || !has_begun(update.view.status) => continue,
            None => {
                let (source, tell) = Followed::new(api.gate.clone(), job);
                tasks.spawn(source.hand_on(api.site.clone()));
                tell
            }
        };
        tell.send_replace(Some(update));
        followed.extend((!is_last).then_some((job, tell)));
    }
}

/// Thousands may wait, and have nothing to tell.
const fn has_begun(status: JobStatus) -> bool {
    !matches!(status, JobStatus::Queued | JobStatus::Submitted | JobStatus::Dispatching)
}

async fn patiently<T, F: Future<Output = Answer<T>>>(ask: impl Fn() -> F) -> Option<T> {
    for pause in PAUSES {
        match ask().await {
            Ok(answer) => return Some(answer),
            Err(_) => sleep(pause).await,
        }
    }
    ask().await.ok()
}
