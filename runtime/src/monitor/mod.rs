//! The nodes of this process as probes and Prometheus see them.
//!
//! Nothing here asks a node: it reads what each said last, so it answers while one hangs. It tells
//! counts and states, never a name of a job or a tenant.

mod metrics;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hyperscale_core::ids::NodeId;
use hyperscale_core::vitals::Vitals;

use crate::driver::{Pulse, Reading};
use crate::node::Running;
use crate::outputs::Outputs;
use crate::transport::Endpoint;
use crate::trust::RoleName;

/// Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Monitor(Arc<Mutex<Watched>>);

/// Keeps a node in sight.
#[derive(Debug)]
pub struct Watching(Monitor, NodeId);

#[derive(Clone, Debug, Default)]
struct Watched {
    nodes: BTreeMap<NodeId, (Endpoint, Pulse)>,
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

impl Monitor {
    /// Shows a node until what this gives is dropped.
    pub fn watch(&self, running: &Running) -> Watching {
        let node = running.endpoint.hello.node;
        self.lock().nodes.insert(node, (running.endpoint.clone(), running.pulse.clone()));
        Watching(self.clone(), node)
    }

    /// How the newest node of a role is, if one runs.
    pub fn vitals(&self, role: RoleName) -> Option<Vitals> {
        let newest = self.readings().into_iter().rfind(|(of, ..)| *of == role);
        newest.map(|(.., reading)| reading.vitals)
    }

    /// The nodes that hang; only a restart helps those.
    pub fn unhealthy(&self) -> Vec<String> {
        let hung = self.readings().into_iter().filter(|(.., reading)| reading.hangs());
        hung.map(|(role, node, _)| format!("{role} {node}: it hangs")).collect()
    }

    /// Why this process is not of full use; nothing if it is.
    pub fn unready(&self) -> Vec<String> {
        let troubles = self.readings().into_iter().filter_map(|(role, node, reading)| {
            Some(format!("{role} {node}: {}", reading.vitals.trouble?))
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

    fn readings(&self) -> Vec<(RoleName, NodeId, Reading)> {
        let watched = self.lock();
        let nodes = watched.nodes.iter();
        nodes.map(|(node, (me, pulse))| (me.hello.role, *node, pulse.reading())).collect()
    }

    fn lock(&self) -> MutexGuard<'_, Watched> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Watching {
    fn drop(&mut self) {
        self.0.lock().nodes.remove(&self.1);
    }
}
