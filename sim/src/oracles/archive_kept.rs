//! archive-kept: what stays of a job outlives the gate that made it.
//!
//! Watches the archives that gates' ledgers name. Holds since when a gate lacks one that another
//! has, and which were read. Speaks when that takes long, and when an archive is not its job's
//! result, or its windows are not.

use std::collections::{BTreeMap, BTreeSet};

use hyperscale_core::api::WorkflowStats;
use hyperscale_core::gate::models::Job;
use hyperscale_core::gate::{Archive, Gate};
use hyperscale_core::ids::{FileHash, JobId, WorkflowIx};
use hyperscale_core::invariant::Inv;
use hyperscale_core::plan::StoredFile;
use hyperscale_core::report::WorkflowResult;

use super::{Judgement, Oracle, View, broken};
use crate::faults::Class;
use crate::ids::HostIx;

/// How long a copy may take once nothing fails, true nanoseconds.
const COPIED_WITHIN: u64 = 15_000_000_000;
/// A gate keeps windows of it until they are in the archive.
const FIRST: WorkflowIx = WorkflowIx::new(0);

#[derive(Debug, Default)]
pub(super) struct ArchiveKept {
    lacking: BTreeMap<(HostIx, FileHash), u64>,
    read: BTreeSet<FileHash>,
}

impl Oracle for ArchiveKept {
    const INV: Inv = Inv::ArchiveKept;

    fn on_looked(&mut self, view: &View<'_>) -> Judgement {
        for host in view.case.layout.gates() {
            for (id, job, file) in view.gate(host).into_iter().flat_map(|gate| named(view, gate)) {
                let place = (host, file.hash);
                if let Some(bytes) = view.hosts.shelves.read(host, file.hash) {
                    self.lacking.remove(&place);
                    if self.read.insert(file.hash) {
                        view.judge(1);
                        self.on_file((id, job), bytes)?;
                    }
                } else if is_lacking(view, host, file) {
                    let since = *self.lacking.entry(place).or_insert(view.now);
                    if view.now > since.max(view.settled()) + COPIED_WITHIN {
                        let detail = format!("{host} lacks {file:?} of {id} since {since} ns");
                        return broken(Self::INV, detail);
                    }
                }
            }
        }
        Ok(())
    }
}

impl ArchiveKept {
    fn on_file(&self, (id, job): (JobId, &Job), bytes: &[u8]) -> Judgement {
        let archive = match Archive::read(bytes) {
            Ok(archive) => archive,
            Err(error) => return broken(Self::INV, format!("{id}: its archive: {error}")),
        };
        let result = job.result();
        if result.as_ref() != Some(&archive.result) {
            return broken(Self::INV, format!("{id}: its archive has another result"));
        }
        let stats = archive.stats(1);
        let result = result.iter().flat_map(|result| &result.result.workflows);
        for workflow in result {
            let of = stats.workflows.iter().find(|one| one.workflow == workflow.workflow);
            let (found, wanted) = (of.map_or(0, in_windows), requests(workflow));
            if found != wanted {
                let place = workflow.workflow;
                let detail =
                    format!("{id} {place:?}: {found} requests in windows, {wanted} in all");
                return broken(Self::INV, detail);
            }
        }
        Ok(())
    }
}

/// Jobs in the ledger of whose archives every gate has a copy.
fn named<'a>(
    view: &View<'a>,
    gate: &'a Gate,
) -> impl Iterator<Item = (JobId, &'a Job, StoredFile)> + use<'a> {
    let mut room = view.case.gate.files.bytes_max / 2;
    let archives = gate.ledger().archives();
    let files = archives.filter_map(|(id, file)| Some((id, gate.ledger().job(id)?, file)));
    files.take_while(move |(_, _, file)| {
        let left = room.checked_sub(file.bytes);
        room = left.unwrap_or(0);
        left.is_some()
    })
}

/// Whether a gate could have a file that it has not. It does not look for what a fault took without
/// a word, and older minors know no files.
fn is_lacking(view: &View<'_>, host: HostIx, file: StoredFile) -> bool {
    if view.case.has(Class::Skew) || view.hosts.shelves.had(host, file.hash) {
        return false;
    }
    let mut others = view.case.layout.gates().filter(|other| *other != host);
    others.any(|other| view.gate(other).is_some() && view.hosts.shelves.has(other, file.hash))
}

fn in_windows(of: &WorkflowStats) -> u64 {
    let windows: u64 = of.windows.iter().map(|window| window.requests).sum();
    (of.before + windows).saturating_sub(of.written_off)
}

fn requests(of: &WorkflowResult) -> u64 {
    let steps: u64 = of.totals.steps.iter().map(|step| step.tried()).sum();
    of.totals.warm_up.requests + steps
}

/// What keeps a gate from having the archives of ended jobs, while another one could give them.
pub(super) fn uncopied(view: &View<'_>) -> Option<String> {
    for host in view.case.layout.gates() {
        let Some(gate) = view.gate(host) else { continue };
        let mut ended = gate.jobs().filter(|(_, job)| job.ended.is_some());
        if let Some((id, _)) = ended.find(|(id, _)| gate.windows(*id, FIRST).is_some()) {
            return Some(format!("{host} has no archive of {id} yet"));
        }
        let mut named = named(view, gate);
        if let Some((id, ..)) = named.find(|(_, _, file)| is_lacking(view, host, *file)) {
            return Some(format!("{host} gets the archive of {id}"));
        }
    }
    None
}
