//! What the parts of a datacenter may hold together: bytes of plans, and buckets of what their runs
//! have measured. Plans that find no room are refused; histograms become coarser, which loses no
//! count and no sum.

use super::ManagerLedger;
use crate::ids::RunId;
use crate::limits::{PARTS_CELLS_MAX, PLANS_LIVE_BYTES_MAX, SAVED_BYTES_MAX};
use crate::manager::models::Saved;
use crate::plan::Plan;
use crate::stats::fit;
use crate::wire::codec;

impl ManagerLedger {
    /// Whether another part, with this plan, could be accepted.
    pub fn has_room(&self, plan: &Plan) -> bool {
        let plans = self.parts.values().map(|part| &*part.plan).chain([plan]);
        let bytes = plans.map(codec::length).fold(0, usize::saturating_add);
        !self.parts.is_full() && bytes <= PLANS_LIVE_BYTES_MAX
    }

    /// Keeps a report of an open run in the place of an older one, if there is room.
    pub(super) fn save(&mut self, id: RunId, saved: &Saved) -> Option<()> {
        let others = self.runs().filter(|(shard, _)| *shard != id.shard);
        let all = others.filter_map(|(_, run)| run.saved.as_ref()).chain([saved]);
        let has_room = all.map(|saved| saved.report.size()).sum::<usize>() <= SAVED_BYTES_MAX;
        let shards = &mut self.shard_state_mut(id.shard)?.shards;
        let run = shards.get_mut(usize::from(id.shard.shard.get()))?.run.as_mut()?;
        let is_open = run.index == id.fence.index && run.ended.is_none();
        (has_room && is_open).then(|| run.saved = Some(saved.clone()))
    }

    /// Makes the largest totals of all parts coarser until they fit together.
    pub(super) fn fit(&mut self) {
        let states = self.parts.iter_mut().flat_map(|(_, part)| part.workflows.iter_mut());
        let totals = states.flat_map(|state| {
            let ended = state.result.as_mut().map(|result| &mut *result.totals);
            ended.into_iter().chain([&mut *state.totals])
        });
        fit(&mut totals.collect::<Vec<_>>(), PARTS_CELLS_MAX);
    }
}
