//! Views with one row for each stream.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::rc::Rc;
use alloc::string::{String, ToString as _};
use alloc::vec;
use alloc::vec::Vec;
use core::fmt::{self, Display};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Projected;
use super::event::EventData;
use super::field_buffer::FieldBuffer;
use super::layout::RowLayout;
use super::routes::EventRoutes;
use crate::command::Message;
use crate::projection::{
    AnyProjector, DirectProjector, ProjectorInput, Rows, StreamPatterns, aliases_of,
};
use crate::sql::{JsonNesting, NumberType};
use crate::value::cell::{Cell, Dictionary};
use crate::value::codec::SerializePurpose;
use crate::{BatchProjector, Event, ProjectError, Row, RowChange, Value};

type RowHandler<R> = Box<dyn Fn(&mut R, usize, EventData<'_>) -> Projected + Send>;

/// A view with a row for each stream. Its key is `subject`, and its other columns are the fields of
/// the struct `R`, whose default is the row before the first event.
///
/// This is the short form of a [`TableView`](super::TableView). The struct may have a field `subject` of its own,
/// which typed reads and JSON return. In SQL, `subject` still means the stream.
#[must_use = "a view does nothing until it is added to a `Domain` or an `Everview`"]
pub struct Projection<R> {
    streams: StreamPatterns,
    layout: RowLayout,
    routes: EventRoutes<RowHandler<R>>,
}

impl<R: Default + Serialize + DeserializeOwned> Projection<R> {
    /// Creates a view that reads no events yet.
    pub fn new() -> Self {
        let layout = RowLayout::of::<R>(SerializePurpose::TextRow);
        Self { streams: StreamPatterns::default(), layout, routes: EventRoutes::new() }
    }

    /// Limits the view to the events of some streams, like [`TableView::streams`](super::TableView::streams).
    pub fn streams(self, patterns: &'static [&'static str]) -> Self {
        Self { streams: StreamPatterns(patterns), ..self }
    }

    /// Gives the view the columns that a [`TableView`](super::TableView) would have. HTTP, JavaScript and
    /// reactions then get its lists and objects as such, instead of as texts with JSON.
    pub fn nested(self) -> Self {
        Self { layout: RowLayout::of::<R>(SerializePurpose::NestedRow), ..self }
    }

    /// Adds a pure function that changes the row for each event of a type. An event whose data is
    /// no `T` is quarantined.
    pub fn on<T: DeserializeOwned>(
        self,
        event_type: &'static str,
        change: impl Fn(&mut R, T) + Send + 'static,
    ) -> Self {
        self.with(&[event_type], move |row, _, data| data.any().map(|data| change(row, data)))
    }

    /// Adds such a function for all types of a message, such as the enum of a decider's events.
    pub fn on_event<E: Message>(mut self, change: impl Fn(&mut R, E) + Send + 'static) -> Self {
        self.routes.aliases.extend(aliases_of::<E>());
        self.with(E::RECORDED_TYPES, move |row, index, data| {
            data.message(index).map(|it| change(row, it))
        })
    }

    /// Adds a function like [`Projection::on`]. If it returns an error, the event is quarantined.
    pub fn try_on<T: DeserializeOwned, F: Display>(
        self,
        event_type: &'static str,
        change: impl Fn(&mut R, T) -> Result<(), F> + Send + 'static,
    ) -> Self {
        self.with(&[event_type], move |row, _, data| {
            change(row, data.any()?).map_err(|error| error.to_string().into())
        })
    }

    /// Adds a function like [`Projection::on_event`]. If it returns an error, the event is quarantined.
    pub fn try_on_event<E: Message, F: Display>(
        mut self,
        change: impl Fn(&mut R, E) -> Result<(), F> + Send + 'static,
    ) -> Self {
        self.routes.aliases.extend(aliases_of::<E>());
        self.with(E::RECORDED_TYPES, move |row, index, data| {
            change(row, data.message(index)?).map_err(|error| error.to_string().into())
        })
    }

    fn with(
        mut self,
        event_types: &[&'static str],
        handler: impl Fn(&mut R, usize, EventData<'_>) -> Projected + Send + 'static,
    ) -> Self {
        self.routes.add(event_types, Box::new(handler));
        self
    }

    /// Returns the struct of a row after an event. `before` has the cells after its key.
    #[inline]
    fn next_row(
        &self,
        type_index: usize,
        data: EventData<'_>,
        before: Option<&[Cell]>,
        dictionary: &Dictionary,
    ) -> Result<R, ProjectError> {
        let mut row = match before {
            Some(cells) => self.layout.read(cells, dictionary)?,
            None => R::default(),
        };
        for (handler, index) in self.routes.handlers(type_index) {
            handler(&mut row, index, data)?;
        }
        Ok(row)
    }
}

impl<R: Default + Serialize + DeserializeOwned> Default for Projection<R> {
    fn default() -> Self {
        Self::new()
    }
}

impl<R: Default + Serialize + DeserializeOwned> BatchProjector for Projection<R> {
    fn key(&self) -> Vec<String> {
        ["subject".into()].into()
    }

    fn columns(&self) -> Vec<String> {
        self.layout.names().collect()
    }

    fn reads(&self, event_type: &str) -> bool {
        self.routes.find(event_type).is_some()
    }

    /// Only a program that wraps the projection calls this. An engine lets it work on its own cells.
    fn project(
        &self,
        events: &[Event<'_>],
        row: &dyn Fn(&[Value]) -> Option<Row>,
    ) -> Vec<Result<Vec<RowChange>, ProjectError>> {
        let mut dictionary = Dictionary::default();
        let mut changed: BTreeMap<&str, Vec<Cell>> = BTreeMap::new();
        let results = events.iter().map(|event| {
            let type_index = self.routes.find(event.event_type);
            let Some(type_index) = type_index.filter(|_| self.streams.has(event.subject)) else {
                return Ok(Vec::new());
            };
            let key = [Value::text(event.subject)];
            let stored =
                || Some(row(&key)?.iter().skip(1).map(|value| dictionary.cell(value)).collect());
            let before = changed.remove(event.subject).or_else(stored);
            let data = EventData::Assembled(event);
            let after = self.next_row(type_index, data, before.as_deref(), &dictionary)?;
            let mut cells = vec![Cell::NULL; self.layout.columns.len()];
            self.layout.write(&after, &[], &mut cells, &mut dictionary)?;
            let values = Some(dictionary.values(&cells));
            changed.insert(event.subject, cells);
            Ok([RowChange { key: key.into(), values }].into())
        });
        results.collect()
    }

    fn into_direct(self) -> Result<DirectProjector, Self>
    where
        Self: 'static,
    {
        let nesting = [JsonNesting::Plain].into_iter().chain(self.layout.nesting()).collect();
        let numbers = [NumberType::Unknown].into_iter().chain(self.layout.numbers()).collect();
        Ok(DirectProjector(Rc::new(StreamProjector { projection: self, nesting, numbers })))
    }
}

impl<R> fmt::Debug for Projection<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let columns: Vec<_> = self.layout.names().collect();
        f.debug_struct("Projection").field("columns", &columns).finish_non_exhaustive()
    }
}

/// A projection in an engine.
struct StreamProjector<R> {
    projection: Projection<R>,
    nesting: Vec<JsonNesting>,
    numbers: Vec<NumberType>,
}

impl<R: Default + Serialize + DeserializeOwned> AnyProjector for StreamProjector<R> {
    fn columns(&self) -> Vec<String> {
        self.projection.key().into_iter().chain(self.projection.layout.names()).collect()
    }

    fn key_columns(&self) -> usize {
        1
    }

    fn event_types(&self) -> &[&'static str] {
        &self.projection.routes.event_types
    }

    fn nesting(&self) -> &[JsonNesting] {
        &self.nesting
    }

    fn numbers(&self) -> &[NumberType] {
        &self.numbers
    }

    fn aliases(&self) -> &[&'static str] {
        &self.projection.routes.aliases
    }

    fn streams(&self) -> StreamPatterns {
        self.projection.streams
    }

    fn notices(&self) -> Vec<String> {
        self.projection.layout.notices()
    }

    fn fold(&self, type_index: usize, input: &ProjectorInput<'_>, rows: Rows<'_>) -> Projected {
        let Rows { dictionary, mut recorder } = rows;
        let subject = input.event.names.subject;
        let slot = recorder.table.slot(&[subject]);
        let before = recorder.table.row(slot).map(|cells| &cells[1..]);
        let row =
            self.projection.next_row(type_index, EventData::InLog(input), before, dictionary)?;
        let mut buffer = FieldBuffer::default();
        let cells = buffer.take(self.nesting.len());
        cells[0] = subject;
        self.projection.layout.write(
            &row,
            before.unwrap_or_default(),
            &mut cells[1..],
            dictionary,
        )?;
        self.projection.layout.check_order(&row, &cells[1..], dictionary);
        recorder.put(slot, Some(cells));
        Ok(())
    }
}

impl<R> fmt::Debug for StreamProjector<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.projection.fmt(f)
    }
}
