//! The streams of the index by their numbers. The number of a removed stream is used again.

use std::ops;

use super::IndexedStream;

/// Each stream is in a box, so a slot that stays empty costs only two words.
#[derive(Debug, Default)]
pub(super) struct StreamTable {
    slots: Vec<Option<Box<IndexedStream>>>,
    empty_slots: Vec<usize>,
}

impl StreamTable {
    /// Adds a stream, and returns its number.
    pub(super) fn insert(&mut self, stream: IndexedStream) -> usize {
        let number = self.empty_slots.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() - 1
        });
        self.slots[number] = Some(Box::new(stream));
        number
    }

    pub(super) fn remove(&mut self, number: usize) {
        if self.slots[number].take().is_some() {
            self.empty_slots.push(number);
        }
    }

    pub(super) fn get_mut(&mut self, number: usize) -> Option<&mut IndexedStream> {
        self.slots.get_mut(number)?.as_deref_mut()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &IndexedStream> {
        self.slots.iter().filter_map(Option::as_deref)
    }
}

impl ops::Index<usize> for StreamTable {
    type Output = IndexedStream;

    fn index(&self, number: usize) -> &IndexedStream {
        self.slots[number].as_deref().expect("no list has the number of a removed stream")
    }
}

impl ops::IndexMut<usize> for StreamTable {
    fn index_mut(&mut self, number: usize) -> &mut IndexedStream {
        self.get_mut(number).expect("no list has the number of a removed stream")
    }
}
