//! A job while it runs: on the whole terminal with charts and keys, or else in a line on standard
//! error. It is the same for `run`, `bench` and `watch`.
//!
//! In: updates of the job, keys. Out: what the user asks for. `board` keeps what is known, `keys`
//! what the user chose to see of it, `panels` and `charts` draw both, `screen` owns the terminal.
//!
//! Showing is a courtesy: a terminal or a pipe that fails ends no run.

mod board;
mod charts;
mod keys;
mod panels;
mod screen;

use std::io::{self, IsTerminal as _, Write as _};
use std::time::{Duration, Instant};

use hyperscale_runtime::api::view::{Datacenter, Job};
use hyperscale_runtime::summary::COLUMNS;
use tokio::time::{Interval, MissedTickBehavior};

use crate::output;
use board::Board;
pub(crate) use keys::Asked;
use screen::Screen;

/// How often keys are looked for.
const TICK: Duration = Duration::from_millis(50);
/// How often something is shown if no key is pressed. Measurements come no faster.
const SHOW_EVERY: Duration = Duration::from_secs(1);

/// The most that a user wants to see; where the output goes may allow less.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Extent {
    /// Nothing.
    Quiet,
    /// A new line every second, among which others may stand.
    Lines,
    /// One line that is written over.
    Line,
    /// The whole terminal.
    Screen,
}

/// Shows a job.
#[derive(Debug)]
pub(crate) struct Live {
    extent: Extent,
    color: bool,
    board: Board,
    screen: Option<Screen>,
    tick: Interval,
    /// When something is shown next.
    due: Instant,
}

impl Live {
    /// One that shows nothing before the first update.
    pub(crate) fn new(wanted: Extent, color: bool) -> Self {
        let is_dumb = std::env::var_os("TERM").is_none_or(|name| name == "dumb");
        // Some CI systems give a terminal whose every byte goes into a log.
        let is_watched = std::env::var_os("CI").is_none() && io::stdout().is_terminal();
        let possible = match () {
            () if is_dumb || !io::stderr().is_terminal() => Extent::Lines,
            () if is_watched && hyperscale_runtime::host::has_keyboard() => Extent::Screen,
            () => Extent::Line,
        };
        let mut tick = tokio::time::interval(TICK);
        tick.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let (extent, board) = (wanted.min(possible), Board::default());
        Self { extent, color, board, screen: None, tick, due: Instant::now() }
    }

    /// How much it shows.
    pub(crate) const fn extent(&self) -> Extent {
        self.extent
    }

    /// The job stands so.
    pub(crate) fn on_update(&mut self, job: Job) {
        let now = Instant::now();
        let stands = |job: &Job| (job.status.clone(), job.position);
        let has_moved = self.board.job().is_none_or(|known| stands(known) != stands(&job));
        let has_measured = self.board.on_update(job, now);
        if has_moved || has_measured && self.extent > Extent::Lines {
            self.due = now;
        }
    }

    /// The cluster that runs it stands so.
    pub(crate) fn on_cluster(&mut self, datacenters: Vec<Datacenter>) {
        self.board.datacenters = datacenters;
    }

    /// Shows the job until the user asks for something. It may be dropped at any time.
    pub(crate) async fn asked(&mut self) -> Asked {
        while self.extent > Extent::Quiet {
            self.tick.tick().await;
            match self.on_tick(Instant::now()) {
                Ok(Some(asked)) => return asked,
                Ok(None) => {}
                Err(_) => self.step_back(),
            }
        }
        std::future::pending().await
    }

    /// Gives the terminal back, so that others can write. From here on a line is shown at most.
    pub(crate) fn step_back(&mut self) {
        if self.screen.take().is_none() && self.extent == Extent::Line {
            let _ = write!(io::stderr(), "\r\x1b[K");
        }
        self.extent = self.extent.min(Extent::Line);
    }

    fn on_tick(&mut self, now: Instant) -> io::Result<Option<Asked>> {
        if self.board.job().is_none_or(|job| job.terminal) {
            return Ok(None);
        }
        self.board.on_time(now);
        let is_due = now >= self.due;
        if is_due {
            // A terminal is painted when measurements come; this is for when none do.
            self.due = now
                + SHOW_EVERY
                + if self.extent > Extent::Lines { 2 * TICK } else { Duration::ZERO };
        }
        if self.extent == Extent::Screen && self.screen.is_none() {
            self.screen = Some(Screen::enter(self.color)?);
        }
        match (&mut self.screen, self.extent) {
            (Some(screen), _) => return screen.on_tick(&self.board, is_due),
            (None, _) if !is_due => {}
            // The cursor waits at the begin, where a log line may write over it.
            (None, Extent::Line) => {
                write!(io::stderr(), "{}\x1b[K\r", self.board.line(output::columns() - 1))?;
            }
            (None, _) => writeln!(io::stderr(), "{}", self.board.line(COLUMNS))?,
        }
        Ok(None)
    }
}

#[cfg(test)]
mod tests;
