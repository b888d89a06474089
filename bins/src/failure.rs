//! Why a command could not be done: one message and an exit code.

use std::fmt;

use hyperscale_runtime::agent::AgentError;
use hyperscale_runtime::node::NodeError;

use crate::exit::Exit;

/// Why a command could not be done.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Failure {
    /// What the program ends with.
    pub(crate) exit: Exit,
    /// One message for a person.
    pub(crate) message: String,
}

impl Failure {
    /// A failure with its message.
    pub(crate) fn new(exit: Exit, message: impl fmt::Display) -> Self {
        Self { exit, message: message.to_string() }
    }

    /// What was given cannot be used.
    pub(crate) fn invalid(message: impl fmt::Display) -> Self {
        Self::new(Exit::Invalid, message)
    }

    /// None of the special ones.
    pub(crate) fn other(message: impl fmt::Display) -> Self {
        Self::new(Exit::Other, message)
    }
}

impl From<NodeError> for Failure {
    fn from(error: NodeError) -> Self {
        let exit = match &error {
            NodeError::Store(_) | NodeError::Recover(_) | NodeError::Listen { .. } => Exit::Invalid,
            NodeError::Io { .. } => Exit::Other,
            NodeError::Driver(_) | NodeError::Died => Exit::Internal,
        };
        Self::new(exit, error)
    }
}

impl From<AgentError> for Failure {
    fn from(error: AgentError) -> Self {
        match error {
            AgentError::Node(error) => error.into(),
            error => Self::invalid(error),
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Failure {}
