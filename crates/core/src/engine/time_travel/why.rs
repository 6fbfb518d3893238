//! The reasons for a cell's value, and the clauses that ran for an event.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use crate::collections::sort;
use crate::dataflow::{CellOrigin, OriginRow};
use crate::engine::{Engine, FoldStrategy, ViewSet, ViewState};
use crate::log::EventText;
use crate::projection::{ClauseOutcome, DeclaredProjection, EventScope, ROW_PLAN, TracedCell};
use crate::sql::known_columns;
use crate::table::{Slot, Table};
use crate::value::cell::Cell;
use crate::{Epoch, Key, Log, Position, ReadError, Value};

/// The reasons for a cell's value at the playhead.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Why {
    /// The cell's value.
    pub value: Value,
    /// The events that wrote the cell, in order. In a derived view: those that wrote the source
    /// cells, as far as contributions are listed.
    pub causes: Vec<Cause>,
    /// In a derived view: the rows that the cell is computed from. They are ranked by their absolute
    /// size, but a `MIN` or `MAX` begins with its own value. For a `COUNT` or `SUM` they add up to the value.
    pub contributions: Vec<Contribution>,
    /// The number of contributions that are not listed.
    pub rest: usize,
}

/// An event that wrote a cell.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cause {
    /// The position of the event.
    pub position: Position,
    /// The epoch in which it was accepted.
    pub epoch: Epoch,
    /// Its id, unique within its source.
    pub id: String,
    /// Its type.
    pub event_type: String,
    /// The table view that the cell is in.
    pub view: String,
    /// The key of the row.
    pub key: Key,
    /// The column; none if it only matters that the row was created.
    pub column: Option<String>,
    /// The value before the event.
    pub before: Value,
    /// The value after the event.
    pub after: Value,
    /// The clause that wrote the cell, such as `on.OrderPlaced.set.total`; none in a view that is
    /// written in a program.
    pub clause: Option<String>,
}

/// A source of a cell in a derived view.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Contribution {
    /// The share in an aggregate: 1 in a count, a value in others. NULL if nothing is aggregated.
    pub amount: Value,
    /// The row, or the rows if views are joined. [`Engine::why`] explains their cells in turn.
    pub rows: Vec<SourceRow>,
}

/// A row from which a cell of a derived view is computed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SourceRow {
    /// The view that it is in.
    pub view: String,
    /// The key of the row.
    pub key: Key,
    /// The columns that are used; none if it only matters that the row exists.
    pub columns: Vec<String>,
}

/// A cell whose value cannot be explained. Nothing was changed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum WhyError {
    /// There is no such view.
    #[error(transparent)]
    View(#[from] ReadError),
    /// The view has no such row at the playhead.
    #[error("view `{view}` has no such row at {position}")]
    NoRow {
        /// The view.
        view: String,
        /// The playhead.
        position: Position,
    },
    /// The view has no such column.
    #[error("no column `{column}`; there are {known}")]
    UnknownColumn {
        /// The name that was asked for.
        column: String,
        /// The view's columns.
        known: String,
    },
}

/// A cell or, without a column, the existence of a row.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CellLocation {
    view: usize,
    slot: Slot,
    column: Option<usize>,
}

impl Engine {
    /// Explains the value of a cell at the playhead: returns the events that wrote it. In a derived
    /// view, it also returns the rows that the cell is computed from, at most `max_count`, and the
    /// number of the others.
    ///
    /// ```
    /// use everview::engine::{Clause, Definitions, Engine, Epoch, TableDefinition, ViewDefinition};
    /// use everview::NewEvent;
    ///
    /// let set = Clause { set: vec![("total".into(), "data.cents".into())], ..Clause::default() };
    /// let sum = "SELECT COUNT(*) AS orders, SUM(total) AS total FROM orders";
    /// let mut engine = Engine::default();
    /// engine.define(&Definitions {
    ///     views: vec![
    ///         (
    ///             "orders".into(),
    ///             ViewDefinition::Table(TableDefinition {
    ///                 key: vec!["subject".into()],
    ///                 on: vec![("Priced".into(), set)],
    ///                 ..TableDefinition::default()
    ///             }),
    ///         ),
    ///         ("turnover".into(), ViewDefinition::Query(sum.into())),
    ///     ],
    ///     ..Definitions::default()
    /// })?;
    /// for (id, order, cents) in [("1", "a", 17), ("2", "b", 500), ("3", "a", 19)] {
    ///     engine.append(
    ///         Epoch::new(1),
    ///         &NewEvent {
    ///             id: id.into(),
    ///             source: "/shop".into(),
    ///             event_type: "Priced".into(),
    ///             subject: order.into(),
    ///             time: None,
    ///             data: format!(r#"{{"cents":{cents}}}"#),
    ///             attributes: Vec::new(),
    ///         },
    ///     )?;
    /// }
    /// let why = engine.why("orders", &["a".into()], "total", 10)?;
    /// let last = why.causes.last().unwrap();
    /// assert_eq!((&*last.id, &last.before, &last.after), ("3", &17.into(), &19.into()));
    /// assert_eq!(last.clause.as_deref(), Some("on.Priced.set.total"));
    ///
    /// let why = engine.why("turnover", &[], "total", 1)?;
    /// assert_eq!((why.value, why.rest), (519.into(), 1));
    /// assert_eq!(why.contributions[0].amount, 500.into());
    /// assert_eq!(why.causes[0].id, "2");
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such view, row or column, or if spilled data cannot be read
    /// back.
    pub fn why(
        &mut self,
        view: &str,
        key: &[Value],
        column: &str,
        max_count: usize,
    ) -> Result<Why, WhyError> {
        let number = self.views.number(view)?;
        self.require_past(Position::START);
        self.views.check(number)?;
        let place = self.views.locate(number, key, column, self.timeline.position)?;
        let cell = self.views.all[number].table.row(place.slot).zip(place.column);
        let value = cell.map(|(row, column)| self.views.dictionary.value(row[column]));
        let mut why = Why {
            value: value.unwrap_or_default(),
            causes: Vec::new(),
            contributions: Vec::new(),
            rest: 0,
        };
        if self.views.all[number].is_derived() {
            let (origins, rest) = self.views.origins(place, max_count);
            why.rest = rest;
            let contribution = |origin: &CellOrigin| self.views.contribution(number, origin);
            why.contributions = origins.iter().map(contribution).collect();
            self.trace(number, &origins, max_count, &mut why.causes);
        } else {
            self.causes(place, &mut why.causes);
        }
        sort::sort(&mut why.causes, |a, b| {
            let by_place = a.position.cmp(&b.position).then_with(|| a.view.cmp(&b.view));
            by_place.then_with(|| a.key.cmp(&b.key)).then_with(|| a.column.cmp(&b.column))
        });
        why.causes.dedup();
        self.log.check().map_err(ReadError::Cold)?;
        Ok(why)
    }

    /// Returns the clauses of a table view that ran for the event at a position, in the order in which
    /// they ran. There are none if the view does not read the event's type, if the array of its `each`
    /// is empty, or if it is derived or written in a program. The playhead stays where it is.
    ///
    /// The result has no meaning for an event that the view has quarantined.
    ///
    /// # Errors
    ///
    /// Returns an error if there is no such view, or if spilled data cannot be read back.
    #[doc(hidden)]
    pub fn clauses_at(
        &mut self,
        view: &str,
        position: Position,
    ) -> Result<Vec<ClauseOutcome>, ReadError> {
        let number = self.views.number(view)?;
        let is_declared = matches!(self.views.all[number].fold, FoldStrategy::Declared(_));
        if !is_declared || position <= self.log.base() || self.log.head() < position {
            return Ok(Vec::new());
        }
        self.fold_up_to(position);
        let outcomes = self.scoped_seek(number, position.previous(), |before| {
            before.seek(position.previous());
            before.views.with_event(before.log, position, number, DeclaredProjection::outcomes)
        });
        self.log.check()?;
        self.views.check(number)?;
        Ok(outcomes.unwrap_or_default())
    }

    /// Finds the events that wrote the source cells of a derived view.
    fn trace(
        &mut self,
        view: usize,
        origins: &[CellOrigin],
        max_count: usize,
        causes: &mut Vec<Cause>,
    ) {
        for OriginRow { input, key, columns } in origins.iter().flat_map(|origin| &origin.rows) {
            let Some(view) = self.views.source_of(view, *input) else { continue };
            let Some(slot) = self.views.all[view].table.find(key) else { continue };
            let whole = columns.is_empty().then_some(None);
            for column in columns.iter().map(|column| Some(*column)).chain(whole) {
                let place = CellLocation { view, slot, column };
                if self.views.all[view].is_derived() {
                    let (origins, _) = self.views.origins(place, max_count);
                    self.trace(view, &origins, max_count, causes);
                } else {
                    self.causes(place, causes);
                }
            }
        }
    }

    /// Finds the events that wrote a cell of a table view since its row was created.
    fn causes(&mut self, place: CellLocation, causes: &mut Vec<Cause>) {
        let mut text = EventText::default();
        let table = &self.views.all[place.view].table;
        let mut written: Vec<(u32, Option<Vec<Cell>>, Cell)> = Vec::new();
        for (event, before, after) in table.row_history(place.slot) {
            let Some(after) = after else { break };
            let is_new = before.is_none();
            let cell = |row: &[Cell]| place.column.map_or(Cell::NULL, |column| row[column]);
            if is_new || before.as_deref().map(cell) != Some(cell(&after)) {
                written.push((event, before, cell(&after)));
            }
            if is_new {
                break;
            }
        }
        for (event, before, after) in written {
            let position = self.timeline.position_of(event);
            let clause = self.views.clause(&self.log, position, place, before.as_deref());
            let Some(event) = self.log.read(position, &mut text) else { continue };
            let view = &self.views.all[place.view];
            let dictionary = &self.views.dictionary;
            let column = |column: usize| view.table.columns[column].clone();
            let before = before.as_deref().zip(place.column).map(|(row, column)| row[column]);
            causes.push(Cause {
                position,
                epoch: event.epoch,
                id: event.id.to_string(),
                event_type: event.event_type.to_string(),
                view: view.name.clone(),
                key: dictionary.values(view.table.key(place.slot)),
                column: place.column.map(column),
                before: before.map_or(Value::Null, |cell| dictionary.value(cell)),
                after: dictionary.value(after),
                clause,
            });
        }
    }
}

impl ViewSet {
    /// Returns a cell of a view, which is at `position`.
    pub(crate) fn locate(
        &self,
        view: usize,
        key: &[Value],
        column: &str,
        position: Position,
    ) -> Result<CellLocation, WhyError> {
        let ViewState { name, table, .. } = &self.all[view];
        let found = table.columns.iter().position(|known| known == column);
        let column = found.ok_or_else(|| WhyError::UnknownColumn {
            column: column.to_string(),
            known: known_columns(&table.columns),
        })?;
        let slot = table.find_row(key, &self.dictionary);
        let slot = slot.ok_or_else(|| WhyError::NoRow { view: name.clone(), position })?;
        Ok(CellLocation { view, slot, column: Some(column) })
    }

    /// Returns the contributions to a cell, at most `max_count`, and the number of the others.
    pub(crate) fn contributions(
        &mut self,
        place: CellLocation,
        max_count: usize,
    ) -> (Vec<Contribution>, usize) {
        let (origins, rest) = self.origins(place, max_count);
        (origins.iter().map(|origin| self.contribution(place.view, origin)).collect(), rest)
    }

    /// Returns the number of the view that a derived view reads as this input.
    fn source_of(&self, view: usize, input: usize) -> Option<usize> {
        match &self.all[view].fold {
            FoldStrategy::Query { sources, .. } => sources.get(input).copied(),
            FoldStrategy::Declared(_)
            | FoldStrategy::Projector(_)
            | FoldStrategy::Batched(_)
            | FoldStrategy::Copied(_) => None,
        }
    }

    /// Returns the sources of a cell in a derived view, at most `max_count`, and the number of the
    /// others.
    fn origins(&mut self, place: CellLocation, max_count: usize) -> (Vec<CellOrigin>, usize) {
        let mut asked: Option<&mut ViewState> = None;
        let mut tables = Vec::new();
        for (index, view) in self.all.iter_mut().enumerate() {
            if index == place.view {
                asked = Some(view);
            } else {
                tables.push((index, &view.table));
            }
        }
        let Some(ViewState { fold: FoldStrategy::Query { sources, query, .. }, table, .. }) = asked
        else {
            return Default::default();
        };
        let table_of = |source: &usize| {
            let found = tables.iter().find(|(index, _)| index == source);
            found.map(|(_, table)| *table)
        };
        let sources: Vec<&Table> = sources.iter().filter_map(table_of).collect();
        let key = table.key(place.slot).to_vec();
        let dictionary = &mut self.dictionary;
        query.origins(&key, place.column, &sources, max_count, table, dictionary)
    }

    fn contribution(&self, view: usize, origin: &CellOrigin) -> Contribution {
        let row = |OriginRow { input, key, columns }: &OriginRow| {
            let source = &self.all[self.source_of(view, *input)?];
            let names = &source.table.columns;
            Some(SourceRow {
                view: source.name.clone(),
                key: self.dictionary.values(key),
                columns: columns.iter().map(|column| names[*column].clone()).collect(),
            })
        };
        Contribution {
            amount: self.dictionary.value(origin.amount),
            rows: origin.rows.iter().filter_map(row).collect(),
        }
    }

    /// Returns the clause that wrote a cell last when the event at a position was folded.
    fn clause(
        &mut self,
        log: &Log,
        position: Position,
        place: CellLocation,
        before: Option<&[Cell]>,
    ) -> Option<String> {
        let traced = TracedCell { slot: place.slot, before, column: place.column };
        self.with_event(log, position, place.view, |declared, plan, event, table| {
            declared.trace(plan, event, traced, table)
        })?
    }

    /// Calls `fold` with a declared view, its plan for the event at a position, and that event. Returns
    /// nothing if the view has no clauses for it.
    pub(super) fn with_event<T>(
        &mut self,
        log: &Log,
        position: Position,
        view: usize,
        fold: impl FnOnce(&DeclaredProjection, usize, &mut EventScope<'_>, &Table) -> T,
    ) -> Option<T> {
        self.read_batch(log, position.previous(), position);
        let Self { all, kinds, paths, dictionary, batch, .. } = self;
        let ViewState { fold: FoldStrategy::Declared(declared), table, .. } = &all[view] else {
            return None;
        };
        let (segment, _) = log.segment_of(position)?;
        let (events, values) = batch.open(&segment.block);
        let event = events.first()?;
        let plan = kinds.clauses(event.kind, view).filter(|plan| *plan != ROW_PLAN)?;
        Some(fold(declared, plan, &mut EventScope { event, values, paths, log, dictionary }, table))
    }
}
