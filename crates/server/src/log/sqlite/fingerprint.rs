//! Fingerprints: short hashes that stand for names and check what was written.

use rusqlite::ToSql;
use rusqlite::types::{FromSql, FromSqlResult, ToSqlOutput, ValueRef};

/// The first 16 bytes of a BLAKE3 hash.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize,
)]
pub(super) struct Fingerprint([u8; 16]);

/// The source of a fingerprint. It is part of the hash, so different kinds never have the same
/// fingerprint.
#[derive(Debug, Clone, Copy)]
pub(super) enum Kind {
    /// The name of a stream.
    Stream = 1,
    /// The source and the id of an event.
    Identity = 2,
    /// An idempotency key.
    Key = 3,
    /// An event and all events before it.
    Event = 4,
    /// A row of the table of terms.
    Term = 5,
    /// A stored answer.
    Answer = 6,
    /// The number of erased subjects.
    Erasures = 7,
}

impl Fingerprint {
    /// Returns the fingerprint of some parts.
    pub(super) fn of(kind: Kind, parts: &[&[u8]]) -> Self {
        let mut hasher = blake3::Hasher::new();
        hasher.update(&[kind as u8]);
        for part in parts {
            // The length keeps different lists of parts from hashing the same bytes.
            hasher.update(&(part.len() as u64).to_le_bytes()).update(part);
        }
        let mut bytes = [0; 16];
        hasher.finalize_xof().fill(&mut bytes);
        Self(bytes)
    }

    /// Returns the fingerprint that only the owner of a key can compute from this one.
    pub(super) fn keyed(self, key: &[u8; 32]) -> Self {
        let hash = blake3::keyed_hash(key, &self.0);
        Self(hash.as_bytes().first_chunk().copied().unwrap_or_default())
    }

    /// Returns all 16 bytes.
    pub(super) const fn bytes(&self) -> &[u8] {
        &self.0
    }

    /// Returns the bytes as a number, big endian.
    pub(super) const fn number(self) -> u128 {
        u128::from_be_bytes(self.0)
    }

    /// Returns the first half, which the index uses.
    pub(super) fn half(self) -> i64 {
        self.0.first_chunk().copied().map_or(0, i64::from_be_bytes)
    }
}

impl ToSql for Fingerprint {
    fn to_sql(&self) -> rusqlite::Result<ToSqlOutput<'_>> {
        Ok(ToSqlOutput::Borrowed(ValueRef::Blob(&self.0)))
    }
}

impl FromSql for Fingerprint {
    fn column_result(value: ValueRef<'_>) -> FromSqlResult<Self> {
        FromSql::column_result(value).map(Self)
    }
}
