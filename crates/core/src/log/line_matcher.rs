//! Matches lines apart from a log, so that several threads can do that for one input.
//!
//! A [`LineMatcher`] is a snapshot of the automaton, and writes lines into blocks of their own. Edges are never
//! renumbered, so the log can later take such a block as its next segment. It only has to look for repeated events
//! and to give each event its place in its stream.

use alloc::rc::Rc;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::automaton::FormatId;
use super::block::{BlockMark, BlockWriter, EventBlock, RecordInput};
use super::event::DEFAULT_TYPE;
use super::ingest::{IngestOutcome, MatchedRecord, RecordEnd};
use super::segment::{OwnedSegment, Segment};
use super::segment_list::SegmentLocation;
use super::{EnvelopeRole, FieldAutomaton, GeneratedId, KindCode, Log};
use crate::collections::hash_index::TOUCHED_TOGETHER;

/// The line of an input at which a reader is.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NextLine {
    /// Its number among the lines, and among the records.
    pub(crate) line: u64,
    pub(crate) record: u64,
    /// The maximum length of a record.
    pub(crate) max_bytes: usize,
}

/// Everything that is needed to match the lines of one input on another thread.
#[doc(hidden)]
#[derive(Debug, Clone)]
pub struct LineMatcher {
    automaton: Arc<FieldAutomaton>,
    kind: KindCode,
    format: FormatId,
    parsed_roles: u128,
    source: Arc<str>,
    /// The prefix of ids, if they are the numbers of the records.
    id_prefix: Option<Arc<str>>,
    /// Later lines are presumed to be one record each.
    made_at: NextLine,
}

/// Consecutive lines in blocks that belong to no log yet.
#[derive(Debug)]
pub(crate) struct MatchedLines {
    blocks: Vec<(EventBlock, Vec<MatchedRecord>)>,
    kind: KindCode,
    opaque_objects: usize,
    /// The presumed number of the first record, if the ids depend on it.
    first_record: Option<u64>,
}

impl MatchedLines {
    /// Returns the length of the lines.
    pub(crate) fn bytes(&self) -> usize {
        self.blocks.iter().flat_map(|(_, records)| records).map(|record| record.len).sum()
    }
}

impl LineMatcher {
    /// Matches the lines at the start of `bytes`, up to one that needs the parser. The first is this line of the input.
    pub(crate) fn match_lines(&self, mut bytes: &[u8], line: u64) -> MatchedLines {
        let first_record = self.made_at.record + line.saturating_sub(self.made_at.line);
        let prefix = self.id_prefix.as_deref().unwrap_or_default();
        let mut input = RecordInput {
            format: self.format,
            id: GeneratedId { prefix, number: Some(first_record) },
            source: &self.source,
            event_type: DEFAULT_TYPE,
            is_line: true,
        };
        let mut blocks = Vec::new();
        loop {
            let (block, records) = self.match_block(&mut input, &mut bytes);
            let is_full = block.room() == 0;
            blocks.extend((!records.is_empty()).then_some((block, records)));
            if !is_full {
                break;
            }
        }
        MatchedLines {
            blocks,
            kind: self.kind,
            opaque_objects: self.automaton.opaque_objects(),
            first_record: self.id_prefix.is_some().then_some(first_record),
        }
    }

    /// Fills a block as far as it can, and moves `input` and `bytes` on to the next line.
    fn match_block(
        &self,
        input: &mut RecordInput<'_>,
        bytes: &mut &[u8],
    ) -> (EventBlock, Vec<MatchedRecord>) {
        let Self { automaton, parsed_roles, .. } = self;
        let end = RecordEnd::Line(self.made_at.max_bytes);
        let mut writer = BlockWriter::default();
        let mut block = EventBlock::default();
        let mut records = Vec::new();
        while 0 < block.room() && !bytes.is_empty() {
            let mark = block.mark();
            let Some(record) =
                writer.match_record(&mut block, automaton, input, *parsed_roles, end, bytes)
            else {
                writer.roll_back(&mut block, mark);
                break;
            };
            records.push(record);
            *bytes = &bytes[record.len..];
            input.id.number = input.id.number.map(|number| number + 1);
        }
        (block, records)
    }
}

impl Log {
    /// Returns a matcher for records of a kind, once the parser has read one.
    pub(crate) fn line_matcher(&self, kind: KindCode, next: NextLine) -> Option<LineMatcher> {
        let known = self.kinds.get(kind);
        let has_ids = known.paths[EnvelopeRole::Id as usize].is_some();
        Some(LineMatcher {
            automaton: Arc::clone(&self.automaton),
            kind,
            format: known.format.filter(|_| known.parsed_roles != 0)?,
            parsed_roles: known.parsed_roles,
            source: Arc::clone(&known.name),
            id_prefix: (!has_ids).then(|| self.prefix(kind)),
            made_at: next,
        })
    }

    /// Appends lines that a matcher of this log has matched, up to one that is probably repeated. It appends none
    /// if it would match them otherwise by now. The first is the record with this number in its input.
    pub(crate) fn ingest_matched(
        &mut self,
        kind: KindCode,
        record: u64,
        lines: MatchedLines,
    ) -> IngestOutcome {
        let mut ingested = IngestOutcome::default();
        let is_current = lines.kind == kind
            && lines.opaque_objects == self.automaton.opaque_objects()
            && lines.first_record.is_none_or(|presumed| presumed == record);
        for (block, records) in lines.blocks.into_iter().filter(|_| is_current) {
            if ingested.repeated.is_some() || self.check_room(block.len()).is_err() {
                break;
            }
            self.ingest_block(block, &records, &mut ingested);
        }
        ingested
    }

    fn ingest_block(
        &mut self,
        block: EventBlock,
        records: &[MatchedRecord],
        ingested: &mut IngestOutcome,
    ) {
        if let Some(SegmentLocation::InMemory(last)) = self.parts.last_mut().map(|it| &mut it.place)
        {
            Segment::shrink(last);
        }
        let epoch = self.epoch();
        let entries = Vec::with_capacity(block.len() + 1);
        let segment = OwnedSegment { block, entries, types: Vec::new() };
        self.push_part(self.len, SegmentLocation::InMemory(Rc::new(segment.into())));
        self.change_last_segment(&mut |log, segment| {
            let mut staged = Vec::with_capacity(TOUCHED_TOGETHER);
            for batch in records.chunks(TOUCHED_TOGETHER) {
                staged.clear();
                staged.extend(batch.iter().map(|record| log.staged(segment.block, *record)));
                log.accept_staged(
                    segment,
                    epoch,
                    &super::OtherInputs::default(),
                    &staged,
                    ingested,
                );
                if ingested.repeated.is_some() {
                    let mark =
                        segment.block.mark_after(segment.entries.len(), BlockMark::default());
                    return log.writer.roll_back(segment.block, mark);
                }
            }
        });
    }
}
