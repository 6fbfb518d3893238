//! Writes events of a log as bytes.

use alloc::vec::Vec;

use super::{FIRST_VERSION, MAGIC, VERSION};
use crate::log::Log;
use crate::log::segment::{SEGMENT_EVENTS, Segment};
use crate::pack::{put, put_signed};
use crate::{Digest, Position};

impl Log {
    /// Returns the events after a position in Everview's own format, to be read by
    /// [`crate::Engine::read_stored`]. Pieces fit together best when they begin after a multiple of
    /// 4,096 events. The result is empty, and thus no stored events at all, if a part of the log
    /// cannot be read back ([`Log::failure`]).
    pub fn store(&self, after: Position) -> Vec<u8> {
        let first = self.index(after.max(self.base).next()).unwrap_or(self.len);
        let mut out = Vec::new();
        out.extend_from_slice(MAGIC);
        let version = if self.shapes.have_time_formats() { VERSION } else { FIRST_VERSION };
        out.extend_from_slice(&version.to_le_bytes());
        for names in [&self.types, &self.sources] {
            list(&mut out, names.iter(), |out, (name, _)| put_text(out, name));
        }
        self.store_shapes(&mut out);
        let (subjects, codes) = self.subjects_after(first);
        // A growing list would need three times the memory for a moment.
        let names = subjects.iter().map(|code| self.subjects.name(*code));
        out.reserve(bytes_of(names) + self.event_bytes(first));
        list(&mut out, subjects.iter(), |out, code| put_text(out, self.subjects.name(*code)));
        let epochs: Vec<_> = self.epochs_after(first);
        list(&mut out, epochs.into_iter(), |out, (index, epoch)| {
            put(out, index);
            put(out, epoch);
        });
        let sequences = self.sequences_after(first);
        list(&mut out, sequences.into_iter(), |out, (index, source, sequence)| {
            put(out, index);
            put(out, source.into());
            put(out, sequence);
        });
        put(&mut out, (self.len - first) as u64);
        let mut next = 0;
        self.blocks_after(first, |segment| {
            put_signed(&mut out, segment.base);
            // A new stream is 0. Any other is given by the number of streams that were new since
            // then, itself included.
            for entry in &segment.entries {
                let code = codes[entry.subject as usize];
                put(&mut out, u64::from(next - code));
                next += u32::from(code == next);
            }
            put(&mut out, segment.bytes.len() as u64);
            out.extend_from_slice(&segment.bytes);
        });
        if self.failure().is_some() {
            return Vec::new();
        }
        let checksum = Digest::of(&out).to_u128();
        out.extend_from_slice(&checksum.to_le_bytes());
        out
    }

    /// Returns about how many bytes [`Log::store`] makes of all events, and hardly ever fewer.
    pub fn stored_bytes(&self) -> usize {
        bytes_of(self.subjects.iter().map(|(name, _)| name)) + self.event_bytes(0)
    }

    fn event_bytes(&self, first: usize) -> usize {
        let begin = self.locate(first).map_or(self.parts.len(), |(number, _)| number);
        let parts = self.parts.get(begin..).unwrap_or_default();
        let bytes = parts.iter().map(|part| part.place.bytes()).sum::<usize>();
        // Each event also has the number of its stream.
        bytes + (self.len - first) * 4
    }

    /// Calls `write` with the events from an index on, in segments that are full except for the
    /// last.
    fn blocks_after(&self, first: usize, mut write: impl FnMut(&Segment)) {
        let mut block = Segment::default();
        let mut index = first;
        while index < self.len {
            let Some((from, within)) = self.segment_at(index) else { break };
            let count = from.entries.len() - within;
            index += count;
            if block.entries.is_empty()
                && (count == SEGMENT_EVENTS || index == self.len && within == 0)
            {
                write(&from);
                continue;
            }
            for (within, place) in from.entries.iter().enumerate().skip(within) {
                block.copy((&from, within), *place, |shape| self.shapes.get(shape));
                if block.entries.len() == SEGMENT_EVENTS {
                    write(&block);
                    block = Segment::default();
                }
            }
        }
        if !block.entries.is_empty() {
            write(&block);
        }
    }

    /// Writes the kinds of records, and each shape with an example.
    fn store_shapes(&self, out: &mut Vec<u8>) {
        // A log has a kind for each input that it ever read, and most kinds have no shapes.
        let mut kinds: Vec<usize> = self.shapes.iter().map(|(kind, _)| kind).collect();
        crate::order::sort(&mut kinds, Ord::cmp);
        kinds.dedup();
        list(out, kinds.iter(), |out, kind| {
            let (paths, input) = self.shapes.kind_of(*kind);
            for path in paths {
                put(out, path.as_ref().map_or(0, |path| path.len() as u64 + 1));
                path.iter().flatten().for_each(|name| put_text(out, name));
            }
            put_text(out, input);
        });
        list(out, self.shapes.iter(), |out, (kind, shape)| {
            put(out, kinds.partition_point(|other| *other < kind) as u64);
            put(out, shape.event_type.into());
            put(out, shape.source.into());
            put_text(out, &shape.example());
        });
    }

    /// Returns the streams of the events from an index on, in the order of their first appearance
    /// there, and the place of each stream in that order.
    fn subjects_after(&self, first: usize) -> (Vec<u32>, Vec<u32>) {
        let mut subjects = Vec::new();
        let mut codes = Vec::new();
        for index in first..self.len {
            let Some(entry) = self.entry(index) else { break };
            let subject = entry.subject as usize;
            if codes.len() <= subject {
                codes.resize(subject + 1, u32::MAX);
            }
            if codes[subject] == u32::MAX {
                codes[subject] = u32::try_from(subjects.len()).unwrap_or(u32::MAX);
                subjects.push(entry.subject);
            }
        }
        (subjects, codes)
    }

    /// Returns the start of each epoch among the events from an index on.
    fn epochs_after(&self, first: usize) -> Vec<(u64, u64)> {
        let later = self.epochs.iter().filter(|(index, _)| *index > first);
        let begin = (first < self.len).then(|| (0, self.epoch_of(first).get()));
        let later = later.map(|(index, epoch)| ((index - first) as u64, epoch.get()));
        begin.into_iter().chain(later).collect()
    }

    /// Returns the events from an index on that have sequence numbers, each with its source and
    /// number.
    pub(in crate::log) fn sequences_after(&self, first: usize) -> Vec<(u64, u32, u64)> {
        let mut latest = self.sequences.clone();
        let mut sequences = Vec::new();
        for (index, source, before) in self.sequenced.iter().rev() {
            let Some(offset) = index.checked_sub(first) else { break };
            let number = core::mem::replace(&mut latest[*source as usize], *before);
            sequences.push((offset as u64, *source, number.unwrap_or_default()));
        }
        sequences.reverse();
        sequences
    }
}

/// Returns the size of names with their lengths.
fn bytes_of<'a>(names: impl Iterator<Item = &'a str>) -> usize {
    names.map(|name| name.len() + 2).sum()
}

fn put_text(out: &mut Vec<u8>, text: &str) {
    put(out, text.len() as u64);
    out.extend_from_slice(text.as_bytes());
}

/// Writes a list: its length, and then each item with `write`.
fn list<T>(
    out: &mut Vec<u8>,
    items: impl ExactSizeIterator<Item = T>,
    write: impl Fn(&mut Vec<u8>, T),
) {
    put(out, items.len() as u64);
    for item in items {
        write(out, item);
    }
}
