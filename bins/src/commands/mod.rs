//! What each command does. Those of one cluster are in `remote`, those of one process in `run`.

mod access;
mod authority;
pub(crate) mod bench;
mod cluster;
mod doctor;
mod explain;
mod forecast;
mod kept;
mod machines;
pub(crate) mod remote;
mod run;
mod saving;
mod scaffold;
mod serve;
mod settings;
mod upgrade;
mod windows;

use std::path::Path;

use hyperscale_runtime::child::Program;
use hyperscale_runtime::plan_text::{Given, name_of};

use crate::args::{About, Command, ConfigAction, DebugAction, SummaryMode};
use crate::closing::Closing;
use crate::exit::Exit;
use crate::failure::Failure;
use crate::live::Live;
use crate::plan_file::PlanFile;
use crate::{daemon, nodes, output};

/// Does what the command line asks for.
pub(crate) async fn perform(
    command: &Command,
    color: bool,
    program: Program,
) -> Result<Exit, Failure> {
    match command {
        Command::Bench(args) if args.plan => {
            bench::plan_file(args)?;
            output::text(&bench::plan(args)?)?;
            Ok(Exit::Ok)
        }
        Command::Bench(args) => run::bench(args, color).await,
        Command::Ping(args) => run::ping(args).await,
        Command::New { plan } => scaffold::new(plan),
        Command::Import(args) => crate::import::perform(args),
        Command::Run(args) if args.dry_run => {
            forecast::print(&PlanFile::read(&args.plan, &(&args.said).into())?)
        }
        Command::Run(args) => run::plan(args, color).await,
        Command::Validate { plan, said } => validate(plan, &said.into()),
        Command::Compare(args) => kept::compare(args, color).await,
        Command::Report(args) => kept::report(args).await,
        Command::Doctor => doctor::print(color),
        Command::Submit(args) => remote::submit(args, color).await,
        Command::Status { stale: true, json, remote, .. } => remote::stale(remote, *json).await,
        Command::Status { job, json, remote, .. } => {
            remote::status(remote, job.as_deref(), *json).await
        }
        Command::Watch { job, quiet, json, remote, shown } => {
            let live = (!json).then(|| Live::new(shown.extent(*quiet), color));
            remote::watch(remote::client(remote)?, job, live, Closing::prepare(shown, color)?).await
        }
        Command::Cancel { job, workflow, remote } => {
            remote::cancel(remote, job, workflow.as_deref()).await
        }
        Command::Scale { job, workflow, vus, remote } => {
            remote::scale(remote, job, workflow.as_deref(), *vus).await
        }
        Command::Result { job, json, remote, shown } => {
            let mode = if *json { SummaryMode::Json } else { shown.summary };
            remote::result(remote, job, Closing::prepare(shown, color)?.printing(mode)).await
        }
        Command::Stats(args) => windows::stats(args).await,
        Command::Explain(args) | Command::Job { about: About::Explain(args) } => {
            explain::explain(&args.remote, &args.job, args.json).await
        }
        Command::Serve(args) => serve::serve(args, program).await,
        Command::Machines(args) => machines::perform(args).await,
        Command::Token { action, remote } => access::token(remote, action).await,
        Command::Policy { action, remote } => access::policy(remote, action.as_ref()).await,
        Command::Debug { action: DebugAction::Bundle { file }, remote } => {
            saving::bundle(remote, file).await
        }
        Command::Authority(args) => authority::perform(args),
        Command::Config { action: ConfigAction::Explain { file } } => settings::explain(file),
        Command::Cluster { action: Some(action), json, remote } => {
            cluster::perform(action, remote, *json).await
        }
        Command::Cluster { action: None, json, remote } => remote::cluster(remote, *json).await,
        Command::Gate(args) => daemon::serve(args, program, nodes::run_gate).await,
        Command::Manager(args) => daemon::serve(args, program, nodes::run_manager).await,
        Command::Worker(args) => daemon::serve(args, program, nodes::run_worker).await,
        Command::Schema => output::json(&hyperscale_core::plan::raw::schema()).map(|()| Exit::Ok),
        Command::Completions { shell } => scaffold::completions(*shell),
        Command::Man { folder } => scaffold::manual(folder),
    }
}

fn validate(plan: &Path, given: &Given) -> Result<Exit, Failure> {
    let file = PlanFile::read(plan, given)?;
    output::line(format_args!("{}: ok, {}", name_of(plan), file.describe()))?;
    Ok(Exit::Ok)
}
