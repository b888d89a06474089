//! A client of the gate API. Every request may be repeated safely (a submission carries its key),
//! so a gate that cannot be reached or says "try again" is tried again, the gates in turn, until
//! the patience ends. A gate that says who answers is followed there. Updates are resumed at
//! whichever gate has them, after the last number seen.

mod access;
mod ask;
mod backoff;
mod gates;

use std::time::{Duration, Instant};

use futures_util::StreamExt;
use hyperscale_runtime::api::stats::JobStats;
use hyperscale_runtime::api::{self, Problem, view};
use hyperscale_runtime::boot;
use hyperscale_runtime::plan_text::Attached;
use hyperscale_runtime::sse;
use hyperscale_runtime::summary::Summary;
use hyperscale_runtime::trust::{self, Secret, explained};
use reqwest::{Method, RequestBuilder, Response, StatusCode, header};
use serde::de::DeserializeOwned;

use crate::exit::Exit;
use crate::failure::Failure;
use crate::plan_file::PlanFile;
pub(crate) use access::{Access, PORT, state_dir, with_port};
use ask::Ask;
use backoff::Backoff;
use gates::Gates;

/// How long it tries, unless something else is said.
const PATIENCE: Duration = Duration::from_secs(30);
/// The same for a job that is known to run: the load goes on while gates have no majority.
const LONGEST: Duration = Duration::from_hours(24 * 30);
const CONNECT_WITHIN: Duration = Duration::from_secs(3);
/// Longer than the gate waits for itself, and than two keep-alives of a stream.
const SILENCE_MAX: Duration = Duration::from_secs(12);
/// How long one of several gates may take before the next is asked: one that is frozen must not
/// hold up a cancel.
const PROMPT: Duration = Duration::from_secs(2);
/// How long a file may take, and a second more for so many bytes.
const UPLOAD_WITHIN: Duration = Duration::from_secs(30);
const UPLOADED_PER_SECOND: u64 = 256 << 10;
/// No gate sends a larger event.
const EVENT_BYTES_MAX: usize = 16 << 20;
/// Gates that may follow each other before an answer.
const REDIRECTS_MAX: usize = 4;
/// What a gate of any build says of a route that it does not have.
const NO_SUCH_PATH: &str = "nothing at /v1/";

/// A client of one or more gates of a cluster.
#[derive(Clone, Debug)]
pub(crate) struct Client {
    http: reqwest::Client,
    /// Whose answers come when all is sent.
    uploads: reqwest::Client,
    gates: Gates,
    token: Option<Secret>,
    patience: Duration,
    /// That, once it is known that a job runs.
    patience_with_job: Duration,
}

/// Why an attempt gave nothing.
enum Miss {
    /// Worth another attempt.
    Again { asked: Option<Duration>, why: String },
    /// The gate lacks these files.
    Files(Vec<String>),
    /// Never going to work.
    Never(Failure),
}

impl Client {
    /// # Errors
    /// When no gate is given, or an address is no URL that can be used with what is there.
    pub(crate) fn new(access: Access) -> Result<Self, Failure> {
        let Access { gates, token, anchor, patience, memory } = access;
        let gates = Gates::new(&gates, token.is_some(), memory)?;
        let builder = || {
            let builder = trust::client_of_gates(anchor.clone()).map_err(Failure::other)?;
            let builder = builder.connect_timeout(CONNECT_WITHIN);
            Ok::<_, Failure>(builder.redirect(reqwest::redirect::Policy::none()))
        };
        let http = builder()?.read_timeout(SILENCE_MAX).build().map_err(Failure::other)?;
        let uploads = builder()?.build().map_err(Failure::other)?;
        let (patience, patience_with_job) =
            patience.map_or((PATIENCE, LONGEST), |said| (said, said));
        Ok(Self { http, uploads, gates, token, patience, patience_with_job })
    }

    /// The gates that it knows of, the one that answered last first.
    pub(crate) fn gates(&self) -> Vec<String> {
        self.gates.in_turn()
    }

    /// How long it tries.
    pub(crate) const fn patience(&self) -> Duration {
        self.patience
    }

    /// The same, as patient as with a job that is known to run.
    pub(crate) fn of_running_job(self) -> Self {
        Self { patience: self.patience_with_job, ..self }
    }

    /// What a path says in JSON.
    ///
    /// # Errors
    /// As every request: refused, or no gate in time.
    pub(crate) async fn read<T: DeserializeOwned>(&mut self, path: &str) -> Result<T, Failure> {
        self.json(&Ask::new(Method::GET, path)).await
    }

    /// Any request, perhaps with JSON.
    ///
    /// # Errors
    /// As every request.
    pub(crate) async fn call(
        &mut self,
        method: Method,
        path: &str,
        body: Option<serde_json::Value>,
    ) -> Result<Response, Failure> {
        let (mut ask, body) = (Ask::new(method, path), body.map(|body| body.to_string()));
        ask.body = body.as_deref().map(|body| ("application/json", body));
        self.answer(&ask).await.map_err(|failure| ask.doubted(failure))
    }

    /// Creates the job of `key`, or finds it.
    ///
    /// # Errors
    /// As every request.
    pub(crate) async fn submit(
        &mut self,
        plan: &PlanFile,
        key: &str,
    ) -> Result<view::Submitted, Failure> {
        let ask = Ask::new(Method::POST, "/v1/jobs").header("idempotency-key", key);
        let ask = ask.body("application/yaml", &plan.text).attaching(&plan.files);
        let submitted = self.json(&ask).await?;
        self.patience = self.patience_with_job;
        Ok(submitted)
    }

    /// All jobs.
    ///
    /// # Errors
    /// As every request.
    pub(crate) async fn jobs(&mut self) -> Result<view::Jobs, Failure> {
        self.read("/v1/jobs").await
    }

    /// One job.
    ///
    /// # Errors
    /// As every request.
    pub(crate) async fn job(&mut self, job: &str) -> Result<view::Job, Failure> {
        self.read(&format!("/v1/jobs/{job}")).await
    }

    /// What a job measured, in windows of this width.
    ///
    /// # Errors
    /// As every request.
    pub(crate) async fn stats(&mut self, job: &str, window: &str) -> Result<JobStats, Failure> {
        self.read(&format!("/v1/jobs/{job}/stats?window={window}")).await
    }

    /// Cancels a job; `everything`: also what is `when: always`.
    ///
    /// # Errors
    /// As every request.
    pub(crate) async fn cancel(
        &mut self,
        job: &str,
        everything: bool,
    ) -> Result<view::Cancelling, Failure> {
        let query = if everything { "?everything=true" } else { "" };
        self.json(&Ask::new(Method::POST, format!("/v1/jobs/{job}/cancel{query}"))).await
    }

    /// Cancels a workflow of a job, and all that depend on it.
    ///
    /// # Errors
    /// As every request.
    pub(crate) async fn cancel_workflow(
        &mut self,
        job: &str,
        workflow: &str,
    ) -> Result<view::Cancelling, Failure> {
        let path = format!("/v1/jobs/{job}/workflows/{workflow}/cancel");
        self.json(&Ask::new(Method::POST, path)).await
    }

    /// Gives a workflow another number of VUs.
    ///
    /// # Errors
    /// As every request; also when its number is fixed, or may not be so high.
    pub(crate) async fn scale(
        &mut self,
        job: &str,
        workflow: &str,
        vus: u32,
    ) -> Result<view::Scaled, Failure> {
        let path = format!("/v1/jobs/{job}/workflows/{workflow}/scale?vus={vus}");
        self.json(&Ask::new(Method::POST, path)).await
    }

    /// A job's summary.
    ///
    /// # Errors
    /// As every request; also when the job has not ended.
    pub(crate) async fn result(&mut self, job: &str) -> Result<Summary, Failure> {
        self.read(&format!("/v1/jobs/{job}/result")).await
    }

    /// Why a job's parts were placed where they were.
    ///
    /// # Errors
    /// As every request.
    pub(crate) async fn explain(&mut self, job: &str) -> Result<view::Explanation, Failure> {
        self.read(&format!("/v1/jobs/{job}/explain")).await
    }

    /// The cluster.
    ///
    /// # Errors
    /// As every request.
    pub(crate) async fn cluster(&mut self) -> Result<view::Cluster, Failure> {
        self.read("/v1/cluster").await
    }

    /// Shows every update of a job to `on_update` until it has ended; resumes where a stream broke.
    ///
    /// # Errors
    /// As every request; the patience starts again with every update.
    pub(crate) async fn follow(
        &mut self,
        job: &str,
        mut on_update: impl FnMut(u64, &view::Job),
    ) -> Result<(), Failure> {
        let mut after = 0;
        let mut waits = Waits::new(self.patience);
        loop {
            let ask = Ask::new(Method::GET, format!("/v1/jobs/{job}/updates"))
                .header("accept", "text/event-stream")
                .header("last-event-id", after.to_string());
            let stream = self.answer(&ask).await?;
            self.patience = self.patience_with_job;
            let before = after;
            if self.listen(stream, &mut after, &mut on_update).await {
                return Ok(());
            }
            if after > before {
                waits = Waits::new(self.patience);
            } else {
                let view = self.job(job).await?;
                if view.terminal {
                    on_update(after, &view);
                    return Ok(());
                }
            }
            waits.next(None, "the stream of updates ended early").await?;
        }
    }

    /// Whether the stream came to the job's end.
    async fn listen(
        &self,
        response: Response,
        after: &mut u64,
        on_update: &mut impl FnMut(u64, &view::Job),
    ) -> bool {
        let mut bytes = response.bytes_stream();
        let mut parser = sse::Parser::new(EVENT_BYTES_MAX);
        while let Some(Ok(part)) = bytes.next().await {
            let Ok(events) = parser.push(&part) else { return false };
            for event in events.iter().filter(|event| event.name == "update") {
                let Ok(view) = serde_json::from_str::<view::Job>(&event.data) else {
                    return false;
                };
                if let Some(seq) = event.id.as_ref().and_then(|id| id.parse().ok()) {
                    if seq <= *after {
                        continue;
                    }
                    *after = seq;
                }
                on_update(*after, &view);
                if view.terminal {
                    return true;
                }
            }
        }
        false
    }

    async fn json<T: DeserializeOwned>(&mut self, ask: &Ask<'_>) -> Result<T, Failure> {
        let mut waits = Waits::new(self.patience);
        loop {
            let text = self.answer(ask).await.map_err(|failure| ask.doubted(failure))?.text().await;
            let parsed = text.map_err(|error| explained(&error)).and_then(|text| {
                serde_json::from_str(&text).map_err(|error| format!("no API of a gate: {error}"))
            });
            match parsed {
                Ok(value) => return Ok(value),
                Err(why) => waits.next(None, &why).await?,
            }
        }
    }

    async fn answer(&mut self, ask: &Ask<'_>) -> Result<Response, Failure> {
        let mut waits = Waits::new(self.patience);
        // Each is asked once in haste, then with all the time that an answer may take.
        let mut hasty = if self.gates.len() > 1 { self.gates.len() } else { 0 };
        let mut older = 0;
        loop {
            let within = if hasty > 0 { PROMPT } else { SILENCE_MAX };
            hasty = hasty.saturating_sub(1);
            let attempt = tokio::time::timeout(within, self.attempt(ask)).await;
            let silent = |_| {
                let gate = self.gates.current();
                Err(Miss::Again { asked: None, why: format!("{gate} did not answer in time") })
            };
            match attempt.unwrap_or_else(silent) {
                Ok(response) => {
                    let named = response.headers().get(api::GATES).and_then(|of| of.to_str().ok());
                    self.gates.on_answered(named);
                    return Ok(response);
                }
                // During an upgrade only some gates know what is new.
                Err(Miss::Never(mut failure)) if failure.message.contains(NO_SUCH_PATH) => {
                    older += 1;
                    if older >= self.gates.len() {
                        failure.message += "\nthe gates have an older build than this command";
                        return Err(failure);
                    }
                    self.gates.pass_over();
                }
                Err(Miss::Never(failure)) => return Err(failure),
                Err(Miss::Files(files)) => match self.upload(ask.files, &files).await {
                    // Bringing them is no waiting.
                    Ok(()) => waits = Waits { backoff: waits.backoff, ..Waits::new(self.patience) },
                    Err(why) => {
                        self.gates.pass_over();
                        waits.next(None, &why).await?;
                    }
                },
                Err(Miss::Again { asked, why }) => {
                    self.gates.pass_over();
                    waits.next(asked, &why).await?;
                }
            }
        }
    }

    /// Brings a gate what it lacks.
    async fn upload(&self, files: &[Attached], missing: &[String]) -> Result<(), String> {
        let gate = self.gates.current();
        for name in missing {
            let named = |one: &&Attached| one.file.hash.to_string() == *name;
            let file = files.iter().find(named).ok_or_else(|| {
                format!("{gate} lacks the file {name}, which the plan names and nobody has here")
            })?;
            let url = format!("{gate}/v1/files/{name}");
            let within = UPLOAD_WITHIN + Duration::from_secs(file.file.bytes / UPLOADED_PER_SECOND);
            let sent = self
                .authorised(self.uploads.put(&url), &url)
                .body(file.bytes.clone())
                .timeout(within)
                .send();
            let response = sent.await.map_err(|error| format!("{url}: {}", explained(&error)))?;
            if !response.status().is_success() {
                let problem: Option<Problem> = response.json().await.ok();
                let why = problem.map_or_else(String::new, |problem| problem.detail);
                return Err(format!("{url}: {why}"));
            }
        }
        Ok(())
    }

    async fn attempt(&self, ask: &Ask<'_>) -> Result<Response, Miss> {
        let gate = self.gates.current();
        let mut url = format!("{gate}{}", ask.path);
        for _ in 0..=REDIRECTS_MAX {
            let response = self.send(ask, &url).await?;
            if response.status().is_success() {
                return Ok(response);
            }
            if let Some(next) = elsewhere(&response) {
                url = next;
                continue;
            }
            return Err(refused(&url, response).await);
        }
        Err(Miss::Again { asked: None, why: format!("{gate}: every gate names another") })
    }

    async fn send(&self, ask: &Ask<'_>, url: &str) -> Result<Response, Miss> {
        let mut request = self.authorised(self.http.request(ask.method.clone(), url), url);
        for (name, value) in &ask.headers {
            request = request.header(*name, value);
        }
        if let Some((kind, body)) = ask.body {
            request = request.header(header::CONTENT_TYPE, kind).body(body.to_owned());
        }
        request.send().await.map_err(|error| {
            if error.is_builder() {
                return Miss::Never(Failure::new(Exit::Usage, explained(&error)));
            }
            let why = explained(&error);
            let failure = Failure::other(format!("{url}: {why}"));
            if why == trust::FOREIGN && self.gates.len() == 1 {
                return Miss::Never(failure);
            }
            Miss::Again { asked: None, why: failure.message }
        })
    }

    /// A token never travels in plain text.
    fn authorised(&self, request: RequestBuilder, url: &str) -> RequestBuilder {
        match self.token.as_ref().filter(|_| url.starts_with("https://")) {
            Some(token) => request.bearer_auth(token.reveal()),
            None => request,
        }
    }
}

/// Where a gate sends the same request.
fn elsewhere(response: &Response) -> Option<String> {
    if response.status() != StatusCode::TEMPORARY_REDIRECT {
        return None;
    }
    let location = response.headers().get(header::LOCATION)?.to_str().ok()?;
    let next = response.url().join(location).ok()?;
    (next.scheme() == response.url().scheme()).then(|| next.to_string())
}

async fn refused(url: &str, response: Response) -> Miss {
    let status = response.status();
    let asked = response.headers().get(header::RETRY_AFTER);
    let asked = asked.and_then(|value| value.to_str().ok()?.parse().ok()).map(Duration::from_secs);
    let text = response.text().await.unwrap_or_default();
    let problem: Option<Problem> = serde_json::from_str(&text).ok();
    let message = problem.as_ref().map_or_else(
        || format!("{url} answered {status}"),
        |problem| format!("{}: {}", problem.title, problem.detail),
    );
    match status {
        StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS => {
            Miss::Again { asked, why: message }
        }
        StatusCode::UNPROCESSABLE_ENTITY => Miss::Never(Failure::new(Exit::Invalid, message)),
        _ => match problem.map(|problem| problem.files) {
            Some(files) if !files.is_empty() => Miss::Files(files),
            _ => Miss::Never(Failure::other(message)),
        },
    }
}

/// Waits between attempts, until the patience ends.
struct Waits {
    deadline: Instant,
    patience: Duration,
    backoff: Backoff,
    is_told: bool,
}

impl Waits {
    fn new(patience: Duration) -> Self {
        Self {
            deadline: Instant::now() + patience,
            patience,
            backoff: Backoff::default(),
            is_told: false,
        }
    }

    async fn next(&mut self, asked: Option<Duration>, why: &str) -> Result<(), Failure> {
        let wait = self.backoff.wait(asked, boot::entropy());
        if Instant::now() + wait > self.deadline {
            let patience = self.patience.as_secs();
            let message = format!("no gate could do it within {patience} s: {why}");
            return Err(Failure::new(Exit::Unavailable, message));
        }
        if !self.is_told && self.deadline - self.patience + PATIENCE < Instant::now() {
            tracing::warn!(why, "no gate can answer; still trying");
            self.is_told = true;
        }
        tracing::debug!(?wait, why, "another attempt");
        tokio::time::sleep(wait).await;
        Ok(())
    }
}

#[cfg(test)]
mod tests;
