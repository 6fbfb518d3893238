//! An input on its way into a local log.
//!
//! It becomes one step after its end, and is read again after each lost race, so its bytes are held. A file is also read
//! into an engine of its own as it arrives. That finds unreadable records early, and has the file's streams as a whole.

use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{Engine, Event, Log, Position, Reader};

use super::UNNAMED_INPUT;

/// The origin of an input.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InputKind {
    /// The program has written the events itself. They follow whatever the log has.
    Program,
    /// A file whose records become events through a mapping. They follow whatever the log has.
    Rows,
    /// A file of events, such as an export. Its streams must go on from those of the log.
    Events,
}

/// The bytes of an input that have arrived.
#[derive(Debug)]
pub struct Input {
    kind: InputKind,
    runs: Vec<ChunkRun>,
    /// The events of a file.
    file: Option<Engine>,
    is_sorted: bool,
}

/// Chunks that follow each other, and the reader before them. Between two runs lies a part of an overlong record.
#[derive(Debug)]
struct ChunkRun {
    reader: Reader,
    chunks: Vec<Vec<u8>>,
}

impl Input {
    /// Creates an empty input.
    pub fn new(kind: InputKind) -> Self {
        let file = (kind != InputKind::Program).then(Engine::default);
        Self { kind, runs: Vec::new(), file, is_sorted: false }
    }

    /// Lets the events of an input that has ended follow each other by time.
    pub fn sort_by_time(&mut self) {
        self.is_sorted = true;
        if let Some(file) = &mut self.file {
            sort_after(file, Position::START);
        }
    }

    /// Takes the next chunk. All chunks come with the same reader.
    pub fn read(&mut self, reader: &mut Reader, chunk: &[u8]) {
        if self.runs.is_empty() {
            self.begin_run(reader);
        }
        if let Some(file) = &mut self.file {
            let skipped = reader.is_skipping().then_some(records_read(file));
            file.receive(reader, chunk);
            if reader.is_skipping() && skipped == Some(records_read(file)) {
                self.runs.pop_if(|run| run.chunks.is_empty());
                return self.begin_run(reader);
            }
        }
        if let Some(run) = self.runs.last_mut() {
            run.chunks.push(chunk.into());
        }
    }

    /// Ends the input.
    pub fn finish(&mut self, reader: &mut Reader) {
        if let Some(file) = &mut self.file {
            file.finish(reader);
        }
    }

    /// Returns the engine with a file's events so far. Its intake has the refused records.
    pub const fn file_mut(&mut self) -> Option<&mut Engine> {
        self.file.as_mut()
    }

    #[cfg(test)]
    pub(super) fn held_bytes(&self) -> usize {
        self.runs.iter().flat_map(|run| &run.chunks).map(Vec::len).sum()
    }

    pub(super) const fn is_file(&self) -> bool {
        self.file.is_some()
    }

    /// Appends the new events to the log of an engine.
    pub(super) fn replay(&self, engine: &mut Engine) {
        let after = engine.head();
        for (at, run) in self.runs.iter().enumerate() {
            let mut reader = run.reader.clone();
            for chunk in &run.chunks {
                engine.receive(&mut reader, chunk);
            }
            if at + 1 == self.runs.len() {
                engine.finish(&mut reader);
            }
        }
        if self.is_sorted {
            sort_after(engine, after);
        }
    }

    /// Returns the streams in which the events after a position, which a replay has added, follow other events than in
    /// the file.
    pub(super) fn diverged_streams(&self, log: &Log, after: Position) -> Vec<String> {
        let mut streams = Vec::new();
        let file = self.file.as_ref().filter(|_| self.kind == InputKind::Events);
        let Some(file) = file.map(Engine::log) else { return streams };
        for (stream, count) in file.streams() {
            let added = log.stream_positions(stream).take_while(|it| after < *it).count() as u64;
            if added == 0 || added == log.version(stream) {
                continue;
            }
            let mut is_only_rows = true;
            let mut has_diverged = false;
            for (own, merged) in file.stream_positions(stream).zip(log.stream_positions(stream)) {
                let Some((own, merged)) = file.get(own).zip(log.get(merged)) else { continue };
                is_only_rows &= merged.position <= after || merged.source == UNNAMED_INPUT;
                // Without a shared event, a file may be the next part of a feed. But a device saw its whole stream.
                has_diverged |= !is_same(&own, &merged) || added == count && is_from_device(&own);
            }
            // Rows depend on no earlier event, as when their file is added.
            if has_diverged && !is_only_rows {
                streams.push(stream.into());
            }
        }
        streams
    }

    fn begin_run(&mut self, reader: &Reader) {
        self.runs.push(ChunkRun { reader: reader.clone(), chunks: Vec::new() });
    }
}

fn sort_after(engine: &mut Engine, after: Position) {
    // Only spilled events can fail to be read, and `Engine::failure` reports that.
    let _ = engine.order_by_time_after(after);
}

fn records_read(engine: &Engine) -> u64 {
    let intake = engine.intake();
    intake.accepted + intake.duplicates + intake.refused
}

/// Returns true if the log has an event of a file. It appends `~` and a digest to a row's number that is taken.
fn is_same(own: &Event<'_>, merged: &Event<'_>) -> bool {
    let suffix = merged.id.strip_prefix(&*own.id);
    own.source == merged.source && suffix.is_some_and(|it| it.is_empty() || it.starts_with('~'))
}

/// Returns true for the event of a command, and for an exported one that a program has added without a source.
fn is_from_device(event: &Event<'_>) -> bool {
    event.id.starts_with("command/")
        || event.source == "/" && event.record().get("specversion").is_some()
}
