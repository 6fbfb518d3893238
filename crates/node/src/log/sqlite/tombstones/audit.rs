//! Derives the tombstones of a log from its secrets and its audit, where earlier releases left the
//! only traces of an erasure.
//!
//! The audit names slots, and an import may have given those to other streams. So a record counts
//! only if the stream in its slot fits it, and no other erased stream explains it.

use std::collections::{BTreeMap, BTreeSet};

use everview_core::Position;
use everview_sync::wire::{AUDIT_STREAM, AUDIT_TYPE};
use rusqlite::Connection;
use serde_json::Value;

use super::Tombstones;
use crate::log::sqlite::reader::SharedReadState;
use crate::log::sqlite::{event, salvage};
use crate::log::{ERASED_STREAM, LogError, LogKeys};

/// An erasure as the audit has it.
struct AuditedErasure {
    position: Position,
    slot: u32,
    events: u64,
}

impl AuditedErasure {
    fn parse(position: Position, data: &Value) -> Option<Self> {
        let slot = data["stream"].as_str()?.strip_prefix(ERASED_STREAM)?.parse().ok()?;
        Some(Self { position, slot, events: data["events"].as_u64()? })
    }
}

impl Tombstones {
    /// Returns the erasures that the secrets or the audit show. If there are any, it reads all rows.
    pub(in crate::log::sqlite) fn derive(
        log: &Connection,
        shared: &SharedReadState,
        keys: &LogKeys,
    ) -> Result<Self, LogError> {
        let audited = read_audit(log, shared, keys)?;
        let mut erased = BTreeSet::new();
        for slot in 0..keys.subjects.count() {
            erased.extend(keys.subjects.is_erased(slot)?.then_some(slot));
        }
        let named: BTreeSet<u32> = audited.iter().map(|erasure| erasure.slot).collect();
        let mut last_rows = BTreeMap::new();
        if !erased.is_empty() || !named.is_empty() {
            salvage::for_each_subject(log, |row| {
                if erased.contains(&row.slot) || named.contains(&row.slot) {
                    last_rows.insert(row.slot, row);
                }
            })?;
        }
        // For each length of a stream, how many more erasures the audit has than the secrets.
        let mut undone: BTreeMap<u64, i64> = BTreeMap::new();
        for erasure in &audited {
            *undone.entry(erasure.events).or_default() += 1;
        }
        for row in last_rows.values().filter(|row| erased.contains(&row.slot)) {
            *undone.entry(row.version).or_default() -= 1;
        }
        // An older file of secrets lacks the latest ones.
        for AuditedErasure { position, slot, events } in audited.into_iter().rev() {
            let last = last_rows.get(&slot);
            let fits = last.is_some_and(|row| row.version == events && row.position < position);
            let undone = undone.entry(events).or_default();
            if fits && 0 < *undone && erased.insert(slot) {
                *undone -= 1;
            }
        }
        let mut found = BTreeMap::new();
        for row in last_rows.into_values().filter(|row| erased.contains(&row.slot)) {
            // The slot of a damaged row may be that of another stream.
            if salvage::event_at(log, row.position, Some(keys))?.is_some() {
                found.insert(row.stream, Some(row.slot));
            }
        }
        Ok(Self(found))
    }
}

/// Returns the erasures in the terms that nodes have led. Others were appended by an import.
fn read_audit(
    log: &Connection,
    shared: &SharedReadState,
    keys: &LogKeys,
) -> Result<Vec<AuditedErasure>, LogError> {
    let stream = keys.hide(event::stream_of(AUDIT_STREAM));
    let head = shared.head();
    let mut led = None;
    let mut audited = Vec::new();
    // The index may be damaged.
    let positions =
        shared.recent.positions(log, stream, Position::START, head, usize::MAX).or_else(|_| {
            let mut found = Vec::new();
            salvage::for_each_subject(log, |row| {
                found.extend((row.stream == stream).then_some(row.position));
            })?;
            Ok::<_, LogError>(found)
        });
    for position in positions? {
        let stored = salvage::event_at(log, position, Some(keys))?;
        let Some(stored) = stored.filter(|stored| stored.stream == stream) else { continue };
        let event: Value = serde_json::from_str(&stored.record.json).unwrap_or_default();
        let epoch = stored.record.epoch.get();
        match event["type"].as_str().and_then(|name| name.strip_prefix(AUDIT_TYPE)) {
            Some("LogTakenOver") if event["data"]["epoch"] == epoch => led = Some(epoch),
            Some("LeaderChanged") => led = Some(epoch),
            Some("SubjectErased") if led == Some(epoch) => {
                audited.extend(AuditedErasure::parse(position, &event["data"]));
            }
            _ => {}
        }
    }
    Ok(audited)
}
