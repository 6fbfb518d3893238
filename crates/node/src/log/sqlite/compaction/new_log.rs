//! Writes the events and receipts that a plan keeps to a new log.

use std::fs;
use std::path::{Path, PathBuf};

use everview_core::{Epoch, EventParser, Position};
use everview_sync::wire::transaction::unmark;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::plan::parse;
use super::{CopyPlan, OldLog, OnProgress, ancestry};
use crate::log::sqlite::event::StoredEvent;
use crate::log::sqlite::index::IndexColumn;
use crate::log::sqlite::reader::PAGE;
use crate::log::sqlite::rows::EventRow;
use crate::log::sqlite::{dropped_streams, event, file, receipts, terms};
use crate::log::{
    BatchRows, EventLog as _, FileLocations, LogError, LogKeys, MovedReceipt, SqliteLog,
    Tombstones, epoch_of_clock, new_term,
};
use crate::platform::os::replace_for_owner;

/// The events that are written with one sync of the disk have about so many bytes.
const BATCH_BYTES: usize = 4 << 20;

/// The file in which a first run leaves its state for a second one.
const SAVED_STATE: &str = "plan";

/// A log that a compaction is writing. No node would open it before it is installed.
#[derive(Debug)]
pub(crate) struct NewLog {
    pub(super) folder: PathBuf,
    pub(crate) log: SqliteLog,
    pub(crate) plan: CopyPlan,
    /// The position in the old log up to which the events and receipts are copied.
    pub(crate) copied: Position,
}

#[derive(Debug, PartialEq, Eq)]
#[must_use]
pub(crate) enum CopyOutcome {
    Copied,
    /// A stream that the plan drops has got another event.
    PlanOutdated,
}

impl NewLog {
    /// Creates an empty log in a folder that has none.
    pub(crate) fn create(folder: &Path, old: &OldLog, plan: CopyPlan) -> Result<Self, LogError> {
        let mut new = Self::open(folder, old, plan, Position::START)?;
        new.begin_term_after(old)?;
        Ok(new)
    }

    fn open(
        folder: &Path,
        old: &OldLog,
        plan: CopyPlan,
        copied: Position,
    ) -> Result<Self, LogError> {
        let mut log = SqliteLog::open_locked(folder, file::lock(folder)?, old.keys.clone(), None)?;
        log.term = log.stored.last();
        Ok(Self { folder: folder.into(), log, plan, copied })
    }

    /// Closes the log, and stores what [`NewLog::resume`] needs, with a note of the caller.
    pub(crate) fn suspend(self, note: &impl Serialize) -> Result<(), LogError> {
        // The note has types of the HTTP API, whose optional fields postcard would not read back.
        let note = serde_json::to_string(note).map_err(|error| LogError::Other(error.into()))?;
        let state = postcard::to_vec(&(&self.plan, self.copied.get(), note));
        let mut bytes = state.map_err(|error| LogError::Other(error.to_string().into()))?;
        bytes.extend(blake3::hash(&bytes).as_bytes());
        Ok(replace_for_owner(&self.folder.join(SAVED_STATE), &bytes)?)
    }

    /// Returns the log that was suspended in a folder, if there is one whose note `fits`.
    pub(crate) fn resume<T: DeserializeOwned>(
        folder: &Path,
        old: &OldLog,
        fits: impl FnOnce(&T, Position) -> bool,
    ) -> Result<Option<(Self, T)>, LogError> {
        let file = folder.join(SAVED_STATE);
        let Ok(bytes) = fs::read(&file) else { return Ok(None) };
        // After a kill, the state would no longer be that of the log.
        fs::remove_file(&file)?;
        file::sync_folder_of(&file)?;
        let state = bytes
            .split_last_chunk()
            .filter(|(state, hash)| blake3::hash(state).as_bytes() == *hash);
        let state = state.and_then(|(state, _)| {
            let (plan, copied, note) = postcard::from_bytes::<(CopyPlan, u64, &str)>(state).ok()?;
            Some((plan, copied, serde_json::from_str::<T>(note).ok()?))
        });
        let state = state.filter(|(_, copied, note)| fits(note, Position::new(*copied)));
        let Some((plan, copied, note)) = state else { return Ok(None) };
        Ok(Some((Self::open(folder, old, plan, Position::new(copied))?, note)))
    }

    /// Removes it, so that another one can be created in its folder.
    pub(crate) fn discard(self) -> Result<(), LogError> {
        let files = self.folder.join(file::FOLDER);
        drop(self);
        Ok(fs::remove_dir_all(files)?)
    }

    /// Returns true if it lacks a whole stream that has matched `drop`.
    pub(crate) fn drops_stream(&self, name: &str) -> bool {
        self.plan.dropped_streams.contains_key(&self.log.shared.hide(event::stream_of(name)))
    }

    /// Begins a term whose epoch is above those of both logs, since clients follow only such a one.
    pub(crate) fn begin_term_after(&mut self, old: &OldLog) -> Result<Epoch, LogError> {
        let old = terms::read(&old.connection)?.0;
        let latest = old.epoch().max(self.log.stored.epoch()).max(epoch_of_clock());
        let term = ancestry::inheriting(new_term(latest, self.log.head())?, &old);
        self.log.begin(term).map(|()| term.epoch)
    }

    /// Copies the events that the plan keeps up to a position of the old log, with their receipts.
    pub(crate) fn copy<E: From<LogError>>(
        &mut self,
        old: &OldLog,
        head: Position,
        on_progress: OnProgress<'_, E>,
    ) -> Result<CopyOutcome, E> {
        let first = self.copied;
        if first == Position::START {
            self.log.begin_bulk_load();
        }
        while self.copied < head {
            let Some(rows) = self.next_batch(old, head)? else {
                return Ok(CopyOutcome::PlanOutdated);
            };
            self.log.write_events(rows)?;
            on_progress(self.copied)?;
        }
        self.log.end_bulk_load()?;
        self.copy_receipts(old, first)?;
        Ok(CopyOutcome::Copied)
    }

    /// Returns the next kept events, or none if the plan is outdated.
    fn next_batch(&mut self, old: &OldLog, head: Position) -> Result<Option<BatchRows>, LogError> {
        let mut rows = BatchRows::default();
        let mut parser = EventParser::default();
        let mut bytes = 0;
        while self.copied < head && bytes < BATCH_BYTES {
            let following = (self.copied.get() + 1..).take(PAGE);
            let kept = following.take_while(|position| self.plan.keeps(*position)).count();
            if kept == 0 {
                self.copied = self.copied.next();
            }
            for stored in old.events(self.copied, head, kept)? {
                if self.plan.dropped_streams.contains_key(&stored.stream) {
                    return Ok(None);
                }
                self.copied = stored.record.position;
                bytes += stored.bytes();
                rows.events.push(self.renumber_event(stored, &mut parser)?);
            }
        }
        Ok(Some(rows))
    }

    fn renumber_event(
        &mut self,
        stored: StoredEvent,
        parser: &mut EventParser,
    ) -> Result<EventRow, LogError> {
        let names = [stored.stream, stored.identity];
        let slot = stored.slot();
        let mut record = stored.into_record()?;
        let position = record.position.get();
        if let Some(row) = self.plan.rows.get_mut(&names[0]) {
            row.copied += 1;
            record.version = row.copied;
        }
        if self.plan.drops_end_after(position) {
            unmark(&mut record.json);
        }
        let version = record.version;
        let Some((keys, slot)) = self.log.shared.keys.as_ref().zip(slot) else {
            return Ok(EventRow { names, version, json: record.json, sealed: None });
        };
        // A ciphertext opens only at its own position.
        let event = parse(parser, &record)?;
        let sealed =
            keys.seal_moved(self.plan.new_position(position), slot, &event, &record.json)?;
        Ok(EventRow { names, version, json: String::new(), sealed: Some((slot, sealed)) })
    }

    fn copy_receipts(&mut self, old: &OldLog, first: Position) -> Result<(), LogError> {
        let keys = old.keys.as_deref();
        let hidings = keys.map_or(0, LogKeys::hidings);
        let mut batch = Vec::new();
        receipts::for_each_between(&old.connection, first, self.copied, |receipt| {
            if let Some(text) = self.renumber_receipt(&receipt.text(keys)?, receipt.position) {
                let position = Position::new(self.plan.new_position(receipt.position.get()));
                batch.push(MovedReceipt { name: receipt.key, hidings, position, text });
            }
            if 16 * PAGE <= batch.len() {
                self.log.write_receipts(&std::mem::take(&mut batch))?;
            }
            Ok(())
        })?;
        self.log.write_receipts(&batch)
    }

    /// Returns the receipt of a command for the new log. Returns none if it goes with a dropped stream, and for a
    /// metadata record, which only its text tells from a receipt.
    fn renumber_receipt(&self, text: &str, given_at: Position) -> Option<String> {
        // The refusal of an end user's command has no content.
        if text == "{}" {
            return Some(text.into());
        }
        let mut receipt: serde_json::Map<String, Value> = serde_json::from_str(text).ok()?;
        receipt.get("command")?.as_u64()?;
        let renumbered = |position: &Value| {
            let position = position.as_u64().filter(|position| self.plan.keeps(*position));
            position.map(|position| json!(self.plan.new_position(position)))
        };
        let mut named = Vec::new();
        if let Some(Value::Array(positions)) =
            receipt.get_mut("accepted").and_then(|it| it.get_mut(0))
        {
            named.extend(positions.iter().map(renumbered));
            *positions = named.iter().flatten().cloned().collect();
        }
        if let Some(last) = receipt.remove("last") {
            let position = renumbered(&last[0]);
            let epoch = self.log.stored.epoch().get();
            receipt
                .extend(position.iter().map(|position| ("last".into(), json!([position, epoch]))));
            // A command without events may be recent although its stream is old. A later old event rules that out.
            if position.is_some() || self.plan.drops_any_after(given_at.get()) {
                named.push(position);
            }
        }
        (named.is_empty() || named.iter().any(Option::is_some))
            .then(|| Value::from(receipt).to_string())
    }

    /// Lets the new log erase what only the old one and its archives have, and take over their secrets.
    pub(crate) fn inherit_secrets(&mut self, old: &OldLog) -> Result<(), LogError> {
        let Some(keys) = &old.keys else { return Ok(()) };
        let CopyPlan { dropped_streams: streams, rows, .. } = &self.plan;
        let deleted_rows =
            rows.iter().filter(|(_, row)| row.copied == 0).map(|(stream, row)| (stream, &row.slot));
        let slots = streams
            .iter()
            .chain(deleted_rows)
            .filter_map(|(stream, slot)| Some((*stream, (*slot)?)));
        self.log.with_connection(|new, connection| {
            let transaction = connection.transaction()?;
            dropped_streams::copy(&old.connection, &transaction)?;
            dropped_streams::insert(&transaction, slots)?;
            let replaces = Some(FileLocations::new(&old.file, keys).log);
            FileLocations { replaces, ..FileLocations::new(&new.file, keys) }
                .write(&transaction)?;
            Ok(transaction.commit()?)
        })
    }

    /// Keeps the erased streams of the old log from getting events in the new one.
    pub(crate) fn inherit_erasures(&mut self, old: &OldLog) -> Result<(), LogError> {
        let tombstones = Tombstones::read(&old.connection)?.filter(|_| old.keys.is_some());
        let Some(mut tombstones) = tombstones else { return Ok(()) };
        self.log.with_connection(|new, connection| {
            let transaction = connection.transaction()?;
            // A tombstone has a slot only if its log has events of the stream.
            for (stream, slot) in &mut tombstones.0 {
                *slot = new
                    .last(&transaction, IndexColumn::Stream, *stream)?
                    .and_then(|(_, end)| end.slot);
            }
            tombstones.insert(&transaction)?;
            Ok(transaction.commit()?)
        })
    }
}
