//! What secures a node that is run from a file.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

use hyperscale_core::config::ConfigError;
use hyperscale_core::plan::split_port;
use serde::{Deserialize, Serialize};

use super::FileError;
use crate::transport::Dial;
use crate::trust::{Credentials, Secret};

/// Files in PEM form; `hyperscale authority` writes them.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TlsFile {
    /// The certificates of the authorities that are believed.
    pub ca: PathBuf,
    /// The node's.
    pub cert: PathBuf,
    /// Its key.
    pub key: PathBuf,
    /// Of a gate: a file with a token that is an admin's.
    pub root_token: Option<PathBuf>,
}

impl TlsFile {
    /// What the files hold now.
    ///
    /// # Errors
    /// One cannot be read.
    pub fn credentials(&self) -> Result<Credentials, FileError> {
        let [authority, certificate, key] =
            [&self.ca, &self.cert, &self.key].map(|of| super::text(of));
        Ok(Credentials { authority: authority?, certificate: certificate?, key: key? })
    }
}

/// The token in a file.
///
/// # Errors
/// It cannot be read, or is none.
pub fn token(path: &Path) -> Result<Secret, FileError> {
    let wrong = |error| FileError::Read { path: path.to_owned(), error: io::Error::other(error) };
    super::text(path)?.parse().map_err(wrong)
}

/// Refuses plain text that would leave this machine, unless that is said to be wanted.
pub(super) fn check(
    tls: Option<&TlsFile>,
    insecure: bool,
    listens: impl IntoIterator<Item = SocketAddr>,
    dials: impl IntoIterator<Item = Dial>,
) -> Result<(), ConfigError> {
    let is_local = |addr: &String| {
        let host = split_port(addr.trim_start_matches("dns://")).0;
        host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
    };
    let listens = listens.into_iter().map(|addr| addr.to_string());
    let open = listens.chain(dials.into_iter().map(|to| to.addr)).find(|addr| !is_local(addr));
    match (tls, insecure, open) {
        (Some(_), true, _) => Err(ConfigError {
            field: "insecure",
            value: "true".to_owned(),
            range: "false beside `[tls]`",
        }),
        (None, false, Some(addr)) => Err(ConfigError {
            field: "tls",
            value: format!("missing, and {addr} is not this machine's loopback"),
            range: "a `[tls]` table (see `hyperscale authority --help`), or `insecure = true` if \
                    whoever reaches the node may control it",
        }),
        _ => Ok(()),
    }
}
