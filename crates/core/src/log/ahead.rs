//! Lookups for the next records of an input, before these are taken.
//!
//! Large tables tell whether an event is known and which stream it belongs to. Their entries are
//! spread over memory. When many records are looked up at once, the processor fetches the entries
//! together.

use alloc::vec::Vec;
use core::hint::black_box;

use super::append::name;
use super::shape::{HoleSpan, KindCode};
use super::{EventKey, Log, Seen};
use crate::hashed::TOUCHED_TOGETHER;
use crate::text::hash;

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
    /// The record's address, and the number of bytes from there to the end of the input. Only both
    /// together identify it: the record may also be passed alone, and another input may have as
    /// many bytes left.
    address: usize,
    rest: usize,
    spans: (usize, usize),
    /// The key by which it is recognised when it is repeated, if its id stands in a hole without
    /// escapes.
    pub(super) key: Option<EventKey>,
    /// The place of its stream's name in the record, and the hash of the name.
    name: Option<HoleSpan>,
    subject_hash: u32,
    /// The number of its stream, if the log already had it.
    pub(super) subject: Option<u32>,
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
            let seed = seeds[shape.source as usize];
            let key = shape
                .id
                .and_then(|hole| name(shape, hole, rest, spans))
                .map(|id| Seen::key(seed, id));
            let subject = shape.subject.and_then(|hole| name(shape, hole, rest, spans));
            let record = Ahead {
                shape: found.shape,
                len: found.len,
                address: rest.as_ptr().addr(),
                rest: rest.len(),
                spans: (first, ahead.spans.len()),
                key,
                name: subject.and(shape.subject).map(|hole| spans[hole]),
                subject_hash: subject.map_or(0, hash),
                subject: None,
            };
            ahead.records.push(record);
            match rest.get(found.len) {
                Some(b'\n') => at += found.len + 1,
                _ => break,
            }
        }
        // None of these lookups waits for another one.
        let touched = ahead.records.iter().fold(0, |touched, record| {
            let key = record.key.map_or(0, |key| seen.touch(key));
            touched ^ key ^ subjects.touch(record.subject_hash)
        });
        black_box(touched);
        for record in &mut ahead.records {
            let subject = record.name.map(|name| name.of(&bytes[bytes.len() - record.rest..]));
            let code = |subject| subjects.code_of_hashed(record.subject_hash, subject);
            record.subject = subject.and_then(code);
        }
    }
}
