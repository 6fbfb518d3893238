//! The table of stored receipts, by the fingerprint of their idempotency key.

use everview_core::Position;
use rusqlite::types::Value as SqlValue;
use rusqlite::{Connection, OptionalExtension as _, Row, params};
use serde::{Deserialize, Serialize};

use super::encryption::LogKeys;
use super::fingerprint::{Fingerprint, FingerprintKind};
use super::reader::PAGE;
use crate::log::{IdempotencyRecord, LogError};

/// A row of the table.
#[derive(Debug)]
pub(super) struct EncodedReceipt {
    pub(super) key: Fingerprint,
    /// The last event of the log when the receipt was given.
    pub(super) position: Position,
    /// A text, or a blob if it is encrypted.
    content: SqlValue,
}

/// A receipt of a group, with the fingerprint of its key.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum ReceiptRow {
    Plain(Fingerprint, String),
    Sealed(Fingerprint, Vec<u8>),
}

impl ReceiptRow {
    /// Returns the row for a group that ends at a position.
    pub(super) fn at(self, position: Position) -> EncodedReceipt {
        match self {
            Self::Plain(key, text) => EncodedReceipt { key, position, content: text.into() },
            Self::Sealed(key, bytes) => EncodedReceipt { key, position, content: bytes.into() },
        }
    }
}

impl EncodedReceipt {
    /// Returns the receipt without its position.
    pub(super) fn row(&self) -> ReceiptRow {
        match &self.content {
            SqlValue::Text(text) => ReceiptRow::Plain(self.key, text.clone()),
            _ => ReceiptRow::Sealed(self.key, self.bytes().into()),
        }
    }

    /// Creates the row of a receipt, encrypted if there are keys. `position` is the last event of
    /// the log.
    pub(super) fn new(
        remembered: &IdempotencyRecord,
        position: Position,
        keys: Option<&LogKeys>,
    ) -> Result<Self, LogError> {
        Self::hidden(name_of(&remembered.key, keys), position, &remembered.answer, keys)
    }

    /// Creates the row like [`EncodedReceipt::new`], from the fingerprint that the log has for its key.
    pub(super) fn hidden(
        key: Fingerprint,
        position: Position,
        text: &str,
        keys: Option<&LogKeys>,
    ) -> Result<Self, LogError> {
        let content = match keys {
            Some(keys) => SqlValue::Blob(keys.seal_whole(position.get(), text.as_bytes())?),
            None => SqlValue::Text(text.into()),
        };
        Ok(Self { key, position, content })
    }

    /// Returns the text of the receipt.
    pub(super) fn text(&self, keys: Option<&LogKeys>) -> Result<String, LogError> {
        let opened = match (&self.content, keys) {
            (SqlValue::Text(text), _) => Some(text.clone()),
            (SqlValue::Blob(bytes), Some(keys)) => {
                let text = keys.open_whole(self.position.get(), bytes);
                text.and_then(|text| String::from_utf8(text).ok())
            }
            _ => None,
        };
        let detail = || "a stored answer cannot be decrypted".to_owned();
        opened.ok_or_else(|| LogError::Corrupt { detail: detail() })
    }

    fn bytes(&self) -> &[u8] {
        match &self.content {
            SqlValue::Text(text) => text.as_bytes(),
            SqlValue::Blob(bytes) => bytes,
            SqlValue::Null | SqlValue::Integer(_) | SqlValue::Real(_) => &[],
        }
    }

    /// Inserts the row. An earlier receipt for the same key stays.
    pub(super) fn insert(&self, connection: &Connection) -> rusqlite::Result<()> {
        let insert = "INSERT OR IGNORE INTO answers (key, position, checksum, answer) \
                      VALUES (?1, ?2, ?3, ?4)";
        let position = self.position.get().cast_signed();
        connection.prepare_cached(insert)?.execute(params![
            self.key,
            position,
            self.checksum(),
            self.content
        ])?;
        Ok(())
    }

    pub(super) fn checksum(&self) -> Fingerprint {
        let position = self.position.get().to_le_bytes();
        Fingerprint::of(FingerprintKind::Receipt, &[self.key.bytes(), &position, self.bytes()])
    }

    /// Reads a row and its checksum.
    pub(super) fn from_row(row: &Row<'_>) -> rusqlite::Result<(Self, Fingerprint)> {
        let position = Position::new(row.get(1).map(i64::cast_unsigned)?);
        Ok((Self { key: row.get(0)?, position, content: row.get(3)? }, row.get(2)?))
    }

    fn checked(self, checksum: Fingerprint) -> Result<Self, LogError> {
        if self.checksum() == checksum {
            return Ok(self);
        }
        let detail = format!("a receipt that was given after event {} is damaged", self.position);
        Err(LogError::Corrupt { detail })
    }
}

/// Returns the fingerprint that a log has for a key.
pub(super) fn name_of(key: &str, keys: Option<&LogKeys>) -> Fingerprint {
    let name = Fingerprint::of(FingerprintKind::Key, &[key.as_bytes()]);
    keys.map_or(name, |keys| keys.hide(name))
}

/// Returns the receipt for an idempotency key.
pub(super) fn find(
    connection: &Connection,
    key: &str,
    keys: Option<&LogKeys>,
) -> Result<Option<String>, LogError> {
    find_hidden(connection, name_of(key, keys), keys)
}

/// Returns the receipt by the fingerprint that the log has for its key.
pub(super) fn find_hidden(
    connection: &Connection,
    name: Fingerprint,
    keys: Option<&LogKeys>,
) -> Result<Option<String>, LogError> {
    find_row(connection, name)?.map(|found| found.text(keys)).transpose()
}

/// Returns the row with this fingerprint.
pub(super) fn find_row(
    connection: &Connection,
    name: Fingerprint,
) -> Result<Option<EncodedReceipt>, LogError> {
    // A search that a damaged key misleads ends beside that key. So there is no such receipt only if
    // both neighbours are whole.
    for select in [
        "SELECT key, position, checksum, answer FROM answers WHERE ?1 <= key ORDER BY key LIMIT 1",
        "SELECT key, position, checksum, answer FROM answers WHERE key < ?1 ORDER BY key DESC LIMIT 1",
    ] {
        let mut statement = connection.prepare_cached(select)?;
        let found = statement.query_row([name], EncodedReceipt::from_row).optional()?;
        if let Some(receipt) = found.map(|(row, checksum)| row.checked(checksum)).transpose()?
            && receipt.key == name
        {
            return Ok(Some(receipt));
        }
    }
    Ok(None)
}

/// Checks the receipts that were given up to `head`, and passes each to `take`.
pub(super) fn for_each(
    connection: &Connection,
    head: Position,
    take: impl FnMut(&EncodedReceipt) -> Result<(), LogError>,
) -> Result<(), LogError> {
    for_each_between(connection, Position::START, head, take)
}

/// Does the same for those that were given when the log had reached `first`.
pub(super) fn for_each_between(
    connection: &Connection,
    first: Position,
    head: Position,
    mut take: impl FnMut(&EncodedReceipt) -> Result<(), LogError>,
) -> Result<(), LogError> {
    // A damaged position may be negative, and has to be found.
    let first = if first == Position::START { i64::MIN } else { first.get().cast_signed() };
    let select = "SELECT key, position, checksum, answer FROM answers \
                  WHERE ?1 < key AND position BETWEEN ?4 AND ?2 ORDER BY key LIMIT ?3";
    let mut statement = connection.prepare(select)?;
    let mut last = Fingerprint::default();
    let head = head.get().cast_signed();
    loop {
        // In pages, since a long read keeps SQLite from reusing space in its write-ahead log.
        let page = statement.query_map(
            params![last, head, i64::try_from(PAGE).unwrap_or(i64::MAX), first],
            EncodedReceipt::from_row,
        )?;
        let page: Vec<_> = page.collect::<rusqlite::Result<_>>()?;
        let is_last = page.len() < PAGE;
        for (row, checksum) in page {
            let receipt = row.checked(checksum)?;
            take(&receipt)?;
            last = receipt.key;
        }
        if is_last {
            return Ok(());
        }
    }
}
