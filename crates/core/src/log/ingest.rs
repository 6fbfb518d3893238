//! Appends the records of an input without the parser, as far as the automaton knows their edges.
//!
//! Records are first *staged*: the matcher writes them into the last block, where they do not count yet. Their
//! entries in the index of duplicates are then fetched together, since they are spread over memory, and the
//! events are accepted in order. At the first record that needs more care, the block is rolled back to that record,
//! and the reader hands it to the parser. So all refusals and notices come from one place.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::hint::black_box;

use super::block::{BlockEvent, BlockWriter, EnvelopeValues, EventBlock, FieldValue, RecordInput};
use super::deduplication::id_hash;
use super::event::DEFAULT_TYPE;
use super::segment::OpenSegment;
use super::{
    EnvelopeRole, FieldAutomaton, Gap, GeneratedId, KindCode, Log, MAX_EVENTS, OtherInputs,
};
use crate::collections::hash_index::TOUCHED_TOGETHER;
use crate::encoding::json::may_hold_json;
use crate::value::time::{has_other_epoch, is_far_future};
use crate::{Epoch, Timestamp};

/// Where the next records come from, and how they end.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RecordOrigin<'a> {
    pub(crate) kind: KindCode,
    pub(crate) epoch: Epoch,
    /// The id of the first record, if its mapping has none. The next records have the next numbers.
    pub(crate) id: GeneratedId<'a>,
    pub(crate) end: RecordEnd,
    pub(crate) others: &'a OtherInputs,
}

/// How a record ends. Each kind but the first has the maximum number of bytes in a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RecordEnd {
    /// The bytes are exactly one record.
    Input,
    /// It ends with its line.
    Line(usize),
    /// It ends with its closing brace, as in an array. Commas and white space may follow.
    Brace(usize),
}

/// The outcome of [`Log::ingest`].
#[derive(Debug, Default)]
pub(crate) struct IngestOutcome {
    pub(crate) records: u64,
    /// The bytes of these records, with the separators after them.
    pub(crate) bytes: usize,
    pub(crate) gaps: Vec<Gap>,
    /// The source and the id of the next record, if the log probably has an event with these.
    pub(crate) repeated: Option<[String; 2]>,
}

/// The records that are staged.
#[derive(Debug, Clone, Default)]
pub(super) struct StagingBuffer {
    records: Vec<StagedRecord>,
    /// The number of records that the last batch accepted. The next batch is at most twice as
    /// long. So an input with many repeated events does not stage the same records again and again.
    accepted_in_last: usize,
}

/// A record that the matcher has written into a block.
#[derive(Debug, Clone, Copy)]
pub(super) struct MatchedRecord {
    /// Its bytes, with the separators after it.
    pub(super) len: usize,
    envelope: EnvelopeValues,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct StagedRecord {
    matched: MatchedRecord,
    hash: u64,
    source: u32,
}

impl Log {
    /// Appends some records at the start of `bytes`. It stops before a record that is unknown to the automaton,
    /// repeated or unusual in any way, and may stop earlier.
    #[inline(never)]
    pub(crate) fn ingest(&mut self, origin: &RecordOrigin<'_>, bytes: &[u8]) -> IngestOutcome {
        let mut ingested = IngestOutcome::default();
        let kind = self.kinds.get(origin.kind);
        let Some(format) = kind.format.filter(|_| kind.parsed_roles != 0) else { return ingested };
        let source = &Arc::clone(&kind.name);
        if self.check_next(origin.epoch).is_err() {
            return ingested;
        }
        let is_line = matches!(origin.end, RecordEnd::Line(_));
        let input =
            RecordInput { format, id: origin.id, source, event_type: DEFAULT_TYPE, is_line };
        self.with_last_segment(&mut |log, segment| {
            let first = segment.entries.len();
            let mark = segment.block.mark();
            let is_clean = log.stage(segment.block, origin, input, bytes);
            let mut staged = core::mem::take(&mut log.staging.records);
            log.accept_staged(segment, origin.epoch, origin.others, &staged, &mut ingested);
            if is_clean && ingested.repeated.is_none() {
                log.staging.accepted_in_last = staged.len().max(log.staging.accepted_in_last);
            } else {
                let mark = segment.block.mark_after(segment.entries.len(), mark);
                log.writer.roll_back(segment.block, mark);
                log.staging.accepted_in_last = segment.entries.len() - first;
            }
            staged.clear();
            log.staging.records = staged;
        });
        ingested
    }

    /// Stages the next records. Returns false if the block has a part of one more, which could not be staged.
    #[inline(never)]
    fn stage(
        &mut self,
        block: &mut EventBlock,
        origin: &RecordOrigin<'_>,
        mut input: RecordInput<'_>,
        mut bytes: &[u8],
    ) -> bool {
        let count = (2 * self.staging.accepted_in_last)
            .clamp(1, TOUCHED_TOGETHER)
            .min(MAX_EVENTS - self.len);
        let parsed_roles = self.kinds.get(origin.kind).parsed_roles;
        while self.staging.records.len() < count && !bytes.is_empty() && 0 < block.room() {
            let automaton = &self.automaton;
            let Some(matched) =
                self.writer.match_record(block, automaton, &input, parsed_roles, origin.end, bytes)
            else {
                return false;
            };
            let staged = self.staged(block, matched);
            self.staging.records.push(staged);
            bytes = &bytes[matched.len..];
            input.id.number = input.id.number.map(|number| number + 1);
        }
        true
    }

    /// Adds what the index of duplicates needs to a record of the writer's block.
    #[expect(clippy::inline_always, reason = "it is part of the hot loop")]
    #[inline(always)]
    pub(super) fn staged(&mut self, block: &EventBlock, matched: MatchedRecord) -> StagedRecord {
        let source = self.source_code(block, matched.envelope.source);
        let hash = id_hash(self.seeds[source as usize], block.read(matched.envelope.id));
        StagedRecord { matched, hash, source }
    }

    /// Accepts staged records, up to one that is probably repeated.
    #[inline(never)]
    pub(super) fn accept_staged(
        &mut self,
        segment: &mut OpenSegment<'_>,
        epoch: Epoch,
        others: &OtherInputs,
        staged: &[StagedRecord],
        ingested: &mut IngestOutcome,
    ) {
        // None of these lookups waits for another one.
        black_box(staged.iter().fold(0, |touched, record| touched ^ self.dedup.touch(record.hash)));
        let has_earlier_keys = self.has_earlier_keys();
        for StagedRecord { matched: MatchedRecord { len, envelope }, hash, source } in staged {
            let block = &*segment.block;
            let was_before_base = has_earlier_keys
                && self.was_before_base(self.seeds[*source as usize], block.read(envelope.id));
            if was_before_base || others.may_have(envelope.time) || !self.dedup.add(*hash) {
                ingested.repeated =
                    Some([envelope.source, envelope.id].map(|name| block.read(name).name().into()));
                return;
            }
            if let Some(number) = envelope.sequence {
                ingested.gaps.extend(self.note_sequence(*source, number));
            }
            if ingested.records == 0 {
                self.note_epoch(epoch);
            }
            self.chronology.note(envelope.time);
            self.accept_in_stream(segment, envelope.subject);
            ingested.records += 1;
            ingested.bytes += len;
        }
    }
}

impl BlockWriter {
    /// Adds the record at the start of `bytes`, if the parser would neither refuse nor note it. Otherwise the caller has
    /// to roll the block back. `parsed_roles` is as in a kind of records.
    #[expect(clippy::inline_always, reason = "it is part of the hot loop")]
    #[inline(always)]
    pub(super) fn match_record(
        &mut self,
        block: &mut EventBlock,
        automaton: &FieldAutomaton,
        input: &RecordInput<'_>,
        parsed_roles: u128,
        end: RecordEnd,
        bytes: &[u8],
    ) -> Option<MatchedRecord> {
        let len = self.push_record(block, automaton, input, bytes)?;
        let event = block.event(block.len() - 1);
        let len = len + end.separator_len(event, len, &bytes[len..])?;
        let envelope = event.usual_envelope(&mut self.minutes);
        let envelope = envelope.or_else(|| checked_envelope(event, automaton))?;
        (parsed_roles >> event.layout.envelope.roles & 1 == 1)
            .then_some(MatchedRecord { len, envelope })
    }
}

impl RecordEnd {
    /// Returns the bytes between a record of this length and the next one, if it ends where it has to.
    #[inline]
    fn separator_len(self, event: BlockEvent<'_>, len: usize, rest: &[u8]) -> Option<usize> {
        match (self, rest) {
            (Self::Input, []) => Some(0),
            (Self::Line(max_bytes) | Self::Brace(max_bytes), _) if max_bytes < len => None,
            (Self::Line(_), _) if !event.layout.envelope.is_line => None,
            (Self::Line(_), [b'\n', ..]) => Some(1),
            (Self::Line(_), [b'\r', b'\n', ..]) => Some(2),
            (Self::Brace(_), _) => {
                let is_separator = |byte: &&u8| **byte == b',' || byte.is_ascii_whitespace();
                Some(rest.iter().take_while(is_separator).count())
            }
            _ => None,
        }
    }
}

/// Returns any envelope that the parser would read in the same way, and without a refusal or a notice.
#[inline(never)]
fn checked_envelope(event: BlockEvent<'_>, automaton: &FieldAutomaton) -> Option<EnvelopeValues> {
    let given = |role| event.field(role).filter(|value| !value.is_null());
    let is_wrapped = |value: FieldValue<'_>| may_hold_json(value.name().as_bytes());
    if ![EnvelopeRole::Id, EnvelopeRole::Source, EnvelopeRole::Type]
        .into_iter()
        .all(|role| event.name(role).is_name())
        || !given(EnvelopeRole::Subject).is_none_or(FieldValue::is_name)
        || event.wrapped().is_some_and(is_wrapped)
    {
        return None;
    }
    let times = event.time_format(automaton);
    let time = match given(EnvelopeRole::Time) {
        None => None,
        Some(FieldValue::Moment(time)) => Some(time),
        Some(FieldValue::Integer(number)) if times.suits(number) && !has_other_epoch(number) => {
            Some(times.read_integer(number)?)
        }
        Some(text @ (FieldValue::Text(_) | FieldValue::Json([b'"', ..]))) => {
            let text = text.name();
            Some(
                Timestamp::from_plain(text.as_bytes())
                    .or_else(|| times.read_written(text.as_bytes()).ok())?,
            )
        }
        Some(_) => return None,
    };
    // The reader judges these.
    if time.is_some_and(is_far_future) {
        return None;
    }
    let sequence = match given(EnvelopeRole::Sequence) {
        None => None,
        Some(FieldValue::Integer(number)) => number.try_into().ok(),
        Some(value) if value.is_name() => value.name().parse().ok(),
        Some(_) => return None,
    };
    let [id, source, subject] = [EnvelopeRole::Id, EnvelopeRole::Source, EnvelopeRole::Subject]
        .map(|role| event.name_value(role));
    Some(EnvelopeValues { id, source, subject, time, sequence })
}
