//! Opening a file.
//!
//! The file is read into an engine of its own, so the open log stays as it is if that fails or is
//! cancelled. The user can have the events so far shown earlier. The rest is then read into the
//! engine that is shown. Several files are read into the same engine, one after the other (`series`).

mod decoding;
mod error;
mod preview;
mod question;
mod remembered;
mod series;

use everview_core::{
    Capsule, DUPLICATE_WINDOW, Engine, ForkPlan, Format, Limits, Mapping, MappingError, Position,
    Reader, RefuseReason, TimeFormat, sample,
};
use everview_protocol::session::{EncodingQuestion, MappingQuestion, OpeningState, Source};
use everview_sync::definitions;

use super::proposal::proposal_for;
use super::saved_session::ReadReport;
use super::unpack::Unpacker;
use super::workspace::Workspace;
use decoding::{Decoded, Decoding, UTF_8};
pub(super) use error::OpeningError;
use question::{is_cloud_events, question, refused_samples, unclear_time};
use remembered::StoredMappingUse;
use series::FileSeries;

/// The bytes by which CloudEvents are recognised.
const SAMPLE_BYTES: usize = 1 << 16;

/// The bytes from which the mapping and the views of other files are guessed.
const TABLE_SAMPLE_BYTES: usize = 4 << 20;

/// The maximum number of records from which the mapping is guessed.
const SAMPLE_RECORDS: usize = 50_000;

/// The limits for a file. Ten million events take some gigabytes. A tab can hold sixty million if
/// the engine spills.
pub(super) const LIMITS: Limits = Limits {
    record_bytes: 16 << 20,
    input_bytes: 16 << 30,
    duplicate_window: DUPLICATE_WINDOW,
    kept: 1_000,
    checkpoint_events: 1 << 15,
};

/// The unpacked bytes from which on the ratio is checked.
const SUSPICIOUS_BYTES: u64 = 64 << 20;

/// The highest ratio of unpacked to packed bytes. Events pack well, but not that well.
const SUSPICIOUS_RATIO: u64 = 500;

/// A file that is being read.
pub(super) struct FileOpener {
    name: String,
    url: Option<String>,
    unpacker: Unpacker,
    decoding: Decoding,
    progress: InputProgress,
    /// The number of bytes so far, as they are stored.
    bytes: u64,
    total: Option<u64>,
    /// The number of unpacked bytes so far.
    unpacked: u64,
    /// The unpacked start of the file, until its format and mapping are known. All of a capsule.
    start: Vec<u8>,
    /// The length that `start` has to reach before it is judged again.
    wanted_bytes: usize,
    /// True if `start` is the whole file.
    is_whole: bool,
    /// The mapping and the format of times that the user has confirmed.
    confirmed: Option<(Mapping, Option<TimeFormat>)>,
    /// The last mapping with which no record of `start` could be read.
    failed: Option<Mapping>,
    reading: Option<ActiveRead>,
    /// True if its engine is shown.
    is_shown: bool,
    /// The start time in milliseconds, for the rate.
    begun: f64,
    /// The state that lasts from file to file, if there are several.
    series: Option<FileSeries>,
    /// The workspace of its name, once that is looked up.
    workspace: Option<Workspace>,
    /// The source that it becomes, unless that is the one of its name.
    opened_as: Option<Source>,
    stored_mapping: StoredMappingUse,
    /// The views that come with the file. Without them, some are proposed.
    own_views: Option<OwnViews>,
}

/// How far the bytes of a file have come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum InputProgress {
    Arriving,
    Arrived,
    Decoded,
}

/// The definitions and boards that come with a file.
pub(super) struct OwnViews {
    pub(super) definitions: String,
    /// The boards as JSON; empty if there are none.
    pub(super) boards: String,
}

struct ActiveRead {
    engine: Engine,
    reader: Reader,
    definitions: String,
}

/// The result of [`FileOpener::step`].
pub(super) enum OpeningStep {
    /// There is more to read.
    Again,
    /// More bytes are needed.
    Hungry,
    /// The user has to confirm the mapping first.
    Asks(Box<MappingQuestion>),
    /// The user has to choose the encoding first.
    AsksEncoding(EncodingQuestion),
    /// No record can be read, as the sentence explains. The user can correct the mapping.
    Unreadable(Box<MappingQuestion>, String),
    /// Everything is read.
    Done,
}

/// A log that was opened.
pub(super) struct OpenedLog {
    pub(super) source: Source,
    pub(super) engine: Engine,
    /// The definitions that the source gives. The engine may have those of the workspace.
    pub(super) definitions: String,
    /// The work that it opens with, which is merged into the stored workspace.
    pub(super) workspace: Workspace,
    /// The plans of its forks.
    pub(super) forks: Vec<(u64, ForkPlan)>,
    /// True if the browser keeps its events already.
    pub(super) is_stored: bool,
    /// The report that was stored with its events.
    pub(super) report: ReadReport,
}

impl FileOpener {
    /// Begins to open a file. `now` is in milliseconds.
    pub(super) fn new(name: String, url: Option<String>, total: Option<u64>, now: f64) -> Self {
        Self {
            name,
            url,
            unpacker: Unpacker::default(),
            decoding: Decoding::default(),
            progress: InputProgress::Arriving,
            bytes: 0,
            total,
            unpacked: 0,
            start: Vec::new(),
            wanted_bytes: SAMPLE_BYTES,
            is_whole: false,
            confirmed: None,
            failed: None,
            reading: None,
            is_shown: false,
            begun: now,
            series: None,
            workspace: None,
            opened_as: None,
            stored_mapping: StoredMappingUse::Applied,
            own_views: None,
        }
    }

    /// Gives the file views of its own, in place of proposed ones.
    pub(super) fn with_views(self, views: OwnViews) -> Self {
        Self { own_views: Some(views), ..self }
    }

    /// Returns the name of the file.
    pub(super) fn name(&self) -> &str {
        &self.name
    }

    /// Adds bytes of the file.
    pub(super) fn feed(&mut self, bytes: &[u8]) {
        self.bytes += bytes.len() as u64;
        self.unpacker.feed(bytes);
    }

    /// Records that the file has ended.
    pub(super) fn end(&mut self) {
        self.progress = InputProgress::Arrived;
        self.unpacker.end();
    }

    /// Returns the events so far, to be shown, with the engine into which the rest is read. Returns
    /// nothing if there are none, or if they are shown already.
    pub(super) fn show(&mut self) -> Option<OpenedLog> {
        // A later file may still need a mapping, or be cancelled.
        if self.series.is_some() {
            return None;
        }
        if self.is_clear() {
            self.begin().ok()?;
        }
        let reading = self.reading.as_mut()?;
        if self.is_shown || reading.engine.head() == Position::START {
            return None;
        }
        self.is_shown = true;
        let engine = std::mem::take(&mut reading.engine);
        let definitions = reading.definitions.clone();
        Some(self.opened(engine, definitions))
    }

    /// Returns the engine into which the file is read, unless it is shown.
    pub(super) fn engine(&mut self) -> Option<&mut Engine> {
        let reading = self.reading.as_mut().filter(|_| !self.is_shown);
        reading.map(|reading| &mut reading.engine)
    }

    /// Returns true if the format is not decided yet, but the bytes so far are CloudEvents.
    fn is_clear(&self) -> bool {
        let start = &self.start[..self.start.len().min(SAMPLE_BYTES)];
        let records = || sample(Format::detect(start), start, 1);
        self.reading.is_none() && records().iter().any(|record| is_cloud_events(record))
    }

    fn opened(&self, mut engine: Engine, definitions: String) -> OpenedLog {
        engine.seek(engine.head());
        OpenedLog {
            source: self.source(),
            engine,
            definitions,
            workspace: self.used_workspace(),
            forks: Vec::new(),
            is_stored: false,
            report: ReadReport::default(),
        }
    }

    /// Returns true if the events so far are shown.
    pub(super) const fn is_shown(&self) -> bool {
        self.is_shown
    }

    /// Reads a chunk of the file. `shown` is the engine that [`FileOpener::show`] returned, if it did.
    ///
    /// # Errors
    ///
    /// Returns an error if the file cannot be opened, or not be read to its end.
    pub(super) fn step(&mut self, shown: Option<&mut Engine>) -> Result<OpeningStep, OpeningError> {
        self.read_chunk(shown).or_else(|error| self.leave_out(error))
    }

    fn read_chunk(&mut self, shown: Option<&mut Engine>) -> Result<OpeningStep, OpeningError> {
        if let Some(found) = self.total.filter(|total| LIMITS.input_bytes < *total) {
            return Err(OpeningError::TooLong { found });
        }
        let bytes = self.unpacker.chunk()?;
        let is_last = bytes.is_none();
        match self.progress {
            InputProgress::Arriving if is_last => return Ok(OpeningStep::Hungry),
            InputProgress::Decoded => return self.end_of_input(),
            InputProgress::Arriving | InputProgress::Arrived => {}
        }
        let bytes = bytes.unwrap_or_default();
        self.unpacked += bytes.len() as u64;
        let credible = self.unpacker.packed_bytes() * SUSPICIOUS_RATIO;
        if credible.max(SUSPICIOUS_BYTES) < self.unpacked {
            return Err(OpeningError::Bomb);
        }
        let Decoded::Text(chunk) = self.decoding.take(bytes, is_last)? else {
            return self.ask_for_encoding();
        };
        if is_last {
            self.progress = InputProgress::Decoded;
        }
        let Some(reading) = &mut self.reading else {
            self.start.extend_from_slice(&chunk);
            if Capsule::is_begun(&self.start) {
                if self.series.is_some() {
                    return Err(OpeningError::Capsule);
                }
                let is_too_long = LIMITS.input_bytes < self.unpacked;
                return if is_too_long {
                    Err(OpeningError::GoesOn)
                } else {
                    Ok(OpeningStep::Again)
                };
            }
            return if self.start.len() < self.wanted_bytes {
                Ok(OpeningStep::Again)
            } else {
                self.begin()
            };
        };
        if let Some(shown) = shown {
            shown.read(&mut reading.reader, &chunk);
        } else {
            // Nobody reads the views before they are shown.
            let ActiveRead { engine, reader, .. } = reading;
            engine.receive(reader, &chunk);
            engine.fold_ahead();
            // An engine that spills defers nothing, and must not fold all events at the end.
            if engine.position().get() + u64::from(LIMITS.checkpoint_events) < engine.head().get() {
                engine.seek(engine.head());
            }
        }
        if reading.reader.is_full() { Err(OpeningError::GoesOn) } else { Ok(OpeningStep::Again) }
    }

    /// Asks about bytes that are not UTF-8, unless the file is no text or the chosen encoding allows them.
    fn ask_for_encoding(&mut self) -> Result<OpeningStep, OpeningError> {
        let start = [&self.start, self.decoding.held()].concat();
        let is_foreign = matches!(Format::foreign(&start), Some(RefuseReason::Foreign { .. }));
        let question = self.decoding.question(&self.name);
        let label = if self.reading.is_none() && (is_foreign || Capsule::is_begun(&start)) {
            Some(UTF_8)
        } else {
            let mut labels = question.choices.iter().map(|choice| choice.label.as_str());
            labels.find(|label| Some(*label) == self.decoding.chosen.as_deref())
        };
        let Some(label) = label else { return Ok(OpeningStep::AsksEncoding(question)) };
        self.decoding.begin(label)?;
        Ok(OpeningStep::Again)
    }

    /// Reads on with the encoding of a label. It also serves the later files that are not UTF-8.
    pub(super) fn choose_encoding(&mut self, label: String) {
        self.decoding.chosen = Some(label);
    }

    fn end_of_input(&mut self) -> Result<OpeningStep, OpeningError> {
        if Capsule::is_begun(&self.start) {
            return Ok(OpeningStep::Done);
        }
        if self.reading.is_none() {
            if self.start.trim_ascii().is_empty() {
                return Err(OpeningError::Empty);
            }
            self.is_whole = true;
            return self.begin();
        }
        Ok(OpeningStep::Done)
    }

    /// Decides on the format by the start of the file, and reads on if it is CloudEvents.
    fn begin(&mut self) -> Result<OpeningStep, OpeningError> {
        let without_mark = self.start.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&self.start);
        if without_mark.trim_ascii_start().starts_with(b"<") {
            return Err(OpeningError::Markup);
        }
        if let Some(reason) = Format::foreign(&self.start) {
            return Err(OpeningError::Foreign(reason));
        }
        if let Some((mapping, times)) = self.confirmed.clone() {
            return self.read_as(&mapping, times);
        }
        let records = sample(Format::detect(&self.start), &self.start, 20);
        if records.is_empty() && !self.is_whole && self.start.len() <= LIMITS.record_bytes {
            // The first record may be a long wrapper.
            self.wanted_bytes = 4 * self.start.len();
            return Ok(OpeningStep::Again);
        }
        // If no record can be parsed, the attempt to read them gives the reasons.
        if records.is_empty() || records.iter().any(|record| is_cloud_events(record)) {
            return self.read_as(&Mapping::cloud_events(), None);
        }
        if !self.is_whole && self.start.len() < TABLE_SAMPLE_BYTES {
            self.wanted_bytes = TABLE_SAMPLE_BYTES;
            return Ok(OpeningStep::Again);
        }
        self.recall_mapping()
    }

    fn question(&self) -> MappingQuestion {
        let format = Format::detect(&self.start);
        let mut records = sample(format, &self.start, SAMPLE_RECORDS);
        // The last row may be cut off.
        if !self.is_whole && 1 < records.len() {
            records.pop();
        }
        let question = question(&self.name, format, &records);
        let guess = Mapping::of_access_log(&self.start).unwrap_or(question.guess);
        MappingQuestion { guess, ..question }
    }

    /// Reads on with a mapping that the user confirmed, or asks for the format of its times.
    ///
    /// # Errors
    ///
    /// Returns an error if a field of the mapping cannot be read.
    pub(super) fn confirm(
        &mut self,
        mapping: &Mapping,
        times: Option<&str>,
    ) -> Result<OpeningStep, OpeningError> {
        self.confirmed = Some((mapping.clone(), times.and_then(|format| format.parse().ok())));
        self.begin()
    }

    fn reader(&self, mapping: &Mapping, times: Option<TimeFormat>) -> Result<Reader, MappingError> {
        let source = format!("/{}", self.name);
        let reader = Reader::new(Format::detect(&self.start), mapping, source, LIMITS)?;
        let earlier = self.series.as_ref().and_then(|series| series.earlier.as_ref());
        let reader = reader.after_file(earlier.map(|file| &file.reader));
        Ok(times.into_iter().fold(reader.with_empty_fields_allowed(), Reader::with_time_format))
    }

    /// Returns an engine with the events at the start of the file.
    fn glance(&self, mut reader: Reader) -> Engine {
        let mut glance = Engine::new(LIMITS);
        glance.read(&mut reader, &self.start);
        if self.is_whole {
            glance.finish(&mut reader);
        }
        glance
    }

    /// Reads on. It asks instead if the times can be read in more than one way, or no record in any.
    fn read_as(
        &mut self,
        mapping: &Mapping,
        times: Option<TimeFormat>,
    ) -> Result<OpeningStep, OpeningError> {
        let mut reader = self.reader(mapping, times)?;
        if !reader.settle(&self.start, self.is_whole) {
            self.wanted_bytes = 4 * self.start.len();
            return Ok(OpeningStep::Again);
        }
        let glance = self.glance(reader.clone());
        let asked = |unclear_time| {
            Box::new(MappingQuestion { guess: mapping.clone(), unclear_time, ..self.question() })
        };
        if let Some(time) = unclear_time(&glance).filter(|_| times.is_none()) {
            return Ok(OpeningStep::Asks(asked(Some(time))));
        }
        // Whoever confirms the same mapping again may know that later records fit it.
        if let Some(first) = glance.intake().refusals.first()
            && glance.intake().accepted == 0
            && (self.is_whole || self.failed.as_ref() != Some(mapping))
            && let mut asked = asked(None)
            && (self.is_whole || !asked.fields.is_empty())
        {
            self.failed = Some(mapping.clone());
            let verdict = if asked.fields.is_empty() {
                asked.samples = refused_samples(&glance);
                "has no record that can be read"
            } else {
                "cannot be read like this"
            };
            let problem =
                format!("{} {verdict}. Line {}: {}.", self.name, first.line, first.reason);
            return Ok(OpeningStep::Unreadable(asked, problem));
        }
        let earlier = self.series.as_mut().and_then(|series| series.earlier.take());
        let mut reading = match earlier {
            Some(earlier) => ActiveRead { reader, ..earlier },
            None => ActiveRead { engine: Engine::new(LIMITS), reader, definitions: String::new() },
        };
        if reading.engine.head() == Position::START {
            let longer = self.total.unwrap_or(0) / self.unpacker.packed_bytes().max(1);
            reading.definitions = match &self.own_views {
                Some(views) => views.definitions.clone(),
                None => proposal_for(glance.log(), longer.max(1)),
            };
            define(&mut reading);
        }
        reading.engine.read(&mut reading.reader, &self.start);
        self.start = Vec::new();
        self.reading = Some(reading);
        Ok(OpeningStep::Again)
    }

    /// Returns the bytes of the file after its end, if it is a capsule.
    pub(super) fn capsule(&mut self) -> Option<Vec<u8>> {
        Capsule::is_begun(&self.start).then(|| std::mem::take(&mut self.start))
    }

    /// Returns the opened log after the end of the file.
    ///
    /// # Errors
    ///
    /// Returns an error if the file contains no events.
    pub(super) fn finish(&mut self) -> Result<OpenedLog, OpeningError> {
        self.end_file();
        let ActiveRead { engine, definitions, .. } = match &mut self.series {
            Some(series) => series.finish()?,
            None => self.reading.take().ok_or(OpeningError::Empty)?,
        };
        let intake = engine.intake();
        if intake.accepted == 0 {
            let Some(first) = intake.refusals.first() else { return Err(OpeningError::Empty) };
            return Err(OpeningError::NoEvent {
                refused: intake.refused,
                line: first.line,
                reason: first.reason.to_string(),
            });
        }
        Ok(self.opened(engine, definitions))
    }

    /// Reads the last record into the engine that is shown, since the record may lack a line end.
    pub(super) fn finish_into(&mut self, engine: &mut Engine) {
        if let Some(reading) = &mut self.reading {
            engine.finish(&mut reading.reader);
        }
    }

    /// Returns the progress. `now` is in milliseconds, and `shown` is the engine that
    /// [`FileOpener::show`] returned, if it did.
    pub(super) fn state(&self, now: f64, shown: Option<&Engine>) -> OpeningState {
        let earlier = self.series.as_ref().and_then(|series| series.earlier.as_ref());
        let own = self.reading.as_ref().or(earlier).map(|reading| &reading.engine);
        let intake = shown.or(own).map(Engine::intake);
        let events = intake.map_or(0, |intake| intake.accepted);
        OpeningState {
            name: self.log_name().into(),
            bytes: self.bytes,
            total: self.total,
            events,
            events_per_second: per_second(events, now - self.begun),
            refused: intake.map_or(0, |intake| intake.refused),
            can_show: !self.is_shown && self.series.is_none() && (0 < events || self.is_clear()),
            is_shown: self.is_shown,
            waiting: None,
        }
    }
}

/// Defines the proposed views. They are part of this program, and tests check that they are valid.
fn define(reading: &mut ActiveRead) {
    if let Ok(definitions) = definitions::parse(&reading.definitions) {
        let defined = reading.engine.define(&definitions);
        debug_assert_eq!(defined, Ok(()));
    }
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    clippy::cast_precision_loss,
    reason = "a rate for people to read"
)]
fn per_second(events: u64, milliseconds: f64) -> u64 {
    (events as f64 * 1_000.0 / milliseconds.max(1.0)) as u64
}
