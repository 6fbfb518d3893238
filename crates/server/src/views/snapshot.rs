//! A file with the views, so that a node has them soon after it starts.
//!
//! The file has a line of JSON, the label, and a snapshot of the engine. If the label does not
//! match the log, the definitions or the program, or if the file is damaged, the log is folded
//! instead.

use std::path::PathBuf;
use std::sync::Arc;
use std::{env, fs, io, time};

use everview_cluster::History;
use everview_core::{Engine, Position};
use everview_protocol::definitions;
use everview_protocol::wire::Resume;
use serde::{Deserialize, Serialize};

use crate::feed::cursor_at;
use crate::log::LogKeys;

/// A log with fewer events is folded in a moment, without a snapshot.
const MIN_EVENTS: u64 = 20_000;

/// The fewest events between two snapshots: this many, or the length of the log divided by the
/// second number if that is more. Writing a snapshot takes longer the longer the log is.
const MIN_NEW_EVENTS: u64 = 100_000;
const NEW_EVENTS_DIVISOR: u64 = 8;

/// The file, and the log that it belongs to.
#[derive(Debug)]
pub(crate) struct SnapshotFile {
    /// None for a node without a folder.
    file: Option<PathBuf>,
    pub(super) history: History,
    head: Position,
    /// The position of the last snapshot.
    last: Position,
    /// The keys of an encrypted log, which encrypt this file too.
    keys: Option<Arc<LogKeys>>,
}

/// The log, definitions and program that a snapshot was made from.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct SnapshotLabel {
    /// The cursor of its last event.
    after: String,
    /// The hash of the definitions.
    definitions: String,
    /// The size and time of the program file. Another build may have other views written in Rust.
    program: String,
}

impl SnapshotFile {
    /// Creates the description of the file. The log has this history and ends at `head`.
    pub(crate) const fn new(file: Option<PathBuf>, history: History, head: Position) -> Self {
        Self { file, history, head, last: Position::START, keys: None }
    }

    /// Encrypts the file, if there are keys.
    pub(crate) fn with_keys(self, keys: Option<Arc<LogKeys>>) -> Self {
        Self { keys, ..self }
    }

    /// Restores an engine from the file. Returns false if the file does not match.
    pub(super) fn restore(&mut self, engine: &mut Engine) -> bool {
        let Some(Ok(mut bytes)) = self.file.as_ref().map(fs::read) else { return false };
        if let Some(keys) = &self.keys {
            let Some(opened) = keys.open_whole(0, &bytes) else { return false };
            bytes = opened;
        }
        let Some(end) = bytes.iter().position(|byte| *byte == b'\n') else { return false };
        let Ok(found) = serde_json::from_slice::<SnapshotLabel>(&bytes[..end]) else {
            return false;
        };
        let Ok(after) = found.after.parse::<Resume>() else { return false };
        let position = after.position();
        let is_restored = after.shared(&self.history, self.head) == position
            && self.label(engine, position).is_ok_and(|expected| found == expected)
            && engine.resume(&bytes[end + 1..]).is_ok();
        self.last = engine.head();
        is_restored
    }

    /// Removes the file, and labels later ones with another history.
    pub(super) fn begin(&mut self, history: History) {
        self.remove();
        (self.history, self.last) = (history, Position::START);
    }

    /// Removes the file. One that does not match the log may have rows of an erased subject.
    pub(super) fn remove(&self) {
        let Some(file) = &self.file else { return };
        for file in [file, &file.with_extension("new")] {
            // Usually there is none.
            let _ = fs::remove_file(file);
        }
    }

    /// Writes the file if there are many events since the last snapshot.
    pub(super) fn write_if_due(&mut self, engine: &mut Engine) {
        self.write_after(engine, MIN_NEW_EVENTS.max(engine.head().get() / NEW_EVENTS_DIVISOR));
    }

    /// Writes the file for the next start, unless folding the new events takes only a moment.
    pub(super) fn write_for_next_start(&mut self, engine: &mut Engine) {
        self.write_after(engine, MIN_EVENTS);
    }

    fn write_after(&mut self, engine: &mut Engine, fewest: u64) {
        let head = engine.head();
        // Slow views are behind after a stop, and one that has failed would outgrow its budget twice
        // at the next start.
        if head.get() - self.last.get().min(head.get()) < fewest
            || engine.position() < head
            || engine.views().any(|view| view.failure().is_some())
        {
            return;
        }
        self.last = head;
        // After a failure the next start only takes longer.
        let _ = self.write(engine, head);
    }

    fn write(&self, engine: &mut Engine, head: Position) -> io::Result<()> {
        let Some(file) = &self.file else { return Ok(()) };
        let mut bytes = serde_json::to_vec(&self.label(engine, head)?)?;
        bytes.push(b'\n');
        bytes.append(&mut engine.snapshot_of_views());
        if let Some(keys) = &self.keys {
            bytes = keys.seal_whole(0, &bytes).map_err(io::Error::other)?;
        }
        // No sync is needed: a damaged file is noticed when it is read.
        let new = file.with_extension("new");
        crate::log::write_for_owner(&new, &bytes)?;
        fs::rename(new, file)
    }

    fn label(&self, engine: &Engine, position: Position) -> io::Result<SnapshotLabel> {
        let program = env::current_exe()?.metadata()?;
        let written = program.modified()?.duration_since(time::UNIX_EPOCH).unwrap_or_default();
        let definitions = definitions::to_toml(engine.definitions());
        Ok(SnapshotLabel {
            after: cursor_at(&self.history, position),
            definitions: blake3::hash(definitions.as_bytes()).to_string(),
            program: format!("{} bytes of {}", program.len(), written.as_nanos()),
        })
    }
}
