//! `machines`: the list, and what is done to one of them.

use std::time::{Duration, Instant};

use hyperscale_core::directory::Service;
use hyperscale_runtime::api::view;
use reqwest::Method;
use serde_json::json;

use super::access::named;
use super::remote::client;
use crate::args::{MachineAction, Machines};
use crate::client::Client;
use crate::exit::Exit;
use crate::failure::Failure;
use crate::output;

const PATH: &str = "/v1/machines";
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// A machine that is well speaks every second: one that was killed a moment ago is not waited out
/// until it counts as silent.
const HEARD_WITHIN: Duration = Duration::from_millis(1500);

pub(super) async fn perform(args: &Machines) -> Result<Exit, Failure> {
    let mut client = client(&args.remote)?;
    let (name, service, then) = match &args.action {
        None if args.json => {
            return output::json(&client.read::<view::Machines>(PATH).await?).map(|()| Exit::Ok);
        }
        None => return show(&client.read(PATH).await?),
        Some(MachineAction::Wait { count }) => return wait(&mut client, *count).await,
        Some(MachineAction::Drain { name }) => (name, Service::Drained, "hands its load to others"),
        Some(MachineAction::Resume { name }) => (name, Service::Active, "takes load again"),
        Some(MachineAction::Remove { name }) => {
            (name, Service::Leaving, "is removed, after it has handed over what it still can")
        }
    };
    let path = format!("{PATH}/{}/service", named(name)?);
    client.call(Method::PUT, &path, Some(json!(view::Wanted { service }))).await?;
    output::line(format_args!("{name} {then}; `hyperscale machines wait` ends when that is done"))?;
    Ok(Exit::Ok)
}

/// Only what machines have said since the command began counts.
async fn wait(client: &mut Client, count: usize) -> Result<Exit, Failure> {
    let began = Instant::now();
    loop {
        let within = began.elapsed().min(HEARD_WITHIN);
        let all: view::Machines = client.read(PATH).await?;
        let is_heard =
            |one: &view::Machine| one.heard_ms.is_some_and(|ms| Duration::from_millis(ms) < within);
        if all.settled && all.machines.len() >= count && all.machines.iter().all(is_heard) {
            return show(&all);
        }
        if began.elapsed() > client.patience() {
            show(&all)?;
            let message = format!("not settled within {} s", client.patience().as_secs());
            return Err(Failure::new(Exit::Unavailable, message));
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

fn show(all: &view::Machines) -> Result<Exit, Failure> {
    if all.machines.is_empty() {
        output::note("This cluster is run from files: `hyperscale cluster` shows its nodes.");
        return Ok(Exit::Ok);
    }
    let rows = all.machines.iter().map(|one| {
        let state = match one.heard_ms.filter(|_| one.state == "silent") {
            Some(ms) => format!("silent for {} s", ms / 1000),
            None => one.state.clone(),
        };
        let nodes =
            one.nodes.iter().map(|view::MachineNode { role, node, leads, work, .. }| match *work {
                _ if *leads => format!("{role} n{node} (leads)"),
                1.. if role == "worker" => format!("{role} n{node} (runs: {work})"),
                _ => format!("{role} n{node}"),
            });
        let nodes = nodes.collect::<Vec<_>>().join(", ");
        [
            one.name.clone(),
            state,
            one.datacenter.clone(),
            one.address.clone(),
            one.build.clone(),
            nodes,
        ]
    });
    output::table(["NAME", "STATE", "DATACENTER", "ADDRESS", "VERSION", "NODES"], rows)?;
    let troubles = all.machines.iter().flat_map(|one| {
        let told = |of: &view::MachineNode| {
            Some(format!("{} of {}: {}", of.role, one.name, of.trouble.as_ref()?))
        };
        one.nodes.iter().filter_map(told)
    });
    troubles
        .chain(all.warnings.clone())
        .try_for_each(|line| output::line(format_args!("! {line}")))?;
    Ok(Exit::Ok)
}
