//! Imports event files. They are read as `everview replay` reads them.

use std::fmt::Write as _;
use std::fs::Metadata;
use std::path::PathBuf;

use everview_core::json::Json;
use everview_core::{Engine, Event, EventParser, Limits, NewEvent, Position, RefuseReason};
use everview_node::log::MovedEvent;
use everview_node::log::transaction::may_end_batch;
use everview_node::writer::{check_unreserved, with_event};

use super::tally::ImportTally;
use super::{BATCH_BYTES, EventTarget, ImportError};
use crate::cli::input::InputFile;
use crate::cli::replay::guesses::{Guess, check_reading};
use crate::cli::replay::{FileOptions, ReplayError, ReplayOutcome};
use crate::cli::report::ReplayReport;

/// The attributes that every event is given. The stamp of a region holds only in that region's log.
const WRITTEN: [&str; 7] = ["specversion", "id", "source", "type", "subject", "time", "data"];
const STAMP: &str = "everviewstamp";

/// Returns an error if a file is missing, before any of them is imported.
pub(super) fn check(files: &[PathBuf]) -> Result<(), ReplayError> {
    if 1 < files.iter().filter(|file| *file == "-").count() {
        return Err(ReplayError::StandardInputTwice);
    }
    let mut missing = files.iter().filter(|file| *file != "-" && !file.exists());
    Ok(missing.try_for_each(|file| InputFile::open(file).map(drop))?)
}

/// Appends the events of files.
pub(super) fn import(
    files: &[PathBuf],
    options: &FileOptions,
    target: &mut dyn EventTarget,
    tally: &mut ImportTally,
) -> Result<(), ImportError> {
    let mut engine = Engine::new(Limits { record_bytes: options.max_record, ..Limits::default() });
    let mut report = ReplayReport::new(true);
    // An import cannot be undone, and only the end of a file shows whether a mapping fits it.
    let reads_all_first = options.by_time || options.is_mapped() || target.needs_check();
    let mut batch = EventBatch::new(target);
    let size = |file: &PathBuf| Some(file.metadata().ok().filter(Metadata::is_file)?.len());
    tally.bar.begin("bytes", files.iter().map(size).sum());
    let mut taken = Position::START;
    let mut problems = 0;
    let mut earlier = None;
    for file in files {
        let input = InputFile::open_with(file, |bytes| tally.bar.counting(bytes));
        let mut input = input.map_err(ReplayError::Read)?;
        let name = input.name().to_owned();
        let (mut reader, start) = options.begin(&mut input, earlier.as_ref(), engine.limits())?;
        let mut chunk = &start[..];
        loop {
            let is_end = chunk.is_empty();
            if is_end {
                engine.finish(&mut reader);
            } else {
                engine.receive(&mut reader, chunk);
            }
            let found = engine.intake().refusals.len() + engine.intake().gaps.len();
            if std::mem::replace(&mut problems, found) < found {
                tally.bar.suspend(|| report.note(&name, &engine));
            }
            check_reading(&engine, 1).map_err(ReplayError::Guess)?;
            while !reads_all_first && taken < engine.head() {
                taken = taken.next();
                batch.add_logged(&engine, taken, tally)?;
            }
            tally.bar.tick();
            if is_end {
                break;
            }
            chunk = input.next_chunk().map_err(ReplayError::Read)?;
        }
        earlier = Some(reader);
    }
    if options.by_time {
        engine.order_by_time().map_err(ReplayError::Order)?;
    }
    if let Some(found) = engine.log().out_of_order().filter(|_| !options.has_order()) {
        if options.is_mapped() {
            return Err(ReplayError::Guess(Guess::Order(found)).into());
        }
        // This may be the export of a log, whose own order is the truth.
        tally.say(&format!("{found}: the events keep the order of the file"));
    }
    if reads_all_first {
        let events = (1..=engine.head().get()).filter_map(|at| engine.log().get(Position::new(at)));
        batch.target.check(&mut events.map(|event| event.to_new()))?;
        tally.bar.begin("events", Some(engine.head().get()));
        for position in 1..=engine.head().get() {
            batch.add_logged(&engine, Position::new(position), tally)?;
            tally.bar.show(position);
        }
    }
    batch.flush(tally)?;
    tally.has_losses = tally.bar.suspend(|| report.finish(&engine)) != ReplayOutcome::Clean;
    tally.refused += engine.intake().refused;
    Ok(())
}

/// Collects events that get new positions, and appends them when they are enough.
pub(super) struct EventBatch<'a> {
    target: &'a mut dyn EventTarget,
    parser: EventParser,
    events: Vec<MovedEvent>,
    bytes: usize,
}

impl<'a> EventBatch<'a> {
    pub(super) fn new(target: &'a mut dyn EventTarget) -> Self {
        Self { target, parser: EventParser::default(), events: Vec::new(), bytes: 0 }
    }

    fn add_logged(
        &mut self,
        engine: &Engine,
        position: Position,
        tally: &mut ImportTally,
    ) -> Result<(), ImportError> {
        let event: Event<'_> = engine.log().get(position).ok_or(ReplayError::Dropped)?;
        // The attributes are copied from the record, as they were written.
        self.add(&event.with_attributes(Vec::new()), &event.raw, tally)
    }

    /// Adds an event that was read from this record.
    pub(super) fn add(
        &mut self,
        event: &NewEvent,
        record: &str,
        tally: &mut ImportTally,
    ) -> Result<(), ImportError> {
        if [&event.subject, &event.source].iter().any(|name| check_unreserved(name).is_err()) {
            tally.own += 1;
            return Ok(());
        }
        match self.moved(event, record) {
            Ok(moved) => {
                if BATCH_BYTES < self.bytes + moved.json.len()
                    && self.events.last().is_some_and(|last| may_end_batch(&last.json, self.bytes))
                {
                    self.flush(tally)?;
                }
                self.bytes += moved.json.len() + 1;
                self.events.push(moved);
            }
            Err(reason) => tally.refuse(&event.source, &event.id, &reason),
        }
        Ok(())
    }

    /// Returns an event as a node stores it. A record that is such an event stays as it is.
    fn moved(&mut self, event: &NewEvent, record: &str) -> Result<MovedEvent, RefuseReason> {
        let texts = [&event.id, &event.source, &event.event_type, &event.subject];
        if let Some(index) = texts.iter().position(|text| text.is_empty()) {
            let field = WRITTEN[index + 1].into();
            let found = "an empty one".into();
            return Err(RefuseReason::Field { field, expected: "a text", found });
        }
        let parsed = Json::parse(record)?;
        let count = |name: &str| parsed.members().filter(|(known, _)| known == name).count();
        let is_event = WRITTEN[..5].iter().all(|name| count(name) == 1)
            && count(STAMP) == 0
            && parsed.get("subject").is_some_and(|subject| !subject.is_null())
            && self.parser.parse(record).is_ok_and(|known| known == *event);
        let json = if is_event { parsed.text().into() } else { with_attributes(event, parsed) };
        // Outside of strings, JSON may have a space for a line end.
        let json = json.replace(['\n', '\r'], " ");
        // Followers count the event itself as a level of nesting.
        Json::parse(&json)?;
        let (event, json) = with_event(json, &mut self.parser)?;
        Ok(MovedEvent::new(event, json))
    }

    /// Appends the events so far.
    pub(super) fn flush(&mut self, tally: &mut ImportTally) -> Result<(), ImportError> {
        if !self.events.is_empty() {
            tally.announce(self.target, &self.events)?;
            tally.count(&self.events, &self.target.append(&self.events)?);
        }
        self.events.clear();
        self.bytes = 0;
        Ok(())
    }
}

/// Returns the JSON of an event with the other fields of its record, unless its data has them all.
fn with_attributes(event: &NewEvent, record: Json<'_>) -> String {
    let mut json = event.to_json();
    if event.data.trim_ascii() == record.text() {
        return json;
    }
    json.pop();
    let mut members = record.members();
    while let Some((name, value)) = members.next_as_written() {
        if name.as_str().is_some_and(|name| name != STAMP && !WRITTEN.contains(&&*name)) {
            // Writing to a String cannot fail.
            let _ = write!(json, ",{}:{}", name.text(), value.text());
        }
    }
    json + "}"
}
