//! Computes a `SELECT` that is not among the definitions.
//!
//! It is a derived view in a set of views of its own, over copies of the columns that it reads. So its
//! texts are in a dictionary of its own too, and end with it.

mod copy;

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use crate::dataflow::DataflowView;
use crate::engine::{Engine, FoldStrategy, ViewSet, ViewState};
use crate::sql::{SourceKind, parse_select};
use crate::stale::{StaleSearch, WantedRows};
use crate::{
    DefineError, DefineProblem, Log, OverBudget, ReadError, Selection, SqlError, StaleRow, dataflow,
};
pub(in crate::engine) use copy::CopiedShape;
use copy::CopiedSource;

/// The name of the result among its own views, which no definition can have.
const RESULT: &str = "";

/// The refusal of a view that is closed or missing. A limited reader must not learn which.
const CLOSED_VIEW: &str = "a subquery over this view; name one that you may read";

/// The growth of the dictionary, in bytes, below which a `SELECT` is never rebuilt to free texts.
const MIN_GARBAGE_BYTES: usize = 4 << 20;

/// The only ways into this module's code, which a selection [brings with its SQL](crate::query::SqlCode).
#[derive(Debug)]
pub(super) struct SelectCode {
    compile: fn(&Selection, &ViewSet) -> Result<PrivateSelect, ReadError>,
    step: fn(&mut PrivateSelect, &mut ViewSet, &Log, usize) -> Result<bool, ReadError>,
    stale_rows: fn(&PrivateSelect, &Engine) -> Vec<StaleRow>,
}

pub(super) static SELECTS: SelectCode = SelectCode {
    compile: PrivateSelect::compile,
    step: PrivateSelect::take_changes,
    stale_rows: PrivateSelect::find_stale_rows,
};

/// A `SELECT` with its rows as of the last step.
#[derive(Debug, Clone)]
pub(super) struct PrivateSelect {
    /// The copies of the sources, then the nested SELECTs, and last the result.
    pub(super) views: ViewSet,
    sources: Vec<CopiedSource>,
    /// The bytes of the dictionary when it was first up to date.
    first_bytes: Option<usize>,
    code: &'static SelectCode,
}

impl PrivateSelect {
    /// Compiles the `SELECT` of a selection, and its condition if that has a subquery. It reads no rows yet.
    pub(super) fn new(selection: &Selection, engine: &ViewSet) -> Result<Self, ReadError> {
        let code = selection.code.select.and_then(|it| it.downcast_ref::<SelectCode>());
        let missing = || invalid(SqlError::unsupported("a SELECT in this selection", 0));
        (code.ok_or_else(missing)?.compile)(selection, engine)
    }

    fn compile(selection: &Selection, engine: &ViewSet) -> Result<Self, ReadError> {
        let mut own = Self {
            views: ViewSet::default(),
            sources: Vec::new(),
            first_bytes: None,
            code: &SELECTS,
        };
        own.views.budget.chosen =
            Some(selection.budget.unwrap_or(u64::MAX).min(engine.budget.bytes()));
        let filtered = engine.index(selection.filtered_name());
        let columns = filtered.map_or_default(|view| &*engine.all[view].table.columns);
        let filtering = selection.subquery_select_over(columns);
        let in_condition = |error| selection.place_in_condition(error, columns);
        if let Some(sql) = &selection.select {
            own.add_sources(sql, None, engine)?;
            engine.note_sorts(sql, own.sources.iter().map(|source| source.view));
        }
        if let Some(sql) = &filtering {
            own.add_sources(sql, Some(selection), engine).map_err(in_condition)?;
        }
        let Self { views, sources, .. } = &mut own;
        if let Some(sql) = &selection.select {
            let name = if filtering.is_some() { selection.filtered_name() } else { RESULT };
            views.add_queries(&[(name, sql)]).map_err(undefined)?;
        }
        if let Some(sql) = filtering {
            let owner = if selection.select.is_some() { &*views } else { engine };
            let sql = sql + &inherited_order(selection, owner).map_err(in_condition)?;
            views.add_queries(&[(RESULT, &sql)]).map_err(undefined).map_err(in_condition)?;
        }
        for view in &views.all {
            let FoldStrategy::Query { sources: inputs, query, .. } = &view.fold else { continue };
            for (input, index) in inputs.iter().enumerate() {
                if let Some(source) = sources.get_mut(*index) {
                    source.columns.extend(query.columns_of(input));
                    source.keeps_rows |= selection.is_explained || !query.only_groups(input);
                }
            }
        }
        Ok(own)
    }

    /// Adds a copy of each view that a `SELECT` reads. `filtered` is the selection whose condition the
    /// `SELECT` computes. Its reader's limits apply to the copies, so no subquery gets any other row.
    fn add_sources(
        &mut self,
        sql: &str,
        filtered: Option<&Selection>,
        engine: &ViewSet,
    ) -> Result<(), ReadError> {
        for select in parse_select(sql).map_err(invalid)? {
            for (reads, offset) in dataflow::sources(&select.statement) {
                let SourceKind::View(name) = reads else { continue };
                let mut readable = None;
                if let Some(selection) = filtered.filter(|it| it.is_limited()) {
                    let closed = || invalid(SqlError::unsupported(CLOSED_VIEW, offset));
                    readable =
                        Some(selection.readable().find(|it| it.view() == name).ok_or_else(closed)?);
                }
                let is_selected =
                    filtered.is_some_and(|it| it.select.is_some() && it.filtered_name() == name);
                if !is_selected && self.views.index(name).is_none() {
                    self.sources.push(CopiedSource::add(
                        name,
                        offset,
                        readable,
                        engine,
                        &mut self.views,
                    )?);
                }
            }
        }
        Ok(())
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

    /// Returns the rows that its result may have wrongly or may lack.
    pub(super) fn stale_rows(&self, engine: &Engine) -> Vec<StaleRow> {
        (self.code.stale_rows)(self, engine)
    }

    fn find_stale_rows(&self, engine: &Engine) -> Vec<StaleRow> {
        let mut rows = alloc::vec![Vec::new(); self.views.all.len()];
        let search = &mut StaleSearch::new(&engine.views.dictionary);
        for (source, (view, wanted)) in self.sources.iter().zip(self.source_requests(&engine.views))
        {
            let stale = engine.stale_in(view, &wanted, search);
            rows[source.copy] = source.stale_copies(stale, &engine.views);
        }
        let search = &mut StaleSearch::new(&self.views.dictionary);
        for &index in &self.views.derived {
            let ViewState { fold, table, .. } = &self.views.all[index];
            let FoldStrategy::Query { sources, query, .. } = fold else { continue };
            let wanted = WantedRows::new(table.key_width(), table.columns.len(), true);
            let inputs = sources.iter().map(|source| rows[*source].clone()).collect();
            rows[index] =
                query.stale(DataflowView { name: RESULT, table }, &wanted, inputs, search);
        }
        rows.pop().unwrap_or_default()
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
        (self.code.step)(self, engine, log, max_rows)
    }

    fn take_changes(
        &mut self,
        engine: &mut ViewSet,
        log: &Log,
        max_rows: usize,
    ) -> Result<bool, ReadError> {
        if self.sources.iter().any(CopiedSource::reads_history) {
            engine.build_past(log, u64::MAX);
            log.check()?;
        }
        let whole = self.sources.iter().filter(|source| source.within.is_none());
        self.views.left_out_of_copies = engine.left_out_behind(whole.map(|source| source.view));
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

/// Returns the `ORDER BY` by which filtered rows keep the order that they have among some views.
fn inherited_order(selection: &Selection, views: &ViewSet) -> Result<String, ReadError> {
    let query = views.all[views.number(selection.filtered_name())?].fold.query();
    let mut order = String::new();
    if let Some(query) = query.filter(|it| selection.read.order.is_none() && it.ordered().is_some())
    {
        let hidden =
            "a subquery over rows that are sorted by an expression; give the query an order";
        for term in query.terms().ok_or_else(|| invalid(SqlError::unsupported(hidden, 0)))? {
            order += if order.is_empty() { " ORDER BY " } else { ", " };
            order += &(term.column + 1).to_string();
            order += if term.is_downwards { " DESC" } else { "" };
        }
    }
    Ok(order)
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
