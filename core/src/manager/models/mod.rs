//! Plain data of the manager.

mod command;
mod intent;
mod key;
mod part;
mod reported;
mod shard;
mod workflow;

pub use command::{ManagerCommand, RunOutcome};
pub use intent::Intent;
pub use key::WorkflowKey;
pub use part::{Buried, Part, Retry, Tombstone};
pub use reported::{Reported, Saved};
pub use shard::{Ended, Run, Shard};
pub use workflow::{StopCause, WorkflowState};
