//! Copies the rows of a view, or its changes by events, among the views of a private `SELECT`.

use alloc::collections::BTreeSet;
use alloc::rc::Rc;
use alloc::sync::Arc;
use alloc::vec::Vec;
use alloc::{format, vec};

use super::{invalid, undefined};
use crate::dataflow::TopKSortKey;
use crate::engine::{FoldStrategy, ViewSet};
use crate::query::is_excluded;
use crate::sql::{EnumLabels, JsonNesting, NumberType, changed_view};
use crate::stale::unknown;
use crate::table::{EventCursor, RowCursor, Slot, Table};
use crate::value::cell::{Cell, Dictionary};
use crate::{Log, Position, ReadError, Row, Selection, SqlError, StaleRow, Value};

/// The columns of `changes(view)` after those of the view.
const CHANGE_COLUMNS: [&str; 3] = ["change_position", "change_time", "change_sign"];

/// The maximum number of rows of a step, if the copy only passes them on.
const PASSED_ROWS: usize = 2_048;

/// The properties of a copied view that a query needs beside its table.
#[derive(Debug, Clone)]
pub(in crate::engine) struct CopiedShape {
    pub(in crate::engine) nesting: Vec<JsonNesting>,
    pub(in crate::engine) enums: Vec<Option<EnumLabels>>,
    pub(in crate::engine) numbers: Vec<NumberType>,
    pub(in crate::engine) order: Option<Vec<TopKSortKey>>,
    pub(in crate::engine) identity: u64,
}

/// A view of the engine, and how far it is copied.
#[derive(Debug, Clone)]
pub(super) struct CopiedSource {
    /// Its index among the engine's views, and that of its copy.
    pub(super) view: usize,
    pub(super) copy: usize,
    /// The columns that are copied. The others stay NULL.
    pub(super) columns: BTreeSet<usize>,
    /// False if the rows are only added up in groups. The copy then passes them on, and takes no memory.
    pub(super) keeps_rows: bool,
    /// A column, and the values of it whose rows are copied.
    pub(super) within: Option<(usize, Vec<Value>)>,
    /// The rows that are not copied.
    excluded: Arc<[Row]>,
    /// True if each key begins with the copied columns, so that `LIMIT` and the like do not reveal the order
    /// of the view's own keys.
    hides_key: bool,
    cursor: SourceCursor,
}

#[derive(Debug, Clone)]
enum SourceCursor {
    Rows(RowCursor),
    Changes(EventCursor),
}

impl CopiedSource {
    /// Adds a view without rows for a name in `FROM`.
    pub(super) fn add(
        name: &str,
        offset: usize,
        readable: Option<&Selection>,
        engine: &ViewSet,
        private: &mut ViewSet,
    ) -> Result<Self, ReadError> {
        let changed = changed_view(name).filter(|_| engine.index(name).is_none());
        let view = engine.number(changed.unwrap_or(name))?;
        let original = &engine.all[view];
        let shape = original.shape();
        let mut columns = shape.columns.to_vec();
        let mut copied = CopiedShape {
            nesting: shape.nesting.to_vec(),
            enums: shape.enums.to_vec(),
            numbers: shape.numbers.to_vec(),
            order: None,
            identity: 0,
        };
        let mut key_width = shape.key_width;
        let mut key_columns = 0;
        let hides_key = readable.is_some_and(|it| it.hides_key_of(original.fold.query()));
        let cursor = if changed.is_some() {
            if original.is_derived() {
                let construct = "changes() of a derived view; name the table view that it reads";
                return Err(invalid(SqlError::unsupported(construct, offset)));
            }
            if let Some(taken) = columns.iter().find(|it| CHANGE_COLUMNS.contains(&it.as_str())) {
                let construct = format!("changes() of a view with a column `{taken}`; rename that");
                return Err(invalid(SqlError::unsupported(construct, offset)));
            }
            copied.numbers.resize(columns.len(), NumberType::Unknown);
            copied.numbers.extend([NumberType::Integer, NumberType::Unknown, NumberType::Integer]);
            columns.extend(CHANGE_COLUMNS.map(Into::into));
            copied.nesting.resize(columns.len(), JsonNesting::Plain);
            // The position and the sign come before the key of the row.
            key_width += 2;
            SourceCursor::Changes(EventCursor::new(&original.table))
        } else {
            copied.order = shape.order.map(<[TopKSortKey]>::to_vec);
            copied.identity = shape.identity;
            key_columns = original.key_columns;
            key_width += if hides_key { columns.len() } else { 0 };
            SourceCursor::Rows(RowCursor::new(&original.table))
        };
        // No row has a value in a missing column.
        let within = readable.and_then(|it| it.within.as_ref()).map(|(name, values)| {
            let column = columns.iter().position(|it| it == name).unwrap_or(usize::MAX);
            (column, values.iter().map(Value::canonical).collect())
        });
        let copy = private.all.len();
        let table = Table::new(columns, key_width);
        private
            .add(name, key_columns, table, FoldStrategy::Copied(Rc::new(copied)))
            .map_err(undefined)?;
        let excluded = readable.map_or_default(|it| Arc::clone(&it.excluded));
        Ok(Self {
            view,
            copy,
            columns: BTreeSet::new(),
            keeps_rows: false,
            within,
            excluded,
            hides_key,
            cursor,
        })
    }

    /// Returns true if another value in a column changes the copy. Any change adds rows to `changes(view)`.
    pub(super) fn depends_on(&self, column: usize) -> bool {
        self.columns.contains(&column) || self.reads_history()
    }

    /// Returns true if it is a copy of `changes(view)`.
    pub(super) const fn reads_history(&self) -> bool {
        matches!(self.cursor, SourceCursor::Changes(_))
    }

    /// Returns the stale rows of the copy, from those of its view.
    pub(super) fn stale_copies(&self, mut rows: Vec<StaleRow>, engine: &ViewSet) -> Vec<StaleRow> {
        if !self.reads_history() {
            for row in rows.iter_mut().filter(|_| self.hides_key) {
                row.key = [unknown(row.cells.len()), row.key.clone()].concat();
            }
            return rows;
        }
        // Any change of a stale row may be wrong or missing, so only its key columns are known.
        let view = &engine.all[self.view];
        let changes = |row: &StaleRow| {
            let mut cells = row.cells[..view.key_columns].to_vec();
            cells.resize(row.cells.len() + CHANGE_COLUMNS.len(), None);
            let change = row.with([unknown(2), row.key.clone()].concat(), cells);
            [change.opposite(), change]
        };
        rows.iter().flat_map(changes).collect()
    }

    pub(super) fn is_ahead_of(&self, engine: &ViewSet) -> bool {
        let table = &engine.all[self.view].table;
        matches!(&self.cursor, SourceCursor::Changes(cursor) if cursor.is_ahead_of(table))
    }

    /// Copies up to `max_rows` changed rows. Returns true if no others are left.
    pub(super) fn copy(
        &mut self,
        engine: &ViewSet,
        log: &Log,
        max_rows: usize,
        private: &mut ViewSet,
    ) -> Result<bool, ReadError> {
        engine.check(self.view)?;
        let original = &engine.all[self.view].table;
        let max_rows = if self.keeps_rows { max_rows } else { max_rows.min(PASSED_ROWS) };
        let table = &mut private.all[self.copy].table;
        let mut writer = CopyWriter {
            key: Vec::new(),
            row: vec![Cell::NULL; table.columns.len()],
            table,
            dictionary: &mut private.dictionary,
            original: &engine.dictionary,
            columns: &self.columns,
            keeps_rows: self.keeps_rows,
        };
        let is_within = |row: &&[Cell]| {
            self.within.as_ref().is_none_or(|(column, values)| {
                row.get(*column)
                    .is_some_and(|cell| values.contains(&engine.dictionary.value(*cell)))
            }) && !is_excluded(&self.excluded, row, &engine.dictionary)
        };
        let cursor = match &mut self.cursor {
            SourceCursor::Changes(cursor) => cursor,
            SourceCursor::Rows(cursor) => {
                return Ok(cursor.advance(original, max_rows, &mut |(slot, before, after)| {
                    let [before, after] = [before, after].map(|row| row.filter(is_within));
                    if self.hides_key {
                        for (before, after) in [(before, None), (None, after)] {
                            let Some(row) = before.or(after) else { continue };
                            writer.set_key_after_row(row, original, slot);
                            writer.change(before, after);
                        }
                    } else if before.or(after).is_some() {
                        writer.set_key(&[], original, slot);
                        writer.change(before, after);
                    }
                }));
            }
        };
        let forgotten = || ReadError::ChangesForgotten { view: engine.all[self.view].name.clone() };
        if Position::START < log.base() || original.history.is_off {
            return Err(forgotten());
        }
        let goes_back = cursor.is_ahead_of(original);
        let has_arrived =
            cursor.advance(original, max_rows, &mut |event, (slot, before, after)| {
                let position = writer.dictionary.integer(event.into());
                let time =
                    log.time(Position::new(event.into())).map_or(Cell::NULL, Dictionary::moment);
                for (row, sign) in
                    [(before, -1), (after, 1)].into_iter().filter(|it| it.0.is_some())
                {
                    let sign = writer.dictionary.integer(sign);
                    writer.set_key(&[position, sign], original, slot);
                    writer.row[original.columns.len()..].copy_from_slice(&[position, time, sign]);
                    writer.change(row.filter(|_| goes_back), row.filter(|_| !goes_back));
                }
            });
        log.check()?;
        has_arrived.ok_or_else(forgotten)
    }

    /// Drops the rows that the copy has passed on.
    pub(super) fn release(&self, private: &mut ViewSet) {
        let table = &mut private.all[self.copy].table;
        if !self.keeps_rows && table.slots() > 0 {
            *table = Table::new(table.columns.to_vec(), table.key_width());
        }
    }
}

/// Writes rows of the engine into a copy.
struct CopyWriter<'a> {
    table: &'a mut Table,
    dictionary: &'a mut Dictionary,
    original: &'a Dictionary,
    columns: &'a BTreeSet<usize>,
    keeps_rows: bool,
    key: Vec<Cell>,
    row: Vec<Cell>,
}

impl CopyWriter<'_> {
    fn set_key(&mut self, prefix: &[Cell], table: &Table, slot: Slot) {
        self.key.clear();
        self.key.extend(prefix);
        for cell in table.key(slot) {
            // Nobody reads the key of a row that is passed on, so its texts need no memory.
            self.key.push(if self.keeps_rows {
                self.dictionary.cell_from(*cell, self.original)
            } else {
                Cell::of_count(slot as usize)
            });
        }
    }

    fn set_key_after_row(&mut self, cells: &[Cell], table: &Table, slot: Slot) {
        self.set_row(cells);
        let prefix: Vec<Cell> = self.row.iter().map(|it| self.dictionary.canonical(*it)).collect();
        self.set_key(&prefix, table, slot);
    }

    fn set_row(&mut self, cells: &[Cell]) {
        for column in self.columns.range(..cells.len()) {
            self.row[*column] = self.dictionary.cell_from(cells[*column], self.original);
        }
    }

    fn change(&mut self, before: Option<&[Cell]>, after: Option<&[Cell]>) {
        if let Some(before) = before.filter(|_| !self.keeps_rows) {
            self.set_row(before);
            self.table.load(&self.key, &self.row);
        }
        self.set_row(after.unwrap_or_default());
        let slot = self.table.slot(&self.key);
        self.table.put(slot, after.map(|_| &*self.row), &mut |_| {});
    }
}
