//! The read set of a prediction: its stream, and the rows that its decider has read. While these
//! are the same, the command need not be decided again.

use alloc::string::String;
use alloc::vec::Vec;
use core::cell::RefCell;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use crate::command::store::UserStore;
use crate::command::{
    Draft, EventStore, FoundRow, LookupError, Outcome, Receipt, RowAnswer, RowRange, StoreError,
};
use crate::{Digest, Engine, Epoch, Event, Log, NewEvent, Position, UpcastError, Value};

/// The inputs of a decision, and its events.
#[derive(Debug, Clone)]
pub(super) struct ReadSet {
    /// The [`StreamSummary::digest`] before the command.
    pub(super) stream: Digest,
    pub(super) lookups: Vec<RowLookup>,
    pub(super) events: Vec<NewEvent>,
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
            Self::Range { range, rows } => engine.rows_in(range).as_ref() == Ok(rows),
        }
    }
}

/// The events of a stream, as far as predictions depend on them.
pub(super) struct StreamSummary {
    /// It leaves out the ids and times of commands' events, so it stays when a server confirms a prediction.
    pub(super) digest: Digest,
    /// The source and the outcome of each confirmed command, by its key.
    pub(super) outcomes: HashMap<String, (String, Outcome), FixedState>,
}

impl StreamSummary {
    /// Reads a stream. It finds the outcomes up to `confirmed`.
    pub(super) fn of(log: &Log, stream: &str, confirmed: Position) -> Self {
        let mut events = log.stream(stream).peekable();
        let missing = events.peek().map_or(log.version(stream), |it| it.version.saturating_sub(1));
        let mut summary =
            Self { digest: Digest::from_u128(missing.into()), outcomes: HashMap::default() };
        for event in events {
            let Some((key, _)) =
                event.id.strip_prefix("command/").and_then(|it| it.rsplit_once('/'))
            else {
                summary.add(event.event_type, &event.raw, None);
                continue;
            };
            summary.add(event.event_type, &event.data, event.caused_by().as_deref());
            if event.position <= confirmed {
                summary.note_outcome(key, &event);
            }
        }
        summary
    }

    pub(super) fn add(&mut self, event_type: &str, data: &str, user: Option<&str>) {
        let before = self.digest.to_u128().to_le_bytes();
        let parts =
            [&before, event_type.as_bytes(), data.as_bytes(), user.unwrap_or("").as_bytes()];
        // No text has this byte.
        self.digest = Digest::of(&parts.join(&0xff));
    }

    fn note_outcome(&mut self, key: &str, event: &Event<'_>) {
        let first =
            || (event.source.into(), Outcome::Accepted { positions: Vec::new(), version: 0 });
        if let (source, Outcome::Accepted { positions, version }) =
            self.outcomes.entry(key.into()).or_insert_with(first)
            && source == event.source
        {
            positions.push(event.position);
            *version = event.version;
        }
    }
}

/// A store that records the read set of a decision.
pub(super) struct RecordingStore<'a, 'e> {
    store: &'a mut UserStore<'e>,
    lookups: RefCell<Vec<RowLookup>>,
    /// None until the decider has accepted the command.
    events: Option<Vec<NewEvent>>,
}

impl<'a, 'e> RecordingStore<'a, 'e> {
    pub(super) fn new(store: &'a mut UserStore<'e>) -> Self {
        Self { store, lookups: RefCell::default(), events: None }
    }

    /// Returns the read set of an outcome, unless it comes from events that the log had before.
    pub(super) fn finish(self, stream: Digest, outcome: &Outcome) -> Option<ReadSet> {
        let events = if let Outcome::Rejected(_) = outcome { Vec::new() } else { self.events? };
        Some(ReadSet { stream, lookups: self.lookups.into_inner(), events })
    }
}

impl EventStore for RecordingStore<'_, '_> {
    fn takes_several_streams(&self) -> bool {
        true
    }

    fn version(&self, stream: &str) -> u64 {
        self.store.version(stream)
    }

    fn stream(&self, stream: &str) -> Vec<Event<'_>> {
        self.store.stream(stream)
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
