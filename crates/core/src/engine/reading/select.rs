//! Computes a `SELECT` that is not among the definitions.
//!
//! It is a derived view in a set of views of its own, over copies of the columns that it reads. So its
//! texts are in a dictionary of its own too, and end with it.

use alloc::collections::BTreeSet;
use alloc::rc::Rc;
use alloc::string::ToString as _;
use alloc::vec;
use alloc::vec::Vec;

use crate::cell::Cell;
use crate::engine::{Fold, Views};
use crate::query::{self, Term};
use crate::sql::{Nesting, Reads, parse_select};
use crate::table::{Slot, Table};
use crate::{DefineError, DefineProblem, OverBudget, ReadError, SqlError};

/// The name of the result among its own views, which no definition can have.
const RESULT: &str = "";

/// The bytes of texts that are never worth a new start.
const FEW_BYTES: usize = 4 << 20;

/// A `SELECT` with its rows as of the last update.
#[derive(Debug, Clone)]
pub(super) struct PrivateSelect {
    /// The copies of the sources, then the nested SELECTs, and last the result.
    pub(super) views: Views,
    sources: Vec<CopiedSource>,
    /// The bytes of the dictionary after the first update.
    first_bytes: Option<usize>,
}

/// The properties of a copied view that a query needs beside its table.
#[derive(Debug, Clone)]
pub(in crate::engine) struct CopiedShape {
    pub(in crate::engine) nesting: Vec<Nesting>,
    pub(in crate::engine) order: Option<Vec<Term>>,
    pub(in crate::engine) identity: u64,
}

#[derive(Debug, Clone)]
struct CopiedSource {
    /// Its index among the engine's views.
    view: usize,
    /// The columns that are copied. The others stay NULL.
    columns: BTreeSet<usize>,
    /// The rows that have changed since the last update. None stands for all.
    changed: Option<BTreeSet<Slot>>,
}

impl PrivateSelect {
    /// Compiles a `SELECT`. It reads no rows yet.
    pub(super) fn new(sql: &str, budget: Option<u64>, engine: &Views) -> Result<Self, ReadError> {
        let mut views = Views::default();
        views.budget.chosen = Some(budget.unwrap_or(u64::MAX).min(engine.budget.bytes()));
        let mut sources: Vec<CopiedSource> = Vec::new();
        for select in parse_select(sql).map_err(invalid)? {
            for (reads, _) in query::sources(&select.statement) {
                let Reads::View(name) = reads else { continue };
                let view = engine.number(name)?;
                if sources.iter().all(|source| source.view != view) {
                    sources.push(CopiedSource { view, columns: BTreeSet::new(), changed: None });
                    views.add_copy(engine, view).map_err(undefined)?;
                }
            }
        }
        views.add_queries(&[(RESULT, sql)]).map_err(undefined)?;
        for view in &views.all {
            let Fold::Query { sources: inputs, query } = &view.fold else { continue };
            for (input, index) in inputs.iter().enumerate() {
                if let Some(source) = sources.get_mut(*index) {
                    source.columns.extend(query.columns_of(input));
                }
            }
        }
        Ok(Self { views, sources, first_bytes: None })
    }

    /// Returns the index of the result among its own views.
    pub(super) const fn result(&self) -> usize {
        self.views.all.len() - 1
    }

    pub(super) fn reads(&self, view: usize) -> bool {
        self.sources.iter().any(|source| source.view == view)
    }

    /// Takes note of the changes that the last settling of the engine's views found.
    pub(super) fn follow(&mut self, engine: &Views) {
        for source in &mut self.sources {
            let table = &engine.all[source.view].table;
            let is_bulk = |changed: &mut BTreeSet<Slot>| {
                changed.len() + table.changed_rows() > table.slots() as usize / 4
            };
            source.changed.take_if(is_bulk);
            if let Some(changed) = &mut source.changed {
                changed.extend(table.changes().map(|(slot, ..)| slot));
            }
        }
    }

    /// Returns the number of rows that an update would copy.
    pub(super) fn backlog(&self, engine: &Views) -> usize {
        let rows = |source: &CopiedSource| {
            source.changed.as_ref().map_or(engine.all[source.view].table.len(), BTreeSet::len)
        };
        self.sources.iter().map(rows).sum()
    }

    /// Takes in the changed rows, and settles its views.
    pub(super) fn update(&mut self, engine: &Views) -> Result<(), ReadError> {
        self.views.left_out_of_copies =
            engine.left_out_behind(self.sources.iter().map(|source| source.view));
        for (index, source) in self.sources.iter_mut().enumerate() {
            engine.check(source.view)?;
            let changed = source.changed.replace(BTreeSet::new());
            let all = changed.is_none().then(|| 0..engine.all[source.view].table.slots());
            let slots = changed.into_iter().flatten().chain(all.into_iter().flatten());
            self.views.copy_rows(index, engine, source, slots);
        }
        self.views.settle();
        let bytes = self.views.budget.bytes();
        let too_much = (self.memory() as u64 > bytes).then_some(OverBudget::Memory { bytes });
        let failure = self.views.all.iter().find_map(|view| view.failure).or(too_much);
        self.first_bytes.get_or_insert_with(|| self.views.dictionary.memory());
        failure.map_or(Ok(()), |reason| Err(ReadError::SelectFailed(reason)))
    }

    /// Returns true if a new start may free much, since a dictionary drops no text.
    pub(super) fn is_wasteful(&self) -> bool {
        self.first_bytes.is_some_and(|first| self.views.dictionary.memory() > 2 * first + FEW_BYTES)
    }

    /// Returns its memory in bytes, roughly.
    pub(super) fn memory(&self) -> usize {
        let (copies, derived) = self.views.all.split_at(self.sources.len());
        let derived = derived.iter().map(|view| usize::try_from(view.bytes).unwrap_or(0));
        let tables = copies.iter().map(|view| view.table.memory()).chain(derived);
        tables.fold(self.views.dictionary.memory(), usize::saturating_add)
    }
}

impl Views {
    /// Adds a view without rows that looks like one of the engine.
    fn add_copy(&mut self, engine: &Self, view: usize) -> Result<(), DefineError> {
        let original = &engine.all[view];
        let shape = original.shape();
        let order = shape.order.map(<[Term]>::to_vec);
        let copied = Rc::new(CopiedShape {
            nesting: shape.nesting.to_vec(),
            order,
            identity: shape.identity,
        });
        let table = Table::new(shape.columns.to_vec(), shape.key_width);
        self.add(&original.name, original.key_columns, table, Fold::Copied(copied))
    }

    fn copy_rows(
        &mut self,
        copy: usize,
        engine: &Self,
        source: &CopiedSource,
        slots: impl Iterator<Item = Slot>,
    ) {
        let original = &engine.all[source.view].table;
        let table = &mut self.all[copy].table;
        let mut translated = |cell: &Cell| self.dictionary.cell_from(*cell, &engine.dictionary);
        let mut key = Vec::new();
        let mut row = vec![Cell::NULL; original.columns.len()];
        for slot in slots {
            let cells = original.row(slot);
            // A table keeps the keys of deleted rows, and they may be most of its keys.
            if cells.is_none() && table.len() == 0 {
                continue;
            }
            key.clear();
            key.extend(original.key(slot).iter().map(&mut translated));
            if let Some(cells) = cells {
                for column in &source.columns {
                    row[*column] = translated(&cells[*column]);
                }
            }
            let slot = table.slot(&key);
            table.put(slot, cells.map(|_| &*row), &mut |_| {});
        }
    }
}

const fn invalid(problem: SqlError) -> ReadError {
    ReadError::Sql { place: "sql", problem }
}

fn undefined(error: DefineError) -> ReadError {
    invalid(match error.problem {
        DefineProblem::Sql(problem) => problem,
        other => SqlError::unsupported(other.to_string(), 0),
    })
}
