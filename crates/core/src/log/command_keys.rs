//! Finds the events that carry the idempotency key of a command.
//!
//! An event carries a key in its attribute `commandKey`, or else in its id: that is the key itself,
//! or `command/KEY/` with a number.

use alloc::borrow::Cow;
use alloc::vec;
use alloc::vec::Vec;
use core::iter::successors;
use core::ptr;

use super::block::{AttributePlace, BlockEvent, EventLayout};
use super::deduplication::id_hash;
use super::{EnvelopeRole, EventIndex, FieldValue, Log, index_of};
use crate::{Event, Position};

/// The attribute in which a backend names the command that has caused an event.
pub const KEY_ATTRIBUTE: &str = "commandKey";

/// The number of keys that a lookup links. It compares the hashes of the others, so none has to wait for all.
const LINK_STEP: usize = if cfg!(test) { 8 } else { 1 << 14 };

/// The number of layouts in a block for which the place of the key is remembered.
const MAX_KNOWN_LAYOUTS: usize = 16;

/// A list of keys that grows and shrinks at its end. Those of one bucket are linked, so a key that many events carry
/// slows down no other.
#[derive(Debug, Default)]
pub(super) struct KeyIndex {
    hashes: Vec<u32>,
    /// For each of the first keys, the one before it in its bucket.
    links: Vec<Option<EventIndex>>,
    /// The last linked key of each bucket. Their number is a power of two.
    buckets: Vec<Option<EventIndex>>,
}

impl KeyIndex {
    pub(super) fn push(&mut self, key: FieldValue<'_>) {
        self.hashes.push(hash(key));
    }

    pub(super) fn truncate(&mut self, len: usize) {
        while len < self.links.len() {
            let bucket = self.bucket_of(self.hashes[self.links.len() - 1]);
            self.buckets[bucket] = self.links.pop().flatten();
        }
        self.hashes.truncate(len);
    }

    /// Returns the indexes that may have a key, in ascending order.
    pub(super) fn candidates(&mut self, key: &str) -> Vec<usize> {
        self.link_some();
        let wanted = hash(FieldValue::Text(key.as_bytes()));
        let at = |index: EventIndex| index.get() as usize - 1;
        let last = self.buckets[self.bucket_of(wanted)].map(at);
        let linked = successors(last, |index| self.links[*index].map(at));
        let all = (self.links.len()..self.hashes.len()).rev().chain(linked);
        let mut indexes: Vec<_> = all.filter(|index| self.hashes[*index] == wanted).collect();
        indexes.reverse();
        indexes
    }

    fn link_some(&mut self) {
        if self.buckets.len() <= self.hashes.len() / 2 {
            self.buckets = vec![None; self.hashes.len().next_power_of_two()];
            self.links.clear();
        }
        for index in (self.links.len()..self.hashes.len()).take(LINK_STEP) {
            let bucket = self.bucket_of(self.hashes[index]);
            self.links.push(self.buckets[bucket].replace(index_of(index + 1)));
        }
    }

    const fn bucket_of(&self, hash: u32) -> usize {
        hash as usize & (self.buckets.len() - 1)
    }
}

fn hash(key: FieldValue<'_>) -> u32 {
    (id_hash(0, key) >> 32) as u32
}

/// Returns the key of an event without assembling its record, if the block has that key as a plain value.
fn key_in_block(event: BlockEvent<'_>, place: AttributePlace) -> Option<FieldValue<'_>> {
    match place {
        AttributePlace::InRecord => return None,
        AttributePlace::Absent => {}
        AttributePlace::Value(offset) => match event.value(offset) {
            key @ (FieldValue::Text([_, ..]) | FieldValue::Uuid(_)) => return Some(key),
            other if !other.is_null() => return None,
            _ => {}
        },
    }
    key_of_id(event.name(EnvelopeRole::Id))
}

/// Returns the key that an id in a block carries, unless the id has to be unescaped for that.
pub(super) fn key_of_id(id: FieldValue<'_>) -> Option<FieldValue<'_>> {
    match id {
        FieldValue::Text(text) => {
            Some(FieldValue::Text(key_in_id(str::from_utf8(text).ok()?).as_bytes()))
        }
        FieldValue::Uuid(_) | FieldValue::Integer(_) => Some(id),
        _ => None,
    }
}

/// Returns the key that an id carries.
pub(super) fn key_in_id(id: &str) -> &str {
    let numbered = id.strip_prefix("command/").and_then(|rest| rest.rsplit_once('/'));
    numbered.map_or(id, |(key, _)| key)
}

impl Event<'_> {
    /// Returns the attribute `commandKey`, unless it is empty.
    #[doc(hidden)]
    pub fn command_key(&self) -> Option<Cow<'_, str>> {
        // Most logs have no such attribute, and need not be parsed.
        let record = self.raw.contains(KEY_ATTRIBUTE).then(|| self.record())?;
        record.get(KEY_ATTRIBUTE)?.as_str().filter(|key| !key.is_empty())
    }

    fn carried_key(&self) -> Cow<'_, str> {
        self.command_key().unwrap_or_else(|| key_in_id(&self.id).into())
    }
}

impl Log {
    /// Returns the events up to a position that carry a key, in any stream. It first indexes all new events.
    #[doc(hidden)]
    pub fn events_with_key(&self, key: &str, last: Position) -> Vec<Event<'_>> {
        self.index_keys(usize::MAX);
        let indexes = self.indexes.0.borrow_mut().keys.candidates(key);
        let events = indexes.into_iter().filter_map(|index| self.get(self.position_of(index)));
        events.filter(|event| event.position <= last && event.carried_key() == key).collect()
    }

    /// Indexes the keys of up to so many further events, so that [`Log::events_with_key`] has less to do.
    #[doc(hidden)]
    pub fn index_keys(&self, max_events: usize) {
        let keys = &mut self.indexes.0.borrow_mut().keys;
        let end = self.len.min(keys.hashes.len().saturating_add(max_events));
        while keys.hashes.len() < end
            && let Some((segment, first)) = self.segment_at(keys.hashes.len())
            && first < segment.len()
        {
            let mut places: Vec<(&EventLayout, AttributePlace)> = Vec::new();
            for within in (first..segment.len()).take(end - keys.hashes.len()) {
                let event = segment.block.event(within);
                let known = places.iter().find(|(layout, _)| ptr::eq(*layout, event.layout));
                let place = if let Some((_, place)) = known {
                    *place
                } else {
                    let place = event.find_attribute(&self.automaton, KEY_ATTRIBUTE);
                    places.truncate(MAX_KNOWN_LAYOUTS);
                    places.push((event.layout, place));
                    place
                };
                if let Some(key) = key_in_block(event, place) {
                    keys.push(key);
                } else {
                    let event = self.get(self.position_of(keys.hashes.len()));
                    let key = event.as_ref().map_or_default(Event::carried_key);
                    keys.push(FieldValue::Text(key.as_bytes()));
                }
            }
        }
    }

    fn position_of(&self, index: usize) -> Position {
        Position::new(self.base.get() + index as u64 + 1)
    }
}
