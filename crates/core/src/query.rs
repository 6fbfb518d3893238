//! Reads the rows of one view: filters, secondary indexes, pages and live results.
//!
//! A [`Selection`] is plain data that describes the wanted rows; [`Read`] is its simpler form. It
//! becomes a [`CompiledQuery`] over the columns of a view. This module knows only that one view, as
//! a [`ReadSource`]. Joins and groups belong to `dataflow`, and the public calls to `engine/query`.
//!
//! 1. [`filter`] splits the condition into conjuncts, and finds the intervals that they allow.
//! 2. [`plan`] chooses the access path: the key, an index, the view's own order, or a full scan.
//! 3. [`run`] checks the remaining conjuncts row by row, sorts if necessary, and applies the limit.
//! 4. [`serialize`] writes the [`Found`] rows as JSON or CSV.
//!
//! A live query is updated from changed rows. A [`Subscription`] reports net changes by key, and a
//! [`ListState`] the edits to an ordered list.
//!
//! Invariants:
//!
//! - A [`SecondaryIndex`] is built at its first use, and then updated from the changes of its
//!   table. So it is right at any position without a history of its own.
//! - Keys break ties in every order, so the order of rows does not depend on the access path.
//! - A cursor names the last row of a page instead of counting rows. So the next page starts in the
//!   right place although rows were added or removed meanwhile.

pub(crate) mod aggregate;
mod cursor;
mod filter;
mod found;
mod index;
mod index_chunks;
mod interval;
mod live_list;
mod order_by;
mod plan;
mod run;
mod selection;
mod serialize;
mod sql_code;
mod subquery;
mod subscription;
mod text_search;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::spill::ColdError;
use crate::{
    Digest, Epoch, EvaluateError, Key, OverBudget, Position, Row, SqlError, Stale, Timestamp,
};
pub(crate) use aggregate::{aggregate, bind_aggregates};
pub use cursor::CursorError;
pub(crate) use cursor::{RowReference, RowValues};
pub use filter::contains_in_any_case;
pub use found::{Found, LeftOut};
pub(crate) use index::SecondaryIndex;
pub use index::Violation;
pub(crate) use live_list::{ListState, SlotEdit};
pub use plan::{Access, Explain};
pub(crate) use run::{
    CompiledQuery, FoundRows, ReadSource, ReferenceCache, ScanState, TrackedQuery, find,
};
pub use selection::Selection;
pub(crate) use selection::among;
pub(crate) use selection::is_excluded;
pub use serialize::{Columns, is_safe_integer, write_csv};
pub(crate) use sql_code::{CONDITIONS, SqlCode};
pub use subquery::ConditionOutline;
pub(crate) use subquery::enclose_if_subquery;
pub use subscription::Batch;
pub(crate) use subscription::Subscription;

/// A query over one view. A [`Selection`] can say more.
///
/// ```
/// use everview::views::Read;
///
/// let read = Read {
///     view: "orders".into(),
///     filter: Some("region = 'north' AND total >= 100".into()),
///     order: Some("total DESC".into()),
///     limit: Some(10),
///     ..Read::default()
/// };
/// # let _ = read;
/// ```
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
#[must_use]
pub struct Read {
    /// The name of the view.
    pub view: String,
    /// The condition that the rows must meet: an SQL expression over the view's columns. Without
    /// one, all rows are returned.
    pub filter: Option<String>,
    /// The columns to sort by, as after `ORDER BY`. Without them, the rows are in the view's own
    /// order. Equal rows are in the order of their keys.
    pub order: Option<String>,
    /// The maximum number of rows to return.
    pub limit: Option<usize>,
    /// [`Answer::next`] of the previous page.
    pub after: Option<String>,
}

impl Read {
    /// Creates a read of all rows of a view.
    pub fn new(view: impl Into<String>) -> Self {
        Self { view: view.into(), ..Self::default() }
    }

    /// Returns the read with a condition, in SQL over the view's columns. It replaces an earlier one, whereas
    /// [`Selection::filter`] adds to it.
    pub fn filter(self, condition: impl Into<String>) -> Self {
        Self { filter: Some(condition.into()), ..self }
    }

    /// Returns the read with an order, as in `ORDER BY`.
    pub fn order(self, columns: impl Into<String>) -> Self {
        Self { order: Some(columns.into()), ..self }
    }

    /// Returns the read with at most this many rows.
    pub fn limit(self, rows: usize) -> Self {
        Self { limit: Some(rows), ..self }
    }
}

/// The rows that a query found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answer {
    /// The position that the result reflects, and its age.
    pub as_of: AsOf,
    /// The names of the columns.
    pub columns: Arc<[String]>,
    /// The rows in the requested order.
    pub rows: Vec<Row>,
    /// The cursor for the next page, if there are more rows.
    pub next: Option<String>,
    /// After a cursor: the position of the previous page, and whether the view has changed since.
    pub since: Option<Since>,
    /// The rows that were left out because the condition could not be computed for them.
    pub errors: Vec<(Key, EvaluateError)>,
    /// The way in which the rows were found.
    pub explain: Explain,
}

impl Answer {
    /// Sets the view's digest to zero, also in the cursor. A reader who may see only some rows could
    /// try guesses about the others against it.
    pub fn conceal_digest(&mut self) {
        found::conceal_digest(&mut self.as_of, &mut self.next);
    }
}

/// The position that a result reflects, and its age.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AsOf {
    /// The position of the last event in it.
    pub position: Position,
    /// The epoch of that event.
    pub epoch: Epoch,
    /// The view's digest.
    pub digest: Digest,
    /// The position of the last known event. The result lacks those after `position`.
    pub head: Position,
    /// The time of the event at `position`, if it has one.
    pub time: Option<Timestamp>,
    /// The milliseconds from `time` to the reader's time, if both are known. 0 if the event is
    /// ahead of the reader's clock.
    pub age_millis: Option<u64>,
}

/// The state of the previous page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Since {
    /// The position that it reflected.
    pub position: Position,
    /// True if the rows of the view have changed since then.
    pub has_changed: bool,
}

/// A query that cannot be answered. Nothing was changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ReadError {
    /// There is no view of this name.
    #[error("no view `{name}`; there are {known}")]
    UnknownView {
        /// The name.
        name: String,
        /// The names of all views.
        known: String,
    },
    /// A key has more or fewer parts than the view's, so no row could have it.
    #[error("expected a key of length {expected} for the view `{view}`, found {found}")]
    KeyLength {
        /// The name of the view.
        view: String,
        /// The number of parts of its key.
        expected: usize,
        /// The number of parts that were given.
        found: usize,
    },
    /// The rows exceed [`Selection::max_bytes`].
    #[doc(hidden)]
    #[error("the rows would take {bytes} bytes: ask for fewer")]
    TooLarge {
        /// The memory that they would take.
        bytes: u64,
    },
    /// The view is among the [`Engine::absent_views`](crate::Engine::absent_views).
    #[error(
        "the view `{view}` needs Rust code that this program lacks: add its projector, or ask a server that has it"
    )]
    Absent {
        /// The name of the view.
        view: String,
    },
    /// The view has outgrown its budget, and has no rows until it is defined again.
    #[error("the view `{view}` has failed: {reason}")]
    Failed {
        /// The name of the view.
        view: String,
        /// The reason.
        reason: OverBudget,
    },
    /// The result has a [doubt](Found::doubt). Repair the view, or read the rows together with their doubt.
    #[error("the result may be wrong, since {0}")]
    Stale(Box<Stale>),
    /// A [`Selection::select`] has outgrown its budget.
    #[error("the SELECT has failed: {0}")]
    SelectFailed(OverBudget),
    /// A `SELECT` reads `changes(view)`, but the engine has begun with a snapshot or has forgotten events.
    #[error("the changes of `{view}` need all events of the log, and only later ones are here")]
    ChangesForgotten {
        /// The name of the view.
        view: String,
    },
    /// The `SELECT`, the condition, the order or an aggregate is invalid.
    #[error("{place}: {problem}")]
    Sql {
        /// The invalid part.
        place: &'static str,
        /// The error.
        problem: SqlError,
    },
    /// The cursor does not fit the query, or is damaged.
    #[error(transparent)]
    Cursor(#[from] CursorError),
    /// There is no subscription with this number.
    #[error("no subscription {number}")]
    UnknownSubscription {
        /// The number.
        number: u64,
    },
    /// A subscription cannot begin after a cursor. It is for all rows, or for the first ones.
    #[error("a subscription begins at the first row, not after a cursor")]
    SubscribeAfter,
    /// An aggregate cannot be computed for the rows.
    #[error("{0}")]
    Evaluate(#[from] EvaluateError),
    /// Spilled data cannot be read back.
    #[error(transparent)]
    Cold(#[from] ColdError),
}
