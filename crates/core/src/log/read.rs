//! Reads events from a log.

use alloc::borrow::Cow;
use alloc::string::{String, ToString as _};
use core::ops::Range;

use super::{EnvelopeRole, FieldAutomaton, Log};
use crate::encoding::json::Json;
use crate::{Epoch, Event, Position, Timestamp};

/// The room with which the text of a record begins. Growing to it from nothing would take longer than the writing.
const USUAL_RECORD_BYTES: usize = 256;

/// Buffers for the texts of an event. They are reused from event to event.
#[derive(Debug, Clone, Default)]
pub(crate) struct EventText {
    pub(super) raw: String,
    pub(super) id: String,
    /// The range of the data in the record. It is empty if there is none.
    pub(super) data: Range<usize>,
}

impl EventText {
    /// Returns the data of the event.
    pub(super) fn data(&self) -> &str {
        self.raw.get(self.data.clone()).filter(|data| !data.is_empty()).unwrap_or(Json::NULL.text())
    }
}

/// The parts of an event that do not need buffers.
struct EventEnvelope<'a> {
    epoch: Epoch,
    version: u64,
    source: &'a str,
    event_type: &'a str,
    subject: &'a str,
    time: Option<Timestamp>,
}

impl<'a> EventEnvelope<'a> {
    fn event(self, position: Position, [id, data, raw]: [Cow<'a, str>; 3]) -> Event<'a> {
        let Self { epoch, version, source, event_type, subject, time } = self;
        Event { position, epoch, version, id, source, event_type, subject, time, data, raw }
    }
}

impl Log {
    /// Returns the names of the streams from a code on.
    pub(crate) fn subject_names(&self, first: u32) -> impl Iterator<Item = &str> {
        (first..).take(self.subjects.len() - first as usize).map(|code| self.subject_name(code))
    }

    /// Returns the event at `position`, if it is kept.
    pub fn get(&self, position: Position) -> Option<Event<'_>> {
        let mut text = EventText::default();
        let rest = self.unpack(position, &mut text)?;
        let data = text.data().to_string();
        Some(rest.event(position, [text.id, data, text.raw].map(Cow::Owned)))
    }

    /// Returns the time of the event at `position`, if it is kept and has one. The texts of the
    /// event are not assembled.
    pub fn time(&self, position: Position) -> Option<Timestamp> {
        let (segment, index) = self.segment_of(position)?;
        (index < segment.len()).then(|| segment.block.event(index).time(&self.automaton))?
    }

    /// Returns the position of the last event for which `is_before` is true, or [`Log::base`] if
    /// there is none. It must be true for all events up to some position and false for all later
    /// ones. The search reads only a few events.
    ///
    /// ```
    /// use everview::engine::Log;
    /// use everview::Position;
    ///
    /// assert_eq!(Log::new().partition_point(|event| &*event.id < "b"), Position::START);
    /// ```
    pub fn partition_point(&self, is_before: impl Fn(&Event<'_>) -> bool) -> Position {
        let mut first = self.base.get();
        let mut last = self.head().get();
        while first < last {
            let middle = Position::new(first + (last - first).div_ceil(2));
            if self.get(middle).is_some_and(|event| is_before(&event)) {
                first = middle.get();
            } else {
                last = middle.get() - 1;
            }
        }
        Position::new(first)
    }

    /// Returns the event at `position`. Its texts are borrowed from `text`.
    pub(crate) fn read<'a>(
        &'a self,
        position: Position,
        text: &'a mut EventText,
    ) -> Option<Event<'a>> {
        let rest = self.unpack(position, text)?;
        Some(rest.event(position, [&*text.id, text.data(), &text.raw].map(Cow::Borrowed)))
    }

    fn unpack(&self, position: Position, into: &mut EventText) -> Option<EventEnvelope<'_>> {
        let index = self.index(position)?;
        let (segment, within) = self.segment_at(index)?;
        let entry = *segment.entries.get(within)?;
        let event = segment.block.event(within);
        into.raw.clear();
        into.raw.reserve(USUAL_RECORD_BYTES);
        into.data = event.write_record(&self.automaton, &mut into.raw);
        into.id.clear();
        event.name(EnvelopeRole::Id).write_name(&mut into.id);
        Some(EventEnvelope {
            epoch: self.epoch_of(index),
            version: self.version_of(entry),
            source: self.sources.name(self.sources.code(&event.name(EnvelopeRole::Source).name())?),
            event_type: self.types.name(segment.type_code(within)),
            subject: self.subjects.name(entry.subject),
            time: event.time(&self.automaton),
        })
    }

    pub(crate) fn automaton(&self) -> &FieldAutomaton {
        &self.automaton
    }
}
