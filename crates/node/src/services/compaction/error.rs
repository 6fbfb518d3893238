//! The reasons why a log is not compacted.

use everview_core::ReadError;

use crate::log::LogError;
use crate::views::{FoldError, NodeStopped};

/// Why a compaction has ended. The old log is unchanged.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CompactionError {
    #[error("{0}")]
    Options(String),
    #[error("the query of `keep`: {0}")]
    Keep(#[from] ReadError),
    #[error(
        "the log stays as it is, since the rows of `{}` would change. Keep the streams that they need, or allow \
         each view to change (`may-change`)",
        .0.join("`, `")
    )]
    ViewsWouldChange(Vec<String>),
    #[error(
        "the log stays as it is, since `{}` would have rows that are new or changed. Permissions and the views \
         of reactions may only lose rows: keep the streams that they need, and use no `position` in them",
        .0.join("`, `")
    )]
    ViewsWouldGainRows(Vec<String>),
    #[error("the views cannot be compared: {0}")]
    ViewsUnknown(String),
    #[error("the views of the new log cannot be computed: {0}")]
    Fold(#[from] FoldError),
    #[error(
        "a log with the event table `{0}` cannot be compacted: its source would bring dropped events back"
    )]
    EventTable(String),
    #[error(
        "a log with the table `{0}` cannot be split by groups: its source would bring all rows back"
    )]
    GroupsOfTable(String),
    #[error(
        "a log of two regions cannot be compacted: the other region would bring dropped events back"
    )]
    TwoRegions,
    #[error(
        "only a node with a log of its own on disk compacts itself: for a cluster, run `everview compact`"
    )]
    NoOwnLog,
    #[error("another compaction is running: wait for its end")]
    Running,
    #[error("the source is within a large transaction: let the node complete it, and try again")]
    OpenTransaction,
    #[error("long requests have kept the node from switching to the new log: try again")]
    Busy,
    #[error(
        "each attempt was outdated by an erasure, by new definitions, or by an event in a dropped stream: try \
         again, or choose a greater age"
    )]
    Outdated,
    #[error("the node is stopping")]
    Stopped,
    #[error(transparent)]
    Log(#[from] LogError),
}

impl CompactionError {
    /// Returns true if the options are wrong, and not the log or the node.
    pub const fn is_invalid_option(&self) -> bool {
        matches!(self, Self::Options(_) | Self::Keep(_))
    }
}

impl From<NodeStopped> for CompactionError {
    fn from(_: NodeStopped) -> Self {
        Self::Stopped
    }
}

impl From<std::io::Error> for CompactionError {
    fn from(error: std::io::Error) -> Self {
        Self::Log(error.into())
    }
}
