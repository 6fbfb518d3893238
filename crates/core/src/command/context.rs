//! The circumstances of a command: its stream, its time, its metadata and the views.

use alloc::borrow::Cow;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::fmt;

use super::row_reads::RowReads;
use super::stream_events::check_whole;
use super::{DispatchError, Draft, EventStore, FoundRow, RowRange, StreamEvents, StreamMark};
use crate::encoding::json::Json;
use crate::{Engine, Event, Timestamp, UpcastError, Value};

/// A decider's inputs beside its state: the stream, the time, the sender and the rows of views.
///
#[cfg_attr(not(doctest), doc = include_str!("../../docs/context.md"))]
#[derive(Clone, Copy)]
pub struct Context<'a> {
    /// The name of the stream.
    pub stream: &'a str,
    /// The time of the command, which its events get too.
    pub time: Timestamp,
    /// The events of the stream so far. Reading them takes the longer, the longer the stream is, so decide from
    /// the state where you can.
    pub events: &'a StreamEvents<'a>,
    pub(super) metadata: &'a [(String, String)],
    pub(super) log: Option<&'a dyn EventStore>,
    /// None outside a bus.
    pub(super) row_reads: Option<&'a RowReads>,
}

impl fmt::Debug for Context<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Context")
            .field("stream", &self.stream)
            .field("time", &self.time)
            .field("events", &self.events)
            .field("metadata", &self.metadata)
            .finish_non_exhaustive()
    }
}

impl<'a> Context<'a> {
    /// Creates a context without events and metadata, as for a test of rules.
    pub const fn new(stream: &'a str, time: Timestamp) -> Self {
        let events = &const { StreamEvents::new(&[]) };
        Self { stream, time, events, metadata: &[], log: None, row_reads: None }
    }

    /// Returns the context with this metadata, as names and values.
    pub const fn with_metadata(self, metadata: &'a [(String, String)]) -> Self {
        Self { metadata, ..self }
    }

    /// Returns a value of the command's metadata. A node sets `identity` to the name of the
    /// sender's key or token, and `role` to their role.
    pub fn metadata(&self, name: &str) -> Option<&'a str> {
        super::last_value(self.metadata, name)
    }

    /// Returns the groups of an end user before the command. A node sets them as the metadata `groups`,
    /// a JSON list.
    pub fn groups(&self) -> impl Iterator<Item = Cow<'a, str>> + use<'a> {
        self.json("groups").into_iter().flat_map(Json::elements).filter_map(Json::as_str)
    }

    /// Returns a claim of the sender's token. A node sets those that its access file names as the
    /// metadata `claims`, a JSON object.
    pub fn claim(&self, name: &str) -> Option<Json<'a>> {
        self.json("claims")?.get(name)
    }

    fn json(&self, name: &str) -> Option<Json<'a>> {
        Json::parse(self.metadata(name)?).ok()
    }

    /// Returns the context with the rows and upcasters of an engine, as for a test of rules.
    pub const fn with_views(self, engine: &'a Engine) -> Self {
        Self { log: Some(engine), ..self }
    }

    /// Returns the number of events in the stream.
    pub fn version(&self) -> u64 {
        self.events.version()
    }

    /// Returns the events of the stream after a version, for a decider that has cached the state at that version.
    ///
    /// # Errors
    ///
    /// Returns [`DispatchError::IncompleteStream`] if the log lacks some.
    #[doc(hidden)]
    pub fn events_after(&self, version: u64) -> Result<&'a [Event<'a>], DispatchError> {
        let events = self.events.after(version);
        check_whole(self.stream, events.len(), self.version().saturating_sub(version))?;
        Ok(events)
    }

    /// Returns true if the stream may have had earlier events, for which a state stands in the log.
    #[doc(hidden)]
    pub fn lacks_earlier_events(&self) -> bool {
        self.log.is_some_and(super::EventStore::lacks_earlier_events)
    }

    /// Returns the mark of the stream at a version. A state that was cached there holds while the mark is the same.
    #[doc(hidden)]
    pub fn mark(&self, version: u64) -> Option<StreamMark> {
        self.events.mark(version)
    }

    /// Returns the row of a view that has this key, after all events before the command. No other
    /// event can come between, so a rule like "this name is taken" holds under races.
    ///
    /// If the row cannot be read, as when there is no such view or the row is
    /// [stale](Engine::stale_row), this returns none, and the command
    /// is [`DispatchError::Undecided`] whatever the decider returns.
    ///
    /// ```
    /// use everview::Context;
    /// use everview::values::{Timestamp, Value};
    ///
    /// fn may_comment(context: &Context<'_>, project: &str) -> bool {
    ///     let Some(user) = context.metadata("identity") else { return false };
    ///     context.row("members", &[Value::text(project), Value::text(user)]).is_some()
    /// }
    /// assert!(!may_comment(&Context::new("issue-1", Timestamp::from_millis(0)), "web"));
    /// ```
    pub fn row(&self, view: &str, key: &[Value]) -> Option<FoundRow> {
        self.row_reads.unwrap_or(&RowReads::default()).row(self.log?, view, key)
    }

    /// Returns the rows of a range, with the guarantees of [`Context::row`]. If there are more than
    /// 1,000, this returns none of them, and the command is undecided.
    pub fn rows(&self, range: &RowRange) -> Vec<FoundRow> {
        let Some(log) = self.log else { return Vec::new() };
        self.row_reads.unwrap_or(&RowReads::default()).rows(log, range)
    }

    /// Returns the rows for a lookup by rules in TypeScript: a key as a JSON list, or a
    /// range. Returns none for anything else.
    #[doc(hidden)]
    pub fn rows_for_json(&self, view: &str, question: &str) -> Option<Vec<FoundRow>> {
        let json = Json::parse(question).ok()?;
        if question.starts_with('{') {
            return Some(self.rows(&RowRange::from_json(view, json)?));
        }
        let key: Option<Vec<_>> = json.elements().map(Value::from_json).collect();
        Some(self.row(view, &key?).into_iter().collect())
    }

    /// Adds a hint to the error that the command gets if a row cannot be read.
    #[doc(hidden)]
    pub fn set_read_hint(&self, hint: String) {
        if let Some(row_reads) = self.row_reads {
            row_reads.hint.get_or_init(|| hint);
        }
    }

    /// Returns the type and data that upcasters give an event, or none if no upcaster applies.
    ///
    /// # Errors
    ///
    /// Returns [`DispatchError::UnreadableEvent`] if an upcaster refuses the event.
    pub fn upcast(&self, event: &Event<'_>) -> Result<Option<Draft>, DispatchError> {
        self.run_upcasters(event).map_err(|error| unreadable(event, &error))
    }

    pub(super) fn run_upcasters(&self, event: &Event<'_>) -> Result<Option<Draft>, UpcastError> {
        self.log.map_or(Ok(None), |log| log.upcast(event))
    }

    /// Returns true if upcasters may give an event one of these types in the end.
    pub(super) fn may_upcast_to(&self, event: &Event<'_>, types: &[&str]) -> bool {
        let ends = self.log.map_or_default(|log| log.upcast_types(event.event_type));
        ends.iter().any(|end| types.contains(&end.as_str()))
    }

    /// Returns the engine with the views, if the log has it.
    #[cfg(feature = "serde")]
    pub(crate) fn engine(&self) -> Option<&'a Engine> {
        self.log?.views()
    }

    /// Makes the command undecided, whatever its decider returns.
    #[cfg(feature = "serde")]
    pub(crate) fn leave_undecided(&self, problem: String) {
        if let Some(row_reads) = self.row_reads {
            row_reads.failure.get_or_init(|| problem);
        }
    }
}

/// Returns the error for an event that a decider cannot read.
pub(super) fn unreadable(event: &Event<'_>, problem: &dyn fmt::Display) -> DispatchError {
    DispatchError::UnreadableEvent {
        position: event.position,
        event_type: event.event_type.into(),
        problem: problem.to_string(),
    }
}
