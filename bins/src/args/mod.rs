//! The command line's arguments.

mod bench;
mod import;
mod operations;
mod serve;
mod shown;

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::{Args, Parser, Subcommand};
use hyperscale_core::limits::RATE_PER_SECOND_MAX;
use hyperscale_core::plan::raw::{Changes, RawDuration};
use hyperscale_runtime::load::sources::Sources;
use hyperscale_runtime::plan_text::{Environment, Given};

use crate::daemon::SIGNALS;
use crate::exit;
use crate::log::{Format, HttpDebug};
pub(crate) use bench::{Bench, Connection, Request};
pub(crate) use import::{Files, Har, Import, OpenApi, Shell};
pub(crate) use operations::{
    Authority, ConfigAction, DebugAction, Formation, MachineAction, Machines, PolicyAction, Role,
    TokenAction,
};
pub(crate) use serve::{Roles, Serve};
pub(crate) use shown::{Compare, Report, Shown, SummaryMode};

/// A distributed load tester. To begin: hyperscale bench http://localhost:8080/
#[derive(Parser, Debug)]
#[command(name = "hyperscale", version, about, after_help = exit::HELP)]
pub(crate) struct Cli {
    /// What to do.
    #[command(subcommand)]
    pub(crate) command: Command,
    /// Never color the output; NO_COLOR and CLICOLOR=0 do the same
    #[arg(long, global = true)]
    pub(crate) no_color: bool,
    /// Shape of log lines on standard error; RUST_LOG chooses them (default: warn, of nodes info)
    #[arg(long, global = true, value_enum, default_value_t)]
    pub(crate) log_format: Format,
}

/// What to do.
#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Load one URL and print what it bore; no plan, no set-up
    #[command(after_help = bench::EXAMPLES)]
    Bench(Box<Bench>),
    /// Send one request and show it: address, TLS, certificate, response, phases
    Ping(Box<Request>),
    /// Write a commented plan to begin with
    New {
        /// Where to; - is standard output
        #[arg(default_value = "plan.yaml")]
        plan: PathBuf,
    },
    /// Write a plan from curl commands, a browser's recording or an OpenAPI document
    #[command(subcommand, after_help = import::EXAMPLES)]
    Import(Import),
    /// Run a plan in this process: gate, manager and worker in one
    Run(Box<Run>),
    /// Check a plan and say where it is wrong
    Validate {
        /// The plan, YAML or JSON; - is standard input
        plan: PathBuf,
        #[command(flatten)]
        said: Said,
    },
    /// Say what changed from some runs to others, and whether noise explains it
    Compare(Compare),
    /// Write the HTML report of a job, or of an exported summary
    Report(Report),
    /// Say what this machine lacks for making load, and what mends it
    Doctor,
    /// Be a machine of a cluster: found one, join one, or start again
    #[command(after_help = serve::EXAMPLES)]
    Serve(Box<Serve>),
    /// Give a plan to a cluster
    Submit(Submit),
    /// Show one job, or all
    Status {
        /// The job, j17 or 17; all if left out
        job: Option<String>,
        /// List jobs as far as one gate has them, which takes no majority
        #[arg(long, conflicts_with = "job")]
        stale: bool,
        /// Print the API's JSON
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        remote: Remote,
    },
    /// Follow a job to its end, then print its summary
    Watch {
        /// The job, j17 or 17
        job: String,
        /// No progress, only the summary
        #[arg(short, long)]
        quiet: bool,
        /// Print every update as a line of JSON with its number, and no summary
        #[arg(long, conflicts_with = "quiet")]
        json: bool,
        #[command(flatten)]
        remote: Remote,
        #[command(flatten)]
        shown: Shown,
    },
    /// End a job
    Cancel {
        /// The job, j17 or 17
        job: String,
        /// Only this workflow and all that depend on it
        #[arg(long, value_name = "NAME")]
        workflow: Option<String>,
        #[command(flatten)]
        remote: Remote,
    },
    /// Give an externally-controlled workflow of a running job another number of VUs
    Scale {
        /// The job, j17 or 17
        job: String,
        /// The workflow; may be left out if users can change no other
        #[arg(long, value_name = "NAME")]
        workflow: Option<String>,
        /// How many VUs it is to have, over all datacenters; at most its `max_vus`
        #[arg(long, value_name = "N")]
        vus: u32,
        #[command(flatten)]
        remote: Remote,
    },
    /// Print the summary of a job that has ended
    Result {
        /// The job, j17 or 17
        job: String,
        /// Print the JSON document
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        remote: Remote,
        #[command(flatten)]
        shown: Shown,
    },
    /// Say why a job's parts run where they do
    Explain(Explain),
    /// Show rate, errors and percentiles of a job over plan time
    Stats(Stats),
    /// Ask about one job
    Job {
        #[command(subcommand)]
        about: About,
    },
    /// List the machines of a cluster; or drain, resume or remove one
    #[command(alias = "machine")]
    Machines(Machines),
    /// Create, list and revoke tokens of the API
    #[command(alias = "tokens")]
    Token {
        #[command(subcommand)]
        action: TokenAction,
        #[command(flatten)]
        remote: Remote,
    },
    /// Show or set where load may go, and how much a tenant may have
    Policy {
        #[command(subcommand)]
        action: Option<PolicyAction>,
        #[command(flatten)]
        remote: Remote,
    },
    /// Collect what somebody needs who is to help with a cluster
    Debug {
        #[command(subcommand)]
        action: DebugAction,
        #[command(flatten)]
        remote: Remote,
    },
    /// Show, back up or upgrade the cluster; found, join and inspect a node's state
    Cluster {
        #[command(subcommand)]
        action: Option<Formation>,
        /// Print the API's JSON
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        remote: Remote,
    },
    /// Be a gate: take jobs over HTTP and place them in datacenters
    #[command(after_help = SIGNALS)]
    Gate(Node),
    /// Be a manager: schedule the jobs of one datacenter on its workers
    #[command(after_help = SIGNALS)]
    Manager(Node),
    /// Be a worker: make load
    #[command(after_help = SIGNALS)]
    Worker(Node),
    /// Make a certificate authority, and certificates for nodes that are run from files
    #[command(after_help = operations::AUTHORITY)]
    Authority(Authority),
    /// Ask about the file of a node
    Config {
        #[command(subcommand)]
        action: ConfigAction,
    },
    /// Print the JSON Schema of plans, for editors
    Schema,
    /// Print completions for a shell
    Completions { shell: clap_complete::Shell },
    /// Write manual pages into a folder
    Man { folder: PathBuf },
}

/// What is asked about one job.
#[derive(Subcommand, Debug)]
pub(crate) enum About {
    /// Say why its parts run where they do
    Explain(Explain),
}

#[derive(Args, Clone, Debug)]
pub(crate) struct Explain {
    /// The job, j17 or 17
    pub(crate) job: String,
    /// Print the API's JSON
    #[arg(long)]
    pub(crate) json: bool,
    #[command(flatten)]
    pub(crate) remote: Remote,
}

#[derive(Args, Clone, Debug)]
pub(crate) struct Stats {
    /// The job, j17 or 17
    pub(crate) job: String,
    /// How wide a row is at least
    #[arg(long, value_name = "SPAN", default_value = "1s")]
    pub(crate) window: String,
    /// Print the API's JSON
    #[arg(long)]
    pub(crate) json: bool,
    #[command(flatten)]
    pub(crate) remote: Remote,
}

#[derive(Args, Debug)]
pub(crate) struct Node {
    /// The node's TOML file
    #[arg(long, value_name = "FILE")]
    pub(crate) config: PathBuf,
    /// Check the file, start nothing
    #[arg(long)]
    pub(crate) validate_config: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Run {
    /// The plan, YAML or JSON; - is standard input
    pub(crate) plan: PathBuf,
    /// No progress, only the summary
    #[arg(short, long)]
    pub(crate) quiet: bool,
    /// Print the load over time and what it needs of this machine, and send nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Do one iteration of every workflow, show every request and response with its captures and
    /// checks, and judge no thresholds; exit code 1 if anything failed
    #[arg(long, conflicts_with_all = ["dry_run", "http_debug", "vus", "duration", "iterations"])]
    pub(crate) once: bool,
    /// Log every request and response on standard error, without secrets; =failed: those that
    /// failed, and those of which a check did
    #[arg(long, value_name = "WHICH", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "all", value_enum)]
    pub(crate) http_debug: Option<HttpDebug>,
    #[command(flatten)]
    pub(crate) said: Said,
    #[command(flatten)]
    pub(crate) shown: Shown,
    #[command(flatten)]
    pub(crate) local: Local,
}

/// What the command line says of a plan, whatever is written there.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct Said {
    /// A value of ${env.NAME}; repeat it for more. Variables of the process count, too
    #[arg(short = 'e', long = "env", value_name = "NAME=VALUE", value_parser = variable)]
    pub(crate) env: Vec<(String, String)>,
    /// VUs of every workflow that has `vus`
    #[arg(short = 'u', long, value_name = "N")]
    pub(crate) vus: Option<u32>,
    /// How long every workflow lasts that has a `duration`: 30s, 1h30m
    #[arg(short = 'd', long, value_name = "TIME")]
    pub(crate) duration: Option<RawDuration>,
    /// Iterations of every workflow, whatever its executor
    #[arg(short = 'i', long, value_name = "N")]
    pub(crate) iterations: Option<u64>,
    /// Never send more requests per second than this; 0: no cap
    #[arg(long, alias = "rps", value_name = "N", value_parser = max_rps())]
    pub(crate) max_rps: Option<u64>,
    /// Judge no thresholds: to try a plan
    #[arg(long)]
    pub(crate) no_thresholds: bool,
}

fn variable(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').unwrap_or((text, ""));
    let wrong = || format!("`{text}` is not NAME=VALUE");
    let is_good = !name.is_empty() && text.contains('=');
    is_good.then(|| (name.to_owned(), value.to_owned())).ok_or_else(wrong)
}

impl From<&Said> for Given {
    fn from(said: &Said) -> Self {
        let Said { vus, duration, iterations, max_rps, no_thresholds, .. } = *said;
        Self {
            environment: Environment {
                given: said.env.iter().cloned().collect(),
                of_process: true,
            },
            changes: Changes { vus, duration, iterations, max_rps, no_thresholds, at_once: false },
        }
    }
}

fn max_rps() -> clap::builder::RangedU64ValueParser {
    clap::value_parser!(u64).range(..=RATE_PER_SECOND_MAX)
}

/// How load is made in this process, and what is kept of it.
#[derive(Args, Debug, Default)]
#[command(next_help_heading = "This process")]
pub(crate) struct Local {
    /// Keep the nodes' state here; a temporary folder that is removed otherwise
    #[arg(long, value_name = "DIR")]
    pub(crate) state_dir: Option<PathBuf>,
    /// Cores that generate load; all by default
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=512))]
    pub(crate) cores: Option<u16>,
    /// Addresses of this machine that VUs come from in turn: 10.0.0.2-10.0.0.9,10.0.1.0/28
    #[arg(long, value_name = "LIST")]
    pub(crate) local_ips: Option<Sources>,
    /// Record every node's inputs here, so that its life can be replayed
    #[arg(long, value_name = "DIR")]
    pub(crate) record: Option<PathBuf>,
    /// Append what happens to every node to this file, one JSON object a line
    #[arg(long, value_name = "FILE")]
    pub(crate) event_log: Option<PathBuf>,
    /// Serve the web page here, and take `status`, `scale`, `cancel` and others from another
    /// terminal [default: 127.0.0.1:7400 where a workflow is externally-controlled, else nowhere]
    #[arg(long, value_name = "ADDRESS")]
    pub(crate) address: Option<SocketAddr>,
}

#[derive(Args, Debug)]
pub(crate) struct Submit {
    /// The plan, YAML or JSON; - is standard input
    pub(crate) plan: PathBuf,
    /// Names this submission: the same key never makes a second job; random by default
    #[arg(long)]
    pub(crate) key: Option<String>,
    /// Follow the job to its end, then print its summary
    #[arg(long)]
    pub(crate) watch: bool,
    /// With --watch: no progress, only the summary
    #[arg(short, long)]
    pub(crate) quiet: bool,
    /// Print one JSON object: job, key, existing; with --watch every update follows as a line
    #[arg(long)]
    pub(crate) json: bool,
    #[command(flatten)]
    pub(crate) said: Said,
    #[command(flatten)]
    pub(crate) remote: Remote,
    #[command(flatten)]
    pub(crate) shown: Shown,
}

#[derive(Args, Clone, Debug)]
#[command(next_help_heading = "The cluster")]
pub(crate) struct Remote {
    /// A gate's address; repeat it for more [default: the cluster of this machine's `serve`, else
    /// http://127.0.0.1:7400]
    #[arg(
        long,
        global = true,
        env = "HYPERSCALE_GATES",
        value_name = "URL",
        value_delimiter = ','
    )]
    pub(crate) gate: Vec<String>,
    /// From `hyperscale token create`; a machine that has a gate needs none
    #[arg(long, global = true, env = "HYPERSCALE_TOKEN", hide_env_values = true)]
    pub(crate) token: Option<String>,
    /// Believe gates of these authorities, whichever the token names
    #[arg(long, global = true, env = "HYPERSCALE_CA", value_name = "FILE")]
    pub(crate) ca: Option<PathBuf>,
    /// How long to try while no gate can answer, seconds [default: 30; a job that is being watched
    /// is waited for]
    #[arg(long, global = true, value_name = "SECONDS")]
    pub(crate) timeout: Option<u64>,
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;
    use hyperscale_core::ids::DiskId;

    use super::*;

    #[test]
    fn the_definition_is_consistent() {
        Cli::command().debug_assert();
    }

    #[test]
    fn gates_may_be_repeated_or_separated() {
        let cli = Cli::parse_from(["hyperscale", "cluster", "--gate", "a,b", "--gate", "c"]);
        let Command::Cluster { remote, .. } = cli.command else { panic!("cluster") };
        assert_eq!(remote.gate, ["a", "b", "c"]);
    }

    #[test]
    fn cluster_shows_unless_it_is_told_what_to_do() {
        let parse = |args: &[&str]| match Cli::try_parse_from(args).expect("valid").command {
            Command::Cluster { action, .. } => action,
            other => panic!("{other:?}"),
        };
        assert!(parse(&["hyperscale", "cluster", "--json"]).is_none());
        let args = ["hyperscale", "cluster", "replace", "--config", "f", "--disk", "d17"];
        let Some(Formation::Replace { disk, .. }) = parse(&args) else { panic!("replace") };
        assert_eq!(disk, DiskId::new(17));
        assert!(Cli::try_parse_from(["hyperscale", "cluster", "init"]).is_err());
        let args = ["hyperscale", "cluster", "replace", "--config", "f", "--disk", "x"];
        assert!(Cli::try_parse_from(args).is_err());
    }

    #[test]
    fn a_wrong_command_line_is_code_2_and_help_is_0() {
        let code = |args: &[&str]| Cli::try_parse_from(args).unwrap_err().exit_code();
        assert_eq!(code(&["hyperscale", "run"]), 2);
        assert_eq!(code(&["hyperscale", "run", "p", "--cores", "0"]), 2);
        assert_eq!(code(&["hyperscale", "--help"]), 0);
    }
}
