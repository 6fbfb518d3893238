//! Adds events to a block, and takes them back.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

use super::matcher::StepBuffer;
use super::texts::TextCache;
use super::value::{FAR_MOMENT, JSON, LARGE_INTEGER, NEAR_MOMENT, SMALL_INTEGER, TEXT, UUID};
use super::{
    BlockEvent, EnvelopeOffsets, EventBlock, EventLayout, FieldValue, LAYOUT_BITS, PackedValue,
    TextLookupCache, Uuid, narrow, parse_integer,
};
use crate::collections::hash_index::mix;
use crate::encoding::json::{plain_bytes, quote};
use crate::log::automaton::{EdgeId, MemberSet};
use crate::log::{EnvelopeRole, ParsedRecord};
use crate::value::time::MinuteCache;

/// The caches for adding events to one block. Empty caches are right for any block.
#[derive(Debug, Default)]
pub(in crate::log) struct BlockWriter {
    pub(super) texts: TextCache,
    json: TextCache,
    /// The codes of recent layouts, by a hash of their edges.
    layouts: Vec<u16>,
    /// The codes that the log has for the block's texts as sources, and as streams.
    pub(in crate::log) sources: TextLookupCache<u32>,
    pub(in crate::log) streams: TextLookupCache<u32>,
    pub(in crate::log) minutes: MinuteCache,
    members: MemberSet,
    pub(super) steps: StepBuffer,
    /// True if the caches may have entries.
    is_used: bool,
    /// The end of the events that the last [`BlockWriter::cut`] has kept.
    last_cut: BlockMark,
}

/// A copy of a log fills caches of its own.
impl Clone for BlockWriter {
    fn clone(&self) -> Self {
        Self::default()
    }
}

const CACHED_LAYOUT_BITS: u32 = if cfg!(test) { 3 } else { 12 };

/// The maximum number of types that are found for the same edges.
const MAX_SIBLINGS: u16 = 64;

/// The lengths of a block's columns at some time, to go back to them.
#[derive(Debug, Clone, Copy, Default)]
pub(in crate::log) struct BlockMark {
    events: usize,
    values: usize,
    texts: usize,
    json: usize,
    uuids: usize,
    numbers: usize,
}

impl EventBlock {
    #[inline]
    pub(in crate::log) const fn mark(&self) -> BlockMark {
        BlockMark {
            events: self.events.len(),
            values: self.values.len(),
            texts: self.texts.len(),
            json: self.json.len(),
            uuids: self.uuids.len(),
            numbers: self.numbers.len(),
        }
    }

    /// Returns the mark that the block had after so many events. It reads the values from an earlier mark on.
    #[inline(never)]
    pub(in crate::log) fn mark_after(&self, events: usize, since: BlockMark) -> BlockMark {
        let end_of = |last: usize| self.locate(last).1 + self.event(last).values.len();
        let values = events.checked_sub(1).map_or(0, end_of);
        let mut lens = [0; 8];
        for value in &self.values[since.values..values] {
            let len = &mut lens[value.tag() as usize];
            *len = (value.index() + 1).max(*len);
        }
        let len = |tag: u32| lens[tag as usize];
        BlockMark {
            events,
            values,
            texts: len(TEXT).max(since.texts),
            json: len(JSON).max(since.json),
            uuids: len(UUID).max(since.uuids),
            numbers: len(LARGE_INTEGER).max(len(FAR_MOMENT)).max(since.numbers),
        }
    }

    #[inline]
    pub(super) fn integer(&mut self, number: i64) -> PackedValue {
        PackedValue::of_number(SMALL_INTEGER, number)
            .unwrap_or_else(|| self.large(LARGE_INTEGER, number))
    }

    #[inline]
    pub(super) fn moment(&mut self, millis: i64) -> PackedValue {
        let since = millis.wrapping_sub(*self.base.get_or_insert(millis));
        PackedValue::of_number(NEAR_MOMENT, since)
            .unwrap_or_else(|| self.large(FAR_MOMENT, millis * 1_000))
    }

    #[inline(never)]
    fn large(&mut self, tag: u32, number: i64) -> PackedValue {
        self.numbers.push(number);
        PackedValue::of_index(tag, self.numbers.len() - 1)
    }

    #[inline]
    pub(super) fn uuid(&mut self, uuid: Uuid) -> PackedValue {
        self.uuids.push(uuid);
        PackedValue::of_index(UUID, self.uuids.len() - 1)
    }

    /// Adds a plain text that is not expected again, such as an id.
    pub(super) fn unique_text(&mut self, text: &[u8]) -> PackedValue {
        PackedValue::of_index(TEXT, self.texts.push(text))
    }

    /// Returns the index of the first edge that belongs to no layout yet.
    #[inline]
    pub(super) fn end_of_layouts(&self) -> usize {
        self.layouts
            .last()
            .map_or(0, |last| last.first_edge as usize + usize::from(last.edge_count))
    }
}

impl BlockWriter {
    /// Empties the caches, because the next event goes to another block.
    pub(in crate::log) fn reset(&mut self) {
        self.last_cut = BlockMark::default();
        if core::mem::take(&mut self.is_used) {
            self.texts.clear();
            self.json.clear();
            self.layouts.fill(0);
            self.sources.clear();
            self.streams.clear();
        }
    }

    /// Keeps only the first events. A node does so after each trial, so this reads only the values since the last cut.
    pub(in crate::log) fn cut(&mut self, block: &mut EventBlock, events: usize) {
        let since = Some(self.last_cut).filter(|last| last.events <= events);
        let mark = block.mark_after(events, since.unwrap_or_default());
        self.roll_back(block, mark);
        self.last_cut = mark;
    }

    /// Removes everything that was added after a mark.
    #[inline(never)]
    pub(in crate::log) fn roll_back(&mut self, block: &mut EventBlock, mark: BlockMark) {
        if mark.events < self.last_cut.events {
            self.last_cut = BlockMark::default();
        }
        block.events.truncate(mark.events);
        block.values.truncate(mark.values);
        block.uuids.truncate(mark.uuids);
        block.numbers.truncate(mark.numbers);
        while block.layouts.pop_if(|layout| mark.events <= layout.first_event()).is_some() {}
        block.edges.truncate(block.end_of_layouts());
        self.texts.truncate(&mut block.texts, mark.texts);
        self.json.truncate(&mut block.json, mark.json);
        self.sources.truncate(mark.texts, mark.json);
        self.streams.truncate(mark.texts, mark.json);
        if mark.events == 0 {
            block.base = None;
            self.is_used = false;
        }
    }

    /// Adds a value to the tables, if it needs an entry there.
    #[inline]
    pub(super) fn pack(&mut self, block: &mut EventBlock, value: FieldValue<'_>) -> PackedValue {
        match value {
            FieldValue::Integer(number) => block.integer(number),
            FieldValue::Text(text) => {
                PackedValue::of_index(TEXT, self.texts.intern(&mut block.texts, text))
            }
            FieldValue::Uuid(uuid) => block.uuid(*uuid),
            FieldValue::Moment(time) if time.micros() % 1_000 == 0 => block.moment(time.millis()),
            FieldValue::Moment(time) => block.large(FAR_MOMENT, time.micros()),
            FieldValue::Json(json) => {
                PackedValue::of_index(JSON, self.json.intern(&mut block.json, json))
            }
        }
    }

    /// Appends a value to the next event.
    pub(super) fn push(&mut self, block: &mut EventBlock, value: FieldValue<'_>) {
        let value = self.pack(block, value);
        block.values.push(value);
    }

    /// Appends a name that stands in no field of the record, or that of a whole record.
    pub(super) fn push_name(&mut self, block: &mut EventBlock, name: &str) {
        let mut quoted = String::new();
        let value = if let Some(number) = parse_integer(name.as_bytes()) {
            FieldValue::Integer(number)
        } else if plain_bytes(name.as_bytes()) == name.len() {
            FieldValue::Text(name.as_bytes())
        } else {
            quote(name, &mut quoted);
            FieldValue::Json(quoted.as_bytes())
        };
        self.push(block, value);
    }

    /// Adds an event that keeps its record whole.
    pub(in crate::log) fn push_whole(&mut self, block: &mut EventBlock, record: &ParsedRecord<'_>) {
        let first_value = block.values.len();
        for name in [&record.id, &record.source, &record.event_type, &record.subject] {
            self.push_name(block, name);
        }
        let offset = |offset: usize| FieldValue::Integer(i64::try_from(offset).unwrap_or(0));
        let time = record.time.map_or(FieldValue::Json(b"null"), FieldValue::Moment);
        let raw = FieldValue::Json(record.raw.as_bytes());
        for value in [time, raw, offset(record.data.start), offset(record.data.end)] {
            self.push(block, value);
        }
        self.end_with(block, first_value, &[], EnvelopeOffsets::WHOLE);
    }

    /// Adds an event of another block. `edges` are its edges, by the numbers that they have for this block.
    pub(in crate::log) fn copy(
        &mut self,
        block: &mut EventBlock,
        event: BlockEvent<'_>,
        edges: &[EdgeId],
    ) {
        let first_value = block.values.len();
        let id = event.layout.envelope.of(EnvelopeRole::Id);
        for (offset, value) in event.values.iter().enumerate() {
            let short = (value.tag() == TEXT).then(|| event.block.texts.short(value.index()));
            let value = match (event.block.read(*value), short.flatten()) {
                (FieldValue::Text(text), _) if offset == id => block.unique_text(text),
                (_, Some((lanes, len))) => PackedValue::of_index(
                    TEXT,
                    self.texts.intern_short(&mut block.texts, lanes, len),
                ),
                (value, None) => self.pack(block, value),
            };
            block.values.push(value);
        }
        self.end_with(block, first_value, edges, event.layout.envelope);
    }

    /// Completes an event whose envelope is known.
    fn end_with(
        &mut self,
        block: &mut EventBlock,
        first_value: usize,
        edges: &[EdgeId],
        envelope: EnvelopeOffsets,
    ) {
        block.edges.extend_from_slice(edges);
        self.end_event(block, first_value, |_, _| Some(envelope));
    }

    /// Completes the event whose values begin at an index, and whose edges belong to no layout yet. If the layout
    /// is new, `analyse` finds its envelope or refuses it.
    #[inline]
    pub(super) fn end_event(
        &mut self,
        block: &mut EventBlock,
        first_value: usize,
        analyse: impl FnOnce(&[EdgeId], &mut MemberSet) -> Option<EnvelopeOffsets>,
    ) -> Option<()> {
        let first_edge = block.end_of_layouts();
        let edges = &block.edges[first_edge..];
        let values = &block.values[first_value..];
        let mut candidate =
            self.layouts.get(layout_slot(edges)).map_or(usize::MAX, |code| usize::from(*code));
        let mut same_edges = None;
        if block
            .layouts
            .get(candidate)
            .is_some_and(|known| is_same_walk(block.edges_of(known), edges))
        {
            same_edges = Some(candidate);
            while let Some(known) = block.layouts.get(candidate) {
                if values.get(known.envelope.of(EnvelopeRole::Type)) == Some(&known.event_type) {
                    block.edges.truncate(first_edge);
                    block.events.push(narrow(first_value << LAYOUT_BITS | candidate));
                    return Some(());
                }
                candidate = known.sibling.into();
            }
        }
        let envelope = match same_edges {
            Some(code) => block.layouts[code].envelope,
            None => analyse(edges, &mut self.members)?,
        };
        self.add_layout(block, first_value, envelope, same_edges)
    }

    /// Adds an event with a new layout. `sibling` is the latest layout with the same edges.
    #[inline(never)]
    fn add_layout(
        &mut self,
        block: &mut EventBlock,
        first_value: usize,
        envelope: EnvelopeOffsets,
        sibling: Option<usize>,
    ) -> Option<()> {
        let first_edge = block.end_of_layouts();
        let code = block.layouts.len();
        // An input with ever new types would make the chain of siblings long.
        let sibling =
            sibling.filter(|sibling| block.layouts[*sibling].sibling_count < MAX_SIBLINGS);
        let layout = EventLayout {
            first_edge: narrow(first_edge),
            edge_count: u16::try_from(block.edges.len() - first_edge).ok()?,
            first_event: u16::try_from(block.len()).ok()?,
            event_type: block.values[first_value + envelope.of(EnvelopeRole::Type)],
            sibling: sibling.and_then(|code| code.try_into().ok()).unwrap_or(u16::MAX),
            sibling_count: sibling.map_or(0, |sibling| block.layouts[sibling].sibling_count + 1),
            envelope,
        };
        if self.layouts.is_empty() {
            self.layouts = vec![0; 1 << CACHED_LAYOUT_BITS];
        }
        self.layouts[layout_slot(&block.edges[first_edge..])] = u16::try_from(code).ok()?;
        block.layouts.push(layout);
        block.events.push(narrow(first_value << LAYOUT_BITS | code));
        Some(())
    }

    /// Notes that the block has events, so that the caches may have entries.
    pub(in crate::log) const fn note_use(&mut self) {
        self.is_used = true;
    }

    pub(in crate::log) fn memory(&self) -> usize {
        self.texts.memory() + self.json.memory()
    }
}

/// Returns four edges as one number.
#[inline]
fn word(edges: [EdgeId; 4]) -> u64 {
    let [a, b, c, d] = edges.map(u64::from);
    a | b << 16 | c << 32 | d << 48
}

/// Compares four edges at a time. In WebAssembly, `==` would compare them byte by byte.
#[inline]
fn is_same_walk(a: &[EdgeId], b: &[EdgeId]) -> bool {
    let (a_words, a_rest) = a.as_chunks();
    let (b_words, b_rest) = b.as_chunks();
    a.len() == b.len()
        && a_words.iter().zip(b_words).all(|(a, b)| word(*a) == word(*b))
        && a_rest.iter().zip(b_rest).all(|(a, b)| a == b)
}

/// Returns the place of these edges in the cache of layouts.
#[inline]
fn layout_slot(edges: &[EdgeId]) -> usize {
    let (words, rest) = edges.as_chunks();
    let start = rest.iter().fold(0, |start, edge| start << 16 | u64::from(*edge));
    let hash = words.iter().fold(mix(start), |hash, edges| mix(hash ^ word(*edges)));
    (hash >> (64 - CACHED_LAYOUT_BITS)) as usize
}
