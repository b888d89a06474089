//! Why a request failed: a class for counting, and the cause in words for people.
//!
//! Causes name no port and no time, so that the same failure has the same words and is counted
//! together. What the load generator ran out of is told apart from what the target did, with the
//! limit and the fix.

use std::borrow::Cow;
use std::io;
use std::net::IpAddr;
use std::rc::Rc;
use std::sync::LazyLock;

use hyperscale_core::plan::grpc;
use hyperscale_core::stats::ErrorClass;
use rustix::io::Errno;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// File descriptors that are left to the node: its journal must go on whatever load does.
pub(crate) const SPARE: u64 = 8;

/// A failed request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    /// What is counted.
    pub class: ErrorClass,
    /// The cause in words; empty where the class says it all.
    pub cause: Cause,
}

/// Words that are made once, or for one failure.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Cause {
    /// Known when the engine was built.
    Fixed(&'static str),
    /// Known when a run was prepared, or made for this failure.
    Made(Rc<str>),
}

impl AsRef<str> for Cause {
    fn as_ref(&self) -> &str {
        match self {
            Self::Fixed(text) => text,
            Self::Made(text) => text,
        }
    }
}

impl Failure {
    /// A failure whose words are known.
    pub const fn fixed(class: ErrorClass, cause: &'static str) -> Self {
        Self { class, cause: Cause::Fixed(cause) }
    }

    /// A failure whose words are made.
    pub fn made(class: ErrorClass, cause: impl Into<Cow<'static, str>>) -> Self {
        match cause.into() {
            Cow::Borrowed(cause) => Self::fixed(class, cause),
            Cow::Owned(cause) => Self { class, cause: Cause::Made(cause.into()) },
        }
    }

    /// No connection was opened in time.
    pub const UNANSWERED: Self =
        Self::fixed(ErrorClass::Timeout, "the target does not answer a connection");

    /// The status was not what was expected.
    pub fn answered(status: u16) -> Self {
        /// Their words, made once: a target may fail at every request.
        static CODES: LazyLock<Vec<String>> =
            LazyLock::new(|| (0..1000).map(|code: u16| code.to_string()).collect());
        let code = || CODES.get(usize::from(status)).map_or("", String::as_str);
        Self::fixed(ErrorClass::Status, grpc::name(status).unwrap_or_else(code))
    }

    /// Why no connection to `address` could be opened.
    pub fn opening(error: &io::Error, address: IpAddr) -> Self {
        let own = |cause| Self::made(ErrorClass::Generator, cause);
        match error.raw_os_error().map(Errno::from_raw_os_error) {
            Some(Errno::MFILE) => own(open_files()),
            Some(Errno::NFILE) => own("this machine has no file handle left: raise \
                 `fs.file-max`, or use more workers"
                .to_owned()),
            Some(Errno::ADDRNOTAVAIL) => own(ports(address)),
            Some(Errno::NOBUFS | Errno::NOMEM) => {
                own("this machine has no memory for another connection".to_owned())
            }
            Some(Errno::CONNREFUSED) => {
                Self::fixed(ErrorClass::Refused, "nobody listens, or the target refuses")
            }
            Some(Errno::TIMEDOUT) => Self::UNANSWERED,
            _ => Self::made(ErrorClass::Refused, format!("no connection: {error}")),
        }
    }
}

/// Files that this process may have open: the engine raises the soft limit to the hard one.
pub fn open_files_max() -> u64 {
    // macOS calls the hard one unlimited, and is sure to grant only its `OPEN_MAX`.
    let limit = getrlimit(Resource::Nofile);
    limit.maximum.or(limit.current.map(|soft| soft.max(10_240))).unwrap_or(u64::MAX)
}

/// How many files this process may have open, once it has asked for all that it can get.
pub fn descriptors() -> u64 {
    let limit = getrlimit(Resource::Nofile);
    let current = Some(open_files_max());
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current, ..limit }) {
        tracing::debug!(%error, "the limit of open files stays as it is");
    }
    getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX)
}

/// The same error, in words if it is the limit of open files.
pub(crate) fn explained(error: io::Error) -> io::Error {
    match error.raw_os_error().map(Errno::from_raw_os_error) {
        Some(Errno::MFILE) => io::Error::other(open_files()),
        _ => error,
    }
}

fn open_files() -> String {
    let max = open_files_max();
    format!(
        "this process may open {max} files and has: raise `ulimit -n` (systemd: LimitNOFILE), or \
         use more workers"
    )
}

fn ports(address: IpAddr) -> String {
    let ports = local_ports().map_or_else(String::new, |ports| format!(" of {ports}"));
    format!(
        "no local port{ports} is left towards {address}: widen `net.ipv4.ip_local_port_range`, \
         reuse connections, or use more workers"
    )
}

/// How many connections this machine can have to one address and port.
pub fn local_ports() -> Option<u64> {
    let range = std::fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").ok()?;
    let mut ends = range.split_whitespace().map(str::parse::<u64>);
    let (Some(Ok(first)), Some(Ok(last))) = (ends.next(), ends.next()) else { return None };
    Some(last.saturating_sub(first) + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_the_generator_lacks_is_not_the_target_s_failure() {
        let opening = |errno: Errno| {
            let error = io::Error::from_raw_os_error(errno.raw_os_error());
            Failure::opening(&error, [127, 0, 0, 1].into())
        };
        let own = [
            (Errno::MFILE, "ulimit -n"),
            (Errno::NFILE, "fs.file-max"),
            (Errno::ADDRNOTAVAIL, "ip_local_port_range"),
            (Errno::NOBUFS, "memory"),
        ];
        for (errno, fix) in own {
            let failure = opening(errno);
            assert_eq!(failure.class, ErrorClass::Generator, "{errno}");
            assert!(failure.cause.as_ref().contains(fix), "{failure:?}");
            assert!(failure.cause.as_ref().len() <= hyperscale_core::limits::CAUSE_BYTES_MAX);
        }
        assert_eq!(opening(Errno::CONNREFUSED).class, ErrorClass::Refused);
        assert_eq!(opening(Errno::NETUNREACH).class, ErrorClass::Refused);
        assert_eq!(opening(Errno::TIMEDOUT).class, ErrorClass::Timeout);
        assert!(local_ports().is_some_and(|ports| ports > 0));
    }
}
