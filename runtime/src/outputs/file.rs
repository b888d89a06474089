//! Outputs on this machine: a file or a pipe of lines, and a folder of documents.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::os::fd::AsFd as _;
use std::path::PathBuf;

use super::Span;
use super::sink::{Carrier, Miss, Parcel};

/// A file that has only whole lines. It is appended to, so it may be cut short from outside.
#[derive(Debug)]
pub(super) struct Lines {
    file: File,
    /// It is on a disk, and nobody else writes to it.
    is_own: bool,
    /// What stands before the first line.
    head: String,
    is_begun: bool,
    span: Span,
}

/// A folder with a file for every parcel.
#[derive(Debug)]
pub(super) struct Folder(PathBuf);

impl Lines {
    pub(super) fn open(path: &str, head: String, span: Span) -> Result<Self, String> {
        let opened = match path {
            "-" => io::stdout().as_fd().try_clone_to_owned().map(File::from),
            path => OpenOptions::new().append(true).create(true).open(path),
        };
        let file = opened.map_err(|error| error.to_string())?;
        let is_own = path != "-" && file.metadata().is_ok_and(|of| of.is_file());
        Ok(Self { file, is_own, head, is_begun: false, span })
    }

    fn append(&mut self, lines: &[u8]) -> io::Result<()> {
        if self.is_own && !self.is_begun && self.span == Span::OneJob {
            self.file.set_len(0)?;
        }
        let length = if self.is_own { self.file.metadata()?.len() } else { self.is_begun.into() };
        let head = if length == 0 { self.head.as_bytes() } else { &[] };
        let written = self.file.write_all(&[head, lines].concat());
        if written.is_err() && self.is_own {
            // A full disk has taken half a line; the first error says more than a second one.
            let _ = self.file.set_len(length);
        }
        self.is_begun |= written.is_ok();
        written
    }
}

impl Carrier for Lines {
    fn carry(&mut self, parcel: &Parcel) -> Result<(), Miss> {
        self.append(&parcel.bytes).map_err(|error| match self.is_own {
            true => Miss::Again(error.to_string()),
            // What a pipe has got of it cannot be taken back.
            false => Miss::Never(error.to_string()),
        })
    }
}

impl Folder {
    pub(super) fn open(path: &str) -> Result<Self, String> {
        let unfit = |error| format!("a gate takes a folder, for a file of every job: {error}");
        fs::create_dir_all(path).map(|()| Self(path.into())).map_err(unfit)
    }
}

impl Carrier for Folder {
    /// Whoever watches the folder sees only whole files.
    fn carry(&mut self, parcel: &Parcel) -> Result<(), Miss> {
        let draft = self.0.join(format!(".{}.new", parcel.name));
        let written = fs::write(&draft, &parcel.bytes);
        let placed = written.and_then(|()| fs::rename(&draft, self.0.join(&parcel.name)));
        placed.map_err(|error| Miss::Again(error.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_replaces_a_file_once_it_has_a_line_and_a_gate_goes_on_in_it() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let open =
            |span| Lines::open(file.path().to_str().unwrap(), "head\n".into(), span).unwrap();
        let text = || fs::read_to_string(file.path()).unwrap();
        fs::write(file.path(), "old\n").unwrap();
        let mut lines = open(Span::OneJob);
        assert_eq!(text(), "old\n");
        lines.append(b"1\n").and_then(|()| lines.append(b"2\n")).unwrap();
        let mut lines = open(Span::EveryJob);
        lines.append(b"3\n").unwrap();
        assert_eq!(text(), "head\n1\n2\n3\n");
        fs::write(file.path(), "").unwrap();
        lines.append(b"4\n").unwrap();
        assert_eq!(text(), "head\n4\n");
    }
}
