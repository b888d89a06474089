//! From the raw plan to the checked plan.
//!
//! Two halves. Lowering (`data`, `workflow`, `step`, `capture`, `template`, `threshold`) turns
//! names into indexes, notations into values and fills in k6's defaults; it refuses what cannot be
//! expressed in a `Plan`: unknown names, options of another executor, what is not built.
//! `verify` then judges the plan itself: limits, zeroes, cycles, duplicates, order of captures. A
//! plan that a peer sends is judged by the second half alone, `Plan::check_again`, so a plan that
//! the first half makes is held to nothing less. Pure: no file is read and no clock.

mod around;
mod at;
mod auth;
mod body;
mod call;
mod capture;
mod control;
mod data;
mod datacenters;
mod expression;
mod flow;
pub(super) mod given;
mod http;
mod language;
pub(super) mod limit;
mod names;
mod order;
mod others;
mod placement;
mod proxy;
mod scope;
mod setup;
mod socket;
mod step;
mod template;
mod text;
mod threshold;
mod tls;
mod url;
mod verify;
mod workflow;

use super::raw::{RawGateLoss, RawMap, RawPlan, RawStep, RawWorkerLoss, Unbuilt};
use super::{
    CLEANUP_TIMEOUT, Family, MAX_REDIRECTS, Metric, OnGateLoss, OnWorkerLoss, Plan, PlanError,
    session,
};
use crate::limits;
pub(super) use at::At;
pub use call::judge_calls;

/// The checked plan that `raw` describes.
///
/// # Errors
/// The first thing that is wrong with it, with its path.
pub fn check(raw: &RawPlan) -> Result<Plan, PlanError> {
    let plan = lower(&setup::unfolded(raw)).map_err(|error| setup::placed(raw, error))?;
    Ok(setup::repeated(raw, plan))
}

fn lower(raw: &RawPlan) -> Result<Plan, PlanError> {
    let root = At::ROOT;
    refuse_unbuilt(&root, &[("script", raw.script)])?;
    let base_url = url::encoded(&socket::address(&base_url(raw, &root)?));
    url::base_url(&base_url, &root.key("base_url"))?;
    let data = data::lower(raw, &root.key("data"))?;
    // Before what uses them: a column with a wrong name is no unknown one.
    data::verify(&data, &root.key("data"))?;
    let workflows = required(raw.workflows.as_ref(), "workflows", &root)?;
    let redirects = raw.max_redirects.unwrap_or(MAX_REDIRECTS);
    let headers = http::headers(raw);
    let (headers, tags, auth) = (headers.as_ref(), raw.tags.as_ref(), raw.auth.as_ref());
    let metrics = raw.metrics.as_ref();
    for (name, _) in metrics.iter().flat_map(|metrics| metrics.iter()) {
        let message = format_args!("every plan has a metric `{name}`");
        let is_free = Metric::from_name(&Family::of_name(name).1).is_none()
            && session::metrics().all(|(known, _)| known != name);
        root.key("metrics").key(name).ensure(is_free, message)?;
    }
    let spoken = session::metrics().map(|(name, kind)| (name.to_owned(), kind));
    let known = raw.metrics.clone().unwrap_or_default().and(RawMap::from_iter(spoken));
    let shared = step::Shared { data: &data, headers, auth, tags, metrics, redirects };
    let workflows = workflow::lower(workflows, shared, &root.key("workflows"))?;
    http::discarded(raw, &workflows, &root)?;
    let thresholds = threshold::lower(raw, &known, &workflows, &root.key("thresholds"))?;
    let mut plan = Plan {
        name: raw.name.clone().unwrap_or_else(|| "plan".to_owned()),
        base_url,
        workflows,
        data,
        thresholds,
        datacenters: datacenters::lower(raw.datacenters.as_ref(), &root.key("datacenters"))?,
        placement: placement::lower(raw.placement.as_ref(), &root.key("placement"))?,
        on_worker_loss: worker_loss(raw.on_worker_loss),
        on_gate_loss: gate_loss(raw.on_gate_loss),
        seed: raw.seed.unwrap_or(0),
        index_header: raw.index_header.unwrap_or(false),
        timeout: raw.timeout.map(|span| span.0),
        retries: retries(raw.retries, limits::JOB_RETRIES),
        cleanup_timeout: raw.cleanup_timeout.map_or(CLEANUP_TIMEOUT, |span| span.0),
        http: http::lower(raw, &root)?,
        // As k6 has it, 0 is no cap.
        max_rps: raw.max_rps.filter(|cap| *cap > 0),
    };
    plan.count_rows();
    plan.check_again()?;
    Ok(plan)
}

/// The plan's; that of the first workflow where each has one of its own; or that of the first
/// request, where each says where it goes.
fn base_url(raw: &RawPlan, root: &At<'_>) -> Result<String, PlanError> {
    let workflows = || raw.workflows.iter().flat_map(RawMap::iter).map(|(_, workflow)| workflow);
    let own = workflows().map(|workflow| workflow.base_url.as_ref()).collect::<Option<Vec<_>>>();
    let first = own.and_then(|own| own.first().copied());
    if let Some(given) = raw.base_url.as_ref().or(first) {
        return Ok(given.clone());
    }
    let mut urls = Vec::new();
    let lists =
        workflows().flat_map(|workflow| [&workflow.on_start, &workflow.flow, &workflow.on_stop]);
    lists.flatten().for_each(|steps| asked(steps, &mut urls));
    let is_absolute = !urls.iter().any(|url| url.starts_with('/'));
    let origin = urls.iter().find_map(|url| url::origin(url)).filter(|_| is_absolute);
    required(origin.as_ref(), "base_url", root).cloned()
}

/// What steps ask for.
fn asked(steps: &[RawStep], out: &mut Vec<String>) {
    for step in steps {
        let urls = [&step.get, &step.post, &step.put, &step.patch, &step.delete, &step.head];
        let others = [&step.options, &step.url, &step.websocket, &step.sse, &step.grpc];
        let urls = urls.into_iter().chain(others).flatten();
        out.extend(urls.map(|url| socket::address(url)));
        step.bodies().for_each(|steps| asked(steps, out));
    }
}

/// Above what fits, `verify` refuses what fits.
fn retries(raw: Option<u64>, otherwise: u8) -> u8 {
    raw.map_or(otherwise, |number| u8::try_from(number).unwrap_or(u8::MAX))
}

fn worker_loss(raw: Option<RawWorkerLoss>) -> OnWorkerLoss {
    match raw {
        None => OnWorkerLoss::default(),
        Some(RawWorkerLoss::Replace) => OnWorkerLoss::Replace,
        Some(RawWorkerLoss::Shrink) => OnWorkerLoss::Shrink,
        Some(RawWorkerLoss::Abort) => OnWorkerLoss::Abort,
    }
}

fn gate_loss(raw: Option<RawGateLoss>) -> OnGateLoss {
    match raw {
        None => OnGateLoss::default(),
        Some(RawGateLoss::Finish) => OnGateLoss::Finish,
        Some(RawGateLoss::StopAfter(span)) => OnGateLoss::StopAfter(span),
    }
}

fn required<'a, T>(value: Option<&'a T>, name: &str, at: &At<'_>) -> Result<&'a T, PlanError> {
    let example = match name {
        "executor" => Some("constant-vus"),
        "duration" => Some("30s"),
        "rate" => Some("100/s"),
        "flow" => Some("[{get: /}]"),
        _ => None,
    };
    let hint = || example.map(|value| format!("add `{name}: {value}`"));
    value.ok_or_else(|| PlanError { hint: hint(), ..at.error(format_args!("`{name}` is missing")) })
}

fn refuse_unbuilt(at: &At<'_>, fields: &[(&str, Option<Unbuilt>)]) -> Result<(), PlanError> {
    match fields.iter().find(|(_, given)| given.is_some()) {
        Some((name, _)) => {
            let error = at.key(name).error(format_args!("`{name}` is not built yet"));
            Err(match *name {
                "env" => error.with_hint("the plan has one `env`, for `${env.NAME}` in any value"),
                "exec" => error.with_hint("write the steps into the workflow's `flow`"),
                _ => error,
            })
        }
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests;
