//! One machine of `hyperscale serve`: it runs the nodes that the roster gives it.
//!
//! In: the roster, from whichever gate has the newest (`liaison`). Out: nodes that are started,
//! told of their peers, drained and removed (`tenure`), and a check-in every second. The machine's
//! folder has the last roster and its certificates, so it starts while no gate answers. The worker
//! has a process of its own (`supervisor`, `worker`).
//!
//! | the roster says | gate, manager | worker |
//! |---|---|---|
//! | it has a seat | runs, on a disk of that seat's own | |
//! | the seat is gone | ends at once; its disk is deleted | |
//! | active | | runs |
//! | drained, leaving | | hands over, and ends |
//! | no such machine | all end, and the folder is emptied | |
//!
//! Does not do: decide who has a seat (`gate/autopilot` in core).

mod folder;
mod founding;
mod gates;
mod liaison;
mod posting;
mod supervisor;
mod tenure;
mod worker;

pub use folder::{Folder, State};
pub use founding::{Founding, Newcomer, Origin};
pub use worker::work;

use std::future::Future;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use hyperscale_core::ids::ClusterId;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::child::Program;
use crate::load::sources::Sources;
use crate::monitor::Monitor;
use crate::node::NodeError;
use crate::outputs::Outputs;
use crate::store::StoreError;
use crate::trust::{RoleName, TrustError};
use liaison::Liaison;

/// A machine that has a place in a cluster.
#[derive(Debug)]
pub struct Agent {
    folder: Arc<Folder>,
    state: watch::Sender<State>,
    stage: watch::Sender<Stage>,
    monitor: Monitor,
    work: Work,
    program: Program,
    outputs: Outputs,
}

/// How its worker makes load.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Work {
    /// On so many cores.
    pub cores: u16,
    /// With so many bytes: it ends runs before it has them, and is killed when it has more.
    pub memory: Option<u64>,
    /// From these addresses.
    pub sources: Sources,
    /// When it is stopped it leaves the cluster, and does not come back.
    pub is_ephemeral: bool,
}

/// Why a machine has ended in good order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum End {
    /// It was asked to, and is a machine of its cluster as before.
    Stopped,
    /// It is one no more, and its folder is empty.
    Removed,
}

/// Why a machine does not start, or does not go on.
#[derive(Debug, thiserror::Error)]
pub enum AgentError {
    /// One of its nodes.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// Its folder.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// Its certificates.
    #[error(transparent)]
    Trust(#[from] TrustError),
    /// A file that it was given or has written.
    #[error("{path}: {error}")]
    File {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        error: io::Error,
    },
    /// The cluster does not let it in; nothing was changed.
    #[error("{gate} does not let this machine in: {why}")]
    Refused {
        /// Who was asked.
        gate: String,
        /// What came of it.
        why: String,
    },
    /// It has nothing to recover from.
    #[error("this machine has no gate: recover on one that has, or restore a backup")]
    NoGate,
    /// There is no need to recover.
    #[error("{0} has a majority of its gates: nothing is lost, and nothing was changed")]
    Alive(ClusterId),
}

/// How far a machine that is to stop has come. The worker needs the others to hand over.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Stage {
    Serving,
    WorkerStops,
    AllStop,
}

impl Agent {
    /// The machine that a folder has.
    pub fn new(
        folder: Folder,
        state: State,
        work: Work,
        monitor: Monitor,
        program: Program,
    ) -> Self {
        let (state, stage) = (watch::Sender::new(state), watch::Sender::new(Stage::Serving));
        let (folder, outputs) = (Arc::new(folder), Outputs::default());
        Self { folder, state, stage, monitor, work, program, outputs }
    }

    /// The same, whose gate gives every job to these while it has one.
    #[must_use]
    pub fn feeding(self, outputs: Outputs) -> Self {
        Self { outputs, ..self }
    }

    /// Runs until it has drained after `stop`, or is removed.
    ///
    /// # Errors
    /// Its gate or manager does not start or has failed; the others are ended, as by a crash.
    pub async fn run(&self, stop: impl Future<Output = ()>) -> Result<End, AgentError> {
        let mut liaison = Liaison::new(self)?;
        let worker = async {
            tenure::keep(self, RoleName::Worker).await?;
            Stage::AllStop.reach(&self.stage);
            Ok(())
        };
        let nodes = async {
            let [gate, manager] =
                [RoleName::Gate, RoleName::Manager].map(|of| tenure::keep(self, of));
            tokio::try_join!(gate, manager, worker)
        };
        let asked = async {
            stop.await;
            Stage::WorkerStops.reach(&self.stage);
            std::future::pending().await
        };
        let mut end = tokio::select! {
            ended = nodes => ended.map(|_| End::Stopped)?,
            () = liaison.until_removed() => End::Removed,
            never = self.save() => never,
            never = asked => never,
        };
        if end == End::Stopped && self.work.is_ephemeral && liaison.leave().await {
            end = End::Removed;
        }
        if end == End::Removed {
            self.folder.empty(self.state.borrow().cluster)?;
        }
        Ok(end)
    }

    /// Writes every change, for ever. Nothing waits for that: a machine that starts with an older
    /// state only has to ask again.
    async fn save(&self) -> End {
        let (mut state, mut has_failed) = (self.state.subscribe(), false);
        loop {
            let (folder, newest) = (self.folder.clone(), state.borrow_and_update().clone());
            let written = tokio::task::spawn_blocking(move || {
                folder.write(&newest).map(|()| folder.prune(&newest))
            })
            .await;
            if let Ok(Err(error)) = written {
                if !std::mem::replace(&mut has_failed, true) {
                    tracing::error!(%error, "the machine's state is written as soon as it can be");
                }
                tokio::time::sleep(liaison::EVERY).await;
            } else {
                has_failed = false;
                // The sender is part of self.
                let _ = state.changed().await;
            }
        }
    }
}

impl Stage {
    /// There is no way back.
    fn reach(self, stage: &watch::Sender<Self>) {
        stage.send_modify(|stage| *stage = self.max(*stage));
    }
}
