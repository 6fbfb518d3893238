//! Writes a group in two steps: check and encrypt it, then insert it. In a cluster, the shared log
//! carries it from the first step on one node to the second on all of them.

use std::collections::{HashMap, HashSet};

use everview_core::{EventParser, NewEvent, Position};
use rusqlite::{Connection, TransactionBehavior};
use serde::{Deserialize, Serialize};

use super::encryption::{Ciphertext, LogKeys};
use super::event::{self, StoredEvent};
use super::fingerprint::Fingerprint;
use super::index::IndexColumn;
use super::indexer::SweepStep;
use super::receipts::{EncodedReceipt, ReceiptRow};
use super::{LogTail, SqliteLog, StreamEnd, terms};
use crate::log::{Draft, IdempotencyRecord, LogError, Record};

/// A group as it is stored. This is part of the format of the shared log.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct BatchRows {
    pub(super) events: Vec<EventRow>,
    pub(super) answers: Vec<ReceiptRow>,
    /// The receipts of appended groups, each with the number of events up to the end of its group.
    #[serde(skip)]
    appended: Vec<(u64, ReceiptRow)>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct EventRow {
    /// The fingerprints of its stream, and of its source and id.
    pub(super) names: [Fingerprint; 2],
    pub(super) version: u64,
    /// Empty if it is encrypted.
    pub(super) json: String,
    /// The slot of its subject, and its encrypted JSON.
    pub(super) sealed: Option<(u32, Ciphertext)>,
}

/// The result of writing a group.
pub(super) struct WrittenBatch {
    events: Vec<StoredEvent>,
    end: LogTail,
    step: SweepStep,
    /// The key of its last receipt.
    last_receipt: Option<Fingerprint>,
    has_receipts: bool,
}

/// Returns the slot for the secret of a new subject.
pub(super) type AllocateSlot<'a> = &'a mut dyn FnMut(&LogKeys) -> Result<u32, LogError>;

impl BatchRows {
    /// Returns the number of events.
    pub const fn count(&self) -> u64 {
        self.events.len() as u64
    }

    /// Adds a group of the shared log, to write it in the same transaction.
    pub(crate) fn append(&mut self, mut group: Self) {
        self.events.append(&mut group.events);
        let count = self.count();
        self.appended.extend(group.answers.into_iter().map(|receipt| (count, receipt)));
    }

    /// Returns the slot after the highest one that an event uses.
    pub(crate) fn slots(&self) -> u32 {
        let slots = self.events.iter().filter_map(|event| event.sealed.as_ref());
        slots.map(|(slot, _)| slot.saturating_add(1)).max().unwrap_or(0)
    }

    /// Returns the stream and the slot of each encrypted event.
    pub(super) fn subjects(&self) -> impl Iterator<Item = (Fingerprint, u32)> {
        self.events.iter().filter_map(|event| Some((event.names[0], event.sealed.as_ref()?.0)))
    }
}

fn bytes_of(events: &[StoredEvent]) -> u64 {
    events.iter().map(|event| event.bytes() as u64).sum()
}

impl SqliteLog {
    /// Returns the rows of a group that follows the head.
    pub(super) fn rows(
        &self,
        connection: &Connection,
        drafts: &[Draft],
        receipts: &[IdempotencyRecord],
        allocate_slot: AllocateSlot<'_>,
    ) -> Result<BatchRows, LogError> {
        let mut position = self.end.position;
        let keys = self.shared.keys.as_deref();
        let mut events = Vec::with_capacity(drafts.len());
        let mut streams = HashMap::with_capacity(drafts.len());
        let mut identities = HashSet::with_capacity(drafts.len());
        self.lookups.borrow_mut().prepare(&self.file, drafts.len())?;
        for draft in drafts {
            let NewEvent { source, id, subject, .. } = &draft.event;
            let stream = self.shared.hide(event::stream_of(subject));
            let identity = self.shared.hide(event::identity_of(source, id));
            let known = self.last(connection, IndexColumn::Identity, identity)?;
            if !identities.insert(identity) || known.is_some() {
                return Err(LogError::Duplicate { source_name: source.clone(), id: id.clone() });
            }
            let StreamEnd { version, slot } = match streams.get(&stream) {
                Some(&in_group) => in_group,
                None => self.stream_end(connection, stream)?,
            };
            let version = version + 1;
            if draft.version != version {
                let stream = subject.clone();
                let found = draft.version;
                return Err(LogError::Version { stream, expected: version, found });
            }
            position = position.next();
            let seal = |keys: &LogKeys| {
                let slot = slot.map_or_else(|| allocate_slot(keys), Ok)?;
                let sealed = keys.seal_event(position.get(), slot, &draft.event, &draft.json);
                sealed.map(|sealed| (slot, sealed))
            };
            let sealed = keys.map(seal).transpose()?;
            let slot = sealed.as_ref().map(|(slot, _)| *slot);
            streams.insert(stream, StreamEnd { version, slot });
            let json = if sealed.is_some() { String::new() } else { draft.json.clone() };
            events.push(EventRow { names: [stream, identity], version, json, sealed });
        }
        let row =
            |receipt| EncodedReceipt::new(receipt, position, keys).map(|receipt| receipt.row());
        let answers = receipts.iter().map(row).collect::<Result<_, _>>()?;
        Ok(BatchRows { events, answers, appended: Vec::new() })
    }

    /// Inserts the rows that `make` returns, in one transaction with it.
    pub(super) fn write(
        &mut self,
        make: impl FnOnce(&Self, &Connection) -> Result<BatchRows, LogError>,
    ) -> Result<(), LogError> {
        self.check_whole()?;
        let before = self.end.position;
        self.resume_writing()?;
        let WrittenBatch { events, end, step, last_receipt, has_receipts } =
            self.with_connection(|log, connection| log.commit(connection, make))?;
        self.end = end;
        self.advance_watermark(last_receipt);
        // The entries come first: readers expect them for every event up to the head.
        if self.bulk_load.is_none() {
            self.lookups.get_mut().wrote(&events, &step.entries);
            self.indexer.wrote(&step, &self.shared.recent);
            self.shared.recent.add(&events);
            self.indexer.add_bytes(bytes_of(&events));
            self.indexer.begin_if_due(end);
        }
        self.shared.set_head(end.position);
        self.keep_up_erasures(before);
        if let Some(connection) = &self.connection {
            if has_receipts && self.shared.replacements.catch_up(self.shared.metadata(connection)) {
                self.history = self.shared.shown(&self.stored);
            }
            self.checkpointer.after_commit(connection);
            if let Some(events) = self.wear.check(connection, end.position) {
                crate::platform::logging::warn!(
                    events,
                    "the latest log key is worn: add one with `everview log-key`"
                );
            }
        }
        Ok(())
    }

    pub(super) fn commit(
        &self,
        connection: &mut Connection,
        make: impl FnOnce(&Self, &Connection) -> Result<BatchRows, LogError>,
    ) -> Result<WrittenBatch, LogError> {
        let term = self.term.ok_or_else(|| LogError::Other("no term has begun".into()))?;
        let transaction = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
        let rows = make(self, &transaction)?;
        let mut end = self.end;
        let mut events = Vec::with_capacity(rows.events.len());
        for EventRow { names, version, json, sealed } in rows.events {
            let record = Record { position: end.position.next(), epoch: term.epoch, version, json };
            let event = StoredEvent::new(record, names, end.checksum, sealed);
            end = event.end();
            events.push(event);
        }
        if !events.is_empty() {
            event::insert(&transaction, &events)?;
            terms::write(&transaction, term, end)?;
        }
        let has_receipts = !rows.answers.is_empty() || !rows.appended.is_empty();
        let mut last_receipt = None;
        for receipt in rows.answers {
            let receipt = receipt.at(end.position);
            receipt.insert(&transaction)?;
            last_receipt = Some(receipt.key);
        }
        for (count, receipt) in rows.appended {
            receipt.at(Position::new(self.end.position.get() + count)).insert(&transaction)?;
        }
        let step = if self.bulk_load.is_some() {
            SweepStep::default()
        } else {
            let most = self.indexer.pace(events.len(), bytes_of(&events), end);
            self.indexer.write(&transaction, &self.shared.recent, most)?
        };
        transaction.commit()?;
        Ok(WrittenBatch { events, end, step, last_receipt, has_receipts })
    }

    /// Returns the events of rows that follow the head, decrypted.
    pub(crate) fn drafts(&self, rows: &BatchRows) -> Result<Vec<Draft>, LogError> {
        let mut position = self.end.position;
        let mut parser = EventParser::default();
        let draft = |row: &EventRow| {
            position = position.next();
            let damaged = |detail| LogError::Damaged { position, detail };
            let json = match (&row.sealed, &self.shared.keys) {
                (Some((slot, sealed)), Some(keys)) => keys
                    .open_event(position.get(), *slot, sealed)?
                    .ok_or_else(|| damaged("the key of its subject does not fit".into()))?,
                _ => row.json.clone(),
            };
            let event = parser.parse(&json).map_err(|error| damaged(error.to_string()))?;
            Ok(Draft { event, json, version: row.version })
        };
        rows.events.iter().map(draft).collect()
    }
}
