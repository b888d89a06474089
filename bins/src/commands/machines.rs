//! `machines`: the list, and what is done to one of them.

use std::io::ErrorKind;
use std::time::{Duration, Instant};

use futures_util::future::join_all;
use hyperscale_core::directory::Service;
use hyperscale_core::plan::split_port;
use hyperscale_runtime::api::view;
use reqwest::Method;
use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::access::named;
use super::remote::client;
use super::serve::PROBES;
use crate::args::{MachineAction, Machines};
use crate::client::{Client, PORT};
use crate::exit::Exit;
use crate::failure::Failure;
use crate::output;

const PATH: &str = "/v1/machines";
const PROBED_MAX: usize = 16;
const PROBED_WITHIN: Duration = Duration::from_secs(1);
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
        None => return show(&client.read(PATH).await?).await,
        Some(MachineAction::Wait { count }) => return wait(&mut client, *count).await,
        Some(MachineAction::Drain { name }) => (name, Service::Drained, "hands its load to others"),
        Some(MachineAction::Resume { name }) => (name, Service::Active, "takes load again"),
        Some(MachineAction::Remove { name }) => {
            (name, Service::Leaving, "is removed, after it has handed over what it still can")
        }
    };
    let path = format!("{PATH}/{}/service", named(name)?);
    // Afterwards the gate that is asked, or the secret that is shown, may be on its way out.
    let before: view::Machines = client.read(PATH).await?;
    let stays = |one: &&view::Machine| one.state != "leaving" && one.name != *name;
    client.call(Method::PUT, &path, Some(json!(view::Wanted { service }))).await?;
    output::line(format_args!("{name} {then}; `hyperscale machines wait` ends when that is done"))?;
    if service == Service::Leaving && before.machines.iter().filter(stays).count() < 3 {
        output::note("Fewer than three machines stay: one will carry the cluster alone.");
    }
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
            return show(&all).await;
        }
        if began.elapsed() > client.patience() {
            show(&all).await?;
            let message = format!("not settled within {} s", client.patience().as_secs());
            return Err(Failure::new(Exit::Unavailable, message));
        }
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

async fn show(all: &view::Machines) -> Result<Exit, Failure> {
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
    let silent = all.machines.iter().filter(|one| one.state == "silent").take(PROBED_MAX);
    troubles
        .chain(join_all(silent.map(diagnose)).await)
        .chain(all.warnings.clone())
        .try_for_each(|line| output::line(format_args!("! {line}")))?;
    Ok(Exit::Ok)
}

/// A gate cannot tell why a machine is silent; how its port of probes fails does.
async fn diagnose(machine: &view::Machine) -> String {
    let (host, port) = split_port(&machine.address);
    let port =
        port.and_then(|port| port.parse::<u16>().ok()).unwrap_or(PORT).saturating_add(PROBES);
    let seen = match timeout(PROBED_WITHIN, TcpStream::connect((host, port))).await {
        Ok(Ok(mut stream)) => {
            let asked = async {
                stream.write_all(b"GET /healthz HTTP/1.0\r\n\r\n").await?;
                stream.read_u8().await
            };
            match timeout(PROBED_WITHIN, asked).await {
                Ok(Ok(_)) => "answers: it runs, and does not reach this gate",
                _ => "takes connections and answers none: its process seems frozen",
            }
        }
        Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => {
            "is refused: the host seems up, and its process down"
        }
        _ => "is out of reach: the host is down, or the way to it is cut",
    };
    format!("{} is silent. From here its port {port} {seen}", machine.name)
}
