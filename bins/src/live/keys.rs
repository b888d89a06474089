//! What the user chose to see, and what keys do to that.
//!
//! | while | key | then |
//! |---|---|---|
//! | anything | ctrl-C | asks to quit |
//! | looking | `q` | asks to quit |
//! | looking | `c`, `/` | confirming, typing |
//! | looking | `s`, `w`, `p`, arrows, escape | order, workflow, pause, scrolls, no filter |
//! | confirming | `y`, any other | asks to cancel, looking |
//! | typing | enter, escape | looking with the filter, without |

use ratatui::crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

/// What a user wants done.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Asked {
    /// What ctrl-C does to the command.
    Quit,
    /// End the job.
    Cancel,
}

/// What the next key is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Mode {
    #[default]
    Looking,
    Confirming,
    Typing,
}

/// The order of steps: the plan's, or the highest first.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Order {
    #[default]
    Plan,
    Slowest,
    Failed,
    Requests,
}

/// What is shown.
#[derive(Debug, Default)]
pub(super) struct Choices {
    pub(super) mode: Mode,
    pub(super) order: Order,
    /// A part of the names of steps, in lower case.
    pub(super) filter: String,
    /// Counts through all workflows together, then each alone.
    pub(super) workflow: usize,
    /// Steps above the first that is shown.
    pub(super) scrolled: usize,
    pub(super) is_paused: bool,
}

impl Choices {
    pub(super) fn on_key(&mut self, key: KeyEvent) -> Option<Asked> {
        if key.modifiers.contains(KeyModifiers::CONTROL) {
            return (key.code == KeyCode::Char('c')).then_some(Asked::Quit);
        }
        match (self.mode, key.code) {
            (Mode::Confirming, code) => {
                self.mode = Mode::Looking;
                return (code == KeyCode::Char('y')).then_some(Asked::Cancel);
            }
            (_, KeyCode::Esc) => (self.mode, self.filter) = (Mode::Looking, String::new()),
            (_, KeyCode::Enter) => self.mode = Mode::Looking,
            (Mode::Typing, KeyCode::Backspace) => drop(self.filter.pop()),
            (Mode::Typing, KeyCode::Char(letter)) => self.filter.extend(letter.to_lowercase()),
            (_, KeyCode::Char('q')) => return Some(Asked::Quit),
            (_, KeyCode::Char('c')) => self.mode = Mode::Confirming,
            (_, KeyCode::Char('/')) => self.mode = Mode::Typing,
            (_, KeyCode::Char('s')) => (self.order, self.scrolled) = (self.order.next(), 0),
            (_, KeyCode::Char('w')) => self.workflow += 1,
            (_, KeyCode::Char('p' | ' ')) => self.is_paused = !self.is_paused,
            (_, KeyCode::Down | KeyCode::Char('j')) => self.scrolled += 1,
            (_, KeyCode::Up | KeyCode::Char('k')) => {
                self.scrolled = self.scrolled.saturating_sub(1)
            }
            _ => {}
        }
        None
    }
}

impl Order {
    const fn next(self) -> Self {
        match self {
            Self::Plan => Self::Slowest,
            Self::Slowest => Self::Failed,
            Self::Failed => Self::Requests,
            Self::Requests => Self::Plan,
        }
    }
}
