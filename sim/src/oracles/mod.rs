//! Oracles: each watches the whole simulation from outside for one promise. They read a view, draw
//! nothing, and change nothing.
//!
//! An oracle is one file that is called like its promise. Its first lines say what it watches, what
//! it holds in memory, and when it speaks. What several work out is in `view`, `halts`, `hunger`,
//! `routes` and `sums`. Promises that rest on clocks are waived in a case whose clocks run beyond
//! the bound; everything else holds there.

mod archive_kept;
mod bounded;
mod cancel_beats;
mod cancel_bounded;
mod clean_slate;
mod control_never_shed;
mod converge;
mod cores_conserved;
mod counted_once;
mod coverage_honest;
mod dag_order;
mod exclusive_alone;
mod fence_monotonic;
mod files_held;
mod first_confirm_alone;
mod flow_followed;
mod format_agreed;
mod forward_once;
mod halts;
mod handed_on;
mod hunger;
mod identity_once;
mod index_once;
mod job_durable;
mod job_once;
mod job_terminal;
mod job_whole;
mod journal_tail;
mod keys_age;
mod leader_lease;
mod leader_per_term;
mod leader_yields;
mod lease_exclusive;
mod ledger_equal;
mod ledger_linear;
mod lifecycle_legal;
mod load_resumes;
mod loss_declared;
mod minority_refuses;
mod model_agrees;
mod network_held;
mod no_resurrection;
mod owner_single;
mod panel;
mod part_placed_once;
mod peer_confirmed;
mod persist_first;
mod plan_ceiling;
mod plan_shape;
mod priority_order;
mod queue_fair;
mod result_true;
mod retry_after;
mod retry_budget;
mod route_sane;
mod route_steady;
mod routes;
mod run_exclusive;
mod seen;
mod shares_exact;
mod stop_obeyed;
mod sums;
mod suspicion_expires;
mod terminal_eventually;
mod thresholds_true;
mod timeout_honest;
mod totals_exact;
mod totals_saved;
mod view;
mod vote_durable;
mod vus_told;
mod windows_sum;
mod wiped_never_votes;

use std::fmt;

use hyperscale_core::api::Command;
use hyperscale_core::effect::Effect;
use hyperscale_core::ids::{CallId, JobId, LogIndex, Lsn, WorkflowIx};
use hyperscale_core::invariant::{Inv, Violation};
use hyperscale_core::journal::Record;
use hyperscale_core::wire::Message;

use crate::ids::{DatacenterIx, HostIx};
use crate::layout::Group;
use crate::true_log::Chosen;

pub use panel::Panel;
pub use seen::{GateEntry, ManagerEntry, Seen};
pub use view::View;

/// What an oracle says: nothing, or that its promise was broken.
pub type Judgement = Result<(), Violation>;

/// A workflow's portion in a datacenter.
pub(crate) type Portion = (DatacenterIx, JobId, WorkflowIx);

/// One promise, watched. An oracle has a handler for each kind of thing that it watches.
#[allow(unused_variables, reason = "what is not watched is not looked at")]
trait Oracle: fmt::Debug {
    /// The promise.
    const INV: Inv;
    /// It holds only while clocks keep the bound.
    const RESTS_ON_CLOCKS: bool = false;
    /// One look takes as long as the cluster is large. A measured world takes fewer.
    const IS_WIDE: bool = false;

    /// A message is about to be taken.
    fn on_received(
        &mut self,
        view: &View<'_>,
        host: HostIx,
        from: HostIx,
        msg: &Message,
    ) -> Judgement {
        view.ignore()
    }

    /// A client's question reached a gate.
    fn on_called(
        &mut self,
        view: &View<'_>,
        gate: HostIx,
        call: CallId,
        command: &Command,
    ) -> Judgement {
        view.ignore()
    }

    /// A node's step gave an effect, which may have to wait for a record.
    fn on_given(&mut self, view: &View<'_>, host: HostIx, effect: &Effect) -> Judgement {
        view.ignore()
    }

    /// An effect reached the world outside a node.
    fn on_left(&mut self, view: &View<'_>, host: HostIx, effect: &Effect) -> Judgement {
        match effect {
            Effect::Send { msg, .. } => self.on_sent(view, host, msg),
            _ => Ok(()),
        }
    }

    /// A message left a node.
    fn on_sent(&mut self, view: &View<'_>, host: HostIx, msg: &Message) -> Judgement {
        view.ignore()
    }

    /// A node has taken a step.
    fn on_stepped(&mut self, view: &View<'_>, host: HostIx) -> Judgement {
        view.ignore()
    }

    /// A node appended a record.
    fn on_appended(
        &mut self,
        view: &View<'_>,
        host: HostIx,
        lsn: Lsn,
        record: &Record,
    ) -> Judgement {
        view.ignore()
    }

    /// A disk is durable up to here.
    fn on_durable(&mut self, view: &View<'_>, host: HostIx, lsn: Lsn) -> Judgement {
        view.ignore()
    }

    /// An entry of a group's log is chosen: a member acts on it for the first time.
    fn on_committed(&mut self, view: &View<'_>, group: Group, chosen: &Chosen) -> Judgement {
        match (GateEntry::of(chosen), ManagerEntry::of(group, chosen)) {
            (Some(entry), _) => self.on_gate_entry(view, entry),
            (_, Some(entry)) => self.on_manager_entry(view, entry),
            _ => Ok(()),
        }
    }

    /// The gates have committed a command.
    fn on_gate_entry(&mut self, view: &View<'_>, entry: GateEntry<'_>) -> Judgement {
        Ok(())
    }

    /// The managers of a datacenter have committed a command.
    fn on_manager_entry(&mut self, view: &View<'_>, entry: ManagerEntry<'_>) -> Judgement {
        Ok(())
    }

    /// A member has acted on its group's log up to here.
    fn on_applied(&mut self, view: &View<'_>, host: HostIx, index: LogIndex) -> Judgement {
        view.ignore()
    }

    /// A process died.
    fn on_crashed(&mut self, view: &View<'_>, host: HostIx) -> Judgement {
        view.ignore()
    }

    /// A node has another disk, which is empty.
    fn on_wiped(&mut self, view: &View<'_>, host: HostIx) -> Judgement {
        view.ignore()
    }

    /// A process started from its disk, whose newest record this is.
    fn on_booted(&mut self, view: &View<'_>, host: HostIx, last: Lsn) -> Judgement {
        view.ignore()
    }

    /// Time passed.
    fn on_looked(&mut self, view: &View<'_>) -> Judgement {
        view.ignore()
    }

    /// The case is over: the last look.
    fn on_over(&mut self, view: &View<'_>) -> Judgement {
        self.on_looked(view)
    }
}

/// A broken promise.
fn broken<T>(inv: Inv, detail: String) -> Result<T, Violation> {
    Err(Violation::new(inv, detail))
}
