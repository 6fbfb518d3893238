//! Recognises an event that the log has already, by its source and id.
//!
//! For its own events, a log keeps a cheap 64-bit hash, and compares an event with the same hash in its block.
//! Evicted events and those from before a snapshot cannot be compared, so they have the 96-bit
//! [`EventKey`] instead. Both kinds count towards one window of latest events.

use alloc::vec::Vec;

use super::block::{FieldValue, Uuid, parse_integer};
use super::{DedupWindow, EnvelopeRole, EventKey, Log};
use crate::Position;
use crate::collections::hash_index::mix;
use crate::value::interner::hash_any;

/// Returns the hash of an id from the source with this seed. Equal ids have one hash, however they are stored.
#[expect(clippy::inline_always, reason = "a caller that has just read the value knows its kind")]
#[inline(always)]
pub(super) fn id_hash(seed: u64, id: FieldValue<'_>) -> u64 {
    let [first, second] = match id {
        FieldValue::Uuid(uuid) => uuid.0,
        FieldValue::Integer(number) => [number.cast_unsigned(), 0],
        FieldValue::Text(text) => words_of(text),
        other => words_of_any(other),
    };
    mix(mix(mix(first ^ seed).wrapping_add(second)))
}

#[inline(never)]
fn words_of_any(id: FieldValue<'_>) -> [u64; 2] {
    words_of(id.name().as_bytes())
}

#[inline(never)]
fn words_of(id: &[u8]) -> [u64; 2] {
    let uuid = || Some(Uuid::parse(id.try_into().ok()?)?.0);
    let integer = parse_integer(id).map(|number| [number.cast_unsigned(), 0]);
    integer.or_else(uuid).unwrap_or_else(|| [hash_any(id), 1])
}

impl Log {
    /// Returns the position of the event with this source and id. For an event from before the log, returns
    /// [`Log::base`]. Repeated calls complete the index, which [`Log::find_event`] cannot do.
    pub(crate) fn recognised(&mut self, source: &str, id: &str) -> Option<Position> {
        self.dedup.note_lookup();
        self.find_event(source, id)
    }

    /// Returns the position of an event like [`Log::recognised`].
    pub(crate) fn find_event(&self, source: &str, id: &str) -> Option<Position> {
        let seed = self.seeds[self.sources.code(source)? as usize];
        // An event that cannot be read any more is taken to be the same.
        let is_it = |back: usize| {
            let segment = self.segment_at(self.len - 1 - back);
            segment.filter(|(segment, index)| *index < segment.len()).is_none_or(
                |(segment, index)| {
                    let event = segment.block.event(index);
                    event.name(EnvelopeRole::Id).name() == id
                        && event.name(EnvelopeRole::Source).name() == source
                },
            )
        };
        match self.dedup.find(id_hash(seed, FieldValue::Text(id.as_bytes())), &is_it) {
            Some(back) => Some(Position::new(self.head().get() - back as u64)),
            None => {
                self.was_before_base(seed, FieldValue::Text(id.as_bytes())).then_some(self.base)
            }
        }
    }

    /// Returns the number of events before the base that are still within the window.
    #[inline]
    fn earlier_in_window(&self) -> usize {
        self.dedup_before_base.len().min(self.dedup.window().saturating_sub(self.len))
    }

    #[inline]
    pub(super) fn has_earlier_keys(&self) -> bool {
        self.earlier_in_window() != 0
    }

    #[inline(never)]
    pub(super) fn was_before_base(&self, seed: u64, id: FieldValue<'_>) -> bool {
        let is_in_window = |back| back < self.earlier_in_window();
        self.has_earlier_keys()
            && self.dedup_before_base.find(EventKey::new(seed, &id.name()), &is_in_window).is_some()
    }

    /// Calls `visit` with the seed of the source and the id of each event from one index up to another.
    pub(super) fn for_each_id(
        &self,
        first: usize,
        end: usize,
        visit: &mut dyn FnMut(u64, FieldValue<'_>),
    ) {
        let mut next = first;
        while next < end
            && let Some((segment, within)) = self.segment_at(next)
            && within < segment.len()
        {
            let last = segment.len().min(within + end - next);
            let mut known = None;
            for event in (within..last).map(|index| segment.block.event(index)) {
                let source = event.name_value(EnvelopeRole::Source);
                let seed = match known {
                    Some((value, seed)) if value == source => seed,
                    _ => {
                        known.insert((source, EventKey::seed(&segment.block.read(source).name()))).1
                    }
                };
                visit(seed, event.name(EnvelopeRole::Id));
            }
            next += last - within;
        }
    }

    /// Returns the keys of the events in the window, the oldest first, for a snapshot.
    pub(crate) fn event_keys(&self) -> Vec<EventKey> {
        let expired = self.dedup_before_base.len() - self.earlier_in_window();
        let mut keys: Vec<_> = self.dedup_before_base.iter().skip(expired).collect();
        self.for_each_id(self.len - self.dedup.len(), self.len, &mut |seed, id| {
            keys.push(EventKey::new(seed, &id.name()));
        });
        keys
    }

    /// Keeps the keys of the first events, which the log is about to evict.
    pub(super) fn forget_hashes(&mut self, count: usize) {
        let first = self.len - self.dedup.len();
        let mut earlier = core::mem::take(&mut self.dedup_before_base);
        if 0 < first {
            earlier = DedupWindow::new(self.dedup.window());
        }
        self.for_each_id(first, count, &mut |seed, id| {
            earlier.add(EventKey::new(seed, &id.name()));
        });
        self.dedup_before_base = earlier;
        let mut kept = DedupWindow::new(self.dedup.window());
        self.dedup.iter().skip(count.saturating_sub(first)).for_each(|hash| kept.push(hash));
        kept.complete_index();
        self.dedup = kept;
    }

    /// Returns a copy that shares the events. It builds an index of their hashes only if it needs one.
    pub(crate) fn fork(&mut self) -> Self {
        self.subjects.share();
        let dedup = core::mem::take(&mut self.dedup);
        let fork = Self { dedup: dedup.without_index(), ..self.clone() };
        self.dedup = dedup;
        fork
    }

    /// Makes room for the hashes of so many events in all.
    pub(crate) fn expect(&mut self, events: usize) {
        self.dedup.reserve(events);
    }

    /// Returns the memory for recognising repeated events, in bytes.
    pub(crate) fn duplicates_memory(&self) -> usize {
        self.dedup.memory() + self.dedup_before_base.memory()
    }
}
