//! All oracles of a case: who is shown what, and how often each had something to judge.

use std::fmt;

use hyperscale_core::invariant::Inv;

use super::view::Aside;
use super::{Judgement, Oracle, Seen, View};
use crate::case::Case;
use crate::faults::Class;

/// Any oracle.
trait Watcher: fmt::Debug {
    fn see(&mut self, view: &View<'_>, seen: &Seen<'_>) -> Judgement;
}

impl<O: Oracle> Watcher for O {
    fn see(&mut self, view: &View<'_>, seen: &Seen<'_>) -> Judgement {
        match *seen {
            Seen::Received { host, from, msg } => self.on_received(view, host, from, msg),
            Seen::Called { host, call, command } => self.on_called(view, host, call, command),
            Seen::Given { host, effect } => self.on_given(view, host, effect),
            Seen::Left { host, effect } => self.on_left(view, host, effect),
            Seen::Stepped { host } => self.on_stepped(view, host),
            Seen::Appended { host, lsn, record } => self.on_appended(view, host, lsn, record),
            Seen::Durable { host, lsn } => self.on_durable(view, host, lsn),
            Seen::Committed { group, chosen } => self.on_committed(view, group, chosen),
            Seen::Applied { host, index } => self.on_applied(view, host, index),
            Seen::Crashed { host } => self.on_crashed(view, host),
            Seen::Wiped { host } => self.on_wiped(view, host),
            Seen::Booted { host, last } => self.on_booted(view, host, last),
            Seen::Looked => self.on_looked(view),
            Seen::Over => self.on_over(view),
        }
    }
}

/// An oracle in the panel.
#[derive(Debug)]
struct Seat {
    inv: Inv,
    rests_on_clocks: bool,
    is_wide: bool,
    judged: u64,
    oracle: Box<dyn Watcher>,
}

impl Seat {
    fn of<O: Oracle + Default + 'static>() -> Self {
        let (rests_on_clocks, is_wide) = (O::RESTS_ON_CLOCKS, O::IS_WIDE);
        Self { inv: O::INV, rests_on_clocks, is_wide, judged: 0, oracle: Box::new(O::default()) }
    }
}

/// All oracles of a case.
#[derive(Debug)]
pub struct Panel {
    seats: Vec<Seat>,
    /// Who is shown a kind of thing: everybody at first, until one ignores it.
    watchers: [Vec<usize>; Seen::KINDS],
    /// Wide oracles are shown one step in so many, all of it.
    thinned: u64,
    steps: u64,
}

impl Panel {
    /// The oracles of this case.
    pub fn new(case: &Case) -> Self {
        let mut seats = all();
        let beyond = case.has(Class::DriftBeyond);
        seats.retain(|seat| !(beyond && seat.rests_on_clocks));
        let watchers = std::array::from_fn(|_| (0..seats.len()).collect());
        Self { seats, watchers, thinned: case.director.thinned(), steps: 0 }
    }

    /// Shows something to every oracle that watches its kind.
    ///
    /// # Errors
    /// The first broken promise.
    pub fn observe(&mut self, view: &View<'_>, seen: &Seen<'_>) -> Judgement {
        let is_thin = !self.steps.is_multiple_of(self.thinned);
        self.steps += u64::from(matches!(seen, Seen::Stepped { .. }));
        let watchers = &mut self.watchers[seen.kind()];
        let mut ignorers = Vec::new();
        for place in &*watchers {
            let seat = &mut self.seats[*place];
            if is_thin && seat.is_wide {
                continue;
            }
            seat.oracle.see(view, seen)?;
            match view.aside.take() {
                Aside::Judged(things) => seat.judged += things,
                Aside::Ignored => ignorers.push(*place),
            }
        }
        if !ignorers.is_empty() {
            watchers.retain(|place| !ignorers.contains(place));
        }
        Ok(())
    }

    /// Every oracle and how often it judged.
    pub fn judged(&self) -> Vec<(Inv, u64)> {
        self.seats.iter().map(|seat| (seat.inv, seat.judged)).collect()
    }
}

/// In this order they judge what they are shown.
fn all() -> Vec<Seat> {
    vec![
        Seat::of::<super::run_exclusive::RunExclusive>(),
        Seat::of::<super::index_once::IndexOnce>(),
        Seat::of::<super::plan_ceiling::PlanCeiling>(),
        Seat::of::<super::plan_shape::PlanShape>(),
        Seat::of::<super::vus_told::VusTold>(),
        Seat::of::<super::flow_followed::FlowFollowed>(),
        Seat::of::<super::handed_on::HandedOn>(),
        Seat::of::<super::shares_exact::SharesExact>(),
        Seat::of::<super::counted_once::CountedOnce>(),
        Seat::of::<super::totals_exact::TotalsExact>(),
        Seat::of::<super::loss_declared::LossDeclared>(),
        Seat::of::<super::coverage_honest::CoverageHonest>(),
        Seat::of::<super::job_once::JobOnce>(),
        Seat::of::<super::files_held::FilesHeld>(),
        Seat::of::<super::archive_kept::ArchiveKept>(),
        Seat::of::<super::job_durable::JobDurable>(),
        Seat::of::<super::job_terminal::JobTerminal>(),
        Seat::of::<super::cancel_beats::CancelBeats>(),
        Seat::of::<super::cancel_bounded::CancelBounded>(),
        Seat::of::<super::no_resurrection::NoResurrection>(),
        Seat::of::<super::dag_order::DagOrder>(),
        Seat::of::<super::lifecycle_legal::LifecycleLegal>(),
        Seat::of::<super::cores_conserved::CoresConserved>(),
        Seat::of::<super::first_confirm_alone::FirstConfirmAlone>(),
        Seat::of::<super::fence_monotonic::FenceMonotonic>(),
        Seat::of::<super::persist_first::PersistFirst>(),
        Seat::of::<super::journal_tail::JournalTail>(),
        Seat::of::<super::bounded::Bounded>(),
        Seat::of::<super::terminal_eventually::TerminalEventually>(),
        Seat::of::<super::clean_slate::CleanSlate>(),
        Seat::of::<super::load_resumes::LoadResumes>(),
        Seat::of::<super::leader_per_term::LeaderPerTerm>(),
        Seat::of::<super::vote_durable::VoteDurable>(),
        Seat::of::<super::identity_once::IdentityOnce>(),
        Seat::of::<super::wiped_never_votes::WipedNeverVotes>(),
        Seat::of::<super::ledger_equal::LedgerEqual>(),
        Seat::of::<super::forward_once::ForwardOnce>(),
        Seat::of::<super::converge::Converge>(),
        Seat::of::<super::part_placed_once::PartPlacedOnce>(),
        Seat::of::<super::route_sane::RouteSane>(),
        Seat::of::<super::route_steady::RouteSteady>(),
        Seat::of::<super::network_held::NetworkHeld>(),
        Seat::of::<super::owner_single::OwnerSingle>(),
        Seat::of::<super::lease_exclusive::LeaseExclusive>(),
        Seat::of::<super::leader_lease::LeaderLease>(),
        Seat::of::<super::ledger_linear::LedgerLinear>(),
        Seat::of::<super::minority_refuses::MinorityRefuses>(),
        Seat::of::<super::control_never_shed::ControlNeverShed>(),
        Seat::of::<super::retry_after::RetryAfter>(),
        Seat::of::<super::queue_fair::QueueFair>(),
        Seat::of::<super::windows_sum::WindowsSum>(),
        Seat::of::<super::retry_budget::RetryBudget>(),
        Seat::of::<super::exclusive_alone::ExclusiveAlone>(),
        Seat::of::<super::priority_order::PriorityOrder>(),
        Seat::of::<super::timeout_honest::TimeoutHonest>(),
        Seat::of::<super::job_whole::JobWhole>(),
        Seat::of::<super::thresholds_true::ThresholdsTrue>(),
        Seat::of::<super::peer_confirmed::PeerConfirmed>(),
        Seat::of::<super::suspicion_expires::SuspicionExpires>(),
        Seat::of::<super::result_true::ResultTrue>(),
        Seat::of::<super::leader_yields::LeaderYields>(),
        Seat::of::<super::stop_obeyed::StopObeyed>(),
        Seat::of::<super::totals_saved::TotalsSaved>(),
        Seat::of::<super::format_agreed::FormatAgreed>(),
        Seat::of::<super::keys_age::KeysAge>(),
        Seat::of::<super::model_agrees::ModelAgrees>(),
    ]
}
