//! A machine's dealings with the gates: it tells all of them how it is, takes the newest roster
//! that any has, and keeps its certificates new.

use std::collections::BTreeSet;
use std::time::{Duration, SystemTime};

use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use hyperscale_core::api::CheckIn;
use hyperscale_core::directory::{Name, Roster};
use hyperscale_core::format::Format;
use hyperscale_core::ids::NodeId;
use reqwest::StatusCode;
use tokio::time::Instant;

use super::gates::{Gates, Miss};
use super::{Agent, AgentError, State};
use crate::api::machines::{self, Issued, Said, VALID_DAYS};
use crate::boot;
use crate::trust::RoleName;

/// So often a machine checks in.
pub(super) const EVERY: Duration = Duration::from_secs(1);
/// One with a seat does so more often for a while after a change: the autopilot takes its next step
/// only when it has heard what came of the last.
const HASTY: Duration = Duration::from_millis(250);
const HASTY_FOR: Duration = Duration::from_secs(3);
const SEARCH_EVERY: Duration = Duration::from_secs(10);
/// Certificates are renewed when so much of them is left: a machine may be down for that long.
const RENEW_BEFORE: Duration = Duration::from_hours(VALID_DAYS as u64 * 24 * 2 / 3);

pub(super) struct Liaison<'a> {
    agent: &'a Agent,
    gates: Gates,
    calls: FuturesUnordered<BoxFuture<'static, (String, Answer)>>,
    /// URLs with a call under way: one that hangs is not asked twice.
    asked: BTreeSet<String>,
    /// When a gate last answered, and which.
    heard: (Instant, Option<String>),
    changed: Instant,
    /// When machines were last asked that have no gate, as far as it knows.
    searched: Instant,
    is_missed: bool,
}

enum Answer {
    Roster(Option<Roster>),
    Issued(Issued),
    Missed(Miss),
}

impl<'a> Liaison<'a> {
    pub(super) fn new(agent: &'a Agent) -> Result<Self, AgentError> {
        let (gates, now) = (Gates::new(agent.state.borrow().secret.clone())?, Instant::now());
        let (calls, asked) = Default::default();
        let liaison = Self {
            agent,
            gates,
            calls,
            asked,
            heard: (now, None),
            changed: now,
            searched: now,
            is_missed: false,
        };
        agent.monitor.on_obstacle(Some("no gate has answered yet".to_owned()));
        // Its address, which a gate's certificate names, may be another than last time.
        liaison.issue_own();
        Ok(liaison)
    }

    pub(super) async fn until_removed(&mut self) {
        let mut next = Instant::now();
        loop {
            tokio::select! {
                () = tokio::time::sleep_until(next) => next = self.on_due(),
                Some((url, answer)) = self.calls.next() => {
                    if self.on_answer(url, answer) {
                        return;
                    }
                }
            }
        }
    }

    /// Tells the gates that the machine will not come back. Whether one has heard it.
    pub(super) async fn leave(&self) -> bool {
        let state = self.agent.state.borrow().clone();
        let said = Said { leaves: true, ..self.said(&state) };
        for gate in state.gates() {
            let told = self.gates.call::<Option<Roster>>(check_in(&gate, &state), Some(&said));
            if told.await.is_ok() {
                return true;
            }
        }
        false
    }

    /// Gives when it is due again.
    fn on_due(&mut self) -> Instant {
        let (state, now) = (self.agent.state.borrow().clone(), Instant::now());
        let mut gates = state.gates();
        // Its roster may be so old that all seats have gone to others, and a gate that knows no
        // better answers all the same.
        if now - self.heard.0 > CheckIn::SILENT_AFTER || now - self.searched > SEARCH_EVERY {
            self.searched = now;
            let spares = state.roster.machines.values().filter(|one| one.is_eligible());
            let mut others: Vec<_> = spares.map(|one| one.address.of(None)).collect();
            others.sort_by_cached_key(|_| boot::entropy());
            let others = state.seeds.iter().chain(others.iter().take(2));
            gates.extend(others.map(|place| format!("https://{place}")));
        }
        for gate in gates {
            let (url, said) = (check_in(&gate, &state), self.said(&state));
            self.ask(url.clone(), move |gates| async move {
                gates.call(url, Some(&said)).await.map_or_else(Answer::Missed, Answer::Roster)
            });
        }
        self.renew(&state);
        let has_seat = state.own().is_some_and(|own| own.gate.or(own.manager).is_some());
        now + if has_seat && now - self.changed < HASTY_FOR { HASTY } else { EVERY }
    }

    /// Whether the machine is removed.
    fn on_answer(&mut self, url: String, answer: Answer) -> bool {
        let gate = url.split("/v1/").next().unwrap_or_default().to_owned();
        self.asked.remove(&url);
        match answer {
            Answer::Missed(Miss { status: Some(StatusCode::GONE), .. }) => return true,
            Answer::Missed(Miss { why, .. }) => self.on_missed(&gate, &why),
            Answer::Issued(issued) => self.agent.state.send_modify(|state| state.issued = issued),
            Answer::Roster(roster) => {
                if std::mem::take(&mut self.is_missed) {
                    tracing::info!(gate, "a gate answers again");
                }
                self.heard = (Instant::now(), Some(gate));
                self.agent.monitor.on_obstacle(None);
                roster.into_iter().for_each(|roster| self.on_roster(roster));
            }
        }
        let state = self.agent.state.borrow();
        state.roster.is_gone(state.machine)
    }

    fn on_missed(&mut self, gate: &str, why: &str) {
        if self.heard.0.elapsed() > CheckIn::SILENT_AFTER {
            self.agent.monitor.on_obstacle(Some(format!("no gate answers; {gate}: {why}")));
            if !std::mem::replace(&mut self.is_missed, true) {
                tracing::warn!(gate, why, "no gate answers this machine");
            }
        }
    }

    fn on_roster(&mut self, roster: Roster) {
        if roster.version <= self.agent.state.borrow().roster.version {
            return;
        }
        self.changed = Instant::now();
        self.agent.state.send_modify(|state| {
            state.roster = roster;
            let nodes = nodes(state);
            state.issued.nodes.retain(|node, _| nodes.contains(node));
            if state.own().is_none_or(|own| own.gate.is_none()) {
                state.issued.authority = None;
            }
        });
        let state = self.agent.state.borrow().clone();
        self.renew(&state);
    }

    /// Gets certificates if one is missing or old.
    fn renew(&mut self, state: &State) {
        let soon = SystemTime::now() + RENEW_BEFORE;
        let is_good = |node: &NodeId| {
            state.issued.nodes.get(node).and_then(|of| of.expires()).is_some_and(|ends| ends > soon)
        };
        if nodes(state).iter().all(is_good) || self.issue_own() {
            return;
        }
        let Some(gate) = &self.heard.1 else { return };
        let url = format!("{gate}/v1/agents/{}/credentials", state.machine.get());
        self.ask(url.clone(), move |gates| async move {
            gates.call(url, Some(&())).await.map_or_else(Answer::Missed, Answer::Issued)
        });
    }

    /// Whether it has the authority's key: then it needs no gate, which it may be the only one of.
    fn issue_own(&self) -> bool {
        self.agent.state.send_if_modified(|state| {
            let own = state.own().cloned().zip(state.issued.authority.clone());
            let issued = own.and_then(|(mut own, authority)| {
                own.address = state.address.clone();
                machines::issue(&authority, state.cluster, state.machine, &own).ok()
            });
            issued.map(|issued| state.issued = issued).is_some()
        })
    }

    fn ask<F: Future<Output = Answer> + Send + 'static>(
        &mut self,
        url: String,
        call: impl FnOnce(Gates) -> F,
    ) {
        if self.asked.insert(url.clone()) {
            let call = call(self.gates.clone());
            self.calls.push(Box::pin(async { (url, call.await) }));
        }
    }

    fn said(&self, state: &State) -> Said {
        let [gate, manager, worker] = [RoleName::Gate, RoleName::Manager, RoleName::Worker]
            .map(|role| self.agent.monitor.vitals(role));
        let (version, build) = (state.roster.version, Name::truncated(env!("CARGO_PKG_VERSION")));
        let nodes = CheckIn { version, build, reads: Format::NEWEST, gate, manager, worker };
        Said { address: state.address.clone(), leaves: false, nodes }
    }
}

fn check_in(gate: &str, state: &State) -> String {
    format!("{gate}/v1/agents/{}/check-in", state.machine.get())
}

fn nodes(state: &State) -> Vec<NodeId> {
    let all = state.own().into_iter().flat_map(|own| machines::nodes(state.machine, own));
    all.map(|(_, node)| node).collect()
}
