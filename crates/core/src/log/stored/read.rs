//! Reads stored events into a log of their own.

use alloc::rc::Rc;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::blob::StoredReader;
use super::{MAX_KINDS, StoredError, VERSION};
use crate::Epoch;
use crate::log::automaton::EdgeId;
use crate::log::deduplication::id_hash;
use crate::log::kinds::split_input;
use crate::log::segment_list::SegmentLocation;
use crate::log::{
    EnvelopeRole, EventBlock, FieldAutomaton, KindCode, Log, Segment, sequence_after,
};

/// The epochs and sequence numbers of stored events, by the indexes of the events.
pub(super) struct StoredCounters {
    epochs: Vec<(usize, Epoch)>,
    sequences: Vec<(usize, u32, u64)>,
}

impl Log {
    /// Returns a log with these stored events alone. It recognises repeated events among the latest `window` ones.
    pub(in crate::log) fn from_stored(
        bytes: &[u8],
        limit: u64,
        window: usize,
    ) -> Result<Self, StoredError> {
        let mut blob = StoredReader::open(bytes, limit)?;
        let mut log = Self::with_window(window);
        for code in 0..blob.count()? {
            let name = blob.text()?;
            blob.require(log.types.add(name, 0) as usize == code, "a name that was there")?;
        }
        for code in 0..blob.count()? {
            let name = blob.text()?;
            blob.require(log.source(name) as usize == code, "a name that was there")?;
        }
        let kinds = log.read_kinds(&mut blob)?;
        let StoredCounters { epochs, sequences } = if blob.version < VERSION {
            log.read_legacy(&mut blob, &kinds)?
        } else {
            let counters = StoredCounters::read(&mut blob, log.sources.len())?;
            while 0 < blob.left() {
                let block = blob.block(Arc::make_mut(&mut log.automaton))?;
                let has_room = log.check_room(block.len()).is_ok();
                blob.require(has_room, "more events than a log may have")?;
                log.push_block(block);
            }
            counters
        };
        blob.end()?;
        for (index, epoch) in epochs {
            blob.require(index < log.len, "an epoch without an event")?;
            if epoch > log.epoch() {
                log.epochs.push((index, epoch));
            }
        }
        for (index, source, number) in sequences {
            blob.require(index < log.len, "a sequence number without an event")?;
            let before = log.sequences[source as usize].replace(number);
            let counts_on = before.is_none_or(|before| sequence_after(before) <= number);
            blob.require(counts_on, "a source that counts back")?;
            log.sequenced.push((index, source, before));
        }
        Ok(log)
    }

    fn read_kinds(&mut self, blob: &mut StoredReader<'_>) -> Result<Vec<KindCode>, StoredError> {
        let count = blob.count()?;
        blob.require(count <= MAX_KINDS, "more kinds of records than there may be")?;
        let mut kinds = Vec::new();
        for _ in 0..count {
            let (paths, input) = blob.kind()?;
            let kind = self.kind_with(&paths, input);
            self.kinds.get_mut(kind).has_events = true;
            kinds.push(kind);
        }
        Ok(kinds)
    }

    /// Appends the events of a checked block without looking for repeated ones. Like [`EventBlock::read_checked`],
    /// it must not be inlined.
    #[inline(never)]
    pub(super) fn push_block(&mut self, block: EventBlock) {
        // Its caches are those of the last segment.
        self.writer.reset();
        let first = self.len;
        let entries = Vec::with_capacity(block.len());
        let mut whole = Segment { block: block.into(), entries, ..Segment::default() };
        let mut segment = whole.open();
        for index in 0..segment.block.len() {
            let event = segment.block.event(index);
            let source = self.source_code(segment.block, event.name_value(EnvelopeRole::Source));
            self.dedup.push(id_hash(self.seeds[source as usize], event.name(EnvelopeRole::Id)));
            let subject = event.name_value(EnvelopeRole::Subject);
            self.accept_in_stream(&mut segment, subject);
        }
        self.writer.note_use();
        self.push_part(first, SegmentLocation::InMemory(Rc::new(whole)));
    }
}

impl StoredReader<'_> {
    /// Reads a block with the edges before it, which get the next numbers in the automaton.
    pub(super) fn block(
        &mut self,
        automaton: &mut FieldAutomaton,
    ) -> Result<EventBlock, StoredError> {
        self.edges(automaton)?;
        let (mut bytes, offset) = self.bytes()?;
        let len = bytes.len();
        let block = EventBlock::read_checked(&mut bytes, automaton);
        let block = block.map_err(|detail| StoredError::Damaged {
            offset: offset + len - bytes.len(),
            detail,
        })?;
        self.require(bytes.is_empty(), "bytes after a block")?;
        Ok(block)
    }

    fn edges(&mut self, automaton: &mut FieldAutomaton) -> Result<(), StoredError> {
        for _ in 0..self.count()? {
            let state = if let Some(before) = self.index()?.checked_sub(1) {
                EdgeId::try_from(before).ok().and_then(|before| automaton.state_after(before))
            } else {
                let (paths, input) = self.kind()?;
                let format = automaton.add_format(&paths, split_input(input).1);
                format.and_then(|format| Some(automaton.format(format)?.start))
            };
            let state = state.ok_or_else(|| self.damaged("an edge after nothing"))?;
            let next = automaton.edge_count();
            let edge = automaton.add_edge(state, self.text()?);
            self.require(edge.map(usize::from) == Some(next), "a text that is no new edge")?;
        }
        Ok(())
    }
}

impl StoredCounters {
    pub(super) fn read(blob: &mut StoredReader<'_>, sources: usize) -> Result<Self, StoredError> {
        let mut epochs: Vec<(usize, Epoch)> = Vec::new();
        for _ in 0..blob.count()? {
            let index = blob.index()?;
            let epoch = Epoch::new(blob.number()?);
            let is_next = epochs.last().is_none_or(|last| last.0 < index && last.1 < epoch);
            blob.require(is_next && (!epochs.is_empty() || index == 0), "an epoch out of order")?;
            epochs.push((index, epoch));
        }
        let mut sequences: Vec<(usize, u32, u64)> = Vec::new();
        for _ in 0..blob.count()? {
            let sequence = (blob.index()?, blob.code(sources)?, blob.number()?);
            let is_next = sequences.last().is_none_or(|last| last.0 < sequence.0);
            blob.require(is_next, "a sequence number out of order")?;
            sequences.push(sequence);
        }
        Ok(Self { epochs, sequences })
    }
}
