//! The sockets of one node: its listener, its datagrams, and the peers that it keeps dialling.

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use hyperscale_core::ids::NodeId;
use tokio::net::TcpListener;
use tokio::task::{AbortHandle, JoinSet};

use super::link::Endpoint;
use super::tcp::{self, Dial, Search};
use super::udp::{Datagrams, Receiver};
use crate::discovery::Names;

/// Dropping it closes all of them.
#[derive(Debug)]
pub struct Wiring {
    me: Endpoint,
    addr: Option<SocketAddr>,
    tasks: JoinSet<()>,
    dials: BTreeMap<NodeId, (Dial, AbortHandle)>,
    _datagrams: Option<Receiver>,
}

impl Wiring {
    /// Lets peers connect at `addr`, if there is one. A node without an identity also takes
    /// datagrams, there or at any port; `members` are the first to whom it sends some.
    ///
    /// # Errors
    /// The address cannot be bound (`AddrInUse` when the port is taken).
    pub async fn open(
        me: Endpoint,
        addr: Option<SocketAddr>,
        members: &[Dial],
    ) -> io::Result<Self> {
        let (mut tasks, mut bound, mut _datagrams) = (JoinSet::new(), None, None);
        if let Some(addr) = addr {
            let listener = TcpListener::bind(addr).await?;
            bound = Some(listener.local_addr()?);
            tasks.spawn(tcp::accept(listener, me.clone()));
        }
        if me.identity.is_none() && (bound.is_some() || !members.is_empty()) {
            let addr = match bound {
                Some(addr) => addr,
                None => any_port(members).await,
            };
            let (hello, inbox) = (me.hello.clone(), me.inbox.clone());
            let (socket, receiver) = Datagrams::bind(addr, hello, members.to_vec(), inbox).await?;
            me.peers.connect_datagrams(Some(socket));
            _datagrams = Some(receiver);
        }
        Ok(Self { me, addr: bound, tasks, dials: BTreeMap::new(), _datagrams })
    }

    /// Where it listens.
    pub const fn addr(&self) -> Option<SocketAddr> {
        self.addr
    }

    /// Keeps connections to these, and to no others. Those that stay are not touched.
    pub fn dial(&mut self, peers: Vec<Dial>) {
        for (_, (_, task)) in self.dials.extract_if(.., |_, (to, _)| !peers.contains(to)) {
            task.abort();
        }
        while self.tasks.try_join_next().is_some() {}
        for to in peers {
            self.dials.entry(to.node).or_insert_with(|| {
                let search = Search::new(to.clone(), self.me.hello.node, Names::system());
                (to, self.tasks.spawn(tcp::keep(search, self.me.clone())))
            });
        }
    }
}

impl Drop for Wiring {
    fn drop(&mut self) {
        self.me.peers.connect_datagrams(None);
    }
}

/// Any port, in the address family of the members; of this machine alone, if they all are.
async fn any_port(members: &[Dial]) -> SocketAddr {
    let mut found = Vec::new();
    for member in members {
        let first = tokio::net::lookup_host(&member.addr).await.ok().and_then(|mut all| all.next());
        found.push(first.map(|addr| addr.ip()));
    }
    let is_local = found.iter().all(|ip| ip.is_some_and(|ip| ip.is_loopback()));
    match (found.iter().flatten().any(|ip| ip.is_ipv6()), is_local) {
        (true, true) => (Ipv6Addr::LOCALHOST, 0).into(),
        (true, false) => (Ipv6Addr::UNSPECIFIED, 0).into(),
        (false, true) => (Ipv4Addr::LOCALHOST, 0).into(),
        (false, false) => (Ipv4Addr::UNSPECIFIED, 0).into(),
    }
}
