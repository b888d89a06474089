//! What operators ask about the cluster itself: machines, tokens, policies, formats, a backup.

use std::convert::Infallible;
use std::time::Duration;

use axum::Json;
use axum::body::Body;
use axum::extract::{Path, Query};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use hyperscale_core::api::{Admin, AdminReply, CheckIn};
use hyperscale_core::directory::{Amendment, Directory, Name, Policy, Scope, Service, Token};
use hyperscale_core::ids::LogIndex;
use hyperscale_core::time::WallTime;
use serde::Deserialize;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;

use super::machines::{check_replace_after, checked_name};
use super::{Answer, Api, Problem, view};
use crate::trust::Secret;
use crate::{backup, clock};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Whose {
    tenant: Option<String>,
}

pub(super) async fn machines(api: Api) -> Answer<Json<view::Machines>> {
    let AdminReply::Survey(directory, heard) = api.ask_admin(Admin::Survey).await? else {
        return Err(Problem::unexpected().into());
    };
    let known = api.known.borrow().clone();
    let age = known.as_of.map(|as_of| clock::now().since(as_of));
    Ok(Json(view::Machines::of(&directory, &heard, known.is_true(), age)))
}

pub(super) async fn serve(api: Api, Path(machine): Path<String>, body: Body) -> Answer<StatusCode> {
    let view::Wanted { service } = api.json(body).await?;
    let roster = directory(&api).await?.roster;
    if roster.named(&machine).is_none() {
        let all = roster.machines.values().map(|one| one.name.as_str());
        return Err(unknown("machine", &machine, all));
    }
    if service == Service::Leaving && !has_heir(&api, &machine).await? {
        let detail = "no other machine that could carry the gates is heard: start one first";
        return Err(Problem::conflict("objected", "Nothing was changed", detail).into());
    }
    let who = &api.caller.name;
    tracing::info!(target: "audit", who, machine, ?service, "audit: a service is asked for");
    amend(&api, Amendment::Serve(name(&machine)?, service)).await
}

/// The ledger sees to it that another machine is listed, and cannot know whether that lives.
async fn has_heir(api: &Api, leaver: &str) -> Answer<bool> {
    let AdminReply::Survey(directory, heard) = api.ask_admin(Admin::Survey).await? else {
        return Err(Problem::unexpected().into());
    };
    let lives = heard.iter().filter(|(_, ago, _)| *ago < CheckIn::SILENT_AFTER);
    let mut machines = lives.filter_map(|(id, ..)| directory.roster.machines.get(id));
    Ok(machines.any(|one| one.is_eligible() && one.name.as_str() != leaver))
}

pub(super) async fn tokens(api: Api) -> Answer<Json<view::Tokens>> {
    let directory = directory(&api).await?;
    let tokens = directory.tokens.iter().map(|(name, token)| view::Token::of(name, token));
    Ok(Json(view::Tokens { tokens: tokens.collect() }))
}

pub(super) async fn grant(api: Api, body: Body) -> Answer<Response> {
    let view::NewToken { name: called, role, tenant, expires_in_seconds } = api.json(body).await?;
    let Some(guard) = &api.site.guard else {
        let detail = "it lets everybody in, since its file has no `[tls]`";
        return Err(Problem::conflict("unguarded", "This gate asks for no token", detail).into());
    };
    if tenant.is_some() && !Scope::Operator.covers(role) {
        return Err(Problem::bad_request("only viewers and operators belong to a tenant").into());
    }
    if called == "root" {
        return Err(Problem::bad_request("`root` is the token of a gate's file").into());
    }
    let now = clock::wall().since_1970().unwrap_or_default().as_secs();
    let expires =
        expires_in_seconds.map(|span| WallTime::from_millis((now + u64::from(span) + 1) * 1000));
    let (called, secret) = (name(&called)?, Secret::draw(guard.identity.pin()));
    let tenant = tenant.as_deref().map(name).transpose()?;
    let token = Token { hash: secret.hash(), scope: role, tenant, expires };
    let shown = view::Token { token: Some(secret.reveal()), ..view::Token::of(&called, &token) };
    let location = [(header::LOCATION, format!("/v1/tokens/{called}"))];
    amend(&api, Amendment::Grant(called, token)).await?;
    Ok((StatusCode::CREATED, location, Json(shown)).into_response())
}

pub(super) async fn revoke(api: Api, Path(token): Path<String>) -> Answer<StatusCode> {
    let tokens = directory(&api).await?.tokens;
    let Some(known) = tokens.keys().find(|name| name.as_str() == token) else {
        return Err(unknown("token", &token, tokens.keys().map(Name::as_str)));
    };
    amend(&api, Amendment::Revoke(known.clone())).await
}

pub(super) async fn policies(api: Api) -> Answer<Json<view::Policies>> {
    let Directory { policy: cluster, tenants, .. } = directory(&api).await?;
    let seen = tenants.iter().filter(|(tenant, _)| api.caller.sees(tenant));
    let tenants = seen.map(|(tenant, policy)| (tenant.to_string(), policy.clone())).collect();
    Ok(Json(view::Policies { cluster, tenants }))
}

pub(super) async fn restrict(
    api: Api,
    Query(whose): Query<Whose>,
    body: Body,
) -> Answer<StatusCode> {
    // Serde would take a list for the fields in their order.
    let fields: serde_json::Map<_, _> = api.json(body).await?;
    let policy: Policy = serde_json::from_value(fields.into())
        .map_err(|error| Problem::bad_request(error.to_string()))?;
    let tenant = whose.tenant.as_deref().map(name).transpose()?;
    amend(&api, Amendment::Restrict(tenant, policy)).await
}

pub(super) async fn settings(api: Api) -> Answer<Json<view::Settings>> {
    let replace_after_seconds = served(&api).await?.replace_after.as_secs();
    Ok(Json(view::Settings { replace_after_seconds }))
}

pub(super) async fn set(api: Api, body: Body) -> Answer<StatusCode> {
    let view::Settings { replace_after_seconds: seconds } = api.json(body).await?;
    let silence = Duration::from_secs(seconds);
    check_replace_after(silence).map_err(Problem::bad_request)?;
    served(&api).await?;
    amend(&api, Amendment::ReplaceAfter(silence)).await
}

async fn served(api: &Api) -> Answer<Directory> {
    let directory = directory(api).await?;
    if directory.roster.machines.is_empty() {
        let detail = "this cluster is run from files, and replaces no member by itself";
        return Err(Problem::conflict("no-machines", "It has no such settings", detail).into());
    }
    Ok(directory)
}

pub(super) async fn upgrade(api: Api) -> Answer<Json<view::Upgrade>> {
    poll(&api, Admin::Formats).await.map(Json)
}

pub(super) async fn finalize(api: Api) -> Answer<Json<view::Upgrade>> {
    let upgrade = poll(&api, Admin::Finalize).await?;
    if upgrade.agreed < upgrade.newest {
        let detail = upgrade.obstacles();
        return Err(Problem::conflict("not-upgraded", "Nothing was finalized", detail).into());
    }
    Ok(Json(upgrade))
}

async fn poll(api: &Api, asked: Admin) -> Answer<view::Upgrade> {
    let roster = directory(api).await?.roster;
    match api.ask_admin(asked).await? {
        AdminReply::Formats(agreed, readers) => Ok(view::Upgrade::of(agreed, &readers, &roster)),
        _ => Err(Problem::unexpected().into()),
    }
}

pub(super) async fn backup(api: Api) -> Answer<Response> {
    let place = api.intake.uploads.take(&api.caller.name, 1).ok_or_else(Problem::too_busy)?;
    let AdminReply::Backup(ledger, format, archives) = api.ask_admin(Admin::Backup).await? else {
        return Err(Problem::unexpected().into());
    };
    let ((sender, pieces), shelf) = (mpsc::channel(1), api.gate.files().clone());
    tokio::task::spawn_blocking(move || {
        let _held = place;
        let mut all = backup::pieces((ledger, format), archives, shelf).map(Ok::<_, Infallible>);
        all.try_for_each(|piece| sender.blocking_send(piece))
    });
    let kind = [(header::CONTENT_TYPE, "application/octet-stream")];
    Ok((kind, Body::from_stream(ReceiverStream::new(pieces))).into_response())
}

/// With everything that was committed before.
pub(super) async fn directory(api: &Api) -> Answer<Directory> {
    match api.ask_admin(Admin::Directory(LogIndex::default())).await? {
        AdminReply::Directory(directory) => Ok(*directory),
        _ => Ok(Directory::default()),
    }
}

pub(super) async fn amend(api: &Api, amendment: Amendment) -> Answer<StatusCode> {
    api.ask_admin(Admin::Amend(Box::new(amendment))).await.map(|_| StatusCode::NO_CONTENT)
}

pub(super) fn name(text: &str) -> Answer<Name> {
    checked_name(text).map_err(|why| Problem::bad_request(why).into())
}

fn unknown<'a>(what: &str, name: &str, all: impl Iterator<Item = &'a str>) -> Box<Problem> {
    let some: Vec<_> = all.take(20).collect();
    let detail = format!("there is no {what} `{name}` among [{}]", some.join(", "));
    Problem::new(StatusCode::NOT_FOUND, "no-such-name", "Nothing was changed", detail).into()
}
