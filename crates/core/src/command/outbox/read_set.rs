//! The read set of a prediction: its stream, and the rows that its decider has read. While these
//! are the same, the command need not be decided again.

use alloc::string::String;
use alloc::vec::Vec;
use core::cell::{Cell, RefCell};

use crate::command::store::UserStore;
use crate::command::{
    Draft, EventStore, FoundRow, LookupError, Outcome, Receipt, RowAnswer, RowRange, StoreError,
    StreamMark,
};
use crate::{Engine, Epoch, Event, Log, NewEvent, Position, UpcastError, Value};

/// The inputs of a decision, and its events.
#[derive(Debug, Clone)]
pub(super) struct ReadSet {
    /// The version of the stream before the command.
    pub(super) version: u64,
    /// The content of the stream's mark there, if the decision has read any events or a cached state.
    content: Option<u64>,
    pub(super) lookups: Vec<RowLookup>,
    pub(super) events: Vec<NewEvent>,
}

impl ReadSet {
    /// Returns true if the stream is the same for the decision. The ids and times of its events may differ, as when a
    /// server has confirmed them.
    pub(super) fn has_same_stream(&self, log: &Log, stream: &str) -> bool {
        let content = || log.stream_mark(stream, self.version).map(|mark| mark.content);
        self.version == log.version(stream) && (self.content.is_none() || self.content == content())
    }
}

/// A lookup by a decider, with its result.
#[derive(Debug, Clone)]
pub(super) enum RowLookup {
    Key { view: String, key: Vec<Value>, row: Option<FoundRow> },
    Range { range: RowRange, rows: Vec<FoundRow> },
}

impl RowLookup {
    /// Returns true if an event of one of these types can change the result.
    pub(super) fn depends_on(&self, event_types: &[String], engine: &Engine) -> bool {
        let dependencies = engine.basis(&[match self {
            Self::Key { view, .. } => view.as_str(),
            Self::Range { range, .. } => range.view(),
        }]);
        event_types.iter().any(|event_type| dependencies.reads(event_type))
    }

    pub(super) fn has_same_result(&self, engine: &mut Engine) -> bool {
        match self {
            Self::Key { view, key, row } => engine.row_with(view, key).as_ref() == Ok(row),
            Self::Range { range, rows } => (range.seek)(engine, range).as_ref() == Ok(rows),
        }
    }
}

/// A store that records the read set of a decision.
pub(super) struct RecordingStore<'a, 'e> {
    store: &'a mut UserStore<'e>,
    stream: &'a str,
    version: u64,
    has_read_stream: Cell<bool>,
    lookups: RefCell<Vec<RowLookup>>,
    /// None until the decider has accepted the command.
    events: Option<Vec<NewEvent>>,
}

impl<'a, 'e> RecordingStore<'a, 'e> {
    /// Creates the store for a command of a stream.
    pub(super) fn new(store: &'a mut UserStore<'e>, stream: &'a str) -> Self {
        let version = store.version(stream);
        let has_read_stream = Cell::new(false);
        Self { store, stream, version, has_read_stream, lookups: RefCell::default(), events: None }
    }

    /// Returns the read set of an outcome, unless it comes from events that the log had before.
    pub(super) fn finish(self, outcome: &Outcome) -> Option<ReadSet> {
        let events = if let Outcome::Rejected(_) = outcome { Vec::new() } else { self.events? };
        let mut content = None;
        if self.has_read_stream.get() {
            content = Some(self.store.log().stream_mark(self.stream, self.version)?.content);
        }
        Some(ReadSet { version: self.version, content, lookups: self.lookups.into_inner(), events })
    }

    fn read_stream(&self) -> &UserStore<'e> {
        self.has_read_stream.set(true);
        self.store
    }
}

impl EventStore for RecordingStore<'_, '_> {
    fn lacks_earlier_events(&self) -> bool {
        self.store.lacks_earlier_events()
    }

    fn takes_several_streams(&self) -> bool {
        true
    }

    fn version(&self, stream: &str) -> u64 {
        self.store.version(stream)
    }

    fn stream(&self, stream: &str) -> Vec<Event<'_>> {
        self.read_stream().stream(stream)
    }

    fn stream_after(&self, stream: &str, version: u64) -> Option<Vec<Event<'_>>> {
        self.read_stream().stream_after(stream, version)
    }

    fn events_named(&self, stream: &str, source: &str, key: &str) -> Option<Vec<Event<'_>>> {
        self.store.events_named(stream, source, key)
    }

    fn stream_mark(&self, stream: &str, version: u64) -> Option<StreamMark> {
        self.read_stream().stream_mark(stream, version)
    }

    fn append_all(
        &mut self,
        epoch: Epoch,
        expected_version: u64,
        events: &[NewEvent],
    ) -> Result<Vec<Position>, StoreError> {
        self.events = Some(events.into());
        self.store.append_all(epoch, expected_version, events)
    }

    fn has_event(&mut self, source: &str, id: &str) -> bool {
        self.store.has_event(source, id)
    }

    fn row(&self, view: &str, key: &[Value]) -> RowAnswer {
        self.store.read_views().row(view, key).inspect(|row| {
            let lookup = RowLookup::Key { view: view.into(), key: key.into(), row: row.clone() };
            self.lookups.borrow_mut().push(lookup);
        })
    }

    fn rows(&self, range: &RowRange) -> Result<Vec<FoundRow>, LookupError> {
        self.store.read_views().rows(range).inspect(|rows| {
            let lookup = RowLookup::Range { range: range.clone(), rows: rows.clone() };
            self.lookups.borrow_mut().push(lookup);
        })
    }

    fn upcast(&self, event: &Event<'_>) -> Result<Option<Draft>, UpcastError> {
        self.store.upcast(event)
    }

    fn upcast_types(&self, event_type: &str) -> Vec<String> {
        self.store.upcast_types(event_type)
    }

    fn receipt(&self, key: &str) -> Option<Receipt> {
        self.store.receipt(key)
    }
}
