//! Events and receipts that come from a file or from another log, and the rows that they become.
//!
//! A log knows idempotency keys, metadata records and erased streams only by their fingerprints. So
//! these move as they are, and are hidden further if the new log has other keys.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use everview_cluster::History;
use everview_core::json::Json;
use everview_core::{EventParser, NewEvent, Position};
use rusqlite::Connection;

use super::bulk_load::BulkLoad;
use super::fingerprint::Fingerprint;
use super::index::IndexColumn;
use super::receipts::{self, EncodedReceipt};
use super::rows::EventRow;
use super::{BatchRows, LogKeys, SqliteLog, StreamEnd, Tombstones, event};
use crate::log::LogError;
use crate::log::metadata::metadata_key;

/// An event on its way into a log.
#[derive(Debug)]
pub struct MovedEvent {
    /// The fingerprints of its stream, and of its source and id.
    pub(super) names: [Fingerprint; 2],
    /// The number of keys that have hidden them.
    pub(super) hidings: usize,
    pub event: NewEvent,
    pub json: String,
    /// None if it is from a file.
    pub from: Option<MovedFrom>,
}

/// The place of an event in the log that it comes from.
#[derive(Debug, Clone, Copy)]
pub struct MovedFrom {
    pub position: Position,
    pub(super) version: u64,
    pub(super) slot: Option<u32>,
    pub(crate) is_erased: bool,
}

/// A receipt or a metadata record on its way into a log.
#[derive(Debug)]
pub struct MovedReceipt {
    pub(super) name: Fingerprint,
    pub(super) hidings: usize,
    /// The last event of the log when it was given.
    pub position: Position,
    pub text: String,
}

impl MovedReceipt {
    /// Creates a metadata record for a log that ends at a position.
    pub fn metadata_record(name: &str, text: String, position: Position) -> Self {
        Self { name: receipts::name_of(&metadata_key(name), None), hidings: 0, position, text }
    }
}

/// The outcome for an event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ImportOutcome {
    /// It has this position and version, and `is_new` unless the log had it before.
    Stored { position: Position, version: u64, is_new: bool },
    /// It is left out, since its stream is erased.
    Erased,
    /// It is refused for this reason.
    Refused(String),
}

/// The rows for some events.
#[derive(Debug, Default)]
pub struct MovedRows {
    pub rows: BatchRows,
    pub arrivals: Vec<ImportOutcome>,
    /// The streams to erase once the rows are written.
    pub erasures: Tombstones,
}

/// Returns the slot for a new subject. It gets the one that the subject should keep, if any.
type ChooseSlot<'a> = &'a mut dyn FnMut(&LogKeys, Option<u32>) -> Result<u32, LogError>;

impl MovedEvent {
    /// Creates an event that comes from no log.
    pub fn new(event: NewEvent, json: String) -> Self {
        let names =
            [event::stream_of(&event.subject), event::identity_of(&event.source, &event.id)];
        Self { names, hidings: 0, event, json, from: None }
    }

    pub(crate) fn is_erased(&self) -> bool {
        self.from.is_some_and(|from| from.is_erased)
    }

    /// Returns true if the JSON of a stored event has the same content.
    fn is_same(&self, json: &str) -> bool {
        let bytes = |json| Some(Json::parse(json).ok()?.get("data_base64")?.text());
        json == self.json
            || EventParser::default().parse(json).is_ok_and(|known| known == self.event)
                && bytes(json) == bytes(&self.json)
    }
}

impl SqliteLog {
    #[doc(hidden)]
    pub fn keys(&self) -> Option<Arc<LogKeys>> {
        self.shared.keys.clone()
    }

    /// Returns the terms as they are stored. Erasures do not change them.
    pub(crate) const fn stored_history(&self) -> &History {
        &self.stored
    }

    /// Returns true if this process has begun a term.
    #[doc(hidden)]
    pub const fn has_term(&self) -> bool {
        self.term.is_some()
    }

    pub(super) fn name_of(&self, name: Fingerprint, hidings: usize) -> Fingerprint {
        self.shared.keys.as_ref().map_or(name, |keys| keys.hide_further(name, hidings))
    }

    /// Returns how many of the events of another log this one has at the same positions, and the
    /// streams of those that are erased there.
    #[doc(hidden)]
    pub fn compare(&mut self, events: &[MovedEvent]) -> Result<(usize, Tombstones), LogError> {
        self.with_connection(|log, connection| {
            let keys = log.shared.keys.as_deref();
            let mut erasures = Tombstones::default();
            let mut page = Vec::new().into_iter();
            for (count, moved) in events.iter().enumerate() {
                if let Some(from) = moved.from.filter(|_| page.len() == 0) {
                    let after = from.position.previous();
                    let most = events.len() - count;
                    page = log.shared.read(connection, after, most)?.into_iter();
                }
                let Some(known) = page.next() else { return Ok((count, erasures)) };
                let is_erased = known.is_erased(keys)?;
                let names = moved.names.map(|name| log.name_of(name, moved.hidings));
                if names != [known.stream, known.identity]
                    || !(is_erased || moved.is_erased() || known.record.json == moved.json)
                {
                    return Ok((count, erasures));
                }
                if moved.is_erased() {
                    erasures.0.insert(known.stream, known.slot());
                }
            }
            Ok((events.len(), erasures))
        })
    }

    /// Returns the rows for the events that the log lacks, without writing them. Events that have to
    /// come `after` a position move whole: erased ones too, and in their own slots if they can.
    #[doc(hidden)]
    pub fn prepare_events(
        &mut self,
        events: &[MovedEvent],
        after: Option<Position>,
        choose: ChooseSlot<'_>,
    ) -> Result<MovedRows, LogError> {
        if let Some(after) = after.filter(|after| *after != self.end.position) {
            let problem = format!(
                "a node has written after event {after}. Stop the nodes and import into an empty \
                 store, or run this again to append the rest at new positions"
            );
            return Err(LogError::Other(problem.into()));
        }
        let is_whole = after.is_some();
        let mut new_streams = Vec::new();
        let made = self.with_connection(|log, connection| {
            let file = connection.transaction()?;
            let keys = log.shared.keys.as_deref();
            log.lookups.borrow_mut().prepare(&log.file, events.len())?;
            let mut made = MovedRows::default();
            let mut position = log.end.position;
            let mut streams = HashMap::new();
            let mut identities = HashSet::new();
            for moved in events {
                let names = moved.names.map(|name| log.name_of(name, moved.hidings));
                let StreamEnd { version, slot } = match streams.get(&names[0]) {
                    Some(&end) => end,
                    None => log.stream_before(&file, moved, names[0])?,
                };
                let is_erased = |slot: Option<u32>| {
                    keys.zip(slot).map_or(Ok(false), |(keys, slot)| keys.subjects.is_erased(slot))
                };
                let was_erased =
                    moved.is_erased() || log.erasing.without_events.contains(&names[0]);
                if !is_whole && (was_erased || is_erased(slot)?) {
                    made.arrivals.push(ImportOutcome::Erased);
                    continue;
                }
                if let Some(arrival) = log.find_moved(&file, moved, names[1])? {
                    made.arrivals.push(arrival);
                    continue;
                }
                if !identities.insert(names[1]) {
                    made.arrivals.push(ImportOutcome::Refused("it is there twice".into()));
                    continue;
                }
                let kept = moved.from.and_then(|from| from.slot).filter(|_| is_whole);
                let slot =
                    keys.map(|keys| slot.map_or_else(|| choose(keys, kept), Ok)).transpose()?;
                if version == 0 {
                    new_streams.push((names[0], slot.filter(|_| slot != kept)));
                }
                if was_erased {
                    made.erasures.0.insert(names[0], slot);
                }
                let version = version + 1;
                position = position.next();
                let seal = |(keys, slot): (&LogKeys, u32)| {
                    let sealed = keys.seal_moved(position.get(), slot, &moved.event, &moved.json);
                    sealed.map(|sealed| (slot, sealed))
                };
                let sealed = keys.zip(slot).map(seal).transpose()?;
                let json = if sealed.is_some() { String::new() } else { moved.json.clone() };
                streams.insert(names[0], StreamEnd { version, slot });
                made.rows.events.push(EventRow { names, version, json, sealed });
                made.arrivals.push(ImportOutcome::Stored { position, version, is_new: true });
            }
            Ok(made)
        })?;
        if let Some(BulkLoad { moved_slots }) = &mut self.bulk_load {
            for (stream, moved_slot) in new_streams {
                // Rows that were prepared and not written may have given it another slot.
                moved_slots.remove(&stream);
                moved_slots.extend(moved_slot.map(|slot| (stream, slot)));
            }
        }
        Ok(made)
    }

    /// Returns the state of an event's stream before it. A bulk load takes that from the source, since
    /// the index lacks the loaded events. So it has to copy whole streams.
    fn stream_before(
        &self,
        file: &Connection,
        moved: &MovedEvent,
        stream: Fingerprint,
    ) -> Result<StreamEnd, LogError> {
        let indexed = self.last(file, IndexColumn::Stream, stream)?.unwrap_or_default().1;
        let Some((load, from)) = self.bulk_load.as_ref().zip(moved.from) else {
            return Ok(indexed);
        };
        let version = from.version.saturating_sub(1);
        let slot = indexed.slot.or(load.moved_slots.get(&stream).copied()).or(from.slot);
        Ok(StreamEnd { version, slot: slot.filter(|_| 0 < version) })
    }

    /// Returns the outcome for an event whose source and id the log has.
    fn find_moved(
        &self,
        file: &Connection,
        moved: &MovedEvent,
        identity: Fingerprint,
    ) -> Result<Option<ImportOutcome>, LogError> {
        let Some((position, end)) = self.last(file, IndexColumn::Identity, identity)? else {
            return Ok(None);
        };
        let known = self.shared.read(file, position.previous(), 1)?.pop();
        Ok(Some(if known.is_some_and(|known| moved.is_same(&known.record.json)) {
            ImportOutcome::Stored { position, version: end.version, is_new: false }
        } else {
            ImportOutcome::Refused(format!(
                "event {position} of the log has the same source and id, but other content"
            ))
        }))
    }

    /// Writes the rows of [`SqliteLog::prepare_events`].
    #[doc(hidden)]
    pub fn write_events(&mut self, rows: BatchRows) -> Result<(), LogError> {
        self.write(|_, _| Ok(rows))
    }

    /// Returns the receipts that the log lacks, and the number of those for which it has another text.
    #[doc(hidden)]
    pub fn lacking(
        &mut self,
        receipts: Vec<MovedReceipt>,
    ) -> Result<(Vec<MovedReceipt>, u64), LogError> {
        self.with_connection(|log, connection| {
            let file = connection.transaction()?;
            let mut lacking = Vec::new();
            let mut others = 0;
            for moved in receipts {
                let name = log.name_of(moved.name, moved.hidings);
                match receipts::find_hidden(&file, name, log.shared.keys.as_deref())? {
                    Some(known) => others += u64::from(known != moved.text),
                    None => lacking.push(moved),
                }
            }
            Ok((lacking, others))
        })
    }

    fn receipt_at(
        &self,
        moved: &MovedReceipt,
        position: Position,
    ) -> Result<EncodedReceipt, LogError> {
        let name = self.name_of(moved.name, moved.hidings);
        EncodedReceipt::hidden(name, position, &moved.text, self.shared.keys.as_deref())
    }

    /// Returns a group for the shared log with receipts. It gives them all the position of the head.
    pub(crate) fn prepare_receipts(
        &self,
        receipts: &[MovedReceipt],
    ) -> Result<BatchRows, LogError> {
        let mut rows = BatchRows::default();
        for moved in receipts {
            rows.answers.push(self.receipt_at(moved, self.end.position)?.row());
        }
        Ok(rows)
    }

    /// Writes receipts, each with its own position.
    #[doc(hidden)]
    pub fn write_receipts(&mut self, receipts: &[MovedReceipt]) -> Result<(), LogError> {
        self.check_whole()?;
        self.with_connection(|log, connection| {
            let transaction = connection.transaction()?;
            for moved in receipts {
                log.receipt_at(moved, moved.position.min(log.end.position))?
                    .insert(&transaction)?;
            }
            Ok(transaction.commit()?)
        })
    }
}
