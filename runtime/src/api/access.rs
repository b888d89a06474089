//! Whether who asks may: by a bearer token, and by whose job it is.
//!
//! Tokens are judged by a copy of the directory. The copy counts for a second from the instant at
//! which a quorum was asked for it, so a revoked token is refused within that time, also by a gate
//! that is cut off. Only what operators need when there is no quorum goes by an older one.
//!
//! Without a guard everybody may do everything, but for web pages other than those of the gates: a
//! browser on this machine reaches a port that nobody else does.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{RawPathParams, Request, State};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use hyperscale_core::api::{Admin, AdminReply, CheckIn, Refusal, Tenant};
use hyperscale_core::directory::{Directory, Name, Scope, SecretHash};
use hyperscale_core::ids::NodeId;
use hyperscale_core::plan::split_port;
use hyperscale_core::time::Instant;
use hyperscale_core::vitals::Trouble;
use tokio::sync::watch;

use super::caller::{Caller, TENANT};
use super::edge::Visit;
use super::{Answer, Api, GATES, Problem, jobs};
use crate::clock;
use crate::trust::{RoleName, Secret};

/// A copy of the directory counts for so long.
const TRUE_FOR: Duration = Duration::from_secs(1);
/// So often it is asked for.
const ASK_EVERY: Duration = Duration::from_millis(200);
/// A request waits so long for a newer one, which is about an election.
const NEWER_WITHIN: Duration = Duration::from_secs(2);

/// What a route takes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Need {
    /// Nothing.
    Nothing,
    /// A token that covers this.
    Token(Scope),
    /// A viewer's token, as far as this gate knows.
    Glance,
    /// The secret of the machine that the path names.
    Machine,
    /// The same, as far as this gate knows.
    CheckIn,
}

/// The directory, as far as the API has it.
#[derive(Clone, Debug, Default)]
pub(super) struct Known {
    pub(super) directory: Arc<Directory>,
    /// Everything that was committed by then is in it.
    pub(super) as_of: Option<Instant>,
}

/// Whose a secret is.
struct Bearer {
    name: String,
    scope: Option<Scope>,
    tenant: Option<Name>,
    machine: Option<NodeId>,
}

/// Keeps the copy new, for ever.
pub(super) async fn keep(api: &Api, known: &watch::Sender<Known>) {
    loop {
        // First, so that machines find each other through a gate that has no quorum without them.
        if let Ok(AdminReply::Survey(directory, heard)) = api.ask_admin(Admin::Survey).await {
            let lives = heard.iter().filter(|(_, ago, _)| *ago < CheckIn::SILENT_AFTER).count();
            let all = directory.roster.machines.len();
            api.site.monitor.on_surveyed((all > 0).then(|| all.saturating_sub(lives)));
            known.send_modify(|known| known.learn(*directory));
        }
        for _ in 0..TRUE_FOR.div_duration_f32(ASK_EVERY) as u32 {
            let (asked, version) = (clock::now(), known.borrow().directory.version);
            let reply = api.ask_admin(Admin::Directory(version)).await;
            let Ok(reply) = reply else { break };
            known.send_modify(|known| {
                if let AdminReply::Directory(directory) = reply {
                    known.learn(*directory);
                }
                known.as_of = Some(asked);
            });
            tokio::time::sleep(ASK_EVERY).await;
        }
        if !known.borrow().is_true() {
            tokio::time::sleep(ASK_EVERY).await;
        }
    }
}

/// Lets a request through if its caller may, and has the audit log say who changed what.
pub(super) async fn checked(
    State((api, need)): State<(Api, Need)>,
    params: RawPathParams,
    mut request: Request,
    next: Next,
) -> Response {
    let Some(visit) = request.extensions().get::<Visit>().cloned() else {
        return Problem::unexpected().into_response();
    };
    let param = |name| params.iter().find(|(key, _)| *key == name).map(|(_, value)| value);
    let number = param("number").and_then(|number| number.parse().ok()).map(NodeId::new);
    let caller = match api.identify(request.headers(), &visit, need, number).await {
        Ok(caller) => Arc::new(caller),
        Err(problem) => return problem.into_response(),
    };
    if need != Need::Nothing {
        visit.pass.on_known();
    }
    let (method, path) = (request.method().clone(), request.uri().clone());
    let only_asks = matches!(method, Method::GET | Method::HEAD) || path.path() == jobs::CHECK;
    let is_audited = matches!(need, Need::Token(_)) && (!only_asks || path.path() == "/v1/backup");
    request.extensions_mut().insert(caller.clone());
    let api = Api { caller, ..api };
    let serve = async move |id: Option<String>| {
        let mut response = match api.allows(need, id.as_deref()).await {
            Ok(()) => next.run(request).await,
            Err(problem) => problem.into_response(),
        };
        let status = response.status().as_u16();
        // A client that is told to come again has done nothing, and may be told so very often.
        if is_audited && status != StatusCode::TOO_MANY_REQUESTS {
            let made = response.headers().get(header::LOCATION).and_then(|of| of.to_str().ok());
            let (who, from, request) = (&api.caller.name, visit.pass.from.ip(), &*visit.id);
            let what = format!("audit: {method} {path}");
            tracing::info!(target: "audit", who, %from, status, made, request, "{what}");
        }
        let gates: Vec<_> = api.gates().into_values().collect();
        if let (Some(_), Ok(gates)) = (api.caller.secret, HeaderValue::try_from(gates.join(","))) {
            response.headers_mut().insert(GATES, gates);
        }
        response
    };
    let served = serve(param("id").map(str::to_owned));
    if !is_audited {
        return served.await;
    }
    // Who hangs up must not keep what they did out of the log.
    tokio::spawn(served).await.unwrap_or_else(|_| Problem::unexpected().into_response())
}

impl Known {
    pub(super) fn is_true(&self) -> bool {
        self.as_of.is_some_and(|as_of| clock::now().since(as_of) < TRUE_FOR)
    }

    fn learn(&mut self, directory: Directory) {
        if directory.version > self.directory.version {
            self.directory = Arc::new(directory);
        }
    }
}

impl Api {
    /// Whether what the caller has shown is still good, as far as this gate knows.
    pub(super) fn check_welcome(&self) -> Answer<()> {
        self.caller.secret.map_or(Ok(()), |secret| self.bearer(&secret).map(drop))
    }

    async fn identify(
        &self,
        headers: &HeaderMap,
        visit: &Visit,
        need: Need,
        machine: Option<NodeId>,
    ) -> Answer<Caller> {
        let text = |name| headers.get(name).map(|value| value.to_str().unwrap_or("?").trim());
        let named = text(TENANT).filter(|name| !name.is_empty()).map(Tenant::truncated);
        if self.site.guard.is_none() {
            let origin = text("origin").filter(|origin| !self.is_gate(origin));
            same_site(text("host"), origin, &self.site.hosts)?;
        }
        if self.site.guard.is_none() || need == Need::Nothing {
            let name = visit.pass.from.ip().to_string();
            let tenant = named.unwrap_or_else(|| Tenant::truncated(&name));
            return Ok(Caller { name, tenant, ..Caller::default() });
        }
        let shown = text("authorization").and_then(|value| value.split_once(' '));
        let shown = shown.filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
        let (_, shown) = shown.ok_or_else(|| unknown("send `Authorization: Bearer TOKEN`"))?;
        let secret = shown.parse::<Secret>().map_err(|error| unknown(&error.to_string()))?.hash();
        let is_lenient = matches!(need, Need::Glance | Need::CheckIn);
        let is_good = self.bearer(&secret).is_ok() && (is_lenient || self.known.borrow().is_true());
        if !is_good {
            // It may have been made a moment ago, at another gate.
            let (now, mut known) = (Some(clock::now()), self.known.clone());
            let newer = tokio::time::timeout(NEWER_WITHIN, known.wait_for(|of| of.as_of >= now));
            let is_newer = matches!(newer.await, Ok(Ok(_)));
            if machine.is_some_and(|id| self.known.borrow().directory.roster.is_gone(id)) {
                let detail = "it was removed from the cluster";
                return Err(
                    Problem::new(StatusCode::GONE, "removed", "No such machine", detail).into()
                );
            }
            let is_enough = is_newer || (is_lenient && self.bearer(&secret).is_ok());
            if !is_enough {
                let trouble = self.site.monitor.vitals(RoleName::Gate).and_then(|of| of.trouble);
                let is_stalled = trouble == Some(Trouble::Stalled);
                let refusal = if is_stalled { Refusal::DiskStalled } else { Refusal::NotReady };
                return Err(Box::new(refusal.into()));
            }
        }
        let Bearer { name, scope, tenant, machine: own } = self.bearer(&secret)?;
        if machine.is_some() && machine != own {
            return Err(unknown("it is not the secret of that machine"));
        }
        let is_confined = tenant.is_some();
        // Who cannot send load has no business in another tenant's turn and rate.
        let named = named.filter(|_| scope.is_some_and(|scope| scope.covers(Scope::Operator)));
        let tenant = tenant.or(named).unwrap_or_else(|| Tenant::truncated(&name));
        Ok(Caller { name, tenant, is_confined, secret: Some(secret), scope })
    }

    fn bearer(&self, secret: &SecretHash) -> Answer<Bearer> {
        let directory = self.known.borrow().directory.clone();
        if self.site.guard.as_ref().is_some_and(|guard| guard.root == Some(*secret)) {
            let (name, scope) = ("root".to_owned(), Some(Scope::Admin));
            return Ok(Bearer { name, scope, tenant: None, machine: None });
        }
        if let Some(id) = directory.machine(secret)
            && let Some(machine) = directory.roster.machines.get(&id)
        {
            // Who can read the folder of a gate has the ledger and the authority anyway.
            let scope = machine.gate.map(|_| Scope::Admin);
            let name = format!("machine:{}", machine.name);
            return Ok(Bearer { name, scope, tenant: None, machine: Some(id) });
        }
        let found = directory.tokens.iter().find(|(_, token)| token.hash == *secret);
        let (name, token) =
            found.ok_or_else(|| unknown("it was revoked, or is of another cluster"))?;
        if token.expires.is_some_and(|expires| expires.since_1970() <= clock::wall().since_1970()) {
            return Err(unknown(&format!(
                "`{name}` has expired: `hyperscale token create` makes another"
            )));
        }
        let (name, tenant) = (name.to_string(), token.tenant.clone());
        Ok(Bearer { name, scope: Some(token.scope), tenant, machine: None })
    }

    /// Whether a caller who is known may do this, to that job.
    pub(super) async fn allows(&self, need: Need, job: Option<&str>) -> Answer<()> {
        let Caller { name, scope, is_confined, secret, .. } = &*self.caller;
        let needed = match need {
            Need::Token(scope) if secret.is_some() => scope,
            Need::Glance if secret.is_some() => Scope::Viewer,
            _ => return Ok(()),
        };
        if !scope.is_some_and(|scope| scope.covers(needed)) {
            let gateless = "none, being without a gate: ask on one that has one, or give `--token`";
            let has = scope.map_or(gateless, Scope::name);
            let detail = format!("this takes the role {}, and `{name}` has {has}", needed.name());
            return Err(Problem::forbidden(detail).into());
        }
        let Some(job) = job.filter(|_| *is_confined).map(jobs::job_id).transpose()? else {
            return Ok(());
        };
        match self.ask_admin(Admin::Tenant(job)).await? {
            AdminReply::Tenant(Some(tenant)) if self.caller.sees(&tenant) => Ok(()),
            _ => Err(Box::new(Refusal::NoSuchJob(job).into())),
        }
    }
}

/// Refuses what a page of another site has a browser send: directly, or by a name of its own that
/// it has pointed at this machine.
fn same_site(host: Option<&str>, origin: Option<&str>, hosts: &[String]) -> Answer<()> {
    let name = host.map(|host| split_port(host).0.to_ascii_lowercase());
    let is_own = |name: &String| {
        name == "localhost"
            || name.parse::<IpAddr>().is_ok()
            || hosts.iter().any(|own| own.eq_ignore_ascii_case(name))
    };
    let detail = if let Some(name) = name.filter(|name| !is_own(name)) {
        format!(
            "this gate is not called `{name}`: use its address, or list the name in `api_hosts`"
        )
    } else if origin.is_some_and(|origin| origin.split("://").last() != host) {
        "pages of other sites may not call this gate".to_owned()
    } else {
        return Ok(());
    };
    Err(Problem::forbidden(detail).into())
}

fn unknown(detail: &str) -> Box<Problem> {
    Problem::new(StatusCode::UNAUTHORIZED, "unauthenticated", "No valid token", detail).into()
}
