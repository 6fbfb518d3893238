//! A log as it was at an earlier position, to decide commands from.

use alloc::borrow::Cow;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use super::store::{EventStore, StoreError};
use super::{Draft, FoundRow, LookupError, RowAnswer, RowRange};
use crate::encoding::json::Json;
use crate::{AppendError, Engine, Epoch, Event, Log, NewEvent, Position, UpcastError, Value};

/// A log as it was at a position. Events that are decided on are kept beside the log, which stays
/// unchanged. A fork can take them in ([`Edit::add`](crate::Edit::add)).
///
/// Give each command a key that no other command has. The ids of its events are then derived from
/// the key. Without one they are derived from the version of the stream, and later events of the
/// log may have the same ids.
///
/// ```
/// use everview_core::command::{EventStore, Past};
/// use everview::engine::{Epoch, Log};
/// use everview::{NewEvent, Position};
///
/// let event = |id: &str| NewEvent {
///     id: id.into(),
///     source: "/shop".into(),
///     event_type: "OrderPlaced".into(),
///     subject: "order-1".into(),
///     time: None,
///     data: "{}".into(),
///     attributes: Vec::new(),
/// };
/// let mut log = Log::new();
/// log.append(Epoch::new(1), &event("a"))?;
/// log.append(Epoch::new(1), &event("b"))?;
/// // A command bus does this with the events that a decider returns.
/// let mut past = Past::new(&log, Position::new(1));
/// past.append_all(Epoch::new(1), 1, &[event("what-if")])?;
/// assert_eq!(past.version("order-1"), 2);
/// assert_eq!(past.into_events(), [event("what-if")]);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Clone)]
pub struct Past<'a> {
    log: &'a Log,
    position: Position,
    decided: Vec<(Epoch, NewEvent)>,
    views: Option<&'a Engine>,
}

impl<'a> Past<'a> {
    /// Creates the log as it was at a position.
    pub const fn new(log: &'a Log, position: Position) -> Self {
        Self { log, position, decided: Vec::new(), views: None }
    }

    /// Returns the log with the upcasters and rows of an engine. Rows can be read while its playhead
    /// is at the position, and until events are decided on.
    pub fn with_views(self, engine: &'a Engine) -> Self {
        Self { views: Some(engine), ..self }
    }

    /// Returns the events that were decided on.
    pub fn into_events(self) -> Vec<NewEvent> {
        self.decided.into_iter().map(|(_, event)| event).collect()
    }

    /// Returns the number of events that the log has of a stream up to the position.
    fn logged(&self, stream: &str) -> u64 {
        let later =
            self.log.stream_positions(stream).take_while(|position| self.position < *position);
        self.log.version(stream) - later.count() as u64
    }

    fn current_views(&self) -> Result<&Engine, &'static str> {
        let views =
            self.views.filter(|it| it.position() == self.position && self.decided.is_empty());
        views.ok_or("the rows of that position are not at hand")
    }

    fn check(&self, events: &[NewEvent], event: &NewEvent) -> Result<(), AppendError> {
        Json::parse(&event.data)
            .map_err(|error| AppendError::InvalidData { id: event.id.clone(), error })?;
        let decided = self.decided.iter().map(|(_, decided)| decided).chain(events);
        let is_same = |other: &&NewEvent| other.id == event.id && other.source == event.source;
        if decided.filter(is_same).count() > 1 {
            let source_name = event.source.clone();
            let id = event.id.clone();
            return Err(AppendError::Duplicate { source_name, id });
        }
        Ok(())
    }
}

impl EventStore for Past<'_> {
    fn version(&self, stream: &str) -> u64 {
        let decided = self.decided.iter().filter(|(_, event)| event.subject == stream);
        self.logged(stream) + decided.count() as u64
    }

    fn stream(&self, stream: &str) -> Vec<Event<'_>> {
        let logged = self.log.stream(stream);
        let mut events: Vec<_> =
            logged.take_while(|event| event.position <= self.position).collect();
        let place = (self.position.get() + 1..).map(Position::new);
        let decided = place.zip(&self.decided).filter(|(_, (_, event))| event.subject == stream);
        for (version, (position, (epoch, event))) in (self.logged(stream) + 1..).zip(decided) {
            events.push(Event {
                position,
                epoch: *epoch,
                version,
                id: Cow::Borrowed(&event.id),
                source: &event.source,
                event_type: &event.event_type,
                subject: &event.subject,
                time: event.time,
                data: Cow::Borrowed(&event.data),
                raw: Cow::Owned(event.to_json()),
            });
        }
        events
    }

    fn append_all(
        &mut self,
        epoch: Epoch,
        expected_version: u64,
        events: &[NewEvent],
    ) -> Result<Vec<Position>, StoreError> {
        self.check_version(expected_version, events)?;
        for event in events {
            self.check(events, event)?;
        }
        let first = self.position.get() + self.decided.len() as u64 + 1;
        self.decided.extend(events.iter().map(|event| (epoch, event.clone())));
        Ok((first..).take(events.len()).map(Position::new).collect())
    }

    fn row(&self, view: &str, key: &[Value]) -> RowAnswer {
        self.current_views()?.row_with(view, key).map_err(|error| error.to_string())
    }

    fn rows(&self, range: &RowRange) -> Result<Vec<FoundRow>, LookupError> {
        (range.scan)(self.current_views().map_err(LookupError::Unavailable)?, range)
    }

    fn upcast(&self, event: &Event<'_>) -> Result<Option<Draft>, UpcastError> {
        self.views.map_or(Ok(None), |engine| EventStore::upcast(engine, event))
    }

    fn upcast_types(&self, event_type: &str) -> Vec<String> {
        self.views.map_or_default(|engine| engine.upcast_types(event_type))
    }

    fn has_event(&mut self, source: &str, id: &str) -> bool {
        let mut decided = self.decided.iter().map(|(_, event)| event);
        decided.any(|event| event.source == source && event.id == id)
            || self.log.find_event(source, id).is_some_and(|position| position <= self.position)
    }
}
