//! Appends events whose parts are known: those of programs, and the records that the parser has read.

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::ToString as _;
use alloc::sync::Arc;

use super::automaton::FormatId;
use super::block::{EventBlock, FieldValue, PackedValue, RecordInput};
use super::deduplication::id_hash;
use super::segment::{OpenSegment, StreamEntry};
use super::{
    AppendError, EnvelopeRole, EventKey, Gap, KindCode, Log, MAX_EVENTS, ParsedRecord, index_of,
    sequence_after, version_bits,
};
use crate::encoding::json::Json;
use crate::{Epoch, NewEvent, Position};

/// The id for a record without one: a text followed by a number.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct GeneratedId<'a> {
    pub(crate) prefix: &'a str,
    pub(crate) number: Option<u64>,
}

impl<'a> GeneratedId<'a> {
    pub(super) fn id(self) -> Cow<'a, str> {
        self.number
            .map_or_else(|| self.prefix.into(), |number| format!("{}{number}", self.prefix).into())
    }
}

impl Log {
    /// Appends an event.
    ///
    /// # Errors
    ///
    /// Returns an error if the event is not accepted. The log is then unchanged.
    pub fn append(&mut self, epoch: Epoch, event: &NewEvent) -> Result<Position, AppendError> {
        self.append_by(epoch, event, None)
    }

    /// Appends an event with the name of the user who caused it.
    pub(crate) fn append_by(
        &mut self,
        epoch: Epoch,
        event: &NewEvent,
        user: Option<&str>,
    ) -> Result<Position, AppendError> {
        let invalid = |error| AppendError::InvalidData { id: event.id.clone(), error };
        let data = Json::parse(&event.data).map_err(invalid)?;
        for (_, value) in &event.attributes {
            Json::parse(value).map_err(invalid)?;
        }
        let (raw, end) = event.to_json_by(user);
        let record = ParsedRecord {
            id: Cow::Borrowed(&event.id),
            source: Cow::Borrowed(&event.source),
            event_type: Cow::Borrowed(&event.event_type),
            subject: Cow::Borrowed(&event.subject),
            time: event.time,
            sequence: None,
            data: end - data.text().len()..end,
            raw: &raw,
        };
        let format = self.own_format();
        self.append_in_format(epoch, format, &record).map(|_| self.head())
    }

    /// Appends a record that the parser has read, and learns to read others like it without the parser. Returns
    /// the gap in the sequence numbers before it, if there is one.
    pub(crate) fn append_record(
        &mut self,
        epoch: Epoch,
        kind: KindCode,
        record: &ParsedRecord<'_>,
    ) -> Result<Option<Gap>, AppendError> {
        let gap = self.append_in_format(epoch, self.kinds.get(kind).format, record)?;
        let last = self
            .segment_at(self.len - 1)
            .map(|(segment, index)| *segment.block.event(index).layout);
        if let Some(layout) = last.filter(|layout| !layout.is_whole()) {
            let kind = self.kinds.get_mut(kind);
            kind.parsed_roles |= 1 << layout.envelope.roles;
            kind.has_events = true;
        }
        Ok(gap)
    }

    /// Appends a checked record. Without a format, it is kept whole.
    pub(super) fn append_in_format(
        &mut self,
        epoch: Epoch,
        format: Option<FormatId>,
        record: &ParsedRecord<'_>,
    ) -> Result<Option<Gap>, AppendError> {
        let source = self.source(&record.source);
        self.check_next(epoch)?;
        let seed = self.seeds[source as usize];
        let id = FieldValue::Text(record.id.as_bytes());
        if self.was_before_base(seed, id) || !self.dedup.add(id_hash(seed, id)) {
            if self.find_event(&record.source, &record.id).is_some() {
                let source_name = record.source.to_string();
                return Err(AppendError::Duplicate { source_name, id: record.id.to_string() });
            }
            // Another event has the same hash.
            self.dedup.push(id_hash(seed, id));
        }
        let gap = record.sequence.and_then(|number| self.note_sequence(source, number));
        self.note_epoch(epoch);
        self.push_record(format, record);
        Ok(gap)
    }

    /// Adds a record to the last block without any checks, as values if the automaton can take it.
    pub(super) fn push_record(&mut self, format: Option<FormatId>, record: &ParsedRecord<'_>) {
        self.chronology.note(record.time);
        self.with_last_segment(&mut |log, segment| {
            let block = &mut *segment.block;
            let is_matched = format.is_some_and(|format| {
                log.match_record(block, format, record) || {
                    // If a limit stops it, the edges that are there may still do.
                    Arc::make_mut(&mut log.automaton).learn(format, record.raw.as_bytes());
                    log.match_record(block, format, record)
                }
            });
            if !is_matched {
                log.writer.push_whole(block, record);
            }
            log.accept_next(segment);
        });
    }

    /// Adds a record to a block, if the automaton finds the same envelope in it as the parser has.
    fn match_record(
        &mut self,
        block: &mut EventBlock,
        format: FormatId,
        record: &ParsedRecord<'_>,
    ) -> bool {
        let ParsedRecord { id, source, event_type, subject, time, raw, .. } = record;
        let mark = block.mark();
        let input = RecordInput {
            format,
            id: GeneratedId { prefix: id, number: None },
            source,
            event_type,
            is_line: false,
        };
        let len = self.writer.push_record(block, &self.automaton, &input, raw.as_bytes());
        let is_matched = len == Some(raw.len()) && {
            let event = block.event(block.len() - 1);
            let names = [
                (EnvelopeRole::Id, id),
                (EnvelopeRole::Source, source),
                (EnvelopeRole::Type, event_type),
                (EnvelopeRole::Subject, subject),
            ];
            event.time(&self.automaton) == *time
                && names.into_iter().all(|(role, name)| event.name(role).name() == *name)
        };
        if !is_matched {
            self.writer.roll_back(block, mark);
        }
        is_matched
    }

    /// Returns the code of a source. Adds the source if it is new.
    pub(super) fn source(&mut self, name: &str) -> u32 {
        let code = self.sources.add(name, 0);
        if self.seeds.len() <= code as usize {
            self.seeds.push(EventKey::seed(name));
            self.sequences.push(None);
        }
        code
    }

    /// Returns the code of the source in a value of the writer's block.
    #[inline]
    pub(super) fn source_code(&mut self, block: &EventBlock, value: PackedValue) -> u32 {
        self.writer.sources.get(value).unwrap_or_else(|| self.new_source_code(block, value))
    }

    #[inline(never)]
    fn new_source_code(&mut self, block: &EventBlock, value: PackedValue) -> u32 {
        let code = self.source(&block.read(value).name());
        self.writer.sources.insert(value, code)
    }

    #[inline(never)]
    fn new_stream_code(&mut self, block: &EventBlock, value: PackedValue) -> u32 {
        let code = self.subjects.add_value(block.read(value));
        self.writer.streams.insert(value, code)
    }

    /// Returns an error if no event of this epoch may come next.
    pub(super) fn check_next(&self, epoch: Epoch) -> Result<(), AppendError> {
        self.check()?;
        self.check_room(1)?;
        if epoch < self.epoch() {
            return Err(AppendError::Fenced { expected: self.epoch(), found: epoch });
        }
        Ok(())
    }

    /// Returns an error if the log cannot keep so many more events.
    #[inline]
    pub(super) fn check_room(&self, events: usize) -> Result<(), AppendError> {
        let has_room = events <= MAX_EVENTS - self.len;
        if has_room { Ok(()) } else { Err(AppendError::Full { limit: MAX_EVENTS as u64 }) }
    }

    /// Records the epoch of the next event.
    pub(super) fn note_epoch(&mut self, epoch: Epoch) {
        if epoch > self.epoch() {
            self.epochs.push((self.len, epoch));
        }
    }

    /// Records the sequence number of the next event. Returns the gap before it, if there is one.
    pub(super) fn note_sequence(&mut self, source: u32, found: u64) -> Option<Gap> {
        let last = self.sequences[source as usize];
        let expected = last.map_or(found, sequence_after);
        // A lower number is not a count of the source but of a stream, so it is ignored.
        if found < expected {
            return None;
        }
        self.sequences[source as usize] = Some(found);
        self.sequenced.push((self.len, source, last));
        let position = self.head().next();
        (expected < found).then(|| Gap {
            position,
            source: self.sources.name(source).into(),
            expected,
            found,
        })
    }

    /// Makes the first event of the writer's block that has no entry the next one of the log.
    pub(super) fn accept_next(&mut self, segment: &mut OpenSegment<'_>) {
        let subject = segment.block.event(segment.entries.len()).name_value(EnvelopeRole::Subject);
        self.accept_in_stream(segment, subject);
    }

    /// Does the same, for a caller that has the value of the event's stream.
    #[inline]
    pub(super) fn accept_in_stream(&mut self, segment: &mut OpenSegment<'_>, subject: PackedValue) {
        let (layout, _) = segment.block.locate(segment.entries.len());
        let event_type =
            segment.types.get(layout).copied().unwrap_or_else(|| self.add_layout_type(segment));
        self.types.add_one(event_type);
        let stream = self
            .writer
            .streams
            .get(subject)
            .unwrap_or_else(|| self.new_stream_code(segment.block, subject));
        segment.entries.push(self.next_of(stream));
    }

    /// Finds the code of the type for a layout, whose first event is the next one.
    #[inline(never)]
    fn add_layout_type(&mut self, segment: &mut OpenSegment<'_>) -> u32 {
        let code = self
            .types
            .add_value(segment.block.event(segment.entries.len()).name(EnvelopeRole::Type));
        segment.types.push(code);
        code
    }

    /// Makes the next event the latest of a stream, and returns its entry.
    #[expect(clippy::inline_always, reason = "returning through memory stalls the processor")]
    #[inline(always)]
    pub(super) fn next_of(&mut self, subject: u32) -> StreamEntry {
        self.len += 1;
        let version = version_bits(self.subjects.add_one(subject));
        let number = index_of(self.len);
        let previous = self.latest.covered(subject as usize).replace(number);
        let back = previous.map_or(0, |previous| number.get() - previous.get());
        StreamEntry { subject, version, back }
    }
}
