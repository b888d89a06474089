//! totals-saved: of a run that is lost, whoever leads by then, only the last few seconds are
//! missing of what a leader had heard whose log went on.
//!
//! Watches reports as leaders take them, and the datacenters' logs. Holds the newest such plan
//! second of every run. Speaks when a run is lost.

use std::collections::BTreeMap;

use hyperscale_core::ids::{LogIndex, RunId, Term};
use hyperscale_core::invariant::Inv;
use hyperscale_core::manager::{ManagerCommand, RunOutcome};
use hyperscale_core::wire::Message;

use super::{Judgement, ManagerEntry, Oracle, View, broken};
use crate::ids::{DatacenterIx, HostIx};

/// Plan seconds that may be missing.
const UNSAVED: u32 = 5;

#[derive(Debug, Default)]
pub(super) struct TotalsSaved {
    /// Reports by the place in the log that was next when they came.
    heard: BTreeMap<(DatacenterIx, Term, LogIndex), Vec<(RunId, u32)>>,
    owed: BTreeMap<RunId, (u32, Term)>,
}

impl Oracle for TotalsSaved {
    const INV: Inv = Inv::TotalsSaved;

    fn on_received(
        &mut self,
        view: &View<'_>,
        host: HostIx,
        _: HostIx,
        msg: &Message,
    ) -> Judgement {
        let Message::Report(report) = msg else { return Ok(()) };
        let Some((datacenter, manager)) = view.manager(host) else { return Ok(()) };
        let group = manager.group();
        if manager.leads() && group.committed() == group.last() {
            let next = (datacenter, group.term(), group.next_index());
            self.heard.entry(next).or_default().push((report.run, report.second));
        }
        Ok(())
    }

    fn on_manager_entry(&mut self, view: &View<'_>, entry: ManagerEntry<'_>) -> Judgement {
        let ManagerEntry { datacenter, chosen, command } = entry;
        let heard =
            self.heard.remove(&(datacenter, chosen.term, chosen.index)).into_iter().flatten();
        self.owed.extend(heard.map(|(run, second)| (run, (second, chosen.term))));
        let ManagerCommand::EndRun { run, outcome: RunOutcome::Lost, losses, .. } = command else {
            return Ok(());
        };
        let Some(((second, term), loss)) = self.owed.remove(run).zip(losses.first()) else {
            return Ok(());
        };
        view.judge(u64::from(term != chosen.term));
        if loss.from < loss.until && loss.from.second() + UNSAVED <= second {
            let what = format!("{run:?} had reported second {second}, and all is lost of {loss:?}");
            return broken(Self::INV, what);
        }
        Ok(())
    }
}
