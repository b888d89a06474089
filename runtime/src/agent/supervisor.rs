//! Keeps a machine's worker, which has a process of its own: plans and responses of others are
//! read there. To the cluster its end is a crash of that worker, and no more.
//!
//! | the process | is | then |
//! |---|---|---|
//! | ends with 0 | left | the next is started when the roster has one |
//! | ends otherwise | left | logged and counted; the next after `PAUSE` |
//! | has more memory than it may | killed | the same |
//! | has a thread that does not turn, or is silent, for `STUCK_AFTER` | killed | the same |
//!
//! Time is counted in looks, not by a clock: a machine that wakes from sleep has no stuck worker.

use std::io;
use std::process::ExitStatus;
use std::time::Duration;

use hyperscale_core::ids::NodeId;
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};

use super::posting::Posting;
use super::worker::{Brief, Order, Report};
use super::{Agent, Stage, tenure};
use crate::child::{Child, Task};
use crate::monitor::Watching;
use crate::trust::RoleName;

/// Memory can be filled at gigabytes a second.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// Long after its runs have ceased to be any use.
const STUCK_AFTER: Duration = Duration::from_secs(15);
const PAUSE: Duration = Duration::from_secs(1);

/// Why a process is no more.
#[derive(Debug, thiserror::Error)]
enum Loss {
    #[error("it has ended with {0}")]
    Ended(ExitStatus),
    #[error("it took more than {} MiB (--worker-memory), and was killed", .0 >> 20)]
    Memory(u64),
    #[error("a thread of it was stuck for {STUCK_AFTER:?}, as in one response, and it was killed")]
    Stuck,
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Counts the looks since all threads of a process have last turned.
#[derive(Debug, Default)]
struct Vigil {
    turns: Vec<u64>,
    looks: u32,
}

/// Runs one process of the worker, to its end.
pub(super) async fn supervise(agent: &Agent, node: NodeId) {
    let watching = agent.monitor.watch_child(node);
    match keep(agent, node, &watching).await {
        Ok(()) => tracing::info!(%node, "worker stopped"),
        Err(why) => {
            tracing::error!(%node, %why, "the worker is lost with its runs, and is started anew");
            watching.on_lost();
            sleep(PAUSE).await;
        }
    }
}

async fn keep(agent: &Agent, node: NodeId, watching: &Watching) -> Result<(), Loss> {
    let (mut states, mut stages) = (agent.state.subscribe(), agent.stage.subscribe());
    let posting = || Posting::new(&agent.state.borrow(), RoleName::Worker, node, Vec::new());
    let subject = agent.state.borrow().subject(RoleName::Worker, node);
    let (brief, mut child): (Brief, _) =
        ((subject, agent.work.clone(), posting()), agent.program.start(Task::Worker)?);
    tell(&mut child, &brief).await?;
    tracing::info!(%node, "worker started");
    let (mut looks, mut vigil) = (interval(LOOK_EVERY), Vigil::default());
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    states.mark_changed();
    stages.mark_changed();
    loop {
        tokio::select! {
            report = child.line.next() => match report? {
                Some(Report { sight, turns }) => {
                    watching.on_seen(sight);
                    vigil.on_reported(turns);
                }
                None => break,
            },
            _ = looks.tick() => {
                vigil.on_looked()?;
                if let Some(most) = agent.work.memory.filter(|most| child.resident() > *most) {
                    return Err(Loss::Memory(most));
                }
            }
            // The senders are the agent's.
            _ = states.changed() => {
                tell(&mut child, &Order::Follow(Box::new(posting()))).await?;
                if tenure::wanted(&agent.state.borrow(), RoleName::Worker).is_none() {
                    tell(&mut child, &Order::Stop).await?;
                }
            }
            _ = stages.changed() => {
                if *agent.stage.borrow() >= Stage::WorkerStops {
                    tell(&mut child, &Order::Stop).await?;
                }
            }
        }
    }
    let status = timeout(STUCK_AFTER, child.ended()).await.map_err(|_| Loss::Stuck)??;
    if status.success() { Ok(()) } else { Err(Loss::Ended(status)) }
}

async fn tell(child: &mut Child, said: &impl serde::Serialize) -> Result<(), Loss> {
    // Why one has ended is learned when its line is read.
    timeout(STUCK_AFTER, child.line.send(said)).await.map(drop).map_err(|_| Loss::Stuck)
}

impl Vigil {
    fn on_reported(&mut self, turns: Vec<u64>) {
        if turns.iter().zip(&self.turns).all(|(now, before)| now > before) {
            *self = Self { turns, looks: 0 };
        }
    }

    fn on_looked(&mut self) -> Result<(), Loss> {
        self.looks += 1;
        if LOOK_EVERY * self.looks > STUCK_AFTER { Err(Loss::Stuck) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn looks_until_stuck(report: impl Fn(u64) -> Option<Vec<u64>>) -> Option<u64> {
        let mut vigil = Vigil::default();
        (0..1_000).find(|look| {
            report(*look).into_iter().for_each(|turns| vigil.on_reported(turns));
            vigil.on_looked().is_err()
        })
    }

    #[test]
    fn one_thread_that_stands_still_is_as_bad_as_silence_and_a_slow_one_is_not() {
        assert_eq!(looks_until_stuck(|_| None), Some(150));
        assert_eq!(looks_until_stuck(|look| Some(vec![look, look.min(20)])), Some(170));
        assert_eq!(looks_until_stuck(|look| Some(vec![look, look / 140])), None);
    }
}
