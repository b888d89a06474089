//! What goes to standard output. Results go there, everything else to standard error.

use std::fmt;
use std::io::{self, IsTerminal, Write};

use hyperscale_runtime::summary::{COLUMNS, folded};
use serde::Serialize;

use crate::failure::Failure;

/// Whether outcomes may be colored.
pub(crate) fn color(no_color: bool) -> bool {
    let set = |name| std::env::var_os(name).filter(|value| !value.is_empty());
    let is_forced = set("CLICOLOR_FORCE").is_some_and(|value| value != "0");
    let is_plain = set("CLICOLOR").is_some_and(|value| value == "0")
        || set("TERM").is_some_and(|name| name == "dumb");
    let is_refused = no_color || set("NO_COLOR").is_some();
    !is_refused && (is_forced || !is_plain && io::stdout().is_terminal())
}

/// How wide the terminal is; above 0.
pub(crate) fn columns() -> usize {
    let size = ratatui::crossterm::terminal::window_size().ok();
    size.map(|size| size.columns.into()).filter(|columns| *columns > 0).unwrap_or(COLUMNS)
}

/// A text folded to the width of the terminal. In a pipe lines stay whole, for `grep`.
pub(crate) fn for_terminal(text: String) -> String {
    if io::stdout().is_terminal() { folded(&text, columns()) } else { text }
}

/// One line of the result; flushed, so that a pipe sees it at once.
///
/// # Errors
/// As [`text`].
pub(crate) fn line(line: impl fmt::Display) -> Result<(), Failure> {
    text(&format!("{line}\n"))
}

/// Text of the result.
///
/// # Errors
/// What kept it from being written. A closed pipe is none: who reads no further has enough.
pub(crate) fn text(text: &str) -> Result<(), Failure> {
    let mut out = io::stdout().lock();
    written(out.write_all(text.as_bytes()).and_then(|()| out.flush()))
}

/// What became of a write to standard output.
///
/// # Errors
/// As [`text`].
pub(crate) fn written(outcome: io::Result<()>) -> Result<(), Failure> {
    match outcome {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
            Err(Failure::other(format!("standard output: {error}")))
        }
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Rows in columns, below their titles.
///
/// # Errors
/// As [`text`].
pub(crate) fn table<const N: usize>(
    titles: [&str; N],
    rows: impl Iterator<Item = [String; N]>,
) -> Result<(), Failure> {
    let rows: Vec<_> = [titles.map(str::to_owned)].into_iter().chain(rows).collect();
    let widest = |column: usize| rows.iter().map(|row| row[column].chars().count()).max();
    let widths: [usize; N] = std::array::from_fn(|column| widest(column).unwrap_or(0));
    rows.iter().try_for_each(|row| {
        let cells = row.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}  "));
        line(cells.collect::<String>().trim_end())
    })
}

/// One line beside the result.
pub(crate) fn note(line: &str) {
    let _ = writeln!(io::stderr().lock(), "{line}");
}

/// JSON on standard output.
///
/// # Errors
/// As [`text`].
pub(crate) fn json(value: &impl Serialize) -> Result<(), Failure> {
    line(serde_json::to_string_pretty(value).map_err(Failure::other)?)
}
