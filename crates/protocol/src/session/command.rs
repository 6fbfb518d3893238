//! Outcomes of commands.

use alloc::string::String;

use serde::{Deserialize, Serialize};

/// The outcome of a command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommandOutcome {
    /// The node that answered.
    pub node: Option<String>,
    /// The response.
    pub result: CommandResult,
}

/// The response to a command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum CommandResult {
    /// Its events are in the log.
    Accepted {
        /// The position of the first one.
        first: u64,
        /// The position of the last one.
        last: u64,
    },
    /// The key was used before. This is the response from then.
    Repeated {
        /// The position of the first event.
        first: u64,
        /// The position of the last event.
        last: u64,
    },
    /// A rule of the domain refused it.
    Rejected {
        /// The reason.
        reason: String,
    },
    /// The command could not be decided, because there is no leader at the moment.
    Unavailable {
        /// The reason.
        reason: String,
    },
    /// Its data does not fit its schema.
    Invalid {
        /// The path of the field, such as `lines.0.quantity`; empty for the data as a whole.
        field: String,
        /// The reason.
        reason: String,
    },
}
