//! The arguments of `serve`.

use std::net::IpAddr;
use std::path::PathBuf;

use clap::{ArgGroup, Args, ValueEnum};
use hyperscale_core::directory::Name;
use hyperscale_core::plan::raw::{RawDuration, RawSize};
use hyperscale_runtime::api::machines::checked_name;
use hyperscale_runtime::load::sources::Sources;
use hyperscale_runtime::outputs::Wanted;

pub(super) const EXAMPLES: &str = "\
Examples:
  hyperscale serve --new                          the first machine; prints the line for the others
  hyperscale serve --join HOST --token hys_..     every other
  hyperscale serve                                any of them, again

Every machine makes load. One carries the gates and its datacenter's managers until there are three;
then three do, and any one may be lost. A machine takes four TCP ports from --port on: the API,
gates, managers, and /metrics with /healthz and /readyz. All but the last are TLS.

The first SIGTERM or SIGINT hands load and leadership over, in at most 35 s; the second ends the
process at once.";

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("founds").args(["new", "recover"]))]
pub(crate) struct Serve {
    /// Found a cluster: once, on its first machine
    #[arg(long)]
    pub(crate) new: bool,
    /// Join the cluster of this machine, HOST or HOST:PORT; does no harm once it has joined
    #[arg(long, env = "HYPERSCALE_JOIN", value_name = "HOST", value_delimiter = ',')]
    pub(crate) join: Vec<String>,
    /// What `serve --new` has printed, or `token create --role join`
    #[arg(long, env = "HYPERSCALE_JOIN_TOKEN", hide_env_values = true)]
    pub(crate) token: Option<String>,
    /// Where it keeps everything [default: ~/.local/state/hyperscale]
    #[arg(long, env = "HYPERSCALE_STATE", value_name = "DIR")]
    pub(crate) state_dir: Option<PathBuf>,
    /// The name or address by which others reach it [default: the last one, else its address]
    #[arg(long, env = "HYPERSCALE_ADVERTISE", value_name = "HOST")]
    pub(crate) advertise: Option<String>,
    /// The first of its four ports [default: the last one, else 7400]
    #[arg(long, env = "HYPERSCALE_PORT")]
    pub(crate) port: Option<u16>,
    /// The address that it listens on [default: the last one, else all]
    #[arg(long, env = "HYPERSCALE_LISTEN", value_name = "IP")]
    pub(crate) listen: Option<IpAddr>,
    /// Cores that generate load; all by default
    #[arg(long, env = "HYPERSCALE_CORES", value_name = "N")]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=512))]
    pub(crate) cores: Option<u16>,
    /// Its worker, a process of its own, is killed and started anew when it takes more
    /// [default: all memory less an eighth or 512MiB]
    #[arg(long, env = "HYPERSCALE_WORKER_MEMORY", value_name = "SIZE", value_parser = memory)]
    pub(crate) worker_memory: Option<u64>,
    /// Addresses of this machine that VUs come from in turn: 10.0.0.2-10.0.0.9,10.0.1.0/28
    #[arg(long, value_name = "LIST")]
    pub(crate) local_ips: Option<Sources>,
    /// Where the numbers of every job go, as for `run`; junit and markdown take a folder. Give
    /// every machine the same that may have a gate
    #[arg(long, env = "HYPERSCALE_SERVE_OUT", hide_env_values = true, value_name = "KIND=WHERE")]
    #[arg(value_delimiter = ',')]
    pub(crate) out: Vec<Wanted>,
    /// With --role worker: leave the cluster when stopped, as a pod should that has no disk
    #[arg(long)]
    pub(crate) ephemeral: bool,
    /// Found or join, then end: for who starts it as a service
    #[arg(long)]
    pub(crate) no_start: bool,

    /// What it is called [default: its host name]
    #[arg(long, env = "HYPERSCALE_NAME", value_parser = checked_name, help_heading = FIRST)]
    pub(crate) name: Option<Name>,
    /// What plans call the place that its load comes from [default: dc1]
    #[arg(long, env = "HYPERSCALE_DATACENTER", value_name = "NAME", value_parser = checked_name)]
    #[arg(help_heading = FIRST)]
    pub(crate) datacenter: Option<Name>,
    /// What it may become
    #[arg(long, value_enum, default_value_t, help_heading = FIRST)]
    pub(crate) role: Roles,

    /// Go on from what `cluster backup` wrote. Jobs that had not ended then are failed
    #[arg(long, value_name = "FILE", requires = "new", help_heading = FOUNDING)]
    pub(crate) restore: Option<PathBuf>,
    /// A majority of gates is lost for good: found a new cluster from what this machine's gate has.
    /// Stop the others first; they join anew, and tokens are made anew
    #[arg(long, conflicts_with = "new", help_heading = FOUNDING)]
    pub(crate) recover: bool,
    /// The authority and the join tokens in this folder, see `hyperscale authority`
    #[arg(long, value_name = "DIR", requires = "founds", help_heading = FOUNDING)]
    pub(crate) authority: Option<PathBuf>,
    /// A machine that is silent for so long loses its gate and its manager [default: 10m]
    #[arg(long, value_name = "TIME", help_heading = FOUNDING)]
    pub(crate) replace_after: Option<RawDuration>,
}

const FIRST: &str = "When it founds or joins";
const FOUNDING: &str = "When it founds";

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Roles {
    /// A worker, and a gate and a manager when the cluster needs it
    #[default]
    All,
    /// Only ever a worker: it never has the cluster's key or ledger
    Worker,
}

fn memory(text: &str) -> Result<u64, String> {
    match text.parse()? {
        RawSize(bytes) if bytes >= 128 << 20 => Ok(bytes),
        RawSize(bytes) => Err(format!("{bytes} bytes are too few: a worker needs 128MiB")),
    }
}
