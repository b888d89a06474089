//! From the text of a plan to a checked plan.
//!
//! YAML 1.2, of which JSON is a part. Strict: an unknown field, a wrong type, a key given twice, a
//! merge key and anything that exceeds the limits of `tree` is an error with its line and column.
//! Errors of the core's check get their position from a second reading of the text, so a good plan
//! is read once. Files are read only by [`open`] and [`load`]: a gate, which takes plans from the
//! network, calls [`parse_and_check`] and opens nothing.

mod certificates;
mod contents;
mod environment;
mod error;
mod json;
mod objects;
mod place;
mod protos;
mod quotes;
mod read;
mod rows;
mod scalar;
mod tree;

pub use environment::Environment;
pub use error::{Position, TextError};
pub use json::to_json;
pub use rows::Attached;
pub use tree::TEXT_BYTES_MAX;

use std::fs::File;
use std::io::Read;
use std::path::Path;

use hyperscale_core::plan::raw::{Changes, RawPlan};
use hyperscale_core::plan::{Plan, PlanError, check};
use serde::Deserialize as _;

use crate::load::Look;

/// A plan from a file, in both forms.
#[derive(Clone, Debug)]
pub struct Opened {
    /// As written, with what other files have inline or stored: [`to_json`] of it can be
    /// submitted.
    pub raw: RawPlan,
    /// As checked.
    pub plan: Plan,
    /// What both need beside themselves.
    pub files: Vec<Attached>,
    /// What its reader may not expect, in words.
    pub notes: Vec<String>,
}

/// What is said of a plan where it is read, and goes before what is written there.
#[derive(Clone, Debug, Default)]
pub struct Given {
    /// Values of `${env.NAME}`.
    pub environment: Environment,
    /// Other values of its options.
    pub changes: Changes,
}

/// Reads the text of a plan; `source` names it in errors.
///
/// # Errors
/// The first thing that is wrong with the text's shape, or a `${env.NAME}` without a value.
pub fn parse(text: &str, source: &str) -> Result<RawPlan, TextError> {
    parse_within(&Environment::default(), text, source)
}

fn parse_within(environment: &Environment, text: &str, source: &str) -> Result<RawPlan, TextError> {
    if text.len() > TEXT_BYTES_MAX {
        let message = format!("{} bytes, at most {TEXT_BYTES_MAX} are read", text.len());
        return Err(TextError::new(source, None, message));
    }
    let read = tree::read(text).and_then(|mut root| {
        environment::fill(&mut root, environment)?;
        RawPlan::deserialize(&root)
    });
    // It has done its work, and may have what is nobody else's business.
    read.map(|raw| RawPlan { env: None, ..raw }).map_err(|refusal| refusal.of(source).quoting(text))
}

/// Reads and checks the text of a plan without opening any file; `source` names it in errors.
///
/// # Errors
/// The first thing that is wrong with the text or the plan, a `csv` among it.
pub fn parse_and_check(text: &str, source: &str) -> Result<Plan, TextError> {
    let raw = parse(text, source)?;
    checked(&raw).map_err(|error| located(error, text, source))
}

fn checked(raw: &RawPlan) -> Result<Plan, PlanError> {
    let plan = check(raw)?;
    certificates::check(&plan)?;
    protos::judge(&plan)?;
    plan.judge_languages(|from| Look::new(from).map(drop))?;
    Ok(plan)
}

/// Reads and checks a plan file and the files that it names, relative to its folder. A plan
/// without a name gets the file's. `-` is standard input, whose files are relative to the folder
/// that the program runs in.
///
/// # Errors
/// The first file that cannot be read, or the first thing that is wrong with the plan.
pub fn open(path: &Path, given: &Given) -> Result<Opened, TextError> {
    let (is_stdin, source) = (path == Path::new("-"), name_of(path));
    let read = if is_stdin { read(std::io::stdin()) } else { read_text(path) };
    let text =
        read.map_err(|error| TextError::new(&source, None, format!("cannot be read: {error}")))?;
    let mut raw = parse_within(&given.environment, &text, &source)?;
    let changed = raw.change(&given.changes);
    let mut notes = changed.map_err(|message| TextError::new(&source, None, message))?;
    notes.extend(given.environment.unused(&text));
    if raw.name.is_none() && !is_stdin {
        raw.name = path.file_stem().map(|stem| stem.to_string_lossy().into_owned());
    }
    let folder = path.parent().unwrap_or(Path::new(""));
    complete(raw, folder, (&text, &source)).map(|opened| Opened { notes, ..opened })
}

/// What a plan's file is called in messages.
pub fn name_of(path: &Path) -> String {
    if path == Path::new("-") { "standard input".to_owned() } else { path.display().to_string() }
}

/// Reads and checks a text as [`open`] does a file in `folder`; `source` names it in errors.
///
/// # Errors
/// As [`open`].
pub fn open_text(text: &str, folder: &Path, source: &str) -> Result<Opened, TextError> {
    complete(parse(text, source)?, folder, (text, source))
}

fn complete(
    mut raw: RawPlan,
    folder: &Path,
    (text, source): (&str, &str),
) -> Result<Opened, TextError> {
    let wrong = |error| located(error, text, source);
    let mut files = contents::inline(&mut raw, folder).map_err(wrong)?;
    files.extend(rows::inline(&mut raw, folder).map_err(wrong)?);
    certificates::inline(&mut raw, folder).map_err(wrong)?;
    protos::inline(&mut raw, folder).map_err(wrong)?;
    let plan = checked(&raw).map_err(|error| located(error, text, source))?;
    Ok(Opened { raw, plan, files, notes: Vec::new() })
}

/// The checked plan of [`open`].
///
/// # Errors
/// As [`open`].
pub fn load(path: &Path) -> Result<Plan, TextError> {
    open(path, &Given::default()).map(|opened| opened.plan)
}

/// The text of a file, as far as a plan may hold it.
///
/// # Errors
/// What is wrong with the file, or the line that is not UTF-8.
pub fn read_text(path: &Path) -> Result<String, String> {
    File::open(path).map_err(|error| error.to_string()).and_then(read)
}

fn read(source: impl Read) -> Result<String, String> {
    let mut bytes = Vec::new();
    // One byte more than is parsed, so that a longer text is refused for its length.
    let read = source.take(TEXT_BYTES_MAX as u64 + 1).read_to_end(&mut bytes);
    read.map_err(|error| error.to_string()).and_then(|_| rows::utf8(bytes))
}

fn located(error: PlanError, text: &str, source: &str) -> TextError {
    let position = place::find(text, &error.path);
    TextError { hint: error.hint, ..TextError::new(source, position, error.message) }.quoting(text)
}

#[cfg(test)]
mod tests;
