//! A submitted plan's text as a checked plan, by processes that do nothing else.
//!
//! A checker bounds its own memory and processor time by the length of each text, so the system
//! ends it where a plan takes more, however busy the machine is. One that has checked a small
//! plan waits for the next.

use std::io;
use std::os::unix::process::ExitStatusExt as _;
use std::sync::{Mutex, MutexGuard, PoisonError};

use hyperscale_core::plan::Plan;
use rustix::process::{Resource, Signal};
use serde::{Deserialize, Serialize};

use super::{Answer, Problem};
use crate::child::{self, Child, Program, Task};
use crate::host;
use crate::plan_text::parse_and_check;

/// Checking a plan takes some forty times its text in memory. Larger ones than this take turns,
/// and keep none of the others waiting.
pub(super) const SMALL_BYTES: usize = 64 << 10;

/// The checkers of a gate that have nothing to do.
#[derive(Debug, Default)]
pub(super) struct Checkers(Mutex<Vec<Child>>);

/// Why a text is no plan.
#[derive(Debug, Serialize, Deserialize)]
struct Flaw {
    detail: String,
    /// Line and column.
    position: Option<(u64, u64)>,
}

/// What checking a text may take.
#[derive(Clone, Copy, Debug)]
struct Budget {
    mebibytes: u64,
    seconds: u64,
}

impl Checkers {
    /// Checks in this process if there is no program. Else breaking this off ends the check.
    pub(super) async fn check(&self, program: Option<&Program>, text: String) -> Answer<Plan> {
        let verdict = match program {
            Some(program) => self.ask(program, &text).await.map_err(|error| {
                tracing::error!(%error, "plans cannot be checked");
                Problem::too_busy()
            })?,
            None => checked(text).await,
        };
        verdict.map_err(|Flaw { detail, position }| {
            let (line, column) = position.unzip();
            Box::new(Problem { line, column, ..Problem::plan_invalid(detail) })
        })
    }

    async fn ask(&self, program: &Program, text: &str) -> io::Result<Result<Plan, Flaw>> {
        let idle = std::iter::from_fn(|| self.lock().pop())
            .find_map(|mut one| (!one.has_ended()).then_some(one));
        let mut checker = idle.map_or_else(|| program.start(Task::Checker), Ok)?;
        checker.line.send(text).await?;
        if let Some(verdict) = checker.line.next().await? {
            // After a large one it has memory that it would not give back.
            if text.len() <= SMALL_BYTES {
                self.lock().push(checker);
            }
            return Ok(verdict);
        }
        let (status, Budget { mebibytes, seconds }) = (checker.ended().await?, Budget::of(text));
        let more = match status.signal().and_then(Signal::from_named_raw) {
            Some(Signal::XCPU) => format!("{seconds} s of a core"),
            Some(Signal::ABORT | Signal::SEGV) => format!("{mebibytes} MiB, or than its stack"),
            _ => return Err(io::Error::other(format!("their checker has ended with {status}"))),
        };
        let detail = format!(
            "checking it takes more than {more}: look for large regular expressions, selectors \
             and `.proto` files, or make several plans of it"
        );
        Ok(Err(Flaw { detail, position: None }))
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Child>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Budget {
    const fn of(text: &str) -> Self {
        let bytes = text.len() as u64;
        Self { mebibytes: 256 + ((100 * bytes) >> 20), seconds: 5 + ((5 * bytes) >> 20) }
    }
}

/// Has this process check plans for its parent, until that ends.
///
/// # Errors
/// It is no child, or cannot bound itself.
pub async fn check_plans() -> io::Result<()> {
    let mut parent = Task::Checker.take_up()?;
    while let Some(text) = parent.next::<String>().await? {
        let Budget { mebibytes, seconds } = Budget::of(&text);
        child::limit(Resource::Data, mebibytes << 20)?;
        child::limit(Resource::Cpu, host::cpu_time().as_secs() + 1 + seconds)?;
        parent.send(&checked(text).await).await?;
    }
    Ok(())
}

async fn checked(text: String) -> Result<Plan, Flaw> {
    let checked = tokio::task::spawn_blocking(move || parse_and_check(&text, "plan")).await;
    let checked = checked.map_err(|_| Flaw {
        detail: "a part of it is so malformed that its parser gave up".to_owned(),
        position: None,
    })?;
    checked.map_err(|error| {
        let hint = error.hint.iter().map(|hint| format!(", {hint}"));
        let detail = hint.fold(error.message.clone(), |detail, hint| detail + &hint);
        Flaw { detail, position: error.position.map(|at| (at.line, at.column)) }
    })
}
