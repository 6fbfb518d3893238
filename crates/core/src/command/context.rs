//! The circumstances of a command: its stream, its time, its metadata and the views.

use alloc::borrow::Cow;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;
use core::fmt;
use core::panic::{RefUnwindSafe, UnwindSafe};
use core::sync::atomic::{AtomicBool, Ordering};

use everview_thread::LocalRef;

use super::row_reads::{OTHER_THREAD, RowReads};
use super::{Command, DispatchError, Draft, EventStore, FoundRow, RowRange};
use crate::encoding::json::Json;
use crate::{Engine, Event, Timestamp, UpcastError, Value};

/// The circumstances in which a command is decided.
///
/// It is `Send` and `Sync` on Unix, on Windows and in browsers. An engine is neither, so
/// [`Context::row`] and [`Context::upcast`] work only on the thread that got the context. If
/// another one calls them, the command is [`DispatchError::Undecided`].
#[derive(Clone, Copy)]
pub struct Context<'a> {
    /// The name of the stream.
    pub stream: &'a str,
    /// The time of the command, which its events get too.
    pub time: Timestamp,
    /// The events of the stream so far. A decider that keeps a state may get only the last ones
    /// ([`AnyDecider::folded`](super::AnyDecider::folded)).
    pub events: &'a [Event<'a>],
    /// The number of the stream's events before `events`.
    pub(super) skipped: u64,
    pub(super) metadata: &'a [(String, String)],
    pub(super) log: Option<LocalRef<'a, dyn EventStore + 'a>>,
    /// None outside a bus.
    pub(super) row_reads: Option<LocalRef<'a, RowReads>>,
    /// The part of `row_reads` that other threads can reach.
    pub(super) is_off_thread: Option<&'a AtomicBool>,
}

// A context only reads the log, so a panic leaves no change of it half done.
impl UnwindSafe for Context<'_> {}
impl RefUnwindSafe for Context<'_> {}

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
        Self {
            stream,
            time,
            events: &[],
            skipped: 0,
            metadata: &[],
            log: None,
            row_reads: None,
            is_off_thread: None,
        }
    }

    /// Returns the context with this metadata, as names and values.
    pub const fn with_metadata(self, metadata: &'a [(String, String)]) -> Self {
        Self { metadata, ..self }
    }

    /// Returns a value of the command's metadata. A node sets `identity` to the name of the
    /// sender's key or token, and `role` to their role.
    pub fn metadata(&self, name: &str) -> Option<&'a str> {
        self.metadata.iter().rfind(|(known, _)| known == name).map(|(_, value)| value.as_str())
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
        Self { log: Some(LocalRef::new(engine, engine.log().thread)), ..self }
    }

    /// Returns the number of events in the stream.
    pub const fn version(&self) -> u64 {
        self.skipped + self.events.len() as u64
    }

    /// Returns the row of a view that has this key, after all events before the command. No other
    /// event can come between, so a rule like "this name is taken" holds under races.
    ///
    /// If the row cannot be read, as when there is no such view or the row is
    /// [stale](Engine::stale_row), this returns none, and the command
    /// is [`DispatchError::Undecided`] whatever the decider returns.
    ///
    /// ```
    /// use everview_core::command::Context;
    /// use everview_core::{Timestamp, Value};
    ///
    /// fn may_comment(context: &Context<'_>, project: &str) -> bool {
    ///     let Some(user) = context.metadata("identity") else { return false };
    ///     context.row("members", &[Value::text(project), Value::text(user)]).is_some()
    /// }
    /// assert!(!may_comment(&Context::new("issue-1", Timestamp::from_millis(0)), "web"));
    /// ```
    pub fn row(&self, view: &str, key: &[Value]) -> Option<FoundRow> {
        self.row_reads().unwrap_or(&RowReads::default()).row(self.log()?, view, key)
    }

    /// Returns the rows of a range, with the guarantees of [`Context::row`]. If there are more than
    /// 1,000, this returns none of them, and the command is undecided.
    pub fn rows(&self, range: &RowRange) -> Vec<FoundRow> {
        let Some(log) = self.log() else { return Vec::new() };
        self.row_reads().unwrap_or(&RowReads::default()).rows(log, range)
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
        if let Some(row_reads) = self.row_reads() {
            row_reads.hint.get_or_init(|| hint);
        }
    }

    /// Returns the type and data that upcasters give an event, or none if no upcaster applies.
    ///
    /// # Errors
    ///
    /// Returns [`DispatchError::UnreadableEvent`] if an upcaster refuses the event, or on another
    /// thread.
    pub fn upcast(&self, event: &Event<'_>) -> Result<Option<Draft>, DispatchError> {
        if self.log.is_some() && self.log().is_none() {
            return Err(unreadable(event, &OTHER_THREAD));
        }
        self.run_upcasters(event).map_err(|error| unreadable(event, &error))
    }

    pub(super) fn run_upcasters(&self, event: &Event<'_>) -> Result<Option<Draft>, UpcastError> {
        self.log().map_or(Ok(None), |log| log.upcast(event))
    }

    /// Returns true if the log can be read on this thread.
    pub(super) fn has_log_here(&self) -> bool {
        self.log.is_some_and(|log| log.get().is_some())
    }

    /// Returns true if upcasters may give an event one of these types in the end.
    pub(super) fn may_upcast_to(&self, event: &Event<'_>, types: &[&str]) -> bool {
        let ends = self.log().map(|log| log.upcast_types(event.event_type)).unwrap_or_default();
        ends.iter().any(|end| types.contains(&end.as_str()))
    }

    /// Returns the log. On another thread it returns none, and flags the attempt for the bus.
    fn log(&self) -> Option<&'a dyn EventStore> {
        let log = self.log?.get();
        if let (None, Some(is_off_thread)) = (log, self.is_off_thread) {
            is_off_thread.store(true, Ordering::Relaxed);
        }
        log
    }

    /// Returns the engine with the views, if the log has it on this thread.
    #[cfg(feature = "serde")]
    pub(crate) fn engine(&self) -> Option<&'a Engine> {
        self.log()?.views()
    }

    /// Makes the command undecided, whatever its decider returns.
    #[cfg(feature = "serde")]
    pub(crate) fn leave_undecided(&self, problem: String) {
        if let Some(row_reads) = self.row_reads() {
            row_reads.failure.get_or_init(|| problem);
        }
    }

    pub(super) fn row_reads(&self) -> Option<&'a RowReads> {
        self.row_reads?.get()
    }

    /// Returns the context for a caller that knows only the events: that of the last one.
    pub(crate) fn after(events: &'a [Event<'a>]) -> Self {
        let stream = events.last().map_or("", |event| event.subject);
        let time = events.last().and_then(|event| event.time);
        Self { events, ..Self::new(stream, time.unwrap_or(Timestamp::from_millis(0))) }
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

/// A command with metadata, such as who sent it. Its decider sees the metadata. A node stores only
/// `identity`, with the events.
#[derive(Debug, Clone, PartialEq, Eq)]
#[must_use = "a command does nothing until it is dispatched"]
pub struct Envelope {
    /// The command.
    pub command: Command,
    pub(super) metadata: Vec<(String, String)>,
}

impl Envelope {
    /// Returns the command with one more value of metadata.
    pub fn metadata(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.metadata.push((name.into(), value.into()));
        self
    }

    /// Returns the metadata `identity`: the name of the sender's key or token.
    pub fn identity(&self) -> Option<&str> {
        self.metadata.iter().rfind(|(name, _)| name == "identity").map(|(_, value)| value.as_str())
    }
}

impl From<Command> for Envelope {
    fn from(command: Command) -> Self {
        Self { command, metadata: Vec::new() }
    }
}
