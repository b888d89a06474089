//! Values that workflows hand on: `${login.token}` in one that comes after `login`.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use crate::ids::WorkflowIx;
use crate::limits;
use crate::plan::expression::{Expression, Known, Term};
use crate::plan::peak::bit;
use crate::plan::{Piece, Plan, PlanError, Rule, Step, Taken, Workflow};

use super::at::At;

/// Values of other workflows that a flow may ask for, and those that it did.
#[derive(Default)]
pub(super) struct Others<'a> {
    /// What each captures or sets.
    names: Vec<(&'a str, Vec<&'a str>)>,
    /// What was asked for, in the order of its places.
    taken: RefCell<Vec<(&'a str, &'a str)>>,
}

impl<'a> Others<'a> {
    /// Of workflows with the names of their values.
    pub(super) fn new(names: Vec<(&'a str, Vec<&'a str>)>) -> Self {
        Self { names, taken: RefCell::default() }
    }

    /// A value of another workflow, which is taken from now on.
    pub(super) fn take(&self, name: &str) -> Option<Known> {
        let (workflow, value) = name.split_once('.')?;
        let (workflow, values) = self.names.iter().find(|(known, _)| *known == workflow)?;
        let wanted = (*workflow, *values.iter().find(|known| **known == value)?);
        let mut taken = self.taken.borrow_mut();
        let place = taken.iter().position(|known| *known == wanted).unwrap_or_else(|| {
            taken.push(wanted);
            taken.len().saturating_sub(1)
        });
        u16::try_from(place).ok().map(Known::Given)
    }

    /// All of them, as they are written.
    pub(super) fn all(&self) -> impl Iterator<Item = String> {
        self.names.iter().flat_map(|(workflow, values)| {
            values.iter().map(move |value| format!("{workflow}.{value}"))
        })
    }

    /// What was asked for.
    pub(super) fn taken(self) -> Vec<(&'a str, &'a str)> {
        self.taken.into_inner()
    }
}

/// What was lowered of a workflow beside what the plan keeps: the slots of its values, and what it
/// takes.
pub(super) type Links<'a> = (BTreeMap<&'a str, u16>, Vec<(&'a str, &'a str)>);

/// Writes down who hands on what to whom.
pub(super) fn link(
    workflows: &mut [Workflow],
    links: &[Links<'_>],
    at: &At<'_>,
) -> Result<(), PlanError> {
    for (place, (_, taken)) in links.iter().enumerate() {
        for (of, value) in taken {
            let from = workflows.iter().position(|workflow| workflow.name == *of);
            let slot =
                from.and_then(|from| links.get(from)).and_then(|(slots, _)| slots.get(value));
            let (Some(from), Some(slot)) = (from, slot) else { continue };
            let Some(giver) = workflows.get_mut(from) else { continue };
            let known = giver.hands_on.iter().position(|handed| handed == slot);
            let handed = known.unwrap_or(giver.hands_on.len());
            let too_many = |_| {
                let message = format!("it hands on more than {} values", limits::HANDED_MAX);
                at.key(of).error(message)
            };
            if known.is_none() {
                giver.hands_on.push(*slot).map_err(too_many)?;
            }
            let number = |place: usize| u16::try_from(place).unwrap_or(u16::MAX);
            let taken = Taken { workflow: WorkflowIx::new(number(from)), place: number(handed) };
            if let Some(taker) = workflows.get_mut(place) {
                let message = format!("it takes more than {} values", limits::HANDED_MAX);
                taker.takes.push(taken).map_err(|_| at.key(&taker.name).error(message))?;
            }
        }
    }
    Ok(())
}

/// What must hold of values that are handed on, whoever made the plan.
pub(super) fn verify(plan: &Plan, at: &At<'_>) -> Result<(), PlanError> {
    let handed: usize = plan.workflows.iter().map(|workflow| workflow.hands_on.len()).sum();
    let most = limits::HANDED_ALL_MAX;
    at.ensure(handed <= most, format_args!("{handed} values are handed on, at most {most}"))?;
    for workflow in &plan.workflows {
        let at = at.key(&workflow.name);
        let known = workflow.hands_on.iter().all(|slot| *slot < workflow.captures);
        at.ensure(known, "it hands on what it does not have")?;
        let secret = secretive(workflow);
        if workflow.hands_on.iter().any(|slot| secret.contains(slot)) {
            let error = at.error("a value that others take holds a secret, and would be journaled");
            return Err(error.with_hint("write `${secret.NAME}` where it is needed"));
        }
        for taken in &workflow.takes {
            let from = plan.workflows.get(usize::from(taken.workflow.get()));
            let is_there = from.is_some_and(|from| usize::from(taken.place) < from.hands_on.len());
            at.ensure(is_there, "it takes what nobody hands on")?;
            let name = from.map_or("?", |from| from.name.as_str());
            if !comes_after(plan, workflow, taken.workflow) {
                let error =
                    at.error(format_args!("it takes a value of `{name}` and may run before"));
                return Err(error.with_hint(format!("write `after: [{name}]`")));
            }
            let message = "values are handed on within one datacenter, and the plan has several";
            at.ensure(plan.datacenters.count() == 1, message)?;
        }
    }
    Ok(())
}

/// Slots that hold a secret, or what was made of one.
fn secretive(workflow: &Workflow) -> BTreeSet<u16> {
    let mut slots = BTreeSet::new();
    let tells = |of: &Expression, slots: &BTreeSet<u16>| {
        of.0.iter().any(|term| {
            let copies = |slot: &u16| slots.contains(slot);
            matches!(term, Term::Secret(_))
                || matches!(term, Term::Known(Known::Captured(slot)) if copies(slot))
        })
    };
    // Twice, since a loop carries what is set to the steps before.
    for step in workflow.flow.iter().chain(&workflow.flow) {
        if let Step::Set(values) = step {
            for (slot, text) in values {
                let copies =
                    |piece: &Piece| matches!(piece, Piece::Captured(of) if slots.contains(of));
                if text.0.iter().any(copies) || text.expressions().any(|of| tells(of, &slots)) {
                    slots.insert(*slot);
                }
            }
        } else if let Step::Block(block) = step
            && let Rule::ForEach { list, slot } = &block.rule
            && tells(list, &slots)
        {
            slots.insert(*slot);
        }
    }
    slots
}

/// Whether a workflow starts only once another has ended.
fn comes_after(plan: &Plan, workflow: &Workflow, other: WorkflowIx) -> bool {
    let (mut before, mut open) = (0, vec![workflow]);
    while let Some(next) = open.pop() {
        for ix in next.after.iter().map(|ix| usize::from(ix.get())) {
            open.extend(plan.workflows.get(ix).filter(|_| before & bit(ix) == 0));
            before |= bit(ix);
        }
    }
    before & bit(usize::from(other.get())) != 0
}
