//! Processes of this program for what a plan or a target can blow up: checking a plan, and making
//! load. No bound on a parser's input keeps it from taking all memory, its stack or an hour; the
//! end of a process does, and costs the gate and the manager beside it nothing.
//!
//! A child's standard input is a socket to its parent, and it ends when that is closed. Both are
//! always the same build, so what they say has no version.
//!
//! Does not do: keep out who gets to run code in a child. It has the user and the files of its
//! parent.

use std::io;
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::net;
use std::path::PathBuf;
use std::process::{ExitStatus, Stdio};

use bytes::{Buf as _, BytesMut};
use hyperscale_core::wire::codec;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::UnixStream;
use tokio::process::{self, Command};

/// The first argument of a child; the next is its [`Task`].
pub const FLAG: &str = "--child";
/// Far more than a plan has.
const FRAME_BYTES_MAX: usize = 64 << 20;
const LENGTH_BYTES: usize = size_of::<u32>();

/// What a child is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Task {
    /// It checks plans for a gate.
    Checker,
    /// It is the worker of a machine.
    Worker,
}

/// This program, which takes [`FLAG`].
#[derive(Clone, Debug)]
pub struct Program {
    /// What follows the task: how to log.
    pub args: Vec<String>,
}

/// A process that is killed when this is dropped.
#[derive(Debug)]
pub(crate) struct Child {
    process: process::Child,
    pub(crate) line: Line,
}

/// One end of the socket between a child and its parent.
#[derive(Debug)]
pub(crate) struct Line {
    stream: UnixStream,
    received: BytesMut,
}

impl Task {
    /// As a command line has it.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Checker => "checker",
            Self::Worker => "worker",
        }
    }

    /// Makes this process the child that does it, and gives the line to its parent.
    pub(crate) fn take_up(self) -> io::Result<Line> {
        // Only Linux has these. When memory runs out, the kernel takes a child first.
        let _ = std::fs::write("/proc/self/oom_score_adj", "1000");
        let _ = std::fs::write("/proc/self/comm", format!("hs-{}", self.name()));
        // Else whoever can end it can fill the disk.
        limit(Resource::Core, 0)?;
        Line::new(io::stdin().as_fd().try_clone_to_owned()?.into())
    }
}

impl Program {
    pub(crate) fn start(&self, task: Task) -> io::Result<Child> {
        let (ours, theirs) = net::UnixStream::pair()?;
        let mut command = Command::new(path()?);
        command.arg0("hyperscale").args([FLAG, task.name()]).args(&self.args);
        command.stdin(OwnedFd::from(theirs)).stdout(Stdio::null()).kill_on_drop(true);
        Ok(Child { process: command.spawn()?, line: Line::new(ours)? })
    }
}

impl Child {
    pub(crate) fn has_ended(&mut self) -> bool {
        !matches!(self.process.try_wait(), Ok(None))
    }

    /// Its memory in bytes; 0 where the system does not tell.
    pub(crate) fn resident(&self) -> u64 {
        self.process.id().map_or(0, crate::host::resident)
    }

    /// Waits for the end of one that has closed its line.
    pub(crate) async fn ended(&mut self) -> io::Result<ExitStatus> {
        self.process.wait().await
    }
}

impl Line {
    fn new(stream: net::UnixStream) -> io::Result<Self> {
        stream.set_nonblocking(true)?;
        Ok(Self { stream: UnixStream::from_std(stream)?, received: BytesMut::new() })
    }

    /// If this is broken off, the line is of no more use.
    pub(crate) async fn send(&mut self, said: &(impl Serialize + ?Sized)) -> io::Result<()> {
        let bytes = codec::encode(said, FRAME_BYTES_MAX).map_err(io::Error::other)?;
        self.stream.write_u32(bytes.len() as u32).await?;
        self.stream.write_all(&bytes).await
    }

    /// What the other says next; `None` once it has ended. Breaking this off loses nothing.
    pub(crate) async fn next<T: DeserializeOwned>(&mut self) -> io::Result<Option<T>> {
        loop {
            let length = self.received.first_chunk().map(|of| u32::from_be_bytes(*of) as usize);
            if length > Some(FRAME_BYTES_MAX) {
                return Err(io::ErrorKind::InvalidData.into());
            }
            if let Some(length) = length.filter(|of| LENGTH_BYTES + of <= self.received.len()) {
                self.received.advance(LENGTH_BYTES);
                let frame = self.received.split_to(length);
                return codec::decode(&frame).map(Some).map_err(io::Error::other);
            }
            self.received.reserve(4096);
            // One that ends with something unread resets the socket.
            if matches!(self.stream.read_buf(&mut self.received).await, Ok(0) | Err(_)) {
                return Ok(None);
            }
        }
    }
}

/// Bounds this process, as far as it is not bound further already.
pub(crate) fn limit(resource: Resource, most: u64) -> io::Result<()> {
    let maximum = getrlimit(resource).maximum;
    let current = Some(maximum.map_or(most, |hard| hard.min(most)));
    Ok(setrlimit(resource, Rlimit { current, maximum })?)
}

fn path() -> io::Result<PathBuf> {
    // The build that runs, also when an upgrade has put another in its place.
    let running = PathBuf::from("/proc/self/exe");
    if running.exists() { Ok(running) } else { std::env::current_exe() }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn a_wait_that_is_broken_off_in_a_frame_loses_nothing() {
        let (ours, theirs) = net::UnixStream::pair().unwrap();
        let (mut ours, mut theirs) = (Line::new(ours).unwrap(), Line::new(theirs).unwrap());
        let bytes = codec::encode("whole", 100).unwrap();
        theirs.stream.write_u32(bytes.len() as u32).await.unwrap();
        theirs.stream.write_all(&bytes[..2]).await.unwrap();
        let waited = tokio::time::timeout(Duration::from_millis(20), ours.next::<String>()).await;
        assert!(waited.is_err());
        theirs.stream.write_all(&bytes[2..]).await.unwrap();
        theirs.send("next").await.unwrap();
        drop(theirs);
        for expected in [Some("whole"), Some("next"), None] {
            assert_eq!(ours.next::<String>().await.unwrap().as_deref(), expected);
        }
    }
}
