//! persist-first: nothing that names an entry of a group's log leaves a node before the entry is
//! chosen, and nothing that names a hard state before the hard state is durable on the node's disk.
//!
//! Watches every message and reply as it leaves. Holds what the logs have committed. It does not
//! trust `after`: it knows by the content of each message what the message asserts. Speaks at every
//! message.

use std::collections::{BTreeMap, BTreeSet};

use hyperscale_core::api::Reply;
use hyperscale_core::effect::Effect;
use hyperscale_core::gate::GateCommand;
use hyperscale_core::ids::{JobId, LogIndex, PartId, RunId, ShardId};
use hyperscale_core::invariant::Inv;
use hyperscale_core::manager::ManagerCommand;
use hyperscale_core::wire::{Claim, Message, NotOwner, PartPhase, VerdictKind, Withdraw};

use super::{GateEntry, Judgement, ManagerEntry, Oracle, View, broken};
use crate::ids::{DatacenterIx, HostIx};
use crate::layout::Group;
use crate::true_log::Chosen;

/// Something a message asserts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Fact {
    Created(JobId),
    GateEntry(LogIndex),
    JobBegun(JobId),
    JobCancelled(JobId),
    PartEnded(PartId),
    JobEnded(JobId),
    Accepted(PartId),
    Begun(PartId),
    PartCancelled(PartId),
    Assigned(ShardId, LogIndex),
    RunEnded(ShardId, LogIndex),
    PartOver(PartId),
    Reserved(ShardId, LogIndex, u64),
}

#[derive(Debug, Default)]
pub(super) struct PersistFirst {
    gates: BTreeSet<Fact>,
    /// Where each part was placed last; empty once its job was turned back.
    placed: BTreeMap<PartId, String>,
    managers: BTreeSet<(Option<DatacenterIx>, Fact)>,
}

impl Oracle for PersistFirst {
    const INV: Inv = Inv::PersistFirst;

    fn on_committed(&mut self, view: &View<'_>, group: Group, chosen: &Chosen) -> Judgement {
        // A fence may be any entry, a change of members among them.
        if group == Group::GATES {
            self.gates.insert(Fact::GateEntry(chosen.index));
        }
        match (GateEntry::of(chosen), ManagerEntry::of(group, chosen)) {
            (Some(entry), _) => self.on_gate_entry(view, entry),
            (_, Some(entry)) => self.on_manager_entry(view, entry),
            _ => Ok(()),
        }
    }

    fn on_gate_entry(&mut self, _: &View<'_>, entry: GateEntry<'_>) -> Judgement {
        let GateEntry { chosen, command } = entry;
        let fact = match command {
            GateCommand::Create { .. } => Fact::Created(JobId::new(chosen.index.get())),
            GateCommand::Begin { job, .. } => Fact::JobBegun(*job),
            GateCommand::TurnBack { job, .. } => {
                self.on_turned_back(*job);
                return Ok(());
            }
            GateCommand::Cancel { job, .. } => Fact::JobCancelled(*job),
            GateCommand::EndPart { part, .. } => Fact::PartEnded(*part),
            GateCommand::EndJob { job, .. } => Fact::JobEnded(*job),
            GateCommand::Place { part, datacenter, .. } => {
                self.placed.insert(*part, datacenter.clone());
                return Ok(());
            }
            _ => return Ok(()),
        };
        self.gates.insert(fact);
        Ok(())
    }

    fn on_manager_entry(&mut self, _: &View<'_>, entry: ManagerEntry<'_>) -> Judgement {
        let ManagerEntry { datacenter, chosen, command } = entry;
        let fact = match command {
            ManagerCommand::Accept { part, .. } => Fact::Accepted(*part),
            ManagerCommand::Begin { part, .. } => Fact::Begun(*part),
            ManagerCommand::Cancel { part, workflow, .. } => {
                // The end of a part whose last workflow had not begun.
                if workflow.is_some() {
                    self.managers.insert((Some(datacenter), Fact::PartOver(*part)));
                }
                Fact::PartCancelled(*part)
            }
            ManagerCommand::Assign { shard, .. } => Fact::Assigned(*shard, chosen.index),
            ManagerCommand::EndRun { run, .. } => Fact::RunEnded(run.shard, run.fence.index),
            ManagerCommand::EndWorkflow { part, .. } | ManagerCommand::Fail { part, .. } => {
                Fact::PartOver(*part)
            }
            ManagerCommand::ItemsReserved { ceilings, .. } => {
                for (run, ceiling) in ceilings {
                    let fact = Fact::Reserved(run.shard, run.fence.index, *ceiling);
                    self.managers.insert((Some(datacenter), fact));
                }
                return Ok(());
            }
            _ => return Ok(()),
        };
        self.managers.insert((Some(datacenter), fact));
        Ok(())
    }

    fn on_left(&mut self, view: &View<'_>, host: HostIx, effect: &Effect) -> Judgement {
        let datacenter = view.case.layout.datacenter_of(host);
        match effect {
            Effect::Send { to, msg, .. } if let Message::PartAck(ack) = &**msg => {
                let home = view.case.layout.datacenter_of(HostIx::of(*to));
                let home = home.map(|datacenter| datacenter.to_string());
                self.on_ack(view, ack.part, home.as_deref())
            }
            Effect::Send { msg, .. } => self.on_message(view, msg, datacenter),
            Effect::Publish { job, update, .. } if update.view.status.is_terminal() => {
                self.gate_states(view, Fact::JobEnded(*job), "a last update")
            }
            Effect::Reply { reply, .. } => self.on_reply(view, reply),
            _ => Ok(()),
        }
    }
}

impl PersistFirst {
    /// What has begun or is cancelled stays where it is.
    fn on_turned_back(&mut self, job: JobId) {
        let stays = [Fact::JobBegun(job), Fact::JobCancelled(job)];
        if stays.iter().all(|fact| !self.gates.contains(fact)) {
            let parts = self.placed.iter_mut().filter(|(part, _)| part.job == job);
            parts.for_each(|(_, datacenter)| datacenter.clear());
        }
    }

    fn on_message(
        &mut self,
        view: &View<'_>,
        msg: &Message,
        of: Option<DatacenterIx>,
    ) -> Judgement {
        match msg {
            Message::Offer(offer) => {
                self.gate_states(view, Fact::GateEntry(offer.fence.index), "an offer")
            }
            Message::Begin(begin) => {
                self.gate_states(view, Fact::GateEntry(begin.fence.index), "a begin")
            }
            Message::CancelPart(cancel) => {
                self.gate_states(view, Fact::GateEntry(cancel.fence.index), "a cancel")
            }
            Message::Schedule(said) => {
                self.gate_states(view, Fact::GateEntry(said.fence.index), "the start of a workflow")
            }
            Message::Scale(said) => {
                self.gate_states(view, Fact::GateEntry(said.fence.index), "a number of VUs")
            }
            Message::Claim(Claim { fence, .. })
            | Message::NotOwner(NotOwner { fence, .. })
            | Message::Withdraw(Withdraw { offer: fence, .. }) => {
                self.gate_states(view, Fact::GateEntry(fence.index), "a fence")
            }
            Message::SessionAck(ack) => {
                self.gate_states(view, Fact::GateEntry(ack.session), "a session")
            }
            Message::PartReport(report) => self.on_report(view, report.part, &report.phase, of),
            Message::Prepare(prepare) => {
                let run = prepare.run;
                let fact = Fact::Assigned(run.shard, run.fence.index);
                self.manager_states(view, fact, of, "a prepare")
            }
            Message::Confirm(confirm) => {
                for verdict in &confirm.verdicts {
                    self.on_verdict(view, verdict.run, verdict.kind, of)?;
                }
                Ok(())
            }
            Message::PartAck(_)
            | Message::Capacity(_)
            | Message::Pressure(_)
            | Message::Defer(_)
            | Message::Probe(_)
            | Message::Gates(_)
            | Message::Managers(_)
            | Message::NotLeader(_)
            | Message::SessionBeat(_)
            | Message::Swim(_)
            | Message::Files(_)
            | Message::Formats(_)
            | Message::Heartbeat(_)
            | Message::Report(_)
            | Message::Final(_) => Ok(()),
        }
    }

    /// A result is acknowledged; so is the end of a part that an old offer made elsewhere.
    fn on_ack(&mut self, view: &View<'_>, part: PartId, to: Option<&str>) -> Judgement {
        let is_elsewhere = self.placed.get(&part).is_some_and(|name| Some(name.as_str()) != to);
        if is_elsewhere {
            view.judge(1);
            return Ok(());
        }
        self.gate_states(view, Fact::PartEnded(part), "an acknowledged result")
    }

    fn on_report(
        &mut self,
        view: &View<'_>,
        part: PartId,
        phase: &PartPhase,
        of: Option<DatacenterIx>,
    ) -> Judgement {
        match phase {
            PartPhase::Refused { .. } | PartPhase::Full => Ok(()),
            PartPhase::Accepted => {
                self.manager_states(view, Fact::Accepted(part), of, "an acceptance")
            }
            PartPhase::Running => self.manager_states(view, Fact::Begun(part), of, "a begun part"),
            PartPhase::Cancelling => {
                self.manager_states(view, Fact::PartCancelled(part), of, "a cancel")
            }
            PartPhase::Ended(result) if result.cancelled => {
                self.manager_states(view, Fact::PartCancelled(part), of, "a cancelled part")
            }
            PartPhase::Ended(_) => {
                self.manager_states(view, Fact::PartOver(part), of, "an ended part")
            }
        }
    }

    fn on_verdict(
        &mut self,
        view: &View<'_>,
        run: RunId,
        kind: VerdictKind,
        of: Option<DatacenterIx>,
    ) -> Judgement {
        let (shard, index) = (run.shard, run.fence.index);
        match kind {
            VerdictKind::Issue { ceiling, .. } => {
                self.manager_states(view, Fact::Assigned(shard, index), of, "a confirmation")?;
                view.judge(1);
                if ceiling > 0 && !self.is_reserved(shard, index, ceiling, of) {
                    return broken(
                        Inv::PersistFirst,
                        format!("{run:?} is confirmed up to {ceiling}, which is not reserved"),
                    );
                }
                Ok(())
            }
            // `Forget` may also answer a run that this ledger does not know.
            VerdictKind::Forget
                if self.managers.contains(&(of, Fact::Assigned(shard, index)))
                    && !self.is_over(shard.job, of) =>
            {
                self.manager_states(view, Fact::RunEnded(shard, index), of, "a forgotten run")
            }
            VerdictKind::Forget | VerdictKind::Hold | VerdictKind::Stop => Ok(()),
        }
    }

    fn is_over(&self, job: JobId, of: Option<DatacenterIx>) -> bool {
        let over = |fact: &(Option<DatacenterIx>, Fact)| {
            fact.0 == of && matches!(fact.1, Fact::PartOver(part) if part.job == job)
        };
        self.managers.iter().any(over)
    }

    fn is_reserved(
        &self,
        shard: ShardId,
        index: LogIndex,
        ceiling: u64,
        of: Option<DatacenterIx>,
    ) -> bool {
        let from = (of, Fact::Reserved(shard, index, ceiling));
        let to = (of, Fact::Reserved(shard, index, u64::MAX));
        self.managers.range(from..=to).next().is_some()
    }

    fn on_reply(&mut self, view: &View<'_>, reply: &Reply) -> Judgement {
        match reply {
            Reply::Submitted { job, .. } => {
                self.gate_states(view, Fact::Created(*job), "a created job")
            }
            Reply::Cancelling(job) => self.gate_states(view, Fact::JobCancelled(*job), "a cancel"),
            Reply::Result(result) => self.gate_states(view, Fact::JobEnded(result.job), "a result"),
            Reply::Status(shown) if shown.status.is_terminal() => {
                self.gate_states(view, Fact::JobEnded(shown.job), "a terminal status")
            }
            _ => Ok(()),
        }
    }

    fn gate_states(&mut self, view: &View<'_>, fact: Fact, what: &str) -> Judgement {
        view.judge(1);
        if self.gates.contains(&fact) {
            return Ok(());
        }
        broken(Inv::PersistFirst, format!("{what} left a gate; {fact:?} is not chosen"))
    }

    fn manager_states(
        &mut self,
        view: &View<'_>,
        fact: Fact,
        of: Option<DatacenterIx>,
        what: &str,
    ) -> Judgement {
        view.judge(1);
        if self.managers.contains(&(of, fact)) {
            return Ok(());
        }
        broken(Inv::PersistFirst, format!("{what} left a manager; {fact:?} is not chosen"))
    }
}
