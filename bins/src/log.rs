//! Log lines on standard error.

use std::io::{self, Write};
use std::sync::{Mutex, MutexGuard, PoisonError};

use clap::ValueEnum;
use hyperscale_runtime::load::HTTP_LOG;
use tracing_appender::non_blocking::{NonBlockingBuilder, WorkerGuard};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::fmt::layer;
use tracing_subscriber::fmt::writer::BoxMakeWriter;
use tracing_subscriber::prelude::*;
use tracing_subscriber::{EnvFilter, Layer};

/// Which requests are logged.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum HttpDebug {
    /// Every one.
    All,
    /// Those that failed, and those of which a check did.
    Failed,
}

/// Shape of a log line.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
pub(crate) enum Format {
    /// For people.
    #[default]
    Text,
    /// One JSON object a line.
    Json,
}

/// Which requests and responses are logged, and where.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Requests {
    /// All, on standard output: they are what was asked for.
    AsResult,
    /// Among other log lines.
    Beside(HttpDebug),
}

/// While there is one, log lines wait: the terminal shows something else.
#[derive(Debug)]
pub(crate) struct Held(());

static HELD: Mutex<Option<Vec<u8>>> = Mutex::new(None);
/// Lines beyond so many bytes are not kept.
const HELD_MAX: usize = 1 << 20;
/// Lines of a node that wait to be written.
const QUEUED_MAX: usize = 16_384;

/// Starts logging; `RUST_LOG` wins over the default level, and `requests` are logged whatever those
/// say. A node never waits for its log, whose disk may hang: its lines are queued, dropped beyond
/// `QUEUED_MAX`, and written out when the guard goes.
pub(crate) fn init(
    format: Format,
    is_node: bool,
    requests: Option<Requests>,
    color: bool,
) -> Option<WorkerGuard> {
    let (level, writer, guard) = if is_node {
        let (queue, guard) =
            NonBlockingBuilder::default().buffered_lines_limit(QUEUED_MAX).finish(io::stderr());
        (LevelFilter::INFO, BoxMakeWriter::new(queue), Some(guard))
    } else {
        (LevelFilter::WARN, BoxMakeWriter::new(|| Stderr), None)
    };
    let filter = EnvFilter::builder().with_default_directive(level.into()).from_env_lossy();
    let only_once = requests.and_then(|_| format!("{HTTP_LOG}=off").parse().ok());
    let filter = only_once.into_iter().fold(filter, EnvFilter::add_directive);
    let requests = requests.map(|which| {
        let (level, writer) = match which {
            Requests::AsResult => (LevelFilter::TRACE, BoxMakeWriter::new(io::stdout)),
            Requests::Beside(HttpDebug::All) => {
                (LevelFilter::TRACE, BoxMakeWriter::new(io::stderr))
            }
            Requests::Beside(HttpDebug::Failed) => {
                (LevelFilter::DEBUG, BoxMakeWriter::new(io::stderr))
            }
        };
        let lines = layer().with_writer(writer).with_ansi(false).log_internal_errors(false);
        let lines = match format {
            Format::Text => lines.without_time().with_level(false).with_target(false).boxed(),
            Format::Json => lines.json().boxed(),
        };
        lines.with_filter(Targets::new().with_target(HTTP_LOG, level))
    });
    let lines = layer().with_writer(writer).with_ansi(color).log_internal_errors(false);
    let lines = match format {
        // Names of modules tell an operator nothing.
        Format::Text => lines.with_target(std::env::var_os("RUST_LOG").is_some()).boxed(),
        Format::Json => lines.json().boxed(),
    };
    let all = requests.map(Layer::boxed).into_iter().chain([lines.with_filter(filter).boxed()]);
    // A second start, as in tests, keeps the first.
    let _ = tracing_subscriber::registry().with(all.collect::<Vec<_>>()).try_init();
    guard
}

impl Held {
    pub(crate) fn new() -> Self {
        *held() = Some(Vec::new());
        Self(())
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        let mut lines = held().take().unwrap_or_default();
        if lines.len() >= HELD_MAX {
            lines.extend(b"further log lines were left out: `--no-tui` shows all\n");
        }
        let _ = io::stderr().write_all(&lines);
    }
}

/// Standard error, once nothing holds it.
struct Stderr;

impl Write for Stderr {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        match held().as_mut() {
            None => return io::stderr().write(line),
            Some(lines) if lines.len() < HELD_MAX => lines.extend(line),
            Some(_) => {}
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn held() -> MutexGuard<'static, Option<Vec<u8>>> {
    HELD.lock().unwrap_or_else(PoisonError::into_inner)
}
