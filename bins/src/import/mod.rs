//! `import`: a plan out of curl commands, a recording or a description of an API.
//!
//! A reader (`curl`, `har`, `openapi`) makes a `Draft`, whose credentials `secrets` takes out and
//! which `sheet` writes. What a plan may be is not known here: the text is read back as `validate`
//! reads it, and what that refuses is dropped with its reason. Nothing is sent, fetched or run.

mod body;
mod curl;
mod draft;
mod guesses;
mod har;
mod json;
mod layout;
mod openapi;
mod request;
mod secrets;
mod sheet;
mod template;
mod yaml;

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;

use hyperscale_runtime::plan_text;

use crate::args::{Files, Import};
use crate::exit::Exit;
use crate::failure::Failure;
use crate::output;
use draft::Draft;

/// Writes the plan, and says on standard error what it needs and lacks.
///
/// # Errors
/// Exit 104 for an input that cannot be read or leaves no request, 1 for what cannot be written.
pub(crate) fn perform(args: &Import) -> Result<Exit, Failure> {
    let files = match args {
        Import::Curl { files, .. } => files,
        Import::Har(args) => &args.files,
        Import::Openapi(args) => &args.files,
    };
    let source = plan_text::name_of(&files.file);
    let wrong = |why: String| Failure::invalid(format!("{source}: {why}"));
    let text = read(&files.file).map_err(|error| wrong(format!("cannot be read: {error}")))?;
    let folder = destination(files).and_then(Path::parent).unwrap_or(Path::new(""));
    let draft = match args {
        Import::Curl { shell, .. } => curl::draft(&text, *shell, folder),
        Import::Har(args) => har::draft(&text, args),
        Import::Openapi(args) => openapi::draft(&text, args),
    };
    let mut draft = draft.map_err(wrong)?;
    draft.source = files
        .file
        .file_name()
        .filter(|name| *name != "-")
        .map(|name| template::line(&name.to_string_lossy()));
    let plan = draft.finish(folder).map_err(wrong)?;
    deliver(&plan, &draft, files)?;
    draft.report(files.secrets.as_deref()).iter().for_each(|line| output::note(line));
    Ok(Exit::Ok)
}

fn destination(files: &Files) -> Option<&Path> {
    files.output.as_deref().filter(|path| *path != Path::new("-"))
}

fn deliver(plan: &str, draft: &Draft, files: &Files) -> Result<(), Failure> {
    let unwritten = |path: &Path, error: io::Error| {
        let path = path.display();
        Failure::other(match error.kind() {
            io::ErrorKind::AlreadyExists => format!("{path} is there already: choose another name"),
            _ => format!("{path} cannot be written: {error}"),
        })
    };
    // Secrets of an earlier import stay as they are if its plan does.
    if let Some(path) = destination(files).filter(|path| path.exists()) {
        return Err(unwritten(path, io::ErrorKind::AlreadyExists.into()));
    }
    if let Some(folder) = &files.secrets {
        draft.secrets.keep(folder).map_err(|(path, error)| unwritten(&path, error))?;
    }
    let Some(path) = destination(files) else { return output::text(plan) };
    let written = File::create_new(path).and_then(|mut file| file.write_all(plan.as_bytes()));
    written.map_err(|error| unwritten(path, error))
}

/// The text of a file. Windows writes UTF-16 where output is redirected, and recorders leave bytes
/// of responses in what they call UTF-8.
fn read(path: &Path) -> io::Result<String> {
    let mut bytes = Vec::new();
    if path == Path::new("-") {
        io::copy(&mut io::stdin(), &mut bytes)?;
    } else {
        bytes = fs::read(path)?;
    }
    if let Some(wide) = bytes.strip_prefix(b"\xff\xfe") {
        let units: Vec<_> = wide.as_chunks().0.iter().copied().map(u16::from_le_bytes).collect();
        return Ok(String::from_utf16_lossy(&units));
    }
    Ok(String::from_utf8_lossy(bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&bytes)).into_owned())
}
