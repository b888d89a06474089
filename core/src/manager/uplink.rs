//! When a `Prepare` may leave. Each has a copy of up to 2 MB of its plan, and a workflow has up to
//! a thousand shards: copied and encoded at once they would keep a leader from its heartbeats for
//! seconds, and fill every queue. So they take turns, by their bytes; small ones never wait.

use std::collections::BTreeMap;
use std::time::Duration;

use super::models::WorkflowKey;
use crate::plan::Plan;
use crate::time::Instant;
use crate::wire::codec;

/// About 64 MB a second.
const PER_BYTE: Duration = Duration::from_nanos(16);
/// What would take so long leaves at once: about 4 MB.
const BURST: Duration = Duration::from_millis(64);

/// The turns that are given away.
#[derive(Clone, Debug, Default)]
pub(super) struct Uplink {
    /// When all of them are over.
    free_at: Instant,
    /// Of each workflow's plan: counting them takes about as long as a copy.
    bytes: BTreeMap<WorkflowKey, usize>,
}

impl Uplink {
    /// Takes the next turn for a shard of this plan; how long it is until then.
    pub(super) fn book(&mut self, now: Instant, key: WorkflowKey, plan: &Plan) -> Duration {
        let bytes = *self.bytes.entry(key).or_insert_with(|| codec::length(plan));
        let wait = self.free_at.since(now.after(BURST));
        let takes = PER_BYTE.saturating_mul(u32::try_from(bytes).unwrap_or(u32::MAX));
        self.free_at = self.free_at.max(now).after(takes);
        wait
    }

    pub(super) fn forget(&mut self, key: WorkflowKey) {
        self.bytes.remove(&key);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }
}
