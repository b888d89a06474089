//! Where the numbers of jobs go beside their summaries: `--out KIND=WHERE`.
//!
//! A `feed` follows one job by [`Reading`]s, which are cumulative. It makes `rows` of the job's
//! windows, and messages of its series (`remote_write`, `otlp`), and leaves them with every `sink`.
//! A sink has a thread and a bounded queue of its own, so nothing here waits for a disk or a
//! server, and what does not get there is counted. A scrape is the same series as text
//! (`exposition`).
//!
//! Does not do: samples of single requests, which no node has; gRPC; keeping anything on disk for
//! a server that is away.

mod delivery;
mod exponential;
mod exposition;
mod feed;
mod file;
mod otlp;
mod protobuf;
mod reading;
mod remote_write;
mod rows;
mod series;
mod server;
mod sink;
mod wanted;

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use crate::summary::Summary;
pub use delivery::Delivery;
pub(crate) use exposition::text as exposition;
pub use feed::Source;
pub use reading::Reading;
use sink::{Carrier, Parcel, Sink};
pub use wanted::{Kind, Wanted};

/// At the end sinks have so long for all that waits,
const BACKLOG_WITHIN: Duration = Duration::from_secs(2);
/// and so much longer for what nothing later makes up for.
const LAST_WITHIN: Duration = Duration::from_secs(3);

/// Open sinks. Clones share them; their threads end with the last clone.
#[derive(Clone, Debug, Default)]
pub struct Outputs(Arc<[Sink]>);

/// An output cannot be used. The text has no credential.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct OutputError(String);

/// Whose outputs they are.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Span {
    /// A command's. Files are replaced, and documents are left to who has the summary.
    OneJob,
    /// A gate's. Files are appended to, and documents go into folders.
    EveryJob,
}

impl Outputs {
    /// Opens files and checks URLs; no server is called, and no file is emptied yet.
    ///
    /// # Errors
    /// The first that is miswritten, or cannot be opened.
    pub fn open(wanted: &[Wanted], span: Span) -> Result<Self, OutputError> {
        let all: Vec<_> = wanted.iter().map(Wanted::parts).collect::<Result<_, _>>()?;
        let mut sinks = Vec::new();
        for (at, (kind, place)) in all.iter().copied().enumerate() {
            let failed = |why| OutputError(format!("output `{}`: {why}", wanted[at]));
            let is_folder = kind.is_document() && span == Span::EveryJob;
            if all[..at].iter().any(|(of, taken)| *taken == place && (*of == kind || !is_folder)) {
                return Err(failed("another output goes there: give each its own".to_owned()));
            }
            let carrier: Box<dyn Carrier> = match kind {
                _ if kind.is_server() => {
                    Box::new(server::Server::new(kind, place).map_err(failed)?)
                }
                _ if is_folder => Box::new(file::Folder::open(place).map_err(failed)?),
                _ if kind.is_document() => continue,
                _ => Box::new(file::Lines::open(place, rows::head(kind), span).map_err(failed)?),
            };
            let sink = Sink::start(kind, wanted[at].to_string(), carrier);
            sinks.push(sink.map_err(|error| failed(error.to_string()))?);
        }
        Ok(Self(sinks.into()))
    }

    /// Whether nothing goes anywhere.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Hands on what a job measures, until its source has no more. Whether that was its end.
    pub async fn follow(&self, source: &mut impl Source) -> bool {
        feed::Feed::new(self).follow(source).await
    }

    /// What has become of everything so far, in the order in which they were named.
    pub fn deliveries(&self) -> Vec<Delivery> {
        self.0.iter().map(Sink::delivery).collect()
    }

    /// Gives sinks at most five seconds for what waits; what is left then counts as dropped.
    pub async fn close(&self) -> Vec<Delivery> {
        self.drained(BACKLOG_WITHIN).await;
        self.0.iter().for_each(Sink::hurry);
        self.drained(LAST_WITHIN).await;
        self.0.iter().for_each(Sink::close);
        self.deliveries()
    }

    /// Whether somebody wants summaries.
    pub(crate) fn has_documents(&self) -> bool {
        self.of(Kind::is_document).next().is_some()
    }

    /// A job of a gate has ended.
    pub(crate) fn on_summary(&self, summary: &Summary) {
        for sink in self.of(Kind::is_document) {
            let (ending, text) = match sink.kind {
                Kind::Junit => ("xml", summary.junit()),
                _ => ("md", summary.markdown()),
            };
            let name = format!("{}.{ending}", summary.config.job);
            sink.offer(Parcel { name, ..Parcel::new(text.into_bytes(), 1) });
        }
    }

    /// The gate did not tell what outputs of some kinds needed.
    pub fn on_untold(&self, kinds: fn(Kind) -> bool, what: &str) {
        self.of(kinds).for_each(|sink| sink.on_untold(what));
    }

    fn of(&self, is_meant: fn(Kind) -> bool) -> impl Iterator<Item = &Sink> {
        self.0.iter().filter(move |sink| is_meant(sink.kind))
    }

    async fn drained(&self, within: Duration) {
        let until = Instant::now() + within;
        while !self.0.iter().all(Sink::is_idle) && Instant::now() < until {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }
}
