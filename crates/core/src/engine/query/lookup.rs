//! The reads of deciders: the row with a key, and the rows of a range.

use alloc::rc::Rc;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::lookup_result::{FoundRow, LookupError};
use super::row_range::{ColumnBound, MAX_ROWS, RowRange, is_word};
use crate::engine::Engine;
use crate::query::{CompiledQuery, ReadSource, ReferenceCache, TrackedQuery, find};
use crate::table::Slot;
use crate::value::cell::Dictionary;
use crate::{ColumnType, EvaluateError, ReadError, Value};

/// The progress of [`Engine::rows_in_steps`] through one range.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct RangeScan {
    /// The query, and the identity of the views that its slots belong to.
    begun: Option<(TrackedQuery, Rc<()>)>,
}

impl Engine {
    /// Returns the row with a key at the playhead. Keys are compared as by `=`.
    ///
    /// # Errors
    ///
    /// Returns the reason if no decision may rest on the result.
    #[doc(hidden)]
    pub fn row_with(&self, name: &str, key: &[Value]) -> Result<Option<FoundRow>, LookupError> {
        let view = self.view(name).ok_or_else(|| LookupError::UnknownView(name.into()))?;
        self.check_dependencies(name)?;
        let expected = view.key_width();
        if expected != key.len() {
            return Err(LookupError::KeyWidth { view: name.into(), expected, found: key.len() });
        }
        let mut key = key.to_vec();
        for (part, kind) in key.iter_mut().zip(view.column_types().take(view.key_columns())) {
            *part = as_stored(part, kind).unwrap_or_else(|| part.clone());
        }
        if let Some(cause) = self.stale_row(name, &key) {
            return Err(LookupError::Stale { view: name.into(), cause: cause.into() });
        }
        let found = |cells| FoundRow {
            columns: view.columns().into(),
            cells,
            nested: view.nested_columns(),
        };
        Ok(view.get(&key).map(found))
    }

    /// Returns the rows of a range at the playhead, by an index that it builds if it has to.
    ///
    /// # Errors
    ///
    /// Returns the reason if no decision may rest on them.
    #[doc(hidden)]
    pub fn rows_in(&mut self, range: &RowRange) -> Result<Vec<FoundRow>, LookupError> {
        let range = &self.typed(range)?;
        let view = self.views.number(range.view())?;
        let (.., found) = self.views.with_source(view, |source, dictionary| {
            find(&range.read().into(), source, dictionary)
        })?;
        self.checked_rows(view, range, &found.slots, found.errors.first().map(|it| &it.1))
    }

    /// Returns true if [`Engine::rows_in`] would look at more than `max_rows` rows.
    #[doc(hidden)]
    pub fn is_long_range(&mut self, range: &RowRange, max_rows: usize) -> bool {
        let Ok(view) = self.views.number(range.view()) else { return false };
        if self.views.all[view].table.len() <= max_rows {
            return false;
        }
        let Ok(range) = self.typed(range) else { return false };
        self.views.with_source(view, |source, dictionary| {
            CompiledQuery::new(&range.read().into(), source, dictionary)
                .is_ok_and(|query| query.needs_steps(source, max_rows, dictionary))
        })
    }

    /// Looks at up to `max_rows` more rows of a range, and returns none if further steps are needed.
    /// Events may be appended between the steps. The result is that of [`Engine::rows_in`] now, and a
    /// later call with the same scan costs only as much as the rows that have changed.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::rows_in`].
    #[doc(hidden)]
    pub fn rows_in_steps(
        &mut self,
        range: &RowRange,
        scan: &mut RangeScan,
        max_rows: usize,
    ) -> Result<Option<Vec<FoundRow>>, LookupError> {
        let range = &self.typed(range)?;
        let view = self.views.number(range.view())?;
        let identity = Rc::clone(&self.views.identity);
        let begun = scan.begun.take().filter(|(_, of)| Rc::ptr_eq(of, &identity));
        let (query, slots) = self.views.with_source(view, |source, dictionary| {
            // The constants of a query leave the dictionary after each step.
            let compiled = CompiledQuery::new(&range.read().into(), source, dictionary)?;
            let mut query = begun.map_or_else(|| compiled.track(source, dictionary), |it| it.0);
            let slots = compiled.advance(&mut query, source, max_rows.max(1), dictionary);
            Ok::<_, ReadError>((query, slots.map_err(ReadError::Evaluate)?))
        })?;
        scan.begun = Some((query, identity));
        slots.map(|slots| self.checked_rows(view, range, &slots, None)).transpose()
    }

    /// Like [`Engine::rows_in`], but scans the whole view, so that it need not change the engine.
    pub(crate) fn scan_range(&self, range: &RowRange) -> Result<Vec<FoundRow>, LookupError> {
        let range = &self.typed(range)?;
        let view = self.views.number(range.view())?;
        let state = &self.views.all[view];
        let mut source = ReadSource {
            name: &state.name,
            table: &state.table,
            key_columns: state.key_columns,
            query: state.fold.query(),
            enums: state.fold.enums(),
            numbers: state.fold.numbers(),
            indexes: &mut [],
            references: &mut ReferenceCache::default(),
        };
        let (.., found) =
            find(&range.read().into(), &mut source, &mut self.views.dictionary.clone())?;
        self.checked_rows(view, range, &found.slots, found.errors.first().map(|it| &it.1))
    }

    /// Returns a range with its bounds as their columns would store them.
    fn typed(&self, range: &RowRange) -> Result<RowRange, LookupError> {
        let name = range.view();
        let view = self.view(name).ok_or_else(|| LookupError::UnknownView(name.into()))?;
        self.check_dependencies(name)?;
        let mut range = range.clone();
        for bound in &mut range.bounds {
            let kind = bound.place_in(view.columns()).and_then(|at| view.column_types().nth(at)?);
            match (as_stored(&bound.value, kind), kind) {
                (Some(value), _) => bound.value = value,
                (None, Some(expected)) if bound.operator != "=" => {
                    return Err(LookupError::BoundType { column: bound.column.clone(), expected });
                }
                // No row equals it.
                (None, _) => {}
            }
        }
        Ok(range)
    }

    fn check_dependencies(&self, view: &str) -> Result<(), LookupError> {
        let basis = self.basis(&[view]);
        basis.failed().map_or(Ok(()), |failed| Err(LookupError::OverBudget(failed.into())))
    }

    fn checked_rows(
        &self,
        view: usize,
        range: &RowRange,
        slots: &[Slot],
        error: Option<&EvaluateError>,
    ) -> Result<Vec<FoundRow>, LookupError> {
        let state = &self.views.all[view];
        let name = range.view();
        let columns = &state.table.columns;
        let mut firsts = state.indexes.iter().filter_map(|index| index.columns.first());
        if !firsts.any(|first| range.bounds.iter().any(|it| it.column == columns[*first])) {
            return Err(LookupError::NoIndex(name.into()));
        }
        let is_open = |it: &&ColumnBound| it.operator != "=" && it.value == Value::Null;
        if let Some(bound) = range.bounds.iter().find(is_open) {
            return Err(LookupError::NullBound(bound.column.clone()));
        }
        if let Some(cause) = self.stale_range(range) {
            return Err(LookupError::Stale { view: name.into(), cause: cause.into() });
        }
        if let Some(error) = error {
            return Err(ReadError::Evaluate(error.clone()).into());
        }
        if MAX_ROWS < slots.len() {
            return Err(LookupError::TooManyRows(name.into()));
        }
        let nested = self.view(name).map_or_default(crate::engine::View::nested_columns);
        let mut rows = Vec::new();
        for cells in slots.iter().filter_map(|slot| state.table.row(*slot)) {
            let cells = self.views.dictionary.values(cells);
            rows.push(FoundRow { columns: Arc::clone(columns), cells, nested: nested.clone() });
        }
        Ok(rows)
    }
}

/// Returns a value so that SQL compares it rightly with a column of a type, or none if it cannot.
/// A column of times reads more spellings than a comparison does.
fn as_stored(value: &Value, column_type: Option<ColumnType>) -> Option<Value> {
    match (column_type, value) {
        (_, Value::Null) => Some(Value::Null),
        (Some(ColumnType::Time), Value::Text(text)) => {
            Some(Dictionary::default().value(Dictionary::moment(text.parse().ok()?)))
        }
        (Some(ColumnType::Time), _)
        | (Some(ColumnType::Integer | ColumnType::Decimal), Value::Bool(_)) => None,
        (Some(ColumnType::Integer | ColumnType::Decimal), _) if is_word(value) => None,
        _ => Some(value.clone()),
    }
}
