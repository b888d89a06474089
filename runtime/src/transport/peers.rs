//! The address book of a node: where each peer is reached at the moment.
//!
//! Two nodes that are configured with each other keep two connections, one that each dialled. A
//! node sends over the one it dialled, else over the one it accepted; a newer connection of the
//! same direction takes the place of the older.

use std::collections::{BTreeSet, HashMap};
use std::fmt::Display;
use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use hyperscale_core::flow::Class;
use hyperscale_core::ids::{BootId, NodeId};
use hyperscale_core::input::Input;
use hyperscale_core::wire::Message;
use tokio::sync::mpsc;

use super::greeting::{GreetingError, Hello};
use super::link;
use super::outbox::{Dropped, Outbox};
use super::refusals::{Cause, Refusals};
use super::udp::Datagrams;
use crate::clock;
use crate::trust::RoleName;

/// Clones share one book.
#[derive(Clone, Debug)]
pub struct Peers {
    me: NodeId,
    book: Arc<Mutex<Book>>,
}

/// Who opened a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Direction {
    /// This node.
    Dialled,
    /// The peer.
    Accepted,
}

/// A connection.
#[derive(Clone, Debug)]
pub(super) struct Wire {
    pub(super) outbox: Outbox,
    role: RoleName,
    boot: BootId,
    /// In the form of this minor the peer is talked to.
    minor: u16,
    /// The peer hands on what is for workers.
    relays: bool,
    /// When it last brought something. Its address tells this connection from others.
    heard: Arc<AtomicU64>,
}

/// Keeps a connection in the book.
#[derive(Debug)]
pub(super) struct Connected {
    peers: Peers,
    peer: NodeId,
    direction: Direction,
    wire: Wire,
}

/// How one peer is reached.
#[derive(Clone, Debug, Default)]
struct Routes {
    inbox: Option<mpsc::Sender<Input>>,
    dialled: Option<Wire>,
    accepted: Option<Wire>,
}

#[derive(Debug, Default)]
struct Book {
    routes: HashMap<NodeId, Routes>,
    /// Nobody else is talked to; everybody is, where there is no roster.
    listed: Option<BTreeSet<NodeId>>,
    /// The highest number that the roster knows.
    newest: NodeId,
    datagrams: Option<Datagrams>,
    dropped: Dropped,
    refusals: Refusals,
}

impl Peers {
    /// An empty book of the node `me`.
    pub fn new(me: NodeId) -> Self {
        Self { me, book: Arc::default() }
    }

    /// Reaches `peer` through its queue in this process.
    pub fn connect_inbox(&self, peer: NodeId, inbox: mpsc::Sender<Input>) {
        self.lock().routes.entry(peer).or_default().inbox = Some(inbox);
    }

    /// What members say to each other goes through this socket, unless a queue is there.
    pub(super) fn connect_datagrams(&self, datagrams: Option<Datagrams>) {
        self.lock().datagrams = datagrams;
    }

    /// Reaches `peer` through a connection, until what this gives is dropped.
    pub(super) fn connect_wire(&self, peer: NodeId, direction: Direction, wire: Wire) -> Connected {
        let mut book = self.lock();
        match book.routes.entry(peer).or_default().wire(direction).replace(wire.clone()) {
            Some(older) if older.boot != wire.boot => older.outbox.on_taken(),
            Some(older) => older.outbox.close(),
            None => {}
        }
        // The roster may have changed since the greeting.
        if !book.lists(peer) {
            wire.outbox.close();
        }
        Connected { peers: self.clone(), peer, direction, wire }
    }

    /// From here on only these are talked to: connections of others end, whatever they have shown.
    pub fn list_only(&self, nodes: BTreeSet<NodeId>, newest: NodeId) {
        let mut book = self.lock();
        let others = book.routes.iter().filter(|(node, _)| !nodes.contains(node));
        let wires = others.flat_map(|(_, routes)| routes.dialled.iter().chain(&routes.accepted));
        wires.for_each(|wire| wire.outbox.close());
        (book.listed, book.newest) = (Some(nodes), newest);
    }

    /// Why a node that has proved who it is is not talked to, if so.
    pub(super) fn objection(&self, peer: NodeId) -> Option<GreetingError> {
        let book = self.lock();
        let error = if peer > book.newest { GreetingError::Early } else { GreetingError::Unlisted };
        (!book.lists(peer)).then(|| error(peer))
    }

    /// Whether there is a way to `peer`.
    pub fn reaches(&self, peer: NodeId) -> bool {
        self.lock().routes.contains_key(&peer)
    }

    /// To how many peers there is one.
    pub fn reached(&self) -> usize {
        self.lock().routes.len()
    }

    /// Sends a message, or drops it when the peer is not connected or does not keep up.
    pub fn send(&self, to: NodeId, msg: Box<Message>) {
        let (routes, datagrams) = {
            let book = self.lock();
            (book.routes.get(&to).cloned().unwrap_or_default(), book.datagrams.clone())
        };
        let class = Class::of(&msg);
        let has_left = match (routes.inbox, routes.dialled.or(routes.accepted), datagrams, *msg) {
            (Some(inbox), .., msg) => {
                inbox.try_send(Input::Received { from: self.me, msg: Box::new(msg) }).is_ok()
            }
            (_, _, Some(socket), Message::Swim(msg)) => socket.send(to, msg),
            (_, Some(wire), _, msg) => self.queue(&wire, &msg, None),
            (.., msg @ Message::Swim(_)) => {
                self.relay().is_some_and(|wire| self.queue(&wire, &msg, Some(to)))
            }
            _ => false,
        };
        if !has_left {
            self.on_lost(class);
        }
    }

    /// Sends a worker what another has said to it.
    pub(super) fn hand_on(&self, to: NodeId, msg: &Message) {
        let wire = self.lock().routes.get(&to).and_then(|routes| routes.accepted.clone());
        let wire = wire.filter(|wire| wire.role == RoleName::Worker);
        if !wire.is_some_and(|wire| self.queue(&wire, msg, Some(to))) {
            self.on_lost(Class::of(msg));
        }
    }

    /// Messages dropped since the start, by class.
    pub fn dropped(&self) -> [u64; 4] {
        self.lock().dropped
    }

    /// Connections refused since the start, in the order of [`Cause::ALL`].
    pub fn refused(&self) -> [u64; Cause::ALL.len()] {
        self.lock().refusals.counts
    }

    pub(super) fn on_lost(&self, class: Class) {
        self.lock().dropped[class.index()] += 1;
    }

    pub(super) fn on_refused(&self, cause: Cause, from: IpAddr, why: &dyn Display) {
        self.lock().refusals.add(cause, from, why);
    }

    /// Of a worker's managers the one that spoke last: one that is frozen keeps its connection.
    fn relay(&self) -> Option<Wire> {
        let book = self.lock();
        let wires = book.routes.values().filter_map(|routes| routes.dialled.as_ref());
        let wires = wires.filter(|wire| wire.relays);
        wires.max_by_key(|wire| wire.heard.load(Ordering::Relaxed)).cloned()
    }

    fn queue(&self, wire: &Wire, msg: &Message, for_worker: Option<NodeId>) -> bool {
        let Some(frame) = link::encode(msg, wire.minor, for_worker) else { return false };
        let dropped = wire.outbox.push(Class::of(msg), frame);
        if dropped != Dropped::default() {
            self.lock().dropped.iter_mut().zip(dropped).for_each(|(sum, more)| *sum += more);
        }
        true
    }

    fn lock(&self) -> MutexGuard<'_, Book> {
        self.book.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Wire {
    pub(super) fn new(peer: &Hello, minor: u16, relays: bool) -> Self {
        let (outbox, heard) = (Outbox::default(), Arc::default());
        Self { outbox, role: peer.role, boot: peer.boot, minor, relays, heard }
    }

    pub(super) fn on_heard(&self) {
        self.heard.store(clock::now_ns(), Ordering::Relaxed);
    }
}

impl Drop for Connected {
    fn drop(&mut self) {
        let mut book = self.peers.lock();
        let Some(routes) = book.routes.get_mut(&self.peer) else { return };
        // A newer one may have taken its place.
        routes.wire(self.direction).take_if(|wire| Arc::ptr_eq(&wire.heard, &self.wire.heard));
        if routes.inbox.is_none() && routes.dialled.is_none() && routes.accepted.is_none() {
            book.routes.remove(&self.peer);
        }
    }
}

impl Routes {
    fn wire(&mut self, direction: Direction) -> &mut Option<Wire> {
        match direction {
            Direction::Dialled => &mut self.dialled,
            Direction::Accepted => &mut self.accepted,
        }
    }
}

impl Book {
    fn lists(&self, peer: NodeId) -> bool {
        self.listed.as_ref().is_none_or(|listed| listed.contains(&peer))
    }
}
