//! `token` and `policy`: who may use a cluster, and for what.

use hyperscale_core::directory::{Policy, Scope};
use hyperscale_core::plan::{TargetList, TargetRule};
use hyperscale_runtime::api::machines::checked_name;
use hyperscale_runtime::api::view;
use reqwest::Method;
use serde_json::json;

use super::remote::client;
use crate::args::{PolicyAction, Remote, Role, TokenAction};
use crate::exit::Exit;
use crate::failure::Failure;
use crate::output;

pub(super) async fn token(remote: &Remote, action: &TokenAction) -> Result<Exit, Failure> {
    let mut client = client(remote)?;
    match action {
        TokenAction::Create { name, role, tenant, expires } => {
            let expires_in_seconds =
                expires.map(|span| span.0.as_secs().try_into().unwrap_or(u32::MAX));
            let (name, role, tenant) = (name.clone(), scope(*role), tenant.clone());
            let asked = json!(view::NewToken { name, role, tenant, expires_in_seconds });
            let made = client.call(Method::POST, "/v1/tokens", Some(asked)).await?;
            let places = made.headers().get(hyperscale_runtime::api::GATES).cloned();
            let places = places
                .and_then(|of| Some(of.to_str().ok()?.to_owned()))
                .filter(|of| !of.is_empty());
            let places = places.unwrap_or_else(|| client.gates().join(","));
            let made: view::Token = made.json().await.map_err(Failure::other)?;
            output::line(made.token.unwrap_or_default())?;
            let how = if Scope::Join.covers(role) {
                format!("hyperscale serve --join {} --token TOKEN", places.replace("https://", ""))
            } else {
                format!("export HYPERSCALE_GATES={places} HYPERSCALE_TOKEN=TOKEN")
            };
            output::note(&format!("It is shown only now. To use it: {how}"));
        }
        TokenAction::List { json: true } => {
            output::json(&client.read::<view::Tokens>("/v1/tokens").await?)?
        }
        TokenAction::List { json: false } => {
            let view::Tokens { tokens } = client.read("/v1/tokens").await?;
            let rows =
                tokens.into_iter().map(|view::Token { name, role, tenant, expires_at, .. }| {
                    let (tenant, expires) =
                        (tenant.unwrap_or("all".into()), expires_at.unwrap_or("never".into()));
                    [name, role.name().to_owned(), tenant, expires]
                });
            output::table(["NAME", "ROLE", "TENANT", "EXPIRES"], rows)?;
        }
        TokenAction::Revoke { name } => {
            client.call(Method::DELETE, &format!("/v1/tokens/{}", named(name)?), None).await?;
            output::line(format_args!("{name} is revoked"))?;
        }
    }
    Ok(Exit::Ok)
}

pub(super) async fn policy(
    remote: &Remote,
    action: Option<&PolicyAction>,
) -> Result<Exit, Failure> {
    let mut client = client(remote)?;
    if let Some(PolicyAction::Set { tenant, allow, deny, max_jobs, max_vus }) = action {
        let [allow, deny] =
            [allow, deny].map(|rules| rules.clone().try_into().map_err(Failure::invalid));
        let targets = TargetList { allow: allow?, deny: deny? };
        let policy = Policy { max_jobs: *max_jobs, max_vus: *max_vus, targets };
        let tenant = tenant.as_deref().map(named).transpose()?;
        let view::Policies { cluster, mut tenants } = client.read("/v1/policy").await?;
        let before = tenant.as_ref().map_or(Some(cluster), |tenant| tenants.remove(tenant));
        let query = tenant.map_or(String::new(), |tenant| format!("?tenant={tenant}"));
        client.call(Method::PUT, &format!("/v1/policy{query}"), Some(json!(policy))).await?;
        let lifted = lifted(&before.unwrap_or_default(), &policy);
        if !lifted.is_empty() {
            output::note(&format!("A policy is replaced whole. No longer in force: {lifted}"));
        }
    }
    let view::Policies { cluster, tenants } = client.read("/v1/policy").await?;
    let tenants = tenants.into_iter().map(|(name, policy)| (format!("tenant {name}"), policy));
    let rows =
        [("cluster".to_owned(), cluster)].into_iter().chain(tenants).map(|(whose, policy)| {
            let [jobs, vus] = [policy.max_jobs, policy.max_vus]
                .map(|of| of.map_or("any".into(), |n| n.to_string()));
            [whose, jobs, vus, rules(&policy.targets.allow, "*"), rules(&policy.targets.deny, "-")]
        });
    output::table(["OF", "JOBS", "VUS", "ALLOW", "DENY"], rows)?;
    let always: Vec<_> = TargetRule::built_in().collect();
    output::note(&format!(
        "Denied unless the cluster's ALLOW names it: {}, and its own ports",
        rules(&always, "")
    ));
    Ok(Exit::Ok)
}

/// What restricted before and is not mentioned now, as the options that would bring it back.
fn lifted(before: &Policy, now: &Policy) -> String {
    let lists = |of: &Policy| [of.targets.allow.to_vec(), of.targets.deny.to_vec()];
    let lists = ["allow", "deny"].into_iter().zip(lists(before)).zip(lists(now));
    let lists = lists.filter(|(_, now)| now.is_empty()).flat_map(|((option, before), _)| {
        before.into_iter().map(move |rule| format!("--{option} '{rule}'"))
    });
    let caps = [("jobs", before.max_jobs, now.max_jobs), ("vus", before.max_vus, now.max_vus)];
    let caps = caps.into_iter().filter(|(.., now)| now.is_none());
    let caps = caps.filter_map(|(what, before, _)| Some(format!("--max-{what} {}", before?)));
    lists.chain(caps).collect::<Vec<_>>().join(" ")
}

/// A name, which can then stand in a path.
pub(super) fn named(name: &str) -> Result<String, Failure> {
    checked_name(name).map(|name| name.into_string()).map_err(|why| Failure::new(Exit::Usage, why))
}

fn rules(all: &[TargetRule], none: &str) -> String {
    let all: Vec<_> = all.iter().map(ToString::to_string).collect();
    if all.is_empty() { none.to_owned() } else { all.join(",") }
}

const fn scope(role: Role) -> Scope {
    match role {
        Role::Viewer => Scope::Viewer,
        Role::Operator => Scope::Operator,
        Role::Admin => Scope::Admin,
        Role::Join => Scope::Join,
        Role::JoinWorker => Scope::JoinWorker,
    }
}
