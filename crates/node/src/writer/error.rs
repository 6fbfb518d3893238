//! The errors of writes.

use std::sync::Arc;

use everview_core::command::{DispatchError, RowRange};
use everview_core::{Position, RefuseReason};

use super::BrokenView;
use crate::log::LogError;
use crate::views::FullBudget;

/// Why a command or events were refused.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum WriteError {
    /// Other events came first.
    #[error("expected `{stream}` at version {expected}, found it at {found}")]
    Version {
        /// The stream.
        stream: String,
        /// The version in the request.
        expected: u64,
        /// The version of the stream.
        found: u64,
    },
    /// The version of the stream is none of those that the request allows.
    #[error("expected `{stream}` at a version that the request allows, found it at {found}")]
    Precondition {
        /// The stream.
        stream: String,
        /// The version of the stream.
        found: u64,
    },
    /// The source and id of an event are taken.
    #[error(
        "event {position}, in the log or earlier in this request, also has the source `{source_name}` and \
         the id `{id}`, but other content: give every event an id of its own"
    )]
    OtherEvent {
        /// The source.
        source_name: String,
        /// The id.
        id: String,
        /// The position of the other event.
        position: Position,
    },
    /// The name of a stream or source is the node's own.
    #[error("only the node itself writes events of `{0}`: choose another name")]
    Reserved(String),
    /// The stream or the type of an event belongs to this table of the source.
    #[error("the events of the table `{0}` come from the database: change the row there")]
    SourceTable(String),
    /// The stream is not among those of an end user.
    #[error(
        "the stream `{0}` is not in this user's slice, which `slices` and the `streams` of their key \
         or token grant"
    )]
    OutsideSlice(String),
    /// The command of an end user also writes to this stream, which is not among theirs.
    #[error(
        "the stream `{0}` is not in this user's slice. To let the command write to other groups, \
         give it \"any-group\" in `writes` (in Rust: `CROSSES_GROUPS`)"
    )]
    ForeignStream(String),
    /// An end user has written to a stream that has no group now. Only requests over HTTP get it.
    #[doc(hidden)]
    #[error(
        "the stream `{0}` has no group, so it takes no commands of users: its row in `slices.streams` \
         was deleted, or never made. Keep that row, or list the stream in `slices.owned`"
    )]
    StreamWithoutGroup(String),
    /// An end user is only among the readers of the stream.
    #[error(
        "the stream `{0}` is read-only for this user: only members of its own group send commands"
    )]
    ReadOnlyStream(String),
    /// An end user lacked a permission when they first sent this idempotency key.
    #[error(
        "this command was not allowed when it was first sent: use a new idempotency key to try again"
    )]
    RefusedBefore,
    /// An end user has sent a command of this type, which a reaction sends.
    #[error(
        "a reaction sends the command `{0}`, so users may not. To allow that, list it in \
         `alsoFromUsers` of its decider (in Rust: `ALSO_FROM_USERS`)"
    )]
    CommandOfReaction(String),
    /// A command would put a stream into a group that its sender lacks.
    #[error(
        "the command would put the stream `{stream}` into the group `{group}`, which this user lacks. \
         Make them a member, or give it \"any-group\" in `writes` (in Rust: `CROSSES_GROUPS`)"
    )]
    #[non_exhaustive]
    ForeignGroup {
        /// The stream.
        stream: String,
        /// The group.
        group: String,
    },
    /// One of several streams is erased. For the stream of a command itself, the error is [`LogError::Erased`].
    #[error("the stream `{stream}` is erased, and takes no more events: nothing was written")]
    #[non_exhaustive]
    ErasedStream {
        /// The stream.
        stream: String,
        /// The number of its event in a batch, from 1. None for a command.
        event: Option<usize>,
    },
    /// A view could not take the events of a command.
    #[error("nothing was written, since {0}")]
    BreaksView(Box<BrokenView>),
    /// The write of a limited key or a user would bring a view too near to its budget. No receipt is stored.
    #[error("nothing was written, since {0} has no room for these events")]
    ViewsFull(FullBudget),
    /// A command does this, which needs one order of all events.
    #[error("with two regions, a command cannot {0}: the other region may write meanwhile")]
    TwoRegions(&'static str),
    /// Somebody else has resolved a conflict between regions first.
    #[doc(hidden)]
    #[error("the conflict is already resolved")]
    ConflictResolved,
    /// The views have not folded the latest events, which may change the permissions of an end user or
    /// the rows that a decider reads.
    #[error("the views do not have the latest events yet: send the same again")]
    ViewsLate,
    /// The decider reads a long range. The node scans that outside the writer, and decides again.
    #[doc(hidden)]
    #[error(
        "the rules keep reading further long ranges of `{}`: give it an index that narrows them",
        .0.view()
    )]
    LongRange(Box<RowRange>),
    /// The decider has read a row that a quarantined event makes stale. No receipt is stored.
    #[error("the rules read a stale row, since {0}: send the same again once the view is repaired")]
    RowStale(everview_core::Stale),
    /// An end user's permission to the stream is closed. No receipt is stored.
    #[error(
        "the stream `{0}` is closed until an operator repairs the views: send the same again then"
    )]
    SliceClosed(String),
    /// The rules of the module are being loaded, or are busy with other commands.
    #[error("the rules are not ready for this command yet: send the same again")]
    RulesLate,
    /// The node cannot run the rules of the module now, for this reason.
    #[error("{0}")]
    Rules(String),
    /// Views and followers could not read an event, as when it is too long.
    #[error("an event cannot be stored: {0}")]
    Event(#[from] RefuseReason),
    /// The command could not be decided.
    #[error(transparent)]
    Command(#[from] DispatchError),
    /// This node of a cluster takes no writes. The node at this URL does.
    #[error("this node takes no writes: send them to {0}")]
    Elsewhere(String),
    /// The log failed.
    #[error("{0}")]
    Log(Arc<LogError>),
    /// The node is stopping, or a function of the program has panicked on its thread.
    #[error("the node is stopping")]
    Stopped,
}

impl WriteError {
    /// Returns true if an erased stream has refused the write.
    pub(crate) fn is_erased(&self) -> bool {
        match self {
            Self::Log(error) => matches!(**error, LogError::Erased),
            other => matches!(other, Self::ErasedStream { .. }),
        }
    }
}

impl From<LogError> for WriteError {
    fn from(error: LogError) -> Self {
        Self::Log(Arc::new(error))
    }
}
