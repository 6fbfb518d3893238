//! The log as the command bus sees it.

use alloc::boxed::Box;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::cell::Cell;

use super::{Draft, FoundRow, LookupError, Receipt, RowAnswer, RowRange, StreamMark};
use crate::{
    AppendError, Breakage, Engine, Epoch, Event, Log, NewEvent, Position, UpcastError, Value,
};

const IN_THE_PAST: &str = "the views show the past: seek to the head";

/// A log from which commands are decided, and to which their events are appended.
///
/// An implementation for a log of your own should keep receipts too. Without them, a command is
/// recognised by its events alone after a restart, and a command without events is decided anew.
pub trait EventStore {
    /// Returns the number of events of a stream.
    fn version(&self, stream: &str) -> u64;

    /// Returns the events of a stream, in order.
    fn stream(&self, stream: &str) -> Vec<Event<'_>>;

    /// Returns the events of a stream after a version. Returns none if the whole stream must be read.
    #[doc(hidden)]
    fn stream_after(&self, _stream: &str, _version: u64) -> Option<Vec<Event<'_>>> {
        None
    }

    /// Returns at least those events of a stream and a source that are named after an idempotency key. Returns
    /// none if the whole stream must be searched.
    #[doc(hidden)]
    fn events_named(&self, _stream: &str, _source: &str, _key: &str) -> Option<Vec<Event<'_>>> {
        None
    }

    /// Returns a mark that changes whenever deciders would read other events up to a version. A log whose owner
    /// [reports such changes](super::CommandBus::forget_after) may always return the same. Without a mark, no state
    /// is cached.
    #[doc(hidden)]
    fn stream_mark(&self, _stream: &str, _version: u64) -> Option<StreamMark> {
        None
    }

    /// Returns true if a stream may have had events before those that the log has, however few it has.
    #[doc(hidden)]
    fn lacks_earlier_events(&self) -> bool {
        false
    }

    /// Returns true if no event ever gets another position or version.
    #[doc(hidden)]
    fn has_fixed_order(&self) -> bool {
        false
    }

    /// Returns the events that the stream of an event had where that event was written. None means
    /// that they are those before it, as always in a log with one writer.
    #[doc(hidden)]
    fn stream_seen_by(&self, event: &Event<'_>) -> Option<Vec<Event<'_>>> {
        let _ = event;
        None
    }

    /// Returns the row of a view that has this key, after all events of the log.
    ///
    /// # Errors
    ///
    /// Returns the reason if it cannot tell whether there is such a row.
    fn row(&self, view: &str, key: &[Value]) -> RowAnswer {
        let _ = (view, key);
        Err("this log has no views to read rows from".into())
    }

    /// Returns the rows of a range, after all events of the log.
    ///
    /// # Errors
    ///
    /// Returns the reason if it cannot tell which they are.
    fn rows(&self, _range: &RowRange) -> Result<Vec<FoundRow>, LookupError> {
        Err(LookupError::Unavailable("this log has no views to read a range from"))
    }

    /// Returns the engine whose rows are read in place of [`EventStore::row`] and [`EventStore::rows`].
    /// With such a store, a program whose rules read no rows links none of that code.
    #[doc(hidden)]
    fn views(&self) -> Option<&Engine> {
        None
    }

    /// Returns the type and data that upcasters give an event, or none if no upcaster applies.
    ///
    /// # Errors
    ///
    /// Returns an error if an upcaster refuses the event.
    fn upcast(&self, event: &Event<'_>) -> Result<Option<Draft>, UpcastError> {
        let _ = event;
        Ok(None)
    }

    /// Returns the types that upcasters may give events of a type in the end.
    #[doc(hidden)]
    fn upcast_types(&self, event_type: &str) -> Vec<String> {
        let _ = event_type;
        Vec::new()
    }

    /// Returns true if [`EventStore::append_all`] may get events of several streams. Nobody else may
    /// write to such a log while a command is decided, and it must keep receipts.
    fn takes_several_streams(&self) -> bool {
        false
    }

    /// Appends all events or none. The stream of the first must have `expected_version` events. All
    /// belong to it, unless the log [takes several](EventStore::takes_several_streams).
    ///
    /// # Errors
    ///
    /// Returns an error if none was appended.
    fn append_all(
        &mut self,
        epoch: Epoch,
        expected_version: u64,
        events: &[NewEvent],
    ) -> Result<Vec<Position>, StoreError>;

    /// Checks that the stream of these events has `expected` events.
    ///
    /// # Errors
    ///
    /// Returns [`StoreError::Version`] if it has another number.
    fn check_version(&self, expected: u64, events: &[NewEvent]) -> Result<(), StoreError> {
        let found = events.first().map_or(expected, |event| self.version(&event.subject));
        if expected == found { Ok(()) } else { Err(StoreError::Version { expected, found }) }
    }

    /// Returns true if the log has an event with this source and id, in any stream.
    fn has_event(&mut self, source: &str, id: &str) -> bool {
        let _ = (source, id);
        false
    }

    /// Returns the receipt of the command with this idempotency key, unless it refers to an event
    /// that is no longer in the log.
    fn receipt(&self, key: &str) -> Option<Receipt> {
        let _ = key;
        None
    }

    /// Keeps the receipt of a command whose events, if there are any, were appended just before.
    /// Both must be stored in one step, before the outcome is sent to anyone. Returns the receipt if
    /// the log does not keep it; the bus then keeps it in memory.
    fn keep_receipt(&mut self, receipt: Receipt) -> Option<Receipt> {
        Some(receipt)
    }
}

/// Events that were not appended. The log is unchanged.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StoreError {
    /// The stream has another version, because other events were appended first.
    #[error("expected the stream at version {expected}, found it at {found}")]
    Version {
        /// The version for which the command was decided.
        expected: u64,
        /// The version of the stream.
        found: u64,
    },
    /// The log refuses one of the events.
    #[error(transparent)]
    Append(#[from] AppendError),
    /// A view cannot take the events.
    #[error("it would break the view `{}`: {}", .0.view, .0.error)]
    Breaks(Box<Breakage>),
}

impl EventStore for Log {
    fn takes_several_streams(&self) -> bool {
        true
    }

    fn version(&self, stream: &str) -> u64 {
        Self::version(self, stream)
    }

    fn stream(&self, stream: &str) -> Vec<Event<'_>> {
        Self::stream(self, stream).collect()
    }

    fn stream_after(&self, stream: &str, version: u64) -> Option<Vec<Event<'_>>> {
        Some(Self::stream_after(self, stream, version))
    }

    fn events_named(&self, stream: &str, _: &str, key: &str) -> Option<Vec<Event<'_>>> {
        Some(self.stream_events_named(stream, key))
    }

    fn stream_mark(&self, stream: &str, version: u64) -> Option<StreamMark> {
        Self::stream_mark(self, stream, version)
    }

    fn append_all(
        &mut self,
        epoch: Epoch,
        expected_version: u64,
        events: &[NewEvent],
    ) -> Result<Vec<Position>, StoreError> {
        self.check_version(expected_version, events)?;
        let head = self.head();
        let appended: Result<_, _> = events.iter().map(|event| self.append(epoch, event)).collect();
        appended.map_err(|error| {
            self.truncate(head);
            StoreError::Append(error)
        })
    }

    fn has_event(&mut self, source: &str, id: &str) -> bool {
        self.recognised(source, id).is_some()
    }

    fn receipt(&self, key: &str) -> Option<Receipt> {
        self.receipts().get(key).cloned()
    }

    fn keep_receipt(&mut self, receipt: Receipt) -> Option<Receipt> {
        Self::keep_receipt(self, receipt);
        None
    }
}

impl EventStore for Engine {
    fn takes_several_streams(&self) -> bool {
        true
    }

    fn version(&self, stream: &str) -> u64 {
        self.log().version(stream)
    }

    fn stream(&self, stream: &str) -> Vec<Event<'_>> {
        self.log().stream(stream).collect()
    }

    fn stream_after(&self, stream: &str, version: u64) -> Option<Vec<Event<'_>>> {
        Some(self.log().stream_after(stream, version))
    }

    fn events_named(&self, stream: &str, _: &str, key: &str) -> Option<Vec<Event<'_>>> {
        Some(self.log().stream_events_named(stream, key))
    }

    fn stream_mark(&self, stream: &str, version: u64) -> Option<StreamMark> {
        self.upcast_mark(stream, version)
    }

    fn append_all(
        &mut self,
        epoch: Epoch,
        expected_version: u64,
        events: &[NewEvent],
    ) -> Result<Vec<Position>, StoreError> {
        UserStore::new(self, None).append_all(epoch, expected_version, events)
    }

    fn row(&self, view: &str, key: &[Value]) -> RowAnswer {
        if self.position() != self.head() {
            return Err(IN_THE_PAST.into());
        }
        self.row_with(view, key).map_err(|error| error.to_string())
    }

    fn rows(&self, range: &RowRange) -> Result<Vec<FoundRow>, LookupError> {
        if self.position() != self.head() {
            return Err(LookupError::Unavailable(IN_THE_PAST));
        }
        (range.scan)(self, range)
    }

    fn upcast(&self, event: &Event<'_>) -> Result<Option<Draft>, UpcastError> {
        let converted = self.upcast_event(event)?;
        Ok(converted.map(|it| Draft { event_type: it.event_type.into(), data: it.data }))
    }

    fn upcast_types(&self, event_type: &str) -> Vec<String> {
        self.upcast_targets(event_type).into_iter().map(Into::into).collect()
    }

    fn has_event(&mut self, source: &str, id: &str) -> bool {
        self.log_mut().has_event(source, id)
    }

    fn receipt(&self, key: &str) -> Option<Receipt> {
        EventStore::receipt(self.log(), key)
    }

    fn keep_receipt(&mut self, receipt: Receipt) -> Option<Receipt> {
        EventStore::keep_receipt(self.log_mut(), receipt)
    }
}

/// An engine whose new events get the name of a user.
pub(super) struct UserStore<'a> {
    engine: &'a mut Engine,
    user: Option<&'a str>,
    /// The critical views, if the events are to be [checked](Engine::check_appended).
    pub(super) critical_views: Option<&'a [&'a str]>,
    has_read: Cell<bool>,
}

impl<'a> UserStore<'a> {
    pub(crate) const fn new(engine: &'a mut Engine, user: Option<&'a str>) -> Self {
        Self { engine, user, critical_views: None, has_read: Cell::new(false) }
    }

    pub(super) const fn log(&self) -> &Log {
        self.engine.log()
    }

    pub(super) fn read_views(&self) -> &Engine {
        self.has_read.set(true);
        self.engine
    }

    /// Runs a decision. If it needs rows while the views show the past, it is run again at the head.
    pub(super) fn decide<T>(
        engine: &'a mut Engine,
        user: Option<&'a str>,
        mut decide: impl FnMut(&mut Self) -> T,
    ) -> T {
        let playhead = engine.position();
        let head = engine.head();
        let mut store = Self::new(engine, user);
        let decided = decide(&mut store);
        if playhead == head || !store.has_read.get() {
            return decided;
        }
        store.engine.seek(head);
        let decided = decide(&mut store);
        store.engine.seek(playhead);
        decided
    }
}

impl EventStore for UserStore<'_> {
    fn lacks_earlier_events(&self) -> bool {
        self.log().lacks_earlier_events()
    }

    fn takes_several_streams(&self) -> bool {
        true
    }

    fn version(&self, stream: &str) -> u64 {
        self.engine.version(stream)
    }

    fn stream(&self, stream: &str) -> Vec<Event<'_>> {
        self.engine.stream(stream)
    }

    fn stream_after(&self, stream: &str, version: u64) -> Option<Vec<Event<'_>>> {
        self.engine.stream_after(stream, version)
    }

    fn events_named(&self, stream: &str, source: &str, key: &str) -> Option<Vec<Event<'_>>> {
        self.engine.events_named(stream, source, key)
    }

    fn stream_mark(&self, stream: &str, version: u64) -> Option<StreamMark> {
        self.engine.stream_mark(stream, version)
    }

    fn append_all(
        &mut self,
        epoch: Epoch,
        expected_version: u64,
        events: &[NewEvent],
    ) -> Result<Vec<Position>, StoreError> {
        self.check_version(expected_version, events)?;
        let head = self.engine.head();
        let mut append = || {
            let appended = events.iter().map(|it| self.engine.append_by(epoch, it, self.user));
            let positions: Vec<_> = appended.collect::<Result<_, _>>()?;
            let Some(critical) = self.critical_views else { return Ok(positions) };
            let breakage = self.engine.check_appended(head, critical)?;
            breakage.map_or(Ok(positions), |it| Err(StoreError::Breaks(it.into())))
        };
        append().inspect_err(|_| self.engine.rewind(head))
    }

    fn has_event(&mut self, source: &str, id: &str) -> bool {
        self.engine.has_event(source, id)
    }

    fn views(&self) -> Option<&Engine> {
        Some(self.read_views())
    }

    fn upcast(&self, event: &Event<'_>) -> Result<Option<Draft>, UpcastError> {
        EventStore::upcast(&*self.engine, event)
    }

    fn upcast_types(&self, event_type: &str) -> Vec<String> {
        self.engine.upcast_types(event_type)
    }

    fn receipt(&self, key: &str) -> Option<Receipt> {
        self.engine.receipt(key)
    }

    fn keep_receipt(&mut self, receipt: Receipt) -> Option<Receipt> {
        self.engine.keep_receipt(receipt)
    }
}
