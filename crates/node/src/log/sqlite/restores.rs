//! Adds the [`RestoreRecord`] to a restored log.
//!
//! A restore without the keys cannot write a metadata record. So the record first goes into a table,
//! and whoever has the keys moves it from there.

use everview_core::Position;
use rusqlite::{Connection, params};

use super::point_in_time::MetadataSource;
use super::receipts::EncodedReceipt;
use crate::log::metadata::{RestoreRecord, metadata_key};
use crate::log::{IdempotencyRecord, LogError};

/// Returns the records that wait for the keys.
pub(super) fn pending(log: &Connection) -> Result<Vec<RestoreRecord>, LogError> {
    if !log.table_exists(None, "restores")? {
        return Ok(Vec::new());
    }
    let mut select = log.prepare("SELECT * FROM restores ORDER BY rowid")?;
    // The table of an earlier release lacks the last column.
    let has_holds = 3 < select.column_count();
    let records = select.query_map([], |row| {
        let position = row.get(0).map(i64::cast_unsigned)?;
        let holds = has_holds && row.get(3)?;
        Ok(RestoreRecord { position, time: row.get(1)?, pauses: row.get(2)?, holds })
    });
    Ok(records?.collect::<Result<_, _>>()?)
}

/// Leaves a record in a new log that ends at `head`.
pub(super) fn defer(
    log: &Connection,
    record: RestoreRecord,
    head: Position,
) -> Result<(), LogError> {
    log.execute("CREATE TABLE IF NOT EXISTS restores (position, time, pauses, holds)", [])?;
    let position = record.position.min(head.get()).cast_signed();
    log.execute(
        "INSERT INTO restores VALUES (?1, ?2, ?3, ?4)",
        params![position, record.time, record.pauses, record.holds],
    )?;
    Ok(())
}

/// Makes metadata records of those that wait.
pub(super) fn complete(source: MetadataSource<'_>) -> Result<(), LogError> {
    let records = pending(source.log)?;
    if records.is_empty() {
        return Ok(());
    }
    let transaction = source.log.unchecked_transaction()?;
    for record in records {
        if let Some((name, answer)) = record.for_log(&mut |name| source.text(name))? {
            let receipt = IdempotencyRecord { key: metadata_key(&name), answer };
            EncodedReceipt::new(&receipt, Position::new(record.position), source.keys)?
                .insert(&transaction)?;
        }
    }
    transaction.execute("DROP TABLE restores", [])?;
    Ok(transaction.commit()?)
}
