//! Indexes with which a command costs the same in a long stream as in a short one.
//!
//! A stream gets its index when a command first needs it, and each later use adds the new events. The log cuts
//! the indexes when it is truncated, so they never describe an event that is gone.

use alloc::vec::Vec;
use core::cell::RefCell;

use foldhash::fast::FixedState;
use hashbrown::HashMap;
use twox_hash::XxHash64;

use super::command_keys::{KeyIndex, key_in_id, key_of_id};
use super::{EnvelopeRole, EventText, FieldValue, Log};
use crate::encoding::json::Json;
use crate::{Event, Position, Timestamp};

/// Identifies the events of a stream up to a version, so that a state which has folded them can be used again.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct StreamMark {
    /// The position of the last of them.
    pub position: Position,
    /// A hash of their types, data and senders. It stays when a server confirms predicted events.
    pub content: u64,
    /// A hash of their whole records.
    pub records: u64,
}

impl StreamMark {
    fn after(self, event: &Event<'_>) -> Self {
        let hash = |seed: u64, text: &str| XxHash64::oneshot(seed, text.as_bytes());
        // An event without data, such as an action of Redux, has its content in its attributes.
        let data = if event.data == Json::NULL.text() { &event.raw } else { &event.data };
        let sender = event.caused_by().unwrap_or_default();
        let content = [event.event_type, data, &sender].into_iter().fold(self.content, hash);
        let time = event.time.map_or(0, Timestamp::micros).cast_unsigned();
        let records = hash(self.records ^ content ^ time, &event.raw);
        Self { position: event.position, content, records }
    }
}

/// The indexes of a log. A copy of the log begins without any.
#[derive(Debug, Default)]
pub(super) struct LazyIndexes(pub(super) RefCell<Indexes>);

impl Clone for LazyIndexes {
    fn clone(&self) -> Self {
        Self::default()
    }
}

#[derive(Debug, Default)]
pub(super) struct Indexes {
    /// The keys of the first events of the log.
    pub(super) keys: KeyIndex,
    /// The indexes of streams by their codes.
    streams: HashMap<u32, StreamIndex, FixedState>,
}

impl Indexes {
    /// Removes the event at a position, which is the last of its stream.
    pub(super) fn remove_last(&mut self, stream: u32, position: Position) {
        if let Some(index) = self.streams.get_mut(&stream)
            && index.positions.pop_if(|last| *last == position).is_some()
        {
            index.keys.truncate(index.positions.len());
            index.marks.truncate(index.positions.len());
        }
    }
}

/// The first events that the log has of a stream.
#[derive(Debug, Default)]
struct StreamIndex {
    positions: Vec<Position>,
    /// The key in the id of each.
    keys: KeyIndex,
    /// The mark after each. Marks need whole records, so they end at the last one that was asked for.
    marks: Vec<StreamMark>,
}

impl Log {
    /// Returns the events of a stream after a version. The time depends only on their number.
    pub(crate) fn stream_after(&self, stream: &str, version: u64) -> Vec<Event<'_>> {
        let count = usize::try_from(self.version(stream).saturating_sub(version));
        let positions = self.kept_positions(stream).take(count.unwrap_or(usize::MAX));
        let positions: Vec<_> = positions.collect();
        positions.into_iter().rev().filter_map(|it| self.keeper_of(it).get(it)).collect()
    }

    /// Returns the first events of a stream after a version. The time depends only on their number, once the stream
    /// has its index.
    #[doc(hidden)]
    pub fn stream_page(&self, stream: &str, version: u64, limit: usize) -> Vec<Event<'_>> {
        let later = usize::try_from(self.version(stream).saturating_sub(version));
        let mut events = Vec::new();
        self.with_index(stream, &mut |StreamIndex { positions, .. }| {
            let first = positions.len().saturating_sub(later.unwrap_or(usize::MAX));
            let page = positions[first..].iter().take(limit);
            events.extend(page.filter_map(|it| self.keeper_of(*it).get(*it)));
        });
        events
    }

    /// Returns the events of a stream whose id is a key, or `command/KEY/` with a number.
    #[doc(hidden)]
    pub fn stream_events_named(&self, stream: &str, key: &str) -> Vec<Event<'_>> {
        let mut events = Vec::new();
        self.with_index(stream, &mut |index| {
            let positions = index.keys.candidates(key).into_iter().map(|at| index.positions[at]);
            events.extend(positions.filter_map(|it| self.keeper_of(it).get(it)));
        });
        events.retain(|event| key_in_id(&event.id) == key);
        events
    }

    /// Returns the mark of a stream at a version. Returns none if the log lacks events of the stream.
    pub(crate) fn stream_mark(&self, stream: &str, version: u64) -> Option<StreamMark> {
        let Some(last) = version.checked_sub(1) else { return Some(StreamMark::default()) };
        let last = usize::try_from(last).ok()?;
        let mut found = None;
        self.with_index(stream, &mut |StreamIndex { positions, marks, .. }| {
            if positions.len() as u64 != self.version(stream) {
                return;
            }
            let mut text = EventText::default();
            for position in positions.get(marks.len()..=last).unwrap_or_default() {
                let event = self.keeper_of(*position).read(*position, &mut text);
                let Some(event) = event else { return };
                marks.push(marks.last().copied().unwrap_or_default().after(&event));
            }
            found = marks.get(last).copied();
        });
        found
    }

    /// Calls `read` with the complete index of a stream, if the log knows that stream.
    fn with_index(&self, stream: &str, read: &mut dyn FnMut(&mut StreamIndex)) {
        let Some(code) = self.subjects.code(stream) else { return };
        let streams = &mut self.indexes.0.borrow_mut().streams;
        let index = streams.entry(code).or_default();
        let last = index.positions.last().copied().unwrap_or_default();
        let known = index.positions.len();
        index.positions.extend(self.kept_positions(stream).take_while(|it| last < *it));
        index.positions[known..].reverse();
        for position in &index.positions[known..] {
            let found = self.keeper_of(*position).segment_of(*position);
            let found = found.as_ref().filter(|(segment, at)| *at < segment.len());
            let id = found.map(|(segment, at)| segment.block.event(*at).name(EnvelopeRole::Id));
            if let Some(key) = id.and_then(key_of_id) {
                index.keys.push(key);
            } else {
                let id = id.map_or_default(FieldValue::name);
                index.keys.push(FieldValue::Text(key_in_id(&id).as_bytes()));
            }
        }
        read(index);
    }

    /// Returns the positions of the events in [`Log::stream`], the latest first.
    fn kept_positions<'a>(&'a self, stream: &'a str) -> impl Iterator<Item = Position> {
        let earlier = self.earlier.iter().flat_map(move |it| it.stream_positions(stream));
        self.stream_positions(stream).chain(earlier)
    }

    /// Returns this log, or that of the events before its snapshot if a position is among these.
    fn keeper_of(&self, position: Position) -> &Self {
        self.earlier.as_deref().filter(|_| position <= self.base).unwrap_or(self)
    }
}

#[cfg(test)]
mod tests;
