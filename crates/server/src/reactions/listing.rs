//! The response of `GET /reactions`.

use serde::Serialize;
use serde_json::Value;
use utoipa::ToSchema;

use super::ledger::WorkState;

/// The reactions of a node.
#[derive(Serialize, ToSchema)]
pub(crate) struct ReactionList {
    /// The name of the node that does the work.
    pub(super) worker: Option<String>,
    pub(super) reactions: Vec<ListedReaction>,
}

/// A reaction, with the number of its pieces of work in each state and with each outcome.
#[derive(Serialize, ToSchema)]
pub(super) struct ListedReaction {
    pub(super) name: String,
    /// The reason why none of its work is done.
    pub(super) problem: Option<String>,
    /// The reason why the rules last rejected its command.
    pub(super) rejection: Option<String>,
    pub(super) failed: u64,
    pub(super) retrying: u64,
    pub(super) held: u64,
    pub(super) waiting: u64,
    pub(super) done: u64,
    pub(super) rejected: u64,
    pub(super) left: u64,
    pub(super) discarded: u64,
    /// The URL of its webhook.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) post: Option<String>,
    /// The type of its command.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) command: Option<String>,
    /// Null if the reaction is no longer defined.
    pub(super) view: Option<String>,
    /// Its open work, failed pieces first.
    pub(super) work: Vec<ListedWork>,
}

/// A piece of open work.
#[derive(Serialize, ToSchema)]
pub(super) struct ListedWork {
    pub(super) id: String,
    pub(super) state: WorkState,
    /// The position of the event that made the row appear; 0 for an old row.
    pub(super) position: u64,
    /// The row, while the view has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) row: Option<Value>,
    /// The time in RFC 3339 at which that row is due, or null.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    #[expect(clippy::option_option, reason = "the field may be absent or null")]
    pub(super) due: Option<Option<String>>,
    /// The reason why the work is not done.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) reason: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) attempts: Option<u32>,
    /// A time in RFC 3339.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) next_attempt: Option<String>,
}
