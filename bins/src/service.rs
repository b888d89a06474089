//! What a process that stays owes whoever runs it: probes, signals, and a word to systemd.

use std::future::Future;
use std::net::SocketAddr;

use hyperscale_runtime::api;
use hyperscale_runtime::monitor::Monitor;
use hyperscale_runtime::node::NodeError;
use sd_notify::NotifyState;
use tokio::net::TcpListener;
use tokio::signal::unix::{Signal, SignalKind};
use tokio::task::JoinSet;

use crate::failure::Failure;
use crate::interrupt::{self, Interrupt};

/// So often systemd is told how the process is.
const TELL_EVERY: std::time::Duration = std::time::Duration::from_secs(1);

/// Dropping it ends its probes.
#[derive(Debug)]
pub(crate) struct Service {
    interrupt: Interrupt,
    hangups: Signal,
    _tasks: JoinSet<()>,
}

impl Service {
    /// Takes signals from here on, and probes at that address.
    pub(crate) async fn start(
        monitor: &Monitor,
        probes: Option<SocketAddr>,
    ) -> Result<Self, Failure> {
        let (interrupt, hangups) =
            (Interrupt::of_service()?, interrupt::handler(SignalKind::hangup())?);
        let mut tasks = JoinSet::new();
        if let Some(addr) = probes {
            tasks.spawn(api::serve_probes(bind(addr).await?, monitor.clone()));
        }
        if std::env::var_os("NOTIFY_SOCKET").is_some() {
            tasks.spawn(notify(monitor.clone()));
        }
        Ok(Self { interrupt, hangups, _tasks: tasks })
    }

    /// Completes when it is asked to stop.
    pub(crate) fn stopped(&self) -> impl Future<Output = ()> + use<> {
        let interrupt = self.interrupt.clone();
        async move {
            interrupt.asked().await;
            tell(&[NotifyState::Stopping]);
            tracing::info!("asked to stop; a second signal ends the process at once");
        }
    }

    /// Completes at the next SIGHUP.
    pub(crate) async fn hung_up(&mut self) {
        self.hangups.recv().await;
    }
}

/// # Errors
/// Exit 104, with the address.
pub(crate) async fn bind(addr: SocketAddr) -> Result<TcpListener, Failure> {
    Ok(TcpListener::bind(addr).await.map_err(|error| NodeError::listen(Some(addr), error))?)
}

/// It is `READY` at once: one that waits for a majority has to run for there to be one. What it
/// waits for is its status.
async fn notify(monitor: Monitor) {
    tell(&[NotifyState::Ready]);
    loop {
        let reasons = monitor.unready().join("; ");
        tell(&[NotifyState::Status(if reasons.is_empty() { "ready" } else { &reasons })]);
        if monitor.unhealthy().is_empty() {
            tell(&[NotifyState::Watchdog]);
        }
        tokio::time::sleep(TELL_EVERY).await;
    }
}

fn tell(states: &[NotifyState<'_>]) {
    // Whoever does not hear it acts on that.
    let _ = sd_notify::notify(states);
}
