//! Reads stored events into a log of their own.

use alloc::vec::Vec;

use super::StoredError;
use super::blob::StoredReader;
use super::events::{Checks, is_plain};
use crate::hashed::TOUCHED_TOGETHER;
use crate::json::Json;
use crate::log::names::NameTable;
use crate::log::segment::{SEGMENT_EVENTS, Segment};
use crate::log::shape::{EnvelopePaths, MOST_SHAPES};
use crate::log::{Log, MOST_EVENTS, Recognition, sequence_after};
use crate::{Epoch, Timestamp};

impl Log {
    /// Returns a log with these stored events alone. It does not recognise repeated events yet.
    pub(in crate::log) fn from_stored(bytes: &[u8], limit: u64) -> Result<Self, StoredError> {
        // Version 2 has the same layout. Only the names of inputs say more.
        let mut blob = StoredReader::open(bytes, limit)?;
        let mut log = Self { recognition: Recognition::Later, ..Self::default() };
        read_names(&mut blob, &mut log.types)?;
        let sources = blob.count()?;
        for code in 0..sources {
            let name = blob.text()?;
            blob.require(log.source(name) as usize == code, "a name that was there")?;
        }
        log.read_shapes(&mut blob)?;
        let plain = read_names(&mut blob, &mut log.subjects)?;
        log.latest.cover(plain.len());
        let epochs = read_epochs(&mut blob)?;
        let sequences = read_sequences(&mut blob, sources)?;
        log.read_events(&mut blob, &plain)?;
        blob.end()?;
        for (index, epoch) in epochs {
            blob.require(index < log.len, "an epoch without an event")?;
            if epoch > log.epoch() {
                log.epochs.push((index, epoch));
            }
        }
        for (index, source, number) in sequences {
            blob.require(index < log.len, "a sequence number without an event")?;
            let before = log.sequences[source as usize].replace(number);
            let counts_on = before.is_none_or(|before| sequence_after(before) <= number);
            blob.require(counts_on, "a source that counts back")?;
            log.sequenced.push((index, source, before));
        }
        Ok(log)
    }

    fn read_shapes(&mut self, blob: &mut StoredReader<'_>) -> Result<(), StoredError> {
        let sources = self.sources.len();
        let kinds = blob.count()?;
        blob.require(kinds <= MOST_SHAPES, "more kinds of records than there may be")?;
        let mut codes = Vec::new();
        for _ in 0..kinds {
            let mut paths = EnvelopePaths::default();
            for path in &mut paths {
                *path = blob.path()?;
                blob.require(path.as_ref().is_none_or(|path| !path.is_empty()), "an empty path")?;
            }
            codes.push(self.shapes.kind(&paths, blob.text()?));
        }
        let shapes = blob.count()?;
        blob.require(shapes <= MOST_SHAPES, "more shapes than there may be")?;
        for number in 0..shapes {
            let kind = codes[blob.code(kinds)? as usize];
            let (event_type, source) = (blob.code(self.types.len())?, blob.code(sources)?);
            let names = [self.types.name(event_type), self.sources.name(source)];
            let example = blob.text()?;
            let json = Json::parse(example).ok();
            let is_whole = json.is_some_and(|json| json.text() == example);
            blob.require(is_whole, "an example that is not JSON")?;
            let names = ((event_type, names[0]), (source, names[1]));
            let found = self.shapes.learn_example(kind, example, names);
            blob.require(found == Some(number), "an example of no new shape")?;
        }
        Ok(())
    }

    fn read_events(
        &mut self,
        blob: &mut StoredReader<'_>,
        plain: &[bool],
    ) -> Result<(), StoredError> {
        let total = blob.number()?;
        blob.require(total <= MOST_EVENTS as u64, "more events than a log may have")?;
        let mut left = usize::try_from(total).unwrap_or(usize::MAX);
        let shapes = core::mem::take(&mut self.shapes);
        let mut checks = Checks::new(&shapes, (self.types.len(), self.sources.len()));
        let mut next = 0;
        while left > 0 {
            let count = left.min(SEGMENT_EVENTS);
            left -= count;
            self.read_block(blob, count, &mut next, (&mut checks, plain))?;
        }
        for (shape, count) in checks.counts() {
            self.types.add_count(shape.event_type, count);
            self.sources.add_count(shape.source, count);
        }
        for (event_type, source) in checks.whole() {
            self.types.add_count(*event_type, 1);
            self.sources.add_count(*source, 1);
        }
        self.shapes = shapes;
        Ok(())
    }

    /// Reads `count` events, into one segment or as many as their bytes need. `next` is the number
    /// of the first stream that had no events yet.
    ///
    /// It must not be inlined. In WebAssembly, a loop runs to its end in the slow code that it
    /// began in, and only new calls use the fast code that was compiled meanwhile.
    #[inline(never)]
    fn read_block(
        &mut self,
        blob: &mut StoredReader<'_>,
        count: usize,
        next: &mut u32,
        (checks, plain): (&mut Checks<'_>, &[bool]),
    ) -> Result<(), StoredError> {
        let mut first = self.len;
        let base = blob.signed()?;
        let is_moment = Timestamp::from_millis(base).millis() == base;
        blob.require(is_moment, "a moment out of range")?;
        let mut entries = Vec::with_capacity(count);
        for _ in 0..count {
            let before = blob.number()?;
            let subject = u64::from(*next).checked_sub(before);
            let subject = subject.and_then(|subject| u32::try_from(subject).ok());
            let known = subject.filter(|subject| (*subject as usize) < plain.len());
            let subject = known.ok_or_else(|| blob.damaged("a stream without a name"))?;
            *next += u32::from(before == 0);
            entries.push(self.next_of(subject));
        }
        let (mut bytes, mut at) = blob.bytes()?;
        let damaged = |offset, detail| StoredError::Damaged { offset, detail };
        while !entries.is_empty() {
            let (count, end) = checks
                .events(bytes, &mut entries, plain)
                .map_err(|(offset, detail)| damaged(at + offset, detail))?;
            let later = entries.split_off(count);
            let (of_these, rest) = bytes.split_at(end);
            let bytes_of = of_these.to_vec().into();
            self.push_segment(
                first,
                Segment { bytes: bytes_of, entries, base, ..Segment::default() },
            );
            (entries, bytes, at, first) = (later, rest, at + end, first + count);
        }
        if bytes.is_empty() { Ok(()) } else { Err(damaged(at, "bytes after the last event")) }
    }
}

/// Reads names that must all be different. Returns for each if it may stand in a string as it is.
fn read_names(
    blob: &mut StoredReader<'_>,
    names: &mut NameTable,
) -> Result<Vec<bool>, StoredError> {
    let count = blob.count()?;
    // Reserve no more than the bytes left have room for, whatever the count says.
    names.reserve(count.min(blob.left() / 8));
    let mut plain = Vec::with_capacity(count);
    while plain.len() < count {
        let some = count.min(plain.len() + TOUCHED_TOGETHER);
        read_some_names(blob, names, &mut plain, some)?;
    }
    Ok(plain)
}

/// Reads names up to a count. Like [`Log::read_block`], it must not be inlined.
#[inline(never)]
fn read_some_names(
    blob: &mut StoredReader<'_>,
    names: &mut NameTable,
    plain: &mut Vec<bool>,
    count: usize,
) -> Result<(), StoredError> {
    let mut ahead = *blob;
    names.expect((plain.len()..count).map_while(|_| Some(ahead.bytes().ok()?.0)));
    for code in plain.len()..count {
        let name = blob.text()?;
        blob.require(names.add(name, 0) as usize == code, "a name that was there")?;
        plain.push(is_plain(name.as_bytes()));
    }
    Ok(())
}

fn read_epochs(blob: &mut StoredReader<'_>) -> Result<Vec<(usize, Epoch)>, StoredError> {
    let mut epochs: Vec<(usize, Epoch)> = Vec::new();
    for _ in 0..blob.count()? {
        let (index, epoch) = (blob.index()?, Epoch::new(blob.number()?));
        let is_next = epochs.last().is_none_or(|last| last.0 < index && last.1 < epoch);
        blob.require(is_next && (!epochs.is_empty() || index == 0), "an epoch out of order")?;
        epochs.push((index, epoch));
    }
    Ok(epochs)
}

/// Reads the sequence numbers: the event's index, its source and the number.
fn read_sequences(
    blob: &mut StoredReader<'_>,
    sources: usize,
) -> Result<Vec<(usize, u32, u64)>, StoredError> {
    let mut sequences: Vec<(usize, u32, u64)> = Vec::new();
    for _ in 0..blob.count()? {
        let sequence = (blob.index()?, blob.code(sources)?, blob.number()?);
        let is_next = sequences.last().is_none_or(|last| last.0 < sequence.0);
        blob.require(is_next, "a sequence number out of order")?;
        sequences.push(sequence);
    }
    Ok(sequences)
}
