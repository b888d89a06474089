//! What a cluster has committed about itself: its machines, who may use it, and for what. It is a
//! part of the gates' ledger, and empty in a cluster of files until somebody adds a token or a
//! policy.
//!
//! In: committed [`Amendment`]s; one that is objected to changes nothing. It holds no secret, only
//! hashes. Does not do: decide who gets a seat (`gate/autopilot`), or look at a clock.

mod access;
mod amendment;
mod roster;

use std::time::Duration;

use serde::{Deserialize, Serialize};

pub use access::{Name, Policy, Scope, SecretHash, Token};
pub use amendment::{Amendment, Objection, Step};
pub use roster::{Address, Machine, Roster, Seat, Service, Tier};

use crate::bounded::BoundedMap;
use crate::ids::{LogIndex, NodeId};
use crate::limits::{DATACENTERS_MAX, DIRECTORY_BYTES_MAX, MACHINES_MAX, POLICIES_MAX, TOKENS_MAX};
use crate::plan::{TargetList, TargetRule, Targets};
use crate::wire::codec;

/// Bytes that are left for seats and numbers when nothing else is taken any more.
const RESERVED_BYTES: usize = 32 << 10;
/// Of a name that is taken, so much stands before the number that makes it unique.
const STEM_BYTES: usize = 40;

/// The directory.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Directory {
    /// The entry that changed it last.
    pub version: LogIndex,
    /// The machines.
    pub roster: Roster,
    /// A machine that is silent for so long loses its seats to another.
    pub replace_after: Duration,
    /// By which secret each machine is known.
    secrets: BoundedMap<SecretHash, NodeId, MACHINES_MAX>,
    /// The tokens of the API.
    pub tokens: BoundedMap<Name, Token, TOKENS_MAX>,
    /// What holds for all jobs together.
    pub policy: Policy,
    /// What holds for those of one tenant, besides.
    pub tenants: BoundedMap<Name, Policy, POLICIES_MAX>,
}

impl Directory {
    /// That of a new cluster with the policies of this one: one machine, which has both seats.
    ///
    /// # Errors
    /// There is no room for it.
    pub fn founded(
        &self,
        index: LogIndex,
        (machine, secret): (Machine, SecretHash),
        replace_after: Duration,
    ) -> Result<Self, Objection> {
        let (policy, tenants) = (self.policy.clone(), self.tenants.clone());
        let mut new = Self { policy, tenants, replace_after, ..Self::default() };
        new.apply(index, &Amendment::Join(machine, secret))?;
        let founder = new.roster.last;
        new.steer(founder, Step::Seat(Tier::Gates))?;
        new.steer(founder, Step::Seat(Tier::Managers))?;
        Ok(new)
    }

    /// The machine that has a secret.
    pub fn machine(&self, secret: &SecretHash) -> Option<NodeId> {
        self.secrets.get(secret).copied()
    }

    /// Where a tenant's load may go. `built_in` and the cluster's own ports are denied, but for
    /// what its policy allows in the same words.
    pub fn targets(&self, tenant: &Name, built_in: &[TargetRule]) -> Targets {
        let own = self.roster.seats(Tier::Gates, "").flat_map(|(_, Machine { address, .. })| {
            let ports = (address.port, address.port_of(Some(Tier::Managers)));
            TargetRule::of_machine(&address.host, ports)
        });
        let mut first = TargetList::default();
        for rule in built_in.iter().cloned().chain(own) {
            if !self.policy.targets.allow.contains(&rule) && !first.deny.contains(&rule) {
                // More gates than a group has would not fit.
                let _ = first.deny.push(rule);
            }
        }
        let policies = [&self.policy].into_iter().chain(self.tenants.get(tenant));
        let lists = [first].into_iter().chain(policies.map(|policy| policy.targets.clone()));
        let lists: Vec<_> = lists.filter(|list| *list != TargetList::default()).collect();
        Targets { lists: lists.try_into().unwrap_or_default(), exempt: None }
    }

    /// Takes the committed amendment at `index`.
    ///
    /// # Errors
    /// Why nothing changed.
    pub fn apply(&mut self, index: LogIndex, amendment: &Amendment) -> Result<(), Objection> {
        let mut next = self.clone();
        next.amend(amendment)?;
        let most = codec::length(self).max(DIRECTORY_BYTES_MAX - RESERVED_BYTES);
        if !matches!(amendment, Amendment::Steer(..)) && codec::length(&next) > most {
            return Err(Objection::Full);
        }
        if next.roster != self.roster {
            next.roster.version = index;
        }
        *self = Self { version: index, ..next };
        Ok(())
    }

    fn amend(&mut self, amendment: &Amendment) -> Result<(), Objection> {
        match amendment.clone() {
            Amendment::Join(_, secret) if self.machine(&secret).is_some() => {}
            // A token that became a machine's secret would outlive its revocation.
            Amendment::Join(_, secret) if self.tokens.values().any(|of| of.hash == secret) => {
                return Err(Objection::Taken);
            }
            Amendment::Join(machine, secret) => self.join(machine, secret)?,
            Amendment::Move(id, address) => self.machine_mut(id)?.address = address,
            Amendment::Serve(name, service) => self.serve(&name, service)?,
            Amendment::Grant(name, token) => match self.tokens.get(&name) {
                Some(known) if known.hash == token.hash => {}
                Some(_) => return Err(Objection::Taken),
                None => drop(self.tokens.insert(name, token).or(Err(Objection::Full))?),
            },
            Amendment::Revoke(name) => drop(self.tokens.remove(&name).ok_or(Objection::Unknown)?),
            Amendment::Restrict(None, policy) => self.policy = policy,
            Amendment::Restrict(Some(tenant), policy) if policy == Policy::default() => {
                self.tenants.remove(&tenant);
            }
            Amendment::Restrict(Some(tenant), policy) => {
                self.tenants.insert(tenant, policy).or(Err(Objection::Full))?;
            }
            Amendment::Steer(seen, id, step) if seen == self.roster.version => {
                self.steer(id, step)?
            }
            Amendment::Steer(..) => return Err(Objection::Overtaken),
            Amendment::ReplaceAfter(silence) => self.replace_after = silence,
        }
        Ok(())
    }

    fn join(&mut self, mut machine: Machine, secret: SecretHash) -> Result<(), Objection> {
        let id = self.number();
        let stem = machine.name.get(..STEM_BYTES).unwrap_or(&machine.name).to_owned();
        for count in 2..=MACHINES_MAX {
            if self.roster.named(&machine.name).is_none() {
                break;
            }
            machine.name = Name::truncated(&format!("{stem}-{count}"));
        }
        let has_room = self.roster.machines.insert(id, machine).is_ok()
            && self.secrets.insert(secret, id).is_ok();
        let has_room = has_room && self.roster.datacenters().len() <= DATACENTERS_MAX;
        if has_room { Ok(()) } else { Err(Objection::Full) }
    }

    fn serve(&mut self, name: &str, service: Service) -> Result<(), Objection> {
        let machine = self.machine_mut(self.roster.named(name).ok_or(Objection::Unknown)?)?;
        if machine.service == Service::Leaving && service != Service::Leaving {
            return Err(Objection::Leaving);
        }
        machine.service = service;
        let goes_on = self.roster.machines.values().any(Machine::is_eligible);
        if goes_on { Ok(()) } else { Err(Objection::Last) }
    }

    fn steer(&mut self, id: NodeId, step: Step) -> Result<(), Objection> {
        let datacenter = self.machine_mut(id)?.datacenter.clone();
        match step {
            Step::Seat(tier) => {
                let founds = self.roster.seats(tier, &datacenter).next().is_none();
                let seat = Seat { node: self.number(), founds, is_retired: false };
                *self.machine_mut(id)?.seat_mut(tier) = Some(seat);
            }
            Step::Retire(tier) => {
                self.machine_mut(id)?.seat_mut(tier).iter_mut().for_each(|of| of.is_retired = true);
            }
            Step::Unseat(tier) => *self.machine_mut(id)?.seat_mut(tier) = None,
            Step::Dissolve => {
                let all = self.roster.machines.iter_mut().map(|(_, machine)| machine);
                all.filter(|one| one.datacenter == datacenter).for_each(|one| one.manager = None);
            }
            Step::Forget => {
                self.roster.machines.remove(&id);
                self.secrets.retain(|_, machine| *machine != id);
            }
        }
        Ok(())
    }

    fn machine_mut(&mut self, id: NodeId) -> Result<&mut Machine, Objection> {
        self.roster.machines.value_mut(&id).ok_or(Objection::Unknown)
    }

    fn number(&mut self) -> NodeId {
        self.roster.last = self.roster.last.next();
        self.roster.last
    }
}
