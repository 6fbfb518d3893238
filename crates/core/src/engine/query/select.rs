//! Computes a `SELECT` that is not among the definitions.
//!
//! It is a derived view in a set of views of its own, over copies of the columns that it reads. So its
//! texts are in a dictionary of its own too, and end with it.

mod copy;

use alloc::string::ToString as _;
use alloc::vec::Vec;

use crate::engine::{FoldStrategy, ViewSet};
use crate::sql::{SourceKind, parse_select};
use crate::stale::WantedRows;
use crate::{
    DefineError, DefineProblem, Log, OverBudget, ReadError, Selection, SqlError, dataflow,
};
pub(in crate::engine) use copy::CopiedShape;
use copy::CopiedSource;

/// The name of the result among its own views, which no definition can have.
const RESULT: &str = "";

/// The growth of the dictionary, in bytes, below which a `SELECT` is never rebuilt to free texts.
const MIN_GARBAGE_BYTES: usize = 4 << 20;

/// A `SELECT` with its rows as of the last step.
#[derive(Debug, Clone)]
pub(super) struct PrivateSelect {
    /// The copies of the sources, then the nested SELECTs, and last the result.
    pub(super) views: ViewSet,
    sources: Vec<CopiedSource>,
    /// The bytes of the dictionary when it was first up to date.
    first_bytes: Option<usize>,
}

impl PrivateSelect {
    /// Compiles a `SELECT`. It reads no rows yet.
    pub(super) fn new(
        sql: &str,
        selection: &Selection,
        engine: &ViewSet,
    ) -> Result<Self, ReadError> {
        let mut views = ViewSet::default();
        views.budget.chosen = Some(selection.budget.unwrap_or(u64::MAX).min(engine.budget.bytes()));
        let mut sources = Vec::new();
        for select in parse_select(sql).map_err(invalid)? {
            for (reads, offset) in dataflow::sources(&select.statement) {
                if let SourceKind::View(name) = reads
                    && views.index(name).is_none()
                {
                    sources.push(CopiedSource::add(name, offset, engine, &mut views)?);
                }
            }
        }
        views.add_queries(&[(RESULT, sql)]).map_err(undefined)?;
        for view in &views.all {
            let FoldStrategy::Query { sources: inputs, query, .. } = &view.fold else { continue };
            for (input, index) in inputs.iter().enumerate() {
                if let Some(source) = sources.get_mut(*index) {
                    source.columns.extend(query.columns_of(input));
                    source.keeps_rows |= selection.is_explained || !query.only_groups(input);
                }
            }
        }
        Ok(Self { views, sources, first_bytes: None })
    }

    /// Returns the index of the result among its own views.
    pub(super) const fn result(&self) -> usize {
        self.views.all.len() - 1
    }

    /// Returns each view of the engine that it reads, with the columns in which stale values would matter.
    pub(super) fn source_requests(&self, engine: &ViewSet) -> Vec<(usize, WantedRows)> {
        let request = |source: &CopiedSource| {
            let table = &engine.all[source.view].table;
            let mut wanted = WantedRows::new(table.key_width(), table.columns.len(), false);
            for (column, is_read) in wanted.is_read.iter_mut().enumerate() {
                *is_read = source.depends_on(column);
            }
            (source.view, wanted)
        };
        self.sources.iter().map(request).collect()
    }

    /// Returns true if it has read changes by events that the engine's views do not include.
    pub(super) fn is_ahead_of(&self, engine: &ViewSet) -> bool {
        self.sources.iter().any(|source| source.is_ahead_of(engine))
    }

    /// Takes in up to `max_rows` changed rows of each source, and settles its views. Returns true if it is
    /// up to date.
    pub(super) fn step(
        &mut self,
        engine: &mut ViewSet,
        log: &Log,
        max_rows: usize,
    ) -> Result<bool, ReadError> {
        if self.sources.iter().any(CopiedSource::reads_history) {
            engine.build_past(log, u64::MAX);
            log.check()?;
        }
        self.views.left_out_of_copies =
            engine.left_out_behind(self.sources.iter().map(|source| source.view));
        let mut is_current = true;
        for source in &mut self.sources {
            is_current &= source.copy(engine, log, max_rows, &mut self.views)?;
        }
        self.views.settle();
        for source in &self.sources {
            source.release(&mut self.views);
        }
        let bytes = self.views.budget.bytes();
        let too_much = (self.memory() as u64 > bytes).then_some(OverBudget::Memory { bytes });
        let failure = self.views.all.iter().find_map(|view| view.failure).or(too_much);
        if is_current {
            self.first_bytes.get_or_insert_with(|| self.views.dictionary.memory());
        }
        failure.map_or(Ok(is_current), |reason| Err(ReadError::SelectFailed(reason)))
    }

    /// Returns true if a new start may free much, since a dictionary drops no text.
    pub(super) fn is_wasteful(&self) -> bool {
        self.first_bytes
            .is_some_and(|first| self.views.dictionary.memory() > 2 * first + MIN_GARBAGE_BYTES)
    }

    /// Returns its memory in bytes, roughly.
    pub(super) fn memory(&self) -> usize {
        let (copies, derived) = self.views.all.split_at(self.sources.len());
        let derived = derived.iter().map(|view| usize::try_from(view.bytes).unwrap_or(0));
        let tables = copies.iter().map(|view| view.table.memory()).chain(derived);
        tables.fold(self.views.dictionary.memory(), usize::saturating_add)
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
