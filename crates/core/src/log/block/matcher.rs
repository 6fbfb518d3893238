//! Walks the automaton over a record, and writes the values into a block as it passes them.
//!
//! This is the hot loop of reading. [`BlockWriter::take_usual_steps`] compares the text of an edge 16 bytes at a time,
//! and reads a plain text of up to 47 bytes or a small integer behind it. It stops at anything else, so it keeps few
//! variables and these stay in registers. [`BlockWriter::take_any_step`] then passes one edge and value of any kind.

use alloc::vec::Vec;

use super::uuid::UUID_BYTES;
use super::value::{SMALL_INTEGER, TEXT};
use super::{BlockWriter, EventBlock, FieldValue, PackedValue, Uuid, parse_integer};
use crate::encoding::json::{plain_ascii, string_len, value_len};
use crate::encoding::simd::{self, LANES};
use crate::log::automaton::{
    EdgeId, FieldAutomaton, FormatId, HEAD_BYTES, MAX_VALUE_DEPTH, ValueHole,
};
use crate::log::{EnvelopeRole, GeneratedId};

/// The bytes at the start of a value. A UUID and its quote fit.
type ValueWindow = [u8; VALUE_BYTES];
const VALUE_BYTES: usize = 3 * LANES;

/// A usual step reads an edge and its value after one check of bounds.
const WINDOW_BYTES: usize = HEAD_BYTES + VALUE_BYTES;

/// A value, and the number of bytes that it takes in its record. A string's quotes belong to the edges.
type MatchedValue = (PackedValue, usize);

/// The length of a time such as `2026-11-22T10:00:00.000Z`.
const MOMENT_BYTES: usize = 24;

/// Says how records are read, and has the names for which their format has no field.
#[derive(Debug, Clone, Copy)]
pub(in crate::log) struct RecordInput<'a> {
    pub(in crate::log) format: FormatId,
    pub(in crate::log) id: GeneratedId<'a>,
    pub(in crate::log) source: &'a str,
    pub(in crate::log) event_type: &'a str,
    /// True if no value may have a line break.
    pub(in crate::log) is_line: bool,
}

/// The progress through a record.
struct MatchProgress<'a> {
    rest: &'a [u8],
    /// The edge to try next.
    candidate: EdgeId,
    has_ended: bool,
}

/// The edges and values of the latest usual steps, before they go to the block together.
#[derive(Debug, Default)]
pub(super) struct StepBuffer {
    edges: [EdgeId; BUFFERED_STEPS],
    values: [PackedValue; BUFFERED_STEPS],
    /// The end of an input, followed by zeros so that every step has a whole window.
    padded: Vec<u8>,
}

const BUFFERED_STEPS: usize = 32;

impl BlockWriter {
    /// Adds the record at the start of `bytes` as an event, and returns its length. Returns none if the automaton
    /// lacks an edge or the record is no valid JSON; the caller then has to roll the block back.
    #[inline]
    pub(in crate::log) fn push_record(
        &mut self,
        block: &mut EventBlock,
        automaton: &FieldAutomaton,
        input: &RecordInput<'_>,
        bytes: &[u8],
    ) -> Option<usize> {
        let format = automaton.format(input.format)?;
        let first_value = block.values.len();
        let mut walk = MatchProgress {
            rest: bytes,
            candidate: automaton.first_edge(format.start),
            has_ended: false,
        };
        self.take_usual_steps(block, automaton, &mut walk);
        let left = if walk.has_ended {
            walk.rest.len()
        } else {
            self.finish_walk(block, automaton, input, walk)?
        };
        if format.has_implicit_names {
            self.push_implicit_names(block, automaton, input);
        }
        self.end_event(block, first_value, |edges, members| automaton.analyse(edges, members))?;
        Some(bytes.len() - left)
    }

    /// Goes on to the end of a record that has an unusual step. Returns the number of bytes after it.
    #[inline(never)]
    fn finish_walk(
        &mut self,
        block: &mut EventBlock,
        automaton: &FieldAutomaton,
        input: &RecordInput<'_>,
        mut walk: MatchProgress<'_>,
    ) -> Option<usize> {
        if self.walk_while_long(block, automaton, input, &mut walk)? {
            return Some(walk.rest.len());
        }
        // No edge and no value has a zero byte, so no step goes into the padding.
        let mut padded = core::mem::take(&mut self.steps.padded);
        padded.clear();
        padded.extend_from_slice(walk.rest);
        padded.resize(walk.rest.len() + WINDOW_BYTES, 0);
        let mut walk = MatchProgress { rest: &padded, ..walk };
        self.take_usual_steps(block, automaton, &mut walk);
        let has_ended = self.walk_while_long(block, automaton, input, &mut walk);
        let left = walk.rest.len().checked_sub(WINDOW_BYTES).filter(|_| has_ended == Some(true));
        self.steps.padded = padded;
        left
    }

    /// Takes steps while a whole window is left. Returns true if the record has ended.
    fn walk_while_long(
        &mut self,
        block: &mut EventBlock,
        automaton: &FieldAutomaton,
        input: &RecordInput<'_>,
        walk: &mut MatchProgress<'_>,
    ) -> Option<bool> {
        while !walk.has_ended && WINDOW_BYTES <= walk.rest.len() {
            self.take_any_step(block, automaton, input, walk)?;
            if !walk.has_ended {
                self.take_usual_steps(block, automaton, walk);
            }
        }
        Some(walk.has_ended)
    }

    #[inline(never)]
    fn take_usual_steps(
        &mut self,
        block: &mut EventBlock,
        automaton: &FieldAutomaton,
        walk: &mut MatchProgress<'_>,
    ) {
        let MatchProgress { mut rest, mut candidate, .. } = *walk;
        let mut count = 0;
        while count < BUFFERED_STEPS
            && let Some(window) = rest.first_chunk::<WINDOW_BYTES>()
            && let Some(edge) = automaton.find_short_edge(&mut candidate, window)
            && let Some(value) = window.get(usize::from(edge.len)..).and_then(<[u8]>::first_chunk)
        {
            self.steps.edges[count] = candidate;
            let found = match edge.hole {
                ValueHole::Text => self.short_text(block, value),
                ValueHole::Other => small_integer(value),
                ValueHole::IdText => uuid(block, value).or_else(|| unique_text(block, value)),
                ValueHole::TimeText => {
                    self.moment(block, value).or_else(|| unique_text(block, value))
                }
                ValueHole::Opaque => break,
                ValueHole::End => {
                    walk.has_ended = true;
                    rest = &rest[edge.len.into()..];
                    break;
                }
            };
            let Some((packed, len)) = found else { break };
            self.steps.values[count] = packed;
            count += 1;
            rest = &rest[usize::from(edge.len) + len..];
            candidate = edge.next;
        }
        append_steps(&mut block.values, &self.steps.values, count);
        append_steps(&mut block.edges, &self.steps.edges, count + usize::from(walk.has_ended));
        walk.rest = rest;
        walk.candidate = candidate;
    }

    /// Takes one step, or moves on to the next candidate. Returns none if there is no edge for the next bytes.
    fn take_any_step(
        &mut self,
        block: &mut EventBlock,
        automaton: &FieldAutomaton,
        input: &RecordInput<'_>,
        walk: &mut MatchProgress<'_>,
    ) -> Option<()> {
        let last = block.edges[block.end_of_layouts()..].last().copied();
        let (number, edge, other) =
            automaton.find_edge(input.format, last, walk.candidate, walk.rest)?;
        let after = &walk.rest[edge.len.into()..];
        let found = match edge.hole {
            ValueHole::Text => self.any_string(block, walk.rest, after, true),
            ValueHole::IdText => {
                let text = after.first_chunk().filter(|_| after.get(UUID_BYTES) == Some(&b'"'));
                let uuid = text.and_then(Uuid::parse).map(|uuid| (block.uuid(uuid), UUID_BYTES));
                uuid.or_else(|| self.any_string(block, walk.rest, after, false))
            }
            ValueHole::TimeText => self
                .any_moment(block, after)
                .or_else(|| self.any_string(block, walk.rest, after, false)),
            ValueHole::Other | ValueHole::Opaque => {
                self.other(block, after, input.is_line, edge.hole == ValueHole::Opaque)
            }
            ValueHole::End => {
                block.edges.push(number);
                *walk = MatchProgress { rest: after, candidate: number, has_ended: true };
                return Some(());
            }
        };
        walk.candidate = other;
        if let Some((packed, len)) = found {
            block.values.push(packed);
            block.edges.push(number);
            *walk = MatchProgress { rest: &after[len..], candidate: edge.next, has_ended: false };
        }
        Some(())
    }

    /// Appends the id, the source and the type, as far as the format has no fields for them.
    #[inline(never)]
    fn push_implicit_names(
        &mut self,
        block: &mut EventBlock,
        automaton: &FieldAutomaton,
        input: &RecordInput<'_>,
    ) {
        let Some(format) = automaton.format(input.format) else { return };
        let lacks = |role: EnvelopeRole| format.paths[role as usize].is_none();
        match input.id {
            _ if !lacks(EnvelopeRole::Id) => {}
            GeneratedId { prefix: "", number: Some(number) } => {
                self.push(block, FieldValue::Integer(number.cast_signed()));
            }
            id => self.push_name(block, &id.id()),
        }
        for (role, name) in
            [(EnvelopeRole::Source, input.source), (EnvelopeRole::Type, input.event_type)]
        {
            if lacks(role) {
                self.push_name(block, name);
            }
        }
    }

    /// Reads a string of up to 16 plain ASCII characters.
    #[expect(clippy::inline_always, reason = "it is part of the hot loop")]
    #[inline(always)]
    fn short_text(&mut self, block: &mut EventBlock, window: &ValueWindow) -> Option<MatchedValue> {
        let lanes = &window.as_chunks().0[0];
        let len = simd::plain(lanes, true).min(LANES);
        if window[len] != b'"' {
            return self.longer_text(block, window);
        }
        let code = self.texts.intern_short(&mut block.texts, lanes, len);
        Some((PackedValue::of_index(TEXT, code), len))
    }

    /// Reads a longer one that may recur, such as the name of a stream with a UUID.
    #[inline(never)]
    fn longer_text(
        &mut self,
        block: &mut EventBlock,
        window: &ValueWindow,
    ) -> Option<MatchedValue> {
        let text = plain_text(window)?;
        Some((self.pack(block, FieldValue::Text(text)), text.len()))
    }

    /// Reads any string. `inside` is the end of `edge`, and begins after the quote.
    #[inline(never)]
    fn any_string(
        &mut self,
        block: &mut EventBlock,
        edge: &[u8],
        inside: &[u8],
        may_recur: bool,
    ) -> Option<MatchedValue> {
        let mut len = plain_ascii(inside);
        if inside.get(len) != Some(&b'"') {
            let quoted = edge.get(edge.len().checked_sub(inside.len() + 1)?..)?;
            let (quoted_len, is_plain) = string_len(quoted)?;
            len = quoted_len - 2;
            if !is_plain {
                return Some((self.pack(block, FieldValue::Json(&quoted[..quoted_len])), len));
            }
        }
        let text = &inside[..len];
        Some((
            if may_recur {
                self.pack(block, FieldValue::Text(text))
            } else {
                block.unique_text(text)
            },
            len,
        ))
    }

    /// Reads a number, a literal or an array. Strings have edges of their own, and so have most objects.
    #[inline(never)]
    fn other(
        &mut self,
        block: &mut EventBlock,
        bytes: &[u8],
        is_line: bool,
        takes_objects: bool,
    ) -> Option<MatchedValue> {
        let len = match bytes {
            [b'n', b'u', b'l', b'l', ..] | [b't', b'r', b'u', b'e', ..] => 4,
            [b'{', ..] if !takes_objects => return None,
            [b'"' | ..=b' ', ..] => return None,
            _ => value_len(bytes, MAX_VALUE_DEPTH)?,
        };
        let json = &bytes[..len];
        if is_line && matches!(json, [b'[' | b'{', ..]) && memchr::memchr(b'\n', json).is_some() {
            return None;
        }
        let value = parse_integer(json).map_or(FieldValue::Json(json), FieldValue::Integer);
        Some((self.pack(block, value), len))
    }

    #[inline(never)]
    fn any_moment(&mut self, block: &mut EventBlock, bytes: &[u8]) -> Option<MatchedValue> {
        let mut window = [0; VALUE_BYTES];
        window[..=MOMENT_BYTES].copy_from_slice(bytes.get(..=MOMENT_BYTES)?);
        self.moment(block, &window)
    }

    /// Reads a time that is written as [`Timestamp`](crate::Timestamp) prints milliseconds.
    #[expect(clippy::inline_always, reason = "it is part of the hot loop")]
    #[inline(always)]
    fn moment(&mut self, block: &mut EventBlock, window: &ValueWindow) -> Option<MatchedValue> {
        let digits = u64::from_le_bytes(window.as_chunks().0[2]) ^ u64::from_le_bytes(*b":00.000Z");
        // Without setting a byte's highest bit, 9 may be added to 0x76, 5 to 0x7a, and nothing to 0x7f.
        let is_usual =
            (digits.wrapping_add(0x7f76_7676_7f76_7a7f) | digits) & 0x8080_8080_8080_8080 == 0;
        if !is_usual || window[10] != b'T' || window[MOMENT_BYTES] != b'"' {
            return None;
        }
        let minute = self.minutes.minute(&window.as_chunks().0[0])?.millis();
        // Each byte is now its digit times ten, plus the next digit.
        let [_, seconds, _, _, hundredths, _, last_times_ten, _] =
            (digits * 10 + (digits >> 8)).to_le_bytes();
        let millis = i64::from(seconds) * 1_000
            + i64::from(hundredths) * 10
            + i64::from(last_times_ten / 10);
        Some((block.moment(minute + millis), MOMENT_BYTES))
    }
}

/// Appends the first `count` items of a buffer. In WebAssembly, a copy of a variable length is a call into the host,
/// while one of a small fixed length takes a few instructions.
#[inline(always)]
fn append_steps<T: Copy>(column: &mut Vec<T>, buffer: &[T; BUFFERED_STEPS], count: usize) {
    const FEW: usize = 12;
    match buffer.first_chunk::<FEW>() {
        Some(few) if count <= FEW => {
            let end = column.len() + count;
            column.extend(*few);
            column.truncate(end);
        }
        _ => column.extend_from_slice(&buffer[..count]),
    }
}

/// Reads an integer of up to eight digits without a sign.
#[inline]
fn small_integer(window: &ValueWindow) -> Option<MatchedValue> {
    let mut number = 0;
    for (len, byte) in window[..9].iter().enumerate() {
        if !byte.is_ascii_digit() {
            let is_whole =
                matches!(byte, b',' | b'}') && (len == 1 || 1 < len && window[0] != b'0');
            return is_whole.then_some((PackedValue::of_index(SMALL_INTEGER, number), len));
        }
        number = number * 10 + usize::from(byte - b'0');
    }
    None
}

#[inline]
fn uuid(block: &mut EventBlock, window: &ValueWindow) -> Option<MatchedValue> {
    if window[UUID_BYTES] != b'"' {
        return None;
    }
    Some((block.uuid(Uuid::parse(window.first_chunk()?)?), UUID_BYTES))
}

/// Reads an id that is no UUID, or a time in another spelling.
#[inline(never)]
fn unique_text(block: &mut EventBlock, window: &ValueWindow) -> Option<MatchedValue> {
    let text = plain_text(window)?;
    Some((block.unique_text(text), text.len()))
}

/// Returns a string of plain ASCII characters that ends within the window.
#[inline]
fn plain_text(window: &ValueWindow) -> Option<&[u8]> {
    let len = plain_ascii(window);
    (window.get(len) == Some(&b'"')).then(|| &window[..len])
}
