//! `authority`: the folder of an authority, and certificates for nodes that are run from files.

use std::fs;
use std::path::Path;

use hyperscale_runtime::config;
use hyperscale_runtime::store::{private_folder, write_whole};
use hyperscale_runtime::trust::{Authority, Identity, Secret};

use crate::args;
use crate::exit::Exit;
use crate::failure::Failure;
use crate::output;

const CERTIFICATE: &str = "ca.pem";
const KEY: &str = "ca.key";
pub(super) const JOIN: &str = "join.token";
pub(super) const JOIN_WORKER: &str = "worker.token";
const ROOT: &str = "root.token";

pub(super) fn perform(args: &args::Authority) -> Result<Exit, Failure> {
    let dir = &args.dir;
    let _lock = private_folder(dir).map_err(Failure::invalid)?;
    if !dir.join(CERTIFICATE).exists() && !dir.join(KEY).exists() {
        let Authority { certificate, key } = Authority::generate().map_err(Failure::other)?;
        write(&dir.join(KEY), &key)?;
        write(&dir.join(CERTIFICATE), &certificate)?;
    }
    let authority = read(dir)?;
    let pin = authority.pin().map_err(Failure::invalid)?;
    for name in [JOIN, JOIN_WORKER, ROOT].into_iter().filter(|name| !dir.join(name).exists()) {
        write(&dir.join(name), &Secret::draw(pin).reveal())?;
    }
    for file in &args.files {
        let (common, _) = config::read_any(file).map_err(Failure::invalid)?;
        let lacking =
            || format!("{} has no `[tls]`, see `hyperscale authority --help`", file.display());
        let tls = common.tls.ok_or_else(|| Failure::invalid(lacking()))?;
        let issued = authority.issue(common.subject, &common.hosts, Authority::days(args.days));
        let issued = issued.map_err(Failure::invalid)?;
        Identity::new(common.subject, &issued).map_err(Failure::invalid)?;
        // Whom it has believed so far it goes on to believe: peers may not have their new ones yet.
        let believed = fs::read_to_string(&tls.ca).unwrap_or_default();
        if !believed.contains(issued.authority.trim()) {
            write(&tls.ca, &(believed + &issued.authority))?;
        }
        write(&tls.key, &issued.key)?;
        write(&tls.cert, &issued.certificate)?;
        if let Some(path) = tls.root_token.filter(|path| !path.exists()) {
            write(&path, &config::token(&dir.join(ROOT)).map_err(Failure::invalid)?.reveal())?;
        }
    }
    Ok(Exit::Ok)
}

/// The authority in a folder.
pub(super) fn read(dir: &Path) -> Result<Authority, Failure> {
    let [certificate, key] = [CERTIFICATE, KEY].map(|name| {
        let path = dir.join(name);
        fs::read_to_string(&path)
            .map_err(|error| Failure::invalid(format!("{}: {error}", path.display())))
    });
    Ok(Authority { certificate: certificate?, key: key? })
}

fn write(path: &Path, text: &str) -> Result<(), Failure> {
    let dir = path.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    // If that fails, so does what follows.
    let _ = fs::create_dir_all(dir);
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    write_whole(dir, &name, &[text.as_bytes()]).map_err(Failure::other)?;
    output::line(path.display())
}
