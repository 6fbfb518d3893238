//! The reports for whoever supports an application: its recent commands, and what a user sees.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

/// The response to `GET /application/commands`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct CommandsReport {
    /// The commands, the latest first.
    pub commands: Vec<RecentCommand>,
    /// The nodes whose commands are missing, since they did not respond.
    pub missing: Vec<String>,
}

/// A command without its data, and what became of it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct RecentCommand {
    /// The time of its response, in milliseconds since 1970.
    pub time_ms: i64,
    /// Its type.
    pub command: String,
    /// Its stream; empty if that is erased.
    pub stream: String,
    /// The name of the key or token that sent it, or `$reaction`.
    pub user: Option<String>,
    /// Its outcome.
    pub outcome: CommandOutcome,
    /// The reason why it was not accepted.
    pub reason: Option<String>,
    /// The position of its first event.
    pub position: Option<u64>,
}

/// The outcome of a [`RecentCommand`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum CommandOutcome {
    /// The rules have accepted it, now or when it was first sent.
    #[default]
    Accepted,
    /// The rules have rejected it.
    Rejected,
    /// The node has refused it, for example for lack of a right.
    Refused,
    /// The rules have thrown an exception.
    Failed,
    /// The log has not confirmed its events, so they may be there or not.
    Unconfirmed,
}

/// The body of `POST /application/view-as`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
#[serde(deny_unknown_fields)]
pub struct ViewAsRequest {
    /// The name of a user, as in their token or key.
    pub user: String,
    /// A stream, to learn why they see it or not.
    #[serde(default)]
    pub stream: Option<String>,
}

/// The things that a user sees now.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct UserView {
    /// Their groups.
    pub groups: Vec<String>,
    /// The number of their streams, unless they read the whole log.
    pub streams: Option<u64>,
    /// The views as their page computes them.
    pub views: Vec<UserRows>,
    /// True if they see the stream that was asked for.
    pub sees_stream: Option<bool>,
    /// The reasons for that, as sentences.
    pub reasons: Vec<String>,
    /// The things that this report cannot tell, as sentences.
    pub caveats: Vec<String>,
}

/// The first rows that a user has in a view.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[non_exhaustive]
pub struct UserRows {
    /// The name of the view.
    pub view: String,
    /// The names of its columns.
    pub columns: Vec<String>,
    /// The texts of the cells.
    pub rows: Vec<Vec<String>>,
    /// The number of all their rows.
    pub total: u64,
}
