//! Plain data of the gate.

mod cancel;
mod command;
mod decision;
mod intent;
pub(super) mod job;
mod kept;
mod part;
mod session;
mod standing;

pub use cancel::{Cancel, Stopped};
pub use command::{CancelCause, GateCommand, PartEnd};
pub use decision::{Candidate, Choice, Decided, Decision, Exclusion, Why};
pub use intent::Intent;
pub use job::{Job, Next, Owner, Scaled, Scheduled, may_follow};
pub use kept::{KeptResult, Retention};
pub use part::{Duty, Part};
pub use session::Session;
pub use standing::{Reachability, Registration, Standing};
