//! `cluster upgrade` and `cluster settings`: what all of a cluster agree on.

use std::time::Duration;

use hyperscale_core::format::Format;
use hyperscale_runtime::api::view;
use reqwest::Method;
use serde_json::json;

use super::remote::client;
use crate::args::Remote;
use crate::exit::Exit;
use crate::failure::Failure;
use crate::output;

pub(super) async fn show(remote: &Remote, finalize: bool, json: bool) -> Result<Exit, Failure> {
    let mut client = client(remote)?;
    if finalize {
        client.call(Method::POST, "/v1/upgrade/finalize", None).await?;
    }
    let upgrade: view::Upgrade = client.read("/v1/upgrade").await?;
    if json {
        return output::json(&upgrade).map(|()| Exit::Ok);
    }
    let told = |format: Option<Format>| format.map_or("?".to_owned(), |of| of.to_string());
    let rows = upgrade.readers.iter().map(|one| {
        let machine = one.machine.clone().unwrap_or_else(|| "-".to_owned());
        [machine, format!("{} n{}", one.role, one.node), told(one.agreed), told(one.newest)]
    });
    output::table(["MACHINE", "NODE", "WRITES", "READS UP TO"], rows)?;
    let view::Upgrade { agreed, newest, .. } = upgrade;
    let is_held = upgrade.behind().next().is_some();
    output::line(match (agreed < newest, is_held) {
        (false, _) => format!("Format {agreed} is final: no build that reads less can come back."),
        (true, true) => format!("Format {agreed} is written, so older builds can come back."),
        (true, false) => format!(
            "All read format {newest}. `hyperscale cluster upgrade --finalize` has them write it; \
             until then older builds can come back."
        ),
    })?;
    if is_held {
        output::line(format_args!("! {}", upgrade.obstacles()))?;
    }
    Ok(Exit::Ok)
}

pub(super) async fn settings(
    remote: &Remote,
    replace_after: Option<Duration>,
    json: bool,
) -> Result<Exit, Failure> {
    let mut client = client(remote)?;
    if let Some(silence) = replace_after {
        let settings = view::Settings { replace_after_seconds: silence.as_secs() };
        client.call(Method::PUT, "/v1/settings", Some(json!(settings))).await?;
    }
    let settings: view::Settings = client.read("/v1/settings").await?;
    match json {
        true => output::json(&settings)?,
        false => output::line(format_args!("replace-after  {}s", settings.replace_after_seconds))?,
    }
    Ok(Exit::Ok)
}
