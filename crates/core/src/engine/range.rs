//! Answers a decider's question for the rows of a range.

use alloc::format;
use alloc::string::ToString as _;
use alloc::sync::Arc;

use super::Engine;
use crate::command::range::{ColumnBound, MAX_ROWS};
use crate::command::{FoundRow, RowRange, RowsAnswer};
use crate::reading::{FoundRows, ReadSource, find};
use crate::{ReadError, Value};

impl Engine {
    /// Returns the rows of a range at the playhead, by an index that it builds if it has to.
    ///
    /// # Errors
    ///
    /// Returns the reason if no decision may rest on them.
    pub fn rows_in(&mut self, range: &RowRange) -> RowsAnswer {
        let view = self.views.number(range.view()).map_err(|error| error.to_string())?;
        let found = self
            .views
            .with_source(view, |source, dictionary| find(&range.read(), source, dictionary));
        self.checked_rows(view, range, found.map(|(.., found)| found))
    }

    /// Returns the same without changing the engine, and reads the whole view for that.
    pub(crate) fn scan_range(&self, range: &RowRange) -> RowsAnswer {
        let view = self.views.number(range.view()).map_err(|error| error.to_string())?;
        let state = &self.views.all[view];
        let mut source = ReadSource {
            name: &state.name,
            table: &state.table,
            key_columns: state.key_columns,
            query: state.fold.query(),
            indexes: &mut [],
        };
        let found = find(&range.read(), &mut source, &mut self.views.dictionary.clone());
        self.checked_rows(view, range, found.map(|(.., found)| found))
    }

    fn checked_rows(
        &self,
        view: usize,
        range: &RowRange,
        found: Result<FoundRows, ReadError>,
    ) -> RowsAnswer {
        let state = &self.views.all[view];
        let name = range.view();
        let columns = &state.table.columns;
        if let Some(failed) = self.basis(&[name]).failed() {
            return Err(format!("the view `{failed}` has outgrown its budget"));
        }
        let FoundRows { slots, errors, .. } = found.map_err(|error| error.to_string())?;
        let mut firsts = state.indexes.iter().filter_map(|index| index.columns.first());
        if !firsts.any(|first| range.bounds.iter().any(|it| it.column == columns[*first])) {
            return Err(format!(
                "expected a range of `{name}` that compares the first column of its key or of an index: add `indexes` to the view"
            ));
        }
        let is_open = |it: &&ColumnBound| it.operator != "=" && it.value == Value::Null;
        if let Some(ColumnBound { column, .. }) = range.bounds.iter().find(is_open) {
            return Err(format!("expected a value as the bound of `{column}`, found NULL"));
        }
        if let Some(stale) = self.stale_range(range) {
            return Err(format!("a row of `{name}` is stale, since {stale}"));
        }
        if let Some((_, error)) = errors.first() {
            return Err(format!("a row of `{name}` cannot be compared: {error}"));
        }
        if MAX_ROWS < slots.len() {
            return Err(format!(
                "expected at most {MAX_ROWS} rows in a range of `{name}`, found more: give it a limit"
            ));
        }
        let nested = self.view(name).map(super::View::nested_columns).unwrap_or_default();
        let row = |cells| FoundRow {
            columns: Arc::clone(columns),
            cells: self.views.dictionary.values(cells),
            nested: nested.clone(),
        };
        Ok(slots.iter().filter_map(|slot| state.table.row(*slot)).map(row).collect())
    }
}
