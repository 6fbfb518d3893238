//! A block as bytes, for spill files and stored events. Each column is a count and then its items, little-endian.

use alloc::vec::Vec;

use super::texts::{MAX_SHARED_BYTES, TextTable};
use super::value::{FAR_MOMENT, JSON, LARGE_INTEGER, NEAR_MOMENT, SMALL_INTEGER, TEXT, UUID};
use super::{
    EnvelopeOffsets, EventBlock, EventLayout, FieldValue, LAYOUT_BITS, MAX_FIRST_VALUE,
    PackedValue, Uuid, WHOLE_RECORD, narrow,
};
use crate::encoding::json::{is_value, plain_bytes};
use crate::log::EnvelopeRole;
use crate::log::automaton::{EdgeId, FieldAutomaton, MemberSet};

/// The description of a problem with a block from outside.
type BlockProblem = &'static str;

const CUT: BlockProblem = "the end of a block";

/// The first byte of a character never has these two highest bits.
const CONTINUATION: u8 = 0b10;

impl EventBlock {
    pub(in crate::log) fn write(&self, out: &mut Vec<u8>) {
        let layout_code = |event: &u32| u16::try_from(event % (1 << LAYOUT_BITS)).unwrap_or(0);
        put(out, &self.layouts, |layout| layout.edge_count.to_le_bytes());
        put(out, &self.edges, |edge| edge.to_le_bytes());
        put(out, &self.events, |event| layout_code(event).to_le_bytes());
        put(out, &self.values, |value| value.0.to_le_bytes());
        put(out, self.base.as_slice(), |base| base.to_le_bytes());
        put(out, &self.numbers, |number| number.to_le_bytes());
        put(out, &self.uuids, |Uuid([front, back])| {
            (u128::from(*back) << 64 | u128::from(*front)).to_le_bytes()
        });
        for table in [&self.texts, &self.json] {
            put(out, &table.ends, |end| end.to_le_bytes());
            put(out, &table.bytes, |byte| [*byte]);
        }
    }

    /// Returns about the number of bytes that [`EventBlock::write`] appends.
    pub(in crate::log) fn written_bytes(&self) -> usize {
        let table = |texts: &TextTable| texts.bytes.len() + texts.ends.len() * 4;
        (self.layouts.len() + self.edges.len() + self.events.len()) * 2
            + self.values.len() * 4
            + self.numbers.len() * 8
            + self.uuids.len() * 16
            + table(&self.texts)
            + table(&self.json)
            + 64
    }

    /// Reads the columns of a block, and moves `bytes` behind it. `envelope_of` returns the
    /// envelope of a layout that has edges, by the layout's code and these edges.
    fn read_columns(
        bytes: &mut &[u8],
        mut envelope_of: impl FnMut(usize, &[EdgeId]) -> Option<EnvelopeOffsets>,
    ) -> Result<Self, BlockProblem> {
        let edge_counts = take(bytes, u16::from_le_bytes)?;
        let mut block = Self { edges: take(bytes, u16::from_le_bytes)?, ..Self::default() };
        block.events = take(bytes, |code| u16::from_le_bytes(code).into())?;
        block.values = take(bytes, |value| PackedValue(u32::from_le_bytes(value)))?;
        block.base = take(bytes, i64::from_le_bytes)?.pop();
        block.numbers = take(bytes, i64::from_le_bytes)?;
        let word = |bytes: &[u8; 16], at: usize| u64::from_le_bytes(bytes.as_chunks().0[at]);
        block.uuids = take(bytes, |bytes| Uuid([word(&bytes, 0), word(&bytes, 1)]))?;
        for table in [&mut block.texts, &mut block.json] {
            table.ends = take(bytes, u32::from_le_bytes)?;
            table.bytes = column::<1>(bytes)?.as_flattened().into();
        }
        if !(1..=1 << LAYOUT_BITS).contains(&block.len()) {
            return Err("a block without events, or with too many");
        }
        let mut first_value = 0;
        for index in 0..block.len() {
            let code = block.events[index] as usize;
            // Layouts are numbered in the order of their first events.
            if code == block.layouts.len() {
                let first_edge = block.end_of_layouts();
                let edge_count = *edge_counts.get(code).ok_or("a layout that is not there")?;
                let edges =
                    block.edges.get(first_edge..first_edge + usize::from(edge_count)).ok_or(CUT)?;
                let envelope = if edges.is_empty() {
                    Some(EnvelopeOffsets::WHOLE)
                } else {
                    envelope_of(code, edges)
                };
                let envelope = envelope.ok_or("a layout that no record can have")?;
                block.layouts.push(EventLayout {
                    first_edge: narrow(first_edge),
                    edge_count,
                    first_event: u16::try_from(index).unwrap_or(0),
                    event_type: *block
                        .values
                        .get(first_value + envelope.of(EnvelopeRole::Type))
                        .ok_or(CUT)?,
                    sibling: u16::MAX,
                    sibling_count: 0,
                    envelope,
                });
            }
            let layout = block.layouts.get(code).filter(|_| first_value <= MAX_FIRST_VALUE);
            block.events[index] = narrow(first_value << LAYOUT_BITS | code);
            first_value += usize::from(layout.ok_or("a layout that is not there")?.envelope.width);
        }
        let is_whole =
            first_value == block.values.len() && block.end_of_layouts() == block.edges.len();
        if is_whole { Ok(block) } else { Err("values or edges that belong to no event") }
    }

    /// Appends the block for a spill file. It is read back without the automaton, so it has its envelopes too.
    pub(in crate::log) fn write_spilled(&self, out: &mut Vec<u8>) {
        put(out, &self.layouts, |layout| layout.envelope.to_bytes());
        self.write(out);
    }

    pub(in crate::log) fn read_spilled(bytes: &mut &[u8]) -> Option<Self> {
        let envelopes = take(bytes, EnvelopeOffsets::from_bytes).ok()?;
        Self::read_columns(bytes, |code, _| envelopes.get(code).copied()).ok()
    }

    /// Reads a block from outside, and checks all invariants of blocks. Later readers need no checks then.
    ///
    /// It must not be inlined. In WebAssembly, a loop runs to its end in the slow code that it began in, and
    /// only new calls use the fast code that was compiled meanwhile.
    #[inline(never)]
    pub(in crate::log) fn read_checked(
        bytes: &mut &[u8],
        automaton: &FieldAutomaton,
    ) -> Result<Self, BlockProblem> {
        let mut members = MemberSet::default();
        let analyse = |_, edges: &[EdgeId]| {
            automaton.is_walk(edges).then(|| automaton.analyse(edges, &mut members))?
        };
        let block = Self::read_columns(bytes, analyse)?;
        block.check_texts()?;
        block.check_values()?;
        block.check_events()?;
        Ok(block)
    }

    fn check_texts(&self) -> Result<(), BlockProblem> {
        for TextTable { bytes, ends } in [&self.texts, &self.json] {
            let begins_character =
                |end: &u32| bytes.get(*end as usize).is_none_or(|byte| byte >> 6 != CONTINUATION);
            if !ends.is_sorted() || ends.last().map_or(0, |end| *end as usize) != bytes.len() {
                return Err("a text outside of its table");
            }
            if !bytes.is_ascii()
                && (core::str::from_utf8(bytes).is_err() || !ends.iter().all(begins_character))
            {
                return Err("a text that is not UTF-8");
            }
        }
        if plain_bytes(&self.texts.bytes) < self.texts.bytes.len() {
            return Err("a plain text that needs escapes");
        }
        if self.json.iter().all(is_value) { Ok(()) } else { Err("a value that is not JSON") }
    }

    #[inline(never)]
    fn check_values(&self) -> Result<(), BlockProblem> {
        let mut limits = [0; 8];
        for (tag, limit) in [
            (SMALL_INTEGER, usize::MAX),
            (NEAR_MOMENT, usize::MAX),
            (LARGE_INTEGER, self.numbers.len()),
            (FAR_MOMENT, self.numbers.len()),
            (UUID, self.uuids.len()),
            (TEXT, self.texts.len()),
            (JSON, self.json.len()),
        ] {
            limits[tag as usize] = limit;
        }
        if !self.values.iter().all(|value| value.index() < limits[value.tag() as usize]) {
            return Err("a value that is not in its table");
        }
        // Otherwise a small file could have its readers go through one long text a million times.
        let is_long = |text: &[u8]| MAX_SHARED_BYTES < text.len();
        if self.texts.iter().chain(self.json.iter()).any(is_long) {
            let long_bytes = self.values.iter().map(|value| match self.read(*value) {
                FieldValue::Text(text) | FieldValue::Json(text) if is_long(text) => {
                    text.len() as u64
                }
                _ => 0,
            });
            if ((self.texts.bytes.len() + self.json.bytes.len()) as u64) < long_bytes.sum() {
                return Err("a long text that several values share");
            }
        }
        Ok(())
    }

    #[inline(never)]
    fn check_events(&self) -> Result<(), BlockProblem> {
        let has_other_type = |index: usize| {
            let (layout, first_value) = self.locate(index);
            let layout = &self.layouts[layout];
            self.values[first_value + layout.envelope.of(EnvelopeRole::Type)] != layout.event_type
        };
        if (0..self.len()).any(has_other_type) {
            return Err("events of two types in one layout");
        }
        if !self.layouts.iter().any(EventLayout::is_whole) {
            return Ok(());
        }
        for event in
            (0..self.len()).map(|index| self.event(index)).filter(|it| it.layout.is_whole())
        {
            let FieldValue::Json(raw) = self.read(event.values[WHOLE_RECORD]) else {
                return Err("a record that is not JSON");
            };
            let data =
                super::text(raw).get(event.whole_data()).ok_or("data outside of the record")?;
            if !data.is_empty() && !is_value(data.as_bytes()) {
                return Err("data that is not JSON");
            }
        }
        Ok(())
    }
}

const ENVELOPE_BYTES: usize = 22;

impl EnvelopeOffsets {
    fn to_bytes(self) -> [u8; ENVELOPE_BYTES] {
        let last = u16::from_le_bytes([self.roles, self.is_line.into()]);
        let rest = [self.wrapped, self.width, self.format, self.flat_members, last];
        let mut bytes = [0; ENVELOPE_BYTES];
        for (place, word) in
            bytes.as_chunks_mut().0.iter_mut().zip(self.of_roles.iter().chain(&rest))
        {
            *place = word.to_le_bytes();
        }
        bytes
    }

    fn from_bytes(bytes: [u8; ENVELOPE_BYTES]) -> Self {
        let word = |at: usize| u16::from_le_bytes(bytes.as_chunks().0[at]);
        let [.., roles, is_line] = bytes;
        Self {
            of_roles: core::array::from_fn(word),
            wrapped: word(6),
            width: word(7),
            format: word(8),
            roles,
            is_line: is_line == 1,
            flat_members: word(9),
        }
    }
}

/// Appends a column.
pub(in crate::log) fn put<T, const N: usize>(
    out: &mut Vec<u8>,
    items: &[T],
    mut bytes_of: impl FnMut(&T) -> [u8; N],
) {
    out.extend_from_slice(&narrow(items.len()).to_le_bytes());
    let start = out.len();
    out.resize(start + items.len() * N, 0);
    for (place, item) in out[start..].as_chunks_mut().0.iter_mut().zip(items) {
        *place = bytes_of(item);
    }
}

/// Reads a column, and moves `bytes` behind it.
pub(in crate::log) fn take<T, const N: usize>(
    bytes: &mut &[u8],
    item_of: impl Fn([u8; N]) -> T,
) -> Result<Vec<T>, BlockProblem> {
    Ok(column(bytes)?.iter().map(|item| item_of(*item)).collect())
}

fn column<'a, const N: usize>(bytes: &mut &'a [u8]) -> Result<&'a [[u8; N]], BlockProblem> {
    let (count, rest) = bytes.split_first_chunk().ok_or(CUT)?;
    let items = rest.as_chunks().0.get(..u32::from_le_bytes(*count) as usize).ok_or(CUT)?;
    *bytes = &rest[items.len() * N..];
    Ok(items)
}
