//! Takes the views back to a position of the log and on from there, for a task that must see each event.

use everview_core::{Engine, NewEvent, Position};
use everview_sync::wire::{EventStamp, transaction};

use super::{FoldError, LogEngine};
use crate::log::LogReader;

/// The number of later events of a stream among which a concurrent one is sought.
const MAX_SEARCHED: usize = 64;

/// The views while a task moves them. They return to the head before anybody else sees them.
pub(crate) struct RewoundViews<'a> {
    pub(super) views: &'a mut LogEngine,
    pub(super) log: &'a mut dyn LogReader,
    /// The head of the engine before the task.
    pub(crate) head: Position,
    /// True if the engine sorts events of two regions, so that its positions are not the log's.
    pub(super) is_merged: bool,
}

impl RewoundViews<'_> {
    pub(crate) const fn engine(&mut self) -> &mut Engine {
        &mut self.views.engine
    }

    /// Returns the event at a position of the log, without its data, and whether a transaction ends
    /// with it.
    pub(crate) fn event(&mut self, position: Position) -> Result<(NewEvent, bool), FoldError> {
        let is_end = |json: &str| position == self.head || transaction::is_end(json);
        let event = if self.is_merged {
            let records = self.log.read(position.previous(), 1);
            let record = records.ok().and_then(|mut records| records.pop());
            record.and_then(|record| Some((record.event().ok()?, is_end(&record.json))))
        } else {
            self.views.engine.log().get(position).map(|event| {
                let envelope = NewEvent {
                    id: event.id.into_owned(),
                    event_type: event.event_type.into(),
                    subject: event.subject.into(),
                    time: event.time,
                    source: event.source.into(),
                    data: String::new(),
                    attributes: Vec::new(),
                };
                (envelope, is_end(&event.raw))
            })
        };
        event.ok_or(FoldError::UnreadableEvent(position))
    }

    /// Returns the first event of the same stream and type that the other region wrote without knowing
    /// the one at a position, and that arrived after it. The other region had these two in the other order.
    pub(crate) fn concurrent_twin(&mut self, position: Position) -> Option<NewEvent> {
        let record =
            self.is_merged.then(|| self.log.read(position.previous(), 1).ok()?.pop())??;
        let (event, stamp) = (record.event().ok()?, EventStamp::of(&record.json)?);
        let later = self.log.stream(&event.subject, position, MAX_SEARCHED).ok()?;
        let concurrent = later.iter().filter(|record| {
            EventStamp::of(&record.json).is_some_and(|other| {
                other.region != stamp.region && other.seen < stamp.time && stamp.seen < other.time
            })
        });
        concurrent.filter_map(|it| it.event().ok()).find(|it| it.event_type == event.event_type)
    }

    /// Shows the views as they were when the log ended at a position.
    pub(crate) fn go_to(&mut self, position: Position) -> Result<(), FoldError> {
        if self.is_merged {
            self.views.end_at(self.log, position)?;
        }
        self.views.engine.seek(position);
        let found = self.views.engine.position();
        if found == position {
            return Ok(());
        }
        Err(FoldError::WrongPosition { expected: position, found })
    }
}
