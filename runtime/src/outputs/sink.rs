//! A bounded queue, and the thread that empties it into a file or a server.
//!
//! The thread is its own, since a write to a disk or a pipe and the lookup of a name cannot be
//! broken off: on a thread of the runtime they would keep the process from ending.
//!
//! Every parcel is counted once: sent, refused, pushed out by newer ones, or left at the close.

use std::collections::VecDeque;
use std::io;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::{Delivery, Kind};

/// What may wait, beside one parcel that is on its way.
const QUEUED_BYTES_MAX: usize = 8 << 20;
/// Between two attempts.
const PAUSE: Duration = Duration::from_secs(1);
/// How often the log hears of a sink that keeps failing.
const WARN_EVERY: Duration = Duration::from_secs(60);

/// One output.
#[derive(Debug)]
pub(super) struct Sink {
    pub(super) kind: Kind,
    shared: Arc<Shared>,
}

/// What is written at once.
#[derive(Debug)]
pub(super) struct Parcel {
    pub(super) bytes: Vec<u8>,
    /// How many it counts for.
    pub(super) items: u64,
    /// A later one has all that it has, so it goes first when there is no room or no time.
    pub(super) is_interim: bool,
    /// Of a document, its file.
    pub(super) name: String,
}

/// What takes parcels somewhere, for as long as that takes.
pub(super) trait Carrier: Send {
    fn carry(&mut self, parcel: &Parcel) -> Result<(), Miss>;
}

/// Why a parcel did not get there.
#[derive(Debug)]
pub(super) enum Miss {
    /// It may later.
    Again(String),
    /// It never will.
    Never(String),
}

#[derive(Debug, Default)]
struct Shared {
    queue: Mutex<Queue>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct Queue {
    waiting: VecDeque<Parcel>,
    bytes: usize,
    /// `items` and `is_interim` of the parcel that the thread has.
    on_its_way: Option<(u64, bool)>,
    is_hurried: bool,
    is_closed: bool,
    delivery: Delivery,
    warned: Option<Instant>,
}

impl Parcel {
    pub(super) const fn new(bytes: Vec<u8>, items: u64) -> Self {
        Self { bytes, items, is_interim: false, name: String::new() }
    }
}

impl Sink {
    /// `output` is what it is called in summaries and logs.
    pub(super) fn start(kind: Kind, output: String, carrier: Box<dyn Carrier>) -> io::Result<Self> {
        let unit = match kind {
            _ if kind.is_rows() => "row",
            _ if kind.is_server() => "write",
            _ => "file",
        };
        let shared = Arc::new(Shared::default());
        shared.lock().delivery = Delivery {
            output,
            kind: kind.name().to_owned(),
            unit: unit.to_owned(),
            has_totals: true,
            ..Delivery::default()
        };
        let theirs = shared.clone();
        std::thread::Builder::new().name("output".to_owned()).spawn(move || theirs.run(carrier))?;
        Ok(Self { kind, shared })
    }

    /// Never waits.
    pub(super) fn offer(&self, parcel: Parcel) {
        let mut queue = self.shared.lock();
        queue.bytes += parcel.bytes.len();
        queue.waiting.push_back(parcel);
        queue.shed();
        self.shared.changed.notify_one();
    }

    /// Something is missing that never was a parcel.
    pub(super) fn on_untold(&self, what: &str) {
        let mut queue = self.shared.lock();
        queue.delivery.has_totals = false;
        queue.on_trouble(format!("the gate did not tell {what}"));
    }

    pub(super) fn is_idle(&self) -> bool {
        let queue = self.shared.lock();
        queue.waiting.is_empty() && queue.on_its_way.is_none()
    }

    /// Gives up what later parcels make up for.
    pub(super) fn hurry(&self) {
        let mut queue = self.shared.lock();
        queue.is_hurried = true;
        queue.shed();
    }

    /// Gives up everything; the counts stand from here on.
    pub(super) fn close(&self) {
        let mut queue = self.shared.lock();
        queue.is_closed = true;
        queue.shed();
        if let Some((items, is_interim)) = queue.on_its_way.take() {
            queue.on_dropped(items, is_interim);
        }
        self.shared.changed.notify_one();
    }

    pub(super) fn delivery(&self) -> Delivery {
        self.shared.lock().delivery.clone()
    }
}

impl Drop for Sink {
    fn drop(&mut self) {
        self.close();
    }
}

impl Shared {
    fn run(&self, mut carrier: Box<dyn Carrier>) {
        while let Some(parcel) = self.next() {
            let outcome = carrier.carry(&parcel);
            let pauses = matches!(outcome, Err(Miss::Again(_)));
            self.lock().on_carried(parcel, outcome);
            if pauses {
                std::thread::sleep(PAUSE);
            }
        }
    }

    /// `None` once it is closed.
    fn next(&self) -> Option<Parcel> {
        let is_dull = |queue: &mut Queue| queue.waiting.is_empty() && !queue.is_closed;
        let waited = self.changed.wait_while(self.lock(), is_dull);
        let mut queue = waited.unwrap_or_else(PoisonError::into_inner);
        let parcel = queue.waiting.pop_front()?;
        queue.bytes -= parcel.bytes.len();
        queue.on_its_way = Some((parcel.items, parcel.is_interim));
        Some(parcel)
    }

    fn lock(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Queue {
    fn on_carried(&mut self, parcel: Parcel, outcome: Result<(), Miss>) {
        // The close has counted it.
        if self.on_its_way.take().is_none() {
            return;
        }
        match outcome {
            Ok(()) => self.delivery.sent += parcel.items,
            Err(Miss::Never(why)) => {
                self.on_trouble(why);
                self.on_dropped(parcel.items, parcel.is_interim);
            }
            // Back at the front: servers take samples only in order, and one that is refused for
            // ever is pushed out in time.
            Err(Miss::Again(why)) => {
                self.on_trouble(why);
                self.bytes += parcel.bytes.len();
                self.waiting.push_front(parcel);
                self.shed();
            }
        }
    }

    /// Drops what may not wait, the oldest first.
    fn shed(&mut self) {
        loop {
            // One parcel alone may be of any size, or a wide job would have no output at all.
            let is_full = self.bytes > QUEUED_BYTES_MAX && self.waiting.len() > 1;
            let interim = || self.waiting.iter().position(|parcel| parcel.is_interim);
            let at = match () {
                () if self.is_closed => Some(0),
                () if is_full => interim().or(Some(0)),
                () => self.is_hurried.then(interim).flatten(),
            };
            let Some(parcel) = at.and_then(|at| self.waiting.remove(at)) else { return };
            self.bytes -= parcel.bytes.len();
            self.on_dropped(parcel.items, parcel.is_interim);
        }
    }

    fn on_dropped(&mut self, items: u64, is_interim: bool) {
        self.delivery.dropped += items;
        self.delivery.has_totals &= is_interim;
        if self.delivery.error.is_none() {
            self.on_trouble("it is too slow".to_owned());
        }
    }

    fn on_trouble(&mut self, why: String) {
        if !self.is_closed && self.warned.is_none_or(|at| at.elapsed() >= WARN_EVERY) {
            let Delivery { output, dropped, .. } = &self.delivery;
            tracing::warn!(output, dropped, why, "an output fails; the load goes on");
            self.warned = Some(Instant::now());
        }
        self.delivery.error = Some(why);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    /// Says what it has got, and waits to be told what becomes of that.
    struct Told(mpsc::Sender<u64>, mpsc::Receiver<Result<(), Miss>>);

    impl Carrier for Told {
        fn carry(&mut self, parcel: &Parcel) -> Result<(), Miss> {
            self.0.send(parcel.items).unwrap();
            self.1.recv().unwrap_or(Ok(()))
        }
    }

    fn sink() -> (Sink, mpsc::Receiver<u64>, mpsc::Sender<Result<(), Miss>>) {
        let ((got, seen), (tell, told)) = (mpsc::channel(), mpsc::channel());
        (Sink::start(Kind::Otlp, "otlp".into(), Box::new(Told(got, told))).unwrap(), seen, tell)
    }

    /// A quarter of the room. Items are powers of two, so that a sum says which were counted.
    fn parcel(items: u64, is_interim: bool) -> Parcel {
        Parcel { is_interim, ..Parcel::new(vec![0; QUEUED_BYTES_MAX / 4], items) }
    }

    #[test]
    fn a_full_queue_drops_the_oldest_that_later_ones_make_up_for() {
        let (sink, seen, tell) = sink();
        sink.offer(parcel(1, true));
        assert_eq!(seen.recv(), Ok(1));
        sink.offer(parcel(2, false));
        [4, 8, 16, 32, 64].into_iter().for_each(|items| sink.offer(parcel(items, true)));
        assert_eq!(sink.delivery().dropped, 4 + 8);
        tell.send(Ok(())).unwrap();
        assert_eq!(seen.recv(), Ok(2));
        sink.offer(parcel(128, false));
        sink.hurry();
        tell.send(Ok(())).unwrap();
        assert_eq!(seen.recv(), Ok(128));
        let Delivery { sent, dropped, has_totals, .. } = sink.delivery();
        assert_eq!((sent, dropped, has_totals), (1 + 2, 4 + 8 + 16 + 32 + 64, true));
    }

    #[test]
    fn what_fails_is_repeated_or_counted_and_what_is_unconfirmed_at_the_close_is_dropped() {
        let (sink, seen, tell) = sink();
        [1, 2, 4, 8].into_iter().for_each(|items| sink.offer(parcel(items, false)));
        for outcome in [Err(Miss::Again("away".into())), Ok(()), Err(Miss::Never("no".into()))] {
            tell.send(outcome).unwrap();
        }
        assert_eq!(Vec::from_iter(seen.iter().take(4)), [1, 1, 2, 4]);
        sink.close();
        drop(tell);
        assert!(seen.recv().is_err(), "the thread ends");
        let said = "output otlp dropped 14 of 15 writes, its totals are too low: no";
        assert_eq!(sink.delivery().shortfall().as_deref(), Some(said));
    }
}
