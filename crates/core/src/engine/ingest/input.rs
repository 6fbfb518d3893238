//! Reads inputs into the log and the views.

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;

use twox_hash::XxHash64;

use crate::encoding::json::Json;
use crate::engine::{Engine, Intake};
use crate::input::{InputPlace, InputSink, Reader, Refused, excerpt, note};
use crate::log::event::attributes_of;
use crate::log::{
    EnvelopeRole, Gap, GeneratedId, IngestOutcome, KindCode, LineMatcher, MatchedLines,
    OtherInputs, ParsedRecord, RecordEnd, RecordOrigin,
};
use crate::{AppendError, Epoch, Event, Log, Notice, NoticeKind, Position, RefuseReason};

/// The attributes that a log writes, and that so differ between copies of an event.
const LOG_ATTRIBUTES: [&str; 3] = ["sequence", "epoch", "datacontenttype"];

impl Engine {
    /// Reads a chunk of an input. If the playhead is at the head, it follows.
    #[doc(hidden)]
    pub fn read(&mut self, reader: &mut Reader, chunk: &[u8]) {
        let follows = self.follows();
        self.receive(reader, chunk);
        self.follow(follows);
    }

    /// Reads a chunk of an input into the log only. The playhead stays. To read many small chunks
    /// faster, fold them together with one [`Engine::seek`] at the end.
    ///
    /// ```
    /// use everview_core::{Engine, Format, Limits, Mapping, Position, Reader};
    ///
    /// let mapping = Mapping::cloud_events();
    /// let mut reader = Reader::new(Format::Ndjson, &mapping, "/in", Limits::default())?;
    /// let mut engine = Engine::default();
    /// let line = r#"{"specversion":"1.0","id":"1","source":"/s","type":"T"}"#;
    /// engine.receive(&mut reader, line.as_bytes());
    /// engine.receive(&mut reader, b"\n");
    /// assert_eq!((engine.position(), engine.head()), (Position::START, Position::new(1)));
    /// engine.seek(engine.head());
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    #[doc(hidden)]
    pub fn receive(&mut self, reader: &mut Reader, chunk: &[u8]) {
        self.receive_in(self.log.epoch(), reader, chunk);
    }

    /// Reads a chunk like [`Engine::receive`], for events that another log accepted in this epoch.
    #[doc(hidden)]
    pub fn receive_in(&mut self, epoch: Epoch, reader: &mut Reader, chunk: &[u8]) {
        reader.prepare(chunk, false);
        let intake = RecordSink { epoch, ..self.intake_of(reader) };
        reader.feed(chunk, &mut { intake });
    }

    /// Returns a matcher for the later lines of an input, if the log can take them without the parser.
    pub(super) fn line_matcher(&mut self, reader: &Reader) -> Option<LineMatcher> {
        let next = reader.next_line().filter(|_| reader.id_prefix.is_none())?;
        let RecordSink { kind, others, .. } = self.intake_of(reader);
        others.names.is_empty().then(|| self.log.line_matcher(kind, next))?
    }

    /// Appends lines that were matched ahead, in place of reading them. Returns the bytes of those that it has taken.
    pub(super) fn receive_matched(&mut self, reader: &mut Reader, lines: MatchedLines) -> usize {
        let Some(next) = reader.next_line().filter(|_| reader.is_at_line_start()) else { return 0 };
        let mut sink = self.intake_of(reader);
        let mut ingested = sink.log.ingest_matched(sink.kind, next.record, lines);
        sink.count(&mut ingested);
        reader.skip_lines(ingested.records, ingested.bytes);
        ingested.bytes
    }

    /// Ends an input. The rest of its bytes is its last record, or is refused.
    #[doc(hidden)]
    pub fn finish(&mut self, reader: &mut Reader) {
        let follows = self.follows();
        reader.prepare(&[], true);
        reader.finish(&mut self.intake_of(reader));
        self.note_streams(reader);
        self.follow(follows);
    }

    /// Removes and returns the [refusals](Intake::refusals) from an index on, which makes room for later ones.
    #[doc(hidden)]
    pub fn take_refusals(&mut self, first: usize) -> Vec<Refused> {
        let refusals = &mut self.intake.refusals;
        refusals.split_off(first.min(refusals.len()))
    }

    /// Removes the notices of [guesses](NoticeKind::is_guess), and returns the first one.
    #[doc(hidden)]
    pub fn take_guess(&mut self) -> Option<Notice> {
        let first = self.notices.iter().find(|notice| notice.remark.is_guess())?.clone();
        self.notices.retain(|notice| !notice.remark.is_guess());
        Some(first)
    }

    /// Adds a notice if events belong to the stream of their source because they lack the field
    /// that was chosen for the stream.
    fn note_streams(&mut self, reader: &Reader) {
        let Some(field) = reader.chosen_subject() else { return };
        // The log also has the events of earlier inputs, which have their own notices.
        let unreported = |source: &str| {
            let earlier = self.notices.iter().filter(|notice| {
                matches!(&notice.remark, NoticeKind::NoSubject { stream, .. } if stream == source)
            });
            self.log.version(source).saturating_sub(earlier.map(|notice| notice.count).sum())
        };
        // So does an input in which no record has the field.
        let lacks_field = |source: &str| {
            let mut notices = self.notices.iter();
            notices.any(|it| it.input == source && matches!(it.remark, NoticeKind::NoField { .. }))
        };
        let sources = self.log.sequences().filter(|(source, _)| !lacks_field(source));
        let streams = sources.map(|(source, _)| (source, unreported(source)));
        let Some((stream, count)) = { streams }.find(|(_, count)| *count > 0) else { return };
        let input = reader.name().to_string();
        let stream = stream.to_string();
        let remark = NoticeKind::NoSubject { field, stream };
        note(&mut self.notices, Notice { input, line: 1, count, remark }, self.limits.kept);
    }

    #[inline(never)]
    pub(super) fn intake_of(&mut self, reader: &Reader) -> RecordSink<'_> {
        let (paths, input) = reader.kind();
        let kind = self.log.kind(paths, &input);
        RecordSink {
            epoch: self.log.epoch(),
            prefix: reader.id_prefix.clone().unwrap_or_else(|| self.log.prefix(kind)),
            is_identified: reader.id_prefix.is_some(),
            others: self.log.other_inputs(kind),
            log: &mut self.log,
            intake: &mut self.intake,
            notices: &mut self.notices,
            kind,
            kept: self.limits.kept,
        }
    }

    /// Moves the playhead to the head after a load, if it was at the head before.
    pub(crate) fn follow(&mut self, follows: bool) {
        if follows {
            self.fold_ahead();
            self.seek(Position::new(u64::MAX));
        }
    }
}

/// Appends the records of an input to a log.
pub(super) struct RecordSink<'a> {
    log: &'a mut Log,
    intake: &'a mut Intake,
    notices: &'a mut Vec<Notice>,
    kind: KindCode,
    epoch: Epoch,
    /// The prefix of ids that are numbers of records.
    prefix: Arc<str>,
    /// True if the prefix and the input's name belong to one file alone.
    is_identified: bool,
    others: OtherInputs,
    /// The maximum number of refusals, gaps and notices to keep.
    kept: usize,
}

impl RecordSink<'_> {
    fn note(&mut self, place: InputPlace, result: Result<Option<Gap>, AppendError>, bytes: &[u8]) {
        match result {
            Ok(gap) => self.intake.accept(gap, self.kept),
            Err(AppendError::Duplicate { .. }) => self.intake.duplicates += 1,
            Err(error) => self.refuse(place, RefuseReason::Append(error), bytes),
        }
    }

    /// Handles a record whose id is already in the log: either the event is repeated, or another
    /// one has the same id.
    #[cold]
    fn repeated(&mut self, place: InputPlace, record: &ParsedRecord<'_>) {
        let id = record.id.to_string();
        let known = self.log.find_event(&record.source, &record.id);
        let other = known.filter(|at| self.log.get(*at).is_some_and(|it| !is_same(&it, record)));
        let Some(position) = other else {
            self.intake.duplicates += 1;
            return self.remark(place, NoticeKind::Repeated { id });
        };
        let (paths, input) = self.log.read_by(self.kind);
        let standard = [
            (EnvelopeRole::Id, "id"),
            (EnvelopeRole::Source, "source"),
            (EnvelopeRole::Type, "type"),
        ];
        let is_standard = |(role, name): (EnvelopeRole, &str)| matches!(&paths[role as usize], Some(path) if *path == [name]);
        // Records without a source get the name of their input, and mostly their numbers as ids. An export
        // writes them as CloudEvents, but their ids still identify nothing in another log.
        let is_cloud_event = standard.into_iter().all(is_standard) && *record.source != *input;
        // This is another file under a known name, whose equal rows would pass for repeats.
        if is_cloud_event || self.is_identified {
            let error =
                AppendError::OtherEvent { source_name: record.source.to_string(), id, position };
            return self.refuse(place, RefuseReason::Append(error), record.raw.as_bytes());
        }
        let given = id_by_content(record);
        let is_named = paths[EnvelopeRole::Id as usize].is_some();
        let kind = self.log.unnamed(self.kind);
        let renamed = ParsedRecord { id: given.as_str().into(), ..record.clone() };
        match self.log.append_record(self.log.epoch(), kind, &renamed) {
            Err(AppendError::Duplicate { .. }) => {
                self.intake.duplicates += 1;
                self.remark(place, NoticeKind::Repeated { id });
            }
            result => {
                if result.is_ok() && is_named {
                    self.remark(place, NoticeKind::SameId { id, given });
                }
                self.note(place, result, record.raw.as_bytes());
            }
        }
    }

    /// Returns true if another input has brought the event of a record, with the same id and content.
    fn is_in_other_input(&mut self, record: &ParsedRecord<'_>) -> bool {
        self.others.may_have(record.time)
            && self.others.names.iter().any(|input| {
                let position = self.log.recognised(input, &record.id);
                position.and_then(|position| self.log.get(position)).is_some_and(|known| {
                    is_same(&known, record)
                        || self.log.find_event(input, &id_by_content(record)).is_some()
                })
            })
    }

    /// Appends known records without the parser. The first one has this number in its input.
    fn ingest(&mut self, bytes: &[u8], number: u64, end: RecordEnd) -> IngestOutcome {
        let id = GeneratedId { prefix: &self.prefix, number: Some(number) };
        let origin =
            RecordOrigin { kind: self.kind, epoch: self.epoch, id, end, others: &self.others };
        let mut ingested = self.log.ingest(&origin, bytes);
        self.count(&mut ingested);
        ingested
    }

    #[inline]
    fn count(&mut self, ingested: &mut IngestOutcome) {
        self.intake.accepted += ingested.records - ingested.gaps.len() as u64;
        for gap in ingested.gaps.drain(..) {
            self.intake.accept(Some(gap), self.kept);
        }
    }
}

/// Returns the id for a record whose own is taken. It depends on the content, so that the event is recognised
/// when it is read again.
fn id_by_content(record: &ParsedRecord<'_>) -> String {
    format!("{}~{:016x}", record.id, XxHash64::oneshot(0, record.raw.as_bytes()))
}

/// Returns true if an event has the same content as a record, even if it is written differently.
fn is_same(event: &Event<'_>, record: &ParsedRecord<'_>) -> bool {
    let data = &record.raw[record.data.clone()];
    let data = if data.is_empty() { Json::NULL } else { Json::from_checked(data) };
    // Without data, the content is in the attributes, as in an action of Redux. Otherwise these are about
    // the transport, and may differ in a retry.
    let has_same_attributes = || {
        let [known, new] = [event.record(), Json::from_checked(record.raw)];
        let mut names = attributes_of(known).into_iter().chain(attributes_of(new));
        names.all(|(name, _)| {
            let values = known.get(&name).zip(new.get(&name));
            LOG_ATTRIBUTES.contains(&&*name)
                || values.is_some_and(|(known, new)| known.is_same(new))
        })
    };
    // The default stream is named like the input, which says nothing about the event.
    let has_default_stream = event.subject == event.source && record.subject == record.source;
    event.event_type == record.event_type
        && (event.subject == record.subject || has_default_stream)
        && event.time == record.time
        && Json::from_checked(&event.data).is_same(data)
        && (!data.is_null() || has_same_attributes())
}

impl InputSink for RecordSink<'_> {
    fn known_records(&mut self, bytes: &[u8], number: u64, end: RecordEnd) -> (u64, usize) {
        let ingested = self.ingest(bytes, number, end);
        (ingested.records, ingested.bytes)
    }

    fn known_record(&mut self, place: InputPlace, record: &[u8], number: u64) -> bool {
        let IngestOutcome { records, repeated, .. } = self.ingest(record, number, RecordEnd::Input);
        let Some([source, id]) = repeated else { return records == 1 };
        // A record that differs in any byte is compared by its content.
        let known = self.log.find_event(&source, &id).and_then(|position| self.log.get(position));
        let is_same = known.is_some_and(|known| known.raw.as_bytes() == record);
        if is_same {
            self.intake.duplicates += 1;
            self.remark(place, NoticeKind::Repeated { id });
        }
        is_same
    }

    fn record(&mut self, place: InputPlace, record: &ParsedRecord<'_>) {
        if self.is_in_other_input(record) {
            self.intake.duplicates += 1;
            return self.remark(place, NoticeKind::Repeated { id: record.id.to_string() });
        }
        let mut record = Cow::Borrowed(record);
        let (paths, _) = self.log.read_by(self.kind);
        if paths[EnvelopeRole::Id as usize].is_none() && !self.prefix.is_empty() {
            record.to_mut().id = [&self.prefix, &*record.id].concat().into();
        }
        match self.log.append_record(self.epoch, self.kind, &record) {
            Err(AppendError::Duplicate { .. }) => self.repeated(place, &record),
            result => self.note(place, result, record.raw.as_bytes()),
        }
    }

    fn refuse(&mut self, place: InputPlace, reason: RefuseReason, bytes: &[u8]) {
        let InputPlace { line, offset } = place;
        let refused = Refused { line, offset, reason, excerpt: excerpt(bytes) };
        self.intake.refuse(refused, self.kept);
    }

    #[cold]
    fn remark(&mut self, place: InputPlace, remark: NoticeKind) {
        let input = self.log.read_by(self.kind).1.to_string();
        note(self.notices, Notice { input, line: place.line, count: 1, remark }, self.kept);
    }
}
