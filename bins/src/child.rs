//! This program as a child of a gate or a machine. Nobody types that, so no help or completion has
//! it.

use clap::{Parser, ValueEnum as _};
use hyperscale_runtime::child::{FLAG, Program, Task};
use hyperscale_runtime::{agent, api};
use tokio::signal::unix::SignalKind;

use crate::exit::Exit;
use crate::failure::Failure;
use crate::{interrupt, log, output};

/// The command line of a child.
#[derive(Parser, Debug)]
pub(crate) struct Child {
    #[arg(long = "child", value_parser = [Task::Checker.name(), Task::Worker.name()])]
    task: String,
    #[arg(long, value_enum, default_value_t)]
    log_format: log::Format,
    #[arg(long)]
    color: bool,
}

/// This program, for children that log as is said.
pub(crate) fn program(format: log::Format, color: bool) -> Program {
    let format = format.to_possible_value().map(|of| format!("--log-format={}", of.get_name()));
    Program { args: format.into_iter().chain(color.then(|| "--color".to_owned())).collect() }
}

impl Child {
    /// What this process is, if it is one.
    pub(crate) fn among(words: &[String]) -> Option<Self> {
        (words.get(1)? == FLAG).then(|| Self::parse_from(words))
    }

    /// Does its task, and ends the process without waiting for any thread.
    pub(crate) fn run(&self, runtime: &tokio::runtime::Runtime) -> ! {
        let queued = log::init(self.log_format, true, None, self.color);
        let outcome = runtime.block_on(self.perform());
        drop(queued);
        let exit = outcome.map(|()| Exit::Ok).unwrap_or_else(|failure| {
            output::note(&format!("error: {failure}"));
            failure.exit
        });
        std::process::exit(exit as i32)
    }

    async fn perform(&self) -> Result<(), Failure> {
        // Terminals and systemd signal all processes; it is for the parent to say what follows.
        for kind in [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup()] {
            drop(interrupt::handler(kind)?);
        }
        if self.task == Task::Worker.name() {
            Ok(agent::work().await?)
        } else {
            api::check_plans().await.map_err(Failure::other)
        }
    }
}
