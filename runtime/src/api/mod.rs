//! The HTTP API of a gate: JSON under `/v1`, live updates as server-sent events, errors as RFC 9457
//! problem details.
//!
//! Inputs: requests, answered by calls to the gate. Outputs: responses made of [`view`]'s types,
//! which are kept apart from the core's. A submission needs an `Idempotency-Key`, so that a client
//! may repeat it until it hears. What another gate answers is redirected there, or relayed.
//!
//! A request passes `edge` (connections, time, its id), then `access` (who asks, and whether they
//! may), then its handler. A gate without a [`Guard`] takes everybody's word.

mod access;
mod admin;
mod archive;
mod caller;
mod edge;
mod files;
mod findings;
mod intake;
mod jobs;
pub mod machines;
mod page;
mod plan;
mod probes;
mod problem;
pub mod readings;
mod relay;
mod shares;
pub mod stats;
mod threads;
mod updates;
pub mod view;

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::{Arc, PoisonError, RwLock};
use std::time::{Duration, Instant};

use axum::extract::{Request, State};
use axum::handler::Handler;
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodFilter, MethodRouter, on};
use axum::{Json, Router};
use hyperscale_core::api::{Admin, AdminReply, Command, Reply};
use hyperscale_core::directory::{Scope, SecretHash, Tier};
use hyperscale_core::ids::{ClusterId, NodeId};
use tokio::net::TcpListener;
use tokio::sync::watch;

use crate::calls::Gate;
use crate::child::Program;
use crate::door::Caps;
use crate::monitor::Monitor;
use crate::outputs::Outputs;
use crate::trust::{Authority, Identity};
use access::{Known, Need};
use caller::Caller;
pub use caller::TENANT;
pub use intake::BODY_BYTES_MAX;
use intake::Intake;
pub use plan::check_plans;
pub use probes::serve_probes;
pub use problem::Problem;
pub use threads::spawn;

/// The header in which a gate names all gates, between commas, to who has shown a token.
pub const GATES: &str = "x-hyperscale-gates";

const CAPS: Caps = Caps { all: 2048, of_one: 512, spares_known: false };
/// How long a call waits for the gate before the client is told that the outcome is unknown.
const ANSWER_WITHIN: Duration = Duration::from_secs(8);

/// Files are copied between gates for so long before a client is told to wait,
const COPIED_WITHIN: Duration = Duration::from_secs(1);
/// and it is looked so often whether they are there.
const COPIED_EVERY: Duration = Duration::from_millis(20);

/// How the paths end whose answers take a core for a while.
const DRAWN: [&str; 7] =
    ["/result", "/report", "/stats", "/findings", "/comparison", "/reading", "/v1/metrics"];

const OPENAPI: &str = include_str!("openapi.json");

/// The APIs of other gates, `host:port`.
pub type Others = BTreeMap<NodeId, String>;

type Answer<T> = Result<T, Box<Problem>>;

/// What an API has beside its gate. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Site {
    /// Where clients are sent, unless the roster knows.
    pub others: Arc<RwLock<Others>>,
    /// With one, everything is HTTPS and needs a token.
    pub guard: Option<Guard>,
    /// Without one, by which names it may be called beside addresses and `localhost`.
    pub hosts: Vec<String>,
    /// The nodes of its process.
    pub monitor: Monitor,
    /// What checks plans. Without it this process does, and a plan can end it.
    pub checker: Option<Program>,
    /// Where the numbers of every job go that its gate owns.
    pub outputs: Outputs,
}

/// What secures an API.
#[derive(Clone, Debug)]
pub struct Guard {
    /// The gate's.
    pub identity: Identity,
    /// Of a token that is an admin's whatever the ledger says: it makes the first of those.
    pub root: Option<SecretHash>,
    /// With it machines can join.
    pub authority: Option<(ClusterId, Authority)>,
}

#[derive(Clone, Debug)]
struct Api {
    gate: Gate,
    site: Arc<Site>,
    /// Who asks.
    caller: Arc<Caller>,
    known: watch::Receiver<Known>,
    intake: Arc<Intake>,
    rendered: Arc<updates::Rendered>,
    stopping: watch::Receiver<bool>,
}

/// A method of a path, who may call it, and what serves it.
type Route = (Method, &'static str, Need, MethodRouter<Api>);

/// Serves the API until `shutdown` completes; then update streams end, and open requests have two
/// seconds.
pub async fn serve(
    listener: TcpListener,
    gate: Gate,
    site: Site,
    shutdown: impl Future<Output = ()>,
) {
    let (stop, stopping) = watch::channel(false);
    let (learn, known) = watch::channel(Known::default());
    let api = Api { known, stopping: stopping.clone(), ..Api::new(gate, site) };
    let mut router = Router::new();
    for (_, path, need, mut handler) in routes() {
        if DRAWN.iter().any(|end| path.ends_with(end)) {
            let drawn = middleware::from_fn_with_state(api.clone(), intake::drawn);
            handler = handler.route_layer(drawn);
        }
        let checked = middleware::from_fn_with_state((api.clone(), need), access::checked);
        router = router.route(path, handler.route_layer(checked));
    }
    let router = router.layer(middleware::from_fn_with_state(api.clone(), redirected));
    let app = edge::framed(router.with_state(api.clone()), api.site.monitor.clone());
    let app = app.layer(middleware::from_fn_with_state(api.clone(), page::shared));
    let identity = api.site.guard.as_ref().map(|guard| guard.identity.clone());
    let edge = edge::Edge { app, identity, monitor: api.site.monitor.clone(), stopping };
    let asked = async {
        tokio::select! {
            () = shutdown => {}
            () = access::keep(&api, &learn), if api.site.guard.is_some() => {}
            () = readings::hand_on(&api), if !api.site.outputs.is_empty() => {}
        }
        stop.send_replace(true);
    };
    tokio::join!(edge.serve(listener, CAPS), asked);
}

/// Completes when the flag is set, or nobody is left to set it.
async fn is_true(mut flag: watch::Receiver<bool>) {
    let _ = flag.wait_for(|set| *set).await;
}

/// The document in `openapi.json` lists the same.
fn routes() -> Vec<Route> {
    use Method as M;
    let [viewer, operator, admin] = [Scope::Viewer, Scope::Operator, Scope::Admin].map(Need::Token);
    vec![
        route(M::GET, "/v1/jobs", viewer, jobs::list),
        route(M::POST, "/v1/jobs", operator, jobs::submit),
        route(M::GET, "/v1/jobs/{id}", viewer, jobs::status),
        route(M::POST, "/v1/jobs/{id}/cancel", operator, jobs::cancel),
        route(
            M::POST,
            "/v1/jobs/{id}/workflows/{workflow}/cancel",
            operator,
            jobs::cancel_workflow,
        ),
        route(M::POST, "/v1/jobs/{id}/workflows/{workflow}/scale", operator, jobs::scale),
        route(M::GET, "/v1/jobs/{id}/result", viewer, jobs::result),
        route(M::GET, "/v1/jobs/{id}/report", viewer, jobs::report),
        route(M::GET, "/v1/jobs/{id}/stats", viewer, stats::stats),
        route(M::GET, "/v1/jobs/{id}/explain", viewer, jobs::explain),
        route(M::GET, "/v1/jobs/{id}/updates", viewer, updates::follow),
        route(M::GET, "/v1/jobs/{id}/reading", viewer, readings::reading),
        route(M::GET, "/v1/metrics", viewer, readings::scrape),
        route(M::GET, "/v1/jobs/{id}/findings", viewer, findings::of_job),
        route(M::GET, "/v1/comparison", viewer, findings::comparison),
        route(M::POST, jobs::CHECK, operator, jobs::check),
        route(M::PUT, "/v1/files/{sha256}", operator, files::put),
        route(M::GET, "/v1/cluster", Need::Glance, cluster),
        route(M::GET, "/v1/stale/jobs", Need::Glance, jobs::stale),
        route(M::POST, "/v1/drain", admin, drain),
        route(M::GET, "/v1/machines", Need::Glance, admin::machines),
        route(M::POST, "/v1/machines", Need::Token(Scope::JoinWorker), machines::join),
        route(M::PUT, "/v1/machines/{name}/service", admin, admin::serve),
        route(M::POST, "/v1/agents/{number}/check-in", Need::CheckIn, machines::check_in),
        route(M::POST, "/v1/agents/{number}/credentials", Need::Machine, machines::credentials),
        route(M::GET, "/v1/tokens", admin, admin::tokens),
        route(M::POST, "/v1/tokens", admin, admin::grant),
        route(M::DELETE, "/v1/tokens/{name}", admin, admin::revoke),
        route(M::GET, "/v1/policy", viewer, admin::policies),
        route(M::PUT, "/v1/policy", admin, admin::restrict),
        route(M::GET, "/v1/settings", viewer, admin::settings),
        route(M::PUT, "/v1/settings", admin, admin::set),
        route(M::GET, "/v1/upgrade", admin, admin::upgrade),
        route(M::POST, "/v1/upgrade/finalize", admin, admin::finalize),
        route(M::GET, "/v1/backup", admin, admin::backup),
        route(M::GET, "/metrics", Need::Glance, async |api: Api| {
            probes::metrics(&api.site.monitor)
        }),
        route(M::GET, "/readyz", Need::Nothing, async |api: Api| probes::ready(&api.site.monitor)),
        route(M::GET, "/healthz", Need::Nothing, async |api: Api| probes::alive(&api.site.monitor)),
        route(M::GET, "/openapi.json", Need::Nothing, openapi),
        route(M::GET, "/plan.schema.json", Need::Nothing, page::schema),
        route(M::GET, "/", Need::Nothing, page::index),
        route(M::GET, "/page/{file}", Need::Nothing, page::file),
    ]
}

fn route<T: 'static>(
    method: Method,
    path: &'static str,
    need: Need,
    handler: impl Handler<T, Api>,
) -> Route {
    let filter = MethodFilter::try_from(method.clone()).unwrap_or(MethodFilter::GET);
    (method, path, need, on(filter, handler))
}

impl Site {
    /// That of a gate which knows these others, and lets everybody in.
    pub fn among(others: Others) -> Self {
        Self { others: Arc::new(RwLock::new(others)), ..Self::default() }
    }
}

impl Api {
    /// One that is not served.
    fn new(gate: Gate, site: Site) -> Self {
        let (known, stopping) = (watch::channel(Known::default()).1, watch::channel(false).1);
        let (site, caller, intake) = (Arc::new(site), Arc::default(), Arc::default());
        Self { gate, site, caller, known, intake, rendered: Arc::default(), stopping }
    }

    /// The URL of every gate's API that is known.
    fn gates(&self) -> BTreeMap<NodeId, String> {
        let scheme = if self.site.guard.is_some() { "https" } else { "http" };
        let directory = self.known.borrow().directory.clone();
        let seats = directory.roster.seats(Tier::Gates, "");
        let others = self.site.others.read().unwrap_or_else(PoisonError::into_inner).clone();
        let all = seats.map(|(seat, machine)| (seat.node, machine.address.of(None))).chain(others);
        all.map(|(node, place)| (node, format!("{scheme}://{place}"))).collect()
    }

    async fn ask_admin(&self, asked: Admin) -> Answer<AdminReply> {
        match self.ask(Command::Admin(asked)).await? {
            Reply::Admin(AdminReply::Objected(objection)) => Err(Box::new(objection.into())),
            Reply::Admin(reply) => Ok(reply),
            _ => Err(Box::new(Problem::unexpected())),
        }
    }

    async fn ask(&self, command: Command) -> Answer<Reply> {
        // A body may have been on its way for longer than its token was good.
        self.check_welcome()?;
        let asked = self.gate.ask_as(self.caller.tenant.clone(), command);
        match tokio::time::timeout(ANSWER_WITHIN, asked).await {
            Ok(Ok(Reply::Refused(refusal))) => Err(Box::new(refusal.into())),
            Ok(Ok(reply)) => Ok(reply),
            Ok(Err(error)) => Err(Box::new(error.into())),
            Err(_) => Err(Box::new(Problem::no_answer())),
        }
    }

    /// The same; while gates copy a file that the answer takes, it is asked again for a while.
    async fn ask_patiently(&self, command: Command) -> Answer<Reply> {
        let until = Instant::now() + COPIED_WITHIN;
        loop {
            let reply = self.ask(command.clone()).await;
            if !reply.as_ref().is_err_and(|problem| problem.is_copying()) || Instant::now() >= until
            {
                return reply;
            }
            tokio::time::sleep(COPIED_EVERY).await;
        }
    }
}

async fn cluster(api: Api) -> Answer<Json<view::Cluster>> {
    match api.ask(Command::Cluster).await? {
        Reply::Cluster(cluster) => Ok(Json(view::Cluster::from(&*cluster))),
        _ => Err(Box::new(Problem::unexpected())),
    }
}

/// Asks this gate to leave, as SIGTERM does; its process ends when it may.
async fn drain(api: Api) -> impl IntoResponse {
    api.gate.drain();
    (StatusCode::ACCEPTED, Json(view::Draining { draining: true }))
}

/// Sends the client on when another gate answers its request and it is known where that is.
async fn redirected(State(api): State<Api>, request: Request, next: Next) -> Response {
    let target = request.uri().path_and_query().map(ToString::to_string);
    let relayed = relay::wanted(&request);
    let response = next.run(request).await;
    let Some(problem::Elsewhere(gate)) = response.extensions().get().copied() else {
        return response;
    };
    let location = api.gates().remove(&gate).zip(target).map(|(url, target)| url + &target);
    if let Some((url, headers)) = location.as_ref().zip(relayed) {
        return relay::answer(&api, url, headers).await;
    }
    let Some(Ok(location)) = location.map(HeaderValue::try_from) else { return response };
    let mut response = Problem::moved(gate).into_response();
    response.headers_mut().insert(header::LOCATION, location);
    response
}

async fn openapi() -> impl IntoResponse {
    ([(header::CONTENT_TYPE, "application/json")], OPENAPI)
}

impl IntoResponse for Box<Problem> {
    fn into_response(self) -> Response {
        (*self).into_response()
    }
}

#[cfg(test)]
mod tests;
