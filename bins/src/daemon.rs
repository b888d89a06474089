//! What `gate`, `manager` and `worker` share: configuration and signals.
//!
//! A setting comes from the configuration file alone; the command line says where it is and how to
//! log, `RUST_LOG` what. The first SIGTERM or SIGINT asks the node to drain, the second ends the
//! process at once. SIGHUP has it read its peers and its certificates again.

use std::future::Future;
use std::path::PathBuf;

use hyperscale_core::input::Input;
use hyperscale_runtime::child::Program;
use hyperscale_runtime::config::{self, Common, NodeFile};
use hyperscale_runtime::monitor::Monitor;
use hyperscale_runtime::node::{self, NodeError, Running};
use hyperscale_runtime::transport::{Endpoint, Wiring};
use hyperscale_runtime::trust::Identity;

use crate::args::Node;
use crate::exit::Exit;
use crate::failure::Failure;
use crate::output;
use crate::service::Service;

/// What a signal does, as `--help` shows it.
pub(crate) const SIGNALS: &str = "The first SIGTERM or SIGINT drains the node: it takes nothing \
    new, hands over what others can go on with (a gate its jobs, a leader its leadership), \
    finishes the rest and ends with 0; after `drain_timeout_ms` (30 s) it ends all the same. \
    `POST /v1/drain` asks a gate for the same. Nodes drain one by one, each on its own signal. \
    The second signal ends the process at once. SIGHUP has it read peers and certificates again.";

/// The settings that SIGHUP brings into force.
pub(crate) const RELOADED: [&str; 7] =
    ["peers", "retired", "datacenters", "managers", "tls.ca", "tls.cert", "tls.key"];

/// What a node is started from, and what stops it.
#[derive(Debug)]
pub(crate) struct Launch {
    /// Its file.
    pub(crate) config: PathBuf,
    /// What that said at the start.
    pub(crate) common: Common,
    pub(crate) monitor: Monitor,
    pub(crate) program: Program,
    service: Service,
}

/// Runs a node until it has drained.
pub(crate) async fn serve<F, R>(
    args: &Node,
    program: Program,
    run: impl FnOnce(F, Launch) -> R,
) -> Result<Exit, Failure>
where
    F: NodeFile,
    R: Future<Output = Result<(), Failure>>,
{
    let file: F = config::read(&args.config).map_err(Failure::invalid)?;
    if args.validate_config {
        output::line(format_args!("{}: ok", args.config.display()))?;
        return Ok(Exit::Ok);
    }
    let (common, monitor) = (file.common().map_err(Failure::invalid)?, Monitor::default());
    let service = Service::start(&monitor, common.monitor).await?;
    run(file, Launch { config: args.config.clone(), common, monitor, program, service }).await?;
    tracing::info!("drained");
    Ok(Exit::Ok)
}

impl Launch {
    /// What the node shows to its peers, if its file has `[tls]`.
    pub(crate) fn identity(&self) -> Result<Option<Identity>, Failure> {
        let Some(tls) = &self.common.tls else { return Ok(None) };
        let identity =
            Identity::new(self.common.subject, &tls.credentials().map_err(Failure::invalid)?);
        identity
            .map(Some)
            .map_err(|error| Failure::invalid(format!("{}: {error}", tls.cert.display())))
    }

    /// Connects a node that runs, and looks after it until it has drained: on a signal, or when it
    /// is `asked`. `on_reload` hears of every file that was read again.
    pub(crate) async fn attend<F: NodeFile>(
        mut self,
        running: Running,
        asked: impl Future<Output = ()>,
        on_reload: impl Fn(&F),
    ) -> Result<(), Failure> {
        let (me, _watching) = (running.endpoint.clone(), self.monitor.watch(&running));
        let Common { subject, listen, members, others, drain_timeout, .. } = self.common.clone();
        let wiring = Wiring::open(me.clone(), listen, &members).await;
        let mut wiring = wiring.map_err(|error| NodeError::listen(listen, error))?;
        wiring.dial([members, others].concat());
        let (node, disk, tls) = (subject.node, me.hello.disk, me.identity.is_some());
        let listen = listen.map(tracing::field::display);
        tracing::info!(%node, listen, %disk, tls, "{} started", subject.role);
        let signalled = self.service.stopped();
        let stop = async {
            tokio::select! { () = signalled => {}, () = asked => {} }
        };
        let mut ended = std::pin::pin!(node::until_stopped(running, drain_timeout, stop));
        loop {
            tokio::select! {
                ended = &mut ended => return Ok(ended?),
                () = self.service.hung_up() => match self.reload(&me, &mut wiring).await {
                    Ok(file) => on_reload(&file),
                    Err(error) => tracing::error!(%error, "nothing is reloaded"),
                },
            }
        }
    }

    async fn reload<F: NodeFile>(&self, me: &Endpoint, wiring: &mut Wiring) -> Result<F, Failure> {
        let file: F = config::read(&self.config).map_err(Failure::invalid)?;
        let Common { subject, tls, topology, members, others, settings, .. } =
            file.common().map_err(Failure::invalid)?;
        if subject != self.common.subject || tls.is_some() != me.identity.is_some() {
            return Err(Failure::invalid(
                "`cluster`, `node` and whether there is `[tls]` take a restart",
            ));
        }
        if let Some((identity, tls)) = me.identity.as_ref().zip(tls) {
            let renewed = identity.renew(&tls.credentials().map_err(Failure::invalid)?);
            renewed
                .map_err(|error| Failure::invalid(format!("{}: {error}", tls.cert.display())))?;
        }
        wiring.dial([members, others].concat());
        // A node that has ended is noticed by who waits for it.
        let _ = me.inbox.send(Input::Configured(Box::new(topology))).await;
        tracing::info!(file = %self.config.display(), "peers and certificates are reloaded");
        for (setting, said) in
            settings.iter().filter(|(name, _)| !RELOADED.contains(&name.as_str()))
        {
            if let Some(in_force) = self.common.settings.get(setting).filter(|of| *of != said) {
                tracing::warn!(setting, %said, %in_force, "a change takes a restart");
            }
        }
        Ok(file)
    }
}

#[cfg(test)]
mod tests {
    use hyperscale_runtime::config::{GateFile, ManagerFile, WorkerFile};

    use super::*;

    /// Settings that have no default to show.
    const OPTIONAL: [&str; 9] = [
        "api_hosts",
        "event_log",
        "listen",
        "local_ips",
        "monitor",
        "outputs",
        "peers",
        "record",
        "tls",
    ];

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
