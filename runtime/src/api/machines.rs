//! What machines ask: to be let in, once; what the roster says, every second; for certificates.
//!
//! A machine gets certificates for the nodes that the roster gives it and for no others, and the
//! authority's key only with a seat among the gates.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::Json;
use axum::body::Body;
use axum::extract::Path;
use axum::http::StatusCode;
use hyperscale_core::api::{Admin, CheckIn};
use hyperscale_core::directory::{
    Address, Amendment, Machine, Name, Objection, Roster, Scope, SecretHash, Service,
};
use hyperscale_core::ids::{ClusterId, NodeId};
use serde::{Deserialize, Serialize};

use super::admin::{amend, directory, name};
use super::{Answer, Api, Problem};
use crate::trust::{Authority, Credentials, RoleName, Subject, TrustError};

/// For so many days a machine's certificates are valid.
pub(crate) const VALID_DAYS: u32 = 90;
const CHECK_IN_EVERY: Duration = Duration::from_millis(100);
/// Below that a restart would be a loss.
const REPLACE_AFTER_MIN: Duration = Duration::from_secs(10);
const CHANGE_EVERY: Duration = Duration::from_secs(2);

/// A machine that wants in.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Joining {
    pub(crate) name: String,
    pub(crate) datacenter: String,
    pub(crate) address: Address,
    pub(crate) only_works: bool,
    /// Of the secret that it has drawn.
    pub(crate) secret: SecretHash,
}

/// It is in.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Joined {
    pub(crate) cluster: ClusterId,
    pub(crate) machine: NodeId,
    pub(crate) roster: Roster,
}

/// What it says every second.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Said {
    pub(crate) address: Address,
    /// It ends, and will not come back.
    pub(crate) leaves: bool,
    pub(crate) nodes: CheckIn,
}

/// What it needs to run its nodes.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Issued {
    pub(crate) nodes: BTreeMap<NodeId, Credentials>,
    pub(crate) authority: Option<Authority>,
}

pub(super) async fn join(api: Api, body: Body) -> Answer<(StatusCode, Json<Joined>)> {
    let (cluster, _) = *authority(&api)?;
    let Joining { name: called, datacenter, address, only_works, secret } = api.json(body).await?;
    check(&address).map_err(Problem::bad_request)?;
    let only_works = only_works || api.caller.scope == Some(Scope::JoinWorker);
    let machine = Machine::new(name(&called)?, name(&datacenter)?, address, only_works);
    let has_managers = directory(&api).await?.roster.datacenters().contains(&&machine.datacenter);
    if only_works && !has_managers {
        let detail =
            format!("`{datacenter}` has no machine yet, and its first has to be a manager");
        return Err(Problem::conflict("no-such-datacenter", "No such datacenter", detail).into());
    }
    amend(&api, Amendment::Join(machine, secret)).await?;
    let directory = directory(&api).await?;
    let machine = directory.machine(&secret).ok_or_else(Problem::unexpected)?;
    Ok((StatusCode::CREATED, Json(Joined { cluster, machine, roster: directory.roster })))
}

/// Answers with the roster, if that is newer than the machine's.
pub(super) async fn check_in(
    api: Api,
    Path(number): Path<u64>,
    body: Body,
) -> Answer<Json<Option<Roster>>> {
    authority(&api)?;
    let id = NodeId::new(number);
    let Said { address, leaves, nodes } = api.json(body).await?;
    check(&address).map_err(Problem::bad_request)?;
    let (known, version) = (api.known.borrow().clone(), nodes.version);
    let roster = &known.directory.roster;
    let machine = roster.machines.get(&id).ok_or(Problem::from(Objection::Unknown))?;
    let change = if leaves && machine.service != Service::Leaving {
        Some(Amendment::Serve(machine.name.clone(), Service::Leaving))
    } else {
        let may_move = machine.address != address && !usurps(roster, machine, &address);
        may_move.then_some(Amendment::Move(id, address))
    };
    if let Some(change) = change
        && known.is_true()
        && api.intake.has_turn(id, "change", CHANGE_EVERY)
    {
        amend(&api, change).await?;
    } else if api.intake.has_turn(id, "check-in", CHECK_IN_EVERY) {
        api.ask_admin(Admin::CheckIn(id, Box::new(nodes))).await?;
    }
    Ok(Json((roster.version > version).then(|| roster.clone())))
}

/// Who has the address of a silent machine gets its seats without the wait. So only one that holds
/// them already is believed that it has moved there, until the other moves too, or is removed.
fn usurps(roster: &Roster, mover: &Machine, to: &Address) -> bool {
    let there = roster.machines.values().filter(|one| one.address == *to && one.is_eligible());
    let mut seats = there.flat_map(|one| [(one.gate, mover.gate), (one.manager, mover.manager)]);
    mover.gate.is_none() && seats.any(|(theirs, own)| theirs.is_some() && own.is_none())
}

pub(super) async fn credentials(api: Api, Path(number): Path<u64>) -> Answer<Json<Issued>> {
    let ((cluster, authority), id) = (authority(&api)?, NodeId::new(number));
    if !api.intake.has_turn(id, "credentials", CHECK_IN_EVERY) {
        return Err(Problem::too_busy().into());
    }
    let directory = directory(&api).await?;
    let machine = directory.roster.machines.get(&id).ok_or(Problem::from(Objection::Unknown))?;
    Ok(Json(issue(authority, *cluster, id, machine).map_err(|_| Problem::unexpected())?))
}

/// The nodes that a machine runs.
pub(crate) fn nodes(id: NodeId, machine: &Machine) -> impl Iterator<Item = (RoleName, NodeId)> {
    let seats = [(RoleName::Gate, machine.gate), (RoleName::Manager, machine.manager)];
    let seats = seats.into_iter().filter_map(|(role, seat)| Some((role, seat?.node)));
    seats.chain([(RoleName::Worker, id)])
}

/// What a machine is entitled to.
pub(crate) fn issue(
    authority: &Authority,
    cluster: ClusterId,
    id: NodeId,
    machine: &Machine,
) -> Result<Issued, TrustError> {
    let nodes = nodes(id, machine).map(|(role, node)| {
        // Any other that could name an address would be a gate to curl.
        let hosts = [machine.address.host.as_str(), "localhost", "127.0.0.1"].map(str::to_owned);
        let hosts = if role == RoleName::Gate { &hosts[..] } else { &[] };
        let subject = Subject { cluster, role, node };
        Ok((node, authority.issue(subject, hosts, Authority::days(VALID_DAYS))?))
    });
    let nodes = nodes.collect::<Result<_, TrustError>>()?;
    Ok(Issued { nodes, authority: machine.gate.map(|_| authority.clone()) })
}

/// Whether others could reach a machine there.
///
/// # Errors
/// Why not.
pub fn check(address: &Address) -> Result<(), String> {
    let Address { host, port } = address;
    let is_fit = |byte: u8| byte.is_ascii_alphanumeric() || b"-.".contains(&byte);
    let is_good = match host.parse::<std::net::IpAddr>() {
        Ok(ip) => !ip.is_unspecified(),
        Err(_) => !host.is_empty() && host.bytes().all(is_fit),
    };
    if !is_good {
        return Err(format!("{host:?} is no name or address at which a machine can be reached"));
    }
    let has_room = (1..=u16::MAX - 3).contains(port);
    has_room.then_some(()).ok_or(format!("{port} is not the first of four ports"))
}

/// Whether machines may be replaced after so long a silence.
///
/// # Errors
/// Why not.
pub fn check_replace_after(silence: Duration) -> Result<(), String> {
    let why =
        || format!("--replace-after is {silence:?}, and has to be {REPLACE_AFTER_MIN:?} or more");
    (silence >= REPLACE_AFTER_MIN).then_some(()).ok_or_else(why)
}

/// A name of a machine, a datacenter, a token or a tenant.
///
/// # Errors
/// Why it is none.
pub fn checked_name(text: &str) -> Result<Name, String> {
    let is_fit = |byte: u8| byte.is_ascii_alphanumeric() || b"-._@".contains(&byte);
    let is_good =
        text.starts_with(|first: char| first.is_ascii_alphanumeric()) && text.bytes().all(is_fit);
    Name::try_from(text).ok().filter(|_| is_good).ok_or_else(|| {
        format!(
            "{text:?} is no name: up to {} letters and digits, and `-._@` after the first",
            Name::MAX
        )
    })
}

fn authority(api: &Api) -> Answer<&(ClusterId, Authority)> {
    api.site.guard.as_ref().and_then(|guard| guard.authority.as_ref()).ok_or_else(|| {
        let detail = "this cluster is run from files, not by `hyperscale serve`";
        Problem::conflict("no-machines", "No machine can join", detail).into()
    })
}

#[cfg(test)]
mod tests {
    use hyperscale_core::bounded::BoundedString;
    use hyperscale_core::directory::Seat;

    use super::*;

    #[test]
    fn a_spare_cannot_move_to_where_a_gate_is() {
        let at = |host| Address { host: BoundedString::truncated(host), port: 7400 };
        let machine = |host| Machine::new(Name::default(), Name::default(), at(host), false);
        let seat = Some(Seat { node: NodeId::new(9), founds: false, is_retired: false });
        let mut roster = Roster::default();
        roster.machines.insert(NodeId::new(1), Machine { gate: seat, ..machine("a") }).unwrap();
        assert!(usurps(&roster, &machine("b"), &at("a")));
        assert!(!usurps(&roster, &machine("b"), &at("c")));
        assert!(!usurps(&roster, &Machine { gate: seat, ..machine("b") }, &at("a")));
    }
}
