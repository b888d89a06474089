//! Measures how a node copes, four times a second: what waits in its queue and for how long, and
//! the process's share of its cores and of its memory.
//!
//! A sample travels through the queue like every input; the driver replaces the instant at which it
//! was put in by the time that it waited. One is on its way at a time.

use std::time::Duration;

use hyperscale_core::input::{Input, Sample};
use hyperscale_core::time::Instant;
use tokio::sync::mpsc;

use crate::clock;
use crate::host::{Host, cpu_time, resident};
use crate::transport::Peers;

const EVERY: Duration = Duration::from_millis(250);

/// What a node's use of memory is held against.
#[derive(Clone, Copy, Debug, Default)]
pub enum Sampling {
    /// What its control group or the machine has, with whoever else is there.
    #[default]
    Shared,
    /// So many bytes, which are the process's own.
    Own(u64),
    /// Whichever of the two is the nearer.
    Within(u64),
}

/// Measures until the node has ended.
pub(crate) fn start(inbox: &mpsc::Sender<Input>, peers: Peers, sampling: Sampling) {
    let inbox = inbox.downgrade();
    tokio::spawn(async move {
        let host = Host::default();
        let cores = host.allowance().cores;
        let own = |bytes: u64| per_mille(resident(std::process::id()).into(), bytes.into());
        let mut last = (clock::now(), cpu_time());
        // The first one tells the time before anybody asks for anything.
        let mut wait = Duration::ZERO;
        loop {
            tokio::time::sleep(std::mem::replace(&mut wait, EVERY)).await;
            let Some(inbox) = inbox.upgrade() else { return };
            let (now, used) = (clock::now(), cpu_time());
            let span = now.since(last.0).saturating_mul(u32::from(cores));
            let sample = Sample {
                queued: (inbox.max_capacity() - inbox.capacity()) as u32,
                delay: Duration::from_nanos(now.as_nanos()),
                cpu: per_mille(used.saturating_sub(last.1).as_nanos(), span.as_nanos()),
                memory: match sampling {
                    Sampling::Shared => host.memory_permille(),
                    Sampling::Own(bytes) => own(bytes),
                    Sampling::Within(bytes) => own(bytes).max(host.memory_permille()),
                },
                dropped: peers.dropped(),
                wall: clock::wall(),
            };
            last = (now, used);
            if inbox.send(Input::Sampled(sample)).await.is_err() {
                return;
            }
        }
    });
}

/// A sample has arrived at the head of the queue: it knows how long it waited.
pub(super) fn arrived(now: Instant, input: Input) -> Input {
    match input {
        Input::Sampled(sample) => {
            let sent = Instant::from_nanos(sample.delay.as_nanos() as u64);
            Input::Sampled(Sample { delay: now.since(sent), ..sample })
        }
        other => other,
    }
}

fn per_mille(part: u128, whole: u128) -> u16 {
    (part * 1_000 / whole.max(1)).min(1_000) as u16
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shares_are_of_the_whole_and_at_most_all_of_it() {
        assert_eq!(per_mille(1, 4), 250);
        assert_eq!(per_mille(9, 4), 1_000);
        assert_eq!(per_mille(9, 0), 1_000);
    }

    #[tokio::test]
    async fn a_sample_knows_how_long_it_waited() {
        let (inbox, mut inputs) = mpsc::channel(4);
        start(&inbox, Peers::new(hyperscale_core::ids::NodeId::new(1)), Sampling::Own(1 << 40));
        let input = inputs.recv().await.expect("a sample");
        let now = clock::now().after(Duration::from_secs(3));
        let Input::Sampled(sample) = arrived(now, input) else { panic!("no sample") };
        assert!(sample.delay >= Duration::from_secs(3) && sample.delay < Duration::from_secs(60));
        assert_eq!((sample.queued, sample.memory), (0, 0));
    }
}
