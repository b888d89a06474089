//! Calls about the cluster itself.

use super::calls::Calls;
use crate::api::{Admin, AdminReply, Refusal, Reply};
use crate::gate::autopilot::Autopilot;
use crate::gate::backup::Backup;
use crate::gate::ledger::GateLedger;
use crate::gate::models::GateCommand;
use crate::ids::CallId;
use crate::machine::Cx;
use crate::replica::Replica;

/// Answers one. `None`: it waits for its entry.
pub(super) fn serve(
    cx: &mut Cx<'_>,
    replica: &mut Replica<GateLedger>,
    autopilot: &mut Autopilot,
    (calls, call): (&mut Calls, CallId),
    asked: Admin,
) -> Option<Reply> {
    let ledger = replica.ledger();
    let directory = || Box::new(ledger.directory.clone());
    Some(Reply::Admin(match asked {
        Admin::Directory(known) if known == ledger.directory.version => AdminReply::Done,
        Admin::Directory(_) => AdminReply::Directory(directory()),
        Admin::Survey => AdminReply::Survey(directory(), autopilot.survey(cx.now())),
        Admin::Tenant(job) => AdminReply::Tenant(ledger.jobs.tenant(job).cloned()),
        Admin::CheckIn(machine, said) => {
            autopilot.on_check_in(cx, replica, machine, *said);
            AdminReply::Done
        }
        Admin::Amend(amendment) => {
            let seq = replica.submit(cx, GateCommand::Amend(amendment));
            seq.iter().for_each(|seq| calls.on_submitted(call, *seq));
            return seq.is_none().then_some(Reply::Refused(Refusal::Full));
        }
        Admin::Backup => {
            let backup = Backup { index: replica.applied(), ledger: ledger.clone() };
            let Ok(bytes) = backup.write() else { return Some(Reply::Refused(Refusal::Full)) };
            AdminReply::Backup(bytes, ledger.archives().map(|(_, file)| file).collect())
        }
    }))
}
