//! The network: messages in flight in a slab, per directed link delay, loss, duplication, damage
//! and cuts.
//!
//! Every draw is keyed by (link, ordinal of the message on that link). A sampled share of the
//! messages goes through the real frame and codec; a damaged frame is refused by its checksum and
//! hence lost. What was in flight when its sender died still arrives.

mod reach;
mod spell;
mod traffic;
pub(crate) mod versions;
mod weather;

use hyperscale_core::api::{Command, Reply};
use hyperscale_core::invariant::{Inv, Violation};
use hyperscale_core::limits;
use hyperscale_core::plan::StoredFile;
use hyperscale_core::wire::{Message, codec, frame};
use slab::Slab;

use crate::case::Case;
use crate::faults::{Class, Fault, Link};
use crate::ids::{HostIx, Place};
use crate::streams::{Stream, Streams};
use crate::world::queue::{Event, Queue};

pub use reach::Reach;
pub use spell::Spell;
pub use traffic::Sent;
pub use weather::Weather;

/// How long after a start an echo arrives at most, nanoseconds.
const ECHO_NS: u64 = 800_000_000;

/// What travels.
#[derive(Clone, Debug)]
pub enum Cargo {
    /// Between nodes.
    Message(Box<Message>),
    /// Between nodes of different minors: the minor in whose form it is, and its bytes.
    Frame(u16, Vec<u8>),
    /// A client asks; the number is the client's own.
    Call(u64, Box<Command>),
    /// A gate answers the client's call of this number.
    Reply(u64, Box<Reply>),
    /// A client brings a file.
    File(StoredFile),
}

/// A message in flight.
#[derive(Clone, Debug)]
pub struct Flight {
    /// Who says it.
    pub from: Place,
    /// To whom.
    pub to: Place,
    /// What it says.
    pub cargo: Cargo,
    /// The digest of that.
    pub digest: u64,
}

impl Flight {
    fn is_datagram(&self) -> bool {
        matches!(&self.cargo, Cargo::Message(msg) if matches!(**msg, Message::Swim(_)))
    }
}

/// A message between nodes that was lost, or slower than usual.
#[derive(Clone, Copy, Debug)]
pub struct Mishap {
    /// Who sent it.
    pub from: HostIx,
    /// To whom.
    pub to: HostIx,
    /// When it was sent.
    pub at: u64,
    /// When it arrived; when it was sent, if it never did.
    pub until: u64,
}

/// How often each fault did something.
#[derive(Clone, Copy, Debug, Default)]
pub struct Fired {
    /// Messages much slower than usual.
    pub spikes: u64,
    /// Messages made slow enough to be overtaken.
    pub reorders: u64,
    /// Messages lost.
    pub losses: u64,
    /// Messages that arrived twice.
    pub dups: u64,
    /// Messages that arrived in a later life, too.
    pub echoes: u64,
    /// Messages damaged.
    pub damages: u64,
    /// Messages that met a cut.
    pub cuts: u64,
    /// Messages sent through the codec.
    pub wired: u64,
}

/// A directed link.
#[derive(Clone, Copy, Debug, Default)]
struct Wire {
    /// Messages sent over it, and datagrams.
    sent: [u64; 2],
    cuts: u8,
    /// When the last message that keeps its place arrives.
    last: u64,
}

/// The links of a sender by receiver, in pages that exist once one of their links was used or cut:
/// most nodes of a large cluster never speak, and neighbours mostly do.
#[derive(Clone, Debug, Default)]
struct Links(Vec<Option<Box<[Wire; PAGE]>>>);

const PAGE: usize = 32;

impl Links {
    fn get(&self, to: Place) -> Option<&Wire> {
        let to = usize::from(to);
        Some(&self.0.get(to / PAGE)?.as_ref()?[to % PAGE])
    }

    fn to(&mut self, to: Place) -> &mut Wire {
        let to = usize::from(to);
        if self.0.len() <= to / PAGE {
            self.0.resize_with(to / PAGE + 1, || None);
        }
        let page = self.0[to / PAGE].get_or_insert_with(|| Box::new([Wire::default(); PAGE]));
        &mut page[to % PAGE]
    }
}

/// All links.
#[derive(Debug)]
pub struct Network {
    streams: Streams,
    places: usize,
    /// By sender.
    links: Vec<Links>,
    flights: Slab<Flight>,
    /// When processes are known to start again, in no order.
    restarts: Vec<(HostIx, u64)>,
    spells: Vec<Spell>,
    weather: Weather,
    fired: Fired,
    mishaps: Vec<Mishap>,
    reach: Reach,
    /// What each node has sent, where somebody asks for it.
    traffic: Option<Vec<Sent>>,
    buffer: Vec<u8>,
}

impl Network {
    /// The network of a case.
    pub fn of(case: &Case) -> Self {
        let places = usize::from(case.places());
        let restart = |(at, fault): &(u64, Fault)| match fault {
            Fault::Crash { host, down: Some(down), class, .. } if *class != Class::Blackout => {
                Some((*host, at + down))
            }
            _ => None,
        };
        Self {
            restarts: case.faults.iter().filter_map(restart).collect(),
            reach: Reach::new(case.layout),
            ..Self::new(Streams::new(case.seed), places, case.weather)
        }
    }

    /// Links between so many places.
    pub fn new(streams: Streams, places: usize, weather: Weather) -> Self {
        Self {
            streams,
            places,
            links: vec![Links::default(); places],
            flights: Slab::new(),
            restarts: Vec::new(),
            spells: Vec::new(),
            weather,
            fired: Fired::default(),
            mishaps: Vec::new(),
            reach: Reach::default(),
            traffic: None,
            buffer: Vec::new(),
        }
    }

    /// Cuts directed links at true time `now`; cuts add up.
    pub fn cut(&mut self, now: u64, links: &[Link]) {
        for (from, to) in links {
            let link = self.wire(*from, *to);
            link.cuts = link.cuts.saturating_add(1);
        }
        self.follow_cuts(now);
    }

    /// An adversary begins to hold messages back.
    pub fn delay(&mut self, spell: Spell) {
        self.spells.push(spell);
    }

    /// Takes one cut of each directed link back.
    pub fn heal(&mut self, now: u64, links: &[Link]) {
        for (from, to) in links {
            let link = self.wire(*from, *to);
            link.cuts = link.cuts.saturating_sub(1);
        }
        self.follow_cuts(now);
    }

    /// Takes every cut back.
    pub fn heal_all(&mut self, now: u64) {
        let pages = self.links.iter_mut().flat_map(|links| links.0.iter_mut().flatten());
        pages.flat_map(|page| page.iter_mut()).for_each(|link| link.cuts = 0);
        self.follow_cuts(now);
    }

    /// Nothing goes wrong any more.
    pub fn calm_down(&mut self, now: u64) {
        self.heal_all(now);
        let Weather { delay_min, delay_max, wire_ppm, .. } = self.weather;
        self.weather = Weather { delay_min, delay_max, wire_ppm, ..Weather::default() };
    }

    fn follow_cuts(&mut self, now: u64) {
        let links = &self.links;
        let is_cut = |from: HostIx, to: HostIx| {
            links[usize::from(from)].get(to.into()).is_some_and(|link| link.cuts > 0)
        };
        self.reach.on_links(now, is_cut);
    }

    /// Which gates are cut off.
    pub fn reach(&self) -> &Reach {
        &self.reach
    }

    /// How often each fault did something.
    pub fn fired(&self) -> Fired {
        self.fired
    }

    /// What went wrong between nodes, datagrams aside, in order.
    pub fn mishaps(&self) -> &[Mishap] {
        &self.mishaps
    }

    /// Counts what nodes send from here on.
    pub fn count_traffic(&mut self) {
        self.traffic = Some(vec![Sent::default(); self.places]);
    }

    /// What a node has sent since it is counted.
    pub fn traffic(&self, host: HostIx) -> Sent {
        let sent = self.traffic.as_ref().and_then(|traffic| traffic.get(usize::from(host)));
        sent.copied().unwrap_or_default()
    }

    /// A node says something to another, before anything becomes of it.
    pub fn on_said(&mut self, from: HostIx, msg: &Message) {
        if let Some(traffic) = &mut self.traffic {
            traffic[usize::from(from)].add(msg);
        }
    }

    /// Takes an arriving message out of the slab.
    pub fn arrive(&mut self, flight: u32) -> Flight {
        self.flights.remove(flight as usize)
    }

    /// Sends.
    ///
    /// # Errors
    /// When the codec refuses or changes an undamaged message.
    pub fn send(&mut self, queue: &mut Queue, mut flight: Flight) -> Result<(), Violation> {
        let now = queue.now();
        let is_datagram = flight.is_datagram();
        let is_watched =
            !is_datagram && !matches!(flight.cargo, Cargo::Call(..) | Cargo::Reply(..));
        let (from, to) = (flight.from.host(), flight.to.host());
        let mut mishap = Mishap { from, to, at: now, until: now };
        // Datagrams and what goes over a connection draw apart.
        let apart = if is_datagram { self.places * self.places } else { 0 };
        let entity = self.number(flight.from, flight.to) + apart as u64;
        let link = self.wire(flight.from, flight.to);
        let ordinal = link.sent[usize::from(is_datagram)];
        link.sent[usize::from(is_datagram)] += 1;
        let is_cut = link.cuts > 0;
        let (w, s) = (self.weather, self.streams);
        if is_cut {
            self.fired.cuts += 1;
            self.mishaps.extend(is_watched.then_some(mishap));
            return Ok(());
        }
        if s.draw(Stream::NetLoss, entity, ordinal).chance(w.loss_ppm) {
            self.fired.losses += 1;
            self.mishaps.extend(is_watched.then_some(mishap));
            return Ok(());
        }
        if w.wire_ppm > 0 && s.draw(Stream::NetWire, entity, ordinal * 3).chance(w.wire_ppm) {
            match self.over_the_wire(entity, ordinal, flight)? {
                Some(decoded) => flight = decoded,
                None => {
                    self.mishaps.extend(is_watched.then_some(mishap));
                    return Ok(());
                }
            }
        }
        let at = self.arrival(now, &flight, (entity, ordinal));
        self.spells.retain(|spell| spell.lasts(now));
        let at = self.spells.iter_mut().fold(at, |at, spell| spell.arrival(&flight, at));
        mishap.until = at;
        self.mishaps.extend((is_watched && at > now + w.delay_max).then_some(mishap));
        if s.draw(Stream::NetDup, entity, ordinal).chance(w.dup_ppm) {
            self.fired.dups += 1;
            let again = |n: u64| s.draw(Stream::NetDup, entity, !(ordinal * 4 + n));
            let is_late = again(1).chance(w.late_ppm);
            let late = if is_late { again(2).below(w.late_max + 1) } else { 0 };
            let again = at + again(0).below(4 * w.delay_max + 1) + late;
            self.launch(again, flight.clone(), queue);
        }
        if s.draw(Stream::NetDup, entity, !(ordinal * 4 + 3)).chance(w.echo_ppm) {
            self.echo(now, (entity, ordinal), &flight, queue);
        }
        self.launch(at, flight, queue);
        Ok(())
    }

    /// Another copy arrives soon after one of the next starts of the receiver, if there will be
    /// one.
    fn echo(&mut self, now: u64, key: (u64, u64), flight: &Flight, queue: &mut Queue) {
        let lives =
            self.restarts.iter().filter(|(to, at)| Place::from(*to) == flight.to && *at > now);
        let lives: Vec<u64> = lives.map(|(_, at)| *at).collect();
        if lives.is_empty() {
            return;
        }
        let draw = |n: u64| self.streams.draw(Stream::NetDup, 1 << 32 | key.0, key.1 * 2 + n);
        let at = lives[draw(0).below(lives.len() as u64) as usize] + draw(1).below(ECHO_NS);
        self.fired.echoes += 1;
        self.launch(at, flight.clone(), queue);
    }

    fn launch(&mut self, at: u64, flight: Flight, queue: &mut Queue) {
        let link = self.number(flight.from, flight.to);
        let tie = if flight.is_datagram() { 1 << 41 } else { 1 << 40 };
        let flight = self.flights.insert(flight) as u32;
        queue.push_of(at, Event::Deliver { flight }, tie | link);
    }

    /// When a message arrives: after the one before it on the link, unless it is drawn to be
    /// overtaken or is a datagram.
    fn arrival(&mut self, now: u64, flight: &Flight, (entity, ordinal): (u64, u64)) -> u64 {
        let w = self.weather;
        let draw = |n: u64| self.streams.draw(Stream::NetDelay, entity, ordinal * 4 + n);
        let mut delay = draw(0).within(w.delay_min, w.delay_max);
        if w.spike_ppm > 0 && draw(1).chance(w.spike_ppm) {
            self.fired.spikes += 1;
            delay += draw(2).below(w.spike_max + 1);
        }
        if w.reorder_ppm > 0 && draw(3).chance(w.reorder_ppm) {
            self.fired.reorders += 1;
            return now + delay + draw(2).below(4 * w.delay_max + 1);
        }
        if flight.is_datagram() {
            return now + delay;
        }
        let link = self.wire(flight.from, flight.to);
        link.last = (now + delay).max(link.last + 1);
        link.last
    }

    /// Encodes and decodes; `None` when the frame was damaged and refused.
    fn over_the_wire(
        &mut self,
        entity: u64,
        ordinal: u64,
        flight: Flight,
    ) -> Result<Option<Flight>, Violation> {
        let damaged = self.streams.draw(Stream::NetWire, entity, ordinal * 3 + 1);
        let damaged = damaged.chance(self.weather.damage_ppm);
        let Cargo::Message(msg) = &flight.cargo else {
            // What does not read is lost, as the connection breaks.
            self.fired.damages += u64::from(damaged);
            return Ok((!damaged).then_some(flight));
        };
        self.fired.wired += 1;
        let defect = |what: &dyn std::fmt::Display| {
            Violation::new(Inv::CompatibleOnly, format!("{what}: {msg:?}"))
        };
        let payload = codec::encode(msg, limits::FRAME_MAX).map_err(|e| defect(&e))?;
        self.buffer.clear();
        frame::encode_frame(0, &payload, &mut self.buffer).map_err(|e| defect(&e))?;
        if damaged {
            self.fired.damages += 1;
            let bit = self.streams.draw(Stream::NetWire, entity, ordinal * 3 + 2);
            let bit = bit.below(self.buffer.len() as u64 * 8);
            self.buffer[(bit / 8) as usize] ^= 1 << (bit % 8);
        }
        let mut reader = frame::FrameReader::new();
        reader.push(&self.buffer);
        let decoded = match reader.next_frame() {
            Ok(Some(frame)) => codec::decode::<Message>(frame.payload).map_err(|e| defect(&e))?,
            Ok(None) | Err(_) if damaged => return Ok(None),
            Ok(None) => return Err(defect(&"the frame is not whole")),
            Err(error) => return Err(defect(&error)),
        };
        if decoded != **msg {
            return Err(defect(&"the codec changed a message"));
        }
        Ok(Some(Flight { cargo: Cargo::Message(Box::new(decoded)), ..flight }))
    }

    fn wire(&mut self, from: Place, to: Place) -> &mut Wire {
        self.links[usize::from(from)].to(to)
    }

    fn number(&self, from: Place, to: Place) -> u64 {
        u64::from(from) * self.places as u64 + u64::from(to)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperscale_core::wire::Capacity;

    fn flight(from: u16, to: u16, msg: Box<Message>, digest: u64) -> Flight {
        let (from, to) = (Place::new(from), Place::new(to));
        Flight { from, to, cargo: Cargo::Message(msg), digest }
    }

    fn sent(weather: Weather, count: u64) -> (Network, Vec<u64>) {
        let streams = Streams::new(3);
        let mut network = Network::new(streams, 2, weather);
        let mut queue = Queue::new(streams);
        for n in 0..count {
            let msg =
                Box::new(Message::from(Capacity { workers: n as u32, ..Capacity::default() }));
            queue.pass_until(n * 1_000);
            network.send(&mut queue, flight(0, 1, msg, n)).unwrap();
        }
        let mut order = Vec::new();
        while let Some((_, Event::Deliver { flight })) = queue.pop() {
            order.push(network.arrive(flight).digest);
        }
        (network, order)
    }

    #[test]
    fn a_calm_link_keeps_everything_in_order() {
        let calm = Weather { delay_min: 10, delay_max: 90_000, ..Weather::default() };
        assert_eq!(sent(calm, 200).1, (0..200).collect::<Vec<_>>());
    }

    #[test]
    fn every_fault_fires_and_does_what_it_says() {
        let delay = Weather { delay_min: 10, delay_max: 90_000, ..Weather::default() };
        let (network, order) = sent(Weather { loss_ppm: 200_000, ..delay }, 1_000);
        assert_eq!(order.len() as u64, 1_000 - network.fired.losses);
        assert!((150..250).contains(&network.fired.losses));
        let (network, order) = sent(Weather { dup_ppm: 200_000, ..delay }, 1_000);
        assert_eq!(order.len() as u64, 1_000 + network.fired.dups);
        let (network, order) = sent(Weather { reorder_ppm: 200_000, ..delay }, 1_000);
        assert!(network.fired.reorders > 0 && !order.is_sorted());
        let wire = Weather { wire_ppm: 1_000_000, damage_ppm: 300_000, ..delay };
        let (network, order) = sent(wire, 1_000);
        assert_eq!(network.fired.wired, 1_000);
        assert_eq!(order.len() as u64, 1_000 - network.fired.damages);
    }

    #[test]
    fn losing_messages_shifts_no_delay() {
        let delay = Weather { delay_min: 10, delay_max: 900, ..Weather::default() };
        let kept = sent(delay, 300).1;
        let lossy = sent(Weather { loss_ppm: 100_000, ..delay }, 300).1;
        assert!(lossy.len() < kept.len() && lossy.iter().all(|n| kept.contains(n)));
    }

    #[test]
    fn a_cut_is_one_way_and_heals() {
        let streams = Streams::new(3);
        let mut queue = Queue::new(streams);
        let mut network = Network::new(streams, 2, Weather::default());
        let mut queued = |network: &mut Network, from, to| {
            let msg = Box::new(Message::from(Capacity::default()));
            network.send(&mut queue, flight(from, to, msg, 0)).unwrap();
            queue.len()
        };
        let link = [(Place::new(0), Place::new(1))];
        network.cut(0, &link);
        assert_eq!(queued(&mut network, 0, 1), 0);
        assert_eq!(queued(&mut network, 1, 0), 1);
        network.heal(0, &link);
        assert_eq!(queued(&mut network, 0, 1), 2);
    }
}
