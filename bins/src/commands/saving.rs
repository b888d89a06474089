//! `cluster backup` and `debug bundle`: what a cluster has, as a file.

use std::io::{BufReader, Write as _};
use std::path::Path;
use std::time::{Duration, SystemTime};

use futures_util::future::join_all;
use hyperscale_core::plan::split_port;
use hyperscale_runtime::api::view;
use hyperscale_runtime::summary::rfc3339;
use hyperscale_runtime::{backup, trust};
use reqwest::Method;
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use super::remote::client;
use crate::args::Remote;
use crate::client::{Access, Client};
use crate::exit::Exit;
use crate::failure::Failure;
use crate::output;

/// A bundle is wanted when things do not answer.
const PART_WITHIN: Duration = Duration::from_secs(8);
/// Machines whose metrics a bundle has; the oldest, which have the seats.
const MACHINES_MAX: usize = 32;

/// The file has its name once it is whole and was read again.
pub(super) async fn backup(remote: &Remote, path: &Path) -> Result<Exit, Failure> {
    let mut file = draft(path)?;
    let mut response = client(remote)?.call(Method::GET, "/v1/backup", None).await?;
    let broken =
        |error: reqwest::Error| Failure::other(format!("no backup: {}", trust::explained(&error)));
    while let Some(piece) = response.chunk().await.map_err(broken)? {
        file.write_all(&piece).map_err(failed(path))?;
    }
    let read = file.reopen().and_then(|file| backup::read(BufReader::new(file), None));
    let jobs = read.map_err(failed(path))?.ledger.jobs().count();
    keep(file, path)?;
    output::line(format_args!(
        "{}: {jobs} jobs; it has the plans of those that run, secrets and all",
        path.display()
    ))?;
    Ok(Exit::Ok)
}

/// What cannot be had is there as its error.
pub(super) async fn bundle(remote: &Remote, path: &Path) -> Result<Exit, Failure> {
    let mut file = draft(path)?;
    let patience = Some(remote.timeout.map_or(PART_WITHIN, Duration::from_secs));
    let client = Client::new(Access { patience, ..Access::of(remote)? })?;
    let parts = ["cluster", "machines", "jobs", "policy"].map(|part| (part, client.clone())).map(
        async |(part, mut client)| {
            let read = client.read::<Value>(&format!("/v1/{part}")).await;
            (part.to_owned(), read.unwrap_or_else(|failure| json!({ "error": failure.message })))
        },
    );
    let mut bundle = Value::Object(join_all(parts).await.into_iter().collect());
    let machines = serde_json::from_value::<view::Machines>(bundle["machines"].clone());
    let machines = machines.map(|all| all.machines).unwrap_or_default();
    let http = trust::client_of_gates(trust::Anchor::default()).map_err(Failure::other)?;
    let http = http.timeout(PART_WITHIN).build().map_err(Failure::other)?;
    let probed = machines.iter().take(MACHINES_MAX).map(async |one| {
        let port = split_port(&one.address).1.unwrap_or_default();
        let place =
            format!("{}{}", one.address.trim_end_matches(port), port.parse().unwrap_or(0) + 3);
        let text = async |path| {
            let text =
                async { http.get(format!("http://{place}/{path}")).send().await?.text().await };
            text.await.unwrap_or_else(|error| trust::explained(&error))
        };
        (
            one.name.clone(),
            json!({ "readyz": text("readyz").await, "metrics": text("metrics").await }),
        )
    });
    bundle["probes"] = Value::Object(join_all(probed).await.into_iter().collect());
    bundle["taken_at"] = rfc3339(SystemTime::now()).into();
    bundle["version"] = env!("CARGO_PKG_VERSION").into();
    file.write_all(format!("{bundle:#}\n").as_bytes()).map_err(failed(path))?;
    keep(file, path)?;
    output::line(format_args!("{}: add the logs of the machines in question", path.display()))?;
    Ok(Exit::Ok)
}

/// A private file beside that one.
fn draft(path: &Path) -> Result<NamedTempFile, Failure> {
    NamedTempFile::new_in(path.parent().unwrap_or(Path::new("."))).map_err(failed(path))
}

fn keep(file: NamedTempFile, path: &Path) -> Result<(), Failure> {
    file.as_file().sync_all().map_err(failed(path))?;
    file.persist(path).map(drop).map_err(|error| failed(path)(error.error))
}

fn failed(path: &Path) -> impl Fn(std::io::Error) -> Failure {
    move |error| Failure::other(format!("{}: {error}", path.display()))
}
