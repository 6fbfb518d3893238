//! The reasons why a log is not compacted.

use everview_core::ReadError;
use everview_protocol::release::ViewChange;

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
        "the log stays as it is, since the rows of `{}` would change. Keep the streams that they need (`keep`), or \
         allow each view to change (`may-change`)",
        names(.0)
    )]
    ViewsWouldChange(Vec<ViewChange>),
    #[error(
        "the log stays as it is, since `{}` would have rows that are new or changed. Permissions and the views \
         of reactions may only lose rows, and public views may gain none: keep the streams that they need, and use no `position` in them",
        names(.0)
    )]
    ViewsWouldGainRows(Vec<ViewChange>),
    #[error(
        "the log stays as it is, since only its Rust program can compute `{}`. Send POST /compactions to that \
         program, or allow each view to change (`may-change`) unless permissions, visitors or reactions rely on it",
        .0.join("`, `")
    )]
    ViewsInRust(Vec<String>),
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
    #[error("{0}")]
    Archives(std::io::Error),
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

fn names(views: &[ViewChange]) -> String {
    views.iter().map(|view| &*view.name).collect::<Vec<_>>().join("`, `")
}

impl CompactionError {
    /// Returns the views for which the guard has refused the new log. Unlike the message, they have data of rows.
    pub fn changes(&self) -> &[ViewChange] {
        match self {
            Self::ViewsWouldChange(views) | Self::ViewsWouldGainRows(views) => views,
            _ => &[],
        }
    }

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
