//! Appends events to a log.

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;

use super::ahead::{Ahead, name};
use super::parts::last_of;
use super::segment::{Entry, SEGMENT_BYTES};
use super::shape::{EnvelopePaths, HoleSpan, KindCode, Shape};
use super::{
    AppendError, EventIndex, EventKey, Gap, Log, MOST_EVENTS, NameTable, Recognition, Record, Seen,
    index_of, sequence_after, version_bits,
};
use crate::json::{Json, quote};
use crate::pages::List;
use crate::text::hash;
use crate::{Epoch, NewEvent, Position, USER_ATTRIBUTE};

/// The parts of an event that decide whether it is accepted.
struct Claim<'a> {
    source: u32,
    id: &'a [u8],
    sequence: Option<u64>,
}

/// The id for a record without one: a text followed by a number.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Unnamed<'a> {
    pub(crate) prefix: &'a str,
    pub(crate) number: Option<u64>,
}

impl Unnamed<'_> {
    pub(crate) fn id(self) -> String {
        match (self.prefix, self.number) {
            ("", Some(number)) => number.to_string(),
            (prefix, Some(number)) => format!("{prefix}{number}"),
            (prefix, None) => prefix.into(),
        }
    }
}

impl Log {
    /// Appends an event.
    ///
    /// # Errors
    ///
    /// Returns an error if the event is not accepted. The log is then unchanged.
    pub fn append(&mut self, epoch: Epoch, event: &NewEvent) -> Result<Position, AppendError> {
        self.append_by(epoch, event, None)
    }

    /// Appends an event with the name of the user who caused it.
    pub(crate) fn append_by(
        &mut self,
        epoch: Epoch,
        event: &NewEvent,
        user: Option<&str>,
    ) -> Result<Position, AppendError> {
        let data = Json::parse(&event.data)
            .map_err(|error| AppendError::InvalidData { id: event.id.clone(), error })?;
        let mut raw = event.to_json();
        if let Some(user) = user {
            let mut start = format!("{{\"{USER_ATTRIBUTE}\":");
            quote(user, &mut start);
            start.push(',');
            raw.replace_range(..1, &start);
        }
        let kind = self.shapes.own_kind();
        self.ahead.clear();
        if let Some(found) = self.find(kind, raw.as_bytes())
            && found.len == raw.len()
            && let Some(result) =
                self.append_found(epoch, &found, (raw.as_bytes(), Unnamed::default()))
        {
            return result.map(|_| self.head());
        }
        let end = raw.len() - 1;
        let record = Record {
            id: Cow::Borrowed(&event.id),
            source: Cow::Borrowed(&event.source),
            event_type: Cow::Borrowed(&event.event_type),
            subject: Cow::Borrowed(&event.subject),
            time: event.time,
            sequence: None,
            data: end - data.text().len()..end,
            raw: &raw,
        };
        self.append_record(epoch, Some(kind), &record).map(|_| self.head())
    }

    /// Returns the kind of the records of an input that are read by these paths.
    pub(crate) fn kind(&mut self, paths: &Arc<EnvelopePaths>, input: &str) -> KindCode {
        self.shapes.kind_of_reader(paths, input)
    }

    /// Returns the prefix of the ids that are numbers of records.
    pub(crate) fn prefix(&self, kind: KindCode) -> Arc<str> {
        self.shapes.prefix(kind)
    }

    /// Returns the paths by which the records of a kind are read, and the name of their input.
    pub(crate) fn read_by(&self, kind: KindCode) -> (&EnvelopePaths, &str) {
        self.shapes.read_by(kind)
    }

    /// Returns the kind for the same records if their id field is not used as the id.
    pub(crate) fn unnamed(&mut self, kind: KindCode) -> KindCode {
        self.shapes.unnamed(kind)
    }

    /// Returns the content of the string that holds the data of a record found by [`Log::find`], if
    /// its data is a string.
    #[inline]
    pub(crate) fn closed_data<'a>(&self, found: &Ahead, bytes: &'a [u8]) -> Option<&'a [u8]> {
        let hole = self.shapes.get(found.shape)?.closed?;
        Some(found.of(&self.ahead.spans).get(hole)?.of(bytes))
    }

    /// Appends the usual lines at the start of `bytes` in one loop: new events of known shapes, with
    /// an id and without a sequence number. Returns their number and their bytes.
    #[inline(never)]
    pub(crate) fn append_lines(
        &mut self,
        (kind, epoch): (KindCode, Epoch),
        bytes: &[u8],
        longest: usize,
    ) -> (u64, usize) {
        let (first, room) = (self.len, self.room().min(MOST_EVENTS - self.len));
        let is_ready = epoch == self.epoch()
            && self.recognition == Recognition::Done
            && self.failure().is_none();
        if !is_ready || room == 0 || self.peek(kind, bytes).is_none_or(|next| next.key.is_none()) {
            return (0, 0);
        }
        let Some(segment) = last_of(&mut self.parts) else { return (0, 0) };
        let (records, spans) = (&self.ahead.records[self.ahead.taken..], &self.ahead.spans);
        let (mut rest, mut packed) = (bytes, segment.bytes.len());
        for found in records.iter().take(room) {
            let (Some(shape), Some(key)) = (self.shapes.get(found.shape), found.key) else { break };
            let is_usual = shape.is_line && shape.sequence.is_none() && shape.closed.is_none();
            let Some([b'\n', behind @ ..]) = rest.get(found.len..) else { break };
            let Some(stream) = stream_of((found, shape), (rest, spans), &self.sources) else {
                break;
            };
            if !is_usual || longest < found.len || SEGMENT_BYTES <= packed || !self.seen.add(key) {
                break;
            }
            let subject = self.subjects.add_hashed(stream);
            self.types.add_one(shape.event_type);
            self.sources.add_one(shape.source);
            self.chronology.note(found.time);
            self.len += 1;
            segment.entries.push(link(&mut self.subjects, &mut self.latest, subject, self.len));
            (rest, packed) = (behind, packed + found.most_bytes);
        }
        segment.pack(&records[..self.len - first], spans, bytes);
        self.ahead.taken += self.len - first;
        ((self.len - first) as u64, bytes.len() - rest.len())
    }

    /// Appends the record that [`Log::find`] found in these bytes. Returns `None` if the record has
    /// an unusual part and must be parsed.
    pub(crate) fn append_found(
        &mut self,
        epoch: Epoch,
        found: &Ahead,
        (bytes, unnamed): (&[u8], Unnamed<'_>),
    ) -> Option<Result<Option<Gap>, AppendError>> {
        let shape = self.shapes.get(found.shape)?;
        let name = |hole: usize| name(found.of(&self.ahead.spans).get(hole)?, bytes);
        let sequence = match shape.sequence {
            None => None,
            Some(hole) => core::str::from_utf8(name(hole)?).ok()?.parse().ok(),
        };
        stream_of((found, shape), (bytes, &self.ahead.spans), &self.sources)?;
        let (event_type, source) = (shape.event_type, shape.source);
        let given = shape.id.is_none().then(|| unnamed.id());
        let id = match (&given, shape.id) {
            (None, Some(hole)) => name(hole)?,
            (given, _) => given.as_ref().map_or(&[][..], String::as_bytes),
        };
        let key = found.key.unwrap_or_else(|| Seen::key(self.seeds[source as usize], id));
        let gap = match self.admit(epoch, key, &Claim { source, id, sequence }) {
            Ok(gap) => gap,
            Err(error) => return Some(Err(error)),
        };
        let shape = self.shapes.get(found.shape)?;
        let stream = stream_of((found, shape), (bytes, &self.ahead.spans), &self.sources)?;
        let subject = self.subjects.add_hashed(stream);
        let place = self.place(subject, (event_type, source));
        self.chronology.note(found.time);
        if let Some(segment) = last_of(&mut self.parts) {
            segment.entries.push(place);
            segment.pack(core::slice::from_ref(found), &self.ahead.spans, bytes);
            if given.is_some() {
                segment.push_id(id);
            }
        }
        Some(Ok(gap))
    }

    /// Appends a checked record, and learns its shape if its kind is known. Returns the gap in the
    /// sequence numbers before it, if there is one.
    pub(crate) fn append_record(
        &mut self,
        epoch: Epoch,
        kind: Option<KindCode>,
        record: &Record<'_>,
    ) -> Result<Option<Gap>, AppendError> {
        let source = self.source(&record.source);
        let (id, sequence) = (record.id.as_bytes(), record.sequence);
        let key = Seen::key(self.seeds[source as usize], id);
        let gap = self.admit(epoch, key, &Claim { source, id, sequence })?;
        let event_type = self.types.add(&record.event_type, 0);
        if let Some(kind) = kind {
            self.shapes.learn(kind, record, (event_type, source));
        }
        let subject = self.subjects.add(&record.subject, 0);
        let place = self.place(subject, (event_type, source));
        self.chronology.note(record.time);
        if let Some(segment) = last_of(&mut self.parts) {
            segment.push_whole(place, (event_type, source), record);
        }
        Ok(gap)
    }

    /// Returns the code of a source. Adds the source if it is new.
    pub(super) fn source(&mut self, name: &str) -> u32 {
        let code = self.sources.add(name, 0);
        if self.seeds.len() <= code as usize {
            self.seeds.push(Seen::seed(name));
            self.sequences.push(None);
        }
        code
    }

    /// Checks that an event may come next, and records its key, sequence number and epoch. Returns
    /// the gap in the sequence numbers before it, if there is one.
    fn admit(
        &mut self,
        epoch: Epoch,
        key: EventKey,
        claim: &Claim<'_>,
    ) -> Result<Option<Gap>, AppendError> {
        self.check()?;
        self.check_room(1)?;
        if epoch < self.epoch() {
            return Err(AppendError::Fenced { expected: self.epoch(), found: epoch });
        }
        if self.recognition == Recognition::Later {
            self.recognise();
            self.check()?;
        }
        let is_recognised = self.recognition == Recognition::Done;
        let source = claim.source as usize;
        let source_name = || self.sources.name(claim.source).to_string();
        if is_recognised && !self.seen.add(key) {
            let id = super::text(claim.id).to_string();
            return Err(AppendError::Duplicate { source_name: source_name(), id });
        }
        let last = self.sequences[source];
        // A lower number is not a count of the source but of a stream, so it is ignored.
        let counts_on = |found: &u64| last.is_none_or(|last| sequence_after(last) <= *found);
        let sequence = claim.sequence.filter(counts_on);
        let mut gap = None;
        if let (Some(found), Some(expected)) = (sequence, last.map(sequence_after))
            && expected < found
        {
            let position = self.head().next();
            gap = Some(Gap { position, source: source_name(), expected, found });
        }
        if sequence.is_some() {
            self.sequences[source] = sequence;
            self.sequenced.push((self.len, claim.source, last));
        }
        if epoch > self.epoch() {
            self.epochs.push((self.len, epoch));
        }
        Ok(gap)
    }

    /// Returns an error if the log cannot keep so many more events.
    #[inline]
    pub(super) fn check_room(&self, events: usize) -> Result<(), AppendError> {
        let has_room = events <= MOST_EVENTS - self.len;
        if has_room { Ok(()) } else { Err(AppendError::Full { limit: MOST_EVENTS as u64 }) }
    }

    /// Starts a new segment if necessary, and counts the next event.
    #[inline]
    fn place(&mut self, subject: u32, (event_type, source): (u32, u32)) -> Entry {
        self.begin_segment();
        self.types.add_one(event_type);
        self.sources.add_one(source);
        self.next_of(subject)
    }

    /// Returns the entry of the next event, which belongs to this stream.
    #[inline]
    pub(super) fn next_of(&mut self, subject: u32) -> Entry {
        self.len += 1;
        link(&mut self.subjects, &mut self.latest, subject, self.len)
    }
}

/// Makes the event with a number the latest of its stream, and returns its entry.
#[expect(clippy::inline_always, reason = "returning through memory stalls the processor")]
#[inline(always)]
fn link(
    subjects: &mut NameTable,
    latest: &mut List<Option<EventIndex>>,
    subject: u32,
    number: usize,
) -> Entry {
    let (version, number) = (version_bits(subjects.add_one(subject)), index_of(number));
    let previous = latest.covered(subject as usize).replace(number);
    let back = previous.map_or(0, |previous| number.get() - previous.get());
    Entry { start: 0, subject, version, back }
}

/// Returns the name of a record's stream and its hash, unless the record must be parsed for its
/// stream or its time.
#[expect(clippy::inline_always, reason = "returning through memory stalls the processor")]
#[inline(always)]
fn stream_of<'a>(
    (found, shape): (&Ahead, &Shape),
    (bytes, spans): (&'a [u8], &[HoleSpan]),
    sources: &'a NameTable,
) -> Option<(u32, &'a [u8])> {
    if found.time.is_some() != shape.time.is_some() {
        return None;
    }
    let Some(hole) = shape.subject else {
        // A record without a stream belongs to the stream with the name of its source.
        let source = sources.name(shape.source).as_bytes();
        return Some((hash(source), source));
    };
    Some((found.subject_hash?, found.of(spans).get(hole)?.of(bytes)))
}
