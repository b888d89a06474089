//! Calls about the cluster itself.

use super::calls::Calls;
use super::questions;
use super::upgrade::Upgrade;
use crate::api::{Admin, AdminReply, Reader, Refusal, Reply};
use crate::directory::{Machine, Objection};
use crate::gate::autopilot::Autopilot;
use crate::gate::backup::Backup;
use crate::gate::ledger::GateLedger;
use crate::gate::models::GateCommand;
use crate::ids::CallId;
use crate::machine::Cx;
use crate::replica::Replica;
use crate::time::Instant;
use crate::wire::Formats;

/// Answers one. `None`: it waits for its entry, or for other nodes.
pub(super) fn serve(
    cx: &mut Cx<'_>,
    replica: &mut Replica<GateLedger>,
    (autopilot, upgrade): (&mut Autopilot, &mut Upgrade),
    (calls, call): (&mut Calls, CallId),
    asked: Admin,
) -> Option<Reply> {
    let ledger = replica.ledger();
    let directory = || Box::new(ledger.directory.clone());
    Some(Reply::Admin(match asked {
        Admin::Directory(known) if known == ledger.directory.version => AdminReply::Done,
        Admin::Directory(_) => AdminReply::Directory(directory()),
        Admin::Survey => AdminReply::Survey(directory(), autopilot.survey(cx.now())),
        Admin::Jobs => return Some(questions::list(ledger)),
        Admin::Tenant(job) => AdminReply::Tenant(ledger.jobs.tenant(job).cloned()),
        Admin::CheckIn(machine, said) => {
            autopilot.on_check_in(cx, replica, machine, *said);
            AdminReply::Done
        }
        Admin::Amend(amendment) => {
            let command = GateCommand::Amend(amendment);
            if !replica.allows(&command) {
                return Some(Reply::Admin(AdminReply::Objected(Objection::NotFinalized)));
            }
            let seq = replica.submit(cx, command);
            seq.iter().for_each(|seq| calls.on_submitted(call, *seq));
            return seq.is_none().then_some(Reply::Refused(Refusal::Full));
        }
        Admin::Backup => {
            let backup = Backup { index: replica.applied(), ledger: ledger.clone() };
            let Ok(bytes) = backup.write() else { return Some(Reply::Refused(Refusal::Full)) };
            let archives = ledger.archives().map(|(_, file)| file).collect();
            AdminReply::Backup(bytes, replica.formats().agreed, archives)
        }
        Admin::Formats | Admin::Finalize => {
            let spares = spares(cx.now(), replica, autopilot);
            upgrade.on_called(cx, replica, (call, asked == Admin::Finalize), spares);
            return None;
        }
    }))
}

/// Machines that have no seat and may get one.
fn spares(now: Instant, replica: &Replica<GateLedger>, autopilot: &Autopilot) -> Vec<Reader> {
    let agreed = replica.formats().agreed;
    let is_spare = |one: &Machine| one.is_eligible() && one.gate.or(one.manager).is_none();
    let spares = replica.ledger().directory.roster.machines.iter().filter(|(_, one)| is_spare(one));
    let formats = |id| autopilot.reads(now, id).map(|newest| Formats { agreed, newest });
    spares.map(|(id, _)| Reader { node: *id, tier: None, formats: formats(*id) }).collect()
}
