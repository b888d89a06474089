//! The flags of `import`. Those that choose among recorded requests are called as k6's converter
//! calls them.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};

pub(super) const EXAMPLES: &str = "Examples:
  hyperscale import curl - < copied.txt
  hyperscale import har visit.har -o visit.yaml --secrets secrets
  hyperscale import openapi api.yaml --method get -o api-plan.yaml";

/// What a plan is made of.
#[derive(Subcommand, Debug)]
pub(crate) enum Import {
    /// From curl commands, as a browser's "copy as cURL" or a script has them
    Curl {
        #[command(flatten)]
        files: Files,
        /// Whose quotes they have [default: as they look]
        #[arg(long, value_enum)]
        shell: Option<Shell>,
    },
    /// From what a browser or a proxy has recorded
    Har(Har),
    /// From OpenAPI 3 or Swagger 2, in JSON or YAML: a request for each operation
    Openapi(OpenApi),
}

#[derive(Args, Debug)]
pub(crate) struct Files {
    /// What to import; - is standard input
    pub(crate) file: PathBuf,
    /// Write the plan there, never over another file [default: standard output]
    #[arg(short, long, value_name = "PLAN")]
    pub(crate) output: Option<PathBuf>,
    /// Keep the credentials that were found in this folder, for HYPERSCALE_SECRETS
    #[arg(long, value_name = "FOLDER")]
    pub(crate) secrets: Option<PathBuf>,
}

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Shell {
    Bash,
    Cmd,
}

#[derive(Args, Debug)]
pub(crate) struct Har {
    #[command(flatten)]
    pub(crate) files: Files,
    /// Only these hosts and those below them [default: the sites of the pages]
    #[arg(long, value_name = "HOSTS", value_delimiter = ',')]
    pub(crate) only: Vec<String>,
    /// Not these hosts, nor those below them
    #[arg(long, value_name = "HOSTS", value_delimiter = ',')]
    pub(crate) skip: Vec<String>,
    /// Keep requests to other sites than those of the pages
    #[arg(long, conflicts_with = "only")]
    pub(crate) third_party: bool,
    /// Keep images, styles, scripts, fonts and media
    #[arg(long = "static")]
    pub(crate) keeps_static: bool,
    /// Send one after the other what the browser sent at once
    #[arg(long)]
    pub(crate) no_batch: bool,
    /// Leave out the pauses
    #[arg(long)]
    pub(crate) no_think: bool,
    /// Expect every recorded status, not only those from 400 on
    #[arg(long, alias = "enable-status-code-checks")]
    pub(crate) status_checks: bool,
}

#[derive(Args, Debug)]
pub(crate) struct OpenApi {
    #[command(flatten)]
    pub(crate) files: Files,
    /// Only operations with one of these tags
    #[arg(long, value_name = "TAGS", value_delimiter = ',')]
    pub(crate) tag: Vec<String>,
    /// Only operations with one of these methods: get,head changes nothing at the target
    #[arg(long, value_name = "METHODS", value_delimiter = ',')]
    pub(crate) method: Vec<String>,
}
