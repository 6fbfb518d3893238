//! Checks events that come from outside, so that later readers need not.

use alloc::vec::Vec;

use crate::json::{MAX_DEPTH, Scanner, is_inside_of_string, plain_ascii, plain_bytes};
use crate::log::segment::{Entry, SEGMENT_BYTES};
use crate::log::shape::{HoleKind, Shape, Shapes};
use crate::pack::Unpacker;
use crate::simd::LANES;

/// Checks the events of each shape.
#[derive(Debug)]
pub(super) struct Checks<'a> {
    shapes: Vec<ShapeCheck<'a>>,
    types: usize,
    sources: usize,
    /// The type and source of each event without a shape.
    whole: Vec<(u32, u32)>,
}

#[derive(Debug)]
struct ShapeCheck<'a> {
    shape: &'a Shape,
    /// The kinds of the holes that are stored with the event.
    holes: Vec<HoleKind>,
    has_id: bool,
    /// True if a hole has the name of the stream, which then stands in a string.
    has_subject: bool,
    count: u64,
}

/// The description of a problem.
type Problem = &'static str;

const CUT: Problem = "the end of an event";

impl<'a> Checks<'a> {
    /// Checks events of these shapes. `types` and `sources` are the numbers of known names.
    pub(super) fn new(shapes: &'a Shapes, (types, sources): (usize, usize)) -> Self {
        let shapes = shapes.iter().map(|(_, shape)| ShapeCheck::new(shape)).collect();
        Self { shapes, types, sources, whole: Vec::new() }
    }

    /// Checks that some bytes begin with these events, or with as many of them as a segment takes,
    /// and sets the offset of each. Returns how many those are and where they end, or where the
    /// problem is. `plain` tells for each stream if its name may stand in a string as it is.
    #[inline(never)]
    pub(super) fn events(
        &mut self,
        bytes: &[u8],
        entries: &mut [Entry],
        plain: &[bool],
    ) -> Result<(usize, usize), (usize, Problem)> {
        let mut unpacker = Unpacker::new(bytes, 0);
        let count = entries.len();
        for (number, entry) in entries.iter_mut().enumerate() {
            let start = unpacker.position();
            if start >= SEGMENT_BYTES {
                return Ok((number, start));
            }
            entry.start = u32::try_from(start).unwrap_or(u32::MAX);
            let is_plain = plain.get(entry.subject as usize) == Some(&true);
            self.event(&mut unpacker, is_plain)
                .map_err(|problem| (unpacker.position(), problem))?;
        }
        Ok((count, unpacker.position()))
    }

    #[inline]
    fn event(
        &mut self,
        unpacker: &mut Unpacker<'_>,
        is_plain_subject: bool,
    ) -> Result<(), Problem> {
        let number = unpacker.checked_number().ok_or(CUT)?;
        let Some(number) = number.checked_sub(1) else {
            return apart(unpacker, |unpacker| self.whole_event(unpacker));
        };
        let number = usize::try_from(number).unwrap_or(usize::MAX);
        let check = self.shapes.get_mut(number).ok_or("a shape that is not there")?;
        check.count += 1;
        if check.has_subject && !is_plain_subject {
            return Err("a stream whose name does not fit the shape");
        }
        for hole in &check.holes {
            match pass_usual(*hole, *unpacker) {
                Some(after) => *unpacker = after,
                None => apart(unpacker, |unpacker| pass_any(*hole, unpacker))?,
            }
        }
        if check.has_id {
            let len = unpacker.checked_number().ok_or(CUT)? >> 1;
            text(take(unpacker, len)?)?;
        }
        Ok(())
    }

    /// Checks an event without a shape.
    #[cold]
    #[inline(never)]
    fn whole_event(&mut self, unpacker: &mut Unpacker<'_>) -> Result<(), Problem> {
        fn number(unpacker: &mut Unpacker<'_>) -> Result<u64, Problem> {
            unpacker.checked_number().ok_or(CUT)
        }
        let code = |number: u64, count: usize| {
            let code = (number < count as u64).then(|| u32::try_from(number).ok()).flatten();
            code.ok_or("a name that is not there")
        };
        let names = (code(number(unpacker)?, self.types)?, code(number(unpacker)?, self.sources)?);
        if !matches!(take(unpacker, 1)?, [0 | 1]) {
            return Err("neither a time nor none");
        }
        number(unpacker)?;
        let [start, end] = [number(unpacker)?, number(unpacker)?].map(usize::try_from);
        let id_len = number(unpacker)? >> 1;
        text(take(unpacker, id_len)?)?;
        let raw_len = number(unpacker)? >> 1;
        let raw = text(take(unpacker, raw_len)?)?;
        let is_whole = |text: &str| begins(text.as_bytes(), |_| true) && is_value(text.as_bytes());
        let (Ok(start), Ok(end)) = (start, end) else { return Err("data outside of the record") };
        let data = raw.get(start..end).ok_or("data outside of the record")?;
        if !is_whole(raw) || !(data.is_empty() || is_whole(data)) {
            return Err("a record that is not JSON");
        }
        self.whole.push(names);
        Ok(())
    }

    /// Returns each shape with the number of its events.
    pub(super) fn counts(&self) -> impl Iterator<Item = (&'a Shape, u64)> {
        self.shapes.iter().map(|check| (check.shape, check.count))
    }

    /// Returns the type and source of each event without a shape.
    pub(super) fn whole(&self) -> &[(u32, u32)] {
        &self.whole
    }
}

impl<'a> ShapeCheck<'a> {
    fn new(shape: &'a Shape) -> Self {
        Self {
            shape,
            holes: shape.hole_kinds().filter(|kind| *kind != HoleKind::Subject).collect(),
            has_id: shape.id.is_none(),
            has_subject: shape.hole_kinds().any(|kind| kind == HoleKind::Subject),
            count: 0,
        }
    }
}

/// Lets a function read from a copy, so that the reader itself can stay in registers.
#[inline]
fn apart<T>(unpacker: &mut Unpacker<'_>, read: impl FnOnce(&mut Unpacker<'_>) -> T) -> T {
    let mut copy = *unpacker;
    let result = read(&mut copy);
    *unpacker = copy;
    result
}

/// Returns the reader after a hole with a short plain text or a small number.
#[inline]
fn pass_usual(hole: HoleKind, unpacker: Unpacker<'_>) -> Option<Unpacker<'_>> {
    if matches!(hole, HoleKind::Time | HoleKind::Scalar) {
        return unpacker.short().filter(|(number, _)| number & 1 == 0).map(|(_, after)| after);
    }
    let [head, text @ ..] = unpacker.rest().first_chunk::<{ 1 + 3 * LANES }>()?;
    let len = usize::from(head >> 1);
    (hole == HoleKind::Text && head & 1 == 0 && len <= plain_ascii(text))
        .then(|| unpacker.after(1 + len))
}

/// Checks any value in a hole.
#[inline(never)]
fn pass_any(hole: HoleKind, unpacker: &mut Unpacker<'_>) -> Result<(), Problem> {
    let number = unpacker.checked_number().ok_or(CUT)?;
    let (len, is_flagged) = (number >> 1, number & 1 == 1);
    if matches!(hole, HoleKind::Time | HoleKind::Scalar) && !is_flagged {
        return Ok(());
    }
    let content = take(unpacker, len)?;
    let is_right = match hole {
        HoleKind::Text if is_flagged => is_escaped(content),
        HoleKind::Text | HoleKind::Time | HoleKind::Subject => is_plain(content),
        HoleKind::Scalar => begins(content, |first| !b"\"[{".contains(&first)) && is_value(content),
        // Any other value may take the place of an array. The first release also stored the space
        // before it.
        HoleKind::Array => is_value(content),
    };
    if is_right { Ok(()) } else { Err("what does not fit the shape") }
}

fn take<'a>(unpacker: &mut Unpacker<'a>, len: u64) -> Result<&'a [u8], Problem> {
    let len = usize::try_from(len).map_err(|_| CUT)?;
    let taken = unpacker.bytes(len);
    if taken.len() == len { Ok(taken) } else { Err(CUT) }
}

fn text(bytes: &[u8]) -> Result<&str, Problem> {
    core::str::from_utf8(bytes).map_err(|_| "a text that is not UTF-8")
}

/// Returns true if bytes may stand in a string as they are.
pub(super) fn is_plain(bytes: &[u8]) -> bool {
    plain_ascii(bytes) == bytes.len()
        || plain_bytes(bytes) == bytes.len() && core::str::from_utf8(bytes).is_ok()
}

fn is_escaped(bytes: &[u8]) -> bool {
    core::str::from_utf8(bytes).is_ok_and(is_inside_of_string)
}

/// Returns true if the first byte is no space and `is_right` accepts it.
fn begins(bytes: &[u8], is_right: impl Fn(u8) -> bool) -> bool {
    bytes.first().is_some_and(|first| *first > b' ' && is_right(*first))
}

/// Returns true if bytes are one JSON value, which may have space before it. The record around data
/// of the greatest depth is deeper than [`MAX_DEPTH`].
fn is_value(bytes: &[u8]) -> bool {
    let Ok(text) = core::str::from_utf8(bytes) else { return false };
    let mut scanner = Scanner::new(text);
    scanner.value_within(2 * MAX_DEPTH).is_ok() && scanner.position() == bytes.len()
}
