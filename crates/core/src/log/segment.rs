//! Events as a log stores them: the values in the holes of their shapes.

use alloc::rc::Rc;
use alloc::string::String;
use alloc::vec::Vec;
use core::cell::OnceCell;
use core::fmt::Write as _;

use super::ahead::Ahead;
use super::shape::{HoleKind, HoleSpan, Shape};
use super::{EventIndex, Record};
use crate::Timestamp;
use crate::cold::{ColdStorage, Extent};
use crate::json::Json;
use crate::pack::{self, Packer, Unpacker, fold_sign, unfold_sign};
use crate::time::TEXT_BYTES;

/// The most events in a segment. It is small in tests, so that short logs have several segments.
pub(crate) const SEGMENT_EVENTS: usize = if cfg!(test) { 1 << 4 } else { 1 << 12 };

/// A segment with this many bytes takes no more events, however few it has. The reasons are that an
/// event's offset is a 32-bit number, and that a segment is spilled and read back as a whole.
pub(super) const SEGMENT_BYTES: usize = if cfg!(test) { 1 << 12 } else { 1 << 24 };

/// Consecutive events.
#[derive(Debug, Clone, Default)]
pub(crate) struct Segment {
    /// Shared with segments that have the same events after other earlier ones.
    pub(super) bytes: Rc<Vec<u8>>,
    pub(super) entries: Vec<Entry>,
    /// Times are stored relative to this one, in milliseconds.
    pub(super) base: i64,
    /// The part of the cold storage that it was written to. Logs that share the segment write it
    /// only once.
    pub(super) written: OnceCell<Rc<Extent>>,
}

/// The data of an event beside its bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Entry {
    /// The offset of its bytes.
    pub(super) start: u32,
    pub(crate) subject: u32,
    pub(super) version: u32,
    /// The distance to the event before it in its stream, in events; 0 if there is none.
    pub(super) back: u32,
}

impl Entry {
    /// Returns the number of the event before it in its stream. `number` is its own.
    pub(super) fn previous(self, number: EventIndex) -> Option<EventIndex> {
        let previous = number.get().checked_sub(self.back);
        previous.filter(|previous| *previous < number.get()).and_then(EventIndex::new)
    }
}

/// The value in a hole.
#[derive(Debug, Clone, Copy)]
pub(crate) enum HoleValue<'a> {
    /// The inside of a string, and whether it has escapes.
    Text(&'a [u8], bool),
    /// The inside of a string that is a time exactly as [`Timestamp`] prints it, in milliseconds.
    Moment(Timestamp),
    Integer(i64),
    /// Any other value as JSON, see [`json`].
    Json(&'a [u8]),
    /// The name of the event's stream.
    Subject,
}

/// A record without a shape, as it is stored.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ShapelessRecord<'a> {
    pub(crate) event_type: u32,
    pub(crate) source: u32,
    pub(crate) time: Option<Timestamp>,
    pub(crate) data: (usize, usize),
    pub(crate) id: &'a [u8],
    pub(crate) raw: &'a [u8],
}

/// The stored bytes of an event, ready to be read.
pub(crate) enum Kept<'a> {
    /// The number of its shape, and the values in its holes.
    Shaped(usize, Holes<'a>),
    Whole(ShapelessRecord<'a>),
}

/// Reads the values in the holes of an event, one after the other.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Holes<'a> {
    unpacker: Unpacker<'a>,
    base: i64,
}

impl Segment {
    /// Creates an empty segment after a full one, whose spare memory is freed.
    pub(super) fn after(last: &mut Rc<Self>) -> Self {
        if let Some(bytes) = Rc::get_mut(last).and_then(|last| Rc::get_mut(&mut last.bytes)) {
            bytes.shrink_to_fit();
        }
        // Without room for packing, a segment would be moved once it is almost full.
        let bytes = Vec::with_capacity(last.bytes.len() + last.bytes.len() / 16).into();
        Self { bytes, entries: Vec::with_capacity(SEGMENT_EVENTS), ..Self::default() }
    }

    pub(crate) const fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns the number of events for which it has room.
    #[inline]
    pub(super) fn room(&self) -> usize {
        if self.bytes.len() < SEGMENT_BYTES { SEGMENT_EVENTS - self.entries.len() } else { 0 }
    }

    pub(super) fn memory(&self) -> usize {
        self.bytes.capacity() + self.entries.capacity() * size_of::<Entry>()
    }

    /// Adds the entry of the next event. Returns the buffer that its bytes belong into.
    #[inline]
    fn begin(&mut self, place: Entry) -> &mut Vec<u8> {
        let bytes = Rc::make_mut(&mut self.bytes);
        let start = u32::try_from(bytes.len()).unwrap_or(u32::MAX);
        self.entries.push(Entry { start, ..place });
        bytes
    }

    /// Adds the bytes of the last entries, which are those of these records. They are lines at the
    /// start of `bytes`. If a shape has no hole for an id, [`Segment::push_id`] has to follow.
    #[inline(never)]
    pub(super) fn pack(&mut self, records: &[Ahead], spans: &[HoleSpan], bytes: &[u8]) {
        let first = self.entries.len() - records.len();
        if let (0, [record, ..]) = (first, records) {
            self.base = record.time.map_or(0, Timestamp::millis);
        }
        let (base, most) = (self.base, records.iter().map(|record| record.most_bytes).sum());
        Packer::append(Rc::make_mut(&mut self.bytes), most, |out| {
            let mut rest = bytes;
            for (record, entry) in records.iter().zip(&mut self.entries[first..]) {
                entry.start = u32::try_from(out.position()).unwrap_or(u32::MAX);
                out.number(record.shape as u64 + 1);
                for span in record.of(spans) {
                    pack_hole(out, (*span, rest), (record.time, base));
                }
                rest = rest.get(record.len + 1..).unwrap_or_default();
            }
        });
    }

    /// Adds an id that stands in no hole, after the event that was pushed last.
    pub(super) fn push_id(&mut self, id: &[u8]) {
        put_bytes(Rc::make_mut(&mut self.bytes), id);
    }

    /// Adds a record without a shape.
    pub(super) fn push_whole(
        &mut self,
        place: Entry,
        (event_type, source): (u32, u32),
        record: &Record<'_>,
    ) {
        let out = self.begin(place);
        pack::put(out, 0);
        pack::put(out, event_type.into());
        pack::put(out, source.into());
        out.push(record.time.is_some().into());
        pack::put_signed(out, record.time.map_or(0, Timestamp::micros));
        pack::put(out, record.data.start as u64);
        pack::put(out, record.data.end as u64);
        put_bytes(out, record.id.as_bytes());
        put_bytes(out, record.raw.as_bytes());
    }

    /// Adds an event of another segment. Only its entry and the stored form of its time may differ.
    pub(super) fn copy<'a>(
        &mut self,
        (from, index): (&Self, usize),
        place: Entry,
        shape: impl FnOnce(usize) -> Option<&'a Shape>,
    ) {
        let Some(entry) = from.entries.get(index) else { return };
        let end = from.entries.get(index + 1).map_or(from.bytes.len(), |next| next.start as usize);
        if self.entries.is_empty() {
            self.base = from.base;
        }
        let base = self.base;
        let out = self.begin(place);
        let bytes = &from.bytes[..end];
        let mut copied = entry.start as usize;
        if let Some((_, Kept::Shaped(number, mut holes))) = from.open(index)
            && let Some(shape) = shape(number)
            && let Some(time) = shape.time
        {
            holes.pass(shape, time);
            let at = holes.unpacker.position();
            if let HoleValue::Moment(moment) = holes.next(shape, time) {
                out.extend_from_slice(&bytes[copied..at]);
                pack::put(out, fold_sign(moment.millis() - base) << 1);
                copied = holes.unpacker.position();
            }
        }
        out.extend_from_slice(&bytes[copied..]);
    }

    /// Writes the segment to a storage, unless it is there. Returns the part, or none if the
    /// storage does not take it.
    pub(super) fn spill(&self, storage: &ColdStorage) -> Option<Rc<Extent>> {
        let written = self.written.get().filter(|written| written.is_in(storage));
        if let Some(written) = written {
            return Some(Rc::clone(written));
        }
        let mut out = Vec::with_capacity(self.bytes.len() + self.entries.len() * 16 + 16);
        pack::put_signed(&mut out, self.base);
        pack::put(&mut out, self.entries.len() as u64);
        for Entry { start, subject, version, back } in &self.entries {
            for number in [start, subject, version, back] {
                out.extend_from_slice(&number.to_le_bytes());
            }
        }
        out.extend_from_slice(&self.bytes);
        let extent = storage.put(&out)?;
        let _ = self.written.set(Rc::clone(&extent));
        Some(extent)
    }

    /// Reads a segment that was spilled.
    pub(super) fn of_spilled(spilled: &[u8]) -> Self {
        let mut unpacker = Unpacker::new(spilled, 0);
        let (base, count) = (unpacker.signed(), unpacker.index());
        let mut number = || {
            let bytes = unpacker.bytes(4).first_chunk();
            bytes.map_or(0, |bytes| u32::from_le_bytes(*bytes))
        };
        let mut entry = || {
            let [start, subject, version, back] = [(); 4].map(|()| number());
            Entry { start, subject, version, back }
        };
        let entries = (0..count.min(SEGMENT_EVENTS)).map(|_| entry()).collect();
        let bytes = spilled[unpacker.position()..].to_vec().into();
        Self { bytes, entries, base, written: OnceCell::new() }
    }

    pub(super) fn truncate(&mut self, events: usize) {
        self.written = OnceCell::new();
        if let Some(entry) = self.entries.get(events) {
            let kept = entry.start as usize;
            match Rc::get_mut(&mut self.bytes) {
                Some(bytes) => bytes.truncate(kept),
                None => self.bytes = self.bytes[..kept].to_vec().into(),
            }
            self.entries.truncate(events);
        }
    }

    /// Returns the entry of an event, and its bytes ready to be read.
    #[inline]
    pub(crate) fn open(&self, index: usize) -> Option<(&Entry, Kept<'_>)> {
        let entry = self.entries.get(index)?;
        let mut unpacker = Unpacker::new(&self.bytes, entry.start as usize);
        let kept = match unpacker.index().checked_sub(1) {
            Some(shape) => Kept::Shaped(shape, Holes { unpacker, base: self.base }),
            None => Kept::Whole(whole(unpacker)),
        };
        Some((entry, kept))
    }
}

/// Packs the value in a hole of a record. Its time is stored relative to `base`.
#[inline]
fn pack_hole(
    out: &mut Packer<'_>,
    (span, record): (HoleSpan, &[u8]),
    (time, base): (Option<Timestamp>, i64),
) {
    let (number, is_flagged) = match span.kind {
        HoleKind::Subject => return,
        HoleKind::Text => (None, span.escaped),
        HoleKind::Array => (None, false),
        HoleKind::Time => {
            let time = time.filter(|time| is_as_printed(*time, span.of(record)));
            (time.map(|time| time.millis() - base), true)
        }
        HoleKind::Scalar => (integer(span.of(record)), true),
    };
    if let Some(number) = number {
        return out.any(fold_sign(number) << 1);
    }
    let len = span.end - span.start;
    out.number((len as u64) << 1 | u64::from(is_flagged));
    out.part(&record[span.start..], len);
}

#[cold]
fn whole(mut unpacker: Unpacker<'_>) -> ShapelessRecord<'_> {
    let code = |number: u64| u32::try_from(number).unwrap_or(u32::MAX);
    let event_type = code(unpacker.number());
    let source = code(unpacker.number());
    let is_timed = unpacker.bytes(1) == [1];
    let micros = unpacker.signed();
    let data = (unpacker.index(), unpacker.index());
    let [id, raw] = [(); 2].map(|()| {
        let len = unpacker.index() >> 1;
        unpacker.bytes(len)
    });
    let time = is_timed.then(|| Timestamp::from_micros(micros));
    ShapelessRecord { event_type, source, time, data, id, raw }
}

impl<'a> Holes<'a> {
    /// Reads the value in the next hole, which is number `index` of this shape.
    #[inline]
    pub(crate) fn next(&mut self, shape: &Shape, index: usize) -> HoleValue<'a> {
        self.next_of(shape.holes[index].kind)
    }

    /// Reads the value in the next hole, which is of this kind.
    #[inline]
    pub(crate) fn next_of(&mut self, kind: HoleKind) -> HoleValue<'a> {
        if kind == HoleKind::Subject {
            return HoleValue::Subject;
        }
        let number = self.unpacker.number();
        let (content, flag) = (number >> 1, number & 1 == 1);
        match kind {
            HoleKind::Time if !flag => HoleValue::Moment(Timestamp::from_millis(
                self.base.wrapping_add(unfold_sign(content)),
            )),
            HoleKind::Scalar if !flag => HoleValue::Integer(unfold_sign(content)),
            HoleKind::Text => HoleValue::Text(self.bytes(content), flag),
            HoleKind::Time => HoleValue::Text(self.bytes(content), false),
            _ => HoleValue::Json(self.bytes(content)),
        }
    }

    /// Reads the next hole, which holds a text, if that is short and has no escapes.
    #[inline]
    pub(crate) fn short_text(&mut self) -> Option<&'a [u8]> {
        let (head, rest) = self.unpacker.rest().split_first()?;
        let text = rest.get(..usize::from(head >> 1)).filter(|_| head & 0x81 == 0)?;
        self.unpacker = self.unpacker.after(1 + text.len());
        Some(text)
    }

    /// Reads the next hole, which holds a scalar, if that is a small integer.
    #[inline]
    pub(crate) fn short_integer(&mut self) -> Option<i64> {
        let (number, after) = self.unpacker.short().filter(|(number, _)| number & 1 == 0)?;
        self.unpacker = after;
        Some(unfold_sign((number >> 1).into()))
    }

    /// Reads the next hole, which holds a time, if that is usual and near the others.
    #[inline]
    pub(crate) fn short_moment(&mut self) -> Option<Timestamp> {
        let since = self.short_integer()?;
        Some(Timestamp::from_millis(self.base.wrapping_add(since)))
    }

    /// Reads the next hole like [`Holes::next_of`], and more quickly if its value is short.
    #[cfg(feature = "serde")]
    #[expect(clippy::inline_always, reason = "a caller that skips the value then computes none")]
    #[inline(always)]
    pub(super) fn next_usual(&mut self, kind: HoleKind) -> HoleValue<'a> {
        match kind {
            HoleKind::Text if let Some(text) = self.short_text() => HoleValue::Text(text, false),
            HoleKind::Scalar if let Some(number) = self.short_integer() => {
                HoleValue::Integer(number)
            }
            HoleKind::Time if let Some(time) = self.short_moment() => HoleValue::Moment(time),
            _ => self.next_of(kind),
        }
    }

    /// Skips the first `count` holes.
    pub(super) fn pass(&mut self, shape: &Shape, count: usize) {
        for hole in 0..count {
            let _ = self.next(shape, hole);
        }
    }

    /// Reads the id that [`Segment::push_id`] added after the last hole.
    pub(crate) fn id(&mut self) -> &'a [u8] {
        let len = self.unpacker.number() >> 1;
        self.bytes(len)
    }

    fn bytes(&mut self, len: u64) -> &'a [u8] {
        self.unpacker.bytes(usize::try_from(len).unwrap_or(usize::MAX))
    }
}

impl HoleValue<'_> {
    pub(crate) fn write(self, subject: &str, out: &mut String) {
        match self {
            Self::Text(bytes, _) | Self::Json(bytes) => out.push_str(text(bytes)),
            Self::Moment(time) => out.push_str(time.write(&mut [0; TEXT_BYTES])),
            // Writing to a String cannot fail.
            Self::Integer(number) => drop(write!(out, "{number}")),
            Self::Subject => out.push_str(subject),
        }
    }
}

/// Returns the text that was stored as these bytes.
pub(crate) fn text(bytes: &[u8]) -> &str {
    core::str::from_utf8(bytes).unwrap_or_default()
}

/// Returns the JSON value that was stored as these bytes. The first release also stored the space
/// before some values.
pub(crate) fn json(bytes: &[u8]) -> Json<'_> {
    Json::from_checked(text(bytes).trim_ascii_start())
}

fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    pack::put(out, (bytes.len() as u64) << 1);
    out.extend_from_slice(bytes);
}

/// Returns true if the time prints as this text, in milliseconds.
#[inline]
fn is_as_printed(time: Timestamp, text: &[u8]) -> bool {
    // The time was read from this text, so only the letters and the number of digits can differ.
    matches!(text, [_, _, _, _, b'-', _, _, b'-', _, _, b'T', _, _, b':', _, _, b':', seconds @ ..]
        if matches!(seconds, [tens, _, b'.', _, _, _, b'Z'] if *tens != b'6'))
        && time.micros() % 1_000 == 0
}

/// Returns the integer that prints as this text, if it leaves two of 64 bits free.
#[inline]
fn integer(text: &[u8]) -> Option<i64> {
    let digits = text.strip_prefix(b"-").unwrap_or(text);
    if digits.len() > 18 || digits.is_empty() || digits[0] == b'0' && text.len() > 1 {
        return None;
    }
    let mut number = 0;
    for byte in digits {
        let digit = byte.wrapping_sub(b'0');
        if digit > 9 {
            return None;
        }
        number = number * 10 + i64::from(digit);
    }
    Some(if digits.len() < text.len() { -number } else { number })
}
