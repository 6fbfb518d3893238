//! Decides from two states of the catalogue whether rows can have changed without a message.
//!
//! The node may have seen none of the states in between. So the rules rest on versions that any change
//! replaces, even one that was undone.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use tokio_postgres::types::Type;

/// The facts of the catalogue on which the rows of a table depend.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct TableShape {
    /// A digest of the facts that allow no harmless change.
    pub(super) identity: String,
    /// The table and its partitions, by their OIDs in ascending order.
    pub(super) parts: Vec<PartShape>,
    /// The constraints or indexes that make its key unique. Without one, two rows may have had one key.
    pub(super) key_indexes: BTreeSet<u32>,
    /// The versions of the labels of its enum columns.
    pub(super) labels: BTreeSet<String>,
    pub(super) columns: Vec<ColumnShape>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PartShape {
    oid: u32,
    /// The transaction that has made it a partition; none for the table itself.
    attached: Option<u32>,
    file: u32,
    /// True if it was created as a partition and has its first file, so the stream has had all its rows.
    began_empty: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct ColumnShape {
    pub(super) number: i16,
    /// The transaction that has altered it last.
    version: u32,
    /// Its index among the columns that the stream sends.
    place: usize,
    type_oid: u32,
}

impl TableShape {
    pub(super) fn part_oids(&self) -> impl Iterator<Item = &u32> {
        self.parts.iter().map(|part| &part.oid)
    }

    fn part(&self, oid: u32) -> Option<&PartShape> {
        self.parts.get(self.parts.binary_search_by_key(&oid, |part| part.oid).ok()?)
    }

    /// Returns false if the rows that a transaction writes to a partition may be gone without a message.
    /// The partition may have come and gone, and one that is truncated while it is new keeps its file.
    pub(super) fn keeps_rows_in(&self, oid: u32, transaction: u32) -> bool {
        self.part(oid).is_some_and(|part| part.attached != Some(transaction))
    }

    /// Returns true if the stream has everything that has happened to the rows since an earlier shape.
    pub(super) fn continues(&self, earlier: &Self) -> bool {
        let columns = || self.columns.iter().zip(&earlier.columns);
        // A rewrite changes only the values of columns that it alters, and `TRUNCATE` of the whole table
        // is a message. That of a partition is none, and looks like `VACUUM FULL`.
        let is_unaltered = columns().all(|(now, then)| now.version == then.version);
        let stays = |then: &PartShape| {
            self.part(then.oid).is_some_and(|now| {
                now.attached == then.attached
                    && (now.file == then.file || now.attached.is_none() && is_unaltered)
            })
        };
        self.identity == earlier.identity
            && columns().all(|(now, then)| now.continues(then))
            && earlier.parts.iter().all(stays)
            && self.parts.iter().all(|now| now.began_empty || earlier.part(now.oid).is_some())
            && (self.key_indexes == earlier.key_indexes
                || !self.key_indexes.is_disjoint(&earlier.key_indexes))
            && self.labels.is_superset(&earlier.labels)
    }
}

impl ColumnShape {
    /// The stream does not send the numbers of columns. So either the name or the place must have stayed.
    fn continues(&self, earlier: &Self) -> bool {
        self.number == earlier.number
            && self.has_type(earlier.type_oid)
            && (self.version == earlier.version || self.place == earlier.place)
    }

    /// Returns its place in the stream, if it has had no other since an earlier shape.
    pub(super) fn place_since(&self, earlier: &TableShape) -> Option<usize> {
        let is_same = |then: &Self| then.number == self.number && then.place == self.place;
        earlier.columns.iter().any(is_same).then_some(self.place)
    }

    pub(super) fn has_type(&self, oid: u32) -> bool {
        let texts = [Type::TEXT.oid(), Type::VARCHAR.oid()];
        oid == self.type_oid || texts.contains(&oid) && texts.contains(&self.type_oid)
    }
}
