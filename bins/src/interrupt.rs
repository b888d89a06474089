//! SIGINT, SIGTERM and SIGHUP: the first ones ask, the one after them ends the process at once.
//!
//! A process that was started to outlive its terminal (`nohup`) ignores SIGHUP, and goes on to.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::{Notify, watch};

use crate::exit::Exit;
use crate::failure::Failure;

/// Signals that come so soon after one are the same request: `timeout` signals its child and then
/// the group that the child is in.
const SAME: Duration = Duration::from_millis(500);

/// How many requests came.
#[derive(Clone, Debug)]
pub(crate) struct Interrupt {
    seen: watch::Receiver<u32>,
    pressed: Arc<Notify>,
}

impl Interrupt {
    /// Listens from here on; the signal after so many ends the process.
    ///
    /// # Errors
    /// When the system refuses a handler.
    pub(crate) fn listen(patience: u32) -> Result<Self, Failure> {
        Self::of(patience, (!ignores_hangup()).then(SignalKind::hangup))
    }

    /// The same for a process to which SIGHUP means something else.
    ///
    /// # Errors
    /// The same.
    pub(crate) fn of_service() -> Result<Self, Failure> {
        Self::of(1, None)
    }

    fn of(patience: u32, also: Option<SignalKind>) -> Result<Self, Failure> {
        let kinds = [SignalKind::interrupt(), SignalKind::terminate()].into_iter().chain(also);
        let mut signals = kinds.map(handler).collect::<Result<Vec<_>, _>>()?;
        let (asked, seen) = watch::channel(0);
        let pressed = Arc::new(Notify::new());
        let key = pressed.clone();
        tokio::spawn(async move {
            for times in 1..=patience {
                tokio::select! {
                    () = any(&mut signals) => {}
                    () = key.notified() => {}
                }
                asked.send_replace(times);
                tokio::time::sleep(SAME).await;
                forget(&mut signals).await;
            }
            any(&mut signals).await;
            std::process::exit(Exit::Interrupted as i32);
        });
        Ok(Self { seen, pressed })
    }

    /// Counts as a signal: a terminal whose keys are read one by one sends none.
    pub(crate) fn on_key(&self) {
        self.pressed.notify_one();
    }

    /// One that comes when the sender says so.
    #[cfg(test)]
    pub(crate) fn manual() -> (watch::Sender<u32>, Self) {
        let (asked, seen) = watch::channel(0);
        (asked, Self { seen, pressed: Arc::default() })
    }

    /// Completes at the first signal, or at once if it has come.
    pub(crate) async fn asked(&self) {
        self.asked_times(1).await;
    }

    /// Completes at the signal with this number, or at once if it has come.
    pub(crate) async fn asked_times(&self, times: u32) {
        let mut seen = self.seen.clone();
        if seen.wait_for(|asked| *asked >= times).await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

/// # Errors
/// When the system refuses it.
pub(crate) fn handler(kind: SignalKind) -> Result<Signal, Failure> {
    signal(kind).map_err(|error| Failure::other(format!("no signal handler: {error}")))
}

async fn any(signals: &mut [Signal]) {
    let received = |cx: &mut Context<'_>, signal: &mut Signal| signal.poll_recv(cx).is_ready();
    poll_fn(|cx| match signals.iter_mut().any(|signal| received(cx, signal)) {
        true => Poll::Ready(()),
        false => Poll::Pending,
    })
    .await;
}

/// Takes no notice of what has come.
async fn forget(signals: &mut [Signal]) {
    poll_fn(|cx| {
        signals.iter_mut().for_each(|signal| while signal.poll_recv(cx).is_ready() {});
        Poll::Ready(())
    })
    .await;
}

/// Whether whoever started this process told it to ignore SIGHUP, as far as the system says.
fn ignores_hangup() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let ignored = ignored.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    // Signal 1 is the lowest bit.
    ignored.is_some_and(|mask| mask & 1 == 1)
}
