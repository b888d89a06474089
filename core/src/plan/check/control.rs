//! Steps that are no requests: pauses, values, and blocks with steps of their own.

use crate::plan::expression::{Expression, Known, Term};
use crate::plan::raw::{RawBranch, RawJson, RawMap, RawStep, RawStop};
use crate::plan::{Block, CaptureFrom, Piece, PlanError, Record, Rule, Step, Stop, Template};

use super::around::Around;
use super::at::At;
use super::expression;
use super::required;
use super::scope::Scope;
use super::template::{Encoding, Pieces};

/// What `for_each` calls the member, if `as` does not say.
const ITEM: &str = "item";

/// Appends a step that is no request, with everything in it; false if it is one.
pub(super) fn lower<'a>(
    raw: &'a RawStep,
    around: &Around<'_>,
    scope: &mut Scope<'a>,
    at: &At<'_>,
    flow: &mut Vec<Step>,
) -> Result<bool, PlanError> {
    let none = RawStep::default;
    if let Some(think) = raw.think {
        alone(raw, RawStep { think: raw.think, ..none() }, "think", at)?;
        flow.push(Step::Think(think.0));
    } else if let Some(pace) = raw.pace {
        alone(raw, RawStep { pace: raw.pace, ..none() }, "pace", at)?;
        flow.push(Step::Pace(pace.0));
    } else if let Some(values) = &raw.set {
        alone(raw, RawStep { set: raw.set.clone(), ..none() }, "set", at)?;
        flow.push(set(values, scope, &at.key("set"))?);
    } else if let Some(records) = &raw.record {
        alone(raw, RawStep { record: raw.record.clone(), ..none() }, "record", at)?;
        flow.push(record(records, around, scope, &at.key("record"))?);
    } else if let Some(stop) = raw.stop {
        alone(raw, RawStep { stop: raw.stop, ..none() }, "stop", at)?;
        flow.push(Step::Stop(match stop {
            RawStop::Iteration => Stop::Iteration,
            RawStop::Session => Stop::Session,
            RawStop::Vu => Stop::Vu,
        }));
    } else {
        return block(raw, around, scope, at, flow);
    }
    Ok(true)
}

/// Whether a step says nothing but what belongs to `field`.
fn alone(raw: &RawStep, kept: RawStep, field: &str, at: &At<'_>) -> Result<(), PlanError> {
    if *raw == kept {
        return Ok(());
    }
    let said = |step: &RawStep| match serde_json::to_value(step) {
        Ok(serde_json::Value::Object(fields)) => fields.into_iter().map(|(name, _)| name).collect(),
        _ => Vec::new(),
    };
    let kept = said(&kept);
    let other = said(raw).into_iter().find(|name| !kept.contains(name)).unwrap_or_default();
    let message = match other.as_str() {
        "name" | "tags" | "timeout" | "headers" | "expect" | "check" | "capture" | "auth" => {
            format!("`{other}` belongs to requests, and this is a `{field}`: is a `-` missing?")
        }
        _ => format!("a step is a request or a `{field}`, not both"),
    };
    Err(at.key(field).error(message))
}

fn set<'a>(
    values: &'a RawMap<RawJson>,
    scope: &mut Scope<'a>,
    at: &At<'_>,
) -> Result<Step, PlanError> {
    let mut set = Vec::new();
    for (name, value) in values.iter() {
        let at = at.key(name);
        let text = if let RawJson::Text(text) = value {
            let mut pieces = Pieces::default();
            pieces.text(text, Encoding::AsWritten, scope, &at)?;
            pieces.template(&at)?
        } else {
            let literal = Piece::Computed(Box::new(literal(value, scope, &at)?));
            Template(at.bounded(vec![literal], "values")?)
        };
        // After its own value: `set: {n: "${n + 1}"}` counts up.
        set.push((scope.declare(name, &at)?, text));
    }
    Ok(Step::Set(at.bounded(set, "values")?))
}

fn record(
    records: &RawMap<String>,
    around: &Around<'_>,
    scope: &Scope<'_>,
    at: &At<'_>,
) -> Result<Step, PlanError> {
    let mut all = Vec::new();
    for (name, text) in records.iter() {
        let at = at.key(name);
        let known = || around.metrics.into_iter().flat_map(|metrics| metrics.iter());
        let kind = known().find(|(known, _)| *known == name).map(|(_, kind)| *kind);
        let kind = kind.ok_or_else(|| {
            let error = at.error(format_args!("unknown metric `{name}`"));
            let hint = format!("write `metrics: {{{name}: trend}}` into the plan");
            error.with_hint(hint).with_nearest(name, known().map(|(name, _)| name))
        })?;
        all.push(Record {
            name: name.to_owned(),
            kind,
            value: expression::parse(text, scope, &at)?,
        });
    }
    Ok(Step::Record(at.bounded(all, "values")?))
}

/// Whoever captures with `[*]` and goes through what was found has to say that all of it is meant.
fn first_alone(list: &Expression, flow: &[Step], at: &At<'_>) -> Result<(), PlanError> {
    let [Term::Known(Known::Captured(slot))] = &*list.0 else { return Ok(()) };
    let captures = flow.iter().filter_map(Step::request).flat_map(|request| &request.captures);
    let newest = captures.rev().find(|capture| capture.slot == *slot);
    match newest.map(|capture| (&capture.from, capture.all)) {
        Some((from @ CaptureFrom::JsonPath(path), false)) if from.is_for_many() => {
            let error = at.error("this is the first of what its `capture` finds, and no list");
            Err(error.with_hint(format!("capture `{{from: \"{path}\", all: true}}`")))
        }
        _ => Ok(()),
    }
}

/// A value as JSON, which has no holes.
fn literal(json: &RawJson, scope: &Scope<'_>, at: &At<'_>) -> Result<Expression, PlanError> {
    let mut pieces = Pieces::default();
    pieces.json(json, scope, at)?;
    let template = pieces.template(at)?;
    at.ensure(template.is_constant(), "a list or an object here has no `${..}`")?;
    Ok(Expression(at.bounded(vec![Term::Json(template.written())], "values")?))
}

/// Appends a block with its bodies; false if the step is none.
fn block<'a>(
    raw: &'a RawStep,
    around: &Around<'_>,
    scope: &mut Scope<'a>,
    at: &At<'_>,
    flow: &mut Vec<Step>,
) -> Result<bool, PlanError> {
    let kept = RawStep { flow: raw.flow.clone(), ..RawStep::default() };
    let (rule, field, kept) = if let Some(times) = raw.repeat {
        (Rule::Repeat(times), "repeat", RawStep { repeat: raw.repeat, ..kept })
    } else if let Some(text) = &raw.while_ {
        let rule = Rule::While(expression::parse(text, scope, &at.key("while"))?);
        (rule, "while", RawStep { while_: raw.while_.clone(), ..kept })
    } else if let Some(list) = &raw.for_each {
        let at = at.key("for_each");
        let list = if let RawJson::Text(text) = list {
            expression::parse(text, scope, &at)?
        } else {
            literal(list, scope, &at)?
        };
        first_alone(&list, flow, &at)?;
        let slot = scope.declare(raw.as_.as_deref().unwrap_or(ITEM), &at)?;
        let kept = RawStep { for_each: raw.for_each.clone(), as_: raw.as_.clone(), ..kept };
        (Rule::ForEach { list, slot }, "for_each", kept)
    } else if let Some(text) = &raw.if_ {
        let rule = Rule::If(expression::parse(text, scope, &at.key("if"))?);
        let kept = RawStep { if_: raw.if_.clone(), else_: raw.else_.clone(), ..kept };
        (rule, "if", kept)
    } else if let Some(name) = &raw.group {
        let path = around.group.map_or(name.clone(), |outer| format!("{outer}::{name}"));
        (Rule::Group(path), "group", RawStep { group: raw.group.clone(), ..kept })
    } else if let Some(requests) = &raw.parallel {
        alone(
            raw,
            RawStep { parallel: raw.parallel.clone(), ..RawStep::default() },
            "parallel",
            at,
        )?;
        let head = flow.len();
        flow.push(Step::Stop(Stop::Iteration));
        let bodies = vec![body(requests, around, scope, &at.key("parallel"), flow)?];
        put(flow, head, Block { rule: Rule::Parallel, bodies: at.bounded(bodies, "bodies")? });
        return Ok(true);
    } else if let Some(branches) = &raw.choose {
        alone(raw, RawStep { choose: raw.choose.clone(), ..RawStep::default() }, "choose", at)?;
        return choose(branches, around, scope, &at.key("choose"), flow).map(|()| true);
    } else {
        return Ok(false);
    };
    alone(raw, kept, field, at)?;
    let group = if let Rule::Group(path) = &rule { Some(path.clone()) } else { None };
    let around = &around.within(group.as_deref());
    let head = flow.len();
    flow.push(Step::Stop(Stop::Iteration));
    let first = required(raw.flow.as_ref(), "flow", at)?;
    let mut bodies = vec![body(first, around, scope, &at.key("flow"), flow)?];
    if let Some(second) = &raw.else_ {
        bodies.push(body(second, around, scope, &at.key("else"), flow)?);
    }
    put(flow, head, Block { rule, bodies: at.bounded(bodies, "bodies")? });
    Ok(true)
}

fn choose<'a>(
    branches: &'a [RawBranch],
    around: &Around<'_>,
    scope: &mut Scope<'a>,
    at: &At<'_>,
    flow: &mut Vec<Step>,
) -> Result<(), PlanError> {
    let head = flow.len();
    flow.push(Step::Stop(Stop::Iteration));
    let (mut weights, mut bodies) = (Vec::new(), Vec::new());
    for (place, branch) in branches.iter().enumerate() {
        let at = at.index(place);
        weights.push(branch.weight.unwrap_or(1));
        let steps = branch.flow.as_deref().unwrap_or_default();
        bodies.push(body(steps, around, scope, &at.key("flow"), flow)?);
    }
    let rule = Rule::Choose(at.bounded(weights, "bodies")?);
    put(flow, head, Block { rule, bodies: at.bounded(bodies, "bodies")? });
    Ok(())
}

/// Appends the steps of a body; how many there are.
fn body<'a>(
    steps: &'a [RawStep],
    around: &Around<'_>,
    scope: &mut Scope<'a>,
    at: &At<'_>,
    flow: &mut Vec<Step>,
) -> Result<u16, PlanError> {
    let before = flow.len();
    (around.steps)(steps, around, scope, at, flow)?;
    let length = flow.len().saturating_sub(before);
    u16::try_from(length).map_err(|_| at.error("too many steps"))
}

/// Puts a block in the place that was kept for it: its bodies are known only after it.
fn put(flow: &mut [Step], head: usize, block: Block) {
    if let Some(kept) = flow.get_mut(head) {
        *kept = Step::Block(Box::new(block));
    }
}

/// Appends the names that steps capture or set, those in blocks among them.
pub(super) fn names<'a>(steps: &'a [RawStep], out: &mut Vec<&'a str>) {
    for step in steps {
        out.extend(step.capture.iter().flat_map(|map| map.iter()).map(|(name, _)| name));
        out.extend(step.set.iter().flat_map(|map| map.iter()).map(|(name, _)| name));
        if step.for_each.is_some() {
            out.push(step.as_.as_deref().unwrap_or(ITEM));
        }
        step.bodies().for_each(|steps| names(steps, out));
    }
}
