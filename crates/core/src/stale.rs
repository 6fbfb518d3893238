//! Stale rows: those that would differ if all events were folded and all rows computed.
//!
//! A view is stale by rows that may go and rows that may come. A row that may change is one of each.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::fmt;

use crate::value::cell::{Cell, Dictionary};
use crate::{EvaluateError, Position, Value};

/// The work of a search after which whole views count as stale. A compared row counts as 1.
const MAX_WORK: usize = 1 << 24;

/// The work of making a row.
pub(crate) const ROW_WORK: usize = 32;

/// The reason why a row is stale.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Stale {
    /// The view that has quarantined an event, cannot compute a row, or lacks changes of its source. It is
    /// empty if a query itself cannot compute a row.
    pub view: String,
    /// The quarantined event, if it is a table view.
    pub event: Option<Position>,
    /// The error, if it is a derived view.
    pub error: Option<EvaluateError>,
    /// True if the event is one that only a later release of the application can read.
    pub is_of_later_release: bool,
}

/// The alternate form leaves out the error, which may have data of events.
impl fmt::Display for Stale {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.view.is_empty() {
            f.write_str("the query ")?;
        } else {
            write!(f, "the view `{}` ", self.view)?;
        }
        match (self.event, &self.error) {
            (Some(event), _) if self.is_of_later_release => write!(
                f,
                "lacks event {event}, which fails its schema or is of a later release: reload the page, \
                 and if that does not help, give the application a schema or an upcaster for that event"
            ),
            (Some(event), _) => write!(f, "has quarantined event {event}"),
            (_, Some(error)) if !f.alternate() => write!(f, "cannot compute a row ({error})"),
            (None, None) => f.write_str("lacks changes of its source"),
            _ => f.write_str("cannot compute a row"),
        }
    }
}

/// What the log lacks of the source behind a table view.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SourceGaps {
    /// True if it lacks changes. All rows are stale, but were right once.
    pub is_behind: bool,
    /// True if it lacks a copy. All rows are stale, and may never have been right.
    pub is_uncopied: bool,
    /// True if rows were left out, since their keys or their condition could not be computed.
    pub may_lack_rows: bool,
    /// The cells whose values no event has.
    pub unknown: Vec<UnknownCells>,
}

/// Cells of a column that are NULL in a view, although its source has a value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnknownCells {
    /// The name of the column.
    pub column: String,
    /// The [digests](UnknownCells::digest_of) of the rows' keys in ascending order, or none for any row.
    pub keys: Option<Vec<u64>>,
}

impl UnknownCells {
    /// Returns a name for a key that can be stored where no erasure reaches.
    pub fn digest_of(key: &[Value]) -> u64 {
        let mut text = String::new();
        for part in key {
            part.canonical().write_json(false, &mut text);
            text.push(',');
        }
        u64::try_from(crate::Digest::of(text.as_bytes()).to_u128() >> 64).unwrap_or_default()
    }
}

/// Values of which some are unknown. An unknown one stands for any value.
pub(crate) type ValuePattern = Vec<Option<Value>>;

/// A row that a view may have wrongly, or may lack. With unknown values, it stands for all rows that
/// have the known ones.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct StaleRow {
    /// Its key, as far as that is known.
    pub key: Vec<Option<Value>>,
    /// Its columns, as far as they are known.
    pub cells: Vec<Option<Value>>,
    /// True if the view may lack it, and false if the view may have it wrongly.
    pub is_missing: bool,
    /// The reason.
    pub cause: Arc<Stale>,
    /// True if one of its values counts or lists something that would leave. Only a search for such rows sets it.
    pub(crate) has_leaving_part: bool,
}

impl StaleRow {
    pub(crate) const fn missing(key: ValuePattern, cells: ValuePattern, cause: Arc<Stale>) -> Self {
        Self { key, cells, is_missing: true, cause, has_leaving_part: false }
    }

    /// Returns its key, if all of that is known.
    pub fn whole_key(&self) -> Option<Vec<Value>> {
        known(&self.key)
    }

    /// Returns another row that is stale in the same way.
    pub(crate) fn with(&self, key: ValuePattern, cells: ValuePattern) -> Self {
        Self { key, cells, cause: Arc::clone(&self.cause), ..*self }
    }

    pub(crate) fn opposite(&self) -> Self {
        Self { is_missing: !self.is_missing, has_leaving_part: false, ..self.clone() }
    }

    /// Returns the two rows which say that nothing is certain.
    pub(crate) fn everything(cause: Arc<Stale>, key_width: usize, width: usize) -> Vec<Self> {
        let row = Self::missing(unknown(key_width), unknown(width), cause);
        vec![row.opposite(), row]
    }
}

pub(crate) fn unknown(width: usize) -> ValuePattern {
    vec![None; width]
}

pub(crate) fn exactly(values: &[Value]) -> ValuePattern {
    values.iter().cloned().map(Some).collect()
}

pub(crate) fn known(pattern: &[Option<Value>]) -> Option<Vec<Value>> {
    pattern.iter().cloned().collect()
}

/// The rows of a view that a search is about.
pub(crate) struct WantedRows {
    pub(crate) key: ValuePattern,
    pub(crate) cells: ValuePattern,
    /// For each column, true if a difference in it matters.
    pub(crate) is_read: Vec<bool>,
}

impl WantedRows {
    pub(crate) fn new(key_width: usize, width: usize, is_read: bool) -> Self {
        Self { key: unknown(key_width), cells: unknown(width), is_read: vec![is_read; width] }
    }

    pub(crate) fn may_include(&self, row: &StaleRow) -> bool {
        may_be_same(&row.key, &self.key) && may_be_same(&row.cells, &self.cells)
    }
}

/// A search for stale rows. It computes in a dictionary of its own, since it only borrows the engine.
pub(crate) struct StaleSearch<'a> {
    pub(crate) dictionary: &'a Dictionary,
    pub(crate) scratch: Dictionary,
    pub(crate) work: usize,
    /// Present if stale rows are counted for a reader: those of each table view that was asked, after its
    /// index. Such a search passes over the errors of derived views, which the reader gets as rows left out.
    pub(crate) table_rows: Option<Vec<(usize, Vec<StaleRow>)>>,
    /// True if it is about the rows that would leave. A missing row then has the whole key of a present one
    /// only if it is sure to take that one's place. Limits, errors and views that are behind do not count.
    pub(crate) is_for_leaving: bool,
    /// True if such a search reads the values of aggregates and counters, to find those with a leaving part.
    pub(crate) is_for_totals: bool,
}

impl<'a> StaleSearch<'a> {
    pub(crate) fn new(dictionary: &'a Dictionary) -> Self {
        let scratch = Dictionary::default();
        Self {
            dictionary,
            scratch,
            work: 0,
            table_rows: None,
            is_for_leaving: false,
            is_for_totals: false,
        }
    }

    pub(crate) const fn is_exhausted(&self) -> bool {
        MAX_WORK < self.work
    }

    pub(crate) fn value(&self, cell: Cell) -> Option<Value> {
        (cell != Cell::UNREADABLE).then(|| self.dictionary.value(cell))
    }

    pub(crate) fn pattern(&self, cells: &[Cell]) -> ValuePattern {
        cells.iter().map(|cell| self.value(*cell)).collect()
    }

    /// Returns true unless a cell differs from its wanted value.
    pub(crate) fn may_have(&self, cells: &[Cell], wanted: &[Option<Value>]) -> bool {
        cells.iter().zip(wanted).all(|(cell, wanted)| {
            wanted.is_none() || may_equal(self.value(*cell).as_ref(), wanted.as_ref())
        })
    }
}

/// Returns true unless `=` tells two known values apart.
fn may_equal(one: Option<&Value>, other: Option<&Value>) -> bool {
    one.zip(other).is_none_or(|(one, other)| one == other || one.common() == other.common())
}

/// Returns true unless two patterns have different values in a place.
pub(crate) fn may_be_same(one: &[Option<Value>], other: &[Option<Value>]) -> bool {
    one.iter().zip(other).all(|(one, other)| may_equal(one.as_ref(), other.as_ref()))
}
