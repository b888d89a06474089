//! fence-monotonic: fences of a shard that a manager names rise, and no worker's life obeys a lower
//! one than it has seen, or starts a run twice.
//!
//! Watches what managers send and what workers tell their engines. Holds the highest fence of each
//! shard by life: another manager may not have heard of the newest yet. Speaks at every effect.

use std::collections::BTreeMap;

use hyperscale_core::effect::Effect;
use hyperscale_core::ids::{LogIndex, ShardId};
use hyperscale_core::invariant::Inv;
use hyperscale_core::wire::Message;

use super::{Judgement, Oracle, View, broken};
use crate::ids::HostIx;

#[derive(Debug, Default)]
pub(super) struct FenceMonotonic {
    prepared: BTreeMap<(HostIx, u32, ShardId), LogIndex>,
    obeyed: BTreeMap<(HostIx, u32, ShardId), LogIndex>,
}

impl Oracle for FenceMonotonic {
    const INV: Inv = Inv::FenceMonotonic;

    fn on_left(&mut self, view: &View<'_>, host: HostIx, effect: &Effect) -> Judgement {
        let (highest, run, what) = match effect {
            Effect::Start { run, .. } | Effect::Permit { run, .. } => {
                view.judge(1);
                (&mut self.obeyed, *run, "obeyed")
            }
            Effect::Send { msg, .. } if let Message::Prepare(prepare) = &**msg => {
                (&mut self.prepared, prepare.run, "prepared")
            }
            _ => return Ok(()),
        };
        let life = view.hosts[host].status().life;
        let highest = highest.entry((host, life, run.shard)).or_default();
        let is_again = matches!(effect, Effect::Start { .. }) && run.fence.index == *highest;
        if run.fence.index < *highest || is_again {
            return broken(Self::INV, format!("{host}: {run:?} is {what} after fence {highest:?}"));
        }
        *highest = run.fence.index;
        Ok(())
    }
}
