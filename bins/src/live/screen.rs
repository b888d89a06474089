//! The terminal while it is ours: its other screen, and its keys one by one.

use std::io::{self, BufWriter, Stdout};
use std::mem::ManuallyDrop;
use std::time::Duration;

use hyperscale_runtime::host::has_keyboard;
use ratatui::Terminal;
use ratatui::backend::CrosstermBackend;
use ratatui::crossterm::terminal::{self, EnterAlternateScreen, LeaveAlternateScreen};
use ratatui::crossterm::{cursor, event, execute};
use ratatui::style::{Color, Style};

use super::board::Board;
use super::keys::{Asked, Choices};
use super::panels;
use crate::log::Held;

/// Dropping it leaves the terminal as it was found.
#[derive(Debug)]
pub(super) struct Screen {
    /// Its own drop panics on a terminal that has hung up, and the report would not be written.
    terminal: ManuallyDrop<Terminal<CrosstermBackend<BufWriter<Stdout>>>>,
    choices: Choices,
    /// What was known when the view was paused.
    paused: Option<Board>,
    color: bool,
    _log: Held,
}

impl Screen {
    pub(super) fn enter(color: bool) -> io::Result<Self> {
        let terminal = Terminal::new(CrosstermBackend::new(BufWriter::new(io::stdout())))?;
        let (terminal, choices) = (ManuallyDrop::new(terminal), Choices::default());
        let screen = Self { terminal, choices, paused: None, color, _log: Held::new() };
        let told = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            leave();
            told(panic);
        }));
        terminal::enable_raw_mode()?;
        execute!(io::stdout(), EnterAlternateScreen, terminal::Clear(terminal::ClearType::All))?;
        Ok(screen)
    }

    /// Takes the keys that were pressed, and paints if there were any or it `is_due`.
    pub(super) fn on_tick(&mut self, board: &Board, mut is_due: bool) -> io::Result<Option<Asked>> {
        // The library would read for ever from a terminal that has hung up.
        if !has_keyboard() {
            return Err(io::ErrorKind::NotConnected.into());
        }
        while event::poll(Duration::ZERO)? {
            is_due = true;
            let key = event::read()?.as_key_press_event();
            if let Some(asked) = key.and_then(|key| self.choices.on_key(key)) {
                return Ok(Some(asked));
            }
        }
        let paused = self.paused.take();
        self.paused = self.choices.is_paused.then(|| paused.unwrap_or_else(|| board.clone()));
        if is_due {
            self.terminal.draw(|frame| {
                panels::draw(frame, self.paused.as_ref().unwrap_or(board), &mut self.choices);
                if !self.color {
                    let all = frame.area();
                    frame.buffer_mut().set_style(all, Style::new().fg(Color::Reset));
                }
            })?;
        }
        Ok(None)
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        leave();
    }
}

fn leave() {
    // Where these fail there is no terminal to restore.
    if terminal::is_raw_mode_enabled().unwrap_or(false) {
        let _ = terminal::disable_raw_mode();
        let _ = execute!(io::stdout(), LeaveAlternateScreen, cursor::Show);
    }
}
