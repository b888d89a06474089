//! run-exclusive: at every true instant at most one worker may issue for a shard.
//!
//! Watches the ground truth, which compares permissions when each takes effect. Holds until when
//! managers must reckon with each run.
//! Speaks at the end, when the target had something of two runs of a shard open at the same time,
//! or a run could issue for longer than its managers know.

use std::collections::BTreeMap;

use hyperscale_core::ids::RunId;
use hyperscale_core::invariant::Inv;
use hyperscale_core::wire::{Message, VerdictKind};

use super::{Judgement, Oracle, View, broken};
use crate::ids::HostIx;

#[derive(Debug, Default)]
pub(super) struct RunExclusive {
    granted: BTreeMap<RunId, u64>,
}

impl Oracle for RunExclusive {
    const INV: Inv = Inv::RunExclusive;
    const RESTS_ON_CLOCKS: bool = true;

    fn on_sent(&mut self, view: &View<'_>, _: HostIx, msg: &Message) -> Judgement {
        let Message::Confirm(confirm) = msg else { return Ok(()) };
        let slow = 1_000_000 - u64::from(view.case.lease.drift_ppm);
        for verdict in &confirm.verdicts {
            if let VerdictKind::Issue { ttl, .. } = verdict.kind {
                let until = self.granted.entry(verdict.run).or_default();
                *until = (view.now + ttl.as_nanos() as u64 * 1_000_000 / slow).max(*until);
            }
        }
        Ok(())
    }

    fn on_over(&mut self, view: &View<'_>) -> Judgement {
        view.judge(view.truth.compared);
        for run in &view.truth.runs {
            let (id, until, granted) = (run.run, run.licensed_until, self.granted.get(&run.run));
            if until > *granted.unwrap_or(&0) {
                return broken(
                    Self::INV,
                    format!("{id:?} could issue until {until} ns, not {granted:?}"),
                );
            }
        }
        let mut spans: Vec<_> = view
            .truth
            .runs
            .iter()
            .filter_map(|run| Some(((run.datacenter, run.run.shard), run.issued_span?, run.run)))
            .collect();
        spans.sort_by_key(|(shard, span, _)| (*shard, *span));
        for pair in spans.windows(2) {
            let [(shard, first, a), (other, second, b)] = pair else { continue };
            if shard == other && second.0 <= first.1 {
                return broken(
                    Self::INV,
                    format!("{a:?} had load open until {} ns, {b:?} from {} ns", first.1, second.0),
                );
            }
        }
        Ok(())
    }
}
