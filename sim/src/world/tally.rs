//! What a case saw of faults and recoveries: the material of the vacuity table.

use std::collections::BTreeMap;

use hyperscale_core::consensus::Payload;
use hyperscale_core::gate::GateCommand;
use hyperscale_core::ids::Term;
use hyperscale_core::journal::Record;

use crate::case::Case;
use crate::faults::Class;
use crate::ids::HostIx;
use crate::layout::Group;
use crate::truth::Truth;

/// Counts of one case.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    /// Classes that were on.
    pub enabled: Vec<Class>,
    /// Crashes that happened, by their class.
    pub crashes: Vec<Class>,
    /// Cuts that were made, by their class.
    pub cuts: Vec<Class>,
    /// Syncs that were dragged out, by their class.
    pub drags: Vec<Class>,
    /// Members replaced.
    pub replaced: Vec<Class>,
    /// Nodes asked to leave, and of those the ones that said in time that they may.
    pub drains: (u64, u64),
    /// A group got another leader: of the gates, of managers.
    pub failovers: (u64, u64),
    /// Jobs given to another gate.
    pub moves: u64,
    /// Jobs that ended with load issued in several datacenters.
    pub spread: u64,
    /// Members that got a snapshot from their leader.
    pub installs: u64,
    /// Changes of members chosen.
    pub changes: u64,
    /// Questions that reached a gate more than once.
    pub echoed_calls: u64,
    /// Crashes between two effects.
    pub crashes_between: u64,
    /// Crashes that lost unsynced bytes.
    pub lost_writes: u64,
    /// Crashes that tore unsynced bytes.
    pub torn: u64,
    /// Pauses.
    pub pauses: u64,
    /// Pauses longer than a confirmation lasts.
    pub long_pauses: u64,
    /// Syncs that took very long.
    pub slow_syncs: u64,
    /// Syncs that failed.
    pub failed_syncs: u64,
    /// Measurements of gates that do not cope.
    pub slowness: u64,
    /// Processes that came back as another minor.
    pub minors: u64,
    /// Datacenters that followed the gates to a newer format.
    pub finalized: u64,
    /// Messages in the form of an older minor.
    pub older_frames: u64,
    /// Chances of a newer minor to say something new.
    pub news: u64,
    /// Messages that were not understood.
    pub unknown: u64,
    /// Samples of machines at their limits.
    pub strains: u64,
    /// Messages of strangers.
    pub strangers: u64,
    /// Stored files that were lost or damaged.
    pub spoiled: u64,
    /// Runs that were ready once their files had come.
    pub supplied: u64,
    /// Steps that wrote a record: when, whose, and with how many effects.
    pub writes: Vec<(u64, HostIx, usize)>,
    /// Snapshots written.
    pub checkpoints: u64,
    /// Comparisons of folded and live state.
    pub recovery_checks: u64,
    /// Who led each group last.
    leaders: BTreeMap<Group, (Term, HostIx)>,
}

impl Tally {
    /// Nothing yet.
    pub fn of(case: &Case) -> Self {
        Self { enabled: case.classes.clone(), ..Self::default() }
    }

    /// A node leads its group; gives who did before, if it was another.
    pub fn on_leads(&mut self, group: Group, host: HostIx, term: Term) -> Option<HostIx> {
        let newest = self.leaders.entry(group).or_insert((term, host));
        let (_, before) = std::mem::replace(newest, (term, host).max(*newest));
        if newest.1 == before {
            return None;
        }
        match group.datacenter() {
            None => self.failovers.0 += 1,
            Some(_) => self.failovers.1 += 1,
        }
        Some(before)
    }

    /// An entry of a group's log is chosen.
    pub fn on_chosen(&mut self, record: &Record, truth: &Truth) {
        let is_change = match record {
            Record::Gate(entry) => {
                match entry.command() {
                    Some(GateCommand::Own { .. }) => self.moves += 1,
                    Some(GateCommand::EndJob { job, .. }) => {
                        self.spread += u64::from(truth.datacenters_of(*job) > 1);
                    }
                    _ => {}
                }
                matches!(entry.payload, Payload::Membership(_))
            }
            Record::Manager(entry) => {
                self.finalized += u64::from(matches!(entry.payload, Payload::Format(_)));
                matches!(entry.payload, Payload::Membership(_))
            }
            _ => false,
        };
        self.changes += u64::from(is_change);
    }
}
