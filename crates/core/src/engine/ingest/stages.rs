//! An engine in two stages, so that one thread reads inputs while another folds their events.
//!
//! Further threads can take most of the first stage's work: they match the lines of later chunks ahead, each chunk
//! into blocks of its own.
//!
//! ```text
//!  InputChunk ─► match_lines ─┐
//!  InputChunk ─► match_lines ─┼─ in order ─► IngestStage ─ stretches ─► FoldStage
//!                    ▲        ┘                   │
//!                    └─────── LineMatcher ────────┘
//! ```
//!
//! Matching ahead is only a shortcut. The stage reads a chunk itself from the first line that is unknown, repeated
//! or unusual, so events, refusals and notices are those of an engine on one thread.

use alloc::vec::Vec;

use crate::engine::{Engine, Intake};
use crate::log::{LineMatcher, LogRemains, MatchedLines, Stretch, TransferProgress};
use crate::{Limits, Notice, Position, Reader};

/// The number of events after which derived views are updated. Until then, a row that changes
/// again costs them nothing.
const SETTLE_INTERVAL: u64 = if cfg!(test) { 40 } else { 1 << 18 };

/// For each byte that was matched ahead in vain, the stage reads so many itself. An input with many repeated events
/// then wastes little work.
const BACKOFF_FACTOR: usize = 4;

/// The stage of an engine that reads inputs. [`FoldStage`] has an example.
#[derive(Debug)]
pub struct IngestStage {
    engine: Engine,
    sent: TransferProgress,
    /// The bytes that the stage has to read itself before lines are matched ahead again.
    backoff_bytes: usize,
}

/// A part of an input whose lines may be matched on any thread.
#[doc(hidden)]
#[derive(Debug)]
pub struct InputChunk {
    bytes: Vec<u8>,
    /// The number of the line in which it begins.
    line: u64,
    /// The offset of its first line start, and the lines from there on.
    matched: Option<(usize, MatchedLines)>,
}

/// The complete log of an [`IngestStage`], on its way to [`FoldStage::join`].
#[derive(Debug)]
pub struct LogEnd {
    log: LogRemains,
    intake: Intake,
    notices: Vec<Notice>,
}

/// The stage of an engine that folds events.
///
/// ```
/// use everview_core::{Engine, Format, Limits, IngestStage, Mapping, Reader, FoldStage};
///
/// let (sender, stretches) = std::sync::mpsc::sync_channel(16);
/// let reading = std::thread::spawn(move || {
///     let limits = Limits::default();
///     let mut log = IngestStage::new(limits);
///     let mut reader = Reader::new(Format::Ndjson, &Mapping::default(), "in", limits).unwrap();
///     log.receive(&mut reader, b"{\"cents\":900}\n");
///     log.stretches().for_each(|stretch| sender.send(stretch).unwrap());
///     log.finish(&mut reader);
///     log.end()
/// });
/// let mut views = FoldStage::new(Engine::default());
/// stretches.iter().for_each(|stretch| views.fold(stretch));
/// let engine = views.join(reading.join().unwrap());
/// assert_eq!(engine.position().get(), 1);
/// ```
#[derive(Debug)]
pub struct FoldStage {
    engine: Engine,
    settled: Position,
}

impl InputChunk {
    /// Creates a chunk that begins in a line, counted from 1, and moves `line` on to where the next one begins.
    pub fn new(bytes: Vec<u8>, line: &mut u64) -> Self {
        let first = *line;
        *line += memchr::memchr_iter(b'\n', &bytes).count() as u64;
        Self { bytes, line: first, matched: None }
    }

    /// Matches the lines after the one in which it begins.
    pub fn match_lines(&mut self, matcher: &LineMatcher) {
        let start = memchr::memchr(b'\n', &self.bytes).map(|end| end + 1);
        self.matched =
            start.map(|start| (start, matcher.match_lines(&self.bytes[start..], self.line + 1)));
    }
}

impl IngestStage {
    /// Creates the stage for an engine with these limits.
    pub fn new(limits: Limits) -> Self {
        Self { engine: Engine::new(limits), sent: TransferProgress::default(), backoff_bytes: 0 }
    }

    /// Makes room for about so many events in all, which is quicker than growing step by step.
    pub fn expect(&mut self, events: u64) {
        self.engine.log.expect(usize::try_from(events).unwrap_or(usize::MAX));
    }

    /// Returns an engine without views that has the events so far.
    pub const fn engine(&self) -> &Engine {
        &self.engine
    }

    /// Reads a part of an input, like [`Engine::receive`].
    pub fn receive(&mut self, reader: &mut Reader, chunk: &[u8]) {
        self.engine.receive(reader, chunk);
    }

    /// Returns the matcher for later chunks of an input, unless matching them ahead would be in vain.
    #[doc(hidden)]
    pub fn line_matcher(&mut self, reader: &Reader) -> Option<LineMatcher> {
        (self.backoff_bytes == 0).then(|| self.engine.line_matcher(reader))?
    }

    /// Reads a chunk like [`IngestStage::receive`], and takes over the lines that were matched ahead.
    #[doc(hidden)]
    pub fn receive_chunk(&mut self, reader: &mut Reader, chunk: InputChunk) {
        let InputChunk { bytes, matched, .. } = chunk;
        self.backoff_bytes = self.backoff_bytes.saturating_sub(bytes.len());
        let Some((start, lines)) = matched else { return self.receive(reader, &bytes) };
        self.receive(reader, &bytes[..start]);
        let offered = lines.bytes();
        let taken = self.engine.receive_matched(reader, lines);
        self.backoff_bytes += BACKOFF_FACTOR * (offered - taken);
        self.receive(reader, &bytes[start + taken..]);
    }

    /// Reads the end of an input, like [`Engine::finish`].
    pub fn finish(&mut self, reader: &mut Reader) {
        self.engine.finish(reader);
    }

    /// Returns the next stretches that are ready to be folded.
    pub fn stretches(&mut self) -> impl Iterator<Item = Stretch> {
        core::iter::from_fn(|| self.engine.log.next_stretch(&mut self.sent))
    }

    /// Ends the reading.
    pub fn end(self) -> LogEnd {
        let Engine { log, intake, notices, .. } = self.engine;
        LogEnd { log: log.into_remains(self.sent), intake, notices }
    }
}

impl FoldStage {
    /// Creates the stage from an engine with its views.
    ///
    /// # Panics
    ///
    /// Panics if the engine has ever had an event.
    pub fn new(engine: Engine) -> Self {
        assert!(engine.log.sequences().next().is_none(), "the engine has had events");
        Self { engine, settled: Position::START }
    }

    /// Folds a stretch.
    ///
    /// # Panics
    ///
    /// Panics if it is not the next one.
    pub fn fold(&mut self, stretch: Stretch) {
        self.engine.log.take_stretch(stretch);
        let head = self.engine.head();
        // These positions do not depend on the lengths of stretches, which vary with the timing of threads.
        let due = Position::new(self.settled.get() + SETTLE_INTERVAL);
        if due <= head {
            self.engine.seek_unsettled(due);
            self.engine.settle();
            self.settled = due;
        }
        self.engine.seek_unsettled(head);
    }

    /// Returns the same engine as if it had read the inputs itself.
    ///
    /// # Panics
    ///
    /// Panics if a stretch that [`IngestStage::stretches`] returned was not folded.
    pub fn join(mut self, mut end: LogEnd) -> Engine {
        for stretch in end.log.stretches() {
            self.fold(stretch);
        }
        self.engine.log.take_remains(end.log);
        self.engine.settle();
        Engine { intake: end.intake, notices: end.notices, ..self.engine }
    }
}

#[cfg(test)]
mod tests;
