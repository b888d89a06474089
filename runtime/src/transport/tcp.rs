//! Listening and dialling, with back-off.

use std::time::Duration;

use hyperscale_core::discovery::Chooser;
use hyperscale_core::ids::NodeId;
use serde::{Deserialize, Serialize};
use tokio::net::{TcpListener, TcpStream};

use super::greeting::GreetingError;
use super::link::{Ended, Endpoint, Link};
use super::peers::Direction;
use super::refusals::Cause;
use crate::clock;
use crate::discovery::{Names, Target, TargetError};
use crate::door::{Caps, Door, Pass};

/// Any number of workers may be behind one address.
const CAPS: Caps = Caps { all: 16_384, of_one: 16_384, spares_known: true };
const BACKOFF_MIN: Duration = Duration::from_millis(50);
const BACKOFF_MAX: Duration = Duration::from_secs(1);
/// After a peer has ended a link that worked, and said why: two nodes of one number would else
/// take it from each other all the time.
const BACKOFF_REFUSED: Duration = Duration::from_secs(10);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// The log has a peer that is out of reach for so long: one that starts or restarts is no news.
const MISSED_AFTER: Duration = Duration::from_secs(3);

/// Accepts peers and feeds what they say to the node, for ever.
pub(super) async fn accept(listener: TcpListener, me: Endpoint) {
    let on_full = |from| me.peers.on_refused(Cause::Crowded, from, &"too many connections");
    Door::new(listener, CAPS).attend(|stream, pass| serve(stream, pass, me.clone()), on_full).await;
}

async fn serve(stream: TcpStream, pass: Pass, me: Endpoint) {
    match Link::greet(stream, &me, None).await {
        Ok(link) => {
            pass.on_known();
            let (node, role, addr) = (link.peer.node, link.peer.role, pass.from);
            tracing::debug!(%node, %role, %addr, "connected");
            let ended = link.run(Direction::Accepted, &me).await;
            tracing::debug!(%node, %role, %addr, ?ended, "disconnected");
        }
        // One comes again and is known by then; the other may be a probe of the port.
        Err(GreetingError::Early(_) | GreetingError::Broken(_)) => {}
        Err(error) => me.peers.on_refused(error.cause(), pass.from.ip(), &error),
    }
}

/// A peer to keep a connection to.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Dial {
    /// Who is expected there.
    pub node: NodeId,
    /// `host:port`, `dns://host:port` or `srv://_service._proto.name`.
    pub addr: String,
}

/// Addresses of one name that are tried before the name is asked about again.
const TRIES_MAX: usize = 8;

/// A peer that is looked for.
#[derive(Debug)]
pub(super) struct Search {
    to: Dial,
    target: Result<Target, String>,
    names: Names,
    chooser: Chooser,
    /// Nothing that was known before was of use.
    fresh: bool,
}

impl Search {
    pub(super) fn new(to: Dial, me: NodeId, names: Names) -> Self {
        let target = to.addr.parse().map_err(|error: TargetError| error.to_string());
        Self { to, target, names, chooser: Chooser::new(me.get()), fresh: false }
    }

    /// Connects to the first address at which the peer answers.
    async fn connect(&mut self, me: &Endpoint) -> Result<Link, String> {
        let target = self.target.as_ref().map_err(Clone::clone)?;
        let found = self.names.resolve(target, std::mem::replace(&mut self.fresh, true)).await;
        self.chooser.on_resolved(found.map_err(|error| error.to_string())?);
        let order = self.chooser.order(clock::now());
        let order: Vec<String> =
            order.into_iter().take(TRIES_MAX).map(|of| of.address.clone()).collect();
        let mut failure = String::new();
        for address in order {
            match connect(&address, self.to.node, me).await {
                Ok(link) => {
                    self.chooser.on_worked(&address);
                    self.fresh = false;
                    return Ok(link);
                }
                Err(error) => {
                    self.chooser.on_failed(clock::now(), &address);
                    failure = error;
                }
            }
        }
        Err(failure)
    }
}

/// Keeps a connection to a peer until the node ends; backs off between attempts.
pub(super) async fn keep(mut search: Search, me: Endpoint) {
    let (Dial { node, addr }, role) = (search.to.clone(), me.hello.role);
    let (mut backoff, mut reached, mut is_missed) = (BACKOFF_MIN, clock::now(), false);
    while !me.inbox.is_closed() {
        let why = match search.connect(&me).await {
            Ok(link) => {
                let since = clock::now();
                let mut running = std::pin::pin!(link.run(Direction::Dialled, &me));
                // A peer that refuses this node does so after it has greeted.
                let ended = match tokio::time::timeout(BACKOFF_MAX, &mut running).await {
                    Ok(ended) => ended,
                    Err(_) => {
                        if std::mem::take(&mut is_missed) {
                            tracing::info!(%node, addr, "this {role} reaches a peer again");
                        }
                        running.await
                    }
                };
                let has_worked = clock::now().since(since) > BACKOFF_MAX;
                if has_worked {
                    (backoff, reached) = (BACKOFF_MIN, clock::now());
                }
                match ended {
                    Ended::Refused(why) if has_worked => {
                        tracing::warn!(%node, addr, why, "a peer has turned this {role} away");
                        (backoff, is_missed) = (BACKOFF_REFUSED, true);
                        why
                    }
                    Ended::Refused(why) => format!("refused by the peer: {why}"),
                    Ended::Broken(why) | Ended::Offended(_, why) => why,
                }
            }
            Err(why) => why,
        };
        if !is_missed && clock::now().since(reached) >= MISSED_AFTER {
            tracing::warn!(%node, addr, why, "this {role} does not reach a peer");
            is_missed = true;
        }
        // Else everybody who lost this peer at one instant comes back at one instant.
        let share = 512 + (crate::boot::entropy() % 512) as u32;
        tokio::time::sleep(backoff * share / 1024).await;
        backoff = (backoff * 2).min(BACKOFF_MAX);
    }
}

async fn connect(address: &str, node: NodeId, me: &Endpoint) -> Result<Link, String> {
    let stream = tokio::time::timeout(CONNECT_TIMEOUT, TcpStream::connect(address))
        .await
        .map_err(|_| format!("no connection within {CONNECT_TIMEOUT:?}"))?
        .map_err(|error| error.to_string())?;
    Link::greet(stream, me, Some(node)).await.map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests;
