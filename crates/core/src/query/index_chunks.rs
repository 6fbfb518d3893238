//! The entries of an index in chunks, of which a change moves only one.

use alloc::vec;
use alloc::vec::Vec;
use core::ops::Range;

use crate::table::Slot;
use crate::value::cell::Cell;

/// The place of an entry. The place after the last one is in a chunk that does not exist.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct EntryPlace {
    chunk: usize,
    at: usize,
}

impl EntryPlace {
    pub(super) const START: Self = Self { chunk: 0, at: 0 };
}

/// Entries in order: the cells by which they are sorted, and the slot of the row. The caller
/// compares them.
#[derive(Debug, Clone)]
pub(super) struct SortedEntries {
    width: usize,
    /// No chunk is empty.
    chunks: Vec<IndexChunk>,
}

#[derive(Debug, Clone, Default)]
struct IndexChunk {
    cells: Vec<Cell>,
    slots: Vec<Slot>,
}

/// The size at which a chunk is split. A change of a half-full chunk moves a few kilobytes.
const MAX_CHUNK_ENTRIES: usize = 256;

impl IndexChunk {
    fn cells(&self, at: usize, width: usize) -> &[Cell] {
        &self.cells[at * width..(at + 1) * width]
    }

    /// Returns the number of entries that come before the searched place.
    fn partition(&self, width: usize, is_before: impl Fn(&[Cell], Slot) -> bool) -> usize {
        let mut low = 0;
        let mut high = self.slots.len();
        while low < high {
            let middle = usize::midpoint(low, high);
            if is_before(self.cells(middle, width), self.slots[middle]) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        low
    }

    fn split(&mut self, at: usize, width: usize) -> Self {
        Self { cells: self.cells.split_off(at * width), slots: self.slots.split_off(at) }
    }
}

impl SortedEntries {
    /// Creates a list from entries that are already in order.
    pub(super) fn new<'c>(width: usize, entries: impl Iterator<Item = (&'c [Cell], Slot)>) -> Self {
        let mut chunks: Vec<IndexChunk> = Vec::new();
        for (cells, slot) in entries {
            // Leave room for entries that come later.
            if chunks.last().is_none_or(|last| last.slots.len() == MAX_CHUNK_ENTRIES / 4 * 3) {
                chunks.push(IndexChunk::default());
            }
            if let Some(last) = chunks.last_mut() {
                last.cells.extend_from_slice(cells);
                last.slots.push(slot);
            }
        }
        Self { width, chunks }
    }

    pub(super) fn entry(&self, place: EntryPlace) -> Option<(&[Cell], Slot)> {
        let chunk = self.chunks.get(place.chunk)?;
        Some((chunk.cells(place.at, self.width), *chunk.slots.get(place.at)?))
    }

    pub(super) fn before(&self, place: EntryPlace) -> Option<(&[Cell], Slot)> {
        self.entry(self.previous(place)?)
    }

    pub(super) fn previous(&self, place: EntryPlace) -> Option<EntryPlace> {
        let EntryPlace { chunk, at } = place;
        if let Some(at) = at.checked_sub(1) {
            return Some(EntryPlace { chunk, at });
        }
        let chunk = chunk.checked_sub(1)?;
        Some(EntryPlace { chunk, at: self.chunks[chunk].slots.len() - 1 })
    }

    pub(super) const fn end(&self) -> EntryPlace {
        EntryPlace { chunk: self.chunks.len(), at: 0 }
    }

    /// Returns the place of the first entry that `is_before` does not accept.
    pub(super) fn seek(&self, is_before: impl Fn(&[Cell], Slot) -> bool) -> EntryPlace {
        let EntryPlace { chunk, at } = self.room(is_before);
        match self.chunks.get(chunk) {
            Some(found) if at == found.slots.len() => EntryPlace { chunk: chunk + 1, at: 0 },
            _ => EntryPlace { chunk, at },
        }
    }

    /// Returns the same place, but does not move from the end of a chunk to the next one.
    fn room(&self, is_before: impl Fn(&[Cell], Slot) -> bool) -> EntryPlace {
        let begins = |chunk: &IndexChunk| is_before(chunk.cells(0, self.width), chunk.slots[0]);
        let Some(chunk) = self.chunks.partition_point(begins).checked_sub(1) else {
            return EntryPlace::START;
        };
        EntryPlace { chunk, at: self.chunks[chunk].partition(self.width, is_before) }
    }

    pub(super) fn insert(
        &mut self,
        cells: &[Cell],
        slot: Slot,
        is_before: impl Fn(&[Cell], Slot) -> bool,
    ) {
        let EntryPlace { chunk, at } = self.room(is_before);
        if self.chunks.is_empty() {
            self.chunks.push(IndexChunk { cells: cells.to_vec(), slots: vec![slot] });
            return;
        }
        let found = &mut self.chunks[chunk];
        let start = at * self.width;
        found.cells.splice(start..start, cells.iter().copied());
        found.slots.insert(at, slot);
        if found.slots.len() == MAX_CHUNK_ENTRIES {
            let rest = found.split(MAX_CHUNK_ENTRIES / 2, self.width);
            self.chunks.insert(chunk + 1, rest);
        }
    }

    /// Removes the first entry that `is_before` does not accept. There must be one.
    pub(super) fn remove(&mut self, is_before: impl Fn(&[Cell], Slot) -> bool) {
        let EntryPlace { chunk, at } = self.seek(is_before);
        let Some(found) = self.chunks.get_mut(chunk) else { return };
        let start = at * self.width;
        found.cells.drain(start..start + self.width);
        found.slots.remove(at);
        let len = found.slots.len();
        if len == 0 {
            self.chunks.remove(chunk);
        } else if let Some(next) = self.chunks.get(chunk + 1)
            && len + next.slots.len() < MAX_CHUNK_ENTRIES / 4
        {
            let next = self.chunks.remove(chunk + 1);
            self.chunks[chunk].cells.extend(next.cells);
            self.chunks[chunk].slots.extend(next.slots);
        }
    }

    pub(super) fn slots(&self, range: Range<EntryPlace>) -> impl Iterator<Item = Slot> {
        let Range { start, end } = range;
        let last = self.chunks.len().min(end.chunk + 1);
        (start.chunk..last.max(start.chunk)).flat_map(move |chunk| {
            let slots = &self.chunks[chunk].slots;
            let from = if chunk == start.chunk { start.at } else { 0 };
            let to = if chunk == end.chunk { end.at } else { slots.len() };
            slots[from.min(to)..to].iter().copied()
        })
    }

    pub(super) fn entries(&self) -> impl Iterator<Item = (&[Cell], Slot)> {
        self.chunks.iter().flat_map(move |chunk| {
            (0..chunk.slots.len()).map(move |at| (chunk.cells(at, self.width), chunk.slots[at]))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{EntryPlace, SortedEntries};
    use crate::Rng;
    use crate::value::cell::Dictionary;
    use alloc::vec::Vec;

    #[test]
    fn entries_stay_in_order_while_they_come_and_go() {
        let mut dictionary = Dictionary::default();
        let mut rng = Rng::new(7);
        let mut naive: Vec<u32> = (0..1_000).map(|n| n * 3).collect();
        let cell = |dictionary: &mut Dictionary, n: u32| dictionary.integer(n.into());
        let cells: Vec<_> = naive.iter().map(|n| [cell(&mut dictionary, *n)]).collect();
        let entries = cells.iter().map(|cells| &cells[..]).zip(naive.iter().copied());
        let mut sorted = SortedEntries::new(1, entries);
        for round in 0..20_000_u32 {
            let number = u32::try_from(rng.below(6_000)).unwrap();
            // First, more entries are added than removed. Then it is the other way round.
            let comes = rng.below(10) < if round < 10_000 { 7 } else { 1 };
            match naive.binary_search(&number) {
                Err(at) if comes => {
                    naive.insert(at, number);
                    let cells = [cell(&mut dictionary, number)];
                    sorted.insert(&cells, number, |_, slot| slot < number);
                }
                Ok(at) if !comes => {
                    naive.remove(at);
                    sorted.remove(|_, slot| slot < number);
                }
                _ => {}
            }
            if round % 500 == 0 {
                let from = sorted.seek(|_, slot| slot < number);
                let at = naive.partition_point(|known| *known < number);
                assert_eq!(sorted.entry(from).map(|(_, slot)| slot), naive.get(at).copied());
                let before = at.checked_sub(1).map(|at| naive[at]);
                assert_eq!(sorted.before(from).map(|(_, slot)| slot), before);
                assert!(sorted.slots(from..sorted.end()).eq(naive[at..].iter().copied()));
                assert!(sorted.slots(EntryPlace::START..from).eq(naive[..at].iter().copied()));
            }
        }
        assert!(sorted.entries().map(|(_, slot)| slot).eq(naive));
    }
}
