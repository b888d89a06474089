//! The ways to the hosts of a plan: their addresses, asked for before the load and again once the
//! plan's `dns.ttl` has passed, and how connections to them are secured.
//!
//! Connections that are open stay where they are. Does not do: opening any.

use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::rc::Rc;
use std::time::{Duration, Instant};

use futures_util::future::{OptionFuture, join, join_all};
use hyperscale_core::plan::{Http, Lookup, Way};
use tokio::time::timeout;

use super::Run;
use crate::boot;
use crate::flow::Flow;
use crate::http::LOG;
use crate::http::addresses::Addresses;
use crate::http::route::Route;
use crate::http::target::{Target, TargetError};
use crate::http::tls::Security;
use crate::http::tunnel::Via;

/// A host that only some requests need may take so long to be found: a run must be ready in time.
const RESOLVED_WITHIN: Duration = Duration::from_secs(3);

/// Where connections to a host lead.
#[derive(Default)]
struct Found {
    /// Addresses, and how many at their begin are as good as each other.
    addresses: (Vec<SocketAddr>, usize),
    /// Or a socket of this machine.
    socket: Option<PathBuf>,
    /// They are those of the proxy.
    is_proxy: bool,
}

/// The ways to all hosts. Where one has no address, requests to it fail and no others; without that
/// of the base URL nothing would be measured. A host that the cluster denies refuses the run.
pub(super) async fn routes(flow: &Flow, http: &Http) -> Result<Vec<Rc<Route>>, String> {
    let sites = &flow.sites;
    let mut all = sites.all().iter();
    let own = all.next().map(|site| found(site, http));
    let others = join_all(all.map(|site| timeout(RESOLVED_WITHIN, found(site, http))));
    let (own, others) = join(OptionFuture::from(own), others).await;
    let others = others.into_iter().map(|found| match found {
        Ok(Err(TargetError::Denied(why))) => Err(why),
        found => Ok(found.ok().and_then(Result::ok).unwrap_or_default()),
    });
    let others = others.collect::<Result<Vec<_>, _>>()?;
    let own = own.transpose().map_err(|error| error.to_string())?;
    let mut routes = Vec::new();
    for (place, (site, found)) in sites.all().iter().zip(own.into_iter().chain(others)).enumerate()
    {
        let route = match route(site, found, http) {
            Err(error) if sites.is_steady(place) => return Err(error),
            Err(_) => Route::new(Addresses::new(http.names.select, 0), None, http),
            Ok(route) => route,
        };
        routes.push(Rc::new(if flow.calls(place) { route.speaking_http2() } else { route }));
    }
    Ok(routes)
}

/// The way to one host, as the requests of a plan would take it.
pub(crate) async fn to(site: &Target, http: &Http) -> Result<Route, String> {
    route(site, found(site, http).await.map_err(|error| error.to_string())?, http)
}

fn route(site: &Target, found: Found, http: &Http) -> Result<Route, String> {
    let security = site.is_secure.then(|| Security::new(http, &site.host)).transpose()?;
    let addresses = Addresses::new(http.names.select, boot::entropy());
    addresses.set(found.addresses);
    let route = Route::new(addresses, security, http);
    Ok(match (found.socket, http.proxy.as_ref().filter(|_| found.is_proxy)) {
        (Some(path), _) => route.local(path),
        (None, Some(proxy)) => {
            route.through(Via::new(proxy, (&site.host, site.port), &site.authority))
        }
        (None, None) => route,
    })
}

/// Asks for all addresses again; what has no answer keeps those that it has.
pub(super) async fn renew(run: Rc<Run>) {
    let http = &run.slice.http;
    let all = run.flow.sites.all().iter().zip(&run.routes);
    let asked = all.filter(|(site, route)| {
        let is_fixed = site.host.parse::<IpAddr>().is_ok();
        // Without what secures it a connection would be a plain one.
        !is_fixed && site.is_secure == route.security.is_some()
    });
    let renewed = asked.map(|(site, route)| async move {
        if let Ok(Ok(found)) = timeout(RESOLVED_WITHIN, found(site, http)).await {
            route.addresses.set(found.addresses);
        }
    });
    join_all(renewed).await;
}

async fn found(site: &Target, http: &Http) -> Result<Found, TargetError> {
    let names = &http.names;
    let allowed = |of: &Target, port, lookup| {
        http.targets.check(&of.host, port, lookup).map_err(TargetError::Denied)
    };
    match names.own(&site.host, site.port) {
        Some(Way::Socket(path)) => {
            allowed(site, site.port, Lookup::Socket)?;
            return Ok(Found { socket: Some(path.into()), ..Found::default() });
        }
        Some(Way::Address(ip, port)) => {
            let address = SocketAddr::new(*ip, port.unwrap_or(site.port));
            allowed(site, address.port(), Lookup::Given(*ip))?;
            return Ok(Found { addresses: (vec![address], 1), ..Found::default() });
        }
        None => {}
    }
    let proxy = http.proxy.as_ref().filter(|proxy| proxy.is_for(&site.host));
    let proxy = proxy.map(|proxy| Target::parse(&proxy.url)).transpose()?;
    let asked = proxy.as_ref().unwrap_or(site);
    let began = Instant::now();
    let all: Vec<IpAddr> = asked.resolve().await?.iter().map(SocketAddr::ip).collect();
    if asked.host.parse::<IpAddr>().is_err() {
        let (host, took) = (&asked.host, began.elapsed());
        tracing::trace!(target: LOG, "{host} is {all:?}, resolved in {took:.2?}\n");
    }
    let (all, equal) = names.policy.order(&all);
    if all.is_empty() {
        let reason = "it has no address that the plan's `dns.policy` allows".to_owned();
        return Err(TargetError::Resolve { host: asked.host.clone(), reason });
    }
    // Connections go to what is judged here and nowhere else, so a name cannot change in between.
    all.iter().try_for_each(|ip| allowed(asked, asked.port, Lookup::Resolved(*ip)))?;
    if proxy.is_some() {
        allowed(site, site.port, Lookup::Hidden)?;
    }
    let all = all.into_iter().map(|ip| SocketAddr::new(ip, asked.port)).collect();
    Ok(Found { addresses: (all, equal), socket: None, is_proxy: proxy.is_some() })
}
