//! The nodes of this process and of its children, as probes and Prometheus see them.
//!
//! Nothing here asks a node: it reads what each said last, so it answers while one hangs. It tells
//! counts and states, never a name of a job or a tenant.

mod metrics;
mod sight;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hyperscale_core::ids::NodeId;
use hyperscale_core::vitals::Vitals;

use crate::driver::Pulse;
use crate::node::Running;
use crate::outputs::Outputs;
use crate::transport::Endpoint;
use crate::trust::RoleName;
pub(crate) use sight::Sight;

/// Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Monitor(Arc<Mutex<Watched>>);

/// Keeps a node in sight.
#[derive(Debug)]
pub struct Watching(Monitor, NodeId);

#[derive(Clone, Debug, Default)]
struct Watched {
    nodes: BTreeMap<NodeId, Source>,
    /// Processes of the worker that have ended unasked, or were killed.
    workers_lost: Option<u64>,
    /// Why the process is not ready, whatever its nodes say.
    obstacle: Option<String>,
    /// Answers of the API by their status.
    answers: BTreeMap<u16, u64>,
    /// Connections of the API that were ended for lack of room.
    displaced: u64,
    /// Machines of the roster that this one's gate does not hear.
    silent: Option<usize>,
    outputs: Outputs,
}

#[derive(Clone, Debug)]
enum Source {
    Here(Endpoint, Pulse),
    /// What a worker in another process said last. Who keeps that kills it when it hangs.
    Child(Sight),
}

impl Monitor {
    /// Shows a node until what this gives is dropped.
    pub fn watch(&self, running: &Running) -> Watching {
        let node = running.endpoint.hello.node;
        let source = Source::Here(running.endpoint.clone(), running.pulse.clone());
        self.lock().nodes.insert(node, source);
        Watching(self.clone(), node)
    }

    /// The same for a worker in another process.
    pub(crate) fn watch_child(&self, node: NodeId) -> Watching {
        self.lock().workers_lost.get_or_insert_default();
        let watching = Watching(self.clone(), node);
        watching.on_seen(Sight::starting());
        watching
    }

    /// How the newest node of a role is, if one runs.
    pub fn vitals(&self, role: RoleName) -> Option<Vitals> {
        let newest = self.sights().into_iter().rfind(|(of, ..)| *of == role);
        newest.map(|(.., sight)| sight.vitals)
    }

    /// The nodes that hang; only a restart helps those.
    pub fn unhealthy(&self) -> Vec<String> {
        let watched = self.lock();
        let hung = watched.nodes.iter().filter_map(|(node, source)| match source {
            Source::Here(me, pulse) if pulse.reading().hangs() => Some((me.hello.role, node)),
            _ => None,
        });
        hung.map(|(role, node)| format!("{role} {node}: it hangs")).collect()
    }

    /// Why this process is not of full use; nothing if it is.
    pub fn unready(&self) -> Vec<String> {
        let troubles = self.sights().into_iter().filter_map(|(role, node, sight)| {
            Some(format!("{role} {node}: {}", sight.vitals.trouble?))
        });
        let obstacle = self.lock().obstacle.clone();
        obstacle.into_iter().chain(self.unhealthy()).chain(troubles).collect()
    }

    /// Everything, in the text form of OpenMetrics.
    pub fn metrics(&self) -> String {
        let watched = self.lock().clone();
        metrics::text(watched)
    }

    /// Why the process is not ready, whatever its nodes say; `None` takes that back.
    pub fn on_obstacle(&self, obstacle: Option<String>) {
        self.lock().obstacle = obstacle;
    }

    /// Shows how these do.
    pub fn watch_outputs(&self, outputs: Outputs) {
        self.lock().outputs = outputs;
    }

    pub(crate) fn on_answered(&self, status: u16) {
        *self.lock().answers.entry(status).or_default() += 1;
    }

    pub(crate) fn on_displaced(&self) {
        self.lock().displaced += 1;
    }

    pub(crate) fn on_surveyed(&self, silent: Option<usize>) {
        self.lock().silent = silent;
    }

    fn sights(&self) -> Vec<(RoleName, NodeId, Sight)> {
        self.lock().nodes.iter().map(|(node, of)| (of.role(), *node, of.sight())).collect()
    }

    fn lock(&self) -> MutexGuard<'_, Watched> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Watching {
    /// A child has said how it is.
    pub(crate) fn on_seen(&self, sight: Sight) {
        self.0.lock().nodes.insert(self.1, Source::Child(sight));
    }

    /// A child is gone, and another will be started.
    pub(crate) fn on_lost(&self) {
        self.on_seen(Sight::starting());
        *self.0.lock().workers_lost.get_or_insert_default() += 1;
    }
}

impl Source {
    const fn role(&self) -> RoleName {
        match self {
            Self::Here(me, _) => me.hello.role,
            Self::Child(_) => RoleName::Worker,
        }
    }

    fn sight(&self) -> Sight {
        match self {
            Self::Here(me, pulse) => Sight::of(me, pulse),
            Self::Child(sight) => sight.clone(),
        }
    }
}

impl Drop for Watching {
    fn drop(&mut self) {
        self.0.lock().nodes.remove(&self.1);
    }
}
