//! Fingerprints: short hashes that stand for names and check what was written.

use rusqlite::ToSql;
use rusqlite::types::{Assign, FromSql, FromSqlResult, ValueRef};

/// The maximum number of bytes that are put together first, which is quicker than hashing them in
/// parts.
const SHORT_BYTES: usize = 768;

/// The first 16 bytes of a BLAKE3 hash.
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    serde::Serialize,
    serde::Deserialize,
)]
pub(super) struct Fingerprint([u8; 16]);

/// The source of a fingerprint. It is part of the hash, so different kinds never have the same
/// fingerprint.
#[derive(Debug, Clone, Copy)]
pub(super) enum FingerprintKind {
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
    /// A stored receipt.
    Receipt = 6,
    /// The number of erased subjects.
    Erasures = 7,
    /// The definitions in a backup.
    Definitions = 8,
    /// The record of an erased stream.
    Tombstone = 9,
}

impl Fingerprint {
    /// Returns the fingerprint of some parts.
    pub(super) fn of(kind: FingerprintKind, parts: &[&[u8]]) -> Self {
        // The length keeps different lists of parts from hashing the same bytes.
        let length = |part: &[u8]| (part.len() as u64).to_le_bytes();
        let total = parts.iter().fold(1, |total, part| total + 8 + part.len());
        if total <= SHORT_BYTES {
            let mut bytes = [0; SHORT_BYTES];
            let mut at = 1;
            bytes[0] = kind as u8;
            for part in parts {
                bytes[at..at + 8].copy_from_slice(&length(part));
                bytes[at + 8..][..part.len()].copy_from_slice(part);
                at += 8 + part.len();
            }
            return Self::first_of(&blake3::hash(&bytes[..total]));
        }
        let mut hasher = blake3::Hasher::new();
        hasher.update(&[kind as u8]);
        for part in parts {
            hasher.update(&length(part)).update(part);
        }
        Self::first_of(&hasher.finalize())
    }

    fn first_of(hash: &blake3::Hash) -> Self {
        Self(hash.as_bytes().first_chunk().copied().unwrap_or_default())
    }

    /// Returns the fingerprint that only the owner of a key can compute from this one.
    pub(super) fn keyed(self, key: &[u8; 32]) -> Self {
        Self::first_of(&blake3::keyed_hash(key, &self.0))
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
    fn to_sql(&self, parameter: Assign<'_>) -> rusqlite::Result<()> {
        parameter.assign_transient_blob(self.0)
    }
}

impl FromSql for Fingerprint {
    fn column_result(value: ValueRef<'_>) -> FromSqlResult<Self> {
        FromSql::column_result(value).map(Self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_and_long_parts_are_hashed_as_the_format_says() {
        for length in 0..SHORT_BYTES + 9 {
            let long = vec![7; length];
            let [two, length] = [2, length as u64].map(u64::to_le_bytes);
            let hash = blake3::hash(&[&[2], &two[..], b"ab", &length, &long].concat());

            let found = Fingerprint::of(FingerprintKind::Identity, &[b"ab", &long]);

            assert_eq!(found.bytes(), &hash.as_bytes()[..16]);
        }
    }
}
