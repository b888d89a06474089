//! Calls about the cluster itself.

use super::calls::Calls;
use super::questions;
use super::upgrade::Upgrade;
use crate::api::{Admin, AdminReply, Refusal, Reply};
use crate::directory::Objection;
use crate::gate::autopilot::Autopilot;
use crate::gate::backup::Backup;
use crate::gate::ledger::GateLedger;
use crate::gate::models::GateCommand;
use crate::ids::CallId;
use crate::machine::Cx;
use crate::replica::Replica;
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
            upgrade.on_check_in(
                machine,
                Formats { agreed: replica.formats().agreed, newest: said.reads },
            );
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
            let format = replica.formats().agreed;
            let backup = Backup { index: replica.applied(), ledger: ledger.clone(), format };
            let Ok(bytes) = backup.write() else { return Some(Reply::Refused(Refusal::Full)) };
            let archives = ledger.archives().map(|(_, file)| file).collect();
            AdminReply::Backup(bytes, format, archives)
        }
        Admin::Formats | Admin::Finalize => {
            upgrade.on_called(cx, replica, call, asked == Admin::Finalize);
            return None;
        }
    }))
}
