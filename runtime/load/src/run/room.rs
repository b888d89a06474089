//! Whether this machine can hold the connections of a run, as far as that is known before it
//! starts.
//!
//! A VU of a closed loop has a connection for as long as it lives, so a run with more VUs than file
//! descriptors or local ports is refused. An open loop opens what it comes to need; what it lacks
//! then are errors of class `generator`.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hyperscale_core::plan::{HttpVersion, Slice, Work};

use crate::flow::sites::Sites;
use crate::http::failure::{SPARE, local_ports, open_files_max};
use crate::http::target::Target;

/// What this process has for connections.
#[derive(Debug)]
pub(crate) struct Room {
    /// Files open before any load.
    own: u64,
    /// Each of them has ports of its own.
    sources: u64,
    claims: Mutex<Claims>,
}

#[derive(Debug, Default)]
struct Claims {
    files: u64,
    /// Local ports by target: each has a range of its own.
    ports: BTreeMap<String, u64>,
}

/// What a run has claimed, until it is dropped.
#[derive(Debug)]
pub(crate) struct Claim {
    room: Arc<Room>,
    targets: Vec<String>,
    files: u64,
    ports: u64,
}

impl Drop for Claim {
    fn drop(&mut self) {
        let mut claims = self.room.claims();
        claims.files -= self.files;
        for target in &self.targets {
            if let Some(ports) = claims.ports.get_mut(target) {
                *ports -= self.ports;
            }
        }
        claims.ports.retain(|_, ports| *ports > 0);
    }
}

impl Room {
    /// What there is now, with so many addresses for connections to come from.
    pub(crate) fn measure(sources: u64) -> Arc<Self> {
        let open = std::fs::read_dir("/dev/fd").map_or(0, Iterator::count);
        Arc::new(Self { own: open as u64, sources, claims: Mutex::default() })
    }

    /// A thread that panicked has ended the process.
    fn claims(&self) -> MutexGuard<'_, Claims> {
        self.claims.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Claims what a run needs at least: a connection of each VU to each host. `ends` are the ends
    /// in this process of those to the first: 2 if it is here, too.
    ///
    /// # Errors
    /// What is missing and how to get it; nothing is claimed then.
    pub(crate) fn claim(
        self: &Arc<Self>,
        slice: &Slice,
        sites: &Sites,
        ends: u64,
    ) -> Result<Claim, String> {
        let connections = connections(slice).saturating_mul(slice.workflow.at_once() as u64);
        let named = |site: &Target| format!("{}:{}", site.host, site.port);
        let targets = sites.steady().iter().map(named).collect::<Vec<_>>();
        let files = connections.saturating_mul(ends + targets.len() as u64 - 1);
        let mut claims = self.claims();
        let (max, in_use) = (open_files_max(), self.own + SPARE + claims.files);
        if in_use.saturating_add(files) > max {
            return Err(format!(
                "the connections of {connections} more VUs do not fit, {} of {max} files that this \
                 process may open are in use: raise `ulimit -n` (systemd: LimitNOFILE), or use \
                 more workers",
                in_use.min(max)
            ));
        }
        let open = targets.iter().filter_map(|target| claims.ports.get(target)).max();
        let open = open.copied().unwrap_or(0);
        let ports = local_ports().map(|ports| ports.saturating_mul(self.sources));
        if let Some(ports) = ports.filter(|ports| open + connections > *ports) {
            return Err(format!(
                "the connections of {connections} more VUs do not fit, {open} of {ports} local \
                 ports towards the target are in use: widen `net.ipv4.ip_local_port_range`, or use \
                 more workers"
            ));
        }
        claims.files += files;
        if connections > 0 {
            for target in &targets {
                *claims.ports.entry(target.clone()).or_default() += connections;
            }
        }
        drop(claims);
        Ok(Claim { room: self.clone(), targets, files, ports: connections })
    }
}

/// How many connections a run has at the same time, if it is sure to have them.
fn connections(slice: &Slice) -> u64 {
    let vus = u64::from(slice.share.vus);
    let vus = match slice.http.max_streams {
        Some(most) if slice.http.version == HttpVersion::Http2 => vus.div_ceil(u64::from(most)),
        _ => vus,
    };
    match slice.workflow.executor.work() {
        Work::Timed | Work::Rounds(_) => vus,
        Work::Shared(_) => vus.min(slice.items_most().unwrap_or(vus)),
        Work::Arrivals => 0,
    }
}
