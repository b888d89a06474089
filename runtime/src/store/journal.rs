//! The journal's thread: writes and syncs whatever has gathered, and says how far it is durable
//! (group commit).
//!
//! Without room it keeps what has gathered and tries again. That is bounded by the node, which
//! takes no work while its disk is stalled.

use std::fs::File;
use std::path::Path;
use std::sync::mpsc as std_mpsc;
use std::time::{Duration, Instant};

use hyperscale_core::ids::Lsn;
use hyperscale_core::journal::segment::Header;
use hyperscale_core::journal::{Record, Snapshot};
use hyperscale_core::limits;
use hyperscale_core::wire::codec;
use prometheus_client::metrics::histogram::{Histogram, exponential_buckets};
use tokio::sync::mpsc;

use super::StoreError;
use super::segments::Segments;
use super::shortage::Shortage;
use super::snapshots::{Checkpoint, Snapshots};

/// A disk that hangs keeps a process that ends for so long.
const CLOSE_WITHIN: Duration = Duration::from_secs(20);

enum Order {
    Append(Lsn, Vec<u8>),
    Checkpoint(Lsn, Box<Snapshot>),
}

type Told = mpsc::UnboundedSender<Result<Lsn, StoreError>>;

/// The end of a node's journal. Dropping it writes and syncs what was appended.
#[derive(Debug)]
pub struct Journal {
    orders: Option<std_mpsc::Sender<Order>>,
    durable: mpsc::UnboundedReceiver<Result<Lsn, StoreError>>,
    /// Says that everything is written and the lock is given back.
    ended: Option<std_mpsc::Receiver<()>>,
    _silence: Option<Told>,
    /// How long each write with its sync took.
    pub(crate) syncs: Histogram,
}

impl Journal {
    /// The journal of a node that writes none (a worker): an append is an error.
    pub fn none() -> Self {
        let (silence, durable) = mpsc::unbounded_channel();
        Self { orders: None, durable, ended: None, _silence: Some(silence), syncs: timings() }
    }

    /// Opens a new segment; `lock` is held as long as the journal lives.
    pub(super) fn open(dir: &Path, header: Header, lock: File) -> Result<Self, StoreError> {
        let (orders, queue) = std_mpsc::channel();
        let (told, durable) = mpsc::unbounded_channel();
        let (end, ended) = std_mpsc::channel();
        let (checkpoints, due) = std_mpsc::sync_channel(1);
        let snapshots = Snapshots { dir: dir.to_owned(), identity: header.identity };
        let named = |name: &str| std::thread::Builder::new().name(name.to_owned());
        let failed = told.clone();
        let snapshots = named("snapshots").spawn(move || {
            if let Err(error) = snapshots.run(&due) {
                let _ = failed.send(Err(error));
            }
        });
        let snapshots = snapshots.map_err(StoreError::io(dir))?;
        let segments = Segments::new(dir.to_owned(), header);
        let syncs = timings();
        let timed = syncs.clone();
        let journal = named("journal").spawn(move || {
            if let Err(error) = write(segments, &queue, checkpoints, &told, &timed) {
                let _ = told.send(Err(error));
            }
            let _ = snapshots.join();
            drop(lock);
            let _ = end.send(());
        });
        journal.map_err(StoreError::io(dir))?;
        Ok(Self { orders: Some(orders), durable, ended: Some(ended), _silence: None, syncs })
    }

    /// Queues a record.
    ///
    /// # Errors
    /// When it is too large, or the journal has failed; nothing was queued.
    pub fn append(&mut self, lsn: Lsn, record: &Record) -> Result<(), StoreError> {
        let bytes = codec::encode(record, limits::RECORD_MAX)?;
        self.order(Order::Append(lsn, bytes))
    }

    /// Queues a snapshot of everything up to and including `upto`.
    ///
    /// # Errors
    /// When the journal has failed; nothing was queued.
    pub fn checkpoint(&mut self, upto: Lsn, snapshot: Box<Snapshot>) -> Result<(), StoreError> {
        self.order(Order::Checkpoint(upto, snapshot))
    }

    /// Waits until more is durable; gives the newest durable record.
    ///
    /// # Errors
    /// What ended the journal.
    pub async fn durable(&mut self) -> Result<Lsn, StoreError> {
        self.durable.recv().await.unwrap_or(Err(StoreError::Stopped))
    }

    /// As [`Journal::durable`], without waiting.
    ///
    /// # Errors
    /// What ended the journal.
    pub fn try_durable(&mut self) -> Result<Option<Lsn>, StoreError> {
        match self.durable.try_recv() {
            Ok(durable) => durable.map(Some),
            Err(mpsc::error::TryRecvError::Empty) => Ok(None),
            Err(mpsc::error::TryRecvError::Disconnected) => Err(StoreError::Stopped),
        }
    }

    /// Waits until everything appended is on disk.
    ///
    /// # Errors
    /// What ended the journal: some of it may not be.
    pub fn close(mut self) -> Result<(), StoreError> {
        if !self.end() {
            return Err(StoreError::Stopped);
        }
        while let Ok(told) = self.durable.try_recv() {
            told?;
        }
        Ok(())
    }

    /// Whether the threads have ended in good order.
    fn end(&mut self) -> bool {
        self.orders = None;
        self.ended.take().is_none_or(|ended| ended.recv_timeout(CLOSE_WITHIN).is_ok())
    }

    fn order(&self, order: Order) -> Result<(), StoreError> {
        self.orders.as_ref().and_then(|orders| orders.send(order).ok()).ok_or(StoreError::Stopped)
    }
}

impl Drop for Journal {
    fn drop(&mut self) {
        self.end();
    }
}

/// For what waits for a disk: from a quarter of a millisecond to eight seconds.
pub(crate) fn timings() -> Histogram {
    Histogram::new(exponential_buckets(0.000_25, 2.0, 16))
}

/// Carries out orders until there can be no more.
fn write(
    mut segments: Segments,
    queue: &std_mpsc::Receiver<Order>,
    checkpoints: std_mpsc::SyncSender<Checkpoint>,
    told: &Told,
    syncs: &Histogram,
) -> Result<(), StoreError> {
    let mut shortage = Shortage::of("the journal");
    let mut batch = Batch::default();
    // The newest checkpoint, while the snapshots' thread has no place for it.
    let mut waiting = None;
    loop {
        let began = Instant::now();
        let written = segments.write(&batch.records);
        if shortage.lasts(&written) && !batch.is_last {
            std::thread::sleep(Shortage::RETRY);
            batch.gather(queue);
            continue;
        }
        written?;
        if !std::mem::take(&mut batch.records).is_empty() {
            syncs.observe(began.elapsed().as_secs_f64());
            let _ = told.send(Ok(segments.durable()));
        }
        if let Some((upto, snapshot)) = batch.checkpoint.take() {
            segments.roll();
            waiting = Some(Checkpoint { upto, snapshot, sequence: segments.sequence() });
        }
        if batch.is_last {
            waiting.map(|checkpoint| checkpoints.send(checkpoint));
            return Ok(());
        }
        if let Some(Err(std_mpsc::TrySendError::Full(back))) =
            waiting.take().map(|checkpoint| checkpoints.try_send(checkpoint))
        {
            waiting = Some(back);
        }
        queue.recv().into_iter().for_each(|order| batch.add(order));
        batch.gather(queue);
    }
}

/// What has gathered.
#[derive(Default)]
struct Batch {
    records: Vec<(Lsn, Vec<u8>)>,
    /// The newest.
    checkpoint: Option<(Lsn, Box<Snapshot>)>,
    is_last: bool,
}

impl Batch {
    fn gather(&mut self, queue: &std_mpsc::Receiver<Order>) {
        self.is_last = loop {
            match queue.try_recv() {
                Ok(order) => self.add(order),
                Err(why) => break why == std_mpsc::TryRecvError::Disconnected,
            }
        };
    }

    fn add(&mut self, order: Order) {
        match order {
            Order::Append(lsn, payload) => self.records.push((lsn, payload)),
            Order::Checkpoint(upto, snapshot) => self.checkpoint = Some((upto, snapshot)),
        }
    }
}
