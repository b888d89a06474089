//! Files with a summary or a report: opened before any load starts, so that a run is not wasted on
//! a path that cannot be written, written when the run has ended, and read for comparisons.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use hyperscale_runtime::report;
use hyperscale_runtime::summary::Summary;

use crate::failure::Failure;

/// An open file that holds what it held until there is a summary.
#[derive(Debug)]
pub(crate) struct Export {
    path: PathBuf,
    file: File,
    /// It was made for this summary: without one it goes again.
    is_new: bool,
}

impl Export {
    /// Opens a path for writing.
    ///
    /// # Errors
    /// It is a folder, or in none, or may not be written.
    pub(crate) fn open(path: &Path) -> Result<Self, Failure> {
        let mut options = OpenOptions::new();
        let made = options.write(true).create_new(true).open(path);
        let is_new = made.is_ok();
        let opened = made.or_else(|_| options.create_new(false).create(true).open(path));
        let file = opened.map_err(|error| unwritten(path, &error))?;
        Ok(Self { path: path.to_owned(), file, is_new })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Replaces what the file holds by the summary.
    ///
    /// # Errors
    /// The system's; the file then holds a part of the summary.
    pub(crate) fn write(mut self, text: &str) -> Result<(), Failure> {
        self.is_new = false;
        match self.replace(text) {
            Err(error) if error.kind() != io::ErrorKind::BrokenPipe => {
                Err(unwritten(&self.path, &error))
            }
            Ok(()) | Err(_) => Ok(()),
        }
    }

    fn replace(&mut self, text: &str) -> io::Result<()> {
        // Pipes and devices have neither a length nor a disk behind them.
        let is_file = self.file.metadata()?.is_file();
        if is_file {
            self.file.set_len(0)?;
        }
        self.file.write_all(text.as_bytes())?;
        if is_file { self.file.sync_all() } else { Ok(()) }
    }
}

impl Drop for Export {
    fn drop(&mut self) {
        if self.is_new {
            // An empty file that stays harms nobody.
            let _ = std::fs::remove_file(&self.path);
        }
    }
}

/// The runs in summaries and reports, and in folders of them. A run that is there as both is one:
/// twice, it would make runs seem more alike than they are.
///
/// # Errors
/// The first file that is neither, or folder that has none.
pub(crate) fn read(paths: &[PathBuf]) -> Result<Vec<Summary>, Failure> {
    let mut runs: Vec<Summary> = Vec::new();
    for path in paths {
        let files = files(path).map_err(|error| unread(path, error))?;
        if files.is_empty() {
            return Err(unread(path, "it has no .json or .html file"));
        }
        for file in files {
            let text = fs::read_to_string(&file).map_err(|error| unread(&file, error))?;
            let run = report::read(&text).map_err(|error| unread(&file, error))?;
            if !runs.contains(&run) {
                runs.push(run);
            }
        }
    }
    Ok(runs)
}

fn files(path: &Path) -> io::Result<Vec<PathBuf>> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let all = fs::read_dir(path)?.map(|entry| Ok(entry?.path()));
    let mut all = all.collect::<io::Result<Vec<_>>>()?;
    all.retain(|file| file.extension().is_some_and(|of| of == "json" || of == "html"));
    all.sort();
    Ok(all)
}

fn unread(path: &Path, why: impl std::fmt::Display) -> Failure {
    let fix = "name what `--summary-export` or `--report` wrote";
    Failure::other(format!("no run can be read from {}: {why}; {fix}", path.display()))
}

fn unwritten(path: &Path, error: &io::Error) -> Failure {
    Failure::other(format!("the summary cannot be written to {}: {error}", path.display()))
}
