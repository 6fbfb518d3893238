//! The rows of one view, as programs read them.

use alloc::string::String;

use crate::dataflow::Dataflow;
use crate::engine::{FoldStrategy, ViewState};
use crate::table::Slot;
use crate::value::cell::Dictionary;
use crate::{ColumnType, Digest, EvaluateError, Key, OverBudget, Row, Value};

/// A view at the playhead, borrowed from its engine.
#[derive(Debug, Clone, Copy)]
pub struct View<'a> {
    pub(crate) state: &'a ViewState,
    pub(crate) all: &'a [ViewState],
    pub(crate) dictionary: &'a Dictionary,
}

impl<'a> View<'a> {
    /// Returns the name of the view.
    pub fn name(self) -> &'a str {
        &self.state.name
    }

    /// Returns the names of the columns.
    pub fn columns(self) -> &'a [String] {
        &self.state.table.columns
    }

    /// Returns the type of each column, where the definition of a table view declares it or its
    /// clauses imply it.
    pub fn column_types(self) -> impl Iterator<Item = Option<ColumnType>> + 'a {
        let declared = match &self.state.fold {
            FoldStrategy::Declared(declared) => &*declared.types,
            FoldStrategy::Projector(_)
            | FoldStrategy::Batched(_)
            | FoldStrategy::Copied(_)
            | FoldStrategy::Query { .. } => &[],
        };
        let unknown = core::iter::repeat(None);
        declared.iter().copied().chain(unknown).take(self.columns().len())
    }

    /// Returns the number of columns that show the key. They are the first ones. A derived view has
    /// none.
    pub fn key_columns(self) -> usize {
        self.state.key_columns
    }

    /// Returns true if the view is a query over other views.
    pub fn is_derived(self) -> bool {
        matches!(self.state.fold, FoldStrategy::Query { .. })
    }

    /// Returns the reason if the view has outgrown its budget. It has no rows then.
    pub const fn failure(self) -> Option<OverBudget> {
        self.state.failure
    }

    /// Returns the number of rows.
    pub fn len(self) -> usize {
        self.state.table.len()
    }

    /// Returns true if the view has no rows.
    pub fn is_empty(self) -> bool {
        self.len() == 0
    }

    /// Returns a digest that is equal for equal rows.
    pub fn digest(self) -> Digest {
        self.state.table.digest(self.dictionary)
    }

    /// Returns the rows in the order of `ORDER BY`. Rows that are equal there, and rows of views
    /// without `ORDER BY`, are in the order of their keys.
    pub fn rows(self) -> impl Iterator<Item = Row> + 'a {
        self.page(0, usize::MAX)
    }

    /// Returns at most `count` of the [`View::rows`], beginning with the index `first`.
    pub fn page(self, first: usize, count: usize) -> impl Iterator<Item = Row> + 'a {
        let slots = self.slots().skip(first).take(count);
        slots.filter_map(move |slot| Some(self.dictionary.values(self.state.table.row(slot)?)))
    }

    /// Returns up to `count` rows that are spread evenly from old to new ones. Unlike a page, this sorts nothing.
    pub fn sample(self, count: usize) -> impl Iterator<Item = Row> + 'a {
        let table = &self.state.table;
        let step = (table.slots() as usize).div_ceil(count.max(1)).max(1);
        (0..table.slots()).step_by(step).take(count).filter_map(move |first| {
            let row = (first..table.slots()).take(step).find_map(|slot| table.row(slot))?;
            Some(self.dictionary.values(row))
        })
    }

    /// Returns the rows of [`View::page`] with their keys, for use with [`View::get`],
    /// [`why`](crate::Engine::why) and [`history`](crate::Engine::history).
    /// In a derived view, the key need not be among the
    /// columns.
    ///
    /// ```
    /// # let engine = everview_core::Engine::default();
    /// for view in engine.views() {
    ///     for (key, row) in view.keyed(0, 10) {
    ///         assert_eq!(view.get(&key), Some(row));
    ///     }
    /// }
    /// ```
    pub fn keyed(self, first: usize, count: usize) -> impl Iterator<Item = (Key, Row)> + 'a {
        let Self { state: ViewState { table, .. }, dictionary, .. } = self;
        let entry = move |slot| {
            Some((dictionary.values(table.key(slot)), dictionary.values(table.row(slot)?)))
        };
        self.slots().skip(first).take(count).filter_map(entry)
    }

    pub(crate) fn slots(self) -> impl Iterator<Item = Slot> + 'a {
        let ordered = match &self.state.fold {
            FoldStrategy::Query { query, .. } => query.ordered(),
            FoldStrategy::Declared(_)
            | FoldStrategy::Projector(_)
            | FoldStrategy::Batched(_)
            | FoldStrategy::Copied(_) => None,
        };
        let by_key = ordered.is_none().then(|| self.state.table.ordered(self.dictionary));
        ordered.into_iter().flatten().chain(by_key.into_iter().flatten())
    }

    pub(crate) fn key_width(self) -> usize {
        self.state.table.key_width()
    }

    /// Returns the row with this key. In a derived view, the key is the group's values or the key
    /// of the source row. Keys are compared as by `=`, so `42` finds the row of `'42'`.
    pub fn get(self, key: &[Value]) -> Option<Row> {
        let slot = self.state.table.find_row(key, self.dictionary)?;
        Some(self.dictionary.values(self.state.table.row(slot)?))
    }

    /// Returns the row whose key has just this spelling, as a [`Delta`](crate::Delta) names it.
    #[doc(hidden)]
    pub fn get_exact(self, key: &[Value]) -> Option<Row> {
        let slot = self.state.table.find_values(key, self.dictionary)?;
        Some(self.dictionary.values(self.state.table.row(slot)?))
    }

    /// Returns the errors of a derived view, with the keys of the rows that are left out because of
    /// them. They include the errors of its nested SELECTs.
    pub fn errors(self) -> impl Iterator<Item = (&'a Key, &'a EvaluateError)> {
        self.queries().flat_map(Dataflow::errors)
    }

    /// Returns true for a derived view in which `WHERE`, `HAVING` or an inner join may leave a row out.
    #[doc(hidden)]
    pub fn has_conditions(self) -> bool {
        self.queries().any(Dataflow::has_conditions)
    }

    /// Returns true if the row with this key is missing only because of `LIMIT`, `OFFSET` or `QUALIFY`.
    #[doc(hidden)]
    pub fn is_beyond_limit(self, key: &[Value]) -> bool {
        let ViewState { fold: FoldStrategy::Query { query, .. }, table, .. } = self.state else {
            return false;
        };
        let slot = table.find_values(key, self.dictionary);
        slot.is_some_and(|slot| table.row(slot).is_none() && query.sorted_cells(slot).is_some())
    }

    /// Returns the query of a derived view, and those of its nested SELECTs.
    fn queries(self) -> impl Iterator<Item = &'a Dataflow> {
        let own = self.all.iter().filter(move |view| view.definition() == self.state.name);
        own.filter_map(|view| match &view.fold {
            FoldStrategy::Query { query, .. } => Some(&**query),
            _ => None,
        })
    }
}

#[cfg(feature = "serde")]
impl View<'_> {
    /// Returns false if rows are not found by the values of these columns.
    pub(crate) fn is_keyed_by(self, key: &[&str]) -> bool {
        let columns = self.columns();
        if !self.is_derived() && self.key_columns() == self.key_width() {
            return columns[..self.key_columns()] == *key;
        }
        // The keys of other views have no names, so one row is tried.
        let Some(cells) = self.state.table.rows().find_map(|(.., row)| row) else { return true };
        let row: Row = self.dictionary.values(cells);
        let value = |name: &&str| row.get(columns.iter().position(|it| it == name)?).cloned();
        let values: Option<Row> = key.iter().map(value).collect();
        values.and_then(|values| self.get(&values)).is_some_and(|found| row.starts_with(&found))
    }
}
