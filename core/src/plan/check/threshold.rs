//! Thresholds: `metric{workflow:browse,step:items}` and a list of expressions; also any tag of
//! steps, of `http_reqs` `status:500` or `error:timeout`, of `checks` a single one.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::bounded::BoundedVec;
use crate::ids::WorkflowIx;
use crate::limits;
use crate::plan::raw::{RawMap, RawPlan};
use crate::plan::{
    Family, Metric, MetricKind, Plan, PlanError, RequestPart, Threshold, ThresholdStat, Workflow,
    threshold,
};

use super::at::At;

/// Stretches of time that thresholds may be about: windows are whole seconds, and those of hours
/// ago whole minutes.
const OVER_LEAST: Duration = Duration::from_secs(1);
const OVER_MOST: Duration = Duration::from_secs(3_600);
/// Every update of a job repeats the expressions.
const EXPRESSION_BYTES_MAX: usize = 100;
/// Totals of steps that a gate adds up in every second for the stretches of one job.
const SUMS_MAX: usize = 50_000;
/// Older windows are wider, so no stretch has many more.
const WINDOWS_MOST: u64 = 120;

pub(super) fn lower(
    raw: &RawPlan,
    metrics: &RawMap<MetricKind>,
    workflows: &[Workflow],
    at: &At<'_>,
) -> Result<BoundedVec<Threshold, { limits::THRESHOLDS_MAX }>, PlanError> {
    let mut thresholds = Vec::new();
    for (key, expressions) in raw.thresholds.iter().flat_map(|map| map.iter()) {
        let at = at.key(key);
        let selected = select(key, workflows, metrics, &at)?;
        at.ensure(!expressions.is_empty(), "there is no expression")?;
        for (place, raw) in expressions.iter().enumerate() {
            let text = &raw.expression;
            let at = at.index(place);
            let (bytes, most) = (text.len(), EXPRESSION_BYTES_MAX);
            at.ensure(
                bytes <= most,
                format_args!("it has {bytes} bytes, at most {most} are read"),
            )?;
            let metric = selected.metric;
            let limit = Threshold::new(metric, text).map_err(|message| at.error(message))?;
            let message = format_args!("`{text}` asks for what `{}` does not have", metric.name());
            let hint = format!("it has {}", metric.stats());
            at.ensure(metric.has(limit.stat), message).map_err(|error| error.with_hint(hint))?;
            share(&limit, &at)?;
            thresholds.push(Threshold {
                family: selected.family,
                own: selected.own.clone(),
                workflow: selected.workflow,
                step: selected.step.clone(),
                tags: at.bounded(selected.tags.clone(), "tags")?,
                abort_on_fail: raw.abort_on_fail,
                delay_abort_eval: raw.delay_abort_eval.map_or(Duration::ZERO, |span| span.0),
                over: raw.over.map(|span| span.0),
                ..limit
            });
        }
    }
    let thresholds = at.bounded(thresholds, "thresholds")?;
    affordable(&thresholds, workflows, at).map(|()| thresholds)
}

/// A stretch ends with every second of each workflow in it, and is added up from all their windows.
fn affordable(thresholds: &[Threshold], all: &[Workflow], at: &At<'_>) -> Result<(), PlanError> {
    let (mut sums, mut added) = (0usize, BTreeSet::new());
    for threshold in thresholds {
        let Some(over) = threshold.over else { continue };
        let own = threshold.workflow.and_then(|ix| all.get(usize::from(ix.get())));
        let meant = own.map_or(all, std::slice::from_ref);
        let steps: usize = meant.iter().map(|of| of.requests().count().saturating_add(1)).sum();
        let is_counted = threshold.metric.kind() == MetricKind::Counter;
        let is_new = added.insert((threshold.workflow, over, is_counted));
        let windows = if is_new { over.as_secs().min(WINDOWS_MOST) } else { 0 };
        let each = usize::try_from(windows).unwrap_or(usize::MAX).saturating_add(1);
        sums = sums.saturating_add(meant.len().saturating_mul(steps).saturating_mul(each));
    }
    let message = format_args!(
        "for those with `over` a gate would add up {sums} totals of steps in every second, at most \
         {SUMS_MAX} are possible"
    );
    let hint = "give them a `{workflow:NAME}` and the same `over`, or a shorter one";
    at.ensure(sums <= SUMS_MAX, message).map_err(|error| error.with_hint(hint))
}

/// A limit for a share of all samples is one that shares can reach.
fn share(limit: &Threshold, at: &At<'_>) -> Result<(), PlanError> {
    let is_share = limit.metric.kind() == MetricKind::Rate && limit.stat == ThresholdStat::Rate;
    if !is_share || limit.bound_micro <= 1_000_000 {
        return Ok(());
    }
    let error = at.error(format_args!("`{}` is from 0 to 1", limit.metric.name()));
    Err(error.with_hint("5 % is `0.05`"))
}

struct Selected {
    metric: Metric,
    family: Family,
    own: Option<String>,
    workflow: Option<WorkflowIx>,
    step: Option<String>,
    tags: Vec<(String, String)>,
}

fn select(
    key: &str,
    workflows: &[Workflow],
    own: &RawMap<MetricKind>,
    at: &At<'_>,
) -> Result<Selected, PlanError> {
    let (name, selectors) = match key.split_once('{') {
        None => (key, ""),
        Some((name, rest)) => {
            let closed = rest.strip_suffix('}').ok_or_else(|| at.error("`{` is not closed"))?;
            (name, closed)
        }
    };
    let name = name.trim();
    let own = || own.iter();
    let kind = own().find(|(known, _)| *known == name).map(|(_, kind)| Metric::Own(*kind));
    let (family, plain) = Family::of_name(name);
    let metric = Metric::from_name(&plain).or(kind).ok_or_else(|| {
        let names = Metric::ALL.iter().map(|metric| metric.name());
        let names = names.chain(own().map(|(name, _)| name));
        at.error(format_args!("unknown metric `{name}`")).with_nearest(name, names)
    })?;
    let own = kind.map(|_| name.to_owned());
    let (workflow, step, tags) = (None, None, Vec::new());
    let mut selected = Selected { metric, family, own, workflow, step, tags };
    for selector in selectors.split(',').filter(|_| !selectors.trim().is_empty()) {
        let Some((tag, value)) = selector.split_once(':') else {
            let error = at.error(format_args!("`{}` selects nothing", selector.trim()));
            return Err(error.with_hint("write `workflow:name` or `step:name`"));
        };
        let (tag, value) = (tag.trim(), value.trim());
        if let Some(part) = RequestPart::parse(tag, value) {
            let part = part.map_err(|message| at.error(message))?;
            selected.metric = part_of(selected.metric, part, at)?;
            continue;
        }
        match tag {
            "workflow" | "scenario" if selected.workflow.is_none() => {
                selected.workflow = Some(workflow_of(value, workflows, at)?);
            }
            "step" | "name" if selected.step.is_none() => selected.step = Some(value.to_owned()),
            "workflow" | "scenario" | "step" | "name" => {
                return Err(at.error(format_args!("`{tag}` is selected twice")));
            }
            _ => selected.tags.push((tag.to_owned(), value.to_owned())),
        }
    }
    Ok(selected)
}

fn part_of(metric: Metric, part: RequestPart, at: &At<'_>) -> Result<Metric, PlanError> {
    if let Some(other) = metric.part() {
        return Err(at.error(format_args!("`{other}` and `{part}` are counted apart, choose one")));
    }
    if metric == Metric::HttpReqs {
        return Ok(Metric::HttpReqsOf(part));
    }
    let message = format_args!("`{}` is not counted by `{part}`", metric.name());
    Err(at.error(message).with_hint(format!("write `http_reqs{{{part}}}`")))
}

fn workflow_of(name: &str, workflows: &[Workflow], at: &At<'_>) -> Result<WorkflowIx, PlanError> {
    let found = workflows.iter().position(|workflow| workflow.name == name);
    let index = found.and_then(|index| u16::try_from(index).ok()).map(WorkflowIx::new);
    index.ok_or_else(|| {
        let names = workflows.iter().map(|workflow| workflow.name.as_str());
        at.error(format_args!("unknown workflow `{name}`")).with_nearest(name, names)
    })
}

/// What must hold of thresholds, whoever made them.
pub(super) fn verify(plan: &Plan, at: &At<'_>) -> Result<(), PlanError> {
    for threshold in &plan.thresholds {
        let key = threshold::key(plan, threshold);
        let at = at.key(&key);
        let known = |index: WorkflowIx| usize::from(index.get()) < plan.workflows.len();
        at.ensure(threshold.workflow.is_none_or(known), "there is no such workflow")?;
        let read = threshold::parse(&threshold.text).map_err(|message| at.error(message))?;
        let same = read == (threshold.stat, threshold.op, threshold.bound_micro);
        at.ensure(same, "the expression and what was read from it differ")?;
        let metric = threshold.metric;
        at.ensure(metric.has(threshold.stat), "the metric does not have that value")?;
        if let Some(part) = metric.part() {
            at.ensure(part.is_valid(), "status codes go up from 100 to 999")?;
        }
        if let Some(over) = threshold.over {
            let at = at.key("over");
            let message = format_args!("`{}` is known of the whole run only", metric.name());
            at.ensure(metric.is_in_windows(), message)?;
            let is_fit = (OVER_LEAST..=OVER_MOST).contains(&over) && over.subsec_nanos() == 0;
            at.ensure(is_fit, "whole seconds are possible, from 1s to 1h")?;
        }
        let is_own = matches!(metric, Metric::Own(_));
        at.ensure(is_own == threshold.own.is_some(), "the metric has no name")?;
        tags(plan, threshold, &at)?;
        let Some(step) = &threshold.step else { continue };
        let per_step = format_args!("`{}` is not measured per step", metric.name());
        at.ensure(metric.is_per_step(), per_step)?;
        let workflows = plan.workflows.iter().enumerate().filter(|(place, _)| {
            threshold.workflow.is_none_or(|index| usize::from(index.get()) == *place)
        });
        let requests = workflows.flat_map(|(_, workflow)| workflow.requests());
        let names: Vec<&str> = requests.map(|request| request.name.as_str()).collect();
        if !names.contains(&step.as_str()) {
            let error = at.error(format_args!("unknown step `{step}`"));
            let some = names.iter().take(5).copied().collect::<Vec<_>>().join("`, `");
            let mut error = error.with_nearest(step, names);
            error.hint.get_or_insert(format!("there is `{some}`"));
            return Err(error);
        }
    }
    Ok(())
}

/// Tags, groups and checks that a threshold chooses must be there.
fn tags(plan: &Plan, threshold: &Threshold, at: &At<'_>) -> Result<(), PlanError> {
    let metric = threshold.metric;
    let called = threshold.own.as_deref().unwrap_or(metric.name());
    let workflows = || plan.workflows.iter();
    let requests = || workflows().flat_map(Workflow::requests);
    for (tag, value) in &threshold.tags {
        if tag == threshold::EXPECTED {
            let message = format_args!("`{called}` is not told apart by `{tag}`");
            let is_known = metric == Metric::HttpReqDuration;
            let error =
                at.error(message).with_hint("see `http_req_failed` and `http_reqs{status:2xx}`");
            is_known.then_some(()).ok_or(error)?;
            at.ensure(["true", "false"].contains(&value.as_str()), "it is `true` or `false`")?;
            continue;
        }
        let is_group = metric == Metric::GroupDuration && tag == threshold::GROUP;
        if !metric.is_per_step() && !is_group {
            let message = format_args!("`{called}` cannot be chosen by `{tag}`");
            return Err(at.error(message));
        }
        let values: Vec<&str> = match tag.as_str() {
            threshold::CHECK if !metric.is_of_checks() => {
                let message = format_args!("`{}` has no single checks", metric.name());
                return Err(at.error(message).with_hint("write `checks{check:NAME}`"));
            }
            threshold::CHECK => {
                requests().flat_map(|one| one.checks.iter()).map(|one| one.name.as_str()).collect()
            }
            threshold::GROUP => workflows().flat_map(Workflow::groups).collect(),
            _ => {
                let tagged = requests().flat_map(|request| request.tags.iter());
                tagged.filter(|(name, _)| name == tag).map(|(_, value)| value.as_str()).collect()
            }
        };
        if values.is_empty() && threshold::SELECTORS.contains(&tag.as_str()) {
            return Err(at.error(format_args!("the plan has no `{tag}`")));
        }
        if values.is_empty() {
            let names = requests().flat_map(|one| one.tags.iter()).map(|(name, _)| name.as_str());
            let what = "no request has such a tag: `tags: {NAME: VALUE}` gives it one";
            let error = at.error(format_args!("unknown selector `{tag}`, {what}"));
            return Err(error.with_nearest(tag, threshold::SELECTORS.into_iter().chain(names)));
        }
        let is_there = |known: &&str| threshold::is_tagged((tag, known), (tag, value));
        if !values.iter().any(is_there) {
            let error = at.error(format_args!("nothing has `{tag}:{value}`"));
            return Err(error.with_nearest(value, values));
        }
    }
    Ok(())
}
