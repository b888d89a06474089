//! The command line: arguments, the API client, rendering, exit codes. It makes no scheduling
//! decision.
//!
//! Precedence of settings: a flag, then its environment variable (`HYPERSCALE_GATES`), then the
//! default. Of a plan, only the options that `run` and `submit` name are overridden.

mod args;
mod child;
mod client;
mod closing;
mod commands;
mod daemon;
mod exit;
mod export;
mod failure;
#[cfg(test)]
mod fake;
mod import;
mod interrupt;
mod live;
mod log;
mod nodes;
mod output;
mod plan_file;
mod relay;
mod service;

use std::io::{self, IsTerminal as _};
use std::process::ExitCode;

use clap::Parser;
use clap::error::{ContextKind, ErrorKind};

use args::{Cli, Command};
use exit::Exit;
use failure::Failure;
use log::Requests;

/// Runs the command that the process's arguments ask for.
pub fn main() -> ExitCode {
    let words: Vec<_> = std::env::args_os().map(|of| of.to_string_lossy().into_owned()).collect();
    if let Some(child) = child::Child::among(&words) {
        return ended(runtime().map(|runtime| child.run(&runtime)));
    }
    if let Some(message) = commands::bench::misread(&words) {
        return ended(Err(Failure::new(Exit::Usage, message)));
    }
    let cli = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(answer) => return answered(&answer, &words),
    };
    let color = output::color(cli.no_color);
    let is_node = matches!(
        cli.command,
        Command::Serve(_) | Command::Gate(_) | Command::Manager(_) | Command::Worker(_)
    );
    let requests = match &cli.command {
        Command::Ping(_) => Some(Requests::AsResult),
        Command::Run(run) if run.once => Some(Requests::AsResult),
        Command::Run(run) => run.http_debug.map(Requests::Beside),
        _ => None,
    };
    let colors_log = color && io::stderr().is_terminal();
    let queued = log::init(cli.log_format, is_node, requests, colors_log);
    let program = child::program(cli.log_format, colors_log);
    let outcome = runtime()
        .and_then(|runtime| runtime.block_on(commands::perform(&cli.command, color, program)));
    drop(queued);
    ended(outcome)
}

/// What was asked for by `--help`, or what is wrong with the command line.
fn answered(answer: &clap::Error, words: &[String]) -> ExitCode {
    if !answer.use_stderr() {
        return ended(output::written(answer.print()).map(|()| Exit::Ok));
    }
    let told = |kind| answer.get(kind).map(ToString::to_string).unwrap_or_default();
    let (command, flag) = (told(ContextKind::InvalidSubcommand), told(ContextKind::InvalidArg));
    let is_unknown = answer.kind() == ErrorKind::UnknownArgument;
    let meant =
        words.get(1).filter(|_| is_unknown).and_then(|of| commands::bench::meant(of, &flag));
    let message = if let Some(here) = meant {
        format!("there is no `{flag}`: what others mean by it is {here}")
    } else if [".yaml", ".yml", ".json"].iter().any(|end| command.ends_with(end)) {
        format!("`{command}` is no command: a plan is run with `hyperscale run {command}`")
    } else if command.contains([':', '/']) {
        format!("`{command}` is no command: one URL is loaded with `hyperscale bench {command}`")
    } else {
        // Standard error is all there is to tell it on.
        let _ = answer.print();
        return Exit::Usage.into();
    };
    ended(Err(Failure::new(Exit::Usage, message)))
}

fn runtime() -> Result<tokio::runtime::Runtime, Failure> {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .map_err(|error| Failure::other(format!("the runtime does not start: {error}")))
}

/// One message on standard error, and the code.
fn ended(outcome: Result<Exit, Failure>) -> ExitCode {
    outcome
        .unwrap_or_else(|failure| {
            output::note(&format!("error: {failure}"));
            failure.exit
        })
        .into()
}
