//! Reads events from bytes: NDJSON, a JSON array, CSV or an access log, in chunks of any size.
//!
//! A [`Reader`] is given a [`Format`], detects the line ends from the first bytes,
//! cuts the input into records and reads each record's envelope through a [`Mapping`]. A record
//! that cannot be read is refused with its line, its offset and the reason, and reading goes on
//! with the next one. Nothing here opens a file: callers pass in UTF-8, already unpacked and decoded.
//!
//! ```text
//! chunks ─► detect ─► framing ─► csv_table, embedded_json, ─► shape ─► mapping ─► InputSink
//!                        │       event_stream, access_log                            ▲
//!                        └──────────────── records of a known layout ────────────────┘
//! ```
//!
//! Every format is reduced to JSON objects, so there is one mapping for all. The first of them decides
//! whether the objects wrap lists of records (`shape`, `otlp`). The [`InputSink`] is offered each record
//! before it is parsed, since the log reads a layout that it knows much faster than the parser does.
//!
//! One record does not show whether dates begin with the day, which line is a header, or whether a
//! CSV column has numbers. `lookahead` decides this from the start of the input, which the host of a
//! file holds until [`Reader::settle`] has seen enough. Otherwise the first chunk with a record decides.
//! The reader reports doubtful guesses as notices.
//!
//! Input is untrusted. The length of a record, its nesting and the number of retained errors are
//! bounded. The input as a whole may have any length, unless the program sets
//! [`Limits::input_bytes`].

mod access_log;
mod amounts;
mod csv;
mod csv_columns;
mod csv_header;
mod csv_table;
mod detect;
mod embedded_json;
mod event_stream;
mod framing;
mod kafka;
mod lines;
mod lookahead;
mod mapping;
mod notice;
mod otlp;
mod payload;
mod refusal;
mod sampled;
mod shape;
mod standard;
mod suggest_mapping;
mod time_columns;
mod times;

use alloc::borrow::Cow;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::Limits;
use crate::encoding::json::Json;
use crate::log::{EnvelopePaths, EnvelopeRole, ParsedRecord, RecordEnd, input_with};
pub use csv_columns::DecimalMark;
use csv_table::CsvTable;
use detect::InputForm;
use embedded_json::RECORD_SEPARATOR;
use event_stream::PendingMessage;
use framing::{FrameSink, Framer, InputFrame};
use mapping::CompiledMapping;
pub use mapping::{EventParser, Mapping, MappingError};
pub(crate) use notice::note;
pub use notice::{Notice, NoticeKind};
pub(crate) use refusal::excerpt;
pub use refusal::{RefuseReason, Refused, UnlikelyForm};
use sampled::SampleSink;
pub use sampled::sample;
use shape::{InputShape, Nesting};
use time_columns::TimeColumns;

/// The format of an input.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// A JSON object on each line.
    Ndjson,
    /// One JSON array of objects, such as a CloudEvents batch.
    JsonArray,
    /// A header line with the names of the fields, then a line for each record, as in RFC 4180. The
    /// separator may also be `;`, tab or `|`.
    Csv,
}

const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// Cuts an input into records and reads their envelopes. It holds at most one record in memory,
/// apart from the first bytes of the input, from which it detects the input's form.
///
/// It detects the form from its first chunk alone, unless you wait for [`Reader::settle`].
#[derive(Debug, Clone)]
pub struct Reader {
    format: Format,
    stage: DetectionStage,
    framer: Framer,
    limits: Limits,
    mapping: CompiledMapping,
    time_columns: Option<TimeColumns>,
    /// The input's name, which is the source of records that have no source field.
    source: String,
    pub(crate) id_prefix: Option<Arc<str>>,
    /// The number of records so far. Refused records count, the header of a CSV file does not.
    records: u64,
    shape: InputShape,
    table: CsvTable,
    pending: PendingMessage,
    is_full: bool,
    /// The number of bytes that were passed over, since the input holds no events.
    skipped_bytes: u64,
}

/// The progress of detecting an input's form.
#[derive(Debug, Clone)]
enum DetectionStage {
    /// The first bytes, which do not show the form yet.
    Detecting(Vec<u8>),
    Reading(InputForm),
    /// The input holds no events, so the rest of it is skipped.
    NoEvents,
}

/// The position where a record begins in the input.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct InputPlace {
    pub(crate) line: u64,
    pub(crate) offset: u64,
}

impl InputPlace {
    /// Returns the place after a text that begins here.
    fn after(self, text: &str) -> Self {
        let lines = memchr::memchr_iter(b'\n', text.as_bytes()).count();
        Self { line: self.line + lines as u64, offset: self.offset + text.len() as u64 }
    }
}

impl Reader {
    /// Creates a reader for a new input. `source` names the input, such as `/orders.csv`. It is the
    /// source of events whose records have no source field.
    ///
    /// # Errors
    ///
    /// Returns an error if a field of the mapping is not a valid path.
    pub fn new(
        format: Format,
        mapping: &Mapping,
        source: impl Into<String>,
        limits: Limits,
    ) -> Result<Self, MappingError> {
        let mapping = mapping.compile()?;
        let time = mapping.paths()[EnvelopeRole::Time as usize].as_deref();
        Ok(Self {
            format,
            stage: DetectionStage::Detecting(Vec::new()),
            framer: Framer::new(format, limits.record_bytes),
            limits,
            time_columns: time.and_then(TimeColumns::of),
            id_prefix: None,
            mapping,
            source: source.into(),
            records: 0,
            shape: if format == Format::Csv { InputShape::Records } else { InputShape::Open },
            table: CsvTable::default(),
            pending: PendingMessage::default(),
            is_full: false,
            skipped_bytes: 0,
        })
    }

    /// Returns true if the input was longer than [`Limits::input_bytes`]. Nothing more is read from
    /// it then.
    pub const fn is_full(&self) -> bool {
        self.is_full
    }

    /// Returns the number of bytes read so far.
    pub const fn bytes(&self) -> u64 {
        let held = if let DetectionStage::Detecting(start) = &self.stage { start.len() } else { 0 };
        self.framer.bytes() + self.skipped_bytes + held as u64
    }

    /// Returns the paths of the mapping, and the input's name combined with the format of its
    /// times.
    pub(crate) fn kind(&self) -> (&Arc<EnvelopePaths>, Cow<'_, str>) {
        (self.mapping.paths(), input_with(&self.source, self.mapping.times.format))
    }

    /// Puts a text before the numbers that records get as ids, if the mapping has no id. With a text of its
    /// own, no record repeats one of another input with the same name. The text and the name then identify the
    /// input, so a record is refused if the log has another one with its number.
    #[must_use]
    pub fn with_id_prefix(self, prefix: &str) -> Self {
        let lacks_ids = self.mapping.paths()[EnvelopeRole::Id as usize].is_none();
        Self { id_prefix: lacks_ids.then(|| prefix.into()), ..self }
    }

    /// Returns the name of the input.
    pub(crate) fn name(&self) -> &str {
        &self.source
    }

    /// Returns the field that the mapping names for the stream, if some record had it and it is not
    /// `subject`.
    pub(crate) fn chosen_subject(&self) -> Option<String> {
        self.mapping.chosen_subject()
    }

    /// Reads a chunk and gives each record that is complete to `sink`.
    pub(crate) fn feed(&mut self, chunk: &[u8], sink: &mut impl InputSink) {
        if self.is_full {
            return;
        }
        if self.table.has_header() {
            self.release_rows(false, sink);
        }
        let room = usize::try_from(self.limits.input_bytes - self.bytes()).unwrap_or(usize::MAX);
        let taken = chunk.len().min(room);
        self.take(&chunk[..taken], sink);
        if taken < chunk.len() {
            self.read_held_back(sink);
            self.release_rows(true, sink);
            self.is_full = true;
            let reason = RefuseReason::InputTooLong { limit: self.limits.input_bytes };
            sink.refuse(self.framer.place(), reason, &[]);
        }
    }

    fn take(&mut self, chunk: &[u8], sink: &mut impl InputSink) {
        match &mut self.stage {
            DetectionStage::Reading(form) => {
                let text = form.text(chunk);
                self.cut(&text, sink);
            }
            DetectionStage::NoEvents => self.skipped_bytes += chunk.len() as u64,
            DetectionStage::Detecting(start) => {
                let start = match core::mem::take(start) {
                    held if held.is_empty() => Cow::Borrowed(chunk),
                    mut held => {
                        held.extend_from_slice(chunk);
                        Cow::Owned(held)
                    }
                };
                if !self.start(&start, false, sink) {
                    self.stage = DetectionStage::Detecting(start.into_owned());
                }
            }
        }
    }

    /// Reads the first bytes if they show the input's form. Returns false if more bytes are needed.
    fn start(&mut self, start: &[u8], is_all: bool, sink: &mut impl InputSink) -> bool {
        match InputForm::of(self.format, start, is_all) {
            None => return false,
            Some(Ok(form)) => {
                if form.is_multiline {
                    self.framer.expect_values();
                }
                self.stage = DetectionStage::Reading(form);
            }
            Some(Err(reason)) => {
                self.stage = DetectionStage::NoEvents;
                sink.refuse(self.framer.place(), reason, &[]);
            }
        }
        self.take(start, sink);
        true
    }

    /// Reads the first bytes that were held back, now that no more follow.
    fn read_held_back(&mut self, sink: &mut impl InputSink) {
        if let DetectionStage::Detecting(start) = &mut self.stage
            && !start.is_empty()
        {
            let start = core::mem::take(start);
            self.start(&start, true, sink);
        }
    }

    fn cut(&mut self, chunk: &[u8], sink: &mut impl InputSink) {
        let mut framer = core::mem::take(&mut self.framer);
        framer.feed(chunk, &mut ReaderAndSink { reader: self, sink });
        self.framer = framer;
    }

    /// Ends the input. The bytes that are left are read as a record or refused.
    pub(crate) fn finish(&mut self, sink: &mut impl InputSink) {
        self.read_held_back(sink);
        if self.table.has_header() {
            self.release_rows(false, sink);
        }
        let mut framer = core::mem::take(&mut self.framer);
        framer.finish(&mut ReaderAndSink { reader: self, sink });
        self.framer = framer;
        self.release_rows(true, sink);
        self.end_event(sink);
        if self.records == 0
            && let Some(problem) = self.table.only_header()
        {
            match problem {
                Ok(remark) => sink.remark(InputPlace::default(), remark),
                Err(reason) => sink.refuse(InputPlace::default(), reason, &[]),
            }
        }
        if let Some(guess) = self.mapping.times.guess() {
            sink.remark(InputPlace::default(), guess);
        }
        if let Some(notice) = self.time_columns.as_ref().and_then(TimeColumns::never_found) {
            sink.remark(InputPlace::default(), notice);
        }
        for (field, role, closest) in self.mapping.never_found() {
            sink.remark(InputPlace::default(), NoticeKind::NoField { field, role, closest });
        }
    }

    /// Counts a record that cannot be read, and reports it.
    fn refuse(
        &mut self,
        place: InputPlace,
        reason: RefuseReason,
        bytes: &[u8],
        sink: &mut impl InputSink,
    ) {
        self.records += 1;
        sink.refuse(place, reason, bytes);
    }

    fn record(&mut self, place: InputPlace, frame: InputFrame<'_>, sink: &mut impl InputSink) {
        let bytes = match frame {
            _ if matches!(self.stage, DetectionStage::NoEvents) => return,
            InputFrame::Record(bytes) => bytes,
            InputFrame::Refused(bytes, reason) => return self.refuse(place, reason, bytes, sink),
        };
        if self.format == Format::Csv && self.take_above_rows(place, bytes, sink) {
            return;
        }
        let text = match core::str::from_utf8(bytes) {
            Ok(text) => text,
            Err(error) => {
                let reason = RefuseReason::Utf8 { offset: error.valid_up_to() };
                return self.refuse(place, reason, bytes, sink);
            }
        };
        if self.format == Format::Csv {
            self.row(place, text, sink);
        } else if let DetectionStage::Reading(InputForm { is_access_log: true, .. }) = self.stage {
            match access_log::object(text) {
                Ok(object) => self.object(place, &object, Nesting::Element, sink),
                Err(reason) => self.refuse(place, reason, bytes, sink),
            }
        } else if embedded_json::is_event_line(text.trim_ascii_start()) {
            self.event_line(place, text.trim_ascii(), sink);
        } else {
            self.json(place, text, sink);
        }
    }

    /// Reads the JSON of a record, maybe after other text in its line: an object or an array of
    /// objects.
    fn json(&mut self, place: InputPlace, text: &str, sink: &mut impl InputSink) {
        let is_around =
            |byte: char| byte.is_ascii_whitespace() || byte == char::from(RECORD_SEPARATOR);
        let json = text.trim_matches(is_around);
        let found = match json.as_bytes().first() {
            None => return,
            Some(b'{') => None,
            Some(b'[') if Json::parse(json).is_ok() => {
                return self.list(place, json, Json::from_checked(json), sink);
            }
            Some(_) => embedded_json::split_at_object(json),
        };
        let nesting =
            if self.format == Format::JsonArray { Nesting::Element } else { Nesting::Outermost };
        let Some((before, object)) = found else { return self.object(place, json, nesting, sink) };
        if let Some(record) = kafka::record(&json[..json.len() - object.len()], object) {
            return self.object(place, &record, nesting, sink);
        }
        sink.remark(place, NoticeKind::TextBefore { text: before.chars().take(100).collect() });
        self.object(place, object, nesting, sink);
    }

    /// Reads each element of `list`, which is a part of `text`. `place` is where `text` begins.
    fn list(&mut self, place: InputPlace, text: &str, list: Json<'_>, sink: &mut impl InputSink) {
        let mut place = place;
        let mut at = 0;
        for element in list.elements() {
            let start = element.text().as_ptr().addr() - text.as_ptr().addr();
            place = place.after(&text[at..start]);
            at = start;
            self.object(place, element.text(), Nesting::Element, sink);
        }
    }

    /// Reads an object, which is a record or wraps a list of records.
    fn object(
        &mut self,
        place: InputPlace,
        json: &str,
        nesting: Nesting,
        sink: &mut impl InputSink,
    ) {
        let joined = self.time_columns.as_mut().and_then(|columns| columns.join(json));
        let json = joined.as_deref().unwrap_or(json);
        let number = self.records + 1;
        if sink.known_record(place, json.as_bytes(), number) {
            self.records = number;
            return self.shape.note_record();
        }
        let may_wrap = match self.shape {
            InputShape::Records => false,
            InputShape::Wrapped(_) => nesting == Nesting::Outermost,
            InputShape::Open | InputShape::Telemetry => true,
        };
        if may_wrap
            && let Ok(object) = Json::parse(json)
            && object.text().starts_with('{')
            && self.unwrap(place, object, nesting, sink)
        {
            return;
        }
        let read = self.mapping.read(json, &self.source, number);
        if read.is_ok() {
            self.shape.note_record();
        }
        match read {
            Err(RefuseReason::Json(_)) if embedded_json::split_concatenated(json).is_some() => {
                self.concatenated(place, json, sink);
            }
            Err(RefuseReason::Json(_)) if json.contains("\n{") => {
                self.split_objects(place, json, sink);
            }
            read => {
                self.records = number;
                match self.with_unpacked_json(json, &read) {
                    Some(opened) => self.unpacked_object(place, opened, sink),
                    None => self.send(place, read, json, sink),
                }
            }
        }
    }

    /// Reads objects that follow each other without a line end.
    fn concatenated(&mut self, mut place: InputPlace, mut text: &str, sink: &mut impl InputSink) {
        while let Some((object, rest)) = embedded_json::split_concatenated(text) {
            // Kafka's keys may be JSON too.
            let is_key = object.ends_with("}\t") && Json::parse(rest).is_ok();
            if let Some(record) = is_key.then(|| kafka::record(object, rest)).flatten() {
                return self.object(place, &record, Nesting::Outermost, sink);
            }
            self.object(place, object.trim_ascii_end(), Nesting::Outermost, sink);
            place = place.after(object);
            text = rest;
        }
        self.object(place, text, Nesting::Outermost, sink);
    }

    /// Reads a record after a string in it was replaced by the JSON that the string holds. More
    /// strings may be JSON too.
    fn unpacked_object(&mut self, place: InputPlace, mut json: String, sink: &mut impl InputSink) {
        loop {
            let read = self.mapping.read(&json, &self.source, self.records);
            let Some(opened) = self.with_unpacked_json(&json, &read) else {
                return self.send(place, read, &json, sink);
            };
            json = opened;
        }
    }

    /// Returns the record with a string replaced by the JSON that the string holds. The string is
    /// the record's data, or a path of the mapping leads through it.
    fn with_unpacked_json(
        &self,
        json: &str,
        read: &Result<ParsedRecord<'_>, RefuseReason>,
    ) -> Option<String> {
        let (record, data) = match read {
            Ok(record) => (record.raw, Some(&record.data)),
            Err(RefuseReason::Missing { .. }) => (json.trim_ascii(), None),
            Err(_) => return None,
        };
        let string = self.mapping.string_on_path(record);
        let opened = string.and_then(|text| payload::unpacked(record, &text, false));
        opened.or_else(|| payload::unpacked(record, data?, self.mapping.is_cloud_events()))
    }

    /// Splits a text of several objects before each line that begins with `{`, and reads them one
    /// by one. They were cut out as one text because the first object lacks a closing bracket.
    fn split_objects(&mut self, place: InputPlace, json: &str, sink: &mut impl InputSink) {
        let mut place = place;
        let mut rest = json;
        while !rest.is_empty() {
            let end = rest.find("\n{").map_or(rest.len(), |end| end + 1);
            let (object, after) = rest.split_at(end);
            self.object(place, object.trim_ascii(), Nesting::Outermost, sink);
            place = place.after(object);
            rest = after;
        }
    }

    fn send(
        &self,
        place: InputPlace,
        read: Result<ParsedRecord<'_>, RefuseReason>,
        json: &str,
        sink: &mut impl InputSink,
    ) {
        match read {
            Ok(record) => sink.record(place, &record),
            Err(reason) => return sink.refuse(place, reason, json.as_bytes()),
        }
        if let Some(notice) = self.mapping.empty_field_notice() {
            sink.remark(place, notice);
        }
    }
}

/// Receives the records of an input.
pub(crate) trait InputSink {
    /// Takes records at the start of `bytes` that need no parsing, and about which there is nothing to report. The
    /// first one has this number in its input. Returns the number of the records and of their bytes.
    fn known_records(&mut self, bytes: &[u8], number: u64, end: RecordEnd) -> (u64, usize);

    /// Takes a record that has been cut out, if it needs no parsing. Returns true if it was taken.
    fn known_record(&mut self, place: InputPlace, record: &[u8], number: u64) -> bool;

    /// Takes a record.
    fn record(&mut self, place: InputPlace, record: &ParsedRecord<'_>);

    /// Takes a record that cannot be read, with the reason.
    fn refuse(&mut self, place: InputPlace, reason: RefuseReason, bytes: &[u8]);

    /// Takes a notice about the input.
    fn remark(&mut self, place: InputPlace, remark: NoticeKind);
}

/// A reader with the sink for its records.
struct ReaderAndSink<'a, S> {
    reader: &'a mut Reader,
    sink: &'a mut S,
}

impl<S: InputSink> FrameSink for ReaderAndSink<'_, S> {
    fn known_records(&mut self, rest: &[u8], end: RecordEnd) -> Option<(u64, usize)> {
        // A record whose time is yet to be joined is not the one that the log stores.
        let Reader { records, shape, time_columns: None, .. } = self.reader else { return None };
        let (count, taken) = self.sink.known_records(rest, *records + 1, end);
        *records += count;
        (0 < count).then(|| {
            shape.note_record();
            (count, taken)
        })
    }

    fn take_frame(&mut self, place: InputPlace, frame: InputFrame<'_>) {
        self.reader.record(place, frame, self.sink);
    }
}

#[cfg(test)]
mod tests;
