//! Table views with any key, whose rows are structs.

use alloc::boxed::Box;
use alloc::format;
use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use core::marker::PhantomData;

use serde::Serialize;

use super::event::EventData;
use super::field_buffer::FieldBuffer;
use super::layout::RowLayout;
use super::routes::EventRoutes;
use super::{AsKey, EventContext, RowKey as _, ViewRow};
use crate::command::{Message, MessageError};
use crate::encoding::json::Json;
use crate::log::message::derived::{read_any, unsupported_types};
use crate::projection::{
    AnyProjector, ProjectorInput, ROW_EVENT, Rows, StreamPatterns, aliases_of,
};
use crate::sql::{JsonNesting, NumberType};
use crate::table::Slot;
use crate::value::cell::Cell;
use crate::value::codec::SerializePurpose;
use crate::{DefineError, DefineProblem, Domain, Engine, Event, ProjectError, Value};

/// The result of folding an event. An error, such as `Err("no such order".into())`, quarantines the event and
/// undoes its changes.
pub type Projected = Result<(), ProjectError>;

type TableHandler<R> =
    Box<dyn Fn(&mut TableRows<'_, R>, usize, &ProjectorInput<'_>) -> Projected + Send>;

/// A view whose rows are the struct `R`. An event may change or remove any of them.
///
/// The columns are the fields of `R`, those of its key first. Lists and objects reach all readers as such.
///
#[cfg_attr(not(doctest), doc = include_str!("../../docs/table-view.md"))]
#[must_use = "a view does nothing until it is added to a `Domain` or an `Everview`"]
pub struct TableView<R> {
    streams: StreamPatterns,
    layout: RowLayout,
    nesting: Vec<JsonNesting>,
    numbers: Vec<NumberType>,
    routes: EventRoutes<TableHandler<R>>,
    /// Present if it takes a backend's rows. Other programs need not link that.
    row_events: Option<RowEvents<R>>,
}

struct RowEvents<R> {
    read: fn(Json<'_>) -> Result<R, MessageError>,
    fold: fn(&mut TableRows<'_, R>, &ProjectorInput<'_>) -> Projected,
}

impl<R: ViewRow + Default + Serialize> TableView<R> {
    /// Creates a view with a pure function that folds all types of a message.
    pub fn new<E: Message>(
        project: impl Fn(&mut TableRows<'_, R>, E, &EventContext<'_>) -> Projected + Send + 'static,
    ) -> Self {
        Self::without_events().and(project)
    }

    /// Creates a view that reads no events, for one of a backend's tables.
    pub fn of_rows() -> Self {
        Self::without_events().with_rows()
    }

    /// Lets the view also take the rows that a backend returns from `start` or `rows`.
    pub fn with_rows(self) -> Self {
        Self {
            row_events: Some(RowEvents {
                read: read_any,
                fold: |rows, input| rows.fold_row_event(input),
            }),
            ..self
        }
    }

    fn without_events() -> Self {
        let mut layout = RowLayout::of::<R>(SerializePurpose::NestedRow).with_key(R::KEY);
        // A program that declares no types links no conversions.
        if const { !R::COLUMN_TYPES.is_empty() } {
            layout.declare_types::<R>();
        }
        let (nesting, streams) = (layout.nesting().collect(), StreamPatterns::default());
        let numbers = layout.numbers().collect();
        Self { streams, nesting, numbers, layout, routes: EventRoutes::new(), row_events: None }
    }

    /// Limits the view to the events of some streams. A pattern is a name, or the beginning of names before a
    /// `*`, such as `order-*`. So two aggregates may both have an event that is called `Shipped`.
    pub fn streams(mut self, patterns: &'static [&'static str]) -> Self {
        self.streams = StreamPatterns(patterns);
        self
    }

    /// Adds a function for another message, such as the events of a second aggregate.
    pub fn and<E: Message>(
        mut self,
        project: impl Fn(&mut TableRows<'_, R>, E, &EventContext<'_>) -> Projected + Send + 'static,
    ) -> Self {
        self.layout.problem = self.layout.problem.or_else(|| unsupported_types::<E>().next());
        let handler: TableHandler<R> = Box::new(move |rows, type_index, input| {
            project(rows, EventData::InLog(input).message(type_index)?, &EventContext::new(input))
        });
        self.routes.add(E::RECORDED_TYPES, handler);
        self.routes.aliases.extend(aliases_of::<E>());
        self
    }
}

impl Engine {
    /// Adds a view under the name that its rows have for it, and folds the log into it up to the playhead.
    ///
    /// # Errors
    ///
    /// Returns an error if there is a view with this name, or if some of its rows or events could not be read back.
    pub fn register_table<R: ViewRow + Default + Serialize>(
        &mut self,
        view: TableView<R>,
    ) -> Result<(), DefineError> {
        if let Some(problem) = view.layout.problem {
            let problem = DefineProblem::RustType { problem };
            return Err(DefineError { view: R::VIEW.into(), place: "types".into(), problem });
        }
        self.add_projector(R::VIEW, Rc::new(view))
    }
}

impl Domain {
    /// Adds a view with typed rows and keys.
    pub fn table<R: ViewRow + Default + Serialize>(self, view: TableView<R>) -> Self {
        self.with_view(|engine| engine.register_table(view))
    }
}

impl<R: ViewRow + Default + Serialize> AnyProjector for TableView<R> {
    fn columns(&self) -> Vec<String> {
        self.layout.names().collect()
    }

    fn key_columns(&self) -> usize {
        R::KEY.len()
    }

    fn event_types(&self) -> &[&'static str] {
        &self.routes.event_types
    }

    fn nesting(&self) -> &[JsonNesting] {
        &self.nesting
    }

    fn numbers(&self) -> &[NumberType] {
        &self.numbers
    }

    fn aliases(&self) -> &[&'static str] {
        &self.routes.aliases
    }

    fn streams(&self) -> StreamPatterns {
        self.streams
    }

    fn writes_any_row(&self) -> bool {
        true
    }

    fn notices(&self) -> Vec<String> {
        self.layout.notices()
    }

    fn takes_rows(&self) -> bool {
        self.row_events.is_some()
    }

    fn check_row(&self, row: Json<'_>) -> Projected {
        self.row_events.as_ref().map_or(Ok(()), |it| Ok((it.read)(row).map(drop)?))
    }

    fn fold(&self, type_index: usize, input: &ProjectorInput<'_>, rows: Rows<'_>) -> Projected {
        let stream = (input.log.subject_name(input.event.stream), input.event.names.subject);
        let mut rows = TableRows { layout: &self.layout, rows, stream, row_type: PhantomData };
        if let Some(row_events) = self.row_events.as_ref().filter(|_| type_index == ROW_EVENT) {
            return (row_events.fold)(&mut rows, input);
        }
        self.routes
            .handlers(type_index)
            .try_for_each(|(handler, index)| handler(&mut rows, index, input))
    }
}

impl<R> fmt::Debug for TableView<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let columns: Vec<_> = self.layout.names().collect();
        f.debug_struct("TableView").field("columns", &columns).finish_non_exhaustive()
    }
}

/// The rows of a [`TableView`], while it folds one event.
///
/// Its calls fail if a part of a key is `None`, or if a row cannot be stored, as with NaN in it.
///
#[cfg_attr(not(doctest), doc = include_str!("../../docs/table-rows.md"))]
#[derive(Debug)]
pub struct TableRows<'a, R> {
    layout: &'a RowLayout,
    rows: Rows<'a>,
    /// The name of the event's stream with its cell. It is the usual key, which then needs no lookup.
    stream: (&'a str, Cell),
    row_type: PhantomData<R>,
}

impl<R: ViewRow + Default + Serialize> TableRows<'_, R> {
    /// Returns the row with a key, with the changes that this event has made so far.
    pub fn find(&self, key: impl AsKey<R::Key>) -> Result<Option<R>, ProjectError> {
        self.find_slot(&key.to_key()).map_or(Ok(None), |slot| self.read(slot))
    }

    /// Adds a row, or replaces the one with the same key.
    #[expect(clippy::needless_pass_by_value, reason = "it reads like the call of a map")]
    pub fn insert(&mut self, row: R) -> Projected {
        let slot = self.slot(&row.row_key())?;
        self.write(slot, &row)
    }

    /// Changes the row with a key. If there is none, the function gets the default with that key.
    pub fn update(&mut self, key: impl AsKey<R::Key>, change: impl FnOnce(&mut R)) -> Projected {
        self.try_update(key, |row| {
            change(row);
            Ok(())
        })
    }

    /// Does the same with a function that may fail.
    pub fn try_update(
        &mut self,
        key: impl AsKey<R::Key>,
        change: impl FnOnce(&mut R) -> Projected,
    ) -> Projected {
        let key = key.to_key();
        // If the function fails, the slot tells the search for stale rows which row the event meant.
        let slot = self.slot(&key)?;
        let mut row = self.read(slot)?.unwrap_or_default();
        row.set_row_key(key);
        change(&mut row)?;
        self.write(slot, &row)
    }

    /// Removes the row with a key, if there is one.
    pub fn remove(&mut self, key: impl AsKey<R::Key>) -> Projected {
        let slot = self.slot(&key.to_key())?;
        self.rows.recorder.put(slot, None);
        Ok(())
    }

    fn fold_row_event(&mut self, input: &ProjectorInput<'_>) -> Projected {
        let fold = |event: &Event<'_>| {
            let data = Json::from_checked(&event.data);
            if let Some(row) = data.get("row") {
                return self.insert(read_any(row)?);
            }
            let parts = data.get("key").into_iter().flat_map(Json::elements);
            let key: Vec<Value> = parts.filter_map(Value::from_json).collect();
            let Rows { dictionary, recorder } = &mut self.rows;
            if let Some(slot) = recorder.table.find_row(&key, dictionary) {
                recorder.put(slot, None);
            }
            Ok(())
        };
        input.with_event(fold).ok_or("the log cannot read the event back")?
    }

    fn find_slot(&self, key: &R::Key) -> Option<Slot> {
        self.rows.recorder.table.find_values(&key.to_values(), self.rows.dictionary)
    }

    fn slot(&mut self, key: &R::Key) -> Result<Slot, ProjectError> {
        let values = key.to_values();
        if values.len() != R::KEY.len() {
            return Err(ProjectError::Width { expected: R::KEY.len(), found: values.len() });
        }
        if values.iter().any(Value::is_null) {
            return Err(ProjectError::NullKey);
        }
        let mut buffer = FieldBuffer::default();
        let cells = buffer.take(values.len());
        for (cell, value) in cells.iter_mut().zip(&values) {
            *cell = match value {
                Value::Text(text) if **text == *self.stream.0 => self.stream.1,
                other => self.rows.dictionary.cell(other),
            };
        }
        Ok(self.rows.recorder.table.slot(cells))
    }

    fn read(&self, slot: Slot) -> Result<Option<R>, ProjectError> {
        let cells = self.rows.recorder.table.row(slot);
        cells.map(|cells| self.layout.read(cells, self.rows.dictionary)).transpose()
    }

    fn write(&mut self, slot: Slot, row: &R) -> Projected {
        let Rows { dictionary, recorder } = &mut self.rows;
        let mut buffer = FieldBuffer::default();
        let cells = buffer.take(self.layout.columns.len());
        self.layout.write(row, recorder.table.row(slot).unwrap_or_default(), cells, dictionary)?;
        self.layout.check_order(row, cells, dictionary);
        for ((cell, key), name) in cells.iter_mut().zip(recorder.table.key(slot)).zip(R::KEY) {
            *cell = dictionary.canonical(*cell);
            if cell != key {
                let [expected, found] = [*key, *cell].map(|cell| dictionary.value(cell));
                let hint = "remove the row and insert another";
                return Err(format!(
                    "expected the key `{name}` to stay `{expected}`, found `{found}`: {hint}"
                )
                .into());
            }
        }
        recorder.put(slot, Some(cells));
        Ok(())
    }
}
