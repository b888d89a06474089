//! control-never-shed: however overloaded a gate is, neither a cancel nor a look at the cluster is
//! turned away, and no report is put off by which a threshold is judged.
//!
//! Watches such questions and their answers. Holds how overloaded the gate was when each came.
//! Speaks at every answer.

use std::collections::BTreeMap;

use hyperscale_core::api::{Command, Refusal, Reply};
use hyperscale_core::effect::Effect;
use hyperscale_core::flow::Level;
use hyperscale_core::ids::CallId;
use hyperscale_core::invariant::Inv;
use hyperscale_core::wire::Message;

use super::{Judgement, Oracle, View, broken};
use crate::ids::HostIx;

#[derive(Debug, Default)]
pub(super) struct ControlNeverShed {
    called: BTreeMap<CallId, Level>,
}

impl Oracle for ControlNeverShed {
    const INV: Inv = Inv::ControlNeverShed;

    fn on_called(
        &mut self,
        view: &View<'_>,
        host: HostIx,
        call: CallId,
        command: &Command,
    ) -> Judgement {
        let is_control = matches!(
            command,
            Command::Cancel(_)
                | Command::CancelEverything(_)
                | Command::CancelWorkflow { .. }
                | Command::Scale { .. }
                | Command::Cluster
        );
        if is_control {
            let level = view.gate(host).map(|gate| gate.level(view.local(host)));
            self.called.insert(call, level.unwrap_or_default());
        }
        Ok(())
    }

    fn on_sent(&mut self, view: &View<'_>, host: HostIx, msg: &Message) -> Judgement {
        let Message::Defer(said) = msg else { return Ok(()) };
        view.judge(1);
        let job = said.part.job;
        let clients = view.sim_clients.iter().filter(|client| client.job == Some(job));
        let mut thresholds = clients.flat_map(|client| &client.spec.plan.thresholds);
        match thresholds.find(|one| one.abort_on_fail || one.over.is_some()) {
            Some(one) => broken(Self::INV, format!("{host} puts off {job}, which has {one:?}")),
            None => Ok(()),
        }
    }

    fn on_given(&mut self, view: &View<'_>, host: HostIx, effect: &Effect) -> Judgement {
        let Effect::Reply { call, reply, .. } = effect else { return Ok(()) };
        let Some(level) = self.called.remove(call) else { return Ok(()) };
        view.judge(u64::from(level > Level::Healthy));
        let refused = matches!(
            **reply,
            Reply::Refused(Refusal::Busy { .. } | Refusal::Limited { .. } | Refusal::Full)
        );
        if refused {
            return broken(Self::INV, format!("{host}, {}: {reply:?}", level.name()));
        }
        Ok(())
    }
}
