//! Drafts of definitions.

use alloc::string::String;

use serde::{Deserialize, Serialize};

/// A request about a draft. None changes the views.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum DraftRequest {
    /// Replays the open log with a draft. It ends the dry run before it.
    DryRun {
        /// The text of the definitions that the draft is compared with.
        in_use: String,
        /// The text of the draft.
        text: String,
        /// The position of an event that is to be listed if it is refused.
        event: Option<u64>,
    },
    /// Ends the dry run.
    Cancel,
    /// Returns a text of definitions with more in it.
    Add {
        /// The definitions, in TOML or JSON.
        text: String,
        /// More of them, in TOML.
        addition: String,
    },
}
