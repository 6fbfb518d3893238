//! Lookups for the next records of an input, before these are taken.
//!
//! Large tables tell whether an event is known and which stream it belongs to. Their entries are
//! spread over memory. When many records are looked up at once, the processor fetches the entries
//! together.

use alloc::vec::Vec;
use core::hint::black_box;

use super::shape::{HoleKind, HoleSpan, KindCode};
use super::{EventKey, Log, Seen};
use crate::hashed::TOUCHED_TOGETHER;
use crate::pack::LENGTH_BYTES;
use crate::text::hash;
use crate::{TimeFormat, Timestamp};

/// The records that were looked up and not yet taken.
#[derive(Debug, Clone, Default)]
pub(super) struct LookedAt {
    pub(super) records: Vec<Ahead>,
    pub(super) taken: usize,
    /// The values in the holes of all these records.
    pub(super) spans: Vec<HoleSpan>,
}

/// A record whose shape is known.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Ahead {
    pub(crate) shape: usize,
    /// The length of the record in bytes.
    pub(crate) len: usize,
    /// The most bytes that it takes in a segment: its values with their lengths, and its shape's number.
    pub(super) most_bytes: usize,
    /// The record's address, and the number of bytes from there to the end of the input. Only both
    /// together identify it: the record may also be passed alone, and another input may have as
    /// many bytes left.
    address: usize,
    rest: usize,
    spans: (usize, usize),
    /// The key by which it is recognised when it is repeated, if its id stands in a hole without
    /// escapes.
    pub(super) key: Option<EventKey>,
    /// The hash of its stream's name, if that stands in a hole without escapes.
    pub(super) subject_hash: Option<u32>,
    /// Its time, if it has one in a usual form.
    pub(super) time: Option<Timestamp>,
}

impl Ahead {
    /// Returns the values in the record's holes, out of those of all records.
    #[inline]
    pub(super) fn of<'a>(&self, spans: &'a [HoleSpan]) -> &'a [HoleSpan] {
        &spans[self.spans.0..self.spans.1]
    }
}

impl LookedAt {
    pub(super) fn clear(&mut self) {
        self.records.clear();
        self.spans.clear();
        self.taken = 0;
    }
}

impl Log {
    /// Drops the records that were looked up, because other bytes follow.
    pub(crate) fn look_elsewhere(&mut self) {
        self.ahead.clear();
    }

    /// Returns the record at the start of `bytes`, if its shape is known. Successive calls pass the
    /// rest of the same bytes, unless [`Log::look_elsewhere`] was called in between.
    #[inline]
    pub(crate) fn find(&mut self, kind: KindCode, bytes: &[u8]) -> Option<Ahead> {
        let next = self.peek(kind, bytes).copied();
        self.ahead.taken += 1;
        next
    }

    /// Returns the same record, without taking it.
    #[inline]
    pub(super) fn peek(&mut self, kind: KindCode, bytes: &[u8]) -> Option<&Ahead> {
        let is_next =
            |next: &Ahead| (next.address, next.rest) == (bytes.as_ptr().addr(), bytes.len());
        if !self.ahead.records.get(self.ahead.taken).is_some_and(is_next) {
            self.look(kind, bytes);
        }
        self.ahead.records.get(self.ahead.taken)
    }

    /// Looks up the records at the start of `bytes`, as long as their shapes are known.
    fn look(&mut self, kind: KindCode, bytes: &[u8]) {
        let Self { ahead, shapes, subjects, seen, seeds, .. } = self;
        ahead.clear();
        let mut at = 0;
        while ahead.records.len() < TOUCHED_TOGETHER && at < bytes.len() {
            let (first, rest) = (ahead.spans.len(), &bytes[at..]);
            let Some(found) = shapes.find(kind, rest, &mut ahead.spans) else { break };
            let Some(shape) = shapes.get(found.shape) else { break };
            let spans = &ahead.spans[first..];
            let name = |hole: Option<usize>| name(spans.get(hole?)?, rest);
            let key = name(shape.id).map(|id| Seen::key(seeds[shape.source as usize], id));
            if let Some(key) = key {
                seen.prefetch(key);
            }
            ahead.records.push(Ahead {
                shape: found.shape,
                len: found.len,
                most_bytes: found.len - shape.shared_bytes() + LENGTH_BYTES * (spans.len() + 1),
                address: rest.as_ptr().addr(),
                rest: rest.len(),
                spans: (first, ahead.spans.len()),
                key,
                subject_hash: name(shape.subject).map(hash),
                time: shape.time.and_then(|hole| time(spans.get(hole)?, rest, shape.times)),
            });
            match rest.get(found.len) {
                Some(b'\n') => at += found.len + 1,
                _ => break,
            }
        }
        // None of these lookups waits for another one.
        let touched = ahead.records.iter().fold(0, |touched, record| {
            let key = record.key.map_or(0, |key| seen.touch(key));
            touched ^ key ^ record.subject_hash.map_or(0, |hash| subjects.touch(hash))
        });
        black_box(touched);
    }
}

/// Returns the text in a hole if it has no escapes, or the number or boolean as written.
#[inline]
pub(super) fn name<'a>(span: &HoleSpan, bytes: &'a [u8]) -> Option<&'a [u8]> {
    let is_name = match span.kind {
        HoleKind::Text | HoleKind::Time | HoleKind::Subject => !span.escaped,
        HoleKind::Scalar => span.of(bytes) != b"null",
        HoleKind::Array => false,
    };
    is_name.then(|| span.of(bytes))
}

/// Returns the time in a hole, if it has one of the usual forms.
#[inline]
fn time(span: &HoleSpan, bytes: &[u8], times: TimeFormat) -> Option<Timestamp> {
    let value = name(span, bytes)?;
    match span.kind {
        HoleKind::Scalar => {
            let number = core::str::from_utf8(value).ok()?.parse().ok()?;
            if times.suits(number) { times.read_integer(number) } else { None }
        }
        _ => Timestamp::from_plain(value).or_else(|| times.read_written(value).ok()),
    }
}
