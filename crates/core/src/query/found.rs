//! The rows that a reader gets.

use alloc::string::String;
use alloc::vec::Vec;

use super::cursor::PageCursor;
use super::{Answer, AsOf, Columns, Explain, ReadError, Since};
use crate::{Digest, EvaluateError, Key, Row, Stale};

/// The rows of a [`Selection`](super::Selection).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Found {
    /// The position that the rows reflect, and its age.
    pub as_of: AsOf,
    /// The columns, which also write the rows.
    pub columns: Columns,
    /// The key of each row.
    pub keys: Vec<Key>,
    /// The rows in the requested order.
    pub rows: Vec<Row>,
    /// The number of all rows that match, if the selection is [counted](super::Selection::counted).
    pub matching: Option<usize>,
    /// The cursor for the next page, if there are more rows.
    pub next: Option<String>,
    /// After a cursor: the position of the previous page, and whether the view has changed since.
    pub since: Option<Since>,
    /// The rows for which the condition could not be computed.
    pub errors: Vec<(Key, EvaluateError)>,
    /// Present if rows may be missing, because of `errors` or of errors in the view and its sources.
    pub left_out: Option<LeftOut>,
    /// The number of [stale source rows](crate::Engine::count_stale). The selection's conditions do not
    /// reduce it.
    pub stale: usize,
    /// Present if the rows may be wrong: a row that is stale, or cannot be computed, may meet the conditions.
    pub doubt: Option<Stale>,
    /// The way in which the rows were found.
    pub explain: Explain,
    /// True if the reader must get neither `keys` nor `next`: see [`Selection::without_sources`](super::Selection::without_sources).
    #[doc(hidden)]
    pub hides_key: bool,
}

/// The rows that are missing because they could not be computed.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct LeftOut {
    /// Their number. It is not known whether they would match.
    pub rows: usize,
    /// The error of the first one.
    pub error: EvaluateError,
    /// True if that is an error of the view, not of the condition. It may quote the rows that the view reads.
    pub is_of_view: bool,
}

impl LeftOut {
    /// Returns the rows that a condition leaves out, together with those that its view does.
    pub(crate) fn of<'a>(
        mut errors: impl ExactSizeIterator<Item = &'a EvaluateError>,
        of_view: Option<Self>,
    ) -> Option<Self> {
        let rows = errors.len() + of_view.as_ref().map_or(0, |left_out| left_out.rows);
        errors
            .next()
            .map(|error| Self { rows, error: error.clone(), is_of_view: false })
            .or(of_view)
    }

    /// Returns the doubt that the errors of a condition or of an aggregate cause.
    pub(crate) fn doubt(&self) -> Option<Stale> {
        (!self.is_of_view).then(|| Stale::of_query(&self.error))
    }
}

impl Found {
    /// Returns itself for a reader who gets only the rows.
    ///
    /// # Errors
    ///
    /// Returns [`ReadError::Stale`] if it has a [doubt](Found::doubt).
    pub fn certain(mut self) -> Result<Self, ReadError> {
        self.doubt.take().map_or(Ok(self), |cause| Err(ReadError::Stale(cause.into())))
    }

    /// Sets the view's digest to zero, also in the cursor. A reader who may see only some rows could
    /// try guesses about the others against it.
    pub fn conceal_digest(&mut self) {
        conceal_digest(&mut self.as_of, &mut self.next);
    }
}

pub(super) fn conceal_digest(as_of: &mut AsOf, next: &mut Option<String>) {
    as_of.digest = Digest::default();
    let cursor = next.take().and_then(|next| PageCursor::decode(&next).ok());
    *next = cursor.map(|cursor| PageCursor { digest: Digest::default(), ..cursor }.encode());
}

impl From<Found> for Answer {
    fn from(Found { as_of, columns, rows, next, since, errors, explain, .. }: Found) -> Self {
        Self { as_of, columns: columns.names, rows, next, since, errors, explain }
    }
}
