//! minority-refuses: a gate without a way to a majority of the gates and back acknowledges nothing.
//!
//! What a gate creates or cancels must have been committed after the question came. What it reads
//! it may know by its leader's lease when the question came, which lasts `silence` at most from the
//! last round; the leader's answer may take its time.
//!
//! Watches questions, answers and cancels. Holds when each question came. Speaks when an answer is
//! decided: a slow sync may hold it back.

use std::collections::BTreeMap;
use std::time::Duration;

use hyperscale_core::api::{Command, Reply};
use hyperscale_core::effect::Effect;
use hyperscale_core::gate::GateCommand;
use hyperscale_core::ids::{CallId, JobId};
use hyperscale_core::invariant::Inv;

use super::{GateEntry, Judgement, Oracle, View, broken};
use crate::ids::HostIx;
use crate::layout::Group;
use crate::true_log::Chosen;

#[derive(Debug, Default)]
pub(super) struct MinorityRefuses {
    called: BTreeMap<CallId, u64>,
    /// Jobs whose cancel is chosen, and since when.
    cancelled: BTreeMap<JobId, u64>,
    /// Since when every gate is a voter.
    whole_since: Option<u64>,
}

impl Oracle for MinorityRefuses {
    const INV: Inv = Inv::MinorityRefuses;
    const RESTS_ON_CLOCKS: bool = true;

    fn on_committed(&mut self, view: &View<'_>, group: Group, chosen: &Chosen) -> Judgement {
        if let Some(GateEntry { command: GateCommand::Cancel { job, .. }, .. }) =
            GateEntry::of(chosen)
        {
            self.cancelled.entry(*job).or_insert(view.now);
        }
        let voters = view.true_log.members(Group::GATES).voters.len();
        if group == Group::GATES && voters == view.case.layout.gates().len() {
            self.whole_since.get_or_insert(view.now);
        }
        Ok(())
    }

    fn on_called(&mut self, view: &View<'_>, _: HostIx, call: CallId, _: &Command) -> Judgement {
        self.called.insert(call, view.now);
        Ok(())
    }

    fn on_given(&mut self, view: &View<'_>, host: HostIx, effect: &Effect) -> Judgement {
        let Effect::Reply { call, reply, .. } = effect else { return Ok(()) };
        let Some(called) = self.called.remove(call) else { return Ok(()) };
        self.on_reply(view, host, called, reply)
    }
}

impl MinorityRefuses {
    fn on_reply(&mut self, view: &View<'_>, host: HostIx, called: u64, reply: &Reply) -> Judgement {
        let Some(alone) = view.network.reach().alone_since(host) else { return Ok(()) };
        // A leader that was cut off while the group grew may have been a majority by itself.
        if self.whole_since.is_none_or(|since| since >= alone) {
            return Ok(());
        }
        let until = match reply {
            Reply::Submitted { existing: false, .. } | Reply::Scaled { .. } => called,
            // A cancel that was chosen before is only read again.
            Reply::Cancelling(job) if self.cancelled.get(job).is_none_or(|at| *at >= called) => {
                called
            }
            Reply::Submitted { .. }
            | Reply::Cancelling(_)
            | Reply::Status(_)
            | Reply::Jobs(_)
            | Reply::Explained(_)
            | Reply::Archived(_)
            | Reply::Result(_) => called.saturating_sub(lease_ns(view)),
            Reply::Refused(_)
            | Reply::Watching { .. }
            | Reply::Cluster(_)
            | Reply::Admin(_)
            | Reply::Stats(_) => {
                view.judge(1);
                return Ok(());
            }
        };
        view.judge(1);
        if alone >= until {
            return Ok(());
        }
        let detail = format!("{host} alone since {alone} ns, asked at {called} ns: {reply:?}");
        broken(Self::INV, detail)
    }
}

/// How long a leader's lease may last in true time, with the way of the last round's answers.
fn lease_ns(view: &View<'_>) -> u64 {
    let consensus = &view.case.gate.consensus;
    let slow = 1_000_000 - u64::from(view.case.lease.drift_ppm);
    let lease = consensus.silence + Duration::from_millis(1);
    (lease.as_nanos() * 1_000_000 / u128::from(slow)) as u64
}
