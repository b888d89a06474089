//! Commands of curl, from their text to requests: `bash` or `cmd` cuts it into words, `flags` reads
//! those, `transfer` says what curl would send. Nothing is run, and files are read only where curl
//! would send them.

mod bash;
mod cmd;
mod connection;
mod flags;
mod glob;
mod payload;
mod transfer;

use std::path::Path;
use std::time::Duration;

use super::draft::Draft;
use crate::args::Shell;

/// One command of a script. Its words are templates, which need not be UTF-8.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Command {
    /// Where it begins, from 1.
    line: usize,
    words: Vec<Vec<u8>>,
    /// Its here-document.
    input: Option<Vec<u8>>,
}

/// The requests of all commands in a text. Files are named from `folder`, where the plan will be.
///
/// # Errors
/// What neither the shell nor curl would take, with its line.
pub(super) fn draft(text: &str, shell: Option<Shell>, folder: &Path) -> Result<Draft, String> {
    let mut draft = Draft { is_recorded: true, ..Draft::default() };
    let text = text.replace("\r\n", "\n");
    let commands = match shell.unwrap_or_else(|| shell_of(&text)) {
        Shell::Bash => bash::commands(&text, &mut draft)?,
        Shell::Cmd => cmd::commands(&text),
    };
    let (mut think, mut has_curl) = (Duration::ZERO, false);
    for command in &commands {
        let words: Vec<_> = command.words.iter().map(|of| String::from_utf8_lossy(of)).collect();
        let is_prefix = |word: &str| ["$", "sudo", "time", "exec", "do", "then"].contains(&word);
        let Some(at) = words.iter().position(|word| !is_prefix(word)) else { continue };
        let program = words[at].rsplit(['/', '\\']).next().unwrap_or_default();
        let pause = words.get(at + 1).and_then(|of| seconds(of)).filter(|_| program == "sleep");
        if let Some(pause) = pause {
            think += pause;
        } else if matches!(program, "curl" | "curl.exe") {
            has_curl = true;
            let placed = |why| format!("line {}: {why}", command.line);
            let first = draft.requests.len();
            for flags in flags::parse(&command.words[at + 1..]).map_err(placed)? {
                transfer::add(&flags, command, folder, &mut draft).map_err(placed)?;
            }
            if let Some(request) = draft.requests.get_mut(first) {
                request.moment.think = std::mem::take(&mut think);
            }
        } else {
            // Without its words: a line whose `\` is lost may begin with anything.
            draft.drop("no command of curl", &format!("line {}", command.line));
        }
    }
    if !has_curl {
        return Err("there is no `curl` command: in a browser, choose \"Copy as cURL\"".to_owned());
    }
    Ok(draft)
}

/// Only cmd.exe has a caret before a quote or at the end of a line.
fn shell_of(text: &str) -> Shell {
    let after = text.split_once("curl").map_or("", |(_, after)| after);
    let after = after.trim_start_matches(".exe").trim_start();
    let goes_on = after.lines().next().is_some_and(|line| line.ends_with('^'));
    let has_carets = after.starts_with('"') && (after.contains("^%^") || after.contains("^\\^\""));
    if after.starts_with("^\"") || goes_on || has_carets { Shell::Cmd } else { Shell::Bash }
}

/// A time as curl and `sleep` take it, if it is one of at most a day.
fn seconds(text: &str) -> Option<Duration> {
    let seconds =
        text.trim_end_matches('s').parse().ok().filter(|of| (0.0..=86_400.0).contains(of));
    seconds.map(Duration::from_secs_f64)
}

/// Appends a byte that stands for itself to a template.
fn push(word: &mut Vec<u8>, byte: u8) {
    if byte == b'{' && word.ends_with(b"$") {
        word.push(b'$');
    }
    word.push(byte);
}
