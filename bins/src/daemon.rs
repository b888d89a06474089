//! What `gate`, `manager` and `worker` share: configuration and signals.
//!
//! A setting comes from the configuration file alone; the command line says where it is and how to
//! log, `RUST_LOG` what. The first SIGTERM, SIGINT or SIGHUP asks the node to drain, the second
//! ends the process at once.

use std::future::Future;
use std::path::PathBuf;

use hyperscale_runtime::config::{self, NodeFile};

use crate::args::Node;
use crate::exit::Exit;
use crate::failure::Failure;
use crate::interrupt::Interrupt;
use crate::output;

/// What a signal does, as `--help` shows it.
pub(crate) const SIGNALS: &str = "The first SIGTERM, SIGINT or SIGHUP drains the node: it takes \
    nothing new, hands over what others can go on with (a gate its jobs, a leader its leadership), \
    finishes the rest and ends with 0; after `drain_timeout_ms` (30 s) it ends all the same. `POST \
    /v1/drain` asks a gate for the same. Nodes drain one by one, each on its own signal. The \
    second signal ends the process at once.";

/// Where a node was started from and what stops it.
#[derive(Debug)]
pub(crate) struct Launch {
    /// Its file, for messages.
    pub(crate) config: PathBuf,
    /// The signals.
    pub(crate) interrupt: Interrupt,
}

/// Runs a node until it has drained.
pub(crate) async fn serve<F, R>(
    args: &Node,
    run: impl FnOnce(F, Launch) -> R,
) -> Result<Exit, Failure>
where
    F: NodeFile,
    R: Future<Output = Result<(), Failure>>,
{
    let file: F = config::read(&args.config).map_err(|error| Failure::new(Exit::Invalid, error))?;
    if args.validate_config {
        output::line(format_args!("{}: ok", args.config.display()))?;
        return Ok(Exit::Ok);
    }
    run(file, Launch { config: args.config.clone(), interrupt: Interrupt::listen(1)? }).await?;
    tracing::info!("drained");
    Ok(Exit::Ok)
}

#[cfg(test)]
mod tests {
    use hyperscale_runtime::config::{GateFile, ManagerFile, WorkerFile};

    use super::*;

    /// Settings that have no default to show.
    const OPTIONAL: [&str; 5] = ["event_log", "listen", "local_ips", "peers", "record"];

    /// The example with those commented settings switched on that are `wanted` by name.
    fn with(text: &str, wanted: impl Fn(&str) -> bool) -> String {
        let setting = |line: &str| {
            let rest = line.strip_prefix('#')?;
            let is_setting = rest.starts_with(|first: char| first.is_ascii_lowercase())
                && wanted(rest.split(' ').next().unwrap_or_default());
            (is_setting || rest.starts_with('[')).then(|| rest.to_owned())
        };
        let lines = text.lines().map(|line| setting(line).unwrap_or_else(|| line.to_owned()));
        lines.collect::<Vec<_>>().join("\n")
    }

    fn check<F: NodeFile + std::fmt::Debug>(name: &str) {
        let path = format!("{}/examples/{name}", env!("CARGO_MANIFEST_DIR"));
        let text = std::fs::read_to_string(&path).expect("the example");
        let defaults = with(&text, |setting| !OPTIONAL.contains(&setting));
        let [plain, defaults, _] = [text.clone(), defaults, with(&text, |_| true)].map(|text| {
            let file: F = toml_text(&text).unwrap_or_else(|error| panic!("{name}: {error}"));
            format!("{file:?}")
        });
        assert_eq!(plain, defaults, "{name}: comments show the defaults");
    }

    fn toml_text<F: NodeFile>(text: &str) -> Result<F, String> {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("node.toml");
        std::fs::write(&path, text).expect("written");
        config::read(&path).map_err(|error| error.to_string())
    }

    #[test]
    fn examples_are_valid_and_their_comments_show_the_defaults() {
        check::<GateFile>("gate.toml");
        check::<ManagerFile>("manager.toml");
        check::<WorkerFile>("worker.toml");
        for node in 1..=3 {
            check::<GateFile>(&format!("cluster/gate{node}.toml"));
            check::<ManagerFile>(&format!("cluster/manager{node}.toml"));
            check::<WorkerFile>(&format!("cluster/worker{node}.toml"));
        }
    }
}
