//! Blocks: up to 4,096 consecutive events as values of four bytes each.
//!
//! An event is an [`EventLayout`] and its values. The layout lists the edges of the
//! [automaton](super::automaton) that the record took, and the edges have all the text between the
//! values. So a record comes back byte for byte, and a view reads any field at a known offset,
//! without the fields before it.
//!
//! ```text
//! {"id":"6f1c…","type":"Paid","data":{"cents":900}}      the record
//! {"id":"      ","type":"    ","data":{"cents":    }}    four edges: the layout
//!        UUID 17         text 2                900       three values
//! ```
//!
//! A value that does not fit into four bytes is an index into the block's own tables of texts, UUIDs and
//! numbers. A block therefore depends on no other block, and the same columns serve in memory, in a spill
//! file and in stored events. Only the numbers of the edges belong to the log.
//!
//! A record that the automaton cannot take is kept *whole*, as one JSON value beside its names.
//!
//! Invariants: every index in a value is within its table; plain texts need no escapes; each JSON text is one
//! valid value; and tables only grow with the events, so the first events never refer to a later entry. Any
//! value is valid in any place, since it brings its own quotes.

mod columns;
mod matcher;
mod texts;
mod uuid;
mod value;
mod writer;

use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Range;

use super::EnvelopeRole;
use super::automaton::{EdgeId, FieldAutomaton, FormatId};
use crate::collections::paged::narrow;
use crate::value::time::MinuteCache;
use crate::{TimeFormat, Timestamp};
pub(super) use columns::{put as put_column, take as take_column};
pub(super) use matcher::RecordInput;
use texts::TextTable;
pub(super) use uuid::Uuid;
use value::{FAR_MOMENT, JSON, LARGE_INTEGER, NEAR_MOMENT, SMALL_INTEGER, TEXT, UUID};
pub(crate) use value::{FieldValue, PackedValue, TextLookupCache, json, text};
pub(super) use value::{parse_integer, read_time};
pub(super) use writer::{BlockMark, BlockWriter};

/// The maximum number of events in a block. It is small in tests, so that short logs have several blocks.
pub(super) const BLOCK_EVENTS: usize = if cfg!(test) { 1 << 4 } else { 1 << LAYOUT_BITS };

/// A block whose texts have this many bytes takes no more events, since it is spilled and read back as a whole.
pub(super) const BLOCK_BYTES: usize = if cfg!(test) { 1 << 12 } else { 1 << 24 };

/// An event's code of its layout and the index of its first value share 32 bits.
const LAYOUT_BITS: u32 = 12;
const MAX_FIRST_VALUE: usize = (1 << (32 - LAYOUT_BITS)) - 1;

/// Consecutive events.
#[derive(Debug, Clone, Default)]
pub(crate) struct EventBlock {
    /// For each event, the index of its first value above the code of its layout.
    events: Vec<u32>,
    values: Vec<PackedValue>,
    layouts: Vec<EventLayout>,
    /// The edges of all layouts, one layout after the other.
    edges: Vec<EdgeId>,
    texts: TextTable,
    json: TextTable,
    uuids: Vec<Uuid>,
    numbers: Vec<i64>,
    /// The first moment in milliseconds, from which the near ones are counted.
    base: Option<i64>,
}

/// The form that some events of a block share: their type, and their way through the automaton.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct EventLayout {
    /// The index of its first edge in the block. Whole records have no edges.
    first_edge: u32,
    edge_count: u16,
    /// The index of its first event in the block.
    first_event: u16,
    /// The value of the type in all its events.
    event_type: PackedValue,
    /// For the writer: the code of an earlier layout with the same edges, if any, and the length of that chain.
    sibling: u16,
    sibling_count: u16,
    pub(super) envelope: EnvelopeOffsets,
}

/// Stands for the offset of a value that an event does not have.
pub(super) const NO_OFFSET: u16 = u16::MAX;

/// The places of the envelope's parts among the values of an event.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct EnvelopeOffsets {
    /// The offsets of id, source, type, stream, time and sequence number. An event always has the first three.
    pub(super) of_roles: [u16; 6],
    /// The offset of a string that may hold the data or a part of the envelope, as JSON or in base64.
    pub(super) wrapped: u16,
    /// The number of values.
    pub(super) width: u16,
    pub(super) format: FormatId,
    /// A bit for each [`EnvelopeRole`] that has a field in the record.
    pub(super) roles: u8,
    /// True if the edges have no line break.
    pub(super) is_line: bool,
    /// The number of members of the data, if that is an object and each member is one value. Otherwise [`NO_OFFSET`].
    pub(super) flat_members: u16,
}

/// A whole record has its id, source, type, stream and time, and then these values.
const WHOLE_RECORD: usize = 5;
const WHOLE_DATA_START: usize = 6;
const WHOLE_DATA_END: usize = 7;

impl EnvelopeOffsets {
    const WHOLE: Self = Self {
        of_roles: [0, 1, 2, 3, 4, NO_OFFSET],
        wrapped: NO_OFFSET,
        width: 8,
        format: FormatId::MAX,
        roles: 0,
        is_line: false,
        flat_members: NO_OFFSET,
    };

    #[inline]
    const fn of(&self, role: EnvelopeRole) -> usize {
        self.of_roles[role as usize] as usize
    }
}

impl EventLayout {
    pub(crate) const fn is_whole(&self) -> bool {
        self.edge_count == 0
    }

    /// Returns the offset of the time among the values, if its events have that field.
    pub(crate) fn time_offset(&self) -> Option<usize> {
        Some(self.envelope.of(EnvelopeRole::Time))
            .filter(|offset| *offset != usize::from(NO_OFFSET))
    }

    pub(super) const fn first_event(&self) -> usize {
        self.first_event as usize
    }
}

impl EventBlock {
    pub(crate) const fn len(&self) -> usize {
        self.events.len()
    }

    /// Returns the number of events for which it has room.
    #[inline]
    pub(super) const fn room(&self) -> usize {
        let bytes = self.texts.bytes.len() + self.json.bytes.len();
        let has_room = bytes < BLOCK_BYTES && self.values.len() <= MAX_FIRST_VALUE;
        if has_room { BLOCK_EVENTS.saturating_sub(self.len()) } else { 0 }
    }

    /// Returns the code of an event's layout, and the index of the event's first value.
    #[inline]
    pub(crate) fn locate(&self, index: usize) -> (usize, usize) {
        let event = self.events[index] as usize;
        (event % (1 << LAYOUT_BITS), event >> LAYOUT_BITS)
    }

    /// Returns an event. The block must have it.
    #[inline]
    pub(crate) fn event(&self, index: usize) -> BlockEvent<'_> {
        let (layout, first) = self.locate(index);
        let layout = &self.layouts[layout];
        let values = &self.values[first..first + usize::from(layout.envelope.width)];
        BlockEvent { block: self, layout, values }
    }

    /// Returns the values of all events, one event after the other.
    #[inline]
    pub(crate) fn values(&self) -> &[PackedValue] {
        &self.values
    }

    pub(crate) fn layouts(&self) -> &[EventLayout] {
        &self.layouts
    }

    #[inline]
    pub(crate) fn edges_of(&self, layout: &EventLayout) -> &[EdgeId] {
        &self.edges[layout.first_edge as usize..][..layout.edge_count.into()]
    }

    /// Looks a value up in the tables.
    #[expect(clippy::inline_always, reason = "the result would go through memory")]
    #[inline(always)]
    pub(crate) fn read(&self, value: PackedValue) -> FieldValue<'_> {
        match value.tag() {
            SMALL_INTEGER => FieldValue::Integer(value.number()),
            TEXT => FieldValue::Text(self.texts.get(value.index())),
            NEAR_MOMENT => FieldValue::Moment(self.near_moment(value)),
            UUID => FieldValue::Uuid(&self.uuids[value.index()]),
            LARGE_INTEGER => FieldValue::Integer(self.numbers[value.index()]),
            FAR_MOMENT => FieldValue::Moment(Timestamp::from_micros(self.numbers[value.index()])),
            _ => FieldValue::Json(self.json.get(value.index())),
        }
    }

    /// Returns the moment in a value, if it is written in RFC 3339 or nearly so.
    #[inline]
    pub(crate) fn usual_time(
        &self,
        value: PackedValue,
        minutes: &mut MinuteCache,
    ) -> Option<Timestamp> {
        match value.tag() {
            NEAR_MOMENT => Some(self.near_moment(value)),
            TEXT => minutes.time(self.texts.get(value.index())),
            FAR_MOMENT => Some(Timestamp::from_micros(self.numbers[value.index()])),
            _ => None,
        }
    }

    #[inline]
    fn near_moment(&self, value: PackedValue) -> Timestamp {
        Timestamp::from_millis(self.base.unwrap_or(0).wrapping_add(value.number()))
    }

    /// Gives the edges and formats the numbers that they have in another automaton.
    pub(super) fn renumber(&mut self, edges: &[EdgeId], formats: &[FormatId]) {
        for edge in &mut self.edges {
            *edge = edges[usize::from(*edge)];
        }
        for layout in self.layouts.iter_mut().filter(|layout| !layout.is_whole()) {
            layout.envelope.format = formats[usize::from(layout.envelope.format)];
        }
    }

    /// Returns an empty block with room for about as much as this one has.
    pub(super) fn successor(&self) -> Self {
        fn room<T>(items: &[T]) -> Vec<T> {
            Vec::with_capacity(items.len() + items.len() / 16)
        }
        let table =
            |texts: &TextTable| TextTable { bytes: room(&texts.bytes), ends: room(&texts.ends) };
        Self {
            events: Vec::with_capacity(self.len()),
            values: room(&self.values),
            texts: table(&self.texts),
            json: table(&self.json),
            uuids: Vec::with_capacity(self.uuids.len()),
            ..Self::default()
        }
    }

    /// Frees the spare memory of a block that is full.
    pub(super) fn shrink(&mut self) {
        for table in [&mut self.texts, &mut self.json] {
            table.bytes.shrink_to_fit();
            table.ends.shrink_to_fit();
        }
        self.values.shrink_to_fit();
        self.layouts.shrink_to_fit();
        self.edges.shrink_to_fit();
        self.uuids.shrink_to_fit();
        self.numbers.shrink_to_fit();
    }

    pub(super) fn memory(&self) -> usize {
        let table = |texts: &TextTable| texts.bytes.capacity() + texts.ends.capacity() * 4;
        (self.events.capacity() + self.values.capacity()) * 4
            + self.layouts.capacity() * size_of::<EventLayout>()
            + self.edges.capacity() * size_of::<EdgeId>()
            + table(&self.texts)
            + table(&self.json)
            + self.uuids.capacity() * size_of::<Uuid>()
            + self.numbers.capacity() * 8
    }
}

/// The envelope of an event, as far as appending needs it.
#[derive(Debug, Clone, Copy)]
pub(super) struct EnvelopeValues {
    pub(super) id: PackedValue,
    pub(super) source: PackedValue,
    pub(super) subject: PackedValue,
    pub(super) time: Option<Timestamp>,
    pub(super) sequence: Option<u64>,
}

/// The place of a top-level field of an event.
#[derive(Debug, Clone, Copy)]
pub(super) enum AttributePlace {
    Absent,
    /// It has the value with this offset.
    Value(usize),
    /// Only the assembled record can tell.
    InRecord,
}

/// An event where it lies in its block.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BlockEvent<'a> {
    block: &'a EventBlock,
    pub(crate) layout: &'a EventLayout,
    values: &'a [PackedValue],
}

impl<'a> BlockEvent<'a> {
    #[inline]
    pub(super) fn edges(self) -> &'a [EdgeId] {
        self.block.edges_of(self.layout)
    }

    /// Returns the value of the id, the source, the type or the stream. An event without a stream belongs to
    /// the stream with the name of its source.
    #[inline]
    pub(crate) fn name_value(self, role: EnvelopeRole) -> PackedValue {
        let envelope = &self.layout.envelope;
        let is_null =
            |value: &PackedValue| value.tag() == JSON && self.block.read(*value).is_null();
        match self.values.get(envelope.of(role)) {
            Some(value) if role != EnvelopeRole::Subject || !is_null(value) => *value,
            _ => self.values[envelope.of(EnvelopeRole::Source)],
        }
    }

    pub(crate) fn name(self, role: EnvelopeRole) -> FieldValue<'a> {
        self.block.read(self.name_value(role))
    }

    /// Returns the envelope if the event has all of it in the usual way: an id that is no JSON, plain texts as
    /// source, type and stream, a usual time, and neither a sequence number nor a string to unpack.
    #[inline]
    pub(super) fn usual_envelope(self, minutes: &mut MinuteCache) -> Option<EnvelopeValues> {
        let envelope = &self.layout.envelope;
        let value = |role| self.values.get(envelope.of(role)).copied();
        let id = value(EnvelopeRole::Id)?;
        let source = value(EnvelopeRole::Source)?;
        let subject = value(EnvelopeRole::Subject)?;
        let time = Some(self.block.usual_time(value(EnvelopeRole::Time)?, minutes)?);
        let is_usual = id.tag() != JSON
            && source.tag() == TEXT
            && subject.tag() == TEXT
            && self.layout.event_type.tag() == TEXT
            && envelope.of_roles[EnvelopeRole::Sequence as usize] & envelope.wrapped == NO_OFFSET;
        is_usual.then_some(EnvelopeValues { id, source, subject, time, sequence: None })
    }

    /// Returns the value in the field of a role, if the event has that field.
    #[inline]
    pub(super) fn field(self, role: EnvelopeRole) -> Option<FieldValue<'a>> {
        self.values.get(self.layout.envelope.of(role)).map(|value| self.block.read(*value))
    }

    /// Returns the string that may hold JSON which a reader has to unpack, if the event has one.
    #[inline]
    pub(super) fn wrapped(self) -> Option<FieldValue<'a>> {
        self.values
            .get(usize::from(self.layout.envelope.wrapped))
            .map(|value| self.block.read(*value))
    }

    pub(crate) fn time(self, automaton: &FieldAutomaton) -> Option<Timestamp> {
        match (self.field(EnvelopeRole::Time)?, automaton.time_reader) {
            (FieldValue::Moment(time), _) => Some(time),
            (value, Some(read)) => read(value, self.time_format(automaton)),
            (value, None) => Timestamp::from_plain(value.name().as_bytes()),
        }
    }

    pub(super) fn time_format(self, automaton: &FieldAutomaton) -> TimeFormat {
        automaton.format(self.layout.envelope.format).map_or_default(|format| format.times)
    }

    /// Finds a top-level field. It has the same place in all events of one layout.
    pub(super) fn find_attribute(self, automaton: &FieldAutomaton, name: &str) -> AttributePlace {
        if self.layout.is_whole() {
            return AttributePlace::InRecord;
        }
        let edges = self.edges();
        match edges.iter().rposition(|edge| automaton.names_attribute(*edge, name)) {
            Some(at) if automaton.leads_to_attribute(edges[at], name) => AttributePlace::Value(at),
            Some(_) => AttributePlace::InRecord,
            None => AttributePlace::Absent,
        }
    }

    pub(super) fn value(self, offset: usize) -> FieldValue<'a> {
        self.block.read(self.values[offset])
    }

    /// Appends the record as it came. Returns the range of the data there, which is empty without data.
    pub(super) fn write_record(self, automaton: &FieldAutomaton, raw: &mut String) -> Range<usize> {
        if self.layout.is_whole() {
            self.block.read(self.values[WHOLE_RECORD]).write_json(raw);
            return self.whole_data();
        }
        automaton.write_record(self.edges(), raw, &mut |offset, raw| {
            self.block.read(self.values[offset]).write_json(raw);
        })
    }

    /// Does the same without the values, except for a whole record.
    pub(super) fn write_example(
        self,
        automaton: &FieldAutomaton,
        raw: &mut String,
    ) -> Range<usize> {
        if self.layout.is_whole() {
            return self.write_record(automaton, raw);
        }
        automaton.write_record(self.edges(), raw, &mut |_, raw| raw.push('0'))
    }

    fn whole_data(self) -> Range<usize> {
        let offset = |at: usize| match self.block.read(self.values[at]) {
            FieldValue::Integer(offset) => usize::try_from(offset).unwrap_or(usize::MAX),
            _ => usize::MAX,
        };
        offset(WHOLE_DATA_START)..offset(WHOLE_DATA_END)
    }

    /// Returns the members of the data with their values, if the data is an object without nested ones.
    #[cfg(feature = "serde")]
    #[inline]
    pub(crate) fn flat_data(
        self,
        automaton: &'a FieldAutomaton,
    ) -> Option<impl Iterator<Item = (&'a str, FieldValue<'a>)>> {
        let member = move |(edge, value): (&EdgeId, &PackedValue)| {
            Some((automaton.edge(*edge).data_member.as_deref()?, self.block.read(*value)))
        };
        let fields = self.edges().iter().zip(self.values);
        (self.layout.envelope.flat_members != NO_OFFSET).then(|| fields.filter_map(member))
    }

    /// Returns the number of members that [`BlockEvent::flat_data`] has.
    #[cfg(feature = "serde")]
    pub(crate) const fn data_width(self) -> usize {
        match self.layout.envelope.flat_members {
            NO_OFFSET => 0,
            members => members as usize,
        }
    }
}
