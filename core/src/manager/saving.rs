//! Totals of open runs in the ledger. A report is in the memory of its worker and of the leader;
//! when both are lost, as in a power cut, what was saved last counts and the rest is declared.
//!
//! Invariant: totals-saved.

use super::leases::Leases;
use super::log::Log;
use super::models::{ManagerCommand, Reported, Saved};
use crate::ids::RunId;
use crate::machine::Cx;
use crate::stat::Stat;
use crate::wire::codec;
use crate::wire::encoded::Encoded;

/// A run's totals are saved after so many plan seconds, where the log has room for that.
const SAVE_EVERY: u32 = 5;
/// What all runs together add to the log: many runs, or large totals, are saved less often.
const BYTES_PER_SECOND: usize = 512 << 10;
/// An entry costs as much as so many bytes, however small it is.
const ENTRY_BYTES: usize = 8 << 10;

/// An open run reported; `runs`: so many do.
pub(super) fn on_reported(
    cx: &mut Cx<'_>,
    log: &mut Log,
    leases: &Leases,
    (id, reported): (RunId, &Reported),
    runs: usize,
) {
    let Some(run) = log.ledger().shard(id.shard).and_then(|shard| shard.open()) else { return };
    let before = run.saved.as_ref();
    let age = reported.second.saturating_sub(before.map_or(run.joined.second(), |of| of.second));
    let affords = |bytes: usize| bytes.saturating_mul(runs) / BYTES_PER_SECOND <= age as usize;
    let seen_from = leases.lease(id.shard).and_then(|lease| lease.heard.from);
    // Leaders often leave right after workers, and the next cannot see when this run took over.
    let is_news = run.is_handed && before.is_none() && seen_from.is_some();
    let is_due = age >= SAVE_EVERY || is_news;
    if !is_due || !affords(ENTRY_BYTES) || !affords(codec::length(reported)) {
        return;
    }
    let saved = Saved { second: reported.second, seen_from, report: Encoded::new(reported) };
    if log.propose(cx, ManagerCommand::Save { run: id, saved }) {
        cx.count(Stat::TotalsSaved);
    }
}
