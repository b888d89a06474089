//! The machines of a cluster, and what an operator should know about them.

use std::time::Duration;

use hyperscale_core::api::CheckIn;
use hyperscale_core::directory::{self, Directory, Roster, Seat, Service, Tier};
use hyperscale_core::format::Format;
use hyperscale_core::ids::NodeId;
use hyperscale_core::vitals::Vitals;
use serde::{Deserialize, Serialize};

/// Voters of a group that bears the loss of one.
const VOTERS: usize = 3;

/// What one gate knows of all machines. It needs no quorum.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Machines {
    /// The oldest first.
    pub machines: Vec<Machine>,
    /// Every machine does what it should, and no group is about to change: the next may restart.
    pub settled: bool,
    /// A majority of gates has confirmed the list within the last second.
    pub has_quorum: bool,
    /// How long ago a majority of gates confirmed the list; absent if none has since this started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub age_ms: Option<u64>,
    /// What the cluster would not survive, or has not.
    pub warnings: Vec<String>,
}

/// A machine.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Machine {
    /// Unique in the cluster.
    pub name: String,
    /// Where its load comes from.
    pub datacenter: String,
    /// `host:port` of its API, if it has a gate.
    pub address: String,
    /// `ready`, `unwell`, `draining`, `drained`, `leaving` or `silent`.
    pub state: String,
    /// How long ago this gate heard it; absent if it never has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub heard_ms: Option<u64>,
    /// Its version.
    pub build: String,
    /// What it runs.
    pub nodes: Vec<MachineNode>,
}

/// A node of a machine.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MachineNode {
    /// `gate`, `manager` or `worker`.
    pub role: String,
    /// Its number, as logs and results have it.
    pub node: u64,
    /// It leads its group.
    pub leads: bool,
    /// Live jobs, parts or runs.
    pub work: usize,
    /// Why it is of no use at the moment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trouble: Option<String>,
}

/// What is wanted of a machine.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Wanted {
    /// `active`, `drained` or `leaving`.
    pub service: Service,
}

type Heard = (NodeId, Duration, CheckIn);

impl Machines {
    pub(in crate::api) fn of(
        directory: &Directory,
        heard: &[Heard],
        has_quorum: bool,
        age: Option<Duration>,
    ) -> Self {
        let roster = &directory.roster;
        let last = |id: NodeId| heard.iter().find(|(of, ..)| *of == id);
        let lines = roster.machines.iter().map(|(id, one)| Machine::of(*id, one, last(*id)));
        let machines: Vec<_> = lines.collect();
        let mut settled = machines.iter().all(|one| matches!(&*one.state, "ready" | "drained"));
        let mut warnings = Vec::new();
        if !has_quorum && !machines.is_empty() {
            let stale = age.map_or(
                "it has not since it started, so this list may be far older, and lack machines: \
                 start all that there are before you believe it"
                    .to_owned(),
                |age| format!("the list is as of {} s ago", age.as_secs()),
            );
            warnings.push(format!("this gate reaches no majority of gates: {stale}"));
            settled = false;
        }
        let groups = heard.iter().filter_map(|(.., said)| said.gate.as_ref()?.group.as_ref());
        let agreed = groups.map(|group| group.format).max().unwrap_or_default();
        warnings.extend(builds(roster, heard, agreed));
        let gates: Vec<_> =
            roster.seats(Tier::Gates, "").map(|(_, one)| one.name.as_str()).collect();
        let managers = roster.datacenters().into_iter().map(|name| (Tier::Managers, name.as_str()));
        for (tier, datacenter) in [(Tier::Gates, "")].into_iter().chain(managers) {
            let pool = || roster.pool(tier, datacenter);
            let seated: Vec<_> = pool().filter(|(_, one)| one.seat(tier).is_some()).collect();
            let eligible = pool().filter(|(_, one)| one.is_eligible()).count();
            settled &=
                machines.is_empty() || seated.len() >= if eligible >= VOTERS { VOTERS } else { 1 };
            let is_silent = |id: &NodeId| recent(last(*id)).is_none();
            let silent = seated.iter().filter(|(id, _)| is_silent(id)).count();
            let can_read = |id| recent(last(id)).is_some_and(|said| said.reads >= agreed);
            let has_spare = pool()
                .any(|(id, one)| one.is_eligible() && one.seat(tier).is_none() && can_read(id));
            let names: Vec<_> = seated.iter().map(|(_, one)| one.name.as_str()).collect();
            let group = Group { tier, datacenter, names, silent, has_spare };
            // Where the same machines carry both, what is said of the gates says it all.
            let is_news = tier == Tier::Gates || group.names != gates;
            // Advice from a list of unknown age could have somebody recover a cluster that is well.
            if is_news && !machines.is_empty() && (has_quorum || age.is_some()) {
                warnings.extend(group.warning(directory.replace_after));
            }
        }
        Self { machines, settled, has_quorum, age_ms: age.map(millis), warnings }
    }
}

/// Who lags behind in an upgrade.
fn builds(roster: &Roster, heard: &[Heard], agreed: Format) -> Option<String> {
    let newest = heard.iter().map(|(.., said)| said.reads).max()?.min(Format::NEWEST);
    let older: Vec<_> = heard.iter().filter(|(.., said)| said.reads < newest).collect();
    let machines = older.iter().filter_map(|(id, ..)| roster.machines.get(id));
    let names = machines.map(|one| one.name.as_str()).collect::<Vec<_>>().join(", ");
    let then = match older.iter().any(|(.., said)| said.reads < agreed) {
        true => "it can take no seat, since the upgrade is finalized",
        false => "the upgrade is not finished",
    };
    (!names.is_empty()).then(|| format!("an older build runs on {names}: {then}"))
}

/// The seats of one group.
struct Group<'a> {
    tier: Tier,
    datacenter: &'a str,
    names: Vec<&'a str>,
    silent: usize,
    has_spare: bool,
}

impl Group<'_> {
    fn warning(&self, replace_after: Duration) -> Option<String> {
        let Self { tier, datacenter, silent, .. } = *self;
        let (all, names) = (self.names.len(), self.names.join(" or "));
        let (who, what, repair) = match tier {
            Tier::Gates => {
                ("gates".to_owned(), "the cluster", "`serve --recover` on a gate that is left")
            }
            Tier::Managers => (
                format!("managers of {datacenter}"),
                "that datacenter",
                "`machines remove` them, which ends its jobs",
            ),
        };
        Some(if all == 0 {
            format!("there are no {who}: it needs a machine that is more than a worker")
        } else if silent * 2 >= all {
            format!(
                "{silent} of {all} {who} are silent. If they are down, {what} takes no job: start \
                 them. Only if they are gone for good, and not merely cut off from here: {repair}"
            )
        } else if silent > 0 {
            let after = replace_after.as_secs();
            let then = match self.has_spare {
                true => format!("another machine takes its seat after {after} s of silence"),
                false => "start it, or let another machine join".to_owned(),
            };
            format!("{silent} of {all} {who} is silent, and one more would stop {what}: {then}")
        } else if all < VOTERS {
            format!(
                "losing {names} stops {what}: the {who} bear a loss once {VOTERS} machines are \
                 more than workers"
            )
        } else {
            return None;
        })
    }
}

impl Machine {
    fn of(id: NodeId, machine: &directory::Machine, last: Option<&Heard>) -> Self {
        let said = recent(last);
        let seats = [Tier::Gates, Tier::Managers].into_iter().filter_map(|tier| {
            let Seat { node, is_retired, .. } = machine.seat(tier)?;
            let mut line = MachineNode::of(&tier.to_string(), node, said.map(|said| said.of(tier)));
            if is_retired {
                line.trouble = Some("it gives up its seat".to_owned());
            }
            Some(line)
        });
        let worker = said.map(|said| said.worker.as_ref());
        let works = machine.service == Service::Active || worker.flatten().is_some();
        let nodes = seats.chain(works.then(|| MachineNode::of("worker", id, worker)));
        let nodes: Vec<_> = nodes.collect();
        let state = match machine.service {
            Service::Leaving => "leaving",
            _ if said.is_none() => "silent",
            Service::Drained if works => "draining",
            _ if nodes.iter().any(|node| node.trouble.is_some()) => "unwell",
            Service::Drained => "drained",
            Service::Active => "ready",
        };
        Self {
            name: machine.name.to_string(),
            datacenter: machine.datacenter.to_string(),
            address: machine.address.of(None),
            state: state.to_owned(),
            heard_ms: last.map(|(_, ago, _)| millis(*ago)),
            // It is the machine's word, and goes to a terminal.
            build: last
                .map_or(String::new(), |(.., said)| said.build.replace(char::is_control, "")),
            nodes,
        }
    }
}

impl MachineNode {
    /// `said`: nothing if its machine is silent.
    fn of(role: &str, node: NodeId, said: Option<Option<&Vitals>>) -> Self {
        let vitals = said.flatten();
        Self {
            role: role.to_owned(),
            node: node.get(),
            leads: vitals.and_then(|of| of.group.as_ref()).is_some_and(|group| group.leads),
            work: vitals.map_or(0, |of| of.work),
            trouble: said.and_then(|vitals| match vitals {
                Some(vitals) => vitals.trouble.map(|trouble| trouble.to_string()),
                None => Some("it does not run yet".to_owned()),
            }),
        }
    }
}

fn recent(last: Option<&Heard>) -> Option<&CheckIn> {
    last.filter(|(_, ago, _)| *ago < CheckIn::SILENT_AFTER).map(|(.., said)| said)
}

fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}
