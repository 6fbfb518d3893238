//! Reads the rows of a log that lie between damaged ones.

use everview_core::Position;
use rusqlite::Connection;

use super::encryption::LogKeys;
use super::event::{self, StoredEvent};
use super::fingerprint::Fingerprint;
use super::reader::PAGE;
use super::receipts::EncodedReceipt;
use super::terms;
use crate::log::LogError;

/// The columns of an encrypted event that tell whose it is. They are not checked.
pub(super) struct SubjectRow {
    pub(super) position: Position,
    pub(super) version: u64,
    pub(super) stream: Fingerprint,
    pub(super) slot: u32,
}

/// A part of the table of receipts.
pub(super) enum SalvagedPart {
    Whole(EncodedReceipt),
    /// A row whose checksum does not match.
    Damaged(EncodedReceipt),
    /// An unknown number of rows.
    Unreadable,
}

/// Returns none in the place of an error that means damage.
pub(super) fn unless_damaged<T>(result: Result<T, LogError>) -> Result<Option<T>, LogError> {
    match result {
        Err(LogError::Damaged { .. } | LogError::Corrupt { .. }) => Ok(None),
        result => result.map(Some),
    }
}

/// Returns the event at a position, unless it is missing, damaged, or has another secret.
pub(super) fn event_at(
    log: &Connection,
    position: Position,
    keys: Option<&LogKeys>,
) -> Result<Option<StoredEvent>, LogError> {
    let read = event::read(log, position.previous(), position, 1, keys);
    Ok(unless_damaged(read)?.and_then(|mut events| events.pop()))
}

/// Passes each readable row of an encrypted log to `take`, in order.
pub(super) fn for_each_subject(
    log: &Connection,
    mut take: impl FnMut(SubjectRow),
) -> Result<(), LogError> {
    let head = terms::read(log)?.1.position;
    let mut select = log.prepare(
        "SELECT version, stream, slot, position FROM events WHERE ?1 < position ORDER BY position",
    )?;
    let mut position = Position::START;
    while position < head {
        let mut read_on = || {
            let mut rows = select.query([position.get().cast_signed()])?;
            loop {
                position = position.next();
                let Some(row) = rows.next()? else { return Ok(()) };
                let number = |column| row.get(column).map(i64::cast_unsigned);
                if number(3)? != position.get() {
                    return Ok(());
                }
                let version = number(0)?;
                take(SubjectRow { position, version, stream: row.get(1)?, slot: row.get(2)? });
            }
        };
        unless_damaged(read_on())?;
    }
    Ok(())
}

/// Passes all parts of the table of receipts to `take`.
pub(super) fn for_each_receipt(
    log: &Connection,
    mut take: impl FnMut(SalvagedPart) -> Result<(), LogError>,
) -> Result<(), LogError> {
    let mut after = 0;
    loop {
        let page = receipts_after(log, after, PAGE)?;
        let is_last = page.len() < PAGE && !matches!(page.last(), Some(SalvagedPart::Unreadable));
        let before = after;
        for part in page {
            // A damaged key could lead past whole rows.
            if let SalvagedPart::Whole(receipt) = &part {
                after = after.max(receipt.key.number());
            }
            take(part)?;
        }
        if is_last {
            return Ok(());
        }
        if after == before {
            take(SalvagedPart::Unreadable)?;
            let Some(end) = end_of_damage(log, after)? else { return Ok(()) };
            after = end;
        }
    }
}

fn receipts_after(log: &Connection, key: u128, most: usize) -> Result<Vec<SalvagedPart>, LogError> {
    let select = "SELECT key, position, checksum, answer FROM answers WHERE ?1 < key ORDER BY key";
    let mut select = log.prepare_cached(select)?;
    let mut page = Vec::new();
    for row in select.query_map([key.to_be_bytes()], EncodedReceipt::from_row)?.take(most) {
        page.push(match unless_damaged(row.map_err(LogError::from))? {
            Some((receipt, checksum)) if receipt.checksum() == checksum => {
                SalvagedPart::Whole(receipt)
            }
            Some((receipt, _)) => SalvagedPart::Damaged(receipt),
            None => SalvagedPart::Unreadable,
        });
    }
    Ok(page)
}

/// Returns the first key after which receipts can be read again. SQLite cannot step over a damaged
/// page, but it can seek to the next one.
fn end_of_damage(log: &Connection, mut damaged: u128) -> Result<Option<u128>, LogError> {
    let is_readable = |key| {
        let next = receipts_after(log, key, 1)?.pop();
        let is_whole =
            |next| matches!(next, SalvagedPart::Whole(receipt) if key < receipt.key.number());
        Ok::<_, LogError>(next.is_none_or(is_whole))
    };
    let mut step = 1_u128;
    let mut readable = damaged.saturating_add(step);
    while !is_readable(readable)? {
        if readable == u128::MAX {
            return Ok(None);
        }
        damaged = readable;
        step = step.saturating_mul(2);
        readable = damaged.saturating_add(step);
    }
    while 1 < readable - damaged {
        let middle = damaged.midpoint(readable);
        if is_readable(middle)? { readable = middle } else { damaged = middle }
    }
    Ok(Some(readable))
}
