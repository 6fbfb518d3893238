//! Writes events of a log as bytes.

use alloc::vec;
use alloc::vec::Vec;

use super::{MAGIC, MAX_KINDS, VERSION};
use crate::encoding::varint::put;
use crate::log::block::BlockWriter;
use crate::log::{EdgeId, EnvelopePaths, EventBlock, FieldAutomaton, Log, input_with};
use crate::{Digest, Position};

/// The bytes that stored events take beside their blocks, names and edges, generously.
const HEADER_BYTES: usize = 1 << 10;

impl Log {
    /// Returns the events after a position in Everview's own format, to be read by
    /// [`crate::Engine::read_stored`]. Chunks fit together best when they begin after a multiple of
    /// 4,096 events. The result is empty, and thus no stored events at all, if a part of the log
    /// cannot be read back ([`Log::failure`]).
    pub fn store(&self, after: Position) -> Vec<u8> {
        let first = self.index(after.max(self.base).next()).unwrap_or(self.len);
        // A growing list would need three times the memory for a moment.
        let mut out = Vec::with_capacity(self.bytes_from(first));
        out.extend_from_slice(MAGIC);
        out.extend_from_slice(&VERSION.to_le_bytes());
        for names in [&self.types, &self.sources] {
            list(&mut out, names.iter(), |out, (name, _)| put_text(out, name));
        }
        let kinds: Vec<_> = self.kinds.with_events().take(MAX_KINDS).collect();
        list(&mut out, kinds.into_iter(), |out, kind| put_kind(out, &kind.paths, &kind.input));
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
        self.put_blocks(&mut out, first);
        if self.failure().is_some() {
            return Vec::new();
        }
        let checksum = Digest::of(&out).to_u128();
        out.extend_from_slice(&checksum.to_le_bytes());
        out
    }

    /// Returns about how many bytes [`Log::store`] makes of all events, and hardly ever fewer.
    pub fn stored_bytes(&self) -> usize {
        self.bytes_from(0)
    }

    fn bytes_from(&self, first: usize) -> usize {
        let begin = self.locate(first).map_or(self.parts.len(), |(number, _)| number);
        let parts = self.parts.get(begin..).unwrap_or_default();
        let blocks = parts.iter().map(|part| part.place.bytes()).sum::<usize>();
        let names = self.types.iter().chain(self.sources.iter()).map(|(name, _)| name.len() + 2);
        // A block that is written anew may have some texts more often.
        blocks
            + blocks / 32
            + names.sum::<usize>()
            + 2 * self.automaton.text_bytes()
            + self.sequenced.len() * 8
            + HEADER_BYTES
    }

    /// Writes the events from an index on, in blocks that are full except for the last. The blocks are made anew,
    /// so they have nothing of other events, and do not depend on how the events were read or taken back.
    fn put_blocks(&self, out: &mut Vec<u8>, first: usize) {
        let mut edges = StoredEdges::new(&self.automaton);
        let mut writer = BlockWriter::default();
        let mut block = EventBlock::default();
        let mut next = first;
        while let Some((segment, within)) =
            self.segment_at(next).filter(|(segment, within)| *within < segment.len())
        {
            for event in (within..segment.len()).map(|index| segment.block.event(index)) {
                writer.copy(&mut block, event, edges.renumbered(event.edges()));
                next += 1;
                if block.room() == 0 || next == self.len {
                    edges.put_block(out, &block);
                    block = block.successor();
                    writer = BlockWriter::default();
                }
            }
        }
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

/// Numbers the edges in the order in which the stored events use them.
pub(super) struct StoredEdges<'a> {
    automaton: &'a FieldAutomaton,
    numbers: Vec<Option<EdgeId>>,
    count: EdgeId,
    /// The number of edges that are written, and the bytes of the others.
    written: EdgeId,
    unwritten: Vec<u8>,
    walk: Vec<EdgeId>,
}

impl<'a> StoredEdges<'a> {
    pub(super) fn new(automaton: &'a FieldAutomaton) -> Self {
        let numbers = vec![None; automaton.edge_count()];
        Self { automaton, numbers, count: 0, written: 0, unwritten: Vec::new(), walk: Vec::new() }
    }

    /// Returns the stored numbers of an event's edges.
    pub(super) fn renumbered(&mut self, edges: &[EdgeId]) -> &[EdgeId] {
        self.walk.clear();
        for edge in edges {
            let number = self.numbers[usize::from(*edge)].unwrap_or_else(|| self.add(*edge));
            self.walk.push(number);
        }
        &self.walk
    }

    fn add(&mut self, edge: EdgeId) -> EdgeId {
        put(&mut self.unwritten, self.walk.last().map_or(0, |before| u64::from(*before) + 1));
        if let Some(format) = self.automaton.format_started_by(edge) {
            put_kind(&mut self.unwritten, &format.paths, &input_with("", format.times));
        }
        put_text(&mut self.unwritten, self.automaton.edge_text(edge));
        self.count += 1;
        *self.numbers[usize::from(edge)].insert(self.count - 1)
    }

    /// Writes the list of the edges that are new since the last call, and then the block that has them.
    pub(super) fn put_block(&mut self, out: &mut Vec<u8>, block: &EventBlock) {
        put(out, (self.count - self.written).into());
        out.append(&mut self.unwritten);
        self.written = self.count;
        let mut bytes = Vec::with_capacity(block.written_bytes());
        block.write(&mut bytes);
        put(out, bytes.len() as u64);
        out.extend_from_slice(&bytes);
    }
}

fn put_kind(out: &mut Vec<u8>, paths: &EnvelopePaths, input: &str) {
    for path in paths {
        put(out, path.as_ref().map_or(0, |path| path.len() as u64 + 1));
        path.iter().flatten().for_each(|name| put_text(out, name));
    }
    put_text(out, input);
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
