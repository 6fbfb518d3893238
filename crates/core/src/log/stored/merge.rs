//! Adds stored events to a log.

use alloc::rc::Rc;
use alloc::string::ToString as _;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::{MergeOutcome, StoredError};
use crate::Position;
use crate::log::automaton::{EdgeId, FormatId};
use crate::log::read::EventText;
use crate::log::segment_list::SegmentLocation;
use crate::log::{AppendError, Gap, Log, ParsedRecord, Segment, sequence_after};

impl Log {
    /// Appends stored events, except those that the log already has. Segments are adopted as they
    /// are if they fit. Otherwise the events are appended one by one.
    ///
    /// # Errors
    ///
    /// Returns an error if the events are not accepted. The log is then unchanged.
    pub(crate) fn read_stored(
        &mut self,
        bytes: &[u8],
        limit: u64,
    ) -> Result<MergeOutcome, StoredError> {
        self.take_stored(Self::from_stored(bytes, limit, self.dedup.window())?)
    }

    pub(in crate::log) fn take_stored(
        &mut self,
        stored: Self,
    ) -> Result<MergeOutcome, StoredError> {
        let accepted = stored.len as u64;
        if self.is_untouched() {
            let origin = Rc::clone(&self.origin);
            let receipts = Rc::clone(&self.receipts);
            *self = Self { origin, storage: self.storage.take(), receipts, ..stored };
            self.chronology = self.chronology.unknown();
            return Ok(MergeOutcome {
                accepted,
                gaps: self.stored_gaps(),
                ..MergeOutcome::default()
            });
        }
        self.check()?;
        for kind in stored.kinds.with_events() {
            let kind = self.kind_with(&kind.paths, &kind.input);
            self.kinds.get_mut(kind).has_events = true;
        }
        if self.fits(&stored)
            && let Some((edges, formats)) =
                Arc::make_mut(&mut self.automaton).import(&stored.automaton)
        {
            self.adopt(stored, &edges, &formats);
            self.chronology = self.chronology.unknown();
            return Ok(MergeOutcome { accepted, ..MergeOutcome::default() });
        }
        self.merge(&stored)
    }

    fn is_untouched(&self) -> bool {
        let names = [&self.types, &self.sources, &self.subjects];
        self.base == Position::START
            && names.iter().all(|names| names.len() == 0)
            && self.automaton.edge_count() == 0
    }

    /// Returns the gaps in the sequence numbers of a log whose events were all stored together.
    fn stored_gaps(&self) -> Vec<Gap> {
        let mut gaps = Vec::new();
        let mut latest = self.sequences.clone();
        for (index, source, before) in self.sequenced.iter().rev() {
            let found = core::mem::replace(&mut latest[*source as usize], *before);
            let (Some(found), Some(before)) = (found, before) else { continue };
            let expected = sequence_after(*before);
            if found > expected {
                let source = self.source_name(*source).to_string();
                let position = Position::new(*index as u64 + 1);
                gaps.push(Gap { position, source, expected, found });
            }
        }
        gaps.reverse();
        gaps
    }

    /// Returns true if stored segments can follow as they are, and none of their events can be a repeated one.
    fn fits(&mut self, stored: &Self) -> bool {
        let has_room = self.room() == 0 && self.check_room(stored.len).is_ok();
        let has_all_hashes = stored.dedup.len() == stored.len;
        if !has_room
            || !has_all_hashes
            || !stored.sequenced.is_empty()
            || stored.epoch_of(0) < self.epoch()
        {
            return false;
        }
        self.dedup.complete_index();
        let mut is_new = stored.dedup.iter().all(|hash| self.dedup.find(hash, &|_| true).is_none());
        if self.has_earlier_keys() {
            stored.for_each_id(0, stored.len, &mut |seed, id| {
                is_new &= !self.was_before_base(seed, id);
            });
        }
        is_new
    }

    /// Takes over the segments of another log, whose edges and formats have these numbers here.
    fn adopt(&mut self, stored: Self, edges: &[EdgeId], formats: &[FormatId]) {
        let begin = self.len;
        for (name, _) in stored.sources.iter() {
            self.source(name);
        }
        let types: Vec<_> =
            stored.types.iter().map(|(name, count)| self.types.add(name, count)).collect();
        let subjects: Vec<_> =
            stored.subjects.iter().map(|(name, _)| self.subjects.add(name, 0)).collect();
        stored.dedup.iter().for_each(|hash| self.dedup.push(hash));
        for part in stored.parts {
            let SegmentLocation::InMemory(mut segment) = part.place else { continue };
            let first = self.len;
            let Segment { block, entries, types: own_types, .. } = Rc::make_mut(&mut segment);
            Rc::make_mut(block).renumber(edges, formats);
            for code in own_types {
                *code = types[*code as usize];
            }
            for entry in entries {
                *entry = self.next_of(subjects[entry.subject as usize]);
            }
            self.push_part(first, SegmentLocation::InMemory(segment));
        }
        for (index, epoch) in stored.epochs {
            if epoch > self.epoch() {
                self.epochs.push((begin + index, epoch));
            }
        }
    }

    /// Appends the events of another log one by one.
    fn merge(&mut self, stored: &Self) -> Result<MergeOutcome, StoredError> {
        let head = self.head();
        let mut taken = MergeOutcome::default();
        let mut text = EventText::default();
        let mut sequences = stored.sequences_after(0).into_iter().peekable();
        for number in 1..=stored.len as u64 {
            let sequence = sequences.next_if(|(index, ..)| index + 1 == number);
            let sequence = sequence.map(|(_, _, sequence)| sequence);
            match self.take(stored, Position::new(number), sequence, &mut text) {
                Ok(gap) => {
                    taken.accepted += 1;
                    taken.gaps.extend(gap);
                }
                Err(AppendError::Duplicate { .. }) => taken.duplicates += 1,
                Err(error) => {
                    self.truncate(head);
                    return Err(StoredError::Append { number, error });
                }
            }
        }
        Ok(taken)
    }

    fn take(
        &mut self,
        stored: &Self,
        position: Position,
        sequence: Option<u64>,
        text: &mut EventText,
    ) -> Result<Option<Gap>, AppendError> {
        let layout =
            stored.segment_of(position).map(|(segment, index)| *segment.block.event(index).layout);
        let format = layout.and_then(|layout| stored.automaton.format(layout.envelope.format));
        let format = format.and_then(|format| self.format(&format.paths, format.times));
        let Some(event) = stored.read(position, text) else { return Ok(None) };
        // A repeated event is dropped whatever its epoch is.
        if event.epoch < self.epoch() && self.recognised(event.source, &event.id).is_some() {
            return Err(AppendError::Duplicate {
                source_name: event.source.into(),
                id: event.id.into(),
            });
        }
        // If the data is not a part of the record, the record has none.
        let start = event.data.as_ptr().addr().wrapping_sub(event.raw.as_ptr().addr());
        let data = if start < event.raw.len() { start..start + event.data.len() } else { 0..0 };
        let record = ParsedRecord {
            id: event.id.clone(),
            source: event.source.into(),
            event_type: event.event_type.into(),
            subject: event.subject.into(),
            time: event.time,
            sequence,
            raw: &event.raw,
            data,
        };
        self.append_in_format(event.epoch, format, &record)
    }
}
