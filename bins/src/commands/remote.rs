//! The commands that talk to a cluster.

mod overview;

use std::pin::pin;
use std::time::Duration;

use futures_util::stream::{self, FuturesUnordered, StreamExt as _};
use hyperscale_runtime::api::view;
use hyperscale_runtime::boot;
use hyperscale_runtime::summary::{Summary, Threshold, Workflow};
use serde_json::json;
use tokio::sync::mpsc;

use crate::args::{Remote, Submit, SummaryMode};
use crate::client::{Access, Client};
use crate::closing::Closing;
use crate::exit::Exit;
use crate::failure::Failure;
use crate::interrupt::Interrupt;
use crate::live::{Asked, Extent, Live};
use crate::output;
use crate::plan_file::PlanFile;
use crate::relay::Polled;

/// How often the live view asks how datacenters are.
const CLUSTER_EVERY: Duration = Duration::from_secs(2);
/// How long a summary waits for windows.
const WINDOWS_WITHIN: Duration = Duration::from_secs(5);

pub(super) fn client(remote: &Remote) -> Result<Client, Failure> {
    Client::new(Access::of(remote)?)
}

pub(crate) async fn submit(args: &Submit, color: bool) -> Result<Exit, Failure> {
    if args.shown.names_files() && !args.watch {
        let message = "there is a summary only once the job has ended: add `--watch`";
        return Err(Failure::new(Exit::Usage, message));
    }
    if !args.shown.out.is_empty() && !args.watch {
        return Err(Failure::new(Exit::Usage, "this command feeds `--out`: add `--watch`"));
    }
    let file = PlanFile::read(&args.plan, &(&args.said).into())?;
    let closing = Closing::prepare(&args.shown, color)?;
    let mut client = client(&args.remote)?;
    let key = args
        .key
        .clone()
        .unwrap_or_else(|| format!("{:016x}{:016x}", boot::entropy(), boot::entropy()));
    if !args.json {
        output::note(&format!("key {key}"));
    }
    let submitted = client.submit(&file, &key).await?;
    let view::Submitted { id, existing } = submitted;
    let told = json!({ "job": id, "key": key, "existing": existing });
    match (args.json, args.watch) {
        (true, true) => output::line(told)?,
        (true, false) => output::json(&told)?,
        (false, _) => output::line(if existing { format!("{id} (existing)") } else { id.clone() })?,
    }
    if !args.watch {
        return Ok(Exit::Ok);
    }
    let live = (!args.json).then(|| Live::new(args.shown.extent(args.quiet), color));
    watch(client, &id, live, closing).await
}

/// Follows a job to its end; without a live view, as lines of JSON.
pub(crate) async fn watch(
    mut client: Client,
    job: &str,
    live: Option<Live>,
    mut closing: Closing,
) -> Result<Exit, Failure> {
    closing.relay.start(Polled::new(client.clone(), job));
    let Some(mut live) = live else { return follow_json(&mut client, job, closing).await };
    let followed = follow(&mut client, job, &mut live).await;
    live.step_back();
    followed?;
    let mut summary = summary(&mut client, job).await?;
    closing.relay.finish(&mut summary).await;
    closing.close(&summary, Exit::of(&summary, false))
}

async fn follow_json(
    client: &mut Client,
    job: &str,
    mut closing: Closing,
) -> Result<Exit, Failure> {
    let mut written = Ok(());
    let followed = client.follow(job, |seq, view| {
        if written.is_ok() {
            written = output::line(json!({ "seq": seq, "job": view }));
        }
    });
    followed.await?;
    written?;
    let mut summary = summary(client, job).await?;
    closing.relay.finish(&mut summary).await;
    output::line(json!({ "result": summary }))?;
    closing.printing(SummaryMode::Disabled).close(&summary, Exit::of(&summary, false))
}

/// Follows to the end; a signal ends the following, not the job.
async fn follow(client: &mut Client, job: &str, live: &mut Live) -> Result<(), Failure> {
    let interrupt = Interrupt::listen(1)?;
    let (tell, mut updates) = mpsc::unbounded_channel();
    let other = client.clone();
    let mut followed = pin!(client.follow(job, |_, view| drop(tell.send(view.clone()))));
    let mut looks =
        pin!(stream::unfold((other.clone(), Duration::ZERO), async |(mut client, wait)| {
            tokio::time::sleep(wait).await;
            Some((client.cluster().await, (client, CLUSTER_EVERY)))
        }));
    // Apart from the loop: while no gate answers, keys still have to.
    let mut cancels = FuturesUnordered::new();
    loop {
        tokio::select! {
            followed = &mut followed => return followed,
            Some(view) = updates.recv() => live.on_update(view),
            Some(cluster) = looks.next(), if live.extent() == Extent::Screen => {
                cluster.into_iter().for_each(|cluster| live.on_cluster(cluster.datacenters));
            }
            asked = live.asked() => match asked {
                Asked::Quit => break,
                Asked::Cancel => cancels.push(async { other.clone().cancel(job, false).await }),
            },
            Some(cancelled) = cancels.next() => if let Err(failure) = cancelled {
                live.step_back();
                output::note(&format!("{job} was not cancelled: {failure}"));
            },
            () = interrupt.asked() => break,
        }
    }
    let message = format!("interrupted; {job} goes on, `hyperscale cancel {job}` ends it");
    Err(Failure::new(Exit::Interrupted, message))
}

pub(crate) async fn result(
    remote: &Remote,
    job: &str,
    mut closing: Closing,
) -> Result<Exit, Failure> {
    let mut client = client(remote)?;
    let mut summary = summary(&mut client, job).await?;
    closing.relay.start(Polled::new(client, job));
    closing.relay.finish(&mut summary).await;
    closing.close(&summary, Exit::of(&summary, false))
}

/// The summary of a job that has ended, with its windows unless they are lost or slow to come.
pub(super) async fn summary(client: &mut Client, job: &str) -> Result<Summary, Failure> {
    let summary = client.result(job).await?;
    let width = summary.window_width().to_string();
    let stats = tokio::time::timeout(WINDOWS_WITHIN, client.stats(job, &width)).await;
    Ok(summary.with_windows(stats.ok().and_then(Result::ok)))
}

pub(crate) async fn cancel(
    remote: &Remote,
    job: &str,
    workflow: Option<&str>,
) -> Result<Exit, Failure> {
    let mut client = client(remote)?;
    match workflow {
        None => {
            let is_again = client.job(job).await?.status == "cancelling";
            let cancelling = client.cancel(job, is_again).await?;
            let with = if is_again { " with what cleans up" } else { "" };
            output::line(format_args!("{} is being cancelled{with}", cancelling.id))?;
        }
        Some(workflow) => {
            let cancelling = client.cancel_workflow(job, workflow).await?;
            output::line(format_args!(
                "workflow {workflow} of {} is being cancelled",
                cancelling.id
            ))?;
        }
    }
    Ok(Exit::Ok)
}

pub(crate) async fn scale(
    remote: &Remote,
    job: &str,
    workflow: Option<&str>,
    vus: u32,
) -> Result<Exit, Failure> {
    let mut client = client(remote)?;
    let mut known = match workflow {
        Some(_) => Vec::new(),
        None => client.job(job).await?.workflows,
    };
    if known.iter().any(|one| one.told_vus.is_some()) {
        known.retain(|one| one.told_vus.is_some());
    }
    let names: Vec<_> = known.iter().map(|one| one.name.as_str()).collect();
    let workflow = match (workflow, &names[..]) {
        (Some(workflow), _) => workflow,
        (None, [only]) => only,
        (None, several) => {
            let names = several.join(", ");
            let message = format!("the job has several workflows, say --workflow: {names}");
            return Err(Failure::new(Exit::Usage, message));
        }
    };
    let view::Scaled { id, vus } = client.scale(job, workflow, vus).await?;
    output::line(format_args!("workflow {workflow} of {id} has {vus} VUs"))?;
    Ok(Exit::Ok)
}

pub(crate) async fn status(
    remote: &Remote,
    job: Option<&str>,
    json: bool,
) -> Result<Exit, Failure> {
    let mut client = client(remote)?;
    let Some(job) = job else {
        let jobs = client.jobs().await?;
        if json {
            output::json(&jobs)?;
        } else {
            list(&jobs.jobs)?;
        }
        return Ok(Exit::Ok);
    };
    let job = client.job(job).await?;
    if json {
        output::json(&job)?;
        return Ok(Exit::Ok);
    }
    if job.terminal
        && let Ok(summary) = client.result(&job.id).await
    {
        return ended(&summary);
    }
    let status = standing(&job.status, job.position);
    let line = format!("{}  {status}  {}  {}", job.id, job.name, job.reason);
    output::line(line.trim_end())?;
    times(&job.times)?;
    for workflow in &job.workflows {
        let view::Workflow { name, status, plan_time, vus, shards_live, shards, .. } = workflow;
        output::line(format_args!(
            "  {name:<20} {status:<12} {plan_time:.0} s  {vus} vus  {shards_live}/{shards} shards"
        ))?;
    }
    Ok(Exit::Ok)
}

pub(crate) async fn stale(remote: &Remote, json: bool) -> Result<Exit, Failure> {
    let known: view::StaleJobs = client(remote)?.read("/v1/stale/jobs").await?;
    if json {
        return output::json(&known).map(|()| Exit::Ok);
    }
    list(&known.jobs)?;
    output::note(&match known.age_ms {
        Some(ms) => format!("as of {} s ago, when this gate last had a majority", ms / 1000),
        None => "as far as this gate has it, which may be of any age".to_owned(),
    });
    Ok(Exit::Ok)
}

fn list(jobs: &[view::JobLine]) -> Result<(), Failure> {
    jobs.iter().try_for_each(|job| {
        let status = standing(&job.status, job.position);
        let submitted = job.times.submitted_at.as_deref().unwrap_or("-");
        let marks = marks(job.degraded, job.thresholds_failed);
        output::line(format_args!(
            "{:<8} {status:<12} {submitted:<21} {:<16} {}{marks}",
            job.id, job.tenant, job.name
        ))
    })
}

fn times(times: &view::Times) -> Result<(), Failure> {
    let known = [
        ("submitted", &times.submitted_at),
        ("started", &times.started_at),
        ("ended", &times.ended_at),
    ];
    let known = known.into_iter().filter_map(|(what, at)| Some(format!("{what} {}", at.as_ref()?)));
    output::line(format_args!("  {}", known.collect::<Vec<_>>().join(", ")))
}

/// What speaks against the status of a job.
fn marks(is_degraded: bool, has_failed: bool) -> &'static str {
    match (is_degraded, has_failed) {
        (true, _) => "  (degraded)",
        (false, true) => "  (a threshold failed)",
        (false, false) => "",
    }
}

/// Where a job stands that is over: in short what its result says at length.
fn ended(summary: &Summary) -> Result<Exit, Failure> {
    let Summary { config, status, reason, results, .. } = summary;
    let is_open = results.thresholds.iter().any(Threshold::is_open);
    let marks = marks(summary.degraded || is_open, false);
    let line = format!("{}  {status}{marks}  {}  {reason}", config.job, config.name);
    output::line(line.trim_end())?;
    times(&config.times)?;
    for workflow in &results.workflows {
        let Workflow { name, status, duration, reason, .. } = workflow;
        let line = format!("  {name:<20} {status:<12} {duration:.0} s  {reason}");
        output::line(line.trim_end())?;
        let lost = summary.cluster.losses.iter().filter(|loss| loss.workflow == *name);
        let lost = lost.filter(|loss| loss.kind == "unreported").filter_map(|loss| loss.items);
        let lost: u64 = lost.fold(0, u64::saturating_add);
        if lost > 0 {
            output::line(format_args!("    and at most {lost} iterations that nobody reported"))?;
        }
    }
    for Threshold { metric, expression, .. } in
        results.thresholds.iter().filter(|one| one.ok == Some(false))
    {
        output::line(format_args!("  threshold failed: {metric} {expression}"))?;
    }
    Ok(Exit::Ok)
}

pub(crate) async fn cluster(remote: &Remote, json: bool) -> Result<Exit, Failure> {
    let cluster = client(remote)?.cluster().await?;
    if json {
        output::json(&cluster)?;
        return Ok(Exit::Ok);
    }
    for line in overview::cluster_lines(&cluster) {
        output::line(line)?;
    }
    Ok(Exit::Ok)
}

/// A status, with its place if the job waits for its turn.
pub(crate) fn standing(status: &str, position: Option<u32>) -> String {
    position.map_or_else(|| status.to_owned(), |position| format!("{status} #{position}"))
}
