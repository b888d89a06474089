//! Which cluster a command is for, and what it shows there: what was said, else what the `serve` of
//! this machine has.

use std::env;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::net::{Ipv4Addr, TcpStream};
use std::path::PathBuf;
use std::time::Duration;

use hyperscale_core::plan::split_port;
use hyperscale_runtime::agent::{Folder, State};
use hyperscale_runtime::trust::{Anchor, Secret};

use crate::args::Remote;
use crate::exit::Exit;
use crate::failure::Failure;

/// Where the service files that come with the program have the state.
const SERVICE_STATE: &str = "/var/lib/hyperscale";
/// The port of a gate's API.
pub(crate) const PORT: u16 = 7400;

/// What a client is made of.
#[derive(Debug, Default)]
pub(crate) struct Access {
    pub(crate) gates: Vec<String>,
    pub(crate) token: Option<Secret>,
    pub(crate) anchor: Anchor,
    /// How long it tries, if that was said.
    pub(crate) patience: Option<Duration>,
    /// The file in which it keeps which gates answer.
    pub(crate) memory: Option<PathBuf>,
}

impl Access {
    /// # Errors
    /// The token or the authority cannot be read.
    pub(crate) fn of(remote: &Remote) -> Result<Self, Failure> {
        let token =
            remote.token.as_deref().filter(|token| !token.is_empty()).map(str::parse::<Secret>);
        let mut token = token.transpose().map_err(|error| Failure::new(Exit::Usage, error))?;
        // The older name of the variable.
        let older = env::var("HYPERSCALE_GATE").unwrap_or_default();
        let mut gates = remote.gate.clone();
        if gates.is_empty() && !older.is_empty() {
            gates = older.split(',').map(str::to_owned).collect();
        }
        match own_machine(gates.is_empty()) {
            Some(own) if gates.is_empty() => {
                (gates, token) = (own.gates(), token.or(Some(own.secret)))
            }
            // It is shown only to gates of its own cluster.
            Some(own) if gates.iter().all(|gate| !gate.starts_with("http://")) => {
                token = token.or(Some(own.secret));
            }
            None if gates.is_empty() => {
                let scheme = if token.is_some() { "https" } else { "http" };
                gates = vec![format!("{scheme}://127.0.0.1:{PORT}")];
            }
            _ => {}
        }
        let anchor = match &remote.ca {
            None => token.as_ref().map(|token| Anchor::Pinned(token.pin())).unwrap_or_default(),
            Some(path) => {
                let failed =
                    |error: String| Failure::invalid(format!("{}: {error}", path.display()));
                let text =
                    std::fs::read_to_string(path).map_err(|error| failed(error.to_string()))?;
                Anchor::read(&text).map_err(|error| failed(error.to_string()))?
            }
        };
        let mut key = DefaultHasher::new();
        (&gates, token.as_ref().map(|token| token.pin().to_string())).hash(&mut key);
        let memory =
            home("XDG_CACHE_HOME", ".cache").map(|of| of.join(format!("gates-{:x}", key.finish())));
        Ok(Self { gates, token, anchor, patience: remote.timeout.map(Duration::from_secs), memory })
    }
}

/// The `serve` of this host. One that does not run is about to, or knows the other gates; it counts
/// if `or_stopped`, unless another gate listens here.
fn own_machine(or_stopped: bool) -> Option<State> {
    let folders = || state_dir().into_iter().chain([SERVICE_STATE.into()]);
    let found = || folders().filter_map(|folder| Folder::look(&folder));
    let running = || found().find_map(|(state, runs)| runs.then_some(state));
    running().or_else(|| {
        let (stopped, _) = found().next().filter(|_| or_stopped)?;
        // Who listens may be this very machine, which has started since.
        let is_taken = TcpStream::connect((Ipv4Addr::LOCALHOST, PORT)).is_ok();
        if is_taken { running() } else { Some(stopped) }
    })
}

/// Where `serve` keeps its state unless a flag says so.
pub(crate) fn state_dir() -> Option<PathBuf> {
    env::var_os("HYPERSCALE_STATE")
        .map(PathBuf::from)
        .or_else(|| home("XDG_STATE_HOME", ".local/state"))
}

/// `host:port` of `host`, `host:port` or an address of IPv6.
pub(crate) fn with_port(place: &str) -> String {
    match split_port(place) {
        (_, Some(_)) => place.to_owned(),
        (host, None) if host.contains(':') => format!("[{host}]:{PORT}"),
        (host, None) => format!("{host}:{PORT}"),
    }
}

fn home(variable: &str, usual: &str) -> Option<PathBuf> {
    let said = env::var_os(variable).filter(|path| !path.is_empty()).map(PathBuf::from);
    Some(said.or_else(|| Some(env::home_dir()?.join(usual)))?.join("hyperscale"))
}
