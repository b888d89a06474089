//! Submitting, listing, showing and cancelling jobs.

use std::time::SystemTime;

use axum::Json;
use axum::body::Body;
use axum::extract::{Path, Query};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::Html;
use axum::response::{IntoResponse, Response};
use hyperscale_core::api::{Admin, Command, Reply};
use hyperscale_core::ids::JobId;
use hyperscale_core::limits;
use hyperscale_core::plan::Draws;
use serde::Deserialize;

use super::archive::Told;
use super::{Answer, Api, Problem, view};
use crate::clock;
use crate::summary::Summary;

/// Where a plan is checked and no job is made.
pub(super) const CHECK: &str = "/v1/plans/check";

pub(super) async fn submit(api: Api, headers: HeaderMap, body: Body) -> Answer<Response> {
    let key = api.caller.key(key(&headers)?);
    let mut plan = api.plan(&headers, body).await?;
    if api.caller.is_confined && plan.is_exclusive() {
        let detail =
            "`priority: exclusive` keeps other tenants waiting, so a tenant's token may not";
        return Err(Problem::forbidden(detail.to_owned()).into());
    }
    plan.seed = Draws::seed(plan.seed, &key);
    let command = Command::Submit { key, plan: Box::new(plan) };
    let Reply::Submitted { job, existing } = api.ask_patiently(command).await? else {
        return Err(Box::new(Problem::unexpected()));
    };
    let status = if existing { StatusCode::OK } else { StatusCode::CREATED };
    let location = [(header::LOCATION, format!("/v1/jobs/{job}"))];
    let submitted = view::Submitted { id: job.to_string(), existing };
    Ok((status, location, Json(submitted)).into_response())
}

pub(super) async fn check(api: Api, headers: HeaderMap, body: Body) -> Answer<StatusCode> {
    api.plan(&headers, body).await.map(|_| StatusCode::NO_CONTENT)
}

pub(super) async fn list(api: Api) -> Answer<Json<view::Jobs>> {
    Ok(Json(view::Jobs { jobs: lines(&api, Command::List).await? }))
}

/// The list as far as this gate has it, which takes no quorum.
pub(super) async fn stale(api: Api) -> Answer<Json<view::StaleJobs>> {
    // Before the list: what was committed by then is in it.
    let as_of = api.known.borrow().as_of;
    let jobs = lines(&api, Command::Admin(Admin::Jobs)).await?;
    let age = as_of.map(|as_of| clock::now().since(as_of));
    Ok(Json(view::StaleJobs { jobs, age_ms: age.and_then(|age| age.as_millis().try_into().ok()) }))
}

async fn lines(api: &Api, command: Command) -> Answer<Vec<view::JobLine>> {
    let Reply::Jobs(jobs) = api.ask(command).await? else {
        return Err(Box::new(Problem::unexpected()));
    };
    Ok(jobs.iter().filter(|job| api.caller.sees(&job.tenant)).map(view::JobLine::from).collect())
}

pub(super) async fn status(api: Api, Path(id): Path<String>) -> Answer<Json<view::Job>> {
    match api.ask_of_job(Command::Status(job_id(&id)?)).await? {
        Told::Reply(Reply::Status(job)) => Ok(Json(view::Job::from(&*job))),
        Told::Archive(archive) => Ok(Json(view::Job::from(&archive.view()))),
        Told::Reply(_) => Err(Box::new(Problem::unexpected())),
    }
}

#[derive(Deserialize)]
pub(super) struct Extent {
    #[serde(default)]
    everything: bool,
}

pub(super) async fn cancel(
    api: Api,
    Path(id): Path<String>,
    Query(extent): Query<Extent>,
) -> Answer<(StatusCode, Json<view::Cancelling>)> {
    let of = if extent.everything { Command::CancelEverything } else { Command::Cancel };
    let Reply::Cancelling(job) = api.ask(of(job_id(&id)?)).await? else {
        return Err(Box::new(Problem::unexpected()));
    };
    Ok((StatusCode::ACCEPTED, Json(view::Cancelling { id: job.to_string() })))
}

pub(super) async fn cancel_workflow(
    api: Api,
    Path((id, workflow)): Path<(String, String)>,
) -> Answer<(StatusCode, Json<view::Cancelling>)> {
    let command = Command::CancelWorkflow { job: job_id(&id)?, workflow };
    let Reply::Cancelling(job) = api.ask(command).await? else {
        return Err(Box::new(Problem::unexpected()));
    };
    Ok((StatusCode::ACCEPTED, Json(view::Cancelling { id: job.to_string() })))
}

#[derive(Deserialize)]
pub(super) struct Size {
    vus: u32,
}

pub(super) async fn scale(
    api: Api,
    Path((id, workflow)): Path<(String, String)>,
    Query(Size { vus }): Query<Size>,
) -> Answer<(StatusCode, Json<view::Scaled>)> {
    let command = Command::Scale { job: job_id(&id)?, workflow, vus };
    let Reply::Scaled { job, vus } = api.ask(command).await? else {
        return Err(Box::new(Problem::unexpected()));
    };
    Ok((StatusCode::ACCEPTED, Json(view::Scaled { id: job.to_string(), vus })))
}

pub(super) async fn result(api: Api, Path(id): Path<String>) -> Answer<Json<Summary>> {
    let result = match api.ask_of_job(Command::Result(job_id(&id)?)).await? {
        Told::Reply(Reply::Result(result)) => result,
        Told::Archive(archive) => archive.result,
        Told::Reply(_) => return Err(Box::new(Problem::unexpected())),
    };
    Ok(Json(Summary::of(&result, SystemTime::now())))
}

pub(super) async fn report(api: Api, Path(id): Path<String>) -> Answer<Html<String>> {
    Ok(Html(crate::report::html(&with_windows(&api, id).await?, None)))
}

/// The result of a job with what it measured over time.
pub(super) async fn with_windows(api: &Api, id: String) -> Answer<Summary> {
    let job = job_id(&id)?;
    let Json(summary) = result(api.clone(), Path(id)).await?;
    let stats = match api.stats(job, summary.window_width()).await {
        // The result outlives them, and is worth a report by itself.
        Err(problem) if problem.status == StatusCode::GONE => None,
        stats => Some(stats?),
    };
    Ok(summary.with_windows(stats))
}

pub(super) async fn explain(api: Api, Path(id): Path<String>) -> Answer<Json<view::Explanation>> {
    let Reply::Explained(told) = api.ask(Command::Explain(job_id(&id)?)).await? else {
        return Err(Box::new(Problem::unexpected()));
    };
    Ok(Json(view::Explanation::from(&*told)))
}

/// `j17` or `17`.
pub(super) fn job_id(text: &str) -> Answer<JobId> {
    let digits = text.strip_prefix('j').unwrap_or(text);
    let plain = digits.bytes().all(|byte| byte.is_ascii_digit());
    match digits.parse() {
        Ok(number) if plain => Ok(JobId::new(number)),
        _ => Err(Box::new(Problem::bad_request(format!("{text:?} is not a job id like j17")))),
    }
}

fn key(headers: &HeaderMap) -> Answer<String> {
    let Some(value) = headers.get("idempotency-key") else {
        let detail = "the Idempotency-Key header is required: choose a key, repeat it on retries";
        return Err(Box::new(Problem::bad_request(detail)));
    };
    match value.to_str() {
        Ok(key) if (1..=limits::KEY_BYTES_MAX).contains(&key.len()) => Ok(key.to_owned()),
        _ => {
            let most = limits::KEY_BYTES_MAX;
            let detail = format!("the Idempotency-Key must be 1 to {most} printable characters");
            Err(Box::new(Problem::bad_request(detail)))
        }
    }
}
