//! Threads that serve the API and nothing else. What clients have it draw, however much, keeps no
//! node of the process from its heartbeats.

use std::future::Future;
use std::io;
use std::sync::LazyLock;

use tokio::net::TcpListener;
use tokio::runtime::{Builder, Runtime};
use tokio::task::JoinHandle;

use super::{Site, serve};
use crate::calls::Gate;

/// They stay until the process ends: a task cannot wait for the end of threads.
static THREADS: LazyLock<io::Result<Runtime>> = LazyLock::new(|| {
    Builder::new_multi_thread().worker_threads(2).thread_name("api").enable_all().build()
});

/// Has them do what [`serve`] does.
///
/// # Errors
/// They cannot be started, or do not take the listener; nothing is served.
pub fn spawn(
    listener: TcpListener,
    gate: Gate,
    site: Site,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> io::Result<JoinHandle<()>> {
    let threads = THREADS.as_ref().map_err(|error| io::Error::other(error.to_string()))?;
    let _entered = threads.enter();
    let listener = TcpListener::from_std(listener.into_std()?)?;
    Ok(threads.spawn(serve(listener, gate, site, shutdown)))
}
