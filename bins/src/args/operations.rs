//! The arguments of commands for who runs a cluster.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use hyperscale_core::ids::DiskId;
use hyperscale_core::plan::TargetRule;
use hyperscale_core::plan::raw::RawDuration;

use super::Remote;

pub(super) const AUTHORITY: &str = "\
`hyperscale serve` needs none of this. Give a node's file a table

    [tls]
    ca = \"tls/ca.pem\"
    cert = \"tls/gate1.pem\"
    key = \"tls/gate1.key\"
    root_token = \"tls/root.token\"   # of a gate: an admin's token

and `hyperscale authority DIR gate1.toml ..` writes those files. Run it again and send SIGHUP to
renew them. DIR may hold ca.pem and ca.key of an authority of yours. It also gets join.token and
worker.token, which `serve --new --authority DIR` takes: for set-ups that need them beforehand.";

#[derive(Args, Debug)]
pub(crate) struct Machines {
    #[command(subcommand)]
    pub(crate) action: Option<MachineAction>,
    /// Print the API's JSON
    #[arg(long)]
    pub(crate) json: bool,
    #[command(flatten)]
    pub(crate) remote: Remote,
}

#[derive(Subcommand, Debug)]
pub(crate) enum MachineAction {
    /// Move its load to others and give it none; it keeps its gate and its manager
    Drain { name: String },
    /// Give a drained one load again
    Resume { name: String },
    /// Hand all it has to others and take it out for good; also one that is dead
    Remove { name: String },
    /// Wait until all are well and no group is changing: between two restarts. Up to --timeout
    Wait {
        /// And until there are so many
        #[arg(long, value_name = "N", default_value_t = 1)]
        count: usize,
    },
}

#[derive(Subcommand, Debug)]
pub(crate) enum TokenAction {
    /// Make one, and print it: the cluster keeps only its hash
    Create {
        /// What the audit log calls its bearer
        name: String,
        /// What it may do
        #[arg(long, value_enum, default_value = "operator")]
        role: Role,
        /// It submits as this tenant, and knows of no other's jobs
        #[arg(long, value_name = "NAME")]
        tenant: Option<String>,
        /// How long it lasts: 12h, 90d [default: for ever]
        #[arg(long, value_name = "TIME")]
        expires: Option<RawDuration>,
    },
    /// Show all, without their secrets
    List {
        /// Print the API's JSON
        #[arg(long)]
        json: bool,
    },
    /// Have every gate refuse one, within a second
    Revoke { name: String },
}

#[derive(ValueEnum, Clone, Copy, Debug)]
pub(crate) enum Role {
    /// See jobs and the cluster
    Viewer,
    /// Also submit, scale and cancel
    Operator,
    /// Everything
    Admin,
    /// Add a machine that may come to carry gates and managers
    Join,
    /// Add a machine that only ever makes load
    JoinWorker,
}

#[derive(Subcommand, Debug)]
pub(crate) enum PolicyAction {
    /// Replace the policy of the cluster or of a tenant; it holds for jobs from now on
    Set {
        /// That of this tenant, which holds beside the cluster's
        #[arg(long, value_name = "NAME")]
        tenant: Option<String>,
        /// Load goes nowhere else: shop.example, '*.example:443', 10.0.0.0/8:8000-8999, '*', unix
        #[arg(long, value_name = "RULE", value_delimiter = ',')]
        allow: Vec<TargetRule>,
        /// Nor there; link-local and metadata addresses and unix are denied unless --allow has them
        /// in the words of the refusal
        #[arg(long, value_name = "RULE", value_delimiter = ',')]
        deny: Vec<TargetRule>,
        /// Jobs that run or wait
        #[arg(long, value_name = "N")]
        max_jobs: Option<u32>,
        /// The most VUs of those, added up
        #[arg(long, value_name = "N")]
        max_vus: Option<u32>,
    },
}

#[derive(Subcommand, Debug)]
pub(crate) enum DebugAction {
    /// Write machines, groups, jobs, policies and metrics into one JSON file, without secrets
    Bundle {
        /// Where to
        #[arg(default_value = "hyperscale-bundle.json")]
        file: PathBuf,
    },
}

#[derive(Subcommand, Debug)]
pub(crate) enum ConfigAction {
    /// Print every setting, where its value comes from, and whether SIGHUP reloads it
    Explain {
        /// The node's TOML file
        file: PathBuf,
    },
}

#[derive(Args, Debug)]
pub(crate) struct Authority {
    /// Where its certificate and key are, or are to be
    pub(crate) dir: PathBuf,
    /// Files of nodes that get a certificate
    pub(crate) files: Vec<PathBuf>,
    /// How long those are valid
    #[arg(long, default_value_t = 365, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub(crate) days: u32,
}

/// What is done to the state of a cluster, or to that of a gate or manager that does not run.
#[derive(Subcommand, Clone, Debug)]
pub(crate) enum Formation {
    /// Save jobs, results and policies while the cluster runs, for `serve --new --restore`
    Backup {
        /// Where to
        file: PathBuf,
    },
    /// Show how far an upgrade is: who reads which format of logs and snapshots
    Upgrade {
        /// Begin to write the newest format, if all read it. Older builds cannot come back then
        #[arg(long)]
        finalize: bool,
    },
    /// Show what holds for all machines, or change it
    Settings {
        /// A machine that is silent for so long loses its gate and its manager
        #[arg(long, value_name = "TIME")]
        replace_after: Option<RawDuration>,
    },
    /// Found a group: once, on its first gate or manager
    Init {
        /// The node's TOML file
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
    },
    /// Let a further gate or manager join the group of its peers
    Join {
        /// The node's TOML file
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
    },
    /// Let a gate or manager that lost its disk join in the place of that disk
    Replace {
        /// The node's TOML file
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
        /// The lost disk, d17 or 17, as `cluster show` of a peer names it
        #[arg(long, value_name = "OLD", value_parser = disk)]
        disk: DiskId,
    },
    /// Print who a node is and where its journal stands; it may run
    Show {
        /// The node's TOML file
        #[arg(long, value_name = "FILE")]
        config: PathBuf,
    },
}

fn disk(text: &str) -> Result<DiskId, String> {
    let number = text.strip_prefix('d').unwrap_or(text).parse();
    number.map(DiskId::new).map_err(|_| "not a disk like d17".to_owned())
}
