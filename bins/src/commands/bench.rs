//! `bench URL`: a plan of one request out of flags that `oha` and `hey` have too. It is written as
//! YAML and read back, so what runs is what `--plan` prints.

mod address;
mod habits;
mod request;

use std::path::Path;

use hyperscale_core::plan::raw::RawRate;
use hyperscale_runtime::plan_text;

use crate::args::{Bench, Request};
use crate::exit::Exit;
use crate::failure::Failure;
use crate::plan_file::PlanFile;

pub(crate) use address::Address;
pub(crate) use habits::{
    accept, content_type, count, meant, misread, rate, redirects, span, streams, timeout,
};
use request::Lines;
pub(crate) use request::scalar;

/// For how long requests arrive at a rate unless `-z` says it.
const SPAN: &str = "10s";
/// Requests unless a flag says how many or for how long.
const REQUESTS: u64 = 200;
/// The line for what has a duration: it ends then, as `wrk` and `oha` do, whatever hangs.
const STOP: &str = "    graceful_stop: 0s\n";
/// Connections unless `-c` says how many.
const CONNECTIONS: u32 = 50;
/// The same for a rate, once answers are so slow that those are all busy.
const CONNECTIONS_MAX: u32 = 1_000;

/// The plan as YAML.
///
/// # Errors
/// Flags that do not fit together, and a body that cannot be read.
pub(crate) fn plan(args: &Bench) -> Result<String, Failure> {
    let mut lines = request::lines(&args.request, "1.1")?;
    if let Some(streams) = args.parallel {
        let connection = &args.request.connection;
        if !connection.http2 && connection.http_version.as_deref() != Some("2") {
            return Err(usage("`-p` is for requests that share a connection: add `--http2`"));
        }
        lines.options.push(format!("max_streams: {streams}"));
    }
    lines.options.extend(cap(args)?);
    let pace = args.burst_delay.iter().map(|delay| format!("      - pace: {delay}\n"));
    Ok(written("bench", &lines, &executor(args)?) + &pace.collect::<String>())
}

/// The plan as it runs.
///
/// # Errors
/// As [`plan`], and what no plan may have.
pub(crate) fn plan_file(args: &Bench) -> Result<PlanFile, Failure> {
    opened(&plan(args)?)
}

/// The plan of `ping`.
///
/// # Errors
/// As [`plan_file`].
pub(crate) fn ping_file(args: &Request) -> Result<PlanFile, Failure> {
    opened(&written("ping", &request::lines(args, "auto")?, "    executor: per-vu-iterations\n"))
}

fn written(name: &str, lines: &Lines, executor: &str) -> String {
    let (options, step) = (lines.options.join("\n"), lines.step.join("\n        "));
    format!("name: {name}\n{options}\nworkflows:\n  {name}:\n{executor}    flow:\n      - {step}\n")
}

fn opened(plan: &str) -> Result<PlanFile, Failure> {
    let opened = plan_text::open_text(plan, Path::new(""), "bench").map_err(|error| {
        let hint = error.hint.map_or(String::new(), |hint| format!(", {hint}"));
        usage(format!("{}{hint}", error.message))
    });
    PlanFile::of(opened?)
}

fn executor(args: &Bench) -> Result<String, Failure> {
    let connections = args.connections.unwrap_or(CONNECTIONS);
    let connections = connections.saturating_mul(args.parallel.map_or(1, u32::from));
    let burst = args.burst_delay.as_ref().map(|_| args.burst_rate.unwrap_or(1));
    if let Some(burst) = burst.filter(|burst| args.connections.is_some() && *burst > connections) {
        return Err(usage(format!("a burst of {burst} leaves at once: write `-c {burst}`")));
    }
    let (connections, stop) = (burst.unwrap_or(connections), if args.waits { "" } else { STOP });
    if let (Some(_), Some(span)) = (args.requests, &args.duration) {
        let message = format!("`-n` says how many and `-z {span}` how long, leave one out");
        return Err(usage(message));
    }
    if let Some(rate) = args.rate.as_ref().filter(|_| !is_capped(args)) {
        let counted = args.requests.map(|requests| lasting(requests, rate)).transpose()?;
        let most = connections.max(if args.connections.is_some() { 0 } else { CONNECTIONS_MAX });
        let stop = if counted.is_some() { "" } else { stop };
        let span = counted.as_deref().or(args.duration.as_deref()).unwrap_or(SPAN);
        return Ok(format!(
            "    executor: constant-arrival-rate\n    rate: {rate}\n    duration: {span}\n    \
             pre_allocated_vus: {connections}\n    max_vus: {most}\n{stop}"
        ));
    }
    if let Some(span) = &args.duration {
        return Ok(format!(
            "    executor: constant-vus\n    vus: {connections}\n    duration: {span}\n{stop}"
        ));
    }
    let requests = args.requests.unwrap_or(REQUESTS);
    if requests == 0 {
        return Err(usage("`-n 0` asks for nothing, say how many requests"));
    }
    // More than there are requests would stand idle. However long it takes, all are sent.
    let vus = u32::try_from(requests).map_or(connections, |most| connections.min(most));
    Ok(format!(
        "    executor: shared-iterations\n    vus: {vus}\n    iterations: {requests}\n    \
         max_duration: 168h\n"
    ))
}

/// A number of requests at a rate is sent however long it takes, so the rate is a cap; unless times
/// are to count from planned starts, which only arrivals have.
const fn is_capped(args: &Bench) -> bool {
    args.requests.is_some() && !args.latency_correction
}

/// How long it takes until so many have arrived.
fn lasting(requests: u64, rate: &str) -> Result<String, Failure> {
    let RawRate { count, unit } = rate.parse().map_err(usage)?;
    let nanos = unit.map_or(1_000_000_000, |unit| unit.as_nanos());
    Ok(format!("{}ns", nanos.saturating_mul(requests.into()) / u128::from(count)))
}

fn cap(args: &Bench) -> Result<Option<String>, Failure> {
    let Some(rate) = args.rate.as_ref().filter(|_| is_capped(args)) else { return Ok(None) };
    let RawRate { count, unit } = rate.parse().map_err(usage)?;
    let nanos = unit.map_or(1_000_000_000, |unit| unit.as_nanos());
    let scaled = u128::from(count).saturating_mul(1_000_000_000);
    let whole = scaled.checked_div(nanos).filter(|_| scaled.is_multiple_of(nanos.max(1)));
    let whole = whole.filter(|whole| *whole > 0).ok_or_else(|| {
        usage(format!("with `-n`, `-q {rate}` must be whole requests a second, write `-q 1`"))
    })?;
    Ok(Some(format!("max_rps: {whole}")))
}

fn usage(message: impl std::fmt::Display) -> Failure {
    Failure::new(Exit::Usage, message)
}

#[cfg(test)]
mod tests;
