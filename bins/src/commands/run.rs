//! `run`, `bench` and `ping`: a whole cluster in this process, one job, its progress and summary.
//!
//! The first signal cancels the job, the second also what is `when: always`, and the partial
//! summary is still printed; the third ends the process at once.

use std::mem::take;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant, SystemTime};

use hyperscale_core::api::{Command, Refusal, Reply};
use hyperscale_core::ids::JobId;
use hyperscale_core::plan::raw::Changes;
use hyperscale_core::plan::{Draws, Workflow};
use hyperscale_runtime::api::readings::Followed;
use hyperscale_runtime::api::{self, view};
use hyperscale_runtime::boot;
use hyperscale_runtime::calls::{CallError, Gate};
use hyperscale_runtime::plan_text::Given;
use hyperscale_runtime::summary::{COLUMNS, Requests, Summary, Tone, count_of, folded};
use tokio::net::TcpListener;
use tokio::sync::{broadcast, oneshot};

use crate::args;
use crate::closing::Closing;
use crate::commands::{doctor, forecast};
use crate::exit::Exit;
use crate::failure::Failure;
use crate::interrupt::Interrupt;
use crate::live::{Extent, Live};
use crate::nodes::Local;
use crate::output;
use crate::plan_file::PlanFile;
use crate::relay::Relay;

/// How long the gate may take until it can commit.
const READY_WITHIN: Duration = Duration::from_secs(10);
/// How often the job is looked at although no update came.
const LOOK_EVERY: Duration = Duration::from_secs(2);

/// `run PLAN`.
pub(super) async fn plan(args: &args::Run, color: bool) -> Result<Exit, Failure> {
    let mut given = Given::from(&args.said);
    if args.once {
        let said = given.changes;
        given.changes = Changes { iterations: Some(1), no_thresholds: true, at_once: true, ..said };
    }
    let file = PlanFile::read(&args.plan, &given)?;
    let known = hyperscale_runtime::load::check_secrets(&file.plan);
    known.map_err(|message| Failure::new(Exit::Invalid, message))?;
    let mut closing = Closing::prepare(&args.shown, color)?;
    let is_told = args.once || args.http_debug.is_some();
    let most = if is_told { Extent::Lines } else { Extent::Screen };
    let extent = args.shown.extent(args.quiet || args.once).min(most);
    let (live, relay) = (Live::new(extent, color), take(&mut closing.relay));
    let (summary, exit) = run(file, &args.local, live, relay).await?;
    let advice = "Requests that fail, with their answers: --http-debug=failed";
    let closing = closing.advising([(has_failures(&summary) && !is_told).then_some(advice)]);
    closing.close(&summary, if args.once { strictly(&summary, exit) } else { exit })
}

/// `bench URL`.
pub(super) async fn bench(args: &args::Bench, color: bool) -> Result<Exit, Failure> {
    let file = super::bench::plan_file(args)?;
    let mut closing = Closing::prepare(&args.shown, color)?;
    let live = Live::new(args.shown.extent(args.quiet), color);
    let (summary, exit) = run(file, &args.local, live, take(&mut closing.relay)).await?;
    let open = count_of(&summary.results.metrics, "http_reqs_interrupted");
    let advice = [
        has_failures(&summary).then_some("One request with its answer: hyperscale ping URL"),
        (open > 0 && !args.waits)
            .then_some("What was open at the end has no time: -w waits for it"),
    ];
    closing.advising(advice).close(&summary, exit)
}

/// `ping URL`: by the same engine as load, so that it fails where load would.
pub(super) async fn ping(args: &args::Request) -> Result<Exit, Failure> {
    let local = args::Local { cores: Some(1), ..args::Local::default() };
    let live = Live::new(Extent::Quiet, false);
    let (summary, exit) =
        run(super::bench::ping_file(args)?, &local, live, Relay::default()).await?;
    if summary.results.errors.is_empty() && !summary.reason.is_empty() {
        return Err(Failure::other(summary.reason));
    }
    Ok(strictly(&summary, exit))
}

fn has_failures(summary: &Summary) -> bool {
    Requests::among(&summary.results.metrics).any(|of| of.failed > 0)
        || summary.results.checks.results.iter().any(|check| check.fails > 0)
}

/// Whoever tries a single iteration has no thresholds, and means that all of it must be good.
fn strictly(summary: &Summary, exit: Exit) -> Exit {
    if exit == Exit::Ok && summary.headline().0 != Tone::Good { Exit::Other } else { exit }
}

/// Runs a plan to its end.
async fn run(
    file: PlanFile,
    local: &args::Local,
    progress: Live,
    relay: Relay,
) -> Result<(Summary, Exit), Failure> {
    forecast::fits(&file.plan)?;
    if progress.extent() > Extent::Quiet {
        let banner = format!("hyperscale {}, {}", env!("CARGO_PKG_VERSION"), file.describe());
        output::note(folded(&banner, COLUMNS).trim_end());
    }
    let interrupt = Interrupt::listen(2)?;
    let mut cluster = Local::start(local, &file.files)?;
    let (_api, scale) = open(&file, local.address, cluster.gate()).await?.unzip();
    let mut running =
        Running { gate: cluster.gate(), interrupt, progress, cancels: 0, scale, relay };
    let outcome = tokio::select! {
        biased;
        failed = cluster.failed() => Err(failed),
        outcome = running.job(file) => outcome,
    };
    running.progress.step_back();
    let mut summary = outcome?;
    summary.metadata.machine = Some(doctor::machine());
    let stats = api::stats::of(cluster.gate(), &summary.config.job, summary.window_width()).await;
    running.relay.finish(&mut summary).await;
    let exit = Exit::of(&summary, running.cancels > 0);
    Ok((summary.with_windows(stats), exit))
}

/// Where a plan wants to be controlled from outside, if nothing else is said.
const ADDRESS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 7400);

/// Serves the API of the gate until the first of what it gives is dropped, where somebody asks for
/// it; the second is how to change a number of VUs.
async fn open(
    file: &PlanFile,
    address: Option<SocketAddr>,
    gate: Gate,
) -> Result<Option<(oneshot::Sender<()>, String)>, Failure> {
    let controlled = |one: &&Workflow| one.executor.told_vus().is_some();
    let controlled = file.plan.workflows.iter().find(controlled);
    if address.is_none() && controlled.is_none() {
        return Ok(None);
    }
    let wanted = address.unwrap_or(ADDRESS);
    let listener = match TcpListener::bind(wanted).await {
        Ok(listener) => listener,
        Err(error) if address.is_some() => {
            return Err(Failure::new(Exit::Invalid, format!("--address {wanted}: {error}")));
        }
        Err(error) => {
            output::note(&format!(
                "nobody can change the number of VUs, since {wanted} cannot be used ({error}): \
                 choose another `--address`"
            ));
            return Ok(None);
        }
    };
    let at = listener.local_addr().unwrap_or(wanted);
    let elsewhere = if at == ADDRESS { String::new() } else { format!(" --gate http://{at}") };
    let scale = controlled.map(|one| format!("--workflow {} --vus N{elsewhere}", one.name));
    let (stop, stopped) = oneshot::channel::<()>();
    let stopped = async {
        // Either way the run is over.
        let _ = stopped.await;
    };
    tokio::spawn(api::serve(listener, gate, api::Site::default(), stopped));
    Ok(Some((stop, scale.unwrap_or_default())))
}

struct Running {
    gate: Gate,
    interrupt: Interrupt,
    progress: Live,
    /// Signals that came and whose cancels are committed.
    cancels: u32,
    /// What follows the job's id in the command that changes a number of VUs.
    scale: Option<String>,
    relay: Relay,
}

impl Running {
    async fn job(&mut self, mut file: PlanFile) -> Result<Summary, Failure> {
        let key = format!("run-{:016x}", boot::entropy());
        file.plan.seed = Draws::seed(file.plan.seed, &key);
        let submit = Command::Submit { key, plan: Box::new(file.plan) };
        let mut live = self.gate.updates();
        let Reply::Submitted { job, .. } = self.ask(submit).await? else {
            return Err(unexpected());
        };
        if let Some(scale) = self.scale.as_ref().filter(|scale| !scale.is_empty()) {
            output::note(&format!("change it with `hyperscale scale {job} {scale}`"));
        }
        self.followed(job, &mut live).await?;
        match self.ask(Command::Result(job)).await? {
            Reply::Result(result) => Ok(Summary::of(&result, SystemTime::now())),
            _ => Err(unexpected()),
        }
    }

    async fn followed(
        &mut self,
        job: JobId,
        live: &mut broadcast::Receiver<hyperscale_runtime::calls::Published>,
    ) -> Result<(), Failure> {
        let mut look = tokio::time::interval(LOOK_EVERY);
        let interrupt = self.interrupt.clone();
        let (source, tell) = Followed::new(self.gate.clone(), job);
        self.relay.start(source);
        loop {
            tokio::select! {
                update = live.recv() => match update {
                    Ok((of, update)) if of == job => {
                        self.progress.on_update(view::Job::from(&*update.view));
                        tell.send_replace(Some(update.clone()));
                        if update.view.status.is_terminal() {
                            return Ok(());
                        }
                    }
                    Ok(_) | Err(broadcast::error::RecvError::Lagged(_)) => {}
                    Err(broadcast::error::RecvError::Closed) => return Err(gone()),
                },
                _ = look.tick() => {
                    if self.ended(job).await? {
                        return Ok(());
                    }
                }
                // The job ends with this process, so to quit is to cancel.
                _ = self.progress.asked() => interrupt.on_key(),
                () = interrupt.asked_times(self.cancels + 1) => self.cancel(job).await?,
            }
        }
    }

    async fn ended(&mut self, job: JobId) -> Result<bool, Failure> {
        match self.ask(Command::Status(job)).await? {
            Reply::Status(view) => Ok(view.status.is_terminal()),
            _ => Err(unexpected()),
        }
    }

    /// A job that has just ended needs no cancel, and is then not interrupted.
    async fn cancel(&mut self, job: JobId) -> Result<(), Failure> {
        let (note, command) = match self.cancels {
            0 => ("cancelling, press ctrl-C to stop what cleans up", Command::Cancel(job)),
            _ => ("stopping, press again to leave at once", Command::CancelEverything(job)),
        };
        self.progress.step_back();
        output::note(&format!("interrupted: {note}"));
        match self.gate.ask(command).await {
            Ok(Reply::Refused(Refusal::AlreadyEnded(_))) => Ok(()),
            Ok(Reply::Cancelling(_)) => {
                self.cancels += 1;
                Ok(())
            }
            Ok(_) => Err(unexpected()),
            Err(error) => Err(Failure::new(Exit::Interrupted, error)),
        }
    }

    /// Asks until the gate can commit; every command is repeatable.
    async fn ask(&self, command: Command) -> Result<Reply, Failure> {
        let deadline = Instant::now() + READY_WITHIN;
        loop {
            let again = match self.gate.ask(command.clone()).await {
                Ok(Reply::Refused(Refusal::PlanInvalid(why))) => {
                    return Err(Failure::new(Exit::Invalid, why));
                }
                Ok(Reply::Refused(
                    refusal @ (Refusal::NotReady
                    | Refusal::OutcomeUnknown
                    | Refusal::FilesMissing(_)
                    | Refusal::FilesSpreading),
                )) => {
                    format!("{refusal:?}")
                }
                Ok(Reply::Refused(refusal)) => return Err(Failure::other(format!("{refusal:?}"))),
                Ok(reply) => return Ok(reply),
                Err(CallError::Busy) => CallError::Busy.to_string(),
                Err(CallError::Gone) => return Err(gone()),
            };
            if Instant::now() > deadline {
                let message = format!("the gate is not ready: {again}");
                return Err(Failure::new(Exit::Unavailable, message));
            }
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }
}

fn gone() -> Failure {
    Failure::new(Exit::Internal, "the gate stopped; its log says why")
}

fn unexpected() -> Failure {
    Failure::new(Exit::Internal, "the gate's answer does not fit the request")
}

#[cfg(test)]
mod tests;
