//! The rows of views that a decider reads.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cell::{Cell, OnceCell};
use core::sync::atomic::{AtomicBool, Ordering};

use super::{EventStore, RowRange};
use crate::{Engine, Row, Value};

/// A row that a decider has read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FoundRow {
    /// The names of the columns.
    pub columns: Arc<[String]>,
    /// A value for each column.
    pub cells: Row,
    /// The [`View::nested_columns`](crate::View::nested_columns).
    pub nested: Vec<usize>,
}

impl FoundRow {
    /// Returns the value of a column, or none if there is no such column.
    pub fn get(&self, column: &str) -> Option<&Value> {
        self.cells.get(self.columns.iter().position(|name| name == column)?)
    }
}

/// The row with a key, none if there is no such row, or the reason why nobody can tell.
pub type RowAnswer = Result<Option<FoundRow>, String>;

/// The reason why a context has no views on another thread.
pub(super) const OTHER_THREAD: &str =
    "expected rows and upcasters to be read on the thread that got the context, found another one";

/// The questions of one decision to the views.
#[derive(Default)]
pub(super) struct Questions {
    pub(super) has_read: Cell<bool>,
    /// The first reason why a row could not be read.
    failure: OnceCell<String>,
    pub(super) is_off_thread: AtomicBool,
}

impl Questions {
    pub(super) fn row(&self, log: &dyn EventStore, view: &str, key: &[Value]) -> Option<FoundRow> {
        self.has_read.set(true);
        log.row(view, key).map_err(|problem| self.failure.set(problem)).ok()?
    }

    pub(super) fn rows(&self, log: &dyn EventStore, range: &RowRange) -> Vec<FoundRow> {
        self.has_read.set(true);
        log.rows(range).map_err(|problem| self.failure.set(problem)).unwrap_or_default()
    }

    /// Returns the reason why a question got no answer. A decision that follows must not count.
    pub(super) fn failure(&self) -> Option<String> {
        let off_thread = || self.is_off_thread.load(Ordering::Relaxed).then(|| OTHER_THREAD.into());
        self.failure.get().cloned().or_else(off_thread)
    }
}

/// Returns a row at the playhead.
pub(super) fn at_playhead(engine: &Engine, name: &str, key: &[Value]) -> RowAnswer {
    let Some(view) = engine.view(name) else {
        return Err(format!("expected the name of a view, found `{name}`"));
    };
    if let Some(failed) = engine.basis(&[name]).failed() {
        return Err(format!("the view `{failed}` has outgrown its budget"));
    }
    let expected = view.key_width();
    if expected != key.len() {
        let found = key.len();
        return Err(format!("expected {expected} values for a key of `{name}`, found {found}"));
    }
    if let Some(stale) = engine.stale_row(name, key) {
        return Err(format!("a row of `{name}` is stale, since {stale}"));
    }
    let found =
        |cells| FoundRow { columns: view.columns().into(), cells, nested: view.nested_columns() };
    Ok(view.get(key).map(found))
}
