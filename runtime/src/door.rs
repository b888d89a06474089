//! A listener whose connections are bounded, in all and by address.
//!
//! Whoever comes when there is no room takes the place of the oldest *stranger*, a connection that
//! has not shown who it is. So a crowd that says nothing keeps nobody out, and no listener takes
//! the descriptors that the journal needs.
//!
//! Does not do: read a byte, or limit time.

use std::collections::{BTreeSet, HashMap};
use std::future::Future;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::{AbortHandle, JoinSet};

/// After the system has refused a connection.
const PAUSE: Duration = Duration::from_millis(50);

/// A connection, secured or not.
pub(crate) type Stream = Box<dyn Duplex>;

pub(crate) trait Duplex: AsyncRead + AsyncWrite + Unpin + Send + std::fmt::Debug {}

impl<T: AsyncRead + AsyncWrite + Unpin + Send + std::fmt::Debug> Duplex for T {}

/// The connections of one listener. Dropping it ends them.
#[derive(Debug)]
pub(crate) struct Door {
    listener: TcpListener,
    caps: Caps,
    guests: Arc<Mutex<Guests>>,
    tasks: JoinSet<()>,
}

/// How many connections there may be.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Caps {
    /// In all; at most a quarter of the descriptors that the process may have.
    pub(crate) all: usize,
    /// From one address.
    pub(crate) of_one: usize,
    /// Those that are known are never ended for another.
    pub(crate) spares_known: bool,
}

/// The place of one connection, which is free again when this is dropped.
#[derive(Debug)]
pub(crate) struct Pass {
    pub(crate) from: SocketAddr,
    number: u64,
    guests: Arc<Mutex<Guests>>,
}

#[derive(Debug, Default)]
struct Guests {
    last: u64,
    open: HashMap<u64, (IpAddr, Option<AbortHandle>)>,
    all: Line,
    by_address: HashMap<IpAddr, Line>,
}

/// Connections by their numbers, which is by age.
#[derive(Debug, Default)]
struct Line {
    strangers: BTreeSet<u64>,
    known: BTreeSet<u64>,
}

impl Door {
    pub(crate) fn new(listener: TcpListener, caps: Caps) -> Self {
        let quarter = usize::try_from(crate::host::descriptors() / 4).unwrap_or(usize::MAX);
        let caps = Caps { all: caps.all.min(quarter), ..caps };
        Self { listener, caps, guests: Arc::default(), tasks: JoinSet::new() }
    }

    /// Serves every connection in a task of its own, for ever; `on_full` hears of each that is
    /// ended for lack of room.
    pub(crate) async fn attend<F: Future<Output = ()> + Send + 'static>(
        &mut self,
        serve: impl Fn(TcpStream, Pass) -> F,
        on_full: impl Fn(IpAddr),
    ) {
        loop {
            // One that was ended has its descriptor until its task is gone.
            let accepted = tokio::select! {
                accepted = self.listener.accept(), if self.tasks.len() <= self.caps.all => accepted,
                Some(_) = self.tasks.join_next() => continue,
            };
            let Ok((stream, from)) = accepted else {
                tokio::time::sleep(PAUSE).await;
                continue;
            };
            let (number, ended) = lock(&self.guests).admit(from.ip(), self.caps);
            if let Some((address, task)) = ended {
                task.iter().for_each(AbortHandle::abort);
                on_full(address);
            }
            let Some(number) = number else { continue };
            let pass = Pass { from, number, guests: self.guests.clone() };
            let task = self.tasks.spawn(serve(stream, pass));
            if let Some((_, place)) = lock(&self.guests).open.get_mut(&number) {
                *place = Some(task);
            }
        }
    }

    /// Takes no more, and waits for those that are open.
    pub(crate) async fn close(self) {
        let Self { listener, mut tasks, .. } = self;
        drop(listener);
        while tasks.join_next().await.is_some() {}
    }
}

/// Has the system end a connection on which what was sent is not taken for so long: its peer is
/// cut off, or does not read.
pub(crate) fn tune(stream: &TcpStream, unheard_max: Duration) {
    // Only latency is at stake.
    let _ = stream.set_nodelay(true);
    #[cfg(target_os = "linux")]
    let _ = rustix::net::sockopt::set_tcp_user_timeout(stream, unheard_max.as_millis() as u32);
}

impl Pass {
    /// It has shown who it is.
    pub(crate) fn on_known(&self) {
        let Guests { open, all, by_address, .. } = &mut *lock(&self.guests);
        let own = open.get(&self.number).and_then(|(address, _)| by_address.get_mut(address));
        for line in own.into_iter().chain([all]) {
            line.known.extend(line.strangers.take(&self.number));
        }
    }
}

impl Drop for Pass {
    fn drop(&mut self) {
        lock(&self.guests).remove(self.number);
    }
}

impl Guests {
    /// The number of who comes, if it is let in, and who has to go: another, or itself.
    fn admit(
        &mut self,
        from: IpAddr,
        caps: Caps,
    ) -> (Option<u64>, Option<(IpAddr, Option<AbortHandle>)>) {
        let own = self.by_address.get(&from).filter(|own| own.len() >= caps.of_one);
        let full = own.or(Some(&self.all).filter(|all| all.len() >= caps.all));
        let ended = match full.map(|line| line.first_to_go(caps.spares_known)) {
            None => None,
            Some(None) => return (None, Some((from, None))),
            Some(Some(number)) => self.remove(number),
        };
        self.last += 1;
        self.open.insert(self.last, (from, None));
        self.all.strangers.insert(self.last);
        self.by_address.entry(from).or_default().strangers.insert(self.last);
        (Some(self.last), ended)
    }

    fn remove(&mut self, number: u64) -> Option<(IpAddr, Option<AbortHandle>)> {
        let (address, task) = self.open.remove(&number)?;
        self.all.remove(number);
        if self.by_address.get_mut(&address).is_some_and(|own| own.remove(number) == 0) {
            self.by_address.remove(&address);
        }
        Some((address, task))
    }
}

impl Line {
    fn len(&self) -> usize {
        self.strangers.len() + self.known.len()
    }

    /// Gives how many are left.
    fn remove(&mut self, number: u64) -> usize {
        self.strangers.remove(&number);
        self.known.remove(&number);
        self.len()
    }

    /// Everybody is a stranger at first: where there are few, they are likely just on their way in.
    fn first_to_go(&self, spares_known: bool) -> Option<u64> {
        let are_few = self.strangers.len() < self.len().div_ceil(4);
        if are_few && !spares_known { self.known.first() } else { self.strangers.first() }.copied()
    }
}

fn lock(guests: &Mutex<Guests>) -> MutexGuard<'_, Guests> {
    guests.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    const CAPS: Caps = Caps { all: 8, of_one: 4, spares_known: false };

    fn come(guests: &Arc<Mutex<Guests>>, from: u8, caps: Caps) -> Option<Pass> {
        let from = SocketAddr::from(([10, 0, 0, from], 1));
        let number = lock(guests).admit(from.ip(), caps).0?;
        Some(Pass { from, number, guests: guests.clone() })
    }

    fn is_open(pass: &Pass) -> bool {
        lock(&pass.guests).open.contains_key(&pass.number)
    }

    #[test]
    fn a_crowd_displaces_only_itself() {
        let guests = Arc::default();
        let [known, neighbour] = [1, 2].map(|from| come(&guests, from, CAPS).unwrap());
        known.on_known();
        let crowd: Vec<_> = (0..100).filter_map(|_| come(&guests, 1, CAPS)).collect();
        assert!(is_open(&known) && is_open(&neighbour));
        assert_eq!(crowd.iter().position(is_open), Some(97));
        let wide: Vec<_> = (3..100).filter_map(|from| come(&guests, from, CAPS)).collect();
        assert!(is_open(&known) && lock(&guests).open.len() == CAPS.all);
        drop((known, neighbour, crowd, wide));
        assert!(lock(&guests).by_address.is_empty() && lock(&guests).all.len() == 0);
    }

    #[test]
    fn where_all_are_known_the_oldest_goes_unless_they_are_spared() {
        for spares_known in [false, true] {
            let (guests, caps) = (Arc::default(), Caps { spares_known, ..CAPS });
            let all: Vec<_> = (0..8).filter_map(|from| come(&guests, from, caps)).collect();
            all.iter().for_each(Pass::on_known);
            assert_eq!(come(&guests, 9, caps).is_none(), spares_known);
            assert_eq!(is_open(&all[0]), spares_known);
        }
    }
}
