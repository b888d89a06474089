//! `config explain`.

use std::path::Path;

use hyperscale_runtime::config;

use crate::daemon::RELOADED;
use crate::exit::Exit;
use crate::failure::Failure;
use crate::output;

pub(super) fn explain(file: &Path) -> Result<Exit, Failure> {
    let (common, line_of) = config::read_any(file).map_err(Failure::invalid)?;
    let rows = common.settings.iter().map(|(name, value)| {
        let from = line_of(name).map_or("default".to_owned(), |line| format!("line {line}"));
        let takes = if RELOADED.contains(&name.as_str()) { "SIGHUP" } else { "restart" };
        let value = if value.is_null() { "-".to_owned() } else { value.to_string() };
        [name.clone(), from, takes.to_owned(), value]
    });
    output::table(["SETTING", "FROM", "CHANGE TAKES", "VALUE"], rows)?;
    Ok(Exit::Ok)
}
