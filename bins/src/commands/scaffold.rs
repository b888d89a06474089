//! What the program writes for editors and shells: a first plan, its schema, completions, manual
//! pages.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;

use clap::CommandFactory as _;
use clap_complete::Shell;
use hyperscale_core::plan::raw::schema;

use crate::args::Cli;
use crate::exit::Exit;
use crate::failure::Failure;
use crate::output;

const PLAN: &str = include_str!("new.yaml");
/// What the first line of that names.
const SCHEMA: &str = "hyperscale.schema.json";

/// Writes a plan, never over another, and the schema beside it.
pub(super) fn new(path: &Path) -> Result<Exit, Failure> {
    if path == Path::new("-") {
        return output::text(PLAN).map(|()| Exit::Ok);
    }
    let written = File::create_new(path).and_then(|mut file| file.write_all(PLAN.as_bytes()));
    written.map_err(|error| unwritten(path, &error))?;
    let beside = path.with_file_name(SCHEMA);
    fs::write(&beside, format!("{:#}\n", schema())).map_err(|error| unwritten(&beside, &error))?;
    let path = path.display();
    output::line(format_args!(
        "wrote {path}, and {SCHEMA} for your editor\n  see what it sends:  hyperscale run --once \
         {path}\n  run it:             hyperscale run {path}"
    ))?;
    Ok(Exit::Ok)
}

pub(super) fn completions(shell: Shell) -> Result<Exit, Failure> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Cli::command(), "hyperscale", &mut script);
    output::text(&String::from_utf8_lossy(&script)).map(|()| Exit::Ok)
}

pub(super) fn manual(folder: &Path) -> Result<Exit, Failure> {
    let written = fs::create_dir_all(folder);
    let written = written.and_then(|()| clap_mangen::generate_to(Cli::command(), folder));
    written.map(|()| Exit::Ok).map_err(|error| unwritten(folder, &error))
}

fn unwritten(path: &Path, error: &io::Error) -> Failure {
    let path = path.display();
    Failure::other(match error.kind() {
        io::ErrorKind::AlreadyExists => format!("{path} is there already: choose another name"),
        _ => format!("{path} cannot be written: {error}"),
    })
}
