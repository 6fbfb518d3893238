//! The table in which an encrypted log records its erased streams.
//!
//! A tombstone counts whatever the file of secrets has, since that may be an older copy. It has no
//! position, so it also outlasts a restore to an earlier moment.

mod audit;

use std::collections::{BTreeMap, BTreeSet};

use rusqlite::{Connection, params};

use super::encryption::LogKeys;
use super::fingerprint::{Fingerprint, FingerprintKind};
use super::reader::SharedReadState;
use super::{dropped_streams, erased, salvage};
use crate::log::LogError;

const TABLE: &str = "CREATE TABLE IF NOT EXISTS tombstones \
    (stream BLOB PRIMARY KEY, slot INTEGER, checksum BLOB NOT NULL) WITHOUT ROWID";

/// Erased streams, each with the slot of its secret if the log has events of it.
#[derive(Debug, Clone, Default)]
pub struct Tombstones(pub(super) BTreeMap<Fingerprint, Option<u32>>);

impl Tombstones {
    /// Reads those of a log, or of a node's copy. Returns none if its release wrote no such table.
    pub(super) fn read(log: &Connection) -> Result<Option<Self>, LogError> {
        if log.table_exists(None, "notes")? {
            return Self::of_copy(log).map(Some);
        }
        if !log.table_exists(None, "tombstones")? {
            return Ok(None);
        }
        let mut select = log.prepare("SELECT stream, slot, checksum FROM tombstones")?;
        let mut rows = select.query([])?;
        let mut found = BTreeMap::new();
        while let Some(row) = rows.next()? {
            let stream = row.get(0)?;
            let slot = row.get(1)?;
            if checksum(stream, slot) != row.get(2)? {
                let detail = "the record of an erasure was changed".into();
                return Err(LogError::Corrupt { detail });
            }
            found.insert(stream, slot);
        }
        Ok(Some(Self(found)))
    }

    /// Reads them like [`Tombstones::read`]. With keys, it derives those of an earlier release.
    pub(super) fn read_or_derive(
        log: &Connection,
        shared: &SharedReadState,
        keys: Option<&LogKeys>,
    ) -> Result<Option<Self>, LogError> {
        match (Self::read(log)?, keys.filter(|keys| 0 < keys.subjects.count())) {
            (None, Some(keys)) => Self::derive(log, shared, keys).map(Some),
            (found, _) => Ok(found),
        }
    }

    fn of_copy(copy: &Connection) -> Result<Self, LogError> {
        let slots: BTreeSet<u32> = erased::noted(copy, "slot")?;
        let streams: BTreeSet<Fingerprint> = erased::noted(copy, "stream")?;
        let mut found: BTreeMap<_, _> = streams.into_iter().map(|stream| (stream, None)).collect();
        if !slots.is_empty() || !found.is_empty() {
            dropped_streams::for_each(copy, |dropped| {
                if slots.contains(&dropped.slot) || found.contains_key(&dropped.stream) {
                    found.insert(dropped.stream, Some(dropped.slot));
                }
            })?;
            salvage::for_each_subject(copy, |row| {
                if slots.contains(&row.slot) || found.contains_key(&row.stream) {
                    found.insert(row.stream, Some(row.slot));
                }
            })?;
        }
        Ok(Self(found))
    }

    /// Adds them to a log, which gets the table if it has none.
    pub(super) fn insert(&self, log: &Connection) -> rusqlite::Result<()> {
        log.execute(TABLE, [])?;
        let mut insert = log.prepare("INSERT OR REPLACE INTO tombstones VALUES (?1, ?2, ?3)")?;
        for (&stream, &slot) in &self.0 {
            insert.execute(params![stream, slot, checksum(stream, slot)])?;
        }
        Ok(())
    }

    /// Adds others to these.
    pub fn extend(&mut self, others: Self) {
        self.0.extend(others.0);
    }

    /// Returns their slots in ascending order.
    pub fn slots(&self) -> Vec<u32> {
        let mut slots: Vec<_> = self.0.values().flatten().copied().collect();
        slots.sort_unstable();
        slots
    }
}

pub(super) fn checksum(stream: Fingerprint, slot: Option<u32>) -> Fingerprint {
    let slot = slot.map_or(u64::MAX, u64::from).to_le_bytes();
    Fingerprint::of(FingerprintKind::Tombstone, &[stream.bytes(), &slot])
}
