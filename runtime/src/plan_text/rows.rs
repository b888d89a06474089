//! Rows of CSV and JSON files, put into the plan that names them, or stored beside it.
//!
//! A plan has room for a few rows. A larger file is stored: the plan then has its name, and its
//! bytes go beside the plan to whoever runs it. What is stored is CSV, whatever the file was.

use std::fmt::Display;
use std::path::Path;

use bytes::Bytes;
use hyperscale_core::limits;
use hyperscale_core::plan::raw::{RawData, RawPlan, RawStored};
use hyperscale_core::plan::{PathPart, PlanError, StoredFile};

use super::{objects, quotes};
use crate::files;

/// A file that a plan needs beside itself.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Attached {
    /// As the plan names it.
    pub file: StoredFile,
    /// What is in it.
    pub bytes: Bytes,
}

/// Replaces every file of `data`, found relative to `folder`, by its columns and rows, or by the
/// name of a stored file; gives those.
pub(super) fn inline(raw: &mut RawPlan, folder: &Path) -> Result<Vec<Attached>, PlanError> {
    let mut attached = Vec::new();
    for (name, data) in raw.data.iter_mut().flat_map(|sources| sources.iter_mut()) {
        let stored = inline_one(data, folder).map_err(|(field, message)| {
            let path = ["data", name, field].map(|key| PathPart::Key(key.to_owned()));
            PlanError { path: path.to_vec(), message, hint: None }
        })?;
        attached.extend(stored);
    }
    Ok(attached)
}

type Reading = fn(&str) -> Result<Table, String>;

fn inline_one(
    data: &mut RawData,
    folder: &Path,
) -> Result<Option<Attached>, (&'static str, String)> {
    let files: [(&'static str, Option<String>, Reading); 3] = [
        ("csv", data.csv.take(), read),
        ("json", data.json.take(), objects::list),
        ("jsonl", data.jsonl.take(), objects::lines),
    ];
    let mut files = files.into_iter().filter_map(|(field, path, read)| Some((field, path?, read)));
    let Some((field, file, read)) = files.next() else { return Ok(None) };
    if let Some((second, ..)) = files.next() {
        return Err((second, format!("`{field}` is given too")));
    }
    for (own, given) in [("columns", data.columns.is_some()), ("rows", data.rows.is_some())] {
        if given {
            return Err((own, format!("`{field}` is given too, `{file}` has them")));
        }
    }
    let path = folder.join(file);
    let wrong = |error: String| (field, format!("cannot read `{}`: {error}", path.display()));
    let is_csv = field == "csv";
    data.typed = (!is_csv).then_some(true);
    let mut text = text(&path).map_err(wrong)?;
    // What Excel reads first says what the next line shows.
    if is_csv && text.trim_start_matches('\u{feff}').starts_with("sep=") {
        text = text.split_once('\n').map(|(_, rest)| rest.to_owned()).unwrap_or_default();
    }
    if is_csv && text.len() > INLINE_BYTES_MAX && separator(&text) == b',' {
        data.columns = Some(named(checked(&text).map_err(wrong)?));
        return Ok(Some(store(data, text.into_bytes())));
    }
    let (columns, rows) = read(&text).map_err(wrong)?;
    if rows.is_empty() {
        let what = if is_csv { "a line of names, and no row" } else { "no object" };
        return Err(wrong(format!("it has {what}")));
    }
    if text.len() > INLINE_BYTES_MAX || rows.len() > limits::ROWS_MAX {
        drop(text);
        let written = csv_of(&columns, &rows).map_err(wrong)?;
        data.columns = Some(named(columns));
        return Ok(Some(store(data, written)));
    }
    (data.columns, data.rows) = (Some(named(columns)), Some(rows));
    Ok(None)
}

/// Columns as plans can name them.
fn named(columns: Vec<String>) -> Vec<String> {
    let plain = |letter: char| {
        let is_plain = letter.is_ascii_alphanumeric() || matches!(letter, '_' | '-' | '.');
        if is_plain { letter } else { '_' }
    };
    let mut all: Vec<String> = Vec::with_capacity(columns.len());
    for name in columns {
        let name: String = name.trim().chars().map(plain).collect();
        // Two that were different still are.
        let numbered = (2..).map(|number| format!("{name}_{number}"));
        let free = std::iter::once(name.clone()).chain(numbered).find(|name| !all.contains(name));
        all.extend(free);
    }
    all
}

/// Whether a line has no value: spreadsheets write such after the last row.
fn is_blank(record: &csv::ByteRecord) -> bool {
    record.iter().all(<[u8]>::is_empty)
}

/// What stands between the values: where commas are decimal points, spreadsheets write `;`.
fn separator(text: &str) -> u8 {
    let header = text.lines().next().unwrap_or_default();
    let other = [b';', b'\t'].into_iter().find(|one| header.as_bytes().contains(one));
    other.filter(|_| !header.contains(',')).unwrap_or(b',')
}

/// The rows of a larger file are stored.
const INLINE_BYTES_MAX: usize = 64 << 10;

/// Its rows are those that a worker will find.
fn store(data: &mut RawData, bytes: Vec<u8>) -> Attached {
    let (file, bytes) = (files::name(&bytes), Bytes::from(bytes));
    let rows = crate::load::Table::of(bytes.clone()).rows();
    let sha256 = file.hash.to_string();
    data.stored = Some(RawStored { sha256, bytes: file.bytes, rows });
    Attached { file, bytes }
}

fn csv_of(columns: &[String], rows: &[Vec<String>]) -> Result<Vec<u8>, String> {
    let mut writer = csv::Writer::from_writer(Vec::new());
    writer.write_record(columns).map_err(said)?;
    rows.iter().try_for_each(|row| writer.write_record(row)).map_err(said)?;
    writer.into_inner().map_err(said)
}

/// The columns of a CSV text; every row is looked at.
fn checked(text: &str) -> Result<Vec<String>, String> {
    let (mut reader, columns) = opened(text)?;
    let mut record = csv::ByteRecord::new();
    while reader.read_byte_record(&mut record).map_err(said)? {
        if record.len() != columns.len() {
            let at = record.position().map_or(0, csv::Position::byte);
            return Err(width(line_of(text, at), record.len(), columns.len()));
        }
    }
    Ok(columns)
}

fn width(line: usize, found: usize, of: usize) -> String {
    format!("line {line}: {found} values, the first line names {of} columns")
}

/// Columns, and rows.
pub(super) type Table = (Vec<String>, Vec<Vec<String>>);

/// A reader behind the first line, and what that names.
fn opened(text: &str) -> Result<(csv::Reader<&[u8]>, Vec<String>), String> {
    let header = text.lines().next().unwrap_or_default();
    if header.trim().is_empty() {
        return Err("its first line is empty, and should name the columns".to_owned());
    }
    let separator = separator(text);
    quotes::check(text, separator).map_err(|(line, what)| format!("line {line}: {what}"))?;
    let mut builder = csv::ReaderBuilder::new();
    let mut reader = builder.flexible(true).delimiter(separator).from_reader(text.as_bytes());
    let columns = reader.headers().map_err(said)?.iter().map(str::to_owned).collect();
    Ok((reader, columns))
}

/// The columns and rows of a CSV file; what is wrong is said with its line.
fn read(text: &str) -> Result<Table, String> {
    let (mut reader, columns) = opened(text)?;
    let mut rows = Vec::new();
    for record in reader.records() {
        let record = record.map_err(said)?;
        if record.len() != columns.len() {
            let at = record.position().map_or(0, csv::Position::byte);
            return Err(width(line_of(text, at), record.len(), columns.len()));
        }
        if !is_blank(record.as_byte_record()) {
            rows.push(record.iter().map(str::to_owned).collect());
        }
    }
    Ok((columns, rows))
}

/// The line on which a record begins, counted from 1; the reader's own count lags behind where
/// lines end in two characters.
fn line_of(text: &str, at: u64) -> usize {
    let at = usize::try_from(at).unwrap_or(0);
    let rest = text.get(at..).unwrap_or_default().trim_start_matches(['\r', '\n']);
    let before = text.strip_suffix(rest).unwrap_or(text);
    before.matches('\n').count() + 1
}

fn said(error: impl Display) -> String {
    error.to_string()
}

fn text(path: &Path) -> Result<String, String> {
    let size = std::fs::metadata(path).map_err(said)?.len();
    if size > limits::FILE_BYTES_MAX {
        return Err(format!("it has {size} bytes, at most {} are read", limits::FILE_BYTES_MAX));
    }
    std::fs::read(path).map_err(said).and_then(utf8)
}

/// The text of a file.
pub(super) fn utf8(bytes: Vec<u8>) -> Result<String, String> {
    String::from_utf8(bytes).map_err(|error| {
        let good = error.utf8_error().valid_up_to();
        let line = error.as_bytes()[..good].iter().filter(|b| **b == b'\n').count() + 1;
        format!("line {line}: not UTF-8, save the file as UTF-8")
    })
}
